//! Certificate identities: `router-hosts://CLUSTER/ROLE/NAME`.
//!
//! The identity is a URI among the subject alternative names; the common name is ignored:
//!
//! ```text
//! router-hosts://01JD5Z0J5J3Y7V6Q3N8E9KX2RT/node/2          node 2 of that cluster
//! router-hosts://01JD5Z0J5J3Y7V6Q3N8E9KX2RT/editor/alice    alice, who may edit hosts there
//! ```
//!
//! A certificate has exactly one identity: a second `router-hosts:` URI is refused. Each identity has one spelling, so
//! node ids with leading zeros and escaped names are refused.

use std::fmt;
use std::str::FromStr;

use hosts::{Actor, ActorName, HostId, Role, Timestamp};
use rustls_pki_types::CertificateDer;
use thiserror::Error;

use crate::x509::{Certificate, InvalidCertificate};

/// Id of a cluster: a ULID, created with the cluster. Displayed as 26 characters of Crockford's base32.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
#[display("{}", HostId::from_u128(*_0))]
pub struct ClusterId(u128);

impl ClusterId {
    /// Creates an id from the time `at` and `seed`, new random bits of which 80 are used.
    pub const fn new(at: Timestamp, seed: u128) -> Self {
        Self(HostId::nth(at, seed, 0).as_u128())
    }

    /// The id with these bits.
    pub const fn from_u128(bits: u128) -> Self {
        Self(bits)
    }

    /// The bits of the ULID.
    pub const fn as_u128(self) -> u128 {
        self.0
    }
}

/// A node of a cluster.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
#[display("node {node} of cluster {cluster}")]
pub struct Peer {
    pub cluster: ClusterId,
    /// Its id within the cluster.
    pub node: u64,
}

/// The identity in a certificate: a node or client of one cluster. Displayed as the URI in the certificate.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Caller {
    /// The cluster that the certificate is for.
    pub cluster: ClusterId,
    /// The node or client within the cluster.
    pub principal: Principal,
}

/// A node or a client.
#[derive(Clone, PartialEq, Eq, Hash, Debug, derive_more::Display)]
pub enum Principal {
    /// The node with this id.
    #[display("node {_0}")]
    Node(u64),
    /// A person or a program that uses the cluster. Its role is never [`Role::Node`].
    #[display("{} {}", _0.role, _0.name)]
    Client(Actor),
}

impl Caller {
    /// Reads the identity of a certificate. The caller has verified the certificate chain; this function verifies
    /// nothing.
    ///
    /// # Errors
    /// The certificate cannot be parsed, or does not contain exactly one identity.
    pub fn from_certificate(der: &CertificateDer<'_>) -> Result<Self, InvalidIdentity> {
        Self::of(&Certificate::parse(der).map_err(InvalidIdentity::Certificate)?)
    }

    /// Reads the identity of a parsed certificate.
    ///
    /// # Errors
    /// As [`Caller::from_certificate`].
    pub fn of(certificate: &Certificate) -> Result<Self, InvalidIdentity> {
        let mut identities = certificate.uris.iter().filter(|uri| is_ours(uri));
        match (identities.next(), identities.next()) {
            (Some(uri), None) => uri.parse(),
            (None, _) => Err(InvalidIdentity::Missing),
            (Some(_), Some(_)) => Err(InvalidIdentity::Several),
        }
    }

    /// The identity of a client.
    ///
    /// # Errors
    /// The role is [`Role::Node`], or the name has characters that a URI must escape.
    pub fn client(cluster: ClusterId, role: Role, name: &str) -> Result<Self, InvalidIdentity> {
        let uri = || shorten(&format!("{SCHEME}{cluster}/{role}/{name}"));
        if role == Role::Node {
            return Err(InvalidIdentity::NodeRole { uri: uri() });
        }
        let name = client_name(name).ok_or_else(|| InvalidIdentity::Name { uri: uri() })?;
        Ok(Self {
            cluster,
            principal: Principal::Client(Actor { role, name }),
        })
    }

    /// The actor in stamps and permission checks. Node 2 is the actor `node:2`.
    pub fn actor(&self) -> Actor {
        match &self.principal {
            Principal::Node(id) => Actor {
                role: Role::Node,
                name: ActorName::parse(&id.to_string()).expect("digits are the name of an actor"),
            },
            Principal::Client(actor) => actor.clone(),
        }
    }

    /// The node, if this is the identity of a node.
    pub fn peer(&self) -> Option<Peer> {
        match self.principal {
            Principal::Node(node) => Some(Peer {
                cluster: self.cluster,
                node,
            }),
            Principal::Client(_) => None,
        }
    }
}

