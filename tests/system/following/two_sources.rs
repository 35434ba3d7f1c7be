//! Two followed resolvers have the same names.

use super::resolver::{Resolver, with_each_resolver};
use super::{addresses, form, until_addresses, until_no_problem, until_problem};
use crate::dns_connect::pihole;
use crate::remedies::Printed;
use crate::support::Switch;

with_each_resolver!(
    with_equal_read_only_files_each_answers_its_own_and_the_last_change_counts,
    an_entry_moves_between_resolvers_in_either_order,
    a_cname_that_was_typed_in_two_resolvers_outlasts_its_first_entry,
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

    Printed::of("FollowRepeated", "repeats nas.lan", &[&a]).ends_it();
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

fn with_equal_read_only_files_each_answers_its_own_and_the_last_change_counts(resolver: Resolver) {
    let switch = Switch::boot();
    let [a, b, c] = [("a", 11), ("b", 12), ("c", 13)]
        .map(|(name, number)| resolver.machine(&switch, name, number));
    let file = |nas: u8, rest: &str| format!("host-record=nas.lan,10.0.0.{nas} {rest}");
    let tv = "host-record=tv.lan,10.0.0.5";
    resolver.deploy(&a, &file(7, tv));
    resolver.deploy(&b, &file(7, tv));
    form(&a, &[&b, &c]);
    for machine in [&a, &b] {
        machine.run("router-hosts dns follow --entries read-only");
    }

    // First at the home of the name, and then the reverse.
    for (first, (second, name), old, new) in [(&a, (&b, "b"), 7, 8), (&b, (&a, "a"), 8, 9)] {
        resolver.deploy(first, &file(new, tv));
        let entry = format!(
            "on {name} still has an outdated entry for nas.lan ({})",
            resolver.place(1)
        );
        until_problem(&c, "FOLLOW_OUTDATED", &entry);
        until_addresses(first, "nas.lan", &format!("10.0.0.{new}"));
        until_addresses(second, "nas.lan", &format!("10.0.0.{old}"));
        until_addresses(&c, "nas.lan", &format!("10.0.0.{new}"));
        c.until("router-hosts status -f table | grep ^healthy");
        let explained = c.json("router-hosts explain nas.lan");
        for node in explained["nodes"].as_array().unwrap() {
            assert_eq!(node["dns"] == "wrong", node["node"] == name, "{explained}");
        }
        resolver.deploy(second, &file(new, tv));
        until_no_problem(&c, "FOLLOW_OUTDATED");
    }

    // A duplicate from the setup does not outlive a deletion at the home.
    resolver.deploy(&a, &file(9, ""));
    until_addresses(&c, "tv.lan", "");
    until_problem(
        &c,
        "FOLLOW_OUTDATED",
        "on b still has an outdated entry for tv.lan",
    );
    resolver.deploy(&b, &file(9, ""));
    until_no_problem(&c, "FOLLOW_OUTDATED");
    for machine in [&a, &b] {
        until_addresses(machine, "nas.lan tv.lan", "10.0.0.9");
    }
}

fn an_entry_moves_between_resolvers_in_either_order(resolver: Resolver) {
    let switch = Switch::boot();
    let [a, b] =
        [("a", 11), ("b", 12)].map(|(name, number)| resolver.machine(&switch, name, number));
    let nas = "host-record=nas.lan,10.0.0.7";
    resolver.deploy(&a, nas);
    form(&a, &[&b]);
    for machine in [&a, &b] {
        machine.run("router-hosts dns follow");
    }

    // Paste, and then cut.
    resolver.deploy(&b, nas);
    a.until("router-hosts host get nas.lan | grep typed-in:resolver=b");
    // The resolver has the name from its node before the cut, which may come with its reload.
    a.until("grep -qsr nas.lan /etc/hosts /etc/unbound/router-hosts");
    resolver.deploy(&a, "");
    assert_eq!(addresses(&a, "nas.lan"), "10.0.0.7");
    a.until("router-hosts host get nas.lan | grep applied-by:resolver=b");
    until_addresses(&a, "nas.lan", "10.0.0.7");

    // Cut, and then paste.
    resolver.deploy(&b, "");
    until_addresses(&a, "nas.lan", "");
    resolver.deploy(&a, nas);
    until_addresses(&b, "nas.lan", "10.0.0.7");

    // Cut, and paste before the cluster has the deletion.
    for (from, to, name) in [(&a, &b, "b"), (&b, &a, "a")] {
        resolver.deploy(from, "");
        resolver.deploy(to, nas);
        a.until(&format!(
            "router-hosts host get nas.lan | grep applied-by:resolver={name}"
        ));
    }

    // A deletion of the second entry alone says where the name lives.
    resolver.deploy(&b, nas);
    a.until("router-hosts host get nas.lan | grep typed-in:resolver=b");
    resolver.deploy(&b, "");
    until_problem(&b, "FOLLOW_NAME_STAYS", "lives in the resolver on a");
    resolver.deploy(&b, nas);
    until_no_problem(&b, "FOLLOW_NAME_STAYS");
    resolver.deploy(&b, "");
    until_problem(&b, "FOLLOW_NAME_STAYS", "lives in the resolver on a");
    resolver.deploy(&a, "");
    until_addresses(&b, "nas.lan", "");
    until_no_problem(&b, "FOLLOW_NAME_STAYS");
}

fn a_cname_that_was_typed_in_two_resolvers_outlasts_its_first_entry(resolver: Resolver) {
    let switch = Switch::boot();
    let [a, b] =
        [("a", 11), ("b", 12)].map(|(name, number)| resolver.machine(&switch, name, number));
    form(&a, &[&b]);
    for machine in [&a, &b] {
        machine.run("router-hosts dns follow --entries read-only");
    }
    resolver.deploy(&a, super::A);
    b.until("router-hosts host get nas.lan | grep applied-by:resolver=a");
    resolver.deploy(&b, super::A);
    b.until("router-hosts host get nas.lan | grep typed-in:resolver=b");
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
