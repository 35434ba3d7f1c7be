//! A test cluster on faulty disks and networks.

pub(crate) mod members;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::{Duration, Instant};

use hosts::{Role, Timestamp};
use identity::clock::{Clock as _, SystemClock};
use identity::issue::{Authority, Issued, write_private};
use identity::uri_name::ClusterId;
use proto::cluster::{NodeStatus, Role as Leads, StatusResponse};
use test_support::Machine;
use test_support::{LIMIT, wait_for};

use crate::net::address_of;
use crate::node::Node;
use crate::node_calls::AdminClient;

/// The nodes, and an administrator's connections to them. The network outlives the cluster.
pub(crate) struct TrialCluster {
    pub(crate) nodes: Vec<Node>,
    pub(crate) admin: Arc<AdminClient>,
    pub(crate) id: u128,
    dir: PathBuf,
    /// That of the administrator.
    certificate: Issued,
    /// Settings of all nodes.
    settings: String,
}

/// Age of the certificates, so that they are valid for clocks that are set back.
const ISSUED_AGO: Duration = Duration::from_secs(3 * 24 * 60 * 60);
/// Validity of the certificates: they outlive a jump of ten years, but not [`EXPIRED`].
const VALID: Duration = Duration::from_secs(20 * 365 * 24 * 60 * 60);
/// Clock offset in seconds at which all certificates have expired (25 years).
pub(crate) const EXPIRED: &str = "+788400000";

impl TrialCluster {
    /// Starts a new cluster of `count` nodes and waits until it has a leader.
    pub(crate) fn form(parent: &Path, name: &str, count: usize, settings: &str) -> Self {
        let dir = parent.join(name);
        fs::create_dir(&dir).unwrap();
        let now = SystemClock.now();
        let id = ClusterId::new(now, SystemClock.seed());
        let ago = u64::try_from(ISSUED_AGO.as_millis()).unwrap();
        let issued = Timestamp::from_millis(now.as_millis() - ago);
        let authority = Authority::new(id, issued).unwrap();
        fs::write(dir.join("ca.pem"), authority.ca_pem()).unwrap();
        let initial: String = (1..=count)
            .map(|number| {
                let address = node_address(number);
                format!("  {{ id = {number}, name = \"n{number}\", address = \"{address}\" }},\n")
            })
            .collect();
        let mut nodes = Vec::new();
        for number in 1..=count {
            let node_dir = dir.join(format!("n{number}"));
            fs::create_dir(&node_dir).unwrap();
            let address = address_of(number).to_string();
            let node_id = u64::try_from(number).unwrap();
            let name = format!("n{number}");
            let certificate = authority
                .issue_node(node_id, &name, &[address], issued, VALID)
                .unwrap();
            write_private(&node_dir.join("cert.pem"), &certificate.cert_pem).unwrap();
            write_private(&node_dir.join("key.pem"), &certificate.key_pem).unwrap();
            let machine = Machine::new(&dir, &format!("disk{number}"));
            let config = format!(
                "[node]\nname = \"{name}\"\n{}\
                 [cluster]\nid = \"{id}\"\ninitial = [\n{initial}]\n\
                 [tls]\ncert = \"cert.pem\"\nkey = \"key.pem\"\nca = \"../ca.pem\"\n",
                settings_of(&machine, settings),
            );
            fs::write(node_dir.join("node.toml"), config).unwrap();
            nodes.push(Node::new(number, node_dir, machine));
        }
        let certificate = authority
            .issue_client(Role::Admin, "trials", issued, VALID)
            .unwrap();
        let addresses: Vec<_> = (1..=count).map(node_address).collect();
        write_private(&dir.join("admin.pem"), &certificate.cert_pem).unwrap();
        write_private(&dir.join("admin.key"), &certificate.key_pem).unwrap();
        fs::write(dir.join(AUTHORITIES), authority.ca_pem()).unwrap();
        let client = format!(
            "server = {addresses:?}\ncert = \"admin.pem\"\nkey = \"admin.key\"\nca = \"{AUTHORITIES}\"\n"
        );
        fs::write(dir.join("client.toml"), client).unwrap();
        let admin = AdminClient::new(authority.ca_pem(), &certificate, addresses);
        for node in &mut nodes {
            node.start();
        }
        let cluster = Self {
            nodes,
            admin: Arc::new(admin),
            id: id.as_u128(),
            dir,
            certificate,
            settings: settings.to_owned(),
        };
        cluster.wait_until_level();
        cluster
    }

