//! Finds out before any change that a list would be too long to share. The node has the exact count.

use crate::sharing::Table;
use crate::sharing::pihole::rows::pairs_of_hosts;
use hosts::HostFields;
use reports::failure::Failure;
use resolving::sharing::ENTRIES_MAX;
use std::collections::BTreeSet;

pub(super) fn require_room(table: &Table, count: usize) -> Result<(), Failure> {
    if count <= ENTRIES_MAX {
        return Ok(());
    }
    Err(table.not_current(&format!(
        "the list would have at least {count} rows, and takes {ENTRIES_MAX} rows; nothing was changed"
    )))
}

/// The names and addresses of `rows` that every kind of list has, in every site.
pub(super) fn listed_at_least<'a>(rows: impl Iterator<Item = &'a HostFields>) -> usize {
    let hosts = rows.filter(|row| row.enabled && !row.is_record());
    // Pi-hole's list lacks a name that something else manages.
    let (plain, managed): (Vec<_>, Vec<_>) = hosts.cloned().partition(|host| {
        host.policy.is_none() && host.expires.is_none() && host.applied_by().is_none()
    });
    let managed = BTreeSet::from_iter(pairs_of_hosts(&managed).into_iter().map(|(_, name)| name));
    let pairs = pairs_of_hosts(&plain).into_iter();
    pairs.filter(|(_, name)| !managed.contains(name)).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_may_reach_its_limit() {
        assert!(require_room(&Table::PiHole, ENTRIES_MAX).is_ok());
        assert!(require_room(&Table::PiHole, ENTRIES_MAX + 1).is_err());
    }

    #[test]
    fn a_repeated_disabled_or_blocking_row_is_not_counted() {
        let mut rows = [
            ("nas", "10.0.0.8"),
            ("nas", "10.0.0.8"),
            ("ads", "0.0.0.0"),
            ("tv", "10.0.0.7"),
        ]
        .map(|(name, address)| HostFields::parse_record(name, "A", address).unwrap());
        assert_eq!(listed_at_least(rows.iter()), 2);
        rows[3].enabled = false;
        assert_eq!(listed_at_least(rows.iter()), 1);
    }
}
