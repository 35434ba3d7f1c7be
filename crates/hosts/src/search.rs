//! Searches the change history: for a text, or for the change of a request.

use crate::change::Outcome;
use crate::failover::Move;
use crate::history::HistoryEntry;
use crate::host::Host;
use crate::labels::Labels;
use crate::projection::requests::RequestRow;
use crate::value::{Hostname, RequestId, composed};

/// A text that changes are searched for, in any letter case.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ChangeSearch(String);

impl ChangeSearch {
    /// The search for `text`, without the spaces around it. An empty one finds every change.
    pub fn new(text: &str) -> Self {
        Self(composed(text.trim()).to_lowercase())
    }

    /// The text, in lower case.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the text occurs in the author or the object of a change, in one of its moves, or in a name, an alias or
    /// the data of one of its rows, before or after it. A change that was too large has no rows.
    pub fn finds(&self, change: &HistoryEntry, request: &RequestRow, labels: &Labels<'_>) -> bool {
        let differences = change.differences.as_deref().unwrap_or_default();
        let mut rows = differences
            .iter()
            .flat_map(|difference| difference.before.iter().chain(&difference.after));
        rows.any(|row| self.is_in_row(row))
            || change.moves.iter().any(|moved| self.is_in_move(moved))
            || self.is_in(&request.by.to_string())
            || self.is_in(&labels.caller(&request.by))
            || labels
                .object(&request.answer.outcome)
                .is_some_and(|object| self.is_in(&object))
    }

    fn is_in_row(&self, row: &Host) -> bool {
        let wildcard = if row.data.is_wildcard() { "*." } else { "" };
        row.names().any(|name| self.is_in_name(wildcard, name)) || self.is_in(&row.data.to_string())
    }

    fn is_in_move(&self, moved: &Move) -> bool {
        let mut addresses = moved.before.iter().chain(&moved.after);
        self.is_in_name("", &moved.name)
            || addresses.any(|address| self.is_in(&address.to_string()))
            || moved.site.iter().any(|site| self.is_in(site.as_str()))
    }

    fn is_in_name(&self, prefix: &str, name: &Hostname) -> bool {
        let is_in = |spelling: &str| self.is_in(&format!("{prefix}{spelling}"));
        is_in(name.as_str()) || name.unicode().is_some_and(|letters| is_in(&letters))
    }

    fn is_in(&self, text: &str) -> bool {
        text.to_lowercase().contains(&self.0)
    }
}

impl RequestRow {
    /// Whether this is the request `id`, and has taken effect: a withdrawal has the id of a request that never will.
    pub fn is_change_of(&self, id: &RequestId) -> bool {
        self.request == *id && !matches!(self.answer.outcome, Outcome::Withdrawn)
    }
}
