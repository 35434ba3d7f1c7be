//! The faults on the way from a node to its resolver.

use super::vip::Options;
use crate::connection::ResolverKind;
pub use crate::connection::manual_forwarding;
use crate::{AlarmKind, Code, Description, Machine, OwnEntry, Remedy, Reporter};
use hosts::shell::{Task, word};
use std::fmt;
use std::net::SocketAddr;

/// A fault of the resolver of the node that is the subject.
#[derive(Clone, Debug, PartialEq)]
pub enum ResolverFault {
    /// An address of the node's DNS port cannot be opened.
    PortClosed { why: String },
    /// The port of the resolver is closed.
    Stopped { resolver: Resolver, address: String },
    /// A path to the resolver has failed for 5 s or longer.
    Wrong(Box<WrongAnswer>),
    /// A file of the resolver's settings cannot be read.
    SettingsUnreadable { why: String },
    /// The resolver has a fault that `dns connect` corrects, and that no answer of the check shows.
    StepMissing { fault: String, machine: Machine },
    /// The resolver has no upstream server. A network may be so on purpose.
    NoUpstream(Machine),
    /// The virtual `address` answers `name` with more addresses than the machine's own address does.
    NotLocalised { name: String, address: String },
    /// The resolvers of `nodes` answer `names` otherwise than the cluster. With several nodes, the subject is the cluster.
    NamesDiffer {
        names: Vec<String>,
        nodes: Vec<String>,
        /// Whether devices get wrong answers.
        is_wrong: bool,
        difference: Difference,
        /// The machine of the first node.
        machine: Machine,
    },
    /// The resolver lacks data of `names`, although those names have a way to it.
    NamesMissing {
        names: Vec<String>,
        difference: Difference,
        machine: Machine,
    },
    /// These `address=` lines of the resolver answer names that were deleted in the cluster.
    DeletedNameAnswered {
        lines: Vec<String>,
        machine: Machine,
    },
    /// A wildcard of the cluster overrides an `address=` line with other data.
    AddressLineIgnored(Difference, Machine),
    /// The resolver has `names` by its own files, and another resolver lacks them.
    NamesUnshared {
        names: Vec<String>,
        /// The virtual address that the two machines share.
        address: Option<String>,
        machine: Machine,
        /// Whether the node does not follow its resolver yet.
        can_follow: bool,
    },
    /// Only this resolver has the `names` of its own machine, which shares the virtual `address` with `options`.
    MachineNameUnshared {
        names: Vec<String>,
        address: String,
        options: Options,
        machine: Machine,
    },
    /// The resolver has old addresses for `names`, because the hosts file cannot be written.
    NamesUnwritten { names: Vec<String> },
    /// The node checks no resolver, although another node does. A hook of the user may still reload the resolver.
    Unchecked(Machine),
    /// A secondary on another machine does not have the zones of the node.
    SecondaryWrong { why: String },
}

/// What a node reports about its resolver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolver {
    /// The machine on which it runs.
    pub machine: Machine,
    /// The name of its program and its service, if `dns connect` has connected it.
    pub program: Option<&'static str>,
    /// Whether a hook has found no process of it.
    pub lacks_process: bool,
    /// The engine and the id of its container, while it has a process there and does not reply.
    pub container: Option<(String, String)>,
}

/// A wrong or missing answer in the resolver check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrongAnswer {
    /// The resolver that gave it.
    pub resolver: Resolver,
    /// The address at which the resolver was asked.
    pub address: String,
    /// What the resolver does, as the end of a sentence.
    pub answer: String,
    /// What the answer shows of its cause.
    pub symptom: Symptom,
    /// The name of the path that fails.
    pub path: String,
    /// Whether that path is the DNS port of the node.
    pub is_of_port: bool,
    /// The revision that is checked.
    pub revision: u64,
    /// The file of that path, if not all users may read it.
    pub unreadable_file: Option<String>,
    /// Why that path fails, if the node knows it.
    pub cause: Option<Difference>,
}

/// What a wrong answer shows of its cause.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Symptom {
    /// Nothing.
    #[default]
    Other,
    /// The port of the resolver is closed.
    Refused,
    /// A query gets no reply.
    Silent,
    /// The answer is from the cache of a resolver that the node cannot reload.
    Cached,
}

