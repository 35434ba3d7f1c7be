//! The entries of a file that are not imported, and the reasons.

use hosts::error_chain::chain;
use hosts::{Hostname, HostnameFault, InvalidHostname, InvalidRecord};
use hosts_formats::ParseFault;
use thiserror::Error;

/// A record that a hosts file cannot represent, or only in part, or that is invalid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeftOut {
    /// Its line, counted from 1.
    pub line: u32,
    /// Its text, shortened.
    pub record: String,
    /// The reason.
    pub why: WhyLeftOut,
}

/// Why a record is left out.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum WhyLeftOut {
    /// It matches more names than it spells out.
    #[error("a hosts file has no wildcards")]
    Wildcard,
    /// Its name is imported, and the program also answers for all names below it.
    #[error("only the name itself was imported: a hosts file has no wildcards for its subdomains")]
    Subdomains,
    /// Its name is imported, and the program also answers for names that contain it.
    #[error("only the name itself was imported: the rule also matches longer names")]
    LongerNames,
    /// It sends the queries for a domain to another server.
    #[error("a hosts file has only names and addresses: another server answers for this domain")]
    Forwarder,
    /// It is of a type such as MX, or names an upstream server.
    #[error("a hosts file has only names and addresses")]
    OtherRecord,
    /// It says that a name does not exist.
    #[error("it blocks a name, and a hosts file cannot say that a name does not exist")]
    Blocked,
    /// It is disabled in the program.
    #[error("it is disabled")]
    Disabled,
    /// It makes a DHCP server give a device no address.
    #[error("it makes the DHCP server ignore a device: keep it there")]
    Ignores,
    /// It is a reservation that a later one for the same device displaces.
    #[error("the entry on line {0} has the same MAC, and dnsmasq prefers the later one")]
    Displaced(u32),
    /// It gives a domain to the devices of an interface, whose addresses are not in the file.
    #[error(
        "the names of these devices do not get the domain: write their subnet, as in `domain=DOMAIN,10.0.0.0/24`"
    )]
    DomainOfInterface,
    /// It is a static mapping of a DHCP server, and the DNS server does not answer for them.
    #[error("the program uses the name for DHCP only, not for DNS")]
    Unregistered,
    /// It is a reservation whose host gets no MAC from it.
    #[error("the reservation is not imported, because {0}")]
    NotReserved(&'static str),
    /// It is a reservation with more than one MAC and one IPv4 address.
    #[error("it is imported only in part: keep the entry in the DHCP server for {0}")]
    PartlyReserved(String),
    /// It is an address for which the program has no reverse name.
    #[error(
        "it is imported, and becomes the reverse name of its address, for which the program has none"
    )]
    WithoutReverse,
    /// It has no address.
    #[error("it has no address")]
    NoAddress,
    /// It has no name.
    #[error("it has no name")]
    NoName,
    /// Another record of the file defines the same name, and the program answers only from that.
    #[error("the program answers from another record of the same name")]
    Overridden,
    /// The program accepts it, and no query gets its answer.
    #[error("the program never gives this answer: {0}")]
    Unused(&'static str),
    /// It is imported without its exceptions.
    #[error("its exceptions in `denyallow` are not imported: those names get the answer, too")]
    Exceptions,
    /// It refers to a file that may define further hosts.
    #[error("it refers to other files: import the hosts in them, too")]
    OtherFile,
    /// It takes names from another system.
    #[error("its names are not in the file: export them as a zone file, and import that")]
    OtherSource,
    /// The file is one of several lists of the program.
    #[error("{0}")]
    OtherList(&'static str),
    /// The file is a part of a longer list.
    #[error("the file is one page of the list: get the others with `offset`, and import them, too")]
    OnePage,
    /// The program makes its answers by a rule.
    #[error(
        "it is a rule: add its names with `record add NAME CNAME TARGET` or `record add '*.DOMAIN' ADDRESS`"
    )]
    Computed,
    /// The program answers for the first name as for the second one.
    #[error("it rewrites a name: add it with `record add {0} CNAME {1}`")]
    Rewritten(Hostname, Hostname),
    /// The reader does not know the setting.
    #[error(
        "this setting is unknown: if it defines names, add them with `host add` or `record add`"
    )]
    Unknown,
    /// The reader does not know the setting, whose value is a switch or a number.
    #[error("this setting is unknown, and has no name")]
    UnknownSwitch,
    /// It is one of several reservations for one MAC, and the DHCP server chooses by the network of the device.
    #[error(
        "its MAC has addresses in several networks, and a host has one: keep the entry in the DHCP server"
    )]
    SeveralNetworks,
    /// The program answers it only to some clients.
    #[error("the program answers it only to some clients: keep this setting in the resolver")]
    SomeClients,
    /// Its address is only known to the program, for example because it depends on an interface.
    #[error("its address is not in the file: the program determines it")]
    UnknownAddress,
    /// The target of an alias has no address in the file, and is not a host that exists after the import.
    #[error("`{0}` has no address in this file, and no other enabled host has this name")]
    UnknownTarget(String),
    /// An alias that exists in the form that the import does not write.
    #[error("it exists already, as an alias of its target or as a CNAME record")]
    Exists,
    /// An alias that exists with another target, which the import keeps.
    #[error("the name exists with another target: `import --conflict move` gives it this one")]
    OtherTarget,
    /// A reverse name that the nodes derive from a host.
    #[error("an existing host gives this reverse name already")]
    ReverseOfHost,
    /// It is a lease that has expired, or was released, declined or reclaimed.
    #[error("the lease has ended")]
    Ended,
    /// It is a lease with a name such as `wpad`.
    #[error("no device may take this name: programs configure themselves by it")]
    Forbidden,
    /// The program does not forward a domain, in which the file has no host.
    #[error("it keeps a domain local or blocks it: keep this setting in the resolver")]
    LocalDomain,
    /// The file does not show that the program gives this answer.
    #[error("it is not imported, because {0}")]
    Doubtful(&'static str),
    /// It has the text of a hosts file.
    #[error("it is a hosts file inside the configuration: save its lines, and import them, too")]
    InlineHosts,
    /// An address or a name is invalid.
    #[error(transparent)]
    Invalid(#[from] ParseFault),
    /// It would be a DNS record, and is not a valid one.
    #[error(transparent)]
    InvalidRecord(#[from] InvalidRecord),
    /// It would be a CNAME at a name that has other data.
    #[error("the file has another record or host for {0}, and a CNAME must be alone at its name")]
    NotAlone(Hostname),
    /// It does not follow the format.
    #[error("it cannot be read: {0}")]
    Syntax(&'static str),
}

impl From<InvalidHostname> for WhyLeftOut {
    fn from(invalid: InvalidHostname) -> Self {
        match invalid.why {
            HostnameFault::Wildcard => Self::Wildcard,
            _ => Self::Invalid(invalid.into()),
        }
    }
}

impl WhyLeftOut {
    /// The reason for an unknown setting. Only a value that `is_text` may hold a name.
    pub const fn unknown(is_text: bool) -> Self {
        if is_text {
            Self::Unknown
        } else {
            Self::UnknownSwitch
        }
    }

    /// Whether the reader has not understood the entry, which may hold a name.
    pub const fn may_hold_names(&self) -> bool {
        matches!(
            self,
            Self::Unknown | Self::Doubtful(_) | Self::InlineHosts | Self::Computed
        )
    }

    /// Whether the entry is wrong, and not only of a kind that is not imported.
    pub const fn is_invalid(&self) -> bool {
        matches!(
            self,
            Self::Invalid(_) | Self::InvalidRecord(_) | Self::Syntax(_)
        )
    }

    /// The reason if DNS records are imported, too, so that the limits of a hosts file are not the cause.
    pub fn beside_records(&self) -> String {
        let words = match self {
            Self::Wildcard => "it is a pattern, and only `*.DOMAIN` is a wildcard",
            Self::Subdomains => "the file has no address for its subdomains",
            Self::Forwarder => {
                "another server answers for this domain: keep this setting in the resolver"
            }
            Self::OtherRecord => "no supported record expresses it",
            Self::Blocked => "it blocks a name: keep this setting in the resolver",
            _ => return chain(self),
        };
        words.to_owned()
    }
}

/// Whether a setting names a file of a node. `dns connect` and `router add` have added such settings.
pub(crate) fn is_of_node(path: &str) -> bool {
    let places = [
        "/etc/dnsmasq.router-hosts",
        "/etc/pihole/router-hosts",
        "/etc/router-hosts",
        "/etc/unbound/router-host",
        "/etc/unbound/unbound.conf.[d]/router-hosts",
        "/run/router-hosts",
        "/tmp/hosts/router-hosts",
        "/tmp/router-hosts",
        "/var/lib/unbound/router-hosts-",
    ];
    places.iter().any(|place| path.starts_with(place))
}
