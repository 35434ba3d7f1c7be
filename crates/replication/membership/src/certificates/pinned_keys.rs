//! The certificates that count, as far as this node has applied the log.
//!
//! A pinned key is the only key that counts for an identity, or none. An identity without a pinned key may use any key,
//! so that a node that lags behind can follow a leader that it has not heard of. Once an authority was replaced, its
//! certificate must also lead to one that accepts anyone.
//!
//! A node that was removed before the cluster issued certificates has no pinned key. It is recognised by its id: every
//! node that was admitted since has the revision of its admission as its id, and a pinned key from then on.

use super::{node_id, open_certificates};
use bytes::Bytes;
use hosts::{Actor, Projection, Sha256};
use identity::revocation::{Revocation, Revoked};
use identity::tls::leads_to;
use proto::peer::Pass as WireKey;
use raft_store::Applied;
use rustls::CertificateError;
use rustls_pki_types::CertificateDer;
use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::Arc;
use tokio::sync::watch;

/// Tells which certificates count: all, until the state of the cluster is known.
#[derive(Debug, Default)]
pub struct PinnedKeys {
    known: watch::Sender<Known>,
}

/// What the state of the cluster says about certificates.
#[derive(Debug, Default)]
struct Known {
    keys: Keys,
    /// `None` if the cluster does not issue certificates.
    members: Option<Members>,
    /// The authorities that accept anyone; none until one was replaced.
    open: Vec<CertificateDer<'static>>,
}

/// The keys that count, by identity. `None`: no key counts.
type Keys = BTreeMap<Actor, Option<Sha256>>;

/// The members of a cluster that issues certificates.
#[derive(Debug)]
struct Members {
    ids: BTreeSet<u64>,
    /// The nodes that were admitted up to this revision have a pinned key.
    revision: u64,
}

impl PinnedKeys {
    /// Replaces what is known by `state`.
    pub fn update(&self, state: &Applied) {
        let hosts = &state.projection;
        let pinned_keys = hosts.pinned_keys();
        let issues_certificates = hosts.authorities().next().is_some();
        self.known.send_replace(Known {
            keys: pinned_keys
                .map(|pinned_key| (pinned_key.identity.clone(), pinned_key.key))
                .collect(),
            members: issues_certificates.then(|| Members {
                ids: state.membership.nodes().map(|(id, _)| *id).collect(),
                revision: hosts.revision().get(),
            }),
            open: authorities_after_rotation(hosts),
        });
    }

    /// Records that this node knows all admissions up to `revision`. A removed node whose configured id is higher than the
    /// revision of the first invitation is recognised only then. This wakes no open connection, because it happens with
    /// every change.
    fn note_revision(&self, revision: u64) {
        self.known.send_if_modified(|known| {
            if let Some(members) = &mut known.members {
                members.revision = revision;
            }
            false
        });
    }

    /// Replaces the keys by those in the answer of another node: this one is suspended, and has no state. Those of an
    /// earlier version have none, and change nothing.
    pub fn learn(&self, pinned_keys: &[WireKey]) {
        match pinned_keys
            .iter()
            .map(key_from_wire)
            .collect::<Option<Keys>>()
        {
            Some(keys) if !keys.is_empty() => self.known.send_modify(|known| known.keys = keys),
            Some(_) => {}
            None => tracing::warn!("another node has answered with a malformed pass"),
        }
    }

    /// The same for the authorities that accept anyone.
    pub fn learn_authorities(&self, open: &[Bytes]) {
        if !open.is_empty() {
            let open = open.iter().map(|der| der.to_vec().into()).collect();
            self.known.send_modify(|known| known.open = open);
        }
    }

    /// Completes when another authority signs than at this call.
    pub(super) fn next_rotation(&self) -> impl Future<Output = ()> + use<> {
        let mut known = self.known.subscribe();
        let before = known.borrow().open.clone();
        async move {
            if known.wait_for(|known| known.open != before).await.is_err() {
                pending::<()>().await;
            }
        }
    }

    /// Follows the applied state until the state machine ends.
    pub async fn follow(self: Arc<Self>, mut applied: watch::Receiver<Arc<Applied>>) {
        let mut last = None;
        loop {
            let state = Arc::clone(&applied.borrow_and_update());
            let version = (state.projection.trust_digest(), *state.membership.log_id());
            if last.replace(version) == Some(version) {
                self.note_revision(state.projection.revision().get());
            } else {
                self.update(&state);
            }
            // It would keep replaced hosts in memory.
            drop(state);
            if applied.changed().await.is_err() {
                return;
            }
        }
    }
}

