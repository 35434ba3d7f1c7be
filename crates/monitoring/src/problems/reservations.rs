//! The problems of the files with reservations, on nodes and on routers.

use super::Survey;
use diagnosis::wire;
use findings::faults::reservations::ReservationFault;
use findings::{Finding, Machine, Subject, SubjectKind};
use proto::cluster::ReservationFile;

pub(super) fn findings(survey: &Survey) -> impl Iterator<Item = Finding> {
    let nodes = survey.nodes.iter().filter_map(|node| {
        Some((
            Subject::node(&node.name),
            node.reservations.as_ref()?,
            Some(wire::machine(node)),
        ))
    });
    let routers = survey.routers.iter().filter_map(|router| {
        let file = router
            .report
            .as_ref()?
            .copy
            .as_ref()?
            .reservations
            .as_ref()?;
        Some((SubjectKind::Router.named(&router.name), file, None))
    });
    nodes.chain(routers).flat_map(|(subject, file, machine)| {
        let faults = of_server(file, machine).into_iter().chain(taken(file));
        faults.map(move |fault| subject.clone().has(fault))
    })
}

/// The first reason why the DHCP server does not use the reservations.
fn of_server(file: &ReservationFile, machine: Option<Machine>) -> Option<ReservationFault> {
    let needed = file.needed;
    if file.is_unread {
        let serves_dhcp = !file.settings.is_empty();
        return (serves_dhcp && needed > 0).then_some(ReservationFault::Unread { needed, machine });
    }
    if !file.problem.is_empty() {
        let error = file.problem.clone();
        return Some(ReservationFault::Unwritten { error });
    }
    if file.needs_restart && (needed > 0 || !file.overridden.is_empty()) {
        return Some(ReservationFault::Outdated);
    }
    if file.differences.is_empty() {
        return None;
    }
    Some(ReservationFault::Overridden {
        differences: file.differences.clone(),
        more: (file.overridden.len() / MAC_BYTES).saturating_sub(file.differences.len()),
    })
}

fn taken(file: &ReservationFile) -> Option<ReservationFault> {
    (!file.taken.is_empty()).then(|| ReservationFault::Taken {
        fact: file.taken.clone(),
        remedy: file.taken_remedy.clone(),
    })
}

const MAC_BYTES: usize = 6;
