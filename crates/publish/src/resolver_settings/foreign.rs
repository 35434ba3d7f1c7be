//! The addresses that dnsmasq has beside those of the node: from `host-record`, and from other lines of hosts files.

use super::{Marks, ResolverSettings, SETTINGS_FILES_MAX, mark};
use crate::{RealFiles, current_file};
use dns::dnsmasq::{SYSTEM_HOSTS, is_included};
use hosts::Hostname;
use hosts_formats::{block, render};
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A name, its address, and the file that has both.
pub type Entry = (Hostname, IpAddr, Arc<Path>);

/// The entries, and the state of their sources.
#[derive(Debug, Default)]
pub struct Entries {
    /// The first 10,000, without those of block lists.
    pub all: Vec<Entry>,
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
            let named = settings
                .values("addn-hosts")
                .chain(settings.values("hostsdir"));
            for path in named.chain((!settings.has("no-hosts")).then_some(SYSTEM_HOSTS)) {
                let inside = fs::read_dir(path).into_iter().flatten().flatten();
                let inside =
                    inside.filter(|it| is_included(&it.file_name().to_string_lossy(), &[]));
                files.extend(inside.take(SETTINGS_FILES_MAX).map(|it| it.path()));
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
        for (file, record) in &found.host_records {
            self.add(
                &file.as_path().into(),
                record.split(',').map(str::trim),
                None,
            );
        }
        let domain = found
            .settings
            .domains()
            .last()
            .filter(|_| found.settings.has("expand-hosts"));
        for (file, mark) in self.sources.1.clone() {
            // The publisher reports an own file that cannot be read, and a directory has no lines.
            let read = mark
                .filter(|it| it.size <= BYTES_MAX)
                .map(|_| current_file::read(&RealFiles::new(), &file));
            let Some(Ok(Some((_, bytes)))) = read else {
                continue;
            };
            let others = match block::find(&bytes) {
                Ok(Some(block)) => [block.before, block.after].concat(),
                _ if render::header(&bytes).is_some() => continue,
                _ => bytes,
            };
            let file = file.into();
            for line in String::from_utf8_lossy(&others).lines() {
                self.add(
                    &file,
                    line.split('#').take(1).flat_map(str::split_whitespace),
                    domain,
                );
            }
        }
        true
    }

    /// Adds each name among `words` with each address. A name without a dot is also one in `domain`.
    fn add<'a>(
        &mut self,
        file: &Arc<Path>,
        words: impl Iterator<Item = &'a str> + Clone,
        domain: Option<&str>,
    ) {
        let addresses = words.clone().filter_map(|it| it.parse::<IpAddr>().ok());
        // `host-record` has one address of each family.
        for ip in addresses.take(2).filter(|it| !it.is_unspecified()) {
            let names = words
                .clone()
                .filter(|it| it.parse::<IpAddr>().is_err())
                .flat_map(|name| {
                    let full = domain
                        .filter(|_| !name.contains('.'))
                        .map(|it| format!("{name}.{it}"));
                    full.into_iter().chain([name.to_owned()])
                });
            let names = names.filter_map(|it| Hostname::parse(&it).ok());
            let room = ENTRIES_MAX - self.all.len();
            self.all
                .extend(names.take(room).map(|name| (name, ip, Arc::clone(file))));
        }
    }
}

const ENTRIES_MAX: usize = 10_000;

/// Largest hosts file that is searched, 16 MiB.
const BYTES_MAX: u64 = 16 * 1024 * 1024;
