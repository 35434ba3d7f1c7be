//! Runs `router-hosts doctor`.

use client::Client;
use client::flags::Global;
use client::output::{Format, Output};
use proto::convert::Consistency;
use reports::doctor::{Details, Doctor, Overview};
use reports::escape_controls;
use reports::failure::{Exit, Failure, reasons};
use std::time::Duration;

#[cfg_attr(
    not(feature = "node"),
    expect(unused_variables, reason = "only a node probes")
)]
pub(super) async fn run(
    global: &Global,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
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

    // A person reads the table during the probe. It rests on the result of the last probe.
    let is_terminal = output.format() == Format::Table && output.page().width.is_some();
    let is_probe_due = cfg_select! {
        feature = "node" => super::own_node::lan::is_due(&status, global)?,
        _ => false,
    };
    let mut shown = None;
    if is_terminal && is_probe_due {
        let first = client::doctor::examine(&status, names.as_deref());
        output.report(&Overview(&first))?;
        shown = Some(first);
    }
    #[cfg(feature = "node")]
    let status = super::own_node::lan::probe(status, global, client, output).await?;

    let mut doctor = client::doctor::examine(&status, names.as_deref());
    client::doctor::try_internet(client, &status, Duration::ZERO, &mut doctor).await?;
    client::doctor::find_lost_dhcp(client, &status, &mut doctor).await?;
    match shown {
        Some(shown) => complete(&shown, &doctor, output)?,
        None => output.report(&doctor)?,
    }
    let Some(danger) = doctor.danger else {
        return Ok(());
    };
    let mut failure = Failure::of(reasons::AT_RISK, danger);
    // For a person, a risk is no error: one machine may be all that they want.
    failure.data.is_reported = output.format() == Format::Table && !doctor.has_ended;
    Err(failure)
}

/// Prints the rest of `doctor` after the overview of `shown`, or all of it if that overview is outdated.
fn complete(shown: &Doctor, doctor: &Doctor, output: &Output) -> Result<(), Failure> {
    if output.text(&Overview(shown)) == output.text(&Overview(doctor)) {
        return output.report(&Details(doctor));
    }
    output.note("The probe has changed the table.\n");
    output.report(doctor)
}
