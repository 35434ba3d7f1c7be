//! Files of line-based formats that would need much time or memory.

use std::fmt::Write as _;

use hosts::limits::{FILE_LINE_BYTES_MAX, IMPORT_ROWS_MAX};
use hosts_formats::ParseFault;
use importers::Program;
use importers::limits::{ALIAS_NAMES_MAX, INVALID_MAX, LEFT_OUT_MAX, NAMES_MAX};

#[test]
fn aliases_of_many_addresses_are_limited() {
    const ADDRESSES: usize = 5000;
    // Each alias belongs to each of the hosts.
    let mut text = String::new();
    for n in 0..ADDRESSES {
        writeln!(text, "address=/nas.lan/10.0.{}.{}", n / 256, n % 256).unwrap();
    }
    for n in 0..ALIAS_NAMES_MAX / ADDRESSES {
        writeln!(text, "cname=a{n}.lan,nas.lan").unwrap();
    }
    let migrated = importers::read(Program::Dnsmasq, text.as_bytes()).unwrap();
    let names = migrated.hosts.iter().map(|row| row.host.names().count());
    assert_eq!(names.sum::<usize>(), ADDRESSES + ALIAS_NAMES_MAX);
    writeln!(text, "cname=one-too-many.lan,nas.lan").unwrap();
    let (line, fault) = importers::read(Program::Dnsmasq, text.as_bytes()).unwrap_err();
    assert_eq!(line as usize, text.lines().count());
    assert!(fault.to_string().contains("200000 by aliases"), "{fault}");
}

#[test]
fn a_file_that_is_read_several_times_has_a_million_lines_at_most() {
    for (program, host) in [
        (Program::Dnsmasq, "host-record=nas.lan,10.0.0.5\n"),
        (
            Program::OpenWrt,
            "config domain;option name nas.lan;option ip 10.0.0.5\n",
        ),
    ] {
        let mut text = format!("{host}{}", "\n".repeat(NAMES_MAX - 1));
        assert_eq!(crate::read(program, &text).0, ["10.0.0.5 nas.lan"]);
        text.push_str(host);
        let (line, fault) = importers::read(program, text.as_bytes()).unwrap_err();
        assert_eq!(line as usize, NAMES_MAX + 1);
        assert!(fault.to_string().contains("1000000 lines"), "{fault}");
    }
}

#[test]
fn a_file_with_too_many_invalid_records_is_rejected() {
    for (program, head, record) in [
        (Program::Dnsmasq, "", "host-record=nas–1.lan,10.0.0.5\n"),
        (
            Program::Dnsmasq,
            "",
            "1 02:00:00:00:00:01 10.0.0.5 nas–1 *\n",
        ),
        (
            Program::OpenWrt,
            "",
            "config domain\noption name nas–1.lan\noption ip 10.0.0.5\n",
        ),
        (
            Program::Unbound,
            "server:\n",
            "local-data: 'nas–1.lan A 10.0.0.5'\n",
        ),
        (
            Program::MikroTik,
            "/ip dns static\n",
            "add name=nas–1.lan address=10.0.0.5\n",
        ),
        (Program::PiHole, "", "10.0.0.5 nas–1.lan\n"),
        (Program::Zone, "$ORIGIN lan.\n", "nas–1 A 10.0.0.5\n"),
    ] {
        let mut text = format!("{head}{}", record.repeat(INVALID_MAX));
        let migrated = importers::read(program, text.as_bytes()).unwrap();
        assert_eq!(migrated.left_out_total, INVALID_MAX, "{program}");
        let next = text.lines().count() + 1;
        text.push_str(record);
        let (line, fault) = importers::read(program, text.as_bytes()).unwrap_err();
        assert_eq!(line as usize, next, "{program}");
        let message = fault.to_string();
        let cause = "more than 10000 records are invalid, this one too: `nas–1";
        assert!(message.starts_with(cause), "{program}: {message}");
    }
}

#[test]
fn a_file_with_too_many_hosts_is_rejected() {
    let mut text = String::new();
    for n in 0..=IMPORT_ROWS_MAX {
        let [_, a, b, c] = u32::try_from(n).unwrap().to_be_bytes();
        writeln!(text, "host-record=h{n}.lan,10.{a}.{b}.{c}").unwrap();
    }
    let (line, fault) = importers::read(Program::Dnsmasq, text.as_bytes()).unwrap_err();
    assert_eq!(
        (line as usize, fault),
        (IMPORT_ROWS_MAX + 1, ParseFault::TooManyRows)
    );
    let (fitting, _) = text.trim_end().rsplit_once('\n').unwrap();
    let migrated = importers::read(Program::Dnsmasq, fitting.as_bytes()).unwrap();
    assert_eq!(migrated.hosts.len(), IMPORT_ROWS_MAX);
}

#[test]
fn a_long_chain_of_aliases_is_resolved() {
    let mut text = "host-record=a0.lan,10.0.0.5\n".to_owned();
    for n in (1..=20_000).rev() {
        writeln!(text, "cname=a{n}.lan,a{}.lan", n - 1).unwrap();
    }
    let migrated = importers::read(Program::Dnsmasq, text.as_bytes()).unwrap();
    let names: usize = migrated
        .hosts
        .iter()
        .map(|row| row.host.names().count())
        .sum();
    assert_eq!((names, migrated.left_out_total), (20_001, 0));
}

#[test]
fn the_list_of_left_out_records_is_limited() {
    let text = "server=/a/1.1.1.1\n".repeat(LEFT_OUT_MAX + 1);
    let migrated = importers::read(Program::Dnsmasq, text.as_bytes()).unwrap();
    assert_eq!(migrated.left_out.len(), LEFT_OUT_MAX);
    assert_eq!(migrated.left_out_total, LEFT_OUT_MAX + 1);
}

#[test]
fn a_command_may_continue_on_many_lines() {
    // Three backslashes: one that belongs to the command, and one that continues it.
    let text = format!("/ip dns static\n{}", "\\\\\\\n".repeat(500_000));
    assert_eq!(importers::detect(text.as_bytes()), Some(Program::MikroTik));
    let (hosts, left_out) = crate::read(Program::MikroTik, text);
    assert_eq!((hosts.len(), left_out.len()), (0, 1));
}

#[test]
fn long_lines_are_left_out() {
    let names = "a.lan,".repeat(FILE_LINE_BYTES_MAX / 6);
    for (program, text) in [
        (Program::Dnsmasq, format!("host-record={names}10.0.0.5")),
        (
            Program::Unbound,
            format!("local-data: \"a.lan A 10.0.0.5\" # {names}"),
        ),
        (
            Program::MikroTik,
            format!("/ip dns static add name=a.lan address=10.0.0.5 comment={names}"),
        ),
    ] {
        let (hosts, left_out) = crate::read(program, text);
        assert_eq!(hosts, [""; 0]);
        assert!(
            left_out.concat().contains("it is longer than"),
            "{left_out:?}"
        );
    }
}
