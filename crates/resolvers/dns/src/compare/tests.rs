use super::*;
use crate::Zones;
use crate::answer::tests::{leases::with_leases, projection};

const ROWS: &str = "nas.lan A 10.0.0.5; music.example.com A 10.0.0.7; *.apps.lan A 10.0.0.9; \
    backup.lan CNAME nas.lan; docs.lan CNAME www.example.net; gone.lan CNAME none.lan; files CNAME nas.lan; \
    lan TXT top; example.org TXT spf; _smb._tcp.lan SRV 0 0 445 nas.lan; ads.example.com A 0.0.0.0; home CNAME nas.lan; \
    media A 10.0.0.12; mac.local A 10.0.0.13; example.com A 10.0.0.7; tunes.lan CNAME music.example.com; \
    wiki.lan CNAME wiki.apps.lan";

/// A node with a servers file, whose resolver answers like the cluster, except for `replies`: `TYPE ANSWER`, separated
/// by `;`. `state` has the options of dnsmasq, the failing paths, and what the node lacks.
fn compared(name: &str, replies: &str, state: &str) -> Compared {
    let zones = Zones::new(["lan", "home"].map(|it| it.parse().unwrap()).into(), true);
    let view = View::new(&projection(ROWS), None, zones);
    compared_in(&view, name, replies, state)
}

fn compared_in(view: &View, name: &str, replies: &str, state: &str) -> Compared {
    let mut compared = Compared::new(view, name.parse().unwrap());
    for row in compared.rows.iter_mut().filter(|_| replies != "unasked") {
        let kind = row.kind;
        let mut given = replies.split(';').filter_map(|it| it.split_once(' '));
        let given = given.find(|(of, _)| *of == "*" || *of == kind.to_string());
        let code = |code| Answer {
            code,
            ..Answer::default()
        };
        row.resolver = Some(match given.map(|(_, reply)| reply) {
            None => row.cluster.clone(),
            Some("silent") => code(None),
            Some("-") => code(Some(rcode::NOERROR)),
            Some("alias") => Answer {
                alias: row.cluster.alias.clone(),
                ..code(Some(rcode::NOERROR))
            },
            Some("NXDOMAIN") => code(Some(rcode::NXDOMAIN)),
            Some("SERVFAIL") => code(Some(rcode::SERVFAIL)),
            Some(all) => Answer {
                data: all
                    .split(',')
                    .map(|it| Data::parse(kind, false, it).unwrap())
                    .collect(),
                is_relayed: state.contains("relayed"),
                ..code(Some(rcode::NOERROR))
            },
        });
    }
    let paths = [Path::Resolver, Path::HostsFile, Path::Port];
    let fails = |path: &Path| state.contains(&format!("{path} fails"));
    compared.judge(&Context {
        view,
        settings: Some(&Settings::of_file(&format!("local=/lan/\n{state}"))),
        paths: Paths {
            hosts: if state.starts_with("secondary") || state.starts_with("forwarder") {
                Hosts::Zones
            } else {
                Hosts::File
            },
            records: match state.lines().next().unwrap_or_default() {
                "no port" => Records::None,
                "no servers file" | "forwarder" => Records::ByZone,
                "secondary" => Records::Transferred,
                _ => Records::ByName,
            },
            has_second_file: false,
        },
        failing: &paths.into_iter().filter(fails).collect(),
        is_apart: state.contains("apart"),
    });
    compared
}

