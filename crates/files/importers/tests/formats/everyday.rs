//! Files of Blocky, `CoreDNS` and `UniFi`, lists, reservations, spreadsheets and code fences.

use hosts_formats::{Invalid, parse};
use importers::{Content, ContentError, Options, Program, Take};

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
            read(std::fs::read(format!("../../../tests/fuzz/corpus/{sample}")).unwrap()).unwrap();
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
        assert_eq!(importers::detect(csv.as_bytes()), None);
    }
}

#[test]
fn a_reservation_is_sent_also_from_a_code_fence() {
    for text in [
        "dhcp-host=02:00:00:00:00:05,nas,10.0.0.5",
        "02:00:00:00:00:05,nas,10.0.0.5",
        "config host\n option name nas\n option ip 10.0.0.5\n option mac 02:00:00:00:00:05",
        "mac,hostname,ip\n02:00:00:00:00:05,nas,10.0.0.5",
        "Name;IPv4;IPv6;MAC-Adresse\nnas;10.0.0.5;fd00::5;02-00-00-00-00-05",
        r#"[{"name":"nas","ip":"10.0.0.5","mac":"02:00:00:00:00:05"}]"#,
    ] {
        for file in [text.to_owned(), format!("\r\n```text\r\n{text}\r\n```\r\n")] {
            let content = read(file).unwrap();
            let sent = parse(content.format, &content.bytes, Invalid::Reject).unwrap();
            let macs = sent.rows.iter().filter_map(|row| row.host.mac);
            let macs: Vec<_> = macs.map(|mac| mac.to_string()).collect();
            assert_eq!(macs, ["02:00:00:00:00:05"], "{text}");
            assert_eq!(content.warnings.shown, [], "{text}");
        }
    }
}

