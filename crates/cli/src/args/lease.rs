//! Arguments of `router-hosts lease`.

use super::host::{Change, Moves};
use clap::Subcommand;
use hosts::Hostname;
use std::net::Ipv4Addr;

/// Subcommands of `router-hosts lease`.
#[derive(Subcommand, Debug)]
pub(crate) enum Lease {
    /// List the names of DHCP devices and containers on all nodes
    #[command(after_help = LIST_HELP)]
    List {
        /// Only the leases with this name, such as phone.lan or phone
        #[arg(value_parser = Hostname::parse)]
        name: Option<Hostname>,
        /// List the DHCP devices without a name instead
        #[arg(long, conflicts_with = "name")]
        nameless: bool,
    },
    /// Make a lease a host with a reservation (static lease)
    #[command(after_help = KEEP_HELP)]
    Keep {
        /// The name of the lease, such as phone.lan or phone
        #[arg(value_parser = Hostname::parse)]
        name: Hostname,
        /// Keep the device with this address, and give it NAME; for a device without a name
        #[arg(long)]
        ip: Option<Ipv4Addr>,
        /// Succeed without a change if the host exists but no lease
        #[arg(long)]
        if_not_exists: bool,
        #[command(flatten)]
        moves: Moves,
        #[command(flatten)]
        change: Change,
    },
}

pub(super) const HELP: &str = "\
Examples:
  router-hosts lease list
  router-hosts lease keep phone.lan";

const LIST_HELP: &str = "\
One node answers from its memory, also without quorum. NOTE says why a name is not used.
For admins, JSON and CSV have the hardware addresses.

Examples:
  router-hosts lease list
  router-hosts lease list phone -f json";

const KEEP_HELP: &str = "\
The name then outlasts the lease, and no other device can take it. For an admin, the host
gets the MAC address of the device, so every connected DHCP server reserves the address.
For other servers and roles, the command prints the lines that reserve it manually.

Examples:
  router-hosts lease keep phone.lan
  router-hosts lease keep plug.lan --ip 192.168.1.57";
