//! Turns the queued edits into one change of the hosts, and says which edits it leaves out.
//!
//! The edits of each name are tried on a copy of the hosts, by the leader's own rules. So a refused name holds back no
//! other one, and a new address is never taken without the deletion of the old one.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use hosts::error_chain::chain;
use hosts::{
    Actor, ActorName, Command, DeletionGuard, Difference, Host, HostEdit, HostFields, Hostname,
    Origin, Projection, Rejection, RequestId, Revision, Role, Stamp, decide, preview,
};

use crate::complete::{CNAMES_MAX, lacks_target};
use crate::merge::entries_of;
use crate::{Edit, Entries, Entry, Verb, host_edits, lease_rows, record_edits};

/// What becomes of a queue.
#[derive(Debug, Default)]
pub struct Plan {
    /// The change to commit with the editor role; may be empty.
    pub edits: Vec<HostEdit>,
    /// These edits stay in the queue.
    pub refusals: Vec<Refusal>,
    /// Refused deletions in a [complete](crate::complete) list, with the additions that replace them. They leave the
    /// queue, so that the former rows return.
    pub returned: Vec<Refusal>,
    /// Offers of names that the cluster has or had. The caller saves and discards them.
    pub declined: Entries,
    /// Added rows for names that mean another machine on each machine, such as `localhost`. They stay in the queue, and
    /// so in their list, without a report.
    pub local: Entries,
    /// The rows of names that also have a static lease. Their edits change no answer.
    pub of_leases: Entries,
    /// Those of them that stay in the queue for the next change.
    pub postponed: Entries,
    /// Aliases that end with their host, although their rows were not deleted. The caller saves them.
    pub suspended: Entries,
    /// The entries of a mass deletion. The caller discards their edits, so that the rows return.
    pub restored: Entries,
    /// A new CNAME of a complete list that leads to no address, with the warning about it.
    pub warning: Option<(Entry, String)>,
}

/// The edits of one name that a list may not make.
#[derive(Clone, Debug)]
pub struct Refusal {
    pub edits: Vec<Edit>,
    pub why: String,
    /// The command line with which an admin makes them; empty if nobody can.
    pub command: String,
}

impl Plan {
    /// The entries whose edits stay in the queue: those of all refusals, and the local and the postponed ones.
    pub fn refused(&self) -> Entries {
        let mut entries = entries_of(self.refusals.iter().flat_map(|refusal| &refusal.edits));
        entries.extend(self.local.union(&self.postponed).cloned());
        entries
    }
}

/// The entries of the enabled hosts that a list may change, without those of block lists.
pub fn listed(hosts: &Projection) -> impl Iterator<Item = Entry> {
    let is_blocking = |host: &Host| {
        host.address()
            .is_some_and(|address| address.ip().is_unspecified())
    };
    let enabled = hosts
        .hosts()
        .filter(move |host| host.enabled && !is_blocking(host));
    enabled.flat_map(move |host| {
        let plain = host.names().filter(move |name| {
            management(hosts.named(name)).is_none()
                || (host.followed_from().is_some() && lease_rows::has_row(host, name))
        });
        let published = plain.filter(move |name| !host.takes_localhost(name));
        published.filter_map(move |name| {
            Some(Entry {
                name: name.to_string(),
                value: host.address()?.to_string(),
            })
        })
    })
}

/// Plans the change for a `queue`. `first_names` are those of the last [`Reading`](crate::Reading).
pub fn plan(hosts: &Projection, queue: &[Edit], first_names: &BTreeMap<Entry, String>) -> Plan {
    let restored = mass_deletion(listed(hosts), queue);
    let accepted = queue.iter().filter(|edit| !restored.contains(&edit.entry));
    let (of_leases, others): (Vec<_>, Vec<_>) = accepted
        .cloned()
        .partition(|edit| lease_rows::lease_of(hosts, edit).is_some());

    let mut plan = plan_among(hosts, &others, first_names, listed(hosts));
    plan.restored.extend(restored);
    plan.of_leases = entries_of(&of_leases);
    // A leader of version 0.10 rejects a new tag of a followed host, which must hold back no other edit.
    if plan.edits.is_empty() {
        let (edits, refusals) = lease_rows::plan(hosts, &of_leases);
        plan.edits = edits;
        plan.refusals.extend(refusals);
    } else {
        plan.postponed = plan.of_leases.clone();
    }
    plan
}

