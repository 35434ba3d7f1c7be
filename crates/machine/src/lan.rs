//! Finds out which DNS servers the LAN of this node gives to devices, and whether they have the names (ADR 83).
//!
//! The probe broadcasts. `ask`, `offered` and `EarlyProbe` are the only ways to send it, and have all conditions for that.

mod dhcp_servers;
mod early;
mod link;
pub mod packets;
mod probe;
mod servers;
mod sockets;

pub(crate) use dhcp_servers::DhcpServer;
pub(crate) use early::EarlyProbe;

use crate::User;
use crate::system::node_client::client_of_node;
use client::Client;
use client::client_files::ClientFiles;
use client::signals::Interrupt;
use diagnosis::dns::Judgement;
use link::Link;
use node_config::config::Config;
use proto::cluster::AnnouncedDns;
use reports::failure::{Failure, chain, reasons};
use reports::status::Status;
use servers::Sample;
use std::net::{IpAddr, ToSocketAddrs as _};
use std::path::Path;
use std::time::Duration;

/// The environment variable that switches the probe off, unless it is empty.
pub const SWITCH: &str = "ROUTER_HOSTS_NO_LAN_PROBE";

/// The result of a probe for the report of a command.
#[derive(Default)]
pub(crate) struct Described {
    /// Which DNS servers devices get, and what to change.
    pub(crate) sentences: Vec<String>,
    /// The servers that have answered, apart from a router without a node.
    pub(crate) dhcp_servers: Vec<DhcpServer>,
}

