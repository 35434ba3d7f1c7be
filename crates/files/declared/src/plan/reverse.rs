//! Makes the first host of an address in the file its reverse name (ADR 74).
//!
//! The oldest host of an address gives the reverse name, so a host gets behind another only if it is created again.

use std::collections::{BTreeMap, BTreeSet};

use hosts::failover::Mode;
use hosts::{Address, Host, HostFields, HostId, Hostname, Timestamp, sort};

use super::Pair;

/// The reverse names of the addresses that have several hosts in the file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ReverseNames {
    /// Those that the plan decides.
    pub chosen: BTreeMap<Address, Hostname>,
    /// Those that still differ from the file after the plan.
    pub differing: Vec<DifferingReverseName>,
    /// The hosts that the plan creates again.
    pub(super) recreated: BTreeSet<HostId>,
}

/// An address whose reverse name is a later host of the file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DifferingReverseName {
    pub address: Address,
    pub answered: Hostname,
    pub first_in_file: Hostname,
    /// Whether [`plan_reordering`](crate::plan_reordering) corrects it after this plan.
    pub can_be_reordered: bool,
}

/// Where a plan may create hosts again.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Reorder {
    /// Where the first host of the file, or the oldest one, is new at its address. So an unchanged file changes nothing.
    /// Reservations and health checks are left alone.
    OnArrival,
    Everywhere,
}

/// `pairs` has the declared rows in the order of the file, and `rows` are all present rows.
pub(super) fn arrange(pairs: &[Pair<'_>], rows: &[Host], reorder: Reorder) -> ReverseNames {
    let mut shared = BTreeMap::<Address, Vec<Line<'_>>>::new();
    for &(old, new) in pairs {
        if let Some(new) = new
            && let Some(address) = reverse_address(new)
        {
            shared.entry(address).or_default().push(Line { old, new });
        }
    }
    shared.retain(|_, lines| lines.len() > 1);

    // The file cannot take the reverse name from a host that it does not declare.
    let paired = sort::set(pairs.iter().filter_map(|(old, _)| old.map(|old| old.id)));
    for row in rows.iter().filter(|row| !paired.contains(&row.id)) {
        if let Some(address) = reverse_address(row)
            && let Some([first, ..]) = shared.get(&address).map(Vec::as_slice)
            && first.is_behind(age(row), row)
        {
            shared.remove(&address);
        }
    }

    let mut names = ReverseNames::default();
    for (address, lines) in shared {
        if let Some((first, later)) = lines.split_first() {
            names.decide(address, first, later, reorder);
        }
    }
    names
}

/// The address for whose reverse name `row` competes. Block lists have thousands of names at those that are left out.
pub(crate) fn reverse_address(row: &HostFields) -> Option<Address> {
    let address = row.address()?;
    let ip = address.ip();
    (row.enabled && !ip.is_loopback() && !ip.is_unspecified()).then_some(address)
}

/// Sorts the hosts of an address as the hosts file does.
pub(crate) const fn age(row: &Host) -> Age {
    (row.created, row.id)
}

type Age = (Timestamp, HostId);

impl ReverseNames {
    fn decide(&mut self, address: Address, first: &Line<'_>, later: &[Line<'_>], reorder: Reorder) {
        let existing = later.iter().filter_map(|line| Some((line.old?, line)));
        let ahead =
            Vec::from_iter(existing.filter(|(old, line)| first.is_behind(age(old), line.new)));
        let name = first.new.hostname.clone();
        let Some((_, oldest)) = ahead.iter().min_by_key(|(old, _)| age(old)) else {
            if first.arrives() {
                self.chosen.insert(address, name);
            }
            return;
        };

        let is_wanted = reorder == Reorder::Everywhere || first.arrives() || oldest.arrives();
        if is_wanted
            && ahead
                .iter()
                .all(|(old, line)| may_recreate(old, line.new, reorder))
        {
            self.recreated.extend(ahead.iter().map(|(old, _)| old.id));
            self.chosen.insert(address, name);
        } else {
            self.differing.push(DifferingReverseName {
                address,
                answered: oldest.new.hostname.clone(),
                first_in_file: name,
                can_be_reordered: !ahead.iter().any(|(_, line)| stays(line.new)),
            });
        }
    }
}

fn may_recreate(old: &Host, new: &HostFields, reorder: Reorder) -> bool {
    if stays(old) {
        return false;
    }
    match reorder {
        Reorder::OnArrival => old.mac.is_none() && old.failover().is_none(),
        // An edited check inherits the health state only if its host keeps the id.
        Reorder::Everywhere => old.failover().is_none() || old.without_failover_state() == *new,
    }
}

/// A name that stays remembers its active host by id, so it could move if that host were created again.
fn stays(row: &HostFields) -> bool {
    matches!(row.mode(), Some(Mode::Stay { .. }))
}

/// A declared host, with the present row that it replaces.
struct Line<'a> {
    old: Option<&'a Host>,
    new: &'a HostFields,
}

impl Line<'_> {
    /// Whether the plan creates, moves or enables it.
    fn arrives(&self) -> bool {
        self.old
            .is_none_or(|old| !old.enabled || old.data != self.new.data)
    }

    /// Whether the hosts file of some site has the existing host `other` before this one.
    fn is_behind(&self, other_age: Age, other: &HostFields) -> bool {
        let sites = self.new.site().zip(other.site());
        sites.is_none_or(|(own, other)| own == other)
            && self.old.is_none_or(|old| other_age < age(old))
    }
}
