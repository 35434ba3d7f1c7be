//! Invites and admits new members, on the leader.
//!
//! An invitation is a row of the replicated trust table, and its use is a change: of two machines with one invitation,
//! one joins. A repeated request with the same key continues where the first one ended, so a lost answer or a killed
//! client wastes no invitation.

mod error;
mod founding;
mod issuing;
mod missing_pinned_keys;
mod own_files;
mod removal;
mod removed_nodes;
mod renewal;
mod rotation;

pub use crate::certificates::{
    Authorities, AuthorityError, AuthorityKeyError, AuthorityKeys, SeenCertificates, certificates,
    certified_names, open_certificates,
};
pub use error::EnrolError;
pub use own_files::OwnFiles;
pub(crate) use removed_nodes::identities;

use crate::certificates::node_id;
use crate::members::{Membership, MembershipError};
use crate::recovery::sole_member::time_if_set;
use cluster::forward::{FirstAttempt, Forwarder, WriteRequest};
use cluster::members::Members;
use cluster::network::Network;
use cluster::reads::Reads;
use hosts::limits::INVITATION_TIME;
use hosts::trust::{
    Applicant, Invitation, NewInvitation, Purpose, TrustCommand, TrustOutcome, TrustRejection,
    node_identity,
};
use hosts::{
    Actor, ActorName, Command, Outcome, Projection, RequestId, Revision, Role, Sha256, Timestamp,
};
use identity::clock::Clock;
use identity::issue::{Authority, RequestedKey};
use identity::join_token::{Invitee, JoinToken, Pin, SECRET_BYTES};
use identity::uri_name::Peer;
use node_config::config::{FormedCluster, InitialMember};
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use raft_store::raft::Member;
use raft_store::record;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, Notify};
use tokio::time::{Instant, timeout};

/// Invites and admits new members.
#[derive(Debug)]
pub struct Enrolment {
    /// This node.
    pub own: Peer,
    /// Sends changes of the trust table to the leader.
    pub forwarder: Arc<Forwarder>,
    /// Provides the trust table.
    pub reads: Reads,
    /// The members of the cluster.
    pub members: Members,
    /// Adds and removes nodes.
    pub membership: Arc<Membership>,
    /// The authorities that sign certificates.
    pub authorities: Arc<Authorities>,
    /// Notes the ends of new certificates.
    pub seen: Arc<SeenCertificates>,
    /// The CA file of this node, for a cluster whose trust table is still empty.
    pub ca: PathBuf,
    /// The file with the members, if the configuration of this node names no other one.
    pub record: Option<PathBuf>,
    /// Tries the addresses of new nodes.
    pub network: Arc<dyn Network>,
    /// Source of ids and times.
    pub clock: Arc<dyn Clock>,
    /// Where files are read and written.
    pub work: Work,
    /// Held while authorities are added or replaced. It keeps the first one after an attempt that has failed: nodes have
    /// place for few keys.
    pub founding: Mutex<Option<Arc<Authority>>>,
    /// Makes this node write its missing pinned keys now.
    pub prepares_rotation: Notify,
    /// The log, for the last change of a former node.
    pub log: raft_store::log::Log,
    /// Set when another node continues the cluster: the last change of this node that it has.
    pub known_change: tokio::sync::watch::Sender<Option<u64>>,
}

/// The sender of a request to join or to renew a certificate.
#[derive(Clone, Debug, Default)]
pub struct Sender {
    /// The member in its certificate, with the hash of its public key.
    pub member: Option<(Actor, Sha256)>,
    /// Its address, if known.
    pub from: Option<IpAddr>,
}

/// A machine that wants to join.
#[derive(Debug)]
pub struct Joining {
    /// The hash of the invitation's secret. A node that has lost its data chooses one.
    pub secret: Sha256,
    /// Its public key.
    pub key: RequestedKey,
    /// The name that it wants. A certificate can contain it.
    pub name: ActorName,
    /// `None` for a client.
    pub node: Option<JoiningNode>,
}

