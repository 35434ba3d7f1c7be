//! The steps of a round, between the calls to the cluster. They block on files, and get the time from the caller.
//!
//! The state is flushed before each commit and each write, so the node can end between any two steps.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use diagnosis::wire::list_fault_to_wire;
use findings::ListFault;
use hosts::{
    Actor, Command, HostFields, Outcome, Projection, RequestId, Revision, WaitingEdits, shorten_to,
};
use proto::cluster::SharedList as Report;
use shared_list::{
    ENTRIES_MAX, Edit, Entries, Entry, List, Marker, Reading, Refusal, Verb, complete,
};
use tokio::time::Instant;

use super::adapter::ListAdapter;
use super::provenance::MarkerLink;
use super::replaced::ReplacedRows;
use super::store::{State, Store};
use crate::following::readings::Provenance;

/// One list with its state.
pub(super) struct Keeper<L> {
    pub(super) list: L,
    store: Store,
    pub(super) author: Actor,
    /// To the follower of the same resolver.
    pub(super) markers: MarkerLink,
    /// Since when the list has an older or a foreign marker.
    copied_at: Option<Instant>,
    state: State,
    reading: Reading,
    /// The rows of that reading, once they were asked for.
    rows: Option<Arc<[HostFields]>>,
    /// The entries of the cluster at `revision`; one more than the limit at most.
    listed: Entries,
    revision: Revision,
    /// Whether `listed` may have changed without a new revision.
    is_outdated: bool,
    /// Whether the list needed no write at the last look, and nothing has changed since.
    is_at_rest: bool,
    /// When the list will have been left alone for long enough to renew its marker.
    renewal_from: Option<Instant>,
    /// Whether that is all that the list lacks.
    awaits_renewal: bool,
    /// The revision of the last plan. A later one may permit a refused edit.
    planned: Option<Revision>,
    /// Whether the exceptions in the list have changed since, which may do the same.
    has_new_exceptions: bool,
    refusals: Vec<ListFault>,
    /// What has stopped the last round.
    failure: Option<Lasting>,
    /// Why the cluster has not answered.
    no_contact: Option<Lasting>,
    /// The edits that the node publishes meanwhile.
    waiting: Waiting,
    /// Why deleted rows have returned.
    undone_deletion: Option<Lasting>,
    /// The returned rows that this fault names. It ends when the cluster changes one of them.
    returned: Entries,
    /// The warning about a new CNAME. It ends with that CNAME, or when that has an address.
    warning: Option<(Entry, Lasting)>,
    replaced: ReplacedRows,
}

/// The accepted edits of a queue, at a revision of the cluster.
#[derive(Default)]
struct Waiting {
    queue: Vec<Edit>,
    revision: Revision,
    edits: Arc<WaitingEdits>,
}

/// A fault, and when the node tries again or forgets it.
struct Lasting {
    fault: ListFault,
    until: Instant,
}

impl<L: ListAdapter> Keeper<L> {
    pub(super) fn new(list: L, store: Store, cluster: String, node: &str) -> Self {
        Self {
            list,
            store,
            author: L::author(node),
            markers: MarkerLink::default(),
            copied_at: None,
            state: State {
                cluster,
                ..State::default()
            },
            reading: Reading::default(),
            rows: None,
            listed: Entries::new(),
            revision: Revision::default(),
            is_outdated: false,
            is_at_rest: false,
            renewal_from: None,
            awaits_renewal: false,
            planned: None,
            has_new_exceptions: false,
            refusals: Vec::new(),
            failure: None,
            no_contact: None,
            waiting: Waiting::default(),
            undone_deletion: None,
            returned: Entries::new(),
            warning: None,
            replaced: ReplacedRows::default(),
        }
    }

    /// Queues the new edits of the list. Returns whether [`Self::next_request`] is due.
    pub(super) fn read(&mut self, hosts: &Projection, now: Instant) -> bool {
        self.failure.take_if(|failure| now >= failure.until);
        self.follow(hosts);
        self.attempt(now, |keeper| keeper.read_list(hosts, now));
        // The follower waits for this, and the calls to the cluster can take long.
        if !self.markers.has_keeper() {
            self.publish_series();
        }

        let merge = &self.state.merge;
        let has_refusals = !merge.queue().is_empty() || !self.refusals.is_empty();
        let has_work = merge.is_waiting()
            || (has_refusals && (self.planned != Some(self.revision) || self.has_new_exceptions))
            || !self.has_caught_up();
        let may_call = self.no_contact.iter().all(|last| now >= last.until);
        let is_complete = self.list.is_quiet(now) || self.is_queue_full();
        has_work && may_call && is_complete && self.failure.is_none()
    }

