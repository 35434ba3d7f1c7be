//! The interfaces, addresses and cables of a box in a state of the model.

use super::model::Model;
use super::steps::Fault::{self, *};
use super::steps::{Alteration, Place, Shape};

impl Model {
    /// The address in the network of the devices.
    pub(crate) fn address(&self, place: Place) -> String {
        format!("192.168.{}.{}", self.shape.lan(place), self.host(place))
    }

    /// The address in the network of the nodes, which has the default route.
    pub(crate) fn node_address(&self, place: Place) -> String {
        format!("192.168.{}.{}", self.shape.uplink(place), self.host(place))
    }

    fn host(&self, place: Place) -> usize {
        let generation = usize::from(self.boxes[place].generation);
        match self.is_altered(place, Alteration::Address) {
            true => 60 + 10 * place + generation % 10,
            false => 100 + 50 * place + generation % 50,
        }
    }

    /// The interface with the cable to the devices.
    fn port(&self, place: Place) -> &'static str {
        ["eth0", "enp1s0"][usize::from(self.is_altered(place, Alteration::Name))]
    }

    /// The interface with [`Self::address`].
    pub(crate) fn interface(&self, place: Place) -> &'static str {
        [self.port(place), "br0"][usize::from(self.is_altered(place, Alteration::Bridge))]
    }

    /// The ends, at the router, of the cables of a [`Link`] or a [`Cable`].
    pub(crate) fn cables(&self, fault: Fault) -> Vec<String> {
        let name = self.name(fault.place().unwrap());
        let has_second = self.shape == Shape::Dual && matches!(fault, Link(_));
        let second = has_second.then(|| format!("{name}-nodes"));
        [name].into_iter().chain(second).collect()
    }

    /// A script for the router that gives the box of this process its cables, which are still down.
    pub(crate) fn plug(&self, place: Place, process: u32) -> String {
        let ends = [
            (self.shape.lan(place), self.port(place)),
            (self.shape.uplink(place), "eth1"),
        ];
        let cables = self.cables(Link(place)).into_iter().zip(ends);
        let lines = cables.map(|(cable, (lan, port))| {
            let mac = format!("02:00:00:00:0{lan}:{:02x}", self.host(place));
            format!("ip link add name {cable} master lan{lan} type veth peer name {port} address {mac} netns {process}\n")
        });
        lines.collect()
    }

    /// A script for the box that sets up its interfaces: after a boot, or after those of `before`.
    pub(crate) fn configure(&self, place: Place, before: Option<&Self>) -> String {
        let (port, interface) = (self.port(place), self.interface(place));
        let mut lines = Vec::new();
        if let Some(before) = before {
            let (old_port, old) = (before.port(place), before.interface(place));
            lines.extend(
                before
                    .prefixes(place)
                    .map(|it| format!("address delete {it} dev {old}")),
            );
            if old == "br0" && interface != old {
                lines.push("link delete br0".to_owned());
            }
            if old_port != port {
                lines.push(format!("link set {old_port} down"));
                lines.push(format!("link set {old_port} name {port}"));
            }
        }
        lines.push(format!("link set {port} up"));
        if interface == "br0" && before.is_none_or(|it| it.interface(place) != interface) {
            lines.push("link add br0 up type bridge mcast_snooping 0".to_owned());
            lines.push(format!("link set {port} master br0"));
        }
        // A box with DHCP gets its IPv4 address and its route from `lease`.
        let fixed = self
            .prefixes(place)
            .into_iter()
            .skip(usize::from(self.shape == Shape::Dhcp));
        lines.extend(fixed.map(|it| format!("address add {it} dev {interface}")));
        if self.shape == Shape::Dual {
            lines.push("-4 address flush dev eth1".to_owned());
            lines.push("link set eth1 up".to_owned());
            lines.push(format!(
                "address add {}/24 dev eth1",
                self.node_address(place)
            ));
        }
        let uplink = self.shape.uplink(place);
        if self.shape != Shape::Dhcp {
            lines.push(format!("route replace default via 192.168.{uplink}.1"));
        }
        format!("ip {}", lines.join("\nip "))
    }

    fn prefixes(&self, place: Place) -> [String; 2] {
        let ipv6 = format!("fd00:{}::1:{}/64", self.shape.lan(place), self.host(place));
        [format!("{}/24", self.address(place)), ipv6]
    }

    /// What nftables must match for a fault of a link: in arriving packets, and in leaving ones. Both
    /// directions of the tunnel arrive at the router.
    pub(crate) fn packets(&self, fault: Fault) -> [Vec<String>; 2] {
        let both = |rests: &[&str]| {
            ["iifname", "oifname"]
                .map(|way| Vec::from_iter(rests.iter().map(|it| format!("{way} {it}"))))
        };
        let across = |from, to| vec![format!("iifname lan{from} ip daddr 192.168.{to}.0/24")];
        match fault {
            Link(_) => both(&["!= lo"]),
            Cable(it) => both(&[self.interface(it)]),
            Port(_) => both(&["!= lo tcp sport 50051", "!= lo tcp dport 50051"]),
            Firewall(_) => [vec!["iifname != lo th dport 53".to_owned()], Vec::new()],
            Tunnel => [across(1, 2), across(2, 1)],
            _ => panic!("`{fault}` is no fault of a link"),
        }
    }
}
