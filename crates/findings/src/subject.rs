//! The thing that a finding is about.

use crate::{Fault, Finding};

/// The thing that a finding is about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subject {
    /// What kind of thing it is.
    pub kind: SubjectKind,
    /// Its name or address; empty for the cluster.
    pub name: String,
}

/// The kinds of things that can have a fault.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SubjectKind {
    /// The cluster as a whole, or several of its nodes.
    #[default]
    Cluster,
    /// A node, its machine, or the resolver there.
    Node,
    /// A virtual address, or an address of a failover name.
    Address,
    /// A failover name, with its site if it has one: `db.lan in berlin`.
    Name,
    /// A site.
    Site,
    /// A router without a node.
    Router,
    /// A destination of alarms.
    Destination,
    /// A client, by the role and the name in its certificate.
    Client,
    /// A DNS key.
    Key,
}

impl Subject {
    /// The cluster as a whole.
    pub fn cluster() -> Self {
        Self::default()
    }

    /// The node with this name.
    pub fn node(name: &str) -> Self {
        SubjectKind::Node.named(name)
    }

    /// A virtual address, or an address of a failover name.
    pub fn address(address: &str) -> Self {
        SubjectKind::Address.named(address)
    }

    /// The finding that this subject has `fault`.
    pub fn has(self, fault: impl Into<Fault>) -> Finding {
        Finding {
            subject: self,
            fault: fault.into(),
        }
    }
}

impl SubjectKind {
    /// The subject of this kind with this name.
    pub fn named(self, name: &str) -> Subject {
        Subject {
            kind: self,
            name: name.to_owned(),
        }
    }

    /// The word on the wire, in stored alarms and in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Cluster => "cluster",
            Self::Node => "node",
            Self::Address => "address",
            Self::Name => "name",
            Self::Site => "site",
            Self::Router => "router",
            Self::Destination => "destination",
            Self::Client => "client",
            Self::Key => "key",
        }
    }

    /// The kind with this [`Self::as_str`]; `None` for a kind of a later version.
    pub fn parse(text: &str) -> Option<Self> {
        use SubjectKind::*;
        let all = [
            Cluster,
            Node,
            Address,
            Name,
            Site,
            Router,
            Destination,
            Client,
            Key,
        ];
        all.into_iter().find(|kind| kind.as_str() == text)
    }
}
