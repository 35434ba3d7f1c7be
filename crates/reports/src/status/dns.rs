//! Whether DNS works, at which addresses, and which machines answer. The terminal and the page show only this.
//!
//! `works` and `fails` each need a report that says so: the resolver of a silent node may still answer.

use super::{NodeStatus, ResolverState, RouterState, Status, Vip};
use crate::comparison::ComparedName;
use crate::doctor::machines::{DnsGroup, Machine};
use serde::Serialize;
use std::net::SocketAddr;

/// Whether devices get answers.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct Dns {
    /// The state of all addresses together.
    pub state: DnsState,
    /// All of this in words, on one line.
    pub line: String,
    /// The addresses that devices can ask.
    pub addresses: Vec<DnsAddress>,
}

/// What is known of the answers.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum DnsState {
    /// There are none.
    Fails,
    /// Some are missing or wrong.
    Impaired,
    /// They are right.
    Works,
    /// No report tells.
    #[default]
    Unknown,
}

/// An address that devices can ask.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct DnsAddress {
    /// The address, with a port if that is not 53.
    pub address: String,
    /// `virtual`, `router`, or `machine` for the own address of a machine at a site without a virtual one.
    pub kind: &'static str,
    /// Whether it answers.
    pub state: DnsState,
    /// The name of the node or router that has the address; null if no node that answers holds it.
    pub machine: Option<String>,
    /// The names of the proven standbys.
    pub standbys: Vec<String>,
    /// The second address, which moves with a virtual one.
    pub ipv6: Option<String>,
    /// The site, if the address is only for one.
    pub site: Option<String>,
    /// Why the state is not `works`.
    #[serde(skip)]
    reason: String,
}

impl Dns {
    pub(crate) fn of(status: &Status) -> Self {
        let machines = Machine::all(status);
        let mut addresses = Vec::new();
        for group in DnsGroup::all(status, &machines) {
            match group.address {
                Some(address) => addresses.push(shared(address, &group, &machines)),
                None => addresses.extend(group.machines.iter().map(|it| own(it))),
            }
        }
        addresses.extend(status.routers.iter().map(router));
        let has = |state| addresses.iter().any(|it| it.state == state);
        let state = match [DnsState::Fails, DnsState::Impaired, DnsState::Works].map(has) {
            [true, false, false] if !has(DnsState::Unknown) => DnsState::Fails,
            [true, ..] | [_, true, _] => DnsState::Impaired,
            [.., true] => DnsState::Works,
            _ => DnsState::Unknown,
        };
        let line = match addresses.is_empty() {
            true => "DNS is not checked: no node that answers has a connected resolver.".to_owned(),
            false => line(&addresses),
        };
        Self {
            state,
            line,
            addresses,
        }
    }
}

/// One sentence for all addresses that work, and one for each other address; the faults come first.
fn line(addresses: &[DnsAddress]) -> String {
    let place = |it: &DnsAddress| match &it.site {
        Some(site) if addresses.iter().any(|other| other.site != it.site) => {
            format!("{} in {site}", it.address)
        }
        _ => it.address.clone(),
    };
    let with = |state| addresses.iter().filter(move |it| it.state == state);
    let each = |state, words| {
        with(state).map(move |it| format!("DNS {words} at {}: {}.", place(it), it.reason))
    };
    let places = Vec::from_iter(with(DnsState::Works).map(place));
    let names = Vec::from_iter(with(DnsState::Works).filter_map(|it| it.machine.clone()));
    let verb = if names.len() == 1 {
        "answers"
    } else {
        "answer"
    };
    let works = (!places.is_empty())
        .then(|| format!("DNS works at {}: {} {verb}.", and(&places), and(&names)));
    let faults = each(DnsState::Fails, "fails").chain(each(DnsState::Impaired, "works in part"));
    let all = faults.chain(works);
    Vec::from_iter(all.chain(each(DnsState::Unknown, "is not confirmed"))).join(" ")
}

fn and(words: &[String]) -> String {
    match words {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => words.concat(),
    }
}

fn shared(address: &str, group: &DnsGroup<'_>, all: &[Machine<'_>]) -> DnsAddress {
    let reports = group.machines.iter();
    let reports = Vec::from_iter(reports.filter_map(|it| Some((it.node, it.vip(address)?))));
    let any = |test: fn(&Vip) -> bool| reports.iter().any(|(_, it)| test(it));
    let holders = Vec::from_iter(reports.iter().filter(|(_, it)| it.is_here));
    let unknown = all.iter().filter(|it| !it.is_known);
    let mut silent = group.machines.iter().copied().chain(unknown);
    let silent = silent.find(|it| it.vip(address).is_none());
    let (state, reason) = match (&holders[..], silent) {
        ([(node, vip)], _) => held(node, vip, any(|it| it.unanswered)),
        ([], Some(silent)) => (DnsState::Unknown, no_report(silent.node)),
        ([], None) if any(|it| it.is_starting || matches!(it.state, "standby" | "unknown")) => (
            DnsState::Unknown,
            "no machine reports that it holds the address".to_owned(),
        ),
        ([], None) => (DnsState::Fails, "no machine holds the address".to_owned()),
        (several, _) => {
            let names = Vec::from_iter(several.iter().map(|(node, _)| node.name.clone()));
            (
                DnsState::Impaired,
                format!("{} hold the address", and(&names)),
            )
        }
    };
    let standbys = (reports.iter())
        .filter(|(node, it)| it.state == "standby" && it.proven && node.serves_names());
    DnsAddress {
        address: address.to_owned(),
        kind: "virtual",
        state,
        machine: holders.first().map(|(node, _)| node.name.clone()),
        standbys: standbys.map(|(node, _)| node.name.clone()).collect(),
        ipv6: reports.iter().find_map(|(_, it)| it.ipv6.clone()),
        site: group.site.map(str::to_owned),
        reason,
    }
}

