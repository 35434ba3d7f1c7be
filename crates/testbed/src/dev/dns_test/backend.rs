//! Connects to the user's backend, also from a network namespace.
//!
//! A socket stays in the network in which it was created. So `dev` starts `dev sockets` before it enters its namespaces,
//! and that process sends it an unconnected socket for each connection (`SCM_RIGHTS`, unix(7)).

use std::env;
use std::io::{self, IoSlice, IoSliceMut, Read as _, Write as _};
use std::mem::MaybeUninit;
use std::net::{self, Shutdown, SocketAddr, ToSocketAddrs as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::io::{FdFlags, fcntl_setfd, retry_on_intr};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::timeout;

use super::setup_failure;
use crate::dev::failure::io_failure;
use reports::failure::{Failure, reasons};

/// A server that has accepted a connection.
pub(crate) struct Backend {
    /// `HOST:PORT`, as the user has typed it.
    name: String,
    address: SocketAddr,
    /// To `dev sockets`, which ends with this channel.
    channel: UnixStream,
    socket_source: Child,
}

impl Backend {
    /// Looks `name` up with the resolver of the machine, and keeps the first address that accepts a connection. Starts no
    /// thread, because the namespaces follow.
    pub(crate) fn find(name: &str) -> Result<Self, Failure> {
        let address = first_live_address(name)?;
        let (channel, socket_source) = start_socket_source().map_err(|cause| {
            let what = "cannot start the process that reaches the backend";
            io_failure(reasons::PROGRAM, what, &cause)
        })?;
        Ok(Self {
            name: name.to_owned(),
            address,
            channel,
            socket_source,
        })
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) async fn connect(&self) -> Result<TcpStream, Failure> {
        let socket = self.socket().map_err(|cause| {
            let what = "cannot open a socket for the backend";
            io_failure(reasons::LINKS, what, &cause)
        })?;
        let connected = timeout(BUSY_LIMIT, socket.connect(self.address)).await;
        connected
            .map_err(io::Error::from)
            .flatten()
            .map_err(|cause| {
                let what = format!("the backend {} no longer accepts connections", self.name);
                setup_failure(reasons::PORT, &what, &cause)
                    .hint("keep it running during the whole test")
            })
    }

    /// A socket in the network of the machine. Blocks for one exchange with the other process.
    fn socket(&self) -> io::Result<TcpSocket> {
        let family = if self.address.is_ipv4() { IPV4 } else { IPV6 };
        (&self.channel).write_all(&[family])?;

        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let mut byte = [0];
        let mut data = [IoSliceMut::new(&mut byte)];
        retry_on_intr(|| recvmsg(&self.channel, &mut data, &mut control, RecvFlags::empty()))?;
        let socket = control.drain().find_map(|message| match message {
            RecvAncillaryMessage::ScmRights(mut sockets) => sockets.next(),
            _ => None,
        });
        let socket = socket.ok_or_else(|| io::Error::other("none has arrived"))?;
        fcntl_setfd(&socket, FdFlags::CLOEXEC)?;
        Ok(TcpSocket::from_std_stream(socket.into()))
    }
}

impl Drop for Backend {
    fn drop(&mut self) {
        // Both fail only if something has killed the process.
        self.channel.shutdown(Shutdown::Both).ok();
        self.socket_source.wait().ok();
    }
}

fn first_live_address(name: &str) -> Result<SocketAddr, Failure> {
    let addresses = name.to_socket_addrs().map_err(|cause| {
        let what = format!("cannot look up the backend {name}");
        setup_failure(reasons::PORT, &what, &cause)
            .hint("name it by its address, or by a name that resolves before `dev` starts")
    })?;
    let mut last_error = io::Error::other("it has no address");
    for address in addresses {
        match net::TcpStream::connect_timeout(&address, FIRST_LIMIT) {
            Ok(_) => return Ok(address),
            Err(cause) => last_error = cause,
        }
    }
    let what = format!("cannot connect to the backend {name}");
    Err(setup_failure(reasons::PORT, &what, &last_error)
        .hint("start it before `dev`, and wait until it listens"))
}

fn start_socket_source() -> io::Result<(UnixStream, Child)> {
    let (ours, theirs) = UnixStream::pair()?;
    let child = Command::new(env::current_exe()?)
        .args(["dev", "sockets"])
        .stdin(OwnedFd::from(theirs))
        .stdout(Stdio::null())
        // The program can still connect after Ctrl-C, until it has ended.
        .process_group(0)
        .spawn()?;
    Ok((ours, child))
}

/// `dev sockets`: answers each byte on standard input, a Unix socket, with a new TCP socket.
pub(crate) fn serve_sockets() -> io::Result<()> {
    let channel = io::stdin();
    for family in channel.lock().bytes() {
        let socket = match family? {
            IPV4 => TcpSocket::new_v4()?,
            _ => TcpSocket::new_v6()?,
        };
        let sockets = [socket.as_fd()];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = SendAncillaryBuffer::new(&mut space);
        control.push(SendAncillaryMessage::ScmRights(&sockets));
        sendmsg(
            &channel,
            &[IoSlice::new(&[0])],
            &mut control,
            SendFlags::empty(),
        )?;
    }
    Ok(())
}

const IPV4: u8 = 4;
const IPV6: u8 = 6;

/// For the connection that checks the backend.
const FIRST_LIMIT: Duration = Duration::from_secs(5);

/// For the later ones. A backend with a full queue drops them, and Linux tries again after 1, 3, 7 and 15 s.
const BUSY_LIMIT: Duration = Duration::from_secs(20);
