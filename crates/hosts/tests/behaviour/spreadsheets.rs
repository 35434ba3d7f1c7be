//! CSV and JSON as people and spreadsheets write them: separators, column names, spellings and titles.

use csv_core::{ReadRecordResult, Reader};
use hosts::{Command, Comment, ConflictMode, HostFields, HostId, Tag, Tags};
use hosts_formats::{Export, FileFormat, Invalid, ParseErrors, Parsed, WarningKind, parse};

use crate::world::{World, aliases, row};

#[track_caller]
fn read(format: FileFormat, text: &str) -> Parsed {
    parse(format, text.as_bytes(), Invalid::Reject)
        .unwrap_or_else(|errors| panic!("{errors:?}: {text}"))
}

#[track_caller]
fn hosts(format: FileFormat, text: &str) -> Vec<HostFields> {
    let rows = read(format, text).rows;
    rows.into_iter().map(|row| row.host).collect()
}

#[track_caller]
fn csv(text: &str) -> Vec<HostFields> {
    hosts(FileFormat::Csv, text)
}

/// The line, reason and message of the only error.
#[track_caller]
fn refused(format: FileFormat, text: &str) -> (u32, &'static str, String) {
    let ParseErrors { shown, total } =
        parse(format, text.as_bytes(), Invalid::Reject).expect_err("an error");
    assert_eq!(total, 1, "{shown:?}");
    let fault = &shown[0].fault;
    (shown[0].place.line, fault.reason(), fault.to_string())
}

#[track_caller]
fn warnings(format: FileFormat, text: &str) -> Vec<(u32, String)> {
    let warnings = read(format, text).warnings.into_iter();
    warnings
        .map(|warning| (warning.place.line, warning.kind.to_string()))
        .collect()
}

fn tags(words: &str) -> Tags {
    let tags = words.split(' ').map(|tag| Tag::parse(tag).unwrap());
    Tags::new(tags.collect()).unwrap()
}

#[test]
fn the_header_decides_on_the_separator() {
    let expected = [row("10.0.0.5 nas.lan # attic, left; right")];
    for text in [
        "ip_address,hostname,comment\n10.0.0.5,nas.lan,\"attic, left; right\"\n",
        "ip_address;hostname;comment\r\n10.0.0.5;nas.lan;\"attic, left; right\"\r\n",
        "ip_address\thostname\tcomment\n10.0.0.5\tnas.lan\tattic, left; right\n",
        "sep=;\r\nip_address;hostname;comment\r\n10.0.0.5;nas.lan;\"attic, left; right\"\r\n",
        "\u{feff}\"sep=;\"\r\nip_address;hostname;comment\r\n10.0.0.5;nas.lan;\"attic, left; right\"\r\n",
        "SEP=|\nip_address|hostname|comment\n10.0.0.5|nas.lan|attic, left; right\n",
        "sep=\t\nip_address\thostname\tcomment\n10.0.0.5\tnas.lan\tattic, left; right\n",
        // Saved again by a program that does not know the line.
        "sep=;,,\nip_address,hostname,comment\n10.0.0.5,nas.lan,\"attic, left; right\"\n",
    ] {
        assert_eq!(csv(text), expected, "{text}");
    }
    assert_eq!(csv("sep=;\n"), []);
}

/// An export with ids, as a German Excel saves it.
fn saved_by_excel(export: &[u8]) -> String {
    let (mut reader, mut input) = (Reader::new(), export);
    let mut saved = String::new();
    loop {
        let (mut fields, mut ends) = ([0; 4096], [0; 10]);
        let (result, read, ..) = reader.read_record(input, &mut fields, &mut ends);
        input = &input[read..];
        if matches!(result, ReadRecordResult::End | ReadRecordResult::InputEmpty) {
            return saved;
        }
        let mut begin = 0;
        let fields = ends.map(|end| {
            let field = std::str::from_utf8(&fields[begin..end]).unwrap();
            begin = end;
            match field {
                "true" => "WAHR".to_owned(),
                "false" => "FALSCH".to_owned(),
                "1" => "1,76E+12".to_owned(),
                _ if field.starts_with("2026-") => "20.11.2026 18:00".to_owned(),
                _ if field.contains([';', '"']) => format!("\"{}\"", field.replace('"', "\"\"")),
                _ => field.to_owned(),
            }
        });
        saved.push_str(&fields.join(";"));
        saved.push_str("\r\n");
    }
}

