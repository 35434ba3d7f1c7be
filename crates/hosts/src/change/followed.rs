//! The rule that a name which follows a resolver is edited there, or moves to the cluster (ADR 86). It looks at the
//! effect of a change, so it holds for every command.
//!
//! Only the leader checks it. A rollback needs no permission to move names.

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

/// What a user should know before the rejected change moves its names to the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MoveAdvice {
    /// Their entries would be disabled. A person is asked this question first.
    Ask(String),
    /// An entry cannot be disabled, so the client asks no question. The leader leaves both texts empty: only the status of its machine has them.
    Fixed {
        /// The file or page with the entry.
        place: String,
        /// Why the machine cannot disable the entry, as the end of a sentence; empty if it is followed read-only.
        obstacle: String,
    },
}

/// Returns the move that a change needs, because it edits or deletes a followed row, or adds a row to its record set.
/// The author of the row may do that, and anyone may take the row from its owner, or change the tags that nodes
/// keep: the claims of migrations, and those of heirs and of Pi-hole's rows.
pub(super) fn needed_move<'a>(
    hosts: &'a Projection,
    change: &Change,
    plan: &Plan,
) -> Option<(Move<'a>, FollowedRejection)> {
    if matches!(change.reply, Reply::RolledBack(_) | Reply::Expired(_)) {
        return None;
    }
    let edited = edited_rows(hosts, &change.stamp.by, plan);
    let (name, first) = edited.first()?;

    let rows_at =
        |name: &RecordName| Vec::from_iter(hosts.stored_at(name).into_iter().map(Arc::as_ref));
    let needed = Move::of(edited.iter().map(|(_, row)| *row).collect(), rows_at);
    let rejection = needed.rejection(name.clone(), first);
    Some((needed, rejection))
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

/// `row` as an undo or a rollback restores it: without its resolver, whose files may have other entries now. An equal entry
/// takes it back.
pub(crate) fn released(row: &Host) -> Arc<Host> {
    if row.followed_from().is_none() {
        return Arc::new(row.clone());
    }
    let mut released = row.clone();
    released.fields.tags = row.tags_without_owner();
    Arc::new(released)
}

/// Whether the row keeps its owner, and changes in more than the tags that nodes keep.
fn is_edit(old: &HostFields, new: &HostFields) -> bool {
    new.applied_by() == old.applied_by() && without_node_tags(new) != without_node_tags(old)
}

fn without_node_tags(row: &HostFields) -> HostFields {
    let mut tags = row.tags.as_slice().to_vec();
    tags.retain(|tag| !tag.is_claim() && tag.also_in().is_none() && !tag.is_of_row());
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

    /// The question for a person, if the entries would be disabled.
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
        out.write_str(", or add `--move` and delete its entry yourself")?;
        if !obstacle.is_empty() {
            return write!(out, ". That cannot be disabled, because {obstacle}");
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
