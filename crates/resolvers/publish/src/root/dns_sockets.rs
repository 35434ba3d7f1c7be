//! Both sides of the way on which the sockets of the DNS port pass between a node and its root service (ADR 79).
//!
//! The service keeps copies, so the kernel queues the queries of dnsmasq while the node restarts. After the request, one
//! byte carries the two descriptors, or none (`SCM_RIGHTS` in unix(7)).

use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::{TcpListener, UdpSocket};
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};

use super::{Client, Request};

/// The sockets at the address in the servers file.
#[derive(Debug)]
pub struct DnsSockets {
    pub udp: UdpSocket,
    pub tcp: TcpListener,
}

impl DnsSockets {
    /// Sends copies of the `sockets`, or that there are none.
    ///
    /// # Errors
    /// The other side has gone.
    pub fn send(sockets: Option<&Self>, stream: &UnixStream) -> io::Result<()> {
        let descriptors = sockets.map(|sockets| [sockets.udp.as_fd(), sockets.tcp.as_fd()]);
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(2))];
        let mut control = SendAncillaryBuffer::new(&mut space);
        if let Some(descriptors) = &descriptors {
            control.push(SendAncillaryMessage::ScmRights(descriptors));
        }
        sendmsg(
            stream,
            &[IoSlice::new(&[0])],
            &mut control,
            SendFlags::empty(),
        )?;
        Ok(())
    }

    /// Receives what [`Self::send`] has sent. The descriptors can be of any kind, so the caller checks their addresses.
    ///
    /// # Errors
    /// Nothing has arrived in time.
    pub fn receive(stream: &UnixStream) -> io::Result<Option<Self>> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(2))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        recvmsg(
            stream,
            &mut [IoSliceMut::new(&mut [0])],
            &mut control,
            NOT_FOR_HOOKS,
        )?;
        let Some(RecvAncillaryMessage::ScmRights(mut descriptors)) = control.drain().next() else {
            return Ok(None);
        };
        let pair = descriptors.next().zip(descriptors.next());
        Ok(pair.map(|(udp, tcp)| Self {
            udp: udp.into(),
            tcp: tcp.into(),
        }))
    }
}

impl Client {
    /// Takes the sockets of the last node, with the queries that wait there. Blocks.
    ///
    /// # Errors
    /// That of the link.
    pub fn take_dns_sockets(&self) -> io::Result<Option<DnsSockets>> {
        let stream = self.open_with(&Request::TakeDnsSockets)?;
        stream.set_read_timeout(Some(TAKE_TIME))?;
        DnsSockets::receive(&stream)
    }

    /// Gives the service copies of the `sockets`. Dropping the result tells it that this node no longer reads them.
    ///
    /// # Errors
    /// That of the link.
    pub fn keep_dns_sockets(&self, sockets: &DnsSockets) -> io::Result<UnixStream> {
        let stream = self.open_with(&Request::KeepDnsSockets)?;
        DnsSockets::send(Some(sockets), &stream)?;
        Ok(stream)
    }
}

/// A child that had the sockets would keep the port open.
#[cfg(target_os = "linux")]
const NOT_FOR_HOOKS: RecvFlags = RecvFlags::CMSG_CLOEXEC;
#[cfg(not(target_os = "linux"))]
const NOT_FOR_HOOKS: RecvFlags = RecvFlags::empty();

/// The service answers from its memory.
const TAKE_TIME: Duration = Duration::from_secs(3);
