//! The command `dev --test`: its arguments, its reports and its exit status.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Args;
use hosts::Hostname;

use super::StartArgs;
use crate::assertions::junit::{self, Case};
use crate::dev::dns_test::DnsTest;
use crate::dev::dns_test::backend::Backend;
use crate::dev::dns_test::scenario::Scenario;
use crate::dev::last_output::LastOutput;
use crate::dev::{self, DevOptions, WhenReady};
use crate::output::dns_test::{DnsTestReport, Progress, ScenarioReport, Verdict};
use client::command::{in_one_thread, output_without_settings};
use client::flags::{Global, parse_duration};
use client::output::Output;
use reports::failure::{Failure, reasons};

#[derive(Args, Default, PartialEq, Debug)]
pub(super) struct TestArgs {
    /// Judge whether --run survives DNS faults; the program connects to NAME:PORT, which leads
    /// to your running server at BACKEND, a HOST:PORT. Implies one node, and --system-dns without --dns
    #[arg(
        long,
        value_name = "NAME:PORT=BACKEND",
        value_parser = Service::parse,
        group = "dns_server",
        requires = "run",
        conflicts_with_all = ["nodes", "sites", "example", "chaos", "detach", "once", "require_faults"]
    )]
    pub(super) test: Option<Service>,
    /// A shell command that makes the program use the backend; repeated twice a second
    #[arg(long, value_name = "CMD", requires = "test", help_heading = HEADING)]
    request: Option<String>,
    /// The program ends by itself; it must exit with 0, and gets the first three scenarios
    #[arg(long, requires = "test", help_heading = HEADING, conflicts_with = "request")]
    ends: bool,
    /// How long the program may take to connect, to recover or to end [default: 45s]
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, requires = "test", help_heading = HEADING)]
    within: Option<Duration>,
    /// Leave out these scenarios
    #[arg(
        long,
        value_name = "SCENARIO,…",
        value_delimiter = ',',
        requires = "test",
        help_heading = HEADING
    )]
    skip: Vec<Scenario>,
}

/// The value of `--test`.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Service {
    name: Hostname,
    port: u16,
    backend: String,
}

impl Service {
    fn parse(text: &str) -> Result<Self, String> {
        let form = "write it as db.lan:16379=127.0.0.1:6379, and an IPv6 address in brackets";
        let host_and_port = |text: &str| {
            let (host, port) = text.rsplit_once(':')?;
            let port = port.parse::<u16>().ok().filter(|port| *port > 0)?;
            let is_whole = !host.is_empty() && (host.ends_with(']') || !host.contains(':'));
            is_whole.then(|| (host.to_owned(), port))
        };
        let (front, backend) = text.split_once('=').ok_or(form)?;
        let (name, port) = host_and_port(front).ok_or(form)?;
        host_and_port(backend).ok_or(form)?;
        if name.contains('*') {
            return Err("name the one host to which the program connects".to_owned());
        }
        Ok(Self {
            name: Hostname::parse(&name).map_err(|cause| cause.to_string())?,
            port,
            backend: backend.to_owned(),
        })
    }
}

/// Runs the test. A failure of `dev` itself leaves the program untested, and has that exit status.
pub(super) fn run(
    global: &Global,
    dir: Option<PathBuf>,
    service: Service,
    args: StartArgs,
) -> ExitCode {
    let began = Instant::now();
    let output = output_without_settings(global);
    let junit_file = args.junit.clone();
    if let Err(failure) = junit_file.as_deref().map(junit::remove).transpose() {
        output.failure(&failure);
        return ExitCode::from(UNTESTED);
    }

    // The lines about the start and the stop of the cluster would hide the results.
    let quiet = output_without_settings(&Global {
        quiet: true,
        ..global.clone()
    });
    let progress = Progress::new(output.clone());
    let scope = scope(&args.test);
    let ran = options(dir, service, args, progress.clone(), &quiet)
        .and_then(|options| in_one_thread(dev::run(options, &quiet)));

    let mut scenarios = progress.scenarios();
    let has_results = !scenarios.is_empty();
    let why_not_run = match &ran {
        Ok(0) => "not run: the program has not passed `connect`".to_owned(),
        Ok(_) => "the run was interrupted".to_owned(),
        Err(failure) => failure.message.clone(),
    };
    for scenario in Scenario::ALL.into_iter().skip(scenarios.len()) {
        let detail = why_not_run.clone();
        scenarios.push(ScenarioReport::new(scenario, Verdict::Untested, detail));
    }
    let verdicts = scenarios.iter().map(|report| report.verdict);
    let verdict = verdicts.max().unwrap_or(Verdict::Untested);
    let report = DnsTestReport {
        verdict,
        scope: (verdict == Verdict::Passed).then_some(scope),
        took_ms: u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX),
        scenarios,
    };

    let signal_status = ran.as_ref().ok().copied().filter(|status| *status != 0);
    let mut failures = Vec::from_iter(ran.err());
    if let Some(scope) = report.scope {
        failures.extend(progress.print(&format!("{scope}\n")).err());
    }
    if has_results {
        failures.extend(output.report(&report).err());
    }
    if let Some(file) = &junit_file {
        failures.extend(write_junit(file, &report).err());
    }
    for failure in &failures {
        output.failure(failure);
    }
    ExitCode::from(signal_status.unwrap_or(match report.verdict {
        Verdict::Failed => FAILED,
        Verdict::Passed if failures.is_empty() => 0,
        _ => UNTESTED,
    }))
}

