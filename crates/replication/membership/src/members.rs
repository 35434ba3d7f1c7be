//! The members of the cluster: adds and removes them, and moves leadership between them.
//!
//! Only this module calls openraft's functions for memberships. It acts on the leader, on one request at a time. Each
//! change is one log entry that changes the vote of one node at most, so there is always one set of voters, whatever
//! happens to the leader (ADR 24). The entry is written only if the term and the last membership are still those that the
//! decision was based on.

mod addresses;
mod alone;
mod error;
mod guards;
mod promotion;
mod seen_names;
mod third_vote;
mod transfer;

use self::seen_names::SeenNames;
use self::third_vote::TestPauses;
pub use self::third_vote::{FolderProblem, FolderTest, folder_problem, race_problem};
use ::third_vote::{VoteFileId, is_third_vote};
use addresses::Announced;
pub use error::MembershipError;
use guards::check_removal;

use crate::certificates::Authorities;
use cluster::alone::Marker;
use cluster::clock_skew::Clocks;
use cluster::layout::Place;
use cluster::leadership_transfer::{successor, transfer_to};
use cluster::members::is_suspended;
use cluster::peers::Peers;
use cluster::raft::{LEASE_CHECK_INTERVAL, Raft, leadership_lost, led_term_soon, read_index};
use cluster::third_vote::ThirdVote;
use cluster::voters::{Voter, Voters};
use identity::clock::Clock;
use node_config::limits::MEMBERS_MAX;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use openraft::metrics::RaftServerMetrics;
use openraft::raft::{ClientWriteResponse, Precondition};
use proto::concurrent::join_all;
use raft_store::Applied;
use raft_store::disk::Work;
use raft_store::raft::{
    CommittedLeaderId, Member, RaftMembership, RaftPayload, StoredMembership, TypeConfig,
};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, MutexGuard, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

/// The members, as the leader knows and changes them.
#[derive(Debug)]
pub struct Membership {
    own: u64,
    place: Place,
    is_witness: bool,
    raft: Raft,
    peers: Arc<Peers>,
    clocks: watch::Receiver<Clocks>,
    applied: watch::Receiver<Arc<Applied>>,
    authorities: Arc<Authorities>,
    third_vote: Arc<ThirdVote>,
    marker: Arc<Marker>,
    clock: Arc<dyn Clock>,
    /// Where the folder of the third vote is recorded.
    data_dir: PathBuf,
    work: Work,
    /// Held by the request that is being carried out.
    turn: Mutex<()>,
    announced: Announced,
    names: SeenNames,
    pauses: TestPauses,
}

/// What [`Membership`] consists of.
#[derive(Debug)]
pub struct MembershipParts {
    /// The id of this node.
    pub own: u64,
    /// Its site; empty for none.
    pub site: String,
    /// Whether it writes no hosts file.
    pub is_witness: bool,
    /// Its address for the others, `HOST:PORT`.
    pub address: String,
    /// The address with which it has joined; `None` for a node that forms the cluster.
    pub first_address: Option<String>,
    /// Its data directory.
    pub data_dir: PathBuf,
    /// The Raft instance.
    pub raft: Raft,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// The nodes with a wrong clock.
    pub clocks: watch::Receiver<Clocks>,
    /// The applied state.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// The keys that new voters get.
    pub authorities: Arc<Authorities>,
    /// The third vote, as this node uses it.
    pub third_vote: Arc<ThirdVote>,
    /// Marks this node when it continues alone.
    pub marker: Arc<Marker>,
    /// Source of random names.
    pub clock: Arc<dyn Clock>,
    /// Where files are written.
    pub work: Work,
}

/// What a change is based on.
struct Basis {
    /// The term in which this node leads.
    term: u64,
    /// The membership in the newest log entry that has one.
    stored: Arc<StoredMembership>,
}

/// Raft's answer to a new membership.
type Written =
    Result<ClientWriteResponse<TypeConfig>, RaftError<TypeConfig, ClientWriteError<TypeConfig>>>;

/// How long another node may take to report its state.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// Pause before a change that another one has overtaken is tried again.
const PAUSE: Duration = Duration::from_millis(50);

