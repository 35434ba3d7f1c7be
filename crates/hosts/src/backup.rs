//! The file format of a backup, and the names of backups in a directory.
//!
//! ```text
//! RHBACKUP1\n | Raft snapshot | secrets | trailer: JSON | its length: u32, little-endian | SHA-256 of everything before
//! ```
//!
//! The snapshot has the state [without its secrets](crate::Projection::without_secrets). Their rows follow it, encrypted
//! with the recovery key. Up to version 0.10, they are in the snapshot.
//!
//! The hash detects damage. Only the encrypted authority proves that a backup is genuine: it is bound to the
//! [state hash](Checked::state_hash).

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::digest::Hasher;
use crate::host::HostId;
use crate::value::Timestamp;

/// The first bytes of every backup.
pub const MAGIC: &[u8; 10] = b"RHBACKUP1\n";

/// What a backup contains. Unknown fields are ignored.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Trailer {
    /// The ULID of the cluster.
    pub cluster_id: String,
    /// The last accepted change.
    pub revision: u64,
    /// The time on the node that made it, in milliseconds since the Unix epoch.
    pub created_at_ms: u64,
    /// The version of that node.
    pub version: String,
    /// The digest of the projection, with its secrets.
    pub digest: String,
    /// The number of hosts.
    pub hosts: u64,
    /// The number of named snapshots.
    pub snapshots: u64,
    /// The number of changes in the history.
    pub changes: u64,
    /// The number of accounts.
    pub accounts: u64,
    /// The names of the nodes.
    pub members: Vec<String>,
    /// The authority's key and certificate, encrypted with the recovery key.
    pub authority: Option<String>,
    /// The domain rules of each machine's resolver, by node id: options of dnsmasq, separated by spaces (ADR 82).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub domain_rules: BTreeMap<u64, String>,
    /// The authority once more, bound to the state hash and these rules. Earlier versions must be able to open the first copy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domain_rules_seal: Option<String>,
    /// The length of the encrypted secrets; 0 without an authority. `None`: the snapshot has them as plain text.
    /// `deploy/openwrt/sysupgrade.sh` looks for this name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secrets_bytes: Option<u32>,
}

impl Trailer {
    /// When the backup was made.
    pub const fn created_at(&self) -> Timestamp {
        Timestamp::from_millis(self.created_at_ms)
    }

    /// Whether a restore with the recovery key keeps the access of clients.
    pub const fn has_authority_key(&self) -> bool {
        self.authority.is_some()
    }
}

/// Hashes a backup while it is written, and encodes its end.
#[derive(Clone, Debug)]
pub struct Encoder(Hasher);

impl Encoder {
    /// An encoder for a file that has [`MAGIC`] so far.
    pub fn after_magic() -> Self {
        let mut hasher = Hasher::new();
        hasher.add(MAGIC);
        Self(hasher)
    }

    /// Adds the next bytes of the Raft snapshot, or of the secrets.
    pub fn add(&mut self, bytes: &[u8]) {
        self.0.add(bytes);
    }

    /// The hash so far: after the secrets, the [state hash](Checked::state_hash).
    pub fn state_hash(&self) -> [u8; HASH_BYTES] {
        self.0.clone().finish()
    }

    /// The bytes after the secrets.
    pub fn end(mut self, trailer: &Trailer) -> Vec<u8> {
        let mut end = serde_json::to_vec(trailer).expect("a trailer has only texts and numbers");
        let len = u32::try_from(end.len()).unwrap_or(u32::MAX);
        end.extend(len.to_le_bytes());
        self.0.add(&end);
        end.extend(self.0.finish());
        end
    }
}

/// A backup whose hash matches.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Checked {
    pub trailer: Trailer,
    /// The offsets of the Raft snapshot.
    pub snapshot: Range<u64>,
    /// The offsets of the encrypted secrets.
    pub secrets: Range<u64>,
    /// The SHA-256 of the file up to the trailer.
    pub state_hash: [u8; HASH_BYTES],
}

/// Why a file is no usable backup.
#[derive(Debug, Error)]
pub enum InvalidBackup {
    /// The file cannot be read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// It does not begin like a backup.
    #[error(
        "it is not a backup: name a file of `router-hosts backup create`, or read an export with `router-hosts import`"
    )]
    Foreign,
    /// It has a file format that this version does not know.
    #[error("it has the file format {0} of a newer version: upgrade router-hosts on this machine")]
    Newer(char),
    /// It differs from what was written.
    #[error("it is damaged or incomplete, because {0}: use another copy, or an earlier backup")]
    Damaged(&'static str),
}

