//! The values of the options for DHCP.

use crate::line::words;
use std::net::Ipv4Addr;

/// A `dhcp-range` that gives IPv4 addresses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Range {
    /// The first address of the pool.
    pub start: Ipv4Addr,
    /// The last address of the pool; `None` if the range serves only reservations.
    pub end: Option<Ipv4Addr>,
    /// Without a mask, dnsmasq takes that of the interface.
    pub mask: Option<Ipv4Addr>,
}

impl Range {
    /// `None` for a range of IPv6 or of a proxy.
    pub fn parse(value: &str) -> Option<Self> {
        if is_proxy(value) {
            return None;
        }
        let mut addresses = words(value)
            .filter_map(|word| word.parse::<Ipv4Addr>().ok())
            .peekable();
        let start = addresses.next()?;
        let end = addresses.next_if(|address| !is_mask(*address));
        let mask = addresses.find(|address| is_mask(*address));
        Some(Self { start, end, mask })
    }

    /// Whether any device may get this address.
    pub fn has_in_pool(self, address: Ipv4Addr) -> bool {
        self.end
            .is_some_and(|end| (self.start..=end).contains(&address))
    }
}

/// Whether a `dhcp-range` leaves the addresses to another server.
pub(crate) fn is_proxy(range: &str) -> bool {
    words(range).any(|word| word == "proxy")
}

const fn is_mask(address: Ipv4Addr) -> bool {
    matches!(address.octets(), [255, ..])
}

/// A DHCP option whose value is a list of addresses.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AddressOption {
    /// Option 3.
    Router,
    /// Option 6.
    DnsServer,
}

impl AddressOption {
    /// All of them.
    pub const ALL: [Self; 2] = [Self::Router, Self::DnsServer];

    /// Its name in a `dhcp-option`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Router => "option:router",
            Self::DnsServer => "option:dns-server",
        }
    }

    /// The tags and the addresses in the value of a `dhcp-option`; `None` for another option.
    pub fn parse(self, value: &str) -> Option<(Vec<&str>, Vec<Ipv4Addr>)> {
        let number = match self {
            Self::Router => "3",
            Self::DnsServer => "6",
        };
        let words = Vec::from_iter(value.split(',').map(str::trim));
        // Tags come before the option, which is a number or has a prefix.
        let is_option = |word: &&str| word.parse::<u16>().is_ok() || word.starts_with("option");
        let (tags, rest) = words.split_at(words.iter().position(is_option)?);
        let (option, addresses) = rest.split_first()?;
        if *option != number && *option != self.name() {
            return None;
        }
        let tags = tags.iter().map(|tag| tag.trim_start_matches("tag:"));
        let addresses = addresses.iter().filter_map(|word| word.parse().ok());
        Some((tags.collect(), addresses.collect()))
    }
}

/// The meaning of one word of a `dhcp-host`. The word need not be valid.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Word {
    /// A hardware address, or an IPv6 address in brackets.
    WithColons,
    /// An IPv4 address.
    Address,
    /// The name of the device.
    Name,
    /// `ignore`: the device gets no address.
    Ignore,
    /// `tag:`: the entry applies only with that tag.
    Condition,
    /// A client id, a tag that the entry sets, or a lease time.
    Option,
}

impl Word {
    /// The words in the value of a `dhcp-host`, each with its meaning.
    pub fn split(value: &str) -> impl Iterator<Item = (&str, Self)> {
        words(value).map(|word| (word, Self::of(word)))
    }

    /// As dnsmasq tells them apart.
    pub fn of(word: &str) -> Self {
        match word.split_once(':') {
            Some(("tag", _)) => Self::Condition,
            Some((kind, _)) if kind.eq_ignore_ascii_case("id") || matches!(kind, "set" | "net") => {
                Self::Option
            }
            Some(_) => Self::WithColons,
            None if word == "*" || is_lease_time(word) => Self::Option,
            None if word == "ignore" => Self::Ignore,
            None if is_address(word) => Self::Address,
            None => Self::Name,
        }
    }
}

/// Whether a text is meant as an address, valid or not.
pub fn is_address(word: &str) -> bool {
    let digits = |word: &str| word.bytes().all(|b| b.is_ascii_digit() || b == b'.');
    word.contains(':') || word.contains('.') && digits(word)
}

/// Whether a text is a lease time such as `45m`.
pub fn is_lease_time(word: &str) -> bool {
    let number = word.strip_suffix(['s', 'm', 'h', 'd', 'w', 'S', 'M', 'H', 'D', 'W']);
    let number = number.unwrap_or(word);
    word == "infinite" || !number.is_empty() && number.bytes().all(|b| b.is_ascii_digit())
}

/// The options for DHCP that cannot keep a reserved address from a device that gets a lease.
const HARMLESS: [&str; 17] = [
    "dhcp-authoritative",
    "dhcp-boot",
    "dhcp-broadcast",
    "dhcp-fqdn",
    "dhcp-hostsdir",
    "dhcp-hostsfile",
    "dhcp-ignore-names",
    "dhcp-leasefile",
    "dhcp-mac",
    "dhcp-name-match",
    "dhcp-option",
    "dhcp-option-force",
    "dhcp-optsfile",
    "dhcp-rapid-commit",
    "dhcp-reply-delay",
    "dhcp-script",
    "dhcp-ttl",
];

/// Whether this is an option for DHCP that is not known to be harmless. Nothing interprets it: it is only named when a
/// device lacks its reserved address.
pub fn may_defeat_reservations(name: &str, value: &str) -> bool {
    let mut words = value.split(',').map(str::trim);
    match name {
        "dhcp-range" => words.any(|word| word.starts_with("tag:")),
        "dhcp-host" => words.any(|word| word.starts_with("tag:") || word.starts_with("id:")),
        // All its tags must match, and a device with a reservation has the tag `known`.
        "dhcp-ignore" => {
            !words.any(|word| matches!(word.trim_start_matches("tag:"), "!known" | "#known"))
        }
        "leasefile-ro" => true,
        _ => name.starts_with("dhcp-") && !HARMLESS.contains(&name),
    }
}
