//! Changes of the history: requests for them and their messages.

use super::table::{FromWire, convert, unless_empty};
use super::{Consistency, FailoverFilter, InvalidMessage, timestamp_to_wire};
use crate::{history, v1};
use hosts::failover::{Judgement, Move};
use hosts::{
    Actor, ChangeSearch, Difference, HistoryEntry, Host, HostRef, Labels, RecordCounts, RequestId,
    RequestRow, Revision, Timestamp,
};
use std::net::IpAddr;
use std::sync::Arc;

/// A page of changes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListChanges {
    /// Only later changes; `None` for the whole history.
    pub after: Option<Revision>,
    /// Only earlier changes.
    pub before: Option<Revision>,
    /// Only changes with this text.
    pub search: Option<ChangeSearch>,
    /// Only the changes that requests with this id have made.
    pub request: Option<RequestId>,
    /// The maximum number, counted from the newest; `None` for all.
    pub limit: Option<usize>,
    /// Only changes of this host.
    pub host: Option<HostRef>,
    /// Only changes with verdicts or moves; not together with `host`.
    pub failover: Option<FailoverFilter>,
    /// The consistency of the read.
    pub consistency: Consistency,
    /// Whether records are sent, too.
    pub records: bool,
}

impl ListChanges {
    /// The whole history, with records, by a linearizable read.
    pub const ALL: Self = Self {
        after: None,
        before: None,
        search: None,
        request: None,
        limit: None,
        host: None,
        failover: None,
        consistency: Consistency::Linearizable,
        records: true,
    };
}

impl TryFrom<history::ListChangesRequest> for ListChanges {
    type Error = InvalidMessage;

    fn try_from(
        history::ListChangesRequest {
            after,
            before,
            query,
            request_id,
            limit,
            id,
            name,
            consistency,
            failover,
            records,
        }: history::ListChangesRequest,
    ) -> Result<Self, InvalidMessage> {
        let host = match (id.as_str(), name.as_str()) {
            ("", "") => None,
            (id, "") => Some(HostRef::Id(id.parse().map_err(InvalidMessage::Id)?)),
            ("", name) => Some(HostRef::Name(name.parse().map_err(InvalidMessage::Name)?)),
            _ => return Err(InvalidMessage::IdAndName),
        };
        if host.is_some() && failover.is_some() {
            return Err(InvalidMessage::FailoverAndHost);
        }
        Ok(Self {
            after: after.map(Revision::new),
            before: before.map(Revision::new),
            search: (!query.is_empty()).then(|| ChangeSearch::new(&query)),
            request: unless_empty("request_id", request_id)?,
            limit: usize::try_from(limit).ok().filter(|&limit| limit > 0),
            host,
            failover: FromWire::from_wire("failover", failover)?,
            records,
            consistency: Consistency::from_wire(consistency)?,
        })
    }
}

impl From<&ListChanges> for history::ListChangesRequest {
    fn from(page: &ListChanges) -> Self {
        let ListChanges {
            after,
            before,
            search,
            request,
            limit,
            host,
            failover,
            consistency,
            records,
        } = page;
        let (id, name) = match host {
            None => (String::new(), String::new()),
            Some(HostRef::Id(id)) => (id.to_string(), String::new()),
            Some(HostRef::Name(name)) => (String::new(), name.to_string()),
        };
        Self {
            after: after.map(Revision::get),
            before: before.map(Revision::get),
            query: search.as_ref().map_or("", ChangeSearch::as_str).to_owned(),
            request_id: request.as_ref().map_or("", RequestId::as_str).to_owned(),
            limit: limit.map_or(0, |limit| u32::try_from(limit).unwrap_or(u32::MAX)),
            id,
            name,
            consistency: consistency.to_wire(),
            failover: failover.as_ref().map(FailoverFilter::to_wire),
            records: *records,
        }
    }
}

/// The start of a stream of changes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WatchChanges {
    /// After this revision; `None` for the current one.
    pub after: Option<Revision>,
    /// Only changes with verdicts or moves.
    pub failover: Option<FailoverFilter>,
    /// The consistency of the start.
    pub consistency: Consistency,
    /// Whether records are sent, too.
    pub records: bool,
}

convert!(history::WatchChangesRequest => WatchChanges { after, failover, records, consistency });

/// A request for the revision at a time.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct FindRevision {
    pub time: Timestamp,
    /// The consistency of the read.
    pub consistency: Consistency,
}

convert!(history::FindRevisionRequest => FindRevision { time, consistency });

