//! The warning about an edit inside the node's block, which the node has overwritten.

use std::collections::BTreeSet;
use std::path::Path;

use hosts::{HostId, Hostname, Projection, Revision};
use tokio::time::Instant;

use crate::limits::UNDONE_EDIT_SHOWN;

/// The last such edit. It ends when the cluster gets a change of its name, or after [`UNDONE_EDIT_SHOWN`].
#[derive(Debug)]
pub(super) struct UndoneEdit {
    /// `None` if the edit was made before this process knew the block, or is in no line of a host.
    name: Option<Hostname>,
    /// The hosts that had this name.
    versions: Vec<(HostId, Revision)>,
    ends: Instant,
}

impl UndoneEdit {
    pub(super) fn new(name: Option<Hostname>, hosts: &Projection) -> Self {
        Self {
            versions: versions(name.as_ref(), hosts),
            name,
            ends: Instant::now() + UNDONE_EDIT_SHOWN,
        }
    }

    pub(super) fn is_old(&self) -> bool {
        Instant::now() >= self.ends
    }

    pub(super) fn is_replaced(&self, hosts: &Projection) -> bool {
        versions(self.name.as_ref(), hosts) != self.versions
    }

    pub(super) fn warning(&self, path: &Path) -> String {
        let of_name = self.name.as_ref().map(|name| format!(" of {name}"));
        format!(
            "an edit{} in the node's block of {} was undone: make that change with `router-hosts host add`, `host update` \
             or `host delete`",
            of_name.unwrap_or_default(),
            path.display()
        )
    }
}

fn versions(name: Option<&Hostname>, hosts: &Projection) -> Vec<(HostId, Revision)> {
    let rows = name.into_iter().flat_map(|name| hosts.named(name));
    rows.map(|row| (row.id, row.version)).collect()
}

/// The name in the first line that only the `edited` block has, or else only the `written` one.
pub(crate) fn edited_name(written: &[u8], edited: &[u8]) -> Option<Hostname> {
    let first_name = |text: &[u8], other: &[u8]| {
        let known = BTreeSet::from_iter(other.split(|byte| *byte == b'\n'));
        let mut lines = text.split(|byte| *byte == b'\n');
        let line = lines.find(|line| !line.starts_with(b"#") && !known.contains(line))?;
        Hostname::parse(str::from_utf8(line).ok()?.split_whitespace().nth(1)?).ok()
    };
    first_name(edited, written).or_else(|| first_name(written, edited))
}
