//! Warnings about the effect of any change on failover names.

use super::policy::Site;
use super::selection::{Candidate, Selection, Standing, Why};
use crate::projection::Projection;
use crate::value::{Address, Hostname};

/// A sentence for each host that a change sends clients to although its address was drained.
pub(crate) fn ended_drains(before: &Projection, after: &Projection) -> Vec<String> {
    let mut warnings = Vec::new();
    for host in after
        .policy_hosts()
        .filter(|it| it.enabled && !it.is_drained())
    {
        let (address, name) = (&host.data, &host.hostname);
        let old = before
            .owner_of(address, name)
            .and_then(|id| before.host(id));
        let is_at_drained = || {
            host.address()
                .is_some_and(|address| before.is_drained(address))
        };
        if old.map_or_else(is_at_drained, |old| old.is_drained()) {
            warnings.push(format!(
                "the drain of {address} ends for {name}: if it is still under maintenance, run `router-hosts failover \
                 drain {address}`"
            ));
        }
    }
    warnings
}

/// A sentence for each list that has lost its last address.
pub(crate) fn emptied_lists(before: &Projection, after: &Projection) -> Vec<String> {
    let mut warnings = Vec::new();
    for name in after.policy_names() {
        for site in after.sites_of(name) {
            let [old, new] = [before, after].map(|hosts| hosts.select(name, site.as_ref()));
            if new.why == Why::NoAddress && new.is_down() && old.why != Why::NoAddress {
                let site = in_site(site.as_ref());
                warnings.push(format!(
                    "{name} is left without an address{site}: enable one of its hosts, or resume a drained address"
                ));
            }
        }
    }
    warnings
}

/// A sentence for each list that stays, and that the change moves to other hosts.
pub(crate) fn moved_sticky_pools(before: &Projection, after: &Projection) -> Vec<String> {
    let held = before
        .sticky_pools()
        .filter(|sticky_pool| !sticky_pool.hosts.is_empty());
    // A verdict at the same time may have moved other names.
    let held = held.filter(|it| {
        before
            .with_hostname(&it.name)
            .ne(after.with_hostname(&it.name))
    });
    let moved = held.filter_map(|sticky_pool| {
        let (name, site) = (&sticky_pool.name, sticky_pool.site.as_ref());
        let [old, new] = [before, after].map(|hosts| hosts.select(name, site));
        let is_kept = |it: &Candidate| {
            let mut hosts = old.answer().map(|old| &old.host);
            hosts.any(|old| old.id == it.host.id || old.data == it.host.data)
        };
        let (from, to, site) = (first(&old)?, first(&new)?, in_site(site));
        (!new.answer().any(is_kept)).then(|| {
            format!(
                "{name} moves from {from} to {to}{site}, although it was set with --stay: if {to} is outdated, undo this \
                 change and check `router-hosts failover show {name}`"
            )
        })
    });
    moved.collect()
}

/// A sentence for each list that stays, and that the change brings back without its sticky pool.
pub(crate) fn unknown_sticky_pools(before: &Projection, after: &Projection) -> Vec<String> {
    let unknown = after
        .sticky_pools()
        .filter(|sticky_pool| !sticky_pool.hosts.is_empty());
    let unknown = unknown.filter_map(|sticky_pool| {
        let (name, site) = (&sticky_pool.name, sticky_pool.site.as_ref());
        let new = after.select(name, site);
        let own = || new.candidates.iter().filter(|it| it.priority.site == sticky_pool.site);
        let old = before.sticky_pool(name, site);
        let is_known = |id| old.is_some_and(|old| old.hosts.contains(id) || old.lost.contains(id));
        let is_unknown = own().any(|it| before.host(it.host.id).is_none())
            && own().any(|it| it.standing == Standing::Standby)
            && !new.candidates.iter().any(|it| is_known(&it.host.id));
        let (to, site) = (first(&new)?, in_site(site));
        is_unknown.then(|| {
            format!(
                "{name} has --stay{site}, and the cluster does not know where it stayed last: if {to} is outdated, run \
                 `router-hosts failover drain {to}`"
            )
        })
    });
    unknown.collect()
}

fn first(selection: &Selection) -> Option<Address> {
    selection.answer().next()?.host.address()
}

pub(crate) fn in_site(site: Option<&Site>) -> String {
    site.map(|site| format!(" in {site}")).unwrap_or_default()
}

/// A sentence for each target of `name` whose names differ in the time for which probes must fail.
pub fn shared_waits(hosts: &Projection, name: &Hostname) -> Vec<String> {
    let sentences = hosts.targets().into_iter().filter_map(|(target, state)| {
        let shortest = state.timing.down_after();
        let waits = state.hosts.iter();
        let mut waits = waits.filter_map(|it| Some((&it.hostname, it.check()?.timing.down_after())));
        let (_, own) = waits.clone().find(|(it, _)| *it == name)?;
        let (other, _) = waits.find(|(_, wait)| *wait != own && own.min(*wait) == shortest)?;
        let shortest = match shortest.is_zero() {
            true => "the default of two failed probes".to_owned(),
            false => format!("{shortest:?}"),
        };
        Some(format!(
            "{name} and {other} share the target {target}, so the shortest --down-after counts for both: {shortest}"
        ))
    });
    sentences.collect()
}
