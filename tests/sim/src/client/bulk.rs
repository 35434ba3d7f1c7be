//! Bulk additions: many hosts in one call, each recorded as its own operation.

use super::{Client, GRACE};
use crate::clock;
use crate::trace::note;
use hosts::HostFields;
use oracle::{CallKind, CallResult, Operation};
use std::time::Duration;
use tokio::time::{sleep, timeout};

impl Client {
    /// Adds some hosts in one call. The call is repeated with the same id while the result of any row is unknown, at
    /// most three times.
    pub(super) async fn bulk(&mut self) {
        let id = self.request();
        let rows = (0..self.rng.within(1, 10)).map(|_| self.host());
        let rows: Vec<HostFields> = rows.collect();
        let newest = self.shared.newest.get();
        let mut since = None;
        for _ in 0..3 {
            let results = self.send_bulk(&id, &rows, since).await;
            let Some(unknown) = results.iter().find_map(|result| result.since) else {
                return;
            };
            since = since.or(Some(unknown.max(newest)));
            sleep(Duration::from_millis(self.rng.within(1, 300))).await;
        }
    }

    /// Makes one call and records its rows.
    async fn send_bulk(
        &mut self,
        id: &str,
        rows: &[HostFields],
        since: Option<u64>,
    ) -> Vec<CallResult> {
        let number = self.random_node();
        let timeout_ms = self.rng.pick(&[300, 1000, 5000]);
        let attempt = self.attempt(timeout_ms, since);
        let mut node = self.connection(number);
        let called = clock::now();
        let mut results = Vec::new();
        let call = node.bulk_add(id, rows, attempt, |row| results.push((row, clock::now())));
        // The error of the call applies to each row without an answer.
        let rest = match timeout(attempt.timeout + GRACE, call).await {
            Ok(Err(status)) => CallResult::from(&status),
            Ok(Ok(())) | Err(_) => CallResult::nothing(),
        };
        let returned = clock::now();
        note!(
            "client {} {} n{} {called}: bulk {id} {} of {} rows answered",
            self.number,
            returned - called,
            number + 1,
            results.len(),
            rows.len(),
        );
        results.resize(rows.len(), (rest, returned));
        let mut history = self.shared.history.borrow_mut();
        for ((row, host), (result, returned)) in (1..).zip(rows).zip(&results) {
            history.operations.push(Operation {
                client: self.number,
                called: called * 1_000_000,
                returned: returned * 1_000_000,
                call_kind: CallKind::Add {
                    request: format!("{id}/{row}"),
                    host: host.clone(),
                },
                response: result.response.clone(),
            });
        }
        results.into_iter().map(|(result, _)| result).collect()
    }
}
