//! Connects the resolver of this machine to its node (ADR 82).
//!
//! ```text
//! find (the resolver) ──► facts (reads, asks) ──► plan (pure) ──► executor (writes, restarts, verifies, or restores)
//! ```
//!
//! Each stage gets what differs between resolvers from the adapter in `kinds`.

mod additions;
mod answers;
pub(crate) mod comparison;
pub(crate) mod container;
pub(crate) mod control;
mod editors;
mod executor;
pub(crate) mod facts;
pub(crate) mod find;
pub(crate) mod keep;
mod kinds;
pub(crate) mod leases;
mod line_store;
pub(crate) mod listeners;
pub(crate) mod local;
mod lost_names;
pub(crate) mod offer;
pub(crate) mod own_line;

pub(crate) mod pinning;
mod plan;
pub(crate) mod prepare;
mod reach;
pub(crate) mod reconnect;
pub(crate) mod renewal;
mod report;
mod reverse_name;
pub(crate) mod short_names;
mod step;
pub(crate) mod sync_note;
pub(crate) mod unconnected;
pub(crate) mod upstream;
mod verify;
pub(crate) mod withdraw;

pub(crate) use additions::DNSMASQ_FILE;
pub(crate) use editors::uci as openwrt;
pub use kinds::Kind;

pub use plan::port::DNS_PORT;
pub use prepare::LastingEdits;
pub use report::Connection;

use crate::User;
use crate::system::files::published;
use crate::system::own_node::{OwnNode, config_path, load};
use crate::system::{Service, flash_copy, ports, require_linux, require_root};
use additions::Additions;
use answers::Answers;
use executor::{Executor, Failed};
use facts::Facts;
use find::Resolver;
use hosts::{Hostname, sort};
use line_store::LineStore;
use lost_names::EarlierAnswers;
use node_config::config::DnsConfig;
use plan::Plan;
use publish::resolver_settings as settings;
use report::ConnectionState;
use reports::failure::{Failure, reasons};
use reverse_name::ReverseName;
use short_names::ShortNameCheck;
use std::net::{IpAddr, SocketAddr};
use step::Step;
use sync_note::SyncNote;
use withdraw::{reload_resolver, reservations_warning, withdraw_leases};

pub(crate) const ONLY_ROOT: &str =
    "only root can read and change the settings of the node: run the command with sudo";

/// What the user wants from `dns connect`.
#[derive(Default, Debug)]
pub struct Connect {
    /// `None`: the resolver that runs.
    pub resolver: Option<Kind>,
    /// Whether to perform the steps.
    pub apply: bool,
    /// Where the node asks the resolver; `None`: as the settings of the resolver say.
    pub address: Option<SocketAddr>,
    /// Domains that get `local=`, beside those for which it is safe.
    pub local: Vec<Hostname>,
    /// Whether no domain gets `local=`.
    pub no_local: bool,
    /// Further zones of the node's DNS port.
    pub zone: Vec<Hostname>,
    /// Further addresses of the node's DNS port.
    pub listen: Vec<SocketAddr>,
    /// Whether dnsmasq gets upstream servers of its own.
    pub pin_upstream: bool,
    /// Those servers; empty: the command finds them.
    pub upstream: Vec<IpAddr>,
    /// The upstream servers of the machine whose place this one takes. The command tries them first.
    pub inherited_upstream: Vec<IpAddr>,
    /// Whether the resolver takes the settings that it lacks from the others of its site.
    pub copies_site: bool,
}

/// Lists the steps that connect the resolver, and performs them if `arguments` say so.
pub async fn connect(
    arguments: &Connect,
    lasting_edits: LastingEdits,
    user: &impl User,
) -> Result<Connection, Failure> {
    require_linux("connecting a resolver")?;
    require_root(ONLY_ROOT)?;
    let node = OwnNode::find()?;
    let resolver = chosen_resolver(&node, arguments).ok_or_else(not_found)?;
    if arguments.apply {
        prepare::make_edits_last(&node, lasting_edits, user).await?;
    }
    let plan = make_plan(&node, resolver, arguments, &[]).await?;
    let mut report = if arguments.apply {
        let _sync_note = SyncNote::watch(user);
        let short_names = ShortNameCheck::begin().await;
        let applied = apply(&node, &plan, arguments).await;
        // While a step is left to the user, the lines stay, and there is no report.
        let applied = applied.inspect_err(|failure| {
            if failure.data.row == Some(reasons::RESOLVER_MANUAL) {
                plan.lines_to_keep().iter().for_each(|note| user.note(note));
            }
        })?;
        short_names.warn(user).await;
        applied
    } else {
        plan.report()
    };
    if plan.steps.is_empty() && plan.obstacle.is_none() {
        report.unsolved = facts::cluster::recommending(&node.config).await;
    }

    if plan.resolver.kind.has_dnsmasq() && !arguments.pin_upstream {
        if let Some(lack) = &plan.upstream.lack {
            user.warn(&pinning::with_remedy(lack));
        } else if arguments.apply {
            let pinned = pinning::offer(user).await?;
            report
                .steps
                .extend(pinned.into_iter().flat_map(|pinned| pinned.steps));
        } else if plan.upstream.added.is_empty() {
            pinning::warn(user);
        }
        report.upstream_follows_dhcp = pinning::is_at_risk();
    }
    Ok(report)
}

