//! Asks the resolver of this machine and the DNS port the same questions. `dns::compare` judges the answers.

use super::Presence;
use super::ask::{NoAnswer, ask_as, unique_name};
use super::delivery::Delivery;
use super::differences::Wanted;
use super::transport::{Transport, UdpTests};
use cluster::backoff::Backoff;
use cluster::network::Network;
use dns::check::{Path, asked};
use dns::compare::{Cause, Compared, Context, NAMES_MAX, own_names, select};
use dns::own_lines::OwnLine;
use dns::query::{Answer, Question};
use dns::samples::{Hosts, Paths, Records};
use dns::ways::Ways;
use dns::{ShortNames, View, Zones};
use dnsmasq::{Settings, Switch};
use findings::connection::{Connection, ResolverKind};
use futures::future::join_all;
use hosts::failover::{Own, Site};
use hosts::trust::Router;
use hosts::{Hostname, Names, RecordName, RecordType, ResolverEntries, Revision};
use monitoring::resolver::ResolverState;
use monitoring::routers::CopiedRecords;
use publish::Work;
use publish::resolver_settings::{ResolverSettings, short_names};
use publish::servers_file::PortReach;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use std::collections::{BTreeSet, VecDeque};
use std::convert::identity;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{Mutex, Notify, Semaphore, watch};
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

/// The resolver beside this node, and the state from which the node knows the right answers.
#[derive(Debug)]
pub struct Comparer {
    /// Resolves names and connects.
    pub network: Arc<dyn Network>,
    /// Has the address of the resolver; `None` if the node checks none.
    pub state: Option<watch::Sender<ResolverState>>,
    /// The settings of the resolver on this machine.
    pub settings: SettingsWatch,
    /// The kind of that resolver, and what limits its connection.
    pub connection: Connection,
    /// The host name of this machine.
    pub machine: String,
    /// The address of this machine outside of loopback.
    pub own_address: Option<std::net::IpAddr>,
    /// The newest applied projection.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// The own verdicts of this node.
    pub own: watch::Receiver<Own>,
    /// What the resolver has by itself. The following and the sharing of a list each set their part.
    pub entries: watch::Sender<ResolverEntries>,
    /// The names of leases and containers.
    pub leases: watch::Receiver<Arc<leases::Names>>,
    /// The site of this node.
    pub site: Option<Site>,
    /// The zones of the DNS port, and the zone `.` for the names outside them.
    pub zones: Zones,
    /// The paths by the configuration; see `Self::paths`.
    pub paths: Paths,
    /// The servers file, if this node writes one.
    pub servers_file: Option<PathBuf>,
    /// Whether the node only writes a file of its own: it has no hook for the resolver, and no DNS port.
    pub only_writes: bool,
    /// Whether the resolver is an Unbound that `dns connect` of an earlier version has given only zones.
    pub lacks_local_data: bool,
    /// The node's file with the names of leases.
    pub second_file: Option<PathBuf>,
    /// Where blocking work runs.
    pub work: Work,
    /// Sends the queries.
    pub queries: Queries,
    /// Whether this node belongs to a test cluster.
    pub is_dev: bool,
    /// The router that is asked instead of the resolver of this machine.
    pub router: Option<Arc<Router>>,
    /// The comparers of the routers that this node looks after.
    pub routers: parking_lot::Mutex<Vec<Weak<Self>>>,
}

/// The settings of the dnsmasq that reads the files of this node.
pub(crate) type SettingsWatch = watch::Receiver<Option<Arc<ResolverSettings>>>;

