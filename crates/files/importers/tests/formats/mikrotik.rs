use hosts::ConflictMode;
use importers::{Content, Options, Program};

use crate::check;

#[test]
fn entries_are_read_in_all_forms_of_output() {
    for text in [
        "/ip dns static\nadd address=10.0.0.5 comment=Files name=nas.lan",
        "/ip dns static add address=10.0.0.5 comment=Files name=nas.lan",
        "/ip/dns/static/add name=\"NAS.lan\" comment=\"Files\" address=\"10.0.0.5\"",
        "/ip dns static\nadd address=10.0.0.5 comment=\"Fi\\\n    les\" \\\n    name=nas.lan",
        "/ip dns static\nadd address=10.0.0.5 !address-list !cname comment=\\\n    Files disabled=no match-subdomain=no name=nas.lan !regexp ttl=1d type=A",
        "[admin@MikroTik] > /ip dns static print terse\n 0 comment=Files name=nas.lan address=10.0.0.5\n",
        " 0 comment=Files name=nas.lan address=10.0.0.5 ttl=1d",
        "Flags: X - disabled, D - dynamic\n 0   ;;; Files\n     name=\"nas.lan\" address=10.0.0.5 ttl=1d\n",
    ] {
        assert_eq!(
            importers::detect(text.as_bytes()),
            Some(Program::MikroTik),
            "{text}"
        );
        let (hosts, left_out) = crate::read(Program::MikroTik, text);
        assert_eq!(hosts, ["10.0.0.5 nas.lan # Files"], "{text}");
        assert_eq!(left_out, [""; 0], "{text}");
    }
}

#[test]
fn comments_are_decoded() {
    for (comment, expected) in [
        ("\"a \\\"b\\\" \\\\ \\$c\\?\\_d\"", "a \"b\" \\ $c? d"),
        ("\"K\\C3\\BCche\"", "Küche"),
        ("\"K\\FCche\"", "Küche"),
        ("\"\\CF\\F0\\E8\\ED\\F2\\E5\\F0\"", "Принтер"),
        ("\"Küche\\r\\nunten\"", "Küche unten"),
    ] {
        let text = format!("/ip dns static\nadd address=10.0.0.5 comment={comment} name=nas.lan");
        let content = Content::read("-", text.clone().into(), Options::default()).unwrap();
        assert_eq!(content.warnings.total, 0);
        let (hosts, _) = crate::read(Program::MikroTik, text);
        assert_eq!(hosts, [format!("10.0.0.5 nas.lan # {expected}")]);
    }
}

#[test]
fn other_records_are_listed() {
    let table = "Flags: X, D - DYNAMIC\nColumns: NAME, ADDRESS, TTL\n#   NAME         ADDRESS   TTL\n0   a-long-na... 10.0.0.5  1d\n";
    check(
        Program::MikroTik,
        &[
            (
                table,
                &[],
                &["4: 0   a-long-na... 10.0.0.5  1d: it cannot be read: the table shortens"],
            ),
            (
                "Columns: NAME, ADDRESS, TTL\n# NAME     ADDRESS   TTL\n0 nas.lan  10.0.0.5  1d\n",
                &[],
                &["3: 0 nas.lan  10.0.0.5  1d: it cannot be read: the table shortens"],
            ),
            (
                " 0 X name=nas.lan address=10.0.0.5\n 1 D name=tv.lan address=10.0.0.6",
                &["10.0.0.6 tv.lan"],
                &["1: 0 X name=nas.lan address=10.0.0.5: it is disabled"],
            ),
            (
                "/ip dns static\nadd name=nas.lan",
                &[],
                &["2: add name=nas.lan: it has no address"],
            ),
            (
                "/ip dns static\nadd address=10.0.0.5 regexp=nas",
                &[],
                &["2: add address=10.0.0.5 regexp=nas: a hosts"],
            ),
            (
                "/ip dns static\nset 0 name=nas.lan",
                &[],
                &["2: set 0 name=nas.lan: it cannot be read"],
            ),
            (
                "/ip dns static\nadd name=a.lan cname=b.lan",
                &[],
                &["2: a.lan b.lan: `b.lan` has no address"],
            ),
            (
                "/ip dns static\n/ip address\nadd address=10.0.0.5/24 comment=\"name=nas.lan\"",
                &[],
                &[],
            ),
        ],
    );
}

#[test]
fn a_statement_is_imported_or_prevents_an_exact_import() {
    // With the number of hosts; `None` if an exact import is refused.
    for (script, expected) in [
        (
            "add @; add name=c.lan address=10.0.0.3 comment=\"\\\";\"",
            Some(2),
        ),
        ("add @ disabled=yes; # ; add @", Some(0)),
        ("/ip dns cache flush\n# a \\\nadd @", Some(1)),
        (
            "/ip dns set servers=10.0.0.1; /ip dns static add @",
            Some(1),
        ),
        ("/system script\nadd source=\"/ip dns static add @\"", None),
        ("/ip route\n:do { /ip dns static add @ } on-error={}", None),
        ("/ip route\n:execute \"/ip dns static add @\"", None),
        ("/ip route\n[admin@R1] > /ip dns static add @", None),
        ("/ip dns\nstatic add @", None),
        ("/ip dns\n:do { static add @ }", None),
        ("/ip dns st add @", None),
        ("/ip dhcp-server lease\n:do { add address=10.0.0.2 }", None),
        ("/ip dns cache purge\nadd @", None),
        (
            "/system script\nadd name=a source=\"\"\n/ip dns static add @",
            Some(1),
        ),
        (
            "/ip hotspot user\nadd @ password=a\n/ip dns static add @",
            Some(1),
        ),
        ("/ip route\n:if ($a) do={\n/ip dns static add @\n}", None),
        (
            "/ip route\n:if ($a) do={\n{\n}\n} else={\n/ip dns static add @\n}",
            None,
        ),
        (
            "/ip route\n:if ($a) do={\n# {\n:put \"{\"\n}\n/ip dns static add @",
            Some(1),
        ),
        ("add @ disabled=$off", None),
        ("add @ comment=\"cut", None),
        ("add @\\\n  ", None),
    ] {
        let text =
            format!("/ip dns static\n{script}").replace(" @", " name=b.lan address=10.0.0.2");
        let content = Content::read("-", text.into(), Options::default()).unwrap();
        assert!(
            content.summary.hosts + content.summary.omitted.total > 0,
            "{script}"
        );
        let exact = content.for_mode(ConflictMode::Exact).ok();
        assert_eq!(exact.map(|it| it.summary.hosts), expected, "{script}");
    }
}
