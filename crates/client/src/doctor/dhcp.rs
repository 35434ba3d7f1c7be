//! The advice about DHCP settings that weaken a virtual IP.

use super::router_loss::{copy_of, routers};
use diagnosis::dns::{Bypass, Judgement, Kind, Service};
use findings::connection::ResolverKind;
use findings::faults::vip::{dhcp_warning, ipv6_dns_option};
use findings::listed;
use proto::cluster::{DhcpOptions, LeaseLimits};
use reports::doctor::{Advice, Cost, Level, Outcome, Part};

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
pub(super) fn caveat(judgement: &Judgement<'_>, failures: &[Cost]) -> Option<String> {
    let mut sentences = Vec::from_iter(unknown_servers(judgement, failures));
    sentences.extend(short_lease_names(judgement, failures));
    sentences.extend(lease_limits(judgement));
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
    } else if limits.has_old_receiver {
        "its receiver is from version 0.6 or earlier; run `router add` for it again".to_owned()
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

/// The condition under which DNS stays, if no router has reported the DNS servers that devices get.
fn unknown_servers(judgement: &Judgement<'_>, failures: &[Cost]) -> Option<String> {
    let mut servers = Vec::new();
    let mut facts = Vec::new();
    for (column, service) in judgement.services.iter().enumerate() {
        let server = match service.kind {
            Kind::Virtual(address) => format!("only {address}"),
            Kind::Resolvers => "all nodes of their site and no other server".to_owned(),
            Kind::Router(_) => continue,
        };
        let mut cells = failures.iter().filter_map(|cost| cost.dns.get(column));
        let stays = cells.any(|cell| cell.outcome == Outcome::Continues);
        if !stays || judgement.knows_dhcp_options(service) {
            continue;
        }

        let mut dhcp_servers = dhcp_nodes(judgement, service);
        if dhcp_servers.is_empty() {
            facts.push("The DNS servers that DHCP and IPv6 give to devices are unknown".to_owned());
        } else {
            dhcp_servers.retain(|(_, options)| !gives_only(options, service));
            if dhcp_servers.is_empty() {
                continue;
            }
            facts.extend(dhcp_servers.into_iter().map(given_servers));
        }
        if !servers.contains(&server) {
            servers.push(server);
        }
    }
    if servers.is_empty() {
        return None;
    }
    Some(format!(
        "{}. The result holds for devices that ask {}",
        Vec::from_iter(hosts::sort::set(facts)).join(". "),
        servers.join(", or ")
    ))
}

/// The names and options of the nodes that serve DHCP at the site of `service`.
fn dhcp_nodes<'a>(
    judgement: &Judgement<'a>,
    service: &Service<'_>,
) -> Vec<(&'a str, &'a DhcpOptions)> {
    let nodes = judgement.machines.iter().map(|machine| machine.node);
    nodes
        .filter(|node| service.site.is_none_or(|site| site == node.site))
        .filter_map(|node| {
            let options = node.reservations.as_ref()?.dhcp_options.as_ref()?;
            Some((node.name.as_str(), options))
        })
        .collect()
}

/// Whether devices get no other DNS server than the virtual IP of `service`.
fn gives_only(options: &DhcpOptions, service: &Service<'_>) -> bool {
    let is_virtual = |ip: &String| {
        let mut reports = service.members.iter().filter_map(|member| member.report);
        reports.any(|report| report.address == *ip || report.ipv6 == *ip)
    };
    let mut servers = options.dns_servers.iter().chain(&options.ipv6_dns_servers);
    // A node that announces nothing for IPv6 may stand beside a router that does.
    let announces_ipv6 = options.uses_odhcpd || !options.ipv6_dns_servers.is_empty();
    announces_ipv6
        && options.is_ipv6_known
        && !options.dns_servers.is_empty()
        && servers.all(is_virtual)
}

fn given_servers((node, options): (&str, &DhcpOptions)) -> String {
    let shown = |servers: &[String]| {
        let names = servers.iter().map(|server| server_name(server));
        listed(&Vec::from_iter(names))
    };
    let mut text = if options.dns_servers.is_empty() {
        format!("{node} announces itself for DNS over IPv4")
    } else {
        let servers = shown(&options.dns_servers);
        format!("{node} announces {servers} for DNS over IPv4")
    };
    if !options.is_ipv6_known {
        text += "; the servers for IPv6 are unknown";
    } else if !options.ipv6_dns_servers.is_empty() {
        text += &format!(", and {} over IPv6", shown(&options.ipv6_dns_servers));
    }
    text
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
             servers on a device. If version 0.6 or earlier has added the router, add it again",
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

const fn risk(text: String, command: Option<String>) -> Advice {
    Advice {
        level: Level::Risk,
        text,
        command,
        on: Vec::new(),
    }
}
