//! The life of two machines, one with dnsmasq and one with Unbound, from the installation to the removal.

use std::env;
use std::path::PathBuf;
use std::time::Instant;

use super::lan::{Lan, PUBLIC_ADDRESS};
use crate::support::{Debian, wait_for};

/// With `ROUTER_HOSTS_FIRST_PACKAGE`, the owner sets everything up with that package of 0.10.0, and then upgrades.
#[test]
fn devices_get_their_names_from_the_installation_to_the_removal() {
    let begun = Instant::now();
    let chapter = |title: &str| eprintln!("{:>4} s: {title}", begun.elapsed().as_secs());
    let first_package = env::var_os("ROUTER_HOSTS_FIRST_PACKAGE").map(PathBuf::from);
    let lan = Lan::boot();
    let _router = lan.add_upstream(1);
    let mut attic = lan.add_debian("attic", 11);
    let mut cellar = lan.add_debian("cellar", 12);

    chapter("installation");
    attic.write(DNSMASQ_ENTRIES, "host-record=printer.lan,192.168.1.4\n");
    cellar.write(
        UNBOUND_ENTRIES,
        "server:\nlocal-data: \"scanner.lan. A 192.168.1.5\"\n",
    );
    attic.install("dnsmasq keepalived");
    cellar.write(
        "/etc/unbound/unbound.conf.d/upstream.conf",
        UNBOUND_UPSTREAM,
    );
    cellar.install("unbound keepalived");
    for machine in [&attic, &cellar] {
        match &first_package {
            Some(package) => machine.install_file(package),
            None => machine.install_router_hosts(),
        }
    }

    chapter("cluster");
    let created = attic.run("sudo router-hosts cluster init --connect -f table");
    let join = created.lines().find(|line| line.contains(" join rh1-"));
    let joined = cellar.run(&format!(
        "sudo {} --connect -f table",
        join.expect(&created)
    ));
    attic.run("sudo router-hosts host add nas.lan 192.168.1.8");
    cellar.run("sudo router-hosts record add '*.apps.lan' A 192.168.1.9");
    until_names_at(&lan, &ATTIC);

    chapter("Unbound listens only on loopback");
    assert_eq!(lan.ask(CELLAR[0], "nas.lan"), "no reply");
    let settings = proposed_settings(&joined);
    cellar.fails(VIP_ADD, &settings);
    cellar.until("sudo router-hosts status -f json | grep RESOLVER_LOOPBACK_ONLY");
    open_unbound(&cellar, &settings);
    until_names_at(&lan, &CELLAR);

    chapter("the entries of each resolver reach the other");
    if first_package.is_some() {
        // The upgrade gets a migrated resolver and a followed one.
        attic.run("sudo router-hosts migrate --yes");
        cellar.run("sudo router-hosts dns follow --allow-edits --yes");
    }
    until_own_entries(&lan);

    chapter("virtual IP");
    attic.run(VIP_ADD);
    until_names_at(&lan, &VIP);
    cellar.run(VIP_ADD);
    until_redundant(&attic);

    if first_package.is_some() {
        chapter("upgrade");
        for machine in [&cellar, &attic] {
            upgrade(machine);
            until_redundant(machine);
            assert_names_at(&lan, &VIP);
        }
        until_own_entries(&lan);
    }

    chapter("rights of the nodes");
    attic.denies_node(&format!(
        "{ON_DEBIAN} write:{DNSMASQ_ENTRIES} write:/etc/dnsmasq.router-hosts create:/etc/dnsmasq.d
        create:/etc/router-hosts-reservations create:/run/router-hosts-leases signal:dnsmasq"
    ));
    cellar.denies_node(&format!(
        "{ON_DEBIAN} write:{UNBOUND_ENTRIES} write:/etc/unbound/router-hosts/local-data.conf create:/etc/unbound/router-hosts
        connect:/run/unbound.ctl signal:unbound"
    ));

    chapter("power cut of the holder");
    let (holder, standby) = holder_first(&mut attic, &mut cellar);
    cut_power_and_read_journal(&lan, holder, standby);

    chapter("reboot of the other machine");
    standby.reboot();
    until_redundant(standby);
    standby.run("sudo router-hosts host add tv.lan 192.168.1.7");
    holder.run("sudo router-hosts record add '*.media.lan' A 192.168.1.6");
    if first_package.is_none() {
        // The job restarts a followed dnsmasq for the fallback line of a new wildcard.
        attic.until(r"sudo journalctl -b -u router-hosts-root | grep 'renewed.*media\.lan'");
    }
    for servers in [ATTIC, CELLAR, VIP] {
        lan.until_answer(&servers, "tv.lan", "192.168.1.7");
        lan.until_answer(&servers, "films.media.lan", "192.168.1.6");
        assert_names_at(&lan, &servers);
    }
    for machine in [&attic, &cellar] {
        let restarts = machine.run(
            "systemctl show --value -p NRestarts router-hosts router-hosts-root router-hosts-vip",
        );
        assert_eq!(
            restarts, "0\n\n0\n\n0\n",
            "a service has failed since the boot"
        );
    }

    chapter("removal");
    cellar.run("sudo router-hosts host update printer.lan --ip 192.168.1.14 --move");
    lan.until_answer(&[ATTIC, CELLAR].concat(), "printer.lan", "192.168.1.14");
    let (holder, standby) = holder_first(&mut attic, &mut cellar);
    holder.run("sudo apt-get remove -qy router-hosts");
    assert!(!holds_vip(holder));
    until_names_at(&lan, &VIP);
    purge(holder);
    purge(standby);
    until_kept_names(&lan);

    // The resolvers must also start without the files of the package.
    attic.run("sudo systemctl restart dnsmasq");
    cellar.run("sudo systemctl restart unbound");
    until_kept_names(&lan);
    chapter("end");
}

