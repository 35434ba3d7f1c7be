//! Turns commands about the trust table into events, based on one projection.

use std::sync::Arc;

use super::table::Trust;
use super::{
    Accepts, Admitted, Applicant, Authority, AuthorityCertificate, Invitation, InvitationId,
    KeyName, MemberNames, NewInvitation, PinnedKey, TrustCommand, TrustEvent, TrustOutcome,
    TrustRejection, TrustReply, invitation, login, setting, web_root,
};
use crate::change::decide::{Drafted, decide_with, unconditional};
use crate::change::{Decision, DropReason, Event, Outcome, Rejection, Reply};
use crate::digest::Sha256;
use crate::limits::{
    AUTHORITIES_MAX, INVITATION_TIME_MAX, INVITATION_USE_KEPT, INVITATIONS_MAX,
    NODE_NAME_CHARS_MAX, REVOCATION_KEPT,
};
use crate::projection::Projection;
use crate::projection::format_level::FormatLevel;
use crate::retention::Retention;
use crate::value::{Actor, ActorName, Revision, Stamp, Timestamp};

/// Decides which change `command` makes, as [`decide_within`](crate::decide_within) does. Only the leader knows the
/// `members` of the cluster: a new node gets neither the name nor the id of one of them.
///
/// # Errors
/// A [`Rejection`] if the rules do not allow it.
pub fn decide(
    hosts: &Projection,
    command: &TrustCommand,
    members: &MemberNames,
    stamp: Stamp,
    retention: &Retention,
) -> Result<Decision, Rejection> {
    decide_with(hosts, stamp, retention, |stamp| {
        draft(hosts, command, members, stamp)
    })
}

/// The events and the reply of `command`.
pub(crate) fn draft(
    hosts: &Projection,
    command: &TrustCommand,
    members: &MemberNames,
    stamp: &Stamp,
) -> Result<Drafted, Rejection> {
    if !TrustCommand::is_permitted_to(stamp.by.role) && !command.is_own() {
        let by = stamp.by.clone();
        return Err(TrustRejection::Forbidden { by }.into());
    }
    let trust = hosts.trust();
    let drafted = match command {
        TrustCommand::Found { authorities } => found(hosts, authorities),
        TrustCommand::ReplaceAuthority {
            replaces,
            certificate,
            link,
        } => replace_authority(hosts, *replaces, certificate, link),
        TrustCommand::Login(command) => login::draft(hosts, command, stamp),
        TrustCommand::SetWebRoot(new) => web_root::draft(hosts, new),
        TrustCommand::Invite(new) => invite(hosts, new, stamp),
        TrustCommand::Admit(applicant) => admit(hosts, applicant, members, stamp),
        TrustCommand::RenewPinnedKey { identity, old, new } => renew(trust, identity, old, new),
        TrustCommand::Revoke { identity } => Ok(revoke(hosts, identity, stamp)),
        TrustCommand::CancelInvitation { id } => cancel(hosts, *id),
        TrustCommand::IssueKey { name, salt } => issue_key(hosts, name, salt),
        TrustCommand::IssuePinnedKey { identity, key } => {
            let event = pinned_key_changed(hosts.pinned_key(identity), identity, Some(*key), None);
            Ok(TrustDraft::Change(
                vec![event],
                TrustReply::Renewed(identity.clone()),
            ))
        }
        TrustCommand::Configure(change) => setting::draft(hosts, change, stamp.at),
        TrustCommand::ChangeRouterKey(change) => Ok(change.draft(trust)),
    };
    Ok(match drafted? {
        TrustDraft::Nothing(outcome) => Drafted::Nothing(Outcome::Trust(outcome)),
        TrustDraft::Change(events, reply) => {
            let ended = ended_invitations(hosts, &events, stamp.time());
            let events = ended.chain(events).map(Event::Trust).collect();
            unconditional(events, Reply::Trust(reply))
        }
    })
}

/// The result of a command about the trust table.
pub(super) enum TrustDraft {
    Change(Vec<TrustEvent>, TrustReply),
    Nothing(TrustOutcome),
}

