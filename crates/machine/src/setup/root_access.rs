//! Keeps the access of root on a node with the files of that node: they have the other members, and can renew a
//! certificate that no command has needed for years, or since the authority was replaced.
//!
//! The cluster renews the certificate of a client until 400 days after its end: later, it may have forgotten a
//! revocation. If no admin has used the cluster for longer, none could invite another one. But root on a node that votes
//! has the key of the cluster's authority. If the certificate is lost or refused, the leader issues another one to the node.

use super::new_node::has_ended;
use super::own_node::config_path;
use crate::system::node_client::node_beside;
use crate::system::own_cluster::{certify_root, has_returned};
use client::client_files::ClientFiles;
use client::command::in_one_thread;
use client::settings::Settings;
use identity::clock::{Clock as _, SystemClock};
use identity::issue::write_private;
use identity::pem_files::{read_certificates, to_pem};
use identity::renewal::client_may_return;
use identity::uri_name::{Caller, Principal};
use identity::x509::Certificate;
use membership::join::{AuthorityKeys, administrator, is_administrator};
use node_config::config::Config;
use reports::failure::{Failure, chain};
use std::error::Error;
use std::path::{Path, PathBuf};

/// Whether these settings are those of root on a node, and one of its files is missing, or is for an earlier id of the node.
pub fn is_incomplete(settings: &Settings) -> bool {
    files_of_root(settings).is_some_and(|(node, files)| {
        !(files.are_complete() && files.config().exists()) || has_returned(&node, &files)
    })
}

/// Fails with the way back if these settings are those of root on a node, and both have lost their keys.
pub fn require_keys(settings: &Settings) -> Result<(), Failure> {
    match files_of_root(settings) {
        Some((node, files)) if !files.are_complete() => super::refuse_lost_keys(&node),
        _ => Ok(()),
    }
}

/// The configuration of this user's node and the files of root on it, unless the settings are those of another client.
fn files_of_root(settings: &Settings) -> Option<(PathBuf, ClientFiles)> {
    let node = config_path(settings)?;
    let files = ClientFiles::new(node.parent()?);
    let is_used = match &settings.cert.value {
        Some(cert) => cert.parent()?.parent() == node.parent() && files.are_in_use(),
        None => settings.file.is_none(),
    };
    (is_used && files.identity().is_none_or(|it| is_administrator(&it))).then_some((node, files))
}

/// Gets new files if these settings are those of root on a node, and returns whether it did. A failure is only logged:
/// the command reports what is missing or refused.
pub fn restore(settings: &Settings) -> bool {
    files_of_root(settings).is_some_and(|(node, files)| {
        in_one_thread(certify_root(&node, &files))
            .map_err(|it| tracing::info!(error = it.message, "cannot get a certificate for root"))
            .is_ok()
    })
}

/// Renews the certificate of `settings` if the cluster would not do it any more, and the configuration of a node is
/// beside theirs. A failure is only logged: the next call reports that the certificate has ended.
pub fn renew(settings: &Settings) {
    let (Some(node), Some(certificate)) = (node_beside(settings), &settings.cert.value) else {
        return;
    };
    let path = certificate.display();
    match renew_on(&node, certificate, settings.ca.value.as_deref()) {
        Ok(true) => tracing::info!(%path, "the client certificate is renewed"),
        Ok(false) => {}
        Err(error) => {
            let error = chain(&*error);
            tracing::info!(%path, error, "cannot renew the client certificate on this node");
        }
    }
}

/// Renews a certificate on the node with this configuration, and returns whether it did.
fn renew_on(node: &Path, certificate: &Path, ca: Option<&Path>) -> Result<bool, Box<dyn Error>> {
    let now = SystemClock.now();
    let certificates = read_certificates(certificate)?;
    let Some(old) = certificates.first() else {
        return Ok(false);
    };
    let parsed = Certificate::parse(old)?;
    let config = Config::load(node)?;
    // Nodes prove their authority only to a client that has missed at most three replacements.
    let current = read_certificates(&config.tls.ca)?;
    let is_outdated = |ca: &&Path| {
        read_certificates(ca).is_ok_and(|own| !own.iter().any(|one| current.contains(one)))
    };
    let outdated = ca
        .filter(|_| config.set_up_at.is_some())
        .filter(is_outdated);
    if outdated.is_none() && client_may_return(parsed.not_after, now) {
        return Ok(false);
    }
    let root = administrator(&config.name, config.id).map(Principal::Client);
    let is_root = Some(Caller::of(&parsed)?.principal) == root;
    // A node that was off for so long may have been removed.
    if !is_root || has_ended(&config.tls.cert) {
        return Ok(false);
    }
    let keys = AuthorityKeys::new(&config.data_dir, config.cluster);
    // The cluster may have replaced the authority of the old certificate.
    let own = read_certificates(&config.tls.cert)?;
    let Some(authority) = own
        .first()
        .map(|own| keys.issuer_of(own))
        .transpose()?
        .flatten()
    else {
        return Ok(false);
    };
    write_private(certificate, &authority.adopt(old, &[], now)?)?;
    if let Some(ca) = outdated {
        write_private(ca, &to_pem(&current))?;
    }
    Ok(true)
}
