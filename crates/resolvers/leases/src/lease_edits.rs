//! Carries a user's edit of a DHCP server's own static lease over to the host that had the same reservation (ADR 60).
//!
//! An edit is a difference from the [`Base`], so an unchanged entry never changes a host. No host is added or deleted.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use dnsmasq::{HostEntry, Word};
use hosts::failover::Site;
use hosts::{
    Actor, Address, Aliases, Command, DeletionGuard, Host, HostEdit, HostPatch, Hostname, Mac,
    Projection, Rejection, RequestId, Stamp, decide, preview,
};
use serde::{Deserialize, Serialize};

use crate::dhcp_settings::DhcpSettings;
use crate::lines::label;

/// The entries of one server before the edits.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Base {
    /// A host that was moved or renamed after this revision does not follow: that change may be newer than the edit.
    pub revision: u64,
    pub entries: BTreeSet<String>,
}

/// One server before and after the edits.
pub struct Edited<'a> {
    pub base: &'a Base,
    pub settings: &'a DhcpSettings<'a>,
    pub site: Option<&'a Site>,
    /// The devices whose reservations end with their entries. For the others, the cluster takes over.
    pub deletable: &'a BTreeSet<Mac>,
    /// The author of the change; an admin.
    pub author: &'a Actor,
}

/// What becomes of the edits.
#[derive(Debug)]
pub struct Plan {
    /// The change to commit; may be empty.
    pub edits: Vec<HostEdit>,
    /// The entries of the next base. It keeps the former entry of a host that cannot follow, so a correction still counts.
    pub entries: BTreeSet<String>,
}

impl Edited<'_> {
    /// Plans the change of the newest `hosts`. Each of its edits fails if its host changes meanwhile.
    pub fn plan(&self, hosts: &Projection) -> Plan {
        let mut plan = Plan {
            edits: Vec::new(),
            entries: self.settings.entries().map(str::to_owned).collect(),
        };
        let mut steps = self.steps(hosts, &plan.entries);
        let deletions = steps.iter().filter(|step| step.is_deletion()).count();
        if DeletionGuard::NAMES.holds(deletions, plan.entries.len()) {
            steps.retain(|step| !step.is_deletion());
        }

        // Two devices can swap their addresses only together. Otherwise, a rejected step must not hold back the others.
        let all = steps.iter().filter_map(|step| step.edits.clone()).flatten();
        let is_valid = self.tried(hosts, all.collect()).is_ok();
        let mut after = hosts.clone();
        for step in steps {
            if let Some(edits) = step.edits {
                if is_valid {
                    plan.edits.extend(edits);
                    continue;
                }
                if let Ok(changed) = self.tried(&after, edits.clone()) {
                    after = changed;
                    plan.edits.extend(edits);
                    continue;
                }
            }
            if let Some(new) = step.new {
                plan.entries.insert(step.old.to_owned());
                plan.entries.remove(new);
            }
        }
        plan
    }

    /// One step for each entry that is not among the `present` ones any more, and whose reservation a host has.
    fn steps(&self, hosts: &Projection, present: &BTreeSet<String>) -> Vec<Step<'_>> {
        let is_added = |entry: &&str| !self.base.entries.contains(*entry);
        let added = self.settings.entries().filter(is_added);
        let added = Vec::from_iter(added.filter_map(StaticLease::parse));
        let gone = self
            .base
            .entries
            .iter()
            .filter(|entry| !present.contains(*entry));

        let mut steps = Vec::new();
        let mut addresses = BTreeSet::new();
        for old in gone.filter_map(|entry| StaticLease::parse(entry)) {
            let address = Address::new(old.address.into());
            let at_address = hosts.hosts_between(address, address, None);
            let followers =
                Vec::from_iter(at_address.filter(|host| self.follows(hosts, host, &old)));
            let Some(mac) = followers.first().and_then(|host| host.mac) else {
                continue;
            };
            // A change may name each host only once.
            if !addresses.insert(address) {
                continue;
            }

            let new = old.successor(mac, &added);
            let is_possible = match new {
                Some(new) => {
                    !self.settings.is_outside(new.address)
                        && !self.settings.is_of_no_device(new.address)
                }
                None => {
                    self.deletable.contains(&mac)
                        && self.settings.same_entry(mac, old.address).is_none()
                }
            };
            let edits = followers
                .iter()
                .filter_map(|host| edit(hosts, host, &old, new));
            steps.push(Step {
                old: old.text,
                new: new.map(|new| new.text),
                edits: is_possible.then(|| edits.collect()),
            });
        }
        steps
    }

    /// Whether `host`, which has the address of `old`, stands for that entry.
    fn follows(&self, hosts: &Projection, host: &Host, old: &StaticLease<'_>) -> bool {
        host.reservation()
            .is_some_and(|(mac, _)| old.macs.contains(&mac))
            && (host.site().is_none() || host.site() == self.site)
            && host.applied_by().is_none()
            && !was_changed(hosts, host, self.base.revision)
    }

    /// The hosts after these edits, by the leader's own rules.
    fn tried(&self, hosts: &Projection, edits: Vec<HostEdit>) -> Result<Projection, Rejection> {
        let command = Command::Edits(edits);
        let request = format!("trial-{}", hosts.revision());
        let stamp = Stamp {
            at: hosts.last_stamp(),
            clock: None,
            by: self.author.clone(),
            from: None,
            request: RequestId::parse(&request).expect("it is short and plain"),
            since: None,
            fingerprint: command.fingerprint(),
            seed: 0,
        };
        Ok(preview(hosts, &decide(hosts, &command, stamp)?)?.hosts)
    }
}

