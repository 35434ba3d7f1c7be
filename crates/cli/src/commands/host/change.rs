//! Adds, updates and deletes a host.

use super::if_not_exists::{AddOptions, add_if_missing};
use super::patch::{Patch, aliases, tags};
use super::read_first::{self, Target};
use super::{replace, resolve, wildcard};
use crate::args::host::{Add, Delete, HostRef, Remark, Update};
use crate::commands::{public_names, wait};
use crate::output::UpdatedFields;
use client::output::{Format, Output};
use client::{Answer, ChangedHost, Client, Request, RequestKey, View};
use hosts::failover::Policy;
use hosts::{Host, HostFields, HostPatch, Revision};
use proto::convert::{Consistency, ListChanges};
use reports::change::{Deleted, Outcome};
use reports::escape_controls;
use reports::failure::{Exit, Failure};
use reports::host::HostView;

/// Runs `host add`.
pub(super) async fn add(add: Add, client: &mut Client, output: &Output) -> Result<(), Failure> {
    let (address, name) = add.host().map_err(Failure::usage)?;
    let mut bare = HostFields::new(address, name.hostname);
    if name.wildcard {
        wildcard::check_addition(&add)?;
        bare.data = wildcard::data(address)?;
    }
    let host = HostFields {
        aliases: aliases(add.alias.clone())?,
        tags: tags(add.tag.clone())?,
        comment: add.comment.clone().and_then(|Remark(comment)| comment),
        policy: Policy::new(add.site.clone(), None),
        ttl: add.ttl,
        mac: add.mac,
        ..bare
    };
    add.moves.of_addition(client, &host, add.if_not_exists);
    let request = wait::request(&add.change, client)?.comparing(name.wildcard);
    let lifetime = add.expires;
    if let Some(old) = replace::target(&add, &host, &request.key, client, output).await? {
        let patch = replace::patch(&old, &host, lifetime)?;
        let answer = update_row(&old, &patch, old.version, &request.key, client).await?;
        if answer.value.host.version == old.version {
            return report(Outcome::Unchanged, answer, request, client, output).await;
        }
        note_fields(&old, &answer.value.host, output);
        let request = request.comparing(true);
        return report(Outcome::Updated, answer, request, client, output).await;
    }
    let shown = public_names::confirm(&host, client).await?;
    let send = async |client: &mut Client| {
        if host.is_record() {
            client.add_record(&host, &request.key).await
        } else {
            client.add_expiring(&host, lifetime, &request.key).await
        }
    };
    let (outcome, mut answer) = if add.if_not_exists {
        add_if_missing(
            &host,
            AddOptions {
                expires: lifetime.is_some(),
                is_additional: add.additional,
            },
            client,
            send,
        )
        .await?
    } else {
        (Outcome::Added, send(client).await?)
    };
    answer.value.warnings.retain(|text| !shown.contains(text));
    report(outcome, answer, request, client, output).await
}

/// Runs `host update`.
pub(super) async fn update(
    update: Update,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let Update {
        host,
        fields,
        if_version,
        moves,
        change,
    } = update;
    moves.of_rows(client, resolve::selector(&host));
    let patch = Patch::of(fields)?;
    let mut request = wait::request(&change, client)?;
    let target = Target {
        named: &host,
        version: if_version,
        key: &request.key,
        may_be_repeated: change.request_id.is_some(),
    };
    let depends_on_host = patch.edits_lists()
        || matches!(host, HostRef::At(..) | HostRef::Wildcard(..))
        || keeps_owner(&patch, client, &target).await?;
    let (before, answer, replaced) = if depends_on_host {
        let send = async |client: &mut Client, host: &Host, version: Revision, key: &RequestKey| {
            update_row(host, &patch.for_host(host)?, version, key, client).await
        };
        let (before, answer) = read_first::change(client, target, send).await?;
        output.warn(patch.absent_in(&before));
        (Some(before.version), answer, Some(before))
    } else {
        // Before a retry, the host may already have the change, so its version proves nothing.
        let read = match change.request_since {
            Some(_) => None,
            None => before(client, &host).await?,
        };
        request.key = (request.key).after(read.as_ref().and_then(|read| read.revision));
        let send = async |client: &mut Client, host: &hosts::HostRef, key: &RequestKey| {
            client
                .update_host(host, &patch.fields, if_version, key)
                .await
        };
        let answer = resolve::change(client, &host, &request.key, send).await?;
        let version = read.as_ref().map(|read| read.value.version);
        // No other change can be between the read and the update.
        let is_last = |read: &Answer<Host>| {
            let next = read.revision.map(|revision| revision.get() + 1);
            client.session().is_some() || next == Some(answer.value.host.version.get())
        };
        let replaced = read.filter(is_last).map(|read| read.value);
        (version, answer, replaced)
    };
    let after = &answer.value.host;
    if before == Some(after.version) {
        return report(Outcome::Unchanged, answer, request, client, output).await;
    }
    // An entry of a resolver can keep the old address.
    let request = request.comparing(patch.fields.address.is_some());
    match replaced {
        Some(replaced) => note_fields(&replaced, after, output),
        None => note_fields_from_history(after, &request.key, client, output).await,
    }
    report(Outcome::Updated, answer, request, client, output).await
}

