//! The names that a resolver must answer, with their data: for comparing two states, and for asking the resolver.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::ordmap::DiffItem;

use super::Projection;
use super::name_index::{FromEnd, NameIndex};
use crate::host::Host;
use crate::record::{Data, RecordType};
use crate::value::Hostname;

/// The hostnames and aliases of the enabled hosts of a projection, and the names of some of its records. A wildcard is
/// represented by one name that it covers. A clone costs a few pointers.
#[derive(Clone, Debug, Default)]
pub struct Names {
    hosts: NameIndex,
    records: NameIndex,
    /// The domains whose records count. The root is the empty text.
    domains: Arc<[String]>,
}

/// The label that takes the place of `*`.
const COVERED: &str = "router-hosts-check.";

/// The types of the records that count.
const KINDS: [RecordType; 6] = [
    RecordType::A,
    RecordType::AAAA,
    RecordType::CNAME,
    RecordType::TXT,
    RecordType::SRV,
    RecordType::MX,
];

impl Names {
    /// The names of the hosts of this projection.
    pub fn of(projection: &Projection) -> Self {
        Self {
            hosts: projection.by_name.clone(),
            records: projection.records.clone(),
            domains: Arc::default(),
        }
    }

    /// The same with the records at and below these domains. The root is the empty text.
    #[must_use]
    pub fn with_records_in(self, domains: Arc<[String]>) -> Self {
        Self { domains, ..self }
    }

    /// Whether one is a clone of the other. Equal names of two projections need not be.
    pub fn is_clone_of(&self, other: &Self) -> bool {
        self.hosts.0.ptr_eq(&other.hosts.0) && self.records.0.ptr_eq(&other.records.0)
    }

    /// The data of a name, as a resolver answers it: a CNAME of a host also has the addresses of that host.
    pub fn data(&self, name: &Hostname) -> BTreeSet<Data> {
        let mut data: BTreeSet<_> = self.addresses(name).collect();
        let domain = name.as_str().strip_prefix(COVERED).map(Hostname::bound);
        let rows = self.records.at(domain.as_ref().unwrap_or(name));
        for row in rows.filter(|row| self.counts(row) && row.data.is_wildcard() == domain.is_some())
        {
            let kind = row.data.kind();
            data.extend(Data::from_wire(kind, false, &row.data.rdata()).ok());
            let cname = row.record().filter(|_| kind == RecordType::CNAME);
            // A secondary does not follow a CNAME into another zone.
            if let Some(target) = cname.and_then(|record| record.target())
                && self.domain_of(&target) == self.domain_of(name)
            {
                data.extend(self.addresses(&target));
            }
        }
        data
    }

    /// The names that have gained or lost data since `before`, those of records first, once for each such data in a row.
    /// The cost is that of the changes, unless one of the projections was restored from rows.
    pub fn changed_since<'a>(&'a self, before: &'a Self) -> impl Iterator<Item = Hostname> {
        let records = before.records.0.diff(&self.records.0);
        let all = records.chain(before.hosts.0.diff(&self.hosts.0));
        all.filter_map(|item| {
            let ((FromEnd(name), _), row) = match item {
                DiffItem::Add(key, row) | DiffItem::Remove(key, row) => (key, row),
                DiffItem::Update { old, new } if old.1.enabled == new.1.enabled => return None,
                DiffItem::Update { old, new } => {
                    if new.1.enabled {
                        new
                    } else {
                        old
                    }
                }
            };
            self.counts(row).then(|| asked(name, row)).flatten()
        })
    }

    /// The name of the row that was changed last. Reads all names.
    pub fn newest(&self) -> Option<Hostname> {
        let all = self.hosts.0.values().chain(self.records.0.values());
        let newest = all
            .filter(|row| self.counts(row))
            .max_by_key(|row| row.version)?;
        asked(&newest.hostname, newest)
    }

    fn addresses(&self, name: &Hostname) -> impl Iterator<Item = Data> {
        let enabled = self.hosts.at(name).filter(|host| host.enabled);
        enabled.map(|host| host.data.clone())
    }

    fn counts(&self, row: &Host) -> bool {
        let is_served =
            || KINDS.contains(&row.data.kind()) && self.domain_of(&row.hostname).is_some();
        row.enabled && (!row.is_record() || is_served())
    }

    /// The innermost of the domains that contains `name`.
    fn domain_of(&self, name: &Hostname) -> Option<&String> {
        let around = self.domains.iter().filter(|domain| {
            let rest = name.as_str().strip_suffix(domain.as_str());
            domain.is_empty() || rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        });
        around.max_by_key(|domain| domain.len())
    }
}

/// The name to ask for one name of a row; `None` if that of a wildcard would be too long.
fn asked(name: &Hostname, row: &Host) -> Option<Hostname> {
    match row.data.is_wildcard() {
        true => Hostname::stored(&format!("{COVERED}{}", name.as_str())).ok(),
        false => Some(name.clone()),
    }
}