/// Whether an enabled host or record has this entry.
pub fn is_in_cluster(hosts: &Projection, entry: &Entry) -> bool {
    holder(hosts, entry).is_some_and(|host| host.enabled)
}

/// As [`plan`], for a list that has `shown` these entries.
pub(crate) fn plan_among(
    hosts: &Projection,
    queue: &[Edit],
    first_names: &BTreeMap<Entry, String>,
    shown: impl Iterator<Item = Entry>,
) -> Plan {
    let mut plan = Plan {
        restored: mass_deletion(shown, queue),
        ..Plan::default()
    };
    let known = LazyCell::new(|| known_names(hosts));
    let mut by_name = BTreeMap::<_, Vec<Edit>>::new();
    for edit in queue {
        let Edit { verb, entry, .. } = edit;
        let is_done = is_in_cluster(hosts, entry) != (*verb == Verb::Delete);
        if is_done || plan.restored.contains(entry) {
            continue;
        }
        let name = (
            entry.name.starts_with("*."),
            entry.name.trim_start_matches("*."),
        );
        if *verb != Verb::Delete && hosts_formats::is_local_name(&entry.name) {
            plan.local.insert(entry.clone());
        } else if *verb == Verb::Offer && known.contains(&name) {
            plan.declined.insert(entry.clone());
        } else {
            by_name.entry(&entry.name).or_default().push(edit.clone());
        }
    }

    let mut groups = Vec::from_iter(by_name.into_values());
    groups.sort_by_cached_key(|edits| Turn::of(hosts, edits, first_names));
    let mut after = hosts.clone();
    for pass in 1..=CNAMES_MAX {
        for mut edits in std::mem::take(&mut groups) {
            edits.sort_by_key(|edit| edit.verb);
            match edit_name(&after, &edits, first_names) {
                Ok(edited) => after = edited,
                // A later name may be its target.
                Err(_) if pass < CNAMES_MAX && edits.iter().any(|edit| edit.entry.is_cname()) => {
                    groups.push(edits)
                }
                Err(refusal) => plan.refusals.push(refusal),
            }
        }
    }
    let mut differences = after.changed_since(hosts);
    sort_new_hosts(&mut differences, queue);
    plan.edits = differences
        .iter()
        .filter_map(host_edits::combined)
        .collect();
    if !differences.is_empty() {
        plan.suspended = suspended(hosts, &after, queue);
    }
    plan
}

/// Puts new hosts in the order of the `queue`, because the oldest host of an address gives its reverse name, as the first
/// row of a list does. Changed and deleted rows come before them, and new records after them.
fn sort_new_hosts(differences: &mut [Difference], queue: &[Edit]) {
    let positions = BTreeMap::from_iter(queue.iter().map(|edit| &edit.entry).zip(0..));
    differences.sort_by_cached_key(|difference| {
        let (None, Some(new)) = (&difference.before, &difference.after) else {
            return None;
        };
        let entry = new.address().map(|address| Entry {
            name: new.hostname.to_string(),
            value: address.to_string(),
        });
        let position = entry.and_then(|entry| positions.get(&entry).copied());
        Some(position.unwrap_or(queue.len()))
    });
}

/// The entries whose names leave the list without an edit of their own.
fn suspended(before: &Projection, after: &Projection, queue: &[Edit]) -> Entries {
    let edited = entries_of(queue);
    let staying = BTreeSet::from_iter(listed(after).map(|entry| entry.name));
    listed(before)
        .filter(|entry| !staying.contains(&entry.name) && !edited.contains(entry))
        .collect()
}

