//! The time that certificates are checked against.
//!
//! A machine without a clock battery shows 1970 after a power cut, when no certificate would be valid yet. Below a
//! floor, which is certainly in the past, the clock is therefore replaced by that floor (ADR 28).

use std::sync::Arc;
use std::time::Duration;

use hosts::Timestamp;
use rustls::time_provider::TimeProvider;
use rustls_pki_types::UnixTime;

use crate::clock::Clock;
use crate::x509::Certificate;

/// A clock that is never below the floor: the earliest time of the machine's clock, or the start of the CA, whichever
/// is later.
#[derive(Debug)]
pub struct TlsTime {
    clock: Arc<dyn Clock>,
    floor: Timestamp,
}

impl TlsTime {
    /// `chain` is our certificate with its intermediate certificates, `cas` are the CAs of the CA file.
    pub fn new(clock: Arc<dyn Clock>, chain: &[Certificate], cas: &[Certificate]) -> Self {
        let issuer = chain.last().map(|last| &last.issuer);
        let signers = cas.iter().filter(|ca| Some(&ca.subject) == issuer);
        // Several CAs can have the name of the issuer; the earliest start is in the past in any case.
        let begins = signers.map(|ca| ca.not_before).min().unwrap_or_default();
        let floor = clock.earliest().max(begins);
        Self { clock, floor }
    }

    /// The current time.
    pub fn now(&self) -> Timestamp {
        self.clock.now().max(self.floor)
    }

    /// The clock if it is set, although the CA may begin later; else the floor or `known`, whichever is later.
    pub fn time_of_day(&self, known: Timestamp) -> Timestamp {
        let shown = Some(self.clock.now()).filter(|shown| *shown >= self.clock.earliest());
        shown.unwrap_or(self.floor.max(known))
    }
}

impl TimeProvider for TlsTime {
    fn current_time(&self) -> Option<UnixTime> {
        Some(unix_time(self.now()))
    }
}

pub(super) fn unix_time(at: Timestamp) -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_millis(at.as_millis()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A clock that shows `now` and was built at `earliest`.
    #[derive(Debug)]
    struct Shows {
        now: u64,
        earliest: u64,
    }

    impl Clock for Shows {
        fn now(&self) -> Timestamp {
            Timestamp::from_millis(self.now)
        }

        fn earliest(&self) -> Timestamp {
            Timestamp::from_millis(self.earliest)
        }

        fn seed(&self) -> u128 {
            0
        }
    }

    fn certificate(subject: &str, issuer: &str, not_before: u64) -> Certificate {
        Certificate {
            not_before: Timestamp::from_millis(not_before),
            not_after: Timestamp::from_millis(u64::MAX),
            uris: Vec::new(),
            addresses: Vec::new(),
            public_key: Vec::new(),
            is_renewable: false,
            forbids_intermediates: false,
            subject: subject.into(),
            issuer: issuer.into(),
        }
    }

    /// The time of a node whose CA begins at `ca_begins`.
    fn time(now: u64, earliest: u64, ca_begins: u64) -> u64 {
        let chain = [certificate("node", "ours", 90)];
        let cas = [
            certificate("other", "other", 80),
            certificate("ours", "ours", ca_begins),
        ];
        let time = TlsTime::new(Arc::new(Shows { now, earliest }), &chain, &cas);
        time.now().as_millis()
    }

    #[test]
    fn a_clock_below_the_floor_is_replaced_by_it() {
        assert_eq!(time(0, 20, 10), 20, "the release is later than the CA");
        assert_eq!(time(0, 20, 30), 30, "the CA is later than the release");
        assert_eq!(time(31, 20, 30), 31, "the clock is set");
        assert_eq!(time(1000, 20, 30), 1000);
    }

    #[test]
    fn the_time_of_day_is_a_set_clock_although_the_ca_begins_later() {
        let (chain, cas) = (
            [certificate("node", "ours", 90)],
            [certificate("ours", "ours", 90)],
        );
        for (now, known, expected) in [(20, 100, 20), (19, 100, 100), (19, 0, 90)] {
            let time = TlsTime::new(Arc::new(Shows { now, earliest: 20 }), &chain, &cas);
            let found = time.time_of_day(Timestamp::from_millis(known));
            assert_eq!(found.as_millis(), expected);
        }
    }

    #[test]
    fn of_several_cas_with_one_name_the_earliest_counts() {
        let chain = [certificate("node", "ours", 90)];
        let cas = [30, 10, 20].map(|begins| certificate("ours", "ours", begins));
        let clock = Arc::new(Shows {
            now: 0,
            earliest: 0,
        });
        assert_eq!(TlsTime::new(clock, &chain, &cas).now().as_millis(), 10);
    }
}
