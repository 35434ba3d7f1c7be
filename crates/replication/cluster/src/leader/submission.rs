//! A command on its way from its caller to the leader task and back.
//!
//! Either side may give up, and both must agree on the result. If the caller gives up before the change is proposed, it
//! knows that nothing happened, and the leader skips the command. After that, the outcome is unknown until the answer.

mod host_locks;

use host_locks::HostLocks;
use hosts::{
    Actor, Answer, Command, EditToken, Fingerprint, HostId, Rejection, RequestId, Revision,
    SessionError,
};
use parking_lot::{Mutex, MutexGuard};
use raft_store::record;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::{Instant, timeout_at};

/// A command for the leader task.
#[derive(Debug)]
pub struct Submission {
    /// The requested change.
    pub order: WriteOperation,
    /// The caller, from its certificate.
    pub by: Actor,
    /// The caller's address, if known.
    pub from: Option<IpAddr>,
    /// The caller's id for this request; applied once, however often it is sent.
    pub request: RequestId,
    /// A log index from before the first attempt, if known.
    pub since: Option<Revision>,
    /// Fingerprint of the original request; `None`: that of the command.
    pub fingerprint: Option<Fingerprint>,
    /// When the caller stops waiting for the answer.
    pub deadline: Instant,
}

/// An operation that may result in a change.
#[derive(Clone, Debug)]
pub enum WriteOperation {
    /// Executes a command.
    Command(Arc<Command>),
    /// Commits the staged changes of an edit session of this leader.
    FinishEdit {
        token: EditToken,
        /// Whether to leave out hosts that others have changed meanwhile.
        rebase: bool,
    },
}

/// The leader's answer to a submission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommitOutcome {
    /// The answer is in the log: every attempt at the request gets it.
    Committed(Answer),
    /// Nothing changed, and a majority confirmed the leader that says so. Another attempt is decided anew.
    Unchanged(Answer),
}

/// Why the leader task did not answer a submission with an outcome.
#[derive(Debug, thiserror::Error)]
pub enum ProposeError {
    /// This node does not lead, or no majority confirmed it in time; nothing was appended.
    #[error("this node does not lead")]
    NotLeader,
    /// The leader did not decide on the command in time; nothing was appended.
    #[error("the leader has not decided in time")]
    Busy,
    /// The command was rejected, and a majority confirmed the leader.
    #[error(transparent)]
    Rejected(Rejection),
    /// The edit session does not exist or cannot be finished.
    #[error(transparent)]
    Session(SessionError),
    /// The change does not fit into log entries; nothing was appended.
    #[error(transparent)]
    TooLong(record::ChangeTooLong),
    /// A member has too little memory for the change, and a majority confirmed the leader; nothing was appended.
    #[error(transparent)]
    MemberTooSmall(record::MemberTooSmall),
    /// A member cannot read the change, and a majority confirmed the leader; nothing was appended.
    #[error(transparent)]
    OutdatedMembers(record::OutdatedMembers),
    /// The change was proposed and not answered: it may still take effect.
    #[error("leadership was lost while the change was in flight")]
    Unknown,
    /// The node is stopping, or its log has failed.
    #[error("the node is stopping")]
    Stopped,
}

/// Handle for submissions to the leader task.
#[derive(Clone, Debug)]
pub struct Proposer {
    queue: mpsc::Sender<Pending>,
    locks: HostLocks,
    budget: MemoryBudget,
}

/// Memory in KiB that further commands may hold, in the queue and in Raft.
///
/// Small and large commands have budgets of their own. A semaphore serves its waiters in order: behind an import that
/// waits for another one, a small write would miss its deadline.
#[derive(Clone, Debug)]
struct MemoryBudget {
    small: Arc<Semaphore>,
    large: Arc<Semaphore>,
}

/// A submission that the leader task has to answer.
#[derive(Debug)]
pub(super) struct Pending {
    pub(super) submission: Submission,
    pub(super) stage: Stage,
    /// A majority has confirmed the leader since the command arrived: an answer that changes nothing is valid.
    pub(super) confirmed: bool,
    answer: oneshot::Sender<Result<CommitOutcome, ProposeError>>,
    _memory: OwnedSemaphorePermit,
}

