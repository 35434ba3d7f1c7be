//! Times of changes, and seeds for the ids of new hosts, in the order of the changes.

use crate::value::Timestamp;

/// Makes the time and the seed of each change of one leader. The hosts of a later change have higher ids, and are not
/// older: the hosts of one address are written in the order of their times of creation, then of their ids.
#[derive(Clone, Debug, Default)]
pub struct IdSeeds {
    /// No later change has an earlier time.
    at: Timestamp,
    last: u128,
}

/// The distance of two seeds of one millisecond: more than the ids of one change.
const STEP: u128 = 1 << 32;

/// Random bits of the first seed of a millisecond. Ids use 80 bits; the highest stays free for the seeds after it.
const RANDOM: u128 = (1 << 79) - 1;

impl IdSeeds {
    /// The time and the seed of the next change. `now` is the leader's clock, which may be behind that of an earlier
    /// leader, `applied` the time of the last applied change, and `random` has new random bits.
    pub fn next(&mut self, now: Timestamp, applied: Timestamp, random: u128) -> (Timestamp, u128) {
        let earliest = match applied > self.at {
            // An earlier leader made it, and may have given higher ids in the same millisecond.
            true => next_millisecond(applied),
            false => self.at,
        };
        let at = now.max(earliest);
        self.last = match at > self.at {
            true => random & RANDOM,
            false => self.last.wrapping_add(STEP),
        };
        self.at = at;
        (at, self.last)
    }

    /// The same for the staged changes of an edit session. Its hosts already have ids, so no other change may have the
    /// same time.
    pub fn next_of_session(
        &mut self,
        now: Timestamp,
        applied: Timestamp,
        random: u128,
    ) -> (Timestamp, u128) {
        self.at = next_millisecond(self.at);
        let next = self.next(now, applied, random);
        self.at = next_millisecond(self.at);
        next
    }
}

const fn next_millisecond(at: Timestamp) -> Timestamp {
    Timestamp::from_millis(at.as_millis().saturating_add(1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::HostId;

    const fn at(millis: u64) -> Timestamp {
        Timestamp::from_millis(millis)
    }

    #[test]
    fn ids_follow_the_order_of_changes_within_a_millisecond_and_after_a_clock_went_back() {
        let mut seeds = IdSeeds::default();
        let mut last = HostId::from_u128(0);
        // The changes are in flight: none of them is applied yet.
        for (now, random) in [
            (5, u128::MAX),
            (5, 0),
            (4, 7),
            (5, 1 << 70),
            (6, 0),
            (6, u128::MAX),
        ] {
            let (time, seed) = seeds.next(at(now), at(3), random);
            let [first, end] = [0, u32::MAX].map(|n| HostId::nth(time, seed, n));
            assert!(last < first && first < end, "{now}");
            last = end;
        }
    }

    #[test]
    fn a_new_leader_begins_after_the_last_change_whatever_its_clock_says() {
        for (now, expected) in [(3, 6), (5, 6), (6, 6), (9, 9)] {
            let mut seeds = IdSeeds::default();
            let (time, _) = seeds.next(at(now), at(5), 0);
            assert_eq!(time, at(expected));
            // Its own change does not delay the next one.
            assert_eq!(seeds.next(at(now), time, 0).0, time);
        }
    }

    #[test]
    fn the_change_of_a_session_has_a_time_of_its_own() {
        let mut seeds = IdSeeds::default();
        let times = [false, false, true, true, false, false].map(|is_session| {
            let (time, _) = match is_session {
                true => seeds.next_of_session(at(5), at(0), 0),
                false => seeds.next(at(5), at(0), 0),
            };
            time.as_millis()
        });
        assert_eq!(times, [5, 5, 6, 8, 9, 9]);
    }
}
