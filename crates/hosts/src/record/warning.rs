//! Finds effects of a change that follow from the rules of DNS, and that few users expect.
//!
//! The cost grows with the changed rows and the records that point to them, and not with the other rows.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use super::{Record, RecordName, RecordType};
use crate::host::{Host, HostId};
use crate::limits::CNAMES_MAX;
use crate::projection::{Lookup, Projection};
use crate::snapshot::OldHosts;
use crate::value::Hostname;

/// An unexpected effect of a change on the answers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RecordWarning {
    /// The target of a CNAME is no host, record or lease. dnsmasq and unbound do not follow such a CNAME.
    UnknownTarget {
        /// The target.
        target: Hostname,
    },
    /// The CNAME records that begin at a name have no end.
    CnameLoop {
        /// The name.
        name: RecordName,
    },
    /// The target of a CNAME, MX or SRV record had an address before the change, and has none now.
    LostTarget {
        /// The name of the record.
        name: RecordName,
        /// The type of the record.
        kind: RecordType,
        /// The target.
        target: Hostname,
    },
    /// A name exists because of the row, so a wildcard no longer covers it (RFC 4592).
    HidesWildcard {
        /// The name.
        name: String,
        /// The wildcard.
        wildcard: RecordName,
    },
    /// The record is at a public name that has no address here. dnsmasq forwards all types of the name to the node.
    HidesName {
        /// The name.
        name: RecordName,
    },
}

/// The states around a change.
#[derive(Copy, Clone)]
pub struct Effects<'a> {
    /// The state before the change; `None` if the change has only added rows.
    pub before: Option<&'a Projection>,
    /// A state that has the change.
    pub after: &'a Projection,
    /// Whether a lease or a container has this name.
    pub is_leased: &'a dyn Fn(&str) -> bool,
}

/// Where the CNAME records from a name lead.
#[derive(Copy, Clone, PartialEq, Eq)]
enum End {
    Address,
    NoAddress,
    Loop,
}

/// Last labels that no public name has.
const PRIVATE: [&str; 12] = [
    "lan",
    "home",
    "internal",
    "local",
    "localdomain",
    "localhost",
    "corp",
    "private",
    "intranet",
    "test",
    "invalid",
    "arpa",
];

impl Effects<'_> {
    /// The warnings about these added, updated or deleted rows: each warning once, with the first row that causes it.
    pub fn warnings(self, rows: &[HostId]) -> Vec<(Arc<Host>, RecordWarning)> {
        let (mut seen, mut warnings) = (BTreeSet::new(), Vec::new());
        if self.after.records_len() == 0 {
            return warnings;
        }
        let without = || {
            let absent: OldHosts = rows.iter().map(|id| (*id, None)).collect();
            self.after.overlaid(&absent)
        };
        let before = self.before.map_or_else(without, Projection::clone);
        let (mut judged, mut visited) = (BTreeSet::new(), BTreeSet::new());
        for id in rows {
            let [old, new] = [&before, self.after].map(|it| it.host(*id).filter(|it| it.enabled));
            let Some(row) = new.or(old).filter(|_| old != new) else {
                continue;
            };
            let mut found = new.map_or_else(Vec::new, |new| self.of_row(&before, new, &mut judged));
            let kept: Vec<_> = new.map_or_else(Vec::new, |new| names(new));
            let mut lost = old.map_or_else(Vec::new, |old| names(old));
            lost.retain(|name| !kept.contains(name));
            found.extend(self.lost_targets(&before, lost, &mut visited));
            found.retain(|warning| seen.insert(warning.clone()));
            warnings.extend(found.into_iter().map(|it| (Arc::clone(row), it)));
        }
        warnings
    }

    /// The warnings about the present content of an enabled row. `judged` are the names below wildcards that earlier
    /// rows have led to.
    fn of_row(
        self,
        before: &Projection,
        row: &Host,
        judged: &mut BTreeSet<String>,
    ) -> Vec<RecordWarning> {
        let mut warnings = Vec::new();
        if let Some(target) = cname_target(row) {
            let exists = !self.rows(self.after, &target).is_empty();
            if !exists && !(self.is_leased)(target.as_str()) {
                warnings.push(RecordWarning::UnknownTarget { target });
            } else if self.end(self.after, target, CNAMES_MAX - 1) == End::Loop {
                warnings.push(RecordWarning::CnameLoop { name: row.name() });
            }
        }
        for own in row.names() {
            match wildcard_above(self.after, own.as_str()) {
                // Clients request no address for a name such as `_acme-challenge.apps.lan`.
                Some((name, _)) if name.starts_with('_') || !judged.insert(name.to_owned()) => {}
                Some((name, wildcard)) => {
                    let rows = self.rows(self.after, &Hostname::bound(name));
                    if !has_address(&rows) && before.hiding_row(name).is_none() {
                        let name = name.to_owned();
                        warnings.push(RecordWarning::HidesWildcard { name, wildcard });
                    }
                }
                None if !row.data.kind().gives_address()
                    && is_public_host(own.as_str())
                    && !has_address(&self.after.stored_at(&row.name())) =>
                {
                    warnings.push(RecordWarning::HidesName { name: row.name() });
                }
                None => {}
            }
        }
        warnings
    }

    /// The records that no longer lead to an address through one of the `lost` names, also by way of CNAME records.
    fn lost_targets(
        self,
        before: &Projection,
        mut lost: Vec<RecordName>,
        visited: &mut BTreeSet<RecordName>,
    ) -> Vec<RecordWarning> {
        let mut warnings = Vec::new();
        while let Some(name) = lost.pop() {
            if !visited.insert(name.clone()) {
                continue;
            }
            for row in self.after.pointing_to(&name) {
                let (name, kind) = (row.name(), row.data.kind());
                let Some(target) = row.record().and_then(Record::target) else {
                    continue;
                };
                let resolves = |hosts| self.end(hosts, target.clone(), CNAMES_MAX) == End::Address;
                if resolves(before) && !resolves(self.after) {
                    lost.extend(Some(name.clone()).filter(|_| kind == RecordType::CNAME));
                    warnings.push(RecordWarning::LostTarget { name, kind, target });
                }
            }
        }
        warnings
    }

    /// Follows at most `cnames_max` CNAME records from `name`.
    fn end(self, hosts: &Projection, mut name: Hostname, cnames_max: usize) -> End {
        for _ in 0..=cnames_max {
            let rows = self.rows(hosts, &name);
            match rows.first().and_then(|row| cname_target(row)) {
                Some(target) => name = target,
                None if has_address(&rows) || (self.is_leased)(name.as_str()) => {
                    return End::Address;
                }
                None => return End::NoAddress,
            }
        }
        End::Loop
    }

    /// The rows that answer for a name. No wildcard covers the name of a lease.
    fn rows<'p>(self, hosts: &'p Projection, name: &Hostname) -> Vec<&'p Arc<Host>> {
        match hosts.lookup(name.as_str()) {
            Lookup::Rows(rows) => rows,
            Lookup::Wildcard(rows) if !(self.is_leased)(name.as_str()) => rows,
            _ => Vec::new(),
        }
    }
}

