//! The leases of a router that this node looks after.
//!
//! The router has a [`Table`] of its own here, which exchanges lists with that of the node as another member would. So its
//! list follows the rules of a node's, also when another node takes over, and its names are those of a node in its place.

use super::dnsmasq_facts::{DnsmasqFacts, ResolverBeside, limits};
use super::{Leases, Shown};
use crate::copy::reply::Reply;
use dns::ShortNames;
use hosts::trust::{Router, RouterKind};
use hosts::{Address, Hostname, Projection, ResolverEntries, Revision, Timestamp};
use leases::{DhcpSettings, Names, Now, Settings, Table, default_network};
use proto::cluster::LeaseLimits;
use raft_store::blocking::run_blocking;
use std::future::pending;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use tokio::sync::watch;
use tokio::task::JoinError;

/// The router's side of the exchange. After it is dropped, the router's list ages as that of a silent node.
pub(crate) struct RouterLeases {
    leases: Arc<Leases>,
    shown: watch::Receiver<Shown>,
    name: Arc<str>,
    address: IpAddr,
    /// Those of `table`.
    settings: Settings,
    table: Table,
    /// How many milliseconds the router's clock is ahead. The ends in its file are on that clock.
    lead: i64,
    /// The `domain` options of its dnsmasq, if that answers leases in the domain of `settings`.
    domains: Option<dnsmasq::Settings>,
    /// `None` without its complete settings.
    facts: Option<DnsmasqFacts>,
    /// Its lease file in the last reply, and whether the table has that.
    file: Option<(String, bool)>,
    /// Why the last file was not used.
    invalid: Option<String>,
    has_read: bool,
    /// The last names, and the revision of the records beside them.
    names: Option<(Revision, Names)>,
    /// The own entries of the router, as of `names`.
    entries: ResolverEntries,
}

impl RouterLeases {
    pub(crate) fn new(leases: Arc<Leases>, router: &Router) -> Self {
        let settings = Settings {
            node: router.name.clone(),
            site: router.site.clone(),
            domain: leases.config.domain.clone(),
            networks: Vec::new(),
            share: true,
            on_openwrt: router.kind == RouterKind::OpenWrt,
        };
        Self {
            shown: leases.shown(),
            leases,
            name: router.name.as_str().into(),
            address: router.address.ip(),
            table: Table::new(settings.clone()),
            settings,
            lead: 0,
            domains: None,
            facts: None,
            file: None,
            invalid: None,
            has_read: false,
            names: None,
            entries: ResolverEntries::default(),
        }
    }

    /// Takes a state, and returns whether its leases count: only when two replies agree, because dnsmasq rewrites its file
    /// in place.
    pub(crate) async fn read(&mut self, state: &Reply) -> Result<bool, JoinError> {
        let config = &self.leases.config;
        let own = self.leases.clock.now().as_millis().cast_signed();
        let lead = state.time.map_or(0, |time| i64::from(time) * 1000 - own);
        if (lead - self.lead).abs() > CLOCK_ERROR_MAX {
            self.lead = lead;
        }
        // Devices complete names with the domain of the router's own network. If that is unknown, it gets that of this node.
        let of_network = ShortNames::of_domains(&state.settings);
        let of_network = of_network.domain(Address::new(self.address)).cloned();
        let own_domain = of_network.or_else(|| Hostname::parse(&state.domain).ok());
        let names_leases = own_domain.is_some() && DhcpSettings::parse(&state.dhcp, "").serves();
        let domains = names_leases.then(|| state.settings.only_domains());
        let facts = facts_of(state);
        if domains != self.domains || facts != self.facts {
            self.domains = domains;
            self.facts = facts;
            self.names = None;
        }
        let domain = own_domain.unwrap_or_else(|| config.domain.clone());
        if domain != self.settings.domain {
            self.settings.domain = domain;
            self.table = Table::new(self.settings.clone());
            (self.file, self.names, self.has_read) = (None, None, false);
        }
        let mut networks = config.networks.clone().unwrap_or_default();
        let network = default_network(&state.routes, self.address);
        networks.extend(Some(network).filter(|it| !networks.contains(it)));
        self.table.set_networks(networks);
        let Some((_, is_used)) = self.file.as_mut().filter(|(last, _)| *last == state.leases)
        else {
            self.file = Some((state.leases.clone(), false));
            return Ok(false);
        };
        if !std::mem::replace(is_used, true) {
            let text = state.leases.clone();
            let parsed =
                run_blocking(self.leases.work, move || leases::parse(text.as_bytes())).await?;
            self.invalid = parsed
                .as_ref()
                .err()
                .map(|why| format!("the lease file is not used: {why}"));
            if let Ok(file) = parsed {
                self.table.set_file(0, file, self.now());
            }
            self.has_read = true;
        }
        Ok(true)
    }

