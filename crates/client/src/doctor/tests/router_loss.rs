//! What the virtual IP loses together with the router.

use super::*;

fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

/// Both nodes forward to `upstream`, and each completes short names with its item of `domains`.
fn examine_home(upstream: &str, domains: [&str; 2], copy: pb::RouterCopy) -> Doctor {
    let mut nodes = vec![
        node("a", "", Some(State::Holds)),
        node("b", "", Some(State::Standby)),
    ];
    for (node, domain) in nodes.iter_mut().zip(domains) {
        node.vips[0].upstream_servers = words(upstream);
        node.resolver.get_or_insert_default().short_name_domains = words(domain);
    }
    let mut gate = router("openwrt", pb::router_report::State::Right);
    gate.report.get_or_insert_default().copy = Some(copy);
    let mut status = status(1, nodes, None);
    edit(&mut status, |answer| answer.routers = vec![gate]);
    doctor(&status)
}

fn has_command(found: &Doctor, end: &str) -> bool {
    let mut commands = found.todo.iter().filter_map(|step| step.command.as_ref());
    commands.any(|command| command.ends_with(end))
}

#[test]
fn the_ipv6_address_of_the_router_is_no_second_upstream_server() {
    for (upstream, of_router, expected) in [
        ("192.168.1.1 fd00::1", "::1 fd00::1", Outcome::Partly),
        ("192.168.1.1 fd00::2", "::1 fd00::1", Outcome::Continues),
        ("192.168.1.1 2001:db8::1", "", Outcome::Unknown),
        ("fe80::1", "", Outcome::Unknown),
        ("2001:db8::53", "", Outcome::Continues),
        ("192.168.1.1 fd00::1 192.0.2.53", "", Outcome::Continues),
    ] {
        let copy = pb::RouterCopy {
            ipv6_addresses: words(of_router),
            ..Default::default()
        };
        let found = examine_home(upstream, ["", ""], copy);
        assert_eq!(found.failures[0].dns[0].outcome, Outcome::Continues);
        assert_eq!(found.failures[2].dns[0].outcome, expected, "{upstream}");
        assert_eq!(
            has_command(&found, "--upstream IP"),
            expected != Outcome::Continues,
            "{upstream}"
        );
    }
}

#[test]
fn a_completed_name_stays_only_if_each_node_completes_it() {
    for (domains, expected) in [
        (["", ""], Outcome::Unknown),
        (["lan", "home"], Outcome::Unknown),
        (["lan", "lan"], Outcome::Continues),
    ] {
        let copy = pb::RouterCopy {
            completed_names: words("radio.lan"),
            ..Default::default()
        };
        let found = examine_home("192.168.1.1 192.0.2.53", domains, copy);
        assert_eq!(found.failures[2].dns[0].outcome, expected, "{domains:?}");
        assert_eq!(
            has_command(&found, "host update radio --add-alias radio.lan"),
            expected == Outcome::Unknown
        );
    }
}

#[test]
fn the_limits_of_lease_names_at_a_router_are_only_a_note() {
    let examine = |lease_limits| {
        let copy = pb::RouterCopy {
            lease_limits,
            ..Default::default()
        };
        examine_home("192.0.2.53", ["", ""], copy)
    };
    let plain = examine(None);
    assert!(!plain.caveat.unwrap_or_default().contains("other DHCP"));
    for (domain, cause) in [("home", "would add home"), ("", "too large")] {
        let found = examine(Some(pb::LeaseLimits {
            long_reverse_name: "phone.a.lan".into(),
            other_domain: domain.into(),
            has_unread_files: true,
        }));
        let caveat = found.caveat.unwrap();
        assert!(
            caveat.contains(cause) && caveat.contains("phone.a.lan"),
            "{caveat}"
        );
        assert_eq!(found.todo, plain.todo);
    }
}
