//! Finds out before any change that a list would be too long to share. The node has the exact count.

use super::Table;
use super::pihole::rows::pairs_of_hosts;
use hosts::{Host, HostFields};
use reports::failure::{Failure, reasons};
use resolving::sharing::ENTRIES_MAX;
use std::collections::BTreeSet;

/// A name, and its address or target.
pub(super) type Listed = (String, String);

/// Fails if a list with these `entries` cannot take the rows of the `cluster`.
pub(super) fn require_room(
    table: &Table,
    entries: impl Iterator<Item = Listed>,
    cluster: &[Host],
) -> Result<(), Failure> {
    let count = count_at_least(entries, cluster.iter().map(|row| &row.fields));
    if count <= ENTRIES_MAX {
        return Ok(());
    }
    let message = format!(
        "cannot share {}: the list would have at least {count} rows, and takes {ENTRIES_MAX} rows",
        table.name()
    );
    Err(Failure::of(reasons::RESOLVER_SETUP, message)
        .hint("delete some names, then run the command again"))
}

/// The cluster's rows replace the `entries` of their names.
fn count_at_least<'a>(
    entries: impl Iterator<Item = Listed>,
    cluster: impl Iterator<Item = &'a HostFields>,
) -> usize {
    let of_cluster = listed_everywhere(cluster);
    let names = BTreeSet::from_iter(of_cluster.iter().map(|(name, _)| name));
    let own = BTreeSet::from_iter(entries.filter(|(name, _)| !names.contains(name)));
    of_cluster.len() + own.len()
}

/// The names and addresses of `rows` that every kind of list has, in every site.
fn listed_everywhere<'a>(rows: impl Iterator<Item = &'a HostFields>) -> Vec<Listed> {
    let hosts = rows.filter(|row| row.enabled && !row.is_record());
    // Pi-hole's list lacks a name that something else manages.
    let (plain, managed): (Vec<_>, Vec<_>) = hosts.cloned().partition(|host| {
        host.policy.is_none() && host.expires.is_none() && host.applied_by().is_none()
    });
    let managed = BTreeSet::from_iter(pairs_of_hosts(&managed).into_iter().map(|(_, name)| name));
    let pairs = pairs_of_hosts(&plain).into_iter();
    pairs
        .filter(|(_, name)| !managed.contains(name))
        .map(|(ip, name)| (name, ip.to_string()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_may_reach_its_limit() {
        let entries =
            |count| (0..count).map(|number| (format!("n{number}"), "10.0.0.1".to_owned()));
        assert!(require_room(&Table::PiHole, entries(ENTRIES_MAX), &[]).is_ok());
        assert!(require_room(&Table::PiHole, entries(ENTRIES_MAX + 1), &[]).is_err());
    }

    #[test]
    fn a_repeated_replaced_disabled_or_blocking_row_is_not_counted() {
        let mut rows = [
            ("nas", "10.0.0.8"),
            ("nas", "10.0.0.8"),
            ("ads", "0.0.0.0"),
            ("tv", "10.0.0.7"),
        ]
        .map(|(name, address)| HostFields::parse_record(name, "A", address).unwrap());
        let own = || [("nas".to_owned(), "10.0.0.9".to_owned())].into_iter();
        assert_eq!(count_at_least(own(), rows.iter()), 2);
        rows[3].enabled = false;
        assert_eq!(count_at_least(own(), rows.iter()), 1);
    }
}
