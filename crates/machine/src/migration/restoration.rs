//! Plans the texts of a resolver's files when migrated entries return, or are disabled again. It writes nothing.

use super::Place;
use super::journal::Move;
use crate::User;
use crate::sharing::pihole::rows::{hide_shared, without_old_marker};
use migrate::entries::{
    NewerEntries, Remark, SettingsFile, Syntax, Unreadable, disabled_again, without_remainders,
};
use reports::failure::{Failure, reasons};
use resolver_control::{Edit, Target as _};

/// The files that some migrations have edited.
#[derive(Default)]
pub(super) struct EditedFiles {
    files: Vec<EditedFile>,
    /// Why some files cannot change.
    pub(super) obstacles: Vec<Failure>,
    /// The entries that do not return because of newer ones.
    superseded: Vec<Remark>,
    /// Whether the newer ones may be rows that the node has written into Pi-hole's list.
    is_pihole: bool,
    /// Identifies the parts of them that do return.
    pub(super) remainders: Vec<String>,
}

struct EditedFile {
    present_text: String,
    planned: SettingsFile,
}

impl EditedFiles {
    pub(super) async fn read(place: &impl Place, moves: &[&Move]) -> Self {
        let mut found = Self::default();
        let Some(target) = place.target() else {
            return found;
        };
        // pihole.toml is the last, because Pi-hole restarts when it is written.
        let edits = moves.iter().flat_map(|record| &record.edits);
        let by_path = edits.map(|edit| ((edit.syntax == Syntax::PiHole, &edit.path), edit));
        for edit in hosts::sort::map(by_path).into_values() {
            match target.read(edit.path.as_ref()).await {
                Ok(Some(text)) => found.files.push(EditedFile {
                    planned: edit.file_with(&text),
                    present_text: text,
                }),
                Ok(None) => {
                    let message =
                        format!("cannot change {}: it does not exist any more", edit.path);
                    found
                        .obstacles
                        .push(Failure::of(reasons::RESOLVER_SETUP, message));
                }
                Err(failure) => found.obstacles.push(failure),
            }
        }
        found
    }

    /// Enables the entries of `moves`, except for those that have newer ones here or in the other `settings`.
    pub(super) fn enable(
        &mut self,
        moves: &[&Move],
        mut settings: Vec<SettingsFile>,
        user: &impl User,
    ) {
        // What a later migration gives back is newer than the entries of an earlier one.
        for record in moves.iter().rev() {
            for file in &self.files {
                settings.retain(|other| other.path != file.planned.path);
                settings.push(file.planned.clone());
            }
            for file in &mut settings {
                self.is_pihole |= file.syntax == Syntax::PiHole;
                hide_shared(file);
            }
            match NewerEntries::find(&settings, &record.edits, &record.unedited_entries) {
                Ok(newer) => {
                    for Unreadable { path, why } in &newer.skipped {
                        warn_of_unsearched(path, why, user);
                    }
                    self.enable_beside(record, &newer);
                }
                Err(cause) => self.obstacles.push(conflict(cause)),
            }
        }
    }

    fn enable_beside(&mut self, record: &Move, newer: &NewerEntries) {
        for EditedFile { planned, .. } in &mut self.files {
            let edits = record.edits.iter().filter(|edit| edit.path == planned.path);
            for edit in edits.rev() {
                match newer.restored(edit, &planned.text) {
                    Ok(returned) => {
                        planned.text =
                            without_old_marker(planned, &returned.text).unwrap_or(returned.text);
                        self.superseded.extend(returned.superseded);
                        self.remainders.extend(returned.remainders);
                    }
                    Err(cause) => self.obstacles.push(conflict(cause)),
                }
            }
        }
    }

    /// The reverse of [`Self::enable`].
    pub(super) fn disable(&mut self, moves: &[&Move]) {
        let remainders = moves
            .last()
            .map_or(&[][..], |last| last.remainders.as_slice());
        for EditedFile { planned, .. } in &mut self.files {
            match without_remainders(planned, remainders) {
                Ok(text) => planned.text = text,
                Err(cause) => self.obstacles.push(conflict(cause)),
            }
            let edits = moves.iter().flat_map(|record| &record.edits);
            for edit in edits.filter(|edit| edit.path == planned.path) {
                match disabled_again(edit, &planned.text) {
                    Ok(text) => planned.text = text,
                    Err(cause) => self.obstacles.push(conflict(cause)),
                }
            }
        }
    }

    /// The files to write, in that order.
    pub(super) fn edits(&self) -> impl Iterator<Item = Edit> {
        let changed = self
            .files
            .iter()
            .filter(|file| file.planned.text != file.present_text);
        changed.map(|file| Edit {
            path: file.planned.path.clone().into(),
            before: Some(file.present_text.clone()),
            after: Some(file.planned.text.clone()),
        })
    }

    /// Lists the entries that do not return, if there are any.
    pub(super) fn superseded_note(&self) -> Option<String> {
        const SHOWN_MAX: usize = 40;
        if self.superseded.is_empty() {
            return None;
        }
        let shared = if self.is_pihole {
            ", or rows that a shared list has left,"
        } else {
            ""
        };
        let mut note =
            format!("Entries that you have made since the migration{shared} win over these:");
        for Remark {
            path, text, why, ..
        } in self.superseded.iter().take(SHOWN_MAX)
        {
            note += &format!("\n  {path}: `{text}` {why}");
        }
        if self.superseded.len() > SHOWN_MAX {
            note += &format!("\n  and {} more", self.superseded.len() - SHOWN_MAX);
        }
        Some(note)
    }
}

/// The files that can have newer entries. A failure is only a warning, because the resolver still needs its names back.
pub(super) async fn present_settings(place: &impl Place, user: &impl User) -> Vec<SettingsFile> {
    place.settings_files().await.unwrap_or_else(|failure| {
        let files = format!("all files of {}", place.name());
        warn_of_unsearched(&files, &failure.message, user);
        Vec::new()
    })
}

fn warn_of_unsearched(files: &str, why: &str, user: &impl User) {
    user.warn(&format!(
        "cannot look for newer entries in {files} ({why}): if you have entered a migrated name again, delete its old entry"
    ));
}

fn conflict(cause: Unreadable) -> Failure {
    Failure::of(reasons::MIGRATION_CONFLICT, cause)
        .hint("correct that file, then run the command again")
}
