//! What a client with a CA made by hand has learned from its cluster: the authority that signs for invited nodes, and
//! their addresses (ADR 31).
//!
//! The user's files never change. Two further files are beside the CA file or, if that place is not writable, in the
//! user's directory for state. Their names are derived from the cluster and the configured CAs, so nothing that was
//! learned counts after these were replaced.

use crate::atomic_file;
use crate::endpoint::Endpoint;
use crate::tls::TlsFiles;
use hosts::Sha256;
use identity::pem_files::{read_certificates, to_pem};
use identity::uri_name::ClusterId;
use identity::x509::Certificate;
use rustls::RootCertStore;
use rustls_pki_types::CertificateDer;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

/// The learned files for one cluster and one CA file. All functions block on the disk.
#[derive(Clone, Debug)]
pub(crate) struct Learned {
    configured: Vec<CertificateDer<'static>>,
    /// The start of the names of the files.
    stem: String,
    /// Their directories. The first is preferred for new files, and a later one for reading.
    places: Vec<Place>,
}

#[derive(Clone, Debug)]
struct Place {
    directory: PathBuf,
    /// Whose files count, if others may be able to create files here, as in `/tmp`.
    owners: Option<Vec<u32>>,
}

const AUTHORITIES: &str = "ca.pem";
const NODES: &str = "nodes.txt";

impl Learned {
    /// The files of a client of `cluster` whose CA file has the `configured` certificates.
    pub(crate) fn new(
        files: TlsFiles<'_>,
        configured: Vec<CertificateDer<'static>>,
        cluster: ClusterId,
    ) -> Self {
        let mut hash = Sha256::of(format!("{cluster}{}", to_pem(&configured))).to_string();
        hash.truncate(16);
        let own = [Some(files.ca), files.key].into_iter().flatten();
        let owners = own.filter_map(|path| Some(fs::metadata(path).ok()?.uid()));
        // A pipe has no directory.
        let ca = fs::canonicalize(files.ca).ok().filter(|ca| ca.is_file());
        let beside = ca.map(|ca| Place {
            directory: atomic_file::directory(&ca).to_owned(),
            owners: Some(owners.chain([0]).collect()),
        });
        let state = files.state.map(|directory| Place {
            directory: directory.to_owned(),
            owners: None,
        });
        Self {
            configured,
            stem: format!("cluster-{hash}"),
            places: beside.into_iter().chain(state).collect(),
        }
    }

    /// The learned authority, with the file that has it after the configured ones. A damaged file is ignored, and
    /// written again by the next command.
    pub(crate) fn authority(&self) -> Option<(PathBuf, CertificateDer<'static>)> {
        let path = self.find(AUTHORITIES)?;
        let mut all = read_certificates(&path).ok()?;
        let learned = all.pop().filter(is_usable)?;
        (all == self.configured).then_some((path, learned))
    }

    /// The learned addresses.
    pub(crate) fn nodes(&self) -> Vec<Endpoint> {
        let text = self.find(NODES).map(fs::read_to_string);
        let text = text.and_then(Result::ok).unwrap_or_default();
        text.lines().filter_map(|line| line.parse().ok()).collect()
    }

    /// The newest of the cluster's `authorities`, if it is missing in the CA file and was added to one that is there.
    /// After the user has replaced a stolen CA, the cluster still lists what was added to that one.
    pub(crate) fn missing<'a>(
        &self,
        authorities: &'a [CertificateDer<'static>],
    ) -> Option<&'a CertificateDer<'static>> {
        let key = |der: &CertificateDer<'_>| Certificate::parse(der).ok().map(|ca| ca.public_key);
        let known: Vec<_> = self.configured.iter().filter_map(key).collect();
        let is_known = |der| key(der).is_some_and(|key| known.contains(&key));
        let (newest, earlier) = authorities.split_last()?;
        (!is_known(newest) && earlier.iter().any(is_known) && is_usable(newest)).then_some(newest)
    }

    /// Writes the files whose content differs.
    ///
    /// # Errors
    /// No directory is writable.
    pub(crate) fn store(
        &self,
        authority: &CertificateDer<'static>,
        nodes: &[Endpoint],
    ) -> io::Result<()> {
        if self.authority().is_none_or(|(_, old)| old != *authority) {
            let all = self.configured.iter().chain([authority]);
            self.write(AUTHORITIES, &to_pem(all))?;
        }
        if self.nodes() != nodes {
            let lines: String = nodes.iter().map(|node| format!("{node}\n")).collect();
            self.write(NODES, &lines)?;
        }
        Ok(())
    }

    fn find(&self, file: &str) -> Option<PathBuf> {
        let mut places = self.places.iter().rev();
        let place = places.find(|place| place.has(&self.path(place, file)))?;
        Some(self.path(place, file))
    }

    fn write(&self, file: &str, text: &str) -> io::Result<()> {
        let has_it = |place: &Place| place.has(&self.path(place, file));
        let first = self.places.iter().rposition(has_it).unwrap_or(0);
        let mut result = Err(io::Error::other("there is no directory for it"));
        for place in self.places.iter().skip(first) {
            result = result.or_else(|_| place.write(&self.path(place, file), text));
        }
        result
    }

    fn path(&self, place: &Place, file: &str) -> PathBuf {
        place.directory.join(format!("{}-{file}", self.stem))
    }
}

