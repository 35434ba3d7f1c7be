//! The `address=` lines with which dnsmasq answers wildcards while the node is stopped (ADR 79).

use super::records::WILDCARDS_SINCE;
use super::{Plan, Planner};
use crate::resolver::facts::Installation;
use crate::resolver::step::Step;
use dnsmasq::fallback::{self, ADDED_LINES_MAX, AddedLine, UserLines};
use hosts::Host;
use std::collections::BTreeMap;

impl Plan {
    /// Whether it adds a line for a wildcard.
    pub(in crate::resolver) fn adds_fallbacks(&self) -> bool {
        self.steps.iter().any(is_fallback)
    }
}

/// Whether `step` adds a line for a wildcard. A resolver is connected without such lines.
pub(super) fn is_fallback(step: &Step) -> bool {
    let Step::Line { line, .. } = step else {
        return false;
    };
    let value = line.strip_prefix("address=");
    value.and_then(AddedLine::of_value).is_some()
}

impl Installation {
    /// Whether its dnsmasq can get lines for wildcards. Only a query tells the version in a container.
    pub(in crate::resolver) fn takes_fallbacks(&self) -> bool {
        self.takes_lines
            && self
                .version
                .is_none_or(|version| version >= WILDCARDS_SINCE)
    }
}

impl Planner<'_> {
    /// Adds the missing lines, and removes the outdated ones. A dnsmasq gets none unless the node `can_hide` them.
    pub(super) fn fallback_lines(&mut self, can_hide: bool) {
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
        let user_lines = UserLines::of(&self.settings);

        let mut lines = Vec::new();
        for (domain, rows) in wildcards {
            let has_line = present.iter().any(|line| line.domain == *domain);
            if has_line && fallback::only_addresses(rows.iter().copied()).is_none() {
                self.note(format!(
                    "*.{domain} needs the running node, because it has other data than addresses."
                ));
            }
            let addresses = user_lines.wanted(domain, &rows);
            if lines.len() + addresses.len() > ADDED_LINES_MAX {
                self.note(format!(
                    "*.{domain} and the wildcards after it need the running node, because the command adds at most {ADDED_LINES_MAX} \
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
