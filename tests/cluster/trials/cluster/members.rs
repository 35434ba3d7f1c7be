//! Changes of the members, as an administrator makes them: the node of a machine leaves, and the machine joins again.
//!
//! The number of machines stays the same. A machine that joins again has a new node, with another id.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use raft_store::Identity;
use raft_store::disk::RealDisk;
use serde_json::Value;
use test_support::{LIMIT, wait_for};

use super::{AUTHORITIES, TrialCluster, node_address, settings_of};
use crate::node::binary;
use crate::node_calls::AdminClient;
use crate::trial::within;

/// The exit status of a node that was removed.
const REMOVED: i32 = 64;
/// How long a removed node may take to learn that from the others, before the request is repeated.
const LEARNS_OF_REMOVAL: Duration = Duration::from_secs(1);

impl TrialCluster {
    /// Lets the cluster issue certificates, as it does from its first invitation on. All later clients trust them.
    #[track_caller]
    pub(crate) fn issue_certificates(&mut self) {
        wait_for("there is an invitation", || {
            report_of(&mut self.administer(&["invite", "--role", "viewer", "guest"]))
        });
        let stored = self.nodes[0].data().join("pki/authorities.pem");
        let authorities = wait_for("a node has stored the new authority", || {
            let found = fs::read_to_string(&stored).map_err(|error| error.to_string())?;
            // The other one has signed the first certificates.
            match found.matches("BEGIN CERTIFICATE").count() {
                2 => Ok(found),
                _ => Err(found),
            }
        });
        fs::write(self.dir.join(AUTHORITIES), &authorities).unwrap();
        let addresses = self.numbers().into_iter().map(node_address).collect();
        let admin = AdminClient::new(&authorities, &self.certificate, addresses);
        self.admin = Arc::new(admin);
    }

    /// A command of `router-hosts cluster` for the administrator.
    pub(crate) fn administer(&self, words: &[&str]) -> Command {
        let mut command = Command::new(binary());
        command.args(["--format", "json", "--config"]);
        command.arg(self.dir.join("client.toml"));
        command
            .arg("cluster")
            .args(words)
            .env_clear()
            .env("ROUTER_HOSTS_NO_LAN_PROBE", "1");
        command
    }

    /// The id of the node on this machine.
    #[track_caller]
    pub(crate) fn id_of(&self, number: usize) -> u64 {
        let data = self.nodes[number - 1].data();
        let identity = Identity::read(&RealDisk, &data).unwrap();
        identity.expect("the node has a log").node
    }

    /// Removes the node `id` of a machine, and waits until it has ended because of that.
    ///
    /// # Errors
    /// It still runs, or has ended for another reason.
    pub(crate) fn remove(&mut self, number: usize, id: u64) -> Result<(), String> {
        let name = id.to_string();
        let end = Instant::now() + LIMIT;
        loop {
            // A repetition has no further effect.
            let removed = report_of(&mut self.administer(&["remove", &name, "--yes"]));
            match self.node(number).end_within(LEARNS_OF_REMOVAL) {
                Some(status) if status.code() == Some(REMOVED) => return self.forget(id),
                Some(status) => {
                    return Err(format!("n{number} was removed, and ended with {status}"));
                }
                None if Instant::now() > end => {
                    return Err(format!("n{number} still runs: {removed:?}"));
                }
                None => {}
            }
        }
    }

    /// Notes that the node `id` has left: it must never lead again.
    ///
    /// # Errors
    /// No node answers.
    pub(crate) fn forget(&self, id: u64) -> Result<(), String> {
        let status = within(LIMIT, || self.status())?;
        let terms = status.nodes.iter().map(|node| node.term);
        self.admin.leaders.remove(id, terms.max().unwrap_or(0));
        Ok(())
    }

    /// An invitation for a machine, whose earlier node `replaces` leaves when it joins.
    ///
    /// # Errors
    /// The cluster gives none.
    pub(crate) fn invite(&self, replaces: Option<u64>) -> Result<String, String> {
        let replaced = replaces.map(|id| id.to_string());
        let mut words = vec!["invite"];
        if let Some(id) = &replaced {
            words.extend(["--replaces", id.as_str()]);
        }
        within(LIMIT, || {
            let invited = report_of(&mut self.administer(&words))?;
            let token = invited["token"].as_str();
            token.map(str::to_owned).ok_or(invited.to_string())
        })
    }

    /// Deletes the data of a machine whose node has ended. Its hosts file stays, because a resolver reads it.
    #[track_caller]
    pub(crate) fn clear(&self, number: usize) {
        let node = &self.nodes[number - 1];
        fs::remove_dir_all(node.data()).unwrap();
        let settings = settings_of(&node.machine, &self.settings);
        let config = self.home(number).join("node.toml");
        fs::write(config, format!("[node]\n{settings}")).unwrap();
    }

    /// The command with which a cleared machine joins.
    pub(crate) fn join_command(&self, number: usize, token: &str) -> Command {
        let node = &self.nodes[number - 1];
        let mut command = node.command();
        command.args(["--format", "json", "cluster", "join", token, "--dir"]);
        command.arg(self.home(number));
        command.args(["--name", &node.name(), "--address", &node_address(number)]);
        command.arg("--no-service");
        command
    }

    /// Lets a cleared machine join, unless an earlier attempt was successful, and starts its node.
    ///
    /// # Errors
    /// It cannot join.
    pub(crate) fn join(&mut self, number: usize, token: &str) -> Result<(), String> {
        let member = self.nodes[number - 1].data().join("MEMBER");
        within(LIMIT, || match member.exists() {
            true => Ok(()),
            false => report_of(&mut self.join_command(number, token)).map(drop),
        })?;
        self.node(number).start();
        Ok(())
    }

    /// The directory with the configuration of a node.
    fn home(&self, number: usize) -> PathBuf {
        self.dir.join(self.nodes[number - 1].name())
    }
}

/// Runs a command, and returns its report.
///
/// # Errors
/// What it prints if it fails.
pub(crate) fn report_of(command: &mut Command) -> Result<Value, String> {
    let output = command.stdin(Stdio::null()).output().unwrap();
    match output.status.success() {
        true => Ok(serde_json::from_slice(&output.stdout).unwrap()),
        false => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
    }
}
