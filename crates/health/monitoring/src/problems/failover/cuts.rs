//! Tells a name whose service has failed from one whose service may run behind a cut link (ADR 90).

use crate::cluster_status::failover::{is_unheard, passes};
use findings::faults::failover::PossibleCut;
use hosts::failover::{Candidate, Fault, Selection, Site, Standing, Why};
use hosts::{Projection, sort};
use proto::cluster::NodeStatus;
use std::slice;

/// Whether this node decides alone on an elected name, whose primary passes for a node on the other side of a broken link.
/// That link is then the problem, as it is for the nodes that have the quorum.
pub(super) fn has_primary_behind_cut(selection: &Selection, nodes: &[NodeStatus]) -> bool {
    let Some(own) = &selection.own else {
        return false;
    };
    let Some(this) = nodes.iter().find(|node| node.id == own.node) else {
        return false;
    };
    if !selection.is_elected() || selection.why != Why::AllDown {
        return false;
    }

    let servers = selection
        .candidates
        .iter()
        .filter(|server| matches!(server.standing, Standing::Answer | Standing::Down));
    let targets = Vec::from_iter(servers.filter_map(Candidate::target));
    let is_behind_cut = |other: &&NodeStatus| {
        this.cut_from.contains(&other.id) || other.cut_from.contains(&this.id)
    };
    nodes.iter().filter(is_behind_cut).any(|other| {
        let other = slice::from_ref(other);
        targets.iter().any(|target| passes(other, target))
    })
}

/// Why a cut between sites could explain that the answer for `site` is down.
pub(super) fn possible_cut(
    hosts: &Projection,
    selection: &Selection,
    site: Option<&Site>,
    nodes: &[NodeStatus],
) -> Option<PossibleCut> {
    let observers = observers(selection, site, nodes);
    if selection.why != Why::AllDown || observers.is_empty() {
        return None;
    }

    let has_silent_node = nodes.iter().any(|node| !node.reachable);
    let may_run = |server: &Candidate| {
        let fault = server.verdict.as_ref().and_then(|verdict| verdict.fault);
        let passes_elsewhere = server.target().is_some_and(|target| passes(nodes, &target));
        fault.is_some_and(Fault::lacks_reply) && (has_silent_node || passes_elsewhere)
    };
    if selection.answer().all(may_run) {
        return Some(PossibleCut::HidesAnswer { observers });
    }

    // The verdict on a replica keeps its first reason, so it does not tell whether that server still replies.
    let lacks_a_site = selection.own.is_some() || has_silent_site(hosts, nodes);
    (selection.is_elected() && lacks_a_site).then_some(PossibleCut::HidesPrimary)
}

/// The sites whose probes have decided the answer for `site`.
fn observers(selection: &Selection, site: Option<&Site>, nodes: &[NodeStatus]) -> Vec<Site> {
    let own_site = selection.own.as_ref().and_then(|own| own.site.as_ref());
    if let Some(site) = site.or(own_site) {
        return vec![site.clone()];
    }
    let answering = nodes.iter().filter_map(|node| Site::parse(&node.site).ok());
    sort::set(answering).into_iter().collect()
}

/// Whether no node of some site answers. A silent member reports no site, but the row of its machine has it.
fn has_silent_site(hosts: &Projection, nodes: &[NodeStatus]) -> bool {
    hosts.machines().into_iter().any(|machine| {
        let is_member = nodes.iter().any(|node| node.id == machine.node);
        let site = machine.site.as_ref();
        is_member && site.is_some_and(|site| is_unheard(nodes, site))
    })
}

#[cfg(test)]
pub(in super::super) mod tests {
    use super::super::Outages;
    use super::super::tests::{judge, named};
    use super::*;
    use crate::cluster_status::failover::hash_of;
    use hosts::failover::{Mode, OwnVerdicts};
    use hosts::{RequestId, Timestamp};
    use std::sync::Arc;

    /// An elected name whose primary 10.0.0.1 has fallen with `fault`, beside a replica.
    fn without_primary(fault: Fault) -> Projection {
        let mut hosts = named(Mode::Elected, 2, None);
        judge(&mut hosts, &[2], Some(Fault::Content));
        judge(&mut hosts, &[1], Some(fault));
        hosts
    }

    /// The same verdicts, as those of node 1 in Berlin, which decides alone.
    fn alone(hosts: Projection) -> Arc<Projection> {
        let site = Some("berlin".parse().unwrap());
        let own = OwnVerdicts {
            node: 1,
            name: "a1".into(),
            verdicts: hosts.verdicts_for(site.as_ref()),
            site,
            since: Timestamp::default(),
            offset: 0,
            request: RequestId::parse("rejoin").unwrap(),
        };
        Arc::new(hosts).served(&Some(Arc::new(own)))
    }

    /// Node 1 in Berlin, and node 2 in `other_site`; it is silent if that is empty.
    fn nodes(other_site: &str) -> [NodeStatus; 2] {
        [(1, "berlin"), (2, other_site)].map(|(id, site)| NodeStatus {
            id,
            site: site.into(),
            reachable: !site.is_empty(),
            ..NodeStatus::default()
        })
    }

    pub(in super::super::super) fn hidden_answer() -> Outages {
        Outages::without(&without_primary(Fault::Timeout), &[], &nodes(""))
    }

    pub(in super::super::super) fn hidden_primary() -> Outages {
        Outages::without(&alone(without_primary(Fault::Content)), &[], &nodes(""))
    }

    fn alarms(outages: &Outages) -> Vec<String> {
        let alarms = outages
            .findings()
            .filter_map(|finding| finding.describe().alarm);
        alarms.map(|alarm| alarm.begins).collect()
    }

    #[test]
    fn a_primary_that_may_run_behind_a_cut_is_not_called_stopped() {
        let unreached = "db.lan stays on 10.0.0.1, which berlin does not reach: repair the link to that address";
        assert!(alarms(&hidden_answer())[0].starts_with(unreached));
        let cut_off = Outages::without(&alone(without_primary(Fault::Timeout)), &[], &nodes(""));
        assert!(alarms(&cut_off)[0].starts_with(unreached));

        let switched = "db.lan has no primary in reach, and stays on 10.0.0.1: repair the link";
        assert!(alarms(&hidden_primary())[0].starts_with(switched));
    }

    #[test]
    fn a_service_is_to_be_started_if_no_cut_can_hide_it() {
        for fault in [Fault::Refused, Fault::Timeout] {
            let outages = Outages::without(&without_primary(fault), &[], &nodes("paris"));
            assert!(alarms(&outages)[0].contains(": start its service"));
        }
    }

    #[test]
    fn a_primary_that_passes_behind_a_known_cut_raises_no_alarm_of_its_own() {
        let hosts = alone(without_primary(Fault::Timeout));
        for target in hosts.targets().keys() {
            let mut nodes = nodes("paris");
            nodes[0].cut_from = vec![2];
            assert_eq!(alarms(&Outages::without(&hosts, &[], &nodes)).len(), 1);
            nodes[1].passing_targets = vec![hash_of(target)];
            assert_eq!(alarms(&Outages::without(&hosts, &[], &nodes)), [""; 0]);
        }
    }
}
