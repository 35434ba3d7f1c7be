//! Moves followed names to the cluster, as part of the change that edits them (ADR 90).
//!
//! The rows lose the tag of their resolver, whose machine then disables their entries. One `address=` line of dnsmasq
//! and one `redirect` zone of Unbound become a host and a wildcard with the same address: those are *twins*, and an edit
//! of one changes the other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::change::decide::update_events;
use crate::change::plan::Plan;
use crate::change::{Change, DeleteReason, Event, Expected, FollowedRejection, MoveAdvice};
use crate::counted;
use crate::host::{Host, HostFields, HostId};
use crate::record::{Data, Record, RecordName};

/// Followed rows that leave their resolvers together. A name has one home, and twins have one entry.
#[derive(Clone, Debug)]
pub struct Move<'a> {
    rows: BTreeMap<HostId, &'a Host>,
}

impl<'a> Move<'a> {
    /// The `edited` rows, and the rows of their resolver that share a name with them or are their twins, transitively.
    /// `rows_at` returns the rows with a name.
    pub(super) fn of(
        edited: Vec<&'a Host>,
        rows_at: impl Fn(&RecordName) -> Vec<&'a Host>,
    ) -> Self {
        let mut rows = BTreeMap::new();
        let mut pending = edited;
        while let Some(row) = pending.pop() {
            if rows.insert(row.id, row).is_some() {
                continue;
            }
            for set in row.record_sets() {
                let opposite = RecordName {
                    wildcard: !set.name.wildcard,
                    ..set.name.clone()
                };
                let mut related = rows_at(&opposite);
                related.retain(|other| are_twins(row, other));
                related.extend(rows_at(&set.name));
                related.retain(|other| other.applied_by() == row.applied_by());
                pending.extend(related);
            }
        }
        Self { rows }
    }

    /// The move of those of all `followed` rows that `is_edited` selects.
    pub fn among(followed: &'a [Host], is_edited: impl Fn(&Host) -> bool) -> Self {
        let rows_at = |name: &RecordName| {
            let has_name = |row: &&Host| {
                row.data.is_wildcard() == name.wildcard
                    && row.names().any(|own| *own == name.hostname)
            };
            followed.iter().filter(has_name).collect()
        };
        Self::of(
            followed.iter().filter(|row| is_edited(row)).collect(),
            rows_at,
        )
    }

    /// Its rows, as they are before the move.
    pub fn rows(&self) -> impl Iterator<Item = &'a Host> {
        self.rows.values().copied()
    }

    /// The rejection of an edit of `name` without the permission for this move. `row` is the edited one of its rows.
    pub fn rejection(&self, name: RecordName, row: &Host) -> FollowedRejection {
        if !row.is_movable() {
            return FollowedRejection::new(name, row, MoveAdvice::default());
        }
        match self.rows().find(|other| !other.is_movable()) {
            Some(fixed) => FollowedRejection::new(fixed.name(), fixed, MoveAdvice::default()),
            None => FollowedRejection::new(name, row, MoveAdvice::Ask(self.question())),
        }
    }

    fn question(&self) -> String {
        let names = BTreeSet::from_iter(self.rows().map(|row| row.name()));
        let homes = self.rows().filter_map(|row| row.followed_from());
        let homes = BTreeSet::from_iter(homes.map(|home| home.to_string()));
        let homes = Vec::from_iter(homes).join(" and ");

        let shown = names.iter().take(NAMED_MAX).map(ToString::to_string);
        let mut shown = Vec::from_iter(shown);
        if names.len() > NAMED_MAX {
            shown.push(counted(names.len() - NAMED_MAX, "other name"));
        }
        let last = shown.pop().unwrap_or_default();
        if shown.is_empty() {
            return format!(
                "{last} lives in {homes}. Move it to the cluster, and disable its entry there?"
            );
        }

        let has_twins = self.rows().any(|row| self.twins_of(row).next().is_some());
        let together = if has_twins {
            ", and a host changes together with its wildcard"
        } else {
            ""
        };
        format!(
            "{} and {last} live in {homes}{together}. Move them to the cluster, and disable their entries there?",
            shown.join(", ")
        )
    }

    /// Adds the events of the move to `change`, whose effect so far is `plan`.
    pub(super) fn add_to(&self, change: &mut Change, plan: &Plan) {
        for row in self.rows() {
            if let Some(touched) = plan.touched.get(&row.id) {
                let kept = touched.after.iter();
                for new in kept.filter(|new| new.followed_from().is_some()) {
                    change.events.extend(update_events(new, &released(new)));
                }
                continue;
            }

            let id = row.id;
            let version = row.version;
            change.expected.push(Expected { id, version });
            let edited_twin = self
                .twins_of(row)
                .find(|twin| plan.touched.contains_key(&twin.id));
            let wanted = match edited_twin {
                Some(twin) => after_edit_of_twin(row, twin, plan),
                None => Some(released(row)),
            };
            match wanted {
                Some(fields) => change.events.extend(update_events(row, &fields)),
                None => change.events.push(Event::HostDeleted {
                    id,
                    reason: DeleteReason::Requested,
                    old: Arc::new(row.clone()),
                }),
            }
        }
    }

    fn twins_of(&self, row: &Host) -> impl Iterator<Item = &'a Host> {
        self.rows().filter(move |other| are_twins(row, other))
    }
}

