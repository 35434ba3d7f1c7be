//! The failures that devices notice now. The first line of the status, its verdict and its rows all follow from these.

use super::{Evidence, Judgement, Kind, Machine, Member, evidence};
use findings::faults::outage::OutageFault;
use findings::{Code, Doubt, Finding, Subject, SubjectKind};

/// An address at which devices get wrong answers, or none.
#[derive(Debug)]
pub struct Outage<'a> {
    subject: Subject,
    doubt: Doubt,
    /// The names of the nodes of a virtual IP.
    nodes: Vec<&'a str>,
}

impl Outage<'_> {
    /// Whether a problem with this code can be the cause. `subject` is the name of its subject, and empty for the cluster.
    pub fn may_follow_from(&self, code: Code, subject: &str) -> bool {
        let is_of_several_nodes = subject.is_empty() && self.subject.kind != SubjectKind::Router;
        let is_here = subject == self.subject.name || self.nodes.contains(&subject);
        code.can_impair_dns() && (is_here || is_of_several_nodes)
    }

    /// The finding for an outage that no other finding explains.
    pub fn finding(self) -> Finding {
        self.subject.has(OutageFault(self.doubt))
    }
}

impl<'a> Judgement<'a> {
    /// All outages; those without any answer come first.
    pub fn outages(&self) -> Vec<Outage<'a>> {
        let mut outages = Vec::new();
        let mut add = |subject, now, nodes| {
            if let Evidence::Failed(doubt) = now {
                outages.push(Outage {
                    subject,
                    doubt,
                    nodes,
                });
            }
        };
        for service in &self.services {
            let members = service.members.iter();
            match service.kind {
                Kind::Virtual(address) => {
                    let nodes = members.map(|member| member.machine.name()).collect();
                    add(Subject::address(address), service.now(), nodes);
                }
                Kind::Resolvers => {
                    for member in members.filter(|member| !self.is_private(member)) {
                        add(
                            Subject::node(member.machine.name()),
                            member.now(),
                            Vec::new(),
                        );
                    }
                }
                Kind::Router(router) => add(
                    SubjectKind::Router.named(&router.name),
                    service.now(),
                    Vec::new(),
                ),
            }
        }
        hosts::sort::by_key(&mut outages, |outage| !outage.doubt.is_total());
        outages
    }

    /// Whether a resolver listens only on loopback, and no device is known to need it (ADR 82).
    pub fn is_private(&self, member: &Member<'_>) -> bool {
        matches!(member.now(), Evidence::Failed(Doubt::LoopbackOnly(_)))
            && !self.is_needed(&member.machine)
    }

    /// Whether devices depend on the own address of `machine`: its site has no virtual IP, and either a router gives out that
    /// address, or no address answers.
    pub fn is_needed(&self, machine: &Machine<'_>) -> bool {
        let mut services = self.services.iter();
        if !services
            .any(|service| matches!(service.kind, Kind::Resolvers) && service.is_at(machine.site))
        {
            return false;
        }

        let test = machine
            .node
            .resolver
            .as_ref()
            .and_then(|check| check.lan.as_ref());
        let is_given_out =
            test.is_some_and(|test| self.routers_that_give(&test.ip).next().is_some());
        is_given_out
            || self
                .services
                .iter()
                .all(|service| service.now().has_ended())
    }

    /// Whether the resolver of `machine` answers rightly, also at each address of that machine that devices ask now.
    pub fn resolver_now(&self, machine: &Machine<'_>) -> Evidence {
        let mut now = evidence::names(machine);
        if let Some(flaw) = evidence::flaw(machine) {
            now = now.and(Evidence::Failed(flaw));
        }
        if machine.node.vips.is_empty() {
            now = now.and(evidence::at_lan_address(machine.node));
        }

        for service in &self.services {
            let member = service
                .members
                .iter()
                .find(|member| member.machine.node.id == machine.node.id);
            match (service.kind, member) {
                (Kind::Resolvers, Some(member)) => now = now.and(member.now()),
                (Kind::Virtual(_), Some(member)) if member.holds() => now = now.and(service.now()),
                _ => {}
            }
        }
        now
    }
}
