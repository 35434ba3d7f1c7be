//! Runs a test cluster on this machine.
//!
//! The nodes are `serve` processes of this program, each with its own directory, certificate and hosts file
//! ([`layout`], [`certificates`], [`process`]). Once they form a cluster, `dev` imports a hosts file, runs a command,
//! judges a program ([`dns_test`]), or displays the nodes until a signal arrives ([`live_table`]). Meanwhile `chaos` sends requests for faults through a
//! socket ([`control`], [`faults`]). At the end all nodes are shut down gracefully. Every step waits for a state,
//! with a time limit.

mod certificates;
mod cluster;
pub(crate) mod control;
mod data_dir;
mod detach;
pub(crate) mod dns;
pub(crate) mod dns_test;
mod example;
mod failure;
mod faults;
pub(crate) mod last_output;
pub(crate) mod layout;
pub(crate) mod links;
mod live_table;
mod log_tail;
mod lookup_hints;
pub(crate) mod node_selector;
mod nodes;
mod ports;
pub(crate) mod process;
mod ready;
mod run_settings;
mod running;
mod script;
mod signals;
pub(crate) mod sites;
mod start;
mod sweeper;
pub(crate) mod system_dns;
mod web;

use std::env;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use rustix::process::Pid;

use self::dns::{DnsOptions, DnsPorts};
use self::running::RunningCluster;
use client::output::Output;
use cluster::ClusterClient;
use control::{Answer, Control, FaultRejection, FaultReply, RejectionKind};
use data_dir::ClusterDir;
use dns_test::DnsTest;
use failure::io_failure;
use faults::FaultRunner;
use faults::active::StartTimes;
use faults::roles::RoleFaults;
use layout::ClusterOptions;
use ready::ReadyFiles;
use reports::failure::{Exit, Failure, reasons};
use signals::owner::{self, Owner};
use signals::{Signals, StopSignal};
use sweeper::Sweeper;
use system_dns::SystemDns;
use web::WebAccess;

/// The options of `dev`.
pub(crate) struct DevOptions {
    /// The directory of the cluster. Without it, a temporary one is used and removed after a clean end.
    pub(crate) dir: Option<PathBuf>,
    pub(crate) cluster: ClusterOptions,
    /// The sites of the first nodes.
    pub(crate) sites: Vec<sites::NodeSite>,
    /// A hosts file to import at the start; `-` is standard input.
    pub(crate) import: Option<PathBuf>,
    /// Nodes connect to each other through this process, which `chaos` needs for all faults but those of processes.
    pub(crate) chaos: bool,
    /// The networks in which the nodes probe targets, beside loopback.
    pub(crate) allow_checks: Vec<hosts::Network>,
    pub(crate) dns: Option<DnsOptions>,
    /// The namespaces of `--system-dns`, which this process has entered.
    pub(crate) system_dns: Option<SystemDns>,
    /// Commands that each node runs after it has written its hosts file.
    pub(crate) hooks: Vec<String>,
    /// Whether example names are added.
    pub(crate) example: bool,
    /// Whether a DNS fault that no query has met fails the run.
    pub(crate) require_faults: bool,
    /// The report in which a test that has not passed fails the run.
    pub(crate) junit: Option<PathBuf>,
    /// Gets the end of the command's output, if there is such a report.
    pub(crate) last_output: last_output::LastOutput,
    pub(crate) ready_file: Option<PathBuf>,
    /// The process with which the cluster ends.
    pub(crate) exit_with: Option<Pid>,
    pub(crate) then: WhenReady,
}

impl DevOptions {
    /// The output for what the user must know also with `--test`, which silences the `usual` one.
    const fn warnings<'a>(&'a self, usual: &'a Output) -> &'a Output {
        match &self.then {
            WhenReady::Test(test) => test.progress.output(),
            _ => usual,
        }
    }
}

/// What `dev` does once the cluster is ready.
pub(crate) enum WhenReady {
    /// Displays the nodes until a signal arrives.
    Watch,
    /// Leaves the cluster to a process in the background.
    Detach,
    /// This is that process, with the directory that the first one has chosen.
    Detached(PathBuf),
    /// Compares the hosts files and stops.
    Once,
    /// Runs a program and stops when it ends.
    Run {
        program: OsString,
        args: Vec<OsString>,
    },
    /// Runs the scenarios of `--test`, and stops.
    Test(Box<DnsTest>),
}

