//! How each type is parsed from a field of a message, and how it is sent.

use super::failover::{hostname, ip, optional_hostname};
use super::policy::site_from_wire;
use super::table::values;
use super::{
    Consistency, FailoverFilter, InvalidMessage, count_to_wire, timestamp_from_wire,
    timestamp_to_wire,
};
use crate::{failover, history, v1};
use hosts::failover::{Failover, Judgement, Move, Site};
use hosts::{
    Actor, Address, Difference, HostId, Hostname, Label, Point, Query, RecordCounts, RecordName,
    RecordType, RequestId, Revision, SessionId, SnapshotId, Timestamp,
};
use std::net::IpAddr;
use std::time::Duration;

// Flags, numbers and times.
values! {
    bool => bool: |_, flag| Ok(flag);
    Option<bool> => bool: |_, flag| Ok(flag.unwrap_or(false));
    u32 => u32: |_, number| Ok(number), |number| *number;
    u32 => usize: |_, number| Ok(Self::try_from(number).unwrap_or(Self::MAX));
    i32 => usize: |field, value| value.try_into().map_err(|_| InvalidMessage::Negative { field, value });
    i32 => u32:
        |field, value| value.try_into().map_err(|_| InvalidMessage::Negative { field, value }),
        |count| count_to_wire(*count);
    i32 => Consistency: |_, number| Self::from_wire(number);
    u64 => Revision: |_, number| Ok(Self::new(number)), |revision| revision.get();
    u32 => Duration:
        |_, seconds| Ok(Self::from_secs(seconds.into())),
        |time| u32::try_from(time.as_secs()).unwrap_or(u32::MAX);
    Option<prost_types::Timestamp> => Timestamp:
        |field, time| timestamp_from_wire(field, time),
        |time| Some(timestamp_to_wire(*time));
}

// Texts.
values! {
    String => String: |_, text| Ok(text);
    String => Actor:
        |field, text| text.parse().map_err(|cause| InvalidMessage::Actor { field, cause }),
        |actor| actor.to_string();
    String => Address: |_, text| ip(&text), |address| address.to_string();
    String => FailoverFilter: |_, text| Ok(optional_hostname(&text)?.map_or(Self::All, Self::Name));
    String => HostId: |_, text| text.parse().map_err(InvalidMessage::Id);
    String => Hostname: |_, text| hostname(&text), |name| name.to_string();
    String => IpAddr: |_, text| text.parse().map_err(InvalidMessage::ChangedFrom);
    String => Label:
        |field, text| label(field, &text)?.ok_or(InvalidMessage::Missing { field }),
        |label| label.to_string();
    String => Option<Label>:
        |field, text| label(field, &text),
        |label| label.as_ref().map(Label::to_string).unwrap_or_default();
    String => Option<Site>: |_, text| site_from_wire(&text), |site| Site::text_of(site.as_ref());
    String => Query: |field, text| Self::parse(&text).map_err(|cause| InvalidMessage::Query { field, cause });
    String => RecordName: |_, text| text.parse().map_err(|cause| InvalidMessage::Record { field: "name", cause });
    String => RecordType: |_, text| text.parse().map_err(|cause| InvalidMessage::Record { field: "type", cause });
    String => RequestId: |_, text| Self::parse(&text).map_err(InvalidMessage::RequestId);
    String => SessionId: |_, text| text.parse().map_err(InvalidMessage::SessionId), |id| id.to_string();
    String => SnapshotId:
        |field, text| text.parse().map_err(|cause| InvalidMessage::SnapshotId { field, cause }),
        |id| id.to_string();
    Option<String> => Point:
        |field, id| id.map_or(Ok(Self::Now), |id| SnapshotId::from_wire(field, id).map(Self::Snapshot));
}

// Messages inside of messages.
values! {
    failover::Judgement => Judgement: |_, message| message.try_into();
    failover::Move => Move: |_, message| message.try_into();
    history::HostDifference => Difference: |_, message| message.try_into();
    v1::Failover => Failover: |_, message| message.try_into(), |failover| failover.into();
    Option<v1::RecordCounts> => RecordCounts: |_, message| Ok(message.unwrap_or_default().into());
}

fn label(field: &'static str, text: &str) -> Result<Option<Label>, InvalidMessage> {
    Label::parse_optional(field, text).map_err(|cause| InvalidMessage::Label { field, cause })
}
