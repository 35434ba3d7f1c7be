//! Which rows a DNS key may change.

use std::sync::Arc;

use crate::host::Host;
use crate::record::RecordType;
use crate::trust::KeyName;
use crate::value::Tag;

crate::text_enum! {
    /// Why a DNS key may change neither a row nor the other rows of the same name and type.
    KeyObstacle {
        /// The row lacks the tag of the key.
        Untagged = "UNTAGGED",
        Alias = "ALIAS",
        /// The host has a site, or is part of a failover name.
        Policy = "POLICY",
    }
}

impl KeyObstacle {
    /// `None` if the key with this `tag` owns the row.
    pub(crate) fn of_row(row: &Host, tag: &Tag) -> Option<Self> {
        if !row.tags.as_slice().contains(tag) {
            Some(Self::Untagged)
        } else if !row.aliases.is_empty() {
            Some(Self::Alias)
        } else if row.policy.is_some() {
            Some(Self::Policy)
        } else {
            None
        }
    }

    /// `None` if the key with this `tag` owns all `rows` of this type, or of all types. A and AAAA count as one: either
    /// decides where a name leads.
    pub fn of_set(rows: &[&Arc<Host>], kind: Option<RecordType>, tag: &Tag) -> Option<Self> {
        let merged = |kind| match kind {
            RecordType::AAAA => RecordType::A,
            other => other,
        };
        rows.iter()
            .filter(|row| kind.is_none_or(|kind| merged(row.data.kind()) == merged(kind)))
            .find_map(|row| Self::of_row(row, tag))
    }

    /// The obstacle in words that follow the name.
    pub const fn fact(&self) -> &'static str {
        match self {
            Self::Untagged => "has a host or record without the key's tag",
            Self::Alias => "has a host with an alias",
            Self::Policy => "has a site or is a failover name",
            Self::Other(_) => "does not belong to the key",
        }
    }

    /// What gives the name back to `key`.
    pub fn remedy(&self, key: &KeyName) -> String {
        match self {
            Self::Untagged | Self::Other(_) => format!("add the `{}` tag", key.tag()),
            Self::Alias => "replace the alias with a CNAME record".to_owned(),
            Self::Policy => "remove the site or the failover".to_owned(),
        }
    }
}