/// Why a resolver answers a name otherwise than the cluster. The display names neither the node nor the name.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Difference {
    /// The cause.
    pub fact: String,
    /// Whether `dns connect` removes that cause.
    pub connect_helps: bool,
    /// What to do by hand, also if `dns connect` does not help; may be empty.
    pub by_hand: String,
    /// Whether the cause is an entry of the resolver. Its remedy can differ for each name of that entry.
    pub is_own_entry: bool,
}

/// The remedy for an answer from a cache.
pub const EMPTY_CACHE: &str = "empty the cache, in a Pi-hole container with `pihole reloaddns`, and let the resolver \
                               reload the hosts file after each change (docs/start/docker.md)";

impl ResolverFault {
    pub(crate) fn describe(&self, node: &str) -> Description {
        match self {
            Self::PortClosed { why } => {
                let fact = format!("{node} answers no DNS records (path: port): {why}");
                let remedy =
                    format!("free that address on {node}, or change `listen` in its table `[dns]`");
                let ends = format!("The built-in DNS server of {node} listens again.");
                Code::PortClosed
                    .degrades(fact, Remedy::ByHand(remedy))
                    .announces((AlarmKind::ResolverWrong, node, Reporter::Node), ends)
                    .about("port")
            }
            Self::Stopped { resolver, address } => stopped(node, resolver, address),
            Self::Wrong(wrong) => wrong.describe(node),
            Self::SettingsUnreadable { why } => {
                let remedy = Remedy::ByHand(format!("correct that file on {node}"));
                Code::SettingsUnreadable.remarks(format!("{node}: {why}"), remedy)
            }
            Self::StepMissing { fault, machine } => until_connected(
                Code::StepMissing,
                format!("the resolver of {node} {fault}"),
                machine,
            ),
            Self::NoUpstream(machine) => {
                let fact = format!(
                    "the resolver of {node} has no upstream server, so public names fail (resolv.conf names no other machine)"
                );
                let remedy = machine
                    .pin_upstream()
                    .noting("if that is intended, give dnsmasq only the line `no-resolv`");
                Code::NoUpstream.remarks(fact, remedy).advised(": ")
            }
            Self::NotLocalised { name, address } => {
                let fact = format!(
                    "{address} answers {name} also with its addresses in other networks, because `localise-queries` of dnsmasq has no effect at a virtual IP"
                );
                let remedy = "give each of those addresses its own name, or switch that option off";
                Code::NotLocalised.remarks(fact, Remedy::by_hand(remedy))
            }
            Self::NamesDiffer {
                names,
                nodes,
                is_wrong,
                difference,
                machine,
            } => difference
                .describe(names, &nodes.join(", "), Some(machine))
                .degrading_if(*is_wrong),
            Self::NamesMissing {
                names,
                difference,
                machine,
            } => difference
                .describe_missing(names, &format!("the resolver of {node}"), Some(machine))
                .announces(
                    (AlarmKind::ResolverWrong, node, Reporter::Node),
                    answers_again(node),
                )
                .capitalized(),
            Self::DeletedNameAnswered { lines, machine } => deleted_name_answered(lines, machine),
            Self::AddressLineIgnored(difference, machine) => {
                address_line_ignored(difference, machine)
            }
            Self::NamesUnshared {
                names,
                address,
                machine,
                can_follow,
            } => unshared(names, address.as_deref(), machine, *can_follow),
            Self::MachineNameUnshared {
                names,
                address,
                options,
                machine,
            } => machine_name_unshared(names, address, options, machine),
            Self::NamesUnwritten { names } => Difference::by_hand(
                "its hosts file lacks changes",
                "let the node write that file again",
            )
            .describe(names, node, None)
            .following(AlarmKind::FileLate, Some(node)),
            Self::Unchecked(machine) => unchecked(node, machine),
            Self::SecondaryWrong { why } => {
                let remedy = "check that the secondary runs and transfers the zones (docs/reference/dns-server.md, Secondaries)";
                Code::SecondaryWrong.remarks(
                    format!("a secondary of {node}: {why}"),
                    Remedy::by_hand(remedy),
                )
            }
        }
    }
}

/// The step for a resolver that runs, and does not listen where the node asks it.
pub const OTHER_ADDRESS: &str = "if it listens at another address or port, correct `address` in the `[resolver]` table \
    of node.toml, and restart the node";

