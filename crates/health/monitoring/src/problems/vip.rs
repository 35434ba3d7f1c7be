//! The problems of virtual addresses. The judgement of DNS says which machines share a LAN, and what each has shown.

pub(super) mod ends;
mod machines;

use super::{Survey, resolver};
use diagnosis::dns::{Judgement, Service};
use diagnosis::{rank, wire};
use findings::faults::vip::{Options, OtherOptions, SiteChange, VipFault};
use findings::{Finding, Subject};
use proto::cluster::virtual_address::State;
use proto::cluster::{NodeStatus, VirtualAddress};

/// How long a state lasts before it counts: a move, and the start of keepalived, are over by then.
const SETTLED_SECONDS: u64 = 10;

/// How long a node is silent before its machine should have lost the address, and a standby have reported that.
const HANDED_OVER_MS: u64 = 8000;

/// A node with its report on one address.
type Reporting<'a> = (&'a NodeStatus, &'a VirtualAddress);

/// The machines of one address in one LAN that have reported.
struct Lan<'a> {
    address: &'a str,
    machines: Vec<Reporting<'a>>,
}

pub(super) fn findings(survey: &Survey) -> Vec<Finding> {
    let judgement = survey.judgement();
    let mut all = Vec::new();
    for lan in judgement.services.iter().filter_map(Lan::of) {
        let faults = lan
            .different_sites(survey)
            .into_iter()
            .chain(lan.worst_fault(survey, &judgement));
        all.extend(faults.map(|fault| Subject::address(lan.address).has(fault)));
        all.extend(
            lan.settled()
                .filter_map(|one| machines::narrower(one, &lan.machines)),
        );
    }
    for node in &survey.nodes {
        all.extend(
            node.vips
                .iter()
                .filter_map(|report| machines::blocked(node, report)),
        );
    }
    all.extend(machines::public_names(&survey.nodes, &survey.routers));
    all
}

/// The options with which a further machine gets the address of `report`.
pub(super) fn options_for_others(report: &VirtualAddress) -> Options {
    Options {
        prefer: false,
        ..options(report)
    }
}

pub(super) fn options(report: &VirtualAddress) -> Options {
    Options {
        ipv6: report.ipv6.clone(),
        router_id: report.router_id,
        no_upstream_check: report.no_upstream_check,
        prefer: report.prefer,
    }
}

fn claims(report: &VirtualAddress) -> bool {
    report.rank >= rank::CLAIMED.into()
}

impl<'a> Lan<'a> {
    /// `None` unless the service is a virtual address that a machine reports.
    fn of(service: &Service<'a>) -> Option<Self> {
        let members = service.members.iter();
        let machines = Vec::from_iter(members.filter_map(|it| Some((it.machine.node, it.report?))));
        let address = service.virtual_address().filter(|_| !machines.is_empty())?;
        Some(Self { address, machines })
    }

