//! How a scenario has ended, and what follows from that: the verdict, the words for what was seen, and the likely bug.

use std::time::Duration;

use super::scenario::Scenario;
use crate::dev::faults::active::counted;
use crate::output::dns_test::{ScenarioReport, Verdict};
use reports::failure::escaped;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    Passed {
        phase: Phase,
        took: Duration,
        fault_queries: u64,
        kept: Option<Kept>,
    },
    /// The program has exited.
    Ended {
        phase: Phase,
        status: u8,
        has_worked: bool,
        fault_queries: u64,
    },
    NotWorking {
        phase: Phase,
        lack: Lack,
        waited: Duration,
        queries: u64,
        last_request: Option<LastRequest>,
    },
    /// The program works, but has fewer lasting connections than it restores without a DNS fault.
    PartlyDead {
        phase: Phase,
        found: usize,
        usual: usize,
        waited: Duration,
    },
    Flood {
        queries: u64,
        time: Duration,
    },
    /// A program that should end by itself has not.
    StillRuns {
        waited: Duration,
    },
    /// No query has met the fault.
    NoQuery {
        waited: Duration,
    },
    /// An earlier scenario has shown that no query would meet the fault.
    NeverAsksAgain,
    /// The scenario is not for a program that ends by itself.
    NeedsServer,
    Skipped,
}

/// The last thing that has happened to the program.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// It was started without a fault.
    Started,
    /// Its connections were closed, without a fault.
    Closed,
    /// It was started, and the first address of the name refuses connections.
    DeadAddress,
    Moved,
    Outage,
    Healed,
    /// It has done what the scenario asks.
    Connected,
}

/// The connections that a program keeps open without a DNS fault.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Kept {
    /// It restores this many after they were closed.
    Restored(usize),
    /// None, and no `--request` shows that it works. A refused login looks like one connection for each request.
    Nothing,
}

/// What is missing for the program to work.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Lack {
    Connection,
    /// It connects only to the address from before the move.
    NewAddress,
    /// Bytes in both directions.
    Exchange,
    /// A successful `--request`.
    Request,
}

/// The state of the newest `--request`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum LastRequest {
    Hangs,
    Ended {
        status: u8,
        last_line: Option<String>,
    },
}

impl Outcome {
    /// The report, without a time. It has the `last_lines` of the program unless it is a plain pass.
    pub(super) fn report(&self, scenario: Scenario, mut last_lines: Vec<String>) -> ScenarioReport {
        let verdict = self.verdict(scenario);
        let keeps_nothing = matches!(
            self,
            Self::Passed {
                kept: Some(Kept::Nothing),
                ..
            }
        );
        let hint = match verdict {
            Verdict::Failed => Some(self.bug(scenario)),
            Verdict::Untested => self.next_step(scenario),
            Verdict::Passed if keeps_nothing && !last_lines.is_empty() => {
                last_lines.drain(..last_lines.len().saturating_sub(DOUBTFUL_LINES_MAX));
                Some(
                    "a refused login looks the same: check this output from the run without a fault, or add --request",
                )
            }
            Verdict::Passed | Verdict::Skipped => {
                last_lines.clear();
                None
            }
        };
        ScenarioReport {
            hints: hint.into_iter().map(str::to_owned).collect(),
            output: last_lines,
            ..ScenarioReport::new(scenario, verdict, self.seen())
        }
    }

    /// A program fails only by what it does after it has met a fault.
    pub(super) fn verdict(&self, scenario: Scenario) -> Verdict {
        let has_met_fault = match *self {
            Self::Passed { .. } => return Verdict::Passed,
            Self::Skipped | Self::NeedsServer => return Verdict::Skipped,
            Self::NoQuery { .. } | Self::NeverAsksAgain => false,
            Self::Ended { phase, .. } if scenario == Scenario::Move => phase != Phase::Started,
            Self::Ended { fault_queries, .. } => fault_queries > 0,
            Self::NotWorking { phase, queries, .. } => match phase {
                Phase::Started | Phase::Closed => false,
                Phase::DeadAddress => queries > 0,
                Phase::Moved | Phase::Outage | Phase::Healed | Phase::Connected => true,
            },
            Self::Flood { .. } | Self::PartlyDead { .. } => true,
            Self::StillRuns { .. } => scenario != Scenario::Connect,
        };
        if has_met_fault {
            Verdict::Failed
        } else {
            Verdict::Untested
        }
    }

