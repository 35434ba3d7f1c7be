//! Puts the periodic checks of a process on the same whole seconds, so that an idle machine wakes once for all of them.

use std::sync::LazyLock;
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

use crate::Work;

/// Sleeps until [`next_tick`].
pub fn tick(work: Work, period: Duration) -> Sleep {
    sleep_until(next_tick(work, period))
}

/// The last whole second within `period` from now. A period below a second stays as it is, and so does each one with
/// [`Work::Inline`]: the runs of a simulation must not share an origin.
pub fn next_tick(work: Work, period: Duration) -> Instant {
    static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);

    let latest = Instant::now() + period;
    if work == Work::Inline || period < Duration::from_secs(1) {
        return latest;
    }
    let fraction = latest.saturating_duration_since(*ORIGIN).subsec_nanos();
    latest - Duration::from_nanos(fraction.into())
}
