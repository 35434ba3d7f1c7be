//! Lets the commands for hosts work on a wildcard with an address, which the cluster stores as a record.

use crate::args::host::Add;
use client::{Answer, ChangedHost, Client, RequestKey, View};
use hosts::{Address, Data, Host, HostFields, HostPatch, Query, RecordName, Revision, Ttl};
use proto::records::UpdateRecordRequest;
use proto::v1::{TagsUpdate, TtlUpdate};
use reports::failure::Failure;
use reports::host::wildcard_address;
use reports::table::or;

/// The wildcards with an address that match `query`; all without one.
pub(super) async fn matching(
    query: Option<&Query>,
    view: View,
    client: &mut Client,
) -> Result<Vec<Host>, Failure> {
    let mut rows = client.all_records(view).await?;
    rows.retain(|row| {
        let Some(address) = wildcard_address(row) else {
            return false;
        };
        // A query looks at the address of a host.
        let mut host = row.clone();
        host.fields.data = address.into();
        query.is_none_or(|query| query.matches(&host))
    });
    Ok(rows)
}

/// The rows that give the wildcard `name` an address.
pub(super) async fn named(
    name: &RecordName,
    view: View,
    client: &mut Client,
) -> Result<Answer<Vec<Host>>, Failure> {
    let mut found = client.list_records(Some(name), None, view).await?;
    found
        .value
        .retain(|row| row.name() == *name && wildcard_address(row).is_some());
    Ok(found)
}

/// The data of a wildcard with this address.
pub(super) fn data(address: Address) -> Result<Data, Failure> {
    let kind = Data::from(address).kind();
    Data::parse(kind, true, &address.to_string()).map_err(Failure::usage)
}

/// Rejects the options of `host add` that only a host can have.
pub(super) fn check_addition(add: &Add) -> Result<(), Failure> {
    reject_host_fields(&[
        ("alias", !add.alias.is_empty()),
        ("MAC address", add.mac.is_some()),
        ("site", add.site.is_some()),
        ("expiry time", add.expires.is_some()),
    ])
}

/// Changes the wildcard `old`, if it has this version.
pub(super) async fn update(
    old: &Host,
    patch: &HostPatch,
    version: Revision,
    key: &RequestKey,
    client: &mut Client,
) -> Result<Answer<ChangedHost>, Failure> {
    check_patch(old, patch)?;
    let message = UpdateRecordRequest {
        id: old.id.to_string(),
        name: old.name().to_string(),
        r#type: old.data.kind().to_string(),
        expected_version: Some(version.to_string()),
        data: patch.address.map(|address| address.to_string()),
        ttl: patch.ttl.map(|ttl| TtlUpdate {
            seconds: ttl.map(Ttl::seconds),
        }),
        tags: patch.tags.as_ref().map(|tags| TagsUpdate {
            values: tags.iter().map(ToString::to_string).collect(),
        }),
        comment: patch
            .comment
            .as_ref()
            .map(|comment| or(comment.as_ref(), "")),
        disabled: patch.enabled.map(|is_enabled| !is_enabled),
        edit_token: None,
    };
    client.update_record(message, key).await
}

fn check_patch(old: &HostFields, patch: &HostPatch) -> Result<(), Failure> {
    reject_host_fields(&[
        (
            "alias",
            patch
                .aliases
                .as_ref()
                .is_some_and(|aliases| !aliases.is_empty()),
        ),
        ("MAC address", patch.mac.flatten().is_some()),
        ("site", matches!(patch.site, Some(Some(_)))),
        ("expiry time", patch.lifetime.is_some()),
    ])?;
    let changes_family = patch
        .address
        .is_some_and(|new| Data::from(new).kind() != old.data.kind());
    if patch.hostname.is_some() || changes_family {
        let message = "a wildcard keeps its name and its address family";
        let hint = "add the new one with `router-hosts host add`, and delete the old one";
        return Err(Failure::usage(message).hint(hint));
    }
    Ok(())
}

fn reject_host_fields(given: &[(&str, bool)]) -> Result<(), Failure> {
    match given.iter().find(|(_, is_given)| *is_given) {
        Some((field, _)) => {
            Err(Failure::usage(format!("a wildcard has no {field}")).hint("omit that option"))
        }
        None => Ok(()),
    }
}
