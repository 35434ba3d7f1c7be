//! Host names, always in lower-case ASCII without a trailing dot.
//!
//! All readers of a hosts file must agree on a name. So wildcards, raw UTF-8 and names that a C library reads as an
//! address are rejected or converted.

use std::borrow::Cow;
use std::str::FromStr;
use std::sync::Arc;

use idna::AsciiDenyList;
use idna::uts46::{DnsLength, Hyphens, Uts46};
use thiserror::Error;

use super::thin_list::ThinList;
use crate::limits::{ALIASES_MAX, HOSTNAME_BYTES_MAX, HOSTNAME_INPUT_BYTES_MAX, LABEL_BYTES_MAX};
use crate::value::{
    Described, TooMany, corrected, first_disallowed, is_invisible, is_joiner, shorten,
};

/// A host name in canonical form: 1–253 bytes of lower case letters, digits, `-` and `_` in labels of 1–63, other
/// scripts as punycode (UTS #46). Ordered by its text.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
pub struct Hostname(Arc<str>);

impl Hostname {
    /// Parses a name: removes one trailing dot, converts to lower case, and other scripts to punycode.
    ///
    /// `_` is allowed because common lists contain it (see [`Hostname::has_underscore`]). Rejects wildcards, and names
    /// that could be read as an address: a last label of digits only, or anything that `inet_aton` accepts. Rejects
    /// characters beyond ASCII that IDNA 2008 does not permit, except invisible ones around the name.
    ///
    /// # Errors
    /// [`InvalidHostname`] with the text, shortened, the fault, and a suggestion if there is one.
    pub fn parse(text: &str) -> Result<Self, InvalidHostname> {
        canonical(text).map_err(|why| InvalidHostname {
            input: shorten(text),
            why,
            suggestion: suggestion(text, why),
        })
    }

    /// Parses a domain, which stands for itself and the names below it.
    ///
    /// # Errors
    /// As [`Self::parse`]; for `*.ci.lan`, the suggestion is `ci.lan`.
    pub fn parse_domain(text: &str) -> Result<Self, InvalidHostname> {
        Self::parse(text).map_err(|invalid| match invalid.why {
            HostnameFault::Wildcard => InvalidHostname {
                why: HostnameFault::WildcardDomain,
                suggestion: (text.strip_prefix("*."))
                    .filter(|domain| canonical(domain).is_ok())
                    .map(shorten),
                ..invalid
            },
            _ => invalid,
        })
    }

    /// Restores a stored name, which another version may have parsed: the mapping of UTS #46 is not checked again,
    /// because it depends on the Unicode version.
    ///
    /// # Errors
    /// [`InvalidHostname`] for a text that is not canonical.
    pub fn stored(text: &str) -> Result<Self, InvalidHostname> {
        check_stored(text)
            .map(|()| Self(text.into()))
            .map_err(|why| InvalidHostname {
                input: shorten(text),
                why,
                suggestion: None,
            })
    }

    /// Whether [`Self::stored`] accepts `text`. It allocates nothing.
    pub fn is_stored(text: &str) -> bool {
        check_stored(text).is_ok()
    }

    /// The canonical text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The text before the first dot, or all of it.
    pub fn first_label(&self) -> &str {
        let name = self.as_str();
        name.split_once('.').map_or(name, |(label, _)| label)
    }

    /// The name with letters instead of punycode; `None` if it has no punycode.
    pub fn unicode(&self) -> Option<String> {
        let letters = |label: &str| match label.strip_prefix("xn--") {
            Some(code) => idna::punycode::decode_to_string(code),
            None => Some(label.to_owned()),
        };
        let labels = has_punycode(&self.0).then(|| self.0.split('.').map(letters))?;
        let text = labels.collect::<Option<Vec<_>>>()?.join(".");
        // Only a text that leads back to this name may stand for it.
        (!text.is_ascii() && canonical(&text).is_ok_and(|name| name == *self)).then_some(text)
    }

    /// Whether a label contains `_`, which some readers (systemd-resolved) do not accept.
    pub fn has_underscore(&self) -> bool {
        self.0.contains('_')
    }

    /// Any text as a bound for index ranges; it is never stored.
    pub(crate) fn bound(text: &str) -> Self {
        Self(text.into())
    }
}

