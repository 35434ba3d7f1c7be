//! Keeps the names of the machines of a virtual IP or a site in the cluster. Otherwise each resolver knows only its own machine.
//!
//! A machine has one host, with aliases. Its tag names the node whose address it has (ADR 75).

mod wanted;

use crate::User;
use crate::system::node_client::client_of_node;
use client::choices::Wait;
use client::client_files::ClientFiles;
use client::{Client, Request, RequestKey, View, atomic_file};
use hosts::{
    Address, Aliases, Home, Host, HostFields, HostPatch, HostRef, Hostname, RecordName, RequestId,
    Tag, Tags, sort,
};
use node_config::config::Config;
use proto::cluster::{NodeStatus, StatusResponse};
use reports::failure::{Failure, reasons};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};
use vip::Interfaces;

/// The changes that give the cluster the names of its machines.
#[derive(Default)]
pub(crate) struct MachineNames {
    additions: Vec<HostFields>,
    moves: Vec<(Host, Address)>,
    /// The hosts that get further names, with their new fields. The leader deletes automatic hosts that had these names.
    extensions: Vec<(Host, HostFields)>,
    /// The hosts of removed nodes whose addresses now belong to other nodes.
    deletions: Vec<Host>,
    /// The names that stand for another address than that of their machine, each with its node.
    taken: Vec<(Hostname, String)>,
}

impl MachineNames {
    /// Plans for the node with the id `own`, and for the other machines of `vip`.
    pub(crate) async fn plan(client: &mut Client, own: u64, vip: &str) -> Result<Self, Failure> {
        let shares_vip = |node: &NodeStatus| {
            node.id == own || node.vips.iter().any(|report| report.address == vip)
        };
        let status = status_with_names(client, &shares_vip).await?;
        Self::of_machines(client, own, &status, &machines_of(&status, &shares_vip)).await
    }

    async fn of_machines(
        client: &mut Client,
        own: u64,
        status: &StatusResponse,
        machines: &[&NodeStatus],
    ) -> Result<Self, Failure> {
        let tagged = tagged_hosts(client).await?;
        let mut plan = Self::moves(&tagged, &status.nodes);

        for node in machines {
            let Some(address) = address_of(node) else {
                continue;
            };
            let stored = tagged
                .iter()
                .filter(|host| host.enabled && is_of_node(host, node));
            let stored_names = stored.clone().flat_map(|host| {
                // An alias such as `dns` is the user's.
                host.names()
                    .filter(|name| name.first_label() == host.hostname.first_label())
            });
            let mut known = Vec::from_iter(stored_names.map(Hostname::to_string));
            if node.id == own {
                known.extend(wanted::in_system_hosts(&node.name)?);
            }
            let domains = wanted::domains(machines, &status.routers, address);
            let names = wanted::names(node, machines, known, &domains);
            let missing = plan.missing(client, node, address, names).await?;
            let automatic = stored.filter(|host| host.is_automatic()).collect();
            plan.unite(node, address, automatic, missing)?;
        }
        Ok(plan)
    }

    /// Moves the `tagged` hosts to the present addresses of their nodes.
    fn moves(tagged: &[Host], nodes: &[NodeStatus]) -> Self {
        let mut plan = Self::default();
        for host in tagged {
            let is_removed = nodes.iter().all(|node| !is_of_node(host, node));
            let is_reused = nodes.iter().any(|node| address_of(node) == host.address());
            if is_removed && is_reused && host.is_automatic() {
                plan.deletions.push(host.clone());
            }

            let node = nodes
                .iter()
                .find(|node| node.reachable && is_of_node(host, node));
            if let Some(address) = node.and_then(address_of)
                && host.address() != Some(address)
            {
                plan.moves.push((host.clone(), address));
            }
        }
        plan
    }

    /// The `names` that the cluster lacks. None if one stands for another address: `expand-hosts` could give that name a second address.
    async fn missing(
        &mut self,
        client: &mut Client,
        node: &NodeStatus,
        address: Address,
        names: Vec<Hostname>,
    ) -> Result<Vec<Hostname>, Failure> {
        let mut missing = Vec::new();
        for name in names {
            let holders = holders(client, &name).await?;
            if holders
                .iter()
                .any(|row| row.address() == Some(address) || is_of_node(row, node))
            {
                continue;
            }
            let lease = client.used_lease(&name).await;
            if !holders.is_empty()
                || lease.is_some_and(|lease| lease.ip_address != address.to_string())
            {
                self.taken.push((name, node.name.clone()));
                return Ok(Vec::new());
            }
            missing.push(name);
        }
        Ok(missing)
    }

