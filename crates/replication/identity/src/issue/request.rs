//! Requests for certificates (PKCS #10, RFC 2986). The owner of a key sends only its public part, signed with the
//! private one.

use std::fmt;

use hosts::Sha256;
use rcgen::{
    CertificateParams, CertificateSigningRequestParams, DnType, KeyPair, PKCS_ECDSA_P256_SHA256,
    PublicKey, PublicKeyData,
};
use rustls_pki_types::CertificateSigningRequestDer;

use super::PkiError;

/// A private key whose certificate another machine issues.
pub struct OwnKey(KeyPair);

/// The public key of a valid request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RequestedKey(PublicKey);

impl OwnKey {
    /// Creates a key.
    ///
    /// # Errors
    /// The system provides no random numbers.
    pub fn generate() -> Result<Self, PkiError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256);
        key.map(Self).map_err(PkiError::Key)
    }

    /// Loads a key from its PEM text.
    ///
    /// # Errors
    /// The text is not an unencrypted key in PKCS #8.
    pub fn from_pem(pem: &str) -> Result<Self, PkiError> {
        let unreadable = |cause| PkiError::Unreadable { what: "key", cause };
        KeyPair::from_pem(pem).map(Self).map_err(unreadable)
    }

    /// The key as PEM, PKCS #8. Store it with [`write_private`](super::write_private).
    pub fn pem(&self) -> String {
        self.0.serialize_pem()
    }

    /// The public key, a `SubjectPublicKeyInfo` in DER.
    pub fn public_key(&self) -> Vec<u8> {
        self.0.subject_public_key_info()
    }

    /// Creates a request for a certificate, DER. It has no names: the authority chooses them.
    ///
    /// # Errors
    /// The request cannot be signed.
    pub fn request(&self) -> Result<Vec<u8>, PkiError> {
        let mut params = CertificateParams::default();
        params.distinguished_name.remove(DnType::CommonName);
        let request = params.serialize_request(&self.0).map_err(PkiError::Key)?;
        Ok(request.der().to_vec())
    }
}

impl RequestedKey {
    /// Reads the public key of a request, DER, and checks that the sender has the private key.
    ///
    /// # Errors
    /// The request is malformed, or its signature is not valid.
    pub fn from_request(der: &[u8]) -> Result<Self, PkiError> {
        let der = CertificateSigningRequestDer::from(der);
        let request = CertificateSigningRequestParams::from_der(&der).map_err(PkiError::Request)?;
        Ok(Self(request.public_key))
    }

    /// The key, a `SubjectPublicKeyInfo` in DER.
    pub fn public_key(&self) -> Vec<u8> {
        self.0.subject_public_key_info()
    }

    /// The SHA-256 of the key. It identifies the key in the cluster.
    pub fn hash(&self) -> Sha256 {
        Sha256::of(self.public_key())
    }
}

impl fmt::Debug for OwnKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("OwnKey").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_request_that_its_own_key_has_signed_is_valid() {
        let request = OwnKey::generate().unwrap().request().unwrap();
        assert!(RequestedKey::from_request(&request).is_ok());
        let other = OwnKey::generate().unwrap().request().unwrap();
        // The signature is the last part of a request.
        let (keep, take) = (request.len() - 80, other.len() - 80);
        let forged = [&request[..keep], &other[take..]].concat();
        for refused in [&forged[..], &request[1..], &[]] {
            assert!(matches!(
                RequestedKey::from_request(refused),
                Err(PkiError::Request(_))
            ));
        }
    }

    #[test]
    fn a_key_has_one_hash_in_all_its_requests() {
        let key = OwnKey::generate().unwrap();
        let hash = |key: &OwnKey| {
            let request = key.request().unwrap();
            RequestedKey::from_request(&request).unwrap().hash()
        };
        let again = OwnKey::from_pem(&key.pem()).unwrap();
        assert_eq!(hash(&key), hash(&again));
        assert_ne!(hash(&key), hash(&OwnKey::generate().unwrap()));
    }
}
