//! A whole node under the filters of its systemd unit for system calls and address families.
//!
//! A forbidden call fails with an error and does not end the node, so the test uses each part of the node.

use test_support::needs;
use test_support::script::lacks;

use crate::support::{Debian, Switch};

/// A machine with a lease, the address of a VPN, and a global IPv6 address.
const MACHINE: &str = r#"ip address add 10.8.0.1/24 dev eth0
ip address add 2001:db8::11/64 dev eth0 nodad
mkdir -p /var/lib/dhcp
printf 'lease 192.168.1.120 {\n  ends never;\n  binding state active;\n  client-hostname "laptop";\n}\n' >/var/lib/dhcp/dhcpd.leases
router-hosts cluster init --address 192.168.1.11:50051 --connect --entries leave
router-hosts web trust -o /run/root.pem"#;

/// A device in each network of the machine.
const DEVICE: &str = "ip address add 192.168.1.100/24 dev eth0
ip address add 10.8.0.100/24 dev eth0
ip address add 2001:db8::100/64 dev eth0 nodad";

const CURL: &str = "curl --disable --silent --show-error --fail --noproxy '*' -o /dev/null";

#[test]
fn a_whole_node_works_under_the_filters_of_its_unit() {
    needs::programs(&["curl"]);
    let switch = Switch::boot();
    let device = &switch.machine;
    device.run(DEVICE);
    let mut machine = Debian::boot(&switch, "attic", 11);
    machine.write("/etc/dnsmasq.d/home.conf", "no-resolv\n");
    machine.install("dnsmasq");
    machine.install_router_hosts();
    machine.log_in_as_root();
    machine.run(MACHINE);

    // The log, the hosts file, the hook and the resolver check; then the DNS port and the leases.
    machine.run("router-hosts host add nas.lan 192.168.1.8 --wait=answering");
    machine.run("router-hosts record add '*.apps.lan' A 192.168.1.9");
    device.until("dig @192.168.1.11 +short wiki.apps.lan | grep -x 192.168.1.9");
    machine.run("sed -i s/laptop/tablet/ /var/lib/dhcp/dhcpd.leases");
    device.until("dig @192.168.1.11 +short tablet.lan | grep -x 192.168.1.120");
    machine.until("router-hosts health");

    // The web UI needs the list of interfaces for its certificate, and to admit a neighbour with a global address.
    let root = machine.run("cat /run/root.pem");
    device.run(&format!("echo '{root}' >/run/root.pem"));
    let by_vpn = format!("{CURL} --cacert /run/root.pem https://10.8.0.1:8053/");
    let by_neighbour = format!("{CURL} --insecure 'https://[2001:db8::11]:8053/'");
    device.until(&by_vpn);
    device.run(&by_neighbour);
    machine.run("systemctl stop router-hosts; journalctl --sync");
    machine.run(&lacks(
        "journalctl --quiet --identifier router-hosts",
        "-E 'not permitted|not supported'",
    ));

    // The filters are in effect: without netlink, the same request fails.
    machine.run(
        "sed -i '/^RestrictAddressFamilies=/s/ AF_NETLINK//' /usr/lib/systemd/system/router-hosts.service
        systemctl daemon-reload
        systemctl start router-hosts",
    );
    device.until(&format!("{CURL} --insecure https://10.8.0.1:8053/"));
    device.fails(&by_neighbour, &["curl: "]);
    machine.until("journalctl -u router-hosts | grep 'cannot list the addresses of this machine'");
}
