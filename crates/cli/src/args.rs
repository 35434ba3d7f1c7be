//! Commands, flags and their help texts.
//!
//! Addresses, names, tags and other values are parsed here, before anything is sent. docs/reference/commands.md is generated from
//! the help texts.

pub(crate) mod alarm;
pub(crate) mod apply;
pub(crate) mod backup;
pub(crate) mod cert;
pub(crate) mod cluster;
pub(crate) mod dns_key;
pub(crate) mod edit;
pub(crate) mod errors;
pub(crate) mod failover;
pub(crate) mod health;
pub(crate) mod help;
pub(crate) mod hidden_aliases;
pub(crate) mod history;
pub(crate) mod host;
mod host_ref;
pub(crate) mod lease;
pub(crate) mod login;
#[cfg(feature = "node")]
pub(crate) mod own_node;
pub(crate) mod purpose;
pub(crate) mod record;
pub(crate) mod router;
pub(crate) mod session;
pub(crate) mod short_form;
pub(crate) mod snapshot;
mod tips;
pub(crate) mod vip;

use clap::{Parser, Subcommand};
use client::flags::Global;
use host::Host;
use snapshot::Snapshot;
use std::path::PathBuf;

/// Highly available local DNS for home and small-site networks.
#[derive(Parser, Debug)]
#[command(
    name = "router-hosts",
    version,
    disable_help_subcommand = true,
    max_term_width = 100,
    mut_subcommands = tips::with_aliases,
    after_help = EXAMPLES
)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

const EXAMPLES: &str = "\
Examples:
  router-hosts init
  router-hosts host add nas.lan 10.0.0.7
  router-hosts status
  router-hosts host update nas.lan --add-alias files.lan
  router-hosts host list --filter tag:lab
  router-hosts host import home.hosts --conflict skip
  router-hosts edit
  router-hosts snapshot create --name 'before the move'

Flags win over the environment, the environment over the file.
Exit status: 0 done, 1 failed, 2 invalid input, 3 conflict, 4 not found,
5 unavailable, 6 not permitted or TLS refused, 7 outcome unknown,
130 interrupted, 64 configuration or data needs repair (serve only).

Manual: /usr/share/doc/router-hosts/docs/README.md, or docs/ in the source.
Messages name its pages, such as docs/operate/recovery.md.";

const DOCTOR_HELP: &str = "\
It changes nothing, and needs no quorum. A node that does not answer counts as failed.
The exit status is 1 if the failure of one node would end changes or DNS.
Changes that continue after a confirmation, as in a pair, do not count as ended.
As root on a node, it asks the LAN which DNS servers devices get.
ROUTER_HOSTS_NO_LAN_PROBE=1 skips that.

Example:
  router-hosts doctor";

