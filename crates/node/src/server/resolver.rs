//! The comparison with the resolver, and the task of the resolver check on nodes with the table `[resolver]`.

use super::core::Core;
use super::hosts_file::HostsFile;
use cluster::tasks::Tasks;
use dns::dnsmasq::SYSTEM_HOSTS;
use dns::samples::{Paths, Records};
use dns::{Zones, check};
use monitoring::resolver::ResolverState;
use node_config::Environment;
use node_config::config::Config;
use publish::hooks::Event;
use resolving::resolver::compare::{Comparer, Queries};
use resolving::resolver::{Machine, ResolverCheck};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::watch;

/// Gives `file` the state of the check, which the status reads. Without `[resolver]`, it is that of a local secondary.
pub(super) fn add_state(config: &Config, file: &mut HostsFile) {
    let mut secondaries = config.dns.iter().flat_map(resolving::dns::secondaries);
    let local = secondaries.find(|one| one.is_local).map(|one| one.address);
    let state = config.resolver.or(local).map(ResolverState::new);
    file.resolver = state.map(watch::Sender::new);
}

/// Builds the comparer and the check, and has the publisher report the content of the file to the check.
pub(super) fn build(
    core: &Core,
    config: &Config,
    environment: &Environment,
    file: &mut HostsFile,
    leases: watch::Receiver<Arc<leases::Names>>,
) -> (Arc<Comparer>, Option<ResolverCheck>) {
    let address = file.resolver.as_ref().map(|state| state.borrow().address);
    let records = match &config.dns {
        None => Records::None,
        Some(dns) if dns.servers_file.is_some() => Records::ByName,
        Some(dns) if address.is_some_and(|it| dns.transfer.contains(&it)) => Records::Transferred,
        Some(_) => Records::ByZone,
    };
    let zones = config.dns.iter().flat_map(|dns| dns.zones.iter()).cloned();
    let comparer = Arc::new(Comparer {
        network: Arc::clone(&environment.network),
        state: file.resolver.clone(),
        settings: file.settings.subscribe(),
        machine: rustix::system::uname().nodename().to_string_lossy().into(),
        applied: core.handles.applied.clone(),
        own: file.own.subscribe(),
        leases,
        site: config.site.clone(),
        zones: Zones::new(zones.collect(), true),
        paths: Paths {
            records,
            has_second_file: config.leases.as_ref().is_some_and(|own| own.path.is_some()),
        },
        servers_file: config
            .dns
            .as_ref()
            .and_then(|dns| Some(dns.servers_file.clone()?.0)),
        only_writes: config.dns.is_none()
            && config.hosts_path != Path::new(SYSTEM_HOSTS)
            && config.hooks.iter().all(|it| it.event != Event::Success),
        work: core.handles.work,
        queries: Queries::default(),
        is_dev: config.is_dev,
        router: None,
        routers: Default::default(),
    });
    let own = config.peer_address().parse().map(|it: SocketAddr| it.ip());
    let files = [
        (check::Path::HostsFile, Some(config.hosts_path.clone())),
        (
            check::Path::SecondFile,
            config.leases.as_ref().and_then(|it| it.path.clone()),
        ),
        (check::Path::Port, comparer.servers_file.clone()),
    ];
    let files = files
        .into_iter()
        .filter_map(|(path, file)| Some((path, file?)));
    let machine = environment.kernel_files.is_some().then(|| Machine {
        files: files.collect(),
        address: own.ok().filter(|ip| !ip.is_loopback()),
        has_hook: config.hooks.iter().any(|it| it.event == Event::Success),
        needs_no_hostsfile: config.reservations.is_some()
            || Path::new("/etc/openwrt_release").exists(),
        writes_system_hosts: config.hosts_path == Path::new(SYSTEM_HOSTS),
    });
    let state = config.resolver.and(file.resolver.clone());
    let check = state.map(|state| {
        let (sender, written) = watch::channel(None);
        file.options.written = Some(sender);
        ResolverCheck {
            comparer: Arc::clone(&comparer),
            written,
            state,
            run_hooks: Arc::clone(&file.run_hooks),
            hook_reports: file.hook_reports.subscribe(),
            machine,
        }
    });
    (comparer, check)
}

pub(super) fn spawn(tasks: &mut Tasks, check: Option<ResolverCheck>) {
    if let Some(check) = check {
        tasks.try_until_stop("resolver-check", async { Ok(check.run().await?) });
    }
}
