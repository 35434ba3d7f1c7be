//! Commands that change hosts, verdicts or the trust table, and the decisions on them.

mod outcome;

pub use outcome::{EditCounts, ImportCounts, LeftOut, Outcome, RollbackCounts, SnapshotMade};
use std::sync::Arc;

use crate::Absent;
use crate::change::Change;
use crate::change::batch::HostEdit;
use crate::change::expiry::Lifetime;
use crate::digest::{CanonicalEncoder, Fingerprint};
use crate::dynamic_update::NameUpdate;
use crate::failover::{ExpectedList, FailoverCommand, Judgement, Rejoin, Site, with_site};
use crate::host::{Host, HostFields, HostId};
use crate::record::{Data, Record, RecordCommand, RecordImport, Ttl};
use crate::snapshot::{Label, SnapshotId};
use crate::trust::TrustCommand;
use crate::value::{Address, Aliases, Comment, Hostname, Mac, Revision, Tags, Timestamp};

/// A requested change, parsed and validated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Command {
    /// Add one host or record.
    AddHost(HostFields),
    /// Add one host that the leader deletes again.
    AddExpiring {
        /// Its fields. The end is set from the stamp of the change.
        host: HostFields,
        /// The time until its end.
        lifetime: Lifetime,
    },
    /// Delete hosts whose end has come. Only the leader itself sends it.
    Expire,
    /// Reverse what one change did to hosts and records.
    Undo {
        revision: Revision,
        /// Whether hosts that were changed again are left out. Otherwise they reject the command.
        partial: bool,
    },
    /// Change some fields of one host.
    UpdateHost {
        id: HostId,
        patch: HostPatch,
        /// The version the caller has seen; `None` updates any version.
        expected: Option<Revision>,
    },
    /// Delete one host.
    DeleteHost {
        id: HostId,
        /// The version the caller has seen; `None` deletes any version.
        expected: Option<Revision>,
    },
    /// Import the hosts of a file as one change.
    ImportHosts {
        /// In the order of the file; errors count them from 1.
        rows: Vec<ImportRow>,
        /// What to do with existing hosts.
        mode: ConflictMode,
        /// Whether an exact import may delete all hosts.
        delete_all: bool,
        /// The records to import in the same change; `None` imports none.
        records: Option<RecordImport>,
    },
    /// A command that is rejected if a host or record has changed since its preview.
    IfUnchanged {
        since: Revision,
        /// A [`Command::ImportHosts`] or a [`Command::RollBack`]; or [`Command::Edits`], for which only changes of their names
        /// and owners count.
        import: Arc<Self>,
    },
    /// A command that [can move](Self::can_move), and moves the followed names that it edits to the cluster.
    Moving(Arc<Self>),
    /// Add, change and delete hosts and records as one change. Each id occurs once.
    Edits(Vec<HostEdit>),
    /// Create a snapshot of all hosts. Snapshots that exceed the leader's retention are deleted in the same change.
    CreateSnapshot {
        /// Its name, given by the user.
        name: Option<Label>,
        /// Why it is created; `None` means `manual`.
        trigger: Option<Label>,
    },
    /// Delete a snapshot.
    DeleteSnapshot { id: SnapshotId },
    /// Restore the hosts of a snapshot, and keep the current ones in a new snapshot.
    RollBack { to: SnapshotId },
    /// Reserve the request id so that the request can never take effect: an earlier attempt may still arrive after
    /// the caller got the answer that nothing was changed.
    Withdraw,
    /// Change who belongs to the cluster.
    Trust(TrustCommand),
    /// Change the hosts of failover names.
    Failover(FailoverCommand),
    /// As `Failover`, with what the node that has the call knows of the cluster. That is no part of the fingerprint.
    FailoverWithout {
        command: FailoverCommand,
        /// The sites without a node. Their lists block no drain, and can be deleted alone.
        sites: Vec<Site>,
        /// The targets that pass their checks, and only wait for the verdict "up". A drain counts on them. Needs format 16.
        waiting: Vec<crate::failover::Target>,
    },
    /// As `FailoverWithout`, for a set or a deletion that needs its list as the caller has read it. The condition is no
    /// part of the fingerprint.
    FailoverIf {
        command: FailoverCommand,
        /// The sites without a node.
        sites: Vec<Site>,
        expected: ExpectedList,
    },
    /// Change verdicts. Only the leader itself sends it.
    Judge(Vec<Judgement>),
    /// Raise the serial above those that a node has served. Only that node sends it.
    Rejoin(Rejoin),
    /// Change or delete records.
    Record(RecordCommand),
    /// Apply a dynamic update of a DNS key.
    UpdateNames(NameUpdate),
}

