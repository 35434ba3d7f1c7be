//! One HTTP/1 request on an open stream, as probes and alarms make it.

use crate::network::Io;
use hosts::failover::Fault;
use http_reply::{Reply, StatusLine, status_line};
use std::io::{self, ErrorKind};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// Sends `request`, and returns the status code of the response with the bytes that were read of it. Interim responses
/// are skipped (RFC 9110, 15.2).
pub async fn ask(stream: &mut Io, request: &str) -> Result<(u16, Vec<u8>), Fault> {
    stream.write_all(request.as_bytes()).await.map_err(fault)?;
    stream.flush().await.map_err(fault)?;
    let (mut response, mut received) = (Vec::with_capacity(RESPONSE_BYTES), 0);
    loop {
        match status_line(&response) {
            StatusLine::Incomplete => {}
            StatusLine::Code(100..200) => {
                let interim = Reply::parse(&response).ok_or(Fault::NotHttp)?;
                if let Some(rest) = interim.body {
                    let head_bytes = response.len() - rest.len();
                    response.drain(..head_bytes);
                    continue;
                }
            }
            StatusLine::Code(code) => return Ok((code, response)),
            StatusLine::Invalid => return Err(Fault::NotHttp),
        }
        received += match stream.read_buf(&mut response).await.map_err(fault)? {
            0 => return Err(Fault::Closed),
            _ if received >= INTERIM_BYTES_MAX => return Err(Fault::NotHttp),
            bytes => bytes,
        };
    }
}

/// The fault that an error of a connection stands for.
pub fn fault(error: io::Error) -> Fault {
    match error.kind() {
        ErrorKind::ConnectionRefused => Fault::Refused,
        ErrorKind::TimedOut => Fault::Timeout,
        ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable | ErrorKind::NetworkDown => {
            Fault::Unreachable
        }
        ErrorKind::ConnectionReset
        | ErrorKind::ConnectionAborted
        | ErrorKind::BrokenPipe
        | ErrorKind::UnexpectedEof => Fault::Closed,
        // tokio-rustls reports all errors of rustls with this kind.
        ErrorKind::InvalidData => Fault::Tls,
        _ => Fault::Other,
    }
}

/// The most bytes that are read of a response. A short one is taken completely: closing a socket with unread bytes
/// resets the connection, which servers log.
const RESPONSE_BYTES: usize = 1024;

/// The most bytes of interim responses. Early hints have some lines with links.
const INTERIM_BYTES_MAX: usize = 16 << 10;
