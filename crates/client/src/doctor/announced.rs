//! What follows from the DNS servers that the networks give to devices (ADR 83).

use diagnosis::dns::{Judgement, Kind, Service};
use diagnosis::wire;
use findings::faults::announced::replacement;
use findings::listed;
use proto::cluster::{AnnouncedDns, announced_server};
use reports::doctor::{Advice, Cost, Level, Outcome};
use reports::status::Status;
use std::net::{IpAddr, Ipv4Addr};

/// The result of a probe as sentences. A remedy comes last.
pub fn probe_result(judgement: &Judgement<'_>, announced: &AnnouncedDns) -> Vec<String> {
    let mut sentences = unknowns(announced);
    match danger(judgement, announced) {
        Some(danger) => sentences.extend(danger),
        None => sentences.extend(server_list(announced)),
    }
    sentences
        .into_iter()
        .map(|sentence| sentence + ".")
        .collect()
}

/// The announced IPv6 servers that lack the names, with the remedy. Devices change to them at each restart of their resolver.
pub fn ipv6_warning(judgement: &Judgement<'_>, announced: &AnnouncedDns) -> Vec<String> {
    let mut announced = announced.clone();
    for server in &mut announced.servers {
        if server.address.parse::<Ipv4Addr>().is_ok() {
            server.set_outcome(announced_server::Outcome::Unspecified);
        }
    }
    Vec::from_iter(danger(judgement, &announced).map(|sentences| sentences.join(". ") + "."))
}

/// A sentence with all announced servers, if there are any.
pub fn server_list(announced: &AnnouncedDns) -> Option<String> {
    let servers = Vec::from_iter(announced.servers.iter().map(|server| &*server.address));
    (!servers.is_empty()).then(|| format!("The network announces {} for DNS", listed(&servers)))
}

pub(super) fn advice(status: &Status, judgement: &Judgement<'_>) -> Vec<Advice> {
    let results = status.answer.announced_dns.iter();
    results
        .filter_map(|announced| danger(judgement, announced))
        .map(|sentences| Advice::new(Level::Risk, sentences.join(". "), None))
        .collect()
}

/// Whether devices can lose their names although `service` answers.
pub(super) fn is_bypassed(
    status: &Status,
    judgement: &Judgement<'_>,
    service: &Service<'_>,
) -> bool {
    let mut results = status.answer.announced_dns.iter();
    results
        .any(|announced| service.is_for(&announced.site) && danger(judgement, announced).is_some())
}

/// What the probes have left unknown, and whether DNS is said to stay in a network that nobody has probed.
pub(super) fn caveats(
    status: &Status,
    judgement: &Judgement<'_>,
    failures: &[Cost],
) -> Vec<String> {
    let mut sentences = Vec::new();
    for (column, service) in judgement.services.iter().enumerate() {
        let mut results = status.answer.announced_dns.iter();
        if let Some(announced) = results.find(|announced| service.is_for(&announced.site)) {
            sentences.extend(unknowns(announced));
            continue;
        }

        let mut cells = failures.iter().filter_map(|cost| cost.dns.get(column));
        let stays = cells.any(|cell| cell.outcome == Outcome::Continues);
        if stays
            && !matches!(service.kind, Kind::Router(_))
            && !judgement.knows_dhcp_options(service)
        {
            let site = service
                .members
                .iter()
                .find_map(|member| member.machine.site);
            let mut members = service.members.iter();
            let reason = if members.all(|member| wire::machine(member.machine.node).is_image) {
                "the Docker image does not probe the network"
            } else {
                "run `router-hosts doctor` as root on a node"
            };
            sentences.push(format!(
                "The DNS servers that devices get are unknown: {reason}{}",
                at_site(site.unwrap_or_default())
            ));
        }
    }
    Vec::from_iter(hosts::sort::set(sentences))
}

/// The fact and the remedy, if devices get a wrong server, or only one of several machines.
fn danger(judgement: &Judgement<'_>, announced: &AnnouncedDns) -> Option<[String; 2]> {
    if let Some(finding) = judgement.wrong_servers(announced) {
        let described = finding.describe();
        return Some([described.fact, described.remedy.to_string()].map(capitalized));
    }

    let addresses = announced
        .servers
        .iter()
        .filter_map(|server| server.address.parse().ok());
    let [only] = Vec::from_iter(addresses.filter(IpAddr::is_ipv4))[..] else {
        return None;
    };
    let site = &announced.site;
    let is_virtual = judgement.at(&only.to_string()).next().is_some();
    let is_machine = !is_virtual && judgement.own_servers(site).contains(&only);
    let has_second = judgement
        .services_of(site)
        .any(|service| service.members.len() > 1);
    if !is_machine || !has_second {
        return None;
    }
    let fact = format!(
        "Devices{} get only {only} from DHCP, so their DNS ends with that machine",
        at_site(site)
    );
    let remedy = replacement(&[only], &judgement.wanted_servers(announced));
    Some([fact, capitalized(remedy)])
}

fn unknowns(announced: &AnnouncedDns) -> Vec<String> {
    let place = at_site(&announced.site);
    let mut sentences = Vec::new();
    if !announced.is_ipv4_known {
        sentences.push(format!(
            "No DHCP server{place} has answered, so the DNS servers that devices get are unknown"
        ));
    } else if !announced.is_ipv6_known {
        sentences.push(format!(
            "The IPv6 DNS servers that devices{place} get are unknown"
        ));
    }

    let unasked = announced
        .servers
        .iter()
        .filter(|server| server.outcome() == announced_server::Outcome::Unspecified);
    let unasked = Vec::from_iter(unasked.map(|server| &*server.address));
    if !unasked.is_empty() {
        let cause = if announced.name.is_empty() {
            "there was no host to ask for"
        } else {
            "the node has no route there"
        };
        sentences.push(format!(
            "Whether your names resolve at {} is unknown: {cause}",
            listed(&unasked)
        ));
    }
    sentences
}

fn at_site(site: &str) -> String {
    if site.is_empty() {
        return String::new();
    }
    format!(" at {site}")
}

fn capitalized(mut text: String) -> String {
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}
