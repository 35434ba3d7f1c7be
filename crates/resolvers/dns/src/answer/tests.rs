pub(crate) mod leases;
mod secondaries;

use super::*;
use crate::{SecondaryResponse, Zones};
use hickory_proto::op::{Edns, Message, MessageType, OpCode, Query};
use hickory_proto::rr::{Name, RData, Record, RecordType, rdata::SOA};
use hosts::failover::{Policy, Site};
use hosts::{Command, ConflictMode, Decision, HostFields, Projection, Revision, Stamp, Timestamp};
use hosts_formats::hosts_file;

pub(crate) const LAN: Asker = Asker {
    transport: Transport::Udp,
    is_allowed: true,
    is_loopback: false,
    may_transfer: false,
    verified: None,
};
pub(crate) const LOOPBACK: Asker = Asker {
    is_loopback: true,
    ..LAN
};
const SECONDARY: Asker = Asker {
    transport: Transport::Tcp,
    may_transfer: true,
    ..LAN
};

pub(crate) fn apply(projection: &mut Projection, command: &Command) {
    try_apply(projection, command).unwrap();
}

pub(crate) fn try_apply(
    projection: &mut Projection,
    command: &Command,
) -> Result<(), hosts::Rejection> {
    try_apply_as(projection, command, "r")
}

/// The request id begins with `kind`.
pub(crate) fn try_apply_as(
    projection: &mut Projection,
    command: &Command,
    kind: &str,
) -> Result<(), hosts::Rejection> {
    let revision = projection.revision().get() + 1;
    let by = match command {
        Command::Judge(_) => "node:1",
        _ => "admin:alice",
    };
    let stamp = Stamp {
        at: Timestamp::from_millis(revision),
        clock: None,
        by: by.parse().unwrap(),
        from: None,
        request: format!("{kind}-{revision}").parse().unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: u128::from(revision) << 64,
    };
    if let Decision::Commit(change) = hosts::decide(projection, command, stamp)? {
        projection.apply(Revision::new(revision), &change)?;
    }
    Ok(())
}

/// Rows as `NAME TYPE DATA`, separated by `;`. A row may begin with a TTL, or with `off`.
pub(crate) fn projection(rows: &str) -> Projection {
    let mut projection = Projection::new();
    for row in rows.split_terminator(';') {
        let (first, rest) = row.trim().split_once(' ').unwrap();
        let ttl = first.parse().ok().and_then(hosts::Ttl::new);
        let row = if ttl.is_some() || first == "off" {
            rest
        } else {
            row.trim()
        };
        let [name, kind, data] = row.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{row}");
        };
        let mut new = HostFields::parse_record(name, kind, data).unwrap();
        (new.ttl, new.enabled) = (ttl, first != "off");
        apply(&mut projection, &Command::AddHost(new));
    }
    projection
}

pub(crate) fn zones() -> Zones {
    let names = [
        "lan",
        "a.b.lan",
        "10.in-addr.arpa",
        "0.in-addr.arpa",
        "d.f.ip6.arpa",
    ];
    Zones::new(names.map(|name| name.parse().unwrap()).into(), true)
}

fn view(rows: &str) -> View {
    View::new(&projection(rows), None, zones())
}

pub(crate) fn query(question: &str) -> Message {
    let (name, kind) = question.split_once(' ').unwrap();
    let mut message = Message::new(7, MessageType::Query, OpCode::Query);
    let kind = match kind {
        "IXFR" => RecordType::IXFR,
        _ => kind.parse().unwrap(),
    };
    message.add_query(Query::query(Name::from_ascii(name).unwrap(), kind));
    message
}

fn exchange(view: &View, asker: Asker, bytes: &[u8]) -> Vec<Message> {
    let (mut out, mut messages) = (Vec::new(), Vec::new());
    match answer(bytes, view, asker, &mut out) {
        Outcome::Answered(code) => {
            messages.push(Message::from_vec(&out).unwrap());
            assert_eq!(u16::from(messages[0].metadata.response_code), code);
        }
        Outcome::Transfer(mut transfer) => {
            while transfer.next(&mut out) {
                assert!(out.len() < 15 * 1024);
                messages.push(Message::from_vec(&out).unwrap());
            }
        }
        Outcome::Ignored => {}
        Outcome::Deferred => panic!("deferred"),
    }
    messages
}

