//! Virtual addresses and sites that no member has (ADR 54). A silent member counts with its row.

use super::{AlarmKind, Cause, Problem, Reporter, Survey, vip};
use proto::cluster::{Machine, NodeStatus};
use std::collections::BTreeSet;

/// How many sites without a node the status or a change names.
pub(crate) const SITES_MAX: usize = 8;

pub(super) fn problems(survey: &Survey) -> Vec<Problem<'_>> {
    let (nodes, rows) = (&*survey.nodes, &*survey.machines);
    let addresses = rows.iter().flat_map(|row| &row.addresses);
    let addresses = BTreeSet::from_iter(addresses.map(|it| &*it.address));
    let addresses = addresses.into_iter();
    let sites = survey.hosts_by_site.iter().filter_map(|(site, count)| {
        let sentence = missing_site(site, *count, nodes, rows)?;
        Some(
            match rows.iter().any(|row| row.vacant && row.site == *site) {
                true => Cause::SiteVacant.degrades(sentence),
                false => Cause::SiteUnknown.remarks(sentence),
            },
        )
    });
    let mut sites = Vec::from_iter(sites);
    hosts::sort::by_key(&mut sites, |it| it.effect);
    sites.truncate(SITES_MAX);
    let addresses = addresses.filter_map(|address| missing_address(address, nodes, rows));
    addresses.chain(sites).collect()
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
    let problem = Cause::VipVacant.degrades(format!(
        "no machine has {address}, which {} had: run `{}` on a node, or {}",
        names(&had),
        vip::add_command(stored.find(|it| it.address == address)?),
        forget(&had, nodes)
    ));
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
    let set = format!("run `router-hosts config set site {site}` on a node");
    let had = Vec::from_iter(rows.iter().filter(|row| row.vacant && row.site == site));
    if !had.is_empty() {
        let (names, forget) = (names(&had), forget(&had, nodes));
        return Some(format!("{fact}, which {names} had: {set}, or {forget}"));
    }
    let sites = sites.into_iter().collect::<Option<Vec<_>>>()?;
    let named = sites.into_iter().filter(|it| !it.is_empty());
    Some(match named.min_by_key(|it| strsim::levenshtein(it, site)) {
        Some(nearest) => format!("{fact}: correct the name if you mean {nearest}, or {set}"),
        None => format!("{fact}: {set}"),
    })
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
