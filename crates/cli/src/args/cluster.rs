//! Arguments of `router-hosts cluster`.

use clap::{Args, Subcommand};
use client::VoteFolder;
use client::choices::ClientRole;
use std::path::PathBuf;

/// Subcommands of `router-hosts cluster`.
#[derive(Subcommand, Debug)]
pub(crate) enum Cluster {
    /// Create a cluster, with this machine as its first node
    #[cfg(feature = "node")]
    #[command(after_help = super::own_node::INIT_HELP)]
    Init(super::own_node::Init),
    /// Join a cluster with an invitation, as a node or a client
    #[command(after_help = JOIN_HELP)]
    Join(Join),
    #[cfg(feature = "node")]
    #[command(flatten)]
    OwnNode(super::own_node::Existing),
    #[command(flatten)]
    Manage(Manage),
}

/// Arguments of `cluster join`.
#[derive(Args, Debug)]
pub(crate) struct Join {
    /// The invitation; without it or with `-`, it is read from standard input
    #[arg(value_name = "INVITATION")]
    pub(crate) invitation: Vec<String>,
    #[command(flatten)]
    pub(crate) mode: NodeMode,
    #[command(flatten)]
    pub(crate) setup: SetupArgs,
}

/// Commands that call a cluster.
#[derive(Subcommand, Debug)]
pub(crate) enum Manage {
    /// Show the state of every node, and a verdict
    #[command(after_help = STATUS_HELP)]
    Status {
        /// Show all columns, hooks and sinks, as in a pipe
        #[arg(long)]
        wide: bool,
    },
    /// Invite a new node, or a client with a role (admin role)
    #[command(after_help = INVITE_HELP)]
    Invite(Invite),
    /// Accept changes while the other node of a pair is down (admin role)
    #[command(after_help = CONTINUE_HELP)]
    Continue {
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
    /// Let another node lead (admin role)
    #[command(after_help = TRANSFER_HELP)]
    TransferLeader {
        /// Name or id of the node [default: the most suitable one]
        #[arg(value_name = "NODE")]
        node: Option<String>,
    },
    /// Remove a node from the cluster (admin role)
    #[command(after_help = REMOVE_HELP)]
    Remove {
        /// Name or id of the node
        #[arg(value_name = "NODE")]
        node: String,
        /// Also replace the keys that the node has: the CA, and those for routers
        #[arg(long)]
        stolen: bool,
        /// Do not ask, also if no further node may fail afterwards
        #[arg(long, short)]
        yes: bool,
    },
    /// Replace the cluster's CA (admin role)
    #[command(after_help = ROTATE_HELP)]
    RotateCa {
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
    /// Let either of two nodes fail, with a tiebreaker file
    #[command(subcommand, after_help = VOTE_HELP)]
    Vote(Vote),
}

/// What a new node does, and keeps.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct NodeMode {
    /// Only vote, and write no hosts file
    #[arg(long)]
    pub(crate) witness: bool,
    /// Keep the data in memory, to spare flash; the node never votes
    #[arg(long, conflicts_with = "witness")]
    pub(crate) in_memory: bool,
    /// On a removed node: replace its data without a question
    #[arg(long, short, hide_short_help = true)]
    pub(crate) yes: bool,
}

/// The place of a new node or client on this machine.
#[derive(Args, Debug)]
pub(crate) struct SetupArgs {
    /// Directory of all files [default: that of the system; for a client, that of the user]
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
    /// Name of this machine in the cluster [default: its host name]
    #[arg(long)]
    pub(crate) name: Option<String>,
    #[cfg(feature = "node")]
    #[command(flatten)]
    pub(crate) node: super::own_node::NodeArgs,
    /// Succeed without a change if this machine is set up with these values
    #[arg(long)]
    pub(crate) if_not_exists: bool,
}

/// Arguments of `cluster invite`.
#[derive(Args, Debug)]
pub(crate) struct Invite {
    /// Name of the new node or client [default: it chooses its own]
    #[arg(value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// Invite a client with this role, not a node
    #[arg(long, value_enum)]
    pub(crate) role: Option<ClientRole>,
    /// Invite a node that only votes, and writes no hosts file
    #[arg(long, conflicts_with = "role")]
    pub(crate) witness: bool,
    /// Remove this node, by name or id, when the new one joins
    #[arg(long, value_name = "NODE", conflicts_with = "role")]
    pub(crate) replaces: Option<String>,
    /// Cancel an open invitation, by its token, or its name or id in `cert list`
    #[arg(long, value_name = "INVITATION", conflicts_with_all = ["name", "role", "witness", "replaces"])]
    pub(crate) cancel: Option<String>,
}

const INVITE_HELP: &str = "\
The invitation admits one machine within 15 minutes. It is a secret: send it over a
private channel.

Examples:
  router-hosts cluster invite
  router-hosts cluster invite --role editor alice
  router-hosts cluster invite --cancel alice
  router-hosts cluster invite --replaces cellar";

const JOIN_HELP: &str = "\
A new node gets all hosts, and then a vote. As root, the command also installs and starts
the service. A new client gets a client.toml.
After an error, run it again with the same invitation: it performs the missing steps.

A new node is offered the site, the DNS addresses and the daily backup of a removed
machine, or a DNS address of its network. A script accepts that, but an address only if an
option connects the resolver.

Other users of a machine can see the arguments of a command. If there are any, omit the
invitation, and paste it when the command asks for it.

Examples:
  router-hosts cluster join
  router-hosts cluster join rh1-04g0820c20a1
  router-hosts cluster join rh1-04g0820c20a1 --dir cellar --no-service";

const CONTINUE_HELP: &str = "\
Each of two nodes has every acknowledged change, so one can continue without a loss.
That outlasts a restart, and ends when the other node has caught up or is removed.
Until then, new changes are on one disk. In a terminal, a refused change asks the same.

Confirm it on one node only. If both accept changes alone, the one with fewer changes
saves its own in a file, and `router-hosts status` prints the command that merges them.

Examples:
  router-hosts cluster continue
  router-hosts cluster continue --yes";

const REMOVE_HELP: &str = "\
A node that does not answer can be removed, too. One that runs keeps its hosts file,
stops, and never takes part again: disable its service. Its entry in the configuration
of the other nodes has no effect any more.

The command refuses a removal after which too few of the answering nodes are left for
changes, and asks before one after which no further node may fail.

The cluster remembers the site and the DNS addresses of a removed node for its successor.
Run the command again to forget them.

Examples:
  router-hosts cluster remove cellar
  router-hosts cluster remove cellar --stolen";

const ROTATE_HELP: &str = "\
Afterwards, the old key cannot give access to anyone. Nodes and clients keep working, and
get new certificates by themselves, also those that are off now. Open invitations and
browser sessions end, DNS keys get new secrets, and browsers need a new root. Routers
with a copy of the names get new SSH keys, also those that are off now.

If version 0.7 or earlier has created the cluster, programs in Go need the new ca.pem
after the first rotation. The command warns of that first, and asks only on a terminal.

The command asks if a node does not answer, or if there are DNS keys or a root for
browsers. For a stolen node, use `router-hosts cluster remove NODE --stolen`.

Example:
  router-hosts cluster rotate-ca --yes";

const STATUS_HELP: &str = "\
The exit status is 0 if a node answers, whatever the verdict. The JSON field
`verdict` is healthy, degraded, no quorum (changes are rejected) or unknown.
With -v, the table has the roles of a pair, and what follows from each problem.

Examples:
  router-hosts cluster status --wide
  router-hosts cluster status -f json | jq -r .verdict";

const TRANSFER_HELP: &str = "\
Changes wait for some milliseconds meanwhile, and an open edit session ends. The
command names the reason if the node cannot lead: it does not answer or vote, its
clock is wrong, or it lacks many changes. If the node does not take over in time,
the command tries twice more.

Examples:
  router-hosts cluster transfer-leader
  router-hosts cluster transfer-leader nas";

/// Subcommands of `router-hosts cluster vote`.
#[derive(Subcommand, Debug)]
pub(crate) enum Vote {
    /// Test a folder that both nodes share, and add a tiebreaker there (admin role)
    #[command(after_help = VOTE_ADD_HELP)]
    Add {
        /// The folder on both machines, or NODE=FOLDER for each [default: those that they have]
        #[arg(value_name = "FOLDER")]
        folders: Vec<VoteFolder>,
        /// Succeed without a change if it exists with these values
        #[arg(long)]
        if_not_exists: bool,
    },
    /// Let the node of this machine use the folder (as root)
    #[cfg(feature = "node")]
    #[command(after_help = "Example:\n  sudo router-hosts cluster vote allow /mnt/nas/home")]
    Allow {
        /// The folder, which must be mounted
        folder: PathBuf,
    },
    /// Test the folder again, and show who holds the tiebreaker (admin role)
    #[command(after_help = "Example:\n  router-hosts cluster vote check")]
    Check,
    /// Remove the tiebreaker: one node then needs a confirmation (admin role)
    #[command(after_help = VOTE_REMOVE_HELP)]
    Remove,
}

const VOTE_HELP: &str = "\
The tiebreaker is a file in a folder of a third machine, such as a NAS. If one of two
nodes fails, the other one takes the file and continues.

Examples:
  router-hosts cluster vote add /mnt/nas/home
  router-hosts cluster vote check";

const VOTE_ADD_HELP: &str = "\
Both nodes race for a file in the folder. The command refuses one in which both can win,
such as a synchronised folder, and one on a disk of either machine. The vote then moves by
itself. A third node that votes replaces it.

Under systemd, both machines need `cluster vote allow` first. Run the commands again
after the folder has moved.

Examples:
  router-hosts cluster vote add /mnt/nas/home
  router-hosts cluster vote add attic=/mnt/nas/home cellar=/nas/home";

const VOTE_REMOVE_HELP: &str = "\
Both nodes must answer. Remove the tiebreaker before you install a version without it.

Example:
  router-hosts cluster vote remove";