/// The standby takes the virtual IP, and its journal tells of the outage and of its end.
fn cut_power_and_read_journal(lan: &Lan, holder: &mut Debian<'_>, standby: &Debian<'_>) {
    let lost = holder.run("uname -n").trim().to_owned();
    let since = standby.run("date +%s");
    let journal = format!("sudo journalctl -u router-hosts --since @{}", since.trim());
    let warnings = format!("{journal} -p warning");

    holder.cut_power();
    until_names_at(lan, &VIP);
    standby.until(&format!(
        "{warnings} | grep 'NODE_SILENT event=began subject=\"{lost}\"'"
    ));
    standby.until(&format!(
        "{journal} -p err | grep 'NO_MAJORITY event=began'"
    ));
    standby.until(&format!(
        "{journal} | grep \"is on $(uname -n) .*VIP_MOVED\""
    ));

    holder.power_on();
    until_redundant(holder);
    for code in ["NODE_SILENT", "NO_MAJORITY"] {
        standby.until(&format!(
            "{journal} | grep '{code} event=ended.* duration_s='"
        ));
    }
    let warned = standby.run(&warnings);
    assert!(!warned.contains(" INFO "), "{warned}");
    eprintln!("{}", standby.run(&format!("{journal} -o cat")));
}

#[track_caller]
fn until_own_entries(lan: &Lan) {
    let servers = [ATTIC, CELLAR].concat();
    lan.until_answer(&servers, "printer.lan", "192.168.1.4");
    lan.until_answer(&servers, "scanner.lan", "192.168.1.5");
}

/// The lines for Unbound that a message has in backquotes.
fn proposed_settings(message: &str) -> Vec<&str> {
    let quoted = message.split('`').skip(1).step_by(2);
    let settings: Vec<_> = quoted.filter(|text| text.contains(": ")).collect();
    assert!(!settings.is_empty(), "no settings are proposed: {message}");
    settings
}

fn open_unbound(machine: &Debian<'_>, settings: &[&str]) {
    let text = format!("server:\n{}\n", settings.join("\n"));
    machine.write("/etc/unbound/unbound.conf.d/lan.conf", &text);
    machine.run("sudo systemctl restart unbound");
}

/// Installs the package under test, and checks that all services run its binary, and that the resolver has not restarted.
fn upgrade(machine: &Debian<'_>) {
    let resolver_run = "systemctl show -p InvocationID dnsmasq unbound";
    let before = machine.run(resolver_run);
    machine.install_router_hosts();
    assert_eq!(machine.run(resolver_run), before);
    machine.run("systemctl is-enabled router-hosts-root; test ! -e /etc/systemd/system/router-hosts.service.d");
    for unit in ["router-hosts", "router-hosts-root", "router-hosts-vip"] {
        machine.run(&format!(
            "sudo test /proc/$(systemctl show --value -p MainPID {unit})/exe -ef /usr/bin/router-hosts"
        ));
    }
}

