//! Runs the binary and reads its output.

use crate::fake_server::FakeServer;
use crate::pki::{Authority, Pair, Validity};
use std::ffi::OsStr;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

/// A directory with the files of a client, and the CA of its cluster.
pub(crate) struct ClientDir {
    pub(crate) authority: Authority,
    directory: tempfile::TempDir,
}

/// Exit status and output of the binary.
pub(crate) struct Finished {
    pub(crate) status: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl ClientDir {
    pub(crate) fn new() -> Self {
        let place = Self {
            authority: Authority::new(),
            directory: tempfile::tempdir().unwrap(),
        };
        place.write("ca.pem", &place.authority.pem);
        place.become_client(&place.authority.client(Validity::Now));
        place
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, text: impl AsRef<[u8]>) -> PathBuf {
        let path = self.path(name);
        fs::write(&path, text).unwrap();
        path
    }

    /// Replaces the client certificate.
    pub(crate) fn become_client(&self, pair: &Pair) {
        self.write("client.pem", &pair.cert);
        self.write("client.key", &pair.key);
    }

    /// Starts a fake server with a certificate of this CA, which accepts only clients of this CA.
    pub(crate) fn node(&self) -> FakeServer {
        let pair = self
            .authority
            .node(&["localhost", "127.0.0.1"], Validity::Now);
        FakeServer::start(&pair, &self.authority.pem)
    }

    /// Writes `client.toml` for these nodes.
    pub(crate) fn configure(&self, servers: &[String]) -> PathBuf {
        self.write(
            "client.toml",
            format!(
                "server = {servers:?}\ncert = 'client.pem'\nkey = 'client.key'\nca = 'ca.pem'\n"
            ),
        )
    }

    /// Runs the binary against `nodes`, with a clean environment.
    pub(crate) fn run(&self, nodes: &[&str], arguments: &[&str]) -> Finished {
        self.run_with(nodes, arguments, b"")
    }

    /// As [`ClientDir::run`], with standard input.
    pub(crate) fn run_with(&self, nodes: &[&str], arguments: &[&str], input: &[u8]) -> Finished {
        let nodes: Vec<String> = nodes.iter().map(|&node| node.to_owned()).collect();
        let config = self.configure(&nodes);
        run(&config, arguments, input)
    }
}

/// One fake server and a client of it.
pub(crate) struct Setup {
    pub(crate) place: ClientDir,
    pub(crate) node: FakeServer,
}

impl Setup {
    pub(crate) fn new() -> Self {
        let place = ClientDir::new();
        let node = place.node();
        Self { place, node }
    }

    /// Runs a command line, split at blanks.
    pub(crate) fn run(&self, line: &str) -> Finished {
        let arguments: Vec<&str> = line.split_whitespace().collect();
        self.place.run(&[&self.node.address], &arguments)
    }

    /// Adds a host and returns its id.
    pub(crate) fn add(&self, ip: &str, name: &str, more: &str) -> String {
        let line = format!("host add --ip {ip} --hostname {name} -f json {more}");
        self.run(&line).json()["id"].as_str().unwrap().to_owned()
    }
}

/// Runs the binary with a configuration.
pub(crate) fn run(config: &Path, arguments: &[&str], input: &[u8]) -> Finished {
    let mut child = start(config, arguments);
    // A command that does not read standard input may close the pipe first.
    child.stdin.take().unwrap().write_all(input).ok();
    end(child)
}

/// Starts the binary, in a clean environment.
pub(crate) fn start(config: &Path, arguments: &[&str]) -> Child {
    Command::new(env!("CARGO_BIN_EXE_router-hosts"))
        .args(arguments)
        .env_clear()
        .env("ROUTER_HOSTS_NO_LAN_PROBE", "1")
        .env("ROUTER_HOSTS_CONFIG", config)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

/// Runs a command line without quotes on a terminal and types these answers. Returns the output, followed by the exit status.
pub(crate) fn on_terminal(
    config: &Path,
    line: &str,
    environment: &[(&str, &OsStr)],
    answers: &str,
) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_router-hosts"));
    command
        .args(line.split_whitespace())
        .env("ROUTER_HOSTS_CONFIG", config)
        .envs(environment.iter().copied());
    let (shown, status) = test_support::on_terminal(&command, answers, 0);
    format!("{shown}status {}\n", status.unwrap())
}

/// Sends a signal, such as `-INT`.
pub(crate) fn signal(child: &Child, signal: &str) {
    let kill = Command::new("kill")
        .args([signal, &child.id().to_string()])
        .status();
    assert!(kill.unwrap().success());
}

/// Waits until the binary ends.
pub(crate) fn end(child: Child) -> Finished {
    let output = child.wait_with_output().unwrap();
    Finished {
        status: output.status.code().unwrap(),
        stdout: String::from_utf8(output.stdout).unwrap(),
        stderr: String::from_utf8(output.stderr).unwrap(),
    }
}

/// A client with one node.
pub(crate) struct Bench {
    pub(crate) place: ClientDir,
    pub(crate) node: FakeServer,
}

impl Bench {
    pub(crate) fn new() -> Self {
        let place = ClientDir::new();
        let node = place.node();
        Self { place, node }
    }

    pub(crate) fn run(&self, line: &str) -> Finished {
        let arguments: Vec<&str> = line.split_whitespace().collect();
        self.place.run(&[&self.node.address], &arguments)
    }

    pub(crate) fn json(&self, line: &str) -> serde_json::Value {
        self.run(line).json()
    }
}

impl Finished {
    /// Standard output as JSON; panics if the command failed.
    pub(crate) fn json(&self) -> serde_json::Value {
        assert_eq!(self.status, 0, "{}", self.stderr);
        serde_json::from_str(&self.stdout).unwrap()
    }

    /// The error object on standard error, of a command with `-f json`.
    pub(crate) fn error(&self) -> serde_json::Value {
        let error: serde_json::Value = serde_json::from_str(&self.stderr)
            .unwrap_or_else(|_| panic!("{}{}", self.stdout, self.stderr));
        assert_eq!(error["error"]["code"], self.status);
        error["error"].clone()
    }

    /// Checks that the command failed with this exit status and reason code.
    #[track_caller]
    pub(crate) fn refused(&self, status: i32, reason: &str) {
        let error = self.error();
        assert_eq!(
            (self.status, error["reason"].as_str()),
            (status, Some(reason)),
            "{error}"
        );
    }
}
