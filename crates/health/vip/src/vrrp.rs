//! Listens to the advertisements of VRRP groups (RFC 3768 and RFC 9568, section 5 of each). No packet leaves the machine.

use rustix::net::{AddressFamily, Protocol, SocketFlags, SocketType, bind, socket_with};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddrV4, UdpSocket};
use std::num::NonZeroU32;
use std::time::{Duration, Instant};

/// What the holder of a group announces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advertisement {
    /// The holder.
    pub from: Ipv4Addr,
    /// The version of VRRP: 2 or 3.
    pub version: u8,
    /// The id of the group.
    pub router_id: u8,
    /// The priority of the holder.
    pub priority: u8,
    /// The addresses of the group.
    pub addresses: Vec<Ipv4Addr>,
}

impl Advertisement {
    /// Reads an IPv4 packet with its header; `None` if it is no complete advertisement.
    pub fn parse(packet: &[u8]) -> Option<Self> {
        let from = *packet.get(12..)?.first_chunk::<4>()?;
        let body = packet.get(usize::from(packet.first()? & 0x0f) * 4..)?;
        let (&[kind, router_id, priority, count, ..], rest) = body.split_first_chunk::<8>()?;
        let addresses = rest.as_chunks::<4>().0.get(..count.into())?;
        matches!(kind, 0x21 | 0x31).then(|| Self {
            from: from.into(),
            version: kind >> 4,
            router_id,
            priority,
            addresses: addresses.iter().copied().map(Ipv4Addr::from).collect(),
        })
    }
}

/// A socket in which the kernel collects advertisements.
#[derive(Debug)]
pub struct Listener {
    /// A raw socket; this type only lends it its methods.
    socket: UdpSocket,
    end: Instant,
}

impl Listener {
    /// Begins to listen on the interface with the address `own`.
    ///
    /// # Errors
    /// The process may not open raw sockets.
    pub fn open(own: Ipv4Addr) -> io::Result<Self> {
        let socket = raw_socket()?;
        socket.join_multicast_v4(&GROUP, &own)?;
        socket.set_read_timeout(Some(Duration::from_millis(50)))?;
        let end = Instant::now() + LISTEN_TIME;
        Ok(Self { socket, end })
    }

    /// Whether a packet from `own` to the VRRP address passes the firewall. With a TTL of 0, the kernel only loops it back, as
    /// input of that interface.
    ///
    /// # Errors
    /// The packet cannot be sent, or the socket cannot be read.
    pub fn hears_itself(own: Ipv4Addr) -> io::Result<bool> {
        let listener = Self::open(own)?;
        let sender = raw_socket()?;
        bind(&sender, &SocketAddrV4::new(own, 0))?;
        sender.set_multicast_ttl_v4(0)?;

        let mut packet = [0; 1500];
        for _ in 0..TESTS {
            sender.send_to(&TEST_PACKET, (GROUP, 0))?;
            match listener.socket.recv(&mut packet) {
                Ok(_) => return Ok(true),
                Err(cause) if cause.kind() == ErrorKind::WouldBlock => {}
                Err(cause) => return Err(cause),
            }
        }
        Ok(false)
    }

    /// The machine that advertises `address`, as soon as it does; `None` at the end of the time to listen.
    ///
    /// # Errors
    /// The socket cannot be read.
    pub fn holder_of(self, address: Ipv4Addr) -> io::Result<Option<Ipv4Addr>> {
        let has_address = |group: &Advertisement| group.addresses.contains(&address);
        let heard = self.heard_until(has_address)?;
        Ok(heard.into_iter().find(has_address).map(|group| group.from))
    }

    /// The different advertisements until one `is_last`, or the time to listen ends. Some may be of other interfaces.
    ///
    /// # Errors
    /// The socket cannot be read.
    pub fn heard_until(
        self,
        is_last: impl Fn(&Advertisement) -> bool,
    ) -> io::Result<Vec<Advertisement>> {
        let (mut all, mut packet) = (Vec::new(), [0; 1500]);
        for _ in 0..READS_MAX {
            if all.last().is_some_and(&is_last) {
                break;
            }
            match self.socket.recv(&mut packet) {
                Ok(length) => {
                    let read = packet.get(..length).and_then(Advertisement::parse);
                    let new = read.filter(|it| !all.contains(it));
                    all.extend(new);
                }
                Err(cause) if cause.kind() != ErrorKind::WouldBlock => return Err(cause),
                Err(_) if Instant::now() >= self.end => break,
                Err(_) => {}
            }
        }
        Ok(all)
    }
}

fn raw_socket() -> io::Result<UdpSocket> {
    let protocol = NonZeroU32::new(PROTOCOL).map(Protocol::from_raw);
    let (family, kind) = (AddressFamily::INET, SocketType::RAW);
    let flags = cfg_select! {
        target_os = "linux" => SocketFlags::CLOEXEC,
        _ => SocketFlags::empty(),
    };
    Ok(socket_with(family, kind, flags, protocol)?.into())
}

/// An advertisement with the id 0, which no group has, so keepalived ignores it.
const TEST_PACKET: [u8; 8] = [0x31, 0, 0, 0, 0, 0, 0, 0];
const TESTS: usize = 5;

const PROTOCOL: u32 = 112;
const GROUP: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 18);

/// A group advertises once a second by default, and one advertisement may be lost.
const LISTEN_TIME: Duration = Duration::from_millis(2200);

/// Ends the listening in a network that is never quiet: each read takes at most 50 ms.
const READS_MAX: usize = 500;
