//! Lets one question of a command cover all that its change needs: continuing with one node, and moving followed names.
//!
//! The client usually asks about each when a call is rejected. A command that has a question of its own, or that must read
//! before it knows its change, gets the [`Prerequisites`] first. It reads with their view, and then asks once.

use crate::without_quorum::Pause;
use crate::{Client, View};
use hosts::FollowedRejection;
use proto::convert::Consistency;
use reports::failure::Failure;

/// What a person must confirm before a change can succeed. A script has none: its change is rejected.
#[derive(Default, Debug)]
pub struct Prerequisites {
    pause: Option<Pause>,
    move_question: Option<String>,
}

impl Prerequisites {
    /// Whether the change needs no confirmation.
    pub const fn is_empty(&self) -> bool {
        self.pause.is_none() && self.move_question.is_none()
    }

    /// Whether one node of a pair must continue alone.
    pub const fn is_paused(&self) -> bool {
        self.pause.is_some()
    }

    /// The view for reads before the question: in a paused pair, the copy of the node that would continue.
    pub fn view(&self) -> View {
        let mut view = View::default();
        if self.is_paused() {
            view.consistency = Consistency::Local;
        }
        view
    }

    /// The command's `own` question, extended by all that a yes permits. If the question about a move takes its place,
    /// `effect` states what a yes does to the command.
    pub fn question(&self, own: &str, effect: &str) -> String {
        match &self.move_question {
            Some(question) => self.with_continuation(&format!("{effect}\n{question}")),
            None => self.with_continuation(own),
        }
    }

    fn with_continuation(&self, question: &str) -> String {
        match &self.pause {
            Some(pause) => pause.offer.question_with(question),
            None => question.to_owned(),
        }
    }
}

impl Client {
    /// Finds out whether a person must let one node continue, without asking.
    ///
    /// # Errors
    /// No node answers, or a pair is paused and this user cannot end that.
    pub async fn prerequisites(&mut self) -> Result<Prerequisites, Failure> {
        Ok(Prerequisites {
            pause: self.find_pause().await?,
            move_question: None,
        })
    }

    /// Adds the move for which the leader would answer with `rejection`.
    ///
    /// # Errors
    /// An entry cannot be disabled, and the move is not permitted yet.
    pub async fn add_move(
        &mut self,
        prerequisites: &mut Prerequisites,
        rejection: FollowedRejection,
    ) -> Result<(), Failure> {
        if !self.moving.is_permitted {
            prerequisites.move_question = Some(self.question_of(rejection).await?);
        }
        Ok(())
    }

    /// Acts on a yes to [`Prerequisites::question`].
    pub async fn fulfil(&mut self, prerequisites: Prerequisites) -> Result<(), Failure> {
        if prerequisites.move_question.is_some() {
            self.permit_move(true);
        }
        match &prerequisites.pause {
            Some(pause) => self.accept_offer(&pause.offer).await,
            None => Ok(()),
        }
    }

    /// Asks about the prerequisites of a command that has no question of its own, and fulfils them.
    ///
    /// # Errors
    /// The answer is no.
    pub async fn confirm(&mut self, prerequisites: Prerequisites) -> Result<(), Failure> {
        let Some(question) = &prerequisites.move_question else {
            return match prerequisites.pause {
                Some(pause) => self.ask_to_end(pause).await,
                None => Ok(()),
            };
        };
        self.confirm_move(&prerequisites.with_continuation(question))
            .await?;
        self.fulfil(prerequisites).await
    }
}
