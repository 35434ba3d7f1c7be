//! One way on which devices get answers: what they get there now, and what they would get after a failure.

use super::evidence::{self, AtAddress};
use super::{Evidence, Machine};
use findings::{Doubt, Obstacle};
use hosts::trust::RouterKind;
use proto::cluster::router_report::State as RouterState;
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, Router, VirtualAddress};

/// One way on which devices get answers.
#[derive(Debug)]
pub struct Service<'a> {
    /// What devices ask.
    pub kind: Kind<'a>,
    /// The site, if the service is only for one.
    pub site: Option<&'a str>,
    /// The machines of which one is enough. For a router, those to which it may forward.
    pub members: Vec<Member<'a>>,
    /// A member that may have the address although it does not report it: it is silent, or has no report yet.
    unreported: Option<&'a str>,
    /// Whether the machines may share a LAN with those of another site, which only a silent one could tell.
    pub is_uncertain: bool,
    /// Whether the members may be a site that is only cut off.
    is_site_silent: bool,
}

/// What devices ask.
#[derive(Clone, Copy, Debug)]
pub enum Kind<'a> {
    /// This virtual address.
    Virtual(&'a str),
    /// The own addresses of the machines at a site without a virtual address.
    Resolvers,
    /// A router without a node.
    Router(&'a Router),
}

/// A machine of a service.
#[derive(Debug)]
pub struct Member<'a> {
    /// The machine.
    pub machine: Machine<'a>,
    /// What it reports about the virtual address.
    pub report: Option<&'a VirtualAddress>,
    /// Whether it answers devices, also for public names: now, or for a standby after a move. If so, it is *proven*.
    pub answers: Evidence,
    /// Whether its resolver has the names.
    pub names: Evidence,
}

impl<'a> Service<'a> {
    /// The service at a virtual address in one `lan`. `has_sites`: other LANs have the same address.
    pub(super) fn of_address(
        address: &'a str,
        lan: &[&Machine<'a>],
        has_sites: bool,
        machines: &[Machine<'a>],
        nodes: &'a [NodeStatus],
    ) -> Self {
        let members = Vec::from_iter(
            lan.iter()
                .map(|it| Member::at_address(it, address, lan, nodes)),
        );
        let unreported = lan
            .iter()
            .copied()
            .find(|machine| machine.report(address).is_none());
        let holder = members.iter().find(|it| it.holds());
        let site = holder.or(members.first()).and_then(|it| it.machine.site);
        let answers_at_site = |machine: &Machine<'_>| {
            machine.node.reachable && lan.iter().any(|member| member.site == machine.site)
        };
        Self {
            kind: Kind::Virtual(address),
            site: site.filter(|_| has_sites),
            unreported: unreported.map(Machine::name),
            is_uncertain: has_sites && holder.is_none() && lan.iter().any(|it| !it.node.reachable),
            is_site_silent: !machines.iter().any(answers_at_site),
            members,
        }
    }

    pub(super) fn of_resolvers(
        site: Option<&'a str>,
        resolvers: &[&Machine<'a>],
        nodes: &[NodeStatus],
    ) -> Self {
        Self {
            kind: Kind::Resolvers,
            site,
            members: resolvers
                .iter()
                .map(|it| Member::at_own_address(it, nodes))
                .collect(),
            unreported: None,
            is_uncertain: false,
            is_site_silent: site.is_some()
                && resolvers.iter().all(|machine| !machine.node.reachable),
        }
    }

    pub(super) fn of_router(
        router: &'a Router,
        machines: &[Machine<'a>],
        nodes: &[NodeStatus],
    ) -> Self {
        let site = Some(&*router.site).filter(|site| !site.is_empty());
        let resolvers = Vec::from_iter(
            machines
                .iter()
                .filter(|it| it.has_resolver && it.site == site),
        );
        Self {
            kind: Kind::Router(router),
            ..Self::of_resolvers(site, &resolvers, nodes)
        }
    }

    /// The address, if it is a virtual one.
    pub const fn virtual_address(&self) -> Option<&'a str> {
        match self.kind {
            Kind::Virtual(address) => Some(address),
            _ => None,
        }
    }

    /// Whether one of the machines has this site.
    pub fn is_at(&self, site: Option<&str>) -> bool {
        self.members
            .iter()
            .any(|member| member.machine.site == site)
    }

    /// The machines that have the virtual address now.
    pub fn holders(&self) -> impl Iterator<Item = &Member<'a>> + Clone {
        self.members.iter().filter(|member| member.holds())
    }

    /// The machines that would serve the virtual address after a move.
    pub fn standbys(&self) -> impl Iterator<Item = &Member<'a>> {
        self.members
            .iter()
            .filter(|member| !member.holds() && member.serves_changes().is_seen())
    }

