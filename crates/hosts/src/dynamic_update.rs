//! Dynamic updates (RFC 2136): conditions on names, and changes of their rows, as one change (ADR 37).
//!
//! An update sees the stored, enabled rows, without wildcard matching and verdicts. It never changes a disabled row.
//! Its change is the net difference of its operations, and only that needs ownership.

mod decide;
mod ownership;

use std::collections::BTreeSet;

use thiserror::Error;

pub(crate) use self::decide::draft;
pub use self::ownership::KeyObstacle;
use crate::digest::CanonicalEncoder;
use crate::projection::Projection;
use crate::record::{Data, RecordName, RecordType, Ttl};
use crate::value::{Actor, Address, Hostname};

/// A dynamic update. Its caller is a DNS key.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NameUpdate {
    /// What must hold before it.
    pub prerequisites: Vec<Prerequisite>,
    /// Its steps, in order.
    pub operations: Vec<Operation>,
}

/// The rows with one name and type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NameSet {
    pub name: RecordName,
    /// The type; `None`: all.
    pub kind: Option<RecordType>,
}

/// A condition of an update.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Prerequisite {
    /// The set has a row.
    Exists(NameSet),
    /// The set has no row.
    Absent(NameSet),
    /// This row exists, and its set has only rows that such conditions name.
    Has(Hostname, Data),
}

/// A step of an update.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Operation {
    /// Adds a row, and gives its set the TTL. A CNAME replaces another one; any other conflict with a CNAME makes it
    /// void.
    Add(Hostname, Data, Ttl),
    /// Deletes a row, if it exists.
    Delete(Hostname, Data),
    /// Deletes the rows of a set.
    DeleteSet(NameSet),
}

impl Operation {
    /// The set that it changes.
    fn set(&self) -> NameSet {
        match self {
            Self::Add(name, data, _) | Self::Delete(name, data) => NameSet::of(name, data),
            Self::DeleteSet(set) => set.clone(),
        }
    }
}

/// Why an update is rejected.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{name} {fault}")]
pub struct UpdateRejection {
    /// The name that it fails for.
    pub name: RecordName,
    /// The cause.
    pub fault: UpdateFault,
}

/// What is wrong with a name in an update.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
pub enum UpdateFault {
    /// It has rows, and must have none.
    #[error("is in use")]
    NameInUse,
    /// It must have rows.
    #[error("is not in use")]
    NameNotInUse,
    /// It has rows of a type that it must not have.
    #[error("has records of this type")]
    SetExists,
    /// Its rows of a type are missing, or are not the listed ones.
    #[error("does not have the expected records")]
    SetDiffers,
    /// The key is for another domain.
    #[error("is outside the domain of the key: create a key for it")]
    OutsideDomain,
    /// A row of a changed set lacks the tag of the key, or has an alias or a policy.
    #[error(
        "does not belong to the key: give its hosts or records the `tsig:KEY` tag, and no alias, site or failover"
    )]
    NotOwned,
}

impl UpdateRejection {
    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self.fault {
            UpdateFault::NameInUse
            | UpdateFault::NameNotInUse
            | UpdateFault::SetExists
            | UpdateFault::SetDiffers => "PREREQUISITE_FAILED",
            UpdateFault::OutsideDomain | UpdateFault::NotOwned => "PERMISSION_DENIED",
        }
    }
}

/// What the decision on an update reads, and what its change writes. A key changes no row with aliases, so each changed row
/// has one of the names.
#[derive(Debug)]
pub struct Footprint {
    by: Actor,
    names: BTreeSet<Hostname>,
    /// The added addresses: a host must not take the reverse name from the host of another key.
    addresses: BTreeSet<Address>,
    adds_cname: bool,
}

