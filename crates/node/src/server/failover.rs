//! The parts that move failover names: the probes of this node, and the judge for the terms in which it leads.

use super::core::Core;
use crate::config::Config;
use crate::probes::{Judge, Observer, Observers, Prober, Report};
use crate::seams::Seams;
use cluster::tasks::Tasks;
use monitoring::http::Sources;
use std::sync::Arc;
use tokio::sync::watch;

/// The parts before they run.
pub(super) struct Checks {
    observer: Observer,
    judge: Judge,
}

impl Checks {
    /// Call it before the port opens: the end of the log tells which targets existed at the start.
    pub(super) fn new(core: &Core, config: &Config, seams: &Seams, sources: &Sources) -> Self {
        let (report, reported) = watch::channel(Arc::new(Report::of_site(config.site.clone())));
        Self {
            observer: Observer {
                own: config.id,
                prober: Prober::new(Arc::clone(&seams.network), config.checks.clone()),
                applied: core.applied.clone(),
                logged: core.log.state().last.map_or(0, |last| last.index),
                report,
                counts: Arc::clone(&sources.checks),
            },
            judge: Judge {
                changes: core.own_changes(seams),
                observers: Observers::new(core.members.clone(), reported),
                applied: core.applied.clone(),
                lease: config.raft.election_max,
                counts: Arc::clone(&sources.checks),
            },
        }
    }

    /// The opinions of the members, for the services of the port.
    pub(super) fn observers(&self) -> Observers {
        self.judge.observers.clone()
    }

    pub(super) fn spawn(self, tasks: &mut Tasks) {
        tasks.spawn("probes", |stop| self.observer.run(stop));
        tasks.spawn("judge", |stop| self.judge.run(stop));
    }
}