fn one(view: &View, asker: Asker, message: &Message) -> Message {
    let [response] = exchange(view, asker, &message.to_vec().unwrap())
        .try_into()
        .unwrap();
    response
}

fn line(record: &Record) -> String {
    match &record.data {
        RData::SOA(_) => format!("{} {} SOA", record.name, record.ttl),
        data => format!("{} {} {data}", record.name, record.ttl),
    }
}

/// Compares the code, the answers and the authorities of each response.
#[track_caller]
fn assert_answers(view: &View, asker: Asker, cases: &[(&str, &str)]) {
    for (question, expected) in cases {
        let response = one(view, asker, &query(question));
        let code = u16::from(response.metadata.response_code);
        assert_eq!(
            response.metadata.authoritative,
            code == 0 || code == 3,
            "{question}"
        );
        assert!(!response.metadata.recursion_available);
        let answers = response.answers.iter().map(|it| format!(", {}", line(it)));
        let authorities = response
            .authorities
            .iter()
            .map(|it| format!(" / {}", line(it)));
        let records: String = answers.chain(authorities).collect();
        assert_eq!(format!("{code}{records}"), *expected, "{question}");
    }
}

#[test]
fn a_name_that_exists_without_the_type_gets_an_empty_answer_and_never_nxdomain() {
    let view =
        view("nas.lan A 10.0.0.7; *.apps.lan A 10.0.0.9; x.y.lan TXT t; off old.z.lan A 10.0.0.1");
    let (empty, absent) = ("0 / lan. 5 SOA", "3 / lan. 5 SOA");
    assert_answers(
        &view,
        LAN,
        &[
            ("nas.lan. A", "0, nas.lan. 60 10.0.0.7"),
            ("nas.lan. AAAA", empty),
            ("nas.lan. HTTPS", empty),
            ("web.apps.lan. AAAA", empty),
            ("web.apps.lan. HTTPS", empty),
            ("apps.lan. A", empty),
            ("y.lan. A", empty),
            ("lan. A", empty),
            ("b.lan. A", empty),
            ("tv.lan. A", absent),
            ("x.nas.lan. A", absent),
            ("old.z.lan. A", absent),
            ("z.lan. A", absent),
            ("x\\.y.lan. TXT", absent),
            ("tv.a.b.lan. A", "3 / a.b.lan. 5 SOA"),
            ("lan. SOA", "0, lan. 60 SOA"),
            ("lan. NS", "0, lan. 60 localhost."),
            ("nas.lan. SOA", empty),
        ],
    );
}

#[test]
fn a_wildcard_covers_only_names_that_do_not_exist() {
    let view = view("*.apps.lan A 10.0.0.9; a.web.apps.lan TXT t; db.apps.lan AAAA fd00::1");
    assert_answers(
        &view,
        LAN,
        &[
            ("git.apps.lan. A", "0, git.apps.lan. 60 10.0.0.9"),
            ("a.b.apps.lan. A", "0, a.b.apps.lan. 60 10.0.0.9"),
            ("*.apps.lan. A", "0, *.apps.lan. 60 10.0.0.9"),
            ("web.apps.lan. A", "0 / lan. 5 SOA"),
            ("x.web.apps.lan. A", "3 / lan. 5 SOA"),
            ("db.apps.lan. A", "0 / lan. 5 SOA"),
        ],
    );
}

#[test]
fn only_loopback_gets_names_outside_the_zones() {
    let view = view("*.home.example.com A 10.0.0.9; xlan A 10.0.0.1");
    assert_answers(
        &view,
        LAN,
        &[
            ("tv.home.example.com. A", "5"),
            ("xlan. A", "5"),
            (". SOA", "5"),
        ],
    );
    assert_answers(
        &view,
        LOOPBACK,
        &[
            (
                "tv.home.example.com. A",
                "0, tv.home.example.com. 60 10.0.0.9",
            ),
            ("tv.home.example.com. AAAA", "0 / . 5 SOA"),
            ("example.org. A", "3 / . 5 SOA"),
        ],
    );
    let local = Asker {
        is_loopback: true,
        ..SECONDARY
    };
    assert_answers(&view, local, &[(". AXFR", "9")]);
    let without = View::new(&Projection::new(), None, Zones::default());
    assert_answers(&without, LOOPBACK, &[("example.org. A", "5")]);
}

