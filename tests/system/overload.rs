//! Resource limits under overload, by authenticated clients and by others: the node's memory stays bounded, other
//! clients are served, and afterwards all descriptors are closed.

mod wire;

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use hosts::Role;
use identity::clock::{Clock as _, SystemClock};
use identity::issue::Authority;
use identity::uri_name::ClusterId;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustls::ClientConfig;
use test_support::needs;

use crate::support::{Cluster, wait_for};
use wire::{
    CONTINUATION, DATA, END_HEADERS, HEADERS, PING, RST_STREAM, RawConnection, SETTINGS, head,
    literal,
};

/// Limits for the growth of a node's peak memory (debug build): several times the measurements in `tests/README.md`.
const GROWTH_SMALL: u64 = 12 << 20;
/// For 128 connections with their buffers.
const GROWTH_CONNECTIONS: u64 = 24 << 20;
/// For 64 unread answers with their buffers. Without limits per client they took 142 MiB in a few seconds.
const GROWTH_ANSWERS: u64 = 112 << 20;

/// Limits of `crates/replication/cluster/src/accept.rs`: connections of one client, open handshakes, and the time for a handshake.
const CLIENT_SHARE: usize = 128;
const HANDSHAKES: usize = 64;
const HANDSHAKE_TIME: Duration = Duration::from_secs(5);
/// Allowed delay of the node on a machine under load.
const SLACK: Duration = Duration::from_secs(20);

/// Limit for one write and one read meanwhile: two starts of the program on a machine under load.
const SERVED_WITHIN: Duration = Duration::from_secs(20);

/// Open calls per connection: `crates/replication/cluster/src/limits.rs`.
const CALLS: usize = 128;
/// Unread bytes per connection that hyper accepts. A client that sends more breaks the protocol, and the connection is
/// closed.
const WINDOW: usize = 1 << 20;

const LIST: &str = "/router_hosts.v1.HostsService/ListHosts";
const EXPORT: &str = "/router_hosts.v1.HostsService/ExportHosts";
const IMPORT: &str = "/router_hosts.v1.HostsService/ImportHosts";
const ADD: &str = "/router_hosts.v1.HostsService/AddHost";

/// The node `n1`, with its memory and descriptors before the flood.
struct FloodedNode {
    cluster: Cluster,
    resident: u64,
    descriptors: usize,
    served: u8,
}

impl FloodedNode {
    fn new() -> Self {
        Self::in_cluster(Cluster::of(1))
    }

    fn in_cluster(cluster: Cluster) -> Self {
        let mut flooded = Self {
            cluster,
            resident: 0,
            descriptors: 0,
            served: 0,
        };
        flooded.assert_serves();
        flooded.descriptors = flooded.open();
        flooded.begin();
        flooded
    }

    /// Resets the measurement of memory: the current value is the base for the following peak.
    fn begin(&mut self) {
        // Writing 5 resets the peak (`man 5 proc_pid_clear_refs`). If the kernel does not support this, the old peak
        // stays.
        if let Err(error) = fs::write(self.cluster.proc("n1").join("clear_refs"), "5") {
            eprintln!("cannot reset the peak memory: {error}");
        }
        self.resident = self.memory();
    }

    fn address(&self) -> String {
        self.cluster.address("n1")
    }

    /// TLS configuration with the administrator's certificate.
    fn admin(&self) -> Arc<ClientConfig> {
        let dir = self.cluster.dir();
        wire::client(&dir.join("client"), &dir.join("ca/ca.pem"))
    }

    /// TLS configuration with a new client certificate of the same CA.
    fn new_client(&self, name: &str) -> Arc<ClientConfig> {
        let dir = self.cluster.dir();
        let read = |name: &str| fs::read_to_string(dir.join("ca").join(name)).unwrap();
        let id: ClusterId = self.cluster.id().parse().unwrap();
        let ca = Authority::from_pem(id, &read("ca.pem"), &read("ca.key")).unwrap();
        let day = Duration::from_secs(24 * 60 * 60);
        let issued = ca
            .issue_client(Role::Editor, name, SystemClock.now(), day)
            .unwrap();
        let place = self.cluster.scratch(name);
        fs::create_dir(&place).unwrap();
        fs::write(place.join("cert.pem"), issued.cert_pem).unwrap();
        fs::write(place.join("key.pem"), issued.key_pem).unwrap();
        wire::client(&place, &dir.join("ca/ca.pem"))
    }

