//! Fits a change to what every member can take: its record format and its memory.

use super::submission::{ProposeError, WriteOperation};
use crate::peers::Peers;
use hosts::failover::{FailoverCommand, Mode};
use hosts::limits::CHANGE_EVENTS_MAX;
use hosts::{Change, Command, Decision, Event, FormatLevel, Projection};
use raft_store::record;

/// The newest record format that changes may use now.
pub(super) fn current_level(hosts: &Projection) -> u32 {
    let level = hosts.position().level;
    level.map_or(record::UNREPORTED, |level| level.format)
}

/// The newest record format that `hosts` or `order` have a use for. A cluster that needs no site verdicts can still be
/// downgraded.
pub(super) fn wanted_level(hosts: &Projection, order: &WriteOperation) -> u32 {
    let sets_shared_list = matches!(order, WriteOperation::Command(command)
        if matches!(&**command, Command::Failover(FailoverCommand::Set(set))
            if set.mode() == Mode::Autonomous && set.site().is_none()));
    if sets_shared_list
        || hosts.allows_site_verdicts()
        || hosts.autonomous_targets().next().is_some()
    {
        record::FORMAT
    } else {
        FormatLevel::SITE_VERDICTS - 1
    }
}

/// Fits a change to the `usable` record format, and lets it raise the level to `raised`. Returns the format that it needs
/// if that is a newer one.
pub(super) fn fit_format(change: &mut Change, usable: u32, raised: Option<u32>) -> Result<(), u32> {
    if usable < record::CLOCKS {
        // The reading has only guided the decision.
        change.stamp.clock = None;
    }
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