/// What the queries of the check and of all comparisons share.
#[derive(Debug)]
pub struct Queries {
    /// The time of the next query, if all had been sent at [`QUERY_INTERVAL`].
    next: Mutex<Instant>,
    /// The same at [`SUSTAINED_INTERVAL`], for the queries to a Pi-hole.
    next_sustained: parking_lot::Mutex<Instant>,
    /// The time and the result of the last query for an Internet name.
    upstream: parking_lot::Mutex<Option<(Instant, bool)>>,
    /// What the queries over UDP have shown.
    pub(super) udp_tests: parking_lot::Mutex<UdpTests>,
    /// The times of the last [`PER_SECOND_MAX`] queries to a resolver that may be AdGuard Home.
    recent: Mutex<VecDeque<Instant>>,
    /// The newest revision for which the resolver was reloaded; `None` until the check runs.
    pub(super) reloaded: watch::Sender<Option<Revision>>,
    /// As `reloaded`, but it waits for slow hooks, too.
    pub(super) hooks_ended: watch::Sender<Option<Revision>>,
    /// The progress of the local data for Unbound.
    pub(super) delivery: parking_lot::Mutex<Delivery>,
    /// Tests whether the resolver runs.
    pub(super) presence: Presence,
    /// A permit for each query of a comparison. The check needs none, so comparisons do not delay it much.
    open: Semaphore,
    /// The paths that have failed in the last attempt of the check.
    pub(super) failing: parking_lot::Mutex<BTreeSet<Path>>,
    /// The lines with names in the files of the resolver, apart from those that the node writes.
    pub(super) own_lines: parking_lot::Mutex<Arc<[OwnLine]>>,
    /// The static zones among those lines of Unbound.
    pub(super) static_zones: parking_lot::Mutex<Arc<[String]>>,
    /// The names to which an own line gives another address.
    pub(super) suspects: parking_lot::Mutex<BTreeSet<RecordName>>,
    /// How a router with a copy, or Unbound, completes short names.
    pub(super) short_names: parking_lot::Mutex<Option<ShortNames>>,
    /// Whether dnsmasq reaches the DNS port, for the writer of the servers file.
    pub port_reach: watch::Sender<PortReach>,
    /// When the last attempt began in which the sample of that port was right.
    pub(super) port_passed: watch::Sender<Option<Instant>>,
    /// Whether the check has to ask for all names. It can be set before that task has started.
    pub(super) all_due: watch::Sender<bool>,
    /// When the last attempt of the check began, and its first wrong answer.
    pub(super) attempt: watch::Sender<Option<(Instant, Option<String>)>>,
    /// Makes the check begin an attempt.
    pub(super) again: Arc<Notify>,
    /// The names that wait for a comparison by the check.
    pub(super) wanted: watch::Sender<Wanted>,
}

/// Pi-hole refuses all programs on its machine after 1,000 queries in a minute.
const QUERY_INTERVAL: Duration = Duration::from_millis(200);

/// The queries that may be sent at once after a quiet time: those of one comparison.
const BURST: u32 = 60;

/// The pace of background work after [`SUSTAINED_BURST`] queries. The thread that resets the counters of Pi-hole also reads its
/// settings, so its minute can last three while many names change.
const SUSTAINED_INTERVAL: Duration = Duration::from_millis(500);
const SUSTAINED_BURST: u32 = 300;

/// By default, AdGuard Home drops the UDP queries of a network above 20 in a second.
const PER_SECOND_MAX: usize = 15;

/// The same outside of loopback, where devices share the limit.
const PER_SECOND_IN_LAN_MAX: usize = 7;

/// The queries of comparisons that are open at a time.
const OPEN_MAX: usize = 8;

/// How long a node repeats the queries for a change: hooks rest for 1 s, and the resolver then reads the files.
pub const REPEAT_TIME: Duration = Duration::from_secs(3);

/// The part of that time in which a wrong answer says nothing.
pub(super) const RELOAD_TIME: Duration = Duration::from_millis(1200);

/// How long a slow disk or hook can delay the start of `REPEAT_TIME`. Both fit into the 15 s of the call.
pub(super) const SLOW_RELOAD_TIME: Duration = Duration::from_secs(8);

/// How long after `REPEAT_TIME` the queries of the last round may still get their turn.
const LAST_TURN: Duration = Duration::from_millis(300);

/// How long a user waits for the restart with which a router takes its records.
const RESTART_TIME: Duration = Duration::from_secs(2);

/// How long the check waits for that restart: the last one may have just happened.
pub(super) const NEXT_RESTART_TIME: Duration = Duration::from_secs(20);

const RESTART_IS_DUE: &str = "it takes new records at most once in 10 s, and these are still due";

const PAUSES: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(1));

