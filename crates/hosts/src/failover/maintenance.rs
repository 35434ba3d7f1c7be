//! The machines of a drain or a resume, and the addresses that a drain leaves in use.

use crate::sort;
use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use thiserror::Error;

use crate::host::Host;
use crate::limits::LISTED_MAX;
use crate::projection::Projection;
use crate::value::{Address, Hostname};

/// An address, or all addresses of a host name.
#[derive(Clone, PartialEq, Eq, Debug, derive_more::Display)]
pub enum Machine {
    /// One address.
    Address(Address),
    /// The addresses of the hosts with this hostname or alias.
    Name(Hostname),
}

/// A text is no [`Machine`].
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidMachine {
    /// It has the form of an address.
    #[error(transparent)]
    Address(crate::InvalidAddress),
    /// It has another form.
    #[error(transparent)]
    Name(<Hostname as FromStr>::Err),
}

impl FromStr for Machine {
    type Err = InvalidMachine;

    fn from_str(text: &str) -> Result<Self, InvalidMachine> {
        match text.contains(':') || text.bytes().all(|it| b"0123456789./".contains(&it)) {
            true => text
                .parse()
                .map(Self::Address)
                .map_err(InvalidMachine::Address),
            false => text.parse().map(Self::Name).map_err(InvalidMachine::Name),
        }
    }
}

impl Machine {
    /// The machines with commas between them.
    pub fn listed(machines: &[Self]) -> String {
        Vec::from_iter(machines.iter().map(Self::to_string)).join(", ")
    }
}

impl Projection {
    /// The hosts of all failover names, or of `only` that one, at the addresses of `machines`, by hostname.
    pub fn members_on(&self, machines: &[Machine], only: Option<&Hostname>) -> Vec<&Host> {
        let addresses = machines.iter().flat_map(|machine| match machine {
            Machine::Address(address) => vec![*address],
            Machine::Name(name) => {
                Vec::from_iter(self.named(name).iter().filter_map(|it| it.address()))
            }
        });
        let addresses = sort::set(addresses);
        let members = self.policy_hosts().filter(|it| it.failover().is_some());
        let members = members.filter(|it| it.address().is_some_and(|it| addresses.contains(&it)));
        let members = members.filter(|host| only.is_none_or(|name| host.hostname == *name));
        members.map(|host| &**host).collect()
    }

    /// A sentence for each address that remains in use after the drain of `machines`, and that may be the other family of
    /// one of them: both have the name of a machine, or their pool has fewer drained addresses of that family. With `only`,
    /// the drain is limited to that failover name.
    pub fn undrained_families(&self, machines: &[Machine], only: Option<&Hostname>) -> Vec<String> {
        let is_v4 = |host: &Host| host.address().is_some_and(|it| it.ip().is_ipv4());
        let (mut found, mut seen) = (BTreeMap::new(), BTreeSet::new());
        for host in self.members_on(machines, only) {
            let pool = self.with_hostname(&host.hostname).map(|it| &**it);
            let pool = pool.filter(|it| {
                it.priorities()
                    .any(|at| host.priorities().any(|own| own == at))
            });
            let (same, mut others): (Vec<_>, Vec<_>) =
                pool.partition(|it| is_v4(it) == is_v4(host));
            let drained = |hosts: &[&Host]| hosts.iter().filter(|it| it.is_drained()).count();
            if drained(&same) <= drained(&others) {
                others.clear();
            }
            if let Some(address) = host.address().filter(|it| seen.insert(*it)) {
                let names = self.enabled_names_at(address).take(LISTED_MAX);
                let names = names.filter(|it| !self.has_policy(it)).cloned();
                others.extend(self.members_on(&Vec::from_iter(names.map(Machine::Name)), only));
            }
            others.retain(|it| it.enabled && !it.is_drained() && is_v4(it) != is_v4(host));
            for other in others {
                found.entry(other.address()).or_insert((host, other));
            }
        }
        let option = only
            .map(|name| format!(" --name {name}"))
            .unwrap_or_default();
        let sentences = found.into_values().take(LISTED_MAX).map(|(host, other)| {
            let (name, address) = (&other.hostname, &other.data);
            let mut sites = self.sites_of(name).into_iter();
            let is_answer = sites.any(|site| self.select(name, site.as_ref()).answer().any(|it| it.host.id == other.id));
            let state = if is_answer { "answered for" } else { "a standby of" };
            format!(
                "{address} is still {state} {name}: if it is the same machine as {}, run `router-hosts failover drain {address}{option}`",
                host.data
            )
        });
        sentences.collect()
    }
}
