//! A client of a cluster, and what all commands share: settings, output and failures.
//!
//! [`Client`] tries one node after the other until one answers or the deadline passes. All attempts at a change have
//! the same request id, so that the cluster applies it at most once. If its outcome is unknown, the call fails with
//! [`Exit::OutcomeUnknown`](reports::failure::Exit::OutcomeUnknown), and the hint says how to repeat it safely.
//!
//! The commands of `cli` and the routes of `web` call the same operations, which return reports. In a node, a client
//! [calls the services in its process](Client::in_process).
//!
//! # Tutorial
//! This test runs with those of the command line.
//! ```ignore
#![doc = include_str!("../../cli/tests/client/tutorial.rs")]
//! ```

#![forbid(unsafe_code)]

pub mod atomic_file;
mod calls;
pub mod choices;
pub mod client_files;
pub mod command;
mod commit;
mod connect;
mod discovery;
pub mod doctor;
pub mod endpoint;
pub mod export;
pub mod flags;
pub mod health_port;
pub mod join;
pub mod joined;
pub mod keeping;
mod known_nodes;
mod learned;
mod lookup;
mod moving;
mod network;
mod node_client;
mod observer;
pub mod output;
mod prerequisites;
mod retry;
pub mod router;
pub mod settings;
pub mod signals;
pub mod tls;
pub mod toml_text;
mod transport;
mod without_quorum;

pub use calls::access::Access;
pub use calls::changes::{Changes, PartialChange};
pub use calls::hosts::{ChangedHost, Listing, View, required};
pub use calls::import::{Import, ImportFile, ImportRun};
pub use calls::members::Invitee;
pub use calls::rotation::{Lockouts, Rotation};
pub use calls::routers::StoredRouter;
pub use calls::vote_folders::{FolderTest, InvalidVoteFolder, NodeFolder, VoteFolder};
pub use calls::{Method, MethodOf, Service, services};
pub use commit::{Committed, Request};
pub use discovery::AddedAuthority;
pub use moving::Confirms;
pub use node_client::{AttemptError, NodeClient};
pub use observer::Observer;
pub use prerequisites::Prerequisites;
pub use transport::{Transport, failure_of};
pub use without_quorum::WithoutQuorum;

use crate::settings::Settings;
use endpoint::Endpoint;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use hosts::{EditToken, RequestId, Revision};
use network::Network;
use proto::metadata;
use reports::failure::{Failure, chain, reasons};
use std::collections::BTreeMap;
use std::time::Duration;
use tls::{Tls, TlsFiles};
use tokio::sync::Mutex;
use tonic::metadata::{MetadataMap, MetadataValue};

/// A connection to a cluster, through one node at a time.
pub struct Client {
    reach: Reach,
    /// The value of `--timeout`, for each call.
    timeout: Option<Duration>,
    /// The edit session of calls about hosts.
    session: Option<EditToken>,
    /// The nodes in the last status, by id.
    nodes: BTreeMap<u64, Endpoint>,
    /// The warnings of answers about failover names, until they are taken.
    warnings: Vec<String>,
    /// The other warnings in the metadata of answers, until they are taken.
    consequences: Vec<String>,
    /// Whether a node has advised a comparison after the last change.
    should_compare: bool,
    /// See [`Client::main_answer`].
    main_answer: MetadataMap,
    without_quorum: WithoutQuorum,
    /// Whether the client has checked for a quorum before a call.
    has_checked_quorum: bool,
    moving: moving::Moving,
}

/// How a client reaches the cluster.
enum Reach {
    Network(Box<Network>),
    InProcess(Transport),
}

/// Identifies a change, so that the cluster applies it at most once, however often it is sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RequestKey {
    pub id: RequestId,
    /// The id of the whole command; differs from `id` in a [part](Self::part).
    command: RequestId,
    /// A log index from before the first attempt of an earlier command, 0 if unknown; `None` if this command is the
    /// first to send the request.
    since: Option<Revision>,
    /// A lower bound of the log index when this command first sends the request.
    seen: Revision,
}

impl RequestKey {
    /// A key for a request that may have been sent by earlier commands, but not before the log index `since` (0 if
    /// unknown). `None`: the request is new.
    pub fn new(id: RequestId, since: Option<Revision>) -> Self {
        Self {
            command: id.clone(),
            id,
            since,
            seen: Revision::default(),
        }
    }

