//! Separates the secrets of the trust table from the state, for a backup (ADR 41).
//!
//! A row stays with a blank in place of its secret, so that a restore without the recovery key can list what it discards.

use std::sync::Arc;

use super::{Destination, Router, RouterKey, RouterLogin, SecretUrl, Setting, TrustRow};
use crate::projection::Projection;

impl Projection {
    /// A copy with blank secrets, and the rows that it lacks for that reason.
    pub fn without_secrets(&self) -> (Self, Vec<TrustRow>) {
        let mut public = self.clone();
        let mut secrets = Vec::new();
        for row in self.trust().rows() {
            if let Some(blank) = blanked(&row) {
                public.trust_mut().put(blank);
                secrets.push(row);
            }
        }
        (public, secrets)
    }

    /// The reverse of [`Self::without_secrets`].
    #[must_use]
    pub fn with_secrets(mut self, secrets: Vec<TrustRow>) -> Self {
        for row in secrets {
            self.trust_mut().put(row);
        }
        self
    }
}

/// `row` without its secret; `None` if it has none. The functions below name every field, so that a new one does not
/// compile until it is judged here.
fn blanked(row: &TrustRow) -> Option<TrustRow> {
    let setting = match row {
        TrustRow::Login(login) => return Some(TrustRow::Login(Arc::new(login.without_hashes()))),
        TrustRow::Setting(Setting::Destination(destination)) => {
            Setting::Destination(Arc::new(without_url(destination)))
        }
        TrustRow::Setting(Setting::Router(router)) => Setting::Router(Arc::new(Router {
            login: Some(without_keys(router.login.as_ref()?)),
            ..Router::clone(router)
        })),
        // Certificates, and hashes of public keys or of 128 random bits. A DNS key also needs the key of the authority.
        TrustRow::Authority(_)
        | TrustRow::WebRoot(_)
        | TrustRow::Invitation(_)
        | TrustRow::PinnedKey(_)
        | TrustRow::Setting(Setting::Schedule(_) | Setting::Machine(_)) => return None,
    };
    Some(TrustRow::Setting(setting))
}

fn without_url(destination: &Destination) -> Destination {
    Destination {
        name: destination.name.clone(),
        url: SecretUrl(String::new()),
        origin: destination.origin.clone(),
        after: destination.after,
        is_heartbeat: destination.is_heartbeat,
        summary: destination.summary,
        added: destination.added,
    }
}

fn without_keys(login: &RouterLogin) -> RouterLogin {
    RouterLogin {
        port: login.port,
        user: login.user.clone(),
        host_key: login.host_key.clone(),
        key: RouterKey([0; 64]),
        former_keys: Vec::new(),
    }
}
