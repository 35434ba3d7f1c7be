//! Host fields as text, shared by JSON and CSV.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::Serialize;

use super::earlier_server::respelling;
use super::parsed::{ParseFault, ParsedRecord, WarningKind};
use super::policy_fields::{PolicyColumns, PolicyFields, PolicyRecord};
use hosts::{
    Address, Aliases, Comment, Host, HostFields, HostId, Hostname, InvalidHostId, Mac, Tag, Tags,
    Timestamp, TooMany, Ttl, breaks_a_line, composed, is_invisible, shorten,
};

pub(super) const ID: &str = "id";
pub(super) const ADDRESS: &str = "ip_address";
pub(super) const HOSTNAME: &str = "hostname";
const IPV6: &str = "ipv6";
const DOMAIN: &str = "domain";
pub(super) const COMMENT: &str = "comment";
pub(super) const TAGS: &str = "tags";
pub(super) const ALIASES: &str = "aliases";
pub(super) const DISABLED: &str = "disabled";
pub(super) const ENABLED: &str = "enabled";
pub(super) const TTL: &str = "ttl";
pub(super) const EXPIRES: &str = "expires_at";
pub(super) const MAC: &str = "mac";

/// The fields of a record as text. An absent field is empty.
#[derive(Default)]
pub(super) struct FieldTexts<'a> {
    pub(super) id: &'a str,
    pub(super) address: &'a str,
    /// Texts with further addresses.
    pub(super) ipv6: Vec<&'a str>,
    pub(super) hostname: &'a str,
    pub(super) domain: &'a str,
    /// Texts with one or more names each.
    pub(super) aliases: Vec<&'a str>,
    /// Texts with one or more tags each.
    pub(super) tags: Vec<&'a str>,
    /// Whether these texts are the items of a list, so that each is meant as one tag.
    pub(super) has_tag_list: bool,
    pub(super) comment: &'a str,
    /// Further fields with comments, and their names. The first comment with text counts.
    pub(super) other_comments: Vec<(&'static str, Cow<'a, str>)>,
    pub(super) disabled: &'a str,
    /// The opposite of `disabled`. A host is enabled if both say so.
    pub(super) enabled: &'a str,
    pub(super) policy: PolicyFields<'a>,
    pub(super) ttl: &'a str,
    pub(super) expires: &'a str,
    pub(super) version: &'a str,
    /// Texts with a MAC address each.
    pub(super) macs: Vec<&'a str>,
}

