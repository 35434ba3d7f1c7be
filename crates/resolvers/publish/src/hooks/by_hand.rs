//! Runs single hooks for a command of the operator, or for a node whose runner of hooks has ended.

use std::path::Path;

use hosts::Revision;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{Due, Event, Facts, Hook, HookResult, RealShell, Shell, facts, run_once};
use crate::Published;
use crate::limits::PARK_HOOKS_TIME;

/// Runs a hook for a hosts file from which `node` has removed its names.
///
/// # Errors
/// The hook fails: how it ended, and the last line of its output.
pub async fn after_withdrawal(hook: &Hook, node: &str, file: &Path) -> Result<(), String> {
    let what = Due {
        event: Event::Success,
        revision: Revision::default(),
        error: String::new(),
        coalesced: 0,
    };
    run(&RealShell, hook, &facts(node, file, "0".to_owned(), &what)).await
}

/// Runs the hooks for a written file after `node` has written its files for a stop, within [`PARK_HOOKS_TIME`] in all. `file`
/// is the state of the hosts file.
///
/// # Errors
/// The first hook that fails, and how. The later ones run all the same.
pub async fn after_parking(
    shell: &dyn Shell,
    hooks: &[Hook],
    node: &str,
    file: &Published,
) -> Result<(), String> {
    let path = std::path::absolute(&file.path).unwrap_or_else(|_| file.path.clone());
    let entries = file.entries.map(|count| count.to_string());
    let facts = facts(node, &path, entries.unwrap_or_default(), &Due::again(file));
    let (deadline, mut result) = (Instant::now() + PARK_HOOKS_TIME, Ok(()));
    for hook in hooks.iter().filter(|hook| hook.event == Event::Success) {
        let timeout = hook.timeout.min(deadline - Instant::now());
        let ran = match timeout.is_zero() {
            true => Err("the hooks before it have left no time".to_owned()),
            false => {
                run(
                    shell,
                    &Hook {
                        timeout,
                        ..hook.clone()
                    },
                    &facts,
                )
                .await
            }
        };
        result = result.and(ran.map_err(|why| format!("the hook `{}` failed: {why}", hook.name)));
    }
    result
}

/// Runs a hook once with these `facts`.
///
/// # Errors
/// As [`after_withdrawal`].
pub async fn run(shell: &dyn Shell, hook: &Hook, facts: &Facts) -> Result<(), String> {
    let never = CancellationToken::new();
    let run = run_once(&never, shell, hook, facts, Revision::default(), 0).await;
    match (&run.result, run.last_line.as_str()) {
        (HookResult::Succeeded, _) => Ok(()),
        (_, "") => Err(run.to_string()),
        (_, line) => Err(format!("{run}: {line}")),
    }
}
