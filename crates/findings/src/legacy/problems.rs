//! The sentences in the list of problems.

use super::reports::{read_node_fault, read_obstacle};
use super::template::gaps;
use crate::{Code, NodeFault, Obstacle, Subject, SubjectKind};

/// The code, the subject and the differing names in the `text` of a problem; `None` for an unknown sentence. If the sentence
/// does not name its node, the subject is the cluster.
pub fn read_problem(text: &str) -> Option<(Code, Subject, Vec<String>)> {
    let mut templates = PROBLEMS.iter();
    templates.find_map(|(code, template)| interpret(*code, &gaps(template, text)?))
}

fn interpret(mut code: Code, found: &[(&str, &str)]) -> Option<(Code, Subject, Vec<String>)> {
    let (mut subject, mut names) = (Subject::cluster(), Vec::new());
    for &(label, content) in found {
        match (label, SubjectKind::parse(label)) {
            ("names", _) => names = content.split(", ").map(str::to_owned).collect(),
            ("obstacle", _) => code = read_obstacle(content).code(),
            ("fault", _) => code = code_of_fault(content),
            // Only the label of a failover name has several words.
            (_, Some(kind)) if kind != SubjectKind::Name && content.contains(' ') => return None,
            (_, Some(kind)) => subject = kind.named(content),
            (_, None) => {}
        }
    }
    Some((code, subject, names))
}

/// After the name of a node comes a fault of the node, or an obstacle whose effect is unknown.
fn code_of_fault(words: &str) -> Code {
    match (read_node_fault(words), read_obstacle(words)) {
        (NodeFault::Other { .. }, obstacle @ Obstacle::ServiceOutdated) => obstacle.code(),
        (fault, _) => fault.code(),
    }
}

/// The `text` of a problem. Clients take four sentences apart; all others stay our `text`.
pub fn problem_text(code: Code, subject: &str, text: &str) -> String {
    if read_problem(text).is_some_and(|(read, ..)| read == code) {
        return text.to_owned();
    }
    match code {
        Code::FileStale => format!("the hosts file of {subject} lacks changes"),
        Code::Learner => {
            format!("{subject} does not vote: it gets a vote after it has kept up for some seconds")
        }
        Code::ResolverUnchecked => {
            format!(
                "no resolver is checked on {subject}: run `router-hosts dns connect --apply` there"
            )
        }
        Code::VipAlone => {
            format!(
                "only one machine can take {subject}: run `router-hosts vip add {subject}` on another machine"
            )
        }
        _ => text.to_owned(),
    }
}

