//! Policies, targets and verdicts, and the shapes that their commands, events and history rows share.
//!
//! An earlier version would drop a policy without an error, because the codec skips unknown fields. So every versioned
//! record with one has the format [`FAILOVER`](super::FAILOVER). Rows have no format of their own: the position of
//! their state has that of the level, without which no change with a policy is proposed.

mod command;
mod rejection;
mod verdict;

use std::sync::Arc;

use hosts::Timestamp;
use hosts::failover::{Check, Failover, InvalidPolicy, Mode, Policy, Probe, Site, Timing};

pub(crate) use self::command::{
    FailoverCommandShape, failover_command_from, failover_command_shape,
};
pub(crate) use self::rejection::{
    FailoverRejectionShape, failover_rejection_from, failover_rejection_shape,
};
pub(crate) use self::verdict::{
    JudgedShape, JudgementShape, MoveShape, judged_from, judged_shape, judgement_from,
    judgement_shape, move_from, move_shape,
};
pub use self::verdict::{decode_verdict_row, encode_verdict_row};
use super::wire::{FieldError, required};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct PolicyShape {
    /// Empty for none.
    #[prost(string, tag = "1")]
    site: String,
    #[prost(message, optional, tag = "2")]
    failover: Option<FailoverShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct FailoverShape {
    #[prost(uint32, tag = "1")]
    priority: u32,
    #[prost(message, optional, tag = "2")]
    check: Option<CheckShape>,
    #[prost(bool, tag = "3")]
    drained: bool,
    #[prost(message, optional, tag = "4")]
    mode: Option<ModeShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct CheckShape {
    #[prost(string, tag = "1")]
    probe: String,
    #[prost(uint32, tag = "2")]
    interval_ms: u32,
    #[prost(uint32, tag = "3")]
    timeout_ms: u32,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct ModeShape {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(uint64, tag = "2")]
    stay_since: u64,
}

const FAILBACK: u32 = 1;
const STAY: u32 = 2;
const ELECTED: u32 = 3;

/// Encodes an optional policy. It is boxed, because an import holds the shapes of all its hosts at once.
pub(crate) fn policy_shape(policy: Option<&Policy>) -> Option<Box<PolicyShape>> {
    let Policy { site, failover } = policy?;
    Some(Box::new(PolicyShape {
        site: Site::text_of(site.as_ref()),
        failover: failover.as_ref().map(failover_shape),
    }))
}

pub(crate) fn policy_from(
    field: &str,
    shape: Option<Box<PolicyShape>>,
) -> Result<Option<Arc<Policy>>, FieldError> {
    let read = |shape: Box<PolicyShape>| {
        let PolicyShape { site, failover } = *shape;
        let failover = failover.map(failover_from).transpose()?;
        required("site", Policy::new(site_from(&site)?, failover))
    };
    let policy = shape.map(read).transpose();
    policy.map_err(|error| error.within(field))
}

fn failover_shape(failover: &Failover) -> FailoverShape {
    let Failover {
        priority,
        check,
        drained,
        mode,
    } = failover;
    FailoverShape {
        priority: (*priority).into(),
        check: check.as_ref().map(check_shape),
        drained: *drained,
        mode: Some(mode_shape(*mode)),
    }
}

fn failover_from(
    FailoverShape {
        priority,
        check,
        drained,
        mode,
    }: FailoverShape,
) -> Result<Failover, FieldError> {
    Ok(Failover {
        priority: valid("priority", Failover::priority_from(priority))?,
        check: check.as_ref().map(check_from).transpose()?,
        drained,
        mode: mode_from(mode)?,
    })
}

fn check_shape(Check { probe, timing }: &Check) -> CheckShape {
    CheckShape {
        probe: probe.to_string(),
        interval_ms: timing.interval_ms(),
        timeout_ms: timing.timeout_ms(),
    }
}

fn check_from(shape: &CheckShape) -> Result<Check, FieldError> {
    let CheckShape {
        probe,
        interval_ms,
        timeout_ms,
    } = shape;
    let timing = Timing::from_millis(Some(*interval_ms), Some(*timeout_ms));
    Ok(Check {
        probe: valid("check.probe", Probe::parse(probe))?,
        timing: valid("check", timing)?,
    })
}

fn mode_shape(mode: Mode) -> ModeShape {
    ModeShape {
        kind: match mode {
            Mode::Failback => FAILBACK,
            Mode::Stay { .. } => STAY,
            Mode::Elected => ELECTED,
        },
        stay_since: mode.stay_since().unwrap_or_default().as_millis(),
    }
}

fn mode_from(shape: Option<ModeShape>) -> Result<Mode, FieldError> {
    let ModeShape { kind, stay_since } = required("mode", shape)?;
    let since = Timestamp::from_millis(stay_since);
    match kind {
        FAILBACK => Ok(Mode::Failback),
        STAY => Ok(Mode::Stay { since }),
        ELECTED => Ok(Mode::Elected),
        other => Err(unknown("mode", other)),
    }
}

/// Decodes a site; empty for none.
pub(crate) fn site_from(text: &str) -> Result<Option<Site>, FieldError> {
    valid("site", Site::parse_optional(text))
}

fn valid<T>(field: &str, value: Result<T, InvalidPolicy>) -> Result<T, FieldError> {
    value.map_err(|cause| FieldError::new(field, cause))
}

fn unknown(field: &str, number: u32) -> FieldError {
    FieldError::new(field, format!("{number} is not a known value"))
}
