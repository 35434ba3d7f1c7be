//! Asks the resolver of this machine and the DNS port the same questions. `dns::compare` judges the answers.

use super::ask::{NoAnswer, ask};
use cluster::backoff::Backoff;
use cluster::network::Network;
use dns::check::{Path, asked};
use dns::compare::{Compared, Context, NAMES_MAX, own_names, select};
use dns::dnsmasq::Settings;
use dns::query::Answer;
use dns::samples::Paths;
use dns::{View, Zones};
use futures::future::join_all;
use hosts::failover::{Own, Site};
use hosts::{Hostname, Names, RecordName, RecordType, Revision};
use monitoring::resolver::ResolverState;
use proto::cluster::{ComparedAnswer, ComparedName};
use publish::Work;
use publish::resolver_settings::ResolverSettings;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, Semaphore, watch};
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, sleep_until};

/// The resolver beside this node, and the state from which the node knows the right answers.
#[derive(Debug)]
pub struct Comparer {
    pub(crate) network: Arc<dyn Network>,
    /// Has the address of the resolver; `None` if the node checks none.
    pub(crate) state: Option<watch::Sender<ResolverState>>,
    pub(crate) settings: SettingsWatch,
    /// The host name of this machine.
    pub(crate) machine: String,
    pub(crate) applied: watch::Receiver<Arc<Applied>>,
    pub(crate) own: watch::Receiver<Own>,
    pub(crate) leases: watch::Receiver<Arc<leases::Names>>,
    pub(crate) site: Option<Site>,
    /// The zones of the DNS port, and the zone `.` for the names outside them.
    pub(crate) zones: Zones,
    pub(crate) paths: Paths,
    pub(crate) work: Work,
    pub(crate) queries: Queries,
}

/// The settings of the dnsmasq that reads the files of this node.
pub(crate) type SettingsWatch = watch::Receiver<Option<Arc<ResolverSettings>>>;

/// What the queries of the check and of all comparisons share.
#[derive(Debug)]
pub(crate) struct Queries {
    /// The time of the next query, if all had been sent at [`QUERY_INTERVAL`].
    next: Mutex<Instant>,
    /// A permit for each query of a comparison. The check needs none, so comparisons do not delay it much.
    open: Semaphore,
    /// The paths that have failed in the last attempt of the check.
    pub(super) failing: parking_lot::Mutex<BTreeSet<Path>>,
}

/// Pi-hole refuses all programs on its machine after 1,000 queries in a minute.
const QUERY_INTERVAL: Duration = Duration::from_millis(200);

/// The queries that may be sent at once after a quiet time: those of one comparison.
const BURST: u32 = 60;

/// dnsmasq serves 20 TCP connections at a time.
const OPEN_MAX: usize = 8;

const PAUSES: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(1));

impl Default for Queries {
    fn default() -> Self {
        Self {
            next: Mutex::new(Instant::now()),
            open: Semaphore::new(OPEN_MAX),
            failing: parking_lot::Mutex::default(),
        }
    }
}

impl Comparer {
    /// The address of the resolver, if the node checks one.
    pub(crate) fn address(&self) -> Option<SocketAddr> {
        self.state.as_ref().map(|state| state.borrow().address)
    }

    /// One name of each kind and domain that `revision` has changed, or of all.
    pub(crate) async fn select(
        &self,
        revision: Option<Revision>,
    ) -> Result<Vec<RecordName>, JoinError> {
        let (applied, site) = (Arc::clone(&self.applied.borrow()), self.site.clone());
        let names = move || Names::of(&applied.projection.visible(site.as_ref()));
        run_blocking(self.work, move || select(&names(), revision)).await
    }

    /// As [`Self::select`], and then the names of the records that `revision` has deleted.
    pub(crate) async fn select_changed(
        &self,
        revision: Revision,
    ) -> Result<Vec<RecordName>, JoinError> {
        let applied = Arc::clone(&self.applied.borrow());
        // Without a resolver, only records can have a cause.
        if self.state.is_none() && applied.projection.records_len() == 0 {
            return Ok(Vec::new());
        }
        let mut names = self.select(Some(revision)).await?;
        let completed = move || {
            let change = applied
                .projection
                .history()
                .rfind(|it| it.revision == revision);
            let differences = change.and_then(|it| it.differences.as_deref());
            let deleted = differences
                .into_iter()
                .flatten()
                .filter(|it| it.after.is_none());
            for row in deleted.filter_map(|it| it.before.as_ref()) {
                if row.is_record() && names.len() < NAMES_MAX && !names.contains(&row.name()) {
                    names.push(row.name());
                }
            }
            names
        };
        run_blocking(self.work, completed).await
    }

