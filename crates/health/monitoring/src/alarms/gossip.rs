//! Gossip: observations that all nodes should know, and that stay out of the log (ADR 47).
//!
//! A gossip entry is a key, a counter and a text. Nodes exchange entries with their status, and keep the higher
//! counter, so any order of exchanges has the same result. On the wire and in the file, an entry is the line
//! `COUNTER<tab>KEY<tab>TEXT`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

/// The gossip of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gossip {
    all: BTreeMap<String, GossipEntry>,
    hash: u64,
}

/// The value of a key. Of two entries, the greater one is the newer one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GossipEntry {
    pub(crate) counter: u64,
    pub(crate) text: String,
}

impl GossipEntry {
    /// Whether an alarm or a failure has begun and not ended. The beginning and the end each raise the counter.
    pub(crate) const fn is_open(&self) -> bool {
        self.counter % 2 == 1
    }

    /// The same gossip entry for a message that was delivered at `time`. Nodes that are cut off from each other count
    /// apart, and the gossip entry of the later message must win. A clock that is behind lowers no counter.
    #[must_use]
    pub fn at(mut self, time: hosts::Timestamp) -> Self {
        let by_time = time.as_millis().saturating_mul(2) | u64::from(self.is_open());
        self.counter = self.counter.max(by_time);
        self
    }

    /// How much the gossip entry with this key is worth. The text of an ended alarm is its number among all ends.
    fn worth(&self, key: &str) -> Worth {
        match (key.starts_with(SENT), self.is_open()) {
            (false, _) => Worth::Backup,
            (true, true) => Worth::Open,
            (true, false) => Worth::Ended(self.text.parse().unwrap_or(0)),
        }
    }

    /// The line on the wire and in the file, without its line break.
    pub(crate) fn line(&self, key: &str) -> String {
        format!("{}\t{key}\t{}", self.counter, self.text)
    }

    /// The key and the gossip entry in a line; `None` if the line is malformed.
    fn parse(line: &str) -> Option<(&str, Self)> {
        let line = line.get(..line.floor_char_boundary(LINE_BYTES_MAX))?;
        let mut parts = line.trim_end_matches('\r').splitn(3, '\t');
        let counter = parts.next()?.parse().ok().filter(|it| *it > 0)?;
        let (key, text) = (parts.next()?, parts.next()?.to_owned());
        Some((key, Self { counter, text }))
    }
}

/// The value of a key without a gossip entry.
static ABSENT: GossipEntry = GossipEntry {
    counter: 0,
    text: String::new(),
};

/// The classes of gossip entries, the least important one first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Worth {
    /// Its destination was removed.
    Unused,
    /// An alarm has ended. A new end must reach the other nodes, or their open gossip entries would return.
    Ended(u64),
    Open,
    Backup,
}

/// How the keys of the gossip entries about all destinations begin.
pub(super) const SENT: &str = "sent ";

/// Version 0.3 keeps this many gossip entries, and reads this many lines. Up to here, no gossip entry is dropped.
const ENTRIES_USUAL: usize = 512;

/// The ends that are kept, however many alarms are open.
const ENDS_MIN: usize = 256;

/// The most gossip entries that are kept. Each of 8 destinations has room for its 69 alarms about names, and for 150
/// others.
const ENTRIES_MAX: usize = 2048;

/// The longest line, in bytes.
const LINE_BYTES_MAX: usize = 1536;

/// The size of all lines, in bytes.
pub const GOSSIP_BYTES_MAX: usize = ENTRIES_MAX * (LINE_BYTES_MAX + 1);

impl Gossip {
    /// The gossip entry with this key. A missing entry has the counter 0 and no text.
    pub(crate) fn get(&self, key: &str) -> &GossipEntry {
        self.all.get(key).unwrap_or(&ABSENT)
    }

