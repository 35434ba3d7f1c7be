//! Imports that the history cannot undo.

use super::{ANSWERS, DIFFERENCE, EXPECTED, MIGRATE, STATE, UNDO, assert_as_before, home, report};

#[test]
fn an_import_older_than_the_history_is_undone_and_later_edits_stay() {
    let machine = home();
    machine.run(
        r"printf '\n[history]\nmax_changes = 1\n' >>/etc/router-hosts/node.toml
        printf '%s\n' host-record=pc.lan,desk.lan,192.168.1.6 dhcp-host=02:00:00:00:00:06,192.168.1.6,pc.lan \
            dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases >>/etc/dnsmasq.conf
        systemctl restart dnsmasq; systemctl restart router-hosts",
    );
    machine.until("router-hosts host list");
    machine.run("router-hosts host add pc.lan 192.168.1.6 --wait");
    machine.run(MIGRATE);
    machine.run(
        "router-hosts host list -f json | grep 02:00:00:00:00:06
        router-hosts host update tv.lan --comment edited
        router-hosts host add new.lan 192.168.1.20 --ttl 5m --expires 1d
        router-hosts host add bücher.lan fd00::21 --site home
        router-hosts record add later.lan TXT kept",
    );

    let notes = report(&machine, UNDO, 0)["notes"].to_string();
    assert!(
        notes.contains("keeps tv.lan because of later edits"),
        "{notes}"
    );
    let rows = machine.run("router-hosts host list -f json; router-hosts record list -f json");
    for kept in ["pc.lan", "edited", "new.lan", "later.lan"] {
        assert!(rows.contains(kept), "{kept} in {rows}");
    }
    for gone in [
        "nas.lan",
        "note.lan",
        "desk.lan",
        "02:00:00:00:00:06",
        "migrated-",
    ] {
        assert!(!rows.contains(gone), "{gone} in {rows}");
    }
    assert_eq!(machine.run(ANSWERS), EXPECTED);
}

#[test]
fn an_import_too_large_for_the_history_is_rolled_back() {
    let machine = home();
    machine.run(
        "for n in $(seq 5000); do echo host-record=host-$n.lan,10.0.$((n / 250)).$((n % 250 + 1)); done >>/etc/dnsmasq.d/more.conf
        systemctl restart dnsmasq",
    );
    // No entry has this name, so there is no second try.
    machine.run(&DIFFERENCE.replace("tv.lan", "example.com"));
    let before = machine.run(STATE);
    let refused = report(&machine, MIGRATE, 3);
    assert_eq!(refused["state"], "rolled_back");
    assert_as_before(&machine, &before);

    // The import has one of the revisions before that of the rollback.
    let last = refused["revision"].as_u64().unwrap() - 1;
    let tried = machine.run(&format!(
        "for n in $(seq {last}); do router-hosts undo $n --dry-run 2>&1 || true; done"
    ));
    assert!(tried.contains("too many hosts"), "{tried}");
}
