//! The write rate under lasting load, compared with etcd and with earlier programs.
//!
//! All get the same load from the same generator. Each run has a new cluster, and no other cluster runs beside it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use proto::v1;
use proto::v1::hosts_service_client::HostsServiceClient;
use tokio::runtime::Runtime;
use tonic::transport::Channel;

use crate::channel::connect;
use crate::etcd::{self, CONNECTIONS, Etcd};
use crate::ours::{self, Ours};
use crate::quiet::{number, processor_time};
use crate::{head, load, percentile, row};

const TIME: Duration = Duration::from_secs(10);
const ROUNDS: usize = 5;

/// The size of one write: name, address and comment.
const PAYLOAD_BYTES: usize = 200;

/// The members to which the writers connect.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Via {
    Leader,
    Followers,
}

#[derive(Clone, Copy)]
struct Load {
    writers: usize,
    via: Via,
    /// To each member.
    connections: usize,
}

enum Subject {
    /// A cluster of `program` that starts with this number of `hosts`.
    Ours {
        program: PathBuf,
        hosts: usize,
    },
    Etcd,
}

/// The result of one run.
#[derive(Clone, Copy)]
struct Run {
    per_second: f64,
    /// The processor time of the leader for one write, in µs.
    leader_time: f64,
    /// The resident memory of the leader at the end, in MiB.
    leader_memory: f64,
}

pub(crate) fn at_leader() {
    compare(Via::Leader, &all_programs());
}

pub(crate) fn at_followers() {
    compare(Via::Followers, &all_programs());
}

/// Compares an empty cluster with one that has 100,000 hosts.
pub(crate) fn with_many_hosts() {
    let subjects = [0, 100_000].map(|hosts| Subject::Ours {
        program: ours::program(),
        hosts,
    });
    compare(Via::Leader, &subjects);
}

fn all_programs() -> Vec<Subject> {
    let programs = [ours::program()]
        .into_iter()
        .chain(ours::earlier_programs());
    let subjects = programs.map(|program| Subject::Ours { program, hosts: 0 });
    subjects
        .chain(etcd::is_installed().then_some(Subject::Etcd))
        .collect()
}

/// Runs the subjects in turns. Other load on the machine changes a rate at once, so the median of the ratios counts.
fn compare(via: Via, subjects: &[Subject]) {
    head(
        &format!("{via:?}: new names of {PAYLOAD_BYTES} bytes, in {ROUNDS} runs of {TIME:?}"),
        &[
            "writers",
            "cluster",
            "per second",
            "the first cluster to it",
            "leader's µs for a write",
            "leader's MiB",
        ],
    );
    for writers in [1, 32, 128] {
        let round = |_| Vec::from_iter(subjects.iter().map(|one| one.best_run(writers, via)));
        let rounds = Vec::from_iter((0..ROUNDS).map(round));
        for (column, subject) in subjects.iter().enumerate() {
            let runs = || rounds.iter().map(|round| round[column]);
            let ratios = rounds
                .iter()
                .map(|round| round[0].per_second / round[column].per_second);
            row(&[
                writers.to_string(),
                subject.name(),
                median_and_range(runs().map(|run| run.per_second), 0),
                median_and_range(ratios, 2),
                median_and_range(runs().map(|run| run.leader_time), 0),
                median_and_range(runs().map(|run| run.leader_memory), 0),
            ]);
        }
    }
}

fn median_and_range(values: impl Iterator<Item = f64>, decimals: usize) -> String {
    let mut values = Vec::from_iter(values);
    let [median, min, max] = [0.5, 0.0, 1.0].map(|share| percentile(&mut values, share));
    format!("{median:.decimals$} ({min:.decimals$} to {max:.decimals$})")
}

impl Subject {
    fn name(&self) -> String {
        match self {
            Self::Ours { program, hosts } => {
                let file = program.file_name().unwrap().display();
                format!("{file}, from {hosts} hosts")
            }
            Self::Etcd => "etcd".to_owned(),
        }
    }

