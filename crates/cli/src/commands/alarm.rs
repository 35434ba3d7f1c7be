//! Runs `router-hosts alarm`: changes and tests the destinations of the cluster, and tests the hooks of this node.

use super::{new_request, prompt, with_client};
use crate::args::alarm::Alarm;
use crate::args::purpose::Purpose;
use client::Client;
use client::flags::Global;
use client::output::Output;
use client::signals::Interrupt;
use proto::cluster::NewDestination;
use proto::cluster::change_setting_request::Change;
use reports::existing::{Unchanged, WithChanged};
use reports::failure::{Failure, reasons};
use reports::status::{Destination, DestinationRemoved, Destinations, Tested};
use std::process::ExitCode;

pub(super) fn run(command: Alarm, global: &Global, purpose: Purpose) -> ExitCode {
    #[allow(unused_mut, unused_assignments, reason = "only a node has hooks")]
    let mut hooks = None;
    #[cfg(feature = "node")]
    if let Alarm::Test { name: None, node } = &command {
        use client::command::{ended, output, settings};
        let settings = settings(global);
        let own = settings
            .as_ref()
            .ok()
            .and_then(machine::setup::own_node::config_path);
        // A node that was set up by hand may have no client.
        let has_client = settings.as_ref().is_ok_and(|it| it.cert.value.is_some());
        hooks = node
            .clone()
            .or(own)
            .map(|path| super::own_node::alarm_hooks::test(&path, node.is_some() || !has_client));
        if let Some(hooks) = hooks.take_if(|_| node.is_some() || !has_client) {
            let output = output(global, &settings);
            let report = |hooks| {
                output.report(&Tested {
                    hooks,
                    ..Tested::default()
                })
            };
            return ended(&output, hooks.and_then(report));
        }
    }
    with_client(global, purpose, async |client, output| match command {
        Alarm::Add {
            url,
            name,
            after,
            summary,
            heartbeat,
            if_not_exists,
        } => {
            let url = match url.as_str() {
                "-" => prompt::secret("Paste the URL: ", &mut Interrupt::watch()).await?,
                _ => url,
            };
            let new = NewDestination {
                url,
                name: name.unwrap_or_default(),
                after_seconds: after.map(|time| u32::try_from(time.as_secs()).unwrap_or(u32::MAX)),
                heartbeat,
                summary,
            };
            if if_not_exists && let Some(found) = find(new.clone(), client).await? {
                let object = format!("the destination {}", found.name);
                return output.report(&Unchanged::new(object, found));
            }
            let bar = output.waiting("sending a test from each node");
            let tested = client.add_destination(new, &new_request()?).await;
            drop(bar);
            let added = WithChanged::created(tested?);
            output.report(&added)?;
            require_reached(&added.report)
        }
        Alarm::List => output.report(&Destinations(
            client.status_without_hashes().await?.destinations,
        )),
        Alarm::Remove { name } => {
            client
                .change_setting(Change::Remove(name.clone()), &new_request()?)
                .await?;
            output.report(&DestinationRemoved { removed: name })
        }
        Alarm::Test { name, .. } => test(&name.unwrap_or_default(), hooks, client, output).await,
    })
}

/// The stored destination with the name of `wanted`. The node refuses if it has other values.
async fn find(wanted: NewDestination, client: &mut Client) -> Result<Option<Destination>, Failure> {
    let answer = client
        .change_setting(Change::Find(wanted), &new_request()?)
        .await?;
    Ok(answer.value.destination.map(Destination::from))
}

/// `hooks` is the result of the hooks of this user's node, if there is one.
async fn test(
    name: &str,
    hooks: Option<Result<Vec<String>, Failure>>,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let (is_node, hooks) = (hooks.is_some(), hooks.unwrap_or(Ok(Vec::new())));
    let bar = output.waiting("sending a test from each node");
    let tested = client.test_destinations(name, None).await;
    drop(bar);
    let deliveries = match tested {
        // Hooks need neither a running node nor this version.
        Err(Failure { message, .. }) if is_node => {
            let untested = format!("no destination is tested: {message}");
            if hooks == Ok(Vec::new()) {
                return Err(Failure::usage(format!(
                    "this node has no alarm hook, and {untested}"
                )));
            }
            // The error of a hook stands alone: with `-f json`, scripts parse it.
            hooks.clone()?;
            output.note(&reports::escape_controls(&format!("warning: {untested}")));
            Vec::new()
        }
        tested => tested?,
    };
    if deliveries.is_empty() && hooks == Ok(Vec::new()) {
        return Err(Failure::usage(
            "the cluster has no destination, and this user has no alarm hook: add one with `router-hosts alarm add URL`",
        ));
    }
    let tested = Tested {
        added: None,
        deliveries,
        hooks: hooks.clone().unwrap_or_default(),
    };
    if hooks.is_ok() || !tested.deliveries.is_empty() {
        output.report(&tested)?;
        require_reached(&tested)?;
    }
    hooks.map(drop)
}

fn require_reached(tested: &Tested) -> Result<(), Failure> {
    match tested.unreached().join(", ").as_str() {
        "" => Ok(()),
        names => Err(Failure::of(
            reasons::NOT_DELIVERED,
            format!("no node has reached {names}"),
        )),
    }
}
