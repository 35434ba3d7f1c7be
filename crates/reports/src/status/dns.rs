//! The judgement of DNS in words and as JSON: at which addresses it works, and which machines answer.

use super::{AddressKind, ListedProblem, RouterState};
use diagnosis::dns::{Evidence, Judgement, Kind, Machine, Member, Service, is_on_loopback};
use findings::{Code, listed};
use serde::Serialize;
use std::net::SocketAddr;

/// Whether devices get answers.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct Dns {
    /// The state of all addresses together.
    pub state: DnsState,
    /// All of this in words, on one line.
    pub line: String,
    /// The first sentence of the line, which has the worst fault.
    pub summary: String,
    /// With `impaired` and `fails`: the index of the cause in `problems`, if the status lists it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<usize>,
    /// Whether a check of names is still running, so that it may find further faults.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub is_checking: bool,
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
    /// `virtual`, `router`, or `machine` for the own address of a machine at a site without a virtual IP.
    #[schema(value_type = String)]
    pub kind: AddressKind,
    /// Whether it answers.
    pub state: DnsState,
    /// The name of the node or router that has the address; null if no node that answers holds it.
    pub machine: Option<String>,
    /// The names of the proven standbys.
    pub standbys: Vec<String>,
    /// Each machine of a virtual IP.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<DnsMachine>,
    /// The second address, which moves with a virtual IP.
    pub ipv6: Option<String>,
    /// The site, if the address is only for one.
    pub site: Option<String>,
    /// Why the state is not `works`.
    #[serde(skip)]
    reason: String,
    /// Whether a query for an Internet name was answered. Only the machines of a virtual IP send one.
    #[serde(skip)]
    has_internet: bool,
}

/// A machine of a virtual IP.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct DnsMachine {
    /// The name of its node.
    pub name: String,
    /// Whether it has the address now.
    pub holds: bool,
    /// Whether it answers devices with the names: now, or for a standby after a move.
    pub state: DnsState,
    /// Why the state is not `works`.
    pub reason: Option<String>,
}

impl DnsState {
    const fn of(evidence: &Evidence) -> Self {
        match evidence {
            Evidence::Seen => Self::Works,
            Evidence::Unknown(_) => Self::Unknown,
            Evidence::Failed(_) if evidence.has_ended() => Self::Fails,
            Evidence::Failed(_) => Self::Impaired,
        }
    }
}

impl Dns {
    pub(crate) fn of(
        judgement: &Judgement<'_>,
        problems: &[ListedProblem],
        routers: &[RouterState],
    ) -> Self {
        let mut addresses = Vec::new();
        for service in &judgement.services {
            match service.kind {
                Kind::Virtual(address) => addresses.push(shared(address, service)),
                Kind::Resolvers => {
                    let asked = service
                        .members
                        .iter()
                        .filter(|member| !judgement.is_private(member));
                    addresses.extend(asked.map(own));
                }
                Kind::Router(router) => addresses.push(DnsAddress {
                    machine: Some(router.name.clone()),
                    ..DnsAddress::new(
                        &router.address,
                        AddressKind::Router,
                        service.site,
                        &service.now(),
                    )
                }),
            }
        }
        let has = |state| addresses.iter().any(|it| it.state == state);
        let state = match [DnsState::Fails, DnsState::Impaired, DnsState::Works].map(has) {
            [true, false, false] if !has(DnsState::Unknown) => DnsState::Fails,
            [true, ..] | [_, true, _] => DnsState::Impaired,
            [.., true] => DnsState::Works,
            _ => DnsState::Unknown,
        };

        let mut sentences = sentences(&addresses);
        if sentences.is_empty() {
            sentences.push(unchecked_line(judgement));
        }
        let is_checking = judgement.machines.iter().any(Machine::is_checking_names)
            || routers.iter().any(|router| router.is_checking);
        if is_checking {
            sentences.push("A check of the names is still running.".to_owned());
        }
        Self {
            state,
            line: sentences.join(" "),
            summary: sentences.remove(0),
            problem: cause(judgement, problems),
            is_checking,
            addresses,
        }
    }
}

/// The index of the problem from which the worst outage follows.
fn cause(judgement: &Judgement<'_>, problems: &[ListedProblem]) -> Option<usize> {
    let outage = judgement.outages().into_iter().next()?;
    problems.iter().enumerate().find_map(|(index, problem)| {
        let code = Code::parse(problem.code.as_deref()?)?;
        let is_cause =
            problem.degrades && outage.may_follow_from(code, &problem.subject.as_ref()?.name);
        is_cause.then_some(problem.follows.unwrap_or(index))
    })
}

/// Why no address is known at which devices ask.
fn unchecked_line(judgement: &Judgement<'_>) -> String {
    for machine in &judgement.machines {
        if let Some(obstacle) = diagnosis::wire::machine(machine.node).connection.obstacle {
            return format!(
                "DNS is not checked: on {}, {}.",
                machine.node.name,
                obstacle.fact()
            );
        }
    }
    "DNS is not checked: no node that answers has a connected resolver.".to_owned()
}

