//! API messages: an accepted message has the same meaning after it is encoded and decoded again.

use std::fmt::Debug;

use hosts::failover::{FailoverCommand, Judgement, Move};
use hosts::{Host, HostFields, HostPatch, HostRef, Revision, Snapshot};
use prost::Message;
use proto::convert::{
    CreateSnapshot, DiffSnapshot, Get, ImportOptions, InvalidMessage, List, RollBack, Search,
};
use proto::{failover, history, v1};

use crate::round_trip::check_error;

/// Decodes a message; the first byte selects its type.
pub fn run(bytes: &[u8]) {
    let Some((kind, message)) = bytes.split_first() else {
        return;
    };
    match kind {
        0 => round_trip::<v1::AddHostRequest, HostFields>(message, |host| host.into()),
        1 => round_trip::<v1::HostEntry, Host>(message, |host| host.into()),
        2 => round_trip::<v1::UpdateHostRequest, (HostRef, HostPatch, Option<Revision>)>(
            message,
            |(host, patch, expected)| v1::UpdateHostRequest {
                expected_version: expected.map(|version| version.to_string()),
                ..(host, patch).into()
            },
        ),
        3 => round_trip::<v1::DeleteHostRequest, (HostRef, Option<Revision>)>(
            message,
            |(host, expected)| v1::DeleteHostRequest {
                expected_version: expected.map(|version| version.to_string()),
                ..host.into()
            },
        ),
        4 => drop(read::<v1::ListHostsRequest, List>(message)),
        5 => drop(read::<v1::SearchHostsRequest, Search>(message)),
        6 => drop(read::<v1::GetHostRequest, Get>(message)),
        7 => {
            if let Ok(chunk) = v1::ImportHostsRequest::decode(message)
                && let Err(error) = ImportOptions::try_from(&chunk)
            {
                check_error(&error);
            }
        }
        8 => round_trip::<v1::Snapshot, Snapshot>(message, |snapshot| snapshot.into()),
        9 => round_trip::<v1::RollbackToSnapshotRequest, RollBack>(message, |request| {
            (*request).into()
        }),
        10 => drop(read::<v1::CreateSnapshotRequest, CreateSnapshot>(message)),
        11 => drop(read::<history::DiffSnapshotRequest, DiffSnapshot>(message)),
        12 => drop(read::<failover::SetFailoverRequest, FailoverCommand>(
            message,
        )),
        13 => round_trip::<failover::Judgement, Judgement>(message, |it| it.into()),
        14 => round_trip::<failover::Move, Move>(message, |it| it.into()),
        _ => {}
    }
}

fn read<M, T>(bytes: &[u8]) -> Option<T>
where
    M: Message + Default,
    T: TryFrom<M, Error = InvalidMessage>,
{
    let converted = T::try_from(M::decode(bytes).ok()?);
    converted.map_err(|error| check_error(&error)).ok()
}

fn round_trip<M, T>(bytes: &[u8], encode: impl Fn(&T) -> M)
where
    M: Message + Default + Debug,
    T: TryFrom<M, Error = InvalidMessage> + PartialEq + Debug,
{
    if let Some(value) = read::<M, T>(bytes) {
        let message = encode(&value).encode_to_vec();
        let again = read::<M, T>(&message);
        assert_eq!(again.as_ref(), Some(&value));
    }
}
