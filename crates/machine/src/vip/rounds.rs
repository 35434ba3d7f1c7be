//! The loop of `vip run`: asks the resolver, the addresses and the node, and writes the ranks for keepalived.

use super::admission::listening_problem;
use super::arp::{self, Probe};
use super::counters::{Counters, Sample};
use super::{hearing, obstacles};
use crate::resolver::{find::Resolver, upstream};
use client::client_files::unusable;
use client::health_port::{self, HealthAnswer};
use futures::future::try_join_all;
use node_config::config::Config;
use node_config::data_dir::{REMOVED, REVOKED};
use reports::failure::{Failure, reasons};
use rustix::io::Errno;
use std::cell::{Cell, RefCell};
use std::fs;
use std::io::{ErrorKind, Write as _};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::task::spawn_blocking;
use tokio::time::{Interval, MissedTickBehavior, interval, sleep, timeout};
use vip::observations::{Observation, Observations, uptime_seconds};
use vip::questions::{Asker, upstream_answers};
use vip::rank::{NodeHealth, Ranking, Round};
use vip::reload::ReloadGrace;
use vip::{Interfaces, RUNTIME_DIRECTORY, Vip, hand_over};

/// The state that the parts of the loop share.
pub(super) struct Rounds<'a> {
    all: Vec<Address<'a>>,
    node_config: PathBuf,
    /// Writes a line of keepalived to the log of the service.
    pub(super) log: fn(&str),
    upstream_servers: RefCell<Vec<IpAddr>>,
    /// Whether other machines have replaced this one, which was removed. It stays so until the machine joins again.
    rests: Cell<bool>,
    /// When the node has last said that it is passing a change to Unbound.
    last_loading: Cell<Option<Instant>>,
    written: RefCell<Observations>,
    /// Whether the last observations could not be written.
    is_unwritable: Cell<bool>,
}

struct Address<'a> {
    vip: &'a Vip,
    ranking: RefCell<Ranking>,
    counters: RefCell<Counters>,
    /// The priority that keepalived has got last; 0 at first.
    priority: Cell<u8>,
    /// What the slow checks have found.
    found: RefCell<Observation>,
}

/// The file that keepalived adds to its priority 1.
pub(super) fn rank_file(address: Ipv4Addr) -> PathBuf {
    Path::new(RUNTIME_DIRECTORY).join(format!("rank-{address}"))
}

impl<'a> Rounds<'a> {
    /// Writes the lowest rank for each address of the file at `path`.
    pub(super) fn new(all: &'a [Vip], path: &Path, log: fn(&str)) -> Result<Self, Failure> {
        for vip in all {
            let lock = hand_over::path(vip.address);
            hand_over::offer(&lock).map_err(|cause| unusable(&lock, &cause))?;
        }
        let address = |vip| Address {
            vip,
            ranking: Ranking::new(vip, Instant::now()).into(),
            counters: RefCell::default(),
            priority: Cell::default(),
            found: RefCell::default(),
        };
        let rounds = Self {
            all: all.iter().map(address).collect(),
            node_config: path.with_file_name("node.toml"),
            log,
            upstream_servers: RefCell::default(),
            rests: Cell::default(),
            last_loading: Cell::default(),
            written: RefCell::default(),
            is_unwritable: Cell::default(),
        };
        rounds.write().map(|()| rounds)
    }

    /// Runs until a rank cannot be written.
    pub(super) async fn run(&self) -> Result<(), Failure> {
        let all = self.all.iter().map(|it| async {
            tokio::try_join!(
                self.follow_address(it),
                self.follow_upstream(it),
                self.follow_owners(it),
                self.follow_obstacles(it)
            )
        });
        tokio::try_join!(
            self.follow_node(),
            self.follow_settings(),
            try_join_all(all)
        )
        .map(drop)
    }

    /// Whether keepalived must not run.
    pub(super) fn rests(&self) -> bool {
        self.rests.get()
    }

