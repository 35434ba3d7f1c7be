//! File sinks as other nodes and clients receive them.

use crate::limits;
use crate::watchers::SinkReport;
use proto::cluster::Sink;
use proto::convert::{SinkState, timestamp_to_wire};

/// Converts the first [`limits::SINKS_LISTED`] reports. `current_set` is the id of the current set of hosts: a sink
/// that has it is up to date.
pub(super) fn to_wire(reports: Vec<SinkReport>, current_set: &str) -> Vec<Sink> {
    let listed = reports.into_iter().take(limits::SINKS_LISTED);
    listed.map(|report| one(report, current_set)).collect()
}

fn one(report: SinkReport, current_set: &str) -> Sink {
    let SinkReport {
        by,
        instance,
        connected,
        heard,
        state,
    } = report;
    let SinkState {
        last_success,
        consecutive_failures,
        contract_version,
        rendered_change_id,
        reload_failed,
        last_reload_success,
    } = state;
    Sink {
        client: by.to_string(),
        instance,
        connected,
        heard_at: Some(timestamp_to_wire(heard)),
        current: rendered_change_id == current_set,
        last_success: last_success.map(timestamp_to_wire),
        consecutive_failures,
        reload_failed,
        last_reload_success: last_reload_success.map(timestamp_to_wire),
        contract_version,
        change_id: rendered_change_id,
    }
}
