//! What one node may answer in the name of the file: rules without files, clocks or locks.

use thiserror::Error;

/// Term and index of a log entry; ordered by term, then index.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Position {
    /// The term of the leader that proposed the entry.
    pub term: u64,
    /// The place in the log.
    pub index: u64,
}

/// What this node may answer in the name of the file. A restart begins with a new one, which does not hold the file.
#[derive(Debug, Default)]
pub struct Hold {
    phase: Phase,
    /// Rises with every change of the phase.
    epoch: u64,
    /// The newest term of a vote or an append; never falls.
    served: u64,
    /// The last entry that it has answered for; never falls.
    answered: Option<Position>,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum Phase {
    #[default]
    NotHeld,
    Held,
    /// The file still has this node's name, and nothing is answered.
    Paused,
}

impl Hold {
    /// This node's own rename was answered: it may answer from now on.
    pub fn taken(&mut self) {
        self.enter(Phase::Held);
    }

    /// Whether this node may answer in the name of the file.
    pub const fn is_held(&self) -> bool {
        matches!(self.phase, Phase::Held)
    }

    /// Answers a pre-vote. It promises nothing, so it does not count as a term that the file has served: the real vote
    /// may never follow, and the file could then not be given back.
    ///
    /// # Errors
    ///
    /// If the file is not held.
    pub const fn pre_vote(&self) -> Result<(), NotHeld> {
        if self.is_held() { Ok(()) } else { Err(NotHeld) }
    }

    /// Votes for this node in `term`.
    ///
    /// # Errors
    ///
    /// If the file is not held.
    pub fn vote(&mut self, term: u64) -> Result<(), NotHeld> {
        self.begin(term).map(drop)
    }

    /// Begins the answer to an append of `term`. Between this and [`finish`](Self::finish), the caller flushes the log.
    ///
    /// # Errors
    ///
    /// If the file is not held.
    pub fn begin(&mut self, term: u64) -> Result<Answering, NotHeld> {
        self.pre_vote()?;
        self.served = self.served.max(term);
        Ok(Answering { epoch: self.epoch })
    }

    /// The last entry that the file has answered for.
    pub const fn answered(&self) -> Option<Position> {
        self.answered
    }

    /// Whether the file has answered for `last` or a later entry before, so that this node has flushed it.
    pub fn is_flushed(&self, last: Option<Position>) -> bool {
        last <= self.answered
    }

    /// Ends the answer to an append whose last entry is `last`. Only after `Ok` may the answer be given.
    ///
    /// # Errors
    ///
    /// If the file was paused, given back or lost since [`begin`](Self::begin), even if it is held again.
    pub fn finish(&mut self, answering: Answering, last: Option<Position>) -> Result<(), NotHeld> {
        if answering.epoch != self.epoch {
            return Err(NotHeld);
        }
        self.answered = self.answered.max(last);
        Ok(())
    }

    /// Stops all answers, to give the file back. Without effect if it is not held.
    pub fn pause(&mut self) {
        if self.phase == Phase::Held {
            self.enter(Phase::Paused);
        }
    }

    /// Answers again after a [`pause`](Self::pause).
    pub fn resume(&mut self) {
        if self.phase == Phase::Paused {
            self.enter(Phase::Held);
        }
    }

    /// Ends the hold if the other node has everything that the file has answered for; then the caller renames the file.
    /// False unless it is paused.
    pub fn release(&mut self, level: Level) -> bool {
        let is_level = match level {
            // An entry of a term that is not older than any vote of the file: the other node knows this term, and has
            // all entries before it.
            Level::Leads { term, other_has } => {
                term >= self.served
                    && other_has.is_some_and(|other| other.term == term)
                    && other_has >= self.answered
            }
            // The other node leads with a vote of this one, so it has all that the file has answered for.
            Level::Follows { term } => term > self.served,
        };
        let releases = self.phase == Phase::Paused && is_level;
        if releases {
            self.enter(Phase::NotHeld);
        }
        releases
    }

    /// The file is gone, or the other node has it: nothing is answered any more.
    pub fn lose(&mut self) {
        self.enter(Phase::NotHeld);
    }

    const fn enter(&mut self, phase: Phase) {
        self.phase = phase;
        self.epoch += 1;
    }
}

/// An answer that has begun and is not given yet.
#[derive(Debug)]
#[must_use]
pub struct Answering {
    epoch: u64,
}

/// How far the other node is.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Level {
    /// This node leads.
    Leads {
        term: u64,
        /// The last entry that the other node has flushed, as far as this one knows.
        other_has: Option<Position>,
    },
    /// This node follows the other one, and has an entry of its term.
    Follows { term: u64 },
}

