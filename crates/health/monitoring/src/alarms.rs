//! Alarms: the problems that are sent to the operator, the rules for sending them, and the tasks that do.
//!
//! ```text
//!                            ┌─► hooks ─────────► a command, and a line in the file ALARMS
//! poll ─► derive ─► Seen ────┤
//!                            └─► destinations ──► a request, and gossip for the other nodes
//! ```

mod alarm;
mod delivery;
pub(crate) mod derive;
pub mod destinations;
pub mod gossip;
pub mod hook_task;
pub mod hooks;
mod pauses;
mod request;
mod schedule;
mod seen;
mod shared_gossip;
mod text_file;
mod url;

pub use alarm::{Alarm, Message, OpenAlarm, Phase, StoredFinding};
pub use delivery::Alarms;
pub use derive::Outlook;
pub use findings::AlarmKind;
pub use hook_task::test_hook;
pub(crate) use pauses::Pauses;
pub use request::{ATTEMPT_TIME, Courier, Undelivered, judge_reply};
pub use schedule::Next;
pub(crate) use seen::SUMMARY;
pub use seen::Seen;
pub(crate) use shared_gossip::POLL_TIME;
pub use shared_gossip::SharedGossip;
pub use text_file::TextFile;
pub use url::Url;
