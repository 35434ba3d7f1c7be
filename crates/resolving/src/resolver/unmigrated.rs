//! Reports the names that the user's files give to this resolver, and that the cluster lacks.

use super::{Machine, ResolverCheck};
use crate::sharing::OwnNames;
use diagnosis::dns::UNMIGRATED_NAMES_MAX;
use dns::View;
use dns::compare::Compared;
use dns::own_lines::{Claim, OwnLine};
use dnsmasq::{Settings, Target, Value};
use hosts::{Address, Data, Hostname, Names, Projection, RecordName, RecordType};
use publish::unbound::settings::Settings as UnboundSettings;
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::task::JoinError;

impl ResolverCheck {
    /// Never returns, unless a thread panics.
    pub(super) async fn follow_unmigrated(
        &self,
        machine: &Machine,
        files_read: &Notify,
    ) -> Result<(), JoinError> {
        let comparer = &self.comparer;
        let mut unbound = UnboundLines::default();
        let mut examined: Option<(Arc<[OwnLine]>, Names, OwnNames)> = None;
        loop {
            files_read.notified().await;
            let Some(written) = self.written.borrow().clone() else {
                continue;
            };
            let mut lines = Arc::clone(&comparer.queries.own_lines.lock());
            if let Some(places) = machine.unbound.clone() {
                unbound = run_blocking(comparer.work, move || unbound.updated(&places)).await?;
                lines = Arc::clone(&unbound.lines);
            }
            let of_adguard = match &machine.adguard_names {
                Some(names) => names.borrow().clone(),
                None => Some(Arc::default()),
            };
            if let Some((known_lines, known_names, known_of_adguard)) = &examined
                && *known_of_adguard == of_adguard
                && Arc::ptr_eq(known_lines, &lines)
                && known_names.is_clone_of(&written.names)
            {
                continue;
            }
            examined = Some((
                Arc::clone(&lines),
                written.names.clone(),
                of_adguard.clone(),
            ));
            let has_unread_names = of_adguard.is_none();
            self.note_address_lines().await?;

            let (applied, view) = comparer.cluster_view().await?;
            let found = comparer.settings.borrow().clone();
            let own_name = comparer.machine.clone();
            let second_file = comparer.second_file.clone();
            let address = machine.address;
            // Pi-hole answers its host name without a line. In a container, that is not the name of the machine.
            let mut of_machine = comparer.own_names();
            of_machine.retain(|name| machine.container.is_none() && name.as_str() != "pi.hole");
            let leases = Arc::clone(&comparer.leases.borrow());
            let find = move || {
                // The hosts file of a followed resolver lacks its own names.
                let names = Names::of(view.visible());
                let of_user = lines
                    .iter()
                    .filter(|line| second_file.as_deref() != Some(&*line.place.file));
                of_machine.extend(
                    of_user
                        .clone()
                        .filter_map(|line| machine_name(line, &own_name, address?)),
                );
                let outdated = outdated(&of_machine, address, &applied.projection);
                let unclaimed = unclaimed(of_machine, address, &applied.projection, &leases);
                let mut machine_names = missing(unclaimed, &names, &view);
                machine_names.extend(outdated);

                let mut entries: Vec<_> = of_user
                    .filter(|line| !is_of_lease(line))
                    .filter_map(|line| entry_of_line(&line.name, line.claim, &own_name))
                    .collect();
                if let Some(found) = found {
                    entries.extend(wildcards(&found.settings));
                }
                for (name, address) in of_adguard.as_deref().unwrap_or_default() {
                    let cname = Claim::Record(Some(RecordType::CNAME));
                    entries.extend(entry(
                        name,
                        address.map_or(cname, Claim::Address),
                        &own_name,
                    ));
                }
                (missing(entries, &names, &view), machine_names)
            };
            let (names, machine_names) = run_blocking(comparer.work, find).await?;
            self.state.send_modify(|state| {
                state.unmigrated_names = names;
                state.machine_names = machine_names;
                state.has_unread_names = has_unread_names;
            });
        }
    }
}

/// The user's lines about any name. The writer of the local data reads only those about names of the cluster.
#[derive(Default)]
struct UnboundLines {
    lines: Arc<[OwnLine]>,
    source: Option<UnboundSettings>,
}

impl UnboundLines {
    /// Blocks on files.
    fn updated(self, places: &publish::unbound::Places) -> Self {
        if self.source.iter().any(|source| !source.is_changed()) {
            return self;
        }
        let mut source = UnboundSettings::read_mounted(&places.settings, &places.mounts, None);
        Self {
            lines: std::mem::take(&mut source.lines).into(),
            source: Some(source),
        }
    }
}

/// A name, with its address if it has one.
pub(crate) type Entry = (RecordName, Option<IpAddr>);

fn is_of_lease(line: &OwnLine) -> bool {
    let file = line.place.file.file_name().unwrap_or_default();
    file.to_string_lossy().starts_with("odhcpd")
}

