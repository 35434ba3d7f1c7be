//! The custom filtering rules that define names: lines of a hosts file, and rules with `$dnsrewrite`.

use std::collections::BTreeSet;
use std::mem;
use std::net::IpAddr;

/// The names and wildcards that `rules` give an address or a CNAME for all clients, each with its address if it has one.
/// An unspecified or loopback address only blocks a name.
pub fn names<'a>(rules: impl Iterator<Item = &'a str>) -> Vec<(String, Option<IpAddr>)> {
    let rules = Vec::from_iter(rules.map(str::trim).filter(|rule| is_record(rule)));
    let exceptions = Exceptions::of(rules.iter().filter_map(|text| Rule::parse(text).ok()));
    let mut found = Vec::new();
    for text in rules {
        if let Some((address, names, _)) = hosts_line(text) {
            let names = names.split_whitespace();
            found.extend(names.map(|name| (canonical(name), address.parse().ok())));
            continue;
        }

        let below = below_domain(text);
        let Ok(rule) = Rule::parse(below.unwrap_or(text)) else {
            continue;
        };
        if !rule.is_positive() || exceptions.cancel(&rule) {
            continue;
        }
        let address = match rule.answer {
            Answer::Address(address) => address.parse().ok(),
            Answer::Name(_) => None,
            _ => continue,
        };
        let prefix = if below.is_some() { "*." } else { "" };
        found.push((format!("{prefix}{}", canonical(rule.name)), address));
    }
    let is_blocking = |ip: IpAddr| ip.is_unspecified() || ip.is_loopback();
    found.retain(|(_, address)| !address.is_some_and(is_blocking));
    found
}

/// The rest of a rule such as `||*.apps.lan^`, which matches the names below a domain, and not the domain itself.
pub fn below_domain(rule: &str) -> Option<&str> {
    rule.trim_start_matches('|').strip_prefix("*.")
}

/// Whether a rule defines or exempts names. Comments and rules that only block names are not records.
pub fn is_record(rule: &str) -> bool {
    hosts_line(rule).is_some() || rule.contains("dnsrewrite") && !rule.starts_with(['!', '#'])
}

/// The address, the names and the comment of a rule such as `10.0.0.5 nas.lan`.
pub fn hosts_line(rule: &str) -> Option<(&str, &str, &str)> {
    let (words, comment) = rule.split_once('#').unwrap_or((rule, ""));
    let (address, names) = words.split_once(char::is_whitespace).unwrap_or((words, ""));
    address.parse::<IpAddr>().ok()?;
    Some((address, names, comment))
}

/// The keys and values after the `$` of a rule. A comma after a backslash belongs to its value.
fn split_modifiers(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut previous = ' ';
    let parts =
        text.split(move |next: char| mem::replace(&mut previous, next) != '\\' && next == ',');
    parts
        .filter(|part| !part.is_empty())
        .map(|part| part.split_once('=').unwrap_or((part, "")))
}

/// `AdGuard` Home ignores a rule with another modifier.
const DNS_MODIFIERS: [&str; 7] = [
    "badfilter",
    "client",
    "ctag",
    "denyallow",
    "dnsrewrite",
    "dnstype",
    "important",
];

/// A rule such as `||nas.lan^$dnsrewrite=10.0.0.5` that applies to all clients.
pub struct Rule<'a> {
    pub name: &'a str,
    pub reach: Reach,
    pub answer: Answer<'a>,
    /// `@@`: it cancels the rules of its names that have its answer, or all.
    is_exception: bool,
    /// `badfilter`: it cancels the same rule without this modifier.
    is_bad: bool,
    /// `important`: only an important exception cancels it.
    is_important: bool,
    /// `denyallow`: it does not apply to some domains.
    pub has_exceptions: bool,
}

/// Why a text is no [`Rule`].
#[derive(Copy, Clone)]
pub enum Unread {
    /// It has a wildcard or a regular expression.
    Pattern,
    Syntax,
    UnknownModifier,
    SomeClients,
    /// `dnstype` excludes the type of its answer.
    OtherType,
}

/// The names that a rule matches.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reach {
    /// `|nas.lan^`
    Name,
    /// `||nas.lan^`
    Subdomains,
    /// A pattern that lacks one of these ends.
    LongerNames,
}

