//! Options, messages and results of imports.

use super::{InvalidMessage, count_to_wire};
use crate::v1;
use bytes::Bytes;
use hosts::{ConflictMode, Difference, HostFields, ImportCounts, LeftOut, RecordImport};
use hosts_formats::{FileFormat, Invalid, Place};
use prost::Message as _;

/// Parses the name of a format; an empty one means `hosts`.
///
/// # Errors
/// [`InvalidMessage::Unknown`] for an unknown format.
pub fn file_format(name: &str) -> Result<FileFormat, InvalidMessage> {
    if name.is_empty() {
        return Ok(FileFormat::default());
    }
    name.parse().map_err(|_| InvalidMessage::Unknown {
        field: "format",
        known: "hosts, json, csv",
    })
}

/// What an import is about, and so what an exact one deletes.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum ImportScope {
    /// The hosts of its file.
    #[default]
    Hosts,
    /// Its records.
    Records,
    /// Both.
    All,
}

impl ImportScope {
    /// The scope of an import with these records.
    pub const fn of(records: Option<&RecordImport>) -> Self {
        match records {
            None => Self::Hosts,
            Some(RecordImport { only: true, .. }) => Self::Records,
            Some(_) => Self::All,
        }
    }

    /// Its name on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Hosts => "",
            Self::Records => "records",
            Self::All => "all",
        }
    }
}

/// The options of an import, from its first message.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct ImportOptions {
    pub format: FileFormat,
    /// What to do with existing hosts.
    pub mode: ConflictMode,
    /// What to do with invalid lines.
    pub invalid: Invalid,
    /// Whether an exact import may delete all hosts.
    pub delete_all: bool,
    /// Whether to return the result without changing anything.
    pub dry_run: bool,
    /// Whether a dry run lists the changes.
    pub list_changes: bool,
    /// The revision since which no host may have changed.
    pub unchanged_since: Option<hosts::Revision>,
    /// Whether it has hosts, records or both.
    pub scope: ImportScope,
    /// Whether an exact import of lines names all MAC addresses of its hosts, even if it has none. It is sent as the
    /// mode `exact-line`, which earlier nodes reject.
    pub lists_macs: bool,
}

/// Bytes of the file in one message, as in clients of the earlier server.
const CHUNK_BYTES: usize = 64 * 1024;

/// Records in one message: each has up to 20 KiB as text.
const CHUNK_RECORDS: usize = 32;

impl ImportOptions {
    /// Splits a file and its records into messages. The first one has the options, and the last one is marked.
    pub fn messages(self, mut file: Bytes, records: &[HostFields]) -> Vec<v1::ImportHostsRequest> {
        let mut messages = Vec::new();
        while !file.is_empty() {
            messages.push(v1::ImportHostsRequest {
                chunk: file.split_to(file.len().min(CHUNK_BYTES)),
                ..Default::default()
            });
        }
        for records in records.chunks(CHUNK_RECORDS) {
            messages.push(v1::ImportHostsRequest {
                records: records.iter().map(Into::into).collect(),
                ..Default::default()
            });
        }
        if messages.is_empty() {
            messages.push(v1::ImportHostsRequest::default());
        }
        if let Some(first) = messages.first_mut() {
            first.format = Some(self.format.to_string());
            let mode = match (self.format, self.mode) {
                (FileFormat::Json, ConflictMode::ReplaceLine) => "replace-line",
                (_, ConflictMode::ExactLine) if self.lists_macs => "exact-line",
                (_, mode) => conflict_mode_name(mode),
            };
            first.conflict_mode = Some(mode.to_owned());
            first.skip_invalid = (self.invalid == Invalid::Skip).then_some(true);
            first.delete_all = self.delete_all.then_some(true);
            first.dry_run = self.dry_run.then_some(true);
            first.list_changes = self.list_changes.then_some(true);
            first.if_unchanged_since = self.unchanged_since.map(hosts::Revision::get);
            first.scope = self.scope.name().to_owned();
        }
        if let Some(last) = messages.last_mut() {
            last.last_chunk = true;
        }
        messages
    }
}

impl TryFrom<&v1::ImportHostsRequest> for ImportOptions {
    type Error = InvalidMessage;

