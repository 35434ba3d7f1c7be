//! Gets the names that outlast a node: from its cluster or from its own data. Without a resolver, they go into a file.

use crate::User;
use crate::resolver::keep::{Keeper, SavedNames};
use crate::system::files::published;
use crate::system::hand_over::HandOver;
use crate::system::node_client::client_of_node;
use client::View;
use client::client_files::{ClientFiles, set_aside, unusable};
use client::export::Names;
use client::signals::Interrupt;
use hosts::Projection;
use hosts::error_chain::chain;
use hosts_formats::Export;
use membership::setup::LeavingNode;
use node_config::image::{is_image, system_directory};
use reports::failure::{Failure, reasons};
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// Saves the names of a running cluster for the resolver.
pub(super) async fn save_from_cluster(
    keeper: Keeper,
    user: &impl User,
) -> Result<SavedNames, Failure> {
    let mut client = client_of_node(&ClientFiles::new(system_directory()), None).await?;
    let mut leases = client.leases(None).await?.unwrap_or_default();
    leases.retain(|lease| lease.used);
    let names = Names::read(View::default(), &mut client).await?;
    Box::pin(keeper.save(names, Some(&leases), user)).await
}

/// Saves the names of a stopped node for the resolver.
pub(in crate::setup) async fn save_stored(
    keeper: Keeper,
    hosts: &Projection,
    node: &LeavingNode,
    user: &impl User,
) -> Result<SavedNames, Failure> {
    let names = Names::of(hosts, node.config.site.as_ref())?;
    Box::pin(keeper.save(names, None, user)).await
}

/// The last hosts and records of a stopped node. If it has lost its data, those are the hosts in its hosts file.
pub(in crate::setup) fn stored_hosts(
    node: &LeavingNode,
    user: &impl User,
) -> Result<Projection, Failure> {
    match node.stored_hosts() {
        Ok(Some(hosts)) => return Ok(hosts),
        Ok(None) => {}
        Err(error) => user.warn(&format!(
            "only the names in the hosts file are kept: {}",
            chain(&error)
        )),
    }
    Ok(Projection::default().with_rows(&published(&node.config.hosts_path)?))
}

/// Writes `hosts` into a file that outlasts a purge, and returns its path; `None` without any. `directory` is the node's.
pub(in crate::setup) fn export(
    hosts: Projection,
    directory: &Path,
) -> Result<Option<PathBuf>, Failure> {
    if hosts.hosts().chain(hosts.records()).next().is_none() {
        return Ok(None);
    }
    // OpenWrt has /var in memory, and a container keeps only its volume.
    let path = if directory == system_directory() && !is_image() {
        Path::new("/etc").join(EXPORT_FILE)
    } else {
        directory.join(EXPORT_FILE)
    };
    let bytes = Vec::from_iter(Export::complete(hosts).flatten());
    write_export(&path, &bytes).map_err(|cause| unusable(&path, &cause))?;
    Ok(Some(path))
}

fn write_export(path: &Path, bytes: &[u8]) -> io::Result<()> {
    match fs::read(path) {
        Ok(earlier) if earlier == bytes => return Ok(()),
        // It may have the only copy of another cluster's names.
        Ok(_) => drop(set_aside(path)?),
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => {}
        Err(cause) => return Err(cause),
    }
    let mut options = OpenOptions::new();
    let mut file = options
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

/// Tells the user of an [`export`].
pub(in crate::setup) fn export_note(path: &Path) -> String {
    format!(
        "The names are saved in {}, which `router-hosts import` reads.",
        path.display()
    )
}

/// Gives the resolver the names before the `removal`, which stops the node at once.
///
/// If the node stays, the resolver must lose them again: they would hide later changes. Otherwise, the result keeps the
/// virtual IPs on the other machines.
pub(super) async fn hand_over_before(
    removal: impl AsyncFnOnce() -> Result<(), Failure>,
    names: &SavedNames,
    user: &impl User,
) -> Result<HandOver, Failure> {
    let virtual_ips = HandOver::before_leaving();
    let interrupt = Interrupt::watch();
    let handover = names.hand_over().await.map_err(not_kept)?;
    let removed = if interrupt.has_come() {
        Err(Failure::of(reasons::INTERRUPTED, "interrupted"))
    } else {
        removal().await
    };
    if removed.is_err() {
        handover.take_back(user).await;
    }
    removed.map(|()| virtual_ips)
}

/// Completes the hint of a resolver that has not got the names.
pub(super) fn not_kept(mut failure: Failure) -> Failure {
    let remedy = failure.hint.take();
    let remedy = remedy.unwrap_or_else(|| "correct that, then run the command again".to_owned());
    failure.hint(format!(
        "the node's data stays: {remedy}; with --drop-names, the resolver loses the names"
    ))
}

const EXPORT_FILE: &str = "router-hosts-names.json";
