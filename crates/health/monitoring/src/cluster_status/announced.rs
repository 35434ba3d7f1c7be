//! The result of the last probe of each site's network, as a gossip entry (ADR 83).

use crate::alarms::SharedGossip;
use crate::alarms::gossip::{Gossip, GossipEntry};
use hosts::Timestamp;
use proto::cluster::{AnnouncedDns, AnnouncedServer};
use serde::Deserialize;

/// Replaces the result of a site with one that a command reports at `now`.
pub fn note_announced_dns(gossip: &SharedGossip, announced: &AnnouncedDns, now: Timestamp) {
    let (key, entry) = next_entry(&gossip.read(), announced, now);
    gossip.raise(&key, &entry);
}

fn next_entry(gossip: &Gossip, announced: &AnnouncedDns, now: Timestamp) -> (String, GossipEntry) {
    let AnnouncedDns {
        site,
        asked_from,
        is_ipv4_known,
        is_ipv6_known,
        name,
        servers,
        age_seconds: _,
    } = announced;
    let servers = Vec::from_iter(
        servers
            .iter()
            .map(|server| (&server.address, server.outcome)),
    );
    let text = serde_json::json!({
        "time_ms": now.as_millis(),
        "asked_from": asked_from,
        "is_ipv4_known": is_ipv4_known,
        "is_ipv6_known": is_ipv6_known,
        "name": name,
        "servers": servers,
    })
    .to_string();

    let key = format!("{PREFIX}{site}");
    // The later probe wins, also on a node that was cut off, or whose clock is behind.
    let counter = gossip
        .get(&key)
        .counter
        .saturating_add(1)
        .max(now.as_millis());
    (key, GossipEntry { counter, text })
}

/// The results of all sites. An unreadable one counts as unknown.
pub(super) fn all(gossip: &Gossip, now: Timestamp) -> Vec<AnnouncedDns> {
    let results = gossip.below(PREFIX).filter_map(|(site, entry)| {
        let Stored {
            time_ms,
            asked_from,
            is_ipv4_known,
            is_ipv6_known,
            name,
            servers,
        } = serde_json::from_str(&entry.text).ok()?;
        let servers = servers
            .into_iter()
            .map(|(address, outcome)| AnnouncedServer { address, outcome });
        Some(AnnouncedDns {
            site: site.to_owned(),
            asked_from,
            is_ipv4_known,
            is_ipv6_known,
            name,
            servers: servers.collect(),
            age_seconds: Some(now.as_millis().saturating_sub(time_ms) / 1000),
        })
    });
    results.collect()
}

/// The text of an entry.
#[derive(Deserialize)]
struct Stored {
    time_ms: u64,
    asked_from: String,
    is_ipv4_known: bool,
    is_ipv6_known: bool,
    name: String,
    servers: Vec<(String, i32)>,
}

/// How the keys begin. The site follows.
const PREFIX: &str = "announced ";

#[cfg(test)]
mod tests {
    use super::*;
    use diagnosis::dns::ANNOUNCED_SERVERS_MAX;

    #[test]
    fn the_largest_result_replaces_one_from_a_clock_that_was_ahead() {
        let server = AnnouncedServer {
            address: ["fdff"; 8].join(":"),
            outcome: 3,
        };
        let first = AnnouncedDns {
            site: "s".repeat(63),
            ..AnnouncedDns::default()
        };
        let second = AnnouncedDns {
            asked_from: "192.168.100.100".into(),
            is_ipv4_known: true,
            name: "n".repeat(253),
            servers: vec![server; ANNOUNCED_SERVERS_MAX],
            age_seconds: Some(60),
            ..first.clone()
        };
        let time = |seconds: u64| Timestamp::from_millis((1_800_000_000 + seconds) * 1000);

        let mut gossip = Gossip::default();
        for (announced, now) in [(&first, time(900)), (&second, time(0))] {
            let (key, entry) = next_entry(&gossip, announced, now);
            gossip.merge(&entry.line(&key), &|_| true);
        }
        assert_eq!(all(&gossip, time(60)), [second]);
    }
}
