//! Device lists from spreadsheets, and what a node reads in the file that is sent for them.

use hosts::memory::ImportRoom;
use hosts::{ConflictMode, Host, HostId, Revision, Timestamp};
use hosts_formats::{FileFormat, Invalid, parse};
use importers::{Content, ContentError, Notes, Options, SheetField, SheetOptions};

fn read(text: &str, sheet: &SheetOptions) -> Result<Content, ContentError> {
    Content::read_with(
        "-",
        text.into(),
        Options::default(),
        sheet,
        ImportRoom::UNLIMITED,
    )
}

fn read_plain(text: &str) -> Result<Content, ContentError> {
    read(text, &SheetOptions::default())
}

fn in_lan() -> SheetOptions {
    SheetOptions {
        domain: Some(SheetOptions::parse_domain(".lan").unwrap()),
        ..SheetOptions::default()
    }
}

/// The hosts as `NAME ADDRESS [MAC]`.
fn sent(content: &Content) -> Vec<String> {
    let parsed = parse(content.format, &content.bytes, Invalid::Reject).unwrap();
    let hosts = parsed.rows.iter().map(|row| {
        let mac = row
            .host
            .mac
            .map(|mac| format!(" {mac}"))
            .unwrap_or_default();
        format!("{} {}{mac}", row.host.hostname, row.host.data)
    });
    hosts.collect()
}

fn lines(notes: &Notes) -> Vec<u32> {
    notes.shown.iter().map(|note| note.place.line).collect()
}

fn invalid(result: Result<Content, ContentError>) -> Notes {
    match result {
        Err(ContentError::Invalid { lines, .. }) => lines,
        _ => Notes::default(),
    }
}

#[test]
fn columns_are_found_by_their_values() {
    for (text, columns) in [
        ("Server,Static IP\nnas,10.0.0.1\nDen PC,10.0.0.2\n", [1, 2]),
        ("Device IP\titem\n10.0.0.1\tnas\n10.0.0.2\tDen PC\n", [2, 1]),
        (
            "Ours;;\n;;\nWhat;Via;At\nnas;10.0.0.9;10.0.0.1\nDen PC;10.0.0.9;10.0.0.2\n",
            [1, 3],
        ),
        (
            "Name,Address,LAN\nnas,1 Main St,10.0.0.1\nDen PC,,10.0.0.2\n",
            [1, 3],
        ),
        (
            "Room,Thing,IP\nattic,nas,10.0.0.1\nden,Den PC,10.0.0.2\n",
            [2, 3],
        ),
        ("10.0.0.1,nas,yes\n10.0.0.2,Den PC,no\n", [2, 1]),
    ] {
        let content = read_plain(text).expect(text);
        assert_eq!(
            sent(&content),
            ["nas 10.0.0.1", "den-pc 10.0.0.2"],
            "{text}"
        );
        let taken = content
            .summary
            .sheet
            .columns
            .iter()
            .map(|column| column.number);
        assert_eq!(Vec::from_iter(taken), columns, "{text}");
    }
}

#[test]
fn doubt_is_an_error_that_an_option_settles() {
    let text = "Old,New,LAN,VPN\na,b,10.0.0.1,10.8.0.1\n";
    let doubt = |sheet: &SheetOptions| match read(text, sheet) {
        Err(ContentError::Column { field, .. }) => Some(field),
        _ => None,
    };
    let mut sheet = SheetOptions::default();
    assert_eq!(doubt(&sheet), Some(SheetField::Ip));
    sheet.ip_column = Some("vpn".into());
    for wrong in [None, Some("Newer"), Some("0"), Some("4")] {
        sheet.name_column = wrong.map(str::to_owned);
        assert_eq!(doubt(&sheet), Some(SheetField::Name), "{wrong:?}");
    }
    sheet.name_column = Some("2".into());
    assert_eq!(sent(&read(text, &sheet).unwrap()), ["b 10.8.0.1"]);
}

