//! The CNAME, MX and SRV records by their target, so that a change of one name finds them without reading all records.

use std::sync::Arc;

use super::Projection;
use super::name_index::NameIndex;
use crate::host::Host;
use crate::record::{RecordName, RecordType};
use crate::value::Hostname;

/// Each record is filed under the name `ID.@.TARGET`: the id makes the key unique, and no real name has the label `@`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Targets(NameIndex);

impl Targets {
    pub(super) fn insert(&mut self, row: &Arc<Host>) {
        if let Some(key) = key(row) {
            self.0.insert(&key, row);
        }
    }

    pub(super) fn remove(&mut self, row: &Host) {
        if let Some(key) = key(row) {
            self.0.remove(&key, &row.data);
        }
    }
}

impl Projection {
    /// The enabled records whose target is `name`. For a wildcard, those whose target is at or below its domain.
    pub(crate) fn pointing_to<'a>(
        &'a self,
        name: &RecordName,
    ) -> impl Iterator<Item = &'a Arc<Host>> + use<'a> {
        let label = if name.wildcard { "" } else { "@." };
        let range = Hostname::bound(&format!("{label}{}", name.hostname.as_str()));
        let rows = self.targets.0.within(&range).map(|(_, row)| row);
        rows.filter(|row| row.enabled)
    }
}

fn key(row: &Host) -> Option<Hostname> {
    let record = row.record().filter(|it| it.kind() != RecordType::PTR)?;
    let key = format!("{}.@.{}", row.id, record.target()?.as_str());
    Some(Hostname::bound(&key))
}
