//! The rules of the resolver check: which names to ask after a write of the hosts file, and which answers are right.
//!
//! A round asks a few changed names until all answers are right. Writes during a round form the next one, so a steady
//! stream of changes cannot keep a round from ending. If they change a name of the present round, the resolver may
//! answer any of its states since the round began: hooks run at most once a second.

use crate::compare::{is_blocked, is_loopback};
use crate::query::{Answer, listed};
use crate::zone::{Zone, Zones};
use hosts::{Data, Host, Hostname, Names, RecordName, RecordType, Revision, sort};
use std::cmp::max_by_key;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;

/// The addresses and other data of one name.
type Answers = BTreeSet<Data>;

/// A way on which names reach the devices.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, derive_more::Display)]
pub enum Path {
    /// The resolver runs and replies.
    #[display("resolver")]
    Resolver,
    /// The resolver reads the hosts file.
    #[display("hosts file")]
    HostsFile,
    /// The resolver reads the file with the names of leases.
    #[display("second file")]
    SecondFile,
    /// The resolver answers the names of its own leases.
    #[display("DHCP server")]
    DhcpServer,
    /// The resolver asks the node's DNS port.
    #[display("port")]
    Port,
    /// A secondary on the node's machine has the serial of the zones.
    #[display("secondary")]
    Secondary,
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

/// The name that a query for `name` has: for a wildcard, one that it covers. `None` if that would be too long.
pub fn asked(name: &RecordName) -> Option<Hostname> {
    match name.wildcard {
        true => Hostname::stored(&format!("router-hosts-check.{}", name.hostname.as_str())).ok(),
        false => Some(name.hostname.clone()),
    }
}

/// A name of a query, for a message. A user does not know the names of [`asked`] and [`port_sample`].
pub fn shown(name: &str) -> String {
    if let Some(domain) = name.strip_prefix("router-hosts-check.") {
        return format!("*.{domain}");
    }
    match name.split_once("port.router-hosts-check.") {
        Some((_, zone)) => format!("a test record in {zone}"),
        None => name.to_owned(),
    }
}

/// The names that a resolver gets.
#[derive(Clone, Debug, Default)]
pub enum Scope {
    #[default]
    All,
    /// It has only a copy of the hosts file.
    Hosts,
    /// It transfers or forwards these domains.
    Domains(Zones),
}

impl Scope {
    /// Whether the resolver gets `name`, which `is_host` or has only records.
    pub fn has(&self, name: &Hostname, is_host: bool) -> bool {
        match self {
            Self::All => true,
            Self::Hosts => is_host,
            Self::Domains(domains) => domains.find(name.as_str()).is_some(),
        }
    }

    /// The part that has the host `name`, and can fail alone: its domain, or the empty text for the whole file.
    fn part(&self, name: &Hostname) -> Option<&str> {
        match self {
            Self::Domains(domains) => domains.find(name.as_str()).map(Zone::as_str),
            _ => Some(""),
        }
    }
}

/// The state of the check, from the first write of the hosts file on.
#[derive(Debug, Default)]
pub struct Check {
    scope: Scope,
    /// The content of the hosts file, and the records at that revision.
    names: Names,
    revision: Revision,
    /// A host for each part of the scope: the one that was changed last, if no other path answers it.
    samples: Vec<RecordName>,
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
    name: RecordName,
    /// Whether it has not changed, and only stands for the file.
    is_sample: bool,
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
    pub name: RecordName,
    pub kind: RecordType,
    /// Whether the hosts file has such data. If not, the resolver may forward the query, and never reply.
    pub is_in_file: bool,
}

/// An answer that differs from the cluster's. Displayed as the end of a sentence whose subject is the resolver.
#[derive(Clone, PartialEq, Eq, Debug, derive_more::Display)]
#[display("{text}")]
pub struct Mismatch {
    text: String,
    /// Whether the resolver has not read the hosts file. Other mismatches concern only their name.
    pub is_of_file: bool,
}

/// The changed names of a round.
pub const NAMES_MAX: usize = 4;

/// The earlier states of a name that a round accepts: those of 5 s, at ten writes a second.
const STATES_MAX: usize = 50;

/// The removed addresses of a name that a waiting round collects.
const REMOVED_MAX: usize = 256;

const ADDRESS_TYPES: [RecordType; 2] = [RecordType::A, RecordType::AAAA];

impl Check {
    /// Begins with a round for the host that was changed last: a resolver that has missed a change lacks it. `avoided`
    /// are names that are bad samples, because the resolver has them from elsewhere.
    pub fn new(
        revision: Revision,
        names: Names,
        scope: Scope,
        avoided: &BTreeSet<Hostname>,
    ) -> Self {
        let mut check = Self {
            scope,
            names,
            revision,
            ..Self::default()
        };
        check.choose_sample(Vec::new(), avoided);
        check.begin();
        check
    }

