//! Rejections of changes to policies and verdicts.

use bytes::Bytes;
use hosts::failover::{FailoverLimit, FailoverRejection};
use hosts::{Address, Hostname};

use super::unknown;
use crate::record::host::{address_bytes, address_from, hostname_from};
use crate::record::wire::FieldError;

/// A kind, and those of the other fields that it has.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct FailoverRejectionShape {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(string, tag = "2")]
    name: String,
    #[prost(bytes = "bytes", tag = "3")]
    address: Bytes,
    /// An alias, or the hostname of its host.
    #[prost(string, tag = "4")]
    other_name: String,
}

const UNKNOWN_NAME: u32 = 1;
const UNKNOWN_ADDRESS: u32 = 2;
const OTHER_ADDRESS: u32 = 3;
const OTHER_SITE: u32 = 4;
const ALIAS: u32 = 5;
const DIFFERENT_ALIASES: u32 = 6;
const LAST_ADDRESS: u32 = 7;
const INVALID_TARGET: u32 = 8;
const NEEDS_ADMIN: u32 = 9;
const NEEDS_NODE: u32 = 10;
const OUTDATED: u32 = 11;
const TOO_MANY_ADDRESSES: u32 = 12;
const TOO_MANY_HOSTS: u32 = 13;
const TOO_MANY_TARGETS: u32 = 14;
const TOO_MANY_PROBES: u32 = 15;

pub(crate) fn failover_rejection_shape(rejection: &FailoverRejection) -> FailoverRejectionShape {
    use FailoverRejection as Is;
    let (kind, name, address, other_name) = match rejection {
        Is::UnknownName { name } => (UNKNOWN_NAME, Some(name), None, None),
        Is::UnknownAddress { address } => (UNKNOWN_ADDRESS, None, Some(address), None),
        Is::OtherAddress { name, address } => (OTHER_ADDRESS, Some(name), Some(address), None),
        Is::OtherSite { name, address } => (OTHER_SITE, Some(name), Some(address), None),
        Is::Alias {
            name,
            address,
            hostname,
        } => (ALIAS, Some(name), Some(address), Some(hostname)),
        Is::DifferentAliases {
            name,
            address,
            alias,
        } => (DIFFERENT_ALIASES, Some(name), Some(address), Some(alias)),
        Is::LastAddress { name, address } => (LAST_ADDRESS, Some(name), Some(address), None),
        Is::InvalidTarget { address } => (INVALID_TARGET, None, Some(address), None),
        Is::NeedsAdmin { address } => (NEEDS_ADMIN, None, Some(address), None),
        Is::NeedsNode => (NEEDS_NODE, None, None, None),
        Is::Outdated { address } => (OUTDATED, None, Some(address), None),
        Is::TooManyAddresses { name } => (TOO_MANY_ADDRESSES, Some(name), None, None),
        Is::Limit(FailoverLimit::Hosts) => (TOO_MANY_HOSTS, None, None, None),
        Is::Limit(FailoverLimit::Targets) => (TOO_MANY_TARGETS, None, None, None),
        Is::Limit(FailoverLimit::Probes) => (TOO_MANY_PROBES, None, None, None),
    };
    let address: Option<&Address> = address;
    FailoverRejectionShape {
        kind,
        name: name.map(Hostname::to_string).unwrap_or_default(),
        address: address.copied().map(address_bytes).unwrap_or_default(),
        other_name: other_name.map(Hostname::to_string).unwrap_or_default(),
    }
}

pub(crate) fn failover_rejection_from(
    shape: &FailoverRejectionShape,
) -> Result<FailoverRejection, FieldError> {
    use FailoverRejection as Is;
    let FailoverRejectionShape {
        kind,
        name,
        address,
        other_name,
    } = shape;
    // Only the fields of the kind must be valid.
    let name = hostname_from("name", name);
    let address = address_from("address", address);
    let other_name = hostname_from("other_name", other_name);
    Ok(match *kind {
        UNKNOWN_NAME => Is::UnknownName { name: name? },
        UNKNOWN_ADDRESS => Is::UnknownAddress { address: address? },
        OTHER_ADDRESS => Is::OtherAddress {
            name: name?,
            address: address?,
        },
        OTHER_SITE => Is::OtherSite {
            name: name?,
            address: address?,
        },
        ALIAS => Is::Alias {
            name: name?,
            address: address?,
            hostname: other_name?,
        },
        DIFFERENT_ALIASES => Is::DifferentAliases {
            name: name?,
            address: address?,
            alias: other_name?,
        },
        LAST_ADDRESS => Is::LastAddress {
            name: name?,
            address: address?,
        },
        INVALID_TARGET => Is::InvalidTarget { address: address? },
        NEEDS_ADMIN => Is::NeedsAdmin { address: address? },
        NEEDS_NODE => Is::NeedsNode,
        OUTDATED => Is::Outdated { address: address? },
        TOO_MANY_ADDRESSES => Is::TooManyAddresses { name: name? },
        TOO_MANY_HOSTS => Is::Limit(FailoverLimit::Hosts),
        TOO_MANY_TARGETS => Is::Limit(FailoverLimit::Targets),
        TOO_MANY_PROBES => Is::Limit(FailoverLimit::Probes),
        other => return Err(unknown("kind", other)),
    })
}
