//! The rows of the trust table, and the effect of events on them.

mod logins;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use imbl::OrdMap;

use super::invitation::identity;
use super::{
    Accepts, Admission, Admitted, Authority, Destination, Invitation, InvitationId, Login,
    PinnedKey, PinnedKeyId, Setting, SettingChange, SettingRejection, TrustEvent, TrustOutcome,
    TrustRejection, TrustReply, WebRoot, node_identity, setting,
};
use crate::change::DropReason;
use crate::digest::{Digest, Sha256, Sum, hex};
use crate::limits::{
    AUTHORITIES_MAX, DESTINATIONS_MAX, INVITATION_TIME, INVITATIONS_MAX, PINNED_KEYS_MAX,
    REPLACED_AUTHORITIES_KEPT, ROUTERS_MAX,
};
use crate::projection::Projection;
use crate::value::{Actor, Reading, Revision, Timestamp};

/// The trust table. Its sum is zero while it is empty, so that nodes of earlier versions have the same digest.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Trust {
    authorities: OrdMap<u32, Arc<Authority>>,
    /// By the hash of the name.
    logins: OrdMap<Sha256, Arc<Login>>,
    web_root: Option<Arc<WebRoot>>,
    invitations: OrdMap<InvitationId, Arc<Invitation>>,
    pinned_keys: OrdMap<PinnedKeyId, Arc<PinnedKey>>,
    /// By the hash of the name.
    settings: OrdMap<Sha256, Setting>,
    sum: Sum,
}

/// A row of the trust table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TrustRow {
    /// A certificate authority.
    Authority(Arc<Authority>),
    /// An invitation.
    Invitation(Arc<Invitation>),
    /// The key that counts for an identity.
    PinnedKey(Arc<PinnedKey>),
    /// An account or a token.
    Login(Arc<Login>),
    /// The root for browsers.
    WebRoot(Arc<WebRoot>),
    /// A setting.
    Setting(Setting),
}

/// The key of a row of the trust table.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
pub enum TrustKey {
    /// The authority of this generation.
    #[display("authority {_0}")]
    Authority(u32),
    /// An invitation.
    #[display("invitation {_0}")]
    Invitation(InvitationId),
    /// A pinned key.
    #[display("pass {}", hex(_0.as_bytes()))]
    PinnedKey(PinnedKeyId),
    /// The account or token whose name, in lower case, has this hash.
    #[display("login {_0}")]
    Login(Sha256),
    /// The root for browsers.
    #[display("root for browsers")]
    WebRoot,
    /// The setting whose name has this hash.
    #[display("setting {_0}")]
    Setting(Sha256),
}

impl TrustRow {
    /// Its key.
    pub fn key(&self) -> TrustKey {
        match self {
            Self::Authority(authority) => TrustKey::Authority(authority.generation),
            Self::Login(login) => TrustKey::Login(login.key()),
            Self::WebRoot(_) => TrustKey::WebRoot,
            Self::Setting(one) => TrustKey::Setting(setting::key(&one.name())),
            Self::Invitation(invitation) => TrustKey::Invitation(invitation.id),
            Self::PinnedKey(pinned_key) => TrustKey::PinnedKey(pinned_key.id()),
        }
    }
}

impl Projection {
    /// The certificate authorities of the cluster, the oldest first; none in a cluster that has never used the trust
    /// table.
    pub fn authorities(&self) -> impl DoubleEndedIterator<Item = &Arc<Authority>> {
        self.trust().authorities.values()
    }

    /// Whether the cluster has issued all certificates that count. Beside an authority that was made by hand, the table
    /// has that of the cluster.
    pub fn issues_all_certificates(&self) -> bool {
        self.open_authorities().count() == 1
    }

    /// The invitation with this id, while the table has it.
    pub fn invitation(&self, id: InvitationId) -> Option<&Arc<Invitation>> {
        self.trust().invitations.get(&id)
    }

    /// The invitation whose secret has this hash, while the table has it.
    pub fn invitation_with(&self, secret: &Sha256) -> Option<&Arc<Invitation>> {
        self.trust().invitation_with(secret)
    }

    /// All invitations, the oldest first. Some may have ended.
    pub fn invitations(&self) -> impl DoubleEndedIterator<Item = &Arc<Invitation>> {
        self.trust().invitations.values()
    }

    /// The pinned key of this identity, if it has one.
    pub fn pinned_key(&self, identity: &Actor) -> Option<&Arc<PinnedKey>> {
        self.trust().pinned_key(identity)
    }

