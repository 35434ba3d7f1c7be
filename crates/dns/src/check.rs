//! The rules of the resolver check: which names to ask after a write of the hosts file, and which answers are right.
//!
//! A round asks a few changed names until all answers are right. Writes during a round form the next one, so a steady
//! stream of changes cannot keep a round from ending. If they change a name of the present round, the resolver may
//! answer any of its states since the round began: hooks run at most once a second.

use crate::zone::Zones;
use hosts::{Data, Hostname, Names, RecordType, Revision};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::mem;

/// The addresses and other data of one name.
pub type Answers = BTreeSet<Data>;

/// A way on which names reach the devices.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Path {
    /// The resolver runs and replies.
    Resolver,
    /// The resolver reads the hosts file.
    HostsFile,
    /// The resolver reads the file with the names of leases.
    SecondFile,
    /// The resolver answers the names of its own leases.
    DhcpServer,
    /// The resolver asks the node's DNS port.
    Port,
    /// A secondary on the node's machine has the serial of the zones.
    Secondary,
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Resolver => "resolver",
            Self::HostsFile => "hosts file",
            Self::SecondFile => "second file",
            Self::DhcpServer => "DHCP server",
            Self::Port => "port",
            Self::Secondary => "secondary",
        })
    }
}

/// A name that only the DNS port answers: in the first zone that is no reverse zone, or else in `internal`.
pub fn port_sample(zones: &Zones) -> Hostname {
    let is_reverse = |zone: &str| zone.ends_with("in-addr.arpa") || zone.ends_with("ip6.arpa");
    let zones = zones.iter().map(|zone| zone.as_str());
    let forward = zones.filter(|zone| !zone.is_empty() && !is_reverse(zone));
    let mut names = forward.chain(["internal"]);
    let name =
        names.find_map(|zone| Hostname::stored(&format!("port.router-hosts-check.{zone}")).ok());
    name.expect("the name in `internal` is valid")
}

/// The state of the check, from the first write of the hosts file on.
#[derive(Debug)]
pub struct Check {
    /// The content of the hosts file.
    names: Names,
    revision: Revision,
    /// A name in the file, the one that was changed last.
    sample: Option<Hostname>,
    round: Option<Round>,
    /// Names that have changed since the round began.
    next: Vec<Expected>,
    answered: Option<Revision>,
}

/// The names that the resolver must answer for one revision.
#[derive(Debug)]
struct Round {
    revision: Revision,
    names: Vec<Expected>,
}

/// The right answers for one name.
#[derive(Debug)]
struct Expected {
    name: Hostname,
    /// Its addresses before the round.
    before: Answers,
    /// Its addresses in earlier files of the round, oldest first.
    earlier: Vec<Answers>,
    /// Its addresses in the present file.
    now: Answers,
}

/// A query of a round.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ask {
    /// The name.
    pub name: Hostname,
    /// The type of the records.
    pub kind: RecordType,
    /// Whether the name has such data. If not, the resolver may forward the query, and never reply.
    pub is_in_file: bool,
}

/// An answer that differs from the hosts file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mismatch {
    name: Hostname,
    answer: Answers,
    expected: Answers,
}

/// The changed names of a round.
pub const NAMES_MAX: usize = 4;

/// The earlier states of a name that a round accepts: those of 5 s, at ten writes a second.
const STATES_MAX: usize = 50;

/// The removed addresses of a name that a waiting round collects.
const REMOVED_MAX: usize = 256;

/// The addresses that a message lists.
const SHOWN_MAX: usize = 3;

/// The characters of a record that a message shows.
const SHOWN_CHARS_MAX: usize = 60;

impl Check {
    /// Begins with a round for the name that was changed last: a resolver that has missed a change lacks it.
    pub fn new(revision: Revision, names: Names) -> Self {
        let mut check = Self {
            sample: names.newest(),
            names,
            revision,
            round: None,
            next: Vec::new(),
            answered: None,
        };
        check.begin();
        check
    }

    /// Whether these are the names of the last write. Then [`Self::written`] compares nothing.
    pub fn has(&self, names: &Names) -> bool {
        self.names.is_clone_of(names)
    }

    /// Takes note of the hosts file at a later revision.
    pub fn written(&mut self, revision: Revision, names: Names) {
        let before = mem::replace(&mut self.names, names);
        self.revision = revision;
        let mut changed = Vec::new();
        for name in self.names.changed_since(&before) {
            if changed.last() == Some(&name) {
                continue;
            }
            changed.push(name);
            if changed.len() == NAMES_MAX {
                break;
            }
        }
        for one in self.round.iter_mut().flat_map(|round| &mut round.names) {
            let old = mem::replace(&mut one.now, self.names.data(&one.name));
            if old != one.now {
                // The resolver may hang at the first state, or follow the last ones.
                if one.earlier.len() == STATES_MAX {
                    one.earlier.remove(1);
                }
                one.earlier.push(old);
            }
        }
        for one in &mut self.next {
            let old = mem::replace(&mut one.now, self.names.data(&one.name));
            if one.before.len() < REMOVED_MAX {
                one.before.extend(old);
            }
        }
        for name in &changed {
            if self.next.iter().all(|one| one.name != *name) {
                // The round stands for the newest revision, so it needs the names of that one.
                if self.next.len() == NAMES_MAX {
                    self.next.remove(0);
                }
                self.next.push(self.expected(name, before.data(name)));
            }
        }
        let mut known = changed.iter().chain(&self.sample);
        let known = known.find(|name| !self.names.data(name).is_empty());
        self.sample = known.cloned().or_else(|| self.names.newest());
        if self.round.is_none() {
            self.advance();
        }
    }

