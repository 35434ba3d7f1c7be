//! Passes: the only public key that counts for an identity.

use crate::digest::{Sha256, sha256};
use crate::value::{Actor, Timestamp};

/// The only public key that counts for an identity. This revokes certificates without clocks and lists of serial numbers.
///
/// An identity without a pass is accepted if its [`Authority`](super::Authority) accepts anyone: a node that lags behind
/// must be able to follow a leader that it has not heard of.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pass {
    /// The node or client. Node 7 is the actor `node:7`.
    pub identity: Actor,
    /// The SHA-256 of its public key, the `SubjectPublicKeyInfo` in DER; `None`: the identity is revoked.
    pub key: Option<Sha256>,
    /// From when on no certificate of a revoked identity can count any more. The next change that writes a pass then
    /// deletes this one. `None`: unknown, as with certificates made by hand, so the pass stays.
    pub ends: Option<Timestamp>,
}

impl Pass {
    /// Whether a certificate with this public key counts.
    pub fn permits(&self, key: &Sha256) -> bool {
        self.key.as_ref() == Some(key)
    }

    /// Its key in the table.
    pub fn id(&self) -> PassId {
        PassId::of(&self.identity)
    }
}

/// The key of a pass in the table: the first 16 bytes of the SHA-256 of the identity.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PassId([u8; 16]);

impl PassId {
    /// The key of the pass of this identity.
    pub fn of(identity: &Actor) -> Self {
        let mut first = [0; 16];
        for (place, byte) in first.iter_mut().zip(sha256(identity.to_string())) {
            *place = byte;
        }
        Self(first)
    }

    /// Its bytes.
    pub const fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }
}
