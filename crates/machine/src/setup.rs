//! The life of the node on this machine: init, join, restore, recover and leave, and the access of root to the node.

mod existing;
mod leave;
mod machine;
mod new_node;
mod next_steps;
mod open_port;
mod options;
mod own_address;
pub mod own_node;
mod recover;
mod removed;
mod restore;
pub mod root_access;
mod running;
mod take_over;
mod vote_folder;
mod withdraw;

pub use existing::keep_existing;
pub(crate) use leave::is_copy;
pub use leave::{leave, report::Left};
pub use new_node::{IN_MEMORY, Started, init, join, rejoin, renew_ended, return_to};
pub use next_steps::NextSteps;
pub use options::{Options, TakeOver};
pub use recover::recover;
pub use restore::restore;
pub use vote_folder::{VoteAllowed, allow_vote_folder};
pub use withdraw::{undo_withdrawal, withdraw};
