//! The replicated state: live hosts, answered requests, named snapshots, history, trust table, verdicts and positions.
//!
//! It is stored in persistent ordered maps, so a consistent copy is a clone of a few pointers. `apply` is atomic and
//! deterministic: equal changes at equal revisions give equal projections on every node.

mod dns;
pub(crate) mod format_level;
pub(crate) mod line_order;
pub(crate) mod load;
mod lookup;
mod name_index;
mod names;
mod position;
mod records_touched;
pub(crate) mod requests;
pub(crate) mod row;
mod targets;

pub use dns::Lookup;
pub use names::Names;
pub use position::Position;
pub use records_touched::RecordsTouched;

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use self::format_level::FormatLevel;
use self::name_index::{AddressKey, ByAddress, NameIndex};
use self::requests::{RequestRow, Requests};
use self::row::{Changed, RowKey};
use self::targets::Targets;
use crate::change::expiry::Ends;
use crate::change::plan::{Plan, Touched, plan};
use crate::change::{Answer, Change, Outcome, Rejection, Reply, SnapshotMade};
use crate::digest::{CanonicalEncoder, Digest, Fingerprint, Sum};
use crate::failover::{self, FailoverTable};
use crate::history::{History, HistoryEntry};
use crate::host::{Host, HostId};
use crate::host_lines::RenderOptions;
use crate::memory::Texts;
use crate::reservation::Reservations;
use crate::resolver_view::OwnPart;
use crate::snapshot::{Difference, OldHosts, Snapshot, Snapshots};
use crate::trust::Trust;
use crate::value::{Actor, Hostname, RequestId, Revision, Timestamp};

/// The replicated state; the default is empty.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Projection {
    /// All hosts and records.
    hosts: OrdMap<HostId, Arc<Host>>,
    /// The host of each address and name. As keys, the pairs are unique; their order is the order of lists.
    by_address: OrdSet<ByAddress>,
    /// The same hosts, indexed by name.
    by_name: NameIndex,
    /// The records, which are in no index of hosts: lists and files of hosts do not have them.
    records: NameIndex,
    /// The CNAME, MX and SRV records, by their target.
    targets: Targets,
    ends: Ends,
    reserved: Reservations,
    requests: Requests,
    snapshots: Snapshots,
    history: History,
    trust: Trust,
    failover: FailoverTable,
    position: Position,
    hosts_sum: Sum,
    /// The sum of the enabled hosts. It is derived from the hosts, so it is not part of the digest.
    enabled_sum: Sum,
    enabled: usize,
    /// How many records follow a resolver.
    followed_records: usize,
    /// The memory of the hosts' texts beyond that of ordinary ones, in bytes.
    long_bytes: u64,
    /// Only in a result of [`Projection::for_resolver`].
    own_part: Option<Arc<OwnPart>>,
}

/// The effect of an accepted change, for the state store.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AppliedChange {
    /// The answer for the caller, which is now in the request table.
    pub answer: Answer,
    /// The keys of changed and deleted rows. A deleted row is no longer in the projection.
    pub rows: BTreeSet<RowKey>,
}

impl Projection {
    /// The empty projection, before any change.
    pub fn new() -> Self {
        Self::default()
    }

    /// Whether [`Projection::apply`] would accept `change` as the next log entry.
    ///
    /// # Errors
    /// The [`Rejection`] that `apply` would give.
    pub fn check(&self, change: &Change) -> Result<(), Rejection> {
        plan(self, self.next_revision(), change).map(drop)
    }

    /// The earliest revision of the next change.
    pub(crate) const fn next_revision(&self) -> Revision {
        Revision::new(self.position.revision.get().saturating_add(1))
    }

    /// Applies `change` as the log entry at `at`, atomically, and stores its answer for retries.
    ///
    /// # Errors
    /// A [`Rejection`]; the projection is unchanged then.
    pub fn apply(&mut self, at: Revision, change: &Change) -> Result<AppliedChange, Rejection> {
        let plan = plan(self, at, change)?;
        if let Some(trust) = &plan.trust {
            trust.check_node_id(&self.trust, at)?;
        }
        let time = plan.clock(&change.stamp).time;
        let mut rows = self.execute(at, time, plan);
        let answer = Answer {
            revision: at,
            outcome: self.outcome(&change.reply),
        };
        let evicted = self.requests.record(Arc::new(RequestRow {
            by: change.stamp.by.clone(),
            from: change.stamp.from,
            request: change.stamp.request.clone(),
            fingerprint: change.stamp.fingerprint,
            answer: answer.clone(),
        }));
        rows.insert(RowKey::Request(at));
        rows.extend(evicted.map(RowKey::Request));
        Ok(AppliedChange { answer, rows })
    }

