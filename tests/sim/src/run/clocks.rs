//! A run in which all clocks jump and return during the usual faults. Nothing may be deleted early, and ends must be right
//! afterwards. At last the clocks stay ahead, as after months without power, and what is old must be deleted.
//!
//! Changes enter at the router of a node, as dynamic updates do: a client could not connect while certificates seem
//! expired.

use super::{CONVERGENCE_MAX, Run, THIRD_VOTE_MAX};
use crate::entropy::EPOCH_SECONDS;
use crate::machine::{Crash, Machine, SETTLING_MILLIS};
use crate::nas::pair_with_file;
use crate::trace::{note, set_source};
use cluster::forward::{FirstAttempt, WriteError, WriteRequest};
use futures::FutureExt as _;
use hosts::trust::{LoginAction, LoginCommand, NewToken, TrustCommand};
use hosts::{
    Answer, Command, HostFields, HostId, Lifetime, Projection, RequestId, Revision, Role, Sha256,
    Timestamp,
};
use std::sync::Arc;
use std::time::Duration;
use test_support::SeededRng;
use tokio::task::JoinHandle;
use tokio::time::Instant;

const DAY_MILLIS: i64 = 86_400_000;

/// The lifetimes of the hosts that must outlast the faults, in seconds. No jump ends near one of them.
const LASTING: [u64; 2] = [6 * 3600, 30 * 86_400];

/// How far all clocks jump, in days: back by a day, to 1970, ahead, and to 2099.
const JUMPS: [i64; 6] = [-1, -20_000, 45, 200, 1300, 26_500];

/// How long the faults last, in milliseconds. The history must have room for all changes of that time.
const FAULTS_TIME: u64 = 25_000;

/// Time limit for a change without faults, in milliseconds: an election, and a comparison of the clocks.
const CHANGE_MAX: u64 = 20_000;

/// Less than this, the time of a change may be after the leader's clock, in milliseconds.
const SLACK: u64 = 1000;

impl Run {
    pub(super) fn run_clocks(&mut self) -> Result<(), String> {
        let mut rng = SeededRng::new(self.seed, "jumps");
        for machine in &mut self.machines {
            machine.start().map_err(|error| error.to_string())?;
        }
        self.until("the third vote is added", THIRD_VOTE_MAX, |run| {
            run.nas.is_none() || pair_with_file(&run.machines).is_some()
        })?;
        let mut lasting = Vec::new();
        for seconds in LASTING {
            lasting.push(self.add_host(seconds)?.0);
        }
        let snapshot = self.commit(&automatic_snapshot())?.revision;
        // Which of the hosts, the snapshot and the first change are still there.
        let kept = |state: &Projection| {
            let hosts = lasting.iter().map(|id| state.host(*id).is_some());
            let has_snapshot = state.snapshots().any(|one| one.revision == snapshot);
            let has_history = state.history_begins() == Revision::default();
            hosts.chain([has_snapshot, has_history]).collect::<Vec<_>>()
        };
        let expect = |run: &mut Self, expected: bool, what: &str| {
            run.commit(&automatic_snapshot())?;
            let found = kept(&run.agreed_state()?);
            match found.iter().all(|is_kept| *is_kept == expected) {
                true => Ok(()),
                false => Err(format!(
                    "{what}: kept of two hosts, a snapshot and the history: {found:?}"
                )),
            }
        };
        if rng.percent(50) {
            self.wait(SETTLING_MILLIS + 3000)?;
        }
        if rng.percent(70) {
            self.set_clocks(200 * DAY_MILLIS);
            self.commit(&automatic_snapshot())?;
        }
        self.jump_during_faults(&mut rng)?;
        self.heal()?;
        self.set_clocks(0);
        let settled = self.now + SETTLING_MILLIS + 5000;
        self.check_ends()?;
        expect(self, true, "deleted early")?;
        if self.agreed_state()?.last_stamp() > right_time(self.now + 600_000) {
            *self.faults.counts.entry("stamp_ahead").or_default() += 1;
        }
        self.wait(settled.saturating_sub(self.now))?;
        self.until("settled clocks delete all ended hosts", CHANGE_MAX, |run| {
            run.all_have(|state| state.next_expiry() > Some(right_time(run.now)))
        })?;
        expect(self, true, "deleted early by a settled clock")?;

        self.set_clocks(100 * DAY_MILLIS);
        self.wait(SETTLING_MILLIS / 2)?;
        expect(self, true, "deleted before the clock is settled")?;
        self.until("old hosts are deleted", 2 * SETTLING_MILLIS, |run| {
            run.all_have(|state| lasting.iter().all(|id| state.host(*id).is_none()))
        })?;
        expect(self, false, "not deleted by age")?;
        self.check_history()
    }

