//! The command `chaos`: faults on the nodes of a running `dev`, and on the links between them.

pub(super) mod dns;

use crate::assertions::junit::{self, Case};
use crate::chaos;
use crate::dev::control::{Direction, FaultReply, LinkFault, LinkFaultKind, Request};
use crate::dev::node_selector::NodeAction;
use crate::output::{ChaosPlan, ChaosReport, ChaosRun};
use clap::{Args, Subcommand, ValueEnum};
use client::command::{ended, in_one_thread, output, settings};
use client::flags::{Global, parse_duration};
use client::output::Output;
use client::settings::Settings;
use client::signals;
use reports::failure::{Failure, chain, reasons};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};
use tokio::time::timeout;

/// Arguments of `router-hosts chaos`.
#[derive(Args, Debug)]
#[command(after_help = "\
NODE is a name such as n2, `leader`, `follower` (the first running node that does not lead) or
`all`. A fault stays active until it is healed, and several can be active at once. Faults of links,
disks and hooks need `dev --chaos`. Clients connect to the nodes directly, so a node that is cut off
still answers them.

In `restart`, `resume` and `heal`, `leader` and `follower` mean the node that the fault was applied
to: after `kill leader`, `restart leader` starts the killed node again, not the new leader.

Examples:
  router-hosts chaos kill leader
  router-hosts chaos partition leader
  router-hosts chaos delay all --by 20ms --jitter 5ms
  router-hosts chaos status -f json
  router-hosts chaos heal
  router-hosts chaos run --seed 7 --for 60s")]
pub struct ChaosArgs {
    /// Directory of the running `dev` [env: ROUTER_HOSTS_DEV]
    #[arg(long, global = true)]
    dir: Option<PathBuf>,
    #[command(subcommand)]
    command: ChaosCommand,
}

#[derive(Subcommand, Debug)]
enum ChaosCommand {
    /// Kill nodes (SIGKILL); they stay down until restarted or healed
    #[command(after_help = "Example:\n  router-hosts chaos kill leader")]
    Kill(NodeArgs),
    /// Stop nodes gracefully, start them again, and wait until they serve
    #[command(after_help = "Example:\n  router-hosts chaos restart all")]
    Restart(NodeArgs),
    /// Pause nodes (SIGSTOP)
    #[command(after_help = "Example:\n  router-hosts chaos pause follower")]
    Pause(NodeArgs),
    /// Resume paused nodes (SIGCONT)
    #[command(
        after_help = "Example:\n  router-hosts chaos pause follower\n  router-hosts chaos resume all"
    )]
    Resume(NodeArgs),
    /// Cut nodes off from all others; nodes named together stay connected with each other
    #[command(after_help = "\
Data on established connections are held back, and delivered after the partition if both nodes have
kept the connection; they close it after some 2 s. New connections are accepted and get no answer
while either direction is cut, so a one-way partition soon stops both directions, as with real TCP.

Examples:
  router-hosts chaos partition leader
  router-hosts chaos partition n1 n2
  router-hosts chaos partition n1 --from n2
  router-hosts chaos partition leader --one-way=in")]
    Partition(LinkArgs),
    /// Delay traffic between nodes
    #[command(after_help = "\
All data are delayed by --by, plus or minus a random part of --jitter, and keep their order. Without
--from and --one-way this affects all links of the nodes, in both directions. With the default
`[raft]` settings, keep the round trip within 250 ms: if no quorum confirms the leader in time,
most writes are rejected.

Examples:
  router-hosts chaos delay leader --by 20ms
  router-hosts chaos delay all --by 25ms --jitter 10ms --seed 7")]
    Delay {
        #[command(flatten)]
        links: LinkArgs,
        /// Delay in each direction, such as 75ms; at most 1m
        #[arg(long, value_name = "DURATION", value_parser = delay)]
        by: Duration,
        /// Maximum random deviation from --by, which it must not exceed [default: 0]
        #[arg(long, value_name = "DURATION", value_parser = delay)]
        jitter: Option<Duration>,
        /// Seed of the random numbers
        #[arg(long, default_value_t = 0)]
        seed: u64,
    },
    /// Drop packets between nodes
    #[command(after_help = "\
TCP repeats lost packets, so a loss delays data: a lost piece (up to 16 KiB) arrives 200 ms late,
after two losses 600 ms late, and so on. After 6 losses in a row its connection is reset. The first
packet of a connection is repeated after 1 s. To lose all data, use `router-hosts chaos partition`.

