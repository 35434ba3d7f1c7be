//! Who runs a migration, and which entries it moves.

use serde::{Deserialize, Serialize};

/// The origin of a run.
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub enum Caller {
    /// The user has typed `migrate`.
    #[default]
    Command,
    /// It is a step of another command, which has a report of its own.
    Step(Scope),
}

/// The entries that a migration moves.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Scope {
    /// All entries of the resolver.
    All,
    /// Only Pi-hole's list, which it shares. The other entries stay, because the cluster follows them.
    List,
    /// Only the entries that repeat those of a followed resolver. It disables them, and imports nothing.
    Repeated,
}

/// A [`Scope`] as the journal has it. Earlier journals have neither field.
#[derive(Copy, Clone, Default, Serialize, Deserialize)]
pub(super) struct StoredScope {
    #[serde(default)]
    moves_only_list: bool,
    #[serde(default)]
    only_repeated: bool,
}

impl From<Scope> for StoredScope {
    fn from(scope: Scope) -> Self {
        Self {
            moves_only_list: scope == Scope::List,
            only_repeated: scope == Scope::Repeated,
        }
    }
}

impl From<StoredScope> for Scope {
    fn from(stored: StoredScope) -> Self {
        let StoredScope {
            moves_only_list,
            only_repeated,
        } = stored;
        if moves_only_list {
            Self::List
        } else if only_repeated {
            Self::Repeated
        } else {
            Self::All
        }
    }
}
