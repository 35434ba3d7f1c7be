//! Generated zones and queries get the same responses from a node and from Knot, except for a [`Difference`].
//!
//! The zone files for Knot come from the generator, not from the node. Names have few different labels, so that wildcards,
//! empty names, underscore labels and chains of CNAME records meet often.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::thread;

use hickory_proto::op::{Edns, Message, OpCode, ResponseCode};
use hickory_proto::rr::{DNSClass, RData, RecordType};
use hosts::HostFields;
use test_support::{seed, size};

use crate::support::dns_port::address;
use crate::support::{Cluster, Knot, SeededRng, wire};

const REVERSE: &str = "10.in-addr.arpa";

/// A row that a node rejects would fail the comparison, and only with a rare seed.
#[test]
fn generated_rows_are_valid_records() {
    for seed in 0..1000 {
        for row in rows(&mut SeededRng::from(seed), "z0.lan", 0) {
            let parsed = HostFields::parse_record(&row.name, &row.kind.to_string(), &row.data);
            assert!(parsed.is_ok(), "seed {seed}: {parsed:?}");
        }
    }
}

#[test]
fn generated_queries_get_the_responses_of_knot() {
    let (zone_count, queries) = size((2, 2000), (10, 50_000));
    let mut rng = SeededRng::from(seed());
    let mut origins: Vec<_> = (0..zone_count).map(|n| format!("z{n}.lan")).collect();
    let rows: Vec<_> = (0..zone_count)
        .flat_map(|n| rows(&mut rng, &origins[n], n))
        .collect();
    origins.push(REVERSE.to_owned());
    let secondary = wire::free_port();
    let table = format!(
        "[dns]\nzones = {origins:?}\nlisten = ['127.0.0.1:0']\ntransfer = ['{secondary}']\n"
    );
    let cluster = Cluster::with(1, &table);
    let add = |words: &[&str], row: &Row| {
        let ttl = row.ttl.to_string();
        let words = [words, &["--ttl", &ttl]].concat();
        cluster.via("n1").run(&words).json();
    };
    // A change of records waits up to 3 s for the secondary, which does not run. The order matters only for hosts.
    for rows in rows.chunks(32) {
        thread::scope(|scope| {
            for row in rows {
                let kind = row.kind.to_string();
                if kind.starts_with('A') && !row.name.starts_with('*') {
                    add(&["host", "add", &row.name, &row.data, "--additional"], row);
                    continue;
                }
                scope.spawn(move || {
                    let mut words = vec!["record", "add", &row.name, &kind];
                    words.extend(row.data.split(' '));
                    add(&words, row);
                });
            }
        });
    }
    let copies = copies(&rows);
    let files: Vec<_> = origins
        .iter()
        .map(|origin| (&**origin, file(origin, &rows, &copies)))
        .collect();
    let knot = Knot::start(&cluster.scratch("knot"), &files, None);
    let node = address(&cluster, "n1");
    for origin in &origins {
        assert_eq!(
            wire::transfer(node, origin),
            wire::transfer(knot.address, origin)
        );
    }
    let mut counts = BTreeMap::<String, usize>::new();
    for _ in 0..queries {
        let (query, is_tcp) = (query(&mut rng, &origins, &rows), rng.below(20) == 0);
        let [mut ours, mut knots] = [node, knot.address].map(|it| Response::of(it, &query, is_tcp));
        // In an authoritative response to loopback, a node copies RD to RA.
        knots.flags[3] = knots.flags[0] && knots.flags[2];
        // With RD, a node keeps a forwarder from caching a chain that ends without data.
        let is_open = !ours.chain.is_empty()
            && ours.answers.len() == ours.chain.len()
            && ![RecordType::CNAME, RecordType::ANY].contains(&query.queries[0].query_type());
        assert_eq!(ours.flags[4], is_open && ours.flags[2], "{query:?}");
        knots.flags[4] = ours.flags[4];
        if ours.flags[4] {
            // RD has also changed the TTL of the last CNAME.
            let mut plain = query.clone();
            plain.metadata.recursion_desired = false;
            let plain = Response::of(node, &plain, is_tcp).answers;
            let without_ttl = |lines: &[String]| {
                let parts = lines.iter().map(|it| Vec::from_iter(it.splitn(3, ' ')));
                BTreeSet::from_iter(parts.map(|it| format!("{} {}", it[0], it[2])))
            };
            assert_eq!(without_ttl(&ours.answers), without_ttl(&plain), "{query:?}");
            ours.answers = plain;
        }
        let outcome = match Difference::between(&query, &ours, &knots) {
            _ if ours == knots => format!(
                "equal, {:?}, {} answers",
                ours.code,
                ours.answers.len().min(2)
            ),
            Some(difference) => format!("{difference:?}"),
            // A node does not compress the target of a CNAME record, and so may truncate a few bytes earlier.
            None if !knots.chain.is_empty()
                && is_whole_over_tcp(node, query.clone(), knot.address) =>
            {
                "TruncatedEarlier".to_owned()
            }
            None => panic!("{query:?}\nours: {ours:#?}\nKnot: {knots:#?}"),
        };
        *counts.entry(outcome).or_default() += 1;
    }
    eprintln!("{counts:#?}");
    let equal = counts
        .iter()
        .filter(|(outcome, _)| outcome.starts_with("equal"));
    assert!(equal.map(|(_, count)| count).sum::<usize>() > queries * 3 / 4);
}

