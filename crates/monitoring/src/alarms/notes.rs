//! Notes: observations that all nodes should know, and that stay out of the log (ADR 47).
//!
//! A note is a key, a counter and a text. Nodes exchange notes with their status, and keep the higher counter, so any order
//! of exchanges has the same result. On the wire and in the file, a note is the line `COUNTER<tab>KEY<tab>TEXT`.

use std::collections::BTreeMap;
use std::fmt;

/// The notes of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notes {
    all: BTreeMap<String, (u64, String)>,
    hash: u64,
}

/// The most notes that are kept.
pub const NOTES_MAX: usize = 512;

/// The longest line, in bytes.
const LINE_BYTES_MAX: usize = 1536;

/// The size of all lines, in bytes.
pub const NOTES_BYTES_MAX: usize = NOTES_MAX * (LINE_BYTES_MAX + 1);

impl Notes {
    /// The counter and the text of a note; 0 and empty if there is none.
    pub fn get(&self, key: &str) -> (u64, &str) {
        self.all.get(key).map_or((0, ""), |(n, text)| (*n, text))
    }

    /// The notes whose keys begin with `prefix`, each with the rest of its key.
    pub fn below<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, u64, &'a str)> {
        let all = self.all.iter();
        all.filter_map(move |(key, (n, text))| Some((key.strip_prefix(prefix)?, *n, &**text)))
    }

    /// Equal for equal notes.
    pub const fn hash(&self) -> u64 {
        self.hash
    }

    /// Adds those of `lines` that are newer, and returns whether there was one. Malformed lines are ignored. Above the
    /// limit, the notes go first whose keys are not `in_use`, and then those with an even counter.
    pub fn merge(&mut self, lines: &str, in_use: &dyn Fn(&str) -> bool) -> bool {
        let before = self.all.clone();
        for line in lines.lines().take(NOTES_MAX) {
            let line = line
                .get(..line.floor_char_boundary(LINE_BYTES_MAX))
                .unwrap_or(line);
            let mut parts = line.trim_end_matches('\r').splitn(3, '\t');
            let counter = parts.next().and_then(|text| text.parse::<u64>().ok());
            if let (Some(counter @ 1..), Some(key), Some(text)) =
                (counter, parts.next(), parts.next())
                && (counter, text) > self.get(key)
            {
                self.all.insert(key.to_owned(), (counter, text.to_owned()));
            }
        }
        while self.all.len() > NOTES_MAX {
            let worth = |(key, (n, _)): &(&String, &(u64, String))| (in_use(key), n % 2);
            let least = self
                .all
                .iter()
                .min_by_key(worth)
                .map(|(key, _)| key.clone());
            self.all.remove(&least.unwrap_or_default());
        }
        let has_changed = self.all != before;
        if has_changed {
            let hash = hosts::sha256(self.to_string());
            self.hash = hash.first_chunk().map_or(0, |it| u64::from_le_bytes(*it));
        }
        has_changed
    }
}

impl fmt::Display for Notes {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut all = self.all.iter();
        all.try_for_each(|(key, (n, text))| writeln!(out, "{n}\t{key}\t{text}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merged(texts: &[&str]) -> Notes {
        let mut notes = Notes::default();
        for text in texts {
            notes.merge(text, &|key| !key.starts_with("old"));
        }
        notes
    }

    #[test]
    fn any_order_of_exchanges_keeps_the_higher_counters() {
        let texts = [
            "1\ta\tx\n4\tb\t\n",
            "2\ta\tw\tz\nx\tc\t\n0\td\t\n5",
            "2\ta\tv\n",
        ];
        let mut notes = merged(&texts);
        assert_eq!(notes.to_string(), "2\ta\tw\tz\n4\tb\t\n");
        assert_eq!(notes, merged(&[texts[2], texts[1], texts[0]]));
        assert_eq!(notes, merged(&[&notes.to_string()]));
        assert_ne!(notes.hash(), merged(&texts[..1]).hash());
        assert!(!notes.merge(texts[0], &|_| true), "nothing is written");
    }

    #[test]
    fn notes_of_removed_destinations_go_first_and_then_ended_ones() {
        let open: String = (2..NOTES_MAX).map(|n| format!("1\tk{n}\t\n")).collect();
        let mut texts = vec![&*open, "2\tended\t\n1\told\t", "1\ty\t"];
        let counters = |texts: &[&str]| ["old", "ended", "y"].map(|key| merged(texts).get(key).0);
        assert_eq!(counters(&texts), [0, 2, 1]);
        texts.push("1\tz\t");
        assert_eq!(counters(&texts), [0, 0, 1]);
    }
}
