//! The status of this node, which needs no call to another node.

use super::{StatusCollector, hooks, sinks, third_vote};
use crate::WebState;
use crate::alarms::derive::told_ids;
use crate::http::OwnNames;
use cluster::alone::other_of_pair;
use cluster::raft::{ServerState, WatchReceiver as _, lease, stalled_members};
use cluster::stalled_disk::stall;
use diagnosis::wire::set_node_faults;
use findings::NodeFault;
use hosts::failover::Site;
use hosts::{Timestamp, memory};
use proto::cluster::{self as wire, NodeMemory, NodeStatus, Role, StoreSize};
use proto::convert::timestamp_to_wire;
use publish::Published;
use raft_store::raft::Member;
use std::collections::HashMap;
use std::sync::Arc;

impl StatusCollector {
    /// The state of this node, without the hash of its hosts file.
    pub fn own_status(&self) -> NodeStatus {
        let published = self.board.published.borrow().clone();
        self.status_of(published, None)
    }

    /// The state of this node. After a write, the first call calculates the hash of the hosts file.
    pub async fn own_status_with_hash(&self) -> NodeStatus {
        let published = self.board.published.borrow().clone();
        let hash = match &published.sha256 {
            // If no thread can be started, the status lacks only the hash.
            Some(hash) => hash.calculate(self.handles.work).await.ok(),
            None => None,
        };
        self.status_of(published, hash)
    }

