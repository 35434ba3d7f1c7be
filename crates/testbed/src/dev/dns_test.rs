//! `dev --test`: judges whether an unchanged program survives DNS faults, by its queries and connections.
//!
//! Each [`scenario`] starts the [`program`] anew, in a [`trial`]. The name has addresses on loopback, from which the
//! [`forwarder`] passes each connection to the user's [`backend`]. The [`outcome`] says what was seen. A scenario that
//! has tested nothing never passes.

pub(crate) mod backend;
mod forwarder;
mod outcome;
mod program;
pub(crate) mod scenario;
mod trial;

use std::ffi::OsString;
use std::future::pending;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use hosts::Hostname;
use tokio::process::Command;

use super::dns::{Proxy, QueryFilter};
use super::failure::io_failure;
use super::running::RunningCluster;
use super::signals::StopSignal;
use super::start::{own_command, run_silently};
use super::system_dns::{self, SystemDns};
use crate::output::dns_test::{Progress, ScenarioReport, Verdict};
use backend::Backend;
use forwarder::Ports;
use outcome::Outcome;
use program::Program;
use reports::failure::reasons::{self, FailureReason};
use reports::failure::{Exit, Failure};
use scenario::{Judge, Rules, Scenario};
use trial::Trial;

/// The options of `dev --test`.
pub(crate) struct DnsTest {
    pub(crate) name: Hostname,
    /// The port to which the program connects.
    pub(crate) port: u16,
    pub(crate) backend: Arc<Backend>,
    pub(crate) program: OsString,
    pub(crate) args: Vec<OsString>,
    /// A shell command that makes the program use the backend.
    pub(crate) request: Option<String>,
    pub(crate) ends: bool,
    pub(crate) within: Duration,
    pub(crate) skipped: Vec<Scenario>,
    /// Gets each result.
    pub(crate) progress: Progress,
}

impl DnsTest {
    /// Fails if another server has the port, so that the user need not wait for a cluster.
    pub(super) fn check_port(&self) -> Result<(), Failure> {
        Ports::reserve(self).map(drop)
    }
}

/// Runs the scenarios. Returns the signal, if one has ended the run.
///
/// # Errors
/// The program, the backend or the cluster cannot be used.
pub(super) async fn run(
    cluster: &mut RunningCluster<'_>,
    test: &DnsTest,
    system_dns: Option<&SystemDns>,
) -> Result<Option<StopSignal>, Failure> {
    add_name(cluster, &test.name).await?;
    let mut judge = Judge::new(Rules {
        ends: test.ends,
        has_request: test.request.is_some(),
        within: test.within,
    });
    for scenario in Scenario::ALL {
        let began = Instant::now();
        let known = if test.skipped.contains(&scenario) {
            Some(Outcome::Skipped)
        } else {
            judge.foresee(scenario)
        };
        if let Some(outcome) = known {
            test.progress.add(outcome.report(scenario, Vec::new()))?;
            continue;
        }

        let spinner = test.progress.output().waiting(scenario.word());
        let mut trial = prepare(cluster, test, system_dns).await?;
        let judged = tokio::select! {
            outcome = judge.run(scenario, &mut trial) => outcome.map(Ok),
            signal = cluster.until_signal() => signal.map(Err),
            failure = resolver_lost(system_dns) => Err(failure),
        };
        let last_lines = trial.end().await;
        drop(spinner);
        let outcome = match judged? {
            Ok(outcome) => outcome,
            Err(signal) => return Ok(Some(signal)),
        };
        system_dns.map(SystemDns::check).transpose()?;

        let mut report = outcome.report(scenario, last_lines);
        report.took_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
        // The other scenarios would fail for the same reason.
        if scenario == Scenario::Connect && report.verdict != Verdict::Passed {
            add_setup_hints(&mut report, cluster, test, system_dns);
            test.progress.add(report)?;
            break;
        }
        test.progress.add(report)?;
    }
    Ok(None)
}

