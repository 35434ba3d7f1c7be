//! Hosts and their fields.
//!
//! The domain types check the form of texts again, so a damaged name is rejected. The permitted
//! characters are not checked, because versions may differ in them.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use bytes::Bytes;
use hosts::failover::Site;
use hosts::{
    Address, Aliases, Comment, Data, Host, HostFields, HostId, HostPatch, Hostname, Revision, Tag,
    Tags, Timestamp, Ttl,
};

use super::dns::{RecordShape, record_from, record_shape, ttl_from};
use super::failover::{PolicyShape, policy_from, policy_shape, site_from};
use super::wire::{FieldError, array, id, id_bytes, required};
use super::{FAILOVER, FIRST, RECORDS};

/// The oldest format that supports the fields of a host or record.
pub(crate) fn host_format(host: &Host) -> u32 {
    facts_format(host)
}

/// As [`host_format`].
pub(crate) const fn facts_format(host: &HostFields) -> u32 {
    match (host.policy.is_some(), &host.data, host.ttl, host.expires) {
        (false, Data::Address(_), None, None) => FIRST,
        (true, Data::Address(_), None, None) => FAILOVER,
        _ => RECORDS,
    }
}

/// The fields of a host that users set.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct FactsShape {
    #[prost(bytes = "bytes", tag = "1")]
    address: Bytes,
    #[prost(string, tag = "2")]
    hostname: String,
    #[prost(string, repeated, tag = "3")]
    aliases: Vec<String>,
    #[prost(string, repeated, tag = "4")]
    tags: Vec<String>,
    #[prost(string, optional, tag = "5")]
    comment: Option<String>,
    #[prost(bool, tag = "6")]
    enabled: bool,
    #[prost(message, optional, boxed, tag = "7")]
    policy: Option<Box<PolicyShape>>,
    /// Instead of the address.
    #[prost(message, optional, boxed, tag = "8")]
    record: Option<Box<RecordShape>>,
    #[prost(uint32, optional, tag = "9")]
    ttl: Option<u32>,
    #[prost(uint64, optional, tag = "10")]
    expires: Option<u64>,
}

pub(crate) fn facts_shape(facts: &HostFields) -> FactsShape {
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
    } = facts;
    FactsShape {
        address: data.address().map(address_bytes).unwrap_or_default(),
        record: data.record().map(|it| Box::new(record_shape(it))),
        hostname: hostname.as_str().to_owned(),
        aliases: alias_texts(aliases),
        tags: tag_texts(tags),
        comment: comment_text(comment.as_ref()),
        enabled: *enabled,
        policy: policy_shape(policy.as_deref()),
        ttl: ttl.map(Ttl::seconds),
        expires: expires.map(Timestamp::as_millis),
    }
}

pub(crate) fn facts_from(
    FactsShape {
        address,
        record,
        hostname,
        aliases,
        tags,
        comment,
        enabled,
        policy,
        ttl,
        expires,
    }: FactsShape,
) -> Result<HostFields, FieldError> {
    Ok(HostFields {
        data: match record {
            Some(record) => record_from(&record)?.into(),
            None => address_from("address", &address)?.into(),
        },
        hostname: hostname_from("hostname", &hostname)?,
        aliases: aliases_from("aliases", &aliases)?,
        tags: tags_from("tags", &tags)?,
        comment: comment_from("comment", comment.as_deref())?,
        enabled,
        policy: policy_from("policy", policy)?,
        ttl: ttl_from("ttl", ttl)?,
        expires: expires.map(Timestamp::from_millis),
    })
}

/// A host record.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct HostShape {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(message, optional, tag = "2")]
    facts: Option<FactsShape>,
    #[prost(uint64, tag = "3")]
    version: u64,
    #[prost(uint64, tag = "4")]
    created: u64,
    #[prost(uint64, tag = "5")]
    updated: u64,
}

pub(crate) fn host_shape(host: &Host) -> HostShape {
    HostShape {
        id: host_id_bytes(host.id),
        facts: Some(facts_shape(&host.fields)),
        version: host.version.get(),
        created: host.created.as_millis(),
        updated: host.updated.as_millis(),
    }
}

pub(crate) fn host_from(
    HostShape {
        id,
        facts,
        version,
        created,
        updated,
    }: HostShape,
) -> Result<Host, FieldError> {
    let fields = facts_from(required("facts", facts)?)?;
    Ok(Host {
        id: host_id_from("id", &id)?,
        fields,
        version: Revision::new(version),
        created: Timestamp::from_millis(created),
        updated: Timestamp::from_millis(updated),
    })
}

/// Fields to change; absent ones remain unchanged.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PatchShape {
    #[prost(bytes = "bytes", optional, tag = "1")]
    address: Option<Bytes>,
    #[prost(string, optional, tag = "2")]
    hostname: Option<String>,
    #[prost(message, optional, tag = "3")]
    aliases: Option<Texts>,
    #[prost(message, optional, tag = "4")]
    tags: Option<Texts>,
    /// An empty text removes the comment, because no comment is empty.
    #[prost(string, optional, tag = "5")]
    comment: Option<String>,
    #[prost(bool, optional, tag = "6")]
    enabled: Option<bool>,
    /// An empty text removes the site.
    #[prost(string, optional, tag = "7")]
    site: Option<String>,
    /// Without `new`, it removes the TTL.
    #[prost(message, optional, tag = "8")]
    ttl: Option<TtlMove>,
    /// Without `new`, it removes the end.
    #[prost(message, optional, tag = "9")]
    expires: Option<TimeMove>,
}