Examples:
  router-hosts chaos drop follower --probability 0.05
  router-hosts chaos drop n1 --from n3 --probability 20% --one-way")]
    Drop {
        #[command(flatten)]
        links: LinkArgs,
        /// Probability that a piece is lost: 0.001 to 0.999, or 0.1% to 99.9%
        #[arg(long, value_name = "P", value_parser = probability)]
        probability: u16,
        /// Seed of the random numbers
        #[arg(long, default_value_t = 0)]
        seed: u64,
    },
    /// Fail disk writes with ENOSPC
    #[command(after_help = "\
This affects the log, snapshots and the hosts file, from the next write on. The node itself fails
the writes; no real disk is filled. A node that cannot write its log exits, as on a full disk;
`heal` starts it again.

Example:
  router-hosts chaos disk-full follower")]
    DiskFull(NodeArgs),
    /// Fail the hook `chaos` of nodes, which makes the cluster degraded
    #[command(after_help = "\
Every node of `dev --chaos` has this hook. It runs after the next change of the hosts file; after
`heal`, its next run succeeds.

Example:
  router-hosts chaos hook-fail all")]
    HookFail(NodeArgs),
    /// Break the DNS answers for a name, or list the queries
    Dns(dns::DnsArgs),
    /// End all faults of nodes and their links; start or resume nodes that do not run
    #[command(after_help = "Examples:\n  router-hosts chaos heal\n  router-hosts chaos heal n2")]
    Heal {
        /// Name, `leader`, `follower`, `all`, or the name of a DNS fault [default: all]
        #[arg(value_name = "NODE")]
        nodes: Vec<String>,
    },
    /// Run a seeded schedule of faults
    #[command(after_help = "\
The schedule has one fault at a time, on the current leader or a follower, and heals each before the
next. The same seed and duration give the same schedule on every cluster; a longer run begins with
the faults of a shorter one. During the run, one host is changed continuously through any node, and
deleted at the end. All faults are healed at the end, also after Ctrl-C.

Exit status: 0 passed: every fault took effect, no node exited by itself, the nodes converged, and
no acknowledged write of the run is lost; 1 failed, with the reasons in the report; 3 a fault or
another run is already active.

Examples:
  router-hosts chaos run --seed 7 --plan
  router-hosts chaos run --seed 7 --for 60s -f json")]
    Run {
        /// Seed of the schedule [default: random; the report shows it]
        #[arg(long)]
        seed: Option<u64>,
        /// Duration of the run, 12s to 24h
        #[arg(long = "for", value_name = "DURATION", default_value = "60s", value_parser = run_length)]
        time: Duration,
        /// Only show the schedule; this needs no cluster
        #[arg(long)]
        plan: bool,
        /// Add the result to this JUnit XML file, as `router-hosts assert` does
        #[arg(long, value_name = "FILE", conflicts_with = "plan")]
        junit: Option<PathBuf>,
        /// Name of the test in the JUnit file [default: chaos run --seed N]
        #[arg(long, value_name = "TEXT", requires = "junit")]
        name: Option<String>,
    },
    /// Show the nodes and the active faults
    #[command(after_help = "Example:\n  router-hosts chaos status -f json")]
    Status,
}

#[derive(Args, Debug)]
struct NodeArgs {
    /// Name, `leader`, `follower` or `all`
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<String>,
}

#[derive(Args, Debug)]
struct LinkArgs {
    /// Name, `leader`, `follower` or `all`
    #[arg(required = true, value_name = "NODE")]
    nodes: Vec<String>,
    /// Only the links with these nodes [default: with all others]
    #[arg(long, value_name = "NODE,…", value_delimiter = ',')]
    from: Vec<String>,
    /// Only one direction: what the nodes named first send (out) or receive (in)
    #[arg(long, value_name = "WAY", num_args = 0..=1, require_equals = true, default_missing_value = "out")]
    one_way: Option<OneWayArg>,
}

#[derive(ValueEnum, Copy, Clone, Debug)]
enum OneWayArg {
    /// Data that the nodes send
    Out,
    /// Data that the nodes receive
    In,
}

/// Parses the duration of a run: long enough for a fault, short enough to keep the schedule in memory.
fn run_length(text: &str) -> Result<Duration, String> {
    match parse_duration(text)? {
        time if time < chaos::LENGTH_MIN => {
            Err("the minimum is 12s, for one fault and its recovery".to_owned())
        }
        time if time > LENGTH_MAX => Err("the maximum is 24h".to_owned()),
        time => Ok(time),
    }
}

/// Some ten thousand faults.
const LENGTH_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// Parses a delay of whole milliseconds.
fn delay(text: &str) -> Result<Duration, String> {
    match parse_duration(text)? {
        time if time > DELAY_MAX => {
            Err("the maximum is 1m; to cut a link, see `chaos partition`".to_owned())
        }
        time if time.subsec_nanos() % 1_000_000 != 0 => Err("use whole milliseconds".to_owned()),
        time => Ok(time),
    }
}

