//! `migrate` as root on a machine with a real dnsmasq. `dig` and the bytes of the files are the judges.

mod connecting;
mod earlier_server;
mod interruptions;
mod released;
mod without_history;

use crate::support::namespaces::Machine;
use serde_json::Value;

const MIGRATE: &str = "router-hosts migrate --yes";
const UNDO: &str = "router-hosts migrate --undo";

const SETTINGS: &str = r"
printf 'no-resolv\nlocal=/lan/\nhost-record=nas.lan,192.168.1.8\ntxt-record=note.lan,hello\n' >/etc/dnsmasq.conf
echo host-record=tv.lan,192.168.1.7 >/etc/dnsmasq.d/more.conf
systemctl restart dnsmasq";

const ANSWERS: &str = "dig @127.0.0.1 +short nas.lan A tv.lan A note.lan TXT -x 192.168.1.8";
const EXPECTED: &str = "192.168.1.8\n192.168.1.7\n\"hello\"\nnas.lan.\n";

/// Prints the settings of the resolver and the node, and the names of the cluster.
const STATE: &str = "cd /etc; grep '' dnsmasq.conf dnsmasq.d/* router-hosts/node.toml
    router-hosts host list -f csv; router-hosts record list -f csv";

/// Makes dnsmasq give another answer for tv.lan while its entry is disabled.
const DIFFERENCE: &str = r#"cat >/run/tools/dnsmasq <<'END'
#!/bin/sh
grep -q ^host-record /etc/dnsmasq.d/more.conf || set -- "$@" --host-record=tv.lan,192.168.1.99
exec /usr/sbin/dnsmasq "$@"
END
chmod +x /run/tools/dnsmasq"#;

/// A node without names, beside a dnsmasq with entries that is not connected.
fn home() -> Machine {
    let machine = Machine::boot();
    machine.run(SETTINGS);
    // A node with its data in memory gets no vote.
    machine.run("mkdir /run/disk/attic /var/lib/router-hosts; mount --bind /run/disk/attic /var/lib/router-hosts");
    machine.run("router-hosts cluster init --name attic --address 127.0.0.1:50051 --no-connect");
    machine.restarts();
    machine
}

/// The report of a command that ends with this exit status.
#[track_caller]
fn report(machine: &Machine, command: &str, status: u8) -> Value {
    machine.json(&format!(
        "status=0; {command} 2>/tmp/errors || status=$?; [ $status = {status} ] || {{ cat /tmp/errors >&2; false; }}"
    ))
}

#[track_caller]
fn assert_migrated(machine: &Machine) {
    assert_eq!(machine.run(ANSWERS), EXPECTED);
    assert_eq!(
        machine.run("sed -n '/^[a-z]*-record/p' /etc/dnsmasq.conf /etc/dnsmasq.d/more.conf"),
        ""
    );
}

#[track_caller]
fn assert_as_before(machine: &Machine, before: &str) {
    assert_eq!(machine.run(STATE), before);
    assert_eq!(machine.run(ANSWERS), EXPECTED);
}

#[test]
fn a_migration_keeps_the_answers_and_its_undo_restores_every_byte() {
    let machine = home();
    let before = machine.run(STATE);
    assert_eq!(
        report(&machine, "router-hosts migrate --dry-run", 0)["state"],
        "planned"
    );
    machine.fails("router-hosts migrate", &["without a terminal"]);
    assert_as_before(&machine, &before);
    assert_eq!(machine.restarts(), "");

    let (shown, has_succeeded) = machine.type_in("router-hosts migrate");
    assert!(has_succeeded && shown.contains("no difference"), "{shown}");
    assert_migrated(&machine);

    machine.restarts();
    assert_eq!(report(&machine, MIGRATE, 0)["state"], "nothing_to_do");
    assert_eq!(
        report(&machine, &format!("{UNDO} --dry-run"), 0)["state"],
        "undo_planned"
    );
    assert_eq!(machine.restarts(), "");

    assert_eq!(report(&machine, UNDO, 0)["state"], "undone");
    assert_as_before(&machine, &before);
    assert_eq!(report(&machine, UNDO, 0)["state"], "nothing_to_undo");
}