fn found(
    hosts: &Projection,
    certificates: &[AuthorityCertificate],
) -> Result<TrustDraft, TrustRejection> {
    if certificates.is_empty() {
        return Err(TrustRejection::NoAuthority);
    }
    if certificates.len() > AUTHORITIES_MAX {
        return Err(TrustRejection::TooManyAuthorities);
    }
    if let Some(newest) = hosts.authorities().next_back() {
        let existing = hosts.authorities().map(|authority| &authority.certificate);
        if !existing.eq(certificates) {
            return Err(TrustRejection::AuthorityExists);
        }
        let generation = newest.generation;
        return Ok(TrustDraft::Nothing(TrustOutcome::Founded { generation }));
    }
    let added = (1..).zip(certificates).map(|(generation, certificate)| {
        TrustEvent::AuthorityAdded(Arc::new(Authority {
            generation,
            certificate: certificate.clone(),
            accepts: Accepts::Anyone,
            link: None,
        }))
    });
    Ok(TrustDraft::Change(added.collect(), TrustReply::Founded))
}

fn invite(
    hosts: &Projection,
    new: &NewInvitation,
    stamp: &Stamp,
) -> Result<TrustDraft, TrustRejection> {
    let NewInvitation {
        purpose,
        name,
        secret,
        valid_for,
        replaces,
    } = new;
    if hosts.authorities().next().is_none() {
        return Err(TrustRejection::NoAuthority);
    }
    if let Some(same) = hosts.invitation_with(secret)
        && !is_over(same, stamp.time())
    {
        let outcome = TrustOutcome::Invited(Arc::clone(same));
        return Ok(TrustDraft::Nothing(outcome));
    }
    if let Some(name) = name.as_ref().filter(|_| !purpose.is_node()) {
        check_unreserved(name)?;
        let identity = invitation::identity(*purpose, Revision::default(), name);
        hosts.trust().check_free(&identity)?;
    }
    let mut ids = (0..).map(|n| InvitationId::nth(stamp.at, stamp.seed, n));
    let id = ids.find(|id| hosts.invitation(*id).is_none());
    let id = id.expect("of 2^32 ids, no more than 64 are taken");
    let mut events = Vec::new();
    let kept = hosts
        .invitations()
        .filter(|old| !is_over(old, stamp.time()));
    let kept: Vec<_> = kept.collect();
    if kept.len() >= INVITATIONS_MAX {
        let used = kept.into_iter().find(|old| old.used.is_some());
        events.push(dropped(used.ok_or(TrustRejection::TooManyInvitations)?));
    }
    events.push(TrustEvent::Invited(Arc::new(Invitation {
        id,
        purpose: *purpose,
        name: name.clone(),
        secret: *secret,
        end: stamp.time().plus((*valid_for).min(INVITATION_TIME_MAX)),
        replaces: *replaces,
        by: stamp.by.clone(),
        used: None,
    })));
    Ok(TrustDraft::Change(events, TrustReply::Invited(id)))
}

fn admit(
    hosts: &Projection,
    applicant: &Applicant,
    members: &MemberNames,
    stamp: &Stamp,
) -> Result<TrustDraft, TrustRejection> {
    let Applicant {
        secret,
        key,
        name,
        is_node,
    } = applicant;
    let invitation = hosts.invitation_with(secret);
    let invitation = invitation.ok_or(TrustRejection::InvitationUnknown)?;
    let used = invitation.used.as_ref();
    if used.is_some_and(|used| used.key == *key) {
        let outcome = TrustOutcome::Admitted(Arc::clone(invitation));
        return Ok(TrustDraft::Nothing(outcome));
    }
    invitation.check_open(stamp.time())?;
    // The revocation has left it: an earlier version decided that, or both were decided at the same time.
    if hosts.is_revoked(&invitation.by) {
        return Err(TrustRejection::InvitationUnknown);
    }
    let purpose = invitation.purpose;
    if purpose.is_node() != *is_node {
        return Err(TrustRejection::InvitationPurpose { purpose });
    }
    let wanted = invitation.name.as_ref().unwrap_or(name);
    let name = match *is_node {
        true => {
            let replaced = invitation.replaces;
            let others = members.iter().filter(|(id, _)| Some(**id) != replaced);
            free_name(wanted, |name| {
                let mut others = others.clone();
                others.any(|(_, other)| other.eq_ignore_ascii_case(name))
                    || hosts.trust().has_node_named(name, stamp.time(), replaced)
            })
        }
        false => check_unreserved(wanted).map(|()| wanted.clone())?,
    };
    let later = members.range(hosts.revision().get()..);
    let event = TrustEvent::Admitted(Box::new(Admitted {
        invitation: invitation.id,
        key: *key,
        name,
        ids_in_use: later.map(|(id, _)| *id).collect(),
    }));
    let reply = TrustReply::Admitted(invitation.id);
    Ok(TrustDraft::Change(vec![event], reply))
}

