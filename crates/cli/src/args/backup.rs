//! Arguments of `router-hosts backup`.

use super::host::Read;
use clap::{Args, Subcommand};
use std::path::PathBuf;

/// Subcommands of `router-hosts backup`.
#[derive(Subcommand, Debug)]
pub(crate) enum Backup {
    /// Save the whole cluster in a file (role admin)
    #[command(after_help = CREATE_HELP)]
    Create(Create),
    /// Print the recovery key (role admin)
    #[command(after_help = KEY_HELP)]
    Key,
    /// Check a backup, without a cluster
    #[command(after_help = VERIFY_HELP)]
    Verify {
        /// The backup
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Also check this recovery key [env: ROUTER_HOSTS_RECOVERY_KEY has the key itself]
        #[arg(long, value_name = "FILE")]
        recovery_key_file: Option<PathBuf>,
    },
    /// Make a backup now, and then every day (root)
    #[cfg(feature = "node")]
    #[command(after_help = SCHEDULE_HELP)]
    Schedule(Schedule),
}

#[derive(Args, Debug)]
pub(crate) struct Create {
    /// A file with an extension, or an existing directory
    #[arg(value_name = "FILE|DIR")]
    pub(crate) path: PathBuf,
    /// Backups of this cluster to keep in the directory [default: as its schedule says, or all]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) keep: Option<u32>,
    #[command(flatten)]
    pub(crate) read: Read,
}

#[cfg(feature = "node")]
#[derive(Args, Debug)]
pub(crate) struct Schedule {
    /// An existing directory, best on another machine [default: show the schedule]
    #[arg(value_name = "DIR")]
    pub(crate) directory: Option<PathBuf>,
    /// Raise an alarm if a change has no backup for so long [default: as before, or 2d]
    #[arg(long, value_name = "TIME", requires = "directory", value_parser = client::flags::parse_duration)]
    pub(crate) within: Option<std::time::Duration>,
    /// Backups of this cluster to keep [default: as before, or 14]
    #[arg(long, value_name = "N", requires = "directory", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) keep: Option<u32>,
    /// Install nothing; print a line for a crontab
    #[arg(long, requires = "directory")]
    pub(crate) no_service: bool,
    /// Remove the schedule; the backups stay
    #[arg(long, conflicts_with_all = ["directory", "keep", "no_service", "within"])]
    pub(crate) off: bool,
}

pub(super) const HELP: &str = "\
Examples:
  router-hosts backup create home.backup
  router-hosts backup key";

const CREATE_HELP: &str = "\
A backup has hosts, records, failover names, history, snapshots, accounts, access and alarm URLs.
Only the key of the cluster's authority is encrypted, with the recovery key.

In a directory, nothing is written if a backup has the same state. Older backups are
deleted after the new one is verified. With --consistency local, no majority is needed;
that backup lacks the authority's key, and deletes no other.

Examples:
  router-hosts backup create home.backup
  router-hosts backup create /mnt/nas/backups --keep 30";

const KEY_HELP: &str = "\
With this key, a restore keeps the access of all clients. Keep it apart from the backups:
both together give full access to the cluster. It changes only with the authority.

Example:
  router-hosts backup key";

const VERIFY_HELP: &str = "\
The exit status is 2 if the file is damaged, or the key does not fit.

Examples:
  router-hosts backup verify home.backup
  router-hosts backup verify home.backup --recovery-key-file key.txt";

#[cfg(feature = "node")]
const SCHEDULE_HELP: &str = "\
Installs a systemd timer, or a line in the crontab of OpenWrt. Name a directory inside a
share, not its mount point: then no backup is written while the share is missing.
If the backups end, the status is degraded, with the alarm BACKUP_MISSING. Without --keep,
all backups stay if the earlier number is unknown, or if the directory has 14 already.

Examples:
  router-hosts backup schedule /mnt/nas/backups
  router-hosts backup schedule --off";
