//! Runs the thread of the DNS port, opens its addresses, and holds what its tasks share.

use super::notify::Position;
use super::own_resolver::OwnResolver;
use super::relay::Relays;
use super::transferred::Transferred;
use super::{Bridges, Signed, hosts_path, local_resolver, notify, own_unbound, sockets, tcp, udp};
use cluster::tasks::PartResult;
use dns::relay::RelayTargets;
use dns::samples::Hosts;
use dns::{Asker, Index, Transport, View};
use dnsmasq::Switch;
use futures::future::{join, join5};
use hosts::failover::{Own, Site};
use hosts::{Address, ResolverEntries};
use leases::Names;
use monitoring::http::DnsCounts;
use monitoring::resolver::ResolverState;
use monitoring::secondaries::{Secondaries, Secondary};
use node_config::config::{AllowedNetworks, Config, DnsConfig};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use proto::cluster::DnsPort;
use proto::concurrent::join_all;
use publish::limits::SETTINGS_WAIT;
use publish::resolver_settings::{ResolverSettings, short_names};
use publish::root;
use raft_store::Applied;
use raft_store::blocking::{drop_on_thread, run_on_thread};
use raft_store::disk::Work;
use std::convert::Infallible;
use std::future::pending;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

/// The DNS port of a node.
pub struct Port {
    pub(super) config: DnsConfig,
    pub(super) counts: Arc<DnsCounts>,
    pub(super) signed: Signed,
    pub(super) relays: Relays,
    /// The address of the resolver on this machine.
    resolver: Option<SocketAddr>,
    /// The places of the transfers that run at once.
    pub(super) transfers: Semaphore,
    pub(super) transferred: Mutex<Transferred>,
    pub(super) connections: Mutex<tcp::Connections>,
    pub(super) secondaries: Mutex<Secondaries>,
    /// The secondaries that are ahead of the cluster, each with the serial that it gets meanwhile.
    pub(super) interim_serials: Mutex<Vec<(SocketAddr, u32)>>,
    /// The secondary that listens at a LAN address of this machine, and may ask the port from loopback.
    pub(super) lan_secondary: Option<SocketAddr>,
    /// The secondary that gets zones without its own entries.
    pub(super) own_unbound: Option<SocketAddr>,
    /// The routers of this site that are secondaries.
    routers: Mutex<Vec<SocketAddr>>,
    allowed: AllowedNetworks,
    /// The networks of containers, and until when that list is used.
    bridges: Mutex<(Bridges, Instant)>,
    id: u64,
    site: Option<Site>,
    applied: watch::Receiver<Arc<Applied>>,
    status: watch::Sender<Option<DnsPort>>,
    /// The state of each address of `config.listen`, and then of that for containers: where it is open, or why not.
    /// `None` before the first attempt.
    addresses: watch::Sender<Vec<Option<Result<SocketAddr, String>>>>,
    dnsmasq: Dnsmasq,
    newest: Mutex<Newest>,
    pub(super) own_resolver: Mutex<OwnResolver>,
    /// Notified when a change has left the index incomplete.
    index_due: Notify,
    /// When the next refusal may be logged.
    quiet_until: Mutex<Instant>,
}

/// The channels between the port and the parts for the dnsmasq of this machine.
pub struct Dnsmasq {
    /// Whether the address in the servers file is open.
    pub is_port_open: watch::Sender<bool>,
    /// The settings of the resolver on this machine.
    pub settings: watch::Receiver<Option<Arc<ResolverSettings>>>,
}

/// The view of the last state that was asked for, with its index.
struct Newest {
    index: Index,
    /// Dropped after the index, so that a large state is freed on another thread.
    applied: Arc<Applied>,
    inputs: Inputs,
}

/// What the answers of the port are made of.
pub struct Inputs {
    /// The newest applied projection.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// The own verdicts of this node.
    pub own: watch::Receiver<Own>,
    /// The names of leases and containers.
    pub leases: watch::Receiver<Arc<Names>>,
    /// The settings of the resolver on this machine.
    pub settings: watch::Receiver<Option<Arc<ResolverSettings>>>,
    /// What that resolver has by itself.
    pub entries: watch::Receiver<ResolverEntries>,
}