#[test]
fn a_difference_has_the_first_cause_that_fits() {
    use Cause::*;
    let (hosts_file, port) = (PathMissing(Path::HostsFile), PathMissing(Path::Port));
    #[rustfmt::skip]
    let cases = [
        ("nas.lan", "* silent", "resolver fails", Stopped, false),
        ("nas.lan", "* NXDOMAIN", "hosts file fails", hosts_file, false),
        ("nas.lan", "A 0.0.0.0", "hosts file fails", BlockList, false),
        ("nas.lan", "A 10.0.0.5,127.0.1.1", "", LoopbackLine, false),
        ("nas.lan", "A 10.0.0.5,10.0.0.6", "port fails", OwnData, false),
        ("nas.lan", "AAAA fd00::5", "", OwnData, true),
        ("music.example.com", "AAAA 2001:2::1", "", PublicAnswer, true),
        ("music.example.com", "HTTPS silent", "", PublicAnswer, true),
        ("music.example.com", "AAAA 2001:2::1", "no servers file\nservers-file=/etc/adblock", Forwarded, true),
        ("music.example.com", "A 10.0.0.7,198.18.0.1", "apart, relayed", Cached, false),
        ("music.example.com", "A 198.18.0.1", "apart, relayed, hosts file fails", Cached, false),
        ("music.example.com", "A 198.18.0.1", "relayed, hosts file fails", hosts_file, false),
        ("music.example.com", "A 10.0.0.7,10.0.0.8", "apart", OwnData, false),
        ("music.example.com", "AAAA 2001:2::1", "apart, relayed", PublicAnswer, true),
        ("nas.lan", "A 10.0.0.6", "forwarder\nserver=/lan/127.0.0.1#5300\nrelayed, hosts file fails", Unexpired, false),
        ("*.apps.lan", "AAAA NXDOMAIN", "server=/apps.lan/10.0.0.1", OwnData, true),
        ("example.com", "AAAA 2001:2::1", "", Forwarded, true),
        ("media", "A NXDOMAIN", "hosts file fails", hosts_file, false),
        ("*.apps.lan", "* NXDOMAIN", "port fails", port, false),
        ("*.apps.lan", "* NXDOMAIN", "dnssec\nport fails", port, false),
        ("*.apps.lan", "* SERVFAIL", "dnssec\nport fails", Validation, false),
        ("x.apps.lan", "A -", "stop-dns-rebind", Rebind, false),
        ("x.apps.lan", "A -", "hosts file fails", NoWildcards, false),
        ("x.apps.lan", "A 10.0.0.6", "", OwnData, false),
        ("x.apps.lan", "unasked", "no port", NoPort, false),
        ("backup.lan", "* SERVFAIL", "dnssec", Validation, false),
        ("backup.lan", "AAAA NXDOMAIN", "dnssec", Validation, true),
        ("files", "A NXDOMAIN", "", OwnRule, false),
        ("lan", "TXT -", "", OwnRule, false),
        ("_smb._tcp.lan", "SRV -", "filterwin2k", Filtered, false),
        ("example.org", "TXT public", "no servers file", NoZone, false),
        // An old entry of the resolver gives the right answer.
        ("example.org", "", "no servers file", NoZone, false),
        ("music.example.com", "", "secondary", NoZone, false),
        ("music.example.com", "A 198.18.0.1", "secondary", NoZone, false),
        ("*.apps.lan", "* NXDOMAIN", "no servers file", NoZone, false),
        ("*.apps.lan", "* NXDOMAIN", "no servers file\nport fails", port, false),
        ("*.apps.lan", "* NXDOMAIN", "no servers file\nserver=/*.lan/127.0.0.1#5300", OwnData, false),
        ("docs.lan", "", "", NoTarget, true),
        ("gone.lan", "", "", NoTarget, true),
        ("gone.lan", "A -", "", NoTarget, true),
        ("tunes.lan", "A alias", "secondary", OtherZone, false),
        ("wiki.lan", "A alias", "secondary", WildcardTarget, false),
        ("backup.lan", "A alias", "secondary", OwnData, false),
        ("home", "", "", AliasAtTop, false),
        ("deleted.lan", "A 10.0.0.6", "", OwnData, false),
    ];
    for (name, replies, state, cause, is_answered) in cases {
        let found = compared(name, replies, state);
        let found = (found.cause, found.is_answered);
        assert_eq!(
            found,
            (Some(cause), is_answered),
            "{name}: {replies}, {state}"
        );
    }
}

#[test]
fn answers_with_the_same_final_data_are_equal() {
    for (name, replies, state) in [
        ("example.org", "A 198.18.0.1", ""),
        ("nas.lan", "", "resolver fails"),
        ("nas.lan", "unasked", "no port"),
        // From the second hosts file, without the CNAME record.
        ("backup.lan", "A 10.0.0.5;AAAA -", ""),
        ("docs.lan", "A 198.18.0.1", ""),
        ("apps.lan", "* NXDOMAIN", ""),
        ("media", "AAAA NXDOMAIN;HTTPS silent", ""),
        ("mac.local", "AAAA silent;HTTPS SERVFAIL", ""),
    ] {
        let found = compared(name, replies, state);
        assert!(!found.rows.is_empty() && found.is_answered, "{found:?}");
        assert!(
            found.cause.is_none() && found.rows.iter().all(|row| !row.differs),
            "{found:?}"
        );
    }
}