    /// A path for files of the test.
    pub(crate) fn scratch(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// The node with this number, from 1.
    pub(crate) fn node(&mut self, number: usize) -> &mut Node {
        &mut self.nodes[number - 1]
    }

    /// The numbers of all nodes.
    pub(crate) fn numbers(&self) -> Vec<usize> {
        self.nodes.iter().map(|node| node.number).collect()
    }

    /// The numbers of all other nodes.
    pub(crate) fn others(&self, number: usize) -> Vec<usize> {
        let mut numbers = self.numbers();
        numbers.retain(|other| *other != number);
        numbers
    }

    /// The cluster's status, from the first node that answers.
    pub(crate) fn status(&self) -> Result<StatusResponse, String> {
        let mut said = Vec::new();
        for number in self.numbers() {
            match self.admin.status(number) {
                Ok(status) => return Ok(status),
                Err(error) => said.push(format!("n{number}: {error}")),
            }
        }
        Err(said.join("; "))
    }

    /// Waits for a reachable leader and returns its number.
    #[track_caller]
    pub(crate) fn leader(&self) -> usize {
        wait_for("a node leads", || {
            let status = self.status()?;
            let leads = |node: &&NodeStatus| node.reachable && node.role() == Leads::Leader;
            let leader = status
                .nodes
                .iter()
                .filter(leads)
                .max_by_key(|node| node.term);
            match leader {
                Some(leader) => {
                    let mut numbers = self.numbers().into_iter();
                    let found = numbers.find(|number| node_address(*number) == leader.address);
                    found.ok_or_else(|| format!("{leader:?}"))
                }
                None => Err(format!("{status:?}")),
            }
        })
    }

    /// Waits until all nodes are [level](Self::level) and returns the index.
    #[track_caller]
    pub(crate) fn wait_until_level(&self) -> u64 {
        wait_for("all nodes have the same state and file", || self.level())
    }

    /// The last applied index, if all nodes vote, have the same state at it, have written their hosts files, and have a
    /// leader.
    pub(crate) fn level(&self) -> Result<u64, String> {
        let status = self.status()?;
        let first = &status.nodes[0];
        let level = |node: &NodeStatus| {
            let published = node.published.as_ref();
            node.reachable
                && node.role() != Leads::Learner
                && (node.applied, node.revision, &node.digest)
                    == (first.applied, first.revision, &first.digest)
                && node.applied == node.last_log_index
                && published
                    .is_some_and(|file| file.error.is_empty() && file.revision >= node.revision)
        };
        let leads = |node: &NodeStatus| node.role() == Leads::Leader;
        match status.nodes.iter().all(level) && status.nodes.iter().any(leads) {
            true if status.nodes.len() == self.nodes.len() => Ok(first.applied),
            _ => Err(format!("{status:?}")),
        }
    }

    /// Waits, under load, until a node has ended or follows the cluster again. Returns the exit status, or `None` if
    /// the node has applied more than any node had at the start of the wait. An answer alone is not enough: the node
    /// may be about to end.
    ///
    /// # Errors
    /// The last observed state, if neither happens in time.
    pub(crate) fn settled(&mut self, number: usize) -> Result<Option<ExitStatus>, String> {
        let end = Instant::now() + LIMIT;
        let mut before = None;
        loop {
            if let Some(status) = self.node(number).end_within(POLL_INTERVAL) {
                return Ok(Some(status));
            }
            let applied = self.admin.applied(number);
            match before {
                None => {
                    let most =
                        |status: StatusResponse| status.nodes.iter().map(|node| node.applied).max();
                    before = self.status().ok().and_then(most);
                }
                Some(before) if applied > Some(before) => return Ok(None),
                Some(_) => {}
            }
            if Instant::now() > end {
                return Err(format!(
                    "n{number} runs, and has applied {applied:?}; others had {before:?}"
                ));
            }
        }
    }

    /// Prints the end of each node's log.
    pub(crate) fn show(&self) {
        eprintln!("the cluster is in {}", self.dir.display());
        for node in &self.nodes {
            let log = node.log(0);
            let lines: Vec<_> = log.lines().collect();
            let last = lines.iter().skip(lines.len().saturating_sub(SHOWN));
            eprintln!("-- {}", node.name());
            for line in last {
                eprintln!("{}", line.chars().take(300).collect::<String>());
            }
        }
    }
}

impl Drop for TrialCluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.show();
        }
    }
}

/// The configuration of a node on this machine, without its place in the cluster and the first line, `[node]`.
fn settings_of(machine: &Machine, further: &str) -> String {
    let (data, hosts) = (machine.path("data"), machine.path("hosts"));
    format!(
        "data_dir = \"{}\"\nlisten = \"0.0.0.0:{PORT}\"\n\
         [hosts]\npath = \"{}\"\nmode = \"whole\"\n\
         [sessions]\nidle_timeout = \"1min\"\n\
         [log]\nlevel = \"info,openraft=warn\"\n{further}",
        data.display(),
        hosts.display(),
    )
}

/// The address of the node on this machine.
fn node_address(number: usize) -> String {
    format!("{}:{PORT}", address_of(number))
}

const PORT: u16 = 7000;
/// The file with the authorities that clients trust.
const AUTHORITIES: &str = "authorities.pem";
/// Interval between polls of one node.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const SHOWN: usize = 40;