    /// Notes that keepalived starts.
    pub(super) fn note_start(&self) {
        for it in &self.all {
            it.counters.borrow_mut().note_start();
        }
    }

    /// Notes a look at the counters, and returns whether keepalived hangs. On a full file system it cannot write them.
    pub(super) fn note_counters(&self, sample: Option<&Sample>) -> bool {
        for (n, it) in self.all.iter().enumerate() {
            let found = sample.and_then(|sample| Some((sample.at, *sample.counts.get(n)?)));
            it.counters.borrow_mut().note_look(found);
        }
        !self.is_unwritable.get() && self.all.iter().any(|it| it.counters.borrow().hangs())
    }

    /// Whether keepalived fails at an address whose interface is fine: it is idle, or has not set the second address.
    pub(super) fn is_stuck(&self, interfaces: &Interfaces) -> bool {
        self.all.iter().any(|Address { vip, counters, .. }| {
            let lacks_ipv6 = vip.missing_ipv6(interfaces).is_some() && !vip.is_ipv6_off(interfaces);
            let has_link = vip
                .lan(interfaces)
                .is_some_and(|(name, _)| interfaces.is_up(name));
            has_link && (lacks_ipv6 || !counters.borrow().may_hear())
        })
    }

    async fn follow_address(
        &self,
        Address {
            vip,
            ranking,
            counters,
            found,
            ..
        }: &Address<'_>,
    ) -> Result<(), Failure> {
        let [mut own, mut own_ipv6, mut held] = [vip.pihole; 3].map(Asker::of_own);
        let [mut holder, mut holder_ipv6] = [vip.pihole; 2].map(Asker::of_holder);
        let (mut ticks, mut interfaces) = (every(ROUND), Interfaces::list());
        let mut grace = ReloadGrace::default();
        loop {
            ticks.tick().await;
            if self.rests() {
                continue;
            }
            let (lan, ipv6) = (vip.lan(&interfaces), vip.own_ipv6(&interfaces));
            let lacks_arp = lan.is_some_and(|(name, _)| arp::is_off(name));
            let has_link = lan.is_some_and(|(name, _)| interfaces.is_up(name));
            if !has_link {
                counters.borrow_mut().note_no_link();
                ranking.borrow_mut().note_no_link(Instant::now());
            }
            // Without a link or ARP, a miss says nothing about the holder.
            let held_before = interfaces.have(vip.address.into());
            let stands_by = !held_before && !lacks_arp && has_link;
            let second = vip.ipv6.filter(|_| stands_by && ipv6.is_some());
            let own_ip = lan.map(|(_, ip)| IpAddr::V4(ip));
            // A holder asks the address from its own one, which reveals a resolver that replies from there.
            let (asker, source) = if held_before {
                (&mut held, own_ip)
            } else {
                (&mut holder, None)
            };
            let address = (stands_by || held_before).then_some(vip.address.into());
            let (resolver_answers, resolver_answers_ipv6, address_answers, ipv6_answers) = tokio::join!(
                answers(&mut own, own_ip, None),
                answers(&mut own_ipv6, ipv6.map(IpAddr::V6), None),
                answers(asker, address, source),
                answers(&mut holder_ipv6, second.map(IpAddr::V6), None),
            );
            if [resolver_answers, resolver_answers_ipv6].contains(&Some(Answer::TimedOut)) {
                let file_age = self.resolver_file_age().await?;
                let delivery_age = self.last_loading.get().map(|seen| seen.elapsed());
                if grace.excuses_silence(file_age, delivery_age) {
                    ranking.borrow_mut().note_silence(Instant::now());
                    interfaces = Interfaces::list();
                    continue;
                }
            } else if resolver_answers == Some(Answer::Given) {
                grace.note_answer();
            }
            // A query that has not left this machine says nothing about the holder.
            let asked = [address_answers, ipv6_answers];
            found.borrow_mut().cannot_ask = asked.contains(&Some(Answer::NotSent));
            let [address_answers, ipv6_answers] =
                asked.map(|it| it.filter(|it| *it != Answer::NotSent).map(Answer::is_given));
            interfaces = Interfaces::list();
            let round = Round {
                lacks_arp,
                holds: interfaces.have(vip.address.into()),
                held_before,
                hears_holder: counters.borrow().may_hear(),
                asks_resolver: resolver_answers.is_some(),
                resolver_answers: resolver_answers.is_some_and(Answer::is_given),
                address_answers,
                resolver_answers_ipv6: resolver_answers_ipv6
                    .map(Answer::is_given)
                    .or_else(|| vip.is_ipv6_off(&interfaces).then_some(false)),
                ipv6_answers,
            };
            ranking.borrow_mut().note_round(Instant::now(), round);
            self.write()?;
        }
    }

