use super::*;
use crate::answer::tests::{apply, projection};
use hosts::{Command, HostFields};

const PORT: &str = "127.0.0.1:5300";

fn file(hosts: &Projection, settings: Option<&str>, local_hosts: bool) -> String {
    let settings = settings.map(Settings::of_file);
    let routes = Routes {
        hosts,
        leases: &[],
        port: PORT.parse().unwrap(),
        sample: &"port.router-hosts-check.lan".parse().unwrap(),
        settings: settings.as_ref(),
        upstreams: &Upstreams::new(&settings.clone().unwrap_or_default(), &[]),
        local_hosts,
        has_aliases: true,
        untested: &[],
        added_lines: &Vec::from_iter(settings.iter().flat_map(AddedLine::all)),
    }
    .servers_file();
    let sample = "server=/port.router-hosts-check.lan/127.0.0.1#5300\nserver=/loop.router-hosts-check.internal/127.0.0.1#5300\n";
    assert!(routes.starts_with(&format!("{HEADER}{sample}")), "{routes}");
    for text in [&routes, &parked(&routes, PORT.parse().unwrap())] {
        for line in text.lines().skip(1) {
            assert!(name_in_route(line).is_some(), "root would refuse {line}");
        }
    }
    routes
}

/// The lines after the sample and the marker without `server=`, with `P` for the port `!` for the mark, and `?` for the
/// mark that parking removes.
fn short(text: &str) -> String {
    let lines: Vec<_> = text.lines().skip(3).collect();
    let text = lines.join(" ").replace("server=", "").replace(MARK, "!");
    let text = text.replace(RUNNING_MARK, "?");
    text.replace("127.0.0.1#5300", "P")
}

fn lines(rows: &str, settings: &str) -> String {
    short(&file(&projection(rows), Some(settings), true))
}

fn alias_lines(rows: &str) -> Vec<String> {
    let line = |it: &Alias<'_>| format!("{} {} {}", it.address, it.first, it.name);
    aliases(&projection(rows), &ShortNames::default())
        .iter()
        .map(line)
        .collect()
}

#[test]
fn without_settings_only_the_names_with_enabled_records_get_lines() {
    let rows = "a.example.com A 10.0.0.1; *.apps.lan A 10.0.0.9; *.apps.lan TXT a; apps.lan TXT a; apps.lan MX 1 a.lan;\
                t.apps.lan A 10.0.0.2; 9.0.0.10.in-addr.arpa PTR a.lan; off b.lan TXT a";
    assert_eq!(
        short(&file(&projection(rows), None, true)),
        "/*.apps.lan/P /9.0.0.10.in-addr.arpa/P /apps.lan/P"
    );
}

#[test]
fn a_host_with_the_address_of_a_wildcard_gets_a_line_for_its_reverse_name() {
    let rows = "*.a.lan A 10.0.0.9; *.b.lan A 10.0.0.9; *.b.lan A 10.0.0.8; nas.lan A 10.0.0.9; tv.lan A 10.0.0.7";
    let wildcards = "/*.a.lan/P /*.b.lan/P";
    assert_eq!(
        lines(rows, "local=/lan/"),
        format!("{wildcards} /9.0.0.10.in-addr.arpa/P!")
    );
    assert_eq!(
        lines(rows, "local=/lan/\nserver=/9.0.0.10.in-addr.arpa/X"),
        wildcards
    );
}

#[test]
fn the_names_below_a_line_keep_their_way() {
    for (settings, below) in [
        ("", "/*.a.corp.net/#"),
        ("local=/net/", "/*.a.corp.net/"),
        ("address=/corp.net/", "/*.a.corp.net/"),
        ("local=/#/", "/*.a.corp.net/"),
        ("local=/net/\nserver=/x/.CORP.net./X", "/*.a.corp.net/X"),
        (
            "server=/corp.net/X\nserver=/*.corp.net/Y",
            "/*.a.corp.net/Y",
        ),
        (
            "server=/corp.net/X\nserver=/corp.net/Y@eth0",
            "/*.a.corp.net/X /*.a.corp.net/Y@eth0",
        ),
        ("server=/orp.net/X\nserver=//Y", "/*.a.corp.net/#"),
        ("local=/a.corp.net/", "/*.a.corp.net/"),
        ("server=/*.a.corp.net/X", ""),
        ("address=/corp.net/10.0.0.1", ""),
    ] {
        let expected = format!("/a.corp.net/P {below}");
        let found = lines("a.corp.net TXT a", settings);
        assert_eq!(found, expected.trim(), "{settings}");
    }
    let rows = "lan TXT a; *.b.lan TXT a; b.lan TXT a; c.b.lan TXT a";
    assert_eq!(
        lines(rows, "local=/lan/"),
        "/*.b.lan/P /lan/P /*.lan/ /b.lan/P /c.b.lan/P /*.c.b.lan/P"
    );
}

