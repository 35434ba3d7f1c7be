//! What the manual promises in a state of the model: the answers of a device, and the alarms on the phone.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::model::{Entry, Model, Names};
use super::network::Alarm;
use super::steps::Fault::{self, *};
use super::steps::{
    Alteration, FAILOVER, HOSTS, Kind, Name, Place, Server, Shape, Step, WILDCARDS,
};

/// The answer for a name without an address.
pub(crate) const NO_ADDRESS: &str = "no address";

impl Entry {
    pub(crate) fn address(self) -> String {
        format!("10.0.0.{}", self.number)
    }

    /// The servers of a failover name. Each site prefers another one.
    pub(crate) fn servers(self, lan: u8) -> [Server; 2] {
        let first = usize::from((self.number + lan - 1) % 2);
        [first, 1 - first]
    }
}

impl Model {
    /// For each name, the right answers in this network.
    pub(crate) fn answers(&self, known: &Names, lan: u8) -> BTreeMap<Name, BTreeSet<String>> {
        let site = self.site(lan);
        let answers = |name| match known.entries.get(name) {
            Some(entry) if FAILOVER.contains(&name) && site != Some("rome") => {
                let servers = self.choices(entry.servers(lan), known.drained_for(name), lan);
                servers.map(|it| self.shape.web_address(it)).collect()
            }
            Some(entry) if !FAILOVER.contains(&name) && entry.site.or(site) == site => {
                [entry.address()].into()
            }
            _ => [NO_ADDRESS.to_owned()].into(),
        };
        self.shape
            .names()
            .map(|name| (name, answers(name)))
            .collect()
    }

    /// The first healthy server, and the next one while that waits. Without a healthy one, the last answer stays.
    fn choices(
        &self,
        order: [Server; 2],
        drained: Option<Server>,
        lan: u8,
    ) -> impl Iterator<Item = Server> {
        // Probes can pass a tunnel that works in part. The servers are on the router, so they still reply to a deaf Paris.
        let is_blocked =
            self.has_plain(Tunnel) || lan == 1 && self.kind(Tunnel) == Some(Kind::Deaf);
        let is_cut = |it| is_blocked && self.shape.lan(2 * it) != lan;
        let usable = order.into_iter().filter(|&it| Some(it) != drained);
        let is_up = |&it: &Server| !self.has(Web(it)) && !is_cut(it);
        let choices = match usable.clone().filter(is_up).collect::<Vec<_>>()[..] {
            [] => usable.collect(),
            [first, second] if self.waiting[first] => vec![first, second],
            [first, ..] => vec![first],
        };
        choices.into_iter()
    }

    /// Whether a device gets replies from the resolver at this place.
    pub(crate) fn replies(&self, place: Place) -> bool {
        self.is_on(place) && !self.has_any(place, &[Resolver, Link, Cable, Firewall])
    }

    pub(crate) fn has_upstream(&self, place: Place) -> bool {
        !self.has(Internet) && !self.has(Upstream(place)) && !self.lacks_gateway()
    }

    pub(crate) fn lacks_gateway(&self) -> bool {
        self.is_altered(0, Alteration::Gateway) && !self.is_on(0)
    }

    /// Whether the box can serve the devices of this network.
    fn is_fit(&self, place: Place, lan: u8) -> bool {
        self.boxes[place].is_member
            && self.shape.lan(place) == lan
            && self.replies(place)
            && !self.has_any(place, &[Keepalived, Uninstalled])
    }