#[test]
fn a_full_name_is_preferred_unless_the_user_chooses_the_column() {
    let text = "Hostname,FQDN,IP\nA,a.corp,10.0.0.1\nb,,10.0.0.2\n";
    assert_eq!(
        sent(&read_plain(text).unwrap()),
        ["a.corp 10.0.0.1", "b 10.0.0.2"]
    );
    let sheet = SheetOptions {
        name_column: Some("Hostname".into()),
        ..in_lan()
    };
    assert_eq!(
        sent(&read(text, &sheet).unwrap()),
        ["a.lan 10.0.0.1", "b.lan 10.0.0.2"]
    );
}

/// Reads `text` for an exact import into a cluster with the hosts of `hosts_file`.
fn read_beside(text: &str, hosts_file: &str) -> Result<Content, ContentError> {
    let parsed = parse(FileFormat::Hosts, hosts_file.as_bytes(), Invalid::Reject).unwrap();
    let existing = (1..).zip(parsed.rows).map(|(id, row)| Host {
        id: HostId::from_u128(id),
        fields: row.host,
        version: Revision::new(1),
        created: Timestamp::default(),
        updated: Timestamp::default(),
    });
    let content = read_plain(text).unwrap();
    assert!(content.needs_hosts(ConflictMode::Exact));
    content.beside(&Vec::from_iter(existing), ConflictMode::Exact)
}

#[test]
fn the_column_whose_names_exist_is_imported() {
    let short = ["a 10.0.0.1", "b 10.0.0.2"];
    let full = ["a.corp 10.0.0.1", "b.corp 10.0.0.2"];
    for text in [
        "Hostname,FQDN,IP\nA,a.corp,10.0.0.1\nb,b.corp,10.0.0.2\n",
        "FQDN,Hostname,IP\na.corp,A,10.0.0.1\nb.corp,b,10.0.0.2\n",
    ] {
        for (existing, expected) in [
            ("10.0.0.9 other", full),
            ("10.0.0.9 a", short),
            ("10.0.0.1 a a.corp", short),
            ("10.0.0.1 a.corp a b", full),
            ("10.0.0.1 a\n10.0.0.1 a.corp", full),
            ("10.0.0.1 a\n10.0.0.2 b\n10.0.0.1 a.corp", short),
        ] {
            let content = read_beside(text, existing).unwrap();
            assert_eq!(sent(&content), expected, "{text}{existing}");
            assert_eq!(content.summary.format, "csv");
        }
    }
}

#[test]
fn unknown_is_a_name_only_if_that_host_exists() {
    let text = "Name,IP\nUnknown,10.0.0.1\nnone,10.0.0.2\nnas,10.0.0.3\n";
    let beside = |existing| sent(&read_beside(text, existing).unwrap());
    assert_eq!(beside("10.0.0.3 nas"), ["nas 10.0.0.3"]);
    assert_eq!(
        beside("10.0.0.9 unknown"),
        ["unknown 10.0.0.1", "nas 10.0.0.3"]
    );
}

#[test]
fn an_invalid_short_name_does_not_switch_to_the_full_names() {
    let text = "Hostname,FQDN,IP\na,a.corp,10.0.0.1\nb!,b.corp,10.0.0.2\n";
    assert_eq!(lines(&invalid(read_beside(text, "10.0.0.1 a"))), [3]);
}

#[test]
fn skipping_is_offered_where_it_helps() {
    let skip = Options {
        invalid: Invalid::Skip,
        ..Options::default()
    };
    for (rows, helps) in [
        ("Den PC,error", true),
        ("pool,10.0.0.100-200", true),
        ("VM Host,10.0.0.2\nVM Host,10.0.0.3", true),
        ("tv,\0,10.0.0.2", false),
    ] {
        let text = format!("Name,IP\nDen PC,10.0.0.1\n{rows}\n");
        let error = Content::read("a.csv", text.clone().into(), Options::default()).unwrap_err();
        assert_eq!(error.can_be_skipped(), helps, "{rows}");
        let skipped = Content::read("a.csv", text.into(), skip);
        assert_eq!(
            skipped.is_ok_and(|content| content.summary.hosts == 1),
            helps,
            "{rows}"
        );
    }
}

