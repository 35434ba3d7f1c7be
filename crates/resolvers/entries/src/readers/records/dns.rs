//! The DNS records of a file: entries that are left out of its hosts, and that a record expresses.
//!
//! A reader lists such an entry as left out, and then names its records with [`Records::instead`]. So the hosts of a file
//! do not depend on whether its records are imported. If they are, these entries leave the list.

use std::collections::{BTreeMap, BTreeSet};

use hosts::limits::RECORDS_MAX;
use hosts::{Comment, HostFields, Hostname, RecordName, RecordType, Ttl, sort};
use hosts_formats::ParseFault;

use super::{Migrated, Records};
use crate::readers::{LeftOut, WhyLeftOut, unreadable};

/// The optional fields of the entry that is being read.
#[derive(Clone, Debug, Default)]
pub struct Attributes {
    pub ttl: Option<Ttl>,
    pub comment: Option<Comment>,
}

/// An entry that is left out.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Entry {
    /// Among all entries that are left out.
    pub(super) number: usize,
    pub(super) line: u32,
    /// Its index in the list, if it is listed.
    pub(super) listed: Option<usize>,
}

/// A record that can take the place of an entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Candidate {
    entry: Entry,
    record: Result<HostFields, WhyLeftOut>,
}

impl Records {
    /// Adds a record for the entry that was left out last. `data` has the form of a zone file.
    pub fn instead(&mut self, name: &str, kind: &str, data: &str) {
        if self.candidates.len() <= RECORDS_MAX {
            let record = HostFields::parse_record(name, kind, data).map_err(WhyLeftOut::from);
            let Attributes { ttl, comment } = self.attributes.clone();
            self.candidate(record.map(|record| HostFields {
                ttl,
                comment,
                ..record
            }));
        }
    }

    /// Adds a wildcard for the names below `domain`; `answer` is an address or a name.
    pub fn wildcard_instead(&mut self, domain: &str, answer: &str) {
        let is_ipv4 = answer
            .bytes()
            .all(|byte| byte.is_ascii_digit() || byte == b'.');
        let kind = match answer.contains(':') {
            true => "AAAA",
            false if is_ipv4 => "A",
            false => "CNAME",
        };
        self.instead(&format!("*.{domain}"), kind, answer);
    }

    /// Adds wildcards with the answers for `domain` itself, which may come later in the file.
    pub(crate) fn redirect_instead(&mut self, domain: &str) {
        if let Ok(domain) = Hostname::parse(domain)
            && self.redirects.len() <= RECORDS_MAX
        {
            self.redirects.insert(domain, self.last_left_out);
        }
    }

    /// Adds a record, or the reason why the entry that was left out last is none.
    pub fn candidate(&mut self, record: Result<HostFields, WhyLeftOut>) {
        // An address of a plain name, as with the type `TYPE1`, is no record.
        if self.candidates.len() <= RECORDS_MAX
            && record.as_ref().map_or(true, HostFields::is_record)
        {
            let entry = self.last_left_out;
            self.candidates.push(Candidate { entry, record });
        }
    }

    /// The names of the records so far, without wildcards.
    pub(super) fn record_names(&self) -> impl Iterator<Item = &Hostname> {
        let records = self.candidates.iter().flat_map(|one| &one.record);
        let plain = records.filter(|it| !it.name().to_string().starts_with('*'));
        plain.map(|record| &record.hostname)
    }

    /// Completes the records, once all hosts and aliases are known.
    pub(super) fn finish_records(&mut self) -> Vec<Candidate> {
        if !self.redirects.is_empty() {
            self.add_redirects();
        }
        let mut data = BTreeMap::<RecordName, BTreeSet<_>>::new();
        for record in self.candidates.iter().flat_map(|one| &one.record) {
            data.entry(record.name())
                .or_default()
                .insert(record.data.clone());
        }
        let mut candidates = std::mem::take(&mut self.candidates);
        let is_alias = |record: &HostFields| record.data.kind() == RecordType::CNAME;
        if candidates.iter().flat_map(|one| &one.record).any(is_alias) {
            for (address, name) in self.owners.keys() {
                let set = data.get_mut(&name.clone().into());
                set.map(|set| set.insert((*address).into()));
            }
        }
        for candidate in &mut candidates {
            if let Ok(record) = &candidate.record
                && is_alias(record)
                && data.get(&record.name()).is_some_and(|set| set.len() > 1)
            {
                candidate.record = Err(WhyLeftOut::NotAlone(record.hostname.clone()));
            }
        }
        candidates
    }

