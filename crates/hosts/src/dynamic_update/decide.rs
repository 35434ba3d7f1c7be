//! Checks the prerequisites of an update, and turns its operations into events.

use crate::sort;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{
    KeyObstacle, NameSet, NameUpdate, Operation, Prerequisite, UpdateFault, UpdateRejection,
};
use crate::change::decide::{Drafted, NewIds, unconditional, update_events};
use crate::change::{DeleteReason, EditCounts, Event, Outcome, Rejection, Reply};
use crate::host::{Host, HostFields};
use crate::projection::Projection;
use crate::projection::line_order::{lines_of, place};
use crate::record::{Data, RecordName, RecordType, Ttl};
use crate::trust::{KeyName, TrustRejection};
use crate::value::{Stamp, Tag, Tags};

/// The events and the reply of `update`. No event says that a name is absent, so the leader decides only while no change
/// that may affect the update is in flight.
pub(crate) fn draft(
    hosts: &Projection,
    update: &NameUpdate,
    stamp: &Stamp,
) -> Result<Drafted, Rejection> {
    let key = KeyName::of(&stamp.by).filter(|_| !hosts.is_revoked(&stamp.by));
    let key = key.ok_or_else(|| TrustRejection::Revoked {
        identity: stamp.by.clone(),
    })?;
    let mut names = Names {
        hosts,
        by_name: BTreeMap::new(),
    };
    names.check(&update.prerequisites)?;
    for operation in &update.operations {
        names.apply(operation, &key)?;
    }
    let mut edit = Edit {
        hosts,
        tag: key.tag(),
        ids: NewIds::new(hosts, stamp),
        events: Vec::new(),
        counts: EditCounts::default(),
    };
    for (name, Name { stored, sets }) in &names.by_name {
        for (kind, set) in sets {
            let events_before = edit.events.len();
            edit.change(name, stored, *kind, set);
            if edit.events.len() > events_before
                && KeyObstacle::of_set(stored, Some(*kind), &edit.tag).is_some()
            {
                return Err(rejected(name, UpdateFault::NotOwned));
            }
        }
    }
    Ok(match edit.events.is_empty() {
        true => Drafted::Nothing(Outcome::Edited(edit.counts)),
        false => unconditional(edit.events, Reply::Edited(edit.counts)),
    })
}

/// The names that an update has looked at, after its operations so far.
struct Names<'a> {
    hosts: &'a Projection,
    by_name: BTreeMap<RecordName, Name<'a>>,
}

struct Name<'a> {
    /// Its rows before the update, also the disabled ones.
    stored: Vec<&'a Arc<Host>>,
    sets: BTreeMap<RecordType, Set>,
}

/// The enabled rows of one name and type.
#[derive(Default)]
struct Set {
    data: BTreeSet<Data>,
    /// That of the last addition.
    ttl: Option<Ttl>,
}

impl<'a> Names<'a> {
    fn get(&mut self, name: &RecordName) -> &mut Name<'a> {
        let hosts = self.hosts;
        self.by_name.entry(name.clone()).or_insert_with(|| {
            let stored = hosts.stored_at(name);
            let mut sets = BTreeMap::<_, Set>::new();
            for row in stored.iter().filter(|row| row.enabled) {
                let set = sets.entry(row.data.kind()).or_default();
                set.data.insert(row.data.clone());
            }
            Name { stored, sets }
        })
    }

    /// Checks the prerequisites in the order of RFC 2136, section 3.2: the values come last.
    fn check(&mut self, prerequisites: &[Prerequisite]) -> Result<(), Rejection> {
        let mut listed = BTreeMap::<_, BTreeSet<Data>>::new();
        for prerequisite in prerequisites {
            let (NameSet { name, kind }, must_exist) = match prerequisite {
                Prerequisite::Exists(set) => (set, true),
                Prerequisite::Absent(set) => (set, false),
                Prerequisite::Has(hostname, data) => {
                    let set = (NameSet::of(hostname, data).name, data.kind());
                    listed.entry(set).or_default().insert(data.clone());
                    continue;
                }
            };
            let exists = self.get(name).has(|it| kind.is_none_or(|kind| it == kind));
            let fault = match (exists, kind) {
                _ if exists == must_exist => continue,
                (true, None) => UpdateFault::NameInUse,
                (false, None) => UpdateFault::NameNotInUse,
                (true, Some(_)) => UpdateFault::SetExists,
                (false, Some(_)) => UpdateFault::SetDiffers,
            };
            return Err(rejected(name, fault));
        }
        for ((name, kind), data) in listed {
            let set = self.get(&name).sets.get(&kind);
            if set.is_none_or(|set| set.data != data) {
                return Err(rejected(&name, UpdateFault::SetDiffers));
            }
        }
        Ok(())
    }

    fn apply(&mut self, operation: &Operation, key: &KeyName) -> Result<(), Rejection> {
        let NameSet { name, kind } = operation.set();
        if !key.covers(name.hostname.as_str()) {
            return Err(rejected(&name, UpdateFault::OutsideDomain));
        }
        let name = self.get(&name);
        let sets = name.sets.iter_mut();
        let sets = sets.filter(|(it, _)| kind.is_none_or(|kind| **it == kind));
        match operation {
            Operation::Add(_, data, ttl) => name.add(data, *ttl),
            Operation::Delete(_, data) => sets.for_each(|(_, set)| _ = set.data.remove(data)),
            Operation::DeleteSet(_) => sets.for_each(|(_, set)| set.data.clear()),
        }
        Ok(())
    }
}

