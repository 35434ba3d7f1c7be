//! Edit sessions.

use std::sync::Arc;
use std::time::Duration;

use hosts::limits::{SESSION_BYTES_MAX, SESSION_COMMANDS_MAX};
use hosts::{
    Actor, Answer, Command, ConflictMode, ConflictReason, Decision, EditCounts, EditToken, Host,
    HostFields, HostId, HostPatch, Outcome, RequestId, Retention, Revision, SessionError,
    SessionId, Sessions, Stamp, Timestamp, finish,
};

use crate::world::{World, address, aliases, delete, line, name, row, update};

const MINUTE: Duration = Duration::from_secs(60);
const IDLE: Duration = Duration::from_secs(15 * 60);

/// The sessions of a leader, with their clock.
pub(crate) struct Leader {
    pub(crate) world: World,
    pub(crate) sessions: Sessions,
    now: Duration,
    random: u128,
}

pub(crate) fn alice() -> Actor {
    "editor:alice".parse().unwrap()
}

fn bob() -> Actor {
    "editor:bob".parse().unwrap()
}

fn request(text: &str) -> RequestId {
    RequestId::parse(text).unwrap()
}

impl Leader {
    pub(crate) fn new(lines: &[&str]) -> Self {
        let mut world = World::new();
        for line in lines {
            world.add(line);
        }
        Self {
            world,
            sessions: Sessions::new(7, IDLE),
            now: Duration::ZERO,
            random: 0,
        }
    }

    fn start_as(&mut self, by: &Actor, id: &str) -> Result<EditToken, SessionError> {
        self.random += 1;
        let at = Timestamp::from_millis(self.world.clock);
        let hosts = &self.world.hosts;
        self.sessions
            .start(hosts, by, &request(id), at, self.random, self.now)
    }

    pub(crate) fn start(&mut self) -> EditToken {
        let id = format!("start-{}", self.random);
        self.start_as(&alice(), &id).unwrap()
    }

    pub(crate) fn stage(
        &mut self,
        token: &EditToken,
        command: &Command,
    ) -> Result<Answer, SessionError> {
        let stamp = self.world.stamp(command);
        self.stage_again(token, command, stamp)
    }

    pub(crate) fn stage_again(
        &mut self,
        token: &EditToken,
        command: &Command,
        stamp: Stamp,
    ) -> Result<Answer, SessionError> {
        let session = self.sessions.session(token, &alice(), self.now)?;
        session.stage(command, stamp)
    }

    fn add(&mut self, token: &EditToken, line: &str) -> Arc<Host> {
        match self.stage(token, &Command::AddHost(row(line))) {
            Ok(Answer {
                outcome: Outcome::Added(host),
                ..
            }) => host,
            other => panic!("not staged: {other:?}"),
        }
    }

    /// The hosts of the session.
    fn lines(&mut self, token: &EditToken) -> Vec<String> {
        let session = self.sessions.session(token, &alice(), self.now).unwrap();
        session.hosts().hosts().map(|host| line(host)).collect()
    }

    fn decide(
        &mut self,
        token: &EditToken,
        rebase: bool,
        stamp: Stamp,
    ) -> Result<Decision, SessionError> {
        let session = self.sessions.session(token, &alice(), self.now);
        let session = session.map(|session| &*session);
        finish(
            &self.world.hosts,
            session,
            rebase,
            stamp,
            &Retention::default(),
        )
    }

    pub(crate) fn finish(
        &mut self,
        token: &EditToken,
        rebase: bool,
    ) -> Result<EditCounts, SessionError> {
        let stamp = self.finish_stamp(token);
        let answer = match self.decide(token, rebase, stamp)? {
            Decision::Commit(change) => self.world.apply(&change).unwrap().answer,
            Decision::Answered(answer) | Decision::Unchanged(answer) => answer,
        };
        self.sessions.finished(token, &answer);
        match answer.outcome {
            Outcome::Edited(counts) => Ok(counts),
            other => panic!("not finished: {other:?}"),
        }
    }

    fn finish_stamp(&mut self, token: &EditToken) -> Stamp {
        Stamp {
            fingerprint: token.fingerprint(),
            ..self.world.stamp(&delete(HostId::from_u128(0)))
        }
    }
}

fn reason<T: std::fmt::Debug>(result: Result<T, SessionError>) -> &'static str {
    result.expect_err("a refusal").reason()
}

