//! What happens in a household, and its notation: one step on a line.

use std::fmt;

use super::access_point::Upkeep;
use super::following::{self, Act, Source};

/// The place of a box: 0 to 2, written `a` to `c`. A new box takes the place of a lost one.
pub(crate) type Place = usize;
/// One of the two web servers: 0 or 1, written `web1` and `web2`.
pub(crate) type Server = usize;
/// One of the two small routers: 0 or 1, written `router1` and `router2`.
pub(crate) type Gate = usize;
pub(crate) type Name = &'static str;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// Two boxes and a vote file.
    Pair,
    Trio,
    /// `a` and `b` are in Berlin. `c` is in Paris, where the device asks it directly.
    Sites,
    /// A pair without a vote file, and without the names of the boxes in `/etc/hosts`.
    Duo,
    /// A pair with two interfaces each: one to the devices, and one for all else.
    Dual,
    /// A pair that gets its addresses and its upstream server by DHCP.
    Dhcp,
    /// One box without a virtual address, and two small routers, which the devices ask. All three serve DHCP.
    Routers,
    /// A pair whose resolver is Unbound, with a host in a public domain.
    Unbound,
}

/// How a household is set up: the first line of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Setup {
    pub(crate) shape: Shape,
    /// How the resolvers are followed from the start.
    pub(crate) following: Option<Mode>,
}

/// The value of `--entries`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Follow,
    /// Only the first resolver is not read-only.
    Mixed,
    ReadOnly,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Add(Name),
    Change(Name),
    Delete(Name),
    /// Gives a host the next site.
    Move(Name),
    /// Gives a host its MAC, or takes it away.
    Reserve(Name),
    /// The owner edits the file of a resolver, or runs a command for it.
    On(Source, Act),
    /// Gives a name of such a file another address, by a command on any node.
    Edit(Name),
    /// Deletes such a name by a command.
    Withdraw(Name),
    Drain(Server),
    /// Drains a server only for the first failover name.
    DrainName(Server),
    Resume,
    Undo,
    Snapshot,
    Rollback,
    /// The timers of the daily backup run.
    Night,
    Reboot(Place),
    /// A router reboots.
    Restart(Gate),
    /// What the owner does with an access point.
    AccessPoint(Upkeep),
    /// The routers get a second network with a domain of its own.
    Vlan,
    /// The package is installed again.
    Upgrade(Place),
    Replace(Place),
    /// `cluster continue`, in a pair without a vote file.
    Continue(Place),
    /// All other boxes are given up.
    Recover(Place),
    /// All boxes are lost, and new ones get the newest backup.
    Restore,
    /// Nothing happens for as long as a wrong end of an alarm takes to arrive.
    Wait,
    /// The owner changes the machine; the same step changes it back.
    Alter(Alteration, Place),
    /// The router gives out the virtual address as the DNS server from now on, and the boxes renew their leases.
    Renew,
    /// The router is reset, and all boxes start again with new addresses. The owner runs one printed command on each.
    Reset,
    /// The plain kind of a fault: a process has ended, or a link is cut.
    Begin(Fault),
    /// Another kind of a fault. It is the first of the present faults.
    Trouble(Fault, Kind),
    /// A box that was given up joins again when its power is back.
    Repair(Fault),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Alteration {
    Address,
    /// The name of the interface.
    Name,
    /// The interface becomes the port of a bridge, which gets its addresses.
    Bridge,
    /// `listen` in the table `[health]`.
    Listen,
    /// The box becomes the way to the Internet. Like a router, it starts its node some seconds after its resolver.
    Gateway,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// SIGSTOP.
    Hung,
    /// SIGSTOP for the children: the service of the address runs, and keepalived does not.
    Stuck,
    /// The process is killed every few seconds.
    Crashing,
    /// The process restarts without space in `/run`.
    Full,
    /// The link works only one way: nothing arrives.
    Deaf,
    /// The link loses 10 % in each direction.
    Lossy,
    /// The link is cut for 3 s of every 6.
    Flapping,
    /// Only IPv6 is blocked.
    Ipv6,
}

/// A fault lasts until its repair, also through a reboot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    Power(Place),
    Blackout,
    Node(Place),
    Resolver(Place),
    Keepalived(Place),
    /// The cable: the box loses the folder, too.
    Link(Place),
    /// Of two cables, the one to the devices.
    Cable(Place),
    /// Only the port of the nodes.
    Port(Place),
    /// Port 53.
    Firewall(Place),
    Upstream(Place),
    /// The upstream server of all boxes.
    Internet,
    Web(Server),
    /// The share with the vote file and the backups.
    Folder,
    /// The lines of `dns connect` are gone.
    Settings(Place),
    Uninstalled(Place),
    /// `cluster remove` for a box that stays on. It joins again at the repair.
    Removed(Place),
    /// The link between the sites.
    Tunnel,
    /// The box in Paris has the site of Rome.
    Site,
    Router(Gate, Mishap),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mishap {
    Power,
    Link,
    Dnsmasq,
    /// It has lost the receiver, and has a new host key. The owner runs the command of the status at the repair.
    Reset,
}

