//! Nodes that have just started. They report no problem because their checks have not run yet.

use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// The process of each node that has answered the last poll, and when this node first saw it, by id.
#[derive(Debug, Default)]
pub(super) struct Starts(BTreeMap<u64, (u64, Instant)>);

/// The time in which a node runs each of its checks. The check of the resolver takes longest, 5 s.
const CHECKS_TIME: Duration = Duration::from_secs(10);

impl Starts {
    /// Records the ids and the instances of the nodes that have answered. Returns the ids of those that may be new.
    pub(super) fn note(
        &mut self,
        answers: impl Iterator<Item = (u64, u64)>,
        now: Instant,
    ) -> Vec<u64> {
        let seen = answers.map(|(id, instance)| {
            let earlier = self.0.get(&id).filter(|(earlier, _)| *earlier == instance);
            (id, earlier.copied().unwrap_or((instance, now)))
        });
        self.0 = seen.collect();
        let new = self
            .0
            .iter()
            .filter(|(_, (_, since))| now < *since + CHECKS_TIME);
        new.map(|(id, _)| *id).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restart_between_two_polls_is_noticed() {
        let (mut starts, start) = (Starts::default(), Instant::now());
        let mut poll = |instance, now| starts.note([(1, 0), (2, instance)].into_iter(), now);
        assert_eq!(poll(7, start), [1, 2]);
        assert_eq!(poll(7, start + CHECKS_TIME), [0; 0]);
        assert_eq!(poll(8, start + CHECKS_TIME), [2]);
    }
}
