//! The task of the DNS port, on nodes with the table `[dns]`.

use crate::config::Config;
use crate::dns::{Port, Signed};
use cluster::tasks::Tasks;
use monitoring::http::Sources;
use std::sync::Arc;

/// Builds the port, which reports to the status and the metrics of `sources`.
pub(super) fn build(config: &Config, sources: &Sources) -> Option<Port> {
    let (table, counts) = (config.dns.clone()?, Arc::clone(&sources.dns));
    Some(Port::new(config, table, &sources.cluster, counts, Signed))
}

pub(super) fn spawn(tasks: &mut Tasks, port: Option<Port>) {
    if let Some(port) = port {
        tasks.spawn("dns", |stop| port.run(stop));
    }
}
