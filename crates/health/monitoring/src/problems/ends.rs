//! The evidence that a problem is over. A missing problem is none: its node may be silent, or may have just started.
//!
//! Each function returns the text of the end, or `None` if the survey cannot tell. No function needs an earlier poll: the
//! stored alarm has its code and its object.

mod short_form;

use self::short_form::StoredEnd;
use super::{Survey, alarm_id, failover, pair, routers, takes_part, vip};
use crate::alarms::OpenAlarm;
use cluster::clock_skew::TOLERANCE_MS;
use findings::faults::lan::LanFault;
use findings::{AlarmKind, Code};
use identity::uri_name::ClusterId;
use proto::cluster::{NodeStatus, hook, lan_test, resolver_check};

/// An open alarm whose problem a survey lacks.
pub(super) struct Case<'a> {
    pub(super) survey: &'a Survey,
    pub(super) open: &'a OpenAlarm,
    /// The leader, unless it has just started.
    pub(super) leader: Option<&'a NodeStatus>,
    /// The code of the problem, if it is known.
    pub(super) code: Option<Code>,
    /// Whether the alarm follows from the own verdicts of a node. Only that node has evidence of its end.
    pub(super) was_alone: bool,
    object: &'a str,
    text_at_end: &'a str,
    cluster: ClusterId,
}

impl Survey {
    /// The text of the end of an alarm whose problem this survey lacks; `None` if the problem may still be there.
    pub(crate) fn end(&self, cluster: ClusterId, open: &OpenAlarm) -> Option<String> {
        let mut others = self.nodes.iter().filter(|node| node.id != self.own);
        if self.starting.contains(&self.own) || others.any(|it| it.alarm_ids.contains(&open.id)) {
            return None;
        }
        let leader = self
            .leader()
            .ok()
            .filter(|it| !self.starting.contains(&it.id));
        let stored = match &open.finding {
            Some(finding) => StoredEnd {
                text: &open.text_at_end,
                object: &finding.object,
                code: Code::parse(&finding.code),
                was_alone: finding.was_alone,
            },
            None => short_form::read(&open.text_at_end, |object| {
                alarm_id(cluster, &open.kind, "", object) == open.id
            }),
        };
        Case {
            survey: self,
            open,
            leader,
            code: stored.code,
            was_alone: stored.was_alone,
            object: stored.object,
            text_at_end: stored.text,
            cluster,
        }
        .end()
    }
}

impl<'a> Case<'a> {
    fn end(&self) -> Option<String> {
        let kind = AlarmKind::parse(&self.open.kind);
        let is_over = match kind {
            Some(kind) if kind.is_about_names() => return failover::end(self),
            Some(AlarmKind::Vip) if self.object().is_some() => {
                return vip::ends::holders_end(self);
            }
            Some(AlarmKind::Router) => return routers::end(self),
            Some(AlarmKind::NoQuorum) => return self.quorum_end(),
            Some(AlarmKind::StatesDiffer) => self.all_report() && self.are_compared(),
            Some(AlarmKind::ThirdVote) => {
                let mut folders = self.survey.nodes.iter().flat_map(|it| &it.vote_folder);
                self.all_report() && folders.all(|it| !it.is_waiting)
            }
            Some(AlarmKind::ClockWrong) if self.is("", "") => {
                let own = self.survey.own;
                self.agreeing_clocks(own) == self.survey.nodes.len()
            }
            Some(AlarmKind::KeyRefused) => {
                let mut nodes = self.survey.nodes.iter();
                self.all_report() && nodes.all(|node| !node.may_miss_refused_keys)
            }
            Some(AlarmKind::SlowLinks | AlarmKind::BackupMissing | AlarmKind::TwoPrimaries) => true,
            // `None` is a kind of a later version.
            Some(AlarmKind::ClientCertificate | AlarmKind::LinkCut) | None => self.all_report(),
            Some(kind) => return self.end_on_node(kind),
        };
        self.stored_if(is_over && self.leader.is_some())
    }

    fn quorum_end(&self) -> Option<String> {
        let leader = self.leader?;
        if self.node().is_some_and(|node| !self.has_leader(node)) {
            return None;
        }
        Some(match pair::absent_of(&self.survey.nodes, leader) {
            Some(absent) => format!(
                "{} continues without {}, and hosts can be changed.",
                leader.name, absent.name
            ),
            None => self.text_at_end.to_owned(),
        })
    }