/// Creates the name, unless the cluster has it. Each trial gives it another address.
async fn add_name(cluster: &RunningCluster<'_>, name: &Hostname) -> Result<(), Failure> {
    let mut import = own_command(&cluster.runner.program, &cluster.layout);
    import.args(["host", "import", "-", "--from=hosts", "--conflict=move"]);
    run_silently(&mut import, &format!("127.53.0.1 {name}\n"))
        .await
        .map_err(|cause| io_failure(reasons::IMPORT, &format!("cannot add {name}"), &cause))
}

/// A trial at new addresses, so that no connection and no cached answer of an earlier one counts.
async fn prepare<'a>(
    cluster: &RunningCluster<'_>,
    test: &'a DnsTest,
    system_dns: Option<&SystemDns>,
) -> Result<Trial<'a>, Failure> {
    let ports = Ports::reserve(test)?;
    let point_to = |address: IpAddr| {
        let mut update = own_command(&cluster.runner.program, &cluster.layout);
        update.args(["host", "update", test.name.as_str(), "--ttl=1", "--wait"]);
        update.arg(format!("--ip={address}"));
        update
    };
    trial::change_name(&mut point_to(ports.addresses.old)).await?;
    let move_name = point_to(ports.addresses.new);

    let user_command = |program: &OsString| -> Command {
        let mut command = cluster.command(program);
        for name in system_dns::resolver_variables(cluster.ready.dns) {
            command.env_remove(name);
        }
        if let Some(system_dns) = system_dns {
            system_dns.prepare(&mut command);
        }
        command
    };
    let mut command = user_command(&test.program);
    command.args(&test.args);
    let request = test.request.as_ref().map(|line| {
        let mut shell = user_command(&"/bin/sh".into());
        shell.args(["-c", line]);
        shell
    });
    let program = Program::new(command, request, cluster.output)?;
    Trial::new(test, Arc::clone(proxy(cluster)), ports, move_name, program)
}

/// A failure that the user's program or backend has caused. The logs of the node are of no use then, and are not kept.
fn setup_failure(row: FailureReason, what: &str, cause: &io::Error) -> Failure {
    Failure {
        exit: Exit::Usage,
        ..io_failure(row, what, cause)
    }
}

fn proxy<'a>(cluster: &'a RunningCluster<'_>) -> &'a Arc<Proxy> {
    let dns = cluster.runner.dns.as_ref();
    &dns.expect("--test implies a DNS server").proxy
}

async fn resolver_lost(system_dns: Option<&SystemDns>) -> Failure {
    match system_dns {
        Some(system_dns) => system_dns.lost().await,
        None => pending().await,
    }
}

/// Adds the ways in which `dev` itself can keep a program from working.
fn add_setup_hints(
    report: &mut ScenarioReport,
    cluster: &RunningCluster<'_>,
    test: &DnsTest,
    system_dns: Option<&SystemDns>,
) {
    let DnsTest { name, port, .. } = test;
    let all = proxy(cluster).queries(&QueryFilter::all());
    let is_asked = all.queries.iter().any(|query| query.name == name.as_str());
    let has_upstream = proxy(cluster).has_upstream();
    report
        .hints
        .extend(super::lookup_hints::of_failure(&all.queries, has_upstream));
    if !is_asked {
        let resolver = match (system_dns, cluster.ready.dns) {
            (None, Some(address)) => format!(", with the DNS server at {address}"),
            _ => String::new(),
        };
        report.hints.push(format!(
            "no query for {name} has arrived: let the program connect to {name}:{port}{resolver}, and keep that name out of /etc/hosts"
        ));
    }
    if system_dns.is_some_and(|system_dns| system_dns.is_isolated) {
        report.hints.push(format!(
            "the program has a network of its own, with no service but {name}:{port}: if it needs others, run `dev` with sudo"
        ));
    }
}
