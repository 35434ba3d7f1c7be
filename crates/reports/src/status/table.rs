//! The report of `cluster status`: a row for every node, and a verdict.

use crate::status::{NodeStatus, Status, ThirdVote};
use crate::table::{Columns, Tint, columns, fits, header, pairs, tinted};
use crate::{Page, Report};

mod hooks;
mod sinks;

impl Report for Status {
    /// A row for every node, or several lines for each one on a narrow terminal.
    fn table(&self, page: Page) -> String {
        let (mut names, has_dns) = (COLUMNS.to_vec(), self.has_resolver_check());
        names.extend(has_dns.then_some("DNS"));
        names.extend(self.has_leases().then_some("LEASES"));
        let row = |node: &NodeStatus| {
            row(node, page)
                .into_iter()
                .chain(has_dns.then(|| node.dns()))
                .chain(self.has_leases().then(|| node.leases_cell()))
                .collect()
        };
        let rows: Vec<Vec<_>> = self.nodes.iter().map(row).collect();
        let unbound = Page {
            width: None,
            ..page
        };
        let layout = Columns {
            header: &names,
            flowing: &[],
            spare: &[],
        };
        let mut text = columns(unbound, layout, rows.clone());
        if !fits(&text, page) {
            let blocks = rows
                .into_iter()
                .map(|row| pairs(page, names.iter().copied().zip(row).collect()));
            text = blocks.collect::<Vec<_>>().join("\n");
        }
        text.push_str(&hooks::table(&self.nodes, page));
        text.push_str(&sinks::table(&self.nodes, page));
        text.push_str(&self.remarks());
        text.push_str(&self.verdict_line(page));
        text
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let mut names = header(&[
            "id",
            "name",
            "address",
            "role",
            "reachable",
            "problem",
            "term",
            "last_log_index",
            "applied",
            "revision",
            "digest",
            "published_revision",
            "published_sha256",
            "published_error",
            "certificate_expires_at",
            "version",
            "hosts",
            "failed_hooks",
            "failing_sinks",
        ]);
        let has_dns = self.has_resolver_check();
        names.extend(has_dns.then(|| "dns".to_owned()));
        let row = |node: &NodeStatus| {
            let state = node
                .resolver
                .as_ref()
                .map_or("", |check| check.state.as_str());
            csv_row(node)
                .into_iter()
                .chain(has_dns.then(|| state.to_owned()))
                .collect()
        };
        std::iter::once(names)
            .chain(self.nodes.iter().map(row))
            .collect()
    }
}

const COLUMNS: [&str; 11] = [
    "NODE",
    "ADDRESS",
    "ROLE",
    "REACHABLE",
    "TERM",
    "LOG",
    "APPLIED",
    "PUBLISHED",
    "FILE SHA-256",
    "CERT UNTIL",
    "VERSION",
];

impl Status {
    /// Whether the table and CSV have the column DNS. Scripts for clusters without a check keep their columns.
    fn has_resolver_check(&self) -> bool {
        self.nodes.iter().any(|node| node.resolver.is_some())
    }

    /// The third vote and the problems of the nodes, each after an empty line.
    pub(super) fn remarks(&self) -> String {
        let mut text = String::new();
        if let Some(third_vote) = &self.third_vote {
            text.push_str(&format!("\nthird vote: {}\n", holder(third_vote)));
        }
        let problems: String = self
            .nodes
            .iter()
            .flat_map(problems)
            .map(|(name, problem)| format!("{name}: {problem}\n"))
            .chain(super::dns_port::different_zones(&self.nodes).map(|line| line + "\n"))
            .collect();
        if !problems.is_empty() {
            text.push('\n');
            text.push_str(&problems);
        }
        text
    }

    pub(super) fn verdict_line(&self, page: Page) -> String {
        let word = match self.is_leaderless() {
            true => "no leader yet",
            false => self.verdict,
        };
        let word = tinted(Tint::of_verdict(self.verdict), word, page);
        match self.explanation.as_str() {
            "" => format!("\n{word}\n"),
            explanation => format!("\n{word}: {explanation}\n"),
        }
    }

