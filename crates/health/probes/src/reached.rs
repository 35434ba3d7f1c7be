//! Remembers the targets that this node has once found up, also through a restart (ADR 33).
//!
//! Without that, a restart would turn the opinion "down" into "never up", which does not count. The file `REACHED` has the
//! keys of the targets, and is written only when one is added.

use super::files::{Files, read};
use hosts::failover::{Opinion, Target};
use hosts::limits::TARGETS_MAX;
use hosts::{Fingerprint, Projection};
use node_config::config::Config;
use node_config::data_dir::REACHED;
use raft_store::disk::Disk;
use std::collections::BTreeSet;
use tokio::sync::watch;

/// The keys of the reached targets.
#[derive(Default)]
pub struct Reached(watch::Sender<BTreeSet<Fingerprint>>);

impl Reached {
    /// The targets that the node had reached when it ended. A file that cannot be read counts as none.
    pub fn read(config: &Config, disk: &dyn Disk) -> Self {
        let path = config.data_dir.join(REACHED);
        let bytes = read(disk, &path).unwrap_or_else(|error| {
            tracing::warn!(path = %path.display(), %error, "the node has forgotten which targets it has reached");
            None
        });
        let keys = bytes.iter().flat_map(|bytes| bytes.as_chunks().0);
        Self(watch::Sender::new(
            keys.copied().map(Fingerprint::from_bytes).collect(),
        ))
    }

    pub(super) fn has(&self, target: &Target) -> bool {
        self.0.borrow().contains(&target.key())
    }

    /// Adds `target`. Beyond the limit, only the `present` targets stay.
    pub(super) fn add<'a>(&self, target: &Target, present: impl Iterator<Item = &'a Target>) {
        self.0.send_if_modified(|keys| {
            if keys.len() >= KEYS_MAX {
                *keys = present
                    .map(Target::key)
                    .filter(|key| keys.contains(key))
                    .collect();
            }
            keys.insert(target.key())
        });
    }

    /// Writes each addition to the file, until this value is dropped.
    pub fn keep(&self, files: Files) -> impl Future<Output = ()> + use<> {
        let mut keys = self.0.subscribe();
        async move {
            while keys.changed().await.is_ok() {
                let bytes = keys
                    .borrow_and_update()
                    .iter()
                    .flat_map(|key| *key.as_bytes())
                    .collect();
                files.store(REACHED, Some(bytes)).await;
            }
        }
    }
}

/// Whether the node called `name` had reached `target` at its last verdict in the history. An earlier version kept no file.
pub(super) fn is_in_history(hosts: &Projection, target: &Target, name: &str) -> bool {
    let mut verdicts = hosts.history().rev().flat_map(|change| &change.verdicts);
    let last = verdicts.find(|it| it.target == *target);
    let mut seen = last.iter().flat_map(|it| &it.observations);
    seen.any(|it| it.observer == name && matches!(it.opinion, Opinion::Up | Opinion::Down(_)))
}

/// Deleted targets are kept for an undo, up to this number of all targets.
const KEYS_MAX: usize = 2 * TARGETS_MAX;