    /// Whether no key counts for this identity any more.
    pub fn is_revoked(&self, identity: &Actor) -> bool {
        let pinned_key = self.pinned_key(identity);
        pinned_key.is_some_and(|pinned_key| pinned_key.key.is_none())
    }

    /// All pinned keys, in no meaningful order.
    pub fn pinned_keys(&self) -> impl Iterator<Item = &Arc<PinnedKey>> {
        self.trust().pinned_keys.values()
    }

    /// The hash of the trust table. O(1): tells whether one of its rows has changed.
    pub fn trust_digest(&self) -> Digest {
        self.trust().sum.digest()
    }
}

impl Trust {
    pub(crate) const fn sum(&self) -> Sum {
        self.sum
    }

    pub(crate) fn row(&self, key: TrustKey) -> Option<TrustRow> {
        match key {
            TrustKey::Authority(generation) => {
                let authority = self.authorities.get(&generation);
                authority.cloned().map(TrustRow::Authority)
            }
            TrustKey::Login(key) => self.logins.get(&key).cloned().map(TrustRow::Login),
            TrustKey::Setting(key) => self.settings.get(&key).cloned().map(TrustRow::Setting),
            TrustKey::WebRoot => self.web_root.clone().map(TrustRow::WebRoot),
            TrustKey::Invitation(id) => {
                let invitation = self.invitations.get(&id);
                invitation.cloned().map(TrustRow::Invitation)
            }
            TrustKey::PinnedKey(id) => self.pinned_keys.get(&id).cloned().map(TrustRow::PinnedKey),
        }
    }

    /// All rows, by key.
    pub(crate) fn rows(&self) -> impl Iterator<Item = TrustRow> {
        let authorities = self.authorities.values().cloned();
        let invitations = self.invitations.values().cloned();
        let pinned_keys = self.pinned_keys.values().cloned();
        authorities
            .map(TrustRow::Authority)
            .chain(invitations.map(TrustRow::Invitation))
            .chain(pinned_keys.map(TrustRow::PinnedKey))
            .chain(self.logins.values().cloned().map(TrustRow::Login))
            .chain(self.web_root.clone().map(TrustRow::WebRoot))
            .chain(self.settings.values().cloned().map(TrustRow::Setting))
    }

    pub(super) fn setting(&self, name: &str) -> Option<&Setting> {
        self.settings.get(&setting::key(name))
    }

    pub(super) fn settings(&self) -> impl Iterator<Item = &Setting> {
        self.settings.values()
    }

    /// A table with only the rows of machines.
    pub(crate) fn only_machines(&self) -> Self {
        let mut kept = Self::default();
        let rows = self
            .settings()
            .filter(|it| matches!(it, Setting::Machine(_)));
        rows.for_each(|row| kept.put(TrustRow::Setting(row.clone())));
        kept
    }

    pub(super) fn destinations(&self) -> impl Iterator<Item = &Arc<Destination>> {
        self.settings.values().filter_map(|setting| match setting {
            Setting::Destination(destination) => Some(destination),
            _ => None,
        })
    }

    fn invitation_with(&self, secret: &Sha256) -> Option<&Arc<Invitation>> {
        let mut invitations = self.invitations.values();
        invitations.find(|invitation| invitation.secret == *secret)
    }

    pub(super) fn pinned_key(&self, identity: &Actor) -> Option<&Arc<PinnedKey>> {
        self.pinned_keys.get(&PinnedKeyId::of(identity))
    }

    pub(super) fn newest_generation(&self) -> u32 {
        self.authorities.get_max().map_or(0, |(newest, _)| *newest)
    }

    /// Whether a node that was admitted in the last minutes has this name, and is neither revoked nor about to be
    /// replaced. Those that joined earlier are known from the membership.
    pub(super) fn has_node_named(&self, name: &str, now: Timestamp, replaced: Option<u64>) -> bool {
        let invitations = self.invitations.values();
        let is_it = |used: &Admission| {
            used.at.plus(INVITATION_TIME) > now && used.name.as_str().eq_ignore_ascii_case(name)
        };
        let mut named = invitations.filter(|one| one.used.as_ref().is_some_and(is_it));
        named.any(|invitation| {
            let Some(node) = invitation.node() else {
                return false;
            };
            let pinned_key = self.pinned_key(&node_identity(node));
            Some(node) != replaced && pinned_key.is_none_or(|pinned_key| pinned_key.key.is_some())
        })
    }

    /// Checks that neither a client nor a token with a domain has this identity. The name of a revoked one can be used
    /// again.
    pub(super) fn check_free(&self, identity: &Actor) -> Result<(), TrustRejection> {
        let is_client = self
            .pinned_key(identity)
            .is_some_and(|pinned_key| pinned_key.key.is_some());
        let login = self.login_of(identity);
        match is_client || login.is_some_and(|login| login.domain().is_some()) {
            true => Err(TrustRejection::NameTaken {
                identity: identity.clone(),
            }),
            false => Ok(()),
        }
    }

