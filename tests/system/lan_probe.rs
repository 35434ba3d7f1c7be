//! The probe for the DNS servers that devices get, against dnsmasq as the router. The other tests switch the probe off.

use crate::support::Switch;
use crate::support::namespaces::Machine;

const DOCTOR: &str = "ROUTER_HOSTS_NO_LAN_PROBE= router-hosts doctor -f table || true";

const VIP_ADD: &str = "ROUTER_HOSTS_NO_LAN_PROBE= router-hosts vip add 192.168.1.53 --no-upstream-check -f table 2>&1";

/// Lets dnsmasq serve DHCP, DHCPv6 and router advertisements, with these DNS servers for IPv4, and these further lines.
fn announce(machine: &Machine, servers: &str, lines: &str) {
    machine.run("ip address replace 2001:db8:1::1/64 dev eth0 nodad");
    machine.until("test -z \"$(ip address show tentative)\"");
    machine.run(&format!(
        "printf '%s\\n' dhcp-range=192.168.1.100,192.168.1.150 dhcp-range=2001:db8:1::,ra-stateless no-ping \
            dhcp-leasefile=/run/leases log-facility=/run/dhcp.log dhcp-option=6,{servers} {lines} >/etc/dnsmasq.d/dhcp.conf
        systemctl restart dnsmasq"
    ));
}

fn node(switch: &Switch, options: &str) -> Machine {
    let machine = switch.add_machine(11);
    machine.run(&format!(
        "echo attic >/proc/sys/kernel/hostname
        systemctl restart dnsmasq
        router-hosts init --no-connect {options}
        router-hosts dns connect --apply --entries leave
        router-hosts host add nas.lan 192.168.1.7
        router-hosts host add ads.example 0.0.0.0
        router-hosts host add attic.home 192.168.1.11"
    ));
    machine
}

#[track_caller]
fn assert_prints(machine: &Machine, script: &str, words: &str) -> String {
    let printed = Vec::from_iter(machine.run(script).split_whitespace()).join(" ");
    assert!(printed.contains(words), "{printed}");
    printed
}

/// Runs a command that adds a virtual IP. The service for it starts only after the `router` has got both rounds of a probe, and
/// no further probe may follow. Returns what the command has printed.
#[track_caller]
fn assert_probes_beside_service(machine: &Machine, router: &Machine, command: &str) -> String {
    machine.run(&format!(
        r#"mkdir /run/held
        printf '%s\n' '#!/bin/sh' 'while [ "$*" = "restart router-hosts-vip" -a ! -e /tmp/go ]; do sleep 0.1; done' \
            'exec /run/tools/systemctl "$@"' >/run/held/systemctl
        chmod +x /run/held/systemctl
        (set +e; PATH=/run/held:$PATH {command}; echo $? >/tmp/status) >/tmp/printed 2>&1 </dev/null &"#
    ));
    let has_one_probe = "test $(grep -c DHCPOFFER /run/dhcp.log) = 2";
    router.until(has_one_probe);
    machine.run("touch /tmp/go");
    machine.until("test -s /tmp/status");

    let printed = machine.run("cat /tmp/printed");
    assert_eq!(machine.run("cat /tmp/status"), "0\n", "{printed}");
    router.run(has_one_probe);
    Vec::from_iter(printed.split_whitespace()).join(" ")
}

