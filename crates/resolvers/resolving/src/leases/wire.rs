//! Lists of leases in the calls between nodes.

use bytes::Bytes;
use hosts::failover::Site;
use hosts::{Hostname, Mac};
use leases::{Entry, LEASES_MAX, List, Millis, Source, Version};
use proto::peer::{LeaseList, LeaseVersion, SharedLease};
use thiserror::Error;

pub(super) fn version_to_wire(version: &Version) -> LeaseVersion {
    LeaseVersion {
        node: version.node.to_string(),
        counter: version.counter,
        hash: version.hash,
        silent_ms: unsigned(-version.heard),
    }
}

pub(super) fn version_from_wire(version: LeaseVersion) -> Version {
    let LeaseVersion {
        node,
        counter,
        hash,
        silent_ms,
    } = version;
    Version {
        node: node.into(),
        counter,
        hash,
        heard: -signed(silent_ms),
    }
}

pub(super) fn list_to_wire(list: List) -> LeaseList {
    LeaseList {
        version: Some(version_to_wire(&list.version)),
        site: Site::text_of(list.site.as_ref()),
        domain: list.domain.to_string(),
        on_openwrt: list.on_openwrt,
        leases: list.entries.iter().map(entry_to_wire).collect(),
    }
}

/// Leaves out invalid entries. A list without a version belongs to no member, and the table ignores it.
pub fn list_from_wire(list: LeaseList) -> Result<List, InvalidList> {
    let LeaseList {
        version,
        site,
        domain,
        on_openwrt,
        leases,
    } = list;
    if leases.len() > LEASES_MAX {
        return Err(InvalidList::TooLong);
    }
    Ok(List {
        version: version_from_wire(version.unwrap_or_default()),
        site: Site::parse_optional(&site).map_err(|_| InvalidList::Site)?,
        domain: Hostname::stored(&domain).map_err(|_| InvalidList::Domain)?,
        on_openwrt,
        entries: leases.into_iter().filter_map(entry_from_wire).collect(),
    })
}

/// Why a list of another node is rejected.
#[derive(Debug, Error)]
pub enum InvalidList {
    /// It exceeds [`LEASES_MAX`].
    #[error("the list has more than {LEASES_MAX} leases")]
    TooLong,
    /// Its domain is no host name.
    #[error("the domain of the list is invalid")]
    Domain,
    /// Its site is no name of a site.
    #[error("the site of the list is invalid")]
    Site,
}

fn entry_to_wire(entry: &Entry) -> SharedLease {
    let mac = entry.mac.map(|mac| Bytes::copy_from_slice(&mac.octets()));
    SharedLease {
        name: entry.name.to_string(),
        address: entry.address.into(),
        mac: mac.unwrap_or_default(),
        source: entry.source.as_str().into(),
        left_ms: entry.ends.map(unsigned),
        age_ms: unsigned(-entry.renewed),
        rank: entry.rank,
        remembered: entry.remembered,
        outside: entry.outside,
    }
}

/// `None` for an invalid name, and for a source of a later version.
fn entry_from_wire(lease: SharedLease) -> Option<Entry> {
    let SharedLease {
        name,
        address,
        mac,
        source,
        left_ms,
        age_ms,
        rank,
        remembered,
        outside,
    } = lease;
    Some(Entry {
        name: Hostname::stored(&name).ok()?,
        address: address.into(),
        mac: mac[..].try_into().ok().map(Mac::observed),
        source: Source::parse(&source)?,
        ends: left_ms.map(signed),
        renewed: -signed(age_ms),
        rank,
        remembered,
        outside,
    })
}

fn unsigned(time: Millis) -> u64 {
    u64::try_from(time).unwrap_or(0)
}

fn signed(time: u64) -> Millis {
    Millis::try_from(time).unwrap_or(Millis::MAX)
}
