//! Gives each name of an address to one host.
//!
//! A hosts file may have several lines for an address, which share names. Its readers answer with the names of all these
//! lines. In this crate a name of an address belongs to one host, so each name stays with the first line that has it.
//!
//! Most files repeat no name. They are recognised by sorting hashes of the names, which takes less time than sorting the
//! names. The hashes are computed while the file is read, because the names are in the processor's cache then.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::parsed::{Place, Row};
use hosts::limits::ALIASES_MAX;
use hosts::{Address, Aliases, Comment, HostFields, Hostname};

/// The hosts of a file, which have no name of an address in common.
#[derive(Default)]
pub(super) struct MergedLines {
    /// The hosts.
    pub(super) rows: Vec<Row>,
    /// The number of lines without a name of their own.
    pub(super) repeated: usize,
    /// Lines whose comment was dropped, because the host with their names has another one.
    pub(super) second_comments: Vec<Place>,
}

/// Merges the lines of a file. `names` has the names of these rows.
///
/// Names that an earlier line has at the same address are dropped. If they include the first name of the line, and it is
/// the first name of the earlier line, too, the other names become aliases of that host.
pub(super) fn merge_lines(rows: Vec<Row>, names: &NameHashes) -> MergedLines {
    let repeated = names.repeated();
    let mut merger = Merger::default();
    if repeated.is_empty() {
        merger.merged.rows = rows;
        return merger.merged;
    }
    merger.merged.rows.reserve(rows.len());
    let mut hashes = names.0.iter();
    for row in rows {
        let of_row = hashes.by_ref().take(row.host.names().count());
        let is_repeated = |hash: &&u64| repeated.binary_search(hash).is_ok();
        if of_row.filter(is_repeated).count() > 0 {
            merger.add(row);
        } else {
            merger.merged.rows.push(row);
        }
    }
    merger.merged
}

/// Hashes of the names of all hosts, each with its address, in their order.
#[derive(Default)]
pub(super) struct NameHashes(Vec<u64>);

impl NameHashes {
    pub(super) fn add(&mut self, host: &HostFields) {
        if let Some(address) = host.address() {
            self.0.extend(host.names().map(|name| hash(address, name)));
        }
    }

    /// The hashes that occur more than once, sorted.
    fn repeated(&self) -> Vec<u64> {
        let mut hashes = self.0.clone();
        hashes.sort_unstable();
        let pairs = hashes.array_windows().filter(|[a, b]| a == b);
        let mut repeated: Vec<u64> = pairs.map(|[hash, _]| *hash).collect();
        repeated.dedup();
        repeated
    }
}

/// A hash that is the same in every run. Equal hashes of different names only cost time, so a simple one is enough: that
/// of Firefox and rustc (`FxHash`), which takes a fraction of the time of the standard library's.
fn hash(address: Address, name: &Hostname) -> u64 {
    let address = match address.ip() {
        IpAddr::V4(ip) => ip.to_bits().into(),
        IpAddr::V6(ip) => ip.to_bits(),
    };
    let address = address.to_le_bytes();
    let (address, _) = address.as_chunks::<8>();
    let (words, rest) = name.as_str().as_bytes().as_chunks::<8>();
    let rest = rest
        .iter()
        .fold(0, |word, byte| word << 8 | u64::from(*byte));
    let words = address.iter().chain(words);
    words.fold(rest, |hash, word| {
        let mixed = hash.rotate_left(5) ^ u64::from_le_bytes(*word);
        mixed.wrapping_mul(0x517c_c1b7_2722_0a95)
    })
}

#[derive(Default)]
struct Merger {
    merged: MergedLines,
    /// The index of the host that has a name.
    owners: BTreeMap<(Address, Hostname), usize>,
    /// For hosts with the maximum of aliases, the index of the host that takes further ones.
    next: BTreeMap<usize, usize>,
}

impl Merger {
    fn add(&mut self, row: Row) {
        let Row { place, host, .. } = row;
        let Some(address) = host.address() else {
            return;
        };
        let owner = |name: &Hostname| self.owners.get(&(address, name.clone())).copied();
        let first = owner(&host.hostname);
        let names = host.names().filter(|name| owner(name).is_none());
        let mut names: Vec<Hostname> = names.cloned().collect();
        let mut comment = host.comment;
        if let Some(first) = first {
            let is_same_host = self.hostname(first) == Some(&host.hostname);
            if names.is_empty() {
                self.merged.repeated += 1;
            }
            if names.is_empty() || is_same_host {
                self.add_comment(first, comment.take(), place);
            }
            if is_same_host {
                names = self.add_aliases(first, address, names);
            }
        }
        let mut names = names.into_iter();
        let Some(hostname) = names.next() else {
            return;
        };
        let index = self.merged.rows.len();
        if let Some(first) = first
            && self.hostname(first) == Some(&host.hostname)
        {
            self.next.insert(first, index);
        }
        let host = HostFields {
            hostname,
            aliases: few_aliases(names.collect()),
            comment,
            ..host
        };
        let owned = host.names().map(|name| ((address, name.clone()), index));
        self.owners.extend(owned);
        self.merged.rows.push(Row { host, ..row });
    }

    fn hostname(&self, index: usize) -> Option<&Hostname> {
        let row = self.merged.rows.get(index)?;
        Some(&row.host.hostname)
    }

    /// Adds new names to a host, and returns those that exceed the maximum.
    fn add_aliases(
        &mut self,
        first: usize,
        address: Address,
        mut names: Vec<Hostname>,
    ) -> Vec<Hostname> {
        let index = self.next.get(&first).copied().unwrap_or(first);
        let Some(Row { host, .. }) = self.merged.rows.get_mut(index) else {
            return names;
        };
        let room = ALIASES_MAX - host.aliases.len();
        let beyond = names.split_off(room.min(names.len()));
        let owned = names.iter().map(|name| ((address, name.clone()), index));
        self.owners.extend(owned);
        if !names.is_empty() {
            names.splice(..0, host.aliases.iter().cloned());
            host.aliases = few_aliases(names);
        }
        beyond
    }

    /// Gives a host the comment of a later line, unless it has one.
    fn add_comment(&mut self, index: usize, comment: Option<Comment>, place: Place) {
        let Some(Row { host, .. }) = self.merged.rows.get_mut(index) else {
            return;
        };
        if host.comment.is_none() {
            host.comment = comment;
        } else if comment.is_some() && comment != host.comment {
            self.merged.second_comments.push(place);
        }
    }
}

fn few_aliases(names: Vec<Hostname>) -> Aliases {
    Aliases::new(names).expect("the caller passes at most the maximum of aliases")
}
