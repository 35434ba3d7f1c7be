//! Failover commands that a follower forwards to the leader.

use bytes::Bytes;
use hosts::failover::{FailoverCommand, SetFailover, Site};

use super::verdict::{addresses_bytes, addresses_from};
use super::{
    CheckShape, ModeShape, check_from, check_shape, mode_from, mode_shape, site_from, valid,
};
use crate::record::host::{address_bytes, address_from, hostname_from};
use crate::record::wire::{FieldError, required};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct FailoverCommandShape {
    #[prost(oneof = "Kind", tags = "1, 2, 3, 4, 5")]
    kind: Option<Kind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Kind {
    #[prost(message, tag = "1")]
    Set(SetShape),
    #[prost(message, tag = "2")]
    Delete(DeleteShape),
    #[prost(bytes = "bytes", tag = "3")]
    Drain(Bytes),
    #[prost(bytes = "bytes", tag = "4")]
    Resume(Bytes),
    #[prost(string, tag = "5")]
    Return(String),
}

#[derive(Clone, PartialEq, prost::Message)]
struct SetShape {
    #[prost(string, tag = "1")]
    name: String,
    /// Empty for none.
    #[prost(string, tag = "2")]
    site: String,
    #[prost(message, repeated, tag = "3")]
    pools: Vec<PoolShape>,
    #[prost(message, optional, tag = "4")]
    check: Option<CheckShape>,
    #[prost(message, optional, tag = "5")]
    mode: Option<ModeShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PoolShape {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    addresses: Vec<Bytes>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct DeleteShape {
    #[prost(string, tag = "1")]
    name: String,
    /// Empty for all.
    #[prost(string, tag = "2")]
    site: String,
}

pub(crate) fn failover_command_shape(command: &FailoverCommand) -> FailoverCommandShape {
    let kind = match command {
        FailoverCommand::Set(set) => {
            let pools = set.pools().iter().map(|pool| PoolShape {
                addresses: addresses_bytes(pool),
            });
            Kind::Set(SetShape {
                name: set.name().to_string(),
                site: Site::text_of(set.site()),
                pools: pools.collect(),
                check: set.check().map(check_shape),
                mode: Some(mode_shape(set.mode())),
            })
        }
        FailoverCommand::Delete { name, site } => Kind::Delete(DeleteShape {
            name: name.to_string(),
            site: Site::text_of(site.as_ref()),
        }),
        FailoverCommand::Drain { address } => Kind::Drain(address_bytes(*address)),
        FailoverCommand::Resume { address } => Kind::Resume(address_bytes(*address)),
        FailoverCommand::Return { name } => Kind::Return(name.to_string()),
    };
    FailoverCommandShape { kind: Some(kind) }
}

pub(crate) fn failover_command_from(
    FailoverCommandShape { kind }: FailoverCommandShape,
) -> Result<FailoverCommand, FieldError> {
    Ok(match required("kind", kind)? {
        Kind::Set(shape) => {
            FailoverCommand::Set(set_from(shape).map_err(|error| error.within("set"))?)
        }
        Kind::Delete(DeleteShape { name, site }) => FailoverCommand::Delete {
            name: hostname_from("delete.name", &name)?,
            site: site_from(&site)?,
        },
        Kind::Drain(address) => FailoverCommand::Drain {
            address: address_from("drain", &address)?,
        },
        Kind::Resume(address) => FailoverCommand::Resume {
            address: address_from("resume", &address)?,
        },
        Kind::Return(name) => FailoverCommand::Return {
            name: hostname_from("return", &name)?,
        },
    })
}

fn set_from(
    SetShape {
        name,
        site,
        pools,
        check,
        mode,
    }: SetShape,
) -> Result<SetFailover, FieldError> {
    let pools = pools.iter();
    let pools = pools.map(|PoolShape { addresses }| addresses_from("pools", addresses));
    let set = SetFailover::new(
        hostname_from("name", &name)?,
        site_from(&site)?,
        pools.collect::<Result<_, _>>()?,
        check.as_ref().map(check_from).transpose()?,
        mode_from(mode)?,
    );
    valid("pools", set)
}