/// The former entries of the aliases that have returned with their host after `since`, at any address.
pub fn resumed(hosts: &Projection, since: Revision) -> Entries {
    let newest_first = hosts.history().rev();
    let changes = newest_first
        .take_while(|change| change.revision > since)
        .filter_map(|change| change.differences.as_deref());

    let mut entries = Entries::new();
    for difference in changes.flatten() {
        if let Some(former) = &difference.before
            && !former.enabled
            && let Some(address) = former.address()
            && let Some(host) = hosts.host(former.id)
            && host.enabled
        {
            entries.extend(host.aliases.iter().map(|alias| Entry {
                name: alias.to_string(),
                value: address.to_string(),
            }));
        }
    }
    entries
}

/// The deleted entries that no added one replaces, if too many names would disappear.
fn mass_deletion(shown: impl Iterator<Item = Entry>, queue: &[Edit]) -> Entries {
    let (deletions, additions): (Vec<_>, Vec<_>) =
        queue.iter().partition(|edit| edit.verb == Verb::Delete);
    let deleted = entries_of(deletions);
    if !DeletionGuard::NAMES.holds(deleted.len(), 0) {
        return Entries::new();
    }

    let (mut gone, kept): (Entries, Entries) = shown.partition(|entry| deleted.contains(entry));
    let names = BTreeSet::from_iter(gone.union(&kept).map(|entry| &entry.name)).len();
    let added = entries_of(additions);
    let replaced = BTreeSet::from_iter(added.iter().map(|entry| &entry.name));
    gone.retain(|entry| !replaced.contains(&entry.name));
    let staying = BTreeSet::from_iter(kept.iter().map(|entry| &entry.name));
    let touched = BTreeSet::from_iter(gone.iter().map(|entry| &entry.name));
    let gone_names = touched.difference(&staying).count();
    if !DeletionGuard::NAMES.holds(gone_names, names - gone_names) {
        gone.clear();
    }
    gone
}

/// The names that have an address or a CNAME, or had one in the history, each after whether it is a wildcard.
pub(crate) fn known_names(hosts: &Projection) -> BTreeSet<(bool, &str)> {
    // The undo of a migration has left its names to the resolver again.
    let changes = hosts
        .history()
        .filter(|change| hosts.origin_at(change.revision) != Some(Origin::Migration))
        .filter_map(|change| change.differences.as_deref());
    let former = changes
        .flatten()
        .filter_map(|difference| difference.before.as_ref());
    let rows = former.chain(hosts.by_id().values());
    rows.filter(|row| row.data.kind().gives_address())
        .flat_map(|row| {
            row.names()
                .map(|name| (row.data.is_wildcard(), name.as_str()))
        })
        .collect()
}

/// The order of names in one change. An alias follows its host to a new address, unless it was deleted before.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    DeletedAlias,
    Hostname,
    Alias,
}

impl Turn {
    fn of(hosts: &Projection, edits: &[Edit], first_names: &BTreeMap<Entry, String>) -> Self {
        let is_alias = |Edit { entry, .. }: &Edit| {
            first_names.contains_key(entry)
                || holder(hosts, entry)
                    .is_some_and(|host| !host.is_record() && host.hostname.as_str() != entry.name)
        };
        if !edits.iter().any(is_alias) {
            Self::Hostname
        } else if edits.iter().all(|edit| edit.verb == Verb::Delete) {
            Self::DeletedAlias
        } else {
            Self::Alias
        }
    }
}

