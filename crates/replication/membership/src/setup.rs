//! Sets up this machine as a node: its configuration, certificate and keys, and its place in a cluster.
//!
//! The file MEMBER is written last. Until then the machine is no node, and everything can be repeated: a machine that
//! asks again to join, with the same key, gets the same answer.
//!
//! Root changes a data directory only with the rights of its owner.

use crate::certificates::{AuthorityKeyError, AuthorityKeys, member_names};
use crate::join::administrator;
use hosts_formats::render;
use identity::clock::Clock;
use identity::issue::{Authority, OwnKey, PkiError, Subject, WriteError, write_private};
use identity::uri_name::{Caller, ClusterId, Peer};
use node_config::config::{
    self, Config, ConfigError, InitialMember, MemberFile, MemberFileError, Stage, is_loopback,
    member_tls,
};
use node_config::data_dir::{FORMED, FormationError, PKI, has_marker, refuse_removed};
use node_config::node_flags::NodeFlags;
use node_config::owner::AsOwner;
use raft_store::disk::RealDisk;
use raft_store::raft::Member;
use raft_store::{Identity, IdentityError};
use std::env;
use std::fmt::Write as _;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};
use toml::Value;

mod leaving;
pub mod moved_members;
mod restore;
pub mod ticket;
pub mod vote_folder;

pub use leaving::{LastState, LeavingNode};
pub use restore::Restore;

/// How a machine is to become a node. All functions block on the disk.
#[derive(Clone, Copy, Debug)]
pub struct SetupOptions<'a> {
    /// The configuration of the node. It is written unless it exists.
    pub config: &'a Path,
    /// The data directory, if the configuration does not exist. Relative paths begin at its directory.
    pub data_dir: &'a Path,
    /// The hosts file, if the configuration does not exist; `None`: a witness, which has none.
    pub hosts: Option<&'a Path>,
    /// Further text of the configuration, if that does not exist.
    pub more: &'a str,
    /// The name of the node.
    pub name: &'a str,
    /// Its address for other nodes and clients, `HOST:PORT`.
    pub address: &'a str,
    /// The folder for the third vote of two nodes, if there is to be one.
    pub vote: Option<&'a Path>,
}

/// A machine that is about to become a node.
#[derive(Debug)]
pub struct NewNode {
    path: PathBuf,
    /// The text of the configuration, unless it exists.
    text: Option<String>,
    config: Config,
    /// The file of the new private key.
    key: PathBuf,
    /// The folder for the third vote, unless the node has one already or needs none.
    vote: Option<PathBuf>,
}

/// A node whose files are complete, except for the last one.
#[derive(Debug)]
pub struct Founded {
    /// The place of the node in its cluster.
    pub member: MemberFile,
    /// The certificate of the administrator of this machine, PEM.
    pub administrator_certificate: String,
    /// The authorities of the cluster, PEM.
    pub authorities: String,
}

