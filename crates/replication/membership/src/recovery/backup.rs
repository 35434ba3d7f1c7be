//! Writes a state as a backup, and loads one. [`hosts::backup`] has the format. All functions block.

use hosts::backup::{self, Encoder, InvalidBackup, MAGIC, Trailer};
use hosts::error_chain::causes;
use hosts::memory::OverMemory;
use hosts::trust::{LoginKind, TrustRow};
use hosts::{Projection, Timestamp};
use identity::issue::Authority;
use identity::recovery_key::{RecoveryKey, seal};
use identity::uri_name::ClusterId;
use raft_store::record::DecodeError;
use raft_store::snapshot::{
    SnapshotError, decode_trust_rows, encode_trust_rows, load_embedded, write_embedded,
};
use raft_store::{Applied, MemoryLimit};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use third_vote::is_third_vote;

/// A verified backup.
#[derive(Debug)]
pub struct Backup {
    /// Its summary. Cluster, revision, digest, counts and members are those of the state.
    pub trailer: Trailer,
    /// The cluster that it was made of.
    pub cluster: ClusterId,
    /// The state, with its last log entry and its members. Without the authority, its secrets may be blank.
    pub state: Arc<Applied>,
    /// The authority that signed, if a recovery key was given. It proves that the state is genuine.
    pub authority: Option<Authority>,
}

/// A backup cannot be loaded.
#[derive(Debug, thiserror::Error)]
#[error("cannot use {}", path.display())]
pub struct BackupError {
    /// The file.
    pub path: PathBuf,
    /// The cause.
    #[source]
    pub fault: BackupFault,
}

/// Why a backup cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub enum BackupFault {
    /// The file is unreadable, foreign or damaged.
    #[error(transparent)]
    File(#[from] InvalidBackup),
    /// Its records have a format that this version does not know.
    #[error(
        "it has the record format {0} of a newer version: upgrade router-hosts on this machine"
    )]
    Newer(u32),
    /// This machine has too little memory for the state.
    #[error("it does not fit into the memory of this machine")]
    Memory(#[source] OverMemory),
    /// The snapshot is not valid, although the hash of the file matches.
    #[error("its content was altered")]
    Snapshot(#[source] Box<SnapshotError>),
    /// A recovery key was given, and there is nothing to decrypt.
    #[error("it was made without the cluster's CA key, so no recovery key fits it")]
    NoAuthority,
    /// The decryption failed.
    #[error(
        "the recovery key does not fit: it is that of another cluster or CA, or the file was altered"
    )]
    WrongKey,
}

/// Verifies the backup at `path`, loads its state within `memory_bytes`, and decrypts its authority and secrets with `key`.
///
/// # Errors
/// The file is not an intact backup that this version reads, or `key` does not fit.
pub fn open(
    path: &Path,
    key: Option<&RecoveryKey>,
    memory_bytes: Option<u64>,
) -> Result<Backup, BackupError> {
    load(path, key, &MemoryLimit::new(memory_bytes)).map_err(|fault| BackupError {
        path: path.to_owned(),
        fault,
    })
}

fn load(
    path: &Path,
    key: Option<&RecoveryKey>,
    memory: &MemoryLimit,
) -> Result<Backup, BackupFault> {
    // Opening a pipe would wait for its writer.
    if !fs::metadata(path).map_err(InvalidBackup::Io)?.is_file() {
        return Err(InvalidBackup::Foreign.into());
    }
    let mut file = File::open(path).map_err(InvalidBackup::Io)?;
    let checked = backup::check(&mut file)?;
    let trailer = checked.trailer;
    let altered = || InvalidBackup::Damaged("its summary does not match its content");
    let cluster: ClusterId = trailer.cluster_id.parse().map_err(|_| altered())?;
    let authority = match (key, &trailer.authority) {
        (None, _) => None,
        (Some(_), None) => return Err(BackupFault::NoAuthority),
        (Some(key), Some(sealed)) => {
            if !trailer.domain_rules.is_empty() {
                let rules_seal = trailer.domain_rules_seal.as_deref().unwrap_or_default();
                let bound = bound_rules(&checked.state_hash, &trailer.domain_rules);
                key.open(rules_seal, &bound, cluster)
                    .ok_or(BackupFault::WrongKey)?;
            }
            let opened = key.open(sealed, &checked.state_hash, cluster);
            Some(opened.ok_or(BackupFault::WrongKey)?)
        }
    };
    let state = load_embedded(path, &file, checked.snapshot, cluster.as_u128(), memory);
    let mut state = Arc::new(state.map_err(fault_of)?);
    let mut digest = state.projection.digest().to_string();
    match (trailer.secrets_bytes, key) {
        (None, _) => {}
        // It covers the secrets, so it cannot be checked.
        (Some(_), None) => digest.clone_from(&trailer.digest),
        (Some(_), Some(key)) => {
            let secrets = read_secrets(&file, checked.secrets, key)?;
            let projection = Projection::clone(&state.projection).with_secrets(secrets);
            digest = projection.digest().to_string();
            state = state.with_projection(projection);
        }
    }

    let expected = Trailer {
        digest,
        secrets_bytes: trailer.secrets_bytes,
        version: trailer.version.clone(),
        authority: trailer.authority.clone(),
        domain_rules: trailer.domain_rules.clone(),
        domain_rules_seal: trailer.domain_rules_seal.clone(),
        ..summary(cluster, &state, trailer.created_at())
    };
    if trailer != expected {
        return Err(altered().into());
    }
    Ok(Backup {
        trailer,
        cluster,
        state,
        authority,
    })
}

