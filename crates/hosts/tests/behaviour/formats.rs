//! JSON and CSV: exports can be imported, and errors are reported with their position.

use std::fmt::Write as _;

use hosts::{Command, Comment, ConflictMode, HostFields, Tag, Tags};
use hosts_formats::{Export, FileFormat, Invalid, ParseErrors, Parsed, Place, WarningKind, parse};
use proptest::prelude::*;

use crate::world::{World, address, aliases, name, row};

const BOTH: [FileFormat; 2] = [FileFormat::Json, FileFormat::Csv];

fn exported(world: &World, format: FileFormat) -> Vec<u8> {
    Export::new(world.hosts.clone(), format).flatten().collect()
}

fn hosts_of(parsed: Parsed) -> Vec<HostFields> {
    parsed.rows.into_iter().map(|row| row.host).collect()
}

fn read(format: FileFormat, text: &str) -> Vec<HostFields> {
    hosts_of(parse(format, text.as_bytes(), Invalid::Reject).expect("a file that can be read"))
}

/// The errors of a file, each with its line and record.
fn faults(format: FileFormat, bytes: &[u8]) -> Vec<(u32, u32, &'static str)> {
    let ParseErrors { shown, total } = parse(format, bytes, Invalid::Reject).expect_err("errors");
    assert_eq!(shown.len(), total.min(100));
    let one = |error: hosts_formats::ParseError| {
        let Place { line, record } = error.place;
        (line, record.unwrap_or(0), error.fault.reason())
    };
    shown.into_iter().map(one).collect()
}

fn full() -> HostFields {
    HostFields {
        aliases: aliases("files.lan media.lan"),
        tags: Tags::new(vec![Tag::parse("home").unwrap(), Tag::parse("-x").unwrap()]).unwrap(),
        comment: Some(Comment::parse("=1+1; the \"big\" one, in the attic").unwrap()),
        enabled: false,
        ..row("10.0.0.7 nas.lan")
    }
}

fn world(rows: Vec<HostFields>) -> World {
    let mut world = World::new();
    let mode = ConflictMode::Strict;
    world.run(&Command::import(rows, mode)).unwrap();
    world
}

#[test]
fn an_export_has_every_field_of_every_host() {
    let world = world(vec![full(), row("fd00::1 b.lan")]);
    let id = |at: usize| world.hosts.hosts().nth(at).unwrap().id;
    let json = format!(
        "[\n{{\"id\":\"{}\",\"ip_address\":\"10.0.0.7\",\"hostname\":\"nas.lan\",\
         \"comment\":\"=1+1; the \\\"big\\\" one, in the attic\",\"tags\":[\"-x\",\"home\"],\
         \"aliases\":[\"files.lan\",\"media.lan\"],\"disabled\":true,\"version\":\"1\",\
         \"created_at\":\"2026-11-20T18:00:00.000Z\",\"updated_at\":\"2026-11-20T18:00:00.000Z\"}},\n\
         {{\"id\":\"{}\",\"ip_address\":\"fd00::1\",\"hostname\":\"b.lan\",\"comment\":null,\
         \"tags\":[],\"aliases\":[],\"disabled\":false,\"version\":\"1\",\
         \"created_at\":\"2026-11-20T18:00:00.000Z\",\"updated_at\":\"2026-11-20T18:00:00.000Z\"}}\n]\n",
        id(0),
        id(1)
    );
    assert_eq!(
        String::from_utf8(exported(&world, FileFormat::Json)).unwrap(),
        json
    );
    let csv = format!(
        "id,ip_address,hostname,comment,tags,aliases,disabled,version,created_at,updated_at\n\
         {},10.0.0.7,nas.lan,\"'=1+1; the \"\"big\"\" one, in the attic\",'-x;home,files.lan;media.lan,\
         true,1,2026-11-20T18:00:00.000Z,2026-11-20T18:00:00.000Z\n\
         {},fd00::1,b.lan,,,,false,1,2026-11-20T18:00:00.000Z,2026-11-20T18:00:00.000Z\n",
        id(0),
        id(1)
    );
    assert_eq!(
        String::from_utf8(exported(&world, FileFormat::Csv)).unwrap(),
        csv
    );
}

