//! Services that fail: the commands and the status show their last error, and the resolver keeps its earlier answers.

use super::lan::{Lan, PUBLIC_ADDRESS};
use crate::support::Debian;

#[test]
fn a_failing_service_shows_its_last_error_and_takes_no_earlier_name_away() {
    let lan = Lan::boot();
    let _router = lan.add_upstream(1);
    let mut attic = lan.add_debian("attic", 11);
    attic.write("/etc/dnsmasq.d/home.conf", ENTRIES);
    attic.install("dnsmasq keepalived");
    until_earlier_answers(&lan);
    attic.install_router_hosts();

    // The node may open no port.
    restrict(
        &attic,
        "router-hosts",
        "RestrictAddressFamilies=~AF_INET AF_INET6",
    );
    let error = [
        "the router-hosts service on this machine fails",
        "Address family not supported",
    ];
    attic.fails("sudo router-hosts cluster init", &error);
    attic.until(&format!(
        "sudo router-hosts status 2>&1 | grep '{}'",
        error.join(".*")
    ));
    restrict(&attic, "router-hosts", "");
    attic.until("sudo router-hosts status");
    attic.run("sudo router-hosts dns connect --apply");

    // The service can store no error.
    restrict(&attic, "router-hosts-vip", "RuntimeDirectory=");
    attic.fails(
        "sudo router-hosts vip add 192.168.1.53",
        &[
            "the router-hosts-vip service fails",
            "Read-only file system",
        ],
    );

    // keepalived may send no advertisements.
    restrict(
        &attic,
        "router-hosts-vip",
        "CapabilityBoundingSet=~CAP_NET_RAW",
    );
    let error = [
        "the router-hosts-vip service fails: keepalived has ended",
        "permanent error",
    ];
    attic.fails("sudo router-hosts vip add 192.168.1.53", &error);
    attic.until(&format!(
        "sudo router-hosts status | grep '{}'",
        error.join(".*")
    ));
    restrict(&attic, "router-hosts-vip", "");
    lan.until_answer(&["192.168.1.53"], "example.com", PUBLIC_ADDRESS);
    attic.until("test ! -e /run/router-hosts-vip/last-error");

    // The wildcard moves to the cluster, and then depends on its fallback line.
    attic.run(
        "sudo router-hosts record update '*.apps.lan' A 192.168.1.19 --move
        sudo router-hosts record update '*.apps.lan' A 192.168.1.9
        sudo router-hosts host update apps.lan --ip 192.168.1.9",
    );
    attic.until("grep -r '^address=/\\*.apps.lan/fallback.*/192.168.1.9$' /etc/dnsmasq.d");
    lose_the_node(&lan, &mut attic);
}

/// Stops the node, deletes its binary, and damages its data. The device has its answers each time, and after a boot.
fn lose_the_node(lan: &Lan, attic: &mut Debian<'_>) {
    attic.until(ASKS_NODE);
    attic.run("sudo systemctl disable --now router-hosts");
    until_earlier_answers(lan);
    attic.reboot();
    until_earlier_answers(lan);
    attic.run("sudo systemctl enable --now router-hosts");

    // Without its binary, the root service cannot start after a power cut.
    for (damage, repair, power_cuts) in [
        (
            "sudo mv /usr/bin/router-hosts /root/",
            "sudo mv /root/router-hosts /usr/bin/",
            &[false][..],
        ),
        (
            "sudo cp /var/lib/router-hosts/raft/IDENTITY /root/; echo damaged | sudo tee /var/lib/router-hosts/raft/IDENTITY",
            "sudo cp /root/IDENTITY /var/lib/router-hosts/raft/",
            &[false, true],
        ),
    ] {
        // In both cases, the node has no time to park its routes.
        for &is_power_cut in power_cuts {
            attic.until(ASKS_NODE);
            attic.run(damage);
            if is_power_cut {
                attic.cut_power();
                attic.power_on();
            } else {
                attic.run("sudo systemctl kill --kill-whom=main --signal=KILL router-hosts");
            }
            // 64: the node refuses its data. 203: systemd finds no binary.
            attic
                .until("systemctl show --value -p ExecMainStatus router-hosts | grep -Ex '64|203'");
            until_earlier_answers(lan);
            attic.run(&format!("{repair}; sudo systemctl restart router-hosts"));
        }
    }
}

#[track_caller]
fn until_earlier_answers(lan: &Lan) {
    for (name, address) in [
        ("printer.lan", "192.168.1.4"),
        ("apps.lan", "192.168.1.9"),
        ("wiki.apps.lan", "192.168.1.9"),
        ("photos.home.example.com", "192.168.1.9"),
        ("www.example.com", PUBLIC_ADDRESS),
    ] {
        lan.until_answer(&["192.168.1.11"], name, address);
    }
}

/// Replaces the owner's own setting of a unit. The next automatic restart uses it.
fn restrict(machine: &Debian<'_>, unit: &str, setting: &str) {
    let drop_in = format!("/etc/systemd/system/{unit}.service.d/owner.conf");
    machine.write(&drop_in, &format!("[Service]\n{setting}\n"));
    machine.run("sudo systemctl daemon-reload");
}

const ENTRIES: &str =
    "host-record=printer.lan,192.168.1.4\naddress=/apps.lan/home.example.com/192.168.1.9\n";

/// Succeeds while dnsmasq has a route to the node for the wildcard.
const ASKS_NODE: &str = "grep -F '/*.apps.lan/127.0.0.1#5300' /etc/dnsmasq.router-hosts";
