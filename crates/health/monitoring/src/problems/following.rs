//! What the nodes report about the resolvers that they follow.

use findings::faults::following::{FollowFault, FollowingFault};
use findings::{Code, Finding, Subject, SubjectKind};
use hosts::FollowedFrom;
use proto::cluster::{FollowedResolver, NodeStatus};

pub(super) fn findings(node: &NodeStatus, awaited: Option<&str>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for resolver in &node.following {
        let is_router = matches!(resolver.resolver(&node.name), FollowedFrom::Router(_));
        let subject = subject(node, resolver);
        // A later version may report further codes.
        let faults = resolver
            .faults
            .iter()
            .filter_map(|fault| FollowFault::from_values(Code::parse(&fault.code)?, &fault.values));
        for fault in faults {
            findings.push(subject.clone().has(FollowingFault {
                fault,
                is_router,
                machine: diagnosis::wire::machine(node),
                awaited: awaited.map(str::to_owned),
            }));
        }
    }
    findings
}

/// The findings about `unshared` names, apart from those of followed resolvers: [`findings`] says why such a name stays.
pub(super) fn without_followed(mut unshared: Vec<Finding>, nodes: &[NodeStatus]) -> Vec<Finding> {
    for node in nodes {
        for resolver in &node.following {
            let followed = subject(node, resolver);
            unshared.retain(|finding| finding.subject != followed);
        }
    }
    unshared
}

fn subject(node: &NodeStatus, resolver: &FollowedResolver) -> Subject {
    match resolver.resolver(&node.name) {
        FollowedFrom::Node(name) => Subject::node(name),
        FollowedFrom::Router(name) => SubjectKind::Router.named(name),
    }
}
