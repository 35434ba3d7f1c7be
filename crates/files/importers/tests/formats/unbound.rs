use importers::Program;

use crate::check;

#[test]
fn local_data_is_read_in_all_its_forms() {
    for line in [
        "local-data: \"nas.lan. IN A 10.0.0.5\"",
        "local-data:'nas.lan A 10.0.0.5'",
        "\tlocal-data:\t\"NAS.LAN.\t3600\tin\ta\t10.0.0.5\"\t# 10.0.0.6",
        "server: local-data: \"nas.lan. IN 3600 A 10.0.0.5\"",
        "local-data: \"nas.lan. 1h IN A 10.0.0.5",
    ] {
        let (hosts, left_out) = crate::read(Program::Unbound, line);
        assert_eq!(hosts, ["10.0.0.5 nas.lan"], "{line}");
        assert_eq!(left_out, [""; 0], "{line}");
    }
}

#[test]
fn other_records_are_listed() {
    let nas = "local-data: \"nas.lan A 10.0.0.5\"\nlocal-data: \"www.lan A 10.0.0.5\"\n";
    let case = |text: &str| format!("{nas}{text}");
    for (text, expected) in [
        (
            "local-data: \"lan. MX 10 nas.lan.\"",
            "3: local-data: \"lan. MX 10 nas.lan.\": a hosts file has only",
        ),
        (
            "local-data: \"lan. CH A 10.0.0.5\"",
            "3: local-data: \"lan. CH A 10.0.0.5\": a hosts file has only",
        ),
        (
            "local-data: \"*.lan. A 10.0.0.5\"",
            "3: local-data: \"*.lan. A 10.0.0.5\": the program never gives this answer",
        ),
        ("local-data: \"b.lan A\"", "3: b.lan: ``"),
        (
            "local-zone: \"nas.lan\" redirect",
            "3: local-zone: \"nas.lan\" redirect: only the name itself",
        ),
        (
            "local-zone: ads.example always_nxdomain",
            "3: local-zone: ads.example always_nxdomain: it blocks",
        ),
        (
            "local-zone: ads.example static",
            "3: ads.example: it keeps a domain local",
        ),
        (
            "local-data-ptr: \"10.0.0.9 nas.lan\"",
            "3: 10.0.0.9 nas.lan: a hosts file",
        ),
        (
            "forward-zone:\n name: \"corp.example\"\n forward-addr: 10.0.0.1",
            "4: name: \"corp.example\": a hosts",
        ),
        (
            "view:\n name: guests\n local-data: \"nas.lan A 10.0.0.6\"",
            "5: local-data: \"nas.lan A 10.0.0.6\": the program answers it only",
        ),
        (
            "include: /etc/unbound/lan.conf",
            "3: include: /etc/unbound/lan.conf: it refers",
        ),
        ("10.0.0.5 nas", "3: 10.0.0.5 nas: it cannot be read"),
    ] {
        let (hosts, left_out) = crate::read(Program::Unbound, case(text));
        assert_eq!(hosts, ["10.0.0.5 nas.lan", "10.0.0.5 www.lan"], "{text}");
        assert!(
            matches!(left_out.as_slice(), [one] if one.starts_with(expected)),
            "{left_out:?}"
        );
    }
}

#[test]
fn a_reverse_name_comes_first() {
    let hosts = "local-data: \"nas.lan A 10.0.0.5\"\nlocal-data: \"www.lan A 10.0.0.5\"\n\
                 local-data: \"a.lan AAAA fd00::5\"\nlocal-data: \"b.lan CNAME a.lan\"\n";
    let zeros = "0.".repeat(27);
    let reverse = [
        "local-data-ptr: \"10.0.0.5 www.lan\"".to_owned(),
        "local-data-ptr: \"10.0.0.5 300 www.lan.\"".to_owned(),
        "local-data: \"5.0.0.10.in-addr.arpa. PTR www.lan.\"".to_owned(),
    ];
    for reverse in reverse {
        let ipv6 = format!("local-data: \"5.{zeros}0.0.d.f.IP6.arpa PTR b.lan\"\n");
        check(
            Program::Unbound,
            &[(
                &format!("{hosts}{ipv6}{reverse}"),
                &[
                    "10.0.0.5 www.lan",
                    "10.0.0.5 nas.lan",
                    "fd00::5 b.lan a.lan",
                ],
                &[],
            )],
        );
    }
}

#[test]
fn any_white_space_separates_attributes_and_values() {
    for text in [
        "local-data: \"a.lan A 10.0.0.5\" local-data: \"b.lan A 10.0.0.6\"",
        "server: interface: fd00::1 local-data:'a.lan A 10.0.0.5'\tport: 53 local-data: 'b.lan A 10.0.0.6' # x: y",
        "local-zone: lan.\n static local-data:\n \"a.lan A 10.0.0.5\" local-data: # next\n'b.lan A 10.0.0.6'",
    ] {
        check(
            Program::Unbound,
            &[(text, &["10.0.0.5 a.lan", "10.0.0.6 b.lan"], &[])],
        );
    }
    let text = "local-data: 'a.lan A 10.0.0.5' 'b.lan A 10.0.0.6'";
    let left_out = ["1: 'b.lan A 10.0.0.6': it cannot be read"];
    check(Program::Unbound, &[(text, &["10.0.0.5 a.lan"], &left_out)]);
}

#[test]
fn the_closest_zone_decides_whether_local_data_is_answered() {
    for (zones, is_answered) in [
        ("local-zone: B.lan. always_transparent", false),
        ("local-zone: . always_nxdomain", false),
        ("local-zone: x.b.lan always_nodata", false),
        ("local-zone: b.lan always_null", true),
        ("local-zone: b.lan refuse", true),
        ("local-zone: c.lan always_refuse", true),
        (
            "local-zone: b.lan transparent local-zone: lan always_refuse",
            true,
        ),
        (
            "local-zone: b.lan always_refuse local-zone: b.lan transparent",
            true,
        ),
    ] {
        let text = format!("local-data: 'x.b.lan A 10.0.0.1'\n{zones}");
        let (hosts, left_out) = crate::read(Program::Unbound, text);
        let is_listed = left_out.iter().any(|it| it.ends_with("ignores local data"));
        assert_eq!(
            (hosts.len(), is_listed),
            (usize::from(is_answered), !is_answered),
            "{zones}"
        );
        let zones = zones.to_lowercase().replace("x.b.lan", "1.0.b.lan");
        let zones = zones
            .replace("b.lan", "0.10.lan")
            .replace("lan", "in-addr.arpa");
        let text = format!("local-data-ptr: '10.0.0.1 x.lan'\n{zones}");
        let (_, left_out) = crate::read(Program::Unbound, text);
        let is_listed = left_out.iter().any(|it| it.ends_with("ignores local data"));
        assert_eq!(is_listed, !is_answered, "{zones}");
    }
}
