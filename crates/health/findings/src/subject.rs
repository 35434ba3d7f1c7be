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

/// Defines [`SubjectKind`] from a table of variants with their words.
macro_rules! subject_kinds {
    ($($(#[$attribute:meta])* $variant:ident = $word:literal,)*) => {
        /// The kinds of things that can have a fault.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub enum SubjectKind {
            $($(#[$attribute])* $variant,)*
        }

        impl SubjectKind {
            /// The word on the wire, in stored alarms and in JSON.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)*
                }
            }

            /// The kind with this [`Self::as_str`]; `None` for a kind of a later version.
            pub fn parse(text: &str) -> Option<Self> {
                match text {
                    $($word => Some(Self::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

subject_kinds! {
    /// The cluster as a whole, or several of its nodes.
    #[default]
    Cluster = "cluster",
    /// A node, its machine, or the resolver there.
    Node = "node",
    /// A virtual address, or an address of a failover name.
    Address = "address",
    /// A failover name, with its site if it has one: `db.lan in berlin`.
    Name = "name",
    /// A site.
    Site = "site",
    /// The link between two sites or nodes: `berlin and paris`.
    Link = "link",
    /// A router without a node.
    Router = "router",
    /// A destination of alarms.
    Destination = "destination",
    /// A client, by the role and the name in its certificate.
    Client = "client",
    /// A DNS key.
    Key = "key",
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
}
