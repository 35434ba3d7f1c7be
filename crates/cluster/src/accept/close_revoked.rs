//! Ends open connections whose certificate is revoked.
//!
//! They take no further calls from the revocation on, and are closed a moment later, so that the answers to earlier
//! calls arrive. One of these calls may be the cause: a node also forwards the request to remove itself, and its
//! administrator may have sent it.

use identity::revocation::Revoked;
use identity::uri_name::Principal;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::sleep;

/// Whether the certificate of a connection was revoked after the handshake. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct RevokedLater(Arc<AtomicBool>);

/// Time for the last answers to a node. Within this time it also sends a message, and learns from the answer that it
/// was removed.
const NODE_TIME: Duration = Duration::from_secs(10);

/// Time for the last answers to a client.
const CLIENT_TIME: Duration = Duration::from_millis(500);

impl RevokedLater {
    /// Whether the connection takes no further calls.
    pub fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Completes when the connection of `caller` must be closed. `revoked` completes at the revocation.
    pub(super) fn closing(&self, caller: &Principal, revoked: Revoked) -> Revoked {
        let time = match caller {
            Principal::Node(_) => NODE_TIME,
            Principal::Client(_) => CLIENT_TIME,
        };
        let Self(is_set) = self.clone();
        Box::pin(async move {
            revoked.await;
            is_set.store(true, Ordering::Relaxed);
            sleep(time).await;
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;
    use std::future::ready;
    use tokio::time::advance;

    #[tokio::test(start_paused = true)]
    async fn a_revoked_connection_takes_no_calls_and_stays_open_for_a_moment() {
        let later = RevokedLater::default();
        let mut closing = later.closing(&Principal::Node(7), Box::pin(ready(())));
        assert!(!later.is_set());
        assert!(closing.as_mut().now_or_never().is_none());
        assert!(later.is_set());
        advance(NODE_TIME).await;
        closing.await;
    }
}