    /// Whether these are the names of the last write. Then [`Self::written`] compares nothing.
    pub fn has(&self, names: &Names) -> bool {
        self.names.is_clone_of(names)
    }

    /// Takes note of the hosts file at a later revision, and returns some names that have changed. The last may be
    /// outside the scope: no round has it, but a comparison can warn of it.
    pub fn written(&mut self, revision: Revision, names: Names) -> Vec<RecordName> {
        let before = mem::replace(&mut self.names, names);
        self.revision = revision;
        let (mut changed, mut outside) = (Vec::new(), None);
        for name in self.names.changed_since(&before) {
            let is_host = self.names.is_host(&name) || before.is_host(&name);
            if !self.scope.has(&name.hostname, is_host) {
                outside = Some(name);
                continue;
            }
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
        if self.round.is_none() {
            self.advance();
        }
        changed.extend(outside);
        changed
    }

    /// For each part of the scope, takes the first good sample among `changed` and the present one, or else reads all
    /// names for the best one. A domain without a host has an address record as its sample.
    pub fn choose_sample(&mut self, changed: Vec<RecordName>, avoided: &BTreeSet<Hostname>) {
        let (names, scope) = (&self.names, &self.scope);
        let is_alone = |name: &Hostname| !avoided.contains(name) && !names.has_record(name);
        let mut samples = BTreeMap::new();
        for name in changed.into_iter().chain(mem::take(&mut self.samples)) {
            let is_good = names.is_host(&name) && is_alone(&name.hostname);
            if let Some(part) = scope.part(&name.hostname).filter(|_| is_good) {
                samples.entry(part).or_insert(name);
            }
        }
        let parts = match scope {
            Scope::Domains(domains) => domains.iter().count(),
            _ => 1,
        };
        let mut best = BTreeMap::new();
        let rank = |row: &Host| (!row.is_record(), is_alone(&row.hostname), row.version);
        for row in names.rows().take_while(|_| samples.len() < parts) {
            let is_fit = |part: &&str| {
                !row.is_record() || (!part.is_empty() && ADDRESS_TYPES.contains(&row.data.kind()))
            };
            if let Some(part) = scope.part(&row.hostname).filter(is_fit) {
                let kept = best.entry(part).or_insert((rank(row), row));
                *kept = max_by_key(*kept, (rank(row), row), |it| it.0);
            }
        }
        for (part, (_, row)) in best {
            samples.entry(part).or_insert_with(|| row.name());
        }
        self.samples = samples.into_values().collect();
    }

    /// Begins a round for the waiting names and the samples, unless a round is open. Returns its revision.
    pub fn begin(&mut self) -> Revision {
        let mut round = self.round.take().unwrap_or_else(|| Round {
            revision: self.revision,
            names: mem::take(&mut self.next),
        });
        // A resolver that answers nothing at all would pass for deleted names.
        let part = |name: &RecordName| self.scope.part(&name.hostname);
        let hosts = round.names.iter().map(|one| &one.name);
        let hosts = hosts.filter(|name| self.names.is_host(name));
        let covered = sort::set(hosts.map(part));
        let is_kept = |one: &Expected| !one.is_sample || covered.contains(&part(&one.name));
        round.names.retain(is_kept);
        for name in &self.samples {
            // A changed record is judged as a change.
            let is_asked = round.names.iter().any(|one| one.name == *name);
            if !is_asked && !covered.contains(&part(name)) {
                round.names.push(Expected {
                    is_sample: true,
                    ..self.expected(name, Answers::new())
                });
            }
        }
        self.round.insert(round).revision
    }

    /// The revision of the open round.
    pub fn round(&self) -> Option<Revision> {
        self.round.as_ref().map(|round| round.revision)
    }

    /// Whether the open round has `name` because it has changed.
    pub fn has_changed(&self, name: &RecordName) -> bool {
        let mut names = self.round.iter().flat_map(|round| &round.names);
        names.any(|one| one.name == *name && !one.is_sample)
    }

    /// The newest revision whose round has ended.
    pub const fn answered(&self) -> Option<Revision> {
        self.answered
    }

    /// The queries of the open round: for each name, the types that it has or had. Others would only go upstream.
    pub fn queries(&self) -> Vec<Ask> {
        let mut queries = Vec::new();
        for one in self.round.iter().flat_map(|round| &round.names) {
            let mut kinds = sort::set(one.seen().map(Data::kind));
            let only_addresses = one.is_sample || matches!(self.scope, Scope::Hosts);
            kinds.retain(|kind| !only_addresses || one.is_address(*kind));
            queries.extend(kinds.into_iter().map(|kind| Ask {
                name: one.name.clone(),
                kind,
                is_in_file: self.is_in_file(one, kind),
            }));
        }
        queries
    }

    /// Compares the answer to one of [`Self::queries`] with the cluster's. An answer is wrong if it lacks data, or has
    /// some that were removed, or a loopback address of another line. Further addresses may come from DHCP.
    pub fn judge(&self, query: &Ask, answer: &Answer) -> Option<Mismatch> {
        let mut names = self.round.iter().flat_map(|round| &round.names);
        let one = names.find(|one| one.name == query.name)?;
        let of_kind = |all: &Answers| -> Answers {
            let all = all.iter().filter(|data| data.kind() == query.kind);
            all.cloned().collect()
        };
        let all = answer.data.iter().cloned();
        let (ours, foreign): (Answers, Answers) =
            all.partition(|data| one.seen().any(|seen| seen == data));
        let is_overridden = foreign.iter().any(|it| is_blocked(it) || is_loopback(it));
        let is_right = match is_overridden {
            // The change was about another name, or has deleted this one.
            true => one.is_sample || one.now.is_empty(),
            false => one.states().any(|state| of_kind(state) == ours),
        };
        // A new address shows that the resolver has read the file. The old one is then from an entry of its own.
        let now = of_kind(&one.now);
        let has_read = now.is_subset(&ours) && !now.is_subset(one.known_before());
        // A CNAME of the resolver hides the host, whether the file is read or not.
        let is_hidden = is_overridden || (answer.alias.is_some() && !answer.is_relayed);
        (!is_right).then(|| Mismatch {
            text: match one.now.is_empty() {
                true => format!("still answers the deleted name {} with {answer}", one.name),
                false => mismatch(&one.name, answer, &now),
            },
            is_of_file: !is_hidden && !has_read && self.is_in_file(one, query.kind),
        })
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

    fn is_in_file(&self, one: &Expected, kind: RecordType) -> bool {
        let has_kind = one.now.iter().any(|data| data.kind() == kind);
        has_kind && one.is_address(kind) && (one.is_sample || self.names.is_host(&one.name))
    }

    fn expected(&self, name: &RecordName, before: Answers) -> Expected {
        Expected {
            name: name.clone(),
            is_sample: false,
            before,
            earlier: Vec::new(),
            now: self.names.data(name),
        }
    }
}

impl Expected {
    /// Whether a host can have this type of the name. A wildcard that is a sample counts as a host.
    fn is_address(&self, kind: RecordType) -> bool {
        (self.is_sample || !self.name.wildcard) && ADDRESS_TYPES.contains(&kind)
    }

    /// The addresses that a resolver can have without reading the file again. A sample may change during its round.
    fn known_before(&self) -> &Answers {
        if self.is_sample {
            return self.earlier.first().unwrap_or(&self.now);
        }
        &self.before
    }

    fn states(&self) -> impl Iterator<Item = &Answers> {
        self.earlier.iter().chain([&self.now])
    }

    /// The addresses that the name has or had.
    fn seen(&self) -> impl Iterator<Item = &Data> {
        self.states().flatten().chain(&self.before)
    }
}

/// A wrong answer, as the end of a sentence whose subject is the resolver.
pub fn mismatch(name: &RecordName, answer: &Answer, expected: &Answers) -> String {
    format!(
        "answers {} with {answer} instead of {}",
        shown(&name.to_string()),
        listed(expected)
    )
}

#[cfg(test)]
mod tests;
