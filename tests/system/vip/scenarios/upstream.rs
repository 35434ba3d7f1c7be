//! Machines that get their upstream servers by DHCP. The device is the only real one.

use super::*;

const PIN: &str = "router-hosts dns connect --apply --pin-upstream";
const PINNED: &str =
    "grep -sE '^(server=|no-resolv)' /etc/dnsmasq.d/router-hosts-connect.conf | xargs";
const KEPT: &str = "grep -rhE '^(server=|no-resolv)' /etc/dnsmasq.d | xargs";
const MARKER: &str = "loop.router-hosts-check.internal TXT";
const LINES: &str = "server=192.168.1.99 no-resolv\n";

#[test]
fn dhcp_makes_no_lasting_loop() {
    side_by_side(named![
        a_user_who_declines_is_warned_and_the_remedy_ends_the_loop,
        a_resolver_without_an_upstream_server_gets_the_gateway,
        a_terminal_is_asked_and_the_servers_outlast_the_undo,
        two_members_without_a_virtual_address_find_the_gateway,
    ]);
}

#[test]
fn fresh_resolvers_answer_like_the_first() {
    let lan = Lan::of(&[
        "",
        "",
        "domain=lan\nexpand-hosts\nlocal=/lan/example.net/\nserver=/home/192.168.1.99",
    ]);
    lan.device.run(&format!("printf 'address=/net/203.0.113.1\\nhost-record=laptop.home,10.0.0.2\\n' >>/etc/dnsmasq.conf; {RESTART_RESOLVER}"));
    lan.run(C, &format!("sed -i 's,^txt-record=.*,address=/doubleclick.net/0.0.0.0,' /etc/dnsmasq.conf; {RESTART_RESOLVER}; router-hosts init --connect --entries leave"));
    lan.lease(B, "192.168.1.13 2001:db8:1::1");
    lan.use_unbound("access-control: 192.168.1.0/24 allow");
    lan.run(A, "mkdir -p /var/lib/unbound");
    for place in [B, A] {
        let printed = lan.join(place, C);
        for expected in [
            "takes the domain rules of n13",
            "they differ for 1 name.",
            "Only n13 blocks ads",
        ] {
            assert!(printed.contains(expected), "{printed}");
        }
    }
    assert_eq!(
        lan.run(B, PINNED),
        "server=192.168.1.99 no-resolv server=/home/192.168.1.99\n"
    );

    let answers = |number: u8| {
        lan.device.run(&format!(
            "dig @192.168.1.{number} +short camera.lan laptop.home www.example.net | xargs"
        ))
    };
    lan.run(C, "router-hosts host add camera 10.0.0.1 --wait=answering");
    assert_eq!([11, 12, 13].map(answers), ["10.0.0.1 10.0.0.2\n"; 3]);
    until(
        &lan.device,
        &format!("dig @192.168.1.11 +short {MARKER} | grep router-hosts"),
    );
    lan.run(A, "router-hosts cluster leave --keep-names --yes");
    assert_eq!(answers(11), "10.0.0.1 10.0.0.2\n");
    lan.run(
        A,
        "grep forward-addr /etc/unbound/unbound.conf.d/forwarded-domains.conf",
    );
    lan.run(B, "router-hosts cluster leave --keep-names --yes");
    assert_eq!(answers(12), "10.0.0.1 10.0.0.2\n");
    assert!(lan.run(B, KEPT).contains("server=/home/192.168.1.99"));
}

#[test]
fn a_named_server_replaces_the_provisional_one() {
    let lan = Lan::of(&[
        "server=/home/192.168.1.99",
        "host-record=tv.lan,10.0.0.1",
        "",
    ]);
    lan.run(A, "router-hosts init --connect --entries leave");
    lan.run(
        B,
        "printf 'no-resolv\\nserver=192.168.1.13\\n' >/etc/dnsmasq.d/router-hosts-connect.conf",
    );
    lan.lease(B, "192.168.1.13");
    lan.run(B, "ip route replace default via 192.168.1.13");
    let token = lan.machines[A].json("router-hosts invite")["token"].take();
    lan.run(B, &format!("router-hosts join {token} --no-connect"));
    let printed = lan.run(
        B,
        "router-hosts dns connect --apply --upstream 192.168.1.99 -f table",
    );
    assert!(printed.contains("bypasses 192.168.1.13."), "{printed}");
    assert_eq!(
        lan.run(B, PINNED),
        "no-resolv server=192.168.1.99 server=/home/192.168.1.99\n"
    );
}

