//! The conditions under which the findings of a cluster hold. The crate `findings` has their words and remedies.
//!
//! [`Survey::findings`] finds them in the states of the nodes. The verdict and the alarms are both derived from this list,
//! so they cannot disagree about a condition. Only their inputs differ: the status asks all nodes and has the leader
//! confirmed, and the alarms use the last poll. Health checks do not use the list: they must not depend on other nodes.
//!
//! Each topic has a file with one function for each condition, and a line in [`Survey::findings`]. The tests demand a row in
//! their table for each code, and one in `docs/operate/monitoring.md`. A remedy with a command also needs a row in
//! `tests/system/remedies.rs`. `ends` has the evidence that a problem is over, and `list` puts a problem below its cause.

mod better_names;
mod blockers;
mod certificates;
mod clients;
mod clocks;
mod data;
mod ends;
mod failover;
mod files;
mod following;
mod forwarded;
mod leader;
mod links;
mod list;
mod machine;
mod maintenance;
mod members;
mod own_entries;
mod pair;
mod reservations;
mod resolver;
mod routers;
mod settings;
mod survey;
#[cfg(test)]
pub(crate) mod tests;
mod third_vote;
mod vacancies;
mod vip;

pub(crate) use better_names::with_better_names;
pub(crate) use failover::{Outages, failing_answer};
pub(crate) use leader::{is_blocked, takes_part};
pub(crate) use list::{Exported, Origins, exported, listed, verdict};
pub(crate) use machine::low_space;
pub(crate) use maintenance::Maintenance;
pub(crate) use pair::stands_in_for;
pub(crate) use survey::Survey;
pub(crate) use vacancies::{SITES_MAX, missing_site};

use findings::AlarmText;
use identity::uri_name::ClusterId;

/// The id of an alarm, equal on all nodes. It is a hash, because names may have characters that are not valid in a URL or a file name.
pub(crate) fn alarm_id(cluster: ClusterId, kind: &str, node: &str, object: &str) -> String {
    let hash = hosts::sha256(format!("{cluster} {kind} {node} {object}"));
    hosts::hex(&hash).chars().take(ID_DIGITS).collect()
}

/// The [`alarm_id`] of the alarm of a finding.
pub(crate) fn id_of(alarm: &AlarmText, cluster: ClusterId) -> String {
    alarm_id(cluster, alarm.kind.as_str(), &alarm.node, &alarm.object)
}

/// Hexadecimal digits of an id: none of the few hundred possible alarms of a cluster share one.
const ID_DIGITS: usize = 16;
