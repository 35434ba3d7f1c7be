//! Checks the change stream: it must contain every change of the log once, complete and in order.

use std::collections::BTreeMap;

use hosts::{Answer, Change, Host, HostId, Revision};
use proto::convert::ReceivedChange;

use crate::history::ChangeStream;
use crate::replay::Replay;

/// Checks the messages of one stream. `until` returns the highest revision that may be known at a time.
///
/// # Errors
/// Describes the first contradiction to the log.
pub(crate) fn follow(
    stream: &ChangeStream,
    replay: &Replay,
    until: impl Fn(u64) -> u64,
) -> Result<(), String> {
    // All changes up to this revision have arrived.
    let mut through = stream.after;
    let mut part: Option<ReceivedChange> = None;
    for batch in &stream.batches {
        for received in &batch.changes {
            let whole = joined(part.take(), received)?;
            if whole.more {
                part = Some(whole);
                continue;
            }
            let after = through.ok_or("sent a change before the start position")?;
            let revision = whole.revision.get();
            let next = replay.after(after);
            let next = next.filter(|(next, ..)| *next == revision && *next <= until(batch.at));
            let Some((_, change, answer)) = next else {
                return Err(format!("sent revision {revision} after {after}"));
            };
            if !is_complete(&whole, change, answer, replay) {
                return Err(format!(
                    "sent a wrong change at revision {revision}: {whole:?}"
                ));
            }
            through = Some(revision);
        }
        if part.is_some() {
            continue;
        }
        let received = through.unwrap_or(batch.through);
        let left_out = replay
            .after(received)
            .filter(|(next, ..)| *next <= batch.through);
        if let Some((revision, ..)) = left_out {
            return Err(format!(
                "left out revision {revision} and continued to {}",
                batch.through
            ));
        }
        if batch.through < received {
            return Err(format!("went back to {} after {received}", batch.through));
        }
        through = Some(batch.through);
    }
    let discarded = stream.discarded_at.map(|at| replay.at(until(at)));
    let (Some(state), Some(through)) = (discarded, through) else {
        return Ok(());
    };
    match state.changes_after(Revision::new(through)) {
        Ok(_) => Err(format!(
            "reported kept changes after {through} as discarded"
        )),
        Err(_) => Ok(()),
    }
}

/// Joins a part of a large change with the parts before it.
fn joined(before: Option<ReceivedChange>, next: &ReceivedChange) -> Result<ReceivedChange, String> {
    let Some(mut whole) = before else {
        return Ok(next.clone());
    };
    if whole.revision != next.revision {
        return Err(format!("sent only a part of revision {}", whole.revision));
    }
    whole.differences.extend(next.differences.iter().cloned());
    whole.more = next.more;
    Ok(whole)
}

/// Whether `received` contains exactly this change.
fn is_complete(
    received: &ReceivedChange,
    change: &Change,
    answer: &Answer,
    replay: &Replay,
) -> bool {
    let revision = received.revision.get();
    let [before, after] = [revision - 1, revision].map(|at| replay.at(at));
    let record = |state: &hosts::Projection, id| state.host(id).map(|host| Host::clone(host));
    let touched = change.events.iter().filter_map(hosts::Event::host);
    let found: BTreeMap<HostId, _> = touched
        .map(|id| (id, (record(before, id), record(after, id))))
        .filter(|(_, (old, new))| old != new)
        .collect();
    let differences = received.differences.iter().filter_map(|difference| {
        let record = |host: &Option<std::sync::Arc<Host>>| host.as_deref().cloned();
        let records = (record(&difference.before), record(&difference.after));
        Some((difference.id()?, records))
    });
    let differences: BTreeMap<HostId, _> = differences.collect();
    let reading = change.stamp.clock.map(|reading| reading.time);
    let kept = differences == found || differences.is_empty() && found.len() >= TOO_MANY;
    kept && usize::try_from(received.hosts) == Ok(found.len())
        && received.previous == before.revision()
        // The clock may have been set back between two decisions; the stamps never decrease. The first change with a
        // record format is later than the one before it. A reading of the clock takes the place of a later stamp.
        && after.last_stamp() >= change.stamp.at.max(before.last_stamp())
        && received.at == reading.map_or(after.last_stamp(), |time| time.min(after.last_stamp()))
        && received.by == change.stamp.by
        && received.request == change.stamp.request
        && received.action == answer.outcome.action()
}

/// From this number of hosts on, the history may keep a change without its differences.
const TOO_MANY: usize = 300;
