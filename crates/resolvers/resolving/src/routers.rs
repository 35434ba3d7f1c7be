//! Looks after the routers of this node's site (ADR 59).
//!
//! Every node of the site connects to the DNS port of each router every 2 s, and reports the result in its status. From
//! these reports, `turn` decides which node looks after the router. That one runs the resolver check there, and keeps
//! the copy current; `finding` makes one state of both. Each router has its own future, so none waits for another.
//! An access point has no resolver to check: its state is that of its lease file.

mod finding;
mod turn;

use crate::copy::{Copier, Following};
use crate::resolver::compare::Comparer;
use crate::resolver::{LIVENESS, NoAnswer, Presence, ResolverCheck};
use cluster::tasks::PartResult;
use finding::Finding;
use futures::StreamExt as _;
use futures::future::{AbortHandle, abortable};
use futures::stream::FuturesUnordered;
use hosts::trust::Router;
use hosts::{Address, Names};
use monitoring::cluster_status::StatusCollector;
use monitoring::resolver::ResolverState;
use monitoring::routers::Watched;
use node_config::config::AllowedNetworks;
use proto::cluster::router_copy::Fault;
use proto::cluster::{RouterCopy, RouterReport};
use publish::Written;
use raft_store::blocking::run_blocking;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::future::pending;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use turn::Candidate;

/// The task.
pub struct Routers {
    /// The id of this node.
    pub id: u64,
    /// The comparer for the resolver of this machine, whose sources those of the routers share.
    pub comparer: Arc<Comparer>,
    /// Keeps the copies current.
    pub copier: Arc<Copier>,
    /// The addresses that this node may contact.
    pub allowed: AllowedNetworks,
    /// Has the reports of the other nodes.
    pub cluster: Arc<StatusCollector>,
    /// Receives the reports of this node, by the name of the router.
    pub reports: watch::Sender<BTreeMap<String, Watched>>,
}

/// The way from this node to a router.
#[derive(Clone)]
enum Way {
    Unknown,
    /// This node must not or cannot look after it, for this reason.
    Barred(Fault, String),
    /// Whether it gets connections, and since when that is so.
    Tried(bool, Instant),
}

type Reach = watch::Sender<Way>;

/// The time between two decisions about the turn, and between two updates of the ages in a report.
const TICK: Duration = Duration::from_millis(250);

/// How long a forwarder is not asked about a change. Before the resolvers of the nodes have it, the query would put the
/// old answer into its cache.
const RELOAD_TIME: Duration = Duration::from_millis(1500);

/// The least time between two states that a check gets.
const PAUSE: Duration = Duration::from_millis(50);