/// Whether both servers give the same response to `query` without RD, the node over TCP.
fn is_whole_over_tcp(node: SocketAddr, mut query: Message, knot: SocketAddr) -> bool {
    query.metadata.recursion_desired = false;
    Response::of(node, &query, true) == Response::of(knot, &query, false)
}

/// What is compared. The additional section is not: Knot adds the addresses of MX and SRV targets, and a node does not.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Response {
    code: ResponseCode,
    /// AA, TC, RD, RA and CD.
    flags: [bool; 5],
    /// Version, and the flag DO.
    edns: Option<(u8, bool)>,
    /// With its letter case.
    question: Vec<String>,
    answers: Vec<String>,
    authorities: Vec<String>,
    /// The targets of the CNAME records, in their order.
    chain: Vec<String>,
}

/// The known differences; docs/reference/dns-server.md lists them.
#[derive(Debug)]
enum Difference {
    /// Both answer ANY with one set, but not with the same.
    OtherSetForAny,
    /// Knot ends a chain after five CNAME records, and a node after eight.
    LongerChain,
    /// A node follows a CNAME record into its other zones.
    ChainIntoOtherZone,
    /// Knot notices a loop through a wildcard only after it has added that record again.
    RecordTwice,
}

impl Difference {
    fn between(query: &Message, ours: &Response, knots: &Response) -> Option<Self> {
        let question = &query.queries[0];
        if (ours.edns, &ours.question) != (knots.edns, &knots.question)
            || knots.code != ResponseCode::NoError
        {
            return None;
        }
        if question.query_type() == RecordType::ANY {
            let has_set = |one: &Response| !one.answers.is_empty() || one.flags[1];
            return (has_set(ours) && has_set(knots)).then_some(Self::OtherSetForAny);
        }
        let mut once = knots.clone();
        once.answers.dedup();
        once.chain.pop();
        if once == *ours && once.answers != knots.answers {
            return Some(Self::RecordTwice);
        }
        let is_truncated = ours.flags[1];
        if !is_truncated && !ours.chain.starts_with(&knots.chain) {
            return None;
        }
        let zone = question.name().to_lowercase().trim_to(2).to_string();
        match knots.chain.last()? {
            last if last.ends_with(".lan.") && !last.ends_with(&zone) => {
                Some(Self::ChainIntoOtherZone)
            }
            _ if knots.chain.len() == 5 => Some(Self::LongerChain),
            _ => None,
        }
    }
}

