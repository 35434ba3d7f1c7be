//! Runs one hook to its end, its timeout or the stop of the node, and logs the result.

use std::time::Duration;

use hosts::Revision;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info};

use super::{Ended, ExitKind, Facts, Hook, HookResult, HookRun, Running, Shell};

use crate::limits;

/// Runs `hook` for `revision`, which covers `coalesced` earlier writes, too. `stop` kills it.
pub async fn run_once(
    stop: &CancellationToken,
    shell: &dyn Shell,
    hook: &Hook,
    facts: &Facts,
    revision: Revision,
    coalesced: u64,
) -> HookRun {
    let began = Instant::now();
    let (result, ended) = match shell.start_hook(hook, facts) {
        Ok(running) => watch(stop, running, hook.timeout).await,
        Err(cause) => (HookResult::NotRun(cause.to_string()), None),
    };
    let run = HookRun {
        revision,
        result,
        left_behind: ended.as_ref().is_some_and(|ended| ended.left_behind),
        last_line: ended
            .as_ref()
            .map(|ended| ended.last_line.clone())
            .unwrap_or_default(),
        took: began.elapsed(),
        coalesced,
    };
    log_run(hook, &run, ended.map(|ended| ended.output).as_deref());
    run
}

/// Waits until a hook ends, and kills it at its timeout.
async fn watch(
    stop: &CancellationToken,
    mut running: Box<dyn Running>,
    limit: Duration,
) -> (HookResult, Option<Ended>) {
    let cut = tokio::select! {
        biased;
        ended = running.ended() => return match ended {
            Ok(ended) => (ended.how.into(), Some(ended)),
            Err(cause) => (HookResult::NotRun(cause.to_string()), None),
        },
        () = stop.cancelled() => HookResult::Stopped,
        () = sleep(limit) => HookResult::TimedOut(limit),
    };
    running.kill();
    // The hook is dead after this, unless the kernel blocks it.
    let ended = timeout(limits::HOOK_KILL_TIME, running.ended()).await;
    let ended = ended.ok().and_then(Result::ok);
    let result = match (&cut, &ended) {
        // The shell had exited in time, and only its output continued: a process killed by a signal has no exit
        // status.
        (HookResult::TimedOut(_), Some(ended)) if matches!(ended.how, ExitKind::Exited(_)) => {
            ended.how.into()
        }
        _ => cut,
    };
    (result, ended)
}

fn log_run(hook: &Hook, run: &HookRun, output: Option<&str>) {
    let (name, event) = (&hook.name, hook.event.as_str());
    let HookRun {
        revision,
        took,
        coalesced,
        ..
    } = run;
    let (result, output) = (run.to_string(), output.unwrap_or_default());
    match run.result {
        HookResult::Succeeded => {
            debug!(hook = name, event, %revision, ?took, coalesced, result, output, "hook ended");
        }
        HookResult::Stopped => {
            info!(hook = name, event, %revision, ?took, coalesced, result, output, "hook ended");
        }
        _ => {
            error!(hook = name, event, %revision, ?took, coalesced, result, output, "hook failed");
        }
    }
}
