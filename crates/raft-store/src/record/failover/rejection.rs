//! Rejections of changes to policies and verdicts.

use hosts::failover::{FailoverLimit, FailoverRejection, Machine};
use hosts::{Address, Hostname};

use crate::record::stored::{Stored, load, within};
use crate::record::wire::FieldError;

message! {
    /// A kind, and those of the other fields that it has.
    FailoverRejectionShape {
        1 kind: uint32,
        2 name: string,
        3 address: bytes,
        // An alias, or the hostname of its host.
        4 other_name: string,
    }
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
const SEVERAL_LISTS: u32 = 16;
const TOO_MANY_LISTS: u32 = 17;
/// Only the answer to a command that version 0.4 does not send.
const UNKNOWN_MACHINE: u32 = 18;
// These only answer commands that version 0.10.0 does not send.
const LIST_CHANGED: u32 = 19;
const LIST_EXISTS: u32 = 20;
const OTHER_SITE_RETURNS: u32 = 21;
const ADDRESS_NOT_LISTED: u32 = 22;
const MACHINE_NOT_LISTED: u32 = 23;

impl Stored<FailoverRejectionShape> for FailoverRejection {
    fn store(&self) -> FailoverRejectionShape {
        let (kind, name, address, other_name) = match self {
            Self::UnknownName { name } => (UNKNOWN_NAME, Some(name), None, None),
            Self::UnknownMachine { name } => (UNKNOWN_MACHINE, Some(name), None, None),
            Self::NotListed { name, machine } => match machine {
                Machine::Address(address) => (ADDRESS_NOT_LISTED, Some(name), Some(address), None),
                Machine::Name(machine) => (MACHINE_NOT_LISTED, Some(name), None, Some(machine)),
            },
            Self::ListChanged { name } => (LIST_CHANGED, Some(name), None, None),
            Self::ListExists { name } => (LIST_EXISTS, Some(name), None, None),
            Self::OtherSiteReturns { name } => (OTHER_SITE_RETURNS, Some(name), None, None),
            Self::UnknownAddress { address } => (UNKNOWN_ADDRESS, None, Some(address), None),
            Self::OtherAddress { name, address } => {
                (OTHER_ADDRESS, Some(name), Some(address), None)
            }
            Self::OtherSite { name, address } => (OTHER_SITE, Some(name), Some(address), None),
            Self::SeveralLists { name, address } => {
                (SEVERAL_LISTS, Some(name), Some(address), None)
            }
            Self::Limit(FailoverLimit::Lists) => (TOO_MANY_LISTS, None, None, None),
            Self::Alias {
                name,
                address,
                hostname,
            } => (ALIAS, Some(name), Some(address), Some(hostname)),
            Self::DifferentAliases {
                name,
                address,
                alias,
            } => (DIFFERENT_ALIASES, Some(name), Some(address), Some(alias)),
            Self::LastAddress { name, address } => (LAST_ADDRESS, Some(name), Some(address), None),
            Self::InvalidTarget { address } => (INVALID_TARGET, None, Some(address), None),
            Self::NeedsAdmin { address } => (NEEDS_ADMIN, None, Some(address), None),
            Self::NeedsNode => (NEEDS_NODE, None, None, None),
            Self::Outdated { address } => (OUTDATED, None, Some(address), None),
            Self::TooManyAddresses { name } => (TOO_MANY_ADDRESSES, Some(name), None, None),
            Self::Limit(FailoverLimit::Hosts) => (TOO_MANY_HOSTS, None, None, None),
            Self::Limit(FailoverLimit::Targets) => (TOO_MANY_TARGETS, None, None, None),
            Self::Limit(FailoverLimit::Probes) => (TOO_MANY_PROBES, None, None, None),
        };
        FailoverRejectionShape {
            kind,
            name: name.map(Hostname::store).unwrap_or_default(),
            address: address.map(Address::store).unwrap_or_default(),
            other_name: other_name.map(Hostname::store).unwrap_or_default(),
        }
    }

    fn load(field: &'static str, wire: FailoverRejectionShape) -> Result<Self, FieldError> {
        // Only the fields of the kind must be valid.
        let name = load("name", wire.name);
        let address = load("address", wire.address);
        let other_name = load("other_name", wire.other_name);
        within(field, || {
            Ok(match wire.kind {
                UNKNOWN_NAME => Self::UnknownName { name: name? },
                ADDRESS_NOT_LISTED => Self::NotListed {
                    name: name?,
                    machine: Machine::Address(address?),
                },
                MACHINE_NOT_LISTED => Self::NotListed {
                    name: name?,
                    machine: Machine::Name(other_name?),
                },
                UNKNOWN_MACHINE => Self::UnknownMachine { name: name? },
                LIST_CHANGED => Self::ListChanged { name: name? },
                LIST_EXISTS => Self::ListExists { name: name? },
                OTHER_SITE_RETURNS => Self::OtherSiteReturns { name: name? },
                UNKNOWN_ADDRESS => Self::UnknownAddress { address: address? },
                OTHER_ADDRESS => Self::OtherAddress {
                    name: name?,
                    address: address?,
                },
                OTHER_SITE => Self::OtherSite {
                    name: name?,
                    address: address?,
                },
                SEVERAL_LISTS => Self::SeveralLists {
                    name: name?,
                    address: address?,
                },
                TOO_MANY_LISTS => Self::Limit(FailoverLimit::Lists),
                ALIAS => Self::Alias {
                    name: name?,
                    address: address?,
                    hostname: other_name?,
                },
                DIFFERENT_ALIASES => Self::DifferentAliases {
                    name: name?,
                    address: address?,
                    alias: other_name?,
                },
                LAST_ADDRESS => Self::LastAddress {
                    name: name?,
                    address: address?,
                },
                INVALID_TARGET => Self::InvalidTarget { address: address? },
                NEEDS_ADMIN => Self::NeedsAdmin { address: address? },
                NEEDS_NODE => Self::NeedsNode,
                OUTDATED => Self::Outdated { address: address? },
                TOO_MANY_ADDRESSES => Self::TooManyAddresses { name: name? },
                TOO_MANY_HOSTS => Self::Limit(FailoverLimit::Hosts),
                TOO_MANY_TARGETS => Self::Limit(FailoverLimit::Targets),
                TOO_MANY_PROBES => Self::Limit(FailoverLimit::Probes),
                other => return Err(FieldError::unknown("kind", other, "value")),
            })
        })
    }
}
