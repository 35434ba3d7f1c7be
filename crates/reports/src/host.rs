//! Reports of hosts. JSON and CSV use the field names of the API and always have all fields; those of a
//! policy only if a host has one.

use crate::table::{Columns, columns, pairs, records};
use crate::{Page, Report, failover};
use hosts::Host;
use hosts::format::PolicyRecord;
use serde::{Serialize, Serializer};

/// A host, with the field names of the API.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct HostView {
    /// The id, a ULID.
    pub id: String,
    /// The IPv4 or IPv6 address.
    pub ip_address: String,
    /// The first name on the line of the host.
    pub hostname: String,
    /// Its further names.
    pub aliases: Vec<String>,
    /// Its tags.
    pub tags: Vec<String>,
    /// Its comment.
    pub comment: Option<String>,
    /// Whether hosts files leave it out.
    pub disabled: bool,
    /// The revision of its last change.
    pub version: String,
    /// The time of its creation, RFC 3339.
    pub created_at: String,
    /// The time of its last change, RFC 3339.
    pub updated_at: String,
    /// Its site and failover, with the keys of exported files.
    #[serde(flatten)]
    #[schema(value_type = crate::schemas::Policy)]
    pub policy: Option<PolicyRecord>,
}

impl From<&Host> for HostView {
    fn from(host: &Host) -> Self {
        let Host {
            id,
            address,
            hostname,
            aliases,
            tags,
            comment,
            enabled,
            version,
            created,
            updated,
            policy,
        } = host;
        Self {
            id: id.to_string(),
            ip_address: address.to_string(),
            hostname: hostname.to_string(),
            aliases: aliases.iter().map(ToString::to_string).collect(),
            tags: tags.iter().map(ToString::to_string).collect(),
            comment: comment.as_ref().map(ToString::to_string),
            disabled: !enabled,
            version: version.to_string(),
            created_at: created.to_string(),
            updated_at: updated.to_string(),
            policy: policy.is_some().then(|| host.into()),
        }
    }
}

impl HostView {
    /// The columns of CSV, with or without those of a policy.
    pub fn fields(with_policy: bool) -> Vec<&'static str> {
        let policy = with_policy.then(PolicyRecord::names).into_iter().flatten();
        Self::FIELDS.into_iter().chain(policy).collect()
    }

    const FIELDS: [&'static str; 10] = [
        "id",
        "ip_address",
        "hostname",
        "aliases",
        "tags",
        "comment",
        "disabled",
        "version",
        "created_at",
        "updated_at",
    ];

    /// Names and values for a table.
    pub fn pairs(&self) -> Vec<(&'static str, String)> {
        let Self {
            id,
            ip_address,
            hostname,
            aliases,
            tags,
            comment,
            disabled,
            version,
            created_at,
            updated_at,
            policy,
        } = self.clone();
        let mut pairs = vec![
            ("id", id),
            ("address", ip_address),
            ("hostname", hostname),
            ("aliases", aliases.join(" ")),
            ("tags", tags.join(" ")),
            ("comment", comment.unwrap_or_default()),
            ("state", state(disabled).to_owned()),
            ("version", version),
            ("created", created_at),
            ("updated", updated_at),
        ];
        pairs.extend(policy.map(|policy| ("policy", failover::summary(&policy))));
        pairs
    }
}

impl HostView {
    /// Whether the host is enabled, as one word.
    pub fn state(&self) -> &'static str {
        state(self.disabled)
    }

    /// Its policy in a few words; empty without one.
    pub fn policy_summary(&self) -> String {
        let policy = self.policy.as_ref();
        policy.map(failover::summary).unwrap_or_default()
    }

    /// The cell STATE of a table: the state, then the policy.
    pub(crate) fn state_cell(&self) -> String {
        match &self.policy {
            Some(policy) => format!("{}, {}", self.state(), failover::summary(policy)),
            None => self.state().to_owned(),
        }
    }
}

fn state(disabled: bool) -> &'static str {
    if disabled { "disabled" } else { "enabled" }
}

/// Report of `host get`: all fields of one host.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
#[serde(transparent)]
pub struct OneHost(pub HostView);

impl Report for OneHost {
    fn table(&self, page: Page) -> String {
        pairs(page, self.0.pairs())
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&HostView::fields(self.0.policy.is_some()), [self])
    }
}

/// Report of `host list` and `host search`. On a narrow terminal the table has no ids. Hosts are converted one by one,
/// because there may be 100,000.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hosts(pub Vec<Host>);

impl Hosts {
    fn views(&self) -> impl Iterator<Item = HostView> {
        self.0.iter().map(HostView::from)
    }
}

impl Serialize for Hosts {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(self.views())
    }
}

impl Report for Hosts {
    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no hosts\n".to_owned();
        }
        let rows = self.views().map(|host| {
            let state = host.state_cell();
            vec![
                host.ip_address,
                host.hostname,
                host.aliases.join(" "),
                host.tags.join(" "),
                host.comment.unwrap_or_default(),
                state,
                host.version,
                host.id,
            ]
        });
        columns(
            page,
            Columns {
                header: &[
                    "ADDRESS", "HOSTNAME", "ALIASES", "TAGS", "COMMENT", "STATE", "VERSION", "ID",
                ],
                flowing: &["ALIASES", "TAGS", "COMMENT", "STATE"],
                spare: &["VERSION", "ID"],
            },
            rows,
        )
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let with_policy = self.0.iter().any(|host| host.policy.is_some());
        records(&HostView::fields(with_policy), self.views())
    }
}
