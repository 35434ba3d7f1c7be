//! Asks for the value that only the user knows, so that a command of `doctor` works as it is pasted.

use client::output::to_stderr;
use reports::failure::Failure;
use std::ffi::OsString;
use std::io::{self, BufRead as _, IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};

/// The `arguments`, with the user's answer in place of a placeholder. An empty answer is an error, because the
/// placeholder itself can be a valid value.
pub(crate) fn filled(arguments: &[OsString]) -> Result<Vec<OsString>, Failure> {
    let mut arguments = arguments.to_vec();
    if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        return Ok(arguments);
    }
    for (words, question) in QUESTIONS {
        let start = arguments
            .windows(words.len())
            .position(|window| window == words);
        if let Some(start) = start
            && let Some(placeholder) = arguments.get_mut(start + words.len() - 1)
            && !Path::new(&*placeholder).exists()
        {
            let answer = ask(question)?;
            if answer.is_empty() {
                let message = format!("{} needs a value", placeholder.display());
                return Err(Failure::usage(message).hint("run the command again, and type one"));
            }
            *placeholder = with_home(&answer, std::env::home_dir());
        }
    }
    Ok(arguments)
}

fn ask(question: &str) -> Result<String, Failure> {
    to_stderr(&format!("{question}: "));
    let mut line = String::new();
    io::stdin()
        .lock()
        .take(ANSWER_BYTES_MAX)
        .read_line(&mut line)
        .map_err(|cause| Failure::usage(format!("cannot read the answer: {cause}")))?;
    Ok(line.trim().to_owned())
}

/// Expands a leading `~/`, as the shell would have.
fn with_home(answer: &str, home: Option<PathBuf>) -> OsString {
    match (answer.strip_prefix("~/"), home) {
        (Some(below), Some(home)) => home.join(below).into(),
        _ => answer.into(),
    }
}

/// The words that end in a placeholder, and the question for it.
const QUESTIONS: [(&[&str], &str); 11] = [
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
    (&["vip", "remove", "IP"], "Virtual IP to remove"),
    (&["set", "site", "SITE"], "Site of this node"),
    (&["backup", "create", "FILE"], "File for the backup"),
    (&["import", "--dry-run", "FILE"], "File to compare"),
    (&["explain", "NAME"], "Name to explain"),
];

const VOTE_FOLDER: &str = "Folder of a NAS that both nodes have mounted";

const ANSWER_BYTES_MAX: u64 = 4096;

#[cfg(test)]
mod tests {
    use super::{QUESTIONS, with_home};

    #[test]
    fn each_placeholder_in_a_remedy_has_a_question() {
        let problems = include_str!("../../../docs/reference/problems.md");
        let is_placeholder = |word: &&str| word.bytes().all(|byte| byte.is_ascii_uppercase());
        for command in problems.split('`').skip(1).step_by(2) {
            let words = Vec::from_iter(command.split_whitespace());
            if words.contains(&"router-hosts") && words.iter().any(is_placeholder) {
                let mut asked = QUESTIONS.iter().map(|(words, _)| words.join(" "));
                assert!(asked.any(|part| command.contains(&part)), "{command}");
            }
        }
    }

    #[test]
    fn only_a_leading_tilde_is_the_home_directory() {
        for (answer, expected) in [("~/backups", "/root/backups"), ("/mnt/~/a", "/mnt/~/a")] {
            assert_eq!(with_home(answer, Some("/root".into())), expected);
        }
    }
}
