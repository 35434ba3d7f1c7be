//! The steps that `init`, `join`, `dns connect` and `router add` offer in a terminal after their own work has succeeded.
//!
//! No packet goes to the gateway unless the user types its kind: Enter skips that offer.

use super::own_node::terminal::Terminal;
use super::prompt::{self, Confirmation};
use super::router;
use crate::args::router::{Add, KINDS, Router};
use client::output::{Format, Output, to_stderr};
use client::signals::Interrupt;
use machine::migration::{self, Unconnected};
use machine::setup::{NextSteps, Options};
use reports::failure::{Exit, Failure};
use std::net::IpAddr;

/// Offers to migrate the entries of this machine's resolver, and then to add the gateway as a router.
pub(super) async fn after_init(
    setup: &Options,
    unconnected: Option<Unconnected>,
    output: &Output,
) -> Result<(), Failure> {
    let Some(next) = next_steps(setup, output)? else {
        return Ok(());
    };
    migrate_here(&next, unconnected, output).await?;
    optional(add_gateway(&next, output).await, output)
}

/// Offers to migrate the entries of this machine's resolver.
pub(super) async fn after_join(
    setup: &Options,
    unconnected: Option<Unconnected>,
    output: &Output,
) -> Result<(), Failure> {
    match next_steps(setup, output)? {
        Some(next) => migrate_here(&next, unconnected, output).await,
        None => Ok(()),
    }
}

/// Offers to share the list of a Pi-hole whose connection has just changed.
pub(super) async fn after_connect(output: &Output) -> Result<(), Failure> {
    if !has_user(output) || !migration::can_offer_sharing() {
        return Ok(());
    }
    let offered = Box::pin(migration::offer_here(None, &Terminal(output))).await;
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

/// Whether somebody is there to answer, and the options allow further questions.
pub(super) fn is_wanted(setup: &Options, output: &Output) -> bool {
    has_user(output) && !setup.yes && setup.connect != Some(false)
}

fn next_steps(setup: &Options, output: &Output) -> Result<Option<NextSteps>, Failure> {
    if !is_wanted(setup, output) {
        return Ok(None);
    }
    NextSteps::after(setup)
}

async fn migrate_here(
    next: &NextSteps,
    unconnected: Option<Unconnected>,
    output: &Output,
) -> Result<(), Failure> {
    // A migration would connect the resolver, which the user may just have declined.
    if !next.has_resolver {
        return Ok(());
    }
    optional(
        Box::pin(migration::offer_here(unconnected, &Terminal(output))).await,
        output,
    )
}

async fn add_gateway(next: &NextSteps, output: &Output) -> Result<(), Failure> {
    let Some(gateway) = next.gateway else {
        return Ok(());
    };
    let Some(kind) = ask_for_kind(gateway).await? else {
        return Ok(());
    };
    let again =
        format!("to repeat this step, run `router-hosts router add {gateway} --kind {kind}`");
    let command = Router::Add(Box::new(Add {
        address: gateway.to_string(),
        kind,
        ..Add::default()
    }));
    let mut client = next.client.client(Vec::new(), None).await?;
    let added = Box::pin(router::run(command, &mut client, output)).await;
    added.map_err(|mut failure| match failure.hint.take() {
        Some(hint) if failure.exit != Exit::Interrupted => failure.hint(format!("{hint}; {again}")),
        _ => failure.hint(again),
    })
}

/// The typed value for `router add --kind`; `None` if the user skips the router.
async fn ask_for_kind(gateway: IpAddr) -> Result<Option<String>, Failure> {
    let kinds = KINDS.join(", ");
    to_stderr(&format!(
        "\nGive the names to the router {gateway} now? The kinds are:\n  {kinds}\n"
    ));
    let mut interrupt = Interrupt::watch();
    for _ in 0..ATTEMPTS_MAX {
        let typed = prompt::line("Type its kind, or press Enter to skip: ", &mut interrupt).await?;
        let word = typed.trim().to_ascii_lowercase();
        if KINDS.contains(&word.as_str()) {
            return Ok(Some(word));
        }
        if matches!(word.as_str(), "" | "n" | "no") {
            break;
        }
        to_stderr("That is none of the listed kinds.\n");
    }
    Ok(None)
}

/// Answers that are no kind, after which the router is skipped.
const ATTEMPTS_MAX: usize = 3;
