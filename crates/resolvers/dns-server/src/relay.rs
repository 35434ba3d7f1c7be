//! Asks the servers of a [`Relay`], with limits on number and time. It caches nothing: dnsmasq does.

use dns::Transport;
use dns::relay::{Relay, RelayTargets};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The questions that wait for another server.
#[derive(Default)]
pub(super) struct Relays(Arc<Mutex<Vec<Question>>>);

/// A name and a type.
type Question = (String, u16);

/// A relay that has one of the places, until it is dropped.
pub(super) struct OpenRelay {
    relay: Relay,
    /// Where dnsmasq listens.
    resolver: Option<SocketAddr>,
    open: Arc<Mutex<Vec<Question>>>,
}

/// The most open relays. Each has up to four sockets.
const OPEN_MAX: usize = 64;

/// The most open relays for one question. dnsmasq combines equal queries of devices, so more come from a loop.
const EQUAL_MAX: usize = 4;

/// How long a server may be silent before the next one is asked, too.
const NEXT_SERVER_TIME: Duration = Duration::from_millis(400);

/// How long all servers together may take. Devices wait for 5 s.
const RELAY_TIME: Duration = Duration::from_secs(3);

impl Relays {
    /// Gives `relay` a place.
    ///
    /// # Errors
    /// There is none: the response for the client, and its code.
    pub(super) fn admit(
        &self,
        relay: Relay,
        targets: &RelayTargets,
    ) -> Result<OpenRelay, (Vec<u8>, u16)> {
        let (name, kind) = relay.question();
        let question = (name.to_owned(), kind);
        let mut open = self.0.lock();
        let equal = open.iter().filter(|other| **other == question).count();
        if open.len() >= OPEN_MAX || equal >= EQUAL_MAX {
            return Err(relay.failure());
        }
        open.push(question);
        Ok(OpenRelay {
            relay,
            resolver: targets.resolver,
            open: Arc::clone(&self.0),
        })
    }
}

impl OpenRelay {
    /// The response for the client, and its code. The servers are asked as the client has asked the node.
    pub(super) async fn run(self, transport: Transport) -> (Vec<u8>, u16) {
        let response = timeout(RELAY_TIME, self.first_response(transport)).await;
        response
            .ok()
            .flatten()
            .unwrap_or_else(|| self.relay.failure())
    }

    async fn first_response(&self, transport: Transport) -> Option<(Vec<u8>, u16)> {
        let mut unasked = self.relay.servers().iter().peekable();
        let mut asked = FuturesUnordered::new();
        loop {
            asked.extend(unasked.next().map(|server| self.ask(*server, transport)));
            tokio::select! {
                ended = asked.next() => if let Some(response) = ended? {
                    return Some(response);
                },
                () = sleep(NEXT_SERVER_TIME), if unasked.peek().is_some() => {}
            }
        }
    }

    async fn ask(&self, server: SocketAddr, transport: Transport) -> Option<(Vec<u8>, u16)> {
        let reply = self.exchange(server, transport).await.inspect_err(|error| {
            tracing::debug!(%server, %error, "cannot relay a DNS query");
        });
        self.relay.response(&reply.ok()?)
    }

    async fn exchange(&self, server: SocketAddr, transport: Transport) -> io::Result<Vec<u8>> {
        if self.is_resolver_in_lan(server)? {
            return Err(io::Error::other("dnsmasq itself has that address"));
        }
        match transport {
            Transport::Udp => dns_client::ask_over_udp(server, None, self.relay.query()).await,
            Transport::Tcp => dns_client::ask_over_tcp(server, self.relay.query()).await,
        }
    }

    /// Whether `server` is a further address of dnsmasq, such as a virtual IP in resolv.conf. dnsmasq skips it, too.
    fn is_resolver_in_lan(&self, server: SocketAddr) -> io::Result<bool> {
        let may_be = |resolver: SocketAddr| resolver != server && resolver.port() == server.port();
        if server.ip().is_loopback() || !self.resolver.is_some_and(may_be) {
            return Ok(false);
        }
        let source = dns_client::connect_udp(server, None)?.local_addr()?;
        Ok(source.ip() == server.ip())
    }
}

impl Drop for OpenRelay {
    fn drop(&mut self) {
        let mut open = self.open.lock();
        let is_own = |(name, kind): &Question| (name.as_str(), *kind) == self.relay.question();
        if let Some(index) = open.iter().position(is_own) {
            open.swap_remove(index);
        }
    }
}
