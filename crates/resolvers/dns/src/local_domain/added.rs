//! Keeps a `local=/DOMAIN/` of `dns connect` from changing the answers of the user's `address=` lines, whenever these
//! were typed (ADR 79).
//!
//! | `address=` line | Effect of our line | Cure |
//! |---|---|---|
//! | below the domain | NXDOMAIN for its other types | a local rule for the same pattern |
//! | above the domain, or for all names | the domain loses that address | our line is removed |

use super::{is_private, is_within};
use crate::routes::name_and_parents;
use dnsmasq::{Directive, DomainRule, Settings, Target, Value};
use hosts::Hostname;
use std::collections::BTreeSet;

/// The line that keeps `domain` local.
pub fn line(domain: &str) -> String {
    format!("local=/{domain}/")
}

/// The line for a user who wants `domain` local although an `address=` line covers it. dnsmasq ignores the dot, and
/// [`hiding`] spares this spelling.
pub fn forced_line(domain: &str) -> String {
    format!("local=/.{domain}/")
}

/// Whether an `address=` line for a parent of `domain`, or for all names, answers its names.
pub fn is_covered(settings: &Settings, domain: &str) -> bool {
    address_patterns(settings).any(|pattern| {
        let above = pattern.trim_matches(['.', '*']).to_ascii_lowercase();
        // An empty pattern matches only the names without a dot.
        let matches_all = pattern == "#" || (above.is_empty() && !pattern.is_empty());
        matches_all || (above != domain && is_within(domain, &above))
    })
}

/// The domains that are local only by a line in a file of `dns connect`.
pub fn domains(settings: &Settings) -> BTreeSet<String> {
    let mut added = BTreeSet::new();
    for directive in settings.directives().filter(|line| is_in_our_file(line)) {
        added.extend(
            local_rule(directive)
                .into_iter()
                .flat_map(DomainRule::domains),
        );
    }
    if added.is_empty() {
        return added;
    }
    for directive in settings.directives().filter(|line| !is_in_our_file(line)) {
        for pattern in local_rule(directive)
            .into_iter()
            .flat_map(DomainRule::patterns)
        {
            added.remove(&normalised(pattern));
        }
    }
    added
}

/// Those of the [`domains`] whose [`line()`] takes them from an `address=` line. Only `--local` adds a public one.
pub fn hiding(settings: &Settings) -> Vec<String> {
    let is_hiding = |domain: &String| {
        let automatic = line(domain);
        let mut ours = settings.directives().filter(|line| is_in_our_file(line));
        is_private(domain)
            && is_covered(settings, domain)
            && ours.any(|directive| directive.to_string() == automatic)
    };
    domains(settings).into_iter().filter(is_hiding).collect()
}

/// The patterns of `address=` lines whose other types get NXDOMAIN from the line for one of the `added` domains. With a
/// local rule for the same pattern, they get an empty answer. `routed` has the patterns of rules that `settings` lack.
pub fn denied_patterns<'a>(
    settings: &Settings,
    added: &BTreeSet<String>,
    routed: impl Iterator<Item = &'a str>,
) -> BTreeSet<String> {
    if added.is_empty() {
        return BTreeSet::new();
    }
    let mut denied = BTreeSet::from_iter(address_patterns(settings).map(normalised));
    if denied.is_empty() {
        return denied;
    }

    let mut ruled = BTreeSet::from_iter(routed.map(normalised));
    for rule in settings.domain_rules() {
        if !matches!(rule.target, Target::Address(_)) {
            ruled.extend(rule.patterns().map(normalised));
        }
    }
    denied.retain(|pattern| {
        let name = pattern.strip_prefix("*.").unwrap_or(pattern);
        if ruled.contains(pattern) || !Hostname::is_stored(name) {
            return false;
        }
        // dnsmasq takes the longest match that has more than an address.
        for domain in name_and_parents(name) {
            if domain != name && ruled.contains(&format!("*.{domain}")) {
                return false;
            }
            if ruled.contains(domain) {
                return added.contains(domain);
            }
        }
        false
    });
    denied
}

