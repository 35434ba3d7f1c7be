//! Sends DNS messages over UDP and TCP, for all other crates. Callers limit the time, and decode the replies.
#![forbid(unsafe_code)]

use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpStream, UdpSocket};

/// Sends `query` from a new port, maybe `from` an address, and returns the first datagram that `server` sends back.
///
/// # Errors
/// The port of the server is closed, or cannot be reached.
pub async fn ask_over_udp(
    server: SocketAddr,
    from: Option<IpAddr>,
    query: &[u8],
) -> io::Result<Vec<u8>> {
    let socket = connect_udp(server, from)?;
    socket.send(query).await?;
    let mut reply = vec![0; DATAGRAM_BYTES_MAX];
    let length = socket.recv(&mut reply).await?;
    reply.truncate(length);
    Ok(reply)
}

/// Sends `query` on a new connection, and returns the first message that `server` sends back.
///
/// # Errors
/// There is no connection, or it ends before the reply.
pub async fn ask_over_tcp(server: SocketAddr, query: &[u8]) -> io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(server).await?;
    write_message(&mut stream, query).await?;
    read_message(&mut stream).await
}

/// Opens a socket for queries to `server`. Like a device, the socket drops a reply from another address.
///
/// # Errors
/// `from` is no address of this machine, or no route leads to the server.
pub fn connect_udp(server: SocketAddr, from: Option<IpAddr>) -> io::Result<UdpSocket> {
    let socket = open(server, from)?;
    socket.set_nonblocking(true)?;
    UdpSocket::from_std(socket)
}

/// As [`ask_over_udp`], but blocks the thread for up to `time`.
///
/// # Errors
/// No reply has arrived.
pub fn ask_blocking(server: SocketAddr, query: &[u8], time: Duration) -> io::Result<Vec<u8>> {
    let socket = open(server, None)?;
    socket.set_read_timeout(Some(time))?;
    socket.send(query)?;
    let mut reply = vec![0; DATAGRAM_BYTES_MAX];
    let length = socket.recv(&mut reply)?;
    reply.truncate(length);
    Ok(reply)
}

fn open(server: SocketAddr, from: Option<IpAddr>) -> io::Result<std::net::UdpSocket> {
    let any: IpAddr = match server {
        SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = std::net::UdpSocket::bind((from.unwrap_or(any), 0))?;
    socket.connect(server)?;
    Ok(socket)
}

/// Writes a message with its length to a TCP connection (RFC 1035, section 4.2.2).
///
/// # Errors
/// The message has more than 65,535 bytes, or the connection has ended.
pub async fn write_message(
    stream: &mut (impl AsyncWrite + Unpin),
    message: &[u8],
) -> io::Result<()> {
    let length = u16::try_from(message.len()).map_err(io::Error::other)?;
    stream
        .write_all(&[&length.to_be_bytes(), message].concat())
        .await?;
    stream.flush().await
}

/// Reads the next message from a TCP connection.
///
/// # Errors
/// The connection has ended.
pub async fn read_message(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut message = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut message).await?;
    Ok(message)
}

/// Returns 16 random hexadecimal digits, for a name that no cache can have.
pub fn random_label() -> String {
    format!("{:016x}", RandomState::new().hash_one(()))
}

/// Returns a query that only an upstream server can answer. Its label of 35 characters names the sender, and has a random
/// end that defeats caches.
pub fn upstream_query() -> Vec<u8> {
    let mut query = b"ru\x01\0\0\x01\0\0\0\0\0\0\x23router-hosts-check-".to_vec();
    query.extend(random_label().bytes());
    query.extend(b"\x07example\x03com\0\0\x01\0\x01");
    query
}

/// Returns the id and the response code of the next datagram on a socket of [`connect_udp`].
///
/// # Errors
/// The port of the server is closed, or the datagram is no DNS response.
pub async fn receive_header(socket: &UdpSocket) -> io::Result<([u8; 2], u8)> {
    let mut header = [0; 12];
    match (socket.recv(&mut header).await?, header) {
        (12, [high, low, 0x80..=0xff, flags, ..]) => Ok(([high, low], flags & 0xf)),
        _ => Err(io::Error::other("the reply is no DNS response")),
    }
}

/// A query that shows whether a resolver runs. Each resolver answers one of them without its upstream server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Probe {
    /// No question. Most resolvers reply FORMERR, and do not log it. dnsmasq 2.90 forwards it, and 2.93 refuses it.
    Empty,
    /// `version.bind CH TXT`, which dnsmasq never forwards.
    Version,
    /// `pi.hole IN A`, which Pi-hole leaves out of its statistics.
    PiHole,
}

impl Probe {
    /// The query (RFC 1035, section 4.1). The new port of each socket separates the rounds, so the id is constant.
    pub const fn query(self) -> &'static [u8] {
        match self {
            // With an OPT record, a query without a question is well-formed (RFC 7873, section 5.4).
            Self::Empty => b"re\0\0\0\0\0\0\0\0\0\x01\0\0\x29\x04\xd0\0\0\0\0\0\0",
            Self::Version => b"rv\x01\0\0\x01\0\0\0\0\0\0\x07version\x04bind\0\0\x10\0\x03",
            Self::PiHole => b"rp\x01\0\0\x01\0\0\0\0\0\0\x02pi\x04hole\0\0\x01\0\x01",
        }
    }
}

/// The largest datagram that is read: the usual maximum of EDNS (RFC 6891, section 6.2.5).
pub const DATAGRAM_BYTES_MAX: usize = 4096;