    /// Makes changes during the usual faults, while all clocks jump and return, sometimes at a power cut.
    fn jump_during_faults(&mut self, rng: &mut SeededRng) -> Result<(), String> {
        let end = self.now + FAULTS_TIME;
        let (mut next_change, mut next_jump, mut are_wrong) = (self.now, self.now, true);
        while self.now < end {
            self.step_with_faults()?;
            if self.now >= next_change {
                next_change = self.now + rng.within(300, 1500);
                let command = match rng.percent(70) {
                    true => expiring(self.now, rng.within(1, 8)),
                    false => automatic_snapshot(),
                };
                let through = rng.within(0, self.machines.len() as u64);
                drop(self.send(through, &command, self.now));
            }
            if self.now >= next_jump {
                next_jump = self.now + rng.within(1000, 8000);
                are_wrong = !are_wrong;
                // With the minutes, a node that has missed a return still sees a jump.
                let minutes = rng.within(0, 600).cast_signed();
                let jump = rng.pick(&JUMPS) * DAY_MILLIS + minutes * 60_000;
                self.set_clocks(if are_wrong { jump } else { 0 });
                if rng.percent(25) {
                    let all: Vec<_> = self.machines.iter().map(|machine| machine.id).collect();
                    self.faults
                        .crash(self.now, &mut self.machines, &all, Crash::PowerCut);
                }
            }
        }
        Ok(())
    }

    /// Checks that a new host and a new token end after their lifetime, and that the host is deleted then.
    fn check_ends(&mut self) -> Result<(), String> {
        let lifetime = Duration::from_secs(2);
        let sent = right_time(self.now);
        let (guest, end) = self.add_host(lifetime.as_secs())?;
        if !(sent.plus(lifetime)..right_time(self.now + SLACK).plus(lifetime)).contains(&end) {
            return Err(format!(
                "wrong end: a host of 2 s, added at {sent}, ends at {end}"
            ));
        }
        let added = self.now;
        self.until("a host is deleted at its end", CHANGE_MAX, |run| {
            run.all_have(|state| state.host(guest).is_none())
        })?;
        if right_time(self.now) < end {
            return Err(format!(
                "deleted early: a host that was added at {added} ms, and ends at {end}"
            ));
        }

        let sent = right_time(self.now);
        self.commit(&token(lifetime))?;
        let latest = right_time(self.now + SLACK);
        let state = self.agreed_state()?;
        let token = state.login(TOKEN).ok_or("the token is lost")?;
        let time = state.history().find(|change| change.time == token.created);
        let is_right = time.is_some_and(|change| (sent..latest).contains(&change.time));
        match is_right && !token.has_ended(sent) && token.has_ended(latest.plus(lifetime)) {
            true => Ok(()),
            false => Err(format!(
                "wrong end: a token of 2 s, created at {sent}: {token:?}"
            )),
        }
    }

    fn set_clocks(&mut self, offset: i64) {
        set_source("faults");
        note!("all clocks: {offset} ms");
        *self.faults.counts.entry("all_clocks_set").or_default() += 1;
        for machine in &self.machines {
            machine.clock.set_offset(offset);
        }
    }

    fn wait(&mut self, millis: u64) -> Result<(), String> {
        (0..millis).try_for_each(|_| self.step())
    }

