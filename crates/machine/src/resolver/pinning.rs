//! Gives dnsmasq upstream servers of its own. Those from DHCP become members once devices are told to ask these (ADR 49).

use super::additions::{DNSMASQ_FILE, HEAD};
use super::facts::site::Site;
use super::find::Resolver;
use super::settings::{listed_servers, resolv_text, text};
use super::step::Step;
use super::{Connect, Connection, apply, make_plan, not_found};
use crate::User;
use crate::system::files;
use crate::system::own_node::OwnNode;
use dnsmasq::Settings;
use hosts::shell::{Shell, Task};
use node_config::Environment;
use reports::failure::{Failure, reasons};
use reports::user_command;
use resolving::resolver::forwards_back;
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;
use std::process::Command;

const RISK: &str = "The dnsmasq on this machine gets its DNS server for Internet names by DHCP. If DHCP ever names this \
    machine instead, Internet names would fail";

const NAME_SERVER: &str = "router-hosts dns connect --apply --upstream IP";

/// Whether DHCP sets the upstream servers of the resolver of this machine.
pub(super) fn is_at_risk() -> bool {
    Resolver::find(None)
        .is_some_and(|resolver| resolver.is_own_dnsmasq() && follows_dhcp(&resolver.settings))
}

/// The same for these settings. A DHCP server has its own lease from another network.
pub(super) fn follows_dhcp(settings: &Settings) -> bool {
    if settings.has_dhcp() || listed_servers(settings).is_empty() {
        return false;
    }
    // dhclient writes no comment, but gives the address a lifetime.
    let file = resolv_text(settings).to_lowercase();
    let addresses = Command::new("ip").args(["-4", "address"]).output();
    let has_lease =
        addresses.is_ok_and(|it| String::from_utf8_lossy(&it.stdout).contains(" dynamic "));
    has_lease || file.contains("dhcp")
}

/// Warns if DHCP sets the upstream servers.
pub(crate) fn warn(user: &impl User) {
    if is_at_risk() {
        user.warn(&advice());
    }
}

fn advice() -> String {
    let shell = Shell::find(|path| Path::new("/").join(path).exists());
    let command = shell.spell(Task::RunAsRoot(&[
        "dns",
        "connect",
        "--apply",
        "--pin-upstream",
    ]));
    format!("{RISK}. Before you change DHCP, give dnsmasq a fixed server:\n  {command}")
}

/// If DHCP sets the upstream servers, pins them unless the user declines. Returns the report of that change.
///
/// # Errors
/// The user has interrupted the question.
pub(crate) async fn offer(user: &impl User) -> Result<Option<Connection>, Failure> {
    let question =
        format!("{RISK}. Give dnsmasq a fixed server? That is recommended; it restarts once.");
    let mut pinned = None;
    if is_at_risk()
        && OwnNode::find().is_ok()
        && (!user.is_present() || user.agrees(&question).await?)
    {
        pinned = pin_if_at_risk(user).await;
    }
    warn(user);
    Ok(pinned)
}

/// Pins the upstream servers if DHCP sets them. A failure is a warning, because the caller has done its own work.
pub(crate) async fn pin_if_at_risk(user: &impl User) -> Option<Connection> {
    if !is_at_risk() {
        return None;
    }
    let pinned = pin(Vec::new(), user).await;
    pinned
        .inspect_err(|failure| user.warn(&with_remedy(&failure.message)))
        .ok()
}

/// Guards the virtual IP of a setup. `next_step` follows the remedy in the hint.
///
/// # Errors
/// All upstream servers of dnsmasq forward back to the cluster.
pub(crate) async fn refuse_loop(next_step: &str) -> Result<(), Failure> {
    let Some(first) = looping_server().await? else {
        return Ok(());
    };
    let message = format!(
        "the node is set up, but gets no virtual IP: its upstream server {first} forwards queries back to the cluster"
    );
    let command = user_command::spelled(NAME_SERVER);
    Err(Failure::of(reasons::VIP, message).hint(format!(
        "name another DNS server with `{command}`, then {next_step}"
    )))
}

/// The same as a warning, for `vip add`.
///
/// # Errors
/// The configuration of the node cannot be read.
pub(crate) async fn warn_of_loop(user: &impl User) -> Result<(), Failure> {
    if let Some(first) = looping_server().await? {
        user.warn(&with_remedy(&format!(
            "the upstream server {first} forwards queries back to the cluster, so Internet names can fail while this machine \
             holds the virtual IP"
        )));
    }
    Ok(())
}

