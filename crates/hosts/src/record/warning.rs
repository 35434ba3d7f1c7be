//! Finds effects of a new record that follow from the rules of DNS, and that few users expect.

use std::fmt;

use super::{Record, RecordType};
use crate::host::Host;
use crate::name::Hostname;
use crate::projection::{Lookup, Projection};
use crate::snapshot::OldHosts;

/// An unexpected effect of a record.
#[derive(Clone, PartialEq, Eq, Debug)]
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
    #[must_use]
    pub fn of(hosts: &Projection, row: &Host) -> Vec<Self> {
        let mut warnings = Vec::new();
        if !row.enabled || (!row.is_record() && hosts.records_len() == 0) {
            return warnings;
        }
        let before = hosts.overlaid(&OldHosts::unit(row.id, None));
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
                name == own && !row.data.is_wildcard() && row.data.kind().gives_address();
            let covering = covering
                .into_iter()
                .find(|it| it.data.kind().gives_address())?;
            (!replaced).then(|| (name.to_owned(), covering.name().to_string()))
        });
        if let Some((name, wildcard)) = hidden.last() {
            warnings.push(Self::HidesWildcard { name, wildcard });
        }
        if row.is_record() && !row.data.is_wildcard() && is_public_top(own) {
            let domain = row.hostname.clone();
            warnings.push(Self::HidesDomain { domain });
        }
        warnings
    }

    /// The reason code, stable across versions.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::UnknownTarget { .. } => "UNKNOWN_TARGET",
            Self::HidesWildcard { .. } => "HIDES_WILDCARD",
            Self::HidesDomain { .. } => "HIDES_DOMAIN",
        }
    }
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
                "dnsmasq now asks the node for all names below {domain}, so its public names do not resolve. Use a \
                 name below {domain}, or add those names here"
            ),
        }
    }
}