/// Longer than every timeout between nodes.
const DELAY_MAX: Duration = Duration::from_secs(60);

/// Parses a probability and returns it in thousandths.
fn probability(text: &str) -> Result<u16, String> {
    let (digits, scale) = match text.strip_suffix('%') {
        Some(percent) => (percent, 10.0),
        None => (text, 1000.0),
    };
    let parsed: Option<f64> = digits.trim().parse().ok();
    let thousandths = parsed.map(|number| (number * scale).round());
    match thousandths.filter(|number| (1.0..=999.0).contains(number)) {
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a whole number from 1 to 999"
        )]
        Some(number) => Ok(number as u16),
        None => Err("write it as 0.05 or 5%, at least 0.001 and at most 0.999".to_owned()),
    }
}

/// Runs `router-hosts chaos` and returns its exit status.
pub fn run(global: &Global, args: ChaosArgs) -> ExitCode {
    let output = output(global, &settings(global));
    let result = in_one_thread(execute(args, global.timeout, &output));
    ended(&output, result)
}

async fn execute(args: ChaosArgs, limit: Option<Duration>, output: &Output) -> Result<(), Failure> {
    let ChaosArgs { dir, command } = args;
    let command = match command {
        ChaosCommand::Run {
            seed,
            time,
            plan,
            junit,
            name,
        } => {
            let seed = seed.map_or_else(random_seed, Ok)?;
            if plan {
                let steps = chaos::draw(seed, time);
                return output.report(&ChaosPlan::of(seed, time, &steps));
            }
            let name = name.unwrap_or_else(|| format!("chaos run --seed {seed}"));
            if let Some(path) = &junit {
                junit::begin(path, "chaos", &name)?;
            }
            let began = Instant::now();
            let report = run_plan(&chaos::directory(dir)?, seed, time, limit, output).await;
            let verdict = report.as_ref().map_err(Failure::clone).and_then(verdict);
            if let Some(path) = &junit {
                let case = Case {
                    command: "chaos",
                    name: &name,
                    time: began.elapsed(),
                    problems: report.as_ref().ok().map(|report| &*report.problems),
                    verdict: &verdict,
                };
                junit::add(path, &case)?;
            }
            return verdict;
        }
        command => command,
    };
    let dir = chaos::directory(dir)?;
    let (name, request) = command.request()?;
    let done = (request.verb != NodeAction::Status).then(|| request.verb.done());
    let reply = chaos::send(&dir, &request);
    let reply = match limit {
        None => reply.await,
        Some(limit) => timeout(limit, reply)
            .await
            .unwrap_or_else(|_| Err(timed_out(&dir, limit, request.verb))),
    };
    let FaultReply {
        nodes,
        faults,
        queries,
        is_name_unknown,
        unmet,
        absorbed,
        ..
    } = reply?;
    let untested: Vec<_> = unmet
        .iter()
        .map(|fault| format!("no query has met the fault {fault}"))
        .chain(absorbed)
        .collect();
    output.warn(&untested);
    if request.queries.is_some() {
        if !queries.complete {
            let dropped = queries.dropped;
            output.note(&format!(
                "note: the list lacks the {dropped} oldest queries that `dev` received"
            ));
        }
        return output.report(&queries);
    }
    if let Some(name) = request.dns.map(|fault| fault.name) {
        if let Some(warning) = dns::hosts_warning(&dir, &name) {
            output.note(&warning);
        }
        if is_name_unknown {
            output.note(&format!(
                "warning: without this fault, nothing answers {name}: check the spelling, or add the name with `router-hosts host add`"
            ));
        }
    }
    output.report(&ChaosReport {
        verb: name,
        done,
        nodes,
        faults,
        untested,
    })
}

/// The failure of a request without an answer in time. `dev` continues with it.
fn timed_out(dir: &Path, limit: Duration, verb: NodeAction) -> Failure {
    let (dir, limit) = (dir.display(), humantime::format_duration(limit));
    let message = format!("the `dev` in {dir} did not answer within {limit}");
    match verb {
        NodeAction::Status => Failure::of(reasons::CONTROL_LATE, message),
        _ => Failure::of(
            reasons::CONTROL_ENDED,
            format!("{message}; it may still execute the request"),
        )
        .hint("run `router-hosts chaos status` to see the nodes and faults"),
    }
}

/// Runs a schedule and prints the report.
async fn run_plan(
    dir: &Path,
    seed: u64,
    time: Duration,
    limit: Option<Duration>,
    output: &Output,
) -> Result<ChaosRun, Failure> {
    signals::listen();
    let flags = Global {
        config: Some(dir.join("client.toml")),
        ..Global::default()
    };
    // The environment may select another cluster.
    let settings = Settings::load(&flags, &|_| None)
        .map_err(|error| Failure::of(reasons::CONFIG, chain(&error)))?;
    let report = chaos::run(dir, &settings, (seed, time), limit, output).await?;
    output.report(&report)?;
    Ok(report)
}