fn are_twins(one: &Host, other: &Host) -> bool {
    let (host, wildcard) = if one.data.is_wildcard() {
        (other, one)
    } else {
        (one, other)
    };
    let Some(address) = host.address() else {
        return false;
    };
    wildcard.data.is_wildcard()
        && wildcard.record().and_then(Record::ip) == Some(address.ip())
        && host.names().any(|name| *name == wildcard.hostname)
}

/// The fields of `row` once `plan` has edited its `twin`; `None` if it is deleted, too.
fn after_edit_of_twin(row: &Host, twin: &Host, plan: &Plan) -> Option<HostFields> {
    let mut fields = released(row);
    let hostname = if row.data.is_wildcard() {
        &row.hostname
    } else {
        &twin.hostname
    };
    // A host with further names or a reservation is more than a half of one entry, so it takes only the address.
    let is_half = row.aliases.is_empty() && row.mac.is_none();

    // A plan can replace a row by another one, so the name tells what has become of the twin.
    let written = plan.touched.values().filter_map(|row| row.after.as_deref());
    let successors = Vec::from_iter(written.filter(|new| {
        new.data.is_wildcard() == twin.data.is_wildcard()
            && new.data.kind().gives_address()
            && new.names().any(|name| name == hostname)
    }));
    let edited = plan
        .touched
        .get(&twin.id)
        .and_then(|row| row.after.as_deref());
    let new = match (edited, successors.as_slice()) {
        (Some(new), [_, ..]) if successors.contains(&new) => new,
        (Some(renamed), []) if twin.hostname == *hostname => {
            fields.hostname = renamed.hostname.clone();
            renamed
        }
        (_, []) if is_half => return None,
        (_, [new]) => new,
        _ => return Some(fields),
    };

    // A wildcard can express neither a failover, a site nor a CNAME as its twin has it.
    let is_address = new.address().is_some() || new.record().and_then(Record::ip).is_some();
    if !is_address || new.policy.is_some() {
        return Some(fields);
    }
    let data = Data::from_wire(new.data.kind(), row.data.is_wildcard(), &new.data.rdata());
    fields.data = data.expect("the bytes are those of an address");
    if is_half {
        fields.enabled = new.enabled;
    }
    Some(fields)
}

fn released(row: &Host) -> HostFields {
    HostFields {
        tags: row.tags_without_owner(),
        ..row.fields.clone()
    }
}

/// A question names so many names, and counts the others.
const NAMED_MAX: usize = 5;
