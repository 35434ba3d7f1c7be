//! Finds the ports for health checks of a `dev` cluster, for the command `health`.

use crate::dev::layout::Layout;
use reports::failure::{Failure, chain, reasons};
use std::path::Path;

/// Name and address of each node of the cluster in `ROUTER_HOSTS_DEV`; `None` if that variable is not set.
///
/// # Errors
/// The directory has no cluster, or a node has no such port.
pub fn health_ports() -> Result<Option<Vec<(String, String)>>, Failure> {
    let Some(dir) = std::env::var_os("ROUTER_HOSTS_DEV").filter(|dir| !dir.is_empty()) else {
        return Ok(None);
    };
    let hint = "unset ROUTER_HOSTS_DEV, or name the port of a node with --address";
    let (layout, _) = Layout::read(Path::new(&dir))
        .map_err(|error| Failure::of(reasons::NOT_RUNNING, chain(&error)).hint(hint))?;
    let ports = layout.members().iter().map(|node| match &node.health {
        Some(address) => Ok((node.name.clone(), address.clone())),
        None => {
            let message = format!("{} has no port for health checks", node.name);
            Err(Failure::of(reasons::NO_HEALTH_PORT, message))
        }
    });
    ports.collect::<Result<_, _>>().map(Some)
}
