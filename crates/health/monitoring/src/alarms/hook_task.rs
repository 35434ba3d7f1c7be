//! Runs the hooks for alarms: commands that tell the operator of a problem, and of its end.
//!
//! [`Reported`] decides when a hook runs. This task is separate from the task of the other hooks, so a command that waits
//! for the network delays no resolver.
//!
//! ```text
//! watch of alarms ── lasted? over? ──► a run, hook by hook ──► HookReport
//! ```

use std::sync::Arc;

use crate::alarms::hooks::{Reported, test_messages};
use crate::alarms::{Message, Next, Seen};
use hosts::Revision;
use node_config::config::AlarmHook;
use publish::hooks::{Facts, Hook, HookReport, HookResult, RealShell, Shell, by_hand, run_once};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::TextFile;
use cluster::tasks::at;

/// The alarm hooks of a node, and what they need.
#[derive(Debug)]
pub struct AlarmOptions {
    /// The hooks; they run in this order.
    pub hooks: Vec<AlarmHook>,
    /// The node's name.
    pub node: String,
    /// The file `ALARMS`. It stores which alarms the hooks have reported, so that a later process reports their ends. It
    /// is written only when a hook has reported an alarm, so it hardly wears flash memory.
    pub file: TextFile,
}

/// Runs the hooks that are due until `stop`, which kills a running one. `alarms` has the present problems; `None`: they
/// are not known yet. `reports` contains a report for each hook from the start.
pub async fn run(
    stop: CancellationToken,
    mut alarms: watch::Receiver<Option<Arc<Seen>>>,
    reports: watch::Sender<Vec<HookReport>>,
    shell: Arc<dyn Shell>,
    options: AlarmOptions,
) {
    let AlarmOptions { hooks, node, file } = options;
    if hooks.is_empty() {
        return stop.cancelled().await;
    }
    let never_run = |one: &AlarmHook| HookReport::never_run(&one.hook);
    reports.send_replace(hooks.iter().map(never_run).collect());
    let directory = file.directory.display();
    // An earlier process may have reported an alarm, whose end this process must report.
    let read = file.read_off_runtime(FILE_BYTES_MAX).await;
    let mut stored = read.unwrap_or_else(|cause| {
        warn!(%directory, %cause, "cannot read the reported alarms: their ends are not reported");
        String::new()
    });
    let restored = |one: AlarmHook| {
        let reported = Reported::restored(&one.hook.name, &stored);
        (one, reported)
    };
    let mut hooks: Vec<(AlarmHook, Reported)> = hooks.into_iter().map(restored).collect();
    let mut has_sender = true;
    loop {
        let current = alarms.borrow_and_update().clone();
        let mut has_run = false;
        let mut wake_at = Vec::new();
        for (place, (one, reported)) in hooks.iter_mut().enumerate() {
            let Some(current) = &current else { break };
            let message = match reported.next(current, one.after, Instant::now()) {
                Next::Send(message) => message,
                wait => {
                    wake_at.extend(wait.wake_at());
                    continue;
                }
            };
            let facts = facts(&node, &message);
            let run = run_once(&stop, &*shell, &one.hook, &facts, Revision::default(), 0).await;
            let result = run.result.clone();
            reports.send_modify(|reports| {
                if let Some(report) = reports.get_mut(place) {
                    report.record(run);
                }
            });
            if result == HookResult::Stopped {
                break;
            }
            has_run = true;
            let succeeded = result == HookResult::Succeeded;
            reported.tried(message, succeeded, Instant::now());
        }
        let lines = hooks.iter().map(|(one, all)| all.lines(&one.hook.name));
        let lines: String = lines.collect();
        if lines != stored {
            if let Err(cause) = file.write(lines.clone()).await {
                warn!(%directory, %cause, "cannot store the reported alarms: after a restart, their ends are not reported");
            }
            stored = lines;
        }
        if has_run && !stop.is_cancelled() {
            continue;
        }
        tokio::select! {
            biased;
            () = stop.cancelled() => return,
            () = at(wake_at.into_iter().min()) => {}
            changed = alarms.changed(), if has_sender => has_sender = changed.is_ok(),
        }
    }
}

/// Runs a hook for the beginning and for the end of the alarm `TEST`.
///
/// # Errors
/// The hook fails: how it ended, and the last line of its output.
pub async fn test_hook(hook: &Hook, node: &str) -> Result<(), String> {
    for message in test_messages(node) {
        by_hand::run(&RealShell, hook, &facts(node, &message)).await?;
    }
    Ok(())
}

fn facts(node: &str, message: &Message) -> Facts {
    [
        ("ROUTER_HOSTS_ALARM", message.alarm.kind.clone()),
        ("ROUTER_HOSTS_ALARM_STATE", message.state().to_owned()),
        ("ROUTER_HOSTS_ALARM_NODE", message.alarm.node.clone()),
        ("ROUTER_HOSTS_ALARM_TEXT", message.text().to_owned()),
        ("ROUTER_HOSTS_ALARM_ID", message.alarm.id.clone()),
        ("ROUTER_HOSTS_NODE", node.to_owned()),
    ]
}

/// The largest file with the alarms that hooks have reported, 2 MiB: some thousand alarms.
const FILE_BYTES_MAX: usize = 2 * 1024 * 1024;

#[cfg(test)]
mod tests;