/// What a pass shows. `dev` knows no protocol, so only the user's own command can show that work succeeds.
const fn scope(args: &TestArgs) -> &'static str {
    if args.ends {
        "shown: it connects and exits with 0 despite these faults; not shown: work that its exit status does not reflect"
    } else if args.request.is_some() {
        "shown: it connects and --request succeeds after these faults; not shown: work that --request does not check"
    } else {
        "shown: it connects again after these faults; not shown: that it logs in and its work succeeds (--request checks that)"
    }
}

fn options(
    dir: Option<PathBuf>,
    service: Service,
    mut args: StartArgs,
    progress: Progress,
    quiet: &Output,
) -> Result<DevOptions, Failure> {
    let TestArgs {
        test: _,
        request,
        ends,
        within,
        skip,
    } = std::mem::take(&mut args.test);
    let is_left = |scenario: &Scenario| {
        *scenario != Scenario::Connect
            && !skip.contains(scenario)
            && !(ends && scenario.needs_server())
    };
    if !Scenario::ALL.iter().any(is_left) {
        return Err(Failure::usage("--skip leaves no scenario with a fault"));
    }
    let mut words = std::mem::take(&mut args.run).into_iter();
    let test = DnsTest {
        name: service.name,
        port: service.port,
        // Before the namespaces, which have another resolver and can have another network.
        backend: Arc::new(Backend::find(&service.backend)?),
        program: words.next().expect("--test requires --run"),
        args: words.collect(),
        request,
        ends,
        within: within.unwrap_or(WITHIN),
        skipped: skip,
        progress,
    };

    args.nodes = Some(1);
    args.system_dns = args.dns.is_none();
    Ok(DevOptions {
        then: WhenReady::Test(Box::new(test)),
        ..super::options(dir, args, LastOutput::default(), quiet)?
    })
}

/// Writes one test for each scenario. An untested one is an error.
fn write_junit(file: &Path, report: &DnsTestReport) -> Result<(), Failure> {
    for scenario in &report.scenarios {
        let name = scenario.scenario.word();
        let explanation = scenario.explanation();
        let verdict = match scenario.verdict {
            Verdict::Skipped => {
                junit::add_skipped(file, "dev", name, &scenario.detail)?;
                continue;
            }
            Verdict::Passed => Ok(()),
            Verdict::Failed => Err(scenario.detail.clone()),
            Verdict::Untested => Err([vec![scenario.detail.clone()], explanation.clone()]
                .concat()
                .join("\n")),
        };
        let case = Case {
            command: "dev",
            name,
            time: Duration::from_millis(scenario.took_ms),
            problems: (scenario.verdict == Verdict::Failed).then_some(explanation.as_slice()),
            verdict: &verdict.map_err(|message| Failure::of(reasons::ASSERTION, message)),
        };
        junit::add(file, &case)?;
    }
    Ok(())
}

const HEADING: &str = "Options of --test";

/// Java caches an address for 30 s.
const WITHIN: Duration = Duration::from_secs(45);

/// Exit statuses.
const FAILED: u8 = 1;
const UNTESTED: u8 = 2;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backend_is_an_address_or_a_name_with_a_port() {
        for backend in ["127.0.0.1:6379", "[::1]:6379", "redis_1:6379"] {
            let service = Service::parse(&format!("DB.lan:16379={backend}")).unwrap();
            assert_eq!(service.name.as_str(), "db.lan");
            assert_eq!((service.port, &*service.backend), (16379, backend));
        }
    }

    #[test]
    fn a_service_needs_one_name_and_both_ports() {
        for text in [
            "db.lan:1",
            "db.lan=redis:1",
            "db.lan:1=redis",
            "db.lan:0=redis:1",
            "db.lan:1=:1",
            "db.lan:1=::1",
            "db.lan:1=redis:65536",
            "*.lan:1=redis:1",
            "127.0.0.1:1=redis:1",
        ] {
            assert!(Service::parse(text).is_err(), "{text}");
        }
    }
}
