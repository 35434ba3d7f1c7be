//! Sends a DNS message and receives the reply, over UDP or TCP. Callers limit the time.

use std::io;
use std::net::SocketAddr;

pub(crate) use dns_client::{read_message, write_message};
use tokio::net::TcpStream;

/// The EDNS option that marks a query of `assert resolves`; from the range for local use (RFC 6891, section 9).
pub(crate) const ASSERTION_OPTION: u16 = 65_353;

/// Parses `IP` or `IP:PORT`.
pub(crate) fn server_address(text: &str) -> Result<SocketAddr, String> {
    text.parse()
        .or_else(|_| text.parse().map(|ip| SocketAddr::new(ip, 53)))
        .map_err(|_| format!("`{text}` is not the address of a DNS server: write IP or IP:PORT"))
}

/// Fails at once if the server is on this machine and its port is closed.
pub(crate) async fn ask_by_udp(server: SocketAddr, query: &[u8]) -> io::Result<Vec<u8>> {
    let from = server.ip().is_loopback().then(|| server.ip());
    dns_client::ask_over_udp(server, from, query).await
}

/// Also returns the connection, on which a zone transfer has further messages.
pub(crate) async fn ask_by_tcp(
    server: SocketAddr,
    query: &[u8],
) -> io::Result<(Vec<u8>, TcpStream)> {
    let mut stream = TcpStream::connect(server).await?;
    write_message(&mut stream, query).await?;
    Ok((read_message(&mut stream).await?, stream))
}