    /// The boxes of which one serves the device in this network. One address has one holder, so the device gets what the
    /// best boxes have in common: virtual-ip.md, "When the address moves".
    pub(crate) fn best_boxes(&self, lan: u8) -> Vec<Place> {
        let rank = |it| {
            let runs = self.runs(it);
            let is_right = runs && !self.has(Settings(it));
            let is_current = is_right && self.majority.contains(&it);
            (self.has_upstream(it), runs, is_right, is_current)
        };
        let fit = || self.members().filter(|&it| self.is_fit(it, lan));
        let best = fit().map(rank).max();
        let may_hold = |&it: &Place| Some(rank(it)) == best || self.boxes[it].may_claim;
        // A service in trouble may keep its rank.
        let troubled = match self.trouble {
            Some((Keepalived(it), _)) if lan == 1 && best.is_some() => Some(it),
            _ => None,
        };
        fit().filter(may_hold).chain(troubled).collect()
    }

    /// The answers that the device may get for its name during a step from `before` to this model: none is older than
    /// that of a box that may hold the address. While ranks change, that is each member in the network; a removed box only
    /// without them. So a box that returns, and can catch up, gives no answer from before.
    pub(crate) fn fresh_answers(&self, before: &Self, ranks_change: bool) -> &[String] {
        let mut known = BTreeSet::new();
        for model in [before, self] {
            let holders = match model.best_boxes(1) {
                best if best.is_empty() => model.shape.places().collect(),
                best if !ranks_change && model.trouble.is_none() => best,
                _ => {
                    let is_there =
                        |&place: &Place| model.is_on(place) && !model.has_plain(Link(place));
                    model.members().filter(is_there).collect()
                }
            };
            known.extend(
                holders
                    .iter()
                    .flat_map(|&it| &model.boxes[it].answers[HOSTS[0]]),
            );
        }
        let oldest = self.history.iter().position(|it| known.contains(it));
        &self.history[oldest.unwrap()..]
    }

    /// The longest time without an answer during a step from `before` to this model: benchmarks.md, "Virtual IP".
    /// It needs a box that the step leaves alone.
    pub(crate) fn gap_max(&self, before: &Self, step: Step) -> Option<Duration> {
        let (millis, restarted) = match step {
            // virtual-ip.md, "Limits": a box that blocks DNS can keep the address for a minute.
            _ if before.members().any(|it| before.has(Firewall(it))) => return None,
            _ if [before, self].iter().any(|it| it.has_bad_link()) => return None,
            Step::Restore | Step::Reset => return None,
            Step::Alter(what, _) if ![Alteration::Listen, Alteration::Gateway].contains(&what) => {
                return None;
            }
            Step::Begin(Firewall(_)) | Step::Trouble(Firewall(_), _) => (6000, None),
            Step::Begin(Power(_) | Link(_) | Cable(_)) => (1000, None),
            Step::Reboot(it) | Step::Replace(it) => (1000, Some(it)),
            Step::Upgrade(it) => (2500, Some(it)),
            _ => (2500, None),
        };
        let stays =
            |&it: &Place| before.is_fit(it, 1) && self.is_fit(it, 1) && Some(it) != restarted;
        let is_promised =
            before.is_recent && before.desk().is_some() && before.majority.iter().any(stays);
        is_promised.then(|| Duration::from_millis(millis))
    }

    /// Whether the link of a box to the devices of the virtual address works in part. No status may then be healthy.
    pub(crate) fn has_bad_link(&self) -> bool {
        matches!(self.trouble, Some((Link(it) | Cable(it), _)) if self.shape.lan(it) == 1)
    }

    /// The answers that the resolver at this place may give; `None` if the manual promises none.
    pub(crate) fn promised(&self, place: Place, name: Name) -> Option<&BTreeSet<String>> {
        let answers = &self.boxes[place].answers[name];
        let is_promised = if WILDCARDS.contains(&name) {
            self.has_records(place) && !self.has(Settings(place))
        } else {
            // Without the settings, the resolver forwards unknown names.
            !self.has(Settings(place)) || !answers.contains(NO_ADDRESS)
        };
        is_promised.then_some(answers)
    }

    /// Whether the resolver has the records that its box knows: from the node, or from the entries that a removal has left.
    pub(crate) fn has_records(&self, place: Place) -> bool {
        (self.runs(place) || self.has(Uninstalled(place))) && !self.boxes[place].may_lag
    }

