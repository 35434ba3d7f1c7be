//! Commands that a follower forwards to the leader.

use bytes::Bytes;
use hosts::trust::TrustCommand;
use hosts::{
    Command, ConflictMode, HostEdit, HostId, ImportRow, Lifetime, PolicyParts, RecordImport,
    Revision,
};
use std::sync::Arc;

use super::dns::{RecordCommandShape, record_command_from, record_command_shape};
use super::failover::{
    FailoverCommandShape, JudgementShape, failover_command_from, failover_command_shape,
    judgement_from, judgement_shape,
};
use super::host::{
    FactsShape, PatchShape, facts_format, facts_from, facts_shape, host_id_bytes, host_id_from,
    patch_from, patch_shape,
};
use super::snapshot::{label_from, label_text, snapshot_id_bytes, snapshot_id_from};
use super::trust::{TrustCommandShape, trust_command_from, trust_command_shape};
use super::undo::UndoShape;
use super::update::{NameUpdateShape, name_update_from, name_update_shape};
use super::wire::{DecodeError, FieldError, Nothing, encoded, list, required, versioned};
use super::{
    EXACT, FAILOVER, FIRST, LINES, LOGINS, RECORDS, RECOVERY, SNAPSHOTS, TRUST, WITHDRAWN,
};
use crate::limits::COMMAND_BYTES_MAX;

/// The oldest format that supports a command. A leader that does not read it rejects the command.
pub fn command_format(command: &Command) -> u32 {
    match command {
        Command::AddExpiring { .. } | Command::Expire | Command::Undo { .. } => RECORDS,
        Command::Failover(_) | Command::Judge(_) => FAILOVER,
        Command::Record(_)
        | Command::ImportHosts {
            records: Some(_), ..
        } => RECORDS,
        Command::IfUnchanged { .. } | Command::Edits(_) => RECORDS,
        Command::AddHost(host) => facts_format(host),
        Command::UpdateHost { patch, .. } if patch.ttl.is_some() || patch.expires.is_some() => {
            RECORDS
        }
        Command::ImportHosts { rows, .. }
            if rows.iter().any(|row| facts_format(&row.host) == RECORDS) =>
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
        Command::Trust(_) => TRUST,
    }
}

/// Encodes a command for a peer.
pub fn encode_command(command: &Command) -> Bytes {
    let (inner, unchanged_since) = match command {
        Command::IfUnchanged { since, import } => (&**import, Some(since.get())),
        command => (command, None),
    };
    encoded(&CommandShape {
        format: command_format(command),
        kind: Some(kind(inner)),
        unchanged_since,
    })
}

