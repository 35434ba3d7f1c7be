//! Reads under load, compared with etcd.

use std::time::Duration;

use crate::etcd::{CONNECTIONS, Etcd, READ_KEYS};
use crate::load::runtime;
use crate::ours::{Latency, Ours};
use crate::{head, ms, row};

const TIME: Duration = Duration::from_secs(5);

const COLUMNS: [&str; 7] = [
    "operation",
    "program",
    "per second",
    "p50",
    "p95",
    "p99",
    "max",
];

/// Runs readers on our cluster and directly afterwards on etcd, so that both find the machine in the same state.
/// Measures the disk before and after.
pub(crate) fn load() {
    let ours = Ours::start();
    let runtime = runtime();
    let etcd = runtime.block_on(Etcd::start());
    ours.fill(READ_KEYS);
    if let Some(etcd) = &etcd {
        runtime.block_on(etcd.fill());
    }
    head("Load", &COLUMNS);
    flush(&ours);
    for readers in [1, 128] {
        for connections in [1, CONNECTIONS].into_iter().filter(|it| *it <= readers) {
            let operation = format!("{readers} linearizable readers, {connections} × connected");
            let args = format!(
                "--writers 0 --readers {readers} --connections {connections} --for {TIME:?}"
            );
            let latency = ours.bench("get", &Vec::from_iter(args.split(' ')));
            line(&operation, "router-hosts", &latency);
            if let Some(etcd) = &etcd {
                let reads = etcd.reads(readers, connections, TIME);
                line(&operation, "etcd", &runtime.block_on(reads));
            }
        }
    }
    flush(&ours);
}

fn flush(ours: &Ours) {
    let dir = ours.dir();
    let args = ["disk", "--dir", dir.to_str().unwrap(), "--for", "2s"];
    line(
        "append and flush 200 bytes",
        "disk",
        &ours.bench("append", &args),
    );
}

fn line(operation: &str, program: &str, latency: &Latency) {
    row(&[
        operation.to_owned(),
        program.to_owned(),
        format!("{:.0}", latency.per_second),
        ms(latency.p50),
        ms(latency.p95),
        ms(latency.p99),
        ms(latency.max),
    ]);
}
