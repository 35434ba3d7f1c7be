//! Checks that the resolver of the machine's C library asks the address of the proxy.
//!
//! This program is static, so its own lookups prove nothing. The check holds the port before the proxy does, and so its
//! query is in no list, and goes to no upstream server.

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, UdpSocket};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::dev::failure::io_failure;
use reports::failure::{Failure, reasons};

/// Fails unless the query of `getent hosts` arrives at `address`.
pub(super) fn lookup_arrives(address: SocketAddr) -> Result<(), Failure> {
    match look_up(address) {
        Ok(true) => Ok(()),
        Ok(false) => {
            let message = format!(
                "lookups bypass the test cluster: `getent hosts` sent no query to {address}"
            );
            Err(Failure::of(reasons::SYSTEM_DNS, message))
        }
        Err(cause) => {
            let what = "cannot check the resolver with `getent hosts`";
            Err(io_failure(reasons::SYSTEM_DNS, what, &cause)
                .hint("install getent: it is in libc-bin on Debian, and in musl-utils on Alpine"))
        }
    }
}

fn look_up(address: SocketAddr) -> io::Result<bool> {
    let port = UdpSocket::bind(address)?;
    port.set_read_timeout(Some(INTERVAL))?;
    let mut getent = Command::new("getent")
        .args(["hosts", &format!("{LABEL}.test.")])
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .spawn()?;
    let has_arrived = wait_for_query(&port, &mut getent);
    getent.kill()?;
    getent.wait()?;
    has_arrived
}

/// The query gets no answer, so `getent` ends only if it has asked elsewhere.
fn wait_for_query(port: &UdpSocket, getent: &mut Child) -> io::Result<bool> {
    let (end, mut query) = (Instant::now() + LIMIT, [0; 512]);
    while Instant::now() < end && getent.try_wait()?.is_none() {
        match port.recv(&mut query) {
            Ok(_)
                if query
                    .windows(LABEL.len())
                    .any(|part| part == LABEL.as_bytes()) =>
            {
                return Ok(true);
            }
            Err(cause) if cause.kind() != ErrorKind::WouldBlock => return Err(cause),
            _ => {}
        }
    }
    Ok(false)
}

const LABEL: &str = "router-hosts-check";

const LIMIT: Duration = Duration::from_secs(10);

/// Between two looks whether `getent` has ended.
const INTERVAL: Duration = Duration::from_millis(20);