/// The first template that fits counts. A label is the kind of the subject, or names what [`interpret`] reads there.
#[rustfmt::skip]
const PROBLEMS: &[(Code, &str)] = &[
    (Code::NoMajority, "only {} of {} voting nodes {}"),
    (Code::NoMajority, "{}: hosts cannot be changed, and the last hosts files stay in use{}"),
    (Code::NoMajority, "{} has the third vote since {} and may have newer hosts{}"),
    (Code::NoMajority, "hosts cannot be changed here: {}"),
    (Code::NoMajority, "the cluster is not formed yet{}"),
    (Code::NoMajority, "an election is under way{}"),
    (Code::NodeSilent, "{node} has been unreachable since {}"),
    (Code::NodeSilent, "{node} cannot be reached"),
    (Code::NotFollowing, "{node} does not follow leader {} yet"),
    (Code::CutOff, "{node} receives no changes: {}"),
    (Code::Stalled, "{node} takes no entries from leader {}"),
    (Code::LeaderUncalled, "{node} hears leader {}"),
    (Code::SlowLinks, "changes may fail: the round trip {}"),
    (Code::Learner, "{node} does not vote: it gets a vote{}"),
    (Code::NodeAlone, "{node} continues with the third vote {}"),
    (Code::ThirdVoteHeld, "{node} has the third vote until {}"),
    (Code::ThirdVoteUnusable, "if {} now, changes stop: {}"),
    (Code::ThirdVoteMissing, "the third vote was not created{}"),
    (Code::ThirdVoteWaiting, "the folder of the third vote has not answered {node} yet{}"),
    (Code::FileUnwritable, "{node} cannot write its file: {}"),
    (Code::ServersUnwritable, "DNS records do not reach the dnsmasq of {node}: {}"),
    (Code::FileStale, "the hosts file of {node} lacks changes{}"),
    (Code::HookFails, "{node}: the hook `{}` failed at revision {}"),
    (Code::AlarmHookFails, "{node}: the hook `{}` failed: {}"),
    (Code::HookOutdated, "a hook of an earlier version can stop the resolver on {node}: {}"),
    (Code::NoUpstream, "the resolver of {node} has no upstream server{}"),
    (Code::VipLoop, "the resolver of {node} forwards to {}, so public names can fail{}"),
    (Code::VipUpstream, "the resolver of {node} gets no answers from its upstream server{}"),
    (Code::ResolverStopped, "{} is stopped on {node}, or does not listen at {}"),
    (Code::ResolverStopped, "{} is stopped on {node}: {}"),
    (Code::ResolverWrong, "the resolver of {node}, {}"),
    (Code::StepMissing, "the resolver of {node} {}"),
    (Code::PortClosed, "{node} answers no DNS records {}"),
    (Code::NamesDiffer, "the answer for {names} differs on the router {router}: {}"),
    (Code::NamesDiffer, "the answer for {names} differs on {node}: {}"),
    (Code::NamesDiffer, "the answer for {names} differs on {}"),
    (Code::NotLocalised, "{} because `localise-queries` of dnsmasq has no effect at a virtual address"),
    (Code::SettingsUnreadable, "{node}: the settings of {}"),
    (Code::ResolverUnchecked, "no resolver is checked on {node}: {}"),
    (Code::SecondaryWrong, "a secondary of {node}: {}"),
    (Code::CertificateEnds, "the certificate of {node}, or its CA, {}"),
    (Code::MemoryFull, "{node} has no memory for new hosts{}"),
    (Code::SlowDisk, "the disk of {node} needs {}"),
    (Code::ClocksDiffer, "the clocks of {} differ by {}"),
    (Code::NoClock, "no clock is set {}"),
    (Code::WorkHeld, "the clock of {node} is {}"),
    (Code::DataInMemory, "{node} keeps its data in memory{}"),
    (Code::ServiceDisabled, "{} does not start when {node} boots{}"),
    (Code::ServiceDisabled, "{} is stopped or disabled, so {node} may make no backups{}"),
    (Code::StatesDiffer, "{} differ at {}: one may have run on an older copy{}"),
    (Code::HostsSaved, "{node} had changes that the cluster lacks{}"),
    (Code::HostsSaved, "the former node {} had changes that the cluster lacks{}"),
    (Code::FormerNode, "the former node {} still runs{}"),
    (Code::VipUnheld, "{address} is held by no node{}"),
    (Code::VipStranger, "{address} is held by a machine that is no node{}"),
    (Code::VipHolders, "{address} is held by {}"),
    (Code::VipNoTcp, "{address} does not answer {} over TCP{}"),
    (Code::VipUnanswered, "{address} does not answer {}"),
    (Code::VipClaimed, "{} took {address} because it got no answer {}"),
    (Code::VipKept, "{} keeps {address} without its node{}"),
    (Code::VipOptions, "for {address}, {}"),
    (Code::VipLoss, "{} are lost, so devices may miss answers at {address}: {}"),
    (Code::VipNarrower, "{node} answers fewer devices at {}"),
    (Code::VipNarrower, "{node} would answer fewer devices at {}"),
    (Code::VipAlone, "only {} can take {address}: run `router-hosts vip add {}"),
    (Code::VipSites, "{} share {address} and have different sites{}"),
    (Code::VipVacant, "no machine has {address}, which {}"),
    (Code::VipUnfit, "{node} cannot take {}: {obstacle}"),
    (Code::VipUnfit, "{node} holds {}, but {obstacle}, and no machine is better"),
    (Code::VipUnfit, "{node} holds {}, but {obstacle}"),
    (Code::VipUnfit, "{node} stands by for {}, but {obstacle}: correct that on {}"),
    (Code::VipUnfit, "{node} stands by for {}, but {obstacle}: on {}, permit port 53 {}"),
    (Code::SiteVacant, "no node has the site {site} with its {}, which {}"),
    (Code::SiteUnknown, "no node has the site {site} with its {}"),
    (Code::SiteMissing, "{node} has no site, so it lacks {}"),
    (Code::SiteMissing, "{node} has the site {} without hosts{}"),
    (Code::BackupMissing, "the daily backup {}"),
    (Code::BackupDirectoryMissing, "{node} lacks {}, the directory for its backups{}"),
    (Code::DestinationFails, "no node can send to {destination} ({}"),
    (Code::RouterUnattended, "the router {router} has no node that looks after it{}"),
    (Code::RouterSilent, "the router {router} {}: check its power, its link, {}"),
    (Code::RouterWrong, "the router {router} {}"),
    (Code::ReservationsUnwritten, "the DHCP server of {node} keeps its old reservations{}"),
    (Code::ReservationsUnread, "the DHCP server of {node} lacks {}"),
    (Code::ReservationsOutdated, "the DHCP server of {node} has not read its changed settings{}"),
    (Code::ReservationDiffers, "the DHCP server of {node} uses its own {}"),
    (Code::ReservationTaken, "{} lacks its reserved address{}"),
    (Code::DecidesAlone, "{node} decides alone since {}"),
    (Code::AnswerFails, "{}, the answer for {} in {site}, is down for all nodes of that site"),
    (Code::NodeFault, "{node}: {fault}"),
    (Code::NameMixed, "{} is not autonomous, because {}"),
    (Code::NameMixed, "{}, whatever its checks and drains say"),
    (Code::NameMixed, "{}, because this host has no check"),
    (Code::NameMixed, "{} hosts outside the lists weaken failover names"),
    (Code::NameDown, "{} names have no healthy address"),
    (Code::NameDown, "{name} has no healthy {}"),
    (Code::NameDown, "{name} has no address{}"),
    (Code::NameMoved, "{} names have moved"),
    (Code::NameMoved, "{name} has moved to {}"),
    (Code::AddressDown, "{} addresses are {}"),
    (Code::AddressDown, "{address} is down ({}"),
    (Code::AddressDown, "{address} is up again, and can return {}"),
];
