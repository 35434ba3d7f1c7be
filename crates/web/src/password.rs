//! Hashes and checks passwords: one at a time, and on another thread than the heartbeats.

use crate::App;
use crate::error::{ApiError, Refusal};
use crate::rate::Guesses;
use argon2::{Algorithm, Argon2, Params, Version};
use hosts::Sha256;
use hosts::trust::{Login, PasswordHash};
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore};

/// The queue of hashes of a node.
pub(crate) struct Passwords {
    /// The hash that is computed, and those that wait.
    places: Arc<Semaphore>,
    turn: Arc<Mutex<()>>,
    guesses: Guesses,
}

/// One hash is computed, and four wait.
const PLACES: usize = 5;

/// The characters of a password. With the most, the body of a sign-in still fits its limit.
const CHARS: RangeInclusive<usize> = 12..=256;

/// The least memory that OWASP recommends for Argon2id, with the passes for it: routers have little.
const MEMORY_KIB: u32 = 7 * 1024;
const PASSES: u32 = 5;

/// How long a sign-in waits for a majority to confirm that this node knows the newest passwords.
const CATCH_UP_TIME: Duration = Duration::from_secs(1);

impl Default for Passwords {
    fn default() -> Self {
        Self {
            places: Arc::new(Semaphore::new(PLACES)),
            turn: Arc::default(),
            guesses: Guesses::default(),
        }
    }
}

/// The account `name` if this is its password. An unknown name takes as long, and counts as a wrong password.
pub(crate) async fn check(
    app: &App,
    name: &str,
    password: String,
    from: IpAddr,
) -> Result<Option<Arc<Login>>, ApiError> {
    let place = app.passwords.place()?;
    let guess = app.passwords.guesses.begin(from)?;
    // Without a majority, the state of this node counts.
    app.node.catch_up(CATCH_UP_TIME).await;
    let account = app.node.state().login(name.trim()).cloned();
    let stored = account.as_ref().and_then(|account| account.password());
    let salt = stored.and_then(|stored| stored.0.first_chunk().copied());
    let hash = app
        .passwords
        .hash(place, password, salt.unwrap_or_default());
    let hash = hash.await?;
    // Hashes of both are compared, so the time of the comparison says nothing.
    if stored.is_some_and(|stored| Sha256::of(stored.0) == Sha256::of(hash.0)) {
        app.passwords.guesses.forget(guess);
        return Ok(account);
    }
    // An unknown name may be a password in the wrong field.
    let known = account
        .as_ref()
        .map(|account| account.identity.name.as_str());
    tracing::warn!(account = known.unwrap_or("(unknown)"), %from, "wrong password");
    Ok(None)
}

/// The hash of a new password.
pub(crate) async fn new_hash(app: &App, password: String) -> Result<PasswordHash, ApiError> {
    if !CHARS.contains(&password.chars().count()) {
        let (least, most) = CHARS.into_inner();
        let detail = format!("it needs {least} to {most} characters");
        let message = format!("password is not valid: {detail}");
        return Err(ApiError::of(Refusal::INVALID_PASSWORD, message).at("password", Some(detail)));
    }
    let (place, salt) = (app.passwords.place()?, app.node.random().to_be_bytes());
    app.passwords.hash(place, password, salt).await
}

impl Passwords {
    fn place(&self) -> Result<OwnedSemaphorePermit, ApiError> {
        Arc::clone(&self.places).try_acquire_owned().map_err(|_| {
            let message = "this node is checking too many passwords";
            ApiError::of(Refusal::TOO_MANY_REQUESTS, message).retry_after(Duration::from_secs(1))
        })
    }

    async fn hash(
        &self,
        place: OwnedSemaphorePermit,
        password: String,
        salt: [u8; 16],
    ) -> Result<PasswordHash, ApiError> {
        let turn = Arc::clone(&self.turn).lock_owned().await;
        let hashed = tokio::task::spawn_blocking(move || {
            // They are held until the hash ends, also if the request is cancelled.
            let _held = (place, turn);
            argon2id(&password, salt)
        });
        let hashed = hashed.await.map_err(ApiError::internal)?;
        hashed.map_err(ApiError::internal)
    }
}

fn argon2id(password: &str, salt: [u8; 16]) -> Result<PasswordHash, argon2::Error> {
    let params = Params::new(MEMORY_KIB, PASSES, 1, None)?;
    let mut stored = [0; 48];
    let (first, hash) = stored.split_at_mut(salt.len());
    first.copy_from_slice(&salt);
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    argon2.hash_password_into(password.as_bytes(), &salt, hash)?;
    Ok(PasswordHash(stored))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stored hashes must stay valid. This one is from the reference implementation:
    /// `printf 'correct horse battery' | argon2 0123456789abcdef -id -k 7168 -t 5 -r`.
    #[test]
    fn a_hash_is_argon2id_with_7_mib_and_5_passes() {
        let PasswordHash(stored) = argon2id("correct horse battery", *b"0123456789abcdef").unwrap();
        assert_eq!(&stored[..16], b"0123456789abcdef");
        assert_eq!(
            hosts::hex(&stored[16..]),
            "27c94ced73d193aaa8e2a1782a32c5e2ef5ea9913a2b46cd5e7062845e5ac54f"
        );
    }

    #[test]
    fn a_sixth_password_is_refused_until_a_hash_has_ended() {
        let passwords = Passwords::default();
        let mut places: Vec<_> = (0..5).map(|_| passwords.place().unwrap()).collect();
        assert_eq!(passwords.place().unwrap_err().status, 429);
        places.pop();
        assert!(passwords.place().is_ok());
    }
}
