//! Runs `backup schedule`. The daily command runs outside the node, so a share that hangs does not disturb the node.

use super::create::{self, Keep};
use super::folder::Folder;
use super::retention;
use crate::args::own_node::backup::Schedule;
use crate::args::purpose::Purpose;
use crate::commands::{new_request, with_client};
use crate::output::BackupFile;
use crate::output::backup::schedule::{BackupScheduled, BackupUnscheduled};
use client::Client;
use client::client_files::absolute;
use client::command::{ended, in_one_thread, output_without_settings, settings};
use client::flags::Global;
use client::output::{Notes, Output};
use client::settings::{Settings, Source};
use hosts::backup::FileName;
use machine::backup::{DailyBackup, is_scheduled, scheduled_keep};
use machine::system::image_backups;
use machine::system::{Service, require_linux};
use node_config::image::is_image;
use proto::cluster::NewSchedule;
use proto::cluster::change_setting_request::Change;
use proto::convert::Consistency;
use reports::escape_controls;
use reports::existing::{Existing, WithChanged};
use reports::failure::{Failure, escaped, reasons};
use std::path::Path;
use std::process::ExitCode;

/// How many backups a new schedule keeps without `--keep`.
const KEEP: u32 = 14;

pub(super) fn run(arguments: &Schedule, global: &Global) -> ExitCode {
    let Some(directory) = &arguments.directory else {
        return match arguments.off {
            true => turn_off(global),
            false => with_client(global, Purpose::Other, async |client, output| {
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
    with_client(global, Purpose::Change, async |client, output| {
        // No crontab can run a command of the image.
        let service = if arguments.no_service && !is_image() {
            None
        } else {
            service()?
        };
        let settings = settings(global)?;
        let daily = daily_command(directory, None, &settings)?;
        if is_image() && image_backups::is_in_no_volume(daily.directory.as_ref()) {
            return Err(Failure::usage(format!(
                "{} is deleted with this container: mount a directory of another disk there, or name one in a volume",
                daily.directory
            )));
        }
        let cut = daily.words.iter().find(|word| word.contains('#'));
        if let Some(word) = cut.filter(|_| matches!(service, None | Some(Service::Procd))) {
            return Err(Failure::usage(format!(
                "a crontab cannot name {word}, because busybox ends the line at `#`: name a link without it"
            )));
        }
        if arguments.if_not_exists
            && let Some(backups) = client.status_without_hashes().await?.backup
            && let Some(found) = backups.schedule
        {
            let mut existing = Existing::new("the backup schedule");
            existing.compare("directory", [&found.directory], [&daily.directory]);
            existing.compare_given("--keep", found.keep, arguments.keep);
            let within = arguments.within.map(|time| time.as_secs().max(1));
            existing.compare_given("--within, in seconds", Some(found.within_seconds), within);
            let unchanged =
                existing.unchanged(found, "omit --if-not-exists to change the schedule")?;
            if service.is_none() || is_scheduled(Some(&daily.directory)) {
                return output.report(&unchanged);
            }
        }
        // Nothing is installed that does not work now.
        let (keep_all, all) = (Keep::Newest(u32::MAX), Consistency::Linearizable);
        let quiet = Output::new(
            None,
            Notes {
                quiet: true,
                ..global.notes()
            },
        );
        let first = create::run(directory, keep_all, all, client, &quiet).await?;
        let old = retention::schedule_of(directory, client).await?;
        let known = old.as_ref().and_then(|it| it.keep);
        let keep = arguments
            .keep
            .or(known.max(scheduled_keep(&daily.directory)));
        let keep = keep.or_else(|| (old.is_none() && has_few(directory, &first)).then_some(KEEP));
        let within = arguments.within.map(|time| time.as_secs().max(1));
        let within = within.or(old.map(|it| it.within_seconds));
        let daily = daily_command(directory, keep, &settings)?;
        let installed = service
            .map(|service| service.schedule_backup(&daily))
            .transpose()?;
        store(daily.directory.clone(), within, keep, client).await?;
        // This one has the schedule, too, and replaces the trial. Only the daily command deletes earlier backups.
        let file = create::run(directory, keep_all, all, client, output).await?;
        if first.is_new && first.path != file.path {
            let remove = move || Ok(std::fs::remove_file(first.path));
            if let Err(cause) = Folder::new(directory, client).run(remove)? {
                output.note(&format!("warning: the test backup stays: {cause}"));
            }
        }
        if node_config::config::path_is_in_memory(directory) {
            output.note(&escape_controls(&format!(
                "warning: {} is in memory, so a reboot deletes all backups: run the command again with a directory on \
                 a disk or a share",
                daily.directory
            )));
        }
        let has_key = file.has_authority_key;
        output.report(&WithChanged::created(BackupScheduled {
            file,
            installed,
            keep,
            crontab_line: daily.crontab_line(),
        }))?;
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

/// Whether the default number would delete none of the backups that are in the directory now.
fn has_few(directory: &Path, newest: &BackupFile) -> bool {
    let name = Path::new(&newest.path).file_name();
    let name = name.and_then(|it| FileName::parse(it.to_str()?));
    let all = name.and_then(|it| retention::list(directory, it).ok());
    // Storing the schedule can add one more.
    all.is_some_and(|all| all.len() < KEEP as usize)
}

/// Stores what the cluster lacks of this machine's timer for `directory`: the schedule, or its number of backups.
pub(super) async fn store_timer(
    directory: String,
    lacks_schedule: bool,
    client: &mut Client,
) -> Result<(), Failure> {
    if !is_scheduled(Some(&directory)) {
        return Ok(());
    }
    let old = retention::schedule_of(directory.as_ref(), client).await?;
    let (known, timer) = (
        old.as_ref().and_then(|it| it.keep),
        scheduled_keep(&directory),
    );
    let can_add_number = old.is_some() && known.is_none() && timer.is_some();
    if lacks_schedule || can_add_number {
        let within = old.map(|it| it.within_seconds);
        store(directory, within, known.max(timer), client).await?;
    }
    Ok(())
}

async fn store(
    directory: String,
    within_seconds: Option<u64>,
    keep: Option<u32>,
    client: &mut Client,
) -> Result<(), Failure> {
    let schedule = NewSchedule {
        directory,
        within_seconds: within_seconds.map_or(0, |it| u32::try_from(it).unwrap_or(u32::MAX)),
        keep: keep.unwrap_or(0),
    };
    client
        .change_setting(Change::Schedule(schedule), &new_request()?)
        .await?;
    Ok(())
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
            output.note(&escape_controls(&format!(
                "warning: the cluster may still expect backups: {}",
                failure.message
            )));
        }
        output.report(&BackupUnscheduled { removed })
    });
    ended(&output, result)
}

fn service() -> Result<Option<Service>, Failure> {
    if is_image() {
        return Ok(Some(Service::Image));
    }
    let hint = "get a line for your crontab with --no-service";
    require_linux("a service").map_err(|failure| failure.hint(hint))?;
    Service::find().map_err(|_| {
        Failure::usage("only root can change the schedule: run the command with sudo, or get a line for your crontab with --no-service")
    })
}

/// The daily command. It names all settings, because it has neither this environment nor this working directory.
fn daily_command(
    directory: &Path,
    keep: Option<u32>,
    settings: &Settings,
) -> Result<DailyBackup, Failure> {
    let program = std::env::current_exe().map_err(|cause| {
        Failure::of(
            reasons::PROGRAM,
            format!("cannot find this binary: {cause}"),
        )
    })?;
    let directory = word(directory)?;
    let mut words = vec![
        word(&program)?,
        "backup".into(),
        "create".into(),
        directory.clone(),
    ];
    if let Some(keep) = keep {
        words.extend(["--keep".into(), keep.to_string()]);
    }
    words.push("--quiet".into());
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
