//! Arguments of the commands for the node on this machine. A program without the feature `node` lacks them.

pub(crate) mod backup;
pub(crate) mod config;
pub(crate) mod dns;
pub(crate) mod vip;

use super::cluster::{NodeMode, SetupArgs};
use clap::{Args, Subcommand};
use client::flags::Entries;
use std::path::PathBuf;

/// Arguments of `cluster init`.
#[derive(Args, Debug)]
pub(crate) struct Init {
    #[command(flatten)]
    pub(crate) mode: NodeMode,
    #[command(flatten)]
    pub(crate) setup: SetupArgs,
    /// Begin with the data of this backup; see `backup create`
    #[arg(long, value_name = "FILE", conflicts_with = "if_not_exists")]
    pub(crate) restore: Option<PathBuf>,
    /// File with the recovery key, which keeps the access of clients
    #[arg(long, value_name = "FILE", requires = "restore")]
    pub(crate) recovery_key_file: Option<PathBuf>,
}

/// The arguments of a setup that only a node has.
#[derive(Args, Debug)]
pub(crate) struct NodeArgs {
    /// Address of this machine; other nodes and clients use it [default: found, with port 50051]
    #[arg(long, value_name = "HOST[:PORT]", value_parser = client::endpoint::Endpoint::of_machine)]
    pub(crate) address: Option<client::endpoint::Endpoint>,
    /// The hosts file that the node writes [default: `hosts` in --dir, else that of the system]
    #[arg(long, value_name = "FILE")]
    pub(crate) hosts: Option<PathBuf>,
    /// Install and start no service; run the node with `serve`
    #[arg(long)]
    pub(crate) no_service: bool,
    /// Folder for the tiebreaker of two nodes; on a third machine, such as a NAS
    #[arg(long, value_name = "DIR")]
    pub(crate) vote: Option<PathBuf>,
    /// Connect and follow this machine's resolver; see `dns connect`
    #[arg(long, conflicts_with_all = WITHOUT_RESOLVER)]
    pub(crate) connect: bool,
    /// Connect, and share this virtual IP; see `vip add`
    #[arg(long, value_name = "IP", conflicts_with_all = WITHOUT_RESOLVER)]
    pub(crate) vip: Option<std::net::Ipv4Addr>,
    /// What becomes of the resolver's own entries; all but `leave` connect [default: follow, at the first connection]
    #[arg(long, value_enum, value_name = "MODE", conflicts_with_all = WITHOUT_RESOLVER)]
    pub(crate) entries: Option<Entries>,
    /// File with USER:PASSWORD of AdGuard Home
    #[arg(long, value_name = "FILE", conflicts_with_all = WITHOUT_RESOLVER)]
    pub(crate) login_file: Option<PathBuf>,
    /// Connect, and first install a missing dnsmasq and keepalived with apt
    #[arg(long, conflicts_with_all = WITHOUT_RESOLVER)]
    pub(crate) install: bool,
    /// Leave the resolver as it is, without a question
    #[arg(long)]
    pub(crate) no_connect: bool,
    /// Site of the node; it selects the hosts that the node publishes
    #[arg(long, value_name = "NAME", value_parser = hosts::failover::Site::parse)]
    pub(crate) site: Option<hosts::failover::Site>,
    /// Take over site, DNS addresses and daily backup of a lost machine, without a question
    #[arg(long, value_name = "NODE", num_args = 0..=1, require_equals = true, default_missing_value = "")]
    pub(crate) take_over: Option<String>,
}

/// The flags with which a setup changes no resolver.
const WITHOUT_RESOLVER: [&str; 3] = ["dir", "no_service", "no_connect"];

impl NodeArgs {
    /// The first flag that makes no sense with the invitation of a client.
    pub(crate) fn refused_for_client(&self) -> Option<&'static str> {
        let flags = [
            ("--vote", self.vote.is_some()),
            ("--connect", self.connect),
            ("--vip", self.vip.is_some()),
            ("--entries", self.entries.is_some()),
            ("--login-file", self.login_file.is_some()),
            ("--install", self.install),
            ("--site", self.site.is_some()),
            ("--take-over", self.take_over.is_some()),
        ];
        flags
            .into_iter()
            .find_map(|(flag, is_set)| is_set.then_some(flag))
    }
}

/// Subcommands of `router-hosts cluster` for an existing node.
#[derive(Subcommand, Debug)]
pub(crate) enum Existing {
    /// Join again on a node that has lost its data
    #[command(after_help = REJOIN_HELP)]
    Rejoin {
        /// Directory of the node [default: that of the system]
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
        /// Install and start no service: run the node with `serve`
        #[arg(long)]
        no_service: bool,
    },
    /// Continue with this node alone, after quorum is lost
    #[command(after_help = RECOVER_HELP)]
    Recover {
        /// Directory of the node, with its node.toml [default: that of the system]
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
        /// Stop and start no service: stop the node first, and run it with `serve`
        #[arg(long)]
        no_service: bool,
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
    /// Leave the cluster, and delete the node on this machine
    #[command(after_help = LEAVE_HELP)]
    Leave {
        /// Directory of the node [default: that of the system]
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
        /// Stop no service, as with --dir
        #[arg(long)]
        no_service: bool,
        /// Do not tell the other nodes, because they are gone
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        names: super::router::KeptNames,
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
}

pub(super) const INIT_HELP: &str = "\
As root, the command also installs and starts the service, and prints an invitation for
the next node. Without systemd or procd, it prints the command that starts the node.
Afterwards, root needs no settings on this machine.

In a terminal, it offers to connect or install a resolver, to follow its entries, and to
add a virtual IP. A script touches the resolver only if an option says so, and then gets
the answers of Enter. After an error, run it again: it performs the missing steps.
--witness and --in-memory only check an existing node: the first node cannot have them.

With --dir and --no-service it needs no privileges. It then writes DIR/node.toml for
`serve` and DIR/client.toml for `--config`.

With --vote on both of two nodes, either of them may fail: they need no third node.

With --restore and the recovery key, the node continues the cluster of the backup, and
stops its old nodes. Without the key, it begins a separate cluster with the same data.
ROUTER_HOSTS_RECOVERY_KEY can hold the key; in a terminal, the command asks for it.

Examples:
  router-hosts cluster init
  router-hosts cluster init --install --vip 192.168.1.53
  router-hosts cluster init --vote /mnt/nas/home
  router-hosts cluster init --restore home.backup --recovery-key-file key.json
  router-hosts cluster init --dir attic --address 127.0.0.1:50051 --no-service";

const REJOIN_HELP: &str = "\
A node that has lost its data must not start again as it was: it could vote twice. This
command uses its certificate as the invitation. The node gets a new id, and the cluster
removes the old one. Without its certificate, use `invite --replaces`.

A node whose certificate has ended while it was off gets a new one, and keeps its data.

Example:
  router-hosts cluster rejoin";

const LEAVE_HELP: &str = "\
The command undoes `init` and `join`. It asks, has the cluster remove this
node, and stops the service. Then it deletes the data and keys of the node.

The resolver keeps the current names in its own settings, and the command compares its
answers. Without a resolver, the last node saves them in a file.

Example:
  router-hosts cluster leave";

const RECOVER_HELP: &str = "\
Use it if the other nodes are lost for good. It says what may be lost, asks, and makes this
node the only member. History, snapshots and clients stay; the other nodes stop if they
return. It refuses while the cluster has quorum, or another voter has a newer log.

Example:
  router-hosts cluster recover";
