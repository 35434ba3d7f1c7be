//! What the node does and says when names cannot reach its resolver, or the resolver has lost them.

use super::INIT;
use super::moving_in::{answers, has_no_problem, status_with, with_dnsmasq, with_unbound};

#[test]
fn a_wait_includes_a_node_that_has_forgotten_its_connections() {
    let machine = super::leaving::with_second_node();
    machine.run("router-hosts host add first.lan 192.168.1.31 --wait");

    // As after a power cut of cellar, each old connection is reset at its next use.
    machine.run(
        r#"nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }'
        for port in $(ss -Htn state established dport = :50062 | awk '{ sub(/.*:/, "", $3); print $3 }'); do
            nft add rule inet t c tcp sport "$port" tcp dport 50062 reject with tcp reset
        done"#,
    );
    machine.until("router-hosts host add second.lan 192.168.1.32 --if-not-exists");
    let said = machine.run("router-hosts host add third.lan 192.168.1.33 --wait -f table");
    assert!(said.contains("cellar: published"), "{said}");
}

#[test]
fn a_line_of_the_user_keeps_working_while_a_firewall_blocks_the_port() {
    let machine = with_dnsmasq("address=/wild.example.com/10.0.0.9");
    machine.run(&format!(
        "{INIT} --connect --entries leave
        nft 'add table inet t; add chain inet t c {{ type filter hook input priority 0; }}; add rule inet t c udp dport 5300 drop'
        router-hosts record add w.lan TXT x"
    ));
    status_with(&machine, "let the firewall pass UDP and TCP to port 5300");

    let imported = machine.json("router-hosts import /etc/dnsmasq.conf -f json --wait");
    assert_eq!(
        imported["cleanup"]["delete_lines"],
        serde_json::json!([]),
        "{imported}"
    );
    answers(&machine, "w.lan TXT", "REFUSED");
    // A new process needs 5 s for a result of its own.
    machine.run(
        "systemctl restart router-hosts
        for n in $(seq 15); do dig @127.0.0.1 +short +tries=1 +time=10 x$n.wild.example.com | grep -x 10.0.0.9; sleep 0.2; done",
    );

    machine.run("nft flush ruleset");
    answers(&machine, "w.lan TXT", "x");
}

#[test]
fn an_import_interrupts_no_wildcard_behind_a_firewall_that_the_node_has_not_noticed() {
    let machine = with_dnsmasq("address=/apps.lan/10.0.0.9");
    machine.run(&format!(
        "{INIT} --connect --entries leave
        nft 'add table inet t; add chain inet t c {{ type filter hook input priority 0; }}; add rule inet t c udp dport 5300 drop'
        router-hosts import /etc/dnsmasq.conf & import=$!
        for n in $(seq 40); do dig @127.0.0.1 +short +tries=1 +time=10 x$n.apps.lan | grep -x 10.0.0.9; sleep 0.2; done
        wait $import; nft flush ruleset"
    ));
    machine.until("grep -F '/*.apps.lan/127.0.0.1#5300' /etc/dnsmasq.router-hosts");
}

#[test]
fn the_status_is_not_right_directly_after_a_wait_has_found_a_wrong_answer() {
    let machine = with_dnsmasq("host-record=tv.lan,10.0.0.7");
    machine.run(&format!(
        "{INIT} --connect --entries leave; router-hosts host add a.lan 10.0.0.5 --wait=answering"
    ));
    machine.until(&test_support::script::lacks(
        "router-hosts status -f table",
        "checking",
    ));
    machine.fails(
        "router-hosts host add tv.lan 10.0.0.8 --wait=answering",
        &["not all resolvers answer"],
    );
    let status = machine.run("router-hosts status -f table || true");
    assert!(
        status.contains("checking") || status.contains("wrong answers"),
        "{status}"
    );
}

#[test]
fn messages_give_the_obstacle_instead_of_a_command_that_would_do_nothing() {
    let machine = with_dnsmasq("");
    machine.run(&format!(
        r#"{INIT}
        printf '%s\n' '[resolver]' 'kind = "pihole"' 'obstacle = "separate-network"' >>/etc/router-hosts/node.toml
        systemctl restart router-hosts"#
    ));
    status_with(&machine, "gets no wildcards");
    for command in [
        "host add nas.lan 10.0.0.5 --wait=answering",
        "record add '*.apps.lan' 10.0.0.9",
        "status",
        "doctor",
    ] {
        let printed = machine.run(&format!("router-hosts {command} -f table 2>&1 || true"));
        assert!(
            printed.contains("macvlan") && !printed.contains("dns connect"),
            "{command}: {printed}"
        );
    }
}

/// An Unbound in a chroot reloads the copy of the files that was made at its start.
#[test]
fn an_unbound_that_has_gone_back_to_old_data_gets_all_names_again() {
    let machine = with_unbound("");
    // The check asks for no deleted name, so that one must be back before a repair can begin.
    machine.run(&format!(
        "{INIT} --connect --entries leave
        router-hosts host add nas.example.com 10.0.0.5
        router-hosts host add old.example.com 10.0.0.6 --wait=answering
        router-hosts host delete old.example.com
        router-hosts host add tv.example.com 10.0.0.7 --wait=answering
        unbound-control local_data old.example.com A 10.0.0.6
        unbound-control local_data_remove nas.example.com
        unbound-control local_data nas.example.com A 10.0.0.4
        unbound-control local_zone_remove tv.example.com"
    ));
    answers(&machine, "tv.example.com", "10.0.0.7");
    answers(&machine, "nas.example.com", "10.0.0.5");
    answers(&machine, "old.example.com", "198.18.0.1");
    has_no_problem(&machine);
}

#[test]
fn unbound_has_every_host_of_a_large_import_after_the_wait() {
    let machine = with_unbound("");
    let count = machine.run(&format!(
        r#"{INIT} --connect --entries leave >/dev/null 2>&1
        seq 10000 | awk '{{ print "10.1." int($1 / 250) "." $1 % 250, "h" $1 ".example.com" }}' >/run/many
        router-hosts import /run/many --wait=answering >/dev/null 2>&1
        unbound-control list_local_data | grep -c 'h[0-9]*.example.com'"#
    ));
    assert_eq!(count.trim(), "20000");
}

#[test]
fn a_right_sample_ends_no_wait_while_unbound_lacks_other_names() {
    let machine = with_unbound("local-data: 'tv.lan A 10.0.0.7'");
    machine.run(&format!(
        "{INIT} --connect --entries leave; mv /run/unbound.ctl /run/moved.ctl"
    ));
    // The user's line answers the host, but its reverse name cannot arrive.
    machine.fails(
        "router-hosts host add tv.lan 10.0.0.7 --wait=answering",
        &["not all resolvers answer", "control socket"],
    );
}

#[test]
fn an_init_that_cannot_connect_gives_the_reason_once() {
    let machine = with_dnsmasq("no-hosts");
    machine.run(super::WITHOUT_DIRECTORY);
    let printed = machine.run(&format!(
        "{INIT} --connect --entries leave -f table 2>&1 || echo status $?"
    ));
    assert_eq!(printed.matches("it has no-hosts").count(), 1, "{printed}");
    assert!(printed.contains("status 1"), "{printed}");
}
