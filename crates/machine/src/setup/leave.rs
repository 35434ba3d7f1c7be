//! Runs `cluster leave`: removes the node of this machine from its cluster, stops it, and deletes its files.
//!
//! Nothing is deleted before the cluster has removed the node, and the resolver has the names. The configuration goes last, so the command can be
//! repeated. A copy of a node, such as a cloned SD card, has the id of the original, and must not remove that.

mod lists;
pub(super) mod names;
mod process;
pub(super) mod report;

use super::running::{STOP_TIME, until_stopped};
use super::{Options, machine::refused};
use crate::resolver::keep::{Keeper, SavedNames, added};
use crate::resolver::sync_note::SyncNote;
use crate::resolver::withdraw::{
    reload_resolver, reservations_warning, withdraw_leases, withdraw_local_data,
    withdraw_reservations,
};
use crate::system::hand_over::HandOver;
use crate::system::node_client::client_of_node;
use crate::system::{Service, flash_copy, require_root, vote_folders};
use crate::{User, resolver, sharing, vip};
use client::Client;
use client::client_files::{ClientFiles, absolute, set_aside, unusable};
use client::signals::Interrupt;
use hosts::trust::RouterKind;
use membership::join::is_administrator;
use membership::setup::{LeavingNode, SetupError};
use names::not_kept;
use node_config::config::Config;
use node_config::image::{is_image, system_directory};
use process::Process;
use publish::{Mode, RealFiles, servers_file};
use report::{Left, SavedChanges};
use reports::failure::{Failure, reasons};
use reports::members::ClusterNode;
use reports::status::{NodeStatus, Status};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;
use std::time::Duration;
use std::{fs, path};
use tokio::time::Instant;

/// The choices of `cluster leave` beside its [`Options`].
#[derive(Clone, Copy, Debug)]
pub struct Leave {
    /// Whether the other nodes are not told.
    pub force: bool,
    /// Whether the resolver and the routers lose the names, and no file gets them.
    pub drop_names: bool,
}

