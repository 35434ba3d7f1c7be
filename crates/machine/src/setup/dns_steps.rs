//! Connects the resolver of this machine and follows its entries: `dns connect`, and that step of `init` and `join`.

use super::entries::{self, Connected};
use super::machine::Machine;
use super::take_over::Choice;
use super::{Entries, Options};
use crate::User;
use crate::following::Unconnected;
use crate::job::lasting_edits;
use crate::resolver::offer::{Offered, Wish, offer, until_published};
use crate::resolver::{self, Connect, Kind, ONLY_ROOT};
use crate::system::own_node::OwnNode;
use crate::system::{load, require_linux, require_root};
use node_config::config::Config;
use reports::existing::WithChanged;
use reports::failure::{Exit, Failure};
use resolving::lan::DEVICE_PORT;

/// Runs `dns connect`, and shows its report. Of `setup`, only `entries`, `login_file` and `has_user` count.
pub async fn connect(wanted: &Connect, setup: &Options, user: &impl User) -> Result<(), Failure> {
    require_linux("connecting a resolver")?;
    require_root(ONLY_ROOT)?;
    let OwnNode {
        config, service, ..
    } = OwnNode::find()?;
    let is_first = config.resolver.is_none();
    // With `other`, the user takes care of the resolver.
    let takes_entries = wanted.apply
        && (setup.orders_following()
            || (service.is_some() && wanted.resolver != Some(Kind::Other)));

    let has_shared = takes_entries && entries::share_rewrites(setup, &config, user).await?;
    let mut unconnected = None;
    if takes_entries && is_first && !has_shared && setup.entries != Some(Entries::Leave) {
        unconnected = Some(Box::pin(Unconnected::ask_here(config.peer_address(), user)).await);
    }
    let report = resolver::connect(wanted, lasting_edits, user).await?;
    let changed = has_shared || report.has_changed();
    if !takes_entries {
        return user.report(&WithChanged { report, changed });
    }

    let connected = if is_first {
        Connected::Now
    } else {
        Connected::Earlier
    };
    // The notes of a connection must also be shown if following fails.
    if changed {
        user.report(&WithChanged { report, changed })?;
        return entries::take(setup, connected, unconnected, user)
            .await
            .map(drop);
    }
    let changed = entries::take(setup, connected, unconnected, user).await?;
    user.report(&WithChanged { report, changed })
}

/// The resolver after [`connect_new_node`].
#[derive(Default)]
pub(super) struct NodeResolver {
    pub(super) offered: Offered,
    pub(super) connected: Connected,
    /// Its earlier answers, with which following compares.
    pub(super) unconnected: Option<Unconnected>,
}

/// Connects the resolver if an option or the user says so.
pub(super) async fn connect_new_node(
    machine: &Machine,
    setup: &Options,
    config: &Config,
    choice: &Choice,
    user: &impl User,
) -> Result<NodeResolver, Failure> {
    let mut resolver = NodeResolver::default();
    let is_running = machine.service.is_some();
    if !setup.connect.unwrap_or(is_running) {
        return Ok(resolver);
    }
    let is_first = config.resolver.is_none();
    let is_ordered =
        (setup.connect.is_some() && !machine.is_access_point()) || (choice.connects() && is_first);

    if is_running && (is_ordered || setup.has_user) && entries::has_unshared_rewrites(config) {
        // The node may not have opened its port yet.
        until_published(config, &machine.client).await;
        if entries::share_rewrites(setup, config, user).await? {
            let address = load(&machine.config)?.resolver;
            if address.is_some_and(|address| address.port() == DEVICE_PORT) {
                resolver.offered.connected = Some(Kind::AdGuard.to_string());
            }
            return Ok(resolver);
        }
    }

    let wish = match entries::consequence_of_connecting(setup) {
        _ if is_ordered => Wish::Ordered,
        _ if !setup.has_user => Wish::NameCommand,
        Some(consequence) => Wish::AskWithFollowing(consequence),
        None => Wish::Ask,
    };
    resolver.connected = if !is_first {
        Connected::Earlier
    } else if choice.includes_following() || matches!(wish, Wish::AskWithFollowing(_)) {
        Connected::NowWithFollowing
    } else {
        Connected::Now
    };

    let may_follow = is_running && is_first && setup.entries != Some(Entries::Leave);
    let save = async || {
        if may_follow {
            let answers = Box::pin(Unconnected::ask_here(config.peer_address(), user)).await;
            resolver.unconnected = Some(answers);
        }
    };
    let offered = offer(
        &wish,
        choice.upstream(),
        config,
        &machine.client,
        save,
        user,
    )
    .await;
    resolver.offered = offered.map_err(|failure| {
        failure
            .hint("the node is set up: correct that, then run `router-hosts dns connect --apply`")
    })?;
    Ok(resolver)
}

/// Whether the node has a connected resolver now.
pub(super) fn has_resolver(machine: &Machine) -> Result<bool, Failure> {
    Ok(machine.service.is_some() && load(&machine.config)?.resolver.is_some())
}

/// Warns if an option asks for the entries of a resolver that the node cannot query.
pub(super) fn warn_of_local_entries(
    machine: &Machine,
    setup: &Options,
    user: &impl User,
) -> Result<(), Failure> {
    if setup.connect != Some(true) || setup.entries == Some(Entries::Leave) {
        return Ok(());
    }
    if let Some(obstacle) = load(&machine.config)?.connection.obstacle {
        user.warn(&format!(
            "the resolver's own entries are not followed or shared, because {}; to copy them into the cluster, run \
             `router-hosts import FILE`",
            obstacle.fact()
        ));
    }
    Ok(())
}

/// Turns the failure of a step that no option has ordered into a warning. Ctrl-C stays a failure.
pub(super) fn optional<T: Default>(
    result: Result<T, Failure>,
    step: &str,
    user: &impl User,
) -> Result<T, Failure> {
    match result {
        Err(failure) if failure.exit != Exit::Interrupted => {
            let hint = failure.hint.unwrap_or_else(|| "correct that".to_owned());
            user.warn(&format!(
                "only the step `router-hosts {step}` has failed: {}; {hint}",
                failure.message
            ));
            Ok(T::default())
        }
        result => result,
    }
}