/// The node does not hold the third vote, or no longer.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
#[error("this node does not hold the tiebreaker")]
pub struct NotHeld;

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(term: u64, index: u64) -> Position {
        Position { term, index }
    }

    /// Holds the file, and has answered for `last` in its term.
    fn answered(last: Position) -> Hold {
        let mut hold = Hold::default();
        hold.taken();
        let answering = hold.begin(last.term).unwrap();
        hold.finish(answering, Some(last)).unwrap();
        hold
    }

    #[test]
    fn nothing_is_answered_without_the_file() {
        let mut hold = Hold::default();
        for change in [Hold::resume, Hold::pause, Hold::lose] {
            change(&mut hold);
            assert!(!hold.is_held());
            assert_eq!(hold.pre_vote(), Err(NotHeld));
            assert_eq!(hold.vote(1), Err(NotHeld));
            assert!(hold.begin(1).is_err());
        }
        hold.taken();
        assert_eq!((hold.pre_vote(), hold.vote(1)), (Ok(()), Ok(())));
        hold.pause();
        assert_eq!(
            (hold.pre_vote(), hold.vote(1)),
            (Err(NotHeld), Err(NotHeld))
        );
        hold.resume();
        assert_eq!(hold.vote(1), Ok(()));
        hold.lose();
        assert_eq!(hold.vote(1), Err(NotHeld));
    }

    #[test]
    fn an_answer_that_began_before_a_pause_is_not_given() {
        let mut hold = answered(at(1, 1));
        let paused = hold.begin(1).unwrap();
        hold.pause();
        assert_eq!(hold.finish(paused, Some(at(1, 2))), Err(NotHeld));
        hold.resume();
        let taken_again = hold.begin(1).unwrap();
        hold.lose();
        hold.taken();
        assert_eq!(hold.finish(taken_again, Some(at(1, 2))), Err(NotHeld));
        assert!(!hold.is_flushed(Some(at(1, 2))));
    }

    #[test]
    fn only_entries_that_were_answered_for_are_flushed() {
        let mut hold = answered(at(2, 5));
        assert!(hold.is_flushed(None));
        for (last, is_flushed) in [
            (at(1, 9), true),
            (at(2, 5), true),
            (at(2, 6), false),
            (at(3, 5), false),
        ] {
            assert_eq!(hold.is_flushed(Some(last)), is_flushed, "{last:?}");
        }
        // An answer for an older entry changes nothing.
        let answering = hold.begin(2).unwrap();
        hold.finish(answering, Some(at(1, 1))).unwrap();
        assert!(hold.is_flushed(Some(at(2, 5))));
    }

    #[test]
    fn the_file_is_given_back_only_when_the_other_node_has_everything() {
        let leads = |term, other_has| Level::Leads { term, other_has };
        for (level, is_released) in [
            (leads(3, None), false),
            (leads(3, Some(at(3, 6))), false),
            // All entries, but none of this term: an older leader may have sent them.
            (leads(4, Some(at(3, 7))), false),
            (leads(3, Some(at(3, 7))), true),
            (leads(3, Some(at(3, 8))), true),
            (leads(4, Some(at(4, 8))), true),
            (leads(2, Some(at(2, 9))), false),
            (Level::Follows { term: 2 }, false),
            (Level::Follows { term: 3 }, false),
            (Level::Follows { term: 4 }, true),
        ] {
            let mut hold = answered(at(3, 7));
            assert!(!hold.release(level), "still answers: {level:?}");
            assert!(hold.is_held());
            hold.pause();
            assert_eq!(hold.release(level), is_released, "{level:?}");
            hold.resume();
            assert_eq!(hold.is_held(), !is_released, "{level:?}");
        }
    }

    /// Metrics may be from before a candidacy of this node, in which the file has voted.
    #[test]
    fn old_metrics_do_not_give_the_file_back() {
        let mut hold = answered(at(3, 7));
        let old = Level::Leads {
            term: 3,
            other_has: Some(at(3, 7)),
        };
        hold.vote(5).unwrap();
        hold.pause();
        assert!(!hold.release(old));
        assert!(!hold.release(Level::Follows { term: 5 }));
        assert!(hold.release(Level::Follows { term: 6 }));
    }

    #[test]
    fn a_pre_vote_does_not_keep_the_file() {
        let mut hold = Hold::default();
        hold.taken();
        hold.pre_vote().unwrap();
        hold.pause();
        assert!(hold.release(Level::Follows { term: 1 }));
    }

    /// The file is taken, given back, and taken again by the same process: its promises stay.
    #[test]
    fn promises_outlast_the_hold() {
        let mut hold = answered(at(3, 7));
        hold.pause();
        assert!(hold.release(Level::Follows { term: 4 }));
        hold.taken();
        hold.pause();
        assert!(!hold.release(Level::Leads {
            term: 2,
            other_has: Some(at(2, 9))
        }));
        assert!(!hold.release(Level::Follows { term: 3 }));
    }
}