    /// Asserts that another client of this node can write and read in time.
    fn assert_serves(&mut self) {
        let began = Instant::now();
        self.served += 1;
        let name = format!("served-{}.lan", self.served);
        let client = self.cluster.via("n1");
        client.add(&name, &format!("10.9.9.{}", self.served));
        assert_eq!(client.get(&name).json()["hostname"], *name);
        let took = began.elapsed();
        assert!(took < SERVED_WITHIN, "a write and a read took {took:?}");
    }

    /// Asserts, before and after serving another client, that the peak memory has grown by less than `growth_max`
    /// bytes, and that at most `taken_max` more descriptors are open.
    fn assert_bounded(&mut self, what: &str, growth_max: u64, taken_max: usize) {
        for _ in 0..2 {
            let growth = self.memory().saturating_sub(self.resident);
            let taken = self.open().saturating_sub(self.descriptors);
            eprintln!("{what}: +{} KiB, +{taken} descriptors", growth >> 10);
            assert!(growth < growth_max, "{what} took {} MiB", growth >> 20);
            assert!(
                taken <= taken_max + OTHERS,
                "{what} took {taken} descriptors"
            );
            self.assert_serves();
        }
    }

    /// Waits until the flood's descriptors are closed, and asserts that the node is healthy.
    fn assert_recovers(mut self) {
        let most = self.descriptors + OTHERS;
        wait_for("the node has closed its descriptors", || {
            match self.open() {
                open if open <= most => Ok(()),
                open => Err(format!("{open} descriptors, {} before", self.descriptors)),
            }
        });
        self.assert_serves();
        self.cluster.until_healthy();
        let log = self.cluster.log("n1");
        assert!(!log.contains("panicked"), "{log}");
    }

    fn memory(&self) -> u64 {
        self.cluster.memory("n1")
    }

    fn open(&self) -> usize {
        fs::read_dir(self.cluster.proc("n1").join("fd"))
            .unwrap()
            .count()
    }
}

/// Descriptors of other clients and of the node's own files.
const OTHERS: usize = 16;

/// Raises the limit of open files of this process.
fn allow_open_files(files: u64) {
    let limit = getrlimit(Resource::Nofile);
    if limit.current.is_some_and(|current| current < files) {
        let more = Rlimit {
            current: Some(files),
            maximum: limit.maximum.map(|maximum| maximum.max(files)),
        };
        let is_raised = setrlimit(Resource::Nofile, more).is_ok();
        needs::met(is_raised, &format!("a limit of {files} open files"));
    }
}

/// Opens one of many connections. Every hundredth waits until the node has accepted all: the system drops those that
/// exceed the queue of the port, and their clients try again only after a second.
fn connect(address: &str, number: usize) -> TcpStream {
    let socket = TcpStream::connect(address).unwrap();
    if number % 100 == 99 {
        wait_for(
            "the node has accepted all connections",
            || match unaccepted(address) {
                0 => Ok(()),
                count => Err(format!("{count} are in the queue")),
            },
        );
    }
    socket
}

/// The length of the queue of a port, from `/proc/net/tcp`, where listening sockets have the state 0A and come first.
fn unaccepted(address: &str) -> u32 {
    let (_, port) = address.rsplit_once(':').unwrap();
    let port = format!(":{:04X}", port.parse::<u16>().unwrap());
    let sockets = BufReader::new(File::open("/proc/net/tcp").unwrap());
    for line in sockets.lines() {
        let line = line.unwrap();
        let fields: Vec<_> = line.split_whitespace().collect();
        if fields[1].ends_with(&port) && fields[3] == "0A" {
            let (_, queue) = fields[4].split_once(':').unwrap();
            return u32::from_str_radix(queue, 16).unwrap();
        }
    }
    panic!("nothing listens at {address}")
}

