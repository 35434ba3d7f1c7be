//! Requests to the DNS port: nothing panics, a response gets none, and each response is a message within its limit.

use std::sync::{Arc, LazyLock};

use dns::query::Question;
use dns::relay::{Relay, RelayTargets, Upstreams};
use dns::{Asker, Outcome, Transport, UDP_BYTES_MAX, View, Zones};
use hickory_proto::op::Message;
use hosts::{
    Command, Decision, HostFields, Projection, RecordType, Revision, Stamp, Timestamp, decide,
};

/// Answers the bytes for several senders.
pub fn run(bytes: &[u8]) {
    if dns::SecondaryResponse::read(bytes).is_some() {
        assert!(bytes.get(2).is_some_and(|flags| flags & 0x80 != 0));
    }
    relay(bytes);
    for (transport, is_allowed, verified) in [
        (Transport::Udp, false, None),
        (Transport::Udp, true, None),
        (Transport::Udp, true, Some(100)),
        (Transport::Tcp, true, Some(100)),
    ] {
        let asker = Asker {
            transport,
            is_allowed,
            is_loopback: true,
            may_transfer: true,
            verified,
        };
        let mut out = Vec::new();
        match dns::answer(bytes, &VIEW, asker, &mut out) {
            Outcome::Ignored | Outcome::Deferred => assert!(out.is_empty()),
            Outcome::Answered(_) => check(bytes, asker, &out),
            Outcome::Transfer(mut transfer) => {
                assert_eq!(transport, Transport::Tcp);
                while transfer.next(&mut out) {
                    check(bytes, asker, &out);
                }
            }
        }
    }
}

/// Takes the bytes as a request that may be relayed, and as the rest of the replies to some relayed queries.
fn relay(bytes: &[u8]) {
    let asker = Asker {
        transport: Transport::Udp,
        is_allowed: true,
        is_loopback: true,
        may_transfer: false,
        verified: None,
    };
    let upstreams = Upstreams::new(&dnsmasq::Settings::of_file("server=192.0.2.1"), &[]);
    let targets = RelayTargets {
        upstreams: Arc::new(upstreams),
        port: "127.0.0.1:5300".parse().unwrap(),
        resolver: "127.0.0.1:53".parse().ok(),
    };
    if let Some(relay) = Relay::of(bytes, &VIEW, asker, &targets) {
        check(bytes, asker, &relay.failure().0);
    }

    for name in ["a.lan", "d.d.lan", "x.e"] {
        let question = Question::records(1, &name.parse().unwrap(), RecordType::MX).unwrap();
        let relay = Relay::of(question.bytes(), &VIEW, asker, &targets).unwrap();
        let mut reply = relay.query().to_vec();
        // The flags and the number of answers.
        let (head, records) = bytes.split_at(bytes.len().min(3));
        for (place, byte) in [2, 3, 7].into_iter().zip(head) {
            *reply.get_mut(place).unwrap() = *byte;
        }
        reply.extend(records);
        if let Some((response, _)) = relay.response(&reply) {
            assert_eq!(response.get(..2), question.bytes().get(..2));
        }
    }
}

fn check(request: &[u8], asker: Asker, response: &[u8]) {
    assert!(asker.is_allowed && request.get(2).is_some_and(|flags| flags & 0x80 == 0));
    assert_eq!(response.get(..2), request.get(..2));
    let limit = match (asker.transport, Message::from_vec(response).unwrap().edns) {
        (Transport::Tcp, _) => u16::MAX,
        (Transport::Udp, Some(_)) => UDP_BYTES_MAX,
        (Transport::Udp, None) => 512,
    };
    assert!(response.len() + asker.verified.unwrap_or(0) <= limit.into());
    let mut out = Vec::new();
    assert!(matches!(
        dns::answer(response, &VIEW, asker, &mut out),
        Outcome::Ignored
    ));
}

pub(crate) static HOSTS: LazyLock<Projection> = LazyLock::new(|| {
    let rows = [
        ("a.lan", "A", "10.0.0.7"),
        ("a.lan", "AAAA", "fd00::7"),
        ("a.lan", "TXT", &"t".repeat(1100)),
        ("*.b.lan", "CNAME", "a.lan"),
        ("*.c.lan", "CNAME", "c.c.lan"),
        ("d.d.lan", "SRV", "0 0 1 a.lan"),
        ("*.e", "CNAME", "x.lan"),
    ];
    let mut projection = Projection::new();
    for (revision, (name, kind, data)) in (1..).zip(rows) {
        let command = Command::AddHost(HostFields::parse_record(name, kind, data).unwrap());
        let stamp = Stamp {
            at: Timestamp::from_millis(revision),
            clock: None,
            by: "editor:alice".parse().unwrap(),
            from: None,
            request: format!("r{revision}").parse().unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: u128::from(revision) << 64,
        };
        if let Decision::Commit(change) = decide(&projection, &command, stamp).unwrap() {
            projection.apply(Revision::new(revision), &change).unwrap();
        }
    }
    projection
});

static VIEW: LazyLock<View> = LazyLock::new(|| {
    let zones = ["lan", "arpa"].map(|name| name.parse().unwrap());
    View::new(&HOSTS, None, Zones::new(zones.into(), true))
});
