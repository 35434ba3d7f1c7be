//! The scenarios: the steps of each, and the rules by which it ends.
//!
//! A program *works* when a new connection carries bytes in both directions, and a new `--request` succeeds. After a
//! fault, it must also restore as many lasting connections as it does without one. This module only waits and decides; a
//! [`Stage`] takes the steps and watches the program.

use std::time::Duration;

use clap::ValueEnum;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::outcome::{Kept, Lack, LastRequest, Outcome, Phase};
use reports::failure::Failure;

/// A scenario. `--skip` accepts all but the first.
#[derive(ValueEnum, Serialize, Copy, Clone, PartialEq, Eq, Debug)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Scenario {
    #[value(skip)]
    Connect,
    Start,
    DeadAddress,
    Move,
    Servfail,
    Nxdomain,
}

impl Scenario {
    /// In the order of a run.
    pub(crate) const ALL: [Self; 6] = [
        Self::Connect,
        Self::Start,
        Self::DeadAddress,
        Self::Move,
        Self::Servfail,
        Self::Nxdomain,
    ];

    pub(crate) const fn word(self) -> &'static str {
        match self {
            Self::Connect => "connect",
            Self::Start => "start",
            Self::DeadAddress => "dead-address",
            Self::Move => "move",
            Self::Servfail => "servfail",
            Self::Nxdomain => "nxdomain",
        }
    }

    /// Whether the fault begins after the program has connected, which is too late for one that ends by itself.
    pub(crate) const fn needs_server(self) -> bool {
        matches!(self, Self::Move | Self::Servfail | Self::Nxdomain)
    }
}

/// The program and its surroundings, in one scenario.
pub(super) trait Stage {
    async fn take(&mut self, step: Step) -> Result<(), Failure>;

    /// What has happened up to now.
    async fn observe(&mut self) -> Result<Seen, Failure>;

    /// The queries for the name since the last step that has changed its answer. Slow in a flood.
    fn queries(&self) -> u64;
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Step {
    StartProgram,
    AnswerServfail,
    AnswerNxdomain,
    /// Answers with an address that refuses connections, and then with the old one.
    AnswerDeadAddress,
    Heal,
    /// Gives the name the new address. The old one still accepts connections.
    MoveName,
    /// Closes the connections to the old address.
    CloseConnections,
}

/// What a [`Stage`] has seen since its start.
#[derive(Clone, Debug, Default)]
pub(super) struct Seen {
    /// The exit status of the program.
    pub(super) exit: Option<u8>,
    /// The queries that have met the fault, also after its end.
    pub(super) fault_queries: u64,
    pub(super) old_address: Traffic,
    pub(super) new_address: Traffic,
    /// The most connections that were open at once.
    pub(super) connections_max: u64,
    /// When the newest successful `--request` began.
    pub(super) request: Option<Instant>,
    pub(super) last_request: Option<LastRequest>,
}

/// The connections to one address.
#[derive(Clone, Debug, Default)]
pub(super) struct Traffic {
    /// When the newest one began.
    pub(super) connection: Option<Instant>,
    /// When the newest one began that has carried bytes in both directions.
    pub(super) exchange: Option<Instant>,
    /// When each one began that has done so, and is still open.
    pub(super) open: Vec<Instant>,
}

impl Traffic {
    /// The number of open connections that are older than those for a single request.
    fn lasting(&self) -> usize {
        let open = self.open.iter();
        open.filter(|began| began.elapsed() >= LASTING).count()
    }
}

/// What the user has said about the program.
#[derive(Copy, Clone, Debug)]
pub(super) struct Rules {
    pub(super) ends: bool,
    pub(super) has_request: bool,
    /// For each thing that the program has to do.
    pub(super) within: Duration,
}

/// Runs scenarios, and remembers what they show about the program.
pub(super) struct Judge {
    rules: Rules,
    connections_max: u64,
    /// A scenario has waited in vain for a second lookup.
    never_asks_again: bool,
    /// The lasting connections that the program restores without a DNS fault; 0 if it uses one connection at a time.
    restored: usize,
}

/// Why a scenario ends before it has passed.
enum Stop {
    With(Outcome),
    Broken(Failure),
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Self::Broken(failure)
    }
}

