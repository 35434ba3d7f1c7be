//! Search queries for hosts.

use std::sync::Arc;

use thiserror::Error;

use crate::host::Host;
use crate::limits::{QUERY_BYTES_MAX, QUERY_TERMS_MAX};
use crate::projection::Projection;
use crate::value::{Hostname, Mac, Network, Tag, composed, shorten};

/// Terms separated by white space. A host must match all of them; without terms, every host matches.
///
/// | Term | Matches |
/// |---|---|
/// | `tag:NAME` | hosts with this whole tag |
/// | `name:TEXT` | a hostname or alias that contains the text |
/// | `comment:TEXT` | a comment that contains the text |
/// | `ip:ADDRESS`, `ip:10.0.0.0/8`, or either without `ip:` | the address, or all of its network |
/// | `mac:TEXT` | a MAC address that contains the text; `mac:*` matches all |
/// | `is:enabled`, `is:disabled` | that state |
/// | any other word, also with an unknown key | a hostname, alias, tag, comment or address that contains it; a whole MAC address, or a part with a `:` |
///
/// A `*` in a text or word stands for any characters: `nas*` matches what begins with `nas`. A final dot matches the end
/// of a name: `nas.lan.` matches `nas.lan`. Case does not matter.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Query {
    terms: Vec<Term>,
    /// A whole hostname or alias.
    name: Option<Hostname>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Term {
    /// The folded text of a tag.
    Tag(String),
    Name(Needle),
    Comment(Needle),
    Address(Network),
    Enabled(bool),
    /// The text after the key, and the whole term: tags and comments may have it.
    Mac(Needle, Needle),
    Anywhere(Needle),
}

impl Query {
    /// Parses a query.
    ///
    /// # Errors
    /// [`InvalidQuery`] if it is too long, or a term has an invalid value.
    pub fn parse(text: &str) -> Result<Self, InvalidQuery> {
        if text.len() > QUERY_BYTES_MAX {
            return Err(InvalidQuery::TooLong { bytes: text.len() });
        }
        let terms: Vec<Term> = text
            .split_whitespace()
            .map(Term::parse)
            .collect::<Result<_, _>>()?;
        if terms.len() > QUERY_TERMS_MAX {
            return Err(InvalidQuery::TooManyTerms { terms: terms.len() });
        }
        Ok(Self { terms, name: None })
    }

    /// The query `is:enabled`.
    pub fn enabled() -> Self {
        let terms = vec![Term::Enabled(true)];
        Self { terms, name: None }
    }

    /// The same query, for the hosts with this whole hostname or alias. It reads only their entries of the index.
    #[must_use]
    pub fn named(self, name: Option<Hostname>) -> Self {
        Self { name, ..self }
    }

    /// Whether a host matches every term.
    pub fn matches(&self, host: &Host) -> bool {
        let has_name = |name| host.names().any(|own| own == name);
        self.name.as_ref().is_none_or(has_name) && self.terms.iter().all(|term| term.matches(host))
    }

    /// The range of addresses that can match: the intersection of all networks in the query.
    fn span(&self) -> Network {
        self.terms
            .iter()
            .fold(Network::ALL, |span, term| match term {
                Term::Address(network) => span.intersection(*network),
                _ => span,
            })
    }
}

impl Projection {
    /// The matching hosts, in the order of lists. A term with an address limits the search to that part of the index.
    pub fn search<'a>(&'a self, query: &'a Query) -> impl Iterator<Item = &'a Arc<Host>> {
        self.search_after(query, None)
    }

    /// The same, after the host `after` in the order of lists.
    pub fn search_after<'a>(
        &'a self,
        query: &'a Query,
        after: Option<&Host>,
    ) -> impl Iterator<Item = &'a Arc<Host>> + use<'a> {
        let Network { first, last } = query.span();
        let mut named = Vec::new();
        let mut in_span = None;
        if let Some(name) = &query.name {
            // The hosts of one name have different addresses.
            named = self.named(name);
            named.retain(|host| after.is_none_or(|after| host.address() > after.address()));
        } else {
            in_span = Some(self.hosts_between(first, last, after));
        }
        let candidates = named.into_iter().chain(in_span.into_iter().flatten());
        candidates.filter(|host| query.matches(host))
    }
}

/// Why a text is not a [`Query`].
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidQuery {
    /// The query is too long.
    #[error("a query of {bytes} bytes is longer than {QUERY_BYTES_MAX}")]
    TooLong { bytes: usize },
    /// The query has too many terms.
    #[error("{terms} terms are more than the {QUERY_TERMS_MAX} of a query")]
    TooManyTerms { terms: usize },
    /// The value is invalid for its key.
    #[error("`{term}` is not {wanted}")]
    Value {
        /// The term, shortened.
        term: String,
        wanted: &'static str,
    },
}

