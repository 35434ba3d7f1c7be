//! Edit sessions with any sequence of calls: only the owner has access, and a committed session gives the hosts that it
//! showed.

use std::time::Duration;

use arbitrary::{Arbitrary as _, Result, Unstructured};
use hosts::{
    Actor, Answer, Command, Decision, EditToken, Fingerprint, HostFields, HostId, Projection,
    RequestId, Retention, Revision, Session, SessionId, Sessions, Stamp, Timestamp, decide, finish,
};

use crate::generators;
use crate::round_trip::check_error;

/// Maximum number of steps in one input.
const STEPS_MAX: usize = 48;

const TERM: u64 = 7;
const IDLE: Duration = Duration::from_secs(15 * 60);

/// Runs the input as a sequence of steps.
pub fn run(bytes: &[u8]) {
    let mut input = Unstructured::new(bytes);
    let mut leader = Leader {
        hosts: Projection::new(),
        sessions: Sessions::new(TERM, IDLE),
        issued: Vec::new(),
        now: Duration::ZERO,
        steps: 0,
    };
    for _ in 0..STEPS_MAX {
        if input.is_empty() || leader.step(&mut input).is_err() {
            break;
        }
    }
}

/// A leader with its edit sessions.
struct Leader {
    hosts: Projection,
    sessions: Sessions,
    /// All issued tokens with their owners.
    issued: Vec<(EditToken, Actor)>,
    now: Duration,
    steps: u64,
}

impl Leader {
    fn step(&mut self, input: &mut Unstructured<'_>) -> Result<()> {
        self.steps += 1;
        let by: Actor = input
            .choose(&["editor:alice", "editor:alice", "admin:bob"])?
            .parse()
            .unwrap();
        let token = self.token(input)?;
        match input.int_in_range(0..=11u8)? {
            0..=1 => self.start(input, by)?,
            2..=6 => self.stage(input, &token, &by)?,
            7..=8 => self.finish(&token, &by, bool::arbitrary(input)?),
            9 => self.change(input, &by)?,
            10 => {
                let ended = match bool::arbitrary(input)? {
                    true => self.sessions.cancel(&token, &by, self.now),
                    false => self.sessions.break_off(token.session, &by, self.now),
                };
                ended.unwrap_or_else(|error| check_error(&error));
            }
            _ => self.now += Duration::from_secs(u16::arbitrary(input)?.into()),
        }
        Ok(())
    }

    /// Picks a token, usually an issued one.
    fn token(&self, input: &mut Unstructured<'_>) -> Result<EditToken> {
        if !self.issued.is_empty() && input.ratio(7u8, 8u8)? {
            return input.choose(&self.issued).map(|(token, _)| *token);
        }
        let term = input.int_in_range(TERM - 1..=TERM + 1)?;
        let number = input.int_in_range(0..=3)?;
        Ok(EditToken::new(SessionId { term, number }, u128::MAX))
    }

    fn start(&mut self, input: &mut Unstructured<'_>, by: Actor) -> Result<()> {
        let request = RequestId::parse(input.choose(&["one", "two"])?).unwrap();
        let (at, secret) = (Timestamp::from_millis(self.steps), self.steps.into());
        let opened = self
            .sessions
            .start(&self.hosts, &by, &request, at, secret, self.now);
        match opened {
            Ok(token) => self.issued.push((token, by)),
            Err(error) => check_error(&error),
        }
        assert!(self.sessions.open(self.now).is_some());
        Ok(())
    }

    /// Opens the session and checks that only its owner gets access.
    fn enter(&mut self, token: &EditToken, by: &Actor) -> Option<&mut Session> {
        let owner = self
            .issued
            .iter()
            .any(|issued| issued == &(*token, by.clone()));
        match self.sessions.session(token, by, self.now) {
            Ok(session) => {
                assert!(owner, "{by} has access to another user's session");
                Some(session)
            }
            Err(error) => {
                check_error(&error);
                None
            }
        }
    }

    fn stage(&mut self, input: &mut Unstructured<'_>, token: &EditToken, by: &Actor) -> Result<()> {
        let Some(shown) = self.enter(token, by).map(|session| session.hosts()) else {
            return Ok(());
        };
        let command = command(input, &shown)?;
        let stamp = self.stamp(by, command.fingerprint());
        let staged = self.enter(token, by).unwrap().stage(&command, stamp);
        if let Err(error) = staged {
            check_error(&error);
            let now = self.enter(token, by).unwrap().hosts();
            assert_eq!(
                fields(&now),
                fields(&shown),
                "a rejected command changed the session"
            );
        }
        Ok(())
    }

    fn finish(&mut self, token: &EditToken, by: &Actor, rebase: bool) {
        let stamp = self.stamp(by, token.fingerprint());
        let session = self.sessions.session(token, by, self.now);
        let session = session.map(|session| &*session);
        // Without other changes since its start, the session shows the result of its commit.
        let unchanged = session
            .as_ref()
            .ok()
            .filter(|session| session.base() == self.hosts.revision());
        let shown = unchanged.map(|session| fields(&session.hosts()));
        match finish(&self.hosts, session, rebase, stamp, &Retention::default()) {
            Ok(Decision::Commit(change)) => {
                let answer = self.apply(&change);
                assert!(shown.is_none_or(|shown| shown == fields(&self.hosts)));
                assert!(self.sessions.finished(token, &answer));
            }
            Ok(Decision::Answered(answer) | Decision::Unchanged(answer)) => {
                self.sessions.finished(token, &answer);
                assert!(self.enter(token, by).is_none());
            }
            Err(error) => check_error(&error),
        }
    }

    /// Makes a change outside of any session.
    fn change(&mut self, input: &mut Unstructured<'_>, by: &Actor) -> Result<()> {
        let command = command(input, &self.hosts)?;
        let stamp = self.stamp(by, command.fingerprint());
        match decide(&self.hosts, &command, stamp) {
            Ok(Decision::Commit(change)) => drop(self.apply(&change)),
            Ok(_) => {}
            Err(rejection) => check_error(&rejection),
        }
        Ok(())
    }

    fn apply(&mut self, change: &hosts::Change) -> Answer {
        let next = Revision::new(self.hosts.revision().get() + 1);
        self.hosts.apply(next, change).unwrap().answer
    }

    fn stamp(&self, by: &Actor, fingerprint: Fingerprint) -> Stamp {
        Stamp {
            at: Timestamp::from_millis(1_795_197_600_000 + self.steps),
            clock: None,
            by: by.clone(),
            from: None,
            request: RequestId::parse(&format!("r{}", self.steps)).unwrap(),
            since: None,
            fingerprint,
            seed: u128::from(self.steps) << 64,
        }
    }
}

/// Generates a command for an existing or a new host.
fn command(input: &mut Unstructured<'_>, hosts: &Projection) -> Result<Command> {
    let existing: Vec<HostId> = hosts.hosts().map(|host| host.id).collect();
    let id = match existing.is_empty() {
        true => HostId::from_u128(0),
        false => *input.choose(&existing)?,
    };
    Ok(match input.int_in_range(0..=5u8)? {
        0..=1 => Command::AddHost(generators::host(input)?),
        2..=3 => Command::UpdateHost {
            id,
            patch: generators::patch(input)?,
            expected: None,
        },
        4 => Command::DeleteHost { id, expected: None },
        _ => Command::import(generators::hosts(input)?, generators::mode(input)?),
    })
}

fn fields(hosts: &Projection) -> Vec<(HostId, HostFields)> {
    hosts
        .hosts()
        .map(|host| (host.id, host.fields.clone()))
        .collect()
}
