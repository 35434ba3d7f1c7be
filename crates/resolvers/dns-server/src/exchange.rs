//! The way back to a client, for responses that take time or several messages.

use super::transferred::Recipient;
use super::{Port, tcp, udp};
use dns::relay::Relay;
use dns::{Asker, Outcome, Transport, View, rcode};
use monitoring::http::DnsCounts;
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use tokio::task::yield_now;
use tokio::time::timeout;

/// A connection, or the sender of one datagram.
pub(super) struct Exchange {
    pub(super) source: SocketAddr,
    /// What the client may do without a signature.
    pub(super) asker: Asker,
    port: Arc<Port>,
    channel: Channel,
}

pub(super) enum Channel {
    Udp(Arc<UdpSocket>, udp::Client),
    Tcp(tcp::Stream),
}

/// Appends a signature to a response.
pub(super) type Sign<'a> = &'a mut (dyn FnMut(&mut Vec<u8>) + Send);

/// What has become of a request.
enum Handled {
    Answered,
    Ignored,
    Deferred,
}

impl Exchange {
    pub(super) fn new(port: Arc<Port>, source: SocketAddr, channel: Channel) -> Self {
        let transport = match channel {
            Channel::Udp(..) => Transport::Udp,
            Channel::Tcp(_) => Transport::Tcp,
        };
        Self {
            source,
            asker: port.asker(source, transport),
            port,
            channel,
        }
    }

    /// The view of the newest state that this node has applied.
    pub(super) fn view(&self) -> Arc<View> {
        self.port.view()
    }

    pub(super) fn counts(&self) -> &DnsCounts {
        &self.port.counts
    }

    /// Answers the requests of a connection, until it ends or sends one that gets no response.
    pub(super) async fn converse(&mut self) -> io::Result<()> {
        let port = Arc::clone(&self.port);
        while let Channel::Tcp(stream) = &mut self.channel
            && let Some(bytes) = stream.receive().await?
        {
            match self.respond(&bytes, self.asker, &mut |_| {}).await? {
                Handled::Answered => {}
                Handled::Ignored => break,
                Handled::Deferred => port.signed.handle(&bytes, self).await?,
            }
        }
        Ok(())
    }

    /// Answers a query or a whole transfer from the newest view, and counts it. `sign` gets each message.
    pub(super) async fn answer(
        &mut self,
        bytes: &[u8],
        asker: Asker,
        sign: Sign<'_>,
    ) -> io::Result<()> {
        self.respond(bytes, asker, sign).await.map(drop)
    }

    /// Sends one message.
    pub(super) async fn send(&mut self, message: &[u8]) -> io::Result<()> {
        match &mut self.channel {
            Channel::Udp(socket, client) => client.send(socket, message),
            Channel::Tcp(stream) => stream.send(message).await,
        }
    }

    async fn respond(&mut self, bytes: &[u8], asker: Asker, sign: Sign<'_>) -> io::Result<Handled> {
        let port = Arc::clone(&self.port);
        let usual = self.view();
        let mut view = port
            .special_view(&usual, self.source, asker)
            .unwrap_or(usual);
        if let Some(targets) = port.relay_targets(asker)
            && let Some(relay) = Relay::of(bytes, &view, asker, &targets)
        {
            let (response, code) = match port.relays.admit(relay, &targets) {
                Ok(relay) => relay.run(asker.transport).await,
                Err(failure) => failure,
            };
            self.counts().query(code);
            self.send(&response).await?;
            return Ok(Handled::Answered);
        }

        let mut recipient = Recipient::Other(self.source.ip());
        if port.may_be_own_unbound(self.source, asker) && dns::is_plain_transfer(bytes) {
            recipient = Recipient::OwnUnbound;
            view = Arc::new(port.zones_for_own_unbound(&view));
        }
        let mut out = Vec::new();
        // Several views get the same interim serial.
        let has_true_serial = port.interim_serials.lock().is_empty();
        let last_view;
        let code = match dns::answer(bytes, &view, asker, &mut out) {
            Outcome::Ignored => return Ok(Handled::Ignored),
            Outcome::Deferred => return Ok(Handled::Deferred),
            Outcome::Answered(code) => code,
            // A secondary asks for all its zones at once, so a transfer waits for its place.
            Outcome::Transfer(mut transfer) => {
                if let Ok(Ok(_place)) = timeout(tcp::MESSAGE_TIME, port.transfers.acquire()).await {
                    last_view = port
                        .transferred
                        .lock()
                        .last(recipient, transfer.zone(), &view);
                    if let Some(before) = &last_view {
                        transfer.reduce_to_changes(before);
                    }
                    while transfer.next(&mut out) {
                        sign(&mut out);
                        self.send(&out).await?;
                        yield_now().await;
                    }
                    let (zone, serial) = (transfer.zone(), view.serial());
                    tracing::debug!(to = %self.source, %zone, serial, "zone transferred");
                    if has_true_serial {
                        port.transferred.lock().note(recipient, zone, &view);
                    }
                    self.counts().transfer();
                    return Ok(Handled::Answered);
                }
                dns::error_reply(bytes, rcode::SERVFAIL, &mut out);
                rcode::SERVFAIL
            }
        };
        if code == rcode::REFUSED && dns::is_transfer(bytes) && port.may_log() {
            tracing::warn!(
                source = %self.source.ip(),
                "zone transfer refused: add the address to `transfer` in [dns], or use a key for this zone"
            );
        }
        self.counts().query(code);
        sign(&mut out);
        self.send(&out).await?;
        Ok(Handled::Answered)
    }
}
