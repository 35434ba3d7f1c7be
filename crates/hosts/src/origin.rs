//! Which part of the product has made a change. The request id stores that, and only this module knows its spellings.

use crate::home::Home;
use crate::host::Host;
use crate::projection::Projection;
use crate::value::{RequestId, Revision};
use thiserror::Error;

/// A part whose changes other rules treat differently from those of a user.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Origin {
    /// `migrate` of versions up to 0.10, or its undo.
    Migration,
    /// A node has copied an edit of a followed resolver.
    Following,
    /// A node has released rows whose resolver has left the cluster, or has lost its files.
    Release,
    /// The same by a leader of version 0.9.
    EarlierRelease,
    /// A node has copied an edit of a static lease (ADR 60).
    StaticLease,
}

impl Origin {
    /// `None` for any other request, such as that of a user.
    pub fn of(request: &RequestId) -> Option<Self> {
        // `release-1.2` is a likely id of a pipeline.
        if Self::EarlierRelease.has_made(request) {
            return Some(Self::EarlierRelease);
        }
        let by_prefix = [
            Self::Migration,
            Self::Release,
            Self::Following,
            Self::StaticLease,
        ];
        by_prefix
            .into_iter()
            .find(|origin| origin.after_kind(request).is_some())
    }

    /// The word with which its request ids begin.
    pub const fn kind(self) -> &'static str {
        match self {
            Self::Migration => "migrate",
            Self::Following => "follow",
            Self::Release => "follow-orphans",
            Self::EarlierRelease => "release",
            Self::StaticLease => "static-lease",
        }
    }

    /// A request id of this origin.
    pub fn request_id(self, random: u128) -> RequestId {
        RequestId::parse(&format!("{}-{random:032x}", self.kind())).expect("it is short and plain")
    }

    /// Rejects a `request` that only looks like one of the product. Its change would not count as that of a user.
    pub fn reject_imitation(request: &RequestId) -> Result<(), ReservedRequestId> {
        match Self::of(request) {
            Some(origin) if !origin.has_made(request) => Err(ReservedRequestId(origin)),
            _ => Ok(()),
        }
    }

    /// Whether `request` is one of [`Self::request_id`], or a part of one.
    fn has_made(self, request: &RequestId) -> bool {
        let random = self
            .after_kind(request)
            .and_then(|rest| rest.split('/').next());
        random.is_some_and(|digits| {
            digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
        })
    }

    fn after_kind(self, request: &RequestId) -> Option<&str> {
        request
            .as_str()
            .strip_prefix(self.kind())?
            .strip_prefix('-')
    }
}

/// A request id begins like those of a part of the product.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
#[error("request ids that begin with `{}-` are reserved: choose another one", .0.kind())]
pub struct ReservedRequestId(Origin);

impl Projection {
    /// The origin of the change at `revision`; `None` for that of a user, or if the request table has dropped it.
    pub fn origin_at(&self, revision: Revision) -> Option<Origin> {
        Origin::of(&self.request_at(revision)?.request)
    }

    /// Whether `row` has lost its entry by its last change, although no user has deleted that. The entry is likely to return.
    pub fn awaits_entry(&self, row: &Host) -> bool {
        row.home() == Home::Cluster && self.origin_at(row.version) == Some(Origin::Release)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_ids_give_the_origin_and_only_an_imitation_is_rejected() {
        let random = "0123456789abcdef0123456789abcdef";
        for (text, origin, is_rejected) in [
            ("migrate-RANDOM", Some(Origin::Migration), false),
            ("migrate-RANDOM/2", Some(Origin::Migration), false),
            ("migrate-1", Some(Origin::Migration), true),
            ("follow-7f", Some(Origin::Following), true),
            ("follow-orphans-RANDOM", Some(Origin::Release), false),
            ("static-lease-7f", Some(Origin::StaticLease), true),
            ("release-RANDOM", Some(Origin::EarlierRelease), false),
            ("release-1.2", None, false),
            ("migrated", None, false),
        ] {
            let request = RequestId::parse(&text.replace("RANDOM", random)).unwrap();
            assert_eq!(Origin::of(&request), origin, "{text}");
            assert_eq!(
                Origin::reject_imitation(&request).is_err(),
                is_rejected,
                "{text}"
            );
        }
    }
}
