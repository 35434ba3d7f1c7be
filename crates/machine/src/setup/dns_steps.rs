//! Connects the resolver of a node that has just started, and follows or migrates its entries.

use super::Options;
use super::entries::{self, Consent};
use super::machine::Machine;
use super::take_over::Choice;
use crate::User;
use crate::following::Edits;
use crate::migration::{self, Caller, Migrate, Scope, Unconnected, adguard::offer as adguard};
use crate::resolver::Kind;
use crate::resolver::offer::{Offered, Wish, offer, until_published};
use crate::system::load;
use node_config::config::Config;
use reports::failure::{Exit, Failure};

/// The resolver after [`connect`].
#[derive(Default)]
pub(super) struct Connected {
    pub(super) offered: Offered,
    /// What the user has said about following.
    pub(super) consent: Consent,
    /// Its earlier answers, for a migration or for following.
    pub(super) unconnected: Option<Unconnected>,
}

/// Connects the resolver if an option or the user says so.
pub(super) async fn connect(
    machine: &Machine,
    setup: &Options,
    config: &Config,
    choice: &Choice,
    user: &impl User,
) -> Result<Connected, Failure> {
    let mut connected = Connected::default();
    let is_running = machine.service.is_some();
    if !setup.connect.unwrap_or(is_running) {
        return Ok(connected);
    }
    let may_migrate = is_running && (setup.migrate || setup.follow || setup.is_guided);
    if may_migrate
        && !setup.follow
        && has_unshared_rewrites(config)
        && adguard::agrees(setup.migrate, user).await?
    {
        // The node may not have opened its port yet.
        until_published(config, &machine.client).await;
        adguard::share(None, setup.login_file.as_deref(), user).await?;
        connected.offered.connected = Some(Kind::AdGuard.to_string());
        return Ok(connected);
    }

    let is_ordered = (setup.connect.is_some() && !machine.is_access_point())
        || (choice.connects() && config.resolver.is_none());
    let consequence = entries::consequence_of_connecting(setup);
    let consent = if config.resolver.is_some() {
        Consent::Missing
    } else if choice.includes_following() || (!is_ordered && consequence.is_some()) {
        Consent::Given
    } else if setup.if_not_exists {
        // A script can run in a terminal.
        Consent::Missing
    } else {
        Consent::Implied(Edits::of_flag(setup.is_by_person))
    };
    let wish = match consequence {
        _ if is_ordered => Wish::Ordered,
        Some(consequence) => Wish::AskWithFollowing(consequence),
        None => Wish::Ask,
    };

    let mut unconnected = None;
    let save = async || {
        if may_migrate {
            unconnected = Some(Box::pin(Unconnected::ask_here(config.peer_address(), user)).await);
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
    let offered = offered.map_err(|failure| {
        failure
            .hint("the node is set up: correct that, then run `router-hosts dns connect --apply`")
    })?;
    Ok(Connected {
        offered,
        consent,
        unconnected,
    })
}

/// Whether the resolver is an AdGuard Home that does not share its rewrites.
pub(super) fn has_unshared_rewrites(config: &Config) -> bool {
    !config.is_witness && config.resolver_rewrites().is_none() && adguard::runs_here()
}

/// Whether the node has a connected resolver now.
pub(super) fn has_resolver(machine: &Machine) -> Result<bool, Failure> {
    Ok(machine.service.is_some() && load(&machine.config)?.resolver.is_some())
}

/// Follows or migrates the entries of a connected resolver if an option or the user says so. Without an option, a failure
/// is a warning.
pub(super) async fn take_entries(
    setup: &Options,
    consent: Consent,
    unconnected: Option<Unconnected>,
    user: &impl User,
) -> Result<(), Failure> {
    if setup.follow {
        let edits = Edits::of_flag(setup.allow_edits);
        return Box::pin(entries::follow_here(setup.share, edits, unconnected, user)).await;
    }
    if !(setup.migrate || setup.is_guided) || adguard::runs_here() {
        return Ok(());
    }

    if !setup.migrate {
        match entries::can_offer_following().await {
            Ok(true) => {
                let offered = Box::pin(entries::offer_here(consent, unconnected, user)).await;
                return optional(offered, "dns follow", user);
            }
            Ok(false) => {}
            Err(failure) => return optional(Err(failure), "dns follow", user),
        }
    }

    let arguments = Migrate {
        yes: setup.migrate,
        share: setup.share,
        caller: Caller::Step(Scope::All),
        ..Migrate::default()
    };
    let migrated = Box::pin(migration::at_setup(&arguments, unconnected, user)).await;
    if setup.migrate {
        return migrated;
    }
    optional(migrated, "migrate", user)
}

/// Warns if an option asks for the entries of a resolver that the node cannot query.
pub(super) fn warn_of_local_entries(
    machine: &Machine,
    setup: &Options,
    user: &impl User,
) -> Result<(), Failure> {
    if !(setup.follow || setup.migrate) {
        return Ok(());
    }
    if let Some(obstacle) = load(&machine.config)?.connection.obstacle {
        user.warn(&format!(
            "the resolver's own entries are not followed, shared or migrated, because {}; to move them into the \
             cluster, run `router-hosts migrate --accept-differences`",
            obstacle.fact()
        ));
    }
    Ok(())
}

/// Offers to share the rewrites of an AdGuard Home in front of the resolver. A script only gets the command.
pub(super) async fn offer_front(setup: &Options, user: &impl User) -> Result<(), Failure> {
    if setup.is_guided {
        let shared = adguard::in_front(setup.login_file.as_deref(), user).await;
        return optional(shared, "migrate --url", user);
    }
    adguard::note_front(user).await
}

/// Turns the failure of an offered step into a warning. Ctrl-C stays a failure.
pub(super) fn optional(
    result: Result<(), Failure>,
    step: &str,
    user: &impl User,
) -> Result<(), Failure> {
    match result {
        Err(failure) if failure.exit != Exit::Interrupted => {
            let hint = failure.hint.unwrap_or_else(|| "correct that".to_owned());
            user.warn(&format!(
                "only the step `router-hosts {step}` has failed: {}; {hint}",
                failure.message
            ));
            Ok(())
        }
        result => result,
    }
}
