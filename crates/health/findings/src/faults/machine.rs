//! The faults of a node's machine: its certificate, clock, memory, disk and data.

use super::files::is_complete;
use crate::{AlarmKind, Code, Description, Machine, NodeFault, Remedy, Reporter, Severity};
use hosts::Timestamp;
use hosts::shell::{Task, word};
use std::fmt;
use std::time::Duration;

/// A fault of the node that is the subject, unless the variant says otherwise.
#[derive(Clone, Debug, PartialEq)]
pub enum MachineFault {
    /// What the node reports about itself.
    Reported(NodeFault),
    /// Its certificate has expired, or expires soon.
    CertificateEnds {
        at: Timestamp,
        /// `None` if it has expired.
        left: Option<Duration>,
    },
    /// Two clocks of the cluster differ, and no third one tells which is wrong. Changes succeed, but may get wrong times.
    ClocksDiffer { nodes: [String; 2], seconds: u64 },
    /// No clock of the cluster was set since its machine started. A site without Internet may have no source of time.
    NoClock { node: String, shown: Timestamp },
    /// Expiries or a scheduled snapshot wait until the clock of this leader is settled.
    WorkHeld { sentence: String },
    /// The node has no memory for new hosts, so the leader refuses them.
    MemoryFull { hosts_to_delete: u64 },
    /// The flushes of its disk are slow. Changes still succeed, and some machines have no other disk.
    SlowDisk {
        flush_ms: u32,
        /// Whether the disk has stopped answering, which the node reports as its fault.
        is_stalled: bool,
    },
    /// Its disk is full, or nearly so. A write that fails is a fault of its own.
    DiskFull(LowSpace),
    /// The root service does not answer its node.
    RootServiceStopped(Machine),
    /// A service or a timer is not enabled. DNS works until the next boot.
    ServiceDisabled {
        unit: String,
        makes_backups: bool,
        machine: Machine,
    },
    /// A reboot would delete the data of a node that is not set up to join again.
    DataInMemory,
    /// Nodes of the cluster have different states at one log index or revision.
    StatesDiffer { differences: Vec<String> },
    /// The node has files with hosts that the cluster lacks, or notes about such files.
    HostsSaved(Vec<SavedHosts>),
    /// A node that a recovery or a restore of this node has left behind still runs.
    FormerNode { former: String },
}

/// A file system with too little free space for the next writes of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LowSpace {
    /// The data directory or the hosts file of the node.
    pub path: String,
    pub free_bytes: u64,
    /// Whether it has bytes, but almost no free inodes.
    pub lacks_inodes: bool,
}

impl fmt::Display for LowSpace {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match self.free_bytes / 1024 {
            _ if self.lacks_inodes => write!(out, "almost no inodes free for {path}"),
            kib @ ..10_240 => write!(out, "{kib} KiB free for {path}"),
            kib => write!(out, "{} MiB free for {path}", kib / 1024),
        }
    }
}

/// The hosts that one node has saved, because they contradicted the leader's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SavedHosts {
    /// The node that is the subject has these files.
    Own(Vec<String>),
    /// The subject has a `note` that the `former` node has saved its hosts. `files` are known if it has joined again.
    Noted {
        note: String,
        former: String,
        files: Vec<String>,
    },
    /// The subject has accepted changes alone, and one command merges them.
    Changes(Box<SavedChanges>),
}

/// What a node has accepted alone, before it took the state of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedChanges {
    pub machine: Machine,
    /// The other node, if the cluster has two.
    pub other: Option<String>,
    /// The paths of the hosts after and before these changes.
    pub file: String,
    pub base: String,
    /// The number of changes of names.
    pub changes: u64,
    /// The moves of names that stay, and the changes of access, settings and snapshots, which the files lack.
    pub unsaved: Vec<String>,
}

