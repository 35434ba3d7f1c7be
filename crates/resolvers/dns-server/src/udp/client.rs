//! Receives datagrams, and responds from the address to which each was sent: ip(7), RFC 3542.
//!
//! A socket at `0.0.0.0` or `[::]` would respond from the address that the route selects, and the client would drop that.

use nix::libc::{in_pktinfo, in6_pktinfo};
use nix::sys::socket::{ControlMessage, ControlMessageOwned, MsgFlags, SockaddrStorage};
use nix::sys::socket::{RecvMsg, sendmsg, setsockopt, sockopt};
use rustix::net::{SendFlags, sendto};
use std::io::{self, IoSlice, IoSliceMut};
use std::net::{Ipv6Addr, SocketAddr, UdpSocket};
use std::os::fd::AsRawFd as _;

/// The last batch of datagrams of a socket. The buffers are used again.
pub(super) struct Requests {
    buffers: Vec<u8>,
    /// The length and the sender for each buffer in use.
    received: Vec<Option<(usize, Client)>>,
    #[cfg(target_os = "linux")]
    headers: nix::sys::socket::MultiHeaders<SockaddrStorage>,
    #[cfg_attr(not(target_os = "linux"), expect(dead_code))]
    has_choice: bool,
}

/// The most datagrams of one system call.
pub(super) const BATCH: usize = 32;

/// The longest request. A longer one is cut, and so is malformed.
const REQUEST_BYTES_MAX: usize = 4096;

/// The sender of a request.
#[derive(Clone, Copy)]
pub(crate) struct Client {
    pub(super) source: SocketAddr,
    /// `None` leaves the source of the response to the socket.
    pub(super) asked: Option<Asked>,
}

/// The source address of a response. Only a link-local IPv6 address names an interface: otherwise the route selects one.
#[derive(Clone, Copy)]
pub(super) enum Asked {
    V4(in_pktinfo),
    V6(in6_pktinfo),
}

/// Whether the socket has several addresses to respond from. Only Linux is known to report them as [`Client::of`] expects.
pub(super) fn has_choice(socket: &UdpSocket) -> bool {
    cfg!(target_os = "linux") && socket.local_addr().is_ok_and(|it| it.ip().is_unspecified())
}

/// Lets the kernel report the address of each datagram. A socket at `[::]` also receives IPv4.
pub(super) fn report_addresses(socket: &UdpSocket) -> io::Result<()> {
    if socket.local_addr()?.is_ipv6() {
        setsockopt(socket, sockopt::Ipv6RecvPacketInfo, &true)?;
    }
    Ok(setsockopt(socket, sockopt::Ipv4PacketInfo, &true)?)
}

impl Requests {
    pub(super) fn new(has_choice: bool) -> Self {
        Self {
            buffers: vec![0; BATCH * REQUEST_BYTES_MAX],
            received: Vec::with_capacity(BATCH),
            #[cfg(target_os = "linux")]
            headers: nix::sys::socket::MultiHeaders::preallocate(BATCH, None),
            has_choice,
        }
    }

    /// Blocks until there is a datagram, and takes all that wait. Other systems than Linux take one.
    pub(super) fn receive(&mut self, socket: &UdpSocket) -> io::Result<()> {
        let (fd, mut buffers) = (
            socket.as_raw_fd(),
            self.buffers.chunks_mut(REQUEST_BYTES_MAX),
        );
        let mut next = || [IoSliceMut::new(buffers.next().unwrap_or_default())];
        #[cfg(target_os = "linux")]
        let mut parts: [_; BATCH] = std::array::from_fn(|_| next());
        #[cfg(target_os = "linux")]
        let all = {
            use nix::sys::socket::{MultiHeaders, recvmmsg};
            if self.has_choice {
                // The kernel cuts the room for control messages to what it has used, and nix does not restore it.
                let control = nix::cmsg_space!(in_pktinfo, in6_pktinfo);
                self.headers = MultiHeaders::preallocate(BATCH, Some(control));
            }
            recvmmsg(
                fd,
                &mut self.headers,
                &mut parts,
                MsgFlags::MSG_WAITFORONE,
                None,
            )?
        };
        #[cfg(not(target_os = "linux"))]
        let mut parts = next();
        #[cfg(not(target_os = "linux"))]
        let all = [nix::sys::socket::recvmsg(
            fd,
            &mut parts,
            None,
            MsgFlags::empty(),
        )?]
        .into_iter();
        self.received.clear();
        self.received
            .extend(all.map(|got| Some((got.bytes, Client::of(&got)?))));
        Ok(())
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&[u8], Client)> {
        let all = self
            .received
            .iter()
            .zip(self.buffers.chunks(REQUEST_BYTES_MAX));
        all.filter_map(|(got, buffer)| {
            got.and_then(|(length, from)| Some((buffer.get(..length)?, from)))
        })
    }
}

impl Client {
    /// `None` for an empty datagram: that after a stop has no sender.
    fn of(got: &RecvMsg<'_, '_, SockaddrStorage>) -> Option<Self> {
        let address = got.address.as_ref().filter(|_| got.bytes > 0)?;
        let ipv4 = address.as_sockaddr_in().map(|it| (*it).into());
        let source = ipv4.or_else(|| address.as_sockaddr_in6().map(|it| (*it).into()))?;
        let asked = got.cmsgs().ok()?.find_map(|message| match message {
            // The kernel sends from `ipi_spec_dst`, which is an address of the machine also after a broadcast.
            ControlMessageOwned::Ipv4PacketInfo(mut info) => {
                info.ipi_ifindex = 0;
                Some(Asked::V4(info))
            }
            ControlMessageOwned::Ipv6PacketInfo(mut info) => {
                let ip = Ipv6Addr::from(info.ipi6_addr.s6_addr);
                if !ip.is_unicast_link_local() {
                    info.ipi6_ifindex = 0;
                }
                // A group cannot be a source, and an IPv4 datagram has both messages.
                (!ip.is_multicast() && ip.to_ipv4_mapped().is_none()).then_some(Asked::V6(info))
            }
            _ => None,
        });
        Some(Self { source, asked })
    }

    /// Sends one response, and never waits for room.
    pub(crate) fn send(&self, socket: &UdpSocket, bytes: &[u8]) -> io::Result<()> {
        let control = match &self.asked {
            None => return Ok(sendto(socket, bytes, SendFlags::DONTWAIT, &self.source).map(drop)?),
            Some(Asked::V4(info)) => ControlMessage::Ipv4PacketInfo(info),
            Some(Asked::V6(info)) => ControlMessage::Ipv6PacketInfo(info),
        };
        let (fd, to) = (socket.as_raw_fd(), SockaddrStorage::from(self.source));
        let parts = [IoSlice::new(bytes)];
        sendmsg(fd, &parts, &[control], MsgFlags::MSG_DONTWAIT, Some(&to))?;
        Ok(())
    }
}
