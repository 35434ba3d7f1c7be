//! Names for people: of callers, of nodes, and of the objects of changes that touch no host.
//!
//! They are derived when the history is read, so entries of earlier versions have them, too. The trust table has no names
//! of nodes, but the identity of a node's root has the name, and stays in the table after a removal.

use crate::change::Outcome;
use crate::projection::Projection;
use crate::trust::{Invitation, KeyName, LoginKind, MemberNames, TrustOutcome};
use crate::value::{Actor, Role};

/// The names in one state of a cluster.
#[derive(Debug)]
pub struct Labels<'a> {
    hosts: &'a Projection,
    members: MemberNames,
}

impl<'a> Labels<'a> {
    /// The names in `hosts`, whose cluster has these `members`.
    pub const fn new(hosts: &'a Projection, members: MemberNames) -> Self {
        Self { hosts, members }
    }

    /// The name of a present or former node; `None` for a client, and if no row has the name any more.
    pub fn node_name(&self, node: &Actor) -> Option<&str> {
        let id = node.name.as_str().parse::<u64>().ok();
        let id = id.filter(|_| node.role == Role::Node)?;
        let mut roots = self
            .hosts
            .pinned_keys()
            .filter_map(|it| it.identity.root_place());
        let member = self.members.get(&id).map(String::as_str);
        member.or_else(|| Some(roots.find(|(_, of)| *of == id)?.0))
    }

    /// `node attic`, or as [`Actor::label`].
    pub fn caller(&self, by: &Actor) -> String {
        self.node_name(by)
            .map_or_else(|| by.label(), |name| format!("node {name}"))
    }

    /// What the change with this outcome concerns; `None` if its differences or verdicts show that.
    pub fn object(&self, outcome: &Outcome) -> Option<String> {
        let id = match outcome {
            Outcome::Trust(outcome) => return Some(self.access(outcome)),
            Outcome::SnapshotCreated(made) => made.id,
            Outcome::SnapshotDeleted(id) => *id,
            _ => return None,
        };
        let name = self.hosts.snapshot(id).and_then(|it| it.name.as_ref());
        let name = name.map_or_else(|| id.to_string(), ToString::to_string);
        Some(format!("snapshot {name}"))
    }

    fn access(&self, outcome: &TrustOutcome) -> String {
        use TrustOutcome as Is;
        match outcome {
            Is::Founded { generation } | Is::AuthorityReplaced { generation } => {
                format!("authority {generation}")
            }
            Is::WebRootSet => "authority of the page".to_owned(),
            Is::Login(changed) => {
                let Actor { role, name } = &changed.login.identity;
                match changed.login.kind() {
                    LoginKind::Account => format!("account {name} ({role})"),
                    LoginKind::Token => format!("token {name} ({role})"),
                }
            }
            Is::Invited(invitation) | Is::Admitted(invitation) => invitee(invitation),
            Is::InvitationCancelled(id) => {
                let mut outcomes = self.hosts.requests().map(|row| &row.answer.outcome);
                let found = outcomes.find_map(|outcome| match outcome {
                    Outcome::Trust(Is::Invited(it)) if it.id == *id => Some(invitee(it)),
                    _ => None,
                });
                found.unwrap_or_else(|| format!("invitation {id}"))
            }
            Is::Renewed(pinned_key) | Is::Revoked(pinned_key) | Is::KeyIssued(pinned_key) => {
                let who = &pinned_key.identity;
                match KeyName::of(who) {
                    Some(key) => format!("DNS key {key}"),
                    None if who.role == Role::Node || who.root_of().is_some() => self.caller(who),
                    None => format!("client {} ({})", who.name, who.role),
                }
            }
            Is::Configured(changed) if changed.name.is_empty() => "backup schedule".to_owned(),
            Is::Configured(changed) if changed.is_machine() || changed.is_router() => {
                changed.name.clone()
            }
            Is::Configured(changed) => format!("destination {}", changed.name),
            Is::RouterKey(changed) => format!("router {}", changed.router),
        }
    }
}

/// Whom an invitation is for, or has admitted.
fn invitee(invitation: &Invitation) -> String {
    let purpose = invitation.purpose;
    let kind = if purpose.is_node() { "node" } else { "client" };
    let admitted = invitation.used.as_ref().map(|used| &used.name);
    match admitted.or(invitation.name.as_ref()) {
        Some(name) => format!("{kind} {name} ({purpose})"),
        None => format!("a {kind} ({purpose})"),
    }
}