#[test]
fn only_loopback_gets_the_sample_of_the_port_in_any_domain() {
    let view = view("*.lan A 10.0.0.9");
    let (a, aaaa) = (
        "port.router-hosts-check.lan. A",
        "port.router-hosts-check.lan. AAAA",
    );
    let sample = "0, port.router-hosts-check.lan. 0 192.168.255.254";
    assert_answers(&view, LOOPBACK, &[(a, sample), (aaaa, "0 / lan. 5 SOA")]);
    assert_answers(
        &view,
        LAN,
        &[(a, "0, port.router-hosts-check.lan. 60 10.0.0.9")],
    );
    let without = View::new(&Projection::new(), None, Zones::default());
    assert_answers(&without, LOOPBACK, &[(a, sample), (aaaa, "0")]);
    assert_answers(&without, LAN, &[(a, "5")]);
}

#[test]
fn only_loopback_gets_ra_and_only_with_rd() {
    let view = view("nas.lan A 10.0.0.7");
    for (asker, rd, ra) in [
        (LOOPBACK, true, true),
        (LOOPBACK, false, false),
        (LAN, true, false),
    ] {
        let mut message = query("nas.lan. A");
        message.metadata.recursion_desired = rd;
        assert_eq!(one(&view, asker, &message).metadata.recursion_available, ra);
    }
}

#[test]
fn a_cname_is_followed_as_far_as_the_node_has_authority() {
    let view = view(
        "files.lan CNAME nas.lan; nas.lan A 10.0.0.7; *.w.lan CNAME files.lan; gone.lan CNAME x.a.b.lan; \
         out.lan CNAME example.com; in.lan CNAME nas.example.com; nas.example.com A 10.0.0.8; \
         l1.lan CNAME l2.lan; l2.lan CNAME l1.lan",
    );
    assert_answers(
        &view,
        LOOPBACK,
        &[
            (
                "a.w.lan. A",
                "0, a.w.lan. 60 files.lan., files.lan. 60 nas.lan., nas.lan. 60 10.0.0.7",
            ),
            ("files.lan. AAAA", "0, files.lan. 60 nas.lan. / lan. 5 SOA"),
            ("files.lan. CNAME", "0, files.lan. 60 nas.lan."),
            ("files.lan. ANY", "0, files.lan. 60 nas.lan."),
            ("gone.lan. A", "3, gone.lan. 60 x.a.b.lan. / a.b.lan. 5 SOA"),
            ("out.lan. A", "0, out.lan. 60 example.com."),
            (
                "in.lan. A",
                "0, in.lan. 60 nas.example.com., nas.example.com. 60 10.0.0.8",
            ),
            ("l1.lan. A", "0, l1.lan. 60 l2.lan., l2.lan. 60 l1.lan."),
        ],
    );
}

#[test]
fn a_bare_cname_has_no_ttl_and_tc_only_for_a_dnsmasq_that_would_cache_it() {
    let view = view("out.lan CNAME example.com; files.lan CNAME nas.lan; nas.lan A 10.0.0.7");
    let local = Asker {
        transport: Transport::Tcp,
        ..LOOPBACK
    };
    for (option, asker, question, cd, tc) in [
        ("min-cache-ttl=60", local, "out.lan. A", false, true),
        ("use-stale-cache", local, "out.lan. AAAA", false, true),
        ("neg-ttl=60", local, "out.lan. A", false, false),
        ("use-stale-cache", local, "out.lan. A", true, false),
        ("use-stale-cache", LOOPBACK, "out.lan. A", false, false),
        ("use-stale-cache", SECONDARY, "out.lan. A", false, false),
        ("use-stale-cache", local, "out.lan. CNAME", false, false),
        ("use-stale-cache", local, "files.lan. A", false, false),
        ("use-stale-cache", local, "files.lan. AAAA", false, false),
    ] {
        let settings = dnsmasq::Settings::of_file(option);
        let mut message = query(question);
        message.metadata.recursion_desired = true;
        message.metadata.checking_disabled = cd;
        let response = one(&view.clone().with_cache(Some(&settings)), asker, &message);
        assert_eq!(response.metadata.truncation, tc, "{option} {question}");
        let is_bare = question.starts_with("out.lan. A");
        assert_eq!(response.answers[0].ttl == 0, is_bare, "{question}");
    }
}