fn canonical(text: &str) -> Result<Hostname, HostnameFault> {
    if text.len() > HOSTNAME_INPUT_BYTES_MAX {
        return Err(HostnameFault::TooLong);
    }
    if is_plain(text) {
        return Ok(Hostname(text.into()));
    }
    if text.is_ascii() && !has_punycode(text) {
        let name = without_root(text);
        check(name)?;
        return Ok(Hostname(name.to_ascii_lowercase().into()));
    }
    let text = text.trim_matches(is_invisible);
    if let Some(found) = first_disallowed(text) {
        return Err(HostnameFault::Disallowed { found });
    }
    // `check` validates lengths and characters, so that ASCII and other names follow the same rules.
    let mapped = to_ascii(text).ok_or_else(|| match text.chars().find(|c| is_joiner(*c)) {
        Some(found) if to_ascii(&text.replace(is_joiner, "")).is_some() => {
            HostnameFault::Disallowed { found }
        }
        _ => HostnameFault::Idna,
    })?;
    let name = without_root(&mapped);
    check(name)?;
    Ok(Hostname(name.into()))
}

fn check_stored(text: &str) -> Result<(), HostnameFault> {
    if is_plain(text) {
        return Ok(());
    }
    match text.chars().find(char::is_ascii_uppercase) {
        Some(found) => Err(HostnameFault::Character { found }),
        None => check(text),
    }
}

/// Whether a text is a canonical name, found by reading each byte once. Most names in files are: labels of lower case
/// letters, digits, `_` and single `-`, the last of which begins with a letter. Of other texts this says nothing.
fn is_plain(text: &str) -> bool {
    let (mut label, mut last) = (0, b'.');
    let mut begins_with = b'.';
    for byte in text.bytes() {
        match byte {
            b'a'..=b'z' | b'0'..=b'9' | b'_' => label += 1,
            b'-' if label > 0 && last != b'-' => label += 1,
            b'.' if label > 0 && last != b'-' => label = 0,
            _ => return false,
        }
        if label == 1 {
            begins_with = byte;
        }
        if label > LABEL_BYTES_MAX {
            return false;
        }
        last = byte;
    }
    label > 0
        && last != b'-'
        && begins_with.is_ascii_lowercase()
        && text.len() <= HOSTNAME_BYTES_MAX
}

/// Converts a name by UTS #46.
fn to_ascii(name: &str) -> Option<Cow<'_, str>> {
    let (bytes, allowed) = (name.as_bytes(), AsciiDenyList::EMPTY);
    let mapped = Uts46::new().to_ascii(bytes, allowed, Hyphens::Allow, DnsLength::Ignore);
    mapped.ok()
}

/// The name that was probably meant, for a text with a disallowed character.
fn suggestion(text: &str, why: HostnameFault) -> Option<String> {
    let HostnameFault::Disallowed { .. } = why else {
        return None;
    };
    let name = corrected(text);
    canonical(&name).is_ok().then(|| shorten(&name))
}

fn has_punycode(text: &str) -> bool {
    text.as_bytes()
        .windows(4)
        .any(|w| w.eq_ignore_ascii_case(b"xn--"))
}

fn without_root(name: &str) -> &str {
    name.strip_suffix('.').unwrap_or(name)
}

/// Validates an ASCII name in either case.
fn check(name: &str) -> Result<(), HostnameFault> {
    if name.is_empty() {
        return Err(HostnameFault::Empty);
    }
    if name.len() > HOSTNAME_BYTES_MAX {
        return Err(HostnameFault::TooLong);
    }
    let mut last = name;
    for label in name.split('.') {
        check_label(label)?;
        last = label;
    }
    if last.bytes().all(|b| b.is_ascii_digit()) || read_as_address_in_c(name) {
        return Err(HostnameFault::Numeric);
    }
    Ok(())
}

fn check_label(label: &str) -> Result<(), HostnameFault> {
    if label.is_empty() {
        return Err(HostnameFault::EmptyLabel);
    }
    if label.len() > LABEL_BYTES_MAX {
        return Err(HostnameFault::LabelTooLong);
    }
    if label.starts_with('-') || label.ends_with('-') {
        return Err(HostnameFault::Hyphen);
    }
    let plain = |b: u8| b.is_ascii_alphanumeric() || b == b'-' || b == b'_';
    if label.bytes().all(plain) {
        return Ok(());
    }
    match label.chars().find(|&c| !u8::try_from(c).is_ok_and(plain)) {
        Some('*') | None => Err(HostnameFault::Wildcard),
        Some(found) => Err(HostnameFault::Character { found }),
    }
}

