//! Runs `router-hosts router`.

mod existing;
mod installation;

use super::new_request;
#[cfg(feature = "node")]
use super::own_node::terminal::Terminal;
use crate::args::router::{Add, FRITZBOX, Router};
use client::Client;
use client::flags::Entries;
use client::output::{Format, Output};
use client::router::remove;
use client::signals::Interrupt;
use hosts::trust::RouterKind;
use installation::{Wanted, install};
#[cfg(feature = "node")]
use machine::{following, setup};
use proto::cluster::{self as pb, AddRouterRequest};
use proto::convert::router_address;
use reports::escape_controls;
use reports::existing::WithChanged;
use reports::failure::{Failure, reasons};
use reports::router::setup::{first_names, step};
use reports::router::{Routers, add_command, steps_text};
use resolver_control::ssh::receiver;
use std::collections::BTreeSet;

pub(super) async fn run(
    command: Router,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    if let Router::Add(arguments) = &command
        && arguments.follows()
    {
        require_followable(arguments)?;
    }
    match command {
        Router::Add(arguments) if arguments.kind == FRITZBOX => {
            let site = arguments.site.as_deref();
            output.report(&WithChanged {
                report: client.fritzbox_settings(&arguments.address, site).await?,
                changed: false,
            })
        }
        Router::Add(arguments) => add(*arguments, client, output).await,
        Router::List => {
            let status = client.status_without_hashes().await?;
            output.report(&Routers(status.routers_and_access_points()))
        }
        Router::Remove { name, names } => {
            output.report(&remove(&name, names.drop_names, client, output).await?)
        }
    }
}

pub(super) async fn add(
    arguments: Add,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let with_receiver = RouterKind::parse(&arguments.kind).filter(|kind| kind.has_receiver());
    let is_ordered = arguments.follows();
    if arguments.if_not_exists
        && let Some(found) = existing::find(&arguments, client).await?
    {
        #[cfg(feature = "node")]
        if is_ordered {
            let name = client.router(&arguments.address).await?.name;
            // A node that restarts would wait for this client.
            client.disconnect();
            let user = &Terminal(output);
            if Box::pin(setup::follow_router(
                &name,
                arguments.entries,
                None,
                None,
                user,
            ))
            .await?
            {
                return output.report(&WithChanged::created(found.into_view()));
            }
        }
        return output.report(&found);
    }
    let request = AddRouterRequest {
        address: arguments.address,
        kind: arguments.kind,
        name: arguments.name.unwrap_or_default(),
        site: arguments.site,
        ssh_port: arguments.port.map_or(0, u32::from),
        user: arguments.user.unwrap_or_default(),
        host_key: arguments.host_key.unwrap_or_default(),
        domains: arguments.domain,
        only_create: false,
    };
    let mut earlier = None;
    if with_receiver.is_some() && !request.host_key.is_empty() {
        earlier = require_stored(&request.address, client).await?;
    }
    let mut interrupt = Interrupt::watch();
    let logs_in = !arguments.print && request.host_key.is_empty();
    let (mut stored, login) = match with_receiver {
        Some(kind) if logs_in => {
            let wanted = Wanted {
                kind,
                needs_copy: is_ordered,
                may_follow: !arguments.no_wait && arguments.entries != Some(Entries::Leave),
            };
            let (stored, login) = install(request, wanted, client, output, &mut interrupt).await?;
            earlier.clone_from(&login.earlier);
            (stored, Some(login))
        }
        _ => (client.add_router(request, &new_request()?).await?, None),
    };
    // An access point stays one, although `--kind` says `openwrt`.
    let stored_kind = RouterKind::parse(&stored.router.kind);
    if let Some(kind) = stored_kind.filter(|kind| kind.has_receiver())
        && arguments.print
    {
        let script = receiver::script(kind, &stored.public_keys);
        let next = format!(
            "{} --host-key 'ssh-ed25519 KEY'",
            add_command(&stored.router)
        );
        stored.report.steps = vec![
            step(
                "Paste into a shell of root on the router",
                script.trim_end(),
            ),
            step("Then run here, with the host key that it has printed", next),
        ];
    }
    if arguments.print || arguments.no_wait {
        output.warn(&stored.report.warnings);
        return output.report(&WithChanged::created(stored.report));
    }
    // With JSON, a program reads a failure from standard error. It gets the steps with `--print`.
    let is_early = output.format() != Format::Json;
    if is_early && !stored.report.steps.is_empty() {
        output.note(&escape_controls(&steps_text(&stored.report.steps)));
    }
    let mut shown = BTreeSet::new();
    let mut warn = |all: &[String]| output.warn(all.iter().filter(|&it| shown.insert(it.clone())));
    if is_early {
        warn(&stored.report.warnings);
    }
    let (bar, key) = (
        output.waiting("waiting for the router's answer"),
        new_request()?,
    );
    let progress =
        |sentence: &str| bar.set_message(format!("waiting: {}", escape_controls(sentence)));
    let meanwhile = |all: &[String]| {
        if is_early {
            bar.suspend(|| warn(all));
        }
    };
    let added = tokio::select! {
        added = client.wait_for_router(&stored, &key, progress, meanwhile) => added,
        () = interrupt.comes() => Err(interrupted(&format!("{} is stored, and unchecked", stored.router.name))),
    };
    drop(bar);
    let mut added = added?;
    let is_followed = earlier.as_ref().is_some_and(is_followed);
    // A reset takes the permission to edit.
    let lacks_consent = login
        .as_ref()
        .is_some_and(|login| !(is_followed && login.allows_edits));
    #[cfg(feature = "node")]
    let has_user = super::offer::has_user(output);
    #[cfg(feature = "node")]
    let follows_by_default = arguments.entries.is_none()
        && stored_kind.is_some_and(RouterKind::is_copy)
        && (!earlier.as_ref().is_some_and(had_copy) || (lacks_consent && has_user));
    #[cfg(feature = "node")]
    let will_follow = is_ordered || (follows_by_default && following::require_own_node().is_ok());
    #[cfg(not(feature = "node"))]
    let will_follow = false;
    // The names of a followed router are entered in the router.
    if is_followed || will_follow {
        added.steps.retain(|step| *step != first_names());
    }
    warn(&added.warnings);
    output.report(&WithChanged::created(added))?;
    if is_followed
        && earlier
            .as_ref()
            .is_some_and(|earlier| is_reset(earlier, &stored.router))
    {
        output.note(AFTER_RESET);
        if lacks_consent && !will_follow && arguments.entries.is_none() {
            output.note(READ_ONLY_AFTER_RESET);
        }
    }
    drop(interrupt);
    #[cfg(feature = "node")]
    machine::lan::repeat_if_wrong(client, &Terminal(output)).await;
    #[cfg(feature = "node")]
    if is_ordered || follows_by_default {
        // A node that restarts would wait for this client.
        client.disconnect();
        let name = &stored.router.name;
        let user = &Terminal(output);
        let (login, unconnected) = login.map(|login| (login.client, login.unconnected)).unzip();
        let unconnected = unconnected.flatten();
        if is_ordered {
            Box::pin(setup::follow_router(
                name,
                arguments.entries,
                login,
                unconnected,
                user,
            ))
            .await?;
        } else {
            let router = setup::NewRouter {
                name,
                login,
                unconnected,
                has_user,
                is_followed,
            };
            setup::take_from_router(router, user).await?;
        }
    }
    Ok(())
}