#[test]
fn a_name_with_a_rule_of_its_own_gets_no_line() {
    let rows = "a.corp.net TXT a; b.corp.net A 10.0.0.1; *.c.corp.net TXT a";
    let settings = "server=/a.corp.net/b.corp.net/*.c.corp.net/X";
    assert_eq!(lines(rows, settings), "");
}

#[test]
fn a_host_is_local_if_its_other_types_would_be_forwarded() {
    let settings = "local=/lan/\nserver=/corp.net/X\naddress=/all.net/10.0.0.1";
    for (name, address, expected) in [
        ("a.example.com", "::1", "/a.example.com/ /*.a.example.com/#"),
        ("a.corp.net", "10.0.0.1", "/a.corp.net/ /*.a.corp.net/X"),
        ("a.internal", "10.0.0.1", "/a.internal/ /*.a.internal/#"),
        ("a.b.de", "10.0.0.1", "/a.b.de/ /*.a.b.de/#"),
        ("a.lan", "10.0.0.1", ""),
        ("a", "10.0.0.1", ""),
        ("example.com", "10.0.0.1", ""),
        ("example.co.uk", "10.0.0.1", ""),
        ("a.all.net", "10.0.0.1", ""),
        ("ads.example.com", "0.0.0.0", ""),
        ("ads.example.com", "::", ""),
    ] {
        let kind = if address.contains(':') { "AAAA" } else { "A" };
        let row = format!("{name} {kind} {address}");
        assert_eq!(lines(&row, settings), expected, "{row}");
    }
    let rows =
        "a.b.net A 0.0.0.0; a.b.net A 10.0.0.1; a.b.net AAAA fd00::1; off c.b.net A 10.0.0.1";
    assert_eq!(lines(rows, ""), "/a.b.net/ /*.a.b.net/#");
}

#[test]
fn a_public_host_leads_to_the_port_if_the_node_can_relay_its_other_types() {
    let rows = "a.h.net A 10.0.0.1; a.lan A 10.0.0.2; h.net A 10.0.0.3";
    let private = "/a.lan/ /*.a.lan/#";
    let relayed = format!("{private} /h.net/P? /*.h.net/# /a.h.net/P! /*.a.h.net/#");
    let local = format!("{private} /a.h.net/ /*.a.h.net/#");
    for (settings, expected) in [
        ("server=10.9.0.1", &relayed),
        ("server=10.9.0.1\ndnssec\ntrust-anchor=h.net", &relayed),
        ("server=10.9.0.1\ndnssec", &local),
        ("server=10.9.0.1@eth0", &local),
    ] {
        assert_eq!(&lines(rows, settings), expected, "{settings}");
    }

    // Without the node, the top of the domain keeps its MX record.
    let open = file(&projection(rows), Some("server=10.9.0.1"), true);
    assert_eq!(
        short(&without_marks(&open)),
        format!("{private} /*.h.net/# /a.h.net/ /*.a.h.net/#")
    );
}

#[test]
fn without_local_hosts_only_the_hosts_below_a_wildcard_are_local() {
    let hosts = projection("a.example.com A 10.0.0.1; *.lan A 10.0.0.9; nas.lan A 10.0.0.5");
    assert_eq!(
        short(&file(&hosts, Some("local=/lan/"), false)),
        "/*.lan/P /nas.lan/ /*.nas.lan/P"
    );
}

#[test]
fn the_numbers_of_local_hosts_and_aliases_are_limited() {
    let mut hosts = Projection::new();
    let mut add = |name: &str, kind, data: &str| {
        let row = HostFields::parse_record(name, kind, data).unwrap();
        apply(&mut hosts, &Command::AddHost(row));
    };
    for number in 0..=NAMES_MAX {
        add(
            &format!("h{number}.example.com"),
            "AAAA",
            &format!("fd00::{number:x}"),
        );
    }
    for number in 0..=100 {
        add("many.lan", "A", &format!("10.0.0.{number}"));
        add(&format!("c{number}.lan"), "CNAME", "many.lan");
    }
    let text = file(&hosts, Some("local=/lan/"), true);
    assert_eq!(text.matches(".example.com/\n").count(), NAMES_MAX);
    // A name has all its addresses or none, and then no mark.
    assert_eq!(aliases(&hosts, &ShortNames::default()).len(), 100 * 101);
    assert_eq!(text.matches(MARK).count(), 100);
}

