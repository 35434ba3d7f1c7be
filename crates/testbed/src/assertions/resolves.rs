//! `assert resolves`: compares the addresses that a DNS server answers for a name.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use dns::query::{Family, Question};
use hosts::{Hostname, sort};
use tokio::time::{sleep, timeout};

use super::INTERVAL;
use crate::dns_transport::{ASSERTION_OPTION, ask_by_tcp, ask_by_udp, server_address};
use crate::ready_file::Ready;
use reports::failure::{Failure, reasons};

/// A name must have exactly these addresses, in each family that they have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Resolves {
    pub(crate) name: Hostname,
    pub(crate) addresses: BTreeSet<IpAddr>,
    pub(crate) server: Server,
}

/// The DNS server to ask.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Server {
    At(SocketAddr),
    /// That of the `dev` in this directory, which may still be starting.
    OfDev(PathBuf),
}

impl Resolves {
    /// Asks until the answers are right, or the next query would begin after `within`. Returns a summary and the
    /// differences. Each query has the time `limit`.
    ///
    /// # Errors
    /// The server does not answer the last query.
    pub(super) async fn compare(
        &self,
        within: Duration,
        limit: Option<Duration>,
    ) -> Result<(String, Vec<String>), Failure> {
        let began = Instant::now();
        loop {
            let compared = self.compare_once(limit.unwrap_or(QUERY_LIMIT)).await;
            let is_final = match &compared {
                Ok((_, problems)) => problems.is_empty(),
                Err(failure) => failure.reason == reasons::INVALID_ARGUMENT.reason(),
            };
            if is_final || began.elapsed() + INTERVAL > within {
                return compared;
            }
            sleep(INTERVAL).await;
        }
    }

    async fn compare_once(&self, limit: Duration) -> Result<(String, Vec<String>), Failure> {
        let (server, name) = (self.server.address()?, self.name.as_str());
        let families = sort::set(self.addresses.iter().copied().map(Family::of));
        let (mut answers, mut problems) = (Vec::new(), Vec::new());
        for family in families {
            let asked = timeout(limit, ask(server, &self.name, family)).await;
            let asked = asked.unwrap_or_else(|_| {
                Err(format!(
                    "no reply within {}",
                    humantime::format_duration(limit)
                ))
            });
            let (code, found) = asked.map_err(|why| {
                Failure::of(reasons::UNREACHABLE, format!("{server} does not answer for {name}: {why}"))
                    .hint("check that a DNS server runs there; `router-hosts chaos status` shows the faults of `dev`")
            })?;
            let expected = self.addresses.iter().copied();
            let expected = expected
                .filter(|address| Family::of(*address) == family)
                .collect();
            let answer = describe(code, &found);
            if found != expected {
                problems.push(format!(
                    "{name} has {answer} instead of {}",
                    describe(0, &expected)
                ));
            }
            answers.push(answer);
        }
        Ok((
            format!("{server} answers {name} with {}", answers.join(" and ")),
            problems,
        ))
    }
}

impl Server {
    /// Parses `IP` or `IP:PORT`.
    pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
        server_address(text).map(Self::At).map_err(Failure::usage)
    }

    fn address(&self) -> Result<SocketAddr, Failure> {
        let dir = match self {
            Self::At(address) => return Ok(*address),
            Self::OfDev(dir) => dir,
        };
        let (ready, dir) = (Ready::read(dir), dir.display());
        let ready = ready.ok_or_else(|| {
            Failure::of(
                reasons::NOT_RUNNING,
                format!("no `router-hosts dev` is ready in {dir}"),
            )
        })?;
        ready.dns.ok_or_else(|| {
            Failure::usage(format!("the `dev` in {dir} was started without --dns: start it with that, or name a DNS server with --server"))
        })
    }
}

/// The response code and the addresses. Asks over UDP, and over TCP if that reply is truncated.
async fn ask(
    server: SocketAddr,
    name: &Hostname,
    family: Family,
) -> Result<(u8, BTreeSet<IpAddr>), String> {
    let mut id = [0; 2];
    getrandom::fill(&mut id).map_err(|cause| cause.to_string())?;
    let question = Question::addresses(u16::from_be_bytes(id), name, family)
        .map_err(|cause| cause.to_string())?;
    let query = marked(question.bytes(), server);
    let mut bytes = ask_by_udp(server, &query).await;
    if matches!(bytes.as_deref(), Ok([_, _, flags, ..]) if flags & TRUNCATED != 0) {
        bytes = ask_by_tcp(server, &query).await.map(|(reply, _)| reply);
    }
    let bytes = bytes.map_err(|cause| cause.to_string())?;
    let reply = question.reply(&bytes).map_err(|cause| cause.to_string())?;
    Ok((
        bytes.get(3).map_or(0, |flags| flags & RESPONSE_CODE),
        reply.addresses,
    ))
}

/// Adds [`ASSERTION_OPTION`] if the server is on this machine, as `dev` is. Another server may not know EDNS.
fn marked(query: &[u8], server: SocketAddr) -> Vec<u8> {
    let mut query = query.to_vec();
    let is_local = std::net::UdpSocket::bind((server.ip(), 0)).is_ok();
    if let Some(additional_records) = query.get_mut(11).filter(|_| is_local) {
        *additional_records = 1;
        // An OPT record for replies of 512 bytes, with one empty option (RFC 6891, section 6.1.2).
        let [high, low] = ASSERTION_OPTION.to_be_bytes();
        query.extend([0, 0, 41, 2, 0, 0, 0, 0, 0, 0, 4, high, low, 0, 0]);
    }
    query
}

fn describe(code: u8, addresses: &BTreeSet<IpAddr>) -> String {
    match code {
        0 if addresses.is_empty() => "no address".to_owned(),
        0 => addresses
            .iter()
            .map(IpAddr::to_string)
            .collect::<Vec<_>>()
            .join(", "),
        2 => "SERVFAIL".to_owned(),
        3 => "NXDOMAIN".to_owned(),
        5 => "REFUSED".to_owned(),
        code => format!("the response code {code}"),
    }
}

/// Bits in the third and the fourth byte of a message (RFC 1035, section 4.1.1).
const TRUNCATED: u8 = 0x02;
const RESPONSE_CODE: u8 = 0x0f;

/// For one query, as for the status of a node.
const QUERY_LIMIT: Duration = Duration::from_secs(3);
