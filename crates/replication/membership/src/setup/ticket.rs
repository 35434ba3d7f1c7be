//! The ticket of a node that keeps its data in memory: copies of the files with which it joins again after a reboot.
//!
//! It is a directory beside the configuration, on a disk or flash memory, and is written twice after each reboot, and for
//! a new authority or name. The node never votes, because it would lose its votes with its data.

use super::{NewNode, SetupError, as_owner};
use identity::issue::write_private;
use node_config::config::{self, Config, MemberFile, Stage};
use node_config::data_dir::{PKI, ticket_directory};
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

/// The files of a ticket, in the directory [`PKI`]. The new key is there under both names until the certificate for it is,
/// too.
const FILES: [&str; 5] = [
    "ca.pem",
    "authorities.pem",
    "cert.pem",
    "key.pem",
    "rejoin.key",
];

/// Saves the ticket of the node with the configuration at `config`.
///
/// # Errors
/// The disk fails, or the place of the node in its cluster cannot be read.
pub fn save(config: &Path, data_dir: &Path) -> Result<(), SetupError> {
    let ticket = ticket_directory(config);
    let _owner = (as_owner(&ticket)?, as_owner(data_dir)?);
    copy(data_dir, &ticket)?;
    if let Some(member) = MemberFile::read(data_dir)? {
        member.write(&ticket)?;
    }
    Ok(())
}

/// Restores the files of a node that keeps its data in memory, if a reboot has deleted them. Returns whether the node must
/// join again.
///
/// # Errors
/// The disk fails, or the configuration or the ticket cannot be used.
pub fn restore(path: &Path) -> Result<bool, SetupError> {
    let ticket = ticket_directory(path);
    if !ticket.exists() {
        return Ok(false);
    }
    // Only the data directory matters, not the name and the address.
    let config = Config::parse_new(&config::text(path)?, path, "node", "127.0.0.1:1")?;
    let data_dir = &config.data_dir;
    if NewNode::has_data(&config)? {
        return Ok(false);
    }
    if let Some(member) = MemberFile::read(data_dir)? {
        // It has just joined, or a start after the reboot has failed.
        return Ok(member.stage == Stage::Belongs);
    }
    let Some(member) = MemberFile::read(&ticket)? else {
        return Ok(false);
    };
    copy(&ticket, data_dir)?;
    let lost = MemberFile {
        stage: Stage::Belongs,
        ..member
    };
    lost.write(data_dir)?;
    Ok(true)
}

/// Copies the certificate, keys and authorities between the directories of a node.
fn copy(from: &Path, to: &Path) -> Result<(), SetupError> {
    let (from, to) = (from.join(PKI), to.join(PKI));
    create_directory(&to)?;
    for name in FILES {
        let (from, to) = (from.join(name), to.join(name));
        match fs::read_to_string(&from) {
            Ok(text) => write_private(&to, &text)?,
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => remove(&to)?,
            Err(cause) => return Err(SetupError::Disk { path: from, cause }),
        }
    }
    Ok(())
}

fn remove(path: &Path) -> Result<(), SetupError> {
    match fs::remove_file(path) {
        Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
            let path = path.to_owned();
            Err(SetupError::Disk { path, cause })
        }
        _ => Ok(()),
    }
}

fn create_directory(path: &Path) -> Result<(), SetupError> {
    let mut missing = DirBuilder::new();
    let created = missing.recursive(true).mode(0o700).create(path);
    created.map_err(|cause| SetupError::Disk {
        path: path.to_owned(),
        cause,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use identity::uri_name::ClusterId;
    use node_config::config::InitialMember;

    #[test]
    fn a_node_joins_again_only_after_a_reboot() {
        let place = tempfile::tempdir().unwrap();
        let (path, data) = (place.path().join("node.toml"), place.path().join("data"));
        fs::write(&path, "[node]\ndata_dir = 'data'\n").unwrap();
        assert!(!restore(&path).unwrap(), "its data are on a disk");

        let own = InitialMember {
            id: 41,
            name: "router".into(),
            address: "10.0.0.1:50051".into(),
        };
        let joined = MemberFile {
            cluster: ClusterId::from_u128(7),
            id: 41,
            stage: Stage::Joins,
            members: vec![own],
        };
        create_directory(&data.join(PKI)).unwrap();
        fs::write(data.join("pki/cert.pem"), "certificate").unwrap();
        joined.write(&data).unwrap();
        save(&path, &data).unwrap();
        assert!(!restore(&path).unwrap(), "it has just joined");

        fs::remove_dir_all(&data).unwrap();
        for _ in 0..2 {
            assert!(restore(&path).unwrap());
        }
        let restored = fs::read_to_string(data.join("pki/cert.pem")).unwrap();
        assert_eq!(restored, "certificate");
    }
}