    /// Whether devices get the right answers now. Of the resolvers of a site, one is enough.
    pub fn now(&self) -> Evidence {
        match self.kind {
            Kind::Virtual(_) => self.now_at_address(),
            Kind::Resolvers => best(self.members.iter().map(Member::now)),
            Kind::Router(router) => router_now(router),
        }
    }

    fn now_at_address(&self) -> Evidence {
        let holders = Vec::from_iter(self.holders());
        let may_hold = |member: &Member<'_>| !member.answers.has_ended();
        match (&holders[..], self.unreported) {
            ([holder], _) => holder.now(),
            ([], Some(node)) => Evidence::Unknown(Doubt::NoReport(node.to_owned())),
            ([], None) if self.members.iter().any(may_hold) => {
                Evidence::Unknown(Doubt::HolderUnknown)
            }
            ([], None) => Evidence::Failed(Doubt::NoHolder),
            (several, _) => {
                let names = several.iter().map(|it| it.machine.name().to_owned());
                let doubt = Doubt::SeveralHolders(names.collect());
                let mut reports = several.iter().filter_map(|holder| holder.report);
                let may_be_move = reports.any(|report| report.seconds < OVERLAP_SECONDS);
                let fails = |holder: &&Member<'_>| matches!(holder.now(), Evidence::Failed(_));
                if may_be_move && !several.iter().any(fails) {
                    return Evidence::Unknown(doubt);
                }
                Evidence::Failed(doubt)
            }
        }
    }

