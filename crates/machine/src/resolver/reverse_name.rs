//! Keeps the reverse name of the machine's address, which its own line in /etc/hosts would take from another file.
//!
//! dnsmasq reads /etc/hosts first, so a `ptr-record` line keeps the name. In the own line, the name would also keep its
//! address after an edit of the user's file.

use super::additions::DNSMASQ_FILE;
use super::facts::Facts;
use super::line_store::LineStore;
use super::plan::Plan;
use super::settings;
use super::step::Step;
use dns_compare::{Questions, RecordType, SavedAnswers, Server};
use dnsmasq::{SYSTEM_HOSTS, Settings};
use hosts::{Address, Hostname};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Adds the line that keeps the reverse name to `plan`, and removes one whose name has lost that address.
pub(super) async fn keep(plan: &mut Plan, facts: &Facts<'_>) {
    if plan.obstacle.is_some() || plan.store != LineStore::File || !facts.installation.takes_lines {
        return;
    }
    let files = || hosts_files(&facts.resolver.settings);
    for line in settings::text(Path::new(DNSMASQ_FILE)).lines() {
        let value = line
            .strip_prefix(OPTION)
            .and_then(|rest| rest.strip_suffix(MARK));
        if let Some((reverse, name)) = value.and_then(|value| value.split_once(','))
            && !is_listed(&files(), reverse, name)
        {
            plan.steps.push(Step::RemoveLine {
                setting: LineStore::File,
                line: line.to_owned(),
            });
        }
    }

    // Only a further file can have the name, and the query may wait for a silent upstream server.
    if facts
        .resolver
        .settings
        .hosts_paths()
        .all(|path| path == Path::new(SYSTEM_HOSTS))
    {
        return;
    }
    let Some(earlier) = ReverseName::ask(plan).await else {
        return;
    };
    let reverse = Address::new(earlier.address).reverse_name();
    let name = earlier.saved.pointer(&reverse);
    let Some(name) = name.and_then(|name| Hostname::parse(name).ok()) else {
        return;
    };
    // The own line moves below any other line of its address in /etc/hosts.
    let is_safe = is_listed(&[SYSTEM_HOSTS.into()], &reverse, name.as_str());
    if !is_safe && is_listed(&files(), &reverse, name.as_str()) {
        plan.steps.push(Step::Line {
            line: format!("{OPTION}{reverse},{name}{MARK}"),
            why: "so the address of this machine keeps its reverse name",
        });
    }
}

/// The hosts files of a dnsmasq, also those in its directories. It skips a directory that it cannot read, too.
fn hosts_files(settings: &Settings) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in settings.hosts_paths() {
        match path.read_dir() {
            Ok(entries) => files.extend(entries.flatten().map(|entry| entry.path())),
            Err(_) => files.push(path.to_owned()),
        }
    }
    files
}

/// Whether a line in `files` has the address with this `reverse` name, and `name` first. `expand-hosts` may have added a domain.
fn is_listed(files: &[PathBuf], reverse: &str, name: &str) -> bool {
    let short = name.split('.').next().unwrap_or(name);
    let gives_name = |line: &str| {
        let mut words = line.split_whitespace();
        let (Some(address), Some(first)) = (words.next(), words.next()) else {
            return false;
        };
        let first = first.trim_end_matches('.');
        (first.eq_ignore_ascii_case(name) || first.eq_ignore_ascii_case(short))
            && address
                .parse()
                .is_ok_and(|ip| Address::new(ip).reverse_name() == reverse)
    };
    files
        .iter()
        .any(|file| settings::text(file).lines().any(gives_name))
}

/// The answer for the reverse name before the line gets the address.
pub(super) struct ReverseName {
    address: IpAddr,
    server: Server,
    saved: SavedAnswers,
}

impl ReverseName {
    /// `None` if the plan leaves the line alone, or the resolver does not reply.
    pub(super) async fn ask(plan: &Plan) -> Option<Self> {
        if plan.is_unreachable {
            return None;
        }
        let address = plan.steps.iter().find_map(|step| match step {
            Step::OwnAddress { address, .. } => Some(*address),
            _ => None,
        })?;
        let server = Server {
            address: plan.address,
            rate_limit: None,
        };
        let questions = Questions::exactly([(
            Address::new(address).reverse_name(),
            RecordType(hosts::RecordType::PTR.number()),
        )]);
        let asked = SavedAnswers::ask(server, questions, &|_, _| ());
        let saved = tokio::time::timeout(REPLY_TIME, asked).await.ok()?.ok()?;
        Some(Self {
            address,
            server,
            saved,
        })
    }

    /// Asks again, and returns a note if the address has lost its name.
    pub(super) async fn change(self) -> Option<String> {
        let comparison = self.saved.compare(self.server, &|_, _| ()).await;
        let difference = comparison.differences.first()?;
        if !difference.before.has_records() || !difference.after.has_records() {
            return None;
        }
        Some(format!(
            "The reverse name of {} is now {} instead of {}. To keep the earlier name, put it first in the line of that \
             address in {SYSTEM_HOSTS}, and restart the resolver.",
            self.address, difference.after, difference.before
        ))
    }
}

const OPTION: &str = "ptr-record=";
const MARK: &str = " # as before router-hosts dns connect";

/// Without a local name, the query may go to an upstream server that never replies.
const REPLY_TIME: Duration = Duration::from_secs(5);
