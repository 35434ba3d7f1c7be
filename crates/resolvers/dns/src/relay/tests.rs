use super::*;
use crate::answer::tests::{LAN, LOOPBACK, projection, query};
use crate::zone::Zones;
use dnsmasq::Settings;
use hickory_proto::op::ResponseCode;
use hickory_proto::rr::rdata::{A, CNAME, TXT};
use hickory_proto::rr::{RData, Record};

const ROWS: &str = "example.com A 10.0.0.20; git.example.com A 10.0.0.9; shop.example.com TXT hello; \
    *.home.example.com A 10.0.0.20; note.home.example.com TXT a; *._tcp.example.com SRV 0 0 1 nas.lan; \
    30 blog.example.com CNAME pages.other.com; cloud.example.com CNAME nas.lan; nas.lan A 10.0.0.8; \
    a.lan CNAME none.lan; 9.0.0.10.in-addr.arpa PTR nas.lan; zone.example.org A 10.0.0.7";

const SETTINGS: &str = "server=10.9.0.1\nlocal=/lan/";

fn targets(settings: &str) -> RelayTargets {
    RelayTargets {
        upstreams: Arc::new(Upstreams::new(&Settings::of_file(settings), &[])),
        port: "127.0.0.1:5300".parse().unwrap(),
        resolver: "127.0.0.1:53".parse().ok(),
    }
}

fn relay_for(asker: Asker, question: &str, settings: &str) -> Option<Relay> {
    let zones = ["lan", "zone.example.org"].map(|zone| zone.parse().unwrap());
    let view = View::new(&projection(ROWS), None, Zones::new(zones.into(), true));
    let mut request = query(question);
    request.metadata.recursion_desired = true;
    Relay::of(&request.to_vec().unwrap(), &view, asker, &targets(settings))
}

fn relay(question: &str) -> Option<Relay> {
    relay_for(LOOPBACK, question, SETTINGS)
}

/// The reply to the query of `relay`. Each record has the name of the CNAME before it, or else that of the question.
fn reply(relay: &Relay, code: ResponseCode, data: &[RData]) -> Vec<u8> {
    let mut message = Message::from_vec(relay.query()).unwrap().into_response();
    message.metadata.response_code = code;
    let mut owner = message.queries[0].name().clone();
    for data in data {
        message.add_answer(Record::from_rdata(owner.clone(), 300, data.clone()));
        if let RData::CNAME(target) = data {
            owner = target.0.clone();
        }
    }
    message.to_vec().unwrap()
}

/// The code, the answers and the number of SOA records.
fn outcome(question: &str, code: ResponseCode, data: &[RData]) -> String {
    let relay = relay(question).unwrap();
    let Some((bytes, code)) = relay.response(&reply(&relay, code, data)) else {
        return "failed".to_owned();
    };
    let message = Message::from_vec(&bytes).unwrap();
    assert_eq!(u16::from(message.metadata.response_code), code);
    assert_eq!(message.queries, query(question).queries);
    let show = |record: &Record| format!("{} {} {}", record.name, record.ttl, record.data);
    let answers = Vec::from_iter(message.answers.iter().map(show));
    format!(
        "{code} [{}] {}",
        answers.join(", "),
        message.authorities.len()
    )
}

fn alias() -> RData {
    RData::CNAME(CNAME(Name::from_ascii("cdn.other.com.").unwrap()))
}

#[test]
fn only_what_no_row_is_about_is_relayed() {
    let relayed = "example.com. MX, example.com. SOA, git.example.com. TXT, shop.example.com. A, shop.example.com. HTTPS, \
        tv.home.example.com. TXT, _acme-challenge.tv.home.example.com. A, s._domainkey.home.example.com. CNAME, \
        x.note.home.example.com. A, blog.example.com. AAAA, zone.example.org. NS";
    for question in relayed.split(", ") {
        assert!(relay(question).is_some(), "{question}");
        assert!(relay_for(LAN, question, SETTINGS).is_none(), "{question}");
    }

    let owned = "example.com. A, example.com. AAAA, example.com. HTTPS, example.com. SVCB, example.com. CNAME, \
        shop.example.com. TXT, shop.example.com. CNAME, tv.home.example.com. AAAA, note.home.example.com. AAAA, \
        _a._tcp.example.com. SRV, blog.example.com. CNAME, cloud.example.com. TXT, zone.example.org. SOA, example.com. AXFR";
    let without_route = "www.example.com. A, home.example.com. A, other.com. A, nas.lan. TXT, a.lan. A, \
        9.0.0.10.in-addr.arpa. TXT, loop.router-hosts-check.internal. TXT";
    for question in owned.split(", ").chain(without_route.split(", ")) {
        assert!(relay(question).is_none(), "{question}");
    }
}