#[test]
fn a_lease_of_a_dhcp_server_that_was_switched_off_has_that_cause() {
    let view = with_leases("");
    for (settings, cause) in [
        ("", Cause::DhcpOff),
        ("dhcp-range=10.0.1.1,10.0.1.9", Cause::OwnData),
    ] {
        let mut compared = Compared::new(&view, "phone.lan".parse().unwrap());
        compared
            .rows
            .iter_mut()
            .for_each(|row| row.resolver = Some(Answer::default()));
        compared.judge(&Context {
            view: &view,
            settings: Some(&Settings::of_file(settings)),
            paths: Paths {
                hosts: Hosts::File,
                records: Records::ByName,
                has_second_file: true,
            },
            failing: &BTreeSet::new(),
            is_apart: false,
        });
        assert_eq!(compared.cause, Some(cause));
    }
}

#[test]
fn both_names_of_a_lease_are_right_as_its_reverse_name() {
    for (reply, differs) in [
        ("PTR phone.lan", false),
        ("PTR phone.attic.lan", false),
        ("PTR tv.attic.lan", true),
    ] {
        let found = compared_in(&with_leases(""), "1.1.0.10.in-addr.arpa", reply, "");
        assert_eq!(found.rows[0].differs, differs, "{reply}");
    }
}

#[test]
fn a_completed_short_name_is_right_as_its_reverse_name() {
    for (options, address, reply, differs) in [
        ("expand-hosts", "12", "PTR media.lan", false),
        ("expand-hosts", "12", "PTR media", false),
        ("expand-hosts", "12", "PTR media.home", true),
        ("expand-hosts", "12", "PTR nas.lan", true),
        ("expand-hosts", "5", "PTR nas.lan.lan", true),
        ("", "12", "PTR media.lan", true),
    ] {
        let settings = Settings::of_file(&format!("domain=lan\n{options}"));
        let view = View::new(&projection(ROWS), None, Zones::new([].into(), true))
            .with_short_names(crate::ShortNames::of(&settings));
        let found = compared_in(&view, &format!("{address}.0.0.10.in-addr.arpa"), reply, "");
        assert_eq!(found.cause.is_some(), differs, "{options}: {reply}");
    }
}

#[test]
fn a_name_is_asked_for_the_types_that_devices_use() {
    for (name, kinds) in [
        ("nas.lan", "A AAAA HTTPS"),
        ("backup.lan", "A CNAME AAAA HTTPS"),
        ("_smb._tcp.lan", "SRV"),
        ("5.0.0.10.in-addr.arpa", "PTR"),
        ("ads.example.com", "A"),
        ("www.example.org", ""),
    ] {
        let rows = compared(name, "", "").rows;
        let asked: Vec<_> = rows.iter().map(|row| row.kind.to_string()).collect();
        assert_eq!(asked.join(" "), kinds, "{name}");
    }
}

