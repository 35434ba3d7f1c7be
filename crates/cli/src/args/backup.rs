//! Arguments of `router-hosts backup`.

use super::host::Read;
use clap::{Args, Subcommand};
use std::path::PathBuf;

/// Subcommands of `router-hosts backup`.
#[derive(Subcommand, Debug)]
pub(crate) enum Backup {
    /// Save the whole cluster in a file (admin role)
    #[command(after_help = CREATE_HELP)]
    Create(Create),
    /// Print the recovery key (admin role)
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
    #[command(after_help = super::own_node::backup::SCHEDULE_HELP)]
    Schedule(super::own_node::backup::Schedule),
}

#[derive(Args, Debug)]
pub(crate) struct Create {
    /// A file with an extension, or an existing directory
    #[arg(value_name = "FILE|DIR")]
    pub(crate) path: PathBuf,
    /// Backups of this cluster to keep in the directory [default: as its schedule says, or all]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) keep: Option<u32>,
    /// Succeed without a change if the file is a backup of this cluster
    #[arg(long)]
    pub(crate) if_not_exists: bool,
    #[command(flatten)]
    pub(crate) read: Read,
}

pub(super) const HELP: &str = "\
Examples:
  router-hosts backup create home.backup
  router-hosts backup key";

const CREATE_HELP: &str = "\
A backup has hosts, records, failover names, history, snapshots, access, routers and alarm URLs.
Its secrets are encrypted with the recovery key: the CA key, the routers' keys, the alarm
URLs, and the hashes of passwords and tokens.

In a directory, nothing is written if a backup has the same state. Older backups are
deleted after the new one is verified. With --consistency local, no quorum is needed;
that backup lacks these secrets, and deletes no other.

Examples:
  router-hosts backup create home.backup
  router-hosts backup create /mnt/nas/backups --keep 30";

const KEY_HELP: &str = "\
With this key, a restore keeps the access of all clients. Keep it apart from the backups:
both together give full access to the cluster. It changes only with the CA.

Example:
  router-hosts backup key";

const VERIFY_HELP: &str = "\
The exit status is 2 if the file is damaged, or the key does not fit.

Examples:
  router-hosts backup verify home.backup
  router-hosts backup verify home.backup --recovery-key-file key.txt";
