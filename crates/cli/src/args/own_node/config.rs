//! Arguments of the `config` commands for the node on this machine.

use clap::{Args, Subcommand};
use hosts::failover::Site;
use machine::config::NewAddress;
use std::path::PathBuf;

#[derive(Subcommand, Debug)]
pub(crate) enum Config {
    /// Check settings and certificates, on a node also its own, without a connection
    #[command(after_help = "Examples:
  router-hosts config check
  router-hosts config check --node node.toml")]
    Check {
        /// Check this node configuration instead
        #[arg(long, value_name = "FILE")]
        node: Option<PathBuf>,
    },
    /// Change a setting of the node on this machine, and restart it (root)
    #[command(subcommand, after_help = SET_HELP)]
    Set(Set),
    /// Remove a setting of the node on this machine, and restart it (root)
    #[command(subcommand, after_help = UNSET_HELP)]
    Unset(Unset),
    /// Install and start the services for an existing node.toml (root)
    #[command(after_help = INSTALL_HELP)]
    InstallService {
        /// Start nothing, as in the scripts of a package
        #[arg(long)]
        no_start: bool,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum Set {
    /// Put the node into a site
    #[command(after_help = "Example:\n  router-hosts config set site berlin")]
    Site {
        /// The site; the node then publishes its hosts
        #[arg(value_name = "NAME", value_parser = Site::parse)]
        site: Site,
        #[command(flatten)]
        place: Place,
    },
    /// Tell the node the new address of its machine
    #[command(after_help = "\
If another node does not answer, the command looks for it in the network of this machine. After a reset
of the router, run it once on each machine.

Example:
  router-hosts config set address 192.168.1.12")]
    Address {
        /// The address for other nodes and for clients; without a port, the present port stays
        #[arg(value_name = "IP[:PORT]")]
        address: NewAddress,
        /// The machine does not have the address, which is forwarded to it
        #[arg(long)]
        forwarded: bool,
        #[command(flatten)]
        place: Place,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum Unset {
    /// Take the node out of its site
    #[command(after_help = UNSET_HELP)]
    Site(Place),
}

#[derive(Args, Debug)]
pub(crate) struct Place {
    /// Directory of node.toml [default: that of the system]
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,
    /// Restart no service, as with --dir
    #[arg(long)]
    pub(crate) no_service: bool,
}

const INSTALL_HELP: &str = "\
The command creates the router-hosts user, gives it the node's files, and installs the
services of the node and of root. `init`, `join` and the packages do that by themselves.
Run it for a node with an external CA, and after you have replaced only the binary.

Example:
  router-hosts config install-service";

const SET_HELP: &str = "\
The command edits node.toml, and keeps its comments. If the node does not start with the new
setting, the command restores the file.

Examples:
  router-hosts config set site berlin
  router-hosts config set address 192.168.1.12";

const UNSET_HELP: &str = "Example:\n  router-hosts config unset site";
