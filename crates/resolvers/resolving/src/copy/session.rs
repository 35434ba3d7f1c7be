//! One process of the machine's SSH client, which is logged in to the receiver of a router.
//!
//! The client reads no settings of the machine, and accepts only the stored host key. The cluster's key is in a private
//! file as long as it may be needed, and never in an argument.

use super::reply::{self, End, Reply, printable};
use cluster::backoff::Backoff;
use hosts::trust::RouterLogin;
use identity::ssh::Client;
use proto::cluster::router_copy::Fault;
use publish::Work;
use raft_store::blocking::drop_on_thread;
use std::fs::{self, DirBuilder, File};
use std::future::pending;
use std::io::{self, ErrorKind, Write as _};
use std::net::IpAddr;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command};
use tokio::task::JoinError;
use tokio::time::{Instant, timeout};

/// Why a session has ended, or has not begun.
#[derive(Clone)]
pub(super) struct Failure {
    pub(super) fault: Fault,
    /// The end of a sentence about the router.
    pub(super) detail: String,
}

impl Failure {
    pub(super) fn new(fault: Fault, detail: impl Into<String>) -> Self {
        let detail = detail.into();
        Self { fault, detail }
    }

    pub(super) fn unexpected(end: &End) -> Self {
        let detail = match end {
            End::Failed(why) => format!("has a receiver that reports: failed {why}"),
            _ => "has a receiver that replies out of turn".to_owned(),
        };
        Self::new(Fault::Receiver, detail)
    }

    fn of_node(what: &str, cause: &dyn std::fmt::Display) -> Self {
        Self::new(
            Fault::NoClient,
            format!("gets no copy, because its node {what}: {cause}"),
        )
    }

    /// The cause in the error output of either client. They have no exit status for these.
    fn of_login(said: &str) -> Self {
        let has = |texts: &[&str]| texts.iter().any(|text| said.contains(text));
        let last = printable(
            said.trim_end()
                .lines()
                .last()
                .unwrap_or("it closes the connection"),
        );
        if has(&[
            "Host key verification",
            "host key mismatch",
            "matching host key",
            "algo hostkey",
            QUESTION,
        ]) {
            Self::new(
                Fault::HostKeyChanged,
                "has another SSH host key than at `router add`, as after a reset",
            )
        } else if has(&[RECEIVER, "/settings"]) {
            Self::new(
                Fault::Receiver,
                format!("has no receiver that runs: {last}"),
            )
        } else if has(&["Permission denied (", "No auth methods", "password"]) {
            Self::new(Fault::LoginRefused, "refuses the SSH key of the cluster")
        } else {
            Self::new(
                Fault::Unreachable,
                format!("cannot be reached with SSH: {last}"),
            )
        }
    }
}

impl From<JoinError> for Failure {
    fn from(cause: JoinError) -> Self {
        Self::of_node("has a thread that failed", &cause)
    }
}

/// The client with its files for one router.
pub(super) struct Login {
    client: Client,
    address: IpAddr,
    port: u16,
    /// The client offers all of them: the router may still have a former key.
    key_files: Vec<String>,
    home: Home,
    work: Work,
}

/// A directory that is deleted when it is dropped.
#[derive(Default)]
struct Home(PathBuf);

