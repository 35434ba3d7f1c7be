//! Asks Docker or Podman for the running containers.
//!
//! The socket gives root access, so only the root service uses it, if the node has one. It sends one constant request. With HTTP/1.0 the answer has no chunks, and
//! ends with the connection.

use super::Leases;
use cluster::tasks::PartResult;
use leases::{ANSWER_BYTES_MAX, Claims, Containers};
use node_config::config::ContainersConfig;
use publish::Work;
use publish::root::{self, Request};
use raft_store::blocking::run_blocking;
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::time::{sleep, timeout};

impl Leases {
    /// Keeps the names of containers current. Without `[leases.containers]` it returns at once.
    pub(super) async fn poll_containers(&self) -> PartResult {
        let Some(ContainersConfig { socket, domains }) = &self.config.containers else {
            return Ok(());
        };
        let mut last: Option<Containers> = None;
        loop {
            let claims = container_claims(socket, self.work).await;
            let domains = domains.clone();
            let select = move || claims.map(|claims| claims.within(&domains));
            let polled = run_blocking(self.work, select).await?;
            let mut state = self.lock().await;
            // After an error, the last names stay.
            state.container_problem = match (polled, state.ip) {
                (Err(why), _) => Some(format!(
                    "cannot list the containers at {}: {why}",
                    socket.display()
                )),
                (Ok(containers), Some(IpAddr::V4(ip))) => {
                    if last.replace(containers.clone()).as_ref() != Some(&containers) {
                        state.table.set_containers(containers, ip, self.now());
                    }
                    None
                }
                (Ok(_), _) => Some(format!(
                    "containers get no names, because {} has no IPv4 address: give this node one as its address",
                    self.address
                )),
            };
            drop(state);
            self.changed.notify_one();
            sleep(INTERVAL).await;
        }
    }
}

/// The names that the containers of the engine at `socket` claim.
///
/// # Errors
/// The cause, and the next step.
pub async fn container_claims(socket: &Path, work: Work) -> Result<Claims, String> {
    if let Some(service) = root::service() {
        let answer = async { service.begin(&Request::ContainerNames)?.answer().await };
        return answer.await.map_err(|error| error.to_string())?;
    }
    let answer = ask(socket).await.map_err(|error| explained(&error))?;
    let parsed = run_blocking(work, move || Claims::parse(&answer)).await;
    let parsed = parsed.map_err(|panicked| panicked.to_string())?;
    parsed.map_err(|why| format!("{why}; {CHECK_SOCKET}"))
}

/// The answer of the engine, cut off one byte beyond the limit.
async fn ask(socket: &Path) -> io::Result<Vec<u8>> {
    let mut answer = Vec::new();
    let exchange = async {
        let mut stream = UnixStream::connect(socket).await?;
        stream.write_all(REQUEST).await?;
        let mut limited = stream.take(ANSWER_BYTES_MAX as u64 + 1);
        limited.read_to_end(&mut answer).await
    };
    timeout(ANSWER_TIME, exchange).await??;
    Ok(answer)
}

/// The cause of an error, and the next step.
fn explained(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::TimedOut => format!(
            "no complete answer within {} s; check the engine",
            ANSWER_TIME.as_secs()
        ),
        ErrorKind::PermissionDenied => {
            format!("{error}; add the service to the group of the socket")
        }
        _ => format!("{error}; start the engine, or {CHECK_SOCKET}"),
    }
}

const REQUEST: &[u8] = b"GET /containers/json HTTP/1.0\r\nHost: localhost\r\n\r\n";

const CHECK_SOCKET: &str = "check `socket` in [leases.containers]";

/// Time between an answer and the next request.
const INTERVAL: Duration = Duration::from_secs(3);

// The service of Podman ends after 5 s without a request, and the next request starts a new process.
const _: () = assert!(INTERVAL.as_secs() < 5);

/// Time limit for the connection, the request and the whole answer.
const ANSWER_TIME: Duration = Duration::from_secs(2);
