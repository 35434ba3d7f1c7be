//! The problems of hosts files and hooks.

use super::{Survey, resolver};
use crate::cluster_status::hooks;
use cluster::members::is_suspended;
use diagnosis::wire::machine;
use findings::faults::files::{FileFault, HookCause};
use findings::faults::shared_list::SharedListFault;
use findings::{Finding, Subject};
use proto::cluster::{Hook, NodeStatus, resolver_check};

/// A node cannot write its hosts file, or the file lacks changes that every file should have.
pub(super) fn late(survey: &Survey, node: &NodeStatus) -> Option<Finding> {
    if is_suspended(node) {
        return None;
    }
    if let Some(file) = node
        .published
        .as_ref()
        .filter(|file| !file.error.is_empty())
    {
        let error = file.error.clone();
        return Some(Subject::node(&node.name).has(FileFault::Unwritable { error }));
    }
    // A stalled link is a problem of its own, with the same alarm.
    let is_stalled = |leader: &NodeStatus| leader.stalled.contains(&node.id);
    if !super::machine::has_own_fault(node) && survey.nodes.iter().any(is_stalled) {
        return None;
    }
    let since = *survey.stale_since.get(&node.id)?;
    let has_lasted = since.as_millis().saturating_add(STALE_TOLERATED_MS) <= survey.now.as_millis();
    Some(Subject::node(&node.name).has(FileFault::Stale { since, has_lasted }))
}

/// A hosts file that cannot be written either has the same cause, such as a full disk.
pub(super) fn unwritten_servers(node: &NodeStatus) -> Option<Finding> {
    let file = node.published.as_ref()?;
    if file.servers_error.is_empty() || !file.error.is_empty() {
        return None;
    }
    Some(Subject::node(&node.name).has(FileFault::ServersUnwritable {
        error: file.servers_error.clone(),
        machine: machine(node),
    }))
}

pub(super) fn failed_hooks(node: &NodeStatus) -> impl Iterator<Item = Finding> {
    hooks::failed(node).map(|failed| {
        let (hook, detail) = (failed.name.clone(), failed.detail.clone());
        if hooks::is_for_alarms(failed) {
            return Subject::node(&node.name).has(FileFault::AlarmHookFails { hook, detail });
        }
        Subject::node(&node.name).has(FileFault::HookFails {
            hook,
            detail,
            revision: failed.revision,
            cause: hook_cause(node, failed),
        })
    })
}

fn hook_cause(node: &NodeStatus, hook: &Hook) -> HookCause {
    // That hook says so if the resolver is stopped. Its other failures have their own cause.
    if !hook.finds_no_resolver && hook.name == publish::container::HOOK {
        return HookCause::Container(machine(node));
    }
    let needs_resolver = hook.finds_no_resolver || hook.name.starts_with("reload");
    if needs_resolver && resolver::is_silent(node) {
        return HookCause::ResolverSilent;
    }
    if !hook.finds_no_resolver {
        return HookCause::Unknown;
    }
    HookCause::NoProcess {
        resolver: resolver::by_hooks(node),
        is_back: node
            .resolver
            .iter()
            .any(|check| check.state() == resolver_check::State::Right),
    }
}

/// How long a hosts file may be outdated before the status reports it: a large import takes time to reach every node.
const STALE_TOLERATED_MS: u64 = 30_000;

pub(super) fn shared_list(node: &NodeStatus, awaited: Option<&str>) -> Vec<Finding> {
    let mut all = Vec::new();
    for list in node.shared_list.iter().chain(&node.shared_rewrites) {
        for fault in diagnosis::wire::list_faults(list) {
            all.push(Subject::node(&node.name).has(SharedListFault {
                program: list.program.clone(),
                url: list.url.clone(),
                fault,
                awaited: awaited.map(str::to_owned),
            }));
        }
    }
    all
}
