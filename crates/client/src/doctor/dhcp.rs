//! The advice about DHCP settings that weaken a virtual IP.

use super::router_loss::{copy_of, routers};
use diagnosis::dns::{Bypass, Judgement, Service};
use findings::connection::ResolverKind;
use findings::faults::vip::{dhcp_warning, ipv6_dns_option};
use findings::listed;
use proto::cluster::LeaseLimits;
use reports::doctor::{Advice, Cost, Level, Outcome, Part};
use reports::status::Status;

pub(super) fn advice(judgement: &Judgement<'_>) -> Vec<Advice> {
    let mut all = Vec::new();
    for service in &judgement.services {
        let Some(address) = service.virtual_address() else {
            continue;
        };
        if service.depends_on_dhcp() {
            all.push(risk(dhcp_warning(address), None));
        }
        for bypass in judgement.bypasses(service) {
            all.extend(end_bypass(&bypass, service, address));
        }
    }
    all
}

/// The limits of the result that DNS stays.
pub(super) fn caveat(
    status: &Status,
    judgement: &Judgement<'_>,
    failures: &[Cost],
) -> Option<String> {
    let mut sentences = super::announced::caveats(status, judgement, failures);
    sentences.extend(short_lease_names(judgement, failures));
    sentences.extend(lease_limits(judgement));
    if failures.iter().any(|cost| cost.dhcp.is_some()) {
        sentences.push("DHCP is judged by its settings, and not tested".to_owned());
    }
    (!sentences.is_empty()).then(|| sentences.join(". "))
}

/// How each dnsmasq answers the devices of other DHCP servers otherwise than those servers.
fn lease_limits(judgement: &Judgement<'_>) -> Vec<String> {
    let mut sentences = Vec::new();
    for machine in judgement.machines.iter() {
        let kind = diagnosis::wire::machine(machine.node).connection.kind;
        if let Some(leases) = &machine.node.leases
            && let Some(limits) = &leases.limits
            && !matches!(
                kind,
                None | Some(ResolverKind::Unbound | ResolverKind::AdGuard)
            )
        {
            sentences.extend(limit_sentences(machine.name(), limits));
        }
    }
    for router in routers(judgement) {
        if let Some(limits) = copy_of(router).and_then(|copy| copy.lease_limits.as_ref()) {
            sentences.extend(limit_sentences(&router.name, limits));
        }
    }
    sentences
}

fn limit_sentences(resolver: &str, limits: &LeaseLimits) -> Vec<String> {
    let mut sentences = Vec::new();
    let start = format!("At {resolver}, devices of other DHCP servers");
    if !limits.long_reverse_name.is_empty() {
        sentences.push(format!(
            "{start} have reverse names such as {}, because the DHCP range of {resolver} includes their addresses",
            limits.long_reverse_name
        ));
    }
    let cause = if !limits.other_domain.is_empty() {
        format!(
            "`expand-hosts` would add {} to their short names",
            limits.other_domain
        )
    } else if limits.has_unread_files {
        "its settings or hosts files are too large or cannot be read".to_owned()
    } else {
        return sentences;
    };
    sentences.push(format!(
        "{start} resolve only with their domain, because {cause}"
    ));
    sentences
}

/// Only dnsmasq and Pi-hole get the short names of the leases of another node.
fn short_lease_names(judgement: &Judgement<'_>, failures: &[Cost]) -> Option<String> {
    let mut servers = Vec::new();
    let mut lacking = Vec::new();
    for machine in judgement.machines.iter() {
        let kind = diagnosis::wire::machine(machine.node).connection.kind;
        if matches!(kind, Some(ResolverKind::Unbound | ResolverKind::AdGuard)) {
            lacking.push(machine.name());
            continue;
        }
        let has_leases = machine.node.leases.as_ref().is_some_and(|leases| {
            let mut sources = leases.sources.iter();
            leases.own > 0 && sources.any(|source| source == "dnsmasq" || source == "pihole")
        });
        let stays = failures
            .iter()
            .filter(|cost| cost.part == Part::Node && cost.name == machine.name())
            .flat_map(|cost| &cost.dns)
            .any(|cell| cell.outcome == Outcome::Continues);
        if has_leases && stays {
            servers.push(machine.name());
        }
    }
    for router in routers(judgement) {
        if copy_of(router).is_some_and(|copy| copy.leases > 0) {
            servers.push(&router.name);
        }
    }
    if servers.is_empty() || lacking.is_empty() {
        return None;
    }
    Some(format!(
        "If {} fails, the names of its DHCP devices resolve at {} only with their domain",
        servers.join(" or "),
        lacking.join(" and ")
    ))
}

fn server_name(server: &str) -> &str {
    match server {
        "::" | "0.0.0.0" => "itself",
        _ => server,
    }
}

/// One step for each address family in which devices get a further server.
fn end_bypass(bypass: &Bypass<'_>, service: &Service<'_>, address: &str) -> Vec<Advice> {
    let fact = |servers: &[&str], family: &str| {
        let names = servers.iter().map(|server| server_name(server));
        format!(
            "The router {} also announces {} for DNS over {family}, so devices can bypass {address}",
            bypass.router.name,
            listed(&Vec::from_iter(names))
        )
    };
    let (ipv6, ipv4): (Vec<&str>, Vec<&str>) = bypass
        .servers
        .iter()
        .partition(|server| server.contains(':'));

    let mut steps = Vec::new();
    if !ipv4.is_empty() {
        let text = format!(
            "{}. Leave only {address} in its DHCP option 6 for that network",
            fact(&ipv4, "IPv4")
        );
        steps.push(risk(text, None));
    }
    if !ipv6.is_empty() {
        steps.push(end_ipv6_bypass(bypass, service, &fact(&ipv6, "IPv6")));
    } else if !bypass.options.is_ipv6_known {
        let text = format!(
            "The IPv6 DNS servers that the router {} announces are unknown, so devices may bypass {address}. Check the DNS \
             servers on a device",
            bypass.router.name
        );
        steps.push(risk(text, None));
    }
    steps
}

fn end_ipv6_bypass(bypass: &Bypass<'_>, service: &Service<'_>, fact: &str) -> Advice {
    let reports = service.members.iter().filter_map(|member| member.report);
    let ipv6 = reports
        .map(|report| &*report.ipv6)
        .find(|ip| !ip.is_empty());
    if !bypass.options.uses_odhcpd {
        let text = format!(
            "{fact}. Make this the only `option6:dns-server` line of its dnsmasq, and restart dnsmasq"
        );
        return risk(text, Some(ipv6_dns_option(None, ipv6)));
    }

    let setting = ipv6.map_or_else(
        || "option dns_service 0".to_owned(),
        |ip| format!("list dns {ip}"),
    );
    let text = format!(
        "{fact}. In its /etc/config/dhcp, give each section with `ra` or `dhcpv6` this line in place of any `list dns`, and \
         restart odhcpd"
    );
    risk(text, Some(setting))
}

fn risk(text: String, command: Option<String>) -> Advice {
    Advice::new(Level::Risk, text, command)
}
