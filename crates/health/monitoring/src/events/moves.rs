//! Events for a new leader, a new holder of a virtual IP, and a new answer of a failover name.
//!
//! They are all informational. If a fault has caused the move, that problem has the warning.

use super::{Event, Priority, Topic, Transition};
use crate::problems::Survey;
use hosts::failover::Why;
use std::collections::BTreeMap;
use std::mem;
use tokio::time::Instant;

/// The last known place of everything that can move.
#[derive(Debug, Default)]
pub(super) struct Moves(BTreeMap<Movable, Place>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Movable {
    Leader,
    Vip(String),
    Name(String),
}

#[derive(Debug)]
struct Place {
    /// The names of nodes, or the addresses of a failover name.
    name: String,
    since: Instant,
}

impl Moves {
    /// Returns an event for everything that `survey` finds in a new place.
    pub(super) fn observe(&mut self, survey: &Survey, now: Instant) -> Vec<Event> {
        let mut before = mem::take(&mut self.0);
        let mut events = Vec::new();
        for (movable, name) in places(survey) {
            let place = match before.remove(&movable) {
                Some(previous) if previous.name == name => previous,
                previous => {
                    events.extend(movable.event(previous.as_ref(), &name, now));
                    Place { name, since: now }
                }
            };
            self.0.insert(movable, place);
        }

        // The next leader or holder is compared with the last one, also after a time without any.
        before.retain(|movable, _| movable.may_return(survey));
        self.0.extend(before);
        events
    }
}

/// Everything whose place the survey knows.
fn places(survey: &Survey) -> Vec<(Movable, String)> {
    let mut places = Vec::new();
    if let Ok(leader) = survey.leader() {
        places.push((Movable::Leader, leader.name.clone()));
    }

    let mut holders: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for node in &survey.nodes {
        for vip in node.vips.iter().filter(|vip| vip.is_here) {
            holders.entry(&vip.address).or_default().push(&node.name);
        }
    }
    for (address, nodes) in holders {
        places.push((Movable::Vip(address.to_owned()), findings::listed(&nodes)));
    }

    for name in survey.outages.names() {
        // A name that only depends on the site is no failover name.
        if matches!(name.why, Why::Plain | Why::OwnSite | Why::NoSite) {
            continue;
        }
        let answer = if name.answer.is_empty() {
            "no address"
        } else {
            &name.answer
        };
        places.push((Movable::Name(name.label.clone()), answer.to_owned()));
    }
    places
}

impl Movable {
    fn event(&self, previous: Option<&Place>, place: &str, now: Instant) -> Option<Event> {
        let (code, subject, mut text) = match self {
            Self::Leader => ("LEADER_CHANGED", "", format!("the leader is {place}")),
            Self::Vip(address) => (
                "VIP_MOVED",
                address.as_str(),
                format!("the virtual IP {address} is on {place}"),
            ),
            // Otherwise each start would list all failover names.
            Self::Name(_) if previous.is_none() => return None,
            Self::Name(name) => (
                "ANSWER_CHANGED",
                name.as_str(),
                format!("{name} resolves to {place}"),
            ),
        };
        if let Some(previous) = previous {
            text = format!("{text} (previously {})", previous.name);
        }
        Some(Event {
            topic: Topic {
                code,
                subject: subject.to_owned(),
                alarm: None,
            },
            transition: Transition::Changed,
            priority: Priority::Info,
            text,
            duration: previous.map(|previous| now - previous.since),
            skipped: 0,
        })
    }

    /// Whether this may still exist, although `survey` has no place for it.
    fn may_return(&self, survey: &Survey) -> bool {
        match self {
            Self::Leader => true,
            Self::Vip(address) => survey.nodes.iter().any(|node| {
                !node.reachable
                    || survey.starting.contains(&node.id)
                    || node.vips.iter().any(|vip| vip.address == *address)
            }),
            Self::Name(_) => false,
        }
    }
}
