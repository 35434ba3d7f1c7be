//! The nodes of a `dev` cluster. A node that exits is not restarted, so that tests notice it.

use std::path::Path;

use futures::future::{pending, select_all};
use hosts::Network;
use proto::concurrent::join_all;

use super::faults::flags::FaultFlags;
use super::layout::Layout;
use super::process::{Node, NodeError, State};

/// All nodes, in the order of their ids.
#[derive(Debug)]
pub(crate) struct Nodes {
    list: Vec<Node>,
}

impl Nodes {
    /// The nodes of `layout`, not started yet.
    pub(crate) fn new(layout: &Layout) -> Self {
        let members = layout.members().iter();
        Self {
            list: members.map(|member| Node::new(layout, member)).collect(),
        }
    }

    /// Adds the directories with fault flags, one per node.
    pub(crate) fn with_flags(self, flags: Vec<FaultFlags>) -> Self {
        let list = self.list.into_iter().zip(flags);
        Self {
            list: list.map(|(node, flags)| node.with_flags(flags)).collect(),
        }
    }

    /// Lets the nodes probe targets in `networks`, beside loopback.
    pub(crate) fn allowing_checks(mut self, networks: &[Network]) -> Self {
        let networks: Vec<_> = networks.iter().map(Network::to_string).collect();
        for node in &mut self.list {
            node.allowed_checks = networks.join(" ");
        }
        self
    }

    /// Starts all nodes and waits until each serves.
    pub(crate) async fn start(&mut self, program: &Path) -> Result<(), NodeError> {
        for node in &mut self.list {
            node.start(program)?;
        }
        for node in &mut self.list {
            node.wait_until_serving().await?;
        }
        Ok(())
    }

    /// Stops all nodes at the same time. Returns the errors of those that did not shut down cleanly.
    pub(crate) async fn stop(&mut self) -> Vec<NodeError> {
        let ends = join_all(self.list.iter_mut().map(Node::stop)).await;
        ends.into_iter().filter_map(Result::err).collect()
    }

    /// Waits until a node exits by itself, and returns its index. Never returns while no node runs.
    pub(crate) async fn next_exit(&mut self) -> usize {
        let ends: Vec<_> = self
            .list
            .iter_mut()
            .enumerate()
            .filter(|(_, node)| node.process().is_some())
            .map(|(index, node)| {
                Box::pin(async move {
                    node.ended().await;
                    index
                })
            })
            .collect();
        if ends.is_empty() {
            return pending().await;
        }
        select_all(ends).await.0
    }

