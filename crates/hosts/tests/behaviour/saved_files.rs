//! Files as editors, spreadsheets and shells save them: encodings, line ends, blanks and damage.

use hosts_formats::{FileFormat, Invalid, ParseErrors, Parsed, WarningKind, parse};

use crate::world::row;

const HOSTS: &str = "# my network\n10.0.0.5 nas.lan files.lan # Küche, 厨房\n\n10.0.0.6 tv.lan\n";
const CSV: &str = "ip_address,hostname,aliases,comment\n10.0.0.5,nas.lan,files.lan,\"Küche, 厨房\"\n\n\
                   10.0.0.6,tv.lan,,\n";
const JSON: &str = "[\n{\"ip_address\": \"10.0.0.5\", \"hostname\": \"nas.lan\", \"aliases\": [\"files.lan\"],\n\
                    \"comment\": \"Küche, 厨房\"},\n\n{\"ip_address\": \"10.0.0.6\", \"hostname\": \"tv.lan\"}\n]\n";

/// The same two hosts in every format.
const FILES: [(FileFormat, &str); 3] = [
    (FileFormat::Hosts, HOSTS),
    (FileFormat::Csv, CSV),
    (FileFormat::Json, JSON),
];

/// The file in UTF-16, without a byte order mark.
fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[track_caller]
fn read(format: FileFormat, bytes: &[u8]) -> Parsed {
    parse(format, bytes, Invalid::Reject).unwrap_or_else(|errors| {
        panic!("{format}: {errors:?} in {}", String::from_utf8_lossy(bytes))
    })
}

/// The line, reason and message of the only error.
#[track_caller]
fn refused(format: FileFormat, bytes: &[u8]) -> (u32, &'static str, String) {
    let ParseErrors { shown, total } = parse(format, bytes, Invalid::Reject).expect_err("an error");
    assert_eq!(total, 1, "{shown:?}");
    let fault = &shown[0].fault;
    (shown[0].place.line, fault.reason(), fault.to_string())
}

/// The warnings of a file, each with its line.
#[track_caller]
fn warnings(format: FileFormat, bytes: &[u8]) -> Vec<(u32, WarningKind)> {
    let warnings = read(format, bytes).warnings.into_iter();
    warnings
        .map(|warning| (warning.place.line, warning.kind))
        .collect()
}

#[test]
fn all_line_ends_give_the_same_hosts_and_line_numbers() {
    for (format, text) in FILES {
        let expected = read(format, text.as_bytes());
        assert_eq!(expected.rows.len(), 2);
        for end in ["\r\n", "\r", "\r\r\n"] {
            let text = text.replace('\n', end);
            assert_eq!(read(format, text.as_bytes()), expected, "{format} {end:?}");
        }
    }
}

#[test]
fn line_ends_can_differ_within_a_file() {
    let text = "10.0.0.5 nas.lan # storage\r10.0.0.6 tv.lan\n10.0.0.7 pi.lan\r\r\n10.0.0.8 a.lan\r\n::1 b.lan";
    let rows = read(FileFormat::Hosts, text.as_bytes()).rows;
    let lines: Vec<_> = rows.iter().map(|row| row.place.line).collect();
    assert_eq!(lines, [1, 2, 3, 4, 5]);
    assert_eq!(rows[0].host, row("10.0.0.5 nas.lan # storage"));
    assert_eq!(rows[1].host, row("10.0.0.6 tv.lan"));
}

#[test]
fn errors_name_the_line_with_every_line_end() {
    for end in ["\n", "\r\n", "\r", "\r\r\n"] {
        for (format, text) in [
            (FileFormat::Hosts, "# a\n\n10.0.0.300 a.lan\n"),
            (FileFormat::Csv, "ip_address,hostname\n\n10.0.0.300,a.lan\n"),
            (
                FileFormat::Json,
                "[\n\n{\"ip_address\":\"10.0.0.300\",\"hostname\":\"a.lan\"}]",
            ),
            (FileFormat::Json, "[\n\n}"),
        ] {
            let (line, ..) = refused(format, text.replace('\n', end).as_bytes());
            assert_eq!(line, 3, "{format} {end:?}");
        }
    }
}

#[test]
fn utf16_gives_the_same_hosts_as_utf8() {
    for (format, text) in FILES {
        let expected = read(format, text.as_bytes());
        let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            let file = utf16(&text, bytes);
            assert_eq!(read(format, &file), expected, "{format} {:?}", &file[..4]);
        }
    }
}

