//! Two followed resolvers have the same names.

use super::resolver::{Resolver, with_each_resolver};
use super::{addresses, commits, follow, form, until_addresses, until_no_problem, until_problem};
use crate::dns_connect::pihole;
use crate::support::Switch;

with_each_resolver!(
    with_equal_files_each_answers_its_own_and_the_first_is_the_writer,
    a_renamed_or_moved_entry_ends_with_one_writer,
    a_cname_that_leaves_its_writer_moves_to_the_other_resolver,
    two_sites_keep_their_own_address_for_one_name,
    a_deletion_disables_the_copies_of_a_joined_machine,
    a_copy_on_a_resolver_that_is_not_followed_is_reported_until_it_is,
);

fn a_copy_on_a_resolver_that_is_not_followed_is_reported_until_it_is(resolver: Resolver) {
    let switch = Switch::boot();
    let a = resolver.machine(&switch, "a", 11);
    resolver.deploy(&a, "host-record=nas.lan,10.0.0.7");
    form(&a, &[]);
    a.run("router-hosts host add nas.lan 10.0.0.7");
    until_problem(
        &a,
        "FOLLOW_REPEATED",
        &format!("nas.lan ({})", resolver.place(1)),
    );

    a.run("router-hosts dns follow --entries read-only");
    until_no_problem(&a, "FOLLOW_REPEATED");
    resolver.deploy(&a, "");
    until_addresses(&a, "nas.lan", "");
}

#[test]
fn a_zone_file_that_only_one_resolver_has_is_reported() {
    let switch = Switch::boot();
    let a = Resolver::Unbound.machine(&switch, "a", 11);
    let b = Resolver::Dnsmasq.machine(&switch, "b", 12);
    a.run(
        "printf '%s
' '@ 60 SOA ns admin 1 60 60 60 60' 'nas 60 A 10.0.0.7' >/etc/unbound/home.zone
        printf '%s
' auth-zone: 'name: home.example.com' 'zonefile: /etc/unbound/home.zone' >/etc/unbound/unbound.conf.d/zone.conf
        systemctl restart unbound",
    );
    form(&a, &[&b]);
    let place = "/etc/unbound/unbound.conf.d/zone.conf:3";
    until_problem(&b, "FOLLOW_UNSUPPORTED", place);
    a.run(&format!(
        "router-hosts dns follow -f table 2>&1 | grep {place}"
    ));
    until_problem(&b, "FOLLOW_UNSUPPORTED", place);
}

fn with_equal_files_each_answers_its_own_and_the_first_is_the_writer(resolver: Resolver) {
    let switch = Switch::boot();
    let [a, b, c] = [("a", 11), ("b", 12), ("c", 13)]
        .map(|(name, number)| resolver.machine(&switch, name, number));
    let file = |nas: u8, rest: &str| format!("host-record=nas.lan,10.0.0.{nas} {rest}");
    let tv = "host-record=tv.lan,10.0.0.5";
    resolver.deploy(&a, &file(7, tv));
    resolver.deploy(&b, &file(7, tv));
    form(&a, &[&b, &c]);
    follow(&a);
    until_addresses(&c, "nas.lan", "10.0.0.7");
    follow(&b);

    // First at the writer, and then the reverse.
    for (first, second, old, new) in [(&a, &b, 7, 8), (&b, &a, 8, 9)] {
        resolver.deploy(first, &file(new, tv));
        until_problem(
            &c,
            "FOLLOW_CONFLICT",
            &format!("resolver on b has nas.lan ({})", resolver.place(1)),
        );
        until_addresses(first, "nas.lan", &format!("10.0.0.{new}"));
        until_addresses(second, "nas.lan", &format!("10.0.0.{old}"));
        until_addresses(&c, "nas.lan", &addresses(&a, "nas.lan"));
        c.until("router-hosts status -f table | grep ^healthy");
        resolver.deploy(second, &file(new, tv));
        until_addresses(&c, "nas.lan", &format!("10.0.0.{new}"));
        until_no_problem(&c, "FOLLOW_CONFLICT");
    }
    assert_eq!((commits(&c, "a"), commits(&c, "b")), (3, 0));

    // A name that leaves only its writer moves to the other resolver, and ends with the second edit.
    resolver.deploy(&a, &file(9, ""));
    c.until("router-hosts host get tv.lan | grep applied-by:resolver=b");
    until_addresses(&a, "tv.lan", "10.0.0.5");
    resolver.deploy(&b, &file(9, ""));
    for machine in [&a, &b, &c] {
        until_addresses(machine, "tv.lan", "");
    }
    assert_eq!((commits(&c, "a"), commits(&c, "b")), (4, 2));
}

