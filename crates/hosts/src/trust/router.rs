//! Resolvers outside the cluster that devices ask, and access points (ADR 59).

use std::net::SocketAddr;
use std::sync::Arc;
use std::{fmt, mem};

use super::decide::TrustDraft;
use super::{
    Setting, SettingChange, SettingRejection, Trust, TrustEvent, TrustOutcome, TrustReply,
};
use crate::digest::CanonicalEncoder;
use crate::failover::Site;
use crate::projection::Projection;

/// A router. No two have the same name, or the same address in one site.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Router {
    /// Letters in lower case, digits, and `-_.:`.
    pub name: String,
    /// Where it answers DNS queries.
    pub address: SocketAddr,
    pub kind: RouterKind,
    pub site: Option<Site>,
    /// The domains that it transfers or forwards, without a final dot; none for a copy.
    pub domains: Vec<String>,
    /// Present exactly if its kind [has a receiver](RouterKind::has_receiver).
    pub login: Option<RouterLogin>,
}

/// The software of a router, which decides how it gets the names.
#[derive(Copy, Clone, PartialEq, Eq, Debug, derive_more::Display)]
#[display(rename_all = "lowercase")]
pub enum RouterKind {
    OpenWrt,
    Dnsmasq,
    OpnSense,
    PfSense,
    UniFi,
    RouterOs,
    Other,
    /// An OpenWrt that no device asks. It only gets the names of devices, for LuCI.
    #[display("access-point")]
    AccessPoint,
}

/// How a node reaches the receiver on a router with SSH.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouterLogin {
    pub port: u16,
    /// Who installs the receiver. Nodes log in as root.
    pub user: String,
    /// The type, a space, and Base64. Empty until the receiver is installed: then no node logs in.
    pub host_key: String,
    pub key: RouterKey,
    /// The keys that [`key`](Self::key) has replaced, the oldest first. The router may accept one of them instead.
    pub former_keys: Vec<RouterKey>,
}

/// A step in the replacement of a router's key, as a command and as an event.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouterKeyChange {
    /// The name of the router.
    pub router: String,
    /// The new key.
    pub key: RouterKey,
    /// If false, the cluster takes the key. If true, the router has it, and the former keys are deleted.
    pub is_installed: bool,
}

/// The answer to a [`RouterKeyChange`]. It has no secret.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouterKeyChanged {
    pub router: String,
    pub is_installed: bool,
}

/// The Ed25519 key of the cluster for one router: the secret seed, and then the public key.
#[derive(Clone, PartialEq, Eq)]
pub struct RouterKey(pub [u8; 64]);

/// An SSH server ends a login after six keys, by default.
const FORMER_KEYS_MAX: usize = 4;

/// How the name of the setting begins.
pub(super) const PREFIX: &str = "router ";

impl RouterKind {
    /// All kinds.
    pub const ALL: [Self; 8] = [
        Self::OpenWrt,
        Self::Dnsmasq,
        Self::OpnSense,
        Self::PfSense,
        Self::UniFi,
        Self::RouterOs,
        Self::Other,
        Self::AccessPoint,
    ];

    /// The kind that is displayed as `text`.
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.to_string() == text)
    }

    /// Whether it gets a copy of the hosts file.
    pub const fn is_copy(self) -> bool {
        matches!(self, Self::OpenWrt | Self::Dnsmasq)
    }

    /// Whether nodes log in to it with SSH.
    pub const fn has_receiver(self) -> bool {
        matches!(self, Self::OpenWrt | Self::Dnsmasq | Self::AccessPoint)
    }

    /// Whether it transfers the zones. Other kinds without a receiver forward queries.
    pub const fn is_secondary(self) -> bool {
        matches!(self, Self::OpnSense | Self::PfSense)
    }
}

impl Router {
    /// The change that deletes it.
    pub fn removal(&self) -> SettingChange {
        SettingChange::Remove(format!("{PREFIX}{}", self.name))
    }

