//! The DNS port, on nodes with the table `[dns]`.
//!
//! It has a thread with a runtime of its own, and a thread for each UDP socket, so no load on it delays a heartbeat. The
//! crate `dns` makes the answers, from the newest state that this node has applied. An address that cannot be opened is
//! reported and retried, and never stops the node.
//!
//! ```text
//! port ──► udp, tcp ──► dns::answer
//!   │         └───────► signed ──► exchange    updates and signed messages
//!   └────► notify                              tells secondaries about a new serial, and checks theirs
//! ```

mod exchange;
mod keys;
mod notify;
mod port;
mod signed;
mod tcp;
mod udp;

pub use notify::secondaries;
pub use port::{Dnsmasq, Inputs, Port, Reports};
pub use signed::Signed;