/// The first name of each kind is never deleted.
pub(crate) const HOSTS: [Name; 3] = ["nas.lan", "tv.lan", "printer.lan"];
pub(crate) const WILDCARDS: [Name; 2] = ["*.apps.lan", "*.lab.lan"];
pub(crate) const FAILOVER: [Name; 2] = ["www.lan", "app.lan"];
/// A host that is never deleted. Without it, a device would get the public answer.
pub(crate) const PUBLIC_HOST: Name = "cloud.example.com";

pub(crate) fn letter(place: Place) -> char {
    ['a', 'b', 'c'][place]
}

impl Shape {
    pub(crate) const ALL: [Self; 8] = [
        Self::Pair,
        Self::Trio,
        Self::Sites,
        Self::Duo,
        Self::Dual,
        Self::Dhcp,
        Self::Routers,
        Self::Unbound,
    ];

    pub(crate) fn places(self) -> std::ops::Range<Place> {
        match self {
            Self::Routers => 0..1,
            Self::Trio | Self::Sites => 0..3,
            _ => 0..2,
        }
    }

    pub(crate) fn names(self) -> impl Iterator<Item = Name> {
        let public = (self == Self::Unbound).then_some(PUBLIC_HOST);
        HOSTS
            .into_iter()
            .chain(WILDCARDS)
            .chain(FAILOVER)
            .chain(public)
    }

    /// The service of the resolver.
    pub(crate) fn resolver(self) -> &'static str {
        if self == Self::Unbound {
            "unbound"
        } else {
            "dnsmasq"
        }
    }

    pub(crate) fn has_vote_file(self) -> bool {
        matches!(self, Self::Pair | Self::Dual | Self::Dhcp | Self::Unbound)
    }

    /// The number of the network with this place.
    pub(crate) fn lan(self, place: Place) -> u8 {
        1 + u8::from(self == Self::Sites && place == 2)
    }

    /// The number of the network in which its node is.
    pub(crate) fn uplink(self, place: Place) -> u8 {
        if self == Self::Dual {
            3
        } else {
            self.lan(place)
        }
    }

    /// The networks with devices.
    pub(crate) fn lans(self) -> std::ops::RangeInclusive<u8> {
        1..=self.lan(2)
    }

    pub(crate) fn web_address(self, server: Server) -> String {
        format!("192.168.{}.2{}", self.uplink(2 * server), server + 1)
    }
}

impl Step {
    pub(crate) fn all() -> Vec<Self> {
        use {Alteration::*, Fault::*, Step::*};
        let mut all = vec![
            Resume, Undo, Snapshot, Rollback, Night, Restore, Wait, Renew, Reset,
        ];
        let mut faults = vec![Blackout, Internet, Folder, Tunnel, Site, Web(0), Web(1)];
        all.extend([Drain(0), Drain(1), DrainName(0), DrainName(1)]);
        all.extend(
            Shape::Unbound
                .names()
                .flat_map(|name| [Add, Change, Delete, Move].map(|it| it(name))),
        );
        for place in 0..3 {
            all.extend([Reboot, Upgrade, Replace, Continue, Recover].map(|step| step(place)));
            faults.extend([Power, Node, Resolver, Keepalived, Link].map(|it| it(place)));
            faults.extend([Port, Firewall, Upstream, Settings, Uninstalled].map(|it| it(place)));
            faults.extend([Cable(place), Removed(place)]);
            all.extend([Address, Name, Bridge, Listen, Gateway].map(|what| Alter(what, place)));
        }
        all.extend(HOSTS.map(Reserve));
        all.extend(Upkeep::ALL.map(AccessPoint));
        all.push(Vlan);
        all.extend(following::steps());
        for gate in 0..2 {
            all.push(Restart(gate));
            let mishaps = [Mishap::Power, Mishap::Link, Mishap::Dnsmasq, Mishap::Reset];
            faults.extend(mishaps.map(|it| Router(gate, it)));
        }
        for &fault in &faults {
            all.extend(fault.kinds().iter().map(|&kind| Trouble(fault, kind)));
        }
        all.extend(faults.into_iter().flat_map(|it| [Begin(it), Repair(it)]));
        all
    }

