//! Keeps the last machine of a virtual address from giving it up unnoticed.

use super::{Settings, is_own_node, state_on};
use crate::{User, system::Service};
use node_config::vip::Interfaces;
use reports::failure::{Failure, reasons};
use reports::status::NodeStatus;
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;
use tokio::time::sleep;

/// Fails if the machine with the files in `directory` is the last one of an address.
pub(crate) async fn refuse_last(directory: &Path, service: Option<Service>) -> Result<(), Failure> {
    let settings = Settings::read(directory, service)?;
    for vip in &settings.all {
        if let Some(failure) = refusal(&settings, vip.address).await {
            let command = settings.forced_removal(vip.address);
            return Err(failure.hint(format!(
                "give the devices other DNS servers first, then run `{command}`, and this command again"
            )));
        }
    }
    Ok(())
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

/// Why this machine must keep `address`. The first reports may be older than the command, so the nodes are asked twice.
pub(super) async fn refusal(settings: &Settings, address: Ipv4Addr) -> Option<Failure> {
    for pause in [Duration::ZERO, REPORT_TIME] {
        sleep(pause).await;
        let (_, others) = reporting(settings, address).await;
        let can_take =
            |it: &&NodeStatus| matches!(state_on(it, address), Some("holds" | "standby"));
        let mut able = others.iter().filter(can_take);
        if !able.clone().any(NodeStatus::serves_names) {
            let why = able
                .next()
                .map(|it| format!("; {}", unconfirmed(it, address)));
            let message = format!(
                "no other node is known to take {address}, so devices would get no answers{}",
                why.unwrap_or_default()
            );
            return Some(Failure::of(reasons::LAST_ADDRESS, message));
        }
    }
    None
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
    for _ in 0..60 {
        if reporting(settings, address).await.0.is_empty() {
            return Ok(());
        }
        sleep(REPORT_TIME / 10).await;
    }
    let message = format!("{address} is removed, but the node of this machine still reports it");
    Err(Failure::of(reasons::VIP, message).hint("restart the service router-hosts"))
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

/// A node looks at its addresses every 2 s.
const REPORT_TIME: Duration = Duration::from_millis(2500);
