//! The result of the resolver check of this node, for the status and for `--wait=answering`.

use crate::routers::CopiedRecords;
use diagnosis::wire::{set_difference, symptom_to_wire};
use findings::faults::resolver::{Difference, Symptom};
use hosts::{Hostname, Revision};
use proto::CheckPath;
use proto::cluster::{
    ComparedName, DnsPort, LanTest, ResolverCheck, publish_outcome, resolver_check,
};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

pub use dns::check::Path;
use dns::derived_lines::Changes;
use dns::without_node::NeedingNode;

/// What the check has found.
#[derive(Clone, PartialEq, Debug)]
pub struct ResolverState {
    /// The address of the resolver.
    pub address: SocketAddr,
    /// The newest revision whose check has ended; `None` before the first.
    pub answered: Option<Revision>,
    /// The newest revision with right answers to queries. A change of no name is `answered` without one.
    pub queried: Option<Revision>,
    /// The host that the resolver has answered rightly last.
    pub answered_host: Option<Hostname>,
    /// Whether the check waits for right answers to a change.
    pub is_checking: bool,
    /// Whether the check asks for all names, after a start or new settings.
    pub is_asking_all: bool,
    /// Whether a command has reported a wrong answer that `differences` may still lack.
    pub is_confirming: bool,
    /// The paths that have failed for 5 s or longer.
    pub wrong: BTreeMap<Path, Wrong>,
    /// The last revisions whose check has ended although one of their names was not answered, with that answer.
    pub unanswered: Option<(RangeInclusive<Revision>, String)>,
    /// The names that the resolver answers otherwise than the cluster.
    pub differences: Vec<ComparedName>,
    /// Why the settings of the resolver cannot be read completely.
    pub settings_problem: Option<String>,
    /// The faults that `dns connect` would correct now, and that no answer shows.
    pub missing_steps: Vec<String>,
    /// What `dns connect` would add to a dnsmasq that answers rightly without it.
    pub optional_steps: Vec<String>,
    /// The first names that the resolver has by its own files, and that the cluster lacks.
    pub unmigrated_names: Vec<String>,
    /// The same for the names of the machine itself at the node's address.
    pub machine_names: Vec<String>,
    /// Whether these two lists are still unknown.
    pub has_unread_names: bool,
    /// What is wrong with the own entries of a resolver that is not followed.
    pub entry_faults: Vec<proto::cluster::Fault>,
    /// The first names that a running Unbound has, and none of its files.
    pub runtime_names: Vec<String>,
    /// The first `address=` lines that answer a name that was deleted in the cluster.
    pub lines_of_deleted_names: Vec<String>,
    /// The first `address=` lines whose address the wildcard of the cluster lacks.
    pub ignored_lines: Vec<Difference>,
    /// The names whose records dnsmasq answers only with the node.
    pub needing_node: NeedingNode,
    /// What would make the derived lines of dnsmasq current.
    pub stale_lines: Changes,
    /// The private domains that lack their exemption from the DNSSEC validation of dnsmasq.
    pub lacking_trust_anchor: Vec<dns::Zone>,
    /// Whether the job of this machine makes those changes and adds the zones of Unbound, so that the user need not.
    pub renews_lines: bool,
    /// The private domains whose trust anchor or zone that job does not add.
    pub left_domains: Vec<String>,
    /// The IP addresses to which dnsmasq forwards.
    pub upstream_servers: Vec<String>,
    /// Whether dnsmasq serves no DHCP, and takes upstream servers from resolv.conf.
    pub follows_resolv_conf: bool,
    /// The domains that the resolver adds to short names.
    pub short_name_domains: Vec<String>,
    /// The same as values of `domain`, with their networks.
    pub short_name_options: Vec<String>,
    /// Whether that file names only this machine, or has lost its servers, and dnsmasq has no other.
    pub lacks_upstream: bool,
    /// The settings in which the resolvers of a site should agree; `None` if the machine is simulated.
    pub site_settings: Option<resolver_check::SiteSettings>,
    /// For IPv4 addresses of the machine: a name whose addresses in other networks dnsmasq hides there.
    pub localised_names: BTreeMap<String, String>,
    /// The files of this node that not all users may read, by their paths. The resolver may be one who can.
    pub unreadable: BTreeMap<Path, String>,
    /// What the node knows to keep names from a path. It counts only while the answers on that path are wrong.
    pub causes: BTreeMap<Path, Difference>,
    /// Rises when the node sees new settings or a restart of the resolver.
    pub settings_changes: u64,
    /// Whether the resolver is an Unbound that gets local data from the node.
    pub is_unbound: bool,
    /// The newest revision of which that Unbound has got all names. The check asks only for some of them.
    pub delivered: Option<Revision>,
    /// The engine and the id of the resolver's container, while the resolver has a process there and does not reply.
    pub container: Option<(&'static str, String)>,
    /// The last result at the LAN address of the machine.
    pub lan: Option<LanTest>,
    /// For a router with a copy: the records that it has.
    pub copied_records: CopiedRecords,
}

/// A wrong or missing answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wrong {
    /// The first of the attempts that have failed in a row.
    pub since: Instant,
    /// The revision that is checked.
    pub revision: Revision,
    /// What the resolver does, as the end of a sentence.
    pub answer: String,
    /// What that shows of its cause.
    pub symptom: Symptom,
}

