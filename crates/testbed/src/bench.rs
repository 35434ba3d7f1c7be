//! Load tests: writers add hosts and readers read them, for a given time or until Ctrl-C.
//!
//! All tasks share a few connections. The names and addresses of the added hosts identify them, so that they can be
//! deleted again: see [`names`]. Memory does not grow with the length of a run.

pub(crate) mod ack_log;
pub(crate) mod clean;
mod counters;
pub(crate) mod fsync;
pub(crate) mod generate;
mod histogram;
pub(crate) mod names;
mod read_pool;
mod run;
mod targets;
pub(crate) mod verify;
mod worker;

pub(crate) use run::{Load, run};
pub(crate) use targets::Via;

use crate::output::Latency;
use histogram::Histogram;
use std::time::Duration;

/// Makes a row of a report from a histogram; the rate is `count` divided by `time`.
fn latency_row(kind: &'static str, took: &Histogram, count: u64, time: Duration) -> Latency {
    let millis = |took: Duration| took.as_micros() as f64 / 1000.0;
    Latency {
        kind,
        count: took.total(),
        per_second: match time.is_zero() {
            true => 0.0,
            false => count as f64 / time.as_secs_f64(),
        },
        p50_ms: millis(took.quantile(500)),
        p95_ms: millis(took.quantile(950)),
        p99_ms: millis(took.quantile(990)),
        max_ms: millis(took.max()),
    }
}
