//! Whether this machine needs a DHCP server for its own address.
//!
//! It reads the addresses by rtnetlink(7), because the unit of the node forbids a system call that `ip` needs.

use crate::udhcpc;
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType};
use rustix::net::{recv, send, socket_with};
use std::io;
use std::net::Ipv4Addr;

/// Whether each own address in the network of `ip` has a lifetime, or is that of a visible `udhcpc`. It is false if the
/// addresses cannot be listed.
pub fn depends_on_dhcp(ip: Ipv4Addr) -> bool {
    let mut own = addresses().unwrap_or_else(|error| {
        tracing::debug!(%error, "cannot list the addresses of this machine");
        Vec::new()
    });
    // Virtual IPs have the prefix length 32.
    own.retain(|address| address.prefix_length < 32 && address.has_in_network(ip));

    // A client sets one address, so a second one on its interface is static.
    let mut clients = udhcpc::interfaces();
    !own.is_empty()
        && own
            .iter()
            .all(|address| clients.remove(&address.label) || !address.is_permanent)
}

/// An IPv4 address of this machine.
#[derive(Debug, PartialEq, Eq)]
struct Address {
    ip: Ipv4Addr,
    prefix_length: u8,
    /// The name of its interface, or of an alias.
    label: String,
    is_permanent: bool,
}

impl Address {
    /// Reads an `ifaddrmsg` with its attributes.
    fn parse(body: &[u8]) -> Option<Self> {
        let (&[_, prefix_length, flags, ..], mut attributes) = body.split_first_chunk::<8>()?;
        let mut ip = None;
        let mut label = String::new();
        while let Some(&[low, high, kind @ ..]) = attributes.first_chunk::<4>() {
            let length = usize::from(u16::from_ne_bytes([low, high]));
            let value = attributes.get(4..length)?;
            match u16::from_ne_bytes(kind) {
                IFA_LOCAL => ip = value.first_chunk::<4>().copied().map(Ipv4Addr::from),
                IFA_LABEL => label = String::from_utf8_lossy(value).replace('\0', ""),
                _ => {}
            }
            attributes = attributes.get(length.next_multiple_of(4)..)?;
        }
        Some(Self {
            ip: ip?,
            prefix_length,
            label,
            is_permanent: flags & IFA_F_PERMANENT != 0,
        })
    }

    fn has_in_network(&self, ip: Ipv4Addr) -> bool {
        (self.ip.to_bits() ^ ip.to_bits()).leading_zeros() >= u32::from(self.prefix_length)
    }
}

fn addresses() -> io::Result<Vec<Address>> {
    let kernel = socket_with(
        AddressFamily::NETLINK,
        SocketType::RAW,
        SocketFlags::CLOEXEC,
        None,
    )?;
    // The header has the length, the type, the flags, and two unused numbers. The `ifaddrmsg` has only the family.
    let request = [
        &24_u32.to_ne_bytes()[..],
        &RTM_GETADDR.to_ne_bytes(),
        &REQUEST_DUMP.to_ne_bytes(),
        &[0; 8],
        &[AF_INET, 0, 0, 0, 0, 0, 0, 0],
    ];
    send(&kernel, &request.concat(), SendFlags::empty())?;

    let mut all = Vec::new();
    let mut buffer = vec![0; REPLY_BYTES_MAX];
    loop {
        let (received, _) = recv(&kernel, &mut *buffer, RecvFlags::empty())?;
        let mut messages = buffer.get(..received).unwrap_or_default();
        while !messages.is_empty() {
            match next_message(&mut messages) {
                Some((RTM_NEWADDR, body)) => all.extend(Address::parse(body)),
                Some((NLMSG_DONE, _)) => return Ok(all),
                _ => return Err(io::Error::other("the kernel has sent no list")),
            }
        }
    }
}

/// Takes the type and the body of the first message.
fn next_message<'a>(messages: &mut &'a [u8]) -> Option<(u16, &'a [u8])> {
    let &[length @ .., low, high] = messages.first_chunk::<6>()?;
    let length = usize::try_from(u32::from_ne_bytes(length)).ok()?;
    let body = messages.get(HEADER_BYTES..length)?;
    *messages = messages.get(length.next_multiple_of(4)..)?;
    Some((u16::from_ne_bytes([low, high]), body))
}

const HEADER_BYTES: usize = 16;
/// The kernel sends at most 32 KiB at once (netlink(7)).
const REPLY_BYTES_MAX: usize = 32 * 1024;
const REQUEST_DUMP: u16 = 0x301;
const NLMSG_DONE: u16 = 3;
const RTM_NEWADDR: u16 = 20;
const RTM_GETADDR: u16 = 22;
const AF_INET: u8 = 2;
const IFA_LOCAL: u16 = 2;
const IFA_LABEL: u16 = 3;
const IFA_F_PERMANENT: u8 = 0x80;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernel_lists_the_loopback_address_as_permanent() {
        let loopback = Address {
            ip: Ipv4Addr::LOCALHOST,
            prefix_length: 8,
            label: "lo".into(),
            is_permanent: true,
        };
        assert!(loopback.has_in_network([127, 9, 9, 9].into()));
        assert!(!loopback.has_in_network([126, 0, 0, 1].into()));
        assert!(addresses().unwrap().contains(&loopback));
        assert!(!depends_on_dhcp(Ipv4Addr::LOCALHOST));
    }
}
