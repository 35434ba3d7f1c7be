//! Limits of accepting connections: silent callers, leaked connections and missing descriptors do not block others.

use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use cluster::accept;
use cluster::network::{Io, Listener, Network};
use futures::StreamExt;
use futures::future::BoxFuture;
use hosts::Role;
use identity::uri_name::ClusterId;
use tokio::io::AsyncReadExt;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::fmt::MakeWriter;

use crate::support::{ADDRESS, DAY, HealthNode, NOW, Pipes, TestCa, check, peer, remote};

#[tokio::test(start_paused = true)]
async fn a_silent_caller_blocks_no_others_and_is_closed_after_five_seconds() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let began = Instant::now();
    let mut silent = one.network.connect(ADDRESS).await.unwrap();
    one.check(ca.load(&ca.node(2)), peer(1)).await.unwrap();
    assert!(began.elapsed() < Duration::from_secs(1));

    assert_eq!(silent.read(&mut [0]).await.unwrap(), 0);
    assert_eq!(began.elapsed().as_secs(), 5);
}

#[tokio::test(start_paused = true)]
async fn of_too_many_silent_callers_the_oldest_are_closed() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let began = Instant::now();
    let mut silent = Vec::new();
    for _ in 0..200 {
        silent.push(one.network.connect(ADDRESS).await.unwrap());
    }
    one.check(ca.load(&ca.node(2)), peer(1)).await.unwrap();
    for caller in &mut silent[..137] {
        assert_eq!(caller.read(&mut [0]).await.unwrap(), 0);
    }
    assert!(began.elapsed() < Duration::from_secs(1));
    for caller in &mut silent[137..] {
        assert_eq!(caller.read(&mut [0]).await.unwrap(), 0);
    }
    assert_eq!(began.elapsed().as_secs(), 5);
}

#[tokio::test]
async fn a_client_that_leaks_connections_blocks_only_itself() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let leaky = one.dialer(ca.load(&ca.client(Role::Viewer, "leaky")));
    let mut leaked = Vec::new();
    for _ in 0..128 {
        leaked.push(leaky.connect(ADDRESS, peer(1)).await.unwrap());
    }
    let error = leaky.connect(ADDRESS, peer(1)).await.err().unwrap();
    assert!(
        error.to_string().contains("closed the connection"),
        "{error}"
    );
    // The limit is for a role and name together.
    for other in [
        ca.client(Role::Viewer, "careful"),
        ca.client(Role::Editor, "leaky"),
        ca.node(2),
    ] {
        one.check(ca.load(&other), peer(1)).await.unwrap();
    }

    leaked.pop();
    let place = async {
        while leaky.connect(ADDRESS, peer(1)).await.is_err() {
            tokio::task::yield_now().await;
        }
    };
    timeout(Duration::from_secs(10), place).await.unwrap();
}

#[tokio::test]
async fn clients_that_use_all_connections_block_other_clients_but_no_node() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let mut open = Vec::new();
    for n in 0..4 {
        let client = one.dialer(ca.load(&ca.client(Role::Viewer, &format!("c{n}"))));
        for _ in 0..128 {
            open.push(client.connect(ADDRESS, peer(1)).await.unwrap());
        }
    }
    let late = one.dialer(ca.load(&ca.client(Role::Viewer, "late")));
    late.connect(ADDRESS, peer(1)).await.err().unwrap();
    one.check(ca.load(&ca.node(2)), peer(1)).await.unwrap();
}

/// A listener whose first calls fail because the process has no free descriptors.
struct Exhausted {
    inner: Box<dyn Listener>,
    turns: usize,
    tried: Arc<AtomicUsize>,
}

impl Listener for Exhausted {
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Io, SocketAddr)>> {
        Box::pin(async move {
            let tried = self.tried.fetch_add(1, Ordering::Relaxed);
            if tried < self.turns {
                return Err(io::Error::from_raw_os_error(EMFILE));
            }
            self.inner.accept().await
        })
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.inner.local_addr()
    }
}

const EMFILE: i32 = 24;

