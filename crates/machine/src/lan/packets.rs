//! The packets of the probe: DHCP (RFC 2131, 2132), DHCPv6 (RFC 8415, 3646) and router discovery (RFC 4861, 8106).
//!
//! Any device can send what root reads here. Checksums are not verified: a packet socket sees local packets before they have one.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

/// The device that the probe pretends to be.
#[derive(Debug)]
pub struct Device {
    /// Its hardware address in DHCP messages.
    pub mac: [u8; 6],
    /// The id that replies repeat. DHCPv6 has the last three bytes.
    pub transaction: [u8; 4],
}

/// One answer, with its DNS servers.
#[derive(Debug, PartialEq, Eq)]
pub enum Announcement {
    /// A DHCPOFFER, with its lease time and its sender, if it names one. [`Duration::MAX`] is an infinite or missing time.
    Offer(Vec<IpAddr>, Duration, Option<Sender>),
    /// A reply of DHCPv6.
    Dhcpv6(Vec<IpAddr>),
    /// A router advertisement.
    Router {
        /// Without those that the router withdraws.
        servers: Vec<IpAddr>,
        /// The networks of the link.
        prefixes: Vec<Network>,
        /// Whether the flag M or O is set.
        uses_dhcpv6: bool,
    },
}

/// The DHCP server that has made an offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sender {
    pub(super) address: Ipv4Addr,
    /// Whether it offers itself as the gateway.
    pub(super) is_router: bool,
}

/// An IP network.
#[derive(Debug, PartialEq, Eq)]
pub struct Network {
    pub(super) address: IpAddr,
    pub(super) prefix_length: u32,
}

impl Network {
    /// Whether `ip` has its prefix.
    pub const fn contains(&self, ip: IpAddr) -> bool {
        let common = match (self.address, ip) {
            (IpAddr::V4(own), IpAddr::V4(ip)) => (own.to_bits() ^ ip.to_bits()).leading_zeros(),
            (IpAddr::V6(own), IpAddr::V6(ip)) => (own.to_bits() ^ ip.to_bits()).leading_zeros(),
            _ => return false,
        };
        common >= self.prefix_length
    }
}

impl Device {
    /// A DHCPDISCOVER with its UDP header. It has no host name and no rapid commit, so no server makes a lease for it.
    pub(super) fn discover(&self) -> Vec<u8> {
        // Ports 68 and 67, 308 bytes, no checksum.
        let header = [0, 68, 0, 67, 1, 52, 0, 0];
        // A request over Ethernet. The broadcast flag is set, because no interface has this MAC.
        let mut message = [
            &[1, 1, 6, 0][..],
            &self.transaction,
            &[0, 0, 0x80, 0],
            &[0; 16],
            &self.mac,
        ]
        .concat();
        message.resize(236, 0);
        message.extend(DHCP_COOKIE);
        // It asks for the mask, the router, the DNS servers and the domain.
        message.extend([DHCP_TYPE, 1, 1, 55, 4, 1, 3, DHCP_DNS, 15, DHCP_END]);
        message.resize(300, 0);
        [&header[..], &message].concat()
    }

    /// A DHCPv6 Information-request with its UDP header.
    pub(super) fn information_request(&self, from: Ipv6Addr) -> Vec<u8> {
        const LENGTH: u8 = 38;
        // Ports 546 and 547.
        let header = [2, 34, 2, 35, 0, LENGTH];
        let client_id = [0, 1, 0, 10, 0, 3, 0, 1];
        let elapsed_time = [0, 8, 0, 2, 0, 0];
        let wanted_options = [0, 6, 0, 2, 0, DHCPV6_DNS];
        let message = [
            &[11][..],
            &self.transaction[1..],
            &client_id,
            &self.mac,
            &elapsed_time,
            &wanted_options,
        ]
        .concat();

        let covered = [
            &from.octets()[..],
            &ALL_DHCP_SERVERS.octets(),
            &[0, LENGTH, 0, UDP],
            &header,
            &message,
        ]
        .concat();
        [&header[..], &checksum(&covered), &message].concat()
    }

    /// Reads an Ethernet frame; `None` unless it is a well-formed reply to this device, or a router advertisement.
    pub fn read(&self, frame: &[u8]) -> Option<Announcement> {
        match frame.get(12..)? {
            [0x08, 0x00, packet @ ..] => self.read_ipv4(packet),
            [0x86, 0xdd, packet @ ..] => self.read_ipv6(packet),
            _ => None,
        }
    }

    fn read_ipv4(&self, packet: &[u8]) -> Option<Announcement> {
        let header = packet.first_chunk::<20>()?;
        let is_fragment = number(header[6] & 0x3f, header[7]) != 0;
        if header[9] != UDP || is_fragment {
            return None;
        }
        let payload =
            packet.get(usize::from(header[0] & 0x0f) * 4..number(header[2], header[3]))?;
        self.read_offer(udp_data(payload, 68)?)
    }

