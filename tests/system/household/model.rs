//! The model: the names, the present faults, and the boxes that have a majority. It follows the manual, not the code.

use std::collections::{BTreeMap, BTreeSet};

use super::access_point::Upkeep;
use super::following::{Act, Following, LastEdits};
use super::steps::Fault::{self, *};
use super::steps::Step::{self, *};
use super::steps::{
    Alteration, FAILOVER, HOSTS, Kind, Name, PUBLIC_HOST, Place, Server, Setup, Shape, WILDCARDS,
    letter,
};

#[derive(Clone)]
pub(crate) struct Model {
    pub(crate) shape: Shape,
    /// False for version 0.3, which lacks `doctor` and `--take-over`.
    pub(crate) is_recent: bool,
    pub(crate) faults: BTreeSet<Fault>,
    /// The present fault that is not plain. The model counts on its process or link as little as with the plain kind.
    pub(crate) trouble: Option<(Fault, Kind)>,
    /// Each address that the name of the [`Device`](super::device::Device) has had, the oldest first.
    pub(crate) history: Vec<String>,
    /// What the cluster has acknowledged.
    pub(crate) data: Data,
    /// What the newest backup has.
    pub(crate) saved: Data,
    /// The names before the last change, if that can be undone.
    undone: Option<Names>,
    pub(crate) following: Following,
    pub(crate) boxes: Vec<BoxState>,
    pub(crate) majority: Group,
    /// The box that has taken the vote file.
    pub(crate) alone: Option<Place>,
    /// That box has restarted without the folder, or failed to give the file back, so it does not know that it has the file.
    pub(crate) has_forgotten_vote: bool,
    /// The box that the owner has told to continue without the other one.
    pub(crate) continues: Option<Place>,
    /// Servers that have recovered after several falls, and may not be used yet: dns-failover.md, "How the nodes decide".
    pub(crate) waiting: [bool; 2],
    /// The daily backup has failed or lost its box, and the owner has not repaired that.
    pub(crate) lacks_backup: bool,
    /// The router's DHCP server gives out the virtual address as the DNS server.
    pub(crate) gives_virtual_address: bool,
    pub(crate) has_access_point: bool,
    pub(crate) has_vlan: bool,
    /// The number of the last address or snapshot.
    pub(crate) number: u8,
}

pub(crate) type Group = BTreeSet<Place>;

#[derive(Clone)]
pub(crate) struct BoxState {
    /// How many boxes this place has had.
    pub(crate) generation: u8,
    pub(crate) alterations: BTreeSet<Alteration>,
    /// False after its removal, and after another box was recovered.
    pub(crate) is_member: bool,
    /// It has acknowledged changes that the recovered box lacked, and must save them: recovery.md, "Former nodes".
    pub(crate) has_lost_changes: bool,
    /// The data of its last time in the majority.
    pub(crate) known: Data,
    /// For each name, the answers that its files may have.
    pub(crate) answers: BTreeMap<Name, BTreeSet<String>>,
    /// It has lost power, and had no majority since. It may lack the records of 5 s: two-nodes.md, "What happens when".
    pub(crate) may_lag: bool,
    /// It may have claimed the address outside of the majority, and a claim outlasts its cause: virtual-ip.md.
    pub(crate) may_claim: bool,
}

#[derive(Clone, Default)]
pub(crate) struct Data {
    pub(crate) names: Names,
    pub(crate) snapshot: Option<(String, Names)>,
    pub(crate) last_edits: LastEdits,
}

#[derive(Clone, Default, PartialEq)]
pub(crate) struct Names {
    pub(crate) entries: BTreeMap<Name, Entry>,
    pub(crate) drained: Option<Server>,
    /// Whether only the first failover name has left that server.
    pub(crate) is_drain_limited: bool,
}

