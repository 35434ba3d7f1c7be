//! The settings with which a DHCP server gives a virtual address to the devices of its network.

use crate::lan::DhcpServer;
use crate::resolver::find::Resolver;
use crate::system::is_openwrt;
use client::joined::Joined;
use findings::faults::vip::ipv6_dns_option;
use hosts::trust::RouterKind;
use reports::failure::Failure;
use reports::status::{RouterState, Status};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::process::Command;
use vip::Interfaces;
use vip::Vip;

/// What the user must do at the DHCP server. It is only printed.
pub(super) struct Advice {
    /// Where the setting goes; `None` if the kind of the DHCP server is unknown.
    pub(super) place: Option<String>,
    pub(super) setting: String,
    /// The line of dnsmasq for IPv6. On OpenWrt, `commands` has that step.
    pub(super) ipv6_setting: Option<String>,
    /// The commands after it.
    pub(super) commands: Vec<String>,
    /// The router in this network that has a copy of the names.
    pub(super) copy: Option<String>,
}

/// The advice for the DHCP server of this machine, or else for one of the `routers` in the network of the address.
pub(super) fn advice(vip: &Vip, resolver: Option<&Resolver>, routers: &[RouterState]) -> Advice {
    let interfaces = Interfaces::list();
    let is_near = |router: &&RouterState| {
        let ip = router
            .address
            .parse()
            .or_else(|_| router.address.parse().map(|it: SocketAddr| it.ip()));
        matches!(ip, Ok(std::net::IpAddr::V4(ip)) if interfaces.lan_of(ip).is_some_and(|(name, _)| name == vip.interface))
    };
    let copies = routers.iter().filter(|router| router.copy.is_some());
    let copies = Vec::from_iter(copies.filter(is_near));
    let router = dhcp_router(&copies);
    let server = resolver.filter(|it| it.settings.has_dhcp());
    let has_odhcpd = Path::new("/etc/init.d/odhcpd").exists();
    let of_uci =
        is_openwrt().then(|| of_openwrt(vip, &uci_show("network"), &uci_show("dhcp"), has_odhcpd));
    let line = |tag: &str| format!("dhcp-option={tag}option:dns-server,{}", vip.address);
    let (place, (setting, commands)) = match (of_uci.flatten(), server, router) {
        (Some(steps), ..) => (GENERAL.to_owned(), steps),
        // dnsmasq tags a request with the name of its interface, which a container has another name for.
        (None, Some(server), _) if !is_openwrt() => {
            let tag = if server.has_own_network() {
                String::new()
            } else {
                format!("tag:{},", vip.interface)
            };
            (
                if server.kind.profile().is_pihole {
                    PIHOLE
                } else {
                    GENERAL
                }
                .to_owned(),
                (line(&tag), Vec::new()),
            )
        }
        (None, _, Some(router)) if RouterKind::parse(&router.kind) == Some(RouterKind::OpenWrt) => {
            let place = format!("on the router {}, if its network is `lan`", router.name);
            (place, of_other_openwrt(vip))
        }
        (None, _, None) if is_openwrt() => (OTHER_OPENWRT.to_owned(), of_other_openwrt(vip)),
        // A further line would have no effect beside one with a tag.
        (None, _, Some(router)) if names_dns_servers(router) => (
            format!(
                "on the router {}, in place of its present `dhcp-option` line for DNS servers",
                router.name
            ),
            (line(""), Vec::new()),
        ),
        _ => (GENERAL.to_owned(), (line(""), Vec::new())),
    };
    let is_tagged = server.is_some_and(|server| !server.has_own_network()) && !is_openwrt();
    let ipv6 = vip.ipv6.map(|ip| ip.to_string());
    let ipv6_line = ipv6_dns_option(is_tagged.then_some(&*vip.interface), ipv6.as_deref());
    let is_known = is_openwrt() || server.is_some() || router.is_some();
    Advice {
        ipv6_setting: commands.is_empty().then_some(ipv6_line),
        place: is_known.then_some(place),
        setting,
        commands,
        copy: router
            .or(copies.first().copied())
            .map(|router| router.name.clone()),
    }
}

impl Advice {
    /// Replaces the advice if an AdGuard Home is among the `servers` that have answered a probe.
    pub(super) fn after_probe(self, address: Ipv4Addr, servers: &[DhcpServer]) -> Self {
        let Some((place, setting)) = of_adguard(address, servers) else {
            return self;
        };
        Self {
            place: Some(place),
            setting,
            ipv6_setting: None,
            commands: Vec::new(),
            copy: self.copy,
        }
    }
}

/// Lets the `report` of a setup name the `servers` that have answered a probe.
pub(crate) fn name_dhcp_servers(report: &mut Joined, servers: &[DhcpServer]) {
    for server in servers {
        if !report.dhcp_nodes.contains(&server.name) {
            report.dhcp_nodes.push(server.name.clone());
        }
    }
    if let [address] = report.virtual_ips[..]
        && let Some((place, setting)) = of_adguard(address, servers)
    {
        report.dhcp_steps = vec![
            format!("If it is not, set it {place}:"),
            format!("  {setting}"),
        ];
    }
}

