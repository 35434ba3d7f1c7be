//! Finds the names and addresses in the settings of dnsmasq, Unbound, OpenWrt and Pi-hole, and in hosts files.
//!
//! It does not interpret a setting: a word too many only costs some questions. But the resolver forwards unknown names, so
//! names come only from settings about names, and never from passwords, comments or the text of a record.

use std::net::{IpAddr, Ipv4Addr};

use crate::answer::RecordType;

/// The words of one line.
#[derive(Debug, Default)]
pub(crate) struct Words {
    /// In lower case, without a leading `*.` or a final dot.
    pub(crate) names: Vec<String>,
    pub(crate) addresses: Vec<IpAddr>,
    /// The record type that the line names.
    pub(crate) record_type: Option<RecordType>,
    /// Whether the resolver may append the names to short names.
    pub(crate) is_domain: bool,
    /// Whether the line may also answer for the names below its names.
    pub(crate) is_wildcard: bool,
    /// Whether the line only blocks or forwards. Block lists have very many such lines.
    pub(crate) is_filter: bool,
    /// Whether the line is a static lease, or a part of one.
    pub(crate) is_lease: bool,
    /// The number of its UCI section, whose lines are one entry.
    pub(crate) section: Option<usize>,
}

/// Reads the lines of one file in order.
#[derive(Default)]
pub(crate) struct WordReader {
    /// The header of the current TOML table.
    table: String,
    /// The key of the TOML array that is still open.
    array: Option<String>,
    /// The number of the current UCI section.
    section: Option<usize>,
    /// Whether that section is a static lease.
    is_in_lease: bool,
}

impl WordReader {
    pub(crate) fn read(&mut self, line: &str) -> Words {
        let line = without_comment(line).trim().to_ascii_lowercase();
        if line.starts_with('[') && line.ends_with(']') {
            self.table = line;
            return Words::default();
        }
        let is_about_names = ["[dns", "[dhcp", "[misc]"]
            .iter()
            .any(|start| self.table.starts_with(start));
        if !self.table.is_empty() && !is_about_names {
            return Words::default();
        }

        let mut parts = line.split_whitespace();
        if parts.next() == Some("config") {
            self.section = Some(self.section.map_or(0, |number| number + 1));
            self.is_in_lease = parts
                .next()
                .is_some_and(|kind| kind.trim_matches(['\'', '"']) == "host");
        }

        let (mut key, value) = split_key(line.trim_start_matches('"'));
        let array = self.array.clone();
        if key.is_empty() {
            key = array.as_deref().unwrap_or_default();
        }
        if line.ends_with(']') {
            self.array = None;
        } else if value.trim() == "[" {
            self.array = Some(key.to_owned());
        }

        let mut words = words_of(key, value);
        words.is_domain = key == "domain" || self.table == "[dns.domain]";
        words.is_lease |= self.is_in_lease;
        words.section = self.section;
        words
    }
}

/// In `server=10.0.0.1#53` and `address=/#/`, the sign starts no comment.
fn without_comment(line: &str) -> &str {
    let mut before_signs = line.match_indices('#').map(|(at, _)| line.split_at(at).0);
    let before_comment =
        before_signs.find(|before| before.is_empty() || before.ends_with(char::is_whitespace));
    before_comment.unwrap_or(line)
}

/// Splits `key=value`, `key: value` and `option key value`. The key of any other line is empty.
fn split_key(line: &str) -> (&str, &str) {
    if let Some(("option" | "list", rest)) = line.split_once(char::is_whitespace) {
        let (key, value) = rest
            .trim()
            .split_once(char::is_whitespace)
            .unwrap_or_default();
        return (key.trim_matches(['\'', '"']), value);
    }
    // Unbound allows a setting on the line of its clause.
    let line = line.strip_prefix("server:").unwrap_or(line).trim_start();
    let Some((key, value)) = line.split_once(['=', ':']) else {
        return ("", line);
    };
    let key = key.trim_end();
    let starts_address = key.chars().all(|letter| letter.is_ascii_hexdigit());
    if starts_address || !key.chars().all(is_label_character) || ["id", "set", "tag"].contains(&key)
    {
        return ("", line);
    }
    (key, value)
}

