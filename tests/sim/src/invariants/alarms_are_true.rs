//! The receiver gets each lasting problem in time, no end while a problem lasts, and heartbeats while there is a majority.
//!
//! The truth is the [`World`] of injected faults, not what a node reports. Times are in milliseconds, and the limits
//! follow `docs/operate/notifications.md`. They begin again whenever the world or the leader changes.

use crate::net::Site;
use crate::receiver::{Destination, Event, Receiver};
use crate::world::{Cause, NODES, Service, World};
use identity::uri_name::ClusterId;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The `after` of the destination.
pub(crate) const AFTER_SECONDS: u32 = 3;

/// An alarm that the faults can cause.
struct Subject {
    cause: Cause,
    kind: &'static str,
    /// The node, the address or the name.
    label: String,
    id: String,
}

/// A beginning that the receiver has got, and no end since.
struct Open {
    kind: String,
    sender: Option<Site>,
    at: u64,
    /// It stands for all names or addresses of its kind.
    is_summary: bool,
}

/// The last message about an alarm. Its gossip entry is lost to the others while its sender is away, so only the nodes
/// that have the gossip entry must send the next message.
struct GossipEntry {
    at: u64,
    nodes: BTreeSet<Site>,
}

pub(crate) struct AlarmsAreTrue {
    /// Whether the destination has `--summary`: the alarm of an address then stands for the names that it has moved.
    pub(crate) only_causes: bool,
    receiver: Receiver,
    subjects: Vec<Subject>,
    world: World,
    leader: Option<Site>,
    /// When the world, a route or the leader has last changed.
    changed_at: u64,
    /// When a node has last been restarted.
    started_at: Option<u64>,
    has_had_faults: bool,
    /// Whether a hosts file has been unwritable. Only then may a message doubt a move.
    has_had_full_disk: bool,
    /// Since when each present problem has lasted without a break.
    since: BTreeMap<Cause, u64>,
    /// By id.
    open: BTreeMap<String, Open>,
    /// By id.
    gossip: BTreeMap<String, GossipEntry>,
    /// When the last news about a node has arrived, and the last news of any kind. A message may wait for these.
    node_news_at: u64,
    news_at: u64,
    heartbeat_at: Option<u64>,
}

/// Time for a problem to be found and confirmed, and for a slow answer.
const FINDING: u64 = 15_000;
/// How long a node waits for each node before it.
const TURN: u64 = 20_000;
/// A verdict may wait for the first minute of a node that has never reached its target.
const BOOTING: u64 = 60_000;
/// The wait of an address that recovers after its second fall.
const HOLD_DOWN: u64 = 60_000;
/// Time for a gossip entry to reach all nodes of a majority.
const EXCHANGE: u64 = 10_000;
const HEARTBEAT_INTERVAL: u64 = 300_000;

impl AlarmsAreTrue {
    /// `names` are the failover names, each with its first choice.
    pub(crate) fn new(receiver: Receiver, cluster: ClusterId, names: &[(String, Service)]) -> Self {
        let subject = |cause, kind, node: &str, object: &str| {
            let hash = hosts::sha256(format!("{cluster} {kind} {node} {object}"));
            let (label, id) = (format!("{node}{object}"), hosts::hex(&hash[..8]));
            Subject {
                cause,
                kind,
                label,
                id,
            }
        };
        let nodes = NODES.into_iter().flat_map(|node| {
            let name = format!("n{node}");
            let no_quorum = subject(Cause::Alone(node), "NO_QUORUM", "", "");
            [
                subject(Cause::Silent(node), "NODE_SILENT", &name, ""),
                subject(Cause::Full(node), "FILE_LATE", &name, ""),
                Subject {
                    label: name,
                    ..no_quorum
                },
            ]
        });
        let addresses = Service::ALL.map(|it| {
            subject(
                Cause::Address(it),
                "ADDRESS_DOWN",
                "",
                &it.address().to_string(),
            )
        });
        let names = names.iter().map(|(name, service)| {
            let kind = if *service == Service::App {
                "NAME_DOWN"
            } else {
                "NAME_MOVED"
            };
            subject(Cause::Name(*service), kind, "", name)
        });
        Self {
            only_causes: false,
            receiver,
            subjects: nodes.chain(addresses).chain(names).collect(),
            world: World::default(),
            leader: None,
            changed_at: 0,
            started_at: None,
            has_had_faults: false,
            has_had_full_disk: false,
            since: BTreeMap::new(),
            open: BTreeMap::new(),
            gossip: BTreeMap::new(),
            node_news_at: 0,
            news_at: 0,
            heartbeat_at: None,
        }
    }

