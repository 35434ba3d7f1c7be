//! Arguments of `router-hosts router`.

use clap::builder::PossibleValuesParser;
use clap::{Args, Subcommand};
use client::flags::Entries;
use proto::convert::is_router_user;

/// Subcommands of `router-hosts router`.
#[derive(Subcommand, Debug)]
pub(crate) enum Router {
    /// Give a router the names, and check its answers (admin role)
    #[command(after_help = ADD_HELP)]
    Add(Box<Add>),
    /// List the routers, with the state of their answers
    #[command(after_help = "Example:\n  router-hosts router list")]
    List,
    /// Remove a router; a copy of the names becomes its own settings (admin role)
    #[command(
        after_help = "For a router with a copy, your ssh logs in once. --drop-names needs no login.\n\nExamples:\n  router-hosts router remove 192.168.1.2\n  router-hosts router remove 192.168.1.2 --drop-names"
    )]
    Remove {
        /// Its name or address
        name: String,
        #[command(flatten)]
        names: KeptNames,
    },
}

/// What `router remove` and `cluster leave` do with the names.
#[derive(Args, Debug)]
pub(crate) struct KeptNames {
    /// Leave the current names as the resolver's own settings [default]
    #[arg(long)]
    keep_names: bool,
    /// Let the resolver lose the names of the cluster
    #[arg(long, conflicts_with = "keep_names")]
    pub(crate) drop_names: bool,
}

/// Arguments of `router add`.
#[derive(Args, Debug, Default)]
pub(crate) struct Add {
    /// Its IP address in the LAN; IP:PORT if it answers DNS at another port than 53
    pub(crate) address: String,
    /// Its software
    #[arg(long, value_parser = PossibleValuesParser::new(KINDS))]
    pub(crate) kind: String,
    /// Its name [default: the address]
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// Its site [default: that of the node that answers]
    #[arg(long)]
    pub(crate) site: Option<String>,
    /// A domain to transfer or forward; can be repeated [default: the private ones with names]
    #[arg(long, value_name = "DOMAIN")]
    pub(crate) domain: Vec<String>,
    /// Its SSH port [default: 22]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) port: Option<u16>,
    /// Who logs in to install; root, or a user whose sudo needs no password [default: root]
    #[arg(long, value_parser = user)]
    pub(crate) user: Option<String>,
    /// Store it, and only print its settings, or the commands to paste instead of ssh
    #[arg(long, conflicts_with = "host_key")]
    pub(crate) print: bool,
    /// After --print: the host key that those commands have shown
    #[arg(long, value_name = "KEY")]
    pub(crate) host_key: Option<String>,
    /// What becomes of the router's own entries; see `dns follow` [default: follow, for a new router]
    #[arg(long, value_enum, value_name = "MODE")]
    pub(crate) entries: Option<Entries>,
    /// Do not wait until it answers
    #[arg(long)]
    pub(crate) no_wait: bool,
    /// Succeed without a change if it exists with these values
    #[arg(long)]
    pub(crate) if_not_exists: bool,
}

impl Add {
    /// Whether an option orders following.
    pub(crate) const fn follows(&self) -> bool {
        matches!(self.entries, Some(Entries::Follow | Entries::ReadOnly))
    }
}

/// The kind of which the cluster stores nothing.
pub(crate) const FRITZBOX: &str = "fritzbox";

/// The values of `--kind`.
const KINDS: [&str; 9] = [
    "openwrt",
    "access-point",
    "dnsmasq",
    "opnsense",
    "pfsense",
    "unifi",
    "routeros",
    "other",
    FRITZBOX,
];

fn user(text: &str) -> Result<String, &'static str> {
    let plain = is_router_user(text).then(|| text.to_owned());
    plain.ok_or("write 1 to 32 letters, digits, dots, hyphens or underscores")
}

const ADD_HELP: &str = "\
openwrt and dnsmasq get a copy of all names: your ssh logs in once, and installs a receiver.
From then on, nodes log in as root with a key. dnsmasq restarts if it needs a new setting.
As root on a node, the command also follows the entries of a new router; with --host-key, read-only.
An access-point is an OpenWrt that no device asks: its LuCI gets the names of devices. The kind
openwrt recognises one by its disabled dnsmasq.
opnsense and pfsense transfer the zones; unifi, routeros and other forward the domains. For these,
the command prints the settings, and waits for 10 minutes, or --timeout. For fritzbox, it only
prints the setting of DHCP.

The command succeeds when the router has answered a host. A second run repairs the router, and keeps
the options of the first. In a terminal, it offers to forget a changed host key, and to follow.

Examples:
  router-hosts router add 192.168.1.2 --kind openwrt
  router-hosts router add 192.168.1.3 --kind access-point
  router-hosts router add 192.168.1.1 --kind unifi --name gateway
  router-hosts router add 192.168.178.1 --kind fritzbox";
