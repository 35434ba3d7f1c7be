//! Lets an operation show what it does.

use crate::output::Output;
use reports::escape_controls;

/// Shows notes and progress, and escapes control characters in the notes.
pub trait Observer {
    /// Shows a line, unless the user wants only errors.
    fn note(&self, text: &str);

    /// Shows a spinner until the result is dropped. The result takes a new label.
    fn spinner(&self, label: &'static str) -> Box<dyn Fn(&str)>;
}

impl Observer for Output {
    fn note(&self, text: &str) {
        Self::note(self, &escape_controls(text));
    }

    fn spinner(&self, label: &'static str) -> Box<dyn Fn(&str)> {
        let bar = self.waiting(label);
        Box::new(move |label| bar.set_message(label.to_owned()))
    }
}
