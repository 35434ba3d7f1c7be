//! What the rows of AdGuard Home's DNS rewrites mean for a shared list. Pure functions.

pub use ::adguard::rewrites::MARKER_SUFFIX;
use ::adguard::rewrites::{self, Inherited, Meaning};
use hosts::{Address, HostFields, Hostname, RecordName};
use serde::{Deserialize, Serialize};
use shared_list::{Entry, Marker, Reading, complete};

use super::ApiError;

/// One rewrite, as AdGuard Home spells it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub struct Row {
    /// A name or a wildcard.
    pub domain: String,
    /// An address, the target of a CNAME, or the mark of an exception.
    pub answer: String,
    /// Earlier versions have no such field.
    #[serde(default = "enabled_by_default")]
    pub enabled: bool,
}

/// Reads the reply to `rewrite/list`. Only `[]` is an empty list.
pub fn parse(reply: &[u8]) -> Result<Vec<Row>, ApiError> {
    serde_json::from_slice(reply).or(Err(ApiError::UnknownForm))
}

/// The hosts and records in `rows` that a cluster with these rows has or could take.
pub fn shareable(rows: &[Row], cluster: &[HostFields]) -> Vec<HostFields> {
    complete::shareable(&reading(rows), cluster)
}

/// The names in `rows` that get addresses of one type from a wildcard.
pub fn inherited(rows: &[Row]) -> Vec<Inherited<'_>> {
    let enabled = rows.iter().filter(|row| row.enabled);
    rewrites::inherited(enabled.map(|row| (row.domain.as_str(), row.answer.as_str())))
}

pub(crate) fn reading(rows: &[Row]) -> Reading {
    let mut reading = Reading::default();
    for row in rows {
        if let Some(entry) = row.entry() {
            reading.repeated.extend(reading.list.entries.replace(entry));
        }
        reading.list.markers.extend(row.marker());
        if row.enabled && row.is_exception() && is_name(&row.domain) {
            reading.exceptions.insert(row.domain.clone());
        }
    }
    // Sync tools keep no order.
    reading.maybe_new = reading.list.entries.clone();
    reading
}

impl Row {
    /// The row as the merge sees it. `None` for a marker, and for a row that stays local: a disabled or blocking one, an
    /// exception, or a spelling that AdGuard Home does not match, such as a last dot.
    pub fn entry(&self) -> Option<Entry> {
        if !self.enabled || !is_name(&self.domain) {
            return None;
        }
        let value = match self.meaning() {
            Meaning::Address(ip) if !ip.to_canonical().is_unspecified() => {
                Address::new(ip).to_string()
            }
            Meaning::Cname(target) if is_target(target) => target.to_owned(),
            _ => return None,
        };
        let name = self.domain.clone();
        Some(Entry { name, value })
    }

    /// The marker, also if the row is disabled.
    pub fn marker(&self) -> Option<Marker> {
        let Meaning::Marker { cluster, token } = self.meaning() else {
            return None;
        };
        Some(Marker {
            cluster: cluster.to_owned(),
            token: token.to_owned(),
        })
    }

    /// Whether the row sends queries for its domain upstream.
    pub fn is_exception(&self) -> bool {
        self.meaning() == Meaning::Exception
    }

    fn meaning(&self) -> Meaning<'_> {
        Meaning::of(&self.domain, &self.answer)
    }
}

impl From<Entry> for Row {
    fn from(Entry { name, value }: Entry) -> Self {
        Self {
            domain: name,
            answer: value,
            enabled: true,
        }
    }
}

impl From<Marker> for Row {
    fn from(Marker { cluster, token }: Marker) -> Self {
        Self {
            domain: format!("{cluster}.{token}{MARKER_SUFFIX}"),
            answer: "0.0.0.0".to_owned(),
            enabled: true,
        }
    }
}

/// Whether `text` is a name or a wildcard in canonical form.
fn is_name(text: &str) -> bool {
    text.parse::<RecordName>()
        .is_ok_and(|name| name.to_string() == text)
}

/// AdGuard Home rejects a target with an underscore in its last label.
fn is_target(text: &str) -> bool {
    let last = text.rsplit('.').next().unwrap_or_default();
    !last.contains('_') && Hostname::parse(text).is_ok_and(|name| name.as_str() == text)
}

const fn enabled_by_default() -> bool {
    true
}
