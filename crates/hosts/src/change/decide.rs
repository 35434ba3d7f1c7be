//! Turns a command into a change, based on one projection.
//!
//! Only the leader calls this. Another change may be applied before the result is committed, so `apply` checks again;
//! the projection that a change was decided on never rejects it.

use std::sync::Arc;

use crate::change::expiry::{all_until, expire};
use crate::change::import::import;
use crate::change::plan::{Plan, check_version, plan};
use crate::change::undo::undo;
use crate::change::{
    Answer, Change, Command, Decision, DeleteReason, DropReason, Event, Expected, HostPatch,
    Outcome, Rejection, Reply, batch, followed, twins,
};
use crate::failover::{self, FailoverRejection};
use crate::host::{Host, HostFields, HostId};
use crate::projection::Projection;
use crate::retention::{Retention, retire_scheduled};
use crate::snapshot::rollback::roll_back;
use crate::snapshot::schedule::is_scheduled;
use crate::snapshot::{Difference, Label, MANUAL, SnapshotId};
use crate::trust::{self, MemberNames};
use crate::value::{Hostname, Revision, Role, Stamp};
use crate::{localhost, record, reservation};

/// Decides which change `command` makes to `hosts`.
///
/// `stamp.fingerprint` is the fingerprint of the whole request, normally [`Command::fingerprint`]. A request that was
/// answered before gets the same answer; the command is not evaluated again. The change carries the later of `stamp.at`
/// and the last applied stamp.
///
/// # Errors
/// A [`Rejection`] if the rules do not allow it.
pub fn decide(hosts: &Projection, command: &Command, stamp: Stamp) -> Result<Decision, Rejection> {
    decide_within(hosts, command, stamp, &Retention::default())
}

/// As [`decide`], with the retention of this leader. Deletions of old snapshots and history become events of the
/// change, so nodes with another configuration apply the same.
///
/// # Errors
/// As [`decide`].
pub fn decide_within(
    hosts: &Projection,
    command: &Command,
    stamp: Stamp,
    retention: &Retention,
) -> Result<Decision, Rejection> {
    let reach = Reach {
        may_move: matches!(command, Command::Moving(_)),
        takes_wildcards: command.takes_wildcards_along(),
    };
    decide_moving(hosts, stamp, retention, reach, |stamp| {
        draft(hosts, command, stamp, retention)
    })
}

/// The rows that a request changes besides its own.
#[derive(Copy, Clone, Default)]
pub(crate) struct Reach {
    /// Whether the followed names that it edits may move to the cluster.
    pub(crate) may_move: bool,
    /// Whether wildcards change with their hosts.
    pub(crate) takes_wildcards: bool,
}

/// As [`decide_moving`], for a request that changes only its own rows.
pub(crate) fn decide_with<E: From<Rejection>>(
    hosts: &Projection,
    stamp: Stamp,
    retention: &Retention,
    draft: impl FnOnce(&Stamp) -> Result<Drafted, E>,
) -> Result<Decision, E> {
    decide_moving(hosts, stamp, retention, Reach::default(), draft)
}

/// Decides a request with the result of `draft`, unless the request was answered before. Adds the events of the
/// retention and checks that `hosts` accepts the change. Only an admin may add a target, by whichever command: every
/// node sends probes to it. The same holds for a change of a reservation. A token with a domain changes only names in it.
/// A name that follows a resolver is edited there, or moves to the cluster with [`Reach::may_move`].
pub(crate) fn decide_moving<E: From<Rejection>>(
    hosts: &Projection,
    mut stamp: Stamp,
    retention: &Retention,
    reach: Reach,
    draft: impl FnOnce(&Stamp) -> Result<Drafted, E>,
) -> Result<Decision, E> {
    if let Some(answer) = hosts.repeated_answer(&stamp.by, &stamp.request, &stamp.fingerprint)? {
        return Ok(Decision::Answered(answer.clone()));
    }
    // This comes before `draft`: if the command was already applied, its own effects would reject it.
    hosts.check_remembered(&stamp.by, &stamp.request, stamp.since)?;
    stamp.at = stamp.at.max(hosts.last_stamp());

    let Draft {
        mut events,
        reply,
        expected,
    } = match draft(&stamp)? {
        Drafted::Change(draft) => draft,
        Drafted::Nothing(outcome) => {
            return Ok(Decision::Unchanged(Answer {
                revision: hosts.revision(),
                outcome,
            }));
        }
    };
    retention.limit_snapshots(hosts, &mut events);
    events.extend(retention.keep_history(hosts, stamp.settled_time()));
    let mut change = Change {
        events,
        reply,
        expected,
        stamp,
    };
    let mut planned = plan_replacing_automatic(hosts, &mut change)?;
    if reach.takes_wildcards && twins::take_wildcards_along(hosts, &mut change, &planned) {
        planned = plan_replacing_automatic(hosts, &mut change)?;
    }
    if !matches!(change.reply, Reply::RolledBack(_) | Reply::Undone(_)) {
        localhost::check(&planned.touched).map_err(Rejection::from)?;
    }
    trust::check_domain(hosts, &change, &planned)?;
    let needed_move = followed::needed_move(hosts, &change, &planned);
    if let Some((needed, _)) = &needed_move {
        needed.add_to(&mut change, &planned);
        planned = plan_replacing_automatic(hosts, &mut change)?;
        trust::check_domain(hosts, &change, &planned)?;
    }
    if let Some(target) = planned.failover.new_target
        && change.stamp.by.role != Role::Admin
    {
        let address = target.address;
        return Err(Rejection::from(FailoverRejection::NeedsAdmin { address }).into());
    }
    if change.stamp.by.role != Role::Admin && !matches!(change.reply, Reply::Expired(_)) {
        reservation::check_kept(&planned.touched).map_err(Rejection::from)?;
    }
    // This comes last, so that nobody is asked about a change that would fail.
    match needed_move {
        Some((_, rejection)) if !reach.may_move => Err(Rejection::from(rejection).into()),
        _ => Ok(Decision::Commit(change)),
    }
}