/// How far a submission has come; shared by its caller and the leader task.
#[derive(Clone, Debug)]
pub(super) struct Stage(Arc<Mutex<At>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum At {
    /// It waits for the leader's decision.
    Queued,
    /// It changes nothing, and the leader waits for the confirmation of a majority.
    Confirming,
    /// It was proposed at least once, or is about to end a session without changes: it may take effect.
    InRaft,
    /// The caller gave up and got an answer that nothing happened.
    GivenUp,
}

/// The most submissions that wait for a decision. Further ones wait for a place in the queue.
const QUEUE_MAX: usize = 1024;

/// The largest command that counts as small, 64 KiB: far more than one host record.
const SMALL_KIB: u32 = 64;

/// Memory for all small commands in the queue and in Raft: 8 MiB, in KiB, more than 1 KiB for each place.
const SMALL_BUDGET_KIB: u32 = 8 * 1024;

/// Memory for all large commands: 64 MiB, in KiB, enough for two of the largest imports. A larger command takes all of
/// it.
const LARGE_BUDGET_KIB: u32 = 64 * 1024;

/// How long before its deadline a caller gives up a change that was not proposed yet: the answer, that nothing
/// happened, still has to reach another node. At most a quarter of the remaining time.
const GIVE_UP_BEFORE: Duration = Duration::from_millis(250);

impl Proposer {
    /// Creates the handle and the queue that the leader task reads.
    pub(super) fn new() -> (Self, mpsc::Receiver<Pending>) {
        let (queue, arrivals) = mpsc::channel(QUEUE_MAX);
        let budget = MemoryBudget {
            small: Arc::new(Semaphore::new(SMALL_BUDGET_KIB as usize)),
            large: Arc::new(Semaphore::new(LARGE_BUDGET_KIB as usize)),
        };
        let locks = HostLocks::default();
        (
            Self {
                queue,
                locks,
                budget,
            },
            arrivals,
        )
    }

    /// Submits a command and waits for its outcome, until its deadline at most.
    ///
    /// # Errors
    /// [`ProposeError::Unknown`] also if the deadline passes, or the leader task ends, after the change was proposed.
    pub(crate) async fn propose(
        &self,
        submission: Submission,
    ) -> Result<CommitOutcome, ProposeError> {
        let deadline = submission.deadline;
        let left = deadline.saturating_duration_since(Instant::now());
        let give_up = deadline - GIVE_UP_BEFORE.min(left / 4);
        let stage = Stage::queued();
        let (answer, mut answered) = oneshot::channel();
        let handed_in = async {
            // The lock comes first: a change that waits for another one must not hold memory.
            let host_guard = match host(&submission.order) {
                Some(host) => Some(self.locks.lock(host).await),
                None => None,
            };
            let kib = kib(&submission.order);
            let memory = Arc::clone(self.budget.of(kib))
                .acquire_many_owned(kib)
                .await;
            let pending = Pending {
                submission,
                stage: stage.clone(),
                confirmed: false,
                answer,
                _memory: memory.map_err(|_| ProposeError::Stopped)?,
            };
            let sent = self.queue.send(pending).await;
            sent.map(|()| host_guard).map_err(|_| ProposeError::Stopped)
        };
        let _host_guard = match timeout_at(give_up, handed_in).await {
            Ok(handed_in) => handed_in?,
            Err(_) => return Err(ProposeError::Busy),
        };
        let answer = match timeout_at(give_up, &mut answered).await {
            Ok(answer) => answer.ok(),
            Err(_) => match stage.give_up() {
                At::Queued => return Err(ProposeError::Busy),
                At::Confirming => return Err(ProposeError::NotLeader),
                At::InRaft | At::GivenUp => match timeout_at(deadline, answered).await {
                    Ok(answer) => answer.ok(),
                    Err(_) => return Err(ProposeError::Unknown),
                },
            },
        };
        answer.unwrap_or_else(|| match stage.give_up() {
            At::InRaft => Err(ProposeError::Unknown),
            At::Queued | At::Confirming | At::GivenUp => Err(ProposeError::Stopped),
        })
    }
}

impl MemoryBudget {
    /// The budget for a command of this size.
    fn of(&self, kib: u32) -> &Arc<Semaphore> {
        match kib <= SMALL_KIB {
            true => &self.small,
            false => &self.large,
        }
    }
}

impl Pending {
    pub(super) fn reply(self, result: Result<CommitOutcome, ProposeError>) {
        let Self {
            submission, answer, ..
        } = self;
        // The caller of a long command frees it on a thread, and must be its last owner.
        drop(submission);
        // The caller may have gone; the change is valid all the same.
        let _unread = answer.send(result);
    }
}

impl Stage {
    fn queued() -> Self {
        Self(Arc::new(Mutex::new(At::Queued)))
    }

    /// Notes that the leader waits for a majority. A change that was ever proposed stays `InRaft`.
    pub(super) fn confirming(&self) {
        let mut at = self.at();
        if *at == At::Queued {
            *at = At::Confirming;
        }
    }

    /// Notes that the submission may take effect from now on; returns false if its caller gave up.
    pub(super) fn take_effect(&self) -> bool {
        let mut at = self.at();
        let wanted = *at != At::GivenUp;
        if wanted {
            *at = At::InRaft;
        }
        wanted
    }

    /// Gives up a submission that was not proposed, and returns how far it had come.
    fn give_up(&self) -> At {
        let mut at = self.at();
        let was = *at;
        if was != At::InRaft {
            *at = At::GivenUp;
        }
        was
    }

    fn at(&self) -> MutexGuard<'_, At> {
        self.0.lock()
    }
}

/// The one host that `order` changes, if that is known before the decision.
fn host(order: &WriteOperation) -> Option<HostId> {
    match order {
        WriteOperation::Command(command) => match **command {
            Command::UpdateHost { id, .. }
            | Command::DeleteHost { id, .. }
            | Command::Record(
                hosts::RecordCommand::Update { id, .. } | hosts::RecordCommand::Delete { id, .. },
            ) => Some(id),
            _ => None,
        },
        WriteOperation::FinishEdit { .. } => None,
    }
}

/// The memory that `order` holds, in KiB, rounded up; at least 1.
fn kib(order: &WriteOperation) -> u32 {
    let bytes = match order {
        WriteOperation::Command(command) => match &**command {
            // The size is known only after the decision.
            Command::RollBack { .. } => raft_store::limits::CHANGE_BYTES_MAX,
            Command::Undo { .. } => hosts::limits::HISTORY_CHANGE_BYTES_MAX,
            Command::ImportHosts { mode, .. } if mode.is_exact() => {
                raft_store::limits::CHANGE_BYTES_MAX
            }
            Command::IfUnchanged { import, .. } | Command::Moving(import) => {
                return kib(&WriteOperation::Command(Arc::clone(import)));
            }
            command => command.bytes(),
        },
        // The session holds its changes already, and there is only one session.
        WriteOperation::FinishEdit { .. } => 0,
    };
    let kib = u32::try_from(bytes / 1024).unwrap_or(u32::MAX);
    kib.saturating_add(1).min(LARGE_BUDGET_KIB)
}

#[cfg(test)]
mod tests;