fn comment(text: &str) -> HostPatch {
    HostPatch {
        comment: Some(hosts::Comment::parse_optional(text).unwrap()),
        ..HostPatch::default()
    }
}

fn rename(to: &str) -> HostPatch {
    HostPatch {
        hostname: Some(name(to)),
        ..HostPatch::default()
    }
}

#[test]
fn staged_changes_take_effect_as_one_change_with_their_ids() {
    let mut leader = Leader::new(&["10.0.0.1 a.lan", "10.0.0.2 b.lan", "10.0.0.3 c.lan"]);
    let [a, b, _] = [0, 1, 2].map(|n| leader.world.hosts.hosts().nth(n).unwrap().id);
    let token = leader.start();
    let new = leader.add(&token, "10.0.0.4 d.lan");
    leader
        .stage(&token, &update(a, comment("under the stairs")))
        .unwrap();
    leader.stage(&token, &delete(b)).unwrap();
    let index = leader.world.index;
    assert_eq!(leader.world.lines().len(), 3, "it is invisible outside");

    let counts = leader.finish(&token, false).unwrap();
    assert_eq!((counts.created, counts.updated, counts.deleted), (1, 1, 1));
    assert_eq!(leader.world.index, index + 1, "one log entry");
    assert_eq!(
        leader.world.lines(),
        [
            "10.0.0.1 a.lan # under the stairs",
            "10.0.0.3 c.lan",
            "10.0.0.4 d.lan"
        ]
    );
    let there = leader.world.hosts.host(new.id).unwrap();
    assert_eq!(there.version, Revision::new(index + 1));
}

#[test]
fn staged_changes_are_visible_and_editable_in_their_session() {
    let mut leader = Leader::new(&["10.0.0.1 a.lan"]);
    let token = leader.start();
    let new = leader.add(&token, "10.0.0.2 b.lan");
    let answer = leader
        .stage(&token, &update(new.id, rename("c.lan")))
        .unwrap();
    let Outcome::Updated(host) = &answer.outcome else {
        panic!("{answer:?}");
    };
    assert_eq!(host.hostname, name("c.lan"));
    assert_eq!(
        answer.revision,
        Revision::new(1),
        "what the session was opened at"
    );
    assert_eq!(leader.lines(&token), ["10.0.0.1 a.lan", "10.0.0.2 c.lan"]);
    leader.stage(&token, &delete(new.id)).unwrap();
    assert_eq!(leader.lines(&token), ["10.0.0.1 a.lan"]);
    let index = leader.world.index;
    assert_eq!(leader.finish(&token, false), Ok(EditCounts::default()));
    assert_eq!(leader.world.index, index, "no difference");
}

#[test]
fn duplicates_of_staged_hosts_are_rejected_immediately() {
    let mut leader = Leader::new(&["10.0.0.1 a.lan"]);
    let token = leader.start();
    leader.add(&token, "10.0.0.2 b.lan");
    for taken in ["10.0.0.1 a.lan", "10.0.0.2 x.lan b.lan"] {
        let again = Command::AddHost(row(taken));
        assert_eq!(reason(leader.stage(&token, &again)), "DUPLICATE", "{taken}");
    }
    let id = leader.world.hosts.hosts().next().unwrap().id;
    leader.stage(&token, &delete(id)).unwrap();
    leader.add(&token, "10.0.0.1 a.lan");
}

#[test]
fn every_host_that_others_changed_is_a_conflict() {
    let mut leader = Leader::new(&["10.0.0.1 a.lan", "10.0.0.2 b.lan", "10.0.0.3 c.lan"]);
    let [a, b, c] = [0, 1, 2].map(|n| leader.world.hosts.hosts().nth(n).unwrap().id);
    let token = leader.start();
    for id in [a, b, c] {
        leader.stage(&token, &update(id, comment("mine"))).unwrap();
    }
    leader.add(&token, "10.0.0.4 d.lan");
    leader.world.update(a, comment("other")).unwrap();
    leader.world.run(&delete(b)).unwrap();
    let other = leader.world.add("10.0.0.4 x.lan d.lan");
    let before = leader.world.lines();

    let Err(SessionError::Conflicts { shown, total }) = leader.finish(&token, false) else {
        panic!("it was accepted");
    };
    assert_eq!(total, 3);
    let reasons: Vec<_> = shown.into_iter().map(|conflict| conflict.reason).collect();
    let taken = ConflictReason::Taken {
        name: name("d.lan"),
        by: other.id,
    };
    assert_eq!(
        reasons,
        [ConflictReason::Changed, ConflictReason::Deleted, taken]
    );
    assert_eq!(leader.world.lines(), before, "no part took effect");
    assert_eq!(leader.lines(&token).len(), 4, "the session stays open");
}