#[test]
fn the_domain_completes_only_short_names_and_is_never_ignored() {
    let text = "Name,IP,Domain\na,10.0.0.1,corp\nb.x,10.0.0.2,\nAl's PC,10.0.0.3,WORKGROUP\n";
    let content = read(text, &in_lan()).unwrap();
    assert_eq!(
        sent(&content),
        ["a.corp 10.0.0.1", "b.x 10.0.0.2", "als-pc.lan 10.0.0.3"]
    );
    let note = content.warnings.shown.last().unwrap();
    assert_eq!(note.message, "`Al's PC` becomes `als-pc.lan`");
    assert_eq!(read_plain(text).unwrap().summary.sheet.short_names, 1);
    for other in [
        "10.0.0.1 nas\n",
        r#"[{"ip":"10.0.0.1","name":"a"}]"#,
        "host-record=a,10.0.0.1",
    ] {
        assert!(
            matches!(read(other, &in_lan()), Err(ContentError::NotCsv(_))),
            "{other}"
        );
    }
}

#[test]
fn names_that_would_collide_are_not_converted() {
    for (other, rejected) in [
        ("den-pc.lan,", &[2][..]),
        ("Den PC,", &[2, 3]),
        ("tv,den-pc.lan", &[2]),
    ] {
        let text = format!("IP,Name,Alias\n10.0.0.1,Den PC,\n10.0.0.2,{other}\n");
        let errors = invalid(read(&text, &in_lan()));
        assert_eq!(lines(&errors), rejected, "{other}");
        assert!(errors.shown[0].message.contains("line 3"));
    }
    let one_device = read_plain("IP,Name\n10.0.0.1,Den PC\nfd00::1,Den PC\n");
    assert_eq!(one_device.unwrap().summary.hosts, 2);
}

#[test]
fn rows_without_an_address_are_listed_and_stop_an_exact_import() {
    let text = "Name,IP,Notes\r\ntv,DHCP,\"two\r\nlines\"\r\nnas,10.0.0.1,\r\nold,,\r\n";
    let content = read_plain(text).unwrap();
    assert_eq!(sent(&content), ["nas 10.0.0.1"]);
    assert_eq!(lines(&content.summary.omitted), [2, 5]);
    assert_eq!(
        lines(&invalid(content.for_mode(ConflictMode::Exact))),
        [2, 5]
    );

    for mistake in [
        "pc,10.0.0.300",
        "pc,error",
        "pc,DHCP failed",
        "10.0.0.3,pc",
        "pc;10.0.0.3",
        "a.lan b.lan,10.0.0.3",
    ] {
        let errors = invalid(read_plain(&format!("{text}{mistake}\r\n")));
        assert_eq!(lines(&errors), [6], "{mistake}");
    }
}

#[test]
fn errors_in_a_file_without_titles_have_its_own_line_numbers() {
    assert_eq!(
        lines(&invalid(read_plain("10.0.0.1,a\n10.0.0.300,b\n"))),
        [2]
    );
}

#[test]
fn other_spellings_of_a_mac_address_are_read() {
    for mac in [
        "0:0:5e:0:53:1",
        "00 00 5E 00 53 01",
        "00005e-005301",
        "0000-5e00-5301",
    ] {
        for titles in ["Name,IP,MAC", "Server,IP,NIC"] {
            let content = read_plain(&format!("{titles}\na,10.0.0.1,{mac}\n")).unwrap();
            assert_eq!(sent(&content), ["a 10.0.0.1 00:00:5e:00:53:01"], "{mac}");
        }
    }
}

