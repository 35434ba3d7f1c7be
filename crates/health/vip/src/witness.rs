//! What a machine cannot see itself: the nodes of an address ask each other's resolvers, and read the results in each
//! other's reports (ADR 49).

use crate::preference::Preference;
use crate::questions::{Asker, upstream_answers};
use crate::rank::{CLAIMED, SILENT};
use crate::tcp_test::TcpTest;
use diagnosis::dns::{Reports, judge};
use diagnosis::wire::{obstacle, set_obstacle};
use findings::Obstacle;
use proto::cluster::{NodeStatus, VirtualAddress, virtual_address::State};
use proto::concurrent::join_all;
use std::collections::BTreeMap;
use std::net::IpAddr;

/// Another machine of an address: the name of its node, and its report.
type Other = (String, VirtualAddress);

/// The observations for one address.
#[derive(Debug, Default)]
pub struct Witness {
    /// The resolvers to ask, each with its last result.
    resolvers: BTreeMap<IpAddr, (Asker, Option<bool>)>,
    tcp: TcpTest,
    /// The test of the holder, while the own service is stopped and another machine has the address.
    holder: Option<HolderTest>,
    /// The comparison of upstream servers, while only another machine reports answers from its server.
    upstream: Option<UpstreamTest>,
    earlier_holder: String,
    preference: Preference,
    /// The rounds for which the reports of the others may still have misses from the last outage of this machine.
    stale_rounds: u8,
}

#[derive(Debug)]
struct HolderTest {
    address: IpAddr,
    asker: Asker,
    /// The queries in a row without an answer.
    misses: u8,
}

#[derive(Debug)]
struct UpstreamTest {
    /// The resolver of this machine, and that of the other one.
    resolvers: [IpAddr; 2],
    /// Whether each of them has got an answer from upstream in the last comparison.
    answers: Option<[bool; 2]>,
    /// The rounds since the doubt has begun.
    rounds: u8,
    /// The rounds until the next comparison.
    pause: u8,
}

impl Witness {
    /// Completes the `report` of the node `own`, and notes whom to ask next. `nodes` are the reports of the last poll.
    pub fn complete(
        &mut self,
        report: &mut VirtualAddress,
        pihole: bool,
        own: u64,
        nodes: &[NodeStatus],
    ) {
        let others = others(report, own, nodes);
        self.follow_preference(report, own, nodes, &others);
        let holder = others.iter().find(|(_, other)| other.is_here);
        // Two nodes that hold the address are a problem with another remedy.
        if matches!(obstacle(report), Some(Obstacle::Shared { .. })) && holder.is_some() {
            report.set_state(State::Holds);
            set_obstacle(report, None);
        }
        self.follow_own_outage(report);
        self.follow_resolvers(report, pihole, &others);
        self.follow_holder(report, pihole, holder.is_some());
        self.follow_tcp(report, holder, nodes);
        self.follow_upstream(report, &others);
        if !report.is_here && report.rank < CLAIMED.into() {
            self.earlier_holder = holder.map(|(name, _)| name.clone()).unwrap_or_default();
        }
        report.earlier_holder.clone_from(&self.earlier_holder);
        // Machines that block each other take turns, and are one problem of the address.
        if report.state() == State::Standby
            && !report.unanswered
            && self.stale_rounds == 0
            && let Some(unreached) = unreached(report, &others)
        {
            report.set_state(State::Unfit);
            set_obstacle(report, Some(&unreached));
        }
    }

    fn follow_preference(
        &mut self,
        report: &mut VirtualAddress,
        own: u64,
        nodes: &[NodeStatus],
        others: &[Other],
    ) {
        let report_of = |node: &NodeStatus| {
            if node.id == own {
                return Some(&*report);
            }
            let other = others.iter().find(|(name, _)| *name == node.name);
            other.map(|(_, other)| other)
        };
        self.preference
            .note(nodes.iter().map(|node| (node, report_of(node))));
        report.is_preferred = report.prefer || self.preference.node() == Some(own);
    }

