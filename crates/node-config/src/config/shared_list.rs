//! The table `[shared_list]`: a resolver's own list of names shows the hosts, and can change them.

use std::path::PathBuf;

use serde::Deserialize;

use super::{Check, ConfigError};

/// The list that a node shares.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SharedList {
    /// The directory with pihole.toml, as the node sees it.
    pub pihole: PathBuf,
}

impl Check<'_> {
    pub(super) fn shared_list(
        &self,
        SharedList { pihole }: SharedList,
        is_witness: bool,
    ) -> Result<SharedList, ConfigError> {
        let message = if is_witness {
            "a witness writes no files for a resolver: delete this table"
        } else if pihole.as_os_str().is_empty() {
            "is empty: name the directory with pihole.toml, or delete the table"
        } else {
            let pihole = self.resolve(pihole);
            return Ok(SharedList { pihole });
        };
        Err(self.invalid("shared_list.pihole", message.into()))
    }
}