/// Where the port reports.
pub struct Reports {
    /// Receives the state for the status.
    pub status: watch::Sender<Option<DnsPort>>,
    /// Receives the state of the resolver.
    pub resolver: Option<watch::Sender<ResolverState>>,
    /// The counters for the metrics.
    pub counts: Arc<DnsCounts>,
}

/// The transfers that run at once. Each keeps one revision in memory.
const TRANSFERS_MAX: usize = 2;

/// The steps with which the index is filled while queries wait: about 0.3 ms.
const FILL_STEPS: usize = 256;

/// The pause after these steps. Without it, a busy machine would often interrupt the thread while that holds the index.
const FILL_PAUSE: Duration = Duration::from_millis(1);

/// Time between two attempts to open an address.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// How long the list of bridges is used. `docker compose up` makes a new bridge.
const BRIDGES_TIME: Duration = Duration::from_secs(1);

/// The least time between two log lines about refused requests.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

impl Port {
    /// A port that is not open yet. It reports its settings in the status at once.
    pub fn new(
        node: &Config,
        config: DnsConfig,
        mut inputs: Inputs,
        Reports {
            status,
            resolver,
            counts,
        }: Reports,
        signed: Signed,
        dnsmasq: Dnsmasq,
    ) -> Self {
        let permitted = config.permitted.iter().flatten();
        status.send_replace(Some(DnsPort {
            zones: config.zones.iter().map(ToString::to_string).collect(),
            addresses: config.listen.iter().map(ToString::to_string).collect(),
            listening: Vec::new(),
            problem:
                "the DNS port is not open: this node has not received the state of its cluster yet"
                    .into(),
            is_waiting: true,
            has_servers_file: config.servers_file.is_some(),
            has_rebind_protection: config.permitted.is_some(),
            permitted_domains: permitted.map(ToString::to_string).collect(),
            secondary_problems: Vec::new(),
            is_only_way: hosts_path(node) == Hosts::Zones,
            relays: false,
        }));
        let applied = Arc::<Applied>::default();
        let followed = inputs.applied.clone();
        inputs.applied.mark_changed();
        inputs.leases.mark_changed();
        let view = Arc::new(View::new(&applied.projection, None, config.zones.clone()));
        Self {
            counts,
            signed,
            relays: Relays::default(),
            resolver: local_resolver(node),
            transfers: Semaphore::new(TRANSFERS_MAX),
            transferred: Mutex::default(),
            connections: Mutex::default(),
            secondaries: Mutex::new(Secondaries {
                all: notify::secondaries(&config).collect(),
                resolver,
                are_the_resolver: node.resolver.is_none(),
                dns_port: status.clone(),
            }),
            interim_serials: Mutex::default(),
            lan_secondary: notify::lan_secondary(node, &config),
            own_unbound: own_unbound::address(node, &config),
            routers: Mutex::default(),
            allowed: node.checks.clone(),
            bridges: Mutex::new((Bridges::default(), Instant::now())),
            id: node.id,
            site: node.site.clone(),
            applied: followed,
            status,
            addresses: watch::Sender::new(vec![None; config.listen.len() + 1]),
            dnsmasq,
            own_resolver: Mutex::new(OwnResolver::new(inputs.entries.clone())),
            newest: Mutex::new(Newest {
                index: Index::new(view),
                applied,
                inputs,
            }),
            index_due: Notify::new(),
            quiet_until: Mutex::new(Instant::now()),
            config,
        }
    }

    /// Answers requests until `stop`.
    ///
    /// # Errors
    /// The thread or its runtime cannot be started, or the thread has panicked.
    pub async fn run(self, stop: CancellationToken) -> PartResult {
        let stop = stop.child_token();
        // The threads also end if this task is aborted.
        let _guard = stop.clone().drop_guard();
        let serve = move || {
            let runtime = runtime::Builder::new_current_thread()
                .enable_all()
                .build()?;
            runtime.block_on(stop.run_until_cancelled(Arc::new(self).serve()));
            io::Result::Ok(())
        };
        Ok(run_on_thread(Work::Threads, "dns", serve).await??)
    }

