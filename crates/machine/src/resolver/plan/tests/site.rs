use super::*;
use crate::resolver::facts::site::Peer;
use dns::domain_rules::DomainRules;

/// The plan beside a first resolver that has one rule of each kind, and one that leads to a member.
fn second(home: &Home, kind: Kind, settings: &str) -> Plan {
    let rules = "domain=lan\nexpand-hosts\nlocal=/example.net/\nserver=/home/192.168.1.1\nserver=/lab/192.168.1.10";
    let mut facts = home.native(kind, settings);
    facts.remote.site.members.push([192, 168, 1, 10].into());
    facts.remote.site.peers.push(Peer {
        rules: DomainRules::parse(&[rules.into()]),
        ..Peer::default()
    });
    facts.names.push(Hostname::parse("cellar.home").unwrap());
    Plan::new(
        &facts,
        &Connect {
            copies_site: true,
            ..Connect::default()
        },
        &[],
    )
    .unwrap()
}

#[test]
fn only_a_dnsmasq_without_rules_takes_those_of_the_first_resolver() {
    for (settings, expected) in [
        (
            "",
            "domain=lan expand-hosts local=/example.net/ server=/home/192.168.1.1 local=/lan/",
        ),
        ("local=/lan/home/", "domain=lan expand-hosts"),
        ("local=/lan/home/\ndomain=lan", "expand-hosts"),
        ("local=/lan/home/\ndomain=home", ""),
    ] {
        let mut lines = added(&second(&Home::new(), Kind::Dnsmasq, settings));
        lines.retain(|line| !line.contains("router-hosts"));
        assert_eq!(lines.join(" "), expected);
    }
}

#[test]
fn unbound_takes_the_rules_once_and_completes_short_names() {
    let mut home = Home::new();
    for _ in 0..2 {
        home = home.after(&second(&home, Kind::Unbound, ""));
        let config = &home.node.config;
        assert_eq!(
            config.unbound.as_ref().unwrap().short_names.options(),
            ["lan"]
        );
        let zones = hosts::sort::set(config.dns.as_ref().unwrap().zones.iter().map(Zone::as_str));
        assert_eq!(zones, ["example.net", "lan"].into());
        assert_eq!(
            home.additions
                .unbound_text()
                .matches("forward-addr")
                .count(),
            1
        );
    }
}

#[test]
fn a_deferred_connection_leaves_the_rules_to_the_next_one() {
    for kind in [Kind::Dnsmasq, Kind::Unbound] {
        let new = Home::new();
        let mut home = new.after(&plan(&new.native(kind, "")));
        for is_deferred in [true, false] {
            home.additions.set_site_deferred(is_deferred);
            assert_eq!(second(&home, kind, "").takes_site_settings, is_deferred);
        }
    }
}

#[test]
fn a_new_resolver_that_takes_no_upstream_servers_says_so() {
    let home = Home::new();
    for (mut facts, expected) in [
        (home.native(Kind::Unbound, ""), true),
        (home.contained(Kind::Dnsmasq, "", Network::Bridge), true),
        (home.native(Kind::Dnsmasq, ""), false),
    ] {
        facts.remote.site.peers.push(Peer::default());
        let notes = plan(&facts).notes.concat();
        assert_eq!(
            notes.contains("takes no upstream servers"),
            expected,
            "{notes}"
        );
    }
}

#[test]
fn a_new_resolver_leaves_the_settings_of_an_unknown_site_to_the_next_run() {
    let wanted = Connect {
        copies_site: true,
        ..Connect::default()
    };
    for kind in [Kind::Dnsmasq, Kind::Unbound] {
        let new = Home::new();
        let connected = new.after(&plan(&new.native(kind, "")));
        for (home, expected) in [(&new, true), (&connected, false)] {
            let mut facts = home.native(kind, "");
            facts.remote.site.unknown = Some("attic does not answer".into());
            let plan = Plan::new(&facts, &wanted, &[]).unwrap();
            assert_eq!(plan.defers_site, expected);
            assert_eq!(plan.notes.concat().contains("unknown: attic"), expected);
        }
    }
}

#[test]
fn the_rules_of_a_lost_resolver_are_taken_or_named() {
    let rules = [
        "domain=lan",
        "expand-hosts",
        "server=/fritz.box/192.168.1.2",
    ]
    .map(str::to_owned);
    let wanted = Connect {
        copies_site: true,
        ..Connect::default()
    };
    for (settings, is_taken) in [("", true), ("domain=home", false)] {
        let home = Home::new();
        let mut facts = home.native(Kind::Dnsmasq, settings);
        facts.remote.site.lost.push(Peer {
            rules: DomainRules::parse(&rules),
            ..Peer::default()
        });
        let plan = Plan::new(&facts, &wanted, &[]).unwrap();
        for rule in &rules {
            assert_eq!(added(&plan).join(" ").contains(rule), is_taken, "{rule}");
            assert_eq!(plan.notes.concat().contains(rule), !is_taken, "{rule}");
        }
    }
}
