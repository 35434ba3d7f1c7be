//! TLS configuration of a node: TLS 1.3 with certificates on both sides, all of one cluster.
//!
//! [`Tls::load`] checks all files before a port is bound, so an error names the file; a peer that refuses a certificate
//! cannot explain why. Nodes do not compare host names: a peer is identified by the identity in its certificate
//! ([`crate::uri_name`]), signed by a CA of the CA file. Dates are compared with the node's [`Clock`], or with a floor
//! if that is not set yet (`time`). Sessions are not resumed: every new connection verifies the certificates again.

use std::fmt;
use std::future::ready;
use std::path::PathBuf;
use std::sync::Arc;

use hosts::Timestamp;
use rustls::client::Resumption;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::server::{NoServerSessionStorage, VerifierBuilderError, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::{CertificateError, ClientConfig, RootCertStore, ServerConfig, version};
use rustls_pki_types::CertificateDer;
use thiserror::Error;

pub mod join;
mod own_files;
mod server_name;
mod time;
mod verify;

pub use time::TlsTime;
pub use verify::{ForeignCluster, WrongPeer, is_of_cluster, leads_to};

use crate::clock::Clock;
use crate::revocation::{NoRevocation, Revocation, Revoked};
use crate::uri_name::{Caller, InvalidIdentity, Peer};
use crate::x509::Certificate;
use crate::{InvalidCertificate, TlsFiles, pem_files};
use own_files::Roots;
use verify::{CallerVerifier, PeerVerifier};

/// The cryptography of all TLS connections, also of those to other servers.
#[expect(
    deprecated,
    reason = "aws-lc-rs does not fit into the binary for routers; Cargo.toml has the sizes"
)]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// A checked certificate with its private key, and the CAs that peers must be signed by.
pub struct Tls {
    own: Arc<Caller>,
    certificate: CertificateDer<'static>,
    /// Our certificate, and its intermediate certificates.
    chain: Vec<CertificateDer<'static>>,
    not_after: Timestamp,
    server: Arc<ServerConfig>,
    key: Arc<SingleCertAndKey>,
    roots: Arc<RootCertStore>,
    provider: Arc<CryptoProvider>,
    time: Arc<TlsTime>,
    revocation: Arc<dyn Revocation>,
}

impl Tls {
    /// Reads the files and checks them: they are PEM, only the owner can read the key, the key matches the certificate,
    /// the certificate has one identity, is valid now, is signed by a valid CA, and its extended key usage permits what
    /// its identity does. Blocks on the disk.
    ///
    /// # Errors
    /// [`TlsError`] names the file, the problem and the next step.
    pub fn load(files: &TlsFiles, clock: Arc<dyn Clock>) -> Result<Self, TlsError> {
        Self::load_with(files, clock, Arc::new(NoRevocation))
    }

    /// As [`Tls::load`]. Connections with certificates that `revocation` names fail.
    ///
    /// # Errors
    /// As [`Tls::load`].
    pub fn load_with(
        files: &TlsFiles,
        clock: Arc<dyn Clock>,
        revocation: Arc<dyn Revocation>,
    ) -> Result<Self, TlsError> {
        let provider = crypto_provider();
        let key = pem_files::read_node_key(&files.key)?;
        let chain = pem_files::read_node_certificates(&files.cert)?;
        let mut cas = pem_files::read_node_certificates(&files.ca)?;

        let parsed_chain = own_files::parse(&files.cert, &chain)?;
        let mut parsed_cas = own_files::parse(&files.ca, &cas)?;
        if let Some(path) = &files.more_cas {
            let more = pem_files::read_optional_certificates(path)?;
            parsed_cas.extend(own_files::parse(path, &more)?);
            cas.extend(more);
        }
        let time = Arc::new(TlsTime::new(clock, &parsed_chain, &parsed_cas));
        let now = time.now();
        let own = own_files::identity_and_dates(files, &parsed_chain, now)?;
        let roots = own_files::valid_roots(files, cas, &parsed_cas, now)?;
        let not_after = roots.end_of(&own).min(own.not_after);
        let caller = own.caller;
        let Roots {
            valid, out_of_date, ..
        } = roots;
        let roots = Arc::new(valid);
        let key = own_files::pair(files, chain, key, &provider)?;
        let callers = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone())
            .build()
            .map_err(TlsError::Verifier)?;
        own_files::trust(files, &caller, &key, &*callers, &roots, &provider, now).map_err(
            |error| {
                match (error, out_of_date) {
                    // The missing CA may be the one that is out of date.
                    (TlsError::Untrusted { .. }, Some(of_time)) => of_time,
                    (error, _) => error,
                }
            },
        )?;

