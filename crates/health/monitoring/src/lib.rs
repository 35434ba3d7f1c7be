//! What a node reports about itself and its cluster: the status, alarms, health checks and metrics.
//!
//! [`cluster_status`] collects the states of all nodes on request. [`peer_monitor`] polls them in the background, for
//! the [`alarms`] and for the [`cluster_view`], from which [`http`] answers without a call to another node. The verdict
//! and the alarms are both derived from the list in `problems`. The other parts of a node report on the
//! [`StatusBoard`].
#![forbid(unsafe_code)]

pub mod alarms;
mod board;
pub mod change_log;
pub mod client_certificates;
pub mod cluster_status;
pub mod cluster_view;
pub mod dhcp_servers;
mod events;
pub mod http;
pub mod key_refusals;
mod leader_contact;
pub mod limits;
pub mod peer_monitor;
mod problems;
pub mod resolver;
pub mod routers;
pub mod secondaries;
pub mod watchers;

pub use board::{NodeFacts, StatusBoard, WebState};