#[test]
fn an_alias_follows_the_first_name_of_each_address_of_its_host() {
    let rows = "first.lan A 10.0.0.5; nas.lan A 10.0.0.5; nas.lan AAAA fd00::5; nas.lan TXT a; files CNAME b.lan;\
                b.lan CNAME nas.lan";
    let expected = [
        "10.0.0.5 first.lan b.lan",
        "fd00::5 nas.lan b.lan",
        "10.0.0.5 first.lan files",
        "fd00::5 nas.lan files",
    ];
    assert_eq!(alias_lines(rows), expected);
}

#[test]
fn a_cname_that_does_not_end_at_a_host_is_no_alias() {
    for rows in [
        "work.lan CNAME laptop.lan",
        "a.lan CNAME b.lan; b.lan CNAME a.lan",
        "a.lan CNAME x.apps.lan; *.apps.lan A 10.0.0.9",
        "*.web.lan CNAME nas.lan; nas.lan A 10.0.0.5",
        "a.lan CNAME nas.lan; off nas.lan A 10.0.0.5",
        "off a.lan CNAME nas.lan; nas.lan A 10.0.0.5",
        "a.lan MX 1 nas.lan; nas.lan A 10.0.0.5",
        "a.lan CNAME ads.lan; ads.lan A 0.0.0.0",
    ] {
        assert_eq!(alias_lines(rows), [""; 0], "{rows}");
    }
}

#[test]
fn parking_closes_only_the_lines_to_the_port_and_is_final() {
    let rows = "*.apps.lan A 10.0.0.9; a.apps.lan A 10.0.0.1; a.lan A 10.0.0.2; a.lan TXT a; b.lan CNAME a.lan;\
                c.lan CNAME laptop.lan";
    let open = file(&projection(rows), Some("server=/lan/127.0.0.1#53"), false);
    let closed = parked(&open, PORT.parse().unwrap());
    assert_eq!(
        short(&closed).replace("127.0.0.1", ""),
        "/*.apps.lan/#0 /a.lan/ /*.a.lan/#53 /b.lan/ /*.b.lan/#53 /c.lan/#0 /*.c.lan/#53 /a.apps.lan/ /*.a.apps.lan/#0"
    );
    assert!(closed.starts_with(HEADER) && !closed.contains("5300"));
    assert_eq!(parked(&closed, PORT.parse().unwrap()), closed);
}

#[test]
fn the_text_of_a_record_is_in_no_file() {
    let rows = r#"a.lan TXT "\010conf-file=/x\010server=/#/10.6.6.6""#;
    assert_eq!(lines(rows, ""), "/a.lan/P /*.a.lan/#");
    for name in ["a/b.lan", "a.lan/10.6.6.6", "a#b.lan", "a\nb.lan", "#", "*"] {
        assert!(
            HostFields::parse_record(name, "TXT", "a").is_err(),
            "{name}"
        );
    }
}

#[test]
fn a_completed_name_gets_the_lines_of_a_host() {
    let rows = "*.lan AAAA fd00::9; tv A 10.0.0.1; tv AAAA fd00::1; tv.lan A 10.0.0.1; pc A 10.0.0.2; pc.lan TXT a;\
                films CNAME pc.lan";
    assert_eq!(
        lines(rows, "expand-hosts\ndomain=lan"),
        "/*.lan/P /pc.lan/P! /*.pc.lan/P /films/P! /*.films/# /tv.lan/ /*.tv.lan/P /films.lan/ /*.films.lan/P"
    );
}

#[test]
fn a_lease_gets_a_line_as_a_host_does_and_a_router_only_the_lines_of_hosts() {
    let hosts = projection("cloud.example.com A 10.0.0.8; note.lan TXT a");
    let settings = Settings::of_file("server=10.0.0.1");
    let lines = "server=/cloud.example.com/\nserver=/*.cloud.example.com/#\n";
    assert_eq!(local_names(&hosts, &settings), format!("{HEADER}{lines}"));
    let routes = Routes {
        hosts: &hosts,
        leases: &[("laptop.lan".parse().unwrap(), "10.0.0.120".parse().unwrap())],
        port: PORT.parse().unwrap(),
        sample: &"port.router-hosts-check.lan".parse().unwrap(),
        settings: Some(&settings),
        upstreams: &Upstreams::new(&settings, &[]),
        local_hosts: true,
        has_aliases: true,
        untested: &[],
        added_lines: &[],
    };
    assert!(routes.servers_file().contains("\nserver=/laptop.lan/\n"));
}

