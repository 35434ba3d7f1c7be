//! The settings that a user enters in a router, in the words of its brand.
//!
//! Only those for Unbound and dnsmasq have run. docs/guides/router.md has the state of the others.

use crate::status::{NodeStatus, RouterState, Status};
use crate::user_command;
use hosts::shell::{Shell, Task};
use hosts::trust::RouterKind;
use proto::cluster as pb;
use proto::convert::router_address;
use serde::Serialize;
use std::fmt::Display;
use std::net::SocketAddr;

/// Something that the user does by hand.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct SetupStep {
    /// What to do, and where.
    pub text: String,
    /// The lines to enter there.
    pub lines: Option<String>,
}

const OPNSENSE_FILE: &str = "/usr/local/etc/unbound.opnsense.d/router-hosts.conf";
/// Unbound reads this copy, which OPNsense makes only at a start.
const OPNSENSE_COPY: &str = "/var/unbound/etc/router-hosts.conf";
/// `configctl unbound check` succeeds also after a fault.
const OPNSENSE_RESTART: &str =
    "cd /var/unbound && unbound-checkconf /var/unbound/unbound.conf && configctl unbound restart";
const PFSENSE_FIELD: &str = "Services > DNS Resolver > General Settings > Custom options";
/// Unbound looks only at the closest zone of a name, so this empty one lets a forward apply. No clause does that for the
/// domain of the zone itself.
const KEEP_FORWARD: &str = "auth-zone: name: SUBDOMAIN for-downstream: no for-upstream: no";
const UNIFI_MENU: &str = "Settings > Policy Table (before Network 9.4: Policy Engine > DNS)";
const ROUTEROS_REMOVAL: &str = "/ip dns static remove [find comment=router-hosts]";
const ROUTEROS_FLUSH: &str = "/ip dns cache flush";
const ROUTEROS_DOH: &str = "RouterOS may ignore these entries while it uses DNS over HTTPS. If the names do not resolve, \
    set `servers` and clear `use-doh-server` under /ip dns";

/// Stands for an IP address, before the name of the node.
const PLACEHOLDER: &str = "IP-OF-";

/// The port that `dns connect --listen` opens.
const DNS_PORT: u16 = 5300;

/// The steps after which `router` answers the names; none for one with a receiver.
pub fn steps(router: &pb::Router, status: &Status) -> Vec<SetupStep> {
    let nodes = nodes_of(status, &router.site);
    explained(match RouterKind::parse(&router.kind) {
        Some(kind) if kind.has_receiver() => Vec::new(),
        Some(kind) if kind.is_secondary() && !nodes.is_empty() => secondary(kind, router, &nodes),
        kind => forwarding(kind, &router.domains, &nodes),
    })
}

/// The step that gives the devices of `router` the virtual address of its site, if its DHCP server is known to lack that
/// setting, as after a reset.
pub fn give_virtual_address(router: &RouterState, status: &Status) -> Option<SetupStep> {
    let given = router.copy.as_ref()?.dhcp_dns_servers.as_ref()?;
    let nodes = nodes_of(status, router.site.as_deref().unwrap_or_default());
    let address = virtual_address(&nodes).filter(|it| !given.iter().any(|one| one == it))?;
    let text = format!(
        "The router {} does not give devices the virtual IP {address}. If they should ask it",
        router.name
    );
    Some(match RouterKind::parse(&router.kind) {
        Some(RouterKind::OpenWrt) => step(
            format!("{text}, run there"),
            format!(
                "uci add_list dhcp.lan.dhcp_option=6,{address} && uci commit dhcp && /etc/init.d/dnsmasq reload"
            ),
        ),
        // A further line would have no effect beside one with a tag.
        _ if !given.is_empty() => advice(format!(
            "{text}, put it in place of {} in the `dhcp-option` line for DNS servers of its dnsmasq, and restart that",
            given.join(", ")
        )),
        _ => step(
            format!("{text}, add this line to the settings of its dnsmasq, and restart that"),
            format!("dhcp-option=option:dns-server,{address}"),
        ),
    })
}