impl FieldTexts<'_> {
    /// Makes a host of the fields.
    ///
    /// # Errors
    /// A field is invalid; [`ParseFault::NoName`] for a record of a device list that has only an address.
    pub(super) fn parse(self) -> Result<ParsedRecord, ParseFault> {
        let Self {
            id,
            address,
            ipv6,
            hostname,
            domain,
            aliases,
            tags,
            has_tag_list,
            comment,
            other_comments,
            disabled,
            enabled,
            policy,
            ttl,
            expires,
            version,
            macs,
        } = self;
        let mut warnings = Vec::new();
        // The exports of the earlier server have ids without versions.
        if version.is_empty() && matches!(parse_id(id), Ok(Some(_))) {
            let texts = [&address, &hostname].into_iter().chain(&aliases);
            let words = texts.flat_map(|text| text.split(separates_names));
            warnings.extend(words.filter_map(respelling));
        }

        let mac = parse_mac(&macs).map_err(|warning| warnings.push(warning));
        let mut skipped = Vec::new();
        let mut further = parse_ipv6(&ipv6, &mut skipped).map_err(in_field(IPV6))?;
        let address = match further.first() {
            Some(only) if NO_NAME.contains(&trim(address)) => *only,
            _ => parse_address(required(ADDRESS, address)?).map_err(in_field(ADDRESS))?,
        };
        further.retain(|other| *other != address);
        // With aliases or the id of a host, the name was deleted by mistake.
        if NO_NAME.contains(&trim(hostname))
            && aliases.iter().all(|names| trim(names).is_empty())
            && !matches!(parse_id(id), Ok(Some(_)))
        {
            return Err(ParseFault::NoName(address));
        }
        let hostname =
            Hostname::parse(required(HOSTNAME, hostname)?).map_err(in_field(HOSTNAME))?;
        let hostname = in_domain(hostname, domain, &mut skipped);
        let names = aliases
            .iter()
            .flat_map(|names| names.split(separates_names));
        let names = names.map(trim).filter(|name| !name.is_empty());
        let names: Result<Vec<Hostname>, _> = names.map(Hostname::parse).collect();
        let names = names.map_err(in_field(ALIASES))?;
        let aliases = aliases_beside(&hostname, names);
        let tags = parse_tags(&tags, has_tag_list, &mut warnings).map_err(in_field(TAGS))?;
        let mut comment = comment;
        for (field, other) in &other_comments {
            if trim(comment).is_empty() {
                comment = other;
            } else if !trim(other).is_empty() && trim(other) != trim(comment) {
                skipped.push(*field);
            }
        }
        let comment = Comment::parse_optional(&on_one_line(comment));
        let (policy, cleared) = policy.parse()?;
        let id = parse_id(id).unwrap_or_else(|_| {
            skipped.push(ID);
            None
        });
        // Other programs have these columns, too. The end of one of their leases must not delete a host.
        let (ttl, expires) = (trim(ttl), trim(expires));
        let (own_ttl, own_end) = (ttl.parse().ok(), id.and(Timestamp::from_rfc_3339(expires)));
        if id.is_some() && !expires.is_empty() && own_end.is_none() {
            return Err(in_field(EXPIRES)(ParseFault::NotATime(shorten(expires))));
        }
        skipped.extend((!ttl.is_empty() && own_ttl.is_none()).then_some(TTL));
        skipped.extend((!expires.is_empty() && own_end.is_none()).then_some(EXPIRES));
        let host = HostFields {
            data: address.into(),
            aliases: aliases.map_err(in_field(ALIASES))?,
            hostname,
            tags,
            comment: comment.map_err(in_field(COMMENT))?,
            enabled: !parse_bool(DISABLED, disabled)?.unwrap_or(false)
                && parse_bool(ENABLED, enabled)?.unwrap_or(true),
            policy,
            ttl: own_ttl,
            expires: own_end,
            mac: mac.unwrap_or_default(),
        };

        Ok(ParsedRecord {
            id,
            // Other programs have this column, too.
            version: trim(version).parse().unwrap_or_default(),
            host,
            further,
            cleared,
            clears_mac: mac == Ok(None),
            warnings,
            skipped,
        })
    }
}

/// Parses the MAC address of a record, which may be in several fields.
fn parse_mac(texts: &[&str]) -> Result<Option<Mac>, WarningKind> {
    let words = texts.iter().flat_map(|text| text.split(separates_names));
    let macs = words
        .map(trim)
        .filter(|word| !NO_NAME.contains(word))
        .map(Mac::parse);
    let mut macs = macs
        .collect::<Result<BTreeSet<_>, _>>()
        .map_err(WarningKind::InvalidMac)?;
    match macs.len() {
        0 | 1 => Ok(macs.pop_first()),
        _ => Err(WarningKind::SeveralMacs),
    }
}

/// Parses the addresses of a column for IPv6, each once. Words without a colon, such as `yes`, are not meant as one.
/// An address with a zone, such as `fe80::1%eth0`, is of use only on its own machine.
fn parse_ipv6(texts: &[&str], skipped: &mut Vec<&'static str>) -> Result<Vec<Address>, ParseFault> {
    let words = texts.iter().flat_map(|text| text.split(separates_names));
    let (mut addresses, mut seen, mut has_other) = (Vec::new(), BTreeSet::new(), false);
    for word in words.map(trim).filter(|word| !NO_NAME.contains(word)) {
        if word.contains(':') && !word.contains('%') {
            let address = parse_address(word)?;
            addresses.extend(seen.insert(address).then_some(address));
        } else {
            has_other = true;
        }
    }
    skipped.extend(has_other.then_some(IPV6));
    Ok(addresses)
}

/// Completes a name without a dot. A domain that begins with the name is the full name. The domain is skipped if it is
/// invalid, a workgroup or a Boolean, or if the name has another one.
pub(super) fn in_domain(name: Hostname, domain: &str, skipped: &mut Vec<&'static str>) -> Hostname {
    let domain = trim(domain).trim_matches('.');
    if NO_NAME.contains(&domain) {
        return name;
    }
    let (label, _) = name.as_str().split_once('.').unwrap_or((name.as_str(), ""));
    let is_workgroup = WORKGROUPS.iter().any(|it| it.eq_ignore_ascii_case(domain));
    let is_domain = !is_workgroup && parse_bool(DOMAIN, domain).is_err();
    let full = match Hostname::parse(domain) {
        Ok(full) if full.as_str().split('.').next() == Some(label) => Ok(full),
        _ => Hostname::parse(&format!("{label}.{domain}")),
    };
    match full {
        Ok(full) if full == name || is_domain && label == name.as_str() => full,
        _ => {
            skipped.push(DOMAIN);
            name
        }
    }
}