impl Judge {
    pub(super) const fn new(rules: Rules) -> Self {
        Self {
            rules,
            connections_max: 1,
            never_asks_again: false,
            restored: 0,
        }
    }

    /// The outcome of a scenario that cannot test this program.
    pub(super) const fn foresee(&self, scenario: Scenario) -> Option<Outcome> {
        if !scenario.needs_server() {
            None
        } else if self.rules.ends {
            Some(Outcome::NeedsServer)
        } else if self.never_asks_again {
            Some(Outcome::NeverAsksAgain)
        } else {
            None
        }
    }

    /// Runs a scenario, and leaves the program running.
    ///
    /// # Errors
    /// The stage has failed, which says nothing about the program.
    pub(super) async fn run(
        &mut self,
        scenario: Scenario,
        stage: &mut impl Stage,
    ) -> Result<Outcome, Failure> {
        let outcome = match self.steps(scenario, stage).await {
            Ok(outcome) | Err(Stop::With(outcome)) => outcome,
            Err(Stop::Broken(failure)) => return Err(failure),
        };
        self.never_asks_again |= match outcome {
            Outcome::NoQuery { .. } => scenario.needs_server(),
            Outcome::NotWorking { phase, queries, .. } => phase == Phase::Moved && queries == 0,
            _ => false,
        };
        Ok(outcome)
    }

    async fn steps(&mut self, scenario: Scenario, stage: &mut impl Stage) -> Result<Outcome, Stop> {
        let (phase, took) = match scenario {
            Scenario::Connect if self.rules.ends => {
                stage.take(Step::StartProgram).await?;
                self.until_working(stage, Phase::Started).await?
            }
            Scenario::Connect => {
                let at_start = self.start_undisturbed(stage).await?;
                stage.take(Step::CloseConnections).await?;
                let recovery = self.until_working(stage, Phase::Closed).await?;
                if at_start.connections_max > 1 {
                    let open = at_start.old_address.open.len();
                    self.restored = self.count_restored(stage, open).await?;
                }
                recovery
            }
            Scenario::Start => {
                stage.take(Step::AnswerServfail).await?;
                stage.take(Step::StartProgram).await?;
                self.outage(stage, scenario).await?;
                self.until_working(stage, Phase::Healed).await?
            }
            Scenario::DeadAddress => {
                stage.take(Step::AnswerDeadAddress).await?;
                stage.take(Step::StartProgram).await?;
                self.until_working(stage, Phase::DeadAddress).await?
            }
            Scenario::Move => {
                self.start_undisturbed(stage).await?;
                stage.take(Step::MoveName).await?;
                self.until_working(stage, Phase::Moved).await?
            }
            Scenario::Servfail | Scenario::Nxdomain => {
                self.start_undisturbed(stage).await?;
                let fault = match scenario {
                    Scenario::Servfail => Step::AnswerServfail,
                    _ => Step::AnswerNxdomain,
                };
                stage.take(fault).await?;
                self.outage(stage, scenario).await?;
                // A client can look the name up for each request, and yet keep a connection from before the fault.
                stage.take(Step::CloseConnections).await?;
                self.until_working(stage, Phase::Healed).await?
            }
        };

        let seen = if self.rules.ends {
            self.until_ended(stage).await?
        } else {
            self.lives(stage, SURVIVAL, Phase::Connected).await?
        };
        if scenario == Scenario::DeadAddress && seen.fault_queries == 0 {
            return Ok(Outcome::NoQuery { waited: took });
        }
        // The connections to the new address are never closed, so a pool would get no second chance there.
        if !matches!(scenario, Scenario::Connect | Scenario::Move) {
            self.until_restored(stage, phase).await?;
        }
        Ok(Outcome::Passed {
            phase,
            took,
            fault_queries: seen.fault_queries,
            kept: self.kept(scenario, &seen),
        })
    }

    async fn start_undisturbed(&mut self, stage: &mut impl Stage) -> Result<Seen, Stop> {
        stage.take(Step::StartProgram).await?;
        self.until_working(stage, Phase::Started).await?;
        self.lives(stage, SETTLING, Phase::Started).await
    }

