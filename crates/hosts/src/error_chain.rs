//! Formats an error with its causes on one line.
//!
//! A cause is omitted if its text is already in the line: some libraries repeat the cause in their own message.

use std::error::Error;
use std::fmt;

/// Displays an error and its causes, separated by colons.
#[derive(Debug)]
pub struct Chain<'a>(pub &'a dyn Error);

impl fmt::Display for Chain<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&with_causes(self.0.to_string(), self.0))
    }
}

/// An error and its causes as one line: `error: cause: cause`.
pub fn chain(error: &dyn Error) -> String {
    Chain(error).to_string()
}

/// Appends the causes of `error` to `line`, which stands for the error itself.
pub fn with_causes(mut line: String, error: &dyn Error) -> String {
    let mut cause = error.source();
    while let Some(error) = cause {
        let message = error.to_string();
        if !line.contains(&message) {
            line = format!("{line}: {message}");
        }
        cause = error.source();
    }
    line
}

/// An error and its causes, filtered by type.
pub fn causes<'a, E: Error + 'static>(
    error: &'a (dyn Error + 'static),
) -> impl Iterator<Item = &'a E> {
    std::iter::successors(Some(error), |&error| error.source())
        .filter_map(|error| error.downcast_ref())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("{message}")]
    struct Link {
        message: &'static str,
        #[source]
        cause: Option<Box<Self>>,
    }

    fn link(message: &'static str, cause: Option<Link>) -> Link {
        Link {
            message,
            cause: cause.map(Box::new),
        }
    }

    #[test]
    fn a_cause_is_not_repeated() {
        let disk = link("no space", None);
        let log = link("cannot write the log", Some(disk));
        let library = link("when writing: cannot write the log", Some(log));
        let part = link("the part ended", Some(library));
        assert_eq!(
            Chain(&part).to_string(),
            "the part ended: when writing: cannot write the log: no space"
        );
    }
}
