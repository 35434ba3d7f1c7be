//! Random numbers from a seed (SplitMix64): equal seeds give equal numbers on every machine.

/// A stream of random numbers.
#[derive(Clone, Debug)]
pub struct SeededRng(u64);

impl SeededRng {
    /// Increment of the state, which is the seed at first.
    pub const INCREMENT: u64 = 0x9e37_79b9_7f4a_7c15;

    /// Creates the stream of `seed` for `purpose`. Streams of different purposes are independent.
    pub fn new(seed: u64, purpose: &str) -> Self {
        let salt = purpose
            .bytes()
            .fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
                (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
            });
        Self(mix(seed ^ mix(salt)))
    }

    /// Draws 64 bits.
    pub fn draw(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(Self::INCREMENT);
        mix(self.0)
    }

    /// Draws from `from..to`.
    pub fn within(&mut self, from: u64, to: u64) -> u64 {
        from + self.draw() % (to - from).max(1)
    }

    /// Returns true with a probability of `percent` percent.
    pub fn percent(&mut self, percent: u64) -> bool {
        self.draw() % 100 < percent
    }

    /// Draws from `0..count`.
    pub fn below(&mut self, count: usize) -> usize {
        usize::try_from(self.draw() % count as u64).expect("a number below a usize")
    }

    /// Draws an element of `all`, which must not be empty.
    pub fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }
}

impl From<u64> for SeededRng {
    fn from(seed: u64) -> Self {
        Self(seed)
    }
}

/// Output function of SplitMix64.
fn mix(state: u64) -> u64 {
    let z = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