#[test]
fn a_cname_at_the_top_of_a_zone_is_ignored() {
    let view = view("nas.lan A 10.0.0.7; lan CNAME nas.lan; top.lan CNAME lan");
    assert_answers(
        &view,
        LAN,
        &[
            ("lan. A", "0 / lan. 5 SOA"),
            ("lan. CNAME", "0 / lan. 5 SOA"),
            ("lan. SOA", "0, lan. 60 SOA"),
            ("top.lan. A", "0, top.lan. 60 lan. / lan. 5 SOA"),
        ],
    );
}

#[test]
fn a_chain_has_at_most_eight_cnames() {
    let chain: String = (0..9)
        .map(|n| format!("c{n}.lan CNAME c{}.lan;", n + 1))
        .collect();
    let view = view(&(chain + "c9.lan A 10.0.0.1"));
    let kinds = |question| {
        let answers = one(&view, LAN, &query(question)).answers;
        (answers.len(), answers.last().unwrap().record_type())
    };
    assert_eq!(kinds("c1.lan. A"), (9, RecordType::A));
    assert_eq!(kinds("c0.lan. A"), (8, RecordType::CNAME));
}

#[test]
fn a_reverse_name_has_its_stored_record_or_the_first_line_of_the_address() {
    let view = view(
        "a.lan A 10.0.0.7; b.lan A 10.0.0.7; c.lan A 10.0.0.8; 8.0.0.10.in-addr.arpa PTR d.lan; \
         e.lan AAAA fd00::7; ads.example A 0.0.0.0",
    );
    let v6 = format!("7.{}d.f.ip6.arpa.", "0.".repeat(29));
    assert_answers(
        &view,
        LAN,
        &[
            (
                "7.0.0.10.in-addr.arpa. PTR",
                "0, 7.0.0.10.in-addr.arpa. 60 a.lan.",
            ),
            (
                "8.0.0.10.in-addr.arpa. PTR",
                "0, 8.0.0.10.in-addr.arpa. 60 d.lan.",
            ),
            (&format!("{v6} PTR"), &format!("0, {v6} 60 e.lan.")),
            ("7.0.0.10.in-addr.arpa. A", "0 / 10.in-addr.arpa. 5 SOA"),
            ("0.0.d.f.ip6.arpa. PTR", "0 / d.f.ip6.arpa. 5 SOA"),
            ("1.10.in-addr.arpa. PTR", "3 / 10.in-addr.arpa. 5 SOA"),
            ("07.0.0.10.in-addr.arpa. PTR", "3 / 10.in-addr.arpa. 5 SOA"),
            ("1.7.0.0.10.in-addr.arpa. PTR", "3 / 10.in-addr.arpa. 5 SOA"),
            ("0.0.0.0.in-addr.arpa. PTR", "3 / 0.in-addr.arpa. 5 SOA"),
        ],
    );
}

#[test]
fn a_set_has_its_lowest_ttl_and_any_gets_one_set() {
    let view = view("300 nas.lan A 10.0.0.7; 20 nas.lan A 10.0.0.8; 0 nas.lan TXT t");
    let set = "0, NaS.Lan. 20 10.0.0.7, NaS.Lan. 20 10.0.0.8";
    assert_answers(&view, LAN, &[("NaS.Lan. A", set), ("NaS.Lan. ANY", set)]);
}

#[test]
fn a_response_beyond_the_limit_is_truncated_and_complete_over_tcp() {
    let rows = |count| {
        (0..count)
            .map(|n| format!("nas.lan A 10.0.0.{n};"))
            .collect::<String>()
    };
    let tcp = Asker {
        transport: Transport::Tcp,
        ..LAN
    };
    let signed = Asker {
        verified: Some(8),
        ..LAN
    };
    // The header and the question have 25 bytes, each record 16, and OPT 11.
    for (count, asker, edns, fits) in [
        (30, LAN, None, true),
        (31, LAN, None, false),
        (30, signed, None, false),
        (74, LAN, Some(4096), true),
        (75, LAN, Some(4096), false),
        (40, LAN, Some(600), false),
        (75, tcp, None, true),
    ] {
        let mut message = query("nas.lan. A");
        if let Some(bytes) = edns {
            message.edns.insert(Edns::new()).set_max_payload(bytes);
        }
        let response = one(&view(&rows(count)), asker, &message);
        let got = (response.metadata.truncation, response.answers.len());
        assert_eq!(
            got,
            if fits { (false, count) } else { (true, 0) },
            "{count}"
        );
        assert_eq!(
            (response.edns.is_some(), response.queries),
            (edns.is_some(), message.queries)
        );
    }
}

