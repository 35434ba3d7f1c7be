//! Reports the names that the user's files give to this resolver, and that the cluster lacks or has, too.

use super::{Machine, ResolverCheck};
use crate::own_entries::{Entry, OwnEntries, is_machine_name, missing};
use crate::sharing::OwnNames;
use dns::own_lines::OwnLine;
use hosts::{Address, Hostname, Names, Projection, RecordName};
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::task::JoinError;

/// What the report depends on.
#[derive(Clone)]
struct Inputs {
    /// `None` before the first reading.
    entries: Option<Arc<OwnEntries>>,
    of_adguard: OwnNames,
    /// They also have the lines that a program writes for the machine. Each change of a file replaces them.
    lines: Arc<[OwnLine]>,
    written: Names,
}

impl ResolverCheck {
    /// Never returns, unless a thread panics.
    pub(super) async fn watch_unshared(
        &self,
        machine: &Machine,
        files_read: &Notify,
    ) -> Result<(), JoinError> {
        let mut examined: Option<Inputs> = None;
        let mut own_entries = machine.own_entries.clone();
        loop {
            // The first report needs the lines of all files.
            tokio::select! {
                biased;
                () = files_read.notified() => {}
                Ok(()) = own_entries.changed(), if examined.is_some() => {}
            }
            let Some(written) = self.written.borrow().clone() else {
                continue;
            };
            let entries = own_entries.borrow_and_update().clone();
            let of_adguard = match &machine.adguard_names {
                Some(names) => names.borrow().clone(),
                None => Some(Arc::default()),
            };
            let inputs = Inputs {
                entries,
                of_adguard,
                lines: Arc::clone(&self.comparer.queries.own_lines.lock()),
                written: written.names,
            };
            if examined.as_ref().is_some_and(|last| last.equals(&inputs)) {
                continue;
            }
            examined = Some(inputs.clone());
            self.note_address_lines().await?;
            self.note_own_entries(machine, inputs).await?;
        }
    }

    async fn note_own_entries(&self, machine: &Machine, inputs: Inputs) -> Result<(), JoinError> {
        let comparer = &self.comparer;
        let has_unread_names = inputs.entries.is_none() || inputs.of_adguard.is_none();
        // No command could follow a resolver with unknown settings.
        let is_known = machine.unbound.is_some() || comparer.settings.borrow().is_some();
        let (applied, view) = comparer.cluster_view().await?;
        let host_name = comparer.machine.clone();
        let second_file = comparer.second_file.clone();
        let address = machine.address;
        let leases = Arc::clone(&comparer.leases.borrow());

        // Pi-hole answers its host name without a line. In a container, that is not the name of the machine.
        let mut exempt = comparer.own_names();
        let mut of_machine = exempt.clone();
        of_machine.retain(|name| machine.container.is_none() && name.as_str() != "pi.hole");
        let find = move || {
            let entries = match inputs.of_adguard.as_deref() {
                Some(names) if !names.is_empty() => Arc::new(OwnEntries::of_adguard(names)),
                _ => inputs.entries.unwrap_or_default(),
            };
            if let Some(address) = address {
                for OwnLine { place, name, claim } in inputs.lines.iter() {
                    if second_file.as_deref() != Some(&*place.file)
                        && is_machine_name(name, *claim, &host_name, address)
                    {
                        of_machine.extend(Hostname::parse(name).ok());
                    }
                }
                // The rules of AdGuard Home are no reason for a host of the machine.
                let named = entries.machine_names(&host_name, address);
                exempt.extend(named.iter().cloned());
                if inputs.of_adguard.is_some_and(|names| names.is_empty()) {
                    of_machine.extend(named);
                }
            }
            exempt.extend(of_machine.iter().cloned());

            let outdated = outdated(&of_machine, address, &applied.projection);
            let unclaimed = unclaimed(of_machine, address, &applied.projection, &leases);
            let mut machine_names = missing(unclaimed, &view);
            machine_names.extend(outdated);
            let mut faults = Vec::new();
            if is_known {
                faults = entries.faults(&exempt, view.visible());
            }
            let names = entries.unshared(&exempt, &view);
            (names, machine_names, faults)
        };

        let (names, machine_names, faults) = run_blocking(comparer.work, find).await?;
        self.state.send_modify(|state| {
            state.unmigrated_names = names;
            state.machine_names = machine_names;
            state.entry_faults = faults;
            state.has_unread_names = has_unread_names;
        });
        Ok(())
    }
}

impl Inputs {
    fn equals(&self, other: &Self) -> bool {
        self.entries == other.entries
            && self.of_adguard == other.of_adguard
            && Arc::ptr_eq(&self.lines, &other.lines)
            && self.written.is_clone_of(&other.written)
    }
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
