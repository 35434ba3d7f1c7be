//! The pauses between attempts to take the file.
//!
//! The first attempts follow each other quickly, because changes wait for them. The folder may be gone for days, or the
//! other node may have the file: then an attempt every ten seconds is enough.

use crate::backoff::Backoff;
use std::time::Duration;
use tokio::time::Instant;

/// The attempts since the other node was last heard.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    last: Option<Instant>,
    /// How long after `last` the next one may begin.
    pause: Duration,
}

const PAUSES: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(10));

impl Attempts {
    /// Whether an attempt may begin now, which then counts. `heard` is when the other node was last heard.
    pub(super) fn begin(&mut self, heard: Option<Instant>) -> bool {
        let earlier = self.last.filter(|last| heard < Some(*last));
        let pause = match earlier {
            None => PAUSES.first,
            Some(last) if last.elapsed() < self.pause => return false,
            Some(_) => PAUSES.after(self.pause),
        };
        *self = Self {
            last: Some(Instant::now()),
            pause,
        };
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    /// The times until the next attempts may begin, in milliseconds.
    async fn pauses(attempts: &mut Attempts, heard: Option<Instant>, count: usize) -> Vec<u128> {
        let mut pauses = Vec::new();
        for _ in 0..count {
            let began = Instant::now();
            while !attempts.begin(heard) {
                advance(Duration::from_millis(100)).await;
            }
            pauses.push(began.elapsed().as_millis());
        }
        pauses
    }

    #[tokio::test(start_paused = true)]
    async fn the_file_is_asked_again_after_200_ms_and_then_less_often() {
        let mut attempts = Attempts::default();
        let expected = [0, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000];
        assert_eq!(pauses(&mut attempts, None, 9).await, expected);
        advance(Duration::from_millis(1)).await;
        let heard = Some(Instant::now());
        advance(Duration::from_millis(1)).await;
        assert_eq!(pauses(&mut attempts, heard, 3).await, [0, 200, 400]);
    }
}
