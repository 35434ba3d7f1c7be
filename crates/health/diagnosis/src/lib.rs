//! What the reports of the nodes show. Nodes and clients share these functions, so they cannot disagree (ADR 61).
//!
//! [`dns::judge`] says whether DNS works. [`wire`] converts findings from and to the messages of the status.
//! Nothing here reads a clock, a file or a socket.
#![forbid(unsafe_code)]

pub mod dhcp;
pub mod dns;
pub mod following;
pub mod quorum;
pub mod version;
pub mod wire;

/// The ranks at a virtual address that readers of a report interpret. The crate `vip` has the rule.
pub mod rank {
    /// The rank of a machine whose resolver does not answer.
    pub const SILENT: u8 = 10;
    /// The rank of a machine without a fault.
    pub const FULL: u8 = 220;
    /// The lowest rank of a machine that claims an address, because the address did not answer.
    pub const CLAIMED: u8 = 240;
}