/// The authorities that accept anyone; none until one was replaced.
pub fn authorities_after_rotation(hosts: &Projection) -> Vec<CertificateDer<'static>> {
    match hosts.was_rotated() {
        true => open_certificates(hosts),
        false => Vec::new(),
    }
}

/// The pinned keys in `hosts`, for a suspended node.
pub fn pinned_keys_to_wire(hosts: &Projection) -> Vec<WireKey> {
    let pinned_keys = hosts.pinned_keys();
    let pinned_keys = pinned_keys.map(|pinned_key| WireKey {
        identity: pinned_key.identity.to_string(),
        key: match &pinned_key.key {
            Some(key) => Bytes::copy_from_slice(key.as_bytes()),
            None => Bytes::new(),
        },
    });
    pinned_keys.collect()
}

/// `None` if the pinned key is malformed.
fn key_from_wire(WireKey { identity, key }: &WireKey) -> Option<(Actor, Option<Sha256>)> {
    let key = match key.is_empty() {
        true => None,
        false => Some(Sha256::from_bytes(<[u8; 32]>::try_from(&key[..]).ok()?)),
    };
    Some((identity.parse().ok()?, key))
}

impl Known {
    /// Whether `key` does not count for `identity`; `None`: whether no key does.
    fn forbids(&self, identity: &Actor, key: Option<&Sha256>) -> bool {
        match (self.keys.get(identity), key) {
            (None, _) => self.has_removed(identity),
            (Some(Some(_)), None) => false,
            (Some(None), _) => true,
            (Some(Some(counts)), Some(key)) => counts != key,
        }
    }

    /// The rule for a certificate. A replaced authority is not reported as a revocation: a node would stop for good.
    fn refusal(
        &self,
        identity: &Actor,
        key: &Sha256,
        chain: &[CertificateDer<'_>],
    ) -> Option<CertificateError> {
        if self.forbids(identity, Some(key)) {
            return Some(CertificateError::Revoked);
        }
        let counts =
            self.open.is_empty() || self.keys.contains_key(identity) || leads_to(chain, &self.open);
        (!counts).then_some(CertificateError::UnknownIssuer)
    }

    /// Whether an identity without a pinned key is that of a node which is no member, and was not admitted later.
    fn has_removed(&self, identity: &Actor) -> bool {
        match (&self.members, node_id(identity)) {
            (Some(Members { ids, revision }), Some(id)) => id <= *revision && !ids.contains(&id),
            _ => false,
        }
    }
}

impl Revocation for PinnedKeys {
    fn is_revoked(&self, identity: &Actor, key: Option<&Sha256>) -> bool {
        let known = self.known.borrow();
        // The clients of an authority made by hand have no pinned keys.
        let needs_pinned_key = key.is_some() && known.open.len() == 1;
        known.forbids(identity, key) || (needs_pinned_key && !known.keys.contains_key(identity))
    }

    fn refusal(
        &self,
        identity: &Actor,
        key: &Sha256,
        chain: &[CertificateDer<'_>],
    ) -> Option<CertificateError> {
        self.known.borrow().refusal(identity, key, chain)
    }

    fn open_authorities(&self) -> Vec<CertificateDer<'static>> {
        self.known.borrow().open.clone()
    }

