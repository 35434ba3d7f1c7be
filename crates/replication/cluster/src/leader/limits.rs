//! Fits a change to what every member can take: its record format and its memory.

use super::submission::ProposeError;
use crate::peers::Peers;
use hosts::limits::CHANGE_EVENTS_MAX;
use hosts::{Change, Decision, Event, Projection};
use raft_store::record;

/// The stored level; 0 before the first change.
pub(super) fn current_level(hosts: &Projection) -> u32 {
    hosts.position().level.map_or(0, |level| level.format)
}

/// Fits a change to the `usable` record format, and lets it raise the level to `raised`. Returns the format that it needs
/// if that is a newer one.
pub(super) fn fit_format(change: &mut Change, usable: u32, raised: Option<u32>) -> Result<(), u32> {
    let format = record::change_format(change);
    if format > usable {
        return Err(format);
    }
    if let Some(format) = raised.filter(|_| change.events.len() < CHANGE_EVENTS_MAX) {
        change.events.push(Event::FormatRaised { format });
    }
    Ok(())
}

/// Rejects a change for which a member has too little memory: that node could not start any more.
pub(super) fn within_memory(
    decision: Decision,
    hosts: &Projection,
    peers: &Peers,
) -> Result<Decision, ProposeError> {
    if let Decision::Commit(change) = &decision {
        let checked = peers.check_memory(hosts, change);
        checked.map_err(ProposeError::MemberTooSmall)?;
    }
    Ok(decision)
}