    /// Whether all nodes answer and only a leader is missing, which an election fixes.
    fn is_leaderless(&self) -> bool {
        let can_vote = |node: &NodeStatus| {
            let suspended = node.memory.as_ref().is_some_and(|memory| memory.suspended);
            node.reachable && !suspended
        };
        let mut nodes = self.nodes.iter();
        self.verdict == "no quorum" && nodes.all(|node| can_vote(node) && node.role != "leader")
    }
}

fn row(node: &NodeStatus, page: Page) -> Vec<String> {
    // The answering node has no current values of an unreachable one.
    let known = |text: String| if node.reachable { text } else { "-".to_owned() };
    let published = node.published.as_ref();
    vec![
        node.name.clone(),
        node.address.clone(),
        known(node.role.to_owned()),
        if node.reachable { "yes" } else { "no" }.to_owned(),
        known(node.term.to_string()),
        known(node.last_log_index.to_string()),
        known(node.applied.to_string()),
        known(published.map_or_else(
            || "-".to_owned(),
            |file| match file.error {
                None => file.revision.to_string(),
                Some(_) => format!("{} (failed)", file.revision),
            },
        )),
        known(published.map_or_else(|| "-".to_owned(), |file| hash(&file.sha256, page))),
        known(
            node.certificate_expires_at
                .map_or_else(|| "-".to_owned(), |time| day(&time.to_string())),
        ),
        known(node.version.clone()),
    ]
}

/// Who has the third vote, and since when that is known.
fn holder(third_vote: &ThirdVote) -> String {
    let ThirdVote {
        state,
        held_by,
        since,
        seen_at,
        ..
    } = third_vote;
    match (held_by, since, seen_at) {
        (Some(holder), Some(since), _) => format!("{holder}, since {since}"),
        (_, _, Some(seen_at)) => format!("{state}, seen {seen_at}"),
        _ => (*state).to_owned(),
    }
}

/// The problems of a node, below the table, because they are too long for a cell.
fn problems(node: &NodeStatus) -> impl Iterator<Item = (&str, String)> {
    let file = node.published.iter();
    let file = file.flat_map(|file| file.error.iter().chain(&file.warnings));
    let what = node.problem.iter().chain(file);
    let what = what.chain(&node.health_port_problem);
    let what = what.chain(&node.web_problem);
    let dns_port = node.dns.iter().flat_map(|port| &port.problem);
    let leases = node.leases.iter();
    let leases = leases.flat_map(|leases| leases.problem.iter().chain(&leases.warnings));
    let what = what.chain(dns_port).chain(leases).cloned();
    what.chain(hooks::problems(node))
        .chain(sinks::problems(node))
        .map(|problem| (node.name.as_str(), problem))
}

/// The first 12 digits of a hash on a terminal, all of them in a pipe.
fn hash(hex: &str, page: Page) -> String {
    match page.width {
        Some(_) => hex.chars().take(12).collect(),
        None => hex.to_owned(),
    }
}

/// The date of an RFC 3339 time.
fn day(time: &str) -> String {
    time.split('T').next().unwrap_or(time).to_owned()
}

fn csv_row(node: &NodeStatus) -> Vec<String> {
    let published = node.published.as_ref();
    vec![
        node.id.to_string(),
        node.name.clone(),
        node.address.clone(),
        node.role.to_owned(),
        node.reachable.to_string(),
        node.problem.clone().unwrap_or_default(),
        node.term.to_string(),
        node.last_log_index.to_string(),
        node.applied.to_string(),
        node.revision.to_string(),
        node.digest.clone(),
        published.map_or_else(String::new, |file| file.revision.to_string()),
        published.map_or_else(String::new, |file| file.sha256.clone()),
        published
            .and_then(|file| file.error.clone())
            .unwrap_or_default(),
        node.certificate_expires_at
            .map_or_else(String::new, |time| time.to_string()),
        node.version.clone(),
        node.hosts.to_string(),
        hooks::failed(node),
        node.sinks.failing.to_string(),
    ]
}
