//! Numbers the markers of one list, so that a node recognises its own older lists.
//!
//! The first token is random, and names the series. Later ones are `SERIES-NUMBER-RANDOM`. To a node of version 0.8 each
//! token is an opaque text, and its last one can begin a series.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{List, Marker};

/// The writes of one node to one list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Series {
    id: String,
    /// The number of the last write.
    written: u64,
    /// The number of the newest write that the node has seen loaded.
    loaded: u64,
    /// Whether the resolver has loaded none of its writes yet.
    #[serde(default)]
    is_new: bool,
}

impl Series {
    /// The series whose last write had this marker.
    pub(crate) fn up_to(marker: &Marker) -> Self {
        let (id, written) = parse(&marker.token);
        Self {
            id: id.to_owned(),
            written,
            loaded: 0,
            is_new: false,
        }
    }

    /// The series whose first write will have this marker.
    pub(crate) fn beginning_with(marker: &Marker) -> Self {
        Self {
            is_new: true,
            ..Self::up_to(marker)
        }
    }

    pub(crate) const fn is_new(&self) -> bool {
        self.is_new
    }

    /// The marker of the next write. Its random part keeps it unique after a restore of the node's own files.
    pub(crate) fn next(&mut self, Marker { cluster, token }: Marker) -> Marker {
        self.written = self.written.saturating_add(1);
        let token = format!("{}-{}-{token}", self.id, self.written);
        Marker { cluster, token }
    }

    /// Notes that the resolver has loaded this list.
    pub(crate) fn note_loaded(&mut self, list: &List) {
        if let Some(number) = self.number(&list.markers) {
            self.is_new = false;
            self.loaded = self.loaded.max(number);
            self.written = self.written.max(number);
        }
    }

    /// Whether `list` descends from the newest loaded write.
    pub(crate) fn is_newest(&self, list: &List) -> bool {
        self.number(&list.markers) == Some(self.loaded)
    }

    /// Whether a list with these `markers` descends from a write before the newest loaded one. A slow reload can bring
    /// back only a later write.
    pub fn is_older(&self, markers: &BTreeSet<Marker>) -> bool {
        self.number(markers)
            .is_some_and(|number| number < self.loaded)
    }

    /// Whether a list with these `markers` descends from any of its writes.
    pub fn contains(&self, markers: &BTreeSet<Marker>) -> bool {
        self.number(markers).is_some()
    }

    /// The write from which a list descends, if its only marker is of this series.
    fn number(&self, markers: &BTreeSet<Marker>) -> Option<u64> {
        let (id, number) = parse(&markers.first()?.token);
        (markers.len() == 1 && id == self.id).then_some(number)
    }
}

/// The series and the number of a token.
fn parse(token: &str) -> (&str, u64) {
    if let [id, number, _] = Vec::from_iter(token.split('-'))[..]
        && let Ok(number) = number.parse()
    {
        return (id, number);
    }
    (token, 0)
}