    fn status_of(&self, published: Published, sha256: Option<[u8; 32]>) -> NodeStatus {
        let metrics = self.handles.raft.metrics().borrow_watched().clone();
        let applied = Arc::clone(&self.handles.applied.borrow());
        let Published {
            path,
            revision,
            writes,
            repairs,
            error,
            warnings,
            ahead,
            servers_error,
            other_lines_warning,
            ..
        } = published;
        let size = self.board.stats.sizes();
        let reports = self.board.sinks.reports();
        let failing = reports.iter().filter(|sink| sink.state.is_failing());
        let current_set = (!reports.is_empty()).then(|| {
            let published = applied.projection.visible(self.facts.site.as_ref());
            published.enabled_digest().to_string()
        });
        let count = |number| u32::try_from(number).unwrap_or(u32::MAX);
        let memory_needed = applied.projection.memory_bytes();
        let faults = [
            stall(&self.board.stats).map(|_| NodeFault::DiskStalled),
            self.clock_fault(),
            self.board.start_fault.borrow().clone(),
            ahead.then(|| NodeFault::FileAhead {
                revision: revision.to_string(),
            }),
            self.memory_fault(memory_needed),
        ];
        let (web_url, web_problem) = match self.board.web.borrow().clone() {
            WebState::Off => (String::new(), String::new()),
            WebState::Open(url) => (url, String::new()),
            WebState::Problem(problem) => (String::new(), problem),
        };
        let leads = metrics.state == ServerState::Leader;
        let vips = self.vips_to_wire();
        let tls_time = self.handles.tls.borrow().now();
        let client_certificates = self
            .board
            .client_certificates
            .report(&applied.projection, tls_time);
        let refused_keys = self.board.key_refusals.report(&applied.projection);
        let has_dns_port = self.board.dns_port.borrow().is_some();
        let other_of_pair = other_of_pair(self.handles.id, &metrics.membership_config);
        let (passing_targets, failing_targets) = self.board.opinions.borrow().to_wire();
        let mut status = NodeStatus {
            client_certificates,
            refused_keys,
            may_miss_refused_keys: has_dns_port && self.board.key_refusals.is_new(),
            web_url,
            web_problem,
            leader_since: leads.then(|| timestamp_to_wire(self.leader_since(metrics.current_term))),
            round_trips_ms: match leads {
                true => self.handles.peers.round_trips().into_iter().collect(),
                false => HashMap::new(),
            },
            id: self.handles.id,
            name: self.handles.members.own.name.clone(),
            address: self.handles.members.own.address.clone(),
            role: role(metrics.state).into(),
            reachable: true,
            has_codes: true,
            // The faults fill these four fields below.
            faults: Vec::new(),
            problem: String::new(),
            clock_problem: String::new(),
            start_problem: String::new(),
            term: metrics.current_term,
            last_log_index: metrics.last_log_index.unwrap_or(0),
            applied: applied.index().unwrap_or(0),
            revision: applied.projection.revision().get(),
            digest: applied.digest().to_string(),
            published: Some(wire::Published {
                path: path.display().to_string(),
                revision: revision.get(),
                sha256: sha256.map(|hash| hosts::hex(&hash)).unwrap_or_default(),
                writes,
                error: error.unwrap_or_default(),
                repairs,
                warnings,
                servers_error: servers_error.unwrap_or_default(),
                other_lines_warning: other_lines_warning.unwrap_or_default(),
            }),
            certificate_expires_at: Some(timestamp_to_wire(self.handles.tls.borrow().not_after())),
            version: env!("CARGO_PKG_VERSION").into(),
            hosts: applied.projection.len() as u64,
            store: Some(StoreSize {
                log_bytes: size.log_bytes,
                log_segments: size.log_segments as u64,
                snapshot_index: size.snapshot_last.map_or(0, |id| id.index),
                snapshot_bytes: size.snapshot_bytes,
                purged_index: size.purged_index.unwrap_or(0),
            }),
            hooks: [&self.board.hooks, &self.board.alarm_hooks]
                .into_iter()
                .flat_map(|reports| reports.borrow().clone())
                .map(|report| hooks::to_wire(&report))
                .collect(),
            watchers: count(self.board.sinks.watchers()),
            sinks_total: count(reports.len()),
            sinks_failing: count(failing.count()),
            sinks: sinks::to_wire(reports, &current_set.unwrap_or_default()),
            unreached: if leads { self.unreached() } else { Vec::new() },
            answering: self.handles.peers.round_trips().into_keys().collect(),
            cut_from: self.cut_from(),
            passing_targets,
            failing_targets,
            stalled: stalled_members(&self.handles.raft, &self.handles.peers),
            uncalled_leader: (metrics.current_leader)
                .filter(|id| self.handles.peers.only_hears_for_long(*id))
                .unwrap_or(0),
            // Other nodes get it beside this status.
            instance: 0,
            services: self.board.services.borrow().clone(),
            // No flush ends on a stalled disk, so the durations of finished flushes do not show the stall.
            flush_ms: stall(&self.board.stats)
                .or_else(|| self.board.stats.flush_time())
                .map(|time| u32::try_from(time.as_millis()).unwrap_or(u32::MAX)),
            memory: Some(NodeMemory {
                limit_bytes: self.facts.memory_limit.unwrap_or(0),
                needed_bytes: memory_needed,
                suspended: false,
            }),
            vote_obstacle: self.vote_obstacle().unwrap_or_default().into(),
            vote_folder: Some(third_vote::to_wire(self.handles.third_vote.report())),
            health_port_problem: self.board.health_port_problem.borrow().clone(),
            former_nodes: self.board.former_nodes.borrow().clone(),
            saved_hosts: self.board.saved_hosts.borrow().clone(),
            saved_changes: self.board.saved_changes.borrow().clone(),
            continues_alone: self.continues_alone(&applied.projection),
            other_of_pair: other_of_pair.unwrap_or(0),
            may_lack_changes: other_of_pair
                .is_some_and(|other| self.handles.peers.last_heard(other).is_none()),
            held_work: self.held_work(leads, &applied.projection),
            following: self.board.following.borrow().values().cloned().collect(),
            low_space: self.board.low_space.borrow().clone(),
            loses_data: self.facts.loses_data,
            alarm_ids: self.alarm_ids(leads),
            has_read_vips: vips
                .as_ref()
                .is_some_and(|all| all.iter().all(|it| !it.address.is_empty())),
            vips: vips.unwrap_or_default(),
            delivery_errors: self.board.delivery_errors.borrow().clone(),
            alone: self.alone(&applied.projection),
            recovery_seconds: self.recovery_seconds(leads),
            failing_answers: self.failing_answers(&applied.projection),
            slow_majority_ms: leads
                .then(|| self.slow_majority_ms())
                .flatten()
                .unwrap_or(0),
            site: Site::text_of(self.facts.site.as_ref()),
            newest_format: self.facts.newest_format,
            shell: Some(self.facts.shell.clone()),
            resolver: self
                .board
                .resolver
                .as_ref()
                .map(|state| state.borrow().to_wire()),
            routers: (self.board.routers.borrow().values())
                .map(|it| it.report.clone())
                .collect(),
            dns: self.board.dns_port.borrow().clone(),
            leases: self.board.leases.borrow().clone(),
            shared_list: self.board.shared_list.borrow().clone(),
            shared_rewrites: self
                .board
                .shared_rewrites
                .borrow()
                .values()
                .cloned()
                .collect(),
            reservations: self.board.reservations.borrow().clone(),
        };
        let faults = Vec::from_iter(faults.into_iter().flatten());
        set_node_faults(&mut status, &faults);
        status
    }