impl Response {
    fn of(server: SocketAddr, query: &Message, is_tcp: bool) -> Self {
        let request = query.to_vec().unwrap();
        let bytes = match is_tcp {
            true => wire::tcp(server, &request),
            false => wire::udp(server, &request).unwrap(),
        };
        let message = Message::from_vec(&bytes).unwrap();
        let head = &message.metadata;
        // A client discards the records of a truncated response.
        let kept = |records| if head.truncation { &[][..] } else { records };
        let chain = kept(&message.answers)
            .iter()
            .filter_map(|record| match &record.data {
                RData::CNAME(target) => Some(target.0.to_lowercase().to_string()),
                _ => None,
            });
        Self {
            code: head.response_code,
            flags: [
                head.authoritative,
                head.truncation,
                head.recursion_desired,
                head.recursion_available,
                head.checking_disabled,
            ],
            edns: message
                .edns
                .as_ref()
                .map(|edns| (edns.version(), edns.flags().dnssec_ok)),
            question: message
                .queries
                .iter()
                .map(|it| it.name().to_ascii())
                .collect(),
            answers: wire::lines(kept(&message.answers)),
            authorities: wire::lines(kept(&message.authorities)),
            chain: chain.collect(),
        }
    }
}

#[derive(Clone)]
struct Row {
    name: String,
    kind: RecordType,
    data: String,
    ttl: u32,
}

/// `origin`, after up to `depth` of these labels.
fn name(rng: &mut SeededRng, labels: &[&str], depth: usize, origin: &str) -> String {
    let labels = (0..rng.below(depth + 1)).map(|_| format!("{}.", rng.pick(labels)));
    labels.collect::<String>() + origin
}

/// The rows of the zone with this number.
fn rows(rng: &mut SeededRng, origin: &str, number: usize) -> Vec<Row> {
    use RecordType::{A, AAAA, CNAME, MX, SRV, TXT};
    // Chance seldom makes a long chain.
    let chain = (0..7).filter(|_| number == 0).map(|n| Row {
        name: format!("c{n}.chain.{origin}"),
        kind: CNAME,
        data: format!("c{}.chain.{origin}.", n + 1),
        ttl: 60,
    });
    let order = ["*.acme", "_u.a.b.acme"].map(|name| Row {
        name: format!("{name}.{origin}"),
        kind: TXT,
        data: "t".into(),
        ttl: 60,
    });
    let circle = Row {
        name: format!("*.loop.{origin}"),
        kind: CNAME,
        data: format!("x.loop.{origin}."),
        ttl: 60,
    };
    let mut rows: Vec<_> = chain.chain(order).chain([circle]).collect();
    let count = rows.len() + 25;
    while rows.len() < count {
        let owner =
            rng.pick(&["", "", "*."]).to_owned() + &name(rng, &["a", "b", "c", "_u"], 3, origin);
        let domain = rng.pick(&[origin, origin, origin, origin, "z0.lan", "example.com"]);
        let target = name(rng, &["a", "b", "c", "x"], 2, domain);
        let kind = rng.pick(&[A, A, A, AAAA, CNAME, CNAME, CNAME, MX, SRV, TXT]);
        let data = match kind {
            A => format!("10.{number}.{}.{}", rng.below(2), rng.below(4)),
            AAAA => format!("fd00::{}", 1 + rng.below(4)),
            CNAME => format!("{target}."),
            MX => format!("{} {target}.", rng.below(3)),
            SRV => format!("0 0 {} {target}.", rng.below(3)),
            _ => "t".repeat(rng.pick(&[1, 200, 700, 1500])),
        };
        let mut others = rows.iter().filter(|row| row.name == owner);
        let conflicts = others.any(|row| {
            kind == CNAME || row.kind == CNAME || (row.kind, &row.data) == (kind, &data)
        });
        // A node rejects a CNAME to itself, and Knot one at the origin. Longer loops are valid.
        let is_invalid = kind == CNAME && (owner == target || owner == origin);
        if !conflicts && !is_invalid {
            let ttl = rng.pick(&[0, 60, 300]);
            rows.push(Row {
                name: owner,
                kind,
                data,
                ttl,
            });
        }
    }
    rows
}

