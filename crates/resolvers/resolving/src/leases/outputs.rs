//! Derives the names from the table and the records, for the second file, the DNS port, the API and the status.

use super::dnsmasq_facts::{OwnDnsmasq, ResolverBeside, limits};
use super::watch::Found;
use super::{Leases, State, send_if_differs};
use cluster::tasks::PartResult;
use dns::ShortNames;
use hosts::{Hostname, Projection, ResolverEntries, Timestamp};
use leases::{Counts, Names};
use proto::cluster::{LeaseLimits, LeaseStatus};
use publish::Published;
use publish::lease_file::LeaseFileState;
use publish::resolver_settings::{ResolverSettings, short_names};
use publish::tick;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use std::mem;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch::{Receiver, Sender};
use tokio::time::sleep;

/// The channels to and from the other parts of the node.
pub struct Outputs {
    /// The newest applied projection.
    pub applied: Receiver<Arc<Applied>>,
    /// What the resolver has by itself. Its entries win over leases, as hosts do.
    pub entries: Receiver<ResolverEntries>,
    /// The state of the hosts file.
    pub published: Receiver<Published>,
    /// The settings of the resolver on this machine.
    pub settings: Receiver<Option<Arc<ResolverSettings>>>,
    /// The content of the second file; `None` until the leases are known after a start.
    pub text: Sender<Option<String>>,
    /// The writer of that file reports here. Without a file, nothing does.
    pub file: Sender<LeaseFileState>,
    /// For the DNS port.
    pub names: Sender<Arc<Names>>,
    /// For the servers file, on a node with a second file: the names that resolve.
    pub local_names: Option<Sender<Vec<(Hostname, hosts::Address)>>>,
    /// Receives the state for the status.
    pub status: Sender<Option<LeaseStatus>>,
}

/// The leases of all nodes at one moment.
#[derive(Clone, Debug)]
pub struct Shown {
    /// Rises with each change, and is never 0.
    pub version: u64,
    /// The names of leases and containers.
    pub names: Arc<Names>,
}

impl Shown {
    /// No leases. The versions of another process of this node begin at another time.
    pub(super) fn nothing(now: Timestamp) -> Self {
        Self {
            version: now.as_millis().max(1),
            names: Arc::default(),
        }
    }
}

impl Outputs {
    /// Returns only with an error.
    pub(super) async fn run(mut self, leases: &Leases) -> PartResult {
        let mut records = Records {
            in_file: Arc::clone(&self.applied.borrow()),
            next: None,
        };
        let (mut file, mut was_known) = (self.file.subscribe(), false);
        let mut short = ShortNames::default();
        let mut dnsmasq = OwnDnsmasq::default();
        let mut lease_limits = None;
        loop {
            let settings = self.settings.borrow().clone();
            let has_new_facts = dnsmasq.refresh(settings, leases.work).await?;
            let (mut state, now) = (leases.lock().await, leases.now());
            let due = state.table.tick(now);
            if due.share {
                leases.share.send_replace(());
            }
            let published = self.published.borrow_and_update().clone();
            let outdated = records.advance(&self.applied, &published);
            let is_known = was_known || leases.knows_enough(&state);
            let is_configured = matches!(self.settings.has_changed(), Ok(true));
            if is_configured {
                short = short_names(self.settings.borrow_and_update().as_deref());
            }
            let is_due = due.names
                || has_new_facts
                || is_configured
                || matches!(self.entries.has_changed(), Ok(true))
                || !outdated.is_empty()
                || is_known != was_known;
            was_known = is_known;
            if is_due {
                let (records, short) = (Arc::clone(&records.in_file), short.clone());
                let found = self.settings.borrow().clone();
                let domain = leases.config.domain.clone();
                let facts = dnsmasq.facts.clone();
                let entries = self.entries.borrow_and_update().clone();
                let derive = move || {
                    // The last owner of a large state frees it.
                    drop(outdated);
                    let known = found.filter(|it| it.problem.is_none());
                    let domains = known.as_ref().map(|found| found.settings.only_domains());
                    let has_dhcp = known.is_none_or(|it| it.settings.has_dhcp());
                    let names_lease = |ip: std::net::Ipv4Addr| {
                        let address = hosts::Address::new(ip.into());
                        has_dhcp
                            && domains
                                .iter()
                                .all(|it| ShortNames::names_lease(it, &domain, address))
                    };
                    let view = Projection::clone(&records.projection).beside(&entries);
                    let resolver = ResolverBeside {
                        view: &view,
                        completion: &short,
                        facts: facts.as_deref(),
                        names_lease: &names_lease,
                    };
                    let names = state
                        .table
                        .names_beside(view.with_own_entries(), &resolver, now);
                    (is_known.then(|| names.file()), Arc::new(names), state)
                };
                let (text, names);
                (text, names, state) = run_blocking(leases.work, derive).await?;
                send_if_differs(&self.text, text);
                if let Some(local_names) = self.local_names.as_ref().filter(|_| is_known) {
                    let used = names.rows().iter().filter(|row| row.is_used());
                    let used =
                        used.map(|row| (row.name.clone(), hosts::Address::new(row.address.into())));
                    send_if_differs(local_names, used.collect());
                    lease_limits =
                        limits(dnsmasq.facts.as_deref(), &names, &leases.members.own.name);
                }
                self.names.send_replace(names);
            }
            let error = file.borrow_and_update().error.clone();
            self.report(leases, &state, error, lease_limits.clone());
            drop(state);
            if is_due {
                sleep(PAUSE).await;
            }
            tokio::select! {
                biased;
                () = leases.changed.notified() => {}
                // The publisher ends first when the node stops.
                Ok(()) = self.published.changed() => {}
                Ok(()) = file.changed() => {}
                () = tick(leases.work, INTERVAL) => {}
            }
        }
    }