#[test]
fn a_rebase_applies_changes_without_conflict() {
    let mut leader = Leader::new(&[
        "10.0.0.1 a.lan",
        "10.0.0.2 b.lan",
        "10.0.0.3 c.lan",
        "10.0.0.5 e.lan",
    ]);
    let [a, b, c, e] = [0, 1, 2, 3].map(|n| leader.world.hosts.hosts().nth(n).unwrap().id);
    let token = leader.start();
    leader.stage(&token, &update(a, comment("mine"))).unwrap();
    leader.stage(&token, &update(b, comment("mine"))).unwrap();
    leader.stage(&token, &delete(c)).unwrap();
    leader.stage(&token, &delete(e)).unwrap();
    leader.add(&token, "10.0.0.4 d.lan");
    leader.add(&token, "10.0.0.6 f.lan");
    leader.world.update(a, comment("other")).unwrap(); // the same field
    leader.world.update(b, rename("new.lan")).unwrap(); // another one
    leader.world.update(c, comment("still needed")).unwrap();
    leader.world.add("10.0.0.4 d.lan");

    let counts = leader.finish(&token, true).unwrap();
    assert_eq!((counts.created, counts.updated, counts.deleted), (1, 1, 1));
    assert_eq!(counts.left_out, 3);
    assert_eq!(
        leader.world.lines(),
        [
            "10.0.0.1 a.lan # other",
            "10.0.0.2 new.lan # mine",
            "10.0.0.3 c.lan # still needed",
            "10.0.0.4 d.lan",
            "10.0.0.6 f.lan",
        ]
    );
}

#[test]
fn a_rebase_applies_names_that_move_between_hosts_of_the_session() {
    let mut leader = Leader::new(&[
        "10.0.0.1 a.lan",
        "10.0.0.1 b.lan files.lan",
        "10.0.0.9 c.lan",
    ]);
    let [a, b, c] = [0, 1, 2].map(|n| leader.world.hosts.hosts().nth(n).unwrap().id);
    let aliases = |line: &str| HostPatch {
        aliases: Some(row(line).aliases),
        ..HostPatch::default()
    };
    let token = leader.start();
    leader
        .stage(&token, &update(b, aliases("10.0.0.1 b.lan")))
        .unwrap();
    leader
        .stage(&token, &update(a, aliases("10.0.0.1 a.lan files.lan")))
        .unwrap();
    leader.stage(&token, &update(c, comment("mine"))).unwrap();
    leader.world.update(c, comment("other")).unwrap();

    let counts = leader.finish(&token, true).unwrap();
    assert_eq!((counts.updated, counts.left_out), (2, 1));
    let lines = [
        "10.0.0.1 a.lan files.lan",
        "10.0.0.1 b.lan",
        "10.0.0.9 c.lan # other",
    ];
    assert_eq!(leader.world.lines(), lines);
}

#[test]
fn a_rebase_keeps_a_name_whose_host_stays_unchanged() {
    let mut leader = Leader::new(&["10.0.0.1 a.lan", "10.0.0.1 b.lan", "10.0.0.1 c.lan"]);
    let [a, b, c] = [0, 1, 2].map(|n| leader.world.hosts.hosts().nth(n).unwrap().id);
    let token = leader.start();
    leader.stage(&token, &update(a, rename("z.lan"))).unwrap();
    leader.stage(&token, &update(b, rename("a.lan"))).unwrap();
    leader.stage(&token, &update(c, rename("b.lan"))).unwrap();
    leader.add(&token, "10.0.0.2 d.lan");
    leader.world.update(a, rename("y.lan")).unwrap();
    leader.world.add("10.0.0.1 a.lan");

    let counts = leader.finish(&token, true).unwrap();
    assert_eq!((counts.created, counts.updated, counts.left_out), (1, 0, 3));
    let lines = [
        "10.0.0.1 a.lan",
        "10.0.0.1 b.lan",
        "10.0.0.1 c.lan",
        "10.0.0.1 y.lan",
        "10.0.0.2 d.lan",
    ];
    assert_eq!(leader.world.lines(), lines);
}

