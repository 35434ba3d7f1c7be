//! What one node knows of the cluster at one moment, and the list of problems that follows from it: a pure function.

use super::{
    Maintenance, Outages, certificates, clients, clocks, data, failover, files, following, leader,
    links, machine, members, own_entries, pair, reservations, resolver, routers, settings,
    third_vote, vacancies, vip,
};
use cluster::clock_skew::TOLERANCE_MS;
use diagnosis::dns::{Judgement, Outage, Reports, judge};
use findings::faults::machine::LowSpace;
use findings::faults::members::Stop;
use findings::faults::settings::BackupEnd;
use findings::{Description, Finding, Severity};
use hosts::Timestamp;
use proto::cluster::{
    AnnouncedDns, BackupStatus, Destination, Machine, NodeStatus, Router, ThirdVote,
};
use std::collections::BTreeMap;
use std::time::Duration;

/// What one node knows of the cluster at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Survey {
    /// The id of this node.
    pub(crate) own: u64,
    /// All members in the order of their ids, also those that have not answered.
    pub(crate) nodes: Vec<NodeStatus>,
    /// The ids of all voters, including the third vote. Empty if this node has no log yet.
    pub(crate) voters: Vec<u64>,
    /// The ids of the leaders that have a majority.
    pub(crate) confirmed: Vec<u64>,
    /// The ids of the nodes that may not have run their checks since their start. Only a poll knows them.
    pub(crate) starting: Vec<u64>,
    /// The ids of the nodes whose Raft messages have arrived lately, even if they answer no call.
    pub(crate) heard: Vec<u64>,
    /// The leader to which this node forwards changes.
    pub(crate) followed: Option<u64>,
    /// The third vote, if it is a voter.
    pub(crate) third_vote: Option<ThirdVote>,
    /// Since when nodes have not answered the peer monitor, by id.
    pub(crate) silent_since: BTreeMap<u64, Timestamp>,
    /// The lack of disk space in the last report of other nodes, also of those that are silent now, by id.
    pub(crate) last_low_space: BTreeMap<u64, LowSpace>,
    /// Since when hosts files lack changes that every file should have, by id.
    pub(crate) stale_since: BTreeMap<u64, Timestamp>,
    /// This node's wall clock.
    pub(crate) now: Timestamp,
    /// The stamp of the last change that this node has applied.
    pub(crate) last_stamp: Timestamp,
    /// The time that certificates are checked against.
    pub(crate) tls_time: Timestamp,
    /// How far the clocks of other nodes were ahead of this node's clock at the last poll, in milliseconds, by id.
    pub(crate) clock_ahead_ms: BTreeMap<u64, i64>,
    /// Whether this node's clock was not set, and no other node has the time.
    pub(crate) has_no_clock: bool,
    /// The effects of the verdicts that this node has applied.
    pub(crate) outages: Outages,
    /// Which of these effects follow from planned maintenance.
    pub(crate) maintenance: Maintenance,
    /// The schedule of backups.
    pub(crate) backup: BackupStatus,
    /// Why this schedule counts as ended.
    pub(crate) backup_end: Option<BackupEnd>,
    /// The destinations of alarms.
    pub(crate) destinations: Vec<Destination>,
    /// The rows of machines.
    pub(crate) machines: Vec<Machine>,
    /// The routers, each with the report of its node.
    pub(crate) routers: Vec<Router>,
    pub(crate) access_points: Vec<Router>,
    /// The result of the last probe of each site's network.
    pub(crate) announced_dns: Vec<AnnouncedDns>,
    /// The number of enabled hosts of each site.
    pub(crate) hosts_by_site: BTreeMap<String, usize>,
    /// The hostnames that only the nodes of sites answer, each with the number of these sites.
    pub(crate) site_only_names: Vec<(String, usize)>,
}

impl Survey {
    /// The words for all findings.
    pub(crate) fn problems(&self) -> Vec<Description> {
        let mut problems = Vec::from_iter(self.findings().iter().map(Finding::describe));
        links::follow_cuts(&mut problems, &self.nodes);
        super::blockers::follow_blockers(&mut problems, &self.routers);
        problems
    }

