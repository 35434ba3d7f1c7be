//! A cluster of three nodes, run by `router-hosts dev`, and commands for it.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;
use test_support::{Dev, wait_for};

/// Path of the measured program: `ROUTER_HOSTS_PROGRAM`, or the one that cargo has built.
pub(crate) fn program() -> PathBuf {
    let other = env::var_os("ROUTER_HOSTS_PROGRAM");
    other.map_or_else(|| env!("CARGO_BIN_EXE_router-hosts").into(), PathBuf::from)
}

/// The paths in `ROUTER_HOSTS_EARLIER_PROGRAMS`.
pub(crate) fn earlier_programs() -> Vec<PathBuf> {
    let paths = env::var_os("ROUTER_HOSTS_EARLIER_PROGRAMS");
    paths.iter().flat_map(env::split_paths).collect()
}

const READY_FILE: &str = "ready.json";

/// A cluster; dropping it stops the nodes.
pub(crate) struct Ours {
    dev: Dev,
    dir: TempDir,
    program: PathBuf,
}

/// Rate and latencies of one kind of call. Latencies are in milliseconds.
pub(crate) struct Latency {
    pub(crate) per_second: f64,
    pub(crate) p50: f64,
    pub(crate) p95: f64,
    pub(crate) p99: f64,
    pub(crate) max: f64,
}

impl Ours {
    pub(crate) fn start() -> Self {
        Self::of(program(), "3")
    }

    /// Two nodes and a third vote.
    pub(crate) fn two_boxes() -> Self {
        let ours = Self::of(program(), "2");
        let folder = ours.scratch("vote");
        fs::create_dir(&folder).unwrap();
        ours.run(&["cluster", "vote", "add", folder.to_str().unwrap()]);
        ours
    }

    /// A cluster of each of the [`earlier_programs`], with the name of its file.
    pub(crate) fn earlier() -> Vec<(String, Self)> {
        let start = |path: PathBuf| {
            let name = path.file_name().unwrap().display().to_string();
            (name, Self::of(path, "3"))
        };
        earlier_programs().into_iter().map(start).collect()
    }

    pub(crate) fn of(program: PathBuf, nodes: &str) -> Self {
        let dir = tempfile::Builder::new()
            .prefix("cluster-bench-")
            .tempdir()
            .unwrap();
        let mut command = Command::new(&program);
        command
            .args(["dev", "--nodes", nodes, "--dir"])
            .arg(dir.path().join("c"))
            .arg("--ready-file")
            .arg(dir.path().join(READY_FILE));
        let dev = Dev::start(command.stderr(Stdio::null())).expect("dev ended early");
        Self { dev, dir, program }
    }

    /// The directory of the cluster.
    pub(crate) fn dir(&self) -> PathBuf {
        self.dir.path().join("c")
    }

    /// A path for a temporary file, beside that directory.
    pub(crate) fn scratch(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// The content of the `--ready-file` of `dev`.
    pub(crate) fn addresses(&self) -> Value {
        serde_json::from_slice(&fs::read(self.scratch(READY_FILE)).unwrap()).unwrap()
    }

    /// A `router-hosts` command for this cluster, with JSON output.
    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        command
            .args(["--format", "json", "--config"])
            .arg(self.dir().join("client.toml"))
            .env("ROUTER_HOSTS_DEV", self.dir())
            .args(args);
        command
    }