/// Creates the message of a change with these differences. `more` announces another message with further ones; the
/// last message has the verdicts and moves.
pub fn change_to_wire(
    change: &HistoryEntry,
    request: &RequestRow,
    labels: &Labels<'_>,
    differences: &[Difference],
    more: bool,
) -> history::Change {
    let HistoryEntry {
        revision,
        previous,
        previous_at: _,
        at: _,
        time,
        hosts,
        differences: all,
        verdicts,
        moves,
    } = change;
    let (verdicts, moves): (&[_], &[_]) = match more {
        true => (&[], &[]),
        false => (verdicts, moves),
    };
    let records = all
        .as_deref()
        .map_or(0, |all| RecordCounts::of(all).total());
    history::Change {
        revision: revision.get(),
        previous: previous.get(),
        changed_at: Some(timestamp_to_wire(*time)),
        changed_by: request.by.to_string(),
        changed_by_name: labels.caller(&request.by),
        object: labels.object(&request.answer.outcome).unwrap_or_default(),
        changed_from: request.from.map(|ip| ip.to_string()).unwrap_or_default(),
        request_id: request.request.to_string(),
        action: request.answer.outcome.action().to_owned(),
        hosts: hosts.saturating_sub(records),
        records,
        differences: differences.iter().map(Into::into).collect(),
        more,
        undoable: change.is_undoable(),
        verdicts: verdicts.iter().map(Into::into).collect(),
        moves: moves.iter().map(Into::into).collect(),
        rejoined: match &request.answer.outcome {
            hosts::Outcome::Rejoined(rejoin) => rejoin.to_string(),
            _ => String::new(),
        },
    }
}

/// A change, as received by a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReceivedChange {
    /// The revision of the change.
    pub revision: Revision,
    /// The revision of the previous change.
    pub previous: Revision,
    /// The time of the change.
    pub at: Timestamp,
    /// The caller.
    pub by: Actor,
    /// The caller's address, if known.
    pub from: Option<IpAddr>,
    pub request: RequestId,
    /// The kind of the request.
    pub action: String,
    /// How many hosts it affected.
    pub hosts: u32,
    /// How many records it affected.
    pub records: u32,
    /// These hosts and, on request, records before and after the change; empty if there were too many.
    pub differences: Vec<Difference>,
    /// Whether the next message has more differences.
    pub more: bool,
    /// The verdicts that it changed; only in the last message, like the moves.
    pub verdicts: Vec<Judgement>,
    /// The answers of names with a policy that it changed.
    pub moves: Vec<Move>,
    /// A sentence about the node that has rejoined with it; otherwise empty.
    pub rejoined: String,
    /// What a change of access, a setting or a snapshot concerns; otherwise empty.
    pub object: String,
    /// The caller for people; empty from an earlier version.
    pub by_name: String,
    /// Whether an undo can reverse it, unless later changes are in the way.
    pub undoable: bool,
}

convert!(history::Change => ReceivedChange {
    revision,
    previous,
    at: changed_at,
    by: changed_by,
    from: changed_from with unless_empty,
    request: request_id,
    action,
    hosts,
    records,
    differences,
    more,
    verdicts,
    moves,
    rejoined,
    object,
    by_name: changed_by_name,
    undoable,
});

impl From<&Difference> for history::HostDifference {
    fn from(difference: &Difference) -> Self {
        let v1::HostDifference { before, after } = difference.into();
        Self { before, after }
    }
}

impl TryFrom<history::HostDifference> for Difference {
    type Error = InvalidMessage;

    fn try_from(
        history::HostDifference { before, after }: history::HostDifference,
    ) -> Result<Self, InvalidMessage> {
        v1::HostDifference { before, after }.try_into()
    }
}

impl From<&Difference> for v1::HostDifference {
    fn from(Difference { before, after }: &Difference) -> Self {
        Self {
            before: before.as_deref().map(v1::HostEntry::from),
            after: after.as_deref().map(v1::HostEntry::from),
        }
    }
}

impl TryFrom<v1::HostDifference> for Difference {
    type Error = InvalidMessage;