    fn find(&self, test: impl Fn(&VirtualAddress) -> bool) -> Option<Reporting<'a>> {
        self.machines
            .iter()
            .copied()
            .find(|(_, report)| test(report))
    }

    fn holder(&self) -> Option<Reporting<'a>> {
        self.find(|report| report.is_here)
    }

    fn settled(&self) -> impl Iterator<Item = Reporting<'a>> {
        let all = self.machines.iter().copied();
        all.filter(|(_, report)| report.seconds >= SETTLED_SECONDS)
    }

    /// The first fault explains the later ones.
    fn worst_fault(&self, survey: &Survey, judgement: &Judgement<'_>) -> Option<VipFault> {
        // A node that does not answer may hold the address.
        let is_known =
            survey.silent_names().is_empty() && self.settled().count() == self.machines.len();
        self.other_options()
            .or_else(|| self.wrong_holders(is_known))
            .or_else(|| self.unanswered())
            .or_else(|| self.claimed())
            .or_else(|| self.loss())
            .or_else(|| self.no_tcp())
            .or_else(|| self.kept(survey, judgement))
            .or_else(|| self.alone(survey).filter(|_| is_known))
    }

    /// A machine has another second address or id than most others.
    fn other_options(&self) -> Option<VipFault> {
        let known = || self.machines.iter();
        let is_same =
            |a: &VirtualAddress, b: &VirtualAddress| a.ipv6 == b.ipv6 && a.router_id == b.router_id;
        // Devices may use a second address, so no remedy removes one.
        let (model, right) = known().max_by_key(|(_, one)| {
            let same = known().filter(|(_, other)| is_same(other, one));
            (!one.ipv6.is_empty(), same.count(), one.is_here)
        })?;
        let (node, wrong) = known().find(|(_, report)| !is_same(report, right))?;
        let claimer = known().find(|(other, report)| other.id != node.id && claims(report));
        Some(VipFault::OtherOptions(Box::new(OtherOptions {
            wrong: (wire::machine(node), options(wrong)),
            model: (model.name.clone(), options(right)),
            claimer: claimer.map(|(node, _)| node.name.clone()),
        })))
    }

    /// No node holds the address, or several do.
    fn wrong_holders(&self, is_known: bool) -> Option<VipFault> {
        let holders = self.settled().filter(|(_, report)| report.is_here);
        let holders = Vec::from_iter(holders.map(|(node, _)| node.name.clone()));
        match holders.len() {
            // A standby that takes part hears a holder.
            0 if is_known && self.find(|report| report.takes_part).is_some() => {
                Some(VipFault::Stranger)
            }
            0 if is_known => Some(VipFault::Unheld),
            0 | 1 => None,
            _ => Some(VipFault::Holders(holders)),
        }
    }

    fn unanswered(&self) -> Option<VipFault> {
        let holder = self.holder();
        // Two unfit machines have their own problems.
        let is_holder_unfit = holder.is_some_and(|(_, report)| report.state() == State::Unfit);
        let is_explained =
            |report: &VirtualAddress| is_holder_unfit && report.state() != State::Standby;
        let (asker, _) = self
            .settled()
            .find(|(_, report)| report.unanswered && !is_explained(report))?;
        Some(VipFault::Unanswered {
            asker: asker.name.clone(),
            holder: holder.map(|(node, _)| node.name.clone()),
            ipv6: self.second_address(),
            is_resolver_silent: holder.is_some_and(|(node, _)| resolver::is_silent(node)),
        })
    }

    fn claimed(&self) -> Option<VipFault> {
        let claimers = self.machines.iter().filter(|(_, report)| claims(report));
        let (claimer, report) = claimers.max_by_key(|(_, report)| report.is_here)?;
        let others = self
            .machines
            .iter()
            .filter(|(node, _)| node.id != claimer.id);
        let earlier = match &*report.earlier_holder {
            "" => others.map(|(node, _)| node.name.clone()).collect(),
            name => vec![name.to_owned()],
        };
        Some(VipFault::Claimed {
            claimer: wire::machine(claimer),
            earlier,
            ipv6: self.second_address(),
        })
    }

    fn second_address(&self) -> String {
        let found = self.find(|report| !report.ipv6.is_empty());
        found
            .map(|(_, report)| report.ipv6.clone())
            .unwrap_or_default()
    }

    /// A standby misses advertisements. If it takes the address meanwhile, its link is no better for that.
    fn loss(&self) -> Option<VipFault> {
        let missing = self
            .machines
            .iter()
            .filter(|(_, report)| report.loss_percent > 0);
        let (receiver, report) = missing.min_by_key(|(_, report)| report.is_here)?;
        let sender = match self.holder() {
            _ if report.is_here => Some(&report.earlier_holder).filter(|name| !name.is_empty()),
            holder => holder.map(|(node, _)| &node.name),
        };
        Some(VipFault::Loss {
            percent: report.loss_percent,
            sender: sender.cloned(),
            receiver: receiver.name.clone(),
        })
    }

    fn no_tcp(&self) -> Option<VipFault> {
        let ((asker, _), (holder, _)) = self
            .find(|report| report.tcp_unanswered)
            .zip(self.holder())?;
        Some(VipFault::NoTcp {
            asker: asker.name.clone(),
            holder: holder.name.clone(),
        })
    }

    /// A standby hears a holder, although the only machines that can have the address have silent nodes.
    fn kept(&self, survey: &Survey, judgement: &Judgement<'_>) -> Option<VipFault> {
        if self.holder().is_some() {
            return None;
        }
        let hearing = self.machines.iter().filter(|(_, report)| report.takes_part);
        let (standby, report) = hearing.max_by_key(|(_, report)| report.rank)?;
        let has_lasted = |node: &NodeStatus| {
            let since = survey.silent_since.get(&node.id);
            since.is_some_and(|since| {
                since.as_millis().saturating_add(HANDED_OVER_MS) <= survey.now.as_millis()
            })
        };
        // The standby may hear a machine of another site.
        let unheld = judgement
            .at(self.address)
            .filter(|service| service.holders().next().is_none());
        let nodes = unheld
            .flat_map(|service| &service.members)
            .map(|member| member.machine.node);
        let silent = Vec::from_iter(nodes.filter(|node| !node.reachable));
        if silent.is_empty() || !silent.iter().all(|node| has_lasted(node)) {
            return None;
        }
        Some(VipFault::Kept {
            silent: silent.iter().map(|node| node.name.clone()).collect(),
            standby: standby.name.clone(),
            is_standby_sound: report.rank >= rank::FULL.into(),
        })
    }

    /// Without another resolver at the site, no command can end this; `doctor` names the risk.
    fn alone(&self, survey: &Survey) -> Option<VipFault> {
        let [(node, report)] = self.machines[..] else {
            return None;
        };
        let is_fit = |other: &&NodeStatus| {
            other.id != node.id && other.site == node.site && other.resolver.is_some()
        };
        Some(VipFault::Alone {
            node: node.name.clone(),
            options: options_for_others(report),
            other: wire::machine(survey.nodes.iter().find(is_fit)?),
        })
    }

    /// The machines that have another site than the holder.
    fn different_sites(&self, survey: &Survey) -> Vec<VipFault> {
        let Some((holder, _)) = self.holder() else {
            return Vec::new();
        };
        let others = self.settled().filter(|(node, _)| node.site != holder.site);
        let faults = others.map(|(other, _)| VipFault::Sites {
            holder: holder.name.clone(),
            other: other.name.clone(),
            change: site_change(survey, holder, other).map(Box::new),
        });
        faults.collect()
    }
}

/// Which of two machines can take the site of the other one.
fn site_change(survey: &Survey, holder: &NodeStatus, other: &NodeStatus) -> Option<SiteChange> {
    // The hosts of a site would be lost with its last node.
    let may_leave = |node: &NodeStatus| {
        let mut others = survey.nodes.iter().filter(|it| it.id != node.id);
        !survey.hosts_by_site.contains_key(&node.site) || others.any(|it| it.site == node.site)
    };
    let mut moves = [(other, holder), (holder, other)].into_iter();
    let (moving, staying) =
        moves.find(|(moving, staying)| !staying.site.is_empty() && may_leave(moving))?;
    let may_unset = moving.site.is_empty() && may_leave(staying);
    Some(SiteChange {
        machine: wire::machine(moving),
        site: staying.site.clone(),
        may_unset: may_unset.then(|| wire::machine(staying)),
    })
}
