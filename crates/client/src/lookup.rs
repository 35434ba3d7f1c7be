//! Resolves node addresses in the background.
//!
//! Without a nameserver, a lookup takes many seconds, and the failed node may be that nameserver. So a lookup continues
//! on its own thread while the client tries the next node.

use super::endpoint::Endpoint;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::sync::Arc;
use tokio::task::spawn_blocking;

/// The running lookups, by the nodes' indices.
#[derive(Default)]
pub(super) struct Lookups(BTreeMap<usize, Lookup>);

/// A future with the addresses of a node. `Arc`, because an [`io::Error`] cannot be cloned.
pub(super) type Lookup = Shared<BoxFuture<'static, Result<Vec<SocketAddr>, Arc<io::Error>>>>;

impl Lookups {
    /// The running lookup of `node`, or a new one.
    pub(super) fn find(&mut self, index: usize, node: &Endpoint) -> Lookup {
        let lookup = self.0.entry(index).or_insert_with(|| look_up(node));
        lookup.clone()
    }

    /// Drops a finished lookup: the next one resolves the name again, because a node may move.
    pub(super) fn forget(&mut self, index: usize) {
        self.0.remove(&index);
    }
}

/// Resolves a node's address with the system's resolver: hosts file, DNS and others.
pub(super) fn look_up(node: &Endpoint) -> Lookup {
    let node = node.clone();
    in_background(move || Ok(node.target().to_socket_addrs()?.collect()))
}

fn in_background(resolve: impl FnOnce() -> io::Result<Vec<SocketAddr>> + Send + 'static) -> Lookup {
    let found = spawn_blocking(resolve);
    let found = found.map(|found| found.map_err(io::Error::other).flatten());
    found.map(|found| found.map_err(Arc::new)).boxed().shared()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;
    use std::time::Duration;
    use tokio::time::timeout;

    #[tokio::test]
    async fn a_slow_lookup_continues_after_a_timeout() {
        let address = SocketAddr::from(([127, 0, 0, 1], 50051));
        let (answer, answered) = mpsc::channel::<()>();
        let slow = in_background(move || {
            answered.recv().map_err(io::Error::other)?;
            Ok(vec![address])
        });
        let mut lookups = Lookups([(0, slow)].into());
        let node: Endpoint = "attic.lan:50051".parse().unwrap();
        let first = timeout(Duration::from_millis(1), lookups.find(0, &node));
        assert!(first.await.is_err());
        answer.send(()).unwrap();
        assert_eq!(lookups.find(0, &node).await.unwrap(), [address]);
    }
}
