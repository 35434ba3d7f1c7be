//! The recent updates that this node has refused although their signature was valid (ADR 37).
//!
//! An accepted update ends nothing, because a program can send its names in several batches. A refusal stops counting
//! when the key gets the name back, or when the program has stopped trying.

use hosts::Projection;
use hosts::dynamic_update::{KeyObstacle, NameSet};
use hosts::trust::KeyName;
use parking_lot::Mutex;
use proto::cluster::RefusedKey;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use tokio::time::Instant;

/// The last refusals of each key, oldest first. They are only in memory.
#[derive(Debug)]
pub struct KeyRefusals {
    by_key: Mutex<BTreeMap<KeyName, VecDeque<Refusal>>>,
    started: Instant,
}

#[derive(Debug)]
struct Refusal {
    at: Instant,
    reason: String,
    not_owned: Vec<NameSet>,
}

impl Default for KeyRefusals {
    fn default() -> Self {
        Self {
            by_key: Mutex::default(),
            started: Instant::now(),
        }
    }
}

impl KeyRefusals {
    /// Notes a refused update. If `key` does not own one of its names, `not_owned` has the sets that it changes there.
    pub fn note(&self, key: &KeyName, reason: &str, mut not_owned: Vec<NameSet>) {
        not_owned.truncate(SETS_MAX);
        let mut by_key = self.by_key.lock();
        by_key.retain(|_, refusals| refusals.back().is_some_and(Refusal::is_recent));
        let refusals = by_key.entry(key.clone()).or_default();
        if refusals.len() >= REFUSALS_KEPT {
            refusals.pop_front();
        }
        refusals.push_back(Refusal {
            at: Instant::now(),
            reason: reason.chars().take(REASON_CHARS_MAX).collect(),
            not_owned,
        });
    }

    /// The keys that are refused again and again, each with its last cause.
    pub(crate) fn report(&self, hosts: &Projection) -> Vec<RefusedKey> {
        let by_key = self.by_key.lock();
        by_key
            .iter()
            .filter(|(key, _)| !hosts.is_revoked(&key.identity()))
            .filter_map(|(key, refusals)| repeated(key, refusals, hosts))
            .collect()
    }

    /// Whether the node has started so recently that an empty report is no evidence.
    pub(crate) fn is_new(&self) -> bool {
        self.started.elapsed() < QUIET_MIN
    }
}

/// The last cause, if enough `refusals` still count and they have not stopped.
fn repeated(key: &KeyName, refusals: &VecDeque<Refusal>, hosts: &Projection) -> Option<RefusedKey> {
    let mut counting: Vec<_> = refusals
        .iter()
        .filter(|refusal| refusal.is_recent())
        .filter_map(|refusal| Some((refusal.at, refusal.present_cause(key, hosts)?)))
        .collect();
    if counting.len() < REFUSALS_MIN {
        return None;
    }

    // The time that the refusals span covers the interval of the program.
    let (last, cause) = counting.pop()?;
    let (first, _) = counting.first()?;
    let quiet = last.duration_since(*first).max(QUIET_MIN);
    (last.elapsed() < quiet).then_some(cause)
}

impl Refusal {
    fn is_recent(&self) -> bool {
        self.at.elapsed() < REMEMBERED
    }

    /// `None` if the key has got the name back.
    fn present_cause(&self, key: &KeyName, hosts: &Projection) -> Option<RefusedKey> {
        let refused = RefusedKey {
            key: key.to_string(),
            reason: self.reason.clone(),
            ..RefusedKey::default()
        };
        let Some(NameSet { name, .. }) = self.not_owned.first() else {
            return Some(refused);
        };
        let rows = hosts.stored_at(name);
        let mut sets = self.not_owned.iter();
        let obstacle = sets.find_map(|set| KeyObstacle::of_set(&rows, set.kind, &key.tag()))?;
        Some(RefusedKey {
            name: name.to_string(),
            obstacle: obstacle.into(),
            ..refused
        })
    }
}

/// Fewer refusals may be the attempts of a person.
const REFUSALS_MIN: usize = 3;
const REFUSALS_KEPT: usize = 6;

/// How long a refusal counts: an hourly job always has three within this time.
const REMEMBERED: Duration = Duration::from_hours(4);

/// The shortest time without a refusal that ends the problem. external-dns tries once a minute.
const QUIET_MIN: Duration = Duration::from_mins(5);

/// Limits of what one refusal keeps. A reason has up to two names.
const SETS_MAX: usize = 16;
const REASON_CHARS_MAX: usize = 700;

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    fn refuse(refusals: &KeyRefusals) {
        refusals.note(&"k8s.lan".parse().unwrap(), "why", Vec::new());
    }

    async fn is_reported_after(refusals: &KeyRefusals, minutes: u64) -> bool {
        advance(Duration::from_mins(minutes)).await;
        !refusals.report(&Projection::default()).is_empty()
    }

    #[tokio::test(start_paused = true)]
    async fn a_key_is_reported_from_its_third_refusal_until_the_refusals_stop() {
        for interval in [1, 60] {
            let refusals = KeyRefusals::default();
            for count in 1..=10 {
                refuse(&refusals);
                assert_eq!(is_reported_after(&refusals, interval).await, count >= 3);
            }
            assert!(!is_reported_after(&refusals, 4 * interval).await);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn rare_refusals_do_not_add_up() {
        let refusals = KeyRefusals::default();
        for _ in 0..5 {
            advance(REMEMBERED / 2).await;
            refuse(&refusals);
            assert!(!is_reported_after(&refusals, 0).await);
        }
    }
}
