//! Reports the steps that `dns connect` would take now. Those whose lack changes an answer are found by the check.

use super::ResolverCheck;
use dns::compare::is_blocked;
use dns::local_domain::{Safety, Served, examine};
use dns::samples::Records;
use dnsmasq::{PathOption, SYSTEM_HOSTS, Settings, Switch, resolv_conf};
use futures::future::{try_join, try_join5};
use hosts::{Hostname, Names, RecordType, sort};
use nix::ifaddrs::getifaddrs;
use publish::own_name;
use publish::resolver_settings::{
    ResolverSettings, listed_servers, served, text, upstream_addresses,
};
use publish::tick;
use raft_store::blocking::run_blocking;
use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinError;
use tokio::time::Instant;

/// What the settings of the node say about its machine.
#[derive(Clone, Debug)]
pub struct Machine {
    /// The address to which the servers file leads.
    pub dns_port: Option<std::net::SocketAddr>,
    /// The address of the node, unless that is a name or a loopback address.
    pub address: Option<IpAddr>,
    /// Whether the node has a loopback address, so that its cluster serves only this machine.
    pub is_on_loopback: bool,
    /// Whether the node writes /etc/hosts, so that a resolver with unknown settings reads that file.
    pub writes_system_hosts: bool,
    /// Whether a hook runs for a written file.
    pub has_hook: bool,
    /// Whether a `dhcp-hostsfile` leaves nothing to add: the node writes reservations, or OpenWrt has only one such option.
    pub needs_no_hostsfile: bool,
    /// The files that the node writes for the resolver, by their paths.
    pub files: BTreeMap<dns::check::Path, PathBuf>,
    /// The container of the resolver.
    pub container: Option<publish::container::Container>,
    /// The files of an Unbound that gets local data from the node.
    pub unbound: Option<publish::unbound::Places>,
    /// The state of the resolver's own list, if the node shares it.
    pub shared_list: tokio::sync::watch::Receiver<Option<proto::cluster::SharedList>>,
    /// The entries in the files of the resolver; `None` before the first reading.
    pub own_entries: tokio::sync::watch::Receiver<Option<Arc<crate::own_entries::OwnEntries>>>,
    /// The names that the resolver has without the cluster, if it is an AdGuard Home with shared rewrites.
    pub adguard_names: Option<tokio::sync::watch::Receiver<crate::sharing::OwnNames>>,
}

impl ResolverCheck {
    /// Never returns, unless the machine is simulated or a thread panics.
    pub(super) async fn watch_machine(&self) -> Result<(), JoinError> {
        let Some(machine) = &self.machine else {
            return Ok(());
        };
        let files_read = Notify::new();
        try_join5(
            self.watch_site_settings(machine),
            self.watch_files(machine, &files_read),
            self.watch_lan(machine),
            self.watch_steps(machine),
            try_join(
                self.watch_unshared(machine, &files_read),
                self.watch_runtime_names(machine),
            ),
        )
        .await
        .map(drop)
    }