    /// Returns all findings, in the order in which the status names those of the same severity.
    pub(super) fn findings(&self) -> Vec<Finding> {
        let each = || self.nodes.iter();
        let awaited = pair::awaited(self);
        let mut all = Vec::new();
        all.extend(members::no_majority(self));
        all.extend(each().filter_map(members::lost_address));
        all.extend(each().filter_map(|node| members::silent(self, node)));
        all.extend(each().filter_map(|node| pair::alone(&self.nodes, node)));
        all.extend(third_vote::findings(self));
        all.extend(each().filter_map(members::too_old));
        all.extend(links::findings(&self.nodes));
        all.extend(members::not_following(self));
        all.extend(each().flat_map(|leader| members::cut_off(self, leader)));
        all.extend(members::partial_links(&self.nodes));
        all.extend(members::slow_links(self));
        all.extend(each().filter_map(|node| files::late(self, node)));
        all.extend(each().filter_map(files::unwritten_servers));
        all.extend(each().flat_map(files::failed_hooks));
        all.extend(each().flat_map(resolver::findings));
        all.extend(resolver::closed_to_devices(&self.judgement()));
        all.extend(resolver::differences(self));
        let unshared = resolver::unshared(&self.judgement(), &self.routers, &self.starting);
        let of_entries = own_entries::findings(&self.judgement(), &self.routers, &unshared);
        all.extend(following::without_followed(unshared, &self.nodes));
        all.extend(following::without_followed(of_entries, &self.nodes));
        all.extend(own_entries::runtime_names(&self.judgement()));
        all.extend(resolver::unshared_machine_names(&self.judgement()));
        all.extend(resolver::incomplete_names(&self.judgement()));
        all.extend(resolver::unchecked(&self.nodes));
        all.extend(each().flat_map(|node| files::shared_list(node, awaited.as_deref())));
        all.extend(each().flat_map(|node| following::findings(node, awaited.as_deref())));
        all.extend(each().filter_map(resolver::wrong_secondary));
        all.extend(each().filter_map(|node| certificates::ending(node, self.tls_time)));
        all.extend(each().flat_map(machine::reported));
        all.extend(each().filter_map(machine::full_memory));
        all.extend(clocks::different(self));
        all.extend(each().filter_map(data::in_memory));
        all.extend(each().flat_map(machine::services));
        all.extend(data::different_states(&self.nodes));
        all.extend(each().filter_map(|node| data::saved_hosts(&self.nodes, node)));
        all.extend(each().flat_map(data::former_nodes));
        all.extend(clocks::unset(self));
        all.extend(each().filter_map(clocks::held_work));
        all.extend(each().filter_map(machine::slow_disk));
        all.extend(each().filter_map(machine::full_disk));
        all.extend(members::learners(self));
        all.extend(each().filter_map(failover::deciding_alone));
        all.extend(failover::failing_answers(&self.nodes));
        all.extend(vip::findings(self));
        all.extend(vacancies::findings(self));
        all.extend(clients::ending_certificates(self));
        all.extend(clients::refused_keys(self));
        all.extend(settings::missing_backup(self));
        all.extend(self.destinations.iter().filter_map(settings::failing));
        all.extend(
            self.routers
                .iter()
                .filter_map(|it| routers::failing(self, it)),
        );
        for access_point in &self.access_points {
            all.extend(routers::stale(self, access_point));
        }
        for router in &self.routers {
            all.extend(routers::differences(self, router));
        }
        all.extend(
            self.announced_dns
                .iter()
                .filter_map(|announced| self.judgement().wrong_servers(announced)),
        );
        all.extend(reservations::findings(self));
        all.extend(reservations::conflicts(self));
        all.extend(reservations::leased_nodes(self));
        all.extend(self.outages.findings());
        for node in each() {
            machine::blame_root_service(node, &mut all);
        }
        all.extend(self.unexplained_outages(&all));
        all
    }

    /// A finding for each DNS outage that none of the `known` findings explains. So a cluster with an outage is never healthy.
    fn unexplained_outages(&self, known: &[Finding]) -> Vec<Finding> {
        let mut outages = self.judgement().outages();
        for finding in known {
            if outages.is_empty() {
                break;
            }
            let problem = finding.describe();
            if problem.severity == Severity::Degrades {
                outages
                    .retain(|outage| !outage.may_follow_from(problem.code, &problem.subject.name));
            }
        }
        outages.into_iter().map(Outage::finding).collect()
    }

    /// The leader that accepts changes, or the reason why there is none.
    pub(crate) fn leader(&self) -> Result<&NodeStatus, Stop> {
        let third_vote = self.third_vote.as_ref();
        leader::working_leader(&self.nodes, &self.confirmed, &self.voters, third_vote)
    }

    /// Whether DNS works. The problems of hosts files have their own conditions, so no file counts as outdated here.
    pub(super) fn judgement(&self) -> Judgement<'_> {
        judge(&Reports {
            nodes: &self.nodes,
            rows: &self.machines,
            routers: &self.routers,
            outdated: Vec::new(),
        })
    }

    /// The name of this node.
    pub(crate) fn own_name(&self) -> &str {
        let own = self.nodes.iter().find(|node| node.id == self.own);
        own.map_or("", |own| &own.name)
    }

    /// The names of the members that have not answered.
    pub(crate) fn silent_names(&self) -> Vec<&str> {
        let silent = self.nodes.iter().filter(|node| !node.reachable);
        silent.map(|node| node.name.as_str()).collect()
    }

    /// How far the last stamp is ahead of all clocks, if a clock is set and that exceeds the tolerance.
    pub(crate) fn stamp_ahead(&self) -> Option<Duration> {
        let others = self.clock_ahead_ms.values().copied().fold(0, i64::max);
        let latest = self.now.as_millis().saturating_add_signed(others);
        let ms = self.last_stamp.as_millis().saturating_sub(latest);
        (!self.has_no_clock && ms > TOLERANCE_MS.unsigned_abs()).then(|| Duration::from_millis(ms))
    }
}
