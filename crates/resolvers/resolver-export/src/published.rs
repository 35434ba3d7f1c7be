//! Builds the state that one node publishes from the rows that a client can read.

use crate::{Loss, Losses};
use hosts::{
    FormatLevel, Host, HostFields, Position, Projection, RestoreError, Revision, Row, Timestamp,
};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The published rows, without policies. The time of creation of each host is its line in `hosts_file`, because the
/// oldest host of an address gives the reverse name.
pub(crate) fn select(
    rows: Vec<Host>,
    hosts_file: &[HostFields],
    losses: &mut Losses,
) -> Result<Projection, RestoreError> {
    let mut lines = BTreeMap::new();
    for (line, host) in (0..).zip(hosts_file) {
        lines.extend(
            host.names()
                .map(|name| ((host.address(), name.clone()), line)),
        );
    }
    let end = lines.values().copied().max().unwrap_or(0);

    let mut published = Vec::new();
    for mut row in rows {
        let line = lines.get(&(row.address(), row.hostname.clone())).copied();
        if !row.enabled {
            losses.add(Loss::Disabled, &row);
            continue;
        }
        if line.is_none() && !row.is_record() {
            losses.add(Loss::NotPublished, &row);
            continue;
        }
        if row.failover().is_some() {
            losses.add(Loss::Failover, &row);
        }
        if row.expires.is_some() {
            losses.add(Loss::Expiry, &row);
        }
        row.fields.policy = None;
        row.version = Revision::default();
        row.created = Timestamp::from_millis(line.unwrap_or(end));
        row.updated = row.created;
        published.push(Row::Host(Arc::new(row)));
    }

    let position = Position {
        last_stamp: Timestamp::from_millis(end),
        level: Some(FormatLevel {
            format: FormatLevel::RECORDS,
            since: Timestamp::from_millis(0),
        }),
        ..Position::default()
    };
    Projection::restore(position, published)
}

/// The hosts of a result of [`select`], in the order of the hosts file.
pub(crate) fn in_line_order(published: &Projection) -> Vec<&Arc<Host>> {
    let mut hosts = Vec::from_iter(published.hosts());
    hosts.sort_by_key(|host| host.created);
    hosts
}