    /// Adds a row, or replaces the one with its key.
    pub(crate) fn put(&mut self, row: TrustRow) {
        self.sum.add(row.sum());
        let replaced = match row {
            TrustRow::Authority(authority) => {
                let replaced = self.authorities.insert(authority.generation, authority);
                replaced.map(TrustRow::Authority)
            }
            TrustRow::Login(login) => self.logins.insert(login.key(), login).map(TrustRow::Login),
            TrustRow::Setting(one) => {
                let replaced = self.settings.insert(setting::key(&one.name()), one);
                replaced.map(TrustRow::Setting)
            }
            TrustRow::WebRoot(root) => self.web_root.replace(root).map(TrustRow::WebRoot),
            TrustRow::Invitation(invitation) => {
                let replaced = self.invitations.insert(invitation.id, invitation);
                replaced.map(TrustRow::Invitation)
            }
            TrustRow::PinnedKey(pinned_key) => {
                let replaced = self.pinned_keys.insert(pinned_key.id(), pinned_key);
                replaced.map(TrustRow::PinnedKey)
            }
        };
        if let Some(replaced) = replaced {
            self.sum.remove(replaced.sum());
        }
    }

    fn remove_invitation(&mut self, id: InvitationId) {
        if let Some(removed) = self.invitations.remove(&id) {
            self.sum.remove(TrustRow::Invitation(removed).sum());
        }
    }

    fn remove_pinned_key(&mut self, id: PinnedKeyId) {
        if let Some(removed) = self.pinned_keys.remove(&id) {
            self.sum.remove(TrustRow::PinnedKey(removed).sum());
        }
    }

    /// Whether the table exceeds none of its limits.
    pub(crate) fn check_limits(&self) -> Result<(), TrustRejection> {
        self.check_login_limits()?;
        if self.authorities.len() > AUTHORITIES_MAX {
            return Err(TrustRejection::TooManyAuthorities);
        }
        if self.invitations.len() > INVITATIONS_MAX {
            return Err(TrustRejection::TooManyInvitations);
        }
        if self.destinations().count() > DESTINATIONS_MAX {
            return Err(SettingRejection::TooMany.into());
        }
        if self.settings().filter_map(Setting::router).count() > ROUTERS_MAX {
            return Err(SettingRejection::TooManyRouters.into());
        }
        if self.pinned_keys.len() > PINNED_KEYS_MAX {
            return Err(TrustRejection::TooManyPinnedKeys);
        }
        Ok(())
    }

    pub(crate) fn check_reply(&self, reply: &TrustReply) -> Result<(), TrustRejection> {
        let fits = match reply {
            TrustReply::Founded | TrustReply::AuthorityReplaced => !self.authorities.is_empty(),
            TrustReply::Login(_) | TrustReply::Configured(_) | TrustReply::RouterKey(_) => true,
            TrustReply::WebRootSet => self.web_root.is_some(),
            TrustReply::Invited(id) | TrustReply::Admitted(id) => self.invitations.contains_key(id),
            TrustReply::InvitationCancelled(id) => !self.invitations.contains_key(id),
            TrustReply::Renewed(identity)
            | TrustReply::Revoked(identity)
            | TrustReply::KeyIssued(identity) => self.pinned_key(identity).is_some(),
        };
        match fits {
            true => Ok(()),
            false => Err(TrustRejection::Moved),
        }
    }

    /// The outcome that `reply` describes, after its change was applied.
    pub(crate) fn outcome(&self, reply: &TrustReply) -> TrustOutcome {
        let invitation = |id: &InvitationId| {
            let invitation = self.invitations.get(id).cloned();
            invitation.expect("the plan checked that the invitation of the reply is in the result")
        };
        let pinned_key = |identity: &Actor| {
            let pinned_key = self.pinned_key(identity).cloned();
            pinned_key.expect("the plan checked that the pass of the reply is in the result")
        };
        match reply {
            TrustReply::Founded => TrustOutcome::Founded {
                generation: self.newest_generation(),
            },
            TrustReply::AuthorityReplaced => TrustOutcome::AuthorityReplaced {
                generation: self.newest_generation(),
            },
            TrustReply::Login(changed) => TrustOutcome::Login(Arc::clone(changed)),
            TrustReply::Configured(changed) => TrustOutcome::Configured(changed.clone()),
            TrustReply::RouterKey(changed) => TrustOutcome::RouterKey(changed.clone()),
            TrustReply::WebRootSet => TrustOutcome::WebRootSet,
            TrustReply::Invited(id) => TrustOutcome::Invited(invitation(id)),
            TrustReply::Admitted(id) => TrustOutcome::Admitted(invitation(id)),
            TrustReply::Renewed(identity) => TrustOutcome::Renewed(pinned_key(identity)),
            TrustReply::Revoked(identity) => TrustOutcome::Revoked(pinned_key(identity)),
            TrustReply::KeyIssued(identity) => TrustOutcome::KeyIssued(pinned_key(identity)),
            TrustReply::InvitationCancelled(id) => TrustOutcome::InvitationCancelled(*id),
        }
    }
}