/// Reads a whole file in pieces, checks its hash, and decodes its trailer. The snapshot is not decoded.
///
/// # Errors
/// It is not an intact backup of a known format.
pub fn check(file: &mut (impl Read + Seek)) -> Result<Checked, InvalidBackup> {
    let len = file.seek(SeekFrom::End(0))?;
    file.rewind()?;
    let mut magic = Vec::new();
    file.by_ref().take(START).read_to_end(&mut magic)?;
    match magic.strip_prefix(b"RHBACKUP") {
        Some(b"1\n") if len > BACKUP_BYTES_MAX => {
            return Err(InvalidBackup::Damaged("it is larger than any backup"));
        }
        Some(b"1\n") => {}
        Some([format @ b'2'..=b'9', b'\n']) => return Err(InvalidBackup::Newer((*format).into())),
        _ if MAGIC.starts_with(&magic) => return Err(NO_END),
        Some(_) => return Err(InvalidBackup::Damaged("its first line was changed")),
        None => return Err(InvalidBackup::Foreign),
    }
    let (mut length, mut hash) = ([0; 4], [0; HASH_BYTES]);
    let trailer_end = len.checked_sub((length.len() + hash.len()) as u64);
    let trailer_end = trailer_end.ok_or(NO_END)?;
    file.seek(SeekFrom::Start(trailer_end))?;
    file.read_exact(&mut length)?;
    file.read_exact(&mut hash)?;
    let trailer_len = u32::from_le_bytes(length);
    let state_end = trailer_end.checked_sub(trailer_len.into());
    let state_end = state_end.filter(|end| *end >= START && trailer_len <= TRAILER_BYTES_MAX);
    let state_end = state_end.ok_or(NO_END)?;

    let mut encoder = Encoder::after_magic();
    file.seek(SeekFrom::Start(START))?;
    let mut state = file.by_ref().take(state_end - START);
    let mut piece = Vec::with_capacity(PIECE_BYTES);
    while state
        .by_ref()
        .take(PIECE_BYTES as u64)
        .read_to_end(&mut piece)?
        > 0
    {
        encoder.add(&piece);
        piece.clear();
    }
    let state_hash = encoder.state_hash();
    let mut trailer = vec![0; trailer_len as usize];
    file.read_exact(&mut trailer)?;
    encoder.add(&trailer);
    encoder.add(&length);
    if encoder.0.finish() != hash {
        return Err(InvalidBackup::Damaged("its checksum does not match"));
    }

    let trailer: Trailer = serde_json::from_slice(&trailer).map_err(|_| INVALID_SUMMARY)?;
    let secrets_bytes = u64::from(trailer.secrets_bytes.unwrap_or(0));
    if secrets_bytes > SECRETS_BYTES_MAX.min(state_end - START) {
        return Err(INVALID_SUMMARY);
    }
    let snapshot_end = state_end - secrets_bytes;
    Ok(Checked {
        trailer,
        snapshot: START..snapshot_end,
        secrets: snapshot_end..state_end,
        state_hash,
    })
}

/// The name of a backup in a directory: `router-hosts-CLUSTER-REVISION-20261226T090552Z.backup`. Backups of one cluster
/// are ordered by revision, because clocks can be wrong.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FileName {
    cluster: HostId,
    revision: u64,
    /// Since the Unix epoch.
    seconds: u64,
}

impl FileName {
    /// The name of a backup of the cluster with these bits.
    pub const fn new(cluster: u128, revision: u64, at: Timestamp) -> Self {
        Self {
            cluster: HostId::from_u128(cluster),
            revision,
            seconds: at.as_millis() / 1000,
        }
    }

    /// Parses a name; `None` unless it is displayed exactly like this.
    pub fn parse(name: &str) -> Option<Self> {
        let parts = name
            .strip_prefix("router-hosts-")?
            .strip_suffix(".backup")?;
        let (cluster, rest) = parts.split_once('-')?;
        let (revision, date) = rest.split_once('-')?;
        let two = |at: usize| date.get(at..at + 2);
        let day = format!("{}-{}-{}", date.get(..4)?, two(4)?, two(6)?);
        let time = format!("{day}T{}:{}:{}.000Z", two(9)?, two(11)?, two(13)?);
        let cluster = cluster.parse::<HostId>().ok()?.as_u128();
        let parsed = Self::new(
            cluster,
            revision.parse().ok()?,
            Timestamp::from_rfc_3339(&time)?,
        );
        (parsed.to_string() == name).then_some(parsed)
    }

    /// The ULID of the cluster.
    pub fn cluster_id(&self) -> String {
        self.cluster.to_string()
    }

    /// The last accepted change.
    pub const fn revision(&self) -> u64 {
        self.revision
    }

    /// The name to use if this one is taken: that of the next second.
    #[must_use]
    pub const fn following(self) -> Self {
        let seconds = self.seconds + 1;
        Self { seconds, ..self }
    }
}

impl fmt::Display for FileName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            cluster,
            revision,
            seconds,
        } = self;
        let time = Timestamp::from_millis(seconds.saturating_mul(1000)).to_string();
        // FAT and SMB permit no colon.
        let time = time.replace(['-', ':'], "").replace(".000", "");
        write!(out, "router-hosts-{cluster}-{revision}-{time}.backup")
    }
}

/// The largest Raft snapshot, 4 GiB, with room for the other parts.
pub const BACKUP_BYTES_MAX: u64 = (4 << 30) + (1 << 20);

/// A trailer has about 2 KB for each copy of the authority, and up to 48 KB of domain rules.
const TRAILER_BYTES_MAX: u32 = 64 * 1024;

/// The trust table has a few hundred rows with secrets, of some hundred bytes each.
const SECRETS_BYTES_MAX: u64 = 1 << 20;

const PIECE_BYTES: usize = 64 * 1024;
const HASH_BYTES: usize = 32;

/// The offset of the snapshot.
const START: u64 = MAGIC.len() as u64;

const NO_END: InvalidBackup = InvalidBackup::Damaged("its end is missing");
const INVALID_SUMMARY: InvalidBackup = InvalidBackup::Damaged("its summary is not valid");