impl MachineFault {
    pub(crate) fn describe(&self, node: &str) -> Description {
        match self {
            Self::Reported(fault) => reported(node, fault),
            Self::CertificateEnds { at, left } => certificate_ends(node, *at, *left),
            Self::ClocksDiffer {
                nodes: [own, other],
                seconds,
            } => {
                let fact = format!("the clocks of {own} and {other} differ by {seconds} s");
                let ends = "The clocks of the nodes agree again.".to_owned();
                Code::ClocksDiffer
                    .remarks(fact, Remedy::by_hand("correct the wrong one"))
                    .advised(": ")
                    .announces((AlarmKind::ClockWrong, "", Reporter::Leader), ends)
                    .capitalized()
            }
            Self::NoClock { node, shown } => {
                let fact = format!(
                    "no clock is set ({node} shows {}), so changes get wrong times",
                    shown.short()
                );
                Code::NoClock.remarks(fact, Remedy::by_hand("set the clock of a node"))
            }
            Self::WorkHeld { sentence } => Code::WorkHeld.remarks(sentence.clone(), Remedy::Wait),
            Self::MemoryFull { hosts_to_delete } => {
                let fact = format!("{node} has no memory for new hosts and records");
                let hosts = hosts::counted(*hosts_to_delete, "host");
                let remedy = Remedy::ByHand(format!("delete {hosts}, or give it more memory"));
                Code::MemoryFull.degrades(fact, remedy).advised(": ")
            }
            Self::SlowDisk {
                flush_ms,
                is_stalled,
            } => {
                let severity = if *is_stalled {
                    Severity::Hidden
                } else {
                    Severity::Remark
                };
                let fact = format!(
                    "the disk of {node} needs {flush_ms} ms per flush, which can delay changes"
                );
                let remedy = "check it for errors, or replace it";
                Code::SlowDisk.described(severity, fact, Remedy::by_hand(remedy)).raises(
                    (AlarmKind::SlowDisk, node, Reporter::Node),
                    format!("The disk of {node} needs {flush_ms} ms per flush, and changes wait for it: {remedy}."),
                    format!("The disk of {node} is faster again."),
                )
            }
            Self::DiskFull(space) => disk_full(node, space),
            Self::RootServiceStopped(machine) => root_service_stopped(node, machine),
            Self::ServiceDisabled {
                unit,
                makes_backups,
                machine,
            } => service_disabled(unit, *makes_backups, machine),
            Self::DataInMemory => {
                let fact =
                    format!("{node} keeps its data in memory, and cannot start after a reboot");
                let remedy = "move the data to a disk (docs/operate/data.md, Data on another disk)";
                let ends = format!("{node} no longer keeps its data in memory, or was removed.");
                Code::DataInMemory
                    .degrades(fact, Remedy::by_hand(remedy))
                    .advised(": ")
                    .announces((AlarmKind::DataInMemory, node, Reporter::Node), ends)
            }
            Self::StatesDiffer { differences } => {
                let fact = differences.join("; ");
                let remedy = "find the node with the older copy, and let it join again (docs/operate/data.md)";
                let begins = format!("Nodes have different data: {fact}.");
                let ends = "All nodes have the same data again.".to_owned();
                Code::StatesDiffer
                    .degrades(fact, Remedy::by_hand(remedy))
                    .raises(
                        (AlarmKind::StatesDiffer, "", Reporter::Leader),
                        begins,
                        ends,
                    )
            }
            Self::HostsSaved(all) => hosts_saved(node, all),
            Self::FormerNode { former } => {
                let fact = format!(
                    "the former node {former} still runs, and may accept changes that this cluster lacks"
                );
                let remedy = "stop its service (docs/operate/recovery.md, Former nodes)";
                let ends = format!("The former node {former} no longer answers.");
                Code::FormerNode
                    .degrades(fact, Remedy::by_hand(remedy))
                    .advised(": ")
                    .announces((AlarmKind::FormerNode, node, Reporter::Node), ends)
                    .capitalized()
                    .about(former)
            }
        }
    }
}

impl NodeFault {
    /// The fact with its advice, as the node logs and reports it.
    pub fn sentence(&self) -> String {
        format!("{self}{}", self.advice())
    }

    /// What follows the fact, with its punctuation.
    fn advice(&self) -> String {
        match (self, self.by_hand()) {
            (Self::ClockUnset { .. }, _) => ": this node cannot lead until it is set".to_owned(),
            (Self::ClockOff { .. }, _) => {
                ": correct it, because this node cannot lead until then".to_owned()
            }
            (Self::FileAhead { .. }, _) => {
                ": ahead of this node, and stays until the node has caught up".to_owned()
            }
            (Self::DiskStalled, Some(remedy)) => format!(": {remedy}"),
            (_, Some(remedy)) => format!("; {remedy}"),
            (_, None) => String::new(),
        }
    }

