//! Asks the port of a node for health checks, which needs no certificate.

use http_reply::Reply;
use proto::metadata::{NEEDLESS_CLAIMS, PREFERRED, RESOLVER_LOADING};
use std::io;
use std::net::Ipv4Addr;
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

/// An answer of the port. Its body has lines such as `file ok` and `hooks failed: exit status 1`.
#[derive(PartialEq, Eq, Debug)]
pub struct HealthAnswer<'a> {
    /// Whether all checks have succeeded; `None` if the HTTP status is no result of checks.
    pub is_healthy: Option<bool>,
    /// The failed checks, and with the parameter `verbose` also the others.
    pub checks: Vec<HealthCheck<'a>>,
    /// Whether the body has a line that is no check.
    pub has_other_lines: bool,
    /// Whether the node is passing a change to Unbound.
    pub is_resolver_loading: bool,
    /// The virtual addresses whose claims this machine can end.
    pub needless_claims: Vec<Ipv4Addr>,
    /// The virtual addresses that prefer this machine.
    pub preferred: Vec<Ipv4Addr>,
}

impl<'a> HealthAnswer<'a> {
    /// Reads what [`ask`] has returned; `None` if that is not HTTP.
    pub fn parse(answer: &'a str) -> Option<Self> {
        let reply = Reply::parse(answer.as_bytes())?;
        let body = str::from_utf8(reply.body?).ok()?;
        let checks: Vec<_> = body.lines().filter_map(HealthCheck::parse).collect();
        let addresses_in = |header: &str| -> Vec<Ipv4Addr> {
            let list = String::from_utf8_lossy(reply.header(header).unwrap_or_default());
            list.split(',')
                .filter_map(|ip| ip.trim().parse().ok())
                .collect()
        };
        Some(Self {
            is_healthy: match reply.status? {
                200 => Some(true),
                503 => Some(false),
                _ => None,
            },
            has_other_lines: checks.len() < body.lines().count(),
            is_resolver_loading: reply.header(RESOLVER_LOADING).is_some(),
            needless_claims: addresses_in(NEEDLESS_CLAIMS),
            preferred: addresses_in(PREFERRED),
            checks,
        })
    }
}

/// The result of one check.
#[derive(PartialEq, Eq, Debug)]
pub struct HealthCheck<'a> {
    pub name: &'a str,
    /// Why the check has failed; `None` if it has succeeded.
    pub problem: Option<&'a str>,
}

impl<'a> HealthCheck<'a> {
    fn parse(line: &'a str) -> Option<Self> {
        let (name, result) = line.split_once(' ')?;
        let problem = match result {
            "ok" => None,
            failed => Some(failed.strip_prefix("failed: ")?),
        };
        Some(Self { name, problem })
    }

    /// Whether this is the check that the parameter `current` adds.
    pub fn is_about_lag(&self) -> bool {
        self.name == "current"
    }
}
