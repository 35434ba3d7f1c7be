//! The sentences in the report of one node.

use super::template::{filled, gaps};
use crate::faults::resolver::{Difference, Symptom};
use crate::{Code, NodeFault, Obstacle};

/// The obstacle in the `cause` of a virtual address.
pub fn read_obstacle(cause: &str) -> Obstacle {
    let known =
        read(OBSTACLES, cause).and_then(|(code, values)| Obstacle::from_values(code, &values));
    known.unwrap_or_else(|| match cause {
        // These two causes have no gaps of their own.
        _ if cause.starts_with("cannot use ") => Obstacle::SettingsUnreadable {
            why: cause.to_owned(),
        },
        _ if cause.contains(" would not listen at ") => Obstacle::NotListening {
            why: cause.to_owned(),
        },
        _ => Obstacle::Other {
            words: cause.to_owned(),
        },
    })
}

/// The `cause` of a virtual address.
pub fn obstacle(obstacle: &Obstacle) -> String {
    write(OBSTACLES, obstacle.code(), &obstacle.values()).unwrap_or_else(|| obstacle.to_string())
}

const OBSTACLES: &[(Code, &str)] = &[
    (Code::VipKeepalivedMissing, "keepalived is not installed"),
    (
        Code::VipServiceStopped,
        "the service router-hosts-vip does not run",
    ),
    (
        Code::VipServiceHangs,
        "the service router-hosts-vip hangs, or cannot write to /var/run",
    ),
    (
        Code::VipServiceStarting,
        "the service router-hosts-vip has just started, or keeps ending",
    ),
    (
        Code::VipServiceOutdated,
        "the service router-hosts-vip runs with earlier settings or an earlier version: restart it",
    ),
    (
        Code::VipMisrouted,
        "some devices get no answers from it, because of its route `{}`",
    ),
    (
        Code::VipShared,
        "another device has that address, too, with the MAC {}",
    ),
    (
        Code::VipFiltered,
        "it is not confirmed that devices would get answers, because the firewall has the rule `{}`",
    ),
    (
        Code::VipCannotAsk,
        "it is not proven, because it cannot ask the address: its own firewall drops the queries",
    ),
    (Code::VipUntested, "it is not proven, because it {}"),
    (Code::VipLapsed, "not proven for some seconds"),
    (
        Code::VipLeaving,
        "a command is giving up an address of this machine",
    ),
    (Code::VipNoNetwork, "{} has no address in that network"),
    (Code::VipNoLink, "{} has no link"),
    (Code::VipArpOff, "ARP is off on {}"),
    (
        Code::VipResolverSilent,
        "the resolver does not answer at {}",
    ),
    (
        Code::VipUnreached,
        "{} gets no answers from it at {}, so its firewall may block port 53",
    ),
    (Code::VipSendsNothing, "its keepalived sends nothing"),
    (
        Code::VipHearsNoHolder,
        "its keepalived hears no holder on {}",
    ),
    (Code::VipIpv6Off, "IPv6 is off on {}"),
    (Code::VipIpv6Missing, "{word} lacks {word}"),
];

/// The fault in the `problem`, `clock_problem` or `start_problem` of a node that answers.
pub fn read_node_fault(problem: &str) -> NodeFault {
    let known =
        read(NODE_FAULTS, problem).and_then(|(code, values)| NodeFault::from_values(code, &values));
    known.unwrap_or_else(|| NodeFault::Other {
        words: problem.to_owned(),
    })
}

/// The text for these fields.
pub fn node_fault(fault: &NodeFault) -> String {
    write(NODE_FAULTS, fault.code(), &fault.values()).unwrap_or_else(|| fault.sentence())
}

const NODE_FAULTS: &[(Code, &str)] = &[
    (
        Code::DiskStalled,
        "its disk does not answer: check the disk and the kernel log, and restart the machine if this lasts",
    ),
    (
        Code::ClockUnset,
        "its clock is not set and shows {}: this node cannot lead until it is set",
    ),
    (
        Code::ClockWrong,
        "its clock is {} s {} the other nodes: correct it, because this node cannot lead until then",
    ),
    (
        Code::FilesLost,
        "it cannot start again: {} was deleted or replaced; before the node stops, run `router-hosts backup create FILE`, \
         then replace the node (docs/recovery.md)",
    ),
    (
        Code::CertificateFilesLost,
        "it cannot start again: {}; put the right file back",
    ),
    (
        Code::FileAhead,
        "its hosts file has revision {}: ahead of this node, and stays until the node has caught up",
    ),
    (
        Code::MemoryShort,
        "{}: it will not take part after its next start; delete hosts or snapshots, or give it more memory",
    ),
    (
        Code::Suspended,
        "it does not take part: {}; delete hosts or snapshots, or give it more memory; {}",
    ),
];