    /// Whether all nodes run, with a state that `fits`.
    fn all_have(&self, fits: impl Fn(&Projection) -> bool) -> bool {
        let mut nodes = self.machines.iter().map(Machine::internals);
        nodes.all(|node| node.is_some_and(|node| fits(&node.applied.borrow().projection)))
    }

    /// Waits until all nodes have the same state, and returns it.
    fn agreed_state(&mut self) -> Result<Projection, String> {
        self.until("equal states and files", CONVERGENCE_MAX, Self::are_equal)?;
        let node = self.first().ok_or("no node runs")?;
        Ok(Projection::clone(&node.applied.borrow().projection))
    }

    /// Adds a host with this lifetime to all nodes. Returns its id and its end.
    fn add_host(&mut self, seconds: u64) -> Result<(HostId, Timestamp), String> {
        let answer = self.commit(&expiring(self.now, seconds))?;
        let host = answer.outcome.host().ok_or("the answer has no host")?;
        self.until("all nodes have the host", CHANGE_MAX, |run| {
            run.all_have(|state| state.revision() >= answer.revision)
        })?;
        Ok((host.id, host.expires.ok_or("the host has no end")?))
    }

    /// Repeats a request through one node after the other, until it is answered.
    fn commit(&mut self, command: &Command) -> Result<Answer, String> {
        self.step()?;
        let (began, mut last) = (self.now, None);
        for through in (0..self.machines.len() as u64).cycle() {
            if self.now > began + CHANGE_MAX {
                break;
            }
            self.step()?;
            let Some(task) = self.send(through, command, began) else {
                continue;
            };
            self.until("a request ends", CHANGE_MAX, |_| task.is_finished())?;
            match task.now_or_never().and_then(Result::ok) {
                Some(Ok(answer)) => return Ok(answer),
                failed => last = failed,
            }
        }
        Err(format!("liveness: {command:?} is not committed: {last:?}"))
    }

    /// Sends request `number` through the machine at index `through`, if its node runs.
    fn send(
        &self,
        through: u64,
        command: &Command,
        number: u64,
    ) -> Option<JoinHandle<Result<Answer, WriteError>>> {
        let machine = self.machines.get(usize::try_from(through).ok()?)?;
        let forwarder = Arc::clone(&machine.internals()?.forwarder);
        let write = WriteRequest {
            command: Arc::new(command.clone()),
            by: "admin:sim".parse().expect("a role and a name"),
            from: None,
            key: None,
            request: RequestId::parse(&format!("at-{number}")).expect("letters and digits"),
            since: FirstAttempt::New(Revision::default()),
            fingerprint: None,
        };
        let time = Duration::from_secs(3);
        machine.spawn(async move { forwarder.write(write, Instant::now() + time).await })
    }
}

/// Creates a snapshot that is deleted by age.
fn automatic_snapshot() -> Command {
    Command::CreateSnapshot {
        name: None,
        trigger: Some(hosts::Label::before_apply()),
    }
}

const TOKEN: &str = "ci";

fn expiring(number: u64, seconds: u64) -> Command {
    let address: hosts::Address = "10.8.0.1".parse().expect("an address");
    let name: hosts::Hostname = format!("h{number}.lan")
        .parse()
        .expect("letters and digits");
    Command::AddExpiring {
        host: HostFields::new(address, name),
        lifetime: Lifetime::from_seconds(seconds).expect("seconds or days"),
    }
}

fn token(valid_for: Duration) -> Command {
    Command::Trust(TrustCommand::Login(LoginCommand {
        name: TOKEN.parse().expect("letters"),
        action: LoginAction::AddToken(NewToken {
            role: Role::Viewer,
            secret: Sha256::of(TOKEN),
            valid_for: Some(valid_for),
            now: Timestamp::default(),
            domain: None,
        }),
    }))
}

/// What a right clock shows `millis` after the start.
const fn right_time(millis: u64) -> Timestamp {
    Timestamp::from_millis(EPOCH_SECONDS * 1000 + millis)
}
