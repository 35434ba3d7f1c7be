//! The limits of shared rewrites that apply to one home.

use crate::migration::cluster;
use crate::migration::report::first_names;
use crate::resolver::Kind;
use crate::resolver::find::Resolver;
use crate::sharing::adguard::{Instance, rows::names_of};
use crate::system::{is_openwrt, own_node::OwnNode};
use client::Client;
use dns::local_domain::is_private;
use hosts::HostFields;
use reports::failure::Failure;
use resolving::adguard::Row;
use std::collections::BTreeSet;
use std::path::Path;

/// What the limits depend on.
#[derive(Default)]
pub(super) struct Home {
    /// The enabled rows of the cluster.
    cluster: Vec<HostFields>,
    /// The names of the present rewrites.
    rewritten: BTreeSet<String>,
    lacks_login: bool,
    has_leases: bool,
    /// Whether the instance reads no hosts file of the node.
    lacks_reverse_names: bool,
    has_names_in_rules: bool,
    writes_flash: bool,
}

impl Home {
    pub(super) async fn read(adguard: &Instance, client: &mut Client) -> Result<Self, Failure> {
        let list = adguard.rows().await?;
        let rules = adguard.setting("filtering/status", "user_rules").await?;
        let (rows, _) = cluster::rows(client).await?;
        let leases = client.leases(None).await?.unwrap_or_default();

        let is_own = adguard.table.is_resolver;
        let reads_hosts_file = is_own
            && Resolver::native(Kind::AdGuard).is_some()
            && OwnNode::find()?.config.hosts_path == Path::new(dnsmasq::SYSTEM_HOSTS);
        Ok(Self {
            cluster: rows
                .iter()
                .filter(|row| row.enabled)
                .map(|row| row.fields.clone())
                .collect(),
            rewritten: list
                .iter()
                .filter_map(Row::entry)
                .map(|entry| entry.name)
                .collect(),
            lacks_login: adguard.login.is_none(),
            has_leases: leases.iter().any(|lease| lease.used),
            lacks_reverse_names: !reads_hosts_file,
            has_names_in_rules: rules.to_string().contains("dnsrewrite"),
            writes_flash: is_own && is_openwrt(),
        })
    }

    /// One line for each limit.
    pub(super) fn limits(&self) -> Vec<String> {
        let mut limits = Vec::new();
        let (listed, others): (Vec<_>, Vec<_>) = self
            .cluster
            .iter()
            .partition(|row| row.data.kind().gives_address());
        let listed = BTreeSet::from_iter(listed.into_iter().flat_map(names_of));

        let mut hidden = Vec::new();
        let mut missing = Vec::new();
        for row in others {
            let name = row.name().to_string();
            let record = format!("{name} {}", row.data.kind());
            if listed
                .union(&self.rewritten)
                .any(|rewrite| covers(rewrite, &name))
            {
                hidden.push(record);
            } else {
                missing.push(record);
            }
        }
        for name in listed.difference(&self.rewritten) {
            if name.contains('.') && !is_private(name.trim_start_matches("*.")) {
                hidden.push(format!("any public MX or TXT of {name}"));
            }
        }
        if !hidden.is_empty() {
            limits.push(format!(
                "A rewrite hides the other types of its name: {}.",
                first_names(&hidden)
            ));
        }

        if self.has_leases {
            missing.insert(0, "DHCP names".to_owned());
        }
        if self.lacks_reverse_names {
            missing.insert(0, "reverse names".to_owned());
        }
        if !missing.is_empty() {
            limits.push(format!(
                "These need an upstream rule (docs/guides/adguard-home.md): {}.",
                first_names(&missing)
            ));
        }

        for (applies, limit) in [
            (
                self.lacks_login,
                "AdGuard Home has no login, so the whole LAN can change the cluster's names.",
            ),
            (
                self.has_names_in_rules,
                "The names in its custom filtering rules are not shared.",
            ),
            (
                self.writes_flash,
                "AdGuard Home writes its settings to flash for each changed name.",
            ),
        ] {
            if applies {
                limits.push(limit.to_owned());
            }
        }
        limits.push(SYNC_TOOL.to_owned());
        limits
    }
}

/// Whether the rewrite for `pattern` answers `name`.
fn covers(pattern: &str, name: &str) -> bool {
    pattern == name
        || pattern
            .strip_prefix('*')
            .is_some_and(|domain| name.ends_with(domain))
}

/// It applies to each home: the tool may run on any machine, and leaves no trace in its origin.
const SYNC_TOOL: &str =
    "If you use adguardhome-sync, set FEATURES_DNS_REWRITES=false, and share each instance.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_named_only_if_a_name_of_the_home_meets_it() {
        let record = |name, kind, data| HostFields::parse_record(name, kind, data).unwrap();
        let mut home = Home {
            cluster: vec![
                record("*.apps.lan", "A", "10.0.0.1"),
                record("old.example.com", "A", "10.0.0.2"),
            ],
            rewritten: ["old.example.com".to_owned()].into(),
            ..Home::default()
        };
        assert_eq!(home.limits(), [SYNC_TOOL]);

        home.cluster.extend([
            record("wiki.apps.lan", "TXT", "a"),
            record("apps.lan", "TXT", "b"),
            record("example.com", "A", "10.0.0.3"),
        ]);
        assert_eq!(
            home.limits(),
            [
                "A rewrite hides the other types of its name: wiki.apps.lan TXT, any public MX or TXT of example.com.",
                "These need an upstream rule (docs/guides/adguard-home.md): apps.lan TXT.",
                SYNC_TOOL
            ]
        );
    }
}