/// Plans `change`, and adds the events by which [automatic](HostFields::is_automatic) hosts yield the names that it needs.
fn plan_replacing_automatic(hosts: &Projection, change: &mut Change) -> Result<Plan, Rejection> {
    let requested = change.events.len();
    let planned = plan_deleting_automatic(hosts, change)?;
    let deleted = change.events.len() - requested;
    if deleted == 0 {
        return Ok(planned);
    }

    // That plan shows which names are needed. A host with further names stays.
    let mut events = Vec::new();
    for deletion in change.events.drain(..deleted) {
        if let Event::HostDeleted { old, .. } = &deletion
            && let Some(rest) = untaken_part(old, &planned)
        {
            events.extend(update_events(old, &rest));
        } else {
            events.push(deletion);
        }
    }
    events.append(&mut change.events);
    change.events = events;
    plan(hosts, hosts.next_revision(), change)
}

/// `host` without the names that `planned` gives to other hosts at its address.
fn untaken_part(host: &Host, planned: &Plan) -> Option<HostFields> {
    host.without_names(&|name: &Hostname| {
        let mut others = planned.touched.values().flat_map(|row| &row.after);
        others.any(|other| other.data == host.data && other.names().any(|held| held == name))
    })
}

/// Plans `change`, and puts the deletions of the automatic hosts that are in its way before its events.
fn plan_deleting_automatic(hosts: &Projection, change: &mut Change) -> Result<Plan, Rejection> {
    let mut replaced = 0;
    loop {
        let planned = plan(hosts, hosts.next_revision(), change);
        let Err(Rejection::Duplicate { existing: id, .. }) = planned else {
            return planned;
        };
        let Some(host) = hosts.host(id).filter(|host| host.is_automatic()) else {
            return planned;
        };
        let is_changed = change.events.iter().any(|event| event.host() == Some(id));
        if is_changed || replaced == REPLACED_AUTOMATIC_MAX {
            return planned;
        }

        let reason = DeleteReason::Requested;
        let old = Arc::clone(host);
        change
            .events
            .insert(0, Event::HostDeleted { id, reason, old });
        replaced += 1;
    }
}

/// Each replaced host costs another plan of the whole change. Version 0.7 has made two or three for each machine.
const REPLACED_AUTOMATIC_MAX: usize = 32;