    /// The time since the node has written a file for its resolver; `None` if that is unknown, or the disk is slow.
    async fn resolver_file_age(&self) -> Result<Option<Duration>, Failure> {
        let path = self.node_config.clone();
        let age = beside(move || {
            let config = Config::load(&path).ok()?;
            let mut files = vec![config.hosts_path];
            files.extend(config.leases.and_then(|leases| leases.path));
            files.extend(
                config
                    .dns
                    .and_then(|dns| dns.servers_file)
                    .map(|(file, _)| file),
            );
            files.extend(config.unbound.map(|unbound| unbound.file));
            files.extend(config.reservations);
            let age_of = |file: &PathBuf| file.metadata().ok()?.modified().ok()?.elapsed().ok();
            files.iter().filter_map(age_of).min()
        });
        timeout(ROUND, age).await.unwrap_or(Ok(None))
    }

    async fn follow_upstream(
        &self,
        Address { vip, ranking, .. }: &Address<'_>,
    ) -> Result<(), Failure> {
        let mut ticks = every(ROUND);
        loop {
            // The time of the tick keeps the interval, however long an answer takes.
            let now = ticks.tick().await.into_std();
            let is_due = !self.rests() && ranking.borrow().is_upstream_due(now);
            if is_due && let Some((_, own)) = vip.lan(&Interfaces::list()) {
                // A resolver that forwards to the virtual address has public names only until this machine holds it.
                let is_loop = vip
                    .addresses()
                    .any(|ip| self.upstream_servers.borrow().contains(&ip));
                let answers = !is_loop && upstream_answers((own, 53).into()).await;
                ranking.borrow_mut().note_upstream(now, answers);
                self.write()?;
            }
        }
    }

    /// Looks for another owner of a held address. Several probes must agree: in a move, two machines have it for a moment.
    async fn follow_owners(&self, Address { vip, found, .. }: &Address<'_>) -> Result<(), Failure> {
        let (mut ticks, mut against, address) = (every(PROBE_INTERVAL), 0, vip.address);
        let mut has_failed = false;
        loop {
            ticks.tick().await;
            let interfaces = Interfaces::list();
            let Some((name, _)) = vip
                .lan(&interfaces)
                .filter(|_| interfaces.have(address.into()))
            else {
                (found.borrow_mut().other_owner, against) = (None, 0);
                continue;
            };
            let name = name.to_owned();
            let probe = beside(move || Probe::send(&name, address)).await?;
            sleep(ROUND).await;
            let owner = beside(|| probe.map(Probe::owner)).await?;
            if let (Err(cause), false) = (&owner, has_failed) {
                tracing::warn!("cannot test whether another device has {address}: {cause}");
            }
            has_failed = owner.is_err();
            let (owner, known) = (
                owner.unwrap_or_default(),
                &mut found.borrow_mut().other_owner,
            );
            against = (against + 1) * u8::from(owner.is_some() != known.is_some());
            if against == PROBES {
                (*known, against) = (owner, 0);
            }
        }
    }

