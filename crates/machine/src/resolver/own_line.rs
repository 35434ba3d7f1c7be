//! Corrects the machine's own line in /etc/hosts, also after a deployment or a restore has brought back 127.0.1.1, or
//! the line of another machine.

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
    let additions = Additions::read(&node.path)?;
    let Some(address) = additions.own_address() else {
        return Ok(None);
    };
    let name = name_instead(&text, &node.config.name, Some(address));
    let is_loopback = own_name::find(&text).is_some_and(|line| line.0 == own_name::LOOPBACK);
    if name.is_none() && !is_loopback {
        return Ok(None);
    }
    Ok(with_address(&text, name.as_deref(), Some(address)))
}

/// The host name of this machine, if the line in `text` is that of another one. That machine's name must not get our address.
///
/// `written` is the address that the line has got last. Before that, Debian's line may have an earlier name of this machine.
pub(super) fn name_instead(text: &str, node_name: &str, written: Option<&str>) -> Option<String> {
    let (present, _) = own_name::find(text)?;
    if present == written.unwrap_or(own_name::LOOPBACK) {
        return None;
    }
    let system = rustix::system::uname();
    let host_name = system.nodename().to_string_lossy();
    if own_name::has_name(text, &[&host_name, node_name]) {
        return None;
    }
    Some(host_name.into_owned())
}

/// As [`own_name::with_address`]. `name_instead` is the result of [`name_instead`].
pub(super) fn with_address(
    text: &str,
    name_instead: Option<&str>,
    address: Option<&str>,
) -> Option<String> {
    match name_instead {
        Some(name) => own_name::with_address(&own_name::with_name(text, name)?, address),
        None => own_name::with_address(text, address),
    }
}
