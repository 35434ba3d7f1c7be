//! A new address of the node: whether it fits this machine, and the keys that change with it.

use crate::User;
use crate::system::files::published;
use crate::toml_text::{quoted, with_key};
use client::atomic_file;
use client::client_files::ClientFiles;
use client::endpoint::PORT;
use membership::setup::moved_members::{self, Missing};
use node_config::config::Config;
use reports::failure::{Failure, chain, reasons};
use reports::user_command;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::str::FromStr;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use vip::Interfaces;

/// An IP address of one machine, with or without a port.
#[derive(Clone, Copy, Debug)]
pub struct NewAddress {
    ip: IpAddr,
    port: Option<u16>,
}

impl FromStr for NewAddress {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let with_port = text
            .parse()
            .map(|it: SocketAddr| (it.ip(), Some(it.port())));
        let parsed = with_port.or_else(|_| text.parse().map(|ip| (ip, None)));
        let (ip, port) = parsed.map_err(|_| "expected an IP address, such as 192.168.1.12")?;
        match ip.is_unspecified() || ip.is_multicast() || port == Some(0) {
            true => Err("other nodes cannot connect to this address"),
            false => Ok(Self { ip, port }),
        }
    }
}

impl NewAddress {
    /// The address with its port, unless other nodes would not find the node of `config` there.
    pub(super) fn checked(self, config: &Config, forwarded: bool) -> Result<SocketAddr, Failure> {
        let (Self { ip, port }, old) = (self, config.peer_address());
        let refusal = if config.stage.is_none() {
            "this node was set up manually: change its address in `initial` on all nodes, and in its certificate".to_owned()
        } else if ip.is_loopback() && !ip_of(old).is_some_and(|it| it.is_loopback()) {
            format!("other machines do not reach {ip}: name an address in their network")
        } else if Interfaces::list().is_virtual(ip) {
            format!("{ip} is a virtual IP, which moves: name the machine's own address")
        } else if !forwarded && !is_here(ip) {
            format!(
                "this machine does not have {ip}: give it the address first, or add --forwarded"
            )
        } else {
            return Ok(SocketAddr::new(ip, port.or(port_of(old)).unwrap_or(PORT)));
        };
        Err(Failure::usage(refusal))
    }
}

/// Looks for the members that do not answer in the network of `own`, because they may have moved at the same time. A failure
/// is a warning: the members that have kept their addresses need no search. Returns whether one was found.
pub(super) async fn find_members(config: &Config, own: IpAddr, user: &impl User) -> bool {
    let IpAddr::V4(own) = own else {
        return false;
    };
    let Some(prefix_length) = Interfaces::list()
        .prefix_length(own)
        .filter(|_| own.is_private())
    else {
        return false;
    };
    // The status reports a file that cannot be read.
    let shared = vip::read(&config.path.with_file_name(vip::FILE)).unwrap_or_default();
    let virtual_ips = Vec::from_iter(shared.iter().map(|vip| vip.address));
    let missing = match moved_members::search(config, own, prefix_length, &virtual_ips).await {
        Ok(missing) => missing,
        Err(error) => {
            user.warn(&format!(
                "cannot look for the other nodes: {}",
                chain(&*error)
            ));
            return false;
        }
    };
    let has_found = missing.iter().any(|member| member.address.is_some());
    for Missing { name, address } in missing {
        match address {
            Some(address) => user.note(&format!(
                "Found {name} at {}. `router-hosts status` says whether that machine still needs this command.",
                address.ip()
            )),
            None => user.warn(&format!(
                "{name} does not answer in this network: when that machine runs, run `router-hosts status` there as root"
            )),
        }
    }
    has_found
}

/// Waits while the restarted node still has the certificate of its old address, which clients reject. A node without a vote gets
/// the new one from the leader.
pub(super) async fn wait_for_certificate(config: &Config, user: &impl User) {
    let address = config.peer_address();
    let files = ClientFiles::new(atomic_file::directory(&config.path));
    let is_rejected = async || {
        let status = files.status(vec![address.to_owned()], None).await;
        status.is_err_and(|failure| failure.reason == reasons::TLS_WRONG_NAME.reason())
    };
    if !is_rejected().await {
        return;
    }
    user.note(&format!(
        "Waiting for the node's certificate for {address}."
    ));
    let deadline = Instant::now() + CERTIFICATE_TIME;
    while is_rejected().await {
        if Instant::now() >= deadline {
            user.warn(&format!(
                "clients cannot use this node yet: it gets its certificate for {address} when the leader has accepted that address"
            ));
            return;
        }
        sleep(CERTIFICATE_PAUSE).await;
    }
}