impl From<Peer> for Caller {
    fn from(Peer { cluster, node }: Peer) -> Self {
        Self {
            cluster,
            principal: Principal::Node(node),
        }
    }
}

/// A certificate has no valid identity. Quoted input is shortened.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidIdentity {
    /// The certificate is not X.509.
    #[error("cannot read the certificate")]
    Certificate(#[source] InvalidCertificate),
    /// The certificate has no `router-hosts:` URI.
    #[error(
        "the certificate has no identity: create it with the alternative name URI:router-hosts://CLUSTER/node/ID \
         for a node or URI:router-hosts://CLUSTER/ROLE/NAME for a client"
    )]
    Missing,
    /// The certificate has more than one `router-hosts:` URI.
    #[error(
        "the certificate has more than one identity: create it with a single router-hosts:// name"
    )]
    Several,
    /// The URI is not of the form `router-hosts://CLUSTER/ROLE/NAME`.
    #[error(
        "the name `{uri}` in the certificate is not an identity: expected router-hosts://CLUSTER/node/ID or \
         router-hosts://CLUSTER/{{admin|editor|viewer}}/NAME"
    )]
    Form { uri: String },
    /// The cluster is not a ULID.
    #[error(
        "the identity `{uri}` has an invalid cluster id: use the `id` in `[cluster]` of the node's configuration"
    )]
    Cluster {
        uri: String,
        #[source]
        cause: InvalidClusterId,
    },
    /// The id of a node is not a number.
    #[error(
        "the identity `{uri}` has an invalid node id: expected a number without leading zeros, such as 2"
    )]
    NodeId { uri: String },
    /// The role of a client is [`Role::Node`].
    #[error("`{uri}` is not a client: a client has the admin, editor or viewer role")]
    NodeRole { uri: String },
    /// The name of a client has characters that a URI must escape, or a wrong length.
    #[error(
        "the identity `{uri}` has an invalid name: expected 1–128 letters, digits or any of -._~!$&'()*+,;=@"
    )]
    Name { uri: String },
}

impl FromStr for Caller {
    type Err = InvalidIdentity;

    fn from_str(uri: &str) -> Result<Self, InvalidIdentity> {
        let shown = || shorten(uri);
        let form = || InvalidIdentity::Form { uri: shown() };
        let path = uri.strip_prefix(SCHEME).ok_or_else(form)?;
        let mut parts = path.split('/');
        let (Some(cluster), Some(role), Some(name), None) =
            (parts.next(), parts.next(), parts.next(), parts.next())
        else {
            return Err(form());
        };
        let cluster = cluster.parse().map_err(|cause| InvalidIdentity::Cluster {
            uri: shown(),
            cause,
        })?;
        match role.parse().map_err(|_| form())? {
            Role::Node => {
                let id = node_id(name).ok_or_else(|| InvalidIdentity::NodeId { uri: shown() })?;
                Ok(Self {
                    cluster,
                    principal: Principal::Node(id),
                })
            }
            role @ (Role::Admin | Role::Editor | Role::Viewer) => Self::client(cluster, role, name),
        }
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{SCHEME}{}/", self.cluster)?;
        match &self.principal {
            Principal::Node(id) => write!(out, "node/{id}"),
            Principal::Client(Actor { role, name }) => write!(out, "{role}/{name}"),
        }
    }
}

/// A text that is not a [`ClusterId`].
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error(
    "`{input}` is not a cluster id: expected 26 digits and capital letters without I, L, O and U, at most \
     7ZZZZZZZZZZZZZZZZZZZZZZZZZ"
)]
pub struct InvalidClusterId {
    /// The text, shortened.
    pub input: String,
}

impl FromStr for ClusterId {
    type Err = InvalidClusterId;

    fn from_str(text: &str) -> Result<Self, InvalidClusterId> {
        let ulid: HostId = text.parse().map_err(|_| InvalidClusterId {
            input: shorten(text),
        })?;
        Ok(Self(ulid.as_u128()))
    }
}

const SCHEME: &str = "router-hosts://";

/// How many characters of invalid input an error repeats.
const SHOWN_CHARS_MAX: usize = 80;

/// Whether a URI has our scheme. Schemes are compared without case (RFC 3986, 3.1): an identity in another spelling is
/// then reported as invalid, not ignored.
fn is_ours(uri: &str) -> bool {
    uri.as_bytes()
        .get(..SCHEME.len())
        .is_some_and(|start| start.eq_ignore_ascii_case(SCHEME.as_bytes()))
}