    /// The revision of the last accepted change.
    pub const fn revision(&self) -> Revision {
        self.position.revision
    }

    /// The last revision that affected a rendering with these options.
    pub const fn rendered(&self, options: &RenderOptions) -> Revision {
        if options.comments {
            self.position.rendered_with_comments
        } else {
            self.position.rendered
        }
    }

    /// The stamp of the last accepted change; later changes have the same one or a later one. It may be ahead of all clocks.
    pub const fn last_stamp(&self) -> Timestamp {
        self.position.last_stamp
    }

    /// Its position, which is stored beside the rows.
    pub const fn position(&self) -> Position {
        self.position
    }

    /// How many hosts there are, disabled ones included.
    pub fn len(&self) -> usize {
        self.hosts.len() - self.records_len()
    }

    /// Whether there are no hosts.
    pub fn is_empty(&self) -> bool {
        self.by_address.is_empty()
    }

    /// How many hostnames and aliases the hosts have together.
    pub(crate) fn names_len(&self) -> usize {
        self.by_address.len()
    }

    /// How many hosts are enabled.
    pub const fn enabled_len(&self) -> usize {
        self.enabled
    }

    /// Whether a record follows the entries of a resolver. O(1).
    pub const fn has_followed_records(&self) -> bool {
        self.followed_records > 0
    }

    /// The answer to a request of this caller, while the table has it.
    pub fn answered(&self, by: &Actor, request: &RequestId) -> Option<(&Fingerprint, &Answer)> {
        self.requests
            .get(by, request)
            .map(|row| (&row.fingerprint, &row.answer))
    }

    /// The answer to the same request, while the table has it. A withdrawn request has no answer: it is decided again,
    /// which gives the current rejection or "no change", but it cannot change anything: see
    /// [`Projection::check_unused`].
    pub(crate) fn repeated_answer(
        &self,
        by: &Actor,
        request: &RequestId,
        fingerprint: &Fingerprint,
    ) -> Result<Option<&Answer>, Rejection> {
        match self.answered(by, request) {
            None => Ok(None),
            Some((_, answer)) if answer.outcome == Outcome::Withdrawn => Ok(None),
            Some((answered, answer)) if answered == fingerprint => Ok(Some(answer)),
            Some(_) => Err(Rejection::RequestReused {
                request: request.clone(),
            }),
        }
    }

    /// Rejects a change whose request was already applied or is withdrawn.
    pub(crate) fn check_unused(&self, by: &Actor, request: &RequestId) -> Result<(), Rejection> {
        let Some((_, answer)) = self.answered(by, request) else {
            return Ok(());
        };
        let request = request.clone();
        Err(match answer.outcome {
            Outcome::Withdrawn => Rejection::RequestWithdrawn { request },
            _ => Rejection::RequestKnown { request },
        })
    }

    /// Rejects the request if it is not in the table and may have been removed from it: the table no longer reaches
    /// back to the request's first attempt.
    pub(crate) fn check_remembered(
        &self,
        by: &Actor,
        request: &RequestId,
        since: Option<Revision>,
    ) -> Result<(), Rejection> {
        let reached = since.is_none_or(|since| self.requests.reaches(since));
        if reached || self.answered(by, request).is_some() {
            return Ok(());
        }
        let request = request.clone();
        Err(Rejection::RequestForgotten { request })
    }

    /// The rows of the request table, in the order of revisions.
    pub fn requests(&self) -> impl Iterator<Item = &Arc<RequestRow>> {
        self.requests.iter()
    }

    /// The number of [`Projection::rows`], without iterating over them.
    pub fn rows_len(&self) -> usize {
        let snapshots = self.snapshots.len() + self.snapshots.rows();
        let others = self.history.rows() + self.failover.rows();
        self.hosts.len() + self.requests.len() + snapshots + others
    }

    /// How many rows the request table has. O(1).
    pub fn requests_len(&self) -> usize {
        self.requests.len()
    }