/// Fields to change; `None` keeps the current value.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct HostPatch {
    /// A new address.
    pub address: Option<Address>,
    /// A new first name. The short alias follows it, unless the patch has `aliases`.
    pub hostname: Option<Hostname>,
    /// New aliases, which replace all old ones.
    pub aliases: Option<Aliases>,
    /// New tags, which replace all old ones.
    pub tags: Option<Tags>,
    /// A new comment; `Some(None)` clears it.
    pub comment: Option<Option<Comment>>,
    /// Whether it is written to the hosts file.
    pub enabled: Option<bool>,
    /// A new site; `Some(None)` clears it. The rest of a policy is changed with [`Command::Failover`].
    pub site: Option<Option<Site>>,
    /// A new TTL; `Some(None)` clears it.
    pub ttl: Option<Option<Ttl>>,
    /// A new end; `Some(None)` clears it.
    pub expires: Option<Option<Timestamp>>,
    /// A new end, so long after the change. It wins over `expires`.
    pub lifetime: Option<Lifetime>,
    /// New data of a record, of the same type.
    pub record: Option<Record>,
    /// A new MAC address; `Some(None)` clears it.
    pub mac: Option<Option<Mac>>,
}

impl HostPatch {
    /// The fields of `host` with this patch applied, except for `lifetime`. The aliases may still contain the hostname.
    pub fn applied_to(&self, host: &Host) -> HostFields {
        let Self {
            address,
            hostname,
            aliases,
            tags,
            comment,
            enabled,
            site,
            ttl,
            expires,
            lifetime: _,
            record,
            mac,
        } = self.clone();
        let old = host.fields.clone();
        let data = address.map(Data::Address).or(record.map(Data::Record));
        let aliases = aliases.or_else(|| Some(host.aliases_after_rename(hostname.as_ref()?)));
        HostFields {
            data: data.unwrap_or(old.data),
            hostname: hostname.unwrap_or(old.hostname),
            aliases: aliases.unwrap_or(old.aliases),
            tags: tags.unwrap_or(old.tags),
            comment: comment.unwrap_or(old.comment),
            enabled: enabled.unwrap_or(old.enabled),
            policy: match site {
                Some(site) => with_site(old.policy.as_deref(), site),
                None => old.policy,
            },
            ttl: ttl.unwrap_or(old.ttl),
            expires: expires.unwrap_or(old.expires),
            mac: mac.unwrap_or(old.mac),
        }
    }
}

/// What an import does with existing hosts: with those that have the address and a name of a row, and with all others.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum ConflictMode {
    /// Skip the row.
    #[default]
    Skip,
    /// Replace all fields of the host with those of the row.
    Replace,
    /// Replace only what a line of a hosts file has: tags, the enabled state, the policy and the truncated end of a
    /// comment stay.
    ReplaceLine,
    /// Reject the whole import.
    Strict,
    /// As `Replace`, and delete all other hosts: afterwards the hosts equal the file.
    Exact,
    /// As `ReplaceLine`, and delete all other enabled hosts, except those of names with a policy: a hosts file has no
    /// disabled hosts, and only the selected ones of such names.
    ExactLine,
    /// As `Skip`, and a host gets the address of a row with its hostname, if the file lacks its present one.
    Move,
}

impl ConflictMode {
    /// Whether hosts that are not in the file are deleted.
    pub const fn is_exact(self) -> bool {
        matches!(self, Self::Exact | Self::ExactLine)
    }

    /// Whether a row is skipped if a host has its address and name.
    pub const fn skips(self) -> bool {
        matches!(self, Self::Skip | Self::Move)
    }
}

/// The result of [`decide`](fn@crate::decide).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Decision {
    /// Propose this change.
    Commit(Change),
    /// The request was answered before; this is the first answer.
    Answered(Answer),
    /// The command changes nothing, so it needs no log entry.
    Unchanged(Answer),
}

/// The answer to a request. Kept in the request table, so that a retry gets the same answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Answer {
    /// The revision that includes the outcome.
    pub revision: Revision,
    pub outcome: Outcome,
}

impl Command {
    /// An import of hosts without ids, which deletes none.
    pub fn import(hosts: Vec<HostFields>, mode: ConflictMode) -> Self {
        Self::ImportHosts {
            rows: hosts.into_iter().map(ImportRow::from).collect(),
            mode,
            delete_all: false,
            records: None,
        }
    }

    /// Whether it is a user's edit of hosts or records, and so can be inside [`Self::Moving`].
    pub const fn can_move(&self) -> bool {
        matches!(
            self,
            Self::AddHost(_)
                | Self::AddExpiring { .. }
                | Self::Undo { .. }
                | Self::UpdateHost { .. }
                | Self::DeleteHost { .. }
                | Self::ImportHosts { .. }
                | Self::IfUnchanged { .. }
                | Self::Edits(_)
                | Self::Failover(_)
                | Self::FailoverWithout { .. }
                | Self::FailoverIf { .. }
                | Self::Record(_)
        )
    }

