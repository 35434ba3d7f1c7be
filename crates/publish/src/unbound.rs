//! Gives Unbound the names of the cluster as local data (ADR 62).
//!
//! The file serves the next start of Unbound. The running process gets each change through its control socket, so that it
//! keeps its cache and reads no block list again. The file is written first, and notes the names of which that process may
//! have old data, so that a node which restarts in between still removes them. All calls block.

mod control;
pub mod settings;

use crate::lease_file::has_bytes;
use crate::{Files, Overwrite, current_file};
use control::send;
use dns::local_data::LocalData;
use dns::own_lines::OwnLine;
use findings::faults::resolver::Difference;
use hosts::Hostname;
use settings::Settings;
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Where a node reaches Unbound.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Places {
    /// The file with the local data, which the settings include.
    pub file: PathBuf,
    /// The Unix socket of `unbound-control`.
    pub control: PathBuf,
    /// The main file of the settings.
    pub settings: PathBuf,
}

/// What the file has, and what the running Unbound may lack of that.
#[derive(Debug)]
pub struct Writer {
    places: Places,
    data: LocalData,
    /// The user's lines about the names in `data` and `outdated`.
    settings: Settings,
    /// The names of which Unbound may have old data.
    outdated: BTreeSet<String>,
    /// The names of which Unbound may lack data.
    unsent: BTreeSet<String>,
}

/// The names in one command. Unbound answers no query in the thread that performs a command.
const NAMES_AT_ONCE: usize = 200;

impl Writer {
    /// Continues with the file of an earlier process.
    ///
    /// # Errors
    /// The file exists, and cannot be read.
    pub fn open(files: &dyn Files, places: &Places) -> Result<Self, Difference> {
        let read = current_file::read(files, &places.file).map_err(|cause| {
            let fact = format!("the node cannot read {}: {cause}", places.file.display());
            Difference::by_hand(fact, "let the user of the node read that file")
        })?;
        let bytes = read.map(|(_, bytes)| bytes).unwrap_or_default();
        let (data, outdated) = LocalData::parse(&String::from_utf8_lossy(&bytes));
        Ok(Self {
            places: places.clone(),
            unsent: data.0.keys().cloned().collect(),
            data,
            settings: Settings::default(),
            outdated,
        })
    }

    /// Takes the present `data`, and reads the user's lines about these names and about the `others` of the cluster.
    pub fn set(&mut self, mut data: LocalData, others: &BTreeSet<Hostname>) {
        let known = data
            .0
            .keys()
            .chain(self.data.0.keys())
            .chain(&self.outdated);
        let names = known
            .map(String::as_str)
            .chain(others.iter().map(Hostname::as_str));
        self.settings = Settings::read(&self.places.settings, Some(&names.collect()));
        // Beside a CNAME record in a `redirect` zone, other data would keep Unbound from starting.
        data.0.retain(|name, _| !self.settings.has_alias(name));
        self.outdated
            .extend(data.reduced_since(&self.data).cloned());
        self.unsent.extend(data.exceeding(&self.data).cloned());
        self.unsent.retain(|name| data.0.contains_key(name));
        self.data = data;
    }

    /// Makes the next [`Self::deliver`] send all names.
    pub fn send_again(&mut self) {
        self.unsent = self.data.0.keys().cloned().collect();
    }

    /// Writes the file if it has another text, and sends the changes to Unbound.
    ///
    /// # Errors
    /// The first cause why Unbound may lack changes. The next call repeats what has failed.
    pub fn deliver(&mut self, files: &dyn Files) -> Result<(), Difference> {
        // Without the file, a change would last only until the next start of Unbound, and the check would miss that.
        self.write(files)?;
        let names = Vec::from_iter(self.outdated.union(&self.unsent).cloned());
        let (was_outdated, mut result) = (!self.outdated.is_empty(), Ok(()));
        for names in names.chunks(NAMES_AT_ONCE) {
            match self.send(names) {
                Ok(()) => {
                    for name in names {
                        self.outdated.remove(name);
                        self.unsent.remove(name);
                    }
                }
                Err(error @ control::Error::Rejected(_)) => result = result.and(Err(error)),
                Err(error) => return Err(error.difference(&self.places.control)),
            }
        }
        if was_outdated {
            self.write(files)?;
        }
        result.map_err(|error| error.difference(&self.places.control))
    }

    /// Whether a file of the user's settings has changed since [`Self::set`].
    pub fn are_settings_changed(&self) -> bool {
        self.settings.is_changed()
    }

    /// Whether Unbound has all changes.
    pub fn is_delivered(&self) -> bool {
        self.outdated.is_empty() && self.unsent.is_empty()
    }

    /// The user's lines about the names of the cluster.
    pub fn own_lines(&self) -> &[OwnLine] {
        &self.settings.lines
    }

    /// Why those lines may be incomplete.
    pub fn settings_problem(&self) -> Option<String> {
        self.settings.problem.clone()
    }

    fn write(&self, files: &dyn Files) -> Result<(), Difference> {
        let path = &self.places.file;
        let text = self
            .data
            .text(|name| self.settings.needs_zone(name), &self.outdated);
        if has_bytes(files, path, text.as_bytes()) {
            return Ok(());
        }
        if let Err(cause) = files.clean(path) {
            tracing::warn!(path = %path.display(), %cause, "cannot remove temporary files");
        }
        match files.replace(path, &[text.as_bytes()], Overwrite::Anything) {
            Ok(_) => Ok(()),
            Err(cause) => Err(Difference::by_hand(
                cause.report_for("[unbound] file"),
                "let the node write that file again",
            )),
        }
    }

    /// Gives the running Unbound the data of `names`. A removal also takes the user's data away, and a new zone hides them,
    /// so those are sent again.
    fn send(&self, names: &[String]) -> Result<(), control::Error> {
        let (socket, settings) = (&self.places.control, &self.settings);
        let (mut new_zones, mut old_zones, mut removed, mut records) =
            (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for name in names {
            let ours = self.data.0.get(name);
            let is_new_zone = ours.is_some() && settings.hides_data_at(name);
            if is_new_zone {
                new_zones.push(format!("{name}. transparent"));
            }
            if ours.is_none() && !settings.has_zone(name) {
                old_zones.push(format!("{name}."));
            }
            if self.outdated.contains(name) {
                removed.push(format!("{name}."));
            }
            records.extend(ours.into_iter().flatten().cloned());
            if is_new_zone || self.outdated.contains(name) {
                records.extend(settings.records_within(name).cloned());
            }
        }
        send(socket, "local_zones", &new_zones)?;
        send(socket, "local_zones_remove", &old_zones)?;
        send(socket, "local_datas_remove", &removed)?;
        send(socket, "local_datas", &records)
    }
}
