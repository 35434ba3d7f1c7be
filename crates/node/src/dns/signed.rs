//! Answers updates and signed requests.

use super::exchange::Exchange;
use dns::{Asker, rcode};
use std::io;

/// The handler of the requests that `dns::answer` defers.
pub(crate) struct Signed;

impl Signed {
    /// The node has no keys: it refuses updates, and answers a signed query as one without a signature.
    pub(super) async fn handle(&self, bytes: &[u8], exchange: &mut Exchange) -> io::Result<()> {
        let asker = Asker {
            verified: Some(0),
            ..exchange.asker
        };
        let mut out = Vec::new();
        if !matches!(
            dns::answer(bytes, &exchange.view(), asker, &mut out),
            dns::Outcome::Deferred
        ) {
            return exchange.answer(bytes, asker, &mut |_| {}).await;
        }
        dns::error_reply(bytes, rcode::REFUSED, &mut out);
        exchange.counts().update(rcode::REFUSED);
        exchange.send(&out).await
    }
}
