//! Access to the leader's edit sessions.
//!
//! Each call runs as a closure on the leader task, one after the other. No call waits for the log: sessions are not
//! stored in it. A long command is staged on a copy of the session, which replaces the session if that has not changed
//! meanwhile.

use super::{Leadership, ProposeError, is_long};
use hosts::{
    Actor, Answer, Command, EditToken, Projection, RequestId, Revision, Session, SessionError,
    SessionId, SessionState, Stamp, Timestamp,
};
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use raft_store::failpoint;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout_at};

/// Handle for the edit sessions of this node, while it leads.
#[derive(Clone, Debug)]
pub struct EditSessions {
    calls: mpsc::Sender<SessionCall>,
    work: Work,
}

/// A closure that runs on the leader task. It gets the leadership, if there is one.
pub(super) type SessionCall = Box<dyn FnOnce(Option<&mut Leadership>) + Send>;

/// The most calls that wait for the leader task. Further callers wait for a place.
const SESSION_CALLS_MAX: usize = 1024;

impl EditSessions {
    /// Creates the handle and the queue that the leader task reads.
    pub(super) fn new(work: Work) -> (Self, mpsc::Receiver<SessionCall>) {
        let (calls, arrivals) = mpsc::channel(SESSION_CALLS_MAX);
        (Self { calls, work }, arrivals)
    }

    /// Opens a session on `hosts`. Returns its token and base revision, which is an earlier one for a retry.
    ///
    /// # Errors
    /// [`ProposeError::Session`] if a session is open already; this node does not lead, or is too busy.
    pub async fn start(
        &self,
        hosts: Arc<Projection>,
        by: Actor,
        request: RequestId,
        at: Timestamp,
        secret: u128,
        deadline: Instant,
    ) -> Result<(EditToken, Revision), ProposeError> {
        let start = move |led: &mut Leadership| {
            let now = led.now();
            let token = led.sessions.start(&hosts, &by, &request, at, secret, now)?;
            tracing::info!(session = %token.session, %by, "edit session open");
            Ok((token, led.sessions.session(&token, &by, now)?.base()))
        };
        self.call(deadline, start).await
    }

    /// Stages a change of hosts.
    ///
    /// # Errors
    /// Those of the command outside of sessions; there is no such session; this node does not lead, or is too busy.
    pub async fn stage(
        &self,
        token: EditToken,
        by: Actor,
        command: Arc<Command>,
        stamp: Stamp,
        deadline: Instant,
    ) -> Result<Answer, ProposeError> {
        failpoint::SESSION_STAGE.reach();
        if !is_long(&command) {
            let stage =
                move |led: &mut Leadership| led.session(&token, &by)?.stage(&command, stamp);
            return self.call(deadline, stage).await;
        }
        loop {
            let mut session = self.session(token, by.clone(), deadline).await?;
            let before = session.staged();
            let (command, stamp) = (Arc::clone(&command), stamp.clone());
            let staged = run_blocking(self.work, move || {
                let answer = session.stage(&command, stamp);
                (session, answer)
            });
            let (session, answer) = staged.await.map_err(|_| ProposeError::Stopped)?;
            let answer = answer?;
            let by = by.clone();
            let replace = move |led: &mut Leadership| {
                let current = led.session(&token, &by)?;
                let same = current.staged() == before;
                if same {
                    *current = session;
                }
                Ok(same)
            };
            if self.call(deadline, replace).await? {
                return Ok(answer);
            }
        }
    }

    /// Returns a copy of the session to its owner and restarts its idle timeout.
    ///
    /// # Errors
    /// There is no such session; this node does not lead, or is too busy.
    pub async fn session(
        &self,
        token: EditToken,
        by: Actor,
        deadline: Instant,
    ) -> Result<Session, ProposeError> {
        let copy = move |led: &mut Leadership| led.session(&token, &by).cloned();
        self.call(deadline, copy).await
    }

    /// Returns the public state of the session to its owner and restarts its idle timeout.
    ///
    /// # Errors
    /// As [`EditSessions::session`].
    pub async fn state(
        &self,
        token: EditToken,
        by: Actor,
        deadline: Instant,
    ) -> Result<SessionState, ProposeError> {
        let state = move |led: &mut Leadership| {
            led.session(&token, &by)?;
            let id = token.session;
            let open = led.sessions.open(led.now());
            open.ok_or(SessionError::Unknown { id })
        };
        self.call(deadline, state).await
    }

    /// Ends a session and drops its staged changes.
    ///
    /// # Errors
    /// As [`EditSessions::session`].
    pub async fn cancel(
        &self,
        token: EditToken,
        by: Actor,
        deadline: Instant,
    ) -> Result<(), ProposeError> {
        let cancel = move |led: &mut Leadership| {
            let now = led.now();
            led.sessions.cancel(&token, &by, now)
        };
        self.call(deadline, cancel).await
    }

    /// Ends any user's session.
    ///
    /// # Errors
    /// As [`EditSessions::session`].
    pub async fn break_off(
        &self,
        id: SessionId,
        by: Actor,
        deadline: Instant,
    ) -> Result<(), ProposeError> {
        let break_off = move |led: &mut Leadership| {
            let now = led.now();
            led.sessions.break_off(id, &by, now)?;
            tracing::info!(session = %id, %by, "edit session ended without its token");
            Ok(())
        };
        self.call(deadline, break_off).await
    }

