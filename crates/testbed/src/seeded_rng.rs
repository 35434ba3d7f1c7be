//! Reproducible random numbers (SplitMix64).
//!
//! A seed gives the same numbers in every version and on every machine. Generated files and schedules of faults depend
//! on them, so the algorithm must not change.

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

/// The numbers of a seed.
#[derive(Clone, Debug)]
pub(crate) struct SeededRng(SplitMix64);

impl SeededRng {
    pub(crate) fn new(seed: u64) -> Self {
        Self(SplitMix64::seed_from_u64(seed))
    }

    pub(crate) fn next(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Draws from `0..count`; `count` is at least 1. The bias of the remainder is negligible for small counts.
    #[cfg(feature = "dev")]
    pub(crate) fn below(&mut self, count: u64) -> u64 {
        self.next() % count.max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_generator_matches_its_reference_implementation() {
        // The first outputs for seed 0 of the reference implementation.
        let mut rng = SeededRng::new(0);
        let first = [rng.next(), rng.next(), rng.next()];
        assert_eq!(
            first,
            [
                0xe220_a839_7b1d_cdaf,
                0x6e78_9e6a_a1b9_65f4,
                0x06c4_5d18_8009_454f
            ]
        );
        // The seed is the state: one step further, the same sequence follows.
        assert_eq!(SeededRng::new(0x9e37_79b9_7f4a_7c15).next(), first[1]);
    }
}
