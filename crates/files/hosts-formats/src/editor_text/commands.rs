//! Turns edits into commands, ordered so that each is valid when it is applied. Only the final result of an edit has to
//! satisfy the rules, but a session checks every command.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Edit;

use hosts::{Aliases, Command, Data, Host, HostFields, HostId, HostPatch, Hostname};

/// The commands for `edits`, which [`super::EditableText::read`] returned. A host that has changed since the text was
/// created is rejected, not overwritten.
///
/// Deletions come first, new hosts last. Hosts that exchange names first give up their old ones, so they are changed in
/// up to three steps. If several reservations change, their hosts give up the old ones before that.
pub fn commands(edits: &[Edit]) -> Vec<Command> {
    let (mut deletes, mut adds, mut updates) = (Vec::new(), Vec::new(), Vec::new());
    for edit in edits {
        match edit {
            Edit::Add(host) => adds.push(Command::AddHost(host.clone())),
            Edit::Update { old, new } => updates.push((Arc::clone(old), new)),
            Edit::Delete(host) => deletes.push(Command::DeleteHost {
                id: host.id,
                expected: Some(host.version),
            }),
        }
    }
    let mut steps = Steps::default();
    let is_moved = |(old, new): &(Arc<Host>, &HostFields)| old.reservation() != new.reservation();
    if updates.iter().filter(|it| is_moved(it)).count() > 1 {
        for (old, _) in updates.iter_mut().filter(|it| is_moved(it)) {
            let mac = Arc::make_mut(old).fields.mac.take().map(|_| None);
            steps.add(
                old,
                HostPatch {
                    mac,
                    ..HostPatch::default()
                },
            );
        }
    }
    let exchanging = exchanging_hosts(&updates);
    let (exchanging, independent): (Vec<_>, Vec<_>) = updates
        .into_iter()
        .partition(|(old, _)| exchanging.contains(&old.id));
    for (old, new) in &independent {
        steps.add(old, patch(&old.fields, new));
    }
    for (old, _) in &exchanging {
        steps.add(
            old,
            HostPatch {
                aliases: (!old.aliases.is_empty()).then(Aliases::default),
                ..HostPatch::default()
            },
        );
    }
    // No other host has this address with this first name: see `match_lines`.
    for (old, new) in &exchanging {
        let HostPatch {
            address, hostname, ..
        } = patch(&old.fields, new);
        steps.add(
            old,
            HostPatch {
                address,
                hostname,
                ..HostPatch::default()
            },
        );
    }
    for (old, new) in &exchanging {
        let bare = HostFields {
            data: new.data.clone(),
            hostname: new.hostname.clone(),
            aliases: Aliases::default(),
            ..old.fields.clone()
        };
        steps.add(old, patch(&bare, new));
    }
    deletes
        .into_iter()
        .chain(steps.commands)
        .chain(adds)
        .collect()
}

/// Updates in their order. Only the first update of a host can name the expected version.
#[derive(Default)]
struct Steps {
    commands: Vec<Command>,
    updated: BTreeSet<HostId>,
}

impl Steps {
    fn add(&mut self, host: &Host, patch: HostPatch) {
        if patch != HostPatch::default() {
            let first = self.updated.insert(host.id);
            self.commands.push(Command::UpdateHost {
                id: host.id,
                patch,
                expected: first.then_some(host.version),
            });
        }
    }
}

/// A patch of the fields that differ.
pub(super) fn patch(old: &HostFields, new: &HostFields) -> HostPatch {
    fn changed<T: PartialEq + Clone>(old: &T, new: &T) -> Option<T> {
        (old != new).then(|| new.clone())
    }
    // Without the aliases of the text, the short alias would follow the name.
    let keeps_aliases = old.hostname != new.hostname && old.short_alias().is_some();
    HostPatch {
        address: changed(&old.data, &new.data).and_then(|data| data.address()),
        hostname: changed(&old.hostname, &new.hostname),
        aliases: (keeps_aliases || old.aliases != new.aliases).then(|| new.aliases.clone()),
        tags: changed(&old.tags, &new.tags),
        comment: changed(&old.comment, &new.comment),
        enabled: changed(&old.enabled, &new.enabled),
        mac: changed(&old.mac, &new.mac),
        ..HostPatch::default()
    }
}

/// Hosts of which one takes over a name of another.
fn exchanging_hosts(updates: &[(Arc<Host>, &HostFields)]) -> BTreeSet<HostId> {
    let mut holders = BTreeMap::<(&Data, &Hostname), HostId>::new();
    for (old, _) in updates {
        holders.extend(old.names().map(|name| ((&old.data, name), old.id)));
    }
    let mut exchanging = BTreeSet::new();
    for (old, new) in updates {
        for name in new.names() {
            if let Some(holder) = holders.get(&(&new.data, name))
                && *holder != old.id
            {
                exchanging.extend([old.id, *holder]);
            }
        }
    }
    exchanging
}