fn kind(command: &Command) -> Kind {
    match command {
        Command::IfUnchanged { import, .. } => kind(import),
        Command::Edits(edits) => Kind::Edits(EditsShape {
            edits: edits.iter().map(edit_shape).collect(),
        }),
        Command::AddHost(host) => Kind::Add(facts_shape(host)),
        Command::UpdateHost {
            id,
            patch,
            expected,
        } => Kind::Update(UpdateShape {
            id: host_id_bytes(*id),
            patch: Some(patch_shape(patch)),
            expected: expected.map(Revision::get),
        }),
        Command::DeleteHost { id, expected } => Kind::Delete(DeleteShape {
            id: host_id_bytes(*id),
            expected: expected.map(Revision::get),
        }),
        Command::ImportHosts {
            rows,
            mode,
            delete_all,
            records,
        } => Kind::Import(ImportShape {
            records: records
                .as_ref()
                .map(|RecordImport { rows, only }| RecordsShape {
                    rows: rows.iter().map(facts_shape).collect(),
                    only: *only,
                }),
            mode: match mode {
                ConflictMode::Skip => SKIP,
                ConflictMode::Replace => REPLACE,
                ConflictMode::Strict => STRICT,
                ConflictMode::ReplaceLine => REPLACE_LINE,
                ConflictMode::Exact => REPLACE_ALL,
                ConflictMode::ExactLine => REPLACE_ALL_LINES,
            },
            rows: rows.iter().map(|row| facts_shape(&row.host)).collect(),
            ids: match rows.iter().any(|row| row.id.is_some()) {
                true => rows.iter().map(|row| optional_id(row.id)).collect(),
                false => Vec::new(),
            },
            delete_all: *delete_all,
            cleared: match rows.iter().any(ImportRow::has_policy) {
                true => rows.iter().map(|row| row.cleared.bits()).collect(),
                false => Bytes::new(),
            },
        }),
        Command::CreateSnapshot { name, trigger } => Kind::CreateSnapshot(LabelsShape {
            name: label_text(name.as_ref()),
            trigger: label_text(trigger.as_ref()),
        }),
        Command::DeleteSnapshot { id } => Kind::DeleteSnapshot(snapshot_id_bytes(*id)),
        Command::RollBack { to } => Kind::RollBack(snapshot_id_bytes(*to)),
        Command::UpdateNames(update) => Kind::UpdateNames(name_update_shape(update)),
        Command::AddExpiring { host, lifetime } => Kind::AddExpiring(ExpiringShape {
            host: Some(facts_shape(host)),
            seconds: lifetime.seconds(),
        }),
        Command::Expire => Kind::Expire(Nothing {}),
        Command::Undo { revision, partial } => Kind::Undo(UndoShape {
            revision: revision.get(),
            partial: *partial,
        }),
        Command::Withdraw => Kind::Withdraw(Nothing {}),
        Command::Trust(command) => Kind::Trust(trust_command_shape(command)),
        Command::Failover(command) => Kind::Failover(failover_command_shape(command)),
        Command::Record(command) => Kind::Record(record_command_shape(command)),
        Command::Judge(judgements) => Kind::Judge(JudgeShape {
            judgements: judgements.iter().map(judgement_shape).collect(),
        }),
    }
}

fn edit_shape(edit: &HostEdit) -> EditShape {
    let (id, expected, host, patch) = match edit {
        HostEdit::Add(host) => (None, None, Some(facts_shape(host)), None),
        HostEdit::Update {
            id,
            patch,
            expected,
        } => (Some(*id), *expected, None, Some(patch_shape(patch))),
        HostEdit::Delete { id, expected } => (Some(*id), *expected, None, None),
    };
    EditShape {
        host,
        id: optional_id(id),
        patch,
        expected: expected.map(Revision::get),
    }
}

fn edit_from(
    EditShape {
        host,
        id,
        patch,
        expected,
    }: EditShape,
) -> Result<HostEdit, FieldError> {
    if let Some(host) = host {
        return facts_from(host).map(HostEdit::Add);
    }
    let (id, expected) = (host_id_from("id", &id)?, expected.map(Revision::new));
    Ok(match patch.map(patch_from).transpose()? {
        Some(patch) => HostEdit::Update {
            id,
            patch,
            expected,
        },
        None => HostEdit::Delete { id, expected },
    })
}

/// Decodes a command from a peer.
pub fn decode_command(bytes: &Bytes) -> Result<Command, DecodeError> {
    const WHAT: &str = "a command";
    let CommandShape {
        format: _,
        kind,
        unchanged_since,
    } = versioned(WHAT, bytes, COMMAND_BYTES_MAX)?;
    required("kind", kind)
        .and_then(command_from)
        .and_then(
            |command| match (unchanged_since.map(Revision::new), command) {
                (None, command) => Ok(command),
                (Some(since), import @ Command::ImportHosts { .. }) => {
                    let import = Arc::new(import);
                    Ok(Command::IfUnchanged { since, import })
                }
                (Some(_), _) => Err(FieldError::new("unchanged_since", "only an import has it")),
            },
        )
        .map_err(|error| error.in_record(WHAT))
}

