//! Gives a client what it needs to move followed names: `--move`, the question, and the rows that a command edits.

use super::prompt::{self, Confirmation};
use crate::args::host::Moves;
use crate::args::purpose::Purpose;
use client::output::end_progress;
use client::signals::Interrupt;
use client::{Client, Prerequisites};
use hosts::{Command, Host, HostFields};
use reports::escape_controls;
use reports::failure::Failure;

/// Lets the client of a change ask the person at a terminal.
pub(super) fn offer(purpose: Purpose, client: &mut Client) {
    if purpose == Purpose::Change && Confirmation::given().has_terminal() {
        client.ask_before_move(|question| Box::pin(confirms(question)));
    }
}

/// Adds the move that a change needs to its `prerequisites`. `command` makes that change from all rows, if any of them
/// follows a resolver.
///
/// # Errors
/// The change edits a name whose entry cannot be disabled, without `--move`.
pub(super) async fn foresee(
    prerequisites: &mut Prerequisites,
    client: &mut Client,
    command: impl FnOnce(&[Host]) -> Option<Command>,
) -> Result<(), Failure> {
    let view = prerequisites.view();
    if !client.can_ask_ahead() || client.followed_rows_in(view).await?.value.is_empty() {
        return Ok(());
    }
    let (rows, _) = client.all_rows(view).await?;
    match command(&rows).and_then(|command| declared::needed_move(rows, &command)) {
        Some(rejection) => client.add_move(prerequisites, rejection).await,
        None => Ok(()),
    }
}

impl Moves {
    /// Prepares `client` for a change of any rows.
    pub(super) const fn give_to(self, client: &mut Client) {
        client.permit_move(self.is_permitted);
    }

    /// Prepares `client` for a change of the rows that `is_edited` selects.
    pub(super) fn of_rows(
        self,
        client: &mut Client,
        is_edited: impl Fn(&Host) -> bool + Send + Sync + 'static,
    ) {
        self.give_to(client);
        client.announce_edit(is_edited);
    }

    /// Prepares `client` for the addition of `new`. With `if_not_exists`, that may change nothing.
    pub(super) fn of_addition(self, client: &mut Client, new: &HostFields, if_not_exists: bool) {
        // A host with a site leaves the followed name alone.
        if if_not_exists || new.site().is_some() {
            return self.give_to(client);
        }
        let sets = Vec::from_iter(new.record_sets());
        self.of_rows(client, move |row| {
            row.record_sets().any(|set| sets.contains(&set))
        });
    }
}

async fn confirms(question: &str) -> Result<bool, Failure> {
    end_progress();
    prompt::affirms(&escape_controls(question), &mut Interrupt::watch()).await
}