/// The effect of a change on the trust table.
pub(crate) struct TrustPlan {
    /// The table after the change.
    pub(crate) after: Trust,
    /// The keys of changed and deleted rows.
    pub(crate) rows: BTreeSet<TrustKey>,
    /// If the change admits a node: the ids that it must not get.
    ids_in_use: Option<Vec<u64>>,
}

impl TrustPlan {
    pub(crate) fn new(before: &Trust) -> Self {
        Self {
            after: before.clone(),
            rows: BTreeSet::new(),
            ids_in_use: None,
        }
    }

    /// Applies an event of the change at `at`, which has this reading of the clock and a caller at the address `from`.
    pub(crate) fn apply(
        &mut self,
        event: &TrustEvent,
        at: Revision,
        clock: Reading,
        from: Option<IpAddr>,
    ) -> Result<(), TrustRejection> {
        match event {
            TrustEvent::AuthorityAdded(authority) => {
                if authority.generation != self.after.newest_generation().saturating_add(1) {
                    return Err(TrustRejection::Moved);
                }
                self.put(TrustRow::Authority(Arc::clone(authority)));
            }
            TrustEvent::AuthorityReplaced(new) => self.replace_authority(new)?,
            TrustEvent::LoginChanged { old, new } => {
                self.change_login(old.as_ref(), new.as_ref())?;
            }
            TrustEvent::WebRootSet { old, new } => {
                if self.after.web_root != *old {
                    return Err(TrustRejection::Moved);
                }
                self.put(TrustRow::WebRoot(Arc::clone(new)));
            }
            TrustEvent::Configured(change) => {
                let name = change.changed().name;
                let old = self.after.setting(&name);
                change.check(old)?;
                if let (SettingChange::Put(Setting::Router(new)), Some(Setting::Router(old))) =
                    (change, old)
                    && new.reverts_key_of(old)
                {
                    return Err(TrustRejection::Moved);
                }
                if let Some(old) = self.after.settings.remove(&setting::key(&name)) {
                    self.note_deleted(&TrustRow::Setting(old));
                }
                if let SettingChange::Put(new) = change {
                    self.put(TrustRow::Setting(new.clone()));
                }
            }
            TrustEvent::RouterKeyChanged(change) => {
                let router = change
                    .applied_to(&self.after)
                    .ok_or(TrustRejection::Moved)?;
                self.put(TrustRow::Setting(Setting::Router(Arc::new(router))));
            }
            TrustEvent::Invited(invitation) => {
                let same_id = self.after.invitations.get(&invitation.id);
                let known = same_id.or_else(|| self.after.invitation_with(&invitation.secret));
                if known.is_some() || invitation.used.is_some() {
                    return Err(TrustRejection::Moved);
                }
                self.put(TrustRow::Invitation(Arc::clone(invitation)));
            }
            TrustEvent::InvitationDropped { old, reason } => {
                match self.after.invitations.get(&old.id) == Some(old) {
                    true => self.drop_invitation(old.id),
                    // A concurrent change has dropped or used it.
                    false if *reason == DropReason::Retired => {}
                    false => return Err(TrustRejection::Moved),
                }
            }
            TrustEvent::Admitted(admitted) => {
                self.admit(admitted, at, clock.time, from)?;
                self.drop_ended_pinned_keys(clock);
            }
            TrustEvent::PinnedKeyChanged { old, new } => {
                // A login that was added since the decision must end with the revocation, too.
                let keeps_login = new.key.is_none() && self.after.login_of(&new.identity).is_some();
                if self.after.pinned_key(&new.identity) != old.as_ref() || keeps_login {
                    return Err(TrustRejection::Moved);
                }
                self.put(TrustRow::PinnedKey(Arc::clone(new)));
                self.drop_ended_pinned_keys(clock);
            }
        }
        Ok(())
    }

