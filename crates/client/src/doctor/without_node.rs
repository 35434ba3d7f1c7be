//! The advice about names that a resolver answers only while its node runs.

use super::advice::{advice, as_root};
use diagnosis::dns::Machine;
use findings::listed;
use proto::cluster::ResolverCheck;
use reports::doctor::{Advice, Level};
use std::collections::BTreeMap;

/// One advice for each list of such names, with the machines that have reported it.
pub(super) fn steps(machines: &[Machine<'_>]) -> Vec<Advice> {
    let mut steps = Vec::new();
    for (names, on) in by_names(machines, unreported_wildcards) {
        let text = format!(
            "Without its node, a resolver does not answer {names}. Give it fallback lines, which restarts it"
        );
        let command = as_root(&["dns", "connect", "--apply"], on.iter().copied());
        steps.push(advice(Level::Suggestion, &text, &command, &on));
    }
    for (names, on) in by_names(machines, |check| &check.names_needing_node) {
        let nodes = Vec::from_iter(on.iter().map(|machine| machine.name()));
        let text = format!(
            "The records of {names} need the running node on {}. Hosts and their aliases do not",
            listed(&nodes)
        );
        steps.push(Advice::new(Level::Suggestion, text, None));
    }
    steps
}

/// A missing step is a problem with the same command, and since version 0.10 names these wildcards.
fn unreported_wildcards(check: &ResolverCheck) -> &[String] {
    if !check.missing_steps.is_empty() {
        return &[];
    }
    &check.wildcards_without_fallback
}

/// The machines whose check has names in a `list`, by the first of these names.
fn by_names<'a, 'b>(
    machines: &'b [Machine<'a>],
    list: fn(&ResolverCheck) -> &[String],
) -> BTreeMap<String, Vec<&'b Machine<'a>>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for machine in machines {
        let reported = machine.node.resolver.iter().flat_map(list);
        let mut names = Vec::from_iter(reported.map(String::as_str));
        if names.len() > NAMES_SHOWN_MAX {
            names.truncate(NAMES_SHOWN_MAX);
            names.push("more");
        }
        if !names.is_empty() {
            groups.entry(listed(&names)).or_default().push(machine);
        }
    }
    groups
}

const NAMES_SHOWN_MAX: usize = 5;
