//! The tag of a name that was also typed in another resolver than its home. That resolver inherits the name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hosts::{FollowedFrom, Host, HostEdit, HostFields, Owner, Projection, Tag, Tags};

use crate::claims::rows_of;
use crate::edits::retag;
use crate::entries::Entries;
use crate::keys::{EntryName, keys};
use crate::last_edit::{LastEdits, Typed};
use crate::plan::Follower;

/// `tags` with those of the heirs of `row`, apart from `owner`.
pub(crate) fn with_heirs(tags: Tags, row: &Host, owner: &Owner) -> Tags {
    let own = owner.also_tag();
    with(tags, row.also_in().filter(|tag| **tag != own).cloned())
}

/// The edit by which `owner` leaves the first name of `row` to its heirs, if it has some. They add their own aliases.
pub(crate) fn bequest(row: &Host, owner: &Owner) -> Option<HostEdit> {
    let plain = row.tags_without_owner();
    let tags = with_heirs(plain.clone(), row, owner);
    if tags == plain {
        return None;
    }
    let first = row.without_names(&|name| *name != row.hostname)?;
    if first == row.fields {
        return Some(retag(row, tags));
    }
    let fields = HostFields { tags, ..first };
    Some(HostEdit::Replace { id: row.id, fields })
}

/// The edit that releases `row` from its resolver, so that only `owner` takes it.
pub(crate) fn reserve(row: &Host, owner: &Owner) -> HostEdit {
    retag(row, with(row.tags_without_owner(), [owner.also_tag()]))
}

/// The edits that give the tag of `owner` to the rows of other resolvers that were `typed` here, and take it from each row
/// that none of the `live` names equals. A row that the `last` edits still have to change stays reserved.
pub(crate) fn tag_edits(
    live: &[&EntryName<'_>],
    typed: &BTreeSet<String>,
    last: &LastEdits<'_>,
    hosts: &Projection,
    follower: Follower<'_>,
) -> Vec<HostEdit> {
    let owner = follower.owner;
    let reserved = last.typed.iter().flat_map(|typed| &typed.rows);
    let mut kept = BTreeSet::from_iter(reserved.map(|row| row.id));
    let mut wanted = BTreeSet::new();
    for name in live {
        let is_equal = |row: &&Host| {
            let is_elsewhere = row.followed_from().is_some() && !row.is_owned_by(owner);
            is_elsewhere && row.hostname == name.set.name.hostname && name.equals(row)
        };
        let rows = hosts.stored_at(&name.set.name).into_iter();
        for row in rows.map(|row| &**row).filter(is_equal) {
            kept.insert(row.id);
            wanted.extend(typed.contains(&name.key).then_some(row.id));
        }
    }

    let own = owner.also_tag();
    let mut edits = Vec::new();
    for row in hosts.hosts().chain(hosts.records()) {
        let is_lost = row.is_also_in(owner) && !kept.contains(&row.id);
        let tags = if is_lost && follower.is_settled {
            without(row, |tag| *tag == own)
        } else if wanted.contains(&row.id) {
            with(row.tags.clone(), [own.clone()])
        } else {
            continue;
        };
        if tags != row.tags {
            edits.push(retag(row, tags));
        }
    }
    edits
}

/// For each typed CNAME that another resolver has as an alias of the same host, the tag of that resolver by the key. Such a
/// name moves here, because an alias has no tags, and its former home must inherit it.
pub(crate) fn of_aliases(last: &LastEdits<'_>) -> BTreeMap<String, String> {
    let mut heirs = BTreeMap::new();
    for Typed { name, rows, .. } in &last.typed {
        let target = name.entry.fields.cname_target();
        let has_target = |row: &&&Host| row.names().any(|own| Some(own) == target.as_ref());
        let home = match rows
            .iter()
            .find(has_target)
            .and_then(|row| row.followed_from())
        {
            Some(FollowedFrom::Node(node)) => Owner::of_resolver(node),
            Some(FollowedFrom::Router(router)) => Owner::of_router(router),
            None => continue,
        };
        heirs.insert(name.key.clone(), home.also_tag().to_string());
    }
    heirs
}

/// The edits that give the `own` rows the tags which [`of_aliases`] has found.
pub(crate) fn owed_tags(heirs: &BTreeMap<String, String>, own: &[&Host]) -> Vec<HostEdit> {
    let mut edits = Vec::new();
    if heirs.is_empty() {
        return edits;
    }
    for row in own {
        let owed = keys(row).filter_map(|key| Tag::parse(heirs.get(&key)?).ok());
        let tags = with(row.tags.clone(), owed);
        if tags != row.tags {
            edits.push(retag(row, tags));
        }
    }
    edits
}

/// The edits that take all rows from the resolvers that `is_gone` selects, as their home and as an heir.
pub fn release_all(hosts: &Projection, is_gone: impl Fn(&str) -> bool) -> Vec<HostEdit> {
    release_among(hosts.hosts().chain(hosts.records()), is_gone)
}

/// As [`release_all`], for these `rows`.
pub fn release_among<'a>(
    rows: impl Iterator<Item = &'a Arc<Host>>,
    is_gone: impl Fn(&str) -> bool,
) -> Vec<HostEdit> {
    let mut edits = Vec::new();
    for row in rows {
        let is_gone_heir = |tag: &Tag| tag.also_in().is_some_and(&is_gone);
        if row.followed_from().is_some() && row.applied_by().is_some_and(&is_gone) {
            edits.push(retag(row, row.tags_without_owner()));
        } else if row.tags.iter().any(is_gone_heir) {
            edits.push(retag(row, without(row, is_gone_heir)));
        }
    }
    edits
}

/// The keys of the `loaded` entries that a `draft` of the files has lost, although another resolver keeps their names.
/// The resolver of `owner` needs those rows before it loads the draft.
pub fn departing(
    loaded: &Entries,
    draft: &Entries,
    hosts: &Projection,
    owner: &Owner,
) -> BTreeSet<String> {
    let drafted = draft
        .rows
        .iter()
        .flat_map(|entry| entry.fields.record_sets());
    let drafted = BTreeSet::from_iter(drafted);
    let stays = |row: &Host| !row.is_owned_by(owner) || row.also_in().next().is_some();
    let mut names = EntryName::all(loaded);
    names.retain(|name| {
        let rows = rows_of(hosts, &name.set);
        !drafted.contains(&name.set) && rows.iter().any(|row| stays(row) && name.equals(row))
    });
    names.into_iter().map(|name| name.key).collect()
}

/// The keys of the `own` hosts that have an heir. A record is left out, because dnsmasq does not start with a CNAME twice.
pub(crate) fn pasted_hosts(own: &[&Host]) -> BTreeSet<String> {
    let is_pasted = |row: &&&Host| !row.is_record() && row.also_in().next().is_some();
    let pasted = own.iter().filter(is_pasted);
    pasted.flat_map(|row| keys(row)).collect()
}

/// A row with the maximum of tags gets no further one.
fn with(tags: Tags, further: impl IntoIterator<Item = Tag>) -> Tags {
    let mut all = tags.as_slice().to_vec();
    all.extend(
        further
            .into_iter()
            .filter(|tag| !tags.as_slice().contains(tag)),
    );
    Tags::new(all).unwrap_or(tags)
}

fn without(row: &Host, is_dropped: impl Fn(&Tag) -> bool) -> Tags {
    let kept = row.tags.iter().filter(|tag| !is_dropped(tag)).cloned();
    Tags::new(kept.collect()).expect("the list has not grown")
}
