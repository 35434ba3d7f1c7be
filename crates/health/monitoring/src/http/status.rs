//! The state of this node as JSON, for scripts. Fields are only added.

use crate::http::Node;
use proto::cluster::Role;
use serde::Serialize;

/// The answer to `/status`. Names of fields are those of `cluster status -f json` where both have them.
#[derive(Serialize)]
struct Status {
    cluster_id: String,
    id: u64,
    name: String,
    version: &'static str,
    role: &'static str,
    term: u64,
    /// Whether changes can be committed, as far as this node knows.
    has_quorum: bool,
    /// How many more voters may fail before changes stop.
    spare_voters: usize,
    applied: u64,
    revision: u64,
    hosts: u64,
    published: File,
    /// The other nodes at the last comparison, which is up to 8 s old.
    others: Vec<Other>,
}

#[derive(Serialize)]
struct File {
    path: String,
    revision: u64,
    /// How long the file has lacked a change.
    late_seconds: u64,
    error: Option<String>,
}

#[derive(Serialize)]
struct Other {
    id: u64,
    name: String,
    reachable: bool,
    /// Its last known revision.
    revision: Option<u64>,
}

#[derive(Serialize)]
struct Version {
    version: &'static str,
}

/// The version of all crates.
pub(super) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The answer to `/status`.
pub(super) fn status(node: &Node) -> String {
    let cluster = &node.sources.cluster;
    let own = cluster.own_status();
    let published = cluster.board.published.borrow().clone();
    let others = cluster.board.view.borrow().others.clone().into_iter();
    json(&Status {
        cluster_id: cluster.handles.cluster.to_string(),
        id: own.id,
        role: match own.role() {
            Role::Leader => "leader",
            Role::Voter => "voter",
            Role::Learner => "learner",
            Role::Unspecified => "unknown",
        },
        name: own.name,
        version: VERSION,
        term: own.term,
        has_quorum: node.contact.has_quorum(cluster),
        spare_voters: cluster.spare_voters(),
        applied: own.applied,
        revision: own.revision,
        hosts: own.hosts,
        published: File {
            path: published.path.display().to_string(),
            revision: published.revision.get(),
            late_seconds: node.lateness.get().as_secs(),
            error: published.error,
        },
        others: others
            .map(|(id, seen)| Other {
                id,
                name: seen.name,
                reachable: seen.is_up,
                revision: seen.status.map(|status| status.revision),
            })
            .collect(),
    })
}

/// The answer to `/version`.
pub(super) fn version() -> String {
    json(&Version { version: VERSION })
}

fn json(value: &impl Serialize) -> String {
    let text = serde_json::to_string(value);
    text.expect("texts and numbers are always valid JSON") + "\n"
}