/// Many CJK characters consist of two bytes that are ASCII, also of line ends.
#[test]
fn utf16_may_contain_every_character() {
    let comments = (0x21..0x1_1000).filter_map(char::from_u32);
    let comments = comments.filter(|c| !c.is_control() && !c.is_whitespace() && *c != '\u{fffe}');
    let comments: Vec<char> = comments.collect();
    let lines = comments.chunks(100).map(|comment| {
        let comment: String = comment.iter().collect();
        format!("# {comment}\n")
    });
    let text = format!(
        "\u{feff}{}10.0.0.5 nas.lan # 上不",
        lines.collect::<String>()
    );
    for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
        let rows = read(FileFormat::Hosts, &utf16(&text, bytes)).rows;
        assert_eq!(rows[0].host, row("10.0.0.5 nas.lan # 上不"));
    }
}

#[test]
fn utf16_without_a_mark_or_in_a_part_of_the_file_is_rejected() {
    let line = "10.0.0.6 tv.lan\r\n";
    let unmarked = utf16(line, u16::to_le_bytes);
    // The second is the result of `>>` in Windows PowerShell.
    for (before, number) in [(&b""[..], 1), (b"10.0.0.5 nas.lan\n", 2)] {
        let (line, reason, message) = refused(FileFormat::Hosts, &[before, &unmarked].concat());
        assert_eq!((line, reason), (number, "NUL"));
        assert!(message.contains("UTF-8"), "{message}");
    }
    let marked = utf16("\u{feff}10.0.0.5 nas.lan\r\n", u16::to_le_bytes);
    let appended = [&marked, line.as_bytes()].concat();
    assert_eq!(refused(FileFormat::Hosts, &appended).0, 2);
}

#[test]
fn nuls_at_the_end_are_ignored_with_a_warning() {
    for (format, text) in FILES {
        let expected = read(format, text.as_bytes()).rows;
        let last = u32::try_from(text.split('\n').count()).unwrap();
        for count in [1, 2, 81, 4096] {
            let text = format!("\u{feff}{text}{}", "\0".repeat(count));
            for file in [text.as_bytes().to_vec(), utf16(&text, u16::to_le_bytes)] {
                assert_eq!(read(format, &file).rows, expected, "{format} {count}");
                let warned = warnings(format, &file);
                assert_eq!(warned, [(last, WarningKind::NulsAtEnd)], "{format} {count}");
            }
        }
    }
}

#[test]
fn the_end_mark_of_dos_is_ignored() {
    for (format, text) in FILES {
        let expected = read(format, text.as_bytes());
        let text = format!("\u{feff}{text}\u{1a}");
        for file in [text.as_bytes().to_vec(), utf16(&text, u16::to_le_bytes)] {
            assert_eq!(read(format, &file), expected, "{format}");
        }
    }
    let inside = b"10.0.0.5 nas.lan\n\x1a\n10.0.0.6 tv.lan\n";
    assert_eq!(refused(FileFormat::Hosts, inside).0, 2);
}

#[test]
fn other_nuls_are_rejected() {
    for (format, text) in FILES {
        let file = format!("{text}\0\0\n{text}");
        let last = u32::try_from(text.split('\n').count()).unwrap();
        let (line, reason, _) = refused(format, file.as_bytes());
        assert_eq!((line, reason), (last, "NUL"), "{format}");
        // Nothing is left of the content.
        let (line, reason, _) = refused(format, &[0; 4096]);
        assert_eq!((line, reason), (1, "NUL"), "{format}");
    }
}

#[test]
fn a_comment_in_the_code_page_of_a_spreadsheet_has_the_right_letters() {
    for (comment, expected) in [
        (&b"K\xfcche \x96 5 \x80"[..], "Küche – 5 €"),
        (b"Cam\xe9ra de l'entr\xe9e", "Caméra de l'entrée"),
        (
            b"Drukarka w \xb3azience na pi\xeatrze",
            "Drukarka w łazience na piętrze",
        ),
        (
            b"\xcf\xf0\xe8\xed\xf2\xe5\xf0 \xed\xe0 \xea\xf3\xf5\xed\xe5",
            "Принтер на кухне",
        ),
        (b"\x83v\x83\x8a\x83\x93\x83^", "プリンタ"),
    ] {
        let expected = row(&format!("10.0.0.5 nas.lan # {expected}"));
        for (format, before, after) in [
            (FileFormat::Hosts, "10.0.0.5 nas.lan # ", "\r\n"),
            (
                FileFormat::Csv,
                "ip_address;hostname;comment\r\n10.0.0.5;nas.lan;",
                "\r\n",
            ),
            (
                FileFormat::Json,
                r#"{"ip_address":"10.0.0.5","hostname":"nas.lan","comment":""#,
                "\"}",
            ),
        ] {
            let parsed = read(
                format,
                &[before.as_bytes(), comment, after.as_bytes()].concat(),
            );
            assert_eq!(parsed.rows[0].host, expected, "{format}");
            assert_eq!(parsed.warnings, [], "{format}");
        }
    }
}

