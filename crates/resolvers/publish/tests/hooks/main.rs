//! Tests of hooks as real processes, also of those that hang, flood or leave daemons.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    reason = "helpers of tests may fail loudly, too"
)]

mod behaviour;
mod lab;
