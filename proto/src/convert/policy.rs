//! Policies of hosts, and their checks.

use super::table::convert;
use super::{InvalidMessage, timestamp_from_wire, timestamp_to_wire};
use crate::v1;
use crate::v1::failover::Mode as WireMode;
use hosts::Absent;
use hosts::failover::{Check, Failover, InvalidPolicy, Mode, Policy, Probe, Site, Timing};
use std::time::Duration;

convert!(v1::Policy <=> Policy { site, failover });

impl From<&Failover> for v1::Failover {
    fn from(failover: &Failover) -> Self {
        let Failover {
            priority,
            check,
            drained,
            mode,
            lists,
        } = failover;
        let autonomous = *mode == Mode::Autonomous;
        let lists = lists.iter().map(|(site, priority)| v1::ListPlace {
            site: site.to_string(),
            priority: (*priority).into(),
        });
        Self {
            priority: (*priority).into(),
            check: check.as_ref().map(Into::into),
            drained: *drained,
            mode: mode_to_wire(if autonomous { Mode::Failback } else { *mode }),
            autonomous,
            lists: lists.collect(),
            stay_since: mode.stay_since().map(timestamp_to_wire),
        }
    }
}

impl TryFrom<v1::Failover> for Failover {
    type Error = InvalidMessage;

    fn try_from(
        v1::Failover {
            priority,
            check,
            drained,
            mode,
            stay_since,
            autonomous,
            lists,
        }: v1::Failover,
    ) -> Result<Self, InvalidMessage> {
        let lists = lists.iter().map(|v1::ListPlace { site, priority }| {
            Ok((Site::parse(site)?, Self::priority_from(*priority)?))
        });
        Ok(Self {
            lists: lists.collect::<Result<_, _>>().map_err(invalid("lists"))?,
            priority: Self::priority_from(priority).map_err(invalid("priority"))?,
            check: check.map(Check::try_from).transpose()?,
            drained,
            mode: match mode_from_wire(mode)? {
                _ if autonomous => Mode::Autonomous,
                Mode::Stay { .. } => Mode::Stay {
                    since: timestamp_from_wire("stay_since", stay_since)?,
                },
                mode => mode,
            },
        })
    }
}

impl From<&Check> for v1::Check {
    fn from(Check { probe, timing }: &Check) -> Self {
        let [status, contains, host, send] = probe.option_texts().map(some);
        Self {
            probe: probe.request(),
            interval_ms: timing.interval_ms(),
            timeout_ms: timing.timeout_ms(),
            status,
            contains,
            host,
            send,
            down_after_ms: Some(timing.down_after_ms()).filter(|it| *it > 0),
        }
    }
}

impl TryFrom<v1::Check> for Check {
    type Error = InvalidMessage;

    fn try_from(
        v1::Check {
            probe,
            interval_ms,
            timeout_ms,
            status,
            contains,
            host,
            send,
            down_after_ms,
        }: v1::Check,
    ) -> Result<Self, InvalidMessage> {
        let given = |millis| Some(millis).filter(|millis| *millis > 0);
        let timing = Timing::from_millis(given(interval_ms), given(timeout_ms));
        let down_after = Duration::from_millis(down_after_ms.unwrap_or(0).into());
        let timing = timing.and_then(|timing| timing.with_down_after(down_after));
        let options =
            [&status, &contains, &host, &send].map(|text| text.as_deref().unwrap_or_default());
        let probe = Probe::parse(&probe).and_then(|probe| probe.with_options(options));
        Ok(Self {
            probe: probe.map_err(invalid("check"))?,
            timing: timing.map_err(invalid("check"))?,
        })
    }
}

fn some(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

/// The check of a request that keeps the options `kept`, and sets the others.
pub(super) fn check_keeping(check: &Check, kept: Absent) -> v1::Check {
    let [status, contains, host, _] = check.probe.option_texts();
    let is_set = |option| !kept.includes(option);
    v1::Check {
        status: is_set(Absent::STATUS).then_some(status),
        contains: is_set(Absent::CONTAINS).then_some(contains),
        host: is_set(Absent::HOST_NAME).then_some(host),
        down_after_ms: is_set(Absent::DOWN_AFTER).then_some(check.timing.down_after_ms()),
        ..check.into()
    }
}

/// The options that the check of a request lacks.
pub(super) fn kept_by(check: &v1::Check) -> Absent {
    let options = [
        (Absent::STATUS, check.status.is_none()),
        (Absent::CONTAINS, check.contains.is_none()),
        (Absent::HOST_NAME, check.host.is_none()),
        (Absent::DOWN_AFTER, check.down_after_ms.is_none()),
    ];
    Absent(options.iter().filter(|it| it.1).map(|it| it.0).sum())
}

pub(super) fn mode_to_wire(mode: Mode) -> i32 {
    i32::from(match mode {
        Mode::Failback => WireMode::Failback,
        Mode::Stay { .. } => WireMode::Stay,
        Mode::Elected => WireMode::Elected,
        Mode::Autonomous => WireMode::Autonomous,
    })
}

pub(super) fn mode_from_wire(mode: i32) -> Result<Mode, InvalidMessage> {
    match WireMode::try_from(mode) {
        Ok(WireMode::Unspecified | WireMode::Failback) => Ok(Mode::Failback),
        Ok(WireMode::Stay) => Ok(Mode::STAY),
        Ok(WireMode::Elected) => Ok(Mode::Elected),
        Ok(WireMode::Autonomous) => Ok(Mode::Autonomous),
        Err(_) => Err(InvalidMessage::Unknown {
            field: "mode",
            known: "failback, stay, elected, autonomous",
        }),
    }
}

/// Parses `site`; empty for none.
pub(super) fn site_from_wire(text: &str) -> Result<Option<Site>, InvalidMessage> {
    Site::parse_optional(text).map_err(invalid("site"))
}

pub(super) fn invalid(field: &'static str) -> impl Fn(InvalidPolicy) -> InvalidMessage {
    move |cause| InvalidMessage::Policy { field, cause }
}
