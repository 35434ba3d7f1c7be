//! The private keys of the cluster's certificate authorities, in files that only the user of this node can read.
//!
//! Every voter has them, so whichever leads can certify new members. The log and snapshots never contain them. A file
//! has the key, the links and the certificate of one authority. Its name is derived from the certificate, so a key never replaces
//! another one.

use hosts::Timestamp;
use hosts::limits::AUTHORITIES_MAX;
use identity::issue::{Authority, PkiError, WriteError, write_private};
use identity::uri_name::ClusterId;
use node_config::data_dir::PKI;
use parking_lot::Mutex;
use rustls_pki_types::CertificateDer;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

/// The keys on the disk of one node. All functions block.
#[derive(Clone, Debug)]
pub struct AuthorityKeys {
    cluster: ClusterId,
    directory: PathBuf,
    /// Held while a key is written: all writers of a key use the same temporary file. Clones share it.
    writing: Arc<Mutex<()>>,
}

/// A key cannot be read, written or used.
#[derive(Debug, thiserror::Error)]
pub enum AuthorityKeyError {
    /// The disk fails.
    #[error("cannot read {path}")]
    Read {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// The file is damaged, or the authority refuses to sign.
    #[error("cannot sign with the key in {path}")]
    Authority {
        path: PathBuf,
        #[source]
        cause: Box<PkiError>,
    },
    /// The key cannot be written.
    #[error("cannot save a CA key")]
    Write(#[from] WriteError),
    /// A key cannot be deleted.
    #[error("cannot delete {path}")]
    Delete {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// There are already too many.
    #[error("{directory} has {FILES_MAX} CA keys already")]
    TooMany { directory: PathBuf },
}

/// Keys that are kept: those of all authorities in the trust table, and of attempts to add one.
const FILES_MAX: usize = 4 * AUTHORITIES_MAX;

const PREFIX: &str = "authority-";
const SUFFIX: &str = ".key";

impl AuthorityKeys {
    /// The keys in the data directory of a node of `cluster`.
    pub fn new(data_dir: &Path, cluster: ClusterId) -> Self {
        Self {
            cluster,
            directory: data_dir.join(PKI),
            writing: Arc::default(),
        }
    }

    /// The authority with this certificate; `None` if this node lacks its key.
    ///
    /// # Errors
    /// The file exists and cannot be used.
    pub fn read(
        &self,
        certificate: &CertificateDer<'_>,
    ) -> Result<Option<Authority>, AuthorityKeyError> {
        let path = self.path(certificate);
        match self.authority(&path) {
            Err(AuthorityKeyError::Read { cause, .. })
                if cause.kind() == io::ErrorKind::NotFound =>
            {
                Ok(None)
            }
            read => read.map(Some),
        }
    }

    /// Writes the key of an authority durably, unless it is there already.
    ///
    /// # Errors
    /// The disk fails, or there are too many keys.
    pub fn write(&self, authority: &Authority) -> Result<(), AuthorityKeyError> {
        let _turn = self.writing.lock();
        let directory = &self.directory;
        let path = self.path(authority.certificate());
        if path.exists() {
            // An earlier attempt may have failed before this.
            return Ok(flush(directory)?);
        }
        let mut missing = fs::DirBuilder::new();
        let created = missing.recursive(true).mode(0o700).create(directory);
        created.map_err(|cause| AuthorityKeyError::Read {
            path: directory.clone(),
            cause,
        })?;
        if let Some(parent) = directory.parent() {
            flush(parent)?;
        }
        if self.files()?.len() >= FILES_MAX {
            return Err(AuthorityKeyError::TooMany {
                directory: directory.clone(),
            });
        }
        // Readers of a key take the first part of the file.
        let content = authority.key_pem() + authority.ca_pem();
        Ok(write_private(&path, &content)?)
    }

    /// Deletes all keys durably, also those whose write was interrupted. Returns how many there were.
    ///
    /// # Errors
    /// The disk fails.
    pub fn delete_all(&self) -> Result<usize, AuthorityKeyError> {
        let _turn = self.writing.lock();
        let files = self.files_named(|name| name.trim_start_matches('.').starts_with(PREFIX))?;
        self.delete(&files)
    }

    /// Deletes the keys of the `replaced` authorities durably. If this node has the key of `signing`, which has this
    /// `link`, it also deletes those of failed attempts, but not one that is about to replace `signing`. Returns how many
    /// there were.
    ///
    /// # Errors
    /// The disk fails.
    pub fn delete_replaced(
        &self,
        replaced: &[CertificateDer<'_>],
        signing: &CertificateDer<'_>,
        link: &[u8],
    ) -> Result<usize, AuthorityKeyError> {
        let _turn = self.writing.lock();
        let (mut files, signing) = (self.files()?, self.path(signing));
        // Without it, this node may be applying its log again, and have a much later key.
        let is_current = files.contains(&signing);
        let follows = |other: Authority| other.links().iter().any(|one| one[..] == *link);
        files.retain(|path| {
            replaced.iter().any(|old| self.path(old) == *path)
                || (is_current
                    && *path != signing
                    && self.authority(path).is_ok_and(|other| !follows(other)))
        });
        self.delete(&files)
    }

    fn delete(&self, files: &[PathBuf]) -> Result<usize, AuthorityKeyError> {
        for path in files {
            fs::remove_file(path).map_err(|cause| AuthorityKeyError::Delete {
                path: path.clone(),
                cause,
            })?;
        }
        if !files.is_empty() {
            flush(&self.directory)?;
        }
        Ok(files.len())
    }

    /// Signs `certificate` again with the authority that has issued it, for the present `addresses` of a node; `None`
    /// if this node lacks its key. It may be revoked: the other nodes refuse it as long as they know of that.
    ///
    /// # Errors
    /// A key cannot be used.
    pub fn renew(
        &self,
        certificate: &CertificateDer<'_>,
        addresses: &[String],
        now: Timestamp,
    ) -> Result<Option<String>, AuthorityKeyError> {
        for path in self.files()? {
            match self.authority(&path)?.renew(certificate, addresses, now) {
                Ok(renewed) => return Ok(Some(renewed)),
                Err(PkiError::NotIssued) => {}
                Err(cause) => return Err(unusable(path, cause)),
            }
        }
        Ok(None)
    }

    /// As [`AuthorityKeys::renew`], with the authority `signing`. The caller knows that the key in `certificate` counts.
    ///
    /// # Errors
    /// The key cannot be used.
    pub fn adopt(
        &self,
        signing: &CertificateDer<'_>,
        certificate: &CertificateDer<'_>,
        addresses: &[String],
        now: Timestamp,
    ) -> Result<Option<String>, AuthorityKeyError> {
        let authority = self.read(signing)?;
        let signed = authority.map(|authority| authority.adopt(certificate, addresses, now));
        signed
            .transpose()
            .map_err(|cause| unusable(self.path(signing), cause))
    }

    /// The authority that has issued the certificate of a node; `None` if this node lacks its key.
    ///
    /// # Errors
    /// A key cannot be used.
    pub fn issuer_of(
        &self,
        certificate: &CertificateDer<'_>,
    ) -> Result<Option<Authority>, AuthorityKeyError> {
        for path in self.files()? {
            let authority = self.authority(&path)?;
            if authority.has_issued(certificate) {
                return Ok(Some(authority));
            }
        }
        Ok(None)
    }

    fn authority(&self, path: &Path) -> Result<Authority, AuthorityKeyError> {
        let content = fs::read_to_string(path).map_err(|cause| AuthorityKeyError::Read {
            path: path.to_owned(),
            cause,
        })?;
        let authority = Authority::from_pem(self.cluster, &content, &content);
        authority.map_err(|cause| unusable(path.to_owned(), cause))
    }

    /// The files of all keys.
    fn files(&self) -> Result<Vec<PathBuf>, AuthorityKeyError> {
        self.files_named(|name| name.starts_with(PREFIX) && name.ends_with(SUFFIX))
    }

    fn files_named(&self, fits: fn(&str) -> bool) -> Result<Vec<PathBuf>, AuthorityKeyError> {
        let failed = |cause| AuthorityKeyError::Read {
            path: self.directory.clone(),
            cause,
        };
        let entries = match fs::read_dir(&self.directory) {
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(failed)?,
        };
        let mut found = Vec::new();
        for entry in entries {
            let entry = entry.map_err(failed)?;
            if entry.file_name().to_str().is_some_and(fits) {
                found.push(entry.path());
            }
        }
        Ok(found)
    }

    /// `authority-`, the first digits of the SHA-256 of the certificate, and `.key`.
    fn path(&self, certificate: &CertificateDer<'_>) -> PathBuf {
        let mut start = hosts::hex(&hosts::sha256(certificate));
        start.truncate(16);
        self.directory.join(format!("{PREFIX}{start}{SUFFIX}"))
    }
}

/// Makes the names of files in `directory` survive a power cut.
fn flush(directory: &Path) -> Result<(), WriteError> {
    let flushed = fs::File::open(directory).and_then(|directory| directory.sync_all());
    flushed.map_err(|cause| WriteError {
        path: directory.to_owned(),
        cause,
    })
}

fn unusable(path: PathBuf, cause: PkiError) -> AuthorityKeyError {
    let cause = Box::new(cause);
    AuthorityKeyError::Authority { path, cause }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Role;
    use identity::x509::Certificate;
    use rustls_pki_types::pem::PemObject as _;
    use std::os::unix::fs::PermissionsExt as _;
    use std::sync::Barrier;
    use std::thread;
    use std::time::Duration;

    const CLUSTER: ClusterId = ClusterId::from_u128(7);
    const NOW: Timestamp = Timestamp::from_millis(1_795_197_600_000);

    fn authority() -> Authority {
        Authority::new(CLUSTER, NOW).unwrap()
    }

    #[test]
    fn a_written_key_signs_again_and_only_its_owner_can_read_it() {
        let dir = tempfile::tempdir().unwrap();
        let keys = AuthorityKeys::new(dir.path(), CLUSTER);
        let (one, other) = (authority(), authority());
        assert!(keys.read(one.certificate()).unwrap().is_none());
        keys.write(&one).unwrap();
        keys.write(&other).unwrap();
        keys.write(&one).unwrap();
        for authority in [one, other] {
            let read = keys.read(authority.certificate()).unwrap().unwrap();
            assert_eq!(read.key_pem(), authority.key_pem());
            assert_eq!(read.certificate(), authority.certificate());
            let mode = |path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
            assert_eq!(mode(keys.path(authority.certificate())), 0o600);
        }
        let mode = fs::metadata(dir.path().join(PKI)).unwrap().permissions();
        assert_eq!(mode.mode() & 0o777, 0o700);
    }

    #[test]
    fn several_callers_can_write_one_key_at_once() {
        for _ in 0..20 {
            let dir = tempfile::tempdir().unwrap();
            let (keys, one) = (AuthorityKeys::new(dir.path(), CLUSTER), authority());
            let start = Barrier::new(8);
            thread::scope(|scope| {
                for _ in 0..8 {
                    scope.spawn(|| {
                        start.wait();
                        keys.clone().write(&one).unwrap();
                    });
                }
            });
            assert!(keys.read(one.certificate()).unwrap().is_some());
            assert_eq!(fs::read_dir(dir.path().join(PKI)).unwrap().count(), 1);
        }
    }

    #[test]
    fn all_keys_of_authorities_are_deleted_and_no_other_file() {
        let dir = tempfile::tempdir().unwrap();
        let keys = AuthorityKeys::new(dir.path(), CLUSTER);
        assert_eq!(keys.delete_all().unwrap(), 0);
        keys.write(&authority()).unwrap();
        let others = ["authorities.pem", "key.pem"];
        for name in others.iter().chain(&[".authority-0.key.unfinished"]) {
            fs::write(keys.directory.join(name), "").unwrap();
        }
        assert_eq!(keys.delete_all().unwrap(), 2);
        let mut left = keys.files_named(|_| true).unwrap();
        left.sort();
        assert_eq!(left, others.map(|name| keys.directory.join(name)));
    }

    #[test]
    fn replaced_and_unused_keys_are_deleted_but_not_the_next_one() {
        let dir = tempfile::tempdir().unwrap();
        let keys = AuthorityKeys::new(dir.path(), CLUSTER);
        let first = authority();
        let [unused, signing] = [(); 2].map(|()| first.successor(NOW).unwrap());
        let next = signing.successor(NOW).unwrap();
        let all = [&first, &unused, &signing, &next];
        let left = || {
            let replaced = [first.certificate().clone()];
            keys.delete_replaced(&replaced, signing.certificate(), &signing.links()[0])
                .unwrap();
            all.map(|one| keys.read(one.certificate()).unwrap().is_some())
        };
        for one in [&first, &unused, &next] {
            keys.write(one).unwrap();
        }
        assert_eq!(left(), [false, true, false, true]);
        keys.write(&signing).unwrap();
        assert_eq!(left(), [false, false, true, true]);
    }

    #[test]
    fn a_damaged_key_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let keys = AuthorityKeys::new(dir.path(), CLUSTER);
        let one = authority();
        keys.write(&one).unwrap();
        let mixed = authority().key_pem() + one.ca_pem();
        fs::write(keys.path(one.certificate()), mixed).unwrap();
        let read = keys.read(one.certificate());
        assert!(matches!(read, Err(AuthorityKeyError::Authority { .. })));
    }

    #[test]
    fn the_authority_that_issued_a_certificate_renews_it() {
        let dir = tempfile::tempdir().unwrap();
        let keys = AuthorityKeys::new(dir.path(), CLUSTER);
        let [first, second] = [(); 2].map(|()| authority());
        let day = Duration::from_secs(24 * 60 * 60);
        let issued = first.issue_client(Role::Admin, "a", NOW, day).unwrap();
        let old = CertificateDer::from_pem_slice(issued.cert_pem.as_bytes()).unwrap();
        assert!(
            keys.renew(&old, &[], NOW).unwrap().is_none(),
            "no directory"
        );
        keys.write(&second).unwrap();
        assert!(keys.renew(&old, &[], NOW).unwrap().is_none(), "another key");
        keys.write(&first).unwrap();
        let renewed = keys.renew(&old, &[], NOW).unwrap().unwrap();
        let renewed = CertificateDer::from_pem_slice(renewed.as_bytes()).unwrap();
        let (renewed, old) = (Certificate::parse(&renewed), Certificate::parse(&old));
        assert!(renewed.unwrap().not_after > old.unwrap().not_after);
    }
}
