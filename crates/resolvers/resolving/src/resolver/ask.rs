//! Sends one query to a resolver: as a device does, over UDP and after a truncated reply over TCP, or only over TCP (ADR 82).

use cluster::network::Network;
use dns::check::shown;
use dns::query::{Answer, QueryError, Question, is_truncated};
use dns_client::{random_label, read_message, write_message};
use findings::faults::resolver::Symptom;
use hosts::{Hostname, RecordType};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Why a resolver gave no answer. The text is the end of a sentence whose subject is the resolver.
#[derive(Debug, thiserror::Error)]
pub enum NoAnswer {
    /// The port is closed, or cannot be reached.
    #[error("answers no query ({0})")]
    Connect(io::ErrorKind),
    /// The reply did not come in time.
    #[error("does not answer {} over UDP within {} s", shown(.0.as_str()), ANSWER_TIME.as_secs())]
    Silent(Hostname),
    /// The reply over UDP was truncated, and TCP has brought none.
    #[error("does not answer {} over TCP, although the answer is too long for UDP ({})", shown(.0.as_str()), .1)]
    Truncated(Hostname, io::ErrorKind),
    /// The reply cannot be used.
    #[error("does not answer {}: {}", shown(.0.as_str()), .1)]
    Unusable(Hostname, QueryError),
}

impl NoAnswer {
    /// The end of the sentence about the resolver, and what it shows of the cause.
    pub(super) fn finding(&self) -> (String, Symptom) {
        let symptom = match self {
            Self::Connect(io::ErrorKind::ConnectionRefused) => Symptom::Refused,
            Self::Connect(_) | Self::Silent(_) => Symptom::Silent,
            _ => Symptom::Other,
        };
        (self.to_string(), symptom)
    }
}

/// Timeout of a reply. dnsmasq answers nothing while it reads a large file: the caller repeats.
pub(super) const ANSWER_TIME: Duration = Duration::from_secs(2);

/// The wait before a query is sent once more. AdGuard Home drops the queries above its limit for one second.
const RESEND_TIME: Duration = Duration::from_millis(1100);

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
pub(crate) async fn ask_as(
    network: &dyn Network,
    resolver: SocketAddr,
    name: &Hostname,
    kind: RecordType,
    change: fn(Question) -> Question,
) -> Result<Answer, NoAnswer> {
    let unusable = |cause| NoAnswer::Unusable(name.clone(), cause);
    let question = change(Question::records(ID, name, kind).map_err(unusable)?);
    let query = question.bytes();
    let resent = async {
        sleep(RESEND_TIME).await;
        network.exchange(resolver, query).await
    };
    let reply = tokio::select! {
        biased;
        reply = network.exchange(resolver, query) => reply,
        reply = resent => reply,
        () = sleep(ANSWER_TIME) => return Err(NoAnswer::Silent(name.clone())),
    };
    let mut reply = reply.map_err(|cause| NoAnswer::Connect(cause.kind()))?;

    if is_truncated(&reply) {
        let complete = exchange_over_tcp(network, resolver, query).await;
        reply = complete.map_err(|cause| NoAnswer::Truncated(name.clone(), cause.kind()))?;
    }
    question.answer(&reply).map_err(unusable)
}

/// As [`ask_as`], but only over TCP. `None` if no usable reply arrives within 1 s; the query over UDP then tells why.
pub(super) async fn ask_over_tcp(
    network: &dyn Network,
    resolver: SocketAddr,
    name: &Hostname,
    kind: RecordType,
    change: fn(Question) -> Question,
) -> Option<Answer> {
    let question = change(Question::records(ID, name, kind).ok()?);
    let exchange = exchange_over_tcp(network, resolver, question.bytes());
    let reply = timeout(ANSWER_TIME / 2, exchange).await.ok()?.ok()?;
    question.answer(&reply).ok()
}

async fn exchange_over_tcp(
    network: &dyn Network,
    resolver: SocketAddr,
    query: &[u8],
) -> io::Result<Vec<u8>> {
    let exchange = async {
        let mut connection = network.connect(&resolver.to_string()).await?;
        write_message(&mut connection, query).await?;
        read_message(&mut connection).await
    };
    timeout(ANSWER_TIME, exchange).await?
}

/// A name below the `sample` of the DNS port that no cache can have; `sample` itself if no further label fits.
pub fn unique_name(sample: &Hostname) -> Hostname {
    let name = Hostname::stored(&format!("{}.{}", random_label(), sample.as_str()));
    name.unwrap_or_else(|_| sample.clone())
}