    fn revoked(
        &self,
        identity: Actor,
        key: Sha256,
        chain: Vec<CertificateDer<'static>>,
    ) -> Revoked {
        let mut known = self.known.subscribe();
        Box::pin(async move {
            let revoked = known.wait_for(|known| known.refusal(&identity, &key, &chain).is_some());
            if revoked.await.is_err() {
                // The node is stopping, and closes its connections in order.
                pending::<()>().await;
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_without_a_pinned_key_counts_while_it_is_a_member_or_may_become_one() {
        let known = |members| Known {
            keys: BTreeMap::new(),
            members,
            open: Vec::new(),
        };
        let members = Members {
            ids: BTreeSet::from([1, 3]),
            revision: 40,
        };
        let (issuing, by_hand) = (known(Some(members)), known(None));
        for (identity, expected) in [
            ("node:1", false),
            ("node:2", true),
            ("node:40", true),
            // This node has not applied its admission.
            ("node:41", false),
            ("admin:2", false),
        ] {
            let identity: Actor = identity.parse().unwrap();
            assert_eq!(issuing.forbids(&identity, None), expected, "{identity}");
            assert!(!by_hand.forbids(&identity, None), "{identity}");
        }
    }

    #[test]
    fn a_removed_node_with_a_high_id_does_not_count_once_the_revision_has_reached_it() {
        let pinned_keys = PinnedKeys::default();
        pinned_keys.known.send_replace(Known {
            keys: BTreeMap::new(),
            members: Some(Members {
                ids: BTreeSet::from([101, 102]),
                revision: 60,
            }),
            open: Vec::new(),
        });
        let removed: Actor = "node:103".parse().unwrap();
        for (revision, expected) in [(102, false), (103, true)] {
            pinned_keys.note_revision(revision);
            assert_eq!(
                pinned_keys.is_revoked(&removed, None),
                expected,
                "{revision}"
            );
        }
        assert!(!pinned_keys.is_revoked(&"node:102".parse().unwrap(), None));
    }

    #[test]
    fn a_suspended_node_learns_the_keys_from_others() {
        let pinned_key = |identity: &str, key: &[u8]| WireKey {
            identity: identity.to_owned(),
            key: Bytes::copy_from_slice(key),
        };
        let pinned_keys = PinnedKeys::default();
        let identity = |text: &str| text.parse::<Actor>().unwrap();
        let [alice, bob] = ["admin:alice", "editor:bob"].map(identity);
        pinned_keys.learn(&[
            pinned_key("admin:alice", &[7; 32]),
            pinned_key("editor:bob", &[]),
        ]);
        // An earlier version reports none, and a damaged answer does not count.
        for ignored in [Vec::new(), vec![pinned_key("editor:bob", &[7])]] {
            pinned_keys.learn(&ignored);
        }
        assert!(pinned_keys.is_revoked(&bob, None));
        for (key, revoked) in [([7; 32], false), ([8; 32], true)] {
            let key = Sha256::from_bytes(key);
            assert_eq!(pinned_keys.is_revoked(&alice, Some(&key)), revoked);
        }
    }

    #[test]
    fn after_a_rotation_a_forwarded_key_must_be_pinned_unless_an_authority_was_made_by_hand() {
        let key = Sha256::of("key");
        let [alice, forged] =
            ["admin:alice", "admin:eve"].map(|text| text.parse::<Actor>().unwrap());
        for (open, needs_pinned_key) in [(0, false), (1, true), (2, false)] {
            let pinned_keys = PinnedKeys::default();
            pinned_keys
                .known
                .send_modify(|known| known.keys = Keys::from([(alice.clone(), Some(key))]));
            pinned_keys.learn_authorities(&vec![Bytes::from_static(b"der"); open]);
            assert_eq!(
                pinned_keys.is_revoked(&forged, Some(&key)),
                needs_pinned_key,
                "{open}"
            );
            assert!(!pinned_keys.is_revoked(&alice, Some(&key)));
            // An account or a token.
            assert!(!pinned_keys.is_revoked(&forged, None));
        }
    }

    #[tokio::test]
    async fn a_pinned_key_permits_one_key_or_none() {
        let key = |text: &str| Sha256::of(text);
        let identity = |text: &str| -> Actor { text.parse().unwrap() };
        let pinned_keys = PinnedKeys::default();
        let open = pinned_keys.revoked(identity("admin:alice"), key("old"), Vec::new());
        pinned_keys.known.send_replace(Known {
            keys: BTreeMap::from([
                (identity("admin:alice"), Some(key("new"))),
                (identity("editor:bob"), None),
            ]),
            ..Known::default()
        });
        for (name, used, revoked) in [
            ("admin:alice", Some(key("new")), false),
            ("admin:alice", Some(key("old")), true),
            ("admin:alice", None, false),
            ("editor:bob", Some(key("new")), true),
            ("editor:bob", None, true),
            ("viewer:bob", Some(key("new")), false),
            ("node:7", None, false),
        ] {
            let found = pinned_keys.is_revoked(&identity(name), used.as_ref());
            assert_eq!(found, revoked, "{name} {used:?}");
        }
        open.await;
    }
}