    /// Whether the wildcards of the hosts that it edits change with them. A plan, an exact import and a reversal state
    /// their wildcards themselves.
    pub(crate) fn takes_wildcards_along(&self) -> bool {
        match self {
            Self::UpdateHost { .. } | Self::DeleteHost { .. } | Self::Edits(_) => true,
            Self::ImportHosts { mode, .. } => !mode.is_exact(),
            Self::IfUnchanged { import, .. } => {
                !matches!(**import, Self::Edits(_)) && import.takes_wildcards_along()
            }
            Self::Moving(edit) => edit.takes_wildcards_along(),
            _ => false,
        }
    }

    /// The command inside [`Self::Moving`], or else itself.
    pub fn without_move(&self) -> &Self {
        match self {
            Self::Moving(edit) => edit,
            _ => self,
        }
    }

    /// Whether it computes an end from the leader's clock.
    pub fn sets_end(&self) -> bool {
        match self {
            Self::AddExpiring { .. } => true,
            Self::Moving(edit) => edit.sets_end(),
            Self::UpdateHost { patch, .. } => patch.lifetime.is_some(),
            Self::Edits(edits) => edits.iter().any(|edit| edit.alone().sets_end()),
            _ => false,
        }
    }

    /// Its approximate size in memory, in bytes.
    pub fn bytes(&self) -> usize {
        match self {
            Self::IfUnchanged { import, .. } => import.bytes(),
            Self::Moving(edit) => edit.bytes(),
            Self::Edits(edits) => edits.iter().map(HostEdit::bytes).sum(),
            Self::AddHost(host) | Self::AddExpiring { host, .. } => host.bytes(),
            Self::ImportHosts { rows, records, .. } => {
                let records = records.iter().flat_map(|records| &records.rows);
                rows.iter()
                    .map(|row| &row.host)
                    .chain(records)
                    .map(HostFields::bytes)
                    .sum()
            }
            Self::UpdateHost { patch, .. } | Self::Record(RecordCommand::Update { patch, .. }) => {
                let HostPatch {
                    address: _,
                    hostname: _,
                    aliases,
                    tags,
                    comment,
                    enabled: _,
                    site: _,
                    ttl: _,
                    expires: _,
                    lifetime: _,
                    record,
                    mac: _,
                } = patch;
                let aliases = aliases.iter().flatten().map(|name| name.as_str().len());
                let tags = tags.iter().flatten().map(|tag| tag.as_str().len());
                let comment = comment.iter().flatten().map(|text| text.as_str().len());
                let data = record.as_ref().map_or(0, |record| record.rdata().len());
                size_of::<HostPatch>() + data + aliases.chain(tags).chain(comment).sum::<usize>()
            }
            Self::DeleteHost { .. }
            | Self::CreateSnapshot { .. }
            | Self::DeleteSnapshot { .. }
            | Self::RollBack { .. }
            | Self::Undo { .. }
            | Self::Expire
            | Self::Failover(_)
            | Self::FailoverWithout { .. }
            | Self::FailoverIf { .. }
            | Self::Rejoin(_)
            | Self::Record(_)
            | Self::Withdraw => size_of::<Self>(),
            Self::Trust(command) => command.bytes(),
            Self::UpdateNames(update) => update.bytes(),
            Self::Judge(judgements) => judgements.iter().map(Judgement::bytes).sum(),
        }
    }

    /// The fingerprint of a command about the host called `name`. It does not depend on the host's id, so a retry has
    /// the same fingerprint even if another host has the name by then.
    pub fn fingerprint_by_name(command: impl Fn(HostId) -> Self, name: &Hostname) -> Fingerprint {
        let mut encoder = CanonicalEncoder::new(b"command by name");
        let without_id = command(HostId::from_u128(0)).fingerprint();
        encoder.text(name.as_str()).bytes(without_id.as_bytes());
        encoder.fingerprint()
    }

