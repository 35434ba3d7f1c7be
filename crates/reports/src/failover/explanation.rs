//! The report of `explain`: the answer of each node for a name, why, and what its resolver answers.

use super::{Answer, AnswerReason, cell};
use crate::comparison::{ComparedAnswer, ComparedName, ResolverWarning};
use crate::failure::Failure;
use crate::status::{self, NodeStatus, ResolverState};
use crate::table::{Table, records};
use crate::{Page, Report, escape_controls};
use hosts::{FollowedFrom, Host, RecordName, Timestamp, sort};
use proto::cluster::{Comparison, FollowedResolver};
use proto::failover as pb;
use serde::Serialize;
use std::collections::BTreeSet;

/// Report of `explain`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Explanation {
    /// The name.
    pub name: String,
    /// The revision that the answers are computed for.
    pub revision: u64,
    /// By node id.
    pub nodes: Vec<NodeAnswer>,
    /// Its DNS records, or those of the wildcard that covers it, as lines of a zone file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub records: Vec<String>,
    /// The routers that a node looks after.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub routers: Vec<RouterComparison>,
    /// The causes of differences, for the lines below the table.
    #[serde(skip)]
    warnings: Vec<ResolverWarning>,
    /// A line for each name of the answer that follows a resolver.
    #[serde(skip)]
    homes: BTreeSet<String>,
    /// A line for each entry with the name that is outdated, or that a resolver has disabled lately.
    #[serde(skip)]
    entries: Vec<String>,
}

/// What one node publishes for a name.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct NodeAnswer {
    /// The node's name.
    pub node: String,
    /// Its site.
    pub site: Option<String>,
    /// The answer at the revision of the report. Without addresses, `why` may also be `unreachable` or `no_hosts_file`.
    #[serde(flatten)]
    pub answer: Answer,
    /// The state of its resolver check; `None` if it has none.
    pub dns: Option<ResolverState>,
    /// The same as a cell of the table.
    #[serde(skip)]
    dns_cell: String,
    /// Why its hosts file or its resolver may have another answer.
    pub problem: Option<String>,
    /// What the cluster and the resolver answer on this node now; `None` if the node does not tell.
    pub comparison: Option<ComparedName>,
    /// Why no resolver was asked. That is no difference.
    pub not_compared: Option<String>,
}

/// What the cluster and a router answer for a name.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct RouterComparison {
    /// The router's name.
    pub router: String,
    /// Both answers; `None` if the router was not asked.
    pub comparison: Option<ComparedName>,
    /// Why it was not asked. That is no difference.
    pub not_compared: Option<String>,
}

