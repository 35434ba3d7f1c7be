//! Writes and reads under load, compared with etcd.

use std::time::Duration;

use tokio::runtime::Runtime;

use crate::etcd::Etcd;
use crate::ours::{Latency, Ours};
use crate::quiet::{mib, number};
use crate::{head, ms, percentile, row};

const TIME: &str = "5s";
const TIME_ETCD: Duration = Duration::from_secs(5);

const VIA: [&str; 2] = ["leader", "follower"];

const COLUMNS: [&str; 7] = [
    "operation",
    "program",
    "per second",
    "p50",
    "p95",
    "p99",
    "max",
];

/// Runs each load on our cluster and directly afterwards on etcd, so that both find the machine in the same state.
/// Measures the disk before and after.
pub(crate) fn load() {
    let ours = Ours::start();
    let runtime = Runtime::new().unwrap();
    let etcd = runtime.block_on(Etcd::start());
    warm(&ours, &runtime, etcd.as_ref());
    head("Load", &COLUMNS);
    flush(&ours);
    for (writers, via) in [
        (1, "leader"),
        (1, "follower"),
        (32, "leader"),
        (32, "follower"),
        (128, "leader"),
        (128, "follower"),
    ] {
        let operation = format!("{writers} writers via {via}");
        let count = writers.to_string();
        let args = ["--writers", &count, "--readers", "0", "--via", via];
        let args = [&args[..], &["--for", TIME]].concat();
        line(&operation, "router-hosts", &ours.bench("add", &args));
        ours.run(&["bench", "clean"]);
        if let Some(etcd) = &etcd {
            line(
                &operation,
                "etcd",
                &runtime.block_on(etcd.writes(writers, via, TIME_ETCD)),
            );
        }
    }
    ours.fill(1_000);
    for readers in [1, 128] {
        let operation = format!("{readers} linearizable readers");
        let count = readers.to_string();
        let args = ["--writers", "0", "--readers", &count, "--for", TIME];
        line(&operation, "router-hosts", &ours.bench("get", &args));
        if let Some(etcd) = &etcd {
            line(
                &operation,
                "etcd",
                &runtime.block_on(etcd.reads(readers, TIME_ETCD)),
            );
        }
    }
    flush(&ours);
}

/// Compares the rate of writers in short turns: with a cluster that has 100,000 hosts, with earlier programs and with etcd.
/// Other load on the machine changes a rate at once, so the median of the ratios counts.
pub(crate) fn turns() {
    let runtime = Runtime::new().unwrap();
    let etcd = runtime.block_on(Etcd::start());
    let (ours, full) = (Ours::start(), Ours::start());
    full.fill(100_000);
    let mut clusters = vec![("this program".to_owned(), ours)];
    clusters.push(("with 100,000 hosts".to_owned(), full));
    clusters.extend(Ours::earlier());
    for (_, cluster) in &clusters {
        warm(cluster, &runtime, etcd.as_ref());
    }
    let names = clusters.iter().map(|(name, _)| name.as_str());
    let names = Vec::from_iter(names.chain(etcd.iter().map(|_| "etcd")));
    head(
        "Writers, in turns",
        &["writers", "cluster", "per second", "this program to it"],
    );
    for (writers, turns, seconds) in [(1, 9, 1), (32, 5, 2), (128, 5, 2)] {
        let (count, time) = (writers.to_string(), format!("{seconds}s"));
        let turn = |via| {
            let args = ["--writers", &count, "--readers", "0", "--for", &time];
            let args = [&args[..], &["--via", via]].concat();
            let mut rates = Vec::new();
            for (_, cluster) in &clusters {
                rates.push(cluster.bench("add", &args).per_second);
                cluster.run(&["bench", "clean"]);
            }
            let time = Duration::from_secs(seconds);
            let of_etcd = etcd.iter().map(|etcd| etcd.writes(writers, via, time));
            rates.extend(of_etcd.map(|writes| runtime.block_on(writes).per_second));
            rates
        };
        let all = Vec::from_iter((0..turns).map(|_| VIA.map(turn)));
        for (way, via) in VIA.iter().enumerate() {
            for (at, name) in names.iter().enumerate() {
                // The row of this program has its ratio to the rate at the leader.
                let base = if at == 0 { 0 } else { way };
                let mut rates = Vec::from_iter(all.iter().map(|turn| turn[way][at]));
                let ratios = all.iter().map(|turn| turn[way][0] / turn[base][at]);
                let mut ratios = Vec::from_iter(ratios);
                let [median, min, max] = [0.5, 0.0, 1.0].map(|it| percentile(&mut ratios, it));
                row(&[
                    format!("{count} via {via}"),
                    (*name).to_owned(),
                    format!("{:.0}", percentile(&mut rates, 0.5)),
                    format!("{median:.2} ({min:.2} to {max:.2})"),
                ]);
            }
        }
    }
    head("Resident memory afterwards", &["cluster", "nodes"]);
    let processes = clusters
        .iter()
        .map(|(_, cluster)| Ours::NODES.map(|node| cluster.process(node)));
    for (name, processes) in names
        .iter()
        .zip(processes.chain(etcd.iter().map(Etcd::processes)))
    {
        let sizes =
            processes.map(|process| mib(number(&format!("/proc/{process}/status"), "VmRSS")));
        row(&[(*name).to_owned(), sizes.join(", ")]);
    }
}

/// Runs a short load, so that the first measurement does not include the start of six processes.
fn warm(ours: &Ours, runtime: &Runtime, etcd: Option<&Etcd>) {
    let args = ["--writers", "1", "--readers", "0", "--for", "2s"];
    ours.bench("add", &args);
    ours.run(&["bench", "clean"]);
    if let Some(etcd) = etcd {
        runtime.block_on(etcd.writes(1, "leader", Duration::from_secs(2)));
    }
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
