//! Filter rules of `AdGuard` Home that define names: lines of a hosts file, and rules with `$dnsrewrite`.
//!
//! If several define a name, the first kind of these answers: a rewrite, a rule to another name, a rule to an address, a
//! line of a hosts file.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::net::IpAddr;

use crate::records::dns::quoted;
use crate::records::{Records, WhyLeftOut};

/// Whether a rule defines or exempts names. Comments and rules that only block names are not records.
pub(super) fn is_record(rule: &str) -> bool {
    hosts_line(rule).is_some() || rule.contains("dnsrewrite") && !rule.starts_with(['!', '#'])
}

/// Adds rules, each with its line. `rewrites` are the names that rewrites define, with their answers.
pub(super) fn add<'a>(
    records: &mut Records,
    rules: &[(u32, String)],
    rewrites: impl Iterator<Item = (&'a str, &'a str)>,
) {
    let parsed = || rules.iter().filter_map(|(_, text)| Rule::parse(text).ok());
    let exceptions = Exceptions::of(parsed());
    let mut answers = Answers::default();
    for (name, answer) in rewrites {
        answers.add(name, Rank::Rewrite, answer);
    }
    for rule in parsed().filter(|rule| rule.is_positive() && !exceptions.cancel(rule)) {
        let (rank, answer) = match rule.answer {
            Answer::Name(target) => (Rank::Alias, target),
            Answer::Address(address) => (Rank::Address, address),
            _ => continue,
        };
        answers.add(rule.name, rank, answer);
        if rule.reach == Reach::Subdomains {
            answers.add(&format!("*.{}", rule.name), rank, answer);
        }
    }
    for (line, text) in rules {
        if records.is_rejected() {
            return;
        }
        if let Some((address, names, comment)) = hosts_line(text) {
            let is_lost = |name: &&str| answers.overrides(name, Rank::HostsLine, address);
            let (lost, names): (Vec<&str>, Vec<&str>) = names.split_whitespace().partition(is_lost);
            for name in &lost {
                records.leave_out(*line, &format!("{address} {name}"), WhyLeftOut::Overridden);
            }
            if lost.is_empty() || !names.is_empty() {
                records.host(*line, address, &names, Some(comment));
            }
            continue;
        }
        let why = match Rule::parse(text) {
            Ok(rule) if !rule.is_positive() => Some(WhyLeftOut::OtherRecord),
            Ok(rule) if exceptions.cancel(&rule) => Some(WhyLeftOut::Disabled),
            Ok(rule) => {
                if rule.has_exceptions {
                    records.leave_out(*line, text, WhyLeftOut::Exceptions);
                }
                rule.add(*line, &answers, records)
            }
            Err(why) => Some(why),
        };
        if let Some(why) = why {
            records.leave_out(*line, text, why.clone());
            add_records(records, text, &why, &exceptions, &answers);
        }
    }
}

/// Adds the DNS records of a rule that was just left out.
fn add_records(
    records: &mut Records,
    text: &str,
    why: &WhyLeftOut,
    exceptions: &Exceptions<'_>,
    answers: &Answers,
) {
    // `||*.apps.lan^` matches the names below, and not the domain itself.
    let below = text.trim_start_matches('|').strip_prefix("*.");
    let Ok(rule) = Rule::parse(below.unwrap_or(text)) else {
        return;
    };
    let is_expressed = matches!(
        why,
        WhyLeftOut::Wildcard | WhyLeftOut::Subdomains | WhyLeftOut::OtherRecord
    );
    if !is_expressed || !rule.is_positive() || exceptions.cancel(&rule) {
        return;
    }
    let has_subdomains = below.is_some() || rule.reach == Reach::Subdomains;
    match rule.answer {
        Answer::Address(answer) | Answer::Name(answer) if has_subdomains => {
            let rank = match rule.answer {
                Answer::Name(_) => Rank::Alias,
                _ => Rank::Address,
            };
            match answers.overrides(&format!("*.{}", rule.name), rank, answer) {
                true => records.candidate(Err(WhyLeftOut::Overridden)),
                false => records.wildcard_instead(rule.name, answer),
            }
        }
        Answer::Other { kind, value } => {
            let own = below.is_none().then(|| rule.name.to_owned());
            let is_text = kind.eq_ignore_ascii_case("TXT");
            let data = if is_text {
                quoted(&value.replace("\\,", ","))
            } else {
                value.to_owned()
            };
            for name in own
                .into_iter()
                .chain(has_subdomains.then(|| format!("*.{}", rule.name)))
            {
                records.instead(&name, kind, &data);
            }
        }
        _ => {}
    }
}

/// The address, the names and the comment of a rule such as `10.0.0.5 nas.lan`.
fn hosts_line(rule: &str) -> Option<(&str, &str, &str)> {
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
struct Rule<'a> {
    name: &'a str,
    reach: Reach,
    answer: Answer<'a>,
    /// `@@`: it cancels the rules of its names that have its answer, or all.
    is_exception: bool,
    /// `badfilter`: it cancels the same rule without this modifier.
    is_bad: bool,
    /// `important`: only an important exception cancels it.
    is_important: bool,
    /// `denyallow`: it does not apply to some domains.
    has_exceptions: bool,
}

