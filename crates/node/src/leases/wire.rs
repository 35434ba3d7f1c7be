//! Lists of leases in the calls between nodes. The table validates what it receives.

use bytes::Bytes;
use leases::{List, Mac, Shared, Source, Version};
use proto::peer::{LeaseList, LeaseVersion, SharedLease};
use std::time::Duration;

pub(super) fn version_to_wire(version: Version) -> LeaseVersion {
    let Version {
        node,
        counter,
        hash,
        silent,
    } = version;
    LeaseVersion {
        node,
        counter,
        hash,
        silent_ms: millis(silent),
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
        node,
        counter,
        hash,
        silent: Duration::from_millis(silent_ms),
    }
}

pub(super) fn list_to_wire(list: List) -> LeaseList {
    let List {
        version,
        site,
        domain,
        on_openwrt,
        leases,
    } = list;
    LeaseList {
        version: Some(version_to_wire(version)),
        site,
        domain,
        on_openwrt,
        leases: leases.into_iter().map(lease_to_wire).collect(),
    }
}

/// A list without a version belongs to no member, and the table ignores it.
pub(super) fn list_from_wire(list: LeaseList) -> List {
    let LeaseList {
        version,
        site,
        domain,
        on_openwrt,
        leases,
    } = list;
    List {
        version: version_from_wire(version.unwrap_or_default()),
        site,
        domain,
        on_openwrt,
        leases: leases.into_iter().filter_map(lease_from_wire).collect(),
    }
}

fn lease_to_wire(lease: Shared) -> SharedLease {
    let Shared {
        name,
        address,
        mac,
        source,
        left,
        age,
        rank,
        remembered,
        outside,
    } = lease;
    SharedLease {
        name,
        address: address.into(),
        mac: mac.map_or_else(Bytes::new, |Mac(mac)| Bytes::copy_from_slice(&mac)),
        source: source.as_str().into(),
        left_ms: left.map(millis),
        age_ms: millis(age),
        rank,
        remembered,
        outside,
    }
}

/// `None` for a source of a later version.
fn lease_from_wire(lease: SharedLease) -> Option<Shared> {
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
    Some(Shared {
        name,
        address: address.into(),
        mac: mac[..].try_into().ok().map(Mac),
        source: Source::parse(&source)?,
        left: left_ms.map(Duration::from_millis),
        age: Duration::from_millis(age_ms),
        rank,
        remembered,
        outside,
    })
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
