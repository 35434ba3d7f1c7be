//! The machines of a cluster, and those that can replace each other for devices.

use super::Outcome;
use crate::status::{NodeStatus, Status, Vip};
use std::collections::{BTreeMap, BTreeSet};

/// The first record format with rows. From it on, a machine without a row has no site, resolver or address.
const ROWS_FORMAT: u32 = 14;

/// A member: its report, or the row of its machine while it is silent.
pub(crate) struct Machine<'a> {
    pub(crate) node: &'a NodeStatus,
    /// Whether the site and the addresses are known.
    pub(crate) is_known: bool,
    pub(crate) site: Option<&'a str>,
    pub(super) has_resolver: bool,
    addresses: BTreeSet<&'a str>,
}

impl<'a> Machine<'a> {
    pub(crate) fn all(status: &'a Status) -> Vec<Self> {
        let machine = |node: &'a NodeStatus| {
            let mut rows = status.machines.iter();
            let row = rows.find(|it| it.node == node.id && !node.reachable);
            let reported = node.vips.iter().map(|it| &*it.address);
            let remembered = row.into_iter().flat_map(|it| &it.addresses);
            let addresses = reported.chain(remembered.map(|it| &*it.address));
            Self {
                node,
                is_known: node.reachable || row.is_some() || status.usable_format >= ROWS_FORMAT,
                site: row.map_or(&node.site, |it| &it.site).as_deref(),
                has_resolver: row.map_or(node.resolver.is_some(), |it| it.checks_resolver),
                addresses: addresses.filter(|it| !it.is_empty()).collect(),
            }
        };
        status.nodes.iter().map(machine).collect()
    }

    pub(super) fn name(&self) -> &'a str {
        &self.node.name
    }

    /// Whether the node answers and writes a hosts file, which a witness does not.
    pub(super) fn publishes(&self) -> bool {
        self.node.published.iter().any(|file| !file.path.is_empty())
    }

    /// Whether the node waits for its vote, or for the service of a virtual address.
    pub(super) fn is_starting(&self, status: &Status) -> bool {
        let learns = format!("{} does not vote: it gets a vote", self.name());
        self.node.vips.iter().any(|it| it.is_starting)
            || status
                .problems
                .iter()
                .any(|it| it.text.starts_with(&learns))
    }

    /// The report of this machine on a virtual address.
    pub(crate) fn vip(&self, address: &str) -> Option<&'a Vip> {
        self.node.vips.iter().find(|it| it.address == address)
    }
}

/// Machines of which one is enough for devices: those of a virtual address, or else the resolvers of a site.
pub(crate) struct DnsGroup<'a> {
    pub(crate) address: Option<&'a str>,
    /// The site, if other sites have groups of their own.
    pub(crate) site: Option<&'a str>,
    pub(crate) machines: Vec<&'a Machine<'a>>,
    /// Whether the machines may share a LAN with those of another site: only a silent one could tell.
    pub(super) is_uncertain: bool,
}

impl<'a> DnsGroup<'a> {
    pub(crate) fn all(status: &'a Status, machines: &'a [Machine<'a>]) -> Vec<Self> {
        let addresses = machines.iter().flat_map(|it| &it.addresses).copied();
        let vacant = status.machines.iter().filter(|it| it.vacant);
        let lost = vacant.flat_map(|it| &it.addresses).map(|it| &*it.address);
        let addresses: BTreeSet<_> = addresses.chain(lost).collect();
        let mut all = Vec::new();
        for address in addresses {
            let sharing = machines.iter().filter(|it| it.addresses.contains(address));
            let sites = Self::by_site(Some(address), sharing.clone());
            // Each LAN has its own holder. A standby without a holder at its site hears the holder of another site.
            match sites.len() > 1 && !sites.iter().any(Self::only_stands_by) {
                true => all.extend(sites.into_iter().map(|site| Self {
                    is_uncertain: site.may_hear_another_site(),
                    ..site
                })),
                false => all.push(Self {
                    address: Some(address),
                    site: None,
                    machines: sharing.collect(),
                    is_uncertain: false,
                }),
            }
        }
        let mut others = Self::by_site(None, machines.iter().filter(|it| it.has_resolver));
        others.retain(|group| !all.iter().any(|it| it.is_at(group.site)));
        all.extend(others);
        all
    }

    fn by_site(address: Option<&'a str>, all: impl Iterator<Item = &'a Machine<'a>>) -> Vec<Self> {
        let mut sites: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for machine in all {
            sites.entry(machine.site).or_default().push(machine);
        }
        let group = |(site, machines)| Self {
            address,
            site,
            machines,
            is_uncertain: false,
        };
        sites.into_iter().map(group).collect()
    }

    fn only_stands_by(&self) -> bool {
        let state = |it: &&Machine<'_>| Some(it.vip(self.address?)?.state);
        let mut states = self.machines.iter().map(state);
        states.clone().any(|it| it == Some("standby"))
            && states.all(|it| it.is_some_and(|it| it != "holds"))
    }

    fn may_hear_another_site(&self) -> bool {
        let vip = |it: &&Machine<'a>| it.vip(self.address?);
        let mut reports = self.machines.iter().filter_map(vip);
        self.machines.iter().any(|it| !it.node.reachable) && !reports.any(|it| it.is_here)
    }

    /// Whether one of the machines has this site.
    pub(super) fn is_at(&self, site: Option<&str>) -> bool {
        self.machines.iter().any(|it| it.site == site)
    }

    /// Whether devices get answers without the machines that are `lost`.
    pub(super) fn without(&self, lost: &dyn Fn(&Machine<'_>) -> bool) -> Outcome {
        let left = self.machines.iter();
        let left = left.filter(|it| it.node.reachable && !lost(it));
        let outcomes: Vec<_> = left.map(|it| self.on(it)).collect();
        let best = [Outcome::Continues, Outcome::Unknown];
        let best = best.into_iter().find(|it| outcomes.contains(it));
        // A site that is only cut off still answers its devices.
        let may_be_cut_off = self.site.is_some()
            && self.machines.iter().all(|it| !it.node.reachable)
            && self.machines.iter().any(|it| !lost(it));
        best.unwrap_or(match self.is_uncertain || may_be_cut_off {
            true => Outcome::Unknown,
            false => Outcome::Ends,
        })
    }

    fn on(&self, machine: &Machine<'_>) -> Outcome {
        // A check can fail for one name, or because the resolver has stopped.
        let checked = match machine.node.serves_names() {
            true => Outcome::Continues,
            false => Outcome::Unknown,
        };
        let Some(address) = self.address else {
            return checked;
        };
        let Some(vip) = machine.vip(address) else {
            return Outcome::Unknown;
        };
        let mut reports = self.machines.iter().filter_map(|it| it.vip(address));
        match vip.state {
            // The address may answer no device now.
            "holds" | "standby" if reports.any(|it| it.unanswered) => Outcome::Unknown,
            _ if vip.is_starting => Outcome::Unknown,
            "holds" => checked,
            "standby" if vip.proven => checked,
            // A holder whose service hangs, or that lacks IPv6, may still answer.
            "unfit" | "stopped" if !vip.is_here || vip.is_silent() => Outcome::Ends,
            _ => Outcome::Unknown,
        }
    }
}
