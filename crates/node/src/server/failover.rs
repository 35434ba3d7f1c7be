//! The parts that move failover names: the probes of this node, the judge for the terms in which it leads, and the part
//! that decides without a majority.

use super::core::Core;
use cluster::tasks::Tasks;
use futures::future::join;
use hosts::failover::{Own, Target};
use monitoring::cluster_status::failover::Opinions;
use monitoring::http::Sources;
use node_config::Environment;
use node_config::config::Config;
use probes::{Alone, Files, Judge, Observer, Observers, Prober, Reached, Report};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// The parts before they run.
pub(super) struct Checks {
    observer: Observer,
    /// Writes the targets that the observer has reached.
    files: Files,
    judge: Judge,
    /// `None` on a witness, which answers no names.
    alone: Option<Alone>,
}

impl Checks {
    /// Call it before the port opens: the end of the log tells which targets existed at the start.
    pub(super) fn new(
        core: &Core,
        config: &Config,
        environment: &Environment,
        sources: &Sources,
        own: watch::Sender<Own>,
        opinions: watch::Sender<Opinions>,
        recoveries: watch::Sender<Vec<(Target, Instant)>>,
    ) -> Self {
        let report = Report::new(config.site.clone(), config.is_witness);
        let (report, reported) = watch::channel(Arc::new(report));
        let observers = Observers::new(core.handles.members.clone(), reported);
        let (restored, own_verdicts) = (own.borrow().clone(), own.subscribe());
        let down = restored
            .iter()
            .flat_map(|own| &own.verdicts)
            .filter(|it| !it.is_up());
        let files = || Files {
            disk: Arc::clone(&environment.store.disk),
            directory: config.data_dir.clone(),
            work: core.handles.work,
            writing: Arc::default(),
        };
        Self {
            files: files(),
            alone: (!config.is_witness).then(|| Alone {
                own,
                recoveries: recoveries.clone(),
                observers: observers.clone(),
                reads: core.reads.clone(),
                changes: core.own_changes(environment),
                log: core.log.clone(),
                site: config.site.clone(),
                has_dns_port: config.dns.is_some(),
                interval: Duration::from_secs(1).max(config.raft.election_max),
                files: files(),
            }),
            observer: Observer {
                own: config.id,
                prober: Prober::new(Arc::clone(&environment.network), config.checks.clone()),
                applied: core.handles.applied.clone(),
                logged: core.log.state().last.map_or(0, |last| last.index),
                found_down: down.map(|it| it.target.clone()).collect(),
                reached: Reached::read(config, &*environment.store.disk),
                own_verdicts,
                opinions,
                report,
                counts: Arc::clone(&sources.checks),
            },
            judge: Judge {
                changes: core.own_changes(environment),
                observers,
                applied: core.handles.applied.clone(),
                recoveries,
                lease: config.raft.election_max,
                newest_format: environment.newest_format,
                counts: Arc::clone(&sources.checks),
            },
        }
    }

    /// The opinions of the members, for the services of the port.
    pub(super) fn observers(&self) -> Observers {
        self.judge.observers.clone()
    }

    pub(super) fn spawn(self, tasks: &mut Tasks) {
        let kept = self.observer.reached.keep(self.files);
        tasks.spawn("probes", |stop| async {
            join(self.observer.run(stop), kept).await.0
        });
        tasks.until_stop("judge", self.judge.run());
        if let Some(alone) = self.alone {
            tasks.try_until_stop("alone", alone.run());
        }
    }
}