        let certificate = key
            .end_entity_cert()
            .expect("a file without certificates is refused when it is read")
            .clone()
            .into_owned();
        let chain = key.cert.clone();
        let key = Arc::new(SingleCertAndKey::from(key));
        let mut server = ServerConfig::builder_with_details(provider.clone(), time.clone())
            .with_protocol_versions(&[&version::TLS13])
            .map_err(TlsError::Setup)?
            .with_client_cert_verifier(Arc::new(CallerVerifier::new(
                callers,
                &provider,
                caller.cluster,
                Arc::clone(&revocation),
            )))
            .with_cert_resolver(key.clone());
        server.alpn_protocols = vec![HTTP2.to_vec()];
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;

        Ok(Self {
            own: Arc::new(caller),
            certificate,
            chain,
            not_after,
            server: Arc::new(server),
            key,
            roots,
            provider,
            time,
            revocation,
        })
    }

    /// The identity in our certificate.
    pub fn own(&self) -> &Arc<Caller> {
        &self.own
    }

    /// Our certificate.
    pub fn certificate(&self) -> &CertificateDer<'static> {
        &self.certificate
    }

    /// Our certificate, followed by its intermediate certificates.
    pub fn chain(&self) -> &[CertificateDer<'static>] {
        &self.chain
    }

    /// Whether the cluster has issued our certificate, and has replaced that CA since.
    pub fn has_replaced_issuer(&self) -> bool {
        let open = self.revocation.open_authorities();
        !open.is_empty()
            && !leads_to(&self.chain, &open)
            && Certificate::parse(&self.certificate).is_ok_and(|own| own.is_renewable)
    }

    /// The earliest end of validity among our certificate, the intermediate certificates and the CA.
    pub fn not_after(&self) -> Timestamp {
        self.not_after
    }

    /// The time that certificates are checked against: that of the clock, if it is set.
    pub fn now(&self) -> Timestamp {
        self.time.now()
    }

    /// The time that the ends of tokens and invitations are checked against. Without a set clock it is not before `known`.
    pub fn time_of_day(&self, known: Timestamp) -> Timestamp {
        self.time.time_of_day(known)
    }

    /// Tells which certificates are revoked.
    pub fn revocation(&self) -> &Arc<dyn Revocation> {
        &self.revocation
    }

    /// Completes when the certificate of a peer is revoked. `chain` is what the handshake has verified; without a
    /// certificate, the result completes at once.
    pub fn revoked(&self, chain: Option<&[CertificateDer<'_>]>) -> Revoked {
        let own = chain.and_then(<[_]>::first);
        let own = own.and_then(|own| Certificate::parse(own).ok());
        match own.and_then(|own| Some((Caller::of(&own).ok()?, own.key_hash()))) {
            Some((caller, key)) => {
                let chain = chain
                    .into_iter()
                    .flatten()
                    .map(|one| one.clone().into_owned());
                self.revocation
                    .revoked(caller.actor(), key, chain.collect())
            }
            None => Box::pin(ready(())),
        }
    }

    /// Checks that the certificate belongs to the node in the configuration.
    ///
    /// # Errors
    /// [`TlsError::IdentityMismatch`] if it does not.
    pub fn check_identity(&self, files: &TlsFiles, expected: Peer) -> Result<(), TlsError> {
        if self.own.peer() == Some(expected) {
            return Ok(());
        }
        Err(TlsError::IdentityMismatch {
            path: files.cert.clone(),
            own: self.own.clone(),
            expected,
        })
    }

    /// Checks that the certificate contains the host of `address`, `host:port`. Clients compare it and reject the node
    /// without it; nodes do not, so the cluster forms in either case.
    ///
    /// # Errors
    /// [`TlsError::ServerNameMissing`] if it does not.
    pub fn check_server_name(&self, files: &TlsFiles, address: &str) -> Result<(), TlsError> {
        server_name::check(&files.cert, &self.certificate, address)
    }

    /// The configuration for incoming connections: the handshake fails without a certificate of our cluster.
    pub fn server(&self) -> Arc<ServerConfig> {
        self.server.clone()
    }

    /// The configuration for browsers and other HTTP clients: our certificate, and none of theirs.
    pub fn web_server(&self) -> Arc<ServerConfig> {
        let mut config =
            ServerConfig::builder_with_details(self.provider.clone(), self.time.clone())
                .with_protocol_versions(&[&version::TLS13])
                .expect("the server's configuration was built with the same provider and version")
                .with_no_client_auth()
                .with_cert_resolver(self.key.clone());
        config.alpn_protocols = vec![HTTP2.to_vec(), b"http/1.1".to_vec()];
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Arc::new(config)
    }

    /// The configuration for connections to `peer`. Any other server fails the handshake before it receives our
    /// certificate.
    pub fn client(&self, peer: Peer) -> Arc<ClientConfig> {
        let verifier = PeerVerifier::new(
            self.roots.clone(),
            &self.provider,
            peer,
            Arc::clone(&self.revocation),
        );
        self.client_with(Arc::new(verifier), HTTP2)
    }

    /// A client that presents our certificate, and offers one application protocol.
    fn client_with(&self, verifier: Arc<dyn ServerCertVerifier>, alpn: &[u8]) -> Arc<ClientConfig> {
        let mut config =
            ClientConfig::builder_with_details(self.provider.clone(), self.time.clone())
                .with_protocol_versions(&[&version::TLS13])
                .expect("the server's configuration was built with the same provider and version")
                .dangerous() // rustls requires this call for a custom verifier
                .with_custom_certificate_verifier(verifier)
                .with_client_cert_resolver(self.key.clone());
        config.alpn_protocols = vec![alpn.to_vec()];
        config.resumption = Resumption::disabled();
        config.enable_sni = false;
        Arc::new(config)
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Tls")
            .field("own", &self.own.to_string())
            .field("not_after", &self.not_after)
            .finish_non_exhaustive()
    }
}

