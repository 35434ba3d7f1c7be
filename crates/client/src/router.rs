//! Operations on a router with a copy that need both the cluster and the user's SSH login.

mod removal;
mod settings;

pub use removal::{Removal, remove};
pub use settings::RouterSettings;

use hosts::trust::RouterKind;
use proto::cluster::Router;
use proto::convert::router_address;
use reports::failure::{Failure, reasons};
use resolver_control::ssh::Destination;
use std::io::{IsTerminal as _, Write as _, stderr};

/// The kind of a router that has a copy of the names.
pub fn kind_of_copy(router: &Router) -> Option<RouterKind> {
    RouterKind::parse(&router.kind).filter(|kind| kind.is_copy())
}

/// The login with the port and the user of `router add`.
pub fn destination(router: &Router) -> Result<Destination, Failure> {
    let (Some(address), Ok(port)) = (
        router_address(&router.address),
        u16::try_from(router.ssh_port),
    ) else {
        let message = "the node has answered no address or port of a router";
        return Err(Failure::of(reasons::MALFORMED_ANSWER, message));
    };
    Ok(Destination {
        name: router.name.clone(),
        address,
        is_openwrt: kind_of_copy(router) == Some(RouterKind::OpenWrt),
        port,
        user: router.user.clone(),
        echo: show_on_terminal,
    })
}

fn show_on_terminal(bytes: &[u8]) {
    if stderr().is_terminal() {
        // The failure has the last line, too.
        stderr().write_all(bytes).ok();
    }
}
