//! What an added or a deleted row does to the hosts.
//!
//! A list shows only names and addresses, and a user changes an address by deleting one row and adding another. So a
//! host with further fields is disabled instead of deleted, and keeps them for its next address.

use hosts::shell::{Shell, Task};
use hosts::{
    Address, Aliases, Difference, Host, HostEdit, HostFields, HostPatch, Hostname, Projection,
};

/// The edits for an added row. `first_name` is the name before `name` in that row.
pub(crate) fn add(
    hosts: &Projection,
    address: Address,
    name: &Hostname,
    first_name: Option<&Hostname>,
) -> Vec<HostEdit> {
    let new = HostEdit::Add(HostFields::new(address, name.clone()));
    if let Some(host) = holder(hosts, address, name) {
        if host.enabled || host.hostname == *name {
            return vec![enable_at(host, address)];
        }
        return vec![set_aliases(host, host.aliases.without(name)), new];
    }
    if let [host] = of_family(hosts, address, name).as_slice()
        && !host.enabled
    {
        return vec![enable_at(host, address)];
    }
    if let Some(host) = first_name.and_then(|first| holder(hosts, address, first))
        && host.enabled
        && let Ok(aliases) = Aliases::new(host.aliases.iter().chain([name]).cloned().collect())
    {
        return vec![set_aliases(host, aliases)];
    }
    vec![new]
}

/// The edits for a deleted row.
pub(crate) fn delete(hosts: &Projection, address: Address, name: &Hostname) -> Vec<HostEdit> {
    let Some(host) = holder(hosts, address, name).filter(|host| host.enabled) else {
        return Vec::new();
    };
    if host.hostname != *name {
        return vec![set_aliases(host, host.aliases.without(name))];
    }
    if is_bare(host) {
        return vec![remove(host)];
    }

    let mut others = of_family(hosts, address, name);
    others.retain(|other| other.enabled && other.id != host.id);
    // The user has added the new address first.
    if let [other] = others.as_slice()
        && is_bare(other)
        && other.version > host.version
        && let Some(new) = other.address()
    {
        return vec![remove(other), enable_at(host, new)];
    }
    vec![disable(host)]
}

/// The edit with the effect of several from [`add`] and [`delete`] on one host. It fails if that host has changed.
pub(crate) fn combined(difference: &Difference) -> Option<HostEdit> {
    match (&difference.before, &difference.after) {
        (None, None) => None,
        (None, Some(new)) => Some(HostEdit::Add(new.fields.clone())),
        (Some(old), None) => Some(remove(old)),
        (Some(old), Some(new)) => {
            let patch = HostPatch {
                address: new.address(),
                record: new.record().cloned(),
                aliases: Some(new.aliases.clone()),
                enabled: Some(new.enabled),
                ..HostPatch::default()
            };
            Some(update(old, patch))
        }
    }
}

/// The command line with the same effect as the edits of one name.
pub(crate) fn command(differences: &[Difference]) -> String {
    let mut ordered = Vec::from_iter(differences);
    // A host can get an address only after another one has given it up.
    ordered.sort_by_key(|difference| (difference.after.is_some(), difference.before.is_none()));
    let commands = ordered.into_iter().filter_map(arguments).map(|line| {
        let words = Vec::from_iter(line.split(' '));
        Shell::default().spell(Task::Run(&words))
    });
    Vec::from_iter(commands).join(" && ")
}

fn arguments(Difference { before, after }: &Difference) -> Option<String> {
    let Some(old) = before else {
        let new = after.as_ref()?;
        return Some(format!(
            "host add --name {} --ip {} --additional",
            new.hostname,
            new.address()?
        ));
    };
    let host = format!("{}@{}", old.hostname, old.address()?);
    let Some(new) = after else {
        return Some(format!("host delete {host}"));
    };

    let mut line = format!("host update {host}");
    if new.data != old.data {
        line += &format!(" --ip {}", new.address()?);
    }
    if new.enabled != old.enabled {
        line += if new.enabled {
            " --enable"
        } else {
            " --disable"
        };
    }
    for (flag, with, without) in [("add", new, old), ("remove", old, new)] {
        for alias in &with.aliases {
            if !without.aliases.as_slice().contains(alias) {
                line += &format!(" --{flag}-alias {alias}");
            }
        }
    }
    Some(line)
}

fn holder<'a>(hosts: &'a Projection, address: Address, name: &Hostname) -> Option<&'a Host> {
    hosts.host(hosts.owner(address, name)?).map(AsRef::as_ref)
}

/// The hosts with this hostname and the IP version of `address`.
fn of_family<'a>(hosts: &'a Projection, address: Address, name: &Hostname) -> Vec<&'a Host> {
    let is_alike = |other: Address| other.ip().is_ipv4() == address.ip().is_ipv4();
    let named = hosts.named(name).into_iter().map(|host| &**host);
    named
        .filter(|host| host.hostname == *name && host.address().is_some_and(is_alike))
        .collect()
}

/// Whether a row shows all that the user has given this host. Migrations have tagged the hosts that several resolvers had.
pub(crate) fn is_bare(host: &Host) -> bool {
    let bare = HostFields {
        tags: host.tags.clone(),
        ..HostFields::new(host.data.clone(), host.hostname.clone())
    };
    host.fields == bare && host.tags.iter().all(hosts::Tag::is_claim)
}

fn enable_at(host: &Host, address: Address) -> HostEdit {
    let patch = HostPatch {
        address: Some(address),
        enabled: Some(true),
        ..HostPatch::default()
    };
    update(host, patch)
}

pub(crate) fn disable(host: &Host) -> HostEdit {
    let patch = HostPatch {
        enabled: Some(false),
        ..HostPatch::default()
    };
    update(host, patch)
}

fn set_aliases(host: &Host, aliases: Aliases) -> HostEdit {
    let patch = HostPatch {
        aliases: Some(aliases),
        ..HostPatch::default()
    };
    update(host, patch)
}

pub(crate) const fn update(host: &Host, patch: HostPatch) -> HostEdit {
    HostEdit::Update {
        id: host.id,
        patch,
        expected: Some(host.version),
    }
}

pub(crate) const fn remove(host: &Host) -> HostEdit {
    HostEdit::Delete {
        id: host.id,
        expected: Some(host.version),
    }
}
