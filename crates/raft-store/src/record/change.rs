//! Changes: the events of one log entry, with their stamp and reply.

use std::net::IpAddr;

use bytes::Bytes;
use hosts::trust::{TrustEvent, TrustReply};
use hosts::{
    Actor, Change, Event, Expected, Fingerprint, Reply, RequestId, Revision, Stamp, Tags, Timestamp,
};

use super::dns::counts_format;
use super::event::{EventShape, event_from, event_shape};
use super::host::{facts_format, host_format, host_id_bytes, host_id_from};
use super::reply::{ReplyShape, reply_from, reply_shape};
use super::trust::pass_format;
use super::wire::{FieldError, array, id, id_bytes, required};
use super::{
    EDITS, FAILOVER, FIRST, HISTORY, LEVEL, LINES, LOGINS, RECORDS, RECOVERY, SNAPSHOTS, TRUST,
    WITHDRAWN,
};

/// A change: events that take effect together.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ChangeShape {
    #[prost(message, optional, tag = "1")]
    stamp: Option<StampShape>,
    #[prost(message, optional, tag = "2")]
    reply: Option<ReplyShape>,
    #[prost(message, repeated, tag = "3")]
    expected: Vec<ExpectedShape>,
    #[prost(message, repeated, tag = "4")]
    events: Vec<EventShape>,
}

/// The reply of a [`ChangeShape`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ReplyOnly {
    #[prost(message, optional, tag = "2")]
    reply: Option<ReplyShape>,
}

impl ReplyOnly {
    /// The reply, if it is valid.
    pub(crate) fn reply(self) -> Option<Reply> {
        reply_from(self.reply?).ok()
    }
}

/// The oldest format that supports a change. One that is newer than [`UNREPORTED`](super::UNREPORTED) must not be
/// proposed before the level allows it.
pub fn change_format(change: &Change) -> u32 {
    let reply_format = match change.reply {
        Reply::Added(_) | Reply::Updated(_) | Reply::Deleted(_) => FIRST,
        Reply::Imported(ref counts) => counts_format(counts.records),
        Reply::SnapshotCreated(_) | Reply::SnapshotDeleted(_) => SNAPSHOTS,
        Reply::RolledBack(counts) => counts_format(counts.records).max(SNAPSHOTS),
        Reply::Edited(counts) => counts_format(counts.records).max(EDITS),
        Reply::Undone(_) | Reply::Expired(_) => RECORDS,
        Reply::Withdrawn => WITHDRAWN,
        Reply::Trust(TrustReply::KeyIssued(_)) => RECORDS,
        Reply::Trust(TrustReply::Login(_) | TrustReply::WebRootSet) => LOGINS,
        Reply::Trust(TrustReply::AuthorityReplaced) => RECOVERY,
        Reply::Trust(_) => TRUST,
        Reply::Judged(_) => FAILOVER,
        Reply::Recovered(_) => RECOVERY,
    };
    let of_event = |event: &Event| match event {
        Event::HostCreated { fields, .. } => facts_format(fields),
        Event::TtlChanged { .. } | Event::ExpiryChanged { .. } => RECORDS,
        Event::PolicyChanged { .. } | Event::Judged { .. } => FAILOVER,
        Event::HostDeleted { old, .. } => host_format(old),
        Event::HostRestored { host } => host_format(host).max(SNAPSHOTS),
        Event::SnapshotCreated { .. }
        | Event::SnapshotDeleted { .. }
        | Event::RolledBack { .. } => SNAPSHOTS,
        Event::HistoryKept { .. } => HISTORY,
        Event::Recovered { .. } => RECOVERY,
        // A version that does not read this format must not continue after the event.
        Event::FormatRaised { format } => LEVEL.max(*format),
        Event::Trust(TrustEvent::PassChanged { old, new }) => {
            let passes = old.iter().chain([new]);
            passes.map(|pass| pass_format(pass)).fold(TRUST, u32::max)
        }
        Event::Trust(TrustEvent::LoginChanged { .. } | TrustEvent::WebRootSet { .. }) => LOGINS,
        Event::Trust(TrustEvent::AuthorityReplaced(_)) => RECOVERY,
        Event::Trust(_) => TRUST,
        _ => FIRST,
    };
    let of_tags = |event: &Event| match event {
        Event::HostCreated { fields, .. } => tags_format(&fields.tags),
        Event::TagsModified { old, new, .. } => tags_format(old).max(tags_format(new)),
        Event::HostDeleted { old: host, .. } | Event::HostRestored { host } => {
            tags_format(&host.tags)
        }
        _ => FIRST,
    };
    let reply_format = match change.stamp.from {
        None => reply_format,
        Some(_) => reply_format.max(HISTORY),
    };
    let events = change.events.iter();
    let formats = events.map(|event| of_event(event).max(of_tags(event)));
    formats.fold(reply_format, u32::max)
}

fn tags_format(tags: &Tags) -> u32 {
    let mut tags = tags.iter();
    match tags.any(|tag| tag.as_str().contains([':', '='])) {
        true => LINES,
        false => FIRST,
    }
}

