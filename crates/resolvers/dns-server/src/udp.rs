//! Answers datagrams, on a thread for each socket.
//!
//! The thread blocks until a request arrives, takes all that wait, and sends their responses together. It looks for a newer
//! state once for each such batch, after it has received it. Updates, signed requests and relayed queries become tasks on the port's runtime.

mod client;

pub(super) use client::Client;

use super::Port;
use super::exchange::{Channel, Exchange};
use super::relay::OpenRelay;
use client::{BATCH, Requests};
use dns::relay::Relay;
use dns::{Outcome, Transport, rcode};
use rustix::net::{Shutdown, shutdown};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, UdpSocket};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::JoinSet;

/// The owner of the thread of a socket. Dropping it ends the thread, and waits for that.
pub(super) struct Thread {
    socket: Arc<UdpSocket>,
    /// Whether the next node reads the same socket.
    is_kept: bool,
    is_stopped: Arc<AtomicBool>,
    handle: Option<JoinHandle<()>>,
}

/// The most updates and signed requests of one address in progress. Further ones get SERVFAIL.
const DEFERRED_MAX: usize = 64;

/// How often the thread looks for a stop on systems where `shutdown` does not wake it.
const STOP_INTERVAL: Duration = Duration::from_millis(100);

/// The same for a kept socket, in case a firewall drops the datagram that wakes the thread.
const KEPT_STOP_INTERVAL: Duration = Duration::from_secs(2);

impl Thread {
    /// Call it on the runtime of the port.
    pub(super) fn start(port: &Arc<Port>, socket: UdpSocket, is_kept: bool) -> io::Result<Self> {
        socket.set_read_timeout(if cfg!(target_os = "linux") {
            is_kept.then_some(KEPT_STOP_INTERVAL)
        } else {
            Some(STOP_INTERVAL)
        })?;
        if client::has_choice(&socket) {
            client::report_addresses(&socket)?;
        }
        let (socket, is_stopped) = (Arc::new(socket), Arc::default());
        let server = Server {
            is_only_for_containers: port.is_only_for_containers(socket.local_addr()),
            port: Arc::clone(port),
            socket: Arc::clone(&socket),
            is_stopped: Arc::clone(&is_stopped),
            runtime: Handle::current(),
        };
        let thread = thread::Builder::new().name("dns-udp".into());
        Ok(Self {
            socket,
            is_kept,
            is_stopped,
            handle: Some(thread.spawn(move || server.serve())?),
        })
    }
}

impl Drop for Thread {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        if self.is_kept {
            // A `shutdown` would last for the next node. The thread ignores an empty datagram.
            let own = self.socket.local_addr();
            let _dropped = own.and_then(|own| self.socket.send_to(&[], own));
        } else {
            // Linux wakes the thread, although it reports that the socket is not connected.
            let _not_connected = shutdown(&self.socket, Shutdown::Read);
        }
        if self.handle.take().is_some_and(|it| it.join().is_err()) {
            tracing::error!("the thread `dns-udp` has panicked");
        }
    }
}

struct Server {
    is_only_for_containers: bool,
    port: Arc<Port>,
    socket: Arc<UdpSocket>,
    is_stopped: Arc<AtomicBool>,
    runtime: Handle,
}

/// The requests whose responses take time.
#[derive(Default)]
struct Tasks {
    deferred: JoinSet<()>,
    relayed: JoinSet<()>,
}

impl Server {
    fn serve(&self) {
        let mut requests = Requests::new(client::has_choice(&self.socket));
        let mut tasks = Tasks::default();
        let (mut responses, mut receivers) = (vec![Vec::new(); BATCH], Vec::with_capacity(BATCH));
        while !self.is_stopped.load(Ordering::SeqCst) {
            match requests.receive(&self.socket) {
                Ok(()) => self.answer(&requests, &mut tasks, &mut receivers, &mut responses),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => tracing::debug!(%error, "cannot receive a DNS request"),
            }
            send(&self.socket, &receivers, &responses);
            receivers.clear();
        }
    }

