//! `dns follow`, and each way in which followed names change their home. None may lose a name at the other resolver.

use std::env;

use serde_json::Value;

use crate::dns_connect::pihole;
use crate::following::resolver::{Resolver, with_each_resolver};
use crate::support::Switch;
use crate::support::namespaces::Machine;

const ENTRIES: &str = "local=/lan/
host-record=nas.lan,192.168.1.8,fd00::8
host-record=tv.lan,192.168.1.7
cname=files.lan,nas.lan
address=/apps.lan/192.168.1.9
";

const ANSWERS: &str = "for query in nas.lan 'nas.lan AAAA' tv.lan files.lan wiki.apps.lan; do
    dig @127.0.0.1 +short $query | grep -v 'lan.$' || echo none; done | xargs";
const EXPECTED: &str = "192.168.1.8 fd00::8 192.168.1.7 192.168.1.8 192.168.1.9";

/// Prints the number of followed hosts and records.
const FOLLOWED: &str = "(router-hosts host list -f csv; router-hosts record list -f csv) | grep -c applied-by:resolver || true";

/// The followed machine attic, and the blank machine cellar.
struct Home {
    attic: Machine,
    cellar: Machine,
    switch: Switch,
    resolver: Resolver,
}

impl Home {
    fn boot(resolver: Resolver) -> Self {
        let switch = Switch::boot();
        let attic = machine(resolver, &switch, "attic", 11);
        resolver.deploy(&attic, ENTRIES);
        attic.run("router-hosts init --entries read-only");
        let cellar = machine(resolver, &switch, "cellar", 12);
        join(&cellar, &attic, "", "--connect --entries leave");
        until_names(&cellar);
        Self {
            attic,
            cellar,
            switch,
            resolver,
        }
    }

    /// Gives attic's file this text and a new host, and waits until the cluster has followed that.
    #[track_caller]
    fn deploy(&self, text: &str, new_name: &str) {
        let options = format!("{text}host-record={new_name},192.168.1.77");
        self.resolver.deploy(&self.attic, &options);
        until_address(&self.cellar, new_name, "192.168.1.77");
    }

    /// Deploys `text` twice. The first new name ends with the second edit, so each loss has been followed by then.
    #[track_caller]
    fn deploy_and_settle(&self, text: &str) {
        self.deploy(text, "first.lan");
        self.deploy(text, "second.lan");
        until_address(&self.cellar, "first.lan", "");
    }
}

