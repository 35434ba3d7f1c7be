//! The limits of shared rewrites that apply to one home.

use crate::resolver::Kind;
use crate::resolver::find::Resolver;
use crate::sharing::adguard::{Instance, rows::names_of};
use crate::system::{is_openwrt, own_node::OwnNode};
use client::{Client, View};
use dns::local_domain::is_private;
use hosts::HostFields;
use reports::failure::Failure;
use resolving::adguard::Row;
use resolving::adguard::rows::{inherited, shareable};
use std::collections::BTreeSet;
use std::path::Path;

/// What the limits depend on.
#[derive(Default)]
pub(super) struct Home {
    /// The enabled rows of the cluster.
    cluster: Vec<HostFields>,
    /// The names of the present rewrites.
    rewritten: BTreeSet<String>,
    /// The present rewrites.
    list: Vec<Row>,
    lacks_login: bool,
    has_leases: bool,
    /// Whether the instance reads no hosts file of the node.
    lacks_reverse_names: bool,
    /// The names in its custom filtering rules; `None` if they are unknown.
    rule_names: Option<BTreeSet<String>>,
    writes_flash: bool,
}

impl Home {
    pub(super) async fn read(adguard: &Instance, client: &mut Client) -> Result<Self, Failure> {
        let list = adguard.rows().await?;
        let (rows, _) = client.all_rows(View::default()).await?;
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
            rule_names: adguard.rule_names().await?,
            writes_flash: is_own && is_openwrt(),
            list,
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
        let new_names = listed.difference(&self.rewritten);
        let public = Vec::from_iter(new_names.filter(|name| may_be_public(name)).cloned());
        let mut hidden = Vec::from_iter((!hidden.is_empty()).then(|| first_names(&hidden)));
        if !public.is_empty() {
            hidden.push(format!("any public MX or TXT of {}", first_names(&public)));
        }
        if !hidden.is_empty() {
            limits.push(format!(
                "A rewrite hides the other types of its name: {}.",
                hidden.join(", ")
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

        limits.extend(self.limit_of_own_rewrites(&listed));
        limits.extend(self.limit_of_wildcards());
        limits.extend(self.limit_of_rules(&(&listed | &self.rewritten)));
        for (applies, limit) in [
            (
                self.lacks_login,
                "AdGuard Home has no login, so the whole LAN can change the cluster's names.",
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

    /// The node leaves these rewrites alone. The cluster has rows for the `listed` names.
    fn limit_of_own_rewrites(&self, listed: &BTreeSet<String>) -> Option<String> {
        let taken = shareable(&self.list, &self.cluster);
        let taken = BTreeSet::from_iter(taken.iter().flat_map(names_of));
        let entries = self.list.iter().filter_map(Row::entry);
        let names = BTreeSet::from_iter(entries.map(|entry| entry.name));
        let own = Vec::from_iter(&(&names - &taken) - listed);
        if own.is_empty() {
            return None;
        }
        Some(format!(
            "These rewrites are not shared, because other resolvers could not answer them in the same way: {}.",
            first_names(&own)
        ))
    }

    fn limit_of_wildcards(&self) -> Option<String> {
        let mut list = self.list.clone();
        for row in self
            .cluster
            .iter()
            .filter(|row| row.data.kind().gives_address())
        {
            list.extend(names_of(row).into_iter().map(|domain| Row {
                domain,
                answer: row.data.to_string(),
                enabled: true,
            }));
        }
        let found = inherited(&list);
        let names = Vec::from_iter(found.iter().map(|one| format!("{} {}", one.name, one.kind)));
        if names.is_empty() {
            return None;
        }
        Some(format!(
            "A wildcard answers the address type that a name below it lacks: {}.",
            first_names(&names)
        ))
    }

    /// A rewrite wins over a rule, so the rules of `rewritten` names have no effect.
    fn limit_of_rules(&self, rewritten: &BTreeSet<String>) -> Option<String> {
        let Some(names) = &self.rule_names else {
            return Some(
                "Its custom filtering rules cannot be read. Any names in them are not shared."
                    .to_owned(),
            );
        };
        let local = Vec::from_iter(names.difference(rewritten).cloned());
        if local.is_empty() {
            return None;
        }
        Some(format!(
            "These names in its custom filtering rules are not shared: {}. To share one, enter it as a DNS rewrite.",
            first_names(&local)
        ))
    }
}

fn first_names(names: &[String]) -> String {
    let first = names.iter().take(SHOWN_MAX).map(String::as_str);
    let mut shown = Vec::from_iter(first).join(", ");
    if names.len() > SHOWN_MAX {
        shown += &format!(" and {} more", names.len() - SHOWN_MAX);
    }
    shown
}

fn may_be_public(name: &str) -> bool {
    let domain = name.trim_start_matches("*.");
    domain.contains('.') && !is_private(domain) && !dns::is_within(domain, "local")
}

/// Whether the rewrite for `pattern` answers `name`.
fn covers(pattern: &str, name: &str) -> bool {
    pattern == name
        || pattern
            .strip_prefix('*')
            .is_some_and(|domain| name.ends_with(domain))
}

const SHOWN_MAX: usize = 5;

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
            rule_names: Some(["old.example.com".to_owned()].into()),
            ..Home::default()
        };
        assert_eq!(home.limits(), [SYNC_TOOL]);

        home.cluster.extend([
            record("wiki.apps.lan", "TXT", "a"),
            record("apps.lan", "TXT", "b"),
            record("example.com", "A", "10.0.0.3"),
            record("example.org", "A", "10.0.0.3"),
            record("tv.local", "A", "10.0.0.4"),
            record("nas.apps.lan", "AAAA", "fd00::1"),
        ]);
        home.rule_names = Some(["printer.lan", "tv.local"].map(str::to_owned).into());
        assert_eq!(
            home.limits(),
            [
                "A rewrite hides the other types of its name: wiki.apps.lan TXT, any public MX or TXT of example.com, example.org.",
                "These need an upstream rule (docs/guides/adguard-home.md): apps.lan TXT.",
                "A wildcard answers the address type that a name below it lacks: nas.apps.lan A.",
                "These names in its custom filtering rules are not shared: printer.lan. To share one, enter it as a DNS rewrite.",
                SYNC_TOOL
            ]
        );
    }
}