/// What only a node has.
#[derive(Debug)]
pub struct JoiningNode {
    /// Its address for other nodes and clients, `HOST:PORT`.
    pub address: String,
    /// The newest record format that it reads.
    pub newest_format: u32,
    /// The public key of its administrator.
    pub administrator: RequestedKey,
}

/// A new member, with its certificates.
#[derive(Clone, Debug)]
pub struct Joined {
    pub identity: Actor,
    /// Its name. That of a node is not in its identity.
    pub name: ActorName,
    /// Its certificate, PEM.
    pub certificate: String,
    /// The certificate of the administrator of a node, PEM; empty for a client.
    pub administrator_certificate: String,
    /// The trusted authorities, PEM.
    pub authorities: String,
    /// All members.
    pub members: BTreeMap<u64, Member>,
}

/// How long a new node may take to accept a connection.
const CONNECT_TIME: Duration = Duration::from_secs(3);

/// How long a machine without a certificate can repeat its request: the answer may have been lost, or the command
/// killed.
const REPETITION_TIME: Duration = Duration::from_secs(60 * 60);

impl Enrolment {
    /// Creates an invitation with this secret, or returns the existing one. The first invitation of a cluster also adds
    /// its authorities to the trust table. `write` is the caller's request for `invitation`.
    ///
    /// # Errors
    /// [`EnrolError`]. The request can be repeated with the same secret.
    pub async fn invite(
        &self,
        secret: [u8; SECRET_BYTES],
        invitation: &NewInvitation,
        write: WriteRequest,
        deadline: Instant,
    ) -> Result<(JoinToken, Arc<Invitation>), EnrolError> {
        if let Some(replaced) = invitation.replaces {
            // The new node would be admitted, and then wait for this in vain.
            self.membership.check_replaceable(replaced)?;
        }
        if invitation.purpose.is_node() {
            self.membership
                .check_place(invitation.replaces.as_slice())?;
        }
        self.found(deadline).await?;
        match invitation.purpose.is_node() {
            true => self.record_members().await?,
            false if invitation.name.is_none() => self.check_own_name(deadline).await?,
            false => {}
        }
        let invited = self.forwarder.write(write, deadline).await?;
        let Outcome::Trust(TrustOutcome::Invited(invitation)) = invited.outcome else {
            return Err(EnrolError::UnexpectedAnswer);
        };
        let view = self.reads.linearizable(deadline).await?;
        let pin = Pin::of(&open_certificates(&view.projection));
        let invitee = match invitation.purpose {
            Purpose::Voter | Purpose::Learner => Invitee::Node,
            Purpose::Witness => Invitee::Witness,
            Purpose::Admin | Purpose::Editor | Purpose::Viewer => Invitee::Client,
        };
        let token = JoinToken::new(invitee, secret, pin, self.addresses());
        Ok((token, invitation))
    }

    /// Checks that a client may choose its own name: if there are certificates made by hand, it could take the name of
    /// one, and that would not count any more.
    async fn check_own_name(&self, deadline: Instant) -> Result<(), EnrolError> {
        let view = self.reads.linearizable(deadline).await?;
        match view.projection.issues_all_certificates() {
            true => Ok(()),
            false => Err(EnrolError::NoName),
        }
    }

    /// Writes the file with the members, unless it exists, before another node can join. Without it, this one would
    /// form a second cluster after the loss of its data.
    async fn record_members(&self) -> Result<(), EnrolError> {
        let Some(path) = self.record.clone() else {
            return Ok(());
        };
        let members = self.members.nodes().into_iter();
        let members =
            members.map(|(id, Member { name, address })| InitialMember { id, name, address });
        let formed = FormedCluster {
            members: members.collect(),
            authorities: certificates(&self.reads.local().projection),
        };
        let cluster = self.own.cluster;
        let write = move || match path.exists() {
            true => Ok(()),
            false => formed.write(&path, cluster),
        };
        let written = run_blocking(self.work, write).await?;
        written.map_err(EnrolError::NotRecorded)
    }

