//! Finds the machine of a virtual address whose resolver has fewer wrong names.

use diagnosis::dns::{Reports, judge};
use diagnosis::rank;
use proto::DifferenceCause;
use proto::cluster::NodeStatus;
use std::collections::BTreeSet;

/// A proven machine without a fault that shares an address with the node `own`, and lacks some of its wrong names and has no
/// others. The wrong names do not depend on who holds the address, and the order has no circle, so the address does not
/// move back.
pub(crate) fn with_better_names(own: u64, nodes: &[NodeStatus]) -> Option<&str> {
    let own = nodes.iter().find(|node| node.id == own)?;
    let mine = wrong_names(own)?;
    let judgement = judge(&Reports {
        nodes,
        ..Reports::default()
    });
    let services = own
        .vips
        .iter()
        .filter_map(|vip| judgement.member(&vip.address, own.id));
    let mut members = services.flat_map(|(service, _)| &service.members);
    let better = members.find(|member| {
        let (node, has_full_rank) = (
            member.machine.node,
            member.report.is_some_and(|it| it.rank >= rank::FULL.into()),
        );
        let has_better_names = wrong_names(node)
            .is_some_and(|theirs| theirs.len() < mine.len() && theirs.is_subset(&mine));
        node.site == own.site && member.answers.is_seen() && has_full_rank && has_better_names
    });
    better.map(|member| member.machine.name())
}

/// `None` without a check.
fn wrong_names(node: &NodeStatus) -> Option<BTreeSet<&str>> {
    let differences = node.resolver.as_ref()?.differences.iter();
    let lost = differences.filter(|name| LOSING_CAUSES.contains(&name.cause.as_str().into()));
    Some(lost.map(|it| &*it.name).collect())
}

/// The lasting causes for which one resolver loses a name. The others pass, come from the records of the cluster, or only
/// add answers: a loopback line for the own name of each machine would leave no machine better than another.
const LOSING_CAUSES: [DifferenceCause; 7] = [
    DifferenceCause::OwnData,
    DifferenceCause::OwnRule,
    DifferenceCause::RebindProtection,
    DifferenceCause::Validation,
    DifferenceCause::BlockList,
    DifferenceCause::NoPort,
    DifferenceCause::NoZone,
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problems::tests::{survey, vips};
    use proto::cluster::ComparedName;
    use proto::cluster::virtual_address::State;

    #[test]
    fn of_two_machines_at_most_one_has_better_names() {
        let with_names = |node: &mut NodeStatus, names: &str| {
            let report = &mut node.vips[0];
            (report.rank, report.takes_part, report.no_upstream_check) = (220, true, true);
            report.cause.clear();
            report.own_addresses = vec!["10.0.0.1".into()];
            report.answers = [("10.0.0.1".into(), true)].into();
            let wrong = |name: char| ComparedName {
                name: name.into(),
                cause: match name {
                    'r' => "REBIND_PROTECTION",
                    'l' => "LOOPBACK_LINE",
                    _ => "OWN_DATA",
                }
                .into(),
                ..Default::default()
            };
            node.resolver.get_or_insert_default().differences = names.chars().map(wrong).collect();
        };
        for (own, other, loses) in [
            ("a", "", true),
            ("ab", "a", true),
            ("r", "l", true),
            ("l", "", false),
            ("a", "a", false),
            ("ab", "c", false),
        ] {
            let mut nodes = survey(|s| vips(s, &[State::Holds, State::Standby])).nodes;
            with_names(&mut nodes[0], own);
            with_names(&mut nodes[1], other);
            assert_eq!(with_better_names(1, &nodes).is_some(), loses);
            assert_eq!(with_better_names(2, &nodes), None);
        }
    }
}
