//! Hooks: commands of the operator that run after a publication.
//!
//! A hook never delays a write: the runner only watches [`Published`]. One batch of hooks runs at a time, and all
//! changes during it result in one further batch with the latest state. The first batch after a quiet time begins at
//! once; between two batches lies a second, because a resolver answers no queries while it reads. Equal bytes start no
//! hooks, unless the node ended before the hooks for them had run. A hook that failed for a written file runs again, at
//! growing intervals, until it succeeds: its resolver still has old names. Whatever a hook does, the node continues and
//! reports how it ended. Its command and output stay on this node, except for the last line of a failed run.
//!
//! A script that waits for the resolver after each change would lose that second each time. Its wait measures the
//! reload, which the end of a hook does not, so the rest after a quick one is shorter.
//!
//! The file with the names of leases starts the same hooks with the same values: once after a start, at once for a
//! first change, and then at most every 5 s. A batch for the hosts file covers it, too. No state is stored for it.
//!
//! ```text
//! Published ── written? failed? ──► a batch, hook by hook ──► HookReport
//!     ▲            └ the latest wins      └ runs in its own process group
//! ```

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use hosts::Revision;
use raft_store::failpoint;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{FileHash, Published, reached};
use crate::container::Delivery;
use crate::lease_file::LeaseFileState;
use crate::limits;
use crate::root::{HookCall, Returns};

pub mod by_hand;
mod delivering;
mod last_notified;
mod pending;
pub mod reload;
mod report;
mod run_once;
mod shell;
#[cfg(test)]
mod tests;

pub use last_notified::LastNotified;
use pending::{Due, NotifiedLeases, NotifiedState};
pub use report::{HookReport, HookResult, HookRun};
pub use run_once::run_once;
pub use shell::{Ended, ExitKind, RealShell, Running, Shell, printable};

/// What a hook of `dns connect` prints after the name of a resolver that does not run. Upgrades leave these hooks as
/// they are, so the words cannot change.
pub(crate) const IS_STOPPED: &str = " is stopped";

/// A command of the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hook {
    /// Unique on the node. Other nodes and clients see it, but not the command.
    pub name: String,
    /// When it runs.
    pub event: Event,
    /// What it does.
    pub command: Action,
    /// How long it may take before its process group is killed.
    pub timeout: Duration,
}

/// What a hook does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Runs a command line with `/bin/sh -c`.
    Line(String),
    /// Gives a container the files of the node. That needs no shell.
    Deliver(Box<Delivery>),
}

impl<T: Into<String>> From<T> for Action {
    fn from(line: T) -> Self {
        Self::Line(line.into())
    }
}

impl Hook {
    /// Its command line, if it has one.
    pub fn line(&self) -> Option<&str> {
        match &self.command {
            Action::Line(line) => Some(line),
            Action::Deliver(_) => None,
        }
    }

    /// Returns the program with which the command begins, if that is an absolute path where nothing exists. Only the
    /// shell can find other programs.
    pub fn missing_program(&self) -> Option<&Path> {
        let program = self.line()?.split_whitespace().next()?;
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/._+-".contains(&byte);
        let is_path = program.starts_with('/') && program.bytes().all(is_plain);
        let program = Path::new(program);
        (is_path && !program.exists()).then_some(program)
    }
}

/// What starts hooks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A file with other bytes was written.
    Success,
    /// The file could not be written.
    Failure,
    /// An alarm has begun or ended. The crate `node` has the task that runs these hooks.
    Alarm,
}

impl Event {
    /// The value of `ROUTER_HOSTS_EVENT`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Success => "success",
            Self::Failure => "failure",
            Self::Alarm => "alarm",
        }
    }
}