#[test]
fn an_empty_export_is_a_valid_file() {
    for (format, text) in [
        (FileFormat::Hosts, ""),
        (FileFormat::Json, "[]\n"),
        (
            FileFormat::Csv,
            "id,ip_address,hostname,comment,tags,aliases,disabled,version,created_at,updated_at\n",
        ),
    ] {
        let pieces: Vec<Vec<u8>> = Export::new(World::new().hosts, format).collect();
        assert_eq!(pieces, [text.as_bytes()], "{format}");
        assert_eq!(
            parse(format, text.as_bytes(), Invalid::Reject),
            Ok(Parsed::default())
        );
    }
}

#[test]
fn an_export_comes_in_pieces_of_64_kib_of_the_same_bytes() {
    let rows = (0..3000).map(|n: u32| {
        let [_, _, c, d] = n.to_be_bytes();
        row(&format!("10.0.{c}.{d} host-{n}.lan # number {n}"))
    });
    let world = world(rows.collect());
    for format in FileFormat::ALL {
        let pieces: Vec<Vec<u8>> = Export::new(world.hosts.clone(), format).collect();
        let (last, others) = pieces.split_last().unwrap();
        assert!(!others.is_empty() && others.iter().all(|piece| piece.len() == 65_536));
        assert!((1..=65_536).contains(&last.len()));
        let whole = pieces.concat();
        let again = hosts_of(parse(format, &whole, Invalid::Reject).unwrap());
        let hosts: Vec<HostFields> = world
            .hosts
            .hosts()
            .map(|host| host.fields.clone())
            .collect();
        assert_eq!(again, hosts, "{format}");
        if format == FileFormat::Hosts {
            let view = hosts::RenderOptions {
                comments: true,
                ..hosts::RenderOptions::default()
            };
            assert!(hosts_formats::render::verify(&whole));
            assert_eq!(whole, hosts_formats::render::render(&world.hosts, &view));
        }
    }
}

#[test]
fn an_export_is_a_snapshot_of_its_start() {
    let mut world = world(vec![row("10.0.0.1 a.lan"), row("10.0.0.2 b.lan")]);
    let before = exported(&world, FileFormat::Json);
    let export = Export::new(world.hosts.clone(), FileFormat::Json);
    world.add("10.0.0.3 c.lan");
    assert_eq!(export.flatten().collect::<Vec<u8>>(), before);
}

#[test]
fn json_of_earlier_clients_is_parsed() {
    // An array as exported by the earlier server, and JSON Lines as imported by older clients.
    let list = r#"[
      {"id": "01ARZ3NDEKTSV4RRFFQ69G5FAV", "ip_address": "10.0.0.7", "hostname": "NAS.lan",
       "tags": null, "aliases": ["files.lan"]}
    ]"#;
    let lines = "\u{feff}{\"ip_address\": \"10.0.0.7\", \"hostname\": \"NAS.lan\", \"aliases\": [\"files.lan\"]}\r\n\r\n";
    for text in [list, lines] {
        assert_eq!(
            read(FileFormat::Json, text),
            [row("10.0.0.7 nas.lan files.lan")]
        );
    }
    for text in ["", " \r\n", "[]", "[ ]\n"] {
        assert_eq!(read(FileFormat::Json, text), []);
    }
}

