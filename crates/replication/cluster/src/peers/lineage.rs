//! The lineage of this node's log: which formation of the cluster it began with.
//!
//! A cluster can be formed again under the same id, when most of its nodes have lost their data. A node that was switched
//! off meanwhile still has the earlier log, and certificates that count. So each formation has an id of its own, and every
//! message between nodes names it: nodes with other logs refuse the message, and neither vote for each other nor exchange
//! entries.
//!
//! Logs that earlier versions began have the id of the cluster as their lineage.

use super::Peers;
use identity::uri_name::ClusterId;

impl Peers {
    /// The lineage of this node's log; `None` before the node belongs to one.
    pub fn lineage(&self) -> Option<ClusterId> {
        *self.lineage.lock()
    }

    /// Records the lineage of this node's log. Messages to the other nodes name it from now on.
    pub fn set_lineage(&self, lineage: ClusterId) {
        *self.lineage.lock() = Some(lineage);
    }
}

/// A lineage as messages contain it.
pub fn lineage_bytes(lineage: ClusterId) -> [u8; 16] {
    lineage.as_u128().to_be_bytes()
}

/// Reads a lineage from a message; `None` if it has a wrong length.
pub fn lineage_from(bytes: &[u8]) -> Option<ClusterId> {
    let bytes = bytes.try_into().ok()?;
    Some(ClusterId::from_u128(u128::from_be_bytes(bytes)))
}
