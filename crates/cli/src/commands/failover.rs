//! Runs `router-hosts failover` and `explain`.

use super::host::resolve;
use super::prompt::confirm_loss;
use super::wait;
use super::without_quorum::consistency_of;
use crate::args::failover::{Explain, Failover, ListSite, OfMachines};
use crate::args::host::HostRef;
use client::output::{Format, Output};
use client::{Client, View};
use hosts::failover::{ExpectedList, FailoverCommand, SetFailover};
use reports::escape_controls;
use reports::failover::OneName;
use reports::failure::Failure;

pub(super) async fn run(
    command: Failover,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let was_staging = client.session().is_some();
    client.enter(None);
    let mut expected = None;
    let (command, flags) = match command {
        Failover::Show { name, read } => {
            let consistency = consistency_of(read, client).await?;
            let names = client.show_failover(name.as_ref(), consistency).await?;
            return match name {
                Some(_) => output.report(&OneName(names)),
                None => output.report(&names),
            };
        }
        Failover::Set(set) => {
            let command = set.command().map_err(Failure::usage)?;
            let name = HostRef::Name(set.name.clone());
            match set.site {
                Some(_) => set.moves.give_to(client),
                None => set.moves.of_rows(client, resolve::selector(&name)),
            }
            // With `--request-since`, an earlier attempt may have made the change.
            if !set.yes && set.change.request_since.is_none() {
                confirm_losses(&command, client).await?;
            }
            expected = set.if_version.map(ExpectedList::Version);
            (FailoverCommand::Set(command), set.change)
        }
        Failover::Drain(OfMachines {
            machines,
            name,
            change,
        }) => (FailoverCommand::drain(machines).limited_to(name), change),
        Failover::Resume(OfMachines {
            machines,
            name,
            change,
        }) => (FailoverCommand::resume(machines).limited_to(name), change),
        Failover::Return { name, site, change } => match site {
            Some(ListSite(site)) => (FailoverCommand::ReturnList { name, site }, change),
            None => (FailoverCommand::Return { name }, change),
        },
        Failover::Delete { name, site, change } => (FailoverCommand::Delete { name, site }, change),
    };
    if was_staging {
        output.note("note: this change is not staged in the edit session; it takes effect at once");
    }
    let request = wait::request(&flags, client)?;
    let is_exclusive = matches!(&command, FailoverCommand::Set(set) if set.mode().is_exclusive());
    output.committed(client.change_failover(command, expected, &request).await?)?;
    if is_exclusive {
        output.note(NO_FENCING);
    }
    Ok(())
}

const NO_FENCING: &str = "note: there is no fencing. After a power cut or a cut link, a site can answer with the former primary \
    until its node has caught up, so keep that server from accepting writes";

pub(super) async fn explain(
    Explain { name, read }: Explain,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    client.enter(None);
    let consistency = consistency_of(read, client).await?;
    let mut explanation = client.explain(&name, consistency).await?;
    if output.format() == Format::Table && !name.wildcard {
        let view = View {
            consistency,
            at: None,
        };
        let hosts = client.hosts_named(&name.hostname, view).await?;
        explanation.add_homes(&name, &hosts.value);
    }
    if output.format() == Format::Table {
        explanation.add_disabled(&client.status_without_hashes().await?.answer.nodes);
    }
    output.report(&explanation)
}

/// Asks whether to go on, if the lists of other sites would lose something by `set`.
async fn confirm_losses(set: &SetFailover, client: &mut Client) -> Result<(), Failure> {
    let losses = client.preview_failover(set).await?.losses;
    if losses.is_empty() {
        return Ok(());
    }
    let loss = format!(
        "This weakens the list of another site:\n{}",
        losses.join("\n")
    );
    confirm_loss(&escape_controls(&loss), "Set it all the same?").await
}