/// The place and the line for the AdGuard Homes among `servers`. Their web UI has no field for DNS servers.
fn of_adguard(address: Ipv4Addr, servers: &[DhcpServer]) -> Option<(String, String)> {
    let adguards = servers.iter().filter(|server| server.is_adguard);
    let names = Vec::from_iter(adguards.map(|server| &*server.name));
    if names.is_empty() {
        return None;
    }
    // A running AdGuard Home would overwrite the edit.
    let place = format!(
        "in the `dhcp.dhcpv4.options` list of AdGuardHome.yaml on {}, while AdGuard Home is stopped",
        findings::listed(&names)
    );
    Some((place, format!("- 6 ips {address}")))
}

/// The `uci` commands for the only virtual IP in the file at `path`, as lines for the report of a setup. Empty on other systems.
pub(crate) fn openwrt_steps(path: &Path) -> Result<Vec<String>, Failure> {
    let advice = match super::read(path)?.as_slice() {
        [vip] if is_openwrt() => advice(vip, None, &[]),
        _ => return Ok(Vec::new()),
    };
    let place = advice.place.as_deref().unwrap_or(GENERAL);
    let mut lines = vec![
        format!("If it is not, set it {place}:"),
        format!("  {}", advice.setting),
    ];
    lines.extend(advice.commands.iter().map(|command| format!("  {command}")));
    Ok(lines)
}

/// Whether another machine than the one at `own` shares `vip`, and is not known to need DHCP for its own address.
pub(super) fn has_static_peer(vip: &Vip, own: Ipv4Addr, status: &Status) -> bool {
    let mut reports = status.answer.nodes.iter().flat_map(|node| &node.vips);
    reports.any(|report| {
        let is_own = report.own_addresses.contains(&own.to_string());
        report.address == vip.address.to_string() && !is_own && !report.depends_on_dhcp
    })
}

/// The first of these routers that is known to serve DHCP.
fn dhcp_router<'r>(routers: &[&'r RouterState]) -> Option<&'r RouterState> {
    routers.iter().copied().find(|router| {
        let copy = router.copy.as_ref();
        copy.is_some_and(|copy| copy.dhcp_dns_servers.is_some())
    })
}

fn names_dns_servers(router: &RouterState) -> bool {
    let mut given = router.copy.iter().flat_map(|it| &it.dhcp_dns_servers);
    given.any(|servers| !servers.is_empty())
}

const GENERAL: &str = "in the settings of the DHCP server";

const OTHER_OPENWRT: &str =
    "as option 6 on the router that serves DHCP; for OpenWrt with the network `lan`";

/// `pihole-FTL --config` would replace the list.
const PIHOLE: &str = "as a further line of misc.dnsmasq_lines in Pi-hole (All settings > Miscellaneous), below the lines that are there";

/// The settings of a package; empty if `uci` cannot show them, which leads to the general advice.
fn uci_show(package: &str) -> String {
    let shown = Command::new("uci").args(["-X", "show", package]).output();
    String::from_utf8_lossy(&shown.map(|it| it.stdout).unwrap_or_default()).into_owned()
}

/// The advice for another router. No node knows its sections, and `lan` is the usual one.
fn of_other_openwrt(vip: &Vip) -> (String, Vec<String>) {
    let in_lan = Vip {
        interface: "br-lan".into(),
        ..vip.clone()
    };
    let dhcp = "dhcp.lan.interface='lan'\ndhcp.lan.ra='server'";
    of_openwrt(&in_lan, "", dhcp, true).unwrap_or_default()
}

/// The advice from the output of `uci show`; `None` if this router serves no DHCP on the interface.
fn of_openwrt(
    vip: &Vip,
    network: &str,
    dhcp: &str,
    has_odhcpd: bool,
) -> Option<(String, Vec<String>)> {
    let (address, interface) = (vip.address, &*vip.interface);
    // Before version 21, a network has `ifname`, and its bridge is named after the network.
    let networks = ["device", "ifname"].map(|option| sections(network, option, interface));
    let mut networks = networks
        .concat()
        .into_iter()
        .chain(interface.strip_prefix("br-"));
    let section = networks.find_map(|name| sections(dhcp, "interface", name).pop())?;
    let has = |option, value| sections(dhcp, option, value).contains(&section);
    if has("ignore", "1") {
        return None;
    }
    // The router announces the list `dns` for IPv6, or else itself. Only odhcpd reads `dns_service`, and only without a list.
    let announces = has("ra", "server") || has("dhcpv6", "server");
    let start = format!("dhcp.{section}.dns=");
    let listed = dhcp.lines().filter_map(|it| it.strip_prefix(&start));
    let listed = listed.flat_map(|it| it.split(['\'', ' ']));
    let removals = listed
        .filter(|it| it.parse::<Ipv6Addr>().is_ok())
        .map(|ip| format!("uci del_list {start}{ip}"));
    let mut commands = match vip.ipv6 {
        _ if !announces => Vec::new(),
        Some(ip) => removals.chain([format!("uci add_list {start}{ip}")]).collect(),
        None if has_odhcpd => removals.chain([format!("uci set dhcp.{section}.dns_service=0")]).collect(),
        None => vec!["# If dnsmasq serves IPv6 here, devices still get another DNS server: run vip add with --ipv6".to_owned()],
    };
    commands.extend(["uci commit dhcp", "/etc/init.d/dnsmasq reload"].map(str::to_owned));
    commands.extend((announces && has_odhcpd).then(|| "/etc/init.d/odhcpd restart".to_owned()));
    let setting = format!("uci add_list dhcp.{section}.dhcp_option=6,{address}");
    Some((setting, commands))
}

