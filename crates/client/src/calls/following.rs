//! Releases rows that follow a resolver: they lose the tag of their owner, and stay as ordinary rows (ADR 86).

use crate::{Answer, Client, Listing, RequestKey, View, required};
use hosts::{Home, Host, HostFields, Owner};
use proto::convert::plan_to_wire;
use reports::failure::{Failure, reasons};

impl Client {
    /// Releases all rows of `owner` as one change, and returns them as they were. It needs no answer of their resolver's node.
    pub async fn release(
        &mut self,
        owner: &Owner,
        key: &RequestKey,
    ) -> Result<Answer<Vec<Host>>, Failure> {
        let mut attempt_key = key.clone();
        let mut attempts = 1;
        loop {
            match self.try_release(owner, attempt_key).await {
                // The resolver's node has changed one of its rows meanwhile.
                Err(failure)
                    if failure.reason == reasons::OVERTAKEN.reason() && attempts < ATTEMPTS_MAX =>
                {
                    attempts += 1;
                    attempt_key = key.part(&attempts.to_string())?;
                }
                result => return result,
            }
        }
    }

    async fn try_release(
        &mut self,
        owner: &Owner,
        key: RequestKey,
    ) -> Result<Answer<Vec<Host>>, Failure> {
        let followed = self.followed_rows().await?;
        let mut rows = followed.value;
        rows.retain(|row| row.is_owned_by(owner));
        let mut revision = followed.revision;
        if !rows.is_empty() {
            let released = Vec::from_iter(rows.iter().map(|row| HostFields {
                tags: row.tags_without_owner(),
                ..row.fields.clone()
            }));
            let edits = rows.iter().zip(&released);
            let edits = edits.map(|(row, fields)| (Some(row.id), Some(fields)));
            let parts = plan_to_wire(edits, required(revision)?);
            revision = self.apply_plan(&parts, &key.after(revision)).await?;
        }
        Ok(Answer {
            value: rows,
            revision,
        })
    }

    /// The hosts and records that follow any resolver. None of them is older than the revision of the answer.
    pub async fn followed_rows(&mut self) -> Result<Answer<Vec<Host>>, Failure> {
        self.followed_rows_in(View::default()).await
    }

    /// As [`Self::followed_rows`], in this view.
    pub async fn followed_rows_in(&mut self, view: View) -> Result<Answer<Vec<Host>>, Failure> {
        let listing = Listing {
            filter: Some(Home::SEARCH_FOR_RESOLVERS.to_owned()),
            view,
            ..Listing::default()
        };
        let mut rows = self.list_hosts(&listing).await?;
        rows.value.extend(self.all_records(view).await?);
        rows.value.retain(|row| row.followed_from().is_some());
        Ok(rows)
    }
}

const ATTEMPTS_MAX: u32 = 5;
