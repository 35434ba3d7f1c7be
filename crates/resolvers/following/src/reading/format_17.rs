//! Opens the memory of a follower, also as versions up to 0.10 have stored it.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use super::{LastReading, Mark};
use crate::entries::Transient;
use crate::plan::Memory;

/// A [`Memory`] of any version.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Stored {
    transient: Transient,
    reading: Option<LastReading>,
    sightings: Option<Sightings>,
    declined: BTreeSet<String>,
}

/// The reading of version 0.10. The numbers are revisions.
#[derive(Deserialize)]
struct Sightings {
    since: BTreeMap<String, u64>,
    outdated: BTreeSet<String>,
    given_up: BTreeMap<String, u64>,
}

impl From<Stored> for Memory {
    fn from(stored: Stored) -> Self {
        let upgraded = stored.sightings.map(|old| {
            let mut reading = LastReading {
                entries: old.since.into_keys().collect(),
                outdated: old.outdated,
                ..LastReading::default()
            };
            let given_up = old.given_up.into_keys();
            reading.disabled = given_up.map(|key| (key, Mark::Comment)).collect();
            reading.doubt();
            reading
        });
        Self {
            transient: stored.transient,
            reading: stored.reading.or(upgraded),
            declined: stored.declined,
        }
    }
}
