//! Virtual addresses and sites that no member has (ADR 54), and members outside the sites. A silent member counts with its row.

use super::{AlarmKind, Cause, Problem, Remedy, Reporter, Survey, resolver, vip};
use proto::cluster::{Machine, NodeStatus};
use std::collections::BTreeSet;

/// How many sites without a node the status or a change names.
pub(crate) const SITES_MAX: usize = 8;

/// In how many characters a mistyped site differs from the intended one.
const TYPOS_MAX: usize = 2;

pub(super) fn problems(survey: &Survey) -> Vec<Problem<'_>> {
    let (nodes, rows) = (&*survey.nodes, &*survey.machines);
    let addresses = rows.iter().flat_map(|row| &row.addresses);
    let addresses = BTreeSet::from_iter(addresses.map(|it| &*it.address));
    let addresses = addresses.into_iter();
    let sites = survey.hosts_by_site.iter().filter_map(|(site, count)| {
        let sentence = missing_site(site, *count, nodes, rows)?;
        let had = Vec::from_iter(rows.iter().filter(|row| row.vacant && row.site == *site));
        if had.is_empty() {
            return Some(
                Cause::SiteUnknown
                    .remarks(sentence, Remedy::Wait)
                    .divided(": "),
            );
        }
        let mut problem = Cause::SiteVacant
            .degrades(sentence, Remedy::Wait)
            .divided(": ");
        // A node with another site would lose the hosts of that site.
        if let Some(node) = heir(&had, nodes, |it| {
            it.site.is_empty() && resolver::has_file(it)
        }) {
            problem.remedy = Remedy::set_site(node, site).noting(&instead(&had, nodes));
        }
        Some(problem)
    });
    let mut sites = Vec::from_iter(sites);
    hosts::sort::by_key(&mut sites, |it| it.effect);
    sites.truncate(SITES_MAX);
    let addresses = addresses.filter_map(|address| missing_address(address, nodes, rows));
    let outside = nodes.iter().filter_map(|node| outside_sites(survey, node));
    addresses.chain(sites).chain(outside).collect()
}

/// A node without a site lacks names. If its site only has no hosts, as after a typo, the names of a single site are no loss.
fn outside_sites<'a>(survey: &Survey, node: &NodeStatus) -> Option<Problem<'a>> {
    let NodeStatus { name, site, .. } = node;
    (resolver::has_file(node) && !survey.hosts_by_site.contains_key(site)).then_some(())?;
    let names = survey.site_only_names.iter();
    let mut lacking = names.filter(|(_, sites)| site.is_empty() || *sites > 1);
    let (first, _) = lacking.next()?;
    let more = match lacking.count() {
        0 => String::new(),
        count => format!(" and {}", hosts::counted(count, "other name")),
    };
    let fact = match site.is_empty() {
        true => format!("{name} has no site, so it lacks {first}{more}"),
        false => format!("{name} has the site {site} without hosts, so it lacks {first}{more}"),
    };
    let remedy = Remedy::ByHand(format!(
        "run `router-hosts config set site SITE` on {name}, or add an address without a site"
    ));
    Some(Cause::SiteMissing.remarks(fact, remedy).advised(": "))
}

fn missing_address<'a>(
    address: &'a str,
    nodes: &[NodeStatus],
    rows: &[Machine],
) -> Option<Problem<'a>> {
    let has_it = |row: &&Machine| row.addresses.iter().any(|it| it.address == address);
    let had = Vec::from_iter(rows.iter().filter(has_it));
    let mut reported = nodes.iter().flat_map(|node| &node.vips);
    if had.iter().any(|row| !row.vacant) || reported.any(|it| it.address == address) {
        return None;
    }
    let mut stored = had.iter().flat_map(|row| &row.addresses);
    let stored = stored.find(|it| it.address == address)?;
    let fact = format!("no machine has {address}, which {} had", names(&had));
    let advice = format!(
        "run `{}` on a machine, or {}",
        vip::add_command(stored),
        forget(&had, nodes)
    );
    let is_fit =
        |it: &NodeStatus| it.resolver.is_some() && had.iter().any(|row| row.site == it.site);
    let remedy = match heir(&had, nodes, is_fit) {
        Some(node) => vip::add(stored, node).noting(&instead(&had, nodes)),
        None => Remedy::by_hand(&advice),
    };
    let problem = Cause::VipVacant
        .degrades(fact, remedy)
        .adding(format!(": {advice}"));
    // The alarm of the holders stays open if the last machine is removed.
    let alarm = (AlarmKind::Vip, "", Reporter::Leader);
    let ends = format!("{address} has a machine again.");
    Some(problem.announces(alarm, ends).capitalized().about(address))
}