impl Name<'_> {
    /// Whether it has rows of a type that fits.
    fn has(&self, fits: impl Fn(RecordType) -> bool) -> bool {
        let mut sets = self.sets.iter();
        sets.any(|(kind, set)| fits(*kind) && !set.data.is_empty())
    }

    fn add(&mut self, data: &Data, ttl: Ttl) {
        let is_cname = data.kind() == RecordType::CNAME;
        let mut disabled = self.stored.iter().filter(|row| !row.enabled);
        if self.has(|kind| (kind == RecordType::CNAME) != is_cname)
            || disabled.any(|row| row.data == *data)
        {
            return;
        }
        let set = self.sets.entry(data.kind()).or_default();
        if is_cname {
            set.data.clear();
        }
        set.data.insert(data.clone());
        set.ttl = Some(ttl);
    }
}

/// The events of an update.
struct Edit<'a> {
    hosts: &'a Projection,
    /// That of the key.
    tag: Tag,
    ids: NewIds<'a>,
    events: Vec<Event>,
    counts: EditCounts,
}

impl Edit<'_> {
    /// Turns the enabled rows of one type among `stored` into `set`. A host that loses its address gets a new one, if
    /// there is one: it keeps its tags and comment, and mostly its id.
    fn change(&mut self, name: &RecordName, stored: &[&Arc<Host>], kind: RecordType, set: &Set) {
        let old = stored.iter().copied();
        let old = old.filter(|row| row.enabled && row.data.kind() == kind);
        let known = sort::set(old.clone().map(|row| &row.data));
        let mut new = set.data.iter().filter(|data| !known.contains(data));
        for row in old {
            let data = match set.data.get(&row.data) {
                None if !row.is_record() => new.next(),
                kept => kept,
            };
            match data {
                Some(data) if self.overtakes(row, data) => {
                    self.delete(row);
                    self.create(HostFields {
                        data: data.clone(),
                        ttl: set.ttl.or(row.ttl),
                        ..row.fields.clone()
                    });
                }
                Some(data) => self.update(row, data, set.ttl),
                None => self.delete(row),
            }
        }
        for data in new {
            self.create(HostFields {
                tags: Tags::new(vec![self.tag.clone()]).expect("one tag is not too many"),
                ttl: set.ttl,
                ..HostFields::new(data.clone(), name.hostname.clone())
            });
        }
    }

    /// Whether `row` would move to a line before a host that the key does not own, and so could take its reverse name. A
    /// new host comes last.
    fn overtakes(&self, row: &Host, data: &Data) -> bool {
        let address = data.address().filter(|_| row.data != *data);
        address.is_some_and(|address| {
            lines_of(self.hosts, address).any(|other| {
                !other.tags.as_slice().contains(&self.tag)
                    && place(self.hosts, row) < place(self.hosts, other)
            })
        })
    }

    fn create(&mut self, fields: HostFields) {
        match fields.is_record() {
            true => self.counts.records.created += 1,
            false => self.counts.created += 1,
        }
        let id = self.ids.next_id();
        self.events.push(Event::HostCreated { id, fields });
    }

    fn update(&mut self, row: &Host, data: &Data, ttl: Option<Ttl>) {
        let wanted = HostFields {
            data: data.clone(),
            ttl: ttl.filter(|ttl| *ttl != self.hosts.ttl(row)).or(row.ttl),
            ..row.fields.clone()
        };
        let events = update_events(row, &wanted);
        match row.is_record() {
            _ if events.is_empty() => {}
            true => self.counts.records.updated += 1,
            false => self.counts.updated += 1,
        }
        self.events.extend(events);
    }

    fn delete(&mut self, row: &Arc<Host>) {
        self.events.push(Event::HostDeleted {
            id: row.id,
            reason: DeleteReason::Requested,
            old: Arc::clone(row),
        });
        match row.is_record() {
            true => self.counts.records.deleted += 1,
            false => self.counts.deleted += 1,
        }
    }
}

fn rejected(name: &RecordName, fault: UpdateFault) -> Rejection {
    let name = name.clone();
    Rejection::Update(UpdateRejection { name, fault })
}
