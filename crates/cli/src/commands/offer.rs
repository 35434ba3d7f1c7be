//! The steps that `init`, `dns connect` and `router add` offer in a terminal after their own work has succeeded.

use super::own_node::terminal::Terminal;
use super::prompt::Confirmation;
use super::router;
use crate::args::router::Add;
use client::output::{Format, Output};
use machine::migration;
use machine::setup::{self, Gateway, Started};
use reports::failure::{Exit, Failure};

/// Adds the router that the user has chosen.
pub(super) async fn after_init(started: Started, output: &Output) -> Result<(), Failure> {
    optional(add_gateway(started, output).await, output)
}

/// Offers to share the list of a Pi-hole or AdGuard Home whose connection has just changed.
pub(super) async fn after_connect(output: &Output) -> Result<(), Failure> {
    if !has_user(output) {
        return Ok(());
    }
    let user = &Terminal(output);
    if migration::can_offer_sharing() {
        optional(Box::pin(setup::offer_for_pihole(user)).await, output)?;
    }
    let offered = Box::pin(migration::adguard::offer::after_connection(user)).await;
    optional(offered, output)
}

/// Turns the failure of an offered step into a warning, because the command itself has succeeded. Ctrl-C stays a failure.
pub(super) fn optional(step: Result<(), Failure>, output: &Output) -> Result<(), Failure> {
    match step {
        Err(failure) if failure.exit != Exit::Interrupted => {
            let hint = failure
                .hint
                .map(|hint| format!("; {hint}"))
                .unwrap_or_default();
            output.warn([format!(
                "only this optional step has failed: {}{hint}",
                failure.message
            )]);
            Ok(())
        }
        step => step,
    }
}

/// Whether a person reads the output, and can answer a question.
pub(super) fn has_user(output: &Output) -> bool {
    Confirmation::given().has_terminal() && output.format() == Format::Table && !output.is_quiet()
}

async fn add_gateway(started: Started, output: &Output) -> Result<(), Failure> {
    let Some(Gateway {
        address: gateway,
        kind,
    }) = started.router
    else {
        return Ok(());
    };
    let again =
        format!("to repeat this step, run `router-hosts router add {gateway} --kind {kind}`");
    let arguments = Add {
        address: gateway.to_string(),
        kind: kind.to_owned(),
        ..Add::default()
    };
    let mut client = started.client.client(Vec::new(), None).await?;
    let added = Box::pin(router::add(
        arguments,
        router::Caller::Setup,
        &mut client,
        output,
    ))
    .await;
    added.map_err(|mut failure| match failure.hint.take() {
        Some(hint) if failure.exit != Exit::Interrupted => failure.hint(format!("{hint}; {again}")),
        _ => failure.hint(again),
    })
}
