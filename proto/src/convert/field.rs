//! The field of a request that an error is about, as a value: callers do not have to read the message.

use super::access::{EXPIRES_RULE, ROLE_RULE};
use super::{InvalidEdits, InvalidLogin, InvalidMessage};
use hosts::error_chain::{causes, chain};
use std::error::Error;

/// A field of a request that is not valid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InvalidField {
    /// The name of the field.
    pub field: &'static str,
    /// What is wrong, without the name of the field; `None` if only the whole message says that.
    pub detail: Option<String>,
}

impl InvalidField {
    /// The field that an error of a conversion is about. In a list of edits, it is the field within the edit.
    pub fn of(error: &(dyn Error + 'static)) -> Option<Self> {
        if let Some(invalid) = causes::<InvalidMessage>(error).next()
            && let Some(field) = Self::of_message(invalid)
        {
            return Some(field);
        }
        if error.is::<InvalidEdits>() {
            return Some(Self {
                field: "edits",
                detail: None,
            });
        }
        error.downcast_ref().map(Self::of_login)
    }

    fn of_message(error: &InvalidMessage) -> Option<Self> {
        use InvalidMessage as Is;
        let field = match error {
            Is::Missing { field }
            | Is::SnapshotId { field, .. }
            | Is::Label { field, .. }
            | Is::Actor { field, .. }
            | Is::Policy { field, .. }
            | Is::Record { field, .. }
            | Is::Time { field }
            | Is::Query { field, .. }
            | Is::Negative { field, .. }
            | Is::Unknown { field, .. } => *field,
            Is::Id(_) | Is::SessionId(_) => "id",
            Is::ChangedFrom(_) => "changed_from",
            Is::RequestId(_) => "request_id",
            Is::Name(_) => "name",
            Is::EditToken(_) => "edit_token",
            Is::Address(_) => "ip_address",
            Is::FailoverAddress(_) => "addresses",
            Is::Machine(_) | Is::Machines => "machines",
            Is::Lifetime(_) | Is::LifetimeInEdits => "expires_in_seconds",
            Is::Hostname(_) => "hostname",
            Is::Alias { .. } | Is::Aliases(_) => "aliases",
            Is::Tag { .. } | Is::Tags(_) => "tags",
            Is::Mac(_) => "mac",
            Is::Ttl(_) => "ttl",
            Is::Comment(_) => "comment",
            Is::Version(_) => "version",
            // These are about several fields.
            Is::PastOfSession
            | Is::IdAndName
            | Is::TwoEnds
            | Is::FailoverAndHost
            | Is::Scope
            | Is::HostAsRecord => return None,
        };
        let detail = match error {
            // The cause has only the numbers.
            Is::Aliases(_) | Is::Tags(_) => None,
            _ => error.source().map(chain),
        };
        Some(Self { field, detail })
    }

    fn of_login(error: &InvalidLogin) -> Self {
        let (field, detail) = match error {
            InvalidLogin::Name(cause) => ("name", Some(chain(cause))),
            InvalidLogin::Role => ("role", Some(ROLE_RULE.to_owned())),
            InvalidLogin::Domain(cause) => ("domain", Some(chain(cause))),
            InvalidLogin::Expires => ("expires", Some(EXPIRES_RULE.to_owned())),
            InvalidLogin::Field(field) => (*field, None),
        };
        Self { field, detail }
    }
}