impl Membership {
    /// The members that a node sees.
    pub fn new(parts: MembershipParts) -> Self {
        let MembershipParts {
            own,
            site,
            is_witness,
            address,
            first_address,
            data_dir,
            raft,
            peers,
            clocks,
            applied,
            authorities,
            third_vote,
            marker,
            clock,
            work,
        } = parts;
        Self {
            own,
            place: Place::of(own, &site, is_witness),
            is_witness,
            raft,
            peers,
            clocks,
            applied,
            authorities,
            third_vote,
            marker,
            clock,
            data_dir,
            work,
            turn: Mutex::new(()),
            announced: Announced::new(address, first_address),
            names: SeenNames::default(),
            pauses: TestPauses::default(),
        }
    }

    /// Keeps the peers equal to the members in the log, gives and moves votes, corrects addresses, and gives two nodes a
    /// third vote. Returns when Raft ends.
    pub async fn run(self: Arc<Self>) {
        tokio::select! {
            () = self.follow() => {}
            () = self.arrange_votes() => {}
            () = self.correct_addresses() => {}
            () = self.keep_third_vote() => {}
        }
    }

    /// Returns when Raft ends.
    async fn follow(&self) {
        let mut metrics = self.raft.server_metrics();
        loop {
            let (members, since) = {
                let metrics = metrics.borrow_watched();
                (members(&metrics), self.member_since(&metrics))
            };
            // Before the cluster is formed, only the configuration names the others.
            if !members.is_empty() {
                self.peers.set_members(&members);
                self.names.note(&members);
            }
            self.announce_address(&members);
            if let Some(since) = since {
                self.peers.set_member_since(since);
            }
            if metrics.changed().await.is_err() {
                return;
            }
        }
    }

    /// The index of the last committed membership, if this node is in it.
    fn member_since(&self, metrics: &RaftServerMetrics<TypeConfig>) -> Option<u64> {
        let committed = &metrics.committed_membership_config;
        committed.membership().get_node(&self.own)?;
        committed.log_id().map(|committed| committed.index)
    }

    /// Adds node `id` as a learner, and returns a log index at which it is a member. The node gets all entries from
    /// then on. It gets a vote without a further call, once it is reliable, unless it stays in reserve. If it is a
    /// member already, nothing changes. The id must be new: a node that starts without data under an old one can vote
    /// twice in one term. Its name and address may still be those of a node that it replaces.
    ///
    /// # Errors
    /// [`MembershipError`] has the reason.
    pub async fn admit(
        &self,
        id: u64,
        member: Member,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        let _turn = self.turn(deadline).await?;
        loop {
            let basis = self.basis(deadline).await?;
            let mut nodes = basis.nodes();
            if nodes.contains_key(&id) {
                return Ok(basis.index());
            }
            check_place_in(&basis.stored, &[])?;
            nodes.insert(id, member.clone());
            let written = self.write(&basis, basis.voting(), nodes, deadline).await;
            if !self.is_overtaken(&written, deadline).await {
                let index = written?;
                tracing::info!(node = %member.name, id, index, "added to the cluster as a learner");
                return Ok(index);
            }
        }
    }

    /// Removes node `id`, and returns the number of voting nodes that are left. If it is no member, nothing changes. If
    /// this node is to be removed, it transfers leadership, and the next leader has to remove it. Only `without_spare`
    /// may no further voter fail afterwards.
    ///
    /// # Errors
    /// [`MembershipError`] has the reason.
    pub async fn remove(
        &self,
        id: u64,
        without_spare: bool,
        deadline: Instant,
    ) -> Result<usize, MembershipError> {
        let _turn = self.turn(deadline).await?;
        loop {
            let step = self.remove_step(id, without_spare, deadline).await;
            if !self.is_overtaken(&step, deadline).await
                && let Some(left) = step?
            {
                return Ok(left);
            }
        }
    }

