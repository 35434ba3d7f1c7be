//! The tests of `vip add` that need no node. A setup runs them before its first change.

use super::{UsersKeepalived, admission, lan_of};
use crate::resolver::find::Resolver;
use crate::system::Service;
use findings::faults::vip_machine::PERMIT_VRRP;
use reports::failure::{Failure, reasons};
use std::net::Ipv4Addr;
use std::panic;
use tokio::task::spawn_blocking;
use vip::Interfaces;
use vip::vrrp::Listener;

/// The cluster that the machine is about to be a node of.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cluster {
    /// No other machine can share an address with it yet.
    New,
    /// A machine that advertises the address may belong to it. Only `vip add` can tell.
    Existing,
}

/// Fails if `address` is taken, or the resolver of this machine would not answer there. It changes nothing.
pub(crate) async fn check(
    address: Ipv4Addr,
    cluster: Cluster,
    service: Option<Service>,
) -> Result<(), Failure> {
    // The tests block, and have their own runtime.
    let checked = spawn_blocking(move || check_blocking(address, cluster, service)).await;
    checked.unwrap_or_else(|cause| panic::resume_unwind(cause.into_panic()))
}

/// Why the settings of the resolver keep it from answering at `address`, with the remedy.
pub(crate) fn listening_problem(address: Ipv4Addr) -> Option<String> {
    admission::listening_problem(&Resolver::find(None)?, address.into())
}

fn check_blocking(
    address: Ipv4Addr,
    cluster: Cluster,
    service: Option<Service>,
) -> Result<(), Failure> {
    let interfaces = Interfaces::list();
    let (interface, own) = lan_of(&interfaces, address)?;
    let resolver = Resolver::find(None);
    admission::check_outside_pool(address, resolver.as_ref())?;
    let is_here = interfaces.have(address.into());
    // Whichever machine of the user's keepalived has the address, it is meant for DNS.
    if UsersKeepalived::in_use(address, service).is_none() {
        if is_here {
            return Err(admission::own_address(address.into()));
        }
        if admission::neighbour(address.into(), &interface).is_some() {
            check_holder(address, own, cluster)?;
        }
    }

    // The setup may install one.
    let Some(resolver) = resolver else {
        return Ok(());
    };
    let trial = admission::Trial {
        address,
        ipv6: None,
        interface: &interface,
        own,
        resolver: Some(&resolver),
    };
    trial.at_own_address()?;
    if resolver.needs_interface_automatic() {
        // Connecting corrects that.
        return Ok(());
    }
    trial.at_new_address(is_here)
}

/// Fails unless the device that answers for `address` may be a machine of the cluster.
fn check_holder(address: Ipv4Addr, own: Ipv4Addr, cluster: Cluster) -> Result<(), Failure> {
    let holder = Listener::open(own).and_then(|listener| listener.holder_of(address));
    let (cause, hint) = match (holder, cluster) {
        (Ok(Some(_)), Cluster::Existing) => return Ok(()),
        (Err(cause), Cluster::Existing) => {
            tracing::info!(%cause, "cannot listen to VRRP, so `vip add` judges the address");
            return Ok(());
        }
        (Ok(Some(holder)), Cluster::New) => (
            format!("{holder} holds it with VRRP"),
            "choose a free address; to share it with a node, run `router-hosts invite` there, and `join` here".to_owned(),
        ),
        (Ok(None), Cluster::Existing) => (
            "a device answers for it, and this machine hears no VRRP from it".to_owned(),
            format!("choose a free address; if a node holds it, then on each machine, {PERMIT_VRRP}"),
        ),
        (Ok(None) | Err(_), Cluster::New) => (
            "a device answers for it".to_owned(),
            "choose a free address".to_owned(),
        ),
    };
    let message = format!("{address} is in use: {cause}; nothing was changed");
    Err(Failure::of(reasons::VIP_IN_USE, message).hint(hint))
}
