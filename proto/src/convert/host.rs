//! Hosts and the commands that change them.

use super::policy::site_from_wire;
use super::{InvalidMessage, timestamp_from_wire, timestamp_to_wire};
use crate::v1;
use hosts::failover::{Policy, Site};
use hosts::{
    Address, Aliases, Command, Comment, Data, Host, HostFields, HostId, HostPatch, HostRef,
    Hostname, InvalidRecord, Lifetime, Mac, RecordName, Revision, Tag, Tags, Timestamp, Ttl,
};

impl From<&Host> for v1::HostEntry {
    fn from(host: &Host) -> Self {
        let Host {
            id,
            fields,
            version,
            created,
            updated,
        } = host;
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
            mac,
        } = fields;
        Self {
            id: id.to_string(),
            ip_address: data.address().map(|it| it.to_string()).unwrap_or_default(),
            hostname: match data.is_wildcard() {
                true => host.name().to_string(),
                false => hostname.to_string(),
            },
            comment: comment.as_ref().map(Comment::to_string),
            tags: texts(tags),
            created_at: Some(timestamp_to_wire(*created)),
            updated_at: Some(timestamp_to_wire(*updated)),
            version: version.to_string(),
            aliases: texts(aliases),
            disabled: !enabled,
            policy: policy.as_deref().map(Into::into),
            ttl: ttl.map(Ttl::seconds),
            expires_at: expires.map(timestamp_to_wire),
            mac: mac_to_wire(*mac),
            record: data.record().map(|record| v1::RecordData {
                r#type: record.kind().to_string(),
                data: record.to_string(),
            }),
        }
    }
}

impl TryFrom<v1::HostEntry> for Host {
    type Error = InvalidMessage;

