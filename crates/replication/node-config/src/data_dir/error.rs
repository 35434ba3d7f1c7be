//! Why a node cannot become a member, or is none any more.

use crate::config::MemberFileError;
use crate::node_flags::NodeFlags;
use raft_store::REMEDY;
use std::io;
use std::path::{Path, PathBuf};

/// A node cannot become a member.
#[derive(Debug, thiserror::Error)]
pub enum FormationError {
    /// A marker cannot be read or written.
    #[error("cannot read or write the file {file} in {directory}")]
    Marker {
        file: &'static str,
        directory: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// The directory is empty, but the cluster exists.
    #[error(
        "{directory} is empty, but the cluster exists ({member} is a member): this node has lost \
         its data, or was added to `[cluster] initial` after the cluster was formed, which does not \
         make it a member. {REMEDY}"
    )]
    LostItsData {
        directory: PathBuf,
        /// The name of a node that is a member.
        member: String,
    },
    /// The directory is empty, but other nodes have joined the cluster that this one has formed.
    #[error(
        "{directory} is empty, but {members} joined the cluster of this node, which has lost its data. {REMEDY}; also delete \
         {record} then"
    )]
    FormedBefore {
        directory: PathBuf,
        members: String,
        record: PathBuf,
    },
    /// The file with the members that have joined cannot be used.
    #[error(transparent)]
    Record(#[from] MemberFileError),
    /// The marker exists, but Raft's files are missing.
    #[error(
        "{directory} belongs to a member of a cluster, but its Raft files are missing: this node has lost its data. \
         {REMEDY}"
    )]
    Emptied { directory: PathBuf },
    /// The cluster has removed this node.
    #[error("{}", removed(directory, saved, &NodeFlags::default()))]
    Removed {
        directory: PathBuf,
        /// As in [`Self::Superseded`].
        saved: String,
    },
    /// Another node continues the cluster. This one keeps the key of the authority: the restore may be a mistake.
    #[error("{}", superseded(directory, saved, &NodeFlags::default()))]
    Superseded {
        directory: PathBuf,
        /// Sentences about changes that the cluster lacks, each after a space.
        saved: String,
    },
    /// The cluster has revoked the certificate of this node.
    #[error("{}", revoked(saved, &NodeFlags::default()))]
    Revoked {
        /// As in [`Self::Superseded`].
        saved: String,
    },
    /// Another process runs under the id of this node.
    #[error(
        "this node runs twice: a machine or its data was copied, and the other one takes part in the cluster. To make this \
         machine a new node, delete {directory} and the configuration, run `router-hosts invite` on another machine, \
         and its command here. If this is the original, stop the copy for good, and start this node again"
    )]
    Copy { directory: PathBuf },
    /// Raft rejected the initial membership.
    #[error("cannot initialize the cluster")]
    Initialize(#[source] Box<dyn std::error::Error + Send + Sync>),
}

impl FormationError {
    /// The message of this error, for a node whose commands need these flags.
    pub fn message(&self, flags: &NodeFlags) -> String {
        match self {
            Self::Removed { directory, saved } => removed(directory, saved, flags),
            Self::Superseded { directory, saved } => superseded(directory, saved, flags),
            Self::Revoked { saved } => revoked(saved, flags),
            Self::LostItsData { .. } | Self::FormedBefore { .. } | Self::Emptied { .. } => {
                format!("{self}{}", flags.reminder())
            }
            Self::Marker { .. } | Self::Record(_) | Self::Copy { .. } | Self::Initialize(_) => {
                self.to_string()
            }
        }
    }

    /// Whether the node never takes part again, so that a restart cannot help: it has lost its data, was removed, or
    /// is a copy.
    pub const fn is_final(&self) -> bool {
        matches!(
            self,
            Self::LostItsData { .. }
                | Self::FormedBefore { .. }
                | Self::Record(_)
                | Self::Emptied { .. }
                | Self::Removed { .. }
                | Self::Superseded { .. }
                | Self::Revoked { .. }
                | Self::Copy { .. }
        )
    }
}

fn removed(directory: &Path, saved: &str, flags: &NodeFlags) -> String {
    format!(
        "this node was removed from the cluster, or the cluster was recovered without it; its hosts file stays as it is.{saved} \
         To join again, run `router-hosts join INVITATION{flags}` here, which replaces the data in {}",
        directory.display()
    )
}

fn superseded(directory: &Path, saved: &str, flags: &NodeFlags) -> String {
    format!(
        "this node was removed from the cluster by a restore, or the cluster was recovered without it; its hosts file \
         stays as it is.{saved} `router-hosts join INVITATION{flags}` replaces the data in {}. If the restore or recovery was a mistake, \
         stop the new cluster, and delete only REMOVED{} here (docs/operate/recovery.md, Former nodes)",
        directory.display(),
        if saved.is_empty() {
            ""
        } else {
            " and saved-hosts-*"
        }
    )
}

fn revoked(saved: &str, flags: &NodeFlags) -> String {
    format!(
        "the other nodes refuse the certificate of this node as revoked; its hosts file stays as it is.{saved} If it was removed, or \
         the cluster was recovered without it, run `router-hosts join INVITATION{flags}` here, which replaces its \
         data; else use its newest certificate and key"
    )
}
