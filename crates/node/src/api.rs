//! The gRPC services for clients and peers.
//!
//! A handler begins with `Call::open`. [`auth`] has the table of permissions, [`grpc_status`] the mapping from
//! errors to status codes.

pub mod access;
pub mod auth;
mod call;
pub mod certificates;
pub mod cluster;
mod dry_run;
pub mod failover;
pub mod grpc_status;
pub mod health;
pub mod history;
pub mod hosts;
pub mod join;
pub mod leader_proxy;
pub(crate) mod leases;
mod metadata;
mod moving;
pub mod peer;
mod read_view;
pub mod records;
mod reservations;
pub mod sessions;
mod stream_limits;
mod streaming;
pub mod suspended;
mod vote_folder;
mod warnings;
mod writes;

pub use metadata::parse_timeout;