#[test]
fn an_export_that_a_german_excel_saved_again_gives_the_same_hosts() {
    let comment = |text| Some(Comment::parse(text).unwrap());
    let rows = vec![
        HostFields {
            aliases: aliases("files.lan media.lan"),
            tags: tags("-x home Küche"),
            comment: comment("=1+1; the \"big\" one, in der Küche; -2 – 5 €"),
            enabled: false,
            ..row("10.0.0.7 nas.lan")
        },
        row("192.168.100.100 bücher.lan # Gerät"),
        row("fd00::1 b.lan"),
    ];
    let mut world = World::new();
    let mode = ConflictMode::Strict;
    world.run(&Command::import(rows, mode)).unwrap();
    let expected: Vec<(Option<HostId>, HostFields)> = world
        .hosts
        .hosts()
        .map(|host| (Some(host.id), host.fields.clone()))
        .collect();
    let export: Vec<u8> = Export::new(world.hosts, FileFormat::Csv)
        .flatten()
        .collect();
    let saved = saved_by_excel(&export);
    assert!(saved.contains(";\"files.lan;media.lan\";WAHR;1,76E+12;20.11.2026 18:00;"));
    let windows_1252 = saved.chars().map(|c| match c {
        '–' => 0x96,
        '€' => 0x80,
        _ => u8::try_from(c).unwrap(),
    });
    for file in [
        export,
        format!("\u{feff}{saved}").into_bytes(),
        windows_1252.collect(),
    ] {
        let parsed = parse(FileFormat::Csv, &file, Invalid::Reject).unwrap();
        let found: Vec<_> = parsed
            .rows
            .into_iter()
            .map(|row| (row.id, row.host))
            .collect();
        assert_eq!(found, expected, "{}", String::from_utf8_lossy(&file));
    }
}

#[test]
fn common_column_names_are_accepted() {
    let expected = HostFields {
        aliases: aliases("files.lan"),
        tags: tags("home"),
        enabled: false,
        mac: "00:11:22:33:44:55".parse().ok(),
        ..row("10.0.0.5 nas.lan # attic")
    };
    for header in [
        "IP Address,Hostname,Alias(es),Tags,Comment,Disabled,MAC Address",
        "ip-address,HOST NAME,alias,labels,Description,disabled,mac",
        "\"IP\",\"Name\",\"Aliases\",\"Tag\",\"Notes\",\"Disabled\",\"MAC\"",
        "IP-Adresse,Rechnername,Alias,Tags,Kommentar,Deaktiviert,MAC-Adresse",
        "Adresse IP,Nom d'hôte,Alias,Tags,Commentaire,Désactivé,Adresse MAC",
        "Dirección IP,Nombre,Alias,Tags,Comentario,Desactivado,Dirección MAC",
    ] {
        let text = format!("{header}\n10.0.0.5,nas.lan,files.lan,home,attic,x,00:11:22:33:44:55\n");
        assert_eq!(csv(&text), std::slice::from_ref(&expected), "{header}");
        assert_eq!(warnings(FileFormat::Csv, &text).len(), 0, "{header}");
    }
}