    fn add_redirects(&mut self) {
        let addresses = self
            .hosts
            .iter()
            .flat_map(|host| host.names.iter().map(|name| (name, host.address.into())));
        let aliases = self.candidates.iter().flat_map(|one| &one.record);
        let aliases = aliases.filter(|record| record.data.kind() == RecordType::CNAME);
        let answers =
            addresses.chain(aliases.map(|record| (&record.hostname, record.data.clone())));
        let redirected = answers.filter_map(|(name, answer): (&Hostname, hosts::Data)| {
            Some((*self.redirects.get(name)?, name.clone(), answer.to_string()))
        });
        for (entry, domain, answer) in redirected.take(RECORDS_MAX + 1).collect::<Vec<_>>() {
            self.last_left_out = entry;
            self.wildcard_instead(domain.as_str(), &answer);
        }
    }
}

impl Migrated {
    /// Whether some entries that are left out are valid records.
    pub fn has_records(&self) -> bool {
        self.candidates.iter().any(|one| one.record.is_ok())
    }

    /// The valid records, each after the line of its entry. They may repeat.
    pub(crate) fn records_with_lines(&self) -> Vec<(u32, HostFields)> {
        let with_line = |one: &Candidate| Some((one.entry.line, one.record.clone().ok()?));
        self.candidates.iter().filter_map(with_line).collect()
    }

    /// The invalid entries among those left out. One that is invalid as a host may be a valid record.
    pub fn invalid(&self) -> impl Iterator<Item = &LeftOut> {
        let valid = self.candidates.iter().filter(|one| one.record.is_ok());
        let valid = sort::set(valid.filter_map(|one| one.entry.listed));
        let entries = self.left_out.iter().enumerate();
        let invalid = entries.filter(move |(at, it)| it.why.is_invalid() && !valid.contains(at));
        invalid.map(|(_, entry)| entry)
    }

    /// Takes the records, in the order of the file. Their entries are no longer left out, unless a part is invalid.
    ///
    /// # Errors
    /// The file has too many.
    pub fn take_records(&mut self) -> Result<Vec<HostFields>, (u32, ParseFault)> {
        let mut candidates = std::mem::take(&mut self.candidates);
        if let Some(Candidate { entry, .. }) = candidates.get(RECORDS_MAX) {
            let why = format!(
                "it has more than {RECORDS_MAX} records beside its hosts: `host import` takes the hosts alone"
            );
            return Err(unreadable(entry.line, &why));
        }
        sort::by_key(&mut candidates, |one| one.entry.line);
        let (mut records, mut seen, mut faults) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
        for Candidate { entry, record } in candidates {
            let fault = faults.entry(entry).or_insert(None);
            match record {
                Ok(record) if seen.insert((record.hostname.clone(), record.data.clone())) => {
                    records.push(record)
                }
                Ok(_) => {}
                Err(why) => *fault = Some(why),
            }
        }
        let mut taken = BTreeSet::new();
        for (Entry { listed, line, .. }, fault) in faults {
            match (fault, listed.and_then(|index| self.left_out.get_mut(index))) {
                (Some(why), Some(left_out)) => left_out.why = why,
                (Some(_), None) => {}
                (None, _) => {
                    self.fates.recorded.push(line);
                    taken.extend(listed);
                    self.left_out_total -= 1;
                }
            }
        }
        let mut indexes = 0..;
        self.left_out
            .retain(|_| indexes.next().is_some_and(|index| !taken.contains(&index)));
        Ok(records)
    }
}

/// Sorts the list by line, and keeps the candidates with their entries.
pub(super) fn sort_by_line(migrated: &mut Migrated) {
    let mut numbered: Vec<_> = migrated.left_out.drain(..).enumerate().collect();
    sort::by_key(&mut numbered, |(_, record)| record.line);
    let moved = sort::map(numbered.iter().map(|(old, _)| *old).zip(0..));
    for Candidate { entry, .. } in &mut migrated.candidates {
        entry.listed = entry.listed.and_then(|old| moved.get(&old).copied());
    }
    migrated.left_out = numbered.into_iter().map(|(_, record)| record).collect();
}

/// A text as one string of a TXT record.
pub fn quoted(text: &str) -> String {
    let escaped = |c: char| match c {
        '"' | '\\' => format!("\\{c}"),
        _ if c.is_ascii_control() => format!("\\{:03}", u32::from(c)),
        _ => c.to_string(),
    };
    format!("\"{}\"", text.chars().map(escaped).collect::<String>())
}

/// Data in the form of RFC 3597.
pub(crate) fn generic(digits: &str) -> String {
    format!(r"\# {} {digits}", digits.len() / 2)
}
