//! The task of the DNS port, on nodes with the table `[dns]`.

use super::core::Core;
use crate::config::Config;
use crate::dns::{Port, Signed};
use crate::join::Enrolment;
use crate::seams::Seams;
use cluster::tasks::Tasks;
use leases::Names;
use monitoring::http::Sources;
use std::sync::Arc;
use tokio::sync::watch;

/// Builds the port, which reports to the status and the metrics of `sources`.
pub(super) fn build(
    core: &Core,
    config: &Config,
    seams: &Seams,
    sources: &Sources,
    enrolment: &Enrolment,
    leases: watch::Receiver<Arc<Names>>,
) -> Option<Port> {
    let (table, counts) = (config.dns.clone()?, Arc::clone(&sources.dns));
    let signed = Signed::new(
        Arc::clone(&core.router),
        core.reads.clone(),
        Arc::clone(&enrolment.authorities),
        Arc::clone(&seams.clock),
    );
    Some(Port::new(
        config,
        table,
        &sources.cluster,
        counts,
        signed,
        leases,
    ))
}

pub(super) fn spawn(tasks: &mut Tasks, port: Option<Port>) {
    if let Some(port) = port {
        tasks.spawn("dns", |stop| port.run(stop));
    }
}
