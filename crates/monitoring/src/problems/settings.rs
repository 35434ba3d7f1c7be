//! The problems of the cluster's settings: the schedule of backups, and the destinations of alarms.

use super::{AlarmKind, Cause, Problem, Reporter};
use proto::cluster::Destination;

/// The schedule of backups has ended, unless `cause` is empty.
pub(super) fn missing_backup(cause: &str) -> Option<Problem<'_>> {
    let problem = (!cause.is_empty()).then(|| Cause::BackupMissing.degrades(cause.to_owned()))?;
    let alarm = (AlarmKind::BackupMissing, "", Reporter::Leader);
    let ends = "The daily backup works again, or was turned off.".to_owned();
    Some(problem.announces(alarm, ends).capitalized())
}

/// The last attempt of every node to send to a destination has failed.
pub(super) fn failing(destination: &Destination) -> Option<Problem<'_>> {
    let Destination { name, error, .. } = destination.fails_everywhere.then_some(destination)?;
    Some(Cause::DestinationFails.degrades(format!(
        "no node can send to {name} ({error}): correct that, then run `router-hosts alarm test {name}`"
    )))
}