#[test]
fn other_columns_cause_one_warning() {
    let text = "Name;Hostname;IP;Rack;;Owner;;\nBig NAS;nas.lan;10.0.0.5;2;;Tom;;\nTV;tv.lan;10.0.0.6;;x;;;\n\
                a;a.lan;10.0.0.7;;x;;;\n";
    let expected = [
        row("10.0.0.5 nas.lan"),
        row("10.0.0.6 tv.lan"),
        row("10.0.0.7 a.lan"),
    ];
    assert_eq!(csv(text), expected);
    assert_eq!(
        warnings(FileFormat::Csv, text),
        [
            (
                1,
                "these fields are not imported: `Name`, `Rack`, `Owner`".to_owned()
            ),
            (3, WarningKind::UnnamedColumn.to_string()),
        ]
    );
    let json = "[{\"Name\":\"Big NAS\",\"hostname\":\"nas.lan\",\"ip\":\"10.0.0.5\"},\n\
                {\"hostname\":\"tv.lan\",\"ip\":\"10.0.0.6\",\"rack\":[[{}]]},\n\
                {\"hostname\":\"a.lan\",\"ip\":\"10.0.0.7\",\"owner\":null}]";
    assert_eq!(hosts(FileFormat::Json, json), expected);
    assert_eq!(
        warnings(FileFormat::Json, json),
        [(
            1,
            "these fields are not imported: `Name`, `owner`, `rack`".to_owned()
        )]
    );
}

#[test]
fn tables_may_have_titles_empty_rows_and_short_rows() {
    let expected = [row("10.0.0.5 nas.lan # attic"), row("10.0.0.6 tv.lan")];
    let title = (1, WarningKind::TitleLines.to_string());
    for (text, warned) in [
        (
            "My network 10.0.0.0/24;;\r\n;;\r\nIP;Name;Comment\r\n10.0.0.5;nas.lan;attic\r\n;;\r\n\r\n10.0.0.6;tv.lan\r\n;;\r\n",
            vec![title],
        ),
        (
            "IP;Name;Comment\n10.0.0.5;nas.lan;attic;;;\n10.0.0.6;tv.lan;\n",
            vec![],
        ),
        (
            "\"IP\naddress\",\"Host\nname\",Comment\n10.0.0.5,nas.lan,attic\n10.0.0.6,tv.lan\n",
            vec![],
        ),
    ] {
        assert_eq!(csv(text), expected, "{text}");
        assert_eq!(warnings(FileFormat::Csv, text), warned, "{text}");
    }
    let (line, reason, message) = refused(
        FileFormat::Csv,
        "My network\nRouter;10.0.0.1\nIP;Name\n10.0.0.5;nas.lan\n",
    );
    assert_eq!((line, reason), (2, "INVALID_HEADER"));
    assert!(message.contains("line 3 does"), "{message}");
    let notes = "note\n".repeat(20);
    assert_eq!(refused(FileFormat::Csv, &format!("{notes}IP,Name\n")).0, 1);
    assert_eq!(
        csv(&format!("{}IP,Name\n10.0.0.6,tv.lan\n", &notes[5..])).len(),
        1
    );
}

#[test]
fn a_record_with_other_fields_than_the_header_is_explained() {
    for (text, line, words) in [
        (
            "ip,name,comment\n10.0.0.5,nas.lan,attic, left\n",
            2,
            "4 fields, and the header has 3",
        ),
        (
            "ip,name,comment\n10.0.0.5,nas.lan,„attic, left“\n",
            2,
            "straight quotes (\")",
        ),
        ("ip,name,comment\n10.0.0.5,nas.l", 2, "add a line end"),
        ("ip,name\n192168100100,a.lan\n", 2, "a spreadsheet"),
        ("ip,name\n\"1,92168E+11\",a.lan\n", 2, "a spreadsheet"),
        (
            "ip,name,alias\n10.0.0.5,a.lan,b..lan\n",
            2,
            "`aliases`: `b..lan` is not",
        ),
        (
            "ip,name,disabled\n10.0.0.5,a.lan,maybe\n",
            2,
            "`disabled` is `maybe`",
        ),
    ] {
        let (found, _, message) = refused(FileFormat::Csv, text);
        assert_eq!(found, line, "{text}");
        assert!(message.contains(words), "{message}");
    }
}

