//! Changes that depend on the current fields of a host, such as `--add-alias`, and those of a host selected by address.
//!
//! The command reads the host, and sends a change that expects its version. If another change came first, it starts
//! again. Nodes need no support for this beyond the expected version.
//!
//! All rounds use the same request id, so the cluster applies one of them at most. If the cluster has withdrawn the id,
//! they continue with `ID/2`, `ID/3` and so on, which a repeated command reaches in the same order. A repeated command
//! reads a host that already has the change, and would send another request. It therefore takes the host from the
//! history, as it was before, and gets the first answer.

use super::resolve;
use crate::args::host::HostRef;
use client::{Client, RequestKey, View};
use hosts::{Host, RequestId, Revision};
use proto::Reason;
use proto::convert::ListChanges;
use reports::failure::{Exit, Failure};

/// Every round that fails means that another change succeeded, so this many clients can change a host at once.
const ROUNDS_MAX: usize = 100;

/// The host to change, and the request.
pub(super) struct Target<'a> {
    pub(super) named: &'a HostRef,
    /// The value of `--if-version`.
    pub(super) version: Option<Revision>,
    pub(super) key: &'a RequestKey,
    /// The user chose the request id, so an earlier command may have used it.
    pub(super) may_be_repeated: bool,
}

/// Calls `send` with the host and the version to expect. Returns the host before the change, and the answer.
pub(super) async fn change<T>(
    client: &mut Client,
    target: Target<'_>,
    send: impl AsyncFn(&mut Client, &Host, Revision, &RequestKey) -> Result<T, Failure>,
) -> Result<(Host, T), Failure> {
    let failure = match in_rounds(client, &target, &send).await {
        Ok(changed) => return Ok(changed),
        Err(failure) => failure,
    };
    // An earlier attempt causes these: the id is used, or the host has another name or address, or is deleted.
    if !target.may_be_repeated || !matches!(failure.exit, Exit::Usage | Exit::NotFound) {
        return Err(failure);
    }
    let selects = resolve::selector(target.named);
    let Some((before, key)) = earlier_attempt(client, target.key, selects).await? else {
        return Err(failure);
    };
    if target.version.is_some_and(|typed| typed != before.version) {
        return Err(failure);
    }
    // The host has left this version, so the request cannot take effect now.
    match send(client, &before, before.version, &key).await {
        Ok(answer) => Ok((before, answer)),
        // That change was the request of another caller, with the same id.
        Err(other) if other.exit == Exit::Conflict => Err(failure),
        Err(other) => Err(other),
    }
}

async fn in_rounds<T>(
    client: &mut Client,
    target: &Target<'_>,
    send: &impl AsyncFn(&mut Client, &Host, Revision, &RequestKey) -> Result<T, Failure>,
) -> Result<(Host, T), Failure> {
    let (mut key, mut part) = (target.key.clone(), 1);
    let mut round = 0;
    loop {
        round += 1;
        let read = resolve::host(client, target.named, View::default()).await?;
        let (host, version) = (read.value, target.version);
        let version = version.unwrap_or(host.version);
        key = key.after(read.revision);
        let failure = match send(client, &host, version, &key).await {
            Ok(answer) => return Ok((host, answer)),
            Err(failure) => failure,
        };
        match failure.reason {
            Reason::VersionMismatch | Reason::Overtaken if target.version.is_none() => {}
            Reason::RequestWithdrawn => {
                part += 1;
                key = target.key.part(&part.to_string())?;
            }
            _ => return Err(failure),
        }
        if round == ROUNDS_MAX {
            return Err(failure.hint("others keep changing the host: run the command again"));
        }
    }
}

/// The selected host or record before an earlier command with this request id changed it, and the key of that request.
pub(in crate::commands) async fn earlier_attempt(
    client: &mut Client,
    key: &RequestKey,
    selects: impl Fn(&Host) -> bool,
) -> Result<Option<(Host, RequestKey)>, Failure> {
    // Staged changes have no history.
    if client.session().is_some() {
        return Ok(None);
    }
    let changes = client.list_changes(&ListChanges::ALL).await?.value;
    Ok(changes.iter().rev().find_map(|change| {
        let key = key_of(&change.request, key)?;
        // A move changes further rows.
        let mut rows = change
            .differences
            .iter()
            .flat_map(|row| row.before.as_deref());
        Some((rows.find(|row| selects(row))?.clone(), key))
    }))
}

/// All hosts that an earlier command with this request id has changed, as they were before.
pub(super) async fn hosts_before(
    client: &mut Client,
    key: &RequestKey,
) -> Result<Vec<Host>, Failure> {
    let mut rows = rows_before(client, key).await?.unwrap_or_default();
    rows.retain(|row| !row.is_record());
    Ok(rows)
}

/// As [`hosts_before`], with records; `None` if no earlier command has made a change with this request id.
pub(super) async fn rows_before(
    client: &mut Client,
    key: &RequestKey,
) -> Result<Option<Vec<Host>>, Failure> {
    // Staged changes have no history.
    if client.session().is_some() {
        return Ok(None);
    }
    let changes = client.list_changes(&ListChanges::ALL).await?.value;
    let Some(own) = changes
        .iter()
        .rfind(|change| key_of(&change.request, key).is_some())
    else {
        return Ok(None);
    };
    let rows = own
        .differences
        .iter()
        .filter_map(|row| row.before.as_deref());
    Ok(Some(rows.cloned().collect()))
}

/// The key with which the command of `key` sends `request`; `None` if that belongs to another command.
pub(super) fn key_of(request: &RequestId, key: &RequestKey) -> Option<RequestKey> {
    match request.as_str().strip_prefix(key.id.as_str())? {
        "" => Some(key.clone()),
        rest => key.part(rest.strip_prefix('/')?).ok(),
    }
}