fn words_of(key: &str, value: &str) -> Words {
    let mut words = Words {
        record_type: type_of_setting(key, value),
        is_wildcard: value.contains('*') || DOMAIN_KEYS.contains(&key),
        ..Words::default()
    };
    let mut has_mac = false;
    let is_separator = |letter: char| letter.is_whitespace() || ",/\"'[]=#@%".contains(letter);
    for word in value.split(is_separator).filter(|word| !word.is_empty()) {
        let follows_owner = !words.names.is_empty();
        if follows_owner && words.record_type.is_some_and(has_opaque_data) {
            break;
        }
        if let Ok(address) = word.parse() {
            words.addresses.push(address);
        } else if key == "local-data" && follows_owner && words.record_type.is_none() {
            words.record_type = RecordType::named(word);
        } else if word.matches(':').count() == 5 {
            has_mac = true;
        } else {
            words.names.extend(name_in(word));
        }
    }

    let is_ignored = words.names.iter().any(|name| name == "ignore");
    words.is_lease = (has_mac || key == "dhcp-host") && !is_ignored;

    let has_names = if key.is_empty() {
        has_mac
            || words
                .addresses
                .iter()
                .any(|address| !is_boilerplate(*address))
    } else {
        words.record_type.is_some() || NAME_KEYS.contains(&key) || DOMAIN_KEYS.contains(&key)
    };
    if !has_names {
        words.names.clear();
    }
    if key == "local-zone" {
        // The second word is the type of the zone.
        words.names.truncate(1);
    }
    words.is_filter = if words.addresses.is_empty() {
        DOMAIN_KEYS.contains(&key) && !value.contains("redirect")
    } else {
        key == "server" || words.addresses.iter().copied().all(is_nowhere)
    };
    words
}

/// The type in a key such as `mx-host`, or the number in `dns-rr=NAME,NUMBER`.
fn type_of_setting(key: &str, value: &str) -> Option<RecordType> {
    match key {
        "dns-rr" => value.split(',').nth(1)?.trim().parse().ok().map(RecordType),
        "cnamerecords" => Some(RecordType::CNAME),
        _ => RecordType::named(key.trim_end_matches("-record").trim_end_matches("-host")),
    }
}

fn has_opaque_data(record_type: RecordType) -> bool {
    use RecordType as Type;
    ![
        Type::A,
        Type::AAAA,
        Type::CNAME,
        Type::MX,
        Type::PTR,
        Type::SRV,
    ]
    .contains(&record_type)
}

fn name_in(word: &str) -> Option<String> {
    let name = word.trim_start_matches('*').trim_matches('.');
    let number = name.strip_suffix(['s', 'm', 'h', 'd', 'w']).unwrap_or(name);
    let is_number = !number.is_empty()
        && number
            .chars()
            .all(|letter| letter.is_ascii_digit() || letter == '.');
    if is_number || ["infinite", "true", "false"].contains(&name) || !is_name(name) {
        return None;
    }
    Some(name.to_owned())
}

/// Whether `text` is a name that fits into a query.
pub(crate) fn is_name(text: &str) -> bool {
    let is_label =
        |label: &str| (1..=63).contains(&label.len()) && label.chars().all(is_label_character);
    text.len() <= 253 && text.split('.').all(is_label)
}

const fn is_label_character(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || matches!(letter, '-' | '_')
}

/// Whether no device has this address.
pub(crate) const fn is_nowhere(address: IpAddr) -> bool {
    address.is_unspecified() || address.is_loopback() || address.is_multicast()
}

/// Whether the installer of the system writes the line for this address into /etc/hosts.
fn is_boilerplate(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => address == OWN_NAME_ADDRESS,
        IpAddr::V6(address) => {
            address.is_loopback() || matches!(address.segments(), [0xfe00 | 0xff00.., ..])
        }
    }
}

/// The address that Debian gives the machine's own name in /etc/hosts.
pub(crate) const OWN_NAME_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 1, 1);

/// The settings that apply to whole domains.
const DOMAIN_KEYS: [&str; 6] = [
    "address",
    "auth-zone",
    "local",
    "local-zone",
    "server",
    "synth-domain",
];

/// The other settings with names, apart from those whose key names a record type.
const NAME_KEYS: [&str; 16] = [
    "dhcp-host",
    "dnsmasq_lines",
    "domain",
    "dynamic-host",
    "host-record",
    "hostrecord",
    "hosts",
    "interface-name",
    "local-data",
    "local-data-ptr",
    "mx-target",
    "name",
    "relay",
    "revservers",
    "rrname",
    "target",
];
