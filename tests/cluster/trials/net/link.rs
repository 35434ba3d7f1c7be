//! Simulated link between two ports, one direction: decides about each frame with seeded random numbers, without I/O.

use std::ops::AddAssign;
use std::time::{Duration, Instant};

use test_support::SeededRng;

/// Faults of one direction. The default has none.
#[derive(Clone, Copy, Default, Debug, PartialEq)]
pub(crate) struct LinkFaults {
    /// All frames are lost.
    pub(crate) cut: bool,
    /// Percentage of lost frames.
    pub(crate) loss: usize,
    /// Added to the latency of each frame.
    pub(crate) delay: Duration,
    /// Largest random deviation from `delay`. Frames stay in order.
    pub(crate) jitter: Duration,
    /// Percentage of frames that later frames overtake.
    pub(crate) reordered: usize,
    /// Percentage of frames that arrive twice.
    pub(crate) doubled: usize,
    /// Percentage of frames with one flipped bit.
    pub(crate) corrupted: usize,
    /// Bandwidth limit. A frame that would wait longer than two seconds is lost.
    pub(crate) bytes_per_second: Option<u32>,
}

/// Numbers of faulty frames.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct FaultCounts {
    pub(crate) lost: u64,
    pub(crate) late: u64,
    pub(crate) reordered: u64,
    pub(crate) doubled: u64,
    pub(crate) corrupted: u64,
}

/// One direction of a link.
pub(crate) struct Link {
    pub(crate) faults: LinkFaults,
    pub(crate) counts: FaultCounts,
    rng: SeededRng,
    /// Arrival of the last frame.
    last: Option<Instant>,
    /// End of the last transmission, with a bandwidth limit.
    free: Option<Instant>,
}

/// Arrival time of a frame, and the bit that is flipped.
pub(crate) struct Arrival {
    pub(crate) at: Instant,
    pub(crate) wrong_bit: Option<usize>,
}

/// Additional latency of an overtaken frame.
const OVERTAKEN: Duration = Duration::from_millis(8);
/// Longest wait for a link with a bandwidth limit.
const QUEUE: Duration = Duration::from_secs(2);

impl Link {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            faults: LinkFaults::default(),
            counts: FaultCounts::default(),
            rng: SeededRng::from(seed),
            last: None,
            free: None,
        }
    }

    /// The arrivals of a frame with this length: none, one or two.
    pub(crate) fn arrivals(&mut self, bytes: usize, now: Instant) -> Vec<Arrival> {
        let faults = self.faults;
        if faults.cut || self.happens(faults.loss) {
            self.counts.lost += 1;
            return Vec::new();
        }
        let mut at = now + faults.delay;
        if !faults.jitter.is_zero() {
            let spread = usize::try_from(2 * faults.jitter.as_micros()).unwrap();
            let more = Duration::from_micros(u64::try_from(self.rng.below(spread)).unwrap());
            at = (at + more).checked_sub(faults.jitter).unwrap_or(now);
        }
        if let Some(rate) = faults.bytes_per_second {
            let free = self.free.unwrap_or(now).max(now);
            if free > now + QUEUE {
                self.counts.lost += 1;
                return Vec::new();
            }
            let length = f64::from(u32::try_from(bytes).unwrap());
            let free = free + Duration::from_secs_f64(length / f64::from(rate));
            self.free = Some(free);
            at = at.max(free);
        }
        if self.happens(faults.reordered) {
            self.counts.reordered += 1;
            at += OVERTAKEN;
        } else {
            at = at.max(self.last.unwrap_or(at));
            self.last = Some(at);
        }
        if at > now {
            self.counts.late += 1;
        }
        let mut arrivals = Vec::with_capacity(2);
        if self.happens(faults.doubled) {
            self.counts.doubled += 1;
            arrivals.push(Arrival {
                at,
                wrong_bit: None,
            });
        }
        let wrong_bit = self.happens(faults.corrupted).then(|| {
            self.counts.corrupted += 1;
            // After the Ethernet header: with a wrong address the frame would only be lost.
            let first = 8 * HEADER.min(bytes - 1);
            first + self.rng.below(8 * bytes - first)
        });
        arrivals.push(Arrival { at, wrong_bit });
        arrivals
    }

    fn happens(&mut self, of_hundred: usize) -> bool {
        of_hundred > 0 && self.rng.below(100) < of_hundred
    }
}

/// Length of an Ethernet header.
const HEADER: usize = 14;

impl AddAssign for FaultCounts {
    fn add_assign(&mut self, other: Self) {
        self.lost += other.lost;
        self.late += other.late;
        self.reordered += other.reordered;
        self.doubled += other.doubled;
        self.corrupted += other.corrupted;
    }
}
