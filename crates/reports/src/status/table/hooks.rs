//! The table of hooks of all nodes.

use crate::Page;
use crate::status::{Hook, HookState, NodeStatus};
use crate::table::{Columns, columns};

/// A row for every hook; empty without hooks.
pub(super) fn table(nodes: &[NodeStatus], page: Page) -> String {
    let rows: Vec<_> = nodes
        .iter()
        .flat_map(|node| node.hooks.iter().map(|hook| row(&node.name, hook)))
        .collect();
    if rows.is_empty() {
        return String::new();
    }
    let layout = Columns {
        header: &COLUMNS,
        flowing: &["HOOK"],
        spare: &["COALESCED", "RUNS", "FAILURES"],
    };
    format!("\n{}", columns(page, layout, rows))
}

/// The problems of a node's hooks.
pub(super) fn problems(node: &NodeStatus) -> impl Iterator<Item = String> + '_ {
    let bad = node.hooks.iter().filter(|hook| hook.result.is_bad());
    bad.map(|hook| format!("hook {}: {}", hook.name, hook.detail))
}

/// The names of the failed hooks, separated by blanks.
pub(super) fn failed(node: &NodeStatus) -> String {
    let bad = node.hooks.iter().filter(|hook| hook.result.is_bad());
    bad.map(|hook| hook.name.as_str())
        .collect::<Vec<_>>()
        .join(" ")
}

const COLUMNS: [&str; 9] = [
    "NODE",
    "HOOK",
    "ON",
    "RESULT",
    "REVISION",
    "TOOK",
    "COALESCED",
    "RUNS",
    "FAILURES",
];

fn row(node: &str, hook: &Hook) -> Vec<String> {
    let has_run = hook.result != HookState::NeverRun;
    let of_run = |text: String| if has_run { text } else { "-".to_owned() };
    vec![
        node.to_owned(),
        hook.name.clone(),
        hook.event.to_owned(),
        match has_run || hook.detail.is_empty() {
            true => hook.result.as_str().to_owned(),
            false => hook.detail.clone(),
        },
        of_run(hook.revision.to_string()),
        of_run(format!("{} ms", hook.duration_ms)),
        of_run(hook.coalesced.to_string()),
        hook.runs.to_string(),
        hook.failures.to_string(),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::{self as pb, hook};

    #[test]
    fn a_hook_that_has_run_in_an_earlier_process_is_not_shown_as_never_run() {
        for (detail, shown) in [("", "never run"), ("succeeded before", "succeeded before")] {
            let hook = Hook::from(pb::Hook {
                result: hook::Result::NeverRun.into(),
                detail: detail.into(),
                ..pb::Hook::default()
            });
            assert_eq!(row("attic", &hook)[3], shown);
        }
    }
}
