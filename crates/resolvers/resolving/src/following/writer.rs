//! Plans and commits the edits of one resolver, and reports what waits or stays local.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use cluster::forward::{ReadError, WriteError};
use findings::faults::following::FollowFault;
use following::{Entries, Follower, Memory, Obstacles, Occasion, Plan, Transient};
use hosts::error_chain::chain;
use hosts::failover::Site;
use hosts::{Owner, Projection};
use raft_store::blocking::run_blocking;
use thiserror::Error;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, sleep_until};

use super::due::{DueCheck, NotLoaded};
use super::pastes::Pastes;
use super::readings::{JobState, Provenance, Reading, Readings};
use super::report::{Moves, Round};
use super::state::{self, State};
use super::view::OwnView;
use super::{Followers, node_addresses};
use crate::state_file::{FileError, StateFile};

/// A followed resolver.
pub(crate) struct Target {
    pub(crate) owner: Owner,
    /// `None` for the resolver beside the node.
    pub(crate) router: Option<Router>,
    pub(crate) site: Option<Site>,
    pub(crate) address: SocketAddr,
}

/// A followed router.
pub(crate) struct Router {
    pub(crate) name: String,
    /// A reset gives it another one, and blank files.
    pub(crate) host_key: String,
    /// Whether this node follows it for another one.
    pub(crate) has_stand_in: bool,
}

impl Target {
    fn has_stand_in(&self) -> bool {
        self.router
            .as_ref()
            .is_some_and(|router| router.has_stand_in)
    }

    /// The key of its report, which is empty for the resolver beside the node.
    fn name_on_wire(&self) -> &str {
        self.router.as_ref().map_or("", |router| &router.name)
    }

    /// The value of [`State::begun_with`] in a cluster with this `lineage`.
    fn identity_in(&self, lineage: &str) -> String {
        let host_key = self.router.as_ref().map_or("", |router| &router.host_key);
        format!("{lineage} {host_key}")
    }
}

impl Followers {
    /// Follows the `readings` until the future is dropped, which is safe at any moment. It ends only if a thread panics.
    pub(crate) fn write(
        &self,
        target: Target,
        readings: &Readings,
    ) -> impl Future<Output = Result<Infallible, JoinError>> + use<> {
        let writer = Writer {
            file: StateFile {
                path: state::path(&self.directory, &target.owner),
                disk: Arc::clone(&self.disk),
                work: self.handles.work,
            },
            check: DueCheck::new(Arc::clone(&self.network), target.address),
            node: self.clone(),
            target,
            state: None,
            has_request: false,
            lost_at_boot: Transient::new(),
            has_saved: false,
            at_start: Some(Arc::clone(&self.handles.applied.borrow().projection)),
            view: Arc::clone(&readings.view),
            job: readings.job.subscribe(),
            moves: Moves::default(),
            pastes: Pastes::default(),
            deployment_ends: None,
        };
        writer.run(readings.subscribe())
    }
}

struct Writer {
    node: Followers,
    target: Target,
    file: StateFile,
    /// `None` until the file is read.
    state: Option<State>,
    /// Whether `dns follow` has left a request before this writer began, which is not carried out yet.
    has_request: bool,
    /// The transient rows of the stored state that no reading of this process has had.
    lost_at_boot: Transient,
    /// The hosts as the node had them at its start, until the edits from before are noted.
    at_start: Option<Arc<Projection>>,
    /// Whether the last round has changed the stored reading, against which the next plan can differ.
    has_saved: bool,
    check: DueCheck,
    view: Arc<OwnView>,
    job: watch::Receiver<JobState>,
    moves: Moves,
    pastes: Pastes,
    /// Until when the present plan waits, if it [may be a deployment](Plan::may_be_deployment).
    deployment_ends: Option<Instant>,
}

