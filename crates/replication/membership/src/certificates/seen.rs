//! The ends of the issued certificates that this node has signed, or seen in a call.
//!
//! The trust table has no dates: a renewal keeps the key, and needs no majority. So each node keeps its own notes, and
//! `cert list` combines them. They decide nothing, and losing them does no harm.

use cluster::tasks::PartResult;
use hosts::error_chain::chain;
use hosts::limits::PINNED_KEYS_MAX;
use hosts::{Actor, Timestamp, sort};
use identity::issue::write_private;
use identity::uri_name::Caller;
use identity::x509::Certificate;
use node_config::data_dir::PKI;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use std::collections::BTreeMap;
use std::error::Error;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// The notes of one node.
#[derive(Debug)]
pub struct SeenCertificates {
    path: PathBuf,
    ends: watch::Sender<Ends>,
    /// Tells whether the notes have changed since the file was read.
    unsaved: watch::Receiver<Ends>,
}

/// The end of the newest certificate of each identity.
pub type Ends = BTreeMap<Actor, Timestamp>;

/// A node also has an administrator, which has no pinned key.
const IDENTITIES_MAX: usize = 2 * PINNED_KEYS_MAX;

impl SeenCertificates {
    /// Reads the notes in this data directory. Blocks on the disk.
    pub fn open(data_dir: &Path) -> Self {
        let path = data_dir.join(PKI).join("seen.toml");
        let ends = read(&path).unwrap_or_else(|error| {
            let (path, error) = (path.display(), chain(&*error));
            tracing::warn!(%path, error, "cannot read the expiry times of certificates: they are noted anew");
            Ends::new()
        });
        let (ends, unsaved) = watch::channel(ends);
        Self {
            path,
            ends,
            unsaved,
        }
    }

    /// Notes that `identity` has a certificate until `end`.
    pub fn note(&self, identity: Actor, end: Timestamp) {
        if self.ends.borrow().get(&identity) >= Some(&end) {
            return;
        }
        self.ends.send_modify(|ends| {
            keep_later(ends, identity, end);
            if ends.len() > IDENTITIES_MAX
                && let Some((oldest, _)) = ends.iter().min_by_key(|(_, end)| **end)
            {
                let oldest = oldest.clone();
                ends.remove(&oldest);
            }
        });
    }

    /// Notes a certificate that this node has just signed, PEM.
    pub fn note_signed(&self, pem: &str) {
        if let Ok(der) = CertificateDer::from_pem_slice(pem.as_bytes())
            && let Ok(certificate) = Certificate::parse(&der)
            && let Ok(holder) = Caller::of(&certificate)
        {
            self.note(holder.actor(), certificate.not_after);
        }
    }

    /// When the seen certificates end.
    pub fn ends(&self) -> Ends {
        self.ends.borrow().clone()
    }

    /// Writes the notes whenever they have changed, until `stop`.
    ///
    /// # Errors
    /// None: an error of the disk is logged, and the next change writes all notes.
    pub async fn save(self: Arc<Self>, work: Work, stop: CancellationToken) -> PartResult {
        let mut unsaved = self.unsaved.clone();
        loop {
            tokio::select! {
                biased;
                Ok(()) = unsaved.changed() => {}
                () = stop.cancelled() => return Ok(()),
            }
            let (path, ends) = (self.path.clone(), unsaved.borrow_and_update().clone());
            if let Err(error) = run_blocking(work, move || write(&path, &ends)).await? {
                let error = chain(&*error);
                tracing::warn!(error, "cannot save the expiry times of certificates");
            }
        }
    }
}

/// Sets the end for `identity`, unless a later one is known.
pub fn keep_later(ends: &mut Ends, identity: Actor, end: Timestamp) {
    let known = ends.entry(identity).or_insert(end);
    *known = end.max(*known);
}

fn read(path: &Path) -> Result<Ends, Box<dyn Error + Send + Sync>> {
    let text = match fs::read_to_string(path) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(Ends::new()),
        text => text?,
    };
    let rows: BTreeMap<String, u64> = toml::from_str(&text)?;
    let rows = rows.into_iter();
    rows.map(|(identity, end)| Ok((identity.parse()?, Timestamp::from_millis(end))))
        .collect()
}

fn write(path: &Path, ends: &Ends) -> Result<(), Box<dyn Error + Send + Sync>> {
    if let Some(directory) = path.parent() {
        let mut missing = DirBuilder::new();
        missing.recursive(true).mode(0o700).create(directory)?;
    }
    let rows = ends.iter();
    let rows = rows.map(|(identity, end)| (identity.to_string(), end.as_millis()));
    let text = toml::to_string(&sort::map(rows))?;
    Ok(write_private(path, &text)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_latest_ends_of_a_limited_number_of_identities_survive_a_restart() {
        let dir = tempfile::tempdir().unwrap();
        let client = |n: usize| -> Actor { format!("admin:root@a.{n}").parse().unwrap() };
        let end = |n: usize| Timestamp::from_millis(n.try_into().unwrap());
        let seen = Arc::new(SeenCertificates::open(dir.path()));
        for n in 0..=IDENTITIES_MAX {
            seen.note(client(n), end(n));
        }
        seen.note(client(7), end(6));
        seen.note(client(8), end(9));
        let stop = CancellationToken::new();
        stop.cancel();
        seen.save(Work::Threads, stop).await.unwrap();

        let ends = SeenCertificates::open(dir.path()).ends();
        assert_eq!(ends.len(), IDENTITIES_MAX);
        let found = [0, 7, 8].map(|n| ends.get(&client(n)).copied());
        assert_eq!(found, [None, Some(end(7)), Some(end(9))]);
    }
}
