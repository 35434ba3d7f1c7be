//! Converts what `migrate` says about a file to the parts of reports.

use super::{FileContent, ImportedSheet};
use crate::failure::{Failure, FileLine, FileLines, reasons};
use hosts::limits::TEXT_BYTES_MAX;
use hosts_formats::Place;
use importers::{Content, ContentError, ImportFormat, Note, Notes, Summary};

/// The failure for the file `name`, which cannot be imported.
pub fn not_imported(name: &str, error: &ContentError) -> Failure {
    match error {
        ContentError::TooLarge => {
            let message = format!("{name} is larger than {TEXT_BYTES_MAX} bytes");
            Failure::of(reasons::FILE_TOO_LARGE, message)
        }
        ContentError::Spreadsheet => {
            let failure = Failure::of(
                reasons::INVALID_FILE,
                format!("{name} is not imported: {error}"),
            );
            failure.hint("then import the CSV file")
        }
        ContentError::KeaConfiguration | ContentError::DhcpdConfiguration => {
            let message = format!("{name} is not imported: {error}");
            Failure::of(reasons::INVALID_FILE, message)
                .hint("keep them there, or import them as CSV with the columns name, ip and mac")
        }
        ContentError::Column { field, .. } => {
            let message = format!("{name} is not imported: {error}");
            let option = field.as_str();
            Failure::of(reasons::INVALID_FILE, message).hint(format!(
                "give the title or number of the column with --{option}-column"
            ))
        }
        ContentError::NotCsv(_) => {
            let message = format!("{name} is not imported: {error}");
            Failure::of(reasons::INVALID_FILE, message)
                .hint("leave out these options; if the file is a table, add `--from csv`")
        }
        ContentError::OnePage => {
            let message = format!("{name} is not imported: {error}");
            Failure::of(reasons::INVALID_FILE, message)
                .hint("get the whole list as one page, with a higher `limit`; or import each page, but not exactly")
        }
        ContentError::NotUnderstood(lines) => {
            let message = format!("{name} is not imported: {error}");
            Failure::of(reasons::INVALID_FILE, message)
                .lines(lines.into())
                .hint("import it without --exact; or add `--invalid skip` if these lines define no names")
        }
        ContentError::UnknownFormat(first) => {
            let formats: Vec<_> = ImportFormat::all().map(ImportFormat::as_str).collect();
            let hint = format!(
                "save it in one of these formats, or name its format with --from: {}",
                formats.join(", ")
            );
            let message = format!("{name} is not imported: {error}");
            let lines = FileLines::from(&Notes::from(first.clone()));
            Failure::of(reasons::INVALID_FILE, message)
                .lines(lines)
                .hint(hint)
        }
        ContentError::Invalid {
            why,
            lines,
            is_other_format,
        } => {
            let row = if *is_other_format {
                reasons::OTHER_FORMAT
            } else if error.can_be_skipped() {
                reasons::INVALID_LINES
            } else {
                reasons::INVALID_FILE
            };
            Failure::of(row, format!("{name} is not imported: {why}")).lines(lines.into())
        }
    }
}

impl From<&Notes> for FileLines {
    fn from(Notes { shown, total }: &Notes) -> Self {
        let line = |note: &Note| FileLine::at(note.place, &note.reason, note.message.clone());
        Self {
            shown: shown.iter().map(line).collect(),
            total: *total,
        }
    }
}

impl FileLines {
    /// The warnings of a node without the invalid lines of `content`, which it lists, too.
    #[must_use]
    pub fn without_invalid(mut self, content: &Content) -> Self {
        let Notes { shown, total } = &content.summary.invalid;
        let is_same = |line: &FileLine, note: &Note| {
            (line.line, line.record) == (note.place.line, note.place.record)
        };
        let listed = self.shown.len();
        self.shown
            .retain(|line| !shown.iter().any(|note| is_same(line, note)));
        // The node has not counted the lines that a conversion of the file has left out.
        if self.shown.len() < listed {
            self.total = self.total.saturating_sub(*total).max(self.shown.len());
        }
        self
    }

    /// Translates the lines in an answer of a node to those of the original file.
    #[must_use]
    pub fn in_original(self, content: &Content) -> Self {
        let note = |FileLine {
                        line,
                        record,
                        reason,
                        message,
                    }| {
            let place = Place { line, record };
            Note {
                place,
                reason,
                message,
            }
        };
        let shown = self.shown.into_iter().map(note).collect();
        Self::from(&content.original(Notes {
            shown,
            total: self.total,
        }))
    }
}

impl From<&Summary> for FileContent {
    fn from(summary: &Summary) -> Self {
        let Summary {
            format,
            detected,
            hosts,
            records,
            leaves_records: _,
            invalid,
            omitted,
            reservations,
            skipped_local,
            sheet,
        } = summary;
        Self {
            format,
            detected: *detected,
            hosts: *hosts,
            records: *records,
            invalid: FileLines::from(invalid).shown,
            invalid_total: invalid.total,
            omitted: FileLines::from(omitted).shown,
            omitted_total: omitted.total,
            reservations: *reservations,
            skipped_local: *skipped_local,
            sheet: ImportedSheet::new(sheet),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn skipped_lines_hide_no_warning_whether_or_not_the_node_has_seen_them() {
        let options = importers::Options {
            invalid: hosts_formats::Invalid::Skip,
            ..importers::Options::default()
        };
        let file = "10.0.0.7 nas.lan\n10.0.0.300 tv.lan\n";
        let content = Content::read("home.hosts", file.into(), options).unwrap();
        let invalid = FileLines::from(&content.summary.invalid).shown.remove(0);
        let warning = FileLine {
            line: 1,
            ..invalid.clone()
        };
        for shown in [vec![warning.clone()], vec![invalid, warning]] {
            let total = shown.len();
            let warnings = FileLines { shown, total }.without_invalid(&content);
            assert_eq!((warnings.shown.len(), warnings.total), (1, 1));
        }
    }
}
