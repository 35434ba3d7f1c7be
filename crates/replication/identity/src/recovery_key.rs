//! The recovery key, which encrypts the key of the cluster's authority and the other secrets in a backup.
//!
//! It has 128 bits and is derived from the authority's private key with HKDF-SHA256 (RFC 5869). So every voter can
//! derive it, no node stores it, and it changes with the authority. Its text is `rhk1-`, then the bits and a
//! checksum in Crockford's base 32.

use std::{fmt, io};

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};
use thiserror::Error;

use crate::issue::Authority;
use crate::join_token::{base32, checksum, significant};
use crate::uri_name::ClusterId;

/// A recovery key. `Debug` omits it.
#[derive(Clone, PartialEq, Eq)]
pub struct RecoveryKey([u8; KEY_BYTES]);

/// A text without a [`RecoveryKey`]. The error does not quote it.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidRecoveryKey {
    /// Nothing begins like a key.
    #[error("it has no recovery key, which begins with `rhk1-`")]
    Missing,
    /// A character is wrong or missing.
    #[error("the recovery key has a wrong or missing character; 32 follow `rhk1-`")]
    Mistyped,
}

impl RecoveryKey {
    /// The key that belongs to `authority`.
    pub fn of(authority: &Authority) -> Self {
        let derived = derive(&[], authority.key_der(), b"router-hosts recovery key 1");
        let mut key = [0; KEY_BYTES];
        key.copy_from_slice(derived.split_at(KEY_BYTES).0);
        Self(key)
    }

    /// The first key in a typed line or a file. Only letters and digits count, in either case. So blanks, line breaks,
    /// quotes, a byte order mark and the zeros of UTF-16 do not matter.
    ///
    /// # Errors
    /// There is none with a valid checksum.
    pub fn find(bytes: &[u8]) -> Result<Self, InvalidRecoveryKey> {
        let text = String::from_utf8_lossy(bytes);
        let text = text.chars().filter_map(significant);
        let text: String = text.filter(char::is_ascii_alphanumeric).collect();
        let mut places = text.match_indices(PREFIX).peekable();
        places.peek().ok_or(InvalidRecoveryKey::Missing)?;
        let found = places.find_map(|(at, _)| {
            let digits = text.get(at + PREFIX.len()..)?.get(..DIGITS)?;
            let (bytes, _) = base32::decode(digits)?;
            let (key, sum) = bytes.split_first_chunk::<KEY_BYTES>()?;
            (checksum(key) == sum).then_some(Self(*key))
        });
        found.ok_or(InvalidRecoveryKey::Mistyped)
    }

    /// Decrypts what [`seal`] has returned. `None`: this is another key, or `sealed` or `state_hash` differ.
    pub fn open(&self, sealed: &str, state_hash: &[u8], cluster: ClusterId) -> Option<Authority> {
        let (bytes, _) = base32::decode(sealed)?;
        let plain = self.decrypt(&bytes, state_hash)?;
        let (certificate, key) = str::from_utf8(&plain).ok()?.split_once(SEPARATOR)?;
        Authority::from_pem(cluster, certificate, key).ok()
    }

    /// Encrypts `plain` with ChaCha20-Poly1305 (RFC 8439), and binds it to `context`. Returns a salt and the encrypted bytes.
    ///
    /// # Errors
    /// The system returns no random numbers.
    pub fn encrypt(&self, mut plain: Vec<u8>, context: &[u8]) -> io::Result<Vec<u8>> {
        let mut salt = [0; SALT_BYTES];
        getrandom::fill(&mut salt).map_err(|cause| io::Error::other(cause.to_string()))?;
        let (cipher, nonce) = self.cipher(&salt);
        let sealed = cipher.seal_in_place_append_tag(nonce, Aad::from(context), &mut plain);
        sealed.expect("the secrets of a cluster are far below the limit of ChaCha20");
        Ok([salt.as_slice(), &plain].concat())
    }

    /// The reverse of [`Self::encrypt`]. `None`: this is another key, or `sealed` or `context` differ.
    pub fn decrypt(&self, sealed: &[u8], context: &[u8]) -> Option<Vec<u8>> {
        let (salt, encrypted) = sealed.split_at_checked(SALT_BYTES)?;
        let (cipher, nonce) = self.cipher(salt);
        let mut bytes = encrypted.to_vec();
        let plain = cipher.open_in_place(nonce, Aad::from(context), &mut bytes);
        Some(plain.ok()?.to_vec())
    }

    /// Each salt gives another key, which encrypts one message. So the nonce can be constant.
    fn cipher(&self, salt: &[u8]) -> (LessSafeKey, Nonce) {
        let key = derive(salt, &self.0, b"router-hosts backup 1");
        let key = UnboundKey::new(&CHACHA20_POLY1305, &key).expect("ChaCha20 takes 32 bytes");
        let nonce = Nonce::assume_unique_for_key([0; NONCE_LEN]);
        (LessSafeKey::new(key), nonce)
    }
}

/// [Encrypts](RecoveryKey::encrypt) the key and the certificate of `authority` with its recovery key, and binds them to
/// `state_hash`. The result is in base 32.
///
/// # Errors
/// The system returns no random numbers.
pub fn seal(authority: &Authority, state_hash: &[u8]) -> io::Result<String> {
    let plain = format!("{}{SEPARATOR}{}", authority.ca_pem(), authority.key_pem());
    let sealed = RecoveryKey::of(authority).encrypt(plain.into_bytes(), state_hash)?;
    Ok(base32::encode(&sealed))
}

fn derive(salt: &[u8], secret: &[u8], purpose: &[u8]) -> [u8; 32] {
    let (mut key, info) = ([0; 32], [purpose]);
    let extracted = Salt::new(HKDF_SHA256, salt).extract(secret);
    let filled = extracted
        .expand(&info, HKDF_SHA256)
        .and_then(|bytes| bytes.fill(&mut key));
    filled.expect("a SHA-256 has 32 bytes");
    key
}

impl fmt::Display for RecoveryKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = [self.0.as_slice(), checksum(&self.0).as_slice()].concat();
        write!(out, "{PREFIX}-{}", base32::encode(&bytes))
    }
}

impl fmt::Debug for RecoveryKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("RecoveryKey")
    }
}

const PREFIX: &str = "rhk1";
const KEY_BYTES: usize = 16;
const SALT_BYTES: usize = 32;

/// Characters after the prefix: the key and four bytes of checksum.
const DIGITS: usize = 32;

/// Between the certificate and the key, which may have further certificates after it.
const SEPARATOR: char = '\0';