fn command_from(kind: Kind) -> Result<Command, FieldError> {
    Ok(match kind {
        Kind::Add(host) => {
            Command::AddHost(facts_from(host).map_err(|error| error.within("host"))?)
        }
        Kind::Update(UpdateShape {
            id,
            patch,
            expected,
        }) => Command::UpdateHost {
            id: host_id_from("id", &id)?,
            patch: required("patch", patch)
                .and_then(patch_from)
                .map_err(|error| error.within("patch"))?,
            expected: expected.map(Revision::new),
        },
        Kind::Delete(DeleteShape { id, expected }) => Command::DeleteHost {
            id: host_id_from("id", &id)?,
            expected: expected.map(Revision::new),
        },
        Kind::Import(ImportShape {
            mode,
            rows,
            ids,
            delete_all,
            cleared,
            records,
        }) => Command::ImportHosts {
            records: records.map(records_from).transpose()?,
            rows: rows
                .into_iter()
                .zip(ids.into_iter().chain(std::iter::repeat(Bytes::new())))
                .zip(cleared.into_iter().chain(std::iter::repeat(0)))
                .enumerate()
                .map(|(at, row)| import_row_from(row).map_err(|error| error.at("rows", at)))
                .collect::<Result<_, _>>()?,
            delete_all,
            mode: match mode {
                SKIP => ConflictMode::Skip,
                REPLACE => ConflictMode::Replace,
                STRICT => ConflictMode::Strict,
                REPLACE_LINE => ConflictMode::ReplaceLine,
                REPLACE_ALL => ConflictMode::Exact,
                REPLACE_ALL_LINES => ConflictMode::ExactLine,
                other => {
                    let text = format!("{other} is not a known mode");
                    return Err(FieldError::new("mode", text));
                }
            },
        },
        Kind::CreateSnapshot(LabelsShape { name, trigger }) => Command::CreateSnapshot {
            name: label_from("name", name.as_deref())?,
            trigger: label_from("trigger", trigger.as_deref())?,
        },
        Kind::DeleteSnapshot(id) => Command::DeleteSnapshot {
            id: snapshot_id_from("delete_snapshot", &id)?,
        },
        Kind::RollBack(to) => Command::RollBack {
            to: snapshot_id_from("roll_back", &to)?,
        },
        Kind::UpdateNames(shape) => {
            let update = name_update_from(shape).map_err(|error| error.within("update_names"));
            Command::UpdateNames(update?)
        }
        Kind::AddExpiring(ExpiringShape { host, seconds }) => Command::AddExpiring {
            host: required("host", host)
                .and_then(facts_from)
                .map_err(|error| error.within("host"))?,
            lifetime: Lifetime::from_seconds(seconds)
                .map_err(|cause| FieldError::new("seconds", cause))?,
        },
        Kind::Expire(Nothing {}) => Command::Expire,
        Kind::Undo(UndoShape { revision, partial }) => Command::Undo {
            revision: Revision::new(revision),
            partial,
        },
        Kind::Withdraw(Nothing {}) => Command::Withdraw,
        Kind::Edits(EditsShape { edits }) => Command::Edits(list("edits", edits, edit_from)?),
        Kind::Trust(shape) => {
            let command = trust_command_from(shape).map_err(|error| error.within("trust"));
            Command::Trust(command?)
        }
        Kind::Failover(shape) => {
            let command = failover_command_from(shape).map_err(|error| error.within("failover"));
            Command::Failover(command?)
        }
        Kind::Record(shape) => {
            Command::Record(record_command_from(shape).map_err(|error| error.within("record"))?)
        }
        Kind::Judge(JudgeShape { judgements }) => {
            Command::Judge(list("judgements", judgements, judgement_from)?)
        }
    })
}

fn records_from(RecordsShape { rows, only }: RecordsShape) -> Result<RecordImport, FieldError> {
    let rows = list("records", rows, facts_from)?;
    Ok(RecordImport { rows, only })
}

/// Encodes an optional id; empty for none.
fn optional_id(id: Option<HostId>) -> Bytes {
    id.map(host_id_bytes).unwrap_or_default()
}

fn import_row_from(
    ((host, id), cleared): ((FactsShape, Bytes), u8),
) -> Result<ImportRow, FieldError> {
    let id = match id.is_empty() {
        true => None,
        false => Some(host_id_from("id", &id)?),
    };
    let host = facts_from(host)?;
    let cleared = PolicyParts::from_bits(cleared);
    Ok(ImportRow { id, host, cleared })
}