/// Deletes the node.
pub async fn leave(arguments: &Options, choices: Leave, user: &impl User) -> Result<Left, Failure> {
    let Leave { force, drop_names } = choices;
    let (directory, service) = match (&arguments.dir, arguments.no_service) {
        (Some(directory), _) => (absolute(directory)?, None),
        (None, true) => (system_directory().to_owned(), None),
        (None, false) => {
            require_root(
                "only root can remove the node of this machine: run the command with sudo",
            )?;
            (system_directory().to_owned(), Service::find()?)
        }
    };
    let (path, files) = (directory.join("node.toml"), ClientFiles::new(&directory));
    let node = LeavingNode::find(&path).map_err(refused)?;
    let name = node.own().map_or("this node", |own| &own.name).to_owned();
    let place = Place::find(&node, &files, force).await?;
    // A copy has the mark of its original. A node that sees its removal saves its changes itself.
    let keeps_changes = !node.is_removed && !matches!(place, Place::Member(..) | Place::Copy);
    // An earlier run may have removed the service, and failed before it disconnected the resolver.
    let manager = service;
    let service = manager.filter(|service| service.is_installed());
    // A node stops by itself when its cluster removes it.
    if service.is_none() && !matches!(place, Place::Member(..)) && !node.is_removed {
        wait_for_end(&node, Duration::ZERO).await?;
    }
    let asks = user.must_confirm(arguments.yes);
    let asks =
        asks.map_err(|failure| failure.hint("use --yes to delete the node without a question"))?;
    // A former node cannot ask the others, and must be able to give up an address that it still holds.
    let is_guarded = !force && matches!(place, Place::Member(..) | Place::Alone(_));
    match is_guarded {
        true if asks => vip::refuse_known_last(&directory, service).await?,
        false if vip::holds_one(&directory)? => vip::warn_of_last(&directory, user).await,
        _ => {}
    }
    let routers = match place {
        Place::Alone(Some(_)) => {
            let mut client = client_of_node(&files, Some(ALONE_TIME)).await?;
            client
                .status_without_hashes()
                .await?
                .routers_and_access_points()
        }
        _ => Vec::new(),
    };

    let is_member = matches!(place, Place::Member(..) | Place::Alone(Some(_)));
    let has_resolver = arguments.dir.is_none() && !node.config.is_witness;
    let mut keeper = None;
    let mut has_current_list = false;
    if !drop_names {
        keeper = has_resolver.then(Keeper::find).flatten();
        has_current_list = is_member && until_listed(&node.config, &place, &files, user).await?;
    }
    if let Some(keeper) = &keeper {
        keeper.refuse_pending_edits().await?;
    } else if let Some(warning) = reservations_warning(&node.config) {
        user.warn(&warning);
    }
    let loses_names = keeper.is_none()
        && node.config.resolver.is_some()
        && node.config.resolver_rewrites().is_none()
        && !has_current_list;
    if loses_names && !drop_names {
        user.warn("the resolver loses the names, because this command cannot write its settings");
    }
    if asks {
        let mut question = String::new();
        for router in &routers {
            if drop_names || !RouterKind::parse(&router.kind).is_some_and(RouterKind::is_copy) {
                question += &format!("The router {} loses the names, too.\n", router.name);
            }
        }
        if keeps_changes && node.mark().map_err(unsaved)?.is_some() {
            question += &format!(
                "{name} has continued alone. Changes that only it has are saved in a file.\n"
            );
        }
        question += &place.question(&name, &node, drop_names, keeper.is_some());
        confirm(&question, user).await?;
    }
    let _sync_note = has_resolver.then(|| SyncNote::watch(user));
    let has_keeper = keeper.is_some();
    let mut saved_names = None;
    if let Some(keeper) = keeper.take_if(|_| is_member) {
        saved_names = Some(
            names::save_from_cluster(keeper, user)
                .await
                .map_err(not_kept)?,
        );
    }

    // Another machine may have left during the question.
    let _leaving = if is_guarded {
        let _spinner = user.spinner("checking that devices keep their DNS");
        vip::refuse_last(&directory, service).await?
    } else {
        None
    };
    // Only this node has the keys of the routers.
    for router in routers {
        let mut client = client_of_node(&files, None).await?;
        let removal = client::router::remove(&router.name, drop_names, &mut client, user).await?;
        user.tell_report(&removal);
    }
    if matches!(place, Place::Alone(None)) {
        user.note("a router with a copy keeps its last names; to delete them, run `sh /etc/router-hosts-copy/setup remove` there");
    }
    let is_still_member = matches!(place, Place::Unknown | Place::Elsewhere(_));
    let is_copy = matches!(place, Place::Copy);
    let is_last = matches!(place, Place::Alone(_));
    let may_be_last = is_last || matches!(place, Place::Unknown);
    // dnsmasq needs the node for wildcards until it has them itself. For Unbound, a running node would write its file again.
    let writes_local_data = node.config.unbound.is_some();
    let mut due_before_stop = if writes_local_data {
        None
    } else {
        saved_names.as_ref()
    };
    let mut hand_over = HandOver::default();
    if let Place::Member(mut client, own) = place {
        let names = due_before_stop.take();
        let mut attempt = async |is_confirmed| {
            let _spinner = user.spinner("leaving the cluster");
            let mut removal = async || remove(&mut client, &own, is_confirmed).await;
            match names {
                Some(names) => names::hand_over_before(removal, names, user).await,
                None => removal().await.map(|()| HandOver::default()),
            }
        };
        // The resolver has its own settings during the question, which the user may never answer.
        hand_over = match attempt(arguments.yes).await {
            Ok(hand_over) => hand_over,
            Err(refusal) => {
                user.confirm_removal(refusal).await?;
                attempt(true).await?
            }
        };
    }
    let spinner = user.spinner("handing over the virtual IPs");
    let removed = vip::remove_all(&directory, service)?;
    drop(spinner);
    for vip in removed {
        user.note(&format!(
            "this machine shares {} no longer: `router-hosts vip list` on another machine shows who does",
            vip.address
        ));
        vip::note_way_back(vip.address, user);
    }
    hand_over.end_without_return();
    if let Some(names) = due_before_stop {
        names.hand_over().await.map_err(not_kept)?;
    }
    if let Some(service) = service
        && service.unschedule_backup()?
    {
        let advice = if is_last {
            ""
        } else {
            ": run `router-hosts backup schedule DIR` on another machine"
        };
        user.note(&format!(
            "the daily backup of this machine is removed{advice}"
        ));
    }
    let spinner = user.spinner("stopping the node");
    if let Some(service) = service {
        service.remove()?;
    }
    wait_for_end(&node, STOP_TIME).await?;
    drop(spinner);
    let mut saved_changes = None;
    if keeps_changes {
        saved_changes = node.save_changes_alone().map_err(unsaved)?;
    }
    let mut was_shared = false;
    if has_resolver {
        was_shared = sharing::release_all(&node.config, user).await;
        for table in &node.config.shared_rewrites {
            sharing::adguard::login::delete(table)?;
        }
    }
    // No cluster has answered, so the node's own data has the names.
    if let Some(keeper) = keeper {
        let hosts = names::stored_hosts(&node, user)?;
        saved_names = Some(
            names::save_stored(keeper, &hosts, &node, user)
                .await
                .map_err(not_kept)?,
        );
    }
    if let Some(names) = &saved_names {
        if writes_local_data || was_shared || !is_member {
            names.hand_over().await.map_err(not_kept)?;
        }
        SavedNames::keep_own_address(user)?;
    }
    let mut export = None;
    if !drop_names && !has_keeper && (may_be_last || loses_names) {
        export = names::export(names::stored_hosts(&node, user)?, &directory)?;
    }
    let hosts = withdraw_names(&node, &name, user).await?;
    // The container of the node may be stopped.
    let in_image = (is_image() && directory == system_directory()).then_some(Service::Image);
    if let Some(service) = manager.or(in_image) {
        let spinner = user.spinner("disconnecting the resolver");
        let disconnected = resolver::disconnect(service).await;
        drop(spinner);
        match disconnected {
            Ok(left) => left.iter().for_each(|text| user.warn(text)),
            Err(Failure { message, .. }) => {
                user.warn(&format!("the settings of `dns connect` stay: {message}"))
            }
        }
    }
    let kept = match saved_names {
        Some(names) => Some(names.complete(user).await.map_err(not_kept)?),
        None => None,
    };
    node.delete_data().map_err(refused)?;
    let data = &node.config.data_dir;
    // The service does not start without that directory, and the next setup uses it.
    if service.and_then(Service::moved_data).as_ref() == Some(data) {
        let created = fs::DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(data);
        created.map_err(|cause| unusable(data, &cause))?;
    }
    // The directory may be that of a client which has joined by itself.
    if files.identity().as_ref().is_none_or(is_administrator) {
        files.delete()?;
    }
    if directory == system_directory() {
        added::discard()?;
        vote_folders::clear()?;
        crate::job::discard_journals()?;
    }
    // The configuration may have settings of the user.
    let config = set_aside(&path).map_err(|cause| unusable(&path, &cause))?;
    Ok(Left {
        name,
        is_still_member,
        is_copy,
        hosts,
        config,
        kept,
        export,
        saved: saved_changes.map(SavedChanges::in_file),
    })
}

