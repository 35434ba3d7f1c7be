//! A resolver in a container, as /proc shows it: its network, and the mounts with its settings (ADR 82).

pub(super) mod lines;
mod supervision;
pub(super) mod table;

use dns_server::Bridges;
use publish::container::Container;
use publish::container::process::Process;
use reports::failure::Failure;
use std::iter;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::time::timeout;
use vip::Interfaces;

/// The container of a resolver that runs.
#[derive(Clone)]
pub(crate) struct Contained {
    pub(crate) network: Network,
    /// The table `[container]` for a dnsmasq or Pi-hole, or why there is none, with the next step.
    pub(super) table: Option<Result<Container, String>>,
    /// `None` if only the user may restart it.
    pub(super) engine: Option<Engine>,
    /// Whether the engine copies the /etc/hosts of the machine into it at each start. Docker does that with the network of
    /// the machine, and Podman always.
    pub(super) copies_system_hosts: bool,
    /// Its host name, which the engine puts into the variable `HOSTNAME`.
    pub(super) hostname: Option<String>,
}

/// How a container is attached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Network {
    /// It has the addresses of the machine.
    Shared,
    /// It is on a bridge of the engine. Devices use the ports that it publishes.
    Bridge,
    /// It has this address in another network, as with macvlan. The machine may have no way there.
    Apart(Ipv4Addr),
}

/// The program that can restart a container, and the id of that container.
#[derive(Clone, Debug)]
pub(super) struct Engine {
    program: &'static str,
    id: String,
}

/// The remedy for a container that does not answer at each address of its machine.
pub(crate) const PUBLISH: &str =
    "publish its port as `53:53/tcp` and `53:53/udp`, without an address";

/// The step for the user if no engine may be asked.
pub(super) const RESTART_CONTAINER: &str = "Restart the container of the resolver, which reads its settings only at its start. If a systemd unit runs the container, restart that unit.";

impl Contained {
    /// The container of this process of a resolver.
    pub(super) fn of(process: Process, table: Option<Result<Container, String>>) -> Self {
        let network = Network::of(process);
        let is_podman = matches!(process.container(), Some(("podman", _)));
        let variables = process.text("environ");
        let hostname = variables
            .split('\0')
            .find_map(|variable| variable.strip_prefix("HOSTNAME="));
        Self {
            network,
            table,
            engine: Engine::of(process),
            copies_system_hosts: is_podman || network == Network::Shared,
            hostname: hostname.map(str::to_owned),
        }
    }

    /// A container with a network of its own and a program at port 53.
    pub(super) fn with_dns_port() -> Option<Self> {
        let has_port = |table: String| {
            let mut addresses = table
                .lines()
                .filter_map(|line| line.split_whitespace().nth(1));
            addresses.any(|local| local.ends_with(":0035"))
        };
        let mut all = Process::all()
            .ok()?
            .filter(|it| it.is_contained() && Network::of(*it) != Network::Shared);
        let process =
            all.find(|it| has_port(it.text("net/udp")) || has_port(it.text("net/udp6")))?;
        Some(Self::of(process, None))
    }
}

impl Network {
    fn of(process: Process) -> Self {
        let (own, bridges) = (Interfaces::list(), Bridges::list());
        let addresses = addresses(&process.text("net/fib_trie"));
        match addresses.iter().find(|ip| !bridges.have((**ip).into())) {
            _ if addresses.iter().all(|ip| own.have((*ip).into())) => Self::Shared,
            Some(ip) => Self::Apart(*ip),
            None => Self::Bridge,
        }
    }
}

/// The addresses of a network namespace, without loopback. Its table of routes has each one above a line `/32 host LOCAL`.
pub(crate) fn addresses(fib_trie: &str) -> Vec<Ipv4Addr> {
    let pairs = iter::zip(fib_trie.lines(), fib_trie.lines().skip(1));
    let local = pairs.filter(|(_, route)| route.trim() == "/32 host LOCAL");
    let all = local.filter_map(|(leaf, _)| leaf.split_whitespace().next_back()?.parse().ok());
    all.filter(|ip: &Ipv4Addr| !ip.is_loopback()).collect()
}

impl Engine {
    /// `None` unless the engine confirms that the container survives a stop. The image has no binary of an engine.
    ///
    /// Podman is never asked: its containers usually belong to a systemd unit, which removes them when they stop.
    pub(super) fn of(process: Process) -> Option<Self> {
        let (program @ "docker", id) = process.container()? else {
            return None;
        };
        supervision::survives_restart(program, &id).then_some(Self { program, id })
    }

    pub(super) fn restart(&self) -> Result<(), Failure> {
        crate::system::run(&[self.program, "restart", &self.id])
    }
}

/// The version of the dnsmasq at `address`, as it answers `version.bind`. The program of a container is not run here.
pub(super) async fn dnsmasq_version(address: SocketAddr) -> Option<(u32, u32)> {
    const ANSWER_TIME: Duration = Duration::from_secs(2);
    let asked = dns_client::ask_over_udp(address, None, dns_client::Probe::Version.query());
    let reply = timeout(ANSWER_TIME, asked).await.ok()?.ok()?;
    dnsmasq::version(&String::from_utf8_lossy(&reply))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_addresses_of_a_namespace_are_its_local_routes() {
        let table = "Main:\n  +-- 0.0.0.0/0 3 0 5\n     |-- 0.0.0.0\n        /0 universe UNICAST\n     |-- 127.0.0.1\n        \
                     /32 host LOCAL\n     |-- 172.18.0.2\n        /32 host LOCAL\n     |-- 172.18.255.255\n        /32 link BROADCAST\n";
        assert_eq!(addresses(table), [Ipv4Addr::new(172, 18, 0, 2)]);
    }
}