#[test]
fn csv_of_earlier_clients_and_spreadsheets_is_parsed() {
    let whole = HostFields {
        tags: Tags::new(vec![
            Tag::parse("home").unwrap(),
            Tag::parse("nas").unwrap(),
        ])
        .unwrap(),
        ..row("10.0.0.7 nas.lan files.lan # the big, big one")
    };
    for text in [
        "id,ip_address,hostname,comment,tags,aliases\n01ARZ3NDEKTSV4RRFFQ69G5FAV,10.0.0.7,nas.lan,\"the big, big one\",home;nas,files.lan\n",
        "ip_address,hostname,aliases,comment,tags\r\n10.0.0.7,nas.lan,files.lan,\"the big, big one\",home;nas",
        "\u{feff}Hostname,IP_Address , Comment,TAGS,aliases,disabled\r\n\r\n nas.lan , 10.0.0.7,\"the big, big one\",\" nas, home\",\"files.lan nas.lan\",FALSE\r\n,,,,,\r\n",
        "hostname,ip_address,aliases,tags,comment\rnas.lan,10.0.0.7,\"files.lan\nfiles.lan\",\"home\r\nnas\",\"the big, big one\"\r",
    ] {
        assert_eq!(
            read(FileFormat::Csv, text),
            std::slice::from_ref(&whole),
            "{text}"
        );
    }
    for text in ["", "\r\n\n", "ip_address,hostname\n", ",,\n"] {
        assert_eq!(read(FileFormat::Csv, text), [], "{text}");
    }
}

#[test]
fn no_field_of_a_csv_export_is_a_formula() {
    for comment in ["=1+1", "+1", "-1", "@x", "'=1", "''=1", "'quoted' and not"] {
        let host = HostFields {
            comment: Some(Comment::parse(comment).unwrap()),
            tags: Tags::new(vec![Tag::parse("-a").unwrap(), Tag::parse("-b").unwrap()]).unwrap(),
            ..row("10.0.0.7 nas.lan")
        };
        let text = exported(&world(vec![host.clone()]), FileFormat::Csv);
        let text = String::from_utf8(text).unwrap();
        let record = text.lines().nth(1).unwrap();
        assert!(
            record
                .split(',')
                .all(|field| !field.starts_with(['=', '+', '-', '@'])),
            "{record}"
        );
        assert_eq!(read(FileFormat::Csv, &text), [host], "{comment}");
    }
    // A quote that is not followed by a formula is kept.
    let read = read(
        FileFormat::Csv,
        "ip_address,hostname,comment\n10.0.0.7,nas.lan,'tis\n",
    );
    assert_eq!(read[0].comment.as_ref().unwrap().as_str(), "'tis");
}

#[test]
fn every_invalid_record_is_reported() {
    let json = br#"[
{"ip_address": "10.0.0.1", "hostname": "a.lan"},
{"ip_address": "10.0.0.300", "hostname": "a.lan"},
{"hostname": "a.lan"}, {"ip_address": "10.0.0.1", "hostname": " ", "aliases": ["b.lan"]},
{"ip_address": "10.0.0.1", "hostname": "*.lan"},
{"ip_address": "10.0.0.1", "hostname": "a.lan", "aliases": ["b..lan"]},
{"ip_address": "10.0.0.1", "hostname": "a.lan", "tags": ["a*b"]},
{"ip_address": "10.0.0.1", "hostname": "a.lan", "comment": "a\u0007b"},
{"ip_address": "10.0.0.1", "hostname": "a.lan", "aliases": {"b.lan": 1}},
{"ip_address": "10.0.0.1", "hostname": "a.lan", "hostname": "b.lan"},
{"ip_address": "10.0.0.1", "hostname": "a.lan", "disabled": "maybe"},
7, [[[]]], "x"
]"#;
    assert_eq!(
        faults(FileFormat::Json, json),
        [
            (3, 2, "INVALID_ADDRESS"),
            (4, 3, "MISSING"),
            (4, 4, "MISSING"),
            (5, 5, "INVALID_HOSTNAME"),
            (6, 6, "INVALID_HOSTNAME"),
            (7, 7, "INVALID_TEXT"),
            (8, 8, "INVALID_TEXT"),
            (9, 9, "INVALID_JSON"),
            (10, 10, "INVALID_JSON"),
            (11, 11, "NOT_A_BOOL"),
            (12, 12, "INVALID_JSON"),
            (12, 13, "INVALID_JSON"),
            (12, 14, "INVALID_JSON"),
        ]
    );
    let csv = "ip_address,hostname,aliases,tags,comment,disabled\r\n\
        10.0.0.1,a.lan,,,,\r\n\
        10.0.0.300,a.lan,,,,\r\n\
        \r\n\
        ,a.lan,,,,\r\n\
        10.0.0.1,*.lan,,,,\r\n\
        10.0.0.1,a.lan,b..lan,,,\r\n\
        10.0.0.1,a.lan,,\"a\nb*c\",,\r\n\
        10.0.0.1,a.lan,,,\"a\n\x07b\",\r\n\
        10.0.0.1,a.lan,,,,maybe\r\n\
        10.0.0.1,,b.lan\r\n\
        10.0.0.1,a.lan,,,,,,b\r\n";
    assert_eq!(
        faults(FileFormat::Csv, csv.as_bytes()),
        [
            (3, 3, "INVALID_ADDRESS"),
            (5, 4, "MISSING"),
            (6, 5, "INVALID_HOSTNAME"),
            (7, 6, "INVALID_HOSTNAME"),
            (8, 7, "INVALID_TEXT"),
            (10, 8, "INVALID_TEXT"),
            (12, 9, "NOT_A_BOOL"),
            (13, 10, "MISSING"),
            (14, 11, "FIELDS"),
        ]
    );
    let many = format!("ip_address,hostname\n{}", "x,y\n".repeat(101));
    let errors = parse(FileFormat::Csv, many.as_bytes(), Invalid::Reject).unwrap_err();
    assert_eq!((errors.shown.len(), errors.total), (100, 101));
}

