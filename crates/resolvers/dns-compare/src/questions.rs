//! Derives the questions from the words of the settings, and chooses a sample if they are too many.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

use hickory_proto::rr::Name;
use serde::{Deserialize, Serialize};

use crate::answer::RecordType;
use crate::comparison::Sample;
use crate::leases::StaticLeases;
use crate::words::{WordReader, Words, is_name, is_nowhere};

/// A file with settings of a resolver, or a hosts file.
#[derive(Clone, Debug)]
pub struct Source {
    /// The name that the user knows it by.
    pub file: String,
    pub text: String,
}

/// The line that a question comes from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub file: String,
    /// Counted from 1.
    pub line: usize,
    /// At most 200 characters.
    pub text: String,
}

/// The questions for one resolver.
#[derive(Clone, Debug, Default)]
pub struct Questions {
    all: BTreeMap<Question, Reason>,
    pub(crate) origins: Vec<Origin>,
    /// The addresses in the files.
    pub(crate) addresses: BTreeSet<IpAddr>,
    pub(crate) leases: StaticLeases,
    /// The domains that the resolver may append to a short name.
    pub(crate) domains: BTreeSet<String>,
    /// The names that got no questions, because the files have too many.
    names_skipped: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Question {
    pub(crate) name: String,
    pub(crate) record_type: RecordType,
}

/// Why a question is asked. Of two reasons, the smaller one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reason {
    priority: Priority,
    /// An index into the origins.
    pub(crate) origin: Option<usize>,
}

/// The order in which a sample takes the questions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Priority {
    /// What a line defines.
    Defined,
    /// What devices commonly ask besides: the other address family, the short form, the reverse name.
    Common,
    /// The names around a name.
    Neighbour,
    /// Other types, and blocked names.
    Rare,
}

impl Questions {
    /// For each name in `sources`: its types, its short and full forms, its parent, a name below it, and `_acme-challenge`.
    /// For each address: its reverse name.
    pub fn of(sources: &[Source]) -> Self {
        let mut questions =
            Self::exactly([PUBLIC_NAME, "localhost"].map(|name| (name.to_owned(), RecordType::A)));
        let lines = questions.read(sources);
        let with_domains = lines.iter().filter(|words| words.is_domain);
        let domains = BTreeSet::from_iter(with_domains.flat_map(|words| &words.names));
        let appended = Vec::from_iter(domains.iter().copied().take(DOMAINS_MAX));
        questions.leases = StaticLeases::of(&lines, &appended);
        questions.domains = appended.iter().copied().cloned().collect();

        for (origin, words) in lines.iter().enumerate() {
            let mut line = LineQuestions {
                all: &mut questions.all,
                words,
                origin,
            };
            for name in &words.names {
                line.add_name(name);
                if !name.contains('.') && !domains.contains(name) {
                    for domain in &appended {
                        line.add_name(&format!("{name}.{domain}"));
                    }
                }
            }
            line.add_reverse_names();
            questions.addresses.extend(&words.addresses);
        }
        questions
    }

    /// Only these questions, without lines.
    pub fn exactly(questions: impl IntoIterator<Item = (String, RecordType)>) -> Self {
        let reason = Reason {
            priority: Priority::Defined,
            origin: None,
        };
        let all = questions
            .into_iter()
            .map(|(name, record_type)| (Question { name, record_type }, reason));
        Self {
            all: all.collect(),
            ..Self::default()
        }
    }

    /// Adds the machine's own name, and the reverse name of its address. The line of 127.0.1.1 gives no questions.
    pub fn add_machine(&mut self, name: &str, address: Option<IpAddr>) {
        let mut added = vec![(name.to_owned(), RecordType::A)];
        if let Some(address) = address {
            let reverse = Name::from(address).to_ascii();
            added.push((reverse.trim_end_matches('.').to_owned(), RecordType::PTR));
        }
        for (question, reason) in Self::exactly(added).all {
            self.all.entry(question).or_insert(reason);
        }
    }

    /// The number of questions, before any sampling.
    pub fn len(&self) -> usize {
        self.all.len()
    }

    /// Whether there is nothing to ask.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// The first `usual_max` questions by priority. What the lines define may take up to `defined_max`.
    pub(crate) fn choose(
        &self,
        usual_max: usize,
        defined_max: usize,
    ) -> (Vec<(Question, Reason)>, Option<Sample>) {
        let mut chosen = Vec::from_iter(self.all.clone());
        chosen.sort_by_key(|(_, reason)| *reason);
        let defined = chosen.partition_point(|(_, reason)| reason.priority == Priority::Defined);
        chosen.truncate(defined.min(defined_max).max(usual_max));

        let sample = Sample {
            asked: chosen.len(),
            questions: self.len() + self.names_skipped,
        };
        (chosen, (sample.asked < sample.questions).then_some(sample))
    }

