//! Runs `backup schedule`. The daily command runs outside the node, so a share that hangs does not disturb the node.

use super::create;
use super::retention::KEEP;
use crate::args::backup::Schedule;
use crate::commands::join::absolute;
use crate::commands::machine::service::{DailyBackup, Service, is_scheduled};
use crate::commands::{new_request, with_client};
use crate::output::{BackupScheduled, BackupUnscheduled};
use client::Client;
use client::command::{ended, in_one_thread, output_without_settings, settings};
use client::flags::Global;
use client::output::{Notes, Output};
use client::settings::{Settings, Source};
use proto::cluster::NewSchedule;
use proto::cluster::change_setting_request::Change;
use proto::convert::Consistency;
use reports::failure::{Failure, escaped, reasons};
use reports::harmless;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

pub(super) fn run(arguments: &Schedule, global: &Global) -> ExitCode {
    let Some(directory) = &arguments.directory else {
        return match arguments.off {
            true => turn_off(global),
            false => with_client(global, false, async |client, output| {
                let backups = client.status_without_hashes().await?.backup;
                output.report(&backups.ok_or_else(|| {
                    Failure::of(
                        reasons::UNIMPLEMENTED,
                        "the node that answers does not know the schedule",
                    )
                })?)
            }),
        };
    };
    with_client(global, false, async |client, output| {
        let service = if arguments.no_service {
            None
        } else {
            service()?
        };
        let keep = arguments.keep.unwrap_or(KEEP);
        let daily = daily(directory, keep, &settings(global)?)?;
        let cut = daily.words.iter().find(|word| word.contains('#'));
        if let Some(word) = cut.filter(|_| service != Some(Service::Systemd)) {
            return Err(Failure::usage(format!(
                "a crontab cannot name {word}, because busybox ends the line at `#`: name a link without it"
            )));
        }
        // Nothing is installed that does not work now.
        let all = Consistency::Linearizable;
        let quiet = Output::new(
            None,
            Notes {
                quiet: true,
                ..global.notes()
            },
        );
        create::run(directory, Some(u32::MAX), all, client, &quiet).await?;
        let installed = service
            .map(|service| service.schedule_backup(&daily))
            .transpose()?;
        store(daily.directory.clone(), arguments.within, client, output).await?;
        // This one has the schedule, too.
        let file = create::run(directory, Some(keep), all, client, output).await?;
        let has_key = file.has_authority_key;
        output.report(&BackupScheduled {
            file,
            installed,
            crontab_line: daily.crontab_line(),
        })?;
        if installed.is_none() && !arguments.no_service {
            let message = "neither systemd nor procd runs here, so no daily backup is installed";
            return Err(
                Failure::of(reasons::SERVICE, message).hint("add the printed line to a crontab")
            );
        }
        if has_key {
            output.note(
                "if you have not saved the recovery key yet, do it now: `router-hosts backup key`",
            );
        }
        Ok(())
    })
}

/// Stores the schedule in the cluster. One with a member of an earlier version gets it from a later run of the timer.
pub(super) async fn store(
    directory: String,
    within: Option<Duration>,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let within_seconds = within.map_or(0, |time| {
        u32::try_from(time.as_secs().max(1)).unwrap_or(u32::MAX)
    });
    let change = Change::Schedule(NewSchedule {
        directory,
        within_seconds,
    });
    match client.change_setting(change, &new_request()?).await {
        Err(failure) if is_of_old_node(&failure) => {
            output.note(&harmless(&format!(
                "warning: no alarm is raised if the backups end: {}",
                failure.message
            )));
            Ok(())
        }
        stored => stored.map(drop),
    }
}

fn is_of_old_node(failure: &Failure) -> bool {
    ["OLD_MEMBER", "OLD_LEADER", reasons::UNIMPLEMENTED.reason()].contains(&&*failure.reason)
}

/// Removes the timer, which needs no cluster, and then the schedule of the cluster.
fn turn_off(global: &Global) -> ExitCode {
    let output = output_without_settings(global);
    let timer = if is_scheduled(None) {
        service()
    } else {
        Ok(None)
    };
    let removed = timer.and_then(|service| service.map_or(Ok(false), Service::unschedule_backup));
    let result = removed.and_then(|removed| {
        let forget = async {
            let mut client = Client::new(&settings(global)?, global.timeout)?;
            let backups = client.status_without_hashes().await?.backup;
            if backups.is_some_and(|it| it.schedule.is_some()) {
                client
                    .change_setting(Change::Unschedule(true), &new_request()?)
                    .await?;
                output.note("the cluster expects no more backups");
            }
            Ok(())
        };
        if let Err(failure) = in_one_thread(forget) {
            output.note(&harmless(&format!(
                "warning: the cluster may still expect backups: {}",
                failure.message
            )));
        }
        output.report(&BackupUnscheduled { removed })
    });
    ended(&output, result)
}

fn service() -> Result<Option<Service>, Failure> {
    Service::find().map_err(|_| {
        Failure::usage("only root can change the schedule: run the command with sudo, or get a line for your crontab with --no-service")
    })
}

/// The daily command. It names all settings, because it has neither this environment nor this working directory.
fn daily(directory: &Path, keep: u32, settings: &Settings) -> Result<DailyBackup, Failure> {
    let program = std::env::current_exe().map_err(|cause| {
        Failure::of(
            reasons::PROGRAM,
            format!("cannot find this program: {cause}"),
        )
    })?;
    let directory = word(directory)?;
    let mut words = vec![
        word(&program)?,
        "backup".into(),
        "create".into(),
        directory.clone(),
    ];
    words.extend(["--keep".into(), keep.to_string(), "--quiet".into()]);
    if let Some(file) = &settings.file {
        words.extend(["--config".into(), word(file)?]);
    }
    let is_typed = |source: Source| matches!(source, Source::Flag | Source::Environment(_));
    if is_typed(settings.server.source) {
        let servers: Vec<_> = settings
            .server
            .value
            .iter()
            .map(ToString::to_string)
            .collect();
        words.extend(["--server".into(), servers.join(",")]);
    }
    for (flag, setting) in [
        ("--cert", &settings.cert),
        ("--key", &settings.key),
        ("--ca", &settings.ca),
    ] {
        if let Some(path) = setting.value.as_ref().filter(|_| is_typed(setting.source)) {
            words.extend([flag.into(), word(path)?]);
        }
    }
    Ok(DailyBackup { words, directory })
}

/// An absolute path that fits into one line of a unit or a crontab.
fn word(path: &Path) -> Result<String, Failure> {
    match absolute(path)?.into_os_string().into_string() {
        Ok(text) if !text.contains(char::is_control) => Ok(text),
        _ => Err(Failure::usage(format!(
            "a schedule cannot name {}: choose a path in UTF-8 without control characters",
            escaped(&path.to_string_lossy())
        ))),
    }
}
