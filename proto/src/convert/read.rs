//! Read requests and their consistency.

use super::InvalidMessage;
use super::table::{FromWire, convert};
use crate::v1;
use hosts::{HostId, Hostname, Query, Revision};

/// The consistency of a read.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Consistency {
    /// The read sees every write that was acknowledged before it began, through any node.
    #[default]
    Linearizable,
    /// The read returns what the answering node has applied, without waiting.
    Local,
}

impl Consistency {
    /// Parses the number of the enum; 0 (absent) is linearizable.
    ///
    /// # Errors
    /// [`InvalidMessage::Unknown`] for an unknown number. A default could be weaker than the caller requires.
    pub fn from_wire(number: i32) -> Result<Self, InvalidMessage> {
        match v1::Consistency::try_from(number) {
            Ok(v1::Consistency::Unspecified | v1::Consistency::Linearizable) => {
                Ok(Self::Linearizable)
            }
            Ok(v1::Consistency::Local) => Ok(Self::Local),
            Err(_) => Err(InvalidMessage::Unknown {
                field: "consistency",
                known: "linearizable, local",
            }),
        }
    }

    /// The number of the enum.
    pub fn to_wire(self) -> i32 {
        match self {
            Self::Linearizable => v1::Consistency::Linearizable.into(),
            Self::Local => v1::Consistency::Local.into(),
        }
    }
}

/// A request for one host by id.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Get {
    pub id: HostId,
    /// The consistency of the read.
    pub consistency: Consistency,
    /// The state after this revision; `None` for the current one.
    pub at: Option<Revision>,
}

convert!(v1::GetHostRequest => Get { id, consistency, at: at_revision } ignoring edit_token);

/// A page of the list of hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct List {
    /// Only the hosts that match; `None` for all.
    pub filter: Option<Query>,
    /// Only the hosts with this whole hostname or alias.
    pub name: Option<Hostname>,
    /// Whether the other hosts with the hostname of a returned one follow.
    pub whole_names: bool,
    /// The maximum number; `None` for all after `offset`.
    pub limit: Option<usize>,
    /// The number of matching hosts to skip.
    pub offset: usize,
    /// The consistency of the read.
    pub consistency: Consistency,
    /// The state after this revision; `None` for the current one.
    pub at: Option<Revision>,
}

convert!(v1::ListHostsRequest => List {
    filter with unless_blank,
    name,
    whole_names,
    limit with unless_zero,
    offset with or_zero,
    consistency,
    at: at_revision,
} ignoring edit_token);

/// The hosts that match a query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Search {
    pub query: Query,
    /// The consistency of the read.
    pub consistency: Consistency,
    /// The state after this revision; `None` for the current one.
    pub at: Option<Revision>,
}

convert!(v1::SearchHostsRequest => Search { query, consistency, at: at_revision } ignoring edit_token);

/// A blank filter means "none": some clients always send the field.
fn unless_blank(
    field: &'static str,
    text: Option<String>,
) -> Result<Option<Query>, InvalidMessage> {
    FromWire::from_wire(field, text.filter(|text| !text.trim().is_empty()))
}

/// A limit of 0 means "none", for the same reason.
fn unless_zero(field: &'static str, limit: Option<i32>) -> Result<Option<usize>, InvalidMessage> {
    FromWire::from_wire(field, limit.filter(|limit| *limit != 0))
}

fn or_zero(field: &'static str, offset: Option<i32>) -> Result<usize, InvalidMessage> {
    FromWire::from_wire(field, offset.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(filter: Option<&str>, limit: Option<i32>, offset: Option<i32>) -> v1::ListHostsRequest {
        v1::ListHostsRequest {
            filter: filter.map(str::to_owned),
            limit,
            offset,
            ..Default::default()
        }
    }

    #[test]
    fn a_list_of_everything_is_the_empty_message() {
        let all = List {
            name: None,
            whole_names: false,
            filter: None,
            limit: None,
            offset: 0,
            consistency: Consistency::Linearizable,
            at: None,
        };
        assert_eq!(List::try_from(list(None, None, None)), Ok(all.clone()));
        assert_eq!(List::try_from(list(Some(" "), Some(0), Some(0))), Ok(all));
    }

    #[test]
    fn a_page_has_a_filter_a_limit_and_an_offset() {
        let page = List::try_from(list(Some("tag:lab"), Some(10), Some(20))).unwrap();
        assert_eq!(page.filter, Some(Query::parse("tag:lab").unwrap()));
        assert_eq!((page.limit, page.offset), (Some(10), 20));
    }

    #[test]
    fn negative_numbers_are_rejected_with_their_field() {
        let refused = |field| Err(InvalidMessage::Negative { field, value: -1 });
        assert_eq!(List::try_from(list(None, Some(-1), None)), refused("limit"));
        assert_eq!(
            List::try_from(list(None, None, Some(-1))),
            refused("offset")
        );
    }

    #[test]
    fn an_unknown_consistency_is_rejected() {
        for (number, expected) in [
            (0, Consistency::Linearizable),
            (1, Consistency::Linearizable),
            (2, Consistency::Local),
        ] {
            assert_eq!(Consistency::from_wire(number), Ok(expected));
        }
        assert!(Consistency::from_wire(3).is_err());
        for known in [Consistency::Linearizable, Consistency::Local] {
            assert_eq!(Consistency::from_wire(known.to_wire()), Ok(known));
        }
    }

    #[test]
    fn an_invalid_id_is_rejected() {
        let message = v1::GetHostRequest {
            id: "nas.lan".to_owned(),
            consistency: 2,
            ..Default::default()
        };
        assert!(matches!(Get::try_from(message), Err(InvalidMessage::Id(_))));
    }
}