    /// Writes one membership on the way to one without node `id`. Returns the number of voting nodes that are left when
    /// no further one is needed.
    async fn remove_step(
        &self,
        id: u64,
        without_spare: bool,
        deadline: Instant,
    ) -> Result<Option<usize>, MembershipError> {
        let basis = self.basis(deadline).await?;
        let (voting_nodes, third_vote) = (basis.voting_nodes(), basis.third_vote());
        if let Some(file_id) = third_vote
            && voting_nodes.len() == 1
        {
            // The other node has just left.
            self.take_out_third_vote(&basis, file_id, deadline).await?;
            return Ok(None);
        }
        let mut nodes = basis.nodes();
        let voters = self.voters(&basis).await;
        let Some(member) = nodes.remove(&id).filter(|_| !is_third_vote(id)) else {
            return Ok(Some(voters.nodes()));
        };
        if id == self.own {
            self.check_not_alone()?;
        }
        let left = check_removal(&voters, id, without_spare)?;
        if id == self.own {
            let off = self.clocks.borrow().others_off.clone();
            let next = successor(&self.raft, &self.peers, self.own, &off);
            let next = next.ok_or(MembershipError::NoSuccessor)?;
            transfer_to(&self.raft, &self.peers, self.own, next).await;
            return Err(MembershipError::NotLeader);
        }
        let third_vote = third_vote.filter(|_| voting_nodes.contains(&id));
        if let Some(file_id) = third_vote
            && !self.third_vote.is_held()
        {
            if !voters.answers(id) {
                // This node takes the file in a moment. Until then, the entry would need the other node.
                return Err(MembershipError::Overtaken);
            }
            // First, because the removed node must never find the file free.
            self.take_out_third_vote(&basis, file_id, deadline).await?;
            return Ok(None);
        }
        let mut voting = basis.voting();
        voting.remove(&id);
        let index = self.write(&basis, voting, nodes, deadline).await?;
        tracing::info!(node = %member.name, id, index, "removed from the cluster");
        // The third vote that this node holds leaves next.
        Ok(third_vote.is_none().then(|| left.nodes()))
    }

    /// Whether node `id` answers now.
    pub async fn answers(&self, id: u64) -> bool {
        let status = self.peers.status(id, Instant::now() + ANSWER_TIME);
        status.await.is_ok()
    }

    /// Checks that another node votes, too: a new one has no vote yet when it replaces node `id`.
    ///
    /// # Errors
    /// [`MembershipError::OnlyVoter`].
    pub(crate) fn check_replaceable(&self, id: u64) -> Result<(), MembershipError> {
        let stored = self.stored();
        let nodes = stored.voter_ids().filter(|voter| !is_third_vote(*voter));
        match nodes.eq([id]) {
            true => Err(MembershipError::OnlyVoter {
                name: self.name(id),
            }),
            false => Ok(()),
        }
    }

    /// Checks that the cluster has a place for another node when those in `leaving` are removed.
    ///
    /// # Errors
    /// [`MembershipError::TooManyNodes`].
    pub(crate) fn check_place(&self, leaving: &[u64]) -> Result<(), MembershipError> {
        check_place_in(&self.stored(), leaving)
    }

    /// Whether another change came first, and there is time to decide again. Waits a moment then.
    async fn is_overtaken<T>(
        &self,
        written: &Result<T, MembershipError>,
        deadline: Instant,
    ) -> bool {
        let again =
            matches!(written, Err(MembershipError::Overtaken)) && Instant::now() + PAUSE < deadline;
        if again {
            sleep(PAUSE).await;
        }
        again
    }

    /// Whether the cluster has removed node `id`, which was a member at the log index `since`. Ids are never used
    /// again, so a later membership without the node proves it. An earlier one does not: this node may have formed a
    /// second cluster, and the members of the first must not end because of it.
    pub fn has_removed(&self, id: u64, since: u64) -> bool {
        let applied = self.applied.borrow();
        let newest = &applied.membership;
        let changed = newest.log_id().map_or(0, |changed| changed.index);
        changed > since && newest.membership().get_node(&id).is_none()
    }

    /// Whether node `id` is no member, as a majority confirms. Only the leader can know this: another node may lack the
    /// entry that has added the node. So may a leader that continues alone.
    pub async fn surely_lacks(&self, id: u64) -> bool {
        let is_alone = || self.peers.stand_in().absent().is_some();
        let is_member = || {
            let metrics = self.raft.server_metrics();
            members(&metrics.borrow_watched()).contains_key(&id)
        };
        !is_member() && read_index(&self.raft).await.is_ok() && !is_member() && !is_alone()
    }