fn read_secrets(
    file: &File,
    offsets: Range<u64>,
    key: &RecoveryKey,
) -> Result<Vec<TrustRow>, BackupFault> {
    let mut sealed = vec![0; offsets.clone().count()];
    file.read_exact_at(&mut sealed, offsets.start)
        .map_err(InvalidBackup::Io)?;
    let plain = key.decrypt(&sealed, SECRETS_CONTEXT);
    let rows = decode_trust_rows(plain.ok_or(BackupFault::WrongKey)?);
    Ok(rows.ok_or(InvalidBackup::Damaged("its secrets are not valid"))?)
}

/// Keeps the secrets from being taken for an authority. The state hash covers them, and so binds them to their snapshot.
const SECRETS_CONTEXT: &[u8] = b"secrets";

fn fault_of(error: SnapshotError) -> BackupFault {
    let newer = causes::<DecodeError>(&error).find_map(|cause| match cause {
        DecodeError::Newer { found, .. } => Some(*found),
        _ => None,
    });
    match (newer, error) {
        (Some(format), _) => BackupFault::Newer(format),
        (_, SnapshotError::Io { cause, .. }) => InvalidBackup::Io(cause).into(),
        (_, SnapshotError::Memory { cause, .. }) => BackupFault::Memory(cause),
        (_, error) => BackupFault::Snapshot(Box::new(error)),
    }
}

/// Passes the backup of `state` to `take`, in pieces of about 64 KiB at most. Without an `authority`, it has no secrets:
/// no key could open them, and a restore without a key discards them.
///
/// # Errors
/// The first error of `take`, or the system returns no random numbers.
pub fn write(
    cluster: ClusterId,
    state: &Applied,
    domain_rules: BTreeMap<u64, String>,
    authority: Option<&Authority>,
    now: Timestamp,
    take: &mut (dyn FnMut(&[u8]) -> io::Result<()> + Send + Sync),
) -> io::Result<()> {
    let (public, secrets) = state.projection.without_secrets();
    let secrets = match authority {
        Some(authority) => {
            RecoveryKey::of(authority).encrypt(encode_trust_rows(secrets), SECRETS_CONTEXT)?
        }
        None => Vec::new(),
    };

    take(MAGIC)?;
    let mut encoder = Encoder::after_magic();
    let mut add = |bytes: &[u8]| {
        encoder.add(bytes);
        take(bytes)
    };
    write_embedded(cluster.as_u128(), &state.with_projection(public), &mut add)?;
    add(&secrets)?;

    let sealed = authority.map(|authority| seal(authority, &encoder.state_hash()));
    let mut domain_rules_seal = None;
    if let Some(authority) = authority
        && !domain_rules.is_empty()
    {
        let bound = bound_rules(&encoder.state_hash(), &domain_rules);
        domain_rules_seal = Some(seal(authority, &bound)?);
    }
    let trailer = Trailer {
        authority: sealed.transpose()?,
        domain_rules,
        domain_rules_seal,
        secrets_bytes: Some(u32::try_from(secrets.len()).map_err(io::Error::other)?),
        ..summary(cluster, state, now)
    };
    take(&encoder.end(&trailer))
}

/// The bytes that the seal of the domain rules authenticates. A forged rule could send the queries for any domain elsewhere.
fn bound_rules(state_hash: &[u8], rules: &BTreeMap<u64, String>) -> Vec<u8> {
    let mut bytes = state_hash.to_vec();
    for (node, text) in rules {
        bytes.extend(node.to_le_bytes());
        bytes.extend(hosts::sha256(text));
    }
    bytes
}

/// The trailer for `state`, without the authority, the secrets and the domain rules.
fn summary(cluster: ClusterId, state: &Applied, now: Timestamp) -> Trailer {
    let hosts: &Projection = &state.projection;
    let accounts = hosts
        .logins()
        .filter(|login| login.kind() == LoginKind::Account);
    let nodes = state
        .membership
        .membership()
        .nodes()
        .filter(|(id, _)| !is_third_vote(**id));
    Trailer {
        cluster_id: cluster.to_string(),
        revision: hosts.revision().get(),
        created_at_ms: now.as_millis(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        digest: hosts.digest().to_string(),
        hosts: hosts.len() as u64,
        snapshots: hosts.snapshots_len() as u64,
        changes: hosts.history_len() as u64,
        accounts: accounts.count() as u64,
        members: nodes.map(|(_, member)| member.name.clone()).collect(),
        ..Trailer::default()
    }
}