/// A file with this number of invalid lines or records, in each format.
fn invalid_files(errors: usize) -> [(FileFormat, String); 4] {
    let lines = |line: &str| vec![line; errors].join("\n");
    [
        (FileFormat::Hosts, lines("x a.lan")),
        (FileFormat::Csv, format!("ip,name\n{}", lines("x,a.lan"))),
        (FileFormat::Json, lines("{\"ip\": \"x\"}")),
        (
            FileFormat::Json,
            format!("[{}]", vec!["0"; errors].join(",")),
        ),
    ]
}

#[test]
fn the_rest_of_a_file_is_not_checked_after_1000_errors() {
    for (errors, counted) in [(999, 999), (1000, 1000), (1001, 1000), (10_000, 1000)] {
        for (format, text) in invalid_files(errors) {
            let found = parse(format, text.as_bytes(), Invalid::Reject).unwrap_err();
            assert_eq!((found.shown.len(), found.total), (100, counted), "{format}");
            let is_checked = !found
                .to_string()
                .ends_with("; the rest of the file was not checked");
            assert_eq!(is_checked, errors < 1000, "{format}: {found}");

            let skipped = parse(format, text.as_bytes(), Invalid::Skip).unwrap();
            assert_eq!(skipped.invalid.total, errors, "{format}");
        }
    }
}

#[test]
fn invalid_lines_that_are_skipped_are_200_000_at_most() {
    let skip = |errors| {
        invalid_files(errors).map(|(format, text)| {
            let parsed = parse(format, text.as_bytes(), Invalid::Skip);
            parsed.map_or_else(
                |found| (false, found.total),
                |parsed| (true, parsed.invalid.total),
            )
        })
    };
    assert_eq!(skip(200_000), [(true, 200_000); 4]);
    assert_eq!(skip(200_002), [(false, 200_001); 4]);
}

#[test]
fn a_csv_file_without_a_header_is_rejected() {
    for (text, words) in [
        (
            "10.0.0.1,a.lan\n",
            "this one is a host. Put `ip_address,hostname`",
        ),
        ("a.lan;10.0.0.1;;\n", "Put `ip_address;hostname`"),
        (
            "10.0.0.1,a.lan\nip_address,hostname\n",
            "line 2 does, but this one above it is a host",
        ),
        ("hostname,ip_address,hostname\n", "`hostname` is repeated"),
        ("hostname,comment\n", "`ip_address` is missing"),
        ("10.0.0.1 a.lan\n", "is not a column"),
    ] {
        let errors = parse(FileFormat::Csv, text.as_bytes(), Invalid::Reject).unwrap_err();
        assert_eq!(errors.total, 1);
        let error = &errors.shown[0];
        assert_eq!(error.fault.reason(), "INVALID_HEADER");
        assert!(error.fault.to_string().contains(words), "{}", error.fault);
    }
}