    /// Admits a machine with an invitation, and certifies its key. A node becomes a learner.
    ///
    /// # Errors
    /// [`EnrolError`]. The request can be repeated with the same key.
    pub async fn admit(
        &self,
        joining: Joining,
        sender: &Sender,
        deadline: Instant,
    ) -> Result<Joined, EnrolError> {
        let mut view = self.reads.linearizable(deadline).await?;
        let (known, now) = (
            view.projection.invitation_with(&joining.secret),
            self.now(&view.projection),
        );
        // A node that joins again keeps its secret, also after its invitation has ended unused.
        let is_of_use = known.is_some_and(|known| known.used.is_some() || known.end > now);
        if !is_of_use
            && joining.node.is_some()
            && self
                .invite_again(joining.secret, sender, &view.projection, deadline)
                .await?
        {
            view = self.reads.linearizable(deadline).await?;
        }
        let hosts = &view.projection;
        let invitation = hosts.invitation_with(&joining.secret);
        // Without a valid invitation for a node, this node connects to no address that a stranger names.
        let now = self.now(hosts);
        let is_open = |one: &&Arc<Invitation>| one.purpose.is_node() && one.is_open(now);
        if let Some(invitation) = invitation.filter(is_open)
            && let Some(node) = &joining.node
        {
            let mut leaving = earlier_ids(hosts, &joining.key.hash(), None);
            leaving.extend(invitation.replaces);
            self.membership.check_place(&leaving)?;
            self.check_node(node, &leaving, hosts).await?;
        }
        let admit = TrustCommand::Admit(Applicant {
            secret: joining.secret,
            key: joining.key.hash(),
            name: joining.name.clone(),
            is_node: joining.node.is_some(),
        });
        let admitted = self.change_as_node(admit, sender.from, deadline).await?;
        let TrustOutcome::Admitted(invitation) = admitted else {
            return Err(EnrolError::UnexpectedAnswer);
        };
        let (Some(identity), Some(used)) = (invitation.admitted(), &invitation.used) else {
            return Err(EnrolError::UnexpectedAnswer);
        };
        // A repeated request must not bring back a member that was removed or revoked since.
        let newest = self.reads.linearizable(deadline).await?;
        let pinned_key = newest.projection.pinned_key(&identity);
        if pinned_key.is_some_and(|pinned_key| !pinned_key.permits(&used.key)) {
            return Err(TrustRejection::Revoked { identity }.into());
        }
        let earlier = earlier_ids(hosts, &used.key, Some(used.revision));
        let leaving: Vec<u64> = invitation.replaces.into_iter().chain(earlier).collect();
        if let (Some(id), Some(node)) = (invitation.node(), &joining.node) {
            let member = Member {
                name: used.name.as_str().to_owned(),
                address: node.address.clone(),
            };
            match self.membership.admit(id, member.clone(), deadline).await {
                // The new node needs the place of another one, which leaves last in all other cases: if this ends too
                // early, the cluster has not become smaller.
                Err(MembershipError::TooManyNodes) if !leaving.is_empty() => {
                    self.remove_all(&leaving, deadline).await?;
                    self.membership.admit(id, member, deadline).await?;
                }
                admitted => _ = admitted?,
            }
        }
        self.remove_all(&leaving, deadline).await?;
        self.certify(&joining, identity, used.name.clone(), deadline)
            .await
    }

    /// Creates an invitation with this secret for a node that has lost its data, and returns whether it did. The node
    /// shows its old certificate; it gets a new id, because under the old one it could vote twice in one term.
    async fn invite_again(
        &self,
        secret: Sha256,
        sender: &Sender,
        hosts: &Projection,
        deadline: Instant,
    ) -> Result<bool, EnrolError> {
        let Some((identity, key)) = &sender.member else {
            return Ok(false);
        };
        let Some(id) = node_id(identity) else {
            return Ok(false);
        };
        if hosts
            .pinned_key(identity)
            .is_some_and(|pinned_key| !pinned_key.permits(key))
        {
            let identity = identity.clone();
            return Err(TrustRejection::Revoked { identity }.into());
        }
        // A node that was removed before the trust table was in use has no pinned key, and its certificate is still
        // valid.
        let members = self.members.nodes();
        let member = members.get(&id).ok_or(EnrolError::NotAMember)?;
        self.found(deadline).await?;
        let invite = TrustCommand::Invite(NewInvitation {
            purpose: Purpose::Voter,
            name: ActorName::parse(&member.name).ok(),
            secret,
            valid_for: INVITATION_TIME,
            replaces: Some(id),
        });
        self.change_as_node(invite, sender.from, deadline).await?;
        Ok(true)
    }