#[test]
fn silent_connections_and_random_bytes_block_no_other_client() {
    allow_open_files(12_000);
    let mut flooded = FloodedNode::new();
    let address = flooded.address();
    // The node closes the oldest connections without a handshake; their ends in this process stay open.
    let silent: Vec<TcpStream> = (0..10_000)
        .map(|number| connect(&address, number))
        .collect();
    // The node closes the connections above the limit before it serves this client.
    flooded.assert_serves();
    flooded.assert_bounded("10,000 silent connections", GROWTH_SMALL, HANDSHAKES);
    drop(silent);

    let noise: Vec<u8> = (0..=255).cycle().take(64 * 1024).collect();
    let hello = b"GET / HTTP/1.1\r\nhost: router\r\n\r\n";
    let noisy: Vec<TcpStream> = (0..1000)
        .map(|n| {
            let mut socket = connect(&address, n);
            // The node may close the connection before all bytes are sent.
            socket
                .write_all(if n % 2 == 0 { &noise } else { hello })
                .ok();
            socket
        })
        .collect();
    flooded.assert_serves();
    flooded.assert_bounded(
        "1,000 connections with random bytes",
        GROWTH_SMALL,
        HANDSHAKES,
    );
    for mut socket in noisy {
        socket
            .set_read_timeout(Some(Duration::from_secs(30)))
            .unwrap();
        // A TLS alert may come first.
        let mut rest = Vec::new();
        let output = socket.read_to_end(&mut rest);
        assert!(
            output.is_ok()
                || output.is_err_and(|error| error.kind() == std::io::ErrorKind::ConnectionReset)
        );
    }
    flooded.assert_recovers();
}

#[test]
fn a_thousand_connections_for_health_checks_are_limited() {
    const CONNECTIONS: usize = 64; // as in `crates/health/monitoring/src/http/port.rs`
    allow_open_files(2_000);
    // Each change needs both nodes, so it shows that the other one is served, too.
    let mut flooded = FloodedNode::in_cluster(Cluster::of(2));
    let address = flooded.cluster.health("n1");
    let silent: Vec<TcpStream> = (0..1000).map(|number| connect(&address, number)).collect();
    let live = ["health", "live", "--address", &address];
    let answered = flooded.cluster.via_any().run(&live);
    assert_eq!(answered.status, 0, "{}", answered.stderr);
    flooded.assert_bounded(
        "1,000 connections for health checks",
        GROWTH_SMALL,
        CONNECTIONS,
    );
    drop(silent);
    flooded.assert_recovers();
}

#[test]
fn a_handshake_with_one_byte_per_second_ends_after_five_seconds() {
    let mut flooded = FloodedNode::new();
    let address = flooded.address();
    let began = Instant::now();
    // The start of a TLS record of 512 bytes; the node waits for the rest.
    let mut slow: Vec<TcpStream> = (0..60)
        .map(|_| {
            let mut socket = TcpStream::connect(&address).unwrap();
            socket.write_all(&[0x16, 3, 1, 2, 0]).unwrap();
            socket
        })
        .collect();
    let connected = Instant::now();
    let mut seconds = 0;
    while let Some(first) = slow.first_mut() {
        // Returns when the connection is closed, or after one second.
        waits(first, Duration::from_secs(1));
        slow.retain_mut(|socket| waits(socket, SHORTEST) && socket.write_all(&[1]).is_ok());
        let (passed, open) = (began.elapsed(), slow.len());
        assert!(
            open == 60 || passed >= HANDSHAKE_TIME,
            "{open} are open after {passed:?}"
        );
        assert!(
            open == 0 || connected.elapsed() < HANDSHAKE_TIME + SLACK,
            "{open} are still open"
        );
        seconds += 1;
    }
    // The time limit has closed the connections, and not their content.
    assert!(
        seconds < 200,
        "{seconds} bytes were sent, not one per second"
    );
    flooded.assert_bounded("60 slow handshakes", GROWTH_SMALL, HANDSHAKES);
    flooded.assert_recovers();
}

