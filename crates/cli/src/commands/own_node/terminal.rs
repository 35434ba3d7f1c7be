//! Shows the notes and asks the questions of [`machine`].

use crate::commands::cluster::remove_node;
use crate::commands::prompt::{self, Confirmation};
use client::output::{Output, to_stderr};
use client::{Client, signals::Interrupt};
use reports::{Report, escape_controls, failure::Failure, members::ClusterNode};

/// The user at the standard streams of this process.
pub(in crate::commands) struct Terminal<'a>(pub(in crate::commands) &'a Output);

impl machine::User for Terminal<'_> {
    fn note(&self, text: &str) {
        self.0.note(&escape_controls(text));
    }

    fn tell(&self, lines: &str) {
        to_stderr(&escape_controls(lines));
    }

    fn report(&self, report: &impl Report) -> Result<(), Failure> {
        self.0.report(report)
    }

    fn must_confirm(&self, yes: bool) -> Result<bool, Failure> {
        Confirmation::new(yes).map(Confirmation::is_interactive)
    }

    async fn affirms(&self, question: &str, interrupt: &mut Interrupt) -> Result<bool, Failure> {
        prompt::affirms(&escape_controls(question), interrupt).await
    }

    /// An empty line means yes, and the end of standard input no.
    async fn agrees(&self, question: &str) -> Result<bool, Failure> {
        let question = escape_controls(&format!("{question} [Y/n] "));
        let answer = prompt::line(&question, &mut Interrupt::watch()).await?;
        let word = answer.trim().to_ascii_lowercase();
        Ok(!answer.is_empty() && matches!(word.as_str(), "" | "y" | "yes"))
    }

    async fn secret(&self, question: &str) -> Result<String, Failure> {
        prompt::secret(&escape_controls(question), &mut Interrupt::watch()).await
    }

    async fn remove(
        &self,
        client: &mut Client,
        node: &ClusterNode,
        yes: bool,
    ) -> Result<u32, Failure> {
        remove_node(client, node, yes).await
    }

    async fn remove_router(&self, client: &mut Client, name: &str) -> Result<(), Failure> {
        let removed = client
            .remove_router(name, &crate::commands::new_request()?)
            .await?;
        self.tell(&self.0.text(&removed));
        Ok(())
    }
}
