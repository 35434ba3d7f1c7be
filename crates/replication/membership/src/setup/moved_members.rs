//! Finds the members that have new addresses in this machine's network, as after a reset of the router (ADR 65).
//!
//! A node that has moved tells the others, but only if it reaches one of them. So `config set address` calls the port of the
//! nodes at each address of the network, once. Only the certificate of a member identifies it.

use cluster::connect::{Dialer, Timing};
use cluster::network::Tcp;
use futures::{StreamExt as _, stream};
use identity::clock::SystemClock;
use identity::tls::Tls;
use identity::uri_name::Peer;
use ipnet::Ipv4Net;
use node_config::config::{Config, InitialMember, MemberFile};
use node_config::owner::AsOwner;
use proto::concurrent::join_all;
use std::error::Error;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// A member that does not answer at its known address.
#[derive(Debug)]
pub struct Missing {
    /// The name of its node.
    pub name: String,
    /// Where it answers now; `None` if it was not found.
    pub address: Option<SocketAddr>,
}

/// Looks for the members of `config` that do not answer, in the network of `own` with this prefix length. The node uses the
/// found addresses at its next start. It skips `virtual_ips`, where a member answers only until the next move.
///
/// # Errors
/// The files of the node cannot be read or written.
pub async fn search(
    config: &Config,
    own: Ipv4Addr,
    prefix_length: u8,
    virtual_ips: &[Ipv4Addr],
) -> Result<Vec<Missing>, Box<dyn Error>> {
    let Some(mut file) = MemberFile::read(&config.data_dir)? else {
        return Ok(Vec::new());
    };
    let tls = Tls::load(&config.tls, Arc::new(SystemClock))?;
    let dialer = Dialer {
        network: Arc::new(Tcp::new()),
        tls: watch::channel(Arc::new(tls)).1,
        timing: Timing {
            connect: ANSWER_TIME,
            ..Timing::default()
        },
    };
    let answers = async |member: &InitialMember, address: &str| {
        let peer = Peer {
            cluster: config.cluster,
            node: member.id,
        };
        dialer.connect(address, peer).await.is_ok()
    };
    let answered = join_all(
        file.members
            .iter()
            .map(async |member| member.id == config.id || answers(member, &member.address).await),
    )
    .await;
    let mut missing = Vec::new();
    for (member, _) in file
        .members
        .iter_mut()
        .zip(answered)
        .filter(|(_, answered)| !answered)
    {
        // A name leads to the member wherever that is.
        let Ok(known) = member.address.parse::<SocketAddr>() else {
            continue;
        };
        let candidates = neighbours(own, prefix_length, virtual_ips)
            .map(|ip| SocketAddr::from((ip, known.port())));
        let calls = stream::iter(candidates).map(async |address| {
            answers(member, &address.to_string())
                .await
                .then_some(address)
        });
        let mut found = Box::pin(
            calls
                .buffer_unordered(CALLS_AT_ONCE)
                .filter_map(async |address| address),
        );
        let address = found.next().await;
        drop(found);
        if let Some(address) = address {
            member.address = address.to_string();
        }
        let name = member.name.clone();
        missing.push(Missing { name, address });
    }
    if missing.iter().any(|member| member.address.is_some()) {
        let _owner = AsOwner::of(&config.data_dir)?;
        file.write(&config.data_dir)?;
    }
    Ok(missing)
}

/// The other addresses of devices in the network of `own`. Of a large network, only those with the same first three bytes.
fn neighbours(
    own: Ipv4Addr,
    prefix_length: u8,
    virtual_ips: &[Ipv4Addr],
) -> impl Iterator<Item = Ipv4Addr> {
    let length = if prefix_length < PREFIX_LENGTH_MIN {
        24
    } else {
        prefix_length
    };
    Ipv4Net::new(own, length)
        .into_iter()
        .flat_map(|network| network.hosts())
        .filter(move |ip| *ip != own && !virtual_ips.contains(ip))
}

/// The largest network that is searched whole has 1,022 devices.
const PREFIX_LENGTH_MIN: u8 = 22;

/// Well below the usual limits of open files, and of entries in the table of ARP.
const CALLS_AT_ONCE: usize = 256;

/// Time for ARP, TCP and TLS with a small machine.
const ANSWER_TIME: Duration = Duration::from_secs(3);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_search_skips_virtual_ips() {
        let virtual_ips = [Ipv4Addr::new(10, 0, 5, 3)];
        let asked = neighbours([10, 0, 5, 1].into(), 29, &virtual_ips);
        assert_eq!(Vec::from_iter(asked.map(|ip| ip.octets()[3])), [2, 4, 5, 6]);
    }

    #[test]
    fn the_search_stays_in_the_own_network_and_is_bounded() {
        for (prefix_length, count, ends) in [
            (24, 253, Some(("10.0.5.1", "10.0.5.254"))),
            (22, 1021, Some(("10.0.4.1", "10.0.7.254"))),
            (8, 253, Some(("10.0.5.1", "10.0.5.254"))),
            (32, 0, None),
        ] {
            let all = Vec::from_iter(
                neighbours([10, 0, 5, 7].into(), prefix_length, &[]).map(|ip| ip.to_string()),
            );
            let found = all
                .first()
                .zip(all.last())
                .map(|(first, last)| (&**first, &**last));
            assert_eq!((all.len(), found), (count, ends), "/{prefix_length}");
        }
    }
}
