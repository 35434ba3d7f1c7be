//! Short names, reverse names and IPv6 addresses in the second file.

use hosts::{Address, Hostname};

use super::*;
use crate::LocalResolver;

/// A dnsmasq whose only own entry is a static lease for `cam`, and whose pool begins at 10.0.0.100.
struct Dnsmasq;

impl LocalResolver for Dnsmasq {
    fn has_in_pool(&self, address: Ipv4Addr) -> bool {
        address >= ip(100)
    }

    fn has_static_lease(&self, name: &Hostname) -> bool {
        name.as_str() == "cam.lan"
    }

    fn accepts_short_name(&self, _: &Hostname, _: Ipv4Addr, _: Address) -> bool {
        true
    }
}

fn lines(house: &House, at: usize) -> Vec<String> {
    let names = house.nodes[at]
        .table
        .names_beside(&house.records, &Dnsmasq, house.now(at));
    names.file().lines().skip(1).map(str::to_owned).collect()
}

fn lease(house: &mut House, at: usize, devices: &[(u16, &str)]) {
    let file: String = devices
        .iter()
        .map(|&(host, name)| house.line(at, host, host, name, HOUR))
        .collect();
    house.write(at, &file);
}

#[test]
fn the_plain_name_is_first_unless_the_resolver_may_lease_the_address() {
    let mut house = House::new();
    lease(&mut house, ATTIC, &[(1, "phone"), (100, "tv")]);
    let expected = [
        "10.0.0.1 phone.lan phone.attic.lan phone",
        "10.0.0.100 tv.attic.lan tv.lan tv",
    ];
    assert_eq!(lines(&house, SHED), expected);
}

#[test]
fn a_lease_gets_no_short_name_that_anything_else_has() {
    let mut house = House::with(|at, settings| {
        if at == CELLAR {
            settings.domain = "home".parse().unwrap();
        }
    });
    house.add(record("nas A 10.0.0.50"));
    house.add(record("files CNAME nas"));
    let names = [
        "nas",
        "files",
        "shed",
        "wpad",
        "localhost",
        "ip6-loopback",
        "tv",
        "free",
    ];
    lease(&mut house, ATTIC, &Vec::from_iter((1..).zip(names)));
    lease(&mut house, CELLAR, &[(20, "tv")]);
    let text = lines(&house, SHED).join(" ");
    let short = Vec::from_iter(text.split(' ').filter(|word| !word.contains('.')));
    assert_eq!(short, ["free"]);
}

#[test]
fn a_kept_lease_has_its_short_name_after_its_server_has_lost_the_file() {
    let mut house = House::new();
    lease(&mut house, ATTIC, &[(1, "phone")]);
    house.add(record("phone.lan A 10.0.0.1"));
    assert!(lines(&house, ATTIC).is_empty());
    house.start(ATTIC, "");
    house.settle();
    for at in [ATTIC, SHED] {
        assert_eq!(lines(&house, at), ["10.0.0.1 phone.lan phone"]);
    }
}

#[test]
fn an_own_static_lease_has_a_line_while_the_resolver_lacks_the_lease() {
    let mut house = House::new();
    house.add(record("cam.lan A 10.0.0.9"));
    house.add(record("cam A 10.0.0.9"));
    lease(&mut house, ATTIC, &[(9, "cam")]);
    assert!(lines(&house, ATTIC).is_empty());

    house.start(ATTIC, "");
    house.settle();
    assert_eq!(lines(&house, ATTIC), ["10.0.0.9 cam.lan cam"]);

    lease(&mut house, ATTIC, &[(9, "cam")]);
    assert!(lines(&house, ATTIC).is_empty());
}

