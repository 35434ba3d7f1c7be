//! Finds addresses whose reverse name is another one than an imported file suggests.
//!
//! Resolvers answer a reverse lookup with the first line of an address. An import keeps the order of existing hosts,
//! and creates new ones in the order of the file. So a line that was moved in the file has no effect, and a file that
//! is sorted by name changes the order of the cluster that it is from. Both are worth a warning.

use std::fmt;
use std::sync::Arc;

use crate::change::ImportRow;
use crate::host::{Host, HostId};
use crate::limits::LISTED_MAX;
use crate::projection::Projection;
use crate::value::{Address, Hostname, Timestamp};

/// An address whose reverse name may not be the intended one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReverseName {
    /// The address.
    pub address: Address,
    /// The name on its first line in the hosts file.
    pub name: Hostname,
    /// The name that may be intended.
    pub other: Hostname,
    /// Whether the import has created the host on the first line, from the output of `host list`.
    pub is_new: bool,
}

/// All of them after an import.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ReverseNames {
    /// The first 100 in the order of the file, each with the number of the address's first row, counted from 0.
    pub shown: Vec<(usize, ReverseName)>,
    /// The number of all.
    pub total: usize,
}

/// An enabled row with its number, counted from 0.
type NumberedRow<'a> = (usize, &'a ImportRow);

impl ReverseName {
    /// The reason code, stable across versions.
    pub const REASON: &'static str = "REVERSE_NAME";

    /// Compares the first line of an address with the rows that an existing host should have: the first one is on the
    /// first line of the file.
    fn kept(before: &Projection, after: &Projection, rows: &[NumberedRow<'_>]) -> Option<Self> {
        let (_, first_row) = rows.first()?;
        let address = first_row.host.address()?;
        let owner = |row: &ImportRow| after.owner(address, &row.host.hostname);
        let first = first_line(after, address)?;
        let intended = after.host(owner(first_row)?)?;
        let is_in_file = || rows.iter().any(|(_, row)| owner(row) == Some(first.id));
        let is_kept = before.host(first.id).is_some() && intended.enabled;
        (is_kept && intended.id != first.id && is_in_file()).then(|| Self {
            address,
            name: first.hostname.clone(),
            other: intended.hostname.clone(),
            is_new: false,
        })
    }

    /// Compares the first line of an address with the oldest of its rows, which are sorted by name. In the cluster that
    /// they are from, that was probably the first one.
    fn sorted(before: &Projection, after: &Projection, rows: &[NumberedRow<'_>]) -> Option<Self> {
        let with_id = rows.iter().filter_map(|(_, row)| Some((row.id?, *row)));
        let (_, oldest) = with_id.min_by_key(|(id, _)| *id)?;
        let address = oldest.host.address()?;
        let first = first_line(after, address)?;
        let is_new = before.host(first.id).is_none();
        (is_new && first.hostname != oldest.host.hostname).then(|| Self {
            address,
            name: first.hostname.clone(),
            other: oldest.host.hostname.clone(),
            is_new,
        })
    }
}

impl ReverseNames {
    /// Finds them after an import of `rows`, which has turned `before` into `after`. `is_list` says that the rows are
    /// the output of `host list`.
    pub fn of_rows(
        before: &Projection,
        after: &Projection,
        rows: &[ImportRow],
        is_list: bool,
    ) -> Self {
        let numbered = rows.iter().enumerate();
        let mut rows: Vec<NumberedRow<'_>> = numbered
            .filter(|(_, row)| row.host.enabled && row.host.address().is_some_and(has_reverse_name))
            .collect();
        // The rows of an address stay in the order of the file.
        rows.sort_by_key(|(_, row)| row.host.address());
        let of_addresses = rows.chunk_by(|(_, a), (_, b)| a.host.data == b.host.data);
        let found = of_addresses
            .filter(|rows| rows.len() > 1)
            .filter_map(|rows| {
                let found = match is_list {
                    true => ReverseName::sorted(before, after, rows),
                    false => ReverseName::kept(before, after, rows),
                };
                Some((rows.first()?.0, found?))
            });
        let mut shown: Vec<_> = found.collect();
        let total = shown.len();
        shown.sort_unstable_by_key(|(row, _)| *row);
        shown.truncate(LISTED_MAX);
        Self { shown, total }
    }
}

/// Whether the name of an address may be looked up. Block lists have thousands of names at the others.
const fn has_reverse_name(address: Address) -> bool {
    let ip = address.ip();
    !ip.is_loopback() && !ip.is_unspecified()
}

/// The host on the first line of an address in the hosts file.
pub(crate) fn first_line(hosts: &Projection, address: Address) -> Option<&Arc<Host>> {
    lines_of(hosts, address).min_by_key(|host| place(hosts, host))
}

/// The enabled hosts of an address.
pub(crate) fn lines_of(hosts: &Projection, address: Address) -> impl Iterator<Item = &Arc<Host>> {
    let of_address = hosts.hosts_between(address, address, None);
    of_address.filter(|host| host.enabled)
}

/// Sorts the lines of an address by age. Hosts that are older than the order of lines come first, sorted by name.
pub(crate) fn place<'a>(
    hosts: &Projection,
    host: &'a Host,
) -> (Option<(Timestamp, HostId)>, &'a Hostname) {
    let level = hosts.position().level;
    let is_ordered = level.is_some_and(|level| host.created >= level.since);
    (
        is_ordered.then_some((host.created, host.id)),
        &host.hostname,
    )
}

impl fmt::Display for ReverseName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            address,
            name,
            other,
            is_new,
        } = self;
        match is_new {
            true => write!(
                out,
                "{name} becomes the reverse name of {address}, although {other} is older: `host list` sorts by name. \
                 To keep the order, import a file of `host export`"
            ),
            false => write!(
                out,
                "{address} keeps the reverse name {name}, although {other} is first in the file: an import does not \
                 move hosts. To change it, delete the host {address} {name} and import the file again"
            ),
        }
    }
}