    /// While the queue is full, further edits wait in the list itself.
    fn is_queue_full(&self) -> bool {
        self.state.merge.queue().len() > QUEUE_MAX
    }

    fn read_list(&mut self, hosts: &Projection, now: Instant) -> Result<(), ListFault> {
        self.store.load(&mut self.state)?;
        if self.is_queue_full() {
            return Ok(());
        }
        let Some(reading) = self.list.read(now)? else {
            return Ok(());
        };
        self.is_at_rest = false;
        let List { entries, markers } = &reading.list;
        let is_unshared = markers.is_empty() && entries.len().max(self.listed.len()) > ENTRIES_MAX;
        if is_unshared || entries.len() > READ_ENTRIES_MAX {
            return Err(too_large());
        }

        self.has_new_exceptions |= reading.exceptions != self.reading.exceptions;
        if reading.list != self.reading.list || reading.other_entries != self.reading.other_entries
        {
            self.renewal_from = Some(now + RENEWAL_PAUSE);
        }
        self.reading = reading;
        self.rows = None;
        // The entries depend on the CNAMEs in the list, and then on those in the queue.
        self.listed = self.list.listed(hosts, &self.typed_cnames());
        self.is_outdated = true;

        let State { cluster, merge, .. } = &mut self.state;
        let restorable = || shared_list::restorable(hosts);
        let edits = merge.read(&self.reading, cluster, &self.listed, restorable);
        if !edits.is_empty() {
            self.undone_deletion = None;
            self.warning = None;
        }
        if merge.queue().is_empty() {
            self.refusals.clear();
        }
        let markers = &self.reading.list.markers;
        let provenance = merge.series().map(|own| Provenance::of(markers, own));
        if provenance.unwrap_or_default() == Provenance::Edited {
            self.copied_at = None;
        } else {
            self.copied_at.get_or_insert(now);
        }
        self.follow(hosts);
        self.store.save(&self.state)
    }

    /// What to send to the leader, given the `newest` hosts of the cluster; `None` if all edits are taken or refused.
    pub(super) fn next_request(
        &mut self,
        newest: &Projection,
        random: u128,
        now: Instant,
    ) -> Option<(RequestId, Command)> {
        self.is_at_rest = false;
        let merge = &mut self.state.merge;
        if let Some(Ok(request)) = merge.request().map(RequestId::parse) {
            match newest.answered(&self.author, &request) {
                // It may still be on its way.
                None => return Some((request, Command::Withdraw)),
                Some((_, answer)) if answer.outcome == Outcome::Withdrawn => merge.abort_commit(),
                Some(_) => merge.finish_commit(),
            }
        }
        let request = RequestId::parse(&format!("list-{random:x}")).expect("it is short and plain");
        let command = self.attempt(now, |keeper| keeper.plan(newest, &request, now))??;
        Some((request, command))
    }