#[test]
fn an_address_that_became_a_number_is_explained() {
    for (address, is_number) in [
        ("192168178100,00", true),
        ("192.168.178.100,00", true),
        ("192168178100.00", true),
        ("192,168,178,100", true),
        ("192,168,178,100.00", true),
        ("192\u{202f}168\u{202f}178\u{202f}100,00", true),
        ("192’168’178’100", true),
        ("192.168.178.300", false),
        ("10,0,0,5", false),
        ("192.168.178", false),
    ] {
        let text = format!("ip;name\n{address};a.lan\n");
        let (_, reason, message) = refused(FileFormat::Csv, &text);
        assert_eq!(reason, "INVALID_ADDRESS");
        let found = message.contains("a spreadsheet");
        assert_eq!(found, is_number, "{message}");
    }
}

#[test]
fn ids_of_exported_hosts_are_read() {
    let id: HostId = "01JD8Q3Z5V7N0W6T4R2M9K1XAE".parse().unwrap();
    for (text, expected) in [
        ("01JD8Q3Z5V7N0W6T4R2M9K1XAE", Some(id)),
        ("01jd8q3z5v7n0w6t4r2m9k1xae", Some(id)),
        ("", None),
        // A record number of another program.
        ("17", None),
    ] {
        let file = format!("id,ip_address,hostname\n{text},10.0.0.5,nas.lan\n");
        assert_eq!(read(FileFormat::Csv, &file).rows[0].id, expected);
        let file = format!("{{\"id\":\"{text}\",\"ip_address\":\"10.0.0.5\",\"hostname\":\"a\"}}");
        assert_eq!(read(FileFormat::Json, &file).rows[0].id, expected);
    }
    for id in ["null", "17"] {
        let file = format!("{{\"id\":{id},\"ip_address\":\"10.0.0.5\",\"hostname\":\"a\"}}");
        assert_eq!(read(FileFormat::Json, &file).rows[0].id, None);
    }
}

#[test]
fn ids_of_other_programs_are_ignored_with_one_warning() {
    let not_imported = |line: u32, field: &str| {
        let text = format!("these fields are not imported: `{field}`");
        vec![(line, text)]
    };
    for id in [
        "507f1f77bcf86cd799439011",
        "6ba7b810-9dad-11d1-80b4-00c04fd430c8",
    ] {
        let file = format!("ID,ip,name\n1,10.0.0.4,z\n{id},10.0.0.5,a\n{id},10.0.0.6,b\n");
        let ids = read(FileFormat::Csv, &file).rows.into_iter();
        assert!(ids.map(|row| row.id).eq([None; 3]), "{id}");
        assert_eq!(warnings(FileFormat::Csv, &file), not_imported(3, "id"));
        let record = format!("{{\"id\":\"{id}\",\"ip\":\"10.0.0.5\",\"name\":\"a\"}}\n");
        let file = record.repeat(2);
        assert_eq!(hosts(FileFormat::Json, &file).len(), 2);
        assert_eq!(warnings(FileFormat::Json, &file), not_imported(1, "id"));
    }
    // MongoDB exports its own id as an object, beside that of the record.
    let id: HostId = "01JD8Q3Z5V7N0W6T4R2M9K1XAE".parse().unwrap();
    for (ids, expected, field) in [
        (
            format!("\"_id\":{{\"$oid\":\"5\"}},\"id\":\"{id}\""),
            Some(id),
            "_id",
        ),
        ("\"id\":{\"$oid\":\"5\"}".to_owned(), None, "id"),
    ] {
        let file = format!("{{{ids},\"ip\":\"10.0.0.5\",\"name\":\"a\"}}");
        assert_eq!(read(FileFormat::Json, &file).rows[0].id, expected);
        assert_eq!(warnings(FileFormat::Json, &file), not_imported(1, field));
    }
}