/// Whether the node neither sends data nor closes the connection within `long`.
fn waits(socket: &mut TcpStream, long: Duration) -> bool {
    socket.set_read_timeout(Some(long)).unwrap();
    let result = socket.read(&mut [0; 64]);
    result.is_err_and(|error| {
        use std::io::ErrorKind::{TimedOut, WouldBlock};
        matches!(error.kind(), TimedOut | WouldBlock)
    })
}

/// The shortest possible timeout.
const SHORTEST: Duration = Duration::from_millis(1);

#[test]
fn a_client_that_leaks_connections_blocks_no_other() {
    allow_open_files(2_000);
    let mut flooded = FloodedNode::new();
    let address = flooded.address();
    let leaky = flooded.new_client("leaky");
    let mut held = Vec::new();
    for n in 0..600 {
        // Stopped after the handshake, within the preface, a frame, the headers, or a message.
        let wire = match n % 5 {
            0 => RawConnection::silent(&address, &leaky),
            1 => RawConnection::silent(&address, &leaky)
                .and_then(|mut wire| wire.raw(b"PRI * HT").map(|()| wire)),
            2 => RawConnection::open(&address, &leaky, &[])
                .and_then(|mut wire| wire.raw(&[0, 64, 0]).map(|()| wire)),
            3 => RawConnection::open(&address, &leaky, &[])
                .and_then(|mut wire| wire.frame(HEADERS, 0, 1, &head(ADD)).map(|()| wire)),
            _ => RawConnection::open(&address, &leaky, &[]).and_then(|mut wire| {
                wire.call(1, ADD)?;
                wire.frame(DATA, 0, 1, &[0, 0, 0, 1, 0, 7]).map(|()| wire)
            }),
        };
        // The node closes connections above the client's limit, so some of these calls fail.
        held.extend(wire);
    }
    let taken = flooded.open().saturating_sub(flooded.descriptors);
    assert!(
        taken >= CLIENT_SHARE - OTHERS,
        "only {taken} connections were opened"
    );
    flooded.assert_bounded(
        "a client with 600 connections",
        GROWTH_CONNECTIONS,
        CLIENT_SHARE,
    );
    drop(held);
    flooded.assert_recovers();
}

#[test]
fn ten_thousand_streams_of_one_client_are_limited() {
    let mut flooded = FloodedNode::new();
    // A separate certificate, so that the limit does not affect the administrator's calls.
    let (address, eve) = (flooded.address(), flooded.new_client("eve"));
    let rows: String = (0..5000)
        .map(|n| {
            format!(
                "10.{}.{}.7 host-{n}.example.lan # in rack {n}\n",
                n / 250,
                n % 250
            )
        })
        .collect();
    let file = flooded.cluster.scratch("many.hosts");
    fs::write(&file, rows).unwrap();
    flooded
        .cluster
        .via_any()
        .run(&["host", "import", file.to_str().unwrap()])
        .json();
    flooded.begin();

    // Answers that are not read, with the largest possible windows.
    for (method, what) in [(LIST, "lists"), (EXPORT, "exports")] {
        let mut wire = RawConnection::open(&address, &eve, &[(4, (1 << 31) - 1)]).unwrap();
        wire.frame(8, 0, 0, &((1u32 << 31) - 1 - 65_535).to_be_bytes())
            .unwrap();
        let sent = (0..10_000u32).take_while(|&n| {
            let stream = 2 * n + 1;
            let sent = wire
                .call(stream, method)
                .and_then(|()| wire.message(stream, &[], true));
            sent.is_ok()
        });
        let sent = sent.count();
        assert!(sent > CALLS, "only {sent} {what} were sent");
        flooded.assert_bounded(&format!("{sent} unread {what}"), GROWTH_ANSWERS, 1);
    }
    flooded.assert_recovers();
}