/// The step after a router has got the copy of a cluster without hosts.
pub fn first_names() -> SetupStep {
    step(
        "Add a first name",
        user_command::spelled("router-hosts host add nas.lan 192.168.1.8"),
    )
}

/// Begins with a step about the placeholders, if there is one.
fn explained(mut steps: Vec<SetupStep>) -> Vec<SetupStep> {
    if steps
        .iter()
        .flat_map(|it| &it.lines)
        .any(|it| it.contains(PLACEHOLDER))
    {
        let text = format!(
            "This machine cannot look up the name of a node. Replace {PLACEHOLDER}NAME with its address in the LAN"
        );
        steps.insert(0, advice(text));
    }
    steps
}

/// The steps that let the devices of a FRITZ!Box ask the resolvers of a site; by default that of the answering node.
pub fn fritzbox(site: Option<&str>, status: &Status) -> Vec<SetupStep> {
    let own = status.nodes.iter().find(|it| it.id == status.answered_by);
    let site = site.or(own.and_then(|it| it.site.as_deref()));
    let nodes = nodes_of(status, site.unwrap_or_default());
    let (mut steps, servers) = resolvers(&nodes);
    let Some(first) = servers.first() else {
        return vec![no_node()];
    };
    let at_risk = |it: &&&NodeStatus| {
        it.resolver
            .as_ref()
            .is_some_and(|it| it.follows_resolv_conf)
    };
    steps.extend(nodes.iter().filter(at_risk).map(|node| {
        let text = format!(
            "On {}, dnsmasq takes its upstream servers from resolv.conf. If DHCP writes that file, public names fail once \
             DHCP gives out the nodes as DNS servers. To keep the present ones, first run there",
            node.name
        );
        step(text, dns_connect(node, &["--apply", "--pin-upstream"]))
    }));
    steps.push(step(
        "In the FRITZ!Box, open Home Network > Network > Network Settings > IP Addresses > IPv4, and enter as Local DNS \
         server",
        first,
    ));
    steps.push(advice(
        "Connect each device again, so that it renews its lease. The guest network does not get the setting, and a \
         device that asks the FRITZ!Box over IPv6 does not use it",
    ));
    steps.extend(single_server(&nodes, "All DNS of the devices ends"));
    explained(steps)
}

/// The step that takes the settings out of a router without a copy.
pub fn removal(kind: Option<RouterKind>) -> SetupStep {
    match kind {
        Some(RouterKind::OpnSense) => step(
            "Run in the shell of OPNsense",
            format!(
                "rm -f {OPNSENSE_FILE} {OPNSENSE_COPY} /var/unbound/router-hosts-*.zone\n{OPNSENSE_RESTART}"
            ),
        ),
        Some(RouterKind::PfSense) => advice(format!(
            "In pfSense, delete the lines of router-hosts under {PFSENSE_FIELD}"
        )),
        Some(RouterKind::UniFi) => advice(format!(
            "In UniFi Network, delete the Forward Domain entries under {UNIFI_MENU}"
        )),
        Some(RouterKind::RouterOs) => step(
            "Run in the terminal of RouterOS",
            format!("{ROUTEROS_REMOVAL}\n{ROUTEROS_FLUSH}"),
        ),
        _ => advice("Delete the rules with which the router forwards to the nodes"),
    }
}

/// The clauses of unbound.conf(5) for a secondary of `zone`. Each primary is an IP address and a port.
pub fn unbound_clauses(zone: &str, primaries: &[(String, u16)], zone_file: &str) -> String {
    let primary =
        |(ip, port): &(String, u16)| format!("    primary: {ip}@{port}\n    allow-notify: {ip}\n");
    let primaries: String = primaries.iter().map(primary).collect();
    // `transparent` overrides the empty zones that Unbound has for `home.arpa` and private addresses. With
    // `for-downstream: no`, `private-address` would remove the answers.
    format!(
        "server:
    local-zone: \"{zone}.\" transparent
    domain-insecure: \"{zone}.\"
auth-zone:
    name: \"{zone}.\"
{primaries}    zonefile: \"{zone_file}\"
    for-downstream: yes
    for-upstream: yes
    fallback-enabled: no
"
    )
}