    /// Whether devices get answers without the machines that are `lost`. What these have seen of the others still counts. A
    /// machine whose node is silent counts as lost. Single wrong names do not count: the failure does not cause them.
    /// An outdated hosts file counts, because the failure may take the only machine that has the changes.
    pub fn without(&self, lost: &dyn Fn(&Machine<'_>) -> bool) -> Evidence {
        if let Kind::Router(router) = self.kind {
            return self.router_without(router, lost);
        }
        let left = self
            .members
            .iter()
            .filter(|it| it.machine.node.reachable && !lost(&it.machine));
        let left = Vec::from_iter(left);
        let of_best = best(left.iter().map(|member| member.serves_changes()));
        if of_best.has_ended() {
            return self.unless_cut_off(of_best, lost);
        }
        if !of_best.is_seen() || self.virtual_address().is_none() {
            return of_best;
        }
        // If only its resolver fails, a holder that hears no VRRP keeps the address.
        if let deaf @ Evidence::Unknown(Doubt::Unproven(_, Obstacle::Deaf)) =
            best(self.holders().map(|holder| holder.answers.clone()))
        {
            return deaf;
        }
        // A proven standby gets the address when the holder is gone. Whether it gets it from a holder that stays is unknown.
        let staying = Vec::from_iter(left.iter().filter(|member| member.holds()));
        match (&staying[..], self.now_at_address()) {
            ([], _) if self.holders().next().is_some() => Evidence::Seen,
            ([holder], _) if holder.serves_changes().is_seen() => Evidence::Seen,
            (_, Evidence::Unknown(doubt) | Evidence::Failed(doubt)) => Evidence::Unknown(doubt),
            (_, Evidence::Seen) => Evidence::Seen,
        }
    }

    /// The `end` of the service, unless its silent machines may still answer: a site that is only cut off serves its devices.
    fn unless_cut_off(&self, end: Evidence, lost: &dyn Fn(&Machine<'_>) -> bool) -> Evidence {
        let mut machines = self.members.iter().map(|member| &member.machine);
        let may_answer = machines.find(|it| {
            !it.node.reachable && (self.is_uncertain || (self.is_site_silent && !lost(it)))
        });
        match may_answer {
            Some(silent) => Evidence::Unknown(Doubt::NoReport(silent.name().to_owned())),
            None => end,
        }
    }

    /// A copy and a secondary keep their names without any node. No answer shows to which resolver of its site a router
    /// forwards, or whether it uses the virtual address: so only the loss of all of them, or of none, has a known result.
    fn router_without(&self, router: &Router, lost: &dyn Fn(&Machine<'_>) -> bool) -> Evidence {
        if let Evidence::Unknown(doubt) | Evidence::Failed(doubt) = checked_router(router) {
            return Evidence::Unknown(doubt);
        }
        let kind = RouterKind::parse(&router.kind);
        if kind.is_some_and(|kind| kind.is_copy() || kind.is_secondary()) {
            return Evidence::Seen;
        }
        let unknown = Evidence::Unknown(Doubt::RouterTargetUnknown(router.name.clone()));
        let lost_count = self
            .members
            .iter()
            .filter(|member| lost(&member.machine))
            .count();
        match lost_count {
            _ if kind.is_none() || self.members.is_empty() => unknown,
            0 => Evidence::Seen,
            _ if lost_count == self.members.len() => Evidence::Failed(Doubt::NoMachine),
            _ => unknown,
        }
    }
}

fn best(all: impl Iterator<Item = Evidence>) -> Evidence {
    all.reduce(Evidence::or)
        .unwrap_or(Evidence::Failed(Doubt::NoMachine))
}

/// Whether the devices that ask `router` get the right answer for each name.
pub fn router_now(router: &Router) -> Evidence {
    let checked = checked_router(router);
    let Some(report) = &router.report else {
        return checked;
    };
    let wrong = evidence::wrong_names(&report.differences);
    if wrong.is_empty() {
        return checked;
    }
    checked.and(Evidence::Failed(Doubt::RouterNames(
        router.name.clone(),
        wrong,
    )))
}

fn checked_router(router: &Router) -> Evidence {
    let name = router.name.clone();
    match router.report.as_ref().map(|report| report.state()) {
        Some(RouterState::Right) => Evidence::Seen,
        Some(RouterState::Wrong) => Evidence::Failed(Doubt::RouterWrong(name)),
        Some(RouterState::Silent) => Evidence::Failed(Doubt::RouterSilent(name)),
        Some(RouterState::Unchecked) | None => Evidence::Unknown(Doubt::RouterUnchecked(name)),
    }
}

impl<'a> Member<'a> {
    fn at_address(
        machine: &Machine<'a>,
        address: &str,
        lan: &[&Machine<'a>],
        nodes: &'a [NodeStatus],
    ) -> Self {
        let (node, report) = (machine.node, machine.report(address));
        let others = lan.iter().filter(|other| other.node.id != node.id);
        let answers = match report {
            Some(report) => AtAddress {
                node,
                report,
                others: others.filter_map(|other| other.report(address)).collect(),
                nodes,
            }
            .answers(),
            None => Evidence::Unknown(Doubt::NoReport(node.name.clone())),
        };
        let names = match evidence::names(machine) {
            // The service asks as devices do, so only its result can show that they get nothing.
            names if names.has_ended() => Evidence::Failed(Doubt::WrongAnswers(node.name.clone())),
            names => names,
        };
        Self {
            machine: machine.clone(),
            report,
            answers,
            names,
        }
    }

    fn at_own_address(machine: &Machine<'a>, nodes: &[NodeStatus]) -> Self {
        Self {
            machine: machine.clone(),
            report: None,
            answers: evidence::without_loop(machine.node, nodes)
                .and(evidence::at_lan_address(machine.node)),
            names: evidence::names(machine),
        }
    }

    /// Whether the machine has the virtual address now. An unfit one keeps it while no machine is better.
    pub fn holds(&self) -> bool {
        self.report.is_some_and(|report| report.is_here)
    }

    /// Whether the machine answers devices with the names: now, or for a standby after a move.
    pub fn serves(&self) -> Evidence {
        match self.answers {
            Evidence::Unknown(Doubt::Starting(_)) => self.answers.clone(),
            _ => self.names.clone().and(self.answers.clone()),
        }
    }

    /// As [`Self::serves`], and the hosts file of the machine follows the changes of the cluster.
    fn serves_changes(&self) -> Evidence {
        if !self.machine.is_outdated {
            return self.serves();
        }
        let old = Doubt::OldNames(self.machine.name().to_owned());
        self.serves().and(Evidence::Failed(old))
    }

    /// Whether the devices that ask this machine get the right answer for each name.
    pub fn now(&self) -> Evidence {
        match evidence::flaw(&self.machine) {
            Some(flaw) => self.serves().and(Evidence::Failed(flaw)),
            None => self.serves(),
        }
    }

    /// Whether the service of the virtual address has just started, and waits for its first results.
    pub fn is_starting(&self) -> bool {
        let Some(report) = self.report else {
            return false;
        };
        match self.answers {
            Evidence::Unknown(Doubt::Starting(_)) => true,
            Evidence::Unknown(
                Doubt::Unheard(_) | Doubt::Unasked(_) | Doubt::PublicAnswersUnknown(_),
            ) => {
                matches!(report.state(), State::Holds | State::Standby) && evidence::is_new(report)
            }
            _ => false,
        }
    }
}

/// A node looks at its addresses every 2 s, so after a move the earlier holder can report the address for this long.
const OVERLAP_SECONDS: u64 = 3;
