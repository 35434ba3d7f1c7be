//! Reads PEM files with a size limit.
//!
//! A node's private key must be readable by its owner only. Clients use [`read_key`], which does not check that.

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use pem::{EncodeConfig, LineEnding, Pem, encode_many_config};
use rustls_pki_types::pem::{self as pem_reader, PemObject};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use thiserror::Error;

use crate::tls::TlsError;

/// Paths of the certificate, its private key and the CAs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TlsFiles {
    /// This node's certificate, followed by the intermediate certificates up to the CA, if there are any.
    pub cert: PathBuf,
    /// The private key of the certificate: PKCS#8, SEC1 or PKCS#1, not encrypted, mode 0600 or stricter.
    pub key: PathBuf,
    /// The CAs that sign the certificates of this cluster: one, or two during a replacement.
    pub ca: PathBuf,
    /// A file with further CAs, which may be missing.
    pub more_cas: Option<PathBuf>,
}

/// Why a PEM file cannot be used. The caller names the file.
#[derive(Debug, Error)]
pub enum PemFileError {
    /// The file cannot be read.
    #[error("cannot read the file")]
    Read(#[from] std::io::Error),
    /// The file is too long for certificates or a key.
    #[error("the file is longer than {FILE_BYTES_MAX} bytes")]
    TooLong,
    /// The file is not valid PEM.
    #[error("the file is not PEM")]
    Pem(#[source] pem_reader::Error),
    /// The file contains no certificate, or no unencrypted key.
    #[error("the file contains no certificate, or no unencrypted key")]
    MissingItem,
}

/// Reads the certificates of a file, in order.
///
/// # Errors
/// When the file cannot be read, or contains no certificate.
pub fn read_certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, PemFileError> {
    parse_certificates(File::open(path)?)
}

/// As [`read_certificates`], for an open file.
///
/// # Errors
/// As there.
pub fn parse_certificates(file: impl Read) -> Result<Vec<CertificateDer<'static>>, PemFileError> {
    let bytes = read(file)?;
    let certificates: Vec<_> = CertificateDer::pem_slice_iter(&bytes)
        .collect::<Result<_, _>>()
        .map_err(PemFileError::Pem)?;
    if certificates.is_empty() {
        return Err(PemFileError::MissingItem);
    }
    Ok(certificates)
}

/// The certificates as PEM, in order.
pub fn to_pem<'a>(certificates: impl IntoIterator<Item = &'a CertificateDer<'a>>) -> String {
    let pem = |der: &CertificateDer<'_>| Pem::new("CERTIFICATE", der.to_vec());
    let all: Vec<_> = certificates.into_iter().map(pem).collect();
    encode_many_config(&all, EncodeConfig::new().set_line_ending(LineEnding::LF))
}

/// Reads a private key, and does not check the permissions of its file.
///
/// # Errors
/// When the file cannot be read, or contains no unencrypted key.
pub fn read_key(path: &Path) -> Result<PrivateKeyDer<'static>, PemFileError> {
    parse_key(File::open(path)?)
}

/// Reads the certificates of a node, as [`read_certificates`].
pub(super) fn read_node_certificates(
    path: &Path,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    read_certificates(path).map_err(|error| tls_error(path, error, "certificate"))
}

/// Reads the certificates of a file that may be missing: then there are none.
pub(super) fn read_optional_certificates(
    path: &Path,
) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    match read_certificates(path) {
        Err(PemFileError::Read(cause)) if cause.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        read => read.map_err(|error| tls_error(path, error, "certificate")),
    }
}

/// Reads the private key of a node. A file that other users can access is an error.
pub(super) fn read_node_key(path: &Path) -> Result<PrivateKeyDer<'static>, TlsError> {
    let error = |error| tls_error(path, error, "unencrypted private key");
    let file = File::open(path).map_err(|cause| error(cause.into()))?;
    let metadata = file.metadata().map_err(|cause| error(cause.into()))?;
    let mode = metadata.permissions().mode() & 0o7777;
    if mode & 0o077 != 0 {
        return Err(TlsError::KeyExposed {
            path: path.to_owned(),
            mode,
        });
    }
    parse_key(file).map_err(error)
}

/// Maximum size of a PEM file. It holds a hundred certificates, and a wrong path cannot exhaust the memory.
pub const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// As [`read_key`], for an open file.
///
/// # Errors
/// As there.
pub fn parse_key(file: impl Read) -> Result<PrivateKeyDer<'static>, PemFileError> {
    PrivateKeyDer::from_pem_slice(&read(file)?).map_err(|error| match error {
        pem_reader::Error::NoItemsFound => PemFileError::MissingItem,
        error => PemFileError::Pem(error),
    })
}

fn read(file: impl Read) -> Result<Vec<u8>, PemFileError> {
    let mut bytes = Vec::new();
    file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(PemFileError::TooLong);
    }
    Ok(bytes)
}

fn tls_error(path: &Path, error: PemFileError, needed: &'static str) -> TlsError {
    let path = path.to_owned();
    match error {
        PemFileError::Read(cause) => TlsError::Read { path, cause },
        PemFileError::TooLong => TlsError::TooLong {
            path,
            max: FILE_BYTES_MAX,
        },
        PemFileError::Pem(fault) => TlsError::Pem {
            path,
            fault: fault.to_string(),
        },
        PemFileError::MissingItem => TlsError::MissingItem { path, needed },
    }
}
