//! The dangers in the settings of a site's resolvers: a forwarding loop, upstream servers at another site, and names that only
//! some of them have.

use super::advice::{advice, as_root};
use crate::output::shell_word;
use diagnosis::dns::{Completion, IncompleteName, Judgement, Kind, Machine, Service, is_wrong};
use diagnosis::wire;
use findings::connection::ResolverKind;
use hosts::{Hostname, Tag, sort};
use reports::doctor::{Advice, Level};
use std::net::SocketAddr;

pub(super) fn dangers(machines: &[Machine<'_>]) -> Vec<Advice> {
    let loops = machines
        .iter()
        .filter_map(|machine| forwarding_loop(machine, machines));
    let names = machines
        .iter()
        .filter_map(|machine| incomplete_name(machine, machines));
    loops.chain(names).collect()
}

/// An upstream server that is a member has its own advice.
fn forwarding_loop(machine: &Machine<'_>, all: &[Machine<'_>]) -> Option<Advice> {
    let mut servers = machine.site_settings()?.forwarding_back.iter();
    let server = servers.find(|server| !all.iter().any(|member| has_address(member, server)))?;
    let name = machine.name();
    let fact = format!(
        "{name} asks {server} for Internet names, which forwards back to the cluster. These names can end if another machine fails"
    );
    if !matches!(kind(machine), Some(ResolverKind::Dnsmasq)) {
        let text = format!("{fact}. Replace that upstream server in the settings of the resolver");
        return Some(Advice::new(Level::Risk, text, None));
    }
    let command = as_root(&["dns", "connect", "--apply", "--pin-upstream"], [machine]);
    Some(advice(
        Level::Risk,
        &format!("{fact}. Replace that upstream server"),
        &command,
        &[machine],
    ))
}

/// The resolvers that lose Internet names with the link to another site. A single member as the server has its own advice.
pub(super) fn upstream_at_other_sites(judgement: &Judgement<'_>) -> Vec<Advice> {
    let for_machine = |machine: &Machine<'_>| {
        let (site, servers) = judgement.upstream_site(machine)?;
        let fact = format!(
            "{} asks only {} at the site {site} for Internet names. These names end if that site or the link to it fails",
            machine.name(),
            findings::listed(servers)
        );
        if !matches!(kind(machine), Some(ResolverKind::Dnsmasq)) {
            let text =
                format!("{fact}. Name a server at its own site in the settings of the resolver");
            return Some(Advice::new(Level::Risk, text, None));
        }
        let text = format!("{fact}. Name a server at its own site, such as the router");
        let command = as_root(
            &["dns", "connect", "--apply", "--upstream", "IP"],
            [machine],
        );
        Some(advice(Level::Risk, &text, &command, &[machine]))
    };
    let machines = judgement.machines.iter();
    machines
        .filter(|machine| judgement.only_upstream(machine).is_none())
        .filter_map(for_machine)
        .collect()
}

fn has_address(machine: &Machine<'_>, ip: &str) -> bool {
    let node = machine.node;
    let mut of_vips = node
        .vips
        .iter()
        .flat_map(|vip| vip.own_addresses.iter().chain([&vip.address, &vip.ipv6]));
    node.address
        .parse()
        .is_ok_and(|own: SocketAddr| own.ip().to_string() == ip)
        || of_vips.any(|own| own == ip)
}

/// The status reports a name that `dns connect` would complete.
fn incomplete_name(machine: &Machine<'_>, all: &[Machine<'_>]) -> Option<Advice> {
    let IncompleteName { name, completion } = machine.incomplete_name(all)?;
    let text = format!(
        "{name} does not resolve at {}, because only other resolvers add that domain to short names",
        machine.name()
    );
    match completion {
        Completion::Connect => None,
        Completion::Follow => {
            let command = as_root(&["dns", "follow"], [machine]);
            Some(advice(Level::Risk, &text, &command, &[machine]))
        }
        Completion::Alias => {
            let short = name.first_label();
            let command = format!("router-hosts host update {short} --add-alias {name}");
            Some(advice(Level::Risk, &text, &command, &[]))
        }
    }
}

/// The hosts that would give all resolvers the names of their machines. At a virtual IP, the status reports that lack.
pub(super) fn machine_names(service: &Service<'_>) -> Vec<Advice> {
    if !matches!(service.kind, Kind::Resolvers) {
        return Vec::new();
    }
    let members = service.members.iter();
    members
        .filter_map(|member| machine_host(service, &member.machine))
        .collect()
}

fn machine_host(service: &Service<'_>, machine: &Machine<'_>) -> Option<Advice> {
    let address: SocketAddr = machine.node.address.parse().ok()?;
    let mut names = service.unshared_machine_names(machine);
    names.retain(|name| Hostname::parse(name).is_ok());
    // A host with an old address is a problem of the status. A second host would not end it.
    let differences = &machine.node.resolver.as_ref()?.differences;
    if differences
        .iter()
        .any(|compared| is_wrong(compared) && names.contains(&compared.name.as_str()))
    {
        return None;
    }

    // The first name of a host is its reverse name.
    sort::by_key(&mut names, |name| !name.contains('.'));
    let (hostname, aliases) = names.split_first()?;

    let mut command = format!("router-hosts host add {hostname} {}", address.ip());
    for alias in aliases {
        command += &format!(" --alias {alias}");
    }
    if let Some(tag) = Tag::of_machine(machine.name()) {
        command += &format!(" --tag {}", shell_word(tag.as_str()));
    }
    let text = format!(
        "Only the resolver of {} has the address of its machine, {hostname}. Give it to all resolvers",
        machine.name()
    );
    Some(advice(Level::Suggestion, &text, &command, &[]))
}

fn kind(machine: &Machine<'_>) -> Option<ResolverKind> {
    wire::machine(machine.node).connection.kind
}
