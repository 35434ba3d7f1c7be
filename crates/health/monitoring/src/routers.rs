//! The routers in the status, from the reports of the nodes, and the wait for their answers (ADR 59).

use crate::problems::takes_part;
use crate::resolver::{Path, ResolverState, wait_answering};
use diagnosis::dns::foreign_servers;
use hosts::trust::Router;
use hosts::{Projection, Revision};
use proto::DifferenceCause;
use proto::cluster::publish_outcome::Resolver;
use proto::cluster::router_report::State;
use proto::cluster::{self as wire, NodeStatus, PublishOutcome, RouterReport};
use proto::convert::router_to_wire;
use tokio::sync::watch;
use tokio::time::Instant;

/// What this node knows of one router of its site.
#[derive(Clone, Debug)]
pub struct Watched {
    /// Its part of the status of this node.
    pub report: RouterReport,
    /// The check, while this node looks after the router. An access point has none.
    pub check: Option<watch::Receiver<ResolverState>>,
}

/// The records of a router with a copy. They arrive later than the hosts, because dnsmasq must restart.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum CopiedRecords {
    /// No session is open.
    Unknown,
    /// The router has those of this revision.
    At(Revision),
    /// Other records are on their way, or wait for the next restart.
    Due,
    /// The router has refused the newest file.
    Refused,
    /// The router gets only hosts.
    Lacking(RecordsObstacle),
}

/// Why a router with a copy gets no records.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RecordsObstacle {
    /// Its dnsmasq is older than 2.86.
    OldDnsmasq,
    /// Its dnsmasq does not read the file.
    Unread,
}

impl CopiedRecords {
    /// Whether the router is about to get the records of `revision`.
    pub fn are_due(self, revision: Revision) -> bool {
        match self {
            Self::At(copied) => copied < revision,
            Self::Due => true,
            Self::Unknown | Self::Refused | Self::Lacking(_) => false,
        }
    }
}

/// What the status and a wait say of a router that no node can look after.
pub(crate) const UNATTENDED: &str = "has no node that looks after it";

/// What `node` reports about the router with this name.
pub fn report_of<'a>(node: &'a NodeStatus, name: &str) -> Option<&'a RouterReport> {
    node.routers.iter().find(|it| it.name == name)
}

/// All routers, by name. `nodes` are in the order of their ids.
pub fn all_to_wire(hosts: &Projection, nodes: &[NodeStatus]) -> Vec<wire::Router> {
    let rows = hosts.routers().into_iter();
    rows.map(|row| to_wire(row, nodes)).collect()
}

/// The same for the access points.
pub(crate) fn access_points_to_wire(hosts: &Projection, nodes: &[NodeStatus]) -> Vec<wire::Router> {
    let mut rows = hosts.routers_and_access_points();
    rows.retain(|row| row.is_access_point());
    rows.into_iter().map(|row| to_wire(row, nodes)).collect()
}

/// A router with the report of the node that looks after it, or with the reason why none does.
pub fn to_wire(row: &Router, nodes: &[NodeStatus]) -> wire::Router {
    let mut router = router_to_wire(row);
    let at_site = nodes
        .iter()
        .filter(|it| takes_part(it) && it.site == router.site);
    let reports = Vec::from_iter(at_site.map(|node| (node, report_of(node, &row.name))));
    let known = || {
        reports
            .iter()
            .filter_map(|(node, it)| Some((*node, (*it)?)))
    };
    // During a hand-over there are two, and the one that has begun has found nothing yet.
    let rank = |it: &RouterReport| {
        (
            it.unreached_seconds.is_some(),
            it.state() == State::Unchecked,
        )
    };
    let in_charge = known().filter(|(_, it)| it.looks_after);
    if let Some((node, report)) = in_charge.min_by_key(|(_, it)| rank(it)) {
        (router.node_id, router.node) = (node.id, node.name.clone());
        let mut report = report.clone();
        if sends_devices_to_cluster(&report, nodes) {
            report.differences.retain(|it| {
                DifferenceCause::from(it.cause.as_str()) != DifferenceCause::NotServed
            });
        }
        router.report = Some(report);
        return router;
    }
    let unable = known().filter(|(_, it)| !it.obstacle.is_empty());
    let obstacles =
        Vec::from_iter(unable.map(|(node, it)| format!("{} {}", node.name, it.obstacle)));
    let mut report = RouterReport {
        name: row.name.clone(),
        detail: "waits for a node to take it over".to_owned(),
        ..RouterReport::default()
    };
    if obstacles.len() == reports.len() {
        let why = match &row.site {
            _ if !obstacles.is_empty() => obstacles.join(", and "),
            Some(site) => format!("no node of the site {} answers", site.as_str()),
            None => "no node without a site answers".to_owned(),
        };
        report.detail = format!("{UNATTENDED}: {why}");
        report.is_unattended = true;
        report.is_not_allowed = known().any(|(_, it)| it.is_not_allowed);
        report.copy = known().find_map(|(_, it)| it.copy.clone());
    }
    router.report = Some(report);
    router
}

/// Whether the router gives its devices only addresses of the cluster as their DNS servers. The names that it does not get
/// then matter to no device.
fn sends_devices_to_cluster(report: &RouterReport, nodes: &[NodeStatus]) -> bool {
    let Some(options) = report
        .copy
        .as_ref()
        .and_then(|copy| copy.dhcp_options.as_ref())
    else {
        return false;
    };
    !options.dns_servers.is_empty() && foreign_servers(options, &Vec::from_iter(nodes)).is_empty()
}

/// Whether the router is wrong or silent, or no node can look after it.
pub(crate) fn is_failing(router: &wire::Router) -> bool {
    router
        .report
        .as_ref()
        .is_some_and(|it| matches!(it.state(), State::Wrong | State::Silent) || it.is_unattended)
}

impl Watched {
    /// Waits until the router answers `revision`, but not for a silent one. `None` if another node looks after it.
    pub(crate) async fn wait(
        self,
        revision: Revision,
        deadline: Instant,
    ) -> Option<PublishOutcome> {
        let check = self.check?;
        let mut silence = check.clone();
        let silent = async {
            silence
                .wait_for(|it| it.wrong.contains_key(&Path::Resolver))
                .await
                .is_ok()
        };
        let (resolver, problem) = tokio::select! {
            biased;
            true = silent => (Resolver::Wrong, String::new()),
            result = wait_answering(check.clone(), revision, deadline) => result,
        };
        let wrong = check
            .borrow()
            .wrong
            .values()
            .next()
            .map(|it| it.answer.clone());
        Some(PublishOutcome {
            name: self.report.name,
            resolver: resolver.into(),
            problem: wrong.unwrap_or(problem),
            ..PublishOutcome::default()
        })
    }
}
