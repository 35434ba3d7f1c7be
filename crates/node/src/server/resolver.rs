//! The task of the resolver check, on nodes with the table `[resolver]`.

use super::hosts_file::HostsFile;
use crate::config::{Config, DnsConfig};
use crate::resolver::ResolverCheck;
use crate::seams::Seams;
use cluster::tasks::Tasks;
use monitoring::resolver::ResolverState;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::sync::watch;

/// Builds the check, and has the publisher report the content of the file to it.
pub(super) fn build(config: &Config, seams: &Seams, file: &mut HostsFile) -> Option<ResolverCheck> {
    let mut secondaries = config.dns.iter().flat_map(crate::dns::secondaries);
    let local = secondaries.find(|one| one.is_local);
    file.resolver = local.map(|one| watch::Sender::new(ResolverState::new(one.address)));
    let address = config.resolver?;
    let state = watch::Sender::new(ResolverState::new(address));
    let (sender, written) = watch::channel(None);
    file.options.written = Some(sender);
    file.resolver = Some(state.clone());
    Some(ResolverCheck {
        network: Arc::clone(&seams.network),
        written,
        domains: config
            .dns
            .iter()
            .flat_map(|dns| domains(dns, address))
            .collect(),
        state,
        run_hooks: Arc::clone(&file.run_hooks),
        work: seams.store.work,
    })
}

/// The domains whose records reach `resolver`: all with a servers file, and the zones if it is a secondary.
fn domains(dns: &DnsConfig, resolver: SocketAddr) -> Vec<String> {
    if dns.servers_file.is_some() {
        return vec![String::new()];
    }
    let zones = dns
        .zones
        .iter()
        .filter(|_| dns.transfer.contains(&resolver));
    zones.map(|zone| zone.as_str().to_owned()).collect()
}

pub(super) fn spawn(tasks: &mut Tasks, check: Option<ResolverCheck>) {
    if let Some(check) = check {
        tasks.spawn("resolver-check", |stop| async {
            Ok(check.run(stop).await?)
        });
    }
}