#[test]
fn a_file_that_needs_no_correction_is_sent_as_it_is() {
    for text in [
        "\u{feff}Name;IP;Config\r\n\"R1\";10.0.0.1;r1.cfg\r\n",
        "Name,IP,Access point\na,10.0.0.1,00:00:5e:00:53:01\n",
        "Name,IP,MAC\na,10.0.0.1,1132001109\n",
    ] {
        assert_eq!(
            read_plain(text).unwrap().bytes,
            text.trim_start_matches('\u{feff}').as_bytes()
        );
    }
}

#[test]
fn a_second_name_column_names_the_devices_without_a_host_name() {
    let text = "IP,Hostname,Name\n10.0.0.1,,gate\n10.0.0.2,nas,Storage\n10.0.0.3,-,Den PC\n10.0.0.4,,nas\n";
    assert_eq!(
        sent(&read_plain(text).unwrap()),
        ["gate 10.0.0.1", "nas 10.0.0.2", "den-pc 10.0.0.3"]
    );
    let sheet = SheetOptions {
        name_column: Some("Hostname".into()),
        ..in_lan()
    };
    assert_eq!(sent(&read(text, &sheet).unwrap()), ["nas.lan 10.0.0.2"]);
}

#[test]
fn rows_without_a_name_are_left_out_and_many_share_a_warning() {
    let free = "10.0.0.9,\n".repeat(200);
    let text = format!("IP,Name\n10.0.0.1,Unknown\n10.0.0.2,<none>\n{free}10.0.0.3,nas\n");
    let content = read(&text, &in_lan()).unwrap();
    assert_eq!(sent(&content), ["nas.lan 10.0.0.3"]);
    assert_eq!(lines(&content.warnings), [2, 3, 4, 5]);
    assert!(content.warnings.shown[3].message.contains("199 more rows"));
}

#[test]
fn one_markdown_table_is_read_with_its_line_numbers() {
    let text = "# LAN\n\n| Device IP | Name | Notes |\n|:--|---|---|\n| `10.0.0.1` | **nas** | a, b \\| c |\n";
    assert_eq!(sent(&read(text, &in_lan()).unwrap()), ["nas.lan 10.0.0.1"]);
    let mistyped = format!("{text}| 10.0.0.999 | tv | |\n");
    assert_eq!(lines(&invalid(read_plain(&mistyped))), [6]);
    for more in [text, "`10.0.0.2` | tv |\n"] {
        let error = read_plain(&format!("{text}{more}")).unwrap_err();
        assert!(error.to_string().contains("Markdown table"), "{error}");
    }
}

#[test]
fn the_only_table_of_a_page_is_read_with_a_warning_about_its_other_text() {
    let page = "# LAN\n\nAll devices, by IP:\n\n| IP | Name |\n|---|---|\n| 10.0.0.1 | nas |\n\nThe gateway is 10.0.0.254.\n";
    let marked = format!("\u{feff}{page}");
    let utf16 = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for file in [page.into(), utf16] {
        let content = Content::read("lan.md", file, Options::default()).unwrap();
        assert_eq!(sent(&content), ["nas 10.0.0.1"]);
        assert_eq!(lines(&content.warnings), [3]);
    }
    assert!(read_plain(&format!("{page}10.0.0.2 tv\n")).is_err());
}

#[test]
fn a_table_in_a_cell_is_a_comment() {
    let cell = "\"Ports:\n| IP | Name |\n|---|---|\n| 10.0.0.9 | ipmi |\n\"";
    for titles in ["hostname,ip_address,comment", "Server,Static IP,Notes"] {
        let content = read_plain(&format!("{titles}\nnas,10.0.0.1,{cell}\n")).unwrap();
        assert_eq!(sent(&content), ["nas 10.0.0.1"]);
    }
}

#[test]
fn the_free_addresses_of_a_plan_do_not_hide_its_names() {
    let mut plan = "10.0.0.1,router,\n10.0.0.2,nas,in the attic\n".to_owned();
    plan.extend((3..=254).map(|last| format!("10.0.0.{last},,\n")));
    let content = read_plain(&plan).unwrap();
    assert_eq!(sent(&content), ["router 10.0.0.1", "nas 10.0.0.2"]);
}