impl ResolverState {
    /// The state before the first query.
    pub const fn new(address: SocketAddr) -> Self {
        Self {
            address,
            answered: None,
            queried: None,
            answered_host: None,
            is_checking: true,
            is_confirming: false,
            is_asking_all: false,
            wrong: BTreeMap::new(),
            unanswered: None,
            differences: Vec::new(),
            settings_problem: None,
            missing_steps: Vec::new(),
            optional_steps: Vec::new(),
            unmigrated_names: Vec::new(),
            machine_names: Vec::new(),
            has_unread_names: true,
            entry_faults: Vec::new(),
            runtime_names: Vec::new(),
            lines_of_deleted_names: Vec::new(),
            ignored_lines: Vec::new(),
            needing_node: NeedingNode {
                without_fallback: Vec::new(),
                others: Vec::new(),
            },
            stale_lines: Changes::NONE,
            lacking_trust_anchor: Vec::new(),
            renews_lines: false,
            left_domains: Vec::new(),
            upstream_servers: Vec::new(),
            follows_resolv_conf: false,
            lacks_upstream: false,
            site_settings: None,
            short_name_domains: Vec::new(),
            short_name_options: Vec::new(),
            localised_names: BTreeMap::new(),
            unreadable: BTreeMap::new(),
            causes: BTreeMap::new(),
            settings_changes: 0,
            is_unbound: false,
            delivered: None,
            container: None,
            lan: None,
            copied_records: CopiedRecords::Unknown,
        }
    }

    /// Sets or removes an entry of [`Self::causes`].
    pub fn set_cause(&mut self, path: Path, cause: Option<Difference>) {
        match cause {
            Some(cause) => self.causes.insert(path, cause),
            None => self.causes.remove(&path),
        };
    }

    /// Whether the job adds the trust anchor or the zone that `name` needs.
    pub fn job_serves(&self, name: &hosts::RecordName) -> bool {
        let is_left = |domain: &String| dns::is_within(name.hostname.as_str(), domain);
        self.renews_lines
            && dns::ways::private_zone_for(name).is_some()
            && !self.left_domains.iter().any(is_left)
    }

    /// How long a path has failed; zero during the first 5 s.
    pub fn wrong_for(&self) -> Duration {
        let times = self.wrong.values().map(|wrong| wrong.since.elapsed());
        times.max().unwrap_or_default()
    }