/// Whether `inet_aton` could read the text: one to four numbers, decimal, octal or hexadecimal. Ranges are not checked:
/// a name that nearly is an address is rejected, too.
fn read_as_address_in_c(name: &str) -> bool {
    let number = |part: &str| match part.get(..2) {
        Some("0x" | "0X") => part.bytes().skip(2).all(|b| b.is_ascii_hexdigit()),
        _ => part.bytes().all(|b| b.is_ascii_digit()),
    };
    name.split('.').count() <= 4 && name.split('.').all(number)
}

/// A text that is not a host name.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("`{input}` is not a host name: {why}{}", self.question())]
pub struct InvalidHostname {
    /// The text, shortened.
    pub input: String,
    /// The error.
    pub why: HostnameFault,
    /// The name that was probably meant, shortened; for a domain with `*`, or a character that IDNA 2008 forbids.
    pub suggestion: Option<String>,
}

impl InvalidHostname {
    fn question(&self) -> String {
        let suggestion = self.suggestion.as_ref();
        suggestion.map_or_else(String::new, |name| format!("; did you mean `{name}`?"))
    }
}

/// Errors of a host name.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum HostnameFault {
    /// It is empty, or only a dot.
    #[error("it is empty")]
    Empty,
    /// It is longer than 253 bytes in ASCII form.
    #[error("it is longer than {HOSTNAME_BYTES_MAX} bytes")]
    TooLong,
    /// It has two dots in a row, or one at the start.
    #[error("it has an empty label")]
    EmptyLabel,
    /// A label is longer than 63 bytes.
    #[error("it has a label longer than {LABEL_BYTES_MAX} bytes")]
    LabelTooLong,
    /// A label begins or ends with `-`.
    #[error("a label begins or ends with `-`")]
    Hyphen,
    /// It contains `*`: hosts files have no wildcards, and readers would interpret them differently.
    #[error(
        "hosts files have no wildcards; add one with `router-hosts record add '*.DOMAIN' A IP`"
    )]
    Wildcard,
    /// A domain contains `*`.
    #[error("a domain includes the names below it, and has no `*`")]
    WildcardDomain,
    /// It contains an invalid character.
    #[error("it may not contain {found:?}")]
    Character { found: char },
    /// It contains a character beyond ASCII that IDNA 2008 does not permit.
    #[error("it may not contain {}", Described(*.found))]
    Disallowed { found: char },
    /// Its last label is a number, or a C library would read it as an address.
    #[error("it is numeric, and could be taken for an address")]
    Numeric,
    /// UTS #46 has no ASCII form for it.
    #[error("it has no valid ASCII form (UTS #46)")]
    Idna,
}

/// The aliases of a host: in the order given, without repetitions, at most 64.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Aliases(ThinList<Hostname>);

impl Aliases {
    /// Removes repetitions.
    ///
    /// # Errors
    /// [`TooMany`] for more than 64 different names.
    pub fn new(names: Vec<Hostname>) -> Result<Self, TooMany> {
        let mut seen = std::collections::BTreeSet::new();
        let mut kept = names;
        if kept.len() > 1 {
            kept.retain(|name| seen.insert(name.clone()));
        }
        TooMany::check("aliases", kept.len(), ALIASES_MAX)?;
        Ok(Self(kept.into()))
    }

    /// The same list without `hostname`.
    #[must_use]
    pub fn without(&self, hostname: &Hostname) -> Self {
        if !self.0.contains(hostname) {
            return self.clone();
        }
        let kept = self.0.iter().filter(|&alias| alias != hostname).cloned();
        Self(Vec::from_iter(kept).into())
    }

    /// The aliases in their order.
    pub fn as_slice(&self) -> &[Hostname] {
        &self.0
    }