    /// Checks what would make a new node useless, before its invitation is used. It may have the address of a node that
    /// is `leaving`.
    async fn check_node(
        &self,
        node: &JoiningNode,
        leaving: &[u64],
        hosts: &Projection,
    ) -> Result<(), EnrolError> {
        if node.newest_format < format_in_use(hosts) {
            return Err(EnrolError::OldVersion);
        }
        let address = &node.address;
        let members = self.members.nodes();
        let mut others = members.iter().filter(|(id, _)| !leaving.contains(id));
        if let Some((_, other)) = others.find(|(_, other)| other.address == *address) {
            return Err(EnrolError::AddressTaken {
                address: address.clone(),
                node: other.name.clone(),
            });
        }
        let unreachable = |cause: String| EnrolError::AddressUnreachable {
            address: address.clone(),
            from: self.members.own.name.clone(),
            cause,
        };
        match timeout(CONNECT_TIME, self.network.connect(address)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(cause)) => Err(unreachable(cause.to_string())),
            Err(_) => Err(unreachable("no answer".to_owned())),
        }
    }

    /// Changes the trust table in the name of this node, which has verified the sender.
    async fn change_as_node(
        &self,
        command: TrustCommand,
        from: Option<IpAddr>,
        deadline: Instant,
    ) -> Result<TrustOutcome, EnrolError> {
        let by = node_identity(self.own.node);
        self.change(command, by, from, deadline).await
    }

    async fn change(
        &self,
        command: TrustCommand,
        by: Actor,
        from: Option<IpAddr>,
        deadline: Instant,
    ) -> Result<TrustOutcome, EnrolError> {
        let request = format!("join-{:032x}", self.clock.seed());
        let request = RequestId::parse(&request).expect("letters and digits, fewer than 128");
        let applied = self.reads.local().index().unwrap_or(0);
        let write = WriteRequest {
            command: Arc::new(Command::Trust(command)),
            by,
            from,
            key: None,
            request,
            since: FirstAttempt::New(Revision::new(applied)),
            fingerprint: None,
        };
        match self.forwarder.write(write, deadline).await?.outcome {
            Outcome::Trust(outcome) => Ok(outcome),
            _ => Err(EnrolError::UnexpectedAnswer),
        }
    }

    /// The addresses in an invitation: that of this node, then those of others that answer.
    fn addresses(&self) -> Vec<String> {
        let mut members = self.members.nodes();
        let own = members.remove(&self.own.node);
        members.retain(|id, _| self.members.peers.answers(*id));
        let all = own.into_iter().chain(members.into_values());
        all.map(|member| member.address).collect()
    }

    /// The time of day, by which invitations end.
    pub fn now(&self, hosts: &Projection) -> Timestamp {
        time_of_day(&*self.clock, hosts)
    }
}

/// The time for certificates and invitations: the clock, or the last stamp if the clock is not set. By such a clock,
/// certificates would end too early, and no invitation would end.
pub fn time_of_day(clock: &dyn Clock, hosts: &Projection) -> Timestamp {
    time_if_set(clock).unwrap_or(clock.earliest().max(hosts.last_stamp()))
}

/// Whether a machine without a certificate may have an invitation now. One that was used counts until its end, because
/// another machine with it must learn who was faster, and for `REPETITION_TIME`.
pub fn has_invitation(hosts: &Projection, now: Timestamp) -> bool {
    hosts.invitations().any(|invitation| {
        let is_repeated = invitation.used.as_ref().is_some_and(|used| {
            let since = now.as_millis().saturating_sub(used.at.as_millis());
            Duration::from_millis(since) < REPETITION_TIME
        });
        is_repeated || invitation.end > now
    })
}