#[test]
fn names_and_tags_are_read_in_the_code_page_of_their_file() {
    let saved = b"ip_address,hostname,tags\n10.0.0.5,b\xfccher.lan,k\xfcche\n";
    let typed = "ip_address,hostname,tags\n10.0.0.5,bücher.lan,küche\n";
    assert_eq!(
        read(FileFormat::Csv, saved),
        read(FileFormat::Csv, typed.as_bytes())
    );
}

#[test]
fn spaces_that_do_not_break_a_line_separate_words() {
    let expected = row("10.0.0.5 nas.lan files.lan # attic");
    for space in [
        "\u{a0}",
        "\u{202f}",
        "\u{2007}",
        "\u{feff}",
        "\u{3000}",
        " \u{a0}\t",
    ] {
        for text in [
            "10.0.0.5~nas.lan~files.lan~# attic",
            "~10.0.0.5~nas.lan files.lan #~attic",
            "~\n10.0.0.5 nas.lan ~~files.lan~#attic\n~\n",
        ] {
            let rows = read(FileFormat::Hosts, text.replace('~', space).as_bytes()).rows;
            assert_eq!(rows.len(), 1);
            assert_eq!(rows[0].host, expected, "{space:?}: {text}");
        }
        let csv = "ip_address,~hostname~,comment,aliases\n~10.0.0.5~,nas.lan,attic,files.lan\n";
        let rows = read(FileFormat::Csv, csv.replace('~', space).as_bytes()).rows;
        assert_eq!(rows[0].host, expected, "{space:?}");
        let json = "~[\n~~{\"ip_address\":~\"10.0.0.5\",\"hostname\":\"nas.lan\",\n\
                    ~\"aliases\":[\"files.lan\"],~\"comment\":\"attic\"}~]~";
        let rows = read(FileFormat::Json, json.replace('~', space).as_bytes()).rows;
        assert_eq!(rows[0].host, expected, "{space:?}");
    }
    // In a JSON text, they stay.
    let json = "{\"ip_address\":\"::1\",\u{a0}\"hostname\":\"a.b\",\"comment\":\"a \\\"\u{a0}\\\\\u{a0}b\"}";
    let rows = read(FileFormat::Json, json.as_bytes()).rows;
    let comment = rows[0].host.comment.as_ref().unwrap();
    assert_eq!(comment.as_str(), "a \"\u{a0}\\\u{a0}b");
}

#[test]
fn invisible_characters_around_words_are_ignored() {
    let expected = row("10.0.0.5 nas.lan files.lan # attic");
    for mark in ["\u{200b}", "\u{200e}", "\u{2060}", "\u{202a}\u{202c}"] {
        for text in [
            "~10.0.0.5~ ~nas.lan~ files.lan # attic",
            "~\n ~ \n~# a comment\n~ 10.0.0.5 nas.lan files.lan~# attic\n~",
        ] {
            let parsed = read(FileFormat::Hosts, text.replace('~', mark).as_bytes());
            assert_eq!(parsed.rows.len(), 1);
            assert_eq!(parsed.rows[0].host, expected, "{mark:?}: {text}");
            assert_eq!(parsed.warnings, []);
        }
    }
}

#[test]
fn the_limits_also_apply_to_utf16() {
    let line = |bytes: usize| format!("\u{feff}10.0.0.1 a.lan #{}", " ".repeat(bytes - 16));
    let parsed = |bytes| {
        parse(
            FileFormat::Hosts,
            &utf16(&line(bytes), u16::to_le_bytes),
            Invalid::Reject,
        )
    };
    assert!(parsed(65_536).is_ok());
    assert_eq!(
        parsed(65_537).unwrap_err().shown[0].fault.reason(),
        "TOO_LONG"
    );
    let large = b" \0".repeat(64 * 1024 * 1024 + 1);
    assert_eq!(refused(FileFormat::Hosts, &large).1, "FILE_TOO_LARGE");
}
