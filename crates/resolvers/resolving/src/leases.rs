//! The names of DHCP devices. They are only in memory, and need no leader and no quorum (ADR 40).
//!
//! The rules are in the crate `leases`, whose [`Table`] has the lists of all nodes. Here, `watch` reads the lease files
//! into it and `containers` the labels, `network` finds the addresses that count, `exchange` shares lists with the other
//! members, and `outputs` derives the second file, the names of the DNS port and the status. All of them run in one task.
//! `router` adds the list of a router that has a copy of the hosts, and `ipv6` the IPv6 addresses of the devices.

mod containers;
mod dnsmasq_facts;
mod exchange;
mod ipv6;
mod network;
mod outputs;
mod router;
mod watch;
pub mod wire;

pub use containers::container_claims;
pub use exchange::ShareError;

pub(crate) use network::routes;
pub use outputs::{Outputs, Shown};
pub(crate) use router::RouterLeases;

use cluster::members::Members;
use cluster::network::Network;
use cluster::tasks::PartResult;
use hosts::sort;
use identity::clock::Clock;
use leases::{Now, ROUTER_IDS, Settings, Table};
use node_config::Environment;
use node_config::config::{Config, LeasesConfig};
use publish::{Files, Work};
use raft_store::Applied;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use tokio::sync::watch::{Receiver, Sender};
use tokio::sync::{Mutex, Notify, OwnedMutexGuard};
use tokio::time::Instant;
use watch::Found;

/// The leases that a node with the table `[leases]` knows.
#[derive(Debug)]
pub struct Leases {
    config: LeasesConfig,
    /// The lease files, in the order of their indexes in the table.
    paths: Vec<PathBuf>,
    /// The address of this node for the others, `host:port`.
    address: String,
    members: Members,
    applied: Receiver<Arc<Applied>>,
    clock: Arc<dyn Clock>,
    files: Arc<dyn Files>,
    network: Arc<dyn Network>,
    kernel_files: Option<PathBuf>,
    work: Work,
    started: Instant,
    /// Locked on a thread while the names are derived.
    state: Arc<Mutex<State>>,
    /// Notified after a change of `state`.
    changed: Notify,
    /// The names of the other members, by id.
    others: Sender<BTreeMap<u64, String>>,
    /// Sent when the other members need the list of this node.
    share: Sender<()>,
    /// The members that take no part, because of their version or their configuration.
    skipped: Sender<BTreeSet<u64>>,
    shown: Sender<Shown>,
}

#[derive(Debug)]
struct State {
    table: Table,
    /// The last result for each lease file, by its index.
    found: BTreeMap<usize, Found>,
    /// Why the names of containers are not current.
    container_problem: Option<String>,
    /// The IP address of this node, if it is known.
    ip: Option<IpAddr>,
    /// Whether the table has its networks. Before that, it would share every lease as outside of them.
    has_networks: bool,
    /// Whether a member has answered since the start.
    has_answer: bool,
    /// Whether the kernel has shown that no program is at the port of DHCP.
    is_port_closed: bool,
    /// The routers whose lists this node sends with its own, as long as it looks after them.
    routers: Vec<Weak<str>>,
}

impl Leases {
    /// The leases of a node with `config`, of which `own` is a part. Nothing is read before [`Self::run`].
    pub fn new(
        own: LeasesConfig,
        config: &Config,
        environment: &Environment,
        members: Members,
        applied: Receiver<Arc<Applied>>,
    ) -> Self {
        let root = environment.kernel_files.as_ref();
        let on_openwrt = root.is_some_and(|root| root.join("etc/openwrt_release").exists());
        let table = Table::new(Settings {
            node: config.name.clone(),
            site: config.site.clone(),
            domain: own.domain.clone(),
            networks: own.networks.clone().unwrap_or_default(),
            share: own.share,
            on_openwrt,
        });
        let state = State {
            table,
            found: BTreeMap::new(),
            container_problem: None,
            ip: None,
            has_networks: false,
            has_answer: false,
            is_port_closed: false,
            routers: Vec::new(),
        };
        Self {
            paths: own.lease_files(on_openwrt),
            config: own,
            address: config.peer_address().to_owned(),
            members,
            applied,
            clock: Arc::clone(&environment.clock),
            files: Arc::clone(&environment.files),
            network: Arc::clone(&environment.network),
            kernel_files: environment.kernel_files.clone(),
            work: environment.store.work,
            started: Instant::now(),
            state: Arc::new(Mutex::new(state)),
            changed: Notify::new(),
            others: Sender::default(),
            share: Sender::default(),
            skipped: Sender::default(),
            shown: Sender::new(Shown::nothing(environment.clock.now())),
        }
    }

    /// The leases of all nodes, as the API shows them.
    pub fn shown(&self) -> Receiver<Shown> {
        self.shown.subscribe()
    }

    /// Keeps `outputs` current.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn run(self: Arc<Self>, outputs: Outputs) -> PartResult {
        self.find_networks().await?;
        tokio::try_join!(
            self.follow_networks(),
            self.follow_dhcp_port(),
            self.watch_files(outputs.settings.clone()),
            self.poll_containers(),
            self.exchange(),
            self.follow_ipv6(),
            outputs.run(&self),
        )
        .map(drop)
    }

    /// Locks the state, whose table then has the present members.
    async fn lock(&self) -> OwnedMutexGuard<State> {
        let mut state = Arc::clone(&self.state).lock_owned().await;
        let (mut names, routers) = self.nodes_and_routers();
        let all = names.clone().into_iter().chain(routers);
        state.table.set_members(all.collect());
        state.table.set_node_addresses(self.node_addresses());
        names.remove(&self.members.id);
        send_if_differs(&self.others, names);
        state
    }

    /// The names of the nodes by id, and of the routers that have leases. A router with the name of a node has none.
    fn nodes_and_routers(&self) -> (BTreeMap<u64, String>, BTreeMap<u64, String>) {
        let nodes = self.members.nodes().into_iter();
        let nodes = sort::map(nodes.map(|(id, node)| (id, node.name)));
        let applied = self.applied.borrow();
        let routers = applied.projection.routers().into_iter();
        let routers =
            routers.filter(|it| it.kind.is_copy() && !nodes.values().any(|name| *name == it.name));
        let routers = (ROUTER_IDS..)
            .zip(routers.map(|it| it.name.clone()))
            .collect();
        (nodes, routers)
    }

    /// The addresses of the nodes by id, without those that are names or IPv6 addresses.
    fn node_addresses(&self) -> BTreeMap<u64, Ipv4Addr> {
        let mut addresses = BTreeMap::new();
        for (id, node) in self.members.nodes() {
            if let Ok(address) = node.address.parse::<SocketAddrV4>() {
                addresses.insert(id, *address.ip());
            }
        }
        addresses
    }

    fn now(&self) -> Now {
        Now {
            monotonic: self.started.elapsed(),
            wall: self.clock.now(),
        }
    }
}

/// Wakes the receivers only for a new value.
fn send_if_differs<T: PartialEq>(sender: &Sender<T>, value: T) {
    sender.send_if_modified(|last| {
        let differs = *last != value;
        *last = value;
        differs
    });
}
