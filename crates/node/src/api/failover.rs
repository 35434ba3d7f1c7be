//! The service for failover names: changes of their hosts, their state, and the answer of each node for a name.

mod contradictions;
mod own_moves;

use self::contradictions::mark_contradictions;
use self::own_moves::add_own_moves;
use super::auth::Permission::{Read, Write};
use super::call::{Call, CallResult, parsed, unexpected_outcome};
use super::hosts::HostsApi;
use super::warnings::warning;
use super::{grpc_status, metadata};
use cluster::Handles;
use hosts::failover::{
    Candidate, ExpectedList, FailoverCommand, FailoverRejection, Mode, Selection, SetFailover,
    Site, Standing, Target, Why,
};
use hosts::{
    Command, Consequence, EditCounts, Host, Hostname, Outcome, Projection, RecordMatch,
    WarningCode, sort,
};
use leases::{Row, Source, Unused};
use monitoring::cluster_status::StatusCollector;
use monitoring::cluster_status::failover::recovery_wait;
use monitoring::cluster_status::machines::vacant_sites;
use probes::{Doubt, Observers};
use proto::Reason;
use proto::cluster::NodeStatus;
use proto::convert::{Consistency, InvalidMessage, hostname, names_to_wire, optional_hostname};
use proto::failover::failover_service_server::FailoverService;
use proto::failover::{
    Answer, ChangeFailoverIfRequest, ChangeFailoverResponse, DeleteFailoverRequest,
    DrainAddressRequest, ExplainRequest, ExplainResponse, MachinesRequest, NameMachinesRequest,
    NodeAnswer, PreviewFailoverResponse, ResumeAddressRequest, ReturnFailoverListRequest,
    ReturnFailoverRequest, SetFailoverRequest, ShowFailoverRequest, ShowFailoverResponse,
};
use proto::v1::Warning;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};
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

