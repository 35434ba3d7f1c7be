use super::*;

const MINUTE: i64 = 60_000;
const DAY: i64 = 24 * 60 * MINUTE;
const NOON: Timestamp = Timestamp::from_millis(1_800_000_000_000);

fn noon_and(ms: i64) -> Timestamp {
    Timestamp::from_millis(NOON.as_millis().saturating_add_signed(ms))
}

/// A node of a cluster, started at noon. Clocks that are more than 10 days behind are not set.
struct Node {
    clocks: Clocks,
    members: usize,
    started: Instant,
    running_ms: i64,
    /// How far the clock is ahead.
    wrong_ms: i64,
}

impl Node {
    fn of(members: usize) -> Self {
        Self {
            clocks: Clocks::new(noon_and(-10 * DAY), SETTLING_TIME),
            members,
            started: Instant::now(),
            running_ms: 0,
            wrong_ms: 0,
        }
    }

    fn reading(&self) -> ClockReading {
        ClockReading {
            shown: noon_and(self.running_ms + self.wrong_ms),
            at: self.started + Duration::from_millis(self.running_ms.unsigned_abs()),
        }
    }

    fn standing(&self) -> Standing {
        let ClockReading { shown, at } = self.reading();
        self.clocks.standing_at(shown, at)
    }

    /// Polls now and after `minutes`. The `others` answer, with clocks that are so far ahead of this one.
    fn run(&mut self, minutes: i64, others: &[(u64, i64)]) -> Standing {
        let others = others.iter().copied().collect();
        for passed in [0, minutes * MINUTE] {
            self.running_ms += passed;
            let readings = [self.reading(); 2];
            self.clocks = self.clocks.judged(&others, self.members, readings);
        }
        self.standing()
    }
}

fn new_since(ms: i64) -> Standing {
    Standing::New {
        since: noon_and(ms),
        until: noon_and(ms + 60 * MINUTE),
    }
}

#[test]
fn a_clock_is_settled_an_hour_after_the_start_and_after_each_jump() {
    let mut node = Node::of(1);
    assert_eq!(node.standing(), new_since(0), "before the first poll");
    assert_eq!(node.run(59, &[]), new_since(0));
    assert_eq!(node.run(1, &[]), Standing::Settled);
    for wrong_ms in [200 * DAY, 0, -3 * DAY, 0] {
        node.wrong_ms = wrong_ms;
        let new = new_since(node.running_ms + wrong_ms);
        assert_eq!(node.standing(), new, "before the next poll");
        assert_eq!(node.run(59, &[]), new);
        assert_eq!(node.run(1, &[]), Standing::Settled);
    }
}

#[test]
fn a_small_step_is_no_jump_until_steps_add_up() {
    let mut node = Node::of(1);
    node.run(60, &[]);
    node.wrong_ms = 4 * MINUTE;
    assert_eq!(node.run(1, &[]), Standing::Settled);
    node.wrong_ms = 8 * MINUTE;
    assert_eq!(node.run(1, &[]), new_since(69 * MINUTE));
}

#[test]
fn the_hour_of_a_boot_in_1970_begins_when_the_clock_is_set() {
    let mut node = Node::of(2);
    node.wrong_ms = -NOON.as_millis().cast_signed();
    assert_eq!(node.run(120, &[(2, DAY)]), Standing::Unset);
    node.wrong_ms = 0;
    let unset = [(2, -20_000 * DAY)];
    assert_eq!(node.run(59, &unset), new_since(120 * MINUTE));
    assert_eq!(node.run(1, &unset), Standing::Settled);
}

#[test]
fn a_dispute_ends_with_agreement_or_removal_and_not_with_silence() {
    for is_removed in [false, true] {
        let mut node = Node::of(2);
        assert_eq!(node.run(120, &[(2, -DAY)]), Standing::Disputed);
        assert_eq!(node.run(120, &[]), Standing::Disputed);
        // The node continues alone with the third vote.
        node.members = 1;
        node.clocks.retain_members(&|id| id == 2);
        assert_eq!(node.run(120, &[]), Standing::Disputed);
        match is_removed {
            true => node.clocks.retain_members(&|_| false),
            false => _ = node.run(0, &[(2, MINUTE)]),
        }
        assert_eq!(node.standing(), Standing::Settled);
    }
}

#[test]
fn a_third_clock_decides_a_dispute() {
    let mut right = Node::of(3);
    assert_eq!(right.run(60, &[(3, DAY)]), Standing::Disputed);
    assert_eq!(right.run(0, &[(2, 0)]), Standing::Settled);
    assert_eq!(right.run(1, &[(2, 0), (3, DAY)]), Standing::Settled);
    let verdict_stands = right.run(1, &[(3, DAY)]);
    assert_eq!(verdict_stands, Standing::Settled);
    let wrong = Node::of(3).run(60, &[(2, DAY), (3, DAY)]);
    assert_eq!(wrong, Standing::Disputed);
    let two_against_two = Node::of(4).run(60, &[(2, 0), (3, DAY), (4, DAY)]);
    assert_eq!(two_against_two, Standing::Disputed);
    let near_the_median = Node::of(3).run(60, &[(2, 4 * MINUTE), (3, 8 * MINUTE)]);
    assert_eq!(near_the_median, Standing::Settled);
}

#[test]
fn a_new_clock_vouches_for_the_ends_from_five_minutes_before_its_start() {
    let now = noon_and(MINUTE);
    let due = |standing: Standing| standing.due_ends(now);
    assert_eq!(due(new_since(0)), Some(noon_and(-5 * MINUTE)..=now));
    assert_eq!(due(Standing::Settled), Some(Timestamp::default()..=now));
    assert_eq!([Standing::Unset, Standing::Disputed].map(due), [None, None]);
}

#[test]
fn a_change_has_a_reading_if_the_clock_is_behind_or_not_settled() {
    for (standing, behind_ms, expected) in [
        (Standing::Settled, 999, None),
        (Standing::Settled, 1000, Some((-1000, true))),
        (new_since(0), 999, Some((0, false))),
        (new_since(0), DAY, Some((-DAY, false))),
        (Standing::Disputed, DAY, Some((-DAY, false))),
        (Standing::Unset, DAY, Some((0, false))),
    ] {
        let expected = expected.map(|(ms, settled)| Reading {
            time: noon_and(ms),
            settled,
        });
        let found = standing.reading(NOON, noon_and(-behind_ms));
        assert_eq!(found, expected, "{standing:?} {behind_ms}");
    }
}