    /// The key of a new request, with 128 random bits as its id.
    pub fn random() -> Result<Self, Failure> {
        let mut bits = [0; 16];
        getrandom::fill(&mut bits).map_err(|cause| {
            Failure::of(
                reasons::RANDOM,
                format!("cannot generate a request id: {cause}"),
            )
        })?;
        let id = RequestId::parse(&format!("{:032x}", u128::from_be_bytes(bits)));
        Ok(Self::new(id.map_err(Failure::usage)?, None))
    }

    /// The same key, for a new request that is first sent after the client has seen this revision. The cluster can then
    /// forget older requests and still decide about this one.
    pub fn after(self, seen: Option<Revision>) -> Self {
        let seen = seen.unwrap_or_default();
        Self { seen, ..self }
    }

    /// The key of another request of the same command, made after this one was refused. Its id is `ID/NAME`.
    ///
    /// # Errors
    /// The id would be too long.
    pub fn part(&self, name: &str) -> Result<Self, Failure> {
        let id = RequestId::parse(&format!("{}/{name}", self.id));
        let id = id.map_err(Failure::usage)?;
        Ok(Self { id, ..self.clone() })
    }
}

/// The answer of a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer<T> {
    /// The result of the call.
    pub value: T,
    /// The last accepted change that the answer includes, if the node reports it.
    pub revision: Option<Revision>,
}

impl<T> Answer<T> {
    fn map<U>(self, convert: impl FnOnce(T) -> U) -> Answer<U> {
        Answer {
            value: convert(self.value),
            revision: self.revision,
        }
    }

    fn try_map<U>(
        self,
        convert: impl FnOnce(T) -> Result<U, Failure>,
    ) -> Result<Answer<U>, Failure> {
        Ok(Answer {
            value: convert(self.value)?,
            revision: self.revision,
        })
    }
}

/// Timeout of a read without `--timeout`: enough for a second node, after a first one that hangs during an election.
const READ: Duration = Duration::from_secs(10);
/// Timeout of a change: an election, then a retry.
const CHANGE: Duration = Duration::from_secs(15);
/// Timeout of long answers: a million hosts over a slow connection.
const STREAM: Duration = Duration::from_secs(120);
/// Timeout of the dry run of an import.
const IMPORT_TRY: Duration = Duration::from_secs(300);
/// Properties of a call that are the same for all attempts.
#[derive(Copy, Clone)]
struct Call<'a> {
    /// The operation, for messages: `add nas.lan`.
    operation: &'a str,
    /// The request key of a change; `None` for a read.
    key: Option<&'a RequestKey>,
    /// The time for all attempts.
    limit: Option<Duration>,
    /// Whether it requests the status, which a node gives without a quorum.
    is_status: bool,
}

impl<'a> Call<'a> {
    const fn status(operation: &'a str, limit: Duration) -> Self {
        Self {
            is_status: true,
            ..Self::read(operation, limit)
        }
    }

    const fn read(operation: &'a str, limit: Duration) -> Self {
        Self {
            operation,
            key: None,
            limit: Some(limit),
            is_status: false,
        }
    }
}

/// Makes one attempt on a connection, with this metadata, and keeps the answer.
type Attempt<'a> =
    dyn Fn(Transport, MetadataMap) -> BoxFuture<'a, Result<(), tonic::Status>> + Sync + 'a;

impl Client {
    /// A client for the configured nodes; it connects with the first call. `timeout` replaces the usual limits of each
    /// call.
    ///
    /// # Errors
    /// A usage failure if no node is configured, or a TLS file cannot be used.
    pub fn new(settings: &Settings, timeout: Option<Duration>) -> Result<Self, Failure> {
        let network = Box::new(Network::new(settings)?);
        Ok(Self::with(Reach::Network(network), timeout))
    }

    /// A client of the node in this process. It makes one attempt at each call, and leaves the deadlines to the node.
    /// It uses no file and no signal. `wait` limits each wait for a publication.
    pub fn in_process(services: Transport, wait: Duration) -> Self {
        Self::with(Reach::InProcess(services), Some(wait))
    }

    fn with(reach: Reach, timeout: Option<Duration>) -> Self {
        Self {
            reach,
            timeout,
            session: None,
            nodes: BTreeMap::new(),
            warnings: Vec::new(),
            consequences: Vec::new(),
            should_compare: false,
            main_answer: MetadataMap::new(),
            without_quorum: WithoutQuorum::Fail,
            has_checked_quorum: false,
            moving: moving::Moving::default(),
        }
    }