/// Whether one of the `names` is in `domain`. dnsmasq may complete a short one with any of its own domains.
pub fn has_name(settings: &Settings, domain: &str, names: &[Hostname]) -> bool {
    let mut own_domains = settings.domains();
    let may_complete = own_domains.any(|own| is_within(&own.to_ascii_lowercase(), domain));
    names.iter().any(|name| {
        let name = name.as_str();
        is_within(name, domain) || (may_complete && !name.contains('.'))
    })
}

fn address_patterns(settings: &Settings) -> impl Iterator<Item = &str> {
    let rules = settings.domain_rules();
    let with_address = rules.filter(|rule| matches!(rule.target, Target::Address(_)));
    with_address.flat_map(DomainRule::patterns)
}

fn local_rule(directive: &Directive) -> Option<DomainRule<'_>> {
    match directive.value() {
        Value::Rule(rule) if rule.target == Target::Local => Some(rule),
        _ => None,
    }
}

fn normalised(pattern: &str) -> String {
    pattern.trim_matches('.').to_ascii_lowercase()
}

fn is_in_our_file(directive: &Directive) -> bool {
    let place = directive.place();
    place.is_some_and(|place| OUR_FILES.iter().any(|name| place.file.ends_with(name)))
}

/// The files with the lines of `dns connect`, for dnsmasq and for Pi-hole.
const OUR_FILES: [&str; 2] = ["router-hosts-connect.conf", "lines.router-hosts"];

#[cfg(test)]
mod tests {
    use super::*;

    fn connected(ours: &str, of_user: &str) -> Settings {
        let path = "/etc/dnsmasq.d/router-hosts-connect.conf";
        let mut settings = Settings::of_file_at(path.as_ref(), ours);
        settings.extend(Settings::of_file(of_user));
        settings
    }

    #[test]
    fn an_address_line_below_our_domain_needs_a_local_rule() {
        for (of_user, routed, expected) in [
            ("address=/NAS.lan/a.org/10.0.0.8", "", "nas.lan"),
            ("address=/*.lan/*.a.lan/10.0.0.8", "", "*.a.lan *.lan"),
            ("address=/lan/*x.lan/10.0.0.8", "", ""),
            ("address=/nas.lan/10.0.0.8\nlocal=/lan/", "", ""),
            ("address=/a.b.lan/10.0.0.8\nserver=/b.lan/10.0.0.1", "", ""),
            ("address=/nas.lan/10.0.0.8", "nas.lan", ""),
            ("address=/nas.lan/10.0.0.8", "*.lan", ""),
            ("address=/nas.lan/10.0.0.8", "*.nas.lan", "nas.lan"),
        ] {
            let settings = connected("local=/lan/", of_user);
            let denied = denied_patterns(&settings, &domains(&settings), routed.split_whitespace());
            assert_eq!(Vec::from_iter(denied).join(" "), expected, "{of_user}");
        }
    }

    #[test]
    fn only_an_automatic_line_gives_way_to_an_address_line_above_it() {
        for (ours, of_user, expected) in [
            ("local=/lan/", "address=/#/10.0.0.5", "lan"),
            ("local=/a.internal/", "address=/internal/::1", "a.internal"),
            ("local=/lan/", "address=/lan/a.lan//10.0.0.5", ""),
            ("local=/.lan/\nlocal=/a.org/", "address=/#/10.0.0.5", ""),
            ("", "local=/lan/\naddress=/#/10.0.0.5", ""),
        ] {
            let found = hiding(&connected(ours, of_user));
            assert_eq!(found.join(" "), expected, "{ours} beside {of_user}");
        }
    }

    #[test]
    fn a_short_name_is_in_the_domain_that_completes_it() {
        let names = ["nas", "tv.home.arpa"].map(|name| name.parse().unwrap());
        let settings = Settings::of_file("domain=home");
        let found = ["lan", "home", "home.arpa"].map(|domain| has_name(&settings, domain, &names));
        assert_eq!(found, [false, true, true]);
    }
}
