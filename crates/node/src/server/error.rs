//! Errors that end a node.

use cluster::tasks::PartEnded;
use identity::tls::TlsError;
use node_config::data_dir::FormationError;
use raft_store::OpenError;
use std::io;
use std::path::PathBuf;

/// Why a node did not start, or did not stop in order.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The certificates or the key cannot be used.
    #[error("cannot use the certificates")]
    Tls(#[from] TlsError),
    /// The data directory cannot be opened.
    #[error("cannot open the data directory {directory}")]
    Store {
        directory: PathBuf,
        #[source]
        cause: Box<OpenError>,
    },
    /// openraft does not start with the stored state.
    #[error("cannot start Raft")]
    Raft(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The port cannot be opened.
    #[error("cannot listen on {address}: {}", advice(.cause))]
    Listen {
        /// As configured.
        address: String,
        #[source]
        cause: io::Error,
    },
    /// The node cannot become a member, or is one no longer.
    #[error("cannot become a member of the cluster")]
    Formation(#[from] FormationError),
    /// The process cannot receive signals, so it could not be stopped in order.
    #[error("cannot listen for signals")]
    Signals(#[source] io::Error),
    /// A part ended early or did not stop in time.
    #[error(transparent)]
    Part(#[from] PartEnded),
    /// The store cannot be closed.
    #[error("cannot close the data directory")]
    Close(#[source] Box<dyn std::error::Error + Send + Sync>),
}

/// A hint for the operator when the port cannot be opened.
fn advice(cause: &io::Error) -> &'static str {
    match cause.kind() {
        io::ErrorKind::AddrInUse => "is another program using the port?",
        io::ErrorKind::AddrNotAvailable => "does this machine have the address?",
        io::ErrorKind::PermissionDenied => "ports below 1024 need a privilege",
        _ => "is it an address of this machine, or a name of one?",
    }
}

impl NodeError {
    /// Whether a restart does not help: the configuration is wrong, the data of this node is lost, damaged or another
    /// node's, until the operator repairs it, or the cluster has removed this node.
    pub fn requires_intervention(&self) -> bool {
        match self {
            Self::Tls(error) => !error.is_expiry_or_clock(),
            Self::Formation(error) => error.is_final(),
            Self::Part(PartEnded { cause, .. }) => cause
                .as_deref()
                .and_then(|cause| cause.downcast_ref::<FormationError>())
                .is_some_and(FormationError::is_final),
            Self::Store { cause, .. } => !cause.is_transient(),
            Self::Raft(_) | Self::Listen { .. } | Self::Signals(_) | Self::Close(_) => false,
        }
    }
}
