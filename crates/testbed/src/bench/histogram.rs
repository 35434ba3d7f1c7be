//! Histogram of durations, with an error below 1 %. The unit is the microsecond, the range a day.

use std::time::Duration;

/// Counts of durations, by bucket.
#[derive(Clone, Debug)]
pub(crate) struct Histogram {
    micros: hdrhistogram::Histogram<u64>,
    max: Duration,
}

impl Histogram {
    pub(crate) fn new() -> Self {
        Self {
            micros: hdrhistogram::Histogram::new_with_max(MICROS_MAX, SIGNIFICANT_DIGITS)
                .expect("the range and the precision are valid constants"),
            max: Duration::ZERO,
        }
    }

    pub(crate) fn note(&mut self, took: Duration) {
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        self.micros.saturating_record(micros);
        self.max = self.max.max(took);
    }

    /// The number of recorded durations.
    pub(crate) fn total(&self) -> u64 {
        self.micros.len()
    }

    /// The longest duration, exact; zero if none was recorded.
    pub(crate) fn max(&self) -> Duration {
        self.max
    }

    /// The duration that `per_mille` of all durations do not exceed, rounded up to the end of its bucket; zero if none
    /// was recorded.
    pub(crate) fn quantile(&self, per_mille: u16) -> Duration {
        let micros = self.micros.value_at_quantile(f64::from(per_mille) / 1000.0);
        Duration::from_micros(micros).min(self.max)
    }
}

const MICROS_MAX: u64 = 24 * 3600 * 1_000_000;
const SIGNIFICANT_DIGITS: u8 = 2;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_those_of_a_sorted_list() {
        let mut histogram = Histogram::new();
        for micros in 1..=1000 {
            histogram.note(Duration::from_micros(micros));
        }
        assert_eq!(histogram.total(), 1000);
        assert_eq!(histogram.max(), Duration::from_micros(1000));
        for (per_mille, exact) in [(1, 1), (100, 100), (500, 500), (950, 950), (990, 990)] {
            let got = histogram.quantile(per_mille).as_micros();
            assert!(
                (exact..=exact + exact / 100).contains(&got),
                "{per_mille}: {got}"
            );
        }
        assert_eq!(histogram.quantile(1000), Duration::from_micros(1000));
    }

    #[test]
    fn empty_histograms_and_huge_durations_have_quantiles() {
        let mut histogram = Histogram::new();
        assert_eq!(histogram.quantile(500), Duration::ZERO);
        histogram.note(Duration::MAX);
        assert_eq!(histogram.total(), 1);
        assert_eq!(histogram.max(), Duration::MAX);
        assert!(histogram.quantile(500) >= Duration::from_secs(24 * 3600));
    }
}
