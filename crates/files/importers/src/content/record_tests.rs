//! Tests of the DNS records in the files of each program.

use super::*;
use hosts::limits::RECORDS_MAX;

fn read(file: &[u8], take: Take) -> Result<Content, ContentError> {
    Content::read(
        "-",
        file.to_vec(),
        Options {
            take,
            ..Options::default()
        },
    )
}

fn lines(content: &Content) -> Vec<String> {
    let line = |row: &HostFields| {
        let ttl = row.ttl.map(|ttl| format!(" {ttl}")).unwrap_or_default();
        let comment = row
            .comment
            .as_ref()
            .map(|text| format!(" ; {}", text.as_str()));
        format!(
            "{}{ttl} {} {}{}",
            row.name(),
            row.data.kind(),
            row.data,
            comment.unwrap_or_default()
        )
    };
    content.records.iter().map(line).collect()
}

/// The same text as editors and shells save it.
fn as_saved(text: &str) -> [Vec<u8>; 5] {
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [
        text.into(),
        text.trim_end().into(),
        text.replace('\n', "\r").into(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.into(),
    ]
}

/// Checks the records of a file and the lines that stay left out, and that its hosts are those of `host import`.
#[track_caller]
fn check(text: &str, records: &[&str], left_out: &[u32]) {
    let hosts = read(text.as_bytes(), Take::Hosts).unwrap();
    assert!(hosts.summary.leaves_records && hosts.records.is_empty());
    for file in as_saved(text) {
        let all = read(&file, Take::All).unwrap();
        assert_eq!(lines(&all), records);
        let omitted = &all.summary.omitted;
        let found: Vec<_> = omitted.shown.iter().map(|note| note.place.line).collect();
        assert_eq!(
            (&*found, omitted.total),
            (left_out, left_out.len()),
            "{omitted:#?}"
        );
        assert_eq!(all.bytes, hosts.bytes);
    }
}

#[test]
fn dnsmasq() {
    let text = r#"domain=lan
address=/apps.lan/10.0.0.9
address=/*.v6.lan/fd00::9
address=/#/10.0.0.1
host-record=nas.lan,10.0.0.7
cname=files.lan,nas.lan
cname=mail.lan,mail.example.com
txt-record=lan,"v=spf1 a, mx ","say \"hi\"",plain # a comment
mx-host=lan,nas.lan
mx-host=own.lan
srv-host=_smb._tcp,nas.lan,445,1,2
srv-host=_none._tcp.lan
caa-record=lan,0,issue,ca
dns-rr=nas.lan,44,01:01:ab
dns-rr=nas.lan,13,00
ptr-record=_http._tcp.lan,nas.lan
ptr-record=8.0.0.10.in-addr.arpa,other.lan
server=/corp/10.1.1.1
"#;
    let records = [
        "*.apps.lan A 10.0.0.9",
        "*.v6.lan AAAA fd00::9",
        "mail.lan CNAME mail.example.com.",
        r#"lan TXT "v=spf1 a, mx " "say \"hi\"" "plain""#,
        "lan MX 1 nas.lan.",
        "_smb._tcp.lan SRV 1 2 445 nas.lan.",
        "_none._tcp.lan SRV 0 0 1 .",
        r"lan CAA \# 9 000569737375656361",
        r"nas.lan SSHFP \# 3 0101ab",
        "_http._tcp.lan PTR nas.lan.",
        "8.0.0.10.in-addr.arpa PTR other.lan.",
    ];
    check(text, &records, &[4, 10, 15, 18]);
}

#[test]
fn a_short_target_that_the_file_does_not_define_is_a_device_in_the_domain() {
    let to_device = ["work.lan CNAME laptop.lan."];
    for text in [
        "domain=lan\ncname=work.lan,laptop\n",
        "config dnsmasq\n\toption domain 'lan'\nconfig cname\n\toption cname 'work.lan'\n\toption target 'laptop'\n",
        "[dns]\ndomain = \"lan\"\ncnameRecords = [\"work.lan,laptop\"]\n",
    ] {
        check(text, &to_device, &[]);
    }
    check("cname=work.lan,laptop\n", &["work.lan CNAME laptop."], &[]);
    let text =
        b"domain=lan\nhost-record=nas,10.0.0.7\ncname=files.lan,nas\ncname=work.lan,laptop\n";
    assert_eq!(
        lines(&read(text, Take::Records).unwrap()),
        ["files.lan CNAME nas.", to_device[0]]
    );
}

#[test]
fn openwrt() {
    let text = "config dnsmasq\n\tlist address '/apps.lan/10.0.0.9'\n\
        config srvhost\n\toption srv '_smb._tcp.lan'\n\toption target 'nas.lan'\n\toption port '445'\n\toption weight '5'\n\
        config mxhost\n\toption domain 'lan'\n\toption relay 'nas.lan'\n\toption pref '10'\n";
    let records = [
        "*.apps.lan A 10.0.0.9",
        "_smb._tcp.lan SRV 0 5 445 nas.lan.",
        "lan MX 10 nas.lan.",
    ];
    check(text, &records, &[]);
}

#[test]
fn pi_hole() {
    let text = "[dns]\nhosts = [\"10.0.0.7 nas.lan\"]\ncnameRecords = [\"www.lan,example.com\"]\n\
        [misc]\ndnsmasq_lines = [\"address=/apps.lan/10.0.0.9\"]\n";
    check(
        text,
        &["www.lan CNAME example.com.", "*.apps.lan A 10.0.0.9"],
        &[],
    );
}

#[test]
fn unbound() {
    let text = r#"server:
local-data: "apps.lan. IN A 10.0.0.9"
local-zone: "apps.lan." redirect
local-zone: "empty.lan." redirect
local-data: 'lan. 300 IN TXT "a b" "c"'
local-data: "lan MX 10 nas.lan"
local-data: "lan. NS nas.lan."
"#;
    let records = [
        "*.apps.lan A 10.0.0.9",
        r#"lan 300 TXT "a b" "c""#,
        "lan MX 10 nas.lan.",
    ];
    check(text, &records, &[4, 7]);
}

#[test]
fn escapes_and_suffixes_of_dnsmasq() {
    let text = "txt-record=a.lan,\"a\\tb\\\\n\\q\\n\"\naddress=/*nas.lan/10.0.0.5\n";
    check(text, &[r#"a.lan TXT "a\009b\\n\\q\010""#], &[2]);
}

#[test]
fn mikrotik() {
    let text = r#"/ip dns static
add address=10.0.0.9 match-subdomain=yes name=apps.lan comment=proxy
add address=10.0.0.8 regexp=".*\\.dev\\.lan\$" ttl=5m
add address=10.0.0.8 regexp="^cam[0-9]"
add name=lan text="a b" type=TXT
add mx-exchange=nas.lan mx-preference=10 name=lan type=MX
add name=_smb._tcp.lan srv-port=445 srv-target=nas.lan type=SRV
add disabled=yes name=off.lan text=x type=TXT
"#;
    let records = [
        "*.apps.lan A 10.0.0.9 ; proxy",
        "*.dev.lan 300 A 10.0.0.8",
        r#"lan TXT "a b""#,
        "lan MX 10 nas.lan.",
        "_smb._tcp.lan SRV 0 0 445 nas.lan.",
    ];
    check(text, &records, &[4, 8]);
}

#[test]
fn adguard_home() {
    let text = "user_rules:\n  - '||dev.lan^$dnsrewrite=10.0.0.8'\n  - '||*.x.lan^$dnsrewrite=nas.lan'\n  \
        - '|lan^$dnsrewrite=NOERROR;MX;10 nas.lan'\n  - '||*.kids.lan^$dnsrewrite=10.0.0.1,client=tv'\n\
        filtering:\n  rewrites:\n    - domain: '*.apps.lan'\n      answer: 10.0.0.9\n    \
        - domain: '*.up.lan'\n      answer: A\n";
    let records = [
        "*.dev.lan A 10.0.0.8",
        "*.x.lan CNAME nas.lan.",
        "lan MX 10 nas.lan.",
        "*.apps.lan A 10.0.0.9",
    ];
    check(text, &records, &[5, 10]);
}

#[test]
fn what_adguard_home_ignores_is_left_out_and_the_rule_for_the_node_is_not_listed() {
    let text = r"user_rules:
  - '|a.lan^$dnsrewrite=NOERROR;TXT;x=1,y=2'
  - '|b.lan^$dnsrewrite=NOERROR;TXT;x=1\,y=2'
dns: {upstream_dns: ['[/lan/]127.0.0.1:5300']}
filtering: {rewrites: [{domain: '*.apps.lan', answer: 10.0.0.9}]}
schema_version: 31
";
    check(text, &["b.lan TXT \"x=1,y=2\""], &[2, 5]);

    let foreign = text.replace("127.0.0.1", "10.0.0.53");
    check(&foreign, &["b.lan TXT \"x=1,y=2\""], &[2, 4, 5]);
}

#[test]
fn opnsense_and_pfsense() {
    let text = "<opnsense><OPNsense><unboundplus><hosts>\n\
        <host><hostname>*</hostname><domain>apps.lan</domain><rr>A</rr><server>10.0.0.9</server></host>\n\
        <host><hostname/><domain>lan</domain><rr>MX</rr><mxprio>10</mxprio><mx>nas.lan</mx></host>\n\
        </hosts></unboundplus></OPNsense></opnsense>\n";
    check(text, &["*.apps.lan A 10.0.0.9", "lan MX 10 nas.lan."], &[]);
    let text = "<pfsense><unbound><hosts><host>*</host><domain>apps.lan</domain><ip>10.0.0.9,fd00::9</ip></hosts></unbound></pfsense>";
    check(
        text,
        &["*.apps.lan A 10.0.0.9", "*.apps.lan AAAA fd00::9"],
        &[],
    );
}

#[test]
fn zone_file() {
    let many = "\"x\" ".repeat(20);
    let text = format!(
        "$ORIGIN lan.\n$TTL 1h\n@ NS nas\n  5m IN MX 10 nas ; mail\nnas A 10.0.0.7\n*.apps A 10.0.0.9\n\
         *.web CNAME nas\nwww 30 CNAME example.com.\n@ TXT ( \"a;b\"\n c )\nlong TXT {many}\nnas CNAME example.com.\n"
    );
    let records = [
        "lan 300 MX 10 nas.lan. ; mail",
        "*.apps.lan A 10.0.0.9",
        "*.web.lan CNAME nas.lan.",
        "www.lan 30 CNAME example.com.",
        r#"lan TXT "a;b" "c""#,
        &format!("long.lan TXT {}", many.trim_end()),
    ];
    check(&text, &records, &[3, 12]);
}

#[test]
fn an_invalid_record_of_a_zone_file_or_of_json_rejects_it_unless_it_is_skipped() {
    for text in [
        "lan. MX 10 nas.lan.\nlan. MX nas.lan.\n",
        "lan. MX 10 nas.lan.\nlan. MX 20 relative\n",
        "[{\"name\":\"lan\",\"type\":\"MX\",\"data\":\"10 nas.lan\"},\n{\"name\":\"lan\",\"type\":\"MX\",\"data\":7}]",
    ] {
        let Err(ContentError::Invalid { lines, .. }) = read(text.as_bytes(), Take::Records) else {
            panic!("{text}");
        };
        assert_eq!((lines.total, lines.shown[0].place.line), (1, 2), "{text}");
        let options = Options {
            take: Take::Records,
            invalid: Invalid::Skip,
            ..Options::default()
        };
        let valid = Content::read("-", text.into(), options).unwrap();
        assert_eq!(
            (valid.records.len(), valid.summary.invalid.total),
            (1, 1),
            "{text}"
        );
    }
}

#[test]
fn an_invalid_record_is_the_only_error_of_an_import_of_hosts() {
    for invalid in [r#""data": "x", "ttl": "n/a""#, r#""ttl": 5"#] {
        let text = format!(
            r#"[{{"hostname": "nas.lan", "ip_address": "10.0.0.7"}},
            {{"name": "a.lan", "type": "TXT", "data": "x"}},
            {{"name": "b.lan", "type": "TXT", {invalid}}}]"#
        );
        let Err(ContentError::Invalid { lines, .. }) = read(text.as_bytes(), Take::Hosts) else {
            panic!("{text}");
        };
        let first = &lines.shown[0];
        assert_eq!((lines.total, first.place.line), (1, 3), "{text}");
        assert_eq!(first.reason, "INVALID_RECORD");
    }
}

#[test]
fn the_type_of_a_device_or_of_a_list_makes_no_record() {
    let device = r#"{"name": "nas.lan", "ip": "10.0.0.7", "type": "wired", "data": "2 GB"}"#;
    let list = format!(r#"{{"type": "devices", "data": [{device}]}}"#);
    for text in [device, &list] {
        for take in [Take::Hosts, Take::All] {
            let content = read(text.as_bytes(), take).unwrap();
            assert_eq!((content.summary.hosts, content.records.len()), (1, 0));
        }
    }
}

#[test]
fn json_has_hosts_and_records() {
    let text = r#"[
{"name": "*.apps.lan", "type": "A", "data": "10.0.0.9", "ttl": 5, "tags": ["web"], "enabled": false},
{"hostname": "nas.lan",
 "ip_address": "10.0.0.7"},
{"name": "tv.lan", "type": "A", "data": "10.0.0.8"}
]
"#;
    for file in as_saved(text) {
        let content = read(&file, Take::All).unwrap();
        assert_eq!(lines(&content), ["*.apps.lan 5 A 10.0.0.9"]);
        assert!(!content.records[0].enabled && content.records[0].tags.iter().count() == 1);
        let hosts = hosts_formats::parse(content.format, &content.bytes, Invalid::Reject)
            .unwrap()
            .rows;
        assert_eq!(
            hosts.iter().map(|row| row.place.line).collect::<Vec<_>>(),
            [3, 5]
        );
    }
    let cut = text.trim_end().trim_end_matches(']');
    assert!(read(cut.as_bytes(), Take::All).is_err());
}

#[test]
fn a_ttl_in_json_is_a_number_or_a_text() {
    for ttl in ["300", "300.0", "\"300\"", "\"5m\""] {
        let text = format!(r#"{{"name": " a.lan", "type": "txt", "data": "x", "ttl": {ttl}}}"#);
        let content = read(text.as_bytes(), Take::Records).unwrap();
        assert_eq!(lines(&content), [r#"a.lan 300 TXT "x""#]);
    }
}

#[test]
fn too_many_records_reject_a_file_but_not_its_hosts() {
    let text: String = (0..=RECORDS_MAX)
        .map(|n| format!("address=/ads{n}.example/0.0.0.0\n"))
        .collect();
    assert!(read(text.as_bytes(), Take::All).is_err());
    assert_eq!(
        read(text.as_bytes(), Take::Hosts).unwrap().summary.hosts,
        RECORDS_MAX + 1
    );
}

#[test]
fn without_its_hosts_the_aliases_and_reverse_names_of_a_file_are_records() {
    let text = "nas.lan. A 10.0.0.7\nfiles.lan. 30 CNAME nas.lan.\n\
        7.0.0.10.in-addr.arpa. 40 PTR nas.lan.\n7.0.0.10.in-addr.arpa. PTR tv.lan.\n";
    let content = read(text.as_bytes(), Take::Records).unwrap();
    let records = [
        "files.lan 30 CNAME nas.lan.",
        "7.0.0.10.in-addr.arpa 40 PTR nas.lan.",
        "7.0.0.10.in-addr.arpa PTR tv.lan.",
    ];
    assert_eq!(lines(&content), records);
    assert_eq!(content.summary.omitted.total, 0);
    assert!(read(text.as_bytes(), Take::All).unwrap().records.is_empty());
}

#[test]
fn a_zone_file_has_each_type_in_its_usual_notation() {
    let text = r#"$ORIGIN lan.
nas A 10.0.0.7
    HTTPS 1 . alpn="h2,h3" port=8443 ; the page
    TYPE65 0 @
    SSHFP 4 1 0123456789ABCDEF0123 456789ABCDEF01234567
    DHCID ( AAEB ; a comment
            AQI= )
@   CAA 0 issue "ca.example; note=\"a\""
_dns SVCB 1 nas key700="" port=53
_443._tcp.nas TLSA 3 1 0 abcd
bad HTTPS 1 . port=http
"#;
    for file in as_saved(text) {
        let content = read(&file, Take::All).unwrap();
        let data: Vec<_> = content
            .records
            .iter()
            .map(|row| row.data.notation())
            .collect();
        let expected = [
            r#"1 . alpn="h2,h3" port=8443"#,
            "0 lan.",
            "4 1 0123456789abcdef0123456789abcdef01234567",
            "AAEBAQI=",
            r#"0 issue "ca.example; note=\"a\"""#,
            r#"1 nas.lan. port=53 key700="""#,
            "3 1 0 abcd",
        ];
        assert_eq!(data, expected);
        let omitted = &content.summary.omitted;
        assert_eq!((omitted.total, omitted.shown[0].place.line), (1, 11));
    }
}

#[test]
fn a_line_break_in_the_comment_of_a_record_becomes_a_blank() {
    let text = r#"{"name": "a.lan", "type": "TXT", "data": "x", "comment": "moved\r\nask Kim\n"}
        {"name": "b.lan", "type": "TXT", "data": "x", "comment": " "}"#;
    let content = read(text.as_bytes(), Take::Records).unwrap();
    assert_eq!(
        lines(&content),
        [r#"a.lan TXT "x" ; moved ask Kim"#, r#"b.lan TXT "x""#]
    );
}