    /// Records the world after a fault or a repair, also of a route.
    pub(crate) fn change(&mut self, world: &World, now: u64) {
        if !self.world.off.is_subset(&world.off) {
            self.started_at = Some(now);
        }
        self.has_had_faults |= *world != World::default();
        self.has_had_full_disk |= !world.full.is_empty();
        let causes = self.subjects.iter().map(|it| it.cause);
        let since = |cause| (cause, self.since.get(&cause).copied().unwrap_or(now));
        self.since = causes.filter(|it| world.has(*it)).map(since).collect();
        (self.world, self.changed_at) = (world.clone(), now);
    }

    /// Checks what has arrived, and returns whether a message is still due.
    ///
    /// # Errors
    /// A description of the violation.
    pub(crate) fn check(&mut self, leader: Option<Site>, now: u64) -> Result<bool, String> {
        if leader != self.leader {
            (self.leader, self.changed_at) = (leader, now);
        }
        for event in self.receiver.events() {
            match event {
                Event::Message(body) => self.receive(&body, now)?,
                Event::Early(node) => {
                    return Err(format!("Retry-After is honoured: not by n{node}"));
                }
            }
        }
        let majority = self.world.majority();
        for entry in self.gossip.values_mut() {
            if now > entry.at.max(self.changed_at) + EXCHANGE
                && majority.iter().any(|it| entry.nodes.contains(it))
            {
                entry.nodes.extend(&majority);
            }
        }
        let mut is_due = self.check_heartbeat(now)?;
        for subject @ Subject { kind, label, .. } in &self.subjects {
            let Some((what, deadline)) = self.due(subject) else {
                continue;
            };
            if now > deadline {
                return Err(format!(
                    "{what} is reported in time: {kind} {label} in {:?}",
                    self.world
                ));
            }
            is_due = true;
        }
        Ok(is_due)
    }

    /// The kind and the id of an alarm that has not ended.
    pub(crate) fn unended(&self) -> Option<String> {
        let (id, open) = self.open.first_key_value()?;
        Some(format!("{} {id}", open.kind))
    }

    fn receive(&mut self, body: &Value, now: u64) -> Result<(), String> {
        let field = |name: &str| body[name].as_str().unwrap_or_default().to_owned();
        let (kind, id, text) = (field("alarm"), field("id"), field("text"));
        if kind == "HEARTBEAT" {
            self.heartbeat_at = Some(now);
            return Ok(());
        }
        if !self.has_had_faults {
            return Err(format!("without faults there are only heartbeats: {text}"));
        }
        // The id of `NO_QUORUM` is the same for all nodes.
        let is_meant =
            |it: &&Subject| it.id == id && (kind != "NO_QUORUM" || it.label == field("node"));
        let cause = self.subjects.iter().find(is_meant).map(|it| it.cause);
        let sender = NODES
            .into_iter()
            .find(|it| field("sender") == format!("n{it}"));
        let nodes = sender.into_iter().collect();
        self.gossip
            .insert(id.clone(), GossipEntry { at: now, nodes });
        let is_news = if field("state") == "begins" {
            if let Some(Cause::Address(service)) = cause.filter(|_| self.only_causes) {
                self.check_moved_names(service, &text)?;
            }
            let is_summary = cause.is_none();
            self.open
                .insert(
                    id,
                    Open {
                        kind,
                        sender,
                        at: now,
                        is_summary,
                    },
                )
                .is_none()
        } else {
            let begun_at = self.open.remove(&id).map(|it| it.at);
            // The end of an earlier problem may be under way. Without a majority, a verdict can be outdated for long.
            if let Some((cause, since)) = cause.and_then(|it| self.since.get_key_value(&it))
                && now > since + FINDING
                && (!cause.is_service() || begun_at > Some(*since))
            {
                return Err(format!(
                    "no end arrives while a problem lasts: {cause:?} since {since}: {text}"
                ));
            }
            begun_at.is_some()
        };
        if is_news {
            self.news_at = now;
            if cause.is_some_and(|it| !it.is_service()) {
                self.node_news_at = now;
            }
        }
        Ok(())
    }

