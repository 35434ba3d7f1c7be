//! The service that gets alarms and heartbeats, as the nodes reach it. A request is answered here, without segments.

use crate::clock;
use crate::net::Site;
use crate::trace::note;
use cluster::network::Io;
use serde_json::Value;
use std::collections::BTreeMap;
use std::future::pending;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::time::sleep;

/// The service. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct Receiver(Arc<Mutex<State>>);

/// Each destination has an address of its own, so that a failed connection shows what it was for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Destination {
    Alarms = 1,
    Heartbeats = 2,
}

/// What the requests of one node meet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Route {
    #[default]
    Works,
    Slow,
    Refuses,
    Unreachable,
    /// Status 429 with `Retry-After`.
    Limited,
}

/// What the receiver has noticed.
pub(crate) enum Event {
    /// It has accepted this body.
    Message(Value),
    /// This node has ignored `Retry-After`.
    Early(Site),
}

#[derive(Default)]
struct State {
    routes: BTreeMap<Site, Route>,
    /// For the present process of each node.
    failures: BTreeMap<(Site, Destination), Failures>,
    events: Vec<Event>,
    counts: BTreeMap<&'static str, u64>,
}

/// Times are in milliseconds.
#[derive(Clone, Copy, Default)]
struct Failures {
    /// The pause that the manual permits after the last one.
    pause: u64,
    /// The end of that pause.
    next_attempt: u64,
    /// The end of `Retry-After`.
    not_before: u64,
}

/// The delay of a slow answer, in milliseconds.
const SLOW: u64 = 2000;

/// The time after which a node gives up an attempt, in milliseconds.
const ATTEMPT: u64 = 10_000;

/// Longer than the first two pauses of a node.
const RETRY_AFTER_SECONDS: u64 = 25;

impl Destination {
    pub(crate) fn at(address: IpAddr) -> Option<Self> {
        let mut all = [Self::Alarms, Self::Heartbeats].into_iter();
        all.find(|it| it.address() == address)
    }

    pub(crate) fn address(self) -> IpAddr {
        Ipv4Addr::new(10, 8, 0, self as u8).into()
    }
}

impl Receiver {
    pub(crate) fn set_route(&self, node: Site, route: Route) {
        note!("the receiver for n{node}: {route:?}");
        self.state().routes.insert(node, route);
    }

    /// Records that a new process of `node` starts.
    pub(crate) fn forget(&self, node: Site) {
        self.state().failures.retain(|(from, _), _| *from != node);
    }

    /// The time from which `node` can deliver to `destination`, in milliseconds; `None` if its requests fail.
    pub(crate) fn ready_at(&self, node: Site, destination: Destination) -> Option<u64> {
        let state = self.state();
        let failures = state.failures.get(&(node, destination));
        matches!(state.route(node), Route::Works | Route::Slow)
            .then(|| failures.map_or(0, |it| it.next_attempt.max(it.not_before)))
    }

    /// The events since the last call.
    pub(crate) fn events(&self) -> Vec<Event> {
        std::mem::take(&mut self.state().events)
    }

    /// The numbers of accepted and of failed requests.
    pub(crate) fn counts(&self) -> BTreeMap<&'static str, u64> {
        self.state().counts.clone()
    }

    pub(crate) async fn connect(&self, node: Site, destination: Destination) -> io::Result<Io> {
        let route = self.state().attempt(node, destination);
        match route {
            Route::Refuses => return Err(io::ErrorKind::ConnectionRefused.into()),
            Route::Unreachable => pending().await,
            Route::Slow => sleep(Duration::from_millis(SLOW)).await,
            Route::Works | Route::Limited => {}
        }
        let (near, far) = duplex(1 << 16);
        #[expect(
            clippy::disallowed_methods,
            reason = "the task ends with the connection, or with the runtime of the node"
        )]
        tokio::spawn(self.clone().answer(far, route));
        Ok(Box::new(near))
    }

    async fn answer(self, mut stream: DuplexStream, route: Route) -> io::Result<()> {
        let mut request = Vec::new();
        let body: Value = loop {
            if stream.read_buf(&mut request).await? == 0 {
                return Ok(());
            }
            let text = String::from_utf8_lossy(&request);
            if let Some(Ok(body)) = text.split_once("\r\n\r\n").map(|(_, it)| it.parse()) {
                break body;
            }
        };
        if route == Route::Limited {
            let reply = format!("HTTP/1.1 429 \r\nRetry-After: {RETRY_AFTER_SECONDS}\r\n\r\n");
            return stream.write_all(reply.as_bytes()).await;
        }
        note!(
            "received from {}: {} {}",
            body["sender"],
            body["title"],
            body["text"]
        );
        self.state().events.push(Event::Message(body));
        stream.write_all(b"HTTP/1.1 200 \r\n\r\nOK").await
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn route(&self, node: Site) -> Route {
        self.routes.get(&node).copied().unwrap_or_default()
    }

    fn attempt(&mut self, node: Site, destination: Destination) -> Route {
        let (now, route) = (clock::now(), self.route(node));
        let before = self
            .failures
            .remove(&(node, destination))
            .unwrap_or_default();
        if now < before.not_before {
            self.events.push(Event::Early(node));
        }
        let (duration, retry_after) = match route {
            Route::Works | Route::Slow => {
                *self.counts.entry("messages").or_default() += 1;
                // The last pause still explains the time of this message, which a slow route has yet to deliver.
                let ended = Failures { pause: 0, ..before };
                self.failures.insert((node, destination), ended);
                return route;
            }
            Route::Refuses => (0, 0),
            Route::Unreachable => (ATTEMPT, 0),
            Route::Limited => (0, RETRY_AFTER_SECONDS * 1000),
        };
        note!("{destination:?} from n{node}: {route:?}");
        *self.counts.entry("failed_messages").or_default() += 1;
        let pause = (2 * before.pause).clamp(10_000, 300_000);
        let failures = Failures {
            pause,
            next_attempt: now + duration + pause,
            not_before: now + retry_after,
        };
        self.failures.insert((node, destination), failures);
        route
    }
}
