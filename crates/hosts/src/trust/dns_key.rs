//! The names of DNS keys (ADR 37). A DNS key is stored as a pinned key, and its name is its scope.

use std::str::FromStr;

use thiserror::Error;

use crate::value::{Actor, ActorName, Hostname, InvalidHostname, Role};

/// The name of a DNS key: a label, and the domain that the key may change. `k8s.lan` is for `lan`, `kea` for all.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, derive_more::Display)]
#[display("{}", self.as_str())]
pub struct KeyName(Hostname);

/// A text that is not a [`KeyName`].
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidKeyName {
    /// It is no domain name.
    #[error(transparent)]
    Name(#[from] InvalidHostname),
    /// Its tag would be too long.
    #[error("the name of a DNS key has at most {CHARS_MAX} characters, with its domain")]
    TooLong,
}

/// With `tsig:`, it is a tag.
const CHARS_MAX: usize = 59;

/// How the names in the identities of keys begin.
const PREFIX: &str = "tsig.";

impl KeyName {
    /// The key with this identity; `None` for other callers.
    pub fn of(identity: &Actor) -> Option<Self> {
        let text = identity.name.as_str().strip_prefix(PREFIX)?;
        let name: Self = text.parse().ok()?;
        (name.identity() == *identity).then_some(name)
    }

    /// Whether only a DNS key may get this name.
    pub fn is_reserved(name: &ActorName) -> bool {
        name.as_str().starts_with(PREFIX)
    }

    /// The name, without a final dot.
    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }

    /// Its identity in pinned keys and in the history: `editor:tsig.k8s.lan`.
    pub fn identity(&self) -> Actor {
        let name = ActorName::parse(&format!("{PREFIX}{self}"));
        Actor {
            role: Role::Editor,
            name: name.expect("a short host name is the name of an actor"),
        }
    }

    /// The domain that it may change; empty for the root.
    pub fn domain(&self) -> &str {
        let labels = self.as_str().split_once('.');
        labels.map_or("", |(_, domain)| domain)
    }

    /// Whether `name` is its domain or below it.
    pub fn covers(&self, name: &str) -> bool {
        is_within(name, self.domain())
    }

    /// Whether the zone has names that it covers. The root is the empty text.
    pub fn overlaps(&self, zone: &str) -> bool {
        self.covers(zone) || is_within(self.domain(), zone)
    }
}

fn is_within(name: &str, domain: &str) -> bool {
    let labels = name.strip_suffix(domain);
    domain.is_empty() || labels.is_some_and(|labels| labels.is_empty() || labels.ends_with('.'))
}

impl FromStr for KeyName {
    type Err = InvalidKeyName;

    fn from_str(text: &str) -> Result<Self, InvalidKeyName> {
        let name = Hostname::parse(text)?;
        match name.as_str().len() <= CHARS_MAX {
            true => Ok(Self(name)),
            false => Err(InvalidKeyName::TooLong),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_name_has_an_identity_and_a_tag() {
        let key: KeyName = format!("_A-{}.lan.", "a".repeat(52)).parse().unwrap();
        assert_eq!(key.tag().as_str().len(), 64);
        assert_eq!(KeyName::of(&key.identity()), Some(key));
        let longer = format!("{}.lan", "a".repeat(56)).parse::<KeyName>();
        assert_eq!(longer, Err(InvalidKeyName::TooLong));
        for other in ["admin:tsig.k8s.lan", "editor:k8s.lan", "editor:tsig.K8s"] {
            assert_eq!(KeyName::of(&other.parse().unwrap()), None, "{other}");
        }
    }

    #[test]
    fn a_key_covers_whole_labels_and_overlaps_the_zones_above_and_below() {
        let key: KeyName = "k8s.apps.lan".parse().unwrap();
        for (name, covers, overlaps) in [
            ("apps.lan", true, true),
            ("a.apps.lan", true, true),
            ("myapps.lan", false, false),
            ("lan", false, true),
            ("an", false, false),
            ("", false, true),
        ] {
            assert_eq!((key.covers(name), key.overlaps(name)), (covers, overlaps));
        }
        assert!("kea".parse::<KeyName>().unwrap().covers("10.in-addr.arpa"));
    }
}
