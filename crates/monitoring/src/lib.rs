//! What a node reports about itself and its cluster: the status, alarms, health checks and metrics.
//!
//! [`cluster_status`] collects the states of all nodes on request. [`peer_monitor`] polls them in the background, for
//! the alarms and for the [`cluster_view`], from which [`http`] answers without a call to another node.
#![forbid(unsafe_code)]

pub mod cluster_status;
pub mod cluster_view;
pub mod http;
mod leader_contact;
pub mod limits;
pub mod peer_monitor;
pub mod watchers;
