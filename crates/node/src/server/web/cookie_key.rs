//! The key that signs the cookies of this node, and the sessions that were signed out under it (ADR 39).
//!
//! Both are in one file: the key, and then a line `ID MILLISECONDS` for each session. So the node cannot lose a sign-out
//! without losing the key, which ends all sessions.

use hosts::error_chain::chain;
use hosts::{Sha256, Timestamp};
use identity::clock::Clock;
use identity::issue::write_private;
use node_config::data_dir::WEB_KEY;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The file [`WEB_KEY`], and its content.
pub(super) struct CookieKey {
    /// Locked during a write, so that no older content replaces a newer one.
    path: Mutex<PathBuf>,
    content: Mutex<Content>,
}

struct Content {
    /// Hexadecimal digits.
    key: String,
    /// The id of each session, and when its last cookie expires.
    signed_out: BTreeMap<u128, Timestamp>,
}

impl CookieKey {
    /// A new key, which is not stored.
    pub(super) fn new(data_dir: &Path, clock: &dyn Clock) -> Self {
        Self {
            path: Mutex::new(data_dir.join(WEB_KEY)),
            content: Mutex::new(Content::new(clock)),
        }
    }

    /// Reads the file. A missing or damaged one is replaced. Blocks on the disk.
    pub(super) fn load(&self) -> Result<(), String> {
        let path = self.path.lock();
        let stored = match fs::read(&*path) {
            Ok(bytes) => str::from_utf8(&bytes).ok().and_then(Content::parse),
            Err(cause) if cause.kind() == ErrorKind::NotFound => None,
            Err(cause) => return Err(format!("cannot read {}: {cause}", path.display())),
        };
        let Some(stored) = stored else {
            return self.write(&path);
        };
        *self.content.lock() = stored;
        Ok(())
    }

    pub(super) fn secret(&self) -> Sha256 {
        Sha256::of(&self.content.lock().key)
    }

    pub(super) fn is_signed_out(&self, session: u128) -> bool {
        self.content.lock().signed_out.contains_key(&session)
    }

    /// Notes a session, and forgets those that have expired at `now`. Blocks on the disk.
    pub(super) fn sign_out(
        &self,
        session: u128,
        until: Timestamp,
        now: Timestamp,
        clock: &dyn Clock,
    ) -> Result<(), String> {
        {
            let mut content = self.content.lock();
            content.signed_out.retain(|_, end| now < *end);
            content.signed_out.insert(session, until);
            if content.signed_out.len() > SIGNED_OUT_MAX {
                *content = Content::new(clock);
            }
        }
        self.write(&self.path.lock())
    }

    fn write(&self, path: &Path) -> Result<(), String> {
        let text = self.content.lock().text();
        write_private(path, &text).map_err(|error| chain(&error))
    }
}

impl Content {
    fn new(clock: &dyn Clock) -> Self {
        Self {
            key: format!("{:032x}{:032x}", clock.seed(), clock.seed()),
            signed_out: BTreeMap::new(),
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.split('\n');
        let key = lines.next()?.to_owned();
        if key.len() != KEY_DIGITS || !key.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return None;
        }
        let sessions = lines.map(|line| {
            let (id, millis) = line.split_once(' ')?;
            Some((
                id.parse().ok()?,
                Timestamp::from_millis(millis.parse().ok()?),
            ))
        });
        let signed_out = sessions.collect::<Option<_>>()?;
        Some(Self { key, signed_out })
    }

    fn text(&self) -> String {
        let sessions = self.signed_out.iter();
        let lines = sessions.map(|(id, until)| format!("\n{id} {}", until.as_millis()));
        self.key.clone() + &String::from_iter(lines)
    }
}

/// Length of the key: 256 bits.
const KEY_DIGITS: usize = 64;

/// Beyond this number, the node takes a new key.
const SIGNED_OUT_MAX: usize = 1000;

#[cfg(test)]
mod tests {
    use super::*;
    use identity::clock::SystemClock;

    fn started(dir: &Path) -> CookieKey {
        let key = CookieKey::new(dir, &SystemClock);
        key.load().unwrap();
        key
    }

    fn sign_out(key: &CookieKey, session: u128, until: u64, now: u64) {
        let [until, now] = [until, now].map(Timestamp::from_millis);
        key.sign_out(session, until, now, &SystemClock).unwrap();
    }

    #[test]
    fn a_sign_out_outlasts_a_restart_until_its_cookies_have_expired() {
        let dir = tempfile::tempdir().unwrap();
        let first = started(dir.path());
        sign_out(&first, 1, 100, 0);
        sign_out(&first, 2, 200, 0);
        sign_out(&first, 3, 300, 100);

        let second = started(dir.path());
        assert_eq!(second.secret(), first.secret());
        assert_eq!(
            [1, 2, 3].map(|id| second.is_signed_out(id)),
            [false, true, true]
        );
    }

    #[test]
    fn a_damaged_file_and_too_many_sign_outs_end_all_sessions() {
        let dir = tempfile::tempdir().unwrap();
        let digits = "7".repeat(KEY_DIGITS);
        let secret_of = |text: &str| {
            fs::write(dir.path().join(WEB_KEY), text).unwrap();
            started(dir.path()).secret()
        };
        assert_eq!(secret_of(&digits), Sha256::of(&digits));
        assert_ne!(secret_of(&format!("{digits}\n1")), Sha256::of(&digits));
        assert_ne!(secret_of(""), Sha256::of(""));

        let sessions = String::from_iter((1..=SIGNED_OUT_MAX).map(|id| format!("\n{id} 100")));
        assert_eq!(
            secret_of(&(digits.clone() + &sessions)),
            Sha256::of(&digits)
        );
        sign_out(&started(dir.path()), 0, 100, 0);
        assert_ne!(started(dir.path()).secret(), Sha256::of(&digits));
    }
}
