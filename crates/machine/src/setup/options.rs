//! The choices of the user for the node on this machine.

use client::endpoint::Endpoint;
use client::flags::Entries;
use hosts::failover::Site;
use std::net::Ipv4Addr;
use std::path::PathBuf;

/// The choices of a setup. For an existing node, only `dir`, `no_service` and `yes` count.
#[derive(Clone, Default, Debug)]
pub struct Options {
    /// The directory of all files; `None`: the directories of the system.
    pub dir: Option<PathBuf>,
    /// Whether the user runs the node, and no service manager.
    pub no_service: bool,
    /// Whether an existing node with these choices is a success.
    pub if_not_exists: bool,
    /// Whether data may be deleted without a question.
    pub yes: bool,
    /// The name of the node; `None`: its earlier name, or else `host_name`.
    pub name: Option<String>,
    /// The short name of this machine.
    pub host_name: String,
    /// The address for other nodes and clients; `None`: the setup finds it.
    pub address: Option<Endpoint>,
    /// The hosts file; `None`: the usual one.
    pub hosts: Option<PathBuf>,
    /// The folder of the third vote.
    pub vote: Option<PathBuf>,
    /// Whether to connect the resolver; `None`: a user is asked, and a script leaves it alone.
    pub connect: Option<bool>,
    /// The site; `None`: that of the configuration, or of a machine that is taken over.
    pub site: Option<Site>,
    /// Whether to take over what another machine had.
    pub take_over: TakeOver,
    /// Whether a joining node only votes.
    pub witness: bool,
    /// Whether a joining node keeps its data in memory.
    pub in_memory: bool,
    /// Whether the first node returns a link to its page.
    pub wants_link: bool,
    /// Whether a person reads the output, and answers questions. Otherwise each question gets the answer of Enter.
    pub has_user: bool,
    /// Whether apt may install dnsmasq without a question.
    pub install: bool,
    /// What becomes of the resolver's entries; `None`: a first connection follows them, and a later command changes nothing.
    pub entries: Option<Entries>,
    /// The file with the login of AdGuard Home.
    pub login_file: Option<PathBuf>,
    /// The virtual IP to share.
    pub vip: Option<Ipv4Addr>,
}

impl Options {
    /// Whether `--entries` orders following.
    pub(super) fn orders_following(&self) -> bool {
        self.entries
            .is_some_and(|entries| entries != Entries::Leave)
    }
}

/// The answer to the offer to take over what another machine had.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub enum TakeOver {
    /// The user is asked. A script gets the answer of Enter, if it may touch the resolver.
    #[default]
    Ask,
    /// Yes.
    Yes,
    /// Yes, from the machine with this name.
    From(String),
}