const SKIP: u32 = 1;
const REPLACE: u32 = 2;
const STRICT: u32 = 3;
const REPLACE_LINE: u32 = 4;
const REPLACE_ALL: u32 = 5;
const REPLACE_ALL_LINES: u32 = 6;

#[derive(Clone, PartialEq, prost::Message)]
struct CommandShape {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(
        oneof = "Kind",
        tags = "2, 3, 4, 5, 16, 17, 18, 19, 20, 21, 22, 60, 70, 75, 95, 96, 97"
    )]
    kind: Option<Kind>,
    /// Makes an import conditional.
    #[prost(uint64, optional, tag = "76")]
    unchanged_since: Option<u64>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Kind {
    #[prost(message, tag = "2")]
    Add(FactsShape),
    #[prost(message, tag = "3")]
    Update(UpdateShape),
    #[prost(message, tag = "4")]
    Delete(DeleteShape),
    #[prost(message, tag = "5")]
    Import(ImportShape),
    #[prost(message, tag = "16")]
    CreateSnapshot(LabelsShape),
    #[prost(bytes = "bytes", tag = "17")]
    DeleteSnapshot(Bytes),
    #[prost(bytes = "bytes", tag = "18")]
    RollBack(Bytes),
    #[prost(message, tag = "19")]
    Withdraw(Nothing),
    #[prost(message, tag = "20")]
    Trust(TrustCommandShape),
    #[prost(message, tag = "21")]
    Failover(FailoverCommandShape),
    #[prost(message, tag = "22")]
    Judge(JudgeShape),
    #[prost(message, tag = "60")]
    Record(RecordCommandShape),
    #[prost(message, tag = "70")]
    UpdateNames(NameUpdateShape),
    #[prost(message, tag = "75")]
    Edits(EditsShape),
    #[prost(message, tag = "95")]
    AddExpiring(ExpiringShape),
    #[prost(message, tag = "96")]
    Expire(Nothing),
    #[prost(message, tag = "97")]
    Undo(UndoShape),
}

#[derive(Clone, PartialEq, prost::Message)]
struct EditsShape {
    #[prost(message, repeated, tag = "1")]
    edits: Vec<EditShape>,
}

/// With `host` an addition, else with `patch` an update, else a deletion.
#[derive(Clone, PartialEq, prost::Message)]
struct EditShape {
    #[prost(message, optional, tag = "1")]
    host: Option<FactsShape>,
    #[prost(bytes = "bytes", tag = "2")]
    id: Bytes,
    #[prost(message, optional, tag = "3")]
    patch: Option<PatchShape>,
    #[prost(uint64, optional, tag = "4")]
    expected: Option<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ExpiringShape {
    #[prost(message, optional, tag = "1")]
    host: Option<FactsShape>,
    #[prost(uint64, tag = "2")]
    seconds: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct JudgeShape {
    #[prost(message, repeated, tag = "1")]
    judgements: Vec<JudgementShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct LabelsShape {
    #[prost(string, optional, tag = "1")]
    name: Option<String>,
    #[prost(string, optional, tag = "2")]
    trigger: Option<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct UpdateShape {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(message, optional, tag = "2")]
    patch: Option<PatchShape>,
    #[prost(uint64, optional, tag = "3")]
    expected: Option<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct DeleteShape {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(uint64, optional, tag = "2")]
    expected: Option<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ImportShape {
    #[prost(uint32, tag = "1")]
    mode: u32,
    #[prost(message, repeated, tag = "2")]
    rows: Vec<FactsShape>,
    /// The id of each row, empty for none; no ids at all if no row has one. Versions before format 7 ignore them.
    #[prost(bytes = "bytes", repeated, tag = "3")]
    ids: Vec<Bytes>,
    #[prost(bool, tag = "4")]
    delete_all: bool,
    /// One byte for each row, with the parts of a policy that it clears; empty if no row is about a policy.
    #[prost(bytes = "bytes", tag = "5")]
    cleared: Bytes,
    #[prost(message, optional, tag = "60")]
    records: Option<RecordsShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct RecordsShape {
    #[prost(message, repeated, tag = "1")]
    rows: Vec<FactsShape>,
    #[prost(bool, tag = "2")]
    only: bool,
}
