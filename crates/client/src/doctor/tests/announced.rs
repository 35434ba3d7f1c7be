//! The DNS servers that devices get.

use super::*;
use pb::announced_server::Outcome::{Answers, Lacks, Outside, Own, Unspecified};

/// Three machines with a virtual IP, in a network that announces these servers.
fn probed(servers: &[(&str, pb::announced_server::Outcome)]) -> Status {
    let mut holder = node("a", "", Some(State::Holds));
    holder.address = format!("{OWN}:50051");
    let mut status = status(
        1,
        vec![
            holder,
            node("b", "", Some(State::Standby)),
            node("c", "", Some(State::Standby)),
        ],
        None,
    );
    status.answer.announced_dns =
        vec![pb::AnnouncedDns {
            is_ipv4_known: !servers.is_empty(),
            is_ipv6_known: true,
            name: "nas.lan".into(),
            servers: Vec::from_iter(servers.iter().map(|&(address, outcome)| {
                pb::AnnouncedServer {
                    address: address.into(),
                    outcome: outcome.into(),
                }
            })),
            ..Default::default()
        }];
    status
}

#[test]
fn dns_is_not_promised_to_devices_that_get_the_wrong_servers() {
    let cases: [(&[_], _); 3] = [
        (
            &[(VIP, Own), ("2001:db8:1::1", Lacks)],
            "Devices also ask 2001:db8:1::1, which lacks nas.lan. Switch off",
        ),
        (
            &[("192.0.2.8", Outside), ("192.0.2.9", Outside)],
            "Devices ask 192.0.2.8 and 192.0.2.9, which are outside this network. Enter only 192.168.1.53 ",
        ),
        (&[(OWN, Own)], "Devices get only 192.168.1.11 from DHCP"),
    ];
    for (servers, start) in cases {
        let doctor = doctor(&probed(servers));
        let text = &doctor.todo[0].text;
        assert!(
            text.starts_with(start) && text.ends_with("reconnect the devices"),
            "{text}"
        );
        assert_eq!(doctor.failures[0].dns[0].outcome, Outcome::Unknown);
    }
}

#[test]
fn servers_that_have_the_names_or_have_joined_since_need_no_words() {
    for second in [("192.168.1.1", Answers), (OWN, Lacks)] {
        let doctor = doctor(&probed(&[(VIP, Own), second]));
        assert_eq!(doctor.failures[0].dns[0].outcome, Outcome::Continues);
        assert_eq!(doctor.caveat, None);
        assert_eq!(doctor.todo, []);
    }
}

#[test]
fn what_no_probe_has_seen_is_unknown() {
    let mut elsewhere = probed(&[("192.168.1.1", Lacks)]);
    elsewhere.answer.announced_dns[0].site = "paris".into();
    for (status, words) in [
        (probed(&[]), "No DHCP server has answered"),
        (probed(&[("fd00::1", Unspecified)]), "at fd00::1 is unknown"),
        (elsewhere, "as root on a node"),
    ] {
        let doctor = doctor(&status);
        assert!(doctor.caveat.unwrap().contains(words), "{words}");
        assert_eq!(doctor.todo, []);
    }
    assert_eq!(doctor(&status(0, vec![plain("a")], None)).caveat, None);
}

#[test]
fn a_standby_that_asks_only_the_holder_is_found_before_it_is_ready() {
    for (servers, expected) in [(vec![OWN], Some("a")), (vec![OWN, "192.0.2.9"], None)] {
        let mut status = probed(&[]);
        let standby = &mut status.answer.nodes[1];
        standby.vips.clear();
        standby.resolver.get_or_insert_default().upstream_servers =
            servers.into_iter().map(String::from).collect();
        let judgement = status.judgement();
        let found = judgement.only_upstream(&judgement.machines[1]);
        assert_eq!(found.map(Machine::name), expected);
    }
}
