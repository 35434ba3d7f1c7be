//! Moves followed names to the cluster, as part of the change that edits them (ADR 86).
//!
//! The rows lose the tag of their resolver, whose machine then disables their entries. Followed [twins](super::twins)
//! have one entry, so an edit of either changes the other.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::decide::update_events;
use crate::change::plan::Plan;
use crate::change::twins::{after_edit_of_twin, are_twins, change_or_delete};
use crate::change::{Change, FollowedRejection, MoveAdvice};
use crate::counted;
use crate::host::{Host, HostFields, HostId};
use crate::record::RecordName;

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

            let edited_twin = self
                .twins_of(row)
                .find(|twin| plan.touched.contains_key(&twin.id));
            let wanted = match edited_twin {
                Some(twin) => after_edit_of_twin(released(row), twin, plan),
                None => Some(released(row)),
            };
            change_or_delete(row, wanted.as_ref(), change);
        }
    }

    fn twins_of(&self, row: &Host) -> impl Iterator<Item = &'a Host> {
        self.rows().filter(move |other| are_twins(row, other))
    }
}

impl FollowedRejection {
    /// Makes its question name the file with the entry, which only the machine of the resolver knows.
    pub fn name_file(&mut self, path: &str, is_tracked: bool) {
        let MoveAdvice::Ask(question) = &mut *self.advice else {
            return;
        };
        let in_git = if is_tracked { ", which Git tracks" } else { "" };
        let sentence = format!(" The entry of {} is in {path}{in_git}.", self.name);
        if !question.contains(&sentence)
            && let Some(start) = question.rfind(" Move ")
        {
            question.insert_str(start, &sentence);
        }
    }
}

fn released(row: &Host) -> HostFields {
    HostFields {
        tags: row.tags_without_owner(),
        ..row.fields.clone()
    }
}

/// A question names so many names, and counts the others.
const NAMED_MAX: usize = 5;