    /// Whether the machine is known to give no addresses: its port of DHCP is closed, or dnsmasq is only a proxy there.
    fn serves_no_dhcp(&self, leases: &Leases, state: &State) -> bool {
        let Some(found) = self.settings.borrow().clone() else {
            // A file that the user has named may be that of a server in a container.
            return state.is_port_closed && leases.config.files.is_none();
        };
        state.is_port_closed || found.settings.is_only_dhcp_proxy()
    }

    /// Updates what the API and the status show.
    fn report(
        &self,
        leases: &Leases,
        state: &State,
        write_error: Option<String>,
        limits: Option<LeaseLimits>,
    ) {
        let names = Arc::clone(&self.names.borrow());
        let Counts { own, used, skipped } = names.counts();
        let count = |number| u32::try_from(number).unwrap_or(u32::MAX);
        let (mut problems, mut cut) = (Vec::from_iter(write_error), Vec::new());
        for found in state.found.values() {
            match found {
                Found::Whole => {}
                Found::Cut(warning) => cut.push(warning.clone()),
                Found::Problem(problem) => problems.push(problem.clone()),
            }
        }
        let mut problems = problems.into_iter();
        let problem = problems.next().unwrap_or_default();
        let warnings = problems.chain(cut).chain(state.container_problem.clone());
        let status = LeaseStatus {
            own: count(own),
            used: count(used),
            skipped: count(skipped),
            sources: names.sources().iter().map(ToString::to_string).collect(),
            warnings: warnings.chain(names.warnings().iter().cloned()).collect(),
            problem,
            is_left_over: self.serves_no_dhcp(leases, state),
            limits,
        };
        let problem = status.problem.clone();
        let last = self.status.send_replace(Some(status)).unwrap_or_default();
        if !problem.is_empty() && problem != last.problem {
            tracing::warn!(problem, "names of DHCP devices may be missing");
        }
        leases.shown.send_modify(|shown| {
            let is_equal = Arc::ptr_eq(&shown.names, &names)
                || (shown.names.rows() == names.rows()
                    && shown.names.nameless() == names.nameless());
            shown.version += u64::from(!is_equal);
            shown.names = names;
        });
    }
}

impl Leases {
    /// Whether the second file can be written after a start: it would otherwise lose its names for a moment.
    pub(super) fn knows_enough(&self, state: &State) -> bool {
        let skipped = self.skipped.borrow().clone();
        let is_alone = self.others.borrow().keys().all(|id| skipped.contains(id));
        let has_read = state.found.len() == self.paths.len();
        (has_read && (state.has_answer || is_alone)) || self.started.elapsed() >= START_TIME
    }
}

/// The records that win over leases: those in the hosts file. So a name is always in one of the two files.
struct Records {
    in_file: Arc<Applied>,
    /// A later state, which waits for the hosts file. Under load, the file never has the newest one.
    next: Option<Arc<Applied>>,
}

impl Records {
    /// Follows the hosts file. Returns the states that are no longer needed; none if the records are the same.
    fn advance(&mut self, applied: &Receiver<Arc<Applied>>, file: &Published) -> Vec<Arc<Applied>> {
        let revision = |state: &Arc<Applied>| state.projection.revision();
        let newest = Arc::clone(&applied.borrow());
        let mut outdated = Vec::new();
        if let Some(next) = self.next.take_if(|next| revision(next) <= file.revision) {
            outdated.push(mem::replace(&mut self.in_file, next));
        }
        if revision(&newest) > file.revision {
            self.next.get_or_insert(newest);
        } else if revision(&newest) != revision(&self.in_file) {
            outdated.push(mem::replace(&mut self.in_file, newest));
        }
        outdated
    }
}

/// Time between two looks at the ends of leases, and at the members.
const INTERVAL: Duration = Duration::from_secs(1);

/// The least time between two derivations: a witness publishes every revision.
const PAUSE: Duration = Duration::from_millis(50);

/// How long the second file waits after a start, for lease files and members that do not answer.
const START_TIME: Duration = Duration::from_secs(5);
