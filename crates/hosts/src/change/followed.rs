//! The rule that a name which follows a resolver is edited there (ADR 86). It looks at the effect of a change, so it holds
//! for every command.
//!
//! Only the leader checks it. The node of the resolver corrects what an earlier leader or a rollback has changed.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use crate::change::plan::Plan;
use crate::change::{Change, Reply};
use crate::host::{Host, HostFields};
use crate::owner::{FollowedFrom, RecordSet};
use crate::projection::Projection;
use crate::record::RecordName;
use crate::shell;
use crate::value::{Actor, Role, Tags};

/// A change would edit a name that follows a resolver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FollowedRejection {
    pub name: RecordName,
    /// The name of the node beside that resolver, or of the router.
    pub machine: String,
    pub is_router: bool,
}

/// Rejects a change that edits or deletes a followed row, or adds a row to its record set. The author of the row may do
/// that, and anyone may take the row from its owner, or change the claims of migrations, which the node keeps.
pub(super) fn check(
    hosts: &Projection,
    change: &Change,
    plan: &Plan,
) -> Result<(), FollowedRejection> {
    if matches!(change.reply, Reply::RolledBack(_) | Reply::Expired(_)) {
        return Ok(());
    }
    let by = &change.stamp.by;

    // Many rows can share a name, whose rows are read only once.
    let mut searched = BTreeSet::new();
    for touched in plan.touched.values() {
        let before = touched.before.as_deref();
        let after = touched.after.as_deref();
        if let Some(old) = before
            && let Some(source) = foreign_source(old, by)
            && after.is_none_or(|new| is_edit(old, new))
        {
            return Err(FollowedRejection::new(old.name(), source));
        }

        // A host with a site is the way to give one site another address.
        let Some(new) = after.filter(|new| new.site().is_none()) else {
            continue;
        };
        for set in new.record_sets() {
            let was_in_set = before.is_some_and(|old| is_in(old, &set));
            if was_in_set || searched.contains(&set) {
                continue;
            }
            if let Some(source) = source_of_set(hosts, plan, &set, by) {
                return Err(FollowedRejection::new(set.name, source));
            }
            searched.insert(set);
        }
    }
    Ok(())
}

/// `row` as an undo or a rollback restores it. If its name follows no resolver now, it returns as an ordinary row: the
/// files may lack the entry, and their node would delete the row again.
pub(crate) fn restored(hosts: &Projection, row: Arc<Host>) -> Arc<Host> {
    if row.followed_from().is_none() {
        return row;
    }
    let is_followed_now = row.record_sets().next().is_some_and(|set| {
        let mut present = hosts.stored_at(&set.name).into_iter();
        present.any(|other| other.followed_from().is_some() && is_in(other, &set))
    });
    if is_followed_now {
        return row;
    }
    let mut released = Host::clone(&row);
    released.fields.tags = row.tags_without_owner();
    Arc::new(released)
}

/// Whether the row keeps its owner, and changes in more than its claims.
pub(crate) fn is_edit(old: &HostFields, new: &HostFields) -> bool {
    new.applied_by() == old.applied_by() && without_claims(new) != without_claims(old)
}

fn without_claims(row: &HostFields) -> HostFields {
    let mut tags = row.tags.as_slice().to_vec();
    tags.retain(|tag| !tag.is_claim());
    HostFields {
        tags: Tags::new(tags).expect("the list has not grown"),
        ..row.clone()
    }
}

/// The resolver that a row follows, unless `by` is the author of that resolver.
fn foreign_source<'a>(row: &'a Host, by: &Actor) -> Option<FollowedFrom<'a>> {
    let source = row.followed_from()?;
    let author = row.applied_by().map(crate::owner::author_name);
    let is_author = by.role == Role::Admin && author.as_deref() == Some(by.name.as_str());
    (!is_author).then_some(source)
}

/// As [`foreign_source`], for the stored rows of a set that the change leaves alone.
fn source_of_set<'a>(
    hosts: &'a Projection,
    plan: &Plan,
    set: &RecordSet,
    by: &Actor,
) -> Option<FollowedFrom<'a>> {
    let rows = hosts.stored_at(&set.name).into_iter();
    rows.filter(|row| !plan.touched.contains_key(&row.id) && is_in(row, set))
        .find_map(|row| foreign_source(row, by))
}

fn is_in(row: &Host, set: &RecordSet) -> bool {
    row.record_sets().any(|own| own == *set)
}

impl FollowedRejection {
    fn new(name: RecordName, source: FollowedFrom<'_>) -> Self {
        let (FollowedFrom::Node(machine) | FollowedFrom::Router(machine)) = source;
        Self {
            name,
            machine: machine.to_owned(),
            is_router: matches!(source, FollowedFrom::Router(_)),
        }
    }
}

impl fmt::Display for FollowedRejection {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            name,
            machine,
            is_router,
        } = self;
        let (source, migrate) = if *is_router {
            let router = shell::word(machine);
            let migrate = format!("`router-hosts migrate --router {router}`");
            (FollowedFrom::Router(machine), migrate)
        } else {
            let migrate = format!("`router-hosts migrate` on {machine}");
            (FollowedFrom::Node(machine), migrate)
        };
        write!(
            out,
            "{name} lives in {source}: edit it there. To edit it here, run `router-hosts host take-over {}`; {migrate} \
             moves all its names",
            shell::word(&name.to_string())
        )
    }
}

impl std::error::Error for FollowedRejection {}
