//! Asks for confirmation.

use client::output::to_stderr;
use client::signals::Interrupt;
use reports::failure::{Failure, reasons};
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use std::fmt;
use std::io::{self, BufRead as _, IsTerminal as _, Read as _};
use std::thread;
use tokio::sync::oneshot;

/// How changes are confirmed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Confirmation {
    /// The user answers a question on the terminal.
    Interactive,
    /// `--yes` confirms everything but the deletion of all hosts.
    Given { terminal: bool },
}

/// The answer of the user.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Decision {
    Commit,
    Edit,
    Cancel,
}

impl Confirmation {
    /// The way to confirm changes; `yes` is the flag `--yes`.
    ///
    /// # Errors
    /// There is neither a terminal nor `--yes`.
    pub(super) fn new(yes: bool) -> Result<Self, Failure> {
        match Self::given() {
            given if yes => Ok(given),
            Self::Given { terminal: true } => Ok(Self::Interactive),
            _ => Err(Failure::of(
                reasons::NO_TERMINAL,
                "cannot ask for confirmation without a terminal",
            )),
        }
    }

    /// The confirmation of a command that asks only before it deletes all hosts.
    pub(super) fn given() -> Self {
        let terminal = io::stdin().is_terminal() && io::stderr().is_terminal();
        Self::Given { terminal }
    }

    /// Whether an editor can use the terminal.
    pub(super) const fn has_terminal(self) -> bool {
        matches!(self, Self::Interactive | Self::Given { terminal: true })
    }

    /// Whether a user answers questions.
    pub(super) const fn is_interactive(self) -> bool {
        matches!(self, Self::Interactive)
    }

    /// Checks that the deletion of all `count` hosts or records by `text` can be confirmed.
    ///
    /// # Errors
    /// There is no terminal.
    pub(super) fn can_ask_to_delete_all(
        self,
        text: impl fmt::Display,
        count: usize,
        noun: &str,
    ) -> Result<(), Failure> {
        match self.has_terminal() {
            true => Ok(()),
            false => Err(Failure::of(
                reasons::DELETES_ALL,
                format!("{text} deletes {}", all(count, noun)),
            )),
        }
    }

    /// Asks whether to delete all `count` hosts or records, also with `--yes`.
    pub(super) async fn ask_to_delete_all(
        self,
        count: usize,
        noun: &str,
        interrupt: &mut Interrupt,
    ) -> Result<Decision, Failure> {
        let question = format!("This deletes {}. Continue?", all(count, noun));
        self.answer(&question, interrupt).await
    }

    /// Asks a question, and waits for a valid answer. With `--yes`, the editor is not opened again.
    pub(super) async fn answer(
        self,
        question: &str,
        interrupt: &mut Interrupt,
    ) -> Result<Decision, Failure> {
        let edit = if self.is_interactive() {
            "[e]dit again, "
        } else {
            ""
        };
        let question = format!("{question} [y]es, {edit}[n]o: ");
        loop {
            to_stderr(&question);
            let answer = read_line(interrupt).await?;
            let answer = answer.unwrap_or_else(|| "no".to_owned());
            match answer.trim().to_ascii_lowercase().as_str() {
                "y" | "yes" => return Ok(Decision::Commit),
                "e" | "edit" if self.is_interactive() => return Ok(Decision::Edit),
                "n" | "no" | "q" => return Ok(Decision::Cancel),
                _ => {}
            }
        }
    }
}

/// Asks a question; every answer but `y` and `yes` means no.
pub(super) async fn affirms(question: &str, interrupt: &mut Interrupt) -> Result<bool, Failure> {
    let question = format!("{question} [y/N] ");
    to_stderr(&question);
    let answer = read_line(interrupt).await?.unwrap_or_default();
    let answer = answer.trim().to_ascii_lowercase();
    Ok(matches!(answer.as_str(), "y" | "yes"))
}

/// Asks whether to go on in spite of `loss`. Enter means no, so without a terminal the command fails and names `--yes`.
///
/// # Errors
/// There is no terminal, or the user does not agree.
pub(super) async fn confirm_loss(loss: &str, question: &str) -> Result<(), Failure> {
    if !Confirmation::given().has_terminal() {
        let failure = Failure::of(reasons::NO_TERMINAL, loss.replace('\n', " "));
        return Err(failure.hint("nothing was changed; use --yes to do it all the same"));
    }
    if affirms(&format!("{loss}\n{question}"), &mut Interrupt::watch()).await? {
        return Ok(());
    }
    Err(Failure::of(reasons::DECLINED, "nothing was changed"))
}

/// Asks a question. An empty line means yes, and the end of standard input no.
pub(super) async fn agrees(question: &str) -> Result<bool, Failure> {
    let answer = line(&format!("{question} [Y/n] "), &mut Interrupt::watch()).await?;
    let word = answer.trim().to_ascii_lowercase();
    Ok(!answer.is_empty() && matches!(word.as_str(), "" | "y" | "yes"))
}

/// Reads a line of text, after a question if there is a terminal. It is empty at the end of standard input.
pub(super) async fn line(question: &str, interrupt: &mut Interrupt) -> Result<String, Failure> {
    if io::stdin().is_terminal() {
        to_stderr(question);
    }
    Ok(read_line(interrupt).await?.unwrap_or_default())
}

/// As [`line()`], but a terminal does not show what is typed.
pub(super) async fn secret(question: &str, interrupt: &mut Interrupt) -> Result<String, Failure> {
    let Ok(shown) = tcgetattr(io::stdin()) else {
        return line(question, interrupt).await;
    };
    let mut hidden = shown.clone();
    hidden.local_modes = (hidden.local_modes - LocalModes::ECHO) | LocalModes::ECHONL;
    let set = |modes| {
        let set = tcsetattr(io::stdin(), OptionalActions::Now, modes);
        set.map_err(|cause| {
            Failure::of(
                reasons::NO_TERMINAL,
                format!("cannot set the terminal: {cause}"),
            )
        })
    };
    set(&hidden)?;
    let typed = line(question, interrupt).await;
    set(&shown).and(typed)
}

/// Reads a line from standard input; `None` at its end. The read runs on its own thread, which does not delay the exit
/// after Ctrl-C.
async fn read_line(interrupt: &mut Interrupt) -> Result<Option<String>, Failure> {
    let (sender, receiver) = oneshot::channel();
    thread::spawn(move || {
        let mut line = Vec::new();
        let read = io::stdin()
            .lock()
            .take(LINE_BYTES_MAX)
            .read_until(b'\n', &mut line);
        // After Ctrl-C there is no receiver.
        let answer = match read {
            Ok(1..) => Some(String::from_utf8_lossy(&line).into_owned()),
            Ok(0) | Err(_) => None,
        };
        sender.send(answer).ok();
    });
    tokio::select! {
        line = receiver => Ok(line.unwrap_or_default()),
        () = interrupt.comes() => Err(Failure::of(reasons::INTERRUPTED, "interrupted")),
    }
}

/// A longer line is read in parts.
const LINE_BYTES_MAX: u64 = 4096;

fn all(count: usize, noun: &str) -> String {
    match count {
        1 => format!("the only {noun}"),
        _ => format!("all {count} {noun}s"),
    }
}