fn a_renamed_or_moved_entry_ends_with_one_writer(resolver: Resolver) {
    let switch = Switch::boot();
    let [a, b, c] = [("a", 11), ("b", 12), ("c", 13)]
        .map(|(name, number)| resolver.machine(&switch, name, number));
    let entry = |name: &str| format!("host-record={name},10.0.0.5");
    form(&a, &[&b, &c]);
    for machine in [&a, &b] {
        resolver.deploy(machine, &entry("one.lan"));
        machine.run("router-hosts dns follow --entries read-only");
    }

    // First at the writer, and then the reverse.
    let all_commits = || commits(&c, "a") + commits(&c, "b");
    for (first, second, old, new) in [
        (&a, &b, "one.lan", "two.lan"),
        (&b, &a, "two.lan", "three.lan"),
    ] {
        let names = format!("{old} {new}");
        for (machine, expected) in [(first, "10.0.0.5 10.0.0.5"), (second, "10.0.0.5")] {
            let before = all_commits();
            resolver.deploy(machine, &entry(new));
            until_addresses(&c, &names, expected);
            assert!(all_commits() <= before + 2);
        }
        for machine in [&a, &b, &c] {
            until_addresses(machine, old, "");
        }
    }

    // The entry leaves both files. In the one that was not its writer, it then returns as an old copy.
    resolver.deploy(&a, "");
    a.until(r#"grep -q '"given_up":{[^}]*three.lan' /var/lib/router-hosts/FOLLOWING/*.json"#);
    resolver.deploy(&b, "");
    until_addresses(&c, "three.lan", "");
    resolver.deploy(&a, &entry("three.lan"));
    until_problem(&a, "FOLLOW_REMOVED", "three.lan");
    assert_eq!(addresses(&c, "three.lan"), "");

    resolver.deploy(&a, "host-record=three.lan,10.0.0.6");
    c.until("router-hosts host get three.lan | grep applied-by:resolver=a");
    until_addresses(&b, "three.lan", "10.0.0.6");
}

fn a_cname_that_leaves_its_writer_moves_to_the_other_resolver(resolver: Resolver) {
    let switch = Switch::boot();
    let [a, b] =
        [("a", 11), ("b", 12)].map(|(name, number)| resolver.machine(&switch, name, number));
    form(&a, &[&b]);
    for machine in [&a, &b] {
        resolver.deploy(machine, super::A);
        machine.run("router-hosts dns follow --entries read-only");
    }
    resolver.deploy(&a, &super::A.replace("cname=files.lan,nas.lan", ""));
    a.until("router-hosts host get files.lan | grep applied-by:resolver=b");
}

fn two_sites_keep_their_own_address_for_one_name(resolver: Resolver) {
    let switch = Switch::boot();
    let [a, b, c] = [("a", 11), ("b", 12), ("c", 13)]
        .map(|(name, number)| resolver.machine(&switch, name, number));
    resolver.deploy(
        &a,
        "host-record=nas.lan,10.1.0.7 address=/apps.lan/10.1.0.9",
    );
    resolver.deploy(
        &b,
        "host-record=nas.lan,10.2.0.7 address=/apps.lan/10.2.0.9",
    );
    a.run("router-hosts init --site berlin --entries read-only");
    for (machine, flag) in [(&b, "--entries read-only"), (&c, "--connect")] {
        let token = a.json("router-hosts invite")["token"].take();
        machine.run(&format!("router-hosts join {token} --site paris {flag}"));
    }
    let until_own_answers = || {
        until_addresses(&a, "nas.lan wiki.apps.lan", "10.1.0.7 10.1.0.9");
        until_addresses(&b, "nas.lan wiki.apps.lan", "10.2.0.7 10.2.0.9");
    };
    until_addresses(&c, "nas.lan", "10.1.0.7");
    until_own_answers();

    c.run("router-hosts host add nas.lan 10.2.0.7 --site paris --wait");
    until_addresses(&c, "nas.lan", "10.2.0.7");
    until_own_answers();
}

fn a_deletion_disables_the_copies_of_a_joined_machine(resolver: Resolver) {
    let switch = Switch::boot();
    let a = resolver.machine(&switch, "a", 11);
    resolver.deploy(&a, super::A);
    let token = a.json("router-hosts init --connect")["next"]["token"].take();
    let b = resolver.machine(&switch, "b", 12);
    let entries = format!("{} host-record=tv.lan,10.0.0.5", super::A);
    resolver.deploy(&b, &entries);
    b.run(&format!("router-hosts join {token} --connect"));
    assert_eq!(
        b.run(&format!("cat {}", resolver.file())),
        resolver.text(&entries)
    );
    b.run("router-hosts host get tv.lan | grep applied-by:resolver=b");

    a.until("router-hosts record delete '*.apps.lan' A --move");
    for machine in [&a, &b] {
        until_addresses(machine, "wiki.apps.lan tv.lan", "10.0.0.5");
    }
}

#[test]
fn a_second_pi_hole_shares_its_list_and_keeps_its_copies() {
    let switch = Switch::boot();
    let [a, b] = [("a", 11), ("b", 12)].map(|(name, number)| {
        let machine = super::machine(&switch, name, number);
        pihole::install(
            &machine,
            r#"pihole-FTL --config dns.hosts '["10.0.0.8 nas.lan"]'
            pihole-FTL --config misc.dnsmasq_lines '["cname=files.lan,nas.lan"]'"#,
        );
        until_addresses(&machine, "files.lan", "10.0.0.8");
        machine
    });
    let token = a.json("router-hosts init --entries follow")["next"]["token"].take();
    let (shown, succeeded) = b.type_in(&format!("router-hosts join {token}"));
    assert!(succeeded, "{shown}");

    let settings = b.run("cat /etc/pihole/pihole.toml");
    assert!(settings.contains("10.0.0.8 nas.lan"), "{shown}");
    assert!(settings.contains("shared-by"), "{shown}");
    assert!(settings.contains("cname=files.lan"), "{shown}");
    assert_eq!(addresses(&b, "files.lan"), "10.0.0.8");
}