/// What Windows reports as the domain of a computer that has none.
const WORKGROUPS: [&str; 3] = ["workgroup", "mshome", "arbeitsgruppe"];

/// What device lists have in place of an unknown name.
const NO_NAME: [&str; 6] = ["", "-", "--", "–", "—", "*"];

pub(super) fn in_field<E: Into<ParseFault>>(field: &'static str) -> impl Fn(E) -> ParseFault {
    move |fault| ParseFault::Field {
        field,
        fault: Box::new(fault.into()),
    }
}

fn required<'a>(field: &'static str, text: &'a str) -> Result<&'a str, ParseFault> {
    let text = trim(text);
    match text.is_empty() {
        true => Err(ParseFault::Missing { field }),
        false => Ok(text),
    }
}

pub(super) fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || is_invisible(c))
}

/// Parses the id of an exported host. The numbers with which other programs count their records are ignored.
///
/// # Errors
/// It is another id, such as a UUID.
fn parse_id(text: &str) -> Result<Option<HostId>, InvalidHostId> {
    let text = trim(text);
    if text.len() <= OTHER_ID_DIGITS_MAX && text.bytes().all(|b| b.is_ascii_digit()) {
        return Ok(None);
    }
    text.parse().map(Some)
}

/// Stands for a value that is no text, such as an object, in a field that may have the content of another program.
pub(super) const NOT_TEXT: &str = "?";

/// Digits of a 64-bit number, which is less than a host id has.
const OTHER_ID_DIGITS_MAX: usize = 20;

fn parse_address(text: &str) -> Result<Address, ParseFault> {
    if let Some(ip) = interface_address(text) {
        return Ok(Address::new(ip));
    }
    Address::parse(text).map_err(|fault| match fault {
        _ if is_converted(text) => ParseFault::AddressAsNumber {
            input: shorten(text),
        },
        fault => fault.into(),
    })
}

/// Whether a field is an address, with or without a prefix length.
pub(super) fn is_address(field: &str) -> bool {
    field.parse::<IpAddr>().is_ok() || interface_address(field).is_some()
}

/// The address in `10.0.0.5/24`. `None` without a prefix length, and for a network such as `10.0.0.0/24`.
fn interface_address(text: &str) -> Option<IpAddr> {
    let (address, length) = text.split_once('/')?;
    let address: IpAddr = address.trim_end().parse().ok()?;
    let (bits, width) = match address {
        IpAddr::V4(ip) => (ip.to_bits().into(), u32::BITS),
        IpAddr::V6(ip) => (ip.to_bits(), u128::BITS),
    };
    let host_bits = width.checked_sub(length.trim_start().parse().ok()?)?;
    // Both addresses of a point-to-point link belong to hosts (RFC 3021).
    (host_bits < 2 || bits.trailing_zeros() < host_bits).then_some(address)
}

/// Whether a spreadsheet has converted an address to a number, as German ones do with `192.168.100.100`. The number may
/// have decimals and separators between thousands: `192,168,100,100.00`, or `192.168.100.100,00` in German.
fn is_converted(address: &str) -> bool {
    let is_digits = |text: &str| text.bytes().all(|b| b.is_ascii_digit());
    if let Some((number, power)) = address.split_once("E+") {
        return is_digits(&number.replace([',', '.'], "")) && is_digits(power);
    }
    // Without decimals, full stops belong to an address: `192.168.100.300`.
    let number = match address.strip_suffix(",00") {
        Some(number) => number.replace('.', ""),
        None => address
            .strip_suffix(".00")
            .unwrap_or(address)
            .replace(',', ""),
    };
    let number = number.replace(THOUSANDS, "");
    (10..=12).contains(&number.len()) && is_digits(&number)
}

/// Other separators between thousands, as in French and Swiss numbers.
const THOUSANDS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];

/// Names contain none of these characters.
fn separates_names(c: char) -> bool {
    c.is_whitespace() || matches!(c, ';' | ',')
}

