//! Malformed messages, senders outside `allow`, slow clients and floods.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use hickory_proto::rr::RecordType;

use super::{LAN, address};
use crate::support::{Cluster, LIMIT, SeededRng, wire};

fn good() -> Vec<u8> {
    wire::query("lan", RecordType::SOA).to_vec().unwrap()
}

#[track_caller]
fn assert_closed(stream: &mut TcpStream) {
    let read = stream.read(&mut [0]).map_err(|error| error.kind());
    assert!(
        matches!(read, Ok(0) | Err(ErrorKind::ConnectionReset)),
        "{read:?}"
    );
}

#[test]
fn bad_requests_get_an_error_or_nothing_and_block_nobody() {
    let cluster = Cluster::with(1, &format!("{LAN}allow = ['127.0.0.1']\n"));
    let server = address(&cluster, "n1");
    let with_flags = |flags: u8| [&good()[..2], &[flags], &good()[3..]].concat();
    let looped = [&good()[..12], b"\xc0\x0c\0\x01\0\x01"].concat();
    let oversized = [good(), vec![0; 9000]].concat();
    // FORMERR, NOTIMP for the opcode STATUS, and REFUSED for an update without a signature.
    let cut = good()[..15].to_vec();
    for (request, code) in [
        (cut, 1),
        (looped, 1),
        (oversized, 1),
        (with_flags(0x10), 4),
        (with_flags(0x28), 5),
    ] {
        for response in [
            wire::udp(server, &request).unwrap(),
            wire::tcp(server, &request),
        ] {
            assert_eq!(response[3] & 0xf, code, "{request:?}");
            assert!(response.len() <= request.len());
        }
    }

    // Datagrams are answered in order, so the last response shows that the others got none.
    let [outside, inside] =
        ["127.0.0.2:0", "127.0.0.1:0"].map(|from| UdpSocket::bind(from).unwrap());
    outside.send_to(&good(), server).unwrap();
    for request in [
        vec![],
        good()[..11].to_vec(),
        with_flags(0x80),
        with_flags(0x10),
    ] {
        inside.send_to(&request, server).unwrap();
    }
    inside.set_read_timeout(Some(LIMIT)).unwrap();
    let mut response = [0; 512];
    inside.recv(&mut response).unwrap();
    assert_eq!(response[3] & 0xf, 4);
    outside.set_nonblocking(true).unwrap();
    assert_eq!(
        outside.recv(&mut response).unwrap_err().kind(),
        ErrorKind::WouldBlock
    );
    let mut stream = wire::connect(server);
    wire::send(&mut stream, &with_flags(0x80));
    assert_closed(&mut stream);

    // Slow clients take all places, and lose them to one that makes progress.
    let (began, mut active, mut slow) = (Instant::now(), wire::connect(server), Vec::new());
    for _ in 0..40 {
        slow.push(wire::connect(server));
        slow.last().unwrap().write_all(b"\xff\xff\0").unwrap();
        for _ in 0..2 {
            wire::send(&mut active, &good());
        }
        for _ in 0..2 {
            assert_eq!(wire::receive(&mut active)[3] & 0xf, 0);
        }
    }
    assert_eq!(wire::tcp(server, &good())[3] & 0xf, 0);
    slow[..9].iter_mut().for_each(assert_closed);
    assert!(
        began.elapsed() < Duration::from_secs(10),
        "closed by their timeout"
    );
}

#[test]
fn a_client_that_trickles_its_request_is_disconnected_after_ten_seconds() {
    let cluster = Cluster::with(1, LAN);
    let server = address(&cluster, "n1");
    let (began, mut stream) = (Instant::now(), wire::connect(server));
    stream
        .set_read_timeout(Some(Duration::from_secs(1)))
        .unwrap();
    while stream.write_all(b"\xff").is_ok()
        && stream
            .read(&mut [0])
            .is_err_and(|it| it.kind() == ErrorKind::WouldBlock)
    {
        assert!(began.elapsed() < Duration::from_secs(20));
    }
    assert!(began.elapsed() >= Duration::from_secs(10));
}

#[test]
fn a_flood_causes_no_election_and_needs_little_memory() {
    let cluster = Cluster::with(3, LAN);
    cluster.until_healthy();
    let leader = cluster.leader();
    let server = address(&cluster, &leader);
    cluster.via(&leader).add("first.lan", "10.0.0.1");
    let term =
        || cluster.via(&leader).run(&["cluster", "status"]).json()["nodes"][0]["term"].clone();
    let (term_before, memory) = (term(), cluster.memory(&leader));
    let end = Instant::now() + Duration::from_secs(5);
    thread::scope(|scope| {
        scope.spawn(|| flood(server, end));
        for number in (0..).take_while(|_| Instant::now() < end) {
            cluster
                .via(&leader)
                .add(&format!("h{number}.lan"), "10.0.0.2");
        }
    });
    wire::until_answers(server, "h0.lan", RecordType::A, &["h0.lan. 60 A 10.0.0.2"]);
    assert_eq!(term(), term_before);
    let grown = cluster.memory(&leader).saturating_sub(memory);
    assert!(grown < 8 << 20, "{grown} bytes");
}

/// Sends queries and updates with one changed byte, and opens connections that announce a long message.
fn flood(server: SocketAddr, end: Instant) {
    let (socket, mut rng) = (UdpSocket::bind("127.0.0.1:0").unwrap(), SeededRng::from(1));
    let mut connections = Vec::new();
    while Instant::now() < end {
        for flags in [0, 0x28].repeat(500) {
            let mut request = good();
            request[2] = flags;
            let at = rng.below(request.len());
            request[at] = u8::try_from(rng.below(256)).unwrap();
            socket.send_to(&request, server).unwrap();
        }
        if connections.len() < 200 {
            connections.push(wire::connect(server));
            // The node may have closed it already.
            connections.last().unwrap().write_all(&[0xff; 60_000]).ok();
        }
    }
}