impl Term {
    fn parse(term: &str) -> Result<Self, InvalidQuery> {
        if let Some(network) = Network::parse(term) {
            return Ok(Self::Address(network));
        }
        let value_error = |wanted| InvalidQuery::Value {
            term: shorten(term),
            wanted,
        };
        if looks_like_a_network(term) {
            return Err(value_error("a network such as 10.0.0.0/8"));
        }
        let (key, value) = term.split_once(':').unwrap_or(("", term));
        match key {
            "name" | "comment" if value.is_empty() => Err(value_error("a key with a value")),
            "tag" => Tag::parse(value)
                .map(|tag| Self::Tag(folded(tag.as_str())))
                .map_err(|_| value_error("a tag")),
            "name" => Ok(Self::Name(Needle::new(value))),
            "comment" => Ok(Self::Comment(Needle::new(value))),
            "mac" => Ok(Self::Mac(Needle::new(value), Needle::new(term))),
            "ip" => Network::parse(value)
                .map(Self::Address)
                .ok_or_else(|| value_error("an address or a network such as 10.0.0.0/8")),
            "is" => match value {
                "enabled" => Ok(Self::Enabled(true)),
                "disabled" => Ok(Self::Enabled(false)),
                _ => Err(value_error("is:enabled or is:disabled")),
            },
            _ => Ok(Self::Anywhere(Needle::new(term))),
        }
    }

    fn matches(&self, host: &Host) -> bool {
        match self {
            Self::Tag(tag) => host.tags.iter().any(|other| folded(other.as_str()) == *tag),
            Self::Name(needle) => needle.in_names(host),
            Self::Comment(needle) => needle.in_comment(host),
            Self::Address(network) => host.address().is_some_and(|it| network.contains(it)),
            Self::Enabled(enabled) => host.enabled == *enabled,
            Self::Mac(value, term) => {
                value.in_mac(host) || term.in_comment(host) || term.in_tags(host)
            }
            Self::Anywhere(needle) => {
                needle.in_names(host)
                    || needle.in_comment(host)
                    || needle.in_tags(host)
                    || needle.in_address(host)
                    || ((needle.mac.is_some() || needle.lower.contains(':')) && needle.in_mac(host))
            }
        }
    }
}

/// Whether `term` looks like a network: numbers before a slash, and no letters after it.
fn looks_like_a_network(term: &str) -> bool {
    let Some((ip, prefix)) = term.split_once('/') else {
        return false;
    };
    let v4 = |b: u8| b.is_ascii_digit() || b == b'.';
    let v6 = |b: u8| b.is_ascii_hexdigit() || b == b':' || b == b'.';
    !ip.is_empty()
        && (ip.bytes().all(v4) || (ip.contains(':') && ip.bytes().all(v6)))
        && !prefix.contains(char::is_alphabetic)
}

/// A text to search for, without regard to case and to the form of letters with marks.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Needle {
    lower: String,
    /// Addresses are formatted for the comparison, so only for a text that they can contain.
    may_be_in_an_address: bool,
    /// The text in punycode, if it is not ASCII: names are stored as punycode.
    punycode: Option<Hostname>,
    /// The text as a MAC address, in whichever spelling.
    mac: Option<Mac>,
}

impl Needle {
    fn new(text: &str) -> Self {
        let foreign = (!text.is_ascii()).then(|| Hostname::parse(text).ok());
        let in_addresses = |b: u8| b.is_ascii_hexdigit() || matches!(b, b'.' | b':' | b'*');
        Self {
            lower: folded(text),
            may_be_in_an_address: text.bytes().all(in_addresses),
            punycode: foreign.flatten(),
            mac: Mac::parse(text).ok(),
        }
    }

    fn in_names(&self, host: &Host) -> bool {
        let wanted = self
            .punycode
            .as_ref()
            .map_or(&*self.lower, Hostname::as_str);
        // Names are stored without the final dot.
        let with_dot = wanted.ends_with('.');
        // A part of a label has another punycode than the label.
        let letters = host.names().filter(|_| !self.lower.is_ascii());
        let mut letters = letters.filter_map(Hostname::unicode);
        host.names().any(|name| match with_dot {
            true => text_matches(&format!("{name}."), wanted),
            false => text_matches(name.as_str(), wanted),
        }) || letters.any(|name| text_matches(&name, &self.lower))
    }

    fn in_comment(&self, host: &Host) -> bool {
        let comment = host.comment.as_ref();
        comment.is_some_and(|comment| text_matches(&folded(comment.as_str()), &self.lower))
    }

    fn in_tags(&self, host: &Host) -> bool {
        let mut tags = host.tags.iter();
        tags.any(|tag| text_matches(&folded(tag.as_str()), &self.lower))
    }

    fn in_mac(&self, host: &Host) -> bool {
        host.mac
            .is_some_and(|mac| self.mac == Some(mac) || text_matches(&mac.to_string(), &self.lower))
    }

    fn in_address(&self, host: &Host) -> bool {
        self.may_be_in_an_address && text_matches(&host.data.to_string(), &self.lower)
    }
}

/// A text for comparisons: in lower case, and with one form for each letter.
fn folded(text: &str) -> String {
    let lower = text.to_lowercase();
    match lower.is_ascii() {
        true => lower,
        false => composed(&lower).into_owned(),
    }
}

/// Whether `text` contains `wanted`, or all of it matches `wanted` as a pattern.
fn text_matches(text: &str, wanted: &str) -> bool {
    text.contains(wanted) || after_pattern(text, wanted).is_some()
}

/// Matches all of `text` with a pattern in which each `*` stands for any characters. Returns what the last `*` matches;
/// `None` if the text does not match, or the pattern has no `*`.
fn after_pattern<'a>(text: &'a str, pattern: &str) -> Option<&'a str> {
    let (start, rest) = pattern.split_once('*')?;
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = text.strip_prefix(start)?.strip_suffix(end)?;
    // The first occurrence of each part leaves the most text for the others.
    middle
        .split('*')
        .try_fold(between, |text, part| Some(text.split_once(part)?.1))
}
