//! Rate-limited log of rejected connections.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use thiserror::Error;
use tokio::time::Instant;
use tracing::{debug, warn};

use crate::tls_errors;
use identity::uri_name::{Caller, InvalidIdentity};

/// The reason why a connection was closed before its first request.
#[derive(Debug, Error)]
pub(super) enum RejectedConnection {
    /// The handshake failed.
    #[error("the TLS handshake failed")]
    Handshake {
        remote: SocketAddr,
        #[source]
        cause: io::Error,
    },
    /// The handshake took too long.
    #[error("it did not complete the TLS handshake in time")]
    HandshakeTimeout { remote: SocketAddr },
    /// Too many concurrent handshakes; this was the oldest.
    #[error("too many TLS handshakes at once; this was the oldest")]
    Displaced { remote: SocketAddr },
    /// The certificate has no valid identity. The handshake checks this as well.
    #[error("its certificate has no valid identity")]
    NoIdentity {
        remote: SocketAddr,
        #[source]
        cause: InvalidIdentity,
    },
    /// Too many open connections.
    #[error("too many open connections for {caller}: close some")]
    TooManyConnections { remote: SocketAddr, caller: Caller },
    /// Too many machines are joining, or too many from this address.
    #[error("too many machines join the cluster at once: try again in a minute")]
    TooManyJoining { remote: SocketAddr },
}

impl RejectedConnection {
    fn remote(&self) -> SocketAddr {
        match *self {
            Self::Handshake { remote, .. }
            | Self::HandshakeTimeout { remote }
            | Self::Displaced { remote }
            | Self::NoIdentity { remote, .. }
            | Self::TooManyConnections { remote, .. }
            | Self::TooManyJoining { remote } => remote,
        }
    }

    /// Whether the other side closed the connection during the handshake, as port checks and load balancers do.
    fn is_port_check(&self) -> bool {
        use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
        match self {
            Self::Handshake { cause, .. } => matches!(
                cause.kind(),
                UnexpectedEof | ConnectionReset | ConnectionAborted | BrokenPipe
            ),
            _ => false,
        }
    }
}

/// Logs rejected connections: up to [`LINES_MAX`] lines in each [`WINDOW`], then a count of the others.
#[derive(Debug, Default)]
pub(super) struct RejectionLog {
    window: Option<Window>,
}

#[derive(Debug)]
struct Window {
    since: Instant,
    lines: u32,
    suppressed: u64,
}

impl RejectionLog {
    pub(super) fn rejected(&mut self, rejection: &RejectedConnection) {
        let remote = rejection.remote();
        let reason = tls_errors::explain(rejection);
        if rejection.is_port_check() {
            debug!(%remote, reason, "connection closed before its handshake");
        } else if self.admit_line() {
            warn!(%remote, reason, "connection refused");
        }
    }

    pub(super) fn cannot_accept(&mut self, error: &io::Error) {
        if self.admit_line() {
            warn!(
                reason = tls_errors::explain(error),
                "cannot accept connections"
            );
        }
    }

    /// Whether another line fits into the current window. At the start of a window it logs how many lines the previous
    /// one suppressed.
    fn admit_line(&mut self) -> bool {
        let now = Instant::now();
        match &mut self.window {
            Some(window) if now.duration_since(window.since) < WINDOW => {
                let fits = window.lines < LINES_MAX;
                window.lines += u32::from(fits);
                window.suppressed += u64::from(!fits);
                fits
            }
            last => {
                if let Some(Window {
                    suppressed: connections @ 1..,
                    ..
                }) = last
                {
                    warn!(
                        connections,
                        "more connections were refused; these are not listed"
                    );
                }
                *last = Some(Window {
                    since: now,
                    lines: 1,
                    suppressed: 0,
                });
                true
            }
        }
    }
}

/// Enough for every peer and client with a wrong certificate, and too few to fill a router's flash.
const LINES_MAX: u32 = 10;
const WINDOW: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_window_admits_ten_lines() {
        let mut log = RejectionLog::default();
        let written = |log: &mut RejectionLog| (0..100).filter(|_| log.admit_line()).count();
        assert_eq!(written(&mut log), 10);
        assert_eq!(log.window.as_ref().unwrap().suppressed, 90);
        advance(WINDOW).await;
        assert_eq!(written(&mut log), 10);
    }

    #[test]
    fn a_port_check_is_not_logged_as_a_rejection() {
        let remote = SocketAddr::from(([127, 0, 0, 1], 1));
        let ended = |kind: io::ErrorKind| RejectedConnection::Handshake {
            remote,
            cause: kind.into(),
        };
        assert!(ended(io::ErrorKind::UnexpectedEof).is_port_check());
        assert!(!ended(io::ErrorKind::InvalidData).is_port_check());
        assert!(!RejectedConnection::HandshakeTimeout { remote }.is_port_check());
    }
}
