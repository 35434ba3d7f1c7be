//! The problems on the way from the nodes to their resolvers.

use super::Problem;
use crate::resolver::{Path, closed_port};
use proto::cluster::{NodeStatus, resolver_check};
use std::collections::{BTreeMap, BTreeSet};

/// The failing paths of each node, and then the differing names by their causes.
pub(super) fn problems(nodes: &[NodeStatus]) -> Vec<Problem<'_>> {
    let (mut all, mut by_cause) = (Vec::new(), BTreeMap::<_, [BTreeSet<_>; 2]>::new());
    for status in nodes {
        let (node, closed) = (&*status.name, status.dns.as_ref().and_then(closed_port));
        all.extend(closed.map(|cause| Problem::PortClosed { node, cause }));
        let Some(check) = &status.resolver else {
            continue;
        };
        let is_explained = closed.is_some() && check.path == Path::Port.to_string();
        if check.state() == resolver_check::State::Wrong && !is_explained {
            all.push(Problem::ResolverWrong { node, check });
        }
        let cause = Some(&*check.settings_problem).filter(|cause| !cause.is_empty());
        all.extend(cause.map(|cause| Problem::SettingsUnreadable { node, cause }));
        for one in &check.differences {
            let [nodes, names] = by_cause.entry(&*one.problem).or_default();
            nodes.insert(node);
            names.insert(&*one.name);
        }
    }
    let differing = by_cause.into_iter();
    all.extend(
        differing.map(|(cause, [nodes, names])| Problem::NamesDiffer {
            nodes,
            names,
            cause,
        }),
    );
    all
}

/// The next step for a failing path.
pub(super) fn remedy(path: &str) -> &'static str {
    match path == Path::Port.to_string() {
        true => {
            "run `router-hosts dns connect --apply` there; AdGuard Home needs the rule that this prints, and another \
             domain for DHCP"
        }
        false => "check that it runs, and run `router-hosts dns connect --apply` there",
    }
}
