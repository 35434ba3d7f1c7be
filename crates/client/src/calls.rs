//! The calls of [`Client`](crate::Client): a module for each service, or for a part of a large one.

pub(crate) mod access;
mod backup;
pub(crate) mod certificates;
pub(crate) mod changes;
mod cluster;
mod failover;
pub(crate) mod hosts;
pub(crate) mod import;
mod leases;
mod logins;
pub(crate) mod members;
mod records;
pub(crate) mod rotation;
mod session;
mod snapshots;
pub(crate) mod vote_folders;
mod web;
