//! Decides for each name of an entry whether the entry or the cluster has its last edit (ADR 86).
//!
//! A [typed](Age::Typed) entry is the last edit. Any other one that contradicts its name is *outdated*.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Host, Projection};

use crate::age::{Age, Ages};
use crate::entries::Entries;
use crate::judge::{Judge, Verdict};
use crate::keys::EntryName;
use crate::plan::Follower;
use crate::reading::Waiting;

/// What a follower does beyond making its own rows equal to its entries.
#[derive(Default)]
pub(crate) struct LastEdits<'a> {
    /// The groups with an outdated entry, each with a name. One that contradicts the cluster comes first.
    pub(crate) outdated: BTreeMap<u32, &'a EntryName<'a>>,
    /// The outdated names that have other data than the cluster.
    pub(crate) contradicting: Vec<&'a EntryName<'a>>,
    /// Those of them that are new in this reading.
    pub(crate) returned: Vec<&'a EntryName<'a>>,
    /// The typed names that replace rows of other writers.
    pub(crate) typed: Vec<Typed<'a>>,
    /// What each entry is that the cluster has not had, by its key.
    pub(crate) waiting: BTreeMap<String, Waiting>,
    /// The keys of the entries that equal or contradict a row, and yet keep waiting. The edits of another writer or site
    /// say nothing against an entry, and a pasted one needs its tag before the home may end the name.
    pub(crate) unsettled: BTreeSet<String>,
    /// See [`crate::Plan::may_be_deployment`].
    pub(crate) may_be_deployment: bool,
}

/// A name for which a typed entry is the last edit.
pub(crate) struct Typed<'a> {
    pub(crate) name: &'a EntryName<'a>,
    /// The rows of other writers that it replaces.
    pub(crate) rows: Vec<&'a Host>,
    /// Whether the name gets the data, but lives in the cluster: its rows have further fields, or its entry is disabled.
    pub(crate) stays_in_cluster: bool,
}

impl<'a> LastEdits<'a> {
    pub(crate) fn decide(
        entries: &'a Entries,
        names: &'a [EntryName<'a>],
        hosts: &'a Projection,
        own: &[&Host],
        follower: Follower<'_>,
        fixed: &BTreeMap<u32, &str>,
    ) -> Self {
        let judge = Judge::new(entries, names, hosts, own, follower, fixed);
        let ages = Ages::new(entries, names, hosts, follower);

        let mut edits = Self::default();
        let mut typed = Vec::new();
        let mut incomplete = Vec::new();
        let mut leaving = Vec::new();
        let mut unknown = Vec::new();
        for name in names {
            let is_known = judge.rows(&name.set).iter().any(|row| name.equals(row));
            let age = ages.of(name, is_known);
            if let Some(waiting) = judge.waiting(name, age) {
                edits.waiting.insert(name.key.clone(), waiting);
            }
            if judge.is_of_other_writer(name) || (age == Age::Typed && judge.lacks_tag(name)) {
                edits.unsettled.insert(name.key.clone());
            }
            match judge.verdict(name, age) {
                Verdict::Ordinary => {}
                Verdict::Outdated if is_known => leaving.push(name),
                Verdict::Outdated => {
                    edits.outdated.entry(name.entry.group).or_insert(name);
                    edits.contradicting.push(name);
                    if ages.is_new(name) {
                        edits.returned.push(name);
                    }
                }
                Verdict::Incomplete => incomplete.push(name),
                Verdict::Unknown => unknown.push(name),
                Verdict::Typed => typed.push(name),
            }
        }
        let mut contradicted = edits
            .contradicting
            .iter()
            .flat_map(|name| judge.rows(&name.set));
        edits.may_be_deployment =
            ages.is_refilled && contradicted.any(|row| row.followed_from().is_some());

        let typed_sets = BTreeSet::from_iter(typed.iter().map(|name| &name.set));
        incomplete.retain(|name| !typed_sets.contains(&name.set));
        for name in incomplete.into_iter().chain(leaving) {
            edits.outdated.entry(name.entry.group).or_insert(name);
        }

        unknown.retain(|name| edits.outdated.contains_key(&name.entry.group));
        for name in typed.into_iter().chain(unknown) {
            let is_disabled = edits.outdated.contains_key(&name.entry.group);
            let rows = judge.replaced_by(name, is_disabled);
            if is_disabled || !rows.is_empty() {
                edits.typed.push(Typed {
                    name,
                    stays_in_cluster: is_disabled || !judge.can_express(name, &rows),
                    rows,
                });
            }
        }
        edits
    }

    /// Whether the entry with this key is an edit that the cluster has not had.
    pub(crate) fn is_edit(&self, key: &str) -> bool {
        matches!(self.waiting.get(key), Some(Waiting::EditOf(_)))
    }
}
