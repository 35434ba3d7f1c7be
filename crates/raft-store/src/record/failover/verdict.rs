//! Verdicts: their rows and events, and the judgements and moves in the history.

use std::sync::Arc;

use bytes::Bytes;
use hosts::failover::{Fault, Judgement, Move, Observation, Opinion, Probe, Site, Target, Verdict};
use hosts::{Address, Event, Timestamp};

use super::{site_from, unknown, valid};
use crate::limits::ROW_BYTES_MAX;
use crate::record::host::{address_bytes, address_from, hostname_from};
use crate::record::wire::{DecodeError, FieldError, encoded, message, required};

/// Encodes the row of a verdict.
pub fn encode_verdict_row(verdict: &Verdict) -> Bytes {
    encoded(&verdict_shape(verdict))
}

/// Decodes the row of a verdict.
pub fn decode_verdict_row(bytes: &Bytes) -> Result<Verdict, DecodeError> {
    const WHAT: &str = "the row of a verdict";
    verdict_from(message(WHAT, bytes, ROW_BYTES_MAX)?).map_err(|error| error.in_record(WHAT))
}

#[derive(Clone, PartialEq, prost::Message)]
struct TargetShape {
    #[prost(bytes = "bytes", tag = "1")]
    address: Bytes,
    #[prost(string, tag = "2")]
    probe: String,
    /// Empty for none.
    #[prost(string, tag = "3")]
    site: String,
    #[prost(string, optional, tag = "4")]
    hostname: Option<String>,
}

fn target_shape(target: &Target) -> TargetShape {
    let Target {
        address,
        probe,
        site,
        hostname,
    } = target;
    TargetShape {
        address: address_bytes(*address),
        probe: probe.to_string(),
        site: Site::text_of(site.as_ref()),
        hostname: hostname.as_ref().map(ToString::to_string),
    }
}

fn target_from(shape: Option<TargetShape>) -> Result<Target, FieldError> {
    let TargetShape {
        address,
        probe,
        site,
        hostname,
    } = required("target", shape)?;
    let hostname = hostname.map(|name| hostname_from("target.hostname", &name));
    Ok(Target {
        address: address_from("target.address", &address)?,
        probe: valid("target.probe", Probe::parse(&probe))?,
        site: site_from(&site)?,
        hostname: hostname.transpose()?,
    })
}

#[derive(Clone, PartialEq, prost::Message)]
struct VerdictShape {
    #[prost(message, optional, tag = "1")]
    target: Option<TargetShape>,
    /// 0 if it is up.
    #[prost(uint32, tag = "2")]
    fault: u32,
    #[prost(uint64, tag = "3")]
    since: u64,
    #[prost(uint64, tag = "4")]
    up_since: u64,
    #[prost(uint32, tag = "5")]
    falls: u32,
}

fn verdict_shape(verdict: &Verdict) -> VerdictShape {
    let Verdict {
        target,
        fault,
        since,
        up_since,
        falls,
    } = verdict;
    VerdictShape {
        target: Some(target_shape(target)),
        fault: fault_number(*fault),
        since: since.as_millis(),
        up_since: up_since.as_millis(),
        falls: *falls,
    }
}

fn verdict_from(
    VerdictShape {
        target,
        fault,
        since,
        up_since,
        falls,
    }: VerdictShape,
) -> Result<Verdict, FieldError> {
    Ok(Verdict {
        target: target_from(target)?,
        fault: fault_from(fault)?,
        since: Timestamp::from_millis(since),
        up_since: Timestamp::from_millis(up_since),
        falls,
    })
}

const fn fault_number(fault: Option<Fault>) -> u32 {
    match fault {
        None => 0,
        Some(Fault::Refused) => 1,
        Some(Fault::Timeout) => 2,
        Some(Fault::Unreachable) => 3,
        Some(Fault::Closed) => 4,
        Some(Fault::Tls) => 5,
        Some(Fault::Status) => 6,
        Some(Fault::NotHttp) => 7,
        Some(Fault::Other) => 8,
    }
}

