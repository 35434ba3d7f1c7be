//! The timing of the check, in paused time, with a resolver in memory.

use super::*;
use cluster::network::{Io, Listener};
use futures::future::BoxFuture;
use hosts::format::hosts_file;
use hosts::{Command, ConflictMode, Decision, Names, Projection, Stamp, Timestamp, decide};
use std::io;
use std::sync::Mutex;
use tokio::io::{AsyncWriteExt as _, DuplexStream, duplex};
use tokio::time::sleep;

/// A resolver with the name `db.lan`.
#[derive(Debug, Default)]
struct Resolver {
    behaviour: Mutex<Behaviour>,
    /// Its ends of all connections.
    connections: Mutex<Vec<DuplexStream>>,
}

#[derive(Clone, Copy, Debug, Default)]
enum Behaviour {
    #[default]
    Stopped,
    Silent,
    Garbage,
    /// With 10.0.0.N.
    Answers(u8),
}

impl Network for Resolver {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Io>> {
        assert_eq!(address, "127.0.0.1:53");
        let behaviour = *self.behaviour.lock().unwrap();
        Box::pin(async move {
            let (theirs, mut own) = duplex(1024);
            let head = b"\0\x22\0\x01\x85\x80\0\0\0\x01\0\0\0\0\x02db\x03lan\0\0\x01\0\x01\0\0\0\0\0\x04\x0a\0\0";
            let reply = match behaviour {
                Behaviour::Stopped => return Err(io::ErrorKind::ConnectionRefused.into()),
                Behaviour::Silent => Vec::new(),
                Behaviour::Garbage => b"\0\x03abc".to_vec(),
                Behaviour::Answers(last) => [&head[..], &[last]].concat(),
            };
            own.write_all(&reply).await?;
            self.connections.lock().unwrap().push(own);
            Ok(Box::new(theirs) as Io)
        })
    }

    fn listen<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        panic!("the check opens no port")
    }
}

struct Lab {
    resolver: Arc<Resolver>,
    written: watch::Sender<Option<Written>>,
    state: watch::Receiver<ResolverState>,
    run_hooks: Arc<Notify>,
}

impl Lab {
    /// Runs `test` beside a check that has found `10.0.0.7 db.lan` right, at revision 1.
    async fn run(test: impl AsyncFnOnce(&mut Self)) {
        let (state, written) = (
            ResolverState::new("127.0.0.1:53".parse().unwrap()),
            watch::channel(None),
        );
        let state = watch::channel(state);
        let mut lab = Self {
            resolver: Arc::default(),
            written: written.0,
            state: state.1,
            run_hooks: Arc::default(),
        };
        let check = ResolverCheck {
            network: lab.resolver.clone(),
            written: written.1,
            domains: Arc::default(),
            state: state.0,
            run_hooks: Arc::clone(&lab.run_hooks),
            work: Work::Inline,
        };
        let test = async {
            lab.set(Behaviour::Answers(7));
            lab.write(1, "10.0.0.7 db.lan");
            lab.until(|state| state.answered.is_some()).await;
            test(&mut lab).await;
        };
        tokio::select! {
            ended = check.run(CancellationToken::new()) => panic!("{ended:?}"),
            () = sleep(Duration::from_secs(3600)) => panic!("a state was not reached"),
            () = test => {}
        }
    }

    fn set(&self, behaviour: Behaviour) {
        *self.resolver.behaviour.lock().unwrap() = behaviour;
    }

    fn write(&self, revision: u64, file: &str) {
        let rows = hosts_file::parse(file.as_bytes()).unwrap().rows;
        let command = Command::import(
            rows.into_iter().map(|row| row.host).collect(),
            ConflictMode::Skip,
        );
        let stamp = Stamp {
            at: Timestamp::from_millis(1),
            by: "editor:alice".parse().unwrap(),
            from: None,
            request: "r1".parse().unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: 1 << 64,
        };
        let (revision, mut imported) = (Revision::new(revision), Projection::new());
        if let Decision::Commit(change) = decide(&imported, &command, stamp).unwrap() {
            imported.apply(revision, &change).unwrap();
        }
        let names = Names::of(&imported);
        self.written.send_replace(Some(Written { revision, names }));
    }

