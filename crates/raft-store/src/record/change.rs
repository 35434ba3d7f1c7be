//! Changes: the events of one log entry, with their stamp and reply.

use hosts::trust::{TrustEvent, TrustReply};
use hosts::{Change, Event, Expected, Reading, Reply, Stamp, Tags};

use super::dns::counts_format;
use super::event::EventShape;
use super::failover::policy_format;
use super::host::host_format;
use super::reply::ReplyShape;
use super::stored::{Stored, load};
use super::trust::{pinned_key_format, setting_format};
use super::wire::FieldError;
use super::{
    CLOCKS, EDITS, FAILOVER, FIRST, HISTORY, LEVEL, LINES, LOGINS, RECORDS, RECOVERY, SETTINGS,
    SITES, SNAPSHOTS, TRUST, WITHDRAWN,
};

message! {
    /// A change: events that take effect together.
    ChangeShape for Change {
        1 stamp: message(StampShape),
        2 reply: message(ReplyShape),
        3 expected: repeated message(ExpectedShape),
        4 events: repeated message(EventShape),
    }
}

message! {
    StampShape for Stamp {
        1 at: uint64,
        2 by: string,
        3 request: string,
        4 fingerprint: bytes,
        5 seed: bytes,
        6 since: optional uint64,
        // 4 or 16 bytes; empty if unknown.
        7 from: bytes,
        8 clock: optional message(ReadingShape),
    }
}

message! {
    ReadingShape for Reading {
        1 time: uint64,
        2 settled: bool,
    }
}

message! {
    ExpectedShape for Expected {
        1 id: bytes,
        2 version: uint64,
    }
}

message! {
    /// The reply of a [`ChangeShape`].
    ReplyOnly {
        2 reply: message(ReplyShape),
    }
}

impl ReplyOnly {
    /// The reply, if it is valid.
    pub(crate) fn reply(self) -> Option<Reply> {
        load("reply", self.reply?).ok()
    }
}

/// The oldest format that supports a change. The change must not be proposed before the level allows it.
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
        Reply::Trust(TrustReply::Configured(_)) => SETTINGS,
        Reply::Trust(TrustReply::RouterKey(_)) => super::ROUTER_KEYS,
        Reply::Trust(_) => TRUST,
        Reply::Judged(_) => FAILOVER,
        Reply::Rejoined(_) => SITES,
        Reply::Recovered(_) => RECOVERY,
    };
    let of_event = |event: &Event| match event {
        Event::HostCreated { fields, .. } => host_format(fields),
        Event::TtlChanged { .. } | Event::ExpiryChanged { .. } => RECORDS,
        Event::MacChanged { .. } => super::RESERVATIONS,
        Event::PolicyChanged { old, new, .. } => {
            policy_format(old.as_deref()).max(policy_format(new.as_deref()))
        }
        Event::Judged { judgement, .. } if judgement.target.probe.has_tcp_texts() => {
            super::TCP_TEXTS
        }
        Event::Judged { judgement, .. } if judgement.target.probe.options().is_some() => {
            super::CHECK_OPTIONS
        }
        Event::Judged { .. } => FAILOVER,
        Event::StickyPoolReleased { .. } | Event::SerialRaised { .. } => SITES,
        Event::HostDeleted { old, .. } => host_format(old),
        Event::HostRestored { host } => host_format(host).max(SNAPSHOTS),
        Event::SnapshotCreated { .. }
        | Event::SnapshotDeleted { .. }
        | Event::RolledBack { .. } => SNAPSHOTS,
        Event::HistoryKept { .. } => HISTORY,
        Event::Recovered { .. } => RECOVERY,
        // A version that does not read this format must not continue after the event.
        Event::FormatRaised { format } => LEVEL.max(*format),
        Event::Trust(TrustEvent::PinnedKeyChanged { old, new }) => {
            let pinned_keys = old.iter().chain([new]);
            pinned_keys
                .map(|pinned_key| pinned_key_format(pinned_key))
                .fold(TRUST, u32::max)
        }
        Event::Trust(TrustEvent::LoginChanged { .. } | TrustEvent::WebRootSet { .. }) => LOGINS,
        Event::Trust(TrustEvent::AuthorityReplaced(_)) => RECOVERY,
        Event::Trust(TrustEvent::Configured(change)) => setting_format(change),
        Event::Trust(TrustEvent::RouterKeyChanged(_)) => super::ROUTER_KEYS,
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
    let reply_format = match (change.stamp.clock, change.stamp.from) {
        (Some(_), _) => reply_format.max(CLOCKS),
        (None, Some(_)) => reply_format.max(HISTORY),
        (None, None) => reply_format,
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