/// Why a round is repeated.
#[derive(Debug, Error)]
enum Delay {
    #[error(transparent)]
    Resolver(#[from] NotLoaded),
    #[error("cannot read or delete the request of `dns follow` in the data directory")]
    Request(#[source] io::Error),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Read(#[from] Arc<ReadError>),
    #[error(transparent)]
    Write(#[from] WriteError),
    #[error(transparent)]
    Thread(#[from] JoinError),
}

impl Writer {
    async fn run(
        mut self,
        mut readings: watch::Receiver<Reading>,
    ) -> Result<Infallible, JoinError> {
        let mut applied = self.node.handles.applied.clone();
        let mut delayed_since = None;
        self.report(Round::default());
        loop {
            let began = Instant::now();
            let reading = readings.borrow_and_update().clone();
            let hosts = Arc::clone(&applied.borrow_and_update().projection);
            self.job.mark_unchanged();
            let mut round = Round::default();
            round.faults.extend(reading.gap.clone());
            if let Some(path) = reading.unloaded.clone() {
                round.faults.push(FollowFault::NotLoaded { path });
            }

            match self.round(&reading, Arc::clone(&hosts), &mut round).await {
                Ok(()) => delayed_since = None,
                Err(Delay::Thread(cause)) => return Err(cause),
                // A restart of the resolver, an election or a race with another writer needs no warning.
                Err(delay) => {
                    if delayed_since.get_or_insert_with(Instant::now).elapsed() >= WARNING_TIME {
                        let why = chain(&delay);
                        round.faults.push(FollowFault::Waiting { why });
                    }
                }
            }
            self.moves.expire(&hosts);
            let changes = [
                self.moves.next_change(),
                self.pastes.next_change(),
                self.deployment_ends.filter(|end| began < *end),
            ];
            let next_change = changes.into_iter().flatten().min();
            self.report(round);

            sleep(PAUSE).await;
            if std::mem::take(&mut self.has_saved) {
                continue;
            }
            let retry = async {
                match (delayed_since, next_change) {
                    (Some(since), _) => sleep(since.elapsed().min(RETRY_PAUSE_MAX)).await,
                    (None, Some(time)) => sleep_until(time).await,
                    (None, None) => pending().await,
                }
            };
            tokio::select! {
                biased;
                Ok(()) = readings.changed() => {}
                Ok(()) = applied.changed() => {}
                Ok(()) = self.job.changed() => {}
                () = retry => {}
            }
        }
    }

    /// Commits the plan if it is due, and then saves the state. A repetition after a failure changes no row twice.
    async fn round(
        &mut self,
        reading: &Reading,
        mut hosts: Arc<Projection>,
        round: &mut Round,
    ) -> Result<(), Delay> {
        let Some(entries) = &reading.entries else {
            if reading.gap.is_some() || reading.unloaded.is_some() {
                self.note(&Plan::default(), true);
            }
            return Ok(());
        };
        self.note_draft(entries, reading, &hosts).await?;
        let mut state = self.state().await?;
        if !self.lost_at_boot.is_empty() {
            self.lost_at_boot = &self.lost_at_boot - &entries.keys();
        }
        let handles = &self.node.handles;
        let lineage = handles.peers.lineage().unwrap_or(handles.cluster);
        let begun_with = self.target.identity_in(&lineage.to_string());
        let is_replaced = self.is_replaced(&state, &begun_with, reading);
        let occasion = self.occasion(is_replaced, reading.provenance);
        let mut memory = state.memory.clone();

        // An earlier state would contradict the entries that this node has committed.
        if !is_replaced && let Some(stored) = &mut memory.reading {
            self.at_start
                .take_if(|known| known.revision().get() < stored.revision);
            if hosts.revision().get() < stored.revision {
                hosts = self.newest().await?;
            }
            if hosts.revision().get() < stored.revision {
                stored.doubt();
            }
        }
        // A stand-in notes unchanged entries without a quorum, so that later deletions count.
        let is_routine = occasion == Occasion::Reading || self.target.has_stand_in();

        // The node's own state shows whether there is work, so that a resolver at rest causes no call.
        let settled = reading.is_settled();
        let mut plan = self
            .plan(entries, settled, &hosts, &memory, occasion)
            .await?;
        round.describe(&plan);
        round.report.revision = hosts.revision().get();
        if self.awaits_deployment(&plan) {
            return Ok(());
        }
        self.note(&plan, reading.is_confirmed);
        if !is_routine || !plan.edits.is_empty() {
            // An edit is made when the resolver loads it. From then on, it loses to a change elsewhere.
            let is_due = self.check.is_due(&plan, reading, occasion).await;
            let is_made = matches!(is_due, Ok(true)) || self.at_start.is_some();
            if occasion == Occasion::Reading && is_made {
                memory = plan.interim.clone();
            }
            let is_offered = plan.outdated.is_ready && !plan.outdated.keys.is_empty();
            if is_offered && (is_replaced || memory.reading.is_some()) {
                let stored = memory.reading.get_or_insert_default();
                stored.note_outdated(&plan.outdated.keys);
            }
            state.memory = memory.clone();
            self.save(&state).await?;
            self.at_start = None;
            if !is_due? {
                return Ok(());
            }
            self.view.set_edited(&plan.edited);
            let newest = self.newest().await?;
            if newest.revision() != hosts.revision() {
                hosts = newest;
                plan = self
                    .plan(entries, settled, &hosts, &memory, occasion)
                    .await?;
                self.note(&plan, reading.is_confirmed);
                if !self.check.is_due(&plan, reading, occasion).await? {
                    return Ok(());
                }
            }
        }
        self.at_start = None;
        if plan.forgets_outdated {
            self.check.check_running().await?;
        }

        let is_current = plan.edits.is_empty() && plan.held.is_none();
        let origin = plan.origin();
        let mut revision = hosts.revision();
        round.report.revision = revision.get();
        if !plan.edits.is_empty() {
            let owner = &self.target.owner;
            revision = self
                .node
                .commit(owner, origin, plan.edits, revision)
                .await?;
        }
        round.report.is_current = is_current;

        let mut next = State {
            memory: plan.memory,
            ..state
        };
        if !plan.is_preparation {
            next.begun_with = begun_with;
            next.restored_at.clone_from(&reading.restored_at);
        }
        if (!is_current || next.memory != memory)
            && let Some(stored) = &mut next.memory.reading
        {
            stored.revision = revision.get();
        }
        self.save(&next).await?;
        if plan.is_preparation {
            return Ok(());
        }
        self.node.note_round(reading);
        self.end_request().await
    }

    fn awaits_deployment(&mut self, plan: &Plan) -> bool {
        if !plan.may_be_deployment {
            self.deployment_ends = None;
            return false;
        }
        let now = Instant::now();
        now < *self.deployment_ends.get_or_insert(now + DEPLOYMENT_TIME)
    }

    /// A name that was pasted into another resolver must not be absent when this one restarts without its entry.
    async fn note_draft(
        &self,
        loaded: &Arc<Entries>,
        reading: &Reading,
        hosts: &Arc<Projection>,
    ) -> Result<(), JoinError> {
        let mut departing = BTreeSet::new();
        if let Some(draft) = reading.draft.clone() {
            let loaded = Arc::clone(loaded);
            let hosts = Arc::clone(hosts);
            let owner = self.target.owner.clone();
            let find = move || following::departing(&loaded, &draft, &hosts, &owner);
            departing = run_blocking(self.node.handles.work, find).await?;
        }
        self.view.set_departing(departing);
        Ok(())
    }

    async fn newest(&self) -> Result<Arc<Projection>, Delay> {
        let newest = self.node.reads.linearizable(Instant::now() + READ_TIME);
        Ok(Arc::clone(&newest.await?.projection))
    }

    async fn save(&mut self, state: &State) -> Result<(), Delay> {
        if self.state.as_ref() != Some(state) {
            self.file.save(state.clone()).await??;
            self.state = Some(state.clone());
            self.has_saved = true;
        }
        Ok(())
    }

    fn note(&mut self, plan: &Plan, is_settled: bool) {
        self.moves.note(plan, is_settled);
        self.pastes.note(&plan.pasted);
        self.view.set_pasted(self.pastes.recent());
        self.view.retain_edited(&plan.edited);
        if plan.outdated.is_ready {
            self.view.set_outdated(&plan.outdated.keys);
        } else {
            self.view.set_outdated(&BTreeSet::new());
        }
    }

    /// Whether the `state` is about another cluster, or about other files.
    fn is_replaced(&self, state: &State, begun_with: &str, reading: &Reading) -> bool {
        // The edits that have waited for a quorum count after a recovery.
        let is_recovered = self.node.recovery.as_ref().is_some_and(|[before, after]| {
            state.begun_with == self.target.identity_in(before)
                && begun_with == self.target.identity_in(after)
        });
        let is_restored = state.restored_at.is_some() && state.restored_at != reading.restored_at;
        is_restored || (state.begun_with != begun_with && !is_recovered)
    }

    const fn occasion(&self, is_replaced: bool, provenance: Provenance) -> Occasion {
        match provenance {
            _ if is_replaced => Occasion::Restore,
            _ if self.has_request => Occasion::Request,
            Provenance::Restored => Occasion::Restore,
            Provenance::Synced => Occasion::Sync,
            Provenance::Edited => Occasion::Reading,
        }
    }

    async fn plan(
        &self,
        entries: &Arc<Entries>,
        is_settled: bool,
        hosts: &Arc<Projection>,
        memory: &Memory,
        occasion: Occasion,
    ) -> Result<Plan, JoinError> {
        let entries = Arc::clone(entries);
        let hosts = Arc::clone(hosts);
        let owner = self.target.owner.clone();
        let site = self.target.site.clone();
        let memory = memory.clone();
        let lost_at_boot = self.lost_at_boot.clone();
        let obstacles = self.job.borrow().obstacles.clone();
        let obstacles = obstacles.unwrap_or_else(Obstacles::read_only);
        let known = self.at_start.clone();
        let node_addresses = node_addresses(&self.node.handles);
        let plan = move || {
            let follower = Follower {
                owner: &owner,
                site: site.as_ref(),
                obstacles: &obstacles,
                known: known.as_deref(),
                occasion,
                is_settled,
                memory: &memory,
                lost_at_boot: &lost_at_boot,
                node_addresses: &node_addresses,
            };
            following::plan(&entries, &hosts, follower)
        };
        run_blocking(self.node.handles.work, plan).await
    }

    async fn state(&mut self) -> Result<State, Delay> {
        if let Some(known) = &self.state {
            return Ok(known.clone());
        }
        let loaded: State = self.file.load().await??;
        let disk = Arc::clone(&self.node.disk);
        let directory = self.node.directory.clone();
        let list = move || state::files(&*disk, &directory);
        let files = run_blocking(self.node.handles.work, list).await?;
        let request = state::request_path(&self.node.directory, &self.target.owner);
        self.has_request = files.map_err(Delay::Request)?.contains(&request);
        self.lost_at_boot.clone_from(&loaded.memory.transient);
        Ok(self.state.insert(loaded).clone())
    }

    async fn end_request(&mut self) -> Result<(), Delay> {
        if !self.has_request {
            return Ok(());
        }
        let disk = Arc::clone(&self.node.disk);
        let directory = self.node.directory.clone();
        let request = state::request_path(&directory, &self.target.owner);
        let delete = move || state::delete(&*disk, &directory, |file| *file == request);
        let deleted = run_blocking(self.node.handles.work, delete).await?;
        deleted.map_err(Delay::Request)?;
        self.has_request = false;
        Ok(())
    }

    fn report(&self, round: Round) {
        let router = self.target.name_on_wire();
        let job = self.job.borrow().clone();
        let report = round.into_report(router, &self.moves, job);
        self.node.reports.send_modify(|all| {
            all.insert(router.to_owned(), report);
        });
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        let remove = |all: &mut BTreeMap<_, _>| drop(all.remove(self.target.name_on_wire()));
        self.node.reports.send_modify(remove);
    }
}

/// The time for one read of the cluster.
const READ_TIME: Duration = Duration::from_secs(3);

/// The time in which the cluster has a file that was deployed to another resolver, also to a router with a copy.
const DEPLOYMENT_TIME: Duration = Duration::from_secs(5);

/// The least time between two rounds.
const PAUSE: Duration = Duration::from_millis(200);

/// The pause before a repetition grows with the delay, up to this.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(2);

/// How long edits wait before the status says so.
const WARNING_TIME: Duration = Duration::from_secs(3);