/// One sentence for the addresses that work, one for those with a test of only local names, and one for each other address;
/// the faults come first.
fn sentences(addresses: &[DnsAddress]) -> Vec<String> {
    let place = |it: &DnsAddress| match &it.site {
        Some(site) if addresses.iter().any(|other| other.site != it.site) => {
            format!("{} in {site}", it.address)
        }
        _ => it.address.clone(),
    };
    let with = |state| addresses.iter().filter(move |it| it.state == state);
    let each = |state, words| {
        with(state).map(move |it| match it.is_unnamed_router() {
            // The reason has the address.
            true => format!("DNS {words}: {}.", it.reason),
            false => format!("DNS {words} at {}: {}.", place(it), it.reason),
        })
    };
    let mut works = Vec::new();
    for (has_internet, scope) in [(true, ""), (false, " for local names")] {
        let group = Vec::from_iter(
            with(DnsState::Works).filter(|address| address.has_internet == has_internet),
        );
        if !group.is_empty() {
            let places = Vec::from_iter(group.iter().copied().map(place));
            works.push(format!(
                "DNS works at {}{scope}: {}.",
                listed(&places),
                who_answers(&group)
            ));
        }
    }
    let faults = each(DnsState::Fails, "fails").chain(each(DnsState::Impaired, "works in part"));
    let all = faults.chain(works);
    Vec::from_iter(all.chain(each(DnsState::Unknown, "is not confirmed")))
}

/// As in `attic and the router answer`.
fn who_answers(addresses: &[&DnsAddress]) -> String {
    let (routers, named): (Vec<&DnsAddress>, Vec<_>) = addresses
        .iter()
        .copied()
        .partition(|address| address.is_unnamed_router());
    let mut names = Vec::from_iter(
        named
            .iter()
            .filter_map(|address| address.machine.as_deref()),
    );
    match routers.len() {
        0 => {}
        1 => names.push("the router"),
        _ => names.push("the routers"),
    }
    let verb = if addresses.len() == 1 {
        "answers"
    } else {
        "answer"
    };
    format!("{} {verb}", listed(&names))
}

impl DnsAddress {
    /// Whether it is a router whose name is only its address.
    fn is_unnamed_router(&self) -> bool {
        self.kind == AddressKind::Router && self.machine.as_ref() == Some(&self.address)
    }

    fn new(address: &str, kind: AddressKind, site: Option<&str>, evidence: &Evidence) -> Self {
        Self {
            address: address.to_owned(),
            kind,
            state: DnsState::of(evidence),
            site: site.map(str::to_owned),
            reason: evidence
                .doubt()
                .map(ToString::to_string)
                .unwrap_or_default(),
            ..Self::default()
        }
    }
}

fn shared(address: &str, service: &Service<'_>) -> DnsAddress {
    let name = |member: &Member<'_>| member.machine.name().to_owned();
    let machine = |member: &Member<'_>| DnsMachine {
        name: name(member),
        holds: member.holds(),
        state: DnsState::of(&member.serves()),
        reason: member.serves().doubt().map(ToString::to_string),
    };
    let mut second = service
        .members
        .iter()
        .filter_map(|member| Some(&member.report?.ipv6));
    DnsAddress {
        machine: service.holders().next().map(name),
        has_internet: service
            .holders()
            .filter_map(|holder| holder.report)
            .any(|report| !report.no_upstream_check && report.upstream_answers == Some(true)),
        standbys: service.standbys().map(name).collect(),
        machines: service.members.iter().map(machine).collect(),
        ipv6: second.find(|ip| !ip.is_empty()).cloned(),
        ..DnsAddress::new(address, AddressKind::Virtual, service.site, &service.now())
    }
}

fn own(member: &Member<'_>) -> DnsAddress {
    DnsAddress {
        machine: Some(member.machine.name().to_owned()),
        ..DnsAddress::new(
            &own_address(member),
            AddressKind::Machine,
            member.machine.site,
            &member.now(),
        )
    }
}

/// The address at which the resolver was asked. The node's address stands for a LAN address that has no test yet.
fn own_address(member: &Member<'_>) -> String {
    let node = member.machine.node;
    let check = node.resolver.as_ref();
    if let Some(test) = check.and_then(|check| check.lan.as_ref()) {
        return test.ip.clone();
    }
    match check.and_then(|check| check.address.parse::<SocketAddr>().ok()) {
        Some(asked) if asked.port() != 53 => asked.to_string(),
        Some(asked) if !asked.ip().is_loopback() || is_on_loopback(&node.address) => {
            asked.ip().to_string()
        }
        _ => {
            let host = node
                .address
                .rsplit_once(':')
                .map_or(&*node.address, |(host, _)| host);
            host.trim_matches(['[', ']']).to_owned()
        }
    }
}