#[test]
fn a_truncated_file_is_rejected() {
    let world = world(vec![full(), row("fd00::1 b.lan")]);
    let json = exported(&world, FileFormat::Json);
    // An array without its end is invalid, wherever it is truncated.
    for end in 1..json.len() - 2 {
        assert!(
            parse(FileFormat::Json, &json[..end], Invalid::Reject).is_err(),
            "{end}"
        );
    }
    let csv = exported(&world, FileFormat::Csv);
    let quote = csv.iter().position(|&b| b == b'"').unwrap();
    for end in [quote + 1, quote + 9] {
        let found = faults(FileFormat::Csv, &csv[..end]);
        assert_eq!(found, [(2, 2, "OPEN_QUOTE")], "{end}");
    }
    assert_eq!(
        faults(FileFormat::Csv, b"ip_address,hostname,comment\n10.0.0.1,a"),
        [(2, 2, "FIELDS")]
    );
    // Quotes inside an unquoted field have no meaning.
    let read = read(
        FileFormat::Csv,
        "ip_address,hostname,comment\n10.0.0.1,a.lan,5\" disk",
    );
    assert_eq!(read[0].comment.as_ref().unwrap().as_str(), "5\" disk");
}

#[test]
fn invalid_text_is_reported_with_its_line() {
    for format in BOTH {
        assert_eq!(faults(format, b"x\r\ny\0z"), [(2, 0, "NUL")]);
        assert_eq!(
            faults(format, b"\x7fELF\x02\x01\x01\0\0\x01"),
            [(1, 0, "NUL")]
        );
    }
    assert_eq!(
        faults(FileFormat::Json, b"{}\n\n\xe9"),
        [(1, 1, "MISSING"), (3, 0, "INVALID_JSON")]
    );
    assert_eq!(
        faults(FileFormat::Json, b"{} x\n{}")[1],
        (1, 0, "INVALID_JSON")
    );
    assert_eq!(
        faults(FileFormat::Json, b"[{}\n{}]")[1],
        (2, 0, "INVALID_JSON")
    );
    for text in [
        &b"[]\n[]"[..],
        b"{\"hosts\": []}\n]",
        b"{\"hosts\":\n",
        b"{\"hosts\": [\n",
    ] {
        assert_eq!(faults(FileFormat::Json, text), [(2, 0, "INVALID_JSON")]);
    }
}