/// Parses tags. They contain no blanks, so blanks separate them, too; `host list` writes them like this. If there are
/// other separators, or the texts `are_items` of a list, several words may be meant as one tag, which is worth a warning.
pub(super) fn parse_tags(
    texts: &[&str],
    are_items: bool,
    warnings: &mut Vec<WarningKind>,
) -> Result<Tags, ParseFault> {
    let mut tags = Vec::new();
    for text in texts {
        let items = text.split([';', ',', '\n', '\r']).map(trim);
        let is_list = are_items || texts.len() > 1 || text.contains([';', ',', '\n', '\r']);
        for item in items {
            if is_list && item.contains(char::is_whitespace) {
                warnings.push(WarningKind::SplitTag(shorten(item)));
            }
            for word in item.split_whitespace() {
                tags.push(Tag::parse(word)?);
            }
        }
    }
    Ok(Tags::new(tags)?)
}

/// Replaces line breaks and tabs by a space.
pub fn on_one_line(comment: &str) -> Cow<'_, str> {
    let is_break = |c: char| c.is_whitespace() && breaks_a_line(c);
    if !comment.contains(is_break) {
        return comment.into();
    }
    let lines = comment.split(is_break).map(str::trim);
    let lines: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();
    lines.join(" ").into()
}

/// Parses a Boolean as spreadsheets and people write it; `None` if it is empty.
pub(super) fn parse_bool(field: &'static str, text: &str) -> Result<Option<bool>, ParseFault> {
    let text = &*composed(trim(text));
    if text.is_empty() {
        return Ok(None);
    }
    let is_one_of = |words: &[&str]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_one_of(&FALSE) {
        return Ok(Some(false));
    }
    if is_one_of(&TRUE) {
        return Ok(Some(true));
    }
    Err(ParseFault::NotABool {
        field,
        input: shorten(text),
    })
}

/// In English, German, French and Spanish.
const TRUE: [&str; 15] = [
    "true",
    "wahr",
    "vrai",
    "verdadero",
    "yes",
    "y",
    "ja",
    "j",
    "oui",
    "si",
    "sí",
    "SÍ",
    "x",
    "1",
    "on",
];
const FALSE: [&str; 10] = [
    "false", "falsch", "faux", "falso", "no", "n", "nein", "non", "0", "off",
];

/// Aliases from a list of names, without the hostname.
pub(crate) fn aliases_beside(
    hostname: &Hostname,
    names: Vec<Hostname>,
) -> Result<Aliases, TooMany> {
    let mut names = names;
    names.retain(|name| name != hostname);
    Aliases::new(names)
}

/// A host with the field names of the gRPC API. Earlier clients know the first six fields.
#[derive(Serialize)]
pub(super) struct Record<'a> {
    pub(super) id: String,
    pub(super) ip_address: String,
    pub(super) hostname: &'a str,
    pub(super) comment: Option<&'a str>,
    pub(super) tags: Vec<&'a str>,
    pub(super) aliases: Vec<&'a str>,
    pub(super) disabled: bool,
    pub(super) version: String,
    pub(super) created_at: String,
    pub(super) updated_at: String,
    /// Present in all records of a file in which any host has a policy.
    #[serde(flatten)]
    pub(super) policy: Option<PolicyRecord>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ttl: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) expires_at: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) mac: Option<String>,
}

impl<'a> Record<'a> {
    pub(super) fn new(host: &'a Host, policy: PolicyColumns) -> Self {
        let Host {
            id,
            fields,
            version,
            created,
            updated,
        } = host;
        let HostFields {
            data,
            hostname,
            aliases,
            tags,
            comment,
            enabled,
            policy: _,
            ttl,
            expires,
            mac,
        } = fields;
        Self {
            id: id.to_string(),
            ip_address: data.to_string(),
            hostname: hostname.as_str(),
            comment: comment.as_ref().map(Comment::as_str),
            tags: tags.iter().map(Tag::as_str).collect(),
            aliases: aliases.iter().map(Hostname::as_str).collect(),
            disabled: !enabled,
            version: version.to_string(),
            created_at: created.to_string(),
            updated_at: updated.to_string(),
            policy: policy.record(host),
            ttl: ttl.map(Ttl::seconds),
            expires_at: expires.map(|time| time.to_string()),
            mac: mac.map(|mac| mac.to_string()),
        }
    }
}
