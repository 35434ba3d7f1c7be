//! Finds out whether the gateway may take a copy of the names. It only reads the greeting of the SSH server.

use crate::resolver::find::Resolver;
use crate::resolver::pinning::gateways;
use crate::system::is_openwrt;
use std::net::IpAddr;
use std::time::Duration;
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::time::timeout;

/// A router that may take a copy.
#[derive(Clone, Copy, Debug)]
pub struct Gateway {
    /// Its address in the LAN.
    pub address: IpAddr,
    /// The value for `router add --kind`.
    pub kind: &'static str,
}

/// The router that devices probably ask: the gateway of this machine, unless the machine serves DHCP itself.
pub(super) fn address() -> Option<IpAddr> {
    if is_openwrt() || Resolver::find(None).is_some_and(|resolver| resolver.settings.has_dhcp()) {
        return None;
    }
    let is_private = |ip: &IpAddr| matches!(ip, IpAddr::V4(ip) if ip.is_private());
    gateways().into_iter().find(is_private)
}

/// That router, if it has the SSH server of a system on which the receiver runs.
pub(super) async fn with_ssh() -> Option<Gateway> {
    if crate::lan::is_switched_off() {
        return None;
    }
    let address = address()?;
    let read = async {
        let mut stream = TcpStream::connect((address, 22)).await.ok()?;
        // RFC 4253, section 4.2, has this limit.
        let mut greeting = [0; 255];
        let length = stream.read(&mut greeting).await.ok()?;
        kind_of(&String::from_utf8_lossy(greeting.get(..length)?))
    };
    let kind = timeout(GREETING_TIME, read).await.ok()??;
    Some(Gateway { address, kind })
}

fn kind_of(greeting: &str) -> Option<&'static str> {
    let software = greeting.lines().next()?.strip_prefix("SSH-2.0-")?;
    if software.starts_with("dropbear") {
        return Some("openwrt");
    }
    let is_debian = ["Debian", "Raspbian", "Ubuntu"]
        .iter()
        .any(|system| software.contains(system));
    is_debian.then_some("dnsmasq")
}

const GREETING_TIME: Duration = Duration::from_secs(2);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_systems_that_can_run_the_receiver_have_a_kind() {
        for (greeting, kind) in [
            ("SSH-2.0-dropbear\r\n", Some("openwrt")),
            ("SSH-2.0-OpenSSH_10.0p2 Debian-7\r\n", Some("dnsmasq")),
            ("SSH-2.0-OpenSSH_9.7 FreeBSD\r\n", None),
            ("SSH-2.0-ROSSSH\r\n", None),
            ("", None),
        ] {
            assert_eq!(kind_of(greeting), kind, "{greeting}");
        }
    }
}