fn fault_from(number: u32) -> Result<Option<Fault>, FieldError> {
    let mut all = Fault::ALL.into_iter().map(Some).chain([None]);
    let fault = all.find(|fault| fault_number(*fault) == number);
    fault.ok_or_else(|| unknown("fault", number))
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct JudgementShape {
    #[prost(message, optional, tag = "1")]
    target: Option<TargetShape>,
    /// 0 if it is up.
    #[prost(uint32, tag = "2")]
    fault: u32,
    #[prost(message, repeated, tag = "3")]
    observations: Vec<ObservationShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ObservationShape {
    #[prost(string, tag = "1")]
    observer: String,
    #[prost(uint32, tag = "2")]
    opinion: u32,
    #[prost(uint32, tag = "3")]
    fault: u32,
}

const UP: u32 = 1;
const DOWN: u32 = 2;
const NEVER_UP: u32 = 3;
const NOT_ALLOWED: u32 = 4;

pub(crate) fn judgement_shape(judgement: &Judgement) -> JudgementShape {
    let Judgement {
        target,
        fault,
        observations,
    } = judgement;
    let shape = |Observation { observer, opinion }: &Observation| ObservationShape {
        observer: observer.clone(),
        opinion: match opinion {
            Opinion::Up => UP,
            Opinion::Down(_) => DOWN,
            Opinion::NeverUp(_) => NEVER_UP,
            Opinion::NotAllowed => NOT_ALLOWED,
        },
        fault: fault_number(opinion.fault()),
    };
    JudgementShape {
        target: Some(target_shape(target)),
        fault: fault_number(*fault),
        observations: observations.iter().map(shape).collect(),
    }
}

pub(crate) fn judgement_from(
    JudgementShape {
        target,
        fault,
        observations,
    }: JudgementShape,
) -> Result<Judgement, FieldError> {
    let observations = observations.into_iter().map(observation_from);
    Ok(Judgement {
        target: target_from(target)?,
        fault: fault_from(fault)?,
        observations: observations.collect::<Result<_, _>>()?,
    })
}

fn observation_from(
    ObservationShape {
        observer,
        opinion,
        fault,
    }: ObservationShape,
) -> Result<Observation, FieldError> {
    let opinion = match (opinion, fault_from(fault)?) {
        (UP, None) => Opinion::Up,
        (DOWN, Some(fault)) => Opinion::Down(fault),
        (NEVER_UP, Some(fault)) => Opinion::NeverUp(fault),
        (NOT_ALLOWED, None) => Opinion::NotAllowed,
        (other, _) => return Err(unknown("opinion", other)),
    };
    Ok(Observation { observer, opinion })
}

/// The event of a changed verdict.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct JudgedShape {
    #[prost(message, optional, tag = "1")]
    judgement: Option<JudgementShape>,
    #[prost(message, optional, tag = "2")]
    old: Option<VerdictShape>,
}

pub(crate) fn judged_shape(judgement: &Judgement, old: Option<&Verdict>) -> JudgedShape {
    JudgedShape {
        judgement: Some(judgement_shape(judgement)),
        old: old.map(verdict_shape),
    }
}

pub(crate) fn judged_from(
    JudgedShape { judgement, old }: JudgedShape,
) -> Result<Event, FieldError> {
    let old = old.map(verdict_from).transpose();
    Ok(Event::Judged {
        judgement: Box::new(judgement_from(required("judgement", judgement)?)?),
        old: old.map_err(|error| error.within("old"))?.map(Arc::new),
    })
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct MoveShape {
    #[prost(string, tag = "1")]
    name: String,
    /// Empty for none.
    #[prost(string, tag = "2")]
    site: String,
    #[prost(bytes = "bytes", repeated, tag = "3")]
    before: Vec<Bytes>,
    #[prost(bytes = "bytes", repeated, tag = "4")]
    after: Vec<Bytes>,
}

pub(crate) fn move_shape(moved: &Move) -> MoveShape {
    let Move {
        name,
        site,
        before,
        after,
    } = moved;
    MoveShape {
        name: name.to_string(),
        site: Site::text_of(site.as_ref()),
        before: addresses_bytes(before),
        after: addresses_bytes(after),
    }
}

pub(crate) fn move_from(
    MoveShape {
        name,
        site,
        before,
        after,
    }: MoveShape,
) -> Result<Move, FieldError> {
    Ok(Move {
        name: hostname_from("name", &name)?,
        site: site_from(&site)?,
        before: addresses_from("before", &before)?,
        after: addresses_from("after", &after)?,
    })
}

pub(super) fn addresses_bytes(addresses: &[Address]) -> Vec<Bytes> {
    addresses.iter().copied().map(address_bytes).collect()
}

pub(super) fn addresses_from(field: &str, list: &[Bytes]) -> Result<Vec<Address>, FieldError> {
    list.iter().map(|it| address_from(field, it)).collect()
}
