//! The last domain rules of each machine's resolver, as gossip entries (ADR 82). A successor of the machine takes them.

use super::StatusCollector;
use crate::alarms::gossip::{Gossip, GossipEntry};
use dns::domain_rules::{DomainRules, Route};
use hosts::{Projection, Timestamp};
use proto::cluster::{Machine, NodeStatus};
use std::collections::BTreeMap;
use std::net::IpAddr;

impl StatusCollector {
    /// Remembers the rules that `nodes` report, except those that forward to an address of the `members`.
    pub fn note_domain_rules(&self, nodes: &[NodeStatus], members: &[IpAddr]) {
        let now = self.handles.clock.now();
        for node in nodes {
            let entry = next_entry(&self.gossip.read(), node, members, now);
            if let Some(entry) = entry {
                self.gossip.raise(&key(node.id), &entry);
            }
        }
    }

    /// The known rules of the newest machines that have a row, by node id.
    pub fn domain_rules_for_backup(&self, state: &Projection) -> BTreeMap<u64, String> {
        let gossip = self.gossip.read();
        let mut rules = BTreeMap::new();
        for row in state.machines().into_iter().rev().take(MACHINES_MAX) {
            let entry = gossip.get(&key(row.node));
            if entry.counter > 0 {
                rules.insert(row.node, validated(&entry.text));
            }
        }
        rules
    }

    pub(super) fn with_domain_rules(&self, mut rows: Vec<Machine>) -> Vec<Machine> {
        let gossip = self.gossip.read();
        for row in &mut rows {
            row.domain_rules
                .clone_from(&gossip.get(&key(row.node)).text);
        }
        rows
    }
}

/// The gossip file of a node that is restored from a backup with these `rules`.
pub fn restored_gossip(rules: &BTreeMap<u64, String>) -> String {
    let mut lines = String::new();
    for (node, text) in rules.iter().take(MACHINES_MAX) {
        let entry = GossipEntry {
            counter: 1,
            text: validated(text),
        };
        lines += &entry.line(&key(*node));
        lines.push('\n');
    }
    lines
}

/// `None` if the rules of `node` are unchanged or unknown.
fn next_entry(
    gossip: &Gossip,
    node: &NodeStatus,
    members: &[IpAddr],
    now: Timestamp,
) -> Option<GossipEntry> {
    let settings = node.resolver.as_ref()?.site_settings.as_ref()?;
    // A node that has not found its resolver's settings reports neither.
    if settings.domain_rules.is_empty() && settings.upstream_servers.is_empty() {
        return None;
    }
    let mut rules = DomainRules::parse(&settings.domain_rules);
    rules.routes.retain(
        |(_, route)| !matches!(route, Route::Server(server) if members.contains(&server.ip())),
    );
    let text = text_of(&rules);

    let last = gossip.get(&key(node.id));
    if last.counter > 0 && last.text == text {
        return None;
    }
    let counter = last.counter.saturating_add(1).max(now.as_millis());
    Some(GossipEntry { counter, text })
}

fn validated(text: &str) -> String {
    text_of(&DomainRules::parse(&[text.replace(' ', "\n")]))
}

/// As many whole rules as fit, separated by spaces. Those for short names come first.
fn text_of(rules: &DomainRules) -> String {
    let mut bytes = 0;
    let fitting = rules.lines().into_iter().take_while(|line| {
        bytes += line.len() + 1;
        bytes <= TEXT_BYTES_MAX
    });
    Vec::from_iter(fitting).join(" ")
}

fn key(node: u64) -> String {
    format!("domain rules {node}")
}

/// With its key and its counter, the text fits into a gossip entry.
const TEXT_BYTES_MAX: usize = 1450;

/// Their rules fit into the trailer of a backup.
const MACHINES_MAX: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the remembered text if this report changes it.
    fn report(gossip: &mut Gossip, rules: &str, upstream: &str) -> Option<String> {
        let mut node = NodeStatus {
            id: u64::MAX,
            ..NodeStatus::default()
        };
        let settings = node
            .resolver
            .get_or_insert_default()
            .site_settings
            .get_or_insert_default();
        settings.domain_rules = rules.split_whitespace().map(str::to_owned).collect();
        settings.upstream_servers = upstream.split_whitespace().map(str::to_owned).collect();
        let entry = next_entry(
            gossip,
            &node,
            &[[10, 0, 0, 2].into()],
            Timestamp::from_millis(1 << 42),
        )?;
        gossip.merge(&entry.line(&key(node.id)), &|_| true);
        Some(gossip.get(&key(node.id)).text.clone())
    }

    #[test]
    fn the_rules_follow_the_reports_and_outlast_missing_settings() {
        let mut gossip = Gossip::default();
        for (rules, upstream, expected) in [
            ("domain=lan server=/member/10.0.0.2", "", Some("domain=lan")),
            ("domain=lan", "", None),
            ("", "", None),
            ("", "10.0.0.1", Some("")),
        ] {
            assert_eq!(report(&mut gossip, rules, upstream).as_deref(), expected);
        }
    }

    #[test]
    fn too_many_rules_end_with_a_whole_one() {
        let routes = (0..64).map(|number| format!("server=/lab{number}.example/10.0.0.123"));
        let rules = Vec::from_iter(routes).join(" ") + " domain=lan expand-hosts";
        let mut gossip = Gossip::default();
        let text = report(&mut gossip, &rules, "").unwrap();
        assert!(
            text.starts_with("domain=lan expand-hosts ") && text.ends_with(".123"),
            "{text}"
        );
        assert_eq!(report(&mut gossip, &rules, ""), None);
    }

    #[test]
    fn a_backup_brings_no_other_option_and_no_other_entry() {
        let text = "domain=lan dhcp-script=/bin/sh\n9\tbackup\t";
        assert_eq!(
            restored_gossip(&[(7, text.to_owned())].into()),
            "1\tdomain rules 7\tdomain=lan\n"
        );
    }
}
