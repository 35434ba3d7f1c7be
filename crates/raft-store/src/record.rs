//! Versioned formats of all records on disk and between peers.
//!
//! The Protocol Buffers messages are private to the files below. This module returns validated
//! domain types, or an error that names the record and the field. The size is checked before a
//! record is parsed. A record with a newer format is rejected; the leader writes one only if every
//! member can read it (ADR 22). `tests/frozen` has frozen bytes of each record. `stored` has the
//! notation in which the messages are declared.

#[macro_use]
mod stored;

mod answer;
mod change;
mod command;
mod dns;
mod entry;
mod event;
mod failover;
mod forward;
mod history;
mod host;
mod peer;
mod proposal;
mod recovery;
mod rejection;
mod reply;
mod row;
mod snapshot;
mod trust;
mod update;
mod values;
mod wire;

use hosts::FormatLevel;

pub use self::answer::{decode_answer, encode_answer};
pub use self::change::change_format;
pub use self::command::{command_format, decode_command, encode_command, import_rows};
pub use self::entry::{decode_payload, encode_payload};
pub use self::failover::{
    decode_own_verdicts, decode_sticky_pool_row, decode_verdict_row, encode_own_verdicts,
    encode_sticky_pool_row, encode_verdict_row,
};
pub use self::forward::{
    ForwardOutcome, MemberTooSmall, OutdatedMembers, decode_forward_outcome, encode_forward_outcome,
};
pub use self::history::{decode_past_row, encode_past_row};
pub use self::peer::{
    SnapshotOffer, decode_append_entries_request, decode_append_entries_response,
    decode_snapshot_offer, decode_snapshot_response, decode_transfer_leader_request,
    decode_transfer_leader_response, decode_vote_request, decode_vote_response,
    encode_append_entries_request, encode_append_entries_response, encode_snapshot_offer,
    encode_snapshot_response, encode_transfer_leader_request, encode_transfer_leader_response,
    encode_vote_request, encode_vote_response,
};
pub use self::proposal::{
    ChangeTooLong, InvalidParts, Proposal, check_length, decode_proposal, encode_proposal,
    join_parts, split_change,
};
pub(crate) use self::proposal::{encode_change, reply_of_parts};
pub use self::rejection::{decode_rejection, encode_rejection};
pub(crate) use self::row::encode_backup_head;
pub use self::row::{
    PositionRow, SnapshotHead, SnapshotTail, decode_host_row, decode_position_row,
    decode_request_row, decode_snapshot_head, decode_snapshot_tail, encode_host_row,
    encode_position_row, encode_request_row, encode_snapshot_head, encode_snapshot_tail,
};
pub use self::snapshot::{
    decode_old_row, decode_snapshot_row, encode_old_row, encode_snapshot_row,
};
pub use self::trust::{decode_trust_row, encode_trust_row};
pub use self::wire::DecodeError;
pub(crate) use self::wire::is_newer;

/// The newest record format that this version reads; newer records are rejected. A record is
/// written in the oldest format that supports its content, so that older versions can still read
/// it.
pub const FORMAT: u32 = 18;

/// The first format.
const FIRST: u32 = 1;

/// Adds named snapshots.
const SNAPSHOTS: u32 = 2;

/// Adds the results of edit sessions.
const EDITS: u32 = 3;

/// Adds the history of changes.
const HISTORY: u32 = 4;

/// Adds withdrawn requests.
const WITHDRAWN: u32 = 5;

/// Adds `:` and `=` in tags, and imports that replace whole lines.
const LINES: u32 = 6;

/// Adds exact imports, and ids in the rows of imports.
const EXACT: u32 = 7;

/// Adds the level: the newest format that changes may use. Before the first, nodes behave as those
/// that read format 6.
const LEVEL: u32 = 7;

/// Adds the trust table.
pub const TRUST: u32 = 8;

/// Adds accounts, tokens and the root for browsers.
const LOGINS: u32 = 11;

/// Adds the end of pinned keys.
const PINNED_KEY_ENDS: u32 = FormatLevel::PINNED_KEY_ENDS;

/// Adds policies of hosts, and verdicts.
pub const FAILOVER: u32 = FormatLevel::FAILOVER;

/// Adds DNS records, and the TTL and the end of a host.
pub const RECORDS: u32 = FormatLevel::RECORDS;

/// Adds recoveries, and authorities that replace others.
pub const RECOVERY: u32 = FormatLevel::RECOVERY;

/// Adds the reading of the leader's clock to stamps, and the time to the history.
pub const CLOCKS: u32 = FormatLevel::CLOCKS;

/// Adds lists of several sites, sticky pools and autonomous names.
pub const SITES: u32 = FormatLevel::SITES;

/// Adds the settings of the cluster.
pub const SETTINGS: u32 = 13;

/// Adds the rows of machines, the number of backups that a schedule keeps, and destinations that get summaries.
const MACHINES: u32 = FormatLevel::MACHINES;

/// Adds the options of checks, and the fault `content`.
const CHECK_OPTIONS: u32 = FormatLevel::CHECK_OPTIONS;

/// Adds routers.
pub const ROUTERS: u32 = 15;

/// Adds the MAC addresses of hosts.
const RESERVATIONS: u32 = FormatLevel::RESERVATIONS;

/// Adds the upstream servers to the row of a machine.
const UPSTREAM_SERVERS: u32 = FormatLevel::UPSTREAM_SERVERS;

/// Adds the replacement of a router's key.
const ROUTER_KEYS: u32 = 18;

/// Adds access points as a kind of router.
const ACCESS_POINTS: u32 = FormatLevel::ACCESS_POINTS;

/// Adds the rejection of `localhost`.
const LOCALHOST: u32 = 18;

/// Moves the secrets out of the snapshot of a backup.
const SEALED_BACKUPS: u32 = 18;

/// Adds the texts of TCP checks.
const TCP_TEXTS: u32 = FormatLevel::TCP_TEXTS;

/// What a member reads that has not reported its format: that of version 0.10.0, the oldest that can be a member.
pub const UNREPORTED: u32 = 17;
