//! Moves autonomous and elected names while this node has no majority, and returns to the shared verdicts afterwards (ADR 46).
//!
//! ```text
//! follows ── 5 reads fail ──► decides alone ── 5 reads succeed ──► Command::Rejoin ── applied ──► follows
//! ```
//!
//! A linearizable read shows both that a majority works and that this node has its changes. Without such a name, the
//! task has no timer. Own verdicts are in the file `ALONE` before they are served, so a restart answers as before.

use super::files::{DISK_TIME, Files, read};
use super::observers::Observers;
use super::opinions::BOOT_TIME;
use super::report::Report;
use super::rule::{Member, Rule};
use super::targets::Targets;
use crate::own_changes::OwnChanges;
use cluster::reads::Reads;
use cluster::tasks::PartResult;
use futures::FutureExt as _;
use futures::future::{join, try_join};
use hosts::error_chain::chain;
use hosts::failover::{
    Fault, Judgement, Opinion, Own, OwnVerdicts, Rejoin, Site, Target, TargetState,
};
use hosts::{Command, Projection, RequestId};
use node_config::config::Config;
use node_config::data_dir::{ALONE, SITE};
use raft_store::blocking::run_blocking;
use raft_store::disk::Disk;
use raft_store::log::Log;
use raft_store::record::{decode_own_verdicts, encode_own_verdicts};
use std::collections::BTreeMap;
use std::error::Error;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use std::{io, mem};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// The part of a node that decides alone.
pub struct Alone {
    /// The own verdicts of this node.
    pub own: watch::Sender<Own>,
    /// Gets the times at which the recoveries are due.
    pub recoveries: watch::Sender<Vec<(Target, Instant)>>,
    /// The reports of the members.
    pub observers: Observers,
    /// Confirms reads with the leader.
    pub reads: Reads,
    /// Submits the changes of this node.
    pub changes: OwnChanges,
    /// The Raft log.
    pub log: Log,
    /// The site of this node.
    pub site: Option<Site>,
    /// Whether secondaries may have the answers of this node.
    pub has_dns_port: bool,
    /// The time between two reads, and for each.
    pub interval: Duration,
    /// The files in the data directory.
    pub files: Files,
}

/// The own verdicts that the node had when it ended. A file that cannot be read counts as none.
pub fn read_own(config: &Config, disk: &dyn Disk) -> Own {
    let path = config.data_dir.join(ALONE);
    let read = || -> Result<_, Box<dyn Error>> {
        let decoded = read(disk, &path)?.map(|bytes| decode_own_verdicts(&bytes.into()));
        Ok(decoded.transpose()?)
    };
    let own = read().unwrap_or_else(|error| {
        tracing::warn!(path = %path.display(), error = chain(&*error), "the own verdicts are lost: using the shared ones");
        None
    });
    own.filter(|own| !config.is_witness && own.node == config.id && own.site == config.site)
        .map(Arc::new)
}

impl Alone {
    /// Announces the site of this node, and decides alone whenever the node has no majority.
    ///
    /// # Errors
    /// The log cannot be flushed.
    pub async fn run(self) -> PartResult {
        try_join(self.announce_site().map(Ok), self.follow())
            .await
            .map(drop)
    }

    async fn follow(&self) -> PartResult {
        let mut targets = Targets::new(self.reads.follow());
        loop {
            let restored = self.own.borrow().clone();
            let own = match restored {
                Some(own) => own,
                None => {
                    self.files.store(ALONE, None).await;
                    self.until_alone(&mut targets).await?
                }
            };
            tracing::warn!(since = %own.since, "this node decides alone on autonomous and elected names");
            self.decide(own).await;
            self.own.send_replace(None);
            tracing::info!("this node follows the verdicts of the cluster again");
        }
    }

    /// Waits until this node has a name that needs no quorum, and no majority, and copies the verdicts.
    async fn until_alone(&self, targets: &mut Targets) -> io::Result<Arc<OwnVerdicts>> {
        targets.update();
        loop {
            self.until_needed(targets, true).await;
            tokio::select! {
                () = self.until_needed(targets, false) => {}
                () = self.until_majority(false) => break,
            }
        }
        // The own verdicts continue this state, so a restart must find it again.
        timeout(DISK_TIME, self.log.flush())
            .await
            .unwrap_or(Ok(()))?;
        let own = OwnVerdicts {
            node: self.changes.id,
            name: self.observers.members.own.name.clone(),
            site: self.site.clone(),
            since: self.changes.clock.now(),
            verdicts: self
                .reads
                .local()
                .projection
                .verdicts_for(self.site.as_ref()),
            offset: 0,
            request: self.changes.request_id(KIND),
        };
        Ok(self.serve(own).await)
    }

    async fn until_needed(&self, targets: &mut Targets, wanted: bool) {
        let report = Arc::clone(&self.observers.report.borrow());
        while targets
            .all
            .iter()
            .any(|(it, state)| report.observes(it) && needs_no_quorum(state))
            != wanted
        {
            targets.changed().await;
        }
    }

    /// Returns when several reads in a row have succeeded, or have failed.
    async fn until_majority(&self, wanted: bool) {
        let mut row = 0;
        while row < READS {
            let end = Instant::now() + self.interval;
            let (read, ()) = join(self.reads.linearizable(end), sleep_until(end)).await;
            row = if read.is_ok() == wanted { row + 1 } else { 0 };
        }
    }