/// How long the end of a list waits for the verdicts of a site that answers.
const VERDICT_TIME: Duration = Duration::from_secs(3);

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

    async fn drain_machines(&self, request: Request<MachinesRequest>) -> Changed {
        self.change(request.map(|it| it.try_into().map(FailoverCommand::drain)))
            .await
    }

    async fn resume_machines(&self, request: Request<MachinesRequest>) -> Changed {
        self.change(request.map(|it| it.try_into().map(FailoverCommand::resume)))
            .await
    }

    async fn drain_name(&self, request: Request<NameMachinesRequest>) -> Changed {
        let drain = |(name, machines)| FailoverCommand::DrainName { name, machines };
        self.change(request.map(|message| message.try_into().map(drain)))
            .await
    }

    async fn resume_name(&self, request: Request<NameMachinesRequest>) -> Changed {
        let resume = |(name, machines)| FailoverCommand::ResumeName { name, machines };
        self.change(request.map(|message| message.try_into().map(resume)))
            .await
    }

    async fn preview_failover(
        &self,
        request: Request<SetFailoverRequest>,
    ) -> CallResult<PreviewFailoverResponse> {
        let (call, command): (_, FailoverCommand) = Call::parse(request, Write)?;
        let tried = self.hosts.trial(
            &call,
            Command::Failover(command.clone()),
            |_, _, _| Some(()),
        );
        let (response, mut effects) = tried.await?;
        effects.found.remove(|it| is_intended(&command, it));
        let weakened = effects
            .found
            .shown
            .iter()
            .filter_map(|it| it.weakened.as_ref());
        let lists = weakened.map(Into::into).collect();
        let shown = effects.found.shown.into_iter();
        let losses = shown.filter(|it| it.reason.is_loss());
        let losses = losses.map(|it| warning(it.reason, it.message)).collect();
        Ok(response.map(|()| PreviewFailoverResponse { losses, lists }))
    }

    async fn return_failover(&self, request: Request<ReturnFailoverRequest>) -> Changed {
        self.change(request.map(TryInto::try_into)).await
    }

    async fn return_failover_list(&self, request: Request<ReturnFailoverListRequest>) -> Changed {
        self.change(request.map(TryInto::try_into)).await
    }

    async fn change_failover_if(&self, request: Request<ChangeFailoverIfRequest>) -> Changed {
        let (call, (command, expected)) = Call::parse(request, Write)?;
        self.execute(call, command, Some(expected)).await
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
        // A node that decides alone shows only its own verdicts.
        if hosts.own_verdicts().is_none() {
            add_own_moves(&mut message.names, &self.cluster.polled());
        }
        self.observers.add_opinions(&mut message).await;
        mark_contradictions(&mut message.names, hosts);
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
        let of_records =
            of_records.filter(|it| completed.is_empty() || it.why == RecordMatch::Record);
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
    /// Executes a command without a condition.
    async fn change(&self, request: Request<Result<FailoverCommand, InvalidMessage>>) -> Changed {
        let (call, command) = Call::open(request, Write)?;
        self.execute(call, parsed(command)?, None).await
    }

    /// Executes a command, and answers with the state of its names.
    async fn execute(
        &self,
        call: Call,
        command: FailoverCommand,
        expected: Option<ExpectedList>,
    ) -> Changed {
        let begun = self.hosts.begin(&call).await;
        match &command {
            FailoverCommand::Set(set) => self.check_site(set, &begun.seen).await?,
            FailoverCommand::Return { name } => {
                self.check_return(&call, name, None, &begun.seen).await?
            }
            FailoverCommand::ReturnList { name, site } => {
                self.check_return(&call, name, Some(site), &begun.seen)
                    .await?;
            }
            FailoverCommand::Delete { name, site } => {
                self.check_delete(&call, name, site.as_ref(), &begun.seen)
                    .await?;
            }
            _ => {}
        }
        let order = self.order(command.clone(), expected, &begun.seen).await;
        let aliases_before = aliases_of(&command, &begun.seen);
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
        let is_resume = command.is_resume();
        effects.found.remove(|it| is_intended(&command, it));
        let of_failover = &mut effects.found.of_failover;
        of_failover.retain(|(reason, _)| !is_resume && *reason != WarningCode::StayEnds);
        let (mut warnings, after) = (self.warnings(&command), effects.after.take());
        warnings.extend(effects.take());
        if let (FailoverCommand::Set(set), Some(hosts)) = (&command, &after) {
            warnings.extend(staying_aliases(set.name(), &aliases_before, hosts));
            let shared = hosts::failover::shared_waits(hosts, set.name());
            warnings.extend(
                shared
                    .into_iter()
                    .map(|it| warning(WarningCode::SharedTarget, it)),
            );
            // Also the earlier ones: the command has not got what it asks for.
            let outsiders = hosts::failover::outsiders(hosts, set.name()).into_iter();
            for message in outsiders.filter(|it| !it.is_usual).map(|it| it.to_string()) {
                if warnings.iter().all(|it| it.message != message) {
                    warnings.push(warning(WarningCode::OutsideList, message));
                }
            }
        }
        if let Some(hosts) = after.as_ref().filter(|_| !is_resume) {
            let left = hosts
                .undrained_families(&command.machines(), command.only_name())
                .into_iter();
            warnings.extend(left.map(|it| warning(WarningCode::OtherFamily, it)));
        }
        // The change has succeeded. A node that is behind must not show the state before it.
        let names = after.map(|hosts| names_to_wire(&hosts, &names_of(&command, &hosts)));
        let mut shown = ShowFailoverResponse {
            names: names.unwrap_or_default(),
            ..ShowFailoverResponse::default()
        };
        let has_sites = shown.names.iter().any(|name| !name.site.is_empty())
            || self
                .cluster
                .polled()
                .iter()
                .any(|node| !node.site.is_empty());
        let candidates = shown.names.iter().flat_map(|name| &name.candidates);
        let has_fallen = candidates
            .filter_map(|candidate| candidate.verdict.as_ref())
            .any(|verdict| !verdict.up);
        // The members are asked now, because the last poll may be older than a cut or a recovery.
        if has_sites || has_fallen {
            self.observers.add_opinions(&mut shown).await;
        }
        if has_sites {
            warnings.extend(unconfirmed(&shown));
        }
        let message = ChangeFailoverResponse {
            revision: answer.revision.get(),
            created,
            updated,
            deleted,
            names: shown.names,
            warnings,
        };
        Ok(effects.attach(self.hosts.respond_at(message, answer.revision)))
    }

    /// The command for the leader, whose decision knows neither the sites of the nodes nor their opinions.
    async fn order(
        &self,
        command: FailoverCommand,
        expected: Option<ExpectedList>,
        hosts: &Projection,
    ) -> Command {
        let nodes = self.cluster.polled();
        let is_drain = command.is_drain();
        let mut sites = vacant_sites(hosts, &nodes);
        if !(is_drain || matches!(command, FailoverCommand::Delete { .. })) {
            sites.clear();
        }
        if let Some(expected) = expected {
            return Command::FailoverIf {
                command,
                sites,
                expected,
            };
        }
        let waiting = match is_drain {
            true => self.waiting_targets(hosts).await,
            false => Vec::new(),
        };
        if sites.is_empty() && waiting.is_empty() {
            return Command::Failover(command);
        }
        Command::FailoverWithout {
            command,
            sites,
            waiting,
        }
    }

    /// The targets with the verdict "down" that a majority of their observers finds up again.
    async fn waiting_targets(&self, hosts: &Projection) -> Vec<Target> {
        let down = hosts
            .targets()
            .into_iter()
            .filter(|(_, state)| !state.is_up());
        let mut down = Vec::from_iter(down.map(|(target, _)| target));
        if !down.is_empty() {
            let nodes = self.cluster.status(false).await.nodes;
            down.retain(|target| recovery_wait(&nodes, target).is_some());
        }
        down
    }

    /// Rejects an autonomous list, or one that shares an address, for a site that no node has. Earlier versions took other
    /// lists before the nodes had the site, so those only get a warning.
    async fn check_site(&self, set: &SetFailover, hosts: &Projection) -> Result<(), Status> {
        let listed = set.pools().iter().flatten();
        let mut listed = listed.filter_map(|it| hosts.host(hosts.owner(*it, set.name())?));
        let is_shared =
            listed.any(|host| host.failover().is_some() && host.priority_in(set.site()).is_none());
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
            "no node has the site {site}: correct the name, or run `router-hosts config set site {site}` on its machines"
        );
        Err(grpc_status::refused(
            Code::FailedPrecondition,
            Reason::UnknownSite,
            message,
        ))
    }

    /// Rejects the end of a list whose answer depends on verdicts that a site has not delivered: it would keep the last
    /// known answer. A site that answers gets a moment for them.
    async fn check_delete(
        &self,
        call: &Call,
        name: &Hostname,
        only: Option<&Site>,
        seen: &Projection,
    ) -> Result<(), Status> {
        if probing_sites(seen, name, only).is_empty() {
            return Ok(());
        }
        let end = Instant::now() + VERDICT_TIME;
        let (site, cause, step) = loop {
            // This node may be behind, and an earlier attempt may have ended the lists.
            let view = self.hosts.view(&call.metadata, Consistency::Linearizable);
            let hosts = Arc::clone(&view.await?.projection);
            let sites = probing_sites(&hosts, name, only);
            let vacant = vacant_sites(&hosts, &self.cluster.polled());
            let sites = Vec::from_iter(sites.into_iter().filter(|it| !vacant.contains(it)));
            match self.observers.doubt(&hosts, name, sites).await {
                None => return Ok(()),
                Some((site, Doubt::Silent)) => {
                    break (site, "answers", "repair the link or start the nodes");
                }
                Some((site, Doubt::Pending)) if Instant::now() >= end => {
                    let cause = "has given the cluster its verdicts yet";
                    break (site, cause, "run this command again in a few seconds");
                }
                Some(_) => sleep(VERDICT_TIME / 15).await,
            }
        };
        let message = format!(
            "no node in {site} {cause}, so the address that {name} would keep there is unknown: {step}, or first choose \
             the address with `router-hosts failover set {name} --site {site} --to ADDRESS`"
        );
        Err(grpc_status::refused(
            Code::FailedPrecondition,
            Reason::SiteSilent,
            message,
        ))
    }

    /// Rejects a return that would leave the name where it is, or would pass over an address that only waits for its verdict.
    /// The leader's decision cannot do that: the waits are no part of the replicated state. `only` is the site of the
    /// one list that returns.
    async fn check_return(
        &self,
        call: &Call,
        name: &Hostname,
        only: Option<&Option<Site>>,
        seen: &Projection,
    ) -> Result<(), Status> {
        let lists = |hosts: &Projection| {
            let sites = hosts.sites_of(name).into_iter();
            let sites = sites.filter(|site| only.is_none_or(|only| only == site));
            Vec::from_iter(sites.map(|site| hosts.select(name, site.as_ref())))
        };
        if lists(seen)
            .iter()
            .all(|it| it.down_before_return().next().is_none())
        {
            return Ok(());
        }
        // This node may be behind. Without a majority, the write has the right error, also for a retry.
        let Ok(view) = self
            .hosts
            .view(&call.metadata, Consistency::Linearizable)
            .await
        else {
            return Ok(());
        };
        let request = metadata::request_id(&call.metadata, &*self.hosts.clock)?;
        if view.projection.answered(&call.by, &request).is_some() {
            return Ok(());
        }
        let (lists, nodes) = (
            lists(&view.projection),
            self.cluster.status(false).await.nodes,
        );
        let down = lists.iter().flat_map(Selection::down_before_return);
        let down = Vec::from_iter(down.filter_map(Candidate::target));
        let waits = down
            .iter()
            .filter_map(|it| Some((recovery_wait(&nodes, it)?, it.address)));
        let cause = match (waits.min(), down.first()) {
            (Some((seconds, address)), _) => {
                format!(
                    "{address} is up again, but counts as down for another {seconds} s: run this command again then"
                )
            }
            (None, Some(first)) if lists.iter().all(|it| it.why != Why::Stayed) => {
                format!(
                    "{} is down: start its service, and run this command again when it is up",
                    first.address
                )
            }
            (None, _) => return Ok(()),
        };
        let message = format!("{name} cannot return yet, because {cause}");
        Err(grpc_status::refused(
            Code::FailedPrecondition,
            Reason::StillDown,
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
                    && !set.mode().needs_no_quorum()
                    && self.handles.members.voters().len() == 2,
                WarningCode::NoThirdVote,
                "the cluster has two voters, so no name moves while one of them is down: add a tiebreaker (`router-hosts cluster vote add`) or a witness, \
                 or use `--autonomous`",
            ),
            (
                probe.as_deref() == Some("tcp:3306"),
                WarningCode::BlockingServer,
                "MariaDB and MySQL block a machine after 100 such probes in a row: set skip_name_resolve there, or use an \
                 HTTP check",
            ),
        ];
        let due = all.into_iter().filter(|(is_due, ..)| *is_due);
        due.map(|(_, reason, message)| warning(reason, message))
            .collect()
    }
}

