//! Installs and removes the daily backup: a timer of systemd, a line in the crontab of OpenWrt, or a file of the image.
//!
//! dist/purge.sh and the node's `server/services.rs` know these paths and the mark, too.

use crate::system::service::{escaped, write};
use crate::system::{Service, image_backups, remove_file, run};
use client::atomic_file;
use node_config::image::is_image;
use reports::failure::{Failure, reasons};
use std::path::Path;
use std::{fs, io};

/// The command of the daily backup. No word has a control character.
pub struct DailyBackup {
    /// The program and its arguments.
    pub words: Vec<String>,
    /// The directory of the backups.
    pub directory: String,
}

const UNIT: &str = "/etc/systemd/system/router-hosts-backup.service";
const TIMER: &str = "/etc/systemd/system/router-hosts-backup.timer";
const TIMER_NAME: &str = "router-hosts-backup.timer";
const CRONTAB: &str = "/etc/crontabs/root";

/// The end of the line in a crontab.
const MARK: &str = "# router-hosts backup schedule";

const TIMER_TEXT: &str = "\
# `router-hosts backup schedule` wrote this unit.
[Unit]
Description=Daily backup of router-hosts

[Timer]
OnCalendar=03:00
RandomizedDelaySec=1h
Persistent=true

[Install]
WantedBy=timers.target
";

impl DailyBackup {
    /// The line for a crontab. Errors go to the system log, because a router sends no mail.
    pub fn crontab_line(&self) -> String {
        let words: Vec<_> = self.words.iter().map(|word| for_cron(word)).collect();
        format!(
            "17 3 * * * {} 2>&1 >/dev/null | logger -t router-hosts {MARK}",
            words.join(" ")
        )
    }

    fn unit(&self) -> String {
        let quoted = |word: &str| format!("\"{}\"", escaped(Path::new(word)));
        // `$` begins a variable, except in the name of the program.
        let words = self
            .words
            .iter()
            .enumerate()
            .map(|(place, word)| match place {
                0 => quoted(word),
                _ => quoted(word).replace('$', "$$"),
            });
        format!(
            "# `router-hosts backup schedule` wrote this unit.\n\
             [Unit]\nDescription=Backup of router-hosts\nWants=network-online.target\n\
             After=network-online.target router-hosts.service\nRequiresMountsFor={}\n\n\
             [Service]\nType=oneshot\nExecStart={}\nTimeoutStartSec=1h\nNice=10\n",
            quoted(&self.directory),
            words.collect::<Vec<_>>().join(" ")
        )
    }
}

/// Whether a timer or the crontab makes backups; with `directory`, only backups into that directory count.
pub fn is_scheduled(directory: Option<&str>) -> bool {
    scheduled_options(directory).is_some()
}

/// The number after `--keep` in the daily command for this directory.
pub fn scheduled_keep(directory: &str) -> Option<u32> {
    let options = scheduled_options(Some(directory))?.replace('"', "");
    let (number, _) = options.strip_prefix("--keep ")?.split_once(' ')?;
    number.parse().ok()
}

/// The line of the daily command; with `directory`, the part after that word.
fn scheduled_options(directory: Option<&str>) -> Option<String> {
    if is_image() {
        let words = image_backups::words()?;
        let place = words
            .iter()
            .position(|word| directory.is_none_or(|it| it == word))?;
        return Some(words.get(place + 1..)?.join(" "));
    }
    let find = |path, mark: &str, word: Option<String>| {
        let text = fs::read_to_string(path).ok()?;
        let word = word.map(|it| format!(" {it} ")).unwrap_or_default();
        let mut lines = text.lines().filter(|line| line.contains(mark));
        lines.find_map(|line| Some(line.split_once(&word)?.1.to_owned()))
    };
    let quoted = directory.map(|it| format!("\"{}\"", escaped(Path::new(it)).replace('$', "$$")));
    find(UNIT, "ExecStart=", quoted).or_else(|| find(CRONTAB, MARK, directory.map(for_cron)))
}

/// Quotes a word for the shell of cron. Most crons end the command at `%`, and remove the backslash of `\%`; the cron of
/// busybox does neither. Outside of quotes, `\%` is right for both.
fn for_cron(word: &str) -> String {
    match word
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "/-_.,:".contains(c))
    {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''").replace('%', r"'\%'")),
    }
}

