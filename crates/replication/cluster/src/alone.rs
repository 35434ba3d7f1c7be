//! One node of a pair continues while the other one is absent (ADR 88).
//!
//! The node first flushes a [`Mark`]. If an admin has confirmed that, the [`StandIn`] answers Raft in the name of the absent
//! node, and the [`Survivor`] task brings the two nodes together again. The holder of a third vote has only the mark.
//!
//! A mark ends only when the other node has all changes, or when they are saved. So two histories always have two marks.

mod changes;
mod mark;
mod stand_in;
mod survivor;

pub use changes::{ChangesSince, changes_names};
pub use mark::{Mark, Marker};
pub(crate) use stand_in::Receiver;
pub use stand_in::{ContinuesAlone, RaftMessage, StandIn};
pub use survivor::{Survivor, other_of_pair, takes_part};
