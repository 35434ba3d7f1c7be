//! Faults that only another machine sees, and machines whose names may be old.

use super::*;

#[test]
fn other_machines_see_what_devices_would_get() {
    side_by_side(named![
        a_standby_behind_a_firewall_is_unfit,
        a_standby_that_would_not_listen_is_unfit,
        a_firewall_for_tcp_is_reported,
        lost_names_move_the_address_and_a_stopped_machine_still_asks_there,
        a_second_owner_is_reported_with_its_mac,
        a_name_that_is_not_localised_is_reported,
        a_route_moves_the_address_and_a_rule_for_the_own_address_is_no_proof,
        rules_that_are_unknown_or_favour_the_own_ipv6_address_are_no_proof,
        two_machines_do_not_give_up_the_address_at_once,
        a_sound_machine_wins_the_claim_and_names_the_earlier_holder,
        a_resolver_without_a_check_loses_the_address,
        a_restored_cluster_takes_the_address_from_a_machine_without_a_node,
    ]);
}

fn a_standby_behind_a_firewall_is_unfit() {
    let lan = Lan::with_nodes(2);
    lan.until_proven();
    lan.reports(
        B,
        &format!("nft add rule ip test input {QUERIES} drop"),
        "n12 cannot take 192.168.1.53: n11 gets no answers from it at 192.168.1.12",
    );
    lan.until_dns_without_a("ends");
    lan.machines[A].fails("router-hosts vip remove 192.168.1.53", &["no other node"]);
    lan.unblock(B);
    lan.until_proven();
}

fn a_standby_that_would_not_listen_is_unfit() {
    let lan = Lan::with_nodes(2);
    lan.until_proven();
    let settings = "listen-address=127.0.0.1,192.168.1.12\\nbind-interfaces\\n";
    lan.reports(
        B,
        &format!("printf '{settings}' >>/etc/dnsmasq.conf; {RESTART_RESOLVER}"),
        "n12 cannot take 192.168.1.53: dnsmasq would not listen at 192.168.1.53",
    );
    lan.until_dns_without_a("ends");
    let remedy = "s/^bind-interfaces/bind-dynamic\\nlisten-address=192.168.1.53/";
    lan.run(
        B,
        &format!("sed -i '{remedy}' /etc/dnsmasq.conf; {RESTART_RESOLVER}"),
    );
    lan.until_proven();
}

fn lost_names_move_the_address_and_a_stopped_machine_still_asks_there() {
    let lan = Lan::with_nodes(2);
    let rebind = "echo stop-dns-rebind >>/etc/dnsmasq.conf";
    lan.run(A, &format!("{ADD} --prefer; {rebind}; {RESTART_RESOLVER}"));
    until(&lan.machines[A], &has_rank(208));
    lan.answers_from(B);
    lan.run(A, "systemctl stop router-hosts-vip");
    lan.block(B, QUERIES);
    lan.until_status_has(A, "192.168.1.53 does not answer n11");
}

fn a_firewall_for_tcp_is_reported() {
    let lan = Lan::with_nodes(2);
    lan.run(
        A,
        "nft add rule ip test input iifname eth0 tcp dport 53 drop",
    );
    // Without a restart of the standby's node, its next test could be 5 minutes away.
    lan.reports(
        B,
        "systemctl restart router-hosts",
        "permit TCP port 53 in the firewall of n11",
    );
    lan.unblock(A);
    lan.until_proven();
    assert_eq!(lan.moves(), 0);
}

fn a_name_that_is_not_localised_is_reported() {
    let lan = Lan::with_nodes(1);
    lan.run(A, "router-hosts host add nas.lan 192.168.1.20 --additional");
    lan.run(
        A,
        &format!("echo localise-queries >>/etc/dnsmasq.conf; {RESTART_RESOLVER}"),
    );
    let fact = "192.168.1.53 answers nas.lan also with its addresses in other networks";
    lan.until_status_has(A, fact);
    let said = lan.run(A, &format!("{ADD} 2>&1"));
    assert!(said.contains(fact), "{said}");
    let gives = |own: usize| {
        let count = |at| format!("$(dig +short @192.168.1.{at} nas.lan | grep -c '^[0-9]')");
        let script = format!("test {}{} = {own}2", count(11), count(53));
        until(&lan.device, &script);
    };
    gives(1);

    // The remedy makes the answers equal, and ends the warning.
    lan.run(
        A,
        &format!("sed -i /localise-queries/d /etc/dnsmasq.conf; {RESTART_RESOLVER}"),
    );
    gives(2);
    until(
        &lan.machines[A],
        "router-hosts status -f json >/tmp/status; grep -qF 192.168.1.53 /tmp/status; ! grep localise-queries /tmp/status",
    );
}

fn a_second_owner_is_reported_with_its_mac() {
    let lan = Lan::with_nodes(1);
    let warned = lan.run(
        A,
        "router-hosts host add tv.lan 192.168.1.53 --mac 00:00:5e:00:53:01 2>&1",
    );
    assert!(warned.contains("is the virtual IP"), "{warned}");
    let mac = lan
        .device
        .run("ip address add 192.168.1.53/32 dev eth0; ip -br link show eth0 | awk '{ print $3 }'");
    lan.until_status_has(
        A,
        &format!("has that address, too, with the MAC {}", mac.trim()),
    );
    lan.until_status_has(A, "give that device another address");
    lan.device.run("ip address del 192.168.1.53/32 dev eth0");
    lan.until_status_has(A, "\"healthy\"");
}