/// The records with which Knot covers the names that exist only because of underscore labels below them.
fn copies(rows: &[Row]) -> Vec<Row> {
    let ancestors = |name: &str| -> Vec<String> {
        let dots = name.match_indices('.');
        dots.map(|(at, _)| name[at + 1..].to_owned()).collect()
    };
    let hides = |name: &str| {
        let below = rows.iter().filter_map(|row| row.name.strip_suffix(name));
        below
            .into_iter()
            .any(|it| (it.is_empty() || it.ends_with('.')) && !it.contains('_'))
    };
    let names: BTreeSet<_> = rows.iter().flat_map(|row| ancestors(&row.name)).collect();
    let mut copies = Vec::new();
    for name in names.iter().filter(|name| !hides(name)) {
        let encloser = ancestors(name).into_iter().find(|it| hides(it));
        let wildcard = format!("*.{}", encloser.unwrap_or_default());
        for row in rows.iter().filter(|row| row.name == wildcard) {
            copies.extend([name.clone(), format!("*.{name}")].map(|name| Row {
                name,
                ..row.clone()
            }));
        }
    }
    assert!(copies.len() >= 4);
    copies
}

/// The zone file: each set has its lowest TTL, and an address has the reverse name of its first host.
fn file(origin: &str, stored: &[Row], copies: &[Row]) -> String {
    let rows = &[stored, copies].concat();
    let mut text = Knot::APEX.to_owned();
    let mut reverse = BTreeMap::new();
    for Row {
        name, kind, data, ..
    } in rows
    {
        let is_copy = copies.iter().any(|copy| copy.name == *name);
        if *kind == RecordType::A && !name.starts_with('*') && !is_copy {
            reverse.entry(reverse_name(data)).or_insert(name);
        }
        let set = rows
            .iter()
            .filter(|row| (&row.name, row.kind) == (name, *kind));
        let ttl = set.map(|row| row.ttl).min().unwrap();
        let strings = data
            .as_bytes()
            .chunks(255)
            .map(|it| str::from_utf8(it).unwrap());
        if name.ends_with(origin) {
            text += &format!(
                "{name}. {ttl} {kind} {}\n",
                strings.collect::<Vec<_>>().join(" ")
            );
        }
    }
    for (owner, name) in reverse.iter().filter(|_| origin == REVERSE) {
        text += &format!("{owner}. 60 PTR {name}.\n");
    }
    text
}

fn reverse_name(address: &str) -> String {
    address.rsplit('.').collect::<Vec<_>>().join(".") + ".in-addr.arpa"
}

fn query(rng: &mut SeededRng, origins: &[String], rows: &[Row]) -> Message {
    use RecordType::{A, AAAA, ANY, CNAME, HTTPS, MX, NS, PTR, SOA, SRV, TXT, Unknown};
    let (origin, row) = (rng.pick(origins), &rows[rng.below(rows.len())]);
    let kind = rng.pick(&[
        A,
        A,
        A,
        AAAA,
        ANY,
        CNAME,
        HTTPS,
        MX,
        NS,
        PTR,
        SOA,
        SRV,
        TXT,
        Unknown(999),
    ]);
    let (name, kind) = match rng.below(20) {
        0 => (name(rng, &["a", "lan"], 2, ""), kind),
        1 | 2 => (
            name(rng, &["0", "0", "1", "2", "01"], 4, REVERSE),
            rng.pick(&[PTR, PTR, kind]),
        ),
        3 | 4 => {
            let above = row.name.split_once("_u.").map_or(&*origin, |(_, it)| it);
            (name(rng, &["x", "a", "*"], 2, above), rng.pick(&[A, kind]))
        }
        5..10 => (
            row.name.replace('*', rng.pick(&["*", "x", "x.x"])),
            rng.pick(&[row.kind, kind]),
        ),
        _ => (
            name(rng, &["a", "b", "c", "x", "_u", "*", "A", "é"], 4, &origin),
            kind,
        ),
    };
    let name = if rng.below(4) == 0 {
        name.to_ascii_uppercase()
    } else {
        name
    };
    let mut message = wire::query(&name, kind);
    message.metadata.recursion_desired = rng.below(2) == 0;
    message.metadata.checking_disabled = rng.below(10) == 0;
    if rng.below(2) == 0 {
        let edns = message.edns.insert(Edns::new());
        edns.set_max_payload(rng.pick(&[512, 1000, 1232, 4096]));
        edns.set_dnssec_ok(rng.below(4) == 0);
        edns.set_version(u8::from(rng.below(50) == 0));
    }
    match rng.below(100) {
        0 => message.metadata.op_code = OpCode::Status,
        1 => _ = message.queries[0].set_query_class(DNSClass::HS),
        _ => {}
    }
    message
}
