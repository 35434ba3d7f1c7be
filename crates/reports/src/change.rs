//! Reports of a committed change: the host, the revision, the request id, and with `--wait` the nodes.

use crate::comparison::ResolverWarning;
use crate::failure::Failure;
use crate::host::HostView;
use crate::status::{Publication, PublicationState, ResolverState};
use crate::table::records;
use crate::{Csv, Page, Report};
use hosts::{Host, Hostname};
use proto::cluster::Comparison;
use serde::Serialize;
use serde_json::Value;

/// The fields that all reports of a change share.
#[derive(Serialize, Clone, PartialEq, Debug, Default, utoipa::ToSchema)]
pub struct CommitInfo {
    /// The revision of the change; for a staged change, the revision on which its session is based.
    pub revision: u64,
    /// The id with which the change can be repeated safely.
    pub request_id: String,
    /// The edit session, if the change is only staged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub staged_in: Option<String>,
    /// The state of every node, with `--wait`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub published: Option<Vec<Publication>>,
    /// Whether the command has also waited for the resolvers.
    #[serde(skip)]
    pub asked_resolvers: bool,
    /// Where resolvers answer the names of the change otherwise than the cluster, by cause.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub resolver_warnings: Vec<ResolverWarning>,
    /// The drains that the change ends, and the failover names that it leaves without an address.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failover_warnings: Vec<String>,
    /// Why the change may not be what was meant. The reports of one host or record have this field themselves.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl CommitInfo {
    /// Adds the comparison of the names of the change. A resolver that does not give their data is not right.
    pub fn add_comparison(&mut self, compared: Result<Vec<Comparison>, Failure>) {
        let nodes = match compared {
            Ok(nodes) => nodes,
            Err(failure) => {
                self.resolver_warnings = vec![ResolverWarning::not_compared(&failure.message)];
                return;
            }
        };
        self.resolver_warnings = ResolverWarning::all(&nodes);
        for node in self.published.iter_mut().flatten() {
            let own = nodes.iter().filter(|it| it.id == node.id);
            let mut names = own.flat_map(|it| &it.names);
            if node.resolver == Some(ResolverState::Right)
                && let Some(lost) = names.find(|it| !it.cause.is_empty() && !it.is_answered)
            {
                node.resolver = Some(ResolverState::Wrong);
                node.problem = Some(format!("{}: {}", lost.name, lost.problem));
            }
        }
    }

    /// The texts of all warnings.
    pub fn warnings(&self) -> impl Iterator<Item = &str> {
        let compared = self.resolver_warnings.iter().map(|it| &it.message);
        self.warnings
            .iter()
            .chain(&self.failover_warnings)
            .chain(compared)
            .map(String::as_str)
    }

    /// The effect of the change, for the error message if the report cannot be written.
    pub fn fact(&self) -> String {
        fact(self.revision, self.staged_in.as_deref())
    }

    /// The end of the report's table: ` at revision 41` in a pipe, and a line for every node.
    pub fn tail(&self, page: Page) -> String {
        if let Some(session) = &self.staged_in {
            return format!(" in edit session {session}, for its owner only\n");
        }
        let mut text = page.in_pipe(format!(" at revision {}", self.revision)) + "\n";
        for node in self.published.iter().flatten() {
            let (result, revision) = (node.result, node.revision);
            let file = page.in_pipe(format!(", file at revision {revision}"));
            let state = match result {
                PublicationState::Published => format!("published{file}"),
                PublicationState::Unreachable => "unreachable, not waited for".to_owned(),
                PublicationState::Failed => "cannot write its file".to_owned(),
                PublicationState::Pending => "not yet published".to_owned(),
                PublicationState::Unknown => "in a state unknown to this version".to_owned(),
            };
            text.push_str(&format!("  {}: {state}", node.name));
            let mut differing = self.resolver_warnings.iter().flat_map(|it| &it.nodes);
            text.push_str(match node.resolver {
                Some(ResolverState::Right) if differing.any(|name| *name == node.name) => {
                    ", but its resolver differs from the cluster"
                }
                Some(ResolverState::Right) => ", and its resolver answers",
                Some(ResolverState::Wrong) => ", but its resolver is wrong",
                Some(_) => ", but its resolver does not answer it yet",
                None if self.asked_resolvers && result == PublicationState::Published => {
                    ", checks no resolver"
                }
                None => "",
            });
            if let Some(problem) = &node.problem {
                text.push_str(&format!(" ({problem})"));
            }
            text.push('\n');
        }
        for router in self.published.iter().flatten().flat_map(|it| &it.routers) {
            let state = match (router.state, &router.problem) {
                (ResolverState::Right, _) => "answers the names that it gets",
                (_, Some(problem)) => problem,
                (_, None) => "does not answer it yet",
            };
            text.push_str(&format!("  router {}: {state}\n", router.name));
        }
        text
    }
}

fn fact(revision: u64, staged_in: Option<&str>) -> String {
    match staged_in {
        Some(session) => format!("it is staged in edit session {session}"),
        None => format!("revision {revision} is committed"),
    }
}

