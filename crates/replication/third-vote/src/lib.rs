//! The third vote of two nodes: a file in a shared folder. Its name says which of them may answer for it, and a rename
//! from exactly the name that was read is the only way to change that.
//!
//! Without the file, one node continues only after a confirmation. [`meet`] has the rule for the return of the other one.
//!
//! Nothing here waits for other nodes or knows Raft. All functions that take a [`FolderAccess`] block, perhaps for
//! ever.

#![forbid(unsafe_code)]

mod file_name;
mod folder;
mod folder_access;
mod hold;
mod meeting;
mod race;

pub use file_name::{InvalidVoteFileId, Pair, State, VoteFile, VoteFileId, is_third_vote};
pub use folder::{Confirmed, FolderError, VoteFolder};
pub use folder_access::{FolderAccess, MemoryFolder, SharedFolder};
pub use hold::{Answering, Hold, Level, NotHeld, Position};
pub use meeting::{Meeting, Side, meet};
pub use race::{Fault, RaceResult, Racer, Step, judge};
