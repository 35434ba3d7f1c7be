//! Links that sign a caller in to the page. They are in the memory of one node, so they need no majority.

use hosts::{Actor, Sha256, Timestamp};
use parking_lot::{Mutex, MutexGuard};
use std::collections::VecDeque;
use std::time::Duration;
use tokio::time::Instant;

/// The open links of a node, the oldest first.
#[derive(Debug, Default)]
pub struct SignInLinks(Mutex<VecDeque<Link>>);

/// Whom a link signs in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SignIn {
    /// The caller that has created it.
    pub actor: Actor,
    /// The hash of the key in its certificate.
    pub key: Option<Sha256>,
    /// The end of its certificate. Without one, the link begins no session.
    pub not_after: Option<Timestamp>,
    /// If the link sets the password of the account `actor`: the version of that account.
    pub version: Option<u64>,
}

#[derive(Debug)]
struct Link {
    /// Hashes are compared, so the time of a comparison says nothing about a code.
    code: Sha256,
    sign_in: SignIn,
    ends: Instant,
}

/// How long a link is valid.
pub const LINK_TIME: Duration = Duration::from_secs(10 * 60);

/// The most open links of one caller. A further one ends the oldest.
const PER_CALLER_MAX: usize = 32;

/// The same for all callers.
const LINKS_MAX: usize = 512;

impl SignInLinks {
    /// Creates a link, and returns its code, which is made of `random`.
    pub fn create(&self, sign_in: SignIn, random: u128) -> String {
        let code = format!("{random:032x}");
        let mut links = self.open();
        let is_own = |link: &Link| link.sign_in.actor == sign_in.actor;
        let displaced = match links.iter().filter(|link| is_own(link)).count() {
            PER_CALLER_MAX.. => links.iter().position(is_own),
            _ => (links.len() >= LINKS_MAX).then_some(0),
        };
        if let Some(oldest) = displaced {
            links.remove(oldest);
        }
        links.push_back(Link {
            code: Sha256::of(&code),
            sign_in,
            ends: Instant::now() + LINK_TIME,
        });
        code
    }

    /// Uses up the link with this code; `None` if there is none, or it has ended.
    pub fn redeem(&self, code: &str) -> Option<SignIn> {
        let (code, mut links) = (Sha256::of(code), self.open());
        let index = links
            .iter()
            .position(|link| link.code == code && link.sign_in.version.is_none())?;
        links.remove(index).map(|link| link.sign_in)
    }

    /// The account whose password the link with this code sets, and its version. A new password raises that version,
    /// which uses the link up.
    pub fn for_password(&self, code: &str) -> Option<(Actor, u64)> {
        let (code, links) = (Sha256::of(code), self.open());
        let SignIn { actor, version, .. } = &links.iter().find(|link| link.code == code)?.sign_in;
        Some((actor.clone(), (*version)?))
    }

    fn open(&self) -> MutexGuard<'_, VecDeque<Link>> {
        let mut links = self.0.lock();
        links.retain(|link| link.ends > Instant::now());
        links
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sign_in(actor: &str) -> SignIn {
        let (actor, key) = (actor.parse().unwrap(), None);
        SignIn {
            actor,
            key,
            not_after: None,
            version: None,
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_link_is_valid_once_and_for_ten_minutes() {
        let links = SignInLinks::default();
        let [first, second] = [1, 2].map(|random| links.create(sign_in("admin:a"), random));
        tokio::time::advance(LINK_TIME - Duration::from_secs(1)).await;
        assert_eq!(links.redeem(&first), Some(sign_in("admin:a")));
        assert_eq!(links.redeem(&first), None);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert_eq!(links.redeem(&second), None);
    }

    #[tokio::test]
    async fn a_caller_displaces_only_its_own_links() {
        let links = SignInLinks::default();
        let of_admin = links.create(sign_in("admin:a"), 0);
        let many = (1..1000).map(|random| links.create(sign_in("viewer:b"), random));
        let many: Vec<_> = many.collect();
        assert_eq!(links.open().len(), PER_CALLER_MAX + 1);
        assert!(links.redeem(&many[0]).is_none());
        assert!(links.redeem(&many[998]).is_some());
        assert!(links.redeem(&of_admin).is_some());
    }
}