#[test]
fn booleans_are_accepted_as_people_write_them() {
    for (words, disabled) in [
        (
            "true TRUE WAHR Vrai VERDADERO yes Y ja oui si sí x X 1 on",
            true,
        ),
        ("false FALSE FALSCH Faux FALSO no N nein non 0 off", false),
    ] {
        for word in words.split(' ') {
            let csv_file = format!("ip,name,disabled\n10.0.0.5,a.lan,{word}\n");
            assert_eq!(csv(&csv_file)[0].enabled, !disabled, "{word}");
            let csv_file = format!("ip,name,enabled\n10.0.0.5,a.lan,{word}\n");
            assert_eq!(csv(&csv_file)[0].enabled, disabled, "{word}");
            let json = format!("{{\"ip\":\"::5\",\"name\":\"a.lan\",\"disabled\":\"{word}\"}}");
            assert_eq!(hosts(FileFormat::Json, &json)[0].enabled, !disabled);
        }
    }
    for (value, enabled) in [("true", false), ("1", false), ("0", true), ("null", true)] {
        let json = format!("{{\"ip\":\"::5\",\"name\":\"a.lan\",\"disabled\":{value}}}");
        assert_eq!(hosts(FileFormat::Json, &json)[0].enabled, enabled);
    }
    // An empty field means "enabled", except where the others are marked.
    let enabled = |marks: [&str; 2]| {
        let [a, b] = marks;
        let hosts = csv(&format!("ip,name,enabled\n::1,a.lan,{a}\n::2,b.lan,{b}\n"));
        [hosts[0].enabled, hosts[1].enabled]
    };
    assert_eq!(enabled(["", ""]), [true, true]);
    assert_eq!(enabled(["", "no"]), [true, false]);
    assert_eq!(enabled(["", "x"]), [false, true]);
    assert_eq!(enabled(["yes", ""]), [true, false]);
}

#[test]
fn a_comment_becomes_one_line() {
    let expected = [row("10.0.0.5 nas.lan # attic second shelf")];
    for line_break in [
        "\n",
        "\r\n",
        "\t",
        "\u{b}",
        "\u{85}",
        "\u{2028}",
        " \r\n\r\n ",
    ] {
        let text = format!("ip,name,comment\n10.0.0.5,nas.lan,\"attic{line_break}second shelf\"\n");
        assert_eq!(csv(&text), expected, "{line_break:?}");
        let comment = serde_json::to_string(&format!("attic{line_break}second shelf")).unwrap();
        let json = format!("{{\"ip\":\"10.0.0.5\",\"name\":\"nas.lan\",\"comment\":{comment}}}");
        assert_eq!(hosts(FileFormat::Json, &json), expected, "{line_break:?}");
    }
}

#[test]
fn a_quoted_text_without_an_end_does_not_swallow_the_next_hosts() {
    for rest in [
        "10.0.0.6,tv.lan,\"Printer\"\n10.0.0.7,cam.lan,\"Cam\"\n",
        "10.0.0.6,tv.lan,\" Printer\"\n10.0.0.7,cam.lan,\n",
        "10.0.0.6,tv.lan,\n\"10.0.0.7\",\"cam.lan\",\"\"\n",
        "10.0.0.6,tv.lan,5\"\n10.0.0.7,cam.lan,\n",
        "10.0.0.6,tv.lan,\n10.0.0.7,cam.lan,\n",
    ] {
        for end in ["\n", "\r\n", "\r"] {
            let text = format!("ip,name,comment\n10.0.0.5,frame.lan,\"TV 55\"\"\n{rest}");
            let text = text.replace('\n', end);
            let (line, reason, _) = refused(FileFormat::Csv, &text);
            assert_eq!((line, reason), (2, "OPEN_QUOTE"), "{text}");
        }
    }
    // Lines of a comment may contain quotes, separators and addresses.
    let comment = "TV 55\"\"\nold: 10.0.0.6, tv.lan, x\n10.0.0.7, cam.lan\n\"\"big\"\"";
    let text = format!("ip,name,comment,tags\n10.0.0.5,frame.lan,\"{comment}\" ,home\n");
    let expected = HostFields {
        tags: tags("home"),
        ..row("10.0.0.5 frame.lan # TV 55\" old: 10.0.0.6, tv.lan, x 10.0.0.7, cam.lan \"big\"")
    };
    assert_eq!(csv(&text), [expected]);
}

