//! What remains after the loss of a majority, or of all nodes: backups, and a cluster that begins again with one node
//! (ADR 41).

pub mod backup;
pub mod former_nodes;
pub mod recover;
pub mod sole_member;