/// Changes a host or a wildcard, if it has this version.
async fn update_row(
    row: &Host,
    patch: &HostPatch,
    version: Revision,
    key: &RequestKey,
    client: &mut Client,
) -> Result<Answer<ChangedHost>, Failure> {
    if row.is_record() {
        return wildcard::update(row, patch, version, key, client).await;
    }
    let id = hosts::HostRef::Id(row.id);
    client.update_host(&id, patch, Some(version), key).await
}

/// Whether the update must carry over an owner's tag that the host has, or had before an earlier attempt.
async fn keeps_owner(
    patch: &Patch,
    client: &mut Client,
    target: &Target<'_>,
) -> Result<bool, Failure> {
    if patch.fields.tags.is_none() {
        return Ok(false);
    }
    let mut hosts = Vec::new();
    if target.may_be_repeated {
        hosts = read_first::hosts_before(client, target.key).await?;
    }
    if hosts.is_empty() {
        hosts.extend(before(client, target.named).await?.map(|read| read.value));
    }
    Ok(hosts.iter().any(|host| {
        (patch.replaces_tags() && host.applied_by().is_some())
            || (patch.fields.tags.is_some() && host.is_movable())
    }))
}

/// Lists what an update has changed. If programs read the output, only what it has removed.
fn note_fields(before: &Host, after: &Host, output: &Output) {
    let UpdatedFields { removed, others } =
        UpdatedFields::of(&HostView::as_host(before), &HostView::as_host(after));
    let others = others.iter().filter(|_| output.format() == Format::Table);
    for line in removed.iter().chain(others) {
        output.note(&escape_controls(line));
    }
}

/// As [`note_fields`], if the host may have changed between the read and the update.
async fn note_fields_from_history(
    after: &Host,
    key: &RequestKey,
    client: &mut Client,
    output: &Output,
) {
    // Staged changes have no history.
    if output.is_quiet() || client.session().is_some() {
        return;
    }
    let query = ListChanges {
        after: Some(Revision::new(after.version.get().saturating_sub(1))),
        host: Some(hosts::HostRef::Id(after.id)),
        consistency: Consistency::Linearizable,
        records: false,
        ..ListChanges::ALL
    };
    match client.list_changes(&query).await {
        Ok(Answer { value: changes, .. }) => {
            // After an update without an effect, the version is that of another request.
            let own = changes.first();
            let own = own.filter(|change| read_first::key_of(&change.request, key).is_some());
            let differences = own.iter().flat_map(|change| &change.differences);
            let mut rows = differences.filter_map(|row| row.before.as_deref());
            if let Some(before) = rows.find(|row| row.id == after.id) {
                note_fields(before, after, output);
            }
        }
        Err(failure) => output.note(&escape_controls(&format!(
            "warning: cannot list what the update has changed: {}",
            failure.message
        ))),
    }
}

/// The host before the update: if its version stays, nothing changed. `None` if it is not found, which is no error,
/// because an earlier attempt may have renamed it.
async fn before(client: &mut Client, named: &HostRef) -> Result<Option<Answer<Host>>, Failure> {
    match resolve::host(client, named, View::default()).await {
        Ok(host) => Ok(Some(host)),
        Err(failure) if matches!(failure.exit, Exit::NotFound | Exit::Usage) => Ok(None),
        Err(failure) => Err(failure),
    }
}

/// Runs `host delete`.
pub(super) async fn delete(
    delete: Delete,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let Delete {
        host,
        if_version,
        missing_ok,
        moves,
        change,
    } = delete;
    moves.of_rows(client, resolve::selector(&host));
    // An entry of a resolver can keep the name.
    let request = wait::request(&change, client)?.comparing(true);
    let named = host.to_string();
    let deleted = if matches!(host, HostRef::At(..) | HostRef::Wildcard(..)) {
        let target = Target {
            named: &host,
            version: if_version,
            key: &request.key,
            may_be_repeated: change.request_id.is_some(),
        };
        let send = async |client: &mut Client, host: &Host, version: Revision, key: &RequestKey| {
            if host.is_record() {
                let revision = client.delete_record(host, version, key).await?;
                let value = (host.id, Vec::new());
                return Ok(Answer { value, revision });
            }
            let id = hosts::HostRef::Id(host.id);
            client.delete_host(&id, Some(version), key).await
        };
        let deleted = read_first::change(client, target, send).await;
        deleted.map(|(_, answer)| answer)
    } else {
        let send = async |client: &mut Client, host: &hosts::HostRef, key: &RequestKey| {
            client.delete_host(host, if_version, key).await
        };
        resolve::change(client, &host, &request.key, send).await
    };
    match deleted {
        Ok(Answer {
            value: (id, warnings),
            revision,
        }) => {
            output.warn(&warnings);
            let done = client.finish(&request, revision).await?;
            output.committed(done.map(|done| Deleted {
                id: Some(id.to_string()),
                named,
                deleted: true,
                done: Some(done),
                warnings,
            }))
        }
        Err(failure) if missing_ok && failure.exit == Exit::NotFound => output.report(&Deleted {
            id: None,
            named,
            deleted: false,
            done: None,
            warnings: Vec::new(),
        }),
        Err(failure) => Err(failure),
    }
}

async fn report(
    outcome: Outcome,
    Answer { value, revision }: Answer<ChangedHost>,
    request: Request,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    output.warn(&value.warnings);
    let done = client.finish(&request, revision).await?;
    output.committed(done.map(|done| value.report(outcome, done)))
}