    /// The default conflict mode is `skip`, or `replace` if `force` is set; an explicit mode overrides `force`. With a
    /// hosts file, `replace` and `exact` keep the fields that its lines cannot have.
    fn try_from(
        v1::ImportHostsRequest {
            chunk: _,
            last_chunk: _,
            format,
            conflict_mode,
            force,
            edit_token: _,
            dry_run,
            skip_invalid,
            list_changes,
            delete_all,
            if_unchanged_since,
            records: _,
            scope,
        }: &v1::ImportHostsRequest,
    ) -> Result<Self, InvalidMessage> {
        let mode = match conflict_mode.as_deref() {
            None | Some("") if *force == Some(true) => ConflictMode::Replace,
            None | Some("" | "skip") => ConflictMode::Skip,
            Some("replace") => ConflictMode::Replace,
            Some("strict") => ConflictMode::Strict,
            Some("move") => ConflictMode::Move,
            Some("exact") => ConflictMode::Exact,
            Some("replace-line") => ConflictMode::ReplaceLine,
            Some("exact-line") => ConflictMode::ExactLine,
            Some(_) => {
                return Err(InvalidMessage::Unknown {
                    field: "conflict_mode",
                    known: "skip, replace, strict, move, exact",
                });
            }
        };
        let format = file_format(format.as_deref().unwrap_or_default())?;
        let mode = match (format, mode) {
            (FileFormat::Hosts, ConflictMode::Replace) => ConflictMode::ReplaceLine,
            (FileFormat::Hosts, ConflictMode::Exact) => ConflictMode::ExactLine,
            _ => mode,
        };
        Ok(Self {
            format,
            mode,
            invalid: match skip_invalid {
                Some(true) => Invalid::Skip,
                _ => Invalid::Reject,
            },
            delete_all: *delete_all == Some(true),
            dry_run: *dry_run == Some(true),
            list_changes: *list_changes == Some(true),
            unchanged_since: if_unchanged_since.map(hosts::Revision::new),
            lists_macs: conflict_mode.as_deref() == Some("exact-line"),
            scope: match scope.as_str() {
                "" | "hosts" => ImportScope::Hosts,
                "records" => ImportScope::Records,
                "all" => ImportScope::All,
                _ => {
                    return Err(InvalidMessage::Unknown {
                        field: "scope",
                        known: "hosts, records, all",
                    });
                }
            },
        })
    }
}

/// The name of a conflict mode on the wire.
pub const fn conflict_mode_name(mode: ConflictMode) -> &'static str {
    match mode {
        ConflictMode::Skip => "skip",
        ConflictMode::Replace | ConflictMode::ReplaceLine => "replace",
        ConflictMode::Strict => "strict",
        ConflictMode::Move => "move",
        ConflictMode::Exact | ConflictMode::ExactLine => "exact",
    }
}

impl From<&ImportCounts> for v1::ImportHostsResponse {
    /// Rows that are left out are only counted: their line numbers are known to the caller, which has parsed the file.
    fn from(
        ImportCounts {
            processed,
            created,
            updated,
            skipped,
            left_out: LeftOut { rows: _, total },
            deleted,
            records,
        }: &ImportCounts,
    ) -> Self {
        // Rows of one import are far fewer than `i32::MAX`.
        Self {
            processed: count_to_wire(*processed),
            created: count_to_wire(*created),
            updated: count_to_wire(*updated),
            skipped: count_to_wire(*skipped),
            failed: 0,
            error: None,
            validation_errors: Vec::new(),
            lines: Vec::new(),
            lines_total: count_to_wire(*total),
            dry_run: false,
            deleted: count_to_wire(*deleted),
            warnings: Vec::new(),
            warnings_total: 0,
            changes: Vec::new(),
            records: v1::RecordCounts::of(*records),
        }
    }
}

/// Size in bytes at which a message with changes is complete: as large as the chunks of an export.
const CHANGES_BYTES: usize = 64 * 1024;

/// Packs the changes of a dry run into messages, which are created one by one. Each is complete at 64 KiB, so it exceeds
/// them by one change at most.
pub fn change_messages(
    differences: Vec<Difference>,
) -> impl Iterator<Item = v1::ImportHostsResponse> {
    let mut left = differences.into_iter();
    std::iter::from_fn(move || {
        let (mut changes, mut bytes) = (Vec::new(), 0);
        while bytes < CHANGES_BYTES
            && let Some(difference) = left.next()
        {
            let change = v1::HostDifference::from(&difference);
            bytes += change.encoded_len();
            changes.push(change);
        }
        (bytes > 0).then(|| v1::ImportHostsResponse {
            changes,
            ..Default::default()
        })
    })
}

