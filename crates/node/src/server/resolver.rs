//! The comparison with the resolver, and the tasks of the resolver check and of the local data for Unbound.

use super::channels::Channels;
use super::core::Core;
use cluster::tasks::Tasks;
use dns::samples::{Hosts, Paths, Records};
use dns::{Zones, check};
use dns_server::{hosts_path, local_resolver};
use dnsmasq::SYSTEM_HOSTS;
use findings::faults::resolver::{Difference, FORWARD_ZONES, manual_forwarding};
use monitoring::resolver::ResolverState;
use node_config::Environment;
use node_config::config::Config;
use publish::hooks::Event;
use publish::unbound::settings::CONNECT_FILE;
use resolving::leases::Outputs;
use resolving::resolver::compare::{Comparer, Queries};
use resolving::resolver::{LocalDataWriter, Machine, ResolverCheck};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::watch;

/// Gives `channels` the state of the check, which the status reads. Without `[resolver]`, it is that of a local secondary.
pub(super) fn add_state(config: &Config, channels: &mut Channels) {
    let state = local_resolver(config).map(|address| {
        let mut state = ResolverState::new(address);
        state.is_unbound = config.unbound.is_some();
        if config.resolver_rewrites().is_some() {
            state.causes = [(check::Path::HostsFile, Difference::of_rewrites())].into();
        } else if config.resolver_gets_only_zones {
            // `dns connect` cannot change such a resolver.
            let cause = Difference::by_hand(
                "it does not take that answer from the node",
                config
                    .connection
                    .kind
                    .and_then(manual_forwarding)
                    .unwrap_or(FORWARD_ZONES),
            );
            state.causes = [check::Path::HostsFile, check::Path::Port]
                .map(|path| (path, cause.clone()))
                .into();
        }
        state
    });
    channels.resolver.state = state.map(watch::Sender::new);
}

/// Builds the comparer and the check, and has the publisher report the content of the file to the check.
pub(super) fn build(
    core: &Core,
    config: &Config,
    environment: &Environment,
    channels: &mut Channels,
    leases: watch::Receiver<Arc<leases::Names>>,
) -> (Arc<Comparer>, Option<ResolverCheck>) {
    let address = channels
        .resolver
        .state
        .as_ref()
        .map(|state| state.borrow().address);
    let records = match &config.dns {
        None => Records::None,
        Some(dns) if dns.servers_file.is_some() => Records::ByName,
        Some(dns) if address.is_some_and(|it| dns.transfer.contains(&it)) => Records::Transferred,
        Some(_) => Records::ByZone,
    };
    let hosts = hosts_path(config);
    let second_file = config.leases.as_ref().and_then(|it| it.path.clone());
    let zones = config.dns.iter().flat_map(|dns| dns.zones.iter()).cloned();
    let own = config.peer_address().parse().map(|it: SocketAddr| it.ip());
    let own_address = own.ok().filter(|ip| !ip.is_loopback());
    let comparer = Arc::new(Comparer {
        own_address,
        connection: config.connection,
        network: Arc::clone(&environment.network),
        state: channels.resolver.state.clone(),
        settings: channels.resolver.settings.subscribe(),
        machine: rustix::system::uname().nodename().to_string_lossy().into(),
        applied: core.handles.applied.clone(),
        own: channels.file.own.subscribe(),
        entries: channels.file.entries.clone(),
        leases,
        site: config.site.clone(),
        zones: Zones::new(zones.collect(), true),
        paths: Paths {
            hosts,
            records,
            has_second_file: hosts == Hosts::LocalData
                || (hosts == Hosts::File && second_file.is_some()),
        },
        servers_file: config
            .dns
            .as_ref()
            .and_then(|dns| Some(dns.servers_file.clone()?.0)),
        lacks_local_data: hosts == Hosts::Zones
            && config.resolver.is_none()
            && environment.kernel_files.is_some()
            && Path::new(CONNECT_FILE).exists(),
        second_file: second_file.clone(),
        only_writes: hosts == Hosts::File
            && config.dns.is_none()
            && config.hosts_path != Path::new(SYSTEM_HOSTS)
            && config.hooks.iter().all(|it| it.event != Event::Success),
        work: core.handles.work,
        queries: Queries::default(),
        is_dev: config.is_dev,
        router: None,
        routers: Default::default(),
    });
    if let Some(unbound) = &config.unbound {
        comparer.note_short_names(unbound.short_names.clone());
    } else if let Some(table) = config.resolver_rewrites() {
        comparer.note_short_names(table.short_names.clone());
    }
    if let Some(servers) = &mut channels.file.options.servers_file
        && config.resolver.is_some()
    {
        servers.reach = comparer.queries.port_reach.subscribe();
        servers.port_test = Some(comparer.port_test());
    }
    let files = [
        (check::Path::HostsFile, Some(config.hosts_path.clone())),
        (check::Path::SecondFile, second_file),
        (check::Path::Port, comparer.servers_file.clone()),
    ];
    let files = files
        .into_iter()
        .filter(|_| hosts == Hosts::File)
        .filter_map(|(path, file)| Some((path, file?)));
    let machine = environment.kernel_files.is_some().then(|| Machine {
        shared_list: channels.sharing.report.subscribe(),
        own_entries: channels.resolver.own_entries.subscribe(),
        adguard_names: config
            .resolver_rewrites()
            .map(|_| channels.sharing.own_names.subscribe()),
        files: files.collect(),
        container: config
            .container()
            .map(|delivery| delivery.container.clone()),
        unbound: config.unbound.clone(),
        address: own_address,
        dns_port: config
            .dns
            .as_ref()
            .and_then(|dns| Some(dns.servers_file.as_ref()?.1)),
        is_on_loopback: diagnosis::dns::is_on_loopback(config.peer_address()),
        has_hook: config.hooks.iter().any(|it| it.event == Event::Success),
        needs_no_hostsfile: config.reservations.is_some()
            || Path::new("/etc/openwrt_release").exists(),
        writes_system_hosts: hosts == Hosts::File && config.hosts_path == Path::new(SYSTEM_HOSTS),
    });
    // A witness writes no hosts file, and the check follows that file.
    let check = channels
        .resolver
        .state
        .clone()
        .filter(|_| !config.is_witness)
        .map(|state| {
            let (sender, written) = watch::channel(None);
            channels.file.options.written = Some(sender);
            ResolverCheck {
                comparer: Arc::clone(&comparer),
                written,
                state,
                run_hooks: Arc::clone(&channels.hooks.run_again),
                hook_reports: channels.hooks.reports.subscribe(),
                samples_paths: config.resolver.is_some(),
                machine,
            }
        });
    (comparer, check)
}

/// The task of a node with the table `[unbound]`.
pub(super) fn local_data(
    config: &Config,
    environment: &Environment,
    channels: &Channels,
    comparer: &Arc<Comparer>,
    leases: &Outputs,
) -> Option<LocalDataWriter> {
    Some(LocalDataWriter {
        places: config.unbound.clone()?,
        comparer: Arc::clone(comparer),
        state: channels.resolver.state.clone()?,
        second_file: leases.text.subscribe(),
        published: channels.file.published.subscribe(),
        files: Arc::clone(&environment.files),
    })
}

pub(super) fn spawn(tasks: &mut Tasks, check: Option<ResolverCheck>) {
    if let Some(check) = check {
        tasks.try_until_stop("resolver-check", async { Ok(check.run().await?) });
    }
}