    /// The first 16 bytes of the SHA-256 of its canonical encoding. Equal commands have equal fingerprints.
    pub fn fingerprint(&self) -> Fingerprint {
        let mut encoder = CanonicalEncoder::new(b"command");
        match self {
            Self::AddHost(host) => encoder.byte(1).fields(host),
            Self::AddExpiring { host, lifetime } => {
                encoder.byte(95).number(lifetime.seconds()).fields(host)
            }
            Self::Expire => encoder.byte(96),
            Self::Undo { revision, partial } => encoder
                .byte(97)
                .number(revision.get())
                .byte(u8::from(*partial)),
            Self::UpdateHost {
                id,
                patch,
                expected,
            } => encoder
                .byte(2)
                .id(*id)
                .patch(patch)
                .option(expected.as_ref(), |encoder, version| {
                    encoder.number(version.get())
                }),
            Self::DeleteHost { id, expected } => encoder
                .byte(3)
                .id(*id)
                .option(expected.as_ref(), |encoder, version| {
                    encoder.number(version.get())
                }),
            // Without the ids: an older leader ignores them, and must recognise a retry. Without the permission to delete
            // all: it does not change what is requested.
            Self::ImportHosts {
                rows,
                mode,
                records,
                ..
            } => {
                if let Some(RecordImport { rows, only }) = records {
                    encoder
                        .byte(60)
                        .byte(u8::from(*only))
                        .list(rows, CanonicalEncoder::fields);
                }
                encoder.byte(4).byte(match mode {
                    ConflictMode::Skip => 1,
                    // Both have one code: older versions had only `Replace`, and must recognise a retry.
                    ConflictMode::Replace | ConflictMode::ReplaceLine => 2,
                    ConflictMode::Strict => 3,
                    ConflictMode::Exact | ConflictMode::ExactLine => 4,
                    ConflictMode::Move => 5,
                });
                encoder.list(rows, |encoder, row| encoder.fields(&row.host));
                match rows.iter().any(ImportRow::has_policy) {
                    // Without the lists: an older leader ignores them, and must recognise a retry.
                    true => encoder.list(rows, |encoder, row| encoder.byte(row.cleared.bits() & 3)),
                    false => &mut encoder,
                }
            }
            Self::CreateSnapshot { name, trigger } => encoder
                .byte(5)
                .option(name.as_ref(), |encoder, name| encoder.text(name.as_str()))
                .option(trigger.as_ref(), |encoder, trigger| {
                    encoder.text(trigger.as_str())
                }),
            Self::DeleteSnapshot { id } => encoder.byte(6).bytes(&id.as_u128().to_le_bytes()),
            Self::RollBack { to } => encoder.byte(7).bytes(&to.as_u128().to_le_bytes()),
            Self::Withdraw => encoder.byte(8),
            // The condition does not change what is requested.
            Self::IfUnchanged { import, .. } => return import.fingerprint(),
            // Nor does the permission to move: a retry can reach a node that ignores it.
            Self::Moving(edit) => return edit.fingerprint(),
            Self::Edits(edits) => encoder.byte(75).list(edits, |encoder, edit| {
                encoder.bytes(edit.fingerprint().as_bytes())
            }),
            Self::Trust(command) => command.add_to(encoder.byte(9)),
            Self::Failover(command)
            | Self::FailoverWithout { command, .. }
            | Self::FailoverIf { command, .. } => command.add_to(encoder.byte(10)),
            Self::Judge(judgements) => encoder
                .byte(11)
                .list(judgements, CanonicalEncoder::judgement),
            Self::Rejoin(rejoin) => encoder.byte(12).rejoin(rejoin),
            Self::UpdateNames(update) => update.add_to(encoder.byte(70)),
            Self::Record(command) => command.add_to(encoder.byte(61)),
        };
        encoder.fingerprint()
    }
}

/// A host of an imported file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportRow {
    /// The host that it was exported from. If that exists, the row updates it.
    pub id: Option<HostId>,
    pub host: HostFields,
    /// The parts of a policy that the row has as empty fields. An existing host keeps the other parts that `host` lacks.
    pub cleared: PolicyParts,
    /// The fields for which its file has no column: the same in all rows of an import.
    pub absent: Absent,
    /// Whether the file has MAC addresses, and none for this row. Otherwise a row without one keeps that of its host.
    pub clears_mac: bool,
}

/// A set of the parts of a policy.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct PolicyParts {
    pub site: bool,
    /// The place in a failover name.
    pub failover: bool,
    /// The places in further lists.
    pub lists: bool,
}

impl PolicyParts {
    /// The set as a number: 1 for the site, 2 for the place and 4 for further lists.
    pub fn bits(self) -> u8 {
        u8::from(self.site) | u8::from(self.failover) << 1 | u8::from(self.lists) << 2
    }

    /// The reverse of [`PolicyParts::bits`].
    pub const fn from_bits(bits: u8) -> Self {
        Self {
            site: bits & 1 != 0,
            failover: bits & 2 != 0,
            lists: bits & 4 != 0,
        }
    }
}

impl ImportRow {
    /// Whether it sets or clears a part of a policy, which earlier versions would ignore.
    pub fn has_policy(&self) -> bool {
        self.host.policy.is_some() || self.cleared != PolicyParts::default()
    }
}

impl From<HostFields> for ImportRow {
    fn from(host: HostFields) -> Self {
        Self {
            id: None,
            host,
            cleared: PolicyParts::default(),
            absent: Absent::default(),
            clears_mac: false,
        }
    }
}
