//! Runs `cluster leave`: removes the node of this machine from its cluster, stops it, and deletes its files.
//!
//! Nothing is deleted before the cluster has removed the node. The configuration goes last, so the command can be
//! repeated.

use super::new_node::{refused, unusable};
use super::service::Service;
use crate::args::cluster::Leave;
use crate::commands::cluster::remove_node;
use crate::commands::join::{absolute, client_of};
use crate::commands::prompt::{self, Confirmation};
use crate::output::Left;
use client::Client;
use client::client_files::{ClientFiles, set_aside};
use client::output::Output;
use client::settings::SYSTEM_DIRECTORY;
use client::signals::Interrupt;
use node::config::Config;
use node::join::is_administrator;
use node::setup::LeavingNode;
use publish::hooks::{Event, by_hand};
use publish::{Mode, RealFiles, servers_file};
use reports::failure::{Failure, reasons};
use reports::harmless;
use reports::members::ClusterNode;
use reports::status::Status;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::time::Duration;
use std::{fs, path};
use tokio::time::{Instant, sleep};

pub(in crate::commands) async fn run(arguments: &Leave, output: &Output) -> Result<(), Failure> {
    let (directory, service) = match (&arguments.dir, arguments.no_service) {
        (Some(directory), _) => (absolute(directory)?, None),
        (None, true) => (PathBuf::from(SYSTEM_DIRECTORY), None),
        (None, false) if !rustix::process::geteuid().is_root() => {
            return Err(Failure::usage(
                "only root can remove the node of this machine: run the command with sudo",
            ));
        }
        (None, false) => (PathBuf::from(SYSTEM_DIRECTORY), Service::find()?),
    };
    let (path, files) = (directory.join("node.toml"), ClientFiles::new(&directory));
    let node = LeavingNode::find(&path).map_err(refused)?;
    let name = node.own().map_or("this node", |own| &own.name).to_owned();
    let place = Place::find(&node, &files, arguments.force).await?;
    let service = service.filter(|service| service.is_installed());
    // A node stops by itself when its cluster removes it.
    if service.is_none() && !matches!(place, Place::Member(..)) && !node.is_removed {
        wait_for_end(&node, Duration::ZERO).await?;
    }
    let confirmation = Confirmation::new(arguments.yes);
    let confirmation = confirmation
        .map_err(|failure| failure.hint("use --yes to delete the node without a question"))?;
    if confirmation.is_interactive() {
        let question = harmless(&place.question(&name, &node));
        if !prompt::affirms(&question, &mut Interrupt::watch()).await? {
            return Err(Failure::of(reasons::INTERRUPTED, "nothing was changed"));
        }
    }
    let is_still_member = matches!(place, Place::Unknown);
    if let Place::Member(mut client, own) = place {
        remove(&mut client, &own, arguments.yes).await?;
    }
    for vip in super::vip::remove_all(&directory, service)? {
        output.note(&format!(
            "this machine shares {} no longer: `router-hosts vip list` on a node shows who does",
            vip.address
        ));
    }
    if let Some(service) = service {
        if service.unschedule_backup()? {
            output.note("the daily backup of this machine is removed: run `router-hosts backup schedule DIR` on another node");
        }
        service.remove()?;
    }
    wait_for_end(&node, STOP_TIME).await?;
    let hosts = withdraw_names(&node, &name, output).await?;
    if let Some(service) = service
        && let Err(failure) = crate::commands::dns_connect::disconnect(service).await
    {
        let warning = format!(
            "warning: the settings of `dns connect` stay: {}",
            failure.message
        );
        output.note(&harmless(&warning));
    }
    node.delete_data().map_err(refused)?;
    // The directory may be that of a client which has joined by itself.
    if files
        .identity()
        .is_none_or(|client| is_administrator(&client))
    {
        files.delete()?;
    }
    // It may have settings of the user.
    let config = set_aside(&path).map_err(|cause| unusable(&path, &cause))?;
    output.report(&Left {
        name,
        is_still_member,
        hosts,
        config,
    })
}

/// The place of the node in its cluster.
enum Place {
    /// It has no cluster, or no longer.
    None,
    /// It is the only node. It has this many hosts, if it runs.
    Alone(Option<u64>),
    /// There are others, and this is a client of them.
    Member(Box<Client>, ClusterNode),
    /// There were others, which are not asked.
    Unknown,
}

impl Place {
    async fn find(node: &LeavingNode, files: &ClientFiles, force: bool) -> Result<Self, Failure> {
        let Some(member) = node.member.as_ref().filter(|_| !node.is_removed) else {
            return Ok(Self::None);
        };
        let was_alone = member.members.len() == 1;
        if force && !was_alone {
            return Ok(Self::Unknown);
        }
        let ask = async || -> Result<Status, Failure> {
            let mut client = client_of(files, Vec::new(), was_alone.then_some(ALONE_TIME)).await?;
            let status = client.status_without_hashes().await?;
            match status.cluster_id == member.cluster.to_string() {
                true => Ok(status),
                false => Err(Failure::usage(format!(
                    "{} is a client of another cluster",
                    files.config().display()
                ))),
            }
        };
        let nodes = match ask().await {
            Ok(status) => status.nodes,
            Err(_) if was_alone => return Ok(Self::Alone(None)),
            Err(failure) => return Err(suggest_force(failure)),
        };
        let (own, others): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|one| one.id == member.id);
        let Some(own) = own.into_iter().next() else {
            return Ok(Self::None);
        };
        if others.is_empty() {
            return Ok(Self::Alone(Some(own.hosts)));
        }
        // This node stops before it could answer.
        let others = others.into_iter().map(|one| one.address).collect();
        let client = client_of(files, others, None).await?;
        let (id, name) = (own.id, own.name);
        Ok(Self::Member(Box::new(client), ClusterNode { id, name }))
    }

    fn question(&self, name: &str, node: &LeavingNode) -> String {
        let export = "`router-hosts export` saves them";
        let cluster = match self {
            Self::None => format!("{name} belongs to no cluster"),
            Self::Alone(Some(0)) => format!("{name} is the only node of a cluster without hosts"),
            Self::Alone(Some(hosts)) => {
                format!("{name} is the only node, so ALL HOSTS ({hosts}) are lost: {export}")
            }
            Self::Alone(None) => {
                format!("{name} is the only node, so ALL HOSTS are lost: {export} while it runs")
            }
            Self::Member(..) => {
                format!("{name} leaves its cluster, and the other nodes keep the hosts")
            }
            Self::Unknown => format!("{name} leaves without telling the other nodes"),
        };
        let data = node.config.data_dir.display();
        format!("{cluster}.\nDelete its data and keys in {data}, and its names in the hosts file?")
    }
}