    fn continues_alone(&self, hosts: &hosts::Projection) -> Option<wire::ContinuesAlone> {
        let stand_in = self.handles.peers.stand_in();
        let mark = stand_in.mark()?;
        Some(wire::ContinuesAlone {
            absent: mark.absent?,
            since: Some(timestamp_to_wire(Timestamp::from_millis(mark.since_ms))),
            changes: stand_in.changes_in(hosts)?,
        })
    }

    /// The members that this node does not reach. A peer that is back answers before the next poll of the monitor.
    fn unreached(&self) -> Vec<u64> {
        let silent = self.board.view.borrow().unreachable.since().into_keys();
        silent
            .filter(|id| !self.handles.peers.answers(*id))
            .collect()
    }

    fn alarm_ids(&self, leads: bool) -> Vec<String> {
        let (seen, name) = (self.board.alarms.borrow(), &self.handles.members.own.name);
        seen.as_ref()
            .map_or_else(Vec::new, |seen| told_ids(seen, name, leads))
    }

    fn vips_to_wire(&self) -> Option<Vec<wire::VirtualAddress>> {
        let vips = self.board.vips.borrow();
        let all = vips
            .as_ref()?
            .iter()
            .map(|(it, since)| wire::VirtualAddress {
                seconds: since.elapsed().as_secs(),
                ..it.clone()
            });
        Some(all.collect())
    }

    /// Since when this node leads in `term`. The peer monitor asks for the status within 2 s after an election.
    fn leader_since(&self, term: u64) -> Timestamp {
        let mut led_since = self.led_since.lock();
        let noted = led_since.filter(|(led, _)| *led == term);
        let (_, since) =
            *led_since.insert(noted.unwrap_or_else(|| (term, self.handles.clock.now())));
        since
    }

    /// Whether a request with this `Host` header is meant for this node. `more` are further names or `HOST:PORT`.
    pub fn is_own_host(&self, header: &str, more: &[&str]) -> bool {
        let Member { name, address } = &self.handles.members.own;
        // With a port, an IPv6 address stays whole.
        let shared: Vec<_> = self
            .board
            .virtual_addresses()
            .iter()
            .map(|ip| format!("{ip}:0"))
            .collect();
        let own = OwnNames::new(
            [name.as_str(), address]
                .into_iter()
                .chain(more.iter().copied())
                .chain(shared.iter().map(String::as_str)),
        );
        let applied = Arc::clone(&self.handles.applied.borrow());
        own.include(header, |name| {
            let records = applied.projection.named(name);
            let in_use = records.iter().filter(|record| record.enabled);
            in_use.filter_map(|record| record.address()).collect()
        })
    }

    /// The round trip from this leader to a majority, if it is so long that changes may fail. A change needs a valid
    /// lease, which begins when a heartbeat is due. A round trip of more than two thirds of the lease leaves too little.
    fn slow_majority_ms(&self) -> Option<u32> {
        let time = self
            .handles
            .peers
            .round_trip_to_majority(&self.handles.members.voters())?;
        let is_slow = time > lease(&self.handles.raft) * 2 / 3 && !self.handles.commits_alone();
        is_slow.then(|| u32::try_from(time.as_millis()).unwrap_or(u32::MAX))
    }

    /// Why this node must not get a vote, although it has all changes. Every condition that only the node itself can
    /// check belongs here.
    fn vote_obstacle(&self) -> Option<&'static str> {
        let after_reboot = "its data is in memory, so it would lose its votes at a reboot";
        self.facts.is_data_in_memory.then_some(after_reboot)
    }

    /// The fault of a node whose hosts would not fit into its memory at the next start.
    fn memory_fault(&self, needed: u64) -> Option<NodeFault> {
        let shortage = memory::check(needed, self.facts.memory_limit?)
            .err()?
            .to_string();
        Some(NodeFault::MemoryShort { shortage })
    }

    fn clock_fault(&self) -> Option<NodeFault> {
        let ms = self.board.clocks.borrow().own_off_ms?;
        if let Some(shown) = self.unset_clock() {
            return Some(NodeFault::ClockUnset {
                shown: shown.to_string(),
            });
        }
        Some(NodeFault::ClockOff {
            seconds: (ms.abs() / 1000).to_string(),
            direction: if ms > 0 { "ahead of" } else { "behind" }.to_owned(),
        })
    }

    /// The time that this node's clock shows, if it was not set since the machine started.
    pub(super) fn unset_clock(&self) -> Option<Timestamp> {
        let shown = self.handles.clock.now();
        (shown < self.handles.clock.earliest()).then_some(shown)
    }
}

fn role(state: ServerState) -> Role {
    match state {
        ServerState::Leader => Role::Leader,
        ServerState::Follower | ServerState::Candidate => Role::Voter,
        ServerState::Learner => Role::Learner,
        ServerState::Shutdown => Role::Unspecified,
    }
}