    async fn follow_obstacles(&self, it: &Address<'_>) -> Result<(), Failure> {
        let mut ticks = every(OBSTACLES_INTERVAL);
        let mut known: [obstacles::Known; 4] = Default::default();
        loop {
            ticks.tick().await;
            if let Some((_, own)) = it.vip.lan(&Interfaces::list()) {
                let route = obstacles::route(it.vip).await;
                let rules = obstacles::rules(it.vip, own).await;
                let depends_on_dhcp = vip::depends_on_dhcp(it.vip.address);
                let drops_vrrp = hearing::drops_vrrp(it.vip.address).await;
                for (last, look) in known.iter_mut().zip([route].into_iter().chain(rules)) {
                    if let Some(failure) = last.note(look) {
                        tracing::warn!("{failure}");
                    }
                }
                let [route, rules @ ..] = &known;
                it.ranking
                    .borrow_mut()
                    .note_route(Instant::now(), route.obstacle.is_some());
                let mut found = it.found.borrow_mut();
                found.depends_on_dhcp = depends_on_dhcp;
                found.drops_vrrp = drops_vrrp;
                found.stray_route.clone_from(&route.obstacle);
                found.unequal_rule = rules.iter().find_map(|it| it.obstacle.clone());
                found.failed_look = known.iter().find_map(|it| it.failure.clone());
            }
        }
    }

