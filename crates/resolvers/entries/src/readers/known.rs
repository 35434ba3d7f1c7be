//! The settings of a program that its reader knows. A reader lists every other one with `Records::unknown`.

use std::collections::BTreeSet;
use std::sync::OnceLock;

/// Names of settings, separated by blanks. `tls-*` stands for all names that begin with `tls-`.
pub struct Known {
    text: &'static str,
    /// The whole names, and the beginnings.
    parts: OnceLock<(BTreeSet<&'static str>, Vec<&'static str>)>,
}

impl Known {
    /// The names in `text`, which blanks separate.
    pub const fn new(text: &'static str) -> Self {
        let parts = OnceLock::new();
        Self { text, parts }
    }

    /// Whether the list has this name.
    pub fn has(&self, name: &str) -> bool {
        let (names, beginnings) = self.parts.get_or_init(|| {
            let words = self.text.split_whitespace();
            let beginnings = words.clone().filter_map(|word| word.strip_suffix('*'));
            (words.collect(), beginnings.collect())
        });
        names.contains(name) || beginnings.iter().any(|begin| name.starts_with(begin))
    }
}
