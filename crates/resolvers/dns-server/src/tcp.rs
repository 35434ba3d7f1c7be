//! Answers over TCP (RFC 7766), with a limited number of connections.
//!
//! A further connection replaces the one that has made no progress for longest, so slow clients lock nobody out. Those from
//! outside `allow`, which may only send signed messages, are replaced first, and replace no others.

use super::Port;
use super::exchange::{Channel, Exchange};
use cluster::network::accepted;
use dns::Transport;
use dns_client::{read_message, write_message};
use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet, yield_now};
use tokio::time::{Instant, timeout};

/// The open connections of all addresses.
#[derive(Default)]
pub(super) struct Connections(Vec<Open>);

struct Open {
    task: AbortHandle,
    is_allowed: bool,
    progress: watch::Receiver<Instant>,
}

/// A connection, which transfers messages after their length.
pub(super) struct Stream {
    stream: TcpStream,
    /// When it was opened, or has last transferred a whole message.
    progress: watch::Sender<Instant>,
}

/// The most open connections.
const CONNECTIONS_MAX: usize = 32;

/// How long a client may take to send or to read one message, and how long it may be idle.
pub(super) const MESSAGE_TIME: Duration = Duration::from_secs(10);

/// Answers connections.
pub(super) async fn serve(port: &Arc<Port>, listener: TcpListener) -> Infallible {
    let mut tasks = JoinSet::new();
    let is_only_for_containers = port.is_only_for_containers(listener.local_addr());
    loop {
        let Some((stream, source)) = accepted(listener.accept().await, "a DNS connection").await
        else {
            continue;
        };
        if is_only_for_containers && !port.asker(source, Transport::Tcp).is_loopback {
            continue;
        }
        while tasks.try_join_next().is_some() {}
        admit(port, &mut tasks, stream, source);
        // The new connection gets its turn before further ones can replace it.
        yield_now().await;
    }
}

/// Spawns the task of a connection, if there is room for it.
fn admit(port: &Arc<Port>, tasks: &mut JoinSet<()>, stream: TcpStream, source: SocketAddr) {
    let is_allowed = port.asker(source, Transport::Tcp).is_allowed;
    let mut connections = port.connections.lock();
    if connections.make_room(is_allowed) {
        let (sender, progress) = watch::channel(Instant::now());
        let stream = Stream {
            stream,
            progress: sender,
        };
        connections.0.push(Open {
            task: tasks.spawn(connection(Arc::clone(port), stream, source)),
            is_allowed,
            progress,
        });
    }
}

impl Connections {
    /// Returns whether there is room for a connection, if need be after closing another.
    fn make_room(&mut self, is_allowed: bool) -> bool {
        self.0.retain(|open| !open.task.is_finished());
        if self.0.len() < CONNECTIONS_MAX {
            return true;
        }
        let all = self.0.iter().enumerate();
        let slowest = all
            .filter(|(_, open)| is_allowed || !open.is_allowed)
            .min_by_key(|(_, open)| (open.is_allowed, *open.progress.borrow()));
        let Some((index, _)) = slowest else {
            return false;
        };
        self.0.swap_remove(index).task.abort();
        true
    }
}

async fn connection(port: Arc<Port>, stream: Stream, source: SocketAddr) {
    let nodelay = stream.stream.set_nodelay(true);
    let mut exchange = Exchange::new(port, source, Channel::Tcp(stream));
    let ended = match nodelay {
        Ok(()) => exchange.converse().await,
        failed => failed,
    };
    if let Err(error) = ended {
        tracing::debug!(%source, %error, "a DNS connection has failed");
    }
}

impl Stream {
    /// Reads the next message; `None` if the client has closed the connection.
    pub(super) async fn receive(&mut self) -> io::Result<Option<Vec<u8>>> {
        match timeout(MESSAGE_TIME, read_message(&mut self.stream)).await? {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
            message => {
                self.progress.send_replace(Instant::now());
                message.map(Some)
            }
        }
    }

    pub(super) async fn send(&mut self, message: &[u8]) -> io::Result<()> {
        timeout(MESSAGE_TIME, write_message(&mut self.stream, message)).await??;
        self.progress.send_replace(Instant::now());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn connections_from_outside_allow_are_replaced_first_and_replace_no_others() {
        let (mut tasks, mut connections) = (JoinSet::<()>::new(), Connections::default());
        let mut open = |connections: &mut Connections, is_allowed| {
            let has_room = connections.make_room(is_allowed);
            connections.0.extend(has_room.then(|| Open {
                task: tasks.spawn(std::future::pending()),
                is_allowed,
                progress: watch::channel(Instant::now()).1,
            }));
            has_room
        };
        for number in 1..=CONNECTIONS_MAX {
            assert!(open(&mut connections, number < CONNECTIONS_MAX));
        }
        assert!(open(&mut connections, false));
        assert!(open(&mut connections, true));
        assert!(!open(&mut connections, false));
        assert_eq!(connections.0.len(), CONNECTIONS_MAX);
    }
}
