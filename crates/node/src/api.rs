//! The gRPC services for clients and peers.
//!
//! [`auth`] has the table of permissions, [`grpc_status`] the mapping from errors to status codes.

pub mod access;
mod address_warnings;
pub mod auth;
mod backup;
mod bulk;
pub mod certificates;
mod changes;
pub mod cluster;
mod edits;
pub mod failover;
pub mod grpc_status;
pub mod health;
pub mod history;
pub mod hosts;
mod import;
pub mod join;
mod leader_calls;
pub mod leader_proxy;
pub(crate) mod leases;
mod metadata;
pub mod peer;
mod read_view;
pub mod records;
mod rotation;
pub mod sessions;
pub mod sign_in_links;
mod snapshots;
mod stream_limits;
mod streaming;
pub mod suspended;
mod undo;
mod vote_folder;
mod watch;
mod writes;
