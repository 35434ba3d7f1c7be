//! Runs real nodes of router-hosts on a simulated network, clock and disk, from a seed.
//!
//! `sim --seed N` runs one seed and prints a report as a line of JSON. `sim --seeds COUNT` runs many, each in its own
//! process. Exit status 1: a check failed. With `--two-boxes`, the cluster has two nodes and a third vote. With
//! `--failover`, it has failover names instead of clients. With `--recovery`, it replaces its authority and loses its
//! majority. With `--alarms`, its faults last until they are reported. With `--stale-leader`, a replaced leader gets a request.
//! With `--two-sites`, the link between two sites is cut beside a witness. With `--pair`, two nodes continue alone after
//! confirmations.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a test program")]

mod client;
mod clock;
mod entropy;
mod faults;
mod files;
mod invariants;
mod machine;
mod mount;
mod nas;
mod net;
mod observe;
mod panics;
mod pki;
mod receiver;
mod run;
mod runner;
mod services;
mod trace;
mod world;

use clap::Parser;
use run::Mode;
use serde_json::json;
use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// Runs real nodes on a simulated network, clock and disk
#[derive(Debug, Parser)]
struct Args {
    /// Run this seed in this process
    #[arg(long, conflicts_with = "seeds")]
    seed: Option<u64>,
    /// With --seed: write every event of the run to this file
    #[arg(long, requires = "seed")]
    trace: Option<PathBuf>,
    /// Run two nodes with a file in a shared folder as the third vote
    #[arg(long)]
    two_boxes: bool,
    /// Run failover names, services that fail, sites and witnesses instead of clients
    #[arg(long)]
    failover: bool,
    /// Replace the certificate authority, lose the majority, and recover a survivor
    #[arg(long, conflicts_with_all = ["two_boxes", "failover"])]
    recovery: bool,
    /// Let all clocks jump and return, with hosts that expire instead of clients
    #[arg(long, conflicts_with_all = ["failover", "recovery"])]
    clocks: bool,
    /// Let faults last, and check the alarms and heartbeats that a receiver gets
    #[arg(long, conflicts_with_all = ["two_boxes", "failover", "recovery", "clocks"])]
    alarms: bool,
    /// Instead of random faults, send a request to a leader that does not know of its successor
    #[arg(long, conflicts_with_all = ["two_boxes", "failover", "recovery", "clocks", "alarms"])]
    stale_leader: bool,
    /// Instead of random faults, cut the link between two sites, with the leader at each place; the seed chooses the layout
    #[arg(long, conflicts_with_all = ["two_boxes", "failover", "recovery", "clocks", "alarms", "stale_leader"])]
    two_sites: bool,
    /// Run two nodes without a third vote, and let an admin confirm that one or both continue alone
    #[arg(long, conflicts_with_all = ["two_boxes", "failover", "recovery", "clocks", "alarms", "stale_leader", "two_sites"])]
    pair: bool,
    /// Lowest level of the nodes' log lines in the trace
    #[arg(long, default_value = "info")]
    log: tracing::Level,
    /// Run the seeds that failed before and this many more, each in its own process
    #[arg(long)]
    seeds: Option<u64>,
    /// First seed of --seeds
    #[arg(long, default_value_t = 1)]
    from: u64,
    /// Number of concurrent processes
    #[arg(long, default_value_t = 2)]
    jobs: usize,
    /// Start no further seed after the first violation
    #[arg(long)]
    stop_at_first: bool,
    /// With --seeds: start no further seed after this many minutes
    #[arg(long, requires = "seeds")]
    minutes: Option<u64>,
}

impl Args {
    const fn mode(&self) -> Mode {
        match self {
            Self { failover: true, .. } => Mode::Failover,
            Self { recovery: true, .. } => Mode::Recovery,
            Self { clocks: true, .. } => Mode::Clocks,
            Self { alarms: true, .. } => Mode::Alarms,
            Self {
                stale_leader: true, ..
            } => Mode::StaleLeader,
            Self {
                two_sites: true, ..
            } => Mode::TwoSites,
            Self { pair: true, .. } => Mode::Pair,
            _ => Mode::Clients,
        }
    }
}

fn main() -> Result<ExitCode, Box<dyn Error>> {
    let args = Args::parse();
    if !cfg!(target_os = "linux") {
        return Err("the simulation needs Linux: it replaces functions of its C library".into());
    }
    match args.seed {
        Some(seed) => run_seed(seed, &args),
        None => runner::run_seeds(&runner::Options {
            count: args.seeds.unwrap_or(100),
            from: args.from,
            jobs: args.jobs,
            stop_at_first: args.stop_at_first,
            two_boxes: args.two_boxes,
            mode: args.mode(),
            time_limit: args
                .minutes
                .map(|minutes| Duration::from_secs(60 * minutes)),
        }),
    }
}

/// Processor time that one seed may take, in seconds; most take one or two. The limit ends a run whose tasks only wake
/// each other, because no virtual time passes in it.
const CPU_SECONDS_MAX: u64 = 120;

/// Size of the nodes' request table: small enough that one run overflows it.
const REQUESTS_MAX: usize = 128;

/// Runs one seed. The last line of the output is the report, which `runner` parses.
fn run_seed(seed: u64, args: &Args) -> Result<ExitCode, Box<dyn Error>> {
    entropy::limit_cpu(CPU_SECONDS_MAX)?;
    // Made before `entropy::begin`: if the name is taken, a retry draws random numbers, which must not come from the
    // seed.
    let directory = tempfile::tempdir()?;
    panics::install_hook();
    hosts::shrink_request_tables(REQUESTS_MAX);
    trace::begin(args.trace.as_deref(), args.log, directory.path())?;
    entropy::begin(seed);
    let report = run::run(seed, args.two_boxes, args.mode(), directory)?;
    entropy::end();
    let (digest, lines) = trace::end()?;
    let line = json!({
        "seed": seed,
        "nodes": report.nodes,
        "virtual_ms": report.millis,
        "cpu_ms": entropy::cpu_millis(),
        "faults": report.faults,
        "operations": report.operations,
        "committed": report.committed,
        "recovered_ms": report.recovered,
        "violation": report.violation,
        "trace": digest,
        "trace_lines": lines,
    });
    println!("{line}");
    Ok(ExitCode::from(u8::from(report.violation.is_some())))
}