impl Explanation {
    /// The report of this answer about `name`, and of the comparison of that name.
    pub fn new(
        name: &RecordName,
        message: pb::ExplainResponse,
        compared: Result<Vec<Comparison>, Failure>,
    ) -> Self {
        let (revision, nodes, records) = (message.revision, message.nodes, message.records);
        let (mut compared, absent) = match compared {
            Ok(nodes) => (nodes, "it is no member".to_owned()),
            Err(failure) => (Vec::new(), failure.message),
        };
        let rows = records.iter().cloned().flat_map(Host::try_from);
        let homes = rows.filter_map(|row| home(&row.name(), &row)).collect();
        let records = records.into_iter().filter_map(|entry| {
            let record = entry.record?;
            Some(format!(
                "{} {} {}",
                entry.hostname, record.r#type, record.data
            ))
        });
        let records: Vec<_> = records.collect();
        let mut outdated = Vec::new();
        let nodes = nodes.into_iter().map(|pb::NodeAnswer { node, answer }| {
            let node = node.unwrap_or_default();
            let mut is_outdated = false;
            for followed in &node.following {
                if followed.outdated_names.contains(&name.to_string()) {
                    is_outdated |= followed.router.is_empty();
                    let resolver = resolver_of(&node, followed);
                    outdated.push(format!("{resolver} still has an outdated entry for {name}"));
                }
            }

            let node = status::node(node);
            let own = compared.iter().find(|it| it.id == node.id);
            let mut answer = NodeAnswer::new(node, answer.map(Answer::from), revision);
            answer.not_compared = status::some(own.map_or(&absent, |it| &it.not_compared).clone());
            answer.comparison = own.and_then(|it| Some(it.names.first()?.clone().into()));
            let mut rows = answer.comparison.iter().flat_map(|it| &it.answers);
            if let Some(state) = answer
                .dns
                .as_mut()
                .filter(|it| **it != ResolverState::Wrong)
            {
                if is_outdated || rows.any(|row| row.differs) {
                    *state = ResolverState::Wrong;
                }
                // Other names that differ do not concern this one.
                state.as_str().clone_into(&mut answer.dns_cell);
            }
            answer.problem = answer
                .problem
                .clone()
                .or_else(|| answer.difference().cloned());
            answer
        });
        let mut nodes: Vec<_> = nodes.collect();
        name_sites(&mut nodes);
        let mut asked = Vec::from_iter(compared.iter().flat_map(|it| &it.routers).cloned());
        sort::by(&mut asked, |a, b| a.name.cmp(&b.name));
        // Two nodes look after a router during a hand-over.
        asked.dedup_by(|a, b| a.name == b.name);
        let routers = asked.iter().map(|it| RouterComparison {
            router: it.name.clone(),
            comparison: it.names.first().cloned().map(Into::into),
            not_compared: status::some(it.not_compared.clone()),
        });
        let routers = routers.collect();
        compared.extend(asked);
        Self {
            name: name.to_string(),
            revision,
            nodes,
            records,
            routers,
            warnings: ResolverWarning::all(&compared),
            homes,
            entries: outdated,
        }
    }

    /// Adds the entries with this name that the followed resolvers of the `nodes` have disabled.
    pub fn add_disabled(&mut self, nodes: &[proto::cluster::NodeStatus]) {
        for node in nodes {
            for followed in &node.following {
                let resolver = resolver_of(node, followed);
                let entries = followed.disabled.iter();
                for entry in entries.filter(|entry| entry.names.contains(&self.name)) {
                    self.entries.push(format!(
                        "{resolver} disabled `{}` in {} at {}",
                        entry.text,
                        entry.place,
                        Timestamp::from_millis(entry.unix_millis)
                    ));
                }
            }
        }
    }

    /// Adds the resolvers that the `hosts` with this name follow.
    pub fn add_homes(&mut self, name: &RecordName, hosts: &[Host]) {
        let named = hosts
            .iter()
            .filter(|host| host.record_sets().any(|set| set.name == *name));
        self.homes.extend(named.filter_map(|host| home(name, host)));
    }
}

fn resolver_of<'a>(
    node: &'a proto::cluster::NodeStatus,
    followed: &'a FollowedResolver,
) -> FollowedFrom<'a> {
    if followed.router.is_empty() {
        FollowedFrom::Node(&node.name)
    } else {
        FollowedFrom::Router(&followed.router)
    }
}

fn home(name: &RecordName, row: &Host) -> Option<String> {
    let source = row.followed_from()?;
    if row.is_movable() {
        return Some(format!(
            "{name} lives in {source}: edit it there, or here to move it to the cluster"
        ));
    }
    Some(format!("{name} lives in {source}: edit it there"))
}

/// Adds the reason to each node without an address, if only other sites have one.
fn name_sites(nodes: &mut [NodeAnswer]) {
    let served = nodes.iter().filter(|it| !it.answer.addresses.is_empty());
    let sites = sort::set(served.map(|it| it.site.clone()));
    let places = sites.iter().map(|site| match site {
        Some(site) => format!("of the site {site}"),
        None => "without a site".to_owned(),
    });
    let places = places.collect::<Vec<_>>().join(" and ");
    for node in nodes
        .iter_mut()
        .filter(|node| node.answer.why == AnswerReason::NoAddress)
    {
        if !sites.is_empty() && !sites.contains(&node.site) {
            node.answer.explanation = format!("only the nodes {places} have an address for it");
        }
    }
}

