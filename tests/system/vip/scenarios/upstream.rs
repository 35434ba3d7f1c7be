//! Machines that get their upstream servers by DHCP. The device is the only real one.

use super::*;

const PIN: &str = "router-hosts dns connect --apply --pin-upstream";
const PINNED: &str =
    "grep -sE '^(server=|no-resolv)' /etc/dnsmasq.d/router-hosts-connect.conf | xargs";
const KEPT: &str = "grep -rhE '^(server=|no-resolv)' /etc/dnsmasq.d | xargs";
const LINES: &str = "server=192.168.1.99 no-resolv\n";

#[test]
fn dhcp_makes_no_lasting_loop() {
    side_by_side(named![
        a_script_is_warned_and_the_remedy_returns_to_the_earlier_server,
        a_resolver_without_an_upstream_server_gets_the_gateway,
        a_terminal_is_asked_and_the_servers_outlast_the_undo,
        two_members_without_a_virtual_address_find_the_gateway,
    ]);
}

impl Lan {
    /// As a client of DHCP does.
    fn lease(&self, place: usize, servers: &str) {
        self.run(
            place,
            &format!(
                "printf 'nameserver %s\\n' {servers} >/etc/resolv.conf
            ip address change 192.168.1.1{}/24 dev eth0 valid_lft 9000 preferred_lft 9000
            sed -i '/no-resolv/d; /^server=/d' /etc/dnsmasq.conf; {RESTART_RESOLVER}",
                place + 1
            ),
        );
    }

    fn of_one_with_lease() -> Self {
        let lan = Self::of(&[""]);
        lan.run(A, "router-hosts init --connect");
        lan.lease(A, "192.168.1.99");
        lan
    }
}

fn a_script_is_warned_and_the_remedy_returns_to_the_earlier_server() {
    let lan = Lan::of_one_with_lease();
    for command in ["router-hosts dns connect", ADD] {
        let printed = lan.run(A, command);
        assert!(printed.contains(PIN), "{printed}");
    }
    assert_eq!(lan.run(A, PINNED), "\n");
    lan.lease(A, "192.168.1.53");
    let only = &lan.machines[A];
    only.fails(
        &format!("{PIN} --upstream 192.168.1.53"),
        &["is an address of the cluster"],
    );
    only.fails(
        &format!("{PIN} --upstream 192.168.1.98"),
        &["192.168.1.98 does not answer"],
    );
    Printed::of("VipLoop", "forwards to its own virtual IP", &[only]).ends_it();
    assert_eq!(lan.run(A, PINNED), LINES);
    until(
        &lan.device,
        "dig @192.168.1.53 a.example.com | grep NXDOMAIN",
    );
}

fn a_resolver_without_an_upstream_server_gets_the_gateway() {
    let lan = Lan::of_one_with_lease();
    lan.run(A, "ip route replace default via 192.168.1.99");
    lan.lease(A, "192.168.1.11");
    Printed::of(
        "NoUpstream",
        "n11 has no upstream server",
        &[&lan.machines[A]],
    )
    .ends_it();
    assert_eq!(lan.run(A, PINNED), LINES);

    lan.run(A, "router-hosts cluster leave --keep-names --yes");
    assert_eq!(lan.run(A, KEPT), LINES);
    until(
        &lan.device,
        "dig @192.168.1.11 a.example.com | grep NXDOMAIN",
    );
}

fn a_terminal_is_asked_and_the_servers_outlast_the_undo() {
    let lan = Lan::of_one_with_lease();
    let printed = lan.run(A, &format!("echo | script -qec '{ADD}' /dev/null"));
    assert!(
        printed.contains("Give dnsmasq a fixed server?") && !printed.contains(PIN),
        "{printed}"
    );
    assert_eq!(lan.run(A, PINNED), LINES);
    lan.run(A, "router-hosts dns connect --undo");
    assert_eq!(lan.run(A, KEPT), LINES);
}

fn two_members_without_a_virtual_address_find_the_gateway() {
    let lan = Lan::of(&[""; 2]);
    let invitation =
        lan.machines[A].json("router-hosts init --connect >/dev/null; router-hosts invite");
    lan.run(
        B,
        &format!("router-hosts join {} --connect", invitation["token"]),
    );
    for place in [A, B] {
        lan.lease(place, "192.168.1.11 192.168.1.12");
    }
    let both = Vec::from_iter(&lan.machines);
    let remedy = Printed::of("VipLoop", "n11 forwards to n12, which forwards back", &both);
    lan.machines[A].fails(PIN, &["no upstream server", "--upstream IP"]);
    lan.run(A, "ip route replace default via 192.168.1.99");
    remedy.ends_it();
    assert_eq!(lan.run(A, PINNED), LINES);
}