    /// Runs with one connection, and for many writers also with eight. Returns the faster run.
    fn best_run(&self, writers: usize, via: Via) -> Run {
        let counts = [1, CONNECTIONS]
            .into_iter()
            .filter(|count| *count <= writers);
        let runs = counts.map(|connections| {
            let load = Load {
                writers,
                via,
                connections,
            };
            match self {
                Self::Ours { program, hosts } => run_ours(program, *hosts, load),
                Self::Etcd => run_etcd(load),
            }
        });
        runs.max_by(|a, b| a.per_second.total_cmp(&b.per_second))
            .unwrap()
    }
}

fn run_ours(program: &Path, hosts: usize, load: Load) -> Run {
    let cluster = Ours::of(program.to_owned(), "3");
    if hosts > 0 {
        cluster.fill(hosts);
    }
    let leader = cluster.leader();
    let nodes = Ours::NODES.into_iter().filter(|node| match load.via {
        Via::Leader => *node == leader,
        Via::Followers => *node != leader,
    });
    let runtime = load::runtime();
    let files = cluster.dir().join("client");
    let ca = cluster.dir().join("ca/ca.pem");
    let mut channels = Vec::new();
    for address in nodes.map(|node| cluster.address(node)) {
        for _ in 0..load.connections {
            channels.push(runtime.block_on(connect(&address, &files, &ca)));
        }
    }

    measure(&cluster.process(&leader), || {
        let count = write(&runtime, load.writers, channels, |channel, host| async {
            HostsServiceClient::new(channel)
                .add_host(host)
                .await
                .unwrap();
        });
        // The run ends when all hosts files have the last change.
        cluster.run(&["host", "add", "last.test", "198.19.0.1", "--wait=published"]);
        count
    })
}

fn run_etcd(load: Load) -> Run {
    let runtime = load::runtime();
    let cluster = runtime.block_on(Etcd::start()).unwrap();
    let channels = cluster.channels(load.via, load.connections);
    measure(&cluster.leader_process(), || {
        write(&runtime, load.writers, channels, |channel, host| {
            let value = [&host.ip_address, host.comment()].concat();
            etcd::put(channel, host.hostname, value)
        })
    })
}

/// Times `work`, which returns its number of writes. `leader` is a process id.
#[expect(
    clippy::cast_precision_loss,
    reason = "a count of calls, and one of KiB"
)]
fn measure(leader: &str, work: impl FnOnce() -> usize) -> Run {
    let began = Instant::now();
    let used_before = processor_time(leader);
    let writes = work() as f64;
    Run {
        per_second: writes / began.elapsed().as_secs_f64(),
        leader_time: (processor_time(leader) - used_before).as_secs_f64() * 1e6 / writes,
        leader_memory: number(&format!("/proc/{leader}/status"), "VmRSS") as f64 / 1024.0,
    }
}

/// Has each writer `send` new hosts for [`TIME`]. Returns the number of writes.
fn write<F: Future<Output = ()> + Send + 'static>(
    runtime: &Runtime,
    writers: usize,
    channels: Vec<Channel>,
    send: fn(Channel, v1::AddHostRequest) -> F,
) -> usize {
    let channels = Arc::new(channels);
    let call = move |writer: usize, number: usize| {
        let channel = channels[writer % channels.len()].clone();
        send(channel, new_host(writer, number))
    };
    runtime
        .block_on(load::call_times(writers, TIME, call))
        .len()
}

fn new_host(writer: usize, number: usize) -> v1::AddHostRequest {
    let hostname = format!("bench-{writer}-{number}.test");
    let ip_address = format!("10.{writer}.{}.{}", number / 250 % 256, number % 250 + 1);
    let comment = "x".repeat(PAYLOAD_BYTES - hostname.len() - ip_address.len());
    v1::AddHostRequest {
        hostname,
        ip_address,
        comment: Some(comment),
        ..Default::default()
    }
}