    /// A miss from a time when the machine could not answer says nothing about its firewall.
    fn follow_own_outage(&mut self, report: &VirtualAddress) {
        self.stale_rounds = match obstacle(report) {
            Some(
                Obstacle::ResolverSilent { .. }
                | Obstacle::NoLink { .. }
                | Obstacle::NoNetwork { .. },
            ) => STALE_ROUNDS,
            Some(Obstacle::Lapsed) if report.rank == u32::from(SILENT) => STALE_ROUNDS,
            _ => self.stale_rounds.saturating_sub(1),
        };
    }

    fn follow_resolvers(&mut self, report: &mut VirtualAddress, pihole: bool, others: &[Other]) {
        // The results of a machine with a fault say nothing about the others.
        if !report.takes_part {
            self.resolvers.clear();
            return;
        }
        let families = report.own_addresses.len();
        let addresses = others
            .iter()
            .flat_map(|(_, other)| other.own_addresses.iter().take(families));
        let addresses = Vec::from_iter(addresses.filter_map(|ip| ip.parse::<IpAddr>().ok()));
        self.resolvers.retain(|ip, _| addresses.contains(ip));
        for ip in addresses {
            let unasked = || (Asker::of_holder(pihole), None);
            if let (_, Some(answers)) = self.resolvers.entry(ip).or_insert_with(unasked) {
                report.answers.insert(ip.to_string(), *answers);
            }
        }
    }

    /// The node asks the holder in place of a stopped service.
    fn follow_holder(
        &mut self,
        report: &mut VirtualAddress,
        pihole: bool,
        is_held_elsewhere: bool,
    ) {
        let is_stopped = report.state() == State::Stopped && !report.own_addresses.is_empty();
        let (Ok(address), true) = (
            report.address.parse(),
            is_stopped && is_held_elsewhere && !report.is_here,
        ) else {
            self.holder = None;
            return;
        };
        let test = self.holder.get_or_insert_with(|| HolderTest {
            address,
            asker: Asker::of_holder(pihole),
            misses: 0,
        });
        report.unanswered = test.misses >= UDP_MISSES;
    }

    fn follow_tcp(
        &mut self,
        report: &mut VirtualAddress,
        holder: Option<&Other>,
        nodes: &[NodeStatus],
    ) {
        let is_served = report.state() == State::Standby && report.takes_part && !report.unanswered;
        let address = if is_served {
            report.address.parse().ok()
        } else {
            None
        };
        let holder = holder.and_then(|(name, _)| nodes.iter().find(|node| node.name == *name));
        let revision = nodes.iter().map(|node| node.revision).max();
        self.tcp.plan(address, holder, revision.unwrap_or_default());
        report.tcp_unanswered = self.tcp.has_failed();
    }

    /// The report of another machine may be from before an outage of the Internet, so only two queries in the same moment
    /// show whose fault a failure is.
    fn follow_upstream(&mut self, report: &mut VirtualAddress, others: &[Other]) {
        let is_in_doubt =
            report.takes_part && !report.no_upstream_check && report.upstream_answers != Some(true);
        let other = others
            .iter()
            .find(|(_, other)| other.upstream_answers == Some(true));
        let own_address =
            |report: &VirtualAddress| report.own_addresses.first()?.parse::<IpAddr>().ok();
        let resolvers = own_address(report).zip(other.and_then(|(_, other)| own_address(other)));
        let Some(resolvers) = resolvers.filter(|_| is_in_doubt).map(<[IpAddr; 2]>::from) else {
            self.upstream = None;
            return;
        };
        let test = self.upstream.get_or_insert(UpstreamTest {
            resolvers,
            answers: None,
            rounds: 0,
            pause: 0,
        });
        test.resolvers = resolvers;
        test.rounds = test.rounds.saturating_add(1);
        report.fails_upstream_alone = test.fails_alone();

        // The other machine has yet to notice the outage. If it never does, this one may be unable to ask it.
        if test.answers == Some([false, false]) && test.rounds <= NOTICE_ROUNDS {
            report.upstream_answers = None;
        }
    }