fn stopped(node: &str, resolver: &Resolver, address: &str) -> Description {
    let mut fact = format!("{} is stopped on {node}", resolver.name());
    if resolver.container.is_some() {
        fact = format!("the resolver runs on {node}, but does not listen at {address}");
    } else if !resolver.lacks_process {
        fact += &format!(", or does not listen at {address}");
    }
    let by_hand = match resolver.lacks_process {
        true => "start it".to_owned(),
        false => format!("restart it; {OTHER_ADDRESS}"),
    };
    let described = Code::ResolverStopped
        .degrades(fact, resolver.restart(&by_hand))
        .advised(": ")
        .announces(
            (AlarmKind::ResolverWrong, node, Reporter::Node),
            answers_again(node),
        );
    match resolver.program {
        Some(_) => described,
        None => described.capitalized(),
    }
}

fn deleted_name_answered(lines: &[String], machine: &Machine) -> Description {
    let fact = format!(
        "the resolver of {} still has a deleted name in its own settings ({})",
        machine.name,
        lines.join(", ")
    );
    let remedy = Remedy::by_hand("delete that entry, and restart the resolver");
    Code::DeletedNameAnswered
        .remarks(fact, remedy)
        .advised(": ")
}

fn address_line_ignored(difference: &Difference, machine: &Machine) -> Description {
    let node = &machine.name;
    let fact = format!(
        "{}, so the resolver of {node} ignores that entry, and the wildcard fails while router-hosts is stopped",
        difference.fact
    );
    Code::AddressLineIgnored
        .remarks(fact, difference.remedy(Some(machine)))
        .advised(": ")
}

/// The sentence about the `names` that only `resolver` has. `address` is its virtual IP.
pub(super) fn unshared_fact(resolver: &str, names: &[String], address: Option<&str>) -> String {
    const SHOWN_MAX: usize = 5;
    let mut shown = Vec::from_iter(names.iter().map(String::as_str).take(SHOWN_MAX));
    if names.len() > SHOWN_MAX {
        shown.push("more");
    }
    let condition = match address {
        Some(address) => format!("while another machine holds {address}"),
        None => "when they ask another machine".to_owned(),
    };
    format!(
        "{resolver} has names that the cluster lacks ({}), so devices can lose them {condition}",
        crate::listed(&shown)
    )
}

/// The step for the names of a followed resolver that the cluster has not taken.
pub const ADD_UNFOLLOWED: &str = "the cluster follows that resolver, but has not taken these entries: change them, or add the names \
    with `router-hosts host add` or `router-hosts record add`";

fn unshared(
    names: &[String],
    address: Option<&str>,
    machine: &Machine,
    can_follow: bool,
) -> Description {
    let fact = unshared_fact(&format!("the resolver of {}", machine.name), names, address);
    let remedy = if machine.connection.kind == Some(ResolverKind::AdGuard) {
        Remedy::by_hand(SHARE_AS_REWRITES)
    } else if can_follow {
        let task = Task::RunAsRoot(&["dns", "follow"]);
        machine.run(task, "set `follow.resolver`")
    } else {
        Remedy::by_hand(ADD_UNFOLLOWED)
    };
    Code::NamesUnshared.remarks(fact, remedy).advised(": ")
}

fn machine_name_unshared(
    names: &[String],
    address: &str,
    options: &Options,
    machine: &Machine,
) -> Description {
    let names = Vec::from_iter(names.iter().map(String::as_str));
    let fact = format!(
        "the cluster lacks the name or the present address of the machine {} ({}), so devices can lose that name while another machine holds {address}",
        machine.name,
        crate::listed(&names)
    );
    let remedy = options.add_on(machine, address);
    Code::MachineNameUnshared
        .remarks(fact, remedy)
        .advised(": ")
}

fn unchecked(node: &str, machine: &Machine) -> Description {
    let Some(obstacle) = machine.connection.obstacle else {
        let fact = format!("no resolver is checked on {node}");
        return until_connected(Code::ResolverUnchecked, fact, machine);
    };
    let fact = format!(
        "the resolver of {node} is not checked, and gets no wildcards or other records: {}",
        obstacle.fact()
    );
    Code::ResolverUnchecked.remarks(fact, Remedy::by_hand(obstacle.remedy()))
}

/// A remark that `dns connect` ends.
pub(super) fn until_connected(code: Code, fact: String, machine: &Machine) -> Description {
    code.remarks(fact, machine.connect())
        .adding(format!(": {RUN_CONNECT}"))
}

