//! The names that completed migrations have taken out of a resolver, and their way back.

use super::journal::{Journal, Move, Phase};
use super::{Caller, Migrate, Scope, cluster, own_directory, router};
use crate::User;
use crate::resolver::local::LocalResolver;
use client::Client;
use hosts::{Home, RecordName};
use migrate::entries::{Edit, SettingsFile, Syntax, own_rows};
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;

/// What a resolver lacks because of its migrations.
pub(crate) struct Migrated {
    router: Option<String>,
    /// The names of its disabled entries that live in the cluster.
    pub(crate) names: Vec<String>,
    /// How many of the last migrations must be undone to bring them all back.
    pub(crate) undo_count: usize,
    /// Whether one of these has shared Pi-hole's list.
    has_shared: bool,
}

impl Migrated {
    /// Reads root's journal for this `router`, or for the resolver of this machine. `None` if it lacks no name.
    pub(crate) async fn find(
        router: Option<&str>,
        client: &mut Client,
    ) -> Result<Option<Self>, Failure> {
        let (journal, last) = Journal::read(&own_directory(), router)?;
        let Some(last) = last.filter(|last| !last.is_given_back) else {
            return Ok(None);
        };
        let mut in_cluster = BTreeSet::new();
        for row in cluster::rows(client).await?.0 {
            if row.home() == Home::Cluster {
                in_cluster.extend(row.record_sets().map(|set| set.name));
            }
        }

        let mut names = BTreeSet::new();
        let mut to_undo = Vec::new();
        for record in journal.earlier().iter().chain([&last]) {
            names.extend(&disabled_names(record)? & &in_cluster);
            // An undo takes only the last migration back.
            if !names.is_empty() {
                to_undo.push(record);
            }
        }
        if names.is_empty() {
            return Ok(None);
        }
        Ok(Some(Self {
            router: router.map(str::to_owned),
            names: names.iter().map(RecordName::to_string).collect(),
            undo_count: to_undo.len(),
            has_shared: to_undo.iter().any(|record| record.starts_sharing),
        }))
    }

    /// The command that undoes one migration.
    pub(crate) fn undo_command(&self) -> String {
        format!("{} --undo", self.arguments().command())
    }

    /// Undoes the migrations, to which the user has agreed. A list that they have shared is shared again.
    pub(crate) async fn undo(&self, client: &mut Client, user: &impl User) -> Result<(), Failure> {
        let arguments = self.arguments();
        for _ in 0..self.undo_count {
            if let Some(name) = &self.router {
                Box::pin(router::run(name, arguments.clone(), client, user)).await?;
            } else {
                let place = LocalResolver::find()?;
                let directory = own_directory();
                Box::pin(super::run(
                    &place, client, &arguments, None, &directory, user,
                ))
                .await?;
            }
        }
        if self.has_shared {
            // A node that restarts would wait for this client.
            client.disconnect();
            Box::pin(super::share_list(None, user)).await?;
        }
        Ok(())
    }

    fn arguments(&self) -> Migrate {
        Migrate {
            router: self.router.clone(),
            undo: true,
            yes: true,
            caller: Caller::Step(Scope::All),
            ..Migrate::default()
        }
    }
}

/// The names whose entries `record` has moved. Disabled copies do not count: their home is another resolver.
fn disabled_names(record: &Move) -> Result<BTreeSet<RecordName>, Failure> {
    let mut names = BTreeSet::new();
    if record.phase != Phase::Done || Scope::from(record.scope) != Scope::All {
        return Ok(names);
    }
    for edit in &record.edits {
        names.extend(&names_in(edit, &edit.before)? - &names_in(edit, &edit.after)?);
    }
    Ok(names)
}

/// The names in one `text` of the file of `edit`.
fn names_in(edit: &Edit, text: &str) -> Result<BTreeSet<RecordName>, Failure> {
    let file = SettingsFile {
        path: edit.path.clone(),
        syntax: edit.syntax,
        text: text.to_owned(),
        is_writable: true,
    };
    // Only a DHCP server has static leases. Its range can be in a file that the journal lacks.
    let range = SettingsFile {
        path: String::new(),
        syntax: Syntax::Dnsmasq,
        text: "dhcp-range=192.0.2.0,static".to_owned(),
        is_writable: false,
    };
    let own =
        own_rows(&[range, file]).map_err(|cause| Failure::of(reasons::MIGRATION_JOURNAL, cause))?;
    let sets = own.rows.iter().flat_map(|row| row.fields.record_sets());
    Ok(sets.map(|set| set.name).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_static_lease_counts_without_a_range_in_its_file() {
        let edit = Edit {
            path: "/etc/dnsmasq.d/home.conf".to_owned(),
            syntax: Syntax::Dnsmasq,
            before: "dhcp-host=00:00:5e:00:53:04,10.0.0.30,phone.lan\n".to_owned(),
            after: String::new(),
        };
        let names = names_in(&edit, &edit.before).unwrap();
        assert!(names.contains(&"phone.lan".parse().unwrap()), "{names:?}");
    }
}
