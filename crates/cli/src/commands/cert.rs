//! Runs `router-hosts cert`, and the parts of `cluster invite` that are about access.

use crate::args::cert::Revoked;
use crate::commands::new_request;
use crate::output::{AccessList, CertificateView, Certificates};
use client::output::{Output, shell_word};
use client::settings::Settings;
use client::tls::Tls;
use client::{Access, AddedAuthority, Client, load_tls, required};
use hosts::Actor;
use reports::failure::{Failure, reasons};
use reports::member_changes::{self, Cancelled};
use reports::members::OpenInvitation;

/// Shows the certificates that the settings name.
pub(super) fn show(settings: &Settings, output: &Output) -> Result<(), Failure> {
    report(&load_tls(settings)?, output)
}

/// Renews the certificate that the settings name, unless another client is `expected`.
pub(super) async fn renew(
    expected: Option<Actor>,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    if let (Some(expected), Some(actual)) = (expected, client.identity())
        && expected != actual
    {
        let message = format!("this is the configuration of {actual}, not of {expected}");
        let hint = format!(
            "add --config with the client.toml of {expected}, or name its files with --cert, --key and --ca"
        );
        return Err(Failure::of(reasons::TLS_FILES, message).hint(hint));
    }
    report(client.renew_on_request().await?, output)?;
    output.note("renewed the certificate: give the new file to each program that uses it, and restart that program");
    Ok(())
}

fn report(tls: &Tls, output: &Output) -> Result<(), Failure> {
    output.report(&Certificates {
        certificate: tls.own().map(CertificateView::from),
        authorities: tls.authorities().iter().map(Into::into).collect(),
    })
}

/// Lists who has access.
pub(super) async fn list(client: &mut Client, output: &Output) -> Result<(), Failure> {
    output.report(&AccessList(client.access().await?))
}

/// Revokes one identity after the other. If one fails, the command can be repeated.
///
/// The names are checked here, because the call accepts any.
pub(super) async fn revoke(
    Revoked(wanted): Revoked,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let access = client.access().await?;
    let (identities, warning) = to_revoke(wanted, &access)?;
    let mut revision = None;
    for identity in &identities {
        revision = client.revoke(identity, &new_request()?).await?.revision;
    }
    let open = access.invitations.into_iter();
    let ends = |one: &OpenInvitation| identities.iter().any(|identity| one.ends_with(identity));
    let cancelled: Vec<_> = open.filter(ends).collect();
    output.report(&member_changes::Revoked {
        revoked: identities.iter().map(ToString::to_string).collect(),
        revision: required(revision)?.get(),
        cancelled,
    })?;
    if let Some(warning) = warning {
        output.note(warning);
    }
    Ok(())
}

/// Those of the `wanted` identities that may have a certificate, and a warning if the cluster knows none of them.
fn to_revoke(
    wanted: Vec<Actor>,
    access: &Access,
) -> Result<(Vec<Actor>, Option<&'static str>), Failure> {
    let known = wanted.iter().filter(|identity| access.knows(identity));
    let known: Vec<_> = known.cloned().collect();
    if access.has_unknown_clients {
        // An earlier revocation does not prove that the name is right.
        let unchecked = known.iter().all(|identity| access.is_revoked(identity));
        return Ok((wanted, unchecked.then_some(MADE_BY_HAND)));
    }
    match (known.is_empty(), &wanted[..]) {
        (true, [only]) => Err(access.not_found(&only.to_string(), only.name.as_str())),
        (true, [first, ..]) => Err(access.not_found(first.name.as_str(), first.name.as_str())),
        _ => Ok((known, None)),
    }
}

const MADE_BY_HAND: &str = "warning: the cluster does not know clients with external certificates, so the name is not \
                            checked: compare it with that in the certificate";

/// Cancels the invitation with this id, name or token.
pub(super) async fn cancel_invitation(
    wanted: &str,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let cancelled = client.access().await?.invitation(wanted)?.clone();
    client
        .cancel_invitation(&cancelled, &new_request()?)
        .await?;
    output.report(&Cancelled { cancelled })
}

/// Says which CA file other programs need, if invited nodes have an authority that is missing in that of the user.
pub(super) async fn note_added_authority(client: &mut Client, output: &Output) {
    let advice = match client.discover().await {
        None => return,
        Some(AddedAuthority::Stored(path)) => format!(
            "Clients of this version learn it with their next command: run one before the last of your own nodes \
             leaves. Other programs and earlier clients need this file as their CA:\n  {}",
            shell_word(&path.to_string_lossy())
        ),
        Some(AddedAuthority::NotStored(why)) => format!(
            "This client cannot store it ({why}). Like other programs and earlier clients, it needs this file of a \
             node that has joined as its CA:\n  /etc/router-hosts/client/ca.pem"
        ),
    };
    output.note(&format!(
        "note: invited nodes have certificates of the cluster's own CA. {advice}"
    ));
}
