//! The report of `cluster status`: a row for every node, and a verdict.

use super::{Role, Verdict};
use crate::status::{
    Backups, Destinations, DnsState, ListedProblem, NodeStatus, Published, Resolver, RouterState,
    Status, ThirdVote, Vips,
};
use crate::table::{Table, Tint, or, tinted};
use crate::{Page, Report};
use findings::Code;
use hosts::Timestamp;
use std::fmt::Display;

mod hooks;
mod sinks;

/// How the lines below the tables are printed.
#[derive(Copy, Clone)]
pub(super) struct Style {
    /// Whether the consequences of a problem are listed, and not only counted.
    pub(super) lists_effects: bool,
    /// Whether the verdict may speak of the quorum and the leader.
    pub(super) shows_votes: bool,
    /// The length above which a remedy has a line for each clause.
    pub(super) width: usize,
}

impl Style {
    /// For `--wide`, and for scripts, which expect a remedy on one line.
    const FULL: Self = Self {
        lists_effects: true,
        shows_votes: true,
        width: usize::MAX,
    };
}

impl Report for Status {
    /// A row for every node, or several lines for each one on a narrow terminal.
    fn table(&self, page: Page) -> String {
        let mut text = match self.dns.addresses.is_empty() {
            true => String::new(),
            false => self.dns_line(page),
        };
        text.push_str(&self.node_table(page).text_or_blocks(page));
        text.push_str(&self.router_table(page));
        text.push_str(&hooks::table(&self.nodes, page));
        text.push_str(&sinks::table(&self.nodes, page));
        let backups = self.backup.as_ref().filter(|it| it.last.is_some());
        text.push_str(&self.settings(backups));
        text.push_str(&self.remarks(Style::FULL));
        text.push_str(&self.verdict_line(page, Style::FULL));
        text
    }

    fn quotes_commands(&self) -> bool {
        self.nodes
            .iter()
            .all(|node| node.has_sudo || !node.reachable)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let file = |node: &NodeStatus, value: fn(&Published) -> String| {
            or(node.published.as_ref().map(value), "")
        };
        let state = |check: &Resolver| check.state.as_str();
        Table::of(&self.nodes)
            .fixed("id", |node| node.id)
            .fixed("name", |node| &node.name)
            .fixed("address", |node| &node.address)
            .fixed("role", |node| node.role)
            .fixed("reachable", |node| node.reachable)
            .fixed("problem", |node| or(node.problem.as_ref(), ""))
            .fixed("term", |node| node.term)
            .fixed("last_log_index", |node| node.last_log_index)
            .fixed("applied", |node| node.applied)
            .fixed("revision", |node| node.revision)
            .fixed("digest", |node| &node.digest)
            .fixed("published_revision", |node| {
                file(node, |it| it.revision.to_string())
            })
            .fixed("published_sha256", |node| {
                file(node, |it| it.sha256.clone())
            })
            .fixed("published_error", |node| {
                file(node, |it| or(it.error.as_ref(), ""))
            })
            .fixed("certificate_expires_at", |node| {
                or(node.certificate_expires_at, "")
            })
            .fixed("version", |node| &node.version)
            .fixed("hosts", |node| node.hosts)
            .fixed("failed_hooks", hooks::failed)
            .fixed("failing_sinks", |node| node.sinks.failing)
            .fixed("dns", |node| node.resolver.as_ref().map_or("", state))
            .csv()
    }
}