    /// The member with this id, as the log has it.
    pub fn member(&self, id: u64) -> Option<Member> {
        self.stored().membership().get_node(&id).cloned()
    }

    /// The name of a node; its id if it is not a member.
    pub fn name(&self, id: u64) -> String {
        let member = self.member(id);
        member.map_or_else(|| id.to_string(), |member| member.name)
    }

    /// The name of node `id`, if it was a member at any time since the start of this one.
    pub(crate) fn seen_name(&self, id: u64) -> Option<String> {
        self.names.get(id)
    }

    /// Waits until no other request is being carried out.
    async fn turn(&self, deadline: Instant) -> Result<MutexGuard<'_, ()>, MembershipError> {
        let turn = timeout_at(deadline, self.turn.lock()).await;
        turn.map_err(|_| MembershipError::Busy)
    }

    /// What a change is based on. Waits until the last one is committed: until then, another leader may undo it.
    async fn basis(&self, deadline: Instant) -> Result<Basis, MembershipError> {
        let mut metrics = self.raft.server_metrics();
        loop {
            let term = led_term_soon(&self.raft).await;
            let term = term.ok_or(MembershipError::NotLeader)?;
            let (stored, committed) = {
                let metrics = metrics.borrow_watched();
                let committed = *metrics.committed_membership_config.log_id();
                (Arc::clone(&metrics.membership_config), committed)
            };
            if *stored.log_id() == committed {
                return Ok(Basis { term, stored });
            }
            tokio::select! {
                changed = metrics.changed() => changed.map_err(|_| MembershipError::NotLeader)?,
                () = leadership_lost(&self.raft, term) => {}
                () = sleep_until(deadline) => return Err(MembershipError::Overtaken),
            }
        }
    }

    /// Asks all voters whether they answer.
    async fn voters(&self, basis: &Basis) -> Voters {
        let deadline = Instant::now() + ANSWER_TIME;
        let asked = basis.voting_nodes().into_iter().map(|id| async move {
            let has_stand_in = self.peers.stand_in().absent() == Some(id);
            let answers = id == self.own || has_stand_in || {
                let status = self.peers.status(id, deadline).await.ok();
                let node = status.and_then(|status| status.node);
                node.is_some_and(|node| !is_suspended(&node))
            };
            let voter = Voter {
                name: self.name(id),
                answers,
                is_node: true,
            };
            (id, voter)
        });
        let nodes = join_all(asked).await.into_iter();
        // Later than the nodes: if one does not answer, this node takes the file meanwhile.
        let third_vote = basis.third_vote();
        let third_vote = third_vote.map(|file_id| (file_id.voter_id(), self.third_voter()));
        nodes.chain(third_vote).collect()
    }

    /// Writes a membership, and returns the index of its entry when that is committed.
    async fn write(
        &self,
        basis: &Basis,
        voting: BTreeSet<u64>,
        nodes: BTreeMap<u64, Member>,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        if !voting.is_subset(&basis.voting()) {
            self.check_not_alone()?;
        }
        let membership = RaftMembership::new(vec![voting], nodes);
        let membership =
            membership.map_err(|cause| MembershipError::Rejected(cause.to_string()))?;
        let last_attempt = deadline.min(Instant::now() + ANSWER_TIME);
        let held = self.third_vote.is_held();
        loop {
            let (membership, unchanged) = (membership.clone(), basis.preconditions());
            let written = self
                .raft
                .append_membership(membership, RaftPayload::Blank, unchanged);
            let confirmed = self.confirmed(basis, written, deadline).await;
            // Raft appends nothing while the lease of this node has ended, or while it transfers leadership.
            if !matches!(confirmed, Err(MembershipError::NotLeader)) {
                return confirmed;
            }
            sleep(LEASE_CHECK_INTERVAL).await;
            let leads = led_term_soon(&self.raft).await == Some(basis.term);
            // Without the other of two nodes, this one takes the third vote, and another membership may be right.
            let is_same = leads && self.third_vote.is_held() == held;
            if !is_same || Instant::now() >= last_attempt {
                return confirmed;
            }
        }
    }

    /// Waits for Raft's answer to a new membership, and returns the index of its entry.
    ///
    /// A node that no longer leads may get this answer late or never. The next leader knows whether the entry takes
    /// effect, so a repeated request adopts it there, or writes it again.
    async fn confirmed(
        &self,
        basis: &Basis,
        written: impl Future<Output = Written>,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        tokio::select! {
            biased;
            written = written => index_of(written),
            () = leadership_lost(&self.raft, basis.term) => Err(MembershipError::LeadershipLost),
            () = sleep_until(deadline) => Err(MembershipError::Unconfirmed),
        }
    }

    /// The membership in the newest log entry that has one.
    fn stored(&self) -> Arc<StoredMembership> {
        let metrics = self.raft.server_metrics();
        Arc::clone(&metrics.borrow_watched().membership_config)
    }
}

