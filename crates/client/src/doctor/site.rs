//! The dangers in the settings of a site's resolvers: a forwarding loop, and short names that only some complete.

use super::advice::{advice, as_root};
use diagnosis::dns::Machine;
use diagnosis::wire;
use findings::connection::ResolverKind;
use hosts::Hostname;
use proto::cluster::resolver_check::SiteSettings;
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
    let mut servers = settings(machine)?.forwarding_back.iter();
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

/// The first name that another resolver of the site makes of a short one, and that this one lacks.
fn incomplete_name(machine: &Machine<'_>, all: &[Machine<'_>]) -> Option<Advice> {
    let own = dnsmasq::Settings::of_file(&settings(machine)?.domain_rules.join("\n"));
    let completes = own.is_on(dnsmasq::Switch::ExpandHosts);
    let has_domain = |domain: &str| own.domains().any(|own| own == domain);

    let of_site = all.iter().filter(|other| other.site == machine.site);
    let names: Vec<_> = of_site
        .filter_map(settings)
        .flat_map(|other| &other.completed_names)
        .filter_map(|name| Hostname::parse(name).ok())
        .collect();
    let (short, domain) = names
        .iter()
        .filter_map(|name| name.as_str().split_once('.'))
        .find(|(_, domain)| !completes || !has_domain(domain))?;

    let text = format!(
        "{short}.{domain} does not resolve at {}, because only other resolvers add that domain to short names",
        machine.name()
    );
    let has_rewrites = machine
        .node
        .shared_rewrites
        .iter()
        .any(|list| list.is_resolver);
    if has_rewrites && !own.has_domain() {
        let command = as_root(&["migrate"], [machine]);
        return Some(advice(Level::Risk, &text, &command, &[machine]));
    }
    let takes_domain = matches!(
        kind(machine),
        Some(ResolverKind::Dnsmasq | ResolverKind::PiHole)
    ) || machine.node.resolver.iter().any(|check| check.is_unbound);
    if takes_domain && (!own.has_domain() || has_domain(domain)) {
        let command = as_root(&["dns", "connect", "--apply"], [machine]);
        return Some(advice(Level::Risk, &text, &command, &[machine]));
    }
    let command = format!("router-hosts host update {short} --add-alias {short}.{domain}");
    Some(advice(Level::Risk, &text, &command, &[]))
}

fn settings<'a>(machine: &Machine<'a>) -> Option<&'a SiteSettings> {
    let settings = machine.node.resolver.as_ref()?.site_settings.as_ref();
    settings.filter(|settings| !settings.is_unread)
}

fn kind(machine: &Machine<'_>) -> Option<ResolverKind> {
    wire::machine(machine.node).connection.kind
}