/// `None` for a line that blocks a name, or that the system writes about the machine itself.
fn entry(name: &str, claim: Claim, machine: &str) -> Option<Entry> {
    let label = first_label(name);
    let is_about_machine = label.eq_ignore_ascii_case(first_label(machine))
        || label == "localhost"
        || label.starts_with("ip6-")
        || name == "pi.hole";
    if is_about_machine {
        return None;
    }
    let address = match claim {
        Claim::Address(ip) if is_of_device(ip) => Some(ip),
        Claim::Record(Some(kind)) if kind != RecordType::PTR => None,
        Claim::Address(_) | Claim::Record(_) | Claim::Domain => return None,
    };
    Some((name.parse().ok()?, address))
}

/// As [`entry`], for a line of a file. A `*` beside an address is no wildcard there, so no migration would move it.
pub(crate) fn entry_of_line(name: &str, claim: Claim, machine: &str) -> Option<Entry> {
    entry(name, claim, machine).filter(|(name, address)| !name.wildcard || address.is_none())
}

/// `None` unless the line gives a name of the machine the `address` of its node.
fn machine_name(line: &OwnLine, machine: &str, address: IpAddr) -> Option<Hostname> {
    let is_about_machine = first_label(&line.name).eq_ignore_ascii_case(first_label(machine));
    if !is_about_machine || line.claim != Claim::Address(address) || !is_of_device(address) {
        return None;
    }
    Hostname::parse(&line.name).ok()
}

/// The names of the machine whose hosts `vip add` would move to its `address`, as after a rollback.
fn outdated(names: &[Hostname], address: Option<IpAddr>, rows: &Projection) -> BTreeSet<String> {
    let Some(address) = address.map(Address::new) else {
        return BTreeSet::new();
    };
    let is_outdated = |name: &&Hostname| {
        let holders = rows.stored_at(&RecordName::from((*name).clone()));
        holders
            .iter()
            .any(|row| row.enabled && row.moves_with_node() && row.address() != Some(address))
    };
    names
        .iter()
        .filter(is_outdated)
        .map(Hostname::to_string)
        .collect()
}

/// The names of the machine that `vip add` would add: none, if one of them stands for another address.
/// A disabled host counts, so that the user can decline a name.
fn unclaimed(
    names: Vec<Hostname>,
    address: Option<IpAddr>,
    rows: &Projection,
    leases: &leases::Names,
) -> Vec<Entry> {
    let Some(ip) = address else {
        return Vec::new();
    };
    let mut entries = Vec::new();
    for hostname in names {
        let leased = leases.address(hostname.as_str());
        let name = RecordName {
            hostname,
            wildcard: false,
        };
        let mut holders = rows.stored_at(&name);
        holders.retain(|row| row.data.kind().gives_address());

        if holders.is_empty() && leased.is_none_or(|leased| leased == ip) {
            entries.push((name, address));
        } else if holders
            .iter()
            .all(|row| row.address() != Some(Address::new(ip)))
        {
            return Vec::new();
        }
    }
    entries
}

/// The `address=` rules of dnsmasq that block nothing.
pub(crate) fn wildcards(settings: &Settings) -> Vec<Entry> {
    let mut entries = Vec::new();
    for directive in settings.directives() {
        if let Value::Rule(rule) = directive.value()
            && let Target::Address(address) = rule.target
            && let Ok(ip) = address.parse::<IpAddr>()
            && is_of_device(ip)
        {
            let names = rule
                .domains()
                .filter_map(|domain| format!("*.{domain}").parse::<RecordName>().ok());
            entries.extend(names.map(|name| (name, Some(ip))));
        }
    }
    entries
}

/// The first names that the cluster neither has, nor answers alike through a wildcard, a lease or a short name.
pub(crate) fn missing(entries: Vec<Entry>, names: &Names, view: &View) -> Vec<String> {
    let mut missing = BTreeSet::new();
    for (name, address) in entries {
        if !names.data(&name).is_empty() {
            continue;
        }
        let is_answered_alike = address.is_some_and(|ip| {
            let data = Data::from(Address::new(ip));
            let rows = Compared::new(view, name.clone()).rows;
            rows.iter().any(|row| row.cluster.data.contains(&data))
        });
        if !is_answered_alike {
            missing.insert(name.to_string());
        }
        if missing.len() == UNMIGRATED_NAMES_MAX {
            break;
        }
    }
    missing.into_iter().collect()
}

fn first_label(name: &str) -> &str {
    name.split('.').next().unwrap_or_default()
}

const fn is_of_device(ip: IpAddr) -> bool {
    !(ip.is_unspecified() || ip.is_loopback() || ip.is_multicast())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_in_a_hosts_file_is_nothing_to_migrate() {
        let address = Claim::Address([10, 0, 0, 9].into());
        let cname = Claim::Record(Some(RecordType::CNAME));
        assert!(entry_of_line("*.store.lan", address, "attic").is_none());
        assert!(entry_of_line("store.lan", address, "attic").is_some());
        assert!(entry_of_line("*.store.lan", cname, "attic").is_some());
    }
}
