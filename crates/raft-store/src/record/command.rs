//! Commands that a follower forwards to the leader.

use std::iter::repeat;
use std::sync::Arc;

use bytes::Bytes;
use hosts::failover::FailoverCommand;
use hosts::trust::TrustCommand;
use hosts::{
    Absent, Command, ConflictMode, HostEdit, ImportRow, PolicyParts, RecordImport, Revision,
};

use super::dns::RecordCommandShape;
use super::failover::{FailoverCommandShape, JudgementShape, RejoinShape, TargetShape};
use super::host::{FieldsShape, PatchShape, host_format};
use super::stored::{Stored, load, load_required, within};
use super::trust::{TrustCommandShape, setting_format};
use super::update::NameUpdateShape;
use super::wire::{DecodeError, FieldError, encoded, message, versioned};
use super::{
    CHECK_OPTIONS, EXACT, FAILOVER, FIRST, LINES, LOGINS, RECORDS, RECOVERY, RESERVATIONS,
    SETTINGS, SITES, SNAPSHOTS, TCP_TEXTS, TRUST, WITHDRAWN,
};
use crate::limits::COMMAND_BYTES_MAX;

/// The oldest format that supports a command. A leader that does not read it rejects the command.
pub fn command_format(command: &Command) -> u32 {
    match command {
        Command::Moving(edit) => command_format(edit),
        _ if has_tcp_texts(command) => TCP_TEXTS,
        _ if has_mac(command) => RESERVATIONS,
        _ if has_new_update(command) => hosts::FormatLevel::UPDATES,
        Command::AddExpiring { .. } | Command::Expire | Command::Undo { .. } => RECORDS,
        Command::Rejoin(_) => SITES,
        Command::ImportHosts {
            mode: ConflictMode::Move,
            ..
        } => hosts::FormatLevel::MOVES,
        Command::FailoverWithout { waiting, .. } if !waiting.is_empty() => {
            hosts::FormatLevel::WAITING_TARGETS
        }
        Command::FailoverWithout { .. } | Command::FailoverIf { .. } => {
            hosts::FormatLevel::LASTING_STICKY_POOLS
        }
        Command::Failover(FailoverCommand::Set(set)) if set.has_options() => CHECK_OPTIONS,
        Command::ImportHosts { rows, .. }
            if rows
                .iter()
                .any(|row| host_format(&row.host) == CHECK_OPTIONS) =>
        {
            CHECK_OPTIONS
        }
        Command::Failover(FailoverCommand::Set(set)) if set.needs_site_rules() => SITES,
        Command::Failover(_) | Command::Judge(_) => FAILOVER,
        Command::IfUnchanged { import, .. } => command_format(import).max(RECORDS),
        Command::ImportHosts { rows, .. }
            if rows.iter().any(|row| host_format(&row.host) == SITES) =>
        {
            SITES
        }
        Command::Record(_)
        | Command::ImportHosts {
            records: Some(_), ..
        } => RECORDS,
        Command::Edits(_) => RECORDS,
        Command::AddHost(host) => host_format(host),
        Command::UpdateHost { patch, .. } if patch.ttl.is_some() || patch.expires.is_some() => {
            RECORDS
        }
        Command::ImportHosts { rows, .. }
            if rows.iter().any(|row| host_format(&row.host) == RECORDS) =>
        {
            RECORDS
        }
        Command::UpdateHost { patch, .. } if patch.site.is_some() => FAILOVER,
        Command::ImportHosts { rows, .. } if rows.iter().any(ImportRow::has_policy) => FAILOVER,
        Command::ImportHosts {
            mode: ConflictMode::ReplaceLine,
            ..
        } => LINES,
        Command::ImportHosts {
            mode: ConflictMode::Exact | ConflictMode::ExactLine,
            ..
        } => EXACT,
        Command::UpdateHost { .. } | Command::DeleteHost { .. } | Command::ImportHosts { .. } => {
            FIRST
        }
        Command::CreateSnapshot { .. }
        | Command::DeleteSnapshot { .. }
        | Command::RollBack { .. } => SNAPSHOTS,
        Command::Withdraw => WITHDRAWN,
        Command::UpdateNames(_) | Command::Trust(TrustCommand::IssueKey { .. }) => RECORDS,
        Command::Trust(TrustCommand::Login(_) | TrustCommand::SetWebRoot(_)) => LOGINS,
        Command::Trust(TrustCommand::ReplaceAuthority { .. }) => RECOVERY,
        Command::Trust(TrustCommand::Configure(change)) => setting_format(change),
        Command::Trust(TrustCommand::IssuePinnedKey { .. }) => SETTINGS,
        Command::Trust(TrustCommand::ChangeRouterKey(_)) => super::ROUTER_KEYS,
        Command::Trust(_) => TRUST,
    }
}