#[test]
fn a_name_below_a_host_keeps_the_answer_of_the_wildcard() {
    let machine = home();
    machine.run("sed -i '/^txt-record/c address=/lan/192.168.1.9' /etc/dnsmasq.conf; systemctl restart dnsmasq");
    machine.run(MIGRATE);
    assert_eq!(
        machine.run("dig @127.0.0.1 +short x.nas.lan A nas.lan A"),
        "192.168.1.9\n192.168.1.8\n"
    );
}

#[test]
fn an_undo_leaves_no_imported_name_in_a_resolver_that_was_not_connected() {
    let machine = home();
    machine
        .run("echo address=/apps.lan/192.168.1.9 >>/etc/dnsmasq.conf; systemctl restart dnsmasq");
    let reverse = "dig @127.0.0.1 +short -x 192.168.1.9";
    machine.run(&format!("{MIGRATE} --accept-differences"));
    assert_eq!(machine.run(reverse), "apps.lan.\n");
    machine.run(UNDO);
    assert_eq!(machine.run(reverse), "");
}

#[test]
fn an_apply_takes_no_migrated_name_away_in_either_order() {
    let machine = home();
    machine.run(
        "printf 'domain=lan\\nexpand-hosts\\ncname=files.lan,nas.lan\\ncname=telly.lan,tv.lan\\n' >>/etc/dnsmasq.conf
        echo 192.168.1.8 nas >>/etc/hosts; systemctl restart dnsmasq",
    );
    let apply = |hosts: &str| {
        format!("echo '{{owner: a, hosts: {{{hosts}}}}}' | router-hosts apply - --wait")
    };
    let first = apply("nas.lan: 192.168.1.8");
    machine.run(&first);
    machine.run(MIGRATE);
    assert_eq!(machine.json(&first)["changed"], false);
    machine.fails(
        &apply("nas.lan: 192.168.1.8, tv.lan: 192.168.1.7"),
        &["the alias telly.lan"],
    );
    assert_eq!(
        machine.run("dig @127.0.0.1 +short nas A files.lan A telly.lan A -x 192.168.1.8"),
        "192.168.1.8\n192.168.1.8\n192.168.1.7\nnas.lan.\n"
    );

    let moved = machine.run(&apply("nas.lan: 192.168.1.9"));
    assert!(moved.contains("files.lan keeps the address"), "{moved}");
    let with_aliases = apply("nas.lan: {ip: 192.168.1.9, aliases: [nas, files.lan]}");
    assert_eq!(machine.json(&with_aliases)["deleted"], 2);
}