#[test]
fn unfinished_streams_are_not_buffered_without_limit() {
    let mut flooded = FloodedNode::new();
    let (address, admin) = (flooded.address(), flooded.admin());
    // Some imports are accepted and then stop sending; others wait, with as many bytes as a connection may send; and
    // there are more imports than a connection may have.
    let mut imports = RawConnection::open(&address, &admin, &[]).unwrap();
    imports.until_wide().unwrap();
    let chunk = [&[0x0a, 0xf8, 0x3f][..], &[b'#'; WINDOW / CALLS - 8]].concat();
    for n in 0..1000 {
        let stream = 2 * n + 1;
        imports.call(stream, IMPORT).unwrap();
        if (n as usize) < CALLS {
            imports.message(stream, &chunk, false).unwrap();
        }
    }
    flooded.assert_bounded("1,000 unfinished imports", GROWTH_SMALL, 1);

    // Messages that announce up to 4 GiB, or 1 MiB, and send only a few bytes.
    let mut large = RawConnection::open(&address, &admin, &[]).unwrap();
    for n in 0..200 {
        let stream = 2 * n + 1;
        large.call(stream, ADD).unwrap();
        let length: u32 = if n % 2 == 0 { u32::MAX } else { 1 << 20 };
        let begun = [&[0][..], &length.to_be_bytes(), &[7; 64]].concat();
        large.frame(DATA, 0, stream, &begun).unwrap();
    }
    flooded.assert_bounded("200 unfinished messages", GROWTH_SMALL, 2);
    drop((imports, large));
    flooded.assert_recovers();
}

#[test]
fn a_flood_of_cheap_frames_closes_the_connection() {
    let mut flooded = FloodedNode::new();
    let (address, admin) = (flooded.address(), flooded.admin());
    let open = || RawConnection::open(&address, &admin, &[]).unwrap();

    // Headers without an end, then header lists above the limit.
    let mut endless = open();
    endless.frame(HEADERS, 0, 1, &head(ADD)).unwrap();
    let mut more = Vec::new();
    literal(&mut more, "x", &[b'x'; 8000]);
    let went_on = (0..20_000).all(|_| endless.frame(CONTINUATION, 0, 1, &more).is_ok());
    assert!(
        !went_on || endless.is_closed(),
        "160 MB of headers were accepted"
    );
    flooded.assert_bounded("headers without an end", GROWTH_SMALL, 1);

    let mut bomb = open();
    let mut block = head(ADD);
    for n in 0..1000 {
        literal(&mut block, &format!("x-{n}"), &[b'x'; 10]);
    }
    let sent = (0..200u32).take_while(|&stream| {
        let sent = bomb.frame(HEADERS, END_HEADERS, 2 * stream + 1, &block);
        sent.is_ok()
    });
    let sent = sent.count();
    assert!(sent > 0, "no header frame was accepted");
    flooded.assert_bounded(&format!("{sent} calls of 1,000 headers"), GROWTH_SMALL, 2);

    // 20,000 calls that are cancelled at once.
    let mut rapid = open();
    let went_on = (0..20_000).all(|n| {
        let stream = 2 * n + 1;
        rapid.call(stream, LIST).is_ok()
            && rapid.frame(RST_STREAM, 0, stream, &[0, 0, 0, 8]).is_ok()
    });
    assert!(
        !went_on || rapid.is_closed(),
        "20,000 cancelled calls were accepted"
    );
    flooded.assert_bounded("20,000 cancelled calls", GROWTH_SMALL, 3);

    // Pings and settings whose answers are not read.
    let mut asking = open();
    let sent = (0..200_000u32).take_while(|&n| {
        let sent = match n % 2 {
            0 => asking.frame(PING, 0, 0, &[7; 8]),
            _ => asking.frame(SETTINGS, 0, 0, &[]),
        };
        sent.is_ok()
    });
    let sent = sent.count();
    assert!(sent > 1000, "only {sent} pings and settings were sent");
    flooded.assert_bounded(&format!("{sent} pings and settings"), GROWTH_SMALL, 4);

    // Random bytes after a valid handshake.
    let mut garbage: Vec<RawConnection> = (0..50)
        .map(|_| {
            let mut wire = RawConnection::silent(&address, &admin).unwrap();
            let noise: Vec<u8> = (0..=255).cycle().take(16 * 1024).collect();
            // The node may close the connection before all bytes are sent.
            wire.raw(&noise).ok();
            wire
        })
        .collect();
    assert!(garbage.iter_mut().all(RawConnection::is_closed));
    drop((endless, bomb, rapid, asking, garbage));
    flooded.assert_recovers();
}
