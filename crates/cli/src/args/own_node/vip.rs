//! Arguments of the `vip` commands that work on this machine.

use clap::Subcommand;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::{num::NonZeroU8, path::PathBuf};

/// The commands that change the addresses.
#[derive(Subcommand, Debug)]
pub(crate) enum Change {
    /// Let this machine share a virtual IP with others (root)
    #[command(after_help = ADD_HELP)]
    Add {
        /// A free address in a network of this machine, the same on each machine
        #[arg(value_name = "IP")]
        address: Ipv4Addr,
        /// Take the address back from a machine that is no better
        #[arg(long)]
        prefer: bool,
        /// Do not take it back, even if this resolver was in use before
        #[arg(long, conflicts_with = "prefer")]
        no_prefer: bool,
        /// A second address that moves with the first
        #[arg(long, value_name = "IP")]
        ipv6: Option<Ipv6Addr>,
        /// The id of VRRP, the same on each machine [default: the last byte of the address]
        #[arg(long, value_name = "1..255")]
        router_id: Option<NonZeroU8>,
        /// Send no queries for example.com, and ignore whether the upstream server answers
        #[arg(long)]
        no_upstream_check: bool,
        /// Succeed without a change if it exists with these values
        #[arg(long)]
        if_not_exists: bool,
        /// Add a second address to one network, or replace your keepalived, without a question
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        place: Place,
    },
    /// Hand the virtual IP over, and stop sharing it (root)
    #[command(after_help = "Example:\n  router-hosts vip remove 192.168.1.53")]
    Remove {
        /// The virtual IP
        #[arg(value_name = "IP")]
        address: Ipv4Addr,
        /// Also if no other node can take it, and devices may still ask it
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        place: Place,
    },
}

/// The commands that the service runs.
#[derive(Subcommand, Debug)]
pub(crate) enum Keepalived {
    /// Rank this machine and run keepalived for the addresses, as the service does
    #[command(after_help = "Example:\n  router-hosts vip run --config /etc/router-hosts/vip.toml")]
    Run {
        /// The file that `vip add` has written
        #[arg(id = "config", long, short, value_name = "FILE")]
        config: PathBuf,
        /// Only remove addresses that a killed keepalived has left
        #[arg(long)]
        clean_up: bool,
    },
    /// Become the keepalived of `vip run`, which ends with that process
    #[command(
        hide = true,
        after_help = "Example:\n  router-hosts vip keepalived 4711"
    )]
    #[command(name = "keepalived")]
    Child {
        /// The id of the parent process
        #[arg(value_name = "PID")]
        parent: i32,
    },
    /// Check that the resolver of this machine answers, by exit status
    #[command(
        hide = true,
        after_help = "Example:\n  router-hosts vip check 192.168.1.2"
    )]
    Check {
        /// Address of this machine at which devices reach the resolver; the default port is 53
        #[arg(value_name = "IP[:PORT]", value_parser = node_config::config::resolver_address)]
        address: SocketAddr,
        /// Ask the own address of this machine in the network of that one
        #[arg(long)]
        beside: bool,
        /// Ask for pi.hole, which Pi-hole leaves out of its statistics
        #[arg(long)]
        pihole: bool,
    },
}

#[derive(clap::Args, Debug)]
pub(crate) struct Place {
    /// Directory of node.toml [default: that of the system]
    #[arg(long, value_name = "DIR", requires = "no_service")]
    pub(crate) dir: Option<PathBuf>,
    /// Change no service; run `router-hosts vip run` yourself
    #[arg(long)]
    pub(crate) no_service: bool,
}

const ADD_HELP: &str = "\
Run it on each machine that has a resolver. keepalived then keeps the address on the best one:
its resolver answers, its upstream server works, and its names are right and current. The command
tests the address first, and changes no DHCP server. It installs a missing keepalived with apt,
and gives dnsmasq fixed upstream servers if DHCP sets them.

Unless a machine has --prefer, the address prefers the resolver that was in use before: the
oldest one that blocks ads, else that serves DHCP, else that has entries. A later run keeps
--prefer and --no-prefer. If your own keepalived has the address, the command offers to replace it.

Examples:
  router-hosts vip add 192.168.1.53
  router-hosts vip add 192.168.1.53 --prefer --ipv6 fd00::53";
