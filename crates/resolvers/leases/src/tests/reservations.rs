//! The outcome of a reservation at a server, and its file.

use super::*;
use crate::{DhcpSettings, Outcome, Reservations, Server};

const RANGE: &str = "dhcp-range=set:lan,10.0.0.100,10.0.0.199,255.255.255.0,10.0.0.255,12h\n";
const LINE: &str = "02:00:00:00:00:01,10.0.0.20\n";
const NAS: Mac = Mac::observed([2, 0, 0, 0, 0, 1]);

fn house() -> House {
    let mut house = House::new();
    house.add(HostFields {
        mac: Some(NAS),
        aliases: hosts::Aliases::new(vec!["files".parse().unwrap()]).unwrap(),
        ..record("nas.lan A 10.0.0.20")
    });
    house
}

fn nas(house: &House) -> &hosts::Host {
    house.records.reservations(None).next().unwrap().2
}

/// The outcome for nas.lan as its first word, whether the file has its line, and the report.
fn at(house: &House, node: usize, entries: &str) -> (String, bool, Reservations) {
    let (text, leases) = (format!("{RANGE}{entries}"), house.names(node));
    let server = Server {
        name: &house.nodes[node].settings.node,
        site: house.nodes[node].settings.site.as_ref(),
        settings: DhcpSettings::parse(&text, ""),
        leases: &leases,
    };
    let outcome = format!("{:?}", server.outcome(NAS, ip(20), nas(house)));
    let all = server.reservations(&house.records);
    let word = outcome.split('(').next().unwrap().to_owned();
    (word, all.text.ends_with(LINE), all)
}

#[track_caller]
fn assert_at(house: &House, node: usize, entries: &str, expected: (&str, bool)) {
    let (outcome, is_written, _) = at(house, node, entries);
    assert_eq!((&*outcome, is_written), expected, "{entries}");
}

#[test]
fn own_entries_are_matched_as_dnsmasq_does_and_repeated_if_that_loses_nothing() {
    let (own, kept, overridden) = (("Own", true), ("Own", false), ("Overridden", false));
    for (entries, expected) in [
        ("dhcp-host=02:00:00:00:00:02,10.0.0.2", ("Written", true)),
        ("dhcp-host=02:00:01:*:*:*,ignore", ("Written", true)),
        ("dhcp-host=id:02:00:00:00:00:01,10.0.0.2", ("Written", true)),
        ("10.0.0.2 # 02:00:00:00:00:01", ("Written", true)),
        ("dhcp-host=2:0:0:0:0:1,set:a,x,10.0.0.20,infinite", own),
        ("dhcp-host=2:0:0:0:0:9, 01-2:0:0:0:0:1,10.0.0.20", own),
        ("dhcp-host=id:01:02:00:00:00:00:01,x,10.0.0.20", own),
        ("02:00:00:00:00:01\t10.0.0.20", own),
        ("02:00:00:00:00:01,NAS,10.0.0.20", own),
        ("02:00:00:00:00:01,10.0.0.20,2h", kept),
        ("02:00:00:00:00:*,10.0.0.20", kept),
        ("dhcp-host=02:00:00:00:00:01,10.0.0.20,ignore", overridden),
        ("dhcp-host=02:00:00:00:00:01,set:kids", overridden),
        ("dhcp-host=02:00:00:*:*:*,set:kids", overridden),
        ("dhcp-host=id:01:02:00:00:00:00:01,10.0.0.87", overridden),
        ("dhcp-host=radio,10.0.0.20", overridden),
        ("dhcp-host=2:0:0:0:0:1,NAS", ("Written", true)),
        ("2:0:0:0:0:1 nas.lan", ("Written", true)),
        ("2:0:0:0:0:1 tv.lan", overridden),
        ("dhcp-host=2:0:0:0:0:1,nas.lan,2h", overridden),
        ("dhcp-host=2:0:0:0:0:1,files,2h", ("Written", false)),
        ("port=0\ndhcp-host=2:0:0:0:0:1,files,2h", overridden),
        ("dhcp-host=NAS,10.0.0.61", overridden),
        ("dhcp-host=2:0:0:0:0:2,nas,10.0.0.61", ("Written", true)),
    ] {
        assert_at(&house(), ATTIC, entries, expected);
    }
    let entries = "dhcp-host=2:*:*:*:*:*,set:a\ndhcp-host=2:0:0:0:0:*,set:b";
    let words = "`2:0:0:0:0:*,set:b` instead of 02:00:00:00:00:01,10.0.0.20 for nas.lan";
    assert_eq!(at(&house(), ATTIC, entries).2.differences, [words]);
}