    /// The gossip entries whose keys begin with `prefix`, each with the rest of its key.
    pub(crate) fn below<'a>(
        &'a self,
        prefix: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a GossipEntry)> {
        let all = self.all.iter();
        all.filter_map(move |(key, entry)| Some((key.strip_prefix(prefix)?, entry)))
    }

    /// The text of the gossip entry about the next end of an alarm.
    pub(super) fn next_end(&self) -> u64 {
        let ends = self
            .all
            .iter()
            .filter_map(|(key, entry)| match entry.worth(key) {
                Worth::Ended(number) => Some(number),
                _ => None,
            });
        ends.max().unwrap_or(0).saturating_add(1)
    }

    /// Whether gossip entries may have been dropped. Version 0.3 drops other ones, so its hash can differ for good.
    pub(super) fn is_full(&self) -> bool {
        self.all.len() >= ENTRIES_USUAL
    }

    /// Equal for equal gossip entries.
    pub const fn hash(&self) -> u64 {
        self.hash
    }

    /// Adds those of `lines` that are newer, and returns whether there was one. Malformed lines are ignored. Above the
    /// limit, gossip entries are dropped: first those whose keys are not `in_use`, and then the oldest ends.
    pub fn merge(&mut self, lines: &str, in_use: &dyn Fn(&str) -> bool) -> bool {
        let before = self.all.clone();
        for (key, entry) in lines
            .lines()
            .take(ENTRIES_MAX)
            .filter_map(GossipEntry::parse)
        {
            if entry > *self.get(key) {
                self.all.insert(key.to_owned(), entry);
            }
        }
        let ranked = self.ranked(in_use);
        let needed = ranked
            .iter()
            .filter(|(worth, _)| *worth >= Worth::Open)
            .count();
        let kept = (needed + ENDS_MIN).clamp(ENTRIES_USUAL, ENTRIES_MAX);
        let dropped = Vec::from_iter(ranked.into_iter().skip(kept).map(|(_, key)| key.clone()));
        for key in dropped {
            self.all.remove(&key);
        }
        let has_changed = self.all != before;
        if has_changed {
            // In the order of the keys, as in version 0.3.
            let lines = self.all.iter().map(|(key, entry)| entry.line(key) + "\n");
            let hash = hosts::sha256(lines.collect::<String>());
            self.hash = hash.first_chunk().map_or(0, |it| u64::from_le_bytes(*it));
        }
        has_changed
    }

    /// The keys, the most important one first.
    fn ranked(&self, in_use: &dyn Fn(&str) -> bool) -> Vec<(Worth, &String)> {
        let mut all = Vec::from_iter(self.all.iter().map(|(key, entry)| match in_use(key) {
            true => (entry.worth(key), key),
            false => (Worth::Unused, key),
        }));
        hosts::sort::by_key(&mut all, |(worth, _)| Reverse(*worth));
        all
    }
}

/// The lines, the most important one first.
impl fmt::Display for Gossip {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut all = self.ranked(&|_| true).into_iter();
        all.try_for_each(|(_, key)| writeln!(out, "{}", self.get(key).line(key)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merged(texts: &[&str]) -> Gossip {
        let mut gossip = Gossip::default();
        for text in texts {
            gossip.merge(text, &|key| !key.starts_with("old"));
        }
        gossip
    }

    #[test]
    fn the_entry_of_a_later_message_wins_and_keeps_its_state() {
        let entry = |counter, millis| {
            let text = String::new();
            GossipEntry { counter, text }.at(hosts::Timestamp::from_millis(millis))
        };
        let (end, beginning) = (entry(4, 1000), entry(1, 1001));
        assert!(beginning > end && beginning.is_open() && !end.is_open());
        assert!(entry(beginning.counter + 1, 0) > beginning);
    }

    #[test]
    fn any_order_of_exchanges_keeps_the_higher_counters() {
        let texts = [
            "1\ta\tx\n4\tb\t\n",
            "2\ta\tw\tz\nx\tc\t\n0\td\t\n5",
            "2\ta\tv\n",
        ];
        let mut gossip = merged(&texts);
        assert_eq!(gossip.to_string(), "2\ta\tw\tz\n4\tb\t\n");
        assert_eq!(gossip, merged(&[texts[2], texts[1], texts[0]]));
        assert_eq!(gossip, merged(&[&gossip.to_string()]));
        assert_ne!(gossip.hash(), merged(&texts[..1]).hash());
        assert!(!gossip.merge(texts[0], &|_| true), "nothing is written");
    }

    fn lines(counter: u64, name: &str, count: usize) -> String {
        let line = |n| format!("{counter}\tsent {name}{n}\t{n}\n");
        (0..count).map(line).collect()
    }

    #[test]
    fn entries_of_removed_destinations_go_first_and_then_the_oldest_ends() {
        let ends = lines(2, "end", ENTRIES_USUAL - 1);
        let mut texts = vec![&*ends, "1\told\t", "1\tsent y\t"];
        let keys = ["old", "sent end0", "sent end1", "sent y"];
        let counters = |texts: &[&str]| keys.map(|key| merged(texts).get(key).counter);
        assert_eq!(counters(&texts), [0, 2, 2, 1]);
        let newest = format!("2\tsent a\t{}", merged(&texts).next_end());
        texts.push(&newest);
        assert_eq!(counters(&texts), [0, 0, 2, 1]);
        assert_eq!(merged(&texts).get("sent a").counter, 2);
    }

    #[test]
    fn many_alarms_evict_neither_the_backup_nor_open_alarms_nor_new_ends() {
        let (open, ends) = (lines(1, "open", 8 * 80), lines(2, "end", 1000));
        let gossip = merged(&["42\tbackup\t\n", &open, &ends]);
        assert_eq!(gossip.below("sent open").count(), 8 * 80);
        assert_eq!(gossip.below("sent end").count(), ENDS_MIN);
        assert_eq!(gossip.get("sent end999").counter, 2);
        let text = gossip.to_string();
        assert!(text.starts_with("42\tbackup\t\n1\tsent open"), "{text}");
        assert_eq!(merged(&[&text]), gossip);
    }
}