    pub(crate) fn iter(&self) -> std::slice::Iter<'_, Node> {
        self.list.iter()
    }

    pub(crate) fn get(&self, index: usize) -> Option<&Node> {
        self.list.get(index)
    }

    /// The nodes at these indexes.
    pub(crate) fn at<'a>(&'a mut self, indexes: &'a [usize]) -> impl Iterator<Item = &'a mut Node> {
        let indexes = self
            .list
            .iter_mut()
            .enumerate()
            .filter(|(index, _)| indexes.contains(index));
        indexes.map(|(_, node)| node)
    }

    /// The addresses of the nodes that run and are not paused.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let running = self.iter().filter(|node| node.state() == State::Running);
        running.map(|node| node.member().address.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dev::layout::{ClusterOptions, Opened};
    use crate::dev::process::Down;
    use identity::clock::SystemClock;
    use std::fs;
    use std::os::unix::process::ExitStatusExt as _;
    use std::path::PathBuf;
    use std::process::ExitStatus;

    /// A node whose program is a shell script, to test the handling of processes.
    struct Fixture {
        nodes: Nodes,
        program: PathBuf,
        dir: tempfile::TempDir,
    }

    fn fixture(script: &str) -> Fixture {
        let dir = tempfile::tempdir().unwrap();
        let options = ClusterOptions {
            nodes: Some(1),
            base_port: None,
        };
        let (Opened::New(layout) | Opened::Again(layout)) =
            Layout::open(dir.path(), options, &SystemClock).unwrap();
        let program = dir.path().join("program");
        // Written by another process: a concurrent test could fork while this one has the file open, and then executing
        // it would fail with ETXTBSY.
        let writer = std::process::Command::new("sh")
            .args([
                "-c",
                "printf '#!/bin/sh\\n%s\\n' \"$1\" > \"$0\" && chmod 700 \"$0\"",
            ])
            .arg(&program)
            .arg(script)
            .status();
        assert!(writer.unwrap().success());
        Fixture {
            nodes: Nodes::new(&layout),
            program,
            dir,
        }
    }

    const SERVES: &str = "echo \"args $*\" >&2; echo serves; while :; do sleep 0.01; done";

    impl Fixture {
        async fn start(&mut self) -> Result<(), NodeError> {
            self.nodes.start(&self.program).await
        }

        fn node(&mut self) -> &mut Node {
            self.nodes.at(&[0]).next().unwrap()
        }
    }

    #[tokio::test]
    async fn a_node_runs_pauses_resumes_and_is_killed() {
        let mut fixture = fixture(SERVES);
        fixture.start().await.unwrap();
        let node = fixture.node();
        assert_eq!(node.state(), State::Running);
        assert!(node.process().is_some());
        node.pause().unwrap();
        assert_eq!(node.state(), State::Paused);
        node.resume().unwrap();
        assert_eq!(node.state(), State::Running);
        node.kill().await.unwrap();
        assert_eq!(node.state(), State::Down(Down::Killed));
        assert_eq!(node.process(), None);
        assert!(fixture.nodes.addresses().is_empty());
        let log = fs::read_to_string(fixture.node().log()).unwrap();
        let config = fixture.dir.path().join("n1/config.toml");
        assert_eq!(log, format!("args serve --config {}\n", config.display()));
    }

    #[tokio::test]
    async fn a_killed_node_starts_again() {
        let mut fixture = fixture(SERVES);
        fixture.start().await.unwrap();
        let first = fixture.node().process();
        fixture.node().kill().await.unwrap();
        fixture.start().await.unwrap();
        assert_eq!(fixture.node().state(), State::Running);
        assert_ne!(fixture.node().process(), first);
    }

    #[tokio::test]
    async fn an_early_exit_reports_the_log() {
        let mut fixture = fixture("echo 'error: the port is in use' >&2; exit 3");
        let error = fixture.start().await.unwrap_err().to_string();
        assert!(
            error.contains("n1 exited before it served (exit status: 3)"),
            "{error}"
        );
        assert!(error.contains("the port is in use"), "{error}");
    }

    #[tokio::test]
    async fn an_exit_is_detected() {
        let mut fixture = fixture("echo serves; exit 1");
        fixture.start().await.unwrap();
        assert_eq!(fixture.nodes.next_exit().await, 0);
        let ended = Down::Ended(ExitStatus::from_raw(1 << 8));
        assert_eq!(fixture.node().state(), State::Down(ended));
    }

    #[tokio::test]
    async fn a_paused_node_stops_cleanly() {
        let mut fixture = fixture(&format!("trap 'exit 0' TERM; {SERVES}"));
        fixture.start().await.unwrap();
        fixture.node().pause().unwrap();
        assert!(fixture.nodes.stop().await.is_empty());
        assert_eq!(fixture.node().state(), State::Down(Down::Stopped));
    }

    #[tokio::test]
    async fn sigterm_may_end_a_node_only_before_it_serves() {
        let mut early = fixture("while :; do sleep 0.01; done");
        let program = early.program.clone();
        early.node().start(&program).unwrap();
        assert!(early.nodes.stop().await.is_empty());
        let mut late = fixture(SERVES);
        late.start().await.unwrap();
        let bad = late.nodes.stop().await;
        assert!(
            matches!(bad.as_slice(), [NodeError::Unclean { .. }]),
            "{bad:?}"
        );
    }

    #[tokio::test]
    async fn an_unclean_shutdown_reports_the_log() {
        let mut fixture = fixture(&format!("trap 'echo disk full >&2; exit 1' TERM; {SERVES}"));
        fixture.start().await.unwrap();
        let bad = fixture.nodes.stop().await;
        let [
            NodeError::Unclean {
                name, how, tail, ..
            },
        ] = bad.as_slice()
        else {
            panic!("{bad:?}");
        };
        assert_eq!(name, "n1");
        assert!(how.has_exit_code(), "{how}");
        assert!(tail.contains("disk full"), "{tail}");
    }
}
