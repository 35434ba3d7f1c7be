//! The folders in which two nodes find the file of their third vote: tests them, and sets them on both nodes.

use crate::members::{ANSWER_TIME, Membership, MembershipError};
use cluster::backoff::Backoff;
use cluster::members::is_suspended;
use cluster::third_vote::RaceError;
use hosts::error_chain::chain;
use hosts::sort;
use node_config::config::{is_loopback, vote_folder};
use parking_lot::Mutex;
use proto::cluster::VoteFolderStatus;
use proto::peer::use_vote_folder_request::Action;
use proto::peer::{UseVoteFolderResponse, VoteRace};
use raft_store::blocking::run_blocking;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::io;
use std::path::PathBuf;
use std::time::Duration;
use third_vote::{FolderError, Pair, RaceResult, is_third_vote, judge};
use tokio::time::Instant;

/// How a folder has passed its test: both nodes raced for a file there, and one of them won each time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FolderTest {
    /// The folder of each node, by id.
    pub folders: Vec<(u64, PathBuf)>,
    /// How often a node has won.
    pub rounds: u32,
    /// The time of a rename, on average.
    pub average: Duration,
    /// The time of the slowest rename.
    pub slowest: Duration,
}

/// Why a node cannot use its folder.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{text}")]
pub struct FolderProblem {
    /// The cause, with the next step.
    pub text: String,
    /// Whether the folder is read-only for the node.
    pub is_read_only: Option<bool>,
}

impl FolderProblem {
    /// A problem other than a read-only folder.
    pub fn other(cause: impl Display) -> Self {
        Self {
            text: cause.to_string(),
            is_read_only: Some(false),
        }
    }
}

/// The folders of two nodes, by id. A node without one is missing.
pub(super) type Folders = BTreeMap<u64, PathBuf>;

impl Membership {
    /// The folders of this node and `other`, which must be able to use one.
    pub(super) async fn folders(&self, other: u64) -> Result<Folders, MembershipError> {
        let refused = |why: &str| self.unusable(&Folders::new(), other, FolderProblem::other(why));
        let status = self.peers.status(other, Instant::now() + ANSWER_TIME).await;
        let status = status.map_err(|error| refused(&format!("it does not answer: {error}")))?;
        let node = status.node.unwrap_or_default();
        if is_suspended(&node) {
            return Err(refused(&node.problem));
        }
        if !node.vote_obstacle.is_empty() && !self.is_on_one_machine() {
            return Err(refused(&node.vote_obstacle));
        }
        let Some(VoteFolderStatus { path, .. }) = node.vote_folder else {
            return Err(refused("it runs an older version: upgrade it"));
        };
        let own = self.third_vote.folder().map(|folder| (self.own, folder));
        let others = (!path.is_empty()).then(|| (other, PathBuf::from(path)));
        Ok(own.into_iter().chain(others).collect())
    }

    /// Races with the node `other` for a file: only one of them may win each time.
    pub(super) async fn race(
        &self,
        other: u64,
        folders: &Folders,
        deadline: Instant,
    ) -> Result<FolderTest, MembershipError> {
        let mut both = [self.own, other].into_iter();
        if let Some(id) = both.find(|id| !folders.contains_key(id)) {
            return Err(self.unusable(folders, id, FolderProblem::other(NO_FOLDER)));
        }
        let deadline = deadline.min(Instant::now() + RACE_TIME);
        let token = self.clock.seed();
        let race = Action::Race(VoteRace {
            token: format!("{token:032x}"),
            rounds: ROUNDS,
        });
        let is_loopback = self.is_on_one_machine();
        let (own, others) = tokio::join!(
            self.third_vote
                .race(token, ROUNDS, true, is_loopback, deadline),
            self.use_folder_of(other, race, deadline),
        );
        let own = own.map_err(|error| self.unusable(folders, self.own, race_problem(&error)))?;
        let others = others.map_err(|why| self.unusable(folders, other, why))?;
        let results = [own, result_from_wire(others)];
        judge(&results)
            .map_err(|fault| self.unusable(folders, other, FolderProblem::other(fault)))?;
        Ok(FolderTest::new(folders, &results))
    }

    /// Gives each node the folder that it has in `after`.
    pub(super) async fn set_folders(
        &self,
        before: &Folders,
        after: &Folders,
        deadline: Instant,
    ) -> Result<(), MembershipError> {
        let nodes = sort::set(before.keys().chain(after.keys()).copied());
        for id in nodes {
            let folder = after.get(&id);
            if before.get(&id) != folder {
                let set = self.set_folder(id, folder, deadline).await;
                set.map_err(|why| self.unusable(after, id, why))?;
            }
        }
        Ok(())
    }

