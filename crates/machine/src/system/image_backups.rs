//! The daily backup of the container image, which has no timer. The supervisor runs the command in a file.

use super::files;
use reports::failure::Failure;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::{Duration, SystemTime};
use tokio::process::Command;
use tokio::time::{sleep, timeout};

/// The words of the command, one in each line. The time of the file is that of the last backup.
pub(crate) const FILE: &str = "/data/daily-backup";

const DAY: Duration = Duration::from_hours(24);

/// The limit of one backup, and the pause after a failed one.
const HOUR: Duration = Duration::from_hours(1);

/// The pause between two looks at the file. The node starts during the first one.
const PAUSE: Duration = Duration::from_secs(10);

/// Writes the command, or removes it. Returns whether the file has changed.
pub(crate) fn set(words: Option<&[String]>) -> Result<bool, Failure> {
    files::write(
        Path::new(FILE),
        words.map(|words| words.join("\n") + "\n").as_deref(),
    )
}

/// The words of the command; `None` without a daily backup.
pub(crate) fn words() -> Option<Vec<String>> {
    Some(
        fs::read_to_string(FILE)
            .ok()?
            .lines()
            .map(str::to_owned)
            .collect(),
    )
}

/// Whether the removal of the container deletes `directory`, which need not exist yet.
pub fn is_in_no_volume(directory: &Path) -> bool {
    let device = |path: &Path| fs::metadata(path).ok().map(|found| found.dev());
    directory.ancestors().find_map(device) == device(Path::new("/"))
}

/// Makes a backup a day after the last one. Never returns.
pub(crate) async fn make_backups(say: &dyn Fn(&str)) {
    loop {
        sleep(PAUSE).await;
        let last = fs::metadata(FILE).and_then(|file| file.modified());
        // A time in the future is from a clock that was wrong.
        let is_due = last.is_ok_and(|last| last.elapsed().ok().is_none_or(|age| age >= DAY));
        if is_due && let Err(cause) = make_backup().await {
            say(&format!(
                "the daily backup has failed, and is repeated in an hour: {cause}"
            ));
            sleep(HOUR).await;
        }
    }
}

async fn make_backup() -> io::Result<()> {
    let words = words().unwrap_or_default();
    let (program, arguments) = words
        .split_first()
        .ok_or_else(|| io::Error::other(format!("{FILE} has no command")))?;
    let status = timeout(
        HOUR,
        Command::new(program)
            .args(arguments)
            .kill_on_drop(true)
            .status(),
    )
    .await??;
    match status.success() {
        true => File::options()
            .write(true)
            .open(FILE)?
            .set_modified(SystemTime::now()),
        false => Err(io::Error::other(status.to_string())),
    }
}