    fn seen(&self) -> String {
        match self {
            Self::Passed {
                phase,
                took,
                fault_queries,
                kept,
            } => {
                let connected = format!("connected {:.1} s {}", took.as_secs_f64(), phase.words());
                match (phase, kept) {
                    (Phase::Healed, _) => {
                        format!("{connected}; {} met the fault", queries(*fault_queries))
                    }
                    (_, Some(Kept::Restored(count))) => {
                        let connections = hosts::counted(*count, "lasting connection");
                        format!("{connected}; restores {connections}")
                    }
                    (_, Some(Kept::Nothing)) => format!("{connected}; keeps no connection open"),
                    _ => connected,
                }
            }
            Self::Ended {
                phase: Phase::Outage,
                status,
                fault_queries: 0,
                ..
            } => format!("ended with status {status} before a query met the fault"),
            Self::Ended { phase, status, .. } => {
                format!("ended with status {status} {}", phase.words())
            }
            Self::NotWorking {
                phase,
                lack,
                waited,
                queries: count,
                last_request,
            } => {
                let what = match lack {
                    Lack::Connection => "no connection",
                    Lack::NewAddress => "no connection to the new address",
                    Lack::Exchange => "no connection with bytes in both directions",
                    Lack::Request => "no successful --request",
                };
                let mut detail = queries(*count);
                if let Some(request) = last_request {
                    detail.push_str(&format!("; the last --request {}", request.words()));
                }
                format!("{what} in {} {}; {detail}", seconds(*waited), phase.words())
            }
            Self::PartlyDead {
                phase,
                found,
                usual,
                waited,
            } => {
                let usual = hosts::counted(*usual, "lasting connection");
                format!(
                    "{found} of {usual} in {} {}",
                    seconds(*waited),
                    phase.words()
                )
            }
            Self::Flood { queries, time } => {
                format!(
                    "{queries} queries in {:.1} s of the fault",
                    time.as_secs_f64()
                )
            }
            Self::StillRuns { waited } => {
                format!("still runs {} after it had connected", seconds(*waited))
            }
            Self::NoQuery { waited } => format!("no query met the fault in {}", seconds(*waited)),
            Self::NeverAsksAgain => "it does not look the name up again".to_owned(),
            Self::NeedsServer => "not for a program that ends by itself".to_owned(),
            Self::Skipped => "named by --skip".to_owned(),
        }
    }

    /// The bug that a failure suggests.
    fn bug(&self, scenario: Scenario) -> &'static str {
        match (self, scenario) {
            (Self::Flood { .. }, _) => "it repeats a failed lookup without a pause",
            (Self::PartlyDead { .. }, _) => {
                "a part of it, such as a thread, gives up at the fault, while the rest connects again"
            }
            (Self::StillRuns { .. }, _) => "it hangs after the fault, or needs a longer --within",
            (
                Self::Ended {
                    phase: Phase::Connected,
                    ..
                },
                _,
            ) => "it connects despite the fault, but does not get over the earlier error",
            (
                Self::NotWorking {
                    lack: Lack::Exchange | Lack::Request,
                    ..
                },
                _,
            ) => "it connects despite the fault, but does not resume its work",
            (_, Scenario::DeadAddress) => "it tries only the first address of a name",
            (Self::NotWorking { queries: 0, .. }, Scenario::Move) => {
                "it looks the name up only once, or caches the address for longer than --within"
            }
            (Self::NotWorking { .. }, Scenario::Move) => {
                "it looks the name up again, but keeps the old address"
            }
            (Self::NotWorking { queries: 0, .. }, _) => {
                "it stops trying after a failed lookup, or waits for longer than --within"
            }
            (Self::NotWorking { .. }, _) => {
                "it looks the name up again, but does not use the answer"
            }
            (_, Scenario::Start) => "it gives up if the name does not resolve at its start",
            (_, Scenario::Move) => "it gives up if it loses its connection or its address changes",
            (_, Scenario::Nxdomain) => "it gives up if the name is missing for a moment",
            (_, Scenario::Connect | Scenario::Servfail) => {
                "it gives up if a lookup fails while it runs"
            }
        }
    }

    /// What the user can do so that the scenario tests something.
    fn next_step(&self, scenario: Scenario) -> Option<&'static str> {
        let step = match self {
            Self::NoQuery { .. } => {
                "if the program caches the address on purpose, raise --within above that time"
            }
            Self::StillRuns { .. } => "leave out --ends for a server, or raise --within",
            Self::Ended { .. } | Self::NotWorking { .. } if scenario != Scenario::Connect => {
                "it has worked in `connect`: check that it can be started again after SIGTERM"
            }
            Self::Ended {
                status: 0,
                has_worked: true,
                ..
            } => "add --ends for a program that ends by itself",
            Self::Ended {
                status: 0,
                has_worked: false,
                ..
            } => "it has not used the backend; if it is a daemon, keep it in the foreground",
            Self::Ended {
                phase: Phase::Closed,
                ..
            } => "let it connect again when it loses a connection; add --ends if it need not",
            Self::Ended { .. } => "the program must work without a fault: see its output",
            Self::NotWorking {
                lack,
                queries,
                last_request,
                ..
            } => match lack {
                Lack::Exchange => "check that the backend answers in the program's protocol",
                _ if last_request.is_some() => {
                    "check that the command of --request succeeds, and makes the program use the backend"
                }
                _ if *queries == 0 => "add --request if the program connects only on demand",
                _ => "check the program's port, and add --request if it connects only on demand",
            },
            _ => return None,
        };
        Some(step)
    }
}

impl LastRequest {
    fn words(&self) -> String {
        match self {
            Self::Hangs => "has not ended".to_owned(),
            Self::Ended {
                status,
                last_line: None,
            } => format!("ended with status {status}"),
            Self::Ended {
                status,
                last_line: Some(line),
            } => format!("ended with status {status}: {}", escaped(line)),
        }
    }
}

impl Phase {
    const fn words(self) -> &'static str {
        match self {
            Self::Started | Self::DeadAddress => "after the start",
            Self::Closed => "after its connections were closed",
            Self::Moved => "after the move",
            Self::Outage => "during the fault",
            Self::Healed => "after the heal",
            Self::Connected => "after it had connected",
        }
    }
}

fn queries(count: u64) -> String {
    counted(count, "query", "queries").unwrap_or_else(|| "no queries".to_owned())
}

fn seconds(time: Duration) -> String {
    format!("{} s", (time.as_secs_f64() * 10.0).round() / 10.0)
}

/// The lines of output beside a doubtful pass.
const DOUBTFUL_LINES_MAX: usize = 5;
