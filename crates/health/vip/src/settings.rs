//! The file `vip.toml`.

use serde::{Deserialize, Serialize};
use std::fs;
use std::io::{ErrorKind, Read as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::num::NonZeroU8;
use std::path::Path;

/// The name of the file beside `node.toml`.
pub const FILE: &str = "vip.toml";

/// The addresses of one machine, such as one for each VLAN.
pub const ADDRESSES_MAX: usize = 8;

/// One address in the file. Each field is safe in the configuration of keepalived.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Vip {
    pub address: Ipv4Addr,
    /// The interface whose network had it at `vip add`. It is only preferred: see [`Vip::lan`].
    pub interface: String,
    /// The id of VRRP.
    pub router_id: NonZeroU8,
    /// Whether the user has chosen this machine as the preferred one. Otherwise its node derives that.
    #[serde(default)]
    pub prefer: bool,
    /// Whether the user has ruled that out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_prefer: bool,
    /// Whether the resolver is Pi-hole.
    #[serde(default)]
    pub pihole: bool,
    /// A second address that moves with the first.
    pub ipv6: Option<Ipv6Addr>,
    /// Whether the rank ignores the upstream server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_upstream_check: bool,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    vip: Vec<Vip>,
}

/// The addresses in the file at `path`; none if it is missing.
///
/// # Errors
/// Why the file cannot be used, with its path.
pub fn read(path: &Path) -> Result<Vec<Vip>, String> {
    let mut text = String::new();
    let all =
        match fs::File::open(path).and_then(|file| file.take(16 << 10).read_to_string(&mut text)) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            Err(cause) => Err(cause.to_string()),
            Ok(_) => parse(&text),
        };
    all.map_err(|cause| format!("cannot use {}: {cause}", path.display()))
}

/// Whether `vip remove` or `cluster leave` has locked the file at `path`. The lock ends with the command, also after a crash.
pub fn is_leaving(path: &Path) -> bool {
    crate::hand_over::is_requested(path)
}

/// The addresses in the text of a file.
///
/// # Errors
/// Why keepalived could not use them.
pub fn parse(text: &str) -> Result<Vec<Vip>, String> {
    let File { vip } = toml::from_str(text).map_err(|cause| cause.message().to_owned())?;
    check(&vip).map(|()| vip)
}

/// The text of a file with these addresses.
///
/// # Errors
/// Why keepalived could not use them.
pub fn text(all: &[Vip]) -> Result<String, String> {
    check(all)?;
    let text = toml::to_string(&File { vip: all.to_vec() }).map_err(|cause| cause.to_string())?;
    Ok(format!(
        "# Change this file with `router-hosts vip add` and `vip remove`.\n{text}"
    ))
}

fn check(all: &[Vip]) -> Result<(), String> {
    if all.len() > ADDRESSES_MAX {
        return Err(format!("a machine can have {ADDRESSES_MAX} virtual IPs"));
    }
    for (
        n,
        Vip {
            address,
            interface,
            router_id,
            ipv6,
            ..
        },
    ) in all.iter().enumerate()
    {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if !(1..16).contains(&interface.len())
            || !interface.bytes().all(is_plain)
            || interface.starts_with('-')
        {
            return Err(format!("the interface of {address} has no valid name"));
        }
        if ipv6.is_some_and(|ip| ip.is_unspecified() || ip.is_loopback() || ip.is_multicast()) {
            return Err(format!(
                "the second address of {address} is no address of a device"
            ));
        }
        let clashes = |other: &&Vip| {
            other.address == *address
                || (other.router_id == *router_id && other.interface == *interface)
        };
        if let Some(other) = all.iter().take(n).find(clashes) {
            return Err(format!(
                "{} and {address} have the same address or router id",
                other.address
            ));
        }
    }
    Ok(())
}

impl Vip {
    /// The address, and the second one.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> + use<> {
        [self.address.into()]
            .into_iter()
            .chain(self.ipv6.map(IpAddr::V6))
    }
}