    fn by_hand(&self) -> Option<&'static str> {
        match self {
            Self::DiskStalled => {
                Some("check the disk and the kernel log, and restart the machine if this lasts")
            }
            Self::FilesLost { .. } => Some(
                "before the node stops, run `router-hosts backup create FILE`, then replace the node (docs/operate/recovery.md)",
            ),
            Self::CertificateFilesLost { .. } => Some("put the right file back"),
            Self::MemoryShort { .. } | Self::Suspended { .. } => Some(hosts::memory::REMEDY),
            Self::ClockUnset { .. }
            | Self::ClockOff { .. }
            | Self::FileAhead { .. }
            | Self::Other { .. } => None,
        }
    }
}

fn disk_full(node: &str, space: &LowSpace) -> Description {
    let fact = format!("the disk of {node} is nearly full ({space})");
    let remedy = Remedy::by_hand("free space there, because a node stops if it cannot write");
    let ends = format!("The disk of {node} has enough free space again.");
    Code::DiskFull
        .remarks(fact, remedy)
        .advised(": ")
        .announces((AlarmKind::DiskFull, node, Reporter::Node), ends)
        .capitalized()
}

fn root_service_stopped(node: &str, machine: &Machine) -> Description {
    let fact =
        format!("the resolver of {node} gets no changes, because its root service does not answer");
    let remedy = if machine.is_image {
        Remedy::ByHand(format!("restart the container of {node}"))
    } else {
        machine.run(
            Task::Restart("router-hosts-root"),
            "restart the root service",
        )
    };
    Code::RootServiceStopped
        .degrades(fact, remedy)
        .advised(": ")
        .announces(
            (AlarmKind::FileLate, node, Reporter::Node),
            is_complete(node),
        )
        .capitalized()
}

fn reported(node: &str, fault: &NodeFault) -> Description {
    let remedy = match (fault, fault.by_hand()) {
        (_, Some(remedy)) => Remedy::by_hand(remedy),
        (NodeFault::ClockUnset { .. } | NodeFault::ClockOff { .. }, _) => {
            Remedy::ByHand(format!("set the clock of {node}"))
        }
        (NodeFault::FileAhead { .. }, _) => Remedy::Wait,
        (_, None) => Remedy::ByHand(format!("look at the log of {node}")),
    };
    let described = fault
        .code()
        .degrades(format!("{node}: {fault}"), remedy)
        .adding(fault.advice());
    match fault {
        NodeFault::ClockUnset { .. } | NodeFault::ClockOff { .. } => {
            let ends = format!("The clock of {node} is right again.");
            described.announces((AlarmKind::ClockWrong, node, Reporter::Node), ends)
        }
        NodeFault::FilesLost { .. } | NodeFault::CertificateFilesLost { .. } => {
            let ends = format!("{node} has the files for its next start again.");
            described
                .announces((AlarmKind::DataInMemory, node, Reporter::Node), ends)
                .about("files")
        }
        // The leader reports it, because a suspended node runs no hooks.
        NodeFault::Suspended { .. } => described.raises(
            (AlarmKind::FileLate, node, Reporter::Leader),
            format!(
                "{node} no longer writes its hosts file: {}.",
                fault.sentence()
            ),
            is_complete(node),
        ),
        _ => described,
    }
}

fn certificate_ends(node: &str, at: Timestamp, left: Option<Duration>) -> Description {
    let at = at.short();
    let (severity, end) = match left {
        Some(left) => (
            Severity::Remark,
            format!("expires at {at}, in {}", rounded(left)),
        ),
        None => (
            Severity::Degrades,
            format!("expired at {at}, and new connections to this node fail"),
        ),
    };
    let fact = format!("the certificate of {node}, or its CA, {end}");
    let ends = format!("The certificate of {node} was renewed.");
    Code::CertificateEnds
        .described(
            severity,
            fact,
            Remedy::by_hand("renew it and copy it to the machine"),
        )
        .advised(": ")
        .announces((AlarmKind::CertificateEnds, node, Reporter::Node), ends)
        .capitalized()
}

/// Formats a duration in the largest unit of which there are at least two, rounded down.
pub(super) fn rounded(time: Duration) -> String {
    let seconds = time.as_secs();
    let (minute, hour, day) = (60, 60 * 60, 24 * 60 * 60);
    for (unit, name) in [(day, "days"), (hour, "hours"), (minute, "minutes")] {
        if seconds / unit >= 2 {
            return format!("{} {name}", seconds / unit);
        }
    }
    format!("{seconds} s")
}

