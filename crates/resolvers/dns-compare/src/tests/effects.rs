//! The rules for a changed answer.

use crate::effect::Outcome::{Differs, Harmless, Same, Unknown};
use crate::effect::judge;
use crate::{Answer, Effect, HarmlessChange, RecordType};

/// Data that starts with `public` is relayed.
fn answer(text: &str) -> Answer {
    let empty = |code| Answer {
        code: Some(code),
        ..Answer::default()
    };
    match text {
        "silent" => Answer::default(),
        "empty" => empty(0),
        "SERVFAIL" => empty(2),
        "NXDOMAIN" => empty(3),
        "REFUSED" => empty(5),
        "alias" => Answer {
            alias: Some("a.net".to_owned()),
            ..empty(0)
        },
        _ => Answer {
            data: [text.to_owned()].into(),
            is_relayed: text.starts_with("public"),
            ..empty(0)
        },
    }
}

#[test]
fn a_change_is_harmless_only_by_a_rule() {
    // The type, the answers before and after, and the address that the name has afterwards.
    for (row, expected) in [
        ("A local local local", Same),
        ("A public1 public2 public2", Same),
        (
            "CNAME local empty local",
            Harmless(HarmlessChange::CnameFlattened),
        ),
        (
            "AAAA public empty local",
            Harmless(HarmlessChange::PublicIpv6Hidden),
        ),
        (
            "PTR NXDOMAIN local empty",
            Harmless(HarmlessChange::ReverseNameAdded),
        ),
        (
            "MX NXDOMAIN empty local",
            Harmless(HarmlessChange::EmptyAnswer),
        ),
        (
            "MX REFUSED SERVFAIL local",
            Harmless(HarmlessChange::EmptyAnswer),
        ),
        (
            "A 127.0.1.1 local local",
            Harmless(HarmlessChange::LoopbackReplaced),
        ),
        ("A silent silent silent", Unknown),
        ("A silent NXDOMAIN NXDOMAIN", Unknown),
        ("A NXDOMAIN silent silent", Differs(Effect::NoReply)),
        ("A local1 local2 local2", Differs(Effect::Lost)),
        ("A local public public", Differs(Effect::Lost)),
        ("A alias NXDOMAIN NXDOMAIN", Differs(Effect::Lost)),
        ("PTR local1 local2 empty", Differs(Effect::Lost)),
        ("CNAME local empty public", Differs(Effect::Lost)),
        ("CNAME local REFUSED local", Differs(Effect::Lost)),
        ("MX public empty local", Differs(Effect::Public)),
        ("AAAA public empty public", Differs(Effect::Public)),
        ("AAAA public local local", Differs(Effect::Public)),
        ("AAAA empty NXDOMAIN local", Differs(Effect::Denied)),
        ("TXT empty SERVFAIL local", Differs(Effect::Failed)),
        ("AAAA empty public local", Differs(Effect::Leaked)),
        ("A NXDOMAIN local local", Differs(Effect::Added)),
    ] {
        let words = Vec::from_iter(row.split(' '));
        let record_type = RecordType::named(words[0]).unwrap();
        let outcome = judge(
            record_type,
            &answer(words[1]),
            &answer(words[2]),
            &[&answer(words[3])],
        );
        assert_eq!(outcome, expected, "{row}");
    }
}

#[test]
fn a_static_lease_explains_only_its_own_names_and_address() {
    for settings in [
        "domain=lan\ndhcp-host=02:00:00:00:00:07,tv,10.0.0.7\ncname=film.lan,tv.lan\nhost-record=nas,10.0.0.8\n\
         dhcp-host=nas,10.0.0.8,ignore",
        "[dns]\ndomain = \"lan\"\nhosts = [\n\"10.0.0.8 nas\"\n]\ncnameRecords = [\n\"film.lan,tv\"\n]\n\
         [dhcp]\nhosts = [\n\"02:00:00:00:00:07,10.0.0.7,tv\"\n]",
        "config dnsmasq\noption domain 'lan'\nconfig host\noption name 'tv'\noption ip '10.0.0.7'\n\
         config domain\noption name 'nas'\noption ip '10.0.0.8'\nconfig cname\noption cname 'film.lan'\noption target 'tv'",
    ] {
        let leases = super::questions_of(settings).leases;
        for (name, data, expected) in [
            ("tv", "10.0.0.7", true),
            ("tv.lan", "10.0.0.7", true),
            ("film.lan", "10.0.0.7", true),
            ("tv.lan", "10.0.0.8", false),
            ("tv.lan", "text", false),
            ("tv.example.com", "10.0.0.7", false),
            ("nas", "10.0.0.8", false),
        ] {
            assert_eq!(
                leases.explains(name, &answer(data)),
                expected,
                "{name} {data} in {settings}"
            );
        }
    }
}

#[test]
fn only_an_acme_challenge_may_become_public() {
    let is_harmless =
        |name, effect| crate::effect::is_forwarded_challenge(name, RecordType::TXT, effect);
    assert!(is_harmless("_acme-challenge.apps.a.net", Effect::Leaked));
    assert!(!is_harmless("_acme-challenge.apps.a.net", Effect::Lost));
    assert!(!is_harmless("x.apps.a.net", Effect::Leaked));
}

#[test]
fn a_cname_may_gain_only_the_local_data_of_its_target() {
    for (before, after, target, expected) in [
        ("alias", "local1", "local1", true),
        ("alias", "local2", "local1", false),
        ("alias", "public", "public", false),
        ("alias", "NXDOMAIN", "NXDOMAIN", false),
        ("empty", "local1", "local1", false),
    ] {
        let target = answer(target);
        let is_completed =
            crate::effect::is_cname_completed(&answer(before), &answer(after), |_| Some(&target));
        assert_eq!(is_completed, expected, "{before} {after}");
    }
}