impl Basis {
    /// The ids of the voters.
    fn voting(&self) -> BTreeSet<u64> {
        self.stored.voter_ids().collect()
    }

    /// The ids of the nodes that vote.
    fn voting_nodes(&self) -> BTreeSet<u64> {
        let voting = self.stored.voter_ids();
        voting.filter(|id| !is_third_vote(*id)).collect()
    }

    /// The file id of the third vote, if two nodes have one.
    fn third_vote(&self) -> Option<VoteFileId> {
        let mut nodes = self.stored.nodes();
        let (_, file) = nodes.find(|(id, _)| is_third_vote(**id))?;
        VoteFileId::from_address(&file.address)
    }

    /// The index of the log entry with the membership.
    fn index(&self) -> u64 {
        self.stored.log_id().map_or(0, |written| written.index)
    }

    /// All members.
    fn nodes(&self) -> BTreeMap<u64, Member> {
        let nodes = self.stored.nodes();
        nodes.map(|(id, member)| (*id, member.clone())).collect()
    }

    /// That neither the membership nor the leader has changed since.
    fn preconditions(&self) -> [Precondition<TypeConfig>; 2] {
        [
            Precondition::LastMembershipLogId {
                last_membership_log_id: *self.stored.log_id(),
            },
            Precondition::CommittedLeaderId {
                committed_leader_id: CommittedLeaderId::new(self.term),
            },
        ]
    }
}

/// All members in the newest membership, and in the last committed one, which becomes the newest again if a new leader
/// overwrites that.
fn members(metrics: &RaftServerMetrics<TypeConfig>) -> BTreeMap<u64, Member> {
    let committed = metrics.committed_membership_config.nodes();
    let all = committed.chain(metrics.membership_config.nodes());
    all.map(|(id, member)| (*id, member.clone())).collect()
}

/// Checks that a node can be added to this membership when those in `leaving` are removed.
fn check_place_in(stored: &StoredMembership, leaving: &[u64]) -> Result<(), MembershipError> {
    let nodes = stored.nodes().map(|(id, _)| id);
    let staying = nodes.filter(|id| !is_third_vote(**id) && !leaving.contains(id));
    match staying.count() < MEMBERS_MAX {
        true => Ok(()),
        false => Err(MembershipError::TooManyNodes),
    }
}

/// Reads Raft's answer to a new membership.
fn index_of(written: Written) -> Result<u64, MembershipError> {
    use ChangeMembershipError::{InProgress, UncommittedLeaderLog};
    let error = match written {
        Ok(written) => return Ok(written.log_id.index),
        Err(RaftError::APIError(error)) => error,
        Err(RaftError::Fatal(_)) => return Err(MembershipError::LeadershipLost),
    };
    Err(match error {
        ClientWriteError::ForwardToLeader(_) => MembershipError::NotLeader,
        ClientWriteError::LogEntryDiscarded(_) => MembershipError::LeadershipLost,
        ClientWriteError::PreconditionFailed(_)
        | ClientWriteError::ChangeMembershipError(InProgress(_) | UncommittedLeaderLog(_)) => {
            MembershipError::Overtaken
        }
        ClientWriteError::ChangeMembershipError(cause) => {
            MembershipError::Rejected(cause.to_string())
        }
    })
}