    /// One round of queries, which takes a second at most.
    pub async fn ask(&mut self) {
        let resolvers = self
            .resolvers
            .iter_mut()
            .map(|(ip, (asker, answers))| async {
                *answers = Some(asker.ask((*ip, 53).into(), None).await.is_ok());
            });
        let holder = self.holder.iter_mut().map(HolderTest::ask);
        let upstream = self.upstream.iter_mut().map(UpstreamTest::ask);
        tokio::join!(
            join_all(resolvers),
            self.tcp.connect(),
            join_all(holder),
            join_all(upstream)
        );
    }
}

impl HolderTest {
    async fn ask(&mut self) {
        self.misses = match self.asker.ask((self.address, 53).into(), None).await {
            Ok(()) => 0,
            Err(_) => self.misses.saturating_add(1),
        };
    }
}

impl UpstreamTest {
    async fn ask(&mut self) {
        self.pause = self.pause.saturating_sub(1);
        if self.pause > 0 {
            return;
        }
        let [own, other] = self.resolvers.map(|ip| upstream_answers((ip, 53).into()));
        self.answers = Some(tokio::join!(own, other).into());
        if self.fails_alone() {
            self.pause = PAUSE_ROUNDS;
        }
    }

    fn fails_alone(&self) -> bool {
        self.answers == Some([false, true])
    }
}

/// Whether the machine of `report` is proven.
pub fn is_proven(report: &VirtualAddress, own: u64, nodes: &[NodeStatus]) -> bool {
    let nodes = with_report(report, own, nodes);
    let judgement = judge(&reports(&nodes));
    let member = judgement.member(&report.address, own);
    member.is_some_and(|(_, member)| member.answers.is_seen())
}

/// The other machines in the LAN of `report`. At another site, the same numbers may belong to other devices.
fn others(report: &VirtualAddress, own: u64, nodes: &[NodeStatus]) -> Vec<Other> {
    let nodes = with_report(report, own, nodes);
    let judgement = judge(&reports(&nodes));
    let Some((service, _)) = judgement.member(&report.address, own) else {
        return Vec::new();
    };
    let others = service
        .members
        .iter()
        .filter(|member| member.machine.node.id != own);
    others
        .filter_map(|other| Some((other.machine.name().to_owned(), other.report?.clone())))
        .collect()
}

/// The `nodes`, in which `report` replaces the last ones of the node `own`.
fn with_report(report: &VirtualAddress, own: u64, nodes: &[NodeStatus]) -> Vec<NodeStatus> {
    let mut nodes = nodes.to_vec();
    for node in nodes.iter_mut().filter(|node| node.id == own) {
        node.vips = vec![report.clone()];
    }
    nodes
}

fn reports(nodes: &[NodeStatus]) -> Reports<'_> {
    Reports {
        nodes,
        ..Reports::default()
    }
}

/// An own address of `report` at which all machines that ask get no answer.
fn unreached(report: &VirtualAddress, others: &[Other]) -> Option<Obstacle> {
    report.own_addresses.iter().find_map(|address| {
        let with_result = |result| {
            others
                .iter()
                .find(|(_, other)| other.answers.get(address) == Some(&result))
        };
        if with_result(true).is_some() {
            return None;
        }
        let (asker, _) = with_result(false)?;
        Some(Obstacle::Unreached {
            asker: asker.clone(),
            address: address.clone(),
        })
    })
}