    fn plan(
        &mut self,
        hosts: &Projection,
        request: &RequestId,
        now: Instant,
    ) -> Result<Option<Command>, ListFault> {
        let merge = &mut self.state.merge;
        let mut plan = self
            .list
            .plan(hosts, merge.queue(), &self.reading, &self.listed);
        self.store.save_replaced(&plan.declined)?;
        self.store.save_replaced(&plan.suspended)?;
        merge.discard(&plan.declined);
        merge.discard(&plan.restored);
        merge.begin_commit(request.as_str().to_owned(), &plan.refused());
        if plan.edits.is_empty() {
            merge.finish_commit();
        }

        if let Some(Refusal { edits, why, .. }) = plan.returned.pop() {
            let deletions = edits.iter().filter(|edit| edit.verb == Verb::Delete);
            self.returned = deletions.map(|edit| edit.entry.clone()).collect();
            let edit = described(&edits);
            self.undone_deletion = Some(Lasting {
                fault: ListFault::RowReturned { edit, why },
                until: now + UNDONE_DELETION_SHOWN,
            });
        }
        if let Some((entry, why)) = plan.warning.take() {
            let edit = format!("{} to {}", entry.name, entry.value);
            let fault = ListFault::EditWarning { edit, why };
            let until = now + UNDONE_DELETION_SHOWN;
            self.warning = Some((entry, Lasting { fault, until }));
        }
        if !plan.restored.is_empty() {
            self.returned.clear();
            let names = BTreeSet::from_iter(plan.restored.iter().map(|entry| &entry.name));
            let names = names.len().to_string();
            self.undone_deletion = Some(Lasting {
                fault: ListFault::DeletionRefused { names },
                until: now + UNDONE_DELETION_SHOWN,
            });
        }
        if L::IS_COMPLETE {
            // Rows from before the sharing keep working locally, and `dns follow` has named them.
            plan.refusals
                .retain(|refusal| refusal.edits.iter().any(|edit| edit.verb != Verb::Offer));
        }
        self.refusals = plan
            .refusals
            .into_iter()
            .take(REFUSALS_SHOWN)
            .map(refused)
            .collect();
        self.planned = Some(hosts.revision());
        self.has_new_exceptions = false;
        self.store.save(&self.state)?;
        Ok((!plan.edits.is_empty()).then_some(Command::Edits(plan.edits)))
    }

    /// Notes that the last request has certainly changed nothing.
    pub(super) fn abort_commit(&mut self) {
        self.state.merge.abort_commit();
    }

    /// Notes how the calls to the cluster have ended.
    pub(super) fn note_contact(&mut self, outcome: Result<(), String>, now: Instant) {
        self.no_contact = outcome.err().map(|why| Lasting {
            fault: ListFault::EditsWaiting { why },
            until: now + RETRY,
        });
    }

    /// Writes the list if it is due, and ends the round.
    pub(super) fn write(&mut self, hosts: &Projection, random: u128, now: Instant) -> Report {
        self.follow(hosts);
        if self.renewal_from.take_if(|from| now >= *from).is_some() && self.awaits_renewal {
            self.is_at_rest = false;
        }
        let may_write = self.list.is_quiet(now) && !self.keeps_marker(now);
        if !self.is_at_rest && self.has_caught_up() && may_write {
            self.attempt(now, |keeper| keeper.write_list(hosts, random, now));
        }
        self.publish_series();
        self.undone_deletion
            .take_if(|shown| now >= shown.until || !self.returned.is_subset(&self.listed));
        if self.is_at_rest {
            self.warning.take_if(|(entry, shown)| {
                now >= shown.until
                    || !self.listed.contains(entry)
                    || !complete::lacks_target(hosts, entry)
            });
        }
        // Rows are saved before the commit that removes them from the cluster.
        let is_settled = self.has_caught_up() && !self.state.merge.is_waiting();
        self.replaced
            .review(&self.store, hosts, &self.listed, is_settled);
        self.report()
    }

    /// Whether the marker of a restore or a sync stays for the follower, which would otherwise take its entries for edits.
    fn keeps_marker(&self, now: Instant) -> bool {
        self.copied_at
            .is_some_and(|at| now < at + FOLLOWER_WAIT_MAX)
            && self.markers.is_awaited(&self.reading.list.markers)
    }

    /// A list that is locked or too large gets no marker, so a missing one shows no sync.
    fn publish_series(&self) {
        let fault = self.failure.as_ref().map(|failure| &failure.fault);
        let is_unmarked = self.listed.len() > ENTRIES_MAX
            || matches!(
                fault,
                Some(ListFault::Locked { .. } | ListFault::TooLarge { .. })
            );
        if is_unmarked {
            self.markers.publish(None);
        } else {
            self.markers.publish(self.state.merge.series().cloned());
        }
    }

    /// The edits that the cluster has failed to take. With a quorum there are none, so an edit costs the resolver one reload.
    pub(super) fn waiting_edits(&mut self, hosts: &Projection, now: Instant) -> Arc<WaitingEdits> {
        let queue = self.state.merge.queue();
        let is_outdated = self.waiting.queue != queue || self.waiting.revision != hosts.revision();
        if self.no_contact.is_none() || !self.has_caught_up() {
            self.waiting = Waiting::default();
        } else if is_outdated && self.list.is_quiet(now) {
            // Half of a sync could pass the guard against a mass deletion.
            let plan = self.list.plan(hosts, queue, &self.reading, &self.listed);
            self.waiting = Waiting {
                queue: queue.to_vec(),
                revision: hosts.revision(),
                edits: Arc::new(plan.waiting(queue)),
            };
        }
        Arc::clone(&self.waiting.edits)
    }

