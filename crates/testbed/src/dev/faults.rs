//! Applies requested faults to the nodes and the links between them.

pub(super) mod active;
pub(super) mod flags;
pub(super) mod roles;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::slice;
use std::time::Duration;

use proto::concurrent::join_all;

use self::active::{Fault, StartTimes};
use self::flags::Flag;
use self::roles::RoleFaults;
use super::cluster::{self, ClusterClient};
use super::control::{
    Answer, Direction, FaultRejection, FaultReply, LinkFault, LinkFaultKind, RejectionKind, Request,
};
use super::dns::{DnsFault, DnsPorts, QueryFilter};
use super::links::{Delay, Link, LinkFaults, Links, Loss};
use super::node_selector::{self, Candidate, NodeAction, SelectionError};
use super::nodes::Nodes;
use super::process::{Node, NodeError, State};
use crate::output::{FaultReport, NodeReport};
use reports::failure::chain;
use reports::status::{Role, Status};

/// The nodes and links, with what is needed to act on them.
#[derive(Debug)]
pub(crate) struct FaultRunner {
    pub(crate) nodes: Nodes,
    pub(crate) cluster: ClusterClient,
    /// The program to start as a node: the running one.
    pub(crate) program: PathBuf,
    pub(crate) links: Option<Links>,
    pub(crate) dns: Option<DnsPorts>,
    pub(crate) start_times: StartTimes,
    pub(crate) role_faults: RoleFaults,
}

impl FaultRunner {
    /// Executes a request. If it fails, some of the selected nodes may already be affected.
    pub(crate) async fn apply(&mut self, request: &Request) -> Answer {
        let performed = match (&request.dns, &request.queries) {
            (Some(fault), _) => self.break_dns(fault).await,
            (_, Some(filter)) => self.list_queries(filter).await,
            _ if request.verb == NodeAction::Heal => self.heal_with_dns(request).await,
            _ => self.execute(request).await,
        };
        self.update_faults();
        match performed {
            Ok(reply) => Answer::Done(reply),
            Err(refused) => Answer::Refused(refused),
        }
    }

    fn dns_ports(&self) -> Result<&DnsPorts, FaultRejection> {
        self.dns.as_ref().ok_or_else(|| FaultRejection {
            kind: RejectionKind::NoDns,
            message: "this `dev` was started without --dns".to_owned(),
        })
    }

    async fn list_queries(&self, filter: &QueryFilter) -> Result<FaultReply, FaultRejection> {
        let proxy = &self.dns_ports()?.proxy;
        if filter.since_fault && !proxy.had_fault_of(&filter.name) {
            return Err(FaultRejection {
                kind: RejectionKind::Invalid,
                message: format!(
                    "--since fault needs a fault of {}: begin one with `chaos dns`",
                    filter.name
                ),
            });
        }
        Ok(FaultReply {
            queries: proxy.queries(filter),
            is_name_unknown: filter.looks_up && proxy.is_unknown(&filter.name).await,
            ..FaultReply::default()
        })
    }

    async fn break_dns(&self, fault: &DnsFault) -> Result<FaultReply, FaultRejection> {
        let dns = self.dns_ports()?;
        let proxy = &dns.proxy;
        let is_name_unknown = proxy.is_unknown(&fault.name).await;
        let begun = proxy.begin(fault).await;
        let kind = RejectionKind::Failed;
        let faults = vec![begun.map_err(|message| FaultRejection { kind, message })?];
        // Only a proxy on port 53 can be the resolver of the system.
        if dns.address().port() == 53 {
            proxy.absorbed().watch(fault);
        }
        Ok(FaultReply {
            faults,
            is_name_unknown,
            ..FaultReply::default()
        })
    }

