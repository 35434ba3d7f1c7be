//! Arguments of `router-hosts session`.

use super::host::{Add, Change, Delete, Import, Update};
use clap::{Arg, Subcommand};
use hosts::{RequestId, SessionId};

/// Subcommands of `router-hosts session`.
#[derive(Subcommand, Debug)]
pub(crate) enum Session {
    /// Open an edit session and print its token
    #[command(after_help = START_HELP)]
    Start {
        /// Request id; a retry with the same id opens one session [default: random]
        #[arg(long, value_name = "ID")]
        request_id: Option<RequestId>,
    },
    /// Stage a new host
    #[command(
        mut_args(hide_waiting),
        after_help = "Example:\n  router-hosts session add nas.lan 10.0.0.7"
    )]
    Add(Add),
    /// Stage new fields of a host; the others stay
    #[command(
        mut_args(hide_waiting),
        after_help = "Example:\n  router-hosts session update nas.lan --ip 10.0.0.8"
    )]
    Update(Update),
    /// Stage the deletion of a host
    #[command(
        mut_args(hide_waiting),
        after_help = "Example:\n  router-hosts session delete nas.lan"
    )]
    Delete(Delete),
    /// Stage all hosts of a file
    #[command(
        mut_args(hide_waiting),
        after_help = "Example:\n  router-hosts session import home.hosts --conflict replace"
    )]
    Import(Import),
    /// Show the staged changes
    #[command(after_help = DIFF_HELP)]
    Diff,
    /// Show the session, and reset its idle timeout
    #[command(after_help = "Example:\n  router-hosts session status")]
    Status,
    /// Commit all staged changes as one change
    #[command(after_help = FINISH_HELP)]
    Finish {
        /// Merge with the changes of others by field; leave out hosts in which both changed the same one
        #[arg(long)]
        rebase: bool,
        #[command(flatten)]
        change: Change,
    },
    /// Discard all staged changes
    #[command(after_help = "Example:\n  router-hosts session cancel")]
    Cancel,
    /// Show the open session of any user
    #[command(after_help = "Example:\n  router-hosts session list")]
    List,
    /// End a session without its token: your own, or any with the admin role
    #[command(after_help = "Example:\n  router-hosts session break 7-1")]
    Break {
        /// Id of the session (see `session list`)
        #[arg(value_name = "ID")]
        id: SessionId,
    },
}

/// Hides `--wait` and `--require-all`: a staged change is published only after `session finish`.
fn hide_waiting(flag: Arg) -> Arg {
    match flag.get_id().as_str() {
        "wait" | "require_all" => flag.hide(true),
        _ => flag,
    }
}

const START_HELP: &str = "\
Only the session's owner sees staged changes, until the session is finished. With the
token in ROUTER_HOSTS_SESSION or --session, `host list`, `host get`, `host search` and
`host export` include them, and all other `host` commands stage their changes. The
format `table` prints a line for `eval` in a shell.

Only one session can be open at a time. It ends after 15 minutes without use. Changes
outside the session remain possible.

Example:
  eval \"$(router-hosts session start -f table)\"
  router-hosts session add nas.lan 10.0.0.7
  router-hosts session finish";

const DIFF_HELP: &str = "\
`-` is a host before the session, `+` the same host after `session finish`.

Example:
  router-hosts session diff";

const FINISH_HELP: &str = "\
If others have changed the same hosts since the session was opened, the command lists
them and changes nothing; the session stays open.

Examples:
  router-hosts session finish --wait
  router-hosts session finish --rebase";
