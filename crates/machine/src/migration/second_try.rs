//! After a difference, begins the migration again without the entries that may have caused it.
//!
//! The first try is rolled back completely, because the connection depends on the imported names. The second try is a
//! migration of its own in the journal, with the saved answers of the first.

use super::journal::Move;
use super::{Entries, Migration, Place};
use crate::User;
use crate::sharing::pihole::rows::hide_list;
use client::signals::Interrupt;
use dns_compare::Difference;
use migrate::entries::{ChangedAnswer, Cluster, SettingsFile, suspects};
use reports::failure::{Failure, reasons};

impl<P: Place, U: User> Migration<'_, P, U> {
    /// Whether the settings from before `first` allow a second try. After the rollback, the user can no longer keep it.
    pub(super) async fn expects_second_try(&self, first: &Move) -> Result<bool, Failure> {
        let mut files = self.place.settings_files().await?;
        for file in &mut files {
            if let Some(edit) = first.edits.iter().find(|edit| edit.path == file.path) {
                file.text.clone_from(&edit.before);
            }
        }
        let held = self.entries_to_hold(&files)?;
        if held.len() == self.held.len() {
            return Ok(false);
        }
        let cluster = Cluster {
            held: &held,
            ..Cluster::default()
        };
        Ok(first.starts_sharing || Entries::of(&files, cluster)?.are_movable())
    }

    /// Rolls `first` back, and returns the journal's record of the second try. If there is none, it shows the report.
    pub(super) async fn begin_second_try(
        &mut self,
        mut first: Move,
        interrupt: &Interrupt,
    ) -> Result<Move, Failure> {
        let mut cause = self.answers_differ();
        let rolled_back = self.try_abort(&mut first).await;
        let is_as_before = matches!(&rolled_back, Ok(comparison) if comparison.is_same());
        if is_as_before && !interrupt.has_come() {
            match self.without_suspects(first).await {
                Ok(Some(second)) => return Ok(second),
                Ok(None) => {}
                Err(failure) => cause = failure,
            }
        }
        Err(self.report_abort(rolled_back, cause))
    }

    /// `None` if the differences lead to no further entry, or to all.
    async fn without_suspects(&mut self, first: Move) -> Result<Option<Move>, Failure> {
        let held = self.entries_to_hold(&self.place.settings_files().await?)?;
        if held.len() == self.held.len() {
            return Ok(None);
        }
        self.held = held;
        let entries = self.entries().await?;
        if !entries.are_movable() && !first.starts_sharing {
            return Ok(None);
        }

        let second = Move {
            leases: first.leases,
            is_second_try: true,
            ..self.new_move(first.answers, &entries).await?
        };
        self.journal.save(&second)?;
        self.report.first_try_differences = std::mem::take(&mut self.report.comparison).differences;
        self.report
            .describe(&entries.plan, self.place.forwards_records());
        self.user.note(&self.report.second_try());
        Ok(Some(second))
    }

    /// The suspects in `files`, and the entries that stay already. A row of a list to share cannot stay behind.
    fn entries_to_hold(&self, files: &[SettingsFile]) -> Result<Vec<String>, Failure> {
        let differences = &self.report.comparison.differences;
        let changes = Vec::from_iter(differences.iter().map(changed_answer));
        let unreadable = |cause| Failure::of(reasons::RESOLVER_SETUP, cause);
        let mut held = suspects(files, &changes).map_err(unreadable)?;
        if self.report.starts_sharing {
            let mut without_list = files.to_vec();
            for file in &mut without_list {
                hide_list(file);
            }
            held = &held & &suspects(&without_list, &changes).map_err(unreadable)?;
        }
        held.extend(self.held.iter().cloned());
        Ok(held.into_iter().collect())
    }
}

fn changed_answer(difference: &Difference) -> ChangedAnswer {
    let before = difference.before.addresses();
    ChangedAnswer {
        name: difference.name.clone(),
        addresses: before.chain(difference.after.addresses()).collect(),
    }
}
