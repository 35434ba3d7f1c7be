//! The rules for names, the second file and the warnings.

use hosts::failover::Site;

use super::*;

#[test]
fn a_node_writes_the_names_that_its_resolver_cannot_know_and_answers_all() {
    let mut house = House::new();
    house.write(
        ATTIC,
        &(house.line(ATTIC, 1, 20, "Phone.example.org", HOUR)
            + &house.line(ATTIC, 2, 100, "a", HOUR)),
    );
    let kea = format!(
        "address,hwaddr,valid_lifetime,expire,hostname,state\n10.0.0.3,,60,{},tv,0\n10.0.0.4,,60,{START},ended,0\n",
        START + 60
    );
    house.write(CELLAR, &kea);
    let tv = "10.0.0.3 tv.cellar.lan tv.lan\n";
    assert_eq!(house.file(ATTIC), tv);
    let all = format!("{tv}10.0.0.20 phone.attic.lan phone.lan\n10.0.0.100 a.attic.lan a.lan\n");
    assert_eq!(house.file(CELLAR), all);
    house.assert_resolves("phone.lan", Some(20));
    house.assert_resolves("phone.attic.lan", Some(20));
    house.assert_resolves("phone", None);
    assert_eq!(
        house.names(ATTIC).name(ip(20)).unwrap().as_str(),
        "phone.lan"
    );
    assert_eq!(
        house.names(SHED).name(ip(20)).unwrap().as_str(),
        "phone.lan"
    );
    assert_eq!(house.names(CELLAR).sources(), [Source::Kea]);
    assert_eq!(
        house.names(CELLAR).counts(),
        Counts {
            own: 1,
            used: 3,
            skipped: 0
        }
    );
}

#[test]
fn an_enabled_host_or_cname_has_its_name_and_other_records_do_not() {
    let mut house = House::new();
    let names = ["cname", "kept", "off", "printer", "six", "text", "wild"];
    let file: String = (1..)
        .zip(names)
        .map(|(n, name)| house.line(ATTIC, n, n, name, HOUR))
        .collect();
    house.write(ATTIC, &file);
    for text in [
        "cname.lan CNAME printer.lan",
        "kept.lan A 10.0.0.2",
        "printer.lan A 10.0.0.200",
        "six.lan AAAA fd00::6",
        "text.lan TXT hello",
        "*.wild.lan CNAME printer.lan",
        "*.lan A 10.0.0.201",
    ] {
        house.add(record(text));
    }
    house.add(HostFields {
        enabled: false,
        ..record("off.lan A 10.0.0.202")
    });
    let expected = [
        "cname.lan not used: a CNAME record has this name",
        "kept.lan kept as a host",
        "off.lan",
        "printer.lan not used: a host has this name, with 10.0.0.200",
        "six.lan not used: a host has this name, with fd00::6",
        "text.lan",
        "wild.lan",
    ];
    assert_eq!(house.notes(CELLAR), expected);
    assert_eq!(
        house.file(ATTIC),
        "10.0.0.1 cname.attic.lan\n10.0.0.4 printer.attic.lan\n10.0.0.5 six.attic.lan\n"
    );
    house.assert_resolves("printer.lan", None);
    assert!(house.warnings(ATTIC).is_empty());
}

#[test]
fn a_line_gets_another_first_name_if_a_record_has_it() {
    let mut house = House::new();
    house.write(ATTIC, &house.line(ATTIC, 1, 1, "nas", HOUR));
    house.add(record("nas.attic.lan A 10.0.0.200"));
    assert_eq!(
        house.file(CELLAR),
        "10.0.0.1 ip-10-0-0-1.attic.lan nas.lan\n"
    );
}

#[test]
fn of_two_devices_with_one_name_the_last_renewed_has_it() {
    let mut house = House::new();
    house.write(ATTIC, &house.line(ATTIC, 1, 1, "iPhone", HOUR));
    house.wait(1);
    let second = house.line(CELLAR, 2, 2, "iPhone", HOUR);
    house.write(CELLAR, &second);
    assert_eq!(
        house.file(SHED),
        "10.0.0.1 iphone.attic.lan\n10.0.0.2 iphone.cellar.lan iphone.lan\n"
    );
    let lost = "iphone.lan not used: a newer lease on cellar has this name, with 10.0.0.2";
    assert_eq!(house.notes(SHED), ["iphone.lan", lost]);

    house.wait(1);
    house.write(
        CELLAR,
        &(second + &house.line(CELLAR, 3, 3, "iphone", HOUR)),
    );
    assert_eq!(
        house.file(SHED),
        "10.0.0.1 iphone.attic.lan\n10.0.0.3 iphone.cellar.lan iphone.lan\n"
    );
    house.wait(1);
    house.write(ATTIC, &house.line(ATTIC, 1, 1, "iPhone", HOUR));
    house.assert_resolves("iphone.lan", Some(1));
}

#[test]
fn a_lease_has_the_name_of_a_node_only_with_the_address_of_that_node() {
    let mut house = House::new();
    let addresses = BTreeMap::from([(2, ip(12)), (3, ip(13))]);
    house.nodes[SHED].table.set_node_addresses(addresses);
    let own = house.line(ATTIC, 1, 12, "cellar", HOUR);
    let other = house.line(ATTIC, 2, 13, "cellar", 2 * HOUR);
    house.write(ATTIC, &(own + &other));
    assert_eq!(house.file(SHED), "10.0.0.12 cellar.attic.lan cellar.lan\n");
}