impl Service {
    /// Installs the daily backup in place of an earlier one. Returns the file that has the schedule.
    pub fn schedule_backup(self, daily: &DailyBackup) -> Result<&'static str, Failure> {
        let installed = match self {
            Self::Systemd => install_timer(daily).map(|()| TIMER),
            Self::Procd => set_line(Some(&daily.crontab_line()))
                .and_then(|_| run(&["/etc/init.d/cron", "enable"]))
                .map(|()| CRONTAB),
            Self::Image => image_backups::set(Some(&daily.words)).map(|_| image_backups::FILE),
        };
        installed.map_err(|failure| {
            failure.hint("the first backup is made: correct that, then run the command again")
        })
    }

    /// Removes the daily backup, and returns whether there was one.
    pub fn unschedule_backup(self) -> Result<bool, Failure> {
        let removed = match self {
            Self::Systemd if !Path::new(TIMER).exists() => Ok(false),
            Self::Systemd => remove_timer().map(|()| true),
            Self::Procd => set_line(None),
            Self::Image => image_backups::set(None),
        };
        removed.map_err(|failure| failure.hint("correct that, then run the command again"))
    }
}

fn install_timer(daily: &DailyBackup) -> Result<(), Failure> {
    for (path, text) in [(UNIT, daily.unit().as_str()), (TIMER, TIMER_TEXT)] {
        write(Path::new(path), text, 0o644).map_err(|cause| unchanged(path, &cause))?;
    }
    Service::Systemd.reload()?;
    run(&["systemctl", "enable", "--now", TIMER_NAME])
}

fn remove_timer() -> Result<(), Failure> {
    Service::Systemd.disable(TIMER_NAME)?;
    for path in [UNIT, TIMER] {
        remove_file(path).map_err(|cause| unchanged(path, &cause))?;
    }
    Service::Systemd.reload()
}

/// Replaces or removes the marked line of the crontab, and returns whether there was one.
fn set_line(line: Option<&str>) -> Result<bool, Failure> {
    let failed = |cause: io::Error| unchanged(CRONTAB, &cause);
    let old = match fs::read(CRONTAB) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read.map_err(failed)?,
    };
    let (new, had_one) = with_line(&old, line);
    if had_one || line.is_some() {
        let path = Path::new(CRONTAB);
        fs::create_dir_all(atomic_file::directory(path)).map_err(failed)?;
        atomic_file::replace(path, &new)
            .and_then(|flushed| flushed)
            .map_err(failed)?;
        // cron does not run while there is no crontab.
        run(&["/etc/init.d/cron", "restart"])?;
    }
    Ok(had_one)
}

/// The crontab with `line` in place of the marked ones, and whether it had any. The other lines stay as they are.
fn with_line(crontab: &[u8], line: Option<&str>) -> (Vec<u8>, bool) {
    let lines = crontab.split_inclusive(|byte| *byte == b'\n');
    let others = lines.filter(|line| !line.trim_ascii_end().ends_with(MARK.as_bytes()));
    let mut new: Vec<u8> = others.flatten().copied().collect();
    let had_one = new.len() < crontab.len();
    if let Some(line) = line {
        new.extend(
            new.last()
                .is_some_and(|byte| *byte != b'\n')
                .then_some(b'\n'),
        );
        new.extend(format!("{line}\n").into_bytes());
    }
    (new, had_one)
}

fn unchanged(path: &str, cause: &io::Error) -> Failure {
    Failure::of(reasons::SERVICE, format!("cannot change {path}: {cause}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_marked_line_of_a_crontab_changes() {
        let (old, new) = (format!("1 {MARK}"), format!("2 {MARK}"));
        let crontab = [
            b"# caf\xe9\n".as_slice(),
            old.as_bytes(),
            b"\n0 4 * * * reboot",
        ]
        .concat();
        let others = b"# caf\xe9\n0 4 * * * reboot".as_slice();
        assert_eq!(with_line(&crontab, None), (others.to_vec(), true));
        let replaced = [others, b"\n", new.as_bytes(), b"\n"].concat();
        assert_eq!(with_line(&crontab, Some(&new)), (replaced.clone(), true));
        assert_eq!(with_line(others, Some(&new)), (replaced, false));
    }

    #[test]
    fn a_unit_expands_nothing_in_a_path() {
        let directory = r#"/mnt/50%h "a" \b $c"#.to_owned();
        let words = vec!["/opt/$a/router-hosts".to_owned(), directory.clone()];
        let unit = DailyBackup { words, directory }.unit();
        for line in [
            r#"ExecStart="/opt/$a/router-hosts" "/mnt/50%%h \"a\" \\b $$c""#,
            r#"RequiresMountsFor="/mnt/50%%h \"a\" \\b $c""#,
        ] {
            assert!(unit.lines().any(|found| found == line), "{unit}");
        }
    }

    #[test]
    fn a_purge_knows_what_is_installed() {
        let script = include_str!("../../../../dist/purge.sh");
        for text in [UNIT, TIMER, CRONTAB, MARK]
            .into_iter()
            .chain(node_config::data_dir::ENTRIES)
        {
            assert!(script.contains(text), "{text}");
        }
    }
}
