//! Runs single hooks for a command of the operator, outside of a node.

use std::path::Path;

use hosts::Revision;
use tokio_util::sync::CancellationToken;

use super::{Due, Event, Facts, Hook, HookResult, RealShell, alarms, facts, run_once};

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
    run(hook, &facts(node, file, "0".to_owned(), &what)).await
}

/// Runs a hook for the beginning and for the end of the alarm `TEST`.
///
/// # Errors
/// As [`after_withdrawal`].
pub async fn test_alarm(hook: &Hook, node: &str) -> Result<(), String> {
    for facts in alarms::test_facts(node) {
        run(hook, &facts).await?;
    }
    Ok(())
}

async fn run(hook: &Hook, facts: &Facts) -> Result<(), String> {
    let never = CancellationToken::new();
    let run = run_once(&never, &RealShell, hook, facts, Revision::default(), 0).await;
    match (&run.result, run.last_line.as_str()) {
        (HookResult::Succeeded, _) => Ok(()),
        (_, "") => Err(run.to_string()),
        (_, line) => Err(format!("{run}: {line}")),
    }
}
