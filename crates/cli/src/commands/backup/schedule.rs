//! Runs `backup schedule`. The daily command runs outside the node, so a share that hangs does not disturb the node.

use super::create;
use super::retention::KEEP;
use crate::args::backup::Schedule;
use crate::commands::join::absolute;
use crate::commands::machine::service::{DailyBackup, Service};
use crate::commands::with_client;
use crate::output::{BackupScheduled, BackupUnscheduled};
use client::command::{ended, output_without_settings, settings};
use client::flags::Global;
use client::settings::{Settings, Source};
use proto::convert::Consistency;
use reports::failure::{Failure, escaped, reasons};
use std::path::Path;
use std::process::ExitCode;

pub(super) fn run(arguments: &Schedule, global: &Global) -> ExitCode {
    let Some(directory) = &arguments.directory else {
        let output = output_without_settings(global);
        let removed =
            service().and_then(|service| service.map_or(Ok(false), Service::unschedule_backup));
        return ended(
            &output,
            removed.and_then(|removed| output.report(&BackupUnscheduled { removed })),
        );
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
        let file = create::run(
            directory,
            Some(keep),
            Consistency::Linearizable,
            client,
            output,
        )
        .await?;
        let installed = service
            .map(|service| service.schedule_backup(&daily))
            .transpose()?;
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