fn service_disabled(unit: &str, makes_backups: bool, machine: &Machine) -> Description {
    let (node, sudo, name) = (&machine.name, machine.sudo(), word(unit));
    let script = format!("{sudo}/etc/init.d/{name}");
    let command = match (machine.shell.has_procd, makes_backups) {
        (true, true) => format!("{script} enable && {script} start"),
        (true, false) => format!("{script} enable"),
        (false, _) => format!("{sudo}systemctl enable --now {name}"),
    };
    let fact = if makes_backups {
        format!("{unit} is stopped or disabled, so {node} may make no backups")
    } else {
        format!("{unit} does not start when {node} boots")
    };
    Code::ServiceDisabled
        .remarks(fact, machine.run_line(command))
        .advised(": ")
}

fn hosts_saved(node: &str, all: &[SavedHosts]) -> Description {
    let mut parts = Vec::from_iter(all.iter().map(|saved| saved.fact_and_remedy(node)));
    // The last remedy is that of the finding. The others stay beside their facts.
    let (last_fact, remedy) = parts.pop().unwrap_or((String::new(), Remedy::Wait));
    let earlier = parts
        .iter()
        .map(|(fact, remedy)| format!("{fact}: {remedy}; "));
    let fact = String::from_iter(earlier) + &last_fact;
    let (joint, outcome) = match all.last() {
        Some(SavedHosts::Changes(saved)) if saved.has_only_unsaved() => {
            (". Afterwards, ", "merged or deleted")
        }
        Some(SavedHosts::Changes(_)) => (". To add the changes of names, ", "merged or deleted"),
        _ => (": ", "deleted"),
    };
    let ends = format!("The files saved-hosts-* on {node} were {outcome}.");
    Code::HostsSaved
        .degrades(fact, remedy)
        .advised(joint)
        .announces((AlarmKind::HostsSaved, node, Reporter::Node), ends)
}

impl SavedHosts {
    fn fact_and_remedy(&self, node: &str) -> (String, Remedy) {
        let in_files = |owner: &str, files: &[String]| {
            let files = files.join(" and ");
            format!(
                "{owner} had changes that the cluster lacks, and has saved its hosts in {files}, without access or routers"
            )
        };
        let repeat = "compare them with `router-hosts import --dry-run FILE`, repeat what is missing, and delete the file";
        let (fact, steps) = match self {
            Self::Changes(saved) => return (saved.fact(), saved.merge()),
            Self::Own(files) => (in_files(node, files), repeat.to_owned()),
            Self::Noted {
                note,
                former,
                files,
            } if files.is_empty() => (
                format!(
                    "the former node {former} had changes that the cluster lacks, and has saved its hosts in saved-hosts-*.json \
                     in its data directory"
                ),
                format!(
                    "copy that file, compare it with `router-hosts import --dry-run FILE`, import it, and delete {note} on {node}"
                ),
            ),
            Self::Noted {
                note,
                former,
                files,
            } => (
                in_files(former, files),
                format!("{repeat} on {former} and {note} on {node}"),
            ),
        };
        (fact, Remedy::ByHand(steps))
    }
}

impl SavedChanges {
    fn fact(&self) -> String {
        let node = &self.machine.name;
        let mut fact = match &self.other {
            Some(other) => format!("{other} and {node} both accepted changes alone. "),
            None => format!("{node} accepted changes alone. "),
        };
        let unsaved = self.unsaved.join("; ");
        if self.has_only_unsaved() {
            return format!(
                "{fact}Those of {node} are in no file, and must be repeated: {unsaved}"
            );
        }
        fact += &match self.changes {
            0 => format!("Changes of {node} are missing"),
            1 => format!("1 change of {node} is missing"),
            count => format!("{count} changes of {node} are missing"),
        };
        if !self.unsaved.is_empty() {
            fact += &format!(
                ", but saved. Further changes are in no file, and must be repeated: {unsaved}"
            );
        }
        fact
    }

    /// Whether the merge has nothing to add, and only ends the problem.
    const fn has_only_unsaved(&self) -> bool {
        self.changes == 0 && !self.unsaved.is_empty()
    }

    fn merge(&self) -> Remedy {
        let Machine {
            shell, directory, ..
        } = &self.machine;
        let mut words = vec!["import", &self.file, "--base", &self.base];
        if directory.is_empty() {
            return self.machine.run_line(shell.spell(Task::RunAsRoot(&words)));
        }

        let client = format!("{directory}/client.toml");
        words.extend(["--config", &client]);
        self.machine.run_line(shell.spell(Task::Run(&words)))
    }
}
