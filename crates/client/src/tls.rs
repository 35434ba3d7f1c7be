//! TLS connections to a node, and their errors.
//!
//! TLS 1.3 with ring, and HTTP/2 (ALPN). The node's certificate must be valid for the host of the endpoint. In TLS 1.3,
//! the client's handshake ends before the node has checked the client certificate, so a rejection may arrive with the
//! first bytes; `NodeStream` records it.

mod errors;
mod preflight;
mod stream;

pub(crate) use errors::Refusal;
pub use preflight::UnusableCertificate;
pub(crate) use stream::{NodeStream, TlsOutcome, tls_error};

use super::endpoint::Endpoint;
use super::learned::Learned;
use hosts::{Actor, Sha256, Timestamp};
use identity::InvalidCertificate;
use identity::clock::{Clock, SystemClock};
use identity::pem_files::{FILE_BYTES_MAX, PemFileError, read_certificates, read_key};
use identity::tls::{TlsTime, is_of_cluster, leads_to};
use identity::uri_name::{Caller, ClusterId};
use identity::x509::Certificate;
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, pem};
use std::io;
use std::path::{Path, PathBuf};
use std::slice;
use std::sync::Arc;
use thiserror::Error;
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// The client's certificate, key and CAs, loaded once.
pub struct Tls {
    config: Arc<ClientConfig>,
    own: Option<OwnCertificate>,
    roots: Arc<RootCertStore>,
    authorities: Vec<Authority>,
    /// `None` without an identity: it names the cluster.
    learned: Option<Learned>,
    /// What certificates are checked against: root changes hosts also on a router whose clock is not set.
    time: Arc<TlsTime>,
}

/// A CA that the client trusts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Authority {
    /// The SHA-256 of its certificate.
    pub fingerprint: Sha256,
    /// Start of its validity.
    pub not_before: Timestamp,
    /// End of its validity.
    pub not_after: Timestamp,
    /// Whether its path length is 0.
    pub forbids_intermediates: bool,
}

/// The client certificate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnCertificate {
    /// Its file.
    pub path: PathBuf,
    /// Its identity: the first URI among its alternative names, normally `router-hosts://CLUSTER/ROLE/NAME`.
    pub identity: Option<String>,
    /// Start of its validity.
    pub not_before: Timestamp,
    /// End of its validity.
    pub not_after: Timestamp,
    /// The certificate and its intermediate CAs.
    chain: Vec<CertificateDer<'static>>,
}

/// Paths of certificate, key and CAs.
#[derive(Copy, Clone, Debug)]
pub(crate) struct TlsFiles<'a> {
    /// The client certificate, followed by intermediate CAs, if any.
    pub(crate) cert: Option<&'a Path>,
    /// The key of the certificate. Other users may be able to read it: `config check` only warns about that.
    pub(crate) key: Option<&'a Path>,
    /// One or more CA certificates.
    pub(crate) ca: &'a Path,
    /// The user's directory for a learned CA.
    pub(crate) state: Option<&'a Path>,
}

