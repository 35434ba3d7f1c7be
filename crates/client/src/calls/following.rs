//! Releases rows that follow a resolver: they lose the tag of their owner, and stay as ordinary rows (ADR 86).

use crate::{Answer, Client, Listing, RequestKey, View, required};
use hosts::{Home, Host, HostFields, Owner, RecordName};
use proto::convert::plan_to_wire;
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;

/// The followed rows to release.
#[derive(Copy, Clone, Debug)]
pub enum Release<'a> {
    /// All rows of a resolver.
    Owner(&'a Owner),
    /// The rows with these names, and those that share another name with them. A name has one home, so a row that
    /// stayed behind would lose the shared name.
    Names(&'a BTreeSet<RecordName>),
}

impl Client {
    /// Releases rows as one change, and returns them as they were. It needs no answer of their resolver's node.
    pub async fn release(
        &mut self,
        release: Release<'_>,
        key: &RequestKey,
    ) -> Result<Answer<Vec<Host>>, Failure> {
        let mut attempt_key = key.clone();
        let mut attempts = 1;
        loop {
            match self.try_release(release, attempt_key).await {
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
        release: Release<'_>,
        key: RequestKey,
    ) -> Result<Answer<Vec<Host>>, Failure> {
        let followed = self.followed_rows().await?;
        let rows = release.select(followed.value);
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
        let listing = Listing {
            filter: Some(Home::SEARCH_FOR_RESOLVERS.to_owned()),
            ..Listing::default()
        };
        let mut rows = self.list_hosts(&listing).await?;
        rows.value.extend(self.all_records(View::default()).await?);
        rows.value.retain(|row| row.followed_from().is_some());
        Ok(rows)
    }
}

impl Release<'_> {
    fn select(self, mut followed: Vec<Host>) -> Vec<Host> {
        let mut names = match self {
            Self::Owner(owner) => {
                followed.retain(|row| row.is_owned_by(owner));
                return followed;
            }
            Self::Names(names) => names.clone(),
        };

        let mut selected = Vec::new();
        loop {
            let has_name = |row: &mut Host| row.record_sets().any(|set| names.contains(&set.name));
            let found = Vec::from_iter(followed.extract_if(.., has_name));
            if found.is_empty() {
                return selected;
            }
            let sets = found.iter().flat_map(|row| row.record_sets());
            names.extend(sets.map(|set| set.name));
            selected.extend(found);
        }
    }
}

const ATTEMPTS_MAX: u32 = 5;