#[test]
fn every_dimension_of_a_file_is_limited() {
    // Depth: it must not use up stack or memory.
    let deep = "[".repeat(4 * 1024 * 1024);
    assert_eq!(faults(FileFormat::Json, deep.as_bytes()).len(), 1);
    let closed = format!("[{}1{}]", "[".repeat(1000), "]".repeat(1000));
    assert_eq!(
        faults(FileFormat::Json, closed.as_bytes()),
        [(1, 1, "INVALID_JSON")]
    );

    // Length of a record, and of its quotation in an error.
    let comment = "x".repeat(140_000);
    let json = format!("[{{\"comment\": \"{comment}\"}}]");
    assert_eq!(
        faults(FileFormat::Json, json.as_bytes()),
        [(1, 1, "TOO_LONG")]
    );
    let key = format!("{{\"{}\": 1}}", "k".repeat(100_000));
    let errors = parse(FileFormat::Json, key.as_bytes(), Invalid::Reject).unwrap_err();
    assert!(errors.shown[0].fault.to_string().len() < 300);
    let head = "ip_address,hostname,comment\n";
    let csv = format!("{head}10.0.0.1,a.lan,{comment}\n10.0.0.300,a.lan,\n");
    assert_eq!(
        faults(FileFormat::Csv, csv.as_bytes()),
        [(2, 2, "TOO_LONG"), (3, 3, "INVALID_ADDRESS")]
    );
    let open = format!("{head}10.0.0.1,a.lan,\"{}", "x\n".repeat(1_000_000));
    assert_eq!(
        faults(FileFormat::Csv, open.as_bytes()),
        [(2, 2, "OPEN_QUOTE")]
    );

    // Number of fields and records.
    let keys = |count: usize| {
        let keys: String = (1..count).map(|n| format!("\"{n}\":0,")).collect();
        format!("[{{{keys}\"ip\":null}}]")
    };
    let json = [keys(1024), keys(1025)].map(|json| faults(FileFormat::Json, json.as_bytes()));
    assert_eq!(json, [[(1, 1, "MISSING")], [(1, 1, "INVALID_JSON")]]);
    let large = format!("{{{}\"a\":0}}", "\"\":0,".repeat(6_000_000));
    assert_eq!(
        faults(FileFormat::Json, large.as_bytes()),
        [(1, 1, "TOO_LONG")]
    );
    let wide = format!("{head}{}\n", ",".repeat(100));
    assert_eq!(faults(FileFormat::Csv, wide.as_bytes()), [(2, 2, "FIELDS")]);
    let row = "{\"ip_address\":\"10.0.0.1\",\"hostname\":\"a.lan\"}\n";
    let rows = row.repeat(200_001);
    assert_eq!(
        faults(FileFormat::Json, rows.as_bytes()),
        [(200_001, 200_001, "TOO_MANY_ROWS")]
    );
    let rows = format!(
        "ip_address,hostname\n{}",
        "10.0.0.1,a.lan\n".repeat(200_002)
    );
    assert_eq!(
        faults(FileFormat::Csv, rows.as_bytes()),
        [(200_002, 200_002, "TOO_MANY_ROWS")]
    );
    let large = vec![b' '; 128 * 1024 * 1024 + 1];
    for format in FileFormat::ALL {
        assert_eq!(faults(format, &large), [(1, 0, "FILE_TOO_LARGE")]);
    }
}

#[test]
fn names_that_some_resolvers_ignore_cause_a_warning_in_every_format() {
    for (format, text) in [
        (FileFormat::Hosts, "10.0.0.7 my_nas.lan\n"),
        (
            FileFormat::Json,
            "{\"ip_address\":\"10.0.0.7\",\"hostname\":\"my_nas.lan\"}",
        ),
        (
            FileFormat::Csv,
            "ip_address,hostname\n10.0.0.7,my_nas.lan\n",
        ),
    ] {
        let parsed = parse(format, text.as_bytes(), Invalid::Reject).unwrap();
        let [warning] = parsed.warnings.try_into().unwrap();
        assert_eq!(warning.kind, WarningKind::Underscore(name("my_nas.lan")));
    }
}

#[test]
fn a_local_name_at_a_loopback_address_causes_a_warning() {
    let text = "ip_address,hostname,aliases\n127.0.0.1,localhost,localhost.localdomain\n\
                127.0.1.1,attic,\n::1,localhost,\n127.0.0.1,ads.example.net,\n10.0.0.7,nas,\n";
    let parsed = parse(FileFormat::Csv, text.as_bytes(), Invalid::Reject).unwrap();
    let own = |at: &str| WarningKind::LoopbackName(name(at));
    let kinds: Vec<_> = parsed
        .warnings
        .into_iter()
        .map(|warning| warning.kind)
        .collect();
    let expected = ["localhost", "localhost.localdomain", "attic", "localhost"].map(own);
    assert_eq!(kinds, expected);
}

fn label() -> impl Strategy<Value = String> {
    // Labels that begin like this must be Punycode (RFC 5891, 4.2.3.1).
    let text = "[a-z]([a-z0-9_-]{0,6}[a-z0-9])?";
    text.prop_filter("an A-label", |label| !label.starts_with("xn--"))
}