    /// How many of the `open` connections, which were just closed, come back and last without a DNS fault. A pool that opens
    /// connections on demand restores fewer. The count is repeated after the time of an outage, when a busy start is over.
    async fn count_restored(&mut self, stage: &mut impl Stage, open: usize) -> Result<usize, Stop> {
        let first = self.count_lasting(stage, open, Phase::Closed).await?;
        if first == 0 {
            return Ok(0);
        }
        self.lives(stage, OUTAGE, Phase::Closed).await?;
        stage.take(Step::CloseConnections).await?;
        self.count_lasting(stage, first, Phase::Closed).await
    }

    /// Waits until the program has as many lasting connections as it restores without a fault. While some are missing, all
    /// are closed from time to time: a pool may grow only in the burst after that, but a dead thread stays dead.
    async fn until_restored(&mut self, stage: &mut impl Stage, phase: Phase) -> Result<(), Stop> {
        let began = Instant::now();
        let mut found = 0;
        loop {
            found = found.max(self.count_lasting(stage, self.restored, phase).await?);
            if found == self.restored {
                return Ok(());
            }
            if began.elapsed() > self.rules.within {
                return Err(Stop::With(Outcome::PartlyDead {
                    phase,
                    found,
                    usual: self.restored,
                    waited: self.rules.within,
                }));
            }
            stage.take(Step::CloseConnections).await?;
        }
    }

    /// The most lasting connections within [`RETURN_TIME`], up to `wanted`.
    async fn count_lasting(
        &mut self,
        stage: &mut impl Stage,
        wanted: usize,
        phase: Phase,
    ) -> Result<usize, Stop> {
        let began = Instant::now();
        let mut found = 0;
        while found < wanted && began.elapsed() < RETURN_TIME {
            sleep(INTERVAL).await;
            let seen = self.look(stage, phase).await?;
            found = found.max(seen.old_address.lasting());
        }
        Ok(found.min(wanted))
    }

    /// What `connect` has shown about the connections of the program, if that matters for the other scenarios.
    fn kept(&self, scenario: Scenario, seen: &Seen) -> Option<Kept> {
        if scenario != Scenario::Connect || self.rules.ends {
            None
        } else if self.restored > 0 {
            Some(Kept::Restored(self.restored))
        } else if seen.old_address.lasting() == 0 && !self.rules.has_request {
            Some(Kept::Nothing)
        } else {
            None
        }
    }

    /// Keeps the fault for [`OUTAGE`] from the first query that meets it, and heals it.
    async fn outage(&mut self, stage: &mut impl Stage, scenario: Scenario) -> Result<(), Stop> {
        let began = Instant::now();
        let mut closing = Closing::new(scenario.needs_server());
        while self.look(stage, Phase::Outage).await?.fault_queries == 0 {
            if began.elapsed() > self.rules.within {
                let waited = self.rules.within;
                return Err(Stop::With(Outcome::NoQuery { waited }));
            }
            closing.go_on(stage).await?;
            sleep(INTERVAL).await;
        }

        let met = Instant::now();
        while met.elapsed() < OUTAGE {
            sleep(INTERVAL).await;
            let queries = self.look(stage, Phase::Outage).await?.fault_queries;
            if queries > FLOOD_QUERIES + FLOOD_QUERIES_PER_CONNECTION * self.connections_max {
                let time = met.elapsed();
                return Err(Stop::With(Outcome::Flood { queries, time }));
            }
        }
        Ok(stage.take(Step::Heal).await?)
    }

    /// Waits until the program works by what it begins from now on. Returns the phase and the time of the wait.
    async fn until_working(
        &mut self,
        stage: &mut impl Stage,
        phase: Phase,
    ) -> Result<(Phase, Duration), Stop> {
        let began = Instant::now();
        let mut closing = Closing::new(phase == Phase::Moved);
        loop {
            let seen = self.look(stage, phase).await?;
            let Some(lack) = self.lack(&seen, phase, began) else {
                return Ok((phase, began.elapsed()));
            };
            if began.elapsed() > self.rules.within {
                return Err(Stop::With(Outcome::NotWorking {
                    phase,
                    lack,
                    waited: self.rules.within,
                    queries: stage.queries(),
                    last_request: seen.last_request,
                }));
            }
            closing.go_on(stage).await?;
            sleep(INTERVAL).await;
        }
    }

