//! Compares the answers of a resolver before and after a change.
//!
//! ```text
//! words (of the settings) ──► questions ──► saved (asks, and asks again) ──► effect (of each changed answer) ──► comparison
//! ```
//!
//! The crate uses none of the importers, so a line that they misread still has its questions. Only `asker` and `saved` wait
//! or use the network.
#![forbid(unsafe_code)]

mod answer;
mod asker;
mod comparison;
mod connecting;
mod effect;
mod leases;
mod questions;
mod saved;
#[cfg(test)]
mod tests;
mod transport;
mod words;

pub use answer::{Answer, RecordType};
pub use asker::{Progress, RateLimit, Server};
pub use comparison::{Comparison, Difference, Sample};
pub use connecting::Connecting;
pub use effect::{Effect, HarmlessChange};
pub use questions::{Origin, Questions, Source};
pub use saved::{NoReply, SavedAnswers};
