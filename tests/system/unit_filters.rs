//! A whole node under the filters of its systemd unit for system calls and address families.
//!
//! A forbidden call fails with an error and does not end the node, so the test uses each part of the node.

use test_support::needs;

use crate::support::namespaces::Machine;

const UNIT: &str = "/etc/systemd/system/router-hosts.service";

/// The Python of the system, which has the packages of Debian.
const PYTHON: &str = "/usr/bin/python3";

/// A machine with dnsmasq, a lease, the address of a VPN, and a global IPv6 address.
const MACHINE: &str = r#"ip link add eth0 type veth peer name eth1
ip link set eth0 up
ip link set eth1 up
ip address add 192.168.1.11/24 dev eth0
ip address add 10.8.0.1/24 dev eth0
ip address add 2001:db8::11/64 dev eth0 nodad
mkdir -p /var/lib/dhcp
printf 'lease 192.168.1.120 {\n  ends never;\n  binding state active;\n  client-hostname "laptop";\n}\n' >/var/lib/dhcp/dhcpd.leases
echo no-resolv >/etc/dnsmasq.conf
systemctl restart dnsmasq
router-hosts cluster init --name attic --address 192.168.1.11:50051 --connect
router-hosts web trust -o /run/root.pem"#;

const CURL: &str = "curl --disable --silent --show-error --fail --noproxy '*' -o /dev/null";

#[test]
fn a_whole_node_works_under_the_filters_of_its_unit() {
    needs::programs(&["systemd-analyze", "curl"]);
    needs::python(PYTHON, "seccomp");
    let machine = Machine::boot();
    machine.run(MACHINE);
    let script = include_str!("unit_filters/exec.py");
    machine.run(&format!("cat >/run/exec.py <<'SCRIPT'\n{script}SCRIPT"));
    machine.run(&format!(
        "sed -i 's,^ExecStart=,&{PYTHON} /run/exec.py {UNIT} ,' {UNIT}; systemctl restart router-hosts"
    ));
    machine.until("router-hosts status");
    machine.run("grep -x 'Seccomp:.2' /proc/$(cat /run/router-hosts.pid)/status");

    // The log, the hosts file, the hook and the resolver check; then the DNS port and the leases.
    machine.run("router-hosts host add nas.lan 192.168.1.8 --wait=answering");
    machine.run("router-hosts record add '*.apps.lan' A 192.168.1.9");
    machine.until("dig @127.0.0.1 +short wiki.apps.lan | grep -x 192.168.1.9");
    machine.run("sed -i s/laptop/tablet/ /var/lib/dhcp/dhcpd.leases");
    machine.until("dig @127.0.0.1 +short tablet.lan | grep -x 192.168.1.120");
    machine.until("router-hosts health");

    // The page needs the list of interfaces for its certificate, and to admit a neighbour with a global address.
    let by_vpn = format!("{CURL} --cacert /run/root.pem https://10.8.0.1:8053/");
    let by_neighbour = format!("{CURL} --insecure 'https://[2001:db8::11]:8053/'");
    machine.until(&by_vpn);
    machine.run(&by_neighbour);
    machine
        .run("systemctl stop router-hosts; ! grep -E 'not permitted|not supported' /var/lib/log");

    // The filters are in effect: without netlink, the same request fails.
    machine.run(&format!(
        "sed -i '/^RestrictAddressFamilies=/s/ AF_NETLINK//' {UNIT}; systemctl restart router-hosts"
    ));
    machine.until(&format!("{CURL} --insecure https://10.8.0.1:8053/"));
    machine.fails(&by_neighbour, &["curl: "]);
    machine.until("grep 'cannot list the addresses of this machine' /var/lib/log");
}