#[test]
fn an_option_that_is_not_known_to_be_harmless_is_named_also_at_another_node() {
    let named = |option: &str| {
        let text = DhcpSettings::parse(&format!("{RANGE}{option}"), "").text();
        DhcpSettings::parse(&text, "").uninterpreted()
    };
    let unknown = "dhcp-range=tag:guest,10.0.0.5,10.0.0.9 dhcp-ignore=tag:a dhcp-lease-max=9 leasefile-ro dhcp-new-option";
    for option in unknown.split(' ') {
        assert_eq!(named(option), format!("`{option}`"));
    }
    assert_eq!(
        named(
            "dhcp-ignore=#known\ndhcp-ignore=tag:!known\ndhcp-option=6,10.0.0.20\ndhcp-authoritative"
        ),
        ""
    );
    assert_eq!(named("dhcp-mac=set:kids,02:00:00:00:00:01"), "");
    // The address in such an option is no entry.
    assert_at(
        &house(),
        ATTIC,
        "dhcp-option=6,10.0.0.20\ndhcp-mac=set:kids,02:00:00:00:00:01",
        ("Written", true),
    );
}

#[test]
fn only_a_lease_for_another_address_in_the_network_is_a_finding() {
    let guests = "dhcp-range=10.0.7.5,10.0.7.9,255.255.255.0";
    for (leased, expected) in [(20, None), (120, Some(ip(120)))] {
        let mut house = house();
        assert_eq!(at(&house, ATTIC, guests).2.lags, []);
        house.write(ATTIC, &house.line(ATTIC, 1, leased, "nas", HOUR));
        assert_eq!(
            at(&house, ATTIC, guests).2.lags.first().map(|it| it.leased),
            expected
        );
        assert_eq!(at(&house, CELLAR, guests).2.lags, []);
    }
}

#[test]
fn the_device_of_a_followed_static_lease_lags_although_the_file_lacks_it() {
    let owner = hosts::Owner::of_resolver("attic");
    let mut house = House::new();
    house.add(HostFields {
        mac: Some(NAS),
        tags: hosts::Tags::new(vec![owner.tag()]).unwrap(),
        ..record("nas.lan A 10.0.0.20")
    });
    house.write(ATTIC, &house.line(ATTIC, 1, 120, "nas", HOUR));
    let text = format!("{RANGE}dhcp-host=02:00:00:00:00:01,10.0.0.20,nas");
    let leases = house.names(ATTIC);
    let server = Server {
        name: "attic",
        site: None,
        settings: DhcpSettings::parse(&text, ""),
        leases: &leases,
    };
    let entries = hosts::ResolverEntries {
        followed: Some(
            hosts::FollowedEntries {
                edited: Default::default(),
                owner,
                rows: None,
            }
            .into(),
        ),
        ..Default::default()
    };

    let all = server.reservations_beside(&house.records, &entries);
    assert_eq!(all.lags.first().map(|lag| lag.leased), Some(ip(120)));
    assert!(all.addresses.is_empty());
}

#[test]
fn a_device_has_moved_once_it_leases_the_address_of_an_edited_entry() {
    let edited = "dhcp-host=02:00:00:00:00:01,nas,10.0.0.60";
    for (leased, expected) in [(20, None), (120, None), (60, Some(ip(60)))] {
        let mut house = house();
        house.write(ATTIC, &house.line(ATTIC, 1, leased, "nas", HOUR));
        let moved = at(&house, ATTIC, edited).2.moved;
        assert_eq!(moved.first().map(|lag| lag.leased), expected);
        assert_eq!(at(&house, CELLAR, edited).2.moved, []);
    }
}

#[test]
fn another_node_learns_of_odhcpd() {
    for serves in [false, true] {
        let text = DhcpSettings::parse(RANGE, "").beside_odhcpd(serves).text();
        let received = DhcpSettings::parse(&text, "");
        assert_eq!(received.is_beside_odhcpd(), serves);
        assert_eq!(received.uninterpreted(), "");
    }
}

#[test]
fn the_routes_of_a_router_are_read_in_both_byte_orders() {
    for route in [
        "0001A8C0 00000000 0001 0 0 0 00FFFFFF",
        "C0A80100 00000000 0001 0 0 0 FFFFFF00",
    ] {
        let network = default_network(&format!("br-lan {route} 0 0 0"), [192, 168, 1, 1].into());
        assert_eq!(network.to_string(), "192.168.1.0/24");
    }
}

#[test]
fn an_address_of_another_device_is_held_back_until_its_lease_ends() {
    for name in ["tv", "nas", "*", "no_name!"] {
        let mut house = house();
        house.write(ATTIC, &house.line(ATTIC, 2, 20, name, HOUR));
        assert_at(&house, ATTIC, "", ("Leased", true));
        assert_at(&house, CELLAR, "", ("HeldBack", false));
        let (fact, remedy) = at(&house, ATTIC, "dhcp-leasefile=/a/b").2.taken.unwrap();
        let device = if name == "tv" { "tv, " } else { "" };
        let words = format!("attic has leased 10.0.0.20 to another device, {device}until 20");
        assert!(fact.contains(&words), "{fact}");
        assert!(remedy.contains("sed -i '/ 10.0.0.20 /d' /a/b;"), "{remedy}");
        assert_eq!(at(&house, CELLAR, "").2.taken, None);
        assert_eq!(at(&house, CELLAR, "").2.held_back, [2, 0, 0, 0, 0, 1]);
        assert_eq!(at(&house, ATTIC, "").2.held_back, [0; 0]);

        // A server that has lost its file would give the address, too.
        house.start(ATTIC, "");
        house.wait(60);
        assert_at(&house, ATTIC, "", ("HeldBack", false));
        house.wait(HOUR);
        (0..3).for_each(|node| assert_at(&house, node, "", ("Written", true)));
    }
}