impl Default for Queries {
    fn default() -> Self {
        Self {
            next: Mutex::new(Instant::now()),
            next_sustained: parking_lot::Mutex::new(Instant::now()),
            upstream: parking_lot::Mutex::default(),
            udp_tests: parking_lot::Mutex::default(),
            recent: Mutex::default(),
            reloaded: watch::Sender::default(),
            hooks_ended: watch::Sender::default(),
            delivery: parking_lot::Mutex::default(),
            presence: Presence::default(),
            open: Semaphore::new(OPEN_MAX),
            failing: parking_lot::Mutex::default(),
            own_lines: parking_lot::Mutex::default(),
            static_zones: parking_lot::Mutex::default(),
            suspects: parking_lot::Mutex::default(),
            short_names: parking_lot::Mutex::default(),
            port_reach: watch::Sender::default(),
            port_passed: watch::Sender::default(),
            all_due: watch::Sender::default(),
            attempt: watch::Sender::default(),
            again: Arc::default(),
            wanted: watch::Sender::default(),
        }
    }
}

impl Queries {
    /// Has the check ask for all names soon.
    pub(super) fn ask_all(&self) {
        self.all_due.send_replace(true);
    }
}

impl Comparer {
    /// How the resolver completes short names.
    pub(super) fn short_names(&self) -> ShortNames {
        let noted = self.queries.short_names.lock().clone();
        noted.unwrap_or_else(|| short_names(self.settings.borrow().as_deref()))
    }

    /// One name of each kind and domain that `revision` has changed, or of all.
    pub async fn select(&self, revision: Option<Revision>) -> Result<Vec<RecordName>, JoinError> {
        let (applied, site) = (Arc::clone(&self.applied.borrow()), self.site.clone());
        let entries = self.entries.borrow().clone();
        let names = move || Names::of(&applied.projection.for_resolver(site.as_ref(), &entries));
        run_blocking(self.work, move || select(&names(), revision)).await
    }