/// The code and the values of the first template that fits. A gap with a label has one word.
fn read(templates: &[(Code, &str)], text: &str) -> Option<(Code, Vec<String>)> {
    templates.iter().find_map(|(code, template)| {
        let found = gaps(template, text)?;
        if found
            .iter()
            .any(|(label, content)| !label.is_empty() && content.contains(' '))
        {
            return None;
        }
        Some((
            *code,
            found
                .iter()
                .map(|(_, content)| (*content).to_owned())
                .collect(),
        ))
    })
}

/// `None` for a fault that version 0.5.0 does not know.
fn write(templates: &[(Code, &str)], code: Code, values: &[String]) -> Option<String> {
    let (_, template) = templates.iter().find(|(known, _)| *known == code)?;
    Some(filled(template, values))
}

/// What the `problem` of a resolver check shows of its cause.
pub fn read_symptom(problem: &str) -> Symptom {
    match problem {
        _ if problem.ends_with(FROM_CACHE) => Symptom::Cached,
        _ if problem.ends_with(ONLY_TCP) => Symptom::OnlyTcp,
        _ if problem.contains(REFUSED) => Symptom::Refused,
        _ => Symptom::Other,
    }
}

/// The `problem` of a resolver check: `answer`, with the words of its symptom.
pub fn wrong_answer(answer: &str, symptom: Symptom) -> String {
    match symptom {
        Symptom::Other | Symptom::Silent => answer.to_owned(),
        _ if read_symptom(answer) == symptom => answer.to_owned(),
        Symptom::Cached => format!("{answer}{FROM_CACHE}"),
        Symptom::OnlyTcp => format!("{answer}{ONLY_TCP}"),
        Symptom::Refused => format!("{answer} ({REFUSED})"),
    }
}

const FROM_CACHE: &str = ", from its cache";
const ONLY_TCP: &str = " over UDP, as devices ask, but only over TCP";
const REFUSED: &str = "connection refused";

/// The parts of the `problem` of a compared name.
pub fn read_difference(problem: &str) -> Difference {
    let (fact, remedy) = problem.split_once("; ").unwrap_or((problem, ""));
    match remedy.split_once(CONNECT) {
        Some(("run `" | "run `sudo ", rest)) => {
            Difference::until_connected(fact, rest.strip_prefix(", or ").unwrap_or_default())
        }
        _ => Difference::by_hand(fact, remedy),
    }
}

/// The `problem` of a compared name.
pub fn difference(
    Difference {
        fact,
        connect_helps,
        by_hand,
        ..
    }: &Difference,
) -> String {
    match (connect_helps, &**by_hand) {
        (false, "") => fact.clone(),
        (false, _) => format!("{fact}; {by_hand}"),
        (true, "") => format!("{fact}; run `{CONNECT}"),
        (true, _) => format!("{fact}; run `{CONNECT}, or {by_hand}"),
    }
}

const CONNECT: &str = "router-hosts dns connect --apply` there";

/// Why the servers file of dnsmasq cannot be written, if a warning about the hosts file says that.
pub fn read_servers_failure(warning: &str) -> Option<&str> {
    let rest = warning.strip_prefix("DNS records do not reach dnsmasq: ")?;
    rest.split("; run `").next()
}

/// The warning that the servers file of dnsmasq cannot be written.
pub fn servers_failure(why: &str) -> String {
    format!("DNS records do not reach dnsmasq: {why}; run `router-hosts dns connect --apply`")
}

/// The output of a hook that has found no process of the resolver `program`.
pub fn hook_finds_no_resolver(program: &str) -> String {
    format!("{program} is stopped")
}

/// Whether the output of a hook of `dns connect` says that it has found no resolver. Upgrades leave these hooks as they are.
pub fn read_hook_finds_no_resolver(output: &str) -> bool {
    output.ends_with(" is stopped")
}

/// Whether the `problem` of a DNS port only says that the node has not tried to open it yet.
pub fn read_port_waiting(problem: &str) -> bool {
    problem == PORT_WAITING
}

/// The `problem` of a DNS port that the node has not tried to open yet.
pub const PORT_WAITING: &str =
    "the DNS port is not open: this node has not received the state of its cluster yet";

/// Whether the `obstacle` of a router says that its address is not permitted.
pub fn read_not_allowed(obstacle: &str) -> bool {
    obstacle == NOT_ALLOWED
}

/// The `obstacle` of a router whose address is not permitted.
pub const NOT_ALLOWED: &str = "does not have its address in `[checks] allow`";

/// The error of a node that hears its leader, but cannot call it. Its reason is `NO_QUORUM`, as without a leader, and clients of
/// all versions choose their hint by these words.
pub fn uncalled_leader(leader: &str, address: &str) -> String {
    format!("this node hears leader {leader}{UNCALLED}{address}")
}

/// Whether the message of an error has [`uncalled_leader`].
pub fn read_uncalled_leader(message: &str) -> bool {
    message.contains(UNCALLED)
}

/// Whether a refusal of the tiebreaker's folder is due to `EROFS`. Nodes before 0.7 send that only as text.
pub fn read_read_only_folder(message: &str) -> bool {
    message.contains("(os error 30)")
}

const UNCALLED: &str = ", but cannot call it at ";
