//! Finds DNS keys among the pinned keys, and derives their secrets from the private key of the signing authority.

use dns::tsig::Secret;
use hosts::trust::KeyName;
use hosts::{Projection, Sha256};
use identity::issue::Authority;
use membership::certificates::{Authorities, AuthorityError, signing_certificate};
use std::sync::Arc;
use tokio::sync::Mutex;

/// The keys that this node can verify: none without the private key, so none on a learner.
pub(super) struct Keys {
    authorities: Arc<Authorities>,
    /// The authority that was read last from its file.
    authority: Mutex<Option<Arc<Authority>>>,
}

/// A key that is not revoked.
pub(super) struct Key {
    pub(super) name: KeyName,
    /// The bytes in its pinned key.
    pub(super) salt: Sha256,
    pub(super) secret: Secret,
}

impl Keys {
    pub(super) fn new(authorities: Arc<Authorities>) -> Self {
        Self {
            authorities,
            authority: Mutex::default(),
        }
    }

    /// The key with this name in `hosts`.
    pub(super) async fn find(
        &self,
        hosts: &Projection,
        name: &str,
    ) -> Result<Option<Key>, AuthorityError> {
        let Ok(name) = name.parse::<KeyName>() else {
            return Ok(None);
        };
        let salt = hosts
            .pinned_key(&name.identity())
            .and_then(|pinned_key| pinned_key.key);
        let (Some(salt), Some(certificate)) = (salt, signing_certificate(hosts)) else {
            return Ok(None);
        };
        let mut authority = self.authority.lock().await;
        if authority.as_ref().map(|known| known.certificate()) != Some(&certificate) {
            *authority = self.authorities.here(&certificate).await?;
        }
        Ok(authority.as_ref().map(|authority| Key {
            secret: Secret::derive(authority.key_der(), &name, &salt),
            name,
            salt,
        }))
    }
}
