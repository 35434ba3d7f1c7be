//! The service for failover names: changes of their hosts, their state, and the answer of each node for a name.

use super::auth::Permission::{Read, Write};
use super::call::{Call, CallResult, parsed, unexpected_outcome};
use super::grpc_status;
use super::hosts::HostsApi;
use super::warnings::{UNKNOWN_SITE, warning};
use crate::probes::Observers;
use hosts::failover::{FailoverCommand, FailoverRejection, Mode, SetFailover, Site};
use hosts::{Command, Consequence, EditCounts, FormatLevel, Host, Hostname, Outcome, Projection};
use leases::{Row, Source, Unused};
use monitoring::Handles;
use monitoring::cluster_status::machines::vacant_sites;
use monitoring::cluster_status::{StatusCollector, usable_format};
use proto::cluster::NodeStatus;
use proto::convert::{Consistency, InvalidMessage, hostname, names_to_wire, optional_hostname};
use proto::failover::failover_service_server::FailoverService;
use proto::failover::{
    Answer, ChangeFailoverResponse, DeleteFailoverRequest, DrainAddressRequest, ExplainRequest,
    ExplainResponse, NodeAnswer, ResumeAddressRequest, ReturnFailoverRequest, SetFailoverRequest,
    ShowFailoverRequest, ShowFailoverResponse,
};
use proto::v1::Warning;
use std::collections::BTreeSet;
use std::sync::Arc;
use tonic::{Code, Request, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct FailoverApi {
    /// Knows the voters.
    pub handles: Handles,
    /// Sends changes to the leader, and provides views.
    pub hosts: HostsApi,
    /// Collects the states of the nodes.
    pub cluster: Arc<StatusCollector>,
    /// Collects the opinions of the nodes.
    pub observers: Observers,
}

/// The label that stands for all those that a wildcard covers.
const BELOW_WILDCARD: &str = "any-name";

type Changed = CallResult<ChangeFailoverResponse>;

impl FailoverService for FailoverApi {
    async fn set_failover(&self, request: Request<SetFailoverRequest>) -> Changed {
        self.change(request.map(TryInto::try_into)).await
    }

    async fn delete_failover(&self, request: Request<DeleteFailoverRequest>) -> Changed {
        self.change(request.map(TryInto::try_into)).await
    }

    async fn drain_address(&self, request: Request<DrainAddressRequest>) -> Changed {
        self.change(request.map(TryInto::try_into)).await
    }

    async fn resume_address(&self, request: Request<ResumeAddressRequest>) -> Changed {
        self.change(request.map(TryInto::try_into)).await
    }

    async fn return_failover(&self, request: Request<ReturnFailoverRequest>) -> Changed {
        self.change(request.map(TryInto::try_into)).await
    }

    async fn show_failover(
        &self,
        request: Request<ShowFailoverRequest>,
    ) -> CallResult<ShowFailoverResponse> {
        let (call, ShowFailoverRequest { name, consistency }) = Call::open(request, Read)?;
        let name = parsed(optional_hostname(&name))?;
        let consistency = parsed(Consistency::from_wire(consistency))?;
        let view = self.hosts.view(&call.metadata, consistency).await?;
        let hosts = &match consistency {
            Consistency::Local => self.cluster.served(&view.projection),
            _ => Arc::clone(&view.projection),
        };
        let names = match &name {
            None => hosts.policy_names(),
            Some(name) if hosts.has_policy(name) => vec![name],
            Some(name) => {
                let unknown = FailoverRejection::UnknownName { name: name.clone() };
                return Err(grpc_status::rejected(&unknown.into()));
            }
        };
        let mut message = ShowFailoverResponse {
            revision: hosts.revision().get(),
            names: names_to_wire(hosts, &names),
            observers: Vec::new(),
        };
        self.observers.add_opinions(&mut message).await;
        Ok(self.hosts.respond(message, &view))
    }

    async fn explain(&self, request: Request<ExplainRequest>) -> CallResult<ExplainResponse> {
        let (call, message) = Call::open(request, Read)?;
        let ExplainRequest {
            records,
            name,
            consistency,
        } = message;
        let name = parsed(hostname(&match name.strip_prefix("*.") {
            Some(domain) => format!("{BELOW_WILDCARD}.{domain}"),
            None => name,
        }))?;
        let consistency = parsed(Consistency::from_wire(consistency))?;
        let view = self.hosts.view(&call.metadata, consistency).await?;
        let hosts = &view.projection;
        let completed = self.hosts.short_names().completed(hosts, name.as_str());
        let of_records = records.then(|| hosts.explain_records(&name)).flatten();
        // Wildcards have no part in a completed name.
        let of_records = of_records.filter(|it| completed.is_empty() || it.why == "record");
        let names = self
            .hosts
            .leases
            .as_ref()
            .map(|it| Arc::clone(&it.borrow().names));
        let mut leases: Vec<_> = names.iter().flat_map(|names| names.rows()).collect();
        leases.retain(|row| row.name == name || row.node_name.as_ref() == Some(&name));
        let is_host = !hosts.named(&name).is_empty() || !completed.is_empty();
        if !is_host && of_records.is_none() && leases.is_empty() {
            let unknown = hosts::HostLookupError::Unknown { name };
            return Err(grpc_status::lookup_failed(&unknown));
        }
        let members = self.cluster.status(false).await.nodes;
        let has_host = hosts.named(&name).iter().any(|host| host.enabled);
        let nodes = members.iter().map(|node| {
            let mut answer = answer_of(node.clone(), hosts, &name);
            if let Some(answer) = answer.answer.as_mut().filter(|_| !completed.is_empty()) {
                add_completed(answer, node, hosts, &completed, &self.hosts.name);
            } else if let Some(answer) = answer.answer.as_mut().filter(|_| !has_host) {
                let of_lease = answer_of_lease(&leases, &name, node, &members);
                let of_records = of_records.as_ref().map(Answer::from);
                // A lease that gives the address wins over records, and one that does not loses.
                let found = match of_lease {
                    Some(lease) if !lease.addresses.is_empty() => Some(lease),
                    unused => of_records.or(unused),
                };
                *answer = found.unwrap_or_else(|| answer.clone());
            }
            answer
        });
        let nodes = nodes.collect();
        let records = of_records.iter().flat_map(|found| &found.records);
        let message = ExplainResponse {
            revision: hosts.revision().get(),
            nodes,
            records: records.map(|record| record.as_ref().into()).collect(),
        };
        Ok(self.hosts.respond(message, &view))
    }
}

impl FailoverApi {
    /// Executes a command, and answers with the state of its names.
    async fn change(&self, request: Request<Result<FailoverCommand, InvalidMessage>>) -> Changed {
        let (call, command) = Call::open(request, Write)?;
        let (command, begun) = (parsed(command)?, self.hosts.begin(&call).await);
        if let FailoverCommand::Set(set) = &command {
            self.check_site(set, &begun.seen).await?;
        }
        let order = self.order(command.clone(), &begun.seen);
        let answer = self.hosts.write(&call, order).await?;
        let Outcome::Edited(EditCounts {
            created,
            updated,
            deleted,
            ..
        }) = answer.outcome
        else {
            return Err(unexpected_outcome("a change of failover names"));
        };
        let mut effects = self
            .hosts
            .warnings(&call, begun, answer.revision, None)
            .await;
        // With a check, the client says that no node probes the addresses.
        if matches!(&command, FailoverCommand::Set(set) if set.check().is_some()) {
            effects.sites.clear();
        }
        // The caller has asked for a resume, and for each move.
        let is_resume = matches!(command, FailoverCommand::Resume { .. });
        let of_failover = &mut effects.found.of_failover;
        of_failover.retain(|(reason, _)| !is_resume && *reason != Consequence::STAY_ENDS);
        let (mut warnings, after) = (self.warnings(&command), effects.after.take());
        warnings.extend(effects.take());
        if let (FailoverCommand::Set(set), Some(hosts)) = (&command, &after) {
            let shared = hosts::failover::shared_waits(hosts, set.name());
            warnings.extend(shared.into_iter().map(|it| warning("SHARED_TARGET", it)));
        }
        // The change has succeeded. A node that is behind must not show the state before it.
        let names = after.map(|hosts| names_to_wire(&hosts, &names_of(&command, &hosts)));
        let message = ChangeFailoverResponse {
            revision: answer.revision.get(),
            created,
            updated,
            deleted,
            names: names.unwrap_or_default(),
            warnings,
        };
        Ok(effects.attach(self.hosts.respond_at(message, answer.revision)))
    }

    /// The command for the leader, which does not know the sites of the nodes.
    fn order(&self, command: FailoverCommand, hosts: &Projection) -> Command {
        let nodes = self.cluster.polled();
        let level = hosts.position().level.map_or(0, |it| it.format);
        let sites = vacant_sites(hosts, &nodes);
        let is_read = level.max(usable_format(&nodes)) >= FormatLevel::LASTING_HOLDS;
        match command {
            FailoverCommand::Drain { .. } | FailoverCommand::Delete { .. }
                if is_read && !sites.is_empty() =>
            {
                Command::FailoverWithout { command, sites }
            }
            _ => Command::Failover(command),
        }
    }

    /// Rejects an autonomous list, or one that shares an address, for a site that no node has. Earlier versions took other
    /// lists before the nodes had the site, so those only get a warning.
    async fn check_site(&self, set: &SetFailover, hosts: &Projection) -> Result<(), Status> {
        let listed = set.pools().iter().flatten();
        let mut listed = listed.filter_map(|it| hosts.host(hosts.owner(*it, set.name())?));
        let is_shared =
            listed.any(|host| host.failover().is_some() && host.place_in(set.site()).is_none());
        let Some(site) = set
            .site()
            .filter(|_| is_shared || set.mode() == Mode::Autonomous)
        else {
            return Ok(());
        };
        let mut shown = ShowFailoverResponse::default();
        self.observers.add_opinions(&mut shown).await;
        let mut members = shown.observers.iter();
        if members.any(|it| it.site == site.as_str() || !it.problem.is_empty()) {
            return Ok(());
        }
        let message = format!(
            "no node has the site {site}: correct the name, or run `router-hosts config set site {site}` on its nodes"
        );
        Err(grpc_status::refused(
            Code::FailedPrecondition,
            UNKNOWN_SITE,
            message,
        ))
    }

    /// The warnings about the check of a command.
    fn warnings(&self, command: &FailoverCommand) -> Vec<Warning> {
        let FailoverCommand::Set(set) = command else {
            return Vec::new();
        };
        let probe = set.check().map(|check| check.probe.to_string());
        let all = [
            (
                probe.is_some()
                    && set.mode() != Mode::Autonomous
                    && self.handles.members.voters().len() == 2,
                "NO_THIRD_VOTE",
                "the cluster has two voters, so no name moves while one of them is down: add a third vote or a witness, \
                 or use --autonomous",
            ),
            (
                probe.as_deref() == Some("tcp:3306"),
                "BLOCKING_SERVER",
                "MariaDB and MySQL block a machine after 100 such probes in a row: set skip_name_resolve there, or use an \
                 HTTP check",
            ),
        ];
        let due = all.into_iter().filter(|(is_due, ..)| *is_due);
        due.map(|(_, reason, message)| warning(reason, message))
            .collect()
    }
}

/// The hostnames that a command is about.
fn names_of<'a>(command: &'a FailoverCommand, hosts: &'a Projection) -> Vec<&'a Hostname> {
    match command {
        FailoverCommand::Set(set) => vec![set.name()],
        FailoverCommand::Delete { name, .. } | FailoverCommand::Return { name } => vec![name],
        FailoverCommand::Drain { address } | FailoverCommand::Resume { address } => {
            let members = hosts.policy_hosts();
            let members = members.filter(|it| it.data == *address && it.failover().is_some());
            members.map(|host| &host.hostname).collect()
        }
    }
}

/// The addresses of `name` in the hosts file of a node, if it has one and its site is known.
fn answer_of(node: NodeStatus, hosts: &Projection, name: &Hostname) -> NodeAnswer {
    let file = node.published.as_ref().filter(|file| !file.path.is_empty());
    let site = file.and_then(|_| Site::parse_optional(&node.site).ok());
    let named = hosts.named(name);
    let mut moves = node.alone.iter().flat_map(|alone| &alone.moves);
    let own = moves.find(|it| named.iter().any(|host| host.hostname.as_str() == it.name));
    let own = own.cloned().map(|it| Answer {
        addresses: it.addresses,
        why: it.why,
        explanation: it.explanation,
        ..Answer::default()
    });
    NodeAnswer {
        answer: own.or_else(|| Some((&hosts.explain(name, site?.as_ref())).into())),
        node: Some(node),
    }
}

/// Adds the addresses that `node` publishes of the hosts whose short name the dnsmasq of the node `asked` completes.
fn add_completed(
    answer: &mut Answer,
    node: &NodeStatus,
    hosts: &Projection,
    completed: &[&Arc<Host>],
    asked: &str,
) {
    let addresses = completed.iter().filter_map(|host| host.address());
    let addresses: BTreeSet<_> = addresses.map(|address| address.to_string()).collect();
    let names: BTreeSet<_> = completed.iter().map(|host| &host.hostname).collect();
    for name in names {
        let Some(mut found) = answer_of(node.clone(), hosts, name).answer else {
            continue;
        };
        let is_new = |it: &String| addresses.contains(it) && !answer.addresses.contains(it);
        found.addresses.retain(is_new);
        if answer.addresses.is_empty() {
            *answer = found;
        } else {
            answer.addresses.append(&mut found.addresses);
        }
        answer.explanation += &format!("; the host {name}, by `expand-hosts` on {asked}");
    }
}

/// The answer of `node` from the first of `leases` at its site. These have the name, and a used one is the first.
fn answer_of_lease(
    leases: &[&Row],
    name: &Hostname,
    node: &NodeStatus,
    members: &[NodeStatus],
) -> Option<Answer> {
    let is_at_site = |row: &&&Row| {
        let mut at_site = members.iter().filter(|it| it.site == node.site);
        node.leases.is_some() && at_site.any(|it| *it.name == *row.node)
    };
    let row = leases.iter().find(is_at_site)?;
    let (why, origin) = match row.source {
        Source::Container => ("container", "a container on"),
        _ => ("lease", "a lease from"),
    };
    let mut explanation = format!("{origin} {}", row.node);
    let mut addresses = vec![row.address.to_string()];
    // The name below the node resolves also if the lease has lost its own name.
    let unused = row.unused.as_ref().filter(|_| row.name == *name);
    if let Some(cause) = unused.filter(|cause| **cause != Unused::OtherSite) {
        explanation += &format!(", not used: {cause}");
        addresses.clear();
    }
    Some(Answer {
        addresses,
        why: why.to_owned(),
        explanation,
        ..Answer::default()
    })
}
