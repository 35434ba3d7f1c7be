//! The problems of hosts files and hooks.

use super::{AlarmKind, Cause, Problem, Remedy, Reporter, Survey, resolver};
use crate::cluster_status::hooks;
use cluster::members::is_suspended;
use proto::cluster::{NodeStatus, resolver_check};

/// A node cannot write its hosts file, or the file lacks changes that every file should have.
pub(super) fn late<'a>(survey: &Survey, status: &'a NodeStatus) -> Option<Problem<'a>> {
    let node = (!is_suspended(status)).then_some(&*status.name)?;
    let error = status.published.as_ref().map_or("", |file| &file.error);
    if !error.is_empty() {
        let sentence = format!("{node} cannot write its file: {error}");
        let remedy = Remedy::by_hand(format!(
            "correct that on {node}; the node then writes the file by itself"
        ));
        return Some(Cause::FileUnwritable.degrades(sentence, remedy).raises(
            (AlarmKind::FileLate, node, Reporter::Node),
            format!("{node} cannot write its hosts file: {error}."),
            is_complete(node),
        ));
    }
    // A stalled link is a problem of its own, with the same alarm.
    let is_stalled = |leader: &NodeStatus| leader.stalled.contains(&status.id);
    if status.problem.is_empty() && survey.nodes.iter().any(is_stalled) {
        return None;
    }
    let since = *survey.stale_since.get(&status.id)?;
    let sentence = format!("the hosts file of {node} lacks changes since {since}");
    let shown_from = since.as_millis().saturating_add(STALE_TOLERATED_MS);
    let remedy = format!("look at the log of {node} for the reason");
    let problem = match shown_from <= survey.now.as_millis() {
        true => Cause::FileStale.degrades(sentence, Remedy::by_hand(&remedy)),
        false => Cause::FileStale.hidden(),
    };
    // The leader reports it too, because a node whose disk hangs may not notice the delay.
    Some(problem.raises(
        (AlarmKind::FileLate, node, Reporter::NodeAndLeader),
        format!("The hosts file of {node} lacks changes: {remedy}."),
        is_complete(node),
    ))
}

/// Why a node cannot write the servers file of dnsmasq. Nodes of all versions report that as a warning with these words.
pub fn servers_failure(warnings: &[String]) -> Option<&str> {
    let mut warnings = warnings.iter();
    let rest = warnings.find_map(|it| it.strip_prefix("DNS records do not reach dnsmasq: "))?;
    rest.split("; run `").next()
}

/// A hosts file that cannot be written either has the same cause, such as a full disk.
pub(super) fn unwritten_servers(status: &NodeStatus) -> Option<Problem<'_>> {
    let file = status.published.as_ref().filter(|it| it.error.is_empty())?;
    let (node, cause) = (&*status.name, servers_failure(&file.warnings)?);
    let fact = format!("DNS records do not reach the dnsmasq of {node}: {cause}");
    let remedy = Remedy::ByHand(format!(
        "correct that on {node}; if the file or a permission is missing, {}",
        Remedy::connect(status)
    ));
    let problem = Cause::FileUnwritable.degrades(fact, remedy).advised(": ");
    let alarm = (AlarmKind::FileLate, node, Reporter::Node);
    let ends = format!("{node} reports no failure of its servers file any more.");
    Some(problem.announces(alarm, ends).about("servers"))
}

/// The text for the end of [`AlarmKind::FileLate`].
pub(super) fn is_complete(node: &str) -> String {
    format!("The hosts file of {node} has all changes again.")
}

/// The hooks of a node whose last run has failed.
pub(super) fn failed_hooks(status: &NodeStatus) -> impl Iterator<Item = Problem<'_>> {
    hooks::failed(status).map(|hook| {
        let (node, name, detail, revision) =
            (&status.name, &hook.name, &hook.detail, hook.revision);
        let correct = format!("correct its command, or look at the log of {node}");
        if hooks::is_for_alarms(hook) {
            // No alarm: the hook that would send it is the one that fails.
            let remedy = Remedy::ByHand(format!(
                "{correct}; then run `router-hosts alarm test` there"
            ));
            return Cause::HookFails.degrades(
                format!("{node}: the hook `{name}` failed: {detail}"),
                remedy,
            );
        }
        let sentence = format!("{node}: the hook `{name}` failed at revision {revision}: {detail}");
        let found_none = detail.ends_with(resolver::IS_STOPPED);
        let silent = resolver::silent(status).filter(|_| found_none || name.starts_with("reload"));
        let is_back = (status.resolver.iter()).any(|it| it.state() == resolver_check::State::Right);
        let restart = resolver::restart(status, &format!("restart the resolver of {node}"));
        let next = match silent {
            Some(_) => Remedy::ByHand(format!("start the resolver of {node}")),
            None if !found_none => Remedy::ByHand(correct),
            None if is_back => Remedy::ByHand(format!(
                "wait: the resolver answers, and the hook runs again; if it still fails, {restart}"
            )),
            None => restart,
        };
        let problem = Cause::HookFails.degrades(sentence, next.clone()).raises(
            (AlarmKind::HookFails, node, Reporter::Node),
            format!("The hook `{name}` of {node} failed: {detail}; {next}."),
            format!("The hook `{name}` of {node} no longer fails."),
        );
        problem
            .about(name)
            .following(AlarmKind::ResolverWrong, silent)
    })
}

pub(super) fn outdated_hook(node: &NodeStatus) -> Option<Problem<'_>> {
    node.hooks.iter().find(|hook| hook.is_outdated)?;
    let fact = format!(
        "a hook of an earlier version can stop the resolver on {}",
        node.name
    );
    Some(resolver::until_connected(Cause::HookOutdated, fact, node))
}

/// How long a hosts file may be outdated before the status reports it: a large import takes time to reach every node.
const STALE_TOLERATED_MS: u64 = 30_000;
