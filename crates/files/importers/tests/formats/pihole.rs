//! Files of Pi-hole.

use importers::Program;

use crate::{read, rejected};

#[test]
fn short_names_get_the_domain_only_if_pi_hole_expands_them() {
    let toml = |settings: &str| format!("[dns]\nhosts = [\"10.0.0.5 nas\"]\n{settings}\n");
    for (settings, expected) in [
        ("", "10.0.0.5 nas"),
        ("domain = 'home.lan'", "10.0.0.5 nas"),
        ("expandHosts = true", "10.0.0.5 nas"),
        (
            "domain = 'home.lan'\nexpandHosts = true",
            "10.0.0.5 nas.home.lan nas",
        ),
        (
            "expandHosts = true\n[dns.domain]\nname = 'home.lan'\nlocal = true",
            "10.0.0.5 nas.home.lan nas",
        ),
    ] {
        let (hosts, left_out) = read(Program::PiHole, toml(settings));
        assert_eq!(hosts, [expected], "{settings}");
        assert!(left_out.is_empty(), "{left_out:?}");
    }
}

#[test]
fn the_host_record_is_read_and_forwarders_are_listed() {
    let text = "[dns]\nhosts = []\nhostRecord = \"nas.lan,10.0.0.5,fd00::5\"\ncnameRecords = [\"www.lan,nas.lan\"]\n\
                revServers = [\n\"true,10.0.0.0/24,10.0.0.1,lan\"]\n";
    let (hosts, left_out) = read(Program::PiHole, text);
    assert_eq!(
        hosts,
        ["10.0.0.5 nas.lan www.lan", "fd00::5 nas.lan www.lan"]
    );
    assert_eq!(left_out.len(), 1, "{left_out:?}");
    assert!(left_out[0].starts_with("6: true,"), "{left_out:?}");
    let (hosts, left_out) = read(Program::PiHole, "[dns]\nhosts = []\nhostRecord = \"\"\n");
    assert!(hosts.is_empty() && left_out.is_empty(), "{left_out:?}");
}

#[test]
fn toml_may_have_any_layout() {
    for text in [
        "dns.hosts = ['10.0.0.5 nas.lan']\ndns.cnameRecords = ['www.lan,nas.lan']",
        "[dns]\ncnameRecords=[\"www.lan,nas.lan\"]\nhosts=[\"10.0.0.5\\tnas.lan\"]",
        "\t[dns]\n\thosts = [\n10.0.0.5\n]\n",
    ] {
        assert_eq!(
            importers::detect(text.as_bytes()),
            Some(Program::PiHole),
            "{text}"
        );
    }
    let (hosts, _) = read(
        Program::PiHole,
        "[dns]\nhosts=[\"10.0.0.5\\tnas.lan\"]\ncnameRecords = ['www.lan,nas.lan']",
    );
    assert_eq!(hosts, ["10.0.0.5 nas.lan www.lan"]);
    let (line, message) = rejected(
        Program::PiHole,
        "[dns]\nhosts = [\n'10.0.0.5 nas.lan'\n'10.0.0.6 tv.lan'\n]\n",
    );
    assert_eq!(line, 4, "{message}");
    assert!(message.starts_with("it is not valid TOML"), "{message}");
}

#[test]
fn files_of_version_5_are_read_on_request() {
    let list =
        "192.168.1.10 nas.home.lan\n192.168.1.20\tprinter # upstairs\n\n# 192.168.1.30 old\n";
    let (hosts, left_out) = read(Program::PiHole, list);
    assert_eq!(
        hosts,
        [
            "192.168.1.10 nas.home.lan",
            "192.168.1.20 printer # upstairs"
        ]
    );
    assert!(left_out.is_empty(), "{left_out:?}");
    assert_eq!(importers::detect(list.as_bytes()), None);
    let (hosts, _) = read(
        Program::PiHole,
        format!("{list}cname=photos.home.lan,nas.home.lan\n"),
    );
    assert_eq!(hosts[0], "192.168.1.10 nas.home.lan photos.home.lan");
}