#[test]
fn one_name_of_each_kind_and_domain_is_selected() {
    let selected = |rows: &str, revision: Option<u64>| {
        let names = select(&Names::of(&projection(rows)), revision.map(Revision::new));
        names.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    let rows = "a.lan A 10.0.0.1; b.lan A 10.0.0.2; a.home A 10.0.0.3; a.lan TXT x; *.a.lan A 10.0.0.4; \
        a.ads.com A 0.0.0.0; a.ads.net A 0.0.0.0; off c.lan A 10.0.0.5";
    assert_eq!(
        selected(rows, None),
        ["a.ads.net", "a.home", "a.lan", "*.a.lan", "b.lan"]
    );
    assert_eq!(selected(rows, Some(1)), ["a.lan"]);
    let many: String = (0..99).map(|n| format!("h.d{n}.lan A 10.0.0.1;")).collect();
    let names = selected(&(many + "z.lan TXT x"), None);
    assert_eq!(
        (names.len(), names.last().unwrap().as_str()),
        (NAMES_MAX, "z.lan")
    );
}

#[test]
fn pihole_has_the_names_of_its_machine() {
    let names = own_names(&Settings::of_file("domain=lan"), "Attic");
    let names: BTreeSet<_> = names.iter().map(Hostname::as_str).collect();
    assert_eq!(names, ["attic", "attic.lan", "pi.hole"].into());
}

#[test]
fn a_lease_excuses_only_the_addresses_of_its_own_device() {
    let rows = "nas.lan A 10.0.0.5; nas A 10.0.0.5; telly.lan A 10.0.1.2; tv.lan A 10.0.0.26";
    let zones = Zones::new(vec!["lan".parse().unwrap()], true);
    let leases = leases::Names::clone(with_leases("").leases());
    let view = View::new(&projection(rows), None, zones).with_leases(leases.into());
    for (name, replies, is_right) in [
        ("nas.lan", "A 10.0.0.5,10.0.1.3", true),
        ("nas", "A 10.0.0.5,10.0.1.3;AAAA fd00::3", true),
        ("telly.lan", "AAAA 2001:2::2", true),
        ("telly.lan", "AAAA ::1", false),
        // The lease of the phone.
        ("nas.lan", "A 10.0.0.5,10.0.1.1", false),
        // The lease still has the name tv, but its host was renamed.
        ("tv.lan", "A 10.0.0.26,10.0.1.2", false),
    ] {
        let found = compared_in(&view, name, replies, "");
        assert!(found.exists(), "{found:?}");
        assert_eq!(found.is_harmless(), replies == "AAAA ::1", "{found:?}");
        assert_eq!(found.cause.is_none(), is_right, "{found:?}");
    }
}

#[test]
fn a_difference_is_harmless_unless_data_of_the_cluster_is_missing_or_contradicted() {
    for (name, replies, cause, is_harmless) in [
        ("media", "AAAA 2001:2::1", Cause::OwnData, true),
        ("nas.lan", "AAAA fd00::5", Cause::OwnData, true),
        ("nas.lan", "A 10.0.0.5,10.0.0.6", Cause::OwnData, false),
        (
            "music.example.com",
            "HTTPS silent",
            Cause::PublicAnswer,
            true,
        ),
        (
            "music.example.com",
            "AAAA 2001:2::1",
            Cause::PublicAnswer,
            true,
        ),
        ("gone.lan", "", Cause::NoTarget, true),
        ("docs.lan", "", Cause::NoTarget, true),
        ("example.com", "AAAA 2001:2::1", Cause::Forwarded, true),
        ("example.com", "A 198.18.0.1", Cause::OwnData, false),
        ("nas.lan", "A 10.0.0.5,127.0.0.1", Cause::LoopbackLine, true),
        ("nas.lan", "A 127.0.0.1", Cause::LoopbackLine, false),
        ("nas.lan", "AAAA NXDOMAIN", Cause::OwnData, false),
        ("deleted.lan", "A 10.0.0.6", Cause::OwnData, false),
    ] {
        let found = compared(name, replies, "");
        assert_eq!(found.cause, Some(cause), "{found:?}");
        assert_eq!(found.is_harmless(), is_harmless, "{found:?}");
    }
}

#[test]
fn the_name_of_a_machine_may_have_all_its_addresses() {
    let all = "10.0.0.5 10.0.9.1 fd00::5";
    let both = "A 10.0.0.5,10.0.9.1;AAAA fd00::5";
    for (name, replies, machine, own, is_right) in [
        ("nas.lan", both, "NAS", all, true),
        ("backup.lan", both, "nas", all, true),
        ("nas.lan", both, "hall", all, false),
        ("nas.lan", both, "nas", "10.0.9.1 fd00::5", false),
        ("nas.lan", "A 10.0.0.5,10.0.0.6", "nas", all, false),
        ("nas.lan", "A 10.0.9.1", "nas", all, false),
    ] {
        let mut found = compared(name, replies, "");
        found.accept_own_addresses(machine, || {
            own.split(' ').map(|ip| ip.parse().unwrap()).collect()
        });
        assert_eq!(
            found.cause.is_none(),
            is_right,
            "{machine} {own}: {found:?}"
        );
    }
}

#[test]
fn no_remedy_for_a_public_answer_hides_a_public_domain() {
    let remedy = |name: &str| Cause::Forwarded.difference(&name.parse().unwrap()).by_hand;
    assert!(!remedy("example.com").contains("--local"));
    assert!(remedy("music.example.com").contains("--local music.example.com`"));
    assert!(remedy("nas.lan").contains("--local lan`"));
}

#[test]
fn a_reverse_answer_is_right_with_any_name_of_the_address() {
    let name = "5.0.0.10.in-addr.arpa";
    let hosts = projection(&format!(
        "nas.lan A 10.0.0.5; db.lan A 10.0.0.5; off old.lan A 10.0.0.5; tv.lan A 10.0.0.6; \
         {name} PTR files.lan; {name} PTR nas.lan"
    ));
    let zones = Zones::new(["lan".parse().unwrap()].into(), true);
    let view = View::new(&hosts, None, zones);
    for (reply, is_right) in [
        ("PTR nas.lan", true),
        ("PTR files.lan", true),
        ("PTR db.lan", true),
        ("PTR db.lan,files.lan", true),
        ("PTR old.lan", false),
        ("PTR tv.lan", false),
        ("PTR nas.lan,tv.lan", false),
        ("PTR NXDOMAIN", false),
    ] {
        let found = compared_in(&view, name, reply, "");
        assert_eq!(found.cause.is_none(), is_right, "{reply}");
        let answer = found.rows[0].resolver.as_ref().unwrap();
        assert_eq!(found.confirms(RecordType::PTR, answer), is_right, "{reply}");
    }
}

#[test]
fn a_resolver_need_not_complete_its_own_short_name() {
    let own = hosts::HostFields::parse_record("router", "A", "10.0.0.1").unwrap();
    let followed = hosts::FollowedEntries {
        edited: Default::default(),
        owner: hosts::Owner::of_resolver("attic"),
        rows: Some(vec![own]),
    };
    let entries = hosts::ResolverEntries {
        followed: Some(followed.into()),
        ..Default::default()
    };
    let rows = "router.lan A 10.0.0.2; tv A 10.0.0.3; tv.lan A 10.0.0.4";
    let settings = Settings::of_file("expand-hosts\ndomain=lan");
    let view = View::new(&projection(rows), None, Zones::new(Vec::new(), true))
        .with_short_names(crate::ShortNames::of(&settings))
        .beside(&entries);
    for (name, replies, differs) in [
        ("router.lan", "A 10.0.0.2", false),
        ("router.lan", "A 10.0.0.1,10.0.0.2", false),
        ("router.lan", "A 10.0.0.1", true),
        ("tv.lan", "A 10.0.0.4", true),
    ] {
        let found = compared_in(&view, name, replies, "");
        assert_eq!(found.cause.is_some(), differs, "{name}: {replies}");
    }
}

#[test]
fn of_a_followed_name_only_the_forwarded_types_of_a_public_domain_are_judged() {
    let host = |name| hosts::HostFields::parse_record(name, "A", "10.0.0.8").unwrap();
    let followed = hosts::FollowedEntries {
        edited: Default::default(),
        owner: hosts::Owner::of_resolver("attic"),
        rows: Some(["example.com", "www.example.com", "nas"].map(host).into()),
    };
    let entries = hosts::ResolverEntries {
        followed: Some(followed.into()),
        ..Default::default()
    };
    let domains = followed::public_domains(&entries);
    assert_eq!(domains, ["example.com".parse::<RecordName>().unwrap()]);

    let view = View::new(&projection(""), None, Zones::new(Vec::new(), true)).beside(&entries);
    for (name, replies, cause) in [
        ("example.com", "AAAA 2001:2::1", Some(Cause::Forwarded)),
        ("example.com", "AAAA -", None),
        ("example.com", "A 198.18.0.1", None),
        ("www.example.com", "AAAA 2001:2::1", None),
    ] {
        let found = compared_in(&view, name, replies, "");
        assert_eq!(found.cause, cause, "{name}: {replies}");
    }
}
