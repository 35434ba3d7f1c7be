//! Asks a router for `router add`, which counts only answers from after its start.

use super::ask::{NoAnswer, ask, ask_over_tcp};
use super::compare::Comparer;
use dns::compare::{Compared, NAMES_MAX};
use futures::{StreamExt as _, stream};
use hosts::{Names, RecordName, sort};
use raft_store::blocking::run_blocking;
use std::convert::identity;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, timeout};

/// The hosts that a router answers otherwise than the cluster, as from entries of its own.
#[derive(Debug)]
pub struct Conflicts {
    /// At most [`NAMES_MAX`].
    pub names: Vec<Compared>,
    /// The names of hosts that were not compared, because of a limit.
    pub skipped: usize,
}

/// Time for a running attempt of the check, and for the new one.
const ATTEMPT_TIME: Duration = Duration::from_secs(7);

/// Time for the queries for the hosts, and again for finding the causes.
const STEP_TIME: Duration = Duration::from_secs(3);

/// Pause before a query is repeated that has found the port closed.
const RESTART_PAUSE: Duration = Duration::from_millis(200);

/// A forwarder passes the queries on, and Pi-hole refuses a client after 1,000 in a minute.
const HOSTS_MAX: usize = 500;

/// The queries that are open at a time.
const OPEN_MAX: usize = 4;

impl Comparer {
    /// Has the check ask the router now. If it is right, compares the addresses of the hosts that it gets; if not,
    /// returns what it does, as the end of a sentence.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn examine(&self) -> Result<Result<Conflicts, String>, JoinError> {
        let (began, mut attempts) = (Instant::now(), self.queries.attempt.subscribe());
        self.queries.again.notify_one();
        let is_new = |last: &Option<(Instant, _)>| last.as_ref().is_some_and(|it| it.0 >= began);
        let wrong = async { attempts.wait_for(is_new).await.ok()?.clone() };
        match timeout(ATTEMPT_TIME, wrong).await {
            Ok(Some((_, None))) => self.conflicts().await.map(Ok),
            Ok(Some((_, Some(wrong)))) => Ok(Err(wrong)),
            _ => Ok(Err("has not answered yet".to_owned())),
        }
    }

    pub(super) async fn conflicts(&self) -> Result<Conflicts, JoinError> {
        let (applied, own) = (
            Arc::clone(&self.applied.borrow()),
            self.own.borrow().clone(),
        );
        let (site, scope) = (self.site.clone(), self.scope());
        let entries = self.entries.borrow().clone();
        let hosts = move || {
            let served = applied.projection.served(&own);
            let names = Names::of(&served.for_resolver(site.as_ref(), &entries));
            let rows = names.rows().filter(|row| !row.is_record());
            let all = rows.flat_map(|row| row.names().map(|name| (name, row.data.kind())));
            let all = all.filter(|(name, _)| scope.has(name, true));
            let all = sort::map(all);
            let first = all.iter().take(HOSTS_MAX).map(|(&name, &kind)| {
                let name = RecordName::from(name.clone());
                let mut data = names.data(&name);
                data.retain(|it| it.kind() == kind);
                (name, kind, data)
            });
            (Vec::from_iter(first), all.len())
        };
        let (hosts, mut skipped) = run_blocking(self.work, hosts).await?;
        let address = self.router.as_ref().expect("it is a router").address;
        let answers = stream::iter(hosts).map(|(name, kind, data)| async move {
            // The first records follow the hosts, and dnsmasq restarts for them. `STEP_TIME` ends the wait.
            let answer = loop {
                // A forwarder may be an AdGuard Home, whose limit for UDP is also that of the devices.
                if self.forwards()
                    && let Some(answer) =
                        ask_over_tcp(&*self.network, address, &name.hostname, kind, identity).await
                {
                    break Ok(answer);
                }
                match ask(&*self.network, address, &name.hostname, kind).await {
                    Err(NoAnswer::Connect(_)) => sleep(RESTART_PAUSE).await,
                    answer => break answer,
                }
            };
            answer.ok().map(|it| (it.data != data).then_some(name))
        });
        let answers = answers.buffered(OPEN_MAX).take_until(sleep(STEP_TIME));
        let answers = Vec::from_iter(answers.collect::<Vec<_>>().await.into_iter().flatten());
        skipped -= answers.len();
        let mut differing = Vec::from_iter(answers.into_iter().flatten());
        skipped += differing.len().saturating_sub(NAMES_MAX);
        differing.truncate(NAMES_MAX);
        // The status shows them until they are equal.
        self.queries
            .wanted
            .send_modify(|it| it.add(differing.clone()));
        // A lease can explain a further address.
        let count = differing.len();
        let last_turn = Some(Instant::now() + STEP_TIME);
        let mut names = self.compare(differing, Duration::ZERO, last_turn).await?;
        skipped += count - names.len();
        names.retain(|it| it.exists() && it.cause.is_some_and(|cause| !cause.lacks_way()));
        Ok(Conflicts { names, skipped })
    }
}
