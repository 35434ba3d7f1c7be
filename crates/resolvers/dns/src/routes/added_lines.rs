//! The rules that hide an `address=/*.DOMAIN/` line of `dns connect` (ADR 79).
//!
//! Only a longer match wins over an address. So the rule that applies without the line is repeated for each character
//! that can precede `.DOMAIN`.

use super::{FALLBACK_MARK, File, Rule};
use hosts::Hostname;
use std::collections::BTreeSet;

impl<'a> File<'a> {
    /// Parking removes these rules only if the line is current: its domain is among those `with_fallback`.
    pub(super) fn hide_added_line(
        &mut self,
        domain: &Hostname,
        with_fallback: &BTreeSet<Hostname>,
    ) {
        let is_current = with_fallback.contains(domain);
        let domain = domain.as_str();
        // The wildcard has no route, because the answers of the node would not arrive.
        if is_current && self.at(domain, true).is_empty() {
            return;
        }
        // A servers file cannot repeat an address of the user. Unless the node has it, too, no answer is better than an
        // outdated one.
        let server_of = |rule: &Rule<'a>| match rule.server {
            Some(server) => server,
            None if with_fallback.iter().any(|own| own.as_str() == rule.domain) => self.port,
            None => "",
        };
        let mut servers = BTreeSet::from_iter(self.below(domain).iter().map(server_of));
        if servers.is_empty() {
            servers.insert("#");
        }
        // A line of the user for `*.DOMAIN`, as `cluster leave` writes it, would otherwise make the wildcard local and empty.
        if servers.contains(self.port) {
            servers = [self.port].into();
        }

        for server in servers {
            let mark = if is_current && server == self.port {
                FALLBACK_MARK
            } else {
                ""
            };
            for last in LAST_CHARACTERS.chars() {
                self.line(&format!("*{last}."), domain, server, mark);
            }
        }
    }
}

/// dnsmasq ignores the case. `*` is for a query with the name of the wildcard itself.
pub(super) const LAST_CHARACTERS: &str = "abcdefghijklmnopqrstuvwxyz0123456789-_*";