fn a_route_moves_the_address_and_a_rule_for_the_own_address_is_no_proof() {
    let lan = Lan::with_nodes(2);
    lan.block(B, "ip daddr != 192.168.1.12 udp dport 53");
    lan.until_status_has(A, "n12 stands by for 192.168.1.53, but it is not confirmed");
    lan.until_dns_without_a("unknown");
    lan.run(
        B,
        "nft insert rule ip test input ip daddr 192.168.1.53 udp dport 53 accept",
    );
    lan.reports(
        A,
        "ip route add blackhole 192.168.1.96/28",
        "its route `blackhole 192.168.1.96/28`",
    );
    lan.answers_from(B);
}

fn rules_that_are_unknown_or_favour_the_own_ipv6_address_are_no_proof() {
    let lan = Lan::with_nodes(2);
    let failure = "cannot test whether a route or the firewall blocks the address: `nft";
    let said = lan.run(B, &format!("mount --bind /bin/false /usr/sbin/nft; {ADD}"));
    assert!(said.contains(failure), "{said}");
    lan.until_status_has(A, &format!("but it is not proven, because it {failure}"));
    lan.until_dns_without_a("unknown");

    let rule = "ip6 daddr != fd00::12 udp dport 53 drop";
    let said = lan.run(
        B,
        &format!(
            "umount /usr/sbin/nft; ip address add fd00::12/64 dev eth0 nodad
            nft 'add table inet six; add chain inet six input {{ type filter hook input priority 0; }}
            add rule inet six input {rule}'; {ADD} --ipv6 fd00::53 --no-service"
        ),
    );
    let remedy = "permit port 53 for the destination 192.168.1.53 and fd00::53";
    assert!(said.contains(&format!("`{rule}`: {remedy}")), "{said}");
    lan.run(B, "systemctl restart router-hosts-vip");
    let findings = "/run/router-hosts-vip/findings.toml";
    until(&lan.machines[B], &format!("grep -q '{rule}' {findings}"));
}

fn two_machines_do_not_give_up_the_address_at_once() {
    let lan = Lan::with_nodes(2);
    let remove = "router-hosts vip remove 192.168.1.53";
    lan.until_proven();
    // B has passed the guard, and its service still runs.
    let held = format!(
        "mkdir /run/held; printf '#!/bin/sh\\ntouch /tmp/passed; until [ -e /tmp/go ]; do sleep 0.1; done
        exec /run/tools/systemctl \"$@\"' >/run/held/systemctl; chmod +x /run/held/systemctl
        (PATH=/run/held:$PATH {remove} && touch /tmp/removed) >/dev/null 2>&1 </dev/null &"
    );
    lan.run(B, &held);
    until(&lan.machines[B], "[ -e /tmp/passed ]");
    for command in [remove, "router-hosts cluster leave --yes"] {
        lan.machines[A].fails(command, &["a command on n12 is giving up the address"]);
    }
    lan.run(B, "touch /tmp/go");
    until(&lan.machines[B], "[ -e /tmp/removed ]");
    assert_eq!(lan.moves(), 0);
}

fn a_sound_machine_wins_the_claim_and_names_the_earlier_holder() {
    let lan = Lan::with_nodes(3);
    lan.run(C, "systemctl stop router-hosts");
    until(&lan.machines[C], &has_rank(164));
    lan.until_dns_without_a("stays");
    lan.block(A, QUERIES);
    assert_claim(&lan);
    lan.until_status_has(
        A,
        "n12 took 192.168.1.53 because it got no answer there from n11",
    );
}

fn a_resolver_without_a_check_loses_the_address() {
    let lan = Lan::with_nodes(2);
    lan.run(A, &format!("{ADD} --prefer"));
    until(&lan.machines[A], &has_rank(224));
    let undone = lan.run(A, "router-hosts dns connect --undo -f table");
    assert!(undone.contains("still shares 192.168.1.53"), "{undone}");
    until(&lan.machines[A], &has_rank(208));
    lan.answers_from(B);
    lan.machines[B].fails(
        "router-hosts vip remove 192.168.1.53",
        &["not confirmed that n11"],
    );
    lan.run(B, "router-hosts dns connect --undo");
    until(&lan.machines[A], &has_rank(224));
    until(&lan.machines[B], &has_rank(220));
    let listed = lan.run(
        B,
        "router-hosts vip remove 192.168.1.53 --force; router-hosts vip list",
    );
    assert!(
        listed.contains("n11") && !listed.contains("n12"),
        "{listed}"
    );
    lan.run(B, &format!("{ADD} 2>&1 | grep 'not confirmed that n12'"));
}

fn a_restored_cluster_takes_the_address_from_a_machine_without_a_node() {
    let lan = Lan::of(&[""; 2]);
    lan.run(
        A,
        &format!("router-hosts cluster init --connect --entries leave; {ADD} --no-prefer"),
    );
    until(&lan.machines[A], &has_rank(220));
    let files = lan.run(
        A,
        "cd /tmp; router-hosts backup create home.backup >/dev/null 2>&1
        tar -c home.backup | base64",
    );
    lan.run(B, &format!("cd /tmp; echo '{files}' | base64 -d | tar -x"));
    lan.machines[B].fails(
        "router-hosts cluster init --restore /tmp/home.backup --connect --entries leave --take-over",
        &["192.168.1.11 holds it with VRRP"],
    );
    lan.run(A, "systemctl stop router-hosts");
    until(&lan.machines[A], &has_rank(164));
    lan.run(B, ADD);
    lan.answers_from(B);
    let withdraw = "router-hosts dns withdraw -f table";
    lan.run(
        A,
        &format!("{withdraw} | grep 'still shares'; systemctl stop router-hosts-vip"),
    );
    assert!(!lan.run(A, withdraw).contains("still shares"));
}
