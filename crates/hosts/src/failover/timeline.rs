//! What the history keeps about failover: the verdicts of a change, and the answers that it has moved.

use std::collections::{BTreeMap, BTreeSet};

use super::policy::Site;
use super::verdict::Judgement;
use crate::change::Outcome;
use crate::digest::CanonicalEncoder;
use crate::history::HistoryEntry;
use crate::limits::POLICY_NAME_HOSTS_MAX;
use crate::projection::Projection;
use crate::value::{Address, Hostname};

/// A changed answer of a name that has a policy before or after the change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Move {
    pub name: Hostname,
    /// The site whose answer has changed. `None` stands for the nodes without a site, and for the sites without a host or
    /// an answer of their own.
    pub site: Option<Site>,
    /// The addresses before the change, in order. Only the first 64 if the name had no policy.
    pub before: Vec<Address>,
    /// The addresses after the change, likewise.
    pub after: Vec<Address>,
}

/// The answers of `names` that differ between two states.
pub(crate) fn moves(old: &Projection, new: &Projection, names: &BTreeSet<Hostname>) -> Vec<Move> {
    let mut moves = Vec::new();
    for name in names {
        let mut sites = BTreeSet::from([None]);
        sites.extend(old.answering_sites(name));
        sites.extend(new.answering_sites(name));
        for site in sites {
            let [before, after] = [old, new].map(|hosts| {
                let selection = hosts.select(name, site.as_ref());
                let answer = selection.answer().take(POLICY_NAME_HOSTS_MAX);
                answer
                    .filter_map(|it| it.host.address())
                    .collect::<Vec<_>>()
            });
            if before != after {
                moves.push(Move {
                    name: name.clone(),
                    site,
                    before,
                    after,
                });
            }
        }
    }
    moves
}

impl HistoryEntry {
    /// Whether it has a verdict or a move of `name`, or of any name for `None`. A verdict on a TCP target, or on one with
    /// its own host, counts for the names that have this target in `hosts`. A node that rejoins counts for all.
    pub fn is_about_failover(&self, name: Option<&Hostname>, hosts: &Projection) -> bool {
        let request = hosts.request_at(self.revision);
        if request.is_some_and(|it| matches!(it.answer.outcome, Outcome::Rejoined(_))) {
            return true;
        }
        let Some(name) = name else {
            return !self.verdicts.is_empty() || !self.moves.is_empty();
        };
        let concerns = |Judgement { target, .. }: &Judgement| {
            let mut own = hosts.failover().of_name(name);
            let shared = Some(target.with_site(None));
            let host = target.probe.options().and_then(|it| it.host());
            (host.is_none() && target.hostname.as_ref() == Some(name))
                || own.any(|host| {
                    host.targets().any(|it| it == *target) || host.autonomous_target() == shared
                })
        };
        self.moves.iter().any(|moved| moved.name == *name) || self.verdicts.iter().any(concerns)
    }
}

impl Projection {
    /// For each name and site, the last change in the history that has moved its answer.
    pub fn last_moves(&self) -> BTreeMap<(&Hostname, Option<&Site>), &HistoryEntry> {
        let mut last = BTreeMap::new();
        for change in self.history() {
            for Move { name, site, .. } in &change.moves {
                last.insert((name, site.as_ref()), &**change);
            }
        }
        last
    }
}

impl Move {
    /// Its approximate size in memory; at least its size in a record.
    pub(crate) fn bytes(&self) -> usize {
        let site = self.site.as_ref().map_or(0, |site| site.as_str().len());
        let addresses = self.before.len() + self.after.len();
        ITEM_BYTES + self.name.as_str().len() + site + addresses * ADDRESS_BYTES
    }
}

impl Judgement {
    /// Its approximate size in memory; at least its size in a record.
    pub(crate) fn bytes(&self) -> usize {
        let observations = self.observations.iter();
        let observations = observations.map(|it| OBSERVATION_BYTES + it.observer.len());
        ITEM_BYTES + self.target.text_bytes() + observations.sum::<usize>()
    }
}

/// Bytes of a move or a judgement without its texts and lists.
const ITEM_BYTES: usize = 128;
const ADDRESS_BYTES: usize = 20;
/// Bytes of an observation without the name of the observer.
const OBSERVATION_BYTES: usize = 56;

impl CanonicalEncoder {
    pub(crate) fn moved(&mut self, moved: &Move) -> &mut Self {
        let Move {
            name,
            site,
            before,
            after,
        } = moved;
        self.text(name.as_str())
            .site(site.as_ref())
            .addresses(before)
            .addresses(after)
    }

    pub(super) fn addresses(&mut self, addresses: &[Address]) -> &mut Self {
        self.list(addresses, |encoder, address| encoder.address(*address))
    }
}
