//! The statements of Unbound that concern names, as typed values.

use hosts::Address;

/// The meaning of a statement. Names have the spelling of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Directive<'a> {
    /// The beginning of a clause.
    Clause,
    /// `include` or `include-toplevel`, with a pattern of paths.
    Include(&'a str),
    /// `zonefile`, with a path.
    ZoneFile(&'a str),
    /// `name`, of the zone or view that the clause defines.
    Name(&'a str),
    /// `local-zone`, with its name.
    LocalZone(&'a str, ZoneType),
    /// `local-zone-tag`: the zone with this name exists only for some clients.
    TaggedZone(&'a str),
    /// Data or a zone type for some clients.
    ClientOverride,
    /// `local-data`.
    LocalData(LocalRecord<'a>),
    /// `local-data-ptr`.
    LocalDataPtr(ReversePair<'a>),
    /// Any other statement.
    Other {
        /// The key.
        key: &'a str,
        /// Whether the value is `yes`, `no` or a number, and so no name.
        is_switch: bool,
    },
}

impl<'a> Directive<'a> {
    pub(super) fn new(key: &'a str, first: &'a str, second: &str) -> Self {
        match key {
            "include" | "include-toplevel" => Self::Include(first),
            "zonefile" => Self::ZoneFile(first),
            "name" => Self::Name(first),
            "local-zone" => Self::LocalZone(first, ZoneType::parse(second)),
            "local-zone-tag" => Self::TaggedZone(first),
            "access-control-tag-data" | "interface-tag-data" | "local-zone-override" => {
                Self::ClientOverride
            }
            "local-data" => Self::LocalData(LocalRecord::parse(first)),
            "local-data-ptr" => Self::LocalDataPtr(ReversePair::parse(first)),
            _ if Clause::parse(key).is_some() => Self::Clause,
            _ => Self::Other {
                key,
                is_switch: matches!(first, "yes" | "no")
                    || first.bytes().all(|byte| byte.is_ascii_digit()),
            },
        }
    }

    /// The local name that the directive defines, in lower case and without a final dot.
    pub fn owner(&self) -> Option<String> {
        let name = match self {
            Self::LocalZone(name, _) => name.trim(),
            Self::LocalData(record) => record.name,
            Self::LocalDataPtr(pair) => match Address::parse(pair.address) {
                Ok(address) => return Some(address.reverse_name()),
                Err(_) => pair.address,
            },
            _ => return None,
        };
        Some(name.trim_end_matches('.').to_ascii_lowercase())
    }
}

/// A part of the settings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Clause {
    /// `server`. A file that is read without the one that includes it begins there.
    #[default]
    Server,
    /// `view`.
    View,
    /// `forward-zone`.
    ForwardZone,
    /// `stub-zone`.
    StubZone,
    /// `auth-zone`.
    AuthZone,
    /// Any other clause.
    Other,
}

impl Clause {
    pub(super) fn parse(key: &str) -> Option<Self> {
        match key {
            "server" => Some(Self::Server),
            "view" => Some(Self::View),
            "forward-zone" => Some(Self::ForwardZone),
            "stub-zone" => Some(Self::StubZone),
            "auth-zone" => Some(Self::AuthZone),
            "cachedb" | "dnscrypt" | "dnstap" | "dynlib" | "ipset" | "python"
            | "remote-control" | "rpz" => Some(Self::Other),
            _ => None,
        }
    }
}

/// What a local zone answers for its names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ZoneType {
    /// Their local data, or else the answer of the Internet.
    Transparent,
    /// The same, also for the types that a name with local data lacks.
    TypeTransparent,
    /// Their local data, or else that they do not exist.
    Static,
    /// The local data of the top of the zone.
    Redirect,
    /// Their local data, or else nothing of use.
    Blocking,
    /// Nothing of use, in spite of local data.
    AlwaysBlocking,
    /// The answer of the Internet, in spite of local data.
    AlwaysTransparent,
    /// The same, without IPv4 addresses.
    BlockA,
    /// No zone: the statement switches a built-in zone off.
    NoDefault,
    /// A type of a later version, or a mistake.
    Unknown,
}

impl ZoneType {
    fn parse(word: &str) -> Self {
        match word {
            "typetransparent" => Self::TypeTransparent,
            "transparent" | "inform" | "noview" | "ipset" => Self::Transparent,
            "static" => Self::Static,
            "redirect" | "inform_redirect" => Self::Redirect,
            "deny" | "refuse" | "inform_deny" | "always_null" => Self::Blocking,
            "always_transparent" => Self::AlwaysTransparent,
            "block_a" => Self::BlockA,
            "nodefault" => Self::NoDefault,
            _ if word.starts_with("always_") => Self::AlwaysBlocking,
            _ => Self::Unknown,
        }
    }

    /// Whether the local data in the zone have no effect.
    pub const fn ignores_data(self) -> bool {
        matches!(
            self,
            Self::AlwaysBlocking | Self::AlwaysTransparent | Self::BlockA
        )
    }
}

/// A record such as `nas.lan. 3600 IN A 10.0.0.5`. A missing part is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LocalRecord<'a> {
    /// The whole record, as a line of a zone file.
    pub text: &'a str,
    /// The owner.
    pub name: &'a str,
    /// Whether the record has a TTL.
    pub has_ttl: bool,
    /// The name of the type.
    pub kind: &'a str,
    /// The first word of the data.
    pub data: &'a str,
    /// Whether the data have further words.
    pub has_more_data: bool,
}

impl<'a> LocalRecord<'a> {
    /// Splits a record. Its TTL and class are optional, in any order.
    pub fn parse(text: &'a str) -> Self {
        let is_ttl = |word: &str| word.starts_with(|first: char| first.is_ascii_digit());
        let mut words = text.split_whitespace().peekable();
        let name = words.next().unwrap_or_default();
        let mut has_ttl = false;
        while let Some(word) = words.next_if(|word| is_ttl(word) || word.eq_ignore_ascii_case("IN"))
        {
            has_ttl |= is_ttl(word);
        }
        Self {
            text,
            name,
            has_ttl,
            kind: words.next().unwrap_or_default(),
            data: words.next().unwrap_or_default(),
            has_more_data: words.next().is_some_and(|word| !word.starts_with(';')),
        }
    }
}

/// A pair such as `10.0.0.5 3600 nas.lan`. A missing part is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReversePair<'a> {
    /// The first word.
    pub address: &'a str,
    /// The words in between.
    pub ttl_and_class: &'a str,
    /// The last word.
    pub name: &'a str,
}

impl<'a> ReversePair<'a> {
    fn parse(text: &'a str) -> Self {
        let text = text.trim();
        let (address, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
        let (ttl_and_class, name) = rest.rsplit_once(char::is_whitespace).unwrap_or(("", rest));
        Self {
            address,
            ttl_and_class,
            name,
        }
    }
}