/// Why the TLS files cannot be used.
#[derive(Debug, Error)]
pub(crate) enum TlsFileError {
    #[error("cannot read the {what} {path}")]
    Read {
        what: &'static str,
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    #[error("the {what} {path} is larger than {FILE_BYTES_MAX} bytes")]
    TooLarge { what: &'static str, path: PathBuf },
    #[error("the {what} {path} is not PEM")]
    Pem {
        what: &'static str,
        path: PathBuf,
        #[source]
        cause: pem::Error,
    },
    #[error("there is no {what} in {path}")]
    Empty { what: &'static str, path: PathBuf },
    #[error("the {what} {path} cannot be used")]
    Unusable {
        what: &'static str,
        path: PathBuf,
        #[source]
        cause: rustls::Error,
    },
    #[error("the client certificate {path} cannot be read as X.509")]
    X509 {
        path: PathBuf,
        #[source]
        cause: InvalidCertificate,
    },
    #[error("the key {key} is not that of the certificate {cert}")]
    Mismatch { cert: PathBuf, key: PathBuf },
    #[error("there is a client {present}, and no client {absent}")]
    Half {
        present: &'static str,
        absent: &'static str,
    },
}

impl TlsFileError {
    /// The error of a file that should contain `what`.
    fn of_file(what: &'static str, path: &Path, error: PemFileError) -> Self {
        let path = path.to_owned();
        match error {
            PemFileError::Read(cause) => Self::Read { what, path, cause },
            PemFileError::TooLong => Self::TooLarge { what, path },
            PemFileError::Pem(cause) => Self::Pem { what, path, cause },
            PemFileError::MissingItem => Self::Empty { what, path },
        }
    }
}

impl Tls {
    /// Reads the files. Without certificate and key, the node rejects the connection.
    pub(crate) fn load(files: TlsFiles<'_>) -> Result<Self, TlsFileError> {
        Self::load_with(files, Arc::new(SystemClock))
    }

    fn load_with(files: TlsFiles<'_>, clock: Arc<dyn Clock>) -> Result<Self, TlsFileError> {
        let certificates = |what, path: &Path| {
            read_certificates(path).map_err(|error| TlsFileError::of_file(what, path, error))
        };
        let configured = certificates("CA", files.ca)?;
        let chain = match (files.cert, files.key) {
            (Some(cert), Some(_)) => certificates("client certificate", cert)?,
            _ => Vec::new(),
        };
        let learned = cluster_of(&chain).map(|id| Learned::new(files, configured.clone(), id));
        let added = learned.as_ref().and_then(Learned::authority);
        let mut roots = RootCertStore::empty();
        let (mut authorities, mut cas) = (Vec::new(), Vec::new());
        for certificate in configured.into_iter().chain(added.map(|(_, der)| der)) {
            // An unreadable one fails below.
            let parsed = Certificate::parse(&certificate).ok();
            authorities.extend(parsed.as_ref().map(|ca| Authority::of(&certificate, ca)));
            cas.extend(parsed);
            roots
                .add(certificate)
                .map_err(|cause| TlsFileError::Unusable {
                    what: "CA",
                    path: files.ca.to_owned(),
                    cause,
                })?;
        }
        let roots = Arc::new(roots);
        let parsed = chain.iter().filter_map(|one| Certificate::parse(one).ok());
        let parsed: Vec<_> = parsed.collect();
        let time = Arc::new(TlsTime::new(clock, &parsed, &cas));
        let provider = identity::tls::crypto_provider();
        let builder = ClientConfig::builder_with_details(provider, time.clone())
            .with_protocol_versions(&[&rustls::version::TLS13])
            .expect("ring has the cipher suites of TLS 1.3")
            .with_root_certificates(Arc::clone(&roots));
        let (mut config, own) = match (files.cert, files.key) {
            (Some(cert), Some(key)) => {
                let own = OwnCertificate::of(cert, &chain)?;
                let private = read_key(key)
                    .map_err(|error| TlsFileError::of_file("client key", key, error))?;
                let config = builder
                    .with_client_auth_cert(chain, private)
                    .map_err(|cause| unusable_pair(cert, key, cause))?;
                (config, Some(own))
            }
            (None, None) => (builder.with_no_client_auth(), None),
            (Some(_), None) => return Err(half("certificate", "key")),
            (None, Some(_)) => return Err(half("key", "certificate")),
        };
        config.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Self {
            config: Arc::new(config),
            own,
            roots,
            authorities,
            learned,
            time,
        })
    }

    /// The files with what the client has learned about its cluster.
    pub(crate) fn learned(&self) -> Option<&Learned> {
        self.learned.as_ref()
    }

    /// The cluster in the client certificate.
    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        cluster_of(&self.own.as_ref()?.chain)
    }

    /// The time that certificates are checked against, in whole seconds: that of this machine's clock, if it is set.
    pub(crate) fn now(&self) -> Timestamp {
        let seconds = self.time.now().as_millis() / 1000;
        Timestamp::from_millis(seconds.saturating_mul(1000))
    }

    /// The client certificate, if one is configured.
    pub fn own(&self) -> Option<&OwnCertificate> {
        self.own.as_ref()
    }

    /// Checks whether nodes with this CA would accept the client certificate, by this machine's clock and without a
    /// call.
    ///
    /// # Errors
    /// The reason why they would reject it. Without a client certificate the result is `Ok`.
    pub fn check_own(&self) -> Result<(), UnusableCertificate> {
        match &self.own {
            Some(own) => preflight::check(own, &own.chain, &self.roots, self.now()),
            None => Ok(()),
        }
    }

    /// Whether the certificate `pem` can replace the client certificate: it has the same key, and nodes with this CA
    /// accept it.
    pub(crate) fn accepts_renewed(&self, pem: &str) -> bool {
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
        let (Some(own), Some(chain)) = (&self.own, chain.ok().filter(|chain| !chain.is_empty()))
        else {
            return false;
        };
        let key = |one: &OwnCertificate| one.parsed().map(|one| one.public_key);
        OwnCertificate::of(&own.path, &chain).is_ok_and(|renewed| {
            key(&renewed) == key(own)
                && preflight::check(&renewed, &chain, &self.roots, self.now()).is_ok()
        })
    }

    /// The CAs that the nodes' certificates must be signed by, in the order of the file, then a learned one.
    pub fn authorities(&self) -> &[Authority] {
        &self.authorities
    }

    /// Performs the TLS handshake. The receiver gets a message with the first bytes of the node; it fails if the
    /// connection ends without any.
    pub(crate) async fn connect(
        &self,
        endpoint: &Endpoint,
        stream: TcpStream,
    ) -> Result<(NodeStream, oneshot::Receiver<()>), ConnectError> {
        // Calls are small, and should not wait for more data. If this fails, they are only slower.
        stream.set_nodelay(true).ok();
        match TlsConnector::from(Arc::clone(&self.config))
            .connect(endpoint.name(), stream)
            .await
        {
            Ok(stream) if speaks_http2(&stream) => Ok(NodeStream::new(stream)),
            Ok(_) => Err(ConnectError::Refused(Refusal::NotANode)),
            Err(cause) => Err(match tls_error(&cause) {
                Some(error) => ConnectError::Refused(self.refusal(error)),
                None => ConnectError::Unreachable(cause),
            }),
        }
    }

    /// Explains a TLS error.
    pub(crate) fn refusal(&self, error: &rustls::Error) -> Refusal {
        Refusal::of(error, self.own(), self.now())
    }
}

/// Why a TLS connection failed.
#[derive(Debug, Error)]
pub(crate) enum ConnectError {
    /// The TCP connection broke.
    #[error("cannot be reached")]
    Unreachable(#[source] io::Error),
    /// One side rejected the other.
    #[error("TLS failed")]
    Refused(#[source] Refusal),
}

fn cluster_of(chain: &[CertificateDer<'_>]) -> Option<ClusterId> {
    Some(Caller::from_certificate(chain.first()?).ok()?.cluster)
}

fn speaks_http2(stream: &TlsStream<TcpStream>) -> bool {
    stream.get_ref().1.alpn_protocol() == Some(b"h2")
}

impl Authority {
    fn of(certificate: &CertificateDer<'_>, parsed: &Certificate) -> Self {
        Self {
            fingerprint: Sha256::of(certificate),
            not_before: parsed.not_before,
            not_after: parsed.not_after,
            forbids_intermediates: parsed.forbids_intermediates,
        }
    }
}

impl OwnCertificate {
    fn of(path: &Path, chain: &[CertificateDer<'static>]) -> Result<Self, TlsFileError> {
        let first = chain
            .first()
            .expect("a file without certificates is refused when it is read");
        let certificate = Certificate::parse(first).map_err(|cause| TlsFileError::X509 {
            path: path.to_owned(),
            cause,
        })?;
        Ok(Self {
            path: path.to_owned(),
            identity: certificate.uris.into_iter().next(),
            not_before: certificate.not_before,
            not_after: certificate.not_after,
            chain: chain.to_vec(),
        })
    }

    /// Its role and name; `None` if it has no identity.
    pub(crate) fn actor(&self) -> Option<Actor> {
        Some(Caller::of(&self.parsed()?).ok()?.actor())
    }

    /// Whether the cluster has issued it, and renews it.
    pub(crate) fn is_renewable(&self) -> bool {
        self.parsed().is_some_and(|own| own.is_renewable)
    }

    /// Whether it is of the cluster's own authority, the last of the `open` ones, or of one that this has replaced.
    pub(crate) fn is_of_cluster(&self, open: &[CertificateDer<'_>]) -> bool {
        is_of_cluster(&self.chain, open)
    }

    /// Whether this CA has signed it itself, and not through a link.
    pub(crate) fn is_signed_by(&self, authority: &CertificateDer<'_>) -> bool {
        leads_to(
            self.chain.get(..1).unwrap_or_default(),
            slice::from_ref(authority),
        )
    }

    fn parsed(&self) -> Option<Certificate> {
        Certificate::parse(self.chain.first()?).ok()
    }
}

fn unusable_pair(cert: &Path, key: &Path, cause: rustls::Error) -> TlsFileError {
    match cause {
        rustls::Error::InconsistentKeys(_) => TlsFileError::Mismatch {
            cert: cert.to_owned(),
            key: key.to_owned(),
        },
        cause => TlsFileError::Unusable {
            what: "client key",
            path: key.to_owned(),
            cause,
        },
    }
}

fn half(present: &'static str, absent: &'static str) -> TlsFileError {
    TlsFileError::Half { present, absent }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Role;
    use identity::issue::Authority as Ca;
    use identity::uri_name::ClusterId;
    use std::fs;
    use std::time::Duration;

    /// The clock of a router after a power cut.
    #[derive(Debug)]
    struct NotSet;

    impl Clock for NotSet {
        fn now(&self) -> Timestamp {
            Timestamp::default()
        }

        fn seed(&self) -> u128 {
            0
        }
    }

    #[test]
    fn a_client_certificate_counts_before_the_clock_is_set() {
        let dir = tempfile::tempdir().unwrap();
        let created = SystemClock.now();
        let ca = Ca::new(ClusterId::from_u128(7), created).unwrap();
        let day = Duration::from_secs(24 * 60 * 60);
        let issued = ca.issue_client(Role::Admin, "root", created, day).unwrap();
        let [cert, key, ca_file] =
            ["cert.pem", "key.pem", "ca.pem"].map(|name| dir.path().join(name));
        fs::write(&cert, issued.cert_pem).unwrap();
        fs::write(&key, issued.key_pem).unwrap();
        fs::write(&ca_file, ca.ca_pem()).unwrap();
        let files = TlsFiles {
            cert: Some(&cert),
            key: Some(&key),
            ca: &ca_file,
            state: None,
        };
        let tls = Tls::load_with(files, Arc::new(NotSet)).unwrap();
        tls.check_own().unwrap();
        assert!(tls.now() > Timestamp::default());
    }
}
