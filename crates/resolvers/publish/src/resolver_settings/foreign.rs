//! The names that dnsmasq has beside those of the node: from its settings, and from other lines of hosts files.

use super::{Marks, ResolverSettings, included_files, mark};
use crate::{RealFiles, current_file};
use dns::ShortNames;
use dns::own_lines::{OwnLine, Place, of_hosts_line};

use hosts_formats::{block, render};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The entries, and the state of their sources.
#[derive(Debug, Default)]
pub struct Entries {
    /// The first 10,000, without those of block lists.
    pub all: Vec<OwnLine>,
    sources: (Option<Arc<ResolverSettings>>, Marks),
}

impl Entries {
    /// Reads the entries again if the settings, a hosts file or one of the node's `own` files has changed, and returns
    /// whether it did. Blocks.
    pub fn update(
        &mut self,
        found: Option<Arc<ResolverSettings>>,
        own: impl Iterator<Item = PathBuf>,
    ) -> bool {
        let mut files = Vec::from_iter(own);
        if let Some(ResolverSettings { settings, .. }) = found.as_deref() {
            for path in settings.hosts_paths() {
                files.extend(included_files(path, &[]));
                files.push(path.into());
            }
        }
        files.sort();
        files.dedup();
        let sources = (
            found,
            Vec::from_iter(files.iter().map(|it| (it.clone(), mark(it)))),
        );
        if sources == self.sources {
            return false;
        }
        (self.sources, self.all) = (sources, Vec::new());
        let found = self.sources.0.clone().unwrap_or_default();
        self.all
            .extend(found.own_lines.iter().take(ENTRIES_MAX).cloned());
        let short_names = ShortNames::of(&found.settings);
        for (file, mark) in self.sources.1.clone() {
            // The publisher reports an own file that cannot be read, and a directory has no lines.
            let read = mark
                .filter(|it| it.size <= BYTES_MAX)
                .map(|_| current_file::read(&RealFiles::new(), &file));
            let Some(Ok(Some((_, bytes)))) = read else {
                continue;
            };
            let line_ends = |bytes: &[u8]| bytes.iter().filter(|byte| **byte == b'\n').count();
            // Each part that is not the node's, with the number of its first line.
            let parts = match block::find(&bytes) {
                Ok(Some(block)) => vec![
                    (1, block.before),
                    (1 + line_ends(&bytes) - line_ends(block.after), block.after),
                ],
                _ if render::header(&bytes).is_some() => continue,
                _ => vec![(1, bytes.as_slice())],
            };
            let file: Arc<Path> = file.into();
            for (first, part) in parts {
                for (line, text) in (first..).zip(String::from_utf8_lossy(part).lines()) {
                    let file = Arc::clone(&file);
                    self.add(&Place { file, line }, text, &short_names);
                }
            }
        }
        true
    }

    /// Adds the names in a line of a hosts file.
    fn add(&mut self, place: &Place, text: &str, short_names: &ShortNames) {
        let room = ENTRIES_MAX - self.all.len();
        for (name, claim) in of_hosts_line(text, short_names).into_iter().take(room) {
            let place = place.clone();
            self.all.push(OwnLine { place, name, claim });
        }
    }
}

const ENTRIES_MAX: usize = 10_000;

/// Largest hosts file that is searched, 16 MiB.
const BYTES_MAX: u64 = 16 * 1024 * 1024;