    /// Compares the answers for `names`, and repeats that for up to `time` for those that a reload may correct.
    pub(crate) async fn compare(
        &self,
        names: Vec<RecordName>,
        time: Duration,
    ) -> Result<Vec<Compared>, JoinError> {
        let (end, mut pause) = (Instant::now() + time, PAUSES.first);
        let (mut open, mut done) = (names, Vec::new());
        while !open.is_empty() {
            let (_applied, view) = self.view().await?;
            let compared = open.drain(..).map(|name| self.compare_one(&view, name));
            for one in join_all(compared).await {
                match one.is_final() || Instant::now() + pause > end {
                    true => done.push(one),
                    false => open.push(one.name),
                }
            }
            if !open.is_empty() {
                sleep(pause).await;
                pause = PAUSES.after(pause);
            }
        }
        hosts::sort::by(&mut done, |a, b| a.name.cmp(&b.name));
        Ok(done)
    }

    async fn compare_one(&self, view: &View, name: RecordName) -> Compared {
        let (mut compared, mut failing) = (Compared::new(view, name), BTreeSet::new());
        let name = asked(&compared.name).filter(|name| !self.own_names().contains(name));
        if let (Some(state), Some(name)) = (&self.state, name) {
            let address = state.borrow().address;
            let answers = compared.rows.iter().map(|row| async {
                let _permit = self.queries.open.acquire().await;
                self.ask(address, &name, row.kind).await
            });
            let answers = join_all(answers).await;
            failing.extend(self.queries.failing.lock().iter());
            failing.extend(state.borrow().wrong.keys());
            for (row, answer) in compared.rows.iter_mut().zip(answers) {
                failing
                    .extend(matches!(answer, Err(NoAnswer::Connect(_))).then_some(Path::Resolver));
                // The row shows a missing reply as "no answer".
                row.resolver = Some(answer.unwrap_or_default());
            }
        }
        let settings = self.settings.borrow().clone();
        compared.judge(&Context {
            view,
            settings: options(settings.as_ref()),
            paths: self.paths,
            failing: &failing,
        });
        compared
    }

    /// The answers of the newest state, also outside the zones. Drop the state last: it frees many hosts on a thread.
    pub(super) async fn view(&self) -> Result<(Arc<Applied>, View), JoinError> {
        let applied = Arc::clone(&self.applied.borrow());
        let (leases, site) = (Arc::clone(&self.leases.borrow()), self.site.clone());
        let (zones, own) = (self.zones.clone(), self.own.borrow().clone());
        let view = move || {
            let view = View::new(&applied.projection.served(&own), site.as_ref(), zones);
            (applied, view.with_leases(leases))
        };
        run_blocking(self.work, view).await
    }

    /// The names that must not be asked, because Pi-hole answers them otherwise to this node than to devices.
    pub(super) fn own_names(&self) -> Vec<Hostname> {
        let settings = self.settings.borrow();
        let pihole = settings.as_ref().filter(|it| it.is_pihole);
        pihole.map_or_else(Vec::new, |it| own_names(&it.settings, &self.machine))
    }

    /// Sends a query when its turn has come. A plain dnsmasq has no rate limit.
    pub(super) async fn ask(
        &self,
        address: SocketAddr,
        name: &Hostname,
        kind: RecordType,
    ) -> Result<Answer, NoAnswer> {
        if self
            .settings
            .borrow()
            .as_ref()
            .is_none_or(|it| it.is_pihole)
        {
            let (mut next, now) = (self.queries.next.lock().await, Instant::now());
            let ahead = next.saturating_duration_since(now);
            if let Some(wait) = ahead.checked_sub(QUERY_INTERVAL * BURST) {
                sleep_until(now + wait).await;
            }
            *next = now + ahead + QUERY_INTERVAL;
        }
        ask(&*self.network, address, name, kind).await
    }
}

/// The options of dnsmasq, if its settings were found.
pub(super) fn options(settings: Option<&Arc<ResolverSettings>>) -> Option<&Settings> {
    settings.map(|it| &it.settings)
}

/// The message for one name.
pub(crate) fn to_wire(compared: &Compared) -> ComparedName {
    let answers = compared.rows.iter().map(|row| ComparedAnswer {
        r#type: row.kind.to_string(),
        cluster: row.cluster.to_string(),
        resolver: row.resolver.iter().map(Answer::to_string).collect(),
        differs: row.differs,
    });
    ComparedName {
        name: compared.name.to_string(),
        answers: answers.collect(),
        cause: compared.cause.map_or("", |cause| cause.code()).to_owned(),
        problem: compared.cause.iter().map(ToString::to_string).collect(),
        // A deleted name has no data that could be missing, and may have a public answer.
        is_answered: compared.is_answered || !compared.exists(),
    }
}
