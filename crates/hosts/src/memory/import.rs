//! The memory that a node needs to read and decide an import, before the memory of the change is known.
//!
//! Each step takes its share of an [`ImportRoom`] before it allocates: the file, each parsed row, and the decision.

use super::texts::Texts;
use super::{APPLYING_BYTES, EMPTY_BYTES, HOST_BYTES, MIB, OverMemory, RowCounts, SPARE_BYTES};
use crate::change::Command;
use crate::host::HostFields;
use crate::projection::Projection;

/// The memory that is left for one import on a node.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ImportRoom {
    bytes: u64,
    limit: u64,
}

/// A row that changes nothing: parsed, encoded for the leader, and compared with its host. A parsed and decided new
/// row was measured with 820 bytes.
const ROW_BYTES: u64 = 576;
/// Each further name of a row.
const ROW_ALIAS_BYTES: u64 = 160;

impl ImportRoom {
    /// The room of a program without a memory limit.
    pub const UNLIMITED: Self = Self {
        bytes: u64::MAX,
        limit: u64::MAX,
    };

    /// The room on a node with these hosts and this limit. A full node has room for a short list.
    pub fn beside(hosts: &Projection, limit: Option<u64>) -> Self {
        limit.map_or(Self::UNLIMITED, |limit| Self {
            bytes: limit
                .saturating_sub(EMPTY_BYTES + hosts.own_bytes())
                .max(SPARE_BYTES),
            limit,
        })
    }

    /// The size of a file of which there is room for this many copies.
    pub fn file_bytes_max(self, copies: u64) -> usize {
        usize::try_from(self.bytes / copies).unwrap_or(usize::MAX)
    }

    /// The room that is left after `bytes`; `None` if they do not fit.
    pub fn after(self, bytes: u64) -> Option<Self> {
        let bytes = self.bytes.checked_sub(bytes)?;
        Some(Self { bytes, ..self })
    }

    /// As [`Self::after`], for copies of a file. A file that is not UTF-8 has a further, longer copy.
    pub fn after_file(self, file: &[u8], copies: u64) -> Option<Self> {
        let invalid: usize = file.utf8_chunks().map(|part| part.invalid().len()).sum();
        let converted = u64::from(invalid > 0 || file.contains(&0));
        self.after((copies + converted) * file.len() as u64 + 4 * invalid as u64)
    }

    /// As [`Self::after`], for rows with one name each.
    pub fn after_rows(self, rows: usize) -> Option<Self> {
        self.after(rows as u64 * ROW_BYTES)
    }

    /// As [`Self::after`], for one parsed row.
    pub fn after_row(self, row: &HostFields) -> Option<Self> {
        self.after(row_bytes(row))
    }

    /// The message for an import that does not fit into this room on `node`.
    pub fn refusal(self, node: &str) -> String {
        format!(
            "node {node} is too small to read this import: the limit is {} MiB; nothing was changed: use a smaller \
             list, or give that node more memory",
            self.limit / MIB
        )
    }

    /// The error for an import of about this many rows that does not fit into this room.
    pub fn over(self, rows: u64) -> OverMemory {
        let needed = rows * (HOST_BYTES + APPLYING_BYTES);
        OverMemory {
            needed: self
                .limit
                .saturating_add(needed.saturating_sub(self.bytes).max(1)),
            limit: self.limit,
        }
    }
}

/// Checks whether a node with this limit can decide `command` on `hosts`, if that is an import. In an edit session,
/// `staged` is the number of hosts that the session has added: the new hosts stay in memory, and are decided again at
/// the commit.
///
/// # Errors
/// [`OverMemory`] if the node cannot.
pub fn check_import(
    hosts: &Projection,
    command: &Command,
    staged: Option<usize>,
    limit: u64,
) -> Result<(), OverMemory> {
    let (rows, mode, records) = match command {
        Command::IfUnchanged { import, .. } | Command::Moving(import) => {
            return check_import(hosts, import, staged, limit);
        }
        Command::ImportHosts {
            rows,
            mode,
            records,
            ..
        } => (rows, mode, records.as_ref()),
        _ => return Ok(()),
    };
    let (mut bytes, mut count) = (staged.unwrap_or(0) as u64 * APPLYING_BYTES, 0);
    let kept = staged.map_or(0, |_| APPLYING_BYTES);
    let of_records = records.iter().flat_map(|records| &records.rows);
    for row in rows.iter().map(|row| &row.host).chain(of_records) {
        count += 1;
        bytes += match is_known(hosts, row) {
            true => row_bytes(row),
            // Its event and its place in the plan take as much again.
            false => 2 * row_bytes(row) + kept,
        };
    }
    let room = ImportRoom::beside(hosts, Some(limit));
    room.after(bytes).ok_or_else(|| room.over(count))?;
    if !mode.is_exact() || records.is_some_and(|records| records.only) {
        return Ok(());
    }
    let deleted = RowCounts::of_hosts(hosts.len().saturating_sub(rows.len()) as u64);
    let deletion = hosts.memory_with(RowCounts::default(), deleted, 0);
    deletion.check_member(limit)
}

/// Whether a host or record has the names and texts of `row`, so that an import probably does not change it.
fn is_known(hosts: &Projection, row: &HostFields) -> bool {
    let owner = hosts.owner_of(&row.data, &row.hostname);
    owner.and_then(|id| hosts.host(id)).is_some_and(|host| {
        host.aliases == row.aliases
            && (row.comment.is_none() || host.comment == row.comment)
            && (row.tags.as_slice().is_empty() || host.tags == row.tags)
    })
}

fn row_bytes(row: &HostFields) -> u64 {
    ROW_BYTES + row.aliases.len() as u64 * ROW_ALIAS_BYTES + Texts::of(row).long_host_bytes()
}
