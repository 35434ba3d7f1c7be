//! What the DNS port has found about its secondaries, for the status.
//!
//! A secondary on the node's machine is a path of the resolver check, and degrades the cluster. One on another machine
//! gives a warning.

use crate::resolver::{Path, ResolverState, Wrong};
use findings::faults::resolver::Symptom;
use hosts::Revision;
use proto::cluster::DnsPort;
use std::net::SocketAddr;
use tokio::sync::watch;

/// The secondaries of a node.
#[derive(Debug)]
pub struct Secondaries {
    /// The last finding about each.
    pub all: Vec<Secondary>,
    /// The state of the resolver check.
    pub resolver: Option<watch::Sender<ResolverState>>,
    /// Whether the node has no `[resolver]`, so that the local secondaries decide which revision is answered.
    pub are_the_resolver: bool,
    /// The status of the DNS port.
    pub dns_port: watch::Sender<Option<DnsPort>>,
}

/// The last finding about one secondary.
#[derive(Clone, Debug)]
pub struct Secondary {
    /// Its entry in `transfer`.
    pub address: SocketAddr,
    /// Whether it runs on the node's machine.
    pub is_local: bool,
    /// The newest revision whose serial it has had in all zones.
    pub answered: Option<Revision>,
    /// Whether it lacks a serial that it should have.
    pub is_checking: bool,
    /// A fault that has lasted too long.
    pub wrong: Option<Wrong>,
}

impl Secondary {
    /// The finding before the first round.
    pub const fn new(address: SocketAddr, is_local: bool) -> Self {
        Self {
            address,
            is_local,
            answered: None,
            is_checking: true,
            wrong: None,
        }
    }
}

impl Secondaries {
    /// Replaces the finding about a secondary, and updates the status.
    pub fn report(&mut self, finding: &Secondary) {
        for one in self
            .all
            .iter_mut()
            .filter(|it| it.address == finding.address)
        {
            one.clone_from(finding);
        }
        let local = || self.all.iter().filter(|one| one.is_local);
        if let Some(resolver) = self.resolver.as_ref().filter(|_| finding.is_local) {
            resolver.send_modify(|state| {
                state.wrong.remove(&Path::Secondary);
                if let Some((address, mut wrong)) =
                    local().find_map(|one| Some((one.address, one.wrong.clone()?)))
                {
                    if address != state.address {
                        // Its symptom says nothing about the resolver.
                        wrong.symptom = Symptom::Other;
                        let answer = wrong.answer;
                        wrong.answer =
                            format!("runs beside the secondary {address}, which {answer}");
                    }
                    state.wrong.insert(Path::Secondary, wrong);
                }
                if self.are_the_resolver {
                    state.answered = local().map(|one| one.answered).min().flatten();
                    state.is_checking = local().any(|one| one.is_checking);
                }
            });
        }
        let remote = self.all.iter().filter(|one| !one.is_local);
        let problems = remote
            .filter_map(|one| Some(format!("{} {}", one.address, one.wrong.as_ref()?.answer)));
        self.dns_port.send_modify(|port| {
            if let Some(port) = port {
                port.secondary_problems = problems.collect();
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::Instant;

    #[test]
    fn only_local_secondaries_decide_the_state_of_the_resolver() {
        let finding = |address: &str, revision, answer: Option<&str>| Secondary {
            address: address.parse().unwrap(),
            is_local: address.starts_with("127."),
            answered: Some(Revision::new(revision)),
            is_checking: answer.is_some(),
            wrong: answer.map(|answer| Wrong {
                symptom: Symptom::Other,
                since: Instant::now(),
                revision: Revision::new(9),
                answer: answer.to_owned(),
            }),
        };
        let [first, second, remote] = ["127.0.0.1:53", "127.0.0.2:53", "10.0.0.2:53"];
        let resolver = watch::Sender::new(ResolverState::new(first.parse().unwrap()));
        let dns_port = watch::Sender::new(Some(DnsPort::default()));
        let mut secondaries = Secondaries {
            all: [first, second, remote]
                .map(|it| finding(it, 1, None))
                .into(),
            resolver: Some(resolver.clone()),
            are_the_resolver: true,
            dns_port: dns_port.clone(),
        };
        let mut report = |finding| {
            secondaries.report(&finding);
            let state = resolver.borrow();
            let problems = dns_port.borrow().clone().unwrap().secondary_problems;
            (state.answered.map(Revision::get), state.problem(), problems)
        };
        let warning = vec!["10.0.0.2:53 is silent".to_owned()];
        report(finding(first, 9, None));
        assert_eq!(
            report(finding(remote, 1, Some("is silent"))),
            (Some(1), None, warning.clone())
        );
        let (_, problem, _) = report(finding(second, 1, Some("is behind")));
        assert!(
            problem
                .unwrap()
                .contains("the secondary 127.0.0.2:53, which is behind")
        );
        assert!(report(finding(first, 9, None)).1.is_some());
        assert_eq!(report(finding(second, 9, None)), (Some(9), None, warning));
        assert_eq!(report(finding(remote, 9, None)), (Some(9), None, vec![]));
    }
}