/// Its dnsmasq has no domain, and no rule for one.
fn machine(resolver: Resolver, switch: &Switch, name: &str, number: u8) -> Machine {
    if resolver == Resolver::Unbound {
        return resolver.machine(switch, name, number);
    }
    let machine = switch.add_machine(number);
    machine.run(&format!(
        "hostname {name}; echo no-resolv >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    machine
}

fn join(new: &Machine, member: &Machine, invite_flags: &str, flags: &str) {
    let token: Value = member.json(&format!("router-hosts invite {invite_flags}"))["token"].take();
    new.run(&format!("router-hosts join {token} {flags}"));
}

#[track_caller]
fn until_names(machine: &Machine) {
    machine.until(&format!(
        "found=$({ANSWERS}); echo $found; [ \"$found\" = '{EXPECTED}' ]"
    ));
}

/// As [`until_names`], at the source. Unbound gives its own CNAME without the address of the target.
#[track_caller]
fn until_own_names(resolver: Resolver, machine: &Machine) {
    if resolver == Resolver::Dnsmasq {
        return until_names(machine);
    }
    until_address(
        machine,
        "nas.lan files.lan tv.lan wiki.apps.lan",
        "192.168.1.8\nnas.lan.\n192.168.1.7\n192.168.1.9",
    );
}

#[track_caller]
fn until_address(machine: &Machine, name: &str, address: &str) {
    machine.until(&format!(
        "found=$(dig @127.0.0.1 +short {name}); echo $found; [ \"$found\" = '{address}' ]"
    ));
}

#[track_caller]
fn until_released(machine: &Machine) {
    machine.until(&format!("[ $( {FOLLOWED}) = 0 ]"));
}

with_each_resolver!(
    a_followed_name_says_where_it_lives_and_can_move,
    an_import_leaves_followed_names_and_advises_no_clean_up,
    switching_off_keeps_the_names_and_leaves_no_key_that_an_earlier_version_rejects,
    a_machine_that_leaves_keeps_each_name_once_and_so_does_the_cluster,
    the_names_of_a_dead_machine_outlast_its_replacement,
    a_restore_on_a_blank_machine_keeps_the_names_as_ordinary_ones,
    a_removed_machine_leaves_its_names,
);

fn a_followed_name_says_where_it_lives_and_can_move(resolver: Resolver) {
    let home = Home::boot(resolver);
    let Home { attic, cellar, .. } = &home;
    assert_eq!(
        attic.run(&format!("cat {}", resolver.file())),
        resolver.text(ENTRIES)
    );
    for (command, home_shown) in [
        ("host list", "LIVES IN"),
        ("explain nas.lan", "the resolver on attic"),
        ("explain wiki.apps.lan", "the resolver on attic"),
    ] {
        let shown = cellar.run(&format!("router-hosts {command} -f table"));
        assert!(shown.contains(home_shown), "{shown}");
    }
    for edit in [
        "host update tv.lan --ip 192.168.1.70",
        "host add nas.lan 192.168.1.80",
        "record delete '*.apps.lan' A",
    ] {
        let words = [
            "lives in the resolver on attic",
            resolver.file(),
            "--entries follow",
        ];
        for machine in [attic, cellar] {
            machine.fails(&format!("router-hosts {edit}"), &words);
        }
    }

    cellar.run(
        "router-hosts host update nas.lan@192.168.1.8 --add-alias store.lan --move
        router-hosts record update '*.apps.lan' --ttl 60 --move",
    );
    home.deploy_and_settle("local=/lan/\nhost-record=tv.lan,192.168.1.7\n");
    assert_eq!(cellar.run(ANSWERS).trim(), EXPECTED);
    cellar.run("router-hosts host update nas.lan@192.168.1.8 --comment mine");
}

fn an_import_leaves_followed_names_and_advises_no_clean_up(resolver: Resolver) {
    let home = Home::boot(resolver);
    let followed = home.attic.run(FOLLOWED);
    let import = format!("router-hosts import {} -f table 2>&1", resolver.file());
    let shown = home.attic.run(&import);
    assert!(shown.contains("keep the entries there"), "{shown}");
    assert!(!shown.contains("the following steps"), "{shown}");
    assert_eq!(home.attic.run(FOLLOWED), followed);
}

fn switching_off_keeps_the_names_and_leaves_no_key_that_an_earlier_version_rejects(
    resolver: Resolver,
) {
    let Home {
        attic,
        cellar,
        switch: _switch,
        ..
    } = Home::boot(resolver);
    let changed =
        |flags: &str| attic.json(&format!("router-hosts dns follow {flags}"))["changed"].take();
    assert_eq!(changed("--if-not-exists"), false);
    assert_eq!(changed("--off"), true);
    assert_eq!(changed("--off"), false);
    assert_eq!(attic.run(FOLLOWED), "0\n");
    assert!(
        !attic
            .run("cat /etc/router-hosts/node.toml")
            .contains("[follow]")
    );
    until_names(&cellar);

    assert_eq!(changed("--entries read-only"), true);
    cellar.fails("router-hosts host delete tv.lan", &["lives in"]);

    // A disconnected resolver is not followed.
    attic.run("router-hosts dns connect --undo");
    until_released(&cellar);
    until_names(&cellar);
    attic.fails(
        "router-hosts dns follow --entries read-only",
        &["dns connect --apply"],
    );
}

fn a_machine_that_leaves_keeps_each_name_once_and_so_does_the_cluster(resolver: Resolver) {
    let Home {
        attic,
        cellar,
        switch: _switch,
        ..
    } = Home::boot(resolver);
    cellar.run("router-hosts host add radio.lan 192.168.1.20; router-hosts record add music.lan CNAME tv.lan --wait");
    cellar.until("router-hosts status -f table | grep -w voter");
    attic.run("router-hosts cluster leave --keep-names --yes");
    until_released(&cellar);
    until_names(&cellar);
    until_own_names(resolver, &attic);

    resolver.deploy(&attic, &ENTRIES.replace("1.7\n", "1.70\n"));
    // Unbound follows no CNAME into local data, so it has got the address of that time.
    let music = match resolver {
        Resolver::Dnsmasq => "tv.lan.\n192.168.1.70",
        Resolver::Unbound => "192.168.1.7",
    };
    assert_eq!(
        attic.run("dig @127.0.0.1 +short tv.lan radio.lan music.lan"),
        format!("192.168.1.70\n192.168.1.20\n{music}\n")
    );
}

fn the_names_of_a_dead_machine_outlast_its_replacement(resolver: Resolver) {
    let Home {
        attic,
        cellar,
        switch,
        ..
    } = Home::boot(resolver);
    let garage = machine(resolver, &switch, "garage", 13);
    join(&garage, &cellar, "", "--connect --entries leave");
    cellar.until("router-hosts status -f table | grep -c -w -e voter -e leader | grep -x 3");
    drop(attic);
    cellar.until("router-hosts host update tv.lan --add-alias telly.lan --move");

    // The new machine has the old name, and blank files.
    let new = machine(resolver, &switch, "attic", 14);
    join(&new, &cellar, "--replaces attic", "--entries read-only");
    until_released(&cellar);
    until_names(&new);
    until_names(&cellar);
}

fn a_restore_on_a_blank_machine_keeps_the_names_as_ordinary_ones(resolver: Resolver) {
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let shared = directory.path().file_name().unwrap().display();
    let backup = format!("/run/shared/{shared}/home.backup");
    let Home {
        attic,
        cellar,
        switch,
        ..
    } = Home::boot(resolver);
    crate::following::until_two_machines(&attic);
    attic.run(&format!("router-hosts backup create {backup}"));
    drop((attic, cellar));

    for (number, name, flag) in [
        (13, "attic", "--entries read-only"),
        (14, "attic", "--connect --entries leave"),
        (15, "shed", "--connect --entries leave"),
    ] {
        let new = machine(resolver, &switch, name, number);
        let shown = new.run(&format!(
            "router-hosts init --restore {backup} {flag} -f table 2>&1"
        ));
        let has_ended = name == "attic" && flag == "--connect --entries leave";
        assert_eq!(shown.contains("following has ended"), has_ended, "{shown}");
        until_released(&new);
        until_names(&new);
    }
}

fn a_removed_machine_leaves_its_names(resolver: Resolver) {
    let home = Home::boot(resolver);
    let Home { attic, cellar, .. } = &home;
    cellar.until("router-hosts status -f table | grep -w voter");
    cellar.run("router-hosts cluster remove attic --yes");
    until_released(cellar);
    until_own_names(resolver, attic);

    resolver.deploy(attic, "");
    cellar.run("router-hosts host update tv.lan --comment mine --wait");
    until_names(cellar);
}

#[test]
fn sharing_the_list_of_a_followed_pi_hole_moves_nothing_else() {
    let switch = Switch::boot();
    for (number, setup) in [
        (11, "router-hosts init --entries follow"),
        (
            12,
            "router-hosts init --entries read-only; router-hosts dns follow --entries follow",
        ),
    ] {
        let attic = switch.add_machine(number);
        attic.run("hostname attic");
        pihole::install(
            &attic,
            r#"pihole-FTL --config dns.hosts '["192.168.1.8 nas.lan"]'
            pihole-FTL --config misc.dnsmasq_lines '["cname=files.lan,nas.lan"]'"#,
        );
        until_address(&attic, "nas.lan", "192.168.1.8");
        attic.run(setup);
        attic.run("grep files.lan,nas.lan /etc/pihole/pihole.toml");
        attic.run("router-hosts record list -f csv | grep files.lan | grep applied-by:resolver");

        attic.run("router-hosts host update nas.lan --ip 192.168.1.18");
        attic.until("dig @127.0.0.1 +short files.lan | xargs | grep -x 'nas.lan. 192.168.1.18'");
    }
}
