//! What the resolvers of the nodes may lose together with a router, and the advice about it.

use super::advice::{advice, as_root};
use diagnosis::dns::{Judgement, Kind, Service, UpstreamLoss};
use findings::listed;
use hosts::Hostname;
use proto::cluster::{Router, RouterCopy};
use reports::doctor::{Advice, Level};
use std::collections::BTreeSet;

/// Whether the router with the name `lost_router` completes short names that `service` lacks.
pub(super) fn takes_names(
    judgement: &Judgement<'_>,
    service: &Service<'_>,
    lost_router: Option<&str>,
) -> bool {
    routers(judgement).into_iter().any(|router| {
        Some(&*router.name) == lost_router && !service.names_only_at(router).is_empty()
    })
}

/// The advice about short names, as the warnings of a command that has added a router or a virtual IP.
pub fn short_name_warnings(judgement: &Judgement<'_>) -> Vec<String> {
    short_name_advice(judgement)
        .into_iter()
        .map(as_warning)
        .collect()
}

/// The same warning for one resolver, which adds only `own_domains` to short names.
pub fn short_name_warning(router: &Router, own_domains: &[&str]) -> Option<String> {
    let names = copy_of(router)?.completed_names.iter().map(String::as_str);
    let lacking = names.filter(|name| {
        name.split_once('.')
            .is_some_and(|(_, domain)| !own_domains.contains(&domain))
    });
    alias_advice(router, &hosts::sort::set(lacking)).map(as_warning)
}

/// The routers that are known to add a domain to short names.
pub fn completing_routers(judgement: &Judgement<'_>) -> Vec<Router> {
    let completing = routers(judgement)
        .into_iter()
        .filter(|router| copy_of(router).is_some_and(|copy| !copy.short_name_settings.is_empty()));
    completing.cloned().collect()
}

pub(super) fn copy_of(router: &Router) -> Option<&RouterCopy> {
    router.report.as_ref()?.copy.as_ref()
}

fn as_warning(step: Advice) -> String {
    format!("{}: `{}`", step.text, step.command.unwrap_or_default())
}

/// One step for each router that completes short names which a node's resolver does not.
fn short_name_advice(judgement: &Judgement<'_>) -> Vec<Advice> {
    routers(judgement)
        .into_iter()
        .filter_map(|router| full_names(judgement, router))
        .collect()
}

pub(super) fn steps(judgement: &Judgement<'_>) -> Vec<Advice> {
    let mut steps = short_name_advice(judgement);
    for router in routers(judgement) {
        for service in &judgement.services {
            steps.extend(further_upstream(judgement, service, router));
        }
    }
    steps
}

pub(super) fn routers<'a>(judgement: &Judgement<'a>) -> Vec<&'a Router> {
    let router = |service: &Service<'a>| match service.kind {
        Kind::Router(router) => Some(router),
        Kind::Virtual(_) | Kind::Resolvers => None,
    };
    judgement.services.iter().filter_map(router).collect()
}

fn full_names(judgement: &Judgement<'_>, router: &Router) -> Option<Advice> {
    let services = judgement.services.iter();
    let names = hosts::sort::set(services.flat_map(|service| service.names_only_at(router)));
    alias_advice(router, &names)
}

fn alias_advice(router: &Router, names: &BTreeSet<&str>) -> Option<Advice> {
    let first = Hostname::parse(names.first()?).ok()?;
    let (label, domain) = first.as_str().split_once('.')?;

    let mut shown = Vec::from_iter(names.iter().copied().take(NAMES_SHOWN_MAX));
    if names.len() > NAMES_SHOWN_MAX {
        shown.push("more");
    }
    let text = format!(
        "Without the router {}, which adds the domain to short names, devices that ask a node do not find {}. Set \
         `expand-hosts` and `domain={domain}` in the dnsmasq of each node, or give each such host its full name",
        router.name,
        listed(&shown)
    );
    let command = format!("router-hosts host update {label} --add-alias {label}.{domain}");
    Some(advice(Level::Risk, &text, &command, &[]))
}

fn further_upstream(
    judgement: &Judgement<'_>,
    service: &Service<'_>,
    router: &Router,
) -> Option<Advice> {
    let loss = judgement.upstream_loss(service, &|_| false, Some(&router.name));
    if loss != UpstreamLoss::Possible || matches!(service.kind, Kind::Router(_)) {
        return None;
    }
    let text = format!(
        "All servers for Internet names may be addresses of the router {}. Add a further one, such as your provider's IPv4 server",
        router.name
    );
    let on = Vec::from_iter(service.members.iter().map(|member| &member.machine));
    let command = as_root(
        &["dns", "connect", "--apply", "--upstream", "IP"],
        on.iter().copied(),
    );
    Some(advice(Level::Suggestion, &text, &command, &on))
}

const NAMES_SHOWN_MAX: usize = 5;