/// A query for `lan A` with these counts of records, which follow.
fn raw(flags: u16, counts: [u16; 3], records: &[u8]) -> Vec<u8> {
    let header = [7, flags, 1, counts[0], counts[1], counts[2]].map(u16::to_be_bytes);
    [header.as_flattened(), b"\x03lan\0\0\x01\0\x01", records].concat()
}

const OPT: &[u8] = b"\0\0\x29\x04\xd0\0\0\0\0\0\0";
const TSIG: &[u8] = b"\x01k\0\0\xfa\0\xff\0\0\0\0\0\0";

#[test]
fn a_bad_request_gets_the_error_of_the_standard_or_no_response() {
    let (view, good) = (view(""), raw(0, [0, 0, 1], OPT));
    let code = |bytes: &[u8]| {
        let responses = exchange(&view, LAN, bytes);
        responses
            .first()
            .map(|it| u16::from(it.metadata.response_code))
    };
    assert_eq!(code(&good), Some(0));
    for length in 0..good.len() {
        assert_eq!(
            code(&good[..length]),
            (length >= 12).then_some(1),
            "{length}"
        );
    }
    let with_name = |name: &[u8]| [&raw(0, [0; 3], b"")[..12], name, b"\0\x01\0\x01"].concat();
    let long = |labels| with_name(&[&b"\x01a".repeat(labels)[..], b"\0"].concat());
    for (what, bytes, expected) in [
        ("a response", raw(0x8000, [0; 3], b""), None),
        ("a pointer to itself", with_name(b"\xc0\x0c"), Some(1)),
        (
            "a loop in a record",
            raw(0, [1, 0, 0], b"\xc0\x15\0\x01\0\x01\0\0\0\0\0\0"),
            Some(1),
        ),
        ("a label of another type", with_name(b"\x41a\0"), Some(1)),
        ("the longest name", long(127), Some(5)),
        ("a longer name", long(128), Some(1)),
        (
            "bytes that are no text",
            with_name(b"\x02\xff\0\x03lan\0"),
            Some(3),
        ),
        ("bytes after the end", raw(0, [0; 3], b"\0"), Some(1)),
        ("counts without records", raw(0, [0xffff; 3], b""), Some(1)),
        ("no question", vec![0; 12], Some(1)),
        (
            "two OPT records",
            raw(0, [0, 0, 2], &OPT.repeat(2)),
            Some(1),
        ),
        ("OPT as an answer", raw(0, [1, 0, 0], OPT), Some(1)),
        (
            "a cut option",
            raw(0, [0, 0, 1], b"\0\0\x29\x04\xd0\0\0\0\0\0\x01\0"),
            Some(1),
        ),
        (
            "TSIG before OPT",
            raw(0, [0, 0, 2], &[TSIG, OPT].concat()),
            Some(1),
        ),
        (
            "EDNS 1",
            raw(0, [0, 0, 1], b"\0\0\x29\x04\xd0\0\x01\0\0\0\0"),
            Some(16),
        ),
        ("the opcode STATUS", raw(0x1000, [0; 3], b""), Some(4)),
        ("NOTIFY", raw(0x2000, [0; 3], b""), Some(4)),
        (
            "the class CH",
            [&good[..20], b"\x03", OPT].concat(),
            Some(5),
        ),
    ] {
        assert_eq!(code(&bytes), expected, "{what}");
    }
}

#[test]
fn a_sender_outside_allow_gets_nothing_unless_it_signs() {
    let (view, outside) = (
        view(""),
        Asker {
            is_allowed: false,
            ..LAN
        },
    );
    let outcome =
        |bytes: &[u8], asker| format!("{:?}", answer(bytes, &view, asker, &mut Vec::new()));
    let (update, signed) = (raw(0x2800, [0; 3], b""), raw(0, [0, 0, 1], TSIG));
    for bytes in [&raw(0, [0; 3], b""), &update, &vec![0; 12]] {
        assert_eq!(outcome(bytes, outside), "Ignored");
    }
    assert_eq!(outcome(&signed, outside), "Deferred");
    assert_eq!(outcome(&update, LAN), "Deferred");
    assert_eq!(
        outcome(
            &signed,
            Asker {
                verified: Some(80),
                ..LAN
            }
        ),
        "Answered(0)"
    );
}