    /// Continues the verdicts until the node has rejoined.
    async fn decide(&self, mut own: Arc<OwnVerdicts>) {
        let (mut applied, mut reports) = (self.reads.follow(), self.observers.report.clone());
        let (mut rule, mut has_majority) = (Rule::default(), false);
        let (mut majority, began) = (pin!(self.until_majority(true)), Instant::now());
        loop {
            let state = Arc::clone(&applied.borrow_and_update());
            if own.have_ended(&state.projection) {
                return;
            }
            let served = state.projection.served(&Some(Arc::clone(&own)));
            let report = Arc::clone(&reports.borrow_and_update());
            let mut targets = served.targets();
            targets.retain(|_, state| needs_no_quorum(state));
            let member = Member {
                name: &own.name,
                report: Some(&report),
            };
            let due = rule.due(&served, &targets, &[member], Instant::now());
            self.recoveries.send_replace(rule.recoveries(&targets));
            let mut is_back = mem::take(&mut has_majority);
            if is_back
                && began.elapsed() < 2 * BOOT_TIME
                && has_unheard_fall(&targets, &report, &state.projection)
            {
                is_back = false;
                majority.set(self.until_majority(true));
            }
            let mut next = own.judged(&served, &due, self.changes.clock.now());
            if is_back && next.offset == 0 {
                return;
            }
            if is_back || next != *own {
                // An earlier request may still be applied, and has a lower offset or another duration.
                next.request = self.changes.request_id(KIND);
                own = self.serve(next).await;
                self.log_verdicts(
                    &due,
                    &served,
                    &state.projection.served(&Some(Arc::clone(&own))),
                );
            }
            if is_back {
                let ms = self
                    .changes
                    .clock
                    .now()
                    .as_millis()
                    .saturating_sub(own.since.as_millis());
                self.rejoin(own.request.clone(), own.offset, ms / 1000)
                    .await;
                majority.set(self.until_majority(true));
            }
            tokio::select! {
                () = &mut majority => has_majority = true,
                Ok(()) = applied.changed() => {}
                Ok(()) = reports.changed() => {}
                // The wait of a recovery ends without an event.
                () = sleep(self.interval) => {}
            }
        }
    }

    fn log_verdicts(&self, due: &[Judgement], before: &Projection, after: &Projection) {
        for Judgement { target, fault, .. } in due {
            tracing::info!(%target, up = fault.is_none(), reason = fault.map(Fault::as_str), "own verdict");
        }
        for name in after.moved_names(before, self.site.as_ref()) {
            let addresses = after.select(name, self.site.as_ref()).addresses();
            let to: Vec<_> = addresses.iter().map(ToString::to_string).collect();
            tracing::info!(%name, to = to.join(","), "own move");
        }
    }

    async fn serve(&self, own: OwnVerdicts) -> Arc<OwnVerdicts> {
        self.files
            .store(ALONE, Some(encode_own_verdicts(&own).into()))
            .await;
        let own = Arc::new(own);
        self.own.send_replace(Some(Arc::clone(&own)));
        own
    }

    /// Returns whether the serial was raised.
    async fn rejoin(&self, request: RequestId, moves: u32, seconds: u64) -> bool {
        let command = Command::Rejoin(Rejoin {
            node: self.observers.members.own.name.clone(),
            moves,
            duration: Duration::from_secs(seconds),
        });
        let since = self.reads.local().projection.revision();
        let sent = self.changes.send(request, command, since).await;
        sent.inspect_err(|error| tracing::warn!(%error, "cannot raise the serial yet"))
            .is_ok()
    }

    /// Raises the serial if the site is another one than at the last start: a secondary would keep the old site's answers.
    async fn announce_site(&self) {
        if !self.has_dns_port {
            return;
        }
        let site = format!("{}\n", Site::text_of(self.site.as_ref())).into_bytes();
        let (disk, path) = (
            Arc::clone(&self.files.disk),
            self.files.directory.join(SITE),
        );
        match run_blocking(self.files.work, move || read(&*disk, &path)).await {
            Ok(Ok(Some(stored))) if stored == site => return,
            Ok(Ok(None)) => {}
            // A file that cannot be read may have any site.
            _ => loop {
                self.until_majority(true).await;
                if self.rejoin(self.changes.request_id(KIND), 0, 0).await {
                    break;
                }
                sleep(SITE_RETRY).await;
            },
        }
        self.files.store(SITE, Some(site)).await;
    }
}

/// Whether the cluster lacks an own verdict "down" on a target that this node has not reached since its start. The leader
/// does not count such an opinion while the target may be booting for another observer.
fn has_unheard_fall(
    own: &BTreeMap<Target, TargetState>,
    report: &Report,
    shared: &Projection,
) -> bool {
    shared.targets().iter().any(|(target, state)| {
        state.is_up()
            && own.get(target).is_some_and(|own| !own.is_up())
            && matches!(report.opinions.get(target), Some(Opinion::NeverUp(_)))
    })
}

fn needs_no_quorum(state: &TargetState) -> bool {
    state.hosts.iter().any(|host| host.needs_no_quorum())
}

/// The reads in a row that begin or end the time alone. An election or a takeover of the third vote fails at most three.
const READS: u32 = 5;

/// The pause after a failure to announce a site.
const SITE_RETRY: Duration = Duration::from_mins(10);

/// The beginning of the request ids.
const KIND: &str = "rejoin";
