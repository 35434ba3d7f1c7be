//! The `address=` lines with which dnsmasq answers wildcards while the node is stopped (ADR 79).

use super::Planner;
use crate::resolver::step::Step;
use dnsmasq::fallback::{self, AddedLine};
use hosts::Host;
use std::collections::{BTreeMap, BTreeSet};

impl Planner<'_> {
    /// Adds the missing lines, and removes the outdated ones. A dnsmasq gets none unless the node `can_hide` them.
    pub(super) fn fallback_lines(&mut self, can_hide: bool) {
        // A migration has yet to decide about the user's lines.
        if !self.wanted.follows_site {
            return;
        }
        let records = self.records();
        if !matches!(self.facts.remote.records, Some(Ok(_))) {
            return;
        }
        let present = Vec::from_iter(AddedLine::all(&self.settings));
        let wanted = if can_hide {
            self.wanted_fallbacks(records, &present)
        } else {
            Vec::new()
        };

        for line in present.iter().filter(|line| !wanted.contains(line)) {
            if self.target_installation.takes_lines {
                self.step(Step::RemoveLine {
                    setting: self.plan.store,
                    line: line.to_string(),
                });
            } else {
                self.note(format!(
                    "Remove `{line}` from the settings of {} yourself.",
                    self.target.kind
                ));
            }
        }
        for line in wanted.iter().filter(|line| !present.contains(line)) {
            self.plan.takes_site_settings = true;
            self.line(
                line.to_string(),
                "so the wildcard resolves while router-hosts is stopped",
            );
        }
    }

    fn wanted_fallbacks(&mut self, records: &[Host], present: &[AddedLine]) -> Vec<AddedLine> {
        let mut wildcards = BTreeMap::<_, Vec<_>>::new();
        for row in records
            .iter()
            .filter(|row| row.enabled && row.data.is_wildcard())
        {
            wildcards
                .entry(&row.hostname)
                .or_default()
                .push(&row.fields);
        }
        let hosts = BTreeSet::from_iter(&self.facts.names);
        let of_user = fallback::of_user(&self.settings);
        let addressed = BTreeSet::from_iter(self.settings.addressed());

        let mut lines = Vec::new();
        for (domain, rows) in wildcards {
            let has_line = present.iter().any(|line| line.domain == *domain);
            let Some(addresses) = fallback::only_addresses(rows.into_iter()) else {
                if has_line {
                    self.note(format!("*.{domain} needs the running node, because it has other data than addresses."));
                }
                continue;
            };
            let is_wanted = match of_user.get(domain) {
                Some(kept) => kept.is_subset(&addresses) && *kept != addresses,
                // A migrated line has become a wildcard and a host.
                None => {
                    (has_line || hosts.contains(domain)) && !addressed.contains(domain.as_str())
                }
            };
            if !is_wanted {
                continue;
            }
            if lines.len() + addresses.len() > LINES_MAX {
                self.note(format!(
                    "*.{domain} and the wildcards after it need the running node, because the command adds at most {LINES_MAX} \
                     lines. Write `address=/DOMAIN/IP` for each of their addresses yourself."
                ));
                break;
            }
            lines.extend(addresses.into_iter().map(|ip| AddedLine {
                domain: domain.clone(),
                ip,
            }));
        }
        lines
    }
}

/// Each domain costs 39 rules in the servers file, which dnsmasq reads after every change.
const LINES_MAX: usize = 64;