fn secondary(kind: RouterKind, router: &pb::Router, nodes: &[&NodeStatus]) -> Vec<SetupStep> {
    let is_local = router_address(&router.address).is_some_and(|it| it.ip().is_loopback());
    let (mut steps, mut primaries) = (Vec::new(), Vec::new());
    for node in nodes {
        let listening = node.dns.iter().flat_map(|it| &it.listening);
        let mut listening = listening.filter_map(|it| it.parse::<SocketAddr>().ok());
        let open = listening.find(|it| is_local || !it.ip().is_loopback());
        let ip = open.map(|it| it.ip()).filter(|it| !it.is_unspecified());
        let ip = ip.map_or_else(|| ip_of(node), |it| it.to_string());
        let has = |zone: &String| node.dns.as_ref().is_some_and(|it| it.zones.contains(zone));
        let missing = router.domains.iter().filter(|it| !has(it));
        let mut options = Vec::from_iter(missing.flat_map(|it| ["--zone", it]));
        let problem = match open {
            Some(_) => "lacks a zone",
            None => "is not open in the LAN",
        };
        options.extend(
            open.is_none()
                .then_some(["--listen", &ip])
                .into_iter()
                .flatten(),
        );
        if !options.is_empty() {
            // `other` needs no resolver on that machine.
            let other = node.resolver.is_none().then_some("other");
            let words = Vec::from_iter(other.into_iter().chain(["--apply"]).chain(options));
            let text = format!("The DNS port of {} {problem}. Run there", node.name);
            steps.push(step(text, dns_connect(node, &words)));
        }
        primaries.push((ip, open.map_or(DNS_PORT, |it| it.port())));
    }
    // Both brands confine Unbound to a directory, so the path is relative.
    let clauses =
        |zone: &String| unbound_clauses(zone, &primaries, &format!("router-hosts-{zone}.zone"));
    let clauses: String = router.domains.iter().map(clauses).collect();
    let forwards = match kind {
        RouterKind::OpnSense => "Services > Unbound DNS > Query Forwarding",
        _ => "Services > DNS Resolver > General Settings > Domain Overrides",
    };
    steps.push(advice(format!(
        "First look under {forwards}: the clauses below hide all names that the router forwards in {}, such as those of \
         its DHCP devices. If the same domain is forwarded, move those names and their forward to a subdomain or to \
         another domain. For each forwarded subdomain, add this line below the clauses, and keep the cluster's hosts out of \
         it: `{KEEP_FORWARD}`",
        router.domains.join(", ")
    )));
    steps.extend(match kind {
        RouterKind::OpnSense => vec![
            step(
                format!("In the shell of OPNsense, write into {OPNSENSE_FILE}"),
                clauses.trim_end(),
            ),
            step(
                "Run there. If it shows a fault, correct the file, and run it again",
                format!("cp {OPNSENSE_FILE} {OPNSENSE_COPY} && {OPNSENSE_RESTART}"),
            ),
        ],
        _ => vec![
            step(
                format!("In pfSense, add under {PFSENSE_FIELD}"),
                clauses.trim_end(),
            ),
            advice("Press Save, and Apply Changes"),
        ],
    });
    steps
}

fn forwarding(
    kind: Option<RouterKind>,
    domains: &[String],
    nodes: &[&NodeStatus],
) -> Vec<SetupStep> {
    let (mut steps, servers) = resolvers(nodes);
    let Some(first) = servers.first() else {
        return vec![no_node()];
    };
    let each =
        |line: &dyn Fn(&String) -> String| Vec::from_iter(domains.iter().map(line)).join("\n");
    steps.push(match kind {
        Some(RouterKind::UniFi) => step(
            format!("In UniFi Network, open {UNIFI_MENU}, and create a DNS policy of the type Forward Domain for each line"),
            each(&|domain| format!("Domain Name: {domain}    DNS Server: {first}")),
        ),
        Some(RouterKind::RouterOs) => {
            let rules = each(&|domain| {
                format!("/ip dns static add type=FWD name={domain} match-subdomain=yes forward-to={first} comment=router-hosts")
            });
            step("Run in the terminal of RouterOS 7", format!("{ROUTEROS_REMOVAL}\n{rules}\n{ROUTEROS_FLUSH}"))
        }
        _ => step(
            format!(
                "Let the router forward {} to {}, and let its rebind protection pass the answers. For dnsmasq, that is",
                domains.join(", "),
                servers.join(", ")
            ),
            each(&|domain| {
                let rules: String = servers.iter().map(|ip| format!("server=/{domain}/{ip}\n")).collect();
                format!("{rules}rebind-domain-ok=/{domain}/")
            }),
        ),
    });
    steps.extend((kind == Some(RouterKind::RouterOs)).then(|| advice(ROUTEROS_DOH)));
    let takes_one = matches!(kind, Some(RouterKind::UniFi | RouterKind::RouterOs));
    steps.extend(single_server(nodes, "The names end").filter(|_| takes_one && nodes.len() > 1));
    steps
}

