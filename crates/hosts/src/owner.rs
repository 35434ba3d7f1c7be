//! The owner of the rows that `router-hosts apply` has written from one file, or that follow the entries of one resolver
//! (ADR 86). A tag marks them (`home.rs`).

use std::str::FromStr;

use thiserror::Error;

use crate::digest::{hex, sha256};
use crate::failover::{Failover, with_failover};
use crate::host::HostFields;
use crate::record::{RecordName, RecordType};
use crate::value::{Actor, ActorName, Role, Timestamp, shorten};

/// The owner of applied rows: 1–48 lower case letters, digits, `-`, `_` and `.`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, derive_more::Display)]
pub struct Owner(String);

/// A text that is not an [`Owner`].
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error(
    "`{0}` is not an owner: write 1–{OWNER_CHARS_MAX} lower case letters, digits, `-`, `_` and `.`"
)]
pub struct InvalidOwner(String);

/// The resolver whose entries a row follows. A name that does not fit into an [`Owner`] is shortened.
#[derive(Copy, Clone, PartialEq, Eq, Debug, derive_more::Display)]
pub enum FollowedFrom<'a> {
    /// The resolver beside the node with this name.
    #[display("the resolver on {_0}")]
    Node(&'a str),
    /// The router with this name, which has a copy.
    #[display("the router {_0}")]
    Router(&'a str),
}

/// What a file declares as a whole: the addresses of a name, or its records of one type.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct RecordSet {
    pub name: RecordName,
    /// `None` for A, AAAA and CNAME, which replace each other.
    pub kind: Option<RecordType>,
}

impl Owner {
    /// Its name.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The author of the changes that follow this resolver: `admin:resolver.NAME`. Only an admin may set MACs.
    pub fn author(&self) -> Actor {
        Actor {
            role: Role::Admin,
            name: ActorName::parse(&author_name(&self.0)).expect("an owner is short and plain"),
        }
    }

    /// A name that does not fit ends with a part of its hash, so that two machines get different owners.
    pub(crate) fn of_machine(prefix: &str, name: &str) -> Self {
        if name.parse::<Self>().is_ok() && prefix.len() + name.len() <= OWNER_CHARS_MAX {
            return Self(format!("{prefix}{name}"));
        }
        let hash = hex(&sha256(name.as_bytes())[..4]);
        let start: String = name
            .chars()
            .filter(|letter| letter.is_ascii_alphanumeric() || *letter == '-')
            .take(OWNER_CHARS_MAX - prefix.len() - hash.len() - 1)
            .collect();
        Self(format!("{prefix}{}_{hash}", start.to_ascii_lowercase()))
    }
}

/// The name of the author that may edit the rows of this owner.
pub(crate) fn author_name(owner: &str) -> String {
    owner.replace('=', ".")
}

impl FromStr for Owner {
    type Err = InvalidOwner;

    fn from_str(text: &str) -> Result<Self, InvalidOwner> {
        let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_' | b'.');
        if text.is_empty() || text.len() > OWNER_CHARS_MAX || !text.bytes().all(is_allowed) {
            return Err(InvalidOwner(shorten(text)));
        }
        Ok(Self(text.to_owned()))
    }
}

impl HostFields {
    /// The sets that it belongs to: that of its hostname, then those of its aliases.
    pub fn record_sets(&self) -> impl Iterator<Item = RecordSet> {
        let kind = Some(self.data.kind()).filter(|kind| !kind.gives_address());
        self.names().map(move |hostname| RecordSet {
            name: RecordName {
                hostname: hostname.clone(),
                wildcard: self.data.is_wildcard(),
            },
            kind,
        })
    }

    /// The same fields without the state of a failover, which no file declares: the drain, and the time of `stay`.
    pub fn without_failover_state(&self) -> Self {
        let failover = self.failover().map(|failover| Failover {
            drained: false,
            ..failover.healthy_from(Timestamp::default())
        });
        Self {
            policy: with_failover(self.policy.as_deref(), failover),
            ..self.clone()
        }
    }
}

/// With the prefix, an owner must fit into a tag.
const OWNER_CHARS_MAX: usize = 48;
