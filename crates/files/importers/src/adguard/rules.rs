//! Imports the filter rules of `AdGuard` Home that define names.
//!
//! If several define a name, the first kind of these answers: a rewrite, a rule to another name, a rule to an address, a
//! line of a hosts file.

use std::collections::{BTreeMap, BTreeSet};

use ::adguard::rules::{
    Answer, Exceptions, Reach, Rule, Unread, below_domain, canonical, hosts_line,
};

use entries::readers::records::dns::quoted;
use entries::readers::records::{Records, WhyLeftOut};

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
                add_name(&rule, *line, &answers, records)
            }
            Err(unread) => Some(why_left_out(unread)),
        };
        if let Some(why) = why {
            records.leave_out(*line, text, why.clone());
            add_records(records, text, &why, &exceptions, &answers);
        }
    }
}

/// Adds the name of a rule, and returns why the rule must be listed.
fn add_name(
    rule: &Rule<'_>,
    line: u32,
    answers: &Answers,
    records: &mut Records,
) -> Option<WhyLeftOut> {
    let name = rule.name;
    match rule.answer {
        Answer::Address(address) if !answers.overrides(name, Rank::Address, address) => {
            records.host(line, address, &[name], None);
        }
        Answer::Name(target) if !answers.overrides(name, Rank::Alias, target) => {
            records.alias(line, name, target);
        }
        Answer::Address(answer) | Answer::Name(answer) if rule.reach == Reach::Subdomains => {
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
    match rule.reach {
        Reach::Name => None,
        Reach::Subdomains => Some(WhyLeftOut::Subdomains),
        Reach::LongerNames => Some(WhyLeftOut::LongerNames),
    }
}

fn why_left_out(unread: Unread) -> WhyLeftOut {
    match unread {
        Unread::Pattern => WhyLeftOut::Wildcard,
        Unread::Syntax => WhyLeftOut::Syntax("it is not `PATTERN$dnsrewrite=ANSWER`"),
        Unread::UnknownModifier => WhyLeftOut::Unused(
            "the rule has an unknown modifier, or a comma without a backslash in its text",
        ),
        Unread::SomeClients => WhyLeftOut::SomeClients,
        Unread::OtherType => WhyLeftOut::OtherRecord,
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
    let below = below_domain(text);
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