    /// The end of a problem that one node has.
    fn end_on_node(&self, kind: AlarmKind) -> Option<String> {
        let name = &self.open.node;
        let Some(node) = self.node() else {
            return self
                .leader
                .map(|_| format!("{name} was removed from the cluster."));
        };
        if kind == AlarmKind::NodeSilent {
            return self
                .has_leader(node)
                .then(|| format!("{name} answers again."));
        }
        self.reports(node).then_some(())?;
        match kind {
            AlarmKind::FileLate if self.leader.is_none() => {
                let file = node.published.as_ref()?;
                let is_written = file.revision >= node.revision && node.problem.is_empty();
                is_written.then(|| {
                    format!("{name} has written all changes that it knows to its hosts file.")
                })
            }
            AlarmKind::HookFails => self.hook_end(node),
            AlarmKind::ResolverWrong => self.resolver_end(node),
            AlarmKind::Vip => vip::ends::machine_end(self, node),
            AlarmKind::HostsSaved if !node.saved_hosts.is_empty() => Some(format!(
                "{name} still has its saved hosts: see the other alarm HOSTS_SAVED."
            )),
            AlarmKind::SlowDisk => self.stored_if(node.flush_ms.is_some()),
            AlarmKind::ClockWrong => {
                self.stored_if(self.agreeing_clocks(node.id) > self.survey.nodes.len() / 2)
            }
            _ => self.stored_if(true),
        }
    }

    fn hook_end(&self, node: &NodeStatus) -> Option<String> {
        let name = &node.name;
        let Some(hook) = node.hooks.iter().find(|it| self.is(name, &it.name)) else {
            return Some(format!("The hook that failed on {name} was removed."));
        };
        match hook.result() {
            hook::Result::NeverRun if hook.event() == hook::Event::Failure => Some(format!(
                "The hook `{}` of {name} was not needed since the node's start.",
                hook.name
            )),
            // The detail says that it has succeeded before the last start.
            hook::Result::NeverRun => self.stored_if(!hook.detail.is_empty()),
            result => self.stored_if(result == hook::Result::Succeeded),
        }
    }

    fn resolver_end(&self, node: &NodeStatus) -> Option<String> {
        let name = &node.name;
        match (self.is(name, "port"), &node.dns, &node.resolver) {
            (true, Some(port), _) => self.stored_if(!port.is_waiting),
            (true, None, _) => Some(format!("{name} has no built-in DNS server any more.")),
            (false, _, Some(check)) if self.is(name, LanFault::ALARM_OBJECT) => match &check.lan {
                Some(test) if test.outcome() == lan_test::Outcome::Answered => self.stored_if(true),
                _ => {
                    let is_served = self
                        .survey
                        .judgement()
                        .services
                        .iter()
                        .any(|service| service.now().is_seen());
                    is_served.then(|| {
                        "DNS works at another address: see `router-hosts status`.".to_owned()
                    })
                }
            },
            (false, _, Some(check)) => self.stored_if(match check.state() {
                resolver_check::State::Checking => check.answered_revision > 0,
                state => state == resolver_check::State::Right,
            }),
            (false, _, None) => Some(format!("{name} checks no resolver any more.")),
        }
    }

    /// States can only be compared at the same revision.
    fn are_compared(&self) -> bool {
        let nodes = &self.survey.nodes;
        nodes.first().is_some_and(|first| {
            nodes
                .iter()
                .all(|it| it.applied == first.applied || it.revision == first.revision)
        })
    }

    /// How many nodes answer with the same time as node `id`, which counts too.
    fn agreeing_clocks(&self, id: u64) -> usize {
        let ahead = |id| self.survey.clock_ahead_ms.get(&id).copied().unwrap_or(0);
        let agrees =
            |it: &&NodeStatus| ahead(it.id).abs_diff(ahead(id)) <= TOLERANCE_MS.unsigned_abs();
        self.survey
            .nodes
            .iter()
            .filter(|it| it.reachable)
            .filter(agrees)
            .count()
    }

    /// Whether the alarm is the one about this `object` of this `node`.
    pub(super) fn is(&self, node: &str, object: &str) -> bool {
        alarm_id(self.cluster, &self.open.kind, node, object) == self.open.id
    }

    /// The name or address that an alarm of the whole cluster is about.
    pub(super) fn object(&self) -> Option<&'a str> {
        Some(self.object).filter(|object| !object.is_empty() && self.is("", object))
    }

    /// The member that has the problem, or has reported it.
    pub(super) fn node(&self) -> Option<&'a NodeStatus> {
        self.survey
            .nodes
            .iter()
            .find(|it| it.name == self.open.node)
    }

    /// Whether the node answers this node and the leader.
    fn has_leader(&self, node: &NodeStatus) -> bool {
        node.reachable
            && self
                .leader
                .is_some_and(|it| !it.unreached.contains(&node.id))
    }

    /// Whether the status of the node is evidence. A node without a leader judges only itself.
    pub(super) fn reports(&self, node: &NodeStatus) -> bool {
        let has_checked = takes_part(node) && !self.survey.starting.contains(&node.id);
        has_checked && (node.id == self.survey.own || self.has_leader(node))
    }

    pub(super) fn all_report(&self) -> bool {
        self.survey.nodes.iter().all(|node| self.reports(node))
    }

    /// The text that was stored with the beginning.
    pub(super) fn stored_if(&self, is_over: bool) -> Option<String> {
        is_over.then(|| self.text_at_end.to_owned())
    }
}

#[cfg(test)]
pub(super) mod tests;