    /// The view of the newest state that this node has applied, with its own verdicts and its newest leases.
    pub(super) fn view(&self) -> Arc<View> {
        Arc::clone(self.index().view())
    }

    /// The view that `source` gets in place of the `usual` one, if any. A transfer has only committed rows, because all
    /// nodes serve it under one serial.
    pub(super) fn special_view(
        &self,
        usual: &Arc<View>,
        source: SocketAddr,
        asker: Asker,
    ) -> Option<Arc<View>> {
        if asker.is_loopback && !asker.may_transfer && asker.verified.is_none() {
            return self.own_resolver.lock().view(usual);
        }
        let of_unbound = || {
            let is_unbound = self.may_be_own_unbound(source, asker);
            is_unbound.then(|| usual.visible().revision_serial())
        };
        let serial = self.interim_serial(source).or_else(of_unbound)?;
        Some(Arc::new(View::clone(usual).with_serial(serial)))
    }

    /// The index of [`Port::view`]. All other answers wait while it is held.
    pub(super) fn index(&self) -> MappedMutexGuard<'_, Index> {
        let mut newest = self.newest.lock();
        let is_outdated = matches!(newest.inputs.own.has_changed(), Ok(true))
            || matches!(newest.inputs.settings.has_changed(), Ok(true));
        if is_outdated || matches!(newest.inputs.applied.has_changed(), Ok(true)) {
            let own = newest.inputs.own.borrow_and_update().clone();
            let applied = Arc::clone(&newest.inputs.applied.borrow_and_update());
            if is_outdated || !Arc::ptr_eq(&applied.projection, &newest.applied.projection) {
                let zones = self.config.zones.clone();
                let view = View::new(&applied.projection.served(&own), self.site.as_ref(), zones);
                let leases = Arc::clone(&newest.inputs.leases.borrow());
                let found = newest.inputs.settings.borrow_and_update().clone();
                let view = view
                    .with_leases(leases)
                    .with_short_names(short_names(found.as_deref()))
                    .with_cache(found.as_ref().map(|it| &it.settings));
                self.set_view(&mut newest.index, view);
            }
            newest.applied = applied;
        }
        if matches!(newest.inputs.leases.has_changed(), Ok(true)) {
            let leases = Arc::clone(&newest.inputs.leases.borrow_and_update());
            let view = View::clone(newest.index.view()).with_leases(leases);
            self.set_view(&mut newest.index, view);
        }
        MutexGuard::map(newest, |newest| &mut newest.index)
    }

    fn set_view(&self, index: &mut Index, view: View) {
        if let Some(old) = index.follow(Arc::new(view)) {
            drop_on_thread(Work::Threads, old);
        }
        if !index.fill(FILL_STEPS) {
            self.index_due.notify_one();
        }
    }

    /// Completes the index after a large change, in turns with the queries. Never returns.
    async fn fill_index(&self) {
        loop {
            self.index_due.notified().await;
            while !self.newest.lock().index.fill(FILL_STEPS) {
                sleep(FILL_PAUSE).await;
            }
        }
    }

    /// What `source` may do without a signature.
    pub(super) fn asker(&self, source: SocketAddr, transport: Transport) -> Asker {
        let address = Address::new(source.ip());
        let is_source = |secondary: &SocketAddr| self.is_from(*secondary, address);
        let may_transfer =
            self.config.transfer.iter().any(is_source) || self.routers.lock().iter().any(is_source);
        let mut allowed = self.config.allow.iter();
        let is_container = self.is_container(address.ip());
        Asker {
            transport,
            is_allowed: may_transfer
                || (is_container && self.config.containers.is_some())
                || allowed.any(|network| network.contains(address)),
            is_loopback: is_container || address.ip().is_loopback(),
            may_transfer,
            verified: None,
        }
    }

    /// Whether `ip` is that of a container of this machine. The machine itself has the address for containers as its source.
    pub(super) fn is_container(&self, ip: IpAddr) -> bool {
        if ip.is_loopback() {
            return false;
        }
        let (mut bridges, now) = (self.bridges.lock(), Instant::now());
        if now >= bridges.1 {
            *bridges = (Bridges::list(), now + BRIDGES_TIME);
        }
        bridges.0.have(ip) || self.config.containers.is_some_and(|own| own.ip() == ip)
    }

    /// Whether other machines get no reply from the socket with this address.
    pub(super) fn is_only_for_containers(&self, socket: io::Result<SocketAddr>) -> bool {
        self.config
            .only_for_containers()
            .is_some_and(|own| socket.is_err() || socket.is_ok_and(|it| it == own))
    }

    /// Where the queries of `asker` can be relayed; `None` unless it can be a dnsmasq with the servers file.
    pub(super) fn relay_targets(&self, asker: Asker) -> Option<RelayTargets> {
        if !asker.is_loopback {
            return None;
        }
        let (_, port) = self.config.servers_file.as_ref()?;
        Some(RelayTargets {
            upstreams: Arc::clone(&self.dnsmasq.settings.borrow().as_ref()?.upstreams),
            port: *port,
            resolver: self.resolver,
        })
    }

    /// Whether a refused request may be logged now.
    pub(super) fn may_log(&self) -> bool {
        let (mut quiet_until, now) = (self.quiet_until.lock(), Instant::now());
        let may = now >= *quiet_until;
        if may {
            *quiet_until = now + LOG_INTERVAL;
        }
        may
    }

    /// Never returns.
    async fn serve(self: Arc<Self>) {
        // A node that is joining would deny names that exist, and give a secondary an empty zone.
        let is_member = |applied: &Arc<Applied>| applied.membership.get_node(&self.id).is_some();
        if self.applied.clone().wait_for(is_member).await.is_err() {
            return pending().await;
        }
        // Queries may be waiting, and the settings decide their answers.
        if self.config.servers_file.is_some() {
            let _unread = timeout(SETTINGS_WAIT, self.dnsmasq.settings.clone().changed()).await;
        }
        let listen = self
            .config
            .listen
            .iter()
            .copied()
            .chain(self.config.only_for_containers());
        let addresses = listen
            .enumerate()
            .map(|(index, address)| self.listen(index, address));
        let serial = watch::Sender::new(self.position());
        let secondaries = async {
            self.until_open().await;
            let all = self.secondaries.lock().all.clone().into_iter();
            join_all(all.map(|one| self.follow_secondary(one, serial.subscribe()))).await;
        };
        join5(
            join_all(addresses),
            secondaries,
            self.follow_routers(&serial),
            join(self.follow(&serial), self.fill_index()),
            self.report_settings(),
        )
        .await;
    }

    /// A secondary asks for the zone as soon as it is notified.
    async fn until_open(&self) {
        let mut addresses = self.addresses.subscribe();
        let is_open = |one: &Option<Result<_, _>>| matches!(one, Some(Ok(_)));
        drop(addresses.wait_for(|all| all.iter().any(is_open)).await);
    }

    /// Treats the routers that are secondaries as entries of `transfer`, while they have a row. Those of another site
    /// would get wrong answers here. Their own check reports their faults.
    async fn follow_routers(&self, serial: &watch::Sender<Position>) {
        let routers = |applied: &Applied| {
            let rows = applied.projection.routers().into_iter();
            let rows = rows.filter(|it| it.kind.is_secondary() && it.site == self.site);
            let mut all = Vec::from_iter(rows.map(|it| it.address));
            all.retain(|it| self.allowed.contains(Address::new(it.ip())));
            all.retain(|it| !self.config.transfer.contains(it));
            all
        };
        let mut applied = self.applied.clone();
        loop {
            let all = routers(&applied.borrow());
            self.routers.lock().clone_from(&all);
            let follow = async {
                self.until_open().await;
                let each = all.iter().map(|&it| Secondary::new(it, false));
                join_all(each.map(|it| self.follow_secondary(it, serial.subscribe()))).await;
                pending().await
            };
            tokio::select! {
                biased;
                changed = applied.wait_for(|now| routers(now) != all) => if changed.is_err() {
                    return;
                },
                () = follow => {}
            }
        }
    }

    pub(super) fn position(&self) -> Position {
        Position::of(self.view().visible())
    }

    /// Reports each new serial and revision, at most every 100 ms. This also frees the state that an idle port has answered from.
    async fn follow(&self, serial: &watch::Sender<Position>) {
        let mut applied = self.applied.clone();
        let mut own = self.newest.lock().inputs.own.clone();
        loop {
            tokio::select! {
                Ok(()) = applied.changed() => {}
                Ok(()) = own.changed() => {}
                else => return,
            }
            self.transferred.lock().forget_distant(&self.view());
            let newest = self.position();
            serial.send_if_modified(|last| std::mem::replace(last, newest) != newest);
            sleep(notify::INTERVAL).await;
        }
    }

    /// Keeps the relay and the rebind protection in the status equal to the settings of dnsmasq. Without these,
    /// `dns.permitted` counts.
    async fn report_settings(&self) {
        let mut settings = self.dnsmasq.settings.clone();
        while settings.changed().await.is_ok() {
            let found = settings.borrow().clone();
            let port = self.config.servers_file.as_ref().map(|(_, port)| *port);
            let relays = found
                .iter()
                .zip(port)
                .any(|(found, port)| found.upstreams.has_default(port));
            self.status.send_modify(|status| {
                if let Some(status) = status {
                    status.relays = relays;
                }
            });
            let Some(found) = found.filter(|found| found.problem.is_none()) else {
                continue;
            };
            let domains = found.settings.rebind_domains().map(|it| it.to_string());
            self.status.send_modify(|status| {
                if let Some(status) = status {
                    status.has_rebind_protection = found.settings.is_on(Switch::StopDnsRebind);
                    status.permitted_domains = domains.collect();
                }
            });
        }
    }

    /// Opens an address as soon as that is possible, and answers there. Never returns.
    async fn listen(self: &Arc<Self>, index: usize, address: SocketAddr) {
        loop {
            let Err(cause) = self.answer_at(index, address).await;
            let problem = format!("the DNS port {address} is not open: {cause}");
            // Logged once, not at every attempt.
            if self.report(index, Err(problem.clone())) {
                tracing::warn!("{problem}");
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn answer_at(
        self: &Arc<Self>,
        index: usize,
        address: SocketAddr,
    ) -> io::Result<Infallible> {
        let is_for_dnsmasq = self.config.socket_for_dnsmasq() == Some(address);
        let keeper = if is_for_dnsmasq {
            root::service()
        } else {
            None
        };
        let open = sockets::open(address, keeper)?;
        let address = open.udp.local_addr()?;
        let listener = TcpListener::from_std(open.tcp.try_clone()?)?;
        let _udp = udp::Thread::start(self, open.udp.try_clone()?, keeper.is_some())?;

        tracing::info!(%address, "the DNS port is open");
        if is_for_dnsmasq {
            self.dnsmasq.is_port_open.send_replace(true);
        }
        self.report(index, Ok(address));
        tokio::select! {
            never = sockets::keep(&open, keeper) => Ok(never),
            never = tcp::serve(self, listener) => Ok(never),
        }
    }

    /// Puts the state of an address into the status, and returns whether it is new.
    fn report(&self, index: usize, state: Result<SocketAddr, String>) -> bool {
        let is_new = self.addresses.send_if_modified(|all| {
            let before = all
                .get_mut(index)
                .and_then(|one| one.replace(state.clone()));
            before != Some(state)
        });
        let all = self.addresses.borrow().clone();
        // Other machines choose among these.
        let open = all
            .iter()
            .take(self.config.listen.len())
            .flatten()
            .flatten();
        let problems = all.iter().flatten().filter_map(|one| one.clone().err());
        self.status.send_modify(|status| {
            if let Some(status) = status {
                status.listening = open.map(ToString::to_string).collect();
                status.is_waiting = false;
                status.problem = problems.collect::<Vec<_>>().join("; ");
            }
        });
        is_new
    }
}