impl Login {
    /// Writes the files into the new `directory`. Blocks on the disk.
    pub(super) fn new(
        directory: Option<PathBuf>,
        address: IpAddr,
        login: &RouterLogin,
        work: Work,
    ) -> Result<Self, Failure> {
        let (Some(directory), Some(client)) = (directory, Client::find()) else {
            return Err(Failure::of_node(
                "has no SSH client",
                &"install ssh or dbclient",
            ));
        };
        let home = Home(directory);
        let write = |name: &str, bytes: &[u8]| {
            DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(home.0.join(".ssh"))?;
            let mut file = File::options()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(home.0.join(name))?;
            file.write_all(bytes)
        };
        // Without an entry, dbclient would ask whether to trust the router.
        let known = format!("{address} {}\n", login.host_key);
        let former = (1..=login.former_keys.len()).map(|number| format!("former-{number}"));
        let key_files = Vec::from_iter(["key".to_owned()].into_iter().chain(former));
        let mut keys = key_files.iter().zip(login.keys());
        write(".ssh/known_hosts", known.as_bytes())
            .and_then(|()| keys.try_for_each(|(name, key)| write(name, &client.key_file(&key.0))))
            .map_err(|cause| {
                Failure::of_node(&format!("cannot write to {}", home.0.display()), &cause)
            })?;
        let port = login.port;
        Ok(Self {
            client,
            address,
            port,
            key_files,
            home,
            work,
        })
    }

    fn command(&self) -> Command {
        let mut command = Command::new(&self.client.path);
        // Relative paths, because ssh would split or expand some names of directories.
        command
            .current_dir(&self.home.0)
            .env_clear()
            .env("HOME", ".");
        // Keepalives end a client that has outlived a killed node, if the router hangs.
        if self.client.is_dropbear {
            command.args(["-K", "15"]);
        } else {
            command.args([
                "-F",
                "/dev/null",
                &format!("-oHostKeyAlias={}", self.address),
            ]);
            command.args(OPENSSH_OPTIONS.map(|option| format!("-o{option}")));
        }
        command.args(self.key_files.iter().flat_map(|name| ["-i", name.as_str()]));
        command.args(["-T", "-l", "root", "-p", &self.port.to_string()]);
        // A router without a password for root admits the client before it has shown the key, and forces no command.
        command.args([&self.address.to_string(), RECEIVER]);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        // In its own group, it cannot read from the terminal of a node that runs in the foreground.
        command.process_group(0).kill_on_drop(true);
        command
    }
}

impl Drop for Login {
    fn drop(&mut self) {
        drop_on_thread(self.work, std::mem::take(&mut self.home));
    }
}

impl Drop for Home {
    fn drop(&mut self) {
        match fs::remove_dir_all(&self.0) {
            Err(cause) if cause.kind() != ErrorKind::NotFound => {
                tracing::warn!(path = %self.0.display(), %cause, "cannot delete the key for a router");
            }
            _ => {}
        }
    }
}

/// What outlasts the sessions with one router.
#[derive(Default)]
pub(super) struct Retry {
    /// The node may have its files in flash, so they are written only once.
    pub(super) login: Option<Login>,
    pause: Duration,
}

impl Retry {
    /// The pause after a session that `began` then, and has ended with `fault`.
    pub(super) fn after(&mut self, fault: Fault, began: Instant) -> Duration {
        // The client or its files may have been deleted.
        if fault == Fault::NoClient {
            self.login = None;
        }
        // The router logs each refused login.
        let pauses = match fault {
            Fault::Unreachable => RETRY_PAUSES,
            _ => REFUSED_PAUSES,
        };
        if began.elapsed() > STABLE_TIME {
            self.pause = Duration::ZERO;
        }
        self.pause = pauses.after(self.pause);
        self.pause
    }
}

/// An open session. Dropping it kills the client.
pub(super) struct Session {
    _client: Child,
    requests: ChildStdin,
    replies: BufReader<ChildStdout>,
    errors: ChildStderr,
    /// The end of the error output.
    said: Vec<u8>,
    is_open: bool,
}

impl Session {
    /// Logs in, and waits for the greeting. Before that, dbclient could take a request as the answer to a question.
    pub(super) async fn open(login: &Login) -> Result<Self, Failure> {
        let failed = |cause: io::Error| {
            Failure::of_node(
                &format!("cannot start {}", login.client.path.display()),
                &cause,
            )
        };
        let mut client = login.command().spawn().map_err(failed)?;
        let (Some(requests), Some(replies), Some(errors)) = (
            client.stdin.take(),
            client.stdout.take(),
            client.stderr.take(),
        ) else {
            return Err(failed(ErrorKind::BrokenPipe.into()));
        };
        let mut session = Self {
            _client: client,
            requests,
            replies: BufReader::new(replies),
            errors,
            said: Vec::new(),
            is_open: false,
        };
        session.ask(b"").await?;
        session.is_open = true;
        Ok(session)
    }