/// The ids that other invitations have given to the machine with this key, `before` this revision. It never had one of
/// them: an attempt to join ended too early, and the machine uses a further invitation.
fn earlier_ids(hosts: &Projection, key: &Sha256, before: Option<Revision>) -> Vec<u64> {
    let is_earlier = |invitation: &&Arc<Invitation>| {
        let used = invitation.used.as_ref().filter(|used| used.key == *key);
        used.is_some_and(|used| before.is_none_or(|before| used.revision < before))
    };
    let earlier = hosts.invitations().filter(is_earlier);
    earlier.filter_map(|invitation| invitation.node()).collect()
}

/// The newest record format that changes use.
pub fn format_in_use(hosts: &Projection) -> u32 {
    let level = hosts.position().level;
    level.map_or(record::UNREPORTED, |level| level.format)
}

/// The identity of the administrator of a node; `None` if its name would be too long. Ids are never used again, so the
/// administrator of a removed node can be revoked for ever.
pub fn administrator(node: &str, id: u64) -> Option<Actor> {
    let name = ActorName::parse(&format!("{ROOT}{node}.{id}")).ok()?;
    let role = Role::Admin;
    Some(Actor { role, name })
}

/// Whether this is the administrator of a node.
pub fn is_administrator(client: &Actor) -> bool {
    client.role == Role::Admin && client.name.as_str().starts_with(ROOT)
}

/// How the names of administrators of nodes begin.
const ROOT: &str = "root@";

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::trust::{Admission, InvitationId, TrustRow};
    use hosts::{Position, Row};

    /// A state after a change at `last_stamp`, with an invitation that ends after a second.
    fn state(last_stamp: Timestamp, used: Option<Admission>) -> Projection {
        let position = Position {
            last_stamp,
            ..Projection::default().position()
        };
        let invitation = Invitation {
            id: InvitationId::from_u128(1),
            purpose: Purpose::Viewer,
            name: None,
            secret: Sha256::of("secret"),
            end: Timestamp::from_millis(1000),
            replaces: None,
            by: node_identity(1),
            used,
        };
        let row = Row::Trust(TrustRow::Invitation(Arc::new(invitation)));
        Projection::restore(position, [row]).unwrap()
    }

    #[test]
    fn an_ended_invitation_admits_no_strangers_although_the_clock_is_not_set() {
        let at = Timestamp::from_millis;
        assert!(has_invitation(&state(at(0), None), at(999)));
        assert!(!has_invitation(&state(at(0), None), at(1000)));
        let ended = state(at(1000), None);
        assert!(!has_invitation(&ended, time_of_day(&Shows(0), &ended)));
    }

    /// A clock that is set if it shows at least 100.
    #[derive(Debug)]
    struct Shows(u64);

    impl Clock for Shows {
        fn now(&self) -> Timestamp {
            Timestamp::from_millis(self.0)
        }

        fn earliest(&self) -> Timestamp {
            Timestamp::from_millis(100)
        }

        fn seed(&self) -> u128 {
            0
        }
    }

    #[test]
    fn only_a_clock_that_is_not_set_falls_back_to_the_stamp() {
        for (shown, stamp, expected) in [(100, 5000, 100), (99, 5000, 5000), (0, 50, 100)] {
            let state = state(Timestamp::from_millis(stamp), None);
            assert_eq!(time_of_day(&Shows(shown), &state).as_millis(), expected);
        }
    }

    #[test]
    fn the_request_of_an_admitted_machine_can_be_repeated_for_an_hour() {
        let used_at = Timestamp::from_millis(900);
        let used = Admission {
            revision: Revision::default(),
            key: Sha256::of("key"),
            name: ActorName::parse("laptop").unwrap(),
            at: used_at,
            from: None,
        };
        let state = state(used_at, Some(used));
        let hour = 3_600_000;
        for (now, expected) in [(999, true), (900 + hour - 1, true), (900 + hour, false)] {
            let found = has_invitation(&state, Timestamp::from_millis(now));
            assert_eq!(found, expected, "{now}");
        }
    }
}
