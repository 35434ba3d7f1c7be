//! Named snapshots: requests and messages.

use super::table::{FromWire, convert, unless_empty};
use super::{Consistency, InvalidMessage, count_to_wire};
use crate::{history, v1};
use hosts::{
    Command, Difference, Label, Point, Revision, RollbackCounts, Snapshot, SnapshotId, SnapshotMade,
};

/// A request to create a snapshot.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreateSnapshot {
    /// The name given by the user.
    pub name: Option<Label>,
    /// Why it is created.
    pub trigger: Option<Label>,
}

convert!(v1::CreateSnapshotRequest <=> CreateSnapshot { name, trigger });

impl From<CreateSnapshot> for Command {
    fn from(CreateSnapshot { name, trigger }: CreateSnapshot) -> Self {
        Self::CreateSnapshot { name, trigger }
    }
}

convert!(v1::CreateSnapshotResponse <=> SnapshotMade {
    id: snapshot_id,
    created: created_at,
    hosts: entry_count,
});

/// A page of the list of snapshots.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ListSnapshots {
    /// The maximum number; `None` for all after `offset`.
    pub limit: Option<usize>,
    /// The number of snapshots to skip, from the newest.
    pub offset: usize,
    /// The consistency of the read.
    pub consistency: Consistency,
}

convert!(v1::ListSnapshotsRequest => ListSnapshots { limit with unless_zero, offset, consistency });

convert!(v1::Snapshot <=> Snapshot {
    id: snapshot_id,
    name,
    trigger,
    created: created_at,
    by: created_by,
    revision,
    hosts: entry_count,
});

/// A request for a rollback.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RollBack {
    pub to: SnapshotId,
    /// Whether to return the result without changing anything.
    pub dry_run: bool,
}

convert!(v1::RollbackToSnapshotRequest => RollBack { to: snapshot_id, dry_run });

/// A request for a rollback that depends on its dry run.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RollBackIfUnchanged {
    pub to: SnapshotId,
    /// The revision of the dry run.
    pub since: Revision,
}

convert!(v1::RollbackIfUnchangedRequest <=> RollBackIfUnchanged { to: snapshot_id, since: unchanged_since });

impl From<RollBack> for v1::RollbackToSnapshotRequest {
    fn from(RollBack { to, dry_run }: RollBack) -> Self {
        Self {
            snapshot_id: to.to_string(),
            dry_run: Some(dry_run),
        }
    }
}

impl v1::RollbackToSnapshotResponse {
    /// The response for these counts.
    pub fn of(counts: &RollbackCounts, dry_run: bool) -> Self {
        let RollbackCounts {
            backup,
            hosts,
            created,
            updated,
            deleted,
            records,
        } = counts;
        let backup = backup.filter(|_| !dry_run);
        Self {
            success: true,
            new_snapshot_id: backup.map(|id| id.to_string()).unwrap_or_default(),
            restored_entry_count: count_to_wire(*hosts),
            created: count_to_wire(*created),
            updated: count_to_wire(*updated),
            deleted: count_to_wire(*deleted),
            records: v1::RecordCounts::of(*records),
            dry_run,
        }
    }
}

convert!(v1::RollbackToSnapshotResponse => RollbackCounts {
    backup: new_snapshot_id with unless_empty,
    hosts: restored_entry_count,
    created,
    updated,
    deleted,
    records,
} ignoring success, dry_run);

impl TryFrom<v1::DeleteSnapshotRequest> for SnapshotId {
    type Error = InvalidMessage;

    fn try_from(
        v1::DeleteSnapshotRequest { snapshot_id: id }: v1::DeleteSnapshotRequest,
    ) -> Result<Self, InvalidMessage> {
        Self::from_wire("snapshot_id", id)
    }
}

/// A request for the hosts of a snapshot.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ShowSnapshot {
    pub id: SnapshotId,
    /// The consistency of the read.
    pub consistency: Consistency,
    /// Whether records are sent, too.
    pub records: bool,
}

convert!(history::ShowSnapshotRequest => ShowSnapshot { id: snapshot_id, consistency, records });

/// A request for the differences between two states.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct DiffSnapshot {
    /// The first state.
    pub from: SnapshotId,
    /// The second state.
    pub to: Point,
    /// Whether records are sent, too.
    pub records: bool,
    /// The consistency of the read.
    pub consistency: Consistency,
}

