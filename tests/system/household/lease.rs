//! The boxes of the shape `dhcp` get their address, their route and their DNS server from the router's dnsmasq.

use super::machine::Machine;
use super::model::Model;
use super::network::{INTERNET, VIRTUAL_ADDRESS, shell};
use super::steps::{Fault, Place, Shape};

impl Machine {
    /// Gets a lease with BusyBox. The cable is plugged in for that; the house pulls it again if the model says so.
    pub(crate) fn lease(&self, model: &Model, place: Place) -> Result<(), String> {
        if model.shape != Shape::Dhcp {
            return Ok(());
        }
        let (name, address, interface) = (
            model.name(place),
            model.address(place),
            model.interface(place),
        );
        let server = if model.gives_virtual_address {
            VIRTUAL_ADDRESS
        } else {
            INTERNET
        };
        let cable = &model.cables(Fault::Link(place))[0];
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path().display();
        shell(&format!(
            "ip link set dev {cable} up
            dnsmasq -C /dev/null --pid-file={directory}/dhcp.pid -u nobody -p 0 -zi lan1 --leasefile-ro --no-ping --quiet-dhcp \
                --dhcp-range=192.168.1.0,static,1d --dhcp-host={name},{address} --dhcp-option=option:dns-server,{server}"
        ));
        let leased = self.run(&format!(
            "cat >/tmp/bound <<'END'\n{SCRIPT}\nEND
            chmod +x /tmp/bound; busybox udhcpc -fqn -t 30 -T 1 -i {interface} -x hostname:{name} -s /tmp/bound"
        ));
        shell(&format!(
            "id=$(cat {directory}/dhcp.pid); kill $id; while ss -Hlun sport = 67 | grep -q .; do sleep 0.05; done"
        ));
        leased.map(drop)
    }
}

/// What the client does with a lease.
const SCRIPT: &str = r#"#!/bin/sh -e
[ "$1" = bound ] || exit 0
ip address replace "$ip/$mask" dev "$interface" valid_lft "$lease" preferred_lft "$lease"
ip route replace default via "$router"
echo "nameserver $dns" >/etc/resolv.conf"#;