fn node_id(text: &str) -> Option<u64> {
    let id: u64 = text.parse().ok()?;
    (id.to_string() == text).then_some(id)
}

fn client_name(text: &str) -> Option<ActorName> {
    let plain = |b: u8| b.is_ascii_alphanumeric() || b"-._~!$&'()*+,;=@".contains(&b);
    if text.bytes().all(plain) {
        ActorName::parse(text).ok()
    } else {
        None
    }
}

fn shorten(text: &str) -> String {
    let mut shown: String = text
        .chars()
        .take(SHOWN_CHARS_MAX)
        .flat_map(char::escape_debug)
        .collect();
    if text.chars().nth(SHOWN_CHARS_MAX).is_some() {
        shown.push('…');
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: &str = "01JD5Z0J5J3Y7V6Q3N8E9KX2RT";

    fn parse(rest: &str) -> Result<Caller, InvalidIdentity> {
        format!("router-hosts://{CLUSTER}/{rest}").parse()
    }

    #[test]
    fn an_identity_parses_its_own_display() {
        for rest in [
            "node/1",
            "node/18446744073709551615",
            "admin/alice",
            "editor/ci+x@lan",
            "viewer/a.b-c_d~",
        ] {
            let caller = parse(rest).unwrap();
            assert_eq!(
                caller.to_string(),
                format!("router-hosts://{CLUSTER}/{rest}")
            );
        }
    }

    #[test]
    fn the_actor_of_a_node_is_its_id() {
        let caller = parse("node/7").unwrap();
        assert_eq!(caller.actor().to_string(), "node:7");
        assert_eq!(caller.peer().map(Caller::from), Some(caller));
        assert_eq!(
            parse("admin/alice").unwrap().actor().to_string(),
            "admin:alice"
        );
        assert_eq!(parse("admin/alice").unwrap().peer(), None);
    }

    #[test]
    fn the_cluster_id_is_parsed_without_case() {
        let lower: Caller = format!("router-hosts://{}/node/1", CLUSTER.to_lowercase())
            .parse()
            .unwrap();
        assert_eq!(lower, parse("node/1").unwrap());
    }

    #[test]
    fn a_node_id_has_one_spelling() {
        for id in [
            "01",
            "+1",
            "",
            "-1",
            "1.0",
            "0x1",
            "18446744073709551616",
            "one",
        ] {
            assert!(
                matches!(
                    parse(&format!("node/{id}")),
                    Err(InvalidIdentity::NodeId { .. })
                ),
                "{id}"
            );
        }
    }

    #[test]
    fn a_name_that_needs_escaping_is_refused() {
        for name in [
            "",
            "a%62",
            "a?b",
            "a#b",
            "a b",
            "a:b",
            "ä",
            "a\"b",
            &"a".repeat(129),
        ] {
            assert!(
                matches!(
                    parse(&format!("admin/{name}")),
                    Err(InvalidIdentity::Name { .. })
                ),
                "{name}"
            );
        }
    }

    #[test]
    fn a_uri_of_another_form_is_refused() {
        for rest in [
            "",
            "node",
            "root/alice",
            "Admin/alice",
            "admin/alice/",
            "admin/a/b",
            "/admin/alice",
        ] {
            assert!(
                matches!(parse(rest), Err(InvalidIdentity::Form { .. })),
                "{rest}"
            );
        }
        for uri in [
            "",
            "https://x/node/1",
            "router-hosts:/x/node/1",
            "ROUTER-HOSTS://x/node/1",
        ] {
            assert!(
                matches!(uri.parse::<Caller>(), Err(InvalidIdentity::Form { .. })),
                "{uri}"
            );
        }
        assert!(matches!(
            "router-hosts://8ZZZZZZZZZZZZZZZZZZZZZZZZZ/node/1".parse::<Caller>(),
            Err(InvalidIdentity::Cluster { .. })
        ));
    }

    #[test]
    fn an_error_shortens_a_long_uri() {
        let error = parse(&format!("admin/{}", "\u{7}".repeat(100_000))).unwrap_err();
        assert!(error.to_string().len() < 1000);
        assert!(!error.to_string().contains('\u{7}'));
    }

    #[test]
    fn a_cluster_id_survives_a_round_trip() {
        let id = ClusterId::new(Timestamp::from_millis(1_795_197_600_000), u128::MAX);
        assert_eq!(ClusterId::from_u128(id.as_u128()), id);
        assert_eq!(id.to_string().parse(), Ok(id));
    }
}
