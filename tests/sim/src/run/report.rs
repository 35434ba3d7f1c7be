//! The figures of a finished run.

use crate::net::Site;
use oracle::{History, Response};
use std::collections::BTreeMap;

/// The result of a run.
#[derive(Debug, Default)]
pub(crate) struct Report {
    pub(crate) nodes: Site,
    pub(crate) millis: u64,
    pub(crate) faults: BTreeMap<&'static str, u64>,
    pub(crate) operations: BTreeMap<&'static str, u64>,
    /// The last committed log index.
    pub(crate) committed: u64,
    /// Time from the end of the faults to a write through every node, in milliseconds.
    pub(crate) recovered: u64,
    /// The first failed check, if any.
    pub(crate) violation: Option<String>,
}

pub(super) fn count_responses(history: &History) -> BTreeMap<&'static str, u64> {
    let mut counts = BTreeMap::new();
    for operation in &history.operations {
        let kind = match &operation.response {
            Response::Acknowledged { .. } | Response::Added(_) => "acknowledged",
            Response::Rejected(_) => "rejected",
            Response::Refused => "refused",
            Response::Unknown => "unknown",
            Response::Read { .. } | Response::Snapshots { .. } => "reads",
        };
        *counts.entry(kind).or_default() += 1;
    }
    let sets = history.watches.iter().map(|watch| watch.sets.len() as u64);
    counts.insert("sets", sets.sum());
    counts
}