impl Resolver {
    /// The program that devices ask.
    fn name(&self) -> &'static str {
        let connection = self.machine.connection;
        match (connection.front, connection.kind) {
            (Some(kind), _) | (None, Some(kind @ ResolverKind::AdGuard)) => kind.name(),
            _ => self.program.unwrap_or("the resolver"),
        }
    }

    /// A start would do nothing for a resolver that runs without its pid file.
    pub(super) fn restart(&self, by_hand: &str) -> Remedy {
        if let Some((engine, id)) = &self.container {
            let sudo = self.machine.sudo();
            // The node cannot see whether systemd manages the container, which `podman restart` would then remove.
            if engine == "podman" {
                return Remedy::ByHand(format!(
                    "restart the container {} on {}: with `systemctl restart` if it has a service, as with Quadlet, or else with Podman",
                    word(id),
                    self.machine.name
                ));
            }
            return self
                .machine
                .run_line(format!("{sudo}{} restart {}", word(engine), word(id)));
        }
        match self.program {
            Some(program) => self.machine.run(Task::Restart(program), by_hand),
            None => Remedy::by_hand(by_hand),
        }
    }
}

impl WrongAnswer {
    fn describe(&self, node: &str) -> Description {
        let mut fact = format!("the resolver of {node}, {}, {}", self.address, self.answer);
        if let Some(file) = &self.unreadable_file {
            fact += &format!(", and the mode of {file} does not let all users read it");
        }
        if let Some(cause) = &self.cause {
            fact += &format!(", because {}", cause.fact);
        }
        fact += &match &*self.path {
            "" => format!(" (revision {})", self.revision),
            path => format!(" (path: {path}, revision {})", self.revision),
        };
        let (remedy, in_alarm) = self.remedy();
        let begins = format!(
            "{fact}: {}.",
            in_alarm.unwrap_or_else(|| remedy.to_string())
        );
        Code::ResolverWrong
            .degrades(fact, remedy)
            .raises(
                (AlarmKind::ResolverWrong, node, Reporter::Node),
                begins,
                answers_again(node),
            )
            .capitalized()
    }

    /// The remedy, and the next step in the alarm if that has other words.
    fn remedy(&self) -> (Remedy, Option<String>) {
        let (resolver, machine) = (&self.resolver, &self.resolver.machine);
        if self.symptom == Symptom::Cached {
            return (Remedy::by_hand(EMPTY_CACHE), None);
        }
        if self.symptom == Symptom::Silent && !self.is_of_port {
            let restart = resolver.restart(&format!("restart {}", resolver.name()));
            return (
                restart.noting(&format!("if that does not help, {PASS_UDP}")),
                None,
            );
        }
        if let Some(cause) = &self.cause {
            return (cause.remedy(Some(machine)), None);
        }
        if self.unreadable_file.is_some() && machine.is_image {
            return (Remedy::by_hand("let all users read that file"), None);
        }
        if let Some(file) = &self.unreadable_file {
            let chmod = machine.run_line(format!("{}chmod a+r {}", machine.sudo(), word(file)));
            return (
                chmod.noting(&format!("if the command does not help, {RUN_CONNECT}")),
                None,
            );
        }
        if resolver.lacks_process {
            let why = "the hook finds no process to reload, so the pid file may be lost";
            return (resolver.restart("restart the resolver").noting(why), None);
        }
        if let Some(front) = machine.connection.front {
            let steps = format!(
                "check that the resolver behind {0} runs, let {0} forward the domain of that name to it, and empty the cache; \
                 if that does not help, {RUN_CONNECT}",
                front.name()
            );
            return (Remedy::ByHand(steps), None);
        }
        if self.symptom == Symptom::Silent {
            // A resolver without a rule for the port sends the query to its upstream server, which may be silent, too.
            let steps = format!("{PASS_UDP}; if it does, {RUN_CONNECT}");
            return (Remedy::ByHand(steps), None);
        }
        if self.is_of_port
            && let Some(step) = machine.connection.kind.and_then(manual_forwarding)
        {
            return (Remedy::by_hand(step), None);
        }
        (
            machine.connect(),
            Some(format!("check that it runs, and {RUN_CONNECT}")),
        )
    }
}

/// The step for an unknown resolver that gets only zones.
pub const FORWARD_ZONES: &str =
    "give it the rules that `router-hosts dns connect other` prints, and empty its cache";

