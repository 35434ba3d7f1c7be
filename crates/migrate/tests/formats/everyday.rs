//! Files of Blocky, `CoreDNS` and `UniFi`, lists, reservations, spreadsheets and code fences.

use migrate::{Content, ContentError, Options, Program, Take};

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
            &[
                "10.0.0.5 nas.lan nas.home files.lan files.home",
                "fd00::5 nas.lan nas.home files.lan files.home",
            ][..],
            &[
                "*.nas.home 10.0.0.5",
                "*.nas.home fd00::5",
                "*.files.home nas.lan.",
                "*.nas.lan 10.0.0.5",
                "*.nas.lan fd00::5",
                "*.files.lan nas.lan.",
            ][..],
            &[9, 10][..],
        ),
        (
            "blocky/rewrite.yml",
            &["10.0.0.7 nas.lan nas.home.arpa"],
            &["*.nas.home.arpa 10.0.0.7", "*.nas.lan 10.0.0.7"],
            &[],
        ),
        (
            "blocky/zone.yml",
            &["10.0.0.7 nas.lan"],
            &["*.nas.lan 10.0.0.7", "old.lan \"gone\""],
            &[3, 4],
        ),
        ("blocky/hosts-file.yml", &[], &[], &[7]),
        ("corefile/view", &["10.0.0.7 nas.lan"], &[], &[5, 6, 12]),
        (
            "corefile/bind",
            &["10.0.0.1 router.lan", "10.0.0.8 tv.lan"],
            &[],
            &[7, 15, 25],
        ),
        ("corefile/template", &[], &["*.apps.lan 10.0.0.9"], &[6]),
        ("corefile/etcd", &[], &[], &[2]),
        ("migrate/unbound_tags", &["10.0.0.7 nas.lan"], &[], &[2]),
        (
            "unifi/policies.json",
            &[NAS],
            &["_smb._tcp.lan 1 2 445 nas.lan."],
            &[1, 1, 5],
        ),
        ("names_first/cells", &["10.0.0.7 nas"], &[], &[1]),
        ("names_first/odd_line", &["192.168.1.70 tv.lan"], &[], &[2]),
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
            &[1, 3],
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
        (b"10.0.0.300 tv.lan\n", "1 line is not valid"),
        (b"nameserver 10.0.0.1\n", "format is unknown"),
        (b"Host nas\n  HostName 10.0.0.7\n", "format is unknown"),
        (b"nas.lan has address 10.0.0.7\n", "format is unknown"),
        (b"tv.lan 10.0.0.8\nsee you\nlater\n", "format is unknown"),
        (
            include_bytes!("../../../../tests/fuzz/corpus/names_first/commands"),
            "format is unknown",
        ),
        (
            include_bytes!("../../../../tests/fuzz/corpus/migrate/unknown_format"),
            "format is unknown",
        ),
    ] {
        let message = read(file).unwrap_err().to_string();
        assert!(message.contains(words), "{message}");
    }
}

#[test]
fn a_short_name_may_stand_beside_its_full_name() {
    let content = read("nas.lan nas 10.0.0.5\n").unwrap();
    assert_eq!(
        (content.summary.hosts, content.summary.omitted.total),
        (1, 0)
    );
}

#[test]
fn a_rule_of_coredns_or_blocky_is_imported_or_names_what_to_add() {
    const ANSWER: &str = "answer \"{{ .Name }} 60 IN A 10.0.0.9\"";
    const SUBDOMAINS: &str = "2: apps.lan 10.0.0.9: only the name itself";
    const APPS: &[&str] = &["10.0.0.9 apps.lan"];
    let cases: [(String, &[&str], &[&str]); 9] = [
        (
            format!("template IN A {{\n{ANSWER}\n}}"),
            APPS,
            &[SUBDOMAINS],
        ),
        (
            format!("template IN A {{\nmatch (^|[.])apps[.]lan[.]$\n{ANSWER}\n}}"),
            APPS,
            &[SUBDOMAINS],
        ),
        (
            format!("template IN A {{\nmatch ^apps\\.lan\\.$\n{ANSWER}\n}}"),
            APPS,
            &[],
        ),
        (
            format!("template IN A {{\nmatch ^ip-[0-9]+\\.apps\\.lan\n{ANSWER}\n}}"),
            &[],
            &["2: template IN A {: it is a rule"],
        ),
        (
            "template ANY ANY {\nrcode NXDOMAIN\n}".into(),
            &[],
            &["2: template ANY ANY {: it blocks"],
        ),
        (
            "rewrite stop name a.lan b.lan\nrewrite ttl a.lan 5\nforward . 10.0.0.1".into(),
            &[],
            &[
                "2: rewrite stop name a.lan b.lan: it rewrites a name: add it with `record add a.lan CNAME b.lan`",
                "4: forward",
            ],
        ),
        (
            "bind 10.0.0.1\nhosts {\n10.0.0.9 apps.lan\n}".into(),
            APPS,
            &["3: hosts, for /etc/hosts: it refers"],
        ),
        (
            "kubernetes".into(),
            &[],
            &["2: kubernetes: its names are not in the file"],
        ),
        (
            "records {\n@ 60 IN A 10.0.0.9\n}".into(),
            &[],
            &["2: records {: this setting is unknown"],
        ),
    ];
    for (plugin, hosts, listed) in cases {
        crate::check(
            Program::CoreDns,
            &[(&format!("apps.lan:53 {{\n{plugin}\n}}"), hosts, listed)],
        );
    }
    let unused = "customDNS:\n  rewrite: {home: example.org}";
    crate::check(
        Program::Blocky,
        &[(unused, &[], &["2: home: example.org: it is a rule"])],
    );
}
