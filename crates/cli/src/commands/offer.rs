//! Adds the router that `init` has offered in a terminal.

use super::prompt::Confirmation;
use super::router;
use crate::args::router::Add;
use client::output::{Format, Output};
use machine::setup::{Entries, Gateway, Started};
use reports::failure::{Exit, Failure};

/// Adds the router that the user has chosen.
pub(super) async fn after_init(started: Started, output: &Output) -> Result<(), Failure> {
    optional(add_gateway(started, output).await, output)
}

/// Turns the failure of an offered step into a warning, because the command itself has succeeded. Ctrl-C stays a failure.
fn optional(step: Result<(), Failure>, output: &Output) -> Result<(), Failure> {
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
        // The question about the router has included following.
        entries: Some(Entries::Follow),
        ..Add::default()
    };
    let mut client = started.client.client(Vec::new(), None).await?;
    let added = Box::pin(router::add(arguments, &mut client, output)).await;
    added.map_err(|mut failure| match failure.hint.take() {
        Some(hint) if failure.exit != Exit::Interrupted => failure.hint(format!("{hint}; {again}")),
        _ => failure.hint(again),
    })
}