    /// The rows that the resolver has loaded from its list; none after a failure, as they may be gone.
    pub(super) fn loaded_rows(&mut self) -> Arc<[HostFields]> {
        if self.failure.is_some() {
            return Arc::default();
        }
        let list = &self.reading.list;
        Arc::clone(self.rows.get_or_insert_with(|| list.rows().collect()))
    }

    /// The entries that the list has, and the cluster lacks. An exception from a wildcard of the cluster leads to itself.
    pub(super) fn local_entries(&self) -> Entries {
        let mut local = &self.reading.list.entries - &self.listed;
        let names = self.listed.iter().map(|entry| &entry.name);
        for domain in names.filter_map(|name| name.strip_prefix("*.")) {
            for name in complete::exceptions_below(&self.reading.exceptions, domain) {
                local.insert(Entry {
                    name: name.clone(),
                    value: name.clone(),
                });
            }
        }
        local
    }

    /// Whether the resolver has yet to load the last write.
    pub(super) fn is_loading(&self) -> bool {
        self.list.is_loading()
    }

    fn write_list(
        &mut self,
        hosts: &Projection,
        random: u128,
        now: Instant,
    ) -> Result<(), ListFault> {
        // The commit comes first, so that one write is enough.
        if self.state.merge.is_waiting() && self.no_contact.is_none() {
            return Ok(());
        }
        let wanted = self.wanted(hosts);
        let State {
            cluster,
            merge,
            revision,
            own_cnames,
        } = &mut self.state;
        if let Some(written) = *revision {
            let resumed = shared_list::resumed(hosts, Revision::new(written));
            self.store.forget_replaced(&resumed)?;
        }
        if L::IS_COMPLETE && self.listed.len() > ENTRIES_MAX {
            // Old answers are better than none.
            return Err(too_large());
        }
        let mut replaced = merge.replaced_by(&wanted);
        replaced.retain(|entry| !shared_list::is_in_cluster(hosts, entry));
        self.store.save_replaced(&replaced)?;
        if self.listed.len() > ENTRIES_MAX {
            // Rows that follow no change would keep old answers alive. The hosts file has all names.
            let entries = merge.wanted(&Entries::new());
            let markers = BTreeSet::new();
            self.list.write(&List { entries, markers }, hosts, now)?;
            return Err(too_large());
        }

        // The write also removes the second row that a rename has left.
        self.awaits_renewal = self.renewal_from.is_some()
            && self.reading.repeated.is_empty()
            && merge.is_only_renewal(&wanted);
        if self.awaits_renewal {
            self.is_at_rest = true;
            *revision = Some(self.revision.get());
            return self.store.save(&self.state);
        }
        let fresh = Marker {
            cluster: cluster.clone(),
            token: format!("{:016x}", random & u128::from(u64::MAX)),
        };
        let Some(list) = merge.next(wanted, fresh) else {
            self.is_at_rest = true;
            return Ok(());
        };
        let added = list.entries.difference(&self.reading.list.entries);
        own_cnames.extend(added.filter(|entry| entry.is_cname()).cloned());
        own_cnames
            .retain(|entry| list.entries.contains(entry) && complete::lacks_target(hosts, entry));
        *revision = Some(self.revision.get());
        self.store.save(&self.state)?;
        self.list.write(&list, hosts, now)
    }

    /// The entries to write. The rows that derive from a name follow its waiting edits.
    fn wanted(&self, hosts: &Projection) -> Entries {
        let merge = &self.state.merge;
        if !L::IS_COMPLETE || !merge.is_waiting() {
            return merge.wanted(&self.listed);
        }
        let plan = self
            .list
            .plan(hosts, merge.queue(), &self.reading, &self.listed);
        let Some(after) = plan.applied_to(hosts) else {
            return merge.wanted(&self.listed);
        };
        let planned = self.list.listed(&after, &self.typed_cnames());
        if planned.len() > ENTRIES_MAX {
            // These entries are incomplete.
            return merge.wanted(&self.listed);
        }
        merge.wanted(&complete::with_derived_rows(hosts, &self.listed, planned))
    }

