//! Takes a migration back: after a failure or a difference, or for `--undo`.
//!
//! The resolver gets its entries back first, which needs no quorum. Every step can be repeated.

use super::cluster::WayBack;
use super::give_back::save_superseded;
use super::journal::{Move, Phase};
use super::report::Outcome;
use super::restoration::{EditedFiles, present_settings};
use super::rewrite::rewrite;
use super::{Migration, Place, claims, cluster, first_read};
use crate::User;
use dns_compare::Comparison;
use reports::failure::{Failure, reasons};
use resolver_control::{Target as _, Transaction};

impl<P: Place, U: User> Migration<'_, P, U> {
    /// Undoes the last migration, or completes its rollback. A conflict is found before anything changes.
    pub(super) async fn undo(&mut self, mut record: Move) -> Result<(), Failure> {
        let is_begun = record.phase == Phase::RollingBack;
        let files = self.restored_files(&record).await?;
        self.report.files = Transaction::new(files.edits()).paths();
        self.report.resumed = is_begun;
        if !is_begun {
            self.require_manual_entries(&record).await?;
            self.require_unchanged_rows(&record).await?;
            self.keep_needed_connection(&mut record).await?;
        }
        if self.arguments.dry_run {
            self.report.notes.extend(files.superseded_note());
            return self.show(Outcome::UndoPlanned);
        }

        if !is_begun {
            self.confirm_undo(&record).await?;
        }
        if let Some(target) = self.place.target() {
            target.refuse_pending_edits(&self.report.files).await?;
        }
        if !is_begun {
            record.phase = Phase::RollingBack;
            self.journal.save(&record)?;
        }
        let rolled_back = self.roll_back(&mut record).await;
        self.report.comparison = rolled_back.map_err(|failure| self.unfinished(failure))?;
        self.show(Outcome::Undone)?;
        if self.report.is_silent() {
            let message = format!("{} answers no query after the undo", self.place.name());
            return Err(Failure::of(reasons::RESOLVER_SILENT, message));
        }
        if self.arguments.undo {
            return Ok(());
        }
        let message = "nothing is migrated: this run has completed the rollback of an earlier one";
        Err(Failure::of(reasons::MIGRATION_CONFLICT, message).hint("run the command again"))
    }

    /// Rolls back because of `cause`, and adds the result to that failure.
    pub(super) async fn abort(&mut self, mut record: Move, cause: Failure) -> Failure {
        let rolled_back = self.try_abort(&mut record).await;
        self.report_abort(rolled_back, cause)
    }

    /// Shows the result of [`Self::try_abort`], and adds it to `cause`.
    pub(super) fn report_abort(
        &mut self,
        rolled_back: Result<Comparison, Failure>,
        mut cause: Failure,
    ) -> Failure {
        let outcome = match rolled_back {
            Ok(comparison) => {
                cause.message.push_str("; the migration is rolled back");
                if matches!(cause.data.row, Some(reasons::NOT_PUBLISHED)) {
                    cause = cause.hint(
                        "correct what `router-hosts status` shows, then run the command again",
                    );
                }
                self.report.after_rollback = Some(comparison);
                Outcome::RolledBack
            }
            Err(failure) => {
                cause.message = format!("{}; {}", cause.message, failure.message);
                cause.hint = failure.hint;
                Outcome::Unfinished
            }
        };
        if let Err(failure) = self.show(outcome) {
            self.user.warn(&failure.message);
        }
        cause
    }

    pub(super) async fn try_abort(&mut self, record: &mut Move) -> Result<Comparison, Failure> {
        self.require_manual_entries(record).await?;
        record.phase = Phase::RollingBack;
        // A full disk must not prevent the rollback. Without this write, the next run completes the migration instead.
        if let Err(failure) = self.journal.save(record) {
            self.user.warn(&failure.message);
        }
        let rolled_back = self.roll_back(record).await;
        rolled_back.map_err(|failure| self.unfinished(failure))
    }

    /// Returns how the answers compare with the saved ones afterwards.
    async fn roll_back(&mut self, record: &mut Move) -> Result<Comparison, Failure> {
        self.restore_list(record).await?;
        let superseded_note = self.restore_entries(record).await?;
        let has_superseded = superseded_note.is_some();
        self.report.notes.extend(superseded_note);
        self.restore_connection(record).await?;
        self.undo_imports(record).await?;
        if self.is_later_run() && !record.imports.is_empty() {
            // The routes that hide such a line would also hide the user's line for that domain.
            let (rows, _) = cluster::rows(self.client).await?;
            self.client.disconnect();
            let left_to_user = self.place.remove_unused_fallbacks(&rows).await?;
            self.report.notes.extend(left_to_user);
        }

        // dnsmasq has read the imported names from /etc/hosts, and without a connection no hook reloads it.
        let is_connected = self.place.needs_connection().await == Ok(false);
        let has_stale_names = !record.imports.is_empty() && !is_connected;
        let has_stale_leases = self.restore_lease_names(record).await?;
        if let Some(target) = self.place.target()
            && (has_stale_names || has_stale_leases)
        {
            target.restart_checked().await?;
        }
        if has_superseded {
            let note = save_superseded(self.journal.path(), &[&*record])?;
            self.report.notes.push(note);
        }
        self.journal.forget_last()?;
        // Until then, a followed resolver gets its released rows from the node, which can change answers.
        self.follow_again().await;
        Ok(self.compare(record).await)
    }

    /// Returns the note about the entries that do not return, if there are any.
    pub(super) async fn restore_entries(&self, record: &Move) -> Result<Option<String>, Failure> {
        if record.edits.is_empty() {
            return Ok(None);
        }
        let files = self.restored_files(record).await?;
        let transaction = Transaction::new(files.edits());
        // A failed transaction of this run has restarted the resolver already.
        if let Some(target) = self.place.target()
            && (!transaction.is_empty() || self.is_later_run())
        {
            transaction.apply(target).await?;
        }
        Ok(files.superseded_note())
    }

    /// The files that have disabled entries, with their restored texts.
    async fn restored_files(&self, record: &Move) -> Result<EditedFiles, Failure> {
        // The user has made no entries during the run that has begun the migration.
        let settings = if self.is_later_run() && !record.edits.is_empty() {
            present_settings(self.place, self.user).await
        } else {
            Vec::new()
        };
        let mut files = EditedFiles::read(self.place, &[record]).await;
        files.enable(&[record], settings, self.user);
        match files.obstacles.pop() {
            Some(failure) => Err(failure),
            None => Ok(files),
        }
    }

    pub(super) async fn restore_connection(&mut self, record: &mut Move) -> Result<(), Failure> {
        let present = self.place.connection()?;
        match &record.connection_after {
            Some(after) if *after == record.connection_before => return Ok(()),
            Some(after) if *after != present && record.connection_before != present => {
                self.note_connection("its connection has changed since");
                return Ok(());
            }
            _ => {}
        }

        record.connection_after = None;
        if let Err(failure) = self.journal.save(record) {
            self.user.warn(&failure.message);
        }
        self.client.disconnect();
        let left_to_user = self
            .place
            .restore_connection(&record.connection_before)
            .await?;
        if record.phase == Phase::RollingBack {
            self.report.notes.extend(left_to_user);
        }
        record.connection_after = Some(record.connection_before.clone());
        Ok(())
    }

    async fn undo_imports(&mut self, record: &Move) -> Result<(), Failure> {
        let mut has_changed = false;
        if let Some(revision) = first_read::revision(self.client, record).await? {
            cluster::undo(self.client, revision).await?;
            has_changed = true;
        }
        for request in record.imports.iter().rev() {
            match cluster::way_back(self.client, request, &record.claim).await? {
                WayBack::Needless => {}
                WayBack::History(revision) => {
                    cluster::undo(self.client, revision).await?;
                    has_changed = true;
                }
                WayBack::Journal(reversal, revision) => {
                    rewrite(self.client, &reversal.rewrites, revision).await?;
                    self.report
                        .note_staying("for another migrated resolver", &reversal.claimed);
                    self.report
                        .note_staying("for a followed resolver", &reversal.followed);
                    self.report
                        .note_staying("because of later edits", &reversal.edited);
                    has_changed = true;
                }
                WayBack::Unknown => {
                    let note =
                        "The names of the cluster stay: this cluster does not know the import.";
                    self.report.notes.push(note.to_owned());
                }
            }
        }
        has_changed |= claims::release(self.client, &record.claim).await?;
        if !has_changed {
            return Ok(());
        }

        let revision = cluster::until_published(self.client).await?;
        self.report.revision = Some(revision);
        self.place.until_delivered(self.client, revision).await
    }

    /// Fails if the user has removed entries: without the import, their names would be lost.
    pub(super) async fn require_manual_entries(&mut self, record: &Move) -> Result<(), Failure> {
        if record.manual.is_empty() || !self.is_later_run() {
            return Ok(());
        }
        if record.has_manual_entries(&self.entries().await?.plan) {
            return Ok(());
        }
        let message = format!(
            "the migration stays, because only the cluster has the entries that you have removed in these steps:\n  {}",
            record.manual.join("\n  ")
        );
        let command = self.arguments.command();
        let mut hint = format!("put those entries back, and run `{command} --undo`");
        if !self.report.comparison.differences.is_empty() {
            hint.push_str("; or keep the new answers with --accept-differences");
        }
        Err(Failure::of(reasons::MIGRATION_CONFLICT, message).hint(hint))
    }

    async fn require_unchanged_rows(&mut self, record: &Move) -> Result<(), Failure> {
        for request in record.imports.iter().rev() {
            let way_back = cluster::way_back(self.client, request, &record.claim).await?;
            let WayBack::History(revision) = way_back else {
                continue;
            };
            let conflict = match self.client.try_undo(revision, false).await {
                Ok(_) => continue,
                Err(failure) if failure.reason == reasons::UNDO_CONFLICT.reason() => failure,
                Err(failure) => return Err(failure),
            };
            return Err(conflict.hint(
                "nothing was changed; find those later changes with `router-hosts log`, take them back with \
                 `router-hosts undo REVISION`, and run the command again",
            ));
        }
        Ok(())
    }

    /// Leaves the resolver connected if it is followed, or serves names that the cluster has got after the migration.
    async fn keep_needed_connection(&mut self, record: &mut Move) -> Result<(), Failure> {
        // Without its complete list, a resolver does not follow the cluster.
        if record.phase != Phase::Done
            || self.report.complete_list.is_some()
            || record.connection_after.as_ref() == Some(&record.connection_before)
        {
            return Ok(());
        }
        if self.place.owner()?.is_some()
            && !self.place.is_connected_in(&record.connection_before)?
        {
            record.connection_after = Some(record.connection_before.clone());
            self.note_connection("the cluster follows it");
            return Ok(());
        }
        let (rows, _) = cluster::rows(self.client).await?;
        let first_read = first_read::revision(self.client, record).await?;
        if rows
            .iter()
            .any(|row| row.version.get() > record.revision && Some(row.version) != first_read)
        {
            record.connection_after = Some(record.connection_before.clone());
            self.note_connection("names have changed since");
        }
        Ok(())
    }

    async fn confirm_undo(&self, record: &Move) -> Result<(), Failure> {
        if self.arguments.yes || !self.user.is_present() {
            return Ok(());
        }
        let mut question = format!("Give {} its entries back?", self.place.name());
        if record.starts_sharing {
            question.push_str(" That ends the sharing of its list.");
        }
        if !record.imports.is_empty() {
            question
                .push_str(" The cluster loses the imported names that no other migration needs.");
        }
        if self.user.agrees(&question).await? {
            return Ok(());
        }
        Err(Failure::of(reasons::DECLINED, "nothing was changed"))
    }

    pub(super) const fn is_later_run(&self) -> bool {
        self.arguments.undo || self.report.resumed
    }

    fn note_connection(&mut self, reason: &str) {
        let note = format!(
            "{} stays connected to the cluster, because {reason}.",
            self.place.name()
        );
        self.report.notes.push(note);
    }

    fn unfinished(&self, mut failure: Failure) -> Failure {
        failure.message = format!("the rollback is not complete: {}", failure.message);
        failure.hint(format!(
            "correct that, then run `{} --undo`",
            self.arguments.command()
        ))
    }
}
