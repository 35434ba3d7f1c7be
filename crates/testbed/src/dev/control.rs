//! Control socket of a running `dev`: one line of JSON per request, one per answer.
//!
//! Only the user who started `dev` can connect. Requests run one after the other, and each is answered when it is done:
//! after the answer to a restart, the node serves again.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::time::timeout;

use super::data_dir::temporary;
use super::dns::{DnsFault, QueryFilter};
use super::layout::PRIVATE;
use super::node_selector::NodeAction;
use crate::output::{FaultReport, NodeReport, QueryList};

/// A request from `chaos`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Request {
    pub(crate) verb: NodeAction,
    /// Names, `leader`, `follower` or `all`. An empty list selects all nodes for `status` and `heal`, and is an error
    /// otherwise.
    pub(crate) nodes: Vec<String>,
    /// For link faults: the links of these nodes, and the fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) links: Option<LinkFault>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) dns: Option<DnsFault>,
    /// Asks for these DNS queries, and for nothing else.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) queries: Option<QueryFilter>,
}

impl Request {
    /// A request for DNS queries.
    pub(crate) fn for_queries(filter: QueryFilter) -> Self {
        Self {
            queries: Some(filter),
            ..Self::of(NodeAction::Status, Vec::new())
        }
    }

    /// A request without a link fault.
    pub(crate) fn of(verb: NodeAction, nodes: Vec<String>) -> Self {
        Self {
            verb,
            nodes,
            links: None,
            dns: None,
            queries: None,
        }
    }
}

/// A fault on links.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LinkFault {
    /// The nodes at the other end; all others if empty.
    pub(crate) from: Vec<String>,
    pub(crate) way: Direction,
    #[serde(rename = "obstacle")]
    pub(crate) kind: LinkFaultKind,
    /// For the random numbers of the fault.
    pub(crate) seed: u64,
}

/// The direction, as seen from the selected nodes.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Direction {
    Both,
    /// Data that they send.
    Out,
    /// Data that is sent to them.
    In,
}

/// The kind of a link fault, with its strength.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum LinkFaultKind {
    Cut,
    Delay {
        by_ms: u64,
        jitter_ms: u64,
    },
    /// `thousandths` is the probability that a piece is lost, 1 to 999.
    Drop {
        thousandths: u16,
    },
}

/// The answer of `dev`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Answer {
    /// The request is done.
    Done(FaultReply),
    /// The request was not done, or not for all nodes.
    Refused(FaultRejection),
}

/// The state after a request.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FaultReply {
    /// The selected nodes.
    pub(crate) nodes: Vec<NodeReport>,
    /// The active faults; for `heal`, those that it ended.
    pub(crate) faults: Vec<FaultReport>,
    /// Whether `dev` was started with `--chaos`.
    pub(crate) chaos: bool,
    /// The DNS queries that the request has selected.
    #[serde(default)]
    pub(crate) queries: QueryList,
    /// No server knows the name of the DNS fault that has begun.
    #[serde(default)]
    pub(crate) is_name_unknown: bool,
    /// For `heal`: the DNS faults that have ended since the last one, and that no query has met.
    #[serde(default)]
    pub(crate) unmet: Vec<String>,
    /// For `heal`: new warnings about ended DNS faults that a C library has absorbed.
    #[serde(default)]
    pub(crate) absorbed: Vec<String>,
}

/// Why a request was rejected.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct FaultRejection {
    pub(crate) kind: RejectionKind,
    pub(crate) message: String,
}

/// Determines the exit status of `chaos`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RejectionKind {
    /// The request is malformed.
    Invalid,
    /// No node has this name.
    NotFound,
    /// No leader is known.
    NoLeader,
    /// `dev` was started without `--chaos`.
    NoChaos,
    /// `dev` was started without `--dns`.
    NoDns,
    /// `dev` has stopped with a failure.
    Unclean,
    /// The state of the node does not allow it, or the fault could not be started.
    Failed,
}

