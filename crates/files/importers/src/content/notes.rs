//! Errors and warnings about the lines of a file, and their translation to the original of a converted file.

use hosts::error_chain::chain;
use hosts::limits::LISTED_MAX;
use hosts::memory::ImportRoom;
use hosts_formats::{
    ConflictCode, FileFormat, Invalid, ParseErrors, ParseFault, Place, Row, parse_within,
};

/// An error or a warning about a line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Note {
    /// The line.
    pub place: Place,
    /// The reason code, stable across versions.
    pub reason: String,
    /// The problem, for users.
    pub message: String,
}

/// The first notes about a file, and the number of all of them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Notes {
    /// The first notes, in the order of the file.
    pub shown: Vec<Note>,
    /// The number of all notes.
    pub total: usize,
}

impl Note {
    pub(crate) fn new(place: Place, reason: &str, message: String) -> Self {
        let reason = reason.to_owned();
        Self {
            place,
            reason,
            message,
        }
    }

    pub(super) fn of_fault(place: Place, fault: &ParseFault) -> Self {
        Self::new(place, fault.reason(), chain(fault))
    }
}

impl Notes {
    /// Counts a note, and keeps it if it is among the first.
    pub(crate) fn push(&mut self, note: Note) {
        self.total += 1;
        if self.shown.len() < LISTED_MAX {
            self.shown.push(note);
        }
    }
}

impl From<Note> for Notes {
    fn from(note: Note) -> Self {
        Self {
            shown: vec![note],
            total: 1,
        }
    }
}

impl From<&ParseErrors> for Notes {
    fn from(ParseErrors { shown, total }: &ParseErrors) -> Self {
        let shown = shown
            .iter()
            .map(|error| Note::of_fault(error.place, &error.fault));
        Self {
            shown: shown.collect(),
            total: *total,
        }
    }
}

/// The original position of each line of a converted file.
pub(super) struct Origin<'a>(pub(super) &'a [Place]);

impl Origin<'_> {
    pub(super) fn of(&self, line: u32) -> Option<Place> {
        let index = usize::try_from(line).ok()?.checked_sub(1)?;
        self.0.get(index).copied()
    }

    pub(super) fn translate(&self, mut notes: Notes) -> Notes {
        for note in &mut notes.shown {
            note.place = self.of(note.place.line).unwrap_or(note.place);
        }
        notes
    }

    /// Translates the notes of a node about the `sent` text.
    ///
    /// The message for a repeated name has the number of a second line of that text, so it is made again.
    pub(super) fn translate_answer(
        &self,
        mut notes: Notes,
        sent: &[u8],
        format: FileFormat,
    ) -> Notes {
        let mut repeated = notes
            .shown
            .iter_mut()
            .filter(|note| ConflictCode::from(&*note.reason) == ConflictCode::Repeated)
            .peekable();
        if repeated.peek().is_some()
            && let Ok(parsed) = parse_within(format, sent, Invalid::Skip, ImportRoom::UNLIMITED)
        {
            for note in repeated {
                if let Some(message) = self.repetition(&parsed.rows, note.place) {
                    note.message = message;
                }
            }
        }
        self.translate(notes)
    }

    /// Says which earlier line has the address and a name of the row at `place`.
    fn repetition(&self, rows: &[Row], place: Place) -> Option<String> {
        let index = rows.iter().position(|row| row.place.line == place.line)?;
        let (before, from_row) = rows.split_at(index);
        let host = &from_row.first()?.host;
        let mut earlier = before.iter().filter(|row| row.host.data == host.data);
        earlier.find_map(|row| {
            let name = host
                .names()
                .find(|name| row.host.names().any(|other| other == *name))?;
            let first = self.of(row.place.line)?;
            Some(format!("{} {name} is already on {first}", host.data))
        })
    }
}
