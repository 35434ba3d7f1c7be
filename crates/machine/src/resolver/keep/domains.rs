//! The lines of dnsmasq that shape the answers in the domains of the kept names. `dns connect` may have added them.

use super::CONNECT_FILE;
use crate::resolver::additions::Additions;
use crate::resolver::find::Resolver;
use dns::domain_rules::{DomainRules, Route};
use dns::local_domain::added;
use dnsmasq::{PathOption, Settings, Target, Value};
use hosts::Hostname;
use std::collections::BTreeSet;

/// The lines for a resolver that keeps these `names`. `rules` are its rules for domains that do not lead to the node.
pub(super) fn lines(
    resolver: &Resolver,
    rules: &Settings,
    additions: &Additions,
    names: &[Hostname],
) -> String {
    let settings = &resolver.settings;
    let hiding = added::hiding(settings);
    let mut lines = Vec::new();
    let mut local_domains = BTreeSet::new();
    for directive in settings.directives() {
        let line = directive.to_string();
        if !DOMAIN_OPTIONS.iter().any(|option| line.starts_with(option)) {
            continue;
        }
        // An added line for one domain stays only for a name in it.
        if let Some(domain) = line.split('/').nth(1)
            && !line.starts_with("domain=")
            && additions.has_line(&line)
        {
            let domain = domain.trim_matches('.');
            if !added::has_name(settings, domain, names) {
                continue;
            }
            if matches!(directive.value(), Value::Rule(rule) if rule.target == Target::Local) {
                if hiding.iter().any(|other| other == domain) {
                    continue;
                }
                local_domains.insert(domain.to_owned());
            }
        }
        lines.push(line);
    }

    // The servers file has such rules, too, and leaves with the node.
    let servers_files = Vec::from_iter(settings.paths_of(PathOption::ServersFile));
    let lasting = rules.only(|directive| {
        let place = directive.place();
        place.is_none_or(|place| !servers_files.contains(&&*place.file))
    });
    let denied = added::denied_patterns(&lasting, &local_domains, std::iter::empty());
    lines.extend(denied.iter().map(|pattern| added::line(pattern)));

    // In a container, a forwarding rule may lead to the node.
    if resolver.container.is_none() {
        lines.extend(copied_routes(settings).lines());
    }
    lines.into_iter().map(|line| line + "\n").collect()
}

/// The forwarding rules that came from the first resolver of the site.
fn copied_routes(settings: &Settings) -> DomainRules {
    let ours = settings.only(|directive| {
        let place = directive.place();
        place.is_some_and(|place| place.file.ends_with(CONNECT_FILE))
    });
    let mut routes = DomainRules::of(&ours).routes;
    routes.retain(|(_, route)| *route != Route::Local);
    DomainRules {
        routes,
        ..DomainRules::default()
    }
}

const DOMAIN_OPTIONS: [&str; 4] = ["local=", "rebind-domain-ok=", "domain=", "expand-hosts"];
