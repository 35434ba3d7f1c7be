//! Finds the IP address of this node, and its network: the default of `networks`. Also looks for a DHCP server.

use super::Leases;
use cluster::tasks::PartResult;
use publish::tick;
use raft_store::blocking::run_blocking;
use std::fs::File;
use std::io::{BufRead as _, BufReader, Read as _};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::path::Path;
use std::time::Duration;

impl Leases {
    /// Looks once for what the configuration does not say.
    pub(super) async fn find_networks(&self) -> PartResult {
        let (known, needs_network) = (self.lock().await.ip, self.config.networks.is_none());
        let (address, root) = (self.address.clone(), self.kernel_files.clone());
        let needs_lookup = root.is_some() && (needs_network || self.config.containers.is_some());
        let find = move || {
            let literal = address.parse().ok().map(|it: SocketAddr| it.ip());
            let ip = known.or(literal.map(|ip| ip.to_canonical()));
            let ip = ip.or_else(|| needs_lookup.then(|| look_up(&address)).flatten());
            let network = ip.filter(|_| needs_network);
            (
                ip,
                network.map(|ip| leases::default_network(&routes(root.as_deref()), ip)),
            )
        };
        let (ip, network) = run_blocking(self.work, find).await?;
        let mut state = self.lock().await;
        (state.ip, state.has_networks) = (ip, true);
        if let Some(network) = network {
            state.table.set_networks(vec![network]);
        }
        Ok(())
    }

    /// Looks again before the first list is shared. After a boot, the network may be newer than the last look, and all
    /// leases would count as outside of it.
    pub(super) async fn find_networks_at_first_contact(&self) {
        let has_answer = self.lock().await.has_answer;
        if !has_answer && let Err(error) = self.find_networks().await {
            tracing::warn!(%error, "cannot find the network of this node");
        }
    }

    /// Looks again while the result can change: after a boot, the node may start before the network.
    pub(super) async fn follow_networks(&self) -> PartResult {
        loop {
            let ip = self.lock().await.ip;
            let needs_network = self.config.networks.is_none();
            let needs_ip = self.config.containers.is_some() && ip.is_none();
            if !needs_ip && (!needs_network || ip.is_some_and(|ip| ip.is_loopback())) {
                return Ok(());
            }
            tick(self.work, INTERVAL).await;
            self.find_networks().await?;
        }
    }

    /// Looks at the port of DHCP, while there is a lease file.
    pub(super) async fn follow_dhcp_port(&self) -> PartResult {
        while let Some(root) = self.kernel_files.clone() {
            if !self.shown.borrow().names.sources().is_empty() {
                let is_closed = run_blocking(self.work, move || is_port_closed(&root)).await?;
                self.lock().await.is_port_closed = is_closed;
            }
            tick(self.work, PORT_INTERVAL).await;
        }
        Ok(())
    }
}

/// The IPv4 address of `host:port`. Debian gives the name of a machine a loopback address, which says nothing about its
/// network. Without an address no lease counts, and the status shows the line for `networks`.
fn look_up(address: &str) -> Option<IpAddr> {
    let mut ips = address.to_socket_addrs().ok()?.map(|it| it.ip());
    ips.find(|ip| ip.is_ipv4() && !ip.is_loopback())
}

/// Whether no socket has UDP port 67. Servers with raw sockets bind it, too. An unreadable table proves nothing.
fn is_port_closed(root: &Path) -> bool {
    let is_other = |line: String| {
        !line
            .split_ascii_whitespace()
            .nth(1)
            .is_some_and(|it| it.ends_with(":0043"))
    };
    let table = File::open(root.join("proc/net/udp"));
    table.is_ok_and(|it| {
        BufReader::new(it)
            .lines()
            .all(|line| line.is_ok_and(is_other))
    })
}

/// The routing table below `root`; without one, only the address of the node counts.
pub(crate) fn routes(root: Option<&Path>) -> String {
    let mut text = String::new();
    if let Some(root) = root
        && let Err(cause) = File::open(root.join("proc/net/route"))
            .and_then(|file| file.take(ROUTES_BYTES_MAX).read_to_string(&mut text))
    {
        tracing::debug!(%cause, "cannot read the routes");
    }
    text
}

/// Time between two reads of the routes.
const INTERVAL: Duration = Duration::from_secs(10);

/// Time between two looks at the port of DHCP.
const PORT_INTERVAL: Duration = Duration::from_secs(3);

/// The size of 2,048 routes.
const ROUTES_BYTES_MAX: u64 = 256 * 1024;