/// A message about a position in the file.
pub fn import_line(place: Place, reason: &str, message: String) -> v1::ImportLine {
    let Place { line, record } = place;
    v1::ImportLine {
        line,
        record,
        reason: reason.to_owned(),
        message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Address, Comment, Host, HostId, Hostname, Revision, Timestamp};
    use std::sync::Arc;

    #[test]
    fn each_change_is_in_one_message_of_bounded_size() {
        let host = |n: u8| Host {
            id: HostId::from_u128(n.into()),
            fields: HostFields {
                comment: Some(Comment::parse(&"x".repeat(1000)).unwrap()),
                ..HostFields::new(
                    Address::new([10, 0, 0, n].into()),
                    Hostname::parse("nas.lan").unwrap(),
                )
            },
            version: Revision::new(1),
            created: Timestamp::default(),
            updated: Timestamp::default(),
        };
        let differences: Vec<_> = (0..200)
            .map(|n| Difference {
                before: None,
                after: Some(Arc::new(host(n))),
            })
            .collect();
        let messages: Vec<_> = change_messages(differences.clone()).collect();
        assert_eq!(messages.len(), 4);
        let bounded = |message: &v1::ImportHostsResponse| message.encoded_len() < 66 * 1024;
        assert!(messages.iter().all(bounded));
        let listed = messages.into_iter().flat_map(|message| message.changes);
        let listed: Vec<_> = listed
            .map(|one| Difference::try_from(one).unwrap())
            .collect();
        assert_eq!(listed, differences);
        assert_eq!(change_messages(Vec::new()).count(), 0);
    }

    fn first_chunk(
        format: Option<&str>,
        mode: Option<&str>,
        force: Option<bool>,
    ) -> v1::ImportHostsRequest {
        v1::ImportHostsRequest {
            format: format.map(str::to_owned),
            conflict_mode: mode.map(str::to_owned),
            force,
            ..Default::default()
        }
    }

    #[test]
    fn import_options_default_to_hosts_and_skip() {
        let options = ImportOptions::try_from(&first_chunk(None, None, None));
        assert_eq!(options, Ok(ImportOptions::default()));
        assert_eq!(ImportOptions::default().mode, ConflictMode::Skip);
    }

    #[test]
    fn every_mode_parses_its_name() {
        for mode in [
            ConflictMode::Skip,
            ConflictMode::Replace,
            ConflictMode::Strict,
            ConflictMode::Move,
            ConflictMode::Exact,
        ] {
            let chunk = first_chunk(Some("json"), Some(conflict_mode_name(mode)), None);
            assert_eq!(ImportOptions::try_from(&chunk).unwrap().mode, mode);
        }
        for mode in [ConflictMode::ReplaceLine, ConflictMode::ExactLine] {
            let chunk = first_chunk(Some("hosts"), Some(conflict_mode_name(mode)), None);
            assert_eq!(ImportOptions::try_from(&chunk).unwrap().mode, mode);
            let name = format!("{}-line", conflict_mode_name(mode));
            let chunk = first_chunk(Some("json"), Some(&name), None);
            assert_eq!(ImportOptions::try_from(&chunk).unwrap().mode, mode);
        }
    }

    #[test]
    fn every_format_parses_its_name() {
        for format in FileFormat::ALL {
            let chunk = first_chunk(Some(format.as_str()), None, None);
            assert_eq!(ImportOptions::try_from(&chunk).unwrap().format, format);
        }
        assert_eq!(file_format(""), Ok(FileFormat::Hosts));
    }

    #[test]
    fn an_import_is_a_dry_run_only_if_requested() {
        for (requested, dry_run) in [(None, false), (Some(false), false), (Some(true), true)] {
            let chunk = v1::ImportHostsRequest {
                dry_run: requested,
                ..Default::default()
            };
            let options = ImportOptions::try_from(&chunk).unwrap();
            assert_eq!(options.dry_run, dry_run);
        }
    }

    #[test]
    fn force_replaces_unless_a_mode_is_named() {
        let mode = |named, force| {
            ImportOptions::try_from(&first_chunk(Some("csv"), named, force))
                .unwrap()
                .mode
        };
        assert_eq!(mode(None, Some(true)), ConflictMode::Replace);
        assert_eq!(mode(Some(""), Some(true)), ConflictMode::Replace);
        assert_eq!(mode(None, Some(false)), ConflictMode::Skip);
        assert_eq!(mode(Some("strict"), Some(true)), ConflictMode::Strict);
    }

    #[test]
    fn unknown_names_are_rejected_with_their_field() {
        let refused = |chunk| ImportOptions::try_from(&chunk).unwrap_err().to_string();
        assert_eq!(
            refused(first_chunk(Some("yaml"), None, None)),
            "format is none of hosts, json, csv"
        );
        assert_eq!(
            refused(first_chunk(None, Some("merge"), None)),
            "conflict_mode is none of skip, replace, strict, move, exact"
        );
    }

    #[test]
    fn a_file_is_sent_completely_in_chunks() {
        let options = ImportOptions {
            format: FileFormat::Csv,
            mode: ConflictMode::Strict,
            invalid: Invalid::Skip,
            unchanged_since: Some(Revision::new(7)),
            ..ImportOptions::default()
        };
        for size in [0, 1, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES] {
            let bytes: Vec<u8> = (0..=u8::MAX).cycle().take(size).collect();
            let chunks = options.messages(bytes.clone().into(), &[]);
            let joined: Vec<u8> = chunks.iter().flat_map(|part| part.chunk.to_vec()).collect();
            assert_eq!(joined, bytes);
            assert!(chunks.iter().all(|part| part.chunk.len() <= CHUNK_BYTES));
            let last: Vec<bool> = chunks.iter().map(|part| part.last_chunk).collect();
            assert_eq!(last.iter().filter(|last| **last).count(), 1);
            assert_eq!(last.last(), Some(&true));
            assert_eq!(chunks[0].conflict_mode.as_deref(), Some("strict"));
            assert_eq!(chunks[0].format.as_deref(), Some("csv"));
            assert_eq!(chunks[0].skip_invalid, Some(true));
            assert_eq!(chunks[0].delete_all, None);
            assert_eq!(ImportOptions::try_from(&chunks[0]), Ok(options));
        }
    }
}
