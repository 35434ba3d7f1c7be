//! Parsing hosts files.

use std::fmt::Write as _;

use hosts::{Command, ConflictMode, HostnameFault, RenderOptions};
use hosts_formats::hosts_file::parse;
use hosts_formats::render::{render, verify};
use hosts_formats::{FileFormat, Invalid, ParseErrors, ParseFault, Parsed, WarningKind};

use crate::world::{World, address, aliases, name, row};

fn faults(bytes: &[u8]) -> Vec<(u32, ParseFault)> {
    let ParseErrors { shown, .. } = parse(bytes).expect_err("errors");
    shown.into_iter().map(|e| (e.place.line, e.fault)).collect()
}

fn fault(bytes: &[u8]) -> ParseFault {
    let mut faults = faults(bytes);
    assert_eq!(faults.len(), 1);
    faults.remove(0).1
}

#[test]
fn common_variants_of_hosts_files_are_parsed() {
    let text = "\u{feff}# a comment\r\n\
        127.0.0.1\tblocked.lan   blocked.home.lan\t\r\n\
        \r\n  \t \r\n\
        \x20\t10.0.0.7\tNAS.lan. nas.lan files.lan Files.lan #  The big one \r\n\
        #10.0.0.8 off.lan\r\n\
        10.0.0.9 a.lan#tight\r\n\
        10.0.0.9 b.lan #\r\n\
        ::1 blocked.lan";
    let Parsed { rows, warnings, .. } = parse(text.as_bytes()).unwrap();
    let lines: Vec<u32> = rows.iter().map(|row| row.place.line).collect();
    assert_eq!(lines, [2, 5, 7, 8, 9]);
    let nas = &rows[1].host;
    assert_eq!(nas.hostname, name("nas.lan"));
    assert_eq!(nas.aliases, aliases("files.lan"));
    assert_eq!(nas.comment.as_ref().unwrap().as_str(), "The big one");
    assert!(nas.enabled && nas.tags.is_empty());
    assert_eq!(rows[2].host.comment.as_ref().unwrap().as_str(), "tight");
    assert_eq!(rows[3].host.comment, None);
    assert_eq!(warnings, []);
}

#[test]
fn an_empty_file_has_no_hosts() {
    for text in ["", "\n", "\u{feff}", "# only\n# comments", "\r\n\r\n"] {
        assert_eq!(parse(text.as_bytes()).unwrap(), Parsed::default());
    }
}

#[test]
fn every_invalid_line_is_reported() {
    let text = "10.0.0.1\nnas.lan 10.0.0.2\n10.0.0.3 ok.lan\n10.0.0.4 *.lan\nfe80::1%eth0 a.lan\n10.0.0.5 # b.lan";
    let faults = faults(text.as_bytes());
    let lines: Vec<u32> = faults.iter().map(|(line, _)| *line).collect();
    assert_eq!(lines, [2, 4, 5]);
    assert!(matches!(faults[0].1, ParseFault::Address(_)));
    let ParseFault::Hostname(refused) = &faults[1].1 else {
        panic!("a wildcard was taken");
    };
    assert_eq!(
        (refused.input.as_str(), refused.why),
        ("*.lan", HostnameFault::Wildcard)
    );
    assert!(matches!(faults[2].1, ParseFault::Address(_)));
    let all = parse(text.as_bytes()).unwrap_err();
    assert_eq!(all.to_string(), "3 lines cannot be read, the first is 2");
}