/// The names that a rule matches.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Reach {
    /// `|nas.lan^`
    Name,
    /// `||nas.lan^`
    Subdomains,
    /// A pattern that lacks one of these ends.
    LongerNames,
}

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Answer<'a> {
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
    fn parse(text: &'a str) -> Result<Self, WhyLeftOut> {
        let exception = text.strip_prefix("@@");
        let text = exception.unwrap_or(text);
        // A regular expression.
        if text.starts_with('/') {
            return Err(WhyLeftOut::Wildcard);
        }
        let invalid = WhyLeftOut::Syntax("it is not `PATTERN$dnsrewrite=ANSWER`");
        let (pattern, modifiers) = text.split_once('$').ok_or(invalid.clone())?;
        if split_modifiers(modifiers).any(|(key, _)| !DNS_MODIFIERS.contains(&key)) {
            return Err(WhyLeftOut::Unused(
                "the rule has an unknown modifier, or a comma without a backslash in its text",
            ));
        }
        let modifier = |wanted: &str| {
            split_modifiers(modifiers)
                .find_map(|(key, value)| (key == wanted).then_some(value.trim()))
        };
        let answer = Answer::parse(modifier("dnsrewrite").ok_or(invalid)?);
        if modifier("client").or(modifier("ctag")).is_some() {
            return Err(WhyLeftOut::SomeClients);
        }
        if modifier("dnstype").is_some_and(|types| !answer.is_among(types)) {
            return Err(WhyLeftOut::OtherRecord);
        }
        let name = pattern.trim_start_matches('|').trim_end_matches(['^', '|']);
        if name.is_empty() || name.starts_with('.') || name.contains('*') {
            return Err(WhyLeftOut::Wildcard);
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
    const fn is_positive(&self) -> bool {
        !self.is_exception && !self.is_bad
    }

    /// Adds the name, and returns why the rule must be listed.
    fn add(&self, line: u32, answers: &Answers, records: &mut Records) -> Option<WhyLeftOut> {
        let name = self.name;
        match self.answer {
            Answer::Address(address) if !answers.overrides(name, Rank::Address, address) => {
                records.host(line, address, &[name], None);
            }
            Answer::Name(target) if !answers.overrides(name, Rank::Alias, target) => {
                records.alias(line, name, target);
            }
            Answer::Address(answer) | Answer::Name(answer) if self.reach == Reach::Subdomains => {
                records.leave_out(line, &format!("{name} {answer}"), WhyLeftOut::Overridden);
                return Some(WhyLeftOut::Wildcard);
            }
            Answer::Address(_) | Answer::Name(_) => return Some(WhyLeftOut::Overridden),
            Answer::Reverse(target) => {
                records.reverse(line, name, target);
                return None;
            }
            Answer::Any | Answer::Nothing => return Some(WhyLeftOut::Blocked),
            Answer::Other { .. } => return Some(WhyLeftOut::OtherRecord),
        }
        match self.reach {
            Reach::Name => None,
            Reach::Subdomains => Some(WhyLeftOut::Subdomains),
            Reach::LongerNames => Some(WhyLeftOut::LongerNames),
        }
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
struct Exceptions<'a>(BTreeSet<(String, Reach, Answer<'a>, bool)>);

impl<'a> Exceptions<'a> {
    fn of(rules: impl Iterator<Item = Rule<'a>>) -> Self {
        let rules = rules.filter(|rule| rule.is_exception != rule.is_bad);
        let keys = rules.map(|rule| {
            let reach = if rule.is_bad { Reach::Name } else { rule.reach };
            (canonical(rule.name), reach, rule.answer, rule.is_important)
        });
        Self(keys.collect())
    }

    fn cancel(&self, rule: &Rule<'a>) -> bool {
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

/// The kinds of records, the first one with the highest precedence.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Rewrite,
    Alias,
    Address,
    HostsLine,
}

/// For each name, the kind of record that answers, and its answers.
#[derive(Default)]
struct Answers(BTreeMap<String, (Rank, BTreeSet<String>)>);

impl Answers {
    fn add(&mut self, name: &str, rank: Rank, answer: &str) {
        let entry = self.0.entry(canonical(name));
        let (best, answers) = entry.or_insert((rank, BTreeSet::new()));
        if rank < *best {
            *best = rank;
            answers.clear();
        }
        if rank == *best {
            answers.insert(canonical(answer));
        }
    }

    /// Whether a record with a higher precedence gives another answer.
    fn overrides(&self, name: &str, rank: Rank, answer: &str) -> bool {
        let found = self.0.get(&canonical(name));
        found.is_some_and(|(best, answers)| *best < rank && !answers.contains(&canonical(answer)))
    }
}

fn canonical(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase()
}
