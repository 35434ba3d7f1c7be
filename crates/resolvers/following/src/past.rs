//! What the history says about the names of a follower's entries: who has ended their data, and when another editor has last
//! changed them.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Actor, Host, HostId, Origin, Outcome, Owner, Projection, RecordSet};

use crate::keys::{EntryName, says_all_of};
use crate::plan::Follower;
use crate::targets::is_cname_of;

/// The edits of some record sets, as far as the history reaches.
#[derive(Default)]
pub(crate) struct Past<'a> {
    by_set: BTreeMap<RecordSet, Edits<'a>>,
}

/// Who has made a change, as one follower sees it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Editor {
    OwnResolver,
    OtherResolver,
    /// Any caller of the API.
    Person,
    /// The change says nothing against an entry, as the undo of an import or an edit at another site.
    Ignored,
}

#[derive(Default)]
struct Edits<'a> {
    /// The last revision at which another editor has changed, deleted or released the set.
    elsewhere_at: u64,
    /// The rows whose data the set has lost, the oldest first.
    ended: Vec<Ended<'a>>,
    /// For each row that was split off a host, that host as it was.
    split_from: BTreeMap<HostId, &'a Host>,
}

struct Ended<'a> {
    row: &'a Host,
    editor: Editor,
    /// Whether the name was an alias that its host has lost. It stands for a CNAME, and so for any address of that host.
    is_lost_alias: bool,
}

/// The rows of one set that a change has touched.
#[derive(Default)]
struct Touched<'a> {
    before: Vec<&'a Host>,
    after: Vec<&'a Host>,
}

impl<'a> Past<'a> {
    /// Reads the whole history of a node.
    pub(crate) fn of(
        hosts: &'a Projection,
        names: &[EntryName<'_>],
        follower: Follower<'_>,
    ) -> Self {
        let sets = BTreeSet::from_iter(names.iter().map(|name| &name.set));
        let sets_of = |row: &'a Host| {
            let own_sets = row.record_sets().filter(|set| sets.contains(set));
            own_sets.filter(move |_| row.site().is_none())
        };
        let own = follower.owner.author();
        let remote = Vec::from_iter(of_other_sites(hosts, follower).iter().map(Owner::author));

        let mut past = Self::default();
        for change in hosts.history() {
            let mut touched = BTreeMap::<_, Touched<'_>>::new();
            for difference in change.differences.as_deref().unwrap_or_default() {
                if let Some(row) = difference.before.as_deref() {
                    sets_of(row).for_each(|set| touched.entry(set).or_default().before.push(row));
                }
                if let Some(row) = difference.after.as_deref() {
                    sets_of(row).for_each(|set| touched.entry(set).or_default().after.push(row));
                }
            }
            let Some(request) = hosts.request_at(change.revision) else {
                continue;
            };

            let origin = Origin::of(&request.request);
            let is_reversal = Outcome::is_reversal(request.answer.outcome.action());
            for (set, rows) in touched {
                let mut editor = editor_of(origin, &request.by, &own, &remote);
                // The follower corrects a rollback of its rows, and an undo of an import leaves the entries to the resolver.
                if is_reversal && rows.after.iter().all(|row| rows.has_kept_its_resolver(row)) {
                    editor = Editor::Ignored;
                }
                let is_elsewhere = matches!(editor, Editor::OtherResolver | Editor::Person);
                let is_release = rows.released().any(|row| match origin {
                    Some(Origin::Migration) => !row.is_owned_by(follower.owner),
                    Some(Origin::Orphaning) => false,
                    _ => is_elsewhere,
                });

                let to_ended = |row: &'a Host| {
                    let kept = change.difference(row.id).and_then(|one| one.after.as_ref());
                    let is_lost_alias = row.hostname != set.name.hostname
                        && kept.is_some_and(|kept| {
                            !kept.names().any(|name| *name == set.name.hostname)
                        });
                    Ended {
                        row,
                        editor,
                        is_lost_alias,
                    }
                };
                let ended = Vec::from_iter(lacking(&rows.before, &rows.after, &set).map(to_ended));
                let has_new_data = lacking(&rows.after, &rows.before, &set).next().is_some();
                let splits = Vec::from_iter(rows.splits(&set));
                let edits = past.by_set.entry(set).or_default();
                if is_release || (is_elsewhere && (has_new_data || !ended.is_empty())) {
                    edits.elsewhere_at = change.revision.get();
                }
                edits.end(ended);
                edits.split_from.extend(splits);
            }
        }
        past
    }

    /// Whether another editor has changed, deleted or released `set` after this `revision`.
    pub(crate) fn is_edited_after(&self, set: &RecordSet, revision: u64) -> bool {
        let edits = self.by_set.get(set);
        edits.is_some_and(|edits| edits.elsewhere_at > revision)
    }

    /// Who has last taken the data of `name` from the cluster, whose set has these `rows` now. A CNAME may have been stored
    /// as an alias.
    pub(crate) fn ender_of(&self, name: &EntryName<'_>, rows: &[&Host]) -> Option<Editor> {
        let entry = &name.entry.fields;
        let is_alias_now = rows.iter().any(|row| row.hostname == entry.hostname);
        let has_data = |ended: &&Ended<'_>| {
            let is_same_alias = ended.is_lost_alias && ended.row.hostname == entry.hostname;
            name.equals(ended.row)
                || is_cname_of(entry, ended.row)
                || (is_same_alias && !is_alias_now)
        };
        let last = self.by_set.get(&name.set)?.ended.iter().rfind(has_data)?;
        Some(last.editor)
    }
}