#[test]
fn valid_lines_can_be_parsed_without_the_invalid_ones() {
    let text = "0.0.0.0 ads.example.com\n0.0.0.0 -sso.example.com\n0.0.0.0 203.0.113.23\n\
        10.0.0.5 10.0.0.6\n010.0.0.5 nas.lan\n0.0.0.0 v10.example.net:443\nfe80::1%eth0 tv.lan\n\
        10.0.0.5 b\u{fc}cher.lan a..b\n0.0.0.0 tracker.example.net\n";
    let parsed = hosts_formats::parse(FileFormat::Hosts, text.as_bytes(), Invalid::Skip).unwrap();
    let names: Vec<_> = parsed.rows.iter().map(|row| &row.host.hostname).collect();
    assert_eq!(
        names,
        [&name("ads.example.com"), &name("tracker.example.net")]
    );
    let ParseErrors { shown, total } = &parsed.invalid;
    let lines: Vec<u32> = shown.iter().map(|error| error.place.line).collect();
    assert_eq!((lines, *total), ((2..=8).collect::<Vec<u32>>(), 7));
    assert_eq!(parse(text.as_bytes()).unwrap_err(), parsed.invalid);

    let many = ["10.0.0.5 nas.lan\n", &"10.0.0.5 -\n".repeat(101)].concat();
    let parsed = hosts_formats::parse(FileFormat::Hosts, many.as_bytes(), Invalid::Skip).unwrap();
    assert_eq!(
        (parsed.invalid.shown.len(), parsed.invalid.total),
        (100, 101)
    );
    // An error of the whole file.
    let binary = hosts_formats::parse(FileFormat::Hosts, b"10.0.0.5 nas.lan\n\0x", Invalid::Skip);
    assert_eq!(binary.unwrap_err().shown[0].fault, ParseFault::Nul);
}

#[test]
fn lines_without_a_name_are_skipped_with_a_warning() {
    let text = "10.0.0.5 nas.lan\n10.0.0.14\n10.0.0.15   # free\nfd00::1 \t\r\n127.0.0.1";
    let parsed = parse(text.as_bytes()).unwrap();
    assert_eq!(parsed.rows.len(), 1);
    let warnings = parsed.warnings.into_iter();
    let warnings: Vec<_> = warnings.map(|w| (w.place.line, w.kind)).collect();
    let no_name = |line, at| (line, WarningKind::NoName(address(at)));
    assert_eq!(
        warnings,
        [
            no_name(2, "10.0.0.14"),
            no_name(3, "10.0.0.15"),
            no_name(4, "fd00::1"),
            no_name(5, "127.0.0.1"),
        ]
    );
}

#[test]
fn invalid_text_is_rejected() {
    assert_eq!(fault(b"10.0.0.1 a.lan # \0x"), ParseFault::Nul);
    assert!(matches!(
        fault(b"10.0.0.1\x0ba.lan"),
        ParseFault::Address(_)
    ));
}

#[test]
fn an_invalid_comment_is_dropped_with_a_warning() {
    let text = format!(
        "10.0.0.1 a.lan # x\x07y\n10.0.0.1 b.lan # {}",
        "x".repeat(1025)
    );
    let parsed = parse(text.as_bytes()).unwrap();
    assert!(parsed.rows.iter().all(|row| row.host.comment.is_none()));
    let dropped = |w: &hosts_formats::Warning| matches!(w.kind, WarningKind::CommentDropped(_));
    assert!(parsed.warnings.iter().all(dropped));
    assert_eq!(parsed.warnings_total, 2);
}

#[test]
fn a_tab_in_a_comment_becomes_a_space() {
    let parsed = parse(b"10.0.0.1 a.lan #\track\t3").unwrap();
    let comment = parsed.rows[0].host.comment.as_ref();
    assert_eq!(comment.unwrap().as_str(), "rack 3");
    assert_eq!(parsed.warnings, []);
}

#[test]
fn a_line_has_64_kib_at_most() {
    let padded = |bytes: usize| {
        let mut line = b"10.0.0.1 a.lan #".to_vec();
        line.resize(bytes, b' ');
        line
    };
    for bytes in [65_535, 65_536] {
        let mut line = padded(bytes);
        assert!(parse(&line).is_ok());
        line.extend_from_slice(b"\r\n");
        assert!(parse(&line).is_ok());
    }
    assert_eq!(fault(&padded(65_537)), ParseFault::LineTooLong);
}

#[test]
fn a_file_has_128_mib_at_most() {
    let mut blank = vec![b' '; 128 * 1024 * 1024 + 1];
    blank.iter_mut().step_by(60_000).for_each(|b| *b = b'\n');
    for bytes in [blank.len() - 2, blank.len() - 1] {
        assert_eq!(parse(&blank[..bytes]).unwrap(), Parsed::default());
    }
    assert_eq!(fault(&blank), ParseFault::FileTooLarge);
}