/// Probes the LAN of the node whose client has these `files`, maybe on another `interface`, and lets `describe` word the result.
/// A failure is no reason to fail the command that has changed the machine.
pub(crate) async fn described(
    files: &ClientFiles,
    interface: Option<&str>,
    early: EarlyProbe,
    describe: fn(&Judgement<'_>, &AnnouncedDns) -> Vec<String>,
    user: &impl User,
) -> Described {
    let config = files.config().with_file_name("node.toml");
    if !is_permitted() || !config.exists() {
        return Described::default();
    }
    let checked = Box::pin(async {
        let mut client = client_of_node(files, Some(CALL_TIME)).await?;
        let status = client.status_without_hashes().await?;
        let result = ask(&mut client, &status, &config, interface, early, user).await?;
        Ok(result.map(|(announced, dhcp_servers)| Described {
            sentences: describe(&status.judgement(), &announced),
            dhcp_servers,
        }))
    });
    match checked.await {
        Ok(described) => described.unwrap_or_default(),
        Err(Failure { message, .. }) => Described {
            sentences: vec![format!(
                "The DNS servers that devices get are unknown: {message}."
            )],
            dhcp_servers: Vec::new(),
        },
    }
}

/// Probes the LAN of the node with the configuration at `config`, and reports the result to the cluster. The result for
/// another `interface` is only returned.
///
/// Sends nothing, and returns `None`, unless the user is root, the node is in a LAN, and its site serves DNS.
pub async fn check(
    client: &mut Client,
    status: &Status,
    config: &Path,
    interface: Option<&str>,
    user: &impl User,
) -> Result<Option<AnnouncedDns>, Failure> {
    let early = EarlyProbe::default();
    let result = ask(client, status, config, interface, early, user).await?;
    Ok(result.map(|(announced, _)| announced))
}

/// Whether [`check`] would probe the LAN. That function also reports why it cannot tell.
pub fn is_due(status: &Status, config: &Path) -> bool {
    matches!(Target::find(status, config, None), Ok(Some(_)))
}

/// Repeats a probe of this machine's LAN that has found a server without the names, because a router has just got them.
pub async fn repeat_if_wrong(client: &mut Client, user: &impl User) {
    let config = crate::system::own_node::config_path();
    if !is_permitted() || !config.exists() {
        return;
    }
    let repeated = Box::pin(async {
        let status = client.status_without_hashes().await?;
        let judgement = status.judgement();
        let mut results = status.answer.announced_dns.iter();
        if results.any(|result| judgement.wrong_servers(result).is_some()) {
            check(client, &status, &config, None, user).await?;
        }
        Ok(())
    });
    if let Err(Failure { message, .. }) = repeated.await {
        user.warn(&format!(
            "the DNS servers that devices get now are unknown: {message}"
        ));
    }
}

/// As [`check`], with the DHCP servers that have answered.
async fn ask(
    client: &mut Client,
    status: &Status,
    config: &Path,
    interface: Option<&str>,
    early: EarlyProbe,
    user: &impl User,
) -> Result<Option<(AnnouncedDns, Vec<DhcpServer>)>, Failure> {
    let Some(target) = Target::find(status, config, interface)? else {
        return Ok(None);
    };
    let link = &target.link;
    let site = target.site.as_deref().unwrap_or_default();
    let judgement = status.judgement();

    user.note("Asking the network which DNS servers devices get.");
    let spinner = user.spinner("waiting for DHCP servers and routers");
    // Chosen first, so that a new host reaches all resolvers during the probe.
    let sample = Sample::choose(client, status).await?;
    let mut interrupt = Interrupt::watch();
    let heard = tokio::select! {
        heard = early.heard(link) => heard.map_err(failed)?,
        () = interrupt.comes() => return Err(Failure::of(reasons::INTERRUPTED, "the probe was interrupted")),
    };
    let announced = AnnouncedDns {
        site: site.to_owned(),
        asked_from: link.ipv4().map(|ip| ip.to_string()).unwrap_or_default(),
        is_ipv4_known: heard.lease_time.is_some(),
        is_ipv6_known: heard.is_ipv6_known(),
        servers: servers::test(&heard, link, &judgement.own_servers(site), sample.as_ref()).await,
        name: sample
            .map(|sample| sample.name.to_string())
            .unwrap_or_default(),
        age_seconds: None,
    };
    drop(spinner);

    if target.is_own_link
        && let Err(Failure { message, .. }) = client.report_announced_dns(announced.clone()).await
    {
        user.warn(&format!("the status will lack this result: {message}"));
    }

    let of_site = Vec::from_iter(
        judgement
            .machines
            .iter()
            .filter(|other| other.site == target.site.as_deref()),
    );
    let senders = heard.senders.iter();
    let dhcp_servers = senders.filter_map(|sender| DhcpServer::of(*sender, &of_site));
    Ok(Some((announced, dhcp_servers.collect())))
}

/// The LAN that a node probes.
struct Target {
    link: Link,
    /// Whether the node is on that link.
    is_own_link: bool,
    site: Option<String>,
}

impl Target {
    /// `None` unless the conditions of [`check`] hold.
    fn find(
        status: &Status,
        config: &Path,
        interface: Option<&str>,
    ) -> Result<Option<Self>, Failure> {
        if !is_permitted() {
            return Ok(None);
        }
        let config = crate::system::own_node::load(config)?;
        let judgement = status.judgement();
        let mut machines = judgement.machines.iter();
        let Some(machine) = machines.find(|machine| machine.node.id == config.id) else {
            return Ok(None);
        };
        let site = machine.site.unwrap_or_default();
        if status.answer.cluster_id != config.cluster.to_string()
            || judgement.services_of(site).next().is_none()
        {
            return Ok(None);
        }

        let links = Link::all().map_err(failed)?;
        let vip_interface = machine.node.vips.first().map(|vip| &*vip.interface);
        let Some(own_link) =
            link_of_node(&links, &config, vip_interface.or(interface)).map_err(failed)?
        else {
            return Ok(None);
        };
        let own_name = own_link.name.clone();
        let name = interface.unwrap_or(&own_name);
        let link = links.into_iter().find(|link| link.name == name);
        Ok(link.map(|link| Self {
            link,
            is_own_link: name == own_name,
            site: machine.site.map(str::to_owned),
        }))
    }
}

/// What a new device gets.
pub(crate) struct Offered {
    /// The DNS servers, also those for IPv6.
    pub(crate) servers: Vec<IpAddr>,
    /// `None` if a lease may never end.
    pub(crate) lease_time: Option<Duration>,
}

/// Probes the LAN of a virtual IP, which needs no node. `None` if probes are not permitted, or no DHCP server answers.
pub(crate) async fn offered(interface: &str) -> Result<Option<Offered>, Failure> {
    if !is_permitted() {
        return Ok(None);
    }
    let links = Link::all().map_err(failed)?;
    let Some(link) = links.iter().find(|link| link.name == interface) else {
        return Ok(None);
    };
    let heard = probe::run(link).await.map_err(failed)?;
    Ok(heard.lease_time.map(|time| Offered {
        servers: heard.servers(),
        lease_time: (time != Duration::MAX).then_some(time),
    }))
}

fn failed(cause: std::io::Error) -> Failure {
    Failure::of(
        reasons::SETUP,
        format!("cannot ask the network: {}", chain(&cause)),
    )
}

/// Whether the user forbids probes of the LAN with [`SWITCH`].
pub(crate) fn is_switched_off() -> bool {
    std::env::var_os(SWITCH).is_some_and(|value| !value.is_empty())
}

fn is_permitted() -> bool {
    !is_switched_off()
        && cfg!(target_os = "linux")
        && rustix::process::geteuid().is_root()
        && !node_config::image::is_image()
}

/// The link with the node's address. If that address is in a VPN, the link of a virtual IP stands in. A node on loopback has none.
fn link_of_node<'a>(
    links: &'a [Link],
    config: &Config,
    vip_interface: Option<&str>,
) -> std::io::Result<Option<&'a Link>> {
    let addresses = Vec::from_iter(
        config
            .peer_address()
            .to_socket_addrs()?
            .map(|address| address.ip()),
    );
    if addresses.iter().any(|ip| ip.to_canonical().is_loopback()) {
        return Ok(None);
    }
    let with_address = links
        .iter()
        .find(|link| addresses.iter().any(|ip| link.has(*ip)));
    Ok(with_address.or_else(|| links.iter().find(|link| Some(&*link.name) == vip_interface)))
}

const CALL_TIME: Duration = Duration::from_secs(5);