/// The first upstream server of dnsmasq, if all forward back. A member does not count: it has its own upstream servers.
async fn looping_server() -> Result<Option<IpAddr>, Failure> {
    let servers = super::upstream::of(Resolver::find(None).as_ref());
    let Some(first) = servers.first() else {
        return Ok(None);
    };
    let network = Environment::real().network;
    for &server in &servers {
        if forwards_back(&*network, server).await != Some(true) {
            return Ok(None);
        }
    }
    let members = Site::ask(&OwnNode::find()?.config).await.members;
    if servers.iter().any(|server| members.contains(server)) {
        return Ok(None);
    }
    Ok(Some(*first))
}

/// Asks for an upstream server until one works, or the user gives none. `lack` says why the command has found none.
///
/// # Errors
/// The user has interrupted the question.
pub(super) async fn ask_for_server(lack: &str, user: &impl User) -> Result<(), Failure> {
    if !user.is_present() {
        user.warn(&with_remedy(lack));
        return Ok(());
    }
    user.warn(lack);
    loop {
        let answer = user
            .line("DNS server for Internet names, such as your provider's (Enter: later): ")
            .await?;
        let answer = answer.trim();
        if answer.is_empty() {
            user.warn(&with_remedy("Internet names can fail at this machine"));
            return Ok(());
        }
        let Ok(server) = answer.parse() else {
            user.warn(&format!("{answer} is no IP address"));
            continue;
        };
        match pin(vec![server], user).await {
            Ok(_) => return Ok(()),
            Err(failure) => user.warn(&failure.message),
        }
    }
}

pub(super) fn with_remedy(lack: &str) -> String {
    let command = user_command::spelled(NAME_SERVER);
    format!("{lack}. Name a DNS server, such as your provider's:\n  {command}")
}

/// Performs only the steps for the upstream servers.
async fn pin(upstream: Vec<IpAddr>, user: &impl User) -> Result<Connection, Failure> {
    let arguments = Connect {
        pin_upstream: true,
        upstream,
        ..Connect::default()
    };
    let node = OwnNode::find()?;
    let resolver = Resolver::find(None).ok_or_else(not_found)?;
    let mut plan = make_plan(&node, resolver, &arguments, &[]).await?;
    plan.steps.retain(|step| match step {
        Step::Line { line, .. } => plan.upstream.added.contains(line),
        Step::RemoveLine { line, .. } => plan.upstream.removed.contains(line),
        _ => false,
    });
    (plan.sample, plan.kept_local) = (None, Vec::new());
    let mut report = apply(&node, &plan, &arguments).await?;
    (report.resolver, report.notes) = (None, Vec::new());
    tracing::info!("{}{}", report.summary(), report.result());
    let servers = Vec::from_iter(plan.upstream.servers.iter().map(ToString::to_string));
    user.note(&format!(
        "dnsmasq now always asks {} for Internet names.",
        findings::listed(&servers)
    ));
    for note in &plan.upstream.notes {
        user.note(note);
    }
    Ok(report)
}

/// Gives a dnsmasq that is about to be installed the gateway as its upstream server, until its first connection.
/// Beside systemd-resolved, it would have none.
///
/// # Errors
/// The file cannot be written.
pub(crate) fn prepare_installation() -> Result<(), Failure> {
    let path = Path::new(DNSMASQ_FILE);
    if let Some(gateway) = gateways().first()
        && !path.exists()
    {
        files::write(
            path,
            Some(&format!("{HEAD}\nserver={gateway}\nno-resolv\n")),
        )?;
    }
    Ok(())
}

/// The gateways of the default routes for IPv4. The kernel prints each address as a number in its own byte order.
pub(crate) fn gateways() -> Vec<IpAddr> {
    let gateway = |line: &str| match *Vec::from_iter(line.split_whitespace()) {
        [_, "00000000", gateway, ..] => u32::from_str_radix(gateway, 16).ok().filter(|it| *it != 0),
        _ => None,
    };
    let table = text(Path::new("/proc/net/route"));
    table
        .lines()
        .filter_map(gateway)
        .map(|it| Ipv4Addr::from(it.to_ne_bytes()).into())
        .collect()
}
