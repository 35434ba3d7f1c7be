//! Corrects a clock that shows a time after the end of this node's certificate.
//!
//! Either the certificate has really ended, or the clock is far ahead. Only other nodes can tell: if they accept the
//! certificate, it is still valid, and their answer has the time. The correction applies to certificates only. Changes
//! are never stamped with it: `peer_monitor` compares clocks for that.

use cluster::connect::{Dialer, Timing};
use cluster::network::Network;
use cluster::peers::Peers;
use hosts::Timestamp;
use identity::TlsFiles;
use identity::clock::Clock;
use identity::renewal::RENEWED_WITH;
use identity::tls::Tls;
use identity::uri_name::Peer;
use node_config::config::InitialMember;
use parking_lot::Mutex;
use proto::concurrent::join_all;
use raft_store::raft::Member;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The machine's clock, less its error once other nodes have reported the time.
#[derive(Debug)]
pub(super) struct CorrectedClock {
    clock: Arc<dyn Clock>,
    correction: Mutex<Option<Correction>>,
}

#[derive(Clone, Copy, Debug)]
struct Correction {
    /// What the clock showed when it was corrected. An earlier time means that it was set since.
    since: Timestamp,
    /// How far it was ahead.
    ahead_ms: u64,
}

/// The nodes that can tell the time, and renew a certificate.
#[derive(Debug)]
pub(super) struct OtherNodes {
    pub(super) own: Peer,
    pub(super) files: TlsFiles,
    /// The last known members. At the start of the node they are those of its configuration.
    pub(super) members: Vec<InitialMember>,
    pub(super) network: Arc<dyn Network>,
}

/// Timeout of the request for the time.
const ANSWER_TIME: Duration = Duration::from_secs(1);

impl CorrectedClock {
    pub(super) fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            clock,
            correction: Mutex::new(None),
        }
    }

    /// Asks `others` for the time after this node's certificate has ended at `not_after` by this clock. Returns whether
    /// the clock is corrected now.
    pub(super) async fn correct_with(&self, others: &OtherNodes, not_after: Timestamp) -> bool {
        let shown = self.clock.now();
        let Some(time) = others.time(self.clock.earliest(), not_after).await else {
            return false;
        };
        tracing::warn!(
            clock = %shown,
            %time,
            "this machine's clock is wrong: certificates are checked against the time of another node"
        );
        self.set(shown, time);
        true
    }

    fn set(&self, shown: Timestamp, time: Timestamp) {
        let mut correction = self.correction.lock();
        *correction = Some(Correction {
            since: shown,
            ahead_ms: shown.as_millis().saturating_sub(time.as_millis()),
        });
    }
}

impl Clock for CorrectedClock {
    fn now(&self) -> Timestamp {
        let shown = self.clock.now();
        let mut correction = self.correction.lock();
        *correction = correction.filter(|correction| shown >= correction.since);
        let ahead_ms = correction.map_or(0, |correction| correction.ahead_ms);
        Timestamp::from_millis(shown.as_millis() - ahead_ms)
    }

    fn earliest(&self) -> Timestamp {
        self.clock.earliest()
    }

    fn seed(&self) -> u128 {
        self.clock.seed()
    }
}

impl OtherNodes {
    /// Replaces the known members.
    pub(super) fn set_members(&mut self, members: BTreeMap<u64, Member>) {
        let members = members.into_iter();
        let members =
            members.map(|(id, Member { name, address })| InitialMember { id, name, address });
        self.members = members.collect();
    }

    /// Connections with these certificates, apart from those that the running node uses.
    pub(super) fn connect(&self, tls: watch::Receiver<Arc<Tls>>) -> Peers {
        let dialer = Dialer {
            network: Arc::clone(&self.network),
            tls,
            timing: Timing::default(),
        };
        Peers::new(self.own, None, dialer, &self.members)
    }

    /// The latest time between `earliest` and `latest` that a node answers with; `None` if there is none.
    async fn time(&self, earliest: Timestamp, latest: Timestamp) -> Option<Timestamp> {
        // A time at which the certificates of all nodes are valid: they are renewed when they have this time left.
        let before = u64::try_from(RENEWED_WITH.as_millis()).unwrap_or(u64::MAX);
        let then = Timestamp::from_millis(latest.as_millis().saturating_sub(before));
        let stopped = Arc::new(StoppedClock(then));
        // The error of invalid files is reported where they are read for use.
        let tls = Tls::load(&self.files, stopped).ok()?;
        tls.check_identity(&self.files, self.own).ok()?;
        let peers = self.connect(watch::channel(Arc::new(tls)).1);
        let deadline = Instant::now() + ANSWER_TIME;
        let requests = peers.members().into_keys();
        let answers = join_all(requests.map(|id| peers.status(id, deadline))).await;
        let answers = answers.into_iter().flatten();
        let times = answers.map(|status| Timestamp::from_millis(status.clock_ms));
        times
            .filter(|time| (earliest..=latest).contains(time))
            .max()
    }
}

/// A clock that always shows the same time.
#[derive(Debug)]
struct StoppedClock(Timestamp);

impl Clock for StoppedClock {
    fn now(&self) -> Timestamp {
        self.0
    }

    fn seed(&self) -> u128 {
        0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    #[derive(Debug, Default)]
    struct Settable(AtomicU64);

    impl Clock for Settable {
        fn now(&self) -> Timestamp {
            Timestamp::from_millis(self.0.load(Ordering::Relaxed))
        }

        fn seed(&self) -> u128 {
            0
        }
    }

    #[test]
    fn a_correction_applies_until_the_clock_is_set() {
        let inner = Arc::new(Settable::default());
        let clock = CorrectedClock::new(Arc::clone(&inner) as Arc<dyn Clock>);
        let shows = |millis| {
            inner.0.store(millis, Ordering::Relaxed);
            clock.now().as_millis()
        };
        assert_eq!(shows(9000), 9000);
        clock.set(Timestamp::from_millis(9000), Timestamp::from_millis(1000));
        assert_eq!([9000, 9500].map(shows), [1000, 1500]);
        assert_eq!(shows(1600), 1600, "it was set");
        assert_eq!(shows(9000), 9000, "this is another error");
    }
}