fn verdict(report: &ChaosRun) -> Result<(), Failure> {
    match report.problems.as_slice() {
        [] => Ok(()),
        [only] => Err(Failure::of(reasons::CHAOS_RUN, only)),
        [first, rest @ ..] => Err(Failure::of(
            reasons::CHAOS_RUN,
            format!("{first}; and {} more", rest.len()),
        )),
    }
}

/// A random seed of 32 bits, short enough to type.
fn random_seed() -> Result<u64, Failure> {
    let mut bits = [0; 4];
    getrandom::fill(&mut bits).map_err(|cause| {
        Failure::usage(format!(
            "cannot generate a seed, name one with --seed: {cause}"
        ))
    })?;
    Ok(u32::from_be_bytes(bits).into())
}

impl ChaosCommand {
    /// The name of the command, and its request to `dev`.
    fn request(self) -> Result<(&'static str, Request), Failure> {
        Ok(match self {
            Self::Kill(NodeArgs { nodes }) => ("kill", Request::of(NodeAction::Kill, nodes)),
            Self::Restart(NodeArgs { nodes }) => {
                ("restart", Request::of(NodeAction::Restart, nodes))
            }
            Self::Pause(NodeArgs { nodes }) => ("pause", Request::of(NodeAction::Pause, nodes)),
            Self::Resume(NodeArgs { nodes }) => ("resume", Request::of(NodeAction::Resume, nodes)),
            Self::DiskFull(NodeArgs { nodes }) => {
                ("disk-full", Request::of(NodeAction::DiskFull, nodes))
            }
            Self::HookFail(NodeArgs { nodes }) => {
                ("hook-fail", Request::of(NodeAction::HookFail, nodes))
            }
            Self::Dns(fault) => ("dns", fault.request()?),
            Self::Heal { nodes } => ("heal", Request::of(NodeAction::Heal, nodes)),
            // `execute` handles runs before.
            Self::Status | Self::Run { .. } => {
                ("status", Request::of(NodeAction::Status, Vec::new()))
            }
            Self::Partition(links) => (
                "partition",
                links.request(NodeAction::Partition, LinkFaultKind::Cut, 0),
            ),
            Self::Delay {
                links,
                by,
                jitter,
                seed,
            } => {
                let jitter = jitter.unwrap_or_default();
                if jitter > by {
                    return Err(Failure::usage(
                        "--jitter is more than --by: the delay would be negative",
                    ));
                }
                let kind = LinkFaultKind::Delay {
                    by_ms: millis(by),
                    jitter_ms: millis(jitter),
                };
                ("delay", links.request(NodeAction::Delay, kind, seed))
            }
            Self::Drop {
                links,
                probability,
                seed,
            } => {
                let kind = LinkFaultKind::Drop {
                    thousandths: probability,
                };
                ("drop", links.request(NodeAction::Drop, kind, seed))
            }
        })
    }
}

impl LinkArgs {
    fn request(self, verb: NodeAction, kind: LinkFaultKind, seed: u64) -> Request {
        let Self {
            nodes,
            from,
            one_way,
        } = self;
        Request {
            verb,
            nodes,
            dns: None,
            queries: None,
            links: Some(LinkFault {
                from,
                way: match one_way {
                    None => Direction::Both,
                    Some(OneWayArg::Out) => Direction::Out,
                    Some(OneWayArg::In) => Direction::In,
                },
                kind,
                seed,
            }),
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probability_is_a_fraction_or_a_percentage() {
        for (text, thousandths) in [("0.05", 50), ("5%", 50), ("99.9%", 999), ("0.001", 1)] {
            assert_eq!(probability(text), Ok(thousandths), "{text}");
        }
        for text in [
            "0",
            "1",
            "100%",
            "0.0001",
            "-0.1",
            "5 percent",
            "NaN",
            "inf",
            "",
            "%",
        ] {
            assert!(probability(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_run_is_long_enough_for_a_fault() {
        assert_eq!(run_length("12s"), Ok(Duration::from_secs(12)));
        assert_eq!(run_length("1h"), Ok(Duration::from_secs(3600)));
        for text in ["11s", "25h", "0s", "long"] {
            assert!(run_length(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_delay_is_whole_milliseconds_up_to_a_minute() {
        assert_eq!(delay("75ms"), Ok(Duration::from_millis(75)));
        assert_eq!(delay("1m"), Ok(Duration::from_secs(60)));
        for text in ["0s", "61s", "1us", "1ms 1us", "soon"] {
            assert!(delay(text).is_err(), "{text}");
        }
    }
}