    /// Plans one host with the `missing` names and those of the `automatic` hosts. Version 0.7 has made a host for each name.
    fn unite(
        &mut self,
        node: &NodeStatus,
        address: Address,
        mut automatic: Vec<&Host>,
        missing: Vec<Hostname>,
    ) -> Result<(), Failure> {
        if missing.is_empty() && automatic.len() <= 1 {
            return Ok(());
        }
        // The oldest full name comes first, so that it stays the reverse name.
        sort::by_key(&mut automatic, |host| host.id);
        let stored = automatic.iter().flat_map(|host| host.names()).cloned();
        let mut names = Vec::from_iter(stored.chain(missing));
        sort::by_key(&mut names, |name| !name.as_str().contains('.'));

        let hostname = names.remove(0);
        let united = HostFields {
            aliases: Aliases::new(names).map_err(Failure::usage)?,
            tags: Tags::new(Vec::from_iter(tag_of(node))).expect("one tag is not too many"),
            ..HostFields::new(address, hostname)
        };
        match automatic.first() {
            Some(&oldest) => self.extensions.push((oldest.clone(), united)),
            None => self.additions.push(united),
        }
        Ok(())
    }

    /// Whether it changes no host.
    pub(crate) const fn is_empty(&self) -> bool {
        self.additions.is_empty()
            && self.extensions.is_empty()
            && self.moves.is_empty()
            && self.deletions.is_empty()
    }

    /// Makes the changes, tells the user of each, and waits until they are published.
    pub(crate) async fn apply(&self, client: &mut Client, user: &impl User) -> Result<(), Failure> {
        let mut revision = None;
        for host in &self.deletions {
            let id = HostRef::Id(host.id);
            revision = client
                .delete_host(&id, Some(host.version), &new_key()?)
                .await?
                .revision;
            user.note(&format!(
                "Deleted the host {}: its node was removed, and another node has its address.",
                host.hostname
            ));
        }
        let mut moved_versions = BTreeMap::new();
        for (host, address) in &self.moves {
            let patch = HostPatch {
                address: Some(*address),
                ..HostPatch::default()
            };
            let id = HostRef::Id(host.id);
            let moved = client
                .update_host(&id, &patch, Some(host.version), &new_key()?)
                .await?;
            revision = moved.revision;
            moved_versions.insert(host.id, moved.value.host.version);
            user.note(&format!(
                "Moved the host {} to {address}, the new address of its machine.",
                host.hostname
            ));
        }
        for (host, united) in &self.extensions {
            let patch = HostPatch {
                hostname: Some(united.hostname.clone()),
                aliases: Some(united.aliases.clone()),
                ..HostPatch::default()
            };
            let version = moved_versions.get(&host.id).unwrap_or(&host.version);
            revision = client
                .update_host(&HostRef::Id(host.id), &patch, Some(*version), &new_key()?)
                .await?
                .revision;
            user.note(&format!(
                "The host {} now has the other names of its machine as aliases.",
                united.hostname
            ));
        }
        for host in &self.additions {
            revision = client.add_host(host, &new_key()?).await?.revision;
            user.note(&format!(
                "Added the host {} ({}), so that all resolvers know this machine.",
                host.hostname, host.data
            ));
        }
        for (name, node) in &self.taken {
            user.note(&format!("The names of the machine {node} were not added, because {name} already stands for another address. If that is a mistake, correct it and run this command again."));
        }

        if revision.is_some() {
            let request = Request::new(new_key()?, Wait::Published);
            client.finish(&request, revision).await?.waited?;
        }
        Ok(())
    }
}

/// Adds the hosts for the machines in the site of `config`, if it has several resolvers. A failure is a warning.
pub(crate) async fn share_in_site(config: &Config, user: &impl User) {
    let files = ClientFiles::new(atomic_file::directory(&config.path));
    let site = config.site.as_ref().map_or("", |site| site.as_str());
    let is_in_site = |node: &NodeStatus| node.site == site;
    let share = async {
        let mut client = client_of_node(&files, Some(CALL_TIME)).await?;
        let status = status_with_names(&mut client, &is_in_site).await?;
        let machines = machines_of(&status, &is_in_site);
        if machines.len() < 2 {
            return Ok(());
        }
        let names = MachineNames::of_machines(&mut client, config.id, &status, &machines).await?;
        names.apply(&mut client, user).await
    };
    if let Err(Failure { message, .. }) = Box::pin(share).await {
        user.warn(&format!(
            "some resolvers may lack the names of the machines: {message}; see `router-hosts doctor`"
        ));
    }
}

