//! Policies, targets and verdicts, and the shapes that their commands, events and history rows share.
//!
//! An earlier version would drop a policy without an error, because the codec skips unknown fields. So every versioned
//! record with one has at least the format [`FAILOVER`]. Rows have no format of their own: the position of
//! their state has that of the level, without which no change with a policy is proposed.

mod command;
mod rejection;
mod verdict;

use std::sync::Arc;
use std::time::Duration;

use hosts::failover::{Check, Failover, InvalidPolicy, Mode, Policy, Timing};

pub(crate) use self::command::FailoverCommandShape;
pub(crate) use self::rejection::FailoverRejectionShape;
pub(crate) use self::verdict::{JudgementShape, MoveShape, RejoinShape, TargetShape, VerdictShape};
pub use self::verdict::{
    decode_own_verdicts, decode_sticky_pool_row, decode_verdict_row, encode_own_verdicts,
    encode_sticky_pool_row, encode_verdict_row,
};
use super::stored::{Stored, load, within};
use super::wire::{FieldError, required};
use super::{CHECK_OPTIONS, FAILOVER, FIRST, SITES, TCP_TEXTS};

/// The oldest format that supports a policy.
pub(crate) fn policy_format(policy: Option<&Policy>) -> u32 {
    let is_new = |it: &Failover| it.mode == Mode::Autonomous || !it.lists.is_empty();
    let check = policy.and_then(|it| it.failover.as_ref()?.check.as_ref());
    match policy {
        None => FIRST,
        Some(_) if check.is_some_and(|check| check.probe.has_tcp_texts()) => TCP_TEXTS,
        Some(_) if check.is_some_and(Check::has_options) => CHECK_OPTIONS,
        Some(policy) if policy.failover.as_ref().is_some_and(is_new) => SITES,
        Some(_) => FAILOVER,
    }
}

message! {
    PolicyShape {
        // Empty for none.
        1 site: string,
        2 failover: optional message(FailoverShape),
    }
}

/// The shape is boxed, because an import holds the shapes of all its hosts at once.
impl Stored<Box<PolicyShape>> for Arc<Policy> {
    fn store(&self) -> Box<PolicyShape> {
        let Policy { site, failover } = &**self;
        Box::new(PolicyShape {
            site: site.store(),
            failover: failover.store(),
        })
    }

    fn load(field: &'static str, wire: Box<PolicyShape>) -> Result<Self, FieldError> {
        let PolicyShape { site, failover } = *wire;
        within(field, || {
            let failover = load("", failover)?;
            required("site", Policy::new(load("site", site)?, failover))
        })
    }
}

message! {
    FailoverShape {
        1 priority: uint32,
        2 check: optional message(CheckShape),
        3 drained: bool,
        4 mode: message(ModeShape),
        5 lists: repeated message(ListShape),
    }
}

message! {
    ListShape {
        1 site: string,
        2 priority: uint32,
    }
}

impl Stored<FailoverShape> for Failover {
    fn store(&self) -> FailoverShape {
        let Self {
            priority,
            check,
            drained,
            mode,
            lists,
        } = self;
        let lists = lists.iter().map(|(site, priority)| ListShape {
            site: site.store(),
            priority: (*priority).into(),
        });
        FailoverShape {
            priority: (*priority).into(),
            check: check.store(),
            drained: *drained,
            mode: Some(mode.store()),
            lists: lists.collect(),
        }
    }

    fn load(field: &'static str, wire: FailoverShape) -> Result<Self, FieldError> {
        let FailoverShape {
            priority,
            check,
            drained,
            mode,
            lists,
        } = wire;
        let lists = lists.into_iter().map(|ListShape { site, priority }| {
            Ok((
                load("lists", site)?,
                valid("lists", Self::priority_from(priority))?,
            ))
        });
        within(field, || {
            Ok(Self {
                priority: valid("priority", Self::priority_from(priority))?,
                check: load("check", check)?,
                drained,
                mode: load("mode", required("mode", mode)?)?,
                lists: lists.collect::<Result<_, FieldError>>()?,
            })
        })
    }
}

message! {
    CheckShape {
        // With its options, as it is displayed.
        1 probe: string,
        2 interval_ms: uint32,
        3 timeout_ms: uint32,
        4 down_after_ms: uint32,
    }
}

impl Stored<CheckShape> for Check {
    fn store(&self) -> CheckShape {
        let Self { probe, timing } = self;
        CheckShape {
            probe: probe.store(),
            interval_ms: timing.interval_ms(),
            timeout_ms: timing.timeout_ms(),
            down_after_ms: timing.down_after_ms(),
        }
    }

    fn load(field: &'static str, wire: CheckShape) -> Result<Self, FieldError> {
        let timing = Timing::from_millis(Some(wire.interval_ms), Some(wire.timeout_ms));
        let down_after = Duration::from_millis(wire.down_after_ms.into());
        let timing = timing.and_then(|timing| timing.with_down_after(down_after));
        Ok(Self {
            probe: within(field, || load("probe", wire.probe))?,
            timing: valid(field, timing)?,
        })
    }
}

message! {
    ModeShape {
        1 kind: uint32,
        2 stay_since: uint64,
    }
}

const FAILBACK: u32 = 1;
const STAY: u32 = 2;
const ELECTED: u32 = 3;
const AUTONOMOUS: u32 = 4;

impl Stored<ModeShape> for Mode {
    fn store(&self) -> ModeShape {
        ModeShape {
            kind: match self {
                Self::Failback => FAILBACK,
                Self::Stay { .. } => STAY,
                Self::Elected => ELECTED,
                Self::Autonomous => AUTONOMOUS,
            },
            stay_since: self.stay_since().unwrap_or_default().store(),
        }
    }

    fn load(field: &'static str, wire: ModeShape) -> Result<Self, FieldError> {
        let since = load(field, wire.stay_since)?;
        match wire.kind {
            FAILBACK => Ok(Self::Failback),
            STAY => Ok(Self::Stay { since }),
            ELECTED => Ok(Self::Elected),
            AUTONOMOUS => Ok(Self::Autonomous),
            other => Err(FieldError::unknown(field, other, "value")),
        }
    }
}

fn valid<T>(field: &str, value: Result<T, InvalidPolicy>) -> Result<T, FieldError> {
    value.map_err(|cause| FieldError::new(field, cause))
}
