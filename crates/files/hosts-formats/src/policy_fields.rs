//! The policy of a host as text, shared by JSON and CSV.
//!
//! The names begin with `policy_`, because lists of devices have columns such as `site` and `priority` with other
//! meanings.

use serde::Serialize;

use super::host_fields::{in_field, parse_bool, trim};
use super::parsed::ParseFault;
use hosts::failover::{Check, Failover, InvalidPolicy, Mode, Policy, Probe, Site, Timing};
use hosts::limits::HOST_LISTS_MAX;
use hosts::{Host, PolicyParts, Projection, shorten};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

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
    Lists,
    Status,
    Contains,
    Host,
    DownAfter,
    Send,
}

impl PolicyColumn {
    /// In the order of [`PolicyRecord`].
    pub(super) const ALL: [Self; 13] = [
        Self::Site,
        Self::Priority,
        Self::Check,
        Self::Interval,
        Self::Timeout,
        Self::Mode,
        Self::Drained,
        Self::Lists,
        Self::Status,
        Self::Contains,
        Self::Host,
        Self::DownAfter,
        Self::Send,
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
            Self::Lists => "policy_lists",
            Self::Status => "policy_status",
            Self::Contains => "policy_contains",
            Self::Host => "policy_host",
            Self::DownAfter => "policy_down_after_ms",
            Self::Send => "policy_send",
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
            lists: failover.is_some() && self.text(PolicyColumn::Lists) == Some(""),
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
        let lists = self.read(PolicyColumn::Lists, parse_lists)?;
        let Some(priority) = priority else {
            return match check.is_some() || mode.is_some() || drained || lists.is_some() {
                true => Err(missing(PolicyColumn::Priority)),
                false => Ok(None),
            };
        };
        if mode.is_some_and(|mode| mode.fits(check.as_ref()).is_err()) {
            return Err(missing(PolicyColumn::Check));
        }
        Ok(Some(Failover {
            priority,
            check,
            drained,
            mode: mode.unwrap_or_default(),
            lists: lists.unwrap_or_default(),
        }))
    }

    fn check(&self) -> Result<Option<Check>, ParseFault> {
        let millis = |text: &str| {
            let input = shorten(text);
            text.parse::<u32>().or(Err(InvalidPolicy::Millis { input }))
        };
        let interval = self.read(PolicyColumn::Interval, millis)?;
        let timeout = self.read(PolicyColumn::Timeout, millis)?;
        let down_after = self.read(PolicyColumn::DownAfter, millis)?;
        let options = [
            PolicyColumn::Status,
            PolicyColumn::Contains,
            PolicyColumn::Host,
            PolicyColumn::Send,
        ];
        let options = options.map(|column| self.text(column).unwrap_or_default());
        match self.read(PolicyColumn::Check, Probe::parse)? {
            Some(probe) => {
                let down_after = Duration::from_millis(down_after.unwrap_or(0).into());
                let timing = Timing::from_millis(interval, timeout)?.with_down_after(down_after)?;
                let probe = probe.with_options(options)?;
                Ok(Some(Check { probe, timing }))
            }
            None if interval.or(timeout).or(down_after).is_some() || options != [""; 4] => {
                Err(missing(PolicyColumn::Check))
            }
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
        value.map_err(in_field(column.name()))
    }

    fn text(&self, column: PolicyColumn) -> Option<&'a str> {
        let mut fields = self.0.iter();
        fields.find_map(|(found, text)| (*found == column).then_some(*text))
    }
}

/// Parses `paris=1 rome=2`. Commas and semicolons separate, too, and blanks may surround the equals sign.
fn parse_lists(text: &str) -> Result<BTreeMap<Site, u8>, InvalidPolicy> {
    let invalid = || InvalidPolicy::Lists {
        input: shorten(text),
    };
    let (mut lists, mut rest) = (BTreeMap::new(), text);
    while !rest.is_empty() {
        let (site, after) = rest.split_once('=').ok_or_else(invalid)?;
        let after = after.trim_start();
        let (number, after) = after.split_once([' ', ',', ';']).unwrap_or((after, ""));
        let priority = Failover::priority_from(number.parse().map_err(|_| invalid())?)?;
        if lists.insert(Site::parse(site.trim())?, priority).is_some()
            || lists.len() == HOST_LISTS_MAX
        {
            return Err(invalid());
        }
        rest = after.trim_start_matches([' ', ',', ';']);
    }
    Ok(lists)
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
    pub policy_site: Option<String>,
    pub policy_priority: Option<u8>,
    /// The probe of the check.
    pub policy_check: Option<String>,
    /// The interval of the check.
    pub policy_interval_ms: Option<u32>,
    /// The timeout of the check.
    pub policy_timeout_ms: Option<u32>,
    pub policy_mode: Option<&'static str>,
    /// Whether the host is drained.
    pub policy_drained: Option<bool>,
    /// Its priorities in further lists, as in `paris=1 rome=2`; `None` leaves out the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy_lists: Option<String>,
    /// The options of the check; `None` leaves out their keys.
    #[serde(flatten)]
    pub options: Option<OptionsRecord>,
}

