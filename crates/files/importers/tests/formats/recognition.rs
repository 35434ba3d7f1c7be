//! Files without names, with an odd line, or with characters from a web page.

use importers::Program;

use crate::{read, rejected};

#[test]
fn a_file_without_names_belongs_to_its_program() {
    for (program, text) in [
        (
            Program::AdGuardHome,
            "http:\n  address: 0.0.0.0:80\ndns:\n  port: 53\nschema_version: 29\n",
        ),
        (Program::AdGuardHome, "bind_port: 80\nuser_rules: []\n"),
        (Program::AdGuardHome, "filtering:\n  rewrites:\n"),
        (Program::MikroTik, "/interface bridge\nadd name=lan\n"),
        (
            Program::MikroTik,
            "/ip address\nadd address=10.0.0.1/24 interface=lan\n",
        ),
        (
            Program::MikroTik,
            "# 2026-03-01 10:00:00 by RouterOS 7.16\n# software id = A\n",
        ),
        (
            Program::Unbound,
            "# Debian\ninclude-toplevel: \"/etc/unbound/unbound.conf.d/*.conf\"\n",
        ),
        (Program::Unbound, "include: /etc/unbound/lan.conf\n"),
        (Program::Unbound, "server:\n\tinterface: fd00::1\n"),
        (Program::Dnsmasq, "interface=eth0\ncache-size=1000\n"),
        (Program::Dnsmasq, "server=9.9.9.9\n"),
        (Program::PiHole, "[dns]\nupstreams = ['9.9.9.9']\n"),
        (
            Program::OpenWrt,
            "config odhcpd 'odhcpd'\n\toption maindhcp '0'\n",
        ),
    ] {
        assert_eq!(importers::detect(text.as_bytes()), Some(program), "{text}");
        assert_eq!(read(program, text).0, [""; 0], "{text}");
    }
}

#[test]
fn an_odd_line_is_listed_and_the_others_are_read() {
    for (program, before, after) in [
        (
            Program::OpenWrt,
            "config domain",
            " option name 'nas.lan'\n option ip '10.0.0.5'",
        ),
        (
            Program::Dnsmasq,
            "no-resolv",
            "host-record=nas.lan,10.0.0.5",
        ),
        (
            Program::Dnsmasq,
            "duid 00:01",
            "1 02:00:00:00:00:05 10.0.0.5 nas.lan *",
        ),
        (
            Program::Unbound,
            "server:",
            "local-data: 'nas.lan A 10.0.0.5'",
        ),
    ] {
        for odd in [
            "// an old one",
            "// don't touch",
            "10.0.0.6 tv.lan",
            "<<<<<<< HEAD",
        ] {
            let text = format!("{before}\n{odd}\n{after}\n");
            assert_eq!(importers::detect(text.as_bytes()), Some(program), "{text}");
            let (hosts, left_out) = read(program, &text);
            assert_eq!(hosts, ["10.0.0.5 nas.lan"], "{text}");
            assert_eq!(left_out.len(), 1, "{left_out:?}");
            assert!(
                left_out[0].starts_with(&format!("2: {odd}: it cannot be read")),
                "{left_out:?}"
            );
        }
    }
    let script = ":log info start\n/ip dns static\nadd name=nas.lan address=10.0.0.5\n";
    assert_eq!(
        importers::detect(script.as_bytes()),
        Some(Program::MikroTik)
    );
    let yaml = "dns:\n  port: 53\n// odd: [\nfiltering:\n  rewrites: []\n";
    assert_eq!(
        importers::detect(yaml.as_bytes()),
        Some(Program::AdGuardHome)
    );
}

#[test]
fn a_hosts_file_with_a_line_of_another_program_stays_a_hosts_file() {
    for odd in [
        "cname=a.lan,nas.lan",
        "local-data: 'a A 10.0.0.1'",
        "config host",
        "server:",
    ] {
        let text = format!("fd00::5 nas.lan\n{odd}\nfd00::6 tv.lan\n");
        assert_eq!(importers::detect(text.as_bytes()), None, "{text}");
    }
}

#[test]
fn spaces_of_a_web_page_are_read_as_plain_ones() {
    for (program, text) in [
        (
            Program::AdGuardHome,
            "filtering:\n  rewrites:\n    - domain: nas.lan\n      answer: 10.0.0.5\n",
        ),
        (
            Program::PiHole,
            "[dns]\n  hosts = [\n    \"10.0.0.5 nas.lan\"\n  ]\n",
        ),
        (
            Program::MikroTik,
            "/ip dns static\nadd name=nas.lan address=10.0.0.5\n",
        ),
    ] {
        for space in ["\u{a0}", "\u{2003}", "\u{202f}", " \u{200b}"] {
            let text = text.replace(' ', space);
            assert_eq!(
                importers::detect(text.as_bytes()),
                Some(program),
                "{text:?}"
            );
            assert_eq!(read(program, &text).0, ["10.0.0.5 nas.lan"], "{text:?}");
        }
    }
    let (line, message) = rejected(Program::PiHole, "[dns]\nhosts = [“10.0.0.5 nas.lan”]\n");
    assert!(line == 2 && message.contains("U+201C"), "{line}: {message}");
}
