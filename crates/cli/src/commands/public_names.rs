//! Tells a person before a change which public answers it hides.

use super::prompt::{self, Confirmation};
use client::Client;
use client::output::end_progress;
use hosts::HostFields;
use reports::escape_controls;
use reports::failure::{Exit, Failure, reasons};

/// Asks in a terminal whether to add `row`, if a resolver would then lose public answers that the row is not about. A
/// script gets the same words as a warning. Returns the warnings that it has shown.
///
/// # Errors
/// The answer is no.
pub(super) async fn confirm(row: &HostFields, client: &mut Client) -> Result<Vec<String>, Failure> {
    if !Confirmation::given().has_terminal() || client.session().is_some() {
        return Ok(Vec::new());
    }
    let hidden = match client.preview_hidden(row).await {
        Ok(hidden) => hidden,
        Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
        // The change itself fails for the same reason, or has these warnings.
        Err(failure) => {
            tracing::info!(failure = failure.message, "cannot foresee the warnings");
            Vec::new()
        }
    };
    if hidden.is_empty() {
        return Ok(hidden);
    }

    end_progress();
    let lines = hidden
        .iter()
        .map(|text| format!("warning: {}\n", escape_controls(text)));
    let question = format!("{}Add {}?", String::from_iter(lines), row.name());
    if !prompt::agrees(&question).await? {
        return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
    }
    Ok(hidden)
}