/// Waits until a shared list has the present names, and returns whether one has. An AdGuard Home can get them in no other way.
async fn until_listed(
    config: &Config,
    place: &Place,
    files: &ClientFiles,
    user: &impl User,
) -> Result<bool, Failure> {
    if config.shared_rewrites.is_empty() && config.shared_list.is_none() {
        return Ok(false);
    }
    let mut client = client_of_node(files, None).await?;
    let is_current = lists::until_current(config, &mut client).await?;
    if !is_current && config.resolver_rewrites().is_some() {
        let message =
            "cannot keep the names, because the DNS rewrites of the resolver are not current";
        return Err(Failure::of(reasons::NO_RESOLVER, message).hint(
            "nothing was deleted: follow the advice of `router-hosts status`; with --drop-names, the rewrites stay as they are",
        ));
    }
    if is_current && config.shared_list.is_none() && matches!(place, Place::Alone(_)) {
        lists::warn_of_lost_records(&mut client, user).await?;
    }
    Ok(is_current)
}

/// Whether the cluster shows that the node with the configuration at `path` runs on another machine.
pub(super) async fn is_copy(path: &path::Path) -> bool {
    let (Ok(node), Some(directory)) = (LeavingNode::find(path), path.parent()) else {
        return false;
    };
    let files = ClientFiles::new(directory);
    let place = tokio::time::timeout(ALONE_TIME, Place::find(&node, &files, false));
    matches!(place.await, Ok(Ok(Place::Copy)))
}

