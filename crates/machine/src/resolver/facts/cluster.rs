//! What the steps need to know about the cluster.

use client::View;
use client::client_files::ClientFiles;
use hosts::Host;
use node_config::config::Config;
use node_config::image::system_directory;
use reports::failure::Failure;
use reports::status::{NodeStatus, Status};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::{Instant, sleep};
use vip::{Interfaces, Vip};

/// The timeout of each call. It is short, because the command also works without these answers.
pub(super) const CALL_TIME: Duration = Duration::from_secs(5);

/// The records, those with short names first. A wildcard has the name of its domain.
pub(in crate::resolver) async fn records() -> Result<Vec<Host>, Failure> {
    let files = ClientFiles::new(system_directory());
    let mut client = files.client(Vec::new(), Some(CALL_TIME)).await?;
    let mut records = client
        .list_records(None, None, View::default())
        .await?
        .value;
    hosts::sort::by_key(&mut records, |row| row.hostname.as_str().len());
    Ok(records)
}

/// The problems for which the status recommends `dns connect` on this node, also after it has read the present settings.
pub(in crate::resolver) async fn recommending(config: &Config) -> Vec<String> {
    const READING_TIME: Duration = Duration::from_secs(7);
    let deadline = Instant::now() + READING_TIME;
    loop {
        let problems = recommending_now(config).await;
        if problems.is_empty() || Instant::now() >= deadline {
            return problems;
        }
        sleep(Duration::from_millis(500)).await;
    }
}

/// There are none without a status.
async fn recommending_now(config: &Config) -> Vec<String> {
    let files = ClientFiles::new(system_directory());
    let status = files.status(Vec::new(), Some(CALL_TIME)).await;
    let problems = status.into_iter().flat_map(|status| status.problems);
    let facts = problems.filter_map(|problem| {
        let (remedy, fact) = problem.remedy.zip(problem.fact)?;
        let command = remedy.command?;
        let words = Vec::from_iter(command.split(' '));
        let connects = words.windows(2).any(|pair| pair == ["dns", "connect"]);
        (connects && remedy.node? == config.name).then_some(fact)
    });
    facts.collect()
}

/// The addresses of this machine outside of loopback, of the members, and their virtual ones.
pub(super) fn addresses(config: &Config, status: Option<&Status>) -> Vec<IpAddr> {
    let interfaces = Interfaces::list();
    let own = interfaces
        .all()
        .map(|(ip, _)| ip)
        .filter(|ip| !ip.is_loopback());
    // The status names a file that cannot be used.
    let shared = vip::read(&config.path.with_file_name(vip::FILE)).unwrap_or_default();
    let mut all = Vec::from_iter(own.chain(shared.iter().flat_map(Vip::addresses)));
    for node in status.iter().flat_map(|status| &status.nodes) {
        all.extend(node.address.parse().map(|it: SocketAddr| it.ip()));
        let vips = node
            .vips
            .iter()
            .flat_map(|it| it.ipv6.iter().chain([&it.address]));
        all.extend(vips.filter_map(|ip| ip.parse::<IpAddr>().ok()));
    }
    // After a restore, only the rows of the lost machines have the virtual addresses.
    let rows = status.iter().flat_map(|status| &status.machines);
    let stored = rows
        .flat_map(|row| &row.addresses)
        .flat_map(|it| it.ipv6.iter().chain([&it.address]));
    all.extend(stored.filter_map(|ip| ip.parse::<IpAddr>().ok()));
    all
}

/// The DNS ports of the other nodes that one secondary may use. Without the status there are none, which is a right answer, too.
pub(super) async fn other_ports(config: &Config) -> Vec<SocketAddr> {
    let files = ClientFiles::new(system_directory());
    let Ok(status) = files.status(Vec::new(), Some(CALL_TIME)).await else {
        return Vec::new();
    };
    let site = config.site.as_ref().map(ToString::to_string);
    others_of_site(&status.nodes, config.id, site.as_deref())
}

/// Nodes of other sites have the same serial and other answers, so a secondary must not mix them.
fn others_of_site(nodes: &[NodeStatus], own: u64, site: Option<&str>) -> Vec<SocketAddr> {
    let others = nodes
        .iter()
        .filter(|node| node.id != own && node.site.as_deref() == site);
    let of_node = |node: &NodeStatus| {
        let open = node.dns.iter().flat_map(|port| &port.listening);
        reachable(
            open.filter_map(|address| address.parse().ok()),
            &node.address,
        )
        .collect::<Vec<_>>()
    };
    others.flat_map(of_node).collect()
}

/// The addresses for other machines. An unspecified address is replaced by the IP address in `peer`.
pub(in crate::resolver) fn reachable(
    listen: impl Iterator<Item = SocketAddr>,
    peer: &str,
) -> impl Iterator<Item = SocketAddr> {
    let peer = peer.parse::<SocketAddr>().ok();
    let specified = listen.filter_map(move |address| match address.ip().is_unspecified() {
        true => Some(SocketAddr::new(peer?.ip(), address.port())),
        false => Some(address),
    });
    specified.filter(|address| !address.ip().is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;
    use reports::status::DnsPort;

    #[test]
    fn a_secondary_is_offered_only_the_nodes_of_one_site() {
        let node = |id, site: Option<&str>, listening: &str| NodeStatus {
            id,
            address: format!("10.0.0.{id}:50051"),
            site: site.map(str::to_owned),
            dns: Some(DnsPort {
                listening: vec![listening.to_owned()],
                ..DnsPort::default()
            }),
            ..NodeStatus::default()
        };
        let nodes = [
            node(1, Some("berlin"), "10.0.0.1:5300"),
            node(2, Some("berlin"), "0.0.0.0:53"),
            node(3, Some("berlin"), "127.0.0.1:5300"),
            node(4, Some("paris"), "10.0.0.4:5300"),
            node(5, None, "10.0.0.5:5300"),
        ];
        let expected: SocketAddr = "10.0.0.2:53".parse().unwrap();
        assert_eq!(others_of_site(&nodes, 1, Some("berlin")), [expected]);
    }
}