impl<'a> Edits<'a> {
    /// The end of a row that was an alias is also the end of that alias.
    fn end(&mut self, rows: Vec<Ended<'a>>) {
        for ended in rows {
            if let Some(host) = self.split_from.remove(&ended.row.id) {
                self.ended.push(Ended {
                    row: host,
                    editor: ended.editor,
                    is_lost_alias: true,
                });
            }
            self.ended.push(ended);
        }
    }
}

impl<'a> Touched<'a> {
    /// The rows that have taken the name of `set` from a host of which it was an alias, each with that host.
    fn splits(&self, set: &RecordSet) -> impl Iterator<Item = (HostId, &'a Host)> {
        self.after.iter().filter_map(move |new| {
            let is_origin = |old: &&Host| {
                old.id != new.id && old.hostname != set.name.hostname && old.data == new.data
            };
            Some((new.id, self.before.iter().copied().find(is_origin)?))
        })
    }

    /// The rows that have lost their resolver, as they were.
    fn released(&self) -> impl Iterator<Item = &'a Host> {
        self.before.iter().copied().filter(|old| {
            let mut same = self.after.iter().filter(|new| new.id == old.id);
            old.followed_from().is_some() && same.any(|new| new.followed_from().is_none())
        })
    }

    fn has_kept_its_resolver(&self, row: &Host) -> bool {
        let has_same_owner = |old: &&Host| old.applied_by() == row.applied_by();
        row.followed_from().is_some() && self.before.iter().all(has_same_owner)
    }
}

/// The enabled `rows` whose data none of the `others` has.
fn lacking<'a>(
    rows: &[&'a Host],
    others: &[&Host],
    set: &RecordSet,
) -> impl Iterator<Item = &'a Host> {
    let is_lacking = |row: &&Host| !others.iter().any(|other| says_all_of(other, row, set));
    let enabled = rows.iter().copied().filter(|row| row.enabled);
    enabled.filter(is_lacking)
}

fn editor_of(origin: Option<Origin>, by: &Actor, own: &Actor, remote: &[Actor]) -> Editor {
    match origin {
        None => Editor::Person,
        Some(Origin::Following | Origin::Orphaning) if by == own => Editor::OwnResolver,
        Some(Origin::Following | Origin::Orphaning) if !remote.contains(by) => {
            Editor::OtherResolver
        }
        Some(_) => Editor::Ignored,
    }
}

/// The resolvers at other sites than that of the follower. Each site may have its own address for a name.
pub(crate) fn of_other_sites(hosts: &Projection, follower: Follower<'_>) -> Vec<Owner> {
    let mut owners = Vec::new();
    for machine in hosts.machines() {
        if machine.site.as_ref() != follower.site {
            owners.push(Owner::of_resolver(&machine.name));
        }
    }
    for router in hosts.routers() {
        if router.site.as_ref() != follower.site {
            owners.push(Owner::of_router(&router.name));
        }
    }
    owners
}