fn draft(
    hosts: &Projection,
    command: &Command,
    stamp: &Stamp,
    retention: &Retention,
) -> Result<Drafted, Rejection> {
    Ok(match command {
        Command::AddHost(host) => add(hosts, host, stamp),
        Command::AddExpiring { host, lifetime } => {
            add(hosts, &lifetime.given_to(host, stamp.time()), stamp)
        }
        Command::Expire => expire(hosts, stamp.settled_time().map(all_until)),
        Command::Undo { revision, partial } => undo(hosts, *revision, *partial)?,
        Command::UpdateHost {
            id,
            patch,
            expected,
        } => update(find(hosts, *id)?, patch, *expected, stamp)?,
        Command::DeleteHost { id, expected } => delete(find(hosts, *id)?, *expected)?,
        Command::ImportHosts {
            rows,
            mode,
            delete_all,
            records,
        } => import(hosts, rows, records.as_ref(), *mode, *delete_all, stamp)?,
        Command::IfUnchanged { since, import } => {
            match &**import {
                Command::Edits(edits) => batch::check_names_unchanged(hosts, edits, *since)?,
                _ => batch::check_unchanged(hosts, *since)?,
            }
            draft(hosts, import, stamp, retention)?
        }
        Command::Moving(edit) => draft(hosts, edit, stamp, retention)?,
        Command::Edits(edits) => batch::draft(hosts, edits, stamp)?,
        Command::CreateSnapshot { name, trigger } => {
            let id = new_snapshot_id(hosts, stamp);
            let trigger = trigger.clone().unwrap_or_else(|| Label::own(MANUAL));
            let mut events = if is_scheduled(&trigger, &stamp.by) {
                retire_scheduled(hosts)
            } else {
                if !trigger.is_before_change() {
                    retention.check_snapshot_room(hosts)?;
                }
                retention.retire_snapshots(hosts, &trigger, stamp.settled_time(), None)
            };
            events.push(Event::SnapshotCreated {
                id,
                name: name.clone(),
                trigger,
            });
            unconditional(events, Reply::SnapshotCreated(id))
        }
        Command::DeleteSnapshot { id } => {
            let id = *id;
            if hosts.snapshot(id).is_none() {
                return Err(Rejection::SnapshotNotFound { id });
            }
            let reason = DropReason::Requested;
            let events = vec![Event::SnapshotDeleted { id, reason }];
            unconditional(events, Reply::SnapshotDeleted(id))
        }
        Command::RollBack { to } => roll_back(hosts, *to, stamp, retention)?,
        Command::Withdraw => unconditional(Vec::new(), Reply::Withdrawn),
        Command::Trust(command) => trust::draft(hosts, command, &MemberNames::new(), stamp)?,
        Command::Failover(command) => failover::draft(hosts, command, &[], &[], stamp)?,
        Command::FailoverWithout {
            command,
            sites,
            waiting,
        } => failover::draft(hosts, command, sites, waiting, stamp)?,
        Command::FailoverIf {
            command,
            sites,
            expected,
        } => {
            expected.check(hosts, command)?;
            failover::draft(hosts, command, sites, &[], stamp)?
        }
        Command::Judge(judgements) => failover::judge(hosts, judgements, stamp)?,
        Command::Rejoin(rejoin) => failover::rejoin(rejoin, stamp)?,
        Command::UpdateNames(names) => crate::dynamic_update::draft(hosts, names, stamp)?,
        Command::Record(command) => record::draft(hosts, command, stamp)?,
    })
}

/// The result of a command, before the stamp and the checks.
pub(crate) enum Drafted {
    Change(Draft),
    Nothing(Outcome),
}

/// A change without its stamp.
pub(crate) struct Draft {
    pub(crate) events: Vec<Event>,
    pub(crate) reply: Reply,
    pub(crate) expected: Vec<Expected>,
}

/// A change without expectations.
pub(crate) const fn unconditional(events: Vec<Event>, reply: Reply) -> Drafted {
    Drafted::Change(Draft {
        events,
        reply,
        expected: Vec::new(),
    })
}

/// The first id of this change that is free.
pub(crate) fn new_snapshot_id(hosts: &Projection, stamp: &Stamp) -> SnapshotId {
    // There are at most 1000 snapshots, so one of the first ids is free.
    let mut ids = (0..).map(|n| SnapshotId::nth(stamp.at, stamp.seed, n));
    let free = ids.find(|id| hosts.snapshot(*id).is_none());
    free.expect("of 2^32 ids, no more than a thousand are taken")
}

fn add(hosts: &Projection, host: &HostFields, stamp: &Stamp) -> Drafted {
    let id = NewIds::new(hosts, stamp).next_id();
    Drafted::Change(Draft {
        events: vec![Event::HostCreated {
            id,
            fields: host.normalised(),
        }],
        reply: Reply::Added(id),
        expected: Vec::new(),
    })
}

pub(crate) fn update(
    host: &Arc<Host>,
    patch: &HostPatch,
    expected: Option<Revision>,
    stamp: &Stamp,
) -> Result<Drafted, Rejection> {
    let id = host.id;
    expected.map_or(Ok(()), |version| check_version(host, version))?;
    if patch.site.is_some() {
        failover::in_one_list(host)?;
    }
    let mut fields = patch.applied_to(host).normalised();
    if let Some(lifetime) = patch.lifetime {
        fields = lifetime.given_to(&fields, stamp.time());
    }
    record::check_update(host, &fields)?;
    if let Some(place) = host.failover().filter(|_| fields.enabled && !host.enabled) {
        let place = Some(place.healthy_from(stamp.at));
        fields.policy = failover::with_failover(fields.policy.as_deref(), place);
    }
    let events = update_events(host, &fields);
    if events.is_empty() {
        return Ok(Drafted::Nothing(Outcome::Updated(Arc::clone(host))));
    }
    Ok(Drafted::Change(Draft {
        events,
        reply: Reply::Updated(id),
        // Fields without a difference have no event. Only the expected version ensures that they are still equal when
        // the change is applied.
        expected: vec![Expected {
            id,
            version: host.version,
        }],
    }))
}