    async fn watch_steps(&self, machine: &Machine) -> Result<(), JoinError> {
        let (mut examined, mut had_upstream, mut asked) = (None, false, None);
        loop {
            // The settings are read first.
            tick(self.comparer.work, INTERVAL).await;
            let found = self.comparer.settings.borrow().clone();
            let revision = self.written.borrow().as_ref().map(|it| it.revision);
            let is_known = examined.as_ref().is_some_and(|(settings, at, next)| {
                *settings == found && (*at == revision || Instant::now() < *next)
            });
            if !is_known {
                let steps = self.optional_steps(machine, found.clone()).await?;
                let localises = found
                    .iter()
                    .any(|found| found.settings.is_on(Switch::LocaliseQueries));
                let written = self.written.borrow().clone().filter(|_| localises);
                let find = move || written.map(|it| localised_names(&it.names));
                let names = run_blocking(self.comparer.work, find).await?;
                self.state.send_modify(|it| {
                    (it.optional_steps, it.localised_names) = (steps, names.unwrap_or_default());
                });
                examined = Some((found.clone(), revision, Instant::now() + NAMES_INTERVAL));
            }
            let (machine, has_settings) = (machine.clone(), found.is_some());
            let follows = found.as_ref().is_some_and(|found| {
                !found.settings.has_dhcp() && !found.settings.is_on(Switch::NoResolv)
            });
            let host_name = self.comparer.machine.clone();
            let look = move || {
                let listed = found.as_ref().and_then(|it| only_listed(&it.settings));
                let lacks =
                    listed.map(|it| lacks_upstream(&it, &own_addresses(), &mut had_upstream));
                let servers = found.iter().flat_map(|it| upstream_addresses(&it.settings));
                let servers = servers.map(|ip| ip.to_string()).collect();
                let own_name = machine.wrong_own_name(found.as_deref(), &host_name);
                (own_name, (servers, lacks == Some(true)), had_upstream)
            };
            let (mut own_name, upstream);
            (own_name, upstream, had_upstream) = run_blocking(self.comparer.work, look).await?;
            if let Some(wrong) = own_name.as_ref().filter(|_| !has_settings) {
                let known = asked.filter(|(_, next)| Instant::now() < *next);
                asked = Some(match known {
                    Some(known) => known,
                    None => (
                        self.is_answered(wrong).await,
                        Instant::now() + NAMES_INTERVAL,
                    ),
                });
                own_name.take_if(|_| asked.is_some_and(|(is_answered, _)| !is_answered));
            }
            self.state.send_modify(|it| {
                (it.upstream_servers, it.lacks_upstream) = upstream;
                it.missing_steps = Vec::from_iter(own_name.map(|wrong| wrong.to_string()));
                if self.comparer.lacks_local_data {
                    it.missing_steps.push(LACKS_LOCAL_DATA.to_owned());
                }
                it.follows_resolv_conf = follows;
            });
        }
    }

    /// A resolver with unknown settings may not read /etc/hosts, as in a container.
    async fn is_answered(&self, wrong: &WrongOwnName) -> bool {
        let (address, Ok(name)) = (self.state.borrow().address, Hostname::parse(&wrong.name))
        else {
            return false;
        };
        let answer = self.comparer.ask(address, &name, RecordType::A).await;
        answer.is_ok_and(|it| it.data.iter().any(|data| data.to_string() == wrong.present))
    }

    async fn optional_steps(
        &self,
        machine: &Machine,
        found: Option<Arc<ResolverSettings>>,
    ) -> Result<Vec<String>, JoinError> {
        let Some(found) = found else {
            return Ok(Vec::new());
        };
        let (settings, paths) = (&found.settings, self.comparer.paths);
        let steps = [
            (!machine.has_hook, "a hook that reloads it"),
            (
                paths.records != Records::ByName && !settings.has_path(PathOption::ServersFile),
                "a servers file, for wildcards and other records",
            ),
            (
                !paths.has_second_file,
                "a file with the DHCP names of all nodes",
            ),
            (
                settings.has_dhcp() && !settings.has_domain(),
                "`domain=`, for its own DHCP devices",
            ),
            (
                settings.has_dhcp()
                    && !(machine.needs_no_hostsfile
                        && settings
                            .paths_of(PathOption::DhcpHostsFile)
                            .next()
                            .is_some()),
                "the reservations of hosts with a MAC",
            ),
        ];
        let steps = steps.into_iter().filter(|(lacks, _)| *lacks);
        let mut steps: Vec<_> = steps.map(|(_, step)| step.to_owned()).collect();
        // The upstream servers are asked only if their answers matter.
        if self.safe_domains(settings, Vec::new()).await?.is_some() {
            let address = self.state.borrow().address;
            let safe = self.safe_domains(settings, served(settings, address).await);
            steps.extend(safe.await?.map(|domains| {
                format!("`local=/{domains}/`, which keeps lookups fast while the Internet is down")
            }));
        }
        Ok(steps)
    }

    /// The domains that lack `local=` although it is safe, between slashes.
    async fn safe_domains(
        &self,
        settings: &Settings,
        served: Vec<Served>,
    ) -> Result<Option<String>, JoinError> {
        let (settings, written) = (settings.clone(), self.written.borrow().clone());
        let find = move || {
            let rows = written.iter().flat_map(|it| it.names.rows());
            let hosts = rows.filter(|row| !row.is_record() && !is_blocked(&row.data));
            let all = examine(&settings, &served, hosts.map(|row| &row.hostname));
            let safe = all.iter().filter(|(_, safety)| *safety == Safety::Safe);
            let safe: Vec<_> = safe.map(|(domain, _)| domain.as_str()).collect();
            (!safe.is_empty()).then(|| safe.join("/"))
        };
        run_blocking(self.comparer.work, find).await
    }
}

