//! Shows the notes and asks the questions of [`machine`].

use crate::commands::cluster::confirm_removal;
use crate::commands::prompt::{self, Confirmation};
use client::output::{Output, to_stderr};
use client::{Observer, signals::Interrupt};
use reports::user_command;
use reports::{Report, escape_controls, failure::Failure};

/// The user at the standard streams of this process.
pub(in crate::commands) struct Terminal<'a>(pub(in crate::commands) &'a Output);

impl Observer for Terminal<'_> {
    fn note(&self, text: &str) {
        Observer::note(self.0, text);
    }

    fn spinner(&self, label: &'static str) -> Box<dyn Fn(&str)> {
        self.0.spinner(label)
    }
}

impl machine::User for Terminal<'_> {
    fn tell(&self, lines: &str) {
        to_stderr(&user_command::in_message(escape_controls(lines)));
    }

    fn tell_report(&self, report: &impl Report) {
        self.tell(&self.0.text(report));
    }

    fn report(&self, report: &impl Report) -> Result<(), Failure> {
        self.0.report(report)
    }

    fn progress(&self, label: &'static str) -> Box<dyn Fn(usize, usize)> {
        let bar = self.0.counting(0, label);
        Box::new(move |done, total| {
            bar.set_length(total as u64);
            bar.set_position(done as u64);
        })
    }

    fn must_confirm(&self, yes: bool) -> Result<bool, Failure> {
        Confirmation::new(yes).map(Confirmation::is_interactive)
    }

    async fn affirms(&self, question: &str, interrupt: &mut Interrupt) -> Result<bool, Failure> {
        prompt::affirms(&escape_controls(question), interrupt).await
    }

    async fn agrees(&self, question: &str) -> Result<bool, Failure> {
        prompt::agrees(&escape_controls(question)).await
    }

    async fn line(&self, question: &str) -> Result<String, Failure> {
        prompt::line(&escape_controls(question), &mut Interrupt::watch()).await
    }

    async fn secret(&self, question: &str) -> Result<String, Failure> {
        prompt::secret(&escape_controls(question), &mut Interrupt::watch()).await
    }

    async fn confirm_removal(&self, refusal: Failure) -> Result<(), Failure> {
        confirm_removal(refusal).await
    }
}
