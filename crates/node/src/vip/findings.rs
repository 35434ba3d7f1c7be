//! The file in which `vip run` tells the node what it has found.

use super::RUNTIME_DIRECTORY;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

/// The rank of a machine whose resolver does not answer.
pub const SILENT: u8 = 10;

pub use monitoring::CLAIMED_RANK as CLAIMED;

/// The findings for each address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct Findings(pub BTreeMap<Ipv4Addr, Finding>);

/// The findings for one address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Finding {
    /// The priority in VRRP.
    pub rank: u8,
    /// Whether this machine stands by, and gets no answers from the address.
    pub unanswered: bool,
    /// Whether the resolver gets answers from its upstream server; `None` if that is unknown, or changing.
    pub upstream_answers: Option<bool>,
}

impl Findings {
    /// The path of the file.
    pub fn path() -> PathBuf {
        Path::new(RUNTIME_DIRECTORY).join("findings.toml")
    }

    /// The present findings. The service of version 0.3 has none.
    pub fn read() -> Self {
        let text = fs::read_to_string(Self::path()).unwrap_or_default();
        toml::from_str(&text).unwrap_or_default()
    }
}