    /// The row of the request that made this revision, while the table has it.
    pub fn request_at(&self, revision: Revision) -> Option<&Arc<RequestRow>> {
        self.requests.at(revision)
    }

    /// The hash of hosts, requests, snapshots, history, trust table, verdicts and positions. O(1): `apply` keeps it up
    /// to date.
    pub fn digest(&self) -> Digest {
        let mut sum = self.hosts_sum;
        sum.add(self.requests.sum());
        sum.add(self.snapshots.sum());
        sum.add(self.history.sum());
        sum.add(self.trust.sum());
        sum.add(self.failover.sum());
        sum.add(self.position.sum());
        sum.digest()
    }

    /// The hash of the enabled hosts with all their fields. O(1); equal on every node with the same enabled hosts.
    pub fn enabled_digest(&self) -> Digest {
        self.enabled_sum.digest()
    }

    fn execute(&mut self, at: Revision, time: Timestamp, plan: Plan) -> Changed {
        let mut rows = Changed::new();
        // A history begins with a leader's event, so that nodes of all versions agree on it.
        let keeps = self.history.len() > 0 || plan.forgotten.is_some();
        let previous = self.position;
        let mut differences = Vec::new();
        let before_moves = (keeps && !plan.failover.names.is_empty()).then(|| self.clone());
        if let Some(last) = plan.forgotten {
            rows.extend(self.history.forget(last));
        }
        for id in plan.dropped {
            let removed = self.snapshots.remove(id);
            if previous.level.is_some() {
                let hosts = &self.hosts;
                let is_live = |id| hosts.contains_key(&id);
                rows.extend(self.snapshots.drop_absent(&removed, is_live));
            }
            rows.extend(removed);
        }
        if let Some(trust) = plan.trust {
            rows.extend(trust.rows.into_iter().map(RowKey::Trust));
            self.trust = trust.after;
        }
        if let Some(snapshot) = plan.snapshot {
            rows.insert(RowKey::Snapshot(snapshot.revision));
            self.snapshots.insert(Arc::new(snapshot));
        }
        // Remove all old names before adding new ones: a name may move between these hosts.
        for Touched { before, after } in plan.touched.values() {
            self.update_rendered(at, before.as_deref(), after.as_deref());
            match (before, after) {
                // The new record replaces the old one in all maps, at a third of the cost.
                (Some(before), Some(after)) if has_same_keys(before, after) => {
                    self.subtract(before);
                }
                (Some(before), _) => self.remove(before),
                (None, _) => {}
            }
        }
        self.position.revision = at;
        self.position.last_stamp = plan.now;
        if let Some(format) = plan.format {
            let level = FormatLevel::raised(self.position.level, format, plan.now);
            self.position.level = Some(level);
        }
        self.position.serial_raise = previous.serial_raise.wrapping_add(plan.serial_raise);
        if plan.recovery.is_some() {
            (self.position.recovery, self.position.serial_raise) = (plan.recovery, 0);
            // Hosts files and zones may be newer than the state before.
            (self.position.rendered, self.position.rendered_with_comments) = (at, at);
        }
        for (id, Touched { before, after }) in plan.touched {
            if before.is_some() || after.is_some() {
                if let Some(host) = &after {
                    self.insert(Arc::clone(host));
                }
                let difference = Difference { before, after };
                rows.insert(RowKey::Host(id));
                rows.extend(self.snapshots.record(id, &difference));
                if keeps {
                    differences.push(difference);
                }
            }
        }
        let selecting = self.execute_failover(&plan.failover);
        if !selecting.is_empty() || (plan.failover.is_crossing && self.has_policies()) {
            (self.position.rendered, self.position.rendered_with_comments) = (at, at);
        }
        rows.extend(selecting);
        if keeps {
            let names = &plan.failover.names;
            let moves = before_moves.map(|before| failover::moves(&before, self, names));
            let change = HistoryEntry {
                time,
                verdicts: plan.failover.judgements,
                moves: moves.unwrap_or_default(),
                ..HistoryEntry::new(at, previous, plan.now, differences)
            };
            rows.extend(self.history.record(change));
        }
        rows
    }

