//! Zone files.

use importers::Program;

use crate::{read, rejected};

#[test]
fn the_zone_of_relative_names_is_found() {
    for text in [
        "$ORIGIN lan.\nnas A 10.0.0.5\n",
        "$ORIGIN .\n$TTL 3600\nlan IN SOA ns.lan. admin.lan. ( 1 2 3 4 5 )\n$ORIGIN lan.\nnas A 10.0.0.5\n",
        "lan. IN SOA ns admin 1 2 3 4 5\nnas IN A 10.0.0.5\n",
        "@ IN SOA nas.lan. admin.lan. 1 2 3 4 5\nnas IN A 10.0.0.5\n",
        "@ SOA lan. root.lan. 1 2 3 4 5\nnas 1D IN A 10.0.0.5\n",
        "@ IN SOA localhost. root.localhost. 1 2 3 4 5\n NS nas.lan.\nnas in a 10.0.0.5\n",
        "nas.lan. IN A 10.0.0.5\n",
        "nas.lan.   [AGE:3650000]\t1200\tA\t10.0.0.5\n",
    ] {
        assert_eq!(
            importers::detect(text.as_bytes()),
            Some(Program::Zone),
            "{text}"
        );
        assert_eq!(read(Program::Zone, text).0, ["10.0.0.5 nas.lan"], "{text}");
    }
    for text in [
        "$TTL 1h\nnas A 10.0.0.5\n",
        "@ SOA ns.host.example. a.host.example. 1 2 3 4 5\nnas A 10.0.0.5\n",
    ] {
        let (line, message) = rejected(Program::Zone, text);
        assert_eq!(line, 2);
        assert!(message.contains("$ORIGIN"), "{message}");
    }
}

#[test]
fn a_reverse_name_is_the_first_name_of_its_address() {
    let text = "$ORIGIN lan.\nwww A 10.0.0.5\nnas A 10.0.0.5\n5.0.0.10.in-addr.arpa. PTR nas\n";
    let (hosts, left_out) = read(Program::Zone, text);
    assert_eq!(hosts, ["10.0.0.5 nas.lan", "10.0.0.5 www.lan"]);
    assert!(left_out.is_empty(), "{left_out:?}");
}

#[test]
fn records_may_span_lines_and_omit_their_owner() {
    let text = "$ORIGIN lan.\nnas (\n  IN ; class\n  A\n  10.0.0.5 )\n\tAAAA fd00::5\n\n  ; comment (\n  300 IN A 10.0.0.6\n\
                odd\\; A 10.0.0.7\n";
    let (hosts, left_out) = read(Program::Zone, text);
    assert_eq!(
        hosts,
        ["10.0.0.5 nas.lan", "fd00::5 nas.lan", "10.0.0.6 nas.lan"]
    );
    assert_eq!(left_out.len(), 1, "{left_out:?}");
    let (line, message) = rejected(
        Program::Zone,
        "$ORIGIN lan.\nnas A (10.0.0.5\ntv A 10.0.0.6\n",
    );
    assert_eq!(line, 2);
    assert!(message.contains("never closed"), "{message}");
}

#[test]
fn a_guess_that_the_file_contradicts_is_not_used() {
    let soa = |server: &str| format!("@ SOA {server}. admin.{server}. 1 2 3 4 5\n");
    for head in [
        soa("pi.home.example") + "gate.home.example. A 10.0.0.1\n",
        soa("pi.home.example") + "PI.home.example. A 10.0.0.2\n",
        soa("pi.home.example") + "www CNAME nas.home.example.\n",
        soa("ns2.lan"),
        "@ NS ns.provider.example.\nns A 10.0.0.2\ngate.lan. A 10.0.0.1\n".to_owned(),
    ] {
        let (_, message) = rejected(Program::Zone, format!("{head}nas A 10.0.0.5\n"));
        assert!(message.contains("$ORIGIN"), "{head}{message}");
    }
    let text =
        soa("home.example") + "tv.home.example. A 10.0.0.6\nnas A 10.0.0.5\n@ MX 1 mx.example.\n";
    let (hosts, _) = read(Program::Zone, text);
    assert_eq!(
        hosts,
        ["10.0.0.6 tv.home.example", "10.0.0.5 nas.home.example"]
    );
}

#[test]
fn the_origin_of_a_reverse_zone_is_not_guessed_from_its_name_servers() {
    for head in [
        "@ SOA ns.lan. root.lan. 1 2 3 4 5\n",
        "@ SOA lan. root.lan. 1 2 3 4 5\n",
        "@ NS ns.lan.\nns A 10.0.0.1\n",
    ] {
        let (_, message) = rejected(Program::Zone, format!("{head}5 PTR nas.lan.\n"));
        assert!(
            message.contains("`$ORIGIN 1.168.192.in-addr.arpa.`"),
            "{message}"
        );
    }
    let text = "0.0.10.in-addr.arpa. SOA ns.lan. root.lan. 1 2 3 4 5\n5 PTR nas.lan.\n";
    let (_, left_out) = read(Program::Zone, text);
    assert!(
        left_out[0].starts_with("2: 10.0.0.5 nas.lan"),
        "{left_out:?}"
    );
    let (_, message) = rejected(Program::Zone, "$TTL 1h\n_ipp._tcp PTR nas.lan.\n");
    assert!(message.contains("`$ORIGIN home.lan.`"), "{message}");
}