    fn admit(
        &mut self,
        admitted: &Admitted,
        at: Revision,
        now: Timestamp,
        from: Option<IpAddr>,
    ) -> Result<(), TrustRejection> {
        let Admitted {
            invitation,
            key,
            name,
            ids_in_use,
        } = admitted;
        let invitation = self.after.invitations.get(invitation).cloned();
        let invitation = invitation.ok_or(TrustRejection::InvitationUnknown)?;
        invitation.check_open(now)?;
        let identity = identity(invitation.purpose, at, name);
        if invitation.purpose.is_node() {
            let replaced = invitation.replaces;
            if self.after.has_node_named(name.as_str(), now, replaced) {
                return Err(TrustRejection::Moved);
            }
            self.ids_in_use = Some(ids_in_use.clone());
        } else {
            self.after.check_free(&identity)?;
        }
        self.put(TrustRow::Invitation(Arc::new(Invitation {
            used: Some(Admission {
                revision: at,
                key: *key,
                name: name.clone(),
                at: now,
                from,
            }),
            ..Invitation::clone(&invitation)
        })));
        self.put(TrustRow::PinnedKey(Arc::new(PinnedKey {
            identity,
            key: Some(*key),
            ends: None,
        })));
        Ok(())
    }

    pub(crate) fn drop_invitation(&mut self, id: InvitationId) {
        self.rows.insert(TrustKey::Invitation(id));
        self.after.remove_invitation(id);
    }

    /// Deletes the pinned keys of revoked identities whose certificates have all ended.
    fn drop_ended_pinned_keys(&mut self, Reading { time, settled }: Reading) {
        let pinned_keys = self.after.pinned_keys.values();
        let ended = pinned_keys
            .filter(|pinned_key| pinned_key.ends.is_some_and(|end| settled && end <= time));
        let ended: Vec<_> = ended.map(|pinned_key| pinned_key.id()).collect();
        for id in ended {
            self.rows.insert(TrustKey::PinnedKey(id));
            self.after.remove_pinned_key(id);
        }
    }

    fn put(&mut self, row: TrustRow) {
        self.rows.insert(row.key());
        self.after.put(row);
    }

    /// Checks the id of a node that the change admits, which is `at`. Only `apply` knows it: a leader that decides on the
    /// change does not know its log index yet.
    pub(crate) fn check_node_id(&self, before: &Trust, at: Revision) -> Result<(), TrustRejection> {
        let id = at.get();
        let Some(in_use) = &self.ids_in_use else {
            return Ok(());
        };
        if in_use.contains(&id) || before.pinned_key(&node_identity(id)).is_some() {
            return Err(TrustRejection::NodeIdTaken { id });
        }
        Ok(())
    }
}

impl Invitation {
    /// Checks that it was not used and has not ended.
    pub(super) fn check_open(&self, now: Timestamp) -> Result<(), TrustRejection> {
        match &self.used {
            Some(used) => Err(TrustRejection::used(used)),
            None if self.is_distant(now) => Err(TrustRejection::InvitationUnknown),
            None if self.end <= now => Err(TrustRejection::InvitationEnded { end: self.end }),
            None => Ok(()),
        }
    }
}

impl TrustPlan {
    /// Puts a new authority into the table. The event names no deleted row: one that was added since the decision must
    /// go, too.
    fn replace_authority(&mut self, new: &Arc<Authority>) -> Result<(), TrustRejection> {
        let old = self.after.authorities.values().next_back().cloned();
        let old = old.filter(|old| old.generation.checked_add(1) == Some(new.generation));
        let old = old.ok_or(TrustRejection::Moved)?;
        self.put(TrustRow::Authority(Arc::new(Authority {
            accepts: Accepts::Listed,
            ..Authority::clone(&old)
        })));
        self.put(TrustRow::Authority(Arc::clone(new)));

        let newest_first = self.after.authorities.values().rev();
        let replaced = newest_first.filter(|one| one.accepts == Accepts::Listed);
        let dropped: Vec<_> = replaced.skip(REPLACED_AUTHORITIES_KEPT).cloned().collect();
        for authority in dropped {
            self.after.authorities.remove(&authority.generation);
            self.note_deleted(&TrustRow::Authority(authority));
        }
        let invitations: Vec<_> = self.after.invitations.keys().copied().collect();
        for id in invitations {
            self.drop_invitation(id);
        }
        if let Some(root) = self.after.web_root.take() {
            self.note_deleted(&TrustRow::WebRoot(root));
        }
        Ok(())
    }

    fn note_deleted(&mut self, row: &TrustRow) {
        self.rows.insert(row.key());
        self.after.sum.remove(row.sum());
    }
}