    /// Returns the words of the lines that get questions, and stores their origins in the same order.
    fn read(&mut self, sources: &[Source]) -> Vec<Words> {
        let mut lines = Vec::new();
        let mut entry_words_left = ENTRY_WORDS_MAX;
        for source in sources {
            let mut reader = WordReader::default();
            let mut filter_words_left = FILTER_WORDS_MAX;
            for (index, text) in source.text.lines().enumerate() {
                let words = reader.read(text);
                let count = words.names.len().max(words.addresses.len());
                let left = if words.is_filter {
                    &mut filter_words_left
                } else {
                    &mut entry_words_left
                };
                if count == 0 || count > *left {
                    self.names_skipped += count;
                    continue;
                }
                *left -= count;
                lines.push(words);
                self.origins.push(Origin {
                    file: source.file.clone(),
                    line: index + 1,
                    text: format!("{:.200}", text.trim()).replace(char::is_control, " "),
                });
            }
        }
        lines
    }
}

/// Adds the questions of one line.
struct LineQuestions<'a> {
    all: &'a mut BTreeMap<Question, Reason>,
    words: &'a Words,
    origin: usize,
}

impl LineQuestions<'_> {
    fn add_name(&mut self, name: &str) {
        let mut own_types = Vec::from_iter(self.words.record_type);
        if is_reverse(name) {
            own_types.push(RecordType::PTR);
            self.add(name, &own_types, Priority::Defined);
            return;
        }
        own_types.push(RecordType::A);
        if self.words.addresses.iter().any(IpAddr::is_ipv6) {
            own_types.push(RecordType::AAAA);
        }
        self.add(name, &own_types, Priority::Defined);
        self.add(name, &ADDRESS_TYPES, Priority::Common);
        self.add(name, &OTHER_TYPES, Priority::Rare);

        let below = format!("{BELOW_LABEL}.{name}");
        if self.words.is_wildcard {
            self.add(&below, &own_types, Priority::Defined);
            self.add(&below, &OTHER_TYPES, Priority::Rare);
        }
        self.add(&below, &[RecordType::A], Priority::Neighbour);
        self.add(&below, &[RecordType::AAAA], Priority::Rare);

        let Some((short, parent)) = name.split_once('.') else {
            return;
        };
        self.add(short, &[RecordType::A], Priority::Common);
        self.add(short, &[RecordType::AAAA], Priority::Rare);
        self.add(
            &format!("_acme-challenge.{name}"),
            &[RecordType::TXT],
            Priority::Neighbour,
        );

        // A domain that becomes local hides its public names, its mail server and its certificate challenges.
        self.add(parent, &ADDRESS_TYPES, Priority::Common);
        self.add(
            &format!("{BELOW_LABEL}.{parent}"),
            &ADDRESS_TYPES,
            Priority::Common,
        );
        if parent.contains('.') {
            self.add(parent, &[RecordType::MX, RecordType::TXT], Priority::Common);
            self.add(
                &format!("_acme-challenge.{parent}"),
                &[RecordType::TXT],
                Priority::Common,
            );
        }
    }

    fn add_reverse_names(&mut self) {
        for address in &self.words.addresses {
            if !is_nowhere(*address) {
                let name = Name::from(*address).to_ascii();
                self.add(
                    name.trim_end_matches('.'),
                    &[RecordType::PTR],
                    Priority::Common,
                );
            }
        }
    }

    fn add(&mut self, name: &str, types: &[RecordType], priority: Priority) {
        if !is_name(name) {
            return;
        }
        let priority = match priority {
            _ if !self.words.is_filter => priority,
            Priority::Defined => Priority::Neighbour,
            _ => Priority::Rare,
        };
        let reason = Reason {
            priority,
            origin: Some(self.origin),
        };
        for &record_type in types {
            let question = Question {
                name: name.to_owned(),
                record_type,
            };
            let known = self.all.entry(question).or_insert(reason);
            *known = reason.min(*known);
        }
    }
}

pub(crate) fn is_reverse(name: &str) -> bool {
    name.ends_with(".in-addr.arpa") || name.ends_with(".ip6.arpa")
}

impl fmt::Display for Origin {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A description, such as "the names of the cluster", has no lines that the user could look up.
        if !self.file.contains('/') && self.file.contains(' ') {
            return write!(out, "{}: {}", self.file, self.text);
        }
        write!(out, "{}:{}: {}", self.file, self.line, self.text)
    }
}

/// A name that exists on the Internet (RFC 2606).
pub(crate) const PUBLIC_NAME: &str = "example.com";

/// A label that only a wildcard is likely to answer.
const BELOW_LABEL: &str = "any-name";

pub(crate) const ADDRESS_TYPES: [RecordType; 2] = [RecordType::A, RecordType::AAAA];
const OTHER_TYPES: [RecordType; 4] = [
    RecordType::CNAME,
    RecordType::MX,
    RecordType::SRV,
    RecordType::TXT,
];

/// The most names or addresses that get questions: of the entries of all files, and of the blocking lines of one file.
const ENTRY_WORDS_MAX: usize = 10_000;
const FILTER_WORDS_MAX: usize = 150;

/// The most domains that are appended to a short name.
const DOMAINS_MAX: usize = 16;
