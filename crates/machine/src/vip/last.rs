//! Keeps the last machine of a virtual address from giving it up unnoticed.

use super::{Settings, is_own_node, state_on};
use crate::{User, system::Service};
use client::client_files::unusable;
use node_config::vip::{Interfaces, LEAVING};
use reports::failure::{Failure, reasons};
use reports::status::NodeStatus;
use std::fs::File;
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;
use tokio::time::sleep;

/// The lock on the settings. Until it is dropped, the node reports [`LEAVING`], and no other machine relies on this one.
pub(crate) type Leaving = Option<File>;

/// Fails if the machine with the files in `directory` is the last one of an address.
pub(crate) async fn refuse_last(
    directory: &Path,
    service: Option<Service>,
) -> Result<Leaving, Failure> {
    let settings = Settings::read(directory, service)?;
    let all = Vec::from_iter(settings.all.iter().map(|it| it.address));
    let hint = |address| {
        let command = settings.forced_removal(address);
        format!(
            "give the devices other DNS servers first, then run `{command}`, and this command again"
        )
    };
    begin_leaving(&settings, &all, &hint).await
}

/// The same as a warning, for a step that must not fail.
pub(crate) async fn warn_of_last(directory: &Path, user: &impl User) {
    if let Err(failure) = refuse_last(directory, None).await {
        user.warn(&failure.message);
    }
}

pub(crate) fn holds_one(directory: &Path) -> Result<bool, Failure> {
    let (all, interfaces) = (Settings::read(directory, None)?.all, Interfaces::list());
    Ok(all.iter().any(|it| interfaces.have(it.address.into())))
}

/// Fails unless other machines can take `addresses`. The first reports may be older than the command, so the nodes are asked
/// again, after this one has reported that it leaves. Of two machines that leave at once, at least one so sees the other.
pub(super) async fn begin_leaving(
    settings: &Settings,
    addresses: &[Ipv4Addr],
    hint: &(dyn Fn(Ipv4Addr) -> String + Sync),
) -> Result<Leaving, Failure> {
    if addresses.is_empty() {
        return Ok(None);
    }
    for &address in addresses {
        check_successor(settings, address, hint).await?;
    }
    let lock = File::open(&settings.path).and_then(|it| it.lock_shared().map(|()| it));
    let lock = lock.map_err(|cause| unusable(&settings.path, &cause))?;
    sleep(REPORT_TIME).await;
    for &address in addresses {
        if !until_none(settings, address, can_take).await {
            let message = format!(
                "the node of this machine does not report that it gives up {address}, and nothing was changed"
            );
            return Err(Failure::of(reasons::VIP, message).hint(RESTART));
        }
        check_successor(settings, address, hint).await?;
    }
    Ok(Some(lock))
}

async fn check_successor(
    settings: &Settings,
    address: Ipv4Addr,
    hint: &(dyn Fn(Ipv4Addr) -> String + Sync),
) -> Result<(), Failure> {
    let (_, others) = reporting(settings, address).await;
    let mut able = others.iter().filter(|it| can_take(it, address));
    if able.clone().any(NodeStatus::serves_names) {
        return Ok(());
    }
    let why = match (others.iter().find(|it| is_leaving(it)), able.next()) {
        (Some(node), _) => format!("; a command on {} is giving it up, too", node.name),
        (_, Some(node)) => format!("; {}", unconfirmed(node, address)),
        _ => String::new(),
    };
    let message =
        format!("no other node is known to take {address}, so devices would get no answers{why}");
    Err(Failure::of(reasons::LAST_ADDRESS, message).hint(hint(address)))
}

fn can_take(node: &NodeStatus, address: Ipv4Addr) -> bool {
    matches!(state_on(node, address), Some("holds" | "standby")) && !is_leaving(node)
}

fn is_leaving(node: &NodeStatus) -> bool {
    node.vips
        .iter()
        .any(|it| it.cause.as_deref() == Some(LEAVING))
}

/// The words for a machine of `address` whose resolver has passed no check.
pub(super) fn unconfirmed(NodeStatus { name, .. }: &NodeStatus, address: Ipv4Addr) -> String {
    format!(
        "it is not confirmed that {name} would answer the names at {address}: run `router-hosts dns connect --apply` there"
    )
}

/// Waits until the own node has noticed the removal, so that no other machine relies on this one.
pub(super) async fn until_unreported(
    settings: &Settings,
    address: Ipv4Addr,
) -> Result<(), Failure> {
    if until_none(settings, address, |_, _| true).await {
        return Ok(());
    }
    let message = format!("{address} is removed, but the node of this machine still reports it");
    Err(Failure::of(reasons::VIP, message).hint(RESTART))
}

/// Waits until the own node has no report on `address` that passes `test`. Returns false after 15 s.
async fn until_none(
    settings: &Settings,
    address: Ipv4Addr,
    test: fn(&NodeStatus, Ipv4Addr) -> bool,
) -> bool {
    for _ in 0..60 {
        let (own, _) = reporting(settings, address).await;
        if !own.iter().any(|it| test(it, address)) {
            return true;
        }
        sleep(REPORT_TIME / 10).await;
    }
    false
}

/// The nodes that report `address`: that of this machine, and the others.
async fn reporting(settings: &Settings, address: Ipv4Addr) -> (Vec<NodeStatus>, Vec<NodeStatus>) {
    let nodes = settings.cluster().await.unzip().1.unwrap_or_default();
    let interfaces = Interfaces::list();
    let nodes = nodes
        .into_iter()
        .filter(|it| state_on(it, address).is_some());
    nodes.partition(|it| is_own_node(it, &interfaces))
}

const RESTART: &str = "restart the service router-hosts";

/// A node looks at its addresses every 2 s.
const REPORT_TIME: Duration = Duration::from_millis(2500);
