//! The command `bench`: load tests and their tools.

use crate::bench::names::{PAYLOAD_MAX, Prefix};
use crate::bench::{self, Load, Via};
use clap::{Args, Subcommand};
use client::choices::Consistency;
use client::command::{ended, log, output, settings};
use client::flags::{Global, parse_duration};
use client::output::Output;
use client::{Client, signals};
use reports::failure::{Failure, reasons};
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

/// Arguments of `router-hosts bench`.
#[derive(Args, Debug)]
#[command(after_help = "\
Writers add hosts with names in .test and addresses in 198.18.0.0/15, which are reserved for tests.
`bench clean` deletes them; until then they are in every hosts file of the cluster, so take care
with a cluster in use. Ctrl-C ends a run early, and still reports.

Examples:
  router-hosts bench --for 30s --writers 32 --readers 32
  router-hosts bench --writers 1 --via leader --for 10s -f json | jq .latency
  router-hosts bench --writers 8 --for 1m --acked acked.txt
  router-hosts bench verify --acked acked.txt
  router-hosts bench clean
  router-hosts bench disk --dir /var/lib/router-hosts
  router-hosts dev --run router-hosts bench --for 5s")]
pub struct BenchArgs {
    #[command(subcommand)]
    command: Option<BenchCommand>,
    #[command(flatten)]
    load: LoadArgs,
}

/// Parameters of a load test. All are optional, to detect flags before a subcommand.
#[derive(Args, Clone, PartialEq, Debug, Default)]
struct LoadArgs {
    /// Concurrent writers [default: 8; 0 if only --readers is given]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(..=TASKS_MAX))]
    writers: Option<u16>,
    /// Concurrent readers, each using all nodes in turn [default: 8; 0 if only --writers is given]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(..=TASKS_MAX))]
    readers: Option<u16>,
    /// Size of the comment of each host, at most 1024 bytes [default: 0]
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u16).range(..=PAYLOAD_MAX as i64))]
    payload: Option<u16>,
    /// Duration of the test, such as 10s or 1h [default: 10s]
    #[arg(long = "for", value_name = "DURATION", value_parser = parse_duration)]
    time: Option<Duration>,
    /// Node for writes: leader, follower (each of them), all, or a name; if it fails, the next node is
    /// used [default: all]
    #[arg(long, value_name = "NODE")]
    via: Option<Via>,
    /// Connections per node, shared by writers and readers [default: 1]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=64))]
    connections: Option<u8>,
    /// Number of hosts to add; after that, writers change the comments of their hosts [default: 100000]
    #[arg(long, value_name = "N")]
    hosts: Option<u64>,
    /// Consistency of reads [default: linearizable]
    #[arg(long, value_enum)]
    consistency: Option<Consistency>,
    /// Append every acknowledged addition to this file, for `bench verify`
    #[arg(long, value_name = "FILE")]
    acked: Option<PathBuf>,
    /// First part of the host names [default: bench]
    #[arg(long)]
    prefix: Option<Prefix>,
}

impl BenchArgs {
    /// Whether flags of a load test precede a subcommand, where they would have no effect.
    pub fn contradicts(&self) -> bool {
        self.command.is_some() && self.load != LoadArgs::default()
    }
}

#[derive(Subcommand, Debug)]
enum BenchCommand {
    /// Check that all acknowledged additions still exist; exit status 1 and a list if not
    #[command(after_help = "\
Hosts that were deleted since then, for example by `bench clean`, count as missing.

Example:
  router-hosts bench verify --acked acked.txt")]
    Verify {
        /// File that `bench --acked` wrote
        #[arg(long, value_name = "FILE")]
        acked: PathBuf,
    },
    /// Delete the hosts that load tests added
    #[command(after_help = "Example:\n  router-hosts bench clean --prefix bench")]
    Clean {
        /// Value of --prefix in these load tests
        #[arg(long, default_value_t)]
        prefix: Prefix,
    },
    /// Write a generated hosts file to standard output
    #[command(after_help = "\
The same seed gives the same file. An import accepts at most 200,000 lines.

Example:
  router-hosts bench generate --lines 42531 | router-hosts host import - --wait")]
    Generate {
        /// Number of hosts
        #[arg(long, value_name = "N")]
        lines: u32,
        /// Seed of the random numbers
        #[arg(long, default_value_t = 0)]
        seed: u64,
    },
    /// Measure fsync latency, the lower bound of a commit
    #[command(
        after_help = "Example:\n  router-hosts bench disk --dir /var/lib/router-hosts --for 5s"
    )]
    Disk {
        /// Directory on the disk to measure, such as the data directory of a node
        #[arg(long, default_value = ".")]
        dir: PathBuf,
        /// Bytes written before each fsync; the default is the size of a small change
        #[arg(long, value_name = "N", default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..=1024 * 1024))]
        bytes: u32,
        /// Duration of the measurement
        #[arg(long = "for", value_name = "DURATION", default_value = "3s", value_parser = parse_duration)]
        time: Duration,
    },
}