    /// Begins a round for the waiting names, or else for the one that was changed last, unless a round is open.
    /// Returns the revision of the round.
    pub fn begin(&mut self) -> Revision {
        if let Some(round) = &self.round {
            return round.revision;
        }
        let mut names = mem::take(&mut self.next);
        // A resolver that answers nothing at all would pass for deleted names.
        if names.iter().all(|one| one.now.is_empty()) {
            let sample = self.sample.iter();
            names.extend(sample.map(|name| self.expected(name, Answers::new())));
        }
        let revision = self.revision;
        self.round = Some(Round { revision, names });
        revision
    }

    /// The revision of the open round.
    pub fn round(&self) -> Option<Revision> {
        self.round.as_ref().map(|round| round.revision)
    }

    /// The newest revision whose round has ended.
    pub const fn answered(&self) -> Option<Revision> {
        self.answered
    }

    /// The queries of the open round: for each name, the types that it has or had. Others would only go upstream.
    pub fn queries(&self) -> Vec<Ask> {
        let mut queries = Vec::new();
        for one in self.round.iter().flat_map(|round| &round.names) {
            let kinds: BTreeSet<_> = one.seen().map(Data::kind).collect();
            queries.extend(kinds.into_iter().map(|kind| Ask {
                name: one.name.clone(),
                kind,
                is_in_file: one.now.iter().any(|data| data.kind() == kind),
            }));
        }
        queries
    }

    /// Compares the answers to [`Self::queries`] with the file. Of several mismatches, a deleted name is the last
    /// choice.
    ///
    /// # Errors
    /// An answer lacks an address, or has one that was removed. Further addresses may come from DHCP.
    pub fn judge(&self, answers: &BTreeMap<Hostname, Answers>) -> Result<(), Mismatch> {
        let names = self.round.iter().flat_map(|round| &round.names);
        let wrong = names.filter_map(|one| {
            let answer = answers.get(&one.name).cloned().unwrap_or_default();
            (!one.accepts(&answer)).then(|| Mismatch {
                name: one.name.clone(),
                answer,
                expected: one.now.clone(),
            })
        });
        wrong.min_by_key(Mismatch::is_deleted).map_or(Ok(()), Err)
    }

    /// Ends the open round, and begins the next one if names have changed meanwhile.
    pub fn end(&mut self) {
        if let Some(round) = self.round.take() {
            self.answered = Some(round.revision);
            self.advance();
        }
    }

    fn advance(&mut self) {
        match self.next.is_empty() {
            true => self.answered = Some(self.revision),
            false => _ = self.begin(),
        }
    }

    fn expected(&self, name: &Hostname, before: Answers) -> Expected {
        Expected {
            name: name.clone(),
            before,
            earlier: Vec::new(),
            now: self.names.data(name),
        }
    }
}

impl Expected {
    fn states(&self) -> impl Iterator<Item = &Answers> {
        self.earlier.iter().chain([&self.now])
    }

    /// The addresses that the name has or had.
    fn seen(&self) -> impl Iterator<Item = &Data> {
        self.states().flatten().chain(&self.before)
    }

    fn accepts(&self, answer: &Answers) -> bool {
        let ours: Answers = self
            .seen()
            .filter(|data| answer.contains(data))
            .cloned()
            .collect();
        self.states().any(|state| *state == ours)
    }
}

impl Mismatch {
    /// Compares the answer for a name with addresses that it must have.
    pub fn of(name: &Hostname, answer: Answers, expected: Answers) -> Option<Self> {
        (!expected.is_subset(&answer)).then(|| Self {
            name: name.clone(),
            answer,
            expected,
        })
    }

    /// Whether the name is no longer in the file. The resolver may then have it from DHCP.
    pub fn is_deleted(&self) -> bool {
        self.expected.is_empty()
    }
}

/// The end of a sentence whose subject is the resolver.
impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, answer, expected) = (self.name.as_str(), &self.answer, &self.expected);
        match self.is_deleted() {
            true => write!(
                f,
                "still answers the deleted name {name} with {}",
                listed(answer)
            ),
            false => write!(
                f,
                "answers {name} with {} instead of {}",
                listed(answer),
                listed(expected)
            ),
        }
    }
}

/// Addresses for a message.
pub fn listed(addresses: &Answers) -> String {
    let shown = addresses.iter().take(SHOWN_MAX);
    let shown = shown.map(text).collect::<Vec<_>>().join(", ");
    match addresses.len() {
        0 => "no address".to_owned(),
        1..=SHOWN_MAX => shown,
        all => format!("{shown} and {} more", all - SHOWN_MAX),
    }
}

/// An address, or a record with its type and the start of its data.
fn text(data: &Data) -> String {
    match data {
        Data::Address(address) => address.to_string(),
        Data::Record(record) => {
            format!("{} {:.SHOWN_CHARS_MAX$}", record.kind(), record.to_string())
        }
    }
}

#[cfg(test)]
mod tests;
