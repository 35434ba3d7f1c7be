//! The policy of a host as text, shared by JSON and CSV.
//!
//! The names begin with `policy_`, because lists of devices have columns such as `site` and `priority` with other
//! meanings.

use serde::Serialize;

use super::host_fields::{in_field, parse_bool, trim};
use super::parsed::ParseFault;
use crate::change::PolicyParts;
use crate::failover::{Check, Failover, InvalidPolicy, Mode, Policy, Probe, Site, Timing};
use crate::host::Host;
use crate::value::shorten;
use std::sync::Arc;

/// A column with a part of a policy.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum PolicyColumn {
    Site,
    Priority,
    Check,
    Interval,
    Timeout,
    Mode,
    Drained,
}

impl PolicyColumn {
    /// In the order of [`PolicyRecord`].
    pub(super) const ALL: [Self; 7] = [
        Self::Site,
        Self::Priority,
        Self::Check,
        Self::Interval,
        Self::Timeout,
        Self::Mode,
        Self::Drained,
    ];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Site => "policy_site",
            Self::Priority => "policy_priority",
            Self::Check => "policy_check",
            Self::Interval => "policy_interval_ms",
            Self::Timeout => "policy_timeout_ms",
            Self::Mode => "policy_mode",
            Self::Drained => "policy_drained",
        }
    }
}

/// The policy fields that a record has, empty ones included.
#[derive(Default)]
pub(super) struct PolicyFields<'a>(Vec<(PolicyColumn, &'a str)>);

impl<'a> PolicyFields<'a> {
    pub(super) fn set(&mut self, column: PolicyColumn, text: &'a str) {
        self.0.push((column, trim(text)));
    }

    /// The policy, and its parts that the record has as empty fields.
    ///
    /// # Errors
    /// A field is invalid, or needs another one.
    pub(super) fn parse(&self) -> Result<(Option<Arc<Policy>>, PolicyParts), ParseFault> {
        if self.0.is_empty() {
            return Ok(Default::default());
        }
        let site = self.read(PolicyColumn::Site, Site::parse)?;
        let failover = self.failover()?;
        let cleared = PolicyParts {
            site: site.is_none() && self.text(PolicyColumn::Site).is_some(),
            failover: failover.is_none() && self.text(PolicyColumn::Priority).is_some(),
        };
        Ok((Policy::new(site, failover), cleared))
    }

    fn failover(&self) -> Result<Option<Failover>, ParseFault> {
        let check = self.check()?;
        let mode = self.read(PolicyColumn::Mode, str::parse::<Mode>)?;
        let drained = self.text(PolicyColumn::Drained).unwrap_or_default();
        let drained = parse_bool(PolicyColumn::Drained.name(), drained)?.unwrap_or(false);
        let priority = self.read(PolicyColumn::Priority, |text| {
            let input = shorten(text);
            let number = text.parse().or(Err(InvalidPolicy::Priority { input }))?;
            Failover::priority_from(number)
        })?;
        let Some(priority) = priority else {
            return match check.is_some() || mode.is_some() || drained {
                true => Err(missing(PolicyColumn::Priority)),
                false => Ok(None),
            };
        };
        if mode == Some(Mode::Elected) && check.is_none() {
            return Err(missing(PolicyColumn::Check));
        }
        Ok(Some(Failover {
            priority,
            check,
            drained,
            mode: mode.unwrap_or_default(),
        }))
    }

    fn check(&self) -> Result<Option<Check>, ParseFault> {
        let millis = |text: &str| {
            let input = shorten(text);
            text.parse::<u32>().or(Err(InvalidPolicy::Millis { input }))
        };
        let interval = self.read(PolicyColumn::Interval, millis)?;
        let timeout = self.read(PolicyColumn::Timeout, millis)?;
        match self.read(PolicyColumn::Check, Probe::parse)? {
            Some(probe) => {
                let timing = Timing::from_millis(interval, timeout)?;
                Ok(Some(Check { probe, timing }))
            }
            None if interval.or(timeout).is_some() => Err(missing(PolicyColumn::Check)),
            None => Ok(None),
        }
    }

    /// Parses a field; `None` if it is absent or empty.
    fn read<T>(
        &self,
        column: PolicyColumn,
        parse: impl FnOnce(&str) -> Result<T, InvalidPolicy>,
    ) -> Result<Option<T>, ParseFault> {
        let text = self.text(column).filter(|text| !text.is_empty());
        let value = text.map(parse).transpose();
        value.map_err(|fault| in_field(column.name())(fault.into()))
    }

    fn text(&self, column: PolicyColumn) -> Option<&'a str> {
        let mut fields = self.0.iter();
        fields.find_map(|(found, text)| (*found == column).then_some(*text))
    }
}

const fn missing(column: PolicyColumn) -> ParseFault {
    ParseFault::Missing {
        field: column.name(),
    }
}

/// The policy of a host with the keys of exported files, which an import reads. It lacks the time of [`Mode::Stay`]:
/// like verdicts, that is a state of one cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct PolicyRecord {
    /// The site.
    pub policy_site: Option<String>,
    /// The priority.
    pub policy_priority: Option<u8>,
    /// The probe of the check.
    pub policy_check: Option<String>,
    /// The interval of the check.
    pub policy_interval_ms: Option<u32>,
    /// The timeout of the check.
    pub policy_timeout_ms: Option<u32>,
    /// The mode.
    pub policy_mode: Option<&'static str>,
    /// Whether the host is drained.
    pub policy_drained: Option<bool>,
}

impl PolicyRecord {
    /// The names of the CSV columns.
    pub fn names() -> [&'static str; 7] {
        PolicyColumn::ALL.map(PolicyColumn::name)
    }

    /// The fields in CSV, in the order of [`PolicyRecord::names`]. None begins like a formula.
    pub fn texts(&self) -> [String; 7] {
        fn text(value: Option<impl ToString>) -> String {
            value.map(|value| value.to_string()).unwrap_or_default()
        }
        let Self {
            policy_site,
            policy_priority,
            policy_check,
            policy_interval_ms,
            policy_timeout_ms,
            policy_mode,
            policy_drained,
        } = self;
        [
            text(policy_site.as_ref()),
            text(*policy_priority),
            // A path may have `;=`, where some spreadsheets begin a further cell.
            super::csv::escape_formula(text(policy_check.as_ref()).into()).into_owned(),
            text(*policy_interval_ms),
            text(*policy_timeout_ms),
            text(*policy_mode),
            text(*policy_drained),
        ]
    }
}

impl From<&Host> for PolicyRecord {
    fn from(host: &Host) -> Self {
        let (failover, check) = (host.failover(), host.check());
        Self {
            policy_site: host.site().map(Site::to_string),
            policy_priority: failover.map(|failover| failover.priority),
            policy_check: check.map(|check| check.probe.to_string()),
            policy_interval_ms: check.map(|check| check.timing.interval_ms()),
            policy_timeout_ms: check.map(|check| check.timing.timeout_ms()),
            policy_mode: failover.map(|failover| failover.mode.as_str()),
            policy_drained: failover.map(|failover| failover.drained),
        }
    }
}