/// The addresses that answer at port 53, and the steps that provide a missing one.
fn resolvers(nodes: &[&NodeStatus]) -> (Vec<SetupStep>, Vec<String>) {
    let checked = nodes.iter().filter(|it| it.resolver.is_some());
    let servers = match virtual_address(nodes) {
        Some(address) => vec![address],
        None => checked.map(|it| ip_of(it)).collect(),
    };
    let is_unheld = has_vip(nodes) && virtual_address(nodes).is_none();
    let mut steps = Vec::from_iter(is_unheld.then(|| {
        advice("No node holds the virtual IP, so these settings do not use it. See `router-hosts vip list`, correct that, and add the router again")
    }));
    let Some(node) = nodes.first().filter(|_| servers.is_empty()) else {
        return (steps, servers);
    };
    let text = format!(
        "No node has a resolver. Install dnsmasq on {}, and run there",
        node.name
    );
    steps.push(step(text, dns_connect(node, &["--apply"])));
    (steps, vec![ip_of(node)])
}

/// A virtual address that one of the nodes holds.
fn virtual_address(nodes: &[&NodeStatus]) -> Option<String> {
    let mut vips = nodes.iter().flat_map(|it| &it.vips);
    vips.find(|it| it.is_here).map(|it| it.address.clone())
}

fn has_vip(nodes: &[&NodeStatus]) -> bool {
    nodes.iter().any(|it| !it.vips.is_empty())
}

/// The advice against `loss` for a router that takes one server.
fn single_server(nodes: &[&NodeStatus], loss: &str) -> Option<SetupStep> {
    let first = if nodes.len() > 1 {
        ""
    } else {
        "add a second node, "
    };
    (!has_vip(nodes)).then(|| {
        advice(format!("{loss} while that one machine is off. To prevent it, {first}run `router-hosts vip add IP` on each machine, and enter that address"))
    })
}

/// The nodes of a site that answer, without witnesses.
fn nodes_of<'a>(status: &'a Status, site: &str) -> Vec<&'a NodeStatus> {
    let is_witness =
        |node: &NodeStatus| node.published.as_ref().is_some_and(|it| it.path.is_empty());
    let nodes = status
        .nodes
        .iter()
        .filter(|it| it.reachable && !is_witness(it));
    nodes
        .filter(|it| it.site.as_deref().unwrap_or_default() == site)
        .collect()
}

fn no_node() -> SetupStep {
    advice("No node of this site answers: start one, and add the router again")
}

/// A placeholder if the node is known by a name.
fn ip_of(node: &NodeStatus) -> String {
    let address = node.address.parse::<SocketAddr>();
    address.map_or_else(
        |_| format!("{PLACEHOLDER}{}", node.name),
        |it| it.ip().to_string(),
    )
}

fn dns_connect(node: &NodeStatus, words: &[&str]) -> String {
    let shell = Shell {
        has_sudo: node.has_sudo,
        ..Shell::default()
    };
    shell.spell(Task::RunAsRoot(&[&["dns", "connect"], words].concat()))
}

/// A step with lines to enter.
pub fn step(text: impl Display, lines: impl Display) -> SetupStep {
    SetupStep {
        text: text.to_string(),
        lines: Some(lines.to_string()),
    }
}

fn advice(text: impl Display) -> SetupStep {
    SetupStep {
        text: text.to_string(),
        lines: None,
    }
}

#[cfg(test)]
mod tests;
