//! A shell for tests, whose commands say how long they take and how they end.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use super::TIMEOUT;
use crate::hooks::{Ended, ExitKind, Facts, Running, Shell};

/// A shell that runs scripted commands: `NAME TIME STATUS`, `NAME for ever`, `NAME left a daemon for ever` and
/// `NAME cannot start`.
#[derive(Debug, Default)]
pub(super) struct Scripted {
    runs: watch::Sender<Vec<Run>>,
    /// From now on every command succeeds.
    pub(super) all_succeed: AtomicBool,
    killed: Arc<Mutex<BTreeMap<String, Instant>>>,
}

impl Scripted {
    pub(super) fn runs(&self) -> Vec<Run> {
        self.runs.borrow().clone()
    }

    pub(super) fn killed(&self) -> Vec<String> {
        self.killed.lock().unwrap().keys().cloned().collect()
    }

    pub(super) async fn until(&self, wanted: impl Fn(&Run) -> bool) -> Run {
        let mut runs = self.runs.subscribe();
        let found = runs.wait_for(|runs| runs.iter().any(&wanted));
        let found = timeout(TIMEOUT, found).await.expect("no timeout");
        let runs = found.expect("the shell is here").clone();
        runs.into_iter().find(wanted).expect("it was there")
    }
}

impl Shell for Scripted {
    fn start(&self, command: &str, facts: &Facts) -> io::Result<Box<dyn Running>> {
        let (name, rest) = command.split_once(' ').unwrap();
        if rest == "cannot start" {
            return Err(io::Error::other("no such shell"));
        }
        let ends = rest.split_once("ms ").map(|(time, status)| {
            let time: u64 = time.parse().unwrap();
            let status = match self.all_succeed.load(Ordering::Relaxed) {
                true => 0,
                false => status.parse().unwrap(),
            };
            let how = ExitKind::Exited(status);
            (Instant::now() + Duration::from_millis(time), how)
        });
        self.runs.send_modify(|runs| {
            runs.push(Run {
                name: name.into(),
                at: Instant::now(),
                facts: facts.clone(),
            });
        });
        let daemon = rest.starts_with("left a daemon");
        Ok(Box::new(Script {
            name: name.into(),
            ends,
            cut: if daemon {
                ExitKind::Exited(0)
            } else {
                ExitKind::Killed(9)
            },
            killed: self.killed.clone(),
        }))
    }
}

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) name: String,
    pub(super) at: Instant,
    pub(super) facts: Facts,
}

impl Run {
    pub(super) fn fact(&self, wanted: &str) -> &str {
        let mut facts = self.facts.iter();
        let found = facts.find(|(name, _)| *name == wanted);
        &found.expect("the value is set").1
    }

    pub(super) fn summary(&self) -> String {
        format!("{} {}", self.name, self.fact("ROUTER_HOSTS_REVISION"))
    }
}

#[derive(Debug)]
struct Script {
    name: String,
    ends: Option<(Instant, ExitKind)>,
    /// The result if the command is killed.
    cut: ExitKind,
    killed: Arc<Mutex<BTreeMap<String, Instant>>>,
}

impl Running for Script {
    fn ended(&mut self) -> BoxFuture<'_, io::Result<Ended>> {
        Box::pin(async {
            let Some((at, how)) = self.ends else {
                return std::future::pending().await;
            };
            sleep_until(at).await;
            Ok(Ended {
                how,
                output: String::new(),
                last_line: String::new(),
                left_behind: false,
            })
        })
    }

    fn kill(&mut self) {
        let now = Instant::now();
        self.killed.lock().unwrap().insert(self.name.clone(), now);
        self.ends = Some((now, self.cut));
    }
}
