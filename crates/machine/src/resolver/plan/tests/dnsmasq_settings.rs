//! How the version and the user's settings change the steps for a dnsmasq.

use super::*;

const AD_BLOCKER: &str = "servers-file=/etc/adblock";

fn has_line(plan: &Plan, line: &str) -> bool {
    added(plan).iter().any(|other| other == line)
}

#[test]
fn local_hosts_wildcards_and_trust_anchors_depend_on_the_version() {
    let home = Home::new();
    let settings = format!("dnssec\ntrust-anchor=.,20326,8,2,E06D\n{DHCP}");
    for (version, has_local_hosts, has_anchor) in [
        (None, false, false),
        (Some((2, 85)), false, false),
        (Some((2, 86)), true, false),
        (Some((2, 90)), true, false),
        (Some((2, 92)), true, true),
    ] {
        let mut facts = home.native(Kind::Dnsmasq, &settings);
        facts.installation.version = version;
        let plan = plan_with_zones(&facts, &["example.com"]);

        let port = home.after(&plan).node.config.dns.unwrap();
        assert_eq!(port.local_hosts, has_local_hosts, "{version:?}");
        let is_announced = plan
            .report()
            .steps
            .iter()
            .any(|step| step.change.contains("local_hosts"));
        assert_eq!(is_announced, has_local_hosts, "{version:?}");
        let warns = plan.notes.concat().contains("Wildcards do not resolve");
        assert_eq!(warns, version == Some((2, 85)), "{version:?}");

        assert_eq!(
            has_line(&plan, "trust-anchor=lan"),
            has_anchor,
            "{version:?}"
        );
        assert!(!has_line(&plan, "trust-anchor=example.com"), "{version:?}");
        assert!(has_line(&plan, "domain=lan"), "{version:?}");
    }
}

#[test]
fn beside_an_ad_blocker_only_a_typed_zone_opens_the_port_of_a_cluster_without_records() {
    let home = Home::new();
    let first = plan(&home.native(Kind::Dnsmasq, AD_BLOCKER));
    assert_notes(
        &first,
        "another program has its one servers-file, /etc/adblock",
    );
    assert_eq!(added(&first), DEBIAN_LINES[1..]);
    let home = home.after(&first);
    assert!(home.node.config.dns.is_none());

    let settings = format!("{AD_BLOCKER}\n{}", added(&first).join("\n"));
    let second = plan_with_zones(
        &home.native(Kind::Dnsmasq, &settings),
        &["lan", "home.arpa"],
    );
    assert_eq!(
        added(&second),
        [
            "server=/*.lan/127.0.0.1#5300",
            "server=/home.arpa/127.0.0.1#5300",
            "server=/*.home.arpa/127.0.0.1#5300"
        ]
    );
    assert!(
        home.after(&second)
            .node
            .config
            .dns
            .unwrap()
            .servers_file
            .is_none()
    );
}

#[test]
fn beside_an_ad_blocker_records_in_a_public_domain_are_forwarded_only_on_request() {
    let home = Home::new();
    let mut facts = home.native(Kind::Dnsmasq, AD_BLOCKER);
    facts.remote.records = Some(Ok(vec![
        record("*.apps.lan", "A", "10.0.0.9"),
        record("*.apps.example.com", "A", "10.0.0.8"),
    ]));
    let unasked = plan(&facts);
    assert!(has_line(&unasked, "server=/*.lan/127.0.0.1#5300"));
    assert!(!added(&unasked).concat().contains("example.com"));
    assert_notes(
        &unasked,
        "`router-hosts dns connect --apply --zone apps.example.com`",
    );

    let asked = plan_with_zones(&facts, &["apps.example.com"]);
    assert!(has_line(
        &asked,
        "server=/*.apps.example.com/127.0.0.1#5300"
    ));
    assert!(!asked.notes.concat().contains("--zone"));
}

#[test]
fn an_earlier_rule_that_loses_to_the_local_domain_of_pi_hole_gets_a_longer_one() {
    let home = Home::new();
    let [native, _] = home.piholes(&[AD_BLOCKER, "server=/lan/127.0.0.1#5300"]);
    assert!(has_line(&plan(&native), "server=/*.lan/127.0.0.1#5300"));
}

#[test]
fn a_domain_with_an_address_line_does_not_become_local() {
    let plan = plan(&Home::new().native(Kind::Dnsmasq, "address=/nuc.lan/192.168.1.29"));
    assert!(!has_line(&plan, "local=/lan/"));
    for words in [
        "Unknown names in lan still go",
        "import that line",
        "nuc.lan",
    ] {
        assert_notes(&plan, words);
    }
}

#[test]
fn the_program_in_front_is_checked_and_told_where_to_forward() {
    let home = Home::new();
    let mut facts = home.native(Kind::Dnsmasq, "port=54");
    facts.access.front = Some(facts.access.address);
    let plan = plan(&facts);
    assert_notes(&plan, "forward the domains of your names to 127.0.0.1:54");
    assert_eq!(home.after(&plan).node.config.resolver, facts.access.front);
}

#[test]
fn a_server_without_dns_gets_only_the_reservations_and_the_hook() {
    let home = Home::new();
    let plan = plan(&home.native(Kind::Dnsmasq, &format!("port=0\n{DHCP}")));
    assert_eq!(
        added(&plan),
        ["dhcp-hostsfile=/etc/router-hosts-reservations"]
    );

    let home = home.after(&plan);
    assert_eq!(home.additions.reload_hooks(), ["reload-dnsmasq"]);
    assert_eq!(home.node.config.resolver, None);
}
