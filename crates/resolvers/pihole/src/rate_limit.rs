//! The setting `dns.rateLimit`.

use std::time::Duration;

use crate::Document;

/// Pi-hole refuses a client that sends more than `queries` in one `interval`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateLimit {
    pub queries: usize,
    pub interval: Duration,
}

impl RateLimit {
    /// The limit in the text of pihole.toml, or else the default of Pi-hole. `None` if the limit is switched off.
    pub fn of(text: &str) -> Option<Self> {
        let document = Document::parse(text).ok();
        let number = |key| document.as_ref()?.number(key);
        let queries = number("dns.rateLimit.count").unwrap_or(DEFAULT_QUERIES);
        let seconds = number("dns.rateLimit.interval").unwrap_or(DEFAULT_SECONDS);
        (queries > 0 && seconds > 0).then_some(Self {
            queries: queries as usize,
            interval: Duration::from_secs(seconds.into()),
        })
    }
}

const DEFAULT_QUERIES: u32 = 1000;
const DEFAULT_SECONDS: u32 = 60;
