//! Corrects the machine's own line in /etc/hosts again, after a deployment or a restore has brought 127.0.1.1 back.

use super::additions::Additions;
use super::withdraw::reload_resolver;
use crate::User;
use crate::system::files;
use crate::system::own_node::OwnNode;
use dnsmasq::SYSTEM_HOSTS;
use publish::{Files as _, Overwrite, RealFiles, own_name};
use reports::failure::{Failure, chain};
use std::path::Path;

/// Whether `dns connect` has corrected the line, and the file has lost that.
pub(crate) fn is_lost(node: &OwnNode) -> Result<bool, Failure> {
    Ok(corrected_text(node)?.is_some())
}

/// Corrects the line if it [`is_lost`], and reloads the resolver.
pub(crate) async fn correct(node: &OwnNode, user: &impl User) -> Result<(), Failure> {
    let path = Path::new(SYSTEM_HOSTS);
    let disk = RealFiles::new();
    let mark = disk
        .mark(path)
        .map_err(|cause| files::unusable(path, cause))?;
    let Some(text) = corrected_text(node)? else {
        return Ok(());
    };

    // The node puts its block back at about the same time.
    disk.replace(path, &[text.as_bytes()], Overwrite::Only(mark))
        .map_err(|cause| files::unusable(path, chain(&cause)))?;
    user.note(&format!(
        "corrected the line of this machine in {SYSTEM_HOSTS}"
    ));
    reload_resolver(&node.config, &node.config.name, user).await
}

fn corrected_text(node: &OwnNode) -> Result<Option<String>, Failure> {
    // A container would need a restart for its copy of the file.
    if node.config.container().is_some() {
        return Ok(None);
    }
    let text = files::read(Path::new(SYSTEM_HOSTS))?.unwrap_or_default();
    if own_name::find(&text).is_none_or(|(address, _)| address != own_name::LOOPBACK) {
        return Ok(None);
    }
    let additions = Additions::read(&node.path)?;
    let Some(address) = additions.own_address() else {
        return Ok(None);
    };
    Ok(own_name::with_address(&text, Some(address)))
}