    /// Heals nodes and names. A selector is a name if that has a DNS fault.
    async fn heal_with_dns(&mut self, request: &Request) -> Result<FaultReply, FaultRejection> {
        let is_all = request.nodes.is_empty() || request.nodes.iter().any(|one| one == "all");
        let (mut rest, mut ended) = (request.clone(), Vec::new());
        for FaultReport { node: name, .. } in self.dns_faults() {
            let is_name =
                |selector: &String| selector.trim_end_matches('.').eq_ignore_ascii_case(&name);
            if is_all || request.nodes.iter().any(is_name) {
                rest.nodes.retain(|selector| !is_name(selector));
                ended.extend(self.dns.as_ref().and_then(|dns| dns.proxy.end(&name)));
            }
        }
        let mut reply = match is_all || !rest.nodes.is_empty() {
            true => self.execute(&rest).await.map_err(|mut refused| {
                if refused.kind == RejectionKind::NotFound && self.dns.is_some() {
                    refused.message += "; no DNS fault has that name either";
                }
                refused
            })?,
            false => FaultReply::default(),
        };
        reply.faults.extend(ended);
        if let Some(dns) = &self.dns {
            let active = self.dns_faults().into_iter().map(|fault| fault.node);
            let active_names: Vec<_> = active.collect();
            reply.absorbed = dns.proxy.absorbed().report(&active_names);
            reply.unmet = dns.proxy.report_unmet().into_iter().collect();
        }
        Ok(reply)
    }

    fn dns_faults(&self) -> Vec<FaultReport> {
        self.dns.iter().flat_map(|dns| dns.proxy.faults()).collect()
    }

    async fn execute(&mut self, request: &Request) -> Result<FaultReply, FaultRejection> {
        self.update_faults();
        let Request {
            verb,
            nodes,
            links,
            dns: _,
            queries: _,
        } = request;
        let nodes: Vec<_> = nodes
            .iter()
            .map(|selector| self.node_of_fault(selector, *verb))
            .collect();
        let far = links.as_ref().map_or(&[][..], |links| &links.from);
        let mut leader = None;
        if node_selector::names_role(&nodes) || node_selector::names_role(far) {
            let known = self.cluster.until_leader(&self.nodes).await;
            leader = Some(known.ok_or_else(|| FaultRejection {
                kind: RejectionKind::NoLeader,
                message: "no node leads".to_owned(),
            })?);
        }
        let candidate = |node: &Node| Candidate {
            name: node.member().name.clone(),
            state: node.state(),
        };
        let candidates: Vec<_> = self.nodes.iter().map(candidate).collect();
        let chosen = node_selector::select(&nodes, *verb, &candidates, leader)?;
        let seen = match verb {
            NodeAction::Status => self.status().await,
            _ => None,
        };
        let faults = match (verb, links) {
            (NodeAction::Partition | NodeAction::Delay | NodeAction::Drop, Some(fault)) => {
                let far = match far {
                    [] => Vec::new(),
                    far => node_selector::select(far, *verb, &candidates, leader)?,
                };
                self.change(&chosen, &far, fault)?
            }
            (NodeAction::Partition | NodeAction::Delay | NodeAction::Drop, None)
            | (NodeAction::Dns | NodeAction::Stop, _) => {
                return Err(invalid("the request names no fault"));
            }
            (NodeAction::DiskFull, _) => self.set(Flag::DiskFull, &chosen)?,
            (NodeAction::HookFail, _) => self.set(Flag::HookFail, &chosen)?,
            (NodeAction::Heal, _) => {
                let healed = self.affecting(&chosen);
                self.heal(&chosen).await?;
                healed
            }
            (NodeAction::Status, _) => [self.affecting(&chosen), self.dns_faults()].concat(),
            (
                NodeAction::Kill | NodeAction::Pause | NodeAction::Resume | NodeAction::Restart,
                _,
            ) => {
                self.run_action(*verb, &chosen).await?;
                Vec::new()
            }
        };
        for selector in nodes.iter().chain(far) {
            let role = slice::from_ref(selector);
            if node_selector::names_role(role) {
                // The same node as above: the candidates have the states before the action.
                for index in node_selector::select(role, *verb, &candidates, leader)? {
                    self.remember(selector, index, *verb);
                }
            }
        }
        let reports = chosen.iter().filter_map(|&index| {
            let node = self.nodes.get(index)?;
            let role = match &seen {
                Some(status) => role_in(status, node),
                None if leader == Some(index) => Some("leader".to_owned()),
                None => None,
            };
            Some(report(node, role))
        });
        Ok(FaultReply {
            nodes: reports.collect(),
            faults,
            chaos: self.links.is_some(),
            ..FaultReply::default()
        })
    }

