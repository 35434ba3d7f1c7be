//! The warnings about changed or imported names that a resolver with only zones does not get, or gets without an address.

use dns::Zones;
use dns::compare::{host_zone_remedy, is_blocked};
use dns::ways::zone_for;
use findings::faults::routers::add_command;
use hosts::trust::Router;
use hosts::{Consequences, Difference, Host, Projection, RecordName, RecordType, WarningCode};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The names that the warning about one resolver lists.
const SHOWN_MAX: usize = 3;

/// The enabled rows that have got a name or other data.
pub(super) fn changed_rows(changed: &[Difference]) -> impl Iterator<Item = &Arc<Host>> + Clone {
    changed.iter().filter_map(|Difference { before, after }| {
        let new = after.as_ref().filter(|it| it.enabled)?;
        let is_same =
            |old: &Arc<Host>| old.enabled && old.data == new.data && old.names().eq(new.names());
        (!before.as_ref().is_some_and(is_same)).then_some(new)
    })
}

/// Adds the warnings about `rows`. `after` has the routers, and `nodes` are those whose resolver gets only zones.
pub(super) fn warn<'a>(
    found: &mut Consequences,
    after: &Projection,
    rows: &(impl Iterator<Item = &'a Arc<Host>> + Clone),
    nodes: &[(String, Vec<String>)],
) {
    for router in after.routers().into_iter().filter(|it| !it.kind.is_copy()) {
        let domains = zones(&router.domains);
        for row in rows.clone() {
            if let Some(message) = unfollowed(router, &domains, row) {
                found.add(WarningCode::TargetInOtherZone, row, message);
            }
        }
        if let Some(outside) = Outside::of(rows.clone(), &domains) {
            let remedy = match zone_for(&outside.first) {
                Some(domain) => format!(
                    "Use one of these domains, or run `{}`",
                    add_command(router, Some(domain.as_str()))
                ),
                None => "Use one of these domains".to_owned(),
            };
            let fact = outside.fact(&format!("the router {}", router.name), &router.domains);
            found.add(
                WarningCode::OutsideRouter,
                outside.row,
                format!("{fact}. {remedy}"),
            );
        }
    }
    for (node, names) in nodes {
        // The comparison after a change of records warns of those.
        let hosts = rows
            .clone()
            .filter(|row| !row.is_record() && !is_blocked(&row.data));
        if let Some(outside) = Outside::of(hosts, &zones(names)) {
            let fact = outside.fact(&format!("the resolver of {node}"), names);
            found.add(
                WarningCode::OutsideZones,
                outside.row,
                format!("{fact}: {}", host_zone_remedy(&outside.first)),
            );
        }
    }
}

pub(super) fn zones(names: &[String]) -> Zones {
    Zones::new(
        names.iter().filter_map(|it| it.parse().ok()).collect(),
        false,
    )
}

/// The names outside the zones of one resolver.
struct Outside<'a> {
    /// The first of them, and its row.
    first: RecordName,
    row: &'a Arc<Host>,
    names: BTreeSet<RecordName>,
}

impl<'a> Outside<'a> {
    fn of(rows: impl Iterator<Item = &'a Arc<Host>>, zones: &Zones) -> Option<Self> {
        let (mut names, mut first) = (BTreeSet::new(), None);
        for row in rows {
            // Devices complete an alias without a dot with their search domain.
            let aliases = row.aliases.iter().filter(|it| it.as_str().contains('.'));
            let aliases = aliases.map(|it| RecordName::from(it.clone()));
            for name in [row.name()].into_iter().chain(aliases) {
                if zones.find(name.hostname.as_str()).is_none() {
                    first.get_or_insert_with(|| (name.clone(), row));
                    names.insert(name);
                }
            }
        }
        first.map(|(first, row)| Self { first, row, names })
    }

    fn fact(&self, resolver: &str, zones: &[String]) -> String {
        let mut shown = Vec::from_iter(self.names.iter().take(SHOWN_MAX).map(ToString::to_string));
        if self.names.len() > SHOWN_MAX {
            shown.push(hosts::counted(self.names.len() - SHOWN_MAX, "more name"));
        }
        format!(
            "{resolver} does not get {}, but only the names in {}",
            shown.join(", "),
            zones.join(", ")
        )
    }
}

/// Unbound answers from one of its zones, and does not look for the target of a CNAME in another one.
fn unfollowed(router: &Router, domains: &Zones, row: &Host) -> Option<String> {
    let is_cname = row.data.kind() == RecordType::CNAME && router.kind.is_secondary();
    let target = row.record().filter(|_| is_cname)?.target()?;
    let zone = domains.find(row.hostname.as_str())?;
    (domains.find(target.as_str()) != Some(zone)).then(|| {
        format!(
            "the router {} gives no address for {}: {target} is outside the zone {zone}, and Unbound does not follow such \
             a CNAME. Replace the record with an alias of the host, or with its address",
            router.name,
            row.name()
        )
    })
}