/// The listening socket.
#[derive(Debug)]
pub(crate) struct Control {
    path: PathBuf,
    listener: UnixListener,
    /// Connections whose request is incomplete. A silent client does not delay others.
    reading: FuturesUnordered<BoxFuture<'static, Option<FaultRequest>>>,
    /// The directory of a socket whose path in the cluster's directory would be too long.
    _elsewhere: Option<TempDir>,
}

/// A received request, with the connection for its answer.
#[derive(Debug)]
pub(crate) struct FaultRequest {
    pub(crate) request: Request,
    stream: UnixStream,
}

/// The control socket cannot be created.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen at {path}")]
pub(crate) struct ListenError {
    path: PathBuf,
    #[source]
    cause: io::Error,
}

impl Control {
    /// Listens at `dev.sock` in `root`, or in a temporary directory if that path is too long for a socket. The caller
    /// holds the lock of `root`, so an existing socket is stale and is replaced.
    pub(crate) fn listen(root: &Path) -> Result<Self, ListenError> {
        let usual = root.join("dev.sock");
        let failed = |path: &Path, cause| ListenError {
            path: path.to_owned(),
            cause,
        };
        let (path, elsewhere) = if usual.as_os_str().len() <= SOCKET_PATH_BYTES_MAX {
            (usual, None)
        } else {
            let dir = temporary("router-hosts-", PRIVATE);
            let dir = dir.map_err(|cause| failed(&usual, cause))?;
            (dir.path().join("dev.sock"), Some(dir))
        };
        match fs::remove_file(&path) {
            Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
                return Err(failed(&path, cause));
            }
            _ => {}
        }
        let listener = UnixListener::bind(&path).map_err(|cause| failed(&path, cause))?;
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600))
            .map_err(|cause| failed(&path, cause))?;
        Ok(Self {
            path,
            listener,
            reading: FuturesUnordered::new(),
            _elsewhere: elsewhere,
        })
    }

    /// The path of the socket.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// The next request. Cancel-safe.
    pub(crate) async fn next(&mut self) -> FaultRequest {
        loop {
            tokio::select! {
                accepted = self.listener.accept(), if self.reading.len() < READING_MAX => {
                    // A failed `accept` affects only its client, which sees the error.
                    if let Ok((stream, _)) = accepted {
                        self.reading.push(Box::pin(read_request(stream)));
                    }
                }
                Some(read) = self.reading.next() => {
                    if let Some(received) = read {
                        return received;
                    }
                }
            }
        }
    }
}

impl Drop for Control {
    fn drop(&mut self) {
        // A socket that remains is replaced at the next start.
        fs::remove_file(&self.path).ok();
    }
}

impl FaultRequest {
    /// Sends the answer. A client that disconnected is ignored: the request is already done.
    pub(crate) async fn answer(mut self, answer: &Answer) {
        timeout(LINE_LIMIT, write_line(&mut self.stream, answer))
            .await
            .ok();
    }
}

/// Sends a request to the `dev` that listens at `path`, and waits for the answer without a time limit.
pub(crate) async fn ask(path: &Path, request: &Request) -> io::Result<Answer> {
    let mut stream = UnixStream::connect(path).await?;
    write_line(&mut stream, request).await?;
    read_line(&mut stream).await
}

async fn read_request(mut stream: UnixStream) -> Option<FaultRequest> {
    match timeout(LINE_LIMIT, read_line(&mut stream)).await {
        Ok(Ok(request)) => Some(FaultRequest { request, stream }),
        Ok(Err(error)) => {
            let refused = Answer::Refused(FaultRejection {
                kind: RejectionKind::Invalid,
                message: format!("invalid request: {error}"),
            });
            // The client may have disconnected; nothing was done for it.
            timeout(LINE_LIMIT, write_line(&mut stream, &refused))
                .await
                .ok();
            None
        }
        Err(_) => None,
    }
}

async fn read_line<T: DeserializeOwned>(stream: &mut UnixStream) -> io::Result<T> {
    let mut line = Vec::new();
    let mut bounded = BufReader::new(stream.take(LINE_BYTES_MAX));
    bounded.read_until(b'\n', &mut line).await?;
    if line.pop() != Some(b'\n') {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(serde_json::from_slice(&line)?)
}

async fn write_line<T: Serialize + Sync>(stream: &mut UnixStream, value: &T) -> io::Result<()> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    stream.write_all(&line).await
}