    /// Whether nothing can notice that the device is shut out: virtual-ip.md, "Limits".
    pub(crate) fn hides_firewall(&self, lan: u8) -> bool {
        let boxes = self.members().filter(|&it| self.shape.lan(it) == lan);
        matches!(boxes.collect::<Vec<_>>()[..], [only] if self.has(Firewall(only)))
    }

    /// Whether a box without a fault tests the boxes of the virtual address from outside.
    pub(crate) fn has_witness(&self) -> bool {
        let is_sound =
            |&it: &Place| self.is_fit(it, 1) && self.has_upstream(it) && !self.has(Settings(it));
        self.is_recent && self.trouble.is_none() && self.majority.iter().any(is_sound)
    }

    fn is_missing(&self, place: Place) -> bool {
        self.boxes[place].is_member && !self.majority.contains(&place)
    }

    /// The alarm that belongs to a fault, and must not end while the fault lasts.
    pub(crate) fn sign(&self, fault: Fault) -> Option<Sign> {
        let (kind, words) = match fault {
            _ if fault.place().is_some_and(|it| !self.boxes[it].is_member) => return None,
            _ if !self.is_lasting(fault) => return None,
            Power(it) | Node(it) | Link(it) | Uninstalled(it) => ("NODE_SILENT", self.name(it)),
            Resolver(it) | Settings(it) => ("RESOLVER_WRONG", self.name(it)),
            Keepalived(it) | Cable(it) => ("VIP", self.name(it)),
            Folder if self.shape.has_vote_file() && self.members().count() == 2 => {
                ("THIRD_VOTE", String::new())
            }
            Web(it) if self.data.names.drained_for(FAILOVER[1]) != Some(it) => {
                ("ADDRESS_DOWN", self.shape.web_address(it))
            }
            _ => return None,
        };
        Some(Sign { kind, words })
    }

    /// Whether the fault is one lasting problem. A service of the address that keeps ending is never fit for long.
    fn is_lasting(&self, fault: Fault) -> bool {
        matches!(
            (fault, self.kind(fault)),
            (_, None | Some(Kind::Hung)) | (Keepalived(_), Some(Kind::Crashing))
        )
    }

    /// The alarms that must be open, because a node sees the problem and reaches the receiver.
    pub(crate) fn needed_alarms(&self) -> Vec<Sign> {
        let sign = |kind, words: &str| Sign {
            kind,
            words: words.to_owned(),
        };
        let has_leader = self.desk().is_some();
        let is_seen = |fault: &&Fault| match **fault {
            Resolver(it) | Settings(it) | Keepalived(it) | Cable(it) => self.speaks(it),
            Folder => self.majority.len() == 2 && self.alone.is_none(),
            Web(_) => has_leader,
            _ => false,
        };
        let seen = self.faults.iter().filter(is_seen);
        let mut needed: Vec<_> = seen.filter_map(|&it| self.sign(it)).collect();
        if !has_leader {
            let speaks = self.members().any(|it| self.speaks(it));
            needed.extend(speaks.then(|| sign("NO_QUORUM", "")));
            return needed;
        }
        // virtual-ip.md, "When a machine stands by".
        let is_shut = |&&it: &&Place| self.has(Firewall(it)) && self.shape.lan(it) == 1;
        let shut = self.majority.iter().filter(is_shut);
        let shut = shut.filter(|_| self.has_witness() && !self.has(Site));
        needed.extend(shut.map(|&it| sign("VIP", &self.name(it))));
        let missing = self.members().filter(|&it| self.is_missing(it));
        needed.extend(missing.map(|it| sign("NODE_SILENT", &self.name(it))));
        let names = &self.data.names;
        let is_judged = self.majority.iter().any(|&it| self.shape.lan(it) == 1);
        for name in FAILOVER.into_iter().filter(|_| is_judged) {
            let order = names.entries.get(name).map(|entry| entry.servers(1));
            let usable = order
                .iter()
                .flatten()
                .filter(|&&it| Some(it) != names.drained_for(name));
            match usable.map(|&it| self.has(Web(it))).collect::<Vec<_>>()[..] {
                [true] | [true, true] => needed.push(sign("NAME_DOWN", name)),
                [true, false] if !self.has(Tunnel) => needed.push(sign("NAME_MOVED", name)),
                _ => {}
            }
        }
        needed
    }