    fn try_from(
        v1::HostEntry {
            id,
            ip_address,
            hostname,
            comment,
            tags,
            created_at,
            updated_at,
            version,
            aliases,
            disabled,
            policy,
            ttl,
            expires_at,
            record,
            mac,
        }: v1::HostEntry,
    ) -> Result<Self, InvalidMessage> {
        let policy = policy.map(Policy::try_from).transpose()?;
        let id = host_id(&id)?;
        let (data, hostname) = match record {
            None => (address(&ip_address)?.into(), name(&hostname)?),
            Some(record) => record_of(&hostname, &record)
                .map_err(|cause| InvalidMessage::of_record(&hostname, &record.r#type, cause))?,
        };
        let fields = HostFields {
            data,
            hostname,
            ttl: ttl_from_wire(ttl)?,
            expires: end_from_wire(expires_at)?,
            mac: mac_from_wire(&mac)?,
            aliases: alias_list(&aliases)?,
            tags: tag_list(&tags)?,
            comment: comment.as_deref().map_or(Ok(None), remark)?,
            enabled: !disabled,
            policy: policy.and_then(|Policy { site, failover }| Policy::new(site, failover)),
        };
        Ok(Self {
            id,
            fields,
            version: version.parse().map_err(InvalidMessage::Version)?,
            created: timestamp_from_wire("created_at", created_at)?,
            updated: timestamp_from_wire("updated_at", updated_at)?,
        })
    }
}

impl TryFrom<v1::AddHostRequest> for HostFields {
    type Error = InvalidMessage;

    fn try_from(
        v1::AddHostRequest {
            ip_address,
            hostname,
            comment,
            tags,
            aliases,
            edit_token: _,
            site,
            ttl,
            expires_at,
            expires_in_seconds,
            mac,
        }: v1::AddHostRequest,
    ) -> Result<Self, InvalidMessage> {
        if expires_in_seconds.is_some() {
            return Err(InvalidMessage::LifetimeInEdits);
        }
        Ok(Self {
            data: address(&ip_address)?.into(),
            hostname: name(&hostname)?,
            aliases: alias_list(&aliases)?,
            tags: tag_list(&tags)?,
            comment: comment.as_deref().map_or(Ok(None), remark)?,
            enabled: true,
            policy: Policy::new(site_from_wire(&site)?, None),
            ttl: ttl_from_wire(ttl)?,
            expires: end_from_wire(expires_at)?,
            mac: mac_from_wire(&mac)?,
        })
    }
}

impl TryFrom<v1::AddHostRequest> for (HostFields, Option<Lifetime>) {
    type Error = InvalidMessage;

    fn try_from(mut message: v1::AddHostRequest) -> Result<Self, InvalidMessage> {
        let lifetime = message
            .expires_in_seconds
            .take()
            .map(Lifetime::from_seconds);
        let host = HostFields::try_from(message)?;
        match lifetime.transpose().map_err(InvalidMessage::Lifetime)? {
            Some(_) if host.expires.is_some() => Err(InvalidMessage::TwoEnds),
            lifetime => Ok((host, lifetime)),
        }
    }
}

impl TryFrom<v1::AddHostRequest> for Command {
    type Error = InvalidMessage;

    fn try_from(message: v1::AddHostRequest) -> Result<Self, InvalidMessage> {
        Ok(match message.try_into()? {
            (host, None) => Self::AddHost(host),
            (host, Some(lifetime)) => Self::AddExpiring { host, lifetime },
        })
    }
}

impl From<v1::BulkAddHostsRequest> for v1::AddHostRequest {
    /// Each row is a request to add a host.
    fn from(
        v1::BulkAddHostsRequest {
            edit_token,
            ip_address,
            hostname,
            comment,
            tags,
            aliases,
            site,
            mac,
        }: v1::BulkAddHostsRequest,
    ) -> Self {
        Self {
            ip_address,
            hostname,
            comment,
            tags,
            aliases,
            edit_token,
            site,
            mac,
            ttl: None,
            expires_at: None,
            expires_in_seconds: None,
        }
    }
}

impl From<&HostFields> for v1::AddHostRequest {
    /// The message has no field for the enabled state: new hosts are always enabled. Of a policy it has only the site.
    fn from(host: &HostFields) -> Self {
        let HostFields {
            data,
            hostname,
            aliases,
            tags,
            comment,
            enabled: _,
            policy,
            ttl,
            expires,
            mac,
        } = host;
        Self {
            ip_address: data.to_string(),
            hostname: hostname.to_string(),
            comment: comment.as_ref().map(Comment::to_string),
            tags: texts(tags),
            aliases: texts(aliases),
            edit_token: None,
            site: Site::text_of(policy.as_ref().and_then(|policy| policy.site.as_ref())),
            ttl: ttl.map(Ttl::seconds),
            expires_at: expires.map(timestamp_to_wire),
            mac: mac_to_wire(*mac),
            expires_in_seconds: None,
        }
    }
}

impl TryFrom<v1::UpdateHostRequest> for (HostRef, HostPatch, Option<Revision>) {
    type Error = InvalidMessage;

    /// Absent fields keep their values; an empty wrapper or comment clears the field.
    fn try_from(
        v1::UpdateHostRequest {
            id,
            ip_address,
            hostname,
            comment,
            expected_version,
            aliases,
            tags,
            disabled,
            name: by_name,
            edit_token: _,
            site,
            ttl,
            end,
            mac,
        }: v1::UpdateHostRequest,
    ) -> Result<Self, InvalidMessage> {
        let lifetime = end.and_then(|it| it.in_seconds).map(Lifetime::from_seconds);
        let patch = HostPatch {
            address: ip_address.as_deref().map(address).transpose()?,
            hostname: hostname.as_deref().map(name).transpose()?,
            aliases: aliases
                .map(|v1::AliasesUpdate { values }| alias_list(&values))
                .transpose()?,
            tags: tags
                .map(|v1::TagsUpdate { values }| tag_list(&values))
                .transpose()?,
            comment: comment.as_deref().map(remark).transpose()?,
            enabled: disabled.map(|disabled| !disabled),
            site: site.as_deref().map(site_from_wire).transpose()?,
            ttl: ttl.map(|it| ttl_from_wire(it.seconds)).transpose()?,
            expires: end.filter(|it| it.in_seconds.is_none()).map(|_| None),
            lifetime: lifetime.transpose().map_err(InvalidMessage::Lifetime)?,
            record: None,
            mac: mac.as_deref().map(mac_from_wire).transpose()?,
        };
        let host = host_ref(&id, by_name.as_deref())?;
        Ok((host, patch, expected_version.map(expected)))
    }
}

impl From<(&HostRef, &HostPatch)> for v1::UpdateHostRequest {
    /// Without an expected version: callers set `expected_version` to the text that they have received.
    fn from((host, patch): (&HostRef, &HostPatch)) -> Self {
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
            lifetime,
            record: _,
            mac,
        } = patch;
        let (id, name) = host_texts(host);
        Self {
            id,
            name,
            ip_address: address.map(|address| address.to_string()),
            hostname: hostname.as_ref().map(Hostname::to_string),
            comment: comment
                .as_ref()
                .map(|comment| comment.as_ref().map_or(String::new(), Comment::to_string)),
            expected_version: None,
            aliases: aliases.as_ref().map(|aliases| v1::AliasesUpdate {
                values: texts(aliases),
            }),
            tags: tags.as_ref().map(|tags| v1::TagsUpdate {
                values: texts(tags),
            }),
            disabled: enabled.map(|enabled| !enabled),
            site: site.as_ref().map(|site| Site::text_of(site.as_ref())),
            ttl: ttl.map(|ttl| v1::TtlUpdate {
                seconds: ttl.map(Ttl::seconds),
            }),
            mac: mac.map(mac_to_wire),
            end: (lifetime.is_some() || *expires == Some(None)).then(|| v1::EndUpdate {
                in_seconds: lifetime.map(Lifetime::seconds),
            }),
            edit_token: None,
        }
    }
}

impl TryFrom<v1::DeleteHostRequest> for (HostRef, Option<Revision>) {
    type Error = InvalidMessage;

