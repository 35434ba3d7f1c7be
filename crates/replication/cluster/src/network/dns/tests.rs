//! Tests with a nameserver that answers, hangs and fails on command.

use super::*;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use tokio::runtime;

const NAME: &str = "nas.lan:50051";

/// A nameserver that returns the queued answers in order, and hangs while the queue is empty. It counts lookups.
struct Nameserver {
    answers: mpsc::Sender<io::Result<Vec<SocketAddr>>>,
    count: Arc<AtomicUsize>,
    dns: DnsCache,
}

impl Nameserver {
    fn new() -> Self {
        let (answers, next) = mpsc::channel();
        let next = Mutex::new(next);
        let count = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&count);
        let dns = DnsCache::with(move |_| {
            counted.fetch_add(1, Ordering::SeqCst);
            let answer = next.lock().recv();
            answer.unwrap_or_else(|_| Err(io::ErrorKind::BrokenPipe.into()))
        });
        Self {
            answers,
            count,
            dns,
        }
    }

    fn answers(&self, last: u8) {
        self.answers.send(Ok(vec![at(last)])).unwrap();
    }

    async fn find(&self) -> io::Result<Vec<SocketAddr>> {
        self.dns.find(NAME).await
    }
}

fn at(last: u8) -> SocketAddr {
    ([10, 0, 0, last], 50051).into()
}

#[tokio::test(start_paused = true)]
async fn the_last_successful_result_is_used_while_a_lookup_hangs() {
    let nameserver = Nameserver::new();
    nameserver.answers(7);
    assert_eq!(nameserver.find().await.unwrap(), [at(7)]);
    for _ in 0..100 {
        assert_eq!(nameserver.find().await.unwrap(), [at(7)]);
    }
    assert!(
        nameserver.count.load(Ordering::SeqCst) <= 2,
        "one at a time"
    );
    nameserver.answers(8);
    while nameserver.find().await.unwrap() != [at(8)] {
        nameserver.answers(8);
    }
}

#[tokio::test]
async fn a_failed_lookup_is_an_error_only_without_an_earlier_success() {
    let nameserver = Nameserver::new();
    let fails = || {
        let failure = io::Error::other("no such name");
        nameserver.answers.send(Err(failure)).unwrap();
    };
    fails();
    let error = nameserver.find().await.unwrap_err();
    assert!(error.to_string().contains("no such name"), "{error}");
    nameserver.answers(7);
    assert_eq!(nameserver.find().await.unwrap(), [at(7)]);
    fails();
    assert_eq!(nameserver.find().await.unwrap(), [at(7)]);
    let empty = nameserver.answers.send(Ok(Vec::new()));
    empty.unwrap();
    assert_eq!(nameserver.find().await.unwrap(), [at(7)]);
}

#[test]
fn hanging_lookups_do_not_block_the_threads_for_files() {
    let runtime = runtime::Builder::new_current_thread()
        .max_blocking_threads(1)
        .enable_all()
        .build()
        .unwrap();
    let nameserver = Nameserver::new();
    runtime.block_on(async {
        let mut asking = Box::pin(nameserver.find());
        assert!(futures::poll!(&mut asking).is_pending());
        let written = tokio::task::spawn_blocking(|| "written").await.unwrap();
        assert_eq!(written, "written");
        nameserver.answers(7);
        assert_eq!(asking.await.unwrap(), [at(7)]);
    });
}

#[tokio::test]
async fn a_literal_address_needs_no_lookup() {
    let nameserver = Nameserver::new();
    let literal = "[fd00::7]:50051";
    let found = nameserver.dns.find(literal).await.unwrap();
    assert_eq!(found, [literal.parse().unwrap()]);
    assert_eq!(nameserver.count.load(Ordering::SeqCst), 0);
}

#[tokio::test(start_paused = true)]
async fn idle_names_are_dropped_at_the_limit_and_further_lookups_are_refused() {
    let nameserver = Nameserver::new();
    let many = || (0..NAMES_MAX).map(|n| format!("n{n}.lan:1"));
    for name in many() {
        nameserver.answers(1);
        nameserver.dns.find(&name).await.unwrap();
    }
    let mut hanging = Vec::new();
    for name in many() {
        let dns = nameserver.dns.clone();
        let mut find = Box::pin(async move { dns.find(&format!("more-{name}")).await });
        assert!(
            futures::poll!(&mut find).is_pending(),
            "the idle names were dropped"
        );
        hanging.push(find);
    }
    let refused = nameserver.find().await.unwrap_err();
    assert!(refused.to_string().contains("64 names"), "{refused}");
}
