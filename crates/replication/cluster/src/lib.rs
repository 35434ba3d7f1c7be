//! What the nodes of a cluster do together: connections over mutual TLS, replication, leadership and forwarding.
//!
//! A write passes through [`forward`] → [`leader`] → Raft, whose messages [`peers`] sends. The crate `node` adds the API,
//! `membership` the members and the certificates; `raft-store` has the log and the state, `monitoring` the status.
#![forbid(unsafe_code)]

pub mod accept;
pub mod alone;
pub mod backoff;
pub mod clock_skew;
pub mod connect;
pub mod divergence;
pub mod forward;
mod handles;
pub mod heartbeats;
pub mod http_client;
pub mod layout;
pub mod leader;
pub mod leader_gone;
pub mod leadership_transfer;
pub mod limits;
pub mod members;
pub mod metadata_addresses;
pub mod network;
pub mod peers;
pub mod purge;
pub mod raft;
pub mod reads;
pub mod stalled_disk;
pub mod tasks;
pub mod third_vote;
pub mod tls_errors;
pub mod voters;

pub use handles::Handles;