pub(crate) fn any_host() -> impl Strategy<Value = HostFields> {
    let names = prop::collection::vec((label(), label()), 1..6);
    // Any valid text, after characters with a meaning in one of the formats.
    let text = prop_oneof!["[=+@'-]{0,3}[ -~]{0,20}", "\\PC{0,30}"];
    let tags = prop::collection::vec("[-_./a-zäü0-9]{1,12}", 0..5);
    let ip = prop_oneof![
        any::<[u8; 4]>().prop_map(std::net::IpAddr::from),
        any::<[u8; 16]>().prop_map(std::net::IpAddr::from),
    ];
    (ip, names, text, tags, any::<bool>()).prop_map(|(ip, names, text, tags, enabled)| {
        let names: Vec<String> = names.iter().map(|(a, b)| format!("{a}.{b}")).collect();
        let (hostname, others) = names.split_first().expect("one at least");
        let tags = tags.iter().map(|tag| Tag::parse(tag).expect("a tag"));
        let others = others.join(" ");
        HostFields {
            aliases: aliases(&others),
            tags: Tags::new(tags.collect()).expect("few tags"),
            comment: Comment::parse_optional(&text).unwrap_or(None),
            enabled,
            ..HostFields::new(address(&ip.to_string()), name(hostname))
        }
    })
}

proptest! {
    #![proptest_config(test_support::cases(200))]

    #[test]
    fn an_export_can_be_imported_without_loss(rows in prop::collection::vec(any_host(), 0..12)) {
        let mut world = World::new();
        let mode = ConflictMode::Skip;
        world.run(&Command::import(rows, mode)).expect("a valid import");
        let hosts: Vec<HostFields> = world.hosts.hosts().map(|host| host.fields.clone()).collect();
        for format in BOTH {
            let file = exported(&world, format);
            prop_assert_eq!(&hosts_of(parse(format, &file, Invalid::Reject).expect("a file of ours")), &hosts);

            // Importing it again changes nothing; importing it into an empty projection gives the same hosts.
            let rows = hosts.clone();
            let mut other = World::new();
            other.run(&Command::import(rows, ConflictMode::Strict)).expect("no conflict");
            prop_assert_eq!(other.lines(), world.lines());
        }
        let visible: Vec<&HostFields> = hosts.iter().filter(|host| host.enabled).collect();
        let file = exported(&world, FileFormat::Hosts);
        let read = hosts_of(parse(FileFormat::Hosts, &file, Invalid::Reject).expect("a file of ours"));
        // A host with many names has several lines; their addresses and first names are kept.
        let names = |hosts: &mut dyn Iterator<Item = &HostFields>| -> std::collections::BTreeSet<String> {
            hosts.flat_map(|host| host.names().map(|n| format!("{} {n}", host.data)).collect::<Vec<_>>()).collect()
        };
        prop_assert_eq!(names(&mut read.iter()), names(&mut visible.into_iter()));
    }

    #[test]
    fn random_bytes_are_parsed_or_rejected(bytes in prop::collection::vec(any::<u8>(), 0..300), text in "[\\[\\]{}\",;:\n\r a-z0-9.']{0,200}") {
        for format in FileFormat::ALL {
            for bytes in [bytes.as_slice(), text.as_bytes()] {
                if let Err(errors) = parse(format, bytes, Invalid::Reject) {
                    prop_assert!(errors.total >= 1 && !errors.shown.is_empty());
                    let mut words = String::new();
                    write!(words, "{errors} {}", errors.shown[0].fault).expect("a String grows");
                    prop_assert!(words.len() < 1000);
                }
            }
        }
    }
}

#[test]
fn an_export_that_is_larger_than_other_files_may_be_is_read() {
    let comment = Comment::parse(&"c".repeat(1000)).unwrap();
    let rows = (0..32_000).map(|n| HostFields {
        comment: Some(comment.clone()),
        ..row(&format!("10.0.0.1 n{n}.lan"))
    });
    let mut world = World::new();
    let import = Command::import(rows.collect(), ConflictMode::Strict);
    world.run(&import).unwrap();
    let file = exported(&world, FileFormat::Json);
    assert!(file.len() > hosts::limits::TEXT_BYTES_MAX, "{}", file.len());
    let parsed = parse(FileFormat::Json, &file, Invalid::Reject).unwrap();
    assert_eq!(parsed.rows.len(), 32_000);
}
