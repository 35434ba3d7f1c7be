//! Events: the parts of a change.

use std::sync::Arc;

use bytes::Bytes;
use hosts::{DeleteReason, Event, Revision, Timestamp, Ttl};

use super::dns::ttl_from;
use super::failover::{
    JudgedShape, PolicyShape, judged_from, judged_shape, policy_from, policy_shape,
};
use super::host::{
    FactsShape, HostShape, TimeMove, TtlMove, address_bytes, address_from, alias_texts,
    aliases_from, comment_from, comment_text, facts_from, facts_shape, host_from, host_id_bytes,
    host_id_from, host_shape, hostname_from, tag_texts, tags_from,
};
use super::recovery::RecoveryShape;
use super::snapshot::{
    DropShape, NamedShape, RollbackShape, drop_from, drop_shape, named_from, named_shape,
    rollback_from, rollback_shape,
};
use super::trust::{TrustEventShape, trust_event_from, trust_event_shape};
use super::wire::{FieldError, Nothing, required};
use super::{FORMAT, LEVEL};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct EventShape {
    /// The host; empty if the event concerns none.
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(
        oneof = "EventKind",
        tags = "2, 3, 4, 5, 6, 7, 8, 9, 10, 16, 17, 18, 19, 20, 21, 22, 23, 24, 60, 61, 110"
    )]
    kind: Option<EventKind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum EventKind {
    #[prost(message, tag = "2")]
    Created(FactsShape),
    #[prost(message, tag = "3")]
    Address(AddressMove),
    #[prost(message, tag = "4")]
    Hostname(TextMove),
    #[prost(message, tag = "5")]
    Aliases(TextsMove),
    #[prost(message, tag = "6")]
    Comment(TextMove),
    #[prost(message, tag = "7")]
    Tags(TextsMove),
    #[prost(message, tag = "8")]
    Enabled(Nothing),
    #[prost(message, tag = "9")]
    Disabled(Nothing),
    #[prost(message, tag = "10")]
    Deleted(Deletion),
    #[prost(message, tag = "16")]
    Restored(HostShape),
    #[prost(message, tag = "17")]
    SnapshotCreated(NamedShape),
    #[prost(message, tag = "18")]
    SnapshotDeleted(DropShape),
    #[prost(message, tag = "19")]
    RolledBack(RollbackShape),
    /// The last revision that is removed from the history.
    #[prost(uint64, tag = "20")]
    HistoryKept(u64),
    /// The newest record format that may be used.
    #[prost(uint32, tag = "21")]
    FormatRaised(u32),
    #[prost(message, tag = "22")]
    Trust(TrustEventShape),
    #[prost(message, tag = "23")]
    Policy(PolicyMove),
    #[prost(message, boxed, tag = "24")]
    Judged(Box<JudgedShape>),
    #[prost(message, tag = "60")]
    Ttl(TtlMove),
    #[prost(message, tag = "61")]
    Expiry(TimeMove),
    #[prost(message, tag = "110")]
    Recovered(RecoveryShape),
}