impl RecordWarning {
    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::UnknownTarget { .. } => "UNKNOWN_TARGET",
            Self::CnameLoop { .. } => "CNAME_LOOP",
            Self::LostTarget { .. } => "LOST_TARGET",
            Self::HidesWildcard { .. } => "HIDES_WILDCARD",
            Self::HidesName { name } if name.wildcard => "HIDES_DOMAIN",
            Self::HidesName { .. } => "HIDES_NAME",
        }
    }
}

/// The names at which a row gives an address.
fn names(row: &Host) -> Vec<RecordName> {
    let names = row.names().filter(|_| row.data.kind().gives_address());
    let name = |hostname: &Hostname| RecordName {
        hostname: hostname.clone(),
        wildcard: row.data.is_wildcard(),
    };
    names.map(name).collect()
}

fn cname_target(row: &Host) -> Option<Hostname> {
    let cname = row.record().filter(|it| it.kind() == RecordType::CNAME);
    cname?.target()
}

/// The nearest wildcard above `name` if it gives an address, and the ancestor of `name` directly below its domain. That
/// ancestor is the name that users look up.
fn wildcard_above<'a>(hosts: &Projection, mut name: &'a str) -> Option<(&'a str, RecordName)> {
    loop {
        let (_, parent) = name.split_once('.')?;
        let rows = hosts.wildcard_of(parent);
        if let Some(row) = rows.first() {
            return has_address(&rows).then(|| (name, row.name()));
        }
        name = parent;
    }
}

fn has_address(rows: &[&Arc<Host>]) -> bool {
    rows.iter()
        .any(|row| row.enabled && row.data.kind().gives_address())
}

/// Whether a name may have a public address. Names of services, such as `_dmarc.example.com`, have none.
fn is_public_host(name: &str) -> bool {
    let is_public = name
        .rsplit_once('.')
        .is_some_and(|(_, last)| !PRIVATE.contains(&last));
    is_public && !name.split('.').any(|label| label.starts_with('_'))
}

impl fmt::Display for RecordWarning {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownTarget { target } => write!(
                out,
                "{target} is no host or record here: dnsmasq and unbound return this CNAME without an address. Add \
                 {target} as a host"
            ),
            Self::CnameLoop { name } => write!(
                out,
                "{name} has no address: its CNAME records form a loop, or a chain of more than {CNAMES_MAX}. Let one \
                 of these records point to a host"
            ),
            Self::LostTarget { name, kind, target } => write!(
                out,
                "the {kind} record of {name} points to {target}, which has no address now. Add {target} as a host \
                 or an alias, or replace the record"
            ),
            Self::HidesWildcard { name, wildcard } => write!(
                out,
                "{name} exists now, so {wildcard} no longer covers it or the names below it. Add {name} as a host to \
                 keep its address"
            ),
            Self::HidesName { name } => write!(
                out,
                "dnsmasq now asks the node for {name}, so the public addresses of {name} do not resolve. Add an \
                 address for {name}, or delete the record and keep it in the public zone"
            ),
        }
    }
}
