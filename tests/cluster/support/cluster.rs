//! A cluster of real processes: faults, status and assertions.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use rustix::process::Pid;
use serde::Deserialize;
use tempfile::TempDir;
use test_support::{Dev, SeededRng, seed};

use super::cli::{Cli, CommandOutput};
use super::cluster_limit::ClusterPermit;
use super::process::{process_of, start_dev};
use super::status::{NodeStatus, Status};
use super::writers::WriteOutcomes;
use super::{LIMIT, binary, free_ports, output_within, wait_for};

/// Stops its nodes when dropped, which must succeed. If the test has failed, it prints the logs instead.
pub(crate) struct Cluster {
    nodes: Vec<Member>,
    id: String,
    dev: Option<Dev>,
    temp_dir: TempDir,
    rng: SeededRng,
    /// Nodes that a test has killed or paused.
    unavailable: Mutex<BTreeSet<String>>,
    _slot: ClusterPermit,
}

/// A node in `cluster.json`.
#[derive(Deserialize, Clone, Debug)]
struct Member {
    name: String,
    address: String,
    health: String,
}

#[derive(Deserialize)]
struct Description {
    cluster: String,
    nodes: Vec<Member>,
}

impl Cluster {
    /// A new cluster that has a leader.
    pub(crate) fn of(nodes: u8) -> Self {
        Self::with(nodes, "")
    }

    /// The same with `dev --chaos`: faults of links, disks and hooks are possible.
    pub(crate) fn under_chaos(nodes: u8) -> Self {
        Self::under_chaos_with(nodes, "")
    }

    /// With `dev --chaos` and additional settings.
    pub(crate) fn under_chaos_with(nodes: u8, settings: &str) -> Self {
        Self::started(nodes, settings, &["--chaos"])
    }

    /// A new cluster, with `settings` appended to the configuration of each node.
    pub(crate) fn with(nodes: u8, settings: &str) -> Self {
        Self::started(nodes, settings, &[])
    }

    /// The same, with further arguments of `dev`.
    pub(crate) fn started(nodes: u8, settings: &str, args: &[&str]) -> Self {
        let slot = ClusterPermit::take();
        let temp_dir = tempfile::Builder::new()
            .prefix("cluster-")
            .tempdir()
            .unwrap();
        let (dir, log) = (temp_dir.path().join("c"), temp_dir.path().join("dev.log"));
        let again = owned(args);
        let mut args = again.clone();
        args.extend(["--nodes".to_owned(), nodes.to_string()]);
        args.extend(["--base-port".to_owned(), free_ports().to_string()]);
        let mut dev = start_dev(&dir, &log, &args);
        let text = fs::read(dir.join("cluster.json")).unwrap();
        let Description { cluster, nodes } = serde_json::from_slice(&text).unwrap();
        if !settings.is_empty() {
            // `dev` writes a configuration only if there is none, so these changes stay.
            dev.stop();
            for Member { name, .. } in &nodes {
                append(&dir.join(name).join("config.toml"), settings);
            }
            dev = start_dev(&dir, &log, &again);
        }
        Self {
            nodes,
            id: cluster,
            dev: Some(dev),
            temp_dir,
            rng: SeededRng::from(seed()),
            unavailable: Mutex::default(),
            _slot: slot,
        }
    }

    /// The cluster's id.
    pub(crate) fn id(&self) -> &str {
        &self.id
    }

    /// The cluster's directory, as given to `dev --dir`.
    pub(crate) fn dir(&self) -> PathBuf {
        self.temp_dir.path().join("c")
    }

    /// A path for files of the test, outside of the cluster's directory.
    pub(crate) fn scratch(&self, name: &str) -> PathBuf {
        self.temp_dir.path().join(name)
    }

