//! Arguments of `router-hosts snapshot`.

use super::host::{Change, Read};
use clap::{Args, Subcommand};
use hosts::{InvalidText, Label, SnapshotId};
use std::str::FromStr;

/// Subcommands of `router-hosts snapshot`.
#[derive(Subcommand, Debug)]
pub(crate) enum Snapshot {
    /// Create a snapshot of the current hosts
    #[command(after_help = CREATE_HELP)]
    Create(Create),
    /// List snapshots, the newest first
    #[command(after_help = "Example:\n  router-hosts snapshot list --limit 5")]
    List {
        /// Maximum number of snapshots
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
        limit: Option<u32>,
        /// Number of snapshots to skip first
        #[arg(long, value_name = "N")]
        offset: Option<u32>,
        #[command(flatten)]
        read: Read,
    },
    /// Show a snapshot and its hosts
    #[command(after_help = "Example:\n  router-hosts snapshot show 01JD8Q3Z5V7N0W6T4R2M9K1XAE")]
    Show {
        /// The snapshot; a name must belong to only one
        #[arg(value_name = "ID|NAME")]
        snapshot: SnapshotRef,
        #[command(flatten)]
        read: Read,
    },
    /// Show the changes since a snapshot, or between two
    #[command(after_help = DIFF_HELP)]
    Diff {
        /// The first snapshot
        #[arg(value_name = "ID|NAME")]
        from: SnapshotRef,
        /// The second snapshot [default: the current hosts]
        #[arg(value_name = "ID|NAME")]
        to: Option<SnapshotRef>,
        #[command(flatten)]
        read: Read,
    },
    /// Restore the hosts of a snapshot, as one change
    #[command(after_help = ROLLBACK_HELP)]
    Rollback {
        /// The snapshot; a name must belong to only one
        #[arg(value_name = "ID|NAME")]
        snapshot: SnapshotRef,
        /// Show the result without changing anything
        #[arg(long, conflicts_with_all = ["wait", "request_id"])]
        dry_run: bool,
        #[command(flatten)]
        change: Change,
    },
    /// Delete a snapshot; this does not affect others
    #[command(after_help = "Example:\n  router-hosts snapshot delete 01JD8Q3Z5V7N0W6T4R2M9K1XAE")]
    Delete {
        /// The snapshot; a name must belong to only one
        #[arg(value_name = "ID|NAME")]
        snapshot: SnapshotRef,
        #[command(flatten)]
        change: Change,
    },
}

/// A snapshot on the command line. A text that can be an id is one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum SnapshotRef {
    Id(SnapshotId),
    Name(Label),
}

impl FromStr for SnapshotRef {
    type Err = InvalidText;

    fn from_str(text: &str) -> Result<Self, InvalidText> {
        match text.parse() {
            Ok(id) => Ok(Self::Id(id)),
            Err(_) => name(text).map(Self::Name),
        }
    }
}

#[derive(Args, Debug)]
pub(crate) struct Create {
    /// Name, at most 64 characters; need not be unique
    #[arg(long, value_parser = name)]
    pub(crate) name: Option<Label>,
    /// Reason for the snapshot, at most 64 characters [default: manual]
    #[arg(long, value_name = "TEXT", value_parser = trigger)]
    pub(crate) trigger: Option<Label>,
    /// Succeed without a change if a snapshot has this name
    #[arg(long, requires = "name")]
    pub(crate) if_not_exists: bool,
    #[command(flatten)]
    pub(crate) change: Change,
}

fn name(text: &str) -> Result<Label, InvalidText> {
    Label::parse("name", text)
}

fn trigger(text: &str) -> Result<Label, InvalidText> {
    Label::parse("trigger", text)
}

const CREATE_HELP: &str = "\
A snapshot stores only the hosts that change later, and stays until you delete it. The
command fails once your snapshots have reached the leader's [snapshots] max_count (50)
or max_bytes (16 MiB).

Example:
  router-hosts snapshot create --name 'before the move'";

const DIFF_HELP: &str = "\
`-` is a host before, `+` the same host after. Hosts that differ only in their version
are not listed.

Examples:
  router-hosts snapshot diff 01JD8Q3Z5V7N0W6T4R2M9K1XAE
  router-hosts snapshot diff 01JD8Q3Z5V7N0W6T4R2M9K1XAE 01JD8R00000000000000000000";

const ROLLBACK_HELP: &str = "\
Hosts keep their ids and creation times. The previous state is stored in a new snapshot,
which the report names: roll back to that one to undo the rollback.

Examples:
  router-hosts snapshot rollback 01JD8Q3Z5V7N0W6T4R2M9K1XAE --dry-run
  router-hosts snapshot rollback 01JD8Q3Z5V7N0W6T4R2M9K1XAE --wait";