#[test]
fn a_rebase_with_only_conflicts_is_rejected() {
    let mut leader = Leader::new(&["10.0.0.1 a.lan"]);
    let a = leader.world.hosts.hosts().next().unwrap().id;
    let token = leader.start();
    leader.stage(&token, &update(a, comment("mine"))).unwrap();
    leader.world.update(a, comment("other")).unwrap();
    assert_eq!(reason(leader.finish(&token, true)), "SESSION_CONFLICTS");
}

#[test]
fn hosts_that_an_import_relied_on_must_still_exist() {
    let mut leader = Leader::new(&["10.0.0.1 a.lan"]);
    let a = leader.world.hosts.hosts().next().unwrap().id;
    let token = leader.start();
    let rows = vec![row("10.0.0.1 a.lan"), row("10.0.0.2 b.lan")];
    let mode = ConflictMode::Skip;
    leader.stage(&token, &Command::import(rows, mode)).unwrap();
    leader.world.run(&delete(a)).unwrap();
    assert_eq!(reason(leader.finish(&token, false)), "SESSION_CONFLICTS");
}

#[test]
fn a_retry_is_staged_once_and_a_retried_finish_gets_the_first_answer() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    let add = Command::AddHost(row("10.0.0.1 a.lan"));
    let stamp = leader.world.stamp(&add);
    let first = leader.stage_again(&token, &add, stamp.clone()).unwrap();
    assert_eq!(leader.stage_again(&token, &add, stamp), Ok(first));

    let stamp = leader.finish_stamp(&token);
    let Decision::Commit(change) = leader.decide(&token, false, stamp.clone()).unwrap() else {
        panic!("no change");
    };
    let answer = leader.world.apply(&change).unwrap().answer;
    // The answer and the session are lost with the leader.
    leader.sessions = Sessions::new(8, IDLE);
    let again = leader.decide(&token, false, stamp).unwrap();
    assert_eq!(again, Decision::Answered(answer.clone()));
    let stamp = leader.finish_stamp(&token);
    let by_another_request = leader.decide(&token, false, stamp).unwrap();
    assert_eq!(by_another_request, Decision::Answered(answer));
    let other = EditToken::new(token.session, 9);
    assert_eq!(reason(leader.finish(&other, false)), "SESSION_LOST");
}

#[test]
fn a_finished_session_reports_its_revision() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    leader.add(&token, "10.0.0.1 a.lan");
    let counts = leader.finish(&token, false).unwrap();
    assert_eq!(leader.finish(&token, false), Ok(counts), "for any request");
    let late = Command::AddHost(row("10.0.0.2 b.lan"));
    assert_eq!(reason(leader.stage(&token, &late)), "SESSION_FINISHED");
}

#[test]
fn only_one_session_is_open_and_its_owner_is_reported() {
    let mut leader = Leader::new(&[]);
    let token = leader.start_as(&alice(), "one").unwrap();
    assert_eq!(
        leader.start_as(&alice(), "one"),
        Ok(token),
        "the same request"
    );
    for (by, id) in [(alice(), "two"), (bob(), "one")] {
        let Err(SessionError::Held { by, .. }) = leader.start_as(&by, id) else {
            panic!("two sessions");
        };
        assert_eq!(by, alice());
    }
    leader
        .sessions
        .cancel(&token, &alice(), leader.now)
        .unwrap();
    leader.start_as(&bob(), "one").unwrap();
}

#[test]
fn a_token_works_only_for_its_owner_and_with_its_secret() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    let now = leader.now;
    let stolen = leader.sessions.session(&token, &bob(), now).map(drop);
    assert_eq!(reason(stolen), "SESSION_NOT_YOURS");
    let guessed = EditToken::new(token.session, 2);
    let guess = leader.sessions.session(&guessed, &alice(), now).map(drop);
    assert_eq!(reason(guess), "SESSION_UNKNOWN");
    assert_eq!(
        reason(leader.sessions.cancel(&token, &bob(), now)),
        "SESSION_NOT_YOURS"
    );
}

#[test]
fn an_unused_session_expires() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    leader.now += IDLE - MINUTE;
    leader.add(&token, "10.0.0.1 a.lan"); // that is use
    leader.now += IDLE - MINUTE;
    let open = leader.sessions.open(leader.now).unwrap();
    assert_eq!((open.expires_in, open.staged), (MINUTE, 1));
    leader.now += MINUTE;
    assert_eq!(leader.sessions.expires(), Some(leader.now));
    leader.start_as(&bob(), "next").unwrap();
    let late = leader
        .sessions
        .session(&token, &alice(), leader.now)
        .map(drop);
    assert_eq!(reason(late), "SESSION_EXPIRED");
}