/// The step for the names that only one AdGuard Home has. Sharing leaves them alone.
pub const SHARE_AS_REWRITES: &str = "enter each name of its custom filtering rules as a DNS rewrite. If a name has a rewrite \
    already, add it with `router-hosts record add`. An exception from a wildcard must be in each AdGuard Home";

impl Difference {
    /// The cause of a wrong address from an AdGuard Home whose list has a problem of its own.
    pub fn of_stopped_list() -> Self {
        Self::by_hand(
            "AdGuard Home does not follow the changes of the cluster",
            "see `router-hosts status` for the problem of its DNS rewrites",
        )
    }

    /// The cause of a wrong address from an AdGuard Home whose rewrites are shared.
    pub fn of_rewrites() -> Self {
        Self::by_hand(
            "AdGuard Home lacks that rewrite, or does not use it",
            "unless its list has a problem, turn on its DNS rewrites and its filtering, and look for another rewrite or a DHCP \
             lease with that name",
        )
    }

    /// The cause for a dnsmasq that has a rule for the DNS port at `server`, and gets no reply there.
    pub fn blocked_port(server: SocketAddr) -> Self {
        Self::by_hand(
            format!("it does not reach the built-in DNS server at {server}"),
            format!(
                "let the firewall pass UDP and TCP to port {}, also on loopback and from containers",
                server.port()
            ),
        )
    }

    /// A cause that the user must remove by hand.
    pub fn by_hand(fact: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self {
            fact: fact.into(),
            connect_helps: false,
            by_hand: remedy.into(),
            is_own_entry: false,
        }
    }

    /// A cause that `dns connect` removes. `otherwise` may be empty.
    pub fn until_connected(fact: &str, otherwise: &str) -> Self {
        Self {
            connect_helps: true,
            ..Self::by_hand(fact, otherwise)
        }
    }

    /// The finding that `names` differ on `place`. A router has no `machine`.
    pub(super) fn describe(
        &self,
        names: &[String],
        place: &str,
        machine: Option<&Machine>,
    ) -> Description {
        let fact = format!(
            "the answer for {} differs on {place}: {}",
            names.join(", "),
            self.fact
        );
        Description {
            advice: self
                .advice()
                .map(|advice| format!("; {advice}"))
                .unwrap_or_default(),
            names: names.to_vec(),
            entry: self.entry(),
            ..Code::NamesDiffer.remarks(fact, self.remedy(machine))
        }
    }

    /// The finding that `resolver` lacks data of `names`.
    pub(super) fn describe_missing(
        &self,
        names: &[String],
        resolver: &str,
        machine: Option<&Machine>,
    ) -> Description {
        let fact = format!(
            "{resolver} does not answer {} as the cluster does: {}",
            names.join(", "),
            self.fact
        );
        Description {
            names: names.to_vec(),
            entry: self.entry(),
            ..Code::NamesMissing
                .degrades(fact, self.remedy(machine))
                .advised("; ")
        }
    }

    fn entry(&self) -> Option<OwnEntry> {
        self.is_own_entry
            .then(|| OwnEntry::Contradicting(self.fact.clone()))
    }

    fn remedy(&self, machine: Option<&Machine>) -> Remedy {
        match (machine.filter(|_| self.connect_helps), &*self.by_hand) {
            (Some(machine), "") => machine.connect(),
            (Some(machine), other) => machine
                .connect()
                .noting(&format!("if the command does not help, {other}")),
            (None, _) => {
                let explain = || "see `router-hosts explain NAME`".to_owned();
                Remedy::ByHand(self.advice().unwrap_or_else(explain))
            }
        }
    }

    fn advice(&self) -> Option<String> {
        match (self.connect_helps, &*self.by_hand) {
            (false, "") => None,
            (false, by_hand) => Some(by_hand.to_owned()),
            (true, "") => Some(RUN_CONNECT.to_owned()),
            (true, other) => Some(format!("{RUN_CONNECT}, or {other}")),
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.advice() {
            Some(advice) => write!(out, "{}; {advice}", self.fact),
            None => out.write_str(&self.fact),
        }
    }
}

fn answers_again(node: &str) -> String {
    format!("The resolver of {node} answers like the cluster again.")
}

const PASS_UDP: &str = "let the firewall pass UDP to the resolver and to the node's built-in DNS server, also on loopback and from containers";

const RUN_CONNECT: &str = "run `router-hosts dns connect --apply` there";