/// The hooks of a node, and the values they get.
#[derive(Clone, Debug)]
pub struct HookOptions {
    /// All hooks; those of one event run in this order.
    pub hooks: Vec<Hook>,
    /// The node's name.
    pub node: String,
    /// The hosts file, absolute.
    pub file: PathBuf,
    /// Stores which file the hooks last ran for.
    pub last_notified: LastNotified,
    /// Notified when the resolver has old names although the hooks have run: they run again, as after a failure.
    pub run_again: Arc<Notify>,
    /// The last revision that a caller has waited for until the resolver answered it.
    pub answered: watch::Receiver<Revision>,
    /// The state of the file with the names of leases. It never changes on a node without one.
    pub lease_file: watch::Receiver<LeaseFileState>,
}

/// Runs the hooks that are due until `stop`, which kills a running one. `reports` contains a report for each hook from
/// the start.
pub async fn run(
    stop: CancellationToken,
    mut published: watch::Receiver<Published>,
    reports: watch::Sender<Vec<HookReport>>,
    shell: Arc<dyn Shell>,
    options: HookOptions,
) {
    reports.send_replace(options.hooks.iter().map(HookReport::never_run).collect());
    let notified_file = match options.hooks_for(Event::Success).next() {
        Some(_) => options
            .last_notified
            .read(options.sum())
            .await
            .map(FileHash::from),
        None => None,
    };
    let is_stored = notified_file.is_some();
    reports.send_modify(|reports| {
        for report in reports {
            report.has_succeeded_before = is_stored && report.event == Event::Success;
        }
    });
    let mut notified = NotifiedState::since(notified_file.clone());
    let (mut lease_file, mut leases) = (options.lease_file.clone(), NotifiedLeases::default());
    let mut runner = Runner {
        stop,
        reports,
        shell,
        options,
        stored: notified_file,
        unsaved: None,
        failed: Vec::new(),
        repeats: 0,
    };
    let mut answered = runner.options.answered.clone();
    // The revision of the last batch and its beginning, until the resolver has answered it.
    let mut reload: Option<(Revision, Instant)> = None;
    let mut rest_ends = None;
    let mut retry_at = None;
    let (mut fed, mut leases_fed) = (true, true);
    let mut root = Returns::from_now();
    loop {
        let due = notified.due(&published.borrow_and_update());
        if due.iter().any(|due| due.event == Event::Success) {
            let file = published.borrow().sha256.clone();
            runner.forget_notified_file(file).await;
        }
        let rested = rest_ends.unwrap_or_else(Instant::now);
        let leases_at = leases.due(lease_file.borrow_and_update().versions);
        let leases_at = leases_at.map(|moment| moment.max(rested));
        let begin = match due.is_empty() {
            true => retry_at.into_iter().chain(leases_at).min(),
            false => Some(rested),
        };
        tokio::select! {
            biased;
            () = runner.stop.cancelled() => return runner.save().await,
            () = reached(begin) => {
                let now = published.borrow_and_update().clone();
                let mut due = notified.take_due(&now);
                let is_written = due.iter().any(|due| due.event == Event::Success);
                if is_written || leases_at.is_some_and(|moment| moment <= Instant::now()) {
                    leases.take(lease_file.borrow().versions);
                    due.extend((!is_written).then(|| Due::again(&now)));
                }
                reload = Some((now.revision, Instant::now()));
                let ran = match due.is_empty() {
                    true => runner.repeat(&now).await,
                    false => runner.batch(&now, &due).await,
                };
                if ran.is_break() {
                    return runner.save().await;
                }
                let ended = Instant::now();
                rest_ends = Some(ended + limits::HOOK_REST);
                retry_at = runner.retry_delay().map(|delay| ended + delay);
            }
            Ok(()) = answered.changed() => {
                let answered = *answered.borrow_and_update();
                if let Some((_, began)) = reload.take_if(|(revision, _)| *revision <= answered) {
                    let end = Instant::now() + began.elapsed() * limits::RESTS_PER_RELOAD;
                    rest_ends = rest_ends.min(Some(end));
                }
            }
            () = runner.options.run_again.notified() => {
                let hooks = runner.options.hooks_for(Event::Success);
                runner.failed = hooks.map(|(place, _)| place).collect();
                retry_at = Some(rest_ends.unwrap_or_else(Instant::now));
            }
            () = root.next() => retry_at = retry_at.map(|_| Instant::now()),
            changed = published.changed(), if fed => fed = changed.is_ok(),
            changed = lease_file.changed(), if leases_fed => leases_fed = changed.is_ok(),
        }
    }
}