#[test]
fn invalid_and_forbidden_names_are_skipped_and_the_other_lines_count() {
    let mut house = House::new();
    let long = "a".repeat(300);
    let names = [
        "a\u{1b}[2J\0",
        "*",
        "my tv",
        &long,
        "a\u{3002}b",
        "WPAD",
        "Cellar",
        "localhost.lan",
        "phone",
    ];
    let file: String = (1..)
        .zip(names)
        .map(|(n, name)| house.line(ATTIC, n, n, name, HOUR))
        .collect();
    house.write(ATTIC, &(file + "garbage\n"));
    assert_eq!(house.file(CELLAR), "10.0.0.9 phone.attic.lan phone.lan\n");
    let forbidden = |name| format!("{name} not used: forbidden name");
    assert_eq!(
        house.notes(SHED),
        [
            "cellar named like a node of the cluster".into(),
            forbidden("localhost"),
            "phone.lan".into(),
            forbidden("wpad")
        ]
    );
    let expected = [
        r#"4 leases left out: a name such as "a\u{1b}[2J\u{0}" is no host name; rename the device"#,
        "1 line left out: not in the format of the lease file",
    ];
    assert_eq!(house.warnings(ATTIC), expected);
    assert_eq!(
        house.names(ATTIC).counts(),
        Counts {
            own: 4,
            used: 1,
            skipped: 7
        }
    );
}

#[test]
fn a_guest_does_not_take_a_name_and_the_warning_has_the_line_for_networks() {
    let mut house = House::new();
    house.write(CELLAR, &house.line(CELLAR, 1, 1, "nas", HOUR));
    house.wait(1);
    house.write(
        ATTIC,
        "0 02:00:00:00:00:02 192.168.3.7 nas *\n0 02:00:00:00:00:03 192.168.3.8 guest *\n",
    );
    assert_eq!(house.file(SHED), "10.0.0.1 nas.cellar.lan nas.lan\n");
    assert_eq!(
        house.notes(SHED)[0],
        "guest.lan not used: the address is not in `networks`"
    );
    let warning = "2 leases left out: 192.168.3.0/24 is not in `networks`; unless it is a guest network, write \
                   networks = [\"10.0.0.0/16\", \"192.168.3.0/24\"] in [leases]";
    assert_eq!(house.warnings(ATTIC), [warning]);

    house.nodes[ATTIC]
        .table
        .set_networks(vec!["192.168.3.0/24".parse().unwrap()]);
    house.settle();
    assert_eq!(
        house.names(SHED).address("nas.lan"),
        Some(Ipv4Addr::new(192, 168, 3, 7))
    );
}

#[test]
fn two_servers_with_one_range_cause_a_warning_and_no_device_gets_the_name_of_another() {
    let mut house = House::new();
    // Both servers have a reservation for the NAS.
    for (at, mac, name) in [(ATTIC, 1, "tablet"), (CELLAR, 2, "printer")] {
        house.write(
            at,
            &(house.line(at, mac, 102, name, HOUR) + &house.line(at, 9, 9, "nas", HOUR)),
        );
    }
    assert!(
        house
            .file(CELLAR)
            .ends_with("\n10.0.0.102 tablet.attic.lan tablet.lan\n")
    );
    let warning = "the ranges of two DHCP servers overlap: 10.0.0.102 is leased to tablet.lan on attic and to \
                   printer.lan on cellar; give each server a range of its own";
    assert_eq!(house.warnings(ATTIC), [warning]);
    assert_eq!(
        (house.warnings(CELLAR).len(), house.warnings(SHED).len()),
        (1, 0)
    );
}

#[test]
fn the_address_of_a_host_in_a_lease_of_another_device_causes_a_warning() {
    let mut house = House::new();
    house.add(record("nas.lan A 10.0.0.20"));
    house.add(record("tv.example.org A 10.0.0.21"));
    house.write(
        ATTIC,
        &(house.line(ATTIC, 1, 20, "phone", HOUR) + &house.line(ATTIC, 2, 21, "tv", HOUR)),
    );
    house.assert_resolves("phone.lan", Some(20));
    let warning = "10.0.0.20 is the address of the host nas.lan, and is leased to phone.lan; if these are two devices, \
                   give nas.lan its MAC with `host update --mac`";
    assert_eq!(house.warnings(ATTIC), [warning]);
}

#[test]
fn a_list_is_used_only_at_its_site() {
    let mut house = House::with(|at, settings| {
        settings.site = Some(Site::parse(if at == SHED { "farm" } else { "town" }).unwrap());
    });
    house.write(ATTIC, &house.line(ATTIC, 1, 50, "phone", HOUR));
    house.wait(1);
    house.write(SHED, &house.line(SHED, 2, 50, "phone", HOUR));
    assert_eq!(house.file(CELLAR), "10.0.0.50 phone.attic.lan phone.lan\n");
    assert_eq!(
        house.notes(SHED),
        [
            "phone.lan",
            "phone.lan not used: its node is at another site"
        ]
    );
    assert!(house.file(SHED).is_empty() && house.warnings(SHED).is_empty());
}

#[test]
fn a_lease_has_the_domain_of_its_node_and_a_node_without_a_label_its_id() {
    let mut house = House::with(|at, settings| {
        if at == CELLAR {
            (settings.node, settings.domain) =
                ("pi.example.org".into(), "home.arpa".parse().unwrap());
        }
    });
    house.write(
        CELLAR,
        &(house.line(CELLAR, 1, 1, "tv", HOUR) + &house.line(CELLAR, 2, 2, "pi", HOUR)),
    );
    assert_eq!(
        house.file(ATTIC),
        "10.0.0.1 tv.node-2.home.arpa tv.home.arpa\n"
    );
}