/// Whether it has a TCP check with texts, which an earlier member cannot read.
fn has_tcp_texts(command: &Command) -> bool {
    let has_texts = |host| host_format(host) == TCP_TEXTS;
    match command {
        Command::Failover(FailoverCommand::Set(set))
        | Command::FailoverIf {
            command: FailoverCommand::Set(set),
            ..
        } => set.check().is_some_and(|check| check.probe.has_tcp_texts()),
        Command::ImportHosts { rows, .. } => rows.iter().any(|row| has_texts(&row.host)),
        Command::Edits(edits) => edits.iter().any(|edit| match edit {
            HostEdit::Add(host)
            | HostEdit::AddExpiring { host, .. }
            | HostEdit::Replace { fields: host, .. } => has_texts(host),
            HostEdit::Update { .. } | HostEdit::Delete { .. } => false,
        }),
        _ => false,
    }
}

/// Whether it has a MAC address, which an earlier leader would ignore. Under such a leader, no host has one to clear.
fn has_mac(command: &Command) -> bool {
    match command {
        Command::AddHost(host) | Command::AddExpiring { host, .. } => host.mac.is_some(),
        Command::UpdateHost { patch, .. } => patch.mac.flatten().is_some(),
        Command::ImportHosts { rows, .. } => rows.iter().any(|row| row.host.mac.is_some()),
        Command::Edits(edits) => edits.iter().any(|edit| match edit {
            HostEdit::Add(host)
            | HostEdit::AddExpiring { host, .. }
            | HostEdit::Replace { fields: host, .. } => host.mac.is_some(),
            HostEdit::Update { patch, .. } => patch.mac.flatten().is_some(),
            HostEdit::Delete { .. } => false,
        }),
        _ => false,
    }
}

/// Whether a patch has a lifetime or the data of a record, which an earlier leader would ignore.
fn has_new_update(command: &Command) -> bool {
    match command {
        Command::Record(hosts::RecordCommand::Update { patch, .. }) => patch.record.is_some(),
        Command::AddExpiring { .. } => false,
        _ => command.sets_end(),
    }
}

/// Encodes a command for a peer.
pub fn encode_command(command: &Command) -> Bytes {
    let unchanged_since = match command.without_move() {
        Command::IfUnchanged { since, import: _ } => Some(since.get()),
        _ => None,
    };
    encoded(&CommandShape {
        format: command_format(command),
        kind: Some(command.store()),
        unchanged_since,
        is_moving: matches!(command, Command::Moving(_)),
    })
}

/// Decodes a command from a peer.
pub fn decode_command(bytes: &Bytes) -> Result<Command, DecodeError> {
    const WHAT: &str = "a command";
    let CommandShape {
        format: _,
        kind,
        unchanged_since,
        is_moving,
    } = versioned(WHAT, bytes, COMMAND_BYTES_MAX)?;
    load_required("", "kind", kind)
        .and_then(
            |command| match (unchanged_since.map(Revision::new), command) {
                (None, command) => Ok(command),
                (
                    Some(since),
                    import @ (Command::ImportHosts { .. }
                    | Command::Edits(_)
                    | Command::RollBack { .. }),
                ) => {
                    let import = Arc::new(import);
                    Ok(Command::IfUnchanged { since, import })
                }
                (Some(_), _) => Err(FieldError::new("unchanged_since", "the command has none")),
            },
        )
        .and_then(|command| match command {
            command if !is_moving => Ok(command),
            edit if edit.can_move() => Ok(Command::Moving(Arc::new(edit))),
            _ => Err(FieldError::new("is_moving", "the command moves no name")),
        })
        .map_err(|error| error.in_record(WHAT))
}

/// Counts the rows of an encoded import or of edits, which takes no memory; 0 for another command.
pub fn import_rows(bytes: &Bytes) -> Result<usize, DecodeError> {
    let CountedShape { import, edits } = message("a command", bytes, COMMAND_BYTES_MAX)?;
    let edits = edits.map_or(0, |edits| edits.edits.len());
    Ok(import.map_or(edits, |import| import.rows.len()))
}

