//! A host record and its id.

use std::sync::Arc;

use crate::address::Address;
use crate::command::HostFields;
use crate::failover::Policy;
use crate::name::{Aliases, Hostname};
use crate::record::{Data, Record, RecordName, Ttl};
use crate::stamp::Revision;
use crate::tags::{Comment, Tags};
use crate::time::Timestamp;
use crate::ulid::ulid_type;

/// A row of the hosts table: a host, or a DNS record. No two rows, disabled ones included, may have the same data
/// together with the same name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Host {
    /// Unique, never reused.
    pub id: HostId,
    /// The address that the names resolve to, or a DNS record.
    pub data: Data,
    /// The first name on its line.
    pub hostname: Hostname,
    /// Further names, without the hostname.
    pub aliases: Aliases,
    /// Tags; not written to the hosts file.
    pub tags: Tags,
    /// The comment; written to the hosts file only if the options say so.
    pub comment: Option<Comment>,
    /// Whether it is written to the hosts file.
    pub enabled: bool,
    /// Its site and its place in a failover name.
    pub policy: Option<Arc<Policy>>,
    /// How long resolvers may keep its answers; `None` for the default.
    pub ttl: Option<Ttl>,
    /// When the leader deletes it.
    pub expires: Option<Timestamp>,
    /// The revision that last changed it.
    pub version: Revision,
    /// When it was created.
    pub created: Timestamp,
    /// When it was last changed.
    pub updated: Timestamp,
}

impl Host {
    /// The address, unless it is a record.
    pub const fn address(&self) -> Option<Address> {
        self.data.address()
    }

    /// The record, unless it is a host.
    pub const fn record(&self) -> Option<&Record> {
        self.data.record()
    }

    /// Whether it is a record, and so in no hosts file.
    pub const fn is_record(&self) -> bool {
        self.record().is_some()
    }

    /// The hostname, with the wildcard of a record.
    pub fn name(&self) -> RecordName {
        RecordName {
            hostname: self.hostname.clone(),
            wildcard: self.data.is_wildcard(),
        }
    }

    /// All its names: the hostname, then the aliases in their order.
    pub fn names(&self) -> impl Iterator<Item = &Hostname> {
        std::iter::once(&self.hostname).chain(&self.aliases)
    }

    /// The same host with these fields.
    pub(crate) fn with_facts(&self, facts: &HostFields) -> Self {
        let HostFields {
            data,
            hostname,
            aliases,
            tags,
            comment,
            enabled,
            policy,
            ttl,
            expires,
        } = facts.clone();
        Self {
            data,
            hostname,
            aliases,
            tags,
            comment,
            enabled,
            policy,
            ttl,
            expires,
            ..*self
        }
    }

    /// The fields that a user sets: all but id, version and times.
    pub fn facts(&self) -> HostFields {
        HostFields {
            data: self.data.clone(),
            hostname: self.hostname.clone(),
            aliases: self.aliases.clone(),
            tags: self.tags.clone(),
            comment: self.comment.clone(),
            enabled: self.enabled,
            policy: self.policy.clone(),
            ttl: self.ttl,
            expires: self.expires,
        }
    }
}

ulid_type! {
    /// The id of a host: a ULID of 48 bits of milliseconds and 80 random bits. Displayed as 26 characters of Crockford's
    /// base 32; ordered by time of creation, then by the random bits.
    HostId, InvalidHostId, "a host id"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_parses_its_display_form() {
        for (bits, text) in [
            (0, "00000000000000000000000000"),
            (1, "00000000000000000000000001"),
            (u128::MAX, "7ZZZZZZZZZZZZZZZZZZZZZZZZZ"),
        ] {
            let id = HostId::from_u128(bits);
            assert_eq!(id.to_string(), text);
            assert_eq!(text.parse::<HostId>().unwrap(), id);
            assert_eq!(text.to_lowercase().parse::<HostId>().unwrap(), id);
        }
        // The example of the ULID specification.
        let id: HostId = "01ARYZ6S41TSV4RRFFQ69G5FAV".parse().unwrap();
        assert_eq!(id.as_u128() >> 80, 1_469_918_176_385);
        assert_eq!(id.to_string(), "01ARYZ6S41TSV4RRFFQ69G5FAV");
    }

    #[test]
    fn invalid_ids_are_rejected() {
        for text in [
            "",
            "0000000000000000000000000",
            "000000000000000000000000000",
            "80000000000000000000000000",
            "ZZZZZZZZZZZZZZZZZZZZZZZZZZ",
            "0000000000000000000000000U",
            "0000000000000000000000000O",
            "000000000000000000000000ü",
        ] {
            assert!(text.parse::<HostId>().is_err(), "{text}");
        }
    }

    #[test]
    fn ids_of_one_change_are_consecutive_and_contain_its_time() {
        let at = Timestamp::from_millis(0x0123_4567_89ab);
        let seed = u128::MAX;
        assert_eq!(
            HostId::nth(at, seed, 0).as_u128(),
            0x0123_4567_89ab_ffff_ffff_ffff_ffff_ffff
        );
        assert_eq!(
            HostId::nth(at, seed, 1).as_u128(),
            0x0123_4567_89ab_0000_0000_0000_0000_0000
        );
        assert_eq!(HostId::nth(at, 7, 3).as_u128() & 0xff, 10);
    }
}
