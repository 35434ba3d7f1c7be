//! The counters of the DNS port.

use super::exposition::Page;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Counts the responses of the DNS port by their code, and its transfers.
#[derive(Debug, Default)]
pub struct DnsCounts {
    queries: ByCode,
    updates: ByCode,
    transfers: AtomicU64,
}

#[derive(Debug, Default)]
struct ByCode([AtomicU64; CODES.len()]);

/// The codes that the port sends.
const CODES: [(u16, &str); 12] = [
    (0, "NOERROR"),
    (1, "FORMERR"),
    (2, "SERVFAIL"),
    (3, "NXDOMAIN"),
    (4, "NOTIMP"),
    (5, "REFUSED"),
    (6, "YXDOMAIN"),
    (7, "YXRRSET"),
    (8, "NXRRSET"),
    (9, "NOTAUTH"),
    (10, "NOTZONE"),
    (16, "BADVERS"),
];

impl DnsCounts {
    /// Counts the response to a query, or to a request that is not understood.
    pub fn query(&self, rcode: u16) {
        self.queries.count(rcode);
    }

    /// Counts the response to an update.
    pub fn update(&self, rcode: u16) {
        self.updates.count(rcode);
    }

    /// Counts a complete transfer.
    pub fn transfer(&self) {
        self.transfers.fetch_add(1, Relaxed);
    }

    pub(super) fn write(&self, page: &mut Page) {
        page.counter("dns_queries_total", "DNS queries that were answered.");
        self.queries.write(page);
        page.counter("dns_updates_total", "DNS updates that were answered.");
        self.updates.write(page);
        page.counter("dns_transfers_total", "Complete zone transfers.")
            .value(self.transfers.load(Relaxed));
    }
}

impl ByCode {
    fn count(&self, rcode: u16) {
        let mut counts = CODES.iter().zip(&self.0);
        if let Some((_, count)) = counts.find(|((code, _), _)| *code == rcode) {
            count.fetch_add(1, Relaxed);
        }
    }

    /// Writes NOERROR, and the codes that have occurred.
    fn write(&self, page: &mut Page) {
        for (&(code, name), count) in CODES.iter().zip(&self.0) {
            let count = count.load(Relaxed);
            if code == 0 || count > 0 {
                page.sample(&[("rcode", name)], count);
            }
        }
    }
}
