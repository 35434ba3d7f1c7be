//! Gives commands the last reading that a node has stored of the resolver on its machine. All calls block.

use std::path::{Path, PathBuf};
use std::{fs, io};

use following::LastReading;
use hosts::Owner;
use node_config::config::Config;
use node_config::data_dir::FOLLOWING;

use super::state::{self, State};

/// The file with that reading. It may be missing.
pub struct StoredReading {
    /// Its path.
    pub path: PathBuf,
}

impl StoredReading {
    /// That of the node with this configuration.
    pub fn of(config: &Config) -> Self {
        let owner = Owner::of_resolver(&config.name);
        Self {
            path: state::path(&config.data_dir.join(FOLLOWING), &owner),
        }
    }

    /// Its entries; `None` before the first reading.
    ///
    /// # Errors
    /// The file cannot be read, or is invalid.
    pub fn read(&self) -> io::Result<Option<LastReading>> {
        let bytes = match fs::read(&self.path) {
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read?,
        };
        Ok(serde_json::from_slice::<State>(&bytes)?.memory.reading)
    }

    /// Takes it from the stopped node, which would take the kept names in the resolver's files for edits. Its next start
    /// deletes the file.
    ///
    /// # Errors
    /// The file cannot be renamed.
    pub fn set_aside(&self) -> io::Result<()> {
        rename_if_present(&self.path, &self.aside())
    }

    /// The reverse of [`Self::set_aside`], once the resolver has lost the kept names.
    ///
    /// # Errors
    /// The file cannot be renamed.
    pub fn restore(&self) -> io::Result<()> {
        rename_if_present(&self.aside(), &self.path)
    }

    fn aside(&self) -> PathBuf {
        self.path.with_added_extension("withdrawn")
    }
}

fn rename_if_present(from: &Path, to: &Path) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(()),
        renamed => renamed,
    }
}
