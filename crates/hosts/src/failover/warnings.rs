//! Warnings about the effect of any change on failover names.

use super::selection::Why;
use crate::projection::Projection;

/// A sentence for each host that a change sends clients to although its address was drained, and for each list that has
/// lost its last address.
pub fn warnings(before: &Projection, after: &Projection) -> Vec<String> {
    let drained: Vec<_> = before.policy_hosts().filter(|it| it.is_drained()).collect();
    let mut warnings = Vec::new();
    for host in after
        .policy_hosts()
        .filter(|it| it.enabled && !it.is_drained())
    {
        let (address, name) = (&host.data, &host.hostname);
        let old = before
            .owner_of(address, name)
            .and_then(|id| before.host(id));
        let is_at_drained = || drained.iter().any(|other| other.data == *address);
        if old.map_or_else(is_at_drained, |old| old.is_drained()) {
            warnings.push(format!(
                "the drain of {address} ends for {name}: if it is still under maintenance, run `router-hosts failover \
                 drain {address}`"
            ));
        }
    }
    for name in after.policy_names() {
        for site in after.sites_of(name) {
            let [old, new] = [before, after].map(|hosts| hosts.select(name, site.as_ref()));
            if new.why == Why::NoAddress && new.is_down() && old.why != Why::NoAddress {
                let site = site.map(|site| format!(" in {site}")).unwrap_or_default();
                warnings.push(format!(
                    "{name} is left without an address{site}: enable one of its hosts, or resume a drained address"
                ));
            }
        }
    }
    warnings
}