impl HookOptions {
    /// SHA-256 of the names and commands of the hooks that run for a written file.
    fn sum(&self) -> last_notified::Sha256 {
        let mut text = String::new();
        for (_, Hook { name, command, .. }) in self.hooks_for(Event::Success) {
            let command = match command {
                Action::Line(line) => line,
                Action::Deliver(delivery) => &format!("{delivery:?}"),
            };
            text.extend([name, "\0", command, "\0"]);
        }
        hosts::sha256(text)
    }

    /// The hooks of one event, with their indexes in the list of all hooks.
    fn hooks_for(&self, event: Event) -> impl Iterator<Item = (usize, &Hook)> {
        let hooks = self.hooks.iter().enumerate();
        hooks.filter(move |(_, hook)| hook.event == event)
    }
}

struct Runner {
    stop: CancellationToken,
    reports: watch::Sender<Vec<HookReport>>,
    shell: Arc<dyn Shell>,
    options: HookOptions,
    /// The hash of the file that the hooks of an earlier process ran for, while it is on disk.
    stored: Option<FileHash>,
    /// The hash of the file that they last ran for in this process.
    unsaved: Option<FileHash>,
    /// Indexes of the hooks that have not succeeded for the last written file.
    failed: Vec<usize>,
    /// How often these have run again.
    repeats: u32,
}

impl Runner {
    /// Called when `file` was written and its hooks have not run yet. A hash of the same bytes from an earlier time would
    /// mean after a restart that they had run. The one on disk is removed in any case: to compare it, the hash of each
    /// new file would have to be calculated.
    async fn forget_notified_file(&mut self, file: Option<FileHash>) {
        if self.unsaved == file {
            self.unsaved = None;
        }
        if self.stored.is_some() && self.options.last_notified.remove().await {
            self.stored = None;
        }
    }

    /// Stores which file the hooks last ran for. Only at the end: each write wears flash as much as the change itself.
    async fn save(self) {
        if let Some(file) = self.unsaved
            && self.stored.as_ref() != Some(&file)
        {
            let hooks = self.options.sum();
            self.options.last_notified.write(file, hooks).await;
        }
    }

    /// Runs the hooks for each event in `due`.
    async fn batch(&mut self, now: &Published, due: &[Due]) -> ControlFlow<()> {
        for what in due {
            failpoint::HOOKS.reach();
            let hooks = self.options.hooks_for(what.event).map(|(place, _)| place);
            let failed = self.run_each(hooks.collect(), now, what).await?;
            if what.event == Event::Success {
                (self.failed, self.repeats) = (failed, 0);
            }
        }
        ControlFlow::Continue(())
    }

    /// Runs the failed hooks again, for the present file.
    async fn repeat(&mut self, now: &Published) -> ControlFlow<()> {
        let what = Due::again(now);
        self.repeats += 1;
        self.failed = self.run_each(self.failed.clone(), now, &what).await?;
        ControlFlow::Continue(())
    }

    /// How long after a failure the failed hooks run again; `None` if none has failed.
    fn retry_delay(&self) -> Option<Duration> {
        let doubled = limits::HOOK_REPEAT.saturating_mul(1 << self.repeats.min(16));
        (!self.failed.is_empty()).then(|| doubled.min(limits::HOOK_REPEAT_MAX))
    }