/// Each task has one call in flight. A cluster answers far fewer at once.
const TASKS_MAX: i64 = 4096;
const TASKS: u16 = 8;
const TIME: Duration = Duration::from_secs(10);
/// More than the networks that router-hosts is made for.
const HOSTS_MAX: u64 = 100_000;
/// Long enough for two elections in a row.
const CALL: Duration = Duration::from_secs(15);

/// Runs `router-hosts bench` and returns its exit status.
pub fn run(global: &Global, args: BenchArgs) -> ExitCode {
    log(global);
    signals::listen();
    let settings = settings(global);
    let output = output(global, &settings);
    let result = match &args.command {
        Some(BenchCommand::Generate { lines, seed }) => generate(*lines, *seed),
        Some(BenchCommand::Disk { dir, bytes, time }) => {
            bench::fsync::run(dir, *bytes as usize, *time).and_then(|report| output.report(&report))
        }
        Some(BenchCommand::Verify { acked }) => settings
            .and_then(|settings| Client::new(&settings, global.timeout))
            .and_then(|mut client| in_threads(verify(acked, &mut client, &output))),
        Some(BenchCommand::Clean { prefix }) => settings.and_then(|settings| {
            let cleaned = in_threads(bench::clean::run(prefix, &settings, &output))?;
            output.report(&cleaned)
        }),
        None => settings.and_then(|settings| {
            let load = load(args.load, global.timeout)?;
            let report = in_threads(bench::run(&load, &settings, &output))?;
            output.report(&report)
        }),
    };
    ended(&output, result)
}

fn load(args: LoadArgs, timeout: Option<Duration>) -> Result<Load, Failure> {
    let LoadArgs {
        writers,
        readers,
        payload,
        time,
        via,
        connections,
        hosts,
        consistency,
        acked,
        prefix,
    } = args;
    let (writers, readers) = match (writers, readers) {
        (None, None) => (TASKS, TASKS),
        (writers, readers) => (writers.unwrap_or(0), readers.unwrap_or(0)),
    };
    if (writers, readers) == (0, 0) {
        return Err(Failure::usage("a load test needs a writer or a reader"));
    }
    Ok(Load {
        writers: writers.into(),
        readers: readers.into(),
        payload: payload.unwrap_or(0).into(),
        time: time.unwrap_or(TIME),
        via: via.unwrap_or(Via::All),
        connections: connections.unwrap_or(1).into(),
        hosts_max: hosts.unwrap_or(HOSTS_MAX),
        consistency: consistency.unwrap_or_default().into(),
        acked,
        prefix: prefix.unwrap_or_default(),
        limit: timeout.unwrap_or(CALL),
    })
}

async fn verify(acked: &Path, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let verified = bench::verify::run(acked, client).await?;
    output.report(&verified)?;
    match verified.lost.len() {
        0 => Ok(()),
        lost => Err(Failure::of(
            reasons::LOST_WRITES,
            format!("{lost} acknowledged writes are lost"),
        )),
    }
}

fn generate(lines: u32, seed: u64) -> Result<(), Failure> {
    let mut out = BufWriter::new(io::stdout().lock());
    client::output::written(bench::generate::write(lines, seed, &mut out))
}

/// Runs a command that has many calls in flight. On up to two cores, a second thread would only add context switches.
fn in_threads<T>(command: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut builder = match std::thread::available_parallelism().map_or(1, usize::from) {
        ..=2 => tokio::runtime::Builder::new_current_thread(),
        _ => tokio::runtime::Builder::new_multi_thread(),
    };
    let runtime = builder.enable_all().build().map_err(|cause| {
        Failure::of(
            reasons::RUNTIME,
            format!("cannot start the async runtime: {cause}"),
        )
    })?;
    runtime.block_on(command)
}