    /// The step without its box or server, and with the kind of its name. Pairs are counted by this.
    pub(crate) fn kind(self) -> String {
        let text = self.to_string();
        let words = text.split(' ').filter_map(|word| match word {
            "a" | "b" | "c" => None,
            "web1" | "web2" => Some("web"),
            "router1" | "router2" => Some("router"),
            _ if HOSTS.contains(&word) || word == PUBLIC_HOST => Some("host"),
            _ if WILDCARDS.contains(&word) => Some("wildcard"),
            _ if FAILOVER.contains(&word) => Some("failover"),
            _ => following::kind_of(word).or(Some(word)),
        });
        words.collect::<Vec<_>>().join(" ")
    }
}

impl Fault {
    pub(crate) fn place(self) -> Option<Place> {
        use Fault::*;
        match self {
            Power(it) | Node(it) | Resolver(it) | Keepalived(it) | Link(it) | Port(it) => Some(it),
            Firewall(it) | Upstream(it) | Settings(it) | Uninstalled(it) => Some(it),
            Cable(it) | Removed(it) => Some(it),
            Site => Some(2),
            Blackout | Internet | Web(_) | Folder | Tunnel | Router(..) => None,
        }
    }

    /// Its kinds beside the plain one.
    fn kinds(self) -> &'static [Kind] {
        use {Fault::*, Kind::*};
        match self {
            Node(_) | Resolver(_) => &[Hung, Crashing, Full],
            Keepalived(_) => &[Hung, Crashing, Full, Stuck],
            Link(_) | Cable(_) | Port(_) | Tunnel => &[Deaf, Lossy, Flapping],
            Firewall(_) => &[Ipv6],
            _ => &[],
        }
    }
}

/// The name of a variant, in small letters.
fn word(variant: &impl fmt::Debug) -> String {
    let text = format!("{variant:?}").to_lowercase();
    text.split('(').next().unwrap().to_owned()
}

impl fmt::Display for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&word(self))
    }
}

impl fmt::Display for Setup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let following = match self.following {
            None => "",
            Some(Mode::Follow) => " following",
            Some(Mode::Mixed) => " following mixed",
            Some(Mode::ReadOnly) => " following read-only",
        };
        write!(f, "{}{following}", self.shape)
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Step::*;
        let verb = word(self);
        match *self {
            Add(name) | Change(name) | Delete(name) | Move(name) | Reserve(name) | Edit(name)
            | Withdraw(name) => {
                write!(f, "{verb} {name}")
            }
            Reboot(it) | Upgrade(it) | Replace(it) | Continue(it) | Recover(it) => {
                write!(f, "{verb} {}", letter(it))
            }
            On(source, act) => write!(f, "{verb} {source} {act}"),
            Drain(server) => write!(f, "{verb} web{}", server + 1),
            DrainName(server) => write!(f, "drain web{} for {}", server + 1, FAILOVER[0]),
            Restart(gate) => write!(f, "{verb} router{}", gate + 1),
            AccessPoint(upkeep) => write!(f, "{} access-point", word(&upkeep)),
            Begin(fault) => write!(f, "fault {fault}"),
            Trouble(fault, kind) => write!(f, "fault {fault} {}", word(&kind)),
            Alter(what, it) => write!(f, "{verb} {} {}", word(&what), letter(it)),
            Repair(fault) => write!(f, "{verb} {fault}"),
            Resume | Undo | Snapshot | Rollback | Night | Restore | Wait | Renew | Reset | Vlan => {
                f.write_str(&verb)
            }
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (*self, self.place()) {
            (Self::Web(server), _) => write!(f, "web{}", server + 1),
            (Self::Router(gate, what), _) => write!(f, "router{} {}", gate + 1, word(&what)),
            (_, Some(place)) => write!(f, "{} {}", word(self), letter(place)),
            (_, None) => f.write_str(&word(self)),
        }
    }
}

/// Reads a list: the setup on the first line, and then the steps. `#` begins a comment.
pub(crate) fn parse(text: &str) -> Result<(Setup, Vec<Step>), String> {
    fn find<T: fmt::Display>(all: impl IntoIterator<Item = T>, line: &str) -> Result<T, String> {
        let found = all.into_iter().find(|it| it.to_string() == line);
        found.ok_or_else(|| format!("`{line}` is unknown, or on the wrong line"))
    }
    let lines = text.lines().filter_map(|it| it.split('#').next());
    let mut lines = lines.map(str::trim).filter(|it| !it.is_empty());
    let setups = Shape::ALL.map(|shape| {
        let ways = [
            None,
            Some(Mode::Follow),
            Some(Mode::Mixed),
            Some(Mode::ReadOnly),
        ];
        ways.map(|following| Setup { shape, following })
    });
    let setup = find(setups.concat(), lines.next().unwrap_or_default())?;
    let steps = lines.map(|line| find(Step::all(), line));
    Ok((setup, steps.collect::<Result<_, _>>()?))
}
