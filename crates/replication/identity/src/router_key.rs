//! The keys with which nodes log in to routers.

use hosts::trust::RouterKey;
use ring::signature::{Ed25519KeyPair, KeyPair as _};
use std::io;

/// Makes a new key.
///
/// # Errors
/// The system returns no random numbers.
pub fn generate() -> io::Result<RouterKey> {
    let mut seed = [0; 32];
    getrandom::fill(&mut seed).map_err(|cause| io::Error::other(cause.to_string()))?;
    Ok(from_seed(seed))
}

fn from_seed(seed: [u8; 32]) -> RouterKey {
    let pair = Ed25519KeyPair::from_seed_unchecked(&seed).expect("any 32 bytes are a seed");
    let mut key = [0; 64];
    key[..32].copy_from_slice(&seed);
    key[32..].copy_from_slice(pair.public_key().as_ref());
    RouterKey(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_a_random_seed_and_its_public_key() {
        let (key, other) = (generate().unwrap().0, generate().unwrap().0);
        assert_ne!(key[..32], other[..32]);
        assert!(Ed25519KeyPair::from_seed_and_public_key(&key[..32], &key[32..]).is_ok());
    }
}
