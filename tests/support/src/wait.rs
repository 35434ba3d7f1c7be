//! Polls for a state, with a timeout.

use std::thread;
use std::time::{Duration, Instant};

/// Calls `poll` until it succeeds. After [`LIMIT`] it panics with the last error.
#[track_caller]
pub fn wait_for<T>(what: &str, mut poll: impl FnMut() -> Result<T, String>) -> T {
    let end = Instant::now() + LIMIT;
    loop {
        match poll() {
            Ok(found) => return found,
            Err(seen) if Instant::now() > end => {
                panic!(
                    "waited {} s until {what}; last seen: {seen}",
                    LIMIT.as_secs()
                )
            }
            Err(_) => thread::sleep(INTERVAL),
        }
    }
}

/// Far above any expected wait, for machines under load.
pub const LIMIT: Duration = Duration::from_secs(90);

const INTERVAL: Duration = Duration::from_millis(50);