/// The state of an address that `node` holds. Its service shows that the resolver answers, and only a check that it has the names.
fn held(node: &NodeStatus, vip: &Vip, is_unanswered: bool) -> (DnsState, String) {
    let name = &node.name;
    match (vip.state, checked(node)) {
        _ if vip.is_starting => (DnsState::Unknown, format!("{name} is starting")),
        ("unfit", _) if vip.is_silent() => (DnsState::Fails, no_answer(name)),
        (_, found @ (DnsState::Fails | DnsState::Impaired, _)) => found,
        _ if is_unanswered => (
            DnsState::Impaired,
            format!("{name} does not answer a standby"),
        ),
        _ if vip.lacks_upstream => (
            DnsState::Impaired,
            format!("{name} gets no answers for public names"),
        ),
        ("holds", found) => found,
        ("unfit", _) => (
            DnsState::Impaired,
            format!("{name} holds the address, and has a fault"),
        ),
        _ => (
            DnsState::Unknown,
            format!("{name} holds the address, and does not test it"),
        ),
    }
}

/// The result of the resolver check of `node`.
fn checked(node: &NodeStatus) -> (DnsState, String) {
    let (name, Some(check)) = (&node.name, &node.resolver) else {
        let reason = match node.reachable {
            true => format!("{} has no connected resolver", node.name),
            false => no_report(node),
        };
        return (DnsState::Unknown, reason);
    };
    let outdated = || format!("{name} has old answers for the names that were changed last");
    match check.state {
        _ if node.serves_names() => differing(name, &check.differences)
            .or_else(|| node.is_outdated.then(outdated))
            .map_or((DnsState::Works, String::new()), |it| {
                (DnsState::Impaired, it)
            }),
        ResolverState::Wrong if check.path.as_deref() == Some("resolver") => {
            (DnsState::Fails, no_answer(name))
        }
        ResolverState::Wrong => (DnsState::Impaired, format!("{name} gives wrong answers")),
        _ => (
            DnsState::Unknown,
            format!("the check of {name} has not passed yet"),
        ),
    }
}

/// The first names that `machine` answers otherwise than the cluster; `None` if none is known.
fn differing(machine: &str, all: &[ComparedName]) -> Option<String> {
    let mut names = Vec::from_iter(all.iter().take(3).map(|it| it.name.clone()));
    names.extend((all.len() > names.len()).then(|| "other names".to_owned()));
    (!all.is_empty()).then(|| format!("{machine} gives wrong answers for {}", and(&names)))
}

fn no_answer(name: &str) -> String {
    format!("the resolver of {name} does not answer")
}

fn no_report(node: &NodeStatus) -> String {
    format!("there is no report from {}", node.name)
}

/// A resolver that its node asks at a loopback address is taken to listen at the node's address, too.
fn own(machine: &Machine<'_>) -> DnsAddress {
    let (node, check) = (machine.node, machine.node.resolver.as_ref());
    let asked = check.and_then(|it| it.address.parse::<SocketAddr>().ok());
    let remote = check.filter(|_| asked.is_some_and(|it| !it.ip().is_loopback()));
    let address = remote.map_or(&node.address, |it| &it.address);
    let host = address
        .rsplit_once(':')
        .map_or(&**address, |(host, _)| host);
    let (state, reason) = checked(node);
    DnsAddress {
        address: match asked.map_or(53, |it| it.port()) {
            53 => host.trim_matches(['[', ']']).to_owned(),
            port => format!("{host}:{port}"),
        },
        kind: "machine",
        state,
        machine: Some(node.name.clone()),
        site: machine.site.map(str::to_owned),
        reason,
        ..DnsAddress::default()
    }
}

fn router(router: &RouterState) -> DnsAddress {
    let (state, words) = match router.state {
        "right" => (DnsState::Works, "answers"),
        "wrong" => (DnsState::Impaired, "has wrong or old names"),
        "silent" => (DnsState::Fails, "does not answer"),
        _ => (DnsState::Unknown, "is not checked"),
    };
    let machine = format!("the router {}", router.name);
    let (state, reason) = match differing(&machine, &router.differences) {
        Some(reason) if state == DnsState::Works => (DnsState::Impaired, reason),
        _ => (state, format!("{machine} {words}")),
    };
    DnsAddress {
        address: router.address.clone(),
        kind: "router",
        state,
        machine: Some(router.name.clone()),
        site: router.site.clone(),
        reason,
        ..DnsAddress::default()
    }
}