    /// Reads the settings of the resolver after its restart and each minute; more often while they may be a loop.
    async fn follow_settings(&self) -> Result<(), Failure> {
        let (mut ticks, mut read) = (every(SOCKETS_INTERVAL), None::<(Instant, Vec<String>)>);
        loop {
            ticks.tick().await;
            let is_suspect = |Address { vip, ranking, .. }: &Address<'_>| {
                let servers = self.upstream_servers.borrow();
                vip.addresses().any(|ip| servers.contains(&ip))
                    || ranking
                        .borrow()
                        .observation(Instant::now())
                        .upstream_answers
                        == Some(false)
            };
            let pause = match self.all.iter().any(is_suspect) {
                true => LOOP_INTERVAL,
                false => SETTINGS_INTERVAL,
            };
            let sockets = beside(dns_sockets).await?;
            if read
                .as_ref()
                .is_some_and(|(at, known)| at.elapsed() < pause && *known == sockets)
            {
                continue;
            }
            let (servers, resolver) = beside(|| {
                let resolver = Resolver::find(None);
                (upstream::of(resolver.as_ref()), resolver)
            })
            .await?;
            self.upstream_servers.replace(servers);
            for it in &self.all {
                let problem = |ip| listening_problem(resolver.as_ref()?, ip);
                let mut found = it.found.borrow_mut();
                found.listening_problem = it.vip.addresses().find_map(problem);
                found.is_local_only = resolver.as_ref().and_then(Resolver::is_local_only);
            }
            read = Some((Instant::now(), sockets));
        }
    }

    /// The node's files are read while it does not answer: only a start applies another port, and a removal ends it.
    async fn follow_node(&self) -> Result<(), Failure> {
        let (mut ticks, mut files) = (every(NODE_INTERVAL), NodeFiles::default());
        loop {
            ticks.tick().await;
            let mut answer = String::new();
            if let Some(address) = &files.health {
                let asked = timeout(NODE_TIME, health_port::ask(address, "/healthz?current"));
                answer = asked.await.ok().and_then(Result::ok).unwrap_or_default();
            }
            let answer = HealthAnswer::parse(&answer);
            if answer
                .as_ref()
                .is_some_and(|answer| answer.is_resolver_loading)
            {
                self.last_loading.set(Some(Instant::now()));
            }
            let health = health_of(answer.as_ref(), &files);
            for Address { vip, ranking, .. } in &self.all {
                let mut ranking = ranking.borrow_mut();
                ranking.note_node(Instant::now(), health);
                let Some(answer) = &answer else { continue };
                ranking.note_preference(answer.preferred.contains(&vip.address));
                if answer.needless_claims.contains(&vip.address) {
                    ranking.end_needless_claim(Instant::now());
                }
            }
            let is_replaced = self.all.iter().all(|it| it.ranking.borrow().is_replaced());
            self.rests
                .set(is_replaced || (self.rests() && files.is_removed));
            self.write()?;
            if !health.runs || files.is_removed {
                let path = self.node_config.clone();
                files = beside(move || NodeFiles::read(&path)).await?;
            }
        }
    }

    /// Writes the files whose content has changed. The date of the observations does so each second.
    fn write(&self) -> Result<(), Failure> {
        let (now, written) = (Instant::now(), uptime_seconds());
        let all = self.all.iter().map(|it| {
            let found = it.found.borrow().clone();
            let observation = Observation {
                written,
                keepalived: it.counters.borrow().proof(),
                loss_percent: it.counters.borrow().loss_percent(),
                upstream_servers: self.upstream_servers.borrow().clone(),
                listening_problem: found.listening_problem,
                is_local_only: found.is_local_only,
                other_owner: found.other_owner,
                stray_route: found.stray_route,
                unequal_rule: found.unequal_rule,
                failed_look: found.failed_look,
                cannot_ask: found.cannot_ask,
                drops_vrrp: found.drops_vrrp,
                depends_on_dhcp: found.depends_on_dhcp,
                ..it.ranking.borrow().observation(now)
            };
            (it.vip.address, observation)
        });
        let new = Observations(all.collect());
        for Address {
            vip,
            ranking,
            priority,
            ..
        } in &self.all
        {
            if hand_over::is_requested(&hand_over::path(vip.address)) {
                ranking.borrow_mut().note_hand_over(now);
            }
            let present = ranking.borrow().priority(now);
            if priority.replace(present) != present {
                write_rank(&rank_file(vip.address), present - 1)?;
            }
        }
        if self.written.replace(new.clone()) == new {
            return Ok(());
        }
        let text =
            toml::to_string(&new).map_err(|cause| Failure::of(reasons::VIP, cause.to_string()))?;
        // The ranks are still right, so the addresses stay. The node reports the old date.
        let failure = replace(&Observations::path(), &text).err();
        let is_known = self.is_unwritable.replace(failure.is_some());
        if let Some(failure) = failure.filter(|_| !is_known) {
            tracing::warn!("{}", failure.message);
        }
        Ok(())
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Answer {
    Given,
    /// Nothing has come back, as from a resolver that is busy.
    TimedOut,
    Missed,
    /// The firewall of this machine has dropped the query. Linux turns no ICMP message into that error, EPERM.
    NotSent,
}

impl Answer {
    fn is_given(self) -> bool {
        self == Self::Given
    }
}

/// Asks the resolver at `ip`, if there is one, maybe `from` an address.
async fn answers(asker: &mut Asker, ip: Option<IpAddr>, from: Option<IpAddr>) -> Option<Answer> {
    Some(match asker.ask((ip?, 53).into(), from).await {
        Ok(()) => Answer::Given,
        Err(cause) if Errno::from_io_error(&cause) == Some(Errno::PERM) => Answer::NotSent,
        Err(cause) if cause.kind() == ErrorKind::TimedOut => Answer::TimedOut,
        Err(_) => Answer::Missed,
    })
}

/// The inodes of the UDP sockets at port 53, which change when the resolver restarts (proc_net(5)).
fn dns_sockets() -> Vec<String> {
    let table = fs::read_to_string("/proc/net/udp").unwrap_or_default();
    let inode = |line: &str| {
        let mut words = line.split_whitespace();
        words.nth(1).filter(|local| local.ends_with(":0035"))?;
        words.nth(7).map(str::to_owned)
    };
    table.lines().filter_map(inode).collect()
}

/// Reads files in another thread, so that a slow disk delays no round.
async fn beside<T: Send + 'static>(
    read: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Failure> {
    let done = spawn_blocking(read).await;
    done.map_err(|cause| Failure::of(reasons::VIP, format!("cannot read settings: {cause}")))
}

/// What the files of the node say.
struct NodeFiles {
    /// Whether the machine has a node whose state can be asked.
    is_expected: bool,
    /// The port for health checks; `None` if it is off or not yet known.
    health: Option<String>,
    is_removed: bool,
}

impl Default for NodeFiles {
    fn default() -> Self {
        Self {
            is_expected: true,
            health: None,
            is_removed: false,
        }
    }
}

impl NodeFiles {
    fn read(path: &Path) -> Self {
        // A node that is being set up has the default port. One with invalid settings does not start.
        let Ok(config) = Config::load(path) else {
            return Self {
                is_expected: path.exists(),
                health: Some(health_port::ADDRESS.into()),
                is_removed: false,
            };
        };
        let on_loopback = |listen: String| match listen.parse::<SocketAddr>() {
            Ok(any) if any.ip().is_unspecified() => format!("127.0.0.1:{}", any.port()),
            _ => listen,
        };
        let markers = [REMOVED, REVOKED].map(|name| config.data_dir.join(name));
        Self {
            is_expected: config.health.is_some(),
            health: config.health.map(on_loopback),
            is_removed: markers.iter().any(|it| it.exists()),
        }
    }
}

/// Reads an answer of the port for health checks, which has a line for each check that fails.
fn health_of(answer: Option<&HealthAnswer<'_>>, files: &NodeFiles) -> NodeHealth {
    let is_known = answer.is_some_and(|answer| answer.is_healthy.is_some());
    let (old, wrong): (Vec<&health_port::HealthCheck<'_>>, Vec<_>) = answer
        .iter()
        .flat_map(|answer| &answer.checks)
        .filter(|check| check.problem.is_some())
        .partition(|check| check.is_about_lag());
    NodeHealth {
        is_expected: files.is_expected,
        is_unseen: !files.is_expected && files.health.is_none(),
        is_removed: files.is_removed,
        runs: answer.is_some(),
        has_right_names: is_known && wrong.is_empty(),
        is_current: is_known && old.is_empty(),
    }
}

/// Replaces a file without a flush, so that a slow disk delays no round. The node must be able to read it.
fn replace(path: &Path, text: &str) -> Result<(), Failure> {
    let new = path.with_file_name("new");
    fs::write(&new, text)
        .and_then(|()| fs::set_permissions(&new, fs::Permissions::from_mode(0o644)))
        .and_then(|()| fs::rename(&new, path))
        .map_err(|cause| unusable(path, &cause))
}

/// A full file system has no room for a new file, but the present one has room for any rank.
fn write_rank(path: &Path, rank: u8) -> Result<(), Failure> {
    let text = format!("{rank}\n");
    let Err(failure) = replace(path, &text) else {
        return Ok(());
    };
    let overwrite = || {
        let mut file = fs::OpenOptions::new().write(true).open(path)?;
        file.write_all(text.as_bytes())?;
        file.set_len(text.len() as u64)
    };
    overwrite().map_err(|_| failure)
}

pub(super) fn every(period: Duration) -> Interval {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

const ROUND: Duration = Duration::from_secs(1);

const PROBE_INTERVAL: Duration = Duration::from_secs(3);
const PROBES: u8 = 3;
const OBSTACLES_INTERVAL: Duration = Duration::from_secs(10);
const SOCKETS_INTERVAL: Duration = Duration::from_secs(2);
const LOOP_INTERVAL: Duration = Duration::from_secs(10);
const SETTINGS_INTERVAL: Duration = Duration::from_mins(1);

/// A node that stops waits 2 s for this interval and for keepalived.
const NODE_INTERVAL: Duration = Duration::from_millis(500);

/// A node that is silent for so long counts as stopped.
const NODE_TIME: Duration = Duration::from_secs(3);
