//! Notices that the machine has lost the address of its node, as after a reset of the router (ADR 65).
//!
//! A machine also lacks an address that is forwarded to it. So only an address counts that the machine has had, and the file
//! `ADDRESS` remembers that through a reboot.

use identity::issue::write_private;
use node_config::config::Config;
use node_config::data_dir::ADDRESS;
use node_config::own_address::{lacks, successor};
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

/// The address of a node, and the file for it.
#[derive(Clone, Debug)]
pub(super) struct OwnAddress {
    ip: IpAddr,
    file: PathBuf,
}

/// The result of one look.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct AddressState {
    /// The address that the machine has in place of the node's.
    pub(super) new: Option<IpAddr>,
    /// Whether the node has got another address, and has not reached all members since.
    pub(super) has_moved: bool,
}

impl OwnAddress {
    /// `None` for a node that was set up by hand, because `config set address` cannot move it.
    pub(super) fn of(config: &Config) -> Option<Self> {
        config.stage?;
        let address: SocketAddr = config.peer_address().parse().ok()?;
        Some(Self {
            ip: address.ip(),
            file: config.data_dir.join(ADDRESS),
        })
    }

    /// Looks at the machine, and updates the file. Blocks on the disk.
    pub(super) fn look(&self, reaches_all: bool) -> AddressState {
        // Without the file, the machine is not known to have had an address.
        let stored = fs::read_to_string(&self.file).unwrap_or_default();
        let mut lines = stored.lines();
        let had = lines.next().and_then(|ip| ip.parse::<IpAddr>().ok());
        if lacks(self.ip) {
            let new = successor(self.ip).filter(|_| had == Some(self.ip));
            return AddressState {
                new,
                has_moved: false,
            };
        }
        let is_new = had.is_some_and(|ip| ip != self.ip);
        let has_moved = (is_new || lines.next() == Some(MOVED)) && !reaches_all;
        let text = format!("{}\n{}", self.ip, if has_moved { MOVED } else { "" });
        if text != stored
            && let Err(error) = write_private(&self.file, &text)
        {
            tracing::info!(%error, "cannot note the address of this machine");
        }
        AddressState {
            new: None,
            has_moved,
        }
    }
}

/// The second line of the file while other members may have moved, too.
const MOVED: &str = "moved";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_is_remembered_until_all_members_are_reached() {
        let dir = tempfile::tempdir().unwrap();
        let at = |last: u8| OwnAddress {
            ip: [127, 0, 0, last].into(),
            file: dir.path().join(ADDRESS),
        };
        let looks = [(1, false), (2, false), (2, false), (2, true), (2, false)];
        let moved = looks.map(|(last, reaches_all)| at(last).look(reaches_all).has_moved);
        assert_eq!(moved, [false, true, true, false, false]);
    }
}
