//! All that a node can ask of root.

use std::net::IpAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::Overwrite;
use crate::outputs::FileKind;
use crate::unbound::Command;

/// One request, on a connection of its own.
///
/// A path only selects one of those that the service has found in root's files. Any other path is refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// A node with this name begins to run. The answer has the [`Outputs`](crate::outputs::Outputs). The connection stays,
    /// and each byte on it comes back. Its end parks the servers file.
    Hello(String),
    /// Gives the service the [`DnsSockets`](super::DnsSockets). The connection stays while the node reads them.
    KeepDnsSockets,
    /// Takes those of the last node.
    TakeDnsSockets,
    /// Writes the body into a file, as [`CheckedFiles::put`](crate::outputs::CheckedFiles::put).
    Put(FileKind, Overwrite),
    /// Removes the temporary files beside a file.
    Clean(FileKind),
    /// Looks for the copy of the hosts file from before its block.
    FindCopy,
    /// Makes that copy.
    KeepCopy,
    /// Removes it.
    RemoveCopy,
    /// Runs a hook. A further byte on the connection kills it, and so does the end of the connection.
    Hook(HookCall),
    /// Sends Unbound a command, with the lines in the body.
    Unbound(Command),
    /// As [`readable::status`](crate::readable::status).
    Status(PathBuf),
    /// As [`readable::list`](crate::readable::list).
    List(PathBuf),
    /// The body of the answer has the file.
    Read(PathBuf),
    /// Whether Git tracks a file of the resolver.
    IsTracked(PathBuf),
    /// As [`running_arguments`](crate::resolver_settings::running_arguments).
    Arguments,
    /// Looks at the resolver's container, which does not answer at this address.
    SilentContainer(IpAddr),
    /// The names in the labels of containers.
    ContainerNames,
    /// Reads or writes the shared list of Pi-hole.
    Pihole(PiholeRequest),
    /// Works in the folder of the third vote.
    Vote(PathBuf, VoteOperation),
    /// Has the job look for outdated entries and lines (ADR 86).
    Review,
}

impl Request {
    /// Whether its body can have any bytes.
    pub const fn has_body(&self) -> bool {
        matches!(
            self,
            Self::Put(..) | Self::Unbound(_) | Self::Pihole(PiholeRequest::Write(_))
        )
    }
}

/// One run of a hook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookCall {
    /// Selects a hook in root's configuration.
    pub name: String,
    pub revision: u64,
    /// The number of hosts in the file, if it is known.
    pub entries: Option<u64>,
}

/// A step of sharing Pi-hole's list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PiholeRequest {
    /// Reads the list in the settings, unless these still have this version.
    Settings(Option<PiholeVersion>),
    /// The same for the hosts file that Pi-hole generates.
    Generated(Option<PiholeVersion>),
    /// Gives the list the rows in the body, which is JSON, if the settings still have this digest.
    Write(String),
    /// Writes these settings again, with the same list.
    Touch(String),
}

/// The inode, the size and the time of modification of a file of Pi-hole.
pub type PiholeVersion = (u64, u64, i64, i64);

/// A call of `third_vote::FolderAccess`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VoteOperation {
    List,
    Rename { from: String, to: String },
    Create { name: String, text: String },
    Remove { name: String },
    IsLocal,
    CheckWritable,
}
