//! Reports of hosts. JSON and CSV use the field names of the API and always have all fields; those of a
//! policy, a TTL, an end or a MAC address only if a host has one.

use crate::table::{Table, or, pairs, records};
use crate::{Page, Report, failover};
use hosts::{Address, FollowedFrom, Home, Host, HostFields, Tag, Ttl};
use hosts_formats::{PolicyColumns, PolicyRecord};
use serde::{Serialize, Serializer};
use std::collections::BTreeMap;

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
    /// Its own TTL in seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<u32>,
    /// The time of its deletion, RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
    /// The MAC address of the device to which DHCP servers give the address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mac: Option<String>,
    /// The type, if it is a DNS record in a list of differences. The address is empty then.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The data of that record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<String>,
    /// That data in the usual notation of its type, if `data` has the form of RFC 3597.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notation: Option<String>,
    /// The letters of each of its names that has punycode.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unicode: BTreeMap<String, String>,
    /// The resolver that it follows, or its file of `apply`, for a table. JSON has the tag.
    #[serde(skip)]
    pub lives_in: Option<String>,
}

impl From<&Host> for HostView {
    fn from(host: &Host) -> Self {
        Self {
            id: host.id.to_string(),
            ip_address: host.address().map(|it| it.to_string()).unwrap_or_default(),
            hostname: host.name().to_string(),
            aliases: host.aliases.iter().map(ToString::to_string).collect(),
            tags: host.tags.iter().map(ToString::to_string).collect(),
            comment: host.comment.as_ref().map(ToString::to_string),
            disabled: !host.enabled,
            version: host.version.to_string(),
            created_at: host.created.to_string(),
            updated_at: host.updated.to_string(),
            policy: host.policy.is_some().then(|| host.into()),
            ttl: host.ttl.map(Ttl::seconds),
            expires_at: host.expires.map(|time| time.to_string()),
            mac: host.mac.map(|mac| mac.to_string()),
            kind: host.record().map(|record| record.kind().to_string()),
            data: host.record().map(ToString::to_string),
            notation: notation(host),
            unicode: unicode(host),
            lives_in: lives_in(host),
        }
    }
}

/// The address of a wildcard; `None` for any other row.
pub fn wildcard_address(row: &HostFields) -> Option<Address> {
    let record = row.record().filter(|record| record.is_wildcard())?;
    record.ip().map(Address::new)
}

/// The resolver that a row follows, or its file of `apply`.
pub(crate) fn lives_in(row: &Host) -> Option<String> {
    match row.home() {
        Home::Resolver(source) => Some(source.to_string()),
        Home::File(owner) => Some(format!("the file with the owner {owner}")),
        Home::Cluster | Home::DnsKey(_) | Home::Machine(_) => None,
    }
}

/// The tags that people see: without those that mark a row of a resolver or of `apply`.
pub fn shown_tags(tags: &[String]) -> Vec<String> {
    let marks_home = |tag: Tag| tag.marks_following() || tag.owner().is_some();
    let is_shown = |text: &&String| !Tag::parse(text).is_ok_and(marks_home);
    tags.iter().filter(is_shown).cloned().collect()
}

/// The resolver or file of a row in the column LIVES IN.
pub(crate) fn home_cell(row: &Host) -> Option<String> {
    match row.home() {
        Home::Resolver(FollowedFrom::Node(node)) => Some(node.to_owned()),
        Home::Resolver(FollowedFrom::Router(router)) => Some(format!("router {router}")),
        Home::File(owner) => Some(format!("file {owner}")),
        Home::Cluster | Home::DnsKey(_) | Home::Machine(_) => None,
    }
}

/// The usual notation of a record, if its data is displayed in another one.
pub(crate) fn notation(row: &Host) -> Option<String> {
    let displayed = row.record()?.to_string();
    Some(row.data.notation()).filter(|notation| *notation != displayed)
}

/// The names of a row that have punycode, with their letters.
pub(crate) fn unicode(row: &Host) -> BTreeMap<String, String> {
    let star = if row.data.is_wildcard() { "*." } else { "" };
    let mut names = BTreeMap::new();
    for name in row.names() {
        if let Some(letters) = name.unicode() {
            names.insert(format!("{star}{name}"), format!("{star}{letters}"));
        }
    }
    names
}

