//! The evidence that ends an alarm about a virtual address.

use super::{Lan, SETTLED_SECONDS};
use crate::problems::ends::Case;
use findings::Code;
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, VirtualAddress};

/// The end of the alarm about the holders and the answers of an address. A silent node may be one of its machines.
pub(in crate::problems) fn holders_end(case: &Case<'_>) -> Option<String> {
    let address = case.leader.and(case.object())?;
    let judgement = case.survey.judgement();
    let lans = Vec::from_iter(judgement.at(address).filter_map(Lan::of));
    let mut all = case.survey.nodes.iter().flat_map(|it| &it.vips);
    let is_complete = case.all_report() && all.all(|it| !it.address.is_empty());
    if lans.is_empty() {
        return is_complete.then(|| format!("{address} is no longer a virtual IP of any node."));
    }
    let was_unanswered = matches!(
        case.code,
        Some(Code::VipUnanswered | Code::VipNoTcp | Code::VipClaimed)
    );
    let is_right = |lan: &Lan<'_>| {
        let is_asked = lan
            .find(|report| report.state() == State::Standby)
            .is_some();
        let is_alone = is_complete && lan.machines.len() == 1;
        lan.settled().count() == lan.machines.len()
            && lan
                .machines
                .iter()
                .filter(|(_, report)| report.is_here)
                .count()
                == 1
            && (!was_unanswered || is_asked || is_alone)
    };
    if !lans.iter().all(is_right) {
        return None;
    }
    if !case.survey.silent_names().is_empty() {
        return Some(format!(
            "{address} has one holder among the nodes that answer."
        ));
    }
    case.stored_if(true)
}

/// The end of an alarm about one machine: it cannot take an address, or gets no answers from upstream.
pub(in crate::problems) fn machine_end(case: &Case<'_>, node: &NodeStatus) -> Option<String> {
    let (name, vips) = (&node.name, &node.vips);
    let is_fit_for = |it: &VirtualAddress, seconds| {
        matches!(it.state(), State::Holds | State::Standby) && it.seconds >= seconds
    };
    if case.is(name, "loop") {
        // A silent member may be the other half of the loop, and a service that starts has read no servers yet.
        return case
            .stored_if(case.all_report() && vips.iter().all(|it| is_fit_for(it, SETTLED_SECONDS)));
    }
    if vips.is_empty() {
        return Some(format!("{name} has no virtual IP any more."));
    }
    if case.is(name, "upstream") {
        let answers = |answer| vips.iter().any(|it| it.upstream_answers == Some(answer));
        let is_unchecked = vips.iter().all(|it| is_fit_for(it, UNCHECKED_SECONDS));
        return match (answers(false), answers(true)) {
            (true, _) => None,
            (_, true) => case.stored_if(true),
            _ => is_unchecked
                .then(|| format!("{name} has no result for its upstream server any more.")),
        };
    }
    match vips.iter().find(|it| case.is(name, &it.address)) {
        Some(vip) => case.stored_if(is_fit_for(vip, SETTLED_SECONDS)),
        None if vips.iter().any(|it| it.address.is_empty()) => None,
        None if case.is(name, "") => Some(format!("{name} can read its virtual IPs again.")),
        None => Some(format!(
            "{name} no longer has the virtual IP that it could not take."
        )),
    }
}

/// After this time without a result for the upstream server, the machine counts as one that does not check it.
const UNCHECKED_SECONDS: u64 = 120;
