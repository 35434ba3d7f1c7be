//! The service for failover names: changes of their hosts, their state, and the answer of each node for a name.

use super::auth::Permission::{Read, Write};
use super::call::{Call, CallResult, parsed, unexpected_outcome};
use super::grpc_status;
use super::hosts::HostsApi;
use crate::probes::Observers;
use hosts::failover::{FailoverCommand, FailoverRejection, Site};
use hosts::{Command, EditCounts, Hostname, Outcome, Projection};
use monitoring::cluster_status::StatusCollector;
use proto::cluster::NodeStatus;
use proto::convert::{Consistency, InvalidMessage, hostname, names_to_wire, optional_hostname};
use proto::failover::failover_service_server::FailoverService;
use proto::failover::{
    ChangeFailoverResponse, DeleteFailoverRequest, DrainAddressRequest, ExplainRequest,
    ExplainResponse, NodeAnswer, ResumeAddressRequest, ReturnFailoverRequest, SetFailoverRequest,
    ShowFailoverRequest, ShowFailoverResponse,
};
use proto::v1::Warning;
use std::sync::Arc;
use tonic::Request;

/// The service of one node.
#[derive(Clone, Debug)]
pub struct FailoverApi {
    /// Sends changes to the leader, and provides views.
    pub hosts: HostsApi,
    /// Collects the states of the nodes.
    pub cluster: Arc<StatusCollector>,
    /// Collects the opinions of the nodes.
    pub observers: Observers,
}

type Changed = CallResult<ChangeFailoverResponse>;

#[tonic::async_trait]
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
        let hosts = &view.projection;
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
        let name = parsed(hostname(&name))?;
        let consistency = parsed(Consistency::from_wire(consistency))?;
        let view = self.hosts.view(&call.metadata, consistency).await?;
        let hosts = &view.projection;
        let of_records = records.then(|| hosts.explain_records(&name)).flatten();
        if hosts.named(&name).is_empty() && of_records.is_none() {
            let unknown = hosts::HostLookupError::Unknown { name };
            return Err(grpc_status::lookup_failed(&unknown));
        }
        let nodes = self.cluster.status(false).await.nodes.into_iter();
        let mut nodes: Vec<_> = nodes.map(|node| answer_of(node, hosts, &name)).collect();
        if let Some(found) = &of_records
            && !hosts.named(&name).iter().any(|host| host.enabled)
        {
            for answer in nodes.iter_mut().filter_map(|node| node.answer.as_mut()) {
                *answer = found.into();
            }
        }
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
        let (command, deadline) = (parsed(command)?, call.deadline());
        let order = Command::Failover(command.clone());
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
        let after = self.hosts.hosts_after(&call, answer.revision, deadline);
        // The change has succeeded. A node that is behind must not show the state before it.
        let names = after
            .await
            .map(|hosts| names_to_wire(&hosts, &names_of(&command, &hosts)));
        let message = ChangeFailoverResponse {
            revision: answer.revision.get(),
            created,
            updated,
            deleted,
            names: names.unwrap_or_default(),
            warnings: self.warning(&command).into_iter().collect(),
        };
        Ok(self.hosts.respond_at(message, answer.revision))
    }

    /// The warning about a check in a cluster that loses its quorum with either voter.
    fn warning(&self, command: &FailoverCommand) -> Option<Warning> {
        let is_checked = matches!(command, FailoverCommand::Set(set) if set.check().is_some());
        (is_checked && self.cluster.members.voters().len() == 2).then(|| Warning {
            reason: "NO_THIRD_VOTE".to_owned(),
            message: "the cluster has two voters, so no name moves while one of them is down: add a third vote or a \
                      witness"
                .to_owned(),
        })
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
    NodeAnswer {
        answer: site.map(|site| (&hosts.explain(name, site.as_ref())).into()),
        node: Some(node),
    }
}