#[test]
fn lists_are_the_same_in_csv_and_json() {
    for (csv_list, json_list, words, warned) in [
        ("home lab", "\"home lab\"", "home lab", 0),
        ("home lab;", "[\"home lab\"]", "home lab", 1),
        ("home;lab", "[\"home\",\"lab\"]", "home lab", 0),
        (
            "Living Room;lab",
            "[\"Living Room\",\"lab\"]",
            "Living Room lab",
            1,
        ),
        (
            "Living Room;lab",
            "\"Living Room;lab\"",
            "Living Room lab",
            1,
        ),
    ] {
        let csv_file = format!("ip,name,tags\n10.0.0.5,nas.lan,{csv_list}\n");
        let json = format!("\n{{\"ip\":\"10.0.0.5\",\"name\":\"nas.lan\",\"tags\":{json_list}}}");
        for (format, text) in [(FileFormat::Csv, &csv_file), (FileFormat::Json, &json)] {
            assert_eq!(hosts(format, text)[0].tags, tags(words), "{text}");
            assert_eq!(warnings(format, text).len(), warned, "{text}");
        }
    }
    let expected = [row("10.0.0.5 nas.lan a.lan b.lan")];
    for list in [
        "\"a.lan b.lan\"",
        "[\"a.lan\",\"b.lan\"]",
        "\"a.lan, b.lan\"",
    ] {
        let json = format!("{{\"ip\":\"10.0.0.5\",\"name\":\"nas.lan\",\"aliases\":{list}}}");
        assert_eq!(hosts(FileFormat::Json, &json), expected);
    }
}

/// `host list -f csv` separates lists by blanks, and has another order of columns.
#[test]
fn the_csv_of_host_list_is_accepted() {
    let text = include_str!("../../../reports/src/golden/hosts.csv");
    let parsed = read(FileFormat::Csv, text);
    assert_eq!(parsed.warnings_total, 0);
    let expected = HostFields {
        tags: tags("home"),
        ..row("10.0.0.7 nas.lan files.lan media.lan # in the \"attic\", left")
    };
    assert_eq!(parsed.rows[0].host, expected);
    assert_eq!(
        parsed.rows[0].id,
        Some("01ARYZ6S41TSV4RRFFQ69G5FAV".parse().unwrap())
    );
    assert!(!parsed.rows[1].host.enabled);
}

#[test]
fn invalid_records_can_be_skipped() {
    for (format, text) in [
        (
            FileFormat::Csv,
            "ip,name\n10.0.0.5,nas.lan\n10.0.0.6,tv–1.lan\n10.0.0.7,a.lan,b\n10.0.0.8,b.lan\n",
        ),
        (
            FileFormat::Json,
            "{\"ip\":\"10.0.0.5\",\"name\":\"nas.lan\"}\n{\"ip\":\"10.0.0.6\",\"name\":\"tv–1.lan\"}\n7\n\
             {\"ip\":\"10.0.0.8\",\"name\":\"b.lan\"}\n",
        ),
    ] {
        let parsed = parse(format, text.as_bytes(), Invalid::Skip).unwrap();
        assert_eq!(
            (parsed.rows.len(), parsed.invalid.total),
            (2, 2),
            "{format}"
        );
        let message = parsed.invalid.shown[0].fault.to_string();
        assert!(
            message.contains("U+2013") && message.contains("`tv-1.lan`"),
            "{message}"
        );
    }
}

