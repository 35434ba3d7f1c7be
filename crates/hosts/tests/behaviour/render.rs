//! The bytes of the hosts file: golden files and the limits of its readers.

use std::fmt::Write as _;

use hosts::{
    Command, ConflictMode, HostFields, HostId, HostPatch, Projection, RenderOptions, Revision,
};
use hosts_formats::render::{header, render, verify};

use crate::world::{World, address, aliases, name};

const PLAIN: RenderOptions = RenderOptions {
    comments: false,
    cluster: None,
};
const COMMENTS: RenderOptions = RenderOptions {
    comments: true,
    cluster: None,
};

fn body(bytes: &[u8]) -> &str {
    let text = std::str::from_utf8(bytes).expect("UTF-8");
    text.split_once('\n').expect("a header").1
}

/// The properties that resolvers rely on, for any content.
fn assert_keeps_the_contract(bytes: &[u8]) {
    assert!(verify(bytes));
    assert!(bytes.ends_with(b"\n"));
    for line in body(bytes).lines() {
        assert!(line.len() <= 500, "{} bytes: {line}", line.len());
        let names = line.split(" #").next().expect("names");
        assert!(names.split(' ').count() <= 10, "{line}");
    }
}

fn office() -> World {
    let mut world = World::new();
    let lines = [
        "fd00::7 nas.lan",
        "10.0.0.10 printer.lan # second floor, ask Zoë",
        "10.0.0.2 gw.lan router.lan",
        "!10.0.0.3 off.lan",
        "10.0.0.2 ap.lan",
        "0.0.0.0 ads.example # blocked",
        "::1 loopback",
        "10.0.0.20 many.lan a1.lan a2.lan a3.lan a4.lan a5.lan a6.lan a7.lan a8.lan a9.lan # once",
    ];
    world
        .import(&lines, ConflictMode::Strict)
        .expect("new hosts");
    world
}

#[test]
fn every_number_of_an_address_is_written_as_it_is_displayed() {
    let mut world = World::new();
    let lines = (0..=255).map(|n| format!("{n}.1.{}.{n} h{n}.lan", 255 - n));
    let lines: Vec<String> = lines.collect();
    let texts: Vec<&str> = lines.iter().map(String::as_str).collect();
    world
        .import(&texts, ConflictMode::Strict)
        .expect("new hosts");
    let bytes = render(&world.hosts, &PLAIN);
    assert_eq!(body(&bytes).lines().collect::<Vec<_>>(), texts);
}

#[test]
fn a_small_office_renders_as_in_the_golden_file() {
    let bytes = render(&office().hosts, &PLAIN);
    assert_eq!(
        std::str::from_utf8(&bytes).unwrap(),
        include_str!("../golden/office.hosts")
    );
    assert_keeps_the_contract(&bytes);
}

#[test]
fn the_cluster_is_named_in_the_header_and_read_back() {
    let hosts = office().hosts;
    for bits in [0, 7, u128::MAX] {
        let view = RenderOptions {
            comments: false,
            cluster: Some(bits),
        };
        let bytes = render(&hosts, &view);
        assert_keeps_the_contract(&bytes);
        assert_eq!(body(&bytes), body(&render(&hosts, &PLAIN)));
        let read = header(&bytes).expect("a header");
        assert_eq!(
            (read.revision, read.cluster),
            (hosts.revision(), view.cluster)
        );
        let first = bytes.split(|b| *b == b'\n').next().expect("a line");
        let text = std::str::from_utf8(first).expect("UTF-8");
        assert!(
            text.ends_with(&format!(" cluster {}", HostId::from_u128(bits))),
            "{text}"
        );

        // A header has exactly one text.
        let lower = String::from_utf8(bytes).expect("UTF-8").replace('Z', "z");
        assert_eq!(header(lower.as_bytes()).is_some(), bits != u128::MAX);
    }
    assert_eq!(
        header(&render(&hosts, &PLAIN)).expect("a header").cluster,
        None
    );
}

#[test]
fn a_small_office_with_comments_renders_as_in_the_golden_file() {
    let bytes = render(&office().hosts, &COMMENTS);
    assert_eq!(
        std::str::from_utf8(&bytes).unwrap(),
        include_str!("../golden/office-comments.hosts")
    );
    assert_keeps_the_contract(&bytes);
}

#[test]
fn an_empty_projection_renders_as_in_the_golden_file() {
    let bytes = render(&Projection::new(), &PLAIN);
    assert_eq!(
        std::str::from_utf8(&bytes).unwrap(),
        include_str!("../golden/empty.hosts")
    );
    assert_keeps_the_contract(&bytes);
}

