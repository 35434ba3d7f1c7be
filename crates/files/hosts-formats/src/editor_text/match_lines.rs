//! Matches edited lines to existing hosts. A line without anything in common with a host is a new one.

use std::collections::{BTreeMap, VecDeque};

use hosts::{Data, HostFields, Hostname};

/// Returns for each new host the index of the old host that it was, or `None`.
pub(super) fn match_lines(old: &[HostFields], new: &[HostFields]) -> Vec<Option<usize>> {
    let mut matcher = Matcher {
        old,
        new,
        matches: vec![None; new.len()],
        taken: vec![false; old.len()],
    };
    // This must be the first key: `commands` relies on a host keeping its identity while it has its address and first
    // name.
    matcher.match_by(|host| vec![(host.data.clone(), host.hostname.clone())]);
    matcher.match_by(|host| vec![host.hostname.clone()]);
    matcher.match_by(|host| host.names().cloned().collect());
    let mut at = BTreeMap::<&Data, usize>::new();
    for host in old {
        *at.entry(&host.data).or_default() += 1;
    }
    // An address counts only if one host has it: in block lists thousands of hosts share an address.
    matcher.match_by(|host| match at.get(&host.data) {
        Some(1) => vec![host.data.clone()],
        _ => Vec::new(),
    });
    // The last key finds hosts whose network and domain were both changed.
    matcher.match_by(|host| host.names().map(first_label).collect());
    matcher.matches
}

/// The first label of a name: `nas` of `nas.lan`.
fn first_label(name: &Hostname) -> String {
    let label = name.as_str().split('.').next();
    label.unwrap_or_default().to_owned()
}

struct Matcher<'a> {
    old: &'a [HostFields],
    new: &'a [HostFields],
    matches: Vec<Option<usize>>,
    taken: Vec<bool>,
}

impl Matcher<'_> {
    /// Matches hosts with a key in common, in the order of lines.
    fn match_by<K: Ord>(&mut self, keys: impl Fn(&HostFields) -> Vec<K>) {
        let mut free = BTreeMap::<K, VecDeque<usize>>::new();
        for (place, (host, taken)) in self.old.iter().zip(&self.taken).enumerate() {
            if !taken {
                for key in keys(host) {
                    free.entry(key).or_default().push_back(place);
                }
            }
        }
        for (host, found) in self.new.iter().zip(&mut self.matches) {
            if found.is_some() {
                continue;
            }
            *found = keys(host).into_iter().find_map(|key| {
                let places = free.get_mut(&key)?;
                std::iter::from_fn(|| places.pop_front())
                    .find(|place| take(&mut self.taken, *place))
            });
        }
    }
}

/// Marks an old host as matched; false if it already is.
fn take(taken: &mut [bool], place: usize) -> bool {
    let free = taken.get_mut(place).filter(|taken| !**taken);
    free.map(|taken| *taken = true).is_some()
}