impl Status {
    fn node_table(&self, page: Page) -> Table<'_, NodeStatus> {
        let revision = |file: &Published| match file.error {
            None => file.revision.to_string(),
            Some(_) => format!("{} (failed)", file.revision),
        };
        let sha256 = |file: &Published| hash(&file.sha256, page);
        let mut table = Table::of(&self.nodes)
            .fixed("NODE", |node| &node.name)
            .fixed("ADDRESS", |node| &node.address)
            .fixed("ROLE", known(|node| Some(node.role)))
            .fixed(
                "REACHABLE",
                |node| if node.reachable { "yes" } else { "no" },
            )
            .fixed("TERM", known(|node| Some(node.term)))
            .fixed("LOG", known(|node| Some(node.last_log_index)))
            .fixed("APPLIED", known(|node| Some(node.applied)))
            .fixed(
                "PUBLISHED",
                known(|node| node.published.as_ref().map(revision)),
            )
            .fixed(
                "FILE SHA-256",
                known(|node| node.published.as_ref().map(sha256)),
            )
            .fixed(
                "CERT UNTIL",
                known(|node| node.certificate_expires_at.map(day)),
            )
            .fixed("VERSION", known(|node| Some(node.version.clone())));
        if self.has_resolver_check() {
            table = table.fixed("DNS", NodeStatus::dns);
        }
        if self.has_leases() {
            table = table.fixed("LEASES", NodeStatus::leases_cell);
        }
        table
    }

    /// Whether DNS works, and an empty line.
    pub(super) fn dns_line(&self, page: Page) -> String {
        let line = crate::wrap::wrapped(&self.dns.line, page.width.map_or(usize::MAX, usize::from));
        let verdict = match self.dns.state {
            DnsState::Works => Verdict::Healthy,
            DnsState::Impaired => Verdict::Degraded,
            DnsState::Fails => Verdict::NoQuorum,
            DnsState::Unknown => return line + "\n",
        };
        tinted(Tint::of_verdict(verdict), line.trim_end(), page) + "\n\n"
    }

    /// The routers, and then the access points.
    pub fn routers_and_access_points(&self) -> Vec<RouterState> {
        [self.routers.as_slice(), &self.access_points].concat()
    }

    /// The routers after an empty line, if there are any.
    pub(super) fn router_table(&self, page: Page) -> String {
        let rows = self.routers_and_access_points();
        if rows.is_empty() {
            return String::new();
        }
        format!("\n{}", RouterState::table(&rows).text(page))
    }

    /// Whether the table has the column DNS.
    fn has_resolver_check(&self) -> bool {
        self.nodes.iter().any(|node| node.resolver.is_some())
    }

    /// The lines about virtual addresses, destinations and the last backup.
    pub(super) fn settings(&self, backups: Option<&Backups>) -> String {
        let last = backups.map(|it| format!("last backup: {}\n", it.last_text()));
        Vips::of(&self.nodes).lines()
            + &Destinations::line(&self.destinations)
            + &last.unwrap_or_default()
    }

    /// The third vote and the problems of the nodes, each after an empty line.
    pub(super) fn remarks(&self, style: Style) -> String {
        let mut text = String::new();
        if let Some(third_vote) = &self.third_vote {
            text.push_str(&format!("\ntiebreaker: {}\n", holder(third_vote)));
        }
        let problems: String = self
            .nodes
            .iter()
            .flat_map(|node| problems(node, self, style))
            .map(|(name, problem)| format!("{name}: {problem}\n"))
            .chain(super::dns_port::different_zones(&self.nodes).map(|line| line + "\n"))
            .chain(super::dns_port::closed_at_vip(&self.nodes).map(|line| line + "\n"))
            .chain(
                self.routers
                    .iter()
                    .chain(&self.access_points)
                    .filter_map(|it| Some(it.warning()? + "\n")),
            )
            .collect();
        if !problems.is_empty() {
            text.push('\n');
            text.push_str(&problems);
        }
        text
    }

    pub(super) fn verdict_line(&self, page: Page, style: Style) -> String {
        let word = match self.verdict {
            Verdict::NoQuorum if !style.shows_votes => "read-only",
            _ if self.is_leaderless() => "no leader yet",
            verdict => verdict.as_str(),
        };
        let word = tinted(Tint::of_verdict(self.verdict), word, page);
        // A healthy cluster has its own words before the problems.
        let mut causes = ListedProblem::causes(&self.problems).peekable();
        let first = match causes.next_if(|(it, _)| it.degrades) {
            Some((first, effects)) => first.lines(&effects, style),
            None if !self.problems.is_empty() => findings::all_answer(self.nodes.len()) + "\n",
            None if self.explanation.is_empty() => return format!("\n{word}\n"),
            None => format!("{}\n", self.explanation),
        };
        let others = causes.map(|(it, effects)| {
            let level = if it.degrades { "degraded" } else { "warning" };
            format!(
                "{}: {}",
                tinted(Tint::of_verdict(Verdict::Degraded), level, page),
                it.lines(&effects, style)
            )
        });
        format!("\n{word}: {first}{}", String::from_iter(others))
    }

    /// Whether all nodes answer and only a leader is missing, which an election fixes.
    fn is_leaderless(&self) -> bool {
        let can_vote = |node: &NodeStatus| {
            let suspended = node.memory.as_ref().is_some_and(|memory| memory.suspended);
            node.reachable && !suspended
        };
        let mut nodes = self.nodes.iter();
        self.verdict == Verdict::NoQuorum
            && nodes.all(|node| can_vote(node) && node.role != Role::Leader)
    }
}