/// The certificate files cannot be used. The text names the file, the problem and the next step.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum TlsError {
    /// A file cannot be read.
    #[error("cannot read {path}")]
    Read {
        path: PathBuf,
        #[source]
        cause: std::io::Error,
    },
    /// The file is too long for certificates or a key.
    #[error(
        "{path} is longer than {max} bytes, so it is not a certificate or key: correct the path"
    )]
    TooLong { path: PathBuf, max: u64 },
    /// Other users can read the private key.
    #[error(
        "other users can read the private key {path} (mode {mode:04o}): run `chmod 600 {path}`"
    )]
    KeyExposed { path: PathBuf, mode: u32 },
    /// The file is not valid PEM.
    #[error("{path} is not PEM or is damaged ({fault}): copy the file again")]
    Pem { path: PathBuf, fault: String },
    /// The file contains no certificate, or no usable key.
    #[error(
        "{path} contains no {needed} in PEM format: check that the configuration names the right file"
    )]
    MissingItem { path: PathBuf, needed: &'static str },
    /// A certificate in a file is malformed.
    #[error("certificate {position} in {path} is damaged: copy the file again")]
    Certificate {
        path: PathBuf,
        /// Its position in the file, from 1.
        position: usize,
        #[source]
        cause: InvalidCertificate,
    },
    /// The certificate has no identity, or an invalid one.
    #[error(
        "{path} does not name this node: create a certificate for it (docs/reference/external-ca.md)"
    )]
    Identity {
        path: PathBuf,
        #[source]
        cause: InvalidIdentity,
    },
    /// The certificate belongs to another node or to a client.
    #[error(
        "{path} is the certificate of {own}, but the configuration is for {expected}: use the certificate of this \
         node, or correct `[cluster] id` or `[node] name`"
    )]
    IdentityMismatch {
        path: PathBuf,
        own: Arc<Caller>,
        expected: Peer,
    },
    /// The certificate does not contain the host that clients call, which they compare.
    #[error(
        "{path} is not valid for the address of this node (`advertise`, else the one in `[cluster] initial`), so \
         clients would reject this node: create the certificate again with the alternative name {wanted} (it has: \
         {names})"
    )]
    ServerNameMissing {
        path: PathBuf,
        /// The missing name, as `DNS:name` or `IP:address`.
        wanted: String,
        /// The names in the certificate, joined by `, `, or `none`.
        names: String,
    },
    /// The certificate has expired.
    #[error(
        "{path} expired at {not_after}, and it is {now} now: renew the certificate (docs/reference/external-ca.md), or \
         correct the clock of this machine"
    )]
    Expired {
        path: PathBuf,
        not_after: Timestamp,
        /// The time by the clock.
        now: Timestamp,
    },
    /// The certificate is not valid yet.
    #[error(
        "{path} is not valid before {not_before}, and it is {now} now: correct the clock of this machine, or create \
         the certificate again"
    )]
    NotYetValid {
        path: PathBuf,
        not_before: Timestamp,
        /// The time by the clock.
        now: Timestamp,
    },
    /// The TLS library does not accept a certificate as a CA.
    #[error("{path} is not the certificate of a CA: use the `ca.pem` of this cluster")]
    Ca {
        path: PathBuf,
        #[source]
        cause: rustls::Error,
    },
    /// The key does not match the certificate.
    #[error(
        "{key} is not the key of {cert}: copy both files again from the folder where they were created"
    )]
    KeyMismatch { key: PathBuf, cert: PathBuf },
    /// The type of the key is not supported.
    #[error(
        "the key {path} cannot be used: create an ECDSA (P-256, P-384), Ed25519 or RSA key, the latter with at \
         least 2048 bits"
    )]
    Key {
        path: PathBuf,
        #[source]
        cause: rustls::Error,
    },
    /// No CA in the CA file has signed the certificate.
    #[error(
        "{cert} is not signed by a CA of {ca}: copy the `ca.pem` that belongs to this certificate; if it was issued \
         through intermediate certificates, append them to {cert}"
    )]
    Untrusted { cert: PathBuf, ca: PathBuf },
    /// The extended key usage does not permit what the identity does.
    #[error(
        "{cert} does not permit {usage}: create the certificate again with this extended key usage \
         (docs/reference/external-ca.md)"
    )]
    Purpose {
        cert: PathBuf,
        /// `serverAuth` or `clientAuth`.
        usage: &'static str,
    },
    /// The verification of the certificate fails for another reason.
    #[error(
        "{cert} cannot be verified with the CA in {ca}: create the certificate again (docs/reference/external-ca.md)"
    )]
    Chain {
        cert: PathBuf,
        ca: PathBuf,
        #[source]
        cause: rustls::Error,
    },
    /// The verifier of client certificates cannot be created.
    #[error("cannot set up the verification of client certificates")]
    Verifier(#[source] VerifierBuilderError),
    /// TLS 1.3 cannot be set up.
    #[error("cannot set up TLS 1.3")]
    Setup(#[source] rustls::Error),
}

impl TlsError {
    /// Whether only a date is wrong, of a certificate or of the clock. Such an error can disappear when the clock is
    /// set, so a service manager may restart the node. All others need a change of the files.
    pub fn is_expiry_or_clock(&self) -> bool {
        match self {
            Self::Expired { .. } | Self::NotYetValid { .. } => true,
            Self::Chain { cause, .. } => matches!(
                cause,
                rustls::Error::InvalidCertificate(
                    CertificateError::Expired
                        | CertificateError::ExpiredContext { .. }
                        | CertificateError::NotValidYet
                        | CertificateError::NotValidYetContext { .. }
                )
            ),
            Self::Read { .. }
            | Self::TooLong { .. }
            | Self::KeyExposed { .. }
            | Self::Pem { .. }
            | Self::MissingItem { .. }
            | Self::Certificate { .. }
            | Self::Identity { .. }
            | Self::IdentityMismatch { .. }
            | Self::ServerNameMissing { .. }
            | Self::Ca { .. }
            | Self::KeyMismatch { .. }
            | Self::Key { .. }
            | Self::Untrusted { .. }
            | Self::Purpose { .. }
            | Self::Verifier(_)
            | Self::Setup(_) => false,
        }
    }
}

/// The application protocol (ALPN, RFC 7301) of gRPC.
const HTTP2: &[u8] = b"h2";