    fn read_offer(&self, message: &[u8]) -> Option<Announcement> {
        let (fixed, rest) = message.split_first_chunk::<236>()?;
        // A boot server offers no address, and no settings.
        let has_address = fixed[16..20] != [0; 4];
        if fixed[0] != 2 || fixed[4..8] != self.transaction || !has_address {
            return None;
        }
        let options = rest.strip_prefix(&DHCP_COOKIE)?;
        if dhcp_option(options, DHCP_TYPE)? != [2] {
            return None;
        }

        // Options can continue in the fields `file` and `sname`.
        let mut servers = dhcp_option(options, DHCP_DNS)?;
        let mut seconds = dhcp_option(options, DHCP_LEASE_TIME)?;
        let overload = dhcp_option(options, DHCP_OVERLOAD)?.pop().unwrap_or(0);
        for (bit, field) in [(1, &fixed[108..]), (2, &fixed[44..108])] {
            if overload & bit != 0 {
                servers.extend(dhcp_option(field, DHCP_DNS)?);
                seconds.extend(dhcp_option(field, DHCP_LEASE_TIME)?);
            }
        }
        let lease_time = match seconds.try_into().map(u32::from_be_bytes) {
            Ok(u32::MAX) | Err(_) => Duration::MAX,
            Ok(seconds) => Duration::from_secs(seconds.into()),
        };

        let gateways = dhcp_option(options, DHCP_ROUTER)?;
        let id = dhcp_option(options, DHCP_SERVER_ID)?;
        let sender = id.first_chunk::<4>().map(|address| Sender {
            address: Ipv4Addr::from(*address),
            is_router: gateways.starts_with(address),
        });
        Some(Announcement::Offer(
            addresses::<4>(&servers),
            lease_time,
            sender,
        ))
    }

    fn read_ipv6(&self, packet: &[u8]) -> Option<Announcement> {
        let (header, rest) = packet.split_first_chunk::<40>()?;
        let payload = rest.get(..number(header[4], header[5]))?;
        let source = Ipv6Addr::from(*header[8..].first_chunk::<16>()?);
        let is_from_link = header[7] == 255 && source.is_unicast_link_local();
        match header[6] {
            UDP => self.read_reply(udp_data(payload, 546)?),
            ICMPV6 if is_from_link => read_advertisement(payload),
            _ => None,
        }
    }

    fn read_reply(&self, message: &[u8]) -> Option<Announcement> {
        let mut options = message
            .strip_prefix(&[7])?
            .strip_prefix(&self.transaction[1..])?;
        let mut servers = Vec::new();
        while let Some((header, rest)) = options.split_first_chunk::<4>() {
            let (data, rest) = rest.split_at_checked(number(header[2], header[3]))?;
            if header[..2] == [0, DHCPV6_DNS] {
                servers.extend(addresses::<16>(data));
            }
            options = rest;
        }
        Some(Announcement::Dhcpv6(servers))
    }
}

/// A router solicitation; the kernel adds the checksum. Routers send their answer to `mac`, so it is that of the interface.
pub(super) fn solicitation(mac: [u8; 6]) -> Vec<u8> {
    [&[133, 0, 0, 0, 0, 0, 0, 0, 1, 1][..], &mac].concat()
}

fn read_advertisement(message: &[u8]) -> Option<Announcement> {
    let (header, mut options) = message.split_first_chunk::<16>()?;
    if header[..2] != [134, 0] {
        return None;
    }
    let mut servers = Vec::new();
    let mut prefixes = Vec::new();
    while let [kind, length, ..] = *options {
        let (option, rest) = options.split_at_checked(usize::from(length) * 8)?;
        // This also rejects the length 0, with which the loop would not end.
        let (start, data) = option.split_first_chunk::<8>()?;
        let has_lifetime = start[4..] != [0; 4];
        match kind {
            RA_DNS if has_lifetime => servers.extend(addresses::<16>(data)),
            RA_PREFIX if has_lifetime => prefixes.push(Network {
                address: IpAddr::from(*data.last_chunk::<16>()?),
                prefix_length: start[2].into(),
            }),
            _ => {}
        }
        options = rest;
    }
    Some(Announcement::Router {
        servers,
        prefixes,
        uses_dhcpv6: header[5] & 0xc0 != 0,
    })
}

/// The data of all options with this code, joined (RFC 3396); `None` if an option is cut off.
fn dhcp_option(mut options: &[u8], wanted: u8) -> Option<Vec<u8>> {
    let mut joined = Vec::new();
    loop {
        options = match options {
            [] | [DHCP_END, ..] => return Some(joined),
            [DHCP_PAD, rest @ ..] => rest,
            [_] => return None,
            [code, length, rest @ ..] => {
                let (data, rest) = rest.split_at_checked(usize::from(*length))?;
                if *code == wanted {
                    joined.extend(data);
                }
                rest
            }
        };
    }
}

/// The data of a datagram to `port`.
fn udp_data(datagram: &[u8], port: u16) -> Option<&[u8]> {
    let (header, data) = datagram.split_first_chunk::<8>()?;
    (header[2..4] == port.to_be_bytes()).then_some(data)
}

