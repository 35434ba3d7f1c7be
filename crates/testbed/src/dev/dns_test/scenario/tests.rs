//! The verdicts for a simulated program with each usual bug, in paused time.

use super::*;
use crate::output::dns_test::Verdict;

/// How the simulated program differs from a sound one.
#[derive(Copy, Clone, PartialEq, Debug)]
enum Trait {
    Sound,
    ExitsAtAnyFailure,
    ExitsAtLaterFailure,
    ExitsAtNxdomain,
    ExitsAfterRecovery,
    ExitsUnasked,
    HangsAfterFailure,
    /// Sends this many queries in each 25 ms of a fault, and has this many connections.
    Retries(u64, u64),
    ResolvesOnce,
    KeepsAddress,
    FirstAddressOnly,
    /// Caches an address for this many seconds.
    Caches(u64),
    /// Connects to its last address if a lookup fails.
    UsesStaleAnswer,
    /// Has the address without a lookup.
    NeverAsks,
    GetsNoAnswer,
    FailsRequestsAfterFailure,
    /// Exits with this status after its first exchange.
    Job(u8),
    /// Has a second connection, whose thread dies at a failed lookup if this is true.
    Subscribes(bool),
    /// Opens ten connections during this many seconds from its start, and later only one.
    Pool(u64),
    /// Each connection ends after its first exchange.
    Brief,
}

#[derive(Copy, Clone, PartialEq)]
enum Address {
    Old,
    New,
    Dead,
}

/// Acts once at each observation.
struct Simulation {
    program: Trait,
    fault: Option<Step>,
    address: Address,
    known: Option<(Vec<Address>, Instant)>,
    connected_to: Option<Address>,
    has_failed: bool,
    queries: u64,
    started: Instant,
    seen: Seen,
}

impl Simulation {
    fn look_up(&mut self) -> Option<Vec<Address>> {
        let known = self.known.clone();
        match (self.program, &known) {
            (Trait::NeverAsks, _) => return Some(vec![Address::Old]),
            (Trait::ResolvesOnce, Some((addresses, _))) => return Some(addresses.clone()),
            (Trait::Caches(seconds), Some((addresses, since)))
                if since.elapsed().as_secs() < seconds =>
            {
                return Some(addresses.clone());
            }
            _ => {}
        }
        let count = match self.program {
            Trait::Retries(count, _) => count,
            _ => 1,
        };
        self.queries += count;
        if self.fault.is_some() {
            self.seen.fault_queries += count;
        }
        let known = known.map(|(addresses, _)| addresses);
        let addresses = match self.fault {
            Some(Step::AnswerDeadAddress) => vec![Address::Dead, Address::Old],
            Some(_) if self.program == Trait::UsesStaleAnswer => known?,
            Some(_) => return None,
            None if self.program == Trait::KeepsAddress => known.unwrap_or(vec![self.address]),
            None => vec![self.address],
        };
        self.known = Some((addresses.clone(), Instant::now()));
        Some(addresses)
    }

    fn connect(&mut self) {
        let Some(mut addresses) = self.look_up() else {
            self.has_failed = true;
            let exits = match self.program {
                Trait::ExitsAtAnyFailure => true,
                Trait::ExitsAtLaterFailure => self.known.is_some(),
                Trait::ExitsAtNxdomain => self.fault == Some(Step::AnswerNxdomain),
                _ => false,
            };
            self.seen.exit = exits.then_some(1);
            return;
        };
        if self.program == Trait::FirstAddressOnly {
            addresses.truncate(1);
        }
        self.connected_to = addresses
            .into_iter()
            .find(|address| *address != Address::Dead);
        let traffic = match self.connected_to {
            Some(Address::Old) => &mut self.seen.old_address,
            Some(Address::New) => &mut self.seen.new_address,
            _ => return,
        };
        traffic.connection = Some(Instant::now());
        if self.program != Trait::GetsNoAnswer {
            traffic.exchange = traffic.connection;
        }
        let count = match self.program {
            Trait::Subscribes(dies) if !(dies && self.has_failed) => 2,
            Trait::Pool(seconds) if self.started.elapsed().as_secs() < seconds => 10,
            Trait::Brief => 0,
            _ => 1,
        };
        traffic.open = vec![Instant::now(); count];
        self.seen.connections_max = self.seen.connections_max.max(count as u64);
    }