/// Runs a cluster until its end, and returns the exit status.
///
/// # Errors
/// The cluster does not start, or a node does not shut down cleanly. Logs and data are kept then.
pub(crate) async fn run(options: DevOptions, output: &Output) -> Result<u8, Failure> {
    check_readable(options.import.as_deref())?;
    owner::check(options.exit_with)?;
    if let WhenReady::Test(test) = &options.then {
        test.check_port()?;
    }
    let warnings = options.warnings(output);
    let mut signals = Signals::listen()
        .map_err(|cause| io_failure(reasons::SIGNALS, "cannot listen for signals", &cause))?;
    let program = env::current_exe().map_err(|cause| {
        io_failure(
            reasons::PROGRAM,
            "cannot find this binary to run as a node",
            &cause,
        )
    })?;
    let dir = match &options.then {
        WhenReady::Detach => return detach::start(&options, &program, signals, output).await,
        WhenReady::Detached(root) => {
            rustix::process::setsid().map_err(|cause| {
                io_failure(reasons::SIGNALS, "cannot leave the terminal", &cause.into())
            })?;
            ClusterDir::lock(root.clone(), options.dir.is_none())?
        }
        _ => ClusterDir::open(options.dir.as_deref())?,
    };
    let temporary = options.dir.is_none().then(|| dir.path());
    let sweeper = match options.then {
        WhenReady::Run { .. } | WhenReady::Test(_) => {
            Sweeper::start(options.system_dns.is_some(), temporary, warnings)?
        }
        _ => Sweeper::default(),
    };
    signals.watch(Owner::new(options.exit_with, dir.lock_file()));
    let ready_files = ReadyFiles::new(dir.path(), options.ready_file.as_deref())?;
    let layout = start::prepare_files(dir.path(), options.cluster, output).await?;
    sites::set(&layout, &options.sites)?;
    let web = WebAccess::prepare(&layout)?;
    let dns = match &options.dns {
        Some(dns) => Some(DnsPorts::open(dns, &layout).await?),
        None => None,
    };
    run_settings::set(&layout, dns.as_ref(), &options.hooks)?;
    let ready = ready::describe(&layout, web, dns.as_ref());
    let (nodes, links) = start::create_nodes(&layout, options.chaos, output).await?;
    let nodes = nodes.allowing_checks(&options.allow_checks);
    let control = Control::listen(layout.root())?;
    layout.keep(control.path())?;

    let mut cluster = RunningCluster {
        runner: FaultRunner {
            nodes,
            cluster: ClusterClient::of(&layout),
            program,
            links,
            dns,
            start_times: StartTimes::default(),
            role_faults: RoleFaults::default(),
        },
        layout,
        ready,
        stop_requests: Vec::new(),
        control,
        signals,
        sweeper,
        output,
    };
    let ran = cluster.run_to_end(&options, &ready_files).await;
    drop(ready_files);
    if let Some(cause) = cluster.signals.abandoned {
        warnings.note(&format!("dev: {cause}: stopping"));
    }
    let stopped = cluster.stop(ran.is_ok()).await;
    let ended = match (ran, stopped) {
        (Ok(0), Err(failure)) => Err(failure),
        (ran, stopped) => {
            // The first failure determines the exit status; the second one is only printed.
            if let Err(failure) = stopped {
                output.failure(&failure);
            }
            ran
        }
    };
    // After `dev stop`, the ports and the directory are free.
    let stop_requests = std::mem::take(&mut cluster.stop_requests);
    drop(cluster);
    if let Some(kept) = dir.release(keeps_data(&ended)) {
        warnings.note(&format!(
            "dev: logs and data are kept in {}",
            kept.display()
        ));
    }
    for request in stop_requests {
        request.answer(&stop_answer(&ended)).await;
    }
    ended
}

/// The answer to `dev stop`: the failure of a detached `dev` has no other reader.
fn stop_answer(ended: &Result<u8, Failure>) -> Answer {
    match ended {
        Ok(_) => Answer::Done(FaultReply::default()),
        Err(failure) => Answer::Refused(FaultRejection {
            kind: RejectionKind::Unclean,
            message: format!("the cluster has stopped, but {}", failure.message),
        }),
    }
}

/// Whether logs and data are kept: after failures, but not after usage errors and signals.
fn keeps_data(ended: &Result<u8, Failure>) -> bool {
    match ended {
        Ok(status) => {
            *status != 0
                && !StopSignal::ALL
                    .iter()
                    .any(|signal| signal.status() == *status)
        }
        // A closed output is not a failure of the nodes.
        Err(failure) => failure.exit != Exit::Usage && failure.reason != reasons::OUTPUT.reason(),
    }
}

/// Checks that the file to import can be read, before anything is created or started.
fn check_readable(file: Option<&Path>) -> Result<(), Failure> {
    match file {
        // Reading from a pipe here would consume its data.
        Some(file) if fs::metadata(file).is_ok_and(|found| !found.is_file() && !found.is_dir()) => {
            Ok(())
        }
        // Reads one byte, because a directory can be opened but not read.
        Some(file) if file != Path::new("-") => {
            match File::open(file).and_then(|mut file| file.read(&mut [0])) {
                Ok(_) => Ok(()),
                Err(cause) => Err(Failure::usage(format!(
                    "cannot read {}: {cause}",
                    file.display()
                ))),
            }
        }
        _ => Ok(()),
    }
}

/// `PATH` with the directory of this program first.
fn path_with_program(program: &Path) -> Option<OsString> {
    let ours = program.parent()?.to_owned();
    let others = env::var_os("PATH").unwrap_or_default();
    env::join_paths([ours].into_iter().chain(env::split_paths(&others))).ok()
}

/// The exit status of a child as shells report it: 128 plus the signal number if a signal ended it.
fn status_of(status: ExitStatus) -> u8 {
    let code = status
        .code()
        .or_else(|| status.signal().map(|signal| 128 + signal));
    code.and_then(|code| u8::try_from(code).ok())
        .unwrap_or(u8::MAX)
}

/// Removed from the environment, because they override the configuration of this cluster.
const OTHER_CLUSTERS: [&str; 5] = [
    "ROUTER_HOSTS_SERVER",
    "ROUTER_HOSTS_CERT",
    "ROUTER_HOSTS_KEY",
    "ROUTER_HOSTS_CA",
    "ROUTER_HOSTS_SESSION",
];

/// For the program of `--run`, after a signal. CI systems kill a job some 10 s after the signal, and the nodes need time
/// to stop.
const SCRIPT_LIMIT: Duration = Duration::from_secs(5);

/// Between two updates of the display.
const INTERVAL: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests;
