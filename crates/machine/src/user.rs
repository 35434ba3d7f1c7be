//! The user of a command that changes this machine.

use client::Observer;
use client::signals::Interrupt;
use reports::Report;
use reports::failure::Failure;

/// Reads notes and answers questions. The command line implements it, and escapes control characters in all texts.
#[expect(async_fn_in_trait, reason = "a command runs on one thread")]
pub trait User: Observer {
    /// Shows complete lines, even if the user wants only errors.
    fn tell(&self, lines: &str);

    /// As [`Self::tell`], for the report of one step of a command.
    fn tell_report(&self, report: &impl Report);

    /// Shows the report of a command that can still warn or fail afterwards.
    fn report(&self, report: &impl Report) -> Result<(), Failure>;

    /// Shows a progress bar until the result is dropped. The result takes the finished and the total number.
    fn progress(&self, label: &'static str) -> Box<dyn Fn(usize, usize)>;

    /// Whether to ask before a change: not with `yes`. Fails if there is neither `yes` nor a terminal.
    fn must_confirm(&self, yes: bool) -> Result<bool, Failure>;

    /// Asks a question whose default answer is no.
    async fn affirms(&self, question: &str, interrupt: &mut Interrupt) -> Result<bool, Failure>;

    /// Asks a question whose default answer is yes.
    async fn agrees(&self, question: &str) -> Result<bool, Failure>;

    /// Asks for a line, which is empty at the end of the input.
    async fn line(&self, question: &str) -> Result<String, Failure>;

    /// Asks for a line without showing it. The line is empty at the end of the input.
    async fn secret(&self, question: &str) -> Result<String, Failure>;

    /// Asks whether to remove a node although no further one may fail then. Any other `refusal` is returned.
    async fn confirm_removal(&self, refusal: Failure) -> Result<(), Failure>;

    /// Shows a warning, unless the user wants only errors.
    fn warn(&self, text: &str) {
        self.note(&format!("warning: {text}"));
    }

    /// Whether the user can answer questions.
    fn is_present(&self) -> bool {
        self.must_confirm(false).is_ok()
    }
}
