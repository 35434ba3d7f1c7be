//! The rows about certificates, clocks, data, disks and memory.

use super::*;

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::CertificateEnds,
        cause: |s| node(s, 2).certificate_expires_at = Some(timestamp_to_wire(after(-1))),
        verdict: "degraded",
        explanation: "the certificate of n2, or its CA, expired at 2026-11-20 17:59 UTC, and new connections to this \
                      node fail: renew it and copy it to the machine",
        alarms: &["CERTIFICATE_ENDS n2 by Node"],
    },
    Row {
        code: Code::CertificateEnds,
        cause: |s| node(s, 2).certificate_expires_at = Some(timestamp_to_wire(after(7200))),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the certificate of n2, or its CA, expires at 2026-11-20 20:00 UTC, in 2 \
                      hours: renew it and copy it to the machine",
        alarms: &["CERTIFICATE_ENDS n2 by Node"],
    },
    Row {
        code: Code::ClockWrong,
        cause: |s| {
            let (seconds, direction) = ("400".into(), "behind".into());
            report(s, 2, NodeFault::ClockOff { seconds, direction });
            s.clock_ahead_ms = [(2, -400_000)].into();
        },
        verdict: "degraded",
        explanation: "n2: its clock is 400 s behind the other nodes: correct it, because this node cannot lead until then",
        alarms: &["CLOCK_WRONG n2 by Node"],
    },
    Row {
        code: Code::ClocksDiffer,
        cause: |s| {
            pair(s);
            s.clock_ahead_ms = [(2, -400_000)].into();
        },
        verdict: "healthy",
        explanation: "both nodes answer; the clocks of n1 and n2 differ by 400 s: correct the wrong one",
        alarms: &["CLOCK_WRONG by Leader"],
    },
    Row {
        code: Code::NoClock,
        cause: |s| (s.has_no_clock, s.now) = (true, Timestamp::from_millis(0)),
        verdict: "healthy",
        explanation: "all 3 nodes answer; no clock is set (n1 shows 1970-01-01 00:00 UTC), so changes get wrong times",
        alarms: &[],
    },
    Row {
        code: Code::WorkHeld,
        cause: |s| {
            node(s, 1).held_work =
                "the clock of n1 is new: 2 hosts are deleted at 19:00 UTC".into();
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the clock of n1 is new: 2 hosts are deleted at 19:00 UTC",
        alarms: &[],
    },
    Row {
        code: Code::StatesDiffer,
        cause: |s| (node(s, 1).digest, node(s, 2).digest) = ("a".into(), "b".into()),
        verdict: "degraded",
        explanation: "n1 and n2 differ at log index 5: one may have run on an older copy of its data \
                      (docs/operate/data.md, An older copy of the data)",
        alarms: &["STATES_DIFFER by Leader"],
    },
    Row {
        code: Code::HostsSaved,
        cause: |s| {
            node(s, 2).saved_hosts = vec!["/var/lib/router-hosts/saved-hosts-41.json".into()];
        },
        verdict: "degraded",
        explanation: "n2 had changes that the cluster lacks, and has saved its hosts in /var/lib/router-hosts/saved-hosts-41.json, without access or routers: compare them \
                      with `router-hosts import --dry-run FILE`, repeat what is missing, and delete the file",
        alarms: &["HOSTS_SAVED n2 by Node"],
    },
    Row {
        code: Code::FormerNode,
        cause: |s| node(s, 2).former_nodes = vec!["nas at nas:50051".into()],
        verdict: "degraded",
        explanation: "the former node nas at nas:50051 still runs, and may accept changes that this cluster lacks: stop \
                      its service (docs/operate/recovery.md, Former nodes)",
        alarms: &["FORMER_NODE n2 by Node"],
    },
    Row {
        code: Code::SlowDisk,
        cause: |s| node(s, 2).flush_ms = Some(500),
        verdict: "healthy",
        explanation: "all 3 nodes answer; the disk of n2 needs 500 ms per flush, which can delay changes",
        alarms: &["SLOW_DISK n2 by Node"],
    },
    Row {
        code: Code::DiskFull,
        cause: |s| {
            node(s, 2).low_space = Some(proto::cluster::LowSpace {
                path: "/var/lib/router-hosts".into(),
                free_bytes: 40 << 20,
                lacks_inodes: false,
            });
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; the disk of n2 is nearly full (40 MiB free for /var/lib/router-hosts): free space \
                      there, because a node stops if it cannot write",
        alarms: &["DISK_FULL n2 by Node"],
    },
    Row {
        code: Code::DiskStalled,
        cause: |s| {
            node(s, 2).flush_ms = Some(5000);
            report(s, 2, NodeFault::DiskStalled);
        },
        verdict: "degraded",
        explanation: "n2: its disk does not answer: check the disk and the kernel log, and restart the machine if this lasts",
        alarms: &["SLOW_DISK n2 by Node"],
    },
    Row {
        code: Code::MemoryFull,
        cause: |s| {
            node(s, 2).memory = Some(NodeMemory {
                limit_bytes: 64 << 20,
                needed_bytes: 69 << 20,
                suspended: false,
            });
        },
        verdict: "degraded",
        explanation: "n2 has no memory for new hosts and records: delete 3841 hosts, or give it more memory",
        alarms: &[],
    },
    Row {
        code: Code::DataInMemory,
        cause: |s| node(s, 2).loses_data = true,
        verdict: "degraded",
        explanation: "n2 keeps its data in memory, and cannot start after a reboot: move the data to a disk \
                      (docs/operate/data.md, Data on another disk)",
        alarms: &["DATA_IN_MEMORY n2 by Node"],
    },
    Row {
        code: Code::CertificateFilesLost,
        cause: |s| {
            report(
                s,
                2,
                NodeFault::CertificateFilesLost {
                    why: "cannot read /etc/router-hosts/key.pem".into(),
                },
            )
        },
        verdict: "degraded",
        explanation: "n2: it cannot start again: cannot read /etc/router-hosts/key.pem; put the right file back",
        alarms: &["DATA_IN_MEMORY n2 by Node"],
    },
    Row {
        code: Code::AddressLost,
        cause: |s| node(s, 2).services.get_or_insert_default().new_address = "10.0.0.200".into(),
        verdict: "degraded",
        explanation: "n2 has the new address 10.0.0.200, and its node still has the old one: run `router-hosts config set \
                      address 10.0.0.200` on n2",
        alarms: &[],
    },
    Row {
        code: Code::RootServiceStopped,
        cause: |s| {
            node(s, 2)
                .services
                .get_or_insert_default()
                .lacks_root_service = true;
            node(s, 2).published.get_or_insert_default().error = "no answer".into();
        },
        verdict: "degraded",
        explanation: "the resolver of n2 gets no changes, because its root service does not answer: run `systemctl \
                      restart router-hosts-root` on n2",
        alarms: &["FILE_LATE n2 by Node"],
    },
    Row {
        code: Code::ServiceDisabled,
        cause: |s| {
            node(s, 2).services.get_or_insert_default().disabled =
                vec!["router-hosts.service".into()];
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; router-hosts.service does not start when n2 boots: run `systemctl enable --now router-hosts.service` on n2",
        alarms: &[],
    },
    Row {
        code: Code::MemoryShort,
        cause: |s| {
            report(
                s,
                2,
                NodeFault::MemoryShort {
                    shortage: "the hosts need about 51 MiB".into(),
                },
            )
        },
        verdict: "degraded",
        explanation: "n2: the hosts need about 51 MiB: it will not take part after its next start; delete hosts or snapshots, or \
                      give it more memory",
        alarms: &[],
    },
];