/// Fails if the node in `dir`, or else that of the system, is such a copy, which must not move the original's address.
pub async fn refuse_copy(dir: Option<&path::Path>) -> Result<(), Failure> {
    if !is_copy(&dir.unwrap_or_else(|| system_directory()).join("node.toml")).await {
        return Ok(());
    }
    let message = "this machine is a copy of a node that runs on another one";
    Err(Failure::of(reasons::NOT_SET, message).hint(
        "run `router-hosts cluster leave --drop-names` here, which keeps the original, then `join`",
    ))
}

/// Asks a question, and fails unless the user says yes.
pub(super) async fn confirm(question: &str, user: &impl User) -> Result<(), Failure> {
    match user.affirms(question, &mut Interrupt::watch()).await? {
        true => Ok(()),
        false => Err(Failure::of(reasons::DECLINED, "nothing was changed")),
    }
}

/// The place of the node in its cluster.
enum Place {
    /// It has no cluster, or no longer.
    None,
    /// It is the only node. It has this many hosts, if it runs.
    Alone(Option<u64>),
    /// The cluster has other nodes, and the client calls them.
    Member(Box<Client>, ClusterNode),
    /// The cluster had other nodes, which are not asked.
    Unknown,
    /// The member answers, and does not run on this data.
    Copy,
    /// The member is silent, and has this address, which this machine lacks: it may be the original of a copy.
    Elsewhere(String),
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
            let limit = was_alone.then_some(ALONE_TIME);
            let mut client = client_of_node(files, limit).await?;
            let status = client.status_without_hashes().await?;
            match status.cluster_id == member.cluster.to_string() {
                true => Ok(status),
                false => Err(Failure::usage(format!(
                    "{} is a client of another cluster",
                    files.config().display()
                ))),
            }
        };
        let status = match ask().await {
            Ok(status) => status,
            Err(_) if was_alone => return Ok(Self::Alone(None)),
            Err(failure) => return Err(suggest_force(failure)),
        };
        let (own, others): (Vec<_>, Vec<_>) =
            (status.nodes.into_iter()).partition(|one| one.id == member.id);
        let Some(mut own) = own.into_iter().next() else {
            return Ok(Self::None);
        };
        // This node stops before it could answer the removal.
        let others = Vec::from_iter(others.into_iter().map(|one| one.address));
        let mut client = match others.is_empty() {
            true => None,
            false => Some(Box::new(files.client(others, None).await?)),
        };
        // A copy that runs calls itself the member, so only the others can say which process that is.
        if let Some(client) = &mut client
            && status.answered_by == own.id
            && node.is_running().map_err(refused)?
        {
            let seen = client.status_without_hashes().await;
            let mut seen = seen.map_err(failure_of_others)?.nodes.into_iter();
            own = seen.find(|one| one.id == member.id).unwrap_or(own);
        }
        let client = match (Process::of(&own, node, files).await?, client) {
            (Process::Other, _) => return Ok(Self::Copy),
            (Process::Unknown, _) if !own.reachable => return Ok(Self::Elsewhere(own.address)),
            (_, None) => return Ok(Self::Alone(Some(own.hosts))),
            (Process::Unknown, Some(_)) => return Err(unconfirmed(&own)),
            (Process::Own, Some(client)) => client,
        };
        let (id, name) = (own.id, own.name);
        Ok(Self::Member(client, ClusterNode { id, name }))
    }

    fn question(
        &self,
        name: &str,
        node: &LeavingNode,
        drop_names: bool,
        has_keeper: bool,
    ) -> String {
        let export = "`router-hosts export` saves them";
        let cluster = match self {
            Self::None => format!("{name} belongs to no cluster"),
            Self::Alone(Some(0)) => format!("{name} is the only node of a cluster without hosts"),
            Self::Alone(_) if has_keeper => {
                format!(
                    "{name} is the only node. The names stay, without their tags and comments: {export}"
                )
            }
            Self::Alone(_) if !drop_names => {
                format!("{name} is the only node. Its names are saved in a file")
            }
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
            Self::Copy => format!("This machine is a copy: {name} runs on another one, and stays"),
            Self::Elsewhere(address) => {
                format!("{name} stays a member: its address {address} is not one of this machine")
            }
        };
        let data = node.config.data_dir.display();
        format!("{cluster}.\nDelete its data and keys in {data}, and its lines in the hosts file?")
    }
}

