//! Turns the queued edits into one change of the hosts, and says which edits it leaves out.
//!
//! The edits of each name are tried on a copy of the hosts, by the leader's own rules. So a refused name holds back no
//! other one, and a new address is never taken without the deletion of the old one.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use hosts::error_chain::chain;
use hosts::{
    Actor, ActorName, Address, Command, Host, HostEdit, Hostname, Projection, Rejection, RequestId,
    Revision, Role, Stamp, decide, preview,
};

use crate::merge::entries_of;
use crate::{Edit, Entries, Entry, Verb, host_edits};

/// What becomes of a queue.
#[derive(Debug, Default)]
pub struct Plan {
    /// The change to commit with the editor role; may be empty.
    pub edits: Vec<HostEdit>,
    /// These edits stay in the queue.
    pub refusals: Vec<Refusal>,
    /// Offers of names that the cluster has or had. The caller saves and discards them.
    pub declined: Entries,
    /// Aliases that end with their host, although their rows were not deleted. The caller saves them.
    pub suspended: Entries,
    /// The entries of a mass deletion. The caller discards their edits, so that the rows return.
    pub restored: Entries,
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
    /// The entries of all refusals.
    pub fn refused(&self) -> Entries {
        entries_of(self.refusals.iter().flat_map(|refusal| &refusal.edits))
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
        let plain = host
            .names()
            .filter(move |name| management(hosts, name).is_none());
        plain.filter_map(move |name| {
            Some(Entry {
                name: name.to_string(),
                value: host.address()?.to_string(),
            })
        })
    })
}

/// Plans the change for a `queue`. `first_names` are those of the last [`Reading`](crate::Reading).
pub fn plan(hosts: &Projection, queue: &[Edit], first_names: &BTreeMap<Entry, String>) -> Plan {
    let mut plan = Plan {
        restored: mass_deletion(hosts, queue),
        ..Plan::default()
    };
    let known = LazyCell::new(|| known_names(hosts));
    let mut by_name = BTreeMap::<_, Vec<Edit>>::new();
    for edit in queue {
        let Edit { verb, entry, .. } = edit;
        let is_present = holder(hosts, entry).is_some_and(|host| host.enabled);
        let is_done = is_present != (*verb == Verb::Delete);
        if is_done || plan.restored.contains(entry) {
            continue;
        }
        if *verb == Verb::Offer && known.contains(entry.name.as_str()) {
            plan.declined.insert(entry.clone());
        } else {
            by_name.entry(&entry.name).or_default().push(edit.clone());
        }
    }

    let mut groups = Vec::from_iter(by_name.into_values());
    groups.sort_by_cached_key(|edits| Turn::of(hosts, edits, first_names));
    let mut after = hosts.clone();
    for mut edits in groups {
        edits.sort_by_key(|edit| edit.verb);
        match edit_name(&after, &edits, first_names) {
            Ok(edited) => after = edited,
            Err(refusal) => plan.refusals.push(refusal),
        }
    }
    let differences = after.changed_since(hosts);
    plan.edits = differences
        .iter()
        .filter_map(host_edits::combined)
        .collect();
    if !differences.is_empty() {
        plan.suspended = suspended(hosts, &after, queue);
    }
    plan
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

/// The deleted entries of the names that would disappear, if these are too many.
fn mass_deletion(hosts: &Projection, queue: &[Edit]) -> Entries {
    let (deletions, additions): (Vec<_>, Vec<_>) =
        queue.iter().partition(|edit| edit.verb == Verb::Delete);
    let deleted = entries_of(deletions);
    if deleted.len() <= DELETED_NAMES_MAX {
        return Entries::new();
    }

    let (mut gone, kept): (Entries, Entries) =
        listed(hosts).partition(|entry| deleted.contains(entry));
    let names = BTreeSet::from_iter(gone.union(&kept).map(|entry| &entry.name)).len();
    let added = entries_of(additions);
    let staying = BTreeSet::from_iter(kept.union(&added).map(|entry| &entry.name));
    gone.retain(|entry| !staying.contains(&entry.name));
    let gone_names = BTreeSet::from_iter(gone.iter().map(|entry| &entry.name)).len();
    if gone_names <= DELETED_NAMES_MAX.max(names / 2) {
        gone.clear();
    }
    gone
}

/// The names that have an address or a CNAME, or had one in the history.
fn known_names(hosts: &Projection) -> BTreeSet<&str> {
    let changes = hosts
        .history()
        .filter_map(|change| change.differences.as_deref());
    let former = changes
        .flatten()
        .filter_map(|difference| difference.before.as_ref());
    let rows = former.chain(hosts.by_id().values());
    rows.filter(|row| row.data.kind().gives_address() && !row.data.is_wildcard())
        .flat_map(|row| row.names())
        .map(Hostname::as_str)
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
                || holder(hosts, entry).is_some_and(|host| host.hostname.as_str() != entry.name)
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

    // First with all rights, which gives the command for an admin.
    let mut after = hosts.clone();
    for Edit { verb, entry, .. } in edits {
        let (address, name) = parse(entry).map_err(impossible)?;
        let first_name = first_names
            .get(entry)
            .and_then(|name| Hostname::parse(name).ok());
        let step = match verb {
            Verb::Delete => host_edits::delete(&after, address, &name),
            Verb::Add | Verb::Offer => host_edits::add(&after, address, &name, first_name.as_ref()),
        };
        after =
            tried(&after, step, Role::Admin).map_err(|rejection| impossible(chain(&rejection)))?;
    }

    let differences = after.changed_since(hosts);
    let forbidden = |why| refusal(why, host_edits::command(&differences));
    let touched = differences
        .iter()
        .flat_map(|difference| difference.before.iter().chain(&difference.after));
    for name in touched.flat_map(|host| host.names()) {
        if let Some(why) = management(hosts, name) {
            return Err(forbidden(format!("{name} {why}")));
        }
    }
    let combined = differences
        .iter()
        .filter_map(host_edits::combined)
        .collect();
    tried(hosts, combined, Role::Editor).map_err(|rejection| forbidden(chain(&rejection)))
}

/// Why a list neither shows nor changes a name.
fn management(hosts: &Projection, name: &Hostname) -> Option<&'static str> {
    hosts.named(name).into_iter().find_map(|host| {
        if host.applied_by().is_some() {
            Some("belongs to a file of `apply`")
        } else if host.policy.is_some() {
            Some("has a failover or a site")
        } else {
            host.expires.map(|_| "has an expiry time")
        }
    })
}

/// The hosts after a caller with this role has made these edits.
pub(crate) fn tried(
    hosts: &Projection,
    edits: Vec<HostEdit>,
    role: Role,
) -> Result<Projection, Rejection> {
    let command = Command::Edits(edits);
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
    Ok(preview(hosts, &decide(hosts, &command, stamp)?)?.hosts)
}

fn holder<'a>(hosts: &'a Projection, entry: &Entry) -> Option<&'a Host> {
    let (address, name) = parse(entry).ok()?;
    host_edits::holder(hosts, address, &name)
}

fn parse(Entry { name, value }: &Entry) -> Result<(Address, Hostname), String> {
    let address = Address::parse(value).map_err(|error| error.to_string())?;
    let name = Hostname::parse(name).map_err(|error| error.to_string())?;
    Ok((address, name))
}

/// So many names can be deleted at once even if they are more than half of all.
const DELETED_NAMES_MAX: usize = 5;