    /// The whole seconds until the state is reached, and that state.
    async fn until(&mut self, reached: impl Fn(&ResolverState) -> bool) -> (u64, ResolverState) {
        let began = Instant::now();
        let state = self.state.wait_for(reached).await.unwrap().clone();
        (began.elapsed().as_secs(), state)
    }
}

#[tokio::test(start_paused = true)]
async fn a_wrong_answer_is_reported_after_five_seconds_and_repeats_the_hooks() {
    Lab::run(async |lab| {
        lab.write(2, "10.0.0.8 db.lan");
        let (seconds, state) = lab.until(|state| !state.wrong.is_empty()).await;
        let problem =
            "127.0.0.1:53 answers db.lan with 10.0.0.7 instead of 10.0.0.8 (path: hosts file)";
        assert_eq!((seconds, state.problem().as_deref()), (5, Some(problem)));
        assert_eq!(state.answered, Some(Revision::new(1)));
        for pause in [0, 10, 20, 40] {
            let began = Instant::now();
            lab.run_hooks.notified().await;
            assert_eq!(began.elapsed().as_secs(), pause);
        }
        lab.set(Behaviour::Answers(8));
        let (seconds, state) = lab.until(|state| state.wrong.is_empty()).await;
        assert_eq!((seconds, state.answered), (5, Some(Revision::new(2))));
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn an_idle_check_asks_once_a_minute_and_finds_a_broken_resolver() {
    for (behaviour, problem) in [
        (
            Behaviour::Stopped,
            "accepts no TCP connection (connection refused)",
        ),
        (Behaviour::Silent, "does not answer db.lan within 2 s"),
        (
            Behaviour::Garbage,
            "does not answer db.lan: the reply is no DNS message",
        ),
    ] {
        Lab::run(async |lab| {
            sleep(Duration::from_secs(601)).await;
            assert_eq!(lab.resolver.connections.lock().unwrap().len(), 11);
            lab.set(behaviour);
            let (seconds, state) = lab.until(|state| !state.wrong.is_empty()).await;
            assert!((64..=67).contains(&seconds), "{seconds}");
            assert_eq!(state.wrong[&Path::HostsFile].answer, problem);
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_deleted_name_that_still_resolves_ends_its_round_without_a_problem() {
    Lab::run(async |lab| {
        lab.write(4, "");
        let (seconds, state) = lab
            .until(|state| state.answered > Some(Revision::new(1)))
            .await;
        let answer = "still answers the deleted name db.lan with 10.0.0.7".to_owned();
        assert_eq!((seconds, state.problem()), (5, None));
        assert_eq!(
            state.unanswered,
            Some((Revision::new(2)..=Revision::new(4), answer))
        );
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_deleted_name_needs_no_answer_of_the_upstream_server() {
    Lab::run(async |lab| {
        lab.set(Behaviour::Silent);
        lab.write(2, "");
        let (seconds, state) = lab
            .until(|state| state.answered > Some(Revision::new(1)))
            .await;
        assert_eq!(
            (seconds, state.problem(), state.unanswered),
            (2, None, None)
        );
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_resolver_that_is_a_second_behind_a_stream_of_changes_is_not_wrong() {
    Lab::run(async |lab| {
        for last in 8..=207 {
            lab.write(last.into(), &format!("10.0.0.{last} db.lan"));
            if last % 10 == 0 {
                lab.set(Behaviour::Answers(last - 1));
            }
            sleep(Duration::from_millis(100)).await;
            assert_eq!(lab.state.borrow().problem(), None);
        }
        assert!(lab.state.borrow().answered > Some(Revision::new(180)));
    })
    .await;
}