fn is_followed(router: &pb::Router) -> bool {
    router.report.as_ref().and_then(|report| report.follows) == Some(true)
}

/// After `--print`, the cluster has a router that has got no names yet.
fn had_copy(router: &pb::Router) -> bool {
    !router.host_key.is_empty() && !router.is_access_point()
}

/// A reset or a replacement gives a router a new host key.
fn is_reset(earlier: &pb::Router, present: &pb::Router) -> bool {
    !earlier.host_key.is_empty() && earlier.host_key != present.host_key
}

const AFTER_RESET: &str = "The cluster still follows this router, and keeps the names that it had before its reset. To edit \
    them there, restore its backup, or enter them again. Its other settings, such as DHCP, do not return by themselves.";

const READ_ONLY_AFTER_RESET: &str = "It is read-only now. To allow edits, run this command with `--entries follow`, as root on a node.";

/// Refuses `--entries` before anything changes.
fn require_followable(arguments: &Add) -> Result<(), Failure> {
    let kind = &arguments.kind;
    if !RouterKind::parse(kind).is_some_and(RouterKind::is_copy) {
        let message = format!(
            "--entries needs a router with a copy: no node can read the entries of the kind {kind}"
        );
        return Err(Failure::usage(message));
    }
    if arguments.print || arguments.no_wait {
        return Err(Failure::usage(
            "following needs a router that answers: omit --entries, or --print and --no-wait",
        ));
    }
    #[cfg(feature = "node")]
    let own_node = following::require_own_node();
    #[cfg(not(feature = "node"))]
    let own_node: Result<(), Failure> = Err(Failure::of(
        reasons::NEEDS_NODE,
        "cannot follow a router: this binary has only the client",
    ));
    own_node.map_err(|failure| failure.hint("--entries needs root on a node with a service"))
}

/// Returns the stored router. Refuses a host key for any other one: its new row would have another key than the pasted one.
async fn require_stored(address: &str, client: &mut Client) -> Result<Option<pb::Router>, Failure> {
    let status = client.status_without_hashes().await?.answer;
    // The node explains an invalid address.
    let Some(wanted) = router_address(address) else {
        return Ok(None);
    };
    let mut routers = status.routers_and_access_points();
    if let Some(stored) = routers.find(|router| router_address(&router.address) == Some(wanted)) {
        return Ok(Some(stored.clone()));
    }
    let message =
        format!("there is no router {address}, so the cluster has no key that it accepts");
    Err(Failure::of(reasons::ROUTER_NOT_FOUND, message)
        .hint("run the command with --print instead of --host-key, and paste its lines again"))
}

fn interrupted(state: &str) -> Failure {
    Failure::of(reasons::INTERRUPTED, format!("interrupted: {state}")).hint("run the command again")
}