/// The hosts after the edits of one name.
fn edit_name(
    hosts: &Projection,
    edits: &[Edit],
    first_names: &BTreeMap<Entry, String>,
) -> Result<Projection, Refusal> {
    let refusal = |why, command| Refusal {
        edits: edits.to_vec(),
        why,
        command,
    };
    let impossible = |why| refusal(why, String::new());

    // The leader's rejection would advise `--move`, which no list has.
    for Edit { entry, .. } in edits {
        let name = parse(entry).map_err(impossible)?.name();
        let mut followed = hosts.stored_at(&name);
        followed.retain(|row| row.followed_from().is_some());
        if let Some(why) = management(followed) {
            return Err(impossible(format!("{name} {why}")));
        }
    }

    // First with all rights, which gives the command for an admin.
    let mut after = hosts.clone();
    for Edit { verb, entry, .. } in edits {
        let row = parse(entry).map_err(impossible)?;
        // Nobody has asked for this CNAME in the cluster, where it would take the address of its name from other resolvers.
        if *verb == Verb::Offer && lacks_target(&after, entry) {
            return Err(impossible(format!(
                "its target {} is not in the cluster",
                entry.value
            )));
        }
        let first_name = first_names
            .get(entry)
            .and_then(|name| Hostname::parse(name).ok());
        let step = match (verb, row.address()) {
            (Verb::Delete, Some(address)) => host_edits::delete(&after, address, &row.hostname),
            (Verb::Delete, None) => Vec::from_iter(record_edits::delete(&after, &row)),
            (_, address) => {
                record_edits::replace_cname(&after, &row).unwrap_or_else(|| match address {
                    Some(address) => {
                        host_edits::add(&after, address, &row.hostname, first_name.as_ref())
                    }
                    None => vec![record_edits::add(&after, &row)],
                })
            }
        };
        after =
            tried(&after, step, Role::Admin).map_err(|rejection| impossible(chain(&rejection)))?;
    }

    let differences = after.changed_since(hosts);
    let forbidden = |why| refusal(why, host_edits::command(&differences));
    let touched = differences
        .iter()
        .flat_map(|difference| difference.before.iter().chain(&difference.after));
    for name in touched
        .flat_map(|row| row.record_sets())
        .map(|set| set.name)
    {
        if let Some(why) = management(hosts.stored_at(&name)) {
            return Err(forbidden(format!("{name} {why}")));
        }
    }
    let combined = differences
        .iter()
        .filter_map(host_edits::combined)
        .collect();
    tried(hosts, combined, Role::Editor).map_err(|rejection| forbidden(chain(&rejection)))
}

/// Why no list changes the name with these rows.
pub(crate) fn management(mut rows: Vec<&Arc<Host>>) -> Option<String> {
    rows.retain(|row| row.data.kind().gives_address());
    rows.into_iter().find_map(|host| {
        if let Some(resolver) = host.followed_from() {
            let kind = if host.mac.is_some() {
                "a static lease"
            } else {
                "an entry"
            };
            Some(format!("lives in {kind} of {resolver}: edit it there"))
        } else if host.applied_by().is_some() {
            Some("belongs to a file of `apply`".to_owned())
        } else if host.policy.is_some() {
            Some("has a failover or a site".to_owned())
        } else {
            host.expires.map(|_| "has an expiry time".to_owned())
        }
    })
}

/// The hosts after a caller with this role has made these edits.
pub(crate) fn tried(
    hosts: &Projection,
    edits: Vec<HostEdit>,
    role: Role,
) -> Result<Projection, Rejection> {
    tried_command(hosts, &Command::Edits(edits), role)
}

/// As [`tried`], for any command.
pub(crate) fn tried_command(
    hosts: &Projection,
    command: &Command,
    role: Role,
) -> Result<Projection, Rejection> {
    let revision = hosts.revision().get();
    let name = ActorName::parse("shared-list").expect("it has only letters and a hyphen");
    let stamp = Stamp {
        at: hosts.last_stamp(),
        clock: None,
        by: Actor { role, name },
        from: None,
        request: RequestId::parse(&format!("trial-{revision}")).expect("it is short and plain"),
        since: None,
        fingerprint: command.fingerprint(),
        // A new host must not get the id of one that an earlier trial has deleted.
        seed: u128::from(revision) << 16,
    };
    Ok(preview(hosts, &decide(hosts, command, stamp)?)?.hosts)
}

pub(crate) fn holder<'a>(hosts: &'a Projection, entry: &Entry) -> Option<&'a Host> {
    record_edits::holder(hosts, &parse(entry).ok()?)
}

pub(crate) fn parse(Entry { name, value }: &Entry) -> Result<HostFields, String> {
    let kind = match value.parse() {
        Ok(IpAddr::V4(_)) => "A",
        Ok(IpAddr::V6(_)) => "AAAA",
        Err(_) => "CNAME",
    };
    HostFields::parse_record(name, kind, value).map_err(|error| chain(&error))
}