/// A cell that is `-` without a value. The answering node has no current values of an unreachable one.
fn known<C: Display>(value: impl Fn(&NodeStatus) -> Option<C>) -> impl Fn(&NodeStatus) -> String {
    move |node| or(value(node).filter(|_| node.reachable), "-")
}

/// Who has the third vote, and since when that is known.
fn holder(third_vote: &ThirdVote) -> String {
    let state = third_vote.state;
    match (&third_vote.held_by, third_vote.since, third_vote.seen_at) {
        (Some(holder), Some(since), _) => format!("{holder}, since {}", since.short()),
        (_, _, Some(seen_at)) => format!("{state}, seen {}", seen_at.short()),
        _ => state.to_owned(),
    }
}

/// The problems of a node, below the table, because they are too long for a cell.
fn problems<'a>(
    node: &'a NodeStatus,
    status: &'a Status,
    style: Style,
) -> impl Iterator<Item = (&'a str, String)> {
    let file = node.published.iter();
    let file = file.flat_map(|file| file.error.iter().chain(&file.warnings));
    let repeated = repeated_warning(node, status, style);
    let file = file.filter(move |warning| Some(*warning) != repeated);
    let what = file.chain(&node.health_port_problem);
    let what = what.chain(&node.web_problem);
    let dns_port = node.dns.iter().flat_map(|port| &port.problem);
    // The list of problems lacks a closed port and failed hooks while there is no majority.
    let is_listed = |code| status.has_problem(code, &node.name);
    let dns_port = dns_port.filter(move |_| !is_listed(Code::PortClosed));
    let leases = node.leases.iter();
    let leases = leases.flat_map(|leases| leases.problem.iter().chain(&leases.warnings));
    let what = what.chain(dns_port).chain(leases).cloned();
    let are_hooks_listed = is_listed(Code::HookFails) || is_listed(Code::AlarmHookFails);
    let hooks = hooks::problems(node).filter(move |_| !are_hooks_listed);
    let own = node.problem.clone();
    own.into_iter()
        .chain(what)
        .chain(hooks)
        .chain(sinks::problems(node))
        .map(|problem| (node.name.as_str(), problem))
}

/// The warning about other lines of the hosts file, if a problem names the answers that such lines change.
fn repeated_warning<'a>(node: &NodeStatus, status: &'a Status, style: Style) -> Option<&'a String> {
    if style.lists_effects || !status.has_problem(Code::NamesDiffer, &node.name) {
        return None;
    }
    let report = status.answer.nodes.iter().find(|one| one.id == node.id)?;
    Some(&report.published.as_ref()?.other_lines_warning)
}

/// The first 12 digits of a hash on a terminal, all of them in a pipe.
fn hash(hex: &str, page: Page) -> String {
    match page.width {
        Some(_) => hex.chars().take(12).collect(),
        None => hex.to_owned(),
    }
}

/// The date of a time.
fn day(time: Timestamp) -> String {
    let time = time.to_string();
    time.split('T').next().unwrap_or(&time).to_owned()
}