#[test]
fn a_refusal_says_what_the_file_is() {
    for (file, words) in [
        (&b"PK\x03\x04\0\0xl/workbook.xml"[..], "save it as CSV"),
        (b"Try this:\n```\n10.0.0.5 nas.lan\n```\n", "code fence"),
        (b". {\n hosts {\n  10.0.0.5 nas.lan\n", "as Corefile"),
        (br#"{"meta":{"msg":"api.err.X"},"data":[]}"#, "of UniFi"),
        (b"$ORIGIN lan. nas A 10.0.0.7", "as zone file"),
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
            include_bytes!("../../../../../tests/fuzz/corpus/names_first/commands"),
            "format is unknown",
        ),
        (
            include_bytes!("../../../../../tests/fuzz/corpus/migrate/unknown_format"),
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

/// The records of a file, and the messages about what is left out.
fn records_and_listed(text: &str) -> (Vec<String>, Vec<String>) {
    let content = read(text).unwrap();
    let records = content
        .records
        .iter()
        .map(|it| format!("{} {}", it.name(), it.data));
    let listed = content
        .summary
        .omitted
        .shown
        .into_iter()
        .map(|it| it.message);
    (records.collect(), listed.collect())
}

#[test]
fn a_rewrite_of_blocky_to_a_mapped_domain_gives_a_wildcard() {
    for (target, address) in [
        ("ex.lan", "10.0.0.1"),
        ("a.ex.lan", "10.0.0.1"),
        ("nas.ex.lan", "10.0.0.2"),
    ] {
        let (mut records, listed) = records_and_listed(&format!(
            "customDNS:\n  rewrite:\n    home.lan: {target}\n  mapping:\n    ex.lan: 10.0.0.1\n    nas.ex.lan: 10.0.0.2\n"
        ));
        records.retain(|it| it.starts_with("*.home.lan"));
        assert_eq!(records, [format!("*.home.lan {address}")]);
        assert_eq!(listed, [""; 0]);
    }
}

#[test]
fn several_short_names_need_the_name_of_the_format() {
    const WAY_OUT: &str =
        "need dots: if each word is a name, import the file with `--from names-first`";
    let Err(ContentError::UnknownFormat(note)) =
        read("tv.lan 10.0.0.7\nnas files 10.0.0.5\npc desk 10.0.0.6\n")
    else {
        panic!("the format was guessed");
    };
    assert!(
        note.place.line == 2 && note.message.contains(WAY_OUT),
        "{note:?}"
    );
    let one = "tv.lan 10.0.0.7\npc desk 10.0.0.6\n";
    assert!(records_and_listed(one).1[0].contains(WAY_OUT));
    let options = Options {
        from: "names-first".parse().ok(),
        ..Options::default()
    };
    let text = format!("{one}Living Room TV\t10.0.0.8\nset host-name a.lan inet 10.0.0.9\n");
    let content = Content::read("-", text.into(), options).unwrap();
    let hosts = read("10.0.0.7 tv.lan\n10.0.0.6 pc desk\n").unwrap().bytes;
    let words = |bytes| str::from_utf8(bytes).unwrap().split_whitespace();
    assert!(words(&content.bytes).eq(words(&hosts)));
    assert_eq!(content.summary.omitted.total, 2);
}

#[test]
fn names_before_addresses_ignore_case_and_may_have_both_families() {
    crate::check(
        Program::NamesFirst,
        &[
            ("NAS.lan nas 10.0.0.7", &["10.0.0.7 nas.lan nas"], &[]),
            (
                "pc.lan 10.0.0.6 fd00::6",
                &["10.0.0.6 pc.lan", "fd00::6 pc.lan"],
                &[],
            ),
        ],
    );
}

#[test]
fn the_ttls_of_addresses_cause_one_warning() {
    for (text, lines) in [
        (
            "$ORIGIN lan.\na A 10.0.0.1\nb 3600 IN A 10.0.0.2\nc 60 A 10.0.0.3",
            &[3][..],
        ),
        (
            "$ORIGIN lan.\n* 60 A 10.0.0.1\nb 60 TXT b\na A 10.0.0.1",
            &[],
        ),
        (
            "local-data: \"a.lan A 10.0.0.1\"\nlocal-data: \"b.lan 300 A 10.0.0.2\"",
            &[2],
        ),
        (
            "/ip dns static\nadd address=10.0.0.1 name=a.lan ttl=5m",
            &[2],
        ),
        (
            "host-record=a.lan,10.0.0.1\nhost-record=b.lan,10.0.0.2,300",
            &[2],
        ),
    ] {
        let warnings = read(text).unwrap().warnings.shown;
        let found: Vec<_> = warnings.iter().map(|it| it.place.line).collect();
        assert_eq!(found, lines, "{text}");
        assert!(warnings.iter().all(|it| it.message.contains("--ttl")));
    }
}

#[test]
fn the_exceptions_of_an_adguard_rule_are_listed() {
    let (records, listed) = records_and_listed(
        "schema_version: 29\nuser_rules:\n  - '||da.lan^$dnsrewrite=10.0.0.4,denyallow=x.da.lan'\n",
    );
    assert_eq!(records, ["*.da.lan 10.0.0.4"]);
    assert!(
        matches!(&listed[..], [one] if one.contains("its exceptions")),
        "{listed:?}"
    );
}

#[test]
fn the_hint_for_pasted_records_keeps_their_names() {
    let text = "nas.lan A 10.0.0.5\nwww.lan CNAME nas.lan\n";
    let (_, message) = crate::rejected(Program::Zone, text);
    assert!(message.ends_with("`nas.lan`, `$ORIGIN .`"), "{message}");
    let (hosts, _) = crate::read(Program::Zone, format!("$ORIGIN .\n{text}"));
    assert_eq!(hosts, ["10.0.0.5 nas.lan www.lan"]);
}

#[test]
fn a_template_that_never_answers_is_listed() {
    let template = |head: &str, option: &str, address: &str| {
        format!("template {head} {{\n{option}\nanswer \"{{{{ .Name }}}} 60 IN A {address}\"\n}}\n")
    };
    let only_b = "match ^b[.]a[.]lan[.]$";
    let falls = format!("{only_b}\nfallthrough");
    for (earlier, head, option, why) in [
        (
            Some(("IN A a.lan", "")),
            "IN A x.a.lan",
            "",
            Some("an earlier"),
        ),
        (
            Some(("ANY ANY a.lan", "")),
            "IN A a.lan",
            "",
            Some("an earlier"),
        ),
        (
            Some(("IN A a.lan", only_b)),
            "IN A x.a.lan",
            "",
            Some("an earlier"),
        ),
        (Some(("IN A a.lan", &falls)), "IN A x.a.lan", "", None),
        (Some(("IN A x.a.lan", "")), "IN A a.lan", "", None),
        (Some(("IN AAAA a.lan", "")), "IN A a.lan", "", None),
        (None, "IN A ex.lan", only_b, Some("outside the zones")),
        (None, "IN A a.org", "", Some("outside the zones")),
        (None, "CH A a.lan", "", Some("its class")),
        (None, "IN A a.lan", "rcode NXDOMAIN", Some("it blocks")),
    ] {
        let earlier = earlier.map(|(head, option)| template(head, option, "10.0.0.2"));
        let last = template(head, option, "10.0.0.3");
        let text = format!("lan:53 {{\n{}{last}}}\n", earlier.unwrap_or_default());
        let (hosts, listed) = crate::read(Program::CoreDns, &text);
        let is_imported = hosts.iter().any(|it| it.starts_with("10.0.0.3"));
        assert_eq!(is_imported, why.is_none(), "{text}");
        assert!(
            why.is_none_or(|why| listed.iter().any(|it| it.contains(why))),
            "{text}"
        );
    }
}

#[test]
#[rustfmt::skip]
fn an_entry_that_the_program_does_not_answer_from_is_listed() {
    const HOSTS: &str = "hosts /dev/null {\n10.0.0.7 nas.lan a.apps.lan\n}";
    let template = |pattern| format!("template IN A apps.lan {{\nmatch {pattern}\nrcode NXDOMAIN\nfallthrough\n}}");
    let (known, unknown) = (template(r".*\.apps\.lan"), template("^[a-c]"));
    let (nas, taken) = (&["10.0.0.7 nas.lan"][..], "3: 10.0.0.7 a.apps.lan: the program never");
    crate::check(Program::CoreDns, &[
        (&format!(". {{\n{HOSTS}\n{known}\n}}"), nas, &[taken, "5: template"]),
        (&format!(". {{\n{HOSTS}\n{unknown}\n}}"), nas, &["3: 10.0.0.7 a.apps.lan: it is not imported", "5: template"]),
        (&format!("(h) {{\n{HOSTS}\n}}\n(i) {{\nimport h\n}}\n. {{\nimport i\nrewrite name a.apps.lan b.lan\n}}"), nas, &[taken, "11: rewrite"]),
        (&format!("(h) {{\n{HOSTS}\nimport h\n}}\n. {{\n}}"), &[], &["2: hosts /dev/null {: it is not imported"]),
    ]);
    crate::check(Program::Zone, &[("$ORIGIN lan.\na A 10.0.0.1 10.0.0.2\nb CNAME a c", &[], &["2: a A", "3: b CNAME a c: it cannot"])]);
    crate::check(Program::Unbound, &[("local-data: 'a A 10.0.0.1 x'\nlocal-data: 'nas.lan A 10.0.0.7 ; x'", nas, &["1: local-data"])]);
    let srv = r#"[{"type":"SRV_RECORD","domain":"_a._tcp.lan","service":"_a","protocol":"_tcp","serverDomain":"b"}]"#;
    assert_eq!(records_and_listed(srv).0, [""; 0]);
    let blocky = "customDNS:\n rewrite: {home: lan}\n mapping: {a.lan: 10.0.0.7, a.home: 10.0.0.8}\n zone: b.home. A 10.0.0.9";
    assert_eq!(crate::read(Program::Blocky, blocky).0, ["10.0.0.7 a.lan a.home"]);
    for (domain, records) in [("a.lan", "*.a.lan 10.0.0.2"), ("*.a.lan", "*.a.lan 10.0.0.1")] {
        let text = format!("rewrites: [{{domain: '{domain}', answer: 10.0.0.1}}]\nuser_rules: ['||a.lan^$dnsrewrite=10.0.0.2']");
        assert_eq!(records_and_listed(&text).0, [records]);
    }
}
