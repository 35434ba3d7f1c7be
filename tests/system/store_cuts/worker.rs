//! The worker process, which writes until its power is cut.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};
use std::{env, thread};

use rustix::process::{Pid, Signal, kill_process};
use test_support::Machine;
use test_support::namespaces::dies_with_parent;

use super::expected::{Expected, Report};

use super::{log, store};

/// The directory and the parameters of the worker; set only for that process.
const DIR: &str = "ROUTER_HOSTS_TEST_WORK_DIR";
const WORK: &str = "ROUTER_HOSTS_TEST_WORK";

/// Maximum time for each step of the worker.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

/// The parameters of a worker.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Work {
    pub(crate) target: Target,
    /// The size of an entry's payload in bytes.
    pub(crate) entry_bytes: usize,
    /// The number of entries in one append.
    pub(crate) batch: u64,
    pub(crate) segment_bytes: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// The log alone.
    Log,
    /// The log alone, on a disk whose flushes do nothing.
    UnflushedLog,
    /// Log, state and snapshots.
    Store,
}

impl Work {
    fn to_text(self) -> String {
        let Self {
            target,
            entry_bytes,
            batch,
            segment_bytes,
        } = self;
        format!("{target:?} {entry_bytes} {batch} {segment_bytes}")
    }

    fn parse(text: &str) -> Option<Self> {
        let mut words = text.split(' ');
        let target = match words.next()? {
            "Log" => Target::Log,
            "UnflushedLog" => Target::UnflushedLog,
            "Store" => Target::Store,
            _ => return None,
        };
        Some(Self {
            target,
            entry_bytes: words.next()?.parse().ok()?,
            batch: words.next()?.parse().ok()?,
            segment_bytes: words.next()?.parse().ok()?,
        })
    }
}

/// The state of the process at the power cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CutMode {
    /// Stopped before the cut; all its reports count.
    Stopped,
    /// Running; only reports from before the cut count.
    Running,
}

#[derive(Default)]
struct Reports {
    lines: Vec<Report>,
    /// Whether the process has ended.
    ended: bool,
}

/// A worker process; dropping it kills it.
pub(crate) struct Worker {
    process: Child,
    reports: Arc<(Mutex<Reports>, Condvar)>,
    reader: Option<thread::JoinHandle<()>>,
}

impl Worker {
    pub(crate) fn start(dir: &Path, work: Work) -> Self {
        let mut process = Command::new(env::current_exe().unwrap())
            .args([
                "--exact",
                "store_cuts::worker::worker_process",
                "--nocapture",
            ])
            .env(DIR, dir)
            .env(WORK, work.to_text())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let reports = Arc::new((Mutex::new(Reports::default()), Condvar::new()));
        let (out, to) = (process.stdout.take().unwrap(), Arc::clone(&reports));
        let reader = thread::spawn(move || {
            let (reports, more) = &*to;
            for line in BufReader::new(out).lines() {
                if let Ok(line) = line.unwrap().parse() {
                    reports.lock().unwrap().lines.push(line);
                    more.notify_all();
                }
            }
            reports.lock().unwrap().ended = true;
            more.notify_all();
        });
        Self {
            process,
            reports,
            reader: Some(reader),
        }
    }

    /// Waits until this many appends were acknowledged.
    pub(crate) fn until_acknowledged(&self, answers: usize) {
        self.until_reported(answers, |line| matches!(line, Report::Acked { .. }));
    }

    /// Waits until this many purges were reported.
    pub(crate) fn until_purged(&self, times: usize) {
        self.until_reported(times, |line| matches!(line, Report::Purged(_)));
    }

    fn until_reported(&self, times: usize, matches_report: impl Fn(&Report) -> bool) {
        let (reports, more) = &*self.reports;
        let count = |reports: &Reports| {
            reports
                .lines
                .iter()
                .filter(|line| matches_report(line))
                .count()
        };
        let (reports, _) = more
            .wait_timeout_while(reports.lock().unwrap(), STEP_TIMEOUT, |reports| {
                count(reports) < times && !reports.ended
            })
            .unwrap();
        assert!(count(&reports) >= times, "the worker made no progress");
    }

    /// Cuts the power of the machine during the work, and adds to `expected` what must survive.
    pub(crate) fn cut(mut self, machine: &Machine, mode: CutMode, expected: &mut Expected) {
        let counted = match mode {
            CutMode::Stopped => {
                self.stop();
                None
            }
            CutMode::Running => Some(self.reports.0.lock().unwrap().lines.len()),
        };
        machine.cut();
        let lines = self.kill();
        let (counted, late) = lines.split_at(counted.unwrap_or(lines.len()));
        expected.add(counted, late);
    }

    /// Kills the process and returns all its reports.
    pub(crate) fn kill(&mut self) -> Vec<Report> {
        // The process may have ended already, because its disk failed.
        drop(self.process.kill());
        self.process.wait().unwrap();
        if let Some(reader) = self.reader.take() {
            reader.join().unwrap();
        }
        std::mem::take(&mut self.reports.0.lock().unwrap().lines)
    }

    /// Stops all threads of the process, also those in a system call.
    fn stop(&self) {
        let pid = Pid::from_child(&self.process);
        kill_process(pid, Signal::STOP).unwrap();
        let tasks = PathBuf::from(format!("/proc/{}/task", self.process.id()));
        let started = Instant::now();
        while !all_stopped(&tasks).unwrap() {
            assert!(started.elapsed() < STEP_TIMEOUT, "the worker does not stop");
            thread::sleep(Duration::from_millis(1));
        }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

fn all_stopped(tasks: &Path) -> io::Result<bool> {
    for task in tasks.read_dir()? {
        let Ok(stat) = std::fs::read_to_string(task?.path().join("stat")) else {
            // A thread that was ending does not stop, and is gone now.
            return Ok(false);
        };
        // The state follows the name, which may contain any character.
        let state = stat.rsplit(") ").next().and_then(|rest| rest.get(..1));
        if state != Some("T") {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The worker process of the other tests. Run as a normal test, it does a short run of the same
/// work.
#[test]
fn worker_process() {
    if let Some(dir) = env::var_os(DIR) {
        dies_with_parent();
        let work = Work::parse(&env::var(WORK).unwrap()).unwrap();
        let dir = Path::new(&dir);
        let report = |line: Report| {
            // The test may have closed the pipe.
            drop(io::stdout().lock().write_all(line.to_string().as_bytes()));
        };
        match work.target {
            Target::Log | Target::UnflushedLog => log::work(dir, work, usize::MAX, report),
            Target::Store => store::work(dir, work, usize::MAX, report),
        }
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let work = Work {
        target: Target::Log,
        entry_bytes: 200,
        batch: 3,
        segment_bytes: 16 << 10,
    };
    let lines = Arc::new(Mutex::new(Vec::new()));
    let to = Arc::clone(&lines);
    log::work(dir.path(), work, 60, move |line| {
        to.lock().unwrap().push(line);
    });
    let mut expected = Expected::default();
    expected.add(&lines.lock().unwrap(), &[]);
    assert!(expected.count >= 180, "{expected:?}");
    log::check(dir.path(), work, &mut expected).unwrap();
}