    fn work(&mut self) {
        match self.program {
            Trait::Job(status) => self.seen.exit = Some(status),
            Trait::ExitsAfterRecovery if self.has_failed => self.seen.exit = Some(0),
            Trait::FailsRequestsAfterFailure if self.has_failed => {}
            Trait::Retries(_, connections) => self.seen.connections_max = connections,
            _ => self.seen.request = Some(Instant::now()),
        }
    }
}

impl Stage for Simulation {
    async fn take(&mut self, step: Step) -> Result<(), Failure> {
        match step {
            Step::StartProgram => return Ok(()),
            Step::CloseConnections => {
                self.seen.old_address.open.clear();
                self.connected_to
                    .take_if(|address| *address == Address::Old);
                return Ok(());
            }
            Step::Heal => self.fault = None,
            Step::MoveName => self.address = Address::New,
            fault => self.fault = Some(fault),
        }
        self.queries = 0;
        Ok(())
    }

    async fn observe(&mut self) -> Result<Seen, Failure> {
        if self.program == Trait::ExitsUnasked {
            self.seen.exit = Some(1);
        }
        let hangs = self.program == Trait::HangsAfterFailure && self.has_failed;
        if self.seen.exit.is_none() && !hangs {
            match self.connected_to {
                Some(_) => self.work(),
                None => self.connect(),
            }
        }
        // So that the next step is later than what the program has just done.
        sleep(Duration::from_millis(1)).await;
        Ok(self.seen.clone())
    }

    fn queries(&self) -> u64 {
        self.queries
    }
}

const SERVER: Rules = Rules {
    ends: false,
    has_request: false,
    within: Duration::from_secs(45),
};

async fn outcomes(program: Trait, rules: Rules) -> Vec<(Scenario, Outcome)> {
    let mut judge = Judge::new(rules);
    let mut outcomes = Vec::new();
    for scenario in Scenario::ALL {
        let mut stage = Simulation {
            program,
            fault: None,
            address: Address::Old,
            known: None,
            connected_to: None,
            has_failed: false,
            queries: 0,
            started: Instant::now(),
            seen: Seen::default(),
        };
        let outcome = match judge.foresee(scenario) {
            Some(outcome) => outcome,
            None => judge.run(scenario, &mut stage).await.unwrap(),
        };
        outcomes.push((scenario, outcome));
    }
    outcomes
}

/// A letter for each scenario, in the order connect, start, dead-address, move, servfail, nxdomain.
async fn verdicts(program: Trait, rules: Rules) -> String {
    let letter = |(scenario, outcome): (Scenario, Outcome)| match outcome.verdict(scenario) {
        Verdict::Passed => '.',
        Verdict::Failed => 'F',
        Verdict::Untested => '?',
        Verdict::Skipped => '-',
    };
    let outcomes = outcomes(program, rules).await;
    outcomes.into_iter().map(letter).collect()
}

