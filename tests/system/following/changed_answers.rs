//! A setup compares the answers of the resolver with those from before connecting it.

use crate::support::namespaces::Machine;

const INIT: &str =
    "router-hosts cluster init --name attic --address 192.168.1.2 --entries follow -f table 2>&1";

#[test]
fn init_names_only_the_answer_that_connecting_has_harmed() {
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
    let shown = machine.run(INIT);
    assert!(
        shown.contains("PTR: dns0.home before, attic after"),
        "{shown}"
    );
    assert_eq!(shown.matches("has changed an answer").count(), 1, "{shown}");
}

#[test]
fn the_shortened_reverse_name_of_the_machine_is_no_difference() {
    let machine = Machine::boot();
    machine.run(
        r"ip address add 192.168.1.2/32 dev lo
        echo 127.0.1.1 attic >/etc/hosts; echo '0 02:00:00:00:00:02 192.168.1.2 attic *' >/tmp/leases
        printf '%s\n' dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases no-resolv domain=lan \
            host-record=nas.lan,192.168.1.5 >/etc/dnsmasq.conf
        systemctl restart dnsmasq",
    );
    let shown = machine.run(INIT);
    assert!(!shown.contains("has changed an answer"), "{shown}");
}

#[test]
fn connecting_names_the_current_leases_of_a_disabled_dhcp_server() {
    let machine = Machine::boot();
    machine.run(
        "echo no-resolv >/etc/dnsmasq.conf; systemctl restart dnsmasq
        router-hosts cluster init --name attic --address 127.0.0.1:50051 --no-connect",
    );
    for (expiry, is_named) in [("0", true), ("1", false), ("9999999999", true)] {
        let shown = machine.run(&format!(
            "mkdir -p /var/lib/misc; echo '{expiry} 02:00:00:00:00:21 192.168.1.8 pi *' >/var/lib/misc/dnsmasq.leases
            router-hosts dns connect"
        ));
        assert_eq!(shown.contains("serves no DHCP"), is_named, "{shown}");
    }
}
