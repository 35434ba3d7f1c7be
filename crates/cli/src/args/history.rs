//! Arguments of `router-hosts log`, `watch` and `undo`, and the flag `--at`.

use super::host::{Change, Moves, Read};
use clap::Args;
use hosts::{Hostname, Revision, Timestamp};
use proto::convert::FailoverFilter;
use reports::failure::escaped;
use std::str::FromStr;
use std::time::UNIX_EPOCH;
use thiserror::Error;

#[derive(Args, Debug)]
pub(crate) struct Log {
    /// Only changes after this revision
    #[arg(long, value_name = "REVISION")]
    pub(crate) since: Option<Revision>,
    /// Maximum number of changes, the newest ones [default: 50; all with --since]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) limit: Option<u32>,
    /// Only changes with this text in a name, alias, address, object or author, also a former one
    #[arg(long, value_name = "TEXT", conflicts_with = "follow")]
    pub(crate) search: Option<String>,
    /// Continue with new changes
    #[arg(long)]
    pub(crate) follow: bool,
    #[command(flatten)]
    pub(crate) only: Only,
    #[command(flatten)]
    pub(crate) read: Read,
}

#[derive(Args, Debug)]
pub(crate) struct Watch {
    /// Start after this revision; 0: from the first change [default: only new changes]
    #[arg(long, value_name = "REVISION")]
    pub(crate) from: Option<Revision>,
    #[command(flatten)]
    pub(crate) only: Only,
    #[command(flatten)]
    pub(crate) read: Read,
}

#[derive(Args, Debug)]
pub(crate) struct Undo {
    /// Revision of the change (see `log`); without it, a terminal asks about the last change of names
    pub(crate) revision: Option<Revision>,
    /// Leave out hosts that were changed again, and restore the others
    #[arg(long)]
    pub(crate) partial: bool,
    /// Show every change and the result, but apply none
    #[arg(long, conflicts_with_all = ["wait", "request_id"])]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) moves: Moves,
    #[command(flatten)]
    pub(crate) change: Change,
}

/// The flag that selects changes.
#[derive(Args, Debug)]
pub(crate) struct Only {
    /// Only verdicts and moves of failover names, or of this one
    #[arg(long, value_name = "NAME")]
    failover: Option<Option<Hostname>>,
}

impl Only {
    /// The filter for the cluster; `None` for all changes.
    pub(crate) fn filter(self) -> Option<FailoverFilter> {
        let name = self.failover?;
        Some(name.map_or(FailoverFilter::All, FailoverFilter::Name))
    }
}

/// The flag of reads that can show an earlier state.
#[derive(Args, Clone, Debug)]
pub(crate) struct At {
    /// Show the state after this revision, or at this time (UTC, such as '2026-12-24 18:00:00')
    #[arg(long, value_name = "REVISION|TIME")]
    pub(crate) at: Option<When>,
}

/// The value of `--at`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum When {
    Revision(Revision),
    Time(Timestamp),
}

/// The text is neither a revision nor a time.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error(
    "`{input}` is neither a revision nor a time since 1970, such as 2026-12-24, '2026-12-24 18:00:00' or \
     2026-12-24T18:00:00Z (always UTC)"
)]
pub(crate) struct InvalidWhen {
    input: String,
}

impl FromStr for When {
    type Err = InvalidWhen;

    fn from_str(text: &str) -> Result<Self, InvalidWhen> {
        if let Ok(revision) = text.parse() {
            return Ok(Self::Revision(revision));
        }
        // A date without a time means midnight.
        let time = humantime::parse_rfc3339_weak(text)
            .or_else(|_| humantime::parse_rfc3339_weak(&format!("{text} 00:00:00")));
        let since = time.ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let millis = since.map(|since| since.as_millis()).map(u64::try_from);
        match millis {
            Some(Ok(millis)) => Ok(Self::Time(Timestamp::from_millis(millis))),
            _ => Err(InvalidWhen {
                input: escaped(text),
            }),
        }
    }
}

pub(crate) const LOG_HELP: &str = "\
The cluster keeps a limited number of changes, by the [history] table in the
leader's configuration (default: 10,000 changes, 4 MiB, 90 days).

Examples:
  router-hosts log --limit 10
  router-hosts log --failover
  router-hosts log --limit 10000 -f csv > changes.csv";

pub(crate) const UNDO_HELP: &str = "\
Gives hosts and records the fields that they had before the change, as a new change.
If one of them was changed again, nothing changes, unless --partial is given.

Examples:
  router-hosts undo 41 --dry-run
  router-hosts undo 41 --wait=published";

pub(crate) const WATCH_HELP: &str = "\
Prints one line for each change; in a pipe as JSON. If a node fails, the stream
continues from another node. To resume later, use --from with the last received
`revision`.

Examples:
  router-hosts watch
  router-hosts watch --failover db.lan
  router-hosts watch --from 41 -f json | jq -r .action";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_accepts_a_revision_or_a_time() {
        let time = |millis| Ok(When::Time(Timestamp::from_millis(millis)));
        for (text, expected) in [
            ("41", Ok(When::Revision(Revision::new(41)))),
            ("2026-11-20", time(1_795_132_800_000)),
            ("2026-11-20 18:00:00", time(1_795_197_600_000)),
            ("2026-11-20T18:00:00.5Z", time(1_795_197_600_500)),
        ] {
            assert_eq!(text.parse(), expected, "{text}");
        }
        for text in ["", "-1", "yesterday", "1969-12-31", "2026-13-01", "12:00"] {
            assert!(text.parse::<When>().is_err(), "{text}");
        }
    }
}
