//! A `dev` cluster of the program under test.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::process::Pid;
use serde_json::Value;
use test_support::wait_for;

use crate::node::binary;

/// Its nodes have numbers from 1. They end when this is dropped.
pub(super) struct Dev {
    dir: PathBuf,
    _dev: test_support::Dev,
}

impl Dev {
    /// Starts a cluster in a new directory below `parent`. `number` selects its ports.
    pub(super) fn start(parent: &Path, number: u8, nodes: u8) -> Self {
        let dir = parent.join(format!("dev-{number}"));
        let port = 10_000 + 10 * u16::from(number);
        let mut command = Command::new(binary());
        command
            .args(["dev", "--quiet", "--dir"])
            .arg(&dir)
            .args([format!("--nodes={nodes}"), format!("--base-port={port}")]);
        let _dev = test_support::Dev::start(&mut command).expect("dev ended during its start");
        Self { dir, _dev }
    }

    /// Runs a command line without quotes, which must succeed.
    #[track_caller]
    pub(super) fn run(&self, line: &str) -> Value {
        let output = Command::new(binary())
            .args(line.split(' '))
            .env("ROUTER_HOSTS_CONFIG", self.dir.join("client.toml"))
            .env("ROUTER_HOSTS_DEV", &self.dir)
            .env("ROUTER_HOSTS_FORMAT", "json")
            .current_dir(&self.dir)
            .output()
            .unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    pub(super) fn add_third_vote(&self) {
        let folder = self.dir.join("nas");
        fs::create_dir(&folder).unwrap();
        self.run(&format!("cluster vote add {}", folder.display()));
        self.until_healthy();
    }

    /// Waits until the cluster is healthy, and no node holds a third vote. Returns the status.
    pub(super) fn until_healthy(&self) -> Value {
        wait_for("the cluster is healthy", || {
            let status = self.run("cluster status");
            let vote = status["third_vote"]["state"].as_str();
            match status["verdict"] == "healthy" && vote.is_none_or(|state| state == "free") {
                true => Ok(status),
                false => Err(status.to_string()),
            }
        })
    }

    /// The leader, or the first follower.
    pub(super) fn node_in_role(&self, leads: bool) -> u8 {
        let status = self.until_healthy();
        let mut nodes = (1..).zip(status["nodes"].as_array().unwrap());
        let found = nodes.find(|(_, node)| (node["role"] == "leader") == leads);
        found.unwrap().0
    }

    /// A path in the directory of a node.
    pub(super) fn path(&self, node: u8, name: &str) -> PathBuf {
        self.dir.join(format!("n{node}")).join(name)
    }

    pub(super) fn process(&self, node: u8) -> Pid {
        let id = fs::read_to_string(self.path(node, "pid")).unwrap();
        Pid::from_raw(id.trim().parse().unwrap()).unwrap()
    }
}
