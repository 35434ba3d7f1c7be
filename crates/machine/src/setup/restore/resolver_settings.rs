//! Tells which settings of the resolvers a backup lacks (ADR 82). Before version 0.8, it has no domain rules either.

use crate::resolver::find::Resolver;
use dns::ShortNames;
use dns::local_domain::is_private;
use hosts::{FormatLevel, HostFields, Hostname, counted};
use membership::recovery::backup::Backup;
use std::collections::{BTreeMap, BTreeSet};

/// The warnings for a restore of `backup` on this machine.
pub(super) fn warnings(backup: &Backup) -> Vec<String> {
    if !backup.trailer.domain_rules.is_empty() {
        return vec![NO_BLOCKING.to_owned()];
    }
    let state = &backup.state.projection;
    let had_resolver = state.machines().iter().any(|row| row.checks_resolver);
    let level = state.position().level;
    let has_rows = level.is_some_and(|level| level.format >= FormatLevel::MACHINES);
    if has_rows && !had_resolver {
        return Vec::new();
    }

    let mut warnings = Vec::new();
    if had_resolver {
        warnings.push(NO_SETTINGS.to_owned());
    }
    let completed = Resolver::find(None)
        .map(|resolver| ShortNames::of(&resolver.settings))
        .unwrap_or_default();
    let hosts = Vec::from_iter(state.hosts().map(|host| &host.fields));
    warnings.extend(short_name_warning(&hosts, &completed));
    warnings
}

/// `None` if each short name has its full name: from a host, or `completed` by the resolver of this machine.
fn short_name_warning(hosts: &[&HostFields], completed: &ShortNames) -> Option<String> {
    let enabled = || hosts.iter().filter(|host| host.enabled);
    let names = BTreeSet::from_iter(
        enabled()
            .flat_map(|host| host.names())
            .map(Hostname::as_str),
    );
    let domain = likely_domain(&names);

    let mut incomplete = BTreeSet::new();
    for host in enabled() {
        let Some(address) = host.address() else {
            continue;
        };
        // The host of a machine has every name that a resolver has completed.
        if host.is_automatic() || completed.domain(address).is_some() {
            continue;
        }
        for name in host.names().map(Hostname::as_str) {
            let has_own_full_name = host
                .names()
                .any(|other| other.first_label() == name && other.as_str() != name);
            if !name.contains('.')
                && !has_own_full_name
                && !names.contains(format!("{name}.{domain}").as_str())
            {
                incomplete.insert(name);
            }
        }
    }

    let short = incomplete.first()?;
    Some(format!(
        "this machine adds no domain to {} of the backup, so {short}.{domain}, for example, will not resolve. If devices \
         use such names, set `expand-hosts` and `domain={domain}` in dnsmasq and restart it before other machines join, or \
         add each full name, as in `router-hosts host update {short} --add-alias {short}.{domain}`",
        counted(incomplete.len(), "short name")
    ))
}

/// The domain with the most `names`. A private one comes first, because block lists have many names in public ones.
fn likely_domain<'a>(names: &BTreeSet<&'a str>) -> &'a str {
    let mut counts = BTreeMap::<&str, usize>::new();
    for (_, domain) in names.iter().filter_map(|name| name.split_once('.')) {
        if is_private(domain) || domain.contains('.') {
            *counts.entry(domain).or_default() += 1;
        }
    }
    counts
        .into_iter()
        .max_by_key(|(domain, count)| (is_private(domain), *count))
        .map_or("lan", |(domain, _)| domain)
}

const NO_BLOCKING: &str = "a backup lacks ad blocking, encryption and entries that are not followed: if the old resolvers had any, set them again";

const NO_SETTINGS: &str = "this backup lacks the resolvers' domain rules, ad blocking, encryption and entries that are not followed: \
    if the old resolvers had any that this one lacks, set them again";

#[cfg(test)]
mod tests {
    use super::*;
    use dnsmasq::Settings;
    use hosts::Address;

    fn warning(names: &str, settings: &str) -> Option<String> {
        let address = Address::new([192, 168, 1, 41].into());
        let host = |name| HostFields::new(address, Hostname::parse(name).unwrap());
        let hosts = Vec::from_iter(names.split(' ').map(host));
        let completed = ShortNames::of(&Settings::of_file(settings));
        short_name_warning(&Vec::from_iter(&hosts), &completed)
    }

    #[test]
    fn a_short_name_that_loses_its_domain_is_named() {
        let text = warning("xbox tv tv.home a.ads.net b.ads.net", "domain=home").unwrap();
        assert!(text.contains("to 1 short name of"), "{text}");
        assert!(
            text.contains("update xbox --add-alias xbox.home`"),
            "{text}"
        );
    }

    #[test]
    fn full_and_completed_names_need_no_warning() {
        assert_eq!(warning("nas.lan tv tv.lan", ""), None);
        assert_eq!(warning("xbox", "domain=lan\nexpand-hosts"), None);
    }
}