#[derive(Clone, PartialEq, prost::Message)]
struct PolicyMove {
    #[prost(message, optional, boxed, tag = "1")]
    old: Option<Box<PolicyShape>>,
    #[prost(message, optional, boxed, tag = "2")]
    new: Option<Box<PolicyShape>>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct AddressMove {
    #[prost(bytes = "bytes", tag = "1")]
    old: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    new: Bytes,
}

/// The old and new value of a name or an optional comment.
#[derive(Clone, PartialEq, prost::Message)]
struct TextMove {
    #[prost(string, optional, tag = "1")]
    old: Option<String>,
    #[prost(string, optional, tag = "2")]
    new: Option<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct TextsMove {
    #[prost(string, repeated, tag = "1")]
    old: Vec<String>,
    #[prost(string, repeated, tag = "2")]
    new: Vec<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Deletion {
    #[prost(uint32, tag = "1")]
    reason: u32,
    #[prost(message, optional, tag = "2")]
    old: Option<HostShape>,
}

/// The number of [`DeleteReason::Requested`].
const REQUESTED: u32 = 1;

pub(crate) fn event_shape(event: &Event) -> EventShape {
    let kind = match event {
        Event::HostCreated { id: _, fields } => EventKind::Created(facts_shape(fields)),
        Event::IpAddressChanged { id: _, old, new } => EventKind::Address(AddressMove {
            old: address_bytes(*old),
            new: address_bytes(*new),
        }),
        Event::HostnameChanged { id: _, old, new } => EventKind::Hostname(TextMove {
            old: Some(old.as_str().to_owned()),
            new: Some(new.as_str().to_owned()),
        }),
        Event::AliasesModified { id: _, old, new } => EventKind::Aliases(TextsMove {
            old: alias_texts(old),
            new: alias_texts(new),
        }),
        Event::CommentUpdated { id: _, old, new } => EventKind::Comment(TextMove {
            old: comment_text(old.as_ref()),
            new: comment_text(new.as_ref()),
        }),
        Event::TagsModified { id: _, old, new } => EventKind::Tags(TextsMove {
            old: tag_texts(old),
            new: tag_texts(new),
        }),
        Event::PolicyChanged { id: _, old, new } => EventKind::Policy(PolicyMove {
            old: policy_shape(old.as_deref()),
            new: policy_shape(new.as_deref()),
        }),
        Event::TtlChanged { id: _, old, new } => EventKind::Ttl(TtlMove {
            old: old.map(Ttl::seconds),
            new: new.map(Ttl::seconds),
        }),
        Event::ExpiryChanged { id: _, old, new } => EventKind::Expiry(TimeMove {
            old: old.map(Timestamp::as_millis),
            new: new.map(Timestamp::as_millis),
        }),
        Event::HostEnabled { id: _ } => EventKind::Enabled(Nothing {}),
        Event::HostDisabled { id: _ } => EventKind::Disabled(Nothing {}),
        Event::HostDeleted { id: _, reason, old } => EventKind::Deleted(Deletion {
            reason: match reason {
                DeleteReason::Requested => REQUESTED,
            },
            old: Some(host_shape(old)),
        }),
        Event::HostRestored { host } => EventKind::Restored(host_shape(host)),
        Event::SnapshotCreated { id, name, trigger } => {
            EventKind::SnapshotCreated(named_shape(*id, name.as_ref(), trigger))
        }
        Event::SnapshotDeleted { id, reason } => {
            EventKind::SnapshotDeleted(drop_shape(*id, *reason))
        }
        Event::RolledBack { to, base } => EventKind::RolledBack(rollback_shape(*to, *base)),
        Event::HistoryKept { after } => EventKind::HistoryKept(after.get()),
        Event::FormatRaised { format } => EventKind::FormatRaised(*format),
        Event::Recovered { certain, serial } => {
            EventKind::Recovered(RecoveryShape::of_event(*certain, *serial))
        }
        Event::Trust(event) => EventKind::Trust(trust_event_shape(event)),
        Event::Judged { judgement, old } => {
            EventKind::Judged(Box::new(judged_shape(judgement, old.as_deref())))
        }
    };
    EventShape {
        id: event.host().map(host_id_bytes).unwrap_or_default(),
        kind: Some(kind),
    }
}

/// Checks a level. A record with a higher one than this version reads would have that format.
pub(crate) fn level_from(field: &str, format: u32) -> Result<u32, FieldError> {
    match format {
        LEVEL..=FORMAT => Ok(format),
        _ => Err(FieldError::new(
            field,
            format!("{format} is not a possible level"),
        )),
    }
}

pub(crate) fn event_from(EventShape { id, kind }: EventShape) -> Result<Event, FieldError> {
    let kind = match required("kind", kind)? {
        EventKind::SnapshotCreated(shape) => {
            let named = named_from(&shape).map_err(|error| error.within("snapshot_created"));
            let (id, name, trigger) = named?;
            return Ok(Event::SnapshotCreated { id, name, trigger });
        }
        EventKind::SnapshotDeleted(shape) => {
            let dropped = drop_from(&shape).map_err(|error| error.within("snapshot_deleted"));
            let (id, reason) = dropped?;
            return Ok(Event::SnapshotDeleted { id, reason });
        }
        EventKind::RolledBack(shape) => {
            let back = rollback_from(&shape).map_err(|error| error.within("rolled_back"));
            let (to, base) = back?;
            return Ok(Event::RolledBack { to, base });
        }
        EventKind::HistoryKept(after) => {
            let after = Revision::new(after);
            return Ok(Event::HistoryKept { after });
        }
        EventKind::FormatRaised(format) => {
            let format = level_from("format_raised", format)?;
            return Ok(Event::FormatRaised { format });
        }
        EventKind::Recovered(shape) => return Ok(shape.event()),
        EventKind::Trust(shape) => {
            let event = trust_event_from(shape).map_err(|error| error.within("trust"));
            return Ok(Event::Trust(event?));
        }
        EventKind::Judged(shape) => {
            return judged_from(*shape).map_err(|error| error.within("judged"));
        }
        EventKind::Restored(shape) => {
            let host = host_from(shape).map_err(|error| error.within("restored"))?;
            let host = Arc::new(host);
            return Ok(Event::HostRestored { host });
        }
        about_a_host => about_a_host,
    };
    let id = host_id_from("id", &id)?;
    Ok(match kind {
        EventKind::SnapshotCreated(_)
        | EventKind::SnapshotDeleted(_)
        | EventKind::RolledBack(_)
        | EventKind::HistoryKept(_)
        | EventKind::FormatRaised(_)
        | EventKind::Recovered(_)
        | EventKind::Trust(_)
        | EventKind::Judged(_)
        | EventKind::Restored(_) => return Err(FieldError::missing("kind")), // decoded above
        EventKind::Created(fields) => Event::HostCreated {
            id,
            fields: facts_from(fields).map_err(|error| error.within("created"))?,
        },
        EventKind::Address(AddressMove { old, new }) => Event::IpAddressChanged {
            id,
            old: address_from("address.old", &old)?,
            new: address_from("address.new", &new)?,
        },
        EventKind::Hostname(TextMove { old, new }) => Event::HostnameChanged {
            id,
            old: hostname_from("hostname.old", &required("hostname.old", old)?)?,
            new: hostname_from("hostname.new", &required("hostname.new", new)?)?,
        },
        EventKind::Aliases(TextsMove { old, new }) => Event::AliasesModified {
            id,
            old: aliases_from("aliases.old", &old)?,
            new: aliases_from("aliases.new", &new)?,
        },
        EventKind::Comment(TextMove { old, new }) => Event::CommentUpdated {
            id,
            old: comment_from("comment.old", old.as_deref())?,
            new: comment_from("comment.new", new.as_deref())?,
        },
        EventKind::Tags(TextsMove { old, new }) => Event::TagsModified {
            id,
            old: tags_from("tags.old", &old)?,
            new: tags_from("tags.new", &new)?,
        },
        EventKind::Policy(PolicyMove { old, new }) => Event::PolicyChanged {
            id,
            old: policy_from("policy.old", old)?,
            new: policy_from("policy.new", new)?,
        },
        EventKind::Ttl(TtlMove { old, new }) => Event::TtlChanged {
            id,
            old: ttl_from("ttl.old", old)?,
            new: ttl_from("ttl.new", new)?,
        },
        EventKind::Expiry(TimeMove { old, new }) => Event::ExpiryChanged {
            id,
            old: old.map(Timestamp::from_millis),
            new: new.map(Timestamp::from_millis),
        },
        EventKind::Enabled(Nothing {}) => Event::HostEnabled { id },
        EventKind::Disabled(Nothing {}) => Event::HostDisabled { id },
        EventKind::Deleted(Deletion { reason, old }) => Event::HostDeleted {
            id,
            reason: match reason {
                REQUESTED => DeleteReason::Requested,
                other => {
                    let text = format!("{other} is not a known reason");
                    return Err(FieldError::new("deleted.reason", text));
                }
            },
            old: required("deleted.old", old)
                .and_then(host_from)
                .map(Arc::new)
                .map_err(|error| error.within("deleted.old"))?,
        },
    })
}
