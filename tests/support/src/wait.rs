//! Polls for a state, with a timeout.

use std::thread;
use std::time::{Duration, Instant};

/// Calls `poll` until it succeeds. After [`LIMIT`] it panics with the last error.
#[track_caller]
pub fn wait_for<T>(what: &str, mut poll: impl FnMut() -> Result<T, String>) -> T {
    let begun = Instant::now();
    loop {
        match poll() {
            Ok(found) => return found,
            Err(seen) if begun.elapsed() > LIMIT => {
                panic!(
                    "waited {} s until {what}; last seen: {seen}",
                    LIMIT.as_secs()
                )
            }
            // Many polls start the program, so a long wait polls less often.
            Err(_) => thread::sleep((begun.elapsed() / 5).clamp(INTERVAL_MIN, INTERVAL_MAX)),
        }
    }
}

/// Far above any expected wait, for machines under load.
pub const LIMIT: Duration = Duration::from_secs(90);

const INTERVAL_MIN: Duration = Duration::from_millis(50);
const INTERVAL_MAX: Duration = Duration::from_millis(250);