#[test]
fn an_acme_challenge_below_a_public_wildcard_keeps_its_way() {
    let rows = "*.h.net A 10.0.0.9; a.h.net A 10.0.0.1; b.h.net A 10.0.0.2; _acme-challenge.b.h.net TXT x; *.lan A 10.0.0.9";
    for (settings, expected) in [
        ("", "h.net/# a.h.net/# b.h.net/P"),
        (
            "server=/net/X\naddress=/h.net/10.0.0.9",
            "h.net/X a.h.net/X b.h.net/P",
        ),
        ("local=/h.net/", "b.h.net/P"),
    ] {
        let lines = lines(rows, settings);
        let challenges = lines
            .split(' ')
            .filter_map(|line| line.strip_prefix("/_acme-challenge."));
        assert_eq!(Vec::from_iter(challenges).join(" "), expected, "{settings}");
    }
}

#[test]
fn parking_uncovers_an_address_line_only_while_it_answers_as_the_wildcard() {
    let line = "address=/other.lan/.Apps.lan/10.0.0.9";
    let both = "address=/apps.lan/10.0.0.9\naddress=/apps.lan/fd00::9";
    for (data, settings, is_uncovered) in [
        ("A 10.0.0.9", line, true),
        ("A 10.0.0.9; off *.apps.lan A 10.0.0.8", line, true),
        ("A 10.0.0.9; *.apps.lan AAAA fd00::9", both, true),
        ("A 10.0.0.8", line, false),
        ("A 10.0.0.9", both, false),
        ("A 10.0.0.9; *.apps.lan AAAA fd00::9", line, false),
        ("A 10.0.0.9; *.apps.lan TXT a", line, false),
        ("CNAME nas.lan", line, false),
        ("A 10.0.0.9", "address=/lan/10.0.0.9", false),
        ("A 10.0.0.9", "address=/*.apps.lan/10.0.0.9", false),
    ] {
        let hosts = projection(&format!("*.apps.lan {data}"));
        let open = file(&hosts, Some(settings), true);
        assert!(short(&open).starts_with("/*.apps.lan/P"), "{open}");
        let closed = short(&parked(&open, PORT.parse().unwrap()));
        let expected = if is_uncovered {
            ""
        } else {
            "/*.apps.lan/127.0.0.1#0"
        };
        assert_eq!(closed, expected, "{data} beside {settings}");
    }
}

#[test]
fn an_address_line_answers_until_the_rebind_protection_permits_its_domain() {
    let rows = "*.apps.lan A 10.0.0.9";
    let settings = "stop-dns-rebind\naddress=/apps.lan/10.0.0.9";
    assert_eq!(lines(rows, settings), "");
    assert_eq!(
        lines(rows, &format!("{settings}\nrebind-domain-ok=/lan/")),
        format!("/*.apps.lan/P{FALLBACK_MARK}")
    );
}

#[test]
fn an_added_line_answers_only_while_it_is_current_and_the_port_is_parked() {
    let line = "address=/*.apps.lan/fallback.router-hosts.invalid/10.0.0.9";
    let node = Some("127.0.0.1#5300");
    let refused = Some("127.0.0.1#0");
    let hiding = |text: &str| {
        let rule = text
            .lines()
            .find_map(|line| line.strip_prefix("server=/*x.apps.lan/"));
        rule.map(|server| server.replace(FALLBACK_MARK, ""))
    };
    for (rows, settings, while_open, while_parked) in [
        ("*.apps.lan A 10.0.0.9", "", node, None),
        ("*.apps.lan A 10.0.0.9", "stop-dns-rebind", None, None),
        ("*.apps.lan A 10.0.0.8", "", node, refused),
        ("*.apps.lan A 10.0.0.9; *.apps.lan TXT a", "", node, refused),
        ("*.lan A 10.0.0.8", "", node, refused),
        ("off *.apps.lan A 10.0.0.9", "", Some("#"), Some("#")),
        ("", "local=/lan/", Some(""), Some("")),
        ("", "server=/lan/X", Some("X"), Some("X")),
        ("", "address=/lan/10.0.0.1", Some(""), Some("")),
        // The wildcard above stays with the user's line, as a followed one does.
        (
            "*.lan A 10.0.0.1",
            "address=/lan/10.0.0.1\nstop-dns-rebind",
            node,
            refused,
        ),
    ] {
        let open = file(
            &projection(rows),
            Some(&format!("{line}\n{settings}")),
            true,
        );
        assert_eq!(hiding(&open).as_deref(), while_open, "{rows} {settings}");
        let closed = parked(&open, PORT.parse().unwrap());
        assert_eq!(
            hiding(&closed).as_deref(),
            while_parked,
            "{rows} {settings}"
        );
    }
}

#[test]
fn the_boot_script_of_openwrt_knows_the_marks() {
    let text = include_str!("../../../../../deploy/openwrt/router-hosts-names.init");
    assert!(text.contains(MARK) && text.contains(FALLBACK_MARK) && text.contains(RUNNING_MARK));
}