    /// Sets the folder of a node. Returns the reason if that fails.
    async fn set_folder(
        &self,
        id: u64,
        folder: Option<&PathBuf>,
        deadline: Instant,
    ) -> Result<(), FolderProblem> {
        if id == self.own {
            return self.set_own_folder(folder.cloned()).await;
        }
        let path = folder.map(|folder| folder.display().to_string());
        let set = Action::Set(path.unwrap_or_default());
        self.use_folder_of(id, set, deadline).await.map(drop)
    }

    /// Sets the folder of this node durably; `None`: none from now on. Returns the reason if that fails.
    pub async fn set_own_folder(&self, folder: Option<PathBuf>) -> Result<(), FolderProblem> {
        let (data_dir, wanted) = (self.data_dir.clone(), folder.clone());
        let write = move || vote_folder::write(&data_dir, wanted.as_deref());
        let written = run_blocking(self.work, write).await;
        let written = written.map_err(FolderProblem::other)?;
        written.map_err(|error| FolderProblem::other(chain(&error)))?;
        self.third_vote.set_folder(folder);
        Ok(())
    }

    /// Removes the folder of another node. Returns whether it had one. This node has none any more, so it adds no third
    /// vote if the other one does not answer.
    pub(super) async fn unset_folder(&self, id: u64) -> bool {
        let Ok(folders) = self.folders(id).await else {
            return false;
        };
        if !folders.contains_key(&id) {
            return false;
        }
        let deadline = Instant::now() + ANSWER_TIME;
        if let Err(why) = self.set_folder(id, None, deadline).await {
            tracing::warn!(node = %self.name(id), why = why.text, "this node keeps its tiebreaker folder");
        }
        true
    }

    /// Has another node use its folder. Returns the reason if that fails.
    pub(super) async fn use_folder_of(
        &self,
        id: u64,
        action: Action,
        deadline: Instant,
    ) -> Result<UseVoteFolderResponse, FolderProblem> {
        let answer = self.peers.use_vote_folder(id, action, deadline).await;
        let answer = answer.map_err(FolderProblem::other)?;
        if answer.problem.is_empty() {
            return Ok(answer);
        }
        Err(FolderProblem {
            text: answer.problem,
            is_read_only: answer.is_read_only,
        })
    }

    /// Whether all nodes are on one machine, as in a test. They share its disks.
    pub fn is_on_one_machine(&self) -> bool {
        let stored = self.stored();
        let mut nodes = stored.nodes().filter(|(id, _)| !is_third_vote(**id));
        nodes.all(|(_, node)| is_loopback(&node.address))
    }

    pub(super) fn unusable(
        &self,
        folders: &Folders,
        id: u64,
        why: FolderProblem,
    ) -> MembershipError {
        let folder = folders.get(&id);
        MembershipError::VoteFolder {
            node: self.name(id),
            folder: folder.map_or_else(|| "a folder".into(), |folder| folder.display().to_string()),
            why,
        }
    }
}

impl FolderTest {
    fn new(folders: &Folders, results: &[RaceResult; 2]) -> Self {
        let won: usize = results.iter().map(|result| result.won.len()).sum();
        let lost: usize = results.iter().map(|result| result.lost.len()).sum();
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let [one, other] = results;
        Self {
            folders: folders.clone().into_iter().collect(),
            rounds: count(won),
            average: (one.total + other.total) / count(won + lost).max(1),
            slowest: one.slowest.max(other.slowest),
        }
    }
}

fn result_from_wire(answer: UseVoteFolderResponse) -> RaceResult {
    let UseVoteFolderResponse {
        path: _,
        won,
        lost,
        slowest_ms,
        total_ms,
        problem: _,
        is_read_only: _,
    } = answer;
    RaceResult {
        won,
        lost,
        slowest: Duration::from_millis(slowest_ms.into()),
        total: Duration::from_millis(total_ms.into()),
    }
}

/// Why a race has failed, with the next step.
pub fn race_problem(error: &RaceError) -> FolderProblem {
    let text = match error {
        RaceError::NoFolder => NO_FOLDER,
        RaceError::Local(_) => {
            "it is on a disk of this machine, and would fail with it: use a folder of a third machine"
        }
        RaceError::Late => "it did not answer in time",
        RaceError::Folder(error) => return folder_problem(error),
    };
    FolderProblem::other(text)
}

