//! Virtual addresses and sites that no member has (ADR 54), and members outside the sites. A silent member counts with its row.

use super::{Survey, resolver, vip};
use diagnosis::wire;
use findings::faults::sites::{OtherSites, SiteFault, Vacancy};
use findings::faults::vip::VipFault;
use findings::{Fault, Finding, Subject, SubjectKind};
use hosts::sort;
use proto::cluster::{Machine, NodeStatus};

/// How many sites without a node the status or a change names.
pub(crate) const SITES_MAX: usize = 8;

/// In how many characters a mistyped site differs from the intended one.
const TYPOS_MAX: usize = 2;

pub(super) fn findings(survey: &Survey) -> Vec<Finding> {
    let (nodes, rows) = (&*survey.nodes, &*survey.machines);
    let addresses = rows.iter().flat_map(|row| &row.addresses);
    let addresses = sort::set(addresses.map(|it| &*it.address)).into_iter();
    let addresses = addresses.filter_map(|address| missing_address(address, nodes, rows));
    let sites = survey.hosts_by_site.iter();
    let mut sites =
        Vec::from_iter(sites.filter_map(|(site, hosts)| missing_site(site, *hosts, nodes, rows)));
    // A site that has lost its machines is worse than a mistyped one.
    sort::by_key(&mut sites, |it| {
        !matches!(it.fault, Fault::Site(SiteFault::Vacant { .. }))
    });
    sites.truncate(SITES_MAX);
    let outside = nodes.iter().filter_map(|node| outside_sites(survey, node));
    addresses.chain(sites).chain(outside).collect()
}

/// A node without a site lacks names. If its site only has no hosts, as after a typo, the names of a single site are no loss.
fn outside_sites(survey: &Survey, node: &NodeStatus) -> Option<Finding> {
    if !resolver::has_file(node) || survey.hosts_by_site.contains_key(&node.site) {
        return None;
    }
    let names = survey.site_only_names.iter();
    let mut lacking = names.filter(|(_, sites)| node.site.is_empty() || *sites > 1);
    let (first_name, _) = lacking.next()?;
    Some(Subject::node(&node.name).has(SiteFault::NodeOutside {
        site: node.site.clone(),
        first_name: first_name.clone(),
        other_names: lacking.count(),
    }))
}

fn missing_address(address: &str, nodes: &[NodeStatus], rows: &[Machine]) -> Option<Finding> {
    let has_it = |row: &&Machine| row.addresses.iter().any(|it| it.address == address);
    let had = Vec::from_iter(rows.iter().filter(has_it));
    let mut reported = nodes.iter().flat_map(|node| &node.vips);
    if had.iter().any(|row| !row.vacant) || reported.any(|it| it.address == address) {
        return None;
    }
    let mut stored = had.iter().flat_map(|row| &row.addresses);
    let options = vip::options_for_others(stored.find(|it| it.address == address)?);
    let is_fit =
        |node: &NodeStatus| node.resolver.is_some() && had.iter().any(|row| row.site == node.site);
    let vacancy = vacancy(&had, nodes, is_fit);
    Some(Subject::address(address).has(VipFault::Vacant { options, vacancy }))
}

/// The finding about a site with this many `hosts`, if it is known that no member has that site.
pub(crate) fn missing_site(
    site: &str,
    hosts: usize,
    nodes: &[NodeStatus],
    rows: &[Machine],
) -> Option<Finding> {
    // `None` for a silent member without a row.
    let sites = Vec::from_iter(nodes.iter().map(|node| {
        if node.reachable {
            return Some(&*node.site);
        }
        Some(&*rows.iter().find(|row| row.node == node.id)?.site)
    }));
    if sites.contains(&Some(site)) {
        return None;
    }
    let subject = SubjectKind::Site.named(site);
    let had = Vec::from_iter(rows.iter().filter(|row| row.vacant && row.site == site));
    if !had.is_empty() {
        // A node with another site would lose the hosts of that site.
        let vacancy = vacancy(&had, nodes, |node| {
            node.site.is_empty() && resolver::has_file(node)
        });
        return Some(subject.has(SiteFault::Vacant { hosts, vacancy }));
    }
    let sites = sites.into_iter().collect::<Option<Vec<_>>>()?;
    let named = sites.into_iter().filter(|other| !other.is_empty());
    let others = match named.min_by_key(|other| strsim::levenshtein(other, site)) {
        Some(nearest) if strsim::levenshtein(nearest, site) <= TYPOS_MAX => {
            OtherSites::Similar(nearest.to_owned())
        }
        Some(_) => OtherSites::Unlike,
        None => OtherSites::None,
    };
    Some(subject.has(SiteFault::Unknown { hosts, others }))
}

/// The removed machines that `had` something. Their heir is best a node that has replaced one of them.
fn vacancy(
    had: &[&Machine],
    nodes: &[NodeStatus],
    is_fit: impl Fn(&NodeStatus) -> bool,
) -> Vacancy {
    let fit = nodes.iter().filter(|node| is_fit(node));
    let heir = fit.min_by_key(|node| had.iter().all(|row| row.replaced_by != node.id));
    let machines = had.iter().map(|row| {
        // A member may have the same name, so such a row is named by its id.
        let is_ambiguous = nodes
            .iter()
            .any(|node| node.name.eq_ignore_ascii_case(&row.name));
        let key = if is_ambiguous {
            row.node.to_string()
        } else {
            row.name.clone()
        };
        (row.name.clone(), key)
    });
    Vacancy {
        machines: machines.collect(),
        heir: heir.map(wire::machine),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unlike_site_is_not_taken_for_the_intended_one() {
        let mut node = NodeStatus::default();
        (node.reachable, node.site) = (true, "berlin".into());
        let found = missing_site("paris", 1, &[node], &[]).unwrap();
        let others = OtherSites::Unlike;
        assert_eq!(found.fault, SiteFault::Unknown { hosts: 1, others }.into());
    }
}