/// Gives the machines' hosts the addresses of their nodes, after the node of `config` has moved or replaced another one.
pub(crate) async fn update_addresses(config: &Config, user: &impl User) {
    let files = ClientFiles::new(atomic_file::directory(&config.path));
    let update = async {
        let mut client = client_of_node(&files, Some(CALL_TIME)).await?;
        let tagged = tagged_hosts(&mut client).await?;
        if tagged.is_empty() {
            return Ok(());
        }
        let mut nodes = client.status_without_hashes().await?.answer.nodes;
        // The answering node may not know the new address yet.
        for node in nodes.iter_mut().filter(|node| node.name == config.name) {
            config.peer_address().clone_into(&mut node.address);
            node.reachable = true;
        }
        let moves = MachineNames::moves(&tagged, &nodes);
        if let Err(Failure { message, .. }) = moves.apply(&mut client, user).await {
            user.warn(&format!("the names of the machines may still have old addresses: {message}; see `router-hosts status`"));
        }
        Ok::<(), Failure>(())
    };
    // Without quorum it is unknown whether any host needs a move. The status reports one that does.
    if let Err(failure) = Box::pin(update).await {
        tracing::info!(
            error = failure.message,
            "cannot look for the hosts of the machines"
        );
    }
}

/// Waits for nodes that have just started, as after `dns connect`. The status warns of the names of a slower one.
async fn status_with_names(
    client: &mut Client,
    is_wanted: &Selection<'_>,
) -> Result<StatusResponse, Failure> {
    let deadline = Instant::now() + READING_TIME;
    loop {
        let status = client.status_without_hashes().await?.answer;
        let is_reading = machines_of(&status, is_wanted)
            .iter()
            .flat_map(|node| &node.resolver)
            .any(|check| check.has_unread_names);
        if !is_reading || Instant::now() >= deadline {
            return Ok(status);
        }
        tokio::time::sleep(READING_PAUSE).await;
    }
}

/// Selects the machines whose resolvers should know each other's names.
type Selection<'a> = dyn Fn(&NodeStatus) -> bool + Sync + 'a;

/// The wanted nodes that answer, and have a connected resolver.
fn machines_of<'a>(status: &'a StatusResponse, is_wanted: &Selection<'_>) -> Vec<&'a NodeStatus> {
    status
        .nodes
        .iter()
        .filter(|node| node.reachable && node.resolver.is_some() && is_wanted(node))
        .collect()
}

async fn tagged_hosts(client: &mut Client) -> Result<Vec<Host>, Failure> {
    let mut hosts = client
        .search_hosts(Home::SEARCH_FOR_MACHINES, View::default())
        .await?
        .value;
    hosts.retain(|host| host.moves_with_node());
    Ok(hosts)
}

/// The hosts and CNAME records with this name, also disabled ones.
async fn holders(client: &mut Client, hostname: &Hostname) -> Result<Vec<Host>, Failure> {
    let mut rows = client.hosts_named(hostname, View::default()).await?.value;
    let name = RecordName {
        hostname: hostname.clone(),
        wildcard: false,
    };
    rows.extend(
        client
            .list_records(Some(&name), None, View::default())
            .await?
            .value,
    );
    rows.retain(|row| {
        row.record_sets()
            .any(|set| set.name == name && set.kind.is_none())
    });
    Ok(rows)
}

/// `None` if the node's address is a name, or may be of no use to devices, like a forwarded one.
fn address_of(node: &NodeStatus) -> Option<Address> {
    let ip = node.address.parse::<SocketAddr>().ok()?.ip();
    let is_answered = node
        .resolver
        .as_ref()
        .is_some_and(|check| !check.machine_names.is_empty());
    (is_answered || is_in_lan(ip)).then(|| Address::new(ip))
}

/// Whether `ip` is in a network of this machine.
fn is_in_lan(ip: IpAddr) -> bool {
    let IpAddr::V4(ip) = ip else {
        return false;
    };
    let interfaces = Interfaces::list();
    !ip.is_loopback() && (interfaces.have(ip.into()) || interfaces.lan_of(ip).is_some())
}

fn is_of_node(host: &Host, node: &NodeStatus) -> bool {
    tag_of(node).is_some_and(|tag| host.tags.as_slice().contains(&tag))
}

/// `None` if the node's name does not fit into a tag.
fn tag_of(node: &NodeStatus) -> Option<Tag> {
    Tag::of_machine(&node.name)
}

fn new_key() -> Result<RequestKey, Failure> {
    let bits = getrandom::u64().map_err(|cause| {
        Failure::of(
            reasons::RUNTIME,
            format!("cannot generate a request id: {cause}"),
        )
    })?;
    let id = RequestId::parse(&format!("machine-name-{bits:016x}")).map_err(Failure::usage)?;
    Ok(RequestKey::new(id, None))
}

const CALL_TIME: Duration = Duration::from_secs(5);

/// A node reads the files of its resolver 2 s after its start.
const READING_TIME: Duration = Duration::from_secs(8);
const READING_PAUSE: Duration = Duration::from_millis(200);
