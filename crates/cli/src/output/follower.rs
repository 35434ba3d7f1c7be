//! Prints changes one by one, for `watch` and `log --follow`.

use client::output::{Format, Output, written};
use reports::failure::Failure;
use reports::history::ChangeView;
use reports::table::{csv, header};
use reports::{json_line, visible};
use std::io::{self, Write as _};

/// Prints each change as a line on standard output, without buffering.
pub(crate) struct Follower {
    format: Format,
    page: reports::Page,
    /// Whether the header of the CSV is printed.
    begun: bool,
}

impl Follower {
    /// A follower that prints in the format of `output`.
    pub(crate) const fn new(output: &Output) -> Self {
        Self {
            format: output.format(),
            page: output.page(),
            begun: false,
        }
    }

    /// Prints these changes. Returns false if the reader has closed the pipe.
    pub(crate) fn changes(&mut self, changes: &[ChangeView]) -> Result<bool, Failure> {
        let mut text = String::new();
        if self.format == Format::Csv && !self.begun {
            text = csv(&[header(&ChangeView::CSV_HEADER)]);
        }
        self.begun = true;
        for change in changes {
            text.push_str(&match self.format {
                Format::Table => visible(self.page.letters(&change.line())) + "\n",
                Format::Json => json_line(change),
                Format::Csv => csv(&[change.csv_row()]),
            });
        }
        let mut out = io::stdout().lock();
        match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
            Err(cause) if cause.kind() == io::ErrorKind::BrokenPipe => Ok(false),
            result => written(result).map(|()| true),
        }
    }
}