    /// The first path that fails, as a sentence.
    pub fn problem(&self) -> Option<String> {
        let (path, wrong) = self.wrong.first_key_value()?;
        Some(format!("{} {} (path: {path})", self.address, wrong.answer))
    }

    pub(crate) fn to_wire(&self) -> ResolverCheck {
        let (path, wrong) = self.wrong.first_key_value().unzip();
        let file = path.and_then(|path| self.unreadable.get(path));
        let state = match (wrong, self.is_checking) {
            (Some(_), _) => resolver_check::State::Wrong,
            (None, true) => resolver_check::State::Checking,
            (None, false) => resolver_check::State::Right,
        };
        let cause_to_wire = |cause: &Difference| {
            let mut wire = ComparedName::default();
            set_difference(&mut wire, cause.clone());
            wire
        };
        let cause = path
            .and_then(|path| self.causes.get(path))
            .map(cause_to_wire);
        let ignored_lines = self.ignored_lines.iter();
        let ignored_lines = ignored_lines.filter(|line| !(line.connect_helps && self.renews_lines));
        let NeedingNode {
            mut without_fallback,
            mut others,
        } = self.needing_node.clone();
        if self.renews_lines {
            // They need the node until the next run of the job, and no command.
            others.append(&mut without_fallback);
        }
        let (engine, container_id) = self.container.clone().unwrap_or_default();
        ResolverCheck {
            container_engine: engine.to_owned(),
            container_id,
            settings_changes: self.settings_changes,
            is_unbound: self.is_unbound,
            cause,
            lan: self.lan.clone(),
            is_asking_all: self.is_asking_all || self.is_confirming,
            address: self.address.to_string(),
            state: state.into(),
            answered_revision: self.answered.unwrap_or_default().get(),
            problem: wrong.map(|wrong| wrong.answer.clone()).unwrap_or_default(),
            symptom: symptom_to_wire(wrong.map(|wrong| wrong.symptom).unwrap_or_default()).into(),
            wrong_revision: wrong.map_or(0, |wrong| wrong.revision.get()),
            wrong_seconds: self.wrong_for().as_secs(),
            path: path
                .map(|path| path_to_wire(*path).to_string())
                .unwrap_or_default(),
            differences: self.differences.clone(),
            settings_problem: self.settings_problem.clone().unwrap_or_default(),
            missing_steps: [self.missing_steps.clone(), self.faults_of_lines()].concat(),
            optional_steps: self.optional_steps.clone(),
            unmigrated_names: self.unmigrated_names.clone(),
            machine_names: self.machine_names.clone(),
            has_unread_names: self.has_unread_names,
            entry_faults: self.entry_faults.clone(),
            runtime_names: self.runtime_names.clone(),
            lines_of_deleted_names: self.lines_of_deleted_names.clone(),
            ignored_lines: ignored_lines.map(cause_to_wire).collect(),
            wildcards_without_fallback: without_fallback,
            names_needing_node: others,
            upstream_servers: self.upstream_servers.clone(),
            follows_resolv_conf: self.follows_resolv_conf,
            lacks_upstream: self.lacks_upstream,
            site_settings: self.site_settings.clone(),
            short_name_domains: self.short_name_domains.clone(),
            short_name_options: self.short_name_options.clone(),
            localised_names: self.localised_names.clone().into_iter().collect(),
            unreadable_file: file.cloned().unwrap_or_default(),
        }
    }

    /// The stale lines that are left to the user, as ends of sentences. A missing exemption shows in the answers.
    fn faults_of_lines(&self) -> Vec<String> {
        let mut faults = Vec::new();
        if self.renews_lines {
            return faults;
        }
        if let Some(names) = first_wildcards(&self.stale_lines.unprotected()) {
            faults.push(format!(
                "has no current fallback line for {names}, and so no answer while router-hosts is stopped"
            ));
        }
        if let Some(names) = first_wildcards(&self.stale_lines.left_over()) {
            faults.push(format!(
                "has an outdated fallback line for {names}, which can hide its own entries while router-hosts is stopped"
            ));
        }
        for domain in &self.stale_lines.hiding {
            faults.push(format!(
                "has an outdated `local=/{domain}/`, which takes that domain from an `address=` line"
            ));
        }
        faults
    }

