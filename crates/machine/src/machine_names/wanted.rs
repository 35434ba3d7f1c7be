//! Finds the names under which some resolver answers for a machine.

use crate::resolver::Kind;
use crate::resolver::find::Resolver;
use crate::system::files;
use dns::ShortNames;
use dnsmasq::{SYSTEM_HOSTS, Settings};
use hosts::{Address, Hostname, sort};
use proto::cluster::{NodeStatus, Router};
use publish::own_name;
use reports::failure::Failure;
use std::path::Path;

/// The names that `node` reports, the `known` ones, and the short ones of both in `domains`.
///
/// Full names come first, because the first name of a host is its reverse name.
pub(super) fn names(
    node: &NodeStatus,
    machines: &[&NodeStatus],
    known: Vec<String>,
    domains: &[String],
) -> Vec<Hostname> {
    let mut names = known;
    names.extend(
        node.resolver
            .iter()
            .flat_map(|check| check.machine_names.clone()),
    );
    // A name in the files of a second machine may have another address there.
    let is_elsewhere = |name: &String| {
        let others = machines.iter().filter(|other| other.id != node.id);
        others.flat_map(|other| &other.resolver).any(|check| {
            check.machine_names.contains(name) || check.unmigrated_names.contains(name)
        })
    };
    names.retain(|name| !is_elsewhere(name));

    for short in names.clone().iter().filter(|name| !name.contains('.')) {
        let completed = domains.iter().map(|domain| format!("{short}.{domain}"));
        names.extend(completed.filter(|name| !is_elsewhere(name)));
    }
    let mut names = Vec::from_iter(names.iter().filter_map(|name| Hostname::parse(name).ok()));
    sort::by_key(&mut names, |name| {
        (!name.as_str().contains('.'), name.clone())
    });
    names.dedup();
    names
}

/// The domains that some resolvers would add to a short name at `address` (`expand-hosts`), and others perhaps not.
pub(super) fn domains(
    machines: &[&NodeStatus],
    routers: &[Router],
    address: Address,
) -> Vec<String> {
    let mut domains = Vec::new();
    for check in machines.iter().flat_map(|node| &node.resolver) {
        // Version 0.10.0 reports no networks, so only a single domain is known to be that of the address.
        let options = match check.short_name_domains.as_slice() {
            [_] if check.short_name_options.is_empty() => &check.short_name_domains,
            _ => &check.short_name_options,
        };
        let short_names = ShortNames::of_options(options).unwrap_or_default();
        domains.extend(short_names.domain(address).map(Hostname::to_string));
    }
    let reports = routers.iter().flat_map(|router| &router.report);
    for copy in reports.flat_map(|report| &report.copy) {
        let short_names = ShortNames::of(&Settings::of_file(&copy.short_name_settings));
        domains.extend(short_names.domain(address).map(Hostname::to_string));
    }
    domains
}

/// The names of this machine in Debian's line of /etc/hosts, if they agree with the name of its node.
///
/// A node does not report them if its resolver ignores that file, and gets them from the DHCP server instead.
pub(super) fn in_system_hosts(node_name: &str) -> Result<Vec<String>, Failure> {
    let text = files::read(Path::new(SYSTEM_HOSTS))?.unwrap_or_default();
    let Some((address, name)) = own_name::find(&text) else {
        return Ok(Vec::new());
    };
    let name = name.to_ascii_lowercase();
    let short = name.split('.').next().unwrap_or_default().to_owned();
    if !short.eq_ignore_ascii_case(node_name) {
        return Ok(Vec::new());
    }
    // Such a resolver would answer with both addresses.
    if address == own_name::LOOPBACK
        && Kind::of(Resolver::find(None).as_ref())
            .profile()
            .serves_own_line
    {
        return Ok(Vec::new());
    }
    Ok(vec![name, short])
}
