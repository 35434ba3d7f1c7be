//! Faults that cost devices answers while each older test of the machines still passes.

use std::time::Instant;

use super::*;

#[test]
fn dns_works_only_on_evidence() {
    side_by_side(named![
        a_holder_whose_upstream_server_refuses_is_reported_before_the_address_moves,
        a_standby_that_misses_three_advertisements_gives_the_address_back,
        a_holder_whose_service_hangs_is_reported_also_after_its_node_has_stopped,
        a_holder_that_does_not_listen_at_the_address_fails_without_a_standby,
        a_standby_without_public_names_lets_no_holder_leave,
    ]);
}

/// An upstream server at port 5353 that answers NXDOMAIN, or REFUSED once /tmp/refuse exists.
const REFUSING_SERVER: &str = r#"python3 -uc '
import os, socket
own = socket.socket(type=socket.SOCK_DGRAM)
own.bind(("192.168.1.99", 5353))
while True:
    query, client = own.recvfrom(512)
    code = 5 if os.path.exists("/tmp/refuse") else 3
    own.sendto(query[:2] + bytes([0x81, 0x80 | code]) + query[4:], client)
' >/dev/null 2>&1 </dev/null &"#;

impl Lan {
    /// Waits until the status on a machine has a problem with this code and is not healthy, and prints how long that took.
    #[track_caller]
    fn until_problem(&self, place: usize, code: &str) {
        let start = Instant::now();
        let status = "router-hosts status -f json >/tmp/status || true";
        until(
            &self.machines[place],
            &format!(
                "{status}; grep -q '\"{code}\"' /tmp/status && ! grep -q '\"healthy\"' /tmp/status"
            ),
        );
        eprintln!("{code}: after {:.1?}", start.elapsed());
    }

    fn dns_state(&self, place: usize) -> serde_json::Value {
        self.machines[place].json("router-hosts status || true")["dns"]["state"].take()
    }
}

fn a_holder_whose_upstream_server_refuses_is_reported_before_the_address_moves() {
    let lan = Lan::with_nodes(2);
    lan.device.run(REFUSING_SERVER);
    lan.run(
        A,
        &format!(
            "sed -i 's/^server=.*/&#5353/' /etc/dnsmasq.conf; {RESTART_RESOLVER}; {ADD} --prefer"
        ),
    );
    until(&lan.machines[A], &has_rank(224));
    lan.answers_from(A);
    lan.until_proven();
    lan.device.run("touch /tmp/refuse");
    lan.until_problem(B, "VIP_UPSTREAM");
    assert_eq!(lan.dns_state(B), "impaired");
    lan.run(A, HOLDS);
    lan.answers_from(B);
}

/// B has the higher IP address, which wins between equal priorities.
fn a_standby_that_misses_three_advertisements_gives_the_address_back() {
    let lan = Lan::started("");
    assert_eq!(lan.settled_moves(), 0);
    lan.run(
        B,
        &format!(
            "nft add rule ip test input ip protocol 112 drop
            until {HOLDS}; do sleep 0.05; done; nft flush chain ip test input"
        ),
    );
    assert_eq!(lan.settled_moves(), 1);
    lan.run(B, &format!("! {HOLDS}"));
    lan.answers_from(A);
}

fn a_holder_whose_service_hangs_is_reported_also_after_its_node_has_stopped() {
    let lan = Lan::with_nodes(2);
    lan.until_proven();
    lan.run(A, "kill -STOP $(cat /run/router-hosts-vip.pid)");
    lan.until_problem(B, "VIP_SERVICE_HANGS");
    assert_eq!(lan.dns_state(B), "unknown");
    lan.run(A, "systemctl stop router-hosts");
    lan.until_problem(B, "VIP_KEPT");
    assert_eq!(lan.dns_state(B), "unknown");
    lan.run(
        A,
        &format!("{HOLDS}; kill -CONT $(cat /run/router-hosts-vip.pid)"),
    );
    lan.answers_from(B);
}

fn a_holder_that_does_not_listen_at_the_address_fails_without_a_standby() {
    let lan = Lan::with_nodes(1);
    lan.until_status_has(A, "DNS works at 192.168.1.53");
    let settings = "listen-address=127.0.0.1,192.168.1.11\\nbind-interfaces\\n";
    lan.run(
        A,
        &format!("printf '{settings}' >>/etc/dnsmasq.conf; {RESTART_RESOLVER}"),
    );
    lan.until_problem(A, "VIP_ADDRESS_SILENT");
    assert_eq!(lan.dns_state(A), "fails");
    lan.run(
        A,
        &format!(
            "sed -i '/^listen-address/d; /^bind-interfaces/d' /etc/dnsmasq.conf; {RESTART_RESOLVER}"
        ),
    );
    lan.until_status_has(A, "DNS works at 192.168.1.53");
}

fn a_standby_without_public_names_lets_no_holder_leave() {
    let lan = Lan::with_nodes(2);
    lan.until_proven();
    lan.block(B, UPSTREAM);
    lan.until_problem(A, "VIP_UPSTREAM");
    lan.until_dns_without_a("unknown");
    for command in [
        "router-hosts vip remove 192.168.1.53",
        "router-hosts cluster leave --yes",
    ] {
        lan.machines[A].fails(command, &["n12 gets no answers for public names"]);
    }
    lan.unblock(B);
    lan.until_proven();
    lan.run(A, "router-hosts vip remove 192.168.1.53");
    lan.answers_from(B);
}