/// The edit of one entry.
struct Step<'a> {
    old: &'a str,
    new: Option<&'a str>,
    /// `None` if its hosts stay as they are.
    edits: Option<Vec<HostEdit>>,
}

impl Step<'_> {
    const fn is_deletion(&self) -> bool {
        self.new.is_none() && self.edits.is_some()
    }
}

/// An entry that always gives one IPv4 address to certain devices.
struct StaticLease<'a> {
    text: &'a str,
    /// Not empty.
    macs: Vec<Mac>,
    address: Ipv4Addr,
    /// The first label of its name, in lower case.
    label: Option<String>,
}

impl<'a> StaticLease<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let entry = HostEntry(text);
        let macs = Vec::from_iter(entry.fields().filter_map(Mac::parse_observed));
        let is_of_devices = macs
            .iter()
            .all(|mac| Mac::from_octets(mac.octets()).is_ok());
        if macs.is_empty()
            || !is_of_devices
            || entry.has(Word::Ignore)
            || entry.has(Word::Condition)
        {
            return None;
        }
        let names = entry.fields().filter(|field| Word::of(field) == Word::Name);
        Some(Self {
            text,
            macs,
            address: entry.address()?,
            label: names.last().map(|name| label(name).to_ascii_lowercase()),
        })
    }

    /// Whether `name` of `host` is the label of this entry, alone or as that host's first name with a domain.
    fn gives(&self, name: &Hostname, host: &Host) -> bool {
        let is_full = |name: &&Hostname| name.as_str().contains('.');
        Some(name.first_label()) == self.label.as_deref()
            && (!is_full(&name) || host.names().find(is_full) == Some(name))
    }

    /// The entry that this one has become. The name counts most, so that it leads to the device that has it now.
    fn successor<'b, 'c>(
        &self,
        mac: Mac,
        added: &'b [StaticLease<'c>],
    ) -> Option<&'b StaticLease<'c>> {
        let has_name = |new: &StaticLease<'_>| new.label == self.label && self.label.is_some();
        let has_only_new_mac =
            |new: &StaticLease<'_>| new.label == self.label && new.address == self.address;
        added
            .iter()
            .filter(|new| has_name(new) || new.macs.contains(&mac) || has_only_new_mac(new))
            .max_by_key(|new| {
                (
                    has_name(new),
                    new.macs.contains(&mac),
                    new.address == self.address,
                )
            })
    }
}

/// Whether `host` had a reservation after `revision`, and then got another one or other names, as by an undo.
fn was_changed(hosts: &Projection, host: &Host, revision: u64) -> bool {
    let newest_first = hosts.history().rev();
    let mut updates = newest_first
        .take_while(|change| change.revision.get() > revision)
        .filter_map(|change| change.difference(host.id))
        .filter_map(|difference| difference.before.as_ref().zip(difference.after.as_ref()));
    updates.any(|(before, after)| {
        let has_lost_name = before
            .names()
            .any(|name| after.names().all(|kept| kept != name));
        before.reservation().is_some()
            && (before.reservation() != after.reservation() || has_lost_name)
    })
}

/// The edit of `host` for an entry that has become `new`, or is deleted; `None` if nothing changes.
fn edit(
    hosts: &Projection,
    host: &Host,
    old: &StaticLease<'_>,
    new: Option<&StaticLease<'_>>,
) -> Option<HostEdit> {
    let mut patch = HostPatch::default();
    if let Some(new) = new {
        patch = renaming(hosts, host, old, new).unwrap_or_default();
        patch.address = Some(Address::new(new.address.into()));
        if host.mac.is_some_and(|mac| !new.macs.contains(&mac)) {
            patch.mac = Some(new.macs.first().copied());
        }
    } else if host.names().all(|name| old.gives(name, host)) && !host.is_of_node() {
        patch.enabled = Some(false);
    } else {
        patch.mac = Some(None);
    }

    (patch.applied_to(host) != host.fields).then_some(HostEdit::Update {
        id: host.id,
        patch,
        expected: Some(host.version),
    })
}

/// Gives the names with the old label the new one; `None` if an entry has no name, or a new name is invalid or taken.
fn renaming(
    hosts: &Projection,
    host: &Host,
    old: &StaticLease<'_>,
    new: &StaticLease<'_>,
) -> Option<HostPatch> {
    let (old_label, new_label) = old.label.as_deref().zip(new.label.as_deref())?;
    let renamed = |name: &Hostname| {
        if !old.gives(name, host) {
            return Some(name.clone());
        }
        let name = Hostname::parse(&name.as_str().replacen(old_label, new_label, 1)).ok()?;
        hosts.named(&name).is_empty().then_some(name)
    };
    let aliases = host.aliases.iter().map(renamed).collect::<Option<_>>()?;
    Some(HostPatch {
        hostname: Some(renamed(&host.hostname)?),
        aliases: Some(Aliases::new(aliases).expect("the list has not grown")),
        ..HostPatch::default()
    })
}
