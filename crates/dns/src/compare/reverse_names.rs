//! The longer names with which a resolver may answer a reverse query for the same device.

use crate::query::Answer;
use crate::reverse;
use crate::zone::View;
use hosts::Hostname;

/// Whether the cluster answers the reverse name `name` with a device, and the resolver with a longer name of that device:
/// its completed short name, or the name of its lease below its node.
pub(super) fn is_longer(view: &View, name: &Hostname, cluster: &Answer, resolver: &Answer) -> bool {
    let (Some(address), Some(plain), Some(longer)) = (
        reverse::address(name.as_str()),
        only_target(cluster),
        only_target(resolver),
    ) else {
        return false;
    };
    // With `expand-hosts`, dnsmasq prefers the completed name.
    if let Some(domain) = view.short_names().domain(address)
        && longer.as_str().split_once('.') == Some((plain.as_str(), domain.as_str()))
    {
        return true;
    }
    view.leases().rows().iter().any(|lease| {
        address.ip() == lease.address
            && lease.name == plain
            && lease.node_name.as_ref() == Some(&longer)
    })
}

fn only_target(answer: &Answer) -> Option<Hostname> {
    if answer.data.len() > 1 {
        return None;
    }
    answer.data.first()?.record()?.target()
}