    /// With `--summary`, only the `text` about the address of a `service` tells of the names that it has moved.
    fn check_moved_names(&self, service: Service, text: &str) -> Result<(), String> {
        let is_moved = |it: &&Subject| it.kind == "NAME_MOVED" && it.cause == Cause::Name(service);
        let doubts = |names: &str| {
            self.has_had_full_disk && text.contains(&format!(" {names} should move ("))
        };
        let is_counted = match &Vec::from_iter(self.subjects.iter().filter(is_moved))[..] {
            [] => !text.contains("move"),
            [one] => text.ends_with(&format!(" {} has moved.", one.label)) || doubts(&one.label),
            all => {
                let names = format!("{} names", all.len());
                text.contains(&format!(" {names} have moved: ")) || doubts(&names)
            }
        };
        match is_counted {
            true => Ok(()),
            false => Err(format!("a summary counts the moved names: {text}")),
        }
    }

    /// What the receiver lacks about `subject`, and until when a node must send it.
    fn due(&self, subject: &Subject) -> Option<(&'static str, u64)> {
        let (cause, open) = (subject.cause, self.open.get(&subject.id));
        let (what, mut nodes) = match (self.since.contains_key(&cause), open) {
            (true, None) => {
                let mut all = self.open.values();
                let is_summed_up =
                    cause.is_service() && all.any(|it| it.is_summary && it.kind == subject.kind);
                let is_cause = |it: &Subject| matches!((cause, it.cause), (Cause::Name(own), Cause::Address(other)) if own == other);
                let follows = self.only_causes
                    && subject.kind == "NAME_MOVED"
                    && (self.subjects.iter().find(|it| is_cause(it)))
                        .is_some_and(|it| self.open.contains_key(&it.id));
                let is_told = is_summed_up || follows;
                (!is_told).then(|| ("a lasting problem", self.world.witnesses(cause)))?
            }
            (false, Some(open)) => ("an end", self.enders(cause, open)),
            _ => return None,
        };
        if let Some(entry) = self.gossip.get(&subject.id) {
            let majority = self.world.majority();
            let has_entry = |node: &Site| entry.nodes.contains(node);
            nodes.retain(|it| {
                has_entry(it) || (majority.contains(it) && majority.iter().any(has_entry))
            });
        }
        let from = match cause.is_service() {
            true if open.is_some() => self.news_at.max(self.changed_at + HOLD_DOWN),
            true => self
                .news_at
                .max(self.started_at.map_or(0, |at| at + BOOTING)),
            false => self.node_news_at,
        };
        let turn = self.first_turn(&nodes, Destination::Alarms, from)?;
        Some((what, turn + u64::from(AFTER_SECONDS) * 1000))
    }

    /// The nodes that must report the end. The ends that wait for a held-down address are checked after all repairs.
    fn enders(&self, cause: Cause, open: &Open) -> Vec<Site> {
        let majority = self.world.majority();
        match cause {
            Cause::Silent(node) | Cause::Full(node) if majority.contains(&node) => majority,
            Cause::Alone(_) if majority.len() == NODES.len() => majority,
            Cause::Full(_) | Cause::Name(Service::App) if majority.is_empty() => {
                let has_begun = |node: &Site| open.sender == Some(*node);
                let mut nodes = self.world.witnesses(cause);
                nodes.retain(has_begun);
                nodes
            }
            _ => Vec::new(),
        }
    }

    /// Returns whether a heartbeat is due.
    fn check_heartbeat(&self, now: u64) -> Result<bool, String> {
        let from = self.heartbeat_at.map_or(0, |at| at + HEARTBEAT_INTERVAL);
        match self.first_turn(&self.world.majority(), Destination::Heartbeats, from) {
            // A follower waits for the failed attempt of the leader.
            Some(turn) if now > turn + FINDING => Err(format!(
                "heartbeats arrive: none since {:?}",
                self.heartbeat_at
            )),
            turn => Ok(turn.is_some() && now >= from),
        }
    }

    /// When the first of `nodes` has delivered a message that is due `from` this time; `None` if none has a route.
    fn first_turn(&self, nodes: &[Site], destination: Destination, from: u64) -> Option<u64> {
        let others = self.world.majority().len().saturating_sub(1) as u64;
        let turn = |&node: &Site| {
            let ready = self.receiver.ready_at(node, destination)?;
            let waits = self.leader != Some(node) && !self.world.cut.contains(&node);
            Some(ready.max(from).max(self.changed_at) + FINDING + u64::from(waits) * others * TURN)
        };
        nodes.iter().filter_map(turn).min()
    }
}
