//! The third vote of two nodes as a member: a file in a shared folder, with which either node continues alone.
//!
//! A file belongs to one pair of nodes and leaves with either of them. A removed node that was only cut off therefore never
//! finds a free file that still counts. The file also leaves before a third node gets a vote: with four voters, changes
//! would need three. It is added while both nodes answer and see it, so it is free only while both have every change.

mod folders;

pub(crate) use folders::TestPauses;
pub use folders::{FolderProblem, FolderTest, folder_problem, race_problem};

use super::guards::check_removal;
use super::{ANSWER_TIME, Basis, Membership, MembershipError, Voter};
use folders::Folders;
use hosts::error_chain::chain;
use openraft::async_runtime::WatchReceiver as _;
use openraft::metrics::RaftServerMetrics;
use proto::concurrent::join_all;
use proto::peer::use_vote_folder_request::Action;
use raft_store::raft::{Member, TypeConfig};
use std::collections::BTreeMap;
use std::future::pending;
use std::io;
use std::path::PathBuf;
use std::time::Duration;
use third_vote::{FolderError, Pair, VoteFileId, is_third_vote};
use tokio::time::{Instant, sleep, timeout_at};

/// The name of the file in the list of members.
const NAME: &str = "third vote";

/// Time before the leader adds or removes a third vote without a request.
const PAUSE: Duration = Duration::from_secs(5);

/// Timeout of such a change.
const CHANGE_TIME: Duration = Duration::from_secs(30);

/// How long the deletion of a file may delay other changes. The folder may hang.
const DELETION_TIME: Duration = Duration::from_secs(2);

impl Membership {
    /// Gives two nodes a third vote, and removes that of a single node, while this node leads. Never returns.
    pub(super) async fn keep_third_vote(&self) {
        let mut metrics = self.raft.server_metrics();
        loop {
            while !self.may_change_third_vote(&metrics.borrow_watched()) {
                if metrics.changed().await.is_err() {
                    // Raft has ended, and the node is about to stop.
                    pending::<()>().await;
                }
            }
            sleep(PAUSE).await;
            if let Err(error) = self.correct_third_vote().await {
                tracing::info!(%error, "the tiebreaker was not changed");
            }
        }
    }

    /// Whether this node leads, and the third vote may not fit the nodes that vote.
    fn may_change_third_vote(&self, metrics: &RaftServerMetrics<TypeConfig>) -> bool {
        let voters = metrics.membership_config.membership().voter_ids();
        let (files, nodes): (Vec<u64>, Vec<u64>) = voters.partition(|id| is_third_vote(*id));
        let may_change = match nodes.len() {
            2 => files.is_empty() && self.third_vote.folder().is_some(),
            _ => !files.is_empty(),
        };
        may_change && metrics.current_leader == Some(metrics.id)
    }

    async fn correct_third_vote(&self) -> Result<(), MembershipError> {
        // A request of an operator goes first.
        let Ok(_turn) = self.turn.try_lock() else {
            return Ok(());
        };
        let deadline = Instant::now() + CHANGE_TIME;
        let basis = self.basis(deadline).await?;
        match (basis.third_vote(), basis.other_node(self.own)) {
            // An earlier leader was lost between two changes.
            (Some(file_id), Err(_)) => self.take_out_third_vote(&basis, file_id, deadline).await,
            (None, Ok(other)) => self.add_if_of_use(&basis, other, deadline).await,
            _ => Ok(()),
        }
    }

    /// Adds a third vote to this node and `other`, unless a third node is about to vote, or the last test has just failed.
    async fn add_if_of_use(
        &self,
        basis: &Basis,
        other: u64,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        let pair = Pair::new(self.own, other);
        if self.third_vote.folder().is_none()
            || self.peers.stand_in().absent().is_some()
            || !self.pauses.permit(pair, Instant::now())
            || self.has_reliable_learner(basis).await
        {
            return Ok(());
        }
        let added = async {
            let folders = self.folders(other).await?;
            self.race(other, &folders, deadline).await?;
            self.add_file(basis, other, &folders, deadline).await
        };
        let added = added.await;
        match &added {
            Ok(()) => self.pauses.clear(),
            Err(error) => {
                self.third_vote.note_not_created(error.to_string());
                self.pauses.note_failure(pair, Instant::now());
            }
        }
        added
    }

    async fn has_reliable_learner(&self, basis: &Basis) -> bool {
        let (voting, nodes) = (basis.voting(), basis.nodes());
        let learners = nodes.keys().filter(|id| !voting.contains(id));
        let reliable = join_all(learners.map(|id| self.is_reliable(*id))).await;
        reliable.contains(&true)
    }