#[test]
fn an_entry_that_would_rename_a_lease_stays_and_the_others_move_despite_no_hosts() {
    let machine = home();
    machine.run(
        r"echo '0 02:00:00:00:00:21 192.168.1.21 box *' >/tmp/leases; echo 192.168.1.66 hidden.lan >>/etc/hosts
        printf '%s\n' no-hosts domain=lan dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases \
            address=/storage.lan/192.168.1.21 >>/etc/dnsmasq.conf
        systemctl restart dnsmasq",
    );
    let before = machine.run(STATE);
    let ask = "dig @127.0.0.1 +short box.lan A hidden.lan A";
    let moved = report(&machine, MIGRATE, 0);
    assert!(
        moved["first_try_differences"]
            .to_string()
            .contains(r#""name":"box.lan""#),
        "{moved}"
    );
    assert_eq!(
        moved["held"][0]["text"],
        "address=/storage.lan/192.168.1.21"
    );
    assert_migrated(&machine);
    assert_eq!(machine.run(ask), "192.168.1.21\n");

    assert_eq!(report(&machine, MIGRATE, 0)["state"], "nothing_to_do");
    let forced = report(
        &machine,
        "router-hosts migrate --accept-differences --dry-run",
        0,
    );
    assert_eq!(forced["state"], "planned");

    // A lease that has ended is no difference.
    machine.run("rm /tmp/leases; systemctl restart dnsmasq");
    let undone = report(&machine, UNDO, 0);
    assert!(
        !undone["differences"].to_string().contains("DHCP leases"),
        "{undone}"
    );
    assert_as_before(&machine, &before);
    machine.run("[ ! -e /etc/hosts.router-hosts ]");
}

#[test]
fn a_followed_entry_that_would_change_an_answer_stays_followed_and_the_others_move() {
    let machine = home();
    // The device has not renewed its lease since its static lease was edited.
    machine.run(
        r"echo '0 02:00:00:00:00:21 192.168.1.21 box *' >/tmp/leases
        printf '%s\n' domain=lan dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases \
            dhcp-host=02:00:00:00:00:21,192.168.1.22,box >>/etc/dnsmasq.conf
        systemctl restart dnsmasq
        router-hosts dns connect --apply; router-hosts dns follow --yes",
    );
    let moved = report(&machine, MIGRATE, 0);
    assert_eq!(
        moved["held"][0]["text"],
        "dhcp-host=02:00:00:00:00:21,192.168.1.22,box"
    );
    assert_migrated(&machine);
    machine.run("dig @127.0.0.1 +short box.lan | grep -x 192.168.1.21");
    machine.run("router-hosts host get box.lan | grep applied-by:resolver");
}

#[test]
fn a_difference_is_rolled_back_unless_it_is_accepted() {
    let machine = home();
    // The cause is the entry of another name, so the second try differs, too.
    machine.run(&DIFFERENCE.replace("dnsmasq.d/more.conf", "dnsmasq.conf"));
    let before = machine.run(STATE);
    let refused = report(&machine, MIGRATE, 3);
    assert_eq!(refused["state"], "rolled_back");
    let differences = refused["differences"].to_string();
    for word in ["192.168.1.7", "192.168.1.99", "more.conf"] {
        assert!(differences.contains(word), "{differences}");
    }
    assert_as_before(&machine, &before);

    let accepted = report(&machine, &format!("{MIGRATE} --accept-differences"), 0);
    assert_eq!(accepted["state"], "migrated");
    machine.run("dig @127.0.0.1 +short tv.lan | grep -x 192.168.1.99");
}

#[test]
fn a_terminal_can_keep_a_difference_that_allows_no_second_try() {
    let machine = home();
    // The abbreviated argument counts as no entry, so nothing is a suspect.
    machine.run(&DIFFERENCE.replace("--host-record=tv.lan", "--host-rec=example.com"));
    let said = machine.run("echo y | script -qec 'router-hosts migrate --yes -f table' /dev/null");
    assert!(said.contains("with these differences?"), "{said}");
}

#[test]
fn a_terminal_is_offered_the_held_entries_until_it_keeps_their_differences() {
    let machine = home();
    machine.run(
        r"echo '0 02:00:00:00:00:21 192.168.1.21 box *' >/tmp/leases
        printf '%s\n' domain=lan dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases \
            address=/storage.lan/192.168.1.21 >>/etc/dnsmasq.conf
        systemctl restart dnsmasq",
    );
    let held = || {
        report(&machine, MIGRATE, 0)["held"]
            .as_array()
            .unwrap()
            .len()
    };
    assert_eq!(held(), 1);
    for (keys, left) in [("y\nn\n", 1), ("y\ny\n", 0)] {
        let (said, _) = machine.type_keys("router-hosts migrate -f table", keys);
        assert!(said.contains("with these differences?"), "{said}");
        assert_eq!(held(), left, "{said}");
    }
    machine.run("router-hosts host get storage.lan");
}

#[test]
fn a_migration_without_edits_is_compared_after_a_restart() {
    let machine = home();
    // So many lines stay, because the connection cannot add one for each.
    machine.run(
        "rm /etc/dnsmasq.d/more.conf; sed -i /-record/d /etc/dnsmasq.conf
        seq -f address=/app%g.lan/192.168.1.9 65 >>/etc/dnsmasq.conf; router-hosts dns connect --apply",
    );
    machine.restarts();
    let moved = report(&machine, MIGRATE, 0);
    assert!(machine.restarts().contains("dnsmasq"));
    let changes = &moved["harmless_changes"];
    assert!(changes["reverse_name_added"].is_array(), "{moved}");
}

#[test]
fn an_undo_keeps_later_edits_or_names_the_conflict() {
    let machine = home();
    machine.run(MIGRATE);
    machine
        .run("echo cache-size=77 >>/etc/dnsmasq.conf; router-hosts host add new.lan 192.168.1.20");
    let update = report(
        &machine,
        "router-hosts host update tv.lan --ip 192.168.1.70 --wait",
        0,
    );
    let edited = machine.run(STATE);
    machine.fails(UNDO, &["tv.lan", "nothing was changed"]);
    assert_eq!(machine.run(STATE), edited);

    machine.run(&format!("router-hosts undo {}; {UNDO}", update["revision"]));
    machine.run("grep -x cache-size=77 /etc/dnsmasq.conf; grep ^host-record=nas /etc/dnsmasq.conf");
    assert_eq!(machine.run(ANSWERS), EXPECTED);
    assert_eq!(
        machine.run("dig @127.0.0.1 +short new.lan"),
        "192.168.1.20\n"
    );
}

#[test]
fn a_second_resolver_only_disables_equal_entries_and_lists_the_others() {
    let machine = home();
    machine.run(
        "router-hosts host add nas.lan 192.168.1.8; router-hosts record add note.lan TXT hello
        router-hosts host add tv.lan 192.168.1.70 --wait",
    );
    let before = machine.run(STATE);
    let (shown, has_succeeded) = machine.type_keys("router-hosts migrate", "n\n");
    assert!(
        !has_succeeded && shown.contains("contradict") && shown.contains("tv.lan"),
        "{shown}"
    );
    assert_as_before(&machine, &before);

    machine.run("router-hosts host update tv.lan --ip 192.168.1.7 --wait");
    let before = machine.run(STATE);
    assert_eq!(report(&machine, MIGRATE, 0)["new_rows"], 0);
    assert_migrated(&machine);
    machine.run(UNDO);
    assert_as_before(&machine, &before);
}

#[test]
fn entries_that_the_user_removes_are_compared_in_the_next_run_and_never_lost() {
    let machine = home();
    machine.run("mount --bind -o ro /etc/dnsmasq.d/more.conf /etc/dnsmasq.d/more.conf");
    let waiting = report(&machine, MIGRATE, 1);
    assert_eq!(waiting["state"], "waiting");
    assert!(
        waiting["manual"].to_string().contains("more.conf"),
        "{waiting}"
    );

    machine.run(DIFFERENCE);
    machine.run(
        "umount /etc/dnsmasq.d/more.conf; : >/etc/dnsmasq.d/more.conf; systemctl restart dnsmasq",
    );
    assert_eq!(report(&machine, MIGRATE, 3)["state"], "unfinished");
    machine.run("rm /run/tools/dnsmasq; systemctl restart dnsmasq");
    assert_eq!(report(&machine, MIGRATE, 0)["state"], "migrated");
    machine.fails(UNDO, &["put those entries back"]);
    assert_migrated(&machine);
}

#[test]
fn the_static_lease_of_an_offline_device_is_mentioned_and_is_no_difference() {
    let machine = home();
    machine.run(
        r"printf '%s\n' domain=lan dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases \
            dhcp-host=02:00:00:00:00:21,laptop,192.168.1.21 cname=work.lan,laptop.lan >>/etc/dnsmasq.conf
        systemctl restart dnsmasq",
    );
    let ask = "dig @127.0.0.1 +short laptop.lan";
    assert_eq!(machine.run(ask), "");
    let shown = machine.run(&format!("{MIGRATE} -f table"));
    assert!(
        shown.contains("no difference") && shown.contains("offline: laptop and 1 more name."),
        "{shown}"
    );
    assert_eq!(machine.run(ask), "192.168.1.21\n");
}

#[test]
fn the_records_that_will_need_the_node_are_named_before_the_question() {
    let machine = home();
    machine
        .run("echo address=/apps.lan/192.168.1.9 >>/etc/dnsmasq.conf; systemctl restart dnsmasq");
    let (shown, has_succeeded) = machine.type_in("router-hosts migrate");
    let (before_question, _) = shown.split_once("Move them").unwrap();
    assert!(
        has_succeeded && before_question.contains("only while it runs: note.lan."),
        "{shown}"
    );
    assert_eq!(report(&machine, MIGRATE, 0)["state"], "nothing_to_do");

    machine.run("systemctl stop router-hosts; systemctl restart dnsmasq");
    assert_eq!(
        machine.run("dig @127.0.0.1 +short nas.lan A apps.lan A x.apps.lan A note.lan TXT"),
        "192.168.1.8\n192.168.1.9\n192.168.1.9\n"
    );
}

#[test]
fn the_domain_of_a_migrated_address_line_ends_with_its_host() {
    let machine = home();
    machine.run("echo address=/ha.lan/192.168.1.15 >>/etc/dnsmasq.conf; systemctl restart dnsmasq");
    machine.run(&format!(
        "{MIGRATE}; router-hosts host update ha.lan --ip 192.168.1.16
        router-hosts host rename ha.lan hass.lan --wait=published; systemctl stop router-hosts; systemctl restart dnsmasq"
    ));
    assert_eq!(
        machine.run("dig @127.0.0.1 +short ha.lan A hass.lan A x.ha.lan A"),
        "192.168.1.16\n192.168.1.15\n"
    );
}

#[test]
fn a_resolver_that_cannot_be_connected_is_refused_before_any_change() {
    let machine = Machine::boot();
    machine.run(SETTINGS);
    machine.run("echo no-hosts >>/etc/dnsmasq.conf");
    machine.run(crate::dns_connect::WITHOUT_DIRECTORY);
    let is_refused = |command: &str| {
        let shown = machine.run(&format!("if {command} -f table 2>&1; then false; fi"));
        assert_eq!(shown.matches("no-hosts").count(), 1, "{shown}");
        assert!(!shown.contains("rolled back"), "{shown}");
    };
    is_refused(
        "router-hosts cluster init --name attic --address 127.0.0.1:50051 --connect --entries leave",
    );
    machine.restarts();
    is_refused("router-hosts migrate --dry-run");
    is_refused(MIGRATE);
    assert_eq!(machine.restarts(), "");
}

#[test]
fn a_static_lease_keeps_its_reverse_name_whichever_command_sets_the_domain() {
    for (preparation, expected) in [
        ("router-hosts dns connect --apply", "pi.lan.\n"),
        ("true", "pi.\n"),
    ] {
        let machine = home();
        machine.run(
            r"echo '0 02:00:00:00:00:21 192.168.1.21 pi *' >/tmp/leases
            printf '%s\n' dhcp-range=192.168.1.100,192.168.1.199 dhcp-leasefile=/tmp/leases no-resolv \
                dhcp-host=02:00:00:00:00:21,pi,192.168.1.21 >/etc/dnsmasq.conf
            rm /etc/dnsmasq.d/more.conf; systemctl restart dnsmasq",
        );
        let shown = machine.run(preparation);
        assert_eq!(
            shown.contains("NAME.lan, which becomes its reverse name"),
            expected == "pi.lan.\n",
            "{shown}"
        );
        let reverse = "dig @127.0.0.1 +short -x 192.168.1.21";
        assert_eq!(machine.run(reverse), expected);
        machine.run(&format!("{MIGRATE} -f table >&2"));
        assert_eq!(machine.run(reverse), expected);
    }
}

#[test]
fn one_entry_is_asked_for_in_the_singular() {
    let machine = home();
    machine.run("sed -i /-record/d /etc/dnsmasq.conf");
    let (shown, _) = machine.type_keys("router-hosts migrate", "n\n");
    assert!(
        shown.contains("1 host.") && shown.contains("Move it to"),
        "{shown}"
    );
}

#[test]
fn a_later_cluster_finds_no_migration_of_the_earlier_one() {
    let machine = home();
    machine.run(MIGRATE);
    machine.run("router-hosts cluster leave --yes");
    machine.run("router-hosts cluster init --name attic --address 127.0.0.1:50051 --no-connect");
    assert_eq!(report(&machine, UNDO, 0)["state"], "nothing_to_undo");
}
