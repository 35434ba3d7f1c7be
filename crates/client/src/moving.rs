//! Lets a change move the followed names that it edits, by an option or after one question (ADR 86).
//!
//! The leader rejects such a change with the question, and the client repeats it with the permission. Without a quorum
//! there is no leader, so the question about continuing alone takes it from the copy of one node.

use crate::{Attempt, Call, Client, View};
use diagnosis::following::{add_file, fixed_advice};
use futures::future::BoxFuture;
use hosts::{FollowedRejection, Host, Move};
use proto::convert::Consistency;
use reports::continuation::Continuation;
use reports::failure::{Exit, Failure, reasons};
use std::sync::Arc;

/// Asks a person a question, and returns whether the answer is yes.
pub type Confirms = fn(&str) -> BoxFuture<'_, Result<bool, Failure>>;

/// Selects the rows that a command edits, or to whose record set it adds.
type IsEdited = Arc<dyn Fn(&Host) -> bool + Send + Sync>;

/// What a client does about followed names.
#[derive(Default)]
pub(crate) struct Moving {
    pub(crate) is_permitted: bool,
    confirms: Option<Confirms>,
    is_edited: Option<IsEdited>,
}

impl Client {
    /// Sets whether further changes move the followed names that they edit.
    pub const fn permit_move(&mut self, is_permitted: bool) {
        self.moving.is_permitted = is_permitted;
    }

    /// Whether they do.
    pub const fn may_move(&self) -> bool {
        self.moving.is_permitted
    }

    /// Lets the client ask for that permission when a change needs it.
    pub fn ask_before_move(&mut self, confirms: Confirms) {
        self.moving.confirms = Some(confirms);
    }

    /// Whether a person can be asked for it. In an edit session, only the leader knows what a change would move.
    pub const fn can_ask_ahead(&self) -> bool {
        self.moving.confirms.is_some() && self.session.is_none()
    }

    /// Tells which rows the command edits, so that one question covers their move and continuing alone.
    pub fn announce_edit(&mut self, is_edited: impl Fn(&Host) -> bool + Send + Sync + 'static) {
        self.moving.is_edited = Some(Arc::new(is_edited));
    }

    /// The rejection that an edit of the selected rows would get without the permission, by the copy of the answering
    /// node. `None` if none of them follows a resolver.
    pub async fn foresee_move(
        &mut self,
        is_edited: &(dyn Fn(&Host) -> bool + Send + Sync),
    ) -> Result<Option<FollowedRejection>, Failure> {
        let local = View {
            consistency: Consistency::Local,
            at: None,
        };
        let followed = self.followed_rows_in(local).await?.value;
        let Some(first) = followed.iter().find(|row| is_edited(row)) else {
            return Ok(None);
        };
        let rejection = Move::among(&followed, is_edited).rejection(first.name(), first);
        self.with_advice(rejection).await.map(Some)
    }

    /// The question about the move that a rejection asks for.
    ///
    /// # Errors
    /// An entry cannot be disabled, so only `--move` moves its name.
    pub(crate) async fn question_of(
        &mut self,
        rejection: FollowedRejection,
    ) -> Result<String, Failure> {
        let rejection = self.with_advice(rejection).await?;
        match rejection.question() {
            Some(question) => Ok(question.to_owned()),
            None => Err(Failure::of(reasons::FOLLOWED_NAME, rejection)),
        }
    }

    /// Adds the file to a question. For an entry that cannot be disabled, it adds where that is, and why.
    async fn with_advice(
        &mut self,
        mut rejection: FollowedRejection,
    ) -> Result<FollowedRejection, Failure> {
        let nodes = self.node_reports().await?;
        if rejection.question().is_some() {
            add_file(&mut rejection, &nodes);
        } else {
            *rejection.advice = fixed_advice(rejection.home(), &rejection.name, &nodes);
        }
        Ok(rejection)
    }

    /// Makes a call, and repeats it if a person confirms the move that it needs.
    pub(crate) async fn call_or_move(
        &mut self,
        call: Call<'_>,
        attempt: &Attempt<'_>,
    ) -> Result<(), Failure> {
        let Err(failure) = self.call_or_ask(call, attempt).await else {
            return Ok(());
        };
        // The cluster has withdrawn the id of a rejected request that an earlier command may have sent.
        let is_new = call.key.is_none_or(|key| key.since.is_none());
        if let Some(question) = &failure.data.move_question
            && self.moving.confirms.is_some()
            && is_new
        {
            self.confirm_move(question).await?;
            return self.call_or_ask(call, attempt).await;
        }
        Err(failure)
    }

    /// Asks about the move of the announced edit and about `offer` at once. Returns false if there is no such move.
    ///
    /// # Errors
    /// The answer is no, or the edit would be rejected even after a yes.
    pub(crate) async fn confirm_move_alone(
        &mut self,
        offer: &Continuation,
    ) -> Result<bool, Failure> {
        if !self.can_ask_ahead() || self.moving.is_permitted {
            return Ok(false);
        }
        let Some(is_edited) = self.moving.is_edited.clone() else {
            return Ok(false);
        };
        let rejection = match self.foresee_move(&*is_edited).await {
            Ok(Some(rejection)) => rejection,
            Ok(None) => return Ok(false),
            Err(failure) if failure.exit == Exit::Interrupted => return Err(failure),
            // The leader then asks about the move, once the node continues.
            Err(failure) => {
                tracing::info!(failure = failure.message, "cannot foresee a move");
                return Ok(false);
            }
        };
        let Some(question) = rejection.question() else {
            return Err(Failure::of(reasons::FOLLOWED_NAME, rejection));
        };
        self.confirm_move(&offer.question_with(question)).await?;
        Ok(true)
    }

    pub(crate) async fn confirm_move(&mut self, question: &str) -> Result<(), Failure> {
        let is_confirmed = match self.moving.confirms {
            Some(confirms) => confirms(question).await?,
            None => false,
        };
        if !is_confirmed {
            return Err(Failure::of(reasons::DECLINED, "nothing was changed"));
        }
        self.permit_move(true);
        Ok(())
    }
}