    /// Runs the hooks with these indexes one after the other and returns those that failed. A failure does not prevent
    /// the later ones from running.
    async fn run_each(
        &mut self,
        hooks: Vec<usize>,
        now: &Published,
        what: &Due,
    ) -> ControlFlow<(), Vec<usize>> {
        let facts = self.facts(now, what);
        let (some, mut failed) = (!hooks.is_empty(), Vec::new());
        for place in hooks {
            let Some(hook) = self.options.hooks.get(place) else {
                continue;
            };
            let run = self.run_across_restart(hook, &facts, what).await;
            let result = run.result.clone();
            self.reports.send_modify(|reports| {
                if let Some(report) = reports.get_mut(place) {
                    report.record(run);
                }
            });
            match result {
                HookResult::Stopped => return ControlFlow::Break(()),
                HookResult::Succeeded => {}
                _ => failed.push(place),
            }
        }
        if let (Event::Success, true, Some(file)) =
            (what.event, some && failed.is_empty(), &now.sha256)
        {
            self.unsaved = Some(file.clone());
        }
        ControlFlow::Continue(failed)
    }

    /// Runs a hook, and again while its resolver may be restarting. The job restarts dnsmasq just after a change, and Pi-hole
    /// restarts itself after each sync and many changes of settings.
    async fn run_across_restart(&self, hook: &Hook, facts: &Facts, what: &Due) -> HookRun {
        let begun = Instant::now();
        loop {
            let shell = &*self.shell;
            let run = run_once(
                &self.stop,
                shell,
                hook,
                facts,
                what.revision,
                what.coalesced,
            )
            .await;
            let lacks_resolver = run.has_failed() && run.finds_no_resolver();
            let restart_time = if run.last_line.contains(reload::PIHOLE.program) {
                limits::PIHOLE_RESTART
            } else {
                limits::DNSMASQ_RESTART
            };
            if !lacks_resolver || begun.elapsed() >= restart_time {
                return run;
            }
            let pause = tokio::time::sleep(limits::HOOK_REST);
            if self.stop.run_until_cancelled(pause).await.is_none() {
                return run;
            }
        }
    }

    fn facts(&self, now: &Published, what: &Due) -> Facts {
        let HookOptions { node, file, .. } = &self.options;
        // Unknown for a file of an earlier process.
        let entries = now.entries.map(|count| count.to_string());
        facts(node, file, entries.unwrap_or_default(), what)
    }
}

fn facts(node: &str, file: &Path, entries: String, what: &Due) -> Facts {
    [
        ("ROUTER_HOSTS_EVENT", what.event.as_str().to_owned()),
        ("ROUTER_HOSTS_ENTRY_COUNT", entries),
        ("ROUTER_HOSTS_ERROR", what.error.clone()),
        ("ROUTER_HOSTS_REVISION", what.revision.to_string()),
        ("ROUTER_HOSTS_NODE", node.to_owned()),
        ("ROUTER_HOSTS_FILE", file.display().to_string()),
    ]
}

/// The facts of a `hook` that the root service runs for `node`. `error` is why the hosts `file` cannot be written.
pub fn checked_facts(
    hook: &Hook,
    call: &HookCall,
    node: &str,
    file: &Path,
    error: String,
) -> Facts {
    let what = Due {
        event: hook.event,
        revision: Revision::new(call.revision),
        error,
        coalesced: 0,
    };
    let entries = call.entries.map(|count| count.to_string());
    facts(node, file, entries.unwrap_or_default(), &what)
}

/// The request for the root service to run `hook`. Of the `facts`, it has only the numbers.
pub(crate) fn call_of(hook: &Hook, facts: &Facts) -> HookCall {
    let [_, (_, entries), _, (_, revision), _, _] = facts;
    HookCall {
        name: hook.name.clone(),
        revision: revision.parse().unwrap_or_default(),
        entries: entries.parse().ok(),
    }
}

/// Names and values that a hook gets in its environment.
pub type Facts = [(&'static str, String); 6];