#[test]
fn a_lease_without_a_name_gives_no_name_and_no_row() {
    let mut house = house();
    house.write(ATTIC, &house.line(ATTIC, 2, 21, "*", HOUR));
    let names = house.names(CELLAR);
    assert_eq!((names.rows().len(), names.grants().len()), (0, 1));
    assert_eq!(house.file(CELLAR), "");
}

#[test]
fn a_device_keeps_an_address_that_it_has_and_the_ranges_are_not_blamed() {
    let mut house = house();
    house.write(ATTIC, &house.line(ATTIC, 2, 20, "tv", HOUR));
    house.write(CELLAR, &house.line(CELLAR, 1, 20, "nas", HOUR));
    assert_at(&house, CELLAR, "", ("Written", true));
    (0..3).for_each(|node| assert_eq!(house.warnings(node), [""; 0]));
}

#[test]
fn a_second_mac_of_an_own_entry_and_another_site_are_no_rivals() {
    let mut house = house();
    house.write(ATTIC, &house.line(ATTIC, 2, 20, "nas", HOUR));
    let entry = "dhcp-host=2:0:0:0:0:1,2:0:0:0:0:2,10.0.0.20";
    assert_at(&house, ATTIC, entry, ("Own", true));
    assert_eq!(at(&house, ATTIC, entry).2.taken, None);
    house.nodes[SHED].settings.site = Some("farm".parse().unwrap());
    assert_at(&house, SHED, "", ("Written", true));
}

#[test]
fn the_networks_come_from_the_ranges_and_the_routes_and_survive_the_report() {
    let network = u32::from_ne_bytes([10, 0, 2, 0]);
    let mask = u32::from_ne_bytes([255, 255, 254, 0]);
    let routes = format!("eth0 {network:08X} 00000000 0001 0 0 0 {mask:08X} 0 0 0");
    let others = "dhcp-range=::,constructor:eth0,ra-only\ndhcp-range=10.0.9.0,proxy\n";
    assert!(!DhcpSettings::parse(others, "").serves());
    let text =
        format!("{RANGE}{others}dhcp-range=10.0.2.9,10.0.2.99\ndhcp-range=192.168.7.1,static");
    let (text, leases) = (DhcpSettings::parse(&text, &routes).text(), Names::default());
    let server = Server {
        name: "attic",
        site: None,
        settings: DhcpSettings::parse(&text, ""),
        leases: &leases,
    };
    for (addresses, expected) in [
        (
            "10.0.0.1 10.0.2.255 10.0.3.0 192.168.7.200",
            Outcome::Written,
        ),
        ("10.0.1.1 10.0.9.1 192.168.8.1", Outcome::OtherNetwork),
        (
            "10.0.0.0 10.0.0.255 10.0.3.255 127.0.0.1",
            Outcome::NoDevice,
        ),
    ] {
        for address in addresses.split(' ') {
            assert_eq!(
                server.outcome(NAS, address.parse().unwrap(), nas(&house())),
                expected,
                "{address}"
            );
        }
    }
}

#[test]
fn an_entry_is_not_repeated_if_its_address_has_another_first_name() {
    let mut house = House::new();
    house.add(record("cloud.lan A 10.0.0.20"));
    house.add(HostFields {
        mac: Some(NAS),
        ..record("nas.lan A 10.0.0.20")
    });
    assert_at(&house, ATTIC, "2:0:0:0:0:1,nas,10.0.0.20", ("Own", false));
}

#[test]
fn an_option_that_stays_for_odhcpd_is_not_repeated() {
    let house = house();
    for (prefix, is_repeated) in [("dhcp-host=", false), ("", true)] {
        let text = format!("{RANGE}{prefix}{LINE}");
        let server = Server {
            name: "attic",
            site: None,
            settings: DhcpSettings::parse(&text, "").beside_odhcpd(true),
            leases: &house.names(ATTIC),
        };
        let file = server.reservations(&house.records).text;
        assert_eq!(file.ends_with(LINE), is_repeated);
    }
}

#[test]
fn openwrt_without_dhcpv6_repeats_only_the_options_that_a_migration_moves() {
    let house = house();
    for (rest, is_repeated) in [
        ("", true),
        (",NAS", true),
        (",nas.lan", true),
        (",nas,12h", false),
        (",nas,set:kids", false),
        (",storage", false),
    ] {
        let text = format!("{RANGE}dhcp-host={}{rest}", LINE.trim_end());
        let server = Server {
            name: "attic",
            site: None,
            settings: DhcpSettings::parse(&text, "").on_openwrt(true),
            leases: &house.names(ATTIC),
        };
        let file = server.reservations(&house.records).text;
        assert_eq!(file.ends_with(LINE), is_repeated, "{rest}");
    }
}
