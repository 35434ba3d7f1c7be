//! The task of the DNS port, on nodes with the table `[dns]`.

use super::channels::Channels;
use super::core::Core;
use cluster::tasks::Tasks;
use dns_server::{Dnsmasq, Inputs, Port, Reports, Signed};
use leases::Names;
use membership::join::Enrolment;
use monitoring::http::Sources;
use node_config::config::Config;
use proto::cluster::DnsPort;
use std::sync::Arc;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Builds the port, which reports to `status` and to the metrics of `sources`, and the token that closes it.
pub(super) fn build(
    core: &Core,
    config: &Config,
    sources: &Sources,
    enrolment: &Enrolment,
    leases: watch::Receiver<Arc<Names>>,
    channels: &Channels,
    status: watch::Sender<Option<DnsPort>>,
) -> Option<(Port, CancellationToken)> {
    let (table, counts) = (config.dns.clone()?, Arc::clone(&sources.dns));
    let signed = Signed::new(
        Arc::clone(&core.forwarder),
        core.reads.clone(),
        Arc::clone(&enrolment.authorities),
        Arc::clone(&core.handles.clock),
        Arc::clone(&sources.cluster.board().key_refusals),
    );
    let port = Port::new(
        config,
        table,
        Inputs {
            applied: core.handles.applied.clone(),
            own: channels.file.own.subscribe(),
            leases,
            settings: channels.resolver.settings.subscribe(),
            entries: channels.file.entries.subscribe(),
        },
        Reports {
            status,
            resolver: channels.resolver.state.clone(),
            counts,
        },
        signed,
        Dnsmasq {
            is_port_open: channels.port.is_open.clone(),
            settings: channels.resolver.settings.subscribe(),
        },
    );
    Some((port, channels.port.stop.clone()))
}

pub(super) fn spawn(tasks: &mut Tasks, port: Option<(Port, CancellationToken)>) {
    if let Some((port, parked)) = port {
        tasks.spawn("dns", |stop| async move {
            port.run(parked).await?;
            // If the publisher has failed, the node must name that part.
            stop.cancelled().await;
            Ok(())
        });
    }
}
