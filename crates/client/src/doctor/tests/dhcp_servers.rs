use super::*;
use leases::{DhcpSettings, Names, Server};

const FIRST: &str = "dhcp-range=192.168.1.100,192.168.1.149 dhcp-authoritative dhcp-option=3,192.168.1.1 dhcp-option=6,192.168.1.53";
const SECOND: &str = "dhcp-range=set:lan,192.168.1.200,192.168.1.249 dhcp-authoritative dhcp-reply-delay=1 \
    dhcp-option=option:router,192.168.1.1 dhcp-option=lan,6,192.168.1.53 dhcp-option=tag:kids,6,192.168.1.9";

/// The cluster reserves 192.168.1.120.
fn server(name: &str, number: u8, settings: &str) -> pb::NodeStatus {
    let text = settings.replace(' ', "\n");
    let server = Server {
        name,
        site: None,
        settings: DhcpSettings::parse(&text, ""),
        leases: &Names::default(),
    };
    let mut node = plain(name);
    node.address = format!("192.168.1.{number}:50051");
    node.reservations.get_or_insert_default().settings =
        server.report(&[[192, 168, 1, 120].into()]);
    node
}

fn beside_first(second: pb::NodeStatus) -> Doctor {
    doctor(&status(0, vec![server("a", 11, FIRST), second], None))
}

fn advises(doctor: &Doctor, words: &str) -> bool {
    doctor.todo.iter().any(|advice| advice.text.contains(words))
}

#[test]
fn dhcp_stays_only_with_a_second_server_without_a_conflict() {
    for (old, new, expected) in [
        ("", "", Outcome::Continues),
        ("1.200", "1.150", Outcome::Continues),
        ("1.200", "1.149", Outcome::Unknown),
        ("192.168.1.249", "static", Outcome::Unknown),
        ("delay=1", "delay=0", Outcome::Unknown),
        ("delay=1", "delay=tag:pi,1", Outcome::Unknown),
        (
            "dhcp-authoritative dhcp-reply-delay=1",
            "",
            Outcome::Continues,
        ),
        ("", "dhcp-host=tv,192.168.1.120 ", Outcome::Continues),
        ("", "dhcp-host=tv,192.168.1.121 ", Outcome::Unknown),
        ("option:router", "option:ntp-server", Outcome::Unknown),
        ("1.200,192.168.1", "2.200,192.168.2", Outcome::Ends),
    ] {
        let doctor = beside_first(server("b", 12, &SECOND.replacen(old, new, 1)));
        assert_eq!(doctor.failures[0].dhcp, Some(expected), "{old} {new}");
    }
}

#[test]
fn the_second_server_must_be_known_connected_and_at_the_site() {
    let outcome = |change: fn(&mut pb::NodeStatus)| {
        let mut second = server("b", 12, SECOND);
        change(&mut second);
        beside_first(second).failures[0].dhcp.unwrap()
    };
    assert_eq!(outcome(|node| node.resolver = None), Outcome::Unknown);
    assert_eq!(outcome(|node| node.site = "paris".into()), Outcome::Ends);
    let unconnected = outcome(|node| node.reservations.as_mut().unwrap().is_unread = true);
    assert_eq!(unconnected, Outcome::Unknown);
    let of_earlier_version = outcome(|node| {
        let file = node.reservations.as_mut().unwrap();
        file.settings = "dhcp-range=192.168.1.0,static,255.255.255.0".into();
    });
    assert_eq!(of_earlier_version, Outcome::Unknown);
}

#[test]
fn a_single_server_is_a_danger_unless_it_is_the_gateway() {
    let words = "Only a gives addresses";
    let alone = beside_first(plain("b"));
    let column = Vec::from_iter(alone.csv().into_iter().filter_map(|mut row| row.pop()));
    assert_eq!(column, ["DHCP", "ends", "stays"]);
    assert!(advises(&alone, words));
    assert!(!advises(&beside_first(silent("b")), words));
    assert!(!advises(
        &doctor(&status(0, vec![server("a", 1, FIRST)], None)),
        words
    ));
}

#[test]
fn a_missing_option_means_the_server_itself() {
    let doctor = beside_first(server("b", 12, "dhcp-range=192.168.1.200,192.168.1.249"));
    assert!(advises(
        &doctor,
        "gateways from a (192.168.1.1) and b (192.168.1.12)"
    ));
    assert!(advises(
        &doctor,
        "`dhcp-option=option:dns-server,192.168.1.12,192.168.1.53`"
    ));
}