#[test]
fn an_invisible_edit_does_not_change_the_bytes() {
    let mut world = office();
    let before = render(&world.hosts, &PLAIN);
    let id = world.hosts.hosts().next().unwrap().id;
    let patch = HostPatch {
        comment: Some(None),
        ..HostPatch::default()
    };
    world.update(id, patch).unwrap();
    assert_eq!(render(&world.hosts, &PLAIN), before);
    assert_eq!(world.hosts.revision(), Revision::new(2));
    assert_eq!(header(&before).unwrap().revision, Revision::new(1));
    let commented = render(&world.hosts, &COMMENTS);
    assert_eq!(header(&commented).unwrap().revision, Revision::new(2));
}

/// A host with `n` aliases of the form `aNN.lan`.
fn with_aliases(n: usize) -> HostFields {
    let mut text = String::new();
    for i in 0..n {
        write!(text, " a{i:02}.lan").expect("writing to a String does not fail");
    }
    HostFields {
        aliases: aliases(&text),
        ..HostFields::new(address("10.0.0.7"), name("nas.lan"))
    }
}

fn rendered(host: HostFields, view: RenderOptions) -> Vec<String> {
    let mut world = World::new();
    world.run(&Command::AddHost(host)).expect("a new host");
    let bytes = render(&world.hosts, &view);
    assert_keeps_the_contract(&bytes);
    body(&bytes).lines().map(str::to_owned).collect()
}

#[test]
fn a_line_has_nine_names_at_most() {
    for (aliases, lines) in [(0, 1), (7, 1), (8, 1), (9, 2), (17, 2), (18, 3), (64, 8)] {
        assert_eq!(rendered(with_aliases(aliases), PLAIN).len(), lines);
    }
    let lines = rendered(with_aliases(9), PLAIN);
    assert!(lines[0].starts_with("10.0.0.7 nas.lan a00.lan"));
    assert_eq!(lines[1], "10.0.0.7 a08.lan");
}

#[test]
fn a_line_has_500_bytes_at_most() {
    // "10.0.0.7 " and a name of 240 leave 250 bytes and a blank for the alias.
    let long = |n: usize| format!("{}{}", "a23456789.".repeat(23), "b".repeat(n - 230));
    for (alias, lines) in [(249, 1), (250, 1), (251, 2)] {
        let host = HostFields {
            aliases: aliases(&long(alias)),
            ..HostFields::new(address("10.0.0.7"), name(&long(240)))
        };
        let rendered = rendered(host, PLAIN);
        assert_eq!(rendered.len(), lines);
        if alias == 250 {
            assert_eq!(rendered[0].len(), 500);
        }
    }
    let longest = "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff";
    let host = HostFields {
        aliases: aliases(&format!("c{}", &long(252)[..251])),
        ..HostFields::new(address(longest), name(&long(253)))
    };
    assert_eq!(rendered(host, PLAIN).len(), 2);
}

#[test]
fn a_long_comment_is_truncated_at_a_character() {
    let commented = |text: &str| {
        let host = HostFields {
            comment: hosts::Comment::parse_optional(text).expect("a comment"),
            ..HostFields::new(address("10.0.0.7"), name("nas.lan"))
        };
        rendered(host, COMMENTS)
    };
    // "10.0.0.7 nas.lan # " takes 19 bytes.
    for (n, bytes) in [(480, 499), (481, 500), (482, 500), (1024, 500)] {
        assert_eq!(commented(&"x".repeat(n))[0].len(), bytes);
    }
    for (n, bytes) in [(240, 499), (241, 499), (512, 499)] {
        assert_eq!(commented(&"ü".repeat(n))[0].len(), bytes);
    }
    assert_eq!(
        commented("0.0.0.0 evil.lan"),
        ["10.0.0.7 nas.lan # 0.0.0.0 evil.lan"]
    );
    let full = HostFields {
        comment: hosts::Comment::parse_optional("x").unwrap(),
        ..with_aliases(64)
    };
    let lines = rendered(full, COMMENTS);
    assert_eq!(lines.iter().filter(|line| line.contains('#')).count(), 1);
    assert!(lines[0].ends_with(" # x"));
}

#[test]
fn a_damaged_file_does_not_verify() {
    let bytes = render(&office().hosts, &PLAIN);
    assert!(verify(&bytes));
    for place in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[place] ^= 1;
        // The hash does not cover the revision, so a changed digit there is not detected.
        let still_a_header = header(&damaged).is_some_and(|h| h.revision != Revision::new(1));
        assert!(!verify(&damaged) || still_a_header, "byte {place}");
        assert!(!verify(&bytes[..place]), "cut at {place}");
    }
    for text in [
        "",
        "\n",
        "127.0.0.1 localhost\n",
        "# router-hosts revision 1 sha256 00\n",
    ] {
        assert_eq!(header(text.as_bytes()), None);
    }
    let upper = String::from_utf8(bytes)
        .unwrap()
        .replace("# router", "# Router");
    assert_eq!(header(upper.as_bytes()), None);
}