impl HostView {
    /// The view for the commands about hosts, in which a wildcard has its address in the field of a host.
    pub fn as_host(row: &Host) -> Self {
        let view = Self::from(row);
        match wildcard_address(row) {
            Some(address) => Self {
                ip_address: address.to_string(),
                kind: None,
                data: None,
                ..view
            },
            None => view,
        }
    }

    /// The columns of CSV for these hosts: the optional ones only if a host needs them.
    pub fn fields(hosts: &[&Self]) -> Vec<&'static str> {
        let any = |has: fn(&Self) -> bool| hosts.iter().any(|host| has(host));
        let mut fields = Self::FIELDS.to_vec();
        let policies = hosts.iter().filter_map(|host| host.policy.as_ref());
        let columns = policies.map(PolicyRecord::columns).max();
        fields.extend(columns.unwrap_or_default().names());
        fields.extend(any(|host| host.ttl.is_some()).then_some("ttl"));
        fields.extend(any(|host| host.expires_at.is_some()).then_some("expires_at"));
        fields.extend(any(|host| host.mac.is_some()).then_some("mac"));
        if any(|host| host.kind.is_some()) {
            fields.extend(["type", "data"]);
        }
        fields
    }

    /// The address of a host, or the type and data of a record.
    pub fn value(&self) -> String {
        match self.kind.as_ref().zip(self.data.as_ref()) {
            Some((kind, data)) => format!("{kind} {}", self.notation.as_ref().unwrap_or(data)),
            None => self.ip_address.clone(),
        }
    }

    /// Its own TTL as text; empty without one.
    pub fn ttl_text(&self) -> String {
        self.ttl.map(|ttl| format!("{ttl} s")).unwrap_or_default()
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

    /// Where it is edited, as the object of "lives in".
    pub fn home(&self) -> &str {
        self.lives_in.as_deref().unwrap_or("the cluster")
    }

    /// Names and values for a table.
    pub fn pairs(&self) -> Vec<(&'static str, String)> {
        let mut pairs = vec![
            ("id", self.id.clone()),
            ("address", self.ip_address.clone()),
            ("hostname", self.hostname.clone()),
            ("aliases", self.aliases.join(" ")),
            ("tags", shown_tags(&self.tags).join(" ")),
            ("comment", or(self.comment.as_ref(), "")),
            ("state", self.state().to_owned()),
            ("version", self.version.clone()),
            ("created", self.created_at.clone()),
            ("updated", self.updated_at.clone()),
        ];
        pairs.extend(
            self.policy
                .is_some()
                .then(|| ("policy", self.policy_summary())),
        );
        let letters = self.unicode.values();
        pairs.extend(letters.map(|name| ("unicode", name.clone())));
        pairs.extend(self.ttl.map(|_| ("ttl", self.ttl_text())));
        pairs.extend(self.expires_at.clone().map(|time| ("expires", time)));
        pairs.extend(self.mac.clone().map(|mac| ("mac", mac)));
        pairs.extend(self.lives_in.clone().map(|source| ("lives in", source)));
        pairs
    }

    /// Whether the host is enabled, as one word.
    pub fn state(&self) -> &'static str {
        state(self.disabled)
    }

    /// Its policy in a few words; empty without one.
    pub fn policy_summary(&self) -> String {
        let policy = self.policy.as_ref();
        policy.map(failover::summary).unwrap_or_default()
    }

    /// The cell STATE of a table: the state, then the policy, the TTL and the end, which a terminal gets in short words.
    pub(crate) fn state_cell(&self, page: Page) -> String {
        let mut parts = vec![self.state().to_owned()];
        parts.extend(self.policy.as_ref().map(failover::summary));
        parts.extend(self.ttl.map(|_| format!("TTL {}", self.ttl_text())));
        parts.extend(self.expires_at.as_ref().map(|time| match page.width {
            Some(_) => format!("until {:.16} UTC", time.replace('T', " ")),
            None => format!("until {time}"),
        }));
        parts.join(", ")
    }
}

