//! A machine on which `migrate` of an earlier version has run.
//!
//! Each archive has the journal and the settings that `migrate --yes` of version 0.7.0 has left. The interrupted run was killed
//! between its edits of the two files of dnsmasq. The archives never change.

use crate::support::namespaces::Machine;
use serde_json::json;
use std::fs;

const COMPLETED: &[u8] = include_bytes!("migration/0.7.0-completed.tar.gz");
const INTERRUPTED: &[u8] = include_bytes!("migration/0.7.0-interrupted.tar.gz");

const OPENWRT: &str = include_str!("../../dist/openwrt/preinst");

const JOURNAL: &str = "/etc/router-hosts/migration/resolver.json";
const ANSWERS: &str = "dig @127.0.0.1 +short nas.lan A tv.lan A note.lan TXT -x 192.168.1.8";
const EXPECTED: &str = "192.168.1.8 192.168.1.7 \"hello\" nas.lan.";

#[test]
fn a_migrated_machine_keeps_its_names_and_can_be_followed() {
    let machine = unpacked(COMPLETED);
    machine.run(&preinst("true"));
    machine.until(&format!("test ! -e {JOURNAL}"));
    until_all_names(&machine);

    machine.run("router-hosts dns follow; router-hosts host update tv.lan --comment ours");
    until_all_names(&machine);
}

#[test]
fn an_unfinished_migration_stops_the_upgrade_only_if_the_installed_binary_can_end_it() {
    let machine = unpacked(INTERRUPTED);
    machine.fails(&preinst("true"), &["`true migrate`", "--undo"]);
    machine.run(&preinst("router-hosts"));

    machine.run(&format!("test -e {JOURNAL}"));
    until_all_names(&machine);
    machine.run(&format!(
        "mv {JOURNAL} /etc/router-hosts/migration/router-gw.json"
    ));
    machine.fails(&preinst("true"), &["`true migrate --router gw`"]);

    // opkg has stopped the node by then, and the printed command needs it.
    machine.run(
        "mkdir -p /etc/init.d; echo 'echo $1 >>/run/init-calls' >/etc/init.d/router-hosts
        echo false >/etc/init.d/router-hosts-vip; chmod +x /etc/init.d/router-hosts*",
    );
    machine.fails(&upgrade_script(OPENWRT, "true"), &["`true migrate"]);
    assert_eq!(machine.run("cat /run/init-calls"), "enabled\nstart\n");
    machine.run(&upgrade_script(OPENWRT, "false"));
}

#[test]
fn a_migrated_line_stays_disabled_when_cloud_init_writes_it_again() {
    let machine = unpacked(COMPLETED);
    machine.run("systemctl stop router-hosts");
    let line = "192.168.1.80 nas.lan";
    let edit = json!({
        "path": "/etc/hosts",
        "syntax": "Hosts",
        "before": format!("{line}\n"),
        "after": format!("# moved to router-hosts: {line}\n"),
    });
    let boot = format!(
        "printf '%s\n' '# manage_etc_hosts' '{line}' >/etc/hosts; systemctl restart router-hosts-root; grep 1.80 /etc/hosts"
    );

    // After a removal of the package, the entries were the user's again.
    for (is_given_back, expected) in [(true, ""), (false, "# moved to router-hosts: ")] {
        let migration = json!({"phase": "done", "edits": [edit], "is_given_back": is_given_back});
        let journal = json!({"format": 1, "moves": [migration]});
        machine.run(&format!("printf %s '{journal}' >{JOURNAL}"));
        for _ in 0..2 {
            assert_eq!(machine.run(&boot), format!("{expected}{line}\n"));
            machine.run(&format!("test ! -e {JOURNAL}"));
        }
    }
}

/// The archives have no cluster, so this repeats the import.
fn unpacked(archive: &[u8]) -> Machine {
    let machine = Machine::boot();
    let path = format!("/proc/{}/root/tmp/archive", machine.process());
    fs::write(path, archive).unwrap();
    machine.run(
        "router-hosts cluster init --name attic --address 127.0.0.1:50051 --no-connect
        router-hosts host add nas.lan 192.168.1.8; router-hosts host add tv.lan 192.168.1.7
        router-hosts record add note.lan TXT hello
        tar -xzf /tmp/archive -C /; systemctl restart dnsmasq; router-hosts config install-service",
    );
    machine.until("router-hosts host list");
    machine
}

/// The script before an upgrade of the .deb package, with `program` as the installed binary.
fn preinst(program: &str) -> String {
    upgrade_script(include_str!("../../dist/debian/preinst"), program)
}

fn upgrade_script(preinst: &str, program: &str) -> String {
    let functions = include_str!("../../dist/unfinished-migration.sh");
    let script = preinst.replace("/usr/bin/router-hosts", program);
    format!("cat >/run/preinst <<'END'\n{functions}{script}END\nsh /run/preinst upgrade")
}

#[track_caller]
fn until_all_names(machine: &Machine) {
    machine.until(&format!(
        "{ANSWERS} | paste -sd ' ' | tee /dev/stderr | grep -x '{EXPECTED}'"
    ));
}