    /// A copy in which these old records replace the live ones. It has no verdicts or sticky pools: they are about the
    /// present hosts.
    pub(crate) fn overlaid(&self, old: &OldHosts) -> Self {
        let mut projection = self.clone();
        projection.failover.clear_verdicts();
        for id in old.keys() {
            if let Some(live) = self.host(*id) {
                projection.remove(live);
            }
        }
        for host in old.values().flatten() {
            projection.insert(Arc::clone(host));
        }
        projection
    }

    /// A copy with only the hosts, as if the last change was at `revision`: without requests, snapshots, history and
    /// trust table.
    pub(crate) fn hosts_only(&self, revision: Revision) -> Self {
        Self {
            requests: Requests::default(),
            snapshots: Snapshots::default(),
            history: History::default(),
            trust: Trust::default(),
            position: Position {
                revision,
                ..self.position
            },
            ..self.clone()
        }
    }

    /// A copy with the position of `other`.
    pub(crate) fn with_position_of(&self, other: &Self) -> Self {
        Self {
            position: other.position,
            ..self.clone()
        }
    }

    /// The same state with its positions limited to an earlier revision.
    pub(crate) fn at_revision(mut self, revision: Revision) -> Self {
        let Position {
            revision: newest,
            rendered,
            rendered_with_comments,
            last_stamp: _,
            level: _,
            recovery: _,
            serial_raise: _,
        } = &mut self.position;
        for shown in [newest, rendered, rendered_with_comments] {
            *shown = revision.min(*shown);
        }
        self
    }

    /// The memory of long texts in hosts and requests, in bytes.
    pub(crate) const fn long_bytes(&self) -> u64 {
        self.long_bytes + self.requests.long_bytes()
    }

    pub(crate) fn own_part(&self) -> Option<&OwnPart> {
        self.own_part.as_deref()
    }

    pub(crate) fn set_own_part(&mut self, own_part: OwnPart) {
        self.own_part = Some(Arc::new(own_part));
    }

    pub(crate) const fn ends(&self) -> &Ends {
        &self.ends
    }

    pub(crate) const fn reserved(&self) -> &Reservations {
        &self.reserved
    }

    pub(crate) const fn kept_requests(&self) -> &Requests {
        &self.requests
    }

    pub(crate) const fn trust(&self) -> &Trust {
        &self.trust
    }

    pub(crate) const fn trust_mut(&mut self) -> &mut Trust {
        &mut self.trust
    }

    pub(crate) const fn failover(&self) -> &FailoverTable {
        &self.failover
    }

    pub(crate) const fn failover_mut(&mut self) -> &mut FailoverTable {
        &mut self.failover
    }

    pub(crate) const fn kept_history(&self) -> &History {
        &self.history
    }

    pub(crate) const fn kept_history_mut(&mut self) -> &mut History {
        &mut self.history
    }

    pub(crate) const fn kept_snapshots(&self) -> &Snapshots {
        &self.snapshots
    }

    pub(crate) const fn kept_snapshots_mut(&mut self) -> &mut Snapshots {
        &mut self.snapshots
    }

    /// Records, TTLs and MAC addresses are in no hosts file, but change its header, so that the hooks run.
    fn update_rendered(&mut self, at: Revision, before: Option<&Host>, after: Option<&Host>) {
        let policy = |host: Option<&Host>| host.and_then(|h| h.policy.clone());
        let selects = policy(before) != policy(after);
        let [before, after] = [before, after].map(|host| host.filter(|host| host.enabled));
        let lines = |host: Option<&Host>| {
            host.map(|h| {
                (
                    h.data.clone(),
                    h.hostname.clone(),
                    h.aliases.clone(),
                    h.ttl,
                    h.mac,
                )
            })
        };
        let comment = |host: Option<&Host>| host.filter(|h| !h.is_record())?.comment.clone();
        if selects || lines(before) != lines(after) {
            self.position.rendered = at;
            self.position.rendered_with_comments = at;
        } else if comment(before) != comment(after) {
            self.position.rendered_with_comments = at;
        }
    }