#[tokio::test(start_paused = true)]
async fn a_listener_without_descriptors_is_retried_once_a_second() {
    let ca = TestCa::new();
    let tried = Arc::new(AtomicUsize::new(0));
    let counted = tried.clone();
    let one = HealthNode::start_behind(ca.load(&ca.node(1)), |inner| {
        Box::new(Exhausted {
            inner,
            turns: 100,
            tried,
        })
    })
    .await;
    let began = Instant::now();
    // The connection waits until descriptors are free; a dialer would give up.
    let mut io = one.network.connect(ADDRESS).await.unwrap();
    assert_eq!(
        io.read(&mut [0]).await.unwrap(),
        0,
        "accepted in the end, and closed because it is silent"
    );
    let waited = began.elapsed();
    assert!(
        waited > Duration::from_secs(90) && waited < Duration::from_secs(110),
        "{waited:?}"
    );
    let tried = counted.load(Ordering::Relaxed);
    assert!((102..110).contains(&tried), "{tried}");
    one.check(ca.load(&ca.node(2)), peer(1)).await.unwrap();
}

#[tokio::test]
async fn a_renewed_certificate_is_used_for_new_connections() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let two = ca.load(&ca.node(2));
    let mut old = one.client(two.clone(), peer(1));
    check(&mut old).await.unwrap();

    let shown = |at_most| {
        let dialer = one.dialer(two.clone());
        async move {
            let stream = dialer.connect(ADDRESS, peer(1)).await.unwrap();
            let (_, session) = stream.get_ref();
            session.peer_certificates().unwrap()[..at_most].to_vec()
        }
    };
    let before = shown(1).await;
    let renewed = ca
        .authority
        .issue_node(1, "attic", &[], NOW, 2 * DAY)
        .unwrap();
    one.tls.send_replace(ca.load(&renewed));
    assert_ne!(shown(1).await, before);
    check(&mut old).await.unwrap();
}

#[tokio::test]
async fn after_a_change_of_the_ca_only_its_own_callers_are_accepted() {
    let (old, new) = (TestCa::new(), TestCa::new());
    let one = HealthNode::start(old.load(&old.node(1))).await;
    let two = new.load_trusting(&new.node(2), &[&old]);
    one.check(two.clone(), peer(1)).await.unwrap_err();
    one.tls.send_replace(new.load(&new.node(1)));
    one.check(two, peer(1)).await.unwrap();
    let three = old.load_trusting(&old.node(3), &[&new]);
    one.check(three, peer(1)).await.unwrap_err();
}

#[tokio::test]
async fn a_stopped_listener_accepts_no_connection() {
    let ca = TestCa::new();
    let network = Pipes::default();
    let listener = network.listen(ADDRESS).await.unwrap();
    let (_tls, current) = watch::channel(ca.load(&ca.node(1)));
    let stop = CancellationToken::new();
    let mut incoming = Box::pin(accept::incoming(listener, current, None, stop.clone()));
    let mut waiting = network.connect(ADDRESS).await.unwrap();
    stop.cancel();
    assert!(incoming.next().await.is_none());
    drop(incoming);
    assert_eq!(waiting.read(&mut [0]).await.unwrap(), 0);
}

#[tokio::test]
async fn a_refused_caller_is_one_log_line_with_address_and_reason() {
    let log = Log::default();
    let subscriber = tracing_subscriber::fmt()
        .with_writer(log.clone())
        .with_ansi(false)
        .finish();
    // Global, for all tests of this process: a callsite caches whether it has a subscriber, from whichever thread uses
    // it first.
    tracing::subscriber::set_global_default(subscriber).unwrap();

    let ca = TestCa::new();
    let other = ca.for_cluster(ClusterId::from_u128(99));
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let mallory = other.load(&other.client(Role::Admin, "mallory"));
    one.check(mallory, peer(1)).await.unwrap_err();

    let lines = log.until("admin/mallory").await;
    assert_eq!(lines.len(), 1, "{lines:?}");
    assert!(lines[0].contains("WARN"), "{lines:?}");
    assert!(lines[0].contains(&remote().to_string()), "{lines:?}");
    assert!(
        lines[0].contains("its certificate is of another cluster"),
        "{lines:?}"
    );
    assert!(lines[0].contains("connection refused"), "{lines:?}");
}

/// The log output.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl Log {
    /// Returns the lines with `text`, as soon as there is one.
    async fn until(&self, text: &str) -> Vec<String> {
        let found = async {
            loop {
                let all = String::from_utf8(self.0.lock().unwrap().clone()).unwrap();
                let lines: Vec<_> = all
                    .lines()
                    .filter(|line| line.contains(text))
                    .map(str::to_owned)
                    .collect();
                if !lines.is_empty() {
                    return lines;
                }
                tokio::task::yield_now().await;
            }
        };
        timeout(Duration::from_secs(10), found).await.unwrap()
    }
}

impl io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for Log {
    type Writer = Self;

    fn make_writer(&'a self) -> Self {
        self.clone()
    }
}