/// The options of a check with the keys of exported files. `None` is the default.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct OptionsRecord {
    /// The statuses that pass.
    pub policy_status: Option<String>,
    /// The text that the reply must have.
    pub policy_contains: Option<String>,
    /// The name in the request.
    pub policy_host: Option<String>,
    /// The time for which probes must fail.
    pub policy_down_after_ms: Option<u32>,
    /// The text that a TCP check sends; `None` leaves out the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy_send: Option<String>,
}

/// The policy columns of a file. Each set has the columns of the sets before it.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum PolicyColumns {
    /// No host has a policy.
    #[default]
    None,
    /// No host is in several lists: the columns of earlier versions.
    WithoutLists,
    /// No check has options.
    WithoutOptions,
    /// No check sends a text.
    WithoutSend,
    /// All.
    All,
}

impl PolicyColumns {
    pub(super) fn of(hosts: &Projection) -> Self {
        let needed = hosts.policy_hosts().map(|host| Self::of_host(host));
        needed.max().unwrap_or_default()
    }

    /// The columns that a host needs.
    pub fn of_host(host: &Host) -> Self {
        let options = host.check().and_then(|check| check.probe.options());
        match &host.policy {
            None => Self::None,
            Some(_) if options.is_some_and(|options| !options.send().is_empty()) => Self::All,
            Some(_) if host.check().is_some_and(Check::has_options) => Self::WithoutSend,
            Some(_) if host.has_lists() => Self::WithoutOptions,
            Some(_) => Self::WithoutLists,
        }
    }

    /// The names of the columns.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        let is_wanted = move |it: &PolicyColumn| match self {
            Self::None => false,
            Self::WithoutLists => *it < PolicyColumn::Lists,
            Self::WithoutOptions => *it <= PolicyColumn::Lists,
            Self::WithoutSend => *it < PolicyColumn::Send,
            Self::All => true,
        };
        PolicyColumn::ALL
            .into_iter()
            .filter(is_wanted)
            .map(PolicyColumn::name)
    }

    /// The fields of `host` in these columns.
    pub(super) fn record(self, host: &Host) -> Option<PolicyRecord> {
        let mut record = (self != Self::None).then(|| PolicyRecord::from(host))?;
        record.policy_lists = record
            .policy_lists
            .or((self > Self::WithoutLists).then(String::new));
        record.options =
            (record.options).or((self >= Self::WithoutSend).then(OptionsRecord::default));
        if let Some(options) = &mut record.options
            && self == Self::All
        {
            options.policy_send.get_or_insert_default();
        }
        Some(record)
    }
}

impl PolicyRecord {
    /// The columns that its keys need.
    pub const fn columns(&self) -> PolicyColumns {
        match (&self.options, &self.policy_lists) {
            (Some(options), _) if options.policy_send.is_some() => PolicyColumns::All,
            (Some(_), _) => PolicyColumns::WithoutSend,
            (_, Some(_)) => PolicyColumns::WithoutOptions,
            _ => PolicyColumns::WithoutLists,
        }
    }

    /// The fields in CSV, in the order of [`PolicyColumns::names`]. None begins like a formula.
    pub(super) fn texts(&self) -> impl Iterator<Item = String> {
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
            policy_lists,
            options,
        } = self;
        // A path or a text may have `;=`, where some spreadsheets begin a further cell.
        let escaped =
            |it: &Option<String>| super::csv::escape_formula(text(it.as_ref()).into()).into_owned();
        let options = options.as_ref().map(|it| {
            let always = [
                text(it.policy_status.as_ref()),
                escaped(&it.policy_contains),
                text(it.policy_host.as_ref()),
                text(it.policy_down_after_ms),
            ];
            let send = it.policy_send.is_some().then(|| escaped(&it.policy_send));
            always.into_iter().chain(send)
        });
        let texts = [
            text(policy_site.as_ref()),
            text(*policy_priority),
            escaped(policy_check),
            text(*policy_interval_ms),
            text(*policy_timeout_ms),
            text(*policy_mode),
            text(*policy_drained),
        ];
        let texts = texts.into_iter().chain(policy_lists.clone());
        texts.chain(options.into_iter().flatten())
    }
}

impl From<&Host> for PolicyRecord {
    fn from(host: &Host) -> Self {
        let (failover, check) = (host.failover(), host.check());
        Self {
            policy_site: host.site().map(Site::to_string),
            policy_priority: failover.map(|failover| failover.priority),
            policy_check: check.map(|check| check.probe.request()),
            policy_interval_ms: check.map(|check| check.timing.interval_ms()),
            policy_timeout_ms: check.map(|check| check.timing.timeout_ms()),
            policy_mode: failover.map(|failover| failover.mode.as_str()),
            policy_drained: failover.map(|failover| failover.drained),
            policy_lists: failover.filter(|_| host.has_lists()).map(|failover| {
                let lists = failover
                    .lists
                    .iter()
                    .map(|(site, it)| format!("{site}={it}"));
                lists.collect::<Vec<_>>().join(" ")
            }),
            options: check.filter(|it| it.has_options()).map(|check| {
                let texts = check.probe.option_texts();
                let [status, contains, host, send] =
                    texts.map(|text| (!text.is_empty()).then_some(text));
                OptionsRecord {
                    policy_status: status,
                    policy_contains: contains,
                    policy_host: host,
                    policy_send: send,
                    policy_down_after_ms: Some(check.timing.down_after_ms()).filter(|it| *it > 0),
                }
            }),
        }
    }
}
