//! The drop-in that lets the service read all files of a followed resolver, also those in a home directory.

use super::Service;
use crate::system::files;
use crate::system::own_node::OwnNode;
use reports::failure::Failure;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// A file and its text; `None` removes it.
pub(crate) type DropIn = (&'static Path, Option<&'static str>);

/// The drop-in for a `node` that `is_following` its resolver, or not.
///
/// Returns `None` unless systemd runs the node as root: only its administrator may let another user read all files.
pub(crate) fn drop_in(node: &OwnNode, is_following: bool) -> Result<Option<DropIn>, Failure> {
    let config = node.path.metadata();
    let config = config.map_err(|cause| files::unusable(&node.path, cause))?;
    if node.service != Some(Service::Systemd) || config.uid() != 0 {
        return Ok(None);
    }
    // A container reads only its mounts, which `dns connect` has given to the service.
    let is_needed = is_following && node.config.container().is_none();
    Ok(Some((Path::new(PATH), is_needed.then_some(TEXT))))
}

const PATH: &str = "/etc/systemd/system/router-hosts.service.d/following.conf";
const TEXT: &str = include_str!("../../../../../deploy/systemd/following.conf");