/// The value of `dnsrewrite`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Answer<'a> {
    /// None is given.
    Any,
    Address(&'a str),
    Name(&'a str),
    Reverse(&'a str),
    /// An error code, or no record.
    Nothing,
    Other {
        kind: &'a str,
        value: &'a str,
    },
}

impl<'a> Rule<'a> {
    /// Reads a rule without surrounding spaces.
    pub fn parse(text: &'a str) -> Result<Self, Unread> {
        let exception = text.strip_prefix("@@");
        let text = exception.unwrap_or(text);
        // A regular expression.
        if text.starts_with('/') {
            return Err(Unread::Pattern);
        }
        let (pattern, modifiers) = text.split_once('$').ok_or(Unread::Syntax)?;
        if split_modifiers(modifiers).any(|(key, _)| !DNS_MODIFIERS.contains(&key)) {
            return Err(Unread::UnknownModifier);
        }
        let modifier = |wanted: &str| {
            split_modifiers(modifiers)
                .find_map(|(key, value)| (key == wanted).then_some(value.trim()))
        };
        let answer = Answer::parse(modifier("dnsrewrite").ok_or(Unread::Syntax)?);
        if modifier("client").or(modifier("ctag")).is_some() {
            return Err(Unread::SomeClients);
        }
        if modifier("dnstype").is_some_and(|types| !answer.is_among(types)) {
            return Err(Unread::OtherType);
        }
        let name = pattern.trim_start_matches('|').trim_end_matches(['^', '|']);
        if name.is_empty() || name.starts_with('.') || name.contains('*') {
            return Err(Unread::Pattern);
        }
        let reach = match pattern.ends_with(['^', '|']) {
            true if pattern.starts_with("||") => Reach::Subdomains,
            true if pattern.starts_with('|') => Reach::Name,
            _ => Reach::LongerNames,
        };
        Ok(Self {
            name,
            reach,
            answer,
            is_exception: exception.is_some(),
            is_bad: modifier("badfilter").is_some(),
            is_important: modifier("important").is_some(),
            has_exceptions: modifier("denyallow").is_some(),
        })
    }

    /// Whether it gives an answer, and does not cancel other rules.
    pub const fn is_positive(&self) -> bool {
        !self.is_exception && !self.is_bad
    }
}

impl<'a> Answer<'a> {
    /// Parses `NOERROR;A;10.0.0.5`, or the short form: an address, a name, or an error code in capitals.
    fn parse(text: &'a str) -> Self {
        let Some((code, record)) = text.split_once(';') else {
            return match text {
                "" => Self::Any,
                _ if text.parse::<IpAddr>().is_ok() => Self::Address(text),
                _ if text.bytes().all(|b| b.is_ascii_uppercase()) => Self::Nothing,
                _ => Self::Name(text),
            };
        };
        let (kind, value) = record.split_once(';').unwrap_or((record, ""));
        match kind.to_ascii_uppercase().as_str() {
            _ if !code.eq_ignore_ascii_case("NOERROR") => Self::Nothing,
            "" => Self::Nothing,
            "A" | "AAAA" => Self::Address(value),
            "CNAME" => Self::Name(value),
            "PTR" => Self::Reverse(value),
            _ => Self::Other { kind, value },
        }
    }

    /// Whether a query for it has one of the `types` of a modifier such as `dnstype=A|AAAA` or `dnstype=~MX`.
    fn is_among(self, types: &str) -> bool {
        let wanted: &[&str] = match self {
            Self::Address(address) if address.contains(':') => &["AAAA"],
            Self::Address(_) => &["A"],
            Self::Reverse(_) => &["PTR"],
            _ => &["A", "AAAA"],
        };
        let only_excludes = types.split('|').all(|kind| kind.starts_with('~'));
        wanted.iter().any(|wanted| {
            let mut types = types.split('|').map(|kind| kind.trim_start_matches('~'));
            types.any(|kind| kind.eq_ignore_ascii_case(wanted)) != only_excludes
        })
    }
}

/// The rules that cancel others: name, reach, answer, and whether they also cancel important ones.
#[derive(Default)]
pub struct Exceptions<'a>(BTreeSet<(String, Reach, Answer<'a>, bool)>);

impl<'a> Exceptions<'a> {
    /// Collects them from all rules.
    pub fn of(rules: impl Iterator<Item = Rule<'a>>) -> Self {
        let rules = rules.filter(|rule| rule.is_exception != rule.is_bad);
        let keys = rules.map(|rule| {
            let reach = if rule.is_bad { Reach::Name } else { rule.reach };
            (canonical(rule.name), reach, rule.answer, rule.is_important)
        });
        Self(keys.collect())
    }

    /// Whether one of them cancels `rule`.
    pub fn cancel(&self, rule: &Rule<'a>) -> bool {
        // No valid name is longer, and each dot costs several lookups.
        const NAME_BYTES_MAX: usize = 254;
        if self.0.is_empty() || rule.name.len() > NAME_BYTES_MAX {
            return false;
        }
        let name = canonical(rule.name);
        let parents = name
            .match_indices('.')
            .filter_map(|(at, _)| name.get(at + 1..));
        let wide = [name.as_str()].into_iter().chain(parents);
        let wide = wide.flat_map(|name| [(name, Reach::Subdomains), (name, Reach::LongerNames)]);
        let mut patterns = wide.chain([(name.as_str(), Reach::Name)]);
        patterns.any(|(name, reach)| {
            [Answer::Any, rule.answer].into_iter().any(|answer| {
                let has = |important| {
                    self.0
                        .contains(&(name.to_owned(), reach, answer, important))
                };
                has(true) || !rule.is_important && has(false)
            })
        })
    }
}

/// A name in lower case, without a last dot.
pub fn canonical(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_lines_and_rewrite_rules_have_names() {
        let rules = [
            "10.0.0.1 Printer.lan printer # hall",
            " ||cam.lan^$dnsrewrite=NOERROR;A;10.0.0.2",
            "||*.apps.lan^$dnsrewrite=cam.lan",
            "||ads.example^",
            "0.0.0.0 ads.example",
            "! ||old.lan^$dnsrewrite=10.0.0.3",
            "||kid.lan^$dnsrewrite=10.0.0.4,client=tablet",
            "||off.lan^$dnsrewrite=10.0.0.5",
            "@@||off.lan^$dnsrewrite",
            "||gone.lan^$dnsrewrite=NXDOMAIN",
        ];
        let expected = [
            ("printer.lan", "10.0.0.1"),
            ("printer", "10.0.0.1"),
            ("cam.lan", "10.0.0.2"),
            ("*.apps.lan", ""),
        ];
        assert_eq!(
            names(rules.into_iter()),
            expected.map(|(name, address)| (name.to_owned(), address.parse().ok()))
        );
    }
}