pub(crate) fn delete(host: &Arc<Host>, expected: Option<Revision>) -> Result<Drafted, Rejection> {
    let id = host.id;
    expected.map_or(Ok(()), |version| check_version(host, version))?;
    Ok(Drafted::Change(Draft {
        events: vec![Event::HostDeleted {
            id,
            reason: DeleteReason::Requested,
            old: Arc::clone(host),
        }],
        reply: Reply::Deleted(id),
        expected: expectation(id, expected),
    }))
}

/// The host with this id. Records have commands of their own, so that earlier clients never get one.
fn find(hosts: &Projection, id: HostId) -> Result<&Arc<Host>, Rejection> {
    let host = hosts.host(id).filter(|host| !host.is_record());
    host.ok_or(Rejection::NotFound { id })
}

fn expectation(id: HostId, expected: Option<Revision>) -> Vec<Expected> {
    let expected = expected.map(|version| Expected { id, version });
    expected.into_iter().collect()
}

/// The events that turn `before` into `after`. `created` makes the event of a new host.
pub(crate) fn difference_events(
    Difference { before, after }: Difference,
    created: impl FnOnce(Arc<Host>) -> Event,
) -> Vec<Event> {
    match (before, after) {
        (None, Some(new)) => vec![created(new)],
        (Some(old), Some(new)) => update_events(&old, &new.fields),
        (Some(old), None) => vec![Event::HostDeleted {
            id: old.id,
            reason: DeleteReason::Requested,
            old,
        }],
        (None, None) => Vec::new(),
    }
}

/// The events that give `host` the fields of `wanted`, in a fixed order.
pub(crate) fn update_events(host: &Host, wanted: &HostFields) -> Vec<Event> {
    let id = host.id;
    // No event has the data of a record, so the row is replaced under its id.
    if host.is_record() && host.data != wanted.data {
        let (old, reason) = (Arc::new(host.clone()), DeleteReason::Requested);
        let fields = wanted.clone();
        let host = Arc::new(Host { fields, ..*host });
        let deleted = Event::HostDeleted { id, reason, old };
        return vec![deleted, Event::HostRestored { host }];
    }
    let HostFields {
        data,
        hostname,
        aliases,
        tags,
        comment,
        enabled,
        policy,
        ttl,
        expires,
        mac,
    } = wanted.clone();
    let mut events = Vec::new();
    if let (Some(old), Some(new)) = (host.address(), data.address())
        && old != new
    {
        events.push(Event::IpAddressChanged { id, old, new });
    }
    if host.hostname != hostname {
        events.push(Event::HostnameChanged {
            id,
            old: host.hostname.clone(),
            new: hostname,
        });
    }
    if host.aliases != aliases {
        events.push(Event::AliasesModified {
            id,
            old: host.aliases.clone(),
            new: aliases,
        });
    }
    if host.comment != comment {
        events.push(Event::CommentUpdated {
            id,
            old: host.comment.clone(),
            new: comment,
        });
    }
    if host.tags != tags {
        events.push(Event::TagsModified {
            id,
            old: host.tags.clone(),
            new: tags,
        });
    }
    if host.policy != policy {
        events.push(Event::PolicyChanged {
            id,
            old: host.policy.clone(),
            new: policy,
        });
    }
    if host.ttl != ttl {
        let (old, new) = (host.ttl, ttl);
        events.push(Event::TtlChanged { id, old, new });
    }
    if host.expires != expires {
        let (old, new) = (host.expires, expires);
        events.push(Event::ExpiryChanged { id, old, new });
    }
    if host.mac != mac {
        let (old, new) = (host.mac, mac);
        events.push(Event::MacChanged { id, old, new });
    }
    match (host.enabled, enabled) {
        (false, true) => events.push(Event::HostEnabled { id }),
        (true, false) => events.push(Event::HostDisabled { id }),
        _ => {}
    }
    events
}

/// The host ids of one change: counted up from its seed, without those in use.
pub(crate) struct NewIds<'a> {
    hosts: &'a Projection,
    stamp: &'a Stamp,
    next: u32,
}

impl<'a> NewIds<'a> {
    pub(crate) const fn new(hosts: &'a Projection, stamp: &'a Stamp) -> Self {
        Self {
            hosts,
            stamp,
            next: 0,
        }
    }

    pub(crate) fn next_id(&mut self) -> HostId {
        loop {
            let id = HostId::nth(self.stamp.at, self.stamp.seed, self.next);
            // The limits on rows and hosts prevent an overflow.
            self.next = self.next.wrapping_add(1);
            if self.hosts.host(id).is_none() {
                return id;
            }
        }
    }
}