/// The names of the sections in which `option` has `value`. `uci` permits only letters, digits and `_` in a name.
fn sections<'t>(shown: &'t str, option: &str, value: &str) -> Vec<&'t str> {
    let end = format!(".{option}='{value}'");
    let name = |line: &'t str| Some(line.strip_suffix(&end)?.split_once('.')?.1);
    shown.lines().filter_map(name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NETWORK: &str =
        "network.lan.device='br-lan'\nnetwork.visitors.device='eth0.20'\nnetwork.ap.device='eth1'";
    const DHCP: &str = "dhcp.lan.interface='lan'\ndhcp.lan.ra='server'\ndhcp.cfg04fe.interface='visitors'\n\
        dhcp.ap.interface='ap'\ndhcp.ap.ignore='1'\ndhcp.old.interface='old'\n\
        dhcp.lan.dns='10.0.0.1' 'fd00::1'\ndhcp.full.interface='full'\ndhcp.full.ra='server'";

    fn lines(interface: &str, ipv6: &str) -> Option<String> {
        let text = format!(
            "[[vip]]\naddress = '10.0.0.53'\nrouter_id = 1\ninterface = '{interface}'\n{ipv6}"
        );
        let vip = vip::parse(&text).unwrap().remove(0);
        let (setting, commands) = of_openwrt(&vip, NETWORK, DHCP, interface != "br-full")?;
        Some(format!("{setting}; {}", commands.join("; ")))
    }

    #[test]
    fn only_a_router_that_serves_dhcp_is_named() {
        use proto::cluster::{DhcpOptions, Router, RouterCopy, RouterReport};
        let router = |name: &str, dhcp_options| {
            RouterState::from(Router {
                name: name.into(),
                kind: "openwrt".into(),
                report: Some(RouterReport {
                    copy: Some(RouterCopy {
                        dhcp_options,
                        ..RouterCopy::default()
                    }),
                    ..RouterReport::default()
                }),
                ..Router::default()
            })
        };
        let shed = router("shed", None);
        let hall = router("hall", Some(DhcpOptions::default()));
        assert_eq!(dhcp_router(&[&shed]), None);
        assert_eq!(dhcp_router(&[&shed, &hall]), Some(&hall));
    }

    #[test]
    fn the_advice_for_openwrt_changes_only_the_network_of_the_address() {
        assert_eq!(
            lines("eth0.20", "").unwrap(),
            "uci add_list dhcp.cfg04fe.dhcp_option=6,10.0.0.53; uci commit dhcp; /etc/init.d/dnsmasq reload"
        );
        assert!(
            lines("br-old", "")
                .unwrap()
                .contains(" dhcp.old.dhcp_option")
        );
        assert_eq!((lines("eth1", ""), lines("eth2", "")), (None, None));
    }

    #[test]
    fn an_adguard_home_that_has_answered_the_probe_is_named_with_its_line() {
        let address = Ipv4Addr::new(10, 0, 0, 53);
        let servers = [DhcpServer {
            name: "attic".into(),
            is_adguard: true,
        }];
        let mut report = Joined {
            virtual_ips: vec![address],
            ..Joined::default()
        };
        name_dhcp_servers(&mut report, &[]);
        assert!(report.dhcp_nodes.is_empty() && report.dhcp_steps.is_empty());

        name_dhcp_servers(&mut report, &servers);
        assert_eq!(report.dhcp_nodes, ["attic"]);
        assert!(report.dhcp_steps[0].contains("AdGuardHome.yaml on attic"));
        assert_eq!(report.dhcp_steps[1], "  - 6 ips 10.0.0.53");
    }

    #[test]
    fn a_router_that_announces_itself_for_ipv6_is_told_to_stop() {
        let alone = lines("br-lan", "").unwrap();
        assert!(alone.contains("; uci set dhcp.lan.dns_service=0; uci commit"));
        assert!(alone.ends_with("odhcpd restart"));
        assert!(alone.contains(".53; uci del_list dhcp.lan.dns=fd00::1; uci set"));
        let by_dnsmasq = lines("br-full", "").unwrap();
        assert!(by_dnsmasq.contains("--ipv6; uci commit") && !by_dnsmasq.contains("odhcpd"));
        let second = lines("br-lan", "ipv6 = 'fd00::53'").unwrap();
        assert!(second.contains("; uci add_list dhcp.lan.dns=fd00::53; uci commit"));
    }
}