impl Names {
    /// The server that the failover name `name` does not use.
    pub(crate) fn drained_for(&self, name: Name) -> Option<Server> {
        if self.is_drain_limited && name != FAILOVER[0] {
            return None;
        }
        self.drained
    }
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Entry {
    /// The last byte of the address. For a failover name, 1 reverses the order of the servers.
    pub(crate) number: u8,
    pub(crate) site: Option<&'static str>,
    pub(crate) has_mac: bool,
}

impl Model {
    pub(crate) fn new(Setup { shape, following }: Setup) -> Self {
        let first = BoxState {
            generation: 1,
            alterations: BTreeSet::new(),
            is_member: true,
            has_lost_changes: false,
            known: Data::default(),
            answers: BTreeMap::new(),
            may_lag: false,
            may_claim: false,
        };
        let mut model = Self {
            shape,
            is_recent: true,
            faults: BTreeSet::new(),
            trouble: None,
            history: Vec::new(),
            data: Data::default(),
            saved: Data::default(),
            undone: None,
            following: Following::new(shape),
            boxes: shape.places().map(|_| first.clone()).collect(),
            majority: shape.places().collect(),
            alone: None,
            has_forgotten_vote: false,
            continues: None,
            waiting: [false; 2],
            lacks_backup: false,
            gives_virtual_address: false,
            has_access_point: false,
            has_vlan: false,
            number: 0,
        };
        for name in [HOSTS[0], FAILOVER[0], HOSTS[1], WILDCARDS[0]] {
            model.apply(Add(name));
        }
        if shape == Shape::Sites {
            model.apply(Move(HOSTS[1]));
        }
        if shape == Shape::Routers {
            model.apply(Reserve(HOSTS[0]));
        }
        if shape == Shape::Unbound {
            model.apply(Add(PUBLIC_HOST));
        }
        if let Some(mode) = following {
            model.begin_with_following(mode);
        }
        model.undone = None;
        model
    }

    pub(crate) fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    pub(crate) fn has_plain(&self, fault: Fault) -> bool {
        self.has(fault) && self.kind(fault).is_none()
    }

    pub(crate) fn kind(&self, fault: Fault) -> Option<Kind> {
        self.trouble.filter(|it| it.0 == fault).map(|it| it.1)
    }

    /// Whether a node may come and go. The model then knows neither the majority nor the alarms.
    pub(crate) fn is_unsteady(&self) -> bool {
        matches!(
            self.trouble,
            Some((Link(_) | Port(_) | Tunnel, _) | (Node(_), Kind::Crashing) | (_, Kind::Full))
        )
    }

    pub(crate) fn has_any(&self, place: Place, faults: &[fn(Place) -> Fault]) -> bool {
        faults.iter().any(|fault| self.has(fault(place)))
    }

    pub(crate) fn name(&self, place: Place) -> String {
        format!("{}{}", letter(place), self.boxes[place].generation)
    }

    pub(crate) fn is_altered(&self, place: Place, what: Alteration) -> bool {
        self.boxes[place].alterations.contains(&what)
    }

    pub(crate) fn site(&self, lan: u8) -> Option<&'static str> {
        (self.shape == Shape::Sites).then(|| match lan {
            1 => "berlin",
            _ if self.has(Site) => "rome",
            _ => "paris",
        })
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = Place> {
        self.shape.places().filter(|&it| self.boxes[it].is_member)
    }

    pub(crate) fn is_on(&self, place: Place) -> bool {
        !self.has(Blackout) && !self.has(Power(place))
    }

    /// Whether its node runs.
    pub(crate) fn runs(&self, place: Place) -> bool {
        self.is_on(place) && !self.has_any(place, &[Node, Uninstalled])
    }

    /// Whether its node runs, and reaches the receiver of alarms.
    pub(crate) fn speaks(&self, place: Place) -> bool {
        self.runs(place) && !self.has(Link(place))
    }

    pub(crate) fn has_folder(&self, place: Place) -> bool {
        !self.has(Folder) && !self.has(Link(place))
    }

    fn is_out_of_reach(&self, place: Place) -> bool {
        self.boxes[place].is_member && !self.majority.contains(&place)
    }

    /// The box on which the owner makes changes. It varies, so that followers get changes, too.
    pub(crate) fn desk(&self) -> Option<Place> {
        let desks = self.majority.iter().filter(|&&it| self.speaks(it));
        desks.cycle().nth(self.number.into()).copied()
    }