    /// Waits until the table of the node may have changed.
    pub(crate) async fn changed(&mut self) {
        if self.shown.changed().await.is_err() {
            pending::<()>().await;
        }
    }

    /// Exchanges the lists, and returns the router's second file; `None` until the leases are known.
    pub(crate) async fn exchange(
        &mut self,
        entries: ResolverEntries,
    ) -> Result<Option<String>, JoinError> {
        let (leases, there) = (&*self.leases, self.now());
        let (mut state, here) = (leases.lock().await, leases.now());
        let (nodes, routers) = leases.nodes_and_routers();
        let is_router = routers.values().any(|name| **name == *self.name);
        if !is_router || !self.has_read || !leases.knows_enough(&state) {
            return Ok(None);
        }
        self.table
            .set_members(nodes.into_iter().chain(routers).collect());
        self.table.set_node_addresses(leases.node_addresses());
        self.table.set_ipv6(state.table.ipv6());
        for list in state.table.newer_than(&self.table.versions(there), here) {
            self.table.receive(list, there);
        }
        let versions = state.table.versions(here);
        self.table.heard(&leases.members.own.name, &versions, there);
        let due = self.table.tick(there);
        if let Some(list) = self.table.own_if_newer(&versions, there) {
            state.table.receive(list, here);
            state
                .routers
                .retain(|it| it.upgrade().is_some_and(|it| it != self.name));
            state.routers.push(Arc::downgrade(&self.name));
            leases.share.send_replace(());
            leases.changed.notify_one();
        }
        state
            .table
            .heard(&self.name, &self.table.versions(there), here);
        drop(state);

        let records = Arc::clone(&leases.applied.borrow().projection);
        let revision = records.revision();
        if due.names
            || entries != self.entries
            || self
                .names
                .as_ref()
                .is_none_or(|(last, _)| *last != revision)
        {
            let table = self.table.clone();
            let facts = self.facts.clone();
            let domains = self.domains.clone();
            let domain = self.settings.domain.clone();
            self.entries = entries.clone();
            let derive = move || {
                let view = Projection::clone(&records).beside(&entries);
                let names_lease = |ip: Ipv4Addr| {
                    let address = Address::new(ip.into());
                    let is_named = |domains| ShortNames::names_lease(domains, &domain, address);
                    domains.as_ref().is_some_and(is_named)
                };
                let resolver = ResolverBeside {
                    view: &view,
                    completion: &ShortNames::default(),
                    facts: facts.as_ref(),
                    names_lease: &names_lease,
                };
                table.names_beside(view.with_own_entries(), &resolver, there)
            };
            let names = run_blocking(leases.work, derive).await?;
            self.names = Some((revision, names));
        }
        Ok(self.names.as_ref().map(|(_, names)| names.file()))
    }

    /// The number of the router's own leases.
    pub(crate) fn count(&self) -> usize {
        self.names
            .as_ref()
            .map_or(0, |(_, names)| names.counts().own)
    }

    /// The first thing that the operator should know about them.
    pub(crate) fn warning(&self) -> Option<&String> {
        self.invalid
            .as_ref()
            .or_else(|| self.names.as_ref()?.1.warnings().first())
    }

    /// What the router lacks of the devices of other DHCP servers.
    pub(crate) fn limits(&self) -> Option<LeaseLimits> {
        let (_, names) = self.names.as_ref()?;
        limits(self.facts.as_ref(), names, &self.name)
    }

    fn now(&self) -> Now {
        let now = self.leases.now();
        let wall = Timestamp::from_millis(now.wall.as_millis().saturating_add_signed(self.lead));
        Now { wall, ..now }
    }
}

fn facts_of(state: &Reply) -> Option<DnsmasqFacts> {
    if state.cut.is_some() {
        return None;
    }
    let hosts = (!state.has_unread_hosts).then_some(state.short_hosts.as_str());
    Some(DnsmasqFacts::new(&state.settings, &state.dhcp, hosts))
}

/// A smaller difference of the clocks is ignored, in milliseconds: a reply has whole seconds, and takes time.
const CLOCK_ERROR_MAX: i64 = 30_000;