    /// Takes the keys from the row that it replaces, and the host key if it has none.
    pub(super) fn succeed(&mut self, hosts: &Projection) -> Result<(), SettingRejection> {
        for old in hosts.routers_and_access_points() {
            let is_same = old.name == self.name;
            if is_same != (old.address == self.address && old.site == self.site) {
                return Err(SettingRejection::RouterTaken(old.name.clone()));
            }
            if let (true, Some(old), Some(new)) = (is_same, &old.login, &mut self.login) {
                new.key = old.key.clone();
                new.former_keys.clone_from(&old.former_keys);
                if new.host_key.is_empty() {
                    new.host_key.clone_from(&old.host_key);
                }
            }
        }
        Ok(())
    }

    pub(super) fn add_to<'c>(&self, encoder: &'c mut CanonicalEncoder) -> &'c mut CanonicalEncoder {
        encoder.text(&self.name).text(&self.address.to_string());
        encoder.text(&self.kind.to_string());
        encoder.text(&Site::text_of(self.site.as_ref()));
        encoder.text(&self.domains.join(" "));
        let Some(login) = &self.login else {
            return encoder.byte(0);
        };
        encoder.byte(1).number(login.port.into()).text(&login.user);
        // Without former keys, the hash is that of earlier versions.
        let keys = String::from_iter(login.keys().map(|key| crate::digest::hex(&key.0)));
        encoder.text(&login.host_key).text(&keys)
    }

    /// Whether it is no resolver.
    pub fn is_access_point(&self) -> bool {
        self.kind == RouterKind::AccessPoint
    }

    /// Whether the router may still accept a key that was replaced.
    pub fn has_former_key(&self) -> bool {
        self.login.iter().any(|login| !login.former_keys.is_empty())
    }

    /// Whether `self` as a successor of `old` would take back the replacement of a key. It was decided before that.
    pub(super) fn reverts_key_of(&self, old: &Self) -> bool {
        let logins = self.login.as_ref().zip(old.login.as_ref());
        old.has_former_key() && logins.is_some_and(|(new, old)| new.key != old.key)
    }
}

impl RouterLogin {
    /// The key, and then the former ones.
    pub fn keys(&self) -> impl Iterator<Item = &RouterKey> {
        std::iter::once(&self.key).chain(&self.former_keys)
    }
}

impl RouterKey {
    /// The public key.
    pub const fn public(&self) -> &[u8] {
        self.0.split_at(32).1
    }
}

impl RouterKeyChange {
    /// The row of the router after this change; `None` if it has no effect, as on a router that is removed.
    pub(super) fn applied_to(&self, trust: &Trust) -> Option<Router> {
        let setting = trust.setting(&format!("{PREFIX}{}", self.router))?;
        let mut router = Router::clone(setting.router()?);
        let login = router.login.as_mut()?;
        if self.is_installed {
            if login.key != self.key || login.former_keys.is_empty() {
                return None;
            }
            login.former_keys.clear();
            return Some(router);
        }

        if login.key == self.key {
            return None;
        }
        // A router that has been off has the oldest key, and one whose answer was lost has a recent one.
        if login.former_keys.len() >= FORMER_KEYS_MAX {
            login.former_keys.remove(1);
        }
        let replaced = mem::replace(&mut login.key, self.key.clone());
        login.former_keys.push(replaced);
        Some(router)
    }

    pub(super) fn draft(&self, trust: &Trust) -> TrustDraft {
        let changed = RouterKeyChanged {
            router: self.router.clone(),
            is_installed: self.is_installed,
        };
        if self.applied_to(trust).is_none() {
            return TrustDraft::Nothing(TrustOutcome::RouterKey(changed));
        }
        let event = TrustEvent::RouterKeyChanged(Box::new(self.clone()));
        TrustDraft::Change(vec![event], TrustReply::RouterKey(changed))
    }
}

impl fmt::Debug for RouterKey {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("RouterKey")
    }
}

impl Projection {
    /// The routers that devices ask, by name.
    pub fn routers(&self) -> Vec<&Arc<Router>> {
        let mut rows = self.routers_and_access_points();
        rows.retain(|row| !row.is_access_point());
        rows
    }

    /// All rows of `router add`, by name.
    pub fn routers_and_access_points(&self) -> Vec<&Arc<Router>> {
        let mut rows = Vec::from_iter(self.trust().settings().filter_map(Setting::router));
        crate::sort::by(&mut rows, |a, b| a.name.cmp(&b.name));
        rows
    }
}
