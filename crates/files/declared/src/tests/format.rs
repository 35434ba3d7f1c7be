//! Reading and writing the file.

use hosts::{Command, HostFields, Timestamp};

use super::{Cluster, EXAMPLE, file, row};
use crate::limits::FILE_BYTES_MAX;
use crate::{describe, export, parse};

fn error(text: &str) -> String {
    parse(text.as_bytes()).unwrap_err()[0].to_string()
}

#[test]
fn every_option_reaches_its_field() {
    let rows = file(EXAMPLE).rows;
    let fields = |address: &str| {
        let row = rows
            .iter()
            .find(|row| row.fields.data.notation() == address);
        let fields = describe(&row.unwrap().fields).into_iter();
        fields
            .map(|(key, value)| format!("{key}={value}"))
            .collect::<Vec<_>>()
            .join(" ")
    };
    assert_eq!(
        fields("10.0.0.20"),
        r#"aliases=[print.lan] mac="00:00:5e:00:53:01" ttl=300 tags=[floor-2] comment="Beside the café" owner=office"#
    );
    assert_eq!(fields("10.2.0.5"), "site=rome disabled=true owner=office");
    assert_eq!(
        fields("10.0.0.32"),
        "aliases=[sql.lan] comment=Standby priority=2 check=\"https:8008/ready\" interval=2s timeout=500ms \
         down-after=5s status=\"200-299\" contains=ready host=db.example.com stay=true owner=office"
    );
    assert_eq!(
        fields("10.2.0.41"),
        r#"priority=[2 in paris, 1 in rome] check="tcp:443" autonomous=true owner=office"#
    );
}

#[test]
fn an_error_has_its_line() {
    for empty in ["", "# nothing\n", "---\n"] {
        assert!(error(empty).starts_with("line 1: the file is empty"));
    }
    for (rest, line, words) in [
        ("", 1, "declares nothing"),
        ("hosts:\n", 1, "declares nothing"),
        ("domain: lan\nx-a: {}\nrecords: []", 1, "declares nothing"),
        ("domain: '*.lan'\nhosts: {}", 2, "*.lan"),
        ("domain: b\nhosts:\n a: ::1\n a.b: ::2", 5, "duplicate key"),
        ("hosts:\n @: ::1", 3, "in quotes"),
        ("hosts:\n <<: a", 3, "expected a mapping"),
        ("hosts:\n <<: {}\n <<: {}", 4, "duplicate key `<<`"),
        ("hosts:\n <<: {a: '::1', a: '::2'}", 3, "duplicate key `a`"),
        ("hosts:\n a: \"\\ud83d\"", 3, "Unicode"),
        ("host: {}", 2, "did you mean `hosts`"),
        ("hosts: {}\nhosts: {}", 3, "already on line 2"),
        ("hosts:\n a: ::1\n A.: ::2", 4, "duplicate key `a`"),
        ("hosts:\n a:\n\n b: ::2", 3, "found nothing"),
        ("hosts:\n a:\n  ip: ::1\n  id: 7", 5, "unknown key `id`"),
        ("hosts:\n a: 10.0.0", 3, "10.0.0"),
        ("hosts:\n a: []", 3, "the list is empty"),
        ("hosts:\n a: !x ::1", 3, "YAML tags"),
        ("hosts:\n '*.a': ::1", 3, "move it to `records`"),
        (
            "hosts:\n a: {ip: '::1', tags: 'applied-by:b'}",
            3,
            "`owner` sets",
        ),
        (
            "hosts:\n a: ::1\n b: {ip: '::1', aliases: a}",
            4,
            "on line 3",
        ),
        ("records:\n *.a: {TXT: b}", 3, "in quotes"),
        ("records:\n a:\n  TXT: b\n  txt: c", 5, "duplicate key"),
        (
            "failover:\n a:\n  to: ::1\n  status: 200",
            5,
            "needs a `check`",
        ),
        (
            "failover:\n a:\n  to: ::1\n  check: tcp:1\n  timeout: 1h",
            6,
            "1min",
        ),
        ("failover:\n a:\n - to: ::1\n - to: ::2", 5, "same site"),
        ("hosts: {}\n---\nowner: b", 4, "second YAML document"),
        ("hosts:\u{a0}{}\nrecords: {}", 2, "no-break space"),
        ("hosts: {}\n```", 3, "Markdown"),
        ("hosts: &a [*a]", 2, "contains itself"),
    ] {
        let error = error(&format!("owner: a\n{rest}"));
        assert!(
            error.starts_with(&format!("line {line}: ")) && error.contains(words),
            "{rest}: {error}"
        );
    }
}

#[test]
fn size_depth_and_aliases_are_limited() {
    assert!(error(&" ".repeat(FILE_BYTES_MAX + 1)).contains("larger than"));
    assert!(error(&"- ".repeat(100)).contains("levels deep"));
    let chain = |copies: usize| {
        let level = |n| format!("- &a{} [{}]\n", n + 1, format!("*a{n}, ").repeat(copies));
        "- &a0 x\n".to_owned() + &(0..30).map(level).collect::<String>()
    };
    assert!(error(&chain(9)).contains("aliases expanded"));
    assert!(error(&chain(1)).contains("levels deep"));
    assert_eq!(
        file("owner: a\nhosts: {a: &ip 10.0.0.1, b: *ip}"),
        file("owner: a\nhosts: {a: 10.0.0.1, b: 10.0.0.1}")
    );
}

#[test]
fn a_file_that_another_editor_has_saved_means_the_same() {
    let text = format!("\u{feff}{}", EXAMPLE.replace('\n', "\r\n"));
    let utf16: Vec<_> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let decomposed = EXAMPLE.replace('é', "e\u{301}");
    for bytes in [text.as_bytes(), &utf16, decomposed.as_bytes()] {
        assert_eq!(parse(bytes), Ok(file(EXAMPLE)));
    }
}

#[test]
fn an_export_equals_the_cluster_and_leaves_out_the_names_of_other_writers() {
    let mut cluster = Cluster::with(EXAMPLE);
    cluster.apply("{owner: lab, hosts: {pi.lan: 10.0.9.1}}");
    cluster.add("guest.lan A 10.0.9.2");
    let expiring = HostFields {
        expires: Some(Timestamp::from_millis(1 << 40)),
        ..row("guest.lan A 10.0.9.3")
    };
    cluster.run(&Command::AddHost(expiring)).unwrap();

    let export = export(&"office".parse().unwrap(), &cluster.rows());
    assert_eq!(cluster.plan(&export.text).steps, []);
    let left_out: Vec<_> = export.left_out.iter().map(ToString::to_string).collect();
    assert_eq!(left_out, ["guest.lan", "pi.lan"]);
}

#[test]
fn an_export_escapes_the_characters_that_yaml_forbids() {
    let mut cluster = Cluster::new();
    let host = HostFields {
        comment: hosts::Comment::parse_optional("a \u{fffe} \u{ffff} b").unwrap(),
        ..row("nas.lan A 10.0.0.7")
    };
    cluster.run(&Command::AddHost(host)).unwrap();

    let export = export(&"office".parse().unwrap(), &cluster.rows());
    assert!(export.text.contains(r"a \U0000fffe \U0000ffff b"));
    assert!(parse(export.text.as_bytes()).is_ok(), "{}", export.text);
}