/// Names the silent members, and the sites of the `shown` names in which no member answers. A site that is cut off goes on
/// answering its devices.
fn unconfirmed(shown: &ShowFailoverResponse) -> Option<Warning> {
    let mut sites = sort::set(shown.names.iter().map(|name| name.site.as_str()));
    sites.retain(|site| !site.is_empty() && shown.observers.iter().all(|it| it.site != *site));
    let silent = shown.observers.iter().filter(|it| !it.problem.is_empty());
    let silent = Vec::from_iter(silent.map(|it| it.name.as_str())).join(", ");
    let place = match Vec::from_iter(sites).join(", ") {
        sites if sites.is_empty() => "there".to_owned(),
        sites => format!("in {sites}"),
    };
    let message = format!(
        "no answer from {silent}, so this change is not confirmed {place}, and devices can still get the earlier \
         addresses: repair the link, or start the nodes"
    );
    (!silent.is_empty()).then(|| warning(WarningCode::NotConfirmed, message))
}

/// The aliases of the name that `command` sets.
fn aliases_of(command: &FailoverCommand, hosts: &Projection) -> BTreeSet<Hostname> {
    let FailoverCommand::Set(set) = command else {
        return BTreeSet::new();
    };
    let named = hosts.named(set.name()).into_iter();
    named
        .flat_map(|host| host.aliases.iter().cloned())
        .collect()
}

