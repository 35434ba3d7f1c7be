//! The rows about the certificates of clients, and about DNS keys.

use super::*;
use proto::cluster::{ClientCertificate, RefusedKey};

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::ClientCertificateEnds,
        cause: |s| use_certificate(s, 30 * DAY, true),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the certificate of the client viewer:sink, last used from 10.0.0.9, expires at \
                      2026-12-20 18:00 UTC, in 30 days: run `router-hosts cert renew viewer:sink` with that client's \
                      configuration, and restart the program with the new certificate. If the client is gone for good, \
                      run `router-hosts cert revoke viewer:sink`",
        alarms: &["CLIENT_CERTIFICATE by Leader"],
    },
    Row {
        code: Code::ClientCertificateEnds,
        cause: |s| use_certificate(s, -1, false),
        verdict: "degraded",
        explanation: "the certificate of the client viewer:sink, last used from 10.0.0.9, expired at 2026-11-20 17:59 \
                      UTC, and its new connections fail: renew it with your CA (docs/reference/external-ca.md, \
                      Renewal), and restart the program with the new certificate. If the client is gone for good, run \
                      `router-hosts cert revoke viewer:sink`",
        alarms: &["CLIENT_CERTIFICATE by Leader"],
    },
    Row {
        code: Code::KeyRefused,
        cause: |s| refuse(s, "ALIAS"),
        verdict: "degraded",
        explanation: "updates with the DNS key k8s.lan are refused again and again, because app.lan has a host with an \
                      alias: replace the alias with a CNAME record, or take the name out of the program that has the key",
        alarms: &["KEY_REFUSED by Leader"],
    },
    Row {
        code: Code::KeyRefused,
        cause: |s| refuse(s, ""),
        verdict: "degraded",
        explanation: "updates with the DNS key k8s.lan are refused again and again (`app.lan` is not in the zone \
                      lab.lan): correct that, or take the name out of the program that has the key",
        alarms: &["KEY_REFUSED by Leader"],
    },
];

const DAY: i64 = 86_400;

/// A client has used two nodes with a certificate that ends after `seconds`.
fn use_certificate(survey: &mut Survey, seconds: i64, is_issued: bool) {
    for id in [2, 3] {
        node(survey, id).client_certificates = vec![ClientCertificate {
            identity: "viewer:sink".into(),
            expires_ms: after(seconds).as_millis(),
            address: "10.0.0.9".into(),
            is_issued,
            is_ending: true,
            ..ClientCertificate::default()
        }];
    }
}

/// Two nodes refuse a key.
fn refuse(survey: &mut Survey, obstacle: &str) {
    for id in [2, 3] {
        node(survey, id).refused_keys = vec![RefusedKey {
            key: "k8s.lan".into(),
            reason: "`app.lan` is not in the zone lab.lan".into(),
            name: "app.lan".into(),
            obstacle: obstacle.into(),
        }];
    }
}

#[test]
fn a_certificate_with_more_than_30_days_left_is_no_problem() {
    let survey = survey(|s| use_certificate(s, 30 * DAY + 1, true));
    assert_eq!(survey.problems(), []);
}

#[test]
fn no_alarm_about_a_client_ends_while_a_node_cannot_tell() {
    let cluster = ClusterId::from_u128(7);
    for row in ROWS {
        for open in ends::tests::open(&survey(row.cause)) {
            assert_eq!(survey(|s| silence(s, 2)).end(cluster, &open), None);
            let restarted = survey(|s| node(s, 2).may_miss_refused_keys = true);
            let is_open = restarted.end(cluster, &open).is_none();
            assert_eq!(is_open, row.code == Code::KeyRefused);
        }
    }
}
