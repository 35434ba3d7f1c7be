//! Finds the nodes whose resolver will not answer a record, from the settings in their status.

use crate::status::{DnsPort, NodeStatus};
use hosts::{RecordName, RecordType};
use std::collections::BTreeMap;

const CONNECT: &str = "sudo router-hosts dns connect --apply";

/// One warning for each cause, with the names of the nodes. Unreachable nodes and witnesses without a port do not count.
pub fn unserved(nodes: &[NodeStatus], name: &RecordName, kind: RecordType) -> Vec<String> {
    let mut by_cause = BTreeMap::<_, Vec<_>>::new();
    for node in nodes.iter().filter(|node| node.reachable) {
        let has_file = node
            .published
            .as_ref()
            .is_some_and(|file| !file.path.is_empty());
        let cause = why_not_served(node.dns.as_ref(), name, kind);
        if let Some(cause) = cause.filter(|_| has_file || node.dns.is_some()) {
            by_cause.entry(cause).or_default().push(node.name.as_str());
        }
    }
    let warning = |(cause, nodes): (String, Vec<&str>)| {
        format!("{name} is not served on {}: {cause}", nodes.join(", "))
    };
    by_cause.into_iter().map(warning).collect()
}

/// Why a node with this port does not serve a record, and the next step.
pub(crate) fn why_not_served(
    port: Option<&DnsPort>,
    name: &RecordName,
    kind: RecordType,
) -> Option<String> {
    let Some(port) = port else {
        return Some(format!("there is no DNS port; run `{CONNECT}` there"));
    };
    let is_alias = kind == RecordType::CNAME && !name.wildcard;
    let name = name.hostname.as_str();
    let contains = |zone: &String| {
        let above = name.strip_suffix(zone.as_str());
        zone == "." || above.is_some_and(|above| above.is_empty() || above.ends_with('.'))
    };
    let is_forwarded = port.has_servers_file && kind.is_in_servers_file();
    let is_filtered = port.has_rebind_protection && kind.gives_address();
    if port.listening.is_empty() {
        Some("the DNS port is closed; see `router-hosts cluster status`".to_owned())
    } else if is_alias && port.zones.iter().any(|zone| zone == name) {
        Some(
            "a CNAME cannot be at the top of a zone; make the name an alias of the host".to_owned(),
        )
    } else if !is_forwarded && !port.zones.iter().any(contains) {
        Some(format!(
            "it is in no zone; run `{CONNECT} --zone DOMAIN` there"
        ))
    } else if is_filtered && !port.permitted_domains.iter().any(contains) {
        Some(format!(
            "rebind protection removes private addresses in its domain; run `{CONNECT}` there"
        ))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster as pb;

    fn node(name: &str, path: &str, dns: Option<pb::DnsPort>) -> NodeStatus {
        crate::status::node(pb::NodeStatus {
            name: name.into(),
            reachable: true,
            published: Some(pb::Published {
                path: path.into(),
                ..Default::default()
            }),
            dns,
            ..Default::default()
        })
    }

    #[test]
    fn the_nodes_that_will_not_serve_a_name_are_named_by_cause() {
        let port = |has_servers_file, has_rebind_protection| {
            Some(pb::DnsPort {
                zones: vec!["lan".into()],
                listening: vec!["127.0.0.1:5300".into()],
                has_servers_file,
                has_rebind_protection,
                permitted_domains: vec!["lan".into()],
                ..Default::default()
            })
        };
        let connected = [
            node("unbound", "/hosts", port(false, false)),
            node("dnsmasq", "/hosts", port(true, false)),
            node("openwrt", "/hosts", port(true, true)),
            node("witness", "", None),
        ];
        let others = [
            node("a", "/hosts", None),
            node("b", "/hosts", None),
            node("c", "/hosts", Some(pb::DnsPort::default())),
        ];
        for (nodes, name, kind, expected) in [
            (&connected[..], "*.apps.lan", RecordType::A, &[][..]),
            (&connected, "*.lan", RecordType::CNAME, &[]),
            (
                &connected,
                "lan",
                RecordType::CNAME,
                &["on unbound, dnsmasq, openwrt: a CNAME cannot"],
            ),
            (
                &connected,
                "*.wlan",
                RecordType::A,
                &["on unbound: it is in no zone", "on openwrt: rebind"],
            ),
            (
                &connected,
                "a.example.com",
                RecordType::TXT,
                &["on unbound: it is in no zone"],
            ),
            (
                &connected,
                "1.10.in-addr.arpa",
                RecordType::PTR,
                &["on unbound, dnsmasq, openwrt: it is"],
            ),
            (
                &others,
                "a.lan",
                RecordType::TXT,
                &[
                    "on c: the DNS port is closed",
                    "on a, b: there is no DNS port",
                ],
            ),
        ] {
            let found = unserved(nodes, &name.parse().unwrap(), kind);
            assert_eq!(found.len(), expected.len(), "{found:?}");
            assert!(
                found
                    .iter()
                    .zip(expected)
                    .all(|(text, part)| text.contains(part)),
                "{found:?}"
            );
        }
    }
}