    /// Sends a request or a file, and reads the reply.
    pub(super) async fn ask(&mut self, bytes: &[u8]) -> Result<Reply, Failure> {
        self.ask_within(bytes, REPLY_TIME).await
    }

    /// As [`Self::ask`], with this `time` for the reply.
    pub(super) async fn ask_within(
        &mut self,
        bytes: &[u8],
        time: Duration,
    ) -> Result<Reply, Failure> {
        let limit = time + Duration::from_secs(bytes.len() as u64 / BYTES_PER_SECOND_MIN);
        let exchange = async {
            self.requests.write_all(bytes).await?;
            reply::read(&mut self.replies).await
        };
        let question = async {
            if !listen(&mut self.errors, &mut self.said).await {
                pending::<()>().await;
            }
        };
        let ended = tokio::select! {
            ended = timeout(limit, exchange) => ended,
            () = question => return Err(Failure::of_login(&String::from_utf8_lossy(&self.said))),
        };
        Err(match ended {
            Ok(Ok(reply)) => return Ok(reply),
            Err(_) => Failure::new(
                Fault::Unreachable,
                format!("does not reply over SSH within {} s", limit.as_secs()),
            ),
            Ok(Err(cause)) if cause.kind() == ErrorKind::InvalidData => {
                Failure::new(Fault::Receiver, "sends a reply of more than 1 MiB")
            }
            Ok(Err(_)) if self.is_open => {
                Failure::new(Fault::Unreachable, "has ended the SSH session")
            }
            Ok(Err(_)) => {
                _ = timeout(EXIT_TIME, listen(&mut self.errors, &mut self.said)).await;
                Failure::of_login(&String::from_utf8_lossy(&self.said))
            }
        })
    }
}

/// Keeps the end of the error output in `said`. Returns false at its end, and true if dbclient asks a question.
async fn listen(errors: &mut ChildStderr, said: &mut Vec<u8>) -> bool {
    let mut chunk = [0; 512];
    while let Ok(count @ 1..) = errors.read(&mut chunk).await {
        said.extend(chunk.iter().take(count));
        said.drain(..said.len().saturating_sub(SAID_BYTES_MAX));
        if said.ends_with(QUESTION.as_bytes()) || said.ends_with(b"'s password: ") {
            return true;
        }
    }
    false
}

const RECEIVER: &str = "/etc/router-hosts-copy/receiver";

/// How dbclient asks about a host key of another type.
const QUESTION: &str = "(y/n) ";

const OPENSSH_OPTIONS: [&str; 10] = [
    "BatchMode=yes",
    "StrictHostKeyChecking=yes",
    "UserKnownHostsFile=.ssh/known_hosts",
    "GlobalKnownHostsFile=/dev/null",
    "UpdateHostKeys=no",
    "CheckHostIP=no",
    "IdentitiesOnly=yes",
    "ConnectTimeout=5",
    "ServerAliveInterval=15",
    "LogLevel=ERROR",
];

/// The time for a login or a reply. A slow router needs seconds for its keys, and for a write to flash.
const REPLY_TIME: Duration = Duration::from_secs(10);

/// The speed at which a file gets more time.
const BYTES_PER_SECOND_MIN: u64 = 64 << 10;

/// How long a client that has closed its output may take to say why.
const EXIT_TIME: Duration = Duration::from_secs(1);

const SAID_BYTES_MAX: usize = 2048;

const RETRY_PAUSES: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(2));
const REFUSED_PAUSES: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(8));

/// After a session that has lasted this long, the pauses begin anew.
const STABLE_TIME: Duration = Duration::from_secs(15);