    /// Kills, pauses, resumes or restarts nodes.
    async fn run_action(&mut self, verb: NodeAction, chosen: &[usize]) -> Result<(), NodeError> {
        let nodes = self.nodes.at(chosen);
        match verb {
            NodeAction::Kill => first_error(join_all(nodes.map(Node::kill)).await),
            NodeAction::Pause => first_error(nodes.map(Node::pause)),
            NodeAction::Resume => first_error(nodes.map(Node::resume)),
            NodeAction::Restart => {
                let stopped = join_all(nodes.map(Node::stop)).await;
                self.start(chosen).await?;
                // The nodes run again, but an unclean shutdown is still an error.
                first_error(stopped)
            }
            _ => Ok(()),
        }
    }

    /// Starts the selected nodes that are down, and waits until they serve.
    async fn start(&mut self, chosen: &[usize]) -> Result<(), NodeError> {
        first_error(self.nodes.at(chosen).map(|node| node.start(&self.program)))?;
        first_error(join_all(self.nodes.at(chosen).map(Node::wait_until_serving)).await)
    }

    /// Adds a fault to links, and reports it for each link.
    fn change(
        &mut self,
        near: &[usize],
        far: &[usize],
        fault: &LinkFault,
    ) -> Result<Vec<FaultReport>, FaultRejection> {
        let links = self.links.as_ref().ok_or_else(no_chaos)?;
        let chosen = select_links(self.nodes.iter().len(), near, far, fault)?;
        for link in &chosen {
            links.change(*link, |now| {
                now.seed = fault.seed;
                match fault.kind {
                    LinkFaultKind::Cut => now.cut = true,
                    LinkFaultKind::Delay { by_ms, jitter_ms } => {
                        now.delay = Some(Delay {
                            by: Duration::from_millis(by_ms),
                            jitter: Duration::from_millis(jitter_ms.min(by_ms)),
                        });
                    }
                    LinkFaultKind::Drop { thousandths } => now.loss = Some(Loss(thousandths)),
                }
            });
        }
        let fault = |link: &Link| match fault.kind {
            LinkFaultKind::Cut => Fault::Partition(*link),
            LinkFaultKind::Delay { .. } => Fault::Delay(*link),
            LinkFaultKind::Drop { .. } => Fault::Drop(*link),
        };
        Ok(self.reports(chosen.iter().map(fault)))
    }

    /// Switches a disk or hook fault on, and reports it for each node.
    fn set(&mut self, flag: Flag, chosen: &[usize]) -> Result<Vec<FaultReport>, FaultRejection> {
        for node in self.nodes.at(chosen) {
            let flags = node.flags().ok_or_else(no_chaos)?;
            flags.set(flag).map_err(|cause| flag_failure(&cause))?;
        }
        Ok(self.reports(chosen.iter().map(|&index| Fault::Flag(flag, index))))
    }

    /// Ends all faults of the selected nodes and their links, and restarts or resumes nodes that do not run.
    async fn heal(&mut self, chosen: &[usize]) -> Result<(), FaultRejection> {
        if let Some(links) = &self.links {
            let touched = |link: &Link| chosen.contains(&link.from) || chosen.contains(&link.to);
            for link in links.all().filter(touched) {
                links.change(link, |now| *now = LinkFaults::default());
            }
        }
        let mut down = Vec::new();
        let mut kept = None;
        for &index in chosen {
            for node in self.nodes.at(&[index]) {
                let hit_full_disk = node.hit_full_disk();
                if let Some(flags) = node.flags() {
                    for flag in Flag::ALL {
                        // Continue: the other faults must end in any case.
                        if let Err(cause) = flags.clear(flag) {
                            kept = Some(flag_failure(&cause));
                        }
                    }
                }
                match node.state() {
                    State::Paused => node.resume()?,
                    State::Down(_) if !node.was_removed() => down.push(index),
                    // After a failed write of its log, the node is about to exit.
                    State::Running if hit_full_disk => {
                        node.kill().await?;
                        down.push(index);
                    }
                    State::Running | State::Down(_) => {}
                }
            }
        }
        self.start(&down).await?;
        kept.map_or(Ok(()), Err)
    }