    /// Adds a third vote to the two nodes of this cluster, and returns the result of the test. If there is one, it is only
    /// tested, and replaced if its file is lost. The nodes use the folders in `wanted`, by id; 0: both. A node that is not
    /// named keeps its folder.
    ///
    /// # Errors
    /// [`MembershipError`] has the reason.
    pub async fn add_third_vote(
        &self,
        wanted: BTreeMap<u64, PathBuf>,
        deadline: Instant,
    ) -> Result<FolderTest, MembershipError> {
        let _turn = self.turn(deadline).await?;
        self.check_not_alone()?;
        let basis = self.basis(deadline).await?;
        let other = basis.other_node(self.own)?;
        let is_unknown = |id: &&u64| ![0, self.own, other].contains(id);
        if let Some(&id) = wanted.keys().find(is_unknown) {
            return Err(MembershipError::UnknownNode { id });
        }
        let before = self.folders(other).await?;
        let mut folders = before.clone();
        for id in [self.own, other] {
            if let Some(folder) = wanted.get(&id).or_else(|| wanted.get(&0)) {
                folders.insert(id, folder.clone());
            }
        }
        let added = async {
            self.set_folders(&before, &folders, deadline).await?;
            let test = self.race(other, &folders, deadline).await?;
            self.add_or_replace_file(basis, other, &folders, deadline)
                .await?;
            Ok(test)
        };
        let added: Result<_, MembershipError> = added.await;
        match &added {
            Ok(_) => self.pauses.clear(),
            Err(error) if error.is_open() => {}
            // A request that fails has no effect.
            Err(error) => {
                // Restoring this node's folder clears the note.
                self.third_vote.note_not_created(error.to_string());
                let deadline = Instant::now() + ANSWER_TIME;
                if let Err(error) = self.set_folders(&folders, &before, deadline).await {
                    tracing::warn!(%error, "a node keeps its new tiebreaker folder");
                }
            }
        }
        added
    }

    /// Tests the folders of the third vote, and whether both nodes see its file.
    ///
    /// # Errors
    /// [`MembershipError`] has the reason.
    pub async fn test_third_vote(&self, deadline: Instant) -> Result<FolderTest, MembershipError> {
        let _turn = self.turn(deadline).await?;
        let basis = self.basis(deadline).await?;
        let (third_vote, other) = (basis.third_vote(), basis.other_node(self.own)?);
        let folders = self.folders(other).await?;
        if third_vote.is_none() && folders.is_empty() {
            return Err(MembershipError::NoThirdVote);
        }
        let test = self.race(other, &folders, deadline).await?;
        if let Some(file_id) = third_vote {
            let seen = in_time(self.third_vote.look_for(file_id), deadline).await;
            seen.map_err(|error| self.unusable(&folders, self.own, folder_problem(&error)))?;
            self.show_file(file_id, other, &folders, deadline).await?;
        }
        // If there is none yet, the next attempt to add it need not wait.
        self.pauses.clear();
        Ok(test)
    }

    /// Removes the third vote, and the folders of all nodes that answer.
    ///
    /// # Errors
    /// [`MembershipError`] has the reason.
    pub async fn remove_third_vote(&self, deadline: Instant) -> Result<(), MembershipError> {
        let _turn = self.turn(deadline).await?;
        let basis = self.basis(deadline).await?;
        let third_vote = basis.third_vote();
        if let Some(file_id) = third_vote {
            let voters = self.voters(&basis).await;
            check_removal(&voters, file_id.voter_id(), true)?;
            self.take_out_third_vote(&basis, file_id, deadline).await?;
        }
        // Two nodes with a folder would get another one.
        let mut is_known = third_vote.is_some();
        if let Some(folder) = self.third_vote.folder() {
            is_known = true;
            let folders = Folders::from([(self.own, folder)]);
            let unset = self.set_own_folder(None).await;
            unset.map_err(|why| self.unusable(&folders, self.own, why))?;
        }
        let nodes = basis.nodes();
        let others = nodes
            .keys()
            .filter(|id| !is_third_vote(**id) && **id != self.own);
        let unset = join_all(others.map(|id| self.unset_folder(*id))).await;
        match is_known || unset.contains(&true) {
            true => Ok(()),
            false => Err(MembershipError::NoThirdVote),
        }
    }

    /// The third vote among the voters. It answers if this node holds it or could take it.
    pub(super) fn third_voter(&self) -> Voter {
        Voter {
            name: "the tiebreaker".to_owned(),
            answers: self.third_vote.is_held() || self.third_vote.unavailable_reason().is_none(),
            is_node: false,
        }
    }