impl NodeAnswer {
    fn new(node: NodeStatus, answer: Option<Answer>, revision: u64) -> Self {
        let resolver = node.resolver.as_ref();
        let problem = match (&answer, &node.published) {
            (None, _) => node.problem.clone(),
            (_, Some(file)) if file.error.is_some() => file.error.clone(),
            (_, Some(file)) if file.revision < revision => {
                Some(format!("its file is still at revision {}", file.revision))
            }
            (_, None) if revision > 0 => Some("it has not written its file yet".to_owned()),
            _ => resolver.and_then(|resolver| resolver.problem.clone()),
        };
        let (why, explanation) = match node.reachable {
            true => (AnswerReason::NoHostsFile, "writes no hosts file"),
            false => (AnswerReason::Unreachable, "does not answer"),
        };
        let answer = answer.unwrap_or_else(|| Answer {
            why,
            explanation: explanation.to_owned(),
            ..Answer::default()
        });
        Self {
            dns: resolver.map(|resolver| resolver.state),
            dns_cell: node.dns(),
            node: node.name,
            site: node.site,
            answer,
            problem,
            comparison: None,
            not_compared: None,
        }
    }

    /// The cause of a difference in words.
    fn difference(&self) -> Option<&String> {
        self.comparison.as_ref()?.problem.as_ref()
    }
}

/// The cell of the column CAUSE.
fn cause(
    name: Option<&ComparedName>,
    not_compared: Option<&String>,
    answer: &ComparedAnswer,
) -> String {
    match (name.and_then(|it| it.cause.as_ref()), not_compared) {
        (Some(cause), _) if answer.differs || answer.resolver.is_none() => cause.clone(),
        (_, Some(why)) => format!("not compared: {why}"),
        _ => "-".to_owned(),
    }
}

impl Report for Explanation {
    fn table(&self, page: Page) -> String {
        let table = Table::of(&self.nodes)
            .fixed("NODE", |node| &node.node)
            .fixed("SITE", |node| cell(node.site.as_ref()))
            .fixed("ANSWER", |node| cell(Some(node.answer.addresses.join(" "))))
            .fixed("DNS", |node| &node.dns_cell)
            .flowing("WHY", |node| match &node.problem {
                Some(problem) if Some(problem) != node.difference() => {
                    format!("{}; {problem}", node.answer.explanation)
                }
                _ => node.answer.explanation.clone(),
            });
        let unknown = [ComparedAnswer::default()];
        let mut rows = Vec::new();
        let nodes = self
            .nodes
            .iter()
            .map(|it| (it.node.clone(), &it.comparison, &it.not_compared));
        let routers = self.routers.iter().map(|it| {
            (
                format!("router {}", it.router),
                &it.comparison,
                &it.not_compared,
            )
        });
        for (asked, name, why) in nodes.chain(routers) {
            let answers = name.as_ref().map(|it| it.answers.as_slice());
            let answers = answers.filter(|it| !it.is_empty()).unwrap_or(&unknown);
            let row = |answer| {
                (
                    asked.clone(),
                    answer,
                    cause(name.as_ref(), why.as_ref(), answer),
                )
            };
            rows.extend(answers.iter().map(row));
        }
        let compared = Table::of(&rows)
            .fixed("NODE", |(asked, ..)| asked)
            .fixed("TYPE", |(_, answer, _)| cell(Some(&answer.kind)))
            .flowing("CLUSTER", |(_, answer, _)| cell(Some(&answer.cluster)))
            .flowing("RESOLVER", |(_, answer, _)| cell(answer.resolver.as_ref()))
            .flowing("CAUSE", |(.., cause)| cause);
        let line = |text: &String| escape_controls(text) + "\n";
        let mut text = table.text(page);
        text.extend(self.records.iter().map(line));
        text.extend(self.homes.iter().chain(&self.entries).map(line));
        text += &format!("\n{}", compared.text(page));
        text.extend(self.warnings.iter().map(|it| line(&it.message)));
        text
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = ["node", "site", "addresses", "dns", "why", "problem"];
        records(&fields, &self.nodes)
    }

    fn quotes_commands(&self) -> bool {
        // The tables and the warnings repeat the data of records.
        self.records.is_empty()
    }
}
