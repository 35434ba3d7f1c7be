//! The values of the options about whole domains: `server`, `local`, `address` and `domain`.

use crate::Key;
use crate::fallback::AddedLine;
use crate::line::words;
use hosts::{Address, Network};
use std::net::SocketAddr;

/// A value of the form `/DOMAIN/…/TARGET`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DomainRule<'a> {
    domains: &'a str,
    pub target: Target<'a>,
}

/// What dnsmasq does with the queries for the domains of a rule. The texts need not be valid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Target<'a> {
    /// It forwards none.
    Local,
    /// It forwards them to this server; `#` stands for the usual servers.
    Server(&'a str),
    /// It answers this address, and forwards other types; `#` stands for `0.0.0.0` and `::`.
    Address(&'a str),
}

impl<'a> DomainRule<'a> {
    /// Parses the value of [`Key::Server`] or [`Key::Address`]; `None` if it has no domains, or is an [`AddedLine`].
    pub fn parse(key: Key, text: &'a str) -> Option<Self> {
        if AddedLine::of_value(text).is_some() {
            return None;
        }
        let (domains, last) = text.strip_prefix('/')?.rsplit_once('/')?;
        let target = match last.trim() {
            "" => Target::Local,
            address if key == Key::Address => Target::Address(address),
            server => Target::Server(server),
        };
        Some(Self { domains, target })
    }

    /// The domains as they are written, such as `*.Lan`. `#` matches all names, and an empty pattern those without a dot.
    pub fn patterns(self) -> impl Iterator<Item = &'a str> {
        self.domains.split('/').map(str::trim)
    }

    /// The domains in lower case, without wildcards and outer dots.
    pub fn domains(self) -> impl Iterator<Item = String> {
        self.patterns()
            .map(|pattern| pattern.trim_matches(['.', '*']).to_ascii_lowercase())
    }
}

/// A `domain`, which completes the names of DHCP devices.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Domain<'a> {
    /// `#` stands for the search domain of the machine.
    pub name: &'a str,
    pub scope: Scope,
}

/// The addresses that get a [`Domain`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// All that have no other domain.
    All,
    /// Those from the first to the last.
    Range(Address, Address),
    /// Those of an interface, which the settings alone do not determine.
    Interface,
}

impl<'a> Domain<'a> {
    /// Parses `DOMAIN`, `DOMAIN,NETWORK[,local]`, `DOMAIN,FIRST[,LAST]` or `DOMAIN,INTERFACE`.
    pub fn parse(text: &'a str) -> Option<Self> {
        let mut words = words(text);
        let name = words.next()?;
        let scope = match words.next() {
            None => Scope::All,
            Some(first) => range(first, words.next()).unwrap_or(Scope::Interface),
        };
        Some(Self { name, scope })
    }
}

fn range(first: &str, second: Option<&str>) -> Option<Scope> {
    let network: Network = first.parse().ok()?;
    let last = match second {
        None | Some("local") => network.last(),
        Some(last) => Address::parse(last).ok()?,
    };
    Some(Scope::Range(network.first(), last))
}

/// Parses `IP[#PORT]`; `None` for a server with a source address or an interface.
pub fn plain_server(text: &str) -> Option<SocketAddr> {
    if text.contains('@') {
        return None;
    }
    server_address(text)
}

/// Parses `IP[#PORT][@SOURCE]`.
pub(crate) fn server_address(text: &str) -> Option<SocketAddr> {
    let server = text.split('@').next()?;
    let (ip, port) = server.split_once('#').unwrap_or((server, "53"));
    Some(SocketAddr::new(ip.parse().ok()?, port.parse().ok()?))
}