    /// The outcome that `reply` describes, after its change was applied.
    fn outcome(&self, reply: &Reply) -> Outcome {
        let host = |id| {
            let host = self.host(id).cloned();
            host.expect("the plan checked that the host of the reply is in the result")
        };
        match reply {
            Reply::Added(id) => Outcome::Added(host(*id)),
            Reply::Updated(id) => Outcome::Updated(host(*id)),
            Reply::Deleted(id) => Outcome::Deleted(*id),
            Reply::Imported(counts) => Outcome::Imported(counts.clone()),
            Reply::SnapshotCreated(id) => {
                let snapshot = self.snapshot(*id);
                let Snapshot {
                    id, created, hosts, ..
                } = **snapshot.expect("the plan checked that it makes the snapshot of the reply");
                Outcome::SnapshotCreated(SnapshotMade { id, created, hosts })
            }
            Reply::SnapshotDeleted(id) => Outcome::SnapshotDeleted(*id),
            Reply::RolledBack(counts) => Outcome::RolledBack(*counts),
            Reply::Edited(counts) => Outcome::Edited(*counts),
            Reply::Undone(counts) => Outcome::Undone(*counts),
            Reply::Expired(hosts) => Outcome::Expired(*hosts),
            Reply::Withdrawn => Outcome::Withdrawn,
            Reply::Trust(reply) => Outcome::Trust(self.trust.outcome(reply)),
            Reply::Judged(verdicts) => Outcome::Judged(*verdicts),
            Reply::Rejoined(rejoin) => Outcome::Rejoined(rejoin.clone()),
            Reply::Recovered(kind) => Outcome::Recovered {
                kind: *kind,
                certain: self
                    .position
                    .recovery
                    .map(|last| last.certain)
                    .unwrap_or_default(),
            },
        }
    }

    /// An empty projection at `position`, for `restore`.
    pub(crate) fn at(position: Position) -> Self {
        Self {
            position,
            ..Self::default()
        }
    }

    /// Adds a host with a new id, and its names. Returns a name that another host had, and that host's id. Only
    /// `restore` needs this; other callers check before.
    pub(crate) fn insert(&mut self, host: Arc<Host>) -> Option<(Hostname, HostId)> {
        let sum = host_sum(&host);
        self.hosts_sum.add(sum);
        self.ends.insert(&host);
        self.reserved.insert(host.id, &host);
        self.long_bytes += Texts::of(&host).long_host_bytes();
        if host.is_record() {
            let owner = self.records.get(&host.hostname, &host.data).cloned();
            self.followed_records += usize::from(host.followed_from().is_some());
            self.records.insert(&host);
            self.targets.insert(&host);
            self.hosts.insert(host.id, host);
            return owner.map(|owner| (owner.hostname.clone(), owner.id));
        }
        if host.enabled {
            self.enabled_sum.add(sum);
            self.enabled += 1;
        }
        self.failover.insert(&host);
        let mut taken = None;
        for entry in ByAddress::all(&host) {
            if let Some(owner) = self.by_address.insert(entry) {
                taken = Some((owner.name().clone(), owner.row.id));
            }
        }
        self.by_name.insert(&host);
        self.hosts.insert(host.id, host);
        taken
    }

    /// Adds a request. Its caller and id, and its revision, must not be in the table.
    pub(crate) fn record(&mut self, row: Arc<RequestRow>) -> Option<Revision> {
        self.requests.record(row)
    }

    /// Removes a host, exactly as given, and its names.
    pub(crate) fn remove(&mut self, host: &Host) {
        self.subtract(host);
        if host.is_record() {
            self.records.remove(host);
            self.targets.remove(host);
        } else {
            for name in host.names() {
                self.by_address.remove(&AddressKey::of(host, name));
            }
            self.by_name.remove(host);
        }
        self.hosts.remove(&host.id);
    }

    /// Removes a host from the sums, the counts and the indexes of policies, ends and reservations.
    fn subtract(&mut self, host: &Host) {
        self.failover.remove(host);
        let sum = host_sum(host);
        self.hosts_sum.remove(sum);
        self.ends.remove(host);
        self.reserved.remove(host);
        self.long_bytes -= Texts::of(host).long_host_bytes();
        if host.is_record() && host.followed_from().is_some() {
            self.followed_records -= 1;
        }
        if host.enabled && !host.is_record() {
            self.enabled_sum.remove(sum);
            self.enabled -= 1;
        }
    }
}

/// Whether two records of a host have the same keys in all maps.
fn has_same_keys(before: &Host, after: &Host) -> bool {
    before.data == after.data && before.enabled == after.enabled && before.names().eq(after.names())
}

fn host_sum(host: &Host) -> Sum {
    let mut encoder = CanonicalEncoder::new(b"host");
    encoder.host(host);
    encoder.sum()
}
