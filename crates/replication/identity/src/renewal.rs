//! When certificates that the cluster has issued are renewed.

use std::time::Duration;

use hosts::Timestamp;

/// Validity of a certificate that the cluster issues, 400 days.
pub const ISSUED_VALID: Duration = Duration::from_secs(400 * 24 * 60 * 60);

/// The remaining validity with which a certificate is renewed: half of the whole, so that a machine may be off for
/// months.
pub const RENEWED_WITH: Duration = Duration::from_secs(200 * 24 * 60 * 60);

/// Whether a certificate that ends at `not_after` should be renewed at `now`.
pub fn is_due(not_after: Timestamp, now: Timestamp) -> bool {
    let left = not_after.as_millis().saturating_sub(now.as_millis());
    Duration::from_millis(left) <= RENEWED_WITH
}

/// How long after its end the certificate of a client can be renewed. Later, the cluster may have forgotten a
/// revocation.
const CLIENT_AWAY_MAX: Duration = ISSUED_VALID;

/// Whether the certificate of a client that ended at `not_after` can still be renewed at `now`.
pub fn client_may_return(not_after: Timestamp, now: Timestamp) -> bool {
    let since = now.as_millis().saturating_sub(not_after.as_millis());
    Duration::from_millis(since) < CLIENT_AWAY_MAX
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::limits::REVOCATION_KEPT;

    #[test]
    fn a_revocation_is_kept_until_no_certificate_can_be_renewed() {
        let days = |days: u64| Timestamp::from_millis(days * 86_400_000);
        assert!(client_may_return(days(400), days(799)));
        assert!(!client_may_return(days(400), days(800)));
        assert!(REVOCATION_KEPT >= 2 * ISSUED_VALID + CLIENT_AWAY_MAX);
    }

    #[test]
    fn a_certificate_is_renewed_after_half_of_its_validity() {
        let days = |days: u64| Timestamp::from_millis(days * 86_400_000);
        for (now, due) in [
            (0, false),
            (199, false),
            (200, true),
            (400, true),
            (500, true),
        ] {
            assert_eq!(is_due(days(400), days(now)), due, "day {now}");
        }
    }
}