convert!(history::DiffSnapshotRequest => DiffSnapshot { from, to, records, consistency });

impl From<&Difference> for history::DiffSnapshotResponse {
    fn from(difference: &Difference) -> Self {
        let history::HostDifference { before, after } = difference.into();
        Self { before, after }
    }
}

/// Parses a difference.
///
/// # Errors
/// [`InvalidMessage`] if a side is not a valid host, or both are missing.
pub fn difference_from_wire(
    history::DiffSnapshotResponse { before, after }: history::DiffSnapshotResponse,
) -> Result<Difference, InvalidMessage> {
    history::HostDifference { before, after }.try_into()
}

fn unless_zero(field: &'static str, limit: u32) -> Result<Option<usize>, InvalidMessage> {
    FromWire::from_wire(field, (limit > 0).then_some(limit))
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Revision;

    fn snapshot() -> Snapshot {
        Snapshot {
            id: SnapshotId::from_u128(7),
            name: Label::parse_optional("name", "before the move").unwrap(),
            trigger: Label::parse("trigger", "manual").unwrap(),
            created: hosts::Timestamp::from_millis(1_795_197_600_000),
            by: "editor:bob".parse().unwrap(),
            revision: Revision::new(42),
            hosts: 10,
        }
    }

    #[test]
    fn a_snapshot_round_trips() {
        let unnamed = Snapshot {
            name: None,
            ..snapshot()
        };
        for snapshot in [snapshot(), unnamed] {
            let back = Snapshot::try_from(v1::Snapshot::from(&snapshot));
            assert_eq!(back, Ok(snapshot));
        }
    }

    #[test]
    fn the_result_of_a_rollback_round_trips_and_a_dry_run_has_no_backup() {
        let counts = RollbackCounts {
            backup: Some(SnapshotId::from_u128(8)),
            hosts: 10,
            created: 3,
            updated: 2,
            deleted: 1,
            records: hosts::RecordCounts::default(),
        };
        let back = v1::RollbackToSnapshotResponse::of(&counts, false).try_into();
        assert_eq!(back, Ok(counts));
        let dry_run = v1::RollbackToSnapshotResponse::of(&counts, true);
        assert!(dry_run.dry_run);
        let none = RollbackCounts {
            backup: None,
            ..counts
        };
        assert_eq!(dry_run.try_into(), Ok(none));
    }

    #[test]
    fn invalid_names_and_ids_are_rejected_with_their_field() {
        let create = |name: &str, trigger: &str| {
            CreateSnapshot::try_from(v1::CreateSnapshotRequest {
                name: name.to_owned(),
                trigger: trigger.to_owned(),
            })
        };
        assert!(create("", " ").unwrap().name.is_none());
        let refused = |field| {
            move |result| match result {
                Err(InvalidMessage::Label { field: found, .. }) => assert_eq!(found, field),
                other => panic!("{other:?}"),
            }
        };
        refused("name")(create("a\nb", ""));
        refused("name")(create(&"x".repeat(65), ""));
        refused("trigger")(create("", "\u{1b}[2J"));
        let id = RollBack::try_from(v1::RollbackToSnapshotRequest {
            snapshot_id: "nas.lan".to_owned(),
            dry_run: None,
        });
        let field = "snapshot_id";
        assert!(matches!(id, Err(InvalidMessage::SnapshotId { field: f, .. }) if f == field));
        let to = DiffSnapshot::try_from(history::DiffSnapshotRequest {
            from: SnapshotId::from_u128(7).to_string(),
            to: Some(String::new()),
            consistency: 0,
            records: false,
        });
        assert!(matches!(
            to,
            Err(InvalidMessage::SnapshotId { field: "to", .. })
        ));
    }

    #[test]
    fn a_limit_of_0_means_no_limit() {
        let list = |limit| {
            ListSnapshots::try_from(v1::ListSnapshotsRequest {
                limit,
                offset: 2,
                consistency: 0,
            })
        };
        assert_eq!(list(0).unwrap().limit, None);
        assert_eq!(list(3).unwrap().limit, Some(3));
        assert_eq!(list(3).unwrap().offset, 2);
    }
}