/// Leaves out the unspecified address, which is no server.
fn addresses<const BYTES: usize>(data: &[u8]) -> Vec<IpAddr>
where
    IpAddr: From<[u8; BYTES]>,
{
    let all = data
        .as_chunks::<BYTES>()
        .0
        .iter()
        .copied()
        .map(IpAddr::from);
    all.filter(|address| !address.is_unspecified()).collect()
}

fn number(high: u8, low: u8) -> usize {
    u16::from_be_bytes([high, low]).into()
}

/// The UDP checksum of an even number of bytes. It is never 0 (RFC 768).
fn checksum(bytes: &[u8]) -> [u8; 2] {
    let words = bytes.as_chunks::<2>().0.iter();
    let sum: usize = words.map(|&[high, low]| number(high, low)).sum();
    let [.., high, low] = (0xffff - sum % 0xffff).to_be_bytes();
    [high, low]
}

pub(super) const ALL_ROUTERS: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 2);
pub(super) const ALL_DHCP_SERVERS: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 1, 2);

const UDP: u8 = 17;
const ICMPV6: u8 = 58;

const DHCP_COOKIE: [u8; 4] = [99, 130, 83, 99];

// The codes of options.
const DHCP_PAD: u8 = 0;
const DHCP_ROUTER: u8 = 3;
const DHCP_DNS: u8 = 6;
const DHCP_LEASE_TIME: u8 = 51;
const DHCP_OVERLOAD: u8 = 52;
const DHCP_TYPE: u8 = 53;
const DHCP_SERVER_ID: u8 = 54;
const DHCP_END: u8 = 255;
const DHCPV6_DNS: u8 = 23;
const RA_PREFIX: u8 = 3;
const RA_DNS: u8 = 25;

#[cfg(test)]
mod tests {
    use super::*;

    const DEVICE: Device = Device {
        mac: [2; 6],
        transaction: [1, 2, 3, 4],
    };

    fn offer(options: &[u8], file: &[u8]) -> Vec<u8> {
        let mut fixed = [0; 236];
        fixed[..8].copy_from_slice(&[2, 1, 6, 0, 1, 2, 3, 4]);
        fixed[16] = 10;
        fixed[108..][..file.len()].copy_from_slice(file);
        [&fixed[..], &DHCP_COOKIE, &[DHCP_TYPE, 1, 2], options].concat()
    }

    #[test]
    fn the_servers_of_an_offer_can_be_split_over_options_and_fields() {
        let message = offer(
            &[0, 6, 6, 0, 0, 0, 0, 10, 0, 52, 1, 1, 255, 6],
            &[6, 2, 0, 53, 51, 4, 0, 0, 1, 0],
        );
        assert_eq!(
            DEVICE.read_offer(&message),
            Some(Announcement::Offer(
                vec![[10, 0, 0, 53].into()],
                Duration::from_secs(256),
                None
            ))
        );
    }

    #[test]
    fn an_offer_names_its_sender_and_whether_that_is_the_gateway() {
        for (gateway, is_router) in [(1, false), (11, true)] {
            let message = offer(&[54, 4, 10, 0, 0, 11, 3, 4, 10, 0, 0, gateway], &[]);
            let sender = Sender {
                address: [10, 0, 0, 11].into(),
                is_router,
            };
            assert_eq!(
                DEVICE.read_offer(&message),
                Some(Announcement::Offer(Vec::new(), Duration::MAX, Some(sender)))
            );
        }
    }

    #[test]
    fn an_infinite_or_missing_lease_time_has_no_end() {
        for options in [&[51, 4, 255, 255, 255, 255][..], &[51, 1, 9], &[]] {
            assert_eq!(
                DEVICE.read_offer(&offer(options, &[])),
                Some(Announcement::Offer(Vec::new(), Duration::MAX, None))
            );
        }
    }

    #[test]
    fn only_a_complete_offer_of_an_address_to_this_device_counts() {
        for (index, byte) in [(0, 1), (7, 5), (16, 0), (236, 0), (241, 2), (242, 6)] {
            let mut message = offer(&[], &[]);
            assert!(DEVICE.read_offer(&message).is_some());
            message[index] = byte;
            assert_eq!(DEVICE.read_offer(&message), None, "byte {index}");
        }
    }

    #[test]
    fn a_withdrawn_server_is_left_out_and_an_empty_option_is_malformed() {
        for (length, lifetime, count) in [
            (3, 60, Some(1)),
            (3, 0, Some(0)),
            (0, 60, None),
            (4, 60, None),
        ] {
            let message = [
                &[134][..],
                &[0; 15],
                &[RA_DNS, length, 0, 0, 0, 0, 0, lifetime],
                &[0xfd; 16],
            ]
            .concat();
            let expected = count.map(|count| Announcement::Router {
                servers: vec![[0xfd_u8; 16].into(); count],
                prefixes: Vec::new(),
                uses_dhcpv6: false,
            });
            assert_eq!(read_advertisement(&message), expected);
        }
    }
}