/// Covers an election, and the node's first seven requests for a certificate.
const CERTIFICATE_TIME: Duration = Duration::from_secs(20);
const CERTIFICATE_PAUSE: Duration = Duration::from_millis(500);

/// The keys of `[node]` for a move from `old` to `new`. `listen` follows in what it shares with the old address.
pub(super) fn keys(old: &str, listen: &str, new: SocketAddr) -> Vec<(&'static str, String)> {
    let mut keys = vec![("advertise", new.to_string())];
    if let Ok(present) = listen.parse::<SocketAddr>() {
        let mut wanted = present;
        if ip_of(old) == Some(present.ip()) && is_here(new.ip()) {
            wanted.set_ip(new.ip());
        }
        if port_of(old) == Some(present.port()) {
            wanted.set_port(new.port());
        }
        keys.extend((wanted != present).then(|| ("listen", wanted.to_string())));
    }
    keys
}

/// `text` with the IP of `new` in the two keys through which the node and a container on a bridge reach each other.
pub(super) fn with_container_keys(text: &str, config: &Config, new: &str) -> String {
    let for_containers = config.dns.as_ref().and_then(|dns| dns.containers);
    let keys = [
        ("dns", "containers", for_containers),
        ("resolver", "address", for_containers.and(config.resolver)),
    ];
    let mut text = text.to_owned();
    for (table, key, old) in keys {
        let old = old.filter(|old| Some(old.ip()) == ip_of(config.peer_address()));
        if let Some((old, ip)) = old.zip(ip_of(new)) {
            let value = quoted(SocketAddr::new(ip, old.port()));
            text = with_key(&text, table, key, &value).unwrap_or(text);
        }
    }
    text
}

/// A warning on what remains of the address `old`. `text` is the file of `config`.
pub(super) fn leftover(old: &str, config: &Config, text: &str) -> Option<String> {
    let ip = ip_of(old).filter(|ip| Some(*ip) != ip_of(config.peer_address()))?;
    let is_everywhere = ip_of(&config.listen).is_some_and(|it| it.is_unspecified());
    if is_here(ip) {
        return (is_everywhere && port_of(old) == port_of(&config.listen)).then(|| {
            format!("this machine still has {ip}: the other nodes keep that address while the node answers there")
        });
    }
    let settings = text.lines().filter(|it| !it.trim_start().starts_with('#'));
    let mut words = settings.flat_map(|line| line.split(['"', '\'']));
    words
        .any(|word| ip_of(word).or_else(|| word.parse().ok()) == Some(ip))
        .then(|| {
            format!(
                "another setting in {} still has {ip}",
                config.path.display()
            )
        })
}

/// A warning on the hosts that have the address `old`. They are in the hosts file: the node may not answer yet.
pub(super) fn old_hosts(old: &str, config: &Config) -> Option<String> {
    let (old, new) = ip_of(old)
        .zip(ip_of(config.peer_address()))
        .filter(|(old, new)| old != new)?;
    let mut hosts = match published(&config.hosts_path) {
        Ok(hosts) => hosts,
        Err(failure) => return Some(format!("hosts may still have {old}: {}", failure.message)),
    };
    hosts.retain(|host| host.address().is_some_and(|it| it.ip() == old));
    let update = user_command::spelled("router-hosts host update");
    let commands = hosts
        .iter()
        .take(HOSTS_MAX)
        .map(|host| format!("\n  {update} {} --ip {new}", host.hostname));
    let (commands, count) = (String::from_iter(commands), hosts.len());
    let subject = if count == 1 {
        "1 host still has".to_owned()
    } else {
        format!("{count} hosts still have")
    };
    (count > 0)
        .then(|| format!("{subject} {old}. For each that means this machine, run:{commands}"))
}

const HOSTS_MAX: usize = 10;

fn is_here(ip: IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).is_ok()
}

fn ip_of(address: &str) -> Option<IpAddr> {
    address.parse().ok().map(|it: SocketAddr| it.ip())
}

fn port_of(address: &str) -> Option<u16> {
    address.rsplit_once(':')?.1.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_listening_address_follows_in_what_it_shares_with_the_old_one() {
        for (listen, expected) in [
            ("[::]:1", Some("[::]:2")),
            ("10.0.0.1:1", Some("127.0.0.1:2")),
            ("10.0.0.1:7", Some("127.0.0.1:7")),
            ("[::]:7", None),
        ] {
            let keys = keys("10.0.0.1:1", listen, "127.0.0.1:2".parse().unwrap());
            assert_eq!(keys.get(1).map(|(_, value)| &**value), expected, "{listen}");
        }
    }
}
