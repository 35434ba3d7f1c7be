//! The table of hooks of all nodes.

use crate::Page;
use crate::status::{Hook, HookState, NodeStatus};
use crate::table::Table;

/// A row for every hook; empty without hooks.
pub(super) fn table(nodes: &[NodeStatus], page: Page) -> String {
    let rows: Vec<_> = nodes
        .iter()
        .flat_map(|node| node.hooks.iter().map(|hook| (&node.name, hook)))
        .collect();
    if rows.is_empty() {
        return String::new();
    }
    let of_run = |hook: &Hook, text: String| match hook.result {
        HookState::NeverRun => "-".to_owned(),
        _ => text,
    };
    let table = Table::of(&rows)
        .fixed("NODE", |(node, _)| node)
        .flowing("HOOK", |(_, hook)| &hook.name)
        .fixed("ON", |(_, hook)| hook.event)
        .fixed("RESULT", |(_, hook)| result(hook))
        .fixed("REVISION", |(_, hook)| {
            of_run(hook, hook.revision.to_string())
        })
        .fixed("TOOK", |(_, hook)| {
            of_run(hook, format!("{} ms", hook.duration_ms))
        })
        .spare("COALESCED", |(_, hook)| {
            of_run(hook, hook.coalesced.to_string())
        })
        .spare("RUNS", |(_, hook)| hook.runs)
        .spare("FAILURES", |(_, hook)| hook.failures);
    format!("\n{}", table.text(page))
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

fn result(hook: &Hook) -> &str {
    match hook.result {
        HookState::NeverRun if !hook.detail.is_empty() => &hook.detail,
        result => result.as_str(),
    }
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
            assert_eq!(result(&hook), shown);
        }
    }
}
