//! The `address=` lines with which dnsmasq answers wildcards while the node is stopped (ADR 79).

use super::Planner;
use super::records::WILDCARDS_SINCE;
use crate::resolver::facts::Installation;
use crate::resolver::step::Step;
use dns::derived_lines::{self, Changes};
use dnsmasq::fallback::{self, ADDED_LINES_MAX, AddedLine};
use hosts::{Host, sort};

/// Whether `step` adds a line for a wildcard. A resolver is connected without such lines.
pub(super) fn is_fallback(step: &Step) -> bool {
    let Step::Line { line, .. } = step else {
        return false;
    };
    let value = line.strip_prefix("address=");
    value.and_then(AddedLine::of_value).is_some()
}

impl Installation {
    /// Whether its dnsmasq is known to understand the rules that hide those lines.
    pub(in crate::resolver) fn knows_wildcards(&self) -> bool {
        self.version >= Some(WILDCARDS_SINCE)
    }
}

impl Planner<'_> {
    /// Adds the missing lines, and removes the outdated ones. A dnsmasq gets none unless the node `can_hide` them.
    pub(super) fn fallback_lines(&mut self, can_hide: bool) {
        let records = self.records();
        if !matches!(self.facts.remote.records, Some(Ok(_))) {
            return;
        }
        let wanted = if can_hide {
            self.wanted_fallbacks(records)
        } else {
            Vec::new()
        };

        let changes = Changes::of_fallbacks(&self.settings, &wanted);
        for line in changes.removed {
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
        for line in changes.added {
            self.line(
                line.to_string(),
                "so the wildcard resolves while router-hosts is stopped",
            );
        }
    }

    fn wanted_fallbacks(&mut self, records: &[Host]) -> Vec<AddedLine> {
        let records = Vec::from_iter(records.iter().map(|row| &row.fields));
        for domain in sort::set(AddedLine::all(&self.settings).map(|line| line.domain)) {
            let rows = records.iter().copied();
            let rows = rows.filter(|row| row.data.is_wildcard() && row.hostname == domain);
            if fallback::only_addresses(rows).is_none() {
                self.note(format!(
                    "*.{domain} needs the running node, because it has other data than addresses."
                ));
            }
        }

        let lines = derived_lines::fallbacks(&self.settings, &records);
        if let Some(domain) = lines.ended_at {
            self.note(format!(
                "*.{domain} and the wildcards after it need the running node, because the command adds at most {ADDED_LINES_MAX} \
                 lines. Write `address=/DOMAIN/IP` for each of their addresses yourself."
            ));
        }
        lines.items
    }
}
