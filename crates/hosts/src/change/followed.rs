//! The rule that a name which follows a resolver is edited there, or moves to the cluster (ADR 86, 90). It looks at the
//! effect of a change, so it holds for every command.
//!
//! Only the leader checks it. The node of the resolver corrects what an earlier leader or a rollback has changed.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use crate::change::moving::Move;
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
    pub advice: Box<MoveAdvice>,
}

/// Whether the rejected change could move its names to the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MoveAdvice {
    /// It would succeed as a [`Command::Moving`](crate::Command::Moving). A person is asked this question first.
    Ask(String),
    /// The row is not movable. The leader leaves both texts empty: only the status of its machine has them.
    Fixed {
        /// The file or page with the entry.
        place: String,
        /// Why a machine with consent cannot disable the entry, as the end of a sentence.
        obstacle: String,
    },
}

/// Returns the move that a change needs, because it edits or deletes a followed row, or adds a row to its record set.
/// The author of the row may do that, and anyone may take the row from its owner, or change the claims of migrations,
/// which the node keeps.
///
/// # Errors
/// One of the rows is not movable.
pub(super) fn needed_move<'a>(
    hosts: &'a Projection,
    change: &Change,
    plan: &Plan,
) -> Result<Option<(Move<'a>, FollowedRejection)>, FollowedRejection> {
    if matches!(change.reply, Reply::RolledBack(_) | Reply::Expired(_)) {
        return Ok(None);
    }
    let edited = edited_rows(hosts, &change.stamp.by, plan);
    let Some((name, first)) = edited.first() else {
        return Ok(None);
    };

    let rows_at =
        |name: &RecordName| Vec::from_iter(hosts.stored_at(name).into_iter().map(Arc::as_ref));
    let needed = Move::of(edited.iter().map(|(_, row)| *row).collect(), rows_at);
    let rejection = needed.rejection(name.clone(), first);
    if rejection.question().is_none() {
        return Err(rejection);
    }
    Ok(Some((needed, rejection)))
}

/// The followed rows that `plan` edits against this rule, each with the name that is concerned.
fn edited_rows<'a>(hosts: &'a Projection, by: &Actor, plan: &Plan) -> Vec<(RecordName, &'a Host)> {
    let mut edited = Vec::new();
    // Many rows can share a name, whose rows are read only once.
    let mut searched = BTreeSet::new();
    for (id, touched) in &plan.touched {
        let before = touched.before.as_deref();
        let after = touched.after.as_deref();
        if let Some(old) = before
            && is_foreign(old, by)
            && after.is_none_or(|new| is_edit(old, new))
        {
            edited.extend(hosts.host(*id).map(|row| (row.name(), row.as_ref())));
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
            for row in hosts.stored_at(&set.name) {
                if !plan.touched.contains_key(&row.id) && is_in(row, &set) && is_foreign(row, by) {
                    edited.push((set.name.clone(), row.as_ref()));
                }
            }
            searched.insert(set);
        }
    }
    edited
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
    released(&row)
}

/// `row` without its resolver.
pub(crate) fn released(row: &Host) -> Arc<Host> {
    let mut released = row.clone();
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

/// Whether a row follows a resolver whose author is not `by`.
fn is_foreign(row: &Host, by: &Actor) -> bool {
    if row.followed_from().is_none() {
        return false;
    }
    let author = row.applied_by().map(crate::owner::author_name);
    by.role != Role::Admin || author.as_deref() != Some(by.name.as_str())
}

fn is_in(row: &Host, set: &RecordSet) -> bool {
    row.record_sets().any(|own| own == *set)
}

impl FollowedRejection {
    pub(super) fn new(name: RecordName, row: &Host, advice: MoveAdvice) -> Self {
        let source = row.followed_from().expect("a move has only followed rows");
        let (FollowedFrom::Node(machine) | FollowedFrom::Router(machine)) = source;
        Self {
            name,
            machine: machine.to_owned(),
            is_router: matches!(source, FollowedFrom::Router(_)),
            advice: Box::new(advice),
        }
    }

    /// The question for a person, if the change could move its names.
    pub fn question(&self) -> Option<&str> {
        match &*self.advice {
            MoveAdvice::Ask(question) => Some(question),
            MoveAdvice::Fixed { .. } => None,
        }
    }

    /// The resolver that has the entry.
    pub fn home(&self) -> FollowedFrom<'_> {
        if self.is_router {
            FollowedFrom::Router(&self.machine)
        } else {
            FollowedFrom::Node(&self.machine)
        }
    }
}

impl Default for MoveAdvice {
    fn default() -> Self {
        Self::Fixed {
            place: String::new(),
            obstacle: String::new(),
        }
    }
}

impl fmt::Display for FollowedRejection {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} lives in {}: edit it there", self.name, self.home())?;
        let MoveAdvice::Fixed { place, obstacle } = &*self.advice else {
            return out
                .write_str(", or add `--move` to move it to the cluster and disable its entry");
        };
        if !place.is_empty() {
            write!(out, ", in {place}")?;
        }
        if !obstacle.is_empty() {
            return write!(out, ". It cannot move to the cluster, because {obstacle}");
        }

        out.write_str(". To permit edits on any node, run ")?;
        match self.home() {
            FollowedFrom::Node(node) => {
                write!(out, "`router-hosts dns follow --entries follow` on {node}")
            }
            FollowedFrom::Router(router) => write!(
                out,
                "`router-hosts dns follow --entries follow --router {}` on the node that follows it",
                shell::word(router)
            ),
        }
    }
}

impl std::error::Error for FollowedRejection {}
