//! Finds the effects of a change that few users expect, whichever way the change has come (ADR 57).
//!
//! They are warnings, and no errors: each can be intended. The cost grows with the changed rows and the records that
//! point to them. Only a change of a host with a policy also reads the other hosts with a policy.

mod code;
mod failover;
mod file;
mod keys;
mod owned;
mod records;
mod reserved;
mod rows;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::ops::Deref;
use std::sync::Arc;

pub use self::code::WarningCode;
pub use self::file::ImportedFile;
use crate::failover::Site;
use crate::host::Host;
use crate::limits::LISTED_MAX;
use crate::projection::Projection;
use crate::snapshot::Difference;

/// One unexpected effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Consequence {
    /// The reason code, stable across versions.
    pub reason: WarningCode,
    /// The effect, and what to do about it.
    pub message: String,
    /// The host or record that causes it.
    pub row: Arc<Host>,
    /// If [`WarningCode::is_loss`]: the list, and what it loses.
    pub weakened: Option<WeakenedList>,
}

/// A list of a failover name that loses settings, because it shares a host with another list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WeakenedList {
    /// The site of the list.
    pub site: Option<Site>,
    /// The host that is in both lists.
    pub shared: Arc<Host>,
    /// Whether a host of the list is no longer checked.
    pub loses_check: bool,
    /// Whether a node without a majority no longer moves the name.
    pub loses_autonomy: bool,
}

/// The unexpected effects of one change.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Consequences {
    /// The first 100 of each reason.
    pub shown: Vec<Consequence>,
    /// Those about drains, sticky pools and empty lists of failover names, each with its reason code.
    pub of_failover: Vec<(WarningCode, String)>,
    /// The sites that have got a host. Only a node knows whether they have a node.
    pub sites: BTreeSet<Site>,
    counts: BTreeMap<WarningCode, usize>,
}

/// Finds the consequences of the change that has made the differences `changed`.
///
/// `before` is not read for a single new host without a policy in a table without records, so it can be a `LazyCell`.
/// `after` may have later changes; a row that those have changed again is passed over. `is_leased` tells whether a
/// lease or a container has a name.
pub fn consequences(
    before: &dyn Deref<Target = Projection>,
    after: &Projection,
    changed: &[Difference],
    is_leased: &dyn Fn(&str) -> bool,
) -> Consequences {
    let step = Step {
        before,
        after,
        changed,
        is_leased,
    };
    let mut found = Consequences::default();
    owned::find(step, &mut found);
    reserved::find(step, &mut found);
    keys::find(step, &mut found);
    rows::find(step, &mut found);
    failover::find(step, &mut found);
    records::find(step, &mut found);
    found
}

impl Consequences {
    /// The number of [`Self::shown`], and of those that are only counted.
    pub fn total(&self) -> usize {
        self.counts.values().sum()
    }

    /// Removes those that the caller has asked for.
    pub fn remove(&mut self, is_intended: impl Fn(&Consequence) -> bool) {
        for removed in self.shown.extract_if(.., |it| is_intended(it)) {
            self.counts
                .entry(removed.reason)
                .and_modify(|count| *count -= 1);
        }
    }

    /// Removes all with this reason, also those that are only counted.
    pub fn remove_all(&mut self, reason: &WarningCode) {
        self.shown.retain(|shown| shown.reason != *reason);
        self.counts.remove(reason);
    }

    /// Adds one. A node adds those that depend on its leases and its status.
    pub fn add(&mut self, reason: WarningCode, row: &Arc<Host>, message: impl Display) {
        self.push(reason, row, &message, None);
    }

    fn push(
        &mut self,
        reason: WarningCode,
        row: &Arc<Host>,
        message: &dyn Display,
        weakened: Option<WeakenedList>,
    ) {
        let count = self.counts.entry(reason.clone()).or_default();
        *count += 1;
        if *count <= LISTED_MAX {
            self.shown.push(Consequence {
                reason,
                message: message.to_string(),
                row: Arc::clone(row),
                weakened,
            });
        }
    }
}

/// The arguments of [`consequences`].
#[derive(Copy, Clone)]
struct Step<'a> {
    before: &'a dyn Deref<Target = Projection>,
    after: &'a Projection,
    changed: &'a [Difference],
    is_leased: &'a dyn Fn(&str) -> bool,
}

/// A row that is published; `None` if it is absent or disabled.
type Enabled<'a> = Option<&'a Arc<Host>>;

impl<'a> Step<'a> {
    /// Each changed row before and after the change.
    fn rows(self) -> impl Iterator<Item = [Enabled<'a>; 2]> {
        let is_current = move |row: &Arc<Host>| {
            row.version == self.after.revision() || self.after.host(row.id) == Some(row)
        };
        let current = self.changed.iter();
        let current = current.filter(move |it| it.after.as_ref().is_none_or(is_current));
        current.map(|it| [&it.before, &it.after].map(|row| row.as_ref().filter(|it| it.enabled)))
    }
}
