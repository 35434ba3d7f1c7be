//! Whether the entries of a resolver may be disabled, and which of them cannot be (ADR 90).

use std::collections::BTreeMap;

use crate::entries::Entries;
use crate::keys::keys;

/// What the owner of a followed resolver permits.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Consent {
    /// No entry is disabled, and no entry changes a name that lives elsewhere.
    #[default]
    Missing,
    /// The last edit of a name counts, and the entries that it replaces are disabled.
    Given(Obstacles),
}

/// Why entries cannot be disabled without the user, each as the end of a sentence.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Obstacles {
    pub of_all: Option<String>,
    /// By the [`keys`] of the entries.
    pub by_key: BTreeMap<String, String>,
}

impl Consent {
    /// Whether it is [`Self::Given`].
    pub const fn is_given(&self) -> bool {
        matches!(self, Self::Given(_))
    }

    /// The groups of `entries` that cannot move, each with its obstacle. Without consent, those are all, with an empty text.
    pub(crate) fn fixed_groups(&self, entries: &Entries) -> BTreeMap<u32, &str> {
        let mut groups = BTreeMap::new();
        for entry in &entries.rows {
            let why = match self {
                Self::Missing => Some(""),
                Self::Given(Obstacles { of_all, by_key }) => {
                    let own = keys(&entry.fields).find_map(|key| by_key.get(&key));
                    own.or(of_all.as_ref()).map(String::as_str)
                }
            };
            groups.extend(why.map(|why| (entry.group, why)));
        }
        groups
    }
}
