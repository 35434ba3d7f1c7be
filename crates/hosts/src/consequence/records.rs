//! The consequences that follow from the rules of DNS.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Consequences, Step, WarningCode};
use crate::host::Host;
use crate::limits::CNAMES_MAX;
use crate::projection::{Lookup, Projection};
use crate::record::{Record, RecordName, RecordType};
use crate::top_level::has_public_top_level;
use crate::value::Hostname;

/// A reason code and a message.
type Warning = (WarningCode, String);

/// Where the CNAME records from a name lead.
#[derive(Copy, Clone, PartialEq, Eq)]
enum End {
    Address,
    NoAddress,
    Loop,
}

/// Adds each warning once, with the first row that causes it.
pub(super) fn find(step: Step<'_>, found: &mut Consequences) {
    if step.after.records_len() == 0 {
        return;
    }
    let mut records = step.rows().filter_map(|[_, new]| new);
    if let Some(row) = records.find(|row| {
        row.record()
            .is_some_and(|record| !record.fits_dnsmasq(&row.hostname))
    }) && let Some(message) = not_copied(step.after, row)
    {
        found.add(WarningCode::NotCopied, row, message);
    }
    let (mut seen, mut judged, mut visited) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for [old, new] in step.rows() {
        let Some(row) = new.or(old) else { continue };
        let mut warnings = new.map_or_else(Vec::new, |new| step.of_row(new, &mut judged));
        let [mut lost, kept] = [old, new].map(|row| row.map_or_else(Vec::new, |it| names(it)));
        lost.retain(|name| !kept.contains(name));
        // A CNAME with another target may have lost its address.
        if old
            .zip(new)
            .is_some_and(|(old, new)| old.cname_target() != new.cname_target())
        {
            lost.push(row.name());
        }
        warnings.extend(step.lost_targets(lost, &mut visited));
        for (reason, message) in warnings {
            if seen.insert(message.clone()) {
                found.add(reason, row, message);
            }
        }
    }
}

/// The warning that routers with a copy lack the record `row`; `None` without such a router.
fn not_copied(hosts: &Projection, row: &Host) -> Option<String> {
    let mut routers = hosts.routers();
    routers.retain(|it| it.kind.is_copy());
    let site = &routers.first()?.site;
    let names = Vec::from_iter(routers.iter().map(|it| it.name.as_str())).join(", ");
    let machines = hosts.machines().into_iter().filter(|it| it.site == *site);
    let other = match machines.flat_map(|it| &it.addresses).next() {
        Some(it) => format!("the virtual IP {}", it.address),
        None => "a node's resolver, or a virtual IP from `router-hosts vip add`".to_owned(),
    };
    Some(format!(
        "the {} record of {} is not copied to the router {names}: dnsmasq takes only addresses for a wildcard, and about \
         480 bytes for a record. Let devices that need it ask {other}",
        row.data.kind(),
        row.name()
    ))
}

