//! Expiring node certificates. A node with an expired one cannot open connections.

use crate::limits;
use findings::faults::machine::MachineFault;
use findings::{Finding, Subject};
use hosts::Timestamp;
use proto::cluster::NodeStatus;
use std::time::Duration;

/// The certificate of `node` has expired at `now`, or expires within [`limits::CERTIFICATE_ENDS_SOON`].
pub(super) fn ending(node: &NodeStatus, now: Timestamp) -> Option<Finding> {
    let seconds = u64::try_from(node.certificate_expires_at?.seconds).ok()?;
    let at = Timestamp::from_millis(seconds.saturating_mul(1000));
    if at > now.plus(limits::CERTIFICATE_ENDS_SOON) {
        return None;
    }
    let left = time_left(at, now);
    Some(Subject::node(&node.name).has(MachineFault::CertificateEnds { at, left }))
}

/// `None` if a certificate with this `end` has expired. It is valid until the end of its last second, as in TLS.
pub(super) fn time_left(end: Timestamp, now: Timestamp) -> Option<Duration> {
    let is_valid = now.as_millis() / 1000 <= end.as_millis() / 1000;
    is_valid.then(|| Duration::from_millis(end.as_millis().saturating_sub(now.as_millis())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use findings::{Description, Severity};
    use proto::convert::timestamp_to_wire;

    const ENDS: Timestamp = Timestamp::from_millis(1_795_197_600_000);

    fn at(now: u64) -> Option<Description> {
        let node = NodeStatus {
            name: "attic".into(),
            reachable: true,
            certificate_expires_at: Some(timestamp_to_wire(ENDS)),
            ..NodeStatus::default()
        };
        ending(&node, Timestamp::from_millis(now)).map(|it| it.describe())
    }

    fn before(left: Duration) -> Option<Description> {
        at(ENDS.as_millis() - u64::try_from(left.as_millis()).unwrap())
    }

    #[test]
    fn an_expiring_certificate_is_reported_with_the_remaining_time() {
        let soon = limits::CERTIFICATE_ENDS_SOON;
        assert_eq!(before(soon + Duration::from_millis(1)), None);
        for (left, words) in [
            (soon, "in 30 days"),
            (Duration::from_secs(26 * 3600), "in 26 hours"),
            (Duration::from_secs(3600), "in 60 minutes"),
            (Duration::from_secs(119), "in 119 s"),
            (Duration::ZERO, "in 0 s"),
        ] {
            let certificate = before(left).unwrap();
            let words = format!(
                "the certificate of attic, or its CA, expires at 2026-11-20 18:00 UTC, {words}"
            );
            assert_eq!(
                (certificate.fact, certificate.severity),
                (words, Severity::Remark)
            );
        }
    }

    #[test]
    fn a_certificate_is_valid_until_the_end_of_its_last_second() {
        assert_eq!(
            at(ENDS.as_millis() + 999).unwrap().severity,
            Severity::Remark
        );
        let expired = at(ENDS.as_millis() + 1000).unwrap();
        let words = "the certificate of attic, or its CA, expired at 2026-11-20 18:00 UTC, and new";
        assert!(
            expired.severity == Severity::Degrades && expired.fact.starts_with(words),
            "{expired:?}"
        );
    }

    #[test]
    fn a_node_without_a_date_is_not_reported() {
        assert_eq!(ending(&NodeStatus::default(), ENDS), None);
    }
}