    /// Closes the connection to a node. The next call opens a new one.
    pub fn disconnect(&mut self) {
        if let Some(network) = self.network() {
            network.connected = None;
        }
    }

    /// `None` for a client in the process of a node.
    fn network(&mut self) -> Option<&mut Network> {
        match &mut self.reach {
            Reach::Network(network) => Some(network),
            Reach::InProcess(_) => None,
        }
    }

    /// The metadata of the answer to the last change or import, or else of the first answer with a revision.
    pub const fn main_answer(&self) -> &MetadataMap {
        &self.main_answer
    }

    /// Takes all warnings in the metadata of the answers so far, for the report of a dry run.
    pub fn take_all_warnings(&mut self) -> Vec<String> {
        [std::mem::take(&mut self.consequences), self.take_warnings()].concat()
    }

    /// Takes the warnings of the answers so far about failover names.
    pub fn take_warnings(&mut self) -> Vec<String> {
        std::mem::take(&mut self.warnings)
    }

    /// The time for a call: `--timeout`, else `usual`.
    pub fn limit(&self, usual: Duration) -> Duration {
        self.timeout.unwrap_or(usual)
    }

    /// Makes a call: `attempt` gets a connection and the metadata for one node after the other, until one answers.
    fn call<'a, T: Send + 'a, F: Future<Output = Result<T, tonic::Status>> + Send + 'a>(
        &'a mut self,
        call: Call<'a>,
        attempt: impl Fn(Transport, MetadataMap) -> F + Send + Sync + 'a,
    ) -> BoxFuture<'a, Result<T, Failure>> {
        Box::pin(async move {
            let answer = &Mutex::new(None);
            let boxed = move |transport, metadata| {
                let attempt = attempt(transport, metadata);
                let kept = async move {
                    let value = attempt.await?;
                    *answer.lock().await = Some(value);
                    Ok(())
                };
                kept.boxed()
            };
            self.call_boxed(call, &boxed).await?;
            let answer = answer.lock().await.take();
            Ok(answer.expect("a successful attempt sets the answer"))
        })
    }

    /// The part of [`Self::call`] that is not generic, so that it is compiled once.
    fn call_boxed<'a>(
        &'a mut self,
        call: Call<'a>,
        attempt: &'a Attempt<'a>,
    ) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(self.call_or_move(call, attempt))
    }

    /// Makes the attempts of one call.
    async fn call_nodes(&mut self, call: Call<'_>, attempt: &Attempt<'_>) -> Result<(), Failure> {
        let may_move = self.moving.is_permitted;
        let attempt = &move |transport, mut metadata: MetadataMap| {
            if may_move {
                metadata.insert(metadata::MOVE, MetadataValue::from_static("true"));
            }
            attempt(transport, metadata)
        };
        match &mut self.reach {
            Reach::Network(network) => network.try_nodes(call, attempt).await,
            Reach::InProcess(services) => {
                let metadata = metadata_of(None, call.key, call.key.and_then(|key| key.since));
                let answer = attempt(services.clone(), metadata).await;
                answer.map_err(|status| failure_of(&status))
            }
        }
    }
}

/// Reads the configured TLS files.
///
/// # Errors
/// A usage failure if no CA is configured, or a file cannot be used.
pub fn load_tls(settings: &Settings) -> Result<Tls, Failure> {
    let Some(ca) = &settings.ca.value else {
        return Err(Failure::of(reasons::NO_CA, "no CA is configured"));
    };
    Tls::load(TlsFiles {
        cert: settings.cert.value.as_deref(),
        key: settings.key.value.as_deref(),
        ca,
        state: settings.state.as_deref(),
    })
    .map_err(|error| Failure::of(reasons::TLS_FILES, chain(&error)))
}

/// The metadata of one attempt: the time `left` until the deadline, the id of a change, and a log index from before its
/// first attempt if an earlier one may be applied.
fn metadata_of(
    left: Option<Duration>,
    key: Option<&RequestKey>,
    since: Option<Revision>,
) -> MetadataMap {
    let mut request = tonic::Request::new(());
    if let Some(left) = left {
        request.set_timeout(left);
    }
    if let Some(key) = key {
        metadata::identify(request.metadata_mut(), &key.id, since);
    }
    request.into_parts().0
}
