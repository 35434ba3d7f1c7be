//! The report of `explain`: the answer of each node for a name, and why.

use super::{Answer, cell};
use crate::record::why_not_served;
use crate::status::{self, NodeStatus, ResolverState};
use crate::table::{Table, records};
use crate::{Page, Report, harmless};
use hosts::{Hostname, RecordType};
use proto::failover as pb;
use serde::Serialize;

/// Report of `explain`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Explanation {
    /// The hostname or alias.
    pub name: String,
    /// The revision that the answers are computed for.
    pub revision: u64,
    /// By node id.
    pub nodes: Vec<NodeAnswer>,
    /// Its DNS records, or those of the wildcard that covers it, as lines of a zone file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub records: Vec<String>,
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
}

impl Explanation {
    /// The report of this answer about `name`.
    pub fn new(name: &Hostname, message: pb::ExplainResponse) -> Self {
        let (revision, nodes, records) = (message.revision, message.nodes, message.records);
        // The type of the first record stands for all.
        let first = records.first().and_then(|entry| entry.record.as_ref());
        let kind: Option<RecordType> = first.and_then(|record| record.r#type.parse().ok());
        let records = records.into_iter().filter_map(|entry| {
            let record = entry.record?;
            Some(format!(
                "{} {} {}",
                entry.hostname, record.r#type, record.data
            ))
        });
        let records: Vec<_> = records.collect();
        let nodes = nodes.into_iter().map(|pb::NodeAnswer { node, answer }| {
            let node = status::node(node.unwrap_or_default());
            let unserved = kind
                .filter(|_| answer.is_some())
                .and_then(|kind| why_not_served(node.dns.as_ref(), &name.clone().into(), kind));
            let mut answer = NodeAnswer::new(node, answer.map(Answer::from), revision);
            let unserved = unserved.map(|cause| format!("its records are not served: {cause}"));
            answer.problem = answer.problem.or(unserved);
            answer
        });
        Self {
            name: name.to_string(),
            revision,
            nodes: nodes.collect(),
            records,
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
            true => ("no_hosts_file", "writes no hosts file"),
            false => ("unreachable", "does not answer"),
        };
        let answer = answer.unwrap_or_else(|| Answer {
            addresses: Vec::new(),
            why: why.to_owned(),
            explanation: explanation.to_owned(),
        });
        Self {
            dns: resolver.map(|resolver| resolver.state),
            dns_cell: node.dns(),
            node: node.name,
            site: node.site,
            answer,
            problem,
        }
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
                Some(problem) => format!("{}; {problem}", node.answer.explanation),
                None => node.answer.explanation.clone(),
            });
        let records = self.records.iter().map(|line| harmless(line) + "\n");
        table.text(page) + &records.collect::<String>()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = ["node", "site", "addresses", "dns", "why", "problem"];
        records(&fields, &self.nodes)
    }
}