/// The resolver that runs, else the one that `other` has connected, else a dnsmasq that serves only DHCP.
fn chosen_resolver(node: &OwnNode, arguments: &Connect) -> Option<Resolver> {
    if let Some(resolver) = Resolver::find(arguments.resolver) {
        return Some(resolver);
    }
    if arguments.resolver.is_none()
        && let Some(kind) = Kind::remembered(&node.config)
    {
        return Resolver::find(Some(kind));
    }
    let needs_dns = arguments.pin_upstream || !arguments.local.is_empty();
    if needs_dns || arguments.resolver.is_some_and(|kind| !kind.has_dnsmasq()) {
        return None;
    }
    Resolver::only_for_dhcp()
}

async fn make_plan(
    node: &OwnNode,
    resolver: Resolver,
    arguments: &Connect,
    spared: &[Hostname],
) -> Result<Plan, Failure> {
    let facts = Facts::gather(node, resolver, arguments).await?;
    let mut plan = Plan::new(&facts, arguments, spared)?;
    reverse_name::keep(&mut plan, &facts).await;
    Ok(plan)
}

/// Gives the machine's own line in /etc/hosts a new address of the node, if [`connect`] has written that line.
pub(crate) async fn move_own_name(address: IpAddr, user: &impl User) -> Result<(), Failure> {
    let node = OwnNode::find()?;
    let before = Additions::read(&node.path)?;
    if before
        .own_address()
        .is_none_or(|old| old == address.to_string())
    {
        return Ok(());
    }
    let name = node.config.name.clone();
    let after = before.with(&[Step::OwnAddress { name, address }], LineStore::File);
    // The node has just started, and removes temporary files beside /etc/hosts once: perhaps that of this command.
    after
        .replace(&before, &[])
        .or_else(|_| after.replace(&before, &[]))?;
    reload_resolver(&node.config, &node.config.name, user).await
}

/// Removes everything that [`connect`] has added, apart from upstream servers. The node keeps running.
pub(crate) async fn undo(user: &impl User) -> Result<Connection, Failure> {
    let node = OwnNode::find()?;
    let was_read = reads_reservations(&node);
    let warning = reservations_warning(&node.config).filter(|_| was_read);
    let mut earlier = None;
    if Kind::connected(&node.config).is_some_and(|kind| kind != Kind::Other) {
        earlier = Some(EarlierAnswers::ask(user).await);
    }
    let mut undone = remove_additions(&node).await?;
    // The user may have written the table and the setting.
    if let Some(warning) = warning.filter(|_| !reads_reservations(&node)) {
        user.warn(&warning);
    }
    let leases = load(&node.path)?.leases;
    if node.config.leases.is_some() && leases.is_none() {
        undone.notes.push(format!(
            "The block had the [leases] table, so this node no longer has or shares the names of DHCP devices. To \
             keep them, add the line `[leases]` to {}, and restart the node.",
            node.path.display()
        ));
    }
    // The dnsmasq of OpenWrt would go on reading a second file that no node writes any more.
    let has_second_file = leases.is_some_and(|leases| leases.path.is_some());
    if !has_second_file
        && withdraw_leases(&node.config)?
        && Kind::all().any(|kind| kind.adapter().always_reads_second_file() && kind.runs())
    {
        reload_resolver(&node.config, &node.config.name, user).await?;
    }
    if let Some(earlier) = earlier {
        undone.notes.extend(earlier.note(user).await);
    }
    undone.notes.extend(address_notes(&node));
    Ok(undone)
}

