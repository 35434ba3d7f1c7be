//! The loop of `vip run`: asks the resolver, the addresses and the node, and writes the ranks for keepalived.

use super::questions::{Asker, upstream_answers};
use super::rank::{NodeHealth, Ranking, Round};
use client::client_files::unusable;
use client::health_port;
use futures::future::{OptionFuture, join, try_join_all};
use node::config::Config;
use node::vip::findings::Findings;
use node::vip::{Interfaces, RUNTIME_DIRECTORY, Vip};
use reports::failure::{Failure, reasons};
use std::cell::RefCell;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::time::{Interval, MissedTickBehavior, interval, timeout};

/// The state that the parts of the loop share.
pub(super) struct Rounds<'a> {
    all: Vec<(&'a Vip, RefCell<Ranking>)>,
    node_config: PathBuf,
    /// The port of the node for health checks; `None` if it is off.
    health: Option<String>,
    written: RefCell<Findings>,
}

/// The file that keepalived adds to its priority 1.
pub(super) fn rank_file(address: Ipv4Addr) -> PathBuf {
    Path::new(RUNTIME_DIRECTORY).join(format!("rank-{address}"))
}

impl<'a> Rounds<'a> {
    /// Writes the lowest rank for each address of the file at `path`.
    pub(super) fn new(all: &'a [Vip], path: &Path) -> Result<Self, Failure> {
        let node_config = path.with_file_name("node.toml");
        // A node that is set up later has the default port. One with invalid settings does not run.
        let health =
            Config::load(&node_config).map_or(Some(health_port::ADDRESS.into()), |it| it.health);
        let on_loopback = |listen: String| match listen.parse::<SocketAddr>() {
            Ok(any) if any.ip().is_unspecified() => format!("127.0.0.1:{}", any.port()),
            _ => listen,
        };
        let rounds = Self {
            all: all
                .iter()
                .map(|vip| (vip, Ranking::new(vip).into()))
                .collect(),
            node_config,
            health: health.map(on_loopback),
            written: RefCell::default(),
        };
        rounds.write().map(|()| rounds)
    }

    /// Runs until a file cannot be written.
    pub(super) async fn run(&self) -> Result<(), Failure> {
        let all = self.all.iter().map(|(vip, ranking)| async {
            tokio::try_join!(
                self.follow_address(vip, ranking),
                self.follow_upstream(vip, ranking)
            )
        });
        tokio::try_join!(self.follow_node(), try_join_all(all)).map(drop)
    }

    async fn follow_address(&self, vip: &Vip, ranking: &RefCell<Ranking>) -> Result<(), Failure> {
        let (mut resolver, mut holder) = (Asker::of_own(vip.pihole), Asker::of_holder(vip.pihole));
        let (mut ticks, mut interfaces) = (every(ROUND), Interfaces::list());
        loop {
            ticks.tick().await;
            let own = own_resolver(vip, &interfaces).map(|own| resolver.ask(own, None));
            // Without a link, a miss says nothing about the holder.
            let stands_by =
                !interfaces.have(vip.address.into()) && interfaces.is_up(&vip.interface);
            let shared = stands_by.then(|| holder.ask((vip.address, 53).into(), None));
            let (own, shared) = join(OptionFuture::from(own), OptionFuture::from(shared)).await;
            interfaces = Interfaces::list();
            let round = Round {
                holds: interfaces.have(vip.address.into()),
                resolver_answers: matches!(own, Some(Ok(()))),
                address_answers: shared.map(|it| it.is_ok()),
            };
            ranking.borrow_mut().note_round(Instant::now(), round);
            self.write()?;
        }
    }

    async fn follow_upstream(&self, vip: &Vip, ranking: &RefCell<Ranking>) -> Result<(), Failure> {
        let mut ticks = every(ROUND);
        loop {
            ticks.tick().await;
            let is_due = ranking.borrow().is_upstream_due(Instant::now());
            if is_due && let Some(own) = own_resolver(vip, &Interfaces::list()) {
                let answers = upstream_answers(own).await;
                ranking.borrow_mut().note_upstream(Instant::now(), answers);
                self.write()?;
            }
        }
    }

    async fn follow_node(&self) -> Result<(), Failure> {
        let Some(address) = &self.health else {
            return Ok(());
        };
        let mut ticks = every(NODE_INTERVAL);
        loop {
            ticks.tick().await;
            let answer = timeout(NODE_TIME, health_port::ask(address, "/healthz?current")).await;
            let answer = answer.ok().and_then(Result::ok).unwrap_or_default();
            let health = health_of(&answer, self.node_config.exists());
            for (_, ranking) in &self.all {
                ranking.borrow_mut().note_node(Instant::now(), health);
            }
            self.write()?;
        }
    }

    /// Writes the files whose content has changed.
    fn write(&self) -> Result<(), Failure> {
        let now = Instant::now();
        let all = self
            .all
            .iter()
            .map(|(vip, it)| (vip.address, it.borrow().finding(now)));
        let new = Findings(all.collect());
        let old = self.written.replace(new.clone());
        if new == old {
            return Ok(());
        }
        for (address, finding) in &new.0 {
            if old.0.get(address).is_none_or(|it| it.rank != finding.rank) {
                replace(&rank_file(*address), &format!("{}\n", finding.rank - 1))?;
            }
        }
        let text =
            toml::to_string(&new).map_err(|cause| Failure::of(reasons::VIP, cause.to_string()))?;
        replace(&Findings::path(), &text)
    }
}

fn own_resolver(vip: &Vip, interfaces: &Interfaces) -> Option<SocketAddr> {
    Some((interfaces.lan_of(vip.address)?.1.ip, 53).into())
}

/// Reads an answer of the port for health checks, which has a line for each check that fails.
fn health_of(answer: &str, is_expected: bool) -> NodeHealth {
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or_default();
    let is_known = matches!(head.split(' ').nth(1), Some("200" | "503"));
    let failed = body.lines().filter_map(|line| line.split_once(" failed: "));
    let (old, wrong): (Vec<_>, Vec<_>) = failed.partition(|(name, _)| *name == "current");
    NodeHealth {
        is_expected,
        runs: head.starts_with("HTTP/"),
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

fn every(period: Duration) -> Interval {
    let mut ticks = interval(period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

const ROUND: Duration = Duration::from_secs(1);

/// A node that stops waits 2 s for this interval and for keepalived.
const NODE_INTERVAL: Duration = Duration::from_millis(500);

/// A node that is silent for so long counts as stopped.
const NODE_TIME: Duration = Duration::from_secs(3);