    /// What the program has yet to do in a phase; `None` if it works.
    fn lack(&self, seen: &Seen, phase: Phase, began: Instant) -> Option<Lack> {
        let is_new = |time: Option<Instant>| time.is_some_and(|time| time >= began);
        let (has_connection, has_exchange) = if phase == Phase::Moved {
            // The program can get there before the move is confirmed.
            let traffic = &seen.new_address;
            (traffic.connection.is_some(), traffic.exchange.is_some())
        } else {
            let traffic = &seen.old_address;
            (is_new(traffic.connection), is_new(traffic.exchange))
        };
        if !has_connection && is_new(seen.old_address.connection) {
            Some(Lack::NewAddress)
        } else if !has_connection {
            Some(Lack::Connection)
        } else if !has_exchange {
            Some(Lack::Exchange)
        } else if self.rules.has_request && !is_new(seen.request) {
            Some(Lack::Request)
        } else {
            None
        }
    }

    async fn lives(
        &mut self,
        stage: &mut impl Stage,
        time: Duration,
        phase: Phase,
    ) -> Result<Seen, Stop> {
        let began = Instant::now();
        loop {
            let seen = self.look(stage, phase).await?;
            if began.elapsed() >= time {
                return Ok(seen);
            }
            sleep(INTERVAL).await;
        }
    }

    async fn until_ended(&mut self, stage: &mut impl Stage) -> Result<Seen, Stop> {
        let began = Instant::now();
        loop {
            let seen = self.look(stage, Phase::Connected).await?;
            if seen.exit.is_some() {
                return Ok(seen);
            }
            if began.elapsed() > self.rules.within {
                let waited = self.rules.within;
                return Err(Stop::With(Outcome::StillRuns { waited }));
            }
            sleep(INTERVAL).await;
        }
    }

    /// Observes the stage, and stops if the program has ended when it must not.
    async fn look(&mut self, stage: &mut impl Stage, phase: Phase) -> Result<Seen, Stop> {
        let seen = stage.observe().await?;
        self.connections_max = self.connections_max.max(seen.connections_max);
        let has_worked = seen.old_address.exchange.is_some();
        match seen.exit {
            None => Ok(seen),
            Some(0) if self.rules.ends && has_worked => Ok(seen),
            Some(status) => Err(Stop::With(Outcome::Ended {
                phase,
                status,
                has_worked,
                fault_queries: seen.fault_queries,
            })),
        }
    }
}

/// Closes the connections to the old address again and again, which outwaits the caches of the program.
struct Closing {
    /// `None` if the connections stay open.
    next: Option<Instant>,
}

impl Closing {
    fn new(is_wanted: bool) -> Self {
        let next = is_wanted.then(Instant::now);
        Self { next }
    }

    async fn go_on(&mut self, stage: &mut impl Stage) -> Result<(), Failure> {
        if self.next.is_some_and(|next| next <= Instant::now()) {
            stage.take(Step::CloseConnections).await?;
            self.next = Some(Instant::now() + CLOSING_INTERVAL);
        }
        Ok(())
    }
}

/// A lookup of musl needs 5 s to fail.
const OUTAGE: Duration = Duration::from_secs(6);

/// More queries in an outage are a flood. Fifty threads that pause for 1 s send 1,600.
const FLOOD_QUERIES: u64 = 500;
const FLOOD_QUERIES_PER_CONNECTION: u64 = 100;

const CLOSING_INTERVAL: Duration = Duration::from_secs(2);

/// Between the first exchange and a fault, so that the program can finish its start.
const SETTLING: Duration = Duration::from_millis(500);

/// How long the program must live after its recovery.
const SURVIVAL: Duration = Duration::from_secs(1);

/// The age from which a connection counts as lasting. One that has survived [`SURVIVAL`] has it.
const LASTING: Duration = SURVIVAL;

/// How long a closed connection has to come back and become lasting: enough for a pause of 5 s before each attempt.
const RETURN_TIME: Duration = Duration::from_secs(7);

/// Between two observations.
const INTERVAL: Duration = Duration::from_millis(25);

#[cfg(test)]
mod tests;