    /// Removes the third vote from the members, and deletes its file.
    pub(super) async fn take_out_third_vote(
        &self,
        basis: &Basis,
        file_id: VoteFileId,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        self.write_without_third_vote(basis, file_id, deadline)
            .await?;
        self.delete_file(file_id).await;
        Ok(())
    }

    /// Removes the third vote from the members. While its file is free, this needs both nodes.
    pub(super) async fn write_without_third_vote(
        &self,
        basis: &Basis,
        file_id: VoteFileId,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        let (mut voting, mut nodes) = (basis.voting(), basis.nodes());
        voting.remove(&file_id.voter_id());
        nodes.remove(&file_id.voter_id());
        let index = self.write(basis, voting, nodes, deadline).await?;
        tracing::info!(seal = %file_id, index, "the tiebreaker is removed");
        Ok(())
    }

    /// Deletes the file of a third vote that is no member any more. A file that is left has no effect.
    pub(super) async fn delete_file(&self, file_id: VoteFileId) {
        let deadline = Instant::now() + DELETION_TIME;
        if let Err(error) = in_time(self.third_vote.delete(file_id), deadline).await {
            let error = chain(&error);
            tracing::info!(seal = %file_id, error, "the file of a former tiebreaker is left, and can be deleted");
        }
    }

    /// Adds a file for two nodes whose folders have passed the test, or replaces one that is lost.
    async fn add_or_replace_file(
        &self,
        mut basis: Basis,
        other: u64,
        folders: &Folders,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        if let Some(file_id) = basis.third_vote() {
            match in_time(self.third_vote.look_for(file_id), deadline).await {
                Ok(_) => return self.show_file(file_id, other, folders, deadline).await,
                Err(error @ FolderError::Folder { .. }) => {
                    return Err(self.unusable(folders, self.own, folder_problem(&error)));
                }
                Err(error) => {
                    tracing::warn!(seal = %file_id, %error, "the tiebreaker gets a new file")
                }
            }
            self.take_out_third_vote(&basis, file_id, deadline).await?;
            basis = self.basis(deadline).await?;
        }
        self.add_file(&basis, other, folders, deadline).await
    }

    /// Creates a file and adds it to the members. In this order, no node can use it before it votes.
    async fn add_file(
        &self,
        basis: &Basis,
        other: u64,
        folders: &Folders,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        let file_id = VoteFileId::new(self.clock.seed());
        let pair = Pair::new(self.own, other);
        let created = in_time(self.third_vote.create(file_id, pair), deadline).await;
        created.map_err(|error| self.unusable(folders, self.own, folder_problem(&error)))?;
        let added = async {
            self.show_file(file_id, other, folders, deadline).await?;
            let (mut voting, mut nodes) = (basis.voting(), basis.nodes());
            let file = Member {
                name: NAME.to_owned(),
                address: file_id.address(),
            };
            voting.insert(file_id.voter_id());
            nodes.insert(file_id.voter_id(), file);
            self.write(basis, voting, nodes, deadline).await
        };
        match added.await {
            Ok(index) => {
                tracing::info!(seal = %file_id, index, "either of the two nodes may fail from now on");
                Ok(())
            }
            Err(error) => {
                if !error.is_open() {
                    self.delete_file(file_id).await;
                }
                Err(error)
            }
        }
    }

    /// Checks that the node `other` sees a file.
    async fn show_file(
        &self,
        file_id: VoteFileId,
        other: u64,
        folders: &Folders,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        let look = Action::Look(file_id.to_string());
        let seen = self.use_folder_of(other, look, deadline).await;
        seen.map(drop)
            .map_err(|why| self.unusable(folders, other, why))
    }
}

impl Basis {
    /// The other one of two nodes that vote.
    fn other_node(&self, own: u64) -> Result<u64, MembershipError> {
        let nodes = self.voting_nodes();
        let other = nodes.iter().find(|id| **id != own);
        match (nodes.len(), other) {
            (2, Some(other)) => Ok(*other),
            (count, _) => Err(MembershipError::NotTwoNodes { count }),
        }
    }
}

/// The result of an operation on this node's folder, which may hang.
async fn in_time<T>(
    operation: impl Future<Output = Result<T, FolderError>>,
    deadline: Instant,
) -> Result<T, FolderError> {
    match timeout_at(deadline, operation).await {
        Ok(done) => done,
        Err(_) => Err(FolderError::Folder {
            doing: "use",
            path: "the folder".into(),
            cause: io::ErrorKind::TimedOut.into(),
        }),
    }
}