#[test]
fn an_administrator_can_end_the_session_of_a_dead_client() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    let admin: Actor = "admin:carol".parse().unwrap();
    let other = SessionId { term: 7, number: 9 };
    let now = leader.now;
    assert_eq!(
        reason(leader.sessions.break_off(other, &admin, now)),
        "SESSION_UNKNOWN"
    );
    for _again in 0..2 {
        leader
            .sessions
            .break_off(token.session, &admin, now)
            .unwrap();
    }
    assert_eq!(leader.sessions.open(now), None);
    let Err(SessionError::Broken { by, .. }) = leader.sessions.session(&token, &alice(), now)
    else {
        panic!("it is still open");
    };
    assert_eq!(by, admin);
}

#[test]
fn cancelling_twice_succeeds() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    let now = leader.now;
    leader.sessions.cancel(&token, &alice(), now).unwrap();
    leader.sessions.cancel(&token, &alice(), now).unwrap();
    assert_eq!(reason(leader.finish(&token, false)), "SESSION_CANCELLED");
}

#[test]
fn versions_in_a_session_never_equal_committed_ones() {
    let mut leader = Leader::new(&["10.0.0.1 a.lan"]);
    let token = leader.start();
    let one = leader.add(&token, "10.0.0.2 b.lan");
    let two = leader.add(&token, "10.0.0.3 c.lan");
    assert_ne!(one.version, two.version);
    assert!(one.version > Revision::new(1 << 40), "above any log index");
    leader
        .stage(
            &token,
            &Command::DeleteHost {
                id: two.id,
                expected: Some(two.version),
            },
        )
        .unwrap();
}

#[test]
fn a_session_holds_10_000_changes() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    let host = leader.add(&token, "10.0.0.1 a.lan");
    for n in 1..SESSION_COMMANDS_MAX {
        leader
            .stage(&token, &update(host.id, comment(&n.to_string())))
            .unwrap();
    }
    let full = leader.stage(&token, &delete(host.id));
    assert_eq!(reason(full), "SESSION_FULL");
    assert_eq!(leader.finish(&token, false).unwrap().created, 1);
}

#[test]
fn a_session_holds_32_mib() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    // The maximum of names, each at its maximum length: 16 KiB per host.
    let label = "x".repeat(60);
    let long = |n| format!("{n:02}{label}.{label}.{label}.{label}");
    let names: Vec<_> = (0..64).map(long).collect();
    let largest = HostFields {
        aliases: aliases(&names.join(" ")),
        ..row("10.0.0.1 a.lan")
    };
    let import = |hosts: usize| {
        Command::import(
            (0..hosts)
                .map(|n| HostFields {
                    data: address(&format!("10.1.{}.{}", n / 250, n % 250)).into(),
                    ..largest.clone()
                })
                .collect(),
            ConflictMode::Skip,
        )
    };
    let fit = SESSION_BYTES_MAX / import(1).bytes();
    leader.stage(&token, &import(1)).unwrap();
    assert_eq!(reason(leader.stage(&token, &import(fit))), "SESSION_FULL");
    leader.add(&token, "10.0.0.1 a.lan");
    assert_eq!(leader.finish(&token, false).unwrap().created, 2);

    // A single command is accepted if it is accepted outside of a session.
    let token = leader.start();
    leader.stage(&token, &import(fit + 1)).unwrap();
    let full = leader.stage(&token, &import(fit + 2));
    assert_eq!(reason(full), "SESSION_FULL");
}

#[test]
fn hosts_added_in_one_millisecond_of_a_session_keep_their_order() {
    let mut leader = Leader::new(&[]);
    let token = leader.start();
    let names = ["nas.lan", "files.lan", "photos.lan", "a.lan"];
    let mut random = u128::MAX;
    let ids = names.map(|name| {
        let command = Command::AddHost(row(&format!("10.0.0.5 {name}")));
        random >>= 1;
        let stamp = Stamp {
            seed: random,
            ..leader.world.stamp(&command)
        };
        match leader.stage_again(&token, &command, stamp).unwrap().outcome {
            Outcome::Added(host) => host.id,
            other => panic!("not added: {other:?}"),
        }
    });
    assert!(ids.is_sorted(), "{ids:?}");
}