/// [`CommitInfo::fact`] of the commit in the JSON of a report; `None` if it has no commit.
pub(crate) fn fact_in(report: &Value) -> Option<String> {
    let staged_in = report.get("staged_in").and_then(Value::as_str);
    Some(fact(report.get("revision")?.as_u64()?, staged_in))
}

/// The columns of a [`CommitInfo`] in CSV.
pub(crate) const COMMIT_KEYS: [&str; 4] = ["revision", "request_id", "published", "staged_in"];

/// The CSV of a change: its own fields, then those of [`CommitInfo`].
pub fn commit_records(fields: &[&str], report: &impl Serialize) -> Vec<Vec<String>> {
    records(&[fields, &COMMIT_KEYS].concat(), [report])
}

/// The effect of a command on a host.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The host is new.
    Added,
    /// An existing host was addressed.
    Updated,
    /// The host had these values before.
    Unchanged,
}

impl Outcome {
    /// The table of a report about this host or record.
    pub(crate) fn sentence(self, row: &str, id: &str, done: &CommitInfo, page: Page) -> String {
        let row = format!("{row}{}", page.in_pipe(format!(" ({id})")));
        let tail = done.tail(page);
        match self {
            Self::Added => format!("added {row}{tail}"),
            Self::Updated => format!("updated {row}{tail}"),
            Self::Unchanged => format!("no change: {row} already has these values{tail}"),
        }
    }
}

/// Report of `host rename`.
#[derive(Serialize, Clone, PartialEq, Debug)]
pub struct Renamed {
    old_hostname: String,
    hostname: String,
    /// The address of each renamed host.
    ip_addresses: Vec<String>,
    /// The aliases of these hosts after the change.
    aliases: Vec<String>,
    #[serde(flatten)]
    done: CommitInfo,
}

impl Renamed {
    /// The report for `hosts`, as they were before the change.
    pub fn new(old: &Hostname, new: &Hostname, hosts: &[Host], done: CommitInfo) -> Self {
        let mut aliases = std::collections::BTreeSet::new();
        for host in hosts {
            aliases.extend(
                host.aliases_after_rename(new)
                    .iter()
                    .map(Hostname::to_string),
            );
        }
        Self {
            old_hostname: old.to_string(),
            hostname: new.to_string(),
            ip_addresses: hosts.iter().map(|host| host.data.to_string()).collect(),
            aliases: aliases.into_iter().collect(),
            done,
        }
    }
}

impl Report for Renamed {
    const CSV: Csv = Csv::Change(&["old_hostname", "hostname", "ip_addresses", "aliases"]);

    fn table(&self, page: Page) -> String {
        let mut details = self.ip_addresses.join(", ");
        if !self.aliases.is_empty() {
            details += &format!("; also named {}", self.aliases.join(", "));
        }
        format!(
            "renamed {} to {} ({details}){}",
            page.letters(&self.old_hostname),
            page.letters(&self.hostname),
            self.done.tail(page)
        )
    }
}

/// Report of `host add` and `host update`. In JSON, the fields of the host and the commit are on one level.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct Changed {
    /// The kind of change.
    #[serde(skip)]
    pub outcome: Outcome,
    /// The host after the change.
    #[serde(flatten)]
    pub host: HostView,
    /// Whether this command changed anything.
    pub changed: bool,
    /// The commit of the change.
    #[serde(flatten)]
    pub done: CommitInfo,
    /// Why the change may not be what was meant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl Changed {
    /// The report of this answer.
    pub fn new(outcome: Outcome, host: HostView, done: CommitInfo) -> Self {
        Self {
            outcome,
            host,
            changed: outcome != Outcome::Unchanged,
            done,
            warnings: Vec::new(),
        }
    }
}

impl Report for Changed {
    fn done(&self) -> Option<String> {
        Some(self.done.fact())
    }

    fn table(&self, page: Page) -> String {
        let host = &self.host;
        let row = format!("{} {}", page.letters(&host.hostname), host.ip_address);
        self.outcome.sentence(&row, &host.id, &self.done, page)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let mut fields = HostView::fields(&[&self.host]);
        fields.push("changed");
        commit_records(&fields, self)
    }
}

/// Report of `host delete`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct Deleted {
    /// The id of the host; `None` if there was no such host.
    pub id: Option<String>,
    /// The name or id on the command line.
    #[serde(skip)]
    pub named: String,
    /// Whether a host was deleted.
    pub deleted: bool,
    /// The commit, if a host was deleted.
    #[serde(flatten)]
    #[schema(value_type = CommitInfo)]
    pub done: Option<CommitInfo>,
    /// The records that have lost their target.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl Report for Deleted {
    const CSV: Csv = Csv::Change(&["id", "deleted"]);

    fn table(&self, page: Page) -> String {
        let named = page.letters(&self.named);
        match &self.done {
            Some(done) => format!("deleted {named}{}", done.tail(page)),
            None => format!("there is no {named}: nothing to delete\n"),
        }
    }
}
