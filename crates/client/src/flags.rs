//! Command-line flags that several commands share.

use crate::output::{Format, Notes};
use clap::{Args, ValueEnum};
use std::path::PathBuf;
use std::time::Duration;

/// What the cluster does with the entries that a resolver or router has of its own: the values of `--entries`.
#[derive(ValueEnum, Copy, Clone, PartialEq, Eq, Debug)]
pub enum Entries {
    /// All resolvers get them, and an edit elsewhere disables the old entry
    Follow,
    /// All resolvers get them, and none of them is changed
    ReadOnly,
    /// They stay in this resolver only
    Leave,
}

/// Flags of every command.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Global options")]
pub struct Global {
    /// Nodes, tried in this order until one answers [env: ROUTER_HOSTS_SERVER]
    #[arg(
        short,
        long,
        global = true,
        value_name = "HOST:PORT,…",
        value_delimiter = ','
    )]
    pub server: Vec<String>,
    /// Client certificate, PEM [env: ROUTER_HOSTS_CERT]
    #[arg(long, global = true, value_name = "FILE")]
    pub cert: Option<PathBuf>,
    /// Key of the client certificate, PEM [env: ROUTER_HOSTS_KEY]
    #[arg(long, global = true, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// CA that signed the nodes' certificates, PEM [env: ROUTER_HOSTS_CA]
    #[arg(long, global = true, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Client configuration [env: ROUTER_HOSTS_CONFIG] [default: $XDG_CONFIG_HOME/router-hosts/client.toml]
    #[arg(short, long, global = true, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Output format [env: ROUTER_HOSTS_FORMAT] [default: table on a terminal, json in a pipe]
    #[arg(short, long, global = true, value_enum)]
    pub format: Option<Format>,
    /// Timeout of each call, such as 500ms or 1m; a command may make several calls [default: depends on the call; none
    /// for an import]
    #[arg(long, global = true, value_name = "DURATION", value_parser = parse_duration)]
    pub timeout: Option<Duration>,
    /// Edit session in which changes are staged and visible [env: ROUTER_HOSTS_SESSION]
    #[arg(long, global = true, value_name = "TOKEN")]
    pub session: Option<String>,
    /// The command uses no edit session, whatever the flag and the environment name.
    #[arg(skip)]
    pub ignores_session: bool,
    /// Print only errors on standard error
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Show details and each attempt; twice for debug output [env: RUST_LOG]
    #[arg(short, long, global = true, action = clap::ArgAction::Count)]
    pub verbose: u8,
    /// Never use colours [env: NO_COLOR]
    #[arg(long, global = true)]
    pub no_color: bool,
}

impl Global {
    /// Options for the output on standard error.
    pub const fn notes(&self) -> Notes {
        Notes {
            quiet: self.quiet,
            no_color: self.no_color,
        }
    }
}

/// Parses a duration such as `500ms`, `30s` or `5m`.
///
/// # Errors
/// A message for the user if the text is not a duration, or is zero.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    match humantime::parse_duration(text) {
        Ok(Duration::ZERO) => Err("must be greater than zero".to_owned()),
        Ok(time) => Ok(time),
        Err(cause) => Err(format!("{cause}: write it as 500ms, 30s or 5m")),
    }
}