    /// Runs a command, which must succeed. Returns its output, or null if that is not JSON.
    pub(crate) fn run(&self, args: &[&str]) -> Value {
        let output = self.command(args).stderr(Stdio::piped()).output().unwrap();
        assert!(
            output.status.success(),
            "{args:?}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        serde_json::from_slice(&output.stdout).unwrap_or(Value::Null)
    }

    /// Runs `bench` with these arguments; returns the latencies of one kind of call.
    pub(crate) fn bench(&self, kind: &str, args: &[&str]) -> Latency {
        let mut all = vec!["bench"];
        all.extend(args);
        let report = self.run(&all);
        let found = report["latency"].as_array().unwrap().iter();
        let mut found = found.filter(|latency| latency["kind"] == kind);
        let latency = found.next().unwrap();
        let number = |key: &str| latency[key].as_f64().unwrap();
        Latency {
            per_second: number("per_second"),
            p50: number("p50_ms"),
            p95: number("p95_ms"),
            p99: number("p99_ms"),
            max: number("max_ms"),
        }
    }

    pub(crate) fn chaos(&self, verb: &str, node: &str) {
        self.run(&["chaos", verb, node]);
    }

    /// Imports `lines` generated hosts, and waits until the hosts files contain them.
    pub(crate) fn fill(&self, lines: usize) {
        let file = self.generate(lines);
        self.import(&file, &[]);
    }

    pub(crate) fn generate(&self, lines: usize) -> PathBuf {
        let file = self.scratch(&format!("generated-{lines}"));
        let written = fs::File::create(&file).unwrap();
        let status = self
            .command(&["bench", "generate", "--lines", &lines.to_string()])
            .stdout(written)
            .status();
        assert!(status.unwrap().success());
        file
    }

    pub(crate) fn import(&self, file: &Path, args: &[&str]) {
        let mut all = vec!["host", "import", file.to_str().unwrap()];
        all.extend(["--conflict", "replace", "--wait=published"]);
        all.extend(args);
        self.run(&all);
    }

    pub(crate) fn status(&self) -> Value {
        self.run(&["cluster", "status"])
    }

    pub(crate) fn until_healthy(&self) -> Value {
        wait_for("the cluster is healthy", || match self.status() {
            status if status["verdict"] == "healthy" => Ok(status),
            status => Err(status.to_string()),
        })
    }

    pub(crate) const NODES: [&str; 3] = ["n1", "n2", "n3"];

    /// The name of the leader.
    pub(crate) fn leader(&self) -> String {
        self.first(|node| node["role"] == "leader")
    }

    /// The name of a follower.
    pub(crate) fn follower(&self) -> String {
        self.first(|node| node["role"] != "leader")
    }

    fn first(&self, matches: fn(&Value) -> bool) -> String {
        let status = self.until_healthy();
        let mut nodes = status["nodes"].as_array().unwrap().iter();
        let found = nodes.find(|node| matches(node)).unwrap();
        found["name"].as_str().unwrap().to_owned()
    }

    pub(crate) fn address(&self, node: &str) -> String {
        let status = self.status();
        let nodes = status["nodes"].as_array().unwrap().iter();
        let mut found = nodes.filter(|found| found["name"] == node);
        found.next().unwrap()["address"]
            .as_str()
            .unwrap()
            .to_owned()
    }

    pub(crate) fn process(&self, node: &str) -> String {
        let pid = fs::read_to_string(self.dir().join(node).join("pid")).unwrap();
        pid.split_whitespace().next().unwrap().to_owned()
    }

    /// Restarts all nodes with further tables in their configuration.
    pub(crate) fn add_settings(&self, settings: &str) {
        for node in Self::NODES {
            let config = self.dir().join(node).join("config.toml");
            fs::write(&config, fs::read_to_string(&config).unwrap() + settings).unwrap();
            self.chaos("restart", node);
            self.until_healthy();
        }
    }

    /// Restarts all nodes with their hosts files in `dir`.
    pub(crate) fn move_hosts_files(&self, dir: &Path) {
        for node in Self::NODES {
            let config = self.dir().join(node).join("config.toml");
            let before = fs::read_to_string(&config).unwrap();
            let path = format!("path = \"{}\"", dir.join(node).display());
            let after = before.replace("path = \"hosts\"", &path);
            assert_ne!(after, before, "{config:?} has another path");
            fs::write(&config, after).unwrap();
            self.chaos("restart", node);
            self.until_healthy();
        }
    }

    /// Sends a signal to the process that runs the nodes.
    pub(crate) fn signal_dev(&self, signal: Signal) {
        self.dev.process.signal(signal);
    }

    pub(crate) fn hosts_file(&self, node: &str) -> PathBuf {
        self.dir().join(node).join("hosts")
    }
}

impl Drop for Ours {
    fn drop(&mut self) {
        // A stopped process would not end.
        self.signal_dev(Signal::CONT);
    }
}