/// Has the cluster remove this node. That revokes this client, too, which may lose the answer.
async fn remove(client: &mut Client, own: &ClusterNode, yes: bool) -> Result<(), Failure> {
    let Err(failure) = remove_node(client, own, yes).await else {
        return Ok(());
    };
    let is_gone = match client.status_without_hashes().await {
        Ok(status) => status.nodes.iter().all(|node| node.id != own.id),
        Err(refusal) => refusal.is_end_of_access(),
    };
    match is_gone {
        true => Ok(()),
        false => Err(suggest_force(failure)),
    }
}

/// Adds the way for a node whose cluster cannot remove it.
fn suggest_force(failure: Failure) -> Failure {
    if [reasons::INTERRUPTED, reasons::NO_SPARE_VOTER]
        .iter()
        .any(|row| failure.reason == row.reason())
    {
        return failure;
    }
    failure.hint(
        "nothing was deleted: start the other nodes, and run the command again; if they are gone, or have removed this one, \
         add --force",
    )
}

/// Waits until no process of the node runs.
pub(super) async fn wait_for_end(node: &LeavingNode, limit: Duration) -> Result<(), Failure> {
    let deadline = Instant::now() + limit;
    while node.is_running().map_err(refused)? {
        if Instant::now() >= deadline {
            let data = node.config.data_dir.display();
            return Err(Failure::of(
                reasons::NODE_RUNS,
                format!("the node still runs on {data}"),
            ));
        }
        sleep(PAUSE).await;
    }
    Ok(())
}

/// Removes the names from the hosts file, the second file and the servers file, and lets the hooks tell the resolver. Returns the hosts
/// file if it had any.
async fn withdraw_names(
    node: &LeavingNode,
    name: &str,
    output: &Output,
) -> Result<Option<PathBuf>, Failure> {
    let config = &node.config;
    if config.is_witness {
        return Ok(None);
    }
    let file = &config.hosts_path;
    let file = path::absolute(file).map_err(|cause| unusable(file, &cause))?;
    let withdrawn = publish::withdraw(&RealFiles::new(), &file);
    let had_hosts = withdrawn.map_err(|error| Failure::of(reasons::SETUP, error))?;
    let had_routes = match config
        .dns
        .as_ref()
        .and_then(|dns| dns.servers_file.as_ref())
    {
        Some((path, _)) => servers_file::withdraw(&RealFiles::new(), path),
        None => Ok(false),
    };
    let had_routes = had_routes.map_err(|error| Failure::of(reasons::SETUP, error))?;
    if withdraw_leases(config)? || had_hosts || had_routes {
        reload_resolver(config, name, output).await?;
    }
    if !had_hosts {
        return Ok(None);
    }
    // A link or a mount point stays, as an empty file.
    let is_empty = fs::symlink_metadata(&file).is_ok_and(|found| found.len() == 0);
    if config.hosts_mode == Mode::Whole
        && is_empty
        && let Err(cause) = fs::remove_file(&file)
    {
        tracing::debug!(%cause, "the empty hosts file stays");
    }
    Ok(Some(file))
}

/// Deletes the second file, which has the names of DHCP devices. Returns whether there was one.
pub(in crate::commands) fn withdraw_leases(config: &Config) -> Result<bool, Failure> {
    let Some(file) = config
        .leases
        .as_ref()
        .and_then(|leases| leases.path.as_ref())
    else {
        return Ok(false);
    };
    match fs::remove_file(file) {
        Ok(()) => Ok(true),
        Err(cause) if cause.kind() == ErrorKind::NotFound => Ok(false),
        Err(cause) => Err(unusable(file, &cause)),
    }
}

/// Runs the hooks that tell the resolver that names are gone. A hook that fails is a warning.
pub(in crate::commands) async fn reload_resolver(
    config: &Config,
    name: &str,
    output: &Output,
) -> Result<(), Failure> {
    let file = &config.hosts_path;
    let file = path::absolute(file).map_err(|cause| unusable(file, &cause))?;
    for hook in config
        .hooks
        .iter()
        .filter(|hook| hook.event == Event::Success)
    {
        if let Err(why) = by_hand::after_withdrawal(hook, name, &file).await {
            let hook = &hook.name;
            output.note(&harmless(&format!(
                "warning: the hook `{hook}` failed ({why}): reload the resolver, which may still have the names"
            )));
        }
    }
    Ok(())
}

/// How long the only node has for its status. Without it, only the number of hosts is unknown.
const ALONE_TIME: Duration = Duration::from_secs(3);

/// How long a node may take to learn of its removal, and to stop.
pub(super) const STOP_TIME: Duration = Duration::from_secs(60);

/// Pause between two looks at the data directory.
const PAUSE: Duration = Duration::from_millis(100);
