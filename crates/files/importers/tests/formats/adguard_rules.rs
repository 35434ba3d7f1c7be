//! Filter rules of `AdGuard` Home, and the list of records that are left out.

use importers::Program;
use importers::limits::LEFT_OUT_MAX;

use crate::read;

/// A configuration with rules from line 2 on, and a rewrite of `nas.lan`.
fn with_rules(rules: &[&str]) -> String {
    let rules: String = rules.iter().map(|rule| format!("- '{rule}'\n")).collect();
    format!(
        "user_rules:\n{rules}filtering:\n  rewrites:\n  - {{domain: nas.lan, answer: 10.0.0.5}}\n"
    )
}

/// Checks the hosts before `nas.lan`, and the ends of the reasons.
#[track_caller]
fn check(rules: &[&str], expected: &[&str], reasons: &[&str]) {
    let (mut hosts, left_out) = read(Program::AdGuardHome, with_rules(rules));
    assert_eq!(hosts.pop().unwrap(), "10.0.0.5 nas.lan", "{rules:?}");
    assert_eq!(hosts, expected, "{rules:?}");
    assert_eq!(left_out.len(), reasons.len(), "{left_out:?}");
    for (found, reason) in left_out.iter().zip(reasons) {
        assert!(found.ends_with(reason), "{found}");
    }
}

#[test]
fn rules_to_an_address_or_a_name_are_records() {
    for rule in [
        "|git.lan^$dnsrewrite=NOERROR;A;10.0.0.8",
        "|git.lan^$important,dnsrewrite=10.0.0.8",
        "|GIT.lan|$dnsrewrite=noerror;a;10.0.0.8,dnstype=A|AAAA",
        "|git.lan^$dnstype=~AAAA,dnsrewrite=10.0.0.8",
    ] {
        check(&[rule], &["10.0.0.8 git.lan"], &[]);
    }
    check(
        &["|git.lan^$dnsrewrite=NOERROR;AAAA;fd00::8"],
        &["fd00::8 git.lan"],
        &[],
    );
    check(
        &["||git.lan^$dnsrewrite=10.0.0.8"],
        &["10.0.0.8 git.lan"],
        &["its subdomains"],
    );
    check(
        &["git.lan$dnsrewrite=fd00::8"],
        &["fd00::8 git.lan"],
        &["longer names"],
    );
    let aliases = [
        "|a.lan^$dnsrewrite=NOERROR;CNAME;nas.lan.",
        "|b.lan^$dnsrewrite=a.lan",
    ];
    let (hosts, _) = read(Program::AdGuardHome, with_rules(&aliases));
    assert_eq!(hosts, ["10.0.0.5 nas.lan a.lan b.lan"]);
}

#[test]
fn other_rules_are_listed_with_their_reason() {
    for (rule, reason) in [
        (
            "|a.lan^$dnsrewrite=10.0.0.8,client=10.0.1.0/24",
            "some clients: keep this setting in the resolver",
        ),
        (
            "||a.lan^$ctag=device_tv,dnsrewrite=10.0.0.8",
            "some clients: keep this setting in the resolver",
        ),
        (
            "|a.lan^$dnsrewrite=NOERROR;TXT;\"a=b\"",
            "names and addresses",
        ),
        (
            "|a.lan^$dnstype=MX,dnsrewrite=10.0.0.8",
            "names and addresses",
        ),
        ("||a.lan^$dnsrewrite=REFUSED", "does not exist"),
        ("||a.lan^$dnsrewrite=NXDOMAIN;;", "does not exist"),
        ("||*.a.lan^$dnsrewrite=10.0.0.8", "no wildcards"),
        ("/^a[0-9]$/$dnsrewrite=10.0.0.8", "no wildcards"),
        (
            "|a.lan^$dnsrewrite=NOERROR;A;10.0.0.800",
            "not an IP address",
        ),
        ("|nas.lan^$dnsrewrite=10.0.0.8", "of the same name"),
        ("10.0.0.8 nas.lan", "of the same name"),
    ] {
        check(&[rule], &[], &[reason]);
    }
    check(
        &[
            "! |a.lan^$dnsrewrite=10.0.0.8",
            "# |a.lan^$dnsrewrite=10.0.0.8",
        ],
        &[],
        &[],
    );
}

#[test]
fn an_exception_cancels_the_rules_that_it_matches() {
    let (rule, other) = ("|git.home.lan^$dnsrewrite=10.0.0.8", "names and addresses");
    for exception in [
        "@@||home.lan^$dnsrewrite",
        "@@|git.home.lan^$dnsrewrite=10.0.0.8",
        "|git.home.lan^$dnsrewrite=10.0.0.8,badfilter",
    ] {
        check(&[rule, exception], &[], &["disabled", other]);
    }
    for exception in [
        "@@|home.lan^$dnsrewrite",
        "@@||home.lan^$dnsrewrite=10.0.0.9",
    ] {
        check(&[rule, exception], &["10.0.0.8 git.home.lan"], &[other]);
    }
}

#[test]
fn many_records_of_one_kind_do_not_hide_the_others() {
    for many in [
        "|a.lan^$dnsrewrite=NOERROR;TXT;x",
        "||ads.example^$dnsrewrite=REFUSED",
        "||*.a.lan^$dnsrewrite=10.0.0.8",
    ] {
        let mut rules = vec![many; LEFT_OUT_MAX + 1];
        rules.push("|music.lan^$dnsrewrite=tablet");
        let text = with_rules(&rules) + "dns:\n  upstream_dns: [9.9.9.9, '[/corp.lan/]10.0.1.1']\n";
        let migrated = importers::read(Program::AdGuardHome, text.as_bytes()).unwrap();
        let listed = migrated.first_left_out(2).map(|one| one.record.as_str());
        assert_eq!(
            listed.collect::<Vec<_>>(),
            [many, many, "music.lan tablet", "[/corp.lan/]10.0.1.1"]
        );
    }
}

#[test]
fn other_files_with_names_are_listed() {
    let text =
        "filters:\n- url: /opt/lan.txt\n- url: https://lists.example/ads\ndhcp:\n  enabled: true\n";
    let (_, left_out) = read(Program::AdGuardHome, text);
    assert_eq!(left_out.len(), 2, "{left_out:?}");
    assert!(left_out[0].starts_with("2: /opt/lan.txt: it refers"));
    assert!(left_out[1].contains("leases.json: it refers"));
}