pub(crate) fn change_shape(change: &Change) -> ChangeShape {
    let Change {
        events,
        reply,
        expected,
        stamp,
    } = change;
    ChangeShape {
        stamp: Some(stamp_shape(stamp)),
        reply: Some(reply_shape(reply)),
        expected: expected
            .iter()
            .map(|Expected { id, version }| ExpectedShape {
                id: host_id_bytes(*id),
                version: version.get(),
            })
            .collect(),
        events: events.iter().map(event_shape).collect(),
    }
}

pub(crate) fn change_from(
    ChangeShape {
        stamp,
        reply,
        expected,
        events,
    }: ChangeShape,
) -> Result<Change, FieldError> {
    Ok(Change {
        stamp: required("stamp", stamp)
            .and_then(stamp_from)
            .map_err(|error| error.within("stamp"))?,
        reply: required("reply", reply)
            .and_then(reply_from)
            .map_err(|error| error.within("reply"))?,
        expected: expected
            .into_iter()
            .enumerate()
            .map(|(at, shape)| expected_from(&shape).map_err(|error| error.at("expected", at)))
            .collect::<Result<_, _>>()?,
        events: events
            .into_iter()
            .enumerate()
            .map(|(at, shape)| event_from(shape).map_err(|error| error.at("events", at)))
            .collect::<Result<_, _>>()?,
    })
}

#[derive(Clone, PartialEq, prost::Message)]
struct StampShape {
    #[prost(uint64, tag = "1")]
    at: u64,
    #[prost(string, tag = "2")]
    by: String,
    #[prost(string, tag = "3")]
    request: String,
    #[prost(bytes = "bytes", tag = "4")]
    fingerprint: Bytes,
    #[prost(bytes = "bytes", tag = "5")]
    seed: Bytes,
    #[prost(uint64, optional, tag = "6")]
    since: Option<u64>,
    /// 4 or 16 bytes; empty if unknown.
    #[prost(bytes = "bytes", tag = "7")]
    from: Bytes,
}

fn stamp_shape(stamp: &Stamp) -> StampShape {
    let Stamp {
        at,
        by,
        from,
        request,
        since,
        fingerprint,
        seed,
    } = stamp;
    StampShape {
        at: at.as_millis(),
        by: by.to_string(),
        request: request.as_str().to_owned(),
        fingerprint: fingerprint_bytes(fingerprint),
        seed: id_bytes(*seed),
        since: since.map(Revision::get),
        from: ip_bytes(*from),
    }
}

fn stamp_from(
    StampShape {
        at,
        by,
        request,
        fingerprint,
        seed,
        since,
        from,
    }: StampShape,
) -> Result<Stamp, FieldError> {
    Ok(Stamp {
        at: Timestamp::from_millis(at),
        by: actor_from("by", &by)?,
        from: ip_from("from", &from)?,
        request: request_from("request", &request)?,
        since: since.map(Revision::new),
        fingerprint: fingerprint_from("fingerprint", &fingerprint)?,
        seed: id("seed", &seed)?,
    })
}

/// Encodes an optional IP address.
pub(crate) fn ip_bytes(ip: Option<IpAddr>) -> Bytes {
    match ip {
        None => Bytes::new(),
        Some(IpAddr::V4(ip)) => Bytes::copy_from_slice(&ip.octets()),
        Some(IpAddr::V6(ip)) => Bytes::copy_from_slice(&ip.octets()),
    }
}

pub(crate) fn ip_from(field: &str, bytes: &Bytes) -> Result<Option<IpAddr>, FieldError> {
    match bytes.len() {
        0 => Ok(None),
        4 => array::<4>(field, bytes).map(|ip| Some(ip.into())),
        _ => array::<16>(field, bytes).map(|ip| Some(ip.into())),
    }
}

pub(crate) fn actor_from(field: &str, text: &str) -> Result<Actor, FieldError> {
    text.parse::<Actor>()
        .map_err(|cause| FieldError::new(field, cause))
}

pub(crate) fn request_from(field: &str, text: &str) -> Result<RequestId, FieldError> {
    RequestId::parse(text).map_err(|cause| FieldError::new(field, cause))
}

pub(crate) fn fingerprint_bytes(fingerprint: &Fingerprint) -> Bytes {
    Bytes::copy_from_slice(fingerprint.as_bytes())
}

pub(crate) fn fingerprint_from(field: &str, bytes: &[u8]) -> Result<Fingerprint, FieldError> {
    array(field, bytes).map(Fingerprint::from_bytes)
}

#[derive(Clone, PartialEq, prost::Message)]
struct ExpectedShape {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(uint64, tag = "2")]
    version: u64,
}

fn expected_from(ExpectedShape { id, version }: &ExpectedShape) -> Result<Expected, FieldError> {
    Ok(Expected {
        id: host_id_from("id", id)?,
        version: Revision::new(*version),
    })
}
