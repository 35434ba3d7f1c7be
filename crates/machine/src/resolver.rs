//! Runs `dns connect`: connects the resolver of this machine to its node (ADR 34).
//!
//! ```text
//! resolver (finds it) ──► plan (the missing steps) ──► additions (their three places) ──► switch (restarts, or restores)
//! ```

mod additions;
mod leases;
mod offer;
mod plan;
pub(super) mod resolver;
mod switch;
mod unbound;
mod upstream;

pub(super) use leases::{first_table, permit_reading};
pub(super) use offer::offer;

use super::machine::leave::{reload_resolver, withdraw_leases};
use super::machine::service::Service;
use crate::args::dns::Connect;
use crate::output::{Connection, ConnectionState};
use additions::Additions;
use client::output::Output;
use client::settings::SYSTEM_DIRECTORY;
use node::config::Config;
use plan::Plan;
use publish::resolver_settings as settings;
use reports::failure::{Failure, chain, reasons};
use resolver::{Kind, Resolver};
use std::path::{Path, PathBuf};
use switch::Switch;

pub(super) async fn connect(arguments: &Connect, output: &Output) -> Result<(), Failure> {
    if !rustix::process::geteuid().is_root() {
        return Err(Failure::usage(
            "only root can read and change the settings of the node: run the command with sudo",
        ));
    }
    let node = OwnNode::find()?;
    if arguments.undo {
        let mut undone = undo(&node).await?;
        let leases = load(&node.path)?.leases;
        if node.config.leases.is_some() && leases.is_none() {
            undone.notes.push(format!(
                "The block had the table [leases], so this node no longer has or shares the names of DHCP devices. To \
                 keep them, add the line `[leases]` to {}, and restart the node.",
                node.path.display()
            ));
        }
        // The dnsmasq of OpenWrt would go on reading a second file that no node writes any more.
        let has_second_file = leases.is_some_and(|leases| leases.path.is_some());
        if !has_second_file && withdraw_leases(&node.config)? && Kind::OpenWrt.runs() {
            reload_resolver(&node.config, &node.config.name, output).await?;
        }
        return output.report(&undone);
    }
    let resolver = Resolver::find(arguments.resolver).ok_or_else(not_found)?;
    let plan = Plan::new(&node, resolver, arguments).await?;
    output.report(&match arguments.apply {
        true => apply(&node, &plan).await?,
        false => plan.report(),
    })
}

/// Removes what `dns connect` has added, for a node that leaves its cluster. Its own unit may be gone from `service`.
pub(super) async fn disconnect(service: Service) -> Result<(), Failure> {
    let (_, additions) = Additions::read(&config_path())?.without();
    if !additions.is_empty() {
        let service = Some(service);
        undo(&OwnNode {
            service,
            ..OwnNode::find()?
        })
        .await?;
    }
    Ok(())
}

/// The node in the directories of the system.
struct OwnNode {
    /// The file of its configuration.
    path: PathBuf,
    config: Config,
    /// `None`: no service manager runs it.
    service: Option<Service>,
}

impl OwnNode {
    fn find() -> Result<Self, Failure> {
        let path = config_path();
        if !path.exists() {
            return Err(Failure::usage(format!(
                "this machine is no node, because {} does not exist: run `router-hosts cluster init` or `cluster join`",
                path.display()
            )));
        }
        Ok(Self {
            config: load(&path)?,
            service: Service::find()?.filter(|service| service.is_installed()),
            path,
        })
    }
}

fn config_path() -> PathBuf {
    Path::new(SYSTEM_DIRECTORY).join("node.toml")
}

fn load(path: &Path) -> Result<Config, Failure> {
    Config::load(path).map_err(|error| Failure::of(reasons::NODE_CONFIG, chain(&error)))
}

fn not_found() -> Failure {
    let message = "no such resolver runs on this machine: the command knows dnsmasq, Pi-hole, AdGuard Home and Unbound, and `dns connect other` prints rules for others";
    Failure::of(reasons::NO_RESOLVER, message)
}

async fn apply(node: &OwnNode, plan: &Plan) -> Result<Connection, Failure> {
    if let Some(obstacle) = &plan.obstacle {
        return Err(Failure::of(reasons::RESOLVER_MANUAL, obstacle));
    }
    let before = Additions::read(&node.path)?;
    let after = before.with(&plan.steps, plan.resolver.kind);
    let switch = Switch::new(node, &before, &after);
    let (restarted, answer) = switch.connect(plan).await?;
    Ok(Connection {
        state: ConnectionState::Connected,
        restarted,
        answer: Some(answer),
        ..plan.report()
    })
}

async fn undo(node: &OwnNode) -> Result<Connection, Failure> {
    let before = Additions::read(&node.path)?;
    let (after, steps) = before.without();
    Ok(Connection {
        state: ConnectionState::Undone,
        resolver: None,
        steps,
        notes: Vec::new(),
        restarted: Switch::new(node, &before, &after).disconnect().await?,
        answer: None,
    })
}