    fn try_from(
        v1::DeleteHostRequest {
            id,
            expected_version,
            name,
            edit_token: _,
        }: v1::DeleteHostRequest,
    ) -> Result<Self, InvalidMessage> {
        let host = host_ref(&id, name.as_deref())?;
        Ok((host, expected_version.map(expected)))
    }
}

impl From<&HostRef> for v1::DeleteHostRequest {
    /// Without an expected version, like an update.
    fn from(host: &HostRef) -> Self {
        let (id, name) = host_texts(host);
        Self {
            id,
            expected_version: None,
            name,
            edit_token: None,
        }
    }
}

/// A host is given by id or by name; with a name, the id must be empty.
fn host_ref(id: &str, by_name: Option<&str>) -> Result<HostRef, InvalidMessage> {
    match by_name {
        None => host_id(id).map(HostRef::Id),
        Some(text) if id.is_empty() => {
            let name = Hostname::parse(text).map_err(InvalidMessage::Name)?;
            Ok(HostRef::Name(name))
        }
        Some(_) => Err(InvalidMessage::IdAndName),
    }
}

fn host_texts(host: &HostRef) -> (String, Option<String>) {
    match host {
        HostRef::Id(id) => (id.to_string(), None),
        HostRef::Name(name) => (String::new(), Some(name.to_string())),
    }
}

pub(super) fn host_id(text: &str) -> Result<HostId, InvalidMessage> {
    text.parse().map_err(InvalidMessage::Id)
}

pub(super) fn ttl_from_wire(seconds: Option<u32>) -> Result<Option<Ttl>, InvalidMessage> {
    seconds
        .map(Ttl::try_from)
        .transpose()
        .map_err(InvalidMessage::Ttl)
}

fn mac_from_wire(text: &str) -> Result<Option<Mac>, InvalidMessage> {
    Mac::parse_optional(text).map_err(InvalidMessage::Mac)
}

fn mac_to_wire(mac: Option<Mac>) -> String {
    mac.map(|mac| mac.to_string()).unwrap_or_default()
}

fn end_from_wire(
    time: Option<prost_types::Timestamp>,
) -> Result<Option<Timestamp>, InvalidMessage> {
    time.map(|time| timestamp_from_wire("expires_at", Some(time)))
        .transpose()
}

fn record_of(name: &str, record: &v1::RecordData) -> Result<(Data, Hostname), InvalidRecord> {
    let RecordName { hostname, wildcard } = name.parse()?;
    let data = Data::parse(record.r#type.parse()?, wildcard, &record.data)?;
    Ok((data, hostname))
}

fn address(text: &str) -> Result<Address, InvalidMessage> {
    Address::parse(text).map_err(InvalidMessage::Address)
}

fn name(text: &str) -> Result<Hostname, InvalidMessage> {
    Hostname::parse(text).map_err(InvalidMessage::Hostname)
}

pub(super) fn remark(text: &str) -> Result<Option<Comment>, InvalidMessage> {
    Comment::parse_optional(text).map_err(InvalidMessage::Comment)
}

fn alias_list(texts: &[String]) -> Result<Aliases, InvalidMessage> {
    let names: Result<Vec<_>, _> = (0..)
        .zip(texts)
        .map(|(index, text)| {
            Hostname::parse(text).map_err(|cause| InvalidMessage::Alias { index, cause })
        })
        .collect();
    Aliases::new(names?).map_err(InvalidMessage::Aliases)
}

pub(super) fn tag_list(texts: &[String]) -> Result<Tags, InvalidMessage> {
    let tags: Result<Vec<_>, _> = (0..)
        .zip(texts)
        .map(|(index, text)| Tag::parse(text).map_err(|cause| InvalidMessage::Tag { index, cause }))
        .collect();
    Tags::new(tags?).map_err(InvalidMessage::Tags)
}

/// Versions are opaque and compared only for equality. A text that is not the display form of a revision is valid, but
/// never matches.
pub(super) fn expected(version: String) -> Revision {
    match version.parse::<Revision>() {
        Ok(revision) if revision.to_string() == version => revision,
        _ => NEVER,
    }
}

/// No log reaches this index, so no host has this version.
const NEVER: Revision = Revision::new(u64::MAX);

pub(super) fn texts<T: ToString>(values: impl IntoIterator<Item = T>) -> Vec<String> {
    values.into_iter().map(|value| value.to_string()).collect()
}

#[cfg(test)]
mod tests;