#[test]
fn a_connection_without_a_status_leaves_the_site_to_the_next_one() {
    let lan = Lan::of(&["server=/home/192.168.1.99", "", ""]);
    lan.lease(B, "192.168.1.99");
    lan.run(A, "router-hosts init --connect --entries leave");
    let token = lan.machines[A].json("router-hosts invite")["token"].take();
    lan.run(B, &format!("router-hosts join {token} --no-connect"));
    // The node opens its DNS port only after it has applied its own membership.
    lan.run(A, "router-hosts host add tv.lan 10.0.0.1");
    until(&lan.machines[B], "grep tv.lan /etc/hosts");
    for place in [B, A] {
        lan.run(place, "systemctl stop router-hosts");
    }
    let connect = "router-hosts dns connect --apply --entries leave -f table";
    let printed = lan.run(B, connect);
    assert!(printed.contains("resolvers are unknown"), "{printed}");
    // A server that the user names meanwhile stays.
    lan.run(B, &format!("{connect} --upstream 192.168.1.13"));

    lan.run(A, "systemctl restart router-hosts");
    until(
        &lan.machines[B],
        "router-hosts status -f table | grep '^n11 .* right'",
    );
    let printed = lan.run(B, connect);
    let lines = lan.run(B, PINNED);
    assert!(lines.contains("/home/192.168.1.99"), "{lines}{printed}");
    assert!(lines.contains("server=192.168.1.13"), "{lines}{printed}");
}

/// C is the gateway.
#[test]
fn a_gateway_that_forwards_back_is_no_upstream_server() {
    let lan = Lan::of(&[""; 3]);
    let forward_to = |number: u8| {
        lan.run(C, &format!("sed -i 's/^server=.*/server=192.168.1.{number}/' /etc/dnsmasq.conf; {RESTART_RESOLVER}"));
    };
    lan.run(A, "router-hosts init --connect --entries leave");
    forward_to(11);
    until(
        &lan.device,
        &format!("dig @192.168.1.13 +short {MARKER} | grep router-hosts"),
    );
    lan.lease(B, "192.168.1.13");
    lan.run(B, "ip route replace default via 192.168.1.13");
    lan.block(B, UPSTREAM);
    let printed = lan.join(B, A);
    assert!(
        printed.contains("192.168.1.13 forwards queries back"),
        "{printed}"
    );
    assert_eq!(lan.run(B, PINNED), "\n");
    lan.machines[B].fails(
        "router-hosts init --if-not-exists --vip 192.168.1.53",
        &[
            "gets no virtual IP",
            "--upstream IP",
            "vip add 192.168.1.53",
        ],
    );

    // The loop begins after the gateway has been pinned.
    forward_to(99);
    lan.run(B, PIN);
    forward_to(11);
    lan.unblock(B);
    lan.run(B, "systemctl restart router-hosts");
    let dangers = "$(router-hosts doctor | grep -c 'n12 asks 192.168.1.13 for Internet names')";
    until(&lan.machines[A], &format!("[ {dangers} = 1 ]"));
    let printed = lan.run(B, "router-hosts vip add 192.168.1.53 -f table 2>&1");
    assert!(
        printed.contains("192.168.1.13 forwards queries back"),
        "{printed}"
    );
    lan.run(B, PIN);
    assert_eq!(lan.run(B, PINNED), "no-resolv server=192.168.1.99\n");
    until(&lan.machines[A], &format!("[ {dangers} = 0 ]"));
}

impl Lan {
    fn join(&self, place: usize, first: usize) -> String {
        let token = self.machines[first].json("router-hosts invite")["token"].take();
        self.run(
            place,
            &format!("router-hosts join {token} --connect --entries leave -f table 2>&1"),
        )
    }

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
        lan.run(A, "router-hosts init --connect --entries leave");
        lan.lease(A, "192.168.1.99");
        lan
    }
}

fn a_user_who_declines_is_warned_and_the_remedy_ends_the_loop() {
    let lan = Lan::of_one_with_lease();
    let declined = format!("echo n | script -qec '{ADD}' /dev/null");
    for command in ["router-hosts dns connect", &declined] {
        let printed = lan.run(A, command);
        assert!(printed.contains(PIN), "{printed}");
    }
    assert_eq!(lan.run(A, PINNED), "\n");
    lan.lease(A, "192.168.1.53");
    lan.run(A, "ip route replace default via 192.168.1.99");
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
    lan.run(A, "router-hosts init --connect --entries leave");
    lan.join(B, A);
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
