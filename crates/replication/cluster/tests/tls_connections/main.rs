//! Tests which callers a node accepts, with real TLS handshakes over in-memory streams.
#![expect(
    clippy::unwrap_used,
    reason = "the helpers of these tests stop them where they fail"
)]

mod accept;
mod files;
mod foreign;
mod handshake;
mod support;
