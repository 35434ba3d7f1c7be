//! What an added or a deleted row does to the wildcards and CNAMEs. As with hosts, further fields outlive a deletion.

use hosts::{Host, HostEdit, HostFields, HostPatch, Projection};

use crate::host_edits::{disable, is_bare, remove, update};

/// The edit for an added row.
pub(crate) fn add(hosts: &Projection, row: &HostFields) -> HostEdit {
    let mut alike = hosts.stored_at(&row.name());
    alike.retain(|other| other.data.kind() == row.data.kind());
    let former: &Host = match (holder(hosts, row), alike.as_slice()) {
        (Some(same), _) => same,
        (None, [only]) if !only.enabled => only,
        _ => return HostEdit::Add(row.clone()),
    };
    let patch = HostPatch {
        record: row.record().cloned(),
        enabled: Some(true),
        ..HostPatch::default()
    };
    update(former, patch)
}

/// The edit for a deleted row, if the cluster has it.
pub(crate) fn delete(hosts: &Projection, row: &HostFields) -> Option<HostEdit> {
    let record = holder(hosts, row)?;
    if is_bare(record) {
        return Some(remove(record));
    }
    Some(disable(record))
}

/// The host or record with the name and the data of `row`.
pub(crate) fn holder<'a>(hosts: &'a Projection, row: &HostFields) -> Option<&'a Host> {
    let id = hosts.owner_of(&row.data, &row.hostname)?;
    hosts.host(id).map(AsRef::as_ref)
}
