//! The rows about followed resolvers.

use super::*;
use proto::cluster::{Fault, FollowedResolver};

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::FollowIncomplete,
        cause: |s| {
            report(
                s,
                "",
                Code::FollowIncomplete,
                &["/etc/names", "it is missing"],
            )
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; changed and deleted entries of the resolver on n2 are not followed, and new ones may be held back (/etc/names: it is missing): correct \
            that file, or the option that names it",
        alarms: &[],
    },
    Row {
        code: Code::FollowNotLoaded,
        cause: |s| report(s, "", Code::FollowNotLoaded, &["/etc/dnsmasq.conf"]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver on n2 has not loaded /etc/dnsmasq.conf, so the cluster does not follow its edits: restart \
            that resolver",
        alarms: &[],
    },
    Row {
        code: Code::FollowDeletionHeld,
        cause: |s| report(s, "hall", Code::FollowDeletionHeld, &["20"]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the router hall has lost 20 entries at once, so the cluster keeps them and follows no edit there: restore \
            the entries, or run `router-hosts dns follow` again (for a router with --router), which makes them ordinary hosts and records",
        alarms: &[],
    },
    Row {
        code: Code::FollowWaiting,
        cause: |s| report(s, "", Code::FollowWaiting, &["no leader"]),
        verdict: "healthy",
        explanation: "all 3 nodes answer; edits of the resolver on n2 wait (no leader)",
        alarms: &[],
    },
    Row {
        code: Code::FollowConflict,
        cause: |s| {
            report(
                s,
                "",
                Code::FollowConflict,
                &["nas.lan", "/etc/hosts:4", "2"],
            )
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; only the resolver on n2 has nas.lan (/etc/hosts:4) and 2 more, because the cluster has other data for that \
            name: correct the entry, or the name in the cluster",
        alarms: &[],
    },
    Row {
        code: Code::FollowLeaseConflict,
        cause: |s| {
            report(
                s,
                "",
                Code::FollowLeaseConflict,
                &["tv.lan", "/etc/ethers:1", "0"],
            )
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; only the resolver on n2 has tv.lan (/etc/ethers:1), because another host has the name, the MAC or the \
            address of that static lease: correct the static lease, or that host",
        alarms: &[],
    },
    Row {
        code: Code::FollowOutdated,
        cause: |s| {
            let values = ["nas.lan", "/etc/hosts:4", "0", "its file is read-only"];
            report(s, "", Code::FollowOutdated, &values);
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver on n2 still has an outdated entry for nas.lan (/etc/hosts:4), because its file is \
            read-only: delete the entry, also from any source of that file",
        alarms: &[],
    },
    Row {
        code: Code::FollowOldCopy,
        cause: |s| {
            report(
                s,
                "",
                Code::FollowOldCopy,
                &["nas.lan", "/etc/hosts:4", "0"],
            )
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the cluster has ignored an earlier entry for nas.lan (/etc/hosts:4) in the resolver on n2, because an edit elsewhere has \
            replaced or deleted its data: if you meant that entry, enable it or type it again",
        alarms: &[],
    },
    Row {
        code: Code::FollowNameStays,
        cause: |s| {
            let values = ["nas.lan", "the resolver on n1", "0"];
            report(s, "", Code::FollowNameStays, &values);
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver on n2 has lost its entry for nas.lan, but the name stays, because it lives in the resolver \
            on n1: to end the name, delete it there",
        alarms: &[],
    },
    Row {
        code: Code::FollowRepeated,
        cause: |s| {
            let values = ["nas.lan", "/etc/hosts:4", "2", "true"];
            report(s, "", Code::FollowRepeated, &values);
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the resolver on n2 repeats nas.lan (/etc/hosts:4) and 2 more from the cluster, so edits of these entries \
            are not followed: run `router-hosts dns follow` on n2",
        alarms: &[],
    },
    Row {
        code: Code::FollowCnameLocal,
        cause: |s| {
            report(
                s,
                "",
                Code::FollowCnameLocal,
                &["blog.lan", "/etc/dnsmasq.conf:9", "0"],
            )
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; only the resolver on n2 has blog.lan (/etc/dnsmasq.conf:9), because the target of that CNAME is no local \
            name: enter it on each resolver",
        alarms: &[],
    },
    Row {
        code: Code::FollowUnsupported,
        cause: |s| {
            let values = [
                "www.lan",
                "/etc/dnsmasq.conf:9",
                "0",
                "www.lan has a TXT record",
            ];
            report(s, "", Code::FollowUnsupported, &values);
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; only the resolver on n2 has www.lan (/etc/dnsmasq.conf:9), because www.lan has a TXT record: if that is a \
            mistake, correct it; otherwise enter it on each resolver",
        alarms: &[],
    },
];

pub(super) fn report(survey: &mut Survey, router: &str, code: Code, values: &[&str]) {
    let fault = Fault {
        code: code.as_str().to_owned(),
        values: values.iter().map(|value| (*value).to_owned()).collect(),
    };
    node(survey, 2).following = vec![FollowedResolver {
        router: router.to_owned(),
        faults: vec![fault],
        ..FollowedResolver::default()
    }];
}