fn check_unreserved(name: &ActorName) -> Result<(), TrustRejection> {
    match KeyName::is_reserved(name) {
        true => Err(TrustRejection::ReservedName { name: name.clone() }),
        false => Ok(()),
    }
}

fn issue_key(
    hosts: &Projection,
    name: &KeyName,
    salt: &Sha256,
) -> Result<TrustDraft, TrustRejection> {
    if hosts.authorities().next().is_none() {
        return Err(TrustRejection::NoAuthority);
    }
    let identity = name.identity();
    hosts.trust().check_free(&identity)?;
    let event = pinned_key_changed(hosts.pinned_key(&identity), &identity, Some(*salt), None);
    let reply = TrustReply::KeyIssued(identity);
    Ok(TrustDraft::Change(vec![event], reply))
}

fn renew(
    trust: &Trust,
    identity: &Actor,
    old: &Sha256,
    new: &Sha256,
) -> Result<TrustDraft, TrustRejection> {
    let pinned_key = trust.pinned_key(identity);
    if let Some(pinned_key) = pinned_key {
        let identity = identity.clone();
        match pinned_key.key {
            None => return Err(TrustRejection::Revoked { identity }),
            Some(key) if key == *new => {
                let outcome = TrustOutcome::Renewed(Arc::clone(pinned_key));
                return Ok(TrustDraft::Nothing(outcome));
            }
            Some(key) if key != *old => return Err(TrustRejection::KeyReplaced { identity }),
            Some(_) => {}
        }
    }
    let event = pinned_key_changed(pinned_key, identity, Some(*new), None);
    let reply = TrustReply::Renewed(identity.clone());
    Ok(TrustDraft::Change(vec![event], reply))
}

fn revoke(hosts: &Projection, identity: &Actor, stamp: &Stamp) -> TrustDraft {
    let now = stamp.time();
    let open = hosts.invitations().filter(|one| one.is_open(now));
    let ending = open.filter(|one| one.ends_with(identity));
    let mut events: Vec<_> = ending.map(cancelled).collect();
    let own = hosts.trust().login_of(identity);
    events.extend(own.map(|own| login::end(own, now)));
    let pinned_key = hosts.pinned_key(identity);
    match pinned_key.filter(|pinned_key| pinned_key.key.is_none()) {
        Some(revoked) if events.is_empty() => {
            return TrustDraft::Nothing(TrustOutcome::Revoked(Arc::clone(revoked)));
        }
        Some(_) => {}
        None => {
            // Without a pinned key, the cluster may not have admitted it. A clock that was ahead may have signed
            // certificates, so the end counts from the stamp.
            let ends = pinned_key.and_then(|_| end_of_certificates(hosts, stamp.at));
            events.push(pinned_key_changed(pinned_key, identity, None, ends));
        }
    }
    TrustDraft::Change(events, TrustReply::Revoked(identity.clone()))
}

/// The events that delete all invitations, and revoke these different identities.
pub(crate) fn end_all<'a>(
    hosts: &Projection,
    identities: impl IntoIterator<Item = &'a Actor>,
    stamp: &Stamp,
) -> Vec<TrustEvent> {
    let mut events: Vec<_> = hosts.invitations().map(dropped).collect();
    for identity in identities {
        if let TrustDraft::Change(own, _) = revoke(hosts, identity, stamp) {
            events.extend(own.into_iter().filter(|event| event.invitation().is_none()));
        }
    }
    events
}

/// When no certificate can count any more that an identity has `now`, if the cluster has issued them all.
fn end_of_certificates(hosts: &Projection, now: Timestamp) -> Option<Timestamp> {
    let level = hosts.position().level?;
    let is_known = level.format >= FormatLevel::PINNED_KEY_ENDS && hosts.issues_all_certificates();
    is_known.then(|| now.plus(REVOCATION_KEPT))
}

fn pinned_key_changed(
    old: Option<&Arc<PinnedKey>>,
    identity: &Actor,
    key: Option<Sha256>,
    ends: Option<Timestamp>,
) -> TrustEvent {
    TrustEvent::PinnedKeyChanged {
        old: old.cloned(),
        new: Arc::new(PinnedKey {
            identity: identity.clone(),
            key,
            ends,
        }),
    }
}

fn cancel(hosts: &Projection, id: InvitationId) -> Result<TrustDraft, TrustRejection> {
    let old = hosts.invitation(id);
    let old = old.ok_or(TrustRejection::InvitationUnknown)?;
    if let Some(used) = &old.used {
        return Err(TrustRejection::used(used));
    }
    let reply = TrustReply::InvitationCancelled(id);
    Ok(TrustDraft::Change(vec![cancelled(old)], reply))
}

