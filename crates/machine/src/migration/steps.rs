//! The steps of a migration. Each does only what is still missing, and writes the journal before it changes anything.

use super::journal::{Move, UserStep};
use super::{Entries, Migration, Place, claims, cluster};
use crate::User;
use client::ImportRun;
use client::signals::Interrupt;
use dns_compare::{SavedAnswers, Server};
use dnsmasq::SYSTEM_HOSTS;
use hosts::Address;
use publish::own_name;
use reports::failure::{Failure, reasons};
use std::time::Duration;
use tokio::time::{Instant, sleep};

impl<P: Place, U: User> Migration<'_, P, U> {
    /// Performs all steps, and returns the server to ask. The resolver gets the names of the cluster before it loses its
    /// own entries, so an interruption leaves no name without a source. `None` if `record` has a step for the user.
    pub(super) async fn perform(
        &mut self,
        record: &mut Move,
        interrupt: &Interrupt,
    ) -> Result<Option<Server>, Failure> {
        if record.connection_after.is_none() {
            // The files of an interrupted connection do not tell which services have read them.
            self.restore_entries(record).await?;
            self.restore_connection(record).await?;
        }

        // The import is first, because the connection depends on the domains and records of the cluster.
        self.import(record).await?;
        stop_at(interrupt)?;
        self.connect(record).await?;
        if record.user_step.is_some() {
            return Ok(None);
        }
        self.place
            .until_delivered(self.client, record.revision)
            .await?;
        stop_at(interrupt)?;

        // The connection may have changed the files that have the entries.
        let mut entries = self.entries().await?;
        if self.keep_reverse_name(record, &entries).await? {
            entries = self.entries().await?;
        }
        self.disable(record, &entries).await?;
        self.restart(record).await?;
        stop_at(interrupt)?;

        // An old entry may have stood in the way of a route to the records.
        self.connect(record).await?;
        self.report.manual.clone_from(&entries.plan.manual);
        if record.user_step.is_some() {
            return Ok(None);
        }
        if entries.plan.manual.len() >= record.manual.len() && entries.plan.manual != record.manual
        {
            // A refused undo quotes these orders, and the earlier ones lack the lines of the connection.
            record.manual.clone_from(&entries.plan.manual);
            self.journal.save(record)?;
        }
        Ok(Some(self.server(&entries)))
    }

    /// Waits for the port of a resolver that this machine cannot query. Nothing else shows that it has started again.
    pub(super) async fn until_listening(&self) -> Result<(), Failure> {
        let is_open = || self.place.listens_in_separate_network();
        until_port_opens(&self.place.name(), is_open).await
    }

    async fn import(&mut self, record: &mut Move) -> Result<(), Failure> {
        let mut plan = self.entries().await?.plan;
        if !plan.shared.is_empty() {
            claims::claim(self.client, record, &plan.shared).await?;
            // The rows that extend a host must have its new tags.
            plan = self.entries().await?.plan;
        }
        if !plan.rows.is_empty() {
            let key = cluster::new_key()?;
            let request = cluster::prepare_import(self.client, &plan, &key).await?;
            record.imports.push(request);
            self.journal.save(record)?;
            cluster::import(self.client, &plan, ImportRun::Change(&key)).await?;
            if let Some(request) = record.imports.last_mut() {
                request.is_acknowledged = true;
            }
        }
        record.revision = cluster::until_published(self.client).await?;
        self.report.revision = Some(record.revision);
        self.journal.save(record)
    }

    async fn connect(&mut self, record: &mut Move) -> Result<(), Failure> {
        if !self.place.needs_connection().await? {
            return Ok(());
        }
        record.connection_after = None;
        self.journal.save(record)?;
        // A node that restarts would wait for this client.
        self.client.disconnect();
        let left_to_user = self.place.connect().await?;
        record.user_step = left_to_user.map(|instruction| UserStep {
            instruction,
            container_start: self.place.container_start(),
        });
        record.connection_after = Some(self.place.connection()?);
        self.journal.save(record)
    }

    /// Moves the machine's own line in /etc/hosts below the names of the cluster if it would take the reverse name from
    /// an imported entry. Returns whether it has moved. The line belongs to the connection, whose undo moves it back.
    async fn keep_reverse_name(
        &self,
        record: &mut Move,
        entries: &Entries,
    ) -> Result<bool, Failure> {
        if !entries
            .sources
            .iter()
            .any(|source| source.file == SYSTEM_HOSTS && own_name::find(&source.text).is_some())
        {
            return Ok(false);
        }
        let text = self.place.read_file(SYSTEM_HOSTS).await?;
        let Some(moved) = with_saved_reverse_name(&text, &record.answers) else {
            return Ok(false);
        };
        record.needs_restart = true;
        self.journal.save(record)?;
        self.place.write_file(SYSTEM_HOSTS, &moved).await?;
        Ok(true)
    }

    async fn disable(&self, record: &mut Move, entries: &Entries) -> Result<(), Failure> {
        if !entries.plan.rows.is_empty() {
            return Err(changed_meanwhile("the entries or the names of the cluster"));
        }
        let edits = &entries.plan.edits;
        if edits.is_empty() {
            return Ok(());
        }
        record.edits.extend(edits.iter().cloned());
        record
            .unedited_entries
            .clone_from(&entries.plan.unedited_entries);
        record.needs_restart = true;
        self.journal.save(record)?;

        for edit in edits {
            if self.place.read_file(&edit.path).await? != edit.before {
                return Err(changed_meanwhile(&edit.path));
            }
            self.place.write_file(&edit.path, &edit.after).await?;
        }
        Ok(())
    }

    pub(super) async fn restart(&self, record: &mut Move) -> Result<(), Failure> {
        if !record.needs_restart {
            return Ok(());
        }
        self.place.restart().await?;
        record.needs_restart = false;
        self.journal.save(record)
    }
}

async fn until_port_opens(resolver: &str, is_open: impl Fn() -> bool) -> Result<(), Failure> {
    const START_TIME: Duration = Duration::from_secs(60);
    const PAUSE: Duration = Duration::from_millis(250);
    let deadline = Instant::now() + START_TIME;
    while !is_open() {
        if Instant::now() >= deadline {
            let message = format!("{resolver} has not opened its DNS port after the migration");
            return Err(Failure::of(reasons::RESOLVER_SETUP, message));
        }
        sleep(PAUSE).await;
    }
    Ok(())
}

fn with_saved_reverse_name(hosts_text: &str, answers: &SavedAnswers) -> Option<String> {
    let (address, _) = own_name::find(hosts_text)?;
    let address = Address::new(address.parse().ok()?);
    own_name::with_reverse_name(hosts_text, answers.pointer(&address.reverse_name())?)
}

pub(super) fn interrupted() -> Failure {
    Failure::of(reasons::INTERRUPTED, "interrupted").hint("run the command again")
}

fn stop_at(interrupt: &Interrupt) -> Result<(), Failure> {
    if interrupt.has_come() {
        return Err(interrupted());
    }
    Ok(())
}

fn changed_meanwhile(what: &str) -> Failure {
    Failure::of(
        reasons::MIGRATION_CONFLICT,
        format!("{what} changed during the migration"),
    )
    .hint("run the command again")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_port_may_open_late_but_must_open() {
        let opens_at = Instant::now() + Duration::from_secs(50);
        let late = until_port_opens("Pi-hole", || Instant::now() >= opens_at).await;
        assert_eq!(late, Ok(()));

        let failure = until_port_opens("Pi-hole", || false).await.unwrap_err();
        assert_eq!(failure.reason, reasons::RESOLVER_SETUP.reason());
    }
}
