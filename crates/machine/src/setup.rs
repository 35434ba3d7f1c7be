//! The node on this machine: its setup, its service, its removal, and the access of root to it.

pub(super) mod leave;
pub(super) mod new_node;
pub(super) mod own_node;
pub(super) mod root_access;
pub(super) mod service;
pub(super) mod vip;
