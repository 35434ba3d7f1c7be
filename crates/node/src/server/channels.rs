//! The channels between the parts of a node that serve its resolver, grouped by job.

use super::core::Core;
use super::hooks::{AlarmChannels, HookChannels};
use super::hosts_file::HostsFile;
use crate::server::Environment;
use cluster::tasks::Tasks;
use findings::connection::ResolverKind;
use hosts::{Address, Hostname, Revision};
use membership::saved_hosts::SavedHosts;
use monitoring::resolver::ResolverState;
use node_config::config::Config;
use publish::lease_file::{LeaseFile, LeaseFileState};
use publish::resolver_settings::{ResolverSettings, Search};
use std::sync::Arc;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// All groups. Other parts subscribe before the tasks are spawned.
pub(super) struct Channels {
    pub(super) file: HostsFile,
    pub(super) hooks: HookChannels,
    pub(super) alarms: AlarmChannels,
    pub(super) resolver: ResolverChannels,
    pub(super) leases: LeaseChannels,
    pub(super) port: PortChannels,
    pub(super) sharing: resolving::sharing::Outputs,
    pub(super) saved_hosts: watch::Sender<Vec<String>>,
    /// Those of them that can be merged.
    pub(super) saved_changes: watch::Sender<Vec<proto::cluster::SavedChanges>>,
}

/// What the node knows about its resolver.
#[derive(Default)]
pub(super) struct ResolverChannels {
    /// The settings of the dnsmasq that reads the files of this node; `None` if there is none.
    pub(super) settings: watch::Sender<Option<Arc<ResolverSettings>>>,
    /// The entries in the files of the resolver; `None` before the first reading.
    pub(super) own_entries: watch::Sender<Option<Arc<resolving::own_entries::OwnEntries>>>,
    /// The result of the resolver check, if the node has one.
    pub(super) state: Option<watch::Sender<ResolverState>>,
}

/// The second hosts file, which has the names of leases.
#[derive(Default)]
pub(super) struct LeaseChannels {
    /// The second hosts file, if the node has one.
    pub(super) second_file: Option<LeaseFile>,
    /// Set by the writer of the file with the names of leases, if the node has one.
    pub(super) file_state: watch::Sender<LeaseFileState>,
    /// The names in the second hosts file, for the servers file.
    pub(super) names: watch::Sender<Vec<(Hostname, Address)>>,
    /// The last revision in the file with the static leases.
    pub(super) reserved: watch::Sender<Revision>,
}

/// Keeps the servers file from pointing to a closed DNS port.
#[derive(Default)]
pub(super) struct PortChannels {
    /// Set by the DNS port: whether the address in the servers file is open.
    pub(super) is_open: watch::Sender<bool>,
    /// Cancelled when the DNS port may close: the publisher has ended, and the servers file is parked.
    pub(super) stop: CancellationToken,
}

impl Channels {
    pub(super) fn new(config: &Config, environment: &Environment) -> Self {
        let resolver = ResolverChannels::default();
        let port = PortChannels::default();
        let mut leases = LeaseChannels::default();
        if !config.is_witness {
            let path = config.leases.as_ref().and_then(|own| own.path.clone());
            let file = path.map(|path| LeaseFile::new(path, environment.store.work));
            leases.second_file = if dnsmasq_reads_block(config) {
                file.map(LeaseFile::repeating_hosts)
            } else {
                file
            };
        }
        let sharing = resolving::sharing::Outputs::default();
        let mut file = HostsFile::new(config, environment, &resolver, &leases, &port);
        if config.shared_list.is_some() {
            file.options.listed = Some(sharing.loaded_rows.subscribe());
        }
        Self {
            file,
            hooks: HookChannels::default(),
            alarms: AlarmChannels::default(),
            resolver,
            leases,
            port,
            sharing,
            saved_hosts: watch::Sender::default(),
            saved_changes: watch::Sender::default(),
        }
    }

    /// Moves the senders to their tasks, and drops those that other parts have cloned.
    pub(super) fn spawn(
        self,
        tasks: &mut Tasks,
        core: &Core,
        config: &Config,
        environment: &Environment,
    ) {
        let written =
            super::sharing::spawn(tasks, core, config, environment, self.sharing, &self.file);
        self.file
            .spawn(tasks, core, config, environment, self.port.stop);
        self.alarms.spawn(tasks, config, environment);
        self.hooks
            .spawn(tasks, config, environment, written, &self.leases.file_state);

        let saved = SavedHosts {
            disk: Arc::clone(&environment.store.disk),
            directory: config.data_dir.clone(),
        };
        tasks.until_stop(
            "saved-hosts",
            saved.watch(self.saved_hosts, self.saved_changes, core.handles.work),
        );
        if let Some(search) = settings_search(config, environment) {
            let followed = search.follow(self.resolver.settings, core.handles.work);
            tasks.try_until_stop("resolver-settings", async { Ok(followed.await?) });
        }
    }
}

/// Whether dnsmasq gets the hosts from a file that a deployment can replace.
fn dnsmasq_reads_block(config: &Config) -> bool {
    config.hosts_mode == publish::Mode::Block
        && config.hosts_path == std::path::Path::new(dnsmasq::SYSTEM_HOSTS)
        && config.container().is_none()
        && dns_server::hosts_path(config) == dns::samples::Hosts::File
}

/// The search for the settings of dnsmasq, on a node with a servers file, a resolver check, reservations or a container.
pub(super) fn settings_search(config: &Config, environment: &Environment) -> Option<Search> {
    let servers_file = config.dns.as_ref().and_then(|dns| dns.servers_file.clone());
    let container = config.container().cloned();
    let may_be_dnsmasq = config.connection.kind.is_none_or(ResolverKind::has_dnsmasq);
    let has_reader = servers_file.is_some()
        || (config.resolver.is_some() && may_be_dnsmasq)
        || config.reservations.is_some()
        || container.is_some();
    // Beside another resolver, the files of a dnsmasq are left over.
    let is_needed = has_reader && dns_server::hosts_path(config) == dns::samples::Hosts::File;
    Some(Search {
        root: environment.kernel_files.clone().filter(|_| is_needed)?,
        hosts_file: config.hosts_path.clone(),
        servers_file: servers_file.map(|(path, _)| path),
        container,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_dnsmasq_are_not_read_beside_adguard_home() {
        for (kind, is_read) in [("dnsmasq", true), ("adguard", false)] {
            let text = format!(
                "node = {{ name = 'attic', data_dir = 'data' }}
                hosts = {{ path = 'hosts' }}
                cluster = {{ id = '01JD8Q0000000000000000000A', initial = [{{ id = 1, name = 'attic', address = 'attic:50051' }}] }}
                tls = {{ cert = 'cert.pem', key = 'key.pem', ca = 'ca.pem' }}
                resolver = {{ address = '127.0.0.1', kind = '{kind}' }}"
            );
            let config =
                Config::parse(&text, "/etc/router-hosts/node.toml".as_ref(), |_| None).unwrap();
            assert_eq!(
                settings_search(&config, &Environment::real()).is_some(),
                is_read
            );
        }
    }
}