impl Place {
    /// Whether the file exists, and counts.
    fn has(&self, path: &Path) -> bool {
        fs::symlink_metadata(path).is_ok_and(|file| {
            let owners = self.owners.as_ref();
            file.is_file() && owners.is_none_or(|owners| owners.contains(&file.uid()))
        })
    }

    fn write(&self, path: &Path, text: &str) -> io::Result<()> {
        let foreign = || io::Error::other(format!("{} is no file of the user", path.display()));
        if fs::symlink_metadata(path).is_ok() && !self.has(path) {
            return Err(foreign());
        }
        let mut missing = DirBuilder::new();
        missing
            .recursive(true)
            .mode(0o700)
            .create(&self.directory)?;
        atomic_file::replace(path, text.as_bytes())??;
        if !self.has(path) {
            // This user owns neither the CA file nor the key.
            fs::remove_file(path)?;
            return Err(foreign());
        }
        Ok(())
    }
}

fn is_usable(authority: &CertificateDer<'_>) -> bool {
    RootCertStore::empty().add(authority.clone()).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Timestamp;
    use identity::issue::Authority;
    use std::slice;

    const CLUSTER: ClusterId = ClusterId::from_u128(7);

    fn authority() -> CertificateDer<'static> {
        let authority = Authority::new(CLUSTER, Timestamp::from_millis(1_795_197_600_000));
        authority.unwrap().certificate().clone()
    }

    /// The files of a client in `dir` with this CA.
    fn learned(dir: &Path, ca: &CertificateDer<'static>, cluster: ClusterId) -> Learned {
        let (path, state) = (dir.join("ca.pem"), dir.join("state"));
        fs::write(&path, to_pem([ca])).unwrap();
        let files = TlsFiles {
            cert: None,
            key: None,
            ca: &path,
            state: Some(&state),
        };
        Learned::new(files, vec![ca.clone()], cluster)
    }

    #[test]
    fn what_was_learned_counts_only_for_its_cluster_and_its_ca() {
        let dir = tempfile::tempdir().unwrap();
        let [own, added, replacement] = [(); 3].map(|()| authority());
        let nodes = ["[fd00::1]:2".parse().unwrap()];
        let first = learned(dir.path(), &own, CLUSTER);
        let of_cluster = [own.clone(), added.clone()];
        assert_eq!(first.missing(&of_cluster), Some(&added));
        assert_eq!(first.missing(slice::from_ref(&own)), None);
        first.store(&added, &nodes).unwrap();
        assert_eq!(first.authority().unwrap().1, added);
        assert_eq!(first.nodes(), nodes);

        let other_cluster = learned(dir.path(), &own, ClusterId::from_u128(8));
        let replaced = learned(dir.path(), &replacement, CLUSTER);
        for other in [&other_cluster, &replaced] {
            assert_eq!((other.authority(), other.nodes()), (None, Vec::new()));
        }
        assert_eq!(replaced.missing(&of_cluster), None);
    }

    #[test]
    fn a_damaged_file_is_ignored_and_written_again() {
        let dir = tempfile::tempdir().unwrap();
        let (files, added) = (learned(dir.path(), &authority(), CLUSTER), authority());
        files.store(&added, &[]).unwrap();
        let (path, _) = files.authority().unwrap();
        fs::write(&path, "-----BEGIN CERTIFICATE-----").unwrap();
        assert_eq!(files.authority(), None);
        files.store(&added, &[]).unwrap();
        assert_eq!(files.authority(), Some((path, added)));
    }

    #[test]
    fn the_file_of_another_user_is_neither_trusted_nor_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let mut files = learned(dir.path(), &authority(), CLUSTER);
        let [foreign, added] = [(); 2].map(|()| authority());
        files.store(&foreign, &[]).unwrap();
        let (beside, _) = files.authority().unwrap();
        files.places.first_mut().unwrap().owners = Some(Vec::new());
        assert_eq!(files.authority(), None);
        files.store(&added, &[]).unwrap();
        let (path, found) = files.authority().unwrap();
        assert!(path.starts_with(dir.path().join("state")), "{path:?}");
        assert_eq!(found, added);
        assert_eq!(read_certificates(&beside).unwrap().last(), Some(&foreign));
    }
}
