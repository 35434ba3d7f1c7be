//! The probe of the LAN in `doctor`.

use super::terminal::Terminal;
use client::Client;
use client::command::settings;
use client::doctor::server_list;
use client::flags::Global;
use client::output::Output;
use machine::User as _;
use machine::setup::own_node::config_path;
use reports::failure::{Exit, Failure};
use reports::status::Status;

/// Whether [`probe`] would send one.
pub(in crate::commands) fn is_due(status: &Status, global: &Global) -> Result<bool, Failure> {
    let config = config_path(&settings(global)?);
    Ok(config.is_some_and(|config| machine::lan::is_due(status, &config)))
}

/// Puts the result of a new probe into `status`, if this user can send one.
pub(in crate::commands) async fn probe(
    mut status: Status,
    global: &Global,
    client: &mut Client,
    output: &Output,
) -> Result<Status, Failure> {
    let Some(config) = config_path(&settings(global)?) else {
        return Ok(status);
    };
    let user = Terminal(output);
    match Box::pin(machine::lan::check(client, &status, &config, None, &user)).await {
        Ok(Some(announced)) => {
            if let Some(servers) = server_list(&announced) {
                output.note(&format!("{servers}."));
            }
            let results = &mut status.answer.announced_dns;
            results.retain(|earlier| earlier.site != announced.site);
            results.push(announced);
        }
        Ok(None) => {}
        Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
        Err(Failure { message, .. }) => user.warn(&format!(
            "the DNS servers that devices get now are unknown: {message}"
        )),
    }
    Ok(status)
}
