//! What the nodes report about the own entries of resolvers that the cluster does not follow.

use diagnosis::dns::Judgement;
use findings::faults::following::{FollowFault, FollowingFault, SkipReason, SkippedEntry};
use findings::{Code, Finding, Subject, SubjectKind};
use proto::cluster::{Fault, NodeStatus, Router, router_copy};

/// The faults of one resolver.
struct Report<'a> {
    subject: Subject,
    is_router: bool,
    site: &'a str,
    /// The node that reads its files.
    node: &'a NodeStatus,
    faults: Vec<FollowFault>,
}

/// The entries that repeat the cluster, and the unread sources that another resolver of the site lacks.
///
/// A resolver with `unshared` names gets no warning about repeated ones, because both have the same remedy.
pub(super) fn findings(
    judgement: &Judgement<'_>,
    routers: &[Router],
    unshared: &[Finding],
) -> Vec<Finding> {
    let nodes = Vec::from_iter(judgement.machines.iter().map(|machine| machine.node));
    let of_nodes = nodes.iter().filter_map(|node| Report::of_node(node));
    let of_routers = routers
        .iter()
        .filter_map(|router| Report::of_router(router, &nodes));
    let reports = Vec::from_iter(of_nodes.chain(of_routers));

    let mut all = Vec::new();
    for report in &reports {
        for fault in &report.faults {
            let is_due = match fault {
                FollowFault::Skipped { entry, .. } => reports
                    .iter()
                    .any(|other| other.site == report.site && !other.has_source(&entry.name)),
                _ => unshared.iter().all(|other| other.subject != report.subject),
            };
            if is_due {
                all.push(report.subject.clone().has(FollowingFault {
                    fault: fault.clone(),
                    is_router: report.is_router,
                    machine: diagnosis::wire::machine(report.node),
                    awaited: None,
                }));
            }
        }
    }
    all
}

/// The names that only a running Unbound has, if another resolver of its site lacks them. Following does not read them.
pub(super) fn runtime_names(judgement: &Judgement<'_>) -> Vec<Finding> {
    let mut checks = Vec::new();
    for node in judgement.machines.iter().map(|machine| machine.node) {
        if node.reachable
            && let Some(check) = &node.resolver
        {
            checks.push((node, &check.runtime_names));
        }
    }

    let mut all = Vec::new();
    for &(node, names) in &checks {
        let is_missing = |name: &&String| {
            let mut of_site = checks.iter().filter(|(other, _)| other.site == node.site);
            of_site.any(|(_, others)| !others.contains(name))
        };
        let missing = Vec::from_iter(names.iter().filter(is_missing));
        let Some((first, others)) = missing.split_first() else {
            continue;
        };
        let entry = SkippedEntry {
            name: (*first).clone(),
            place: "`unbound-control list_local_data`".to_owned(),
            reason: SkipReason::Unsupported("the cluster reads only Unbound's files".to_owned()),
        };
        let more = others.len();
        all.push(Subject::node(&node.name).has(FollowingFault {
            fault: FollowFault::Skipped { entry, more },
            is_router: false,
            machine: diagnosis::wire::machine(node),
            awaited: None,
        }));
    }
    all
}

impl<'a> Report<'a> {
    fn of_node(node: &'a NodeStatus) -> Option<Self> {
        let check = node.resolver.as_ref()?;
        if !node.reachable || check.has_unread_names {
            return None;
        }
        Some(Self {
            subject: Subject::node(&node.name),
            is_router: false,
            site: &node.site,
            node,
            faults: known(&check.entry_faults),
        })
    }

    fn of_router(router: &'a Router, nodes: &[&'a NodeStatus]) -> Option<Self> {
        let copy = router.report.as_ref()?.copy.as_ref()?;
        if copy.fault() != router_copy::Fault::None {
            return None;
        }
        Some(Self {
            subject: SubjectKind::Router.named(&router.name),
            is_router: true,
            site: &router.site,
            node: nodes.iter().find(|node| node.id == router.node_id)?,
            faults: known(&copy.own_entries.as_ref()?.entry_faults),
        })
    }

    fn has_source(&self, setting: &str) -> bool {
        let mut faults = self.faults.iter();
        faults.any(
            |fault| matches!(fault, FollowFault::Skipped { entry, .. } if entry.name == setting),
        )
    }
}

/// A later version may report further codes.
fn known(faults: &[Fault]) -> Vec<FollowFault> {
    let parse = |fault: &Fault| FollowFault::from_values(Code::parse(&fault.code)?, &fault.values);
    faults.iter().filter_map(parse).collect()
}