    /// The aliases in their order.
    pub fn iter(&self) -> std::slice::Iter<'_, Hostname> {
        self.0.iter()
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<'a> IntoIterator for &'a Aliases {
    type Item = &'a Hostname;
    type IntoIter = std::slice::Iter<'a, Hostname>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl FromStr for Hostname {
    type Err = InvalidHostname;

    fn from_str(text: &str) -> Result<Self, InvalidHostname> {
        Self::parse(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn canonical(text: &str) -> String {
        Hostname::parse(text).unwrap().as_str().to_owned()
    }

    fn fault(text: &str) -> HostnameFault {
        Hostname::parse(text).unwrap_err().why
    }

    #[test]
    fn equal_names_have_equal_text() {
        assert_eq!(canonical("NAS.Lan."), "nas.lan");
        assert_eq!(canonical("nas"), "nas");
        assert_eq!(canonical("_dmarc.a_b.example"), "_dmarc.a_b.example");
        assert_eq!(canonical("r3---sn-ab.example"), "r3---sn-ab.example");
        assert_eq!(canonical("4.example"), "4.example");
        assert_eq!(canonical("1.2.3.4.example"), "1.2.3.4.example");
        assert_eq!(canonical("0x7f.lan"), "0x7f.lan");
    }

    #[test]
    fn plain_names_are_those_that_all_rules_accept_unchanged() {
        // Each position of a name takes each kind of byte, so all short combinations are compared.
        let bytes = [
            "a", "z9", "x", "0", "-", "_", ".", "A", "xn--", "*", "ü", "",
        ];
        let mut texts = Vec::new();
        for a in bytes {
            for b in bytes {
                texts.extend(bytes.map(|c| format!("{a}{b}{c}")));
            }
        }
        let long = [63, 64, 253, 254].map(|n| "a".repeat(n));
        let dotted = [25, 26].map(|n| format!("{}abc", "a23456789.".repeat(n)));
        for text in texts.into_iter().chain(long).chain(dotted) {
            if is_plain(&text) {
                assert_eq!(check(&text), Ok(()), "{text}");
                assert!(
                    !has_punycode(&text) && text == text.to_ascii_lowercase(),
                    "{text}"
                );
            }
        }
        assert!(
            ["nas.lan", "a-b_c.4.example", "nas"]
                .into_iter()
                .all(is_plain)
        );
    }

    #[test]
    fn only_punycode_of_a_valid_name_is_shown_as_letters() {
        let letters = |text| Hostname::stored(text).unwrap().unicode();
        assert_eq!(letters("xn--kche-0ra.lan").unwrap(), "küche.lan");
        // The second would be a control character, and the third is no punycode.
        for text in ["nas.lan", "xn--a.lan", "xn--0.lan", "axn--b.lan"] {
            assert_eq!(letters(text), None, "{text}");
        }
    }

    #[test]
    fn other_scripts_become_punycode() {
        assert_eq!(canonical("Bücher.example"), "xn--bcher-kva.example");
        assert_eq!(canonical("XN--BCHER-KVA.example"), "xn--bcher-kva.example");
        assert_eq!(canonical("bücher。example。"), "xn--bcher-kva.example");
        assert_eq!(canonical("ＮＡＳ.lan"), "nas.lan");
        assert_eq!(fault("xn--a.example"), HostnameFault::Idna);
        // The ASCII form of a symbol is valid: earlier versions stored it.
        assert_eq!(canonical("xn--ls8h.example"), "xn--ls8h.example");
        assert_eq!(canonical("xn--ls8h.bücher"), "xn--ls8h.xn--bcher-kva");
    }

    #[test]
    fn characters_that_idna_2008_disallows_are_rejected_with_a_suggestion() {
        for (text, found, suggestion) in [
            ("nas–1.lan", '–', "nas-1.lan"),
            ("Tom’s-Mac.lan", '’', "Toms-Mac.lan"),
            ("“nas.lan”", '“', "nas.lan"),
            ("nas→tv", '→', "nas-tv"),
            ("küche–1.lan", '–', "küche-1.lan"),
            ("📺.tv.lan", '📺', ""),
            ("📺tv.lan", '📺', "tv.lan"),
            ("m²™.lan", '²', "m2tm.lan"),
            ("nas\u{a0}1.lan", '\u{a0}', "nas-1.lan"),
            ("nas\u{ad}1.lan", '\u{ad}', "nas-1.lan"),
            ("na\u{200b}s.lan", '\u{200b}', "nas.lan"),
            ("na\u{200d}s.lan", '\u{200d}', "nas.lan"),
            ("a\u{202e}b.example", '\u{202e}', "ab.example"),
            ("–", '–', ""),
        ] {
            let refused = Hostname::parse(text).unwrap_err();
            assert_eq!(refused.why, HostnameFault::Disallowed { found }, "{text}");
            assert_eq!(refused.suggestion.unwrap_or_default(), suggestion, "{text}");
        }
        assert_eq!(
            Hostname::parse("nas–1.lan").unwrap_err().to_string(),
            "`nas–1.lan` is not a host name: it may not contain `–` (U+2013, EN DASH); \
             did you mean `nas-1.lan`?"
        );
    }

    #[test]
    fn a_domain_with_a_wildcard_is_rejected_with_its_parent_as_the_suggestion() {
        let suggestion = |text| Hostname::parse_domain(text).unwrap_err().suggestion;
        assert_eq!(suggestion("*.ci.lan").as_deref(), Some("ci.lan"));
        assert_eq!(suggestion("*.*.lan"), None);
    }

    #[test]
    fn invisible_characters_around_a_name_are_removed() {
        for text in [
            "\u{feff}nas.lan",
            "nas.lan\u{200b}",
            "\u{200e}nas.lan\u{202c}",
        ] {
            assert_eq!(canonical(text), "nas.lan");
        }
    }

    #[test]
    fn a_canonical_name_parses_to_itself() {
        for text in ["nas.lan", "xn--bcher-kva.example", "a_b.c"] {
            let name = Hostname::parse(text).unwrap();
            assert_eq!(Hostname::parse(name.as_str()).unwrap(), name);
        }
    }

    #[test]
    fn a_stored_name_may_have_letters_of_a_later_unicode() {
        // Not assigned yet, and so refused by UTS #46.
        let later = "xn--a.example";
        assert_eq!(fault(later), HostnameFault::Idna);
        assert_eq!(Hostname::stored(later).unwrap().as_str(), later);
        for damaged in [
            "",
            "Nas.lan",
            "nas.lan.",
            "b\u{fc}cher.lan",
            "a b",
            "10.0.0.1",
        ] {
            assert!(Hostname::stored(damaged).is_err(), "{damaged}");
        }
    }

    #[test]
    fn names_that_could_be_addresses_are_rejected() {
        for text in [
            "10.0.0.7",
            "127.1",
            "2130706433",
            "0x7f000001",
            "0x7f.1",
            "0177.0.0.0x1",
            "nas.1",
            "１０.０.０.７",
            "0x",
        ] {
            assert_eq!(fault(text), HostnameFault::Numeric, "{text}");
        }
    }

    #[test]
    fn invalid_names_are_rejected() {
        for (text, why) in [
            ("", HostnameFault::Empty),
            (".", HostnameFault::Empty),
            ("a..b", HostnameFault::EmptyLabel),
            (".a", HostnameFault::EmptyLabel),
            ("a..", HostnameFault::EmptyLabel),
            ("-a.lan", HostnameFault::Hyphen),
            ("a-.lan", HostnameFault::Hyphen),
            ("*.lan", HostnameFault::Wildcard),
            ("a b", HostnameFault::Character { found: ' ' }),
            ("a\0b", HostnameFault::Character { found: '\0' }),
            ("a/b", HostnameFault::Character { found: '/' }),
            ("fe80::1", HostnameFault::Character { found: ':' }),
        ] {
            assert_eq!(fault(text), why, "{text:?}");
        }
    }

    #[test]
    fn a_label_has_63_bytes_at_most() {
        for n in [62, 63] {
            assert!(Hostname::parse(&"a".repeat(n)).is_ok());
        }
        assert_eq!(fault(&"a".repeat(64)), HostnameFault::LabelTooLong);
    }

    #[test]
    fn a_name_has_253_bytes_at_most() {
        let long = |last: usize| format!("{}{}", "a23456789.".repeat(25), "b".repeat(last));
        for (last, bytes) in [(2, 252), (3, 253)] {
            assert_eq!(canonical(&long(last)).len(), bytes);
        }
        assert_eq!(canonical(&format!("{}.", long(3))).len(), 253);
        assert_eq!(fault(&long(4)), HostnameFault::TooLong);
        assert_eq!(fault(&"ü".repeat(507)), HostnameFault::TooLong);
    }

    #[test]
    fn aliases_keep_their_order_and_are_64_at_most() {
        let numbered = |n: usize| -> Vec<Hostname> {
            (0..n)
                .rev()
                .chain(0..n)
                .map(|i| Hostname::parse(&format!("h{i}")).unwrap())
                .collect()
        };
        for n in [0, 1, 63, 64] {
            let aliases = Aliases::new(numbered(n)).unwrap();
            assert_eq!(aliases.as_slice(), &numbered(n)[..n]);
        }
        let refused = Aliases::new(numbered(65)).unwrap_err();
        assert_eq!((refused.count, refused.max), (65, 64));
    }
}
