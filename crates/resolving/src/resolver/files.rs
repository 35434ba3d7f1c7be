//! Watches the metadata of the files from which the resolver answers, so that the check asks as soon as one changes.
//!
//! The files only say which names to ask and which file to name. The answers decide whether something is wrong.

use super::{LIVENESS, Machine, ResolverCheck};
use dns::compare::NAMES_MAX;
use hosts::{Names, RecordName};
use publish::resolver_settings::foreign::{Entries, Entry};
use raft_store::blocking::run_blocking;
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::{fs, mem};
use tokio::task::JoinError;
use tokio::time::sleep;

impl ResolverCheck {
    /// Never returns, unless a thread panics.
    pub(super) async fn follow_files(&self, machine: &Machine) -> Result<(), JoinError> {
        let (queries, mut entries) = (&self.comparer.queries, Entries::default());
        loop {
            sleep(LIVENESS).await;
            let found = self.comparer.settings.borrow().clone();
            let (written, own) = (self.written.borrow().clone(), machine.files.clone());
            let look = move || {
                let is_changed = entries.update(found, own.values().cloned());
                let second = own.get(&dns::check::Path::SecondFile);
                let suspects = written.map(|it| suspects(&entries.all, &it.names, second));
                let modes = own.into_iter().filter_map(|(path, file)| {
                    let mode = fs::metadata(&file).ok()?.mode();
                    (mode & 0o004 == 0).then(|| ((path, file.display().to_string()), mode))
                });
                let modes = BTreeMap::from_iter(modes);
                (entries, is_changed, suspects.unwrap_or_default(), modes)
            };
            let (is_changed, suspects, modes);
            (entries, is_changed, suspects, modes) = run_blocking(self.comparer.work, look).await?;
            // A file that only its owner reads fails at the next reload, which changes no metadata.
            if is_changed || modes.values().any(|mode| mode & 0o040 == 0) {
                queries.again.notify_one();
            }
            if modes.len() < self.state.borrow().unreadable.len() {
                self.run_hooks.notify_one();
            }
            let unreadable = modes.into_keys().collect();
            self.state.send_modify(|it| it.unreadable = unreadable);
            let before = mem::replace(&mut *queries.suspects.lock(), suspects.clone());
            if before != suspects {
                let names = suspects.into_keys().chain(before.into_keys()).collect();
                queries.wanted.send_modify(|it| it.add(names));
            }
        }
    }
}

/// The first names of the cluster to which an entry gives another address, each with the file of that entry, unless that
/// is the node's `second` file.
fn suspects(
    entries: &[Entry],
    names: &Names,
    second: Option<&PathBuf>,
) -> BTreeMap<RecordName, Option<PathBuf>> {
    let suspects = entries.iter().filter_map(|(name, ip, file)| {
        let name = RecordName::from(name.clone());
        let data = names.data(&name);
        let mut own = data.iter().filter_map(hosts::Data::address);
        let foreign = || Some(file.to_path_buf()).filter(|it| Some(it) != second);
        (!data.is_empty() && own.all(|it| it.ip() != *ip)).then(|| (name, foreign()))
    });
    suspects.take(NAMES_MAX).collect()
}