/// A warning for each of the earlier `aliases` of `name` that has become a host of its own.
fn staying_aliases(
    name: &Hostname,
    aliases: &BTreeSet<Hostname>,
    hosts: &Projection,
) -> Vec<Warning> {
    let own_hosts = aliases.iter().filter_map(|alias| {
        let named = hosts.named(alias);
        let is_left = named.iter().all(|host| host.hostname != *name);
        Some((alias, &named.into_iter().next().filter(|_| is_left)?.data))
    });
    let messages = own_hosts.map(|(alias, address)| {
        format!(
            "{alias} may name the machine, so it stays at {address} and does not follow {name}: to let it follow, give it \
             the same lists with `router-hosts failover set {alias}`"
        )
    });
    messages
        .map(|message| warning(WarningCode::AliasStays, message))
        .collect()
}

fn is_intended(command: &FailoverCommand, consequence: &Consequence) -> bool {
    matches!(command, FailoverCommand::Set(set) if consequence.is_loss_of(set))
}

/// The sites whose own probes choose among several addresses of `name`; with `only`, no other than that one.
fn probing_sites(hosts: &Projection, name: &Hostname, only: Option<&Site>) -> Vec<Site> {
    let chooses = |site: &Site| {
        let mut all = hosts.select(name, Some(site)).candidates;
        all.retain(|it| it.standing != Standing::OtherSite);
        let mut targets = all.iter().filter_map(Candidate::target);
        all.len() > 1 && targets.any(|it| it.site.as_ref() == Some(site))
    };
    let sites = hosts.sites_of(name).into_iter().flatten();
    Vec::from_iter(sites.filter(|it| only.is_none_or(|only| only == it) && chooses(it)))
}

/// The hostnames that a command is about.
fn names_of<'a>(command: &'a FailoverCommand, hosts: &'a Projection) -> Vec<&'a Hostname> {
    match command {
        FailoverCommand::Set(set) => vec![set.name()],
        FailoverCommand::Delete { name, .. }
        | FailoverCommand::Return { name }
        | FailoverCommand::ReturnList { name, .. }
        | FailoverCommand::DrainName { name, .. }
        | FailoverCommand::ResumeName { name, .. } => vec![name],
        FailoverCommand::Drain { .. }
        | FailoverCommand::Resume { .. }
        | FailoverCommand::DrainAll { .. }
        | FailoverCommand::ResumeAll { .. } => {
            let members = hosts.members_on(&command.machines(), None).into_iter();
            let mut names = Vec::from_iter(members.map(|host| &host.hostname));
            names.dedup();
            names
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
    let addresses = sort::set(addresses.map(|address| address.to_string()));
    let names = sort::set(completed.iter().map(|host| &host.hostname));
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
