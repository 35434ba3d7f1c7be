//! What an added or a deleted row does to the wildcards and CNAMEs. As with hosts, further fields outlive a deletion.

use hosts::{Host, HostEdit, HostFields, HostPatch, Projection, RecordType};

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

/// The edits for an added address whose name has a disabled CNAME, which must be alone. The address gets its further fields.
pub(crate) fn replace_cname(hosts: &Projection, row: &HostFields) -> Option<Vec<HostEdit>> {
    let is_cname = |row: &HostFields| row.data.kind() == RecordType::CNAME;
    let stored = hosts.stored_at(&row.name());
    let cname = stored.into_iter().find(|other| is_cname(other))?;
    if cname.enabled || is_cname(row) {
        return None;
    }
    let successor = HostFields {
        comment: cname.comment.clone(),
        tags: cname.tags.clone(),
        ..row.clone()
    };
    Some(vec![remove(cname), HostEdit::Add(successor)])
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
