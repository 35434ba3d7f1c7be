//! What can be wrong in a cluster, as values (ADR 61).
//!
//! A [`Finding`] is a [`Subject`] and a [`Fault`] with its data. [`Finding::describe`] makes the words for people, with the
//! remedy, the cause and the alarm. Programs decide by the [`Code`] and the data, so a sentence can change freely.
//!
//! Nothing here reads a clock, a file or a socket. `monitoring` has the conditions under which a finding holds.
#![forbid(unsafe_code)]

mod alarm;
mod code;
pub mod connection;
pub mod contradiction;
mod description;
mod doubt;
pub mod faults;
mod remedy;
mod reported;
mod subject;

pub use alarm::{AlarmKind, AlarmText, Reporter};
pub use code::Code;
pub use description::{Description, OwnEntry, Severity};
pub use doubt::Doubt;
pub use faults::Fault;
pub use remedy::{Machine, Remedy};
pub use reported::{ListFault, NodeFault, Obstacle};
pub use subject::{Subject, SubjectKind};

/// Something that an operator should know.
#[derive(Clone, Debug, PartialEq)]
pub struct Finding {
    /// What has the fault.
    pub subject: Subject,
    /// What is wrong with it.
    pub fault: Fault,
}

impl Finding {
    /// The code, the sentence, the remedy, the cause and the alarm.
    pub fn describe(&self) -> Description {
        Description {
            subject: self.subject.clone(),
            ..self.fault.describe(&self.subject.name)
        }
    }
}

/// The explanation for a healthy cluster with this many nodes.
pub fn all_answer(nodes: usize) -> String {
    match nodes {
        1 => "the only node answers".to_owned(),
        2 => "both nodes answer".to_owned(),
        _ => format!("all {nodes} nodes answer"),
    }
}

/// Joins words as in "a, b and c".
pub fn listed<T: std::borrow::Borrow<str>>(words: &[T]) -> String {
    match words {
        [first @ .., last] if !first.is_empty() => {
            format!("{} and {}", first.join(", "), last.borrow())
        }
        _ => words.concat(),
    }
}