impl Footprint {
    /// Whether the decision with `hosts` may be another one after the `earlier` update. While there are policies, the default
    /// TTL of a CNAME depends on the names to which the CNAME leads.
    pub fn depends_on(&self, earlier: &Self, hosts: &Projection) -> bool {
        !self.names.is_disjoint(&earlier.names)
            || (self.by != earlier.by && !self.addresses.is_disjoint(&earlier.addresses))
            || (self.adds_cname && hosts.has_policies())
    }
}

impl NameUpdate {
    /// The footprint of the update, if the key `by` sends it.
    pub fn footprint(&self, by: &Actor) -> Footprint {
        let added = self.operations.iter().filter_map(|step| match step {
            Operation::Add(_, data, _) => Some(data),
            Operation::Delete(..) | Operation::DeleteSet(_) => None,
        });
        Footprint {
            by: by.clone(),
            names: self.names().map(|(name, _)| name.clone()).collect(),
            addresses: added.clone().filter_map(Data::address).collect(),
            adds_cname: added.map(Data::kind).any(|kind| kind == RecordType::CNAME),
        }
    }

    /// The sets of `name` that its operations change.
    pub fn sets_at(&self, name: &RecordName) -> Vec<NameSet> {
        let sets = self.operations.iter().map(Operation::set);
        let mut sets: Vec<_> = sets.filter(|set| set.name == *name).collect();
        sets.dedup();
        sets
    }

    /// The number of its prerequisites and operations.
    pub const fn parts(&self) -> usize {
        self.prerequisites.len() + self.operations.len()
    }

    /// Its approximate size in memory, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let parts = self.names();
        let parts = parts.map(|(name, data)| size_of::<Operation>() + name.as_str().len() + data);
        parts.sum()
    }

    /// The name of each part, with the bytes of its data.
    fn names(&self) -> impl Iterator<Item = (&Hostname, usize)> {
        let conditions = self.prerequisites.iter().map(|one| match one {
            Prerequisite::Exists(set) | Prerequisite::Absent(set) => (&set.name.hostname, 0),
            Prerequisite::Has(name, data) => (name, data.heap_bytes()),
        });
        let steps = self.operations.iter().map(|one| match one {
            Operation::DeleteSet(set) => (&set.name.hostname, 0),
            Operation::Add(name, data, _) | Operation::Delete(name, data) => {
                (name, data.heap_bytes())
            }
        });
        conditions.chain(steps)
    }

    pub(crate) fn add_to<'c>(&self, encoder: &'c mut CanonicalEncoder) -> &'c mut CanonicalEncoder {
        encoder
            .list(&self.prerequisites, |encoder, one| match one {
                Prerequisite::Exists(set) => add_set(encoder.byte(1), set),
                Prerequisite::Absent(set) => add_set(encoder.byte(2), set),
                Prerequisite::Has(name, data) => add_row(encoder.byte(3), name, data),
            })
            .list(&self.operations, |encoder, one| match one {
                Operation::Add(name, data, ttl) => {
                    add_row(encoder.byte(1), name, data).number(ttl.seconds().into())
                }
                Operation::Delete(name, data) => add_row(encoder.byte(2), name, data),
                Operation::DeleteSet(set) => add_set(encoder.byte(3), set),
            })
    }
}

fn add_set<'c>(
    encoder: &'c mut CanonicalEncoder,
    NameSet { name, kind }: &NameSet,
) -> &'c mut CanonicalEncoder {
    let kind = kind.map_or(0, RecordType::number);
    encoder.text(&name.to_string()).number(kind.into())
}

fn add_row<'c>(
    encoder: &'c mut CanonicalEncoder,
    hostname: &Hostname,
    data: &Data,
) -> &'c mut CanonicalEncoder {
    add_set(encoder, &NameSet::of(hostname, data)).bytes(&data.rdata())
}

impl NameSet {
    /// The set of the row with this name and data.
    pub fn of(hostname: &Hostname, data: &Data) -> Self {
        Self {
            name: RecordName {
                hostname: hostname.clone(),
                wildcard: data.is_wildcard(),
            },
            kind: Some(data.kind()),
        }
    }
}