#[test]
fn the_remedy_for_dns_servers_stays_in_its_network() {
    let guests = "dhcp-range=192.168.2.200,192.168.2.249";
    for (vip, other_range, expected) in [
        ("192.168.1.54", "", "=option:dns-server,192.168.1.54`"),
        (
            "192.168.2.53",
            "",
            "=option:dns-server,192.168.1.12,192.168.1.53`",
        ),
        (
            "192.168.2.53",
            guests,
            "=tag:TAG,option:dns-server,192.168.1.12,192.168.1.53`",
        ),
        (
            "192.168.1.53",
            guests,
            "=tag:TAG,option:dns-server,192.168.1.53`",
        ),
    ] {
        let mut second = server(
            "b",
            12,
            &format!("dhcp-range=192.168.1.200,192.168.1.249 {other_range}"),
        );
        second.vips.push(pb::VirtualAddress {
            address: vip.into(),
            ..Default::default()
        });
        assert!(advises(&beside_first(second), expected), "{expected}");
    }
}

#[test]
fn static_leases_without_any_server_are_a_danger() {
    let is_danger = |nodes, static_leases, probe: Option<bool>| {
        let mut status = status(0, nodes, None);
        let probe = probe.map(|is_ipv4_known| pb::AnnouncedDns {
            is_ipv4_known,
            ..pb::AnnouncedDns::default()
        });
        status.answer.announced_dns.extend(probe);
        lost_dhcp::advice(&status, static_leases, false).is_some()
    };
    let blank = || vec![plain("a"), plain("b")];
    assert!(is_danger(blank(), 2, None));
    assert!(is_danger(blank(), 2, Some(false)));
    assert!(!is_danger(blank(), 2, Some(true)));
    assert!(!is_danger(blank(), 0, Some(false)));
    assert!(!is_danger(vec![plain("a"), silent("b")], 2, None));
    assert!(!is_danger(
        vec![server("a", 11, FIRST), plain("b")],
        2,
        None
    ));
}

/// A holder that serves DHCP, a standby that gets its address by DHCP, and a `third` node.
fn with_leased_standby(settings: &str, third: pb::NodeStatus) -> Doctor {
    let mut holder = server("a", 11, settings);
    holder.vips = node("a", "", Some(State::Holds)).vips;
    let mut standby = node("b", "", Some(State::Standby));
    standby.vips[0].depends_on_dhcp = true;
    doctor(&status(1, vec![holder, standby, third], None))
}

#[test]
fn a_machine_that_needs_dhcp_is_lost_with_the_only_server() {
    let doctor = with_leased_standby(FIRST, plain("c"));
    let cost = &doctor.failures[0];
    assert_eq!([cost.changes, cost.dns[0].outcome], [Outcome::Ends; 2]);
    assert_eq!(
        doctor.danger.as_deref(),
        Some("changes and DNS end if a fails")
    );
    assert!(advises(&doctor, "If a fails, b loses its own address"));
    assert_eq!(doctor.failures[1].dns[0].outcome, Outcome::Continues);
}

#[test]
fn a_machine_keeps_its_lease_with_a_second_server_or_in_another_network() {
    for doctor in [
        with_leased_standby(FIRST, server("c", 13, SECOND)),
        with_leased_standby("dhcp-range=192.168.2.100,192.168.2.149", plain("c")),
    ] {
        assert_eq!(doctor.failures[0].dns[0].outcome, Outcome::Continues);
        assert_eq!(doctor.danger, None);
        assert!(!advises(&doctor, "loses its own address"));
    }
}

fn adguard(name: &str, number: u8) -> pb::NodeStatus {
    let mut node = plain(name);
    node.address = format!("192.168.1.{number}:50051");
    node.shared_rewrites.push(pb::SharedList {
        is_resolver: true,
        dhcp_settings: "dhcp-range=192.168.1.0,static,255.255.255.0\n".into(),
        ..pb::SharedList::default()
    });
    node
}

#[test]
fn adguard_home_is_a_dhcp_server_that_no_second_one_is_known_to_replace() {
    let outcomes = |second| {
        let doctor = doctor(&status(0, vec![adguard("a", 11), second], None));
        [0, 1].map(|row| doctor.failures[row].dhcp.unwrap())
    };
    assert_eq!(outcomes(plain("b")), [Outcome::Ends, Outcome::Continues]);
    assert_eq!(outcomes(adguard("b", 12)), [Outcome::Unknown; 2]);
    assert_eq!(outcomes(server("b", 12, SECOND)), [Outcome::Unknown; 2]);
}

#[test]
fn a_machine_without_a_virtual_ip_is_lost_with_its_dhcp_server() {
    let mut leased = plain("b");
    leased.address = "192.168.1.12:50051".into();
    leased.services.get_or_insert_default().depends_on_dhcp = true;
    let doctor = doctor(&status(1, vec![adguard("a", 11), leased, plain("c")], None));
    assert_eq!(doctor.failures[0].changes, Outcome::Ends);
    assert!(advises(&doctor, "If a fails, b loses its own address"));
}
