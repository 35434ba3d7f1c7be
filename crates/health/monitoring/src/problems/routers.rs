//! The problems of routers.

use super::ends::Case;
use super::{Survey, forwarded};
use crate::routers::is_failing;
use diagnosis::dns::is_wrong;
use diagnosis::wire::difference;
use findings::faults::routers::{Broken, Lack, RouterFault, Row};
use findings::{Finding, SubjectKind};
use hosts::trust::RouterKind;
use proto::cluster::router_copy::Fault;
use proto::cluster::router_report::State;
use proto::cluster::{Router, RouterReport};
use std::collections::BTreeMap;

/// The router is wrong or silent, or no node can look after it.
pub(super) fn failing(survey: &Survey, router: &Router) -> Option<Finding> {
    let report = router.report.as_ref().filter(|_| is_failing(router))?;
    let detail = report.detail.clone();
    let fault = match report.state() {
        State::Wrong => RouterFault::Wrong {
            detail,
            row: row(router),
            broken: broken(router, report),
        },
        State::Silent => RouterFault::Silent { detail },
        _ => RouterFault::Unattended {
            detail,
            lack: lack(survey, router, report),
        },
    };
    Some(SubjectKind::Router.named(&router.name).has(fault))
}

/// The access point gets no lease file. That costs no device an answer.
pub(super) fn stale(survey: &Survey, access_point: &Router) -> Option<Finding> {
    if !is_failing(access_point) {
        return None;
    }
    let report = access_point.report.as_ref()?;
    let detail = report.detail.clone();
    let fault = if report.is_unattended {
        let lack = lack(survey, access_point, report);
        RouterFault::AccessPointUnattended { detail, lack }
    } else {
        RouterFault::AccessPointStale {
            detail,
            row: row(access_point),
            broken: broken(access_point, report),
        }
    };
    Some(SubjectKind::Router.named(&access_point.name).has(fault))
}

fn row(router: &Router) -> Row {
    Row {
        address: router.address.clone(),
        kind: router.kind.clone(),
        site: router.site.clone(),
    }
}

fn broken(router: &Router, report: &RouterReport) -> Broken {
    let is_secondary = RouterKind::parse(&router.kind).is_some_and(RouterKind::is_secondary);
    match report.copy.as_ref().map(|copy| copy.fault()) {
        Some(Fault::HostKeyChanged) => Broken::HostKey,
        Some(Fault::ServesDhcp) => Broken::Dhcp,
        Some(Fault::LeasesInFlash) => Broken::Flash,
        Some(Fault::Unreachable) if router.is_access_point() => Broken::Link {
            node: router.node.clone(),
            port: router.ssh_port,
        },
        Some(Fault::Unreachable) => Broken::Ssh {
            node: router.node.clone(),
            port: router.ssh_port,
        },
        Some(Fault::TooLarge) => Broken::Space,
        Some(_) => Broken::Copy,
        None if is_secondary => Broken::Transfer,
        None => Broken::Forwarding,
    }
}

fn lack(survey: &Survey, router: &Router, report: &RouterReport) -> Lack {
    if report.is_not_allowed {
        return Lack::Permission;
    }
    if report.copy.is_some() {
        return Lack::SshClient;
    }
    // The rows have the sites of silent nodes.
    let mut rows = survey.machines.iter().filter(|row| row.site == router.site);
    let silent = rows.find(|row| survey.silent_names().contains(&&*row.name));
    Lack::Node {
        silent: silent.map(|row| row.name.clone()),
    }
}

/// The names that the router answers otherwise than the cluster: one finding for each cause.
pub(super) fn differences(survey: &Survey, router: &Router) -> impl Iterator<Item = Finding> {
    let mut by_cause = BTreeMap::<_, Vec<_>>::new();
    let report = router.report.iter().filter(|_| !is_failing(router));
    for name in report.flat_map(|it| &it.differences) {
        if forwarded::is_alike_in_site(survey, &router.site, name) {
            continue;
        }
        by_cause
            .entry((
                name.is_missing,
                name.has_own_entry,
                is_wrong(name),
                difference(name),
            ))
            .or_default()
            .push(name.name.clone());
    }
    by_cause.into_iter().map(
        |((is_missing, has_own_entry, is_wrong, difference), names)| {
            let fault = match is_missing {
                true => RouterFault::NamesMissing { names, difference },
                false if has_own_entry => RouterFault::OwnEntries { names, difference },
                false => RouterFault::NamesDiffer {
                    is_wrong,
                    names,
                    difference,
                },
            };
            SubjectKind::Router.named(&router.name).has(fault)
        },
    )
}

/// Only a check that has ended is evidence: a node that has just taken over has found nothing yet.
pub(super) fn end(case: &Case<'_>) -> Option<String> {
    case.leader?;
    let (survey, name) = (case.survey, case.object()?);
    let Some(router) = survey.routers.iter().find(|it| it.name == name) else {
        return Some(format!("The router {name} was removed."));
    };
    let node = survey.nodes.iter().find(|it| it.id == router.node_id)?;
    case.stored_if(case.reports(node) && router.report.as_ref()?.answered_revision > 0)
}
