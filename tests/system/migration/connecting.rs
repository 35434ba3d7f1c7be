//! Commands that connect and then migrate compare with the answers from before connecting.

use super::{MIGRATE, UNDO, assert_migrated, home, report};
use crate::support::namespaces::Machine;

#[test]
fn init_names_what_connecting_has_changed_and_the_commands_that_reverse_it() {
    let machine = Machine::boot();
    // The machine's own line in /etc/hosts will take the reverse name from `synth-domain`.
    machine.run(
        r"ip address add 192.168.1.2/32 dev lo
        echo 127.0.1.1 attic >/etc/hosts; echo 192.168.1.5 nas.home >/etc/more
        echo '0 02:00:00:00:00:21 192.168.1.21 pi *' >/tmp/leases
        printf '%s\n' dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases no-resolv \
            dhcp-host=02:00:00:00:00:21,pi,192.168.1.21 addn-hosts=/etc/more \
            'synth-domain=home,192.168.1.2,192.168.1.2,dns*' >/etc/dnsmasq.conf
        systemctl restart dnsmasq",
    );
    let (shown, has_succeeded) = machine.type_in(
        "router-hosts cluster init --name attic --address 192.168.1.2 --entries follow -v",
    );
    assert!(has_succeeded, "{shown}");
    for expected in [
        "before and after: 1 difference.",
        "no longer gets 127.0.1.1: attic",
        "a domain to the names of DHCP devices: 21.1.168.192.in-addr.arpa",
        "`router-hosts migrate --undo` and then `router-hosts dns connect --undo`",
        "PTR: dns0.home before, attic after",
        "To go back",
    ] {
        assert!(shown.contains(expected), "{expected}: {shown}");
    }

    machine.run(&format!("{UNDO}; router-hosts dns connect --undo"));
    assert_eq!(
        machine.run("dig @127.0.0.1 +short -x 192.168.1.2 -x 192.168.1.21"),
        "dns0.home.\npi.\n"
    );
}

#[test]
fn an_existing_name_of_the_cluster_rolls_nothing_back() {
    let machine = home();
    machine.run("router-hosts host add nas 192.168.1.9 --wait");
    let migrated = report(&machine, MIGRATE, 0);
    assert_eq!(migrated["harmless_changes"]["cluster_name_added"][0], "nas");
}

#[test]
fn init_names_the_shortened_reverse_name_of_the_machine_as_intended() {
    let machine = Machine::boot();
    machine.run(
        r"ip address add 192.168.1.2/32 dev lo
        echo 127.0.1.1 attic >/etc/hosts; echo '0 02:00:00:00:00:02 192.168.1.2 attic *' >/tmp/leases
        printf '%s\n' dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases no-resolv domain=lan \
            host-record=nas.lan,192.168.1.5 >/etc/dnsmasq.conf
        systemctl restart dnsmasq",
    );
    let (shown, _) = machine.type_in(
        "router-hosts cluster init --name attic --address 192.168.1.2 --entries follow -v",
    );
    assert!(
        shown.contains("no difference") && shown.contains("the machine its reverse name"),
        "{shown}"
    );
}

#[test]
fn a_change_that_the_resolver_has_yet_to_load_is_no_difference() {
    let machine = home();
    // The first hook delays the reload of dnsmasq.
    machine.run(
        r#"printf '%s\n' '[[hooks.on_success]]' 'name = "slow"' 'command = "! rm /run/slow || sleep 3"' >>/etc/router-hosts/node.toml
        router-hosts dns connect --apply; router-hosts host add pc.lan 192.168.1.6 --wait=answering"#,
    );
    machine.run(&format!(
        "touch /run/slow; router-hosts host add nas 192.168.1.9; {MIGRATE}"
    ));
    assert_migrated(&machine);
}

#[test]
fn connecting_names_the_current_leases_of_a_disabled_dhcp_server() {
    let machine = home();
    for (expiry, is_named) in [("0", true), ("1", false), ("9999999999", true)] {
        let shown = machine.run(&format!(
            "mkdir -p /var/lib/misc; echo '{expiry} 02:00:00:00:00:21 192.168.1.8 pi *' >/var/lib/misc/dnsmasq.leases
            router-hosts dns connect"
        ));
        assert_eq!(shown.contains("serves no DHCP"), is_named, "{shown}");
    }
}