    pub(crate) fn node_dir(&self, node: &str) -> PathBuf {
        self.dir().join(node)
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.name.clone()).collect()
    }

    /// Removes a node from the cluster through the others, and waits until its process has ended. Its last hosts file and
    /// its log stay.
    #[track_caller]
    pub(crate) fn remove(&mut self, name: &str) {
        let others = self.others(name);
        let removed = self
            .via_all(&others)
            .run(&["cluster", "remove", name, "--yes"]);
        assert_eq!(removed.json()["removed"]["name"], name);
        self.forget(name);
        wait_for(&format!("{name} ends"), || {
            match process_of(&self.node_dir(name)) {
                Some(_) => Err(self.log(name)),
                None => Ok(()),
            }
        });
    }

    /// Notes that a node is no member any more.
    pub(crate) fn forget(&mut self, name: &str) {
        self.nodes.retain(|node| node.name != name);
        self.unavailable.lock().unwrap().remove(name);
    }

    /// All nodes but this one.
    pub(crate) fn others(&self, name: &str) -> Vec<String> {
        let mut names = self.names();
        names.retain(|other| other != name);
        names
    }

    /// A random one of these nodes.
    pub(crate) fn any_of(&mut self, names: &[String]) -> String {
        self.rng.pick(names)
    }

    /// A random number below `count`.
    pub(crate) fn below(&mut self, count: usize) -> usize {
        self.rng.below(count)
    }

    pub(crate) fn address(&self, name: &str) -> String {
        let member = self.nodes.iter().find(|node| node.name == name);
        member.unwrap().address.clone()
    }

    /// The address of a node for health checks and metrics.
    pub(crate) fn health(&self, name: &str) -> String {
        let member = self.nodes.iter().find(|node| node.name == name);
        member.unwrap().health.clone()
    }

    /// The administrator, connected to this node only.
    pub(crate) fn via(&self, name: &str) -> Cli {
        self.admin().at(vec![self.address(name)])
    }

    /// The administrator, who tries these nodes in this order.
    pub(crate) fn via_all(&self, names: &[String]) -> Cli {
        let addresses = names.iter().map(|name| self.address(name));
        self.admin().at(addresses.collect())
    }

    /// The administrator, connected to the nodes that are neither killed nor paused.
    pub(crate) fn via_any(&self) -> Cli {
        self.via_all(&self.present())
    }

    /// `count` clients that know all nodes and start with different ones.
    pub(crate) fn clients(&self, count: usize) -> Vec<Cli> {
        let mut names = self.names();
        let clients = (0..count).map(|_| {
            names.rotate_left(1);
            self.via_all(&names)
        });
        clients.collect()
    }

    fn admin(&self) -> Cli {
        Cli::new(self.dir().join("client.toml"))
    }

    fn present(&self) -> Vec<String> {
        let unavailable = self.unavailable.lock().unwrap();
        let mut names = self.names();
        names.retain(|name| !unavailable.contains(name));
        names
    }

    /// The current status, from any running node.
    #[track_caller]
    pub(crate) fn status(&self) -> Status {
        wait_for("a node reports the status", || self.via_any().status())
    }

    /// Waits for a reachable leader and returns its name.
    #[track_caller]
    pub(crate) fn leader(&self) -> String {
        wait_for("a node leads", || {
            let status = self.via_any().poll_status()?;
            let present = self.present();
            match status.leader() {
                Some(leader) if present.contains(&leader.name) => Ok(leader.name.clone()),
                _ => Err(format!("{status:?}")),
            }
        })
    }

    /// Waits until the verdict is "healthy".
    #[track_caller]
    pub(crate) fn until_healthy(&self) {
        self.via_any()
            .until_status("the cluster is healthy", |status| {
                status.verdict == "healthy"
            });
    }

    /// Waits until all nodes have the same state, at `revision` or later, and have written it to their hosts files.
    #[track_caller]
    pub(crate) fn until_all_at(&self, revision: u64) -> Status {
        self.via_any()
            .until_status(&format!("all nodes are at revision {revision}"), |status| {
                let first = &status.nodes[0];
                let level = |node: &NodeStatus| {
                    node.published() == Some(node.revision)
                        && node.revision >= revision
                        && (node.revision, &node.digest) == (first.revision, &first.digest)
                };
                status.nodes.len() == self.nodes.len() && status.nodes.iter().all(level)
            })
    }

    /// Waits until all nodes have the same state and file, and no further change arrives. A new leader commits entries
    /// of its predecessor before it answers a linearizable read.
    #[track_caller]
    pub(crate) fn until_settled(&self) {
        let mut seen = None;
        wait_for(
            "all nodes have the same state, and no change arrives",
            || {
                let read = self.via_any().get("nobody.lan");
                if read.status != 4 {
                    return Err(read.stderr);
                }
                let revision = self.until_all_at(0).nodes[0].revision;
                match seen.replace(revision) == Some(revision) {
                    true => Ok(()),
                    false => Err(format!("revision {revision} is new")),
                }
            },
        );
    }

    /// Waits until the success hooks of every node have run for this revision or a later one.
    #[track_caller]
    pub(crate) fn until_hooks_ran(&self, revision: u64) -> Status {
        self.via_any().until_status(
            &format!("all hooks have run for revision {revision}"),
            |status| {
                let hooks = |node: &NodeStatus| {
                    let mut hooks = node.hooks.iter().filter(|hook| hook.event == "success");
                    !node.hooks.is_empty() && hooks.all(|hook| hook.revision >= revision)
                };
                status.nodes.len() == self.nodes.len() && status.nodes.iter().all(hooks)
            },
        )
    }

    /// Waits until the leader has purged the entry at `index`. It keeps entries that an append to an unreachable node
    /// may need, until that append has failed.
    #[track_caller]
    pub(crate) fn until_purged_beyond(&self, index: u64) {
        self.via_any()
            .until_status(&format!("the leader has purged beyond {index}"), |status| {
                status
                    .leader()
                    .is_some_and(|leader| leader.purged_index() > index)
            });
    }

    /// The current hosts file of a node.
    #[track_caller]
    pub(crate) fn file(&self, node: &str) -> String {
        fs::read_to_string(self.node_dir(node).join("hosts")).unwrap()
    }

    /// Asserts that the hosts files of all nodes are equal, and returns their text.
    #[track_caller]
    pub(crate) fn assert_same_file_everywhere(&self) -> String {
        let first = self.file(&self.nodes[0].name);
        for Member { name, .. } in &self.nodes {
            let file = self.file(name);
            assert!(
                file == first,
                "{name} has another file:\n{file}\nnot\n{first}"
            );
        }
        first
    }

    /// Asserts that every node's list and file agree with the outcomes that the writers recorded.
    #[track_caller]
    pub(crate) fn assert_true_everywhere(&self, written: &WriteOutcomes) {
        self.until_settled();
        for name in self.names() {
            written.assert_true_of(&self.via(&name).list("linearizable"));
        }
        let file = self.assert_same_file_everywhere();
        let lines: BTreeSet<&str> = file.lines().collect();
        for (name, ip) in &written.acknowledged {
            let line = format!("{ip} {name}");
            assert!(lines.contains(&*line), "no {line} in\n{file}");
        }
    }

    /// Asserts that every node has each host that a load test has recorded in `acked`, and the same hosts file. Then
    /// deletes the hosts of that test, whose names begin with `prefix`.
    #[track_caller]
    pub(crate) fn assert_kept_everywhere(&self, acked: &Path, prefix: &str) {
        self.until_settled();
        self.assert_same_file_everywhere();
        for name in self.names() {
            let verify = ["bench", "verify", "--acked", acked.to_str().unwrap()];
            self.via(&name).run(&verify).json();
        }
        let clean = ["bench", "clean", "--prefix", prefix];
        self.via_any().run(&clean).json();
    }

    /// Sends SIGKILL.
    #[track_caller]
    pub(crate) fn kill(&self, names: impl IntoIterator<Item = impl AsRef<str>>) {
        self.make_unavailable("kill", owned(names));
    }

    /// Sends SIGTERM if the node runs, starts it again and waits until it serves.
    #[track_caller]
    pub(crate) fn restart(&self, names: impl IntoIterator<Item = impl AsRef<str>>) {
        self.make_available("restart", &owned(names));
    }

    /// Starts a node that may end early, and returns the error output of `chaos`.
    #[cfg(feature = "failpoints")]
    #[track_caller]
    pub(crate) fn try_start(&self, name: &str) -> String {
        let output = self.chaos("restart", &[name]);
        self.unavailable.lock().unwrap().remove(name);
        output.stderr
    }

    /// Whether a node has a process.
    #[cfg(feature = "failpoints")]
    pub(crate) fn runs(&self, name: &str) -> bool {
        process_of(&self.node_dir(name)).is_some()
    }

    /// Arms a failpoint of a running node, as in `log.flush=1*panic`, and waits until the node has read it.
    #[cfg(feature = "failpoints")]
    #[track_caller]
    pub(crate) fn arm(&self, name: &str, failpoint: &str) {
        let seen = self.log(name).len();
        fs::write(self.node_dir(name).join("failpoints"), failpoint).unwrap();
        wait_for("the failpoint is armed", || {
            let log = self.log(name).split_off(seen);
            let is_armed = log.contains("a failpoint is armed");
            is_armed.then_some(()).ok_or(log)
        });
    }

    /// Sends SIGSTOP.
    #[track_caller]
    pub(crate) fn pause(&self, names: impl IntoIterator<Item = impl AsRef<str>>) {
        self.make_unavailable("pause", owned(names));
    }

    /// Sends SIGCONT.
    #[track_caller]
    pub(crate) fn resume(&self, names: impl IntoIterator<Item = impl AsRef<str>>) {
        self.make_available("resume", &owned(names));
    }

    #[track_caller]
    fn make_unavailable(&self, verb: &str, names: Vec<String>) {
        self.chaos(verb, &borrowed(&names)).json();
        self.unavailable.lock().unwrap().extend(names);
    }

    #[track_caller]
    fn make_available(&self, verb: &str, names: &[String]) {
        self.chaos(verb, &borrowed(names)).json();
        let mut unavailable = self.unavailable.lock().unwrap();
        unavailable.retain(|name| !names.contains(name));
    }

    /// Runs `router-hosts chaos`.
    #[track_caller]
    pub(crate) fn chaos(&self, verb: &str, words: &[&str]) -> CommandOutput {
        let mut command = binary(["--format", "json", "chaos", "--dir"]);
        command.arg(self.dir()).arg(verb).args(words);
        CommandOutput::of(output_within(&mut command, LIMIT))
    }

    /// Runs a node without `dev`; it must end by itself.
    #[track_caller]
    pub(crate) fn serve(&self, node: &str) -> CommandOutput {
        let mut command = binary(["serve", "--config"]);
        command.arg(self.node_dir(node).join("config.toml"));
        CommandOutput::of(output_within(&mut command, LIMIT))
    }

    /// The log of all processes of a node.
    pub(crate) fn log(&self, node: &str) -> String {
        fs::read_to_string(self.node_dir(node).join("log")).unwrap_or_default()
    }

    /// The directory of a running node in `/proc`.
    pub(crate) fn proc(&self, node: &str) -> PathBuf {
        let id = fs::read_to_string(self.node_dir(node).join("pid")).unwrap();
        PathBuf::from("/proc").join(id.trim())
    }

    /// The highest resident memory of a node so far, in bytes.
    pub(crate) fn memory(&self, node: &str) -> u64 {
        let process = process_of(&self.node_dir(node)).unwrap();
        test_support::process::memory(process.as_raw_nonzero(), "VmHWM")
    }

    /// Changes a node's configuration; a restart applies it.
    #[track_caller]
    pub(crate) fn configure(&self, node: &str, from: &str, to: &str) {
        replace_in(&self.node_dir(node).join("config.toml"), from, to);
    }

    /// Adds tables to a node's configuration; a restart applies them.
    #[track_caller]
    pub(crate) fn add_settings(&self, node: &str, tables: &str) {
        append(&self.node_dir(node).join("config.toml"), tables);
    }

    /// Ends `dev`, which must stop all nodes and succeed.
    #[track_caller]
    pub(crate) fn stop(&mut self) {
        let status = self.dev.take().unwrap().stop();
        assert!(
            status.is_some_and(|status| status.success()),
            "dev did not stop cleanly: {status:?}"
        );
    }

    pub(crate) fn dev_process(&self) -> Pid {
        self.dev.as_ref().unwrap().process.pid()
    }

    /// Kills `dev` only; its nodes must end with it.
    pub(crate) fn kill_dev(&mut self) {
        self.dev.take().unwrap().process.kill().unwrap();
    }

    /// Starts `dev` again in the same directory.
    #[track_caller]
    pub(crate) fn start(&mut self) {
        self.dev = Some(start_dev(&self.dir(), &self.dev_log(), &[]));
        self.unavailable.lock().unwrap().clear();
    }

    /// The error output of `dev`.
    pub(crate) fn dev_log(&self) -> PathBuf {
        self.temp_dir.path().join("dev.log")
    }

    fn show(&self) {
        eprintln!("-- dev\n{}", tail(&self.dev_log()));
        for name in self.names() {
            eprintln!("-- {name}\n{}", tail(&self.node_dir(&name).join("log")));
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let status = self.dev.as_mut().map(Dev::stop);
        self.dev = None;
        let clean = status.is_none_or(|status| status.is_some_and(|status| status.success()));
        if std::thread::panicking() {
            self.show();
        } else if !clean {
            self.show();
            panic!("dev did not stop cleanly: {status:?}");
        }
    }
}

