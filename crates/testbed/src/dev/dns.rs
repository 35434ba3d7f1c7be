//! `dev --dns`: a DNS port on each node, and a proxy in front of them that applies the faults of `chaos dns`.
//!
//! The nodes contain no code for these faults. The proxy asks one running node for as long as that answers, so its
//! answers do not go back to those of a node that is still catching up.

mod absorbed;
mod fault;
mod proxy;
mod queries;

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use hosts::Hostname;
use identity::clock::{Clock as _, SystemClock};
use tokio::net::{TcpListener, UdpSocket};
use tokio::task::JoinSet;

use super::failure::io_failure;
use super::layout::{Layout, LayoutError};
use super::ports;
pub(crate) use fault::{DnsFault, DnsFaultKind, STALE_TYPES, Share, patterns};
pub(super) use proxy::Proxy;
pub(crate) use queries::QueryFilter;
use reports::failure::{Failure, reasons};

/// The options `--dns` and `--zone`.
#[derive(Debug)]
pub(crate) struct DnsOptions {
    pub(crate) address: SocketAddr,
    pub(crate) zones: Vec<Hostname>,
    /// That of `--dns-upstream`.
    pub(crate) upstream: Option<SocketAddr>,
}

/// The ports of the nodes, and the proxy, which ends when this is dropped.
#[derive(Debug)]
pub(crate) struct DnsPorts {
    address: SocketAddr,
    /// In the order of the nodes.
    nodes: Vec<SocketAddr>,
    zones: Vec<String>,
    pub(super) proxy: Arc<Proxy>,
    _tasks: JoinSet<()>,
}

impl DnsPorts {
    /// Starts the proxy, and chooses the ports of the nodes.
    pub(super) async fn open(options: &DnsOptions, layout: &Layout) -> Result<Self, Failure> {
        let cannot = |cause| {
            let what = format!("cannot serve DNS at {}", options.address);
            io_failure(reasons::PORT, &what, &cause)
                .hint("name another address with --dns; port 0 selects a free port")
        };
        let (udp, tcp) = bind(options.address).await.map_err(cannot)?;
        let address = udp.local_addr().map_err(cannot)?;
        let is_own = |server: SocketAddr| {
            let is_local = address.ip().is_unspecified() && server.ip().is_loopback();
            server == address || (is_local && server.port() == address.port())
        };
        if options.upstream.is_some_and(is_own) {
            return Err(Failure::usage(
                "--dns-upstream is the address of --dns: name another DNS server",
            ));
        }
        let nodes = free_ports(layout)?;
        let proxy = Arc::new(Proxy::new(nodes.clone(), options.upstream));
        let mut tasks = JoinSet::new();
        tasks.spawn(Arc::clone(&proxy).serve_udp(udp));
        tasks.spawn(Arc::clone(&proxy).serve_tcp(tcp));
        let typed = options.zones.iter().map(|zone| zone.as_str().to_owned());
        let mut zones: Vec<_> = typed.chain(ZONES.map(str::to_owned)).collect();
        hosts::sort::ascending(&mut zones);
        zones.dedup();
        Ok(Self {
            address,
            nodes,
            zones,
            proxy,
            _tasks: tasks,
        })
    }

    /// The address of the proxy.
    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// The port of the node at this index.
    pub(super) fn of_node(&self, index: usize) -> Option<SocketAddr> {
        self.nodes.get(index).copied()
    }

    /// The table in the configuration of that node.
    pub(super) fn table(&self, index: usize) -> Option<String> {
        let (zones, listen) = (&self.zones, self.of_node(index)?);
        Some(format!(
            "[dns]\nzones = {zones:?}\nlisten = [\"{listen}\"]\n"
        ))
    }
}

/// Opens one port for UDP and TCP. The port that the system selects for one may be in use for the other.
async fn bind(address: SocketAddr) -> io::Result<(UdpSocket, TcpListener)> {
    let mut attempts = 1;
    loop {
        let udp = UdpSocket::bind(address).await?;
        match TcpListener::bind(udp.local_addr()?).await {
            Err(_) if address.port() == 0 && attempts < BIND_ATTEMPTS_MAX => attempts += 1,
            tcp => return Ok((udp, tcp?)),
        }
    }
}

/// One address for each node. The other ports of the nodes are not open yet, and must not be taken.
fn free_ports(layout: &Layout) -> Result<Vec<SocketAddr>, LayoutError> {
    let members = layout.members();
    let own = members
        .iter()
        .flat_map(|node| [Some(&node.address), node.health.as_ref(), node.web.as_ref()]);
    let own: Vec<_> = own.flatten().collect();
    let count = u8::try_from(own.len() + members.len()).unwrap_or(u8::MAX);
    let ports = ports::free(count, SystemClock.seed())?.into_iter();
    let addresses = ports.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    let unused = addresses.filter(|address| !own.contains(&&address.to_string()));
    Ok(unused.take(members.len()).collect())
}

/// With the root, every unknown name is NXDOMAIN.
const ZONES: [&str; 2] = ["lan", "."];

const BIND_ATTEMPTS_MAX: u8 = 20;
