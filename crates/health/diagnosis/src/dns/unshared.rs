//! Finds the names that depend on which machine a device asks, because they are in the files of only some resolvers.

use super::{Kind, Machine, Service};
use hosts::FollowedFrom;
use proto::cluster::Router;
use proto::cluster::router_copy::Fault;

/// The most names that a node reports as `unmigrated_names`.
pub const UNMIGRATED_NAMES_MAX: usize = 100;

/// The names that the resolver of one machine has, and that another machine of its service is not known to have.
#[derive(Debug)]
pub struct Unshared<'a> {
    pub machine: &'a Machine<'a>,
    pub names: Vec<&'a str>,
}

impl Machine<'_> {
    /// Whether its node does not follow its resolver yet.
    pub fn can_begin_following(&self) -> bool {
        let mut following = self.node.following.iter();
        let own = FollowedFrom::Node(&self.node.name);
        !following.any(|report| report.resolver(&self.node.name) == own)
    }
}

impl Service<'_> {
    /// One item for each machine with such names. The only machine of a virtual IP counts, because a second one is to follow.
    pub fn unshared_names(&self) -> Vec<Unshared<'_>> {
        let is_alone = self.members.len() == 1;
        match self.kind {
            Kind::Router(_) => return Vec::new(),
            Kind::Resolvers if is_alone => return Vec::new(),
            Kind::Resolvers | Kind::Virtual(_) => {}
        }
        let machines = || self.members.iter().map(|member| &member.machine);
        let is_everywhere = |name: &String| {
            !is_alone
                && machines().all(|other| {
                    !other.node.reachable
                        || has_unread_names(other)
                        || unmigrated(other).contains(name)
                })
        };

        let mut all = Vec::new();
        for machine in machines() {
            let own = unmigrated(machine);
            let mut names = Vec::from_iter(own.iter().filter(|name| !is_everywhere(name)));
            // Equal beginnings say nothing about the rest.
            if names.is_empty() && own.len() >= UNMIGRATED_NAMES_MAX {
                names.extend(own);
            }
            if !names.is_empty() {
                let names = names.into_iter().map(String::as_str).collect();
                all.push(Unshared { machine, names });
            }
        }
        all
    }

    /// The names of `machine` itself that only its own resolver has, if the service has another one.
    ///
    /// A name in the files of a second machine is left out, because it may have another address there.
    pub fn unshared_machine_names<'a>(&self, machine: &Machine<'a>) -> Vec<&'a str> {
        let has_peer = self.members.iter().any(|other| {
            other.machine.node.id != machine.node.id && !has_unread_names(&other.machine)
        });
        if !has_peer {
            return Vec::new();
        }
        let is_elsewhere = |name: &String| {
            let machines = self.members.iter().map(|member| &member.machine);
            machines
                .filter(|other| other.node.id != machine.node.id)
                .any(|other| {
                    machine_names(other).contains(name) || unmigrated(other).contains(name)
                })
        };
        let own = machine_names(machine).iter();
        own.filter(|name| !is_elsewhere(name))
            .map(String::as_str)
            .collect()
    }
}

/// The report of one resolver about the names that it has, and that the cluster lacks.
#[derive(Debug)]
pub struct OwnNames<'a> {
    pub site: Option<&'a str>,
    names: &'a [String],
    host_name: &'a str,
    /// The version of the node that reports.
    version: &'a str,
    has_read_all: bool,
}

impl<'a> OwnNames<'a> {
    /// The report about the resolver beside a node.
    pub fn of_machine(machine: &Machine<'a>) -> Self {
        let node = machine.node;
        Self {
            site: machine.site,
            names: unmigrated(machine),
            host_name: &node.name,
            version: &node.version,
            has_read_all: node.reachable && node.resolver.is_some() && !has_unread_names(machine),
        }
    }

    /// The report about a router; `None` unless one of the `machines` reads its files now.
    pub fn of_router(router: &'a Router, machines: &[Machine<'a>]) -> Option<Self> {
        let copy = router.report.as_ref()?.copy.as_ref()?;
        if copy.fault() != Fault::None {
            return None;
        }
        let entries = copy.own_entries.as_ref()?;
        let reporter = machines
            .iter()
            .find(|machine| machine.node.id == router.node_id)?;
        Some(Self {
            site: Some(router.site.as_str()).filter(|site| !site.is_empty()),
            names: &entries.unmigrated_names,
            host_name: &entries.host_name,
            version: &reporter.node.version,
            has_read_all: !entries.has_unread_names,
        })
    }

    /// The names that the `other` resolver is known to lack.
    ///
    /// An earlier version reports no names, a full list may be cut, and no list has the name of its own machine.
    pub fn missing_on(&self, other: &Self) -> Vec<String> {
        let is_complete = other.has_read_all
            && other.version == self.version
            && other.names.len() < UNMIGRATED_NAMES_MAX;
        if !is_complete {
            return Vec::new();
        }
        let is_missing = |name: &&String| {
            !first_label(name).eq_ignore_ascii_case(first_label(other.host_name))
                && !other.names.contains(name)
        };
        self.names.iter().filter(is_missing).cloned().collect()
    }
}

fn first_label(name: &str) -> &str {
    name.split('.').next().unwrap_or_default()
}

fn has_unread_names(machine: &Machine<'_>) -> bool {
    let check = machine.node.resolver.as_ref();
    check.is_some_and(|check| check.has_unread_names)
}

fn unmigrated<'a>(machine: &Machine<'a>) -> &'a [String] {
    match &machine.node.resolver {
        Some(check) => &check.unmigrated_names,
        None => &[],
    }
}

fn machine_names<'a>(machine: &Machine<'a>) -> &'a [String] {
    match &machine.node.resolver {
        Some(check) => &check.machine_names,
        None => &[],
    }
}
