//! Which entries of a resolver cannot be disabled.

use std::collections::BTreeMap;

use crate::entries::Entries;
use crate::keys::keys;

/// Why entries cannot be disabled without the user, each as the end of a sentence.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Obstacles {
    pub of_all: Option<String>,
    /// By the [`keys`] of the entries.
    pub by_key: BTreeMap<String, String>,
}

impl Obstacles {
    /// Those of a resolver that is followed with `--entries read-only`.
    pub fn read_only() -> Self {
        Self {
            of_all: Some("it is followed read-only".to_owned()),
            by_key: BTreeMap::new(),
        }
    }

    /// The groups of `entries` that cannot be disabled, each with its obstacle.
    pub(crate) fn fixed_groups(&self, entries: &Entries) -> BTreeMap<u32, &str> {
        let mut groups = BTreeMap::new();
        for entry in &entries.rows {
            let own = keys(&entry.fields).find_map(|key| self.by_key.get(&key));
            let why = own.or(self.of_all.as_ref());
            groups.extend(why.map(|why| (entry.group, why.as_str())));
        }
        groups
    }
}
