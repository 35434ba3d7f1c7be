//! Repeats the test of [`crate::lan`], and reports its result. A failure must occur twice in a row.
//!
//! Resolvers log each query, so tests are rare. A restart of the resolver, or a new address, makes one due at once.

use super::{Machine, ResolverCheck};
use crate::lan::{DEVICE_PORT, LanProbe, interface_addresses};
use diagnosis::wire::lan_to_wire;
use findings::connection::ResolverKind;
use findings::faults::lan::LanFailure;
use hosts::{Data, Hostname};
use monitoring::resolver::ResolverState;
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, timeout};

impl ResolverCheck {
    /// Returns only if there is nothing to test, or a thread panics.
    pub(super) async fn watch_lan(&self, machine: &Machine) -> Result<(), JoinError> {
        let mut state = self.state.subscribe();
        let resolver = state.borrow().address;
        let is_unbound = self
            .comparer
            .connection
            .kind
            .is_some_and(ResolverKind::has_unbound)
            || self.comparer.lacks_local_data;
        // The check itself asks any other resolver outside of loopback where devices do. A resolver at another port is the
        // upstream of another one, and the status names it with that port.
        if machine.is_on_loopback
            || resolver.port() != DEVICE_PORT
            || !(resolver.ip().is_loopback() || is_unbound)
        {
            return Ok(());
        }

        let mut probe = LanProbe {
            network: &*self.comparer.network,
            resolver,
            is_unbound,
            host: None,
            preferred: machine.address,
        };
        let mut previous = None;
        let mut reported = None;
        let mut last_change = Instant::now();
        loop {
            let before = milestones(&state.borrow());
            let listeners_before = run_blocking(self.comparer.work, listeners).await?;
            probe.host = self.answered_host().await?;
            let outcome = probe.run(reported).await;
            let is_repeated = outcome == previous;
            if !is_repeated {
                last_change = Instant::now();
            }

            if let Some((address, failure)) = &outcome
                && (failure.is_none() || is_repeated)
            {
                reported = *failure;
                let lan = lan_to_wire(address, *failure, is_unbound);
                self.state.send_modify(|state| state.lan = Some(lan));
            }
            let pause = match &outcome {
                Some((_, None)) => IDLE,
                // These queries reach no resolver, so they fill no log.
                Some((_, Some(LanFailure::Closed))) => RETRY,
                _ if last_change.elapsed() < REPAIR_TIME => RETRY,
                _ => IDLE,
            };
            previous = outcome;

            sleep(PAUSE_MIN).await;
            let due = Instant::now() + pause;
            while Instant::now() < due {
                let progress = state.wait_for(|now| milestones(now) != before);
                let has_progress = timeout(RETRY, progress).await.is_ok();
                if has_progress
                    || run_blocking(self.comparer.work, listeners).await? != listeners_before
                {
                    break;
                }
            }
        }
    }

    /// The host that the resolver has answered last, with its present addresses, unless it was deleted.
    async fn answered_host(&self) -> Result<Option<(Hostname, Vec<Data>)>, JoinError> {
        let name = self.state.borrow().answered_host.clone();
        let written = self.written.borrow().clone();
        let (Some(name), Some(written)) = (name, written) else {
            return Ok(None);
        };
        let followed = self.followed_hosts();
        let find = move || {
            let published = written.names.rows().map(|row| &row.fields);
            let hosts = published.filter(|row| !row.is_record()).chain(&followed);
            let named = hosts.filter(|row| row.names().any(|other| *other == name));
            let addresses = Vec::from_iter(named.map(|row| row.data.clone()));
            (!addresses.is_empty()).then_some((name, addresses))
        };
        run_blocking(self.comparer.work, find).await
    }
}

/// The results of the resolver check whose change makes a test due: the first round, the first host, a fault or its end.
fn milestones(state: &ResolverState) -> [bool; 3] {
    [
        state.answered.is_some(),
        state.answered_host.is_some(),
        state.wrong.is_empty(),
    ]
}

/// The addresses of the machine, and the inodes of its UDP sockets at port 53 (`proc_net(5)`). Only a change has a meaning.
fn listeners() -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for address in interface_addresses() {
        found.insert(address.ip.to_string());
    }
    let port = format!(":{DEVICE_PORT:04X}");
    for table in ["/proc/self/net/udp", "/proc/self/net/udp6"] {
        // Without that table, as on a machine without IPv6, only the timer makes a test due.
        let sockets = fs::read_to_string(table).unwrap_or_default();
        for line in sockets.lines() {
            let column = |index| line.split_whitespace().nth(index);
            if column(1).is_some_and(|local| local.ends_with(&port)) {
                found.extend(column(9).map(str::to_owned));
            }
        }
    }
    found
}

/// The pause between two tests at rest: 180 queries a day.
const IDLE: Duration = Duration::from_mins(8);

/// The pause after a failed test, and between two looks at the sockets.
const RETRY: Duration = Duration::from_secs(3);

/// How long a new failure is tested at that rate, because a user may be correcting it.
const REPAIR_TIME: Duration = Duration::from_mins(5);

/// The least time between two tests.
const PAUSE_MIN: Duration = Duration::from_millis(100);
