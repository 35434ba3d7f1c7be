//! Who belongs to a cluster: how a node becomes a member, proves it, and stops being one.
//!
//! [`setup`] prepares a machine, and [`formation`] or [`join`] makes it a member. [`members`] changes the members in Raft,
//! and [`certificates`] keeps their credentials current. [`recovery`] begins again after the loss of a majority.
#![forbid(unsafe_code)]

pub mod certificates;
pub mod formation;
pub mod join;
pub mod members;
pub mod recovery;
pub mod saved_hosts;
pub mod setup;