/// Has the cluster remove this node. The removal also revokes this client, so the answer may be lost.
async fn remove(client: &mut Client, own: &ClusterNode, yes: bool) -> Result<(), Failure> {
    let Err(failure) = client.remove_node(own, yes).await else {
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

/// The failure to save the changes that only this node has.
fn unsaved(error: SetupError) -> Failure {
    refused(error).hint(
        "this node has continued alone, so its data stays: correct that, and run the command again; to give up the changes \
         that only it has, first delete raft/ALONE in its data directory",
    )
}

fn unconfirmed(NodeStatus { name, address, .. }: &NodeStatus) -> Failure {
    let message = format!(
        "it is not confirmed that {name} at {address} is the node of this machine, which may be a copy"
    );
    Failure::of(reasons::NODE_RUNS, message)
        .hint("nothing was deleted: stop the node of this machine, then run the command again")
}

/// The failure of a call that has gone only to the other nodes, while this one answers.
fn failure_of_others(mut failure: Failure) -> Failure {
    if failure.reason == reasons::UNREACHABLE.reason() {
        failure.message = "cannot leave the cluster: no other node answers".to_owned();
    }
    suggest_force(failure)
}

/// Adds the hint `--force` for a node whose cluster cannot remove it.
fn suggest_force(failure: Failure) -> Failure {
    let is_choice = [reasons::INTERRUPTED, reasons::NO_SPARE_VOTER];
    if is_choice.iter().any(|row| failure.reason == row.reason()) {
        return failure;
    }
    failure.hint(
        "nothing was deleted: start the other nodes, and run the command again; if they are gone, or have removed this one, \
         add --force",
    )
}

/// Waits until no process of the node runs.
pub(super) async fn wait_for_end(node: &LeavingNode, limit: Duration) -> Result<(), Failure> {
    let is_running = || node.is_running().map_err(refused);
    until_stopped(&node.config, Instant::now() + limit, is_running).await
}

/// Removes the names from the hosts file, the second file, the servers file and Unbound, and the reservations, and lets the hooks tell the resolver. Returns the hosts
/// file if it had any.
pub(super) async fn withdraw_names(
    node: &LeavingNode,
    name: &str,
    user: &impl User,
) -> Result<Option<PathBuf>, Failure> {
    let config = &node.config;
    if config.is_witness {
        return Ok(None);
    }
    let file = &config.hosts_path;
    let file = path::absolute(file).map_err(|cause| unusable(file, &cause))?;
    if file == path::Path::new(resolver::openwrt::HOSTS) {
        flash_copy::remove()?;
    }
    resolver::prepare::forget_last_hosts(&file)?;
    let withdrawn = publish::withdraw(&RealFiles::new(), &file);
    let had_hosts = withdrawn.map_err(|error| Failure::of(reasons::SETUP, error))?;
    let servers = config.dns.as_ref().and_then(|it| it.servers_file.as_ref());
    let withdraw = |(path, _): &(PathBuf, _)| servers_file::withdraw(&RealFiles::new(), path);
    let had_routes = servers.map_or(Ok(false), withdraw);
    let had_routes = had_routes.map_err(|error| Failure::of(reasons::SETUP, error))?;
    withdraw_local_data(config, user)?;
    let had_reservations = withdraw_reservations(config)?;
    if withdraw_leases(config)? || had_reservations || had_hosts || had_routes {
        reload_resolver(config, name, user).await?;
    }
    if !had_hosts {
        return Ok(None);
    }
    // A link or a mount point stays, as an empty file.
    let is_empty = fs::symlink_metadata(&file).is_ok_and(|found| found.len() == 0);
    if (config.hosts_mode == Mode::Whole)
        && is_empty
        && let Err(cause) = fs::remove_file(&file)
    {
        tracing::debug!(%cause, "the empty hosts file stays");
    }
    Ok(Some(file))
}

/// How long the only node has for its status. Without it, only the number of hosts is unknown.
const ALONE_TIME: Duration = Duration::from_secs(3);