/// Whether the resolver reads the directory with the node's reservations.
fn reads_reservations(node: &OwnNode) -> bool {
    let directory = node.config.reservations.as_deref().filter(|it| it.exists());
    directory.is_some_and(|directory| {
        let found = || {
            Resolver::only_for_dhcp()
                .or_else(|| Resolver::find(None))
                .map(|it| it.settings)
        };
        let found = node
            .config
            .container()
            .map(settings::of_container)
            .or_else(found);
        found.is_none_or(|it| settings::reads_reservations(&it, directory))
    })
}

/// What a resolver without the node's names means for the virtual addresses of its machine.
fn address_notes(node: &OwnNode) -> Vec<String> {
    // The status reports a file that cannot be read.
    let all = vip::read(&node.path.with_file_name(vip::FILE)).unwrap_or_default();
    let note = |address| {
        format!(
            "This machine still shares {address}. While it holds that address, devices can get old names or none. To \
             end that, run `router-hosts vip remove {address}`."
        )
    };
    all.iter().map(|it| note(it.address)).collect()
}

/// Removes what `dns connect` has added, for a node that leaves its cluster. The unit of the node may be gone already.
/// Returns what is left to the user.
pub(crate) async fn disconnect(service: Service) -> Result<Vec<String>, Failure> {
    let (_, additions) = Additions::read(&config_path())?.without();
    if additions.is_empty() {
        return Ok(Vec::new());
    }
    let mut node = OwnNode::find()?;
    node.service = Some(service);
    Ok(remove_additions(&node).await?.notes)
}

pub(crate) fn not_found() -> Failure {
    if node_config::image::is_image() {
        return Failure::of(reasons::NO_RESOLVER, "the container of the node sees no resolver").hint(
            "start the resolver, and give the node's container `pid: host` and the other lines of deploy/compose.yaml \
             (docs/start/docker.md)",
        );
    }
    let message = "no such resolver runs on this machine: the command knows dnsmasq, Pi-hole, AdGuard Home and Unbound, and `dns connect other` prints rules for others";
    Failure::of(reasons::NO_RESOLVER, message)
}

/// Performs the steps. If the step for a domain breaks an answer, it performs the others without that one.
async fn apply(node: &OwnNode, first: &Plan, arguments: &Connect) -> Result<Connection, Failure> {
    let (mut spared, mut notes, mut later) = (Vec::new(), Vec::new(), None);
    loop {
        let plan = later.as_ref().unwrap_or(first);
        let Failed { failure, loss, .. } = match perform(node, plan, arguments).await {
            Ok(connected) => {
                flash_copy::allow_standby()?;
                return Ok(Connection {
                    taken_back: notes,
                    ..connected
                });
            }
            Err(failed) => *failed,
        };
        let culprit = loss.as_ref().and_then(|loss| {
            let around = plan
                .kept_local
                .iter()
                .filter(|domain| dns::is_within(loss.name(), domain.as_str()));
            around.max_by_key(|it| it.as_str().len())
        });
        let (Some(loss), Some(domain)) = (&loss, culprit) else {
            return Err(match &plan.front {
                Some(advice) => failure.hint(advice),
                None => failure,
            });
        };
        let kind = plan.resolver.kind;
        notes.push(format!(
            "The step for the domain {domain} was taken back, because {kind} then {loss}. Import the entry for that name, \
             delete it, and run the command again."
        ));
        spared.push(domain.clone());
        ports::until_started(&node.config.listen).await?;
        let resolver = Resolver::find(Some(kind)).ok_or(failure)?;
        later = Some(make_plan(node, resolver, arguments, &spared).await?);
    }
}

