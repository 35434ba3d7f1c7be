//! Runs `router-hosts vip check`, the script with which keepalived checks the resolver.
//!
//! The command needs no node, certificate or configuration, so the check also passes while the node is stopped.

use crate::args::vip::Vip;
use reports::failure::{Failure, reasons};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};

pub(super) fn run(&Vip::Check { address, pihole }: &Vip) -> Result<(), Failure> {
    let query = [HEADER, if pihole { PI_HOLE } else { VERSION }].concat();
    ask(address, &query).map_err(|cause| {
        let message = format!("the resolver at {address} does not answer: {cause}");
        Failure::of(reasons::RESOLVER_SILENT, message)
    })
}

/// Sends the query until any response arrives, at most [`ATTEMPTS`] times.
fn ask(address: SocketAddr, query: &[u8]) -> io::Result<()> {
    let own: IpAddr = match address {
        SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind(SocketAddr::new(own, 0))?;
    // Devices drop a response from another address, and so does a connected socket.
    socket.connect(address)?;
    socket.set_read_timeout(Some(ATTEMPT_TIME))?;
    let mut attempts = 1;
    loop {
        let end = Instant::now() + ATTEMPT_TIME;
        let result = attempt(&socket, query);
        if result.is_ok() || attempts == ATTEMPTS {
            return result;
        }
        attempts += 1;
        // A resolver that restarts refuses at once, and is back some milliseconds later.
        std::thread::sleep(end.saturating_duration_since(Instant::now()));
    }
}

fn attempt(socket: &UdpSocket, query: &[u8]) -> io::Result<()> {
    socket.send(query)?;
    let mut header = [0; HEADER.len()];
    match socket.recv(&mut header) {
        // The id of the query, and the bit QR.
        Ok(length)
            if length == header.len() && HEADER.starts_with(&header[..2]) && header[2] >= 0x80 =>
        {
            Ok(())
        }
        Ok(_) => Err(io::Error::other("the reply is no DNS response")),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            Err(io::ErrorKind::TimedOut.into())
        }
        Err(error) => Err(error),
    }
}

/// All attempts end within the second after which keepalived starts the script again.
const ATTEMPTS: u32 = 3;
const ATTEMPT_TIME: Duration = Duration::from_millis(250);

/// The header of a query with one question and the bit RD (RFC 1035, section 4.1.1). The new port of each socket
/// separates the runs, so the id is constant.
const HEADER: &[u8] = b"rh\x01\0\0\x01\0\0\0\0\0\0";
/// `version.bind CH TXT`, which dnsmasq and Unbound never forward.
const VERSION: &[u8] = b"\x07version\x04bind\0\0\x10\0\x03";
/// `pi.hole IN A`.
const PI_HOLE: &[u8] = b"\x02pi\x04hole\0\0\x01\0\x01";
