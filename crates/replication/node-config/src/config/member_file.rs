//! The file MEMBER in the data directory: the place of this node in its cluster.
//!
//! `cluster init` and `cluster join` create it, as the last step. With it, the configuration needs neither `[cluster]`
//! nor `[tls]`. Certificate, key and authorities are in the directory `pki` beside it.

use crate::data_dir::{MEMBER, PKI};
use std::io;
use std::path::{Path, PathBuf};

use identity::TlsFiles;
use identity::issue::{WriteError, write_private};
use identity::uri_name::{ClusterId, InvalidClusterId};
use serde::{Deserialize, Serialize};
use third_vote::is_third_vote;

use super::{InitialMember, read_if_exists};

/// The place of a node in its cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberFile {
    /// The cluster.
    pub cluster: ClusterId,
    /// The node's id.
    pub id: u64,
    /// How far the node has come.
    pub stage: Stage,
    /// The last known members, this node among them.
    pub members: Vec<InitialMember>,
}

/// How far a node with a [`MemberFile`] has come.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// It forms its cluster when it starts, as the only member.
    Founds,
    /// It gets its first log entries when it starts.
    Joins,
    /// It has a log.
    Belongs,
}

/// A file with the members of a cluster cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum MemberFileError {
    /// It cannot be read.
    #[error("cannot read {path}")]
    Read {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// It is not TOML, or has unknown or missing keys.
    #[error("{path} is damaged or of a newer version")]
    Malformed {
        path: PathBuf,
        #[source]
        cause: Box<toml::de::Error>,
    },
    /// The id of the cluster is invalid.
    #[error("{path} is damaged")]
    Cluster {
        path: PathBuf,
        #[source]
        cause: InvalidClusterId,
    },
    /// The node is not among the members.
    #[error("{path} is damaged: node {id} is not in its list of members")]
    NotAMember { path: PathBuf, id: u64 },
}

/// The content of the file.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Content {
    cluster: String,
    id: u64,
    stage: Stage,
    members: Vec<InitialMember>,
}

const HEAD: &str =
    "# The place of this node in its cluster, written by router-hosts. Do not change it.\n";

impl MemberFile {
    /// Reads the file in `data_dir`; `None` if there is none. Blocks on the disk.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub fn read(data_dir: &Path) -> Result<Option<Self>, MemberFileError> {
        let path = data_dir.join(MEMBER);
        let text = match read_if_exists(&path) {
            Ok(Some(text)) => text,
            Ok(None) => return Ok(None),
            Err(cause) => return Err(MemberFileError::Read { path, cause }),
        };
        let content = match toml::from_str(&text) {
            Ok(content) => content,
            Err(cause) => {
                let cause = Box::new(cause);
                return Err(MemberFileError::Malformed { path, cause });
            }
        };
        let Content {
            cluster,
            id,
            stage,
            mut members,
        } = content;
        // Versions that do not know the third vote write it here like a node.
        members.retain(|member| !is_third_vote(member.id));
        if !members.iter().any(|member| member.id == id) {
            return Err(MemberFileError::NotAMember { path, id });
        }
        match cluster.parse() {
            Ok(cluster) => Ok(Some(Self {
                cluster,
                id,
                stage,
                members,
            })),
            Err(cause) => Err(MemberFileError::Cluster { path, cause }),
        }
    }

    /// Writes the file in `data_dir` atomically and durably. Blocks on the disk.
    ///
    /// # Errors
    /// The directory is missing or not writable, or the disk fails. An older file is then unchanged.
    pub fn write(&self, data_dir: &Path) -> Result<(), WriteError> {
        let path = data_dir.join(MEMBER);
        let content = Content {
            cluster: self.cluster.to_string(),
            id: self.id,
            stage: self.stage,
            members: self.members.clone(),
        };
        let text = toml::to_string(&content).map_err(|cause| WriteError {
            path: path.clone(),
            cause: io::Error::other(cause),
        })?;
        write_private(&path, &format!("{HEAD}{text}"))
    }
}

/// The certificate, key and authorities of a node that has a [`MemberFile`].
pub fn member_tls(data_dir: &Path) -> TlsFiles {
    let file = |name| data_dir.join(PKI).join(name);
    TlsFiles {
        cert: file("cert.pem"),
        key: file("key.pem"),
        ca: file("ca.pem"),
        more_cas: Some(more_cas(data_dir)),
    }
}

/// The authorities that the cluster has added. The node writes this file itself.
pub fn more_cas(data_dir: &Path) -> PathBuf {
    data_dir.join(PKI).join("authorities.pem")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn file() -> MemberFile {
        let member = |id, name: &str, address: &str| InitialMember {
            id,
            name: name.into(),
            address: address.into(),
        };
        MemberFile {
            cluster: ClusterId::from_u128(7),
            id: 41,
            stage: Stage::Belongs,
            members: vec![
                member(1, "attic", "192.168.1.11:50051"),
                member(41, "cellar", "[fd00::1]:50051"),
            ],
        }
    }

    #[test]
    fn a_written_file_is_read_again() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(MemberFile::read(dir.path()).unwrap(), None);
        for stage in [Stage::Founds, Stage::Joins, Stage::Belongs] {
            let written = MemberFile { stage, ..file() };
            written.write(dir.path()).unwrap();
            assert_eq!(MemberFile::read(dir.path()).unwrap(), Some(written));
        }
    }

    #[test]
    fn the_third_vote_is_no_node() {
        let dir = tempfile::tempdir().unwrap();
        let mut written = file();
        written.members.push(InitialMember {
            id: 1 << 52,
            name: "third vote".into(),
            address: "file:0".into(),
        });
        written.write(dir.path()).unwrap();
        assert_eq!(MemberFile::read(dir.path()).unwrap(), Some(file()));
    }

    #[test]
    fn a_damaged_file_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        file().write(dir.path()).unwrap();
        let path = dir.path().join(MEMBER);
        let good = fs::read_to_string(&path).unwrap();
        for (from, to, expected) in [
            ("id = 41", "id = 42", "not in its list"),
            ("cluster = \"", "cluster = \"x", "is damaged"),
            ("stage", "stages", "newer version"),
        ] {
            let text = good.replacen(from, to, 1);
            assert_ne!(text, good, "{from}");
            fs::write(&path, text).unwrap();
            let error = MemberFile::read(dir.path()).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