#[tokio::test(start_paused = true)]
async fn sound_programs_pass() {
    for program in [Trait::Sound, Trait::Caches(30), Trait::UsesStaleAnswer] {
        assert_eq!(verdicts(program, SERVER).await, "......", "{program:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_bug_fails_its_scenarios() {
    for (program, expected) in [
        (Trait::ExitsAtAnyFailure, ".F..FF"),
        (Trait::ExitsAtLaterFailure, "....FF"),
        (Trait::ExitsAtNxdomain, ".....F"),
        (Trait::ExitsAfterRecovery, ".F..FF"),
        (Trait::HangsAfterFailure, ".F..FF"),
        (Trait::ResolvesOnce, "...F??"),
        (Trait::KeepsAddress, "...F.."),
        (Trait::FirstAddressOnly, "..F..."),
        (Trait::Caches(60), "...F??"),
    ] {
        assert_eq!(verdicts(program, SERVER).await, expected, "{program:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_connection_that_returns_without_a_fault_must_return_after_one() {
    assert_eq!(verdicts(Trait::Subscribes(true), SERVER).await, ".F..FF");
    for sound in [Trait::Subscribes(false), Trait::Pool(1), Trait::Pool(5)] {
        assert_eq!(verdicts(sound, SERVER).await, "......", "{sound:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_program_that_keeps_no_connection_passes_with_a_doubt_and_its_output() {
    let report = async |program, has_request| {
        let rules = Rules {
            has_request,
            ..SERVER
        };
        let (scenario, outcome) = outcomes(program, rules).await.remove(0);
        outcome.report(scenario, vec!["wrong password".to_owned()])
    };
    let doubtful = report(Trait::Brief, false).await;
    assert_eq!(doubtful.verdict, Verdict::Passed);
    assert!(doubtful.hints[0].contains("refused login"), "{doubtful:?}");
    assert_eq!(doubtful.output, ["wrong password"]);

    for (program, has_request) in [(Trait::Sound, false), (Trait::Brief, true)] {
        assert_eq!(report(program, has_request).await.explanation(), [""; 0]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_limit_of_a_flood_grows_with_the_connections() {
    assert_eq!(verdicts(Trait::Retries(2, 1), SERVER).await, "......");
    assert_eq!(verdicts(Trait::Retries(7, 1), SERVER).await, ".F..FF");
    assert_eq!(verdicts(Trait::Retries(7, 50), SERVER).await, "......");
    assert_eq!(verdicts(Trait::Retries(30, 50), SERVER).await, ".F..FF");
}

#[tokio::test(start_paused = true)]
async fn a_fault_that_no_query_meets_is_untested() {
    assert_eq!(verdicts(Trait::NeverAsks, SERVER).await, ".??F??");
}

#[tokio::test(start_paused = true)]
async fn a_program_that_does_not_work_without_a_fault_is_untested() {
    assert_eq!(verdicts(Trait::ExitsUnasked, SERVER).await, "??????");
    let outcomes = outcomes(Trait::GetsNoAnswer, SERVER).await;
    let (scenario, outcome) = &outcomes[0];
    assert_eq!(outcome.verdict(*scenario), Verdict::Untested);
    assert!(matches!(
        outcome,
        Outcome::NotWorking {
            lack: Lack::Exchange,
            ..
        }
    ));
}

#[tokio::test(start_paused = true)]
async fn a_program_that_never_asks_again_is_waited_for_once() {
    let outcomes = outcomes(Trait::ResolvesOnce, SERVER).await;
    assert_eq!(outcomes[4].1, Outcome::NeverAsksAgain);
    assert_eq!(outcomes[5].1, Outcome::NeverAsksAgain);
}

#[tokio::test(start_paused = true)]
async fn a_request_must_succeed_after_the_fault() {
    let rules = Rules {
        has_request: true,
        ..SERVER
    };
    assert_eq!(verdicts(Trait::Sound, rules).await, "......");
    assert_eq!(
        verdicts(Trait::FailsRequestsAfterFailure, rules).await,
        ".F..FF"
    );
}

#[tokio::test(start_paused = true)]
async fn a_job_must_connect_and_exit_with_0() {
    let rules = Rules {
        ends: true,
        ..SERVER
    };
    assert_eq!(verdicts(Trait::Job(0), rules).await, "...---");
    assert_eq!(verdicts(Trait::Job(3), rules).await, "?FF---");
    assert_eq!(verdicts(Trait::Sound, rules).await, "?FF---");
    assert!(verdicts(Trait::Job(0), SERVER).await.starts_with('?'));
}

#[tokio::test(start_paused = true)]
async fn the_two_ways_to_miss_a_move_are_told_apart() {
    for (program, bug) in [
        (Trait::ResolvesOnce, "only once"),
        (Trait::KeepsAddress, "keeps the old address"),
    ] {
        let outcomes = outcomes(program, SERVER).await;
        let report = outcomes[3].1.report(Scenario::Move, Vec::new());
        assert!(report.hints[0].contains(bug), "{report:?}");
    }
}
