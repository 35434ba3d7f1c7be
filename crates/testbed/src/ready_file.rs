//! The ready file: how programs reach a running `dev` cluster. It exists from the time the cluster is ready until `dev`
//! stops.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// Its name in the directory of the cluster. `--ready-file` names a copy.
pub(crate) const READY_FILE: &str = "ready.json";

/// The content of the file, and the report of `dev --detach`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Ready {
    /// The process of `dev`.
    pub(crate) pid: u32,
    pub(crate) dir: PathBuf,
    /// The client configuration, with the role admin.
    pub(crate) config: PathBuf,
    /// The address of `--dns`, with its actual port.
    pub(crate) dns: Option<SocketAddr>,
    /// The URL of the first node's page, without a final slash.
    pub(crate) web: Option<String>,
    pub(crate) web_token: Option<String>,
    pub(crate) web_ca: Option<PathBuf>,
    pub(crate) nodes: Vec<ReadyNode>,
}

/// The addresses of a node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ReadyNode {
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) health: Option<String>,
    /// Its own DNS port, which `chaos dns` does not affect.
    pub(crate) dns: Option<SocketAddr>,
    pub(crate) web: Option<String>,
    pub(crate) hosts_file: PathBuf,
}

impl Ready {
    /// That of the cluster in `dir`; `None` if it is not ready.
    pub(crate) fn read(dir: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(dir.join(READY_FILE)).ok()?).ok()
    }
}
