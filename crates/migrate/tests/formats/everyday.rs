//! Files of Blocky, `CoreDNS` and `UniFi`, lists, reservations, spreadsheets and code fences.

use migrate::{Content, ContentError, Options, Take};

fn read(file: impl Into<Vec<u8>>) -> Result<Content, ContentError> {
    let take = Take::All;
    Content::read(
        "-",
        file.into(),
        Options {
            take,
            ..Options::default()
        },
    )
}

#[test]
fn each_entry_becomes_a_host_or_a_record_or_is_listed() {
    const NAS: &str = "10.0.0.5 nas.lan files.lan";
    for (sample, hosts, records, listed) in [
        (
            "blocky/config.yml",
            &[NAS, "fd00::5 nas.lan files.lan"][..],
            &["*.nas.lan 10.0.0.5", "*.nas.lan fd00::5"][..],
            &[3, 9, 10][..],
        ),
        (
            "corefile/Corefile",
            &[&format!("{NAS} # attic")],
            &[],
            &[2, 4],
        ),
        (
            "unifi/static-dns.json",
            &[NAS],
            &["_smb._tcp.lan 1 2 445 nas.lan.", "lan \"a b\""],
            &[3],
        ),
        ("names_first/list", &[&format!("{NAS} # attic")], &[], &[2]),
    ] {
        let content =
            read(std::fs::read(format!("../../tests/fuzz/corpus/{sample}")).unwrap()).unwrap();
        let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
        let found = str::from_utf8(&content.bytes).unwrap().lines().map(words);
        assert_eq!(found.collect::<Vec<_>>(), hosts, "{sample}");
        let found = content
            .records
            .iter()
            .map(|it| format!("{} {}", it.name(), it.data));
        assert_eq!(found.collect::<Vec<_>>(), records, "{sample}");
        let found = content.summary.omitted.shown.iter().map(|it| it.place.line);
        assert_eq!(found.collect::<Vec<_>>(), listed, "{sample}");
    }
}

#[test]
fn a_list_with_the_name_first_may_have_a_title_and_other_separators() {
    let clean = read("nas.lan 10.0.0.5\ntv.lan 10.0.0.6\n").unwrap().bytes;
    for text in [
        "Name IP\r\nnas.lan 10.0.0.5\r\n\r\ntv.lan\t10.0.0.6\r\n",
        "# mine\nGerät   IP-Adresse\nnas.lan 10.0.0.5\ntv.lan  10.0.0.6",
        "nas.lan,10.0.0.5\n,\ntv.lan, 10.0.0.6,\n",
        "nas.lan;10.0.0.5\ntv.lan;10.0.0.6\n",
    ] {
        assert_eq!(read(text).unwrap().bytes, clean, "{text}");
    }
    // A comment of another program, a description, and a further column give no names.
    for line in [
        "; old.lan 10.0.0.9",
        "Kitchen radio,10.0.0.9",
        "pc,attic,10.0.0.9",
    ] {
        let content = read(format!("nas.lan,10.0.0.5\ntv.lan,10.0.0.6\n{line}")).unwrap();
        assert_eq!(
            content.bytes.trim_ascii_end(),
            clean.trim_ascii_end(),
            "{line}"
        );
        assert_eq!(content.summary.omitted.shown[0].place.line, 3, "{line}");
    }
    for csv in ["name,ip\nnas.lan,10.0.0.5", "Name\tIP\nnas.lan\t10.0.0.5"] {
        assert_eq!(migrate::detect(csv.as_bytes()), None);
    }
}

#[test]
fn reservations_cause_one_warning_also_in_a_code_fence() {
    for text in [
        "dhcp-host=02:00:00:00:00:05,nas,10.0.0.5\ndhcp-host=tv,10.0.0.6",
        "config host\n option name nas\n option ip 10.0.0.5\n option mac 02:00:00:00:00:05",
        "hostname,ip,mac\nnas.lan,10.0.0.5,02:00:00:00:00:05\ntv,10.0.0.6,02:00:00:00:00:06",
        r#"[{"name":"nas","ip":"10.0.0.5","mac":"02:00:00:00:00:05"}]"#,
    ] {
        let plain = read(text).unwrap().warnings;
        assert!(
            plain.total == 1 && plain.shown[0].message.contains("DHCP server"),
            "{text}"
        );
        let fenced = read(format!("\r\n```text\r\n{text}\r\n```\r\n"))
            .unwrap()
            .warnings;
        assert_eq!(
            (fenced.total, fenced.shown[0].place.line),
            (1, plain.shown[0].place.line + 2)
        );
    }
}

#[test]
fn a_refusal_says_what_the_file_is() {
    for (file, words) in [
        (&b"PK\x03\x04\0\0xl/workbook.xml"[..], "save it as CSV"),
        (b"Try this:\n```\n10.0.0.5 nas.lan\n```\n", "code fence"),
        (b". {\n hosts {\n  10.0.0.5 nas.lan\n", "as Corefile"),
        (b"data: |\n  customDNS:\n", "as Blocky"),
        (
            b"nas.lan 10.0.0.5\n10.0.0.6 tv.lan\n",
            "1 line is not valid",
        ),
        (b"nameserver 10.0.0.1\n", "1 line is not valid"),
    ] {
        let message = read(file).unwrap_err().to_string();
        assert!(message.contains(words), "{message}");
    }
}