fn borrowed(names: &[String]) -> Vec<&str> {
    names.iter().map(String::as_str).collect()
}

fn owned(names: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<String> {
    names
        .into_iter()
        .map(|name| name.as_ref().to_owned())
        .collect()
}

#[track_caller]
fn append(path: &Path, text: &str) {
    let mut file = File::options().append(true).open(path).unwrap();
    file.write_all(text.as_bytes()).unwrap();
}

/// Replaces `from`, which must occur in the file.
#[track_caller]
pub(crate) fn replace_in(path: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(path).unwrap();
    assert!(text.contains(from), "no {from} in {text}");
    fs::write(path, text.replace(from, to)).unwrap();
}

/// The last lines of a log, and the last warnings before them, shortened.
fn tail(path: &Path) -> String {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(LOG_BYTES).read_to_end(&mut bytes));
    let text = match read {
        Ok(_) => String::from_utf8_lossy(&bytes),
        Err(error) => format!("({error})").into(),
    };
    let lines: Vec<_> = text.lines().collect();
    let (earlier, last) = lines.split_at(lines.len().saturating_sub(LINES));

    // Under load, the last lines are only changes. The warnings before them often name the cause of a failure.
    let is_warning = |line: &&&str| line.contains(" WARN ") || line.contains(" ERROR ");
    let warnings: Vec<_> = earlier.iter().filter(is_warning).collect();
    let last_warnings = warnings.iter().skip(warnings.len().saturating_sub(LINES));
    let shown = last_warnings.copied().chain(last);
    let cut = shown.map(|line| line.chars().take(LINE_CHARS).collect::<String>() + "\n");
    cut.collect()
}

/// Above the log of any test. Some tests replace the log by a device without an end.
const LOG_BYTES: u64 = 16 * 1024 * 1024;
const LINES: usize = 30;
const LINE_CHARS: usize = 240;