    /// Whether the owner can take this step, and the manual says what follows.
    pub(crate) fn permits(&self, step: Step) -> bool {
        let names = &self.data.names;
        let (changes, sites) = (self.desk().is_some(), self.shape == Shape::Sites);
        let exists = |name| names.entries.contains_key(name);
        let is_there = |place| self.shape.places().contains(&place);
        let is_usable = |it| is_there(it) && self.is_on(it);
        match step {
            _ if !self.knows_result(step) || !self.fits_routers(step) => false,
            _ if !self.files_permit(step) => false,
            Restart(_) | AccessPoint(_) | Vlan | On(..) | Edit(_) | Withdraw(_) => true,
            // A list with a check needs a node at its site.
            Add(name) | Change(name) if FAILOVER.contains(&name) && self.has(Site) => false,
            // Its end needs the verdicts of each site that has a node.
            Delete(name) if FAILOVER.contains(&name) && sites && self.is_out_of_reach(2) => false,
            // Without that name, the drain of one name would be that of the whole server.
            Delete(name) if FAILOVER.contains(&name) && names.is_drain_limited => false,
            Add(name) => changes && !exists(name) && name != PUBLIC_HOST,
            Change(name) | Reserve(name) => changes && exists(name),
            Delete(name) => {
                changes
                    && exists(name)
                    && ![HOSTS[0], WILDCARDS[0], FAILOVER[0], PUBLIC_HOST].contains(&name)
            }
            Move(name) => changes && sites && exists(name) && HOSTS[1..].contains(&name),
            // A drain needs a healthy address in each list.
            Drain(server) => {
                let is_known = !sites || self.majority.len() == 3 && !self.has(Site);
                changes && is_known && names.drained.is_none() && !self.is_troubled(1 - server)
            }
            DrainName(server) => exists(FAILOVER[1]) && self.permits(Drain(server)),
            Resume => changes && names.drained.is_some(),
            Undo => changes && self.undone.is_some(),
            Snapshot => changes,
            Rollback => changes && self.data.snapshot.is_some(),
            Night | Wait => true,
            Alter(Alteration::Gateway, place) => {
                let has_one_lan = matches!(self.shape, Shape::Pair | Shape::Trio | Shape::Duo);
                has_one_lan && place == 0 && self.faults.is_empty()
            }
            Alter(_, it) => is_there(it) && self.faults.is_empty(),
            Renew => self.shape == Shape::Dhcp && self.faults.is_empty(),
            Reset => matches!(self.shape, Shape::Dhcp | Shape::Trio) && self.faults.is_empty(),
            Trouble(fault, _) => self.faults.is_empty() && self.permits(Begin(fault)),
            Reboot(it) => is_usable(it),
            Upgrade(it) => is_usable(it) && !self.has_any(it, &[Node, Keepalived, Uninstalled]),
            Replace(it) => is_there(it) && !(it == 2 && self.has(Site)) && self.admits(it),
            Continue(it) => {
                let is_stuck = self.majority.is_empty() && self.continues.is_none();
                let is_pair = self.shape == Shape::Duo && self.members().count() == 2;
                self.following.is_possible && is_pair && is_stuck && is_there(it) && self.speaks(it)
            }
            Recover(it) => {
                let is_lost = |other| {
                    other == it
                        || self.has(Power(other)) && !self.has_any(other, &[Settings, Uninstalled])
                };
                let is_stuck = is_there(it) && self.runs(it) && self.majority.is_empty();
                is_stuck && self.members().all(is_lost)
            }
            Restore => !self.has(Folder) && !self.has(Tunnel),
            Begin(fault) if self.has(fault) || !fault.place().is_none_or(is_usable) => false,
            Begin(Keepalived(it) | Removed(it)) if self.shape.lan(it) == 2 => false,
            Begin(Removed(_)) => self.faults.is_empty(),
            Begin(Cable(_)) => self.shape == Shape::Dual,
            // These would take away the fixed upstream server, too.
            Begin(Settings(_) | Uninstalled(_)) if self.shape == Shape::Dhcp => false,
            // Unbound has no hosts file that would stay.
            Begin(Settings(_)) if self.shape == Shape::Unbound => false,
            Begin(Node(it) | Resolver(it) | Keepalived(it)) => !self.has(Uninstalled(it)),
            Begin(Settings(it)) => !self.has_any(it, &[Resolver, Uninstalled]),
            Begin(Uninstalled(it)) => !self.has_any(it, &[Node, Resolver, Keepalived, Settings]),
            Begin(Tunnel) => sites,
            Begin(Site) => sites && self.runs(2),
            Begin(_) => true,
            Repair(fault) if !self.has(fault) => false,
            Repair(Power(it)) if !self.boxes[it].is_member => {
                let faults = self.faults.iter().filter(|fault| fault.place() == Some(it));
                faults.filter(|&&fault| fault != Site).count() == 1 && self.admits(it)
            }
            Repair(Settings(it)) => self.runs(it) && !self.has(Resolver(it)),
            Repair(Uninstalled(it)) => self.is_on(it),
            Repair(Site) => self.runs(2),
            Repair(_) => true,
        }
    }