fn purge(machine: &Debian<'_>) {
    machine.run("sudo apt-get purge -qy router-hosts");
    assert!(!holds_vip(machine));
    let files = machine.run("sudo find /etc /usr /var/lib -name '*router-hosts*'");
    assert_eq!(files, "", "the purge has left files");
    let processes = machine.run("ps -C router-hosts,keepalived -o args= || [ $? = 1 ]");
    assert_eq!(processes, "", "the purge has left processes");
}

/// Waits until the cluster is healthy, and the virtual IP has a holder and a proven standby.
#[track_caller]
pub(super) fn until_redundant(machine: &Debian<'_>) {
    machine.until("sudo router-hosts status");
    wait_for("the cluster is healthy, and has a proven standby", || {
        let status = machine.json("sudo router-hosts status -f json");
        let listed = machine.json("sudo router-hosts vip list -f json");
        let rows = listed.as_array().unwrap();
        let has_holder = rows.iter().any(|row| row["state"] == "holds");
        let has_standby = rows
            .iter()
            .any(|row| row["state"] == "standby" && row["proven"] == true);
        if status["verdict"] == "healthy" && has_holder && has_standby {
            return Ok(());
        }
        Err(format!("{status}\n{listed}"))
    });
}

/// Waits until exactly one machine has the virtual IP, and returns that machine first.
#[track_caller]
pub(super) fn holder_first<'a, 'lan>(
    one: &'a mut Debian<'lan>,
    other: &'a mut Debian<'lan>,
) -> (&'a mut Debian<'lan>, &'a mut Debian<'lan>) {
    let is_in_order = wait_for("one machine holds the virtual IP", || {
        let holds = holds_vip(one);
        if holds == holds_vip(other) {
            return Err(format!("on both machines: {holds}"));
        }
        Ok(holds)
    });
    if is_in_order {
        (one, other)
    } else {
        (other, one)
    }
}

fn holds_vip(machine: &Debian<'_>) -> bool {
    let addresses = machine.run("ip -brief address show eth0");
    VIP.iter().any(|address| addresses.contains(address))
}

#[track_caller]
fn until_names_at(lan: &Lan, servers: &[&str]) {
    for (name, address) in NAMES {
        lan.until_answer(servers, name, address);
    }
}

#[track_caller]
fn assert_names_at(lan: &Lan, servers: &[&str]) {
    for server in servers {
        for (name, address) in NAMES {
            assert_eq!(lan.ask(server, name), address, "{name} at {server}");
        }
    }
}

/// Each resolver has all names with their last addresses, wherever they were entered.
#[track_caller]
fn until_kept_names(lan: &Lan) {
    let servers = [ATTIC, CELLAR].concat();
    until_names_at(lan, &servers);
    for (name, address) in [
        ("printer.lan", "192.168.1.14"),
        ("scanner.lan", "192.168.1.5"),
        ("tv.lan", "192.168.1.7"),
        ("films.media.lan", "192.168.1.6"),
    ] {
        lan.until_answer(&servers, name, address);
    }
}

const ATTIC: [&str; 2] = ["192.168.1.11", "fd00::11"];
const CELLAR: [&str; 2] = ["192.168.1.12", "fd00::12"];
const VIP: [&str; 2] = ["192.168.1.53", "fd00::53"];

const DNSMASQ_ENTRIES: &str = "/etc/dnsmasq.d/names.conf";
const UNBOUND_ENTRIES: &str = "/etc/unbound/unbound.conf.d/names.conf";

/// Further rights that no node has on these machines.
const ON_DEBIAN: &str = "read:/etc/sudoers read:/home/owner/.profile read:/var/lib/router-hosts-root
    write:/usr/bin/router-hosts write:/etc/router-hosts/vip.toml create:/etc/sudoers.d create:/run/router-hosts-vip create:/tmp
    connect:/run/systemd/private signal:keepalived";

const VIP_ADD: &str = "sudo router-hosts vip add 192.168.1.53 --ipv6 fd00::53";

/// A host, a name below the wildcard, and a public name.
const NAMES: [(&str, &str); 3] = [
    ("nas.lan", "192.168.1.8"),
    ("wiki.apps.lan", "192.168.1.9"),
    ("www.example.com", PUBLIC_ADDRESS),
];

/// The only change to Debian's defaults: the network has no root servers, and the mock cannot sign with their key.
pub(super) const UNBOUND_UPSTREAM: &str = "server:
    module-config: iterator
forward-zone:
    name: .
    forward-addr: 192.168.1.1
";