    /// Replaces a role by the name of the node that had it, if `verb` undoes a fault that was requested for this role.
    fn node_of_fault(&self, selector: &str, verb: NodeAction) -> String {
        let index = self.role_faults.node(selector, verb);
        let node = index.and_then(|index| self.nodes.get(index));
        node.map_or_else(|| selector.to_owned(), |node| node.member().name.clone())
    }

    /// Remembers the faults that `verb` has begun at the node with this role.
    fn remember(&mut self, role: &str, index: usize, verb: NodeAction) {
        let mut faults = active::list(&self.nodes, self.links.as_ref());
        faults.retain(|fault| fault.is_begun_by(verb) && fault.affects(&[index]));
        self.role_faults.add(role, index, faults);
    }

    /// Records new faults, and forgets those that are over.
    fn update_faults(&mut self) {
        let now = active::list(&self.nodes, self.links.as_ref());
        self.start_times.update(&now);
        self.role_faults.update(&now);
        if let Some(dns) = &self.dns {
            let running = self
                .nodes
                .iter()
                .enumerate()
                .filter(|(_, node)| node.state() == State::Running);
            let ports: Vec<_> = running
                .filter_map(|(index, _)| dns.of_node(index))
                .collect();
            dns.proxy.set_nodes(&ports);
        }
    }

    fn affecting(&self, chosen: &[usize]) -> Vec<FaultReport> {
        let now = active::list(&self.nodes, self.links.as_ref());
        self.reports(now.into_iter().filter(|fault| fault.affects(chosen)))
    }

    fn reports(&self, faults: impl Iterator<Item = Fault>) -> Vec<FaultReport> {
        let links = self.links.as_ref();
        faults
            .map(|fault| self.start_times.report(fault, &self.nodes, links))
            .collect()
    }

    /// The status of the cluster; `None` if no node answers.
    async fn status(&self) -> Option<Status> {
        let addresses = self.nodes.addresses();
        if addresses.is_empty() {
            return None;
        }
        self.cluster.status(&addresses).await.ok()
    }
}

/// The links between two sets of nodes. If `far` is empty, it stands for all other nodes; delay and loss then also
/// affect the links between the `near` nodes.
fn select_links(
    count: usize,
    near: &[usize],
    far: &[usize],
    LinkFault { way, kind, .. }: &LinkFault,
) -> Result<BTreeSet<Link>, FaultRejection> {
    if far.iter().any(|index| near.contains(index)) {
        return Err(invalid("a node is on both sides of the link"));
    }
    let is_far = |index: &usize| match (far, kind) {
        ([], LinkFaultKind::Cut) => !near.contains(index),
        ([], LinkFaultKind::Delay { .. } | LinkFaultKind::Drop { .. }) => true,
        (far, _) => far.contains(index),
    };
    let mut links = BTreeSet::new();
    for &near in near {
        for far in (0..count).filter(is_far).filter(|&far| far != near) {
            let (out, back) = (
                Link {
                    from: near,
                    to: far,
                },
                Link {
                    from: far,
                    to: near,
                },
            );
            match way {
                Direction::Both => links.extend([out, back]),
                Direction::Out => links.extend([out]),
                Direction::In => links.extend([back]),
            }
        }
    }
    match links.is_empty() {
        true => Err(invalid("there is no link between the selected nodes")),
        false => Ok(links),
    }
}

fn invalid(message: &str) -> FaultRejection {
    FaultRejection {
        kind: RejectionKind::Invalid,
        message: message.to_owned(),
    }
}

fn no_chaos() -> FaultRejection {
    FaultRejection {
        kind: RejectionKind::NoChaos,
        message: "this `dev` was started without --chaos".to_owned(),
    }
}