    /// Whether a present fault explains the alarm.
    pub(crate) fn explains(&self, alarm: &Alarm) -> bool {
        let node = self.members().find(|&it| self.name(it) == alarm.node);
        let anywhere = |faults| self.members().any(|it| self.has_any(it, faults));
        let has_vacancy = self.boxes.iter().any(|it| !it.is_member);
        let mut troubled = (0..2).filter(|&it| self.is_troubled(it));
        match &*alarm.kind {
            "NODE_SILENT" => node.is_some_and(|it| self.is_missing(it)),
            "NO_QUORUM" => self.members().any(|it| self.is_missing(it)),
            "RESOLVER_WRONG" => node.is_some_and(|it| self.has_any(it, &[Resolver, Settings])),
            "HOOK_FAILS" => node.is_some_and(|it| self.has(Resolver(it))),
            "VIP" => has_vacancy || anywhere(&[Resolver, Keepalived, Cable, Firewall, Upstream]),
            "THIRD_VOTE" => self.shape.has_vote_file() && self.has(Folder),
            "ADDRESS_DOWN" => troubled.any(|it| alarm.text.contains(&self.shape.web_address(it))),
            "NAME_MOVED" | "NAME_DOWN" => troubled.next().is_some(),
            "BACKUP_MISSING" => self.lacks_backup,
            _ => false,
        }
    }

    /// Whether no node can tell that the problem of an open alarm is over: notifications.md, "When an alarm ends".
    pub(crate) fn lacks_evidence(&self, alarm: &Alarm) -> bool {
        let mut missing = self.members().filter(|&it| self.is_missing(it));
        self.desk().is_none()
            || match &*alarm.kind {
                "THIRD_VOTE" => missing.next().is_some(),
                "VIP" => missing.next().is_some() || self.has(Internet) || self.lacks_gateway(),
                "ADDRESS_DOWN" | "NAME_MOVED" | "NAME_DOWN" => {
                    let is_unjudged = self.has(Site) || self.majority.len() < 3;
                    self.shape == Shape::Sites && is_unjudged
                }
                _ => missing.any(|it| self.name(it) == alarm.node),
            }
    }
}

impl Step {
    /// False for the steps that change no rank.
    pub(crate) fn may_move_address(self) -> bool {
        use Step::*;
        let changes_names = matches!(
            self,
            Add(_) | Change(_) | Delete(_) | Move(_) | Undo | Rollback
        );
        !changes_names
            && !matches!(
                self,
                Drain(_) | DrainName(_) | Resume | Snapshot | Night | Wait
            )
    }
}

/// Describes alarms by their kind, and by their node or some words of their text.
#[derive(Debug, PartialEq)]
pub(crate) struct Sign {
    pub(crate) kind: &'static str,
    pub(crate) words: String,
}

impl Sign {
    pub(crate) fn fits(&self, alarm: &Alarm) -> bool {
        alarm.kind == self.kind
            && match self.kind {
                "NODE_SILENT" | "RESOLVER_WRONG" => alarm.node == self.words,
                // The two texts of the alarm about one machine.
                "VIP" => ["cannot take", "holds"]
                    .iter()
                    .any(|verb| alarm.text.starts_with(&format!("{} {verb}", self.words))),
                _ => alarm.text.contains(&self.words),
            }
    }
}