    /// Returns the public state of the open session.
    ///
    /// # Errors
    /// This node does not lead, or is too busy.
    pub async fn open(&self, deadline: Instant) -> Result<Option<SessionState>, ProposeError> {
        let open = |led: &mut Leadership| {
            led.expire();
            Ok(led.sessions.open(led.now()))
        };
        self.call(deadline, open).await
    }

    /// Whether leadership can move now: a transfer would end an open edit session. It would also fail while an import is
    /// on its way to the successor, and until that has all of it, there would be no leader.
    ///
    /// # Errors
    /// This node does not lead, or is too busy.
    pub async fn permit_transfer(&self, deadline: Instant) -> Result<bool, ProposeError> {
        let permit = |led: &mut Leadership| {
            led.expire();
            let has_session = led.sessions.open(led.now()).is_some();
            Ok(!has_session && !led.has_long_change())
        };
        self.call(deadline, permit).await
    }

    /// Runs `action` on the leader task. After [`ProposeError::Busy`] it never runs: a call that has not begun by its
    /// deadline is dropped.
    async fn call<T: Send + 'static>(
        &self,
        deadline: Instant,
        action: impl FnOnce(&mut Leadership) -> Result<T, SessionError> + Send + 'static,
    ) -> Result<T, ProposeError> {
        let (answer, mut answered) = oneshot::channel();
        // Set by whichever comes first: the leader task that begins, or the caller that gives up.
        let settled = Arc::new(AtomicBool::new(false));
        let begins = Arc::clone(&settled);
        let call = move |leadership: Option<&mut Leadership>| {
            if begins.swap(true, Ordering::Relaxed) {
                return;
            }
            let done = leadership
                .ok_or(ProposeError::NotLeader)
                .and_then(|leadership| action(leadership).map_err(ProposeError::from));
            // The caller may have gone.
            let _unread = answer.send(done);
        };
        let called = async {
            let sent = self.calls.send(Box::new(call)).await;
            sent.map_err(|_| ProposeError::Stopped)?;
            (&mut answered).await.map_err(|_| ProposeError::Stopped)?
        };
        let called = timeout_at(deadline, called).await;
        match called {
            Ok(done) => done,
            Err(_) if !settled.swap(true, Ordering::Relaxed) => Err(ProposeError::Busy),
            // The leader task has begun: wait for its answer.
            Err(_) => answered.await.map_err(|_| ProposeError::Stopped)?,
        }
    }
}

impl From<SessionError> for ProposeError {
    fn from(error: SessionError) -> Self {
        match error {
            SessionError::Rejected(rejection) => Self::Rejected(rejection),
            error => Self::Session(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn leadership() -> Leadership {
        Leadership {
            term: 7,
            sessions: hosts::Sessions::new(7, Duration::from_secs(60)),
            began: Instant::now(),
            seeds: hosts::IdSeeds::default(),
            finishing: false,
            last_stamp: Timestamp::default(),
            long_changes: Arc::default(),
        }
    }

    /// Opens a session, unless the leader task begins later than `deadline`.
    async fn start(edits: &EditSessions, deadline: Instant) -> Result<EditToken, ProposeError> {
        let by: Actor = "editor:alice".parse().unwrap();
        let request = RequestId::parse("one").unwrap();
        let (hosts, at) = (Arc::new(Projection::new()), Timestamp::from_millis(0));
        Ok(edits.start(hosts, by, request, at, 1, deadline).await?.0)
    }

    /// Returns the answer to `asked`, which `leadership` gives.
    async fn answered<T>(
        asked: impl Future<Output = T>,
        calls: &mut mpsc::Receiver<SessionCall>,
        leadership: &mut Leadership,
    ) -> T {
        let run = async {
            let call = calls.recv().await.expect("a call that waits");
            call(Some(leadership));
        };
        tokio::join!(asked, run).0
    }

    #[tokio::test]
    async fn leadership_moves_only_without_an_edit_session_and_an_import() {
        let (edits, mut calls) = EditSessions::new(Work::Inline);
        let (mut leadership, deadline) = (leadership(), Instant::now() + Duration::from_secs(60));
        let import = Arc::clone(&leadership.long_changes);
        let asked = edits.permit_transfer(deadline);
        assert!(!answered(asked, &mut calls, &mut leadership).await.unwrap());

        drop(import);
        let asked = edits.permit_transfer(deadline);
        assert!(answered(asked, &mut calls, &mut leadership).await.unwrap());

        let started = start(&edits, deadline);
        answered(started, &mut calls, &mut leadership)
            .await
            .unwrap();
        let asked = edits.permit_transfer(deadline);
        assert!(!answered(asked, &mut calls, &mut leadership).await.unwrap());
    }

    #[tokio::test]
    async fn a_call_that_was_answered_as_busy_does_not_run_later() {
        let (edits, mut calls) = EditSessions::new(Work::Inline);
        let mut leadership = leadership();
        let late = start(&edits, Instant::now());
        assert!(matches!(late.await, Err(ProposeError::Busy)));
        let call = calls.recv().await.expect("a call that waits");
        call(Some(&mut leadership));
        assert_eq!(leadership.sessions.open(Duration::ZERO), None);
    }
}