    fn report(&self) -> Report {
        let is_waiting = self.state.merge.is_waiting();
        let mut lasting = vec![&self.failure, &self.undone_deletion];
        if is_waiting {
            lasting.push(&self.no_contact);
        }
        let faults = lasting.into_iter().flatten().map(|lasting| &lasting.fault);
        let faults = faults.chain(self.warning.iter().map(|(_, shown)| &shown.fault));
        let faults = faults.chain(&self.refusals).chain(self.replaced.fault());
        Report {
            program: L::PROGRAM.to_owned(),
            is_current: self.is_at_rest && !is_waiting,
            revision: self.revision.get(),
            rows: u32::try_from(self.reading.list.entries.len()).unwrap_or(u32::MAX),
            faults: faults.map(list_fault_to_wire).collect(),
            ..Report::default()
        }
    }

    /// Runs a step, unless one has just failed.
    fn attempt<T>(
        &mut self,
        now: Instant,
        step: impl FnOnce(&mut Self) -> Result<T, ListFault>,
    ) -> Option<T> {
        if self.failure.is_some() {
            return None;
        }
        match step(self) {
            Ok(result) => Some(result),
            Err(fault) => {
                let until = now + RETRY;
                self.failure = Some(Lasting { fault, until });
                self.is_at_rest = false;
                self.list.forget();
                None
            }
        }
    }

    /// Notes that the node's own verdicts have changed.
    pub(super) const fn outdate(&mut self) {
        self.is_outdated = true;
    }

    fn typed_cnames(&self) -> Entries {
        let queued = self.state.merge.queue().iter().map(|edit| &edit.entry);
        let all = self
            .reading
            .list
            .entries
            .difference(&self.state.own_cnames)
            .chain(queued);
        all.filter(|entry| entry.is_cname()).cloned().collect()
    }

    fn follow(&mut self, hosts: &Projection) {
        if std::mem::take(&mut self.is_outdated) || hosts.revision() != self.revision {
            self.listed = self.list.listed(hosts, &self.typed_cnames());
            self.revision = hosts.revision();
            self.is_at_rest = false;
        }
    }

    /// Whether this node has all hosts that its list may show. A node that has just joined has none.
    fn has_caught_up(&self) -> bool {
        let needed = self.planned.or(self.state.revision.map(Revision::new));
        needed.is_some_and(|needed| self.revision >= needed)
    }
}

fn too_large() -> ListFault {
    let limit = ENTRIES_MAX.to_string();
    ListFault::TooLarge { limit }
}

fn refused(
    Refusal {
        edits,
        why,
        mut command,
    }: Refusal,
) -> ListFault {
    if command.len() > REFUSAL_CHARS_MAX {
        command.clear();
    }
    let edit = described(&edits);
    ListFault::EditRefused { edit, why, command }
}

fn described(edits: &[Edit]) -> String {
    let edits = Vec::from_iter(edits.iter().map(|edit| match edit.verb {
        Verb::Delete => format!("delete {}", edit.entry),
        Verb::Add | Verb::Offer => format!("add {}", edit.entry),
    }));
    shorten_to(&findings::listed(&edits), REFUSAL_CHARS_MAX)
}

/// A shared list may exceed its limit, so that the rows which end the sharing still reach the cluster.
const READ_ENTRIES_MAX: usize = 2 * ENTRIES_MAX;

/// More than the refused edits of one list, which stay in the queue.
const QUEUE_MAX: usize = 2 * READ_ENTRIES_MAX;

/// Longer than a person pauses between two edits. Until the renewal, a backup with the present marker counts as an edit.
const RENEWAL_PAUSE: Duration = Duration::from_mins(1);

/// A follower with a quorum needs about 3 s. Until the write, the list has the outdated rows of its copy.
const FOLLOWER_WAIT_MAX: Duration = Duration::from_secs(10);

const RETRY: Duration = Duration::from_secs(2);
const UNDONE_DELETION_SHOWN: Duration = Duration::from_secs(24 * 60 * 60);
const REFUSALS_SHOWN: usize = 10;
const REFUSAL_CHARS_MAX: usize = 1000;
