//! The file beside the configuration of a node that has formed its cluster alone: the members that have joined since.
//!
//! The configuration names none of them. Without this file, the node would form a second cluster with the same id after
//! the loss of its data directory.

use std::path::Path;
use std::{fs, io};

use identity::issue::{WriteError, write_private};
use identity::pem_files::to_pem;
use identity::uri_name::ClusterId;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use serde::de::Error as _;
use serde::{Deserialize, Serialize};
use third_vote::is_third_vote;

use super::{InitialMember, MemberFileError};

/// What a node that has formed its cluster alone needs to find the others again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormedCluster {
    /// The last known members, this node among them.
    pub members: Vec<InitialMember>,
    /// The certificate authorities of the cluster.
    pub authorities: Vec<CertificateDer<'static>>,
}

/// The content of the file.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Content {
    cluster: String,
    /// PEM.
    authorities: String,
    members: Vec<InitialMember>,
}

const HEAD: &str = "\
# The nodes that have joined the cluster of this one, written by router-hosts. Keep this file: without it, this node
# forms a second cluster if it loses its data directory. Delete it only before the cluster is created again.
";

impl FormedCluster {
    /// Reads the file at `path`; `None` if there is none, or if it is about another cluster. Blocks on the disk.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub fn read(path: &Path, cluster: ClusterId) -> Result<Option<Self>, MemberFileError> {
        let text = match fs::read_to_string(path) {
            Ok(text) => text,
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(cause) => {
                let path = path.to_owned();
                return Err(MemberFileError::Read { path, cause });
            }
        };
        let malformed = |cause| MemberFileError::Malformed {
            path: path.to_owned(),
            cause: Box::new(cause),
        };
        let content = toml::from_str(&text).map_err(malformed)?;
        let Content {
            cluster: found,
            authorities,
            mut members,
        } = content;
        // Versions that do not know the third vote write it here like a node.
        members.retain(|member| !is_third_vote(member.id));
        let authorities = CertificateDer::pem_slice_iter(authorities.as_bytes())
            .collect::<Result<Vec<_>, _>>()
            .map_err(|cause| malformed(toml::de::Error::custom(cause)))?;
        Ok((found == cluster.to_string()).then_some(Self {
            members,
            authorities,
        }))
    }

    /// Writes the file at `path` atomically and durably. Blocks on the disk.
    ///
    /// # Errors
    /// The directory is not writable, or the disk fails. An older file is then unchanged.
    pub fn write(&self, path: &Path, cluster: ClusterId) -> Result<(), WriteError> {
        let content = Content {
            cluster: cluster.to_string(),
            authorities: to_pem(&self.authorities),
            members: self.members.clone(),
        };
        let text = toml::to_string(&content).map_err(|cause| WriteError {
            path: path.to_owned(),
            cause: io::Error::other(cause),
        })?;
        write_private(path, &format!("{HEAD}{text}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_written_file_is_read_again_for_its_cluster() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("node.members");
        let [own, other] = [7, 8].map(ClusterId::from_u128);
        assert_eq!(FormedCluster::read(&path, own).unwrap(), None);
        let written = FormedCluster {
            members: vec![InitialMember {
                id: 1,
                name: "attic".into(),
                address: "192.168.1.11:50051".into(),
            }],
            authorities: vec![CertificateDer::from(vec![1, 2, 3])],
        };
        written.write(&path, own).unwrap();
        assert_eq!(FormedCluster::read(&path, own).unwrap(), Some(written));
        assert_eq!(FormedCluster::read(&path, other).unwrap(), None);

        let text = fs::read_to_string(&path).unwrap();
        for (from, to) in [("members", "member"), ("-----END", "-----ENDS")] {
            fs::write(&path, text.replace(from, to)).unwrap();
            let damaged = FormedCluster::read(&path, own);
            assert!(
                matches!(damaged, Err(MemberFileError::Malformed { .. })),
                "{to}"
            );
        }
    }
}