async fn perform(
    node: &OwnNode,
    plan: &Plan,
    arguments: &Connect,
) -> Result<Connection, Box<Failed>> {
    if let Some(obstacle) = &plan.obstacle {
        return Err(Failure::of(reasons::RESOLVER_MANUAL, obstacle).into());
    }
    let before = Additions::read(&node.path)?;
    let mut after = before.with(&plan.steps, plan.store);
    if arguments.copies_site {
        after.set_site_deferred(plan.defers_site);
    }
    let earlier = match plan.steps.is_empty() || plan.is_unreachable {
        true => Answers::default(),
        false => answers_to_keep(node, plan, arguments).await?,
    };
    let reverse_name = ReverseName::ask(plan).await;
    let executed = Executor::new(node, &before, &after)
        .connect(plan, earlier)
        .await;
    let mut executed = match executed {
        Ok(executed) => executed,
        Err(mut failed) => {
            // At a LAN address, the access rules of the resolver also keep out the queries of this command.
            if !plan.address.ip().is_loopback()
                && let Some(fault) = reach::lan_fault(&node.config, plan, None).await
            {
                failed.failure = failed.failure.hint(fault);
            }
            return Err(failed);
        }
    };
    if let Some(warning) = reach::warning(node, plan).await? {
        executed.answer = format!("{} {warning}", executed.answer);
        executed.is_confirmed = false;
    }
    let mut planned = plan.report();
    if let Some(reverse_name) = reverse_name {
        planned.notes.extend(reverse_name.change().await);
    }
    Ok(Connection {
        state: ConnectionState::Connected,
        restarted: executed.restarted,
        answer: Some(executed.answer),
        is_confirmed: executed.is_confirmed,
        ..planned
    })
}

/// The present answers, apart from those for the hosts of the cluster, and the public ones in a domain that the user hides.
async fn answers_to_keep(
    node: &OwnNode,
    plan: &Plan,
    arguments: &Connect,
) -> Result<Answers, Failure> {
    let hosts = published(&node.config.hosts_path)?;
    let hosts = sort::set(hosts.iter().flat_map(|host| host.names()));
    let is_hidden = |name: &Hostname| {
        let mut typed = arguments.local.iter().chain(&arguments.zone);
        typed.any(|domain| dns::is_within(name.as_str(), domain.as_str()))
    };
    let intended =
        |name: &Hostname, is_relayed: bool| hosts.contains(name) || (is_relayed && is_hidden(name));
    Ok(Answers::of(&plan.resolver, plan.address, intended).await)
}

async fn remove_additions(node: &OwnNode) -> Result<Connection, Failure> {
    let mut undone = change_additions(node, Additions::without, ConnectionState::Undone).await?;
    if load(&node.path)?.dns.is_none() {
        undone
            .notes
            .extend(node.config.dns.as_ref().and_then(forwarding_note));
    }
    Ok(undone)
}

/// What a closed DNS port means for a rule that the user has added. dnsmasq and Unbound have their rules from the command.
fn forwarding_note(port: &DnsConfig) -> Option<String> {
    let server = port.containers.or(port.listen.first().copied())?;
    let zones = Vec::from_iter(port.zones.iter().map(|zone| zone.as_str())).join(", ");
    (port.servers_file.is_none() && port.transfer.is_empty()).then(|| {
        format!(
            "If you have added a rule that forwards to {server}, as in the upstream DNS servers of AdGuard Home, delete it. \
             Until then, no name in {zones} resolves there."
        )
    })
}

/// Takes the lines of [`connect`] out of the settings of the resolver, and keeps them in the configuration.
pub(crate) async fn withdraw_settings() -> Result<Connection, Failure> {
    let node = OwnNode::find_during_removal()?;
    let mut withdrawn =
        change_additions(&node, Additions::withdrawn, ConnectionState::Withdrawn).await?;
    // The removal of a package has stopped that service.
    if vip::is_running() {
        withdrawn.notes.extend(address_notes(&node));
    }
    Ok(withdrawn)
}

/// Gives the resolver the lines again that `dns withdraw` has taken.
pub async fn restore_settings() -> Result<Connection, Failure> {
    require_root(ONLY_ROOT)?;
    change_additions(
        &OwnNode::find()?,
        Additions::restored,
        ConnectionState::Restored,
    )
    .await
}

async fn change_additions(
    node: &OwnNode,
    change: fn(&Additions) -> (Additions, Vec<report::ConnectionStep>),
    state: ConnectionState,
) -> Result<Connection, Failure> {
    let mut notes = Vec::new();
    if !matches!(state, ConnectionState::Restored) {
        notes = Additions::read(&node.path)?.release_upstream()?;
    }
    let before = Additions::read(&node.path)?;
    let (after, steps) = change(&before);
    let (restarted, left_to_user) = Executor::new(node, &before, &after)
        .follow_records()
        .await?;
    notes.extend(left_to_user);
    Ok(Connection {
        state,
        resolver: None,
        steps,
        notes,
        restarted,
        is_confirmed: false,
        answer: None,
        taken_back: Vec::new(),
        unsolved: Vec::new(),
        upstream_follows_dhcp: false,
    })
}