/// A machine cannot become a node.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// It is one already.
    #[error("{}", is_node(name, *cluster, config, &NodeFlags::default()))]
    IsNode {
        name: String,
        cluster: ClusterId,
        config: PathBuf,
    },
    /// The data directory has the data of a node.
    #[error(
        "{directory} has the data of {found}: name another directory with --dir, or delete this one if that node \
         is not needed"
    )]
    HasData { directory: PathBuf, found: Identity },
    /// The node has its data.
    #[error(
        "the data of this node in {directory} is there: start the node, instead of joining again"
    )]
    NotLost { directory: PathBuf },
    /// The data directory belonged to a node that has lost its data.
    #[error("{}", lost(directory, &NodeFlags::default()))]
    Lost { directory: PathBuf },
    /// The changes of a former node cannot be saved.
    #[error(
        "cannot read the hosts in {directory}, which may have changes that the cluster lacks ({cause}): to join without \
         them, rename this directory, and run the command again"
    )]
    Unreadable { directory: PathBuf, cause: String },
    /// The configuration describes a cluster that was set up by hand.
    #[error(
        "{config} describes a node with external certificates: name another directory with --dir; or stop that \
         node for good, and move the file and {directory} away"
    )]
    MadeByHand { config: PathBuf, directory: PathBuf },
    /// There is no node that could leave.
    #[error(
        "this machine is no node, because {config} does not exist: name the directory of a node with --dir"
    )]
    NoNode { config: PathBuf },
    /// A node that was set up by hand cannot leave by itself.
    #[error(
        "{config} describes a node that was set up manually: run `router-hosts cluster remove`, then delete its files"
    )]
    LeavesByHand { config: PathBuf },
    /// The configuration is not valid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The place of this node in its cluster cannot be read.
    #[error(transparent)]
    Member(#[from] MemberFileError),
    /// The owner of the data directory cannot be read.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The cluster has removed the node in the data directory, or a marker cannot be read.
    #[error(transparent)]
    Marker(#[from] FormationError),
    /// A file or directory cannot be read or created.
    #[error("cannot use {path}")]
    Disk {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// A file cannot be written.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// A key or certificate cannot be created.
    #[error(transparent)]
    Certify(#[from] PkiError),
    /// The key of the authority cannot be stored.
    #[error(transparent)]
    Key(#[from] AuthorityKeyError),
    /// The folder for the third vote cannot be used.
    #[error("cannot use {folder} for the tiebreaker: {why}")]
    VoteFolder {
        folder: PathBuf,
        /// The reason, with the next step.
        why: String,
    },
    /// The state of a backup cannot be changed or written.
    #[error("cannot restore the backup")]
    Restore(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The name of the node is too long for a certificate.
    #[error("the name {name} is too long or has invalid characters: name the node with --name")]
    Name { name: String },
}

impl SetupError {
    /// The message of this error, for a node whose commands need these flags.
    pub fn message(&self, flags: &NodeFlags) -> String {
        match self {
            Self::IsNode {
                name,
                cluster,
                config,
            } => is_node(name, *cluster, config, flags),
            Self::Lost { directory } => lost(directory, flags),
            Self::Marker(error) => error.message(flags),
            _ => self.to_string(),
        }
    }
}

fn is_node(name: &str, cluster: ClusterId, config: &Path, flags: &NodeFlags) -> String {
    format!(
        "this machine is the node {name} of cluster {cluster} already, and nothing was changed: start its service, or \
         run it with `router-hosts serve --config {}`; to undo that, run `router-hosts cluster leave{flags}`; for \
         another node, name another directory with --dir",
        config.display()
    )
}

fn lost(directory: &Path, flags: &NodeFlags) -> String {
    format!(
        "{} belongs to a node that has lost its data: run `router-hosts cluster rejoin{flags}`; if that fails, \
         delete this directory, and run this command again",
        directory.display()
    )
}

/// The only node that chooses its own id. Later ids come from the log.
const FIRST: u64 = 1;

impl NewNode {
    /// Checks that this machine can become such a node. Deletes the remains of an interrupted restore.
    ///
    /// # Errors
    /// It is or was a node already, or has the data or the configuration of another one, or the configuration is not
    /// valid, or the folder for the third vote cannot be used.
    pub fn plan(options: &SetupOptions<'_>) -> Result<Self, SetupError> {
        let path = options.config;
        let existing = match fs::exists(path) {
            Ok(false) => None,
            // Reading it reports the reason.
            Ok(true) | Err(_) => Some(config::text(path)?),
        };
        let new = existing.is_none().then(|| options.text());
        let text = existing.as_deref().or(new.as_deref()).unwrap_or_default();
        let variable = |name: &str| env::var(name).ok();
        if let Ok(by_hand) = Config::parse(text, path, variable) {
            let (config, directory) = (path.to_owned(), by_hand.data_dir);
            return Err(SetupError::MadeByHand { config, directory });
        }
        let config = Config::parse_new(text, path, options.name, options.address)?;
        let path = path.to_owned();
        refuse_removed(&RealDisk, &config.data_dir)?;
        if let Some(member) = MemberFile::read(&config.data_dir)? {
            let own = member.members.into_iter().find(|own| own.id == member.id);
            return Err(SetupError::IsNode {
                name: own.map(|own| own.name).unwrap_or_default(),
                cluster: member.cluster,
                config: path,
            });
        }
        restore::discard_interrupted(&config.data_dir)?;
        if let Some(found) = Identity::read(&RealDisk, &config.data_dir)? {
            return Err(SetupError::HasData {
                directory: config.data_dir,
                found,
            });
        }
        if has_marker(&RealDisk, &config.data_dir, FORMED)? {
            return Err(SetupError::Lost {
                directory: config.data_dir,
            });
        }
        let vote = options.vote;
        let vote = vote.map(|folder| vote_folder::check(folder, &config));
        Ok(Self {
            path,
            text: new,
            key: member_tls(&config.data_dir).key,
            vote: vote.transpose()?,
            config,
        })
    }

    /// Whether the node of this configuration has its data.
    ///
    /// # Errors
    /// Their owner cannot be read.
    pub fn has_data(config: &Config) -> Result<bool, SetupError> {
        Ok(Identity::read(&RealDisk, &config.data_dir)?.is_some())
    }

    /// The node of the configuration at `path`, which has lost its data, and joins again. It gets a new key, because
    /// the cluster gives an earlier one its earlier id.
    ///
    /// # Errors
    /// It has its data, or the cluster has removed it.
    pub fn again(path: &Path, config: Config) -> Result<Self, SetupError> {
        let path = path.to_owned();
        refuse_removed(&RealDisk, &config.data_dir)?;
        if Self::has_data(&config)? {
            return Err(SetupError::NotLost {
                directory: config.data_dir,
            });
        }
        Ok(Self {
            path,
            text: None,
            key: config.data_dir.join(PKI).join("rejoin.key"),
            vote: None,
            config,
        })
    }

    /// The configuration. Its id, cluster and members are not valid yet.
    pub const fn config(&self) -> &Config {
        &self.config
    }

    /// The file of the new private key.
    pub fn key_file(&self) -> &Path {
        &self.key
    }

    /// The private key of the node. It is created once, so a repeated request to join has the same.
    ///
    /// # Errors
    /// It cannot be read or written.
    pub fn key(&self) -> Result<OwnKey, SetupError> {
        let _owner = as_owner(&self.config.data_dir)?;
        let path = self.key.clone();
        match fs::read_to_string(&path) {
            Ok(pem) => Ok(OwnKey::from_pem(&pem)?),
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => {
                self.create_directories()?;
                let key = OwnKey::generate()?;
                write_private(&path, &key.pem())?;
                Ok(key)
            }
            Err(cause) => Err(SetupError::Disk { path, cause }),
        }
    }

    /// Creates a cluster with this node. The administrator of the machine has `administrator_key`.
    ///
    /// # Errors
    /// The files cannot be written.
    pub fn found(
        &self,
        administrator_key: &OwnKey,
        clock: &dyn Clock,
    ) -> Result<Founded, SetupError> {
        let Config { data_dir, name, .. } = &self.config;
        let address = self.config.peer_address();
        // The clock of a new machine may not be set yet.
        let now = clock.now().max(clock.earliest());
        let cluster = ClusterId::new(now, clock.seed());
        let client = administrator_subject(cluster, name, FIRST)?;
        let node = Peer {
            cluster,
            node: FIRST,
        };
        let node = Subject {
            identity: node.into(),
            addresses: member_names(&Member {
                name: name.clone(),
                address: address.to_owned(),
            }),
        };
        let key = self.key()?;
        let authority = Authority::new(cluster, now)?;
        let certificate = authority.sign(&node, &key.public_key(), now)?;
        let administrator_certificate =
            authority.sign(&client, &administrator_key.public_key(), now)?;
        let _owner = as_owner(data_dir)?;
        AuthorityKeys::new(data_dir, cluster).write(&authority)?;
        self.certify(&certificate, authority.ca_pem())?;
        let own = InitialMember {
            id: FIRST,
            name: name.clone(),
            address: address.to_owned(),
        };
        Ok(Founded {
            member: MemberFile {
                cluster,
                id: FIRST,
                stage: Stage::Founds,
                members: vec![own],
            },
            administrator_certificate,
            authorities: authority.ca_pem().to_owned(),
        })
    }

    /// Writes the certificate of this node and the authorities of its cluster, PEM.
    ///
    /// # Errors
    /// The files cannot be written.
    pub fn certify(&self, certificate: &str, authorities: &str) -> Result<(), SetupError> {
        let _owner = as_owner(&self.config.data_dir)?;
        let files = member_tls(&self.config.data_dir);
        write_private(&files.cert, certificate)?;
        Ok(write_private(&files.ca, authorities)?)
    }

    /// Writes the configuration, if there is none, and the place of the node in its cluster. From now on it is a node.
    ///
    /// # Errors
    /// The files cannot be written.
    pub fn finish(self, member: &MemberFile) -> Result<Config, SetupError> {
        if let Some(text) = &self.text {
            write_private(&self.path, text)?;
        }
        let data_dir = &self.config.data_dir;
        let owner = as_owner(data_dir)?;
        let key = member_tls(data_dir).key;
        if self.key != key {
            let disk = |path: &Path| {
                let path = path.to_owned();
                move |cause| SetupError::Disk { path, cause }
            };
            // Before MEMBER is there: after a power cut, the node must have the key of its certificate.
            fs::rename(&self.key, &key)
                .and_then(|()| fs::File::open(data_dir.join(PKI))?.sync_all())
                .map_err(disk(&key))?;
            let marker = data_dir.join(FORMED);
            match fs::remove_file(&marker) {
                Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
                    return Err(disk(&marker)(cause));
                }
                _ => {}
            }
        }
        if let Some(folder) = &self.vote {
            config::vote_folder::write(data_dir, Some(folder))?;
        }
        member.write(data_dir)?;
        drop(owner);
        Ok(Config::load(&self.path)?)
    }

    fn create_directories(&self) -> Result<(), SetupError> {
        let directory = self.config.data_dir.join(PKI);
        let mut missing = fs::DirBuilder::new();
        let created = missing.recursive(true).mode(0o700).create(&directory);
        created.map_err(|cause| SetupError::Disk {
            path: directory,
            cause,
        })
    }
}

/// Takes the rights of the owner of a node's directory.
fn as_owner(directory: &Path) -> Result<AsOwner, SetupError> {
    AsOwner::of(directory).map_err(|cause| SetupError::Disk {
        path: directory.to_owned(),
        cause,
    })
}

/// The administrator of the node with this name and id, for a certificate.
fn administrator_subject(cluster: ClusterId, name: &str, id: u64) -> Result<Subject, SetupError> {
    let invalid = || SetupError::Name {
        name: name.to_owned(),
    };
    let client = administrator(name, id).ok_or_else(invalid)?;
    let client = Caller::client(cluster, client.role, client.name.as_str());
    Ok(Subject {
        identity: client.map_err(|_| invalid())?,
        addresses: Vec::new(),
    })
}

impl SetupOptions<'_> {
    /// The text of a new configuration.
    fn text(&self) -> String {
        let port = self.address.rsplit_once(':').map_or("", |(_, port)| port);
        // Other programs may use the same port at other loopback addresses.
        let listen = match is_loopback(self.address) {
            true => self.address.to_owned(),
            false => format!("[::]:{port}"),
        };
        let mut text = format!(
            "{HEAD}\n[node]\ndata_dir = {}\nlisten = {}\n",
            quoted(self.data_dir),
            Value::from(listen.as_str())
        );
        if let Some(hosts) = self.hosts {
            if cfg!(feature = "web") {
                let (host, _) = listen.rsplit_once(':').unwrap_or_default();
                text += &format!("\n[web]\nlisten = \"{host}:{WEB_PORT}\"\n");
            }
            let directory = self.config.parent().unwrap_or(Path::new(""));
            let mode = match has_other_content(&directory.join(hosts)) {
                true => "block",
                false => "whole",
            };
            // Writing to a string cannot fail.
            let _written = write!(
                text,
                "\n[hosts]\npath = {}\nmode = \"{mode}\"\n",
                quoted(hosts)
            );
        }
        text + self.more
    }
}

/// The port of the page and the JSON API.
const WEB_PORT: u16 = 8053;

const HEAD: &str = "\
# Configuration of this node. Its place in the cluster is in the data directory.
# The example node.toml of the release explains all keys.
";

fn quoted(path: &Path) -> Value {
    Value::from(path.to_string_lossy().into_owned())
}

/// Whether a file has lines that no node has written, or may have some because it cannot be read.
fn has_other_content(hosts: &Path) -> bool {
    match fs::read(hosts) {
        Ok(content) => !content.is_empty() && render::header(&content).is_none(),
        Err(cause) => cause.kind() != io::ErrorKind::NotFound,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_with_nothing_but_a_marker_can_be_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let (config, data) = (dir.path().join("node.toml"), dir.path().join("data"));
        fs::create_dir(&data).unwrap();
        fs::write(data.join(FORMED), "").unwrap();
        let options = SetupOptions {
            config: &config,
            data_dir: &data,
            hosts: None,
            more: "",
            name: "attic",
            address: "127.0.0.1:50051",
            vote: None,
        };
        let refusal = NewNode::plan(&options).unwrap_err().to_string();
        assert!(refusal.contains("cluster rejoin"), "{refusal}");
        assert!(refusal.contains("delete this directory"), "{refusal}");
        fs::remove_dir_all(&data).unwrap();
        NewNode::plan(&options).unwrap();
    }
}