    /// Beside a trouble or a removed box, the model knows the result of only a few steps. That fault is repaired last.
    fn knows_result(&self, step: Step) -> bool {
        let removal = self.faults.iter().find(|it| matches!(it, Removed(_)));
        let Some(&first) = self.trouble.as_ref().map(|it| &it.0).or(removal) else {
            return true;
        };
        let is_other = |it| first.place() != Some(it);
        match step {
            Wait => true,
            Repair(fault) => fault != first || self.faults.len() == 1,
            Begin(Power(it)) => is_other(it),
            _ if self.is_unsteady() => false,
            Begin(Node(it)) => is_other(it) || first == Keepalived(it),
            Begin(Resolver(it)) => is_other(it),
            Begin(Internet) | Add(_) | Change(_) | Delete(_) => true,
            On(_, Act::Type(_) | Act::Change(_) | Act::ChangeTwice(_) | Act::Delete(_)) => true,
            On(_, Act::Retype(_) | Act::Enable(_) | Act::Paste(_)) => true,
            _ => false,
        }
    }

    /// Whether the cluster would go on without the box at this place, and a box there could join it.
    fn admits(&self, place: Place) -> bool {
        let mut without = self.clone();
        without.faults.insert(Power(place));
        let is_open = |&it: &Place| !self.has_any(it, &[Link, Port]);
        let goes_on = |group: &Group| !group.is_empty() && group.iter().all(is_open);
        !self.has(Folder) && !self.has(Tunnel) && without.majorities().iter().all(goes_on)
    }

    /// Whether some node may take the server for dead.
    pub(crate) fn is_troubled(&self, server: Server) -> bool {
        self.has(Web(server)) || self.has(Tunnel) || self.waiting[server]
    }

    /// Applies a permitted step. [`Self::settle`] must follow.
    pub(crate) fn apply(&mut self, step: Step) {
        let before = self.data.names.clone();
        let was_member = Vec::from_iter(self.boxes.iter().map(|state| state.is_member));
        let names = &mut self.data.names;
        self.number = self.number % 240 + 1;
        let number = self.number;
        match step {
            Add(name) => {
                let number = if FAILOVER.contains(&name) {
                    number % 2
                } else {
                    number
                };
                let (site, has_mac) = (None, false);
                let entry = Entry {
                    number,
                    site,
                    has_mac,
                };
                names.entries.insert(name, entry);
            }
            Change(name) => {
                let entry = names.entries.get_mut(name).unwrap();
                entry.number = if FAILOVER.contains(&name) {
                    1 - entry.number
                } else {
                    number
                };
            }
            Delete(name) => drop(names.entries.remove(name)),
            Move(name) => {
                let site = &mut names.entries.get_mut(name).unwrap().site;
                *site = match *site {
                    None => Some("paris"),
                    Some("paris") => Some("berlin"),
                    Some(_) => None,
                };
            }
            Reserve(name) => names.entries.get_mut(name).unwrap().has_mac ^= true,
            Drain(server) => names.drained = Some(server),
            DrainName(server) => {
                names.drained = Some(server);
                names.is_drain_limited = true;
            }
            Resume => {
                names.drained = None;
                names.is_drain_limited = false;
            }
            Undo => *names = self.undone.take().unwrap(),
            Snapshot => self.data.snapshot = Some((format!("state-{number}"), before.clone())),
            Rollback => *names = self.data.snapshot.clone().unwrap().1,
            Night | Wait | Restart(_) | On(..) | Edit(_) | Withdraw(_) => {}
            AccessPoint(upkeep) => self.has_access_point = upkeep != Upkeep::Remove,
            Vlan => {
                self.has_vlan = true;
                self.undone = None;
            }
            Continue(it) => self.continues = Some(it),
            Renew => self.gives_virtual_address = true,
            Reset => {
                self.gives_virtual_address = false;
                for it in &mut self.boxes {
                    it.alterations = &it.alterations ^ &[Alteration::Address].into();
                }
            }
            Alter(what, it) => {
                let all = &mut self.boxes[it].alterations;
                *all = &*all ^ &[what].into();
            }
            Reboot(it) | Upgrade(it) => {
                self.majority.remove(&it);
                self.boxes[it].may_lag |= step == Reboot(it);
            }
            Replace(it) => self.renew(it),
            Recover(survivor) => {
                self.data = self.boxes[survivor].known.clone();
                for (place, it) in self.boxes.iter_mut().enumerate() {
                    let is_ahead = it.known.names == before && before != self.data.names;
                    it.has_lost_changes |= it.is_member && is_ahead;
                    it.is_member = place == survivor;
                }
                self.lacks_backup = true;
            }
            Restore => {
                self.faults.remove(&Blackout);
                self.shape.places().for_each(|it| self.renew(it));
                self.data = self.saved.clone();
            }
            Begin(fault) => {
                self.faults.insert(fault);
                if let Removed(it) = fault {
                    self.boxes[it].is_member = false;
                    // The box may have had the daily backup.
                    self.lacks_backup = true;
                }
            }
            Trouble(fault, kind) => {
                self.faults.insert(fault);
                self.trouble = Some((fault, kind));
            }
            Repair(fault) => {
                self.faults.remove(&fault);
                self.trouble.take_if(|it| it.0 == fault);
                if let Power(it) | Removed(it) = fault {
                    self.boxes[it].is_member = true;
                }
            }
        }
        self.apply_to_files(step, &was_member);
        self.history
            .push(self.data.names.entries[HOSTS[0]].address());
        match step {
            Recover(_) | Restore => (self.undone, self.alone, self.continues) = (None, None, None),
            // These can change the aliases of the CNAME's target.
            On(_, Act::Follow | Act::Allow) => self.undone = None,
            // These are two changes each.
            Delete(name) if FAILOVER.contains(&name) => self.undone = None,
            Add(name) | Change(name) if FAILOVER.contains(&name) && self.shape == Shape::Sites => {
                self.undone = None;
            }
            Rollback if self.data.names == before => self.undone = None,
            _ if self.data.names != before => self.undone = Some(before),
            _ => {}
        }
    }