message! {
    /// The part of [`CommandShape`] that [`import_rows`] reads.
    CountedShape {
        5 import: optional message(CountedRowsShape),
        75 edits: optional message(CountedEditsShape),
    }
}

message! {
    CountedEditsShape {
        1 edits: repeated message(()),
    }
}

message! {
    CountedRowsShape {
        2 rows: repeated message(()),
    }
}

oneof! {
    CommandShape {
        1 format: uint32,
        // Makes an import, edits or a rollback conditional. Version 0.10.0 rejects it for a rollback.
        76 unchanged_since: optional uint64,
        // Versions before 0.10 ignore it, and reject the edit of a followed name. So it needs no format of its own.
        77 is_moving: bool,
        kind: Kind
    } for Command {
        2 AddHost(_) as "host": message(FieldsShape),
        3 UpdateHost as "": UpdateShape {
            1 id: bytes,
            2 patch: message(PatchShape),
            3 expected: optional uint64,
        },
        4 DeleteHost as "": DeleteShape {
            1 id: bytes,
            2 expected: optional uint64,
        },
        16 CreateSnapshot as "": LabelsShape {
            1 name: optional string,
            2 trigger: optional string,
        },
        17 DeleteSnapshot { id } as "delete_snapshot": bytes,
        18 RollBack { to } as "roll_back": bytes,
        19 Withdraw,
        20 Trust(_) as "trust": message(TrustCommandShape),
        21 Failover(_) as "failover": message(FailoverCommandShape),
        23 Rejoin(_) as "rejoin": message(RejoinShape),
        24 FailoverWithout as "failover_without": FailoverWithoutShape {
            1 command: message(FailoverCommandShape),
            2 sites: repeated string,
            3 waiting: repeated message(TargetShape),
        },
        // A leader of version 0.10.0 cannot read it, and so rejects it. Its events need no new format.
        25 FailoverIf as "failover_if": FailoverIfShape {
            1 command: message(FailoverCommandShape),
            2 sites: repeated string,
            // Absent: the list must not exist.
            3 expected: optional uint64,
        },
        60 Record(_) as "record": message(RecordCommandShape),
        70 UpdateNames(_) as "update_names": message(NameUpdateShape),
        95 AddExpiring as "": ExpiringShape {
            1 host: message(FieldsShape),
            2 lifetime as "seconds": uint64,
        },
        96 Expire,
        97 Undo: UndoShape {
            1 revision: uint64,
            2 partial: bool,
        },
    }
    by hand {
        5 Import: message(ImportShape),
        22 Judge: message(JudgeShape),
        75 Edits: message(EditsShape),
    }
    store {
        Self::IfUnchanged { since: _, import } => import.store(),
        Self::Moving(edit) => edit.store(),
        Self::ImportHosts { rows, mode, delete_all, records } => {
            Kind::Import(import_shape(rows, *mode, *delete_all, records))
        }
        Self::Judge(judgements) => Kind::Judge(JudgeShape { judgements: judgements.store() }),
        Self::Edits(edits) => Kind::Edits(EditsShape { edits: edits.store() }),
    }
    load {
        Kind::Import(import) => import_from(import)?,
        Kind::Judge(JudgeShape { judgements }) => Self::Judge(load("judgements", judgements)?),
        Kind::Edits(EditsShape { edits }) => Self::Edits(load("edits", edits)?),
    }
}

message! {
    ImportShape {
        1 mode: uint32,
        2 rows: repeated message(FieldsShape),
        // The id of each row, empty for none; no ids at all if no row has one. Versions before format 7 ignore them.
        3 ids: repeated bytes,
        4 delete_all: bool,
        // One byte for each row, with the parts of a policy that it clears, and `CLEARS_MAC`; empty if no row is about either.
        5 cleared: bytes,
        // The columns that the file lacks, which are the same for all rows. Versions before format 13 ignore them.
        6 absent: uint32,
        60 records: optional message(RecordsShape),
    }
}

/// A bit of `ImportShape::cleared`, beside those of [`PolicyParts`].
const CLEARS_MAC: u8 = 8;

fn import_shape(
    rows: &[ImportRow],
    mode: ConflictMode,
    delete_all: bool,
    records: &Option<RecordImport>,
) -> ImportShape {
    ImportShape {
        mode: mode.store(),
        rows: rows.iter().map(|row| row.host.store()).collect(),
        ids: match rows.iter().any(|row| row.id.is_some()) {
            true => rows.iter().map(|row| -> Bytes { row.id.store() }).collect(),
            false => Vec::new(),
        },
        delete_all,
        cleared: match rows.iter().any(|row| row.has_policy() || row.clears_mac) {
            true => rows
                .iter()
                .map(|row| row.cleared.bits() | if row.clears_mac { CLEARS_MAC } else { 0 })
                .collect(),
            false => Bytes::new(),
        },
        absent: rows.first().map_or(0, |row| row.absent.0.into()),
        records: records.store(),
    }
}

