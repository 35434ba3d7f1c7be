//! Asks a resolver over TCP (RFC 7766), and confirms answers over UDP, as a device asks.
//!
//! Each query has its own connection: dnsmasq serves a connection in a child process, which keeps the names that it had
//! at its start. UDP is not the first choice: while a query from before a reload waits for a silent upstream server,
//! dnsmasq forwards all equal ones, too, also those of devices.

use cluster::network::{Io, Network};
use dns::query::{Answer, QueryError, Question, is_truncated};
use dns::rcode;
use findings::faults::resolver::Symptom;
use hosts::{Hostname, RecordType};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

/// Why a resolver gave no answer. The text is the end of a sentence whose subject is the resolver.
#[derive(Debug, thiserror::Error)]
pub enum NoAnswer {
    /// There is no connection.
    #[error("accepts no TCP connection ({0})")]
    Connect(io::ErrorKind),
    /// The reply did not come in time.
    #[error("does not answer {} within {} s", .0.as_str(), ANSWER_TIME.as_secs())]
    Silent(Hostname),
    /// The connection ended before the reply.
    #[error("closes the connection without an answer for {}", .0.as_str())]
    Closed(Hostname),
    /// A query over UDP gets no reply, or an error.
    #[error("does not answer {} over UDP, as devices ask, but only over TCP", .0.as_str())]
    OnlyTcp(Hostname),
    /// The reply cannot be used.
    #[error("does not answer {}: {}", .0.as_str(), .1)]
    Unusable(Hostname, QueryError),
}

impl NoAnswer {
    /// The end of the sentence about the resolver, and what it shows of the cause.
    pub(super) fn finding(&self) -> (String, Symptom) {
        let symptom = match self {
            Self::Connect(io::ErrorKind::ConnectionRefused) => Symptom::Refused,
            Self::OnlyTcp(_) => Symptom::OnlyTcp,
            _ => Symptom::Other,
        };
        (self.to_string(), symptom)
    }
}

/// Timeout of a connection, and of its reply. dnsmasq answers nothing while it reads a large file: the caller repeats.
const ANSWER_TIME: Duration = Duration::from_secs(2);

/// The id of every query. It is the only one on its connection or port.
const ID: u16 = 1;

/// Asks for one type of a name.
///
/// # Errors
/// There is no usable reply.
pub async fn ask(
    network: &dyn Network,
    resolver: SocketAddr,
    name: &Hostname,
    kind: RecordType,
) -> Result<Answer, NoAnswer> {
    ask_as(network, resolver, name, kind, |it| it).await
}

/// As [`ask`], with a changed query.
pub(super) async fn ask_as(
    network: &dyn Network,
    resolver: SocketAddr,
    name: &Hostname,
    kind: RecordType,
    change: fn(Question) -> Question,
) -> Result<Answer, NoAnswer> {
    let unusable = |cause| NoAnswer::Unusable(name.clone(), cause);
    let question = change(Question::records(ID, name, kind).map_err(unusable)?);
    let connection = connect(network, resolver).await?;
    match timeout(ANSWER_TIME, exchange(connection, question.bytes())).await {
        Ok(Ok(reply)) => question.answer(&reply).map_err(unusable),
        Ok(Err(_)) => Err(NoAnswer::Closed(name.clone())),
        Err(_) => Err(NoAnswer::Silent(name.clone())),
    }
}

/// As [`ask`], for a name that may have data. Over TCP, dnsmasq 2.90 gives none if it has cached a CNAME without the data
/// of its target. So UDP decides after an empty answer, which stands if that brings no complete reply. That query
/// waits for `turn`.
pub(super) async fn ask_confirming(
    network: &dyn Network,
    resolver: SocketAddr,
    name: &Hostname,
    kind: RecordType,
    turn: impl Future<Output = ()>,
) -> Result<Answer, NoAnswer> {
    let first = ask(network, resolver, name, kind).await?;
    if !first.data.is_empty() || !matches!(first.code, Some(rcode::NOERROR | rcode::NXDOMAIN)) {
        return Ok(first);
    }
    let second = async {
        timeout(ANSWER_TIME, turn).await.ok()?;
        let question = Question::records(ID, name, kind).ok()?;
        let reply = timeout(ANSWER_TIME, network.exchange(resolver, question.bytes())).await;
        let reply = reply.ok()?.ok().filter(|reply| !is_truncated(reply))?;
        question.answer(&reply).ok()
    };
    Ok(second.await.unwrap_or(first))
}

/// Repeats over UDP a query for an address that TCP has answered. dnsmasq asks the DNS port as it was asked itself.
pub(super) async fn confirm_udp(
    network: &dyn Network,
    resolver: SocketAddr,
    name: &Hostname,
    kind: RecordType,
) -> Result<(), NoAnswer> {
    let question =
        Question::records(ID, name, kind).map_err(|it| NoAnswer::Unusable(name.clone(), it))?;
    // The name may have been deleted meanwhile.
    let is_answer = |it: Answer| matches!(it.code, Some(rcode::NOERROR | rcode::NXDOMAIN));
    match timeout(ANSWER_TIME, network.exchange(resolver, question.bytes())).await {
        Ok(Ok(reply)) if is_truncated(&reply) || question.answer(&reply).is_ok_and(is_answer) => {
            Ok(())
        }
        Ok(Err(cause)) if cause.kind() == io::ErrorKind::Unsupported => Ok(()),
        _ => Err(NoAnswer::OnlyTcp(name.clone())),
    }
}

/// Opens a connection, which shows that the resolver runs.
///
/// # Errors
/// [`NoAnswer::Connect`].
pub async fn connect(network: &dyn Network, resolver: SocketAddr) -> Result<Io, NoAnswer> {
    match timeout(ANSWER_TIME, network.connect(&resolver.to_string())).await {
        Ok(connected) => connected.map_err(|cause| NoAnswer::Connect(cause.kind())),
        Err(_) => Err(NoAnswer::Connect(io::ErrorKind::TimedOut)),
    }
}

/// Sends a message, and reads one of at most 64 KiB.
async fn exchange(mut connection: Io, message: &[u8]) -> io::Result<Vec<u8>> {
    let length = u16::try_from(message.len()).map_err(io::Error::other)?;
    connection
        .write_all(&[&length.to_be_bytes(), message].concat())
        .await?;
    connection.flush().await?;
    let mut reply = vec![0; connection.read_u16().await?.into()];
    connection.read_exact(&mut reply).await?;
    Ok(reply)
}
