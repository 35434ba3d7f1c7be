//! The command `assert`: checks a cluster and exits with the result.

use crate::assertions::junit::{self, Case};
use crate::assertions::{self, Assertion};
use crate::output::AssertionReport;
use clap::{Args, Subcommand};
use client::command::{ended, in_one_thread, log, output};
use client::failure::{Failure, chain, reasons};
use client::flags::{Global, parse_duration};
use client::output::Output;
use client::settings::Settings;
use client::signals;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

/// Arguments of `router-hosts assert`.
#[derive(Args, Debug)]
#[command(after_help = "\
Exit status: 0 passed, 1 failed, 5 no node answers. The report lists each difference. Every node of
the cluster is queried directly, and has 3s to answer, or the time of --timeout.

All assertions and runs of `chaos run` can add their results to the same --junit file. Delete it
before a new test run, and distinguish repeated assertions with --name.

Examples:
  router-hosts assert converged --within 5s
  router-hosts assert equal --junit report.xml --name 'equal after the failover'
  router-hosts assert no-lost-writes acked.txt -f json")]
pub struct AssertArgs {
    /// Directory of a `dev` on this machine: selects its cluster unless --config or --server does, and
    /// lets `equal` compare the hosts files on disk [env: ROUTER_HOSTS_DEV]
    #[arg(long, global = true)]
    dir: Option<PathBuf>,
    /// Add the result to this JUnit XML file
    #[arg(long, global = true, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Name of the test in the JUnit file [default: the assertion]
    #[arg(long, global = true, value_name = "TEXT", requires = "junit")]
    name: Option<String>,
    #[command(subcommand)]
    command: AssertCommand,
}

#[derive(Subcommand, Debug)]
enum AssertCommand {
    /// All nodes reach each other, follow one leader, and have written the same records to their files
    #[command(after_help = "\
Stop all writers first: under load, the nodes are rarely at the same revision. Hooks are not checked.

Example:
  router-hosts assert converged --within 30s")]
    Converged {
        /// Repeat the check for up to this time; the last check must begin in time
        #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = parse_duration)]
        within: Duration,
    },
    /// All nodes have the same records, and equal hosts files in each site
    #[command(after_help = "\
Records are compared by their digest, and hosts files by the hash that each node reports; with --dir
or ROUTER_HOSTS_DEV also byte by byte on disk.

Example:
  router-hosts assert equal")]
    Equal {
        /// Repeat the check for up to this time [default: check once]
        #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
        within: Option<Duration>,
    },
    /// Every write in a file of `bench --acked` still exists; an empty file fails
    #[command(
        after_help = "Example:\n  router-hosts bench --for 10s --acked acked.txt\n  router-hosts assert no-lost-writes acked.txt"
    )]
    NoLostWrites {
        /// File that `bench --acked` wrote
        file: PathBuf,
    },
}

/// Runs `router-hosts assert` and returns its exit status.
pub fn run(global: &Global, args: AssertArgs) -> ExitCode {
    log(global);
    signals::listen();
    let variable = |name: &str| std::env::var(name).ok();
    let local = args.dir.clone().or_else(|| {
        let dir = variable("ROUTER_HOSTS_DEV").filter(|dir| !dir.is_empty());
        dir.map(PathBuf::from)
    });
    let mut flags = global.clone();
    let named = flags.config.is_some() || !flags.server.is_empty();
    // --dir overrides a cluster that the environment selects.
    let dir_wins = args.dir.is_some() && !named;
    if dir_wins || (flags.config.is_none() && variable("ROUTER_HOSTS_CONFIG").is_none()) {
        flags.config = local.as_deref().map(|dir| dir.join("client.toml"));
    }
    let environment =
        |name: &str| variable(name).filter(|_| !dir_wins || name == "ROUTER_HOSTS_FORMAT");
    let began = Instant::now();
    let settings = loop {
        let settings = Settings::load(&flags, &environment);
        let last = began.elapsed() + INTERVAL > args.command.within();
        if settings.is_ok() || last || !is_starting(local.as_deref()) {
            break settings;
        }
        thread::sleep(INTERVAL);
    };
    let settings = settings.map_err(|error| Failure::of(reasons::CONFIG, chain(&error)));
    let output = output(global, &settings);
    let result = settings.and_then(|settings| {
        let evaluated = evaluate(args, began, local.as_deref(), &settings, global, &output);
        in_one_thread(evaluated)
    });
    ended(&output, result)
}

/// Whether the `dev` of this directory may still have to write its client configuration.
fn is_starting(local: Option<&Path>) -> bool {
    // `dev` writes this file after all others.
    local.is_some_and(|dir| !dir.join("cluster.json").exists())
}

/// Between two looks for the configuration.
const INTERVAL: Duration = Duration::from_millis(100);

impl AssertCommand {
    /// For how long the check is repeated.
    fn within(&self) -> Duration {
        match self {
            Self::Converged { within } => *within,
            Self::Equal { within } => within.unwrap_or_default(),
            Self::NoLostWrites { .. } => Duration::ZERO,
        }
    }
}

/// Checks the assertion and reports the result. The time for it began at `began`.
async fn evaluate(
    args: AssertArgs,
    began: Instant,
    local: Option<&Path>,
    settings: &Settings,
    global: &Global,
    output: &Output,
) -> Result<(), Failure> {
    let AssertArgs {
        dir: _,
        junit,
        name,
        command,
    } = args;
    let within = command.within().saturating_sub(began.elapsed());
    let assertion = match command {
        AssertCommand::Converged { .. } => Assertion::Converged,
        AssertCommand::Equal { .. } => Assertion::Equal,
        AssertCommand::NoLostWrites { file } => Assertion::NoLostWrites(file),
    };
    junit.as_deref().map(junit::check).transpose()?;
    let report = assertions::check(&assertion, within, local, settings, global.timeout).await;
    let verdict = match &report {
        Ok(report) => verdict(report),
        Err(failure) => Err(failure.clone()),
    };
    if let Some(path) = &junit {
        let own = assertion.to_string();
        let case = Case {
            command: "assert",
            name: name.as_deref().unwrap_or(&own),
            time: began.elapsed(),
            problems: report.as_ref().ok().map(|report| &*report.problems),
            verdict: &verdict,
        };
        junit::add(path, &case)?;
    }
    if let Ok(report) = &report {
        output.report(report)?;
    }
    verdict
}

fn verdict(report: &AssertionReport) -> Result<(), Failure> {
    let AssertionReport {
        assertion,
        problems,
        ..
    } = report;
    match problems.as_slice() {
        [] => Ok(()),
        [only] => Err(Failure::of(
            reasons::ASSERTION,
            format!("{assertion} failed: {only}"),
        )),
        [first, rest @ ..] => Err(Failure::of(
            reasons::ASSERTION,
            format!("{assertion} failed: {first}; and {} more", rest.len()),
        )),
    }
}