#[test]
fn a_host_has_64_aliases_at_most() {
    let line = |n: usize| {
        let mut line = "10.0.0.1 a.lan a.lan".to_owned();
        for i in 0..n {
            write!(line, " b{i}.lan b{i}.lan").unwrap();
        }
        line
    };
    for n in [63, 64] {
        let parsed = parse(line(n).as_bytes()).unwrap();
        assert_eq!(parsed.rows[0].host.aliases.len(), n);
    }
    let rows = parse(line(65).as_bytes()).unwrap().rows;
    let hosts: Vec<_> = rows
        .iter()
        .map(|row| (&row.host.hostname, row.host.aliases.len()))
        .collect();
    assert_eq!(hosts, [(&name("a.lan"), 64), (&name("b64.lan"), 0)]);
}

#[test]
fn a_hundred_errors_and_warnings_are_listed_and_all_are_counted() {
    for n in [99, 100, 101] {
        let errors = parse("10.0.0.1 -\n".repeat(n).as_bytes()).unwrap_err();
        assert_eq!((errors.shown.len(), errors.total), (n.min(100), n));
        let parsed = parse("10.0.0.1 a_b\n".repeat(n).as_bytes()).unwrap();
        assert_eq!(
            (parsed.warnings.len(), parsed.warnings_total),
            (n.min(100), n)
        );
    }
}

#[test]
fn a_file_has_200_000_hosts_at_most() {
    let mut text = String::new();
    for n in 0..200_001 {
        writeln!(text, "fd00::{:04x}:{:04x} a", n >> 16, n & 0xffff).unwrap();
    }
    let size = |hosts: usize| &text.as_bytes()[..hosts * (text.len() / 200_001)];
    for hosts in [199_999, 200_000] {
        assert_eq!(parse(size(hosts)).unwrap().rows.len(), hosts);
    }
    assert_eq!(faults(size(200_001)), [(200_001, ParseFault::TooManyRows)]);
}

/// A block list like published ones: comments at the start, one address, many names, some of them repeated, some with
/// `_`.
fn block_list(names: u32) -> String {
    let mut text = "# Title: a list of names\r\n# Expires: 1 days\r\n# ====\r\n".to_owned();
    for i in 0..names {
        let sub = ["ads", "track_er", "005", "r3---sn", "a-b.c", "xn--dn-nmc"];
        let sub = sub.iter().cycle().nth(i as usize % 6).unwrap();
        writeln!(
            text,
            "0.0.0.0 {sub}.{}.example{}.com\r",
            i - i % 7 / 6,
            i % 97
        )
        .unwrap();
    }
    text
}

#[test]
fn a_block_list_can_be_imported_and_rendered() {
    let text = block_list(5000);
    let parsed = parse(text.as_bytes()).unwrap();
    assert_eq!(parsed.rows.len(), 5000);
    assert_eq!(parsed.rows[0].place.line, 4);
    assert!(parsed.warnings_total > 800);

    let mut world = World::new();
    let rows: Vec<_> = parsed.rows.into_iter().map(|row| row.host).collect();
    let mut distinct: Vec<_> = rows.iter().map(|row| row.hostname.clone()).collect();
    distinct.sort();
    distinct.dedup();
    let command = Command::import(rows, ConflictMode::Strict);
    world.run(&command).unwrap();
    assert_eq!(world.hosts.len(), distinct.len());

    let bytes = render(&world.hosts, &RenderOptions::default());
    assert!(verify(&bytes));
    let again: Vec<_> = parse(&bytes).unwrap().rows;
    let names: Vec<_> = again.into_iter().map(|row| row.host.hostname).collect();
    assert_eq!(names, distinct, "one address: sorted by name");
}

#[test]
fn a_rendering_with_comments_is_parsed_without_loss() {
    let mut world = World::new();
    let lines = [
        "10.0.0.2 gw.lan router.lan # the gate",
        "10.0.0.10 a.lan b.lan c.lan d.lan e.lan f.lan g.lan h.lan i.lan",
        "fd00::1 gw.lan # das Tor",
    ];
    world.import(&lines, ConflictMode::Strict).unwrap();
    let bytes = render(
        &world.hosts,
        &RenderOptions {
            comments: true,
            cluster: None,
        },
    );
    let rows: Vec<_> = parse(&bytes)
        .unwrap()
        .rows
        .into_iter()
        .map(|r| r.host)
        .collect();
    assert_eq!(rows, lines.map(row));
}
