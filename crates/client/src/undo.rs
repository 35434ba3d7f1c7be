//! The calls that undo a change.

use super::host_calls::unreadable;
use super::snapshots::history_service;
use super::{Answer, CHANGE, Client, READ, RequestKey, request, revision_of};
use crate::failure::Failure;
use hosts::Revision;
use proto::convert::{Undo, UndoResult};
use proto::history::UndoChangeRequest;

impl Client {
    /// Undoes the change at `revision`, as a new change. With `partial`, hosts that were changed again are left out.
    pub async fn undo(
        &mut self,
        revision: Revision,
        partial: bool,
        key: &RequestKey,
    ) -> Result<Answer<UndoResult>, Failure> {
        let message = UndoChangeRequest::from(Undo {
            revision,
            partial,
            dry_run: false,
        });
        let call = async |channel, attempt| {
            let request = request(message, Some(&key.id), attempt)?;
            history_service(channel).undo_change(request).await
        };
        let (what, limit) = (format!("undo revision {revision}"), self.limit(CHANGE));
        let answer = self.change(&what, key, Some(limit), call).await?;
        let revision = revision_of(answer.metadata());
        let value = answer.into_inner().try_into();
        let value = value.map_err(|fault| unreadable(&fault))?;
        Ok(Answer { value, revision })
    }

    /// Computes what [`Client::undo`] would change, without changing anything.
    pub async fn try_undo(
        &mut self,
        revision: Revision,
        partial: bool,
    ) -> Result<UndoResult, Failure> {
        let message = UndoChangeRequest::from(Undo {
            revision,
            partial,
            dry_run: true,
        });
        let call = async |channel, attempt| {
            let request = request(message, None, attempt)?;
            history_service(channel).undo_change(request).await
        };
        let what = format!("try the undo of revision {revision}");
        let answer = self.read(&what, self.limit(READ), call).await?;
        let result = answer.into_inner().try_into();
        result.map_err(|fault| unreadable(&fault))
    }
}