    /// Whether the changes up to the `applied` revision are on their way to Unbound.
    pub fn is_loading(&self, applied: Revision) -> bool {
        self.is_unbound
            && self.delivered.unwrap_or_default() < applied
            && self.delivery_failure().is_none()
    }

    /// Why Unbound lacks changes, which no answer may show.
    fn delivery_failure(&self) -> Option<String> {
        if !self.is_unbound {
            return None;
        }
        self.causes.get(&Path::HostsFile).map(ToString::to_string)
    }

    /// Whether the check of this revision has ended, and the resolver still follows changes. A path that fails beside
    /// them concerns other names.
    fn has_ended(&self, revision: Revision) -> bool {
        if self.is_unbound && self.delivered.unwrap_or_default() < revision {
            return false;
        }
        let mut paths = [Path::Resolver, Path::HostsFile, Path::Secondary].into_iter();
        self.answered >= Some(revision)
            && !self.copied_records.are_due(revision)
            && !paths.any(|path| self.wrong.contains_key(&path))
    }
}

/// The wildcards of the first `domains`, in words; `None` if there are none.
fn first_wildcards(domains: &BTreeSet<&Hostname>) -> Option<String> {
    const SHOWN_MAX: usize = 5;
    let first = domains.iter().take(SHOWN_MAX);
    let wildcards = Vec::from_iter(first.map(|domain| format!("*.{domain}")));
    let mut shown = Vec::from_iter(wildcards.iter().map(String::as_str));
    if domains.len() > SHOWN_MAX {
        shown.push("more");
    }
    (!shown.is_empty()).then(|| findings::listed(&shown))
}

/// Why the node cannot open an address of its DNS port.
pub(crate) fn closed_port(port: &DnsPort) -> Option<&str> {
    Some(&*port.problem).filter(|problem| !problem.is_empty() && !port.is_waiting)
}

/// Waits until the resolver answers `revision`, or until `deadline`: a repeated hook may still correct a wrong answer.
/// Returns the result, and the answer unless it is right.
pub(crate) async fn wait_answering(
    mut state: watch::Receiver<ResolverState>,
    revision: Revision,
    deadline: Instant,
) -> (publish_outcome::Resolver, String) {
    // The state tells the result, also after the deadline or the end of the check.
    drop(timeout_at(deadline, state.wait_for(|now| now.has_ended(revision))).await);
    let now = state.borrow();
    if !now.has_ended(revision) {
        return match now.problem().or_else(|| now.delivery_failure()) {
            Some(problem) => (publish_outcome::Resolver::Wrong, problem),
            None => (publish_outcome::Resolver::Pending, String::new()),
        };
    }
    if now.copied_records == CopiedRecords::Refused {
        let problem = "has refused the records: see `router-hosts status`";
        return (publish_outcome::Resolver::Wrong, problem.to_owned());
    }
    match &now.unanswered {
        Some((revisions, answer)) if revisions.contains(&revision) => {
            let problem = format!("{} {answer}", now.address);
            (publish_outcome::Resolver::Wrong, problem)
        }
        _ => (publish_outcome::Resolver::Right, String::new()),
    }
}

const fn path_to_wire(path: Path) -> CheckPath {
    match path {
        Path::Resolver => CheckPath::Resolver,
        Path::HostsFile => CheckPath::HostsFile,
        Path::SecondFile => CheckPath::SecondFile,
        Path::DhcpServer => CheckPath::DhcpServer,
        Path::Port => CheckPath::Port,
        Path::Secondary => CheckPath::Secondary,
    }
}
