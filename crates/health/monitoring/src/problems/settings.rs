//! The problems of the cluster's settings: the schedule of backups, and the destinations of alarms.

use super::Survey;
use diagnosis::wire::machine;
use findings::faults::settings::SettingFault;
use findings::{Finding, Subject, SubjectKind};
use proto::cluster::Destination;

pub(super) fn missing_backup(survey: &Survey) -> Option<Finding> {
    let end = survey.backup_end.clone()?;
    // The node that answers stands in for a box that was removed.
    let node = end.by.root_of().and_then(|name| {
        let named = survey.nodes.iter().find(|node| node.name == name);
        named.or_else(|| survey.nodes.iter().find(|node| node.id == survey.own))
    });
    Some(
        Subject::cluster().has(SettingFault::BackupMissing {
            machine: node.filter(|node| node.reachable).map(machine),
            silent: node
                .filter(|node| !node.reachable)
                .map(|node| node.name.clone()),
            end,
        }),
    )
}

pub(super) fn failing(destination: &Destination) -> Option<Finding> {
    if !destination.fails_everywhere {
        return None;
    }
    let error = destination.error.clone();
    Some(
        SubjectKind::Destination
            .named(&destination.name)
            .has(SettingFault::DestinationFails { error }),
    )
}
