//! Arguments of the `router-hosts dns` commands that work on this machine.

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand, ValueEnum};
use client::flags::Entries;
use hosts::Hostname;
use machine::resolver::DNS_PORT;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

/// The subcommands of `router-hosts dns` that work on this machine.
#[derive(Subcommand, Debug)]
pub(crate) enum Dns {
    /// Let the resolver of this machine answer the names
    #[command(after_help = CONNECT_HELP)]
    Connect(Connect),
    /// Copy the resolver's own entries, and each later edit, to all resolvers
    #[command(after_help = FOLLOW_HELP)]
    Follow {
        /// Follow this router with a copy, instead of this machine's resolver
        #[arg(long, value_name = "NAME")]
        router: Option<String>,
        /// Share the DNS rewrites of the AdGuard Home at this URL
        #[arg(long, conflicts_with = "router")]
        url: Option<String>,
        /// A file with the line USER:PASSWORD for AdGuard Home
        #[arg(long, value_name = "FILE", conflicts_with_all = ["router", "off"])]
        login_file: Option<PathBuf>,
        /// Stop following and sharing; the names stay in the cluster
        #[arg(long)]
        off: bool,
        /// Whether the cluster may edit the resolver [default: follow, or as before]
        #[arg(long, value_name = "MODE", conflicts_with = "off", value_parser = following_modes())]
        entries: Option<Entries>,
        /// Change nothing if it is followed already in the wanted mode
        #[arg(long, conflicts_with = "off")]
        if_not_exists: bool,
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
    /// Take the names and settings of a stopped node away from the resolver
    #[command(after_help = WITHDRAW_HELP)]
    Withdraw {
        /// Restore the settings; the node writes its names when it starts
        #[arg(long)]
        undo: bool,
    },
}

/// Arguments of `dns connect`.
#[derive(Args, Debug)]
pub(crate) struct Connect {
    /// The resolver [default: the one that runs]
    #[arg(value_enum, conflicts_with = "undo")]
    pub(crate) resolver: Option<ResolverName>,
    /// Perform the steps; without this flag they are only shown
    #[arg(long)]
    pub(crate) apply: bool,
    /// What becomes of the resolver's own entries [default: follow, at the first connection]
    #[arg(long, value_enum, value_name = "MODE", requires = "apply")]
    pub(crate) entries: Option<Entries>,
    /// File with USER:PASSWORD of AdGuard Home
    #[arg(long, value_name = "FILE", requires = "apply")]
    pub(crate) login_file: Option<PathBuf>,
    /// Remove what --apply has added; upstream servers stay
    #[arg(long, conflicts_with_all = ["apply", "address", "local", "no_local", "zone", "listen", "pin_upstream", "upstream"])]
    pub(crate) undo: bool,
    /// Where the node asks the resolver [default: from its settings, else 127.0.0.1:53]
    #[arg(long, value_name = "IP[:PORT]", value_parser = node_config::config::resolver_address)]
    pub(crate) address: Option<SocketAddr>,
    /// Forward no query for this domain; can be repeated
    #[arg(long, value_name = "DOMAIN", value_parser = Hostname::parse_domain)]
    pub(crate) local: Vec<Hostname>,
    /// Add no such domain
    #[arg(long, conflicts_with = "local")]
    pub(crate) no_local: bool,
    /// A further zone of the built-in DNS server; can be repeated [default: the private domains]
    #[arg(long, value_name = "DOMAIN", value_parser = Hostname::parse_domain)]
    pub(crate) zone: Vec<Hostname>,
    /// A further address of that port, for updates and secondaries; can be repeated [default: 127.0.0.1:5300]
    #[arg(long, value_name = "IP[:PORT]", value_parser = listen_address)]
    pub(crate) listen: Vec<SocketAddr>,
    /// Give dnsmasq fixed upstream servers: the present ones, the site's, or the gateway
    #[arg(long)]
    pub(crate) pin_upstream: bool,
    /// The same with this server; can be repeated
    #[arg(long, value_name = "IP")]
    pub(crate) upstream: Vec<IpAddr>,
}

/// The values of `--entries` without `leave`, for which this command has `--off`.
fn following_modes() -> impl TypedValueParser<Value = Entries> {
    let modes = [Entries::Follow, Entries::ReadOnly];
    PossibleValuesParser::new(modes.iter().filter_map(Entries::to_possible_value))
        .try_map(|mode| Entries::from_str(&mode, false))
}

const FOLLOW_HELP: &str = "\
You keep editing hosts, wildcards, CNAMEs and static leases in dnsmasq, OpenWrt, Pi-hole or
Unbound, and the node copies them into the cluster. Pi-hole's Local DNS Records and the DNS
rewrites of AdGuard Home are shared: they also list the cluster's names. So whoever edits that
resolver can change the names of all resolvers. The command needs root, and restarts the node.

A name lives where you last edited it: an edit elsewhere disables its old entry, which can
restart the resolver, and an entry that you type takes its name. With `--entries read-only`,
no entry is disabled, and no sharing begins. For a router, your ssh logs in.

Each run gives the resolver the names of the cluster that equal its entries. Names that it has
lost become ordinary ones.

Examples:
  router-hosts dns follow
  router-hosts dns follow --router 192.168.1.1 --entries read-only
  router-hosts dns follow --url http://192.168.1.3:3000
  router-hosts dns follow --off";

const WITHDRAW_HELP: &str = "\
The command writes the names of the stopped node into the resolver's own settings, or
without a resolver into a file. It then empties the node's files, takes the lines of
`dns connect` out of the settings, and restarts the resolver. The configuration keeps
these lines as comments, and the data stays. It needs root.

A package runs it at its removal. The next installation runs it with --undo, which
deletes the kept entries that you have not edited.

Examples:
  router-hosts dns withdraw
  router-hosts dns withdraw --undo";

fn listen_address(text: &str) -> Result<SocketAddr, String> {
    let parsed = text
        .parse()
        .or_else(|_| text.parse().map(|ip| SocketAddr::new(ip, DNS_PORT.port())));
    let is_usable = |address: &SocketAddr| address.port() != 0 && !address.ip().is_multicast();
    let hint = "write an IP address of this machine, such as 192.168.1.11 or 192.168.1.11:5300";
    parsed.ok().filter(is_usable).ok_or_else(|| hint.to_owned())
}

/// The resolvers that the command knows.
#[derive(ValueEnum, Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ResolverName {
    Dnsmasq,
    Pihole,
    Adguard,
    Unbound,
    Other,
}

const CONNECT_HELP: &str = "\
The command finds the resolver, and shows the steps that connect it to the node: a hook
that reloads it, the check of its answers, and `local=` for private domains. With that,
names resolve at once without the Internet. It needs root.

Wildcards and other records come from the built-in DNS server, which the command opens on loopback.
dnsmasq asks it for these names, and Unbound transfers its zones. dnsmasq also gets a second
hosts file, with the names of the DHCP devices of other nodes.

The first --apply also follows the resolver's own entries, and shares the list of Pi-hole or
AdGuard Home; see `dns follow`. A later run changes that only with --entries. For `other`, and
for an AdGuard Home that does not share, the command prints a forwarding rule.

--apply restarts the services whose settings change, and asks the resolver for a name.
If that fails, the earlier settings are restored. A further run adds what is missing.

Examples:
  router-hosts dns connect --apply
  router-hosts dns connect
  router-hosts dns connect --apply --local home.example.com
  router-hosts dns connect --apply --zone home.example.com --listen 192.168.1.11
  router-hosts dns connect unbound --apply
  router-hosts dns connect --undo";