/// All commands; the help lists them in [`help::GROUPS`]. Those that start nodes need the feature `node`, and those for tests `testbed`.
#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Run a node of a cluster
    #[cfg(feature = "node")]
    #[command(after_help = "Example:\n  router-hosts serve --config /etc/router-hosts/node.toml")]
    Serve {
        /// Configuration of the node (not of the client)
        #[arg(id = "config", long, short, value_name = "FILE")]
        config: PathBuf,
        /// Leave all work that needs root to `router-hosts root-service`
        #[arg(long)]
        root_service: bool,
    },
    /// Write the resolver's files and run the hooks for the node of this machine
    #[cfg(feature = "node")]
    #[command(hide = true, after_help = "Example:\n  router-hosts root-service")]
    RootService,
    /// Run a test cluster on this machine, with its own CA
    #[cfg(all(feature = "node", feature = "testbed"))]
    Dev(testbed::DevArgs),
    /// Inject faults into a running `dev` cluster
    #[cfg(all(feature = "node", feature = "testbed"))]
    Chaos(testbed::ChaosArgs),
    /// Show and change hosts
    #[command(
        subcommand,
        after_help = "Examples:
  router-hosts host add nas.lan 10.0.0.7
  router-hosts host list --filter tag:lab"
    )]
    Host(Box<Host>),
    /// Show and change wildcards and other DNS records
    #[command(subcommand, after_help = record::HELP)]
    Record(Box<record::Record>),
    /// Show the names of DHCP devices, and keep one
    #[command(subcommand, after_help = lease::HELP)]
    Lease(lease::Lease),
    /// Import the hosts and records of a file as one change
    #[command(after_help = record::IMPORT_ALL_HELP)]
    Import(Box<host::ImportAll>),
    /// Export all hosts and records, as JSON, YAML or for a resolver
    #[command(after_help = record::EXPORT_ALL_HELP)]
    Export(host::Export),
    /// Make the names of a YAML file equal to it, as one change
    #[command(after_help = apply::HELP)]
    Apply(apply::Apply),
    /// Edit all hosts in your editor as one change
    Edit(edit::Edit),
    /// Stage changes and commit them together
    #[command(
        subcommand,
        after_help = "Examples:
  eval \"$(router-hosts session start -f table)\"
  router-hosts session add nas.lan 10.0.0.7
  router-hosts session finish"
    )]
    Session(Box<session::Session>),
    /// Create, show, compare and restore snapshots
    #[command(
        subcommand,
        after_help = "Examples:
  router-hosts snapshot create --name 'before the move'
  router-hosts snapshot list"
    )]
    Snapshot(Box<Snapshot>),
    /// Save the whole cluster in a file, and check such files
    #[command(subcommand, after_help = backup::HELP)]
    Backup(backup::Backup),
    /// Move names between addresses, by health checks
    #[command(subcommand, after_help = failover::HELP)]
    Failover(Box<failover::Failover>),
    /// Show the answer of each node for a name, and why
    #[command(alias = "lookup", after_help = failover::EXPLAIN_HELP)]
    Explain(failover::Explain),
    /// Print a link that signs you in to the web UI
    Web(login::Web),
    /// Show the change log
    #[command(after_help = history::LOG_HELP)]
    Log(history::Log),
    /// Reverse one change
    #[command(after_help = history::UNDO_HELP)]
    Undo(history::Undo),
    /// Stream changes in order, without gaps
    #[command(after_help = history::WATCH_HELP)]
    Watch(history::Watch),
    /// Show the cluster's state, and manage its nodes
    #[command(subcommand, after_help = "Example:\n  router-hosts cluster status")]
    Cluster(cluster::Cluster),
    #[command(flatten)]
    ShortForm(short_form::ShortForm),
    /// Connect this machine's resolver, and follow its entries; keys for dynamic updates
    #[command(subcommand, after_help = "Example:\n  router-hosts dns key list")]
    Dns(Dns),
    /// Check the node on this machine, by exit status
    Health(health::Health),
    /// Show what the next failure would cost, and what to do
    #[command(after_help = DOCTOR_HELP)]
    Doctor,
    /// Give devices a virtual IP (VIP) that moves between machines
    #[command(subcommand, after_help = "Example:\n  router-hosts vip list")]
    Vip(vip::Vip),
    /// Give the names to a router without a node, and check it
    #[command(subcommand, after_help = "Example:\n  router-hosts router list")]
    Router(router::Router),
    /// Send alarms (notifications) to a phone or a chat
    #[command(
        subcommand,
        after_help = "Example:\n  router-hosts alarm add https://ntfy.sh/SECRET"
    )]
    Alarm(alarm::Alarm),
    /// Manage web UI accounts
    #[command(subcommand, after_help = login::USER_HELP)]
    User(login::User),
    /// Manage REST API tokens
    #[command(subcommand, after_help = login::TOKEN_HELP)]
    Token(login::Token),
    /// Show, renew and revoke certificates
    #[command(subcommand, after_help = "Example:\n  router-hosts cert show")]
    Cert(cert::Cert),
    /// Show and check the configuration; set the site or address of a node
    #[command(subcommand, after_help = "Example:\n  router-hosts config show")]
    Config(Config),
    /// Run a load test and report latencies
    #[cfg(feature = "testbed")]
    Bench(Box<testbed::BenchArgs>),
    /// Check the cluster in a test, by exit status
    #[cfg(feature = "testbed")]
    Assert(testbed::AssertArgs),
    /// Print a completion script for a shell
    #[command(
        after_help = "Example:\n  router-hosts completion bash > ~/.local/share/bash-completion/completions/router-hosts"
    )]
    Completion {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Write manual pages, one for every command
    #[command(after_help = "Examples:
  router-hosts man ~/.local/share/man/man1
  router-hosts man pages && man -l pages/router-hosts-host-add.1")]
    Man {
        /// Directory for the pages; created if missing
        #[arg(value_name = "DIR")]
        directory: PathBuf,
    },
}

/// Subcommands of `router-hosts dns`.
#[derive(Subcommand, Debug)]
pub(crate) enum Dns {
    #[cfg(feature = "node")]
    #[command(flatten)]
    OwnNode(own_node::dns::Dns),
    /// Keys with which other programs update names (admin role)
    #[command(subcommand, after_help = "Example:\n  router-hosts dns key list")]
    Key(dns_key::Key),
}

/// Subcommands of `router-hosts config`.
#[derive(Subcommand, Debug)]
pub(crate) enum Config {
    /// Show the active settings and their sources
    #[command(after_help = "Example:\n  router-hosts config show --server attic.lan:50051")]
    Show,
    #[cfg(feature = "node")]
    #[command(flatten)]
    OwnNode(own_node::config::Config),
    /// Check settings and certificates, without a connection
    #[cfg(not(feature = "node"))]
    #[command(after_help = "Example:\n  router-hosts config check")]
    Check,
}

#[cfg(all(test, feature = "node", feature = "testbed"))]
mod commands_md;
#[cfg(test)]
pub(crate) mod example_check;
#[cfg(test)]
mod tests;
