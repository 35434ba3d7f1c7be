//! Two dnsmasq servers in one LAN, for devices with `udhcpc` and systemd-networkd.

use serde_json::{Value, json};

use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

#[test]
fn a_broken_pair_is_reported_and_a_corrected_one_survives_a_machine() {
    let switch = Switch::boot();
    switch.machine.needs(&["busybox", "networkctl"]);
    let [attic, cellar] = [11, 12].map(|number| server(&switch, number));
    attic.run(&format!(
        "router-hosts init --name attic --address 192.168.1.11 --connect --entries leave
        router-hosts host add tv.lan 192.168.1.21 --mac {MAC_PREFIX}21
        router-hosts host add nas.lan 192.168.1.122 --mac {MAC_PREFIX}22"
    ));
    attic.until("router-hosts doctor -f json | grep 'Only attic gives addresses'");
    let invitation = attic.json("router-hosts invite -f json")["token"].take();
    cellar.run(&format!(
        "router-hosts join {invitation} --name cellar --address 192.168.1.12 --connect --entries leave"
    ));
    for code in ["DHCP_RANGES_OVERLAP", "DHCP_SERVERS_RACE"] {
        attic.until(&format!("router-hosts status -f json | grep {code}"));
    }
    until_column(&attic, &json!(["unknown", "unknown"]));

    // A lease from the old range outlasts the correction, until its device moves.
    cellar.run(&format!(
        "systemctl stop dnsmasq; echo '0 {MAC_PREFIX}99 192.168.1.110 * *' >{LEASES}
        sed -i 's/1.100,192.168.1.149/1.200,192.168.1.249/; $a dhcp-reply-delay=1' /etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    attic.until("router-hosts status | grep '192.168.1.110, which cellar has leased'");
    cellar.run(&format!(
        "systemctl stop dnsmasq; sed -i s/1.110/1.210/ {LEASES}; systemctl restart dnsmasq"
    ));
    until_column(&attic, &json!(["continues", "continues"]));
    let device = switch.add_machine(90);
    device.run(DEVICE);
    assert_eq!(connect(&device, UDHCPC, 21), 21);
    assert_eq!(connect(&device, NETWORKD, 22), 122);

    a_change_that_a_server_misses_has_a_warning(&attic, &cellar);

    switch.machine.run("ip link set port11 down");
    assert_eq!(connect(&device, UDHCPC, 21), 21);
    assert_eq!(connect(&device, NETWORKD, 22), 122);
    for (client, number) in [(UDHCPC, 31), (NETWORKD, 32)] {
        let address = connect(&device, client, number);
        assert!((200..250).contains(&address), "{address}");
        device.until(&format!(
            "dig +short @192.168.1.12 device{number}.lan | grep -Fx 192.168.1.{address}"
        ));
    }
}

fn a_change_that_a_server_misses_has_a_warning(attic: &Machine, cellar: &Machine) {
    let warns = |command: &str| {
        cellar
            .run(command)
            .contains("attic cannot update the reservation")
    };
    assert!(!warns(&format!(
        "router-hosts host add pc.lan 192.168.1.23 --mac {MAC_PREFIX}23"
    )));
    // A file without this line would be correct again after the deletion below, and the warnings would end.
    attic.until("grep -F 192.168.1.23 /etc/router-hosts-reservations/router-hosts");
    attic.run("mount --bind -o ro /etc/router-hosts-reservations /etc/router-hosts-reservations");
    cellar.run("router-hosts host update pc.lan --ip 192.168.1.24");
    cellar.until("router-hosts host get pc.lan | grep 'cannot be written'");

    assert!(!warns("router-hosts host update pc.lan --comment desk"));
    let deleted = cellar.json("router-hosts host delete pc.lan -f json");
    assert!(deleted["warnings"].to_string().contains("attic cannot"));
    for command in [
        format!("router-hosts undo {}", deleted["revision"]),
        "router-hosts host update pc.lan --clear-mac".to_owned(),
        format!("router-hosts host add a.lan 192.168.1.25 --mac {MAC_PREFIX}25"),
        format!(
            "echo dhcp-host={MAC_PREFIX}26,b.lan,192.168.1.26 | router-hosts import - --from dnsmasq"
        ),
        format!(
            "echo 'owner: git\nhosts:\n  c.lan: {{ip: 192.168.1.27, mac: \"{MAC_PREFIX}27\"}}' | router-hosts apply -"
        ),
    ] {
        assert!(warns(&command), "{command}");
    }
}

/// All servers begin with the same settings, as after a sync.
fn server(switch: &Switch, number: u8) -> Machine {
    let machine = switch.add_machine(number);
    machine.run(
        "mkdir /var/lib/misc
        printf '%s\n' no-resolv domain=lan no-ping dhcp-authoritative dhcp-range=192.168.1.100,192.168.1.149,1h \
            dhcp-option=option:router,192.168.1.1 dhcp-option=option:dns-server,192.168.1.11,192.168.1.12 >/etc/dnsmasq.conf
        systemctl restart dnsmasq",
    );
    machine
}

#[track_caller]
fn until_column(node: &Machine, expected: &Value) {
    wait_for(&format!("doctor has {expected} for DHCP"), || {
        let doctor = node.json("router-hosts doctor -f json 2>/dev/null || [ $? = 1 ]");
        let rows = doctor["failures"].as_array().unwrap();
        let column = Value::from_iter(rows.iter().map(|row| row["dhcp"].clone()));
        (column == *expected)
            .then_some(())
            .ok_or(doctor.to_string())
    });
}

/// Runs `client` with a MAC that ends in `number`, and returns the last number of the address that it sets.
#[track_caller]
fn connect(device: &Machine, client: &str, number: u8) -> u8 {
    device.run(&format!(
        "rm -rf /run/systemd/netif; ip -4 address flush eth0; ip link set eth0 address {MAC_PREFIX}{number}; hostname device{number}
        {client} </dev/null >/tmp/client.log 2>&1 &
        echo $! >/tmp/client.pid"
    ));
    device.until("cat /tmp/client.log; ip -4 address show eth0 | grep 'inet 192.168.1.'");
    let shown = device.run("kill -9 $(cat /tmp/client.pid); ip -4 address show eth0");
    let (_, rest) = shown.split_once("inet 192.168.1.").unwrap();
    rest.split('/').next().unwrap().parse().unwrap()
}

/// With a read-only /sys, systemd-networkd does not wait for udev.
const DEVICE: &str = r#"mount -t sysfs -o ro sysfs /sys
echo 0123456789abcdef0123456789abcdef >/run/machine-id; ln -sf /run/machine-id /etc/machine-id
mkdir /run/systemd/network
printf '%s\n' '[Match]' Name=eth0 '[Network]' DHCP=ipv4 '[DHCPv4]' ClientIdentifier=mac >/run/systemd/network/0.network
printf '%s\n' '#!/bin/sh' '[ "$1" != bound ] || ip address add "$ip/24" dev eth0' >/tmp/bound; chmod +x /tmp/bound"#;

const UDHCPC: &str = "busybox udhcpc -f -t 60 -i eth0 -s /tmp/bound -x hostname:$(hostname)";
const NETWORKD: &str = "SYSTEMD_LOG_TARGET=console /lib/systemd/systemd-networkd";

const MAC_PREFIX: &str = "00:00:5e:00:53:";
const LEASES: &str = "/var/lib/misc/dnsmasq.leases";