/// If the invitation is used before this is applied, the leader decides again.
pub(super) fn cancelled(old: &Arc<Invitation>) -> TrustEvent {
    TrustEvent::InvitationDropped {
        old: Arc::clone(old),
        reason: DropReason::Requested,
    }
}

/// Events that drop the invitations that are over, apart from those that `events` concern.
fn ended_invitations<'a>(
    hosts: &'a Projection,
    events: &[TrustEvent],
    now: Timestamp,
) -> impl Iterator<Item = TrustEvent> + use<'a> {
    let concerned: Vec<_> = events.iter().filter_map(TrustEvent::invitation).collect();
    let all = hosts.invitations();
    let over = all.filter(move |old| is_over(old, now) && !concerned.contains(&old.id));
    over.map(dropped)
}

/// Whether an invitation is of no more use: an open one at its end, and a used one a day later.
fn is_over(invitation: &Invitation, now: Timestamp) -> bool {
    let end = match invitation.used {
        None => invitation.end,
        Some(_) => invitation.end.plus(INVITATION_USE_KEPT),
    };
    end <= now || invitation.is_distant(now)
}

fn dropped(old: &Arc<Invitation>) -> TrustEvent {
    TrustEvent::InvitationDropped {
        old: Arc::clone(old),
        reason: DropReason::Retired,
    }
}

impl TrustEvent {
    /// The invitation that it concerns, if any.
    fn invitation(&self) -> Option<InvitationId> {
        match self {
            Self::Invited(invitation) => Some(invitation.id),
            Self::InvitationDropped { old, .. } => Some(old.id),
            Self::Admitted(admitted) => Some(admitted.invitation),
            Self::LoginChanged { .. } | Self::WebRootSet { .. } | Self::Configured(_) => None,
            Self::AuthorityAdded(_)
            | Self::RouterKeyChanged(_)
            | Self::AuthorityReplaced(_)
            | Self::PinnedKeyChanged { .. } => None,
        }
    }
}

/// The first free name for a node: `wanted`, `wanted-2`, `wanted-3` and so on, shortened if they would be too long.
fn free_name(wanted: &ActorName, is_taken: impl Fn(&str) -> bool) -> ActorName {
    let mut names = (1..).map(|n: u32| {
        let number = match n {
            1 => String::new(),
            n => format!("-{n}"),
        };
        let kept = NODE_NAME_CHARS_MAX - number.len();
        // Names of actors are ASCII.
        let start = wanted.as_str().get(..kept).unwrap_or(wanted.as_str());
        format!("{start}{number}")
    });
    let name = names.find(|name| !is_taken(name));
    let name = name.expect("there are fewer nodes than numbers");
    ActorName::parse(&name).expect("a part of a name with a number is the name of an actor")
}

impl Projection {
    /// The authorities that accept anyone, the oldest first: those made by hand, and last the one that signs.
    pub fn open_authorities(&self) -> impl DoubleEndedIterator<Item = &Arc<Authority>> {
        let all = self.authorities();
        all.filter(|authority| authority.accepts == Accepts::Anyone)
    }

    /// Whether the authority that signs has replaced another one.
    pub fn was_rotated(&self) -> bool {
        let newest = self.authorities().next_back();
        newest.is_some_and(|newest| newest.link.is_some())
    }
}

/// Replaces the authority that signs (ADR 25).
fn replace_authority(
    hosts: &Projection,
    replaces: u32,
    certificate: &AuthorityCertificate,
    link: &AuthorityCertificate,
) -> Result<TrustDraft, TrustRejection> {
    let newest = hosts.authorities().next_back();
    let newest = newest.ok_or(TrustRejection::NoAuthority)?;
    let generation = newest.generation;
    if newest.certificate == *certificate {
        let outcome = TrustOutcome::AuthorityReplaced { generation };
        return Ok(TrustDraft::Nothing(outcome));
    }
    // The link would not lead to the newest one.
    if generation != replaces {
        return Err(TrustRejection::AuthorityExists);
    }
    let event = TrustEvent::AuthorityReplaced(Arc::new(Authority {
        generation: generation.saturating_add(1),
        certificate: certificate.clone(),
        accepts: Accepts::Anyone,
        link: Some(link.clone()),
    }));
    Ok(TrustDraft::Change(
        vec![event],
        TrustReply::AuthorityReplaced,
    ))
}