impl Routers {
    /// Watches the rows. A changed row begins anew.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn run(self) -> PartResult {
        let (mut applied, mut running) = (self.comparer.applied.clone(), FuturesUnordered::new());
        let mut begun = Vec::<(Arc<Router>, AbortHandle)>::new();
        loop {
            let state = Arc::clone(&applied.borrow_and_update());
            let mut rows = Vec::from_iter(
                state
                    .projection
                    .routers_and_access_points()
                    .into_iter()
                    .cloned(),
            );
            drop(state);
            rows.retain(|row| row.site == self.comparer.site);
            for (row, handle) in begun.extract_if(.., |(row, _)| !rows.contains(row)) {
                handle.abort();
                self.reports.send_modify(|all| drop(all.remove(&row.name)));
            }
            for row in rows {
                if begun.iter().all(|(other, _)| *other != row) {
                    let (future, handle) = abortable(Box::pin(self.watch(Arc::clone(&row))));
                    running.push(future);
                    begun.push((row, handle));
                }
            }
            tokio::select! {
                biased;
                Some(ended) = running.next() => ended.unwrap_or(Ok(()))?,
                Ok(()) = applied.changed() => {}
                // The store has ended, and the node is about to stop.
                else => pending().await,
            }
        }
    }

    /// Looks after one router whenever it is the turn of this node. Returns only with an error.
    async fn watch(&self, router: Arc<Router>) -> PartResult {
        let (reach, began) = (Reach::new(Way::Unknown), Instant::now());
        let turns = async {
            loop {
                while !self.is_turn(&router, &reach, began, false) {
                    self.report(&router, &reach, RouterReport::default(), None);
                    sleep(TICK).await;
                }
                tracing::info!(router = router.name, "this node looks after a router");
                let following = self.following(&router).unwrap_or(Following::Off);
                let turn = async {
                    while self.is_turn(&router, &reach, began, true)
                        && self.following(&router).is_none_or(|now| now == following)
                    {
                        sleep(TICK).await;
                    }
                };
                tokio::select! {
                    biased;
                    () = turn => {}
                    ended = self.look_after(&router, &reach, following) => ended?,
                }
                tracing::info!(
                    router = router.name,
                    "this node no longer looks after a router"
                );
            }
        };
        tokio::select! {
            biased;
            () = self.probe(&router, &reach) => Ok(()),
            ended = turns => ended,
        }
    }

    /// Never returns. It leaves the SSH port alone: each connection there would be a line in the log of the router.
    async fn probe(&self, router: &Router, reach: &Reach) {
        let presence = Presence::default();
        loop {
            let (began, last) = (Instant::now(), reach.borrow().clone());
            reach.send_replace(match self.obstacle(router) {
                Some(barred) => barred,
                None => {
                    let answer = presence.ask(&*self.comparer.network, router.address).await;
                    let is_closed =
                        matches!(answer, Err(NoAnswer::Connect(ErrorKind::ConnectionRefused)));
                    let reaches = answer.is_ok() || (is_closed && router.is_access_point());
                    match last {
                        Way::Tried(reached, _) if reached == reaches => last,
                        _ => Way::Tried(reaches, began),
                    }
                }
            });
            sleep(LIVENESS).await;
        }
    }

    fn obstacle(&self, router: &Router) -> Option<Way> {
        if !self.allowed.contains(Address::new(router.address.ip())) {
            let words = "does not have its address in `[checks] allow`";
            return Some(Way::Barred(Fault::NotAllowed, words.to_owned()));
        }
        router.login.as_ref()?;
        Some(Way::Barred(Fault::NoClient, self.copier.obstacle()?))
    }

    fn is_turn(&self, router: &Router, reach: &Reach, began: Instant, looks_after: bool) -> bool {
        let board = self.cluster.board();
        let has_polled = board.alarms.borrow().is_some();
        let (true, Way::Tried(reaches, since)) = (has_polled, reach.borrow().clone()) else {
            return false;
        };
        let own = Candidate {
            id: self.id,
            looks_after,
            follows: self.copier.follows(router),
            reached_for: reaches.then(|| since.elapsed()),
            known_for: began.elapsed(),
        };
        let view = board.view.borrow();
        let others = view.others.values().filter(|it| it.is_up);
        own.has_turn(router, others.filter_map(|it| it.status.as_ref()))
    }

    /// Whether this node follows `router` during its turn; `None` while a node of the site has not said whether it does.
    fn following(&self, router: &Router) -> Option<Following> {
        if self.copier.follows(router) {
            return Some(Following::Listed);
        }
        let view = self.cluster.board().view.borrow();
        let statuses = view.others.values().filter_map(|node| node.status.as_ref());
        turn::standing_in(router, statuses)
    }

    /// Adds what every node reports, and puts the report into the status.
    fn report(
        &self,
        router: &Router,
        reach: &Reach,
        mut report: RouterReport,
        check: Option<watch::Receiver<ResolverState>>,
    ) {
        match reach.borrow().clone() {
            Way::Unknown => return,
            Way::Barred(fault, words) => {
                report.obstacle = words;
                report.is_not_allowed = fault == Fault::NotAllowed;
                report.copy = router.login.as_ref().map(|_| RouterCopy {
                    fault: fault.into(),
                    ..RouterCopy::default()
                });
            }
            Way::Tried(reaches, since) => {
                report.unreached_seconds = (!reaches).then(|| since.elapsed().as_secs());
            }
        }
        report.follows = Some(self.copier.follows(router));
        report.name.clone_from(&router.name);
        self.reports.send_modify(|all| {
            all.insert(router.name.clone(), Watched { report, check });
        });
    }

    /// Returns only with an error.
    async fn look_after(
        &self,
        router: &Arc<Router>,
        reach: &Reach,
        following: Following,
    ) -> PartResult {
        if router.is_access_point() {
            match self.look_after_access_point(router, reach).await {}
        }
        let state = watch::Sender::new(ResolverState::new(router.address));
        let (written, copy) = (watch::Sender::default(), watch::Sender::default());
        let comparer = self.comparer.for_router(router, state.clone());
        let check = ResolverCheck {
            comparer: Arc::clone(&comparer),
            written: written.subscribe(),
            state: state.clone(),
            run_hooks: Arc::default(),
            hook_reports: watch::channel(Vec::new()).1,
            samples_paths: true,
            machine: None,
        };
        let reports = async {
            let mut finding = Finding::new();
            loop {
                let copy = router
                    .login
                    .as_ref()
                    .map(|_| RouterCopy::clone(&copy.borrow()));
                let reaches = matches!(*reach.borrow(), Way::Tried(true, _));
                // A forwarder does not reply either while its upstream server is silent.
                let relays = reaches && comparer.forwards();
                let found = finding.update(&state.borrow(), copy, relays);
                self.report(router, reach, found, Some(state.subscribe()));
                sleep(TICK).await;
            }
        };
        tokio::select! {
            biased;
            ended = self.copier.run(router, following, &comparer, &copy), if router.login.is_some() => ended,
            ended = watch_names(&comparer, &written) => ended,
            ended = check.run() => Ok(ended?),
            ended = reports => ended,
        }
    }

    async fn look_after_access_point(&self, access_point: &Router, reach: &Reach) -> Infallible {
        let copy = watch::Sender::<RouterCopy>::default();
        let reports = async {
            let mut finding = Finding::new();
            loop {
                let found = finding.update_access_point(copy.borrow().clone());
                self.report(access_point, reach, found, None);
                sleep(TICK).await;
            }
        };
        tokio::select! {
            biased;
            never = self.copier.supply(access_point, &copy) => never,
            never = reports => never,
        }
    }
}

/// Tells the check what a node of this site publishes. The hosts file of this node may be late, or not exist.
async fn watch_names(comparer: &Comparer, written: &watch::Sender<Option<Written>>) -> PartResult {
    let (mut applied, mut own) = (comparer.applied.clone(), comparer.own.clone());
    let mut entries = comparer.entries.subscribe();
    loop {
        let state = Arc::clone(&applied.borrow_and_update());
        let own_entries = entries.borrow_and_update().clone();
        let (verdicts, site) = (own.borrow_and_update().clone(), comparer.site.clone());
        let names = move || {
            let served = state.projection.served(&verdicts);
            Written {
                revision: served.revision(),
                names: Names::of(&served.for_resolver(site.as_ref(), &own_entries)),
            }
        };
        let names = run_blocking(comparer.work, names).await?;
        if comparer.forwards() {
            sleep(RELOAD_TIME).await;
        }
        let before = written.send_replace(Some(names));
        // The last owner of many names frees them.
        run_blocking(comparer.work, move || drop(before)).await?;
        sleep(PAUSE).await;
        tokio::select! {
            biased;
            Ok(()) = applied.changed() => {}
            Ok(()) = own.changed() => {}
            Ok(()) = entries.changed() => {}

        }
    }
}