    /// Adds a receiver for each response that it writes.
    fn answer(
        &self,
        requests: &Requests,
        tasks: &mut Tasks,
        receivers: &mut Vec<Client>,
        responses: &mut [Vec<u8>],
    ) {
        let (port, index) = (&self.port, self.port.index());
        // Most batches are from one resolver.
        let mut last = None::<(IpAddr, _, _, _)>;
        for (bytes, client) in requests.iter() {
            let (source, Some(out)) = (client.source, responses.get_mut(receivers.len())) else {
                return;
            };
            last.take_if(|(ip, ..)| *ip != source.ip());
            let (_, asker, special, targets) = last.get_or_insert_with(|| {
                let asker = port.asker(source, Transport::Udp);
                (
                    source.ip(),
                    asker,
                    port.special_view(index.view(), source, asker),
                    port.relay_targets(asker),
                )
            });
            if self.is_only_for_containers && !asker.is_loopback {
                continue;
            }
            let view = special.as_ref().unwrap_or(index.view());
            if let Some(targets) = targets
                && let Some(relay) = Relay::of(bytes, view, *asker, targets)
            {
                match port.relays.admit(relay, targets) {
                    Ok(relay) => self.relay(&mut tasks.relayed, relay, client),
                    Err((response, code)) => {
                        *out = response;
                        port.counts.query(code);
                        receivers.push(client);
                    }
                }
                continue;
            }
            let outcome = match special {
                None => index.answer(bytes, *asker, out),
                Some(view) => dns::answer(bytes, view, *asker, out),
            };
            let code = match outcome {
                Outcome::Answered(code) => code,
                Outcome::Ignored | Outcome::Transfer(_) => continue,
                Outcome::Deferred => {
                    if self.defer(&mut tasks.deferred, bytes, client) || !asker.is_allowed {
                        continue;
                    }
                    dns::error_reply(bytes, rcode::SERVFAIL, out);
                    rcode::SERVFAIL
                }
            };
            port.counts.query(code);
            receivers.push(client);
        }
    }

    /// Starts the task for a relayed query.
    fn relay(&self, relayed: &mut JoinSet<()>, relay: OpenRelay, client: Client) {
        while relayed.try_join_next().is_some() {}
        let socket = Arc::clone(&self.socket);
        let counts = Arc::clone(&self.port.counts);
        let task = async move {
            let (response, code) = relay.run(Transport::Udp).await;
            counts.query(code);
            if let Err(error) = client.send(&socket, &response) {
                tracing::debug!(%error, "cannot send a DNS response");
            }
        };
        relayed.spawn_on(task, &self.runtime);
    }

    /// Starts the task for an update or a signed request, unless there are too many.
    fn defer(&self, deferred: &mut JoinSet<()>, bytes: &[u8], client: Client) -> bool {
        while deferred.try_join_next().is_some() {}
        if deferred.len() >= DEFERRED_MAX {
            return false;
        }
        let (port, bytes) = (Arc::clone(&self.port), bytes.to_vec());
        let (source, channel) = (
            client.source,
            Channel::Udp(Arc::clone(&self.socket), client),
        );
        let task = async move {
            let mut exchange = Exchange::new(Arc::clone(&port), source, channel);
            if let Err(error) = port.signed.handle(&bytes, &mut exchange).await {
                tracing::debug!(%source, %error, "cannot send a DNS response");
            }
        };
        deferred.spawn_on(task, &self.runtime);
        true
    }
}

/// Sends each response to its receiver. One that cannot be sent is dropped: the client asks again.
fn send(socket: &UdpSocket, receivers: &[Client], responses: &[Vec<u8>]) {
    #[cfg(target_os = "linux")]
    if receivers.len() > 1 && receivers.iter().all(|to| to.asked.is_none()) {
        return send_at_once(socket, receivers, responses);
    }
    for (to, bytes) in receivers.iter().zip(responses) {
        if let Err(error) = to.send(socket, bytes) {
            tracing::debug!(%error, "cannot send a DNS response");
        }
    }
}

/// Sends with one system call, whose wrapper cannot name a source address.
#[cfg(target_os = "linux")]
fn send_at_once(socket: &UdpSocket, receivers: &[Client], responses: &[Vec<u8>]) {
    use rustix::net::{MMsgHdr, SendAncillaryBuffer, SendFlags, SocketAddrAny, sendmmsg};
    use std::io::IoSlice;

    let parts = receivers.iter().zip(responses).map(|(to, bytes)| {
        let (to, bytes) = (SocketAddrAny::from(to.source), [IoSlice::new(bytes)]);
        (to, bytes, SendAncillaryBuffer::default())
    });
    let mut parts: Vec<_> = parts.collect();
    let messages = parts.iter_mut();
    let messages = messages.map(|(to, bytes, control)| MMsgHdr::new_with_addr(to, bytes, control));
    let mut messages: Vec<_> = messages.collect();
    let mut done = 0;
    while let Some(rest) = messages.get_mut(done..).filter(|rest| !rest.is_empty()) {
        done += sendmmsg(socket, rest, SendFlags::DONTWAIT).unwrap_or_else(|error| {
            tracing::debug!(%error, "cannot send a DNS response");
            1
        });
    }
}