/// The line of /etc/hosts with the name of the machine, which has another address than the node.
struct WrongOwnName {
    name: String,
    present: String,
    /// `None` if the name is that of another machine.
    own: Option<IpAddr>,
}

impl Display for WrongOwnName {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "gives devices {} for {}", self.present, self.name)?;
        match self.own {
            Some(own) => write!(f, " instead of {own}"),
            None => write!(f, " from another machine's line in {SYSTEM_HOSTS}"),
        }
    }
}

impl Machine {
    /// Pi-hole ignores the line with the name of its machine.
    fn wrong_own_name(
        &self,
        found: Option<&ResolverSettings>,
        host_name: &str,
    ) -> Option<WrongOwnName> {
        let file = Path::new(SYSTEM_HOSTS);
        let is_served = found.map_or(self.writes_system_hosts, |it| {
            !it.is_pihole && it.settings.reads(file)
        });
        let own = self.address.filter(|_| is_served)?;
        let hosts = text(file);
        let (present, name) = own_name::find(&hosts)?;
        let is_own = present == own_name::LOOPBACK || own_name::has_name(&hosts, &[host_name]);
        (present != own.to_string()).then(|| WrongOwnName {
            name: name.to_owned(),
            present: present.to_owned(),
            own: is_own.then_some(own),
        })
    }
}

/// The servers in resolv.conf, unless dnsmasq ignores that file or has others. Debian's service gives it resolvconf's.
fn only_listed(settings: &Settings) -> Option<Vec<IpAddr>> {
    let has_others = settings.servers().next().is_some() || settings.forwards("#");
    (!has_others && !settings.is_on(Switch::NoResolv)).then(|| {
        let more = text(Path::new("/run/dnsmasq/resolv.conf"));
        let more = resolv_conf(&more, "nameserver").filter_map(|it| it.parse::<IpAddr>().ok());
        listed_servers(settings)
            .iter()
            .map(|it| it.ip())
            .chain(more)
            .collect()
    })
}

/// Whether the `listed` servers lead to no other machine, although they `had` done so, or name this one in the LAN, as
/// DHCP does. Without such a sign, the lack is intended, or dnsmasq has servers in its arguments.
pub(super) fn lacks_upstream(listed: &[IpAddr], own: &[IpAddr], had: &mut bool) -> bool {
    // The servers behind systemd-resolved are listed, too.
    let has = listed
        .iter()
        .any(|ip| !own.contains(ip) && *ip != IpAddr::from([127, 0, 0, 53]));
    *had |= has;
    !has && (*had || listed.iter().any(|ip| !ip.is_loopback()))
}

/// For each IPv4 address of the machine: a name with addresses inside and outside its network. dnsmasq takes the mask of
/// the address that is asked, so it hides nothing at a virtual address.
fn localised_names(names: &Names) -> BTreeMap<String, String> {
    let all = getifaddrs().into_iter().flatten().filter_map(|it| {
        let own = it.address?.as_sockaddr_in()?.ip();
        let mask = it.netmask?.as_sockaddr_in()?.ip();
        let hosts = |inside| {
            let all = names.rows().filter(move |row| {
                matches!(row.data.address().map(|it| it.ip()), Some(IpAddr::V4(ip)) if (ip & mask == own & mask) == inside)
            });
            all.flat_map(|row| row.names())
        };
        let inside = sort::set(hosts(true));
        inside.first()?;
        let name = hosts(false).find(|name| inside.contains(name))?;
        Some((own.to_string(), name.to_string()))
    });
    all.collect()
}

/// The addresses of the interfaces, which dnsmasq ignores as upstream servers. Unknown ones cause no warning.
pub(super) fn own_addresses() -> Vec<IpAddr> {
    let all = getifaddrs()
        .into_iter()
        .flatten()
        .filter_map(|it| it.address);
    let ips = all.filter_map(|it| {
        let v4 = it.as_sockaddr_in().map(|it| it.ip().into());
        v4.or(it.as_sockaddr_in6().map(|it| it.ip().into()))
    });
    ips.collect()
}

const LACKS_LOCAL_DATA: &str =
    "gets no names outside its zones, no reverse names and no names of DHCP devices";

const INTERVAL: Duration = Duration::from_secs(5);

/// The least time between two passes over all names, unless the settings change.
const NAMES_INTERVAL: Duration = Duration::from_mins(1);