    fn renew(&mut self, place: Place) {
        self.faults.retain(|fault| fault.place() != Some(place));
        self.boxes[place].generation += 1;
        self.boxes[place].alterations.clear();
        self.boxes[place].is_member = true;
    }

    /// The groups that can have the majority now; several if two boxes race for the vote file. An empty group is none.
    pub(crate) fn majorities(&self) -> Vec<Group> {
        let running = || self.members().filter(|&it| self.runs(it));
        let is_cut = |it| self.has_any(it, &[Link, Port]) || it == 2 && self.has(Tunnel);
        let connected: Group = running().filter(|&it| !is_cut(it)).collect();
        let members = self.members().count();
        let mut groups: Vec<Group> = match self.alone {
            _ if members == 1 => vec![running().collect()],
            _ if 2 * connected.len() > members => vec![connected],
            _ if !self.shape.has_vote_file() => {
                vec![
                    running()
                        .filter(|&place| self.continues == Some(place))
                        .collect(),
                ]
            }
            Some(it) if self.can_use_vote(it) => {
                vec![running().filter(|&other| other == it).collect()]
            }
            Some(_) => vec![],
            None => {
                let takers = running().filter(|&it| self.has_folder(it));
                takers.map(|it| [it].into()).collect()
            }
        };
        if groups.is_empty() {
            groups.push(Group::new());
        }
        groups
    }

    /// The holder of the vote file needs the folder only after a start.
    fn can_use_vote(&self, holder: Place) -> bool {
        self.has_folder(holder) || self.majority.contains(&holder) && !self.has_forgotten_vote
    }

    /// Gives the data to the boxes of the majority, which is one of [`Self::majorities`].
    pub(crate) fn settle(&mut self, majority: Group) {
        self.has_forgotten_vote = self.alone.is_some_and(|it| !self.can_use_vote(it));
        if self.shape.has_vote_file() && self.members().count() == 2 {
            match majority.len() {
                1 => self.alone = majority.first().copied(),
                2 if !self.has(Folder) => self.alone = None,
                // The holder stops using the file before it tries to give the file back.
                2 => self.has_forgotten_vote = self.alone.is_some(),
                _ => {}
            }
        }
        if majority.len() > 1 {
            self.continues = None;
        }
        self.majority = majority;
        self.share_edits();
        for place in self.shape.places() {
            let is_current = self.majority.contains(&place);
            if is_current {
                self.boxes[place].known = self.data.clone();
            }
            let is_on = self.is_on(place);
            let is_unseen = is_on && !is_current;
            let is_shut = self
                .members()
                .any(|it| it != place && self.has(Firewall(it)));
            // A box without a fault claims first.
            let is_shut = is_shut && !self.has_witness();
            let own = &mut self.boxes[place];
            own.may_lag = (own.may_lag || !is_on) && !is_current;
            own.may_claim = (own.may_claim || is_shut) && is_unseen;
            own.has_lost_changes &= !is_current;
            // The failover names of two sites are autonomous.
            if is_current || self.shape == Shape::Sites && self.runs(place) {
                let known = &self.boxes[place].known.names;
                self.boxes[place].answers = self.answers(known, self.shape.lan(place));
            }
        }
    }
}
