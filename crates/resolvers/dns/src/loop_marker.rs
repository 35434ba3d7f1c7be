//! The TXT record that only the resolvers of a cluster answer. A server that returns it forwards queries to them (ADR 82).
//!
//! A host would not do: many routers forward only the local domain, or drop answers with private addresses.

use crate::query::Answer;

/// Its name, outside the domains of a home.
pub const NAME: &str = "loop.router-hosts-check.internal";

/// Its text.
pub const TEXT: &str = "router-hosts";

/// That text on the wire.
pub(crate) const RDATA: &[u8] = b"\x0crouter-hosts";

/// Whether the answer for [`NAME`] has the marker.
pub fn is_in(answer: &Answer) -> bool {
    answer.data.iter().any(|data| data.rdata() == RDATA)
}