fn flag_failure(cause: &io::Error) -> FaultRejection {
    FaultRejection {
        kind: RejectionKind::Failed,
        message: format!("cannot change the faults of a node: {cause}"),
    }
}

fn first_error(results: impl IntoIterator<Item = Result<(), NodeError>>) -> Result<(), NodeError> {
    // Collects first, so that an error does not skip the remaining nodes.
    let results: Vec<_> = results.into_iter().collect();
    results.into_iter().collect()
}

fn report(node: &Node, role: Option<String>) -> NodeReport {
    NodeReport {
        id: node.member().id,
        name: node.member().name.clone(),
        address: node.member().address.clone(),
        state: node.state().as_str().to_owned(),
        role,
        pid: node.process(),
    }
}

/// The role of a node in the cluster; `None` for a node that does not run, even if others still report one.
fn role_in(status: &Status, node: &Node) -> Option<String> {
    let seen = status
        .nodes
        .iter()
        .find(|seen| seen.id == node.member().id)?;
    let leads = cluster::leader(status).is_some_and(|leader| leader.id == seen.id);
    match (node.state(), seen.role) {
        (State::Running, Role::Leader) if leads => Some(Role::Leader.to_string()),
        (State::Running, Role::Leader | Role::Unknown) | (State::Paused | State::Down(_), _) => {
            None
        }
        (State::Running, role) => Some(role.to_string()),
    }
}

impl From<SelectionError> for FaultRejection {
    fn from(error: SelectionError) -> Self {
        let kind = match error {
            SelectionError::Unknown { .. } => RejectionKind::NotFound,
            SelectionError::Nothing { .. } => RejectionKind::Invalid,
            SelectionError::Unfit { .. }
            | SelectionError::NoneFit { .. }
            | SelectionError::NoFollower => RejectionKind::Failed,
        };
        Self {
            kind,
            message: error.to_string(),
        }
    }
}

impl From<NodeError> for FaultRejection {
    fn from(error: NodeError) -> Self {
        Self {
            kind: RejectionKind::Failed,
            message: chain(&error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn links(
        near: &[usize],
        far: &[usize],
        way: Direction,
        kind: LinkFaultKind,
    ) -> Vec<(usize, usize)> {
        let fault = LinkFault {
            from: Vec::new(),
            way,
            kind,
            seed: 0,
        };
        let found = select_links(3, near, far, &fault);
        let found = found.map_err(|refused| refused.message).unwrap_or_default();
        found.iter().map(|link| (link.from, link.to)).collect()
    }

    const DELAY: LinkFaultKind = LinkFaultKind::Delay {
        by_ms: 1,
        jitter_ms: 0,
    };

    #[test]
    fn a_partition_cuts_links_to_all_other_nodes() {
        let cut = LinkFaultKind::Cut;
        let alone = links(&[1], &[], Direction::Both, cut);
        assert_eq!(alone, [(0, 1), (1, 0), (1, 2), (2, 1)]);
        let pair = links(&[0, 1], &[], Direction::Both, cut);
        assert_eq!(pair, [(0, 2), (1, 2), (2, 0), (2, 1)]);
        assert_eq!(links(&[1], &[], Direction::Out, cut), [(1, 0), (1, 2)]);
        assert_eq!(links(&[1], &[], Direction::In, cut), [(0, 1), (2, 1)]);
        assert_eq!(links(&[0], &[2], Direction::Both, cut), [(0, 2), (2, 0)]);
        assert_eq!(links(&[0, 1, 2], &[], Direction::Both, cut), []);
        assert_eq!(links(&[0], &[0, 1], Direction::Both, cut), []);
    }

    #[test]
    fn a_delay_affects_every_link_of_the_selected_nodes() {
        assert_eq!(links(&[0, 1, 2], &[], Direction::Both, DELAY).len(), 6);
        assert_eq!(
            links(&[0, 1], &[], Direction::Out, DELAY),
            [(0, 1), (0, 2), (1, 0), (1, 2)]
        );
        assert_eq!(links(&[0], &[1], Direction::In, DELAY), [(1, 0)]);
    }
}