/// Whether a terminal has no room for a column of aliases beside the hostnames.
fn is_tight(hosts: &[Host], width: u16) -> bool {
    /// For tags, comment, state and all gaps.
    const REST: usize = 44;
    let (mut address, mut name, mut alias) = (0, 0, 0);
    for host in hosts {
        address = host.data.to_string().len().max(address);
        name = host.hostname.as_str().len().max(name);
        let lengths = host.aliases.iter().map(|it| it.as_str().len());
        alias = lengths.fold(alias, usize::max);
    }
    alias > 0 && address + name + alias + REST > usize::from(width)
}

fn texts(values: impl Iterator<Item = impl ToString>) -> Vec<String> {
    values.map(|value| value.to_string()).collect()
}

pub(crate) fn state(disabled: bool) -> &'static str {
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
        records(&HostView::fields(&[&self.0]), [self])
    }
}

/// Report of `host list` and `host search`. On a terminal the table has one line for each host, and no ids, versions and
/// empty columns. Hosts are converted one by one, because there may be 100,000.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hosts(pub Vec<Host>);

impl Hosts {
    fn views(&self) -> impl Iterator<Item = HostView> {
        self.0.iter().map(HostView::as_host)
    }

    /// The table with all text, which wraps on a narrow terminal.
    pub(crate) fn wrapped(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no hosts\n".to_owned();
        }
        let joins_names = page.width.is_some_and(|width| is_tight(&self.0, width));
        self.columns(joins_names, page).text(page)
    }

    fn columns(&self, joins_names: bool, page: Page) -> Table<'_, Host> {
        let name = |host: &Host| page.letters(&host.name().to_string());
        let aliases = |host: &Host| page.letters(&texts(host.aliases.iter()).join(" "));
        let table = Table::of(&self.0).fixed("ADDRESS", |host| &host.data);
        let table = if joins_names {
            table.flowing("NAMES", |host| format!("{} {}", name(host), aliases(host)))
        } else {
            table.fixed("HOSTNAME", name).flowing("ALIASES", aliases)
        };
        let table = match self.0.iter().any(|host| host.mac.is_some()) {
            true => table.spare("MAC", |host| or(host.mac, "")),
            false => table,
        };
        let table = if self.0.iter().any(|host| home_cell(host).is_some()) {
            table.fixed("LIVES IN", |host| or(home_cell(host), "cluster"))
        } else {
            table
        };
        let table = table
            .flowing("TAGS", |host| {
                shown_tags(&texts(host.tags.iter())).join(" ")
            })
            .flowing("COMMENT", |host| or(host.comment.as_ref(), ""))
            .flowing("STATE", |host| HostView::from(host).state_cell(page));
        match page.width {
            Some(_) => table.without_empty_columns(),
            None => table
                .fixed("VERSION", |host| host.version)
                .fixed("ID", |host| host.id),
        }
    }
}

impl Serialize for Hosts {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(self.views())
    }
}

impl Report for Hosts {
    fn table(&self, page: Page) -> String {
        if self.0.is_empty() || page.width.is_none() {
            return self.wrapped(page);
        }
        let optional = ["TAGS", "MAC", "COMMENT", "ALIASES"];
        let note = "shortened to fit; --wide shows everything";
        let text = self
            .columns(false, page)
            .one_line_each(page, &optional, note);
        text.unwrap_or_else(|| self.wrapped(page))
    }

    fn csv(&self) -> Vec<Vec<String>> {
        // One host for each optional field.
        let optional: [fn(&&Host) -> bool; 7] = [
            |host| PolicyColumns::of_host(host) == PolicyColumns::All,
            |host| PolicyColumns::of_host(host) == PolicyColumns::WithoutSend,
            |host| host.has_lists(),
            |host| host.policy.is_some(),
            |host| host.ttl.is_some(),
            |host| host.expires.is_some(),
            |host| host.mac.is_some(),
        ];
        let examples = optional.map(|has| self.0.iter().find(has).map(HostView::from));
        let examples: Vec<_> = examples.iter().flatten().collect();
        records(&HostView::fields(&examples), self.views())
    }
}
