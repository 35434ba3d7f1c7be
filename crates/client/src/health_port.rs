//! Asks the port of a node for health checks, which needs no certificate.

use std::io;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// The port that nodes have by default.
pub const ADDRESS: &str = "127.0.0.1:8054";

/// The answer has a line for each check.
const ANSWER_BYTES_MAX: u64 = 64 * 1024;

/// Requests `target`, a path with its query, with HTTP/1.1, and returns the whole answer.
///
/// # Errors
/// The connection has failed. The caller limits the time.
pub async fn ask(address: &str, target: &str) -> io::Result<String> {
    let mut node = TcpStream::connect(address).await?;
    let request = format!("GET {target} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    node.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    node.take(ANSWER_BYTES_MAX).read_to_end(&mut answer).await?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}