#[test]
fn a_query_goes_where_dnsmasq_would_send_it() {
    for (settings, expected) in [
        ("server=10.9.0.1\nserver=::1#5335", "10.9.0.1:53 [::1]:5335"),
        ("server=10.9.0.1\nserver=/com/10.9.0.2#54", "10.9.0.2:54"),
        (
            "server=/example.com/10.9.0.2\nserver=/*.example.com/10.9.0.3",
            "10.9.0.3:53",
        ),
        (
            "server=10.9.0.1\nlocal=/com/\nserver=/example.com/#",
            "10.9.0.1:53",
        ),
        (
            "server=10.9.0.1\naddress=/example.com/10.0.0.1",
            "10.9.0.1:53",
        ),
        ("server=10.9.0.1\nlocal=/example.com/", ""),
        ("server=10.9.0.1\nserver=/com/10.9.0.2@tun0", ""),
        ("server=10.9.0.1@eth1\nserver=127.0.0.1\nserver=::1", ""),
        ("server=10.9.0.1\nserver=/example.com/127.0.0.1#5300", ""),
    ] {
        let relay = relay_for(LOOPBACK, "git.example.com. TXT", settings);
        let servers = relay
            .iter()
            .flat_map(Relay::servers)
            .map(ToString::to_string);
        assert_eq!(Vec::from_iter(servers).join(" "), expected, "{settings}");
    }

    let blocking = "server=10.9.0.1\naddress=/example.com/0.0.0.0";
    assert!(relay_for(LOOPBACK, "shop.example.com. A", blocking).is_none());
    let of_container = targets("server=127.0.0.1#5335").upstreams;
    let port = "172.17.0.1:5300".parse().unwrap();
    assert_eq!(of_container.servers("git.example.com", port), []);
}

#[test]
fn no_reply_hides_a_row_of_the_cluster() {
    use ResponseCode::{NXDomain, NoError, Refused, ServFail};
    let text = || RData::TXT(TXT::try_from("pub".to_owned()).unwrap());
    let address = || RData::A(A::new(198, 18, 0, 7));
    let challenge = "_acme-challenge.home.example.com. TXT";
    for (question, code, data, expected) in [
        (
            "git.example.com. TXT",
            NoError,
            vec![text()],
            "0 [git.example.com. 300 pub] 0",
        ),
        (
            "git.example.com. TXT",
            NoError,
            vec![alias(), text()],
            "0 [] 1",
        ),
        ("git.example.com. TXT", NXDomain, vec![], "0 [] 1"),
        ("git.example.com. TXT", ServFail, vec![], "failed"),
        ("shop.example.com. A", NXDomain, vec![], "0 [] 1"),
        (
            "shop.example.com. A",
            NoError,
            vec![alias(), address()],
            "0 [shop.example.com. 300 198.18.0.7] 0",
        ),
        (challenge, NXDomain, vec![], "3 [] 0"),
        (
            challenge,
            NoError,
            vec![alias()],
            "0 [_acme-challenge.home.example.com. 300 cdn.other.com.] 0",
        ),
        (
            "blog.example.com. A",
            NoError,
            vec![alias(), address()],
            "0 [blog.example.com. 30 198.18.0.7] 0",
        ),
        ("blog.example.com. AAAA", NoError, vec![], "0 [] 1"),
        (
            "blog.example.com. A",
            Refused,
            vec![],
            "0 [blog.example.com. 0 pages.other.com.] 0",
        ),
    ] {
        assert_eq!(
            outcome(question, code, &data),
            expected,
            "{question} {data:?}"
        );
    }
}

#[test]
fn the_target_of_a_cname_is_asked_at_the_resolver() {
    let relay = relay("blog.example.com. A").unwrap();
    assert_eq!(relay.servers(), ["127.0.0.1:53".parse().unwrap()]);
    let asked = Message::from_vec(relay.query()).unwrap().queries;
    assert_eq!(asked, query("pages.other.com. A").queries);

    let many = Vec::from_iter((0..40).map(|last| RData::A(A::new(198, 18, 0, last))));
    let (response, _) = relay
        .response(&reply(&relay, ResponseCode::NoError, &many))
        .unwrap();
    assert!(is_truncated(&response) && response.len() <= 512);
}

#[test]
fn a_reply_to_another_query_is_none() {
    let other = relay("example.com. MX").unwrap();
    let relay = relay("git.example.com. TXT").unwrap();
    assert_eq!(
        relay.response(&reply(&other, ResponseCode::NoError, &[])),
        None
    );
    assert_eq!(relay.response(relay.query()), None);

    let mut right = reply(&relay, ResponseCode::NoError, &[alias()]);
    for end in 0..right.len() {
        assert_eq!(relay.response(&right[..end]), None, "{end}");
    }
    right[0] ^= 1;
    assert_eq!(relay.response(&right), None);
}