#[test]
fn an_announced_server_without_the_names_is_reported_until_the_next_probe() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let router = switch.add_machine(1);
    announce(
        &router,
        "192.168.1.53",
        "dhcp-option=option6:dns-server,[2001:db8:1::1]",
    );
    let attic = node(&switch, "");
    attic.until("ip address show -tentative | grep 2001:db8:1:");
    attic.run("router-hosts doctor || true");
    assert!(!router.run("cat /run/dhcp.log").contains("DHCPDISCOVER"));

    let fact = "also ask 2001:db8:1::1, which lacks nas.lan";
    let printed = assert_probes_beside_service(&attic, &router, VIP_ADD);
    assert!(printed.contains(fact), "{printed}");
    assert!(printed.ends_with("reconnect the devices."), "{printed}");
    assert!(printed.contains("usually the router"), "{printed}");
    attic.run("systemctl restart router-hosts");
    attic.until(&format!(
        "router-hosts status -f json | grep '{fact} (seen .* ago)'"
    ));

    announce(&router, "192.168.1.53", "dhcp-option=option6:dns-server");
    let printed = assert_prints(
        &attic,
        DOCTOR,
        "The network announces 192.168.1.53 for DNS.",
    );
    assert!(
        !printed.contains(fact) && !printed.contains("get are unknown"),
        "{printed}"
    );
    assert!(!attic.run("router-hosts status || true").contains(fact));

    let mac = attic.json("ip -json link show eth0")[0]["address"].take();
    let log = router.run("cat /run/dhcp.log");
    let mut requests = log.lines().filter(|line| line.contains("DHCP"));
    assert!(
        requests.all(|line| !line.contains(mac.as_str().unwrap())),
        "{log}"
    );
    assert!(!router.run("cat /run/leases").contains("192.168.1."));

    // A server that is not the gateway is named.
    announce(&router, "192.168.1.53", "dhcp-option=3,192.168.1.254");
    assert_prints(&attic, VIP_ADD, "In the DHCP settings of 192.168.1.1,");
}

#[test]
fn a_terminal_gets_the_table_before_the_probe_and_again_if_that_changes_it() {
    let switch = Switch::boot();
    let router = switch.add_machine(1);
    announce(&router, "192.168.1.1", "no-resolv");
    let attic = node(&switch, "");
    let doctor = "ROUTER_HOSTS_NO_LAN_PROBE= router-hosts doctor";
    let cellar = switch.add_machine(12);
    cellar.run(&format!(
        "echo cellar >/proc/sys/kernel/hostname; systemctl restart dnsmasq
        router-hosts join {} --connect --entries leave",
        attic.json("router-hosts invite")["token"]
    ));
    attic.until("router-hosts doctor -f table | grep '^attic .* stays'");

    // The first probe finds a server without the names, and the second one finds nothing new.
    for (outcome_before, tables_after) in [("stays", 1), ("unknown", 0)] {
        let (shown, _) = attic.type_in(doctor);
        let (before, after) = shown.split_once("Asking the network").unwrap();
        assert!(before.starts_with("Result: "), "{shown}");
        assert_eq!(outcomes_without_attic(before), [outcome_before], "{shown}");
        assert_eq!(
            outcomes_without_attic(after),
            vec!["unknown"; tables_after],
            "{shown}"
        );
        assert!(!before.contains("nas.lan"), "{shown}");
        assert!(after.contains("which lack nas.lan"), "{shown}");
    }
}

/// The last cell in the row of attic, for each table of `doctor` in `text`.
fn outcomes_without_attic(text: &str) -> Vec<&str> {
    let rows = text.lines().filter(|line| line.starts_with("attic "));
    rows.filter_map(|row| row.split_whitespace().last())
        .collect()
}

#[test]
fn adding_the_announced_router_ends_its_warning() {
    let switch = Switch::boot();
    let router = switch.add_machine(1);
    announce(&router, "192.168.1.1", "no-resolv");
    let attic = node(&switch, "");
    assert_prints(&attic, DOCTOR, "192.168.1.1");
    attic.until("router-hosts status -f json | grep ANNOUNCED_DNS_WRONG");

    announce(&router, "192.168.1.1", "no-resolv server=192.168.1.11");
    attic.run("ROUTER_HOSTS_NO_LAN_PROBE= router-hosts router add 192.168.1.1 --kind other");
    let status = attic.run("router-hosts status -f json || true");
    assert!(!status.contains("ANNOUNCED_DNS_WRONG"), "{status}");
}

#[test]
fn the_first_machine_of_a_virtual_ip_names_the_ipv6_server_and_leaves_dhcp_alone() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let router = switch.add_machine(1);
    announce(
        &router,
        "192.168.1.1",
        "dhcp-option=option6:dns-server,[2001:db8:1::1]",
    );
    let attic = switch.add_machine(11);
    attic.run(
        "ip address add 2001:db8:1::11/64 dev eth0 nodad
        printf 'no-resolv\\nhost-record=nas.lan,192.168.1.7\\n' >/etc/dnsmasq.conf; systemctl restart dnsmasq",
    );
    let init = "ROUTER_HOSTS_NO_LAN_PROBE= router-hosts init --address 192.168.1.11 --vip 192.168.1.53 -f table";
    let printed = assert_probes_beside_service(&attic, &router, init);
    let fact = "also ask 2001:db8:1::1, which lacks nas.lan";
    assert!(printed.contains(fact), "{printed}");
    assert!(!printed.contains("in the DHCP settings"), "{printed}");
}