/// `sun_path` has 104 bytes on some systems and 108 on Linux, including the NUL.
const SOCKET_PATH_BYTES_MAX: usize = 100;

/// Enough for an answer with all DNS queries, each for the longest name.
pub(super) const LINE_BYTES_MAX: u64 = 16 << 20;

/// For one line, sent on the same machine.
const LINE_LIMIT: Duration = Duration::from_secs(5);

/// Connections with an incomplete request. Further ones wait in the backlog of the socket.
const READING_MAX: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;

    fn kill(node: &str) -> Request {
        Request::of(NodeAction::Kill, vec![node.to_owned()])
    }

    fn done(name: &str) -> Answer {
        Answer::Done(FaultReply {
            nodes: vec![NodeReport {
                id: 1,
                name: name.to_owned(),
                address: "127.0.0.1:1".to_owned(),
                state: "killed".to_owned(),
                role: Some("leader".to_owned()),
                pid: None,
            }],
            ..FaultReply::default()
        })
    }

    async fn serve_one(control: &mut Control) -> Request {
        let received = control.next().await;
        let request = received.request.clone();
        received.answer(&done(&request.nodes[0])).await;
        request
    }

    #[tokio::test]
    async fn a_request_is_answered() {
        let dir = tempfile::tempdir().unwrap();
        let mut control = Control::listen(dir.path()).unwrap();
        let path = control.path().to_owned();
        assert_eq!(
            fs::metadata(&path).unwrap().permissions().mode() & 0o777,
            0o600
        );
        let request = kill("n1");
        let (served, answer) = tokio::join!(serve_one(&mut control), ask(&path, &request));
        assert_eq!(served, request);
        assert_eq!(answer.unwrap(), done("n1"));
        drop(control);
        assert!(!path.exists());
    }

    #[tokio::test]
    async fn a_silent_connection_does_not_delay_others() {
        let dir = tempfile::tempdir().unwrap();
        let mut control = Control::listen(dir.path()).unwrap();
        let path = control.path().to_owned();
        let _silent = UnixStream::connect(&path).await.unwrap();
        let request = kill("n2");
        let (_, answer) = tokio::join!(serve_one(&mut control), ask(&path, &request));
        assert_eq!(answer.unwrap(), done("n2"));
    }

    #[tokio::test]
    async fn an_invalid_request_is_rejected_and_the_next_one_served() {
        let dir = tempfile::tempdir().unwrap();
        let mut control = Control::listen(dir.path()).unwrap();
        let path = control.path().to_owned();
        let request = kill("n3");
        let both = async {
            let mut stream = UnixStream::connect(&path).await.unwrap();
            stream
                .write_all(b"{\"verb\":\"explode\",\"nodes\":[]}\n")
                .await
                .unwrap();
            let refused: Answer = read_line(&mut stream).await.unwrap();
            (refused, ask(&path, &request).await.unwrap())
        };
        let (_, (refused, answer)) = tokio::join!(serve_one(&mut control), both);
        assert!(matches!(
            refused,
            Answer::Refused(FaultRejection {
                kind: RejectionKind::Invalid,
                ..
            })
        ));
        assert_eq!(answer, done("n3"));
    }

    #[tokio::test]
    async fn a_long_path_has_its_socket_in_a_temporary_directory() {
        let dir = tempfile::tempdir().unwrap();
        let long = dir.path().join("d".repeat(120));
        fs::create_dir(&long).unwrap();
        let control = Control::listen(&long).unwrap();
        let path = control.path().to_owned();
        assert!(
            path.as_os_str().len() <= SOCKET_PATH_BYTES_MAX,
            "{}",
            path.display()
        );
        assert!(UnixStream::connect(&path).await.is_ok());
        drop(control);
        assert!(!path.exists());
    }

    #[tokio::test]
    async fn a_stale_socket_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        drop(std::os::unix::net::UnixListener::bind(dir.path().join("dev.sock")).unwrap());
        let control = Control::listen(dir.path()).unwrap();
        assert!(UnixStream::connect(control.path()).await.is_ok());
    }
}
