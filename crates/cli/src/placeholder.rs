//! Asks for the value that only the user knows, so that a command of `doctor` works as it is pasted.

use client::output::to_stderr;
use std::ffi::OsString;
use std::io::{self, BufRead as _, IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};

/// The `arguments`, with the user's answer in place of a placeholder. Without an answer, the command rejects the placeholder.
pub(crate) fn filled(arguments: &[OsString]) -> Vec<OsString> {
    let mut arguments = arguments.to_vec();
    if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return arguments;
    }
    for (words, question) in QUESTIONS {
        let start = arguments
            .windows(words.len())
            .position(|window| window == words);
        if let Some(start) = start
            && let Some(placeholder) = arguments.get_mut(start + words.len() - 1)
            && !Path::new(&*placeholder).exists()
            && let Some(answer) = ask(question)
        {
            *placeholder = with_home(&answer, std::env::home_dir());
        }
    }
    arguments
}

fn ask(question: &str) -> Option<String> {
    to_stderr(&format!("{question}: "));
    let mut line = String::new();
    io::stdin()
        .lock()
        .take(ANSWER_BYTES_MAX)
        .read_line(&mut line)
        .ok()?;
    let answer = line.trim();
    (!answer.is_empty()).then(|| answer.to_owned())
}

/// Expands a leading `~/`, as the shell would have.
fn with_home(answer: &str, home: Option<PathBuf>) -> OsString {
    match (answer.strip_prefix("~/"), home) {
        (Some(below), Some(home)) => home.join(below).into(),
        _ => answer.into(),
    }
}

/// The words that end in a placeholder, and the question for it.
const QUESTIONS: [(&[&str], &str); 6] = [
    (
        &["alarm", "add", "URL"],
        "URL of the service that gets the messages",
    ),
    (
        &["backup", "schedule", "DIR"],
        "Directory for the backups, best on another disk or a NAS",
    ),
    (&["vote", "allow", "FOLDER"], VOTE_FOLDER),
    (&["vote", "add", "FOLDER"], VOTE_FOLDER),
    (
        &["vip", "add", "IP"],
        "Virtual IP, a free address outside the DHCP range",
    ),
    (&["--upstream", "IP"], "Address of the upstream DNS server"),
];

const VOTE_FOLDER: &str = "Folder of a NAS that both nodes have mounted";

const ANSWER_BYTES_MAX: u64 = 4096;

#[cfg(test)]
mod tests {
    use super::with_home;

    #[test]
    fn only_a_leading_tilde_is_the_home_directory() {
        for (answer, expected) in [("~/backups", "/root/backups"), ("/mnt/~/a", "/mnt/~/a")] {
            assert_eq!(with_home(answer, Some("/root".into())), expected);
        }
    }
}