/// The sentence about a site with `count` hosts, if it is known that no member has that site.
pub(crate) fn missing_site(
    site: &str,
    count: usize,
    nodes: &[NodeStatus],
    rows: &[Machine],
) -> Option<String> {
    let sites = nodes.iter().map(|node| match node.reachable {
        true => Some(&*node.site),
        false => Some(&*rows.iter().find(|row| row.node == node.id)?.site),
    });
    let sites = Vec::from_iter(sites);
    if sites.contains(&Some(site)) {
        return None;
    }
    let hosts = format!("{count} host{}", if count == 1 { "" } else { "s" });
    let fact = format!("no node has the site {site} with its {hosts}");
    let set = format!("run `router-hosts config set site {site}` on a machine");
    let had = Vec::from_iter(rows.iter().filter(|row| row.vacant && row.site == site));
    if !had.is_empty() {
        let (names, forget) = (names(&had), forget(&had, nodes));
        return Some(format!("{fact}, which {names} had: {set}, or {forget}"));
    }
    let sites = sites.into_iter().collect::<Option<Vec<_>>>()?;
    let named = sites.into_iter().filter(|it| !it.is_empty());
    Some(match named.min_by_key(|it| strsim::levenshtein(it, site)) {
        Some(nearest) if strsim::levenshtein(nearest, site) <= TYPOS_MAX => {
            format!("{fact}: correct the name if you mean {nearest}, or {set}")
        }
        Some(_) => format!("{fact}: {set} there, or correct the name"),
        None => format!("{fact}: {set}"),
    })
}

/// The node that can take over from the machines that `had` something: best one that has replaced such a machine.
fn heir<'a>(
    had: &[&Machine],
    nodes: &'a [NodeStatus],
    is_fit: impl Fn(&NodeStatus) -> bool,
) -> Option<&'a NodeStatus> {
    let fit = nodes.iter().filter(|node| is_fit(node));
    fit.min_by_key(|node| had.iter().all(|row| row.replaced_by != node.id))
}

fn instead(had: &[&Machine], nodes: &[NodeStatus]) -> String {
    format!("if it is no longer needed, {} instead", forget(had, nodes))
}

fn names(rows: &[&Machine]) -> String {
    Vec::from_iter(rows.iter().map(|row| &*row.name)).join(" and ")
}

/// The commands that delete vacant `rows`. A member may have the same name, so such a row is named by its id.
fn forget(rows: &[&Machine], nodes: &[NodeStatus]) -> String {
    let commands = rows.iter().map(|row| {
        match nodes
            .iter()
            .any(|it| it.name.eq_ignore_ascii_case(&row.name))
        {
            true => format!("`router-hosts cluster remove {}`", row.node),
            false => format!("`router-hosts cluster remove {}`", row.name),
        }
    });
    format!("forget it with {}", Vec::from_iter(commands).join(" and "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unlike_site_is_not_taken_for_the_intended_one() {
        let mut node = NodeStatus::default();
        (node.reachable, node.site) = (true, "berlin".into());
        let text = missing_site("paris", 1, &[node], &[]).unwrap();
        let end = "site paris` on a machine there, or correct the name";
        assert!(text.ends_with(end), "{text}");
    }
}
