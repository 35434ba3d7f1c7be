//! Certificates, the identities in them, and TLS for nodes.
//!
//! A certificate names its owner with a URI, `router-hosts://CLUSTER/ROLE/NAME` ([`uri_name`]). [`tls`] checks a node's
//! own files and verifies its peers. [`issue`] is the certificate authority (CA) of a cluster, and [`join_token`] the
//! text with which new nodes and clients join it. [`new_file`] replaces keys and other files atomically.

#![forbid(unsafe_code)]

pub mod clock;
pub mod issue;
pub mod join_token;
pub mod new_file;
pub mod pem_files;
pub mod recovery_key;
pub mod renewal;
pub mod revocation;
pub mod router_key;
pub mod ssh;
pub mod tls;
pub mod uri_name;
pub mod x509;

pub use pem_files::TlsFiles;
pub use x509::InvalidCertificate;
