//! The flags with which a printed command reaches a node that is not in the directories of the system.

use std::fmt;

/// The flags of `join`, `cluster leave`, `cluster rejoin` and `cluster recover` for one node. Displayed with a space before
/// each word, to follow the command. The default is for the node of the system, and is displayed as nothing.
#[derive(Clone, Debug, Default)]
pub struct NodeFlags {
    directory: Option<String>,
}

impl NodeFlags {
    /// The flags for the node in `directory`, which is quoted for a shell.
    pub const fn in_directory(directory: String) -> Self {
        Self {
            directory: Some(directory),
        }
    }

    /// A sentence to follow advice whose commands lack the flags, as that of the store does; empty without flags.
    pub fn reminder(&self) -> String {
        if self.directory.is_none() {
            return String::new();
        }
        format!(". On this node, `cluster rejoin` and `cluster recover` need{self}")
    }
}

impl fmt::Display for NodeFlags {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.directory {
            Some(directory) => write!(out, " --dir {directory} --no-service"),
            None => Ok(()),
        }
    }
}
