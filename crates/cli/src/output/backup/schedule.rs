//! Reports of `backup schedule`.

use super::{BackupFile, FILE};
use reports::{Csv, Page, Report, table::records};
use serde::Serialize;

/// Report of `backup schedule`.
#[derive(Serialize, Debug)]
pub(crate) struct BackupScheduled {
    /// The first backup.
    #[serde(flatten)]
    pub(crate) file: BackupFile,
    /// The timer or the crontab; `None` if nothing is installed.
    pub(crate) installed: Option<&'static str>,
    /// How many backups stay; `None`: all.
    pub(crate) keep: Option<u32>,
    pub(crate) crontab_line: String,
}

impl Report for BackupScheduled {
    fn table(&self, page: Page) -> String {
        let schedule = match self.installed {
            Some(path) => format!("{path} makes a backup every day"),
            None => format!(
                "for a daily backup, add this line with `crontab -e`:\n{}",
                self.crontab_line
            ),
        };
        let keep = match self.keep {
            Some(keep) => format!("each daily run deletes all but the newest {keep} backups"),
            None => "all backups stay".to_owned(),
        };
        let file = self.file.table(page);
        format!("{file}\n{keep}; `--keep N` changes that\n{schedule}\n")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(
            &[&FILE[..], &["installed", "crontab_line"]].concat(),
            [self],
        )
    }
}

/// Report of `backup schedule --off`.
#[derive(Serialize, Debug)]
pub(crate) struct BackupUnscheduled {
    /// Whether there was a schedule.
    pub(crate) removed: bool,
}

impl Report for BackupUnscheduled {
    const CSV: Csv = Csv::Keys(&["removed"]);

    fn table(&self, _: Page) -> String {
        match self.removed {
            true => "the daily backup is removed; the files stay\n".to_owned(),
            false => "no daily backup is installed; a line that you added to a crontab stays\n"
                .to_owned(),
        }
    }
}
