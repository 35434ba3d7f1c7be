//! Finds effects of a new record that follow from the rules of DNS, and that few users expect.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use super::{Record, RecordType};
use crate::host::{Host, HostFields};
use crate::projection::{Lookup, Projection};
use crate::snapshot::OldHosts;
use crate::value::Hostname;

/// An unexpected effect of a record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RecordWarning {
    /// The target of a CNAME is no host or record. dnsmasq and unbound do not follow such a CNAME.
    UnknownTarget {
        /// The target.
        target: Hostname,
    },
    /// A name exists because of the record, so a wildcard no longer covers it (RFC 4592).
    HidesWildcard {
        /// The name.
        name: String,
        /// The wildcard, with `*.`.
        wildcard: String,
    },
    /// The record is at the top of a public domain. dnsmasq forwards all names below it to the node, too.
    HidesDomain {
        /// The domain.
        domain: Hostname,
    },
    /// The record is at a public name that has no address here. dnsmasq forwards all types of the name to the node.
    HidesName {
        /// The name.
        name: Hostname,
    },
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

/// Labels below which many countries register domains, as in `example.co.uk`.
const REGISTRIES: [&str; 6] = ["co", "com", "org", "net", "ac", "or"];

impl RecordWarning {
    /// The warnings for an added or updated row. `hosts` may lack that change.
    pub fn of(hosts: &Projection, row: &Host) -> Vec<Self> {
        Self::compared_with(hosts, hosts, row)
    }

    /// The warnings for those of `rows` that an import has created, each once and with its first record. Those about
    /// whole domains come first.
    pub fn of_import(
        before: &Projection,
        after: &Projection,
        rows: &[HostFields],
    ) -> Vec<(Arc<Host>, Self)> {
        let created: Vec<&Arc<Host>> = rows
            .iter()
            .filter(|row| before.owner_of(&row.data, &row.hostname).is_none())
            .filter_map(|row| after.host(after.owner_of(&row.data, &row.hostname)?))
            .collect();
        // Two records that make the same name exist must not hide each other's effect.
        let mut absent = OldHosts::new();
        for row in created.iter().filter(|row| !row.data.is_wildcard()) {
            absent.insert(row.id, None);
        }
        let without = after.overlaid(&absent);
        let (mut seen, mut warnings) = (BTreeSet::new(), Vec::new());
        for row in created {
            for warning in Self::compared_with(after, &without, row) {
                if seen.insert(warning.clone()) {
                    warnings.push((Arc::clone(row), warning));
                }
            }
        }
        crate::sort::by_key(&mut warnings, |(_, warning)| {
            !matches!(warning, Self::HidesDomain { .. })
        });
        warnings
    }

    /// `earlier` is `hosts` without the other rows of the change.
    fn compared_with(hosts: &Projection, earlier: &Projection, row: &Host) -> Vec<Self> {
        let mut warnings = Vec::new();
        if !row.enabled || (!row.is_record() && hosts.records_len() == 0) {
            return warnings;
        }
        let before = earlier.overlaid(&OldHosts::unit(row.id, None));
        let cname = row.record().filter(|it| it.kind() == RecordType::CNAME);
        if let Some(target) = cname.and_then(Record::target)
            && matches!(
                hosts.lookup(target.as_str()),
                Lookup::Empty | Lookup::Absent
            )
        {
            warnings.push(Self::UnknownTarget { target });
        }
        // The highest of the names that exist now is the one that users look up.
        let own = row.hostname.as_str();
        let names = std::iter::successors(Some(own), |name| Some(name.split_once('.')?.1));
        let hidden = names.filter_map(|name| {
            let Lookup::Wildcard(covering) = before.lookup(name) else {
                return None;
            };

            let replaced =
                (name == own && !row.data.is_wildcard() && row.data.kind().gives_address())
                    || matches!(hosts.lookup(name), Lookup::Rows(rows) if has_address(&rows));
            let covering = covering
                .into_iter()
                .find(|it| it.data.kind().gives_address())?;
            (!replaced).then(|| (name.to_owned(), covering.name().to_string()))
        });
        if let Some((name, wildcard)) = hidden.last() {
            warnings.push(Self::HidesWildcard { name, wildcard });
        }
        if row.is_record() && row.data.kind().is_in_servers_file() {
            let name = row.hostname.clone();
            let loses_address = is_public_host(own)
                && !row.data.kind().gives_address()
                && !has_address(&hosts.stored_at(&row.name()))
                && !matches!(before.lookup(own), Lookup::Wildcard(_));
            let hides_domain = match row.data.is_wildcard() {
                true => loses_address,
                false => is_public_top(own),
            };
            if hides_domain {
                warnings.push(Self::HidesDomain { domain: name });
            } else if loses_address {
                warnings.push(Self::HidesName { name });
            }
        }
        warnings
    }

    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::UnknownTarget { .. } => "UNKNOWN_TARGET",
            Self::HidesWildcard { .. } => "HIDES_WILDCARD",
            Self::HidesDomain { .. } => "HIDES_DOMAIN",
            Self::HidesName { .. } => "HIDES_NAME",
        }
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

/// Whether a name looks like a registered domain, such as `example.com`.
fn is_public_top(name: &str) -> bool {
    match name.split('.').collect::<Vec<_>>().as_slice() {
        [_, last] => !PRIVATE.contains(last),
        [_, registry, country] => REGISTRIES.contains(registry) && country.len() == 2,
        _ => false,
    }
}

impl fmt::Display for RecordWarning {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownTarget { target } => write!(
                out,
                "{target} is no host or record here: dnsmasq and unbound return this CNAME without an address. Add \
                 {target} as a host"
            ),
            Self::HidesWildcard { name, wildcard } => write!(
                out,
                "{name} exists now, so {wildcard} no longer covers it or the names below it. Add {name} as a host to \
                 keep its address"
            ),
            Self::HidesDomain { domain } => write!(
                out,
                "dnsmasq now asks the node for all names below {domain}, so its public names do not resolve. Add \
                 those names as hosts, or delete the record and keep it in the public zone"
            ),
            Self::HidesName { name } => write!(
                out,
                "dnsmasq now asks the node for {name} and the names below it, so their public addresses do not \
                 resolve. Add {name} as a host, or delete the record and keep it in the public zone"
            ),
        }
    }
}