/// The old and new value of an optional TTL.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct TtlMove {
    #[prost(uint32, optional, tag = "1")]
    pub(crate) old: Option<u32>,
    #[prost(uint32, optional, tag = "2")]
    pub(crate) new: Option<u32>,
}

/// The old and new value of an optional time.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct TimeMove {
    #[prost(uint64, optional, tag = "1")]
    pub(crate) old: Option<u64>,
    #[prost(uint64, optional, tag = "2")]
    pub(crate) new: Option<u64>,
}

/// A list that may be absent.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Texts {
    #[prost(string, repeated, tag = "1")]
    texts: Vec<String>,
}

pub(crate) fn patch_shape(patch: &HostPatch) -> PatchShape {
    let HostPatch {
        address,
        hostname,
        aliases,
        tags,
        comment,
        enabled,
        site,
        ttl,
        expires,
    } = patch;
    PatchShape {
        address: address.map(address_bytes),
        hostname: hostname.as_ref().map(|name| name.as_str().to_owned()),
        aliases: aliases.as_ref().map(|aliases| Texts {
            texts: alias_texts(aliases),
        }),
        tags: tags.as_ref().map(|tags| Texts {
            texts: tag_texts(tags),
        }),
        comment: comment
            .as_ref()
            .map(|comment| comment_text(comment.as_ref()).unwrap_or_default()),
        enabled: *enabled,
        site: site.as_ref().map(|site| Site::text_of(site.as_ref())),
        ttl: ttl.map(|new| TtlMove {
            old: None,
            new: new.map(Ttl::seconds),
        }),
        expires: expires.map(|new| TimeMove {
            old: None,
            new: new.map(Timestamp::as_millis),
        }),
    }
}

pub(crate) fn patch_from(
    PatchShape {
        address,
        hostname,
        aliases,
        tags,
        comment,
        enabled,
        site,
        ttl,
        expires,
    }: PatchShape,
) -> Result<HostPatch, FieldError> {
    Ok(HostPatch {
        address: address
            .map(|address| address_from("address", &address))
            .transpose()?,
        hostname: hostname
            .map(|name| hostname_from("hostname", &name))
            .transpose()?,
        aliases: aliases
            .map(|Texts { texts }| aliases_from("aliases", &texts))
            .transpose()?,
        tags: tags
            .map(|Texts { texts }| tags_from("tags", &texts))
            .transpose()?,
        comment: comment
            .map(|text| {
                let text = (!text.is_empty()).then_some(text);
                comment_from("comment", text.as_deref())
            })
            .transpose()?,
        enabled,
        site: site.as_deref().map(site_from).transpose()?,
        ttl: ttl.map(|it| ttl_from("ttl", it.new)).transpose()?,
        expires: expires.map(|it| it.new.map(Timestamp::from_millis)),
    })
}

pub(crate) fn host_id_bytes(id: HostId) -> Bytes {
    id_bytes(id.as_u128())
}

pub(crate) fn host_id_from(field: &str, bytes: &[u8]) -> Result<HostId, FieldError> {
    id(field, bytes).map(HostId::from_u128)
}

/// Encodes an address: 4 bytes for IPv4, 16 for IPv6, in network order.
pub(crate) fn address_bytes(address: Address) -> Bytes {
    match address.ip() {
        IpAddr::V4(ip) => Bytes::copy_from_slice(&ip.octets()),
        IpAddr::V6(ip) => Bytes::copy_from_slice(&ip.octets()),
    }
}

pub(crate) fn address_from(field: &str, bytes: &[u8]) -> Result<Address, FieldError> {
    if bytes.len() == 4 {
        let ip: [u8; 4] = array(field, bytes)?;
        return Ok(Address::new(Ipv4Addr::from(ip).into()));
    }
    let ip: [u8; 16] = array(field, bytes)?;
    Ok(Address::new(Ipv6Addr::from(ip).into()))
}

pub(crate) fn hostname_from(field: &str, text: &str) -> Result<Hostname, FieldError> {
    Hostname::stored(text).map_err(|cause| FieldError::new(field, cause))
}

pub(crate) fn alias_texts(aliases: &Aliases) -> Vec<String> {
    aliases
        .iter()
        .map(|name| name.as_str().to_owned())
        .collect()
}

pub(crate) fn aliases_from(field: &str, texts: &[String]) -> Result<Aliases, FieldError> {
    if texts.is_empty() {
        return Ok(Aliases::default());
    }
    let names = texts
        .iter()
        .map(|text| hostname_from(field, text))
        .collect::<Result<_, _>>()?;
    Aliases::new(names).map_err(|cause| FieldError::new(field, cause))
}

pub(crate) fn tag_texts(tags: &Tags) -> Vec<String> {
    tags.iter().map(|tag| tag.as_str().to_owned()).collect()
}

pub(crate) fn tags_from(field: &str, texts: &[String]) -> Result<Tags, FieldError> {
    if texts.is_empty() {
        return Ok(Tags::default());
    }
    let tags = texts
        .iter()
        .map(|text| Tag::stored(text).map_err(|cause| FieldError::new(field, cause)))
        .collect::<Result<_, _>>()?;
    Tags::new(tags).map_err(|cause| FieldError::new(field, cause))
}

pub(crate) fn comment_text(comment: Option<&Comment>) -> Option<String> {
    comment.map(|comment| comment.as_str().to_owned())
}

pub(crate) fn comment_from(field: &str, text: Option<&str>) -> Result<Option<Comment>, FieldError> {
    text.map(|text| Comment::parse(text).map_err(|cause| FieldError::new(field, cause)))
        .transpose()
}
