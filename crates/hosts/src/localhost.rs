//! The names that mean each machine itself, and that the cluster must not lead elsewhere (RFC 6761, section 6.3).
//!
//! The leader refuses them for every writer. Earlier versions have stored such rows, so `apply` accepts them, and so do a
//! rollback and an undo. No resolver gets them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::change::plan::Touched;
use crate::host::{Host, HostFields, HostId};
use crate::projection::Projection;
use crate::record::{RecordName, RecordRejection};
use crate::value::Hostname;

/// Whether `name` is `localhost`, a name below it, or another name that operating systems give to their loopback address.
pub fn is_localhost(name: &str) -> bool {
    let name = name.strip_suffix('.').unwrap_or(name);
    is_below_localhost(name) || is_loopback_name(name)
}

/// Whether `name`, without a trailing dot, is one that operating systems give to their loopback address.
pub fn is_loopback_name(name: &str) -> bool {
    NAMES.iter().any(|own| name.eq_ignore_ascii_case(own))
}

fn is_below_localhost(name: &str) -> bool {
    const END: &[u8; 10] = b".localhost";
    let end = name.as_bytes().last_chunk::<{ END.len() }>();
    end.is_some_and(|end| end.eq_ignore_ascii_case(END))
}

impl HostFields {
    /// Whether this row must not have `name`. A host such as `app.localhost` may have a loopback address, which is what
    /// that name means.
    pub fn takes_localhost(&self, name: &Hostname) -> bool {
        let is_loopback = || {
            self.address()
                .is_some_and(|address| address.ip().is_loopback())
        };
        is_localhost(name.as_str()) && !(is_below_localhost(name.as_str()) && is_loopback())
    }
}

/// Checks that a change gives no such name new data. A stored row can be edited otherwise, disabled and deleted.
pub(crate) fn check(touched: &BTreeMap<HostId, Touched>) -> Result<(), RecordRejection> {
    for Touched { before, after } in touched.values() {
        let Some(row) = after else {
            continue;
        };
        let is_stored = |name: &Hostname| {
            let before = before.as_ref();
            before.is_some_and(|old| old.data == row.data && old.names().any(|held| held == name))
        };
        if let Some(name) = row
            .names()
            .find(|name| row.takes_localhost(name) && !is_stored(name))
        {
            let name = RecordName {
                hostname: name.clone(),
                wildcard: row.data.is_wildcard(),
            };
            return Err(RecordRejection::Localhost { name });
        }
    }
    Ok(())
}

impl Projection {
    /// Whether an enabled row has a name that is not published.
    pub fn has_localhost(&self) -> bool {
        self.rows_of_localhost().next().is_some()
    }

    /// This view without those names. A host keeps its other ones.
    pub(crate) fn without_localhost(mut self) -> Self {
        let rows = self
            .rows_of_localhost()
            .map(|row| (row.id, Arc::clone(row)));
        for row in crate::sort::map(rows).into_values() {
            self.keep_sets(&row, |set| !row.takes_localhost(&set.name.hostname));
        }
        self
    }

    fn rows_of_localhost(&self) -> impl Iterator<Item = &Arc<Host>> {
        let rows = NAMES.into_iter().flat_map(|name| self.zone_rows(name));
        rows.filter(|(name, row)| row.takes_localhost(name))
            .map(|(_, row)| row)
    }
}

/// The names in the hosts files of Debian, Fedora, SUSE and Alpine.
const NAMES: [&str; 10] = [
    "localhost",
    "localhost4",
    "localhost6",
    "localhost.localdomain",
    "localhost4.localdomain4",
    "localhost6.localdomain6",
    "ip6-localhost",
    "ip6-loopback",
    "ipv6-localhost",
    "ipv6-loopback",
];
