//! The node's side of the root service, and the protocol between them (ADR 89). `machine::root_service` is the other side.
//!
//! The node sends data. The service takes each path and each command from its own configuration. Rights belong to a process,
//! and so does the link to the service: after [`connect`], each function of the node that needs root finds it with [`service`].
//! In any other process, and in the service itself, the same function does the work.

mod client;
mod dns_sockets;
mod files;
pub(crate) mod io_error;
pub mod message;
mod request;
mod shell;

pub use client::{Client, PendingReply};
pub use dns_sockets::DnsSockets;
pub use files::RootFiles;
pub use request::{HookCall, PiholeRequest, PiholeVersion, Request, VoteOperation};
pub use shell::{RootShell, run_hook};

use std::future::pending;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use tokio::sync::watch;

static SERVICE: OnceLock<Client> = OnceLock::new();

/// The socket of the service. OpenWrt has no `/run` before version 21.
pub fn socket_path() -> PathBuf {
    let run = if Path::new("/run").is_dir() {
        "/run"
    } else {
        "/var/run"
    };
    Path::new(run).join("router-hosts-root/socket")
}

/// Makes this process use the root service, for the node with this `name`. It waits a moment for the first connection.
///
/// # Errors
/// No thread can be started. An absent service is no error.
pub fn connect(name: &str) -> io::Result<&'static Client> {
    let client = Client::start(socket_path(), name)?;
    Ok(SERVICE.get_or_init(|| client))
}

/// The root service of this process; `None` if the process does that work itself.
pub fn service() -> Option<&'static Client> {
    SERVICE.get()
}

/// Whether this process needs a root service that does not answer now.
pub fn is_absent() -> bool {
    service().is_some_and(|service| service.absent_for().is_some())
}

/// The moments at which the root service answers again, so that failed work does not wait for its next retry.
#[derive(Debug)]
pub struct Returns(Option<watch::Receiver<client::Link>>);

impl Returns {
    /// Those after this call.
    pub fn from_now() -> Self {
        Self(service().map(Client::subscribe))
    }

    /// Waits for the next one; for ever in a process without a service.
    pub async fn next(&mut self) {
        if let Some(link) = &mut self.0 {
            while link.changed().await.is_ok() {
                if link.borrow_and_update().is_ok() {
                    return;
                }
            }
        }
        pending().await
    }
}
