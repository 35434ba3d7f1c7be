//! Fits the wildcards of the cluster to the user's settings, and decides what the file has for each name.
//!
//! A wildcard is a zone whose top answers for all names in it. So each other name below it needs a zone, also one of the user.

use super::settings::{Settings, domains_of};
use dns::local_data::{Source, Wildcard, ended_line, exception_line, lines_of, redirect_lines};
use hosts_formats::unbound::ZoneType;
use std::collections::{BTreeMap, BTreeSet};

/// The wildcards in the file.
#[derive(Debug, Default)]
pub(super) struct Redirects {
    /// All records of each domain.
    pub(super) domains: BTreeMap<String, Vec<String>>,
    /// The names that get a zone even without records.
    pub(super) exceptions: BTreeSet<String>,
    /// Those of the domains that the running Unbound does not redirect yet.
    pub(super) begun: BTreeSet<String>,
    /// Other domains that the running Unbound may still redirect.
    pub(super) ended: BTreeSet<String>,
}

impl Redirects {
    /// The `wildcards` that no line of the user contradicts.
    pub(super) fn new(wildcards: BTreeMap<String, Wildcard>, settings: &Settings) -> Self {
        let mut redirects = Self::default();
        let mut exceptions = BTreeSet::new();
        for (domain, wildcard) in wildcards {
            if !settings.contradicts_wildcard(&domain, &wildcard.records) {
                exceptions.extend(wildcard.exceptions);
                exceptions.extend(settings.owners_within(&domain));
                redirects.domains.insert(domain, wildcard.records);
            }
        }
        exceptions.retain(|name| !redirects.has(name) && redirects.covers(name, settings));
        redirects.exceptions = exceptions;
        redirects
    }

    /// Whether `name` is the domain of a wildcard.
    pub(super) fn has(&self, name: &str) -> bool {
        self.domains.contains_key(name)
    }

    /// Whether a wildcard is at least as close to `name` as each zone of the user.
    pub(super) fn covers(&self, name: &str, settings: &Settings) -> bool {
        if self.domains.is_empty() {
            return false;
        }
        let closest = domains_of(name).find(|domain| self.has(domain) || settings.has_zone(domain));
        closest.is_some_and(|domain| self.has(domain))
    }

    /// Whether the file needs a zone for the records of `name`.
    pub(super) fn needs_zone(&self, name: &str, settings: &Settings) -> bool {
        settings.needs_zone(name) || self.covers(name, settings)
    }

    /// The records of `name` in the file. Beside a CNAME record in a `redirect` zone, other data would keep Unbound from starting.
    pub(super) fn records(
        &self,
        name: &str,
        data: &impl Source,
        settings: &Settings,
    ) -> Vec<String> {
        match self.domains.get(name) {
            Some(records) => records.clone(),
            None if settings.has_alias(name) => Vec::new(),
            None => data.records(name),
        }
    }

    /// The lines of the file for `name`.
    pub(super) fn lines(&self, name: &str, data: &impl Source, settings: &Settings) -> String {
        let records = self.records(name, data, settings);
        let mut text = lines_of(name, &records, self.needs_zone(name, settings));
        if self.has(name) {
            text += &redirect_lines(name);
        } else if records.is_empty() && self.exceptions.contains(name) {
            text += &exception_line(name);
        }
        if self.ended.contains(name) {
            text += &ended_line(name);
        }
        text
    }

    /// The names that have lines because of wildcards.
    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        self.domains
            .keys()
            .chain(&self.exceptions)
            .chain(&self.ended)
    }
}

/// The type of the zone that another file declares at `domain`. The types that block alike share one word.
pub(super) fn declared_type(
    domain: &str,
    data: &impl Source,
    settings: &Settings,
) -> Option<&'static str> {
    if !settings.has_zone(domain) {
        return data.is_transferred(domain).then_some("transparent");
    }
    settings.closest_zone(domain).map(type_name)
}

/// The word for a type of zone in a command.
pub(super) const fn type_name(kind: ZoneType) -> &'static str {
    match kind {
        ZoneType::Transparent | ZoneType::NoDefault | ZoneType::Unknown => "transparent",
        ZoneType::TypeTransparent => "typetransparent",
        ZoneType::Static => "static",
        ZoneType::Redirect => REDIRECT,
        ZoneType::Blocking => "refuse",
        ZoneType::AlwaysBlocking => "always_nxdomain",
        ZoneType::AlwaysTransparent => "always_transparent",
        ZoneType::BlockA => "block_a",
    }
}

pub(super) const REDIRECT: &str = "redirect";
