//! Keeps the sockets of the node's DNS port while the node restarts (ADR 79). The service reads them only to refuse what
//! no node has come for.

use dns::local_domain::is_private_server;
use dns::rcode;
use node_config::config::{Config, DnsConfig};
use parking_lot::Mutex;
use publish::root::DnsSockets;
use std::io;
use std::sync::{Arc, Weak};

/// The sockets of the last node. An `Arc` tells them from the same sockets of the next one.
#[derive(Default)]
pub(super) struct KeptSockets(Mutex<Option<Arc<DnsSockets>>>);

impl KeptSockets {
    /// Keeps `sockets` in the place of any others.
    ///
    /// # Errors
    /// They are not those that the servers file leads to.
    pub(super) fn keep(&self, sockets: DnsSockets, config: &Config) -> io::Result<Arc<DnsSockets>> {
        if !are_configured(&sockets, config) {
            return Err(io::Error::other("the sockets have another address"));
        }
        let sockets = Arc::new(sockets);
        *self.0.lock() = Some(Arc::clone(&sockets));
        Ok(sockets)
    }

    pub(super) fn take(&self) -> Option<Arc<DnsSockets>> {
        self.0.lock().take()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().is_none()
    }

    /// Closes sockets that a node with this `config` would not take, and that may be in the way of its own.
    pub(super) fn close_unless_configured(&self, config: &Config) {
        self.0.lock().take_if(|kept| !are_configured(kept, config));
    }

    /// Whether no node has taken or replaced `sockets`.
    pub(super) fn has(&self, sockets: &Weak<DnsSockets>) -> bool {
        let kept = self.0.lock();
        kept.as_ref()
            .is_some_and(|kept| Arc::as_ptr(kept) == sockets.as_ptr())
    }

    /// Refuses the waiting queries and closes `sockets`, unless a node has taken them.
    pub(super) fn close(&self, sockets: &Weak<DnsSockets>) -> io::Result<()> {
        let mut kept = self.0.lock();
        match kept.take_if(|kept| Arc::as_ptr(kept) == sockets.as_ptr()) {
            Some(sockets) => refuse_waiting(&sockets),
            None => Ok(()),
        }
    }
}

fn are_configured(sockets: &DnsSockets, config: &Config) -> bool {
    let address = config.dns.as_ref().and_then(DnsConfig::socket_for_dnsmasq);
    address.is_some()
        && sockets.udp.local_addr().ok() == address
        && sockets.tcp.local_addr().ok() == address
}

/// Lets the devices ask their next resolver now. Closing resets the connections over TCP.
fn refuse_waiting(sockets: &DnsSockets) -> io::Result<()> {
    sockets.udp.set_nonblocking(true)?;
    let mut query = [0; dns_client::DATAGRAM_BYTES_MAX];
    let mut response = Vec::new();
    for _ in 0..WAITING_MAX {
        let (length, source) = match sockets.udp.recv_from(&mut query) {
            Err(cause) if cause.kind() == io::ErrorKind::WouldBlock => break,
            received => received?,
        };
        let query = query.get(..length).unwrap_or_default();
        if is_private_server(source.ip()) && dns::error_reply(query, rcode::REFUSED, &mut response)
        {
            sockets.udp.send_to(&response, source)?;
        }
    }
    Ok(())
}

/// More than the default buffer of a socket takes.
const WAITING_MAX: usize = 1024;
