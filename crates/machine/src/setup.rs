//! The life of the node on this machine: init, join, restore, recover and leave, and the access of root to the node.

pub mod advice;
mod blank;
mod dns_steps;
mod entries;
mod existing;
mod gateway;
mod leave;
mod machine;
mod new_node;
mod open_port;
mod options;
mod own_address;
pub mod own_node;
mod recover;
mod removed;
mod restore;
pub mod root_access;
mod running;
mod start;
mod take_over;
mod virtual_ip;
mod vote_folder;
mod withdraw;

pub use client::flags::Entries;
pub use dns_steps::connect;
pub use entries::{Follow, NewRouter, follow, follow_here, follow_router, take_from_router};
pub use existing::keep_existing;
pub use gateway::Gateway;
pub use leave::{Leave, leave, refuse_copy, report::Left};
pub use new_node::{init, join, rejoin, renew_ended, return_to};
pub use options::{Options, TakeOver};
pub use recover::recover;
pub use restore::restore;
pub use start::{IN_MEMORY, Started};
pub use vote_folder::{VoteAllowed, allow_vote_folder};
pub use withdraw::{undo_withdrawal, withdraw};
