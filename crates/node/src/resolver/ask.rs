//! Asks a resolver over TCP (RFC 7766).
//!
//! Each query has its own connection: dnsmasq serves a connection in a child process, which keeps the names that it had
//! at its start.

use cluster::network::{Io, Network};
use dns::check::{Answers, Ask};
use dns::query::{QueryError, Question};
use futures::future::join_all;
use hosts::Hostname;
use std::collections::BTreeMap;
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
    /// The reply cannot be used.
    #[error("does not answer {}: {}", .0.as_str(), .1)]
    Unusable(Hostname, QueryError),
}

/// Timeout of a connection, and of its reply. dnsmasq answers nothing while it reads a large file: the caller repeats.
const ANSWER_TIME: Duration = Duration::from_secs(2);

/// The id of every query. It is the only one on its connection.
const ID: u16 = 1;

/// Sends all queries at once, and returns the data of each name. Without queries, it only connects.
///
/// # Errors
/// One of the queries has no answer.
pub async fn ask(
    network: &dyn Network,
    resolver: SocketAddr,
    queries: &[Ask],
) -> Result<BTreeMap<Hostname, Answers>, NoAnswer> {
    if queries.is_empty() {
        connect(network, resolver).await?;
    }
    let replies = queries
        .iter()
        .map(|query| ask_one(network, resolver, query));
    let mut answers = BTreeMap::<_, Answers>::new();
    for (query, reply) in queries.iter().zip(join_all(replies).await) {
        answers
            .entry(query.name.clone())
            .or_default()
            .extend(reply?);
    }
    Ok(answers)
}

async fn ask_one(
    network: &dyn Network,
    resolver: SocketAddr,
    query: &Ask,
) -> Result<Answers, NoAnswer> {
    let name = || query.name.clone();
    let unusable = |cause| NoAnswer::Unusable(name(), cause);
    let question = Question::records(ID, &query.name, query.kind).map_err(unusable)?;
    let connection = connect(network, resolver).await?;
    match timeout(ANSWER_TIME, exchange(connection, question.bytes())).await {
        Ok(Ok(reply)) => question.data(&reply).map_err(unusable),
        Ok(Err(_)) => Err(NoAnswer::Closed(name())),
        Err(_) if query.is_in_file => Err(NoAnswer::Silent(name())),
        // The resolver waits for its upstream server, so it no longer has the address itself.
        Err(_) => Ok(Answers::new()),
    }
}

async fn connect(network: &dyn Network, resolver: SocketAddr) -> Result<Io, NoAnswer> {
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