fn import_from(wire: ImportShape) -> Result<Command, FieldError> {
    let ImportShape {
        mode,
        rows,
        ids,
        delete_all,
        cleared,
        absent,
        records,
    } = wire;
    // Further bits are fields of later versions.
    let [low, high, ..] = absent.to_le_bytes();
    let absent = Absent(u16::from_le_bytes([low, high]));
    Ok(Command::ImportHosts {
        records: load("", records)?,
        rows: rows
            .into_iter()
            .zip(ids.into_iter().chain(repeat(Bytes::new())))
            .zip(cleared.into_iter().chain(repeat(0)))
            .enumerate()
            .map(|(at, row)| import_row_from(row, absent).map_err(|error| error.at("rows", at)))
            .collect::<Result<_, _>>()?,
        delete_all,
        mode: load("mode", mode)?,
    })
}

fn import_row_from(
    ((host, id), cleared): ((FieldsShape, Bytes), u8),
    absent: Absent,
) -> Result<ImportRow, FieldError> {
    Ok(ImportRow {
        id: load("id", id)?,
        host: load("", host)?,
        cleared: PolicyParts::from_bits(cleared),
        clears_mac: cleared & CLEARS_MAC != 0,
        absent,
    })
}

numbers! {
    ConflictMode as "mode" {
        1 Skip,
        2 Replace,
        3 Strict,
        4 ReplaceLine,
        5 Exact,
        6 ExactLine,
        7 Move,
    }
}

message! {
    RecordsShape for RecordImport {
        1 rows as "records": repeated message(FieldsShape),
        2 only: bool,
    }
}

message! {
    JudgeShape {
        1 judgements: repeated message(JudgementShape),
    }
}

message! {
    EditsShape {
        1 edits: repeated message(EditShape),
    }
}

message! {
    /// With `host` an addition, or with `id` a replacement; else with `patch` an update, else a deletion.
    EditShape {
        1 host: optional message(FieldsShape),
        2 id: bytes,
        3 patch: optional message(PatchShape),
        4 expected: optional uint64,
        // Alone: an addition with a lifetime. Version 0.10.0 rejects it as a deletion without an id.
        5 expiring: optional message(ExpiringShape),
    }
}

impl Stored<EditShape> for HostEdit {
    fn store(&self) -> EditShape {
        let (id, expected, host, patch) = match self {
            Self::Add(host) => (None, None, Some(host.store()), None),
            Self::AddExpiring { host, lifetime } => {
                let expiring = ExpiringShape {
                    host: Some(host.store()),
                    lifetime: lifetime.store(),
                };
                return EditShape {
                    expiring: Some(expiring),
                    ..EditShape::default()
                };
            }
            Self::Replace { id, fields } => (Some(*id), None, Some(fields.store()), None),
            Self::Update {
                id,
                patch,
                expected,
            } => (Some(*id), *expected, None, Some(patch.store())),
            Self::Delete { id, expected } => (Some(*id), *expected, None, None),
        };
        EditShape {
            host,
            id: id.store(),
            patch,
            expected: expected.store(),
            expiring: None,
        }
    }

    fn load(field: &'static str, wire: EditShape) -> Result<Self, FieldError> {
        let EditShape {
            host,
            id,
            patch,
            expected,
            expiring,
        } = wire;
        if let Some(ExpiringShape { host, lifetime }) = expiring {
            return Ok(Self::AddExpiring {
                host: load_required(field, "host", host)?,
                lifetime: within(field, || load("seconds", lifetime))?,
            });
        }
        if let Some(host) = host {
            let fields = load(field, host)?;
            if id.is_empty() {
                return Ok(Self::Add(fields));
            }
            let id = within(field, || load("id", id))?;
            return Ok(Self::Replace { id, fields });
        }
        within(field, || {
            let (id, expected) = (load("id", id)?, load("expected", expected)?);
            Ok(match load("", patch)? {
                Some(patch) => Self::Update {
                    id,
                    patch,
                    expected,
                },
                None => Self::Delete { id, expected },
            })
        })
    }
}