#[test]
fn ipv6_addresses_reach_neither_their_server_nor_a_host_with_other_addresses() {
    let mut house = House::new();
    lease(&mut house, ATTIC, &[(1, "phone")]);
    house.add(record("phone.lan A 10.0.0.1"));
    let device = ("attic".into(), "phone.lan".parse().unwrap(), ip(1));
    let addresses = [(device, vec![Address::parse("fd00::1").unwrap()])].into();
    for node in &mut house.nodes {
        node.table.set_ipv6(&addresses);
    }
    assert_eq!(lines(&house, SHED)[1], "fd00::1 phone.lan phone");
    assert!(lines(&house, ATTIC).is_empty());

    let names =
        |house: &House, at: usize| house.nodes[at].table.names(&house.records, house.now(at));
    let full = Hostname::parse("phone.lan").unwrap();
    let short = Hostname::parse("phone").unwrap();
    let before = names(&house, SHED);
    assert_eq!(
        before.reverse(Address::parse("fd00::1").unwrap()),
        Some(&full)
    );
    for (address, is_of_phone) in [("10.0.0.1", true), ("fd00::1", true), ("10.0.0.2", false)] {
        assert_eq!(
            before.is_short_name_of(&short, Address::parse(address).unwrap()),
            is_of_phone
        );
    }
    assert!(!before.has_other_address(&full));

    house.add(record("phone.lan AAAA fd00::2"));
    for at in [ATTIC, SHED] {
        assert!(names(&house, at).has_other_address(&full));
    }
    assert_eq!(lines(&house, SHED), ["10.0.0.1 phone.lan phone"]);
    house.add(record("phone.lan A 10.0.0.2"));
    assert!(lines(&house, SHED).is_empty());
}

#[test]
fn the_aliases_of_a_followed_host_get_the_ipv6_addresses_of_its_device() {
    let mut house = House::new();
    lease(&mut house, ATTIC, &[(1, "nas"), (2, "tv")]);
    let mut followed = record("nas.lan A 10.0.0.1");
    let aliases = ["nas", "files.lan", "media", "dual.lan"].map(|name| name.parse().unwrap());
    followed.aliases = hosts::Aliases::new(aliases.into()).unwrap();
    let owner = hosts::Tag::parse("applied-by:resolver=attic").unwrap();
    followed.tags = hosts::Tags::new(vec![owner]).unwrap();
    house.add(record("dual.lan AAAA fd00::9"));
    house.add(followed);
    let mut typed = record("tv.lan A 10.0.0.2");
    typed.aliases = hosts::Aliases::new(vec!["screen.lan".parse().unwrap()]).unwrap();
    house.add(typed);

    let addresses = [(1, "nas.lan"), (2, "tv.lan")].map(|(host, name)| {
        let device = ("attic".into(), name.parse().unwrap(), ip(host));
        (
            device,
            vec![Address::parse(&format!("fd00::{host}")).unwrap()],
        )
    });
    house.nodes[SHED].table.set_ipv6(&addresses.into());
    let mut ipv6_lines = lines(&house, SHED);
    ipv6_lines.retain(|line| line.starts_with("fd00"));
    assert_eq!(
        ipv6_lines,
        ["fd00::1 nas.lan nas files.lan media", "fd00::2 tv.lan tv"]
    );

    let table = &house.nodes[SHED].table;
    let names = table.names(&house.records, house.now(SHED));
    assert_eq!(
        names.ipv6_addresses("files.lan"),
        [Address::parse("fd00::1").unwrap()]
    );
}

#[test]
fn a_former_server_does_not_take_its_own_answer_for_that_of_the_new_server() {
    let mut house = House::new();
    house.add(record("phone.lan A 10.0.0.1"));
    lease(&mut house, CELLAR, &[(1, "phone")]);
    let device = ("attic".into(), "phone.lan".parse().unwrap(), ip(1));
    let addresses = [(device, vec![Address::parse("fd00::1").unwrap()])].into();
    house.nodes[ATTIC].table.set_ipv6(&addresses);
    assert_eq!(lines(&house, ATTIC), ["10.0.0.1 phone.lan phone"]);
}