#[test]
fn silence_is_unknown_and_a_server_on_the_same_machine_is_heard() {
    let switch = Switch::boot();
    let attic = node(&switch, "");
    assert_prints(&attic, DOCTOR, "No DHCP server has answered");

    let outdated = switch.add_machine(2);
    outdated.run("echo 192.168.1.8 nas.lan >>/etc/hosts; systemctl restart dnsmasq");
    announce(&attic, "192.168.1.2,192.168.1.3,192.0.2.9", "");
    let printed = assert_prints(
        &attic,
        DOCTOR,
        "Devices also ask 192.168.1.2, which has another address for nas.lan, and 192.168.1.3, which does not answer nas.lan, \
         and 192.0.2.9, which is outside this network. Enter only 192.168.1.11 ",
    );
    assert!(!printed.contains("get are unknown"), "{printed}");
}

#[test]
fn a_machine_that_serves_dhcp_probes_after_its_other_steps() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let attic = node(&switch, "");
    announce(&attic, "192.168.1.53", "");
    attic.run(
        r#"mkdir /run/noting
        printf '%s\n' '#!/bin/sh' '[ "$*" != "restart router-hosts-vip" ] || cp /run/dhcp.log /tmp/before' \
            'exec /run/tools/systemctl "$@"' >/run/noting/systemctl
        chmod +x /run/noting/systemctl"#,
    );
    let add = format!("PATH=/run/noting:$PATH {VIP_ADD}");
    assert_prints(&attic, &add, "The network announces 192.168.1.53");
    assert!(!attic.run("cat /tmp/before").contains("DHCPDISCOVER"));
}

#[test]
fn the_last_machine_keeps_a_virtual_ip_until_its_leases_have_ended() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let router = switch.add_machine(1);
    announce(&router, "192.168.1.53", "");
    let attic = node(&switch, "");
    attic.run("router-hosts vip add 192.168.1.53 --no-upstream-check");
    let remove = "ROUTER_HOSTS_NO_LAN_PROBE= router-hosts vip remove 192.168.1.53";
    attic.fails(remove, &["still announces 192.168.1.53"]);

    announce(&router, "192.168.1.1", "");
    attic.fails(remove, &["leases may name it until"]);
    attic.run("ip address show | grep 192.168.1.53");

    let end = "/etc/router-hosts/vip-192.168.1.53.leases-end";
    attic.run(&format!(
        "date -u +%FT%TZ >{end}; {remove}; test ! -e {end}"
    ));
    let rows = attic.json("router-hosts status || true")["machines"].to_string();
    assert!(
        rows.contains("attic") && !rows.contains("192.168.1.53"),
        "{rows}"
    );
}

#[test]
fn a_node_on_loopback_never_probes() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let attic = node(&switch, "--address 127.0.0.1:50051");
    let printed = assert_prints(&attic, &format!("{VIP_ADD}; {DOCTOR}"), "Result");
    assert!(!printed.contains("Asking the network"), "{printed}");
}

#[test]
fn vip_add_warns_if_the_other_machine_is_the_only_upstream_server() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let attic = node(&switch, "");
    let cellar = switch.add_machine(12);
    cellar.run(&format!(
        "echo cellar >/proc/sys/kernel/hostname
        printf 'no-resolv\\nserver=192.168.1.11\\n' >/etc/dnsmasq.d/upstream.conf
        systemctl restart dnsmasq
        router-hosts join {} --connect --entries leave",
        attic.json("router-hosts invite")["token"]
    ));
    let add = "router-hosts vip add 192.168.1.53 -f table";
    assert_prints(&cellar, add, "cellar asks only attic for Internet names");
    let router = switch.add_machine(1);
    router.run("echo 'local=/#/' >/etc/dnsmasq.d/internet.conf; systemctl restart dnsmasq");
    cellar.run(
        "rm /etc/dnsmasq.d/upstream.conf; systemctl restart dnsmasq
        router-hosts dns connect --apply --upstream 192.168.1.1",
    );
    assert!(!cellar.run(add).contains("asks only"));
}
