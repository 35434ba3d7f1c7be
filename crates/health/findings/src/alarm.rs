//! The alarm that a finding raises if it lasts. Kinds and objects make the ids of alarms, so they never change.

/// The part of an alarm that depends only on its finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlarmText {
    /// The kind of alarm.
    pub kind: AlarmKind,
    /// The node that has the problem; empty if the whole cluster has it.
    pub node: String,
    /// Tells apart problems of one kind on one node, such as two hooks; otherwise empty.
    pub object: String,
    /// Whose hooks run for it.
    pub reporter: Reporter,
    /// One sentence with the problem and the next step.
    pub begins: String,
    /// One sentence for the time when it is over.
    pub ends: String,
}

/// The nodes whose hooks run for an alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reporter {
    /// Every node that sees the problem.
    Everyone,
    /// The leader.
    Leader,
    /// The node that has the problem.
    Node,
    /// Both the node that has the problem and the leader.
    NodeAndLeader,
}

/// The kinds of problems.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AlarmKind {
    /// A node does not answer.
    NodeSilent,
    /// No leader has a majority.
    NoQuorum,
    /// A hosts file lacks changes.
    FileLate,
    /// A hook of a hosts file fails.
    HookFails,
    /// A resolver does not answer from its hosts file.
    ResolverWrong,
    /// A certificate has expired, or expires soon.
    CertificateEnds,
    /// Nodes have different data.
    StatesDiffer,
    /// The flushes of a disk are so slow that changes wait.
    SlowDisk,
    /// A node has saved hosts that contradicted the leader's log.
    HostsSaved,
    /// Two nodes lack the third vote that they should have, or cannot use it.
    ThirdVote,
    /// A clock is wrong.
    ClockWrong,
    /// A reboot would delete the data of a node.
    DataInMemory,
    /// The links of the leader are so slow that changes may fail.
    SlowLinks,
    /// A failover name is not on its first choice.
    NameMoved,
    /// A failover name has no healthy address.
    NameDown,
    /// The check of an address fails.
    AddressDown,
    /// A node that a recovery or a restore has left behind still runs.
    FormerNode,
    /// The schedule of backups has ended.
    BackupMissing,
    /// A virtual address has no holder or several, or a machine cannot take it.
    Vip,
    /// A router is wrong or silent, or no node looks after it.
    Router,
    /// The certificate of a client has expired, or expires soon.
    ClientCertificate,
    /// The updates of a DNS key are refused again and again.
    KeyRefused,
    /// A disk is full, or nearly so.
    DiskFull,
    /// Running nodes do not reach each other.
    LinkCut,
    /// More than one server passes the check of an elected name.
    TwoPrimaries,
}

impl AlarmKind {
    /// The value of `ROUTER_HOSTS_ALARM`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NodeSilent => "NODE_SILENT",
            Self::NoQuorum => "NO_QUORUM",
            Self::FileLate => "FILE_LATE",
            Self::HookFails => "HOOK_FAILS",
            Self::ResolverWrong => "RESOLVER_WRONG",
            Self::CertificateEnds => "CERTIFICATE_ENDS",
            Self::StatesDiffer => "STATES_DIFFER",
            Self::SlowDisk => "SLOW_DISK",
            Self::HostsSaved => "HOSTS_SAVED",
            Self::ThirdVote => "THIRD_VOTE",
            Self::ClockWrong => "CLOCK_WRONG",
            Self::DataInMemory => "DATA_IN_MEMORY",
            Self::SlowLinks => "SLOW_LINKS",
            Self::NameMoved => "NAME_MOVED",
            Self::NameDown => "NAME_DOWN",
            Self::AddressDown => "ADDRESS_DOWN",
            Self::FormerNode => "FORMER_NODE",
            Self::BackupMissing => "BACKUP_MISSING",
            Self::Vip => "VIP",
            Self::Router => "ROUTER",
            Self::ClientCertificate => "CLIENT_CERTIFICATE",
            Self::KeyRefused => "KEY_REFUSED",
            Self::DiskFull => "DISK_FULL",
            Self::LinkCut => "LINK_CUT",
            Self::TwoPrimaries => "TWO_PRIMARIES",
        }
    }

    /// The kind with this [`Self::as_str`]; `None` for a kind of a later version.
    pub fn parse(text: &str) -> Option<Self> {
        use AlarmKind::*;
        let all = [
            NodeSilent,
            NoQuorum,
            FileLate,
            HookFails,
            ResolverWrong,
            CertificateEnds,
            StatesDiffer,
            SlowDisk,
            HostsSaved,
            ThirdVote,
            ClockWrong,
            DataInMemory,
            SlowLinks,
            NameMoved,
            NameDown,
            AddressDown,
            FormerNode,
            BackupMissing,
            Vip,
            Router,
            ClientCertificate,
            KeyRefused,
            DiskFull,
            LinkCut,
            TwoPrimaries,
        ];
        all.into_iter().find(|kind| kind.as_str() == text)
    }

    /// Whether the alarm is about a failover name or its address. One fault can cause hundreds of those.
    pub const fn is_about_names(self) -> bool {
        matches!(self, Self::NameMoved | Self::NameDown | Self::AddressDown)
    }
}
