//! Converts findings from and to the messages of the status.

use findings::connection::{ConnectObstacle, Connection, ResolverKind};
use findings::faults::lan::{LanAddress, LanFailure};
use findings::faults::resolver::{Difference, Symptom};
use findings::{Code, ListFault, Machine, NodeFault, Obstacle, Remedy, Subject};
use hosts::shell::Shell;
use proto::cluster::lan_test::Outcome;
use proto::cluster::resolver_check::Symptom as WireSymptom;
use proto::cluster::{self as pb, ComparedName, NodeStatus, ResolverCheck, VirtualAddress};

/// The obstacle that a machine reports at an address. One of a later version keeps its sentence.
pub fn obstacle(report: &VirtualAddress) -> Option<Obstacle> {
    if report.fault.is_none() && report.cause.is_empty() {
        return None;
    }
    let known = report
        .fault
        .as_ref()
        .and_then(|fault| Obstacle::from_values(Code::parse(&fault.code)?, &fault.values));
    Some(known.unwrap_or_else(|| Obstacle::Other {
        words: report.cause.clone(),
    }))
}

/// Puts an obstacle into a report, or takes it out.
pub fn set_obstacle(report: &mut VirtualAddress, obstacle: Option<&Obstacle>) {
    report.cause = obstacle.map(ToString::to_string).unwrap_or_default();
    report.fault = obstacle.map(|it| fault(it.code(), it.values()));
}

/// The faults that a node reports about itself. One of a later version keeps its sentence.
pub fn node_faults(node: &NodeStatus) -> impl Iterator<Item = NodeFault> {
    node.faults.iter().map(|fault| {
        let known =
            Code::parse(&fault.code).and_then(|code| NodeFault::from_values(code, &fault.values));
        known.unwrap_or_else(|| NodeFault::Other {
            words: node.problem.clone(),
        })
    })
}

/// Puts the faults of a node into its report, the most urgent one first.
pub fn set_node_faults(node: &mut NodeStatus, faults: &[NodeFault]) {
    let first_of = |codes: [Code; 2]| {
        let found = faults.iter().find(|fault| codes.contains(&fault.code()));
        found.map(NodeFault::sentence).unwrap_or_default()
    };
    node.problem = faults.first().map(NodeFault::sentence).unwrap_or_default();
    node.clock_problem = first_of([Code::ClockWrong, Code::ClockUnset]);
    node.start_problem = first_of([Code::FilesLost, Code::CertificateFilesLost]);
    node.faults = faults
        .iter()
        .map(|it| fault(it.code(), it.values()))
        .collect();
}

/// The faults of a shared list, without those of a later version.
pub fn list_faults(list: &pb::SharedList) -> Vec<ListFault> {
    let known =
        |fault: &pb::Fault| ListFault::from_values(Code::parse(&fault.code)?, &fault.values);
    list.faults.iter().filter_map(known).collect()
}

/// The message for a fault of a shared list.
pub fn list_fault_to_wire(found: &ListFault) -> pb::Fault {
    fault(found.code(), found.values())
}

fn fault(code: Code, values: Vec<String>) -> pb::Fault {
    pb::Fault {
        code: code.as_str().to_owned(),
        values,
    }
}

/// What the wrong answer of a check shows of its cause.
pub fn symptom(check: &ResolverCheck) -> Symptom {
    match check.symptom() {
        WireSymptom::Other => Symptom::Other,
        WireSymptom::Refused => Symptom::Refused,
        WireSymptom::Silent => Symptom::Silent,
        WireSymptom::Cached => Symptom::Cached,
    }
}

/// The value of [`ResolverCheck::symptom`].
pub const fn symptom_to_wire(symptom: Symptom) -> WireSymptom {
    match symptom {
        Symptom::Other => WireSymptom::Other,
        Symptom::Refused => WireSymptom::Refused,
        Symptom::Silent => WireSymptom::Silent,
        Symptom::Cached => WireSymptom::Cached,
    }
}

/// The message for a test at a LAN address.
pub fn lan_to_wire(
    address: &LanAddress,
    failure: Option<LanFailure>,
    is_unbound: bool,
) -> pb::LanTest {
    let LanAddress {
        ip,
        interface,
        networks,
    } = address.clone();
    let outcome = match failure {
        None => Outcome::Answered,
        Some(LanFailure::Closed) => Outcome::Closed,
        Some(LanFailure::Refused) => Outcome::Refused,
        Some(LanFailure::Silent) => Outcome::Silent,
        Some(LanFailure::Differs) => Outcome::Differs,
    };
    pb::LanTest {
        outcome: outcome.into(),
        ip,
        interface,
        networks,
        is_unbound,
    }
}

/// Where and how a test at a LAN address has failed; `None` also for an outcome of a later version.
pub fn lan_failure(test: &pb::LanTest) -> Option<(LanAddress, LanFailure)> {
    let failure = match test.outcome() {
        Outcome::Unspecified | Outcome::Answered => return None,
        Outcome::Closed => LanFailure::Closed,
        Outcome::Refused => LanFailure::Refused,
        Outcome::Silent => LanFailure::Silent,
        Outcome::Differs => LanFailure::Differs,
    };
    let address = LanAddress {
        ip: test.ip.clone(),
        interface: test.interface.clone(),
        networks: test.networks.clone(),
    };
    Some((address, failure))
}

/// Why a resolver answers this name otherwise than the cluster.
pub fn difference(name: &ComparedName) -> Difference {
    Difference {
        fact: name.fact.clone(),
        connect_helps: name.connect_helps,
        by_hand: name.by_hand.clone(),
        is_own_entry: matches!(
            proto::DifferenceCause::from(name.cause.as_str()),
            proto::DifferenceCause::OwnData | proto::DifferenceCause::OwnRule
        ),
    }
}

/// Puts the cause of a difference into a compared name.
pub fn set_difference(name: &mut ComparedName, difference: Difference) {
    name.problem = difference.to_string();
    (name.fact, name.connect_helps, name.by_hand) = (
        difference.fact,
        difference.connect_helps,
        difference.by_hand,
    );
}

/// What a command for the machine of `node` must respect.
pub fn machine(node: &NodeStatus) -> Machine {
    let reported = node.shell.clone().unwrap_or_default();
    Machine {
        name: node.name.clone(),
        shell: Shell {
            has_sudo: reported.has_sudo,
            has_procd: reported.has_procd,
            ..Shell::default()
        },
        directory: reported.directory,
        is_image: reported.is_image,
        connection: Connection {
            kind: ResolverKind::parse(&reported.resolver_kind),
            front: ResolverKind::parse(&reported.resolver_front),
            is_contained: reported.is_resolver_contained,
            obstacle: ConnectObstacle::parse(&reported.connect_obstacle),
        },
    }
}

/// The message for a subject.
pub fn subject_to_wire(subject: &Subject) -> pb::Subject {
    pb::Subject {
        kind: subject.kind.as_str().to_owned(),
        name: subject.name.clone(),
    }
}

/// The message for a remedy.
pub fn remedy_to_wire(remedy: &Remedy) -> pb::Remedy {
    let (node, command, text) = match remedy.clone() {
        Remedy::Run { on, command, note } => (on, command, note),
        Remedy::ByHand(text) => (String::new(), String::new(), text),
        Remedy::Wait => Default::default(),
    };
    pb::Remedy {
        command,
        node,
        text,
    }
}