/// Why an operation on a folder has failed, with the next step.
pub fn folder_problem(error: &FolderError) -> FolderProblem {
    let problem = chain(error);
    match error {
        FolderError::Folder { cause, .. } if cause.kind() == io::ErrorKind::ReadOnlyFilesystem => {
            FolderProblem {
                text: format!(
                    "{problem}; a service needs `router-hosts cluster vote allow` for it"
                ),
                is_read_only: Some(true),
            }
        }
        _ => FolderProblem::other(problem),
    }
}

/// How often both nodes race for a file.
const ROUNDS: u32 = 200;

/// Timeout of these races.
const RACE_TIME: Duration = Duration::from_secs(20);

const NO_FOLDER: &str = "it has none: name one with `router-hosts cluster vote add`";

/// Pauses between the tests of two folders without a request: each test wakes the disk of the third machine.
#[derive(Debug, Default)]
pub(crate) struct TestPauses(Mutex<Option<Failed>>);

/// The last test that has failed.
#[derive(Clone, Copy, Debug)]
struct Failed {
    /// The nodes that were tested.
    pair: Pair,
    at: Instant,
    /// The time until the next test.
    pause: Duration,
}

/// The pauses after failed tests.
const PAUSES: Backoff = Backoff::new(Duration::from_secs(10), Duration::from_secs(60 * 60));

impl TestPauses {
    /// Whether the folders of these nodes may be tested now.
    pub(crate) fn permit(&self, pair: Pair, now: Instant) -> bool {
        let failed = *self.0.lock();
        let failed = failed.filter(|failed| failed.pair == pair);
        failed.is_none_or(|failed| now.duration_since(failed.at) >= failed.pause)
    }

    /// Records a failed test of these nodes.
    pub(crate) fn note_failure(&self, pair: Pair, now: Instant) {
        let mut last = self.0.lock();
        let before = last.filter(|failed| failed.pair == pair);
        let pause = before.map_or(PAUSES.first, |failed| PAUSES.after(failed.pause));
        *last = Some(Failed {
            pair,
            at: now,
            pause,
        });
    }

    /// Ends the pause.
    pub(crate) fn clear(&self) {
        *self.0.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_of_a_test_counts_both_nodes() {
        let result = |won: &[u32], lost: &[u32], slowest, total| RaceResult {
            won: won.to_vec(),
            lost: lost.to_vec(),
            slowest: Duration::from_millis(slowest),
            total: Duration::from_millis(total),
        };
        let folders = Folders::from([(1, "/mnt/nas".into()), (2, "/nas".into())]);
        let results = [result(&[1, 3], &[2], 9, 20), result(&[2], &[1], 31, 40)];
        let expected = FolderTest {
            folders: vec![(1, "/mnt/nas".into()), (2, "/nas".into())],
            rounds: 3,
            average: Duration::from_millis(12),
            slowest: Duration::from_millis(31),
        };
        assert_eq!(FolderTest::new(&folders, &results), expected);
    }

    #[test]
    fn a_read_only_folder_names_the_next_step() {
        let failed = |kind: io::ErrorKind| {
            folder_problem(&FolderError::Folder {
                doing: "create a file in",
                path: "/mnt/nas".into(),
                cause: kind.into(),
            })
        };
        let advice = failed(io::ErrorKind::ReadOnlyFilesystem);
        assert_eq!(advice.is_read_only, Some(true));
        assert!(advice.text.contains("cluster vote allow"), "{advice}");
        let other = failed(io::ErrorKind::PermissionDenied);
        assert_eq!(other.is_read_only, Some(false));
        assert_eq!(
            other.text,
            "cannot create a file in /mnt/nas: permission denied"
        );
    }

    #[test]
    fn the_pause_grows_with_each_failure_up_to_an_hour() {
        let (pauses, pair) = (TestPauses::default(), Pair::new(1, 2));
        let mut now = Instant::now();
        assert!(pauses.permit(pair, now));
        for expected in [10, 20, 40, 80, 160, 320, 640, 1280, 2560, 3600, 3600] {
            pauses.note_failure(pair, now);
            now += Duration::from_secs(expected - 1);
            assert!(!pauses.permit(pair, now), "{expected}");
            assert!(pauses.permit(Pair::new(1, 3), now), "another pair");
            now += Duration::from_secs(1);
            assert!(pauses.permit(pair, now), "{expected}");
        }
        pauses.note_failure(pair, now);
        pauses.clear();
        assert!(pauses.permit(pair, now));
    }
}