    /// As [`Self::select`], and then the names of the records that `revision` has deleted.
    pub async fn select_changed(&self, revision: Revision) -> Result<Vec<RecordName>, JoinError> {
        let applied = Arc::clone(&self.applied.borrow());
        // Without a resolver, only records can have a cause.
        if self.state.is_none() && applied.projection.records_len() == 0 {
            return Ok(Vec::new());
        }
        let mut names = self.select(Some(revision)).await?;
        names.extend(self.displaceable_wildcards(&applied.projection, &names));
        let unreached = self.unreached_beside(&names, revision).await?;
        names.truncate(NAMES_MAX - unreached.len());
        names.extend(unreached);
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

    /// The comparison for a user who waits, and why it lacks answers of the resolver; empty if it has all. It waits for
    /// a reload if it is `for_change`, or the check has not seen the last change yet.
    pub async fn compare_now(
        &self,
        names: Vec<RecordName>,
        for_change: bool,
    ) -> Result<(Vec<Compared>, &'static str), JoinError> {
        let revision = self.applied.borrow().projection.revision();
        let is_reloading = self.state.iter().any(|state| {
            let state = state.borrow();
            state.answered < Some(revision) && state.wrong.is_empty()
        });
        let (count, own) = (names.len(), self.own_names());
        let are_own = count > 0
            && names
                .iter()
                .all(|it| !it.wildcard && own.contains(&it.hostname));
        let time = REPEAT_TIME * u32::from(for_change || is_reloading);
        let last_turn = Instant::now() + REPEAT_TIME + LAST_TURN;
        if !self.until_records_copied(RESTART_TIME).await {
            let mut compared = self.compare(names, Duration::ZERO, Some(last_turn)).await?;
            compared.retain(|one| one.cause.is_none());
            let why = if compared.len() < count {
                RESTART_IS_DUE
            } else {
                ""
            };
            return Ok((compared, why));
        }
        let compared = self
            .compare(
                names,
                time.min(last_turn.saturating_duration_since(Instant::now())),
                Some(last_turn),
            )
            .await?;

        // The status lists a difference only after a grace period, and must not say `right` meanwhile.
        let is_wrong = |one: &Compared| {
            one.exists() && !one.is_harmless() && one.cause.is_some_and(|cause| !cause.lacks_way())
        };
        if for_change
            && compared.iter().any(is_wrong)
            && let Some(state) = &self.state
        {
            // Both change under the lock of the state, or a comparison that ends now would clear `is_confirming`.
            state.send_modify(|state| {
                state.is_confirming = true;
                self.queries
                    .wanted
                    .send_modify(|wanted| wanted.confirms = true);
            });
        }

        let why = match self.state {
            None => "it checks no resolver",
            _ if are_own => "Pi-hole answers the names of its machine by itself",
            _ if compared.len() < count => "the limit of five queries a second is reached",
            _ => "",
        };
        Ok((compared, why))
    }

    /// Compares the answers for `names`, and repeats that for up to `time` for those that a reload may correct. Leaves
    /// out the names whose queries cannot be sent until `last_turn`, unless they have an answer from after the reload.
    /// Both times are extended while this node still delivers the change.
    pub(super) async fn compare(
        &self,
        names: Vec<RecordName>,
        time: Duration,
        mut last_turn: Option<Instant>,
    ) -> Result<Vec<Compared>, JoinError> {
        let mut end = Instant::now() + time;
        let mut pause = PAUSES.first;
        let delivery_end = Instant::now()
            + match last_turn {
                Some(_) if !time.is_zero() => SLOW_RELOAD_TIME,
                None if self.router.is_some() => 2 * NEXT_RESTART_TIME,
                _ => Duration::ZERO,
            };
        let first_revision = self.applied.borrow().projection.revision();
        let reloaded = Instant::now() + RELOAD_TIME;
        let mut open: Vec<_> = names.into_iter().map(|name| (name, None)).collect();
        let mut done = Vec::new();
        if !time.is_zero() && !open.is_empty() {
            let delay = self.until_reloaded(first_revision).await;
            end += delay;
            last_turn = last_turn.map(|turn| turn + delay);
        }
        while !open.is_empty() {
            if last_turn.is_none() {
                self.until_sustainable().await;
                self.until_records_copied(NEXT_RESTART_TIME).await;
            }
            // Half of the turns are kept for a user who waits, and whose answers count only after the reload.
            let latest = last_turn.map(|_| reloaded.min(end));
            let half_free = self.half_free().await;
            let begin = latest.map_or(half_free, |latest| latest.min(half_free));
            if begin > Instant::now() {
                sleep_until(begin).await;
            }
            let (applied, view) = self.view().await?;
            // A user waits only for the own change. The check must also allow for one that has arrived meanwhile.
            let revision = last_turn.map_or(applied.projection.revision(), |_| first_revision);
            let is_early = || Instant::now() < delivery_end && self.is_delivering(revision);
            let began_early = is_early();
            let is_reloaded = Instant::now() >= reloaded && !began_early;
            let compared = open.drain(..).map(|(name, earlier)| {
                let one = self.compare_one(&view, name, last_turn);
                async { one.await.or(earlier) }
            });
            let compared = join_all(compared).await;
            if began_early || is_early() {
                end = end.max(Instant::now() + REPEAT_TIME);
                last_turn = last_turn.map(|turn| turn.max(end + LAST_TURN));
            }

            for one in compared.into_iter().flatten() {
                // An old entry of the resolver can answer the address before the reload of the servers file keeps the
                // other types local.
                let awaits_servers_file = last_turn.is_some()
                    && self.servers_file.is_some()
                    && matches!(one.cause, Some(Cause::PublicAnswer));
                if (one.is_final() && !awaits_servers_file) || Instant::now() + pause > end {
                    done.push(one);
                } else {
                    open.push((one.name.clone(), is_reloaded.then_some(one)));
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

    async fn compare_one(
        &self,
        view: &View,
        name: RecordName,
        last_turn: Option<Instant>,
    ) -> Option<Compared> {
        let (mut compared, mut failing) = (Compared::new(view, name), BTreeSet::new());
        let name = asked(&compared.name).filter(|name| !self.own_names().contains(name));
        if let (Some(state), Some(name)) = (&self.state, name) {
            let address = state.borrow().address;
            let answers = compared.rows.iter().map(|row| async {
                let turn = async { (self.queries.open.acquire().await, self.turn().await) };
                let _permit = match last_turn.filter(|_| self.is_limited()) {
                    Some(last_turn) => timeout_at(last_turn, turn).await.ok()?,
                    None => turn.await,
                };
                // A query without data must leave the cache of dnsmasq alone. dnsmasq would note that the target of
                // our CNAME has no data, or store a public CNAME that hides the host.
                let may_harm_cache = row.cluster.has_records() || self.paths.hosts == Hosts::File;
                let flags = if row.cluster.data.is_empty() && may_harm_cache {
                    Question::uncached
                } else {
                    self.flags()
                };
                Some(
                    self.send(self.transport(), address, &name, row.kind, flags)
                        .await,
                )
            });
            let answers: Option<Vec<_>> = join_all(answers).await.into_iter().collect();
            failing.extend(self.queries.failing.lock().iter());
            failing.extend(state.borrow().wrong.keys());
            let answers = answers?;

            // An idle check notices a hung resolver late. A user's call has no time left for this test.
            let is_silent = |answer: &_| matches!(answer, &Err(NoAnswer::Silent(_)));
            if last_turn.is_none()
                && !failing.contains(&Path::Resolver)
                && answers.iter().any(is_silent)
            {
                let presence = self.queries.presence.ask(&*self.network, address).await;
                failing.extend(presence.is_err().then_some(Path::Resolver));
            }
            for (row, answer) in compared.rows.iter_mut().zip(answers) {
                failing
                    .extend(matches!(answer, Err(NoAnswer::Connect(_))).then_some(Path::Resolver));
                // The row shows a missing reply as "no answer".
                row.resolver = Some(answer.unwrap_or_default());
            }
        }
        Some(self.judged(compared, view, &failing))
    }

    pub(super) fn judged(
        &self,
        mut compared: Compared,
        view: &View,
        failing: &BTreeSet<Path>,
    ) -> Compared {
        let settings = self.settings.borrow().clone();
        compared.judge(&Context {
            view,
            settings: options(settings.as_ref()),
            paths: self.paths(),
            failing,
            is_apart: self.is_apart(),
        });
        compared.accept_own_addresses(&self.machine, super::machine::own_addresses);
        self.note_blocked_port(&mut compared, view);
        self.note_alias_in_file(&mut compared, view);
        self.note_localised(&mut compared);
        self.note_flattened(&mut compared);
        self.note_inexpressible(&mut compared, view);
        self.note_left_to_router(&mut compared);
        self.note_unserved(&mut compared);
        compared
    }

    /// Some names that have no way to the resolver, with that cause. It sends no query.
    pub(super) async fn unreached(self: &Arc<Self>) -> Result<Vec<Compared>, JoinError> {
        if self.paths().hosts == Hosts::File && self.applied.borrow().projection.records_len() == 0
        {
            return Ok(Vec::new());
        }
        let (comparer, view) = (Arc::clone(self), self.view().await?);
        let failing = self.queries.failing.lock().clone();
        let find = move || {
            let (_, view) = &view;
            let names = comparer.with_ways(|ways| ways.unreached(view)).into_iter();
            let compared =
                names.map(|name| comparer.judged(Compared::new(view, name), view, &failing));
            compared.filter(|one| one.cause.is_some()).collect()
        };
        run_blocking(self.work, find).await
    }

    /// Calls `read` with the present ways to the resolver.
    pub(super) fn with_ways<T>(&self, read: impl FnOnce(Ways<'_>) -> T) -> T {
        let settings = self.settings.borrow().clone();
        read(Ways {
            paths: self.paths(),
            zones: &self.zones,
            settings: options(settings.as_ref()),
        })
    }

    /// Whether the node can neither reload the resolver nor see its settings, as from a container.
    pub(super) fn is_apart(&self) -> bool {
        self.only_writes && self.settings.borrow().is_none()
    }

    /// The present paths. dnsmasq has one servers file: if another program has taken it, only zones reach the port.
    pub(super) fn paths(&self) -> Paths {
        if matches!(self.copied_records(), CopiedRecords::Lacking(_)) {
            return Paths {
                records: Records::None,
                ..self.paths
            };
        }
        let (mut paths, settings) = (self.paths, self.settings.borrow());
        if let (Some(own), Some(found)) = (&self.servers_file, &*settings)
            && found.settings.has_other_servers_file(own)
            && !found.has_servers_file(own)
        {
            paths.records = Records::ByZone;
        }
        paths
    }

    /// What the resolver gets of the newest state, also outside the zones. Drop the state last: it frees many hosts on a thread.
    pub(crate) async fn view(&self) -> Result<(Arc<Applied>, View), JoinError> {
        let entries = self.entries.borrow().clone();
        self.view_beside(entries).await
    }

    /// As [`Self::view`], with all rows that the other resolvers of the site get.
    pub(crate) async fn cluster_view(&self) -> Result<(Arc<Applied>, View), JoinError> {
        self.view_beside(ResolverEntries::default()).await
    }

    async fn view_beside(
        &self,
        entries: ResolverEntries,
    ) -> Result<(Arc<Applied>, View), JoinError> {
        let applied = Arc::clone(&self.applied.borrow());
        let (leases, site) = (Arc::clone(&self.leases.borrow()), self.site.clone());
        let (zones, own) = (self.zones.clone(), self.own.borrow().clone());
        let short = self.short_names();
        let static_zones = Arc::clone(&self.queries.static_zones.lock());
        let view = move || {
            let view = View::new(&applied.projection.served(&own), site.as_ref(), zones);
            let view = view.beside(&entries).with_leases(leases);
            let view = view.with_short_names(short).with_static_zones(static_zones);
            (applied, view)
        };
        run_blocking(self.work, view).await
    }

    /// The names that must not be asked, because Pi-hole answers them otherwise to this node than to devices.
    pub(super) fn own_names(&self) -> Vec<Hostname> {
        let settings = self.settings.borrow();
        let pihole = settings.as_ref().filter(|it| it.is_pihole);
        pihole.map_or_else(Vec::new, |it| own_names(&it.settings, &self.machine))
    }

    /// The address at which to repeat a query that Pi-hole has refused at `address`. Its rate limit counts the queries of each
    /// source, and all programs of the machine share loopback.
    fn other_way(&self, address: SocketAddr, answer: Option<&Answer>) -> Option<SocketAddr> {
        let is_pihole = self
            .settings
            .borrow()
            .as_ref()
            .is_some_and(|it| it.is_pihole);
        let may_be_limited =
            is_pihole && address.ip().is_loopback() && answer?.code == Some(dns::rcode::REFUSED);
        Some(SocketAddr::new(
            self.own_address.filter(|_| may_be_limited)?,
            address.port(),
        ))
    }

    /// Sends a query of the check when its turn has come.
    pub(super) async fn ask(
        &self,
        address: SocketAddr,
        name: &Hostname,
        kind: RecordType,
    ) -> Result<Answer, NoAnswer> {
        self.turn().await;
        self.send(self.transport(), address, name, kind, self.flags())
            .await
    }

    /// Asks for a new name below the `sample` of the DNS port, with the flags of a device.
    pub(super) async fn ask_through_port(
        &self,
        address: SocketAddr,
        sample: &Hostname,
    ) -> Result<Answer, NoAnswer> {
        match self.ask_forwarded(address, &unique_name(sample)).await {
            // The text of a problem must not change with each attempt.
            Err(NoAnswer::Silent(_)) => Err(NoAnswer::Silent(sample.clone())),
            reply => reply,
        }
    }

    /// Whether the resolver gets an answer for an Internet name that no cache has; `None` if the node checks no resolver.
    /// A result that is younger than `age_max` saves the query.
    pub async fn upstream_answers(&self, age_max: Duration) -> Option<bool> {
        let last = *self.queries.upstream.lock();
        if let Some((asked, is_answered)) = last
            && asked.elapsed() < age_max
        {
            return Some(is_answered);
        }

        let address = self.state.as_ref()?.borrow().address;
        let name = format!(
            "router-hosts-check-{}.example.com",
            dns_client::random_label()
        );
        let name = Hostname::stored(&name).expect("the label has 35 letters, digits and hyphens");
        let reply = self.ask_forwarded(address, &name).await;
        let is_answered = reply.is_ok_and(|answer| {
            matches!(
                answer.code,
                Some(dns::rcode::NOERROR | dns::rcode::NXDOMAIN)
            )
        });
        *self.queries.upstream.lock() = Some((Instant::now(), is_answered));
        Some(is_answered)
    }

    /// Tests the way from the resolver to another server. An unknown resolver may forward TCP as TCP, which would hide that
    /// UDP fails on that way.
    async fn ask_forwarded(
        &self,
        address: SocketAddr,
        name: &Hostname,
    ) -> Result<Answer, NoAnswer> {
        let transport = match self.transport() {
            Transport::Udp | Transport::UdpThenTcp => Transport::Udp,
            Transport::MostlyTcp => Transport::MostlyTcp,
        };
        self.turn().await;
        self.send(transport, address, name, RecordType::A, identity)
            .await
    }

    async fn send(
        &self,
        transport: Transport,
        address: SocketAddr,
        name: &Hostname,
        kind: RecordType,
        flags: fn(Question) -> Question,
    ) -> Result<Answer, NoAnswer> {
        let first = self.exchange(transport, address, name, kind, flags).await;
        match self.other_way(address, first.as_ref().ok()) {
            Some(other) => ask_as(&*self.network, other, name, kind, flags)
                .await
                .or(first),
            None => first,
        }
    }

    /// Sets CD for dnsmasq, so that no query of a device waits behind one of the check. But CD also turns off DNSSEC
    /// validation, so it stays clear where it could hide that the resolver rejects the answers of the DNS port.
    fn flags(&self) -> fn(Question) -> Question {
        let settings = self.settings.borrow().clone();
        let may_validate = settings.is_none_or(|found| found.settings.is_on(Switch::Dnssec));
        let may_reject =
            may_validate && !matches!(self.paths.records, Records::None | Records::Copied);
        if self.paths.hosts != Hosts::File || may_reject || self.is_apart() {
            return identity;
        }
        Question::uncached
    }

    /// Whether the resolver may be Pi-hole. A plain dnsmasq and a secondary have no rate limit.
    fn is_limited(&self) -> bool {
        let settings = self.settings.borrow();
        self.paths.records != Records::Transferred
            && self.paths.hosts != Hosts::LocalData
            && (settings.as_ref().is_none_or(|found| found.is_pihole)
                || self.connection.front == Some(ResolverKind::PiHole))
    }

    /// Waits until a user who asks would find half of the [`BURST`].
    pub(super) async fn until_half_free(&self) {
        self.until_sustainable().await;
        sleep_until(self.half_free().await).await;
    }

    /// Delays background work that has used up the [`SUSTAINED_BURST`].
    async fn until_sustainable(&self) {
        let next = *self.queries.next_sustained.lock();
        let ahead = next.saturating_duration_since(Instant::now());
        if let Some(wait) = ahead.checked_sub(SUSTAINED_INTERVAL * SUSTAINED_BURST) {
            sleep(wait).await;
        }
    }

    /// When half of the [`BURST`] is free again.
    async fn half_free(&self) -> Instant {
        let next = *self.queries.next.lock().await;
        let free = next.checked_sub(QUERY_INTERVAL * BURST / 2);
        free.unwrap_or_else(Instant::now)
    }

    /// Waits until the rate limit permits a query. A cancelled wait uses no turn.
    async fn turn(&self) {
        if self.is_limited() {
            let (mut next, now) = (self.queries.next.lock().await, Instant::now());
            let ahead = next.saturating_duration_since(now);
            if let Some(wait) = ahead.checked_sub(QUERY_INTERVAL * BURST) {
                sleep_until(now + wait).await;
            }
            if self.transport() == Transport::UdpThenTcp || self.is_apart() {
                self.spread_burst().await;
            }
            *next = now + ahead + QUERY_INTERVAL;
        }
        if self.settings.borrow().iter().any(|found| found.is_pihole) {
            let now = Instant::now();
            // Changes do not wait for this pace. However many they are, they delay background work by 30 s at most.
            let latest = now + SUSTAINED_INTERVAL * (SUSTAINED_BURST + BURST);
            let mut next = self.queries.next_sustained.lock();
            *next = (*next).clamp(now, latest) + SUSTAINED_INTERVAL;
        }
    }

    /// Keeps a burst over UDP below the limit of AdGuard Home.
    pub(super) async fn spread_burst(&self) {
        let is_on_loopback = self
            .state
            .iter()
            .all(|state| state.borrow().address.ip().is_loopback());
        let per_second = if is_on_loopback {
            PER_SECOND_MAX
        } else {
            PER_SECOND_IN_LAN_MAX
        };
        let mut recent = self.queries.recent.lock().await;
        if recent.len() >= per_second
            && let Some(oldest) = recent.front()
        {
            sleep_until(*oldest + Duration::from_secs(1)).await;
            recent.pop_front();
        }
        recent.push_back(Instant::now());
    }
}

/// The options of dnsmasq, if its settings were found.
pub(super) fn options(settings: Option<&Arc<ResolverSettings>>) -> Option<&Settings> {
    settings.map(|it| &it.settings)
}
