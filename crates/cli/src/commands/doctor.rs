//! Runs `router-hosts doctor`.

use client::Client;
use client::output::{Format, Output};
use proto::convert::Consistency;
use reports::escape_controls;
use reports::failure::{Exit, Failure, reasons};

pub(super) async fn run(client: &mut Client, output: &Output) -> Result<(), Failure> {
    let status = client.status_without_hashes().await?;
    let names = match client.show_failover(None, Consistency::Local).await {
        Ok(shown) => Some(shown.names),
        Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
        Err(Failure { message, .. }) => {
            let warning = format!("warning: the failover names are unknown: {message}");
            output.note(&escape_controls(&warning));
            None
        }
    };
    let doctor = client::doctor::examine(&status, names.as_deref());
    output.report(&doctor)?;
    let Some(danger) = doctor.danger else {
        return Ok(());
    };
    let mut failure = Failure::of(reasons::AT_RISK, danger);
    // For a person, a risk is no error: one machine may be all that they want.
    failure.data.is_reported = output.format() == Format::Table && !doctor.has_ended;
    Err(failure)
}