impl Step<'_> {
    /// The warnings about the present content of an enabled row. `judged` are the names below wildcards that earlier
    /// rows have led to.
    fn of_row(self, row: &Host, judged: &mut BTreeSet<String>) -> Vec<Warning> {
        let mut warnings = Vec::new();
        if let Some(target) = row.cname_target() {
            let exists = !self.answering(self.after, &target).is_empty();
            if !exists && !(self.is_leased)(target.as_str()) {
                let message = format!(
                    "{target} is no host or record here: a resolver can return this CNAME without an address. \
                     Add {target} as a host"
                );
                warnings.push((WarningCode::UnknownTarget, message));
            } else if self.end(self.after, target, CNAMES_MAX - 1) == End::Loop {
                let message = format!(
                    "{} has no address: its CNAME records form a loop, or a chain of more than {CNAMES_MAX}. Let one \
                     of these records point to a host",
                    row.name()
                );
                warnings.push((WarningCode::CnameLoop, message));
            }
        }
        for own in row.names() {
            match wildcard_above(self.after, own.as_str()) {
                // Clients request no address for a name such as `_acme-challenge.apps.lan`.
                Some((name, _)) if name.starts_with('_') || !judged.insert(name.to_owned()) => {}
                // A public name without an address keeps those of its wildcard.
                Some((name, _))
                    if name == own.as_str()
                        && is_public_host(name)
                        && !row.data.is_wildcard()
                        && !row.data.kind().gives_address() => {}
                // RFC 4592.
                Some((name, wildcard)) => {
                    let rows = self.answering(self.after, &Hostname::bound(name));
                    if !has_address(&rows) && self.before.hiding_row(name).is_none() {
                        let message = format!(
                            "{name} exists now, so {wildcard} no longer covers it or the names below it. Add {name} as \
                             a host to keep its address"
                        );
                        warnings.push((WarningCode::HidesWildcard, message));
                    } else if let Some(family) = self.lost_family(name, &rows, &wildcard) {
                        let message = format!(
                            "{name} exists now, so {wildcard} no longer gives it an {family} address. Add {name} as a \
                             host with an {family} address to keep one"
                        );
                        warnings.push((WarningCode::HidesWildcard, message));
                    }
                }
                None => {}
            }
        }
        warnings
    }

    /// The address family that a new name with `rows` lacks, and had from `wildcard`. A CNAME is meant to answer as its target.
    fn lost_family(
        self,
        name: &str,
        rows: &[&Arc<Host>],
        wildcard: &RecordName,
    ) -> Option<&'static str> {
        let has = |rows: &[&Arc<Host>], kind| rows.iter().any(|row| row.data.kind() == kind);
        let covering = self.after.wildcard_of(wildcard.hostname.as_str());
        let mut families = [(RecordType::A, "IPv4"), (RecordType::AAAA, "IPv6")].into_iter();
        let (_, family) = families.find(|(kind, _)| has(&covering, *kind) && !has(rows, *kind))?;
        let is_lost = !has(rows, RecordType::CNAME)
            && !(self.is_leased)(name)
            && self.before.hiding_row(name).is_none();
        is_lost.then_some(family)
    }

    /// The records that no longer lead to an address through one of the `lost` names, also by way of CNAME records.
    fn lost_targets(
        self,
        mut lost: Vec<RecordName>,
        visited: &mut BTreeSet<RecordName>,
    ) -> Vec<Warning> {
        let mut warnings = Vec::new();
        while let Some(name) = lost.pop() {
            if !visited.insert(name.clone()) {
                continue;
            }
            for row in self.after.pointing_to(&name) {
                let (name, kind) = (row.name(), row.data.kind());
                let Some(target) = row.record().and_then(Record::target) else {
                    continue;
                };
                let resolves = |hosts: &Projection| {
                    self.end(hosts, target.clone(), CNAMES_MAX) == End::Address
                };
                if !resolves(self.after) && resolves(self.before) {
                    let message = format!(
                        "the {kind} record of {name} points to {target}, which has no address now. Add {target} as a \
                         host or an alias, or replace the record"
                    );
                    warnings.push((WarningCode::LostTarget, message));
                    lost.extend((kind == RecordType::CNAME).then_some(name));
                }
            }
        }
        warnings
    }

    /// Follows at most `cnames_max` CNAME records from `name`.
    fn end(self, hosts: &Projection, mut name: Hostname, cnames_max: usize) -> End {
        for _ in 0..=cnames_max {
            let rows = self.answering(hosts, &name);
            match rows.first().and_then(|row| row.cname_target()) {
                Some(target) => name = target,
                None if has_address(&rows) || (self.is_leased)(name.as_str()) => {
                    return End::Address;
                }
                None => return End::NoAddress,
            }
        }
        End::Loop
    }

    /// The rows that answer for a name. No wildcard covers the name of a lease.
    fn answering<'p>(self, hosts: &'p Projection, name: &Hostname) -> Vec<&'p Arc<Host>> {
        match hosts.lookup(name.as_str()) {
            Lookup::Rows(rows) => rows,
            Lookup::Wildcard(rows) if !(self.is_leased)(name.as_str()) => rows,
            _ => Vec::new(),
        }
    }
}

/// The names at which a row gives an address.
fn names(row: &Host) -> Vec<RecordName> {
    let names = row.names().filter(|_| row.data.kind().gives_address());
    let name = |hostname: &Hostname| RecordName {
        hostname: hostname.clone(),
        wildcard: row.data.is_wildcard(),
    };
    names.map(name).collect()
}

/// The nearest wildcard above `name` if it gives an address, and the ancestor of `name` directly below its domain. That
/// ancestor is the name that users look up.
fn wildcard_above<'a>(hosts: &Projection, mut name: &'a str) -> Option<(&'a str, RecordName)> {
    loop {
        let (_, parent) = name.split_once('.')?;
        let rows = hosts.wildcard_of(parent);
        if let Some(row) = rows.first() {
            return has_address(&rows).then(|| (name, row.name()));
        }
        name = parent;
    }
}

fn has_address(rows: &[&Arc<Host>]) -> bool {
    rows.iter()
        .any(|row| row.enabled && row.data.kind().gives_address())
}

/// Whether a name may have a public address. Names of services, such as `_dmarc.example.com`, have none.
fn is_public_host(name: &str) -> bool {
    has_public_top_level(name) && !name.split('.').any(|label| label.starts_with('_'))
}