#[test]
fn json_may_have_the_list_inside_of_an_object() {
    let host = "{\"IP Address\":\"10.0.0.5\",\"Host Name\":\"nas.lan\"}";
    for text in [
        format!("{{\"hosts\":[{host}]}}"),
        format!("{{\"version\":1,\"count\":[1],\n\"data\": [ {host} ]}}\n"),
        format!("[{host}]"),
    ] {
        assert_eq!(
            hosts(FileFormat::Json, &text),
            [row("10.0.0.5 nas.lan")],
            "{text}"
        );
    }
    assert_eq!(hosts(FileFormat::Json, "{\"hosts\":[]}"), []);
    let two = format!("{{\"a\":[{host}],\"b\":[{host}]}}");
    assert_eq!(refused(FileFormat::Json, &two).1, "MISSING");
    let (line, _, message) = refused(
        FileFormat::Json,
        "{\"hosts\":[\n{\"ip\":\"10.0.0.300\",\"name\":\"a\"}]}",
    );
    assert_eq!(line, 2, "{message}");
}

#[test]
fn text_that_is_only_similar_to_json_is_rejected_with_its_cause() {
    let host = "{\"ip\":\"10.0.0.5\",\"name\":\"nas.lan\"}";
    for (text, words) in [
        (format!("[{host},\n]"), "trailing comma"),
        ("[{\"ip\":\"10.0.0.5\",\n}]".to_owned(), "trailing comma"),
        ("{\"ip\":\"10.0.0.5\",\n}".to_owned(), "trailing comma"),
        (format!("[{host},\n// TV\n{host}]"), "no comments"),
        (format!("[\n# TV\n{host}]"), "no comments"),
        ("[\n{'ip': '10.0.0.5'}]".to_owned(), "straight quotes"),
        ("[\n{“ip”: “10.0.0.5”}]".to_owned(), "straight quotes"),
    ] {
        let (line, reason, message) = refused(FileFormat::Json, &text);
        assert_eq!((line, reason), (2, "INVALID_JSON"), "{text}");
        assert!(message.contains(words), "{text}: {message}");
    }
}

#[test]
fn a_file_with_commas_that_was_opened_with_semicolons_is_restored() {
    let original = "ip_address,hostname,comment,tags,aliases\r\n\
                    10.0.0.5,nas.lan,attic,home;lab,a.lan;b.lan\r\n\
                    10.0.0.6,tv.lan,\"big, \"\"red\"\"\",home;lab,\r\n\
                    10.0.0.7,pi.lan,,,\r\n";
    let saved = "ip_address,hostname,comment,tags,aliases;;\r\n\
                 10.0.0.5,nas.lan,attic,home;lab,a.lan;b.lan\r\n\
                 \"10.0.0.6,tv.lan,\"\"big, \"\"\"\"red\"\"\"\"\"\",home\";lab,;\r\n\
                 10.0.0.7,pi.lan,,,;;\r\n";
    assert_eq!(csv(original).len(), 3);
    assert_eq!(csv(saved), csv(original));
    // Without lists, there is only one column.
    let [original, saved] = [original, saved].map(|text| text.replace("home;lab", "home"));
    let original = original.replace("a.lan;b.lan", "a.lan");
    let saved = saved
        .replace("a.lan;b.lan", "a.lan")
        .replace("home\";lab,;", "home,\"")
        .replace(";;", "");
    assert_eq!(csv(&saved), csv(&original));
    // Saved with commas, the header has quotes, too.
    let original = "hostname,ip_address,comment\nnas,10.0.0.5,\"a, b\"\ntv,10.0.0.6,\n";
    let saved =
        "\"hostname,ip_address,comment\"\n\"nas,10.0.0.5,\"\"a, b\"\"\"\n\"tv,10.0.0.6,\"\n";
    assert_eq!(csv(original).len(), 2);
    assert_eq!(csv(saved), csv(original));
}