    fn try_from(
        v1::HostDifference { before, after }: v1::HostDifference,
    ) -> Result<Self, InvalidMessage> {
        let host = |entry: Option<v1::HostEntry>| {
            let host = entry.map(Host::try_from).transpose()?;
            Ok::<_, InvalidMessage>(host.map(Arc::new))
        };
        let difference = Self {
            before: host(before)?,
            after: host(after)?,
        };
        match difference.id() {
            Some(_) => Ok(difference),
            None => Err(InvalidMessage::Missing { field: "after" }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Address, Answer, Command, HostFields, Hostname, Outcome};
    use prost::Message as _;

    fn host(id: u128, name: &str) -> Arc<Host> {
        let host = HostFields::new(
            Address::parse("10.0.0.7").unwrap(),
            Hostname::parse(name).unwrap(),
        );
        let at = Timestamp::from_millis(1_795_197_600_000);
        Arc::new(Host {
            id: hosts::HostId::from_u128(id),
            fields: host,
            version: Revision::new(40),
            created: at,
            updated: at,
        })
    }

    /// One host is added, one renamed, one deleted.
    fn change() -> (HistoryEntry, RequestRow) {
        let differences = [
            (None, Some(host(1, "new.lan"))),
            (Some(host(2, "nas.lan")), Some(host(2, "attic.lan"))),
            (Some(host(3, "old.lan")), None),
        ];
        let differences = differences.map(|(before, after)| Difference { before, after });
        let change = HistoryEntry {
            revision: Revision::new(41),
            previous: Revision::new(39),
            previous_at: Timestamp::from_millis(1_795_197_599_000),
            at: Timestamp::from_millis(1_812_477_600_000),
            time: Timestamp::from_millis(1_795_197_600_123),
            hosts: 3,
            differences: Some(Arc::new(differences)),
            verdicts: Vec::new(),
            moves: Vec::new(),
        };
        let id = hosts::HostId::from_u128(3);
        let request = RequestRow {
            by: "editor:alice".parse().unwrap(),
            from: Some("10.0.0.9".parse().unwrap()),
            request: RequestId::parse("r-1").unwrap(),
            fingerprint: Command::DeleteHost { id, expected: None }.fingerprint(),
            answer: Answer {
                revision: change.revision,
                outcome: Outcome::Deleted(id),
            },
        };
        (change, request)
    }

    fn message_of(
        change: &HistoryEntry,
        request: &RequestRow,
        differences: &[Difference],
        more: bool,
    ) -> history::Change {
        let hosts = hosts::Projection::new();
        let labels = Labels::new(&hosts, hosts::trust::MemberNames::new());
        change_to_wire(change, request, &labels, differences, more)
    }

    fn sent(message: &history::Change) -> Result<ReceivedChange, InvalidMessage> {
        let bytes = message.encode_to_vec();
        history::Change::decode(&*bytes).unwrap().try_into()
    }

    #[test]
    fn a_change_round_trips_whole_and_in_pieces() {
        let (change, request) = change();
        let all = change.differences.clone().unwrap();
        for size in 1..=all.len() {
            let mut differences = Vec::new();
            let mut left = all.chunks(size).len();
            for piece in all.chunks(size) {
                left -= 1;
                let received = sent(&message_of(&change, &request, piece, left > 0)).unwrap();
                let expected = ReceivedChange {
                    revision: change.revision,
                    previous: change.previous,
                    at: change.time,
                    by: request.by.clone(),
                    from: request.from,
                    request: request.request.clone(),
                    action: "delete".to_owned(),
                    object: String::new(),
                    by_name: "editor:alice".to_owned(),
                    undoable: true,
                    records: 0,
                    hosts: 3,
                    differences: piece.to_vec(),
                    more: left > 0,
                    verdicts: Vec::new(),
                    moves: Vec::new(),
                    rejoined: String::new(),
                };
                assert_eq!(received, expected);
                differences.extend(received.differences);
            }
            assert_eq!(differences, *all, "in pieces of {size}");
        }
    }

    #[test]
    fn an_incomplete_change_is_rejected() {
        let (change, request) = change();
        let whole = message_of(&change, &request, &[], false);
        let empty = history::HostDifference::default();
        for broken in [
            history::Change {
                differences: vec![empty],
                ..whole.clone()
            },
            history::Change {
                changed_at: None,
                ..whole.clone()
            },
            history::Change {
                changed_by: String::new(),
                ..whole.clone()
            },
            history::Change {
                changed_from: "the cellar".to_owned(),
                ..whole
            },
        ] {
            assert!(sent(&broken).is_err(), "{broken:?}");
        }
    }

    #[test]
    fn requests_for_changes_round_trip() {
        let by_id = HostRef::Id(hosts::HostId::from_u128(1));
        let by_name = HostRef::Name(Hostname::parse("nas.lan").unwrap());
        for (after, limit, host) in [
            (None, None, None),
            (Some(0), Some(1), Some(by_id)),
            (Some(41), None, Some(by_name)),
        ] {
            let request = ListChanges {
                after: after.map(Revision::new),
                limit,
                host,
                consistency: Consistency::Local,
                before: Some(Revision::new(50)),
                search: Some(ChangeSearch::new("NAS")),
                request: RequestId::parse("r-1").ok(),
                ..ListChanges::ALL
            };
            let message = history::ListChangesRequest::from(&request);
            assert_eq!(ListChanges::try_from(message), Ok(request));
        }
        let both = history::ListChangesRequest {
            id: hosts::HostId::from_u128(1).to_string(),
            name: "nas.lan".to_owned(),
            ..Default::default()
        };
        assert_eq!(ListChanges::try_from(both), Err(InvalidMessage::IdAndName));
    }
}