/// The unanswered queries in a row that count.
const UDP_MISSES: u8 = 3;
/// The rounds until a test with a clear result is repeated.
const PAUSE_ROUNDS: u8 = 5;
/// The rounds in which each machine has asked its upstream server again.
const NOTICE_ROUNDS: u8 = 15;
/// The rounds of 2 s in which another machine asks again, reports the result, and is polled by an idle node.
const STALE_ROUNDS: u8 = 8;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misses_from_the_time_of_a_stopped_resolver_blame_no_firewall() {
        let standby = VirtualAddress {
            address: "10.0.0.53".into(),
            state: State::Standby.into(),
            takes_part: true,
            upstream_answers: Some(true),
            own_addresses: vec!["10.0.0.2".into()],
            ..Default::default()
        };
        let mut nodes = [0, 1].map(|id| NodeStatus {
            id,
            reachable: true,
            ..Default::default()
        });
        nodes[1].vips = vec![VirtualAddress {
            address: "10.0.0.53".into(),
            answers: [("10.0.0.2".into(), false)].into(),
            ..Default::default()
        }];

        let mut stopped = standby.clone();
        stopped.set_state(State::Unfit);
        let address = "10.0.0.2:53".into();
        set_obstacle(&mut stopped, Some(&Obstacle::ResolverSilent { address }));
        let mut witness = Witness::default();
        witness.complete(&mut stopped, false, 0, &nodes);

        let mut next_obstacle = || {
            let mut report = standby.clone();
            witness.complete(&mut report, false, 0, &nodes);
            assert!(!is_proven(&report, 0, &nodes));
            obstacle(&report)
        };
        for _ in 1..STALE_ROUNDS {
            assert_eq!(next_obstacle(), None);
        }
        assert!(matches!(next_obstacle(), Some(Obstacle::Unreached { .. })));
    }

    #[test]
    fn the_first_machine_to_notice_an_outage_of_the_internet_waits_for_the_holder() {
        let report_of = |own: &str, upstream_answers| VirtualAddress {
            address: "10.0.0.53".into(),
            state: State::Standby.into(),
            takes_part: true,
            upstream_answers: Some(upstream_answers),
            own_addresses: vec![own.into()],
            ..Default::default()
        };
        let others = [("b".to_owned(), report_of("10.0.0.3", true))];
        let mut witness = Witness::default();
        let mut reported_after = |answers| {
            if let Some(test) = &mut witness.upstream {
                test.answers = Some(answers);
            }
            let mut report = report_of("10.0.0.2", false);
            witness.follow_upstream(&mut report, &others);
            (report.upstream_answers, report.fails_upstream_alone)
        };

        assert_eq!(reported_after([false, true]), (Some(false), false));
        assert_eq!(reported_after([false, true]), (Some(false), true));
        for _ in 2..NOTICE_ROUNDS {
            assert_eq!(reported_after([false, false]), (None, false));
        }
        assert_eq!(reported_after([false, false]), (Some(false), false));
    }

    #[test]
    fn a_standby_is_proven_only_by_a_machine_of_its_lan() {
        // The site of the other nodes, and their results.
        for (site, results, state, proven) in [
            ("", &[][..], State::Standby, false),
            ("", &[true], State::Standby, true),
            ("", &[false], State::Unfit, false),
            ("", &[false, true], State::Standby, true),
            ("paris", &[true], State::Standby, false),
            ("paris", &[false], State::Standby, false),
        ] {
            let mut report = VirtualAddress {
                address: "10.0.0.53".into(),
                state: State::Standby.into(),
                takes_part: true,
                upstream_answers: Some(true),
                own_addresses: vec!["10.0.0.2".into()],
                ..Default::default()
            };
            let other = |(answers, id): (&bool, u64)| NodeStatus {
                id,
                site: site.into(),
                reachable: true,
                vips: vec![VirtualAddress {
                    address: "10.0.0.53".into(),
                    answers: [("10.0.0.2".into(), *answers)].into(),
                    ..Default::default()
                }],
                ..Default::default()
            };
            let mut nodes = Vec::from_iter(results.iter().zip(1..).map(other));
            nodes.push(NodeStatus {
                reachable: true,
                ..Default::default()
            });
            Witness::default().complete(&mut report, false, 0, &nodes);
            let found = (report.state(), is_proven(&report, 0, &nodes));
            assert_eq!(found, (state, proven), "{site} {results:?}");
        }
    }
}
