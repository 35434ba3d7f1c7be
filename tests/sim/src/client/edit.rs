//! Edit sessions: a client stages some changes, reads the result, and then commits or cancels the session or lets it
//! expire.

use super::{Client, GRACE};
use crate::clock;
use crate::trace::note;
use hosts::EditToken;
use oracle::{CallKind, EditSession, ReadTarget, Response};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};
use tonic::Status;

impl Client {
    /// Runs one session, if no other client has one open.
    pub(super) async fn edit(&mut self) {
        let Some((token, base)) = self.open().await else {
            return;
        };
        self.editing = Some(token);
        let edit = EditSession {
            session: token.session,
            base,
            opened: clock::now() * 1_000_000,
            staged: BTreeMap::new(),
            shown: None,
        };
        if let Some(edit) = self.stage(edit).await {
            let (request, since) = (self.request(), edit.base);
            let edit = Arc::new(edit);
            let finish = CallKind::FinishEdit { request, edit };
            if self.send_until_known(finish.clone(), None).await && self.rng.percent(30) {
                // The client repeats the request although it was answered.
                self.send_until_known(finish, Some(since)).await;
            }
        }
        self.editing = None;
    }

    async fn open(&mut self) -> Option<(EditToken, u64)> {
        let id = self.request();
        let (node, attempt) = (self.random_node(), self.attempt(1000, None));
        let mut client = self.connection(node);
        let started = timeout(attempt.timeout + GRACE, client.start_edit(&id, attempt)).await;
        let started = started.unwrap_or_else(|_| Err(Status::unknown("no answer")));
        let session = started.as_ref().map(|(token, _)| token.session);
        let session = session.map_err(Status::message);
        note!(
            "client {} n{} opens a session: {session:?}",
            self.number,
            node + 1
        );
        started.ok()
    }

    /// Stages some changes and reads the result. Returns `None` if the session must not be committed.
    async fn stage(&mut self, mut edit: EditSession) -> Option<EditSession> {
        for _ in 0..self.rng.within(1, 6) {
            sleep(Duration::from_millis(self.rng.within(1, 200))).await;
            let call = self.change_by_id();
            let node = self.random_node();
            let result = self.send(&call, node, 2000, None).await;
            note!(
                "client {} n{} stages {call:?}: {:?}",
                self.number,
                node + 1,
                result.response
            );
            if !edit.note(&call, result.response) {
                return self.cancel().await;
            }
        }
        match self.rng.draw() % 10 {
            0 => return self.cancel().await,
            // The session is left open and expires.
            1 => return None,
            _ => {}
        }
        let all = CallKind::Read {
            what: ReadTarget::All,
            linearizable: true,
        };
        let node = self.random_node();
        let result = self.send(&all, node, 2000, None).await;
        if let Response::Read { hosts, .. } = result.response {
            edit.shown = Some(hosts);
        }
        Some(edit)
    }

    /// Cancels the session.
    async fn cancel<T>(&mut self) -> Option<T> {
        let node = self.random_node();
        let mut client = self.connection(node);
        let attempt = self.attempt(1000, None);
        let cancelled = timeout(attempt.timeout + GRACE, client.cancel_edit(attempt)).await;
        note!(
            "client {} cancels its session: {}",
            self.number,
            cancelled.is_ok()
        );
        None
    }
}
