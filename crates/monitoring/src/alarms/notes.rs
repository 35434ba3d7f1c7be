//! Notes: observations that all nodes should know, and that stay out of the log (ADR 47).
//!
//! A note is a key, a counter and a text. Nodes exchange notes with their status, and keep the higher counter, so any order
//! of exchanges has the same result. On the wire and in the file, a note is the line `COUNTER<tab>KEY<tab>TEXT`.

use std::collections::BTreeMap;
use std::fmt;

/// The notes of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notes {
    all: BTreeMap<String, Note>,
    hash: u64,
}

/// The value of a key. Of two notes, the greater one is the newer one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Note {
    pub(crate) counter: u64,
    pub(crate) text: String,
}

impl Note {
    /// Whether an alarm or a failure has begun and not ended. The beginning and the end each raise the counter by one.
    pub(crate) const fn is_open(&self) -> bool {
        self.counter % 2 == 1
    }

    /// The line on the wire and in the file, without its line break.
    pub(super) fn line(&self, key: &str) -> String {
        format!("{}\t{key}\t{}", self.counter, self.text)
    }

    /// The key and the note in a line; `None` if the line is malformed.
    fn parse(line: &str) -> Option<(&str, Self)> {
        let line = line.get(..line.floor_char_boundary(LINE_BYTES_MAX))?;
        let mut parts = line.trim_end_matches('\r').splitn(3, '\t');
        let counter = parts.next()?.parse().ok().filter(|it| *it > 0)?;
        let (key, text) = (parts.next()?, parts.next()?.to_owned());
        Some((key, Self { counter, text }))
    }
}

/// The value of a key without a note.
static ABSENT: Note = Note {
    counter: 0,
    text: String::new(),
};

/// The most notes that are kept.
pub const NOTES_MAX: usize = 512;

/// The longest line, in bytes.
const LINE_BYTES_MAX: usize = 1536;

/// The size of all lines, in bytes.
pub const NOTES_BYTES_MAX: usize = NOTES_MAX * (LINE_BYTES_MAX + 1);

impl Notes {
    /// The note with this key. A missing note has the counter 0 and no text.
    pub(crate) fn get(&self, key: &str) -> &Note {
        self.all.get(key).unwrap_or(&ABSENT)
    }

    /// The notes whose keys begin with `prefix`, each with the rest of its key.
    pub(super) fn below<'a>(
        &'a self,
        prefix: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a Note)> {
        let all = self.all.iter();
        all.filter_map(move |(key, note)| Some((key.strip_prefix(prefix)?, note)))
    }

    /// Equal for equal notes.
    pub const fn hash(&self) -> u64 {
        self.hash
    }

    /// Adds those of `lines` that are newer, and returns whether there was one. Malformed lines are ignored. Above the
    /// limit, notes are dropped: first those whose keys are not `in_use`, and then those that are not open.
    pub fn merge(&mut self, lines: &str, in_use: &dyn Fn(&str) -> bool) -> bool {
        let before = self.all.clone();
        for (key, note) in lines.lines().take(NOTES_MAX).filter_map(Note::parse) {
            if note > *self.get(key) {
                self.all.insert(key.to_owned(), note);
            }
        }
        while self.all.len() > NOTES_MAX {
            let worth = |(key, note): &(&String, &Note)| (in_use(key), note.is_open());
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
        all.try_for_each(|(key, note)| writeln!(out, "{}", note.line(key)))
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
        let counters =
            |texts: &[&str]| ["old", "ended", "y"].map(|key| merged(texts).get(key).counter);
        assert_eq!(counters(&texts), [0, 2, 1]);
        texts.push("1\tz\t");
        assert_eq!(counters(&texts), [0, 0, 1]);
    }
}
